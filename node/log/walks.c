/* SPDX-License-Identifier: Apache-2.0
 *
 * See walks.h.
 */
#include "logs.h"

/* So many are passed, after a look at a dense table, for the cost of one visit. */
#define VISIT_INDEXES 16u
#define SAMPLED_LOGS  256u /* in one survey. Among 1,024 logs, damage is found within four */

/* ---- the survey ---- */

static void survey_begin(struct log_table *logs)
{
    logs->walks.newest_time_ns = 0;
    logs->reports.own_count = 0;
    balance_begin(logs);
}

static bool survey_visit(struct log_table *logs, uint32_t index)
{
    struct walk_table *walks = &logs->walks;
    struct node_log *log = logs->all[index];
    bool is_sampled = index >= walks->sample_index && index < walks->sample_index + SAMPLED_LOGS;
    if (is_sampled)
        usage_visit(logs, index);
    if (!log)
        return false;
    if (is_sampled)
        pool_visit(log);
    bool visited = balance_visit(logs, index);
    if (reports_visit(logs, index, is_sampled)) { /* a replica that is behind is among those */
        stand_in_visit(log);
        visited = true;
    }
    visited |= holds_visit(logs, index);
    if (!logs_bound_clock(logs))
        return visited || is_sampled;
    if (log->chain.last_time_ns > walks->newest_time_ns)
        walks->newest_time_ns = log->chain.last_time_ns;
    return true;
}

static void survey_end(struct log_table *logs)
{
    struct walk_table *walks = &logs->walks;
    walks->sample_index += SAMPLED_LOGS;
    if (walks->sample_index >= logs->count)
        walks->sample_index = 0;
    reports_tick(logs);
    usage_tick(logs, walks->sample_index == 0);
    if (logs_bound_clock(logs)) /* the logs may have caught up */
        logs->peers->clock.floor_ns = walks->newest_time_ns;
}

/* ---- any walk ---- */

static const struct walk {
    void (*begin)(struct log_table *logs);
    bool (*visit)(struct log_table *logs, uint32_t index); /* false: it did not touch the log */
    void (*end)(struct log_table *logs);
} walk_of[WALK_KINDS] = {
    [WALK_SURVEY] = {survey_begin, survey_visit, survey_end},
    [WALK_HISTORY] = {.visit = history_visit},
};

static uint64_t cursor_due_ns(const struct walk_cursor *cursor)
{
    if (cursor->next_index != 0)
        return 0;
    return cursor->is_wanted ? cursor->wanted_ns : UINT64_MAX;
}

static void walk_step(struct log_table *logs, const struct walk *walk, struct walk_cursor *cursor)
{
    LEAT_ASSERT(cursor->next_index <= logs->count && logs->chore_logs > 0);
    if (cursor->next_index == 0) {
        cursor->is_wanted = false;
        if (walk->begin)
            walk->begin(logs);
    }
    for (uint32_t cost = 0; cursor->next_index < logs->count;) {
        if (cost >= logs->chore_logs * VISIT_INDEXES)
            return;
        cost += walk->visit(logs, cursor->next_index++) ? VISIT_INDEXES : 1;
    }
    cursor->next_index = 0;
    if (walk->end)
        walk->end(logs);
}

/* Not inlined: it is rare, and would make every pass longer. */
__attribute__((noinline)) void walks_step(struct log_table *logs)
{
    struct walk_table *walks = &logs->walks;
    for (unsigned i = 0; i < WALK_KINDS; i++) {
        walks->turn = (walks->turn + 1) % WALK_KINDS;
        if (cursor_due_ns(&walks->cursors[walks->turn]) <= logs->env->now_ns) {
            walk_step(logs, &walk_of[walks->turn], &walks->cursors[walks->turn]);
            break;
        }
    }
    walks->due_ns = UINT64_MAX;
    for (unsigned i = 0; i < WALK_KINDS; i++) {
        if (cursor_due_ns(&walks->cursors[i]) < walks->due_ns)
            walks->due_ns = cursor_due_ns(&walks->cursors[i]);
    }
}
