/* SPDX-License-Identifier: Apache-2.0
 *
 * A client's records for logs of other workers, and other workers' clients' records for logs of
 * this one (handover.h). The record's bytes stay where they are, in the client's ring, until it
 * has ended: home gives them back no sooner. Worker's thread.
 * Tests: tests/system/clients/test_logs.py, with two workers.
 */
#include "handover.h"

#include "base/assert.h"
#include "clients.h"

/* ---- at home ---- */

bool handover_has_room(const struct client_table *clients, const struct node_client *client,
                       uint32_t log_id)
{
    uint32_t other = node_worker_of(log_id, clients->env->config->worker_count);
    uint32_t attached = clients->attached > 0 ? clients->attached : 1;
    return other == clients->env->number ||
           (clients->handed[other] < HANDOVER_RECORDS_MAX &&
            client->handed[other] * attached < HANDOVER_RECORDS_MAX);
}

void handover_record(struct client_table *clients, struct node_client *client, uint32_t log_id,
                     uint64_t slot, const struct client_slot *record)
{
    uint32_t other = node_worker_of(log_id, clients->env->config->worker_count);
    struct handover_message *message = handover_room(clients->outbox[other]);
    LEAT_ASSERT(message && other != clients->env->number);
    message->kind = HANDOVER_RECORD;
    message->log_id = log_id;
    message->rings = client->rings;
    message->slot = slot;
    message->record = *record;
    clients->handed[other]++;
    client->handed[other]++;
    handover_push(clients->outbox[other]);
}

void handover_attach(struct client_table *clients, struct node_rings *rings)
{
    for (uint32_t other = 0; other < LEAT_WORKERS_MAX; other++) {
        if (!clients->outbox[other])
            continue;
        struct handover_message *message = handover_room(clients->outbox[other]);
        LEAT_ASSERT(message); /* HANDOVER_MESSAGES_MAX counts it */
        message->kind = HANDOVER_ATTACH;
        message->rings = rings;
        handover_push(clients->outbox[other]);
    }
}

/* Asks every other worker to let go of a client's rings; again while a queue is full. */
void handover_detach(struct client_table *clients, struct node_client *client)
{
    for (uint32_t other = 0; other < clients->env->config->worker_count; other++) {
        struct handover_message *message;
        if (other == clients->env->number || (client->detach_asked & 1u << other) ||
            !(message = handover_room(clients->outbox[other])))
            continue;
        message->kind = HANDOVER_DETACH;
        message->rings = client->rings;
        handover_push(clients->outbox[other]);
        client->detach_asked |= 1u << other;
    }
}

/* ---- at the log's worker ---- */

void handover_ended(struct client_table *clients, const struct node_client *guest, uint64_t slot,
                    const struct leat_completion *completion)
{
    struct handover_queue *queue = clients->outbox[guest->home];
    struct handover_message *message = handover_room(queue);
    LEAT_ASSERT(message); /* home counts what is out */
    message->kind = HANDOVER_ENDED;
    message->rings = guest->rings;
    message->slot = slot;
    message->completion = *completion;
    handover_push(queue);
}

uint32_t handover_fingerprints(const struct client_table *clients, uint32_t *fingerprints)
{
    uint32_t count = clients->announced_count;
    for (uint32_t i = 0; i < count; i++)
        fingerprints[i] = leat_client_fingerprint(&clients->announced[i]->client);
    for (uint32_t i = 0; i < clients->high; i++) {
        const struct node_client *client = &clients->all[i];
        if (!client->rings || client->home != clients->env->number)
            continue;
        LEAT_ASSERT(count < NODE_CLIENTS_MAX); /* each has a control connection */
        fingerprints[count++] = leat_client_fingerprint(&client->rings->client);
    }
    return count;
}
