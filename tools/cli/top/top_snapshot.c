/* SPDX-License-Identifier: Apache-2.0
 *
 * The model as JSON. An unknown figure is null, and "partial" names those that leave out an unknown
 * part. See top.h.
 */
#include <stdlib.h>
#include <string.h>

#include "node/health_text.h"
#include "service/commands.h"
#include "top/top.h"

#define FINDINGS_SHOWN 3u   /* of each kind; a node that is down has one for each of its logs */
#define ROWS_CHARTED   200u /* the first rows have a history */

static cJSON *element_add(cJSON *array)
{
    cJSON *element = cJSON_CreateObject();
    cJSON_AddItemToArray(array, element);
    return element;
}

/* Every text that is not a constant passes here, so no view sees a control character. */
static void text_add(cJSON *object, const char *name, const char *text)
{
    char clean[TOP_LINE_BYTES];
    (void)snprintf(clean, sizeof(clean), "%s", text);
    for (char *at = clean; *at; at++) {
        if (*at < ' ' || *at > '~')
            *at = '?';
    }
    cJSON_AddStringToObject(object, name, clean);
}

/* To one decimal place. A negative value is unknown. */
static cJSON *number_of(double value)
{
    return value < 0 ? cJSON_CreateNull()
                     : cJSON_CreateNumber((double)(uint64_t)(value * 10 + 0.5) / 10);
}

static void figure_add(cJSON *object, const char *name, const struct top_figure *figure)
{
    cJSON_AddItemToObject(object, name, number_of(top_is_known(figure) ? figure->value : -1));
    if (top_is_known(figure) && figure->is_partial)
        cJSON_AddItemToArray(cJSON_GetObjectItemCaseSensitive(object, "partial"),
                             cJSON_CreateString(name));
}

static void figures_add(cJSON *object, const struct top_figures *figures,
                        const struct top_figure *reader_lag)
{
    cJSON_AddArrayToObject(object, "partial");
    figure_add(object, "records_per_second", &figures->records);
    figure_add(object, "bytes_per_second", &figures->bytes);
    figure_add(object, "commit_ns", &figures->commit_ns);
    figure_add(object, "replica_lag_bytes", &figures->replica_lag);
    figure_add(object, "reader_lag_records", reader_lag);
}

/* ---- problems ---- */

/* What stops a row's users comes first, then what endangers its data, and then the rest. */
static size_t state_rank(const char *state)
{
    static const char *const worst_first[] = {
        "leaderless",       "stalled",      "restoring", "incomplete",   "halted",
        "failed",           "full",         "unserved",  "unreadable",   "objects-lost",
        "blocked",          "damaged",      "differed",  "slow-commits", "lagging",
        "under-replicated", "bad-snapshot", "overdue",   "behind",       "saturated"};
    size_t rank = 0;
    while (rank < sizeof(worst_first) / sizeof(worst_first[0]) &&
           strcmp(worst_first[rank], state) != 0)
        rank++;
    return rank;
}

static void state_raise(struct top_row *row, const char *state)
{
    if (!row->state || state_rank(state) < state_rank(row->state))
        row->state = state;
}

static void problem_add(cJSON *array, const char *word, const char *text)
{
    cJSON *problem = element_add(array);
    cJSON_AddStringToObject(problem, "problem", word);
    text_add(problem, "text", text);
}

static void log_raise(struct top_table *table, const cJSON *id, const char *word)
{
    uint64_t number;
    const struct top_log *log =
        leat_json_integer(id, &number) ? top_table_log(table, number) : NULL;
    if (log && log->row != TOP_NO_ROW)
        state_raise(&table->rows[log->row], word);
}

static void findings_add(cJSON *root, struct top_table *table, const cJSON *report,
                         enum health_problem problem)
{
    const char *word = health_kinds[problem].word;
    unsigned count = 0, total = health_count(report, problem);
    HEALTH_FOR_EACH(finding, report, problem)
    {
        char text[CLI_FINDING_BYTES];
        const cJSON *id;
        log_raise(table, cJSON_GetObjectItemCaseSensitive(finding, "log"), word);
        cJSON_ArrayForEach(id, cJSON_GetObjectItemCaseSensitive(finding, "logs"))
            log_raise(table, id, word);
        if (cJSON_HasObjectItem(finding, "warning")) {
            cJSON *warning = element_add(cJSON_GetObjectItemCaseSensitive(root, "warnings"));
            cJSON_AddStringToObject(warning, "warning", word);
            text_add(warning, "text", cli_finding_text(problem, finding, text));
        }
        if (count++ > 0 && total > FINDINGS_SHOWN)
            continue;
        size_t length = strlen(cli_finding_text(problem, finding, text));
        if (total > FINDINGS_SHOWN)
            (void)snprintf(text + length, sizeof(text) - length, " (and %u more)", total - 1);
        problem_add(cJSON_GetObjectItemCaseSensitive(root, "problems"), word, text);
    }
}

static void service_problems_add(cJSON *array, struct top_row *row, const struct top_reader *reader)
{
    for (unsigned i = 0; i < SURVEY_PROBLEMS; i++) {
        const char *explanation = cli_json_string(reader->problems, survey_words[i]);
        char text[TOP_LINE_BYTES];
        if (!explanation[0])
            continue;
        (void)snprintf(text, sizeof(text), "service %s: %s", reader->name, explanation);
        problem_add(array, survey_words[i], text);
        state_raise(row, survey_words[i]);
    }
    if (reader->has_lag && reader->figures.busy_permille >= SATURATED_PERMILLE)
        state_raise(row, "saturated");
    if (!row->state && !reader->has_lag)
        row->state = reader->is_stopped ? "stopped" : "unknown";
}

/* Also gives each row its state. */
static void problems_add(cJSON *root, struct top_table *table, const cJSON *report)
{
    cJSON *array = cJSON_AddArrayToObject(root, "problems");
    cJSON_AddArrayToObject(root, "warnings");
    for (enum health_problem problem = 0; problem < HEALTH_PROBLEMS; problem++)
        findings_add(root, table, report, problem);
    for (size_t i = 0; i < table->reader_count; i++) {
        if (table->readers[i].service)
            service_problems_add(array, &table->rows[table->readers[i].row], &table->readers[i]);
    }
}

/* ---- nodes, each with the link to it ---- */

static const char *node_state(const cJSON *node)
{
    if (!cli_json_number(node, "up"))
        return cli_node_is(node, "joining") ? "joining" : "down";
    if (!cli_node_is(node, "active"))
        return cli_json_string(node, "state");
    return cli_json_number(node, "client")    ? "client"
           : cli_json_number(node, "drained") ? "drained"
                                              : "up";
}

static double loss_percent(const cJSON *peer, const cJSON *before)
{
    uint64_t sent = cli_json_number(peer, "messages_sent");
    uint64_t lost = cli_json_number(peer, "messages_lost");
    uint64_t sent_before = cli_json_number(before, "messages_sent");
    uint64_t lost_before = cli_json_number(before, "messages_lost");
    if (!before || sent <= sent_before || lost < lost_before)
        return -1;
    return 100 * (double)lesser(lost - lost_before, sent - sent_before) /
           (double)(sent - sent_before);
}

static void node_add(cJSON *array, const cJSON *node, const cJSON *status, const cJSON *before)
{
    uint64_t id = cli_json_number(node, "id");
    bool is_up = cli_json_number(node, "up");
    const cJSON *peer = is_up ? leat_json_row(status, "peers", "node", id) : NULL;
    uint64_t round_trip_ns = cli_json_number(peer, "round_trip_ns");
    uint64_t relay = cli_json_number(peer, "relay");
    cJSON *object = element_add(array);
    cli_add_number(object, "id", id);
    text_add(object, "state", node_state(node));
    text_add(object, "address", cli_json_string(node, "address"));
    text_add(object, "rack", cli_json_string(node, "rack"));
    cli_add_number(object, "replicas", cli_json_number(node, "replicas"));
    cli_add_number(object, "leaders", cli_json_number(node, "leaders"));
    cJSON_AddItemToObject(object, "disk_free_bytes",
                          number_of(is_up && cli_json_number(node, "disk_bytes")
                                        ? (double)cli_json_number(node, "disk_free_bytes")
                                        : -1));
    cJSON_AddItemToObject(object, "round_trip_ns",
                          number_of(round_trip_ns != 0 ? (double)round_trip_ns : -1));
    /* Messages that go around a link say nothing of its loss. */
    cJSON_AddItemToObject(
        object, "loss_percent",
        number_of(relay ? -1 : loss_percent(peer, leat_json_row(before, "peers", "node", id))));
    cli_add_number(object, "relay", relay);
}

/* ---- rows ---- */

static double rate_of(const struct top_row *row)
{
    return top_is_known(&row->figures.records) ? row->figures.records.value : 0;
}

static int by_rate(const void *first, const void *second)
{
    const struct top_row *one = *(const struct top_row *const *)first;
    const struct top_row *other = *(const struct top_row *const *)second;
    int order = (rate_of(one) < rate_of(other)) - (rate_of(one) > rate_of(other));
    return order != 0 ? order : strverscmp(one->name, other->name);
}

static void row_add(cJSON *array, const struct top_row *row, bool is_charted)
{
    static const char *const kinds[] = {
        [TOP_LOG] = "log", [TOP_TOPIC] = "topic", [TOP_SERVICE] = "service"};
    cJSON *object = element_add(array);
    text_add(object, "name", row->name);
    cJSON_AddStringToObject(object, "kind", kinds[row->kind]);
    cJSON_AddStringToObject(object, "state", row->state ? row->state : "ok");
    cli_add_number(object, "partitions", row->partitions);
    cli_ids_put(object, "leaders", &row->leaders);
    figures_add(object, &row->figures, &row->reader_lag);
    figure_add(object, "service_lag_ns", &row->service_lag_ns);
    cJSON *history = is_charted ? cJSON_AddArrayToObject(object, "history") : NULL;
    for (unsigned i = 0; history && i < TOP_HISTORY; i++)
        cJSON_AddItemToArray(history, number_of(row->history[i]));
}

static void rows_add(cJSON *root, const struct top_table *table)
{
    static const struct top_row *sorted[LEAT_LOGS_MAX];
    cJSON *array = cJSON_AddArrayToObject(root, "rows");
    for (size_t i = 0; i < table->row_count; i++)
        sorted[i] = &table->rows[i];
    qsort(sorted, table->row_count, sizeof(const struct top_row *), by_rate);
    for (size_t i = 0; i < table->row_count; i++)
        row_add(array, sorted[i], i < ROWS_CHARTED);
}

static int by_busy_share(const void *first, const void *second)
{
    const struct top_reader *one = *(const struct top_reader *const *)first;
    const struct top_reader *other = *(const struct top_reader *const *)second;
    uint32_t own = one->figures.busy_permille, others = other->figures.busy_permille;
    return own != others ? (own < others) - (own > others) : strverscmp(one->name, other->name);
}

static void services_add(cJSON *root, const struct top_table *table)
{
    static const struct top_reader *sorted[LEAT_LOGS_MAX];
    cJSON *array = cJSON_AddArrayToObject(root, "services");
    size_t count = 0;
    for (size_t i = 0; i < table->reader_count; i++) {
        if (table->readers[i].has_lag && table->readers[i].figures.flags != 0)
            sorted[count++] = &table->readers[i];
    }
    qsort(sorted, count, sizeof(const struct top_reader *), by_busy_share);
    for (size_t i = 0; i < count; i++) {
        cJSON *object = element_add(array);
        text_add(object, "name", sorted[i]->name);
        cli_service_figures_add(object, &sorted[i]->figures);
    }
}

static void history_add(cJSON *root, const struct top_model *model)
{
    cJSON *history = cJSON_AddObjectToObject(root, "history");
    cJSON *records = cJSON_AddArrayToObject(history, "records_per_second");
    cJSON *bytes = cJSON_AddArrayToObject(history, "bytes_per_second");
    cJSON *commits = cJSON_AddArrayToObject(history, "commit_ns");
    cJSON *lags = cJSON_AddArrayToObject(history, "reader_lag_records");
    for (unsigned i = 0; i < TOP_HISTORY; i++) {
        cJSON_AddItemToArray(records, number_of(model->history[i].records));
        cJSON_AddItemToArray(bytes, number_of(model->history[i].bytes));
        cJSON_AddItemToArray(commits, number_of(model->history[i].commit_ns));
        cJSON_AddItemToArray(lags, number_of(model->history[i].reader_lag));
    }
}

cJSON *top_snapshot(struct top_model *model, const cJSON *view, const cJSON *status,
                    const cJSON *report)
{
    cJSON *root = cJSON_CreateObject();
    const cJSON *node;
    cli_add_number(root, "node", cli_json_number(view, "node_id"));
    cli_add_number(root, "logs", model->table.log_count);
    cli_add_number(root, "interval_ns", model->interval_ns);
    figures_add(cJSON_AddObjectToObject(root, "total"), &model->total, &model->reader_lag);
    problems_add(root, &model->table, report);
    cJSON *nodes = cJSON_AddArrayToObject(root, "nodes");
    cJSON_ArrayForEach(node, cli_view_nodes(view)) node_add(nodes, node, status, model->peers);
    services_add(root, &model->table);
    rows_add(root, &model->table);
    history_add(root, model);
    return root;
}

cJSON *top_snapshot_failed(const struct top_model *model, const char *why)
{
    char text[TOP_LINE_BYTES];
    cJSON *root = cJSON_CreateObject();
    (void)snprintf(text, sizeof(text), "%s: %s", cli_socket_path(model->common), why);
    text_add(root, "error", text);
    cli_add_number(root, "interval_ns", model->interval_ns);
    return root;
}
