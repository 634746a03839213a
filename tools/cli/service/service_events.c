/* SPDX-License-Identifier: Apache-2.0
 *
 * leat service events: leat tail for NAME.out, without the records that are no events.
 * Tests: tests/apps/service/test_service_events.py.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/text/printable.h"
#include "leat/output.h"
#include "service/service.h"

static const char help[] =
    "usage: leat service events NAME [--from WHERE] [--bookmark FILE] [-f] [--count N] [--json]\n"
    "\n"
    "Prints the service's events, without its replies. Each line has the offset, the key and the\n"
    "value, separated by tabs. If an operator has made output void, or a restore has undone "
    "events\n"
    "before the bookmark, it says so, goes on, and exits with 1.\n"
    "\n"
    "A line break, and a tab in a key, are printed as \\n, \\r and \\t. A terminal also gets "
    "other\n"
    "control characters escaped. --json gives the exact bytes.\n"
    "\n"
    "  --from WHERE  start, end, an offset, or a time as for leat tail [start]\n"
    "  --bookmark FILE  resume at the place in FILE, and store the new one each second and at\n"
    "                the end; --from applies only if FILE is new\n"
    "  -f, --follow  keep waiting for new events\n"
    "  --count N     stop after N events\n"
    "  --json        print one JSON object per event: offset, time_ns, session, command_offset,\n"
    "                key and data (or key_base64 and data_base64 if they are not UTF-8). Void\n"
    "                output gives an object with offset and void_offset, and a restore one\n"
    "                with rollback_offset\n"
    "\n"
    "example:\n"
    "  leat service events exchange --bookmark exchange.place -f\n";

static void put_json(const struct leat_record *record, const struct leat_output *event,
                     struct span key)
{
    printf("{\"offset\":%" PRIu64 ",\"time_ns\":%" PRIu64 ",\"session\":%" PRIu64
           ",\"command_offset\":%" PRIu64 ",",
           record->offset, record->time_ns, event->session, event->command_offset);
    if (key.data) {
        service_put_bytes("key", key);
        putchar(',');
    }
    service_put_bytes("data", (struct span){record->data, record->length});
    puts("}");
}

static void put_line(const struct leat_record *record, struct span key)
{
    printf("%" PRIu64 "\t", record->offset);
    cli_put_data(key.data, key.length, LEAT_ESCAPE_BREAKS | LEAT_ESCAPE_TABS);
    putchar('\t');
    cli_put_data(record->data, record->length, LEAT_ESCAPE_BREAKS);
    putchar('\n');
}

static void put_void(bool is_json, uint64_t void_offset, uint64_t offset)
{
    if (is_json)
        printf("{\"offset\":%" PRIu64 ",\"void_offset\":%" PRIu64 "}\n", offset, void_offset);
    (void)fflush(stdout);
    cli_fail(CLI_FAILED, LEAT_EROLLBACK,
             "service events: an operator has made the output from offset %" PRIu64 " to %" PRIu64
             " void",
             void_offset, offset);
}

static int put_event(const struct cli_output *output, const struct leat_reader *reader,
                     const struct leat_record *record)
{
    struct leat_header header = {0};
    struct leat_output event = {.size = sizeof(event)};
    struct span key = {0};
    (void)leat_reader_headers(reader, &header, 1);
    (void)leat_reader_key(reader, &key.data, &key.length);
    int rc = leat_output_decode(&header, &event);
    if (rc == LEAT_EROLLBACK)
        put_void(output->form == CLI_FORM_JSON, event.void_offset, record->offset);
    else if (rc == 1 && output->form == CLI_FORM_JSON)
        put_json(record, &event, key);
    else if (rc == 1)
        put_line(record, key);
    return rc;
}

static int find_output(const struct cli_common *common, uint32_t *ret_log)
{
    struct listed_service service;
    struct leat_topic_info info = {.size = sizeof(info)};
    char name[sizeof(service.name) + 8];
    int exit_code = service_find(common, &service);
    if (exit_code != CLI_OK)
        return exit_code;
    snprintf(name, sizeof(name), "%s%s", service.name, store_suffixes[STORE_OUT]);
    int rc = leat_topic_describe(common->socket, name, &info, ret_log, 1);
    if (rc == LEAT_ENOTFOUND || (rc == LEAT_OK && *ret_log == 0))
        return service_fail(common, LEAT_ENOTFOUND,
                            "the service is incomplete: see leat service info");
    return rc == LEAT_OK ? CLI_OK : cli_fail_look(common, rc);
}

int cli_service_events(int count, char **arguments)
{
    struct cli_common common = {.name = "service events", .help = help};
    struct cli_tail_topic tail = {.count = UINT64_MAX, .level = LEAT_ACK_DURABLE, .put = put_event};
    const char *from = "start";
    const struct cli_option options[] = {{"from", CLI_TEXT, &from, NULL},
                                         {"bookmark", CLI_TEXT, &tail.bookmark, NULL},
                                         {"follow", CLI_FLAG, &tail.follow, NULL},
                                         {"count", CLI_NUMBER, &tail.count, NULL}};
    int exit_code = cli_read(&common, options, COUNT(options), count, arguments);
    if (common.done || (exit_code = cli_operands_at_most(&common, 1, "one NAME")) != CLI_OK ||
        (exit_code = cli_start_from(&common, from, &tail.start)) != CLI_OK)
        return exit_code;
    if (tail.start.kind == CLI_START_LAST || tail.start.kind == CLI_START_SKIP)
        return cli_usage(&common, "--from is %s, expected start, end, an offset or a time", from);
    tail.output.form = common.json ? CLI_FORM_JSON : CLI_FORM_LINES;
    exit_code = find_output(&common, &tail.log);
    return exit_code == CLI_OK ? cli_tail_log(&common, &tail) : exit_code;
}
