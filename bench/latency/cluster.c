/* SPDX-License-Identifier: Apache-2.0
 *
 * The nodes: their configuration, their start, and their passes between the measurements. Each has
 * its background threads, but its worker runs only when a thread of the benchmark steps it.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#include "base/layout/membership.h"
#include "latency.h"
#include "node/node.h"
#include "port_config.h"
#include "stepped.h"
#include "worker.h"

#define CLUSTER_ID  "3c1d7a52-90be-4e67-8f24-5b6a0c9d1e73"
#define NAP_NS      30000u /* leaves the core to the background threads */
#define PATIENCE_NS (60000 * MS)
#define FEW_LOGS    500u

static struct leat_config configs[NODES_MAX];
static struct node *nodes[NODES_MAX];
static unsigned node_count;
static char socket_path[PATH_BYTES + 16];

/* The profile `rack` with smaller files, and with election timeouts that suit a shared machine. */
static void write_config(const struct options *options, unsigned id, const char *path)
{
    FILE *file = fopen(path, "w");
    if (!file)
        fail("cannot create %s: %m", path);
    fprintf(file, "cluster: " CLUSTER_ID "\nnode: %u\nprofile: rack\nnodes:\n", id);
    for (unsigned other = 1; other <= node_count; other++)
        fprintf(file, "  - {id: %u, ip: 10.0.0.%u}\n", other, other);
    fprintf(file,
            "net: {kind: memif, memif_dir: memif, huge_pages: false}\n"
            "socket: %u.sock\n"
            "log: {file: %u.log, level: warning}\n"
            "storage: {data_dir: data%u, journal: %uMiB, segments_ahead: 1, zero_segments: false, "
            "scrub: 0}\n"
            "memory: {arena_dir: %s/%u}\n"
            "worker: {lcore: %d}\n"
            "placement: {balance_after: 0}\n"
            "default_log: {replicated: true, segment: 32MiB, arena: 64MiB, largest_entry: 256KiB}\n"
            "raft: {election_timeout: [400ms, 800ms], heartbeat: 1ms}\n",
            id, id, id, options->log_count > FEW_LOGS ? 512 : 32, options->memory_directory, id,
            options->cpus[1]);
    if (fclose(file) != 0)
        fail("cannot write %s: %m", path);
}

static void format_node(const struct options *options, unsigned node)
{
    char path[PATH_BYTES + 16], error[768] = "";
    struct leat_new_cluster founding = {0};
    snprintf(path, sizeof(path), "%s/%u.yaml", options->directory, node + 1);
    write_config(options, node + 1, path);
    must(leat_config_read(path, &configs[node], error, sizeof(error)), error);
    must(leat_node_format(&configs[node], founding, error, sizeof(error)), error);
}

static void start_dataplane(void)
{
    char error[512] = "";
    struct leat_dataplane_config dataplane;
    port_config_dataplane(&configs[LEADER], &dataplane);
    dataplane.memory_mib *= node_count;
    dataplane.spare_mib = 0;
    must(leat_dataplane_start(&dataplane, error, sizeof(error)), error);
}

void cluster_start(const struct options *options, unsigned count)
{
    node_count = count;
    snprintf(socket_path, sizeof(socket_path), "%s/1.sock", options->directory);
    for (unsigned node = 0; node < node_count; node++)
        format_node(options, node);
    start_dataplane();
    for (unsigned node = 0; node < node_count; node++) {
        must(node_start_stepped(&configs[node], &nodes[node]), "cannot start a node");
        journal_model(node, cluster_worker(node)->env.storage);
        if (node_count > 1)
            wire_open(node, cluster_worker(node)->env.port);
    }
    cluster_enter_thread();
    for (uint64_t end_ns = clock_now_ns() + PATIENCE_NS; !wire_is_up(); usleep(1000)) {
        if (clock_now_ns() > end_ns)
            fail("the memif links did not come up");
    }
    cluster_lead(0);
    cluster_lead(DEFAULT_LOG);
}

void cluster_enter_thread(void)
{
    leat_port_thread_begin(cluster_worker(LEADER)->env.port);
}

const char *cluster_socket(void)
{
    return socket_path;
}

struct node_worker *cluster_worker(unsigned node)
{
    return node_first_worker(nodes[node]);
}

const struct node_log *cluster_log(unsigned node, uint32_t log_id)
{
    const struct log_table *logs = &cluster_worker(node)->logs;
    for (uint32_t i = 0; i < logs->count; i++) {
        if (logs->all[i] && logs->all[i]->id == log_id)
            return logs->all[i];
    }
    return NULL;
}

UNCOUNTED unsigned cluster_step(unsigned node)
{
    return node_step(nodes[node]);
}

unsigned cluster_step_all(void)
{
    unsigned work = 0;
    clock_advance(FROZEN_PASS_NS);
    for (unsigned node = 0; node < node_count; node++) {
        work += cluster_step(node);
        must(cluster_worker(node)->fatal, "a node has stopped");
    }
    return work;
}

static void step_gently(void)
{
    users_serve();
    if (cluster_step_all() > 0)
        return;
    usleep(NAP_NS / 1000);
    clock_advance(NAP_NS);
}

void cluster_run(uint64_t duration_ns)
{
    for (uint64_t end_ns = clock_now_ns() + duration_ns; clock_now_ns() < end_ns;)
        step_gently();
}

struct job {
    void (*run)(void *);
    void *argument;
    bool is_frozen;
    atomic_bool is_done;
};

static void *job_run(void *context)
{
    struct job *job = context;
    if (job->is_frozen)
        clock_freeze();
    job->run(job->argument);
    job->is_done = true;
    return NULL;
}

void cluster_run_beside(void (*run)(void *), void *argument)
{
    struct job job = {.run = run, .argument = argument, .is_frozen = clock_is_frozen()};
    pthread_t thread;
    if (pthread_create(&thread, NULL, job_run, &job) != 0)
        fail("cannot start a thread");
    while (!job.is_done)
        step_gently();
    pthread_join(thread, NULL);
}

static bool leads(unsigned node, uint32_t log_id)
{
    const struct node_log *log = node < node_count ? cluster_log(node, log_id) : NULL;
    return log && log->core.role == LEAT_LEADER;
}

void cluster_lead(uint32_t log_id)
{
    for (uint64_t end_ns = clock_now_ns() + PATIENCE_NS; !leads(LEADER, log_id);) {
        if (clock_now_ns() > end_ns)
            fail("node 1 did not become the leader of log %u", log_id);
        if (leads(FOLLOWER, log_id) || leads(SECOND_FOLLOWER, log_id))
            users_transfer(log_id);
        cluster_run(10 * MS);
    }
}
