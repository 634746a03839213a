/* SPDX-License-Identifier: Apache-2.0
 *
 * leat replica export and leat replica rebuild: one replica in a stopped node's data directory.
 * Tests: tests/system/storage/test_divergence.py.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/layout/keyed.h"
#include "base/layout/records.h"
#include "client/expansion.h"
#include "client/stamp.h"
#include "storage/inspect.h"
#include "topic/leat_topic.h"

static const char export_help[] =
    "usage: leat replica export LOG DIR [--from OFFSET] [--json | --length-prefix] "
    "[--values-only]\n"
    "\n"
    "Prints the records of LOG in the data directory DIR of a stopped node, as leat tail does.\n"
    "Use it to save the records of a diverged replica before you rebuild it. The last records\n"
    "may never have been committed. Without --json, it fails at a record that it cannot print "
    "whole.\n"
    "\n"
    "  --from OFFSET    skip the records below this offset\n"
    "  --json           print every field of each record, for leat append --from-json\n"
    "  --length-prefix  print a 4-byte length before each record\n" CLI_VALUES_HELP "\n"
    "example:\n"
    "  leat replica export orders data/node2 --json >orders.node2\n";

static const char rebuild_help[] =
    "usage: leat replica rebuild LOG DIR [--json]\n"
    "\n"
    "Resolves a replica that leat status shows as DIVERGED. Such a replica holds committed\n"
    "records that its leader lacks. Stop the node, save the records with leat replica export, run\n"
    "this command, and start the node. The node moves the replica's files to DIR/w*/kept-*, and\n"
    "copies the log from its leader. Delete the kept files when you no longer need them.\n"
    "\n"
    "example:\n"
    "  leat replica rebuild orders data/node2\n";

/* ---- operands ---- */

struct lookup {
    const char *name;
    uint64_t log_id; /* UINT64_MAX: not found */
};

/* A name can be used again after a deletion. The last finding is the newest log. */
static void lookup_name(void *context, const struct leat_finding *finding)
{
    struct lookup *lookup = context;
    uint64_t log_id = 0;
    bool matches = false;
    for (unsigned i = 0; i < finding->field_count; i++) {
        const struct leat_field *field = &finding->fields[i];
        if (strcmp(field->name, "log") == 0)
            log_id = field->number;
        else if (strcmp(field->name, "name") == 0)
            matches = strcmp(field->text, lookup->name) == 0;
    }
    if (matches)
        lookup->log_id = log_id;
}

static int replica_fail(const struct cli_common *common, int rc, const char *error)
{
    return cli_fail(cli_exit_for(rc) == CLI_DAMAGE ? CLI_DAMAGE : CLI_FAILED, rc, "%s: %s",
                    common->name, error[0] ? error : leat_error_text(rc));
}

static int replica_operands(const struct cli_common *common, uint32_t *ret_log)
{
    char error[512] = "";
    if (common->operand_count > 2)
        return cli_operands_at_most(common, 2, "LOG and DIR");
    if (common->operand_count < 2)
        return cli_usage(common, "an argument is missing, expected LOG and DIR");
    const char *directory = common->operands[1];
    struct lookup lookup = {.name = common->operands[0], .log_id = UINT64_MAX};
    int rc = LEAT_OK;
    if (!cli_number(lookup.name, UINT32_MAX, &lookup.log_id))
        rc = leat_inspect(directory, LEAT_INSPECT_LOGS, lookup_name, &lookup, NULL, error,
                          sizeof(error));
    if (lookup.log_id == UINT64_MAX && rc != LEAT_OK)
        return replica_fail(common, rc, error);
    if (lookup.log_id == UINT64_MAX)
        return cli_fail(CLI_FAILED, LEAT_ENOLOG,
                        "%s: %s holds no log %s (leat inspect DIR --logs lists them)", common->name,
                        directory, lookup.name);
    *ret_log = (uint32_t)lookup.log_id;
    cli_about_log = *ret_log;
    return CLI_OK;
}

/* ---- export: verdicts (leat/owner.h) ---- */

struct verdict {
    bool is_of_split; /* else of a transaction of `producer` */
    int64_t producer;
    uint64_t offset;
    bool counts;
};

struct exporting {
    uint64_t from_offset;
    struct cli_output output;
    struct verdict *verdicts;
    size_t verdict_count;
    bool lacks_memory, is_refused;
    struct leat_decompressor decompressor;
    int error; /* of the last compressed batch that could not be expanded */
    uint64_t error_offset;
};

/* The first record stands for all (PK3). */
static struct leat_stamp stamp_of(const struct leat_frame *frame, const void *payload)
{
    struct leat_records records;
    struct leat_part part = {0};
    if (leat_frame_type(frame) != LEAT_FRAME_RECORD ||
        !(frame->type_flags & LEAT_FRAME_FLAG_PROVISIONAL))
        return (struct leat_stamp){0};
    leat_records_begin(&records, frame, payload);
    (void)leat_records_next(&records, &part);
    return stamp_parse(part.bytes, part.length_bytes);
}

static void verdict_note(void *context, uint64_t position, const struct leat_frame *frame,
                         const void *payload)
{
    struct exporting *job = context;
    const struct leat_stamp stamp = stamp_of(frame, payload);
    const size_t count = job->verdict_count;
    const bool is_of_split = !(stamp.flags & STAMP_ENDS_TXN);
    (void)position;
    if (!(stamp.flags & (STAMP_MARKER | LEAT_STAMP_LAST)) || frame->offset < job->from_offset)
        return;
    struct verdict *all = (count & (count - 1)) != 0
                              ? job->verdicts
                              : reallocarray(job->verdicts, 2 * count + 1, sizeof(*all));
    job->lacks_memory |= !all;
    if (!all)
        return;
    job->verdicts = all;
    all[job->verdict_count++] =
        (struct verdict){is_of_split, is_of_split ? 0 : stamp.producer, frame->offset,
                         !(stamp.flags & (LEAT_STAMP_ABORT | LEAT_STAMP_VOID))};
}

static int verdict_compare(const void *one, const void *other)
{
    const struct verdict *a = one, *b = other;
    if (a->is_of_split != b->is_of_split)
        return a->is_of_split - b->is_of_split;
    if (a->producer != b->producer)
        return a->producer < b->producer ? -1 : 1;
    return (a->offset > b->offset) - (a->offset < b->offset);
}

/* By the next verdict. A record that has none yet is kept, like any uncommitted one. */
static bool is_withdrawn(const struct exporting *job, struct verdict record)
{
    size_t low = 0, high = job->verdict_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (verdict_compare(&job->verdicts[middle], &record) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low < job->verdict_count && job->verdicts[low].is_of_split == record.is_of_split &&
           job->verdicts[low].producer == record.producer && !job->verdicts[low].counts;
}

static bool frame_counts(const struct exporting *job, const struct leat_frame *frame,
                         const void *payload)
{
    const struct leat_stamp stamp = stamp_of(frame, payload);
    const struct verdict of_txn = {.producer = stamp.producer, .offset = frame->offset};
    const struct verdict of_split = {.is_of_split = true, .offset = frame->offset};
    return !(stamp.flags & STAMP_MARKER) &&
           !((stamp.flags & LEAT_STAMP_TXN) && is_withdrawn(job, of_txn)) &&
           !((stamp.flags & LEAT_STAMP_SPLIT) && !(stamp.flags & LEAT_STAMP_LAST) &&
             is_withdrawn(job, of_split));
}

/* ---- export ---- */

/* False: it is a filler (CP4). */
static bool message_of(const uint8_t *record, size_t bytes, bool is_keyed,
                       struct leat_envelope *ret_message)
{
    static struct leat_header headers[LEAT_MESSAGE_HEADERS];
    const struct leat_keyed_prefix prefix =
        is_keyed ? leat_keyed_parse(record, bytes) : (struct leat_keyed_prefix){0};
    struct leat_envelope message = {
        .flags = (prefix.flags & LEAT_KEYED_NULL ? LEAT_ENVELOPE_NULL : 0) |
                 (prefix.flags & LEAT_KEYED_TIMED ? LEAT_ENVELOPE_TIMED : 0),
        .key = prefix.flags & LEAT_KEYED_HAS_KEY ? record + sizeof(prefix) : NULL,
        .key_length = prefix.key_bytes,
        .value = record + prefix.value_at,
        .value_length = bytes - prefix.value_at,
        .headers = headers,
        .header_count = prefix.header_count};
    size_t at = sizeof(prefix) + prefix.key_bytes;
    for (unsigned i = 0; i < prefix.header_count; i++) {
        struct leat_keyed_header lengths;
        memcpy(&lengths, record + at, sizeof(lengths));
        const char *name = (const char *)record + at + sizeof(lengths);
        headers[i] = (struct leat_header){name, lengths.name_bytes, name + lengths.name_bytes,
                                          lengths.value_bytes};
        at += sizeof(lengths) + lengths.name_bytes + lengths.value_bytes;
    }
    for (unsigned i = 0; i < prefix.header_count && (prefix.flags & LEAT_KEYED_NULL_HEADERS); i++) {
        if (headers[i].value_length == 0 && (record[at + i / 8] >> i % 8 & 1))
            headers[i].value = NULL;
    }
    if (prefix.flags & LEAT_KEYED_TIMED)
        memcpy(&message.create_time_ns, record + prefix.value_at - sizeof(int64_t),
               sizeof(int64_t));
    *ret_message = message;
    return !(prefix.flags & LEAT_KEYED_FILLER);
}

static void export_frame(void *context, uint64_t position, const struct leat_frame *frame,
                         const void *payload)
{
    struct exporting *job = context;
    struct expansion *expansion = NULL;
    struct leat_records records;
    struct leat_part part;
    uint64_t end_offset = frame->offset + leat_frame_records(frame);
    if (leat_frame_type(frame) != LEAT_FRAME_RECORD || end_offset <= job->from_offset ||
        job->is_refused || !frame_counts(job, frame, payload))
        return;
    int rc = frame->type_flags & LEAT_FRAME_FLAG_COMPRESSED
                 ? expansion_open(&job->decompressor, frame, payload, UINT32_MAX, &expansion)
                 : LEAT_OK;
    if (rc != LEAT_OK) {
        job->error = rc;
        job->error_offset = frame->offset;
        return;
    }
    leat_records_begin(&records, frame, payload);
    for (uint64_t offset = frame->offset; offset < end_offset && !job->is_refused; offset++) {
        const struct leat_record record = {
            .offset = offset, .position = position, .time_ns = frame->time_ns};
        struct leat_envelope message;
        if (expansion)
            part = expansion_next(expansion);
        else
            (void)leat_records_next(&records, &part);
        if (offset >= job->from_offset &&
            message_of(part.bytes, part.length_bytes, frame->type_flags & LEAT_FRAME_FLAG_KEYED,
                       &message))
            job->is_refused = !cli_put_message(&job->output, &record, &message, CLI_NO_PARTITION);
    }
    expansion_close(expansion);
}

static void frame_survey(void *context, uint64_t position, const struct leat_frame *frame,
                         const void *payload)
{
    struct exporting *job = context;
    uint64_t start = leat_frame_type(frame) == LEAT_FRAME_TRIM ? frame->sequence
                     : leat_frame_type(frame) == LEAT_FRAME_BASE
                         ? leat_base_parts(payload).start_offset
                         : 0;
    if (job->from_offset < start) /* deleted records are left out (TR1) */
        job->from_offset = start;
    verdict_note(context, position, frame, payload);
}

/* The first walk finds the start offset and the verdicts. The second reports any damage, after the
 * intact records. */
static int export_run(const struct cli_common *common, uint32_t log, struct exporting *job)
{
    char error[512] = "";
    int rc = leat_replica_walk(common->operands[1], log, frame_survey, job, error, sizeof(error));
    if (job->lacks_memory)
        return replica_fail(common, LEAT_ENOMEM, "");
    if (rc == LEAT_EINUSE)
        return replica_fail(common, rc, error);
    if (job->verdicts)
        qsort(job->verdicts, job->verdict_count, sizeof(*job->verdicts), verdict_compare);
    int second =
        leat_replica_walk(common->operands[1], log, export_frame, job, error, sizeof(error));
    if (job->is_refused)
        return CLI_FAILED;
    if (rc != LEAT_OK || second != LEAT_OK)
        return replica_fail(common, second != LEAT_OK ? second : rc, error);
    if (job->error != LEAT_OK)
        return cli_fail(CLI_DAMAGE, job->error,
                        "replica export: left out the batch at offset %" PRIu64 ": %s",
                        job->error_offset, leat_error_text(job->error));
    return CLI_OK;
}

int cli_replica_export(int count, char **arguments)
{
    struct cli_common common = {.name = "replica export", .help = export_help, .offline = true};
    struct exporting job = {0};
    bool has_prefix = false, values_only = false;
    const struct cli_option options[] = {
        {"from", CLI_NUMBER, &job.from_offset, NULL},
        {"length-prefix", CLI_FLAG, &has_prefix, NULL},
        {"values-only", CLI_FLAG, &values_only, NULL},
    };
    uint32_t log = 0;
    int exit_code = cli_read(&common, options, 3, count, arguments);
    if (common.done)
        return exit_code;
    if (common.json && (has_prefix || values_only))
        return cli_usage(&common, "--json takes neither --length-prefix nor --values-only");
    job.output = (struct cli_output){.form = common.json  ? CLI_FORM_JSON
                                             : has_prefix ? CLI_FORM_LENGTH_PREFIX
                                                          : CLI_FORM_RAW,
                                     .keeps_all = !values_only};
    exit_code = replica_operands(&common, &log);
    if (exit_code == CLI_OK)
        exit_code = export_run(&common, log, &job);
    leat_decompressor_release(&job.decompressor);
    free(job.verdicts);
    return exit_code;
}

/* ---- rebuild ---- */

int cli_replica_rebuild(int count, char **arguments)
{
    struct cli_common common = {.name = "replica rebuild", .help = rebuild_help, .offline = true};
    char text[512] = "";
    uint32_t log = 0;
    int exit_code = cli_read(&common, NULL, 0, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = replica_operands(&common, &log);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = leat_replica_rebuild(common.operands[1], log, text, sizeof(text));
    if (rc != LEAT_OK)
        return replica_fail(&common, rc, text);
    snprintf(text, sizeof(text), "log %" PRIu32 " will be rebuilt when the node starts", log);
    return cli_operated(&common, LEAT_OK, text);
}
