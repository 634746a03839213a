/* SPDX-License-Identifier: Apache-2.0
 *
 * The keeper is a caller's own thread. It does what is due while the program does not: it sends
 * calls that have waited for HOLD_NS, keeps the sessions alive, and follows a failover. It also
 * does the chores that block. due.c says when. Tests: tests/service_sim,
 * tests/apps/grpc/test_many_sessions.py.
 */
#include "caller/caller_private.h"

#define PAUSE_NS (MILLISECOND / 20) /* between two turns, so that the program gets the lock */

struct keeper {
    struct leat_caller *caller;
    struct system_wait wait;
    bool watches; /* its descriptors, because the program has not pumped since the last turn */
    uint64_t pumped_ns; /* in that turn */
    struct pollfd descriptors[SYSTEM_WAIT_DESCRIPTORS + 1];
};

static void keeper_do_chores(struct leat_caller *caller)
{
    if (caller->remote)
        remote_resolve(caller->remote, &caller->lock);
    else
        local_connect_ring(caller->proxy, &caller->lock, false);
}

static void keeper_turn(struct keeper *keeper)
{
    struct leat_caller *caller = keeper->caller;
    bool has_rung = keeper->watches && keeper->pumped_ns == caller->pumped_ns;
    if (has_rung && !caller->is_sleeping)
        caller_disarm(caller, &keeper->wait, keeper->descriptors);
    keeper->watches = false;
    if (caller_wait(caller).chore_ns <= system_now_ns())
        keeper_do_chores(caller);
    const uint64_t now_ns = system_now_ns();
    bool is_held = caller->held_ns != 0 && now_ns >= caller->held_ns + HOLD_NS;
    caller->polls_soon &= !is_held || caller->sent == caller->pumped;
    if (caller->is_sleeping) {
        caller_flush(caller);
        if (caller_wait(caller).due_ns <= now_ns)
            sleeper_wake(caller);
    } else if (has_rung || atomic_load(&caller->due_ns) <= now_ns) {
        caller_pump(caller, now_ns);
        if (caller->has_more)
            caller_pump(caller, system_now_ns());
        watch_arm(caller);
        keeper->wait = caller_wait(caller);
        keeper->pumped_ns = caller->pumped_ns;
        keeper->watches = keeper->wait.needs_watching;
        caller->has_more |= keeper->watches && !caller_arm(caller, &keeper->wait);
    }
    caller->is_watched = keeper->watches;
    atomic_store(&caller->keeper_ns, 0); /* it is awake */
    caller_republish(caller);
}

/* Returns true if one of the descriptors that it watches is ready. */
static bool keeper_sleep(struct keeper *keeper, bool has_worked)
{
    struct leat_caller *caller = keeper->caller;
    struct pollfd *descriptors = keeper->descriptors, *wake = &descriptors[SYSTEM_WAIT_DESCRIPTORS];
    uint64_t now_ns = system_now_ns(), until_ns = atomic_load(&caller->due_ns);
    const uint64_t planned_ns = atomic_load(&caller->keeper_ns);
    bool has_rung = false;
    /* It keeps the time that it was woken for, also if the program sleeps again by now and so has
     * none. Otherwise the end of each of the program's waits would wake it anew. */
    if (now_ns < planned_ns)
        until_ns = lesser(until_ns, planned_ns);
    if (now_ns < atomic_load_explicit(&caller->alert_ns, memory_order_relaxed))
        until_ns = lesser(until_ns, now_ns + HOLD_NS);
    atomic_store(&caller->keeper_ns, until_ns);
    until_ns = greater(lesser(until_ns, atomic_load(&caller->due_ns)),
                       now_ns + (has_worked ? PAUSE_NS : 1));
    for (unsigned i = 0; i < SYSTEM_WAIT_DESCRIPTORS; i++)
        descriptors[i] = keeper->watches ? keeper->wait.descriptors[i] : (struct pollfd){.fd = -1};
    *wake = (struct pollfd){caller->keeper_wake, POLLIN, 0};
    (void)system_poll(descriptors, SYSTEM_WAIT_DESCRIPTORS + 1, until_ns - now_ns);
    if (wake->revents != 0)
        system_clear(caller->keeper_wake);
    for (unsigned i = 0; i < SYSTEM_WAIT_DESCRIPTORS; i++)
        has_rung |= descriptors[i].revents != 0;
    return has_rung;
}

static void *keeper_run(void *context)
{
    struct keeper keeper = {.caller = context};
    struct leat_caller *caller = keeper.caller;
    for (bool has_rung = false; !atomic_load(&caller->is_closing);) {
        bool works = has_rung || atomic_load(&caller->due_ns) <= system_now_ns();
        if (works) {
            pthread_mutex_lock(&caller->lock);
            keeper_turn(&keeper);
            pthread_mutex_unlock(&caller->lock);
        }
        has_rung = keeper_sleep(&keeper, works);
    }
    return NULL;
}

int keeper_start(struct leat_caller *caller)
{
    caller->has_keeper = system_thread(&caller->keeper, keeper_run, caller) == LEAT_OK;
    return caller->has_keeper ? LEAT_OK : LEAT_ESYSTEM;
}

void keeper_stop(struct leat_caller *caller)
{
    if (!caller->has_keeper)
        return;
    atomic_store(&caller->is_closing, true);
    system_signal(caller->keeper_wake);
    pthread_join(caller->keeper, NULL);
}
