/* SPDX-License-Identifier: Apache-2.0
 *
 * leat append: cuts its input into records and keeps as many in flight as are allowed. The first
 * record that does not end well stops the reading; what is in flight then still ends.
 */
#include "records/leat_append.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/clock.h"

#define RESULTS_MAX 256u
#define ACKED_MAX   (1u << 19)   /* more that are on no disk lie in large arenas only */
#define RECORD_MAX  (256u << 20) /* larger than any log's largest entry */
#define RING_BYTES  (8u << 20)   /* the library's default */
#define LOOK_MS     1000         /* a signal may come just before the sleep */

static const char help[] =
    "usage: leat append [OPTION...] [FILE|-]\n"
    "\n"
    "Appends the records of FILE or stdin to a log or a topic.\n"
    "\n"
    "  --log LOG         the log, by name or number [1]\n"
    "  --topic TOPIC     a topic instead of a log; a record's key picks its partition\n"
    "  --key-separator SEP  each record is a key, SEP and a value; '\\t' means a tab\n"
    "  --key KEY         give every record this key\n"
    "  --header NAME=VALUE  give every record this header; up to 8 times\n"
    "  --null MARK       a value that equals MARK is null, and deletes its key in a compacted "
    "topic\n"
    "  --create-time TIME  give every record this producer's timestamp\n"
    "  --ack LEVEL       durable (on a majority's disks) or replicated (in memory) [durable]\n"
    "  --lines           one record per line, including its line ending [default]\n"
    "  --length-prefix   each record follows its length (4 bytes, little-endian)\n"
    "  --from-json       each line is a record as leat tail --json prints it, with all its fields\n"
    "  --raw             one record per --size bytes of input\n"
    "  --size SIZE       the record size for --raw [64KiB]\n"
    "  --batch [N]       append atomic batches of N records; without N, empty lines separate\n"
    "                    the batches and are not appended\n"
    "  --if-offset N     append only if the first record gets offset N, the next N+1, and so\n"
    "                    on; sends one record or batch at a time\n"
    "  --writer-epoch N  append as a writer of epoch N (see leat fence)\n"
    "  --timeout TIME    for each record or batch [10s]\n"
    "  --in-flight N     the most appends that are pending at once [1024]\n"
    "  -q, --quiet       print no progress and no summary\n"
    "  --json            print the summary as a JSON object on stdout\n"
    "  --socket PATH     the node's control socket\n"
    "  --config FILE     take the socket from a node's configuration\n"
    "\n"
    "examples:\n"
    "  printf 'hello\\n' | leat append\n"
    "  leat append --log orders --ack replicated --in-flight 4096 events.ndjson\n"
    "  printf 'debit 5\\ncredit 5\\n' | leat append --batch\n"
    "  printf 'ann:bought 5\\n' | leat append --topic orders --key-separator :\n"
    "  echo 'I am first' | leat append --if-offset 0\n";

/* ---- results ---- */

static void keep_acked(struct append_run *run, const struct leat_result *result)
{
    if (!run->acked)
        return;
    run->acked[run->acked_count++ % ACKED_MAX] =
        (struct acked){result->sequence, result->user, result->record_count, result->log};
}

/* What came after the session's last recorded append went with the memory of a majority (W8). */
static void count_lost(struct append_run *run, const struct leat_result *result)
{
    for (uint64_t back = 1; back <= run->acked_count && back <= ACKED_MAX; back++) {
        struct acked *acked = &run->acked[(run->acked_count - back) % ACKED_MAX];
        if (acked->log != result->log)
            continue;
        if (acked->sequence <= result->last_sequence || acked->record_count == 0)
            return;
        if (run->lost == 0 || acked->record < run->lost_from)
            run->lost_from = acked->record;
        run->lost += acked->record_count;
        run->done -= acked->record_count;
        acked->record_count = 0;
    }
}

static void take_error(struct append_run *run, const struct leat_result *result)
{
    if (leat_outcome(result->error) == LEAT_END_UNKNOWN)
        run->unknown += result->record_count;
    else
        run->refused += result->record_count;
    if (result->error == LEAT_ESESSION)
        count_lost(run, result);
    if (run->error == LEAT_OK) {
        run->error = result->error;
        run->error_record = result->user;
        run->error_detail = result->detail;
        cli_about_log = result->log;
    }
}

static int take_results(struct append_run *run, bool wait)
{
    struct leat_result results[RESULTS_MAX];
    int count = wait ? leat_wait(run->client, results, RESULTS_MAX, 100000000)
                     : leat_poll(run->client, results, RESULTS_MAX);
    for (int i = 0; i < count; i++) {
        const struct leat_result *result = &results[i];
        run->ended += result->record_count;
        if (result->error != LEAT_OK) {
            take_error(run, result);
            continue;
        }
        if (run->topic)
            append_partition_note(run, result);
        else
            run->last_offset = result->offset;
        if (!run->topic && result->user == 0 && result->offset != UINT64_MAX)
            run->first_offset = result->offset - result->record_count + 1;
        run->done += result->record_count;
        keep_acked(run, result);
    }
    return count;
}

static void show_progress(struct append_run *run)
{
    uint64_t now = leat_clock_monotonic_ns();
    if (run->quiet || !isatty(STDERR_FILENO) || now - run->shown_ns < 200000000)
        return;
    run->shown_ns = now;
    double seconds = (double)(now - run->begin_ns) / 1e9;
    fprintf(stderr, "\r%" PRIu64 " records, %.0f/s \033[K", run->done, (double)run->done / seconds);
}

/* `rc` of a start: is it to be tried again? Waits a little then. */
static bool is_full(struct append_run *run, int rc)
{
    if (rc != LEAT_EAGAIN || leat_in_flight(run->client) > 0)
        run->stuck_ns = 0;
    else if (run->stuck_ns == 0)
        run->stuck_ns = leat_clock_monotonic_ns();
    else if (leat_clock_monotonic_ns() - run->stuck_ns > run->timeout_ns)
        return false;
    if (rc != LEAT_EAGAIN || cli_interrupted || run->error != LEAT_OK)
        return false;
    take_results(run, true);
    show_progress(run);
    return run->error == LEAT_OK; /* what was refused may be what the next one builds on */
}

static int start_record(struct append_run *run, size_t bytes)
{
    uint32_t log = append_route(run);
    int rc;
    do {
        rc = run->conditional
                 ? leat_append_at(run->client, run->log, run->first_condition + run->started,
                                  run->input.record, bytes, run->ack, run->timeout_ns, run->started,
                                  NULL)
                 : leat_envelope_start(run->client, log, &run->message, run->ack, run->timeout_ns,
                                       run->started, NULL);
    } while (is_full(run, rc));
    if (rc == LEAT_OK)
        run->started++;
    return rc;
}

static int commit_batch(struct append_run *run)
{
    int rc;
    if (run->batch_open == 0)
        return LEAT_OK;
    do {
        rc = run->conditional
                 ? leat_batch_commit_at(run->client, run->first_condition + run->started, run->ack,
                                        run->timeout_ns, run->started, NULL)
                 : leat_batch_commit(run->client, run->ack, run->timeout_ns, run->started, NULL);
    } while (is_full(run, rc));
    if (rc == LEAT_OK) {
        run->started += run->batch_open;
        run->batch_open = 0;
    }
    return rc;
}

static bool is_empty_line(const char *record, size_t bytes)
{
    return (bytes == 1 || (bytes == 2 && record[0] == '\r')) && record[bytes - 1] == '\n';
}

static int batch_record(struct append_run *run, size_t bytes)
{
    int rc = LEAT_OK;
    if (run->batch_open == 0) {
        do
            rc = leat_batch_begin(run->client, run->log, 0, run->entry_bytes_max);
        while (is_full(run, rc));
    }
    if (rc == LEAT_OK) {
        run->batch_open++; /* one that does not fit takes the batch with it */
        do
            rc = append_is_keyed(run) ? leat_batch_add_envelope(run->client, &run->message)
                                      : leat_batch_add(run->client, run->input.record, bytes);
        while (is_full(run, rc));
    }
    if (rc == LEAT_OK && run->batch_open == run->batch_count)
        rc = commit_batch(run);
    return rc;
}

static int take_record(struct append_run *run, size_t bytes)
{
    if (run->batches && run->batch_count == 0 && is_empty_line(run->input.record, bytes))
        return commit_batch(run);
    if (bytes > run->input.record_max) { /* it was cut off, and its separator may be missing */
        run->batch_open += run->batches;
        return LEAT_ETOOBIG;
    }
    if (run->key_separator && cli_input_is_blank(&run->input) &&
        !memmem(run->input.record, bytes, run->key_separator, strlen(run->key_separator)))
        return LEAT_OK;
    if (run->from_json && cli_input_is_blank(&run->input))
        return LEAT_OK;
    if (!(run->from_json ? append_json_parse : append_message_parse)(run, bytes))
        return LEAT_EINVAL;
    return run->batches ? batch_record(run, bytes) : start_record(run, bytes);
}

static void start_failed(struct append_run *run, int rc)
{
    if (rc == LEAT_EAGAIN && (cli_interrupted || run->error != LEAT_OK))
        return; /* interrupted, or one before it failed */
    run->refused += run->batch_open > 0 ? run->batch_open : 1;
    if (run->error != LEAT_OK || run->input.broken[0])
        return;
    run->error = rc;
    run->error_record = run->started;
    if (rc == LEAT_ETOOBIG && run->batch_open > 0)
        run->error_record += run->batch_open - 1;
}

/* ---- the run ---- */

/* Until the input can be read. Meanwhile results are taken, and the client attaches again when the
 * node was started anew: a slow input must not keep either waiting. */
static bool wait_for_input(void *context, int descriptor)
{
    struct append_run *run = context;
    struct pollfd looks[2] = {{.fd = descriptor, .events = POLLIN}, {.fd = -1, .events = POLLIN}};
    for (;;) {
        int taken = take_results(run, false);
        show_progress(run);
        if (cli_interrupted || run->error != LEAT_OK)
            return false;
        if (poll(looks, 1, 0) != 0)
            return true; /* also at its end, or when it is broken: the read says so */
        if (taken == 0 && looks[1].fd >= 0) /* which is armed by finding nothing */
            (void)poll(looks, 2, LOOK_MS);
        else if (taken == 0 && (looks[1].fd = leat_poll_fd(run->client)) < 0)
            (void)poll(looks, 1, 10);
    }
}

static void read_and_start(struct append_run *run)
{
    size_t bytes = 0;
    int more = 0, rc = LEAT_OK;
    while (!cli_interrupted && run->error == LEAT_OK && rc == LEAT_OK &&
           (more = cli_input_next(&run->input, &bytes)) > 0 && run->error == LEAT_OK) {
        rc = take_record(run, bytes);
        if (rc != LEAT_OK)
            break;
        run->bytes += bytes;
        if (run->started % 64 == 0) {
            take_results(run, false);
            show_progress(run);
        }
    }
    if (rc == LEAT_OK && more == 0 && run->error == LEAT_OK && !cli_interrupted)
        rc = commit_batch(run);
    if (rc != LEAT_OK)
        start_failed(run, rc);
    leat_batch_abort(run->client); /* what was not committed is not appended */
}

/* Who interrupts gets what ends within a second, not what waits for a leader. */
static bool is_given_up(struct append_run *run)
{
    if (!cli_interrupted)
        return false;
    if (run->interrupted_ns == 0)
        run->interrupted_ns = leat_clock_monotonic_ns();
    return leat_clock_monotonic_ns() - run->interrupted_ns > 1000000000;
}

static void append_all(struct append_run *run)
{
    read_and_start(run);
    while (leat_in_flight(run->client) > 0 || run->done + run->lost + run->unknown < run->started) {
        uint64_t before = run->done + run->lost + run->unknown + run->refused;
        take_results(run, true);
        show_progress(run);
        if (leat_in_flight(run->client) == 0 &&
            before == run->done + run->lost + run->unknown + run->refused)
            break;
        if (is_given_up(run)) {
            run->given_up = run->started - run->ended;
            run->unknown += run->given_up;
            break;
        }
    }
}

/* Room for a record, and for what is known of those that may be lost. */
static bool append_memory(struct append_run *run)
{
    struct leat_log_info info;
    int rc = leat_log_info(run->client, run->log, &info);
    run->entry_bytes_max =
        rc == LEAT_OK ? info.entry_bytes_max : RECORD_MAX; /* an append says why */
    /* JSON takes six bytes for a control character. */
    run->input.record_max = run->from_json ? 6 * run->entry_bytes_max + 256 : run->entry_bytes_max;
    run->input.wait = wait_for_input;
    run->input.context = run;
    if (run->ack == LEAT_ACK_REPLICATED)
        run->acked = calloc(ACKED_MAX, sizeof(*run->acked));
    return cli_input_begin(&run->input) && (run->acked || run->ack != LEAT_ACK_REPLICATED);
}

/* Attaches again with a ring that holds the log's largest entry, if the default ring does not.
 * Where a quota refuses that ring, the default one stays: it takes all smaller records. */
static void append_fit_ring(struct append_run *run, struct leat_options *attach)
{
    struct leat_log_info info;
    struct leat_client *larger;
    if (leat_log_info(run->client, run->log, &info) != LEAT_OK)
        return; /* an append says why */
    /* each open batch claims a largest entry, while the batches before it are in flight */
    size_t wanted =
        (size_t)info.entry_bytes_max + (run->batches ? info.entry_bytes_max : RING_RECORD);
    while (attach->ring_bytes < wanted && attach->ring_bytes < leat_limits()->ring_bytes_max)
        attach->ring_bytes *= 2;
    if (attach->ring_bytes == run->ring_bytes || leat_attach(attach, &larger) != LEAT_OK)
        return;
    leat_detach(run->client);
    run->client = larger;
    run->ring_bytes = attach->ring_bytes;
}

static int append_run(struct append_run *run, const struct cli_common *common, uint64_t epoch)
{
    struct leat_options attach = {.socket = common->socket,
                                  .ring_bytes = RING_BYTES,
                                  .in_flight_max = (uint32_t)run->in_flight};
    int rc = cli_attach_within(&attach, run->timeout_ns, &run->client);
    if (rc != LEAT_OK)
        return cli_fail_look(common, rc); /* nothing was appended */
    run->ring_bytes = attach.ring_bytes;
    append_fit_ring(run, &attach);
    int exit_code = run->topic_name
                        ? cli_topic_open(common, run->client, run->topic_name, &run->topic)
                        : CLI_OK;
    if (exit_code != CLI_OK) {
        leat_detach(run->client);
        return exit_code;
    }
    run->begin_ns = leat_clock_monotonic_ns();
    if (epoch != 0)
        rc = leat_writer_epoch64(run->client, run->log, epoch);
    if (rc != LEAT_OK)
        exit_code = cli_fail_look(common, rc);
    else if (!append_memory(run))
        exit_code = cli_fail(CLI_FAILED, LEAT_ENOMEM, "append: no memory for a record of %zu bytes",
                             run->input.record_max);
    else
        append_all(run);
    if (exit_code == CLI_OK)
        exit_code = append_report(run, common);
    leat_topic_close(run->topic);
    leat_detach(run->client);
    return exit_code;
}

/* CLI_OK, or an exit code after its line. */
static int append_check(struct append_run *run, const struct cli_common *common, const char *batch,
                        uint64_t epoch)
{
    char size[LEAT_AMOUNT_BYTES];
    if (common->operand_count > 1)
        return cli_operands_at_most(common, 1, "one FILE; --log LOG selects the log");
    if (run->input.piece_bytes == 0 || run->input.piece_bytes > RECORD_MAX)
        return cli_usage(common, "--size is %s, expected 1 to 256MiB",
                         leat_size_text(run->input.piece_bytes, size));
    if (run->in_flight == 0 || run->in_flight > 65536)
        return cli_usage(common, "--in-flight is %" PRIu64 ", expected 1 to 65536", run->in_flight);
    if (run->topic_name && (batch || run->conditional || epoch != 0))
        return cli_usage(common, "--batch, --if-offset and --writer-epoch apply to one log, not to "
                                 "--topic: name a partition with --log, or use leat txn");
    if (run->conditional)
        run->in_flight = 1; /* behind a refused one the next one's condition may hold */
    run->batches = batch != NULL;
    if (batch && batch[0] &&
        (!cli_number(batch, LEAT_BATCH_RECORDS, &run->batch_count) || run->batch_count == 0))
        return cli_usage(common, "--batch is '%s', expected 1 to %u records", batch,
                         LEAT_BATCH_RECORDS);
    if (batch && !batch[0] && run->input.cut != CLI_LINES)
        return cli_usage(common, "--batch needs a number of records with --raw or --length-prefix");
    return CLI_OK;
}

/* Sets `log`. Partition 0 stands for a topic's sizes. */
static int append_target(struct append_run *run, const struct cli_common *common, const char *log)
{
    struct leat_topic_entry topic;
    uint32_t logs[LEAT_TOPIC_PARTITIONS_MAX] = {0};
    if (run->topic_name && log)
        return cli_usage(common, "expected at most one of --log and --topic");
    if (run->topic_name) {
        int exit_code = cli_topic_find(common, run->topic_name, &topic, logs);
        run->log = logs[0];
        return exit_code;
    }
    int exit_code = cli_log(common, log ? log : CLI_DEFAULT_LOG, &run->log);
    if (exit_code != CLI_OK || run->log != 0)
        return exit_code;
    return cli_fail(
        CLI_FAILED, LEAT_EINVAL,
        "append: log 0 is the cluster's catalogue, expected another log: see leat log ls");
}

static int append_open(struct append_run *run, const struct cli_common *common)
{
    if (common->operand_count == 0 || strcmp(common->operands[0], "-") == 0)
        return CLI_OK;
    run->input.name = common->operands[0];
    run->input.descriptor = open(run->input.name, O_RDONLY | O_CLOEXEC);
    if (run->input.descriptor >= 0)
        return CLI_OK;
    return cli_fail(CLI_FAILED, LEAT_EIO, "append: cannot open the input file '%s': %s%s",
                    run->input.name, strerror(errno),
                    errno != ENOENT ? ""
                                    : " (to select a log, use --log LOG; to append text, pipe it "
                                      "to stdin: echo TEXT | leat append)");
}

int cli_append(int count, char **arguments)
{
    struct cli_common common = {.name = "append", .help = help};
    struct append_run run = {
        .input = {.descriptor = STDIN_FILENO, .name = "stdin", .piece_bytes = 65536},
        .ack = LEAT_ACK_DURABLE,
        .timeout_ns = 10000000000,
        .in_flight = 1024,
        .partition = CLI_NO_PARTITION,
        .first_offset = UINT64_MAX,
        .last_offset = UINT64_MAX,
    };
    const char *log = NULL, *batch = NULL;
    struct cli_list headers = {0};
    bool lines = false, prefix = false, raw = false, sized = false, windowed = false;
    uint64_t epoch = 0;
    const struct cli_option options[] = {
        {"log", CLI_TEXT, &log, NULL},
        {"topic", CLI_TEXT, &run.topic_name, NULL},
        {"key", CLI_TEXT, &run.key, NULL},
        {"key-separator", CLI_TEXT, &run.key_separator, NULL},
        {"header", CLI_LIST, &headers, NULL},
        {"null", CLI_TEXT, &run.null_mark, NULL},
        {"create-time", CLI_TEXT, &run.create_time, NULL},
        {"ack", CLI_LEVEL, &run.ack, NULL},
        {"lines", CLI_FLAG, &lines, NULL},
        {"length-prefix", CLI_FLAG, &prefix, NULL},
        {"from-json", CLI_FLAG, &run.from_json, NULL},
        {"raw", CLI_FLAG, &raw, NULL},
        {"size", CLI_SIZE, &run.input.piece_bytes, &sized},
        {"batch", CLI_MAYBE, &batch, NULL},
        {"if-offset", CLI_NUMBER, &run.first_condition, &run.conditional},
        {"writer-epoch", CLI_NUMBER, &epoch, NULL},
        {"timeout", CLI_SECONDS, &run.timeout_ns, NULL},
        {"in-flight", CLI_NUMBER, &run.in_flight, &windowed},
        {"quiet", CLI_FLAG, &run.quiet, NULL},
    };
    int exit_code =
        cli_read(&common, options, sizeof(options) / sizeof(options[0]), count, arguments);
    if (common.done)
        return exit_code;
    if (lines + prefix + raw + run.from_json > 1)
        return cli_usage(&common,
                         "expected at most one of --lines, --length-prefix, --from-json and --raw");
    if (sized && !raw)
        return cli_usage(&common, "--size requires --raw");
    if (windowed && run.conditional && run.in_flight > 1)
        cli_warn(&common, "--in-flight has no effect together with --if-offset");
    run.input.cut = prefix ? CLI_LENGTH_PREFIX : raw ? CLI_PIECES : CLI_LINES;
    run.json = common.json;
    exit_code = append_check(&run, &common, batch, epoch);
    if (exit_code == CLI_OK)
        exit_code = append_message_check(&run, &common, &headers);
    if (exit_code == CLI_OK)
        exit_code = append_target(&run, &common, log);
    if (exit_code == CLI_OK)
        exit_code = append_open(&run, &common);
    if (exit_code == CLI_OK)
        exit_code = append_run(&run, &common, epoch);
    if (run.input.descriptor > STDIN_FILENO)
        close(run.input.descriptor);
    cli_input_end(&run.input);
    cJSON_Delete(run.object);
    free(run.acked);
    return exit_code;
}
