/* SPDX-License-Identifier: Apache-2.0
 *
 * A service's timers: a heap in the order of deadline and id (SV2), and a hash index by id.
 */
#ifndef LEAT_SERVICE_TIMERS_H
#define LEAT_SERVICE_TIMERS_H

#include <stdbool.h>
#include <stdint.h>

struct timer {
    uint64_t deadline_ns, id;
};

struct timers {
    struct timer *heap;
    uint32_t *slot_of; /* for each place in the heap */
    uint32_t *slots;   /* twice the capacity: a place plus 1, or 0 */
    uint32_t count, capacity;
};

/* Returns 1 if it moved the timer, 0 if it added it, or LEAT_ENOMEM. */
int timers_set(struct timers *timers, struct timer timer);
bool timers_cancel(struct timers *timers, uint64_t id);
void timers_release(struct timers *timers);

static inline uint64_t timers_due_ns(const struct timers *timers)
{
    return timers->count > 0 ? timers->heap[0].deadline_ns : UINT64_MAX;
}

#endif
