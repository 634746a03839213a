/* SPDX-License-Identifier: Apache-2.0
 *
 * leat cert init, issue, ls and revoke. See leat_cert.h. Tests: tests/system/security/test_cert.py.
 */
#include "setup/leat_cert.h"

#include <errno.h>
#include <glob.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "crypto/certificate.h"
#include "common/leat_view.h"
#include "node/config.h"

#define ERROR_BYTES      768u
#define FILE_ENTRIES_MAX 16u /* certificates that are listed of one file */

#define CLUSTER_HELP "  --cluster UUID  the cluster; or --config FILE, a node's configuration\n"

static const char init_help[] =
    "usage: leat cert init (--cluster UUID | --config FILE) [--dir DIR] [--json]\n"
    "\n"
    "Creates a certificate authority (CA) for a cluster: DIR/ca.crt and DIR/ca.key. It overwrites\n"
    "nothing. Every node needs ca.crt. No node needs ca.key: keep it in a safe place.\n"
    "\n" CLUSTER_HELP "  --dir DIR       where the files go [.]\n"
    "\n"
    "example:\n"
    "  leat cert init --config node1.yaml --dir certs\n";

static const char issue_help[] =
    "usage: leat cert issue NODE... [--dir DIR] [--ca FILE --ca-key FILE] [--serial N]\n"
    "                       [--cluster UUID | --config FILE] [--json]\n"
    "\n"
    "Creates a key and a certificate for each node: DIR/nodeN.key and DIR/nodeN.crt. It replaces\n"
    "those files if they exist. A running node loads its new files by itself. The former\n"
    "certificate stays valid until it is revoked.\n"
    "\n"
    "  --dir DIR       where the files go [.]\n"
    "  --ca FILE       the certificate of an existing CA [DIR/ca.crt]\n"
    "  --ca-key FILE   its key [DIR/ca.key]\n"
    "  --serial N      orders a node's certificates for revocation [seconds since "
    "1970]\n" CLUSTER_HELP "                  [the CA's cluster]\n"
    "\n"
    "Any other tool may sign a certificate too. It needs the subject alternative name\n"
    "URI:leat://CLUSTER/NODE/SERIAL, and must be valid for TLS clients and servers.\n"
    "\n"
    "example:\n"
    "  leat cert issue 1 2 3 --dir certs\n";

static const char ls_help[] =
    "usage: leat cert ls [FILE...] [--dir DIR] [--socket PATH | --config FILE] [--json]\n"
    "\n"
    "Lists the certificates in the files, or in DIR/*.crt. Without either, it asks a node which\n"
    "certificate each node uses, and which serials are revoked.\n"
    "\n"
    "  --dir DIR       a directory of certificates\n"
    "\n"
    "examples:\n"
    "  leat cert ls --dir certs\n"
    "  leat cert ls\n";

static const char revoke_help[] =
    "usage: leat cert revoke (FILE | NODE --serial N) [--socket PATH | --config FILE] [--json]\n"
    "\n"
    "Revokes a node's certificate, and all of that node's with lower serials. The other nodes end\n"
    "their sessions with it until it has a newer certificate. A revocation cannot be undone.\n"
    "\n"
    "  --serial N      the certificate's serial, from leat cert ls\n"
    "\n"
    "examples:\n"
    "  leat cert revoke old/node2.crt\n"
    "  leat cert revoke 2 --serial 1798310400\n";

/* ---- files ---- */

struct pair_paths {
    char certificate[PATH_MAX];
    char key[PATH_MAX];
};

/* Of a node, or of the CA if `node_id` is 0. */
static struct leat_key_files pair_in(const char *dir, uint32_t node_id, struct pair_paths *paths)
{
    char name[16] = "ca";
    if (node_id != 0)
        (void)snprintf(name, sizeof(name), "node%" PRIu32, node_id);
    (void)snprintf(paths->certificate, PATH_MAX, "%s/%s.crt", dir, name);
    (void)snprintf(paths->key, PATH_MAX, "%s/%s.key", dir, name);
    return (struct leat_key_files){paths->certificate, paths->key};
}

/* All zeros if the file cannot be read. */
static struct leat_certificate_name name_in(const char *path)
{
    struct leat_certificate certificate = {.is_authority = false};
    char error[ERROR_BYTES];
    (void)leat_certificate_read(path, &certificate, 1, error, sizeof(error));
    return certificate.name;
}

int cert_create_authority(const char *command, const char *dir, const struct leat_uuid *cluster)
{
    struct pair_paths paths;
    char error[ERROR_BYTES];
    const struct leat_key_files files = pair_in(dir, 0, &paths);
    int rc = leat_authority_create(&files, cluster, error, sizeof(error));
    return rc == LEAT_OK ? CLI_OK : cli_fail(CLI_FAILED, rc, "%s: %s", command, error);
}

/* A serial of 0 becomes the time, and lies above that of the certificate that is replaced. */
static int issue_one(const char *command, const char *dir, const struct leat_key_files *authority,
                     struct leat_certificate_name name)
{
    struct pair_paths paths;
    char error[ERROR_BYTES];
    const struct leat_key_files files = pair_in(dir, name.node_id, &paths);
    uint64_t former = name_in(files.certificate).serial;
    uint64_t now = (uint64_t)time(NULL);
    if (name.serial == 0)
        name.serial = now > former ? now : former + 1;
    if (name.serial > LEAT_SERIAL_MAX)
        return cli_fail(CLI_FAILED, LEAT_EINVAL, "%s: %s has the highest possible serial", command,
                        files.certificate);
    int rc = leat_authority_issue(authority, &name, &files, error, sizeof(error));
    return rc == LEAT_OK ? CLI_OK : cli_fail(CLI_FAILED, rc, "%s: %s", command, error);
}

int cert_issue_node(const char *command, const char *dir, const struct leat_uuid *cluster,
                    uint32_t node_id)
{
    struct pair_paths paths;
    const struct leat_key_files authority = pair_in(dir, 0, &paths);
    return issue_one(command, dir, &authority,
                     (struct leat_certificate_name){*cluster, node_id, 0});
}

/* ---- listing files ---- */

static int list_file(const struct cli_common *common, const char *path, cJSON *list)
{
    struct leat_certificate all[FILE_ENTRIES_MAX];
    char error[ERROR_BYTES];
    char cluster[LEAT_UUID_TEXT_BYTES];
    int count = leat_certificate_read(path, all, FILE_ENTRIES_MAX, error, sizeof(error));
    for (int i = 0; i < count; i++) {
        cJSON *row = cJSON_CreateObject();
        leat_uuid_format(&all[i].name.cluster, cluster);
        cJSON_AddStringToObject(row, "file", path);
        cJSON_AddBoolToObject(row, "ca", all[i].is_authority);
        cJSON_AddStringToObject(row, "cluster",
                                leat_uuid_is_zero(&all[i].name.cluster) ? "" : cluster);
        cli_add_number(row, "node", all[i].name.node_id);
        cli_add_number(row, "serial", all[i].name.serial);
        cJSON_AddStringToObject(row, "fingerprint", all[i].fingerprint);
        cJSON_AddStringToObject(row, "issuer", all[i].issuer);
        cJSON_AddItemToArray(list, row);
    }
    return count > 0 ? CLI_OK : cli_fail(CLI_FAILED, count, "%s: %s", common->name, error);
}

static const char *number_or(const cJSON *row, const char *name, const char *zero, char text[24])
{
    (void)snprintf(text, 24, "%" PRIu64, cli_json_number(row, name));
    return cli_json_number(row, name) != 0 ? text : zero;
}

/* Prints the list if `exit_code` is CLI_OK, and deletes it. */
static int list_put(const struct cli_common *common, cJSON *list, int exit_code)
{
    const cJSON *row;
    char node[24];
    char serial[24];
    cJSON *root = cJSON_CreateObject();
    cJSON_AddItemToObject(root, "certificates", list);
    if (exit_code == CLI_OK && common->json) {
        cli_put_json(root);
        return CLI_OK;
    }
    if (exit_code == CLI_OK) {
        printf("%-5s %-11s %-17s %-22s %s\n", "node", "serial", "fingerprint", "issuer", "file");
        cJSON_ArrayForEach(row, list)
        {
            bool is_ca = cJSON_IsTrue(cJSON_GetObjectItem(row, "ca"));
            printf("%-5s %-11s %-17s %-22s %s\n", number_or(row, "node", is_ca ? "CA" : "-", node),
                   number_or(row, "serial", "-", serial), cli_json_string(row, "fingerprint"),
                   cli_json_string(row, "issuer"), cli_json_string(row, "file"));
        }
    }
    cJSON_Delete(root);
    return exit_code;
}

/* ---- init and issue ---- */

/* From --cluster, --config, or the certificate `ca`, which may be NULL. */
static int cluster_choose(const struct cli_common *common, const char *text, const char *ca,
                          struct leat_uuid *ret_cluster)
{
    static struct leat_config config;
    char error[ERROR_BYTES];
    struct leat_certificate first = {.is_authority = false};
    if (text && common->config)
        return cli_usage(common, "give --cluster or --config, not both");
    if (text && (leat_uuid_parse(text, ret_cluster) != LEAT_OK || leat_uuid_is_zero(ret_cluster)))
        return cli_usage(common, "--cluster is '%s', expected the UUID in a node's configuration",
                         text);
    if (text)
        return CLI_OK;
    if (common->config && leat_config_read(common->config, &config, error, sizeof(error)) != 0)
        return cli_fail(CLI_USAGE, LEAT_ECONFIG, "%s: %s", common->name, error);
    if (!common->config && ca && leat_certificate_read(ca, &first, 1, error, sizeof(error)) < 0)
        return cli_fail(CLI_FAILED, LEAT_ECONFIG,
                        "%s: %s: give --dir or --ca, or run leat cert init", common->name, error);
    *ret_cluster = common->config ? config.cluster : first.name.cluster;
    if (leat_uuid_is_zero(ret_cluster))
        return cli_usage(common, "the cluster is not known: give --cluster UUID or --config FILE");
    return CLI_OK;
}

static int dir_make(const struct cli_common *common, const char *dir)
{
    if (mkdir(dir, 0700) == 0 || errno == EEXIST)
        return CLI_OK;
    return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: cannot create --dir '%s': %s", common->name, dir,
                    strerror(errno));
}

int cli_cert_init(int count, char **arguments)
{
    struct cli_common common = {
        .name = "cert init", .help = init_help, .local = true, .reads_config_itself = true};
    struct leat_uuid cluster;
    struct pair_paths paths;
    const char *dir = ".";
    const char *cluster_text = NULL;
    const struct cli_option options[] = {{"dir", CLI_TEXT, &dir, NULL},
                                         {"cluster", CLI_TEXT, &cluster_text, NULL}};
    int exit_code = cli_read(&common, options, 2, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_operands_at_most(&common, 0, "only options");
    if (exit_code == CLI_OK)
        exit_code = cluster_choose(&common, cluster_text, NULL, &cluster);
    if (exit_code == CLI_OK)
        exit_code = dir_make(&common, dir);
    if (exit_code == CLI_OK)
        exit_code = cert_create_authority(common.name, dir, &cluster);
    if (exit_code != CLI_OK)
        return exit_code;
    cJSON *list = cJSON_CreateArray();
    return list_put(&common, list, list_file(&common, pair_in(dir, 0, &paths).certificate, list));
}

static int serial_check(const struct cli_common *common, uint64_t serial)
{
    if (serial >= 1 && serial <= LEAT_SERIAL_MAX)
        return CLI_OK;
    return cli_usage(common, "--serial is %" PRIu64 ", expected 1 to %llu", serial,
                     LEAT_SERIAL_MAX);
}

static int issue_all(const struct cli_common *common, const char *dir,
                     const struct leat_key_files *authority, struct leat_certificate_name name)
{
    struct pair_paths paths;
    cJSON *list = cJSON_CreateArray();
    int exit_code = dir_make(common, dir);
    for (int i = 0; i < common->operand_count && exit_code == CLI_OK; i++) {
        (void)cli_node_id(common, "NODE", common->operands[i], &name.node_id);
        exit_code = issue_one(common->name, dir, authority, name);
        if (exit_code == CLI_OK)
            exit_code = list_file(common, pair_in(dir, name.node_id, &paths).certificate, list);
    }
    return list_put(common, list, exit_code);
}

int cli_cert_issue(int count, char **arguments)
{
    struct cli_common common = {
        .name = "cert issue", .help = issue_help, .local = true, .reads_config_itself = true};
    struct leat_certificate_name name = {.node_id = 0};
    struct leat_key_files authority = {NULL, NULL};
    struct pair_paths paths;
    const char *dir = ".";
    const char *cluster_text = NULL;
    bool has_serial = false;
    const struct cli_option options[] = {{"dir", CLI_TEXT, &dir, NULL},
                                         {"ca", CLI_TEXT, &authority.certificate, NULL},
                                         {"ca-key", CLI_TEXT, &authority.key, NULL},
                                         {"serial", CLI_NUMBER, &name.serial, &has_serial},
                                         {"cluster", CLI_TEXT, &cluster_text, NULL}};
    int exit_code = cli_read(&common, options, 5, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count == 0)
        return cli_usage(&common, "NODE is missing, expected one or more node ids");
    if (!authority.certificate != !authority.key)
        return cli_usage(&common, "--ca and --ca-key go together: give both");
    if (!authority.key)
        authority = pair_in(dir, 0, &paths);
    for (int i = 0; i < common.operand_count && exit_code == CLI_OK; i++)
        exit_code = cli_node_id(&common, "NODE", common.operands[i], &name.node_id);
    if (exit_code == CLI_OK && has_serial)
        exit_code = serial_check(&common, name.serial);
    if (exit_code == CLI_OK)
        exit_code = cluster_choose(&common, cluster_text, authority.certificate, &name.cluster);
    return exit_code == CLI_OK ? issue_all(&common, dir, &authority, name) : exit_code;
}

/* ---- ls ---- */

static int list_dir(const struct cli_common *common, const char *dir, cJSON *list)
{
    char pattern[2 * PATH_MAX];
    glob_t found;
    size_t length = 0;
    for (const char *at = dir; *at && length < sizeof(pattern) - 16; at++) {
        if (*at != '/') /* the name is not a pattern */
            pattern[length++] = '\\';
        pattern[length++] = *at;
    }
    (void)snprintf(pattern + length, sizeof(pattern) - length, "/*.crt");
    if (glob(pattern, 0, NULL, &found) != 0)
        return cli_fail(CLI_FAILED, LEAT_ENOTFOUND, "%s: '%s' has no readable *.crt file",
                        common->name, dir);
    int exit_code = CLI_OK;
    for (size_t i = 0; i < found.gl_pathc && exit_code == CLI_OK; i++)
        exit_code = list_file(common, found.gl_pathv[i], list);
    globfree(&found);
    return exit_code;
}

/* 0: the asked node has no session with that one. */
static uint64_t serial_in_use(const cJSON *status, uint64_t node_id)
{
    if (cli_json_number(status, "node") == node_id)
        return cli_json_number(cJSON_GetObjectItem(status, "encryption"), "serial");
    return cli_json_number(leat_json_row(status, "peers", "node", node_id), "serial");
}

static void nodes_put(const struct cli_common *common, const cJSON *view, const cJSON *status)
{
    const cJSON *node;
    char serial[24];
    char revoked[24];
    cJSON *root = cJSON_CreateObject();
    cJSON *list = cJSON_AddArrayToObject(root, "nodes");
    if (!common->json)
        printf("%-5s %-14s %s\n", "node", "serial in use", "revoked up to");
    cJSON_ArrayForEach(node, cli_view_nodes(view))
    {
        uint64_t id = cli_json_number(node, "id");
        uint64_t serial_min = cli_json_number(node, "serial_min");
        cJSON *row = cJSON_CreateObject();
        cli_add_number(row, "node", id);
        cli_add_number(row, "serial", serial_in_use(status, id));
        cli_add_number(row, "revoked_up_to", serial_min > 0 ? serial_min - 1 : 0);
        cJSON_AddItemToArray(list, row);
        if (!common->json)
            printf("%-5" PRIu64 " %-14s %s\n", id, number_or(row, "serial", "-", serial),
                   number_or(row, "revoked_up_to", "-", revoked));
    }
    if (common->json)
        cli_put_json(root);
    else
        cJSON_Delete(root);
}

static int list_nodes(const struct cli_common *common)
{
    cJSON *view = NULL;
    cJSON *status = NULL;
    int exit_code = cli_view(common, &view);
    if (exit_code == CLI_OK)
        exit_code = cli_state(common, NULL, &status, NULL);
    if (exit_code == CLI_OK)
        nodes_put(common, view, status);
    cJSON_Delete(view);
    cJSON_Delete(status);
    return exit_code;
}

int cli_cert_ls(int count, char **arguments)
{
    struct cli_common common = {.name = "cert ls", .help = ls_help};
    const char *dir = NULL;
    const struct cli_option options[] = {{"dir", CLI_TEXT, &dir, NULL}};
    int exit_code = cli_read(&common, options, 1, count, arguments);
    if (common.done)
        return exit_code;
    if (!dir && common.operand_count == 0)
        return list_nodes(&common);
    cJSON *list = cJSON_CreateArray();
    if (dir)
        exit_code = list_dir(&common, dir, list);
    for (int i = 0; i < common.operand_count && exit_code == CLI_OK; i++)
        exit_code = list_file(&common, common.operands[i], list);
    return list_put(&common, list, exit_code);
}

/* ---- revoke ---- */

static int revoke_read_file(const struct cli_common *common, const char *path,
                            struct leat_certificate_name *ret_name)
{
    struct leat_certificate certificate;
    char error[ERROR_BYTES];
    char cluster[LEAT_UUID_TEXT_BYTES];
    cJSON *view = NULL;
    if (leat_certificate_read(path, &certificate, 1, error, sizeof(error)) < 0)
        return cli_usage(common, "%s; a node's id needs --serial", error);
    if (certificate.name.node_id == 0)
        return cli_usage(common,
                         "%s is not a node's certificate; to revoke a CA, take it out of "
                         "each node's security.ca",
                         path);
    int exit_code = cli_view(common, &view);
    leat_uuid_format(&certificate.name.cluster, cluster);
    if (exit_code == CLI_OK && strcmp(cluster, cli_json_string(view, "cluster")) != 0)
        exit_code = cli_fail(CLI_FAILED, LEAT_ECLUSTER, "%s: %s is for another cluster, %s",
                             common->name, path, cluster);
    cJSON_Delete(view);
    *ret_name = certificate.name;
    return exit_code;
}

int cli_cert_revoke(int count, char **arguments)
{
    struct cli_common common = {
        .name = "cert revoke", .help = revoke_help, .changes_catalogue = true};
    struct leat_certificate_name name = {.node_id = 0};
    char text[512] = "";
    bool has_serial = false;
    const struct cli_option options[] = {{"serial", CLI_NUMBER, &name.serial, &has_serial}};
    int exit_code = cli_read(&common, options, 1, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count != 1)
        return cli_usage(&common, "expected one certificate FILE, or one NODE with --serial");
    if (!has_serial)
        exit_code = revoke_read_file(&common, common.operands[0], &name);
    else if ((exit_code = serial_check(&common, name.serial)) == CLI_OK)
        exit_code = cli_node_id(&common, "NODE", common.operands[0], &name.node_id);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = leat_cluster_revoke(common.socket, name.node_id, name.serial + 1, text, sizeof(text));
    if (rc != LEAT_OK)
        return cli_changed(&common, rc, text);
    (void)snprintf(text, sizeof(text),
                   "the certificates of node %" PRIu32 " up to serial %" PRIu64 " are revoked",
                   name.node_id, name.serial);
    return cli_operated(&common, LEAT_OK, text);
}
