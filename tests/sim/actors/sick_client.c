/* SPDX-License-Identifier: Apache-2.0
 *
 * The programs of the profile "sick". See sickness.h.
 */
#include <inttypes.h>

#include "draw.h"
#include "client.h"
#include "cluster.h"
#include "leat/leat.h"
#include "sickness.h"

#define IN_FLIGHT_MAX 1024u

struct sick_load sick_load;

void *sick_creator_main(void *context)
{
    const struct leat_log_entry entry = {.name = "sick",
                                         .segment_bytes = 1u << 20,
                                         .arena_bytes = 8u << 20,
                                         .entry_bytes_max = 64u << 10,
                                         .retention_bytes = 16u << 20};
    uint32_t id = 0;
    int rc = LEAT_EAGAIN;
    /* An attempt that has timed out may have created the log. */
    while (((rc = leat_log_create_replicas(cluster_socket(0), &entry, (uint32_t)draw.sick_replicas,
                                           SIM_S, &id, NULL, 0)) != LEAT_OK &&
            rc != LEAT_EEXISTS))
        thread_sleep(20 * SIM_MS);
    sick_load.is_created = rc == LEAT_EEXISTS || id == SICK_LOG;
    return context;
}

void *sick_placer_main(void *context)
{
    const struct sim_node *node = context;
    while (sick_leader(SICK_LOG) != (int)node->host.number) {
        (void)leat_transfer(cluster_socket(node->host.number), SICK_LOG, node->host.number + 1,
                            NULL, 0);
        thread_sleep(20 * SIM_MS);
    }
    sick_load.is_placing = false;
    return NULL;
}

void *sick_client_main(void *context)
{
    static const uint8_t record[SICK_RECORD_BYTES_MAX];
    size_t length = draw.sick_record_bytes != 0 ? draw.sick_record_bytes : SICK_RECORD_BYTES;
    const struct sim_node *node = context;
    const struct leat_options options = {.socket = cluster_socket(node->host.number)};
    struct leat_client *client = NULL;
    struct leat_result result;
    uint64_t started_ns[IN_FLIGHT_MAX];
    if (leat_attach(&options, &client) != LEAT_OK)
        return NULL;
    for (uint64_t started = 0;; thread_sleep(sick_load.gap_ns)) {
        for (; leat_poll(client, &result, 1) == 1; sick_load.ended++) {
            if (result.error == LEAT_OK
                    ? result.offset != sick_load.ended && result.offset != UINT64_MAX
                    : result.error != LEAT_EUNKNOWN)
                world_fail("C1", "append %" PRIu64 " ends with error %d at offset %" PRIu64,
                           sick_load.ended, result.error, result.offset);
            sick_load.ended_ns = world.now_ns;
            if (sick_load.time_count < sizeof(sick_load.times_us) / sizeof(sick_load.times_us[0]))
                sick_load.times_us[sick_load.time_count++] =
                    (uint32_t)((world.now_ns - started_ns[sick_load.ended % IN_FLIGHT_MAX]) /
                               SIM_US);
        }
        /* A sliding window splits into rounds by chance, so whole batches give a steadier rate. */
        if (!draw.sick_sliding && started != sick_load.ended)
            continue;
        for (; started - sick_load.ended < sick_load.in_flight &&
               leat_append_start(client, SICK_LOG, record, length, LEAT_ACK_DURABLE, SICK_WAIT_NS,
                                 0, NULL) == LEAT_OK;
             started++) {
            started_ns[started % IN_FLIGHT_MAX] = world.now_ns;
            process_wake_workers(node->process);
        }
    }
}
