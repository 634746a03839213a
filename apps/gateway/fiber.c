/* SPDX-License-Identifier: Apache-2.0
 *
 * Fibers on ucontext. A fiber is running, in the ready queue, in the queue of those that yielded,
 * or in the queue that it waits on.
 */
#include "gateway/fiber.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <ucontext.h>

#if defined(__SANITIZE_ADDRESS__)
#define WITH_ASAN 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define WITH_ASAN 1
#endif
#endif
#ifdef WITH_ASAN
#include <sanitizer/asan_interface.h>
#define LEAVE_STACK(saved, bottom, bytes) __sanitizer_start_switch_fiber(saved, bottom, bytes)
#define ENTER_STACK(saved, bottom, bytes) __sanitizer_finish_switch_fiber(saved, bottom, bytes)
#define FORGET_STACK(bottom, bytes)       __asan_unpoison_memory_region(bottom, bytes)
#else
#define LEAVE_STACK(saved, bottom, bytes) ((void)(saved), (void)(bottom), (void)(bytes))
#define ENTER_STACK(saved, bottom, bytes) ((void)(saved), (void)(bottom), (void)(bytes))
#define FORGET_STACK(bottom, bytes)       ((void)0)
#endif

#define STACK_BYTES (8u << 20) /* address space; SQLite expects a thread's usual stack */
#define GUARD_BYTES (64u << 10)
#define SLICE_NS    (2 * NS_PER_MS)

struct fiber {
    ucontext_t context;
    char *stack;
    void (*main)(void *argument);
    void *argument;
    struct queue *queue;
    struct fiber *next, *previous; /* in `queue` */
    struct fiber *next_alive, **alive_link;
    uint64_t key, deadline_ns;
    enum wake reason;
    bool is_canceled, has_ended;
};

static struct {
    ucontext_t context;
    const void *stack;
    size_t stack_bytes;
    struct fiber *running, *alive;
    uint64_t slice_begin_ns, poll_until_ns;
    struct queue ready, yielded;
    void (*on_ready)(void);
} loop;

uint64_t clock_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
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

static void suspend(struct fiber *fiber)
{
    void *saved = NULL;
    LEAVE_STACK(fiber->has_ended ? NULL : &saved, loop.stack, loop.stack_bytes);
    swapcontext(&fiber->context, &loop.context);
    ENTER_STACK(saved, &loop.stack, &loop.stack_bytes);
}

static void enter(void)
{
    struct fiber *fiber = loop.running;
    ENTER_STACK(NULL, &loop.stack, &loop.stack_bytes);
    fiber->main(fiber->argument);
    fiber->has_ended = true;
    suspend(fiber);
}

static void resume(struct fiber *fiber)
{
    void *saved = NULL;
    loop.running = fiber;
    loop.slice_begin_ns = 0;
    LEAVE_STACK(&saved, fiber->stack, STACK_BYTES);
    swapcontext(&loop.context, &fiber->context);
    ENTER_STACK(saved, NULL, NULL);
    loop.running = NULL;
    if (!fiber->has_ended)
        return;
    *fiber->alive_link = fiber->next_alive;
    if (fiber->next_alive)
        fiber->next_alive->alive_link = fiber->alive_link;
    FORGET_STACK(fiber->stack, STACK_BYTES);
    munmap(fiber->stack, STACK_BYTES);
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
    char *stack = mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_NORESERVE, -1, 0);
    if (stack == MAP_FAILED)
        return NULL;
    struct fiber *volatile fiber = calloc(1, sizeof(struct fiber));
    if (!fiber || mprotect(stack, GUARD_BYTES, PROT_NONE) != 0) {
        free(fiber);
        munmap(stack, STACK_BYTES);
        return NULL;
    }
    madvise(stack, STACK_BYTES, MADV_NOHUGEPAGE);
    fiber->stack = stack;
    fiber->main = main;
    fiber->argument = argument;
    getcontext(&fiber->context);
    fiber->context.uc_stack = (stack_t){.ss_sp = fiber->stack, .ss_size = STACK_BYTES};
    makecontext(&fiber->context, enter, 0);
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

bool fiber_is_canceled(void)
{
    return loop.running->is_canceled;
}

void fiber_yield(void)
{
    enqueue(&loop.yielded, loop.running);
    suspend(loop.running);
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
    suspend(fiber);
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
