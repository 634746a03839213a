/* SPDX-License-Identifier: Apache-2.0
 *
 * leat verify --transactions: reads every log of a running cluster, and reports the transactions
 * whose logs have decided differently.
 *
 * It takes the tails of all logs twice. A tail waits for every part that was prepared before it
 * (TX9). So a transaction that is committed below one first tail is decided below all second tails.
 * Tests: tests/system/topics/test_txn_links.py, tests/compat/test_data.py.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/deadline.h"
#include "client/inspect.h"
#include "dataplane/clock.h"
#include "common/leat_cli.h"
#include "leat/owner.h"
#include "txn/txn_splits.h"

#define POLL_NS 1000000u

static const char help[] =
    "usage: leat verify --transactions [--timeout TIME] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Reads every log through a running node, and lists the transactions that are split. Such a\n"
    "transaction is committed in some logs and not in others, or is aborted although every log\n"
    "voted for it. The exit code is then 5. Trimmed and deleted parts cannot be compared.\n"
    "\n"
    "  --timeout TIME  for each log to answer, and for each read [30s]\n"
    "\n"
    "example:\n"
    "  leat verify --transactions\n";

struct checked_log {
    struct check *check;
    const struct leat_log_entry *entry;
    uint64_t first_tail_pos, end_pos;
    uint64_t begin_pos; /* everything from here on was read; UINT64_MAX: nothing was */
    uint64_t read_pos;
};

struct check {
    const struct cli_common *common;
    struct leat_client *client;
    uint64_t timeout_ns;
    struct leat_log_entry *entries;
    struct checked_log *logs;
    size_t count;
    struct decisions decisions;
    uint64_t incomparable;
    cJSON *splits;
};

/* ---- reading ---- */

/* The client attaches again meanwhile, if it has to. */
static void check_pause(struct check *check)
{
    struct leat_result none;
    (void)leat_wait(check->client, &none, 1, POLL_NS);
}

static int tail_take(struct check *check, uint32_t log_id, uint64_t *ret_position)
{
    uint64_t deadline_ns = leat_clock_monotonic_ns() + check->timeout_ns;
    for (;;) {
        CLIENT_KEEP_DEADLINE(deadline_ns);
        int rc = leat_tail(check->client, log_id, LEAT_ACK_DURABLE, ret_position, NULL);
        if ((rc != LEAT_EAGAIN && rc != LEAT_EDEADLINE && rc != LEAT_ENOLEADER) ||
            leat_clock_monotonic_ns() >= deadline_ns || cli_interrupted)
            return rc;
        check_pause(check);
    }
}

static void frame_take(void *context, uint64_t position, const struct leat_frame *frame,
                       const void *payload)
{
    struct checked_log *log = context;
    if (log->begin_pos == UINT64_MAX)
        log->begin_pos = position;
    log->read_pos = position;
    decisions_take(&log->check->decisions, log->entry->log, position < log->first_tail_pos, frame,
                   payload);
}

static int log_read(struct check *check, struct checked_log *log)
{
    struct leat_reader *reader;
    struct leat_record record;
    int rc = leat_reader_open(check->client, log->entry->log, LEAT_FROM_START, 0, CLIENT_READ_RAW,
                              &reader);
    if (rc != LEAT_OK)
        return rc;
    leat_reader_keep_compressed(reader, LEAT_KEEP_ALL);
    client_reader_observe(reader, frame_take, log);
    client_reader_expect(reader, log->end_pos);
    uint64_t seen_pos = 0, moved_ns = leat_clock_monotonic_ns();
    while (rc == LEAT_OK && log->read_pos < log->end_pos && !cli_interrupted) {
        rc = leat_reader_next(reader, &record);
        if (rc == LEAT_EAGAIN)
            break;
        if (rc == LEAT_ETRIMMED)
            log->begin_pos = UINT64_MAX;
        if (rc != LEAT_ENONODE && rc != LEAT_EVERIFYING && rc != LEAT_ETRIMMED)
            continue;
        if (seen_pos != log->read_pos)
            moved_ns = leat_clock_monotonic_ns();
        seen_pos = log->read_pos;
        if (leat_clock_monotonic_ns() - moved_ns < check->timeout_ns) {
            check_pause(check);
            rc = LEAT_OK;
        }
    }
    leat_reader_close(reader);
    return rc == LEAT_EAGAIN ? LEAT_OK : rc;
}

/* A log that is deleted meanwhile counts as not read. */
static int logs_read(struct check *check)
{
    for (unsigned round = 0; round < 3; round++) {
        for (struct checked_log *log = check->logs; log < check->logs + check->count; log++) {
            uint32_t id = log->entry->log;
            int rc = id == 0      ? LEAT_OK
                     : round == 0 ? tail_take(check, id, &log->first_tail_pos)
                     : round == 1 ? tail_take(check, id, &log->end_pos)
                                  : log_read(check, log);
            if (cli_interrupted)
                return cli_say(CLI_INTERRUPTED, "verify: interrupted");
            if (rc == LEAT_ENOLOG)
                log->begin_pos = UINT64_MAX;
            else if (rc != LEAT_OK)
                return cli_fail(CLI_FAILED, rc, "verify: cannot read log %s: %s%s",
                                log->entry->name, leat_error_text(rc),
                                rc == LEAT_EDEADLINE || rc == LEAT_ENOLEADER
                                    ? " (see 'leat health' and 'leat txn ls')"
                                    : cli_advice(rc));
        }
    }
    if (check->decisions.lacks_memory)
        return cli_fail(CLI_FAILED, LEAT_ENOMEM, "verify: out of memory");
    return CLI_OK;
}

/* ---- judging ---- */

static const struct checked_log *log_find(const struct check *check, uint32_t log_id)
{
    for (size_t i = 0; i < check->count; i++) {
        if (check->logs[i].entry->log == log_id)
            return &check->logs[i];
    }
    return NULL;
}

/* The log was read from before the part on, and has no trace of it. A forced recovery does that. */
static bool is_missing(const struct check *check, const struct decided_txn *txn,
                       const struct decided_part *part)
{
    const struct checked_log *log = log_find(check, part->log_id);
    return part->decision == PART_UNSEEN && txn->is_due && log && log->begin_pos <= part->began_pos;
}

static const char *part_view(void *context, const struct decided_txn *txn,
                             const struct decided_part *part, bool *ret_is_missing)
{
    const struct checked_log *log = log_find(context, part->log_id);
    *ret_is_missing = is_missing(context, txn, part);
    return log ? log->entry->name : "";
}

static void txn_judge(void *context, const struct decided_txn *txn)
{
    struct check *check = context;
    unsigned committed = decided_count(txn, PART_COMMITTED),
             aborted = decided_count(txn, PART_ABORTED),
             lacking = aborted + decided_count(txn, PART_REFUSED);
    for (unsigned i = 0; i < txn->count; i++)
        lacking += is_missing(check, txn, &txn->parts[i]);
    /* Only a log that has voted yes aborts, and all yes votes are a commit. */
    if ((committed > 0 && lacking > 0) || (txn->is_whole && aborted == txn->count))
        cJSON_AddItemToArray(check->splits, split_describe(txn, part_view, check));
    else if (txn->is_due)
        check->incomparable++;
    else
        check->decisions.agreed += committed == 0 && lacking > 0;
}

static int check_report(struct check *check)
{
    const cJSON *split;
    cJSON *object = cJSON_CreateObject();
    check->splits = cJSON_AddArrayToObject(object, "split");
    if (!check->splits) {
        cJSON_Delete(object);
        return cli_fail(CLI_FAILED, LEAT_ENOMEM, "verify: out of memory");
    }
    decisions_end(&check->decisions, txn_judge, check);
    int splits = cJSON_GetArraySize(check->splits);
    cli_add_number(object, "agreed", check->decisions.agreed);
    cli_add_number(object, "not_compared", check->incomparable);
    if (check->common->json) {
        cli_put_json(object);
        return splits > 0 ? CLI_DAMAGE : CLI_OK;
    }
    cJSON_ArrayForEach(split, check->splits)
    {
        split_print(split,
                    " (if leat restore has run since, the log may have them as plain records)");
    }
    printf("transactions: %d split, %" PRIu64 " decided alike in all logs", splits,
           check->decisions.agreed);
    if (check->incomparable > 0)
        printf(", %" PRIu64 " partly trimmed or deleted", check->incomparable);
    putchar('\n');
    cJSON_Delete(object);
    return splits > 0 ? CLI_DAMAGE : CLI_OK;
}

static int catalogue_sync(const struct check *check)
{
    CLIENT_KEEP_DEADLINE(cli_deadline_ns(check->common));
    return leat_logs_sync(check->common->socket);
}

static int check_run(struct check *check)
{
    size_t most = leat_limits()->logs_max;
    check->entries = calloc(most, sizeof(*check->entries));
    check->logs = calloc(most, sizeof(*check->logs));
    if (!check->entries || !check->logs)
        return cli_fail(CLI_FAILED, LEAT_ENOMEM, "verify: out of memory");
    int exit_code = cli_attach(check->common, &check->client);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = catalogue_sync(check);
    if (rc == LEAT_EDEADLINE && cli_timeout_cause(check->common, rc))
        rc = LEAT_ENOLEADER;
    if (rc == LEAT_OK)
        rc = leat_logs(check->common->socket, check->entries, most, &check->count);
    if (rc != LEAT_OK)
        return cli_fail_look(check->common, rc);
    for (size_t i = 0; i < check->count; i++)
        check->logs[i] = (struct checked_log){
            .check = check, .entry = &check->entries[i], .begin_pos = UINT64_MAX};
    exit_code = logs_read(check);
    return exit_code == CLI_OK ? check_report(check) : exit_code;
}

int cli_verify_transactions(int count, char **arguments)
{
    struct cli_common common = {.name = "verify", .help = help};
    struct check check = {.common = &common, .timeout_ns = 30 * CLI_SECOND_NS};
    bool is_asked = false;
    const struct cli_option options[] = {
        {"transactions", CLI_FLAG, &is_asked, NULL},
        {"timeout", CLI_SECONDS, &check.timeout_ns, NULL},
    };
    int exit_code = cli_read(&common, options, 2, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_operands_at_most(&common, 0, "no DIR with --transactions, which asks a node");
    if (exit_code == CLI_OK)
        exit_code = check_run(&check);
    decisions_end(&check.decisions, NULL, NULL);
    leat_detach(check.client);
    free(check.logs);
    free(check.entries);
    return exit_code;
}
