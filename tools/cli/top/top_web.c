/* SPDX-License-Identifier: Apache-2.0
 *
 * leat top --listen: serves the page's three files and the newest snapshot. A request never reaches
 * the node, so the number of viewers does not change its load. See top.h.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "base/system/http.h"
#include "base/text/endpoint.h"
#include "top/top.h"

#define WAIT_MS 200

static const char *const headers[][2] = {
    {"Content-Security-Policy",
     "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
     "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
     "require-trusted-types-for 'script'"},
    {"X-Content-Type-Options", "nosniff"},
    {"Cross-Origin-Resource-Policy", "same-origin"},
    {"Referrer-Policy", "no-referrer"},
    {"Cache-Control", "no-store"},
    {NULL, NULL},
};

/* ccache 4.7 notices a change of an embedded file only because this comment names __TIME__. */
static const unsigned char page_html[] = {
#embed "page.html" suffix(, 0)
};
static const unsigned char page_css[] = {
#embed "page.css" suffix(, 0)
};
static const unsigned char page_js[] = {
#embed "page.js" suffix(, 0)
};

static const struct {
    const char *path, *content_type;
    const unsigned char *text;
} files[] = {
    {"/", "text/html; charset=utf-8", page_html},
    {"/page.css", "text/css; charset=utf-8", page_css},
    {"/page.js", "text/javascript; charset=utf-8", page_js},
};

static bool ipv4_is_loopback(const struct in_addr *address)
{
    return ntohl(address->s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
}

static bool address_is_loopback(const struct sockaddr_storage *address)
{
    const struct in6_addr *ipv6 = &((const struct sockaddr_in6 *)address)->sin6_addr;
    if (address->ss_family == AF_INET)
        return ipv4_is_loopback(&((const struct sockaddr_in *)address)->sin_addr);
    return IN6_IS_ADDR_LOOPBACK(ipv6) ||
           (IN6_IS_ADDR_V4MAPPED(ipv6) && ipv6->s6_addr[12] == IN_LOOPBACKNET);
}

/* Another site can point its own name at 127.0.0.1, and a browser then lets it read the answers.
 * Such a request carries that name. Any port is taken, because a tunnel changes it. */
static bool host_is_loopback(const char *host)
{
    struct leat_endpoint given;
    struct in_addr ipv4;
    return leat_split_endpoint(host, &given) &&
           (strcasecmp(given.host, "localhost") == 0 || strcmp(given.host, "::1") == 0 ||
            (inet_pton(AF_INET, given.host, &ipv4) == 1 && ipv4_is_loopback(&ipv4)));
}

/* Each snapshot is printed once. */
static bool snapshot_put(FILE *out)
{
    static char *text;
    static uint64_t text_serial;
    uint64_t serial;
    cJSON *snapshot = top_latest_hold(&serial);
    if (!text || serial != text_serial) {
        free(text);
        text = leat_json_print(snapshot);
        text_serial = serial;
    }
    top_latest_release();
    return text && fputs(text, out) >= 0;
}

static unsigned refuse(FILE *out, unsigned status, const char *why)
{
    (void)fprintf(out, "%s\n", why);
    return status;
}

static unsigned route(const void *address, struct leat_http_request *request, FILE *out)
{
    request->content_type = "text/plain; charset=utf-8";
    if (address_is_loopback(address) && !(request->host && host_is_loopback(request->host)))
        return refuse(out, 403, "open this page as localhost, 127.0.0.1 or [::1]");
    if (strcmp(request->method, "GET") != 0)
        return refuse(out, 405, "use GET");
    if (strcmp(request->path, "/snapshot.json") == 0) {
        request->content_type = "application/json";
        return snapshot_put(out) ? 200 : 503;
    }
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        if (strcmp(request->path, files[i].path) == 0) {
            request->content_type = files[i].content_type;
            (void)fputs((const char *)files[i].text, out);
            return 200;
        }
    }
    return refuse(out, 404, "the page is at /");
}

static void url_write(const struct sockaddr_storage *address, char *url, size_t url_bytes)
{
    const struct sockaddr_in *ipv4 = (const struct sockaddr_in *)address;
    const struct sockaddr_in6 *ipv6 = (const struct sockaddr_in6 *)address;
    char host[INET6_ADDRSTRLEN];
    if (address->ss_family == AF_INET)
        (void)snprintf(url, url_bytes, "http://%s:%u/",
                       inet_ntop(AF_INET, &ipv4->sin_addr, host, sizeof(host)),
                       ntohs(ipv4->sin_port));
    else
        (void)snprintf(url, url_bytes, "http://[%s]:%u/",
                       inet_ntop(AF_INET6, &ipv6->sin6_addr, host, sizeof(host)),
                       ntohs(ipv6->sin6_port));
}

int top_web(struct top_model *model, const struct sockaddr_storage *address)
{
    const struct leat_http http = {
        .address = *address, .route = route, .headers = headers, .context = address};
    struct pollfd server = {.events = POLLIN};
    char url[INET6_ADDRSTRLEN + 24];
    url_write(address, url, sizeof(url));
    if (!leat_http_start(&http, &server.fd))
        return cli_fail(CLI_FAILED, LEAT_EINVAL, "top: cannot listen at %s: %s", url,
                        strerror(errno));
    if (!top_collector_start(model))
        return cli_fail(CLI_FAILED, LEAT_ENOMEM, "top: cannot start a thread: %s", strerror(errno));
    if (!address_is_loopback(address))
        cli_warn(model->common, "the page has no authentication, and shows the names of all logs");
    printf(model->common->json ? "{\"url\":\"%s\"}\n" : "serving %s\n", url);
    (void)fflush(stdout);
    while (!cli_interrupted) {
        (void)poll(&server, 1, WAIT_MS);
        leat_http_run();
    }
    leat_http_stop();
    return CLI_OK;
}
