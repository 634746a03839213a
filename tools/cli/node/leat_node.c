/* SPDX-License-Identifier: Apache-2.0
 *
 * leat node ls, remove, cancel, drain, prefer, upgrade and wait. See leat_view.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/layout/membership.h"
#include "client/catalogue.h"
#include "client/deadline.h"
#include "common/leat_view.h"

#define COMMON_USAGE "[--json] [--socket PATH | --config FILE]\n"

static const char ls_help[] =
    "usage: leat node ls " COMMON_USAGE "\n"
    "Lists the cluster's nodes as the local node sees them. STATE is joining, active or leaving.\n"
    "LEVEL is the highest feature level that a node supports. --json prints the whole cluster\n"
    "view, with the placement of every log; leat_cluster(3) lists its fields.\n"
    "\n"
    "example:\n"
    "  leat node ls\n";

static const char remove_help[] =
    "usage: leat node remove NODE [--fewer-replicas] [--no-wait] [--timeout TIME]\n"
    "                        " COMMON_USAGE "\n"
    "Moves the replicas of NODE to other nodes, and then removes it from the cluster. NODE may be\n"
    "down. Afterwards stop it and delete its data directory: its id is never used again. After an\n"
    "interruption, the same command resumes the wait. leat node cancel keeps the node.\n"
    "\n" CLI_FEWER_HELP CLI_WAIT_HELP "\n"
    "example:\n"
    "  leat node remove 5\n";

static const char cancel_help[] =
    "usage: leat node cancel NODE " COMMON_USAGE "\n"
    "Cancels the join, replacement or removal of NODE. A node that has not joined yet is\n"
    "forgotten. A leaving node stays; replicas that have left it already stay where they are.\n"
    "\n"
    "example:\n"
    "  leat node cancel 4\n";

static const char drain_help[] =
    "usage: leat node drain NODE [--end] [--no-wait] [--timeout TIME]\n"
    "                       " COMMON_USAGE "\n"
    "Transfers the leadership of all logs away from NODE, for maintenance. NODE keeps its "
    "replicas\n"
    "and its clients. It stays drained across restarts.\n"
    "\n"
    "  --end           let NODE lead again\n" CLI_WAIT_HELP "\n"
    "examples:\n"
    "  leat node drain 2\n"
    "  leat node drain 2 --end\n";

static const char prefer_help[] =
    "usage: leat node prefer --rack NAME [--end] " COMMON_USAGE "\n"
    "Lets the nodes of a rack or site lead. Once any rack is preferred, other nodes lead a log "
    "only\n"
    "while none of its replicas in a preferred rack can. Repeat it for each rack. Leaders follow\n"
    "after placement.balance_after. leat node ls shows the preference.\n"
    "\n"
    "  --rack NAME  a rack from leat node ls\n"
    "  --end        end that rack's preference\n"
    "\n"
    "examples:\n"
    "  leat node prefer --rack east\n"
    "  leat node prefer --rack east --end\n";

static const char upgrade_help[] =
    "usage: leat node upgrade " COMMON_USAGE "\n"
    "Raises the cluster's feature level, after every node has been restarted with the new "
    "version.\n"
    "Older versions cannot run in the cluster afterwards.\n"
    "\n"
    "example:\n"
    "  leat node upgrade\n";

static const char wait_help[] =
    "usage: leat node wait [NODE] [--timeout TIME] " COMMON_USAGE "\n"
    "Waits until NODE has joined and holds its replicas, or until it has left. Without NODE, "
    "waits\n"
    "until no log moves, and only client nodes join or leave. Shows the progress on stderr.\n"
    "\n"
    "  --timeout TIME  stop waiting after TIME, with exit code 4 [no limit]\n"
    "\n"
    "example:\n"
    "  leat node wait 4\n";

/* ---- ls ---- */

static void ls_put_notes(const cJSON *view, const cJSON *node)
{
    if (cli_json_number(node, "client"))
        printf("  client");
    if (cli_json_number(node, "preferred"))
        printf("  preferred");
    if (cli_json_number(node, "drained"))
        printf("  drained");
    if (cli_json_number(node, "disk_full"))
        printf("  disk full");
    if (cli_json_number(node, "disk_stuck"))
        printf("  disk stuck");
    else if (cli_json_number(node, "disk_slow"))
        printf("  disk slow");
    if (cli_view_node(view, cli_json_number(node, "replaces")))
        printf("  replaces %" PRIu64, cli_json_number(node, "replaces"));
    putchar('\n');
}

static void ls_table(const cJSON *view)
{
    const cJSON *node;
    int address_width = cli_widest(cli_view_nodes(view), "address", 7);
    int rack_width = cli_widest(cli_view_nodes(view), "rack", 4);
    printf("%4s  %-7s  %-4s  %-*s  %5s  %-*s  %8s  %7s  %5s\n", "NODE", "STATE", "UP",
           address_width, "ADDRESS", "PORT", rack_width, "RACK", "REPLICAS", "LEADERS", "LEVEL");
    cJSON_ArrayForEach(node, cli_view_nodes(view))
    {
        const char *rack = cli_json_string(node, "rack");
        char level[24] = "?";
        if (cli_json_number(node, "feature_level") != 0)
            (void)snprintf(level, sizeof(level), "%" PRIu64,
                           cli_json_number(node, "feature_level"));
        printf("%4" PRIu64 "  %-7s  %-4s  %-*s  %5" PRIu64 "  %-*s  %8" PRIu64 "  %7" PRIu64
               "  %5s",
               cli_json_number(node, "id"), cli_json_string(node, "state"),
               cli_json_number(node, "up") ? "up" : "DOWN", address_width,
               cli_json_string(node, "address"), cli_json_number(node, "port"), rack_width,
               rack[0] ? rack : "-", cli_json_number(node, "replicas"),
               cli_json_number(node, "leaders"), level);
        ls_put_notes(view, node);
    }
    printf("\nfeature level %" PRIu64 "\n", cli_json_number(view, "feature_level"));
}

int cli_node_ls(int count, char **arguments)
{
    struct cli_common common = {.name = "node ls", .help = ls_help};
    cJSON *view = NULL;
    int exit_code = cli_read(&common, NULL, 0, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_operands_at_most(&common, 0, "only options");
    if (exit_code == CLI_OK)
        exit_code = cli_view(&common, &view);
    if (exit_code != CLI_OK)
        return exit_code;
    if (common.json) {
        cli_put_json(view);
        return CLI_OK;
    }
    ls_table(view);
    cJSON_Delete(view);
    return CLI_OK;
}

/* ---- changes ---- */

/* What the cluster view says of the node that the only operand names. */
struct subject {
    uint32_t id;
    bool has_left;
    bool is_leaving;
    bool is_client;
};

/* An id that was never used is an error. So is one that has left, unless `may_have_left`. */
static int subject_read(const struct cli_common *common, bool may_have_left,
                        struct subject *ret_subject)
{
    cJSON *view = NULL;
    uint32_t id = 0;
    if (common->operand_count == 0)
        return cli_usage(common, "NODE is missing, expected a node's id from leat node ls");
    int exit_code = cli_operands_at_most(common, 1, "one NODE");
    if (exit_code == CLI_OK)
        exit_code = cli_node_id(common, "NODE", common->operands[0], &id);
    if (exit_code == CLI_OK)
        exit_code = cli_view_refresh(common);
    if (exit_code == CLI_OK)
        exit_code = cli_view(common, &view);
    if (exit_code != CLI_OK)
        return exit_code;
    const cJSON *node = cli_view_node(view, id);
    if (node || (may_have_left && cli_view_has_left(view, id)))
        *ret_subject = (struct subject){id, !node, cli_node_is(node, "leaving"),
                                        cli_json_number(node, "client") != 0};
    else
        exit_code = cli_fail_no_node(common, view, id);
    cJSON_Delete(view);
    return exit_code;
}

static const char *about_node(uint32_t id, const char *fact, char text[128])
{
    (void)snprintf(text, 128, "node %" PRIu32 " %s", id, fact);
    return text;
}

static int remove_guard(const struct cli_common *common, uint32_t id)
{
    cJSON *view = NULL;
    int exit_code = cli_view(common, &view);
    if (exit_code == CLI_OK)
        exit_code = cli_guard_removal(common, view, id);
    cJSON_Delete(view);
    return exit_code;
}

int cli_node_remove(int count, char **arguments)
{
    struct cli_common common = {
        .name = "node remove", .help = remove_help, .changes_catalogue = true};
    struct cli_goal goal = {.kind = CLI_GOAL_REMOVED};
    struct subject node = {.id = 0};
    char explanation[512] = "";
    char done[128];
    char started[128];
    bool allows_fewer = false;
    const struct cli_option options[] = {{"fewer-replicas", CLI_FLAG, &allows_fewer, NULL},
                                         {"no-wait", CLI_FLAG, &goal.no_wait, NULL},
                                         {"timeout", CLI_SECONDS, &goal.timeout_ns, NULL}};
    int exit_code = cli_read(&common, options, 3, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = subject_read(&common, true, &node);
    if (exit_code == CLI_OK && !allows_fewer)
        exit_code = remove_guard(&common, node.id);
    if (exit_code != CLI_OK)
        return exit_code;
    if (node.has_left)
        return cli_operated(&common, LEAT_OK, about_node(node.id, "has left the cluster", done));
    int rc = LEAT_OK;
    if (!node.is_leaving) {
        CLIENT_KEEP_DEADLINE(cli_deadline_ns(&common));
        rc = leat_cluster_remove(common.socket, node.id, explanation, sizeof(explanation));
    }
    if (rc != LEAT_OK)
        return cli_changed(&common, rc, explanation);
    goal.node = node.id;
    return cli_wait_and_tell(
        &common, &goal,
        about_node(node.id, "has left the cluster: stop it and delete its data directory", done),
        about_node(node.id, "is leaving: leat node wait shows the progress", started));
}

int cli_node_cancel(int count, char **arguments)
{
    struct cli_common common = {
        .name = "node cancel", .help = cancel_help, .changes_catalogue = true};
    struct subject node = {.id = 0};
    char explanation[512] = "";
    char text[128];
    int exit_code = cli_read(&common, NULL, 0, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = subject_read(&common, false, &node);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = leat_cluster_cancel(common.socket, node.id, explanation, sizeof(explanation));
    if (rc != LEAT_OK)
        return cli_changed(&common, rc, explanation);
    return cli_operated(
        &common, LEAT_OK,
        about_node(node.id, node.is_leaving ? "stays in the cluster" : "is cancelled", text));
}

/* A log with one replica has no other node to lead it. */
static void drain_warn(const struct cli_common *common, uint32_t id)
{
    cJSON *view = cli_view_try(common->socket);
    const cJSON *log;
    cJSON_ArrayForEach(log, cli_view_logs(view))
    {
        struct cli_ids replicas = cli_ids_of(log, "replicas");
        if (replicas.count == 1 && replicas.ids[0] == id)
            cli_warn(common, "node %" PRIu32 " has the only replica of log %s: see leat log move",
                     id, cli_json_string(log, "name"));
    }
    cJSON_Delete(view);
}

static int drain_ask(const struct cli_common *common, uint32_t id, bool drained,
                     char explanation[512])
{
    CLIENT_KEEP_DEADLINE(cli_deadline_ns(common));
    return leat_cluster_drain(common->socket, id, drained, explanation, 512);
}

int cli_node_drain(int count, char **arguments)
{
    struct cli_common common = {
        .name = "node drain", .help = drain_help, .changes_catalogue = true};
    struct cli_goal goal = {.kind = CLI_GOAL_DRAINED};
    struct subject node = {.id = 0};
    char explanation[512] = "";
    char done[128];
    char started[128];
    bool end = false;
    const struct cli_option options[] = {{"end", CLI_FLAG, &end, NULL},
                                         {"no-wait", CLI_FLAG, &goal.no_wait, NULL},
                                         {"timeout", CLI_SECONDS, &goal.timeout_ns, NULL}};
    int exit_code = cli_read(&common, options, 3, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = subject_read(&common, false, &node);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = drain_ask(&common, node.id, !end, explanation);
    if (rc != LEAT_OK)
        return cli_changed(&common, rc, explanation);
    if (end)
        return cli_operated(&common, LEAT_OK, about_node(node.id, "may lead again", done));
    drain_warn(&common, node.id);
    goal.node = node.id;
    return cli_wait_and_tell(&common, &goal, about_node(node.id, "is drained", done),
                             about_node(node.id, "is draining", started));
}

int cli_node_prefer(int count, char **arguments)
{
    struct cli_common common = {
        .name = "node prefer", .help = prefer_help, .changes_catalogue = true};
    char explanation[512] = "";
    char done[128];
    const char *rack = NULL;
    bool end = false;
    const struct cli_option options[] = {{"rack", CLI_TEXT, &rack, NULL},
                                         {"end", CLI_FLAG, &end, NULL}};
    int exit_code = cli_read(&common, options, 2, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count != 0)
        return cli_operands_at_most(&common, 0, "--rack NAME");
    if (!rack)
        return cli_usage(&common, "--rack is missing, expected a rack from leat node ls");
    exit_code = cli_view_refresh(&common);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = client_prefer_rack(common.socket, rack, !end, explanation, sizeof(explanation));
    if (rc != LEAT_OK)
        return cli_changed(&common, rc, explanation);
    (void)snprintf(done, sizeof(done), "rack %s is %spreferred for leaders", rack,
                   end ? "no longer " : "");
    return cli_operated(&common, LEAT_OK, done);
}

int cli_node_upgrade(int count, char **arguments)
{
    struct cli_common common = {
        .name = "node upgrade", .help = upgrade_help, .changes_catalogue = true};
    char explanation[512] = "";
    uint32_t level = 0;
    int exit_code = cli_read(&common, NULL, 0, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count != 0)
        return cli_operands_at_most(&common, 0, "only options");
    int rc = leat_cluster_upgrade(common.socket, &level, explanation, sizeof(explanation));
    if (rc != LEAT_OK)
        return cli_changed(&common, rc, explanation);
    if (level < LEAT_FEATURE_LEVEL_MAX)
        return cli_fail(
            CLI_FAILED, LEAT_EINVAL, "node upgrade: the level stays %" PRIu32 ": %s", level,
            explanation[0] ? explanation : "restart this node with the new version first");
    printf(common.json ? "{\"done\":true,\"feature_level\":%" PRIu32 "}\n"
                       : "the cluster is at feature level %" PRIu32 "\n",
           level);
    return CLI_OK;
}

/* ---- wait ---- */

int cli_node_wait(int count, char **arguments)
{
    struct cli_common common = {.name = "node wait", .help = wait_help, .changes_catalogue = true};
    struct cli_goal goal = {.kind = CLI_GOAL_SETTLED};
    struct subject node = {.id = 0};
    char text[128];
    const char *done = "every log has its replicas";
    const struct cli_option options[] = {{"timeout", CLI_SECONDS, &goal.timeout_ns, NULL}};
    int exit_code = cli_read(&common, options, 1, count, arguments);
    if (common.done)
        return exit_code;
    exit_code =
        common.operand_count > 0 ? subject_read(&common, true, &node) : cli_view_refresh(&common);
    if (exit_code != CLI_OK)
        return exit_code;
    if (node.id != 0) {
        bool leaves = node.has_left || node.is_leaving;
        goal.kind = leaves ? CLI_GOAL_REMOVED : CLI_GOAL_JOINED;
        goal.node = node.id;
        done = about_node(node.id,
                          leaves           ? "has left the cluster"
                          : node.is_client ? "has joined"
                                           : "holds its replicas",
                          text);
    }
    return cli_wait_and_tell(&common, &goal, done, done);
}
