/* SPDX-License-Identifier: Apache-2.0
 *
 * See timers.h. The index uses linear probing. Tests: tests/apps/service/test_service_machine.py.
 */
#include "machine/timers.h"

#include <assert.h>
#include <stdlib.h>

#include "leat/error.h"

#define TIMERS_KEPT 256u /* a table up to this capacity does not shrink */
#define TIMERS_MAX  (1u << 30)

static bool timer_precedes(struct timer a, struct timer b)
{
    return a.deadline_ns != b.deadline_ns ? a.deadline_ns < b.deadline_ns : a.id < b.id;
}

static uint32_t slot_wrap(const struct timers *timers, uint32_t slot)
{
    return slot & (2 * timers->capacity - 1);
}

static uint32_t slot_home(const struct timers *timers, uint64_t id)
{
    return (uint32_t)(id * 0x9e3779b97f4a7c15ull >> (63 - __builtin_ctz(timers->capacity)));
}

/* The timer's slot, or the free one that it would get. */
static uint32_t slot_find(const struct timers *timers, uint64_t id)
{
    uint32_t slot = slot_home(timers, id);
    while (timers->slots[slot] != 0 && timers->heap[timers->slots[slot] - 1].id != id)
        slot = slot_wrap(timers, slot + 1);
    return slot;
}

static void heap_put(struct timers *timers, uint32_t place, struct timer timer, uint32_t slot)
{
    timers->heap[place] = timer;
    timers->slot_of[place] = slot;
    timers->slots[slot] = place + 1;
}

static void slot_free(struct timers *timers, uint32_t hole)
{
    for (uint32_t slot = slot_wrap(timers, hole + 1); timers->slots[slot] != 0;
         slot = slot_wrap(timers, slot + 1)) {
        uint32_t place = timers->slots[slot] - 1, home = slot_home(timers, timers->heap[place].id);
        if (slot_wrap(timers, slot - home) >= slot_wrap(timers, slot - hole)) {
            heap_put(timers, place, timers->heap[place], hole);
            hole = slot;
        }
    }
    timers->slots[hole] = 0;
}

/* Fills the hole at `place` with the timer, and restores the order. */
static void heap_settle(struct timers *timers, uint32_t place, struct timer timer, uint32_t slot)
{
    const struct timer *heap = timers->heap;
    assert(place < timers->count);
    for (uint32_t other;; place = other) {
        other = (place - 1) / 2;
        if (place == 0 || !timer_precedes(timer, heap[other])) {
            other = 2 * place + 1;
            other += other + 1 < timers->count && timer_precedes(heap[other + 1], heap[other]);
            if (other >= timers->count || !timer_precedes(heap[other], timer))
                break;
        }
        heap_put(timers, place, heap[other], timers->slot_of[other]);
    }
    heap_put(timers, place, timer, slot);
}

static bool timers_resize(struct timers *timers, uint32_t capacity)
{
    assert(timers->count <= capacity);
    struct timers resized = {calloc(capacity, sizeof(struct timer)),
                             calloc(capacity, sizeof(uint32_t)),
                             calloc(capacity, 2 * sizeof(uint32_t)), timers->count, capacity};
    if (!resized.heap || !resized.slot_of || !resized.slots) {
        timers_release(&resized);
        return false;
    }
    for (uint32_t i = 0; i < timers->count; i++)
        heap_put(&resized, i, timers->heap[i], slot_find(&resized, timers->heap[i].id));
    struct timers old = *timers;
    *timers = resized;
    timers_release(&old);
    return true;
}

int timers_set(struct timers *timers, struct timer timer)
{
    if (timers->count == timers->capacity &&
        (timers->capacity == TIMERS_MAX ||
         !timers_resize(timers, timers->capacity > 0 ? 2 * timers->capacity : 8)))
        return LEAT_ENOMEM;
    uint32_t slot = slot_find(timers, timer.id), known = timers->slots[slot];
    heap_settle(timers, known != 0 ? known - 1 : timers->count++, timer, slot);
    return known != 0;
}

bool timers_cancel(struct timers *timers, uint64_t id)
{
    if (timers->count == 0)
        return false;
    uint32_t slot = slot_find(timers, id), known = timers->slots[slot];
    if (known == 0)
        return false;
    assert(known <= timers->count && timers->slot_of[known - 1] == slot);
    slot_free(timers, slot);
    uint32_t last = --timers->count;
    if (known - 1 != last)
        heap_settle(timers, known - 1, timers->heap[last], timers->slot_of[last]);
    if (timers->capacity > TIMERS_KEPT && timers->count < timers->capacity / 8)
        (void)timers_resize(timers, timers->capacity / 4); /* or it keeps the memory */
    return true;
}

void timers_release(struct timers *timers)
{
    free(timers->heap);
    free(timers->slot_of);
    free(timers->slots);
    *timers = (struct timers){0};
}
