/* SPDX-License-Identifier: Apache-2.0
 *
 * A caller appends its calls to NAME.in, and picks its replies out of NAME.out. It never sends a
 * call twice: libleat's own session carries an append over a failover, and if that fails, this
 * session ends (SV7).
 *
 * `lock` guards everything. The keeper's thread takes it only while the program is idle, so a
 * program with one thread finds it free.
 */
#ifndef LEAT_CALLER_PRIVATE_H
#define LEAT_CALLER_PRIVATE_H

#include <stdatomic.h>

#include "leat/caller.h"
#include "machine/queue.h"
#include "protocol/calls.h"
#include "store/store.h"
#include "store/system.h"

/* An entry of the inbox. Its key and its value follow. */
struct queued_reply {
    uint16_t kind, has_key;
    int32_t error;
    uint32_t key_length, length;
    uint64_t number, offset;
};

struct leat_caller {
    pthread_mutex_t lock;
    struct leat_client *client;
    int descriptor;
    struct calls calls;
    uint64_t timeout_ns, session_timeout_ns, spin_ns;
    uint32_t in_flight_max, deadline_mask;
    bool wants_events;

    uint64_t taken;         /* calls whose reply the program has */
    uint64_t *deadlines_ns; /* by number */
    uint8_t *claim;         /* its tag */
    size_t claim_length;
    uint64_t pumped;  /* `sent` at the last pump */
    uint32_t batched; /* calls in the client's open batch */
    uint64_t sent_ns; /* by the coarse clock */

    struct leat_reader *reader;
    uint64_t reopen_ns, misses;
    /* The program holds pointers into `given`, so replies are added to `inbox`. */
    struct queue inbox, given, reply;
    uint64_t awaited; /* the call whose reply goes to `reply` */
    bool is_sleeping, has_lost_reply;
    int connection; /* as in LEAT_REPLY_CONNECTION */
    char why[320];

    pid_t pid; /* 0: the keeper does not run */
    pthread_t keeper;
    int keeper_wake, sleeper_wake;
    atomic_uint activity; /* since the keeper last looked */
    atomic_bool is_closing;
    struct store store;
};

enum caller_activity { CALLER_SENT = 1, CALLER_POLLED = 2 };

static inline void caller_note(struct leat_caller *caller, enum caller_activity activity)
{
    if (!(atomic_load_explicit(&caller->activity, memory_order_relaxed) & activity))
        atomic_fetch_or(&caller->activity, activity);
}

static inline bool caller_has_ended(const struct leat_caller *caller)
{
    return caller->calls.error != LEAT_OK;
}

/* Hands the open batch to the node. False: it stays open for a later attempt. */
static inline bool caller_flush(struct leat_caller *caller)
{
    if (caller->batched > 0 && leat_batch_commit(caller->client, LEAT_ACK_DURABLE | LEAT_STORED,
                                                 UINT64_MAX, 0, NULL) == LEAT_OK)
        caller->batched = 0;
    return caller->batched == 0;
}

/* ---- inbox.c ---- */

/* Ends the session, and its pending calls as unknown. `why` is a static text. */
void caller_end(struct leat_caller *caller, int error, const char *why);
/* Takes results and output, and keeps the deadlines. Returns true if more output is waiting.
 * Otherwise the descriptor is armed. */
bool caller_pump(struct leat_caller *caller);
/* Pumps until `is_done`, the deadline or a signal. It sleeps without the lock. */
void caller_await(struct leat_caller *caller, bool (*is_done)(const struct leat_caller *),
                  uint64_t timeout_ns);

/* ---- call.c ---- */

/* Starts to append a record of the session that is no call. */
int caller_send(struct leat_caller *caller, uint8_t kind, uint64_t number, struct span value);

#endif
