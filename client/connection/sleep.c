/* SPDX-License-Identifier: Apache-2.0
 *
 * The client's half of the two doorbells that its node gives it (base/local/ring.h).
 * Tests: tests/system/clients/test_block.py, tests/sim/.
 */
#include <poll.h>
#include <sched.h>
#include <unistd.h>

#include "base/assert.h"
#include "client_private.h"

#define SLEEP_MAX_NS    (100 * CLIENT_MS)
#define SLEEP_TASK_NS   (5 * CLIENT_MS) /* the descriptor follows only logs that are read */
#define SLEEP_MANY      8u /* durable appends in flight; their results come a disk write apart */
#define BURST_BYTES_MAX (256u << 10)

/* ---- the client wakes the worker (WK2) ---- */

/* Rings, unless the worker is awake or its ticket has one of the bits in `excuses`. */
static inline void doorbell_ring(struct client_rings *rings, uint64_t excuses)
{
    static const uint64_t one = 1;
    /* The tail before the load of the ticket: pairs with the fence in doorbells_sleep_begin(). */
    __atomic_thread_fence(__ATOMIC_SEQ_CST);
    uint64_t ticket = __atomic_load_n(&rings->answers->worker_sleeps.value, __ATOMIC_RELAXED);
    if (ticket == 0 || (ticket & excuses) || ticket == rings->doorbells.worker_ticket)
        return;
    rings->doorbells.worker_ticket = ticket;
    ssize_t written = write(rings->doorbells.worker_fd, &one, sizeof(one));
    (void)written; /* an eventfd takes it, whether or not the node is alive */
}

void client_ring_doorbell(struct client_rings *rings, bool durable)
{
    rings->doorbells.newest_is_durable = durable;
    if (rings->doorbells.burst_end_pos != 0) {
        rings->doorbells.burst_end_pos = 0;
        __atomic_store_n(&rings->shared->burst.value, 0, __ATOMIC_RELEASE);
    }
    doorbell_ring(rings, durable ? LEAT_RING_TICKET_WRITING : 0);
}

/* ---- bursts ---- */

static inline void burst_continue(struct client_rings *rings, uint64_t tail)
{
    LEAT_DASSERT(tail >= rings->tail);
    rings->tail = tail;
    __atomic_store_n(&rings->shared->tail.value, tail, __ATOMIC_RELEASE); /* the records first */
    doorbell_ring(rings, LEAT_RING_TICKET_WRITING | LEAT_RING_TICKET_HOLDS);
}

/* The newest append ends the open burst. Else it begins one, if it follows an append to its log.
 * A burst takes half of the window, so that the next one is written while it is on its way. */
__attribute__((noinline)) static void burst_turn(struct leat_client *client,
                                                 const struct client_log *log, uint64_t tail)
{
    struct client_rings *rings = &client->rings;
    struct client_doorbells *doorbells = &rings->doorbells;
    uint64_t begin_pos = rings->shared->tail.value; /* staged records lie behind it */
    uint64_t bytes = leat_ring_extent(client_at(client, client->next - 1)->payload_bytes) *
                     (client->in_flight_max / 2);
    bytes = bytes < BURST_BYTES_MAX ? bytes : BURST_BYTES_MAX;
    bytes = bytes < client->ring_bytes / 4 ? bytes : client->ring_bytes / 4;
    if (doorbells->burst_end_pos != 0 || begin_pos + bytes <= tail ||
        client_at(client, client->next - 2)->log_place != log->place) {
        client_ring_publish(rings, tail, true);
        return;
    }
    doorbells->newest_is_durable = true;
    doorbells->burst_log_id = log->log_id;
    doorbells->burst_end_pos = begin_pos + bytes;
    __atomic_store_n(&rings->shared->burst.value, begin_pos + 1, __ATOMIC_RELEASE);
    burst_continue(rings, tail);
}

void client_burst_publish(struct leat_client *client, const struct client_log *log, uint64_t tail)
{
    const struct client_doorbells *doorbells = &client->rings.doorbells;
    if (tail < doorbells->burst_end_pos && log->log_id == doorbells->burst_log_id)
        burst_continue(&client->rings, tail);
    else
        burst_turn(client, log, tail);
}

/* ---- the worker wakes the client (WK3) ---- */

/* The worker writes a byte after it has stored `woken`, so the byte may still be on its way. */
static void sleep_drain(struct client_doorbells *doorbells, uint64_t woken)
{
    char bytes[16];
    uint64_t owed = woken - doorbells->drained;
    if (owed == 0)
        return;
    ssize_t count = read(doorbells->own_fd, bytes, owed < sizeof(bytes) ? owed : sizeof(bytes));
    doorbells->drained += count > 0 ? (uint64_t)count : 0;
}

uint64_t client_sleep_arm(struct leat_client *client, uint64_t follows)
{
    struct client_rings *rings = &client->rings;
    uint64_t woken = client_load(&rings->answers->woken.value);
    sleep_drain(&rings->doorbells, woken);
    follows |= client->wake_follows;
    if (rings->shared->sleeps.value == woken + 1 && (follows & ~rings->shared->follows.value) == 0)
        return woken + 1;
    __atomic_store_n(&rings->shared->follows.value, follows, __ATOMIC_RELAXED);
    __atomic_store_n(&rings->shared->sleeps.value, woken + 1, __ATOMIC_RELEASE);
    /* The ticket before the caller's next check: pairs with doorbells_wake_clients(). */
    __atomic_thread_fence(__ATOMIC_SEQ_CST);
    return woken + 1;
}

static void sleep_until(struct leat_client *client, uint64_t until_ns)
{
    uint64_t now_ns = client_now_ns();
    if (until_ns <= now_ns)
        return;
    uint64_t sleep_ns = until_ns - now_ns < SLEEP_MAX_NS ? until_ns - now_ns : SLEEP_MAX_NS;
    struct pollfd pipe_end = {.fd = client->rings.doorbells.own_fd, .events = POLLIN};
    struct timespec timeout = {.tv_nsec = (long)sleep_ns};
    if (ppoll(&pipe_end, 1, &timeout, NULL) <= 0 || !(pipe_end.revents & POLLHUP))
        return;
    now_ns = client_now_ns();
    client_look(client, now_ns); /* the node may have left a reason */
    if (client->state == CLIENT_UP)
        client_hang_up(client, LEAT_ECLOSED, now_ns);
}

/* False: the caller has spun for long enough. Beside a worker that polls, that takes longer: each
 * wake-up costs that worker a system call, which delays all of its other clients. */
static bool sleep_spin(struct leat_client *client, struct client_pace *pace)
{
    if (!client->rings.doorbells.worker_sleeps)
        return client_spin(pace);
    if (client->in_flight >= SLEEP_MANY && client->rings.doorbells.newest_is_durable)
        return false;
    uint64_t now_ns = client_now_ns();
    if (pace->spins_since_ns == 0)
        pace->spins_since_ns = now_ns;
    if (!leat_spin_goes_on(&client->spin, pace->spins_since_ns, now_ns))
        return false;
    sched_yield();
    leat_spin_note_yield(&client->spin, now_ns, client_now_ns());
    return true;
}

/* Without a connection, nothing happens before the next attempt to attach. False: that is due. */
static bool sleep_until_retry(const struct leat_client *client, uint64_t until_ns)
{
    uint64_t now_ns = client_now_ns();
    if (client->retry_ns < until_ns)
        until_ns = client->retry_ns;
    if (until_ns > now_ns)
        client_sleep(until_ns - now_ns < SLEEP_MAX_NS ? until_ns - now_ns : SLEEP_MAX_NS);
    return until_ns > now_ns;
}

void client_await(struct leat_client *client, struct client_pace *pace, uint64_t follows,
                  uint64_t until_ns)
{
    client_burst_end(&client->rings);
    if (client->linger.count > 0) {
        client_linger_check(client,
                            follows != 0 || pace->keeps_linger ? client_now_ns() : UINT64_MAX);
        until_ns = client->linger.due_ns < until_ns ? client->linger.due_ns : until_ns;
    }
    if (client_task_current()) {
        uint64_t look_ns =
            client_now_ns() + (client->state == CLIENT_DOWN ? SLEEP_MAX_NS : SLEEP_TASK_NS);
        client_task_wait((struct client_wait){.until_ns = until_ns < look_ns ? until_ns : look_ns,
                                              .descriptor = -1,
                                              .on_poll = true});
        return;
    }
    if (client->state != CLIENT_UP || client->identity != CLIENT_ID_GOOD) {
        pace->ticket = 0;
        if (client->state != CLIENT_DOWN || !sleep_until_retry(client, until_ns))
            client_pause(pace);
        return;
    }
    if (pace->ticket == 0 && sleep_spin(client, pace))
        return;
    /* The caller checks its condition once between the arming of a ticket and the sleep on it. */
    uint64_t ticket = client_sleep_arm(client, follows);
    bool is_checked = ticket == pace->ticket && client->attach_count == pace->attach_count;
    pace->ticket = ticket;
    pace->attach_count = client->attach_count;
    if (is_checked)
        sleep_until(client, until_ns);
}
