/* SPDX-License-Identifier: Apache-2.0
 *
 * See link.h.
 */
#include "standby/link.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/compare.h"
#include "common/leat_cli.h"

#define LOOK_MS       50 /* between two looks at standby_is_over() */
#define FILES_LOOK_NS (100 * STANDBY_MS_NS)
#define KEY_BATCHES_MAX                                                                            \
    (1u << 22) /* of four records each; RFC 8446, 5.5, allows 2^24.5 records                       \
                */

/* ---- the end of the process ---- */

static const struct standby_directory *watched; /* set before any thread starts */
static atomic_bool is_ended;

void standby_watch(const struct standby_directory *directory)
{
    watched = directory;
}

void standby_end(void)
{
    is_ended = true;
}

bool standby_is_over(void)
{
    return is_ended || cli_interrupted || (watched && standby_is_promoted(watched));
}

void standby_sleep_until(uint64_t until_ns)
{
    for (uint64_t now_ns; (now_ns = standby_now_ns()) < until_ns && !standby_is_over();)
        usleep((useconds_t)(least(until_ns - now_ns, LOOK_MS * STANDBY_MS_NS) / 1000 + 1));
}

/* ---- addresses ---- */

unsigned standby_addresses_parse(const char *list, struct standby_address all[LEAT_NODES_MAX],
                                 const char **ret_item)
{
    for (unsigned count = 0;; count++) {
        size_t length = strcspn(list, ",");
        *ret_item = list;
        if (count == LEAT_NODES_MAX || length >= sizeof(all->name))
            return 0;
        (void)snprintf(all[count].name, sizeof(all->name), "%.*s", (int)length, list);
        if (!leat_parse_server(all[count].name, STANDBY_PORT, &all[count].endpoint))
            return 0;
        if (list[length] == 0)
            return count + 1;
        list += length + 1;
    }
}

int standby_look_up(const struct leat_endpoint *endpoint, struct addrinfo **ret_addresses)
{
    char port[8];
    (void)snprintf(port, sizeof(port), "%u", endpoint->port);
    return getaddrinfo(endpoint->host, port, &(struct addrinfo){.ai_socktype = SOCK_STREAM},
                       ret_addresses);
}

/* ---- the socket ---- */

static int fail_errno(struct standby_link *link, const char *what)
{
    return standby_fail(link->error, LEAT_ECLOSED, "%s: %s", what, strerror(errno));
}

static int socket_wait(struct standby_link *link, short events)
{
    uint64_t began_ns = standby_now_ns();
    for (uint64_t now_ns = began_ns; !standby_is_over(); now_ns = standby_now_ns()) {
        if (link->until_ns != 0 && now_ns >= link->until_ns)
            return standby_fail(link->error, LEAT_EDEADLINE, "it did not finish in time");
        if (now_ns - began_ns >= link->silence_ns)
            return standby_fail(link->error, LEAT_EDEADLINE, "no answer for %g s",
                                (double)link->silence_ns / 1e9);
        if (poll(&(struct pollfd){link->socket, events, 0}, 1, LOOK_MS) > 0)
            return LEAT_OK;
    }
    return standby_fail(link->error, LEAT_ECLOSED, "this process is ending");
}

static int socket_send(struct standby_link *link, const void *bytes, size_t length_bytes)
{
    for (size_t done = 0; done < length_bytes;) {
        int rc = socket_wait(link, POLLOUT);
        if (rc != LEAT_OK)
            return rc;
        ssize_t count =
            send(link->socket, (const char *)bytes + done, length_bytes - done, MSG_NOSIGNAL);
        if (count < 0 && errno != EAGAIN && errno != EINTR)
            return fail_errno(link, "the connection is lost");
        done += count > 0 ? (size_t)count : 0;
        *link->sent_bytes += count > 0 ? (uint64_t)count : 0;
    }
    return LEAT_OK;
}

/* Returns how many bytes have come, at least one. */
static int socket_receive(struct standby_link *link, void *to, size_t room_bytes)
{
    for (;;) {
        int rc = socket_wait(link, POLLIN);
        if (rc != LEAT_OK)
            return rc;
        ssize_t count = recv(link->socket, to, room_bytes, 0);
        if (count == 0)
            return standby_fail(link->error, LEAT_ECLOSED, "it has closed the connection");
        if (count < 0 && errno != EAGAIN && errno != EINTR)
            return fail_errno(link, "the connection is lost");
        if (count > 0) {
            *link->received_bytes += (uint64_t)count;
            return (int)count;
        }
    }
}

static int address_connect(struct standby_link *link, const struct addrinfo *address)
{
    int error = 0;
    link->socket = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (link->socket < 0 ||
        (connect(link->socket, address->ai_addr, address->ai_addrlen) != 0 && errno != EINPROGRESS))
        return fail_errno(link, "cannot connect");
    int rc = socket_wait(link, POLLOUT);
    (void)getsockopt(link->socket, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof(error)});
    errno = error;
    return rc == LEAT_OK && error != 0 ? fail_errno(link, "cannot connect") : rc;
}

int standby_link_connect(struct standby_link *link, const struct leat_endpoint *endpoint)
{
    struct addrinfo *addresses;
    int rc = standby_look_up(endpoint, &addresses);
    if (rc != 0)
        return standby_fail(link->error, LEAT_ENOTFOUND, "cannot look up its name: %s",
                            gai_strerror(rc));
    rc = LEAT_ENOTFOUND;
    for (const struct addrinfo *one = addresses; one && rc != LEAT_OK; one = one->ai_next) {
        standby_link_close(link);
        rc = address_connect(link, one);
    }
    freeaddrinfo(addresses);
    return rc;
}

void standby_link_close(struct standby_link *link)
{
    if (link->socket >= 0)
        close(link->socket);
    leat_tls_free(link->tls);
    free(link->body.bytes);
    link->socket = -1;
    link->tls = NULL;
    link->body = (struct standby_buffer){0};
    link->queued_bytes = 0;
}

/* ---- the greetings and the handshake ---- */

int standby_link_greet(struct standby_link *link, uint32_t node_id)
{
    struct standby_greeting greeting = {.version = STANDBY_LINK_VERSION, .node_id = node_id};
    memcpy(greeting.magic, STANDBY_LINK_MAGIC, sizeof(greeting.magic));
    (void)setsockopt(link->socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    return socket_send(link, &greeting, sizeof(greeting));
}

int standby_link_hear(struct standby_link *link, uint32_t *ret_node_id)
{
    struct standby_greeting greeting;
    for (size_t done = 0; done < sizeof(greeting);) {
        int count = socket_receive(link, (char *)&greeting + done, sizeof(greeting) - done);
        if (count < 0)
            return count;
        done += (size_t)count;
    }
    if (memcmp(greeting.magic, STANDBY_LINK_MAGIC, sizeof(greeting.magic)) != 0)
        return standby_fail(link->error, LEAT_EPROTO, "it is not leat standby: check the address");
    if (greeting.version != STANDBY_LINK_VERSION)
        return standby_fail(link->error, LEAT_EVERSION,
                            "its link has version %u, expected %u: upgrade Leat on the follower "
                            "first, and then on the server",
                            greeting.version, STANDBY_LINK_VERSION);
    *ret_node_id = greeting.node_id;
    return LEAT_OK;
}

static struct leat_credential_files files_of(const struct leat_config *config)
{
    return (struct leat_credential_files){config->security.ca,
                                          {config->security.certificate, config->security.key}};
}

int standby_credentials(const struct leat_config *config, struct leat_credentials **ret_credentials,
                        char *error)
{
    const struct leat_credential_files files = files_of(config);
    if (!leat_config_is_secure(config))
        return standby_fail(error, LEAT_ECONFIG,
                            "a standby's link needs TLS, and %s has no security.ca: see leat cert "
                            "--help",
                            config->path);
    return leat_credentials_load(&files, &config->cluster, config->node_id, ret_credentials, error,
                                 STANDBY_ERROR_BYTES);
}

uint64_t standby_credentials_stamp(const struct leat_config *config)
{
    const struct leat_credential_files files = files_of(config);
    return leat_credentials_stamp(&files);
}

static int tls_send(struct standby_link *link)
{
    return socket_send(link, link->wire,
                       leat_tls_output(link->tls, link->wire, sizeof(link->wire)));
}

static int tls_fail(struct standby_link *link, enum leat_tls_state state)
{
    const char *reason = leat_tls_reason(link->tls);
    (void)tls_send(link); /* the alert */
    if (state == LEAT_TLS_UNTRUSTED || state == LEAT_TLS_REVOKED)
        return standby_fail(link->error, LEAT_EPERM, "%s", reason);
    if (state == LEAT_TLS_REJECTED &&
        (strstr(reason, "certificate") || strstr(reason, "unknown ca")))
        return standby_fail(link->error, LEAT_EPERM,
                            "it refuses this host's certificate (%s): check the CA, and the serial "
                            "in --allow",
                            reason);
    return standby_fail(link->error, LEAT_EPROTO, "TLS finds damaged bytes on the link: %s",
                        reason);
}

/* Gives TLS the next bytes from the socket. */
static int tls_feed(struct standby_link *link, enum leat_tls_state *ret_state)
{
    int count = socket_receive(link, link->wire, sizeof(link->wire));
    if (count < 0)
        return count;
    *ret_state = leat_tls_input(link->tls, link->wire, (uint32_t)count);
    return *ret_state > LEAT_TLS_DONE ? tls_fail(link, *ret_state) : LEAT_OK;
}

int standby_link_secure(struct standby_link *link, const struct leat_config *config, bool initiates,
                        uint32_t peer_id, uint64_t serial_min)
{
    struct leat_credentials *credentials = NULL;
    link->config = config;
    link->stamp = standby_credentials_stamp(config); /* before they are read */
    link->looked_ns = link->keyed_ns = standby_now_ns();
    link->key_batches = 0;
    int rc = standby_credentials(config, &credentials, link->error);
    if (rc != LEAT_OK)
        return rc;
    link->error[0] = 0;
    link->tls = leat_tls_new(credentials, initiates,
                             &(struct leat_certificate_name){config->cluster, peer_id, serial_min});
    leat_credentials_free(credentials);
    if (!link->tls)
        return standby_fail(link->error, LEAT_ENOMEM, "no memory for TLS");
    enum leat_tls_state state = leat_tls_input(link->tls, NULL, 0);
    while ((rc = tls_send(link)) == LEAT_OK && state != LEAT_TLS_DONE) {
        if ((rc = tls_feed(link, &state)) != LEAT_OK)
            break;
    }
    return rc;
}

/* ---- messages ---- */

static bool files_have_changed(struct standby_link *link, uint64_t now_ns)
{
    if (now_ns - link->looked_ns < FILES_LOOK_NS)
        return false;
    link->looked_ns = now_ns;
    return standby_credentials_stamp(link->config) != link->stamp;
}

static bool key_renew(struct standby_link *link, uint64_t now_ns)
{
    if (++link->key_batches < KEY_BATCHES_MAX &&
        now_ns - link->keyed_ns < link->config->security.rekey_ns)
        return true;
    link->keyed_ns = now_ns;
    link->key_batches = 0;
    return leat_tls_update_key(link->tls);
}

/* Every request and every record leaves here. */
int standby_link_flush(struct standby_link *link)
{
    if (link->queued_bytes == 0)
        return LEAT_OK;
    uint64_t now_ns = standby_now_ns();
    if (files_have_changed(link, now_ns))
        return standby_fail(link->error, LEAT_ECLOSED,
                            "this host's certificates have changed, so the link needs a new "
                            "handshake");
    if (!key_renew(link, now_ns) || !leat_tls_write(link->tls, link->queue, link->queued_bytes))
        return standby_fail(link->error, LEAT_ENOMEM, "TLS cannot encrypt");
    link->queued_bytes = 0;
    return tls_send(link);
}

static int queue_add(struct standby_link *link, const void *bytes, size_t length_bytes)
{
    int rc = LEAT_OK;
    for (size_t done = 0; rc == LEAT_OK && done < length_bytes;) {
        size_t count = least(length_bytes - done, sizeof(link->queue) - link->queued_bytes);
        memcpy(link->queue + link->queued_bytes, (const char *)bytes + done, count);
        link->queued_bytes += count;
        done += count;
        if (link->queued_bytes == sizeof(link->queue))
            rc = standby_link_flush(link);
    }
    return rc;
}

int standby_link_send(struct standby_link *link, enum standby_kind kind, const void *body,
                      size_t length_bytes)
{
    const struct standby_head head = {kind, (uint32_t)length_bytes};
    int rc = queue_add(link, &head, sizeof(head));
    return rc == LEAT_OK ? queue_add(link, body, length_bytes) : rc;
}

static int tls_receive(struct standby_link *link, void *to, uint32_t length_bytes)
{
    for (uint32_t done = 0, count = 0; done < length_bytes; done += count) {
        enum leat_tls_state state =
            leat_tls_read_some(link->tls, (char *)to + done, length_bytes - done, &count);
        int rc = state != LEAT_TLS_DONE ? tls_fail(link, state)
                 : count == 0           ? tls_feed(link, &state)
                                        : LEAT_OK;
        if (rc != LEAT_OK)
            return rc;
    }
    return LEAT_OK;
}

int standby_link_receive(struct standby_link *link, bool is_from_server,
                         struct standby_message *ret_message)
{
    struct standby_head head = {0};
    int rc = standby_link_flush(link);
    if (rc != LEAT_OK || (rc = tls_receive(link, &head, sizeof(head))) != LEAT_OK)
        return rc;
    if (standby_head_is_legal(&head, is_from_server)) {
        if (!standby_buffer_reserve(&link->body, head.length_bytes))
            return standby_fail(link->error, LEAT_ENOMEM, "no memory for its message");
        rc = tls_receive(link, link->body.bytes, head.length_bytes);
        if (rc != LEAT_OK || standby_message_parse(&head, link->body.bytes, ret_message))
            return rc;
    }
    return standby_fail(link->error, LEAT_EPROTO, "it sent a malformed message of kind %u",
                        head.kind);
}
