/* SPDX-License-Identifier: Apache-2.0
 *
 * What a caller waits for, and who must know of that.
 *
 * Whoever holds the lock publishes when the keeper is due. A busy program keeps moving that time
 * on, so the keeper then only looks at it, and leaves the lock alone. It is woken only for an
 * earlier time than the one at which it will look. Each side stores its own time before it loads
 * the other's, so one of them sees both. Tests: tests/service_sim,
 * tests/apps/service/test_service_counts.py.
 */
#include "caller/caller_private.h"

#define ALERT_NS (4 * HOLD_NS) /* after a call has had to wait, the next one is likely to */
#define WATCH_NS (100 * MILLISECOND)

struct system_wait caller_wait(const struct leat_caller *caller)
{
    struct system_wait wait = {.descriptors = {{-1, POLLIN, 0}, {-1, POLLIN, 0}, {-1, POLLIN, 0}},
                               .generation = caller->queries.connections,
                               .due_ns = time_after(caller->deadline_ns, 1),
                               .look_ns = UINT64_MAX,
                               .chore_ns = UINT64_MAX};
    if (caller->remote)
        remote_wait(caller->remote, caller_takes_answers(caller), &wait);
    else if (caller->proxy)
        local_wait(caller->proxy, &wait);
    if (caller->queries.asker && caller_has_room(caller)) {
        wait.descriptors[ASKER].fd = asker_descriptor(caller->queries.asker);
        wait.due_ns = lesser(wait.due_ns, time_after(queries_deadline_ns(caller), 1));
        wait.needs_watching |= queries_are_waiting(caller);
    }
    /* No descriptor tells that the node has lost its leader, or has one again. */
    if (caller->proxy && caller->wants_events && !caller_has_ended(caller))
        wait.due_ns = lesser(wait.due_ns, caller->pumped_ns + (caller->ended < caller->sent ||
                                                                       caller->connection != LEAT_OK
                                                                   ? WATCH_NS
                                                                   : LOCAL_REST_NS));
    wait.due_ns = caller->has_more ? 0 : wait.due_ns;
    return wait;
}

static void due_set(struct leat_caller *caller, uint64_t due_ns)
{
    if (due_ns != atomic_load_explicit(&caller->due_ns, memory_order_relaxed))
        atomic_store(&caller->due_ns, due_ns);
    if (due_ns >= atomic_load(&caller->keeper_ns))
        return;
    atomic_store(&caller->keeper_ns, due_ns);
    system_signal(caller->keeper_wake);
}

/* A sleeper watches the descriptors, and keeps the times that it has known. */
static uint64_t keeper_due_ns(const struct leat_caller *caller, const struct system_wait *wait)
{
    uint64_t due_ns = !caller->is_sleeping                  ? lesser(wait->due_ns, wait->look_ns)
                      : wait->due_ns < caller->sleep.due_ns ? wait->due_ns
                                                            : UINT64_MAX;
    return lesser(lesser(due_ns, wait->chore_ns),
                  caller->held_ns != 0 ? caller->held_ns + HOLD_NS : UINT64_MAX);
}

void sleeper_wake(struct leat_caller *caller)
{
    caller->sleep.due_ns = 0;
    system_signal(caller->sleeper_wake);
}

void caller_publish(struct leat_caller *caller, const struct system_wait *wait)
{
    if (caller->is_sleeping && caller->sleep.due_ns != 0 &&
        (wait->due_ns == 0 || wait->generation != caller->sleep.generation ||
         (wait->is_blocked && !caller->sleep.is_blocked)))
        sleeper_wake(caller);
    /* Only the keeper would see that a socket has room again. */
    due_set(caller, !caller->is_sleeping && wait->is_blocked && !caller->is_watched
                        ? lesser(keeper_due_ns(caller, wait), system_now_ns() + HOLD_NS)
                        : keeper_due_ns(caller, wait));
}

void caller_republish(struct leat_caller *caller)
{
    const struct system_wait wait = caller_wait(caller);
    caller_publish(caller, &wait);
}

void caller_hold(struct leat_caller *caller)
{
    if (caller->held_ns != 0)
        return;
    caller->held_ns = system_now_ns();
    atomic_store_explicit(&caller->alert_ns, caller->held_ns + ALERT_NS, memory_order_relaxed);
    due_set(caller, lesser(atomic_load_explicit(&caller->due_ns, memory_order_relaxed),
                           caller->held_ns + HOLD_NS));
}

void caller_stir(struct leat_caller *caller)
{
    caller_hold(caller);
    if (caller->is_sleeping && caller->sleep.due_ns != 0)
        sleeper_wake(caller);
}
