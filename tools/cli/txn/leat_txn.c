/* SPDX-License-Identifier: Apache-2.0
 *
 * leat txn: reads all of its input, commits it as one transaction, and waits until the records are
 * readable. Nothing is sent before the whole input has been checked. See leat_topic.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "topic/leat_topic.h"
#include "service/commands.h"

#define RECORDS_MAX    (LEAT_TXN_LOGS * LEAT_TXN_RECORDS)
#define RECORD_ROOM    16u   /* in the ring, beside a record's bytes */
#define PART_ROOM      2048u /* in the ring, for a log's header and list of participants */
#define PAUSE_FIRST_NS 500000u
#define PAUSE_LAST_NS  64000000u

static const char help[] =
    "usage: leat txn [OPTION...] [FILE|-]\n"
    "       leat txn ls\n"
    "\n"
    "Appends to up to 64 logs atomically. Each line of FILE or stdin is LOG, a tab, and a record,\n"
    "which includes the line ending. The command returns when the records are readable on the\n"
    "local node. It retries after a conflict with another transaction.\n"
    "\n"
    "  --if-offset LOG=N  commit only if the next offset of LOG is N; up to 8 times\n"
    "  --timeout TIME     for the commit, for retries, and for the records to be readable [10s]\n"
    "  -q, --quiet        print no summary\n"
    "  --json             print the summary as a JSON object on stdout\n"
    "  --socket PATH      the node's control socket\n"
    "  --config FILE      take the socket from a node's configuration\n"
    "\n"
    "Exit code 1, 2 or 3: nothing was appended. 4: all or nothing was.\n"
    "leat txn ls lists the undecided transactions.\n"
    "\n"
    "examples:\n"
    "  printf 'ann\\tdebit 5\\nbob\\tcredit 5\\n' | leat txn\n"
    "  printf 'ann\\tdebit 5\\nbob\\tcredit 5\\n' | leat txn --if-offset ann=7\n";

struct txn_log {
    struct leat_log_entry entry;
    uint32_t record_count;
    bool has_condition;
    uint64_t condition;
};

struct txn_record {
    const struct txn_log *log;
    char *bytes;
    size_t length;
};

struct txn_job {
    const struct cli_common *common;
    uint64_t timeout_ns;
    bool quiet;
    struct leat_log_entry *catalogue;
    size_t catalogue_count;
    struct txn_log logs[LEAT_TXN_LOGS];
    unsigned log_count;
    struct txn_record *records; /* one for each line */
    uint32_t record_count;
    size_t ring_bytes; /* that the transaction takes at most */
    struct leat_client *client;
    uint32_t failed_line; /* that the library refused; 0: none */
    bool was_sent;        /* the last attempt came as far as its commit */
    uint64_t conflicts;
};

__attribute__((format(printf, 3, 4))) static int refuse(int exit_code, int error,
                                                        const char *format, ...)
{
    char text[768];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    return cli_fail(exit_code, error, "txn: %s; nothing was appended", text);
}

/* ---- the input ---- */

static void refuse_unknown_log(const struct txn_job *job, const char *where, const char *name)
{
    if (cli_is_topic(job->common, name))
        refuse(CLI_FAILED, LEAT_ENOLOG,
               "%s: '%s' is a topic, expected one of its partitions, such as %s.0", where, name,
               name);
    else
        refuse(CLI_FAILED, LEAT_ENOLOG, "%s: no log is named '%s'%s: see leat log ls", where, name,
               cli_log_suggestion(job->common, name));
}

static int catalogue_read(struct txn_job *job)
{
    return leat_logs(job->common->socket, job->catalogue, leat_limits()->logs_max,
                     &job->catalogue_count);
}

static const struct leat_log_entry *catalogue_find(const struct txn_job *job, const char *name)
{
    uint64_t number = UINT64_MAX;
    (void)cli_number(name, UINT32_MAX, &number);
    for (size_t i = 0; i < job->catalogue_count; i++) {
        if (job->catalogue[i].log == number || strcmp(job->catalogue[i].name, name) == 0)
            return &job->catalogue[i];
    }
    return NULL;
}

/* Finds a log by its name or number. Returns NULL after a message that begins with `where`. */
static struct txn_log *log_find(struct txn_job *job, const char *where, const char *name)
{
    const struct leat_log_entry *entry = catalogue_find(job, name);
    if (!entry && cli_logs_sync(job->common) && catalogue_read(job) == LEAT_OK)
        entry = catalogue_find(job, name); /* this node may have lagged */
    for (unsigned i = 0; entry && i < job->log_count; i++) {
        if (job->logs[i].entry.log == entry->log)
            return &job->logs[i];
    }
    if (entry && entry->log != 0 && job->log_count < LEAT_TXN_LOGS) {
        job->ring_bytes += PART_ROOM;
        job->logs[job->log_count] = (struct txn_log){.entry = *entry};
        return &job->logs[job->log_count++];
    }
    if (!entry)
        refuse_unknown_log(job, where, name);
    else if (entry->log == 0)
        refuse(CLI_FAILED, LEAT_EINVAL,
               "%s: log 0 is the cluster's catalogue, expected another log", where);
    else
        refuse(CLI_FAILED, LEAT_ETOOBIG, "%s: a transaction has at most %u logs", where,
               LEAT_TXN_LOGS);
    return NULL;
}

static int line_take(struct txn_job *job, const char *line, size_t length)
{
    char where[32], name[2 * LEAT_LOG_NAME_BYTES];
    const char *tab = memchr(line, '\t', length);
    (void)snprintf(where, sizeof(where), "line %" PRIu32, job->record_count + 1);
    if (!tab || memchr(line, 0, (size_t)(tab - line)))
        return refuse(CLI_FAILED, LEAT_EINVAL,
                      "%s has no tab behind a log's name, expected LOG<TAB>RECORD", where);
    (void)snprintf(name, sizeof(name), "%.*s", (int)(tab - line), line);
    struct txn_log *log = log_find(job, where, name);
    if (!log)
        return CLI_FAILED;
    length -= (size_t)(tab + 1 - line);
    job->ring_bytes += length + RECORD_ROOM;
    if (++log->record_count > LEAT_TXN_RECORDS)
        return refuse(CLI_FAILED, LEAT_ETOOBIG,
                      "%s: a transaction has at most %u records for one log ('%s')", where,
                      LEAT_TXN_RECORDS, log->entry.name);
    if (job->ring_bytes > leat_limits()->ring_bytes_max)
        return refuse(CLI_FAILED, LEAT_ETOOBIG, "%s: a transaction has at most %" PRIu64 " MiB",
                      where, leat_limits()->ring_bytes_max >> 20);
    char *bytes = malloc(length + 1);
    if (!bytes)
        return refuse(CLI_FAILED, LEAT_ENOMEM, "%s: out of memory", where);
    job->records[job->record_count++] =
        (struct txn_record){log, memcpy(bytes, tab + 1, length), length};
    return CLI_OK;
}

static bool wait_for_input(void *context, int descriptor)
{
    struct pollfd look = {.fd = descriptor, .events = POLLIN};
    (void)context;
    while (!cli_interrupted && poll(&look, 1, 1000) <= 0)
        continue;
    return !cli_interrupted;
}

static int input_read(struct txn_job *job, struct cli_input *input)
{
    size_t length;
    int exit_code = CLI_OK;
    if (!cli_input_begin(input))
        return refuse(CLI_FAILED, LEAT_ENOMEM, "out of memory");
    while (exit_code == CLI_OK && cli_input_next(input, &length) > 0) {
        if (cli_input_is_blank(input))
            continue;
        /* Only the last lines may be blank: another one may be meant to separate transactions. */
        bool follows_blank = input->record_count > job->record_count + 1u;
        exit_code = line_take(job, input->record, follows_blank ? 0 : length);
    }
    if (exit_code != CLI_OK)
        return exit_code;
    if (cli_interrupted)
        return cli_say(CLI_INTERRUPTED, "txn: interrupted; nothing was appended");
    if (input->broken[0])
        return refuse(CLI_FAILED, LEAT_EIO, "%s", input->broken);
    if (job->record_count == 0)
        return refuse(CLI_FAILED, LEAT_EINVAL,
                      "the input is empty, expected lines of LOG<TAB>RECORD");
    return CLI_OK;
}

static int input_take(struct txn_job *job)
{
    const struct cli_common *common = job->common;
    struct cli_input input = {.descriptor = STDIN_FILENO,
                              .name = "stdin",
                              .cut = CLI_LINES,
                              .is_text = true,
                              .record_max = leat_limits()->ring_bytes_max,
                              .wait = wait_for_input};
    if (common->operand_count > 0 && strcmp(common->operands[0], "-") != 0) {
        input.name = common->operands[0];
        input.descriptor = open(input.name, O_RDONLY | O_CLOEXEC);
    }
    if (input.descriptor < 0)
        return refuse(CLI_FAILED, LEAT_EIO, "cannot open the input file '%s': %s", input.name,
                      strerror(errno));
    int exit_code = input_read(job, &input);
    if (input.descriptor > STDIN_FILENO)
        close(input.descriptor);
    cli_input_end(&input);
    return exit_code;
}

static int condition_take(struct txn_job *job, const char *text)
{
    char name[2 * LEAT_LOG_NAME_BYTES];
    uint64_t offset;
    const char *equals = strchr(text, '=');
    if (!equals || !cli_number(equals + 1, UINT64_MAX - 1, &offset))
        return cli_usage(job->common, "--if-offset is '%s', expected LOG=N, such as orders=7",
                         text);
    (void)snprintf(name, sizeof(name), "%.*s", (int)(equals - text), text);
    struct txn_log *log = log_find(job, "--if-offset", name);
    if (!log)
        return CLI_FAILED;
    if (log->has_condition && log->condition != offset)
        return cli_usage(job->common, "--if-offset is given twice for '%s'", log->entry.name);
    log->has_condition = true;
    log->condition = offset;
    return CLI_OK;
}

/* ---- committing ---- */

static int txn_try(struct txn_job *job, struct leat_result *result)
{
    *result = (struct leat_result){0};
    job->failed_line = 0;
    int rc = leat_txn_begin(job->client);
    for (unsigned i = 0; i < job->log_count && rc == LEAT_OK; i++) {
        result->log = job->logs[i].entry.log;
        if (job->logs[i].has_condition)
            rc = leat_txn_expect(job->client, result->log, job->logs[i].condition);
    }
    for (uint32_t i = 0; i < job->record_count && rc == LEAT_OK; i++) {
        const struct txn_record *record = &job->records[i];
        result->log = record->log->entry.log;
        rc = leat_txn_add(job->client, result->log, record->bytes, record->length);
        job->failed_line = rc == LEAT_OK ? 0 : i + 1;
    }
    job->was_sent = rc == LEAT_OK;
    if (rc == LEAT_OK)
        return leat_txn_commit(job->client, job->timeout_ns, result);
    leat_txn_abort(job->client);
    return rc;
}

/* Rivals can refuse each other, so the pause is random. */
static void pause_at_random(uint32_t most_ns)
{
    uint32_t random;
    if (getrandom(&random, sizeof(random), GRND_NONBLOCK) < 0)
        random = (uint32_t)leat_clock_monotonic_ns();
    nanosleep(&(struct timespec){.tv_nsec = random % most_ns}, NULL);
}

/* Each attempt has the whole timeout, so that a last short one cannot turn "no" into "unknown". */
static int txn_commit(struct txn_job *job, struct leat_result *result)
{
    uint64_t deadline_ns = leat_clock_monotonic_ns() + job->timeout_ns;
    for (uint32_t pause_ns = PAUSE_FIRST_NS;; pause_ns *= pause_ns < PAUSE_LAST_NS ? 2 : 1) {
        int rc = txn_try(job, result);
        if (rc != LEAT_ECONFLICT && rc != LEAT_EAGAIN)
            return rc;
        job->conflicts += rc == LEAT_ECONFLICT;
        pause_at_random(pause_ns);
        (void)leat_poll(job->client, NULL, 0); /* it attaches again */
        if (cli_interrupted || leat_clock_monotonic_ns() >= deadline_ns)
            return rc;
    }
}

/* ---- reporting ---- */

static const struct leat_log_entry *log_entry(const struct txn_job *job, uint32_t log)
{
    for (unsigned i = 0; i < job->log_count; i++) {
        if (job->logs[i].entry.log == log)
            return &job->logs[i].entry;
    }
    return NULL;
}

static int fail_unknown(const struct txn_job *job, int error)
{
    char cause[CLI_QUORUM_BYTES];
    bool has_cause = false;
    for (unsigned i = 0; i < job->log_count && !has_cause && !cli_interrupted; i++)
        has_cause = cli_quorum_problem(job->common, job->logs[i].entry.log, cause);
    return cli_fail(CLI_UNKNOWN, error,
                    "txn: %s%s%s; either all records will be appended or none: see leat txn ls",
                    leat_error_text(error), has_cause ? "; " : "", has_cause ? cause : "");
}

static int fail_commit(const struct txn_job *job, int error, const struct leat_result *result)
{
    char where[96] = "";
    const struct leat_log_entry *entry = log_entry(job, result->log);
    int length = 0;
    if (job->was_sent && leat_outcome(error) == LEAT_END_UNKNOWN)
        return fail_unknown(job, error);
    if (job->failed_line > 0)
        length = snprintf(where, sizeof(where), "line %" PRIu32 ": ", job->failed_line);
    if (entry) {
        (void)snprintf(where + length, sizeof(where) - (size_t)length, "log '%s': ", entry->name);
        cli_about_log = entry->log;
    }
    const char *refusal = cli_service_refusal(job->common, result->log, error);
    if (refusal)
        return refuse(CLI_FAILED, error, "%s%s", where, refusal);
    if (error == LEAT_ETOOBIG && entry)
        return refuse(CLI_FAILED, error,
                      "%sthe transaction's records for this log exceed its largest entry (%" PRIu32
                      " bytes; each record counts 56 bytes more): use smaller transactions",
                      where, entry->entry_bytes_max);
    if (error == LEAT_ECONDITION)
        return refuse(CLI_FAILED, error,
                      "%sits next offset is %" PRIu64 ", not that of --if-offset", where,
                      result->detail);
    if (error == LEAT_ECONFLICT)
        return refuse(CLI_FAILED, error,
                      "%sconflicted with other transactions %" PRIu64
                      " times: see leat txn ls, or raise --timeout",
                      where, job->conflicts);
    int exit_code = cli_exit_for(error);
    return refuse(exit_code == CLI_UNKNOWN ? CLI_FAILED : exit_code, error, "%s%s%s", where,
                  leat_error_text(error), cli_advice(error));
}

static void report_json(const struct txn_job *job, const struct leat_txn_part *parts, int count,
                        int error, const char *why)
{
    cJSON *object = cJSON_CreateObject();
    cJSON_AddBoolToObject(object, "committed", true);
    cli_add_number(object, "appended", job->record_count);
    cli_add_number(object, "conflicts", job->conflicts);
    cJSON *logs = cJSON_AddArrayToObject(object, "logs");
    for (int i = 0; i < count; i++) {
        cJSON *one = cJSON_CreateObject();
        cJSON_AddItemToArray(logs, one);
        cli_add_number(one, "log", parts[i].log);
        cJSON_AddStringToObject(one, "name", log_entry(job, parts[i].log)->name);
        cli_add_number(one, "appended", parts[i].record_count);
        if (parts[i].offset == UINT64_MAX)
            continue;
        cli_add_number(one, "first_offset", parts[i].offset);
        cli_add_number(one, "last_offset", parts[i].offset + parts[i].record_count - 1);
    }
    if (error != LEAT_OK)
        cli_add_failure(object, error, why);
    else
        cJSON_AddStringToObject(object, "error", leat_error_name(error));
    cli_put_json(object);
}

static void report_text(const struct txn_job *job, const struct leat_txn_part *parts, int count)
{
    (void)fprintf(stderr, "committed %" PRIu32 " record%s", job->record_count,
                  job->record_count == 1 ? "" : "s");
    for (int i = 0; i < count; i++) {
        if (parts[i].offset != UINT64_MAX)
            (void)fprintf(stderr, ", %s from offset %" PRIu64, log_entry(job, parts[i].log)->name,
                          parts[i].offset);
    }
    (void)fputc('\n', stderr);
}

static int txn_await(const struct txn_job *job)
{
    struct leat_txn_part parts[LEAT_TXN_LOGS];
    char why[256];
    uint64_t deadline_ns = leat_clock_monotonic_ns() + job->timeout_ns;
    int count;
    do
        count = leat_txn_wait(job->client, CLI_SECOND_NS / 10, parts, LEAT_TXN_LOGS);
    while (count == LEAT_EDEADLINE && !cli_interrupted && leat_clock_monotonic_ns() < deadline_ns);
    (void)snprintf(why, sizeof(why),
                   "txn: the transaction is committed, but its records are not readable on this "
                   "node yet (%s): do not repeat it",
                   leat_error_name(count < 0 ? count : LEAT_OK));
    if (job->common->json)
        report_json(job, parts, count, count < 0 ? count : LEAT_OK, why);
    else if (count >= 0 && !job->quiet)
        report_text(job, parts, count);
    return count < 0 ? cli_say(CLI_UNKNOWN, "%s", why) : CLI_OK;
}

static int txn_send(struct txn_job *job)
{
    struct leat_options attach = {.socket = job->common->socket,
                                  .ring_bytes = leat_limits()->ring_bytes_min,
                                  .in_flight_max = 4 * LEAT_TXN_LOGS};
    struct leat_result result;
    while (attach.ring_bytes < job->ring_bytes && attach.ring_bytes < leat_limits()->ring_bytes_max)
        attach.ring_bytes *= 2;
    int rc = cli_attach_within(&attach, job->timeout_ns, &job->client);
    if (rc != LEAT_OK)
        return cli_fail_look(job->common, rc);
    rc = txn_commit(job, &result);
    int exit_code = rc == LEAT_OK ? txn_await(job) : fail_commit(job, rc, &result);
    leat_detach(job->client);
    return exit_code;
}

static int txn_run(struct txn_job *job, const struct cli_list *conditions)
{
    size_t most = leat_limits()->logs_max;
    int exit_code = CLI_OK;
    job->catalogue = calloc(most, sizeof(*job->catalogue));
    job->records = calloc((size_t)RECORDS_MAX, sizeof(*job->records));
    if (!job->catalogue || !job->records)
        return refuse(CLI_FAILED, LEAT_ENOMEM, "out of memory");
    int rc = catalogue_read(job);
    if (rc != LEAT_OK)
        return cli_fail_look(job->common, rc);
    for (unsigned i = 0; i < conditions->count && exit_code == CLI_OK; i++)
        exit_code = condition_take(job, conditions->items[i]);
    if (exit_code == CLI_OK)
        exit_code = input_take(job);
    return exit_code == CLI_OK ? txn_send(job) : exit_code;
}

int cli_txn(int count, char **arguments)
{
    struct cli_common common = {.name = "txn", .help = help};
    struct txn_job job = {.common = &common, .timeout_ns = 10 * CLI_SECOND_NS};
    struct cli_list conditions = {0};
    const struct cli_option options[] = {
        {"if-offset", CLI_LIST, &conditions, NULL},
        {"timeout", CLI_SECONDS, &job.timeout_ns, NULL},
        {"quiet", CLI_FLAG, &job.quiet, NULL},
    };
    int exit_code = cli_read(&common, options, 3, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_operands_at_most(&common, 1, "one FILE");
    if (exit_code == CLI_OK)
        exit_code = txn_run(&job, &conditions);
    for (uint32_t i = 0; i < job.record_count; i++)
        free(job.records[i].bytes);
    free(job.records);
    free(job.catalogue);
    return exit_code;
}
