/* SPDX-License-Identifier: Apache-2.0
 *
 * leat doctor: are the links to other nodes encrypted? See doctor.h.
 */
#include <string.h>
#include <sys/stat.h>

#include "doctor/doctor.h"
#include "node/node.h"

#define HIDDEN_KEY "/etc/leat/node.key" /* InaccessiblePaths of the units in debian/ */

/* Root can read any key, but the node runs as the owner of its data directory. */
static bool check_key_owner(struct doctor *doctor)
{
    struct stat data;
    struct stat key;
    const char *path = doctor->config->security.key;
    if (stat(doctor->config->data_dir, &data) != 0 || stat(path, &key) != 0 || data.st_uid == 0 ||
        data.st_uid == key.st_uid)
        return true;
    doctor_say(doctor, "encryption", DOCTOR_ERROR,
               "%s does not belong to the owner of the data directory, so the node cannot read it",
               path);
    doctor_fix(doctor, "chown %u %s", (unsigned)data.st_uid, path);
    return false;
}

/* The gateways, the keeper and services have the node's user, and only their units hide its key. */
static void check_key_is_hidden(struct doctor *doctor)
{
    struct stat key;
    struct stat hidden;
    const char *path = doctor->config->security.key;
    if (strncmp(doctor->config->path, "/etc/leat/", 10) != 0 ||
        strncmp(path, "/var/lib/leat/", 14) == 0 || stat(path, &key) != 0 ||
        (stat(HIDDEN_KEY, &hidden) == 0 && hidden.st_dev == key.st_dev &&
         hidden.st_ino == key.st_ino))
        return;
    doctor_say(doctor, "encryption", DOCTOR_WARNING,
               "the gateways, the keeper and services can read %s: their units hide " HIDDEN_KEY,
               path);
    doctor_fix(doctor, "ln -sb %s " HIDDEN_KEY " && systemctl try-restart 'leat-*'", path);
}

void doctor_links(struct doctor *doctor)
{
    const struct leat_config *config = doctor->config;
    char error[DOCTOR_TEXT_BYTES];
    bool is_required = doctor->status
                           ? cJSON_IsTrue(cJSON_GetObjectItem(doctor->status, "encrypted"))
                           : leat_node_refuses_cleartext(config);
    bool has_peers = config->node_count > 1 ||
                     cJSON_GetArraySize(cJSON_GetObjectItem(doctor->status, "peers")) > 0;
    if (leat_node_check_security(config, error, sizeof(error)) != LEAT_OK) {
        doctor_say(doctor, "encryption", DOCTOR_ERROR, "%s", error);
        doctor_fix(doctor, "leat cert issue --help");
    } else if (leat_config_is_secure(config) && !check_key_owner(doctor)) {
        return;
    } else if (is_required && config->security.migrate) {
        doctor_say(doctor, "encryption", DOCTOR_WARNING,
                   "cleartext is refused, but security.migrate is still set: with a new data "
                   "directory this node would accept cleartext again");
        doctor_fix_setting(doctor, "delete security.migrate");
    } else if (is_required) {
        doctor_say(doctor, "encryption", DOCTOR_OK,
                   "links are encrypted, and cleartext is refused");
    } else if (leat_config_is_secure(config)) {
        doctor_say(doctor, "encryption", DOCTOR_WARNING,
                   "cleartext links are still accepted: restart every node with a certificate");
        doctor_fix(doctor, "leat cert ls");
    } else if (has_peers) {
        doctor_say(doctor, "encryption", DOCTOR_WARNING,
                   "links are cleartext: anybody on the network can read and forge records "
                   "(docs/operate/security.md)");
        doctor_fix(doctor, "leat cert init --config %s", config->path);
    } else {
        doctor_say(doctor, "encryption", DOCTOR_SKIPPED, "the node has no links to other nodes");
    }
    if (leat_config_is_secure(config))
        check_key_is_hidden(doctor);
}
