/* SPDX-License-Identifier: Apache-2.0
 *
 * A damaged sealed segment replaced by a peer's bytes. The worker collects them into a segment's
 * worth of memory, the helper verifies them, writes a new file and renames it over the damaged one:
 * no sector that holds a good byte is overwritten (V1), and a crash leaves the old file or the new.
 * This is the worker's side; background/repair.c is the other. States: enum repair_state. Tests:
 * test_scrub.c.
 */
#include "../state.h"
#include "segments.h"

#include <string.h>
#include <unistd.h>

int leat_storage_repair_begin(struct leat_storage *storage, uint32_t index, uint64_t segment_base)
{
    LEAT_ASSERT(leat_storage_log_exists(storage, index));
    const struct log *log = &storage->logs[index];
    struct repair *repair = &storage->shared.repair;
    uint64_t next_pos = segment_base + log->shape.segment_bytes;
    if (segment_base % log->shape.segment_bytes != 0 || next_pos > log->segments.sealed_end)
        return LEAT_EINVAL;
    if (segment_base < log->base_pos)
        return LEAT_ETRIMMED;
    if (repair_state(storage) != REPAIR_IDLE)
        return LEAT_EAGAIN;
    repair->next_is_known = next_pos == log->segments.noted_base; /* else as the disk shows it */
    repair->next_crc = log->segments.noted_crc;
    repair->log_index = index;
    repair->base_pos = repair->put_pos = segment_base;
    repair_move(storage, REPAIR_ASKED);
    return LEAT_OK;
}

int leat_storage_repair_put(struct leat_storage *storage, uint32_t index, uint64_t position,
                            const void *bytes, uint32_t length_bytes)
{
    LEAT_ASSERT(leat_storage_log_exists(storage, index));
    struct repair *repair = &storage->shared.repair;
    int state = repair_state(storage);
    if (state == REPAIR_ASKED && repair->log_index == index)
        return LEAT_EAGAIN;
    if (state != REPAIR_READY || repair->log_index != index || position != repair->put_pos)
        return LEAT_EINVAL;
    uint64_t end_pos = repair->base_pos + storage->logs[index].shape.segment_bytes;
    if (length_bytes > end_pos - position)
        return LEAT_EINVAL;
    memcpy(repair->bytes + (position - repair->base_pos), bytes, length_bytes);
    repair->put_pos += length_bytes;
    if (repair->put_pos == end_pos)
        repair_move(storage, REPAIR_WHOLE);
    return LEAT_OK;
}

void leat_storage_repair_abandon(struct leat_storage *storage, uint32_t index)
{
    int asked = REPAIR_ASKED;
    struct repair *repair = &storage->shared.repair;
    if (repair_state(storage) == REPAIR_IDLE || repair->log_index != index)
        return;
    /* the helper may be about to make it ready */
    if (!atomic_compare_exchange_strong(&repair->state, &asked, REPAIR_ABANDONED) &&
        asked == REPAIR_READY)
        repair_move(storage, REPAIR_ABANDONED);
    /* one that is whole goes on; of a log that is being deleted its report is dropped */
}

static void repair_close_old(struct leat_storage *storage, uint32_t index, uint64_t base_pos)
{
    bool is_in_use = segment_close_range(storage, index, base_pos, base_pos + 1);
    LEAT_ASSERT(!is_in_use);                              /* sealed: nothing is written there */
    atomic_store(&storage->logs[index].helper.opened, 0); /* a cut may lead back into the new one */
}

unsigned repair_report(struct leat_storage *storage, struct leat_storage_event *events,
                       unsigned max)
{
    struct repair *repair = &storage->shared.repair;
    if (max == 0 || repair_state(storage) != REPAIR_DONE)
        return 0;
    uint32_t index = repair->log_index;
    uint64_t base_pos = repair->base_pos;
    int result = repair->result;
    repair_move(storage, REPAIR_IDLE);
    if (!leat_storage_log_exists(storage, index))
        return 0;
    if (result == LEAT_OK) {
        storage->counters.repairs++;
        repair_close_old(storage, index, base_pos);
    }
    for (unsigned i = 0; i < DAMAGES_MAX && result == LEAT_OK; i++) {
        struct damage *damage = &storage->damages[i];
        if (!damage->known || damage->log_index != index || damage->base_pos != base_pos)
            continue;
        storage->damage_count -= damage->report;
        *damage = (struct damage){0};
    }
    events[0] = (struct leat_storage_event){
        .kind = LEAT_STORAGE_REPAIRED, .log_index = index, .sequence = base_pos, .result = result};
    return 1;
}
