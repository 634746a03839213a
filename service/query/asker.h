/* SPDX-License-Identifier: Apache-2.0
 *
 * Sends queries to a service's process on this node, for a caller or a gateway. It needs none of
 * the node's clients, and appends nothing. Answers come in the order of the queries.
 *
 * An asker belongs to one thread at a time. Only asker_open waits. A loop does this:
 *
 *     asker_send(...) for each new query
 *     asker_step(asker, the descriptor was readable)
 *     while (asker_take(asker, &answer)) ...
 *     if (asker_may_sleep(asker)) wait until the descriptor is readable
 *
 * An asker has no clock for its queries. A process that is stopped or writes a snapshot answers
 * late or never, so the owner keeps the deadlines, and ignores a late answer.
 */
#ifndef LEAT_SERVICE_ASKER_H
#define LEAT_SERVICE_ASKER_H

#include "machine/record.h"

struct asker;

struct asker_answer {
    uint64_t id;
    /* 0, LEAT_EREJECTED, LEAT_ETOOBIG (the answer was too large), or asker_error. */
    int error;
    /* The process has died after it had read this query, which must not be sent on (SQ4). */
    bool is_suspect;
    struct span data; /* or why it failed. Valid until the next asker_step */
};

/* `command_log` is NAME.in. It waits for the node, and then up to 50 ms until a process has
 * accepted. Errors, which *ret_why explains in a static text: as asker_error, EACCESS, ENOMEM,
 * ENOLOG, ENONODE and EDEADLINE. */
int asker_open(const char *socket, uint32_t command_log, uint64_t timeout_ns,
               struct asker **ret_asker, const char **ret_why);
/* For queries that can go to another node. Instead of waiting while the process writes or loads a
 * snapshot, or has not accepted the channel, they end with ENOPROCESS (SQ3). asker_send can then
 * give that error although the asker has not ended. A process of release 0.5 lets them wait. */
int asker_open_impatient(const char *socket, uint32_t command_log, uint64_t timeout_ns,
                         struct asker **ret_asker, const char **ret_why);
void asker_close(struct asker *asker); /* NULL is fine */

/* Copies a query. The process sees `user` only if this program runs as the node's user, and
 * otherwise this program's uid (SN1). Errors, after which no answer comes: EAGAIN (over 1 MiB waits
 * to be sent), ETOOBIG (above LEAT_OUTPUT_BYTES), ENOMEM, and asker_error. */
int asker_send(struct asker *asker, uint64_t id, uint32_t user, struct span data);
/* False: asker_send would give EAGAIN. */
bool asker_has_room(const struct asker *asker);
/* Passes the queries on, and wakes the process if it sleeps. */
void asker_flush(struct asker *asker);
/* asker_flush, and fetches answers. Only `has_rung` makes it notice the process's death. */
void asker_step(struct asker *asker, bool has_rung);
/* False: no further answer has come. After an error, each waiting query ends with that. */
bool asker_take(struct asker *asker, struct asker_answer *ret_answer);

int asker_descriptor(const struct asker *asker);
/* Asks the process to make the descriptor readable. False: step and take again first. */
bool asker_may_sleep(struct asker *asker);

/* 0, or why the asker has ended. Take its answers, close it, and open another for the next query.
 *   LEAT_ENOPROCESS  none runs on this node, or it is loading, halted or full, or it has ended
 *   LEAT_ENOLEADER   the process has reached no majority for 5 s
 *   LEAT_EVERSION    the program has no query handler
 *   LEAT_EPROTO, LEAT_ENOMEM */
int asker_error(const struct asker *asker);
const char *asker_why(const struct asker *asker);  /* a static text */
uint64_t asker_waiting(const struct asker *asker); /* queries whose answer was not taken */
/* The node checks a user's rights only in asker_open, so the process closes old channels. True:
 * open another asker for further queries. Never true for the node's user. */
bool asker_is_old(const struct asker *asker, uint64_t now_ns);

#endif
