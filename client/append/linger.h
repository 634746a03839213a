/* SPDX-License-Identifier: Apache-2.0
 *
 * The linger: messages wait in the unpublished end of the ring, gathered by log. Each log has
 * a reservation there, and its messages are encoded straight into it. A SKIP fills what is left of
 * it when the linger ends. The client's thread. Tests: tests/client/test_linger.c.
 *
 * - A held message is an ordinary append, with a sequence and a place in the table.
 * - A log's later reservation lies behind its earlier ones, so the node sees its sequences rise.
 * - The tail is not published while a reservation is open. Whatever else enters the ring ends the
 *   linger first, so no claim is open during one.
 * - A linger ends when it holds half of the window or of the ring. So an append that finds no room
 *   never waits for held ones.
 */
#ifndef LEAT_CLIENT_LINGER_H
#define LEAT_CLIENT_LINGER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LINGER_IN_FLIGHT  32768u /* half of them fill a frame in each of 256 logs */
#define LINGER_RING_SHARE 8u     /* a reservation takes at most this part of the ring */

struct leat_client;
struct client_wish;

/* Of one log. */
struct linger_reservation {
    uint64_t next_pos;
    uint32_t left_bytes;
    uint32_t reserved_bytes; /* in this linger, less the SKIPs; 0: it has none */
    uint32_t expected_bytes; /* from the lingers before */
    uint32_t next_log;       /* place + 1 of another log with a reservation; 0: none */
};

struct client_linger {
    uint64_t most_ns;   /* 0: nothing is ever held */
    uint64_t due_ns;    /* UINT64_MAX: nothing is held; 0: it ends before the start returns */
    uint64_t begin_pos; /* the published tail */
    uint32_t count;     /* of held messages */
    uint32_t first_log; /* place + 1 of a log with a reservation; 0: none */
    bool has_replicated;
};

/* Gives the log a new reservation of at least `extent` bytes. Errors: EAGAIN, EPROTO. */
int client_linger_reserve(struct leat_client *client, uint32_t place, uint32_t extent);
/* Hands all held messages to the node. */
void client_linger_end(struct leat_client *client);

/* append.c: starts a message for which client_may_hold(). The caller writes its bytes, and then
 * calls client_linger_check(). */
int client_hold(struct leat_client *client, uint32_t log_id, size_t length,
                const struct client_wish *wish, uint8_t **ret_bytes, uint64_t *ret_sequence);

#endif
