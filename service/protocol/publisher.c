/* SPDX-License-Identifier: Apache-2.0
 *
 * See publisher.h. Tests: tests/service_sim, tests/apps/service/test_service_failover.py.
 */
#include "protocol/publisher.h"

#include <assert.h>

/* How long the log must be still, for a process on its leader's node and for the others. */
#define BESIDE_LEADER_NS (2 * MILLISECOND)
#define ELSEWHERE_NS     (40 * MILLISECOND)
#define SLOW_NS          (250 * MILLISECOND) /* of missing output, while the log moves */
#define YIELD_REST_NS    (10 * SECOND)
#define BATCHES_MAX      SERVICE_LIMIT(1024u, 3u)

void publisher_stop(struct publisher *publisher)
{
    publisher_move(&publisher->state, PUBLISHER_OFF);
    publisher->attempt++;
    publisher->in_flight = 0;
}

uint64_t publisher_patience_ns(const struct publisher *publisher)
{
    return publisher->log.role == LEAT_ROLE_LEADER || publisher->is_relief ? BESIDE_LEADER_NS
                                                                           : ELSEWHERE_NS;
}

bool publisher_may_send(const struct publisher *publisher, const struct queue *outbox)
{
    if (publisher->state == PUBLISHER_OFF)
        return false;
    assert(outbox->head_pos <= publisher->send_pos && publisher->send_pos <= outbox->tail_pos);
    return publisher->send_pos < outbox->tail_pos &&
           publisher->in_flight < (publisher->state == PUBLISHER_ON ? BATCHES_MAX : 1);
}

void publisher_note_sent(struct publisher *publisher, uint64_t end_pos, uint64_t end_offset)
{
    assert(publisher->state != PUBLISHER_OFF && end_pos > publisher->send_pos);
    assert(publisher->in_flight < BATCHES_MAX);
    publisher->send_pos = end_pos;
    publisher->sent_offset = end_offset;
    publisher->in_flight++;
}

static void publisher_try(struct publisher *publisher, const struct queue *outbox, uint64_t offset)
{
    const struct produced *entry;
    publisher_stop(publisher);
    publisher_move(&publisher->state, PUBLISHER_TRYING);
    publisher->send_pos = outbox->head_pos;
    while (publisher->send_pos < outbox->tail_pos &&
           (entry = queue_at(outbox, publisher->send_pos))->offset < offset)
        publisher->send_pos += produced_extent(entry);
    assert(publisher->send_pos <= outbox->tail_pos);
}

void publisher_take_result(struct publisher *publisher, const struct queue *outbox,
                           const struct leat_result *result, uint64_t now_ns)
{
    if (result->user != publisher->attempt)
        return;
    assert(publisher->in_flight > 0 && publisher->state != PUBLISHER_OFF);
    publisher->in_flight--;
    if (result->error == LEAT_OK) {
        publisher_move(&publisher->state, PUBLISHER_ON);
    } else if (result->error == LEAT_ECONDITION && publisher->state == PUBLISHER_TRYING &&
               result->detail > publisher->sent_offset - result->record_count &&
               result->detail < publisher->missing_offset) {
        /* A slow publisher has moved, but not far enough. */
        publisher_try(publisher, outbox, result->detail);
    } else {
        publisher_stop(publisher);
        publisher->missing_ns = now_ns;
        /* Only a lost race is worth repeating soon. */
        publisher->still_ns = now_ns + (result->error == LEAT_ECONDITION ? 0 : SLOW_NS);
    }
}

/* When to try, if the output stays missing. */
static uint64_t takeover_ns(struct publisher *publisher, const struct machine *machine,
                            uint64_t now_ns)
{
    if (outbox_offset(machine) >= publisher->missing_offset) {
        publisher->missing_offset = machine->progress.output_offset;
        publisher->missing_ns = publisher->still_ns = now_ns;
    }
    if (publisher->still_position != publisher->log.commit_durable ||
        publisher->log.commit_replicated > publisher->log.commit_durable) {
        publisher->still_position = publisher->log.commit_durable;
        publisher->still_ns = greater(publisher->still_ns, now_ns);
    }
    if (publisher->state != PUBLISHER_OFF) /* what it has sent may have been rolled back */
        return publisher->still_ns + SLOW_NS;
    return lesser(publisher->still_ns + publisher_patience_ns(publisher),
                  publisher->missing_ns + SLOW_NS);
}

/* A process beside the leader saves each reply a hop. */
static bool should_yield(const struct publisher *publisher, uint64_t now_ns)
{
    return publisher->state == PUBLISHER_ON && publisher->log.role != LEAT_ROLE_LEADER &&
           publisher->log.leader_node != 0 &&
           publisher->successor_node == publisher->log.leader_node && now_ns >= publisher->yield_ns;
}

uint64_t publisher_decide(struct publisher *publisher, const struct machine *machine,
                          bool may_start, uint64_t now_ns)
{
    if (outbox_first(machine) && should_yield(publisher, now_ns)) {
        publisher->yield_ns = now_ns + YIELD_REST_NS;
        publisher_stop(publisher);
    } else if (publisher->state != PUBLISHER_OFF &&
               publisher->send_pos < machine->outbox.head_pos) {
        publisher_stop(publisher); /* another process is ahead */
    }
    if (!outbox_first(machine))
        return UINT64_MAX;
    uint64_t due_ns = takeover_ns(publisher, machine, now_ns);
    if (!may_start || publisher->in_flight > 0)
        return UINT64_MAX;
    if (now_ns < due_ns)
        return due_ns;
    publisher->still_ns = now_ns;
    publisher_try(publisher, &machine->outbox, 0);
    return UINT64_MAX;
}

/* The log's time is at least its last record's, plus what has passed since that was read. The
 * record may have been old then, so the wall clock may cause one earlier tick for each deadline. */
uint64_t ticker_due_ns(const struct ticker *ticker, const struct publisher *publisher,
                       const struct machine *machine, uint64_t idle_ns, uint64_t now_ns,
                       uint64_t wall_ns)
{
    uint64_t deadline_ns = machine_tick_ns(machine), timer_ns = timers_due_ns(&machine->timers);
    uint64_t patience_ns = publisher->state == PUBLISHER_ON ? 0 : publisher_patience_ns(publisher);
    uint64_t wanted_ns = time_after(greater(deadline_ns, machine->progress.time_ns), patience_ns);
    uint64_t log_ns = machine->progress.time_ns + idle_ns;
    if (deadline_ns == timer_ns && ticker->guessed_ns != timer_ns)
        log_ns = greater(log_ns, wall_ns);
    return greater(time_after(now_ns, wanted_ns - lesser(wanted_ns, log_ns)), ticker->rest_ns);
}
