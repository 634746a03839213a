/* SPDX-License-Identifier: Apache-2.0
 *
 * What a node says to others, when it says it: votes are given once, and to who has as much;
 * nothing leaves a node whose disk failed; each life has a higher number.
 */
#include <stdio.h>
#include <string.h>

#include "check_private.h"
#include "costs.h"
#include "expulsion.h"
#include "files.h"
#include "map.h"
#include "seal.h"
#include "traffic.h"

#define PASSES_TO_HEAR 4u

static struct sim_map votes; /* (log, voter, term): whom it granted */
/* (log, 2 * candidate, term): the last term that it asked with; one further: its M */
static struct sim_map candidates;
static struct leat_message pre_votes[SIM_HOSTS_MAX][LEDGER_LOGS_MAX]; /* the last request */
static uint64_t incarnations[SIM_HOSTS_MAX][LEAT_WORKERS_MAX];        /* highest that ran */
static uint64_t spoken[SIM_HOSTS_MAX][LEAT_WORKERS_MAX]; /* it has sent something as that */
static unsigned told[SIM_HOSTS_MAX][LEAT_WORKERS_MAX];   /* passes since a flush failed */
static struct leat_uuid disks[SIM_HOSTS_MAX];            /* with which each has run last */
/* By node, its worker, a peer and that one's worker. */
static uint64_t known[SIM_HOSTS_MAX][LEAT_WORKERS_MAX][SIM_HOSTS_MAX][LEAT_WORKERS_MAX];

void check_said_begin(void)
{
    votes = candidates = (struct sim_map){0};
    memset(incarnations, 0, sizeof(incarnations));
    memset(spoken, 0, sizeof(spoken));
}

void check_said_forget(unsigned node)
{
    memset(incarnations[node], 0, sizeof(incarnations[node]));
}

/* W4: who installs a log has nothing of it to lead with. */
static void campaign_look(unsigned node, const struct node_log *log)
{
    if (log && log->core.installing)
        world_fail("W4", "node %u asks for votes in log %u, which it installs", node + 1, log->id);
}

/* CN4: after a forced recovery, a client node counts from the start on its new disk. */
static void disk_follow(unsigned node, const struct node_worker *worker)
{
    if (cluster.nodes[node].is_client && ledger.is_closed &&
        !leat_uuid_equal(&disks[node], &worker->env.node)) {
        check_said_forget(node);
        for (unsigned i = 0; i < cluster.count * draw.workers; i++)
            memset(known[i / draw.workers][i % draw.workers][node], 0, sizeof(known[0][0][0]));
    }
    disks[node] = worker->env.node;
}

/* W7: a new life is a new incarnation, a higher one. */
void check_life(unsigned node, const struct node_worker *worker)
{
    uint64_t *highest = &incarnations[node][worker->env.number];
    disk_follow(node, worker);
    if (worker->env.incarnation <= *highest)
        world_fail("W7", "node %u worker %u starts as incarnation %lu and has been %lu", node + 1,
                   worker->env.number, (unsigned long)worker->env.incarnation,
                   (unsigned long)*highest);
    *highest = worker->env.incarnation;
    memset(known[node][worker->env.number], 0, sizeof(known[node][worker->env.number]));
    told[node][worker->env.number] = 0;
}

/* A node only warns if it cannot store the file `expelled`, which holds no part of any log. */
void __real_expulsion_store(const struct leat_config *config, struct node_logger *out,
                            enum leat_conflict cause);
void __wrap_expulsion_store(const struct leat_config *config, struct node_logger *out,
                            enum leat_conflict cause);
void __wrap_expulsion_store(const struct leat_config *config, struct node_logger *out,
                            enum leat_conflict cause)
{
    sim_current->stores_expulsion = true;
    __real_expulsion_store(config, out, cause);
    sim_current->stores_expulsion = false;
}

/* J7: another thread than the worker's is told that a flush failed; the worker hears of it in one
 * of its next passes, and the others from it. */
void check_flush_told(unsigned node, const struct node_worker *worker)
{
    unsigned heard = 0;
    if (!sim_current->process->flush_fences)
        return;
    told[node][worker->env.number]++;
    for (unsigned i = 0; i < worker->env.config->worker_count; i++)
        heard += told[node][i] > PASSES_TO_HEAR;
    if (heard == worker->env.config->worker_count)
        check_disk_failed(sim_current->process);
}

/* W7: nothing is said in the name of a life that its disk may forget. */
static void life_look(unsigned node, const struct leat_wire_header *wire)
{
    char path[LEAT_CONFIG_TEXT_BYTES + 32];
    if (wire->worker >= LEAT_WORKERS_MAX || spoken[node][wire->worker] == wire->from_incarnation)
        return;
    spoken[node][wire->worker] = wire->from_incarnation;
    snprintf(path, sizeof(path), "%s/w%u/votes", cluster.nodes[node].config.data_dir,
             (unsigned)wire->worker);
    if (!files_hold(path, &wire->from_incarnation, sizeof(wire->from_incarnation)))
        world_fail("W7", "node %u worker %u speaks as incarnation %lu, which is not on its disk",
                   node + 1, (unsigned)wire->worker, (unsigned long)wire->from_incarnation);
}

static bool has_present_disk(const struct node_worker *worker, unsigned peer)
{
    const struct leat_peer_pin *pin = peers_pinned(&worker->peers, peer + 1);
    return pin && leat_uuid_equal(&pin->node, &disks[peer]);
}

/* R15, W7: who was known in a newer life is not taken for an older one. */
void check_links(unsigned node, const struct node_worker *worker)
{
    for (uint32_t i = 0; i < worker->peers.count; i++) {
        unsigned peer = worker->peers.all[i].node_id - 1;
        if (peer >= cluster.count || cluster.nodes[peer].removed)
            continue;
        for (uint32_t other = 0; other < worker->env.config->worker_count; other++) {
            uint64_t now = worker->peers.all[i].links[other].incarnation;
            uint64_t *newest = &known[node][worker->env.number][peer][other];
            if (now == 0) /* a stranger is forgotten when silent */
                continue;
            if (cluster.nodes[peer].is_client && !has_present_disk(worker, peer))
                continue;
            if (draw_reshapes() && now > incarnations[peer][other])
                continue; /* a stray HELLO under the id of a joining node, whose disk is not pinned
                           */
            if (now < *newest)
                world_fail("W7", "node %u takes node %u for its incarnation %lu, and knew its %lu",
                           node + 1, worker->peers.all[i].node_id, (unsigned long)now,
                           (unsigned long)*newest);
            *newest = now;
        }
    }
}

/* A copy that is created again may vote again, but under another name (MB6). */
static struct sim_map_key vote_key(unsigned node, uint32_t log_id, uint32_t term)
{
    uint64_t birth = check_replicas[node][log_id].birth;
    return (struct sim_map_key){.log = log_id, .position = birth << 32 | node, .term = term};
}

static struct sim_map_key candidate_key(unsigned node, uint64_t name, uint32_t log_id,
                                        uint32_t term)
{
    return (struct sim_map_key){.log = log_id, .position = name << 32 | 2u * node, .term = term};
}

/* R3: one vote a term, over all lives; a candidate's own is for itself. */
static void vote_look(unsigned node, struct replica *replica, uint32_t term, uint32_t log_id,
                      unsigned to)
{
    uint64_t before = map_put(&votes, vote_key(node, log_id, term), to);
    if (before != to)
        world_fail("R3",
                   "node %u gives its vote in term %u of log %u to node %u, and gave it to "
                   "node %lu before",
                   node + 1, term, log_id, to + 1, (unsigned long)before + 1);
    if (term < replica->granted_term)
        return; /* one that waited for the disk: it is true all the same */
    replica->granted_term = term;
    replica->granted_to = to;
}

static void asked_look(unsigned node, const struct leat_message *message, uint32_t log_id)
{
    if (message->kind != LEAT_MESSAGE_VOTE_REQUEST)
        return;
    campaign_look(node, check_replicas[node][log_id].log);
    check_floor(node, log_id, message->last_term, message->memory_pos);
    if (message->flags & LEAT_MESSAGE_PRE) {
        pre_votes[node][log_id] = *message;
        return;
    }
    if (check_replicas[node][log_id].log)
        check_vote_spoken(node, check_replicas[node][log_id].log, message->term);
    vote_look(node, &check_replicas[node][log_id], message->term, log_id, node);
    struct sim_map_key key = candidate_key(node, message->from_name, log_id, message->term);
    map_put(&candidates, key, message->last_term);
    key.position++;
    map_put(&candidates, key, message->memory_pos);
}

/* W1: a vote goes to a candidate whose (last term, M) is not below the voter's. */
static void order_look(unsigned node, const struct replica *replica,
                       const struct leat_message *message, uint32_t log_id)
{
    struct sim_map_key key = candidate_key(message->to, message->to_name, log_id, message->term);
    uint64_t last_term, memory_pos;
    if (!map_get(&candidates, key, &last_term))
        world_fail("W1", "node %u grants node %u a vote in term %u of log %u that it did not ask",
                   node + 1, message->to + 1, message->term, log_id);
    key.position++;
    if (world.failed || !map_get(&candidates, key, &memory_pos) || !replica->log)
        return;
    const struct leat_core *core = &replica->log->core;
    uint32_t own_term = core->runs[core->run_count - 1].term;
    if (core->term == message->term && core->leader == LEAT_CORE_NOBODY)
        check_floor(node, log_id, last_term, memory_pos);
    if (core->term == message->term && core->role != LEAT_LEADER &&
        core->leader == LEAT_CORE_NOBODY &&
        own_term < message->term && /* a reply that waited: what the elected has sent since */
        (own_term > last_term || (own_term == last_term && core->memory_pos > memory_pos) ||
         (core->damaged && (core->claim_term > last_term || /* V2: and what it had */
                            (core->claim_term == last_term && core->claim_end > memory_pos)))))
        world_fail("W1",
                   "node %u has log %u to %lu, last term %u, and grants its vote to node %u, which "
                   "asked with %lu, last term %lu",
                   node + 1, log_id, (unsigned long)core->memory_pos, own_term, message->to + 1,
                   (unsigned long)memory_pos, (unsigned long)last_term);
}

static void granted_look(unsigned node, struct replica *replica, const struct leat_message *message,
                         uint32_t log_id)
{
    const struct leat_message *asked = &pre_votes[message->to][log_id];
    if (message->kind != LEAT_MESSAGE_VOTE_REPLY || !(message->flags & LEAT_MESSAGE_GRANTED))
        return;
    if (message->flags & LEAT_MESSAGE_PRE) {
        if (asked->request == message->request && asked->from_name == message->to_name &&
            asked->from_incarnation == message->to_incarnation)
            check_floor(node, log_id, asked->last_term, asked->memory_pos);
        return;
    }
    if (replica->log)
        check_vote_spoken(node, replica->log, message->term);
    uint64_t to;
    if (!map_get(&votes, vote_key(node, log_id, message->term),
                 &to)) /* said again, it is the same vote */
        order_look(node, replica, message, log_id);
    vote_look(node, replica, message->term, log_id, message->to);
}

static void message_look(unsigned node, const struct leat_wire_header *wire, uint32_t log_id,
                         struct leat_message message)
{
    if (!ledger_follows(log_id))
        return;
    message.to = (uint8_t)(wire->to_node - 1);
    struct replica *replica = &check_replicas[node][log_id];
    bool has_cache = replica->log && replica->log->stand_in.cache;
    if (has_cache && message.from_name != LEAT_NAME_MIRROR)
        world_fail("TC12", "node %u speaks for its replica of log %u beside a tail cache", node + 1,
                   log_id);
    if (has_cache && message.kind == LEAT_MESSAGE_APPEND_ACK)
        return; /* TC5: the replica has promised nothing by it */
    asked_look(node, &message, log_id);
    if (cluster.nodes[node].lost)
        return; /* nobody may listen, whatever else it says */
    granted_look(node, replica, &message, log_id);
    check_word(node, &message, log_id);
    check_names_said(node, &message, log_id);
    if (message.kind != LEAT_MESSAGE_APPEND_ACK)
        return;
    if (replica->log)
        check_cut_recorded(node, replica->log);
    /* a log that begins anew says its base only, below which a majority's disks have all (ADR 0067)
     */
    bool begins_anew = replica->log && replica->log->core.installing;
    if (!begins_anew)
        check_had(replica, message.memory_pos, message.durable_pos);
    if (message.memory_pos > replica->said_memory_pos && !begins_anew)
        replica->said_memory_pos = message.memory_pos;
    if (message.durable_pos >= replica->said_durable_pos) {
        replica->said_durable_pos = message.durable_pos;
        replica->said_durable_term = message.term;
    }
}

static void items_look(unsigned node, const struct leat_wire_header *wire,
                       const struct leat_wire_logs *logs, const void *payload)
{
    struct leat_message message = {.from_incarnation = wire->from_incarnation,
                                   .to_incarnation = logs->to_incarnation};
    for (uint32_t at = 0; at < wire->payload_bytes;) {
        const struct leat_wire_item *item = leat_wire_item_at(payload, at);
        at += leat_wire_item_extent(item);
        leat_wire_item_expand(item, &message);
        message_look(node, wire, item->log_id, message);
    }
}

/* A relayed message is checked where it begins. Its sender counts as heard where it ends. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static void relay_look(unsigned node, const struct sim_process *process,
                       const struct leat_wire_header *wire, const struct leat_wire_relay *relay,
                       const struct leat_wire_header *inner)
{
    uint32_t head_bytes = (uint32_t)sizeof(*inner) + inner->body_bytes;
    if (relay->hops > LEAT_RELAY_HOPS_MAX)
        world_fail("FT5", "node %u relays a message that has crossed %u links", node + 1,
                   relay->hops);
    const struct node_worker *worker = check_workers[node][wire->worker];
    for (unsigned i = 0; worker && worker->peers.sealer && i < worker->peers.count; i++) {
        const struct seal_peer *next = &worker->peers.sealer->peers[i];
        if (worker->peers.all[i].node_id == wire->to_node && !next->sends_sealed)
            world_fail("FT6", "node %u encrypts, and relays in cleartext", node + 1);
    }
    if (relay->hops == 1)
        check_sent(node, process, inner, head_bytes, (const uint8_t *)inner + head_bytes);
    reached.relayed += relay->hops > 1;
    if (relay->to_node == wire->to_node && inner->from_node - 1 < SIM_HOSTS_MAX)
        check_heard(relay->to_node - 1, inner->from_node - 1);
}

/* NOLINTNEXTLINE(misc-no-recursion): a relayed message holds no RELAY */
void check_sent(unsigned node, const struct sim_process *process, const void *header,
                uint32_t bytes, const void *payload)
{
    struct leat_wire_header wire;
    struct leat_message message;
    const void *body = (const uint8_t *)header + sizeof(wire);
    if (process->disk_failed && !cluster.nodes[node].lost &&
        !expulsion_is_notice(node, header, bytes))
        world_fail("J7", "node %u sends though a write or a flush of its disk failed", node + 1);
    if (bytes < sizeof(wire))
        return;
    memcpy(&wire, header, sizeof(wire));
    costs_count(node, &wire);
    expulsion_check_sent(node, wire.worker, wire.kind);
    if (!cluster.nodes[node].lost)
        life_look(node, &wire);
    if (wire.kind == LEAT_WIRE_RELAY)
        relay_look(node, process, &wire, body, payload);
    if (transport_is_copy(header))
        return;
    if (wire.kind == LEAT_WIRE_LOGS)
        items_look(node, &wire, body, payload);
    if (bytes < sizeof(wire) + sizeof(message) || wire.kind != LEAT_WIRE_LOG)
        return;
    memcpy(&message, body, sizeof(message));
    message_look(node, &wire, wire.log_id, message);
}
