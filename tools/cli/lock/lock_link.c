/* SPDX-License-Identifier: Apache-2.0
 *
 * As much of the Redis protocol as leat lock needs, over a non-blocking OpenSSL BIO.
 */
#include "lock/lock_link.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/system/loopback.h"
#include "base/system/now.h"
#include "base/text/endpoint.h"

#define REQUEST_BYTES 2048

uint64_t lock_now_ns(void)
{
    return leat_now_ns(CLOCK_BOOTTIME);
}

void lock_link_close(struct lock_link *link)
{
    BIO_free_all(link->bio);
    link->bio = NULL;
}

void lock_link_move(struct lock_link *link)
{
    size_t length = strcspn(link->next, ",");
    lock_link_close(link);
    (void)snprintf(link->server, sizeof(link->server), "%.*s", (int)length, link->next);
    link->next = link->next[length] ? link->next + length + 1 : link->servers;
}

bool lock_link_open(struct lock_link *link)
{
    link->next = link->servers;
    do {
        size_t length = strcspn(link->next, ",");
        if (length == 0 || length >= sizeof(link->server))
            return false;
        link->server_count++;
        lock_link_move(link);
        if (!leat_parse_server(link->server, 0, &(struct leat_endpoint){0}))
            return false;
    } while (link->next != link->servers);
    lock_link_move(link);
    return true;
}

static bool link_fail(struct lock_link *link, const char *reason)
{
    unsigned long error = ERR_get_error();
    const char *said =
        ERR_SYSTEM_ERROR(error) ? strerror(ERR_GET_REASON(error)) : ERR_reason_error_string(error);
    (void)snprintf(link->line, sizeof(link->line), "%s", said ? said : reason);
    ERR_clear_error();
    lock_link_close(link);
    return false;
}

/* After a call on the BIO that did not succeed. True: repeat it. */
static bool link_wait(struct lock_link *link, uint64_t deadline_ns)
{
    uint64_t now_ns = lock_now_ns();
    if (!BIO_should_retry(link->bio))
        return link_fail(link, "the connection was closed");
    if (now_ns >= deadline_ns)
        return link_fail(link, "no reply in time");
    struct pollfd wait = {.fd = (int)BIO_get_fd(link->bio, NULL),
                          .events = BIO_should_read(link->bio) ? POLLIN : POLLOUT};
    uint64_t wait_ms = (deadline_ns - now_ns) / 1000000 + 1;
    if (poll(&wait, 1, wait_ms < 1000 ? (int)wait_ms : 1000) < 0 && errno == EINTR)
        return link_fail(link, "interrupted");
    return true;
}

static bool tls_push(struct lock_link *link)
{
    const char *host = BIO_get_conn_hostname(link->bio);
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *tls = NULL;
    BIO *filter = NULL;
    if (host && context && SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) &&
        (link->authority ? SSL_CTX_load_verify_file(context, link->authority)
                         : SSL_CTX_set_default_verify_paths(context)))
        filter = BIO_new_ssl(context, 1);
    SSL_CTX_free(context);
    if (!filter)
        return false;
    link->bio = BIO_push(filter, link->bio);
    (void)BIO_get_ssl(filter, &tls);
    SSL_set_verify(tls, SSL_VERIFY_PEER, NULL);
    struct in6_addr address; /* SNI carries only names */
    bool is_name =
        inet_pton(AF_INET, host, &address) != 1 && inet_pton(AF_INET6, host, &address) != 1;
    return SSL_set1_host(tls, host) == 1 && (!is_name || SSL_set_tlsext_host_name(tls, host) == 1);
}

static bool link_exchange(struct lock_link *link, const char *const *words, unsigned count,
                          uint64_t deadline_ns)
{
    char request[REQUEST_BYTES];
    int length = snprintf(request, sizeof(request), "*%u\r\n", count);
    for (unsigned i = 0; i < count && length < REQUEST_BYTES; i++)
        length += snprintf(request + length, sizeof(request) - (size_t)length, "$%zu\r\n%s\r\n",
                           strlen(words[i]), words[i]);
    if (length >= REQUEST_BYTES)
        return link_fail(link, "the request is too long");
    for (int at = 0; at < length;) {
        int sent = BIO_write(link->bio, request + at, length - at);
        if (sent <= 0 && !link_wait(link, deadline_ns))
            return false;
        at += sent > 0 ? sent : 0;
    }
    for (int at = 0; at < (int)sizeof(link->line);) {
        int got = BIO_read(link->bio, link->line + at, (int)sizeof(link->line) - at);
        if (got <= 0 && !link_wait(link, deadline_ns))
            return false;
        at += got > 0 ? got : 0;
        if (at >= 2 && link->line[at - 1] == '\n') {
            link->line[at - 2] = 0;
            return true;
        }
    }
    return link_fail(link, "the server is not leat-kv");
}

/* Of TCP, or of TLS once that is pushed. */
static bool link_connect(struct lock_link *link, uint64_t deadline_ns)
{
    while (BIO_do_connect(link->bio) <= 0) {
        if (!link_wait(link, deadline_ns))
            return false;
    }
    return true;
}

static bool link_secure(struct lock_link *link, uint64_t deadline_ns)
{
    struct sockaddr_storage peer = {0};
    socklen_t peer_bytes = sizeof(peer);
    (void)getpeername((int)BIO_get_fd(link->bio, NULL), (struct sockaddr *)&peer, &peer_bytes);
    if (!link->uses_tls && (link->allows_insecure || leat_is_loopback(&peer)))
        return true;
    if (tls_push(link) ? link_connect(link, deadline_ns) : link_fail(link, "cannot set up TLS"))
        return true;
    size_t length = strlen(link->line);
    if (!link->uses_tls)
        (void)snprintf(link->line + length, sizeof(link->line) - length,
                       " (beyond loopback, it uses TLS: see --tls-ca and --allow-insecure)");
    return false;
}

bool lock_link_ask(struct lock_link *link, const char *const *words, unsigned count,
                   uint64_t deadline_ns)
{
    if (link->bio)
        return link_exchange(link, words, count, deadline_ns);
    link->bio = BIO_new_connect(link->server);
    if (!link->bio || BIO_set_nbio(link->bio, 1) != 1)
        return link_fail(link, "cannot set up the connection");
    if (!link_connect(link, deadline_ns) || !link_secure(link, deadline_ns))
        return false;
    (void)fcntl((int)BIO_get_fd(link->bio, NULL), F_SETFD, FD_CLOEXEC);
    const char *const login[] = {"AUTH", link->user, link->password};
    if (link->password && !link_exchange(link, login, 3, deadline_ns))
        return false;
    if (link->password && link->line[0] != '+') {
        lock_link_close(link);
        return true;
    }
    return link_exchange(link, words, count, deadline_ns);
}
