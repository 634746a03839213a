/* SPDX-License-Identifier: Apache-2.0
 *
 * The HTTP server of metrics.listen. One thread of libmicrohttpd answers one request at a time.
 */
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <microhttpd.h>

#include "daemon.h"

#define CONNECTIONS_MAX        16u
#define CONNECTIONS_PER_CLIENT 4u
#define IDLE_SECONDS           10u

static struct MHD_Daemon *server;
static const struct leat_config *node;

static unsigned answer(const char *method, const char *path, FILE *out)
{
    if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0) {
        (void)fputs("use GET\n", out);
        return MHD_HTTP_METHOD_NOT_ALLOWED;
    }
    if (strcmp(path, "/metrics") == 0)
        return metrics_write(node, out) ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE;
    if (strcmp(path, "/health") == 0)
        return health_write(node, out) ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE;
    (void)fputs("this node serves /metrics and /health\n", out);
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
    unsigned status = answer(method, path, out);
    bool is_whole = !ferror(out);
    struct MHD_Response *response =
        fclose(out) == 0 && is_whole
            ? MHD_create_response_from_buffer(bytes, body, MHD_RESPMEM_MUST_FREE)
            : NULL;
    if (!response) {
        free(body);
        return MHD_NO;
    }
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE,
                            "text/plain; version=0.0.4; charset=utf-8");
    if (status == MHD_HTTP_METHOD_NOT_ALLOWED)
        MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
    enum MHD_Result result = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return result;
}

/* The socket is made here, so that the message can name the reason of a failure. */
static int listen_at(const char *text)
{
    struct sockaddr_storage address;
    const int yes = 1;
    errno = EINVAL;
    if (!leat_config_listen_address(text, &address))
        return -1;
    socklen_t bytes =
        address.ss_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
    int descriptor = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (descriptor < 0 ||
        (setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)) == 0 &&
         bind(descriptor, (const struct sockaddr *)&address, bytes) == 0 &&
         listen(descriptor, CONNECTIONS_MAX) == 0))
        return descriptor;
    int error = errno;
    close(descriptor);
    errno = error;
    return -1;
}

bool http_start(const struct leat_config *config)
{
    if (config->metrics_listen[0] == 0)
        return true;
    node = config;
    int descriptor = listen_at(config->metrics_listen);
    if (descriptor >= 0)
        server = MHD_start_daemon(MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC, 0, NULL, NULL, serve,
                                  NULL, MHD_OPTION_LISTEN_SOCKET, descriptor,
                                  MHD_OPTION_CONNECTION_LIMIT, CONNECTIONS_MAX,
                                  MHD_OPTION_PER_IP_CONNECTION_LIMIT, CONNECTIONS_PER_CLIENT,
                                  MHD_OPTION_CONNECTION_TIMEOUT, IDLE_SECONDS, MHD_OPTION_END);
    if (!server)
        (void)fprintf(stderr,
                      "leatd: metrics.listen: cannot listen at %s: %s: name a free port at an "
                      "address of this host\n",
                      config->metrics_listen, strerror(errno));
    return server != NULL;
}

void http_stop(void)
{
    if (server)
        MHD_stop_daemon(server);
}
