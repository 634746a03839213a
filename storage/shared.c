/* SPDX-License-Identifier: Apache-2.0
 *
 * Signals between the worker and the background thread (shared.h). Either thread calls these.
 */
#include "base/system/now.h"
#include "state.h"

uint64_t helper_now_ns(void)
{
    return leat_now_ns(CLOCK_MONOTONIC);
}

void helper_look_at(struct leat_storage *storage, uint32_t index)
{
    LEAT_ASSERT(index < LEAT_LOGS_MAX);
    /* release: pairs with leat_storage_prepare_step() */
    atomic_fetch_or_explicit(&storage->shared.work[index / 64], 1ull << index % 64,
                             memory_order_release);
}

void helper_press(struct leat_storage *storage, uint32_t index)
{
    LEAT_ASSERT(index < LEAT_LOGS_MAX);
    /* release: pairs with pressing_step() */
    atomic_fetch_or_explicit(&storage->shared.pressing[index / 64], 1ull << index % 64,
                             memory_order_release);
}

void helper_owe(struct leat_storage *storage, uint32_t index)
{
    LEAT_ASSERT(index < LEAT_LOGS_MAX);
    /* release: pairs with scrub_choose_owed() */
    atomic_fetch_or_explicit(&storage->shared.owed[index / 64], 1ull << index % 64,
                             memory_order_release);
}

bool leat_storage_is_pressed(const struct leat_storage *storage)
{
    uint64_t bits = 0;
    for (uint32_t i = 0; i < LOG_WORDS; i++)
        bits |= atomic_load_explicit(&storage->shared.pressing[i], memory_order_relaxed) |
                atomic_load_explicit(&storage->shared.owed[i], memory_order_relaxed);
    return bits != 0;
}

bool leat_storage_is_full(const struct leat_storage *storage)
{
    return atomic_load_explicit(&storage->shared.full, memory_order_relaxed);
}

uint64_t leat_storage_room_bytes(const struct leat_storage *storage)
{
    return atomic_load_explicit(&storage->shared.room_bytes, memory_order_relaxed);
}

uint64_t leat_storage_disk_bytes(const struct leat_storage *storage)
{
    return atomic_load_explicit(&storage->shared.disk_bytes, memory_order_relaxed);
}

bool log_waits(const struct log *log)
{
    return atomic_load_explicit(&log->helper.waited_for, memory_order_relaxed);
}

int repair_state(const struct leat_storage *storage)
{
    /* acquire: pairs with repair_move() */
    return atomic_load_explicit(&storage->shared.repair.state, memory_order_acquire);
}

void repair_move(struct leat_storage *storage, enum repair_state state)
{
    atomic_store_explicit(&storage->shared.repair.state, state, memory_order_release);
}
