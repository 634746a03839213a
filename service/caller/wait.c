/* SPDX-License-Identifier: Apache-2.0
 *
 * The pump, which does all of a caller's work, and the two ways to wait for it: inside a poll or a
 * call, and on a descriptor in the program's own loop. Tests: tests/service_sim,
 * tests/apps/service/.
 */
#include <sys/eventfd.h>
#include <unistd.h>

#include "caller/caller_private.h"

#define PEEK_HOLD_NS (MILLISECOND / 5)

/* ---- the pump ---- */

static void watch_connection(struct leat_caller *caller)
{
    int connection =
        caller->remote ? remote_connection(caller->remote) : local_connection(caller->proxy);
    const struct queued_reply head = {.kind = LEAT_REPLY_CONNECTION, .error = (int16_t)connection};
    if (connection != caller->connection)
        caller_post(caller, head, (struct span){0});
    caller->connection = connection;
}

static void proxy_pump(struct leat_caller *caller, uint64_t now_ns, bool holds_run)
{
    local_disarm(caller->proxy, true); /* after a wait on leat_caller_fd's descriptor */
    caller->has_more = local_step(caller->proxy, now_ns, holds_run);
    int error = proxy_error(caller->proxy);
    if (error != LEAT_OK)
        caller_end(caller, error,
                   error == LEAT_ENOLOG ? "the service was removed" : leat_error_text(error));
}

static void pump(struct leat_caller *caller, uint64_t now_ns, bool holds_run)
{
    struct caller_session *awaited = caller->awaited;
    caller->has_more = false;
    if (awaited && awaited->window - awaited->posted_bytes < caller->window_bytes / 2)
        session_widen(awaited, awaited->posted_bytes); /* its reply is behind all of that */
    caller->pumped_ns = now_ns;
    caller->pumped = caller->sent;
    caller->held_ns = holds_run ? caller->held_ns : 0;
    caller->call_deadline_ns = 0;
    if (caller->remote)
        caller->has_more = remote_step(caller->remote, now_ns, caller_takes_answers(caller));
    else if (caller->proxy)
        proxy_pump(caller, now_ns, holds_run);
    if (now_ns > caller->deadline_ns && !caller->has_more)
        sessions_keep_deadlines(caller, now_ns);
    if (caller->wants_events && caller->opened_ns != 0 && !caller_has_ended(caller))
        watch_connection(caller);
    if (caller->queries.asker && (queries_are_waiting(caller) || caller->queries.has_rung) &&
        caller_has_room(caller))
        queries_pump(caller, now_ns);
    if (caller->has_lost_reply)
        caller_end(caller, LEAT_ENOMEM, leat_error_text(LEAT_ENOMEM));
    caller->has_more |=
        awaited && awaited->state != CALLER_CLOSED && awaited->posted_bytes >= awaited->window;
}

void caller_pump(struct leat_caller *caller, uint64_t now_ns)
{
    assert(!caller->is_sleeping);
    pump(caller, now_ns, false);
}

void caller_make_room(struct leat_caller *caller)
{
    if (!caller->is_sleeping)
        caller_pump(caller, system_now_ns());
    caller_republish(caller);
    watch_arm(caller);
}

void caller_flush(struct leat_caller *caller)
{
    if (caller->remote)
        remote_flush(caller->remote, system_now_ns());
    else if (caller->proxy)
        local_flush(caller->proxy);
    if (caller->held_ns != 0 && caller->queries.asker)
        asker_flush(caller->queries.asker);
    caller->held_ns = caller->call_deadline_ns = 0;
}

bool caller_arm(struct leat_caller *caller, const struct system_wait *wait)
{
    struct caller_queries *queries = &caller->queries;
    if (wait->descriptors[ASKER].fd >= 0 && !asker_may_sleep(queries->asker)) {
        queries->has_rung |= !queries_are_waiting(caller); /* or no pump would look */
        return false;
    }
    return !caller->proxy || local_arm(caller->proxy);
}

void caller_disarm(struct leat_caller *caller, const struct system_wait *wait,
                   const struct pollfd *descriptors)
{
    struct caller_queries *queries = &caller->queries;
    if (caller->proxy)
        local_disarm(caller->proxy, descriptors[1].revents != 0);
    queries->has_rung |= descriptors[ASKER].revents != 0 && queries->asker &&
                         caller_wait(caller).generation == wait->generation;
}

/* ---- waiting in a poll or a call ---- */

/* A program that polls in a tight loop would send runs of a few calls. While its earlier calls are
 * not durable yet, a later poll of that loop sends the run instead. */
static bool may_hold_run(struct leat_caller *caller, uint64_t now_ns)
{
    if (caller->held_ns == 0 || !caller->is_direct || caller->watch.descriptor >= 0)
        return false;
    uint64_t gap_ns = now_ns - caller->peeked_ns;
    caller->peeked_ns = now_ns;
    return now_ns - caller->held_ns + gap_ns < PEEK_HOLD_NS &&
           leat_in_flight(caller->store.client) > 0;
}

/* How long a wait may sleep. Another thread may offer meanwhile, so it stays alert for a while. */
static uint64_t patience_ns(const struct leat_caller *caller, const struct system_wait *wait,
                            uint64_t now_ns, uint64_t waited_ns)
{
    bool is_waiting = caller->ended < caller->sent || queries_are_waiting(caller);
    uint64_t idle_ns =
        (is_waiting && waited_ns < SECOND) || caller->remote ? waited_ns : now_ns - caller->sent_ns;
    uint64_t span_ns = system_patience_ns(caller->store.client, idle_ns, caller->spin_ns);
    return span_ns >= SYSTEM_PATIENCE_MAX_NS || (span_ns > 0 && wait->is_on_ring) ? UINT64_MAX
                                                                                  : span_ns;
}

/* False: a signal has ended it. */
static bool caller_sleep(struct leat_caller *caller, uint64_t now_ns, uint64_t waited_ns,
                         uint64_t left_ns)
{
    struct system_wait *wait = &caller->sleep;
    struct pollfd descriptors[SYSTEM_WAIT_DESCRIPTORS + 1];
    *wait = caller_wait(caller);
    if (caller->held_ns != 0) /* the pump itself has left something to send */
        wait->due_ns = 0;
    uint64_t span_ns = lesser(lesser(greater(wait->due_ns, now_ns) - now_ns, left_ns),
                              patience_ns(caller, wait, now_ns, waited_ns));
    if (span_ns > 0 && !caller_arm(caller, wait))
        span_ns = 0;
    memcpy(descriptors, wait->descriptors, sizeof(wait->descriptors));
    descriptors[SYSTEM_WAIT_DESCRIPTORS] = (struct pollfd){caller->sleeper_wake, POLLIN, 0};
    /* A call's result would wake the caller shortly before its direct reply does. */
    if (wait->is_on_ring && !wait->is_blocked && caller->ended < caller->sent &&
        waited_ns < RING_LOOK_NS)
        descriptors[0].fd = -1;
    caller->is_sleeping = true;
    caller_publish(caller, wait);
    pthread_mutex_unlock(&caller->lock);
    /* With more to read, it only lets other threads offer. */
    bool goes_on =
        caller->has_more || system_poll(descriptors, SYSTEM_WAIT_DESCRIPTORS + 1, span_ns);
    if (descriptors[SYSTEM_WAIT_DESCRIPTORS].revents != 0)
        system_clear(caller->sleeper_wake);
    pthread_mutex_lock(&caller->lock);
    caller->is_sleeping = false;
    caller_disarm(caller, wait, descriptors);
    return goes_on;
}

void caller_await(struct leat_caller *caller, bool (*is_done)(const struct leat_caller *),
                  uint64_t timeout_ns)
{
    const uint64_t start_ns = system_now_ns();
    caller->polls_soon |= caller->sent > caller->pumped + 1;
    for (uint64_t now_ns = start_ns;; now_ns = system_now_ns()) {
        uint64_t waited_ns = now_ns - start_ns;
        pump(caller, now_ns, timeout_ns == 0 && may_hold_run(caller, now_ns));
        if (is_done(caller) || waited_ns >= timeout_ns ||
            !caller_sleep(caller, now_ns, waited_ns, timeout_ns - waited_ns))
            break;
    }
    caller_republish(caller);
}

/* ---- waiting on a descriptor ---- */

static bool watch_has(const struct caller_watch *watch, const struct system_wait *wait)
{
    return watch->members.generation == wait->generation &&
           memcmp(watch->members.descriptors, wait->descriptors, sizeof(wait->descriptors)) == 0;
}

static void watch_replace(struct leat_caller *caller, const struct system_wait *wait)
{
    struct caller_watch *watch = &caller->watch;
    for (unsigned i = 0; i < SYSTEM_WAIT_DESCRIPTORS; i++) {
        if (watch->members.descriptors[i].fd >= 0)
            system_watch_remove(watch->descriptor, watch->members.descriptors[i].fd);
    }
    watch->members = *wait;
    for (unsigned i = 0; i < SYSTEM_WAIT_DESCRIPTORS; i++) {
        if (wait->descriptors[i].fd >= 0 &&
            !system_watch_add_events(watch->descriptor, &wait->descriptors[i]))
            caller_end(caller, LEAT_ESYSTEM, "its descriptor cannot watch another one");
    }
}

/* What is due later is the keeper's, which sets the event if that gives a reply. */
void watch_arm(struct leat_caller *caller)
{
    struct caller_watch *watch = &caller->watch;
    if (watch->descriptor < 0 || caller->is_sleeping)
        return;
    const struct system_wait wait = caller_wait(caller);
    if (!watch_has(watch, &wait))
        watch_replace(caller, &wait);
    bool has_work = queue_bytes(&caller->inbox) + queue_bytes(&caller->given) > 0 ||
                    caller_has_ended(caller) || caller->is_woken || caller->has_more ||
                    !caller_arm(caller, &wait);
    caller->queries.has_rung |= caller->queries.asker != NULL; /* nobody will tell */
    if (has_work) /* also if it is set, for an edge-triggered loop */
        system_signal(watch->event);
    else if (watch->is_set)
        system_clear(watch->event);
    watch->is_set = has_work;
}

static int watch_open(struct leat_caller *caller)
{
    struct caller_watch *watch = &caller->watch;
    int descriptor = system_watch_open();
    watch->event = descriptor >= 0 ? eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK) : -1;
    if (watch->event >= 0 && system_watch_add(descriptor, watch->event, NULL)) {
        watch->descriptor = descriptor;
        for (unsigned i = 0; i < SYSTEM_WAIT_DESCRIPTORS; i++)
            watch->members.descriptors[i].fd = -1;
        watch_arm(caller);
        return descriptor;
    }
    if (watch->event >= 0)
        close(watch->event);
    if (descriptor >= 0)
        close(descriptor);
    return LEAT_ESYSTEM;
}

int leat_caller_fd(struct leat_caller *caller)
{
    if (!caller_lock(caller))
        return LEAT_EFORK;
    int rc = caller->watch.descriptor >= 0 ? caller->watch.descriptor : watch_open(caller);
    pthread_mutex_unlock(&caller->lock);
    return rc;
}
