/* SPDX-License-Identifier: Apache-2.0
 *
 * The summary and the errors of leat append. See leat_append.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "records/leat_append.h"
#include "service/commands.h"

_Static_assert(LEAT_BATCH_RECORDS == 1024, "as explain_too_big() says");

/* `why` is empty when all went well. */
static void report_json(const struct append_run *run, double seconds, const char *why)
{
    int error = run->error != LEAT_OK  ? run->error
                : run->input.broken[0] ? LEAT_EIO
                : run->given_up > 0    ? LEAT_EDEADLINE
                                       : LEAT_OK;
    cJSON *object = cJSON_CreateObject();
    cli_add_number(object, "appended", run->done);
    if (run->done > 0 && run->first_offset != UINT64_MAX)
        cli_add_number(object, "first_offset", run->first_offset);
    if (run->done > 0 && run->lost == 0 && run->last_offset != UINT64_MAX)
        cli_add_number(object, "last_offset", run->last_offset);
    if (run->topic)
        append_partitions_json(run, object);
    cJSON_AddNumberToObject(object, "seconds", seconds);
    cli_add_number(object, "refused", run->refused);
    cli_add_number(object, "unknown", run->unknown);
    if (run->lost > 0) {
        cli_add_number(object, "lost", run->lost);
        cli_add_number(object, "lost_from", run->lost_from);
    }
    if (why[0])
        cli_add_failure(object, error, why);
    else
        cJSON_AddStringToObject(object, "error", leat_error_name(error));
    cli_put_json(object);
}

static void report_done(const struct append_run *run, double seconds)
{
    fprintf(stderr, "appended %" PRIu64 " records in %.3f s, %.0f/s", run->done, seconds,
            seconds > 0 ? (double)run->done / seconds : 0.0);
    bool first = run->first_offset != UINT64_MAX, last = run->last_offset != UINT64_MAX;
    if (first)
        fprintf(stderr, ", offsets %" PRIu64, run->first_offset);
    if (last)
        fprintf(stderr, first ? " to %" PRIu64 : ", offsets up to %" PRIu64, run->last_offset);
    fputs(first && !last ? " and up\n" : "\n", stderr);
}

/* A batch that did not fit was left open. */
static void explain_too_big(struct append_run *run, char *text, size_t text_bytes)
{
    struct cli_input *input = &run->input;
    char record[96], line[32] = "the record";
    bool exact = cli_input_measure(input);
    if (input->cut == CLI_LINES)
        snprintf(line, sizeof(line), "line %" PRIu64, input->record_count);
    snprintf(record, sizeof(record), "%s has %s%" PRIu64 " bytes", line, exact ? "" : "at least ",
             input->last_bytes);
    if (run->batch_open > LEAT_BATCH_RECORDS)
        snprintf(text, text_bytes, "a batch holds at most 1024 records: use --batch N");
    else if (run->entry_bytes_max + RING_RECORD > run->ring_bytes)
        snprintf(text, text_bytes,
                 "%s; the record or batch is larger than the log's largest entry (%zu bytes) or "
                 "the client's ring (%zu bytes: see quotas.memory)",
                 record, run->entry_bytes_max, run->ring_bytes - RING_RECORD);
    else if (append_is_keyed(run) && run->batch_open <= 1)
        snprintf(text, text_bytes,
                 "%s; with its key, its headers and their lengths it is larger than the log's "
                 "largest entry (%zu bytes)",
                 record, run->entry_bytes_max);
    else if (run->batch_open > 1 && input->last_bytes <= run->entry_bytes_max)
        snprintf(text, text_bytes,
                 "with it the batch is larger than the log's largest entry (%zu bytes; each record "
                 "after the first counts 48 bytes more): use smaller batches",
                 run->entry_bytes_max);
    else
        snprintf(
            text, text_bytes,
            "%s and is larger than the log's largest entry (%zu bytes): split it, or use a log "
            "created with a higher --largest-entry",
            record, run->entry_bytes_max);
}

static void explain_error(struct append_run *run, const struct cli_common *common)
{
    char *text = run->explanation;
    size_t bytes = sizeof(run->explanation);
    const char *error = leat_error_text(run->error), *cause = cli_timeout_cause(common, run->error);
    const char *refusal = cli_service_refusal(common, run->log, run->error);
    if (refusal)
        snprintf(text, bytes, "%s", refusal);
    else if (run->error == LEAT_ETOOBIG)
        explain_too_big(run, text, bytes);
    else if (run->error == LEAT_ECONDITION)
        snprintf(text, bytes, "%s (it is %" PRIu64 ")", error, run->error_detail);
    else if (run->error == LEAT_EFENCEDOUT)
        snprintf(text, bytes, "%s (its epoch is %" PRIu64 ")", error, run->error_detail);
    else if (run->error == LEAT_ENOSESSION && run->acked && run->done > 0)
        snprintf(text, bytes,
                 "%s (if a majority lost its memory, records counted as appended may be lost: "
                 "check with leat tail)",
                 error);
    else if (cause || cli_advice(run->error)[0])
        snprintf(text, bytes, cause ? "%s (%s)" : "%s%s", error,
                 cause ? cause : cli_advice(run->error));
    else
        snprintf(text, bytes, "%s", error);
}

/* One line has it all; it is empty when all went well. */
static void failure_text(const struct append_run *run, char *text, size_t text_bytes)
{
    char cause[768], lost[128] = "";
    text[0] = 0;
    if (run->error == LEAT_OK && !run->input.broken[0] && run->given_up == 0)
        return;
    if (run->error != LEAT_OK)
        snprintf(cause, sizeof(cause), "record %" PRIu64 " of the input: %s", run->error_record,
                 run->explanation);
    else
        snprintf(cause, sizeof(cause), "%s",
                 run->input.broken[0] ? run->input.broken : "interrupted");
    if (run->lost > 0)
        snprintf(lost, sizeof(lost),
                 ", %" PRIu64 " acknowledged and lost, from record %" PRIu64 " of the input on",
                 run->lost, run->lost_from);
    snprintf(text, text_bytes,
             "%s; %" PRIu64 " appended, %" PRIu64 " certainly not appended, %" PRIu64 " unknown%s",
             cause, run->done, run->refused, run->unknown, lost);
}

int append_report(struct append_run *run, const struct cli_common *common)
{
    char why[1280];
    double seconds = (double)(leat_clock_monotonic_ns() - run->begin_ns) / 1e9;
    explain_error(run, common);
    failure_text(run, why, sizeof(why));
    if (run->json)
        report_json(run, seconds, why);
    if (!run->quiet && isatty(STDERR_FILENO))
        fputs("\r\033[K", stderr); /* the progress */
    if (run->error != LEAT_OK || run->input.broken[0])
        return cli_say(run->unknown > 0 ? CLI_UNKNOWN : CLI_FAILED, "%s", why);
    if (run->given_up > 0)
        return cli_say(CLI_INTERRUPTED, "%s", why);
    if (!run->quiet && !run->json)
        report_done(run, seconds);
    return cli_interrupted ? CLI_INTERRUPTED : CLI_OK;
}
