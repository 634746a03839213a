/* SPDX-License-Identifier: Apache-2.0
 *
 * One heartbeat per peer and pair of workers speaks for all logs that its sender leads (rule G4).
 *
 * As long as every log here follows just as the peer's set says, another heartbeat changes one time
 * only. It is kept with the link, and a log takes it from there when it is next gone over or its
 * election is due (ADR 0088): a thousand idle logs cost a heartbeat no more than one. Whatever
 * disturbs that agreement, here or there, has heartbeats told to each log again until it is
 * restored. Worker's thread. Tests: tests/node/test_heartbeats.c, tests/system/.
 */
#include <string.h>

#include "base/crc.h"
#include "logs.h"

#define TOLD_MOST     LEAT_TABLE_SIZE(16u, 2u) /* logs of one heartbeat, where they look up sets */
#define ASKS_MOST     4u                       /* for a set that was sent in full as often */
#define SILENT_SET_NS 25000000u                /* between sets for a peer that does not answer */
#define CUT_SET_NS    250000000u               /* and once its link counts as cut */

/* ---- what a log hears ---- */

static void log_hears(struct node_log *log, enum leat_input_kind kind, unsigned index,
                      uint32_t term, uint64_t heard_ns)
{
    struct leat_core_input input = {
        .kind = kind,
        .peer = log->peers->all[index].member,
        .term = term,
        .incarnation = peers_link(log->peers, index, log->id)->incarnation,
        .now_ns = log->env->now_ns,
        .heard_ns = heard_ns,
    };
    leat_core_step(&log->core, &input);
}

/* While a new set arrives in parts, an entry may be missed. Each one that is found is true. */
bool heartbeat_names(const struct node_link *link, struct leat_wire_led reign, uint32_t *io_at)
{
    uint32_t low = *io_at;
    if (low >= link->set_count || link->set[low].log_id != reign.log_id) {
        low = 0;
        for (uint32_t high = link->set_count; low < high;) {
            uint32_t middle = (low + high) / 2;
            if (link->set[middle].log_id < reign.log_id)
                low = middle + 1;
            else
                high = middle;
        }
    }
    *io_at = low;
    return low < link->set_count && link->set[low].log_id == reign.log_id &&
           link->set[low].term == reign.term;
}

static bool log_is_named(const struct node_log *log, const struct node_link *link)
{
    uint32_t at = 0;
    return logs_look_up_sets(log->table)
               ? heartbeat_names(link, (struct leat_wire_led){log->id, log->core.term}, &at)
               : link->agreed;
}

void heartbeat_catch_up(struct node_log *log)
{
    const struct leat_core *core = &log->core;
    if (core->role == LEAT_FOLLOWER && core->leader != LEAT_CORE_NOBODY) {
        unsigned leader = log->peers->of_member[core->leader];
        const struct node_link *link = peers_link(log->peers, leader, log->id);
        if (link->agreed_ns > core->leader_heard_ns && log_is_named(log, link))
            log_hears(log, LEAT_INPUT_HEARTBEAT, leader, core->term, link->agreed_ns);
    }
    if (core->role != LEAT_LEADER)
        return; /* only a leader asks who hears it */
    for (uint64_t left = core->followers; left != 0;) {
        unsigned i = log->peers->of_member[leat_member_take(&left)];
        uint64_t answered_ns = peers_link(log->peers, i, log->id)->answered_ns;
        if (answered_ns > core->peers[log->peers->all[i].member].heard_ns)
            log_hears(log, LEAT_INPUT_PEER_ALIVE, i, 0, answered_ns);
    }
}

static void active_catch_up(struct log_table *logs)
{
    for (uint32_t i = 0; i < logs->active_count; i++)
        heartbeat_catch_up(logs->active[i]);
}

void heartbeat_catch_up_all(struct log_table *logs)
{
    for (uint32_t i = 0; i < logs->count; i++) {
        if (logs->all[i])
            heartbeat_catch_up(logs->all[i]);
    }
}

void heartbeat_new_life(struct log_table *logs, unsigned index, unsigned other,
                        uint64_t incarnation)
{
    struct node_peer *peer = &logs->peers->all[index];
    struct node_link *link = &peer->links[other];
    heartbeat_catch_up_all(logs);
    link->incarnation = incarnation;
    link->set_is_held = false;
    link->set_count = 0;
    link->told_counter = 0;
    link->agreed = false;
    link->answered_ns = 0;
    for (uint32_t i = 0; i < logs->count; i++) {
        struct node_log *log = logs->all[i];
        if (!log || peers_worker_of(peer, log->id) != other)
            continue;
        log_hears(log, LEAT_INPUT_PEER_ALIVE, index, 0, logs->env->now_ns);
        worker_wake(log);
    }
}

/* ---- the own set ---- */

/* In order of id, for node/txn/route.c. The table of logs has nearly that order. */
static void led_insert(struct leat_wire_led *led, uint32_t count, struct leat_wire_led reign)
{
    for (; count > 0 && led[count - 1].log_id > reign.log_id; count--)
        led[count] = led[count - 1];
    led[count] = reign;
}

static uint32_t led_from_logs(struct log_table *logs)
{
    uint32_t count = 0;
    /* some log changed its role: who follows whom is to be seen anew */
    heartbeat_catch_up_all(logs);
    for (unsigned i = 0; i < logs->peers->count; i++) {
        for (unsigned other = 0; other < logs->peers->all[i].worker_count; other++)
            logs->peers->all[i].links[other].agreed = false;
    }
    for (uint32_t i = 0; i < logs->count; i++) {
        const struct node_log *log = logs->all[i];
        if (log && log->core.role == LEAT_LEADER)
            led_insert(logs->led, count++, (struct leat_wire_led){log->id, log->core.term});
    }
    return count;
}

static uint32_t led_from_reigns(struct log_table *logs)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < logs->count; i++) {
        if (logs->reigns[i].term != 0)
            led_insert(logs->led, count++, logs->reigns[i]);
    }
    return count;
}

void heartbeat_update_led(struct log_table *logs)
{
    if (!logs->led_changed || logs->env->now_ns < logs->led_due_ns)
        return;
    logs->led_changed = false;
    if (logs_look_up_sets(logs) && !logs->reigns_changed && logs->led_counter != 0)
        return;
    uint32_t count = logs_look_up_sets(logs) ? led_from_reigns(logs) : led_from_logs(logs);
    logs->reigns_changed = false;
    logs->led_due_ns = logs->env->now_ns + logs_pace_ns(logs);
    logs->links_due_ns = 0;
    logs->led_counter++;
    logs->led_count = count;
    logs->led_hash = leat_crc32c(0, logs->led, count * sizeof(logs->led[0]));
}

static uint64_t silent_set_ns(const struct node_peer *peer)
{
    return peer->monitor.inbound & LEAT_TROUBLE_CUT ? CUT_SET_NS : SILENT_SET_NS;
}

void heartbeat_send(struct log_table *logs, unsigned index, unsigned other, uint32_t flags,
                    uint64_t sent_ns)
{
    struct node_link *link = &logs->peers->all[index].links[other];
    struct leat_wire_header header;
    /* The receiver ignores a reply's set, so a long one is left out. */
    bool is_brief = (flags & LEAT_HEARTBEAT_REPLY) && logs->count > NODE_LOGS_MANY;
    /* A dead peer would get 80 KB for 10,000 logs in each of the rack profile's milliseconds. */
    is_brief |= logs_link_is_silent(logs, link) &&
                logs->env->now_ns - link->set_sent_ns < silent_set_ns(&logs->peers->all[index]);
    bool full = !is_brief && (link->asked || link->told_counter != logs->led_counter);
    if (full)
        link->set_sent_ns = logs->env->now_ns;
    struct leat_wire_heartbeat heartbeat = {
        .incarnation = logs->env->incarnation,
        .to_incarnation = link->incarnation,
        .set_counter = logs->led_counter,
        .set_hash = logs->led_hash,
        .heard_counter = link->set_is_held ? link->set_counter : 0,
        .sent_ns = sent_ns,
        .flags = flags | (full ? LEAT_HEARTBEAT_FULL : 0) |
                 (logs->env->disk.lacks_space ? LEAT_HEARTBEAT_NO_SPACE : 0),
    };
    marks_say(logs->peers, index, other, &heartbeat);
    uint32_t room = (path_datagram_bytes(logs->peers, index) - (uint32_t)sizeof(header) -
                     (uint32_t)sizeof(heartbeat)) /
                    (uint32_t)sizeof(logs->led[0]);
    do { /* a set that does not fit one datagram goes out over several, in order */
        if (full) {
            uint32_t left = logs->led_count - heartbeat.led_first;
            heartbeat.led_count = left < room ? left : room;
            heartbeat.led_total = logs->led_count;
        }
        monitor_count_heartbeat(logs->peers, index, other);
        peers_header(logs->peers, index, LEAT_WIRE_HEARTBEAT, &header);
        peers_send_link(logs->peers, index, other, &header, &heartbeat, sizeof(heartbeat),
                        logs->led + heartbeat.led_first,
                        heartbeat.led_count * (uint32_t)sizeof(logs->led[0]));
        heartbeat.led_first += heartbeat.led_count;
    } while (full && heartbeat.led_first < logs->led_count);
    link->asked &= is_brief;
}

/* ---- a peer's set ---- */

static bool log_follows(const struct node_log *log, const struct node_peer *peer)
{
    return log->core.role == LEAT_FOLLOWER && log->core.leader == peer->member;
}

/* Nobody here follows that worker of the peer's but the `told` logs that were just told to. */
static bool heartbeat_agrees(const struct log_table *logs, const struct node_peer *peer,
                             unsigned other, uint32_t told)
{
    uint32_t followers = 0;
    for (uint32_t i = 0; i < logs->count; i++) {
        const struct node_log *log = logs->all[i];
        followers += log && log_follows(log, peer) && peers_worker_of(peer, log->id) == other;
    }
    return followers == told;
}

/* The set that a peer's worker leads resets just those logs' timers. */
static void heartbeat_spread(struct log_table *logs, unsigned index, unsigned other)
{
    const struct node_peer *peer = &logs->peers->all[index];
    struct node_link *link = &logs->peers->all[index].links[other];
    uint32_t told = 0, follow = 0;
    link->agreed_ns = logs->spoken_ns = logs->env->now_ns;
    bool is_partial = logs_look_up_sets(logs);
    if (link->agreed || is_partial)
        active_catch_up(logs);
    if (link->agreed && !is_partial)
        return;
    for (uint32_t step = 0; step < link->set_count && (!is_partial || step < TOLD_MOST); step++) {
        uint32_t i = is_partial ? link->set_turn++ % link->set_count : step;
        struct node_log *log = worker_log(logs, link->set[i].log_id);
        if (!log || link->set[i].term >= LEAT_TERM_MAX || peers_worker_of(peer, log->id) != other)
            continue;
        heartbeat_catch_up(log);
        if (log->core.role == LEAT_LEADER)
            log_publish(log); /* as before every message that may end the reign */
        log_hears(log, LEAT_INPUT_HEARTBEAT, index, link->set[i].term, logs->env->now_ns);
        if (log->core.role_changed || log->core.peers[peer->member].owes_term)
            worker_wake(log); /* in the latter case the peer's reign is over, and it shall know */
        told++;
        follow += log_follows(log, peer) && log->core.term == link->set[i].term &&
                  log->core.leader_incarnation == link->incarnation;
    }
    link->agreed = !is_partial && follow == told && heartbeat_agrees(logs, peer, other, told);
}

/* One part of the peer's set, or all of it. False: the set is not whole (yet). */
static bool heartbeat_take_set(struct log_table *logs, struct node_link *link,
                               const struct leat_wire_view *view)
{
    const struct leat_wire_heartbeat *heartbeat = view->body;
    if (heartbeat->flags & LEAT_HEARTBEAT_FULL) {
        if (heartbeat->led_first == 0 || link->set_counter != heartbeat->set_counter) {
            link->set_is_held = false;
            link->set_counter = heartbeat->set_counter;
            link->set_filled = 0;
        }
        if (heartbeat->led_first != link->set_filled)
            return false; /* a part was lost: it is asked for again */
        memcpy(link->set + link->set_filled, view->payload, view->payload_bytes);
        link->set_filled += heartbeat->led_count;
        if (link->set_filled < heartbeat->led_total)
            return false;
        link->set_count = heartbeat->led_total;
        link->set_hash = leat_crc32c(0, link->set, link->set_count * sizeof(link->set[0]));
        link->set_is_held = link->set_hash == heartbeat->set_hash;
        if (link->agreed)
            heartbeat_catch_up_all(logs);
        link->agreed = false;
        if (!link->set_is_held)
            logs->env->drops[LEAT_WIRE_DROP_BODY]++;
    }
    return link->set_is_held && link->set_counter == heartbeat->set_counter &&
           link->set_hash == heartbeat->set_hash;
}

/* Heartbeats that waited here together ask once: the set was sent once between them at most. */
static void heartbeat_take_asking(struct log_table *logs, unsigned index, unsigned other, bool asks)
{
    struct node_link *link = &logs->peers->all[index].links[other];
    if (!asks)
        link->asks = 0;
    else if (!link->asked)
        link->asks++;
    link->asked |= asks;
    if (link->asks >= ASKS_MOST && logs->env->now_ns >= logs->congested_ns)
        transport_doubt_path(logs->peers, index, other);
}

/* A peer that takes another for this node: who runs a copy of its disk wants to know. */
static void heartbeat_look_for_clone(struct log_table *logs, const struct leat_wire_view *view)
{
    static _Thread_local struct logger_rate rate;
    const struct leat_wire_heartbeat *heartbeat = view->body;
    if (heartbeat->to_incarnation != 0 &&
        peers_life_is_older(heartbeat->to_incarnation, logs->env->incarnation))
        logger_limited(
            logs->env->out, &rate, logs->env->now_ns, LEAT_LOG_ERROR,
            "node %u reports another incarnation of this node: is a copy of %s running elsewhere?",
            view->header->from_node, logs->env->config->data_dir);
}

void heartbeat_take(struct log_table *logs, unsigned index, const struct leat_wire_view *view)
{
    const struct leat_wire_heartbeat *heartbeat = view->body;
    unsigned other = view->header->worker;
    struct node_link *link = &logs->peers->all[index].links[other];
    if (heartbeat->incarnation != link->incarnation ||
        (heartbeat->to_incarnation != 0 && heartbeat->to_incarnation != logs->env->incarnation)) {
        logs->env->drops[LEAT_WIRE_DROP_INCARNATION]++; /* it will ask: peers_hear_stranger() */
        heartbeat_look_for_clone(logs, view);
        return;
    }
    if (!peers_take_once(logs->peers, link, view->header))
        return;
    link->heard_ns = logs->env->now_ns;
    if (link->told_counter != heartbeat->heard_counter)
        logs->links_due_ns = 0;
    link->told_counter = heartbeat->heard_counter;
    link->is_reliable |= logs->peers->all[index].feature_level != 0;
    link->no_space = (heartbeat->flags & LEAT_HEARTBEAT_NO_SPACE) != 0;
    marks_hear(logs->peers, index, other, heartbeat);
    heartbeat_take_asking(logs, index, other, (heartbeat->flags & LEAT_HEARTBEAT_ASK) != 0);
    if (heartbeat->flags & LEAT_HEARTBEAT_REPLY) {
        if (logs->count > NODE_LOGS_MANY)
            campaigns_note_round_trip(logs, logs->env->now_ns - heartbeat->sent_ns);
        uint64_t path_ns = logs->round_trip_ns;
        if (link->layer && heartbeat->sent_ns <= logs->env->now_ns) {
            struct leat_window *window = &link->layer->window;
            leat_window_update_rtt(window, logs->env->now_ns,
                                   logs->env->now_ns - heartbeat->sent_ns,
                                   link->layer->out.bytes_in_flight);
            path_ns = window->rtt.smoothed_ns > path_ns ? window->rtt.smoothed_ns : path_ns;
        }
        /* it heard this node within that time: both directions work, however long they are */
        if (logs->env->now_ns - heartbeat->sent_ns <
            logs->env->config->election_min_ns + 2 * path_ns) {
            link->answered_ns = logs->spoken_ns = logs->env->now_ns;
            active_catch_up(logs);
        }
        return;
    }
    if (logs->env->config->idle == LEAT_IDLE_BLOCK)
        logs->prompted_ns = logs->env->now_ns;
    link->set = logs->peers->sets[index][other];
    bool held = heartbeat_take_set(logs, link, view);
    if (held)
        heartbeat_spread(logs, index, other);
    if ((heartbeat->flags & LEAT_HEARTBEAT_FULL) &&
        heartbeat->led_first + heartbeat->led_count < heartbeat->led_total)
        return; /* its last part is answered */
    heartbeat_send(logs, index, other, LEAT_HEARTBEAT_REPLY | (held ? 0 : LEAT_HEARTBEAT_ASK),
                   heartbeat->sent_ns);
}
