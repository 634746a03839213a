/* SPDX-License-Identifier: Apache-2.0
 *
 * See order.h.
 */
#include "append/order.h"

#include "base/assert.h"

static bool barrier_has(const struct client_barrier *barrier, uint32_t log)
{
    for (unsigned i = 0; i < barrier->count; i++) {
        if (barrier->logs[i] == log)
            return true;
    }
    return false;
}

static bool barrier_is_own(const struct leat_client *client, const struct client_barrier *barrier)
{
    return client->tasks.running && client->tasks.running->argument == barrier->call;
}

/* A transaction with more logs is refused. */
void client_barrier_name(struct client_barrier *barrier, uint32_t log)
{
    if (barrier->count < LEAT_TXN_LOGS && !barrier_has(barrier, log))
        barrier->logs[barrier->count++] = log;
}

void client_barrier_add(struct leat_client *client, struct client_barrier *barrier)
{
    LEAT_ASSERT(!barrier->link && !barrier->next);
    barrier->link = &client->tasks.barriers;
    while (*barrier->link)
        barrier->link = &(*barrier->link)->next;
    *barrier->link = barrier;
}

void client_barrier_remove(struct client_barrier *barrier)
{
    if (!barrier->link)
        return;
    LEAT_ASSERT(*barrier->link == barrier);
    *barrier->link = barrier->next;
    if (barrier->next)
        barrier->next->link = barrier->link;
    barrier->link = NULL;
}

void client_barriers_note_send(struct leat_client *client)
{
    struct client_barrier *barrier = client->tasks.barriers;
    while (barrier && !barrier_is_own(client, barrier))
        barrier = barrier->next;
    if (barrier && !barrier->outlasts_send)
        client_barrier_remove(barrier);
}

bool client_barriers_hold(const struct leat_client *client, uint32_t log)
{
    for (const struct client_barrier *barrier = client->tasks.barriers;
         barrier && !barrier_is_own(client, barrier); barrier = barrier->next) {
        if (barrier_has(barrier, log))
            return true;
    }
    return false;
}
