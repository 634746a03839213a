/* SPDX-License-Identifier: Apache-2.0
 *
 * A TCP connection to a gateway, with or without TLS. Nothing here waits. A function that fails
 * returns ENONODE, or another error if a second attempt would fail too, and writes `why`.
 */
#ifndef LEAT_SERVICE_TRANSPORT_H
#define LEAT_SERVICE_TRANSPORT_H

#include "machine/queue.h"
#include "remote/gateways.h"

struct transport {
    int descriptor; /* -1: closed */
    SSL *tls;
    bool is_ready;       /* the handshake of TLS has ended, if there is one */
    bool is_blocked;     /* the socket has refused bytes */
    bool has_progressed; /* bytes have come, or a blocked socket has taken some */
    struct queue unsent;
};

/* queue_add without its padding. */
static inline uint8_t *queue_add_exactly(struct queue *queue, size_t length)
{
    uint8_t *added = queue_add(queue, length);
    if (added)
        queue->tail_pos -= queue_extent(length) - length;
    return added;
}

int transport_open(struct transport *transport, const struct endpoint *endpoint, SSL_CTX *tls,
                   char *why);
void transport_close(struct transport *transport);
/* Copies bytes for the next flush. The transport must be ready. */
int transport_write(struct transport *transport, struct span bytes);
int transport_flush(struct transport *transport, char *why);
/* Returns how many bytes it has read, which may be 0. If fewer than `capacity`, no more are
 * waiting except in the socket. */
ssize_t transport_read(struct transport *transport, uint8_t *bytes, size_t capacity, char *why);

#endif
