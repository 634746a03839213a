/* SPDX-License-Identifier: Apache-2.0
 *
 * Publishes the outbox (SV3), and compares it with the durable output (SV4). protocol/publisher.h
 * decides when to publish. Tests: tests/service_sim, tests/apps/service/test_service_failover.py,
 * test_service_faults.py.
 */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "server/live.h"

void output_reset(struct live *live)
{
    publisher_stop(&live->publisher);
    live->publisher.missing_offset = 0;
    cursor_close(&live->outputs);
}

__attribute__((noinline)) static bool encode_any(struct leat_run_writer *run,
                                                 const struct produced *entry)
{
    const struct leat_run_record record = produced_record(entry);
    return leat_run_add(run, LEAT_RUN_OF_OUTPUT, &record);
}

/* The same bytes for the usual entry: the reply to the next command, which is a call. */
static inline bool encode_next_reply(struct leat_run_writer *run, const struct produced *entry)
{
    const struct stored_prefix *prefix = (const struct stored_prefix *)entry->stored;
    const struct output_tag *head =
        (const struct output_tag *)(entry->stored + OUTPUT_OVERHEAD) - 1;
    const struct tag reply = {.kind = TAG_REPLY};
    struct leat_run_context *context = &run->context;
    size_t length = entry->length - OUTPUT_OVERHEAD;
    if (prefix->has_key || memcmp(head, &reply, offsetof(struct tag, session)) != 0 ||
        head->tag.number == 0 || head->command_offset != context->command_offset + 1 ||
        length > LEAT_RUN_FIELD_BYTES ||
        (size_t)(run->end - run->at) < LEAT_RUN_ENTRY_BYTES + length)
        return false;
    struct leat_run_entry first = {(uint16_t)length, TAG_REPLY, LEAT_RUN_NEAR};
    uint8_t *to = run->at + sizeof(first);
    if (head->tag.session != context->session || head->tag.number != context->number + 1) {
        first.flags |= LEAT_RUN_SESSION;
        to = leat_run_put(to, &head->tag.session, sizeof(head->tag.session));
        to = leat_run_put(to, &head->tag.number, sizeof(head->tag.number));
    }
    leat_run_put(run->at, &first, sizeof(first));
    *to++ = 1;
    to = leat_run_put(to, &head->command_hash, sizeof(head->command_hash));
    *context = (struct leat_run_context){head->tag.session, head->tag.number, head->command_offset,
                                         head->command_hash};
    run->count++;
    run->at = leat_run_put(to, head + 1, length);
    return true;
}

/* Fills an empty run with the outputs from `pos` on, while their offsets follow each other from
 * `offset`. Returns the position behind them. */
static uint64_t outbox_encode(const struct queue *outbox, uint64_t pos, uint64_t offset,
                              uint64_t count_max, struct leat_run_writer *run)
{
    const uint8_t *first = queue_at(outbox, pos), *at = first;
    const uint8_t *end = queue_at(outbox, outbox->tail_pos);
    for (uint64_t end_offset = offset + count_max; at < end && offset < end_offset; offset++) {
        const struct produced *entry = (const struct produced *)at;
        __builtin_prefetch(at + QUEUE_AHEAD_BYTES);
        __builtin_prefetch(at + QUEUE_AHEAD_BYTES + 64);
        if (entry->offset != offset || !(encode_next_reply(run, entry) || encode_any(run, entry)))
            break;
        at += produced_extent(entry);
    }
    return pos + (uint64_t)(at - first);
}

/* ---- sending ---- */

/* Output that a caller of format 1 still needs is in no run (SR4). */
static bool may_send_run(const struct live *live)
{
    const struct machine *machine = &live->server.first;
    return machine->progress.format >= 2 && machine->sessions.old_count == 0 &&
           live->publisher.send_pos >= machine->old_caller_pos;
}

/* These two add the outputs from *pos on to the open batch, while they fit and their offsets follow
 * each other. They move *pos, and return how many. */
static uint64_t add_run(struct live *live, uint64_t offset, size_t bytes, uint64_t *pos)
{
    const struct queue *outbox = &live->server.first.outbox;
    struct leat_run_writer run = leat_run_begin(live->run, lesser(bytes, sizeof(live->run)));
    uint64_t end_pos = outbox_encode(outbox, *pos, offset, LEAT_RUN_RECORDS, &run);
    if (run.count < 2 ||
        leat_batch_add(live->client, live->run, leat_run_end(&run, LEAT_RUN_OF_OUTPUT)) != LEAT_OK)
        return 0;
    *pos = end_pos;
    return run.count;
}

static uint64_t add_records(struct live *live, uint64_t offset, uint64_t *pos)
{
    const struct queue *outbox = &live->server.first.outbox;
    uint64_t count = 0;
    for (; *pos < outbox->tail_pos; count++) {
        const struct produced *entry = queue_at(outbox, *pos);
        if (entry->offset != offset + count ||
            leat_batch_add(live->client, entry->stored, entry->length) != LEAT_OK)
            break;
        *pos += produced_extent(entry);
    }
    return count;
}

static int send_batch(struct live *live)
{
    struct publisher *publisher = &live->publisher;
    const struct queue *outbox = &live->server.first.outbox;
    uint64_t pos = publisher->send_pos;
    const struct produced *entry = queue_at(outbox, pos);
    uint64_t offset = entry->offset,
             bytes = greater(entry->length, lesser(outbox->tail_pos - pos, BATCH_BYTES));
    bool is_chained = publisher->in_flight > 0 && offset == publisher->sent_offset;
    int rc = leat_batch_begin(live->client, live->output_log, 1, bytes);
    if (rc != LEAT_OK)
        return rc;
    uint64_t count = may_send_run(live) ? add_run(live, offset, bytes, &pos) : 0;
    unsigned form = count > 0 ? LEAT_STORED | LEAT_STORED_RUN : LEAT_STORED;
    if (count == 0)
        count = add_records(live, offset, &pos);
    /* SV8: the outbox keeps the output until it is durable. */
    enum leat_ack ack = publisher->log.accepts_replicated ? LEAT_ACK_REPLICATED : LEAT_ACK_DURABLE;
    rc = leat_batch_commit_at(live->client, offset | (is_chained ? LEAT_CHAINED : 0), ack | form,
                              UINT64_MAX, publisher->attempt, NULL);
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

static void found_mismatch(struct live *live, struct output published)
{
    const struct machine *machine = &live->server.first;
    struct fault fault;
    char place[160] = "in the log. The service is not deterministic, or the builds differ";
    if (machine->start_offset > 0)
        snprintf(place + strlen(place), sizeof(place) - strlen(place),
                 ", or the snapshot at offset %" PRIu64 " is faulty", machine->start_offset);
    fault_of_mismatch(&fault, machine, published, place);
    live->status.is_extra = published.head.tag.kind == TAG_PLAIN;
    (fault.kind == FAULT_DIFFERENCE ? live_freeze : live_abandon)(live, &fault);
}

/* True if the log has output that all of its commands have not produced here. */
static bool has_surplus(const struct live *live)
{
    const struct machine *machine = &live->server.first;
    return machine->error == LEAT_OK && !machine_is_within_record(machine) &&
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

/* Compares as much of the current run as the outbox has, by encoding that in the same way. False:
 * the records must be compared one by one. */
static bool confirm_run(struct live *live)
{
    struct cursor *cursor = &live->outputs;
    struct queue *outbox = &live->server.first.outbox;
    struct leat_run_writer own = leat_run_begin(live->run, sizeof(live->run));
    const uint8_t *entries = own.at;
    own.context = cursor->run.context;
    uint64_t end_pos = outbox_encode(outbox, outbox->head_pos, cursor->offset,
                                     cursor->end_offset - cursor->offset, &own);
    size_t bytes = (size_t)(own.at - entries);
    if (own.count == 0 || bytes > (size_t)(cursor->run.end - cursor->run.at) ||
        memcmp(entries, cursor->run.at, bytes) != 0)
        return false;
    cursor->run.at += bytes;
    cursor->run.context = own.context;
    cursor->offset += own.count;
    assert(end_pos <= outbox->tail_pos && cursor->offset <= cursor->end_offset);
    outbox->head_pos = end_pos;
    return true;
}

/* Returns the reader's last error. EAGAIN: the log lacks the next output. */
static int compare_output(struct live *live)
{
    struct machine *machine = &live->server.first;
    struct output published;
    uint64_t offset;
    int rc = LEAT_OK;
    if (!live->outputs.reader) {
        live->trimmed_offset = 0;
        rc = cursor_open(&live->outputs, live->client, live->output_log, outbox_offset(machine),
                         LEAT_ACK_DURABLE);
    }
    while (rc == LEAT_OK && live_runs(live) && (outbox_first(machine) || has_surplus(live))) {
        const struct produced *own = outbox_first(machine);
        if (own && own->offset < live->trimmed_offset) {
            outbox_drop_first(machine);
            live->status.compared_offset = live->status.confirmed_offset = outbox_offset(machine);
        } else if (own && cursor_is_in_run(&live->outputs) && confirm_run(live)) {
            continue;
        } else if ((rc = cursor_output(&live->outputs, &published, &offset)) == LEAT_ETRIMMED) {
            live->trimmed_offset = leat_reader_offset(live->outputs.reader);
            rc = LEAT_OK;
        } else if (rc == LEAT_OK && offset >= outbox_offset(machine)) {
            const struct output expected = output_decode(produced_span(own));
            if (own && output_equals(&published, &expected))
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
    bool is_missing = live->outputs.reader && rc == LEAT_EAGAIN;
    live->rings.has_kept_up |= is_missing;
    if (is_missing && has_extra(live))
        found_mismatch(live, (struct output){0});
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
