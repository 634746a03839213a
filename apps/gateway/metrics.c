/* SPDX-License-Identifier: Apache-2.0
 *
 * Prometheus metrics and the health check over HTTP. libmicrohttpd runs on the loop's thread, so no
 * counter is shared.
 */
#include <inttypes.h>
#include <microhttpd.h>
#include <stdlib.h>
#include <string.h>

#include "gateway_private.h"

#define CONNECTIONS_MAX 16u
#define IDLE_SECONDS    10u

static struct MHD_Daemon *server;
static uv_poll_t watcher;

void gateway_metric(FILE *out, const char *name, const char *help, uint64_t value)
{
    const char *prefix = gateway_program->prefix, *suffix = strrchr(name, '_');
    (void)fprintf(out, "# HELP %s_%s %s\n# TYPE %s_%s %s\n%s_%s %" PRIu64 "\n", prefix, name, help,
                  prefix, name, suffix && strcmp(suffix, "_total") == 0 ? "counter" : "gauge",
                  prefix, name, value);
}

static void metrics_write(FILE *out)
{
    const struct gateway_counters *counters = &gateway_counters;
    gateway_metric(out, "connections", "Open connections.", counters->connections);
    gateway_metric(out, "connections_accepted_total", "Accepted connections.", counters->accepted);
    gateway_metric(out, "connections_refused_total", "Connections beyond --max-connections.",
                   counters->refused);
    gateway_metric(out, "connections_overflowed_total", "Connections closed at a memory limit.",
                   counters->overflows);
    gateway_metric(out, "healthy", "1 if /health succeeds.", !health_problem());
    gateway_metric(out, "logins_failed_total", "Refused logins.", counters->failed_logins);
    gateway_metric(out, "tls_errors_total", "Connections ended by TLS errors.",
                   counters->tls_errors);
    gateway_metric(out, "received_bytes_total", "Bytes from clients.", counters->received_bytes);
    gateway_metric(out, "sent_bytes_total", "Bytes to clients.", counters->sent_bytes);
    gateway_metric(out, "users", "Defined users.", users_count());
    if (gateway_program->metrics)
        gateway_program->metrics(out);
}

/* Returns the HTTP status. */
static unsigned body_write(FILE *out, const char *method, const char *path)
{
    bool reads =
        strcmp(method, MHD_HTTP_METHOD_GET) == 0 || strcmp(method, MHD_HTTP_METHOD_HEAD) == 0;
    if (reads && strcmp(path, "/metrics") == 0) {
        metrics_write(out);
        return MHD_HTTP_OK;
    }
    if (reads && strcmp(path, "/health") == 0) {
        const char *problem = health_problem();
        (void)fprintf(out, "%s\n", problem ? problem : "healthy");
        return problem ? MHD_HTTP_SERVICE_UNAVAILABLE : MHD_HTTP_OK;
    }
    (void)fputs("this gateway serves GET /metrics and GET /health\n", out);
    return MHD_HTTP_NOT_FOUND;
}

static enum MHD_Result serve(void *context, struct MHD_Connection *connection, const char *path,
                             const char *method, const char *version, const char *upload,
                             size_t *upload_bytes, void **request)
{
    char *body = NULL;
    size_t bytes = 0;
    (void)context, (void)version, (void)upload, (void)upload_bytes, (void)request;
    FILE *out = open_memstream(&body, &bytes);
    if (!out)
        return MHD_NO;
    unsigned status = body_write(out, method, path);
    struct MHD_Response *response =
        fclose(out) == 0 ? MHD_create_response_from_buffer(bytes, body, MHD_RESPMEM_MUST_FREE)
                         : NULL;
    if (!response) {
        free(body);
        return MHD_NO;
    }
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE,
                            "text/plain; version=0.0.4; charset=utf-8");
    enum MHD_Result result = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return result;
}

void metrics_tick(void)
{
    MHD_UNSIGNED_LONG_LONG wait_ms = 0;
    for (unsigned i = 0; server && wait_ms == 0 && i < CONNECTIONS_MAX; i++) {
        (void)MHD_run(server);
        if (MHD_get_timeout(server, &wait_ms) != MHD_YES)
            break;
    }
}

static void on_event(uv_poll_t *handle, int status, int events)
{
    (void)handle, (void)status, (void)events;
    metrics_tick();
}

bool metrics_start(void)
{
    struct sockaddr_storage *address = &gateway_settings.metrics_address;
    if (!gateway_settings.metrics)
        return true;
    server = MHD_start_daemon(MHD_USE_EPOLL | (address->ss_family == AF_INET6 ? MHD_USE_IPv6 : 0),
                              0, NULL, NULL, serve, NULL, MHD_OPTION_SOCK_ADDR, address,
                              MHD_OPTION_CONNECTION_LIMIT, CONNECTIONS_MAX,
                              MHD_OPTION_CONNECTION_TIMEOUT, IDLE_SECONDS, MHD_OPTION_END);
    if (!server) {
        gateway_say("cannot listen at %s; give --metrics a free port at an address of this host",
                    gateway_settings.metrics);
        return false;
    }
    (void)uv_poll_init(gateway_loop(), &watcher,
                       MHD_get_daemon_info(server, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd);
    return uv_poll_start(&watcher, UV_READABLE, on_event) == 0;
}

void metrics_stop(void)
{
    if (!server)
        return;
    uv_close((uv_handle_t *)&watcher, NULL);
    MHD_stop_daemon(server);
    server = NULL;
}
