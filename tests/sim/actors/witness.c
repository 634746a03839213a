/* SPDX-License-Identifier: Apache-2.0 */
#include "witness.h"

#include "answers.h"
#include "base/compare.h"
#include "cluster.h"
#include "read/reader_private.h"

#define IN_FLIGHT 4u

static struct {
    struct sim_client self;
    bool is_served, stops;
    uint64_t asked_bytes, wanted_bytes, acked_bytes;
    uint64_t acked_end;   /* the offset behind the newest acknowledged record */
    uint64_t read_offset; /* the reader's next */
} all;

static void actor_append(struct sim_client *self)
{
    uint8_t payload[LEDGER_BYTES_MAX];
    uint64_t most =
        draw.entry_kib << 10 < LEDGER_BYTES_MAX ? draw.entry_kib << 10 : LEDGER_BYTES_MAX;
    uint64_t number = ledger_number();
    struct ledger_append append = {.log = WITNESS_LOG,
                                   .bytes =
                                       (uint32_t)world_between(STREAM_STAND_INS, most / 2, most),
                                   .records = 1,
                                   .condition = LEDGER_NOWHERE};
    ledger_payload(number, payload, append.bytes);
    if (leat_append_start(self->client, WITNESS_LOG, payload, append.bytes, LEAT_ACK_DURABLE,
                          WITNESS_PATIENCE_NS, number, &append.sequence) != LEAT_OK)
        return;
    append.identity = answers_identity(self);
    ledger_started(number, &append);
}

static void actor_poll(struct sim_client *self)
{
    struct leat_result result;
    while (leat_poll(self->client, &result, 1) > 0) {
        answers_take(self, &result);
        if (leat_outcome(result.error) != LEAT_END_OK)
            continue;
        all.acked_bytes += ledger.appends[result.user].bytes;
        if (result.offset != LEDGER_NOWHERE)
            all.acked_end = result.offset + 1;
    }
}

static void actor_read(struct leat_reader *reader)
{
    struct leat_record record;
    int rc;
    while ((rc = leat_reader_next(reader, &record)) == LEAT_OK && !world.failed) {
        if (record.offset != all.read_offset++ ||
            !ledger_is_record(WITNESS_LOG, record.offset, record.data, record.length))
            world_fail("C3", "a reader beside a sick disk is given a wrong record at offset %lu",
                       (unsigned long)record.offset);
    }
    if (rc == LEAT_ETRIMMED)
        all.read_offset = leat_reader_offset(reader);
    else if (rc != LEAT_OK && !reader_is_for_later(rc))
        world_fail("L4", "a reader beside a sick disk fails: %s", leat_error_name(rc));
}

static void actor_ask_tail(struct sim_client *self)
{
    uint64_t position, offset;
    if (leat_tail(self->client, WITNESS_LOG, LEAT_ACK_DURABLE, &position, &offset) != LEAT_OK)
        return;
    if (offset < all.acked_end)
        world_fail("L4", "the tail beside a sick disk is %lu, below what was acknowledged there",
                   (unsigned long)offset);
    all.is_served = true;
}

static void *actor_main(void *context)
{
    struct sim_client *self = context;
    struct leat_reader *reader;
    struct leat_options options = {.socket = cluster_socket(self->node),
                                   .ring_bytes = 1u << 20,
                                   .in_flight_max = 16,
                                   .attach_timeout_ns = WITNESS_PATIENCE_NS};
    all.read_offset = ledger.logs[WITNESS_LOG].record_count;
    if (leat_attach(&options, &self->client) != LEAT_OK ||
        leat_reader_open(self->client, WITNESS_LOG, LEAT_FROM_OFFSET, all.read_offset,
                         LEAT_ACK_DURABLE | LEAT_READ_UNCHECKED, &reader) != LEAT_OK) {
        world_fail("L4", "a client of a healed cluster cannot open log %u", WITNESS_LOG);
        return NULL;
    }
    while (!all.stops) {
        bool has_enough = all.acked_bytes >= all.wanted_bytes;
        if (!has_enough && leat_in_flight(self->client) < IN_FLIGHT)
            actor_append(self);
        actor_poll(self);
        actor_read(reader);
        if (has_enough && !all.is_served && leat_in_flight(self->client) == 0 &&
            all.read_offset >= all.acked_end)
            actor_ask_tail(self);
        thread_sleep(2 * SIM_MS);
    }
    leat_reader_close(reader);
    leat_detach(self->client);
    return NULL;
}

void witness_begin(unsigned node)
{
    all.self.node = node;
    all.self.process = process_start(&cluster.nodes[node].host, actor_main, &all.self);
}

void witness_ask(uint64_t bytes)
{
    all.asked_bytes = bytes;
    all.wanted_bytes = all.acked_bytes + bytes;
    all.is_served = false;
}

uint64_t witness_delay_ns(void)
{
    uint64_t shortest = least(draw.entry_kib << 10, LEDGER_BYTES_MAX) / 2;
    return all.asked_bytes / (IN_FLIGHT * shortest) * 4 * draw.delay_us * SIM_US;
}

bool witness_is_served(void)
{
    return all.is_served;
}

void witness_stop(void)
{
    all.stops = true;
}
