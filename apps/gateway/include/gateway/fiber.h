/* SPDX-License-Identifier: Apache-2.0
 *
 * Fibers: each connection runs on a stack of its own, on the event loop's thread. A fiber runs
 * until it waits or yields, so no state needs a lock.
 */
#ifndef LEAT_GATEWAY_FIBER_H
#define LEAT_GATEWAY_FIBER_H

#include <stdbool.h>
#include <stdint.h>

#define FIBER_FOREVER UINT64_MAX
#define NS_PER_MS     1000000u

enum wake {
    WAKE_OK,
    WAKE_LOST,     /* another gateway's transaction won */
    WAKE_FAILED,   /* it certainly did not happen */
    WAKE_UNKNOWN,  /* it may have happened */
    WAKE_TIMEOUT,  /* the deadline passed */
    WAKE_CANCELED, /* the connection closed */
};

struct fiber;

/* Waiting fibers, oldest first. All zeros is an empty queue. */
struct queue {
    struct fiber *first, *last;
};

uint64_t clock_ns(void);

/* `on_ready` is called whenever a fiber becomes ready while none was. */
void fibers_init(void (*on_ready)(void));
/* Runs the ready fibers, except those that yield meanwhile. Returns whether any is still ready. */
bool fibers_run(void);
/* Asks the event loop to poll instead of sleeping for so long. */
void fibers_poll_for(uint64_t duration_ns);
bool fibers_want_polling(void);
/* Wakes the fibers whose deadline has passed. */
void fibers_expire(uint64_t now_ns);

/* The fiber is freed when `main` returns. NULL: no memory. */
struct fiber *fiber_start(void (*main)(void *argument), void *argument);
/* The fiber's present and later waits end with WAKE_CANCELED. */
void fiber_cancel(struct fiber *fiber);
/* The fiber's present wait, if any, times out at the next fibers_expire. */
void fiber_hurry(struct fiber *fiber);
/* The next four run on a fiber. */
bool fiber_is_canceled(void);
void fiber_yield(void);
/* Yields if the fiber has used up its time slice. Returns the time that it waited. */
uint64_t fiber_share(uint64_t now_ns);
enum wake queue_wait(struct queue *queue, uint64_t key, uint64_t deadline_ns);

/* Wakes the fibers whose key is at most `key`. */
void queue_wake(struct queue *queue, uint64_t key, enum wake reason);
/* Wakes the oldest fiber. Returns false if the queue is empty. */
bool queue_wake_first(struct queue *queue);

#endif
