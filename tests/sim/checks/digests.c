/* SPDX-License-Identifier: Apache-2.0 */
#include "digests.h"

#include <string.h>

#include "check_private.h"
#include "draw.h"
#include "leat/error.h"
#include "storage/inspect.h"

static struct {
    struct leat_digest_range ranges[LEDGER_LOGS_MAX]; /* that all of the nodes hold */
    struct leat_digest first[LEDGER_LOGS_MAX];        /* of the first node that was read */
    unsigned first_node[LEDGER_LOGS_MAX], nodes[LEDGER_LOGS_MAX];
    bool holds[SIM_HOSTS_MAX][LEDGER_LOGS_MAX];
    unsigned next; /* node to be read */
    bool reading;  /* the one before it */
} all;

void digests_begin(void)
{
    memset(&all, 0, sizeof(all));
    for (uint32_t id = 0; id <= draw.logs; id++) {
        all.ranges[id].end_pos = check_committed_end(id);
        for (unsigned node = 0; node < cluster.count; node++) {
            const struct node_log *log = check_replicas[node][id].log;
            if (cluster_is_out(&cluster.nodes[node]) || !log || log->installing ||
                log_is_cache(log) ||
                (log->core.name == LEAT_NAME_MIRROR &&
                 log->core.durable_pos < check_committed_end(id)))
                continue;
            all.holds[node][id] = true;
            if (log->core.base_pos > all.ranges[id].begin_pos)
                all.ranges[id].begin_pos = log->core.base_pos;
            if (log->core.durable_pos < all.ranges[id].end_pos) /* a session's close, just now */
                all.ranges[id].end_pos = log->core.durable_pos;
        }
    }
    check_end();
    cluster_stop_for_good();
}

static bool digest_wanted(void *context, uint32_t log_id, struct leat_digest_range *ret_range)
{
    if (log_id > draw.logs || all.ranges[log_id].end_pos == 0 ||
        !all.holds[(uintptr_t)context][log_id])
        return false;
    *ret_range = all.ranges[log_id];
    return true;
}

static void digest_found(void *context, const struct leat_digest *digest, int error,
                         const char *why)
{
    unsigned node = (unsigned)(uintptr_t)context;
    uint32_t id = digest->log_id;
    const struct leat_digest_range *range = &all.ranges[id];
    bool covers = digest->begin_pos <= range->begin_pos && digest->end_pos >= range->end_pos;
    if (cluster.nodes[node].host.hurt && (error != LEAT_OK || !covers))
        return; /* damage that nobody has met yet; what passes for whole has to be the same */
    if (error != LEAT_OK)
        world_fail("C6", "the disk of node %u, which stopped clean: %s", node + 1, why);
    else if (!covers)
        world_fail("C6", "node %u had log %u from %lu to %lu, and its disk has it from %lu to %lu",
                   node + 1, id, (unsigned long)range->begin_pos, (unsigned long)range->end_pos,
                   (unsigned long)digest->begin_pos, (unsigned long)digest->end_pos);
    else if (all.nodes[id] > 0 && digest->crc != all.first[id].crc)
        world_fail("C6", "log %u from %lu to %lu is other bytes on the disks of nodes %u and %u",
                   id, (unsigned long)range->begin_pos, (unsigned long)range->end_pos,
                   all.first_node[id] + 1, node + 1);
    if (all.nodes[id]++ == 0) {
        all.first[id] = *digest;
        all.first_node[id] = node;
    } else {
        reached.digests++;
    }
}

static void *digest_main(void *context)
{
    unsigned node = (unsigned)(uintptr_t)context;
    struct leat_verification verification = {
        .context = context, .wants = digest_wanted, .found = digest_found};
    char error[256];
    int rc = leat_verify(cluster.nodes[node].config.data_dir, &verification, error, sizeof(error));
    if (rc != LEAT_OK && !cluster.nodes[node].host.hurt)
        world_fail("C6", "the disk of node %u, which stopped clean, cannot be read: %s", node + 1,
                   error);
    all.reading = false;
    return NULL;
}

/* One after the other: what one took of memory the next one uses again. */
bool digests_are_done(const char **ret_why)
{
    *ret_why = "a node does not stop";
    for (unsigned node = 0; node < cluster.count; node++) {
        if (cluster.nodes[node].process)
            return false;
    }
    *ret_why = "a disk is read";
    while (!all.reading && all.next < cluster.count) {
        unsigned node = all.next++;
        if (cluster_is_out(&cluster.nodes[node]) || !cluster.nodes[node].stopped_clean)
            continue;
        all.reading = true;
        process_start(&cluster.nodes[node].host, digest_main, (void *)(uintptr_t)node);
    }
    return !all.reading;
}
