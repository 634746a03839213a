/* SPDX-License-Identifier: Apache-2.0
 *
 * See open_files.h.
 */
#include "open_files.h"

#include <stdio.h>

#include "base/layout/base_frame.h"
#include "base/system/descriptors.h"
#include "base/compare.h"

/* Descriptors that are open for a moment. */
#define TRANSIENT_OF_NODE   6u  /* rings that are being made, an accept, a reopened log file */
#define TRANSIENT_OF_WORKER 6u  /* scrub, repair, index, directory flush, two more segments */
#define CATCHUPS_OF_WORKER  16u /* segments that are read for peers: NODE_CATCHUPS_MAX */

#define SEGMENTS_OF_WORKER 320u /* open for writing, of all its logs: SEGMENT_FDS_MAX */
#define PREPARED_OF_WORKER (LEAT_LOGS_FEW + 1) /* storage/background/prepare.c */
#define LOG_SHARE_PERCENT  60u /* a limit of 4,096 then holds LEAT_LOGS_FEW logs of one worker */

#define CACHED_SEGMENTS 256u /* SEGMENTS_MAX */
#define CACHE_SHARE     128u /* one in so many descriptors at most */
#define GROWTH_SHARE    64u  /* one in so many descriptors at most: growth_descriptors() */

/* One attached client and two other connections are admitted under any limit. */
#define CLIENT_DESCRIPTORS_MIN (3 * OPEN_FILES_CONNECTION + OPEN_FILES_RINGS)

static uint32_t reserved_count; /* written before the threads that read it start */

/* A memif link opens a socket, a region and two eventfds for each queue when its peer connects.
 * Each worker opens the peer's doorbell. */
static uint32_t link_descriptors(const struct leat_config *config)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < config->node_count && config->net == LEAT_NET_MEMIF; i++) {
        uint32_t other = config->nodes[i].worker_count;
        if (config->nodes[i].id != config->node_id)
            count += config->worker_count + 2 +
                     2 * (other > config->worker_count ? other : config->worker_count);
    }
    return count;
}

/* What a node opens only when its cluster grows: a socket for each new UDP peer, and the first
 * segments that a single node reads for peers. A low limit does not provide for all of them. */
static uint32_t growth_descriptors(const struct leat_config *config)
{
    uint32_t of_worker = (config->net == LEAT_NET_UDP ? LEAT_NODES_MAX - config->node_count : 0) +
                         (config->node_count == 1 ? CATCHUPS_OF_WORKER : 0);
    return least(config->worker_count * of_worker, leat_descriptors_limit() / GROWTH_SHARE);
}

uint32_t open_files_cached_segments(void)
{
    return leat_descriptors_limit() == 0
               ? UINT32_MAX
               : least(1 + leat_descriptors_limit() / CACHE_SHARE, CACHED_SEGMENTS);
}

void open_files_measure(const struct leat_config *config, uint32_t log_count)
{
    if (leat_descriptors_limit() == 0)
        return;
    uint32_t open_count = leat_descriptors_count();
    uint32_t of_worker = TRANSIENT_OF_WORKER + (config->node_count > 1 ? CATCHUPS_OF_WORKER : 0);
    reserved_count = open_count - least(open_count, log_count) + link_descriptors(config) +
                     growth_descriptors(config) + open_files_cached_segments() + TRANSIENT_OF_NODE +
                     config->worker_count * of_worker;
}

/* A log has its arena. A bounded number of them have a segment that is being prepared, and two
 * segments open for writing. */
static uint32_t log_descriptors(const struct leat_config *config, uint32_t log_count)
{
    return log_count + least(log_count, config->worker_count * PREPARED_OF_WORKER) +
           least(2 * log_count, config->worker_count * SEGMENTS_OF_WORKER);
}

/* The inverse of log_descriptors(). */
static uint32_t logs_within(const struct leat_config *config, uint32_t descriptors)
{
    uint32_t segments = config->worker_count * SEGMENTS_OF_WORKER;
    uint32_t prepared = config->worker_count * PREPARED_OF_WORKER;
    if (descriptors >= 2 * prepared + segments)
        return descriptors - prepared - segments;
    return descriptors < 2 * segments ? descriptors / 4 : (descriptors - segments) / 2;
}

struct open_files_budget open_files_budget(const struct leat_config *config)
{
    uint32_t limit = leat_descriptors_limit();
    if (limit == 0)
        return (struct open_files_budget){.logs_max = UINT32_MAX, .client_descriptors = UINT32_MAX};
    uint32_t spare = limit - least(limit, reserved_count);
    uint32_t logs_max = logs_within(config, (uint32_t)((uint64_t)spare * LOG_SHARE_PERCENT / 100));
    uint32_t clients = spare - log_descriptors(config, least(logs_max, LEAT_LOGS_MAX));
    return (struct open_files_budget){
        .limit = limit,
        .logs_max = logs_max,
        .client_descriptors = clients > CLIENT_DESCRIPTORS_MIN ? clients : CLIENT_DESCRIPTORS_MIN,
    };
}

bool open_files_hold_logs(const struct leat_config *config, uint32_t log_count, char *why,
                          unsigned why_bytes)
{
    struct open_files_budget budget = open_files_budget(config);
    if (log_count <= budget.logs_max)
        return true;
    (void)snprintf(why, why_bytes,
                   "node %u's limit of %u open files (RLIMIT_NOFILE) allows %u logs, not "
                   "%u: " OPEN_FILES_REMEDY " or delete a log",
                   config->node_id, budget.limit, budget.logs_max, log_count);
    return false;
}
