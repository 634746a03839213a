/* SPDX-License-Identifier: Apache-2.0
 *
 * leat service history. See history.h.
 */
#include <inttypes.h>
#include <stdio.h>

#include "common/leat_view.h"
#include "service/history.h"

#define FIRST_SPAN  64u /* of records, in which -n looks first */
#define SPAN_FACTOR 4u

static const char help[] =
    "usage: leat service history NAME [OPTION...]\n"
    "\n"
    "Lists a service's commands, each with its offset, time, uid, session, outcome and reply. A\n"
    "remote caller's uid is that of its login. The outcome is one of these:\n"
    "\n"
    "  reply, rejection  the service's answer follows the command\n"
    "  too-big           the reply was larger than is allowed\n"
    "  direct            the reply was not logged: leat service replay --history prints it\n"
    "  none              a plain record, which needs no reply\n"
    "  ignored           it was not applied: it came twice, or its session had ended\n"
    "  pending           no process has published its reply yet\n"
    "  gone              its output is trimmed or lost\n"
    "\n"
    "  -n, --last N    only the last N that match\n"
    "  -f, --follow    keep waiting for new commands\n"
    "  --from WHERE    start, end, an offset, or a time as for leat tail [start]\n"
    "  --to WHERE      the last offset or time\n"
    "  --count N       stop after N commands\n"
    "  --user UID      only this user's\n"
    "  --session ID    only this session's\n"
    "  --match TEXT    only those whose command or reply contains TEXT\n"
    "  --rejected      only those that were rejected, or too big\n"
    "  --json          print one object per command, with the exact and whole bytes\n"
    "\n"
    "examples:\n"
    "  leat service history exchange -n 20 -f\n"
    "  leat service history exchange --from -10m --user 4001 --rejected\n";

static struct history history;

/* One pass over the commands. */
struct pass {
    struct history_filter *filter;
    uint64_t begin, end;
    uint64_t skipped, most; /* of those that match: it prints the `most` behind the `skipped` */
    uint64_t matched;
    bool has_direct;
    bool was_trimmed; /* below its first record */
    bool has_gap;     /* later on */
};

static int record_take(struct pass *pass, const struct leat_reader *reader,
                       const struct leat_record *record)
{
    struct command command;
    struct history_line line;
    command_read(reader, record, greater(history.store.control.format, 1), &command);
    int rc = outcomes_take(&history, &command, &line);
    pass->has_direct |= rc == 1 && line.outcome == OUTCOME_DIRECT;
    if (rc == 1 && history_matches(pass->filter, &line) && pass->matched++ >= pass->skipped)
        history_print(pass->filter, &line);
    return rc < 0 ? rc : LEAT_OK;
}

static int trim_take(struct pass *pass, bool is_first, uint64_t offset)
{
    pass->was_trimmed |= is_first;
    if (!is_first) {
        pass->has_gap = true;
        (void)fflush(stdout);
        (void)cli_fail(CLI_FAILED, LEAT_ETRIMMED,
                       "service history: commands were trimmed before they were read; going on at "
                       "offset %" PRIu64,
                       offset);
    }
    int rc = outcomes_seek(&history, offset);
    history.searched_offset = 0;
    return rc;
}

static int pass_run(struct pass *pass)
{
    struct store *store = &history.store;
    struct leat_reader *reader = NULL;
    struct leat_record record;
    bool is_first = true;
    int rc = outcomes_seek(&history, pass->begin);
    if (rc == LEAT_OK)
        rc = leat_reader_open(store->client, store->logs[STORE_IN], LEAT_FROM_OFFSET, pass->begin,
                              LEAT_ACK_DURABLE, &reader);
    while (rc == LEAT_OK && leat_reader_offset(reader) < pass->end && !ferror(stdout) &&
           pass->matched < time_after(pass->skipped, pass->most)) {
        rc = history_read(&history, reader, store->timeout_ns, &record);
        if (rc == LEAT_OK && history_is_past(pass->filter, record.offset, record.time_ns))
            break;
        if (rc == LEAT_OK) {
            rc = record_take(pass, reader, &record);
            is_first = false;
        } else if (rc == LEAT_ETRIMMED) {
            rc = trim_take(pass, is_first, leat_reader_offset(reader));
        } else if (rc == LEAT_EDEADLINE && history.follows) {
            rc = LEAT_OK;
        }
    }
    leat_reader_close(reader);
    return rc;
}

/* The offset of the first record from that time on, or else `end`. */
static int offset_of_time(uint64_t time_ns, uint64_t end, uint64_t *ret_offset, bool *is_trimmed)
{
    struct leat_reader *reader = NULL;
    struct leat_record record;
    int rc = leat_reader_open(history.store.client, history.store.logs[STORE_IN], LEAT_FROM_TIME,
                              time_ns, LEAT_ACK_DURABLE, &reader);
    while (rc == LEAT_OK && (rc = history_read(&history, reader, 0, &record)) == LEAT_ETRIMMED) {
        *is_trimmed = true;
        rc = LEAT_OK;
    }
    leat_reader_close(reader);
    *ret_offset = rc == LEAT_OK ? lesser(record.offset, end) : end;
    return rc == LEAT_EDEADLINE ? LEAT_OK : rc;
}

static int bounds_find(struct pass *pass)
{
    const struct cli_start *from = &pass->filter->from, *to = &pass->filter->to;
    int rc = store_end(&history.store, STORE_IN, &pass->end);
    pass->begin = from->kind == CLI_START_END ? pass->end : from->value;
    if (rc == LEAT_OK && from->kind == CLI_START_OFFSET && from->value > pass->end)
        return store_explain(&history.store, LEAT_ENOTFOUND,
                             "--from %" PRIu64 " is beyond the end: the next offset is %" PRIu64,
                             from->value, pass->end);
    if (rc == LEAT_OK && from->kind == CLI_START_TIME)
        rc = offset_of_time(from->value, pass->end, &pass->begin, &pass->was_trimmed);
    if (to->kind == CLI_START_OFFSET)
        pass->end = lesser(pass->end, to->value + 1);
    if (rc == LEAT_OK && to->kind == CLI_START_TIME)
        rc = offset_of_time(time_after(to->value, 1), pass->end, &pass->end, &(bool){false});
    return rc;
}

/* Counts in ever longer stretches before the end, until one has enough. */
static int last_find(struct pass *pass, uint64_t last)
{
    for (uint64_t span = FIRST_SPAN; pass->begin < pass->end; span *= SPAN_FACTOR) {
        struct pass count = {.filter = pass->filter,
                             .begin = pass->end - lesser(span, pass->end - pass->begin),
                             .end = pass->end,
                             .skipped = UINT64_MAX};
        int rc = pass_run(&count);
        if (rc != LEAT_OK || count.matched >= last || count.was_trimmed ||
            count.begin == pass->begin) {
            pass->begin = count.begin;
            pass->skipped = count.matched - lesser(last, count.matched);
            return rc;
        }
    }
    return LEAT_OK;
}

static void end_explain(const struct cli_common *common, struct pass *pass)
{
    const struct history_filter *filter = pass->filter;
    (void)fflush(stdout);
    if (pass->was_trimmed &&
        (filter->from.kind == CLI_START_OFFSET || filter->from.kind == CLI_START_TIME)) {
        pass->has_gap = true;
        (void)cli_say(CLI_FAILED,
                      "%s: the commands at --from %s are trimmed, so later ones come first",
                      common->name, filter->from_text);
    }
    if (pass->has_direct && (filter->match || filter->wants_rejections || !filter->is_json))
        (void)cli_say(CLI_OK,
                      "direct replies are not logged: leat service replay %s --history -- PROGRAM "
                      "prints and searches them",
                      history.store.name);
}

int cli_service_history(int count, char **arguments)
{
    struct cli_common common = {.name = "service history", .help = help};
    struct history_filter filter = {0};
    struct pass pass = {.filter = &filter};
    bool follows = false;
    const struct cli_option options[] = {{"follow", CLI_FLAG, &follows, NULL},
                                         HISTORY_FILTER_OPTIONS(filter)};
    int exit_code = cli_read(&common, options, COUNT(options), count, arguments);
    if (common.done || (exit_code = cli_name_operand(&common)) != CLI_OK ||
        (exit_code = history_filter_finish(&common, &filter)) != CLI_OK)
        return exit_code;
    if (follows && filter.to_text)
        return cli_usage(&common, "expected at most one of --follow and --to");
    exit_code = service_open(&common, &history.store, SERVICE_STEP_NS);
    for (enum store_log log = STORE_IN; log <= STORE_OUT && exit_code == CLI_OK; log++)
        exit_code = cli_mirror_await(&common, history.store.client, history.store.logs[log]);
    int rc = exit_code == CLI_OK ? bounds_find(&pass) : LEAT_OK;
    if (exit_code == CLI_OK && rc == LEAT_OK && filter.has_last)
        rc = last_find(&pass, filter.last);
    pass.most = filter.count;
    history.follows = follows;
    pass.end = follows ? UINT64_MAX : pass.end;
    if (exit_code == CLI_OK && rc == LEAT_OK && (rc = pass_run(&pass)) == LEAT_OK)
        end_explain(&common, &pass);
    if (rc != LEAT_OK) /* it explains a removal */
        (void)store_error_is_final(&history.store, rc);
    if (rc != LEAT_OK)
        exit_code = service_fail(&common, rc, history.store.why);
    known_clear(&history);
    leat_reader_close(history.outputs);
    store_close(&history.store);
    return exit_code == CLI_OK && (pass.has_gap || history.was_voided) ? CLI_FAILED : exit_code;
}
