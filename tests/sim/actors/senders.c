/* SPDX-License-Identifier: Apache-2.0
 *
 * The clients of the profile "traffic". See traffic.h.
 */
#include "cluster.h"
#include "draw.h"
#include "leat/leat.h"
#include "traffic.h"

#define RECORD_MAX (1u << 20)

struct sim_senders senders;

static void log_create(unsigned node, uint32_t log)
{
    struct leat_log_entry entry = {.name = {(char)('s' + log - FIRST_STREAM)},
                                   .segment_bytes = 8u << 20,
                                   .arena_bytes = 16u << 20,
                                   .entry_bytes_max = RECORD_MAX};
    uint32_t id = 0;
    while (!traffic_is_led(node, log)) {
        if (leat_transfer(cluster_socket(node), log, node + 1, NULL, 0) == LEAT_ENOLOG)
            (void)leat_log_create(cluster_socket(node), &entry, SIM_S, &id, NULL, 0);
        thread_sleep(20 * SIM_MS);
    }
}

struct load {
    uint32_t log;
    uint64_t first_offset, appends, record_bytes, in_flight, gap_ns;
};

static void load_append(struct leat_client *client, const struct load *load)
{
    static uint8_t record[RECORD_MAX];
    struct leat_result result;
    bool is_timed = senders.counts && load->log == FIRST_STREAM && load->in_flight == 1;
    uint64_t started_ns = 0;
    for (uint64_t started = 0, ended = 0; ended < load->appends;) {
        while (started < load->appends && started - ended < load->in_flight &&
               world.now_ns >= senders.began_ns + started * load->gap_ns &&
               leat_append_start(client, load->log, record, load->record_bytes, LEAT_ACK_DURABLE,
                                 TRAFFIC_NS, 0, NULL) == LEAT_OK) {
            started++;
            started_ns = world.now_ns;
            process_wake_workers(cluster.nodes[sim_current->process->host->number].process);
        }
        thread_sleep((is_timed ? 1 : 5) * SIM_US + draw.delay_us * SIM_US / 100);
        for (; leat_poll(client, &result, 1) == 1; ended++) {
            if (result.error != LEAT_OK || result.offset != load->first_offset + ended)
                world_fail("C1", "append %lu of a stream ends with error %d at offset %lu",
                           (unsigned long)ended, result.error, (unsigned long)result.offset);
            if (is_timed && senders.latency_count < LATENCIES_MAX)
                senders.latencies_ns[senders.latency_count++] = world.now_ns - started_ns;
        }
    }
}

void *sender_main(void *context)
{
    const struct sim_node *leader = context;
    const struct leat_options options = {
        .socket = cluster_socket(sim_current->process->host->number), .ring_bytes = 8u << 20};
    struct leat_client *client = NULL;
    unsigned stream = leader->host.number;
    const struct load backlog = {.log = FIRST_STREAM + (uint32_t)draw.other_log,
                                 .appends = draw.behind_kib / BACKLOG_RECORD_KIB,
                                 .record_bytes = BACKLOG_RECORD_KIB << 10,
                                 .in_flight = 4};
    const struct load live = {.log = FIRST_STREAM + stream,
                              .first_offset = draw.other_log ? 0 : backlog.appends,
                              .appends = draw.appends,
                              .record_bytes = draw.record_bytes,
                              .in_flight = draw.in_flight,
                              .gap_ns = draw.gap_us * SIM_US};
    while (senders.ready < stream)
        thread_sleep(SIM_MS);
    log_create(stream, live.log);
    if (draw.other_log)
        log_create(stream, backlog.log);
    if (leat_attach(&options, &client) != LEAT_OK)
        return NULL;
    senders.ready++;
    while (backlog.appends > 0 && !senders.fills)
        thread_sleep(10 * SIM_US);
    load_append(client, &backlog);
    senders.filled++;
    while (!senders.counts)
        thread_sleep(10 * SIM_US);
    load_append(client, &live);
    if (senders.done++ == 0)
        senders.ended_ns = world.now_ns;
    thread_sleep(TRAFFIC_NS); /* the others use a page of libleat that this process may own */
    return NULL;
}
