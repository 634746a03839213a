/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "doctor/doctor.h"
#include "common/leat_view.h"
#include "node/node.h"

#define DEFAULT_CONFIG "/etc/leat/leat.yaml"

static const char help[] =
    "usage: leat doctor [--config FILE] [--json]\n"
    "\n"
    "Checks this host for the node of FILE, before or after its start: card, IOMMU, huge pages,\n"
    "NUMA, cores, limits, io_uring, file systems, disk, clock and peers. Each warning and error\n"
    "comes with the command that fixes it. It changes nothing. It exits with 1 after an error.\n"
    "\n"
    "  --config FILE  the node's configuration [" DEFAULT_CONFIG "]; without one, only the\n"
    "                 host is checked\n"
    "\n"
    "examples:\n"
    "  leat doctor\n"
    "  leat doctor --config node1.yaml --json\n";

/* ---- the node ---- */

static pid_t listener_of(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct ucred peer = {.pid = 0};
    socklen_t bytes = sizeof(peer);
    memcpy(address.sun_path, path, strnlen(path, sizeof(address.sun_path) - 1));
    int descriptor = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (descriptor < 0)
        return 0;
    if (connect(descriptor, (const struct sockaddr *)&address, sizeof(address)) == 0)
        (void)getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &peer, &bytes);
    close(descriptor);
    return peer.pid;
}

static void check_node(struct doctor *doctor)
{
    const struct leat_config *config = doctor->config;
    char *text = NULL;
    doctor->asked_ns = leat_now_ns(CLOCK_REALTIME);
    int rc = leat_status(config->socket, &text);
    doctor->answered_ns = leat_now_ns(CLOCK_REALTIME);
    doctor->pid = listener_of(config->socket);
    if (rc == LEAT_OK) {
        doctor->status = leat_json_parse(text);
        doctor->view = cli_view_try(config->socket);
        doctor_say(doctor, "node", DOCTOR_OK, "node %u runs", config->node_id);
    } else if (rc == LEAT_ENONODE) {
        doctor_say(doctor, "node", DOCTOR_SKIPPED, "node %u does not run", config->node_id);
    } else {
        doctor_say(doctor, "node", rc == LEAT_EPERM ? DOCTOR_WARNING : DOCTOR_ERROR, "%s: %s",
                   config->socket, leat_error_text(rc));
        doctor_fix(doctor, rc == LEAT_EPERM ? "sudo leat doctor" : "journalctl -u leat -n 50");
    }
    free(text);
}

static void check_all(struct doctor *doctor, const char *path)
{
    static struct leat_config config;
    char error[DOCTOR_TEXT_BYTES] = "";
    if (!path && access(DEFAULT_CONFIG, F_OK) == 0)
        path = DEFAULT_CONFIG;
    if (!path) {
        doctor_say(doctor, "config", DOCTOR_WARNING,
                   "there is no " DEFAULT_CONFIG ", so only the host is checked");
        doctor_fix(doctor, "leat config init --hosts A,B,C");
    } else if (leat_config_read(path, &config, error, sizeof(error)) != LEAT_OK) {
        doctor_say(doctor, "config", DOCTOR_ERROR, "%s", error);
        doctor_fix(doctor, "editor %s", path);
    } else {
        doctor->config = &config;
        bool is_usable = leat_node_check(&config, path, error, sizeof(error)) == LEAT_OK;
        doctor_say(doctor, "config", is_usable ? DOCTOR_OK : DOCTOR_ERROR, "%s%s",
                   is_usable ? path : error, is_usable ? " is valid" : "");
        if (!is_usable)
            doctor_fix(doctor, "editor %s", path);
        check_node(doctor);
        doctor_card(doctor);
    }
    doctor_host(doctor);
    if (doctor->config) {
        doctor_disk(doctor);
        doctor_peers(doctor);
        doctor_links(doctor);
        doctor_store(doctor);
    }
}

/* ---- the result ---- */

int cli_doctor(int count, char **arguments)
{
    struct cli_common common = {
        .name = "doctor", .help = help, .local = true, .reads_config_itself = true};
    int exit_code = cli_read(&common, NULL, 0, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_operands_at_most(&common, 0, "only --config FILE");
    if (exit_code != CLI_OK)
        return exit_code;
    if (common.socket)
        cli_warn(&common, "--socket has no effect: the configuration names the node");
    cJSON *root = cJSON_CreateObject();
    struct doctor doctor = {.findings = cJSON_AddArrayToObject(root, "findings")};
    check_all(&doctor, common.config);
    cJSON_Delete(doctor.status);
    cJSON_Delete(doctor.view);
    unsigned errors = doctor_count(doctor.findings, DOCTOR_ERROR);
    unsigned warnings = doctor_count(doctor.findings, DOCTOR_WARNING);
    cli_add_number(root, "errors", errors);
    cli_add_number(root, "warnings", warnings);
    if (common.json) {
        cli_put_json(root);
    } else {
        doctor_print(doctor.findings);
        printf("\n%u error%s, %u warning%s\n", errors, errors == 1 ? "" : "s", warnings,
               warnings == 1 ? "" : "s");
        cJSON_Delete(root);
    }
    return errors > 0 ? CLI_FAILED : CLI_OK;
}
