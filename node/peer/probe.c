/* SPDX-License-Identifier: Apache-2.0
 *
 * Probes between nodes. They carry the clocks, from which cluster time follows (ADR 0110), and the
 * attached clients, whose sessions must live (ADR 0111). Worker's thread.
 * Tests: tests/node/test_probe.c, tests/system/changes/test_clock.py,
 * tests/system/clients/test_sessions.py, tests/sim/.
 */
#include "peers.h"
#include "replication/quorum.h"

#define PROBE_INTERVAL_NS 250000000u
#define PROBE_EAGER_NS    10000000u /* while cluster time is not set */
#define PROBE_LEVEL_MASK  ((1u << LEAT_PROBE_LEVEL_BITS) - 1)
_Static_assert(LEAT_FEATURE_LEVEL_MAX <= PROBE_LEVEL_MASK, "a probe holds every level");
_Static_assert(NODE_CLIENTS_MAX == LEAT_WIRE_CLIENTS_MAX, "a probe's reply lists all clients");
_Static_assert(NODE_CLIENTS_MAX == LEAT_PRESENCE_MAX, "a peer's presence holds all its clients");

static void probe_send(struct peer_table *peers, unsigned index, unsigned other,
                       struct leat_wire_probe *probe, const uint32_t *fingerprints, uint32_t count)
{
    struct leat_wire_header header;
    probe->to_incarnation = peers->all[index].links[other].incarnation;
    probe->feature_level = LEAT_FEATURE_LEVEL_MAX;
    probe->levels = peers->founding_level;
    probe->wire_version = LEAT_WIRE_VERSION_MAX;
    peers_header(peers, index, LEAT_WIRE_PROBE, &header);
    peers_send_link(peers, index, other, &header, probe, sizeof(*probe), fingerprints,
                    count * (uint32_t)sizeof(*fingerprints));
}

static void probe_answer(struct peer_table *peers, unsigned index, unsigned other,
                         uint64_t asked_ns, const uint32_t *fingerprints, uint32_t total)
{
    const struct leat_cluster_clock *clock = &peers->clock;
    struct leat_wire_probe reply = {
        .asked_ns = asked_ns,
        .wall_ns = leat_clock_realtime_ns(),
        .time_ns = peers->env->stamp_ns,
        .step_to_ns = clock->step_to_ns,
        .step_sum_ns = clock->step_sum_ns,
        .flags =
            LEAT_PROBE_REPLY | (clock->state == LEAT_CLOCK_CONFIRMED ? LEAT_PROBE_CONFIRMED : 0u),
        .client_total = (uint16_t)total,
    };
    uint32_t room = (path_datagram_bytes(peers, index) -
                     (uint32_t)(sizeof(struct leat_wire_header) + sizeof(reply))) /
                    (uint32_t)sizeof(fingerprints[0]);
    do {
        uint32_t left = total - reply.client_first, count = left < room ? left : room;
        probe_send(peers, index, other, &reply, fingerprints + reply.client_first, count);
        reply.client_first = (uint16_t)(reply.client_first + count);
    } while (reply.client_first < total);
}

void peers_take_probe(struct peer_table *peers, unsigned index, const struct leat_wire_view *view,
                      const uint32_t *fingerprints, uint32_t fingerprint_count)
{
    const struct leat_wire_probe *probe = view->body;
    struct node_peer *peer = &peers->all[index];
    if (probe->to_incarnation != peers->env->incarnation) {
        peers->env->drops[LEAT_WIRE_DROP_INCARNATION]++;
        return;
    }
    if (!peers_take_once(peers, &peer->links[view->header->worker], view->header))
        return;
    if (probe->wire_version < LEAT_WIRE_VERSION_FLOOR) {
        peers_refuse_release(peers, peer, view->header->from_incarnation);
        return;
    }
    peer->feature_level = probe->feature_level;
    peer->founding_level = probe->levels & PROBE_LEVEL_MASK;
    for (unsigned other = 0; other < peer->worker_count; other++) {
        struct node_link *link = &peer->links[other];
        link->is_reliable |= link->known && link->incarnation == view->header->from_incarnation;
    }
    if ((probe->flags & LEAT_PROBE_REPLY) == 0) {
        probe_answer(peers, index, view->header->worker, probe->asked_ns, fingerprints,
                     fingerprint_count);
        return;
    }
    if (probe->asked_ns > peers->env->now_ns) {
        peers->env->drops[LEAT_WIRE_DROP_BODY]++;
        return;
    }
    const struct leat_clock_reading reading = {
        .wall_ns = probe->wall_ns,
        .time_ns = probe->time_ns,
        .step_to_ns = probe->step_to_ns,
        .step_sum_ns = probe->step_sum_ns,
        .confirmed = (probe->flags & LEAT_PROBE_CONFIRMED) != 0,
    };
    /* A client node's clock does not count for cluster time (CN2). */
    if (!peer->is_client)
        leat_cluster_clock_hear(&peers->clock, index, probe->asked_ns, peers->env->now_ns,
                                &reading);
    leat_presence_take(&peer->presence, probe->asked_ns, probe->client_first, probe->client_total,
                       (const uint32_t *)(const void *)view->payload,
                       view->payload_bytes / (uint32_t)sizeof(uint32_t));
}

/* The worker of a peer that is probed; -1: no link to it is up. Any of them knows all clients. */
static int probe_target(const struct peer_table *peers, const struct node_peer *peer)
{
    for (unsigned other = 0; other < peer->worker_count; other++) {
        if (peer->links[other].known && link_is_needed(peers, peer, other))
            return (int)other;
    }
    return -1;
}

void peers_begin_clock(struct peer_table *peers, uint64_t floor_ns)
{
    leat_cluster_clock_init(&peers->clock, peers->cluster_size,
                            peers->env->config->clock_step_after_ns, floor_ns);
    peers->probed_ns = peers->env->now_ns;
}

static double clock_seconds(int64_t ns)
{
    return (ns < 0 ? -(double)ns : (double)ns) / 1e9;
}

static void clock_report_guess(struct peer_table *peers)
{
    if (peers->env->number == 0 && peers->cluster_size > 1 && !peers->is_client)
        logger_line(
            peers->env->out, LEAT_LOG_WARNING,
            "clock: no majority of the nodes has reported wall clocks that agree; using the "
            "earliest plausible one until it does. Check the network and time "
            "synchronization on all nodes");
}

/* All workers see the same clocks, so only worker 0 reports. */
static void clock_report(struct peer_table *peers, int64_t step_ns, uint64_t wall_ns)
{
    static _Thread_local struct logger_rate rate;
    const struct leat_cluster_clock *clock = &peers->clock;
    uint64_t time_ns = peers->env->now_ns + clock->offset_ns;
    if (peers->env->number != 0 || clock->state == LEAT_CLOCK_UNSET)
        return;
    if (step_ns != 0)
        logger_line(peers->env->out, LEAT_LOG_WARNING,
                    "clock: cluster time steps %s by %.1f s to follow the wall clocks",
                    step_ns > 0 ? "forward" : "back", clock_seconds(step_ns));
    bool is_off = !leat_clocks_agree(wall_ns, time_ns);
    if (is_off && !peers->wall_is_off)
        logger_limited(peers->env->out, &rate, peers->env->now_ns, LEAT_LOG_WARNING,
                       "clock: this node's wall clock is %.1f s %s cluster time and is ignored; it "
                       "is followed if a majority of the nodes agrees with it for clock.step_after "
                       "(%lu s)",
                       clock_seconds((int64_t)(wall_ns - time_ns)),
                       wall_ns > time_ns ? "ahead of" : "behind",
                       (unsigned long)(clock->step_after_ns / 1000000000u));
    else if (!is_off && peers->wall_is_off)
        logger_line(peers->env->out, LEAT_LOG_INFO,
                    "clock: this node's wall clock agrees with cluster time again");
    peers->wall_is_off = is_off;
}

void peers_probe(struct peer_table *peers, uint64_t wall_ns)
{
    /* a stall of this worker is not the peers' silence */
    uint64_t waited_ns = peers->env->now_ns - peers->probed_ns;
    uint32_t linked = 1;
    for (unsigned i = 0; i < peers->count; i++) {
        struct leat_wire_probe request = {.asked_ns = peers->env->now_ns};
        if (peers->all[i].node_id == 0)
            continue;
        int other = probe_target(peers, &peers->all[i]);
        peers->all[i].presence.silent_ns +=
            waited_ns < PROBE_INTERVAL_NS ? waited_ns : PROBE_INTERVAL_NS;
        if (other < 0)
            continue;
        linked += !peers->all[i].is_client;
        probe_send(peers, i, (unsigned)other, &request, NULL, 0);
    }
    enum leat_clock_state before = peers->clock.state;
    enum leat_clock_reach reach =
        linked < leat_quorum_size(peers->clock.member_count) ? LEAT_CLOCK_ALONE : LEAT_CLOCK_LINKED;
    int64_t step_ns =
        peers->is_client
            ? leat_cluster_clock_adopt(&peers->clock, peers->env->now_ns, wall_ns)
            : leat_cluster_clock_update(&peers->clock, peers->env->now_ns, wall_ns, reach);
    if (before == LEAT_CLOCK_UNSET && peers->clock.state == LEAT_CLOCK_PROVISIONAL)
        clock_report_guess(peers);
    clock_report(peers, step_ns, wall_ns);
    peers->env->clock_is_pending = peers->clock.state == LEAT_CLOCK_UNSET;
    peers->probed_ns = peers->env->now_ns;
    peers->probe_due_ns =
        peers->env->now_ns + (peers->env->clock_is_pending ? PROBE_EAGER_NS : PROBE_INTERVAL_NS);
}
