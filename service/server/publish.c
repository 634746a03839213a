/* SPDX-License-Identifier: Apache-2.0
 *
 * Publishes the outbox (SV3), and compares it with the durable output (SV4). There is no election:
 * a process tries when output stays missing, and stops when a condition fails. The timings only
 * choose who tries first. Tests: tests/apps/service/test_service_failover.py,
 * test_service_faults.py.
 */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "server/live.h"

#define BESIDE_LEADER_NS                                                                           \
    (2 * MILLISECOND)                     /* of a still log, for a process on its leader's node    \
                                           */
#define ELSEWHERE_NS  (40 * MILLISECOND)  /* for the others */
#define SLOW_NS       (250 * MILLISECOND) /* of missing output, while the log moves */
#define YIELD_REST_NS (10 * SECOND)
#define BATCH_BYTES   (128u << 10)
#define BATCHES_MAX   1024u

static void publisher_stop(struct publisher *publisher)
{
    publisher->state = PUBLISHER_OFF;
    publisher->attempt++;
    publisher->in_flight = 0;
}

void publisher_reset(struct live *live)
{
    struct publisher *publisher = &live->publisher;
    publisher_stop(publisher);
    leat_reader_close(publisher->reader);
    publisher->reader = NULL;
    publisher->missing_offset = 0;
}

uint64_t publisher_patience_ns(const struct live *live)
{
    return live->publisher.log.role == LEAT_ROLE_LEADER ? BESIDE_LEADER_NS : ELSEWHERE_NS;
}

/* ---- sending ---- */

static int send_batch(struct live *live)
{
    struct publisher *publisher = &live->publisher;
    const struct queue *outbox = &live->server.first.outbox;
    uint64_t pos = publisher->send_pos, count = 0;
    const struct produced *entry = queue_at(outbox, pos);
    uint64_t offset = entry->offset,
             bytes = greater(entry->length, lesser(outbox->tail_pos - pos, BATCH_BYTES));
    bool is_chained = publisher->in_flight > 0 && offset == publisher->sent_offset;
    int rc = leat_batch_begin(live->client, live->output_log, 1, bytes);
    if (rc != LEAT_OK)
        return rc;
    for (; pos < outbox->tail_pos; pos += produced_extent(entry), count++) {
        entry = queue_at(outbox, pos);
        if (entry->offset != offset + count ||
            leat_batch_add(live->client, entry->stored, entry->length) != LEAT_OK)
            break;
    }
    /* SV8: the outbox keeps the output until it is durable. */
    enum leat_ack ack = publisher->log.accepts_replicated ? LEAT_ACK_REPLICATED : LEAT_ACK_DURABLE;
    rc = leat_batch_commit_at(live->client, offset | (is_chained ? LEAT_CHAINED : 0),
                              ack | LEAT_STORED, UINT64_MAX, publisher->attempt, NULL);
    if (rc != LEAT_OK) {
        leat_batch_abort(live->client);
        return rc;
    }
    publisher->send_pos = pos;
    publisher->sent_offset = offset + count;
    publisher->in_flight++;
    live->has_worked = true;
    return LEAT_OK;
}

void publisher_send(struct live *live)
{
    struct publisher *publisher = &live->publisher;
    const struct queue *outbox = &live->server.first.outbox;
    if (publisher->state == PUBLISHER_OFF || !live->is_running)
        return;
    assert(outbox->head_pos <= publisher->send_pos && publisher->send_pos <= outbox->tail_pos);
    while (publisher->send_pos < outbox->tail_pos &&
           publisher->in_flight < (publisher->state == PUBLISHER_ON ? BATCHES_MAX : 1)) {
        if (send_batch(live) != LEAT_OK)
            break;
    }
}

static void publisher_try(struct live *live, uint64_t offset)
{
    struct publisher *publisher = &live->publisher;
    const struct queue *outbox = &live->server.first.outbox;
    const struct produced *entry;
    publisher_stop(publisher);
    publisher->state = PUBLISHER_TRYING;
    publisher->send_pos = outbox->head_pos;
    while (publisher->send_pos < outbox->tail_pos &&
           (entry = queue_at(outbox, publisher->send_pos))->offset < offset)
        publisher->send_pos += produced_extent(entry);
}

void publisher_take_result(struct live *live, const struct leat_result *result)
{
    struct publisher *publisher = &live->publisher;
    if (result->user != publisher->attempt)
        return;
    assert(publisher->in_flight > 0 && publisher->state != PUBLISHER_OFF);
    publisher->in_flight--;
    if (result->error == LEAT_OK) {
        publisher->state = PUBLISHER_ON;
    } else if (result->error == LEAT_ECONDITION && publisher->state == PUBLISHER_TRYING &&
               result->detail > publisher->sent_offset - result->record_count &&
               result->detail < publisher->missing_offset) {
        publisher_try(live, result->detail); /* a slow publisher has moved, but not far enough */
    } else {
        publisher_stop(publisher);
        publisher->missing_ns = live->now_ns;
        /* Only a lost race is worth repeating soon. */
        publisher->still_ns = live->now_ns + (result->error == LEAT_ECONDITION ? 0 : SLOW_NS);
    }
}

/* ---- comparing ---- */

static void found_mismatch(struct live *live, struct span published)
{
    const struct machine *machine = &live->server.first;
    struct fault fault;
    char place[160] = "in the log. The service is not deterministic";
    if (machine->start_offset > 0)
        snprintf(place + strlen(place), sizeof(place) - strlen(place),
                 ", or the snapshot at offset %" PRIu64 " is faulty", machine->start_offset);
    fault_of_mismatch(&fault, machine, published, place);
    live_abandon(live, &fault);
}

/* True if the log has output that all of its commands have not produced here. */
static bool has_surplus(const struct live *live)
{
    const struct machine *machine = &live->server.first;
    return machine->error == LEAT_OK &&
           machine->progress.offset >= live->instructions.command_end &&
           machine->progress.output_offset < live->instructions.output_end;
}

static int compare_output(struct live *live)
{
    struct publisher *publisher = &live->publisher;
    struct machine *machine = &live->server.first;
    struct leat_record record;
    int rc = LEAT_OK;
    if (!publisher->reader) {
        publisher->trimmed_offset = 0;
        rc = leat_reader_open(live->client, live->output_log, LEAT_FROM_OFFSET,
                              outbox_offset(machine), LEAT_ACK_DURABLE, &publisher->reader);
    }
    while (rc == LEAT_OK && live->is_running && (outbox_first(machine) || has_surplus(live))) {
        const struct produced *own = outbox_first(machine);
        if (own && own->offset < publisher->trimmed_offset) {
            outbox_drop_first(machine);
        } else if ((rc = leat_reader_next(publisher->reader, &record)) == LEAT_ETRIMMED) {
            publisher->trimmed_offset = leat_reader_offset(publisher->reader);
            rc = LEAT_OK;
        } else if (rc == LEAT_OK && record.offset >= outbox_offset(machine)) {
            struct span published = stored_message(publisher->reader);
            if (own && span_equals(published, produced_span(own)))
                outbox_drop_first(machine);
            else
                found_mismatch(live, published);
        }
    }
    publisher->is_at_end = publisher->reader && rc == LEAT_EAGAIN;
    return live_reader_failed(live, &publisher->reader, rc);
}

/* ---- deciding ---- */

/* When to try, if the output stays missing. */
static uint64_t takeover_ns(struct live *live)
{
    struct publisher *publisher = &live->publisher;
    const struct machine *machine = &live->server.first;
    if (outbox_offset(machine) >= publisher->missing_offset) {
        publisher->missing_offset = machine->progress.output_offset;
        publisher->missing_ns = publisher->still_ns = live->now_ns;
    }
    if (publisher->still_position != publisher->log.commit_durable ||
        publisher->log.commit_replicated > publisher->log.commit_durable) {
        publisher->still_position = publisher->log.commit_durable;
        publisher->still_ns = greater(publisher->still_ns, live->now_ns);
    }
    if (publisher->state != PUBLISHER_OFF) /* what it has sent may have been rolled back */
        return publisher->still_ns + SLOW_NS;
    return lesser(publisher->still_ns + publisher_patience_ns(live),
                  publisher->missing_ns + SLOW_NS);
}

/* A process beside the leader saves each reply a hop. */
static bool should_yield(const struct live *live)
{
    const struct publisher *publisher = &live->publisher;
    return publisher->state == PUBLISHER_ON && publisher->log.role != LEAT_ROLE_LEADER &&
           publisher->log.leader_node != 0 &&
           live->instructions.successor_node == publisher->log.leader_node &&
           live->now_ns >= publisher->yield_ns && outbox_first(&live->server.first);
}

int publisher_watch(struct live *live)
{
    struct publisher *publisher = &live->publisher;
    const struct machine *machine = &live->server.first;
    (void)leat_log_info(live->client, live->output_log, &publisher->log);
    int rc = compare_output(live);
    if (should_yield(live)) {
        publisher->yield_ns = live->now_ns + YIELD_REST_NS;
        publisher_stop(publisher);
    } else if (publisher->state != PUBLISHER_OFF &&
               publisher->send_pos < machine->outbox.head_pos) {
        publisher_stop(publisher); /* another process is ahead */
    }
    if (rc != LEAT_OK || !live->is_running || !outbox_first(machine))
        return rc;
    uint64_t due_ns = takeover_ns(live);
    if (publisher->is_at_end && publisher->in_flight == 0 && live->is_verified &&
        !live->instructions.is_held) {
        if (live->now_ns < due_ns) {
            live_wake_at(live, due_ns);
        } else {
            publisher->still_ns = live->now_ns;
            publisher_try(live, 0);
        }
    }
    publisher_send(live);
    return LEAT_OK;
}
