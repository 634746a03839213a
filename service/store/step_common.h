/* SPDX-License-Identifier: Apache-2.0
 *
 * What an operator's steps share. A function that refuses explains that in store->why.
 */
#ifndef LEAT_SERVICE_STEP_COMMON_H
#define LEAT_SERVICE_STEP_COMMON_H

#include "protocol/members.h"
#include "store/store.h"
#include "store/system.h"

/* The live processes. */
struct census {
    unsigned alive, ready, takers;
    uint64_t offset, version, format; /* the highest */
    const struct member *oldest;      /* by its program's version */
};

struct census census_of(struct store *store);

int refuse_if_halted(struct store *store);
int refuse_if_unserved(struct store *store);
/* Refuses a draft in which no state is left from which the commands are kept. */
int refuse_if_baseless(struct store *store, const struct control *draft);

/* Follows the control record until `is_done` returns 1 or an error. `what` explains a timeout. */
int step_await(struct store *store, int (*is_done)(struct store *, uint64_t), uint64_t goal,
               const char *what);
/* Appends a command without a value. */
int step_append(struct store *store, struct tag tag, uint64_t *ret_offset);
int step_amend(struct store *store, struct control *draft, struct amendment amendment);

/* The epoch is random, because a count could repeat after a forced recovery. */
static inline void step_reload(struct control *draft, uint64_t from_offset, uint64_t kept_since)
{
    control_reload(draft, system_random_id(), from_offset, kept_since);
}

#endif
