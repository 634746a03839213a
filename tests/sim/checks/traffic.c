/* SPDX-License-Identifier: Apache-2.0
 *
 * See traffic.h. Node N leads stream N. The switch has one queue for each receiving host. A host's
 * card is four times as fast as the switch's ports, so that even one sender can fill a queue.
 */
#include "traffic.h"

#include <stdio.h>

#include "check_private.h"
#include "network.h"

#define NODES      3u
#define CARD_TIMES 4u
#define FRAMING    66u /* Ethernet with its preamble and gap, IPv4 and UDP */

static struct {
    uint64_t card_free_ns[NODES], port_free_ns[NODES];
    uint64_t datagrams, dropped, bytes, carried_bytes[NODES];
    uint64_t queued_ns_max, long_count;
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

static void switch_take(void *context, uint64_t is_victim)
{
    struct datagram *datagram = context;
    uint64_t *free_ns = &traffic.port_free_ns[datagram->to];
    uint64_t leaves_ns = latest(*free_ns, world.now_ns) + port_ns(datagram->length_bytes + FRAMING);
    if (is_victim || leaves_ns - world.now_ns > port_ns(draw.queue_kib << 10) ||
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

bool traffic_carries(struct datagram *datagram)
{
    if (draw.streams == 0)
        return false;
    uint64_t *free_ns = &traffic.card_free_ns[datagram->from];
    *free_ns =
        latest(*free_ns, world.now_ns) + port_ns(datagram->length_bytes + FRAMING) / CARD_TIMES;
    traffic.datagrams += senders.counts;
    traffic.bytes += senders.counts ? datagram->length_bytes : 0;
    bool is_victim = senders.counts && victim_choose(datagram);
    if (is_victim)
        victim_watch(NULL, 0);
    world_at(*free_ns, switch_take, datagram, is_victim);
    return true;
}

/* ---- the streams ---- */

bool traffic_is_led(unsigned stream)
{
    const struct node_log *log = check_log_of(stream, FIRST_STREAM + stream);
    return log && log->core.role == LEAT_LEADER;
}

static bool streams_are_level(void)
{
    for (unsigned i = 0; i < draw.streams * NODES; i++) {
        const struct node_log *log = check_log_of(i % NODES, FIRST_STREAM + i / NODES);
        if (!log || log->chain.next_offset != (senders.counts ? draw.appends : 0) ||
            log->core.leader == LEAT_CORE_NOBODY)
            return false;
    }
    return true;
}

static uint64_t campaigns_count(void)
{
    uint64_t count = 0;
    for (unsigned i = 0; i < draw.streams * NODES; i++)
        count += check_log_of(i % NODES, FIRST_STREAM + i / NODES)->role_epoch;
    return count;
}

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
           "\"queued_ns\": %lu, \"repair_ns\": %lu, \"role_changes\": %lu}\n",
           senders.ended_ns - senders.began_ns, traffic.bytes, traffic.datagrams, traffic.dropped,
           port_ns(carried_bytes), traffic.queued_ns_max,
           traffic.victim.repaired_ns - traffic.victim.sent_ns, campaigns_count() - campaigns);
    (void)fflush(stdout);
}
