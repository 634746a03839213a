/* SPDX-License-Identifier: Apache-2.0
 *
 * See behind.h. Tests: tests/storage/test_behind.c, tests/sim/.
 */
#include "behind.h"

#include "../state.h"
#include "place.h"
#include "positions.h"

#define IN_FLIGHT_BEHIND LEAT_TABLE_SIZE(8u, 1u)

static uint64_t behind_limit(const struct log *log)
{
    return block_of(min_u64(log->durable_pos, log->commit_d));
}

/* A larger ring allows longer writes. What waits stays in the arena. */
static uint64_t behind_bytes(const struct leat_storage *storage, const struct log *log)
{
    uint64_t bytes = (uint64_t)storage->config.place_bytes << storage->identity.journal_doublings;
    return min_u64(min_u64(bytes, PIECE_BYTES_MAX), log->arena_bytes / 16);
}

/* A segment's last block and a BASE frame do not wait: they seal a segment, for readers, the scrub
 * and repairs. */
static uint64_t behind_due_pos(const struct leat_storage *storage, const struct log *log)
{
    uint64_t base_pos = leat_segment_base(&log->shape, log->placed_pos);
    if (log->behind.renewal == RENEWAL_PLACE || base_pos == log->placed_pos)
        return log->placed_pos + LEAT_BLOCK_BYTES;
    return min_u64(log->placed_pos + behind_bytes(storage, log),
                   base_pos + log->shape.segment_bytes);
}

static bool behind_is_marked(const struct storage_behind *behind, uint32_t index)
{
    return (behind->due[index / 64] >> index % 64 & 1) != 0;
}

void behind_consider(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    log->behind.look_pos = behind_due_pos(storage, log);
    if (behind_limit(log) < log->behind.look_pos || behind_is_marked(&storage->behind, index))
        return;
    storage->behind.due[index / 64] |= 1ULL << index % 64;
    storage->behind.due_count++;
}

void behind_renew(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    log->behind.renewal = behind_limit(log) > log->placed_done ? RENEWAL_PLACE : RENEWAL_COVER;
    behind_consider(storage, index);
}

bool behind_is_busy(const struct leat_storage *storage, uint32_t index)
{
    return storage->logs[index].behind.operation || behind_is_marked(&storage->behind, index);
}

/* Otherwise a write is in flight or a whole entry is wanted, whose end brings another look. */
static bool behind_may_write(const struct leat_storage *storage, const struct log *log)
{
    return storage->serving && log->state == LOG_LIVE && !log->installing && !log->want.whole &&
           !log->behind.operation && log->placed_pos == log->placed_done;
}

/* False: the log stays due, because no descriptor is free. */
static bool behind_write(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    if (!behind_may_write(storage, log) || behind_limit(log) < behind_due_pos(storage, log))
        return true;
    uint64_t position = log->placed_pos;
    struct operation *operation = place_issue(storage, index, &position, behind_limit(log));
    if (!operation)
        return false;
    operation->is_behind = true;
    log->behind.operation = operation;
    log->behind.end_pos = position;
    log->behind.cut_epoch = log->cut_epoch;
    log->flying++;
    storage->behind.in_flight++;
    positions_issue_behind(log, position);
    return true;
}

/* The first due log from `turn` on. There is one. */
static uint32_t behind_next(const struct storage_behind *behind)
{
    const uint32_t words = sizeof(behind->due) / sizeof(behind->due[0]);
    uint32_t word = behind->turn / 64 % words;
    uint64_t bits = behind->due[word] & ~0ULL << behind->turn % 64;
    while (bits == 0) {
        word = (word + 1) % words;
        bits = behind->due[word];
    }
    return word * 64 + (uint32_t)__builtin_ctzll(bits);
}

void behind_issue(struct leat_storage *storage)
{
    struct storage_behind *behind = &storage->behind;
    /* Two requests are kept back, for a vote and for a journal record. */
    while (behind->due_count > 0 && behind->in_flight < IN_FLIGHT_BEHIND &&
           storage->io.operations_free > 2 && !storage->fenced) {
        uint32_t index = behind_next(behind);
        if (!behind_write(storage, index))
            return;
        behind->due[index / 64] &= ~(1ULL << index % 64);
        behind->due_count--;
        behind->turn = index + 1;
    }
}

void behind_join(struct log *log, struct batch *batch)
{
    struct operation *operation = log->behind.operation;
    if (!operation || operation->batch) /* an older batch waits for it, and completes first */
        return;
    operation->batch = batch;
    batch->operations++;
}

void behind_done(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    LEAT_ASSERT(log->behind.operation && log->flying > 0 && storage->behind.in_flight > 0);
    log->behind.operation = NULL;
    log->flying--;
    storage->behind.in_flight--;
    if (log->state != LOG_LIVE) {
        life_settle(storage, index);
        return;
    }
    if (log->behind.cut_epoch != log->cut_epoch)
        return; /* a whole entry follows, and says what is in place */
    positions_placed(log, log->behind.end_pos);
    if (log->behind.renewal == RENEWAL_PLACE)
        log->behind.renewal = RENEWAL_COVER;
    life_publish_sealed(storage, index);
    behind_consider(storage, index);
}
