/* SPDX-License-Identifier: Apache-2.0
 *
 * See base/system/http.h. A connection ends with its answer. The one that takes the last place
 * closes the oldest that only waits, so silent clients never keep a request out. Tests:
 * tests/system/tools/test_metrics.py.
 */
#include "base/system/http.h"

#include <inttypes.h>
#include <microhttpd.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include "base/system/now.h"

#define CONNECTIONS_MAX 16u
#define IDLE_SECONDS    10u
#define ANSWER_NS       1000000000u /* for a client to take its answer, if places are short */

struct place {
    struct MHD_Connection *connection; /* NULL: the place is free */
    int descriptor;
    uint64_t since_ns; /* of the connection, or of its answer */
    bool is_answered;
};

static struct MHD_Daemon *server;
static struct leat_http http;
static struct place places[CONNECTIONS_MAX]; /* the server's thread's */

static struct place *place_of(const struct MHD_Connection *connection)
{
    for (unsigned i = 0; i < CONNECTIONS_MAX; i++) {
        if (places[i].connection == connection)
            return &places[i];
    }
    return NULL;
}

static bool place_is_idle(const struct place *place, uint64_t now_ns)
{
    int unread = 0;
    if (place->is_answered)
        return now_ns - place->since_ns >= ANSWER_NS;
    return ioctl(place->descriptor, FIONREAD, &unread) != 0 || unread == 0;
}

/* libmicrohttpd sees the end of the stream, and closes the connection. */
static void places_make_room(const struct place *newest)
{
    const struct place *oldest = NULL;
    for (const struct place *place = places; place < places + CONNECTIONS_MAX; place++) {
        if (place != newest && (!oldest || place->since_ns < oldest->since_ns) &&
            place_is_idle(place, newest->since_ns))
            oldest = place;
    }
    if (oldest)
        (void)shutdown(oldest->descriptor, SHUT_RDWR);
}

static void on_connection(void *context, struct MHD_Connection *connection, void **own,
                          enum MHD_ConnectionNotificationCode event)
{
    bool has_started = event == MHD_CONNECTION_NOTIFY_STARTED;
    struct place *place = place_of(has_started ? NULL : connection);
    (void)context, (void)own;
    if (!place)
        return;
    *place = (struct place){0};
    if (!has_started)
        return;
    place->connection = connection;
    place->descriptor =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    place->since_ns = leat_now_ns(CLOCK_MONOTONIC);
    if (!place_of(NULL))
        places_make_room(place);
}

static unsigned answer(const char *method, const char *path, FILE *out)
{
    if (!http.takes_any_method && strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0) {
        (void)fputs("use GET\n", out);
        return MHD_HTTP_METHOD_NOT_ALLOWED;
    }
    if (strcmp(path, "/metrics") == 0)
        return http.metrics(http.context, out) ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE;
    if (strcmp(path, "/health") == 0)
        return http.health(http.context, out) ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE;
    (void)fputs("this port serves /metrics and /health\n", out);
    return MHD_HTTP_NOT_FOUND;
}

/* Answers before a request's body is read. libmicrohttpd then closes the connection. */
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
    struct leat_http_request asked = {
        .method = method,
        .path = path,
        .host = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_HOST),
        .content_type = "text/plain; version=0.0.4; charset=utf-8"};
    unsigned status =
        http.route ? http.route(http.context, &asked, out) : answer(method, path, out);
    bool is_whole = !ferror(out);
    struct MHD_Response *response =
        fclose(out) == 0 && is_whole
            ? MHD_create_response_from_buffer(bytes, body, MHD_RESPMEM_MUST_FREE)
            : NULL;
    if (!response) {
        free(body);
        return MHD_NO;
    }
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, asked.content_type);
    for (size_t i = 0; http.headers && http.headers[i][0]; i++)
        MHD_add_response_header(response, http.headers[i][0], http.headers[i][1]);
    if (status == MHD_HTTP_METHOD_NOT_ALLOWED)
        MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, http.route ? "GET" : "GET, HEAD");
    enum MHD_Result result = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    struct place *place = place_of(connection);
    if (place) {
        place->is_answered = true;
        place->since_ns = leat_now_ns(CLOCK_MONOTONIC);
    }
    return result;
}

bool leat_http_start(const struct leat_http *settings, int *ret_descriptor)
{
    unsigned flags = ret_descriptor ? MHD_USE_EPOLL : MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC;
    http = *settings;
    if (http.address.ss_family == AF_INET6)
        flags |= http.is_dual_stack ? MHD_USE_DUAL_STACK : MHD_USE_IPv6;
    server = MHD_start_daemon(flags, 0, NULL, NULL, serve, NULL, MHD_OPTION_SOCK_ADDR,
                              &http.address, MHD_OPTION_CONNECTION_LIMIT, CONNECTIONS_MAX,
                              MHD_OPTION_NOTIFY_CONNECTION, on_connection, NULL,
                              MHD_OPTION_CONNECTION_TIMEOUT, IDLE_SECONDS, MHD_OPTION_END);
    if (!server)
        return false;
    /* A connection arrives with its request, so a burst of them does not look silent. */
    (void)setsockopt(MHD_get_daemon_info(server, MHD_DAEMON_INFO_LISTEN_FD)->listen_fd, IPPROTO_TCP,
                     TCP_DEFER_ACCEPT, &(int){1}, sizeof(int));
    if (ret_descriptor)
        *ret_descriptor = MHD_get_daemon_info(server, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
    return true;
}

void leat_http_run(void)
{
    MHD_UNSIGNED_LONG_LONG wait_ms = 0;
    for (unsigned i = 0; server && wait_ms == 0 && i < CONNECTIONS_MAX; i++) {
        (void)MHD_run(server);
        if (MHD_get_timeout(server, &wait_ms) != MHD_YES)
            break;
    }
}

void leat_http_stop(void)
{
    if (server)
        MHD_stop_daemon(server);
    server = NULL;
}

void leat_metric_family(FILE *out, const char *name, const char *help)
{
    const char *suffix = strrchr(name, '_');
    (void)fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name,
                  suffix && strcmp(suffix, "_total") == 0 ? "counter" : "gauge");
}

void leat_metric(FILE *out, const char *prefix, const char *name, const char *help, uint64_t value)
{
    char family[128];
    (void)snprintf(family, sizeof(family), "%s_%s", prefix, name);
    leat_metric_family(out, family, help);
    (void)fprintf(out, "%s %" PRIu64 "\n", family, value);
}
