/* SPDX-License-Identifier: Apache-2.0
 *
 * logbench report: the standard set of loads against a deployed cluster. The set is fixed, so that
 * the pages of different clusters can be compared. It uses a log and then a service of its own,
 * which the attached node leads, and deletes each afterwards.
 */
#include "standard.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "call.h"
#include "echo.h"
#include "findings.h"
#include "leat/leat.h"
#include "parts.h"

struct point {
    uint32_t size_bytes, in_flight, rate;
};

static const struct point append_points[] = {
    {64, 1, 0},          {64, 64, 0},          {64, 4096, 0},      {1024, 4096, 0},
    {65536, 64, 0},      {288, 4096, 1000},    {288, 4096, 10000}, {288, 4096, 100000},
    {288, 4096, 500000}, {288, 4096, 1000000},
};

static const struct point call_points[] = {
    {64, 1, 0},          {64, 4096, 0},       {288, 4096, 1000},    {288, 4096, 10000},
    {288, 4096, 100000}, {288, 4096, 500000}, {288, 4096, 1000000},
};

static struct bench_options options_at(const struct bench_options *options, struct point point)
{
    struct bench_options run = *options;
    run.size_bytes = point.size_bytes;
    run.in_flight = point.in_flight;
    run.rate = point.rate;
    return run;
}

static void head_print(void)
{
    printf("%-17s %6s %9s %9s %9s", "", "bytes", "in flight", "offered/s", "done/s");
    print_percentile_names();
    printf(" %7s %10s\n", "failed", "never sent");
}

/* Returns 1 if nobody reads it. */
static int row_print(const struct bench_options *run, const char *what, double per_s,
                     const struct leat_histogram *latency, uint64_t failed, uint64_t behind)
{
    if (!run->json) {
        char offered[16] = "-";
        if (run->rate > 0)
            (void)snprintf(offered, sizeof(offered), "%u", run->rate);
        printf("%-17s %6u %9u %9s %9.0f", what, run->size_bytes, run->in_flight, offered, per_s);
        print_percentiles(latency);
        printf(" %7" PRIu64 " %10" PRIu64 "\n", failed, behind);
    }
    return fflush(stdout) != 0;
}

/* ---- appends ---- */

static int append_points_run(const struct bench_options *options, struct bench_cluster *cluster,
                             const struct bench_limits *limits, cJSON *findings)
{
    const size_t count = sizeof(append_points) / sizeof(append_points[0]);
    int failed = 0;
    for (size_t i = 0; i < 2 * count && !failed; i++) {
        static struct bench_result result;
        struct bench_options run = options_at(options, append_points[i % count]);
        run.replicated = i >= count;
        if (deployed_lead_here(options->attach, cluster->log_ids[0]))
            return 1;
        failed = load_run_patiently(&run, cluster, &result) || bench_interrupted;
        progress_clear();
        if (!failed) {
            findings_look(findings, options->attach);
            report_append_json(&run, limits, &result);
            failed = row_print(&run, run.replicated ? "replicated append" : "durable append",
                               (double)result.appends / result.seconds, &result.latency,
                               result.errors, result.behind);
        }
        free(result.timeline);
        result.timeline = NULL;
    }
    return failed;
}

static int appends_run(const struct bench_options *options, struct bench_cluster *cluster,
                       const struct bench_limits *limits, cJSON *findings)
{
    struct bench_options both_levels = *options;
    uint32_t log = 0;
    both_levels.replicated = true;
    int failed = deployed_logs_open(&both_levels, &log);
    if (!failed && !options->json)
        head_print();
    cluster->log_ids = &log;
    failed = failed || append_points_run(options, cluster, limits, findings);
    cluster->log_ids = NULL;
    return deployed_logs_close(options) || failed;
}

/* ---- calls ---- */

/* As with appends, a load in which nothing has ended is repeated for longer. */
static int call_point_run(struct bench_options *run, const struct echo *echo)
{
    static struct call_result result;
    const struct leat_histogram *failures = &result.latencies[CALL_FAILED];
    struct input commands;
    int failed = input_commands(run, &commands) || echo_lead_here(echo);
    for (unsigned tries = 0; !failed; tries++, run->seconds *= 4) {
        free(result.timeline);
        failed = call_load(run, run->attach, echo->name, &commands, &result);
        if (result.calls > 0 || failures->count > 0 || tries == 2)
            break;
    }
    progress_clear();
    if (!failed && (result.calls == 0 || result.sessions_lost > 0)) {
        const char *reason = result.first_reasons[CALL_FAILED];
        (void)fprintf(stderr, "logbench: the calls to the echo failed: %s\n",
                      reason[0] ? reason : "none has ended; is the machine busy?");
        failed = 1;
    }
    if (!failed) {
        emit(run, call_json(run, &commands, &result));
        failed = row_print(run, run->call.is_direct ? "call, direct" : "call, logged",
                           (double)result.calls / run->seconds, &result.latencies[CALL_APPLIED],
                           failures->count, result.behind);
    }
    free(result.timeline);
    result.timeline = NULL;
    input_release(&commands);
    return failed;
}

static int calls_run(const struct bench_options *options)
{
    const size_t count = sizeof(call_points) / sizeof(call_points[0]);
    struct echo echo;
    progress(options, "creating the echo");
    int failed = echo_start(&echo, options->attach, false, 0);
    for (size_t i = 0; i < 2 * count && !failed; i++) {
        struct bench_options run = options_at(options, call_points[i % count]);
        run.call.is_direct = i >= count;
        failed = call_point_run(&run, &echo);
    }
    return echo_stop(&echo) || failed;
}

int standard_run(const struct bench_options *options, struct bench_cluster *cluster,
                 const struct bench_limits *limits)
{
    cJSON *findings = findings_begin(options, limits);
    progress_clear();
    findings_look(findings, options->attach);
    if (bench_interrupted || appends_run(options, cluster, limits, findings) || bench_interrupted ||
        calls_run(options) || bench_interrupted) {
        cJSON_Delete(findings);
        return 1;
    }
    findings_end(options, limits, findings);
    return 0;
}
