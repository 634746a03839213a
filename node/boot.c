/* SPDX-License-Identifier: Apache-2.0
 *
 * From a data directory to a running worker: open, recover every log (log_boot.c), persist the new
 * incarnation, and only then take the arenas into use and say hello. Before the worker's thread
 * runs; worker 0 first, since its incarnation is the node's.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/system/pages.h"
#include "directories.h"
#include "port_config.h"
#include "seal.h"
#include "worker.h"

/* Until there is a node table, the file must list the founders. It may list later nodes too. */
static int boot_check_founders(const struct node_worker *worker, const struct node_log *first,
                               char *error, unsigned error_bytes)
{
    const struct leat_config *config = worker->env.config;
    const struct leat_identity *identity = leat_storage_identity(worker->env.storage);
    bool listed = config->node_count >= identity->member_count;
    for (uint32_t i = 0; i < identity->member_count && listed; i++)
        listed = config->nodes[i].id == identity->member_ids[i];
    if (listed || worker->env.recovery || catalogue_has_nodes(worker->catalogue.committed) ||
        log_boot_knows_changes(first))
        return LEAT_OK;
    for (uint32_t i = 0; i < identity->member_count; i++) {
        if (identity->member_ids[i] != config->node_id)
            continue;
        snprintf(
            error, error_bytes,
            "%s was formatted for other members than the configuration's nodes: check the "
            "configuration; it must list the founders until this node has seen a membership change",
            config->data_dir);
        return LEAT_ECONFIG;
    }
    return LEAT_OK;
}

/* The peers must be known before the logs' cores begin. */
static void boot_peers(struct node_worker *worker)
{
    uint32_t level = leat_storage_founding_level(worker->env.storage);
    worker->peers.founding_level = level < LEAT_FEATURE_LEVEL_MAX ? level : LEAT_FEATURE_LEVEL_MAX;
    if (worker->env.number == 0) {
        catalogue_changed(&worker->catalogue);
        expulsion_load(worker);
    }
    peers_follow_table(&worker->peers, &worker->catalogue.access->nodes, true);
    logs_follow_peers(&worker->logs);
}

/* `logs` is zeroed, with room for all of the storage's. */
static int boot_logs_into(struct node_worker *worker, struct node_log **logs, char *error,
                          unsigned error_bytes)
{
    struct leat_uuid boot;

    int rc = node_boot_id(&boot);
    if (rc != LEAT_OK)
        snprintf(error, error_bytes, "/proc/sys/kernel/random/boot_id cannot be read");
    uint32_t count = leat_storage_log_count(worker->env.storage);
    LEAT_ASSERT(count <= NODE_LOGS_MAX);
    for (uint32_t i = 0; i < count && rc == LEAT_OK; i++)
        rc = log_boot(worker, i, &boot, &logs[i], error, error_bytes);
    for (uint32_t i = 0; i < count && rc == LEAT_OK; i++)
        rc = logs[i]->id == 0 ? boot_check_founders(worker, logs[i], error, error_bytes) : LEAT_OK;
    if (rc == LEAT_OK) {
        rc = leat_storage_commit_begin(worker->env.storage, &worker->env.incarnation);
        if (rc != LEAT_OK)
            snprintf(error, error_bytes, "worker %u: %s", worker->env.number,
                     rc == LEAT_ECORRUPT
                         ? "its directory and worker 0's are from different copies of the node"
                         : leat_storage_fence_reason(worker->env.storage));
    }
    worker->env.now_ns = leat_clock_monotonic_ns(); /* what was read took its time */
    if (rc == LEAT_OK)
        boot_peers(worker);
    for (uint32_t i = 0; i < count; i++) {
        if (rc != LEAT_OK) {
            log_free(logs[i]);
            continue;
        }
        log_boot_serve(logs[i]);
    }
    return rc;
}

static int boot_logs(struct node_worker *worker, char *error, unsigned error_bytes)
{
    struct node_log **logs = calloc(leat_storage_log_count(worker->env.storage) + 1, sizeof(*logs));
    int rc = logs ? boot_logs_into(worker, logs, error, error_bytes) : LEAT_ENOMEM;
    free(logs);
    return rc;
}

struct node_worker *worker_new(void)
{
    return leat_pages_map(sizeof(struct node_worker));
}

static int boot_memory(struct node_worker *worker)
{
    worker->logs.base_scratch = aligned_alloc(64, (LEAT_BASE_PAYLOAD_BYTES_MAX + 63) & ~63ul);
    worker->logs.catchup = leat_pages_map(NODE_CATCHUPS_MAX * NODE_CATCHUP_BYTES);
    worker->logs.retention.block = aligned_alloc(LEAT_BLOCK_BYTES, NODE_BASE_BLOCKS_BYTES);
    worker->clients.all = leat_pages_map(NODE_CLIENTS_MAX * sizeof(worker->clients.all[0]));
    worker->peers.sets = leat_pages_map(LEAT_PORT_PEERS_MAX * sizeof(worker->peers.sets[0]));
    worker->txns.fetch.buffer = leat_pages_map(TXN_FETCH_BYTES);
    if (!worker->peers.sets || !worker->txns.fetch.buffer || !worker->logs.base_scratch ||
        !worker->logs.catchup || !worker->logs.retention.block || !worker->clients.all)
        return LEAT_ENOMEM;
    struct transport_memory *links = leat_pages_map(sizeof(*links));
    if (!links)
        return LEAT_ENOMEM;
    transport_open(&worker->peers, links);
    for (unsigned i = 0; i < NODE_REASSEMBLY_MAX; i++) {
        worker->clients.reassembly.all[i].memory = leat_pages_map(sizeof(struct reassembly_memory));
        if (!worker->clients.reassembly.all[i].memory)
            return LEAT_ENOMEM;
    }
    if (worker->env.keyring) {
        worker->peers.sealer = leat_pages_map(sizeof(struct sealer));
        if (!worker->peers.sealer)
            return LEAT_ENOMEM;
        worker->peers.sealer->keyring = worker->env.keyring;
    }
    if (worker->env.number != 0)
        return LEAT_OK;
    worker->catalogue.committed = leat_pages_map(sizeof(*worker->catalogue.committed));
    worker->catalogue.tail = leat_pages_map(sizeof(*worker->catalogue.tail));
    worker->catalogue.forks = calloc(1, sizeof(*worker->catalogue.forks));
    worker->catalogue.tiered = leat_pages_map(LEAT_LOGS_MAX * sizeof(*worker->catalogue.tiered));
    worker->requests.admin = leat_pages_map(sizeof(*worker->requests.admin));
    worker->catalogue.access = leat_pages_map(sizeof(*worker->catalogue.access));
    worker->logs.usage = leat_pages_map(sizeof(*worker->logs.usage));
    worker->env.lineage = calloc(1, sizeof(*worker->env.lineage));
    return worker->catalogue.committed && worker->catalogue.tail && worker->requests.admin &&
                   worker->catalogue.tiered && worker->catalogue.access && worker->logs.usage &&
                   worker->env.lineage && worker->catalogue.forks
               ? LEAT_OK
               : LEAT_ENOMEM;
}

void worker_port_config(const struct leat_config *config, uint32_t number,
                        struct leat_port_config *ret_port)
{
    port_config_own(config, ret_port);
    ret_port->worker = (uint16_t)number;
    for (uint32_t i = 0; i < config->node_count; i++) {
        const struct leat_config_node *node = &config->nodes[i];
        if (node->id == config->node_id) {
            ret_port->ipv4 = node->ipv4;
            ret_port->host = node->host[0] ? node->host : NULL;
            ret_port->udp_port_base = leat_config_node_port(config, i);
            continue;
        }
        peers_port_peer(config, i, &ret_port->peers[ret_port->peer_count++]);
    }
}

static int boot_port(struct node_worker *worker, char *error, unsigned error_bytes)
{
    const struct leat_config *config = worker->env.config;
    struct leat_port_config port;
    worker_port_config(config, worker->env.number, &port);
    if (worker->peers.sealer)
        port.flow_guard = seal_flow_guard(&worker->peers);
    peers_open(&worker->peers);
    if (config->net == LEAT_NET_MEMIF && config->memif_dir[0] != 0 &&
        !directory_make(config->memif_dir, DIRECTORY_OF_NODE)) {
        snprintf(error, error_bytes, "net.memif_dir: cannot create %.200s: %s", config->memif_dir,
                 strerror(errno));
        return LEAT_ESYSTEM;
    }
    return leat_port_open(&port, &worker->env.port, error, error_bytes);
}

static void boot_progress(void *context, const char *line)
{
    struct node_worker *worker = context;
    logger_line(worker->env.out, LEAT_LOG_INFO, "%s", line);
}

static int boot_storage(struct node_worker *worker, char *error, unsigned error_bytes)
{
    const struct leat_config *config = worker->env.config;
    struct leat_storage_config storage = {
        .directory = config->data_dir,
        .cluster = config->cluster,
        .node_id = config->node_id,
        .has_peers = config->node_count > 1,
        .worker = worker->env.number,
        .worker_count = config->worker_count,
        .io = config->io == LEAT_IO_URING     ? LEAT_DISK_URING
              : config->io == LEAT_IO_THREADS ? LEAT_DISK_THREADS
                                              : LEAT_DISK_AUTO,
        .polling = {config->poll_lcore >= 0, (uint32_t)config->poll_lcore},
        .writes_in_flight_max = config->writes_in_flight_max,
        .segments_ahead = config->segments_ahead,
        .is_paced = config->pace_ns != 0,
        .zero_segments = config->zero_segments,
        .witness_rounds = true,
        .scrub_bytes_per_s = config->scrub_bytes_per_s / config->worker_count,
        .lock_wait_ms = 10000,
        .progress = boot_progress,
        .progress_context = worker,
    };
    for (uint32_t i = 0; i < config->node_count && i < LEAT_MEMBERS_MAX; i++)
        storage.member_ids[storage.member_count++] = config->nodes[i].id;
    int rc = leat_storage_open(&storage, &worker->env.storage, error, error_bytes);
    if (rc != LEAT_OK)
        return rc;
    int reason = leat_storage_disk_choice(worker->env.storage).uring_errno;
    if (reason != 0)
        logger_line(worker->env.out, LEAT_LOG_INFO,
                    "worker %u: io_uring is not available (%s): using storage.io: threads, which "
                    "is as durable but may be slower",
                    worker->env.number, strerror(reason));
    worker->env.node = leat_storage_identity(worker->env.storage)->node;
    worker->env.cluster = leat_storage_identity(worker->env.storage)->cluster;
    return LEAT_OK;
}

static void boot_lineage(struct node_worker *worker)
{
    struct leat_node_lineage *lineage = worker->env.lineage;
    lineage->node = worker->env.node;
    lineage->recovery = worker->env.recovery ? recovery_id(worker->env.recovery) : 0;
    lineage->incarnation = worker->env.incarnation;
    lineage->worker_count = worker->env.config->worker_count;
    lineage->workers[worker->env.number] = *leat_storage_lineage(worker->env.storage);
}

int worker_boot(struct node_worker *worker, char *error, unsigned error_bytes)
{
    snprintf(error, error_bytes, "out of memory");
    worker_join_parts(worker);
    int rc = boot_memory(worker);
    worker->env.self =
        (uint8_t)leat_config_node_index(worker->env.config, worker->env.config->node_id);
    worker->env.now_ns = leat_clock_monotonic_ns();
    if (rc == LEAT_OK)
        rc = boot_storage(worker, error, error_bytes);
    if (rc == LEAT_OK)
        rc = trace_open(worker, error, error_bytes);
    if (rc == LEAT_OK)
        rc = boot_port(worker, error, error_bytes);
    if (rc == LEAT_OK)
        rc = boot_logs(worker, error, error_bytes);
    if (rc == LEAT_OK)
        boot_lineage(worker);
    worker->env.arena_budget_bytes =
        node_arena_budget(worker->env.config); /* its directory is there now */
    worker->started_ns = leat_clock_monotonic_ns();
    worker->logs.led_changed = true;
    return rc;
}

void worker_shut(struct node_worker *worker)
{
    for (unsigned i = 0; i < NODE_REASSEMBLY_MAX; i++)
        reassembly_free(&worker->clients.reassembly.all[i], worker->env.port);
    if (worker->env.port)
        leat_port_close(worker->env.port);
    if (worker->env.storage)
        leat_storage_close(worker->env.storage);
    for (uint32_t l = 0; l < worker->logs.count; l++)
        log_free(worker->logs.all[l]);
    pool_close(&worker->logs.pool);
    for (unsigned i = 0; i < NODE_REASSEMBLY_MAX; i++)
        leat_pages_unmap(worker->clients.reassembly.all[i].memory,
                         sizeof(struct reassembly_memory));
    leat_pages_unmap(worker->txns.fetch.buffer, TXN_FETCH_BYTES);
    leat_pages_unmap(worker->peers.sealer, sizeof(struct sealer));
    leat_pages_unmap(worker->peers.sets, LEAT_PORT_PEERS_MAX * sizeof(worker->peers.sets[0]));
    leat_pages_unmap(worker->peers.transport.memory, sizeof(struct transport_memory));
    trace_close(worker);
    free(worker->logs.base_scratch);
    leat_pages_unmap(worker->logs.catchup, NODE_CATCHUPS_MAX * NODE_CATCHUP_BYTES);
    free(worker->logs.retention.block);
    leat_pages_unmap(worker->clients.all, NODE_CLIENTS_MAX * sizeof(worker->clients.all[0]));
    if (worker->env.number == 0) {
        leat_pages_unmap(worker->catalogue.access, sizeof(*worker->catalogue.access));
        leat_pages_unmap(worker->logs.usage, sizeof(*worker->logs.usage));
        free(worker->env.lineage);
    }
    leat_pages_unmap(worker->catalogue.committed, sizeof(*worker->catalogue.committed));
    leat_pages_unmap(worker->catalogue.tail, sizeof(*worker->catalogue.tail));
    free(worker->catalogue.forks);
    leat_pages_unmap(worker->catalogue.tiered, LEAT_LOGS_MAX * sizeof(*worker->catalogue.tiered));
    leat_pages_unmap(worker->requests.admin, sizeof(*worker->requests.admin));
    leat_pages_unmap(worker, sizeof(*worker));
}
