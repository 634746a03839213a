/* SPDX-License-Identifier: Apache-2.0
 *
 * Messages from the node's other workers (handover.h). Worker's thread.
 * Tests: tests/system/clients/test_logs.py, with two workers.
 */
#include "base/assert.h"
#include "clients.h"

#define HANDOVER_BURST 256u /* messages of one worker a pass */

static void handover_take_ended(struct client_table *clients, uint32_t other,
                                const struct handover_message *message)
{
    struct node_client *client = &clients->all[message->rings->slot];
    LEAT_ASSERT(clients->handed[other] > 0 && client->rings == message->rings);
    clients->handed[other]--;
    LEAT_DASSERT(client->handed[other] > 0);
    client->handed[other]--;
    clients_foreign_ended(clients, client, message->slot, &message->completion);
}

static bool handover_take_detach(struct client_table *clients, uint32_t other,
                                 const struct handover_message *message)
{
    struct node_rings *rings = message->rings;
    struct handover_message *answer = handover_room(clients->outbox[other]);
    if (!answer)
        return false;
    answer->slot = clients_unended(clients, rings); /* they are answered by this one word */
    clients_forget(clients, rings);
    for (uint32_t i = 0; i < clients->announced_count; i++) {
        if (clients->announced[i] == rings)
            clients->announced[i] = clients->announced[--clients->announced_count];
    }
    answer->kind = HANDOVER_DETACHED;
    answer->rings = rings;
    handover_push(clients->outbox[other]);
    return true;
}

static bool handover_take(struct client_table *clients, uint32_t other,
                          const struct handover_message *message)
{
    switch (message->kind) {
    case HANDOVER_RECORD:
        clients_take_guest(clients, other, message->rings, message->log_id, message->slot,
                           &message->record);
        return true;
    case HANDOVER_ENDED:
        handover_take_ended(clients, other, message);
        return true;
    case HANDOVER_ATTACH:
        LEAT_ASSERT(clients->announced_count < NODE_CLIENTS_MAX);
        clients->announced[clients->announced_count++] = message->rings;
        doorbells_wake(message->rings); /* a log that it follows may have moved meanwhile */
        return true;
    case HANDOVER_DETACH:
        return handover_take_detach(clients, other, message);
    case HANDOVER_DETACHED:
        LEAT_ASSERT(clients->handed[other] >= message->slot);
        clients->handed[other] -= (uint32_t)message->slot;
        clients_detached(clients, &clients->all[message->rings->slot]);
        return true;
    }
    return true;
}

unsigned handover_poll(struct client_table *clients)
{
    unsigned work = 0;
    for (uint32_t other = 0; other < clients->env->config->worker_count; other++) {
        const struct handover_message *message;
        struct handover_queue *queue = clients->inbox[other];
        for (unsigned i = 0; i < HANDOVER_BURST && queue; i++) {
            message = handover_peek(queue);
            if (!message || !handover_take(clients, other, message))
                break;
            handover_pop(queue);
            work++;
        }
    }
    return work;
}
