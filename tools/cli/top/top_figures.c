/* SPDX-License-Identifier: Apache-2.0
 *
 * Rates, commit latency and replication lag. See top.h.
 *
 * A log's leader knows all three, and the node asks the other leaders for its status. A rate is the
 * growth of the committed end, which a new leader continues. If the leader does not answer,
 * the node's own replica gives the rate. That is taken only between
 * two moments at which it had all that its leader had committed, so catching up does not count as
 * load.
 */
#include <string.h>

#include "top/top.h"

/* Under load a healthy follower often lacks the newest commit. Its last rate stands for so long. */
#define RATE_KEPT_MS 3000u

static const struct top_figure gap = {.has_gap = true}, elsewhere = {.is_partial = true};

static void figure_merge(struct top_figure *whole, const struct top_figure *part, double value)
{
    whole->value = value;
    whole->parts += part->parts;
    whole->is_partial |= part->is_partial;
    whole->has_gap |= part->has_gap;
}

void top_figure_raise(struct top_figure *highest, const struct top_figure *part)
{
    figure_merge(highest, part, part->value > highest->value ? part->value : highest->value);
}

static void figures_add(struct top_figures *whole, const struct top_figures *part)
{
    figure_merge(&whole->records, &part->records, whole->records.value + part->records.value);
    figure_merge(&whole->bytes, &part->bytes, whole->bytes.value + part->bytes.value);
    top_figure_raise(&whole->commit_ns, &part->commit_ns);
    top_figure_raise(&whole->replica_lag, &part->replica_lag);
}

/* How far the slowest follower's disk is behind the durable commit. A follower that has not
 * answered this leader has no known position. */
static struct top_figure replica_lag(const cJSON *copy)
{
    uint64_t commit_pos = cli_json_number(copy, "commit_durable"), lowest_pos = commit_pos;
    const cJSON *follower;
    cJSON_ArrayForEach(follower, cJSON_GetObjectItemCaseSensitive(copy, "followers"))
    {
        if (!cli_json_number(follower, "matched"))
            return gap;
        lowest_pos = lesser(lowest_pos, cli_json_number(follower, "durable"));
    }
    return top_figure_of((double)(commit_pos - lowest_pos));
}

static void rates_take(struct top_log *log, const struct top_sample *now)
{
    const struct top_sample *then = &log->sample;
    if (then->uptime_ms == 0 || now->uptime_ms <= then->uptime_ms || now->offset < then->offset ||
        now->position < then->position) {
        log->figures.records = log->figures.bytes = gap;
        return;
    }
    double seconds = (double)(now->uptime_ms - then->uptime_ms) / 1000;
    /* Elections and trims advance the position too. */
    uint64_t bytes = now->offset > then->offset ? now->position - then->position : 0;
    log->figures.records = top_figure_of((double)(now->offset - then->offset) / seconds);
    log->figures.bytes = top_figure_of((double)bytes / seconds);
    if (now->term == then->term && now->commits > then->commits)
        log->figures.commit_ns = top_figure_of((double)(now->commits_ns - then->commits_ns) /
                                               (double)(now->commits - then->commits));
}

static void sample_take(struct top_log *log, const struct top_sample *now)
{
    rates_take(log, now);
    log->sample = *now;
    log->has_end = true;
}

/* `led` is what another node has said as the log's leader. */
static void leader_take(struct top_log *log, const cJSON *led)
{
    log->figures.commit_ns = (struct top_figure){0};
    log->figures.replica_lag = cJSON_HasObjectItem(led, "lag_bytes")
                                   ? top_figure_of((double)cli_json_number(led, "lag_bytes"))
                                   : gap;
    sample_take(log, &(struct top_sample){.uptime_ms = cli_json_number(led, "uptime_ms"),
                                          .term = cli_json_number(led, "term"),
                                          .offset = cli_json_number(led, "next_offset"),
                                          .position = cli_json_number(led, "commit_replicated"),
                                          .commits = cli_json_number(led, "commits_timed"),
                                          .commits_ns = cli_json_number(led, "commits_timed_ns")});
}

/* `copy` is the log's object in the node's status. NULL: the node has no copy. */
static void copy_take(struct top_log *log, const cJSON *copy, uint64_t uptime_ms)
{
    const cJSON *counters = cJSON_GetObjectItemCaseSensitive(copy, "counters");
    bool leads = strcmp(cli_json_string(copy, "role"), "leader") == 0;
    const struct top_sample now = {.uptime_ms = uptime_ms,
                                   .term = leads ? cli_json_number(copy, "term") : 0,
                                   .offset = cli_json_number(copy, "next_offset"),
                                   .position = cli_json_number(copy, "commit_replicated"),
                                   .commits = cli_json_number(counters, "commits_timed"),
                                   .commits_ns = cli_json_number(counters, "commits_timed_ns")};
    /* A new leader learns the committed end only with the first commit of its term. */
    bool is_current = leads ? now.position > 0 && now.position >= log->sample.position
                            : cli_json_number(copy, "has_leader_commit");
    log->figures.commit_ns = leads ? (struct top_figure){0} : elsewhere;
    log->figures.replica_lag = leads ? replica_lag(copy) : elsewhere;
    log->has_end = false;
    if (!log->is_local || !copy) {
        log->figures.records = log->figures.bytes = log->is_local ? gap : elsewhere;
        log->sample.uptime_ms = 0;
    } else if (!log->has_leader || cli_json_number(copy, "behind")) {
        log->figures.records = log->figures.bytes = gap;
        log->sample.uptime_ms = 0;
    } else if (is_current) {
        sample_take(log, &now);
    } else if (log->sample.uptime_ms == 0 || uptime_ms - log->sample.uptime_ms > RATE_KEPT_MS) {
        log->figures.records = log->figures.bytes = gap;
    }
}

static void placement_take(struct top_table *table, struct top_log *log, const cJSON *placement,
                           uint32_t own_id)
{
    struct cli_ids replicas = cli_ids_of(placement, "replicas");
    uint32_t leader = (uint32_t)cli_json_number(placement, "leader");
    log->is_local = cli_ids_has(&replicas, own_id);
    log->has_leader = leader != 0;
    if (log->row == TOP_NO_ROW)
        return;
    struct top_row *row = &table->rows[log->row];
    if (log->is_counted && log->has_leader)
        cli_ids_add(&row->leaders, leader);
    if (log->is_counted && !(log->is_local && log->has_leader))
        row->is_readable = false;
}

/* The element whose member `key` is `id`, in an array by rising ids that *cursor walks once. */
static const cJSON *seek(const cJSON **cursor, const char *key, uint32_t id)
{
    while (*cursor && cli_json_number(*cursor, key) < id)
        *cursor = (*cursor)->next;
    return *cursor && cli_json_number(*cursor, key) == id ? *cursor : NULL;
}

static void rows_clear(struct top_model *model)
{
    model->total = (struct top_figures){0};
    model->reader_lag = (struct top_figure){0};
    for (size_t i = 0; i < model->table.row_count; i++) {
        struct top_row *row = &model->table.rows[i];
        row->figures = (struct top_figures){0};
        row->leaders.count = 0;
        row->is_readable = row->has_ends = true;
        row->end_sum = 0;
        row->state = NULL;
    }
}

void top_figures_take(struct top_model *model, const cJSON *view, const cJSON *status)
{
    struct top_table *table = &model->table;
    const cJSON *placements = cJSON_GetArrayItem(cli_view_logs(view), 0);
    const cJSON *copies = cJSON_GetArrayItem(cJSON_GetObjectItemCaseSensitive(status, "logs"), 0);
    const cJSON *leaders =
        cJSON_GetArrayItem(cJSON_GetObjectItemCaseSensitive(status, "led_elsewhere"), 0);
    uint32_t own_id = (uint32_t)cli_json_number(view, "node_id");
    uint64_t uptime_ms = cli_json_number(status, "uptime_ms");
    rows_clear(model);
    for (struct top_log *log = table->logs; log < table->logs + table->log_count; log++) {
        placement_take(table, log, seek(&placements, "id", log->id), own_id);
        const cJSON *copy = seek(&copies, "log", log->id), *led = seek(&leaders, "log", log->id);
        if (led && cli_json_number(led, "term") >= cli_json_number(copy, "term"))
            leader_take(log, led);
        else
            copy_take(log, copy, uptime_ms);
        if (!log->is_counted)
            continue;
        struct top_row *row = &table->rows[log->row];
        row->has_ends &= log->has_end;
        row->end_sum += log->sample.offset + log->sample.position;
        figures_add(&row->figures, &log->figures);
        figures_add(&model->total, &log->figures);
    }
}

void top_figures_forget(struct top_model *model)
{
    for (size_t i = 0; i < model->table.log_count; i++) {
        model->table.logs[i].sample = (struct top_sample){0};
        model->table.logs[i].has_end = false;
    }
    rows_clear(model);
    cJSON_Delete(model->peers);
    model->peers = NULL;
}

static double point_of(const struct top_figure *figure)
{
    return top_is_known(figure) ? figure->value : -1;
}

void top_history_add(struct top_model *model)
{
    for (size_t i = 0; i < model->table.row_count; i++) {
        struct top_row *row = &model->table.rows[i];
        memmove(row->history, row->history + 1, sizeof(row->history) - sizeof(row->history[0]));
        row->history[TOP_HISTORY - 1] = (float)point_of(&row->figures.records);
    }
    memmove(model->history, model->history + 1, sizeof(model->history) - sizeof(model->history[0]));
    model->history[TOP_HISTORY - 1] =
        (struct top_point){.records = point_of(&model->total.records),
                           .bytes = point_of(&model->total.bytes),
                           .commit_ns = point_of(&model->total.commit_ns),
                           .reader_lag = point_of(&model->reader_lag)};
}
