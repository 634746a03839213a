/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/system/descriptors.h"
#include "bench.h"
#include "call.h"
#include "compare.h"
#include "deployed.h"
#include "echo.h"
#include "hdr.h"
#include "html.h"
#include "members.h"
#include "options.h"
#include "standard.h"
#include "topics.h"

static struct bench_cluster running; /* for the signal handler's sake */
static struct intervals intervals;
volatile sig_atomic_t bench_interrupted;

static void on_interrupt(int signal_number)
{
    (void)signal_number;
    bench_interrupted = 1;
    for (unsigned i = 0; i < running.count; i++) {
        if (running.pids[i] > 0)
            kill(running.pids[i], SIGTERM); /* the appends then end, and the run with them */
    }
}

/* ---- commands ---- */

static int run_limits(struct arguments *arguments)
{
    struct bench_limits limits;
    if (limits_measure(&arguments->options, BENCH_LIMIT_ALL, &limits))
        return 1;
    report_limits(&arguments->options, &limits);
    return 0;
}

/* One node needs no port. */
static unsigned with_net(const struct bench_options *options, unsigned which)
{
    return options->nodes == 1 ? which & ~BENCH_LIMIT_NET : which | BENCH_LIMIT_NET;
}

/* A cluster, unless a running node is attached to, and its logs. */
static int prepare(struct bench_options *options)
{
    if (!options->attach && options->nodes == 0)
        return usage_error("say where: --local NODES or --attach SOCKET", NULL);
    if (!options->attach && cluster_start(options, &running))
        return 1;
    return logs_make(options, &running) || bench_interrupted;
}

static void put_away(void)
{
    cluster_stop(&running);
    free(running.log_ids);
}

static int run_append(struct arguments *arguments)
{
    struct bench_options *options = &arguments->options;
    static struct bench_result result;
    struct bench_limits limits = {0};
    options->intervals = &intervals;
    if (options->nodes > 0 && !options->no_limits &&
        limits_measure(options, with_net(options, BENCH_LIMIT_WRITE), &limits))
        return 1;
    int failed = prepare(options);
    if (!failed)
        failed = load_run(options, &running, &result);
    put_away();
    int is_left = deployed_logs_close(options);
    if (!failed && !bench_interrupted)
        report_append(options, &limits, &result);
    if (!failed && !bench_interrupted && options->hdr)
        failed = hdr_write(options->hdr, &result.latency, &intervals);
    free(result.timeline);
    return failed != 0 ? failed : is_left;
}

static int run_call(struct arguments *arguments)
{
    arguments->options.intervals = &intervals;
    return call_run(&arguments->options, &running);
}

static int run_echo(struct arguments *arguments)
{
    return echo_run(&arguments->options);
}

static int run_compare(struct arguments *arguments)
{
    return compare_run(&arguments->options, arguments->files);
}

static int run_tail(struct arguments *arguments)
{
    struct bench_options *options = &arguments->options;
    static struct bench_result load;
    static struct bench_tail tail;
    if (options->size_bytes < 8)
        return usage_error("tail needs records of at least 8 bytes, for the time they were sent",
                           NULL);
    options->replays = true;
    int failed = prepare(options);
    if (!failed)
        failed = tail_run(options, &running, &load, &tail);
    put_away();
    int is_left = deployed_logs_close(options);
    if (!failed && !bench_interrupted)
        report_tail(options, &load, &tail);
    free(load.timeline);
    return failed != 0 ? failed : is_left;
}

static int run_sustain(struct arguments *arguments)
{
    struct bench_options *options = &arguments->options;
    static struct bench_result load;
    static struct bench_sustain sustain;
    struct bench_limits limits = {0};
    if (options->nodes == 0)
        options->nodes = 3;
    if (!options->no_limits && limits_measure(options, with_net(options, BENCH_LIMIT_ALL), &limits))
        return 1;
    int failed = prepare(options);
    if (!failed)
        failed = sustain_run(options, &running, &load, &sustain);
    put_away();
    options->rate = sustain.offered_rate;
    if (!failed && !bench_interrupted)
        report_sustain(options, &limits, &load, &sustain);
    free(load.timeline);
    return failed;
}

static int run_breakdown(struct arguments *arguments)
{
    struct bench_options *options = &arguments->options;
    static struct bench_result load;
    static struct bench_breakdown breakdown;
    options->trace = true;
    if (options->nodes == 0)
        options->nodes = 3;
    int failed = prepare(options);
    if (!failed)
        failed = breakdown_run(options, &running, &load, &breakdown);
    put_away();
    if (!failed && !bench_interrupted)
        report_breakdown(options, &load, &breakdown);
    free(load.timeline);
    free(load.samples);
    return failed;
}

static int run_failover(struct arguments *arguments)
{
    struct bench_options *options = &arguments->options;
    static struct bench_failover failover;
    options->no_pin = true; /* each node leads in its turn */
    if (options->nodes == 0)
        options->nodes = 3;
    if (options->nodes < 3)
        return usage_error("failover needs 3, 5 or 7 nodes", NULL);
    int failed = prepare(options);
    if (!failed)
        failed = failover_run(options, &running, &failover);
    put_away();
    if (!failed && !bench_interrupted)
        report_failover(options, &failover);
    return failed;
}

static int run_txn(struct arguments *arguments)
{
    struct bench_options *options = &arguments->options;
    options->logs = 2;
    options->election_ms = strcmp(options->profile, "rack") == 0 ? 5 : 150; /* as the profiles */
    if (arguments->lists.in_flights.count == 0)
        options->in_flight = 1024;
    if (options->nodes == 0)
        options->nodes = 3;
    if (options->nodes < 3)
        return usage_error("txn needs 3, 5 or 7 nodes", NULL);
    return txn_run(options, &running);
}

static int run_topics(struct arguments *arguments)
{
    struct bench_options *options = &arguments->options;
    if (arguments->lists.in_flights.count == 0)
        options->in_flight = 1024;
    if (options->nodes == 0)
        options->nodes = 3;
    return topics_run(options, &running);
}

static int run_report(struct arguments *arguments)
{
    struct bench_limits limits = {0};
    const struct bench_options *options = &arguments->options;
    arguments->options.intervals = &intervals;
    if (options->config && access(options->config, R_OK) != 0) {
        fprintf(stderr, "logbench: --config %s: %s\n", options->config, strerror(errno));
        return 1;
    }
    if (!options->no_limits && limits_measure(options, BENCH_LIMIT_ALL & ~BENCH_LIMIT_NET, &limits))
        return 1;
    return standard_run(&arguments->options, &running, &limits);
}

static void or_else(struct bench_list *list, struct bench_list otherwise)
{
    if (list->count == 0)
        *list = otherwise;
}

static int run_sweep(struct arguments *arguments)
{
    struct bench_limits limits = {0};
    struct bench_lists *lists = &arguments->lists;
    or_else(&lists->nodes, (struct bench_list){1, {3}});
    or_else(&lists->logs, (struct bench_list){1, {1}});
    or_else(&lists->levels, (struct bench_list){2, {0, 1}});
    or_else(&lists->sizes, (struct bench_list){6, {32, 64, 288, 1024, 4096, 65536}});
    or_else(&lists->in_flights, (struct bench_list){3, {1, 64, 1024}});
    or_else(&lists->clients, (struct bench_list){2, {1, 4}});
    if (!arguments->options.no_limits &&
        limits_measure(&arguments->options, BENCH_LIMIT_NET | BENCH_LIMIT_WRITE, &limits))
        return 1;
    return sweep_run(&arguments->options, lists, &running, &limits);
}

static int run_scale(struct arguments *arguments)
{
    struct bench_limits limits = {0};
    if (arguments->lists.in_flights.count == 0)
        arguments->options.in_flight = 64;
    if (!arguments->options.no_limits &&
        limits_measure(&arguments->options, BENCH_LIMIT_ALL, &limits))
        return 1;
    or_else(&arguments->lists.lengths, (struct bench_list){1, {1}});
    return scale_run(&arguments->options, &arguments->lists.lengths, &running, &limits);
}

static int run_grow(struct arguments *arguments)
{
    return grow_run(&arguments->options, &running);
}

static int run_idle(struct arguments *arguments)
{
    return idle_run(&arguments->options, &running);
}

static int run_rebuild(struct arguments *arguments)
{
    or_else(&arguments->lists.lengths, (struct bench_list){1, {1}});
    if (arguments->lists.lengths.count > 1)
        return usage_error("rebuild takes one --length", NULL);
    return rebuild_run(&arguments->options, arguments->lists.lengths.values[0], &running);
}

static int run_cache(struct arguments *arguments)
{
    or_else(&arguments->lists.lengths, (struct bench_list){1, {10}});
    if (arguments->lists.lengths.count > 1)
        return usage_error("cache takes one --length", NULL);
    return cache_run(&arguments->options, arguments->lists.lengths.values[0], &running);
}

static int run_tier(struct arguments *arguments)
{
    or_else(&arguments->lists.lengths, (struct bench_list){1, {1}});
    if (arguments->lists.lengths.count > 1)
        return usage_error("tier takes one --length", NULL);
    arguments->options.nodes = MEMBERS_FOUNDERS;
    arguments->options.no_pin = true; /* the keeper needs cores too */
    return tier_run(&arguments->options, arguments->lists.lengths.values[0], &running);
}

static int run_many(struct arguments *arguments)
{
    struct bench_options *options = &arguments->options;
    options->nodes = MEMBERS_FOUNDERS;
    options->no_pin = true; /* all nodes lead, and their other threads create logs */
    options->idle = options->idle ? options->idle : "block";
    options->idle_logs = options->idle_logs ? options->idle_logs : 10000;
    return many_run(options, &running);
}

static int run_move(struct arguments *arguments)
{
    arguments->options.no_pin = true; /* each node leads in its turn */
    return move_run(&arguments->options, &running);
}

static int run(int argc, char **argv)
{
    static int (*const runs[])(struct arguments * arguments) = {
        [COMMAND_LIMITS] = run_limits,       [COMMAND_APPEND] = run_append,
        [COMMAND_TAIL] = run_tail,           [COMMAND_FAILOVER] = run_failover,
        [COMMAND_BREAKDOWN] = run_breakdown, [COMMAND_SWEEP] = run_sweep,
        [COMMAND_SCALE] = run_scale,         [COMMAND_SUSTAIN] = run_sustain,
        [COMMAND_GROW] = run_grow,           [COMMAND_IDLE] = run_idle,
        [COMMAND_REBUILD] = run_rebuild,     [COMMAND_MOVE] = run_move,
        [COMMAND_CACHE] = run_cache,         [COMMAND_TIER] = run_tier,
        [COMMAND_MANY] = run_many,           [COMMAND_TXN] = run_txn,
        [COMMAND_TOPICS] = run_topics,       [COMMAND_REPORT] = run_report,
        [COMMAND_CALL] = run_call,           [COMMAND_ECHO] = run_echo,
        [COMMAND_COMPARE] = run_compare,
    };
    struct arguments arguments;
    int rc = arguments_read(argc, argv, &arguments);
    if (rc != 0)
        return rc == ARGUMENTS_HELP ? 0 : rc;
    struct sigaction action = {.sa_handler = on_interrupt};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGHUP, &action, NULL); /* its terminal was closed */
    signal(SIGPIPE, SIG_IGN);         /* whoever reads the figures has enough: report_point() */
    if (arguments.options.hdr && hdr_check(arguments.options.hdr))
        return 1;
    if (arguments.options.html && html_begin(arguments.options.html))
        return 1;
    bool unseen = arguments.options.attach && cluster_look(&arguments.options);
    rc = unseen ? 1 : runs[arguments.command](&arguments);
    intervals_release(&intervals);
    if (bench_interrupted)
        fprintf(stderr, "logbench: interrupted\n");
    rc = bench_interrupted ? 1 : rc;
    return html_end(rc == 0) ? 1 : rc;
}

int main(int argc, char **argv)
{
    leat_descriptors_fill();
    int rc = run(argc, argv);
    bool lost = fflush(stdout) != 0 || ferror(stdout);
    if (lost)
        fprintf(stderr, "logbench: stdout: not all of it could be written\n");
    return lost && rc == 0 ? 1 : rc;
}
