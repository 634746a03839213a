/* SPDX-License-Identifier: Apache-2.0
 *
 * How the manifest holds what was pending in a log at the cut: the completions of its transactions
 * (BK6), and Kafka's commits that await their markers (BK7).
 */
#include "backup/backup.h"

void backup_add_commit(struct backup_decisions *decisions, int64_t producer, int16_t epoch,
                       uint64_t decision)
{
    decisions->commits =
        backup_grow(decisions->commits, (decisions->count + 1) * sizeof(*decisions->commits));
    decisions->commits[decisions->count++] = (struct leat_stamp){
        .flags = LEAT_STAMP_COMMIT, .producer = producer, .epoch = epoch, .decision = decision};
}

void backup_pending_put(cJSON *object, const struct backup_log *log)
{
    if (log->completion.count > 0) {
        cJSON *completion = cJSON_AddObjectToObject(object, "completion");
        cli_add_number(completion, "records", log->completion.count);
        cli_add_number(completion, "bytes", log->completion.bytes);
        cli_add_number(completion, "crc32c", log->completion.crc);
        cJSON_AddBoolToObject(completion, "shifted", log->completion.is_shifted);
    }
    cJSON *commits = log->decisions.are_known ? cJSON_AddArrayToObject(object, "commits") : NULL;
    for (size_t i = 0; i < log->decisions.count; i++) {
        const struct leat_stamp *stamp = &log->decisions.commits[i];
        cJSON *one = cJSON_CreateObject();
        cJSON_AddItemToArray(commits, one);
        cli_add_number(one, "producer", (uint64_t)stamp->producer);
        cli_add_number(one, "epoch", (uint16_t)stamp->epoch);
        cli_add_number(one, "decision", stamp->decision);
    }
}

bool backup_pending_take(struct backup_log *log, const cJSON *object)
{
    const cJSON *completion = cJSON_GetObjectItemCaseSensitive(object, "completion");
    const cJSON *commits = cJSON_GetObjectItemCaseSensitive(object, "commits"), *item;
    log->decisions.are_known = commits != NULL;
    cJSON_ArrayForEach(item, commits)
    {
        backup_add_commit(&log->decisions, (int64_t)cli_json_number(item, "producer"),
                          (int16_t)cli_json_number(item, "epoch"),
                          cli_json_number(item, "decision"));
    }
    log->completion =
        (struct backup_chunk){.first_offset = log->end_offset,
                              .count = cli_json_number(completion, "records"),
                              .bytes = cli_json_number(completion, "bytes"),
                              .crc = (uint32_t)cli_json_number(completion, "crc32c"),
                              .backup_number = log->backup_number,
                              .is_shifted = cli_json_number(completion, "shifted") != 0};
    return !completion || (log->backup_number != 0 && backup_chunk_is_sane(&log->completion));
}
