/* SPDX-License-Identifier: Apache-2.0
 *
 * The steward is a live server's second thread. It does all that waits: it keeps the control
 * record, fetches and stores snapshots, and trims. So a process stays visible while its program is
 * stuck. The program's thread tells its standing and takes the orders, both under `lock`.
 *
 * Each load of the state begins a generation. A standing of an earlier generation is ignored.
 */
#ifndef LEAT_SERVICE_STEWARD_H
#define LEAT_SERVICE_STEWARD_H

#include "server/server_private.h"

struct standing {
    uint64_t generation;
    struct progress progress;
    uint64_t confirmed_offset; /* all output below it is durable, and equals this process's */
    uint32_t role, leader_node, sessions, timers;
    bool is_restored;
    bool wants_load;
    uint64_t snapshots; /* how many orders for one it has ended */
    struct fault fault; /* the generation has ended with it */
};

struct orders {
    uint64_t generation;
    bool has_base;                    /* steward.base_file and steward.amendments are ready */
    uint64_t output_end, command_end; /* asked for in this order */
    uint64_t snapshots;
    bool is_held;            /* after a halt, until the others have compared the output again */
    uint32_t successor_node; /* a standby there is ready to publish */
    int error;               /* stop */
    struct fault halt;       /* also explains `error` */
};

/* What the program has made of an order for a snapshot. */
struct taken {
    int file; /* -1: see `fault` */
    struct progress progress;
    struct fault fault;
};

struct steward {
    pthread_mutex_t lock;
    struct standing told;
    struct orders given;
    int base_file;
    struct taken taken;
    struct amendments amendments;

    atomic_bool has_orders, is_closing;
    int wake, program_wake;
    pid_t pid; /* 0: the thread does not run */
    pthread_t thread;
    _Atomic uint64_t offset; /* of the command that the program applies now, or next */

    /* The thread's own: */
    struct standing standing;
    struct orders orders;
    struct member member;
    struct fault unsaid; /* for the next report */
    bool is_fault_taken;
    uint64_t epoch;
    struct snapshot base;
    uint64_t unusable[CONTROL_SNAPSHOTS], unusable_count; /* ids, a ring */
    uint64_t report_ns, survey_ns, trim_ns, snapshot_ns;  /* when each is due */
    uint64_t held_until_ns;
    uint64_t lag_offset, lag_since_ns;
    bool is_taking;
    struct store store;
};

/* ---- steward.c ---- */

/* Joins the service, and starts the thread. Call steward_close also after an error. */
int steward_open(struct steward *steward, struct leat_server *server,
                 const struct leat_server_options *options);
void steward_close(struct steward *steward);

/* ---- membership.c ---- */

/* Gives the orders, and takes the standing. */
void steward_exchange(struct steward *steward);
/* Follows the control record, and reports to it when that is due. */
int steward_attend(struct steward *steward);
/* The same as a store_pulse. EAGAIN: the work in progress has become pointless. */
int steward_pulse(void *steward);
int steward_report(struct steward *steward);
/* Begins a generation. */
void steward_unload(struct steward *steward);

/* ---- load.c ---- */

/* Finds the newest usable state, and gives it to the program's thread. */
int steward_load(struct steward *steward);

/* ---- take.c ---- */

/* Does the next step towards a snapshot, if one is due. */
int steward_take(struct steward *steward);

#endif
