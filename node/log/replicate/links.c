/* SPDX-License-Identifier: Apache-2.0
 *
 * What the links to peers need from the logs, and what a peer's arrival means to them: hellos, pins
 * and the schedule of heartbeats. Worker's thread. Tests: tests/system/, tests/sim/.
 */
#include "conflict.h"
#include "logs.h"
#include "seal.h"

#define HELLO_INTERVAL_NS 100000000u
#define HELLO_SILENT_NS   1000000000u
#define PIN_INTERVAL_NS   5000000000u

void peers_send(struct node_log *log, unsigned peer, unsigned kind, const void *body,
                uint16_t body_bytes, const void *payload, uint32_t payload_bytes)
{
    struct leat_wire_header header;
    peers_header(log->peers, peer, kind, &header);
    header.log_id = log->id;
    header.log_generation = log->generation;
    peers_send_link(log->peers, peer, peers_worker_of(&log->peers->all[peer], log->id), &header,
                    body, body_bytes, payload, payload_bytes);
}

/* How far the replica answers for its disk. An uncertain one may have lost its newest journal
 * records and admits it (U1), so a peer must not take it for a restored copy. A copy of log 1
 * that is not a founder's may have been deleted and created again. */
static uint64_t links_durable_high(const struct leat_core *core, uint32_t log_id)
{
    if (core->uncertain)
        return UINT64_MAX;
    if (log_id != 0 && core->name != LEAT_NAME_FOUNDER)
        return UINT64_MAX;
    return core->damaged ? core->claim_end : core->durable_pos;
}

static struct hello_logs links_own(const struct log_table *logs)
{
    struct hello_logs own = {.durable_high = {UINT64_MAX, UINT64_MAX}};
    for (uint32_t id = 0; id < 2; id++) {
        const struct node_log *log = worker_log(logs, id);
        if (!log)
            continue;
        own.is_here[id] = true;
        own.durable_high[id] = links_durable_high(&log->core, id);
        own.genesis_crc[id] = logs->genesis_crc[id];
    }
    return own;
}

static void links_send_hello(struct log_table *logs, unsigned peer, unsigned other, bool ask)
{
    struct hello_logs own = links_own(logs);
    if (logs->env->is_expelled)
        conflict_announce(logs->peers, &own, peer, other);
    else
        peers_send_hello(logs->peers, &own, peer, other, ask);
}

bool links_hear_conflict(struct log_table *logs, const struct leat_packet *packet,
                         const struct leat_wire_view *view)
{
    struct hello_logs own = links_own(logs);
    return conflict_hear(logs->peers, &own, packet, view);
}

bool peers_take_hello(struct log_table *logs, unsigned index, const struct leat_wire_view *view)
{
    const struct leat_wire_hello *hello = view->body;
    struct node_peer *peer = &logs->peers->all[index];
    unsigned other = view->header->worker;
    struct node_link *link = &peer->links[other];
    struct hello_logs own = links_own(logs);
    if (logs->env->is_expelled || !peers_judge_hello(logs->peers, &own, index, view))
        return false;
    logs->links_due_ns = 0;
    if (peer->worker_count != view->header->worker_count)
        heartbeat_catch_up_all(logs); /* logs look at other links from here on */
    peer->worker_count = view->header->worker_count;
    peer->budget_mib = hello->budget_mib;
    if (!link_is_needed(logs->peers, peer, other)) {
        /* it asks for the count of workers. No mark is between the two, so an old copy of a disk
         * would pass here, and by its pin send the newest away */
        if (hello->flags & NODE_HELLO_ANSWER)
            links_send_hello(logs, index, other, false);
        return true;
    }
    if (!link->known || link->incarnation != hello->incarnation) {
        if (hello->incarnation < link->incarnation &&
            recovery_disk_version(&hello->node, peer->node_id) != 0) {
            logs->peers->freed |= leat_member_bit(peer->member); /* CN4: it counts from the start */
            logs_follow_peers(logs);
        }
        peers_greet(logs->peers, index, view);
        conflict_forget(logs->peers, peer->node_id);
        heartbeat_new_life(logs, index, other, hello->incarnation);
    }
    link->known = true;
    link->refused = false;
    link->heard_ns = logs->env->now_ns;
    if (hello->flags & NODE_HELLO_ANSWER)
        links_send_hello(logs, index, other, false);
    return true;
}

/* A new life says hello by itself, and anybody's datagram is not to mute the one that is known. But
 * that hello may be lost, while this node's was heard; or both started anew and heard a late hello
 * of the other's former life. Whoever knows the other says no more hellos, so one that may be newer
 * is asked who it is. */
void peers_hear_stranger(struct log_table *logs, unsigned index,
                         const struct leat_wire_header *header)
{
    const struct node_link *link = &logs->peers->all[index].links[header->worker];
    logs->env->drops[LEAT_WIRE_DROP_INCARNATION]++;
    if (link->known && !peers_life_is_older(link->incarnation, header->from_incarnation) &&
        logs->env->now_ns - link->hello_sent_ns >= HELLO_INTERVAL_NS)
        links_send_hello(logs, index, header->worker, true);
}

/* What a peer acknowledged as durable below the commit it must still have when it comes back: kept
 * with its pin, now and then on disk. */
static void peers_raise_pins(struct log_table *logs, struct node_peer *peer, struct node_link *link)
{
    if (logs->env->now_ns - link->pinned_ns < PIN_INTERVAL_NS)
        return;
    const struct leat_peer_pin *known = leat_storage_peer_pin(logs->env->storage, peer->node_id);
    if (!known)
        return;
    struct leat_peer_pin pin = *known;
    bool raised = false;
    link->pinned_ns = logs->env->now_ns;
    for (uint32_t id = 0; id < 2; id++) {
        const struct node_log *log = worker_log(logs, id);
        if (!log || log->core.role != LEAT_LEADER ||
            !leat_core_peer_counts(&log->core.peers[peer->member]))
            continue;
        uint64_t durable = log->core.peers[peer->member].durable_pos;
        if (durable > log->core.commit_d)
            durable = log->core.commit_d;
        if (durable <= pin.durable_high[id])
            continue;
        pin.durable_high[id] = durable;
        raised = true;
    }
    if (raised)
        leat_storage_pin_peer(logs->env->storage, &pin);
}

/* A long set is not sent more often than heartbeats are, nor is any over a slow or silent path. A
 * change that a whole period has not confirmed shows such a path before its round trip does. */
static bool link_lacks_set(const struct log_table *logs, const struct node_link *link)
{
    return logs->led_count > 0 && logs->led_count <= NODE_LOGS_MANY &&
           link->told_counter != logs->led_counter &&
           (link->told_counter == 0 ||
            logs->env->now_ns < logs->led_due_ns + logs->env->config->heartbeat_ns) &&
           logs->env->now_ns - link->heard_ns <= 2 * logs->env->config->heartbeat_ns &&
           transport_rtt_ns(link) < logs->env->config->heartbeat_ns;
}

/* When the next hello or heartbeat is due. A peer that lacks the set of led logs gets it sooner. */
static uint64_t link_deadline_ns(const struct log_table *logs, const struct node_link *link)
{
    if (!link->known)
        return link->hello_sent_ns + HELLO_INTERVAL_NS;
    bool changed = link_lacks_set(logs, link);
    return link->heartbeat_sent_ns + logs->env->config->heartbeat_ns / (changed ? 8 : 1);
}

uint64_t links_deadline_ns(const struct log_table *logs)
{
    return logs->led_changed && logs->led_due_ns < logs->links_due_ns ? logs->led_due_ns
                                                                      : logs->links_due_ns;
}

static uint64_t links_next_ns(const struct log_table *logs)
{
    /* The monitor's tick shares a wake-up with heartbeats if one comes soon enough. */
    uint64_t due_ns = logs->peers->monitor.due_ns + monitor_tick_ns(logs->peers) / 4;
    for (unsigned i = 0; i < logs->peers->count; i++) {
        const struct node_peer *peer = &logs->peers->all[i];
        for (unsigned other = 0; other == 0 || other < peer->worker_count; other++) {
            uint64_t link_ns = link_deadline_ns(logs, &peer->links[other]);
            if (link_ns < due_ns && link_is_needed(logs->peers, peer, other))
                due_ns = link_ns;
        }
    }
    return due_ns;
}

static void peers_tick_link(struct log_table *logs, unsigned index, unsigned other)
{
    struct node_link *link = &logs->peers->all[index].links[other];
    if (!link->known) {
        if (logs->env->now_ns - link->hello_sent_ns >= HELLO_INTERVAL_NS)
            links_send_hello(logs, index, other, true);
        return;
    }
    peers_raise_pins(logs, &logs->peers->all[index], link);
    uint64_t since_ns = logs->env->now_ns - link->heartbeat_sent_ns;
    bool changed = link_lacks_set(logs, link) && since_ns >= logs->env->config->heartbeat_ns / 8;
    /* Nodes that sleep send their heartbeats in step, so that one wake-up serves several. */
    bool joins =
        logs->prompted_ns == logs->env->now_ns && since_ns >= logs->env->config->heartbeat_ns / 2;
    if (!changed && !joins && since_ns < logs->env->config->heartbeat_ns)
        return;
    link->heartbeat_sent_ns = logs->env->now_ns;
    /* MB12: a peer that has restarted may not know this address, and then takes only a HELLO */
    bool is_cut = logs->peers->all[index].monitor.both & LEAT_TROUBLE_CUT;
    if ((is_cut || logs->env->now_ns - link->heard_ns >= HELLO_SILENT_NS) &&
        logs->env->now_ns - link->hello_sent_ns >= HELLO_INTERVAL_NS)
        links_send_hello(logs, index, other, true);
    heartbeat_send(logs, index, other, 0, logs->env->now_ns);
}

void peers_tick(struct log_table *logs)
{
    heartbeat_update_led(logs);
    if (logs->env->now_ns < logs->links_due_ns && logs->prompted_ns != logs->env->now_ns)
        return;
    verdict_renew(logs->env);
    for (unsigned i = 0; i < logs->peers->count; i++) {
        unsigned count = logs->peers->all[i].worker_count ? logs->peers->all[i].worker_count : 1;
        for (unsigned other = 0; other < count; other++) {
            if (link_is_needed(logs->peers, &logs->peers->all[i], other))
                peers_tick_link(logs, i, other);
        }
    }
    if (logs->env->now_ns >= logs->peers->monitor.due_ns)
        monitor_tick(logs->peers);
    logs->links_due_ns = links_next_ns(logs);
}

/* Raises floor_ns to the newest timestamp of the first logs. */
static uint64_t links_newest_time(const struct log_table *logs, uint32_t most, uint64_t floor_ns)
{
    for (uint32_t i = 0; i < logs->count && i < most; i++) {
        if (logs->all[i] && logs->all[i]->chain.last_time_ns > floor_ns)
            floor_ns = logs->all[i]->chain.last_time_ns;
    }
    return floor_ns;
}

/* Raft's timers follow a path that is long for them. With many logs, campaigns.c has the measure.
 */
static void links_follow_round_trip(struct log_table *logs)
{
    uint64_t trip_ns = transport_majority_rtt_ns(logs->peers);
    if (logs->count <= NODE_LOGS_MANY && trip_ns != 0 &&
        (logs->round_trip_ns != 0 || trip_ns > logs->env->config->heartbeat_ns / 4))
        logs->round_trip_ns = trip_ns;
}

/* Not inlined: it is rare, and would make every pass longer. */
__attribute__((noinline)) void links_probe(struct log_table *logs, uint64_t wall_ns)
{
    peers_note_leader(logs->peers, logs_lack_leader(logs));
    peers_follow_table(logs->peers, &logs->catalogue->access->nodes, false);
    logs_follow_peers(logs);
    if (logs->peers->sealer && logs->env->number == 0)
        gate_publish_peers(logs->peers);
    links_follow_round_trip(logs);
    walks_want(&logs->walks, WALK_SURVEY, logs->env->now_ns);
    if (logs->peers->clock.member_count == 0)
        peers_begin_clock(logs->peers, links_newest_time(logs, logs->count, 0));
    else if (logs_bound_clock(logs)) /* they may have caught up. The survey reads the others */
        logs->peers->clock.floor_ns =
            links_newest_time(logs, NODE_STEP_LOGS, logs->peers->clock.floor_ns);
    peers_probe(logs->peers, wall_ns);
}
