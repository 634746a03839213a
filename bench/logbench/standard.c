/* SPDX-License-Identifier: Apache-2.0
 *
 * logbench report: the standard set of loads against a deployed cluster. The set is fixed, so that
 * the pages of different clusters can be compared. It uses a log of its own, which the attached
 * node leads, and deletes it afterwards.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "leat/leat.h"
#include "parts.h"
#include "standard.h"

#define SETUP_NS        60000000000u
#define SETUP_STEP_US   20000u
#define RETENTION_BYTES (1ull << 30)

static const struct point {
    uint32_t size_bytes, in_flight, rate;
} points[] = {
    {64, 1, 0},     {64, 64, 0},        {64, 4096, 0},       {1024, 4096, 0},
    {65536, 64, 0}, {288, 4096, 10000}, {288, 4096, 100000}, {288, 4096, 500000},
};

static int fail(const char *what, int rc, const char *why)
{
    (void)fprintf(stderr, "logbench: %s: %s%s%s\n", what, leat_error_text(rc), why[0] ? ": " : "",
                  why);
    return 1;
}

static uint32_t own_node(const char *socket)
{
    cJSON *status;
    (void)leat_json_ask(leat_status, socket, &status);
    uint32_t id = (uint32_t)leat_json_number(status, "node");
    cJSON_Delete(status);
    return id;
}

/* Leader balancing may have moved the leadership since the last point. */
static int log_lead_here(const char *socket, uint32_t log)
{
    struct leat_options attach = {.socket = socket};
    struct leat_client *client = NULL;
    struct leat_log_info info = {.leader_node = 0};
    char why[256] = "";
    uint32_t node = own_node(socket);
    uint64_t end_ns = leat_clock_monotonic_ns() + SETUP_NS;
    int rc = leat_attach(&attach, &client);
    while (client && rc != LEAT_EINVAL && !bench_interrupted &&
           leat_clock_monotonic_ns() < end_ns) {
        rc = leat_log_info(client, log, &info);
        if (rc == LEAT_OK && info.leader_node == node)
            break;
        if (rc == LEAT_OK && info.leader_node != 0)
            rc = leat_transfer(socket, log, node, why, sizeof(why));
        usleep(SETUP_STEP_US);
    }
    leat_detach(client);
    if (node != 0 && info.leader_node == node)
        return 0;
    return fail("this node cannot lead the benchmark's log; run on a node that has a replica",
                rc == LEAT_OK ? LEAT_EDEADLINE : rc, why);
}

static int points_run(const struct bench_options *options, struct bench_cluster *cluster,
                      const struct bench_limits *limits)
{
    const size_t count = sizeof(points) / sizeof(points[0]);
    struct bench_options run = *options;
    int failed = 0;
    for (size_t i = 0; i < 2 * count && !failed; i++) {
        static struct bench_result result;
        run.replicated = i >= count;
        run.size_bytes = points[i % count].size_bytes;
        run.in_flight = points[i % count].in_flight;
        run.rate = points[i % count].rate;
        if (log_lead_here(options->attach, cluster->log_ids[0]))
            return 1;
        failed = load_run_patiently(&run, cluster, &result) || bench_interrupted ||
                 !report_point(&run, limits, &result);
        free(result.timeline);
        result.timeline = NULL;
    }
    return failed;
}

int standard_run(const struct bench_options *options, struct bench_cluster *cluster,
                 const struct bench_limits *limits)
{
    struct leat_log_entry settings = {.retention_bytes = RETENTION_BYTES, .accepts_replicated = 1};
    char why[256] = "";
    uint32_t log = 0;
    (void)snprintf(settings.name, sizeof(settings.name), "logbench-%d", (int)getpid());
    int rc = leat_log_create(options->attach, &settings, SETUP_NS, &log, why, sizeof(why));
    if (rc != LEAT_OK)
        return fail("cannot create the benchmark's log", rc, why);
    cluster->log_ids = &log;
    int failed = points_run(options, cluster, limits);
    cluster->log_ids = NULL;
    rc = leat_log_delete(options->attach, log, why, sizeof(why));
    if (rc != LEAT_OK)
        (void)fprintf(stderr, "logbench: log %s is left: delete it with leat log rm (%s)\n",
                      settings.name, leat_error_text(rc));
    return failed;
}
