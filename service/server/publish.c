/* SPDX-License-Identifier: Apache-2.0
 *
 * Publishes the outbox (SV3), and compares it with the durable output (SV4). protocol/publisher.h
 * decides when to publish. Tests: tests/service_sim, tests/apps/service/test_service_failover.py,
 * test_service_faults.py.
 */
#include <inttypes.h>
#include <stdio.h>

#include "server/live.h"

#define BATCH_BYTES SERVICE_LIMIT(128u << 10, 256u)

void output_reset(struct live *live)
{
    publisher_stop(&live->publisher);
    live->publisher.missing_offset = 0;
    leat_reader_close(live->outputs);
    live->outputs = NULL;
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
    publisher_note_sent(publisher, pos, offset + count);
    live->has_worked = true;
    return LEAT_OK;
}

void output_send(struct live *live)
{
    while (live_runs(live) && publisher_may_send(&live->publisher, &live->server.first.outbox) &&
           send_batch(live) == LEAT_OK)
        continue;
}

/* ---- comparing ---- */

static void found_mismatch(struct live *live, struct span published)
{
    const struct machine *machine = &live->server.first;
    struct fault fault;
    char place[160] = "in the log. The service is not deterministic, or the builds differ";
    if (machine->start_offset > 0)
        snprintf(place + strlen(place), sizeof(place) - strlen(place),
                 ", or the snapshot at offset %" PRIu64 " is faulty", machine->start_offset);
    fault_of_mismatch(&fault, machine, published, place);
    live->status.is_extra = published.length == 0;
    (fault.kind == FAULT_DIFFERENCE ? live_freeze : live_abandon)(live, &fault);
}

/* True if the log has output that all of its commands have not produced here. */
static bool has_surplus(const struct live *live)
{
    const struct machine *machine = &live->server.first;
    return machine->error == LEAT_OK &&
           machine->progress.offset >= live->instructions.command_end &&
           machine->progress.output_offset < live->instructions.output_end;
}

/* True if the senior has passed the command of the first output without producing that. */
static bool has_extra(struct live *live)
{
    const struct produced *own = outbox_first(&live->server.first);
    if (!own || live->reference.offset == 0)
        return false;
    if (output_decode(produced_span(own)).head.command_offset >= live->reference.offset)
        live->reference = (struct progress){0};
    return live->reference.offset != 0 && own->offset >= live->reference.output_offset;
}

/* Returns the reader's last error. EAGAIN: the log lacks the next output. */
static int compare_output(struct live *live)
{
    struct machine *machine = &live->server.first;
    struct leat_record record;
    int rc = LEAT_OK;
    if (!live->outputs) {
        live->trimmed_offset = 0;
        rc = leat_reader_open(live->client, live->output_log, LEAT_FROM_OFFSET,
                              outbox_offset(machine), LEAT_ACK_DURABLE, &live->outputs);
    }
    while (rc == LEAT_OK && live_runs(live) && (outbox_first(machine) || has_surplus(live))) {
        const struct produced *own = outbox_first(machine);
        if (own && own->offset < live->trimmed_offset) {
            outbox_drop_first(machine);
            live->status.compared_offset = live->status.confirmed_offset = outbox_offset(machine);
        } else if ((rc = leat_reader_next(live->outputs, &record)) == LEAT_ETRIMMED) {
            live->trimmed_offset = leat_reader_offset(live->outputs);
            rc = LEAT_OK;
        } else if (rc == LEAT_OK && record.offset >= outbox_offset(machine)) {
            struct span published = stored_message(live->outputs);
            if (own && span_equals(published, produced_span(own)))
                outbox_drop_first(machine);
            else
                found_mismatch(live, published);
        }
    }
    return rc;
}

int output_watch(struct live *live)
{
    struct publisher *publisher = &live->publisher;
    (void)leat_log_info(live->client, live->output_log, &publisher->log);
    int rc = compare_output(live);
    bool is_missing = live->outputs && rc == LEAT_EAGAIN;
    if (is_missing && has_extra(live))
        found_mismatch(live, (struct span){0});
    rc = live_reader_failed(live, &live->outputs, rc);
    if (!live_runs(live))
        return rc;
    publisher->successor_node = live->instructions.successor_node;
    publisher->is_relief = live->instructions.is_relief;
    bool may_start =
        is_missing && live->reading != READING_UNVERIFIED && !live->instructions.is_held;
    live_wake_at(live, publisher_decide(publisher, &live->server.first, may_start, live->now_ns));
    output_send(live);
    return rc;
}
