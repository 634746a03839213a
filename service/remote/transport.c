/* SPDX-License-Identifier: Apache-2.0
 *
 * See transport.h. TLS works on memory, because OpenSSL's own writes could raise SIGPIPE in the
 * program. Tests: tests/apps/grpc/test_remote_caller.py.
 */
#include "remote/transport.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <unistd.h>

static int system_failure(char *why)
{
    return remote_explain(why, LEAT_ENONODE, "%m");
}

static bool tls_begin(struct transport *transport, const char *name, SSL_CTX *context)
{
    char host[GATEWAY_TEXT_BYTES] = "";
    size_t length = strlen(name);
    memcpy(host, name, length - (name[length - 1] == '.')); /* no certificate has the final dot */
    SSL *tls = transport->tls = SSL_new(context);
    if (!tls)
        return false;
    SSL_set_bio(tls, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_connect_state(tls);
    if (!SSL_get_rbio(tls) || !SSL_get_wbio(tls) ||
        (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls), host) != 1 &&
         (SSL_set1_host(tls, host) != 1 || SSL_set_tlsext_host_name(tls, host) != 1)))
        return false;
    ERR_clear_error();
    return SSL_get_error(tls, SSL_do_handshake(tls)) == SSL_ERROR_WANT_READ;
}

int transport_open(struct transport *transport, const struct endpoint *endpoint, SSL_CTX *tls,
                   char *why)
{
    const int yes = 1;
    int descriptor =
        socket(endpoint->address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    *transport = (struct transport){.descriptor = descriptor, .is_ready = !tls};
    if (descriptor < 0 || setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes)) != 0)
        return system_failure(why);
    if (connect(descriptor, (const struct sockaddr *)&endpoint->address, endpoint->address_bytes) !=
            0 &&
        errno != EINPROGRESS)
        return system_failure(why);
    return !tls || tls_begin(transport, endpoint->name->host, tls) ? LEAT_OK : LEAT_ENOMEM;
}

void transport_close(struct transport *transport)
{
    if (transport->descriptor >= 0) {
        shutdown(transport->descriptor, SHUT_RDWR); /* a forked child may hold it too */
        close(transport->descriptor);
    }
    SSL_free(transport->tls);
    free(transport->unsent.bytes);
    *transport = (struct transport){.descriptor = -1};
}

/* Moves what TLS has encrypted to `unsent`. */
static int tls_collect(struct transport *transport)
{
    BIO *output = SSL_get_wbio(transport->tls);
    size_t length = BIO_ctrl_pending(output);
    uint8_t *room = length > 0 ? queue_add_exactly(&transport->unsent, length) : NULL;
    return length == 0 || (room && BIO_read(output, room, (int)length) == (int)length)
               ? LEAT_OK
               : LEAT_ENOMEM;
}

int transport_write(struct transport *transport, struct span bytes)
{
    if (transport->tls)
        return SSL_write(transport->tls, bytes.data, (int)bytes.length) > 0 ? tls_collect(transport)
                                                                            : LEAT_ENOMEM;
    uint8_t *room = queue_add_exactly(&transport->unsent, bytes.length);
    if (room)
        span_put(room, bytes);
    return room ? LEAT_OK : LEAT_ENOMEM;
}

int transport_flush(struct transport *transport, char *why)
{
    struct queue *unsent = &transport->unsent;
    if (transport->tls && tls_collect(transport) != LEAT_OK)
        return LEAT_ENOMEM;
    if (queue_bytes(unsent) == 0)
        return LEAT_OK;
    ssize_t sent = send(transport->descriptor, queue_at(unsent, unsent->head_pos),
                        queue_bytes(unsent), MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR)
        return system_failure(why);
    if (sent > 0) {
        unsent->head_pos += (size_t)sent;
        transport->has_progressed |= transport->is_blocked;
    }
    transport->is_blocked = queue_bytes(unsent) > 0;
    return LEAT_OK;
}

static ssize_t socket_read(struct transport *transport, uint8_t *bytes, size_t capacity, char *why)
{
    ssize_t length = recv(transport->descriptor, bytes, capacity, 0);
    if (length < 0)
        return errno == EAGAIN || errno == EINTR ? 0 : system_failure(why);
    transport->has_progressed = true;
    return length > 0 ? length : remote_explain(why, LEAT_ENONODE, "it has closed the connection");
}

static int tls_failure(const struct transport *transport, char *why)
{
    long verdict = SSL_get_verify_result(transport->tls);
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    ERR_clear_error();
    if (verdict != X509_V_OK)
        return remote_explain(why, LEAT_EPERM, "its certificate is not accepted: %s",
                              X509_verify_cert_error_string(verdict));
    if (!transport->is_ready)
        return remote_explain(
            why, LEAT_EPROTO,
            "the handshake of TLS failed: %s; does it use TLS? If not, give it as http://HOST:PORT",
            reason ? reason : "no reason");
    return remote_explain(why, LEAT_ENONODE, "%s", reason ? reason : "it has ended TLS");
}

ssize_t transport_read(struct transport *transport, uint8_t *bytes, size_t capacity, char *why)
{
    SSL *tls = transport->tls;
    size_t length = 0;
    if (!tls)
        return socket_read(transport, bytes, capacity, why);
    ssize_t received = socket_read(transport, bytes, capacity, why);
    if (received > 0 && BIO_write(SSL_get_rbio(tls), bytes, (int)received) != received)
        return LEAT_ENOMEM;
    ERR_clear_error();
    while (length < capacity) {
        int rc = SSL_read(tls, bytes + length, (int)(capacity - length));
        transport->is_ready |= SSL_is_init_finished(tls);
        if (rc <= 0 && length == 0 && SSL_get_error(tls, rc) != SSL_ERROR_WANT_READ)
            return tls_failure(transport, why);
        if (rc <= 0)
            break;
        length += (size_t)rc;
    }
    return length > 0 || received >= 0 ? (ssize_t)length : received;
}
