/* SPDX-License-Identifier: Apache-2.0
 *
 * A worker leaves a client's burst in the ring until it is complete, so that it becomes one round
 * of sends and writes (base/local/ring.h, ADR 0113). Worker's thread. Tests:
 * tests/sim/test_rounds.py.
 *
 *   BU1  It looks at a held burst every BURST_LOOK_NS, and takes one that has not grown enough.
 *        So the last append of a program that stops waits for two looks at most.
 *   BU2  It holds only for a log that it leads, and only if it blocks and is not paced.
 *   BU3  Its ticket excuses a burst from the doorbell only while it holds one of that client.
 *   BU4  The client ends its burst when it waits, and the worker then takes it at once.
 *
 * The client's word is hostile. A wrong value delays that client's records, or lets it go.
 */
#include "base/assert.h"
#include "clients.h"
#include "shared.h"

#define BURST_LOOK_NS      80000u
#define BURST_LOOKS_MAX    8u
#define BURST_GROWTH_BYTES 4096u /* between two looks; a slower client gains nothing */

static bool burst_may_be_held(const struct client_table *clients, const struct node_client *client,
                              uint64_t begin_pos)
{
    const struct node_rings *rings = client->rings;
    struct leat_ring_record record;
    if (!rings->has_doorbells || !clients->env->waitset || clients->env->config->pace_ns != 0 ||
        begin_pos % LEAT_RING_ALIGN != 0)
        return false;
    shared_record(rings->records + (begin_pos & (rings->ring_bytes - 1)), &record);
    const struct node_log *log = worker_log(clients->logs, record.log_id);
    return log && log->core.role == LEAT_LEADER;
}

/* Whether the records from `begin_pos` on stay in the ring for now. */
static bool burst_is_held(const struct client_table *clients, struct node_client *client,
                          uint64_t word, uint64_t begin_pos, uint64_t tail)
{
    struct client_burst *burst = &client->burst;
    uint64_t now_ns = clients->env->now_ns;
    if (burst->look_ns == 0 || burst->word != word) {
        if (!burst_may_be_held(clients, client, begin_pos))
            return false;
        burst->word = word;
        burst->looks = 0;
    } else if (now_ns < burst->look_ns) {
        return true;
    } else if (tail - burst->seen_pos < BURST_GROWTH_BYTES || ++burst->looks == BURST_LOOKS_MAX) {
        return false;
    }
    LEAT_DASSERT(burst->word == word && burst->looks < BURST_LOOKS_MAX);
    burst->seen_pos = tail;
    burst->look_ns = now_ns + BURST_LOOK_NS;
    return true;
}

uint64_t bursts_limit(struct client_table *clients, struct node_client *client, uint64_t word,
                      uint64_t tail)
{
    struct client_burst *burst = &client->burst;
    uint64_t begin_pos = word - 1; /* UINT64_MAX without a burst */
    if (begin_pos < burst->freed_pos)
        begin_pos = burst->freed_pos;
    if (begin_pos < client->taken)
        begin_pos = client->taken;
    if (begin_pos >= tail || !burst_is_held(clients, client, word, begin_pos, tail)) {
        burst->look_ns = 0;
        burst->freed_pos = tail; /* a pass may not take all of it */
        return tail;
    }
    if (clients->burst_look_ns == 0 || burst->look_ns < clients->burst_look_ns)
        clients->burst_look_ns = burst->look_ns;
    return begin_pos;
}
