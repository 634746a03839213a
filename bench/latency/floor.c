/* SPDX-License-Identifier: Apache-2.0
 *
 * The least that a replicated append can take here: a record through shared memory, a round trip
 * over the nodes' own memif link, and a completion through shared memory. No node runs meanwhile.
 */
#include <stdatomic.h>
#include <string.h>

#include "latency.h"

/* The sizes of an append of PAYLOAD_BYTES. */
#define RECORD_BYTES          96u
#define COMPLETION_BYTES      64u
#define APPEND_FRAME_BYTES    346u
#define ACKNOWLEDGEMENT_BYTES 234u
#define RING_SLOTS            4096u

static struct {
    _Alignas(128) _Atomic uint64_t tail;
    _Alignas(128) _Atomic uint64_t completion_tail;
    _Alignas(128) uint8_t records[RING_SLOTS][RECORD_BYTES];
    _Alignas(128) uint8_t completions[RING_SLOTS][COMPLETION_BYTES];
} ring;

static _Thread_local uint8_t frame[APPEND_FRAME_BYTES];
static _Thread_local uint64_t done_count;

/* The nodes repair the loss of what was still on the link. */
void floor_prepare(void)
{
    while (wire_discard(FOLLOWER, LEADER) + wire_discard(LEADER, FOLLOWER) > 0)
        continue;
}

void floor_lead_once(void)
{
    /* pairs with the release in floor_round_trip_ns() */
    if (atomic_load_explicit(&ring.tail, memory_order_acquire) == done_count)
        return;
    memcpy(frame, ring.records[done_count % RING_SLOTS], RECORD_BYTES);
    wire_send(LEADER, FOLLOWER, frame, APPEND_FRAME_BYTES);
    while (wire_discard(LEADER, FOLLOWER) == 0)
        continue;
    memcpy(ring.completions[done_count % RING_SLOTS], frame, COMPLETION_BYTES);
    atomic_store_explicit(&ring.completion_tail, ++done_count, memory_order_release);
}

uint64_t floor_round_trip_ns(void)
{
    uint64_t start_ns = clock_now_ns(), slot = done_count++ % RING_SLOTS;
    memcpy(ring.records[slot], frame, RECORD_BYTES);
    atomic_store_explicit(&ring.tail, done_count, memory_order_release);
    while (wire_discard(FOLLOWER, LEADER) == 0)
        continue;
    wire_send(FOLLOWER, LEADER, frame, ACKNOWLEDGEMENT_BYTES);
    /* pairs with the release in floor_lead_once() */
    while (atomic_load_explicit(&ring.completion_tail, memory_order_acquire) != done_count)
        continue;
    memcpy(frame, ring.completions[slot], COMPLETION_BYTES);
    return clock_now_ns() - start_ns;
}
