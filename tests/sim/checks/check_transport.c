/* SPDX-License-Identifier: Apache-2.0
 *
 * See traffic.h.
 */
#include "check_private.h"
#include "faults.h"
#include "starts.h"
#include "traffic.h"

#define LOOK_EVERY 16u /* passes */

static bool is_repeated_question(const struct leat_link *link, const struct leat_link_entry *entry)
{
    if (entry->state == LEAT_LINK_ARRIVED || entry->copy == 0)
        return false;
    const struct leat_wire_header *header = (const void *)leat_link_buffer(link, entry->copy);
    const struct leat_wire_note *note = (const void *)(header + 1);
    return header->kind == LEAT_WIRE_NOTE && (note->flags & LEAT_NOTE_ASKS) && note->reach != 0;
}

/* Returns the buffers that the link holds. */
static uint32_t layer_look(unsigned node, struct leat_link *link)
{
    uint32_t bytes_in_flight = 0, lost = 0, questions = 0, buffers = link->in.held_count;
    for (uint32_t sequence = link->out.floor; sequence != link->out.next; sequence++) {
        const struct leat_link_entry *entry = leat_link_entry(link, sequence);
        bytes_in_flight += entry->state < LEAT_LINK_LOST ? entry->bytes : 0;
        lost += entry->state == LEAT_LINK_LOST;
        buffers += entry->state != LEAT_LINK_ARRIVED && entry->copy != 0;
        reached.link_repairs += entry->losses > 0;
        questions += is_repeated_question(link, entry);
    }
    if (questions > TXN_QUESTIONS)
        world_fail("TX14", "a link of node %u has %u repeated questions", node + 1, questions);
    if (bytes_in_flight != link->out.bytes_in_flight || lost != link->out.lost_count)
        world_fail("LK8", "a link of node %u counts %u bytes in flight, and has %u", node + 1,
                   link->out.bytes_in_flight, bytes_in_flight);
    reached.link_holds += link->in.held_count > 0;
    reached.full_link += link->out.next - link->out.floor == LEAT_LINK_MESSAGES_MAX;
    reached.full_link_pool += !leat_link_has_buffer(link);
    return buffers;
}

static bool network_only_delays(void)
{
    if (draw.counts_sickness == 2) /* a rate limit drops long datagrams first */
        return false;
    return draw.loss_ppm <= 100000 && draw.damage_ppm + draw.mtu_ppm + draw.small_ms +
                                              draw.bad_link_ms + draw.reorder_ppm +
                                              draw.bandwidth_kib_ms ==
                                          0;
}

void check_transport(unsigned node, const struct node_worker *worker)
{
    const struct peer_table *peers = &worker->peers;
    uint32_t buffers = peers->transport.pool.free_count;
    if (worker->passes % LOOK_EVERY != 0)
        return;
    for (unsigned i = 0; i < peers->count; i++) {
        const struct node_peer *peer = &peers->all[i];
        for (unsigned other = 0; other < draw.workers; other++)
            buffers += peer->links[other].layer ? layer_look(node, peer->links[other].layer) : 0;
    }
    if (buffers != TRANSPORT_POOL_BYTES / peers->transport.pool.buffer_bytes)
        world_fail("LK8", "the links of node %u have lost a buffer, or share one", node + 1);
    if (peers->short_paths > 0 && network_only_delays() && fault_counts.sick == 0)
        world_fail("LK6", "node %u shortens datagrams, and every path carries long ones", node + 1);
}

bool transport_is_copy(const struct leat_wire_header *header)
{
    return header->version == LEAT_WIRE_VERSION_LINK &&
           (leat_wire_trailer(header)->flags & LEAT_LINK_AGAIN);
}

void transport_disguise(unsigned from, unsigned to, uint8_t *message)
{
    struct leat_wire_header *header = (void *)message;
    struct leat_wire_probe *probe = (void *)(header + 1);
    if (header->kind != LEAT_WIRE_PROBE || !faults_are_on())
        return;
    if (to == 0 && world.now_ns > 2 * SIM_S)
        world_fail("FL4", "node %u keeps a link to a node of an old release", from + 1);
    if (from != 0)
        return;
    probe->wire_version = LEAT_WIRE_VERSION_FLOOR - 1;
    leat_wire_seal(header, probe, probe + 1);
}
