/* SPDX-License-Identifier: Apache-2.0
 *
 * Queues of logs: those with something to say, those whose floor is behind, and the list by age
 * of the newest whole entry, from which re-emission takes the oldest. Intrusive: no memory.
 */
#include "../state.h"
#include "write.h"

#include <stdlib.h>

void log_queue(struct leat_storage *storage, uint32_t index)
{
    storage->queues.urgent = true;
    log_queue_lazily(storage, index);
}

void log_queue_lazily(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    if (log->journal.queued)
        return;
    log->journal.queued = true;
    storage->queues.queue_length++;
    log->journal.next_queued = NO_LOG;
    if (storage->queues.queue_tail == NO_LOG)
        storage->queues.queue_head = index;
    else
        storage->logs[storage->queues.queue_tail].journal.next_queued = index;
    storage->queues.queue_tail = index;
}

uint32_t log_unqueue(struct leat_storage *storage)
{
    uint32_t index = storage->queues.queue_head;
    if (index == NO_LOG)
        return NO_LOG;
    struct log *log = &storage->logs[index];
    LEAT_ASSERT(log->journal.queued);
    log->journal.queued = false;
    storage->queues.queue_length--;
    storage->queues.queue_head = log->journal.next_queued;
    if (storage->queues.queue_head == NO_LOG)
        storage->queues.queue_tail = NO_LOG;
    return index;
}

void log_floor_queue(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    if (log->journal.floor_queued)
        return;
    log->journal.floor_queued = true;
    log->journal.next_floor = NO_LOG;
    if (storage->queues.floor_tail == NO_LOG)
        storage->queues.floor_head = index;
    else
        storage->logs[storage->queues.floor_tail].journal.next_floor = index;
    storage->queues.floor_tail = index;
}

uint32_t log_floor_unqueue(struct leat_storage *storage)
{
    uint32_t index = storage->queues.floor_head;
    if (index == NO_LOG)
        return NO_LOG;
    struct log *log = &storage->logs[index];
    LEAT_ASSERT(log->journal.floor_queued);
    log->journal.floor_queued = false;
    storage->queues.floor_head = log->journal.next_floor;
    if (storage->queues.floor_head == NO_LOG)
        storage->queues.floor_tail = NO_LOG;
    return index;
}

void log_age_insert(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    LEAT_ASSERT(storage->queues.youngest == NO_LOG ||
                storage->logs[storage->queues.youngest].journal.issued_at <=
                    log->journal.issued_at);
    log->journal.older = storage->queues.youngest;
    log->journal.younger = NO_LOG;
    if (storage->queues.youngest == NO_LOG)
        storage->queues.oldest = index;
    else
        storage->logs[storage->queues.youngest].journal.younger = index;
    storage->queues.youngest = index;
    if (storage->queues.ageing == NO_LOG)
        storage->queues.ageing = index;
}

static int logs_by_age(const void *a, const void *b)
{
    const struct log *x = *(const struct log *const *)a, *y = *(const struct log *const *)b;
    if (x->journal.live_at != y->journal.live_at)
        return x->journal.live_at < y->journal.live_at ? -1 : 1;
    return x < y ? -1 : x > y;
}

bool log_age_sort(struct leat_storage *storage)
{
    struct log **order = calloc(storage->log_count + 1, sizeof(*order));
    if (!order)
        return false;
    for (uint32_t i = 0; i < storage->log_count; i++)
        order[i] = &storage->logs[i];
    qsort(order, storage->log_count, sizeof(*order), logs_by_age);
    for (uint32_t i = 0; i < storage->log_count; i++)
        log_age_insert(storage, (uint32_t)(order[i] - storage->logs));
    free(order);
    return true;
}

void log_age_remove(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    LEAT_ASSERT(storage->queues.oldest != NO_LOG);
    if (storage->queues.ageing == index)
        storage->queues.ageing = log->journal.younger;
    if (log->journal.younger != NO_LOG)
        storage->logs[log->journal.younger].journal.older = log->journal.older;
    else
        storage->queues.youngest = log->journal.older;
    if (log->journal.older != NO_LOG)
        storage->logs[log->journal.older].journal.younger = log->journal.younger;
    else
        storage->queues.oldest = log->journal.younger;
}

void log_age_touch(struct leat_storage *storage, uint32_t index)
{
    log_age_remove(storage, index);
    log_age_insert(storage, index);
}

uint64_t log_key(uint32_t log_id, uint32_t generation)
{
    LEAT_ASSERT(generation > 0);
    return (uint64_t)log_id << 32 | generation;
}

struct log *log_find_opened(const struct leat_storage *storage, uint64_t key)
{
    for (uint32_t low = 0, high = storage->log_count; low < high;) {
        uint32_t middle = (low + high) / 2;
        uint64_t found = log_key(storage->logs[middle].log_id, storage->logs[middle].generation);
        if (found == key)
            return &storage->logs[middle];
        if (found < key)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

uint32_t log_find(const struct leat_storage *storage, uint32_t log_id)
{
    for (uint32_t i = 0; i < storage->log_count; i++) {
        if (storage->logs[i].state == LOG_LIVE && storage->logs[i].log_id == log_id)
            return i;
    }
    return NO_LOG;
}

void log_say(struct leat_storage *storage, uint32_t index)
{
    storage->logs[index].want.say = true;
    log_queue(storage, index);
}

/* ---- flags of the next journal entry ---- */

void leat_storage_set_amnesiac(struct leat_storage *storage, uint32_t index, bool amnesiac)
{
    LEAT_ASSERT(index < storage->log_count);
    struct log *log = &storage->logs[index];
    if (log->amnesiac == amnesiac)
        return;
    log->amnesiac = amnesiac;
    LEAT_ASSERT(log->begun);
    log_say(storage, index);
}

void leat_storage_drop_claim(struct leat_storage *storage, uint32_t index)
{
    LEAT_ASSERT(index < storage->log_count && storage->logs[index].begun);
    if (!storage->logs[index].claims)
        return;
    storage->logs[index].claims = false;
    log_say(storage, index);
}

void leat_storage_drop_uncertainty(struct leat_storage *storage, uint32_t index)
{
    LEAT_ASSERT(index < storage->log_count && storage->logs[index].begun);
    storage->logs[index].standing_flags &= ~(uint32_t)LEAT_JOURNAL_UNCERTAIN;
    log_say(storage, index);
}

void leat_storage_set_diverged(struct leat_storage *storage, uint32_t index)
{
    LEAT_ASSERT(index < storage->log_count && storage->logs[index].begun);
    storage->logs[index].standing_flags |= LEAT_JOURNAL_DIVERGED;
    log_say(storage, index);
}

bool leat_storage_log_exists(const struct leat_storage *storage, uint32_t index)
{
    return index < storage->log_count && storage->logs[index].state == LOG_LIVE;
}
