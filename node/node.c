/* SPDX-License-Identifier: Apache-2.0
 *
 * A node's life: threads, signals, stopping. Worker 0 runs on the process' first thread, the others
 * on their own; beside them the control thread (control.c), the helper (helper.c), the lifecycle
 * thread (lifecycle.c) and a supervisor that waits for signals and leads the way out:
 *
 *   SERVING -> DRAINING (SIGTERM: no new appends, leadership handed over by every worker)
 *           -> CLOSING (no packets taken any more, the disks catch up: D = M) -> STOPPED
 *
 * Worker 0 moves the phase on; each worker says, one word each, how far it is.
 */
#include "node/node.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/assert.h"
#include "control.h"
#include "handshaker.h"
#include "lane.h"
#include "lifecycle.h"
#include "locality.h"
#include "open_files.h"
#include "port_config.h"
#include "recover.h"
#include "rejoin.h"
#include "report.h"
#include "stepped.h"

#define NODE_SLEEP_NS      50000u
#define NODE_SLEEP_LONGEST 4000000u /* or a quarter of the time between heartbeats */

/* ---- the supervisor ---- */

static void node_signals(sigset_t *set)
{
    sigemptyset(set);
    sigaddset(set, SIGTERM);
    sigaddset(set, SIGINT);
    sigaddset(set, SIGUSR1);
    struct sigaction hangup; /* one that nohup has us ignore would be waited for all the same */
    if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN)
        sigaddset(set, SIGHUP);
}

/* Waits for a signal; then closes the clients' connections, which needs the workers to be running
 * still. */
static void *node_supervise(void *context)
{
    struct node *node = context;
    sigset_t set;
    node_signals(&set);
    do
        sigwait(&set, &node->stop_signal);
    while (node->stop_signal == SIGHUP && logger_reopen(&node->out));
    atomic_store(&node->stop_wanted, true);
    node_wake_workers(node);
    while (atomic_load(&node->phase) < NODE_CLOSING) {
        struct timespec pause = {.tv_nsec = 1000000};
        nanosleep(&pause, NULL);
    }
    lifecycle_stop(node->lifecycle);
    node_control_stop(node->control);
    atomic_store(&node->control_gone, true);
    return NULL;
}

/* ---- starting and stopping ---- */

static void node_warn(void *context, const char *line)
{
    logger_line(context, LEAT_LOG_WARNING, "%s", line);
}

static int node_start_front(struct node *node)
{
    char error[512];
    struct node_commands *queues[LEAT_WORKERS_MAX];
    struct node_worker *workers[LEAT_WORKERS_MAX];
    uint32_t log_count = 0;
    for (uint32_t i = 0; i < node->lane_count; i++) {
        workers[i] = node->lanes[i].worker;
        for (uint32_t l = 0; l < workers[i]->logs.count; l++)
            log_count += workers[i]->logs.all[l] != NULL;
        queues[i] = &workers[i]->commands[NODE_QUEUE_CONTROL];
    }
    open_files_measure(node->config, log_count);
    int rc = node_control_start(node->config, &node->instance, queues, &node->control, error,
                                sizeof(error));
    if (rc != LEAT_OK) {
        logger_line(&node->out, LEAT_LOG_ERROR, "%s", error);
        return rc;
    }
    node_control_warn_by(node->control, node_warn, &node->out);
    node_control_audit_to(node->control, &node->out);
    return lifecycle_start(node->config, &node->out, workers,
                           &node->background[NODE_BACKGROUND_LIFECYCLE], &node->lifecycle);
}

static int node_start_threads(struct node *node)
{
    node->helper.count = node->lane_count;
    node->helper.pause = &node->background[NODE_BACKGROUND_STORAGE];
    for (uint32_t i = 0; i < node->lane_count; i++) {
        node->helper.storages[i] = node->lanes[i].worker->env.storage;
        node->helper.bells[i] = &node->lanes[i].sleep.bell;
    }
    if (handshaker_start(node->handshaker) != LEAT_OK || helper_start(&node->helper) != LEAT_OK ||
        pthread_create(&node->supervisor, NULL, node_supervise, node) != 0)
        return LEAT_ENOMEM;
    report_start(node->lanes[0].worker);
    node->out.starting = false;
    for (uint32_t i = 1; i < node->lane_count; i++) {
        if (pthread_create(&node->lanes[i].thread, NULL, lane_run, &node->lanes[i]) != 0)
            return LEAT_ENOMEM;
    }
    return LEAT_OK;
}

static int lane_stop_clean(const struct node_lane *lane)
{
    if (atomic_load(&lane->durable))
        return leat_storage_clean_stop(lane->worker->env.storage);
    logger_line(&lane->node->out, LEAT_LOG_WARNING,
                "worker %u: timed out writing the remaining data to disk",
                lane->worker->env.number);
    return LEAT_EDEADLINE;
}

static int node_stop_clean(struct node *node)
{
    int rc = LEAT_OK;
    for (uint32_t i = 1; i < node->lane_count; i++)
        pthread_join(node->lanes[i].thread, NULL);
    pthread_join(node->supervisor, NULL);
    helper_stop(&node->helper);
    for (uint32_t i = 0; i < node->lane_count; i++) {
        int one = lane_stop_clean(&node->lanes[i]);
        rc = rc == LEAT_OK ? one : rc;
    }
    logger_line(&node->out, LEAT_LOG_INFO, "stopped%s", rc == LEAT_OK ? "" : ", not clean");
    for (uint32_t i = 0; i < node->lane_count && rc == LEAT_OK; i++)
        rc = rejoin_prepare(node->lanes[i].worker);
    return rc == LEAT_OK && node->restarts && node->stop_signal == SIGUSR1 ? LEAT_NODE_RESTART : rc;
}

static int node_start(struct node *node)
{
    for (unsigned i = 0; i < NODE_BACKGROUND_THREADS && node->config->idle == LEAT_IDLE_BLOCK; i++)
        (void)node_pause_open_doorbell(&node->background[i]); /* without one the thread polls */
    int rc = pager_start(&node->pager);
    if (rc == LEAT_OK)
        rc = node_start_front(node);
    return rc == LEAT_OK ? node_start_threads(node) : rc;
}

static int node_serve(struct node *node)
{
    int rc = node_start(node);
    if (rc != LEAT_OK)
        return rc;
    lane_run(&node->lanes[0]);
    return atomic_load(&node->fatal) ? LEAT_EFENCED : node_stop_clean(node);
}

/* A queue to and from each worker before it. */
static int node_make_queues(struct node *node, uint32_t number)
{
    struct node_worker *worker = node->lanes[number].worker;
    for (uint32_t i = 0; i < number; i++) {
        struct node_worker *other = node->lanes[i].worker;
        struct handover_queue *queues = aligned_alloc(128, 2 * sizeof(*queues));
        if (!queues)
            return LEAT_ENOMEM;
        for (unsigned q = 0; q < 2; q++)
            queues[q].head = queues[q].tail = queues[q].notes.head = queues[q].notes.tail = 0;
        node->lanes[number].queues[i] = queues;
        worker->clients.outbox[i] = other->clients.inbox[number] = &queues[0];
        worker->clients.inbox[i] = other->clients.outbox[number] = &queues[1];
        worker->txns.outbox[i] = other->txns.inbox[number] = &queues[0].notes;
        worker->txns.inbox[i] = other->txns.outbox[number] = &queues[1].notes;
        node->lanes[number].sleep.others[i] = &node->lanes[i].sleep.bell;
        node->lanes[i].sleep.others[number] = &node->lanes[number].sleep.bell;
    }
    return LEAT_OK;
}

static uint32_t node_longest_sleep(const struct leat_config *config)
{
    uint64_t longest_ns = config->heartbeat_ns / 4;
    if (longest_ns > NODE_SLEEP_LONGEST)
        longest_ns = NODE_SLEEP_LONGEST;
    return longest_ns > NODE_SLEEP_NS ? (uint32_t)longest_ns : NODE_SLEEP_NS;
}

static int lane_without_memory(struct node *node, uint32_t number)
{
    logger_line(&node->out, LEAT_LOG_ERROR, "out of memory for worker %u", number);
    return LEAT_ENOMEM;
}

static int node_make_lane(struct node *node, uint32_t number)
{
    char error[512];
    struct node_lane *lane = &node->lanes[number];
    struct node_worker *worker = worker_new();
    if (!worker)
        return lane_without_memory(node, number);
    *lane = (struct node_lane){.node = node, .worker = worker};
    worker->env.number = number;
    worker->env.config = node->config;
    worker->env.out = &node->out;
    worker->env.pager = &node->pager;
    node->pager.queues[number].bell = &lane->sleep.bell;
    worker->env.keyring = handshaker_keyring(node->handshaker);
    if (worker->env.keyring)
        worker->env.keyring->workers[number].bell = &lane->sleep.bell;
    worker->env.instance = node->instance;
    worker->env.recovery = node->recovery;
    worker->env.recovery_is_new = node->recovery_is_new;
    worker->env.incarnation = number == 0 ? 0 : node->lanes[0].worker->env.incarnation;
    worker->catalogue.access = number == 0 ? NULL : node->lanes[0].worker->catalogue.access;
    worker->logs.usage = number == 0 ? NULL : node->lanes[0].worker->logs.usage;
    worker->env.lineage = number == 0 ? NULL : node->lanes[0].worker->env.lineage;
    worker->peers.standing = &node->lanes[0].worker->peers.own_standing;
    worker->peers.transport.port = &node->lanes[0].worker->peers.transport.own_port;
    if (node_make_queues(node, number) != LEAT_OK)
        return lane_without_memory(node, number);
    leat_idle_init(&lane->idle, node->config->idle, NODE_SLEEP_NS,
                   node_longest_sleep(node->config));
    node->lane_count = number + 1;
    int rc = worker_boot(worker, error, sizeof(error));
    if (rc == LEAT_OK && node->config->idle == LEAT_IDLE_BLOCK) {
        lane->sleep.background = node->background;
        rc = sleep_open(&lane->sleep, worker, &lane->idle);
        snprintf(error, sizeof(error), "worker %u cannot set up `idle: block`: %s", number,
                 rc == LEAT_ENOMEM ? "out of memory" : strerror(errno));
    }
    if (rc != LEAT_OK)
        logger_line(&node->out, LEAT_LOG_ERROR, "%s", error);
    return rc;
}

static int node_start_dataplane(struct node *node)
{
    char error[512];
    struct leat_dataplane_config dataplane;
    port_config_dataplane(node->config, &dataplane);
    int rc = leat_dataplane_start(&dataplane, error, sizeof(error));
    if (rc != LEAT_OK)
        logger_line(&node->out, LEAT_LOG_ERROR, "%s", error);
    return rc;
}

static int node_load_recovery(struct node *node)
{
    char error[512];
    int rc =
        recover_load(node->config, &node->recovery, &node->recovery_is_new, error, sizeof(error));
    if (rc != LEAT_OK)
        logger_line(&node->out, LEAT_LOG_ERROR, "%s", error);
    return rc == LEAT_OK ? rejoin_finish(node->config, &node->out) : rc;
}

static int node_consume_recovery(struct node *node)
{
    char error[512];
    int rc = recover_consume(node->config, error, sizeof(error));
    if (rc != LEAT_OK)
        logger_line(&node->out, LEAT_LOG_ERROR, "%s", error);
    else
        logger_line(&node->out, LEAT_LOG_WARNING,
                    "forced recovery by plan %08x: %u lost nodes are banned; acknowledged records "
                    "may be lost",
                    recovery_id(node->recovery), node->recovery->lost_count);
    return rc;
}

static int node_open_log(struct node *node)
{
    char error[LEAT_CONFIG_TEXT_BYTES + 128];
    int rc = logger_open(&node->out, node->config);
    if (rc == LEAT_OK && leat_spool_start(node->out.spool))
        return LEAT_OK;
    if (rc != LEAT_OK && node->out.has_file)
        (void)snprintf(error, sizeof(error), "log.file: cannot open %s: %s%s",
                       node->config->log_file, strerror(errno),
                       errno == ENOENT ? ": create its directory, or run 'leat format'" : "");
    else
        (void)snprintf(error, sizeof(error), "cannot start the log's thread: %s", strerror(errno));
    leat_stderr_say("leatd", error);
    return LEAT_ESYSTEM;
}

void leat_node_leave_lcores(const struct leat_config *config)
{
    cpu_set_t set;
    if (config->idle != LEAT_IDLE_SPIN || sched_getaffinity(0, sizeof(set), &set) != 0)
        return;
    for (uint32_t i = 0; i <= config->worker_count; i++) {
        int lcore = i < config->worker_count ? locality_lcore(config, i) : config->poll_lcore;
        if (lcore >= 0 && CPU_COUNT(&set) > 1)
            CPU_CLR((unsigned)lcore, &set);
    }
    (void)sched_setaffinity(0, sizeof(set), &set);
}

static int node_open(struct node *node, const struct leat_config *config)
{
    sigset_t set;
    node->config = config;
    int rc = node_open_log(node);
    if (rc != LEAT_OK)
        return rc;
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN); /* a write past a limit shall fail, and fence */
    node_signals(&set);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    rc = node_look_around(config, &node->out);
    if (rc == LEAT_OK)
        rc = node_load_recovery(node);
    if (rc == LEAT_OK)
        rc = leat_uuid_random(&node->instance);
    if (rc == LEAT_OK)
        rc = handshaker_open(config, &node->out, &node->handshaker);
    return rc;
}

static struct node *node_new(void)
{
    struct node *node = aligned_alloc(_Alignof(struct node), sizeof(*node));
    if (node)
        memset(node, 0, sizeof(*node));
    else
        leat_stderr_say("leatd", "out of memory");
    return node;
}

static int node_make_lanes(struct node *node)
{
    int rc = LEAT_OK;
    for (uint32_t i = 0; i < node->config->worker_count && rc == LEAT_OK; i++) {
        locality_enter(node->config, i);
        rc = node_make_lane(node, i);
        locality_leave();
    }
    return rc == LEAT_OK && node->recovery_is_new ? node_consume_recovery(node) : rc;
}

int node_start_stepped(const struct leat_config *config, struct node **ret_node)
{
    struct node *node = node_new();
    if (!node)
        return LEAT_ENOMEM;
    *ret_node = node;
    int rc = node_open(node, config);
    if (rc == LEAT_OK)
        rc = node_make_lanes(node);
    if (rc == LEAT_OK)
        rc = node_start(node);
    if (rc != LEAT_OK && node->out.spool)
        (void)leat_spool_drain(node->out.spool);
    return rc;
}

struct node_worker *node_first_worker(struct node *node)
{
    return node->lanes[0].worker;
}

unsigned node_step(struct node *node)
{
    return lane_step(&node->lanes[0]);
}

int leat_node_run(const struct leat_config *config)
{
    struct node *node = node_new();
    if (!node)
        return LEAT_ENOMEM;
    int rc = node_open(node, config);
    if (rc == LEAT_OK)
        rc = node_start_dataplane(node);
    if (rc != LEAT_OK) {
        logger_close(&node->out);
        return rc;
    }
    rc = node_make_lanes(node);
    if (rc == LEAT_OK)
        rc = node_serve(node);
    (void)leat_spool_drain(node->out.spool); /* the reason, whatever happens next */
    if (atomic_load(&node->fatal)) /* nothing is taken down: the caller ends the process at once */
        return LEAT_EFENCED;
    pager_stop(&node->pager);
    handshaker_close(node->handshaker);
    for (uint32_t i = node->lane_count; i-- > 0;) {
        sleep_close(&node->lanes[i].sleep);
        worker_shut(node->lanes[i].worker);
    }
    for (uint32_t i = 0; i < node->lane_count; i++)
        for (uint32_t before = 0; before < i; before++)
            free(node->lanes[i].queues[before]);
    lifecycle_free(node->lifecycle);
    for (unsigned i = 0; i < NODE_BACKGROUND_THREADS; i++)
        node_pause_close(&node->background[i]);
    leat_dataplane_stop();
    logger_close(&node->out);
    free(node->recovery);
    free(node);
    return rc;
}
