/* SPDX-License-Identifier: Apache-2.0 */
#include "expulsion.h"

#include <string.h>

#include "check_private.h"
#include "disaster.h"
#include "faults.h"
#include "network.h"
#include "reshape.h"
#include "sealing.h"
#include "storage/peek.h"

enum flaw {
    FLAW_PAST_LIFE,
    FLAW_OTHER_FOUNDING,
    FLAW_OTHER_DISK,
    FLAW_UNLISTED_SENDER,
    FLAW_RETIRED_SENDER, /* the other history has removed the receiver, too */
    FLAW_NOT_ALONE,
    FLAW_CLEARTEXT,
    FLAW_COUNT
};

static bool was_expelled[SIM_HOSTS_MAX];

static bool has_left(unsigned node)
{
    return cluster.nodes[node].removed || disaster_has_lost(node);
}

static const struct node_worker *first_worker(unsigned node)
{
    return node < cluster.count && cluster.nodes[node].process ? check_workers[node][0] : NULL;
}

void expulsion_check(unsigned node, const struct node_worker *worker)
{
    if (!worker->env.is_expelled)
        return;
    /* Only worker 0 has applied the frame that the simulator's roster follows. */
    if (worker->env.number == 0 && !has_left(node))
        world_fail("MB15", "node %u stops serving, and is a member of the cluster", node + 1);
    reached.expelled += !was_expelled[node];
    was_expelled[node] = true;
    for (unsigned i = 0; i < worker->peers.count; i++) {
        for (unsigned other = 0; other < LEAT_WORKERS_MAX; other++) {
            if (worker->peers.all[i].links[other].known)
                world_fail("MB15", "node %u is expelled, and listens to node %u", node + 1,
                           worker->peers.all[i].node_id);
        }
    }
}

void expulsion_check_sent(unsigned node, unsigned worker, unsigned kind)
{
    const struct node_worker *sender =
        worker < LEAT_WORKERS_MAX ? check_workers[node][worker] : NULL;
    /* A sealer hands over in the next pass what it has staged in this one. */
    if (sender && sender->env.is_expelled && !sender->peers.sealer && kind != LEAT_WIRE_CONFLICT)
        world_fail("MB15", "node %u is expelled, and sends a message of kind %u", node + 1, kind);
}

bool expulsion_is_notice(unsigned node, const void *header, uint32_t bytes)
{
    struct leat_wire_header wire;
    if (bytes < sizeof(wire))
        return false;
    memcpy(&wire, header, sizeof(wire));
    const struct node_worker *sender =
        wire.worker < LEAT_WORKERS_MAX ? check_workers[node][wire.worker] : NULL;
    return sender && sender->env.is_expelled && wire.kind == LEAT_WIRE_CONFLICT;
}

/* ---- in the end ---- */

static bool lists(const struct node_worker *worker, unsigned node)
{
    const struct node_directory *directory = &worker->peers.directory;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        if (directory->nodes[i].node_id == node + 1)
            return true;
    }
    return directory->feature_level == 0 && node < draw.nodes;
}

/* A node that has left does not learn of later moves. */
static bool knows_address(const struct node_worker *worker, unsigned node)
{
    const struct node_directory *directory = &worker->peers.directory;
    uint32_t ipv4 = cluster.nodes[node].ipv4;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        if (directory->nodes[i].node_id == node + 1 && directory->nodes[i].address.ipv4 == ipv4)
            return true;
    }
    int index = leat_config_node_index(worker->env.config, node + 1);
    return index >= 0 && worker->env.config->nodes[index].ipv4 == ipv4;
}

static bool can_be_told(unsigned node, unsigned by)
{
    const struct node_worker *worker = first_worker(node), *teller = first_worker(by);
    if (disaster_has_rejoined(by, teller))
        return false; /* its new disk (CN4) is unknown to `node`, which must not obey it */
    return teller && !has_left(by) && !cluster_is_out(&cluster.nodes[by]) &&
           knows_address(worker, by) && !cluster.nodes[by].host.hurt &&
           !cluster.nodes[node].host.hurt && !network.links[node][by].cut &&
           !network.links[by][node].cut && lists(worker, by) && lists(worker, node) &&
           !worker->peers.sealer == !teller->peers.sealer;
}

bool expulsion_is_complete(const char **ret_why)
{
    *ret_why = "a node that has left the cluster still serves";
    for (unsigned node = 0; node < cluster.count; node++) {
        const struct node_worker *worker = first_worker(node);
        if (!worker || worker->env.is_expelled || !has_left(node) || cluster.nodes[node].lost)
            continue;
        for (unsigned by = 0; by < cluster.count; by++) {
            if (can_be_told(node, by))
                return false;
        }
    }
    return true;
}

/* ---- forgeries ---- */

struct forgery {
    struct leat_wire_header header;
    struct leat_wire_conflict body;
};

static bool knows_as_retired(const struct node_worker *receiver, unsigned node)
{
    const struct node_directory *directory = &receiver->peers.directory;
    return (disaster_has_lost(node) && receiver->env.recovery) ||
           (node < directory->last_node_id && !lists(receiver, node));
}

/* False: that flaw is none between these two nodes. */
static bool forgery_spoil(struct forgery *forgery, const struct node_worker *receiver,
                          struct datagram *datagram, enum flaw flaw)
{
    const struct leat_uuid *disk = peers_known_disk(&receiver->peers, forgery->header.from_node);
    switch (flaw) {
    case FLAW_PAST_LIFE:
        forgery->body.to_incarnation -= 1ull << LEAT_INCARNATION_RANDOM_BITS;
        return true;
    case FLAW_OTHER_FOUNDING:
        forgery->body.genesis_crc[0] = ~forgery->body.genesis_crc[0];
        return true;
    case FLAW_OTHER_DISK:
        forgery->body.node.bytes[0] ^= 1;
        return disk != NULL;
    case FLAW_UNLISTED_SENDER:
        forgery->header.from_node = SIM_CLONE + 1;
        datagram->from_address = 2 * SIM_HOSTS_MAX - 1;
        return true;
    case FLAW_RETIRED_SENDER:
        return knows_as_retired(receiver, datagram->from);
    case FLAW_NOT_ALONE:
        forgery->body.genesis_crc[0] = ~forgery->body.genesis_crc[0];
        forgery->body.finding = LEAT_CONFLICT_NOT_JOINED;
        return draw.nodes > 1;
    default:
        return receiver->peers.sealer != NULL;
    }
}

struct datagram *expulsion_forge(const struct datagram *beside)
{
    const struct node_worker *sender = first_worker(beside->from);
    const struct node_worker *receiver = first_worker(beside->to);
    if (!sender || !receiver)
        return NULL;
    struct forgery forgery = {
        .header = {.version = LEAT_WIRE_VERSION_RELAY,
                   .kind = LEAT_WIRE_CONFLICT,
                   .cluster = sender->env.cluster,
                   .from_node = beside->from + 1u,
                   .to_node = beside->to + 1u,
                   .from_incarnation = sender->env.incarnation,
                   .body_bytes = sizeof(forgery.body),
                   .worker_count = (uint8_t)sender->env.config->worker_count},
        .body = {.node = sender->env.node,
                 .genesis_crc = {sender->logs.genesis_crc[0]},
                 .finding =
                     world_draw(STREAM_NETWORK, 2) ? LEAT_CONFLICT_BANNED : LEAT_CONFLICT_REMOVED,
                 .to_incarnation = receiver->env.incarnation},
    };
    struct datagram *datagram = datagram_new(sizeof(forgery));
    datagram->from = beside->from;
    datagram->to = beside->to;
    datagram->from_address = beside->from_address;
    datagram->to_address = beside->to_address;
    datagram->worker = 0;
    if (!forgery_spoil(&forgery, receiver, datagram,
                       (enum flaw)world_draw(STREAM_NETWORK, FLAW_COUNT))) {
        datagram_free(datagram);
        return NULL;
    }
    leat_wire_seal(&forgery.header, &forgery.body, NULL);
    memcpy(datagram->bytes, &forgery, sizeof(forgery));
    fault_counts.foreign++;
    return datagram;
}
