/* SPDX-License-Identifier: Apache-2.0
 *
 * What the machine can do, by programs as small as possible: each limit is measured between or in
 * child processes (one EAL a process), with the waiting that suits it best.
 */
#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/layout/frame.h"
#include "base/histogram.h"
#include "bench.h"
#include "dataplane/clock.h"
#include "dataplane/port.h"
#include "leat/error.h"
#include "storage/probe.h"

#define LIMIT_SECONDS       0.6
#define ROUND_TRIPS_SECONDS 0.2 /* some 100,000 */
#define LIMIT_TIMEOUT_NS    10000000000u
#define PING_BYTES          64u

#define DISK_FILE_BYTES (16u << 20)
#define WIDE_FILE_BYTES (64u << 20)
#define DISK_READY_NS   60000000000u
#define WIDE_SECONDS    1.0
#define HICCUP_SECONDS  1.0
#define WIDE_IN_FLIGHT  32u
#define LARGE_BYTES     (1u << 20)
#define LARGE_IN_FLIGHT 4u

struct shared {
    struct leat_histogram histogram;
    struct leat_probe_result probes[BENCH_NODES_MAX];
    _Alignas(64) uint64_t ping;
    _Alignas(64) uint64_t pong;
    _Alignas(64) uint32_t ready;
    _Alignas(64) uint32_t stop;
    uint32_t told; /* why it failed */
    /* writes that begin together */
    _Alignas(64) uint32_t arrived; /* since the beginning */
    uint32_t round;                /* that has begun; counts from 1 */
    uint32_t ended;                /* of its writes */
    uint64_t round_ns;
};

static struct shared *shared_make(void)
{
    void *map = mmap(NULL, sizeof(struct shared), PROT_READ | PROT_WRITE,
                     MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    return map == MAP_FAILED ? NULL : map;
}

/* Waits for children; kills the rest when one fails. Returns 0 when all exited with 0. */
static int children_wait(const pid_t *pids, unsigned count)
{
    int failed = 0;
    for (unsigned i = 0; i < count; i++) {
        if (failed || bench_interrupted)
            kill(pids[i], SIGKILL);
        failed |= child_wait(pids[i]) != 0;
    }
    return failed;
}

/* One line, by whoever fails first: what harms one writer mostly harms all. */
__attribute__((format(printf, 2, 3))) static void tell_failure(struct shared *shared,
                                                               const char *format, ...)
{
    char why[BENCH_PATH_BYTES + 256];
    va_list arguments;
    if (bench_interrupted || __atomic_exchange_n(&shared->told, 1, __ATOMIC_RELAXED))
        return;
    va_start(arguments, format);
    vsnprintf(why, sizeof(why), format, arguments);
    va_end(arguments);
    fprintf(stderr,
            "logbench: the machine's limits could not be measured (--no-limits leaves them out): "
            "%s\n",
            why);
}

typedef int child_body(struct shared *shared, unsigned index, const void *context);

static int children_run(unsigned count, bool pinned, child_body *body, struct shared *shared,
                        const void *context)
{
    pid_t pids[BENCH_NODES_MAX];
    memset(shared, 0, sizeof(*shared));
    fflush(NULL);
    for (unsigned i = 0; i < count; i++) {
        pids[i] = launch_fork(SIGKILL);
        if (pids[i] == 0 && pinned)
            place_pin_this_thread(place_spread(i));
        if (pids[i] == 0)
            _exit(body(shared, i, context));
        if (pids[i] < 0)
            return children_wait(pids, i) + 1;
    }
    return children_wait(pids, count) + (bench_interrupted != 0);
}

/* Best p50 of all variants: the machine's limit is what it can do when asked well. */
static void keep_best(const struct leat_histogram *histogram, uint64_t *p50, uint64_t *p99)
{
    uint64_t middle = leat_histogram_at(histogram, 0.5);
    if (histogram->count > 0 && (*p50 == 0 || middle < *p50)) {
        *p50 = middle;
        *p99 = leat_histogram_at(histogram, 0.99);
    }
}

static void relax(bool yields)
{
    if (yields)
        sched_yield();
    else
        __builtin_ia32_pause();
}

/* ---- shared words ---- */

static int shm_child(struct shared *shared, unsigned index, const void *context)
{
    bool yields = *(const bool *)context;
    uint64_t end = leat_clock_monotonic_ns() + (uint64_t)(ROUND_TRIPS_SECONDS * 1e9);
    for (uint64_t n = 1;; n++) {
        uint64_t begin = leat_clock_monotonic_ns();
        uint64_t *mine = index == 0 ? &shared->ping : &shared->pong;
        uint64_t *other = index == 0 ? &shared->pong : &shared->ping;
        if (index == 0)
            __atomic_store_n(mine, n, __ATOMIC_RELEASE);
        while (__atomic_load_n(other, __ATOMIC_ACQUIRE) != n) {
            if (__atomic_load_n(&shared->stop, __ATOMIC_RELAXED))
                return 0;
            relax(yields);
        }
        if (index == 1)
            __atomic_store_n(mine, n, __ATOMIC_RELEASE);
        else
            leat_histogram_record(&shared->histogram, leat_clock_monotonic_ns() - begin);
        if (index == 0 && begin >= end) {
            __atomic_store_n(&shared->stop, 1, __ATOMIC_RELAXED);
            return 0;
        }
    }
}

/* ---- the raw port pair ---- */

struct net_context {
    char directory[BENCH_PATH_BYTES];
    bool yields;
};

static int net_open(struct shared *shared, unsigned index, const struct net_context *net,
                    struct leat_port **port)
{
    char error[256];
    struct leat_dataplane_config dataplane = {.memory_mib = 32};
    struct leat_port_config config = {
        .kind = LEAT_PORT_MEMIF,
        .node_id = index + 1,
        .ipv4 = 0x0a4d0001 + index,
        .udp_port_base = 7400,
        .mtu_bytes = 1500,
        .peer_count = 1,
        .memif_dir = net->directory,
        .peers = {{.node_id = 2 - index, .ipv4 = 0x0a4d0002 - index}},
    };
    int rc = leat_dataplane_start(&dataplane, error, sizeof(error));
    if (rc == LEAT_OK)
        rc = leat_port_open(&config, port, error, sizeof(error));
    if (rc != LEAT_OK)
        tell_failure(shared, "the port pair: %s", error);
    return rc;
}

/* Returns true when a ping (or pong) was there; it is given back. */
static bool net_receive(struct leat_port *port, uint64_t *ret_number)
{
    struct leat_packet packets[LEAT_PORT_BURST_MAX];
    unsigned count =
        leat_port_receive(port, leat_clock_monotonic_ns(), packets, LEAT_PORT_BURST_MAX);
    if (count > 0)
        memcpy(ret_number, packets[count - 1].data, sizeof(*ret_number));
    leat_port_release(port, packets, count);
    return count > 0;
}

static void net_send(struct leat_port *port, uint64_t number)
{
    uint8_t bytes[PING_BYTES] = {0};
    memcpy(bytes, &number, sizeof(number));
    leat_port_send(port, 0, 0, bytes, sizeof(bytes), NULL, 0, LEAT_PORT_NO_ARENA, 0);
    leat_port_flush(port);
}

static int net_ping(struct shared *shared, struct leat_port *port, bool yields)
{
    uint64_t started = leat_clock_monotonic_ns(), measured = 0, number = 0;
    for (uint64_t n = 1;; n++) {
        uint64_t begin = leat_clock_monotonic_ns();
        if (begin - started > LIMIT_TIMEOUT_NS) {
            tell_failure(shared, "the port pair: no answer within %u s",
                         (unsigned)(LIMIT_TIMEOUT_NS / 1000000000u));
            return 1;
        }
        if (measured != 0 && begin - measured > (uint64_t)(ROUND_TRIPS_SECONDS * 1e9))
            return 0;
        net_send(port, n);
        while (number != n) {
            relax(yields);
            if (!net_receive(port, &number) &&
                leat_clock_monotonic_ns() - begin > 50000000u) /* lost, or no link yet */
                break;
        }
        if (number != n)
            continue;
        if (measured == 0)
            measured = leat_clock_monotonic_ns();
        else
            leat_histogram_record(&shared->histogram, leat_clock_monotonic_ns() - begin);
    }
}

static int net_child(struct shared *shared, unsigned index, const void *context)
{
    const struct net_context *net = context;
    struct leat_port *port;
    uint64_t number;
    if (net_open(shared, index, net, &port) != LEAT_OK) {
        __atomic_store_n(&shared->stop, 1, __ATOMIC_RELEASE);
        return 1;
    }
    int failed = 0;
    if (index == 0) {
        failed = net_ping(shared, port, net->yields);
        __atomic_store_n(&shared->stop, 1, __ATOMIC_RELEASE);
    }
    while (index == 1 && !__atomic_load_n(&shared->stop, __ATOMIC_ACQUIRE)) {
        if (net_receive(port, &number))
            net_send(port, number);
        else
            relax(net->yields);
    }
    leat_port_close(port);
    leat_dataplane_stop();
    return failed;
}

static int limit_net(struct shared *shared, const char *directory, struct bench_limits *limits)
{
    struct net_context net;
    snprintf(net.directory, sizeof(net.directory), "%.200s/limit-memif", directory);
    if (mkdir(net.directory, 0700) != 0) {
        tell_failure(shared, "%s: %s", net.directory, strerror(errno));
        return 1;
    }
    int failed = 0;
    for (int yields = 0; yields < 2 && !failed; yields++) {
        net.yields = yields;
        failed = children_run(2, true, net_child, shared, &net);
        keep_best(&shared->histogram, &limits->net_rtt_ns_p50, &limits->net_rtt_ns_p99);
    }
    rmdir(net.directory);
    return failed;
}

/* ---- the durable write ---- */

struct disk_context {
    const char *directory;
    struct leat_probe probe;
    unsigned processes;
    unsigned writers; /* 0: as the probe says; else so many writes in flight, over all processes */
    bool together; /* each write of one begins with one of each other: an append's on all nodes */
};

struct disk_start {
    struct shared *shared;
    unsigned processes;
    uint32_t round; /* of this writer's last write; 0: none */
    bool yields;
};

/* Until all have prepared their files: what is measured beside others is beside all of them. */
static void disk_wait_for_all(void *context)
{
    const struct disk_start *start = context;
    uint64_t end_ns = leat_clock_monotonic_ns() + DISK_READY_NS;
    __atomic_add_fetch(&start->shared->ready, 1, __ATOMIC_ACQ_REL);
    while (__atomic_load_n(&start->shared->ready, __ATOMIC_ACQUIRE) < start->processes &&
           leat_clock_monotonic_ns() < end_ns)
        usleep(100);
}

/* Whoever completes a majority takes the time; the last to come begins the next round. */
static void disk_begin_together(void *context)
{
    struct disk_start *start = context;
    struct shared *shared = start->shared;
    uint64_t now_ns = leat_clock_monotonic_ns();
    if (start->round > 0 &&
        __atomic_add_fetch(&shared->ended, 1, __ATOMIC_ACQ_REL) == start->processes / 2 + 1)
        leat_histogram_record(&shared->histogram, now_ns - shared->round_ns);
    start->round++;
    if (__atomic_add_fetch(&shared->arrived, 1, __ATOMIC_ACQ_REL) ==
        start->processes * start->round) {
        shared->ended = 0;
        shared->round_ns = leat_clock_monotonic_ns();
        __atomic_store_n(&shared->round, start->round, __ATOMIC_RELEASE);
    }
    while (__atomic_load_n(&shared->round, __ATOMIC_ACQUIRE) < start->round &&
           !__atomic_load_n(&shared->stop, __ATOMIC_RELAXED)) /* one has left: there are no more */
        relax(start->yields);
}

static int disk_child(struct shared *shared, unsigned index, const void *context)
{
    const struct disk_context *disk = context;
    struct disk_start start = {shared, disk->processes, 0, disk->probe.wait != LEAT_PROBE_SPIN};
    struct leat_probe probe = disk->probe;
    char path[BENCH_PATH_BYTES + 32];
    snprintf(path, sizeof(path), "%s/limit-disk-%u", disk->directory, index);
    if (disk->writers > 0)
        probe.in_flight = (disk->writers + index) / disk->processes;
    probe.prepared = disk_wait_for_all;
    probe.starts = disk->together ? disk_begin_together : NULL;
    probe.context = &start;
    int rc = leat_disk_probe(path, &probe, &shared->probes[index]);
    __atomic_store_n(&shared->stop, 1, __ATOMIC_RELAXED);
    if (rc != LEAT_OK)
        tell_failure(shared, "%s: %s: %s", path, leat_error_text(rc), strerror(errno));
    return rc != LEAT_OK;
}

/* One way to wait, pinned and not. `together`: what is measured is how long a majority of the
 * writes that begin at once takes. */
static int limit_disk_by(struct shared *shared, struct disk_context disk, enum leat_probe_wait wait,
                         uint64_t *p50, uint64_t *p99)
{
    disk.probe = (struct leat_probe){.wait = wait,
                                     .block_bytes = LEAT_BLOCK_BYTES,
                                     .file_bytes = DISK_FILE_BYTES,
                                     .seconds = LIMIT_SECONDS};
    int failed = 0;
    for (int pinned = 0; pinned < 2 && !failed; pinned++) {
        failed = children_run(disk.processes, pinned, disk_child, shared, &disk);
        for (unsigned i = 0; i < disk.processes && !disk.together; i++)
            leat_histogram_add(&shared->histogram, &shared->probes[i].latency);
        keep_best(&shared->histogram, p50, p99);
    }
    return failed;
}

/* The best of yielding, blocking and spinning. Of more spinning processes than cores some stand for
 * whole slices of the scheduler, and the others have the disk to themselves: so one on each core
 * keeps the writes of several in flight (ADR 0097). */
static int limit_disk(struct shared *shared, const char *directory, unsigned writers, bool together,
                      uint64_t *p50, uint64_t *p99)
{
    struct disk_context disk = {
        .directory = directory, .processes = writers, .writers = writers, .together = together};
    if (limit_disk_by(shared, disk, LEAT_PROBE_YIELD, p50, p99) ||
        limit_disk_by(shared, disk, LEAT_PROBE_BLOCK, p50, p99))
        return 1;
    if (writers > place_cores())
        disk.processes = place_cores();
    if (together && disk.processes < writers)
        return 0; /* to begin together each needs a process */
    return limit_disk_by(shared, disk, LEAT_PROBE_SPIN, p50, p99);
}

/* A spinning process for each writer, though there are fewer cores. */
static int limit_disk_crowded(struct shared *shared, const char *directory, unsigned writers,
                              uint64_t *p50)
{
    struct disk_context disk = {.directory = directory, .processes = writers, .writers = writers};
    uint64_t p99;
    return writers > place_cores() && limit_disk_by(shared, disk, LEAT_PROBE_SPIN, p50, &p99);
}

/* ---- how many bytes a second ---- */

static int limit_wide(struct shared *shared, const char *directory, unsigned processes,
                      uint32_t block_bytes, bool reads, double *ret_bytes_per_second)
{
    bool large = block_bytes == LARGE_BYTES;
    struct disk_context disk = {.directory = directory,
                                .processes = processes,
                                .probe = {.wait = LEAT_PROBE_BLOCK,
                                          .block_bytes = block_bytes,
                                          .in_flight = large ? LARGE_IN_FLIGHT : WIDE_IN_FLIGHT,
                                          .file_bytes = WIDE_FILE_BYTES,
                                          .reads = reads,
                                          .seconds = WIDE_SECONDS}};
    int failed = children_run(processes, false, disk_child, shared, &disk);
    *ret_bytes_per_second = 0;
    for (unsigned i = 0; i < processes; i++)
        *ret_bytes_per_second += shared->probes[i].bytes_per_second;
    return failed;
}

/* Blocks of the records' size, as far as a disk takes such; and of 1 MiB. */
static int limit_bandwidth(const struct bench_options *options, struct shared *shared,
                           const char *directory, unsigned writers, struct bench_limits *limits)
{
    uint32_t block = (options->size_bytes + LEAT_BLOCK_BYTES - 1) & ~(LEAT_BLOCK_BYTES - 1);
    block = block == 0 ? LEAT_BLOCK_BYTES : block;
    limits->disk_block_bytes = block;
    progress(options, "limits: %u writers of %u KiB, of 1 MiB, one reader", writers, block / 1024);
    return limit_wide(shared, directory, writers, block, false, &limits->disk_write_bytes_s) ||
           limit_wide(shared, directory, writers, LARGE_BYTES, false,
                      &limits->disk_write_large_bytes_s) ||
           limit_wide(shared, directory, 1, LARGE_BYTES, true, &limits->disk_read_bytes_s);
}

/* ---- who takes the core ---- */

static int hiccup_child(struct shared *shared, unsigned index, const void *context)
{
    (void)index, (void)context;
    uint64_t last_ns = leat_clock_monotonic_ns(),
             end_ns = last_ns + (uint64_t)(HICCUP_SECONDS * 1e9);
    while (last_ns < end_ns) {
        uint64_t now_ns = leat_clock_monotonic_ns();
        leat_histogram_record(&shared->histogram, now_ns - last_ns);
        last_ns = now_ns;
    }
    return 0;
}

static int limit_hiccup(const struct bench_options *options, struct shared *shared,
                        struct bench_limits *limits)
{
    progress(options, "limits: a thread that spins");
    int failed = children_run(1, true, hiccup_child, shared, NULL);
    limits->hiccup_ns_max = shared->histogram.max_ns;
    return failed;
}

static int limit_words(const struct bench_options *options, struct shared *shared,
                       struct bench_limits *limits)
{
    int failed = 0;
    for (int yields = 0; yields < 2 && !failed; yields++) {
        bool flag = yields;
        progress(options, "limits: shared words");
        failed = children_run(2, true, shm_child, shared, &flag);
        keep_best(&shared->histogram, &limits->shm_rtt_ns_p50, &limits->shm_rtt_ns_p99);
    }
    return failed;
}

static int limit_writes(const struct bench_options *options, struct shared *shared,
                        const char *directory, unsigned writers, struct bench_limits *limits)
{
    progress(options, "limits: durable write, one writer");
    int failed =
        limit_disk(shared, directory, 1, false, &limits->disk_ns_p50, &limits->disk_ns_p99);
    progress(options, "limits: durable write, %u writers", writers);
    failed = failed || limit_disk(shared, directory, writers, false, &limits->disk_shared_ns_p50,
                                  &limits->disk_shared_ns_p99);
    failed = failed || limit_disk_crowded(shared, directory, writers, &limits->disk_crowded_ns_p50);
    progress(options, "limits: durable write, %u writers that begin together", writers);
    return failed || limit_disk(shared, directory, writers, true, &limits->disk_majority_ns_p50,
                                &limits->disk_majority_ns_p99);
}

/* The nodes of a deployed cluster have a disk each. */
int limits_measure(const struct bench_options *options, unsigned which, struct bench_limits *limits)
{
    char directory[BENCH_PATH_BYTES];
    unsigned writers = options->attach ? 1 : options->nodes ? options->nodes : 3;
    struct shared *shared = shared_make();
    *limits = (struct bench_limits){.writers = writers};
    if (refuse_tmpfs(options))
        return 1;
    if (!shared)
        fprintf(stderr, "logbench: no memory to measure the machine's limits\n");
    int lock = shared ? scratch_make(options, directory) : -1;
    if (lock < 0)
        return 1;
    int failed = limit_words(options, shared, limits);
    if ((which & BENCH_LIMIT_NET) && strcmp(options->net, "memif") == 0 && !failed) {
        progress(options, "limits: raw port pair");
        failed = limit_net(shared, directory, limits);
    }
    if ((which & BENCH_LIMIT_WRITE) && !failed)
        failed = limit_writes(options, shared, directory, writers, limits);
    if ((which & BENCH_LIMIT_BANDWIDTH) && !failed)
        failed = limit_bandwidth(options, shared, directory, writers, limits);
    if ((which & BENCH_LIMIT_HICCUP) && !failed)
        failed = limit_hiccup(options, shared, limits);
    scratch_remove(directory, lock); /* also what an interrupted child left */
    if (failed)
        tell_failure(shared, "a process that measures them ended early");
    munmap(shared, sizeof(*shared));
    return failed;
}
