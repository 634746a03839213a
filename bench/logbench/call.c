/* SPDX-License-Identifier: Apache-2.0
 *
 * logbench call: finds or starts the service, runs one load, and prints it. Main thread only.
 */
#include "call.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "echo.h"
#include "hdr.h"
#include "parts.h"

static double mean_bytes(const struct input *commands)
{
    size_t bytes = 0;
    for (size_t i = 0; i < commands->count; i++)
        bytes += commands->lines[i].length;
    return (double)bytes / (double)commands->count;
}

static cJSON *load_json(const struct bench_options *options, const struct input *commands)
{
    const struct bench_call_options *call = &options->call;
    cJSON *object = cJSON_CreateObject();
    cJSON_AddStringToObject(object, "bench", "call");
    if (call->service)
        cJSON_AddStringToObject(object, "service", call->service);
    if (options->nodes > 0) {
        cJSON_AddNumberToObject(object, "nodes", options->nodes);
        cJSON_AddStringToObject(object, "net", options->net);
    }
    if (options->profile && (options->attach || !call->gateways))
        cJSON_AddStringToObject(object, "profile", options->profile);
    if (call->gateways) {
        cJSON_AddStringToObject(object, "gateways", call->gateways);
        cJSON_AddBoolToObject(object, "tls", call->has_tls || call->ca_file);
    } else if (!options->attach) {
        cJSON_AddStringToObject(object, "idle", place_idle(options));
        cJSON_AddBoolToObject(object, "encrypted", options->encrypt);
    }
    cJSON_AddStringToObject(object, "replies", call->is_direct ? "direct" : "logged");
    cJSON_AddNumberToObject(object, "commands", (double)commands->count);
    cJSON_AddNumberToObject(object, "size", (double)(uint64_t)(mean_bytes(commands) + 0.5));
    cJSON_AddNumberToObject(object, "sessions", call->sessions);
    cJSON_AddNumberToObject(object, "inflight", options->in_flight);
    cJSON_AddNumberToObject(object, "clients", options->clients);
    cJSON_AddNumberToObject(object, "rate", options->rate);
    cJSON_AddNumberToObject(object, "spin_us", call->spin_seconds * 1e6);
    return object;
}

static void timeline_add(cJSON *object, const struct call_result *result)
{
    cJSON *timeline = cJSON_AddObjectToObject(object, "timeline");
    cJSON_AddNumberToObject(timeline, "interval_ms", BENCH_INTERVAL_NS / 1e6);
    cJSON *calls = cJSON_AddArrayToObject(timeline, "calls");
    cJSON *longest = cJSON_AddArrayToObject(timeline, "max_us");
    for (unsigned i = 0; i < result->interval_count; i++) {
        cJSON_AddItemToArray(calls, cJSON_CreateNumber((double)result->timeline[i].appends));
        cJSON_AddItemToArray(longest, cJSON_CreateNumber(us(result->timeline[i].max_ns)));
    }
}

cJSON *call_json(const struct bench_options *options, const struct input *commands,
                 const struct call_result *result)
{
    static const char *const keys[CALL_OUTCOMES][3] = {
        [CALL_REJECTED] = {"rejected", "rejected_us", "first_rejection"},
        [CALL_FAILED] = {"errors", "errors_us", "first_error"}};
    cJSON *object = load_json(options, commands);
    cJSON_AddNumberToObject(object, "seconds", options->seconds);
    cJSON_AddNumberToObject(object, "calls", (double)result->calls);
    cJSON_AddNumberToObject(object, "calls_per_s", (double)result->calls / options->seconds);
    cJSON_AddNumberToObject(object, "direct_replies", (double)result->direct_replies);
    cJSON_AddNumberToObject(object, "behind", (double)result->behind);
    cJSON_AddNumberToObject(object, "sessions_lost", result->sessions_lost);
    add_latency(object, "latency_us", &result->latencies[CALL_APPLIED]);
    for (unsigned i = CALL_REJECTED; i < CALL_OUTCOMES; i++) {
        cJSON_AddNumberToObject(object, keys[i][0], (double)result->latencies[i].count);
        if (result->latencies[i].count > 0)
            add_latency(object, keys[i][1], &result->latencies[i]);
        if (result->first_reasons[i][0])
            cJSON_AddStringToObject(object, keys[i][2], result->first_reasons[i]);
    }
    intervals_add_json(object, options->intervals);
    timeline_add(object, result);
    cJSON_AddNumberToObject(object, "client_cpu_seconds", result->client_cpu_seconds);
    cJSON_AddItemToObject(object, "host", host_json(options));
    return object;
}

static void load_print(const struct bench_options *options, const struct input *commands)
{
    const struct bench_call_options *call = &options->call;
    printf("call  %s, ", call->service ? call->service : "an echo");
    if (call->gateways)
        printf("through %s%s", call->gateways, call->has_tls || call->ca_file ? " with TLS" : "");
    else
        printf("%u node%s over %s, %s replies", options->nodes, options->nodes == 1 ? "" : "s",
               options->net, call->is_direct ? "direct" : "logged");
    printf(", %.0f B, %u session%s, %u in flight%s, %.1f s\n", mean_bytes(commands), call->sessions,
           call->sessions == 1 ? "" : "s", options->in_flight, call->sessions == 1 ? "" : " each",
           options->seconds);
}

static void result_print(const struct bench_options *options, const struct call_result *result)
{
    static const char *const names[CALL_OUTCOMES] = {"applied", "rejected", "failed"};
    printf("  %-8s %10s", "", "calls");
    print_percentile_names();
    for (unsigned i = 0; i < CALL_OUTCOMES; i++) {
        printf("\n  %-8s %10" PRIu64, names[i],
               result->latencies[i].count - (i == CALL_APPLIED ? result->behind : 0));
        if (result->latencies[i].count > 0)
            print_percentiles(&result->latencies[i]);
    }
    printf("\n  %.0f calls/s applied", (double)result->calls / options->seconds);
    if (options->rate > 0)
        printf(", of %u/s offered\n", options->rate);
    else
        printf(", in a closed loop\n");
    if (result->behind > 0)
        printf("  %" PRIu64 " calls were due and never sent; they count in the first row's "
               "latencies with their age\n",
               result->behind);
    if (options->call.is_direct && result->direct_replies < result->calls)
        printf("  %" PRIu64 " replies came through the log; direct ones need a process of the "
               "service on this node\n",
               result->calls - result->direct_replies);
    if (result->first_reasons[CALL_REJECTED][0])
        printf("  the first rejection: %s\n", result->first_reasons[CALL_REJECTED]);
}

/* Returns 1 after a line on stderr, if the figures are not those of a working service. */
static int result_judge(const struct bench_options *options, const struct call_result *result)
{
    const uint64_t failed = result->latencies[CALL_FAILED].count;
    const uint64_t measured = result->latencies[CALL_APPLIED].count;
    const bool has_applied = result->calls > 0 || measured > result->behind;
    (void)fflush(stdout);
    if (failed > 0 || result->sessions_lost > 0)
        (void)fprintf(stderr,
                      "logbench: %" PRIu64 " calls failed, and %u of %u sessions ended; the first "
                      "failure: %s\n",
                      failed, result->sessions_lost, options->call.sessions,
                      result->first_reasons[CALL_FAILED]);
    else if (!has_applied && result->latencies[CALL_REJECTED].count > 0)
        (void)fprintf(stderr, "logbench: the service rejected every call: %s\n",
                      result->first_reasons[CALL_REJECTED]);
    else if (!has_applied || measured == 0)
        (void)fprintf(stderr,
                      "logbench: no call was measured within %.1f s; --seconds measures for "
                      "longer\n",
                      options->seconds);
    else
        return 0;
    return 1;
}

static int measure(const struct bench_options *options, const char *socket, const char *service,
                   const struct input *commands)
{
    static struct call_result result;
    int failed = call_load(options, socket, service, commands, &result);
    progress_clear();
    if (!failed) {
        emit(options, call_json(options, commands, &result));
        if (!options->json) {
            load_print(options, commands);
            result_print(options, &result);
        }
        failed = result_judge(options, &result);
        if (options->hdr)
            failed |= hdr_write(options->hdr, &result.latencies[CALL_APPLIED], options->intervals);
    }
    free(result.timeline);
    return failed;
}

int call_run(struct bench_options *options, struct bench_cluster *cluster)
{
    const struct bench_call_options *call = &options->call;
    const bool is_private = !options->attach && !call->gateways;
    const char *socket = options->attach;
    struct input commands = {0};
    struct echo echo = {0};
    options->no_pin = true; /* any node may lead the service's logs */
    int failed = input_password(options) || input_commands(options, &commands) ||
                 (is_private && cluster_start(options, cluster));
    if (is_private)
        socket = cluster->sockets[cluster->leader];
    if (!failed && !call->service) {
        progress(options, "creating the echo");
        failed = echo_start(&echo, socket, call->gateways != NULL, call->spin_seconds) ||
                 (!call->gateways && echo_lead_here(&echo));
    }
    failed =
        failed || measure(options, socket, call->service ? call->service : echo.name, &commands);
    if (is_private)
        echo.name[0] = 0; /* it goes with the cluster */
    failed |= echo_stop(&echo);
    if (is_private)
        cluster_stop(cluster);
    input_release(&commands);
    return failed;
}
