/* SPDX-License-Identifier: Apache-2.0
 *
 * leat transfer, amnesia, fence, format.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/leat_cli.h"
#include "common/leat_view.h"
#include "health/health.h"
#include "node/node.h"
#include "service/commands.h"
#include "standby/directory.h"

static const char transfer_help[] =
    "usage: leat transfer LOG [--to NODE] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Transfers the leadership of LOG to NODE, or to the most up-to-date follower. Any node\n"
    "accepts the request.\n"
    "\n"
    "example:\n"
    "  leat transfer orders --to 2\n";

static const char amnesia_help[] =
    "usage: leat amnesia accept LOG [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Lets LOG elect a leader with the votes of replicas that lost their memory. Appends that\n"
    "were acknowledged as replicated, but not as durable, may be lost. The node counts the\n"
    "event and shows it in its status. Run this on a node where leat status shows AMNESIAC.\n"
    "\n"
    "example:\n"
    "  leat amnesia accept orders\n";

static const char damage_help[] =
    "usage: leat damage accept {LOG | --lost IDS} [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Lets this node's replica of LOG vote and lead again, although it is corrupt (DAMAGED in\n"
    "leat status) or may have lost its newest appends (UNCERTAIN). Records that the replica\n"
    "acknowledged and no longer has may be lost, even durable ones. Use it only if the log has\n"
    "no leader, and the node that has those records will not return. The node counts and logs\n"
    "the event.\n"
    "\n"
    "  --lost IDS  every log whose election awaits only these nodes, such as 2 or 2,3\n"
    "\n"
    "examples:\n"
    "  leat damage accept orders\n"
    "  leat damage accept --lost 2\n";

static const char fence_help[] =
    "usage: leat fence LOG EPOCH [--timeout TIME] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Raises the writer epoch of LOG. The log then accepts appends only from writers with EPOCH\n"
    "or a higher one (leat append --writer-epoch). EPOCH must be above the log's current\n"
    "epoch. If several writers request the same epoch, exactly one succeeds.\n"
    "\n"
    "example:\n"
    "  leat fence orders 7 && leat append --log orders --writer-epoch 7 orders.txt\n";

static const char format_help[] =
    "usage: leat format --config FILE [--join TOKEN] [--json]\n"
    "\n"
    "Creates the data directory of the node that FILE describes. Also creates the other\n"
    "directories that FILE names, if they are missing. Refuses a formatted data directory.\n"
    "\n"
    "  --join TOKEN  format a new node of an existing cluster. leat node add and leat node\n"
    "                replace print the token. Without it, the nodes in FILE found a new cluster.\n"
    "\n"
    "examples:\n"
    "  leat format --config node1.yaml\n"
    "  leat format --config node4.yaml --join \"$TOKEN\"\n";

int cli_transfer(int count, char **arguments)
{
    struct cli_common common = {.name = "transfer", .help = transfer_help};
    const char *option = NULL;
    char explanation[512] = "";
    uint64_t to_node = 0;
    uint32_t log;
    const struct cli_option options[] = {
        {"log", CLI_TEXT, &option, NULL},
        {"to", CLI_NUMBER, &to_node, NULL},
    };
    int exit_code = cli_read(&common, options, 2, count, arguments);
    if (common.done)
        return exit_code;
    if (to_node >= UINT32_MAX)
        return cli_usage(&common, "--to is %" PRIu64 ", expected the id of a node", to_node);
    exit_code = cli_only_log(&common, option, false, &log);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = leat_transfer(common.socket, log, (uint32_t)to_node, explanation, sizeof(explanation));
    return cli_operated(&common, rc, explanation);
}

/* True: the log of this finding of health waits only because of this node and the lost ones. */
static bool awaits_only(const cJSON *finding, uint32_t own_id, const struct cli_ids *lost)
{
    struct cli_ids uncertain = cli_ids_of(finding, "uncertain");
    struct cli_ids awaited = cli_ids_of(finding, "awaited");
    bool is_true = awaited.count > 0 && cli_ids_has(&uncertain, own_id);
    for (unsigned i = 0; i < awaited.count; i++)
        is_true &= cli_ids_has(lost, awaited.ids[i]);
    return is_true;
}

/* A power cut makes all logs of a worker uncertain at once. */
static int accept_for_lost(const struct cli_common *common, const char *text)
{
    struct cli_ids lost = {.count = 0};
    cJSON *view = NULL;
    if (!cli_ids_parse(text, &lost))
        return cli_usage(common, "--lost is '%s', expected node ids such as 2,3", text);
    int exit_code = cli_view(common, &view), rc = LEAT_OK;
    if (exit_code != CLI_OK)
        return exit_code;
    cJSON *report = health_judge(view);
    const cJSON *finding;
    char explanation[512] = "", later[512];
    unsigned count = 0;
    cJSON_ArrayForEach(finding, cJSON_GetObjectItemCaseSensitive(report, "leaderless"))
    {
        if (!awaits_only(finding, (uint32_t)cli_json_number(view, "node_id"), &lost))
            continue;
        int result = leat_damage_accept(common->socket, (uint32_t)cli_json_number(finding, "log"),
                                        rc == LEAT_OK ? explanation : later, sizeof(explanation));
        rc = rc == LEAT_OK ? result : rc;
        count++;
    }
    cJSON_Delete(report);
    cJSON_Delete(view);
    if (count == 0)
        return cli_fail(
            CLI_FAILED, LEAT_EINVAL,
            "damage: no election awaits only %s because of this node: see 'leat health'", text);
    if (rc == LEAT_OK)
        snprintf(explanation, sizeof(explanation),
                 "accepted for %u log%s: the newest appends may be lost; the node's log has the "
                 "positions",
                 count, count == 1 ? "" : "s");
    return cli_operated(common, rc, explanation);
}

/* "amnesia accept LOG", "damage accept LOG", "damage accept --lost IDS" */
static int accept_loss(const char *name, const char *help, int count, char **arguments,
                       int accept(const char *, uint32_t, char *, size_t))
{
    struct cli_common common = {.name = name, .help = help};
    const char *option = NULL, *lost = NULL;
    char explanation[512] = "";
    uint32_t log;
    const struct cli_option options[] = {{"log", CLI_TEXT, &option, NULL},
                                         {"lost", CLI_TEXT, &lost, NULL}};
    int exit_code =
        cli_read(&common, options, accept == leat_damage_accept ? 2 : 1, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count == 0 || strcmp(common.operands[0], "accept") != 0)
        return cli_usage(&common, "expected 'accept LOG'");
    common.operands++;
    common.operand_count--;
    if (lost && (option || common.operand_count > 0))
        return cli_usage(&common, "expected a log or --lost, not both");
    if (lost)
        return accept_for_lost(&common, lost);
    exit_code = cli_only_log(&common, option, false, &log);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = accept(common.socket, log, explanation, sizeof(explanation));
    return cli_operated(&common, rc, explanation);
}

int cli_amnesia(int count, char **arguments)
{
    return accept_loss("amnesia", amnesia_help, count, arguments, leat_amnesia_accept);
}

int cli_damage(int count, char **arguments)
{
    return accept_loss("damage", damage_help, count, arguments, leat_damage_accept);
}

/* ---- fence ---- */

static int fence_told(const struct cli_common *common, uint64_t epoch,
                      const struct leat_result *result)
{
    if (result->error == LEAT_EFENCEDOUT)
        return cli_fail(CLI_FAILED, result->error,
                        "fence: the log's epoch is %" PRIu64
                        ": EPOCH must be higher, but is %" PRIu64,
                        result->detail, epoch);
    const char *refusal = cli_service_refusal(common, result->log, result->error);
    if (refusal)
        return cli_fail(CLI_FAILED, result->error, "fence: %s", refusal);
    if (result->error == LEAT_EPERM)
        return cli_fail(CLI_FAILED, result->error,
                        "fence: the log belongs to another user: only its owner (see leat log ls), "
                        "its administrators, the node's user and root may fence it");
    if (result->error != LEAT_OK)
        return cli_fail_append(common, result->error);
    if (common->json)
        printf("{\"log\":%" PRIu32 ",\"epoch\":%" PRIu64 ",\"offset\":%" PRIu64 "}\n", result->log,
               epoch, result->offset);
    else
        printf("fenced: log %" PRIu32 " takes writers of epoch %" PRIu64 " and above\n",
               result->log, epoch);
    return CLI_OK;
}

int cli_fence(int count, char **arguments)
{
    struct cli_common common = {.name = "fence", .help = fence_help};
    const char *option = NULL;
    struct leat_client *client;
    struct leat_result result;
    uint64_t epoch, timeout_ns = 10000000000;
    uint32_t log;
    const struct cli_option options[] = {
        {"log", CLI_TEXT, &option, NULL},
        {"timeout", CLI_SECONDS, &timeout_ns, NULL},
    };
    int exit_code = cli_read(&common, options, 2, count, arguments);
    if (common.done)
        return exit_code;
    int wanted = option ? 1 : 2;
    if (common.operand_count > wanted)
        return cli_operands_at_most(&common, wanted, "LOG and EPOCH");
    if (common.operand_count < wanted)
        return cli_usage(&common, "an argument is missing, expected LOG and EPOCH");
    if (!cli_number(common.operands[wanted - 1], UINT64_MAX - 1, &epoch) || epoch == 0)
        return cli_usage(&common, "EPOCH is '%s', expected a number from 1 to %" PRIu64,
                         common.operands[wanted - 1], UINT64_MAX - 1);
    exit_code = cli_log_operand(&common, option, &log);
    if (exit_code == CLI_OK)
        exit_code = cli_attach(&common, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    (void)leat_fence64(client, log, epoch, timeout_ns, &result);
    exit_code = fence_told(&common, epoch, &result);
    leat_detach(client);
    return exit_code;
}

/* ---- format ---- */

/* A node that is not formatted asks for this command, which would found an empty cluster. */
static int format_refuse_standby(const struct leat_config *config)
{
    struct standby_directory directory;
    char path[STANDBY_PATH_BYTES];
    standby_default_path(config->data_dir, path);
    int rc = standby_open(&directory, path, false);
    bool is_standby = rc == LEAT_OK && !standby_is_promoted(&directory);
    standby_close(&directory);
    if (rc != LEAT_OK && rc != LEAT_ENOLOG)
        return cli_fail(CLI_FAILED, rc, "format: cannot tell whether this host is a standby: %s",
                        directory.error);
    if (!is_standby)
        return CLI_OK;
    return cli_fail(CLI_FAILED, LEAT_EEXISTS,
                    "format: this host is a standby: run 'leat standby promote' to make a node of "
                    "its copy, or delete %s for an empty node",
                    path);
}

int cli_format(int count, char **arguments)
{
    struct cli_common common = {.name = "format", .help = format_help};
    struct leat_config config;
    char error[512] = "";
    const char *token = NULL;
    const struct cli_option options[] = {{"join", CLI_TEXT, &token, NULL}};
    int exit_code = cli_read(&common, options, 1, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count != 0)
        return cli_operands_at_most(&common, 0, "only --config FILE");
    if (!common.config)
        return cli_usage(&common, "--config FILE is missing");
    if (leat_config_read(common.config, &config, error, sizeof(error)) != LEAT_OK ||
        leat_node_check(&config, common.config, error, sizeof(error)) != LEAT_OK)
        return cli_fail(CLI_USAGE, LEAT_ECONFIG, "%s", error);
    if (!token && (exit_code = format_refuse_standby(&config)) != CLI_OK)
        return exit_code;
    int rc = token ? leat_node_format_join(&config, token, error, sizeof(error))
                   : leat_node_format(&config, (struct leat_new_cluster){0}, error, sizeof(error));
    if (rc != LEAT_OK)
        return cli_fail(rc == LEAT_ECONFIG ? CLI_USAGE : CLI_FAILED, rc, "%s",
                        error[0] ? error : leat_error_text(rc));
    if (common.json) {
        cJSON *object = cJSON_CreateObject();
        cli_add_number(object, "node", config.node_id);
        cJSON_AddStringToObject(object, "data_dir", config.data_dir);
        cli_put_json(object);
        return CLI_OK;
    }
    printf("formatted node %" PRIu32 " in %s\n", config.node_id, config.data_dir);
    return CLI_OK;
}
