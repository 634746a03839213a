/* SPDX-License-Identifier: Apache-2.0
 *
 * Prometheus metrics and the health check over HTTP. The server runs on the loop's thread, so no
 * counter is shared.
 */
#include "base/system/http.h"
#include "gateway_private.h"

static uv_poll_t watcher;

void gateway_metric(FILE *out, const char *name, const char *help, uint64_t value)
{
    leat_metric(out, gateway_program->prefix, name, help, value);
}

static bool metrics_write(const void *context, FILE *out)
{
    const struct gateway_counters *counters = context;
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
    return true;
}

static bool health_write(const void *context, FILE *out)
{
    const char *problem = health_problem();
    (void)context;
    (void)fprintf(out, "%s\n", problem ? problem : "healthy");
    return !problem;
}

static void on_event(uv_poll_t *handle, int status, int events)
{
    (void)handle, (void)status, (void)events;
    leat_http_run();
}

bool metrics_start(void)
{
    const struct leat_http http = {.address = gateway_settings.metrics_address,
                                   .metrics = metrics_write,
                                   .health = health_write,
                                   .context = &gateway_counters};
    int descriptor;
    if (!gateway_settings.metrics)
        return true;
    if (!leat_http_start(&http, &descriptor)) {
        gateway_say("cannot listen at %s; give --metrics a free port at an address of this host",
                    gateway_settings.metrics);
        return false;
    }
    (void)uv_poll_init(gateway_loop(), &watcher, descriptor);
    return uv_poll_start(&watcher, UV_READABLE, on_event) == 0;
}

void metrics_stop(void)
{
    if (watcher.loop)
        uv_close((uv_handle_t *)&watcher, NULL);
    leat_http_stop();
}
