/* SPDX-License-Identifier: Apache-2.0
 *
 * A snapshot as lines of text, for the terminal and for a pipe. See top.h.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "top/top.h"

#define CELL_BYTES 40u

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
}

void top_text_problems(const cJSON *snapshot, const struct top_output *output)
{
    const cJSON *problem;
    if (cJSON_GetArraySize(member(snapshot, "problems")) == 0)
        line_put(output, TOP_GOOD, "no problems");
    cJSON_ArrayForEach(problem, member(snapshot, "problems"))
    {
        line_put(output, TOP_BAD, "%-17s %s", cli_json_string(problem, "problem"),
                 cli_json_string(problem, "text"));
    }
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

static void row_put(const cJSON *row, const struct top_output *output)
{
    char cells[5][CELL_BYTES], ids[CLI_IDS_TEXT_BYTES], name[LEAT_LONG_NAME_BYTES];
    const char *kind = cli_json_string(row, "kind"), *state = cli_json_string(row, "state");
    const struct cli_ids leaders = cli_ids_of(row, "leaders");
    bool is_fine =
        strcmp(state, "ok") == 0 || strcmp(state, "stopped") == 0 || strcmp(state, "unknown") == 0;
    if (snprintf(name, sizeof(name), "%s", cli_json_string(row, "name")) > output->name_width)
        name[output->name_width - 1] = '~';
    line_put(output, is_fine ? TOP_PLAIN : TOP_BAD, "%-*.*s %-7s %10s%10s%9s%10s%9s %-16s %s",
             output->name_width, output->name_width, name, kind,
             cell(row, "records_per_second", UNIT_COUNT, cells[0]),
             cell(row, "bytes_per_second", UNIT_BYTES, cells[1]),
             cell(row, "commit_ns", UNIT_NS, cells[2]),
             cell(row, "replica_lag_bytes", UNIT_BYTES, cells[3]),
             strcmp(kind, "service") == 0 ? cell(row, "service_lag_ns", UNIT_NS, cells[4])
                                          : cell(row, "reader_lag_records", UNIT_COUNT, cells[4]),
             state, cli_ids_text(&leaders, ids));
}

void top_text_rows(const cJSON *snapshot, size_t first, size_t count,
                   const struct top_output *output)
{
    const cJSON *row = cJSON_GetArrayItem(member(snapshot, "rows"), (int)first);
    line_put(output, TOP_HEADING, "%-*s %-7s %10s%10s%9s%10s%9s %-16s %s", output->name_width,
             "NAME", "KIND", "RECORDS/S ", "BYTES/S ", "COMMIT ", "REPL LAG ", "LAG ", "STATE",
             "LEADERS");
    for (; row && count > 0; row = row->next, count--)
        row_put(row, output);
}
