/* SPDX-License-Identifier: Apache-2.0
 *
 * MB15. A CONFLICT answers a HELLO that shows another history, or a CONFLICT that asks. An answer
 * is never longer than a HELLO, and at most two more messages follow it. See conflict.h.
 */
#include "conflict.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <string.h>

#include "seal.h"

#define CONFLICT_CURRENT_NS 5000000000u /* after its last message */
#define CONFLICT_UNLED_NS   1000000000u /* CN5: log 0 has had no leader for so long */

/* ---- the record ---- */

static bool conflict_is_current(const struct peer_table *peers, const struct node_conflict *row)
{
    return row->node_id != 0 && peers->env->now_ns - row->heard_ns < CONFLICT_CURRENT_NS;
}

uint32_t conflict_list(const struct peer_table *peers, struct node_conflict ret[LEAT_NODES_MAX])
{
    uint32_t count = 0;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        if (conflict_is_current(peers, &peers->conflicts[i]))
            ret[count++] = peers->conflicts[i];
    }
    return count;
}

void conflict_forget(struct peer_table *peers, uint32_t node_id)
{
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        if (peers->conflicts[i].node_id == node_id)
            peers->conflicts[i].node_id = 0;
    }
}

static void conflict_log(struct peer_table *peers, const struct node_conflict *conflict)
{
    char address[INET_ADDRSTRLEN] = "";
    if (conflict->ipv4 != 0)
        inet_ntop(AF_INET, &(struct in_addr){htonl(conflict->ipv4)}, address, sizeof(address));
    logger_line(peers->env->out, LEAT_LOG_ERROR,
                "node %" PRIu32 "%s%s %s (docs/operate/operations.md, Two histories)",
                conflict->node_id, address[0] ? " at " : "", address, conflict_text(conflict));
}

/* Not every message repeats the sender's finding. The size of the table limits the log lines. */
static void conflict_record(struct peer_table *peers, struct node_conflict news)
{
    struct node_conflict *row = NULL;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        struct node_conflict *other = &peers->conflicts[i];
        if (conflict_is_current(peers, other) ? other->node_id == news.node_id : !row)
            row = other;
    }
    if (!row)
        return;
    if (!conflict_is_current(peers, row))
        conflict_log(peers, &news);
    else if (news.said == 0)
        news.said = row->said;
    *row = news;
}

/* ---- judging ---- */

/* What this node holds against the sender. */
static enum leat_conflict conflict_find(const struct peer_table *peers,
                                        const struct hello_logs *own, uint32_t node_id,
                                        const struct leat_wire_conflict *said)
{
    const struct recovery_order *recovery = peers->env->recovery;
    const struct leat_node_row *row = peers_row(peers, node_id);
    const struct leat_uuid *disk = peers_known_disk(peers, node_id);
    if (peers_genesis_differs(own, said->genesis_crc))
        return row && row->state == LEAT_NODE_JOINING ? LEAT_CONFLICT_NOT_JOINED
                                                      : LEAT_CONFLICT_FOREIGN;
    if (recovery_bans(recovery, node_id))
        return LEAT_CONFLICT_BANNED;
    if (peers_is_retired(peers, node_id))
        return LEAT_CONFLICT_REMOVED;
    if (recovery_disk_version(disk, node_id) > recovery_disk_version(&said->node, node_id))
        return LEAT_CONFLICT_OUTDATED;
    if (disk && !leat_uuid_equal(disk, &said->node))
        return LEAT_CONFLICT_OTHER_DISK;
    if (recovery_has_survivor(recovery, node_id) && said->recovery != recovery_id(recovery))
        return LEAT_CONFLICT_OTHER_PLAN;
    return LEAT_CONFLICT_NONE;
}

static bool conflict_lists(const struct peer_table *peers, uint32_t node_id)
{
    return peers->directory.feature_level == 0 ? peers_is_founder(peers, node_id)
                                               : peers_row(peers, node_id) != NULL;
}

/* Stopping such a cluster withholds nothing from anybody. */
static bool conflict_is_alone_and_empty(const struct peer_table *peers)
{
    bool is_empty = peers_is_alone(peers);
    for (unsigned i = 0; i < peers->env->config->worker_count; i++)
        is_empty &= atomic_load(&peers->standing->is_empty[i]);
    return is_empty;
}

/* A node obeys the members of its own cluster. Among those it does not count a node that it has
 * removed or banned itself, so two histories cannot stop each other. A member with another recovery
 * plan has gone on without this node. */
static bool conflict_obeys(const struct peer_table *peers, const struct leat_packet *packet,
                           uint32_t node_id, enum leat_conflict found,
                           const struct leat_wire_conflict *said)
{
    if (peers->sealer && !packet->was_sealed)
        return false;
    if (said->finding == LEAT_CONFLICT_NOT_JOINED)
        return found == LEAT_CONFLICT_FOREIGN && conflict_is_alone_and_empty(peers);
    if (said->finding != LEAT_CONFLICT_REMOVED && said->finding != LEAT_CONFLICT_BANNED)
        return false;
    return (found == LEAT_CONFLICT_NONE || found == LEAT_CONFLICT_OTHER_PLAN) &&
           conflict_lists(peers, node_id) && conflict_lists(peers, peers->env->config->node_id);
}

/* CN4: a client node takes the disk of a later forced recovery from any node of its cluster. Its
 * own table is of the old history, and says nothing about the sender. CN5: one that the survivors
 * do not list restarts, and then serves nothing (CN3). True: this node restarts. */
static bool conflict_restarts(struct peer_table *peers, const struct leat_wire_view *view,
                              enum leat_conflict finding)
{
    struct node_standing *standing = peers->standing;
    uint32_t own_id = peers->env->config->node_id;
    struct leat_uuid disk = {{0}};
    if (finding == LEAT_CONFLICT_OUTDATED)
        memcpy(&disk, view->payload, sizeof(disk));
    bool is_later =
        recovery_disk_version(&disk, own_id) > recovery_disk_version(&peers->env->node, own_id);
    bool is_unlisted = finding == LEAT_CONFLICT_OTHER_PLAN && atomic_load(&standing->is_current) &&
                       peers->env->now_ns - peers->led_ns >= CONFLICT_UNLED_NS;
    if (!peers_may_be_client(peers) || !(is_later || is_unlisted))
        return false;
    if (!atomic_load(&standing->restarts))
        logger_line(peers->env->out, LEAT_LOG_WARNING,
                    "node %" PRIu32
                    " has been through a forced recovery: this client node restarts %s",
                    view->header->from_node,
                    is_later ? "without its catalogue and its tail caches"
                             : "and waits, because that node does not list it");
    if (is_later)
        standing->next_disk = disk;
    atomic_store(&standing->restarts, true);
    return true;
}

/* ---- messages ---- */

static void conflict_send(struct peer_table *peers, const struct hello_logs *own, unsigned index,
                          struct leat_wire_conflict conflict)
{
    struct leat_wire_header header;
    const struct leat_uuid *disk = conflict.finding == LEAT_CONFLICT_OUTDATED
                                       ? peers_known_disk(peers, peer_link_id(&peers->all[index]))
                                       : NULL;
    conflict.node = peers->env->node;
    memcpy(conflict.genesis_crc, own->genesis_crc, sizeof(conflict.genesis_crc));
    conflict.recovery = recovery_id(peers->env->recovery);
    conflict.expelled = (uint8_t)peers_expulsion(peers);
    peers_header(peers, index, LEAT_WIRE_CONFLICT, &header);
    header.version = LEAT_WIRE_VERSION_RELAY;
    peers_send_link(peers, index, 0, &header, &conflict, sizeof(conflict), disk,
                    disk ? sizeof(*disk) : 0);
}

/* A removed node that knows it is no danger, so it is silent. The others may hold records that the
 * cluster lacks, and stay in its health report until they are shut down. */
void conflict_announce(struct peer_table *peers, const struct hello_logs *own, unsigned index,
                       unsigned other)
{
    peers->all[index].links[other].hello_sent_ns = peers->env->now_ns;
    if (peers->env->number == 0 && other == 0 && peers_expulsion(peers) != LEAT_CONFLICT_REMOVED)
        conflict_send(peers, own, index, (struct leat_wire_conflict){.flags = LEAT_CONFLICT_ASKS});
}

/* A HELLO says as much as a CONFLICT without a finding. A finding counts only in an answer to this
 * incarnation: it may have been meant for a former data directory. */
static struct leat_wire_conflict conflict_read(const struct peer_table *peers,
                                               const struct leat_wire_view *view)
{
    const struct leat_wire_hello *hello = view->body;
    if (view->header->kind == LEAT_WIRE_HELLO)
        return (struct leat_wire_conflict){
            .node = hello->node,
            .genesis_crc = {hello->genesis_crc[0], hello->genesis_crc[1]},
            .recovery = hello->recovery};
    struct leat_wire_conflict said = *(const struct leat_wire_conflict *)view->body;
    if (said.to_incarnation != peers->env->incarnation)
        said.finding = LEAT_CONFLICT_NONE;
    return said;
}

/* The link to the sender; -1: there is none. */
static int conflict_link(struct peer_table *peers, const struct leat_packet *packet,
                         const struct leat_wire_header *header)
{
    if (packet->peer == LEAT_PORT_STRANGER)
        return outsiders_admit(peers, packet, header->from_node, header->worker_count,
                               !peers->sealer || packet->was_sealed);
    if (peers->all[packet->peer].outsider_id != 0)
        peers->all[packet->peer].address_ns = peers->env->now_ns;
    return packet->peer;
}

bool conflict_hear(struct peer_table *peers, const struct hello_logs *own,
                   const struct leat_packet *packet, const struct leat_wire_view *view)
{
    const struct leat_wire_header *header = view->header;
    bool is_hello = header->kind == LEAT_WIRE_HELLO;
    if (peers->env->number != 0 || header->worker != 0 || header->from_node == 0 ||
        (!is_hello && header->kind != LEAT_WIRE_CONFLICT))
        return false;
    struct leat_wire_conflict said = conflict_read(peers, view);
    enum leat_conflict found = conflict_find(peers, own, header->from_node, &said);
    if (said.expelled == LEAT_CONFLICT_REMOVED) { /* it confirms, and is silent from now on */
        conflict_forget(peers, header->from_node);
        return true;
    }
    if ((!peers->sealer || packet->was_sealed) && !peers_genesis_differs(own, said.genesis_crc) &&
        conflict_restarts(peers, view, said.finding))
        return true;
    if (found == LEAT_CONFLICT_OTHER_DISK &&
        recovery_disk_version(&said.node, header->from_node) != 0)
        return true; /* CN4: this node's table has yet to get that disk */
    if (found == LEAT_CONFLICT_NONE && is_hello && peers->env->recovery &&
        !recovery_client_disk(peers->env->recovery, header->from_node) &&
        peers_is_unlisted_client(peers, header->from_node, view->body))
        found = LEAT_CONFLICT_OTHER_PLAN;
    if (found == LEAT_CONFLICT_NONE && said.finding == 0 && said.expelled == 0)
        return false;
    int index = conflict_link(peers, packet, header);
    struct node_conflict news = {.node_id = header->from_node,
                                 .found = (uint8_t)found,
                                 .said = said.finding,
                                 .expelled = said.expelled,
                                 .heard_ns = peers->env->now_ns};
    if (index >= 0 && peers->all[index].outsider_id != 0)
        news.ipv4 = peers->all[index].heard_ipv4;
    if (conflict_obeys(peers, packet, header->from_node, found, &said))
        peers_expel(peers, said.finding);
    if (peers_expulsion(peers) != LEAT_CONFLICT_REMOVED && found != LEAT_CONFLICT_OUTDATED)
        conflict_record(peers, news);
    /* Only the cluster that lists a node can know that it was to join, so the other one asks. */
    struct leat_wire_conflict answer = {
        .finding = (uint8_t)found,
        .flags = is_hello && found == LEAT_CONFLICT_FOREIGN ? LEAT_CONFLICT_ASKS : 0,
        .to_incarnation = header->from_incarnation};
    if (index >= 0 &&
        (is_hello || (said.flags & LEAT_CONFLICT_ASKS) || found == LEAT_CONFLICT_OUTDATED ||
         peers_expulsion(peers) == LEAT_CONFLICT_REMOVED))
        conflict_send(peers, own, (unsigned)index, answer);
    return true;
}
