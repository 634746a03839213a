/* SPDX-License-Identifier: Apache-2.0
 *
 * See floods.h. A counted run has one flood of durable records of 64 bytes to the last log, in the
 * loop of bench/microbench/micro_client.c.
 */
#include "floods.h"

#include "check.h"
#include "cluster.h"
#include "faults.h"
#include "leat/bulk.h"
#include "sleep.h"

#define PIECE       256u /* appends or results between two polls */
#define SLICE       16u  /* appends between two turns of the other threads */
#define VALUE_BYTES 64u
#define WAIT_NS     (20 * SIM_MS)

struct flood {
    struct sim_client *self;
    uint64_t left;
    uint32_t log;
    uint32_t other_ppm; /* appends to another log, or at the other level */
    enum leat_ack ack;
    uint64_t timeout_ns;
    bool is_bulk;
};

struct flat_record {
    struct leat_flat head;
    uint8_t value[VALUE_BYTES];
};

void floods_draw(void)
{
    if (world_draw(STREAM_FLOODS, 4) != 0)
        return;
    draw.flood_ms = world_log_uniform(STREAM_FLOODS, 1500, 6000);
    draw.flood_appends = world_log_uniform(STREAM_FLOODS, 800, 3000);
    draw.flood_window = world_log_uniform(STREAM_FLOODS, 200, 4096);
    draw.append_ns = world_log_uniform(STREAM_FLOODS, 50, 2000);
    draw.ring_kib = draw.payload_bytes < 16384 && world_draw(STREAM_FLOODS, 2) ? 128 : 0;
    if (world_draw(STREAM_FLOODS, 3) != 0) { /* only such workers hold bursts */
        draw.yields = 2;
        draw.pace_us = 0;
    }
}

static bool flood_chance(uint32_t ppm)
{
    return !draw.counts && world_chance(STREAM_FLOODS, ppm);
}

static void record_fill(const struct flood *flood, struct flat_record *record)
{
    bool is_other = flood_chance(flood->other_ppm);
    record->head = (struct leat_flat){
        .size = sizeof(record->head),
        .bytes = sizeof(*record),
        .log = is_other ? 1 + (uint32_t)world_draw(STREAM_FLOODS, draw.logs) : flood->log,
        .value_length = is_other ? LEDGER_BYTES_MIN : VALUE_BYTES,
        .user = ledger_number()};
    ledger_payload(record->head.user, record->value, record->head.value_length);
}

/* A session's first append is left to the client's other appends, which note when it began. A log
 * that is not open would let other threads run before the ledger knows of a bulk's records. */
static bool log_is_open(const struct leat_client *client, uint32_t log_id)
{
    const struct client_log *log = client_log_find(client, log_id);
    return log && log->next_sequence > 1 && log->attach_count == client->attach_count;
}

static void records_started(struct flood *flood, const struct flat_record *records, unsigned count,
                            enum leat_ack ack)
{
    uint64_t later[LEDGER_LOGS_MAX] = {0};
    for (unsigned i = 0; i < count; i++)
        later[records[i].head.log]++;
    for (unsigned i = 0; i < count; i++) {
        const struct leat_flat *head = &records[i].head;
        const struct client_log *log = client_log_find(flood->self->client, head->log);
        const struct ledger_append append = {.log = head->log,
                                             .identity = answers_identity(flood->self),
                                             .sequence = log->next_sequence - later[head->log]--,
                                             .bytes = head->value_length,
                                             .records = 1,
                                             .condition = LEDGER_NOWHERE,
                                             .epoch = (uint32_t)log->writer_epoch,
                                             .replicated = ack == LEAT_ACK_REPLICATED};
        ledger_started(head->user, &append);
    }
    flood->left -= count;
    reached.flooded += count;
}

/* One append, or up to a slice of them in bulk. Returns how many. */
static unsigned flood_start(struct flood *flood, unsigned most)
{
    struct leat_client *client = flood->self->client;
    struct flat_record records[SLICE];
    const struct leat_flat *head = &records[0].head;
    unsigned count = !flood->is_bulk ? 1 : most < SLICE ? most : SLICE;
    enum leat_ack ack = flood_chance(flood->other_ppm) ? LEAT_ACK_DURABLE : flood->ack;
    size_t used;
    for (unsigned i = 0; i < count; i++) {
        record_fill(flood, &records[i]);
        if (!log_is_open(client, records[i].head.log))
            records[i].head.log = flood->log;
    }
    int rc = flood->is_bulk
                 ? leat_bulk_append(client, records, count * sizeof(records[0]), ack,
                                    flood->timeout_ns, &used)
                 : leat_append_start(client, head->log, records[0].value, head->value_length, ack,
                                     flood->timeout_ns, head->user, NULL);
    count = rc < 0 ? 0 : flood->is_bulk ? (unsigned)rc : 1;
    records_started(flood, records, count, ack);
    reached.ring_filled += rc == LEAT_EAGAIN && client->identity == CLIENT_ID_GOOD &&
                           client->next - client->first < client->in_flight_max;
    return count;
}

static void flood_spend(const struct flood *flood, unsigned appends)
{
    struct sim_process *node = cluster.nodes[flood->self->node].process;
    if (node && !draw_blocks()) /* a worker that spins would see them */
        process_wake_workers(node);
    thread_sleep(appends * draw.append_ns);
}

/* False: the client has no room for all of them. */
static bool flood_start_piece(struct flood *flood)
{
    unsigned started = 0, unspent = 0, count = 1;
    while (count > 0 && started < PIECE && flood->left > 0) {
        count = flood_start(flood, flood->left < SLICE ? (unsigned)flood->left : SLICE);
        started += count;
        unspent += count;
        if (unspent >= SLICE) {
            flood_spend(flood, unspent);
            unspent = 0;
        }
    }
    flood_spend(flood, unspent);
    return count > 0;
}

/* False: it has waited in vain. */
static bool flood_collect(const struct flood *flood, bool waits)
{
    struct leat_result results[PIECE];
    struct leat_client *client = flood->self->client;
    unsigned max = flood_chance(500000) ? 1 + (unsigned)world_draw(STREAM_FLOODS, PIECE) : PIECE;
    int count = waits ? sleep_wait(client, results, max, WAIT_NS) : leat_poll(client, results, max);
    for (int i = 0; i < count; i++)
        answers_take(flood->self, &results[i]);
    return count > 0 || !waits;
}

static struct flood flood_draw(struct sim_client *self)
{
    if (draw.counts)
        return (struct flood){.self = self,
                              .left = draw.flood_appends,
                              .log = (uint32_t)draw.logs,
                              .ack = LEAT_ACK_DURABLE,
                              .timeout_ns = 10 * SIM_S,
                              .is_bulk = draw.flood_bulk != 0};
    struct flood flood = {.self = self};
    flood.left = world_between(STREAM_FLOODS, 1, draw.flood_appends);
    flood.log = 1 + (uint32_t)world_draw(STREAM_FLOODS, draw.logs);
    flood.other_ppm =
        flood_chance(500000) ? (uint32_t)world_log_uniform(STREAM_FLOODS, 1000, 500000) : 0;
    flood.ack = flood_chance(draw.replicated_ppm / 2) ? LEAT_ACK_REPLICATED : LEAT_ACK_DURABLE;
    flood.timeout_ns = world_log_uniform(STREAM_FLOODS, 5 * SIM_MS, 10 * SIM_S);
    flood.is_bulk = flood_chance(300000);
    return flood;
}

void floods_step(struct sim_client *self)
{
    if (draw.flood_ms == 0 || draw.flood_appends == 0 || !faults_are_on() ||
        world.now_ns < self->flood_ns)
        return;
    struct flood flood = flood_draw(self);
    if (!log_is_open(self->client, flood.log))
        return;
    bool goes_on = true;
    while (goes_on && flood.left > 0 && log_is_open(self->client, flood.log) && !self->switches) {
        bool has_room = flood_start_piece(&flood);
        goes_on = flood.left == 0 || flood_collect(&flood, !has_room) || draw.counts;
    }
    self->flood_ns = draw.counts
                         ? UINT64_MAX
                         : world.now_ns + world_exponential(STREAM_FLOODS, draw.flood_ms * SIM_MS);
    if (flood_chance(500000)) /* the program does something else, and makes no call */
        thread_sleep(world_log_uniform(STREAM_FLOODS, 100 * SIM_US, 5 * SIM_MS));
}
