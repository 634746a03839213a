/* SPDX-License-Identifier: Apache-2.0
 *
 * The agent is a live server's second thread. It does all that waits: it keeps the control
 * record, fetches and stores snapshots, and trims. So a process stays visible while its program is
 * stuck. The program's thread tells its status and takes the instructions, both under `lock`.
 *
 * Each load of the state begins a generation. A status of an earlier generation is ignored.
 * An operator's step that spares the state begins a revision instead.
 */
#ifndef LEAT_SERVICE_AGENT_H
#define LEAT_SERVICE_AGENT_H

#include "protocol/snapshots.h"
#include "protocol/states.h"
#include "server/meter.h"
#include "server/server_private.h"

struct status {
    uint64_t generation, revision;
    enum process_state state;
    uint32_t role, leader_node, sessions, timers;
    struct progress progress;
    uint64_t compared_offset;  /* output below it was not compared: it was skipped or trimmed */
    uint64_t confirmed_offset; /* all output below it is durable, and equals this process's */
    uint64_t first_ns;         /* of the first command that it has applied */
    uint64_t timer_ns;         /* the first deadline; 0: none */
    uint64_t snapshots;        /* how many instructions for one it has ended */
    struct fault fault;        /* the generation or the revision has ended with it */
    bool has_rings;
    bool is_extra; /* that fault is an output which the log lacks */
};

struct instructions {
    uint64_t generation, revision;
    bool has_base;           /* agent.base_file and agent.amendments are ready */
    bool is_base_marked;     /* LEAT_SERVER_MARKS_SNAPSHOTS */
    bool may_run;            /* the end of the load is reported (SC3) */
    bool is_held;            /* after a halt, until the others have compared the output again */
    bool is_relief;          /* the publisher has claimed a snapshot (SC4) */
    bool may_fill_rings;     /* control.has_direct_replies */
    uint32_t successor_node; /* a standby there is ready to publish */
    uint64_t output_end, command_end; /* asked for in this order */
    uint64_t first_format;
    struct progress reference;          /* how far the senior had come at the load, or zeros */
    uint64_t snapshots, snapshot_bytes; /* how many were asked for, and the last one's size */
    uint64_t snapshots_reported;        /* the attempts for so many have ended on record (SC3) */
    int error;                          /* stop */
    struct fault halt;                  /* also explains `error` */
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
    const struct leat_server *server; /* for its atomic and constant fields */
    struct meter meter;
    int wake, program_wake;
    pid_t pid; /* 0: the thread does not run */
    pthread_t thread;
    atomic_int
        listener; /* of channels. The agent replaces -1, and the program's thread closes it */

    /* The thread's own: */
    enum agent_state state;
    struct status status;
    struct instructions instructions;
    struct report report;   /* its fault waits to be recorded */
    struct member reported; /* in the last report */
    uint64_t reported_timer_ns;
    struct fault difference; /* it waits for the verdict (SC2) */
    bool is_fault_taken;
    uint64_t own_snapshot_id;
    bool is_check; /* the claim is for a check, and not for a new snapshot */
    uint64_t unusable[CONTROL_SNAPSHOTS], unusable_count; /* ids, a ring */
    /* By the monotonic clock: */
    uint64_t report_ns, survey_ns, trim_ns, snapshot_ns, listen_ns; /* when each is due */
    uint64_t reported_ns, steady_ns;                                /* see view.is_steady */
    uint64_t claimed_ns, disputed_until_ns, held_until_ns;
    uint64_t lag_offset, lag_since_ns;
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
/* Reports that the process has survived its attempt, if it has made one (SC3). */
void agent_end_attempt(struct agent *agent);
/* How the process sees the others, by `control`. */
struct view agent_view(const struct agent *agent, const struct control *control);
/* Gives up the state, and begins a generation. */
void agent_unload(struct agent *agent);
void agent_close_files(struct agent *agent);

/* ---- dispute.c ---- */

/* Does the next step for agent->difference. With `is_last`, no other will follow. */
void agent_dispute(struct agent *agent, bool is_last);

/* Goes on with the state that an operator's step has spared. */
int agent_revise(struct agent *agent);

/* ---- load.c ---- */

/* Finds the newest usable state, and gives it to the program's thread. */
int agent_load(struct agent *agent);
/* Lets the program go on, once it has restored the state. */
void agent_end_load(struct agent *agent);
/* The last state that it has given the program does not load. */
void agent_shun_base(struct agent *agent);

/* ---- take.c ---- */

/* Does the next step towards a snapshot or its check, if one is due. */
int agent_take(struct agent *agent);
/* For a quiet log that ends at `command_end`: appends the record that a trim needs (SC5). */
void agent_tick(struct agent *agent, uint64_t command_end);

#endif
