/* SPDX-License-Identifier: Apache-2.0
 *
 * Linearizable reads. A barrier waits for a tail query that began after it, and then for the state
 * to reach that tail. One query is out at a time, and serves all barriers that came before it.
 *
 * barriers.first, barriers_answered <= barriers_asked <= barriers.next
 */
#include <assert.h>

#include "service_private.h"

#define TAIL_RETRY_MS 10

static struct barrier *barrier_at(const struct leat_service *service, uint64_t number)
{
    return queue_at(&service->barriers, number, sizeof(struct barrier));
}

int leat_service_read(struct leat_service *service, void (*done)(void *user, int error), void *user)
{
    if (service->error != LEAT_OK)
        return service->error;
    if (queue_reserve(&service->barriers, sizeof(struct barrier)) != LEAT_OK)
        return LEAT_ENOMEM;
    service->host->busy_ns = service_now_ns();
    service->host->is_due |= !service->tail_is_out;
    *barrier_at(service, service->barriers.next++) = (struct barrier){
        .done = done,
        .user = user,
        .deadline_ns = service->host->busy_ns + service->options.timeout_ns,
    };
    return LEAT_OK;
}

static void barrier_end_first(struct leat_service *service, int error)
{
    assert(service->barriers.first < service->barriers.next);
    struct barrier barrier = *barrier_at(service, service->barriers.first++);
    if (service->barriers_answered < service->barriers.first)
        service->barriers_answered = service->barriers.first;
    barrier.done(barrier.user, error);
}

void barrier_fail_all(struct leat_service *service, int error)
{
    while (!service->is_closed && service->barriers.first < service->barriers.next)
        barrier_end_first(service, error);
}

static void tail_failed(struct leat_service *service, int error)
{
    service->tail_retry_ns = service->host->now_ns + TAIL_RETRY_MS * SERVICE_MS;
    host_wake_in(service->host, TAIL_RETRY_MS);
    if (error == LEAT_EACCESS)
        service_stop(service, error);
}

static void tail_take(struct leat_service *service)
{
    uint64_t offset;
    int rc = leat_tail_poll(service->host->client, service->options.log, NULL, &offset);
    if (rc == 0)
        return;
    service->tail_is_out = false;
    if (rc < 0) {
        tail_failed(service, rc);
        return;
    }
    assert(service->barriers.first <= service->barriers_answered &&
           service->barriers_asked <= service->barriers.next);
    for (; service->barriers_answered < service->barriers_asked; service->barriers_answered++)
        barrier_at(service, service->barriers_answered)->offset = offset;
    if (service->ready_offset == UINT64_MAX)
        service->ready_offset = offset;
    if (offset < service->tail_floor)
        replay_rebuild(service); /* the state is of a longer log */
}

void barrier_step(struct leat_service *service)
{
    struct queue *barriers = &service->barriers;
    if (service->tail_is_out)
        tail_take(service);
    bool follows = service->phase == REPLAY_FOLLOW;
    if (follows && service->state.offset >= service->ready_offset)
        service->info.is_ready = true;
    while (service_runs(service) && barriers->first < barriers->next) {
        const struct barrier *barrier = barrier_at(service, barriers->first);
        if (follows && barriers->first < service->barriers_answered &&
            service->state.offset >= barrier->offset)
            barrier_end_first(service, LEAT_OK);
        else if (barrier->deadline_ns <= service->host->now_ns)
            barrier_end_first(service, LEAT_EDEADLINE);
        else
            break;
    }
}

void barrier_ask(struct leat_service *service)
{
    struct leat_host *host = service->host;
    if ((service->barriers.first < service->barriers.next || !service->info.is_ready) &&
        host->busy_ns < host->now_ns)
        host->busy_ns = host->now_ns;
    bool is_wanted =
        service->barriers_answered < service->barriers.next || service->ready_offset == UINT64_MAX;
    if (!is_wanted || service->tail_is_out || host->now_ns < service->tail_retry_ns)
        return;
    int rc = leat_tail_start(host->client, service->options.log, LEAT_ACK_DURABLE);
    if (rc != LEAT_OK) {
        tail_failed(service, rc);
        return;
    }
    service->tail_is_out = true;
    bool has_state = service->phase == REPLAY_VERIFY || service->phase == REPLAY_FOLLOW;
    service->tail_floor = has_state ? service->state.offset : 0;
    service->barriers_asked = service->barriers.next;
    service->info.tails++;
}
