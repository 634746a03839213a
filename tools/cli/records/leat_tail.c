/* SPDX-License-Identifier: Apache-2.0
 *
 * leat tail: a log's records to stdout.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/system/now.h"
#include "client/inspect.h"
#include "records/tail_bookmarks.h"
#include "records/tail_end.h"
#include "records/verdicts.h"

static const char help[] =
    "usage: leat tail [LOG] [OPTION...]\n"
    "\n"
    "Prints the committed records of LOG [1]. Without -n or --from it prints all of them.\n"
    "If the node is unavailable, it waits for 10 s, or with --follow indefinitely.\n"
    "It exits with 1 if records may be missing: they are trimmed, --from is beyond the end, or\n"
    "for 10 s no leader confirms the end and this node's copy stands still.\n"
    "\n"
    "  -n, --last N     the last N records; +N starts at the Nth oldest record\n"
    "  -f, --follow     keep waiting for new records\n"
    "  --from WHERE     start, end, an offset, -N (the last N records), or a time [start]\n"
    "  --count N        stop after N records\n"
    "  --log LOG        the log, like the argument LOG\n"
    "  --topic TOPIC    read all partitions of a topic; -n and --from apply to each of them\n"
    "  --consumer NAME  resume at the offsets that the cluster stores under NAME, and store new\n"
    "                   ones each second and at the end; --from places a new consumer\n"
    "  --group NAME     the same, and share the topic's partitions with the group's other members\n"
    "  --lease TIME     how long they wait for this member if it dies or pauses [10s]\n"
    "  --bookmark FILE  the same as --consumer, but keep the place in FILE. If a restore has "
    "undone\n"
    "                   records that were printed, it says so, goes back, and exits with 1\n"
    "  --level LEVEL    what counts as committed: durable or replicated [durable]\n"
    "  --raw            print the records' bytes unchanged [default, except on a terminal]\n"
    "  --lines [N]      add a newline to records that lack one [default on a terminal];\n"
    "                   N is like -n N. A terminal gets control characters escaped\n"
    "  --length-prefix  print each record's length before it (4 bytes, little-endian). This\n"
    "                   export stops at a record that has more than a value: see "
    "--json\n" CLI_VALUES_HELP
    "  --key-separator SEP  print a record's key and SEP before it, if it has a key\n"
    "  --null MARK      print MARK for a null value\n"
    "  --json           print one JSON object per record: offset, position, time_ns, and data\n"
    "                   (or data_base64 if it is not UTF-8); also partition, key, headers and\n"
    "                   create_time_ns. leat append --from-json reads them back\n"
    "  --socket PATH    the node's control socket\n"
    "  --config FILE    take the socket from a node's configuration\n"
    "\n"
    "A time is like '2026-11-24 15:50:04', today, -10m, '1h ago', or time:1795535404 (Unix\n"
    "seconds, ms, us or ns). It is in UTC unless a zone (+09:00) or the word local follows.\n"
    "\n"
    "examples:\n"
    "  leat tail orders -n 10 -f\n"
    "  leat tail orders --from -10m --json\n"
    "  leat tail --from 100 --count 10\n"
    "  leat tail --topic orders --consumer billing -f\n"
    "  leat tail --topic orders --group shipping -f\n";

struct tail_run {
    struct leat_client *client;
    uint32_t log;
    struct cli_start start;
    uint64_t end_offset; /* -n stops here, unless it follows */
    uint64_t count, printed;
    bool follow, reached_end, has_asked_end;
    struct tail_end end;
    enum leat_ack level;
    const struct cli_tail_topic *options;
    bool torn; /* what was printed is not what the log is: some is missing, or was taken back */
    uint64_t away_ns; /* the node does not give what there is since then; 0: it does */
    struct tail_bookmarks bookmarks;
};

/* ---- reading ---- */

/* There is more, but no node that gives it. CLI_OK to go on. */
static int tail_away(struct tail_run *run, const struct leat_reader *reader)
{
    uint64_t now = leat_now_ns(CLOCK_MONOTONIC);
    fflush(stdout);
    if (run->away_ns == 0)
        run->away_ns = now;
    if (run->follow || now - run->away_ns < TAIL_PATIENCE_NS)
        return CLI_OK;
    if (tail_bookmarks_explain_wait(&run->bookmarks, run->client) != CLI_OK ||
        tail_explain_wait(run->client) != CLI_OK)
        return CLI_FAILED;
    return cli_fail(CLI_UNREACHABLE, LEAT_ENONODE,
                    "tail: the node stopped answering: the records from offset "
                    "%" PRIu64 " on were not printed",
                    leat_reader_offset(reader));
}

/* It goes on, but later or elsewhere. */
static void tail_moved(struct tail_run *run, const struct leat_reader *reader, int rc)
{
    char text[256];
    if (rc == LEAT_EROLLBACK && run->level == LEAT_ACK_DURABLE) {
        tail_bookmarks_went_back(&run->bookmarks, CLI_NO_PARTITION, leat_reader_offset(reader));
        run->torn = true;
        return;
    }
    fflush(stdout);
    snprintf(text, sizeof(text), "%s; going on at offset %" PRIu64,
             rc == LEAT_EVERIFYING ? "waiting for the node to fetch or verify a segment"
                                   : leat_error_text(rc),
             leat_reader_offset(reader));
    /* --from start and -n accept whichever record is the oldest */
    bool counts = run->start.kind == CLI_START_LAST || run->start.kind == CLI_START_SKIP;
    bool skipped = rc == LEAT_ETRIMMED && run->start.kind != CLI_START_OLDEST && !counts;
    if (rc == LEAT_ETRIMMED && counts && run->printed == 0)
        return;
    if (rc == LEAT_EVERIFYING || (run->printed == 0 && !skipped && rc != LEAT_EMALFORMED)) {
        cli_say(CLI_OK, "%s", text);
        return;
    }
    run->torn = true;
    cli_fail(CLI_FAILED, rc, "%s", text);
}

/* The offset of the oldest record, or of the next one to be appended. */
static int tail_edge(const struct cli_common *common, struct tail_run *run, enum leat_from from,
                     uint64_t *ret_offset)
{
    struct leat_reader *reader;
    struct leat_record record;
    int exit_code = CLI_OK;
    int rc = leat_reader_open(run->client, run->log, from, 0, run->level | LEAT_READ_UNCOMMITTED,
                              &reader);
    if (rc == LEAT_EAGAIN && run->end.is_short)
        return tail_end_check(common, &run->end);
    if (rc != LEAT_OK)
        return cli_fail_look(common, rc);
    leat_reader_keep_compressed(reader, LEAT_KEEP_ALL);
    client_reader_expect(reader, run->end.position);
    do {
        rc = rc == LEAT_ENONODE ? leat_reader_wait(reader, 100000000, &record)
                                : leat_reader_next(reader, &record);
        if (rc == LEAT_ENONODE)
            exit_code = tail_away(run, reader);
        if (rc == LEAT_EVERIFYING)
            cli_say(CLI_OK, "waiting for the node to fetch or verify a segment");
    } while (exit_code == CLI_OK && !cli_interrupted &&
             (rc == LEAT_ENONODE || rc == LEAT_EVERIFYING || rc == LEAT_ETRIMMED ||
              rc == LEAT_EROLLBACK));
    *ret_offset = rc == LEAT_OK ? record.offset : leat_reader_offset(reader);
    leat_reader_close(reader);
    run->away_ns = 0;
    if (exit_code != CLI_OK || cli_interrupted || rc == LEAT_OK || rc == LEAT_EDEADLINE ||
        rc == LEAT_EAGAIN)
        return exit_code;
    return cli_fail_look(common, rc);
}

static void tail_ask_end(const struct cli_common *common, struct tail_run *run)
{
    run->has_asked_end = true;
    tail_end_await(common, run->client, run->log, run->level, &run->end);
}

/* Called when the reader first reaches the end. Says why records may be missing from the output.
 * Without --follow, a leader has confirmed that end, or tail_end_check() fails. */
static void tail_explain_end(const struct cli_common *common, struct tail_run *run)
{
    char text[CLI_QUORUM_BYTES];
    struct leat_log_info info;
    if (run->end.is_short && !run->follow)
        return;
    if (run->follow && ((leat_log_info(run->client, run->log, &info) == LEAT_OK &&
                         info.leader_node == 0 && cli_quorum_problem(common, run->log, text)) ||
                        cli_disk_stops_reads(common, run->log, text)))
        cli_warn(common, "newer records may be missing (%s)", text);
    if (!run->follow)
        cli_warn_if_restoring(common, &run->log, 1);
    if (run->printed == 0 && run->start.kind == CLI_START_TIME && !run->follow)
        cli_say(CLI_OK, "tail: the log has no record from %s or later",
                cli_date_text(run->start.value, text));
}

/* CLI_OK to go on. */
static int tail_error(const struct cli_common *common, struct tail_run *run,
                      const struct leat_reader *reader, int rc, bool *ret_end)
{
    *ret_end = false;
    if (rc == LEAT_ENONODE)
        return tail_away(run, reader);
    run->away_ns = 0;
    if (rc == LEAT_EDEADLINE || rc == LEAT_EAGAIN) {
        fflush(stdout);
        if (!run->follow && !run->has_asked_end) {
            tail_ask_end(common, run);
            return CLI_OK;
        }
        if (!run->reached_end)
            tail_explain_end(common, run);
        run->reached_end = true;
        *ret_end = !run->follow;
        return CLI_OK;
    }
    if (rc == LEAT_EROLLBACK && run->start.kind == CLI_START_OFFSET &&
        leat_reader_offset(reader) < run->start.value)
        return tail_fail_beyond(run->client, run->log, run->level, run->start.value);
    if (rc == LEAT_ETRIMMED || rc == LEAT_EROLLBACK || rc == LEAT_EVERIFYING ||
        rc == LEAT_EMALFORMED) {
        tail_moved(run, reader, rc);
        return CLI_OK;
    }
    return rc == LEAT_ECORRUPT ? cli_fail_damage(run->log, reader) : cli_fail_look(common, rc);
}

static void tail_put(struct tail_run *run, const struct leat_reader *reader,
                     const struct leat_record *record)
{
    const struct cli_tail_topic *options = run->options;
    int rc = 1;
    if (options->put)
        rc = options->put(&options->output, reader, record);
    else
        run->bookmarks.is_ahead =
            !cli_put_record(&options->output, reader, record, CLI_NO_PARTITION);
    run->printed += rc > 0;
    run->torn |= rc < 0;
}

static int tail_all(const struct cli_common *common, struct tail_run *run,
                    struct leat_reader *reader)
{
    struct leat_record record;
    struct cli_contact contact = {0};
    while (!cli_interrupted && run->printed < run->count) {
        bool end = false;
        if (run->follow)
            cli_watch_contact(common, run->client, &contact);
        if (tail_bookmarks_store(&run->bookmarks, reader, NULL, false) != CLI_OK)
            return CLI_FAILED;
        int rc = leat_reader_next(reader, &record);
        if (rc == LEAT_ENONODE || (rc == LEAT_EAGAIN && run->follow)) {
            fflush(stdout);
            rc = leat_reader_wait(reader, 100000000, &record);
        }
        if (rc == LEAT_OK && record.offset >= run->end_offset)
            break;
        if (rc == LEAT_OK) {
            tail_put(run, reader, &record);
            if (run->bookmarks.is_ahead)
                return CLI_FAILED;
            run->away_ns = 0;
        } else {
            int exit_code = tail_error(common, run, reader, rc, &end);
            if (exit_code != CLI_OK || end)
                return exit_code != CLI_OK || !run->torn ? exit_code : CLI_FAILED;
        }
        if (ferror(stdout))
            break; /* main() tells, unless its reader went away */
    }
    return run->torn ? CLI_FAILED : CLI_OK;
}

/* Turns `start` into the arguments of leat_reader_open(). */
static int tail_place(const struct cli_common *common, struct tail_run *run,
                      enum leat_from *ret_from, uint64_t *ret_value)
{
    static const enum leat_from froms[] = {
        [CLI_START_OLDEST] = LEAT_FROM_START,  [CLI_START_END] = LEAT_FROM_END,
        [CLI_START_OFFSET] = LEAT_FROM_OFFSET, [CLI_START_TIME] = LEAT_FROM_TIME,
        [CLI_START_LAST] = LEAT_FROM_OFFSET,   [CLI_START_SKIP] = LEAT_FROM_OFFSET,
    };
    uint64_t edge = 0, value = run->start.value;
    int exit_code = CLI_OK;
    if (run->start.kind == CLI_START_LAST || run->start.kind == CLI_START_END)
        tail_ask_end(common, run);
    if (run->start.kind == CLI_START_LAST) {
        exit_code = tail_edge(common, run, LEAT_FROM_END, &edge);
        value = exit_code == CLI_OK ? cli_last_records(run->client, run->log, edge, value) : 0;
        run->end_offset = run->follow ? UINT64_MAX : edge;
    } else if (run->start.kind == CLI_START_SKIP) {
        exit_code = tail_edge(common, run, LEAT_FROM_START, &edge);
        value += edge;
    }
    *ret_from = froms[run->start.kind];
    *ret_value = value;
    return exit_code;
}

static int tail_read(const struct cli_common *common, struct tail_run *run)
{
    struct leat_reader *reader;
    enum leat_from from;
    uint64_t value;
    int exit_code = tail_bookmarks_load(common, run->options, &run->bookmarks);
    if (run->bookmarks.count > 0) /* any trim is then a loss */
        run->start = (struct cli_start){.kind = CLI_START_OFFSET};
    if (exit_code == CLI_OK)
        exit_code = tail_place(common, run, &from, &value);
    if (exit_code != CLI_OK)
        return exit_code;
    /* -n +N may count records that are still to come. */
    uint32_t flags = run->start.kind == CLI_START_OFFSET ? 0 : LEAT_READ_UNCHECKED;
    int rc =
        run->bookmarks.count > 0
            ? leat_reader_open_at(run->client, run->log, run->bookmarks.all, &reader)
            : leat_reader_open(run->client, run->log, from, value, run->level | flags, &reader);
    if (rc != LEAT_OK)
        return tail_bookmarks_refused(&run->bookmarks, rc);
    client_reader_expect(reader, run->end.position);
    exit_code = tail_all(common, run, reader);
    if (!run->follow)
        cli_warn_if_undecided(common, reader, run->log);
    int stored = tail_bookmarks_store(&run->bookmarks, reader, NULL, true);
    leat_reader_close(reader);
    if (!run->follow && tail_end_check(common, &run->end) != CLI_OK && exit_code == CLI_OK)
        exit_code = CLI_FAILED;
    return exit_code != CLI_OK ? exit_code : stored;
}

/* `lines` is the value of --lines, which tail(1) uses for -n. */
static int tail_start(const struct cli_common *common, const char *from, const char *last,
                      const char *lines, struct cli_start *ret_start)
{
    bool lines_count = lines && lines[0];
    if ((from != NULL) + (last != NULL) + lines_count > 1)
        return cli_usage(common, "expected at most one of --from, -n and --lines N; "
                                 "--count N limits the number of records after --from");
    if (last || lines_count)
        return cli_start_last(common, last ? last : lines, ret_start);
    return cli_start_from(common, from ? from : "start", ret_start);
}

int cli_tail_log(const struct cli_common *common, const struct cli_tail_topic *options)
{
    struct tail_run run = {.log = options->log,
                           .start = options->start,
                           .end_offset = UINT64_MAX,
                           .count = options->count,
                           .follow = options->follow,
                           .end = {.follows = options->follow},
                           .level = options->level,
                           .options = options};
    int exit_code = cli_attach(common, &run.client);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = cli_mirror_await(common, run.client, run.log);
    if (exit_code == CLI_OK)
        exit_code = tail_read(common, &run);
    leat_detach(run.client);
    return exit_code;
}

static int tail_check(struct cli_common *common, const char *log, struct cli_tail_topic *tail)
{
    enum cli_form form = tail->output.form;
    if (tail->topic && (log || common->operand_count > 0))
        return cli_usage(common, "expected either LOG or --topic");
    if (tail->group && (!tail->topic || tail->consumer))
        return cli_usage(common, "--group needs --topic, and excludes --consumer");
    if (tail->lease_ns != 0 && !tail->group)
        return cli_usage(common, "--lease needs --group");
    if (tail->bookmark && (tail->consumer || tail->group))
        return cli_usage(common, "expected at most one of --bookmark, --consumer and --group");
    if (tail->bookmark && (tail->level != LEAT_ACK_DURABLE || tail->start.kind == CLI_START_LAST ||
                           tail->start.kind == CLI_START_SKIP))
        return cli_usage(common,
                         "--bookmark reads at --level durable only, and cannot start at the "
                         "last N records: use --from with start, end, an offset or a time");
    if ((tail->consumer || tail->group) &&
        (tail->start.kind == CLI_START_LAST || tail->start.kind == CLI_START_SKIP))
        return cli_usage(common, "a consumer cannot start at the last N records: use --from with "
                                 "start, end, an offset or a time, and --count N");
    if ((tail->consumer || tail->group) && tail->level != LEAT_ACK_DURABLE)
        return cli_usage(common, "--%s reads at --level durable only",
                         tail->group ? "group" : "consumer");
    if (tail->output.key_separator && form == CLI_FORM_LENGTH_PREFIX)
        return cli_usage(common, "expected at most one of --key-separator and --length-prefix");
    int exit_code = cli_key_separator(common, &tail->output.key_separator);
    return exit_code != CLI_OK || tail->topic ? exit_code
                                              : cli_only_log(common, log, true, &tail->log);
}

int cli_tail(int count, char **arguments)
{
    struct cli_common common = {.name = "tail", .help = help};
    struct cli_tail_topic tail = {.count = UINT64_MAX, .level = LEAT_ACK_DURABLE};
    const char *log = NULL, *from = NULL, *last = NULL, *lines = NULL;
    bool prefix = false, raw = false, has_lease = false, values_only = false;
    const struct cli_option options[] = {
        {"log", CLI_TEXT, &log, NULL},
        {"topic", CLI_TEXT, &tail.topic, NULL},
        {"consumer", CLI_TEXT, &tail.consumer, NULL},
        {"group", CLI_TEXT, &tail.group, NULL},
        {"bookmark", CLI_TEXT, &tail.bookmark, NULL},
        {"lease", CLI_SECONDS, &tail.lease_ns, &has_lease},
        {"null", CLI_TEXT, &tail.output.null_mark, NULL},
        {"from", CLI_TEXT, &from, &tail.has_start},
        {"last", CLI_TEXT, &last, NULL},
        {"count", CLI_NUMBER, &tail.count, NULL},
        {"follow", CLI_FLAG, &tail.follow, NULL},
        {"level", CLI_LEVEL, &tail.level, NULL},
        {"ack", CLI_LEVEL, &tail.level, NULL}, /* the name it had first */
        {"raw", CLI_FLAG, &raw, NULL},
        {"lines", CLI_MAYBE, &lines, NULL},
        {"length-prefix", CLI_FLAG, &prefix, NULL},
        {"values-only", CLI_FLAG, &values_only, NULL},
        {"key-separator", CLI_TEXT, &tail.output.key_separator, NULL},
    };
    int exit_code =
        cli_read(&common, options, sizeof(options) / sizeof(options[0]), count, arguments);
    if (common.done)
        return exit_code;
    if (common.json + (lines && !lines[0]) + prefix + raw > 1)
        return cli_usage(&common,
                         "expected at most one of --raw, --lines, --length-prefix and --json");
    if (values_only && !prefix)
        return cli_usage(&common, "--values-only needs --length-prefix");
    tail.output.keeps_all = prefix && !values_only;
    bool ends_lines = !raw && (lines || isatty(STDOUT_FILENO));
    tail.output.form = common.json  ? CLI_FORM_JSON
                       : prefix     ? CLI_FORM_LENGTH_PREFIX
                       : ends_lines ? CLI_FORM_LINES
                                    : CLI_FORM_RAW;
    if (has_lease && tail.lease_ns == 0)
        return cli_usage(&common, "--lease is 0, expected 100ms to 1h");
    if (from && common.operand_count > 0)
        snprintf(common.split_hint, sizeof(common.split_hint),
                 " (quote a time that contains a space)");
    exit_code =
        cli_operands_at_most(&common, log ? 0 : 1, log ? "no LOG besides --log" : "one LOG");
    if (exit_code == CLI_OK)
        exit_code = tail_start(&common, from, last, lines, &tail.start);
    if (exit_code == CLI_OK)
        exit_code = tail_check(&common, log, &tail);
    if (exit_code != CLI_OK)
        return exit_code;
    return tail.topic || tail.consumer ? cli_tail_topic(&common, &tail)
                                       : cli_tail_log(&common, &tail);
}
