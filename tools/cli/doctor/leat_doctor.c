/* SPDX-License-Identifier: Apache-2.0 */
#include <inttypes.h>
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

static const char help[] =
    "usage: leat doctor [--config FILE] [--json]\n"
    "       leat doctor --link NODE [--seconds TIME] [--timeout TIME] [--config FILE] [--json]\n"
    "\n"
    "Checks this host for the node of FILE, before or after its start: card, IOMMU, huge pages,\n"
    "NUMA, cores, interrupts, idle states, limits, io_uring, file systems, disk, clock and peers.\n"
    "Each warning and error comes with the command that fixes it. It changes nothing. It exits\n"
    "with 1 after an error.\n"
    "\n"
    "  --config FILE   the node's configuration [" DOCTOR_CONFIG "]; without one, only the\n"
    "                  host is checked\n"
    "  --link NODE     instead, measure MTU, loss, round trip and rate to the host of NODE, over\n"
    "                  the configured port. Run it on both hosts while their nodes are stopped\n"
    "  --seconds TIME  of each measurement; the last one saturates the link [1]\n"
    "  --timeout TIME  how long to wait for the other host [60]\n"
    "\n"
    "examples:\n"
    "  leat doctor\n"
    "  leat doctor --link 2\n"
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
    if (!path && access(DOCTOR_CONFIG, F_OK) == 0)
        path = DOCTOR_CONFIG;
    if (!path) {
        doctor_say(doctor, "config", DOCTOR_WARNING,
                   "there is no " DOCTOR_CONFIG ", so only the host is checked");
        doctor_fix(doctor, "leat config init --hosts A,B,C");
    } else if (leat_config_read(path, &config, error, sizeof(error)) != LEAT_OK) {
        doctor_say(doctor, "config", DOCTOR_ERROR, "%s", error);
        doctor_fix(doctor, "editor %s", path);
    } else {
        doctor->config = &config;
        bool is_usable = leat_node_check(&config, path, error, sizeof(error)) == LEAT_OK;
        if (is_usable) {
            doctor_say(doctor, "config", DOCTOR_OK, "%s is valid, and has the profile %s", path,
                       config.is_rack ? "rack" : "development, which is not tuned for latency");
        } else {
            doctor_say(doctor, "config", DOCTOR_ERROR, "%s", error);
            doctor_fix_setting(doctor, "correct that");
        }
        check_node(doctor);
        doctor_card(doctor);
    }
    doctor_host(doctor);
    if (doctor->config) {
        doctor_disk(doctor);
        doctor_peers(doctor);
        doctor_links(doctor);
        doctor_store(doctor);
        doctor_standby(doctor);
    }
}

/* CLI_OK, or an exit code after its message. */
static int check_link(struct doctor *doctor, const struct cli_common *common,
                      const struct doctor_link *link, cJSON *root)
{
    static struct leat_config config;
    char error[DOCTOR_TEXT_BYTES];
    const char *path = common->config ? common->config : DOCTOR_CONFIG;
    if (link->step_ns == 0 || link->timeout_ns == 0)
        return cli_usage(common, "--%s is 0, expected a time such as 5s",
                         link->step_ns == 0 ? "seconds" : "timeout");
    if (leat_config_read(path, &config, error, sizeof(error)) != LEAT_OK)
        return cli_fail(CLI_USAGE, LEAT_ECONFIG, "%s", error);
    if (link->peer_id > UINT32_MAX || link->peer_id == config.node_id ||
        leat_config_node_index(&config, (uint32_t)link->peer_id) < 0)
        return cli_usage(common, "--link is %" PRIu64 ", expected the id of another node in %s",
                         link->peer_id, path);
    if (!common->json)
        cli_say(CLI_OK, "run `leat doctor --link %u` on the host of node %" PRIu64 " too",
                config.node_id, link->peer_id);
    doctor->config = &config;
    cJSON_AddItemToObject(root, "link", doctor_link_test(doctor, path, link));
    return cli_interrupted ? CLI_INTERRUPTED : CLI_OK;
}

/* ---- the result ---- */

int cli_doctor(int count, char **arguments)
{
    struct cli_common common = {
        .name = "doctor", .help = help, .local = true, .reads_config_itself = true};
    struct doctor_link link = {.step_ns = CLI_SECOND_NS, .timeout_ns = 60 * CLI_SECOND_NS};
    bool has_link = false;
    bool has_seconds = false;
    bool has_timeout = false;
    const struct cli_option options[] = {
        {"link", CLI_NUMBER, &link.peer_id, &has_link},
        {"seconds", CLI_SECONDS, &link.step_ns, &has_seconds},
        {"timeout", CLI_SECONDS, &link.timeout_ns, &has_timeout},
    };
    int exit_code =
        cli_read(&common, options, sizeof(options) / sizeof(options[0]), count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_operands_at_most(&common, 0, "only options, such as --config FILE");
    if (exit_code != CLI_OK)
        return exit_code;
    if (!has_link && (has_seconds || has_timeout))
        return cli_usage(&common, "--%s needs --link NODE", has_seconds ? "seconds" : "timeout");
    if (common.socket)
        cli_warn(&common, "--socket has no effect: the configuration names the node");
    cJSON *root = cJSON_CreateObject();
    struct doctor doctor = {.findings = cJSON_AddArrayToObject(root, "findings")};
    if (has_link)
        exit_code = check_link(&doctor, &common, &link, root);
    else
        check_all(&doctor, common.config);
    if (exit_code != CLI_OK) {
        cJSON_Delete(root);
        return exit_code;
    }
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
