/* SPDX-License-Identifier: Apache-2.0
 *
 * The client's half of the two doorbells that a node with `worker.idle: block` gives it
 * (base/ring.h). Tests: tests/system/test_block.py, tests/sim/.
 */
#include <poll.h>
#include <sched.h>
#include <unistd.h>

#include "client_private.h"

#define SLEEP_MAX_NS  (100 * CLIENT_MS)
#define SLEEP_TASK_NS (5 * CLIENT_MS) /* the descriptor follows only logs that are read */
#define SLEEP_MANY    8u /* durable appends in flight; their results come a disk write apart */

/* ---- the client wakes the worker (WK2) ---- */

void client_ring_doorbell(struct client_rings *rings, bool durable)
{
    static const uint64_t one = 1;
    rings->doorbells.newest_is_durable = durable;
    /* The tail before the load of the ticket: pairs with the fence in doorbells_sleep_begin(). */
    __atomic_thread_fence(__ATOMIC_SEQ_CST);
    uint64_t ticket = __atomic_load_n(&rings->answers->worker_sleeps.value, __ATOMIC_RELAXED);
    if (ticket == 0 || ticket == rings->doorbells.worker_ticket ||
        (durable && (ticket & LEAT_RING_TICKET_WRITING)))
        return;
    rings->doorbells.worker_ticket = ticket;
    ssize_t written = write(rings->doorbells.worker_fd, &one, sizeof(one));
    (void)written; /* an eventfd takes it, whether or not the node is alive */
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

/* False: the caller has spun for long enough. */
static bool sleep_spin(struct leat_client *client, struct client_pace *pace)
{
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
    if (client->state != CLIENT_UP || client->identity != CLIENT_ID_GOOD ||
        !client->rings.doorbells.are_open) {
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
