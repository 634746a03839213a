/* SPDX-License-Identifier: Apache-2.0
 *
 * How an older copy of a disk shows. A worker gives each of a peer that it talks to a number, its
 * mark: to a new life at once, then every MARK_INTERVAL_NS while that one's journal is written. The
 * peer's worker writes it with its vote slots and says it back, and the one that gave it remembers
 * that with its own. A peer that comes without the newest mark that it said it had has the disk of
 * an earlier time, however often it was started since: what it acknowledged and voted meanwhile is
 * not there, so it is refused (hello.c; ADR 0080). Worker's thread. Tests: tests/node/, simulator.
 */
#include "base/assert.h"
#include "peers.h"

#define MARK_INTERVAL_NS 5000000000u

static uint32_t mark_after(uint32_t mark)
{
    return mark < UINT32_MAX ? mark + 1 : mark;
}

uint32_t marks_held(const struct peer_table *peers, uint32_t node_id, unsigned other)
{
    const struct leat_peer_pin *pin = leat_storage_peer_pin_written(peers->env->storage, node_id);
    return pin ? pin->marks[other].held : 0;
}

uint32_t marks_kept(const struct peer_table *peers, uint32_t node_id, unsigned other)
{
    const struct leat_peer_pin *pin = leat_storage_peer_pin_written(peers->env->storage, node_id);
    return pin ? pin->marks[other].kept : 0;
}

void marks_greet(struct peer_table *peers, unsigned index, unsigned other, uint32_t held)
{
    struct node_peer *peer = &peers->all[index];
    const struct leat_peer_pin *pin = leat_storage_peer_pin(peers->env->storage, peer->node_id);
    LEAT_ASSERT(pin);
    uint32_t kept = pin->marks[other].kept;
    peer->links[other].mark_given = mark_after(held > kept ? held : kept);
    peer->links[other].mark_given_ns = peers->env->now_ns;
}

void marks_say(const struct peer_table *peers, unsigned index, unsigned other,
               struct leat_wire_heartbeat *heartbeat)
{
    const struct node_peer *peer = &peers->all[index];
    const struct node_link *link = &peer->links[other];
    heartbeat->mark_given = link->mark_given;
    heartbeat->mark_held = marks_held(peers, peer->node_id, other);
    if (leat_storage_counters(peers->env->storage)->journal_writes != link->mark_writes)
        heartbeat->flags |= LEAT_HEARTBEAT_WROTE;
}

void marks_hear(struct peer_table *peers, unsigned index, unsigned other,
                const struct leat_wire_heartbeat *heartbeat)
{
    struct node_peer *peer = &peers->all[index];
    struct node_link *link = &peer->links[other];
    const struct leat_peer_pin *known = leat_storage_peer_pin(peers->env->storage, peer->node_id);
    LEAT_ASSERT(known);
    bool is_kept =
        link->mark_given > known->marks[other].kept && heartbeat->mark_held >= link->mark_given;
    bool is_new = heartbeat->mark_given > known->marks[other].held;
    if (is_kept || is_new) {
        struct leat_peer_pin pin = *known;
        if (is_kept)
            pin.marks[other].kept = link->mark_given;
        if (is_new) {
            pin.marks[other].held = heartbeat->mark_given;
            link->mark_writes = leat_storage_counters(peers->env->storage)->journal_writes;
        }
        leat_storage_pin_peer(peers->env->storage, &pin);
    } else if ((heartbeat->flags & LEAT_HEARTBEAT_WROTE) != 0 &&
               link->mark_given == known->marks[other].kept &&
               peers->env->now_ns - link->mark_given_ns >= MARK_INTERVAL_NS) {
        link->mark_given = mark_after(link->mark_given);
        link->mark_given_ns = peers->env->now_ns;
    }
}
