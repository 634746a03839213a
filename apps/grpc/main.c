/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-grpc: replicated services over gRPC. This file has the options, the turn and the shutdown.
 */
#include <malloc.h>

#include "grpc.h"
#include "leat/admin.h"

#define FINISH_MS 2000u /* for unary requests at a shutdown */

/* Without --user-sessions. With it, a login may have twice as many connections as sessions. */
#define USER_SESSIONS    1024u
#define USER_CONNECTIONS 512u

static uv_timer_t step_timer, tick_timer;
static uint64_t stopped_ms;

static void on_step_due(uv_timer_t *timer)
{
    (void)timer; /* the turn follows */
}

static void on_tick(uv_timer_t *timer)
{
    struct client *client;
    (void)timer;
    targets_tick();
    DL_FOREACH (grpc.clients, client)
        client_tick(client);
    sessions_tick();
}

/* A step makes room, and opens sessions. What then follows is sent by the next step. */
static void grpc_turn(void)
{
    requests_serve();
    targets_step();
    requests_serve();
    clients_send();
    uint64_t wait_ns = targets_wait_ns();
    if (wait_ns == 0)
        gateway_wake();
    else if (wait_ns < TICK_MS * MILLISECOND)
        (void)uv_timer_start(&step_timer, on_step_due, (wait_ns + MILLISECOND - 1) / MILLISECOND,
                             0);
}

static void on_health_changed(bool is_healthy)
{
    if (!is_healthy)
        requests_end(GATEWAY_UNHEALTHY, false);
    health_publish();
}

static int grpc_start(void)
{
    int rc = leat_logs_sync(gateway_socket());
    if (rc == LEAT_EACCESS || rc == LEAT_EPERM) { /* nobody else can vouch for a login (SN1) */
        gateway_say("run leat-grpc as the node's user");
        return rc;
    }
    if (!clients_start() || !reflection_start()) {
        gateway_say("out of memory");
        return LEAT_ENOMEM;
    }
    uint64_t given = grpc.options.user_sessions_max;
    grpc.options.user_sessions_max = given != 0 ? given : USER_SESSIONS;
    grpc.options.user_connections_max = given != 0 ? 2 * given : USER_CONNECTIONS;
    grpc.timeout_ms = gateway_service_options(0).timeout_ns / MILLISECOND;
    (void)uv_timer_init(gateway_loop(), &step_timer);
    (void)uv_timer_init(gateway_loop(), &tick_timer);
    (void)uv_timer_start(&tick_timer, on_tick, TICK_MS, TICK_MS);
    gateway_ready();
    return LEAT_OK;
}

/* Sessions move to another gateway at once. Unary requests get a while to end. */
static bool grpc_finish(void)
{
    struct client *client;
    if (!grpc.is_stopping) {
        grpc.is_stopping = true;
        stopped_ms = now_ms();
        health_publish();
        requests_end("the gateway stops", true);
        DL_FOREACH (grpc.clients, client)
            client_dismiss(client);
        gateway_wake();
    }
    if (now_ms() - stopped_ms < FINISH_MS)
        return !grpc.clients && grpc.counters.sessions == 0;
    requests_end("the gateway stops", false);
    clients_send();
    return true;
}

static void grpc_stop(void)
{
    targets_stop();
    clients_stop();
    reflection_stop();
    uv_close((uv_handle_t *)&step_timer, NULL);
    uv_close((uv_handle_t *)&tick_timer, NULL);
}

static void grpc_metrics(FILE *out)
{
    const struct grpc_counters *counters = &grpc.counters;
    gateway_metric(out, "requests_total", "Streams that clients have begun.", counters->requests);
    gateway_metric(out, "requests_failed_total", "Streams that ended with an error.",
                   counters->failed_requests);
    gateway_metric(out, "requests_exhausted_total", "Streams that ended at a limit.",
                   counters->exhausted_requests);
    gateway_metric(out, "calls_total", "Calls that were appended.", counters->calls);
    gateway_metric(out, "queries_total", "Queries that were asked.", counters->queries);
    gateway_metric(out, "sessions_revoked_total", "Sessions that lost their login or right.",
                   counters->revoked_sessions);
    gateway_metric(out, "floods_total", "Connections closed for too many useless frames.",
                   counters->floods);
    gateway_metric(out, "streams", "Open streams.", counters->streams);
    gateway_metric(out, "sessions", "Sessions that this gateway carries.", counters->sessions);
    gateway_metric(out, "services", "Open services. One with calls and queries counts twice.",
                   targets_count());
}

/* Any thread of libuv's pool may open a service. By default, glibc gives each thread a heap, moves
 * large tables there after the first free(), and keeps their pages when the service is closed. */
static void heap_configure(void)
{
    (void)mallopt(M_ARENA_MAX, 1);
    (void)mallopt(M_MMAP_THRESHOLD, 512 << 10);
    (void)mallopt(M_TRIM_THRESHOLD, 2 << 20);
}

int main(int argc, char **argv)
{
    static const uint64_t input_bytes = 1; /* nghttp2 takes all input */
    static const struct gateway_option options[] = {
        {"max-sessions", "COUNT  the most sessions at a time (4096)", NULL,
         &grpc.options.sessions_max, 1, 65536},
        {"user-sessions", "COUNT  the most sessions of one login (1024)", NULL,
         &grpc.options.user_sessions_max, 1, 65536},
        {"user-calls", "COUNT  the most calls of one login without a reply (8192)", NULL,
         &grpc.options.user_calls_max, 1, 1u << 24},
        {"max-services", "COUNT  the most services in use at a time (16)", NULL,
         &grpc.options.services_max, 1, 1024},
        {"client-memory", "BYTES  the memory for all connections' buffers (1GiB)", NULL,
         &grpc.options.client_bytes, 4u << 20, 1ull << 50},
        {0},
    };
    static const struct gateway_program program = {
        .name = "leat-grpc",
        .prefix = "leat_grpc",
        .port = 50051,
        .alpn = "h2",
        .options = options,
        .input_bytes = &input_bytes,
        .spare_bytes = GATEWAY_OUTPUT_BYTES, /* so that signs of life arrive */
        .memory_bytes = &grpc.options.client_bytes,
        .start = grpc_start,
        .finish = grpc_finish,
        .stop = grpc_stop,
        .flush = grpc_turn,
        .metrics = grpc_metrics,
        .health_changed = on_health_changed,
        .opened = client_open,
        .input = client_input,
        .drained = client_drained,
        .held_bytes = client_held_bytes,
        .has_login = client_has_login,
        .closed = client_closed,
    };
    grpc.options = (struct grpc_options){
        .client_bytes = 1u << 30, .sessions_max = 4096, .user_calls_max = 8192, .services_max = 16};
    heap_configure();
    return gateway_main(&program, argc, argv);
}
