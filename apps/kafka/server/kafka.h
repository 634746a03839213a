/* SPDX-License-Identifier: Apache-2.0
 *
 * What all of leat-kafka shares: its globals, waiting, and the way to the replicated state.
 *
 * One thread runs everything. Each connection, each owned partition, the lease and the catalogue
 * have a fiber. A fiber waits for a condition, which the loop tests in every turn.
 */
#ifndef LEAT_KAFKA_KAFKA_H
#define LEAT_KAFKA_KAFKA_H

#include <stdlib.h>
#include <uthash.h>
#include <utlist.h>

#include "gateway.h"
#include "gateway/fiber.h"
#include "leat/async.h"
#include "state/state.h"

#define NEVER      INT64_MAX
#define TICK_MS    100
#define START_MS   60000       /* that a step of the start waits for the node */
#define RING_BYTES (16u << 20) /* of the client; it holds the largest record */

/* The body may remove `item`, and must not wait. */
#define HASH_EACH(head, item)                                                                      \
    for (__typeof__(head)(item) = (head), item##_next;                                             \
         (item) && (item##_next = (item)->hh.next, true); (item) = item##_next)

struct kafka_options {
    const char *advertise, *auto_create, *strict;
    uint64_t partitions, user_partitions, lease_ms, rebalance_delay_ms, request_bytes, client_bytes;
    uint64_t txn_timeout_ms;
};

struct kafka_counters {
    uint64_t requests, malformed, produced_records, produced_bytes, fetched_records, fetched_bytes;
    uint64_t duplicates, refused_batches, claims, markers, rebalances, checkpoints;
};

struct kafka {
    struct kafka_options options;
    struct kafka_counters counters;
    struct leat_client *client; /* non-blocking; for the partitions */
    struct leat_service *service;
    uint32_t log; /* of the state */
    struct state state;
    int32_t node;
    int64_t incarnation; /* of this gateway's lease; 0: it has none */
    int64_t now_ms;      /* monotonic; of this turn */
    int64_t timeout_ms, complained_ms;
    uint64_t newest_connection;
    bool lacks_catalogue; /* the last attempt to synchronize it failed */
    bool is_stopping;
    bool has_worked; /* this pass changed something, so another follows */
};

extern struct kafka kafka;

static inline int64_t kafka_deadline(void)
{
    return kafka.now_ms + kafka.timeout_ms;
}

static inline uint64_t kafka_timeout_ns(void)
{
    return (uint64_t)kafka.timeout_ms * NS_PER_MS;
}

/* What clients can cause is logged once a second at most. */
static inline bool kafka_may_complain(void)
{
    if (kafka.now_ms - kafka.complained_ms < 1000)
        return false;
    kafka.complained_ms = kafka.now_ms;
    return true;
}

/* ---- waits.c ---- */

typedef bool condition(void *argument);

/* Returns true while the condition holds, and false at the deadline, at shutdown or once *canceled
 * is set. `canceled` may be NULL. */
bool wait_for(condition *holds, void *argument, int64_t deadline_ms, const bool *canceled);
bool flag_is_set(void *flag);
void wait_ms(int64_t duration_ms, const bool *canceled);
/* Runs a function that uses libleat's waiting calls, and returns its result. */
int wait_for_call(int (*function)(void *context), void *context);
/* Runs the fibers whose wait is over. Returns the next deadline. */
int64_t waits_turn(void);
void fiber_spawn(void (*main)(void *argument), void *argument);

/* ---- replica.c ---- */

int replica_open(void);
void replica_close(void);

/* Its memory must last until `has_ended` is set. */
struct submission {
    bool has_ended;
    int failure; /* enum leat_error, if it was not applied */
    struct outcome outcome;
};

void submission_end(void *user, int error); /* a callback whose `user` is a submission */

/* A command in the gateway's own name. */
struct command_head command_head(enum command_kind kind);
/* `submission` may be NULL. */
void command_start(struct command_head head, const void *body, struct submission *submission);
/* KAFKA_COORDINATOR_NOT_AVAILABLE: it may still be applied. KAFKA_UNSUPPORTED_VERSION: another
 * gateway could not read it. */
struct outcome command_run(struct command_head head, const void *body);
/* True when the state has every command that was applied anywhere before this call. */
bool barrier_pass(void);
bool kafka_coordinates(const char *key);

/* ---- lease.c ---- */

bool lease_options_check(void);
void lease_start(void);
void lease_turn(void); /* sets kafka.incarnation */
void lease_end(void);
const char *lease_defect(void); /* for /health; NULL: none */

#endif
