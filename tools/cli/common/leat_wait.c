/* SPDX-License-Identifier: Apache-2.0
 *
 * Waits until a change of nodes or placement is complete. The cluster carries the change out by
 * itself, so a wait only reads the cluster view, and can be interrupted and begun again.
 * See leat_view.h.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "common/leat_view.h"

#define POLL_FIRST_NS   10000000u
#define POLL_LAST_NS    200000000u
#define POLL_LOGS_PER_S 4000 /* a view of many logs is costly for the node */
#define SHOW_EVERY_NS   1000000000u
#define LINE_BYTES      256u

enum verdict { REACHED, PENDING, ABANDONED };

struct progress {
    char line[LINE_BYTES]; /* what is still missing, or why the goal was abandoned */
    char shown[LINE_BYTES];
    uint64_t shown_ns;
};

__attribute__((format(printf, 3, 4))) static enum verdict
judged(struct progress *progress, enum verdict verdict, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(progress->line, sizeof(progress->line), format, arguments);
    va_end(arguments);
    return verdict;
}

/* ---- the logs that a goal waits for ---- */

struct backlog {
    unsigned moving, unplanned;
    uint64_t done_bytes, total_bytes;
    uint32_t down; /* a node that is down and should receive a replica; 0: none */
    uint32_t full; /* likewise, one whose disk is full */
};

static void backlog_add(struct backlog *backlog, const cJSON *view, const cJSON *log)
{
    const cJSON *copy;
    if (!cli_json_number(log, "moving")) {
        backlog->unplanned++;
        return;
    }
    backlog->moving++;
    cJSON_ArrayForEach(copy, cJSON_GetObjectItemCaseSensitive(log, "rebuilding"))
    {
        backlog->done_bytes += cli_json_number(copy, "done_bytes");
        backlog->total_bytes += cli_json_number(copy, "total_bytes");
    }
    struct cli_ids replicas = cli_ids_of(log, "replicas");
    struct cli_ids target = cli_ids_of(log, "target");
    for (unsigned i = 0; i < target.count; i++) {
        uint32_t id = target.ids[i];
        if (!cli_ids_has(&replicas, id) && !cli_json_number(cli_view_node(view, id), "up"))
            backlog->down = id;
        if (!cli_ids_has(&replicas, id) && cli_json_number(cli_view_node(view, id), "disk_full"))
            backlog->full = id;
    }
}

static enum verdict backlog_judge(const struct backlog *backlog, struct progress *progress)
{
    char done[32];
    char total[32];
    char copied[96] = "";
    char waiting[48] = "";
    char down[48] = "";
    if (backlog->moving + backlog->unplanned == 0)
        return REACHED;
    if (backlog->total_bytes > 0)
        (void)snprintf(copied, sizeof(copied), ", %s of %s copied",
                       cli_about_bytes(backlog->done_bytes, done),
                       cli_about_bytes(backlog->total_bytes, total));
    if (backlog->unplanned > 0)
        (void)snprintf(waiting, sizeof(waiting), ", %u waiting for a node", backlog->unplanned);
    if (backlog->down != 0)
        (void)snprintf(down, sizeof(down), "; node %" PRIu32 " is down", backlog->down);
    else if (backlog->full != 0)
        (void)snprintf(down, sizeof(down), "; the disk of node %" PRIu32 " is full", backlog->full);
    return judged(progress, PENDING, "%u log%s moving%s%s%s", backlog->moving,
                  backlog->moving == 1 ? "" : "s", copied, waiting, down);
}

static bool log_uses(const cJSON *log, uint32_t node)
{
    struct cli_ids replicas = cli_ids_of(log, "replicas");
    struct cli_ids target = cli_ids_of(log, "target");
    return cli_ids_has(&replicas, node) || cli_ids_has(&target, node);
}

/* True if the planner has yet to give the log another replica. */
static bool log_is_short(const cJSON *log, unsigned active_count)
{
    unsigned count = cli_ids_of(log, "target").count;
    return count < cli_json_number(log, "replication_factor") && count < active_count;
}

/* ---- goals ---- */

static enum verdict judge_removed(const cJSON *view, uint32_t id, struct progress *progress)
{
    struct backlog backlog = {.moving = 0};
    const cJSON *node = cli_view_node(view, id);
    const cJSON *log;
    if (!node)
        return REACHED;
    if (!cli_node_is(node, "leaving"))
        return judged(progress, ABANDONED, "the removal of node %" PRIu32 " was cancelled", id);
    cJSON_ArrayForEach(log, cli_view_logs(view))
    {
        if (log_uses(log, id))
            backlog_add(&backlog, view, log);
    }
    if (backlog_judge(&backlog, progress) == PENDING)
        return PENDING;
    return judged(progress, PENDING, "node %" PRIu32 " holds no replica and is leaving", id);
}

static enum verdict judge_joined(const cJSON *view, uint32_t id, struct progress *progress)
{
    struct backlog backlog = {.moving = 0};
    unsigned active_count = cli_view_holder_count(view);
    const cJSON *node = cli_view_node(view, id);
    const cJSON *log;
    if (!node || cli_node_is(node, "leaving"))
        return judged(progress, ABANDONED, "node %" PRIu32 " was cancelled or removed", id);
    if (cli_node_is(node, "joining"))
        return judged(progress, PENDING,
                      "node %" PRIu32 " has not joined yet: format it with its token and start it",
                      id);
    uint32_t replaces = (uint32_t)cli_json_number(node, "replaces");
    if (cli_node_is(cli_view_node(view, replaces), "leaving"))
        return judge_removed(view, replaces, progress);
    if (cli_json_number(node, "client"))
        return REACHED;
    cJSON_ArrayForEach(log, cli_view_logs(view))
    {
        if (log_uses(log, id) ? cli_json_number(log, "moving") : log_is_short(log, active_count))
            backlog_add(&backlog, view, log);
    }
    return backlog_judge(&backlog, progress);
}

static enum verdict judge_settled(const cJSON *view, struct progress *progress)
{
    struct backlog backlog = {.moving = 0};
    struct cli_ids joining = cli_view_ids(view, "joining");
    struct cli_ids leaving = cli_view_ids(view, "leaving");
    unsigned active_count = cli_view_holder_count(view);
    const cJSON *log;
    for (unsigned i = 0; i < joining.count; i++) {
        if (!cli_json_number(cli_view_node(view, joining.ids[i]), "client"))
            return judge_joined(view, joining.ids[i], progress);
    }
    for (unsigned i = 0; i < leaving.count; i++) {
        if (!cli_json_number(cli_view_node(view, leaving.ids[i]), "client"))
            return judge_removed(view, leaving.ids[i], progress);
    }
    cJSON_ArrayForEach(log, cli_view_logs(view))
    {
        if (cli_json_number(log, "moving") || log_is_short(log, active_count))
            backlog_add(&backlog, view, log);
    }
    return backlog_judge(&backlog, progress);
}

static enum verdict judge_drained(const cJSON *view, uint32_t id, struct progress *progress)
{
    unsigned left = 0;
    const cJSON *log;
    if (!cli_json_number(cli_view_node(view, id), "drained"))
        return judged(progress, ABANDONED, "the drain of node %" PRIu32 " was ended", id);
    cJSON_ArrayForEach(log, cli_view_logs(view))
    {
        struct cli_ids replicas = cli_ids_of(log, "replicas");
        uint64_t leader = cli_json_number(log, "leader");
        left += replicas.count > 1 && cli_ids_has(&replicas, id) && (leader == id || leader == 0);
    }
    if (left == 0)
        return REACHED;
    return judged(progress, PENDING, "%u log%s no other leader yet", left,
                  left == 1 ? " has" : "s have");
}

static enum verdict judge_moved(const cJSON *view, const struct cli_goal *goal,
                                struct progress *progress)
{
    char text[CLI_IDS_TEXT_BYTES];
    struct backlog backlog = {.moving = 0};
    const cJSON *log = cli_view_log(view, goal->log);
    struct cli_ids target = cli_ids_of(log, "target");
    if (!log)
        return judged(progress, ABANDONED, "log %" PRIu32 " was deleted", goal->log);
    if (!cli_ids_equal(&target, &goal->target))
        return judged(progress, ABANDONED, "the log's target was changed to nodes %s",
                      cli_ids_text(&target, text));
    if (cli_json_number(log, "moving"))
        backlog_add(&backlog, view, log);
    return backlog_judge(&backlog, progress);
}

static enum verdict judge(const cJSON *view, const struct cli_goal *goal, struct progress *progress)
{
    switch (goal->kind) {
    case CLI_GOAL_JOINED:
        return judge_joined(view, goal->node, progress);
    case CLI_GOAL_REMOVED:
        return judge_removed(view, goal->node, progress);
    case CLI_GOAL_DRAINED:
        return judge_drained(view, goal->node, progress);
    case CLI_GOAL_MOVED:
        return judge_moved(view, goal, progress);
    case CLI_GOAL_SETTLED:
    default:
        return judge_settled(view, progress);
    }
}

/* ---- waiting ---- */

/* A terminal gets one line that is rewritten. Other outputs get each new line. */
static void progress_show(const struct cli_common *common, struct progress *progress,
                          uint64_t now_ns)
{
    if (now_ns - progress->shown_ns < SHOW_EVERY_NS || strcmp(progress->line, progress->shown) == 0)
        return;
    (void)fprintf(stderr, isatty(STDERR_FILENO) ? "\r\033[K%s: %s" : "%s: %s\n", common->name,
                  progress->line);
    memcpy(progress->shown, progress->line, sizeof(progress->shown));
    progress->shown_ns = now_ns;
}

static void progress_end(const struct progress *progress)
{
    if (progress->shown[0] && isatty(STDERR_FILENO))
        (void)fputs("\r\033[K", stderr);
}

static int wait_result(const struct cli_common *common, enum verdict verdict, bool answered,
                       const struct progress *progress)
{
    static const char resume[] = "The change continues: run the command again to wait for it";
    if (verdict == REACHED)
        return CLI_OK;
    if (verdict == ABANDONED)
        return cli_fail(CLI_FAILED, LEAT_ECLOSED, "%s: %s", common->name, progress->line);
    if (cli_interrupted)
        return cli_fail(CLI_INTERRUPTED, LEAT_ECLOSED, "%s: interrupted. %s", common->name, resume);
    if (!answered)
        return cli_fail(CLI_UNREACHABLE, LEAT_ENONODE, "%s: the node no longer answers. %s",
                        common->name, resume);
    return cli_fail(CLI_UNKNOWN, LEAT_EDEADLINE, "%s: not complete within --timeout: %s. %s",
                    common->name, progress->line, resume);
}

int cli_wait(const struct cli_common *common, const struct cli_goal *goal)
{
    uint64_t begin_ns = leat_clock_monotonic_ns();
    struct progress progress = {.shown_ns = begin_ns};
    struct timespec pause = {.tv_nsec = POLL_FIRST_NS};
    enum verdict verdict = PENDING;
    bool answered = true;
    while (!cli_interrupted) {
        cJSON *view = cli_view_try(common->socket);
        answered = view != NULL;
        pause.tv_sec = cJSON_GetArraySize(cli_view_logs(view)) / POLL_LOGS_PER_S;
        if (view)
            verdict = judge(view, goal, &progress);
        cJSON_Delete(view);
        uint64_t now_ns = leat_clock_monotonic_ns();
        if (!answered || verdict != PENDING ||
            (goal->timeout_ns != 0 && now_ns - begin_ns >= goal->timeout_ns))
            break;
        progress_show(common, &progress, now_ns);
        nanosleep(&pause, NULL);
        if (pause.tv_nsec < POLL_LAST_NS)
            pause.tv_nsec += POLL_FIRST_NS;
    }
    progress_end(&progress);
    return wait_result(common, verdict, answered, &progress);
}

int cli_wait_and_tell(const struct cli_common *common, const struct cli_goal *goal,
                      const char *done, const char *started)
{
    int exit_code = goal->no_wait ? CLI_OK : cli_wait(common, goal);
    return exit_code == CLI_OK ? cli_operated(common, LEAT_OK, goal->no_wait ? started : done)
                               : exit_code;
}
