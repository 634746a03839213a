/* SPDX-License-Identifier: Apache-2.0
 *
 * The extension of a ring on demand (base/local/ring.h, ADR 0128). The client's thread.
 *
 *   NONE -> USED      a record does not fit the resident part
 *   USED -> LEAVING   little was appended for a while, and the ring is empty
 *   LEAVING -> USED   as from NONE, but without a request
 *   LEAVING -> NONE   the node has passed the last record in it
 *
 * Unless it is USED, no record ends behind EXTENSION_RECORDS_END, so a SKIP always has room.
 * Tests: tests/client/test_on_demand.c.
 */
#ifndef LEAT_CLIENT_EXTENSION_H
#define LEAT_CLIENT_EXTENSION_H

#include <stdint.h>

#include "base/local/ring.h"

#define EXTENSION_RECORDS_END (LEAT_RING_RESIDENT_BYTES - LEAT_RING_ALIGN)
/* From here on, a ring without its extension begins again as soon as it is empty. */
#define EXTENSION_WRAP_BYTES (LEAT_RING_RESIDENT_BYTES / 2)

struct leat_client;
struct client_rings;

enum extension_state { EXTENSION_NONE, EXTENSION_USED, EXTENSION_LEAVING };

struct client_extension {
    uint64_t wrap_bytes; /* ring_bytes in a whole ring; otherwise EXTENSION_WRAP_BYTES */
    enum extension_state state;
    int error;         /* NONE: of the last attempt, */
    uint64_t retry_ns; /* which stands until then */
    uint64_t due_ns;   /* of the next client_extension_review(); UINT64_MAX: NONE */
    uint64_t seen_pos; /* the ring's tail at the last one */
};

/* Makes the ring whole. Waits for the node. Errors: EAGAIN, ENOMEM, ESYSTEM. */
int client_extend(struct leat_client *client);
/* The same for the fresh rings, if they are to take the appends of a whole ring. After an error the
 * caller hangs up. */
int client_extend_fresh(struct leat_client *client);
/* Gives the extension back if it is not needed. For a client that is UP, from `due_ns` on. */
void client_extension_review(struct leat_client *client, uint64_t now_ns);

/* Fills the rest of the ring with a SKIP. There must be room for it. */
void client_ring_skip(struct leat_client *client);

#endif
