/* SPDX-License-Identifier: Apache-2.0
 *
 * See txn_splits.h.
 */
#include "txn/txn_splits.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/inspect.h"

cJSON *split_describe(const struct decided_txn *txn, split_part_view *view, void *context)
{
    static const char *const decisions[] = {"unknown", "prepared", "refused", "committed",
                                            "aborted"};
    char client[LEAT_UUID_TEXT_BYTES], id[64];
    leat_uuid_format(&txn->name.client, client);
    (void)snprintf(id, sizeof(id), "%s/%" PRIu64, client, txn->name.number);
    cJSON *split = cJSON_CreateObject();
    cJSON_AddStringToObject(split, "id", id);
    cli_add_number(split, "time_ns", txn->time_ns);
    cJSON *parts = cJSON_AddArrayToObject(split, "logs");
    for (const struct decided_part *part = txn->parts; part < txn->parts + txn->count; part++) {
        bool is_missing = false;
        cJSON *one = cJSON_CreateObject();
        cJSON_AddItemToArray(parts, one);
        cli_add_number(one, "log", part->log_id);
        cJSON_AddStringToObject(one, "name", view(context, txn, part, &is_missing));
        cJSON_AddStringToObject(one, "decision",
                                is_missing ? "missing" : decisions[part->decision]);
        cli_add_number(one, "records", part->record_count);
        if (part->decision == PART_COMMITTED)
            cli_add_number(one, "first_offset", part->first_offset);
    }
    return split;
}

void split_print(const cJSON *split, const char *if_missing)
{
    char date[32];
    const cJSON *part;
    printf("transaction %s of %s is split:\n", cli_json_string(split, "id"),
           cli_date_text(cli_json_number(split, "time_ns"), date));
    cJSON_ArrayForEach(part, cJSON_GetObjectItemCaseSensitive(split, "logs"))
    {
        uint64_t records = cli_json_number(part, "records");
        printf("  log %" PRIu64 " (%s): %s, %" PRIu64 " record%s", cli_json_number(part, "log"),
               cli_json_string(part, "name")[0] ? cli_json_string(part, "name") : "deleted",
               cli_json_string(part, "decision"), records, records == 1 ? "" : "s");
        if (cJSON_HasObjectItem(part, "first_offset") && records > 0)
            printf(" from offset %" PRIu64, cli_json_number(part, "first_offset"));
        if (strcmp(cli_json_string(part, "decision"), "missing") == 0)
            (void)fputs(if_missing, stdout);
        putchar('\n');
    }
}

/* ---- before a forced recovery ---- */

struct foresight {
    struct planned_log *logs, *reading;
    size_t count;
    struct decisions decisions;
    cJSON *splits;
    uint64_t unknown;
};

static int id_compare(const void *id, const void *log)
{
    uint32_t left = *(const uint32_t *)id, right = ((const struct planned_log *)log)->id;
    return (left > right) - (left < right);
}

static struct planned_log *log_find(const struct foresight *foresight, uint32_t id)
{
    return bsearch(&id, foresight->logs, foresight->count, sizeof(*foresight->logs), id_compare);
}

static bool copy_begin(void *context, uint32_t id, struct leat_digest_range *ret_range)
{
    struct foresight *foresight = context;
    foresight->reading = id != 0 ? log_find(foresight, id) : NULL;
    *ret_range = (struct leat_digest_range){0};
    return foresight->reading != NULL;
}

static void frame_take(void *context, uint64_t position, const struct leat_frame *frame,
                       const void *payload)
{
    struct foresight *foresight = context;
    if (foresight->reading->begin_pos == UINT64_MAX)
        foresight->reading->begin_pos = position;
    decisions_take(&foresight->decisions, foresight->reading->id, true, frame, payload);
}

/* The plan has chosen among the damaged copies too, which end where their frames do. */
static void copy_end(void *context, const struct leat_digest *digest, int error, const char *why)
{
    (void)context, (void)digest, (void)error, (void)why;
}

/* This node's copy shows no reason why the log would have the part's records. A part that is only
 * prepared commits if the others still know of it. */
static bool part_is_lacking(const struct decided_txn *txn, const struct decided_part *part,
                            const struct planned_log *log)
{
    if (!log || log->copy == PLANNED_WHOLE)
        return false;
    if (log->copy == PLANNED_EMPTY)
        return true;
    bool is_trimmed = log->begin_pos != UINT64_MAX && log->begin_pos > part->began_pos;
    return part->decision == PART_UNSEEN ? !is_trimmed
                                         : part->decision == PART_PREPARED && txn->is_forgotten;
}

static const char *part_view(void *context, const struct decided_txn *txn,
                             const struct decided_part *part, bool *ret_is_missing)
{
    const struct planned_log *log = log_find(context, part->log_id);
    *ret_is_missing = part_is_lacking(txn, part, log) && log->copy != PLANNED_ELSEWHERE;
    return log ? log->name : "";
}

static void txn_judge(void *context, const struct decided_txn *txn)
{
    struct foresight *foresight = context;
    bool is_split = false, is_unknown = false;
    for (const struct decided_part *part = txn->parts; part < txn->parts + txn->count; part++) {
        const struct planned_log *log = log_find(foresight, part->log_id);
        if (!txn->is_due || !part_is_lacking(txn, part, log))
            continue;
        is_unknown |= log->copy == PLANNED_ELSEWHERE;
        is_split |= log->copy != PLANNED_ELSEWHERE;
    }
    if (is_split)
        cJSON_AddItemToArray(foresight->splits, split_describe(txn, part_view, foresight));
    foresight->unknown += is_unknown && !is_split;
}

int splits_foresee(const char *data_dir, struct planned_log *logs, size_t count, cJSON *splits,
                   uint64_t *ret_unknown, char *error, unsigned error_bytes)
{
    struct foresight foresight = {.logs = logs, .count = count, .splits = splits};
    const struct leat_verification reading = {&foresight, copy_begin, copy_end, frame_take};
    for (size_t i = 0; i < count; i++)
        logs[i].begin_pos = UINT64_MAX;
    int rc = leat_verify(data_dir, &reading, error, error_bytes);
    if (rc == LEAT_OK && foresight.decisions.lacks_memory) {
        (void)snprintf(error, error_bytes, "out of memory");
        rc = LEAT_ENOMEM;
    }
    decisions_end(&foresight.decisions, rc == LEAT_OK ? txn_judge : NULL, &foresight);
    if (rc == LEAT_OK)
        *ret_unknown = foresight.unknown;
    return rc;
}
