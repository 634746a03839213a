/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds a partition's first offset after each trim. The oldest segment may lie in an object store
 * that is down, so only a request for that offset waits for this.
 */
#include "partition/owner.h"

#define RETRY_MS 1000

bool partition_knows_start(void *argument)
{
    const struct partition *partition = argument;
    struct owner *owner = owner_of(partition);
    struct leat_log_info info;
    if (owner && !owner->was_trimmed &&
        leat_log_info(kafka.client, partition->log, &info) == LEAT_OK) {
        owner->was_trimmed = info.begin_position != owner->begin_position;
        kafka.has_worked |= owner->was_trimmed;
    }
    return !owner || !owner->was_trimmed || owner->start_is_lost; /* a Fetch reports the loss */
}

static int start_find(void *context)
{
    struct owner *owner = context;
    const struct partition *partition = owner->partition;
    struct leat_log_info info;
    uint64_t offset;
    int rc = leat_log_info(kafka.client, partition->log, &info);
    if (rc == LEAT_OK)
        rc = leat_topic_offset(partition->topic->handle, partition->index, LEAT_FROM_START, 0,
                               kafka_timeout_ns(), &offset);
    if (rc != LEAT_OK)
        return rc;
    owner->begin_position = info.begin_position;
    owner->trimmed = MAX(owner->trimmed, (int64_t)offset);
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
