/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds a partition's first offset after each trim. The oldest segment may lie in an object store
 * that is down, so only a request for that offset waits for this.
 *
 * The state can have a higher start than the log: DeleteRecords has failed halfway, or ran below
 * feature level 8 or at a gateway of 0.6.0. The owner then trims the log (KF8).
 */
#include "partition/owner.h"

#define RETRY_MS           1000
#define START_OFFSET_LEVEL 8

static int segments_trim(uint32_t log, uint64_t last_offset)
{
    struct leat_reader *reader = NULL;
    struct leat_record record;
    struct leat_log_info info;
    int rc = leat_reader_open(kafka.client, log, LEAT_FROM_OFFSET, last_offset,
                              LEAT_ACK_DURABLE | LEAT_READ_UNCOMMITTED, &reader);
    if (rc == LEAT_OK) {
        leat_reader_keep_compressed(reader, LEAT_KEEP_ALL);
        rc = leat_reader_wait(reader, kafka_timeout_ns(), &record);
    }
    leat_reader_close(reader);
    if (rc == LEAT_OK)
        rc = leat_log_info(kafka.client, log, &info);
    if (rc == LEAT_OK && record.position >= info.begin_position + info.segment_bytes)
        rc = leat_trim(gateway_socket(), log, record.position, NULL, 0);
    return rc == LEAT_ETRIMMED ? LEAT_OK : rc;
}

int deletion_apply(void *context)
{
    const struct record_deletion *deletion = context;
    uint32_t log = deletion->partition->log;
    /* Only a compaction may free the segments of a compacted partition (CP1). */
    int rc = deletion->partition->topic->info.flags & LEAT_TOPIC_COMPACTED
                 ? LEAT_OK
                 : segments_trim(log, deletion->offset - 1);
    return rc == LEAT_OK && cluster.feature_level >= START_OFFSET_LEVEL
               ? leat_trim(gateway_socket(), log, deletion->offset | LEAT_TRIM_OFFSET, NULL, 0)
               : rc;
}

static void start_compare(struct owner *owner, const struct leat_log_info *info)
{
    const struct partition_row row = state_partition(&kafka.state, owner->partition->key);
    bool is_owed =
        cluster.feature_level >= START_OFFSET_LEVEL && row.start > (int64_t)info->start_offset &&
        row.history == (int64_t)info->history && !owner->partition->placement.is_restoring;
    owner->owed = (struct record_deletion){owner->partition, is_owed ? (uint64_t)row.start : 0};
    owner->was_trimmed = is_owed || info->begin_position != owner->begin_position ||
                         (int64_t)info->start_offset > owner->trimmed;
    kafka.has_worked |= owner->was_trimmed;
}

bool partition_knows_start(void *argument)
{
    const struct partition *partition = argument;
    struct owner *owner = owner_of(partition);
    struct leat_log_info info;
    if (owner && !owner->was_trimmed &&
        leat_log_info(kafka.client, partition->log, &info) == LEAT_OK)
        start_compare(owner, &info);
    return !owner || !owner->was_trimmed || owner->start_is_lost; /* a Fetch reports the loss */
}

static int start_find(void *context)
{
    struct owner *owner = context;
    const struct partition *partition = owner->partition;
    struct leat_log_info info;
    uint64_t offset;
    int rc = owner->owed.offset > 0 ? deletion_apply(&owner->owed) : LEAT_OK;
    owner->owed.offset = 0;
    if (rc == LEAT_OK)
        rc = leat_log_info(kafka.client, partition->log, &info);
    if (rc == LEAT_OK)
        rc = leat_topic_offset(partition->topic->handle, partition->index, LEAT_FROM_START, 0,
                               kafka_timeout_ns(), &offset);
    if (rc != LEAT_OK)
        return rc;
    owner->begin_position = info.begin_position;
    owner->trimmed = MAX(owner->trimmed, (int64_t)MAX(offset, info.start_offset));
    return LEAT_OK;
}

void start_turn(struct owner *owner)
{
    struct leat_answer answer = {.size = sizeof(answer)};
    if (!owner->was_trimmed || !owner->is_open || kafka.now_ms < owner->start_retry_ms)
        return;
    if (!owner->start_call && leat_call_start(kafka.client, start_find, owner, kafka_timeout_ns(),
                                              &owner->start_call) != LEAT_OK)
        return;
    if (leat_call_poll(owner->start_call, &answer) == 0)
        return;
    leat_call_close(owner->start_call);
    owner->start_call = NULL;
    owner->was_trimmed = answer.error != LEAT_OK;
    owner->start_is_lost = answer.error == LEAT_ECORRUPT;
    owner->start_retry_ms = owner->was_trimmed ? kafka.now_ms + RETRY_MS : 0;
    ledger_drop_marks(owner->ledger, owner->trimmed);
    if (owner->trimmed > owner->ledger->saved_end)
        owner_checkpoint(owner);
}
