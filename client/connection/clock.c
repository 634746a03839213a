/* SPDX-License-Identifier: Apache-2.0
 *
 * The monotonic clock, deadlines, and the pause of a loop that waits.
 */
#include <sched.h>
#include <time.h>

#include "client_private.h"

#define TASK_PAUSE_NS (CLIENT_MS / 2)

/* Every append reads the clock, and a stack guard would double this function. */
__attribute__((no_stack_protector)) uint64_t client_now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

/* A task may go on in another thread, so no caller may keep this variable's address. */
static _Thread_local uint64_t call_deadline_ns = UINT64_MAX;

__attribute__((noinline)) uint64_t client_deadline_swap(uint64_t deadline_ns)
{
    uint64_t former_ns = call_deadline_ns;
    call_deadline_ns = deadline_ns;
    return former_ns;
}

__attribute__((noinline)) uint64_t client_deadline_enter(uint64_t deadline_ns)
{
    uint64_t outer_ns = call_deadline_ns;
    call_deadline_ns = deadline_ns < outer_ns ? deadline_ns : outer_ns;
    return outer_ns;
}

__attribute__((noinline)) void client_deadline_leave(const uint64_t *outer_ns)
{
    call_deadline_ns = *outer_ns;
}

__attribute__((noinline)) uint64_t client_wait_end_ns(uint64_t until_ns)
{
    uint64_t deadline_ns = call_deadline_ns;
    if (until_ns <= deadline_ns)
        return until_ns;
    uint64_t now_ns = client_now_ns();
    uint64_t end_ns = client_deadline(now_ns < deadline_ns ? now_ns : deadline_ns, CLIENT_GRACE_NS);
    end_ns = end_ns > deadline_ns ? end_ns : deadline_ns;
    return end_ns < until_ns ? end_ns : until_ns;
}

bool client_is_late(uint64_t deadline_ns)
{
    const struct client_task *task = client_task_current();
    uint64_t now_ns = client_now_ns();
    return now_ns >= deadline_ns || (task && now_ns >= task->deadline_ns);
}

void client_sleep(uint64_t sleep_ns)
{
    if (client_task_current())
        client_task_wait(
            (struct client_wait){.until_ns = client_now_ns() + sleep_ns, .descriptor = -1});
    else
        nanosleep(&(struct timespec){.tv_nsec = (long)sleep_ns}, NULL);
}

bool client_spin(struct client_pace *pace)
{
    if (++pace->looks < CLIENT_SPINS) {
        __builtin_ia32_pause();
        return true;
    }
    uint64_t now_ns = client_now_ns();
    if (pace->looks == CLIENT_SPINS)
        pace->yields_until_ns = now_ns + CLIENT_YIELD_NS;
    if (now_ns >= pace->yields_until_ns)
        return false;
    sched_yield();
    return true;
}

void client_pause(struct client_pace *pace)
{
    if (client_task_current())
        client_sleep(TASK_PAUSE_NS);
    else if (!client_spin(pace))
        client_sleep(CLIENT_SLEEP_NS);
}
