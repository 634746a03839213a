/* SPDX-License-Identifier: Apache-2.0
 *
 * A client's process, and what the answers that it gets are held against: the ledger, and what else
 * is known to be so.
 */
#ifndef LEAT_SIM_ANSWERS_H
#define LEAT_SIM_ANSWERS_H

#include <stdbool.h>

#include "client_private.h"
#include "ledger.h"
#include "leat/leat.h"

/* The newest result of a log. */
struct sim_told {
    uint32_t identity;
    uint64_t sequence;
};

struct sim_client {
    unsigned number;
    unsigned node;
    struct sim_process *process; /* NULL: dead, starts again soon */
    struct leat_client *client;
    struct leat_uuid id;
    uint32_t identity;
    uint64_t left; /* appends to be started */
    uint64_t due_ns;
    uint64_t burst;          /* appends that its next step starts at once */
    uint64_t flood_ns;       /* its next flood is due */
    uint64_t rests_until_ns; /* a log's sessions were all taken */
    uint64_t owner_epoch;    /* of its next owned batch */
    bool switches;
    bool fences;     /* as soon as nothing is in flight */
    bool dishonest;  /* appends what is no append of the ledger's, and breaks every rule */
    bool broke;      /* one of them: what it appended will hardly ever end */
    bool closes;     /* appends once more to each log */
    uint32_t closed; /* logs, 1 to this one */
    /* how far a log was committed, as it was told, when its session's first append was begun */
    uint64_t began_pos[LEDGER_LOGS_MAX];
    struct sim_told told[LEDGER_LOGS_MAX];
    uint64_t first_attach, first_life; /* of client and node, before its identity appended */
    uint64_t first_ns;                 /* when those were noted */
};

/* Answers to appends that were started before say nothing of the whole cluster (clients_close()).
 */
extern uint64_t answers_close_ns;

/* Appends of another identity are another session's. */
uint32_t answers_identity(struct sim_client *self);
void answers_take(struct sim_client *self, const struct leat_result *result);
/* Blocks in libleat for one result. */
void answers_wait(struct sim_client *self, uint64_t timeout_ns);

/* Before it appends: notes the connection over which a new identity will open its sessions. */
void answers_note_connection(struct sim_client *self);
/* It has this identity, and has kept that connection. */
bool answers_stayed(const struct sim_client *self, const struct leat_uuid *id);

/* May replace the condition with a chained one, if the client's last append had a condition. */
void answers_draw_chain(const struct sim_client *self, uint32_t log_id, uint64_t *condition);

#endif
