/* SPDX-License-Identifier: Apache-2.0
 *
 * Which nodes a worker has links to, and at which addresses (MB12). The node table decides. The
 * configuration file and strangers' HELLOs add nodes that the table cannot know yet. Each node gets
 * a member index, which is local to the worker and is reused after the node has left.
 * Worker's thread. Tests: tests/sim/, tests/system/changes/test_membership.py.
 */
#include <string.h>

#include "base/assert.h"
#include "conflict.h"
#include "transport.h"

#define ROSTER_GRACE_NS     2000000000u  /* for a removed node to learn of its removal */
#define ROSTER_STRANGER_NS  10000000000u /* a silent node that nothing lists is forgotten */
#define ROSTER_ADDRESS_NS   1000000000u  /* each address of a silent node is tried for so long */
#define ROSTER_LOST_NS      2000000000u
#define ROSTER_LIVE_NS      1000000000u
#define ROSTER_PROPOSED_MAX 4u /* unlisted nodes that have not proved who they are */

/* ---- looking up ---- */

int peers_member_of(const struct peer_table *peers, uint32_t node_id)
{
    for (unsigned member = 0; member < LEAT_NODES_MAX && node_id != 0; member++) {
        if (peers->node_ids[member] == node_id)
            return (int)member;
    }
    return -1;
}

const struct leat_node_row *peers_row(const struct peer_table *peers, uint32_t node_id)
{
    for (unsigned i = 0; i < LEAT_NODES_MAX && node_id != 0; i++) {
        if (peers->directory.nodes[i].node_id == node_id)
            return &peers->directory.nodes[i];
    }
    return NULL;
}

const struct leat_peer_pin *peers_pinned(const struct peer_table *peers, uint32_t node_id)
{
    const struct leat_peer_pin *pin = leat_storage_peer_pin(peers->env->storage, node_id);
    return pin && !leat_uuid_is_zero(&pin->node) ? pin : NULL;
}

const struct leat_uuid *peers_known_disk(const struct peer_table *peers, uint32_t node_id)
{
    const struct leat_node_row *row = peers_row(peers, node_id);
    const struct leat_peer_pin *pin = peers_pinned(peers, node_id);
    const struct leat_uuid *ordered = recovery_client_disk(peers->env->recovery, node_id);
    if (ordered) /* CN4: log 0 may not have the order yet */
        return ordered;
    /* The node table pins each node's disk, so that a wiped one takes no replica (MB10). */
    if (row && !leat_uuid_is_zero(&row->disk))
        return &row->disk;
    return pin ? &pin->node : NULL;
}

const struct node_peer *peers_other(const struct peer_table *peers, uint32_t node_id)
{
    int member = peers_member_of(peers, node_id);
    return member < 0 || member == peers->env->self ? NULL : &peers->all[peers->of_member[member]];
}

bool peers_is_retired(const struct peer_table *peers, uint32_t node_id)
{
    return recovery_bans(peers->env->recovery, node_id) ||
           (node_id <= peers->directory.last_node_id && !peers_row(peers, node_id));
}

bool peers_is_founder(const struct peer_table *peers, uint32_t node_id)
{
    const struct leat_identity *identity = leat_storage_identity(peers->env->storage);
    for (uint32_t i = 0; i < identity->member_count; i++) {
        if (identity->member_ids[i] == node_id)
            return true;
    }
    return false;
}

static bool roster_is_founder(const struct peer_table *peers)
{
    return peers_is_founder(peers, peers->env->config->node_id);
}

bool peers_may_be_client(const struct peer_table *peers)
{
    return peers->is_client ||
           (!peers_row(peers, peers->env->config->node_id) && !roster_is_founder(peers));
}

bool peers_is_alone(const struct peer_table *peers)
{
    return peers->directory.feature_level == 0 && roster_is_founder(peers) &&
           leat_storage_identity(peers->env->storage)->member_count == 1;
}

uint64_t peers_silent_ns(const struct peer_table *peers, const struct node_peer *peer)
{
    uint64_t heard_ns = peer->added_ns;
    for (unsigned other = 0; other < peer->worker_count; other++) {
        if (peer->links[other].heard_ns > heard_ns)
            heard_ns = peer->links[other].heard_ns;
    }
    return peers->env->now_ns > heard_ns ? peers->env->now_ns - heard_ns : 0;
}

bool peers_is_live(const struct peer_table *peers, const struct node_peer *peer)
{
    uint64_t limit_ns = 2 * peers->env->config->election_max_ns;
    return peer->worker_count != 0 &&
           peers_silent_ns(peers, peer) < (limit_ns > ROSTER_LIVE_NS ? limit_ns : ROSTER_LIVE_NS);
}

/* ---- addresses ---- */

/* A peer that is heard only through a relay may have another address. */
static bool roster_hears_directly(const struct peer_table *peers, const struct node_peer *peer)
{
    return peers_is_live(peers, peer) && !(peer->monitor.inbound & LEAT_TROUBLE_CUT);
}

/* False: that source has no address for the peer. */
static bool roster_address(const struct peer_table *peers, const struct node_peer *peer,
                           enum peer_address source, struct leat_port_peer *ret_peer)
{
    const struct leat_node_row *row = peers_row(peers, peer->node_id);
    int listed = leat_config_node_index(peers->env->config, peer->node_id);
    if (source == PEER_ADDRESS_FILE && listed >= 0) {
        peers_port_peer(peers->env->config, (uint32_t)listed, ret_peer);
        return true;
    }
    if (source == PEER_ADDRESS_TABLE && row && (row->address.ipv4 != 0 || row->address.host[0])) {
        *ret_peer = (struct leat_port_peer){.node_id = peer->node_id,
                                            .ipv4 = row->address.ipv4,
                                            .host = row->address.host[0] ? row->address.host : NULL,
                                            .udp_port_base = row->address.port,
                                            .worker_count = row->worker_count};
        memcpy(ret_peer->mac, row->address.mac, sizeof(ret_peer->mac));
        return true;
    }
    *ret_peer = (struct leat_port_peer){.node_id = peer->node_id,
                                        .ipv4 = peer->heard_ipv4,
                                        .udp_port_base = peer->heard_port,
                                        .worker_count = peer->heard_workers};
    return source == PEER_ADDRESS_HEARD && peer->heard_ipv4 != 0;
}

/* Uses the first source from `first` on that has an address. */
static void roster_use_address(struct peer_table *peers, unsigned index, unsigned first)
{
    static _Thread_local struct logger_rate rate;
    struct node_peer *peer = &peers->all[index];
    struct leat_port_peer address;
    peer->address_ns = peers->env->now_ns;
    for (unsigned i = 0; i < PEER_ADDRESS_SOURCES; i++) {
        peer->address = (uint8_t)((first + i) % PEER_ADDRESS_SOURCES);
        if (!roster_address(peers, peer, peer->address, &address))
            continue;
        if (leat_port_set_peer(peers->env->port, index, &address) == LEAT_OK)
            return;
        if (peers->env->number == 0 && !peer->unreachable)
            logger_limited(peers->env->out, &rate, peers->env->now_ns, LEAT_LOG_WARNING,
                           "node %u cannot be reached with net.kind %s: list it in nodes of %s and "
                           "restart this node",
                           peer->node_id, leat_config_net_name(peers->env->config->net),
                           peers->env->config->path);
        peer->unreachable = true;
    }
}

/* ---- nodes that come and go ---- */

static void roster_count(struct peer_table *peers)
{
    uint32_t size = 0;
    peers->count = 0;
    for (unsigned i = 0; i < LEAT_PORT_PEERS_MAX; i++) {
        if (peers->node_ids[i + (i >= peers->env->self)] != 0)
            peers->count = i + 1;
    }
    for (unsigned i = 0; i < peers->count; i++)
        peers->all[i].is_client = leat_node_is_client(peers_row(peers, peers->all[i].node_id));
    peers->is_client = leat_node_is_client(peers_row(peers, peers->env->config->node_id));
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++)
        size += peers->directory.nodes[i].state >= LEAT_NODE_ACTIVE &&
                !leat_node_is_client(&peers->directory.nodes[i]) &&
                !peers_is_retired(peers, peers->directory.nodes[i].node_id);
    if (size == 0 && peers->env->recovery)
        size = peers->env->recovery->survivor_count;
    if (size == 0)
        size = leat_storage_identity(peers->env->storage)->member_count + !roster_is_founder(peers);
    peers->cluster_size = size;
    if (peers->clock.member_count != 0)
        peers->clock.member_count = size;
}

static struct node_peer *roster_enter(struct peer_table *peers, unsigned member, uint32_t node_id)
{
    unsigned index = member - (member > peers->env->self);
    struct node_peer *peer = &peers->all[index];
    LEAT_ASSERT(member != peers->env->self && peer->node_id == 0);
    outsiders_make_way(peers, index, node_id);
    peer->node_id = peers->node_ids[member] = node_id;
    peer->member = (uint8_t)member;
    peer->added_ns = peer->address_ns = peers->env->now_ns;
    peer->sent_count = peers->sent_high; /* the node may remember this worker's numbers */
    peers->of_member[member] = (uint8_t)index;
    peers->added |= leat_member_bit(member);
    return peer;
}

/* An index is reused only after the logs have forgotten its former node. */
static struct node_peer *roster_add(struct peer_table *peers, uint32_t node_id)
{
    for (unsigned member = 0; member < LEAT_NODES_MAX; member++) {
        if (peers->node_ids[member] == 0 && !(peers->freed & leat_member_bit(member)))
            return roster_enter(peers, member, node_id);
    }
    return NULL;
}

static void roster_free(struct peer_table *peers, unsigned index)
{
    struct node_peer *peer = &peers->all[index];
    if (peers->env->number == 0 && peers_is_retired(peers, peer->node_id))
        logger_line(peers->env->out, LEAT_LOG_INFO, "node %u has left the cluster", peer->node_id);
    if (peer->sent_count > peers->sent_high)
        peers->sent_high = peer->sent_count;
    (void)leat_port_set_peer(peers->env->port, index, NULL);
    leat_port_bundle_limit(peers->env->port, index, UINT32_MAX);
    peers->clock.samples[index].received_ns = 0;
    peers->node_ids[peer->member] = 0;
    peers->freed |= leat_member_bit(peer->member);
    for (unsigned other = 0; other < LEAT_WORKERS_MAX; other++) {
        if (peer->links[other].layer)
            transport_reset(peers, index, other);
    }
    memset(peer, 0, sizeof(*peer));
    for (unsigned i = 0; i < peers->count; i++)
        peers->all[i].via = peers->all[i].via == index + 1 ? 0 : peers->all[i].via;
}

static bool roster_keeps(struct peer_table *peers, struct node_peer *peer, bool at_start)
{
    if (!peers_is_retired(peers, peer->node_id))
        return peers_row(peers, peer->node_id) ||
               leat_config_node_index(peers->env->config, peer->node_id) >= 0 ||
               peers_silent_ns(peers, peer) < ROSTER_STRANGER_NS;
    if (peer->retired_ns == 0)
        peer->retired_ns = peers->env->now_ns;
    return !at_start && peers->env->now_ns - peer->retired_ns < ROSTER_GRACE_NS;
}

static void roster_unpin_retired(struct peer_table *peers)
{
    uint32_t node_ids[LEAT_NODES_MAX];
    uint32_t count = leat_storage_pinned_nodes(peers->env->storage, node_ids);
    for (uint32_t i = 0; i < count; i++) {
        if (peers_is_retired(peers, node_ids[i]) && peers_member_of(peers, node_ids[i]) < 0)
            leat_storage_unpin_peer(peers->env->storage, node_ids[i]);
    }
}

/* MB10: a node that had no table yet may have accepted a wiped disk. Its next HELLO is refused. */
static void roster_drop_other_disk(struct peer_table *peers, struct node_peer *peer)
{
    const struct leat_peer_pin *pin = leat_storage_peer_pin(peers->env->storage, peer->node_id);
    const struct leat_uuid *disk = peers_known_disk(peers, peer->node_id);
    if (!pin || !disk || leat_uuid_equal(&pin->node, disk))
        return;
    for (unsigned other = 0; other < peer->worker_count; other++) {
        peer->links[other].known = false;
    }
    peers->added |= leat_member_bit(peer->member);
}

/* False: a node is left without an index for now. */
static bool roster_add_listed(struct peer_table *peers)
{
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        uint32_t node_id = peers->directory.nodes[i].node_id;
        if (node_id == 0 || peers_member_of(peers, node_id) >= 0 ||
            peers_is_retired(peers, node_id))
            continue;
        struct node_peer *peer = roster_add(peers, node_id);
        if (!peer)
            return false;
        roster_use_address(peers, (unsigned)(peer - peers->all), PEER_ADDRESS_TABLE);
    }
    return true;
}

void peers_expel(struct peer_table *peers, enum leat_conflict cause)
{
    if (peers_expulsion(peers) != LEAT_CONFLICT_NONE)
        return;
    atomic_store(&peers->standing->expelled, (uint8_t)cause);
    peers->probe_due_ns = 0;
}

void peers_leave(struct peer_table *peers)
{
    for (unsigned i = 0; i < peers->count; i++) {
        struct node_peer *peer = &peers->all[i];
        for (unsigned other = 0; other < peer->worker_count; other++)
            peer->links[other].known = false;
        if (peer->node_id != 0)
            peers->added |= leat_member_bit(peer->member);
    }
}

void peers_open(struct peer_table *peers)
{
    const struct leat_config *config = peers->env->config;
    peers->node_ids[peers->env->self] = config->node_id;
    for (unsigned member = 0; member < config->node_count; member++) {
        if (member != peers->env->self)
            roster_enter(peers, member, config->nodes[member].id);
    }
    roster_count(peers);
}

void peers_note_leader(struct peer_table *peers, bool lacks_leader)
{
    if (!lacks_leader || peers->led_ns == 0)
        peers->led_ns = peers->env->now_ns;
    peers->doubts_level |= peers->env->now_ns - peers->led_ns >= ROSTER_LOST_NS;
}

void peers_follow_table(struct peer_table *peers, const struct node_directory_table *table,
                        bool at_start)
{
    bool is_new = directory_read(table, &peers->directory_version, &peers->directory);
    leat_port_admit_strangers(peers->env->port, true); /* any node may hear of a conflict */
    outsiders_expire(peers);
    if (peers->directory.feature_level == 0 && roster_is_founder(peers) && !peers->doubts_level &&
        !peers->env->recovery)
        return;
    peers->admits_strangers = true;
    for (unsigned i = 0; i < peers->count; i++) {
        struct node_peer *peer = &peers->all[i];
        if (peer->node_id == 0)
            continue;
        if (is_new)
            roster_drop_other_disk(peers, peer);
        if (!roster_keeps(peers, peer, at_start))
            roster_free(peers, i);
        else if (!roster_hears_directly(peers, peer) && peers->env->config->net != LEAT_NET_MEMIF &&
                 peers->env->now_ns - peer->address_ns >= ROSTER_ADDRESS_NS)
            roster_use_address(peers, i, peer->address + 1u);
    }
    if (is_new || peers->lacks_index)
        peers->lacks_index = !roster_add_listed(peers);
    if (!is_new && (peers->freed | peers->added) == 0)
        return;
    roster_unpin_retired(peers);
    if (peers->env->number == 0 && peers_is_retired(peers, peers->env->config->node_id))
        peers_expel(peers, LEAT_CONFLICT_REMOVED);
    roster_count(peers);
}

/* ---- strangers ---- */

/* A known node may have moved only if it is silent at its address and has its known disk. */
static bool roster_may_have_moved(const struct peer_table *peers, const struct node_peer *peer,
                                  const struct leat_wire_hello *hello)
{
    const struct leat_uuid *disk = peers_known_disk(peers, peer->node_id);
    return !roster_hears_directly(peers, peer) && (!disk || leat_uuid_equal(disk, &hello->node));
}

int peers_take_stranger(struct peer_table *peers, const struct leat_packet *packet,
                        const struct leat_wire_view *view, bool is_lost)
{
    uint32_t node_id = view->header->from_node, ipv4;
    uint16_t port;
    int member = peers_member_of(peers, node_id);
    struct node_peer *peer = NULL;
    leat_port_source(peers->env->port, packet, &ipv4, &port);
    if (!peers->admits_strangers || view->header->kind != LEAT_WIRE_HELLO ||
        member == peers->env->self || port <= view->header->worker)
        return -1;
    if (member >= 0 &&
        roster_may_have_moved(peers, &peers->all[peers->of_member[member]], view->body))
        peer = &peers->all[peers->of_member[member]];
    else if (member < 0 && is_lost && node_id != 0 && !peers_is_retired(peers, node_id))
        peer = roster_add(peers, node_id);
    if (!peer)
        return -1;
    peer->heard_ipv4 = ipv4;
    peer->heard_port = (uint16_t)(port - view->header->worker);
    peer->heard_workers = view->header->worker_count;
    roster_use_address(peers, (unsigned)(peer - peers->all), PEER_ADDRESS_HEARD);
    roster_count(peers);
    return (int)(peer - peers->all);
}

void peers_admit_relayed(struct peer_table *peers, uint32_t node_id)
{
    if (peers->admits_strangers && node_id != 0 && peers_member_of(peers, node_id) < 0 &&
        !peers_is_retired(peers, node_id) && roster_add(peers, node_id))
        roster_count(peers);
}

static unsigned roster_proposed_count(const struct peer_table *peers)
{
    unsigned count = 0;
    for (unsigned i = 0; i < peers->count; i++) {
        const struct node_peer *peer = &peers->all[i];
        count += peer->node_id != 0 && peer->worker_count == 0 &&
                 !peers_row(peers, peer->node_id) &&
                 leat_config_node_index(peers->env->config, peer->node_id) < 0;
    }
    return count;
}

static bool roster_may_be_new(const struct peer_table *peers, uint32_t node_id, bool is_lost)
{
    return peers->admits_strangers && is_lost && !peers_is_retired(peers, node_id) &&
           roster_proposed_count(peers) < ROSTER_PROPOSED_MAX;
}

void peers_propose_address(struct peer_table *peers, const struct leat_packet *packet,
                           uint32_t node_id, uint8_t worker_count, bool is_lost)
{
    int member = peers_member_of(peers, node_id);
    struct node_peer *peer = member >= 0 ? &peers->all[peers->of_member[member]] : NULL;
    if (!peer && roster_may_be_new(peers, node_id, is_lost))
        peer = roster_add(peers, node_id);
    if (!peer)
        (void)outsiders_admit(peers, packet, node_id, worker_count, false);
    if (!peer || !peers->admits_strangers || roster_hears_directly(peers, peer))
        return;
    leat_port_source(peers->env->port, packet, &peer->heard_ipv4, &peer->heard_port);
    peer->heard_workers = worker_count;
    if (member >= 0)
        return;
    roster_use_address(peers, (unsigned)(peer - peers->all), PEER_ADDRESS_HEARD);
    roster_count(peers);
}
