/* SPDX-License-Identifier: Apache-2.0
 *
 * Whose turn it is to write to a database, and who holds its named locks. Both follow from the
 * claims in its log, so every gateway has the same view of them.
 *
 * The turn only prevents conflicts. Rule DB4 alone keeps the pages correct, so a gateway may take
 * the turn from a silent one without knowing whether that one has stopped.
 */
#ifndef SQL_CLAIMS_H
#define SQL_CLAIMS_H

#include "gateway/fiber.h"
#include "leat/service.h"
#include "replica/record.h"

#define WAITING_GATEWAYS_MAX 64u
#define LOCKS_MAX            256u
#define RENEWALS_PER_TIMEOUT 5u /* of a lock */
/* The `user` of a claim's append is at most this, and that of any other record is larger. */
#define TICKET_MAX UINT32_MAX

/* The names of locks. A WRITE lock of LOCK TABLES has its table's name, and a READ lock its
 * owner's. Those of GET_LOCK come after both. */
#define WRITE_LOCK_LAST UINT64_C(0x7fffffff)
#define READ_LOCK_LAST  UINT64_C(0xffffffff)

struct named_lock {
    uint64_t name, owner;
    uint64_t end_ns; /* log time */
};

struct claims {
    /* Replicated. */
    uint64_t holder; /* the gateway whose turn it is; 0: none */
    struct named_lock locks[LOCKS_MAX];
    unsigned lock_count;

    /* Local. */
    uint64_t me;
    uint64_t timeout_ns; /* --timeout-ms, from which the other durations follow */
    uint64_t waiting[WAITING_GATEWAYS_MAX]; /* oldest first */
    unsigned waiting_count;
    bool is_closing;                            /* this gateway's turn admits no more writers */
    uint64_t began_ns;                          /* of the turn's first writer; 0: none yet */
    uint64_t passed_ns, asked_ns, announced_ns; /* when a claim was last sent; 0: none is due */
    uint64_t heard_ns;                          /* of the holder */
    unsigned silent_rounds; /* requests of this gateway that were applied since then */
    bool is_asking;         /* its last request has not been applied */
    uint64_t wanted_ns;     /* when any request was last applied */
    uint64_t insisted_ns;   /* and one of another gateway that was not modest */
    uint64_t busy_ns;       /* when the holder last kept the turn against a request; 0: not yet */
    uint32_t writer;        /* the connection that it named then; 0: none */
    uint32_t tickets;
    struct queue lockers; /* wait for their tickets */
    struct queue blocked; /* wait for any change of the locks */
};

/* What the database's writers are doing. */
struct demand {
    bool has_waiters;
    bool is_writing; /* there is a writer, or commits that are not appended yet */
    bool insists;    /* a waiter is not modest */
    uint32_t writer; /* its connection; 0: none */
};

void claims_apply(struct claims *claims, const struct claim *claim,
                  const struct leat_command *command);
/* Asks for the turn, passes it on or takes it. Returns 0 or the error of an append. */
int claims_flush(struct claims *claims, struct leat_service *service, struct demand demand,
                 uint64_t now_ns);
bool claims_admit_writer(const struct claims *claims);
/* Notes that the holder is alive. */
void claims_hear(struct claims *claims);

/* Adds the claims that give an empty state the replicated one. */
void claims_save(const struct claims *claims, struct gateway_buffer *out);
void claims_clear(struct claims *claims);
void claims_restore(struct claims *claims, const struct claim *claim);

/* The owner, or 0. A lock whose time has ended keeps its owner until the next claim of any lock. */
uint64_t claims_lock_owner(const struct claims *claims, uint64_t name);
/* In log time; 0: nobody has the lock. */
uint64_t claims_lock_end(const struct claims *claims, uint64_t name);
/* The owner that stands for one of this gateway's connections. */
uint64_t claims_owner_of(const struct claims *claims, uint32_t connection);
/* The connection that an owner stands for. 0: it is one of release 0.3, which does not tell. */
uint32_t claims_connection_of(uint64_t owner);
/* The owner of another connection's lock with a name from `first` to `last`, or 0. */
uint64_t claims_lock_out(const struct claims *claims, uint32_t connection, uint64_t first,
                         uint64_t last);
/* Appends CLAIM_LOCK or CLAIM_UNLOCK. Returns the ticket to wait for in `lockers`, or 0. */
uint32_t claims_send_lock(struct claims *claims, struct leat_service *service, enum claim_kind kind,
                          uint64_t name, uint64_t owner);

#endif
