/* SPDX-License-Identifier: Apache-2.0
 *
 * The worker's half of the two doorbells between it and each client (base/local/ring.h). Every
 * worker wakes clients, and one with `idle: block` is woken by them. Every word of a client's
 * region is hostile: a wrong value costs that client its wake-ups, or the worker a pass. Worker's
 * thread. Tests: tests/system/clients/test_block.py, tests/sim/.
 */
#include <unistd.h>

#include "clients.h"
#include "shared.h"

static bool client_is_home(const struct client_table *clients, const struct node_client *client)
{
    return client->rings && client->home == clients->env->number;
}

/* ---- the worker wakes clients (WK3) ---- */

void doorbells_wake(const struct node_rings *rings)
{
    static const char byte = 1;
    if (!rings->has_doorbells)
        return;
    uint64_t ticket = shared_word(&rings->shared->sleeps);
    uint64_t before = ticket - 1;
    /* Of several workers one wins, so that each ticket gets one byte. */
    if (__atomic_load_n(&rings->answers->woken.value, __ATOMIC_RELAXED) != before ||
        !__atomic_compare_exchange_n(&rings->answers->woken.value, &before, ticket, false,
                                     __ATOMIC_SEQ_CST, __ATOMIC_RELAXED))
        return;
    ssize_t written = write(rings->wake_fd, &byte, 1); /* EAGAIN: the client never reads */
    (void)written;
}

static void doorbells_wake_readers(const struct client_table *clients, uint64_t moved_logs)
{
    for (uint32_t i = 0; i < clients->reader_count; i++) {
        if (shared_word(clients->readers[i].follows) & moved_logs)
            doorbells_wake(clients->readers[i].rings);
    }
    for (uint32_t i = 0; i < clients->announced_count; i++) {
        if (shared_word(&clients->announced[i]->shared->follows) & moved_logs)
            doorbells_wake(clients->announced[i]);
    }
}

void doorbells_wake_clients(struct client_table *clients)
{
    uint64_t moved_logs = clients->env->moved_logs;
    if (moved_logs == 0 && clients->told_count == 0)
        return;
    clients->env->moved_logs = 0;
    /* The results before the loads of `sleeps`: pairs with the fence in client_sleep_arm(). */
    atomic_thread_fence(memory_order_seq_cst);
    while (clients->told_count > 0) {
        struct node_client *client = &clients->all[clients->told[--clients->told_count]];
        client->has_news = false;
        doorbells_wake(client->rings);
    }
    if (moved_logs != 0)
        doorbells_wake_readers(clients, moved_logs);
}

/* ---- clients wake the worker (WK2) ---- */

static void doorbells_announce(struct client_table *clients, uint64_t ticket)
{
    for (uint32_t i = 0; i < clients->high; i++) {
        const struct node_client *client = &clients->all[i];
        /* A client omits its doorbell only while the ticket says that its burst is held (BU3). */
        bool holds = ticket != 0 && client->burst.look_ns != 0;
        if (client_is_home(clients, client))
            __atomic_store_n(&client->rings->answers->worker_sleeps.value,
                             ticket | (holds ? LEAT_RING_TICKET_HOLDS : 0), __ATOMIC_RELAXED);
    }
}

/* True if the ring has records that no pass has had the chance to take, or a held burst has ended.
 */
static bool client_has_published(struct node_client *client)
{
    if (client->let_go || client->detaching)
        return false;
    if (client->burst.look_ns != 0)
        return shared_word(&client->rings->shared->burst) != client->burst.word;
    uint64_t tail = shared_word(&client->rings->shared->tail);
    if (tail == client->taken || tail == client->tail_seen)
        return false;
    client->tail_seen = tail;
    return true;
}

bool doorbells_sleep_begin(struct client_table *clients, bool for_durable)
{
    bool published = false;
    clients->sleep_count++;
    doorbells_announce(clients, clients->sleep_count * LEAT_RING_TICKET_STEP +
                                    (for_durable ? 0 : LEAT_RING_TICKET_WRITING));
    /* The tickets before the loads of the tails: pairs with the fence in client_ring_doorbell(). */
    atomic_thread_fence(memory_order_seq_cst);
    for (uint32_t i = 0; i < clients->high; i++) {
        if (client_is_home(clients, &clients->all[i]))
            published |= client_has_published(&clients->all[i]);
    }
    if (published)
        doorbells_announce(clients, 0);
    return !published;
}

void doorbells_sleep_end(struct client_table *clients)
{
    doorbells_announce(clients, 0);
}

enum clients_need doorbells_need(const struct client_table *clients)
{
    enum clients_need need = clients->answer ? CLIENTS_NEED_POLLING : CLIENTS_NEED_NOTHING;
    for (uint32_t i = 0; i < clients->high && need != CLIENTS_NEED_POLLING; i++) {
        const struct node_client *client = &clients->all[i];
        if (!client->rings)
            continue;
        bool is_home = client->home == clients->env->number;
        if (is_home && !client->rings->has_doorbells)
            need = CLIENTS_NEED_POLLING;
        else if (client->slot_first != client->slot_next || client->detaching ||
                 (is_home && !client->let_go && client->tail_seen > client->taken))
            need = CLIENTS_NEED_TICKS;
    }
    return need;
}
