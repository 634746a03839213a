/* SPDX-License-Identifier: Apache-2.0
 *
 * A command from leat_service_append to its outcome. Only replay.c reports success, when it reads
 * the command. If libleat cannot tell an outcome, the writer appends a seal. Every replica ignores
 * the writer's earlier commands that arrive after the seal, so reading it settles all of them.
 *
 * pendings.first <= first_unsent <= pendings.next. Commands below first_unsent are in libleat.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "service_private.h"

#define QUEUED_BYTES_MAX (64u << 20)
#define SEAL_RETRY_NS    (100 * SERVICE_MS)

static struct pending *pending_at(const struct leat_service *service, uint64_t sequence)
{
    return queue_at(&service->pendings, sequence, sizeof(struct pending));
}

static void pending_drop_copy(struct leat_service *service, struct pending *pending)
{
    assert(!pending->copy ||
           service->info.queued_bytes >= pending->length + sizeof(struct record_head));
    if (pending->copy)
        service->info.queued_bytes -= pending->length + sizeof(struct record_head);
    free(pending->copy);
    pending->copy = NULL;
}

bool append_end(struct leat_service *service, uint64_t sequence, void **ret_user)
{
    struct queue *pendings = &service->pendings;
    if (sequence < pendings->first || sequence >= pendings->next)
        return false;
    struct pending *pending = pending_at(service, sequence);
    if (pending->has_ended)
        return false;
    pending->has_ended = true;
    assert(service->pending_bytes >= pending->length + sizeof(struct record_head));
    service->pending_bytes -= pending->length + sizeof(struct record_head);
    pending_drop_copy(service, pending);
    *ret_user = pending->user;
    while (pendings->first < pendings->next && pending_at(service, pendings->first)->has_ended)
        pendings->first++;
    if (service->first_unsent < pendings->first)
        service->first_unsent = pendings->first;
    return true;
}

static void append_fail(struct leat_service *service, uint64_t sequence, int error)
{
    void *user;
    if (!service->is_closed && append_end(service, sequence, &user))
        service->options.machine->failed(service->options.context, user, error);
}

void append_fail_sent(struct leat_service *service, int error)
{
    for (uint64_t i = service->pendings.first, end = service->first_unsent; i < end; i++)
        append_fail(service, i, error);
}

void append_fail_all(struct leat_service *service, int error)
{
    append_fail_sent(service, LEAT_EDEADLINE);
    for (uint64_t i = service->pendings.first; i < service->pendings.next; i++)
        append_fail(service, i, error);
}

void append_release(struct leat_service *service)
{
    for (uint64_t i = service->pendings.first; i < service->pendings.next; i++)
        free(pending_at(service, i)->copy);
    free(service->pendings.items);
}

static int record_send(struct leat_service *service, enum record_kind kind, uint64_t sequence,
                       const void *data, size_t length)
{
    struct leat_client *client = service->host->client;
    struct record_head head = {SERVICE_MAGIC, kind, service->writer, sequence,
                               service->state.seal_count};
    void *bytes;
    int rc = leat_claim(client, service->options.log, sizeof(head) + length, &bytes);
    if (rc != LEAT_OK)
        return rc;
    memcpy(bytes, &head, sizeof(head));
    if (length > 0)
        memcpy((uint8_t *)bytes + sizeof(head), data, length);
    rc = leat_publish(client, LEAT_ACK_DURABLE, service->options.append_timeout_ns,
                      service_tag(sequence, kind), NULL);
    if (rc != LEAT_OK)
        leat_claim_abort(client);
    return rc;
}

/* A command that is sent before the newest seals are known may be void. */
static bool may_send(const struct leat_service *service)
{
    return service->info.is_ready && !service->needs_seal && limit_admits(service);
}

int leat_service_append(struct leat_service *service, const void *data, size_t length, void *user)
{
    if (service->error != LEAT_OK)
        return service->error;
    if (length > service->info.command_bytes)
        return LEAT_ETOOBIG;
    if (queue_reserve(&service->pendings, sizeof(struct pending)) != LEAT_OK)
        return LEAT_ENOMEM;
    uint64_t sequence = service->pendings.next;
    service->host->busy_ns = service_now_ns();
    struct pending pending = {.user = user,
                              .length = length,
                              .deadline_ns =
                                  service->host->busy_ns + service->options.append_timeout_ns};
    if (service->first_unsent == sequence && may_send(service) &&
        record_send(service, RECORD_COMMAND, sequence, data, length) == LEAT_OK) {
        service->first_unsent++;
    } else {
        if (service->info.queued_bytes + length > QUEUED_BYTES_MAX)
            return LEAT_EAGAIN;
        pending.copy = malloc(length + 1);
        if (!pending.copy)
            return LEAT_ENOMEM;
        if (length > 0)
            memcpy(pending.copy, data, length);
        service->info.queued_bytes += length + sizeof(struct record_head);
        host_wake_in(service->host, 1);
        service->host->is_due = true;
    }
    *pending_at(service, service->pendings.next++) = pending;
    service->pending_bytes += length + sizeof(struct record_head);
    return LEAT_OK;
}

void append_take_result(struct leat_service *service, const struct leat_result *result)
{
    uint64_t sequence = result->user >> 3;
    if ((result->user & 7) == RECORD_SEAL) {
        service->seal_is_sent = false;
        service->seal_retry_ns = service->host->now_ns + SEAL_RETRY_NS;
    } else if (leat_outcome(result->error) == LEAT_END_NO) {
        append_fail(service, sequence, result->error);
    } else if (sequence >= service->pendings.first && result->error != LEAT_EDEADLINE) {
        service->needs_seal = true;
    }
}

static void append_send_queued(struct leat_service *service)
{
    while (service_runs(service) && may_send(service) &&
           service->first_unsent < service->pendings.next) {
        uint64_t sequence = service->first_unsent;
        struct pending *pending = pending_at(service, sequence);
        int rc = record_send(service, RECORD_COMMAND, sequence, pending->copy, pending->length);
        if (rc == LEAT_EAGAIN) {
            host_wake_in(service->host, 1);
            return;
        }
        service->first_unsent++;
        pending_drop_copy(service, pending);
        if (rc != LEAT_OK)
            append_fail(service, sequence, rc == LEAT_EDEADLINE ? LEAT_EAGAIN : rc);
    }
}

void append_step(struct leat_service *service)
{
    struct leat_host *host = service->host;
    struct queue *pendings = &service->pendings;
    while (service_runs(service) && pendings->first < pendings->next &&
           pending_at(service, pendings->first)->deadline_ns <= host->now_ns)
        append_fail(service, pendings->first,
                    pendings->first < service->first_unsent ? LEAT_EDEADLINE
                    : limit_is_reached(service)             ? LEAT_EQUOTA
                                                            : LEAT_ENOLEADER);
    assert(pendings->first <= service->first_unsent && service->first_unsent <= pendings->next);
    if (pendings->first == service->first_unsent && !service->seal_is_sent)
        service->needs_seal = false; /* nothing is left to settle */
    if (service->needs_seal && !service->seal_is_sent && host->now_ns >= service->seal_retry_ns)
        service->seal_is_sent = record_send(service, RECORD_SEAL, 0, NULL, 0) == LEAT_OK;
    append_send_queued(service);
    if (pendings->first < pendings->next && host->busy_ns < host->now_ns)
        host->busy_ns = host->now_ns;
}
