/* SPDX-License-Identifier: Apache-2.0
 *
 * A snapshot as lines of text, for the terminal and for a pipe. See top.h.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "top/top.h"

#define CELL_BYTES 40u

#define NAME_COLUMNS        14 /* at least */
#define NAME_COLUMNS_WANTED 24 /* that a name may take from the figures that can be left out */
#define LEADERS_COLUMNS     11 /* at most: six nodes */
#define FIGURE_COLUMNS      10 /* of one that can be left out */
#define FIXED_COLUMNS       39 /* KIND, RECORDS/S, COMMIT, LAG, and the spaces */

enum unit { UNIT_COUNT, UNIT_BYTES, UNIT_NS, UNIT_PERCENT };

__attribute__((format(printf, 3, 4))) static void
line_put(const struct top_output *output, enum top_style style, const char *format, ...)
{
    char line[TOP_LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    output->put(output->context, style, line);
}

static const cJSON *member(const cJSON *object, const char *name)
{
    return cJSON_GetObjectItemCaseSensitive(object, name);
}

static bool is_partial(const cJSON *object, const char *name)
{
    const cJSON *item;
    cJSON_ArrayForEach(item, member(object, "partial"))
    {
        if (strcmp(item->valuestring, name) == 0)
            return true;
    }
    return false;
}

/* It ends in a star or a space, so that the digits of a column line up. */
static const char *cell(const cJSON *object, const char *name, enum unit unit,
                        char text[CELL_BYTES])
{
    char number[32];
    const cJSON *item = member(object, name);
    if (!cJSON_IsNumber(item))
        return "- ";
    double value = item->valuedouble;
    if (unit == UNIT_BYTES)
        cli_about_bytes((uint64_t)value, number);
    else if (unit == UNIT_NS)
        cli_about_ns((uint64_t)value, number);
    else if (unit == UNIT_PERCENT)
        (void)snprintf(number, sizeof(number), "%.1f%%", value);
    else
        (void)snprintf(number, sizeof(number), value > 0 && value < 1 ? "%.1f" : "%.0f", value);
    (void)snprintf(text, CELL_BYTES, "%s%c", number, is_partial(object, name) ? '*' : ' ');
    return text;
}

void top_text_title(const cJSON *snapshot, const struct top_output *output)
{
    char cells[2][CELL_BYTES];
    const cJSON *total = member(snapshot, "total");
    if (member(snapshot, "error")) {
        line_put(output, TOP_BAD, "no answer from the node; reconnecting");
        line_put(output, TOP_PLAIN, "%s", cli_json_string(snapshot, "error"));
        return;
    }
    line_put(output, TOP_TITLE,
             "leat top on node %" PRIu64 "   logs: %" PRIu64 "   records/s: %s  bytes/s: %s",
             cli_json_number(snapshot, "node"), cli_json_number(snapshot, "logs"),
             cell(total, "records_per_second", UNIT_COUNT, cells[0]),
             cell(total, "bytes_per_second", UNIT_BYTES, cells[1]));
    const cJSON *standby = member(snapshot, "standby");
    if (standby)
        line_put(output, TOP_PLAIN, "standby site: %s", cli_json_string(standby, "text"));
}

void top_text_problems(const cJSON *snapshot, const struct top_output *output)
{
    const cJSON *problem;
    cJSON_ArrayForEach(problem, member(snapshot, "problems"))
    {
        line_put(output, TOP_BAD, "%-17s %s", cli_json_string(problem, "problem"),
                 cli_json_string(problem, "text"));
    }
    if (cJSON_GetArraySize(member(snapshot, "problems")) == 0)
        line_put(output, TOP_GOOD, "no problems");
}

static const char *loss_cell(const cJSON *node, char text[CELL_BYTES])
{
    uint64_t relay = cli_json_number(node, "relay");
    if (relay == 0)
        return cell(node, "loss_percent", UNIT_PERCENT, text);
    (void)snprintf(text, CELL_BYTES, "via %" PRIu64 " ", relay);
    return text;
}

void top_text_nodes(const cJSON *snapshot, const struct top_output *output)
{
    char cells[3][CELL_BYTES];
    const cJSON *node;
    line_put(output, TOP_HEADING,
             "NODE STATE   REPLICAS LEADS  DISK FREE  ROUND TRIP    LOSS  ADDRESS");
    cJSON_ArrayForEach(node, member(snapshot, "nodes"))
    {
        const char *state = cli_json_string(node, "state"), *rack = cli_json_string(node, "rack");
        line_put(output, strcmp(state, "down") == 0 ? TOP_BAD : TOP_PLAIN,
                 "%4" PRIu64 " %-7s %8" PRIu64 " %5" PRIu64 " %11s %11s %7s %s%s%s",
                 cli_json_number(node, "id"), state, cli_json_number(node, "replicas"),
                 cli_json_number(node, "leaders"),
                 cell(node, "disk_free_bytes", UNIT_BYTES, cells[0]),
                 cell(node, "round_trip_ns", UNIT_NS, cells[1]), loss_cell(node, cells[2]),
                 cli_json_string(node, "address"), rack[0] ? ", rack " : "", rack);
    }
}

#define SERVICE_LINE    "%-*.*s %11s %11s %8s %8s %8s %8s %7s"
#define SERVICE_COLUMNS 68 /* of all but the name */

void top_text_services(const cJSON *snapshot, const struct top_output *output)
{
    char cells[7][CELL_BYTES], name[LEAT_LONG_NAME_BYTES];
    const cJSON *services = member(snapshot, "services"), *service;
    int width = cli_widest(services, "name", 80 - SERVICE_COLUMNS);
    if (output->columns != 0 && width > output->columns - SERVICE_COLUMNS)
        width = (int)greater((uint64_t)output->columns, 80) - SERVICE_COLUMNS;
    if (cJSON_GetArraySize(services) > 0)
        line_put(output, TOP_HEADING, SERVICE_LINE, width, width, "SERVICE", "COMMANDS/S ",
                 "REJECTED/S ", "p50 ", "p99 ", "MAX ", "HANDLER ", "BUSY ");
    cJSON_ArrayForEach(service, services)
    {
        if (snprintf(name, sizeof(name), "%s", cli_json_string(service, "name")) > width)
            name[width - 1] = '~';
        line_put(output, cJSON_IsTrue(member(service, "saturated")) ? TOP_BAD : TOP_PLAIN,
                 SERVICE_LINE, width, width, name,
                 cell(service, "commands_per_second", UNIT_COUNT, cells[0]),
                 cell(service, "rejections_per_second", UNIT_COUNT, cells[1]),
                 cell(service, "latency_p50_ns", UNIT_NS, cells[2]),
                 cell(service, "latency_p99_ns", UNIT_NS, cells[3]),
                 cell(service, "latency_max_ns", UNIT_NS, cells[4]),
                 cell(service, "handler_ns", UNIT_NS, cells[5]),
                 cell(service, "busy_percent", UNIT_PERCENT, cells[6]));
    }
}

/* A narrow screen does without BYTES/S, and then without REPL LAG. The rest fits in 80 columns. */
struct layout {
    int name, state, bytes, replica_lag; /* widths */
};

static struct layout layout_of(const cJSON *rows, int columns)
{
    char ids[CLI_IDS_TEXT_BYTES];
    struct layout layout = {.name = cli_widest(rows, "name", NAME_COLUMNS),
                            .state = cli_widest(rows, "state", (int)strlen("STATE")),
                            .bytes = FIGURE_COLUMNS,
                            .replica_lag = FIGURE_COLUMNS};
    size_t leaders_width = strlen("LEADERS");
    const cJSON *row;
    if (columns == 0)
        return layout;
    cJSON_ArrayForEach(row, rows)
    {
        const struct cli_ids leaders = cli_ids_of(row, "leaders");
        leaders_width = greater(leaders_width, strlen(cli_ids_text(&leaders, ids)));
    }
    int left = columns - FIXED_COLUMNS - layout.state - (int)lesser(leaders_width, LEADERS_COLUMNS);
    int wanted = layout.name < NAME_COLUMNS_WANTED ? layout.name : NAME_COLUMNS_WANTED;
    layout.bytes = left >= wanted + 2 * FIGURE_COLUMNS ? FIGURE_COLUMNS : 0;
    layout.replica_lag = left >= wanted + FIGURE_COLUMNS ? FIGURE_COLUMNS : 0;
    left -= layout.bytes + layout.replica_lag;
    if (layout.name > left)
        layout.name = left > NAME_COLUMNS ? left : NAME_COLUMNS;
    return layout;
}

struct row_cells {
    const char *name, *kind, *records, *bytes, *commit, *replica_lag, *lag, *state, *leaders;
};

static void cells_put(const struct row_cells *cells, const struct layout *layout,
                      enum top_style style, const struct top_output *output)
{
    line_put(output, style, "%-*.*s %-7s %10s%*s%9s%*s%9s %-*s %s", layout->name, layout->name,
             cells->name, cells->kind, cells->records, layout->bytes,
             layout->bytes ? cells->bytes : "", cells->commit, layout->replica_lag,
             layout->replica_lag ? cells->replica_lag : "", cells->lag, layout->state, cells->state,
             cells->leaders);
}

static void row_put(const cJSON *row, const struct layout *layout, const struct top_output *output)
{
    char texts[5][CELL_BYTES], ids[CLI_IDS_TEXT_BYTES], name[LEAT_LONG_NAME_BYTES];
    const char *kind = cli_json_string(row, "kind"), *state = cli_json_string(row, "state");
    const struct cli_ids leaders = cli_ids_of(row, "leaders");
    bool is_fine =
        strcmp(state, "ok") == 0 || strcmp(state, "stopped") == 0 || strcmp(state, "unknown") == 0;
    if (snprintf(name, sizeof(name), "%s", cli_json_string(row, "name")) > layout->name)
        name[layout->name - 1] = '~';
    const struct row_cells cells = {
        .name = name,
        .kind = kind,
        .records = cell(row, "records_per_second", UNIT_COUNT, texts[0]),
        .bytes = cell(row, "bytes_per_second", UNIT_BYTES, texts[1]),
        .commit = cell(row, "commit_ns", UNIT_NS, texts[2]),
        .replica_lag = cell(row, "replica_lag_bytes", UNIT_BYTES, texts[3]),
        .lag = strcmp(kind, "service") == 0 ? cell(row, "service_lag_ns", UNIT_NS, texts[4])
                                            : cell(row, "reader_lag_records", UNIT_COUNT, texts[4]),
        .state = state,
        .leaders = cli_ids_text(&leaders, ids)};
    cells_put(&cells, layout, is_fine ? TOP_PLAIN : TOP_BAD, output);
}

void top_text_rows(const cJSON *snapshot, size_t first, size_t count,
                   const struct top_output *output)
{
    static const struct row_cells heading = {"NAME",     "KIND",    "RECORDS/S ",
                                             "BYTES/S ", "COMMIT ", "REPL LAG ",
                                             "LAG ",     "STATE",   "LEADERS"};
    const struct layout layout = layout_of(member(snapshot, "rows"), output->columns);
    const cJSON *row = cJSON_GetArrayItem(member(snapshot, "rows"), (int)first);
    cells_put(&heading, &layout, TOP_HEADING, output);
    for (; row && count > 0; row = row->next, count--)
        row_put(row, &layout, output);
}
