/* SPDX-License-Identifier: Apache-2.0
 *
 * The scheduler of fibers. A fiber is running, in the ready queue, in the queue of those that
 * yielded, or in the queue that it waits on.
 */
#include "gateway/fiber.h"

#include <stdlib.h>

#include "base/system/now.h"
#include "base/system/stack.h"

#define STACK_BYTES (8u << 20) /* address space; SQLite expects a thread's usual stack */
#define SLICE_NS    (2 * NS_PER_MS)

struct fiber {
    struct leat_stack *stack;
    struct queue *queue;
    struct fiber *next, *previous; /* in `queue` */
    struct fiber *next_alive, **alive_link;
    uint64_t key, deadline_ns;
    enum wake reason;
    bool is_canceled;
};

static struct {
    struct fiber *running, *alive;
    uint64_t slice_begin_ns, poll_until_ns;
    struct queue ready, yielded;
    void (*on_ready)(void);
} loop;

uint64_t clock_ns(void)
{
    return leat_now_ns(CLOCK_MONOTONIC);
}

static void enqueue(struct queue *queue, struct fiber *fiber)
{
    fiber->queue = queue;
    fiber->next = NULL;
    fiber->previous = queue->last;
    *(queue->last ? &queue->last->next : &queue->first) = fiber;
    queue->last = fiber;
}

static void dequeue(struct queue *queue, struct fiber *fiber)
{
    *(queue->first == fiber ? &queue->first : &fiber->previous->next) = fiber->next;
    *(fiber->next ? &fiber->next->previous : &queue->last) = fiber->previous;
    fiber->queue = NULL;
}

static bool is_waiting(const struct fiber *fiber)
{
    return fiber->queue && fiber->queue != &loop.ready && fiber->queue != &loop.yielded;
}

static void wake(struct fiber *fiber, enum wake reason)
{
    if (fiber->queue)
        dequeue(fiber->queue, fiber);
    fiber->reason = reason;
    if (!loop.ready.first)
        loop.on_ready();
    enqueue(&loop.ready, fiber);
}

static void resume(struct fiber *fiber)
{
    loop.running = fiber;
    loop.slice_begin_ns = 0;
    bool has_ended = leat_stack_resume(fiber->stack);
    loop.running = NULL;
    if (!has_ended)
        return;
    *fiber->alive_link = fiber->next_alive;
    if (fiber->next_alive)
        fiber->next_alive->alive_link = fiber->alive_link;
    leat_stack_free(fiber->stack);
    free(fiber);
}

void fibers_init(void (*on_ready)(void))
{
    loop.on_ready = on_ready;
}

bool fibers_run(void)
{
    /* One yielded fiber a pass, so that many slow statements delay the loop no more than one. */
    if (loop.yielded.first)
        wake(loop.yielded.first, WAKE_OK);
    while (loop.ready.first) {
        struct fiber *fiber = loop.ready.first;
        dequeue(&loop.ready, fiber);
        resume(fiber);
    }
    return loop.yielded.first != NULL;
}

void fibers_poll_for(uint64_t duration_ns)
{
    loop.poll_until_ns = clock_ns() + duration_ns;
}

bool fibers_want_polling(void)
{
    if (loop.poll_until_ns && clock_ns() >= loop.poll_until_ns)
        loop.poll_until_ns = 0;
    return loop.poll_until_ns != 0;
}

void fibers_expire(uint64_t now_ns)
{
    for (struct fiber *fiber = loop.alive; fiber; fiber = fiber->next_alive)
        if (is_waiting(fiber) && fiber->deadline_ns <= now_ns)
            wake(fiber, WAKE_TIMEOUT);
}

struct fiber *fiber_start(void (*main)(void *argument), void *argument)
{
    struct fiber *fiber = calloc(1, sizeof(*fiber));
    if (!fiber || !(fiber->stack = leat_stack_new(STACK_BYTES))) {
        free(fiber);
        return NULL;
    }
    leat_stack_prepare(fiber->stack, main, argument);
    fiber->next_alive = loop.alive;
    if (loop.alive)
        loop.alive->alive_link = &fiber->next_alive;
    fiber->alive_link = &loop.alive;
    loop.alive = fiber;
    wake(fiber, WAKE_OK);
    return fiber;
}

void fiber_cancel(struct fiber *fiber)
{
    fiber->is_canceled = true;
    if (is_waiting(fiber))
        wake(fiber, WAKE_CANCELED);
}

void fiber_hurry(struct fiber *fiber)
{
    fiber->deadline_ns = 0;
}

bool fiber_is_canceled(void)
{
    return loop.running->is_canceled;
}

void fiber_yield(void)
{
    enqueue(&loop.yielded, loop.running);
    leat_stack_suspend(loop.running->stack);
}

uint64_t fiber_share(uint64_t now_ns)
{
    if (!loop.slice_begin_ns)
        loop.slice_begin_ns = now_ns;
    if (now_ns - loop.slice_begin_ns < SLICE_NS)
        return 0;
    fiber_yield();
    loop.slice_begin_ns = clock_ns();
    return loop.slice_begin_ns - now_ns;
}

enum wake queue_wait(struct queue *queue, uint64_t key, uint64_t deadline_ns)
{
    struct fiber *fiber = loop.running;
    if (fiber->is_canceled)
        return WAKE_CANCELED;
    fiber->key = key;
    fiber->deadline_ns = deadline_ns;
    enqueue(queue, fiber);
    leat_stack_suspend(fiber->stack);
    return fiber->reason;
}

void queue_wake(struct queue *queue, uint64_t key, enum wake reason)
{
    for (struct fiber *fiber = queue->first, *next; fiber; fiber = next) {
        next = fiber->next;
        if (fiber->key <= key)
            wake(fiber, reason);
    }
}

bool queue_wake_first(struct queue *queue)
{
    if (!queue->first)
        return false;
    wake(queue->first, WAKE_OK);
    return true;
}
