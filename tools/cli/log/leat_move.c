/* SPDX-License-Identifier: Apache-2.0
 *
 * leat log move. See leat_view.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/deadline.h"
#include "common/leat_view.h"

static const char help[] =
    "usage: leat log move LOG (--to NODE,... | --from NODE --to NODE | --cancel | --unpin)\n"
    "                     [--fewer-replicas] [--no-wait] [--timeout TIME] [--json]\n"
    "                     [--socket PATH | --config FILE]\n"
    "\n"
    "Moves the replicas of LOG while it is in use. New replicas are copied first, at\n"
    "placement.rebuild_rate, and old ones are dropped last. After an interruption, the same\n"
    "command resumes the wait. A move pins the log: the cluster then moves it only away from\n"
    "nodes that die or leave.\n"
    "\n"
    "  --to NODE,...   all nodes that shall hold a replica; their number is the new replica count\n"
    "  --from NODE     move only this node's replica, to the node that --to names\n"
    "  --fewer-replicas  let --to name fewer nodes than the log has replicas\n"
    "  --cancel        return to the replicas that the log had before its move\n"
    "  --unpin         let the cluster move the log again to even out racks, disks and "
    "load\n" CLI_WAIT_HELP "\n"
    "examples:\n"
    "  leat log move orders --to 1,2,4\n"
    "  leat log move orders --from 3 --to 4\n";

struct move {
    struct cli_common common;
    struct cli_goal goal;
    struct cli_ids to;
    uint32_t from; /* 0: not given */
    bool cancel;
    bool unpin;
    bool allows_fewer;
};

static int to_read(struct move *move, const char *text)
{
    const char *at = text;
    do {
        char word[24];
        uint32_t id = 0;
        size_t length = strcspn(at, ",");
        (void)snprintf(word, sizeof(word), "%.*s", (int)length, at);
        int exit_code = cli_node_id(&move->common, "a node in --to", word, &id);
        if (exit_code != CLI_OK)
            return exit_code;
        if (cli_ids_has(&move->to, id))
            return cli_usage(&move->common, "--to names node %" PRIu32 " twice", id);
        if (move->to.count == LEAT_REPLICAS_MAX)
            return cli_usage(&move->common, "--to is '%s', expected at most %u nodes", text,
                             LEAT_REPLICAS_MAX);
        cli_ids_add(&move->to, id);
        at += length;
    } while (*at++ == ',');
    return CLI_OK;
}

static int move_check(struct move *move, const char *from, const char *to)
{
    const struct cli_common *common = &move->common;
    if (move->unpin)
        return from || to || move->cancel
                   ? cli_usage(common, "--unpin takes none of --from, --to and --cancel")
                   : CLI_OK;
    if (move->cancel)
        return from || to ? cli_usage(common, "--cancel takes neither --from nor --to") : CLI_OK;
    if (!to)
        return cli_usage(common, "--to is missing, expected node ids like 1,2,4");
    int exit_code = to_read(move, to);
    if (exit_code != CLI_OK || !from)
        return exit_code;
    if (move->to.count != 1)
        return cli_usage(common, "--to is '%s', expected one node together with --from", to);
    return cli_node_id(common, "--from", from, &move->from);
}

/* The target with `from` exchanged. A target that has the exchange already stays as it is. */
static int target_exchange(struct move *move, const struct cli_ids *target)
{
    char text[CLI_IDS_TEXT_BYTES];
    uint32_t to = move->to.ids[0];
    bool has_from = cli_ids_has(target, move->from);
    if (has_from == cli_ids_has(target, to))
        return cli_fail(CLI_FAILED, LEAT_EINVAL,
                        "log move: the log is on nodes %s: --from must be one of them, and --to "
                        "another node",
                        cli_ids_text(target, text));
    move->goal.target = move->to;
    for (unsigned i = 0; i < target->count; i++) {
        if (target->ids[i] != move->from)
            cli_ids_add(&move->goal.target, target->ids[i]);
    }
    return CLI_OK;
}

static int move_send(const struct move *move, char *explanation, size_t bytes)
{
    const struct cli_goal *goal = &move->goal;
    const char *socket = move->common.socket;
    CLIENT_KEEP_DEADLINE(cli_deadline_ns(&move->common));
    if (move->unpin)
        return leat_log_unpin(socket, goal->log, explanation, bytes);
    if (move->cancel)
        return leat_log_move_cancel(socket, goal->log, explanation, bytes);
    return leat_log_move(socket, goal->log, goal->target.ids, goal->target.count, explanation,
                         bytes);
}

static int move_ask(const struct move *move)
{
    char explanation[512] = "";
    int rc = move_send(move, explanation, sizeof(explanation));
    return cli_changed(&move->common, rc, explanation);
}

static int fail_fewer(const struct move *move, const struct cli_ids *target)
{
    char text[CLI_IDS_TEXT_BYTES];
    return cli_fail(CLI_FAILED, LEAT_EINVAL,
                    "log move: the log is on nodes %s, and --to would leave it %u of its %u "
                    "replicas: move one with --from NODE --to NODE, or add --fewer-replicas",
                    cli_ids_text(target, text), move->to.count, target->count);
}

/* Sets the goal's target, and asks for it unless the log is pinned there already. */
static int move_request(struct move *move, const cJSON *view)
{
    const struct cli_common *common = &move->common;
    struct cli_goal *goal = &move->goal;
    const cJSON *log = cli_view_log(view, goal->log);
    struct cli_ids target = cli_ids_of(log, "target");
    if (!log)
        return cli_fail_error(common, LEAT_ENOLOG);
    for (unsigned i = 0; i < move->to.count; i++) {
        if (!cli_view_node(view, move->to.ids[i]))
            return cli_fail_no_node(common, view, move->to.ids[i]);
    }
    goal->target = move->cancel ? cli_ids_of(log, "replicas") : move->to;
    int exit_code = move->from != 0 ? target_exchange(move, &target) : CLI_OK;
    if (exit_code == CLI_OK && !move->cancel && !move->allows_fewer &&
        goal->target.count < target.count)
        return fail_fewer(move, &target);
    bool may_pin = !move->cancel && cli_json_number(view, "feature_level") > 1 &&
                   cJSON_IsFalse(cJSON_GetObjectItemCaseSensitive(log, "pinned"));
    if (exit_code != CLI_OK || (cli_ids_equal(&target, &goal->target) && !may_pin))
        return exit_code;
    return move_ask(move);
}

static int move_unpin(const struct move *move, const cJSON *view)
{
    char text[64];
    const struct cli_common *common = &move->common;
    int exit_code = cli_json_number(view, "feature_level") > 1 ? move_ask(move) : CLI_OK;
    if (exit_code != CLI_OK)
        return exit_code;
    (void)snprintf(text, sizeof(text), "log %" PRIu32 " is not pinned", move->goal.log);
    return cli_operated(common, LEAT_OK, text);
}

static void move_warn_of_racks(const struct move *move)
{
    cJSON *view = cli_view_try(move->common.socket);
    const cJSON *log = cli_view_log(view, move->goal.log);
    if (!move->common.json && cli_json_number(log, "crowded") && !cli_json_number(log, "moving"))
        (void)fputs("log move: these replicas share a rack although other racks have nodes, so "
                    "'leat health' reports the log\n",
                    stderr);
    cJSON_Delete(view);
}

static int move_finish(const struct move *move)
{
    char buffer[CLI_IDS_TEXT_BYTES];
    char done[160];
    char started[160];
    const char *nodes = cli_ids_text(&move->goal.target, buffer);
    const char *plural = move->goal.target.count > 1 ? "s" : "";
    (void)snprintf(done, sizeof(done), "log %" PRIu32 " is on node%s %.96s", move->goal.log, plural,
                   nodes);
    (void)snprintf(started, sizeof(started), "log %" PRIu32 " is moving to node%s %.96s",
                   move->goal.log, plural, nodes);
    int exit_code = cli_wait_and_tell(&move->common, &move->goal, done, started);
    if (exit_code == CLI_OK)
        move_warn_of_racks(move);
    return exit_code;
}

int cli_log_move(int count, char **arguments)
{
    struct move move = {.common = {.name = "log move", .help = help, .changes_catalogue = true},
                        .goal = {.kind = CLI_GOAL_MOVED}};
    const char *log = NULL;
    const char *from = NULL;
    const char *to = NULL;
    cJSON *view = NULL;
    const struct cli_option options[] = {
        {"log", CLI_TEXT, &log, NULL},
        {"from", CLI_TEXT, &from, NULL},
        {"to", CLI_TEXT, &to, NULL},
        {"cancel", CLI_FLAG, &move.cancel, NULL},
        {"unpin", CLI_FLAG, &move.unpin, NULL},
        {"fewer-replicas", CLI_FLAG, &move.allows_fewer, NULL},
        {"no-wait", CLI_FLAG, &move.goal.no_wait, NULL},
        {"timeout", CLI_SECONDS, &move.goal.timeout_ns, NULL},
    };
    int exit_code = cli_read(&move.common, options, 8, count, arguments);
    if (move.common.done)
        return exit_code;
    exit_code = move_check(&move, from, to);
    if (exit_code == CLI_OK)
        exit_code = cli_only_log(&move.common, log, false, &move.goal.log);
    if (exit_code == CLI_OK)
        exit_code = cli_view_refresh(&move.common);
    if (exit_code == CLI_OK)
        exit_code = cli_view(&move.common, &view);
    if (exit_code == CLI_OK)
        exit_code = move.unpin ? move_unpin(&move, view) : move_request(&move, view);
    cJSON_Delete(view);
    return exit_code == CLI_OK && !move.unpin ? move_finish(&move) : exit_code;
}
