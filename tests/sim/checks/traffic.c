/* SPDX-License-Identifier: Apache-2.0
 *
 * See traffic.h. Node N leads stream N. The switch has one queue for each receiving host. A host's
 * card is four times as fast as the switch's ports, so that even one sender can fill a queue.
 * With `own_port` it is the other way round, and all that a host sends waits in its card's queue.
 */
#include "traffic.h"

#include <stdio.h>
#include <stdlib.h>

#include "check_private.h"
#include "network.h"

#define NODES      3u
#define CARD_TIMES 4u
#define FRAMING    66u /* Ethernet with its preamble and gap, IPv4 and UDP */

static struct {
    uint64_t card_free_ns[NODES], port_free_ns[NODES];
    uint64_t datagrams, dropped, probes, bytes, carried_bytes[NODES];
    uint64_t queued_ns_max, long_count;
    uint64_t caught_up_ns;      /* when node 3 had its backlog, */
    unsigned caught_up_appends; /* and how many timed appends had ended */
    struct {
        unsigned from, to;
        uint32_t sequence;
        uint64_t sent_ns, repaired_ns;
    } victim;
} traffic;

void traffic_draw(void)
{
    draw.streams = 1;
    draw.record_bytes = 4000;
    draw.appends = 4000;
    draw.in_flight = 512;
    draw.port_mbit = 1000;
    draw.queue_kib = 128;
    draw.mtu = 1500;
    draw.delay_us = 10;
    draw.window_kib = 4096;
    draw.arena_kib = 8192;
    draw.heartbeat_ms = 1; /* as in the rack profile */
    draw.election_ms = 5;
    draw.write_us = 10;
    draw.writes_in_flight = 4;
    draw.jitter_us = draw.write_jitter_us = draw.flush_us = 1;
    draw.yields = draw.zero_segments = 0;
}

/* ---- the switch ---- */

static uint64_t latest(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t port_ns(uint64_t bytes)
{
    return bytes * 8000 / draw.port_mbit;
}

static uint64_t card_ns(uint64_t bytes)
{
    return port_ns(bytes) / (draw.own_port ? 1 : CARD_TIMES);
}

static uint64_t switch_ns(uint64_t bytes)
{
    return port_ns(bytes) / (draw.own_port ? CARD_TIMES : 1);
}

static void switch_take(void *context, uint64_t is_victim)
{
    struct datagram *datagram = context;
    uint64_t *free_ns = &traffic.port_free_ns[datagram->to];
    uint64_t leaves_ns =
        latest(*free_ns, world.now_ns) + switch_ns(datagram->length_bytes + FRAMING);
    if (is_victim || leaves_ns - world.now_ns > switch_ns(draw.queue_kib << 10) ||
        world_chance(STREAM_NETWORK, draw.loss_ppm)) {
        traffic.dropped += senders.counts;
        datagram_free(datagram);
        return;
    }
    *free_ns = leaves_ns;
    if (senders.counts && senders.done == 0)
        traffic.carried_bytes[datagram->to] += datagram->length_bytes + FRAMING;
    traffic.queued_ns_max = latest(traffic.queued_ns_max, leaves_ns - world.now_ns);
    bool is_far = datagram->from == NODES - 1 || datagram->to == NODES - 1;
    world_at(leaves_ns + (draw.delay_us + (is_far ? draw.far_us : 0)) * SIM_US, port_deliver,
             datagram, 0);
}

static bool victim_choose(const struct datagram *datagram)
{
    const struct leat_wire_header *header = (const void *)datagram->bytes;
    if (draw.drop_nth == 0 || datagram->from != draw.via ||
        header->version != LEAT_WIRE_VERSION_LINK || header->payload_bytes < 1000 ||
        ++traffic.long_count != draw.drop_nth)
        return false;
    traffic.victim.from = datagram->from;
    traffic.victim.to = datagram->to;
    traffic.victim.sequence = leat_wire_trailer(header)->sequence;
    traffic.victim.sent_ns = world.now_ns;
    return true;
}

static void victim_watch(void *context, uint64_t argument)
{
    const struct peer_table *peers = &check_workers[traffic.victim.to][0]->peers;
    unsigned peer = peers->of_member[peers_member_of(peers, traffic.victim.from + 1)];
    if (leat_link_precedes(traffic.victim.sequence, peers->all[peer].links[0].layer->in.next))
        traffic.victim.repaired_ns = world.now_ns;
    else
        world_at(world.now_ns + SIM_US, victim_watch, context, argument);
}

static bool is_probe(const struct datagram *datagram)
{
    const struct leat_wire_header *header = (const void *)datagram->bytes;
    return header->version == LEAT_WIRE_VERSION_LINK &&
           (leat_wire_trailer(header)->flags & LEAT_LINK_PING);
}

bool traffic_carries(struct datagram *datagram)
{
    if (draw.streams == 0)
        return false;
    uint64_t *free_ns = &traffic.card_free_ns[datagram->from];
    *free_ns = latest(*free_ns, world.now_ns) + card_ns(datagram->length_bytes + FRAMING);
    traffic.datagrams += senders.counts;
    traffic.probes += senders.counts && is_probe(datagram);
    traffic.bytes += senders.counts ? datagram->length_bytes : 0;
    bool is_victim = senders.counts && victim_choose(datagram);
    if (is_victim)
        victim_watch(NULL, 0);
    world_at(*free_ns, switch_take, datagram, is_victim);
    return true;
}

/* ---- the streams ---- */

bool traffic_is_led(unsigned node, uint32_t log_id)
{
    const struct node_log *log = check_log_of(node, log_id);
    return log && log->core.role == LEAT_LEADER;
}

/* The records of a log once the streams have ended, or else before they begin. */
static uint64_t stream_records(unsigned stream)
{
    return (senders.counts && stream < draw.streams ? draw.appends : 0) +
           (senders.fills && stream == draw.other_log ? draw.behind_kib / BACKLOG_RECORD_KIB : 0);
}

static bool streams_are_level(void)
{
    for (unsigned i = 0; i < (draw.streams + draw.other_log) * NODES; i++) {
        const struct node_log *log = check_log_of(i % NODES, FIRST_STREAM + i / NODES);
        if (!log || log->chain.next_offset != stream_records(i / NODES) ||
            log->core.leader == LEAT_CORE_NOBODY ||
            log->core.term != check_log_of(0, FIRST_STREAM + i / NODES)->core.term)
            return false;
    }
    return true;
}

/* A node that restarts counts anew. */
static uint64_t campaigns_count(void)
{
    uint64_t count = 0;
    for (unsigned i = 0; i < draw.streams * NODES; i++) {
        if (draw.behind_kib == 0 || i % NODES != NODES - 1)
            count += check_log_of(i % NODES, FIRST_STREAM + i / NODES)->role_epoch;
    }
    return count;
}

/* ---- a follower that catches up ---- */

static const struct node_log *backlog_log(unsigned node)
{
    return check_log_of(node, FIRST_STREAM + (uint32_t)draw.other_log);
}

static void catch_up_watch(void *context, uint64_t argument)
{
    const struct node_log *log = backlog_log(NODES - 1);
    if (!log || log->chain.next_offset < draw.behind_kib / BACKLOG_RECORD_KIB ||
        log->chain.position + (128u << 10) * (1 + draw.in_flight / 32) <
            backlog_log(0)->core.commit_d) {
        world_at(world.now_ns + 10 * SIM_US, catch_up_watch, context, argument);
        return;
    }
    traffic.caught_up_ns = world.now_ns - senders.began_ns;
    traffic.caught_up_appends = senders.latency_count;
}

/* Returns when node 3 is back, and about to be sent what it has missed. */
static void catch_up_prepare(void)
{
    struct sim_node *late = &cluster.nodes[NODES - 1];
    late->away = true;
    (void)cluster_kill(late);
    senders.fills = true;
    while (!world.ending && senders.filled == 0 && world.now_ns < TRAFFIC_NS)
        world_run(world.now_ns + 100 * SIM_US);
    if (draw.other_log) /* until the backlog no longer counts as its worker's live traffic */
        world_run(world.now_ns + 1100 * SIM_MS);
    late->away = false;
    cluster_start_all();
    while (!world.ending && world.now_ns < TRAFFIC_NS &&
           (!backlog_log(NODES - 1) || backlog_log(NODES - 1)->core.leader == LEAT_CORE_NOBODY))
        world_run(world.now_ns + SIM_US);
    world_at(world.now_ns, catch_up_watch, NULL, 0);
}

static int latency_compare(const void *one, const void *other)
{
    uint64_t a = *(const uint64_t *)one, b = *(const uint64_t *)other;
    return (a > b) - (a < b);
}

/* Of the appends during the catch-up, if there is one. */
static uint64_t latency_p99_ns(void)
{
    unsigned count = draw.behind_kib > 0 ? traffic.caught_up_appends : senders.latency_count;
    qsort(senders.latencies_ns, count, sizeof(senders.latencies_ns[0]), latency_compare);
    return senders.latencies_ns[count * 99 / 100];
}

/* ---- the run ---- */

static bool streams_await(const unsigned *count)
{
    while (!world.ending && (*count < draw.streams || !streams_are_level())) {
        if (world.now_ns > TRAFFIC_NS)
            check_trace();
        if (world.now_ns > TRAFFIC_NS)
            world_fail("L1", "the streams do not %s", senders.counts ? "end" : "begin");
        world_run(world.now_ns + 100 * SIM_US);
    }
    return !world.ending;
}

void traffic_run(void)
{
    for (unsigned i = 0; i < draw.streams; i++)
        process_start(&cluster.nodes[(i + draw.via) % NODES].host, sender_main, &cluster.nodes[i]);
    if (!streams_await(&senders.ready))
        return;
    if (draw.behind_kib > 0)
        catch_up_prepare();
    uint64_t campaigns = campaigns_count(), carried_bytes = 0;
    senders.counts = true;
    senders.began_ns = world.now_ns;
    cluster.nodes[NODES - 1].host.stuck_until_ns = world.now_ns + draw.stuck_ms * SIM_MS;
    if (!streams_await(&senders.done))
        return;
    for (unsigned i = 0; i < NODES; i++)
        carried_bytes += traffic.carried_bytes[i];
    printf("traffic: {\"ns\": %lu, \"bytes\": %lu, \"datagrams\": %lu, \"dropped\": %lu, "
           "\"busy_ns\": %lu, "
           "\"queued_ns\": %lu, \"repair_ns\": %lu, \"role_changes\": %lu, "
           "\"probes\": %lu, \"p99_ns\": %lu, \"caught_up_ns\": %lu, \"caught_up_appends\": %u}\n",
           senders.ended_ns - senders.began_ns, traffic.bytes, traffic.datagrams, traffic.dropped,
           port_ns(carried_bytes), traffic.queued_ns_max,
           traffic.victim.repaired_ns - traffic.victim.sent_ns, campaigns_count() - campaigns,
           traffic.probes, latency_p99_ns(), traffic.caught_up_ns, traffic.caught_up_appends);
    (void)fflush(stdout);
}
