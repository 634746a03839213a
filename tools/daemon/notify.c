/* SPDX-License-Identifier: Apache-2.0
 *
 * Tells systemd that the node is ready once every worker answers, and serves the watchdog for as
 * long as they do. Readiness does not wait for a leader: the first node of a cluster has none.
 */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <systemd/sd-daemon.h>

#include "daemon.h"
#include "leat/leat.h"

#define STARTING_US    50000u /* between questions to a node that is not ready */
#define PINGS_IN_LIMIT 4u

static struct {
    const struct leat_config *config;
    uint64_t watchdog_us; /* 0: off */
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool runs, stops;
} notifier = {.lock = PTHREAD_MUTEX_INITIALIZER, .wake = PTHREAD_COND_INITIALIZER};

/* The status of log N is a question to worker N, whether or not that log exists. */
static bool workers_answer(void)
{
    int rc = LEAT_OK;
    for (uint32_t worker = 0; worker < notifier.config->worker_count && rc == LEAT_OK; worker++) {
        char *text = NULL;
        rc = leat_status_log(notifier.config->socket, worker, &text);
        free(text);
    }
    return rc == LEAT_OK;
}

/* False: the thread is to end. */
static bool rest(uint64_t us)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    uint64_t ns = (uint64_t)until.tv_nsec + us * 1000;
    until.tv_sec += (time_t)(ns / 1000000000);
    until.tv_nsec = (long)(ns % 1000000000);
    pthread_mutex_lock(&notifier.lock);
    while (!notifier.stops &&
           pthread_cond_clockwait(&notifier.wake, &notifier.lock, CLOCK_MONOTONIC, &until) == 0)
        continue;
    bool goes_on = !notifier.stops;
    pthread_mutex_unlock(&notifier.lock);
    return goes_on;
}

/* sd_notify() reads the environment, which the node changes while it starts DPDK. That is over when
 * the node answers. */
static void *notify_main(void *context)
{
    (void)context;
    do {
        if (!rest(STARTING_US))
            return NULL;
    } while (!workers_answer());
    (void)sd_notifyf(0, "READY=1\nSTATUS=node %u is running", notifier.config->node_id);
    while (notifier.watchdog_us != 0 && rest(notifier.watchdog_us / PINGS_IN_LIMIT)) {
        if (workers_answer())
            (void)sd_notify(0, "WATCHDOG=1");
    }
    return NULL;
}

bool notify_start(const struct leat_config *config)
{
    if (!getenv("NOTIFY_SOCKET"))
        return true;
    notifier.config = config;
    if (sd_watchdog_enabled(0, &notifier.watchdog_us) <= 0)
        notifier.watchdog_us = 0;
    int error = pthread_create(&notifier.thread, NULL, notify_main, NULL);
    notifier.runs = error == 0;
    if (error != 0)
        (void)fprintf(stderr, "leatd: cannot start a thread: %s\n", strerror(error));
    return notifier.runs;
}

void notify_stop(void)
{
    if (!notifier.runs)
        return;
    pthread_mutex_lock(&notifier.lock);
    notifier.stops = true;
    pthread_cond_signal(&notifier.wake);
    pthread_mutex_unlock(&notifier.lock);
    pthread_join(notifier.thread, NULL);
}
