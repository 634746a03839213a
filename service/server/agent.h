/* SPDX-License-Identifier: Apache-2.0
 *
 * The agent is a live server's second thread. It does all that waits: it keeps the control
 * record, fetches and stores snapshots, and trims. So a process stays visible while its program is
 * stuck. The program's thread tells its status and takes the instructions, both under `lock`.
 *
 * Each load of the state begins a generation. A status of an earlier generation is ignored.
 */
#ifndef LEAT_SERVICE_AGENT_H
#define LEAT_SERVICE_AGENT_H

#include "server/server_private.h"

struct status {
    uint64_t generation;
    struct progress progress;
    uint64_t confirmed_offset; /* all output below it is durable, and equals this process's */
    uint32_t role, leader_node, sessions, timers;
    bool is_restored;
    bool wants_load;
    uint64_t snapshots; /* how many instructions for one it has ended */
    struct fault fault; /* the generation has ended with it */
};

struct instructions {
    uint64_t generation;
    bool has_base;                    /* agent.base_file and agent.amendments are ready */
    uint64_t output_end, command_end; /* asked for in this order */
    uint64_t snapshots;
    bool is_held;            /* after a halt, until the others have compared the output again */
    uint32_t successor_node; /* a standby there is ready to publish */
    int error;               /* stop */
    struct fault halt;       /* also explains `error` */
};

/* What the program has made of an instruction for a snapshot. */
struct taken {
    int file; /* -1: see `fault` */
    struct progress progress;
    struct fault fault;
};

struct agent {
    pthread_mutex_t lock;
    struct status told;
    struct instructions given;
    int base_file;
    struct taken taken;
    struct amendments amendments;

    atomic_bool has_instructions, is_closing;
    int wake, program_wake;
    pid_t pid; /* 0: the thread does not run */
    pthread_t thread;
    _Atomic uint64_t offset; /* of the command that the program applies now, or next */

    /* The thread's own: */
    struct status status;
    struct instructions instructions;
    struct member member;
    struct fault unreported; /* for the next report */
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

/* ---- agent.c ---- */

/* Joins the service, and starts the thread. Call agent_close also after an error. */
int agent_open(struct agent *agent, struct leat_server *server,
               const struct leat_server_options *options);
void agent_close(struct agent *agent);

/* ---- membership.c ---- */

/* Gives the instructions, and takes the status. */
void agent_exchange(struct agent *agent);
/* Follows the control record, and reports to it when that is due. */
int agent_attend(struct agent *agent);
/* The same as a store_pulse. EAGAIN: the work in progress has become pointless. */
int agent_pulse(void *agent);
int agent_report(struct agent *agent);
/* Begins a generation. */
void agent_unload(struct agent *agent);

/* ---- load.c ---- */

/* Finds the newest usable state, and gives it to the program's thread. */
int agent_load(struct agent *agent);

/* ---- take.c ---- */

/* Does the next step towards a snapshot, if one is due. */
int agent_take(struct agent *agent);

#endif
