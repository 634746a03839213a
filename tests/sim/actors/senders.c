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

static void stream_create(unsigned stream)
{
    struct leat_log_entry entry = {.name = {(char)('s' + stream)},
                                   .segment_bytes = 8u << 20,
                                   .arena_bytes = 16u << 20,
                                   .entry_bytes_max = RECORD_MAX};
    uint32_t id = 0;
    while (senders.ready < stream)
        thread_sleep(SIM_MS);
    while (!traffic_is_led(stream)) {
        if (leat_transfer(cluster_socket(stream), FIRST_STREAM + stream, stream + 1, NULL, 0) ==
            LEAT_ENOLOG)
            (void)leat_log_create(cluster_socket(stream), &entry, SIM_S, &id, NULL, 0);
        thread_sleep(20 * SIM_MS);
    }
}

static void stream_append(struct leat_client *client, uint32_t log)
{
    static uint8_t record[RECORD_MAX];
    struct leat_result result;
    for (uint64_t started = 0, ended = 0; ended < draw.appends;) {
        while (started < draw.appends && started - ended < draw.in_flight &&
               world.now_ns >= senders.began_ns + started * draw.gap_us * SIM_US &&
               leat_append_start(client, log, record, draw.record_bytes, LEAT_ACK_DURABLE,
                                 TRAFFIC_NS, 0, NULL) == LEAT_OK) {
            started++;
            process_wake_workers(cluster.nodes[sim_current->process->host->number].process);
        }
        thread_sleep(5 * SIM_US + draw.delay_us * SIM_US / 100);
        for (; leat_poll(client, &result, 1) == 1; ended++) {
            if (result.error != LEAT_OK || result.offset != ended)
                world_fail("C1", "append %lu of a stream ends with error %d at offset %lu",
                           (unsigned long)ended, result.error, (unsigned long)result.offset);
        }
    }
}

void *sender_main(void *context)
{
    const struct sim_node *leader = context;
    const struct leat_options options = {
        .socket = cluster_socket(sim_current->process->host->number), .ring_bytes = 8u << 20};
    struct leat_client *client = NULL;
    stream_create(leader->host.number);
    if (leat_attach(&options, &client) != LEAT_OK)
        return NULL;
    senders.ready++;
    while (!senders.counts)
        thread_sleep(10 * SIM_US);
    stream_append(client, FIRST_STREAM + leader->host.number);
    if (senders.done++ == 0)
        senders.ended_ns = world.now_ns;
    thread_sleep(TRAFFIC_NS); /* the others use a page of libleat that this process may own */
    return NULL;
}
