/* SPDX-License-Identifier: Apache-2.0
 *
 * The state that log 0 defines, as worker 0 keeps it: the catalogue, the access table that all
 * workers read, and the requests that changed the catalogue recently. Worker's thread.
 */
#ifndef LEAT_NODE_CATALOGUE_STATE_H
#define LEAT_NODE_CATALOGUE_STATE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "access.h"
#include "forced.h"
#include "forks.h"

#define NODE_ADMIN_RECENT 256u

struct node_admin_recent {
    struct leat_uuid request;
    uint32_t term; /* in which this node wrote it */
    bool applied;
};

struct catalogue_state {
    /* worker 0 only: log 0's state, as committed and as of its end */
    struct node_catalogue *committed;
    struct node_catalogue *tail;
    struct node_forks *forks;         /* as committed */
    _Atomic uint64_t version;         /* counts its changes, for the lifecycle thread */
    struct node_access_table *access; /* of all logs: worker 0's, which the others read */
    uint32_t recent_next;
    struct node_admin_recent recent[NODE_ADMIN_RECENT];
    /* Worker 0 only. TS3: LEAT_LOGS_MAX UUIDs of tiered logs, by id modulo that. */
    struct leat_uuid *tiered;
};

/* Before a deletion is applied: a log that is noted and then absent was deleted, not lost. */
void catalogue_note_tiered(struct catalogue_state *state);

/* Publishes the committed catalogue to the other workers and to the lifecycle thread. */
void catalogue_changed(struct catalogue_state *state);

/* A CATALOGUE frame with this request lies in the log of this leader of `term`, or was applied. */
void catalogue_note_request(struct catalogue_state *state, const struct leat_uuid *request,
                            uint32_t term, bool applied);
/* Was it written already, in a frame that is applied or is on its way? */
bool catalogue_has_request(const struct catalogue_state *state, uint32_t term,
                           const struct leat_uuid *request);
/* Recovery is about to apply log 0's frames from the first on. */
void catalogue_forget_requests(struct catalogue_state *state);

#endif
