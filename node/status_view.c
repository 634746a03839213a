/* SPDX-License-Identifier: Apache-2.0
 *
 * A worker's part of the cluster view: for the logs that it would host, who leads them and what is
 * reported about their replicas. It goes over its own logs, then its peers' sets of led logs, then
 * its peers' reports and links. A pass takes a slice of the first two. Worker's thread. Tests:
 * tests/node/test_view.c.
 */
#include "status.h"

#include <string.h>

#include "base/compare.h"
#include "worker.h"

/* Where the cursor stands for the three parts. */
#define VIEW_PEERS_AT   NODE_LOGS_MAX
#define VIEW_REPORTS_AT (VIEW_PEERS_AT + LEAT_PORT_PEERS_MAX)
#define VIEW_PER_PASS   256u /* led logs, or their worth in own logs; a peer's set is never split */
#define VIEW_SILENCE_NS 500000000u /* with an election timeout: a link's set no longer counts */
#define VIEW_LATE_US    25000u     /* a busy host alone may add a shorter round trip */

/* NULL: the catalogue has no such log. */
static struct node_view_log *view_log(struct node_status *status, uint32_t log_id)
{
    const struct leat_catalogue_row *row = catalogue_find(&status->catalogue, log_id);
    return row ? &status->view[row - status->catalogue.rows] : NULL;
}

/* A deposed leader may not know it yet, so the highest term wins. */
static void view_claim(struct node_status *status, struct leat_wire_led led, uint32_t node_id)
{
    struct node_view_log *log = view_log(status, led.log_id);
    if (log && (log->leader == 0 || led.term > log->term)) {
        log->leader = node_id;
        log->term = led.term;
    }
}

/* After an election, two leaders' reports of progress may be current. */
static void view_report(struct node_status *status, const struct leat_wire_replica *replica)
{
    struct node_view_log *log = view_log(status, replica->log_id);
    unsigned at = 0;
    while (log && at < log->report_count && log->reports[at].node_id != replica->node_id)
        at++;
    if (!log || at == LEAT_HOLDERS_MAX)
        return;
    struct leat_wire_replica *merged = &log->reports[at];
    uint32_t flags = merged->flags | replica->flags;
    if (at == log->report_count || replica->total_bytes > merged->total_bytes)
        *merged = *replica;
    merged->flags = flags;
    log->report_count += at == log->report_count;
}

static bool view_is_live(const struct peer_table *peers, uint8_t member)
{
    return member == peers->env->self ||
           (member < LEAT_NODES_MAX && peers_is_live(peers, &peers->all[peers->of_member[member]]));
}

/* Only a voter forgets a leader that has stepped down, because only a voter campaigns. */
static void view_fill_log(const struct node_log *log, struct node_status *status)
{
    const struct leat_core *core = &log->core;
    struct leat_wire_replica replicas[LEAT_HOLDERS_MAX];
    if ((core->is_voter || core->role == LEAT_LEADER) && view_is_live(log->peers, core->leader))
        view_claim(status, (struct leat_wire_led){log->id, core->term},
                   peers_node_id(log->peers, core->leader));
    for (unsigned i = 0, count = reports_of_log(log, replicas); i < count; i++)
        view_report(status, &replicas[i]);
}

/* Returns how many led logs it went over. */
static uint32_t view_fill_peer(const struct peer_table *peers, const struct node_peer *peer,
                               struct node_status *status)
{
    uint32_t count = 0;
    uint64_t limit_ns = VIEW_SILENCE_NS + peers->env->config->election_max_ns;
    for (unsigned other = 0; other < peer->worker_count; other++) {
        const struct node_link *link = &peer->links[other];
        if (!link->known || !link->set_is_held || peers->env->now_ns - link->heard_ns >= limit_ns)
            continue;
        for (uint32_t i = 0; i < link->set_count; i++, count++)
            view_claim(status, link->set[i], peer->node_id);
    }
    return count;
}

static void view_add_bad_link(struct node_status *status, uint32_t one, uint32_t other,
                              uint32_t troubles)
{
    const struct node_status_bad_link link = {
        {one < other ? one : other, one < other ? other : one}, troubles & LEAT_TROUBLE_NAMED};
    uint32_t at = 0;
    while (at < status->bad_link_count &&
           memcmp(status->bad_links[at].node_ids, link.node_ids, sizeof(link.node_ids)) != 0)
        at++;
    if (link.troubles == 0 || at == STATUS_BAD_LINKS_MAX)
        return;
    if (at == status->bad_link_count)
        status->bad_links[status->bad_link_count++] = link;
    status->bad_links[at].troubles |= link.troubles;
}

/* A node that has just died still counts as live, and all its links are cut. */
static bool view_hears(const struct peer_table *peers, uint8_t member)
{
    return member == peers->env->self ||
           (peers->node_ids[member] != 0 &&
            peers_silent_ns(peers, &peers->all[peers->of_member[member]]) <
                peers->env->config->election_max_ns &&
            view_is_live(peers, member));
}

/* This worker's own links, and those that its peers report. */
static void view_fill_links(const struct peer_table *peers, struct node_status *status)
{
    for (unsigned i = 0; i < peers->count; i++) {
        const struct node_peer *peer = &peers->all[i];
        const struct monitor_report *report = monitor_report_of(peers, peer);
        if (peer->node_id == 0 || !view_hears(peers, peer->member))
            continue;
        view_add_bad_link(status, peers->env->config->node_id, peer->node_id, peer->monitor.both);
        for (uint8_t member = 0; report && member < LEAT_NODES_MAX; member++) {
            if (report->routes[member].both != 0 && view_hears(peers, member))
                view_add_bad_link(status, peer->node_id, peers->node_ids[member],
                                  report->routes[member].both);
        }
    }
}

/* Returns the node's place, or -1 if the table is full. */
static int view_add_speed(struct status_speeds *speeds, uint32_t node_id, uint32_t write_us)
{
    int place = status_speeds_place(speeds, node_id);
    if (place < 0 && speeds->count == LEAT_NODES_MAX)
        return -1;
    if (place < 0) {
        place = (int)speeds->count++;
        speeds->nodes[place].node_id = node_id;
    }
    struct status_speed *speed = &speeds->nodes[place];
    speed->write_us = (uint32_t)larger(speed->write_us, least(write_us, LEAT_ESTIMATE_UNKNOWN));
    return place;
}

/* The estimate of a route with a relay says nothing of the link, which it has beaten. */
static void view_add_way(struct status_speeds *speeds, int from, int to,
                         struct leat_estimate estimate, uint16_t troubles, unsigned hops)
{
    if (from < 0 || to < 0 || from == to)
        return;
    if (hops <= 1 && estimate.least_us < VIEW_LATE_US)
        troubles &= (uint16_t)~LEAT_TROUBLE_LATE;
    struct status_way *way = &speeds->ways[from][to];
    way->round_trip_us = (uint32_t)larger(way->round_trip_us, estimate.least_us);
    way->troubles |= troubles;
    way->is_troubled |= estimate.is_troubled;
    speeds->has_faults |= (troubles & (LEAT_TROUBLE_NAMED | LEAT_TROUBLE_WARNED)) != 0;
}

/* A node need only be live, so that a flapping link is also seen in the middle of an outage. */
static void view_fill_speeds(const struct peer_table *peers, struct status_speeds *speeds)
{
    const struct node_env *env = peers->env;
    int places[LEAT_NODES_MAX];
    memset(places, -1, sizeof(places));
    int own = view_add_speed(speeds, env->config->node_id, env->disk.write_us);
    if (env->self < LEAT_NODES_MAX)
        places[env->self] = own;
    speeds->noise_us = monitor_noise_us(peers);
    for (const struct node_peer *peer = peers->all; peer < peers->all + peers->count; peer++) {
        const struct monitor_report *report = monitor_report_of(peers, peer);
        if (peer->node_id != 0 && view_is_live(peers, peer->member))
            places[peer->member] =
                view_add_speed(speeds, peer->node_id, report ? report->figures.write_us : 0);
    }
    for (const struct node_peer *peer = peers->all; peer < peers->all + peers->count; peer++) {
        const struct monitor_report *report = monitor_report_of(peers, peer);
        if (peer->node_id == 0)
            continue;
        view_add_way(speeds, own, places[peer->member], peer->monitor.way, peer->monitor.both,
                     peer->monitor.hops);
        for (unsigned member = 0; report && member < LEAT_NODES_MAX; member++)
            view_add_way(speeds, places[peer->member], places[member], report->routes[member].way,
                         report->routes[member].both, report->routes[member].hops);
    }
}

void node_view_fill(const struct node_worker *worker, struct node_status *status)
{
    const struct log_table *logs = &worker->logs;
    uint32_t at = status->cursor, work = 0;
    for (; at < logs->count && work < VIEW_PER_PASS; at++) {
        if (logs->all[at])
            view_fill_log(logs->all[at], status);
        work += VIEW_PER_PASS / STATUS_LOGS_PER_PASS;
    }
    if (at >= logs->count && at < VIEW_PEERS_AT)
        at = VIEW_PEERS_AT;
    for (; at >= VIEW_PEERS_AT && at < VIEW_REPORTS_AT && work < VIEW_PER_PASS; at++) {
        if (at - VIEW_PEERS_AT < worker->peers.count)
            work += view_fill_peer(&worker->peers, &worker->peers.all[at - VIEW_PEERS_AT], status);
    }
    status->cursor = at;
    if (at < VIEW_REPORTS_AT)
        return;
    /* In one pass, because a new round moves the entries. */
    for (uint32_t i = 0; i < logs->reports.heard_count; i++) {
        if (report_is_current(&logs->reports.heard[i], worker->env.now_ns))
            view_report(status, &logs->reports.heard[i].replica);
    }
    view_fill_links(&worker->peers, status);
    view_fill_speeds(&worker->peers, &status->speeds);
    status->cursor = STATUS_CURSOR_END;
}
