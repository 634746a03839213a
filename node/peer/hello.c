/* SPDX-License-Identifier: Apache-2.0
 *
 * Who is there. A peer says hello with its identity; it is checked against what this node
 * remembers of it (a cloned, wiped or rolled-back disk is refused) before anything else it says
 * counts. Worker's thread. Tests: tests/system/, tests/sim/.
 */
#include <string.h>

#include "transport.h"

#define PEER_SILENT_NS 1000000000u

void peers_send_hello(struct peer_table *peers, const struct hello_logs *own, unsigned peer,
                      unsigned other, bool ask)
{
    struct leat_wire_header header;
    struct leat_wire_hello hello = {
        .node = peers->env->node,
        .incarnation = peers->env->incarnation,
        .flags = ask ? NODE_HELLO_ANSWER : 0,
        .budget_mib = (uint32_t)(peers->env->arena_budget_bytes >> 20),
        .mark_held = marks_held(peers, peers->all[peer].node_id, other),
        .recovery = recovery_id(peers->env->recovery),
        .durable_high = {own->durable_high[0], own->durable_high[1]},
        .genesis_crc = {own->genesis_crc[0], own->genesis_crc[1]},
    };
    const struct leat_node_row *row = peers_row(peers, peers->env->config->node_id);
    if (leat_node_is_client(row) && leat_uuid_equal(&row->disk, &hello.node))
        hello.flags |= NODE_HELLO_CLIENT;
    peers_header(peers, peer, LEAT_WIRE_HELLO, &header);
    header.version = hello.recovery != 0 ? LEAT_WIRE_VERSION_NAMES : LEAT_WIRE_VERSION;
    peers_send_link(peers, peer, other, &header, &hello, sizeof(hello), NULL, 0);
    peers->all[peer].links[other].hello_sent_ns = peers->env->now_ns;
    if (peers->all[peer].via == 0)
        return;
    /* MB12: the link may only seem cut, because the peer lacks this node's address. */
    struct {
        struct leat_wire_header header;
        struct leat_wire_hello body;
    } direct = {.body = hello};
    peers_header(peers, peer, LEAT_WIRE_HELLO, &direct.header);
    direct.header.version = header.version;
    direct.header.body_bytes = sizeof(hello);
    (void)peers_transmit_direct(peers, peer, other, &direct.header, NULL);
}

static void peers_refuse(struct peer_table *peers, uint32_t node_id, struct node_link *link,
                         enum leat_wire_drop drop, const char *why)
{
    static _Thread_local struct logger_rate rate;
    peers->env->drops[drop]++;
    /* one who is here is not sent away by a datagram that somebody else may have sent */
    if (link->known && peers->env->now_ns - link->heard_ns <= PEER_SILENT_NS) {
        logger_limited(peers->env->out, &rate, peers->env->now_ns, LEAT_LOG_WARNING,
                       "node %u: ignoring a HELLO that claims its id: %s", node_id, why);
        return;
    }
    if (!link->refused)
        logger_line(peers->env->out, LEAT_LOG_ERROR,
                    "node %u is refused: %s (docs/operate/operations.md, Replacing a node)",
                    node_id, why);
    link->refused = true;
    link->known = false;
}

void peers_refuse_release(struct peer_table *peers, struct node_peer *peer, uint64_t incarnation)
{
    if (peers->env->number == 0)
        logger_line(peers->env->out, LEAT_LOG_ERROR,
                    "node %u is refused: it runs a release before 0.6.0. Stop all nodes, install "
                    "this release, and start them (docs/operate/upgrades.md)",
                    peer->node_id);
    peer->too_old_incarnation = incarnation;
    for (unsigned other = 0; other < peer->worker_count; other++)
        peer->links[other].known = false;
    peers->added |= leat_member_bit(peer->member);
}

bool peers_genesis_differs(const struct hello_logs *own, const uint32_t genesis_crc[2])
{
    for (uint32_t id = 0; id < 2; id++) {
        if (own->is_here[id] && genesis_crc[id] != 0 && genesis_crc[id] != own->genesis_crc[id])
            return true;
    }
    return false;
}

bool peers_is_unlisted_client(const struct peer_table *peers, uint32_t node_id,
                              const struct leat_wire_hello *hello)
{
    const struct leat_node_row *row = peers_row(peers, node_id);
    return (hello->flags & NODE_HELLO_CLIENT) &&
           (!leat_node_is_client(row) || leat_uuid_is_zero(&row->disk));
}

/* A disk of this cluster, and the one that is known under this id. */
static bool peers_disk_is_known(struct peer_table *peers, const struct hello_logs *own,
                                uint32_t node_id, struct node_link *link,
                                const struct leat_wire_hello *hello)
{
    const struct leat_uuid *disk = peers_known_disk(peers, node_id);
    uint32_t pinned[LEAT_NODES_MAX];
    if (!leat_storage_peer_pin(peers->env->storage, node_id) &&
        leat_storage_pinned_nodes(peers->env->storage, pinned) == LEAT_NODES_MAX) {
        peers->env->drops[LEAT_WIRE_DROP_FROM]++; /* until the node table retires some */
        return false;
    }
    if (peers_genesis_differs(own, hello->genesis_crc)) {
        peers_refuse(peers, node_id, link, LEAT_WIRE_DROP_IDENTITY,
                     "it was formatted with other members or log settings: format it with this "
                     "node's settings");
        return false;
    }
    if (recovery_has_survivor(peers->env->recovery, node_id) &&
        hello->recovery != recovery_id(peers->env->recovery)) {
        peers_refuse(peers, node_id, link, LEAT_WIRE_DROP_IDENTITY,
                     "it has not stored this node's recovery plan: run 'leat recover' there with "
                     "the same reports");
        return false;
    }
    if (peers_is_unlisted_client(peers, node_id, hello) ||
        recovery_disk_version(disk, node_id) != recovery_disk_version(&hello->node, node_id)) {
        peers->env->drops[LEAT_WIRE_DROP_IDENTITY]++; /* until one of the two has caught up */
        return false;
    }
    if (disk && !leat_uuid_equal(disk, &hello->node)) {
        peers_refuse(peers, node_id, link, LEAT_WIRE_DROP_IDENTITY,
                     "its data directory was replaced or reformatted: put the original back, or "
                     "replace the node");
        return false;
    }
    return true;
}

/* The known disk, not behind what it was. */
static bool peers_disk_is_current(struct peer_table *peers, uint32_t node_id, unsigned other,
                                  struct node_link *link, const struct leat_wire_hello *hello)
{
    const struct leat_peer_pin *pin = peers_pinned(peers, node_id);
    if (!pin || !leat_uuid_equal(&pin->node, &hello->node)) /* the table overrode the pin */
        return true;
    if (peers_life_is_older(pin->incarnation, hello->incarnation) ||
        hello->mark_held < pin->marks[other].kept ||
        hello->durable_high[0] < pin->durable_high[0] ||
        hello->durable_high[1] < pin->durable_high[1]) {
        peers_refuse(peers, node_id, link, LEAT_WIRE_DROP_ROLLED_BACK,
                     "its data directory was restored from an older copy: put the newest one back");
        return false;
    }
    return true;
}

static void peers_pin(struct peer_table *peers, uint32_t node_id,
                      const struct leat_wire_hello *hello)
{
    struct leat_peer_pin pin = {
        .node = hello->node, .incarnation = hello->incarnation, .node_id = node_id};
    /* what it says it has may not be committed and be cut yet: only what it acknowledged below
     * a commit is held against it (peers_raise_pins) */
    const struct leat_peer_pin *known = leat_storage_peer_pin(peers->env->storage, node_id);
    if (known && leat_uuid_equal(&known->node, &hello->node) &&
        known->incarnation == hello->incarnation)
        return; /* another worker of the same life */
    if (known && leat_uuid_equal(&known->node, &hello->node)) {
        memcpy(pin.durable_high, known->durable_high, sizeof(pin.durable_high));
        memcpy(pin.marks, known->marks, sizeof(pin.marks));
    }
    leat_storage_pin_peer(peers->env->storage, &pin);
    logger_line(peers->env->out, LEAT_LOG_INFO, "node %u connected, incarnation %lu", node_id,
                (unsigned long)hello->incarnation);
}

bool peers_judge_hello(struct peer_table *peers, const struct hello_logs *own, unsigned index,
                       const struct leat_wire_view *view)
{
    const struct leat_wire_hello *hello = view->body;
    struct node_peer *peer = &peers->all[index];
    unsigned other = view->header->worker;
    if (hello->incarnation != view->header->from_incarnation || hello->incarnation == 0 ||
        view->header->worker_count > LEAT_WORKERS_MAX) {
        peers->env->drops[LEAT_WIRE_DROP_BODY]++;
        return false;
    }
    if (hello->incarnation == peer->too_old_incarnation) {
        peers->env->drops[LEAT_WIRE_DROP_VERSION]++;
        return false;
    }
    struct node_link *link = &peer->links[other];
    if (!peers_disk_is_known(peers, own, peer->node_id, link, hello))
        return false;
    if (link->known && peers_life_is_older(link->incarnation, hello->incarnation)) {
        static _Thread_local struct logger_rate rate; /* a late copy of an old one, or a clone */
        peers->env->drops[LEAT_WIRE_DROP_ROLLED_BACK]++;
        logger_limited(peers->env->out, &rate, peers->env->now_ns, LEAT_LOG_WARNING,
                       "node %u: ignoring HELLO from a stale or cloned incarnation", peer->node_id);
        return false;
    }
    if (!peers_disk_is_current(peers, peer->node_id, other, link, hello))
        return false;
    return !link->known || link->incarnation != hello->incarnation ||
           peers_take_once(peers, link, view->header);
}

void peers_greet(struct peer_table *peers, unsigned index, const struct leat_wire_view *view)
{
    const struct leat_wire_hello *hello = view->body;
    struct node_peer *peer = &peers->all[index];
    unsigned other = view->header->worker;
    struct node_link *link = &peer->links[other];
    peers_pin(peers, peer->node_id, hello);
    marks_greet(peers, index, other, hello->mark_held);
    if (link->incarnation != hello->incarnation) {
        memset(&link->taken, 0, sizeof(link->taken));
        peer->feature_level = 0; /* it may run another release now */
        peer->too_old_incarnation = 0;
        link->fitness_flags = 0;
        peer->met_ns = peers->env->now_ns;
        monitor_forget(peers, index);
    }
    (void)replay_take(&link->taken, view->header->number);
    transport_reset(peers, index, other);
    peers->probe_due_ns = 0; /* for the clock, and for its release */
}
