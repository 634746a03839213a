/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps a transaction that is committed in a call before the client's later appends and commits.
 * The call may wait before it sends: for a log to open, or for room. Until then it has a barrier on
 * its logs, and what was started later finds no room in them. The client's thread.
 * Tests: the own tests of bindings/python and bindings/rust.
 */
#ifndef LEAT_CLIENT_ORDER_H
#define LEAT_CLIENT_ORDER_H

#include "client_private.h"

struct client_barrier {
    struct client_barrier *next, **link; /* link NULL: it is in no list */
    const void *call;                    /* the argument of its task */
    bool outlasts_send;                  /* the call may send again */
    unsigned count;
    uint32_t logs[LEAT_TXN_LOGS];
};

void client_barrier_name(struct client_barrier *barrier, uint32_t log);
void client_barrier_add(struct leat_client *client, struct client_barrier *barrier);
void client_barrier_remove(struct client_barrier *barrier); /* also one that is in no list */
/* The running task has sent its transaction. */
void client_barriers_note_send(struct leat_client *client);
/* Whether the log has a barrier, other than the running task's and later ones. */
bool client_barriers_hold(const struct leat_client *client, uint32_t log);

static inline bool client_log_is_held(const struct leat_client *client, uint32_t log)
{
    return __builtin_expect(client->tasks.barriers != NULL, 0) && client_barriers_hold(client, log);
}

#endif
