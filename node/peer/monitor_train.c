/* SPDX-License-Identifier: Apache-2.0
 *
 * Packet trains. The receiver asks for one, and has all the state. The sender answers with full
 * datagrams back to back, outside the link layer's window, and then a short one. See monitor.h.
 */
#include "base/compare.h"
#include "dataplane/clock.h"
#include "seal.h"
#include "transport.h"

#define TURN_NS       1000000000u /* between trains while nothing is in doubt */
#define TURN_TIMES    100u        /* as long as the last train took, if that is more */
#define TRAIN_PARTS   8u
#define BUDGET_NS_MAX 4000000u

struct train_head {
    struct leat_wire_header header;
    struct leat_wire_train body;
};

/* ---- asking ---- */

static bool train_may_be_asked(const struct peer_table *peers, const struct node_peer *peer)
{
    const struct leat_train *train = &peer->monitor.health.train;
    /* A train is lost if its last message takes as long as a cut link needs to be noticed. */
    uint64_t lost_ns = MONITOR_SILENT_TICKS * monitor_tick_ns(peers) +
                       peer->monitor.measured.least_us * UINT64_C(1000);
    return monitor_report_of(peers, peer) && !(peer->monitor.both & LEAT_TROUBLE_CUT) &&
           (train->asked_ns == 0 || peers->env->now_ns - train->asked_ns >= lost_ns);
}

/* A slow link spends at most a hundredth of its time on these. */
static bool train_is_due(const struct peer_table *peers, const struct leat_link_health *health)
{
    uint64_t bytes =
        larger(health->train_bytes, (uint64_t)LEAT_TRAIN_DATAGRAMS_MIN * health->datagram_bytes);
    return peers->env->now_ns - health->measured_ns >=
           TURN_TIMES * bytes * health->least_ns / LEAT_TRAIN_UNIT_BYTES;
}

static uint64_t train_in_turn(struct peer_table *peers, bool anyone_tests)
{
    struct node_monitor *monitor = &peers->monitor;
    if (monitor->turn_ns == 0)
        monitor->turn_ns = peers->env->now_ns;
    if (!anyone_tests && peers->env->now_ns - monitor->turn_ns < TURN_NS)
        return 0;
    for (unsigned i = 0; i < peers->count; i++) {
        monitor->turn = (monitor->turn + 1) % peers->count;
        const struct node_peer *peer = &peers->all[monitor->turn];
        if (train_may_be_asked(peers, peer) && train_is_due(peers, &peer->monitor.health)) {
            monitor->turn_ns = peers->env->now_ns;
            return 1ULL << monitor->turn;
        }
    }
    return 0;
}

/* While any node has a doubt, every node keeps its median link fresh for the reference (FT2). */
uint64_t monitor_choose_trains(struct peer_table *peers, int median, bool anyone_tests)
{
    uint64_t chosen = train_in_turn(peers, anyone_tests);
    if (anyone_tests && median >= 0 && train_may_be_asked(peers, &peers->all[median]))
        chosen |= 1ULL << median;
    for (unsigned i = 0; i < peers->count; i++) {
        const struct node_peer *peer = &peers->all[i];
        if ((unsigned)__builtin_popcountll(chosen) < MONITOR_TRAINS_MAX &&
            leat_health_is_in_doubt(&peer->monitor.health) && train_may_be_asked(peers, peer))
            chosen |= 1ULL << i;
    }
    return chosen;
}

/* ---- sending ---- */

static void train_send(struct peer_table *peers, unsigned index, unsigned other,
                       struct leat_wire_train body, uint32_t padding_bytes)
{
    static const uint8_t padding[LEAT_PORT_MTU_MAX];
    struct leat_wire_header header;
    peers_header(peers, index, LEAT_WIRE_TRAIN, &header);
    header.version = LEAT_WIRE_VERSION_FITNESS;
    peers_send_link(peers, index, other, &header, &body, sizeof(body), padding, padding_bytes);
    peers->monitor.train_bytes += padding_bytes;
}

void monitor_send_short(struct peer_table *peers, unsigned index, unsigned other)
{
    train_send(peers, index, other, (struct leat_wire_train){0}, 0);
}

static void train_flush(struct peer_table *peers)
{
    if (peers->sealer)
        seal_flush(peers);
    leat_port_flush(peers->env->port);
}

/* The datagrams are as long as the port allows, also while path.c shortens all others. They leave
 * in several parts, because a traffic shaper lets one offloaded burst pass as a whole. */
void monitor_send_train(struct peer_table *peers, unsigned index, unsigned other,
                        const struct leat_wire_fitness *request)
{
    uint32_t size = leat_port_datagram_bytes_max(peers->env->port, index) -
                    (peers->sealer ? LEAT_SEALED_OVERHEAD_BYTES : 0);
    uint32_t count = (uint32_t)larger(least(request->train_bytes, LEAT_TRAIN_BYTES_MAX) / size,
                                      LEAT_TRAIN_DATAGRAMS_MIN);
    uint32_t sent = 0;
    if (request->sent_ns == 0 || peers->monitor.trains_sent == MONITOR_TRAINS_MAX)
        return;
    peers->monitor.trains_sent++;
    struct leat_wire_train body = {.asked_ns = request->sent_ns};
    uint64_t began_ns = leat_clock_monotonic_ns();
    while (sent < count && !leat_port_is_full(peers->env->port, index)) {
        train_send(peers, index, other, body, size - (uint32_t)sizeof(struct train_head));
        if (++sent % larger(count / TRAIN_PARTS, 1) == 0 || sent == count)
            train_flush(peers);
    }
    body.sending_ns = leat_clock_monotonic_ns() - began_ns;
    if (sent > 0)
        train_send(peers, index, other, body, 0);
}

/* ---- receiving ---- */

/* A rate limit drops long datagrams first. But it also drops heartbeats, which an MTU does not. */
static bool train_is_lost(const struct monitor_peer *monitor)
{
    return monitor->health.train.count == 0 &&
           leat_meter_loss_ppm(&monitor->meter) > 1000000 / LEAT_LOSS_TOLERANCE;
}

/* The link layer learns late that a path has become longer, and has no samples of an idle one. */
static void train_end(struct peer_table *peers, struct node_peer *peer,
                      const struct node_link *link, uint64_t sending_ns)
{
    const struct leat_config *config = peers->env->config;
    const struct leat_train_limits limits = {
        .reference = peers->monitor.train_reference,
        .floor_ns = monitor_noise_us(peers) * 1000,
        .budget_ns = least(config->election_min_ns / 8, BUDGET_NS_MAX),
        .min_rtt_ns =
            larger(transport_min_rtt_ns(link), peer->monitor.meter.best_us * UINT64_C(1000))};
    leat_train_end(&peer->monitor.health, peers->env->now_ns, sending_ns, &limits);
}

void monitor_take_train(struct peer_table *peers, unsigned index, const struct leat_wire_view *view)
{
    const struct leat_wire_train *body = view->body;
    struct node_peer *peer = &peers->all[index];
    struct node_link *link = &peer->links[view->header->worker];
    struct leat_train *train = &peer->monitor.health.train;
    if (!peers_take_once(peers, link, view->header))
        return;
    peer->monitor.was_heard = true;
    monitor_hear_heartbeat(&peer->monitor, peers->env->now_ns);
    if (body->asked_ns == 0)
        link->heartbeats_heard++;
    else if (body->asked_ns == train->asked_ns && view->payload_bytes > 0)
        leat_train_arrive(train, peers->env->now_ns, transport_bytes(view->header),
                          peers->monitor.backlog_ns);
    else if (body->asked_ns == train->asked_ns && !train_is_lost(&peer->monitor))
        train_end(peers, peer, link, body->sending_ns);
}
