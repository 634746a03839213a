/* SPDX-License-Identifier: Apache-2.0
 *
 * One worker: one lcore with its own port, storage, logs and client rings. What it shares with
 * other threads are queues of one writer and one reader: commands (commands.h) and what is for
 * another worker's log (handover.h). It embeds the state of each subfolder, and
 * only the files beside this one see it whole:
 *
 *   pass.c      the pass, on one screen
 *   lane.c      the loop around it
 *   chores.c    its housekeeping
 *   receive.c   its packets
 *   apply.c     committed frames
 *   commands.c  what the control and lifecycle threads ask for
 *   boot.c      from a data directory to a running worker; log_boot.c: to a running log
 *   log_life.c  a log that comes or goes while its worker runs
 *   mirrors.c   commands that wait for a copy of their log
 *   expulsion.c a node that stops serving
 *   sleep.c     a worker that blocks when it is idle
 *   status.c    the worker's part of `leat status`
 *   trace.c     when a log got how far, for who measures
 */
#ifndef LEAT_NODE_WORKER_H
#define LEAT_NODE_WORKER_H

#include "clients.h"
#include "cuts.h"
#include "requests.h"
#include "rounds.h"

/* Events of trace.c; header NULL: off. */
struct node_trace {
    struct leat_trace_header *header;
    struct leat_trace_event *events;
    uint64_t written;
};

#define NODE_LIFE_COMMANDS LEAT_TABLE_SIZE(32u, 2u) /* of the lifecycle thread, at one worker */
#define NODE_PARKED_MAX    LEAT_TABLE_SIZE(64u, 2u)

/* A command that waits for a copy of its log, by its place (mirrors.c). */
struct node_parked {
    bool awaits_catalogue;        /* first (CN3) */
    _Atomic uint32_t wanted_log;  /* for the lifecycle thread; 0: none */
    _Atomic uint32_t led_log;     /* the same, once its leader is known to serve a stand-in */
    atomic_bool is_held_up;       /* the disk holds up a creation or deletion of this worker */
    _Atomic uint32_t refused_log; /* from it: there is no room for that one */
};

struct node_worker {
    struct node_env env;
    int fatal; /* a negative enum leat_error: stop now, let nothing leave */
    uint64_t passes;
    uint64_t busy_passes;
    uint64_t rests;  /* how often it slept until a disk was done, and did not poll */
    uint64_t sleeps; /* how often it slept until it was woken (sleep.c) */
    uint64_t started_ns;
    uint64_t full_seen;   /* the port's tx_full at the last pass */
    uint32_t send_turn;   /* moves on when the port was full: another log is the first to send */
    bool owes_timers;     /* the last pass had work, and left them out */
    uint64_t previous_ns; /* when the pass before this one began */
    uint32_t chore_turn;  /* the kind of housekeeping that ran last */
    uint64_t space_due_ns;
    uint64_t segment_waits_seen, segment_waited_ns, segment_wait_began_ns;
    uint64_t full_changed_ns; /* since when full_told is no longer so; 0: it is so */
    bool full_told;           /* that the disk is full, in the node's log */
    bool deletion_asked;      /* of storage */
    struct node_command *creations[NODE_LIFE_COMMANDS]; /* logs that storage makes; NULL: free */
    struct node_command *deletion;                      /* a log on disk that ends */
    struct node_command *cache_deletion; /* a tail cache that ends; it never waits for the disk */
    uint64_t files_since_ns; /* since then a command waits, and no creation or deletion has ended */
    uint64_t cache_request;  /* the highest request number of a deleted tail cache (TC6) */
    struct node_trace trace;
    struct leat_core_effects effects; /* of the log that is being gone over */
    struct node_commands commands[NODE_COMMAND_QUEUES];

    struct node_parked parked[NODE_PARKED_MAX];
    struct node_command *unparked; /* it begins anew in this pass; NULL: none */
    struct client_table clients;
    struct request_table requests;
    struct txn_table txns;
    struct log_table logs;
    struct peer_table peers;
    struct catalogue_state catalogue;
    struct leat_wire_room wire_room;
    struct cut_table cuts;
};

/* Points each part of a new worker at the parts below it. */
static inline void worker_join_parts(struct node_worker *worker)
{
    worker->peers.env = &worker->env;
    if (worker->env.number == 0)
        worker->peers.standing = &worker->peers.own_standing;
    worker->logs.env = &worker->env;
    worker->logs.peers = &worker->peers;
    worker->logs.catalogue = &worker->catalogue;
    worker->txns.env = &worker->env;
    worker->txns.logs = &worker->logs;
    worker->clients.txns = worker->requests.txns = &worker->txns;
    worker->clients.env = &worker->env;
    worker->clients.logs = &worker->logs;
    worker->requests.env = &worker->env;
    worker->requests.clients = &worker->clients;
    worker->requests.logs = &worker->logs;
    worker->cuts.logs = &worker->logs;
}

/* HI4. For worker 0, after the committed catalogue has changed. */
static inline void worker_note_recovery(struct node_worker *worker)
{
    atomic_store(&worker->peers.own_standing.is_recovered,
                 recovery_is_applied(worker->env.recovery, worker->catalogue.committed));
}

/* logs_rest_ns(), or 0 while appends wait for a client's next step. */
static inline uint64_t worker_rest_ns(const struct node_worker *worker)
{
    return worker->clients.answer ? 0 : logs_rest_ns(&worker->logs);
}

/* chores.c. The first is due when any kind of housekeeping is, and the second at space_due_ns. */
void chores_step(struct node_worker *worker);
void chores_watch_space(struct node_worker *worker);

/* pass.c: one pass; returns the work done. */
unsigned node_pass(struct node_worker *worker);
void node_fatal(struct node_worker *worker, int error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* After a leader's core has learnt of an acknowledgement or a write: clients hear of a short commit
 * before the rest of the pass. */
void pass_commit(struct node_worker *worker, struct node_log *log);
/* Not for log 0, whose frames change the tables that a burst of packets is using. With many busy
 * logs, one visit of the clients serves all commits. */
static inline bool pass_commits_early(const struct node_log *log)
{
    return log->core.role == LEAT_LEADER && log->table->active_count <= HOLD_FEW_LOGS &&
           log->id != 0;
}

/* receive.c: takes a burst of packets; returns the work done. */
unsigned pass_receive(struct node_worker *worker);

/* apply.c */
/* What one committed frame does to the log's replicated state. False: no correct leader writes such
 * a frame, whatever its CRC says. */
bool log_apply_frame(struct node_worker *worker, struct node_log *log, uint64_t position,
                     const struct leat_frame *frame, const void *payload);
/* Goes over frames that commits now cover: sessions, base frames, trims, completions. Returns
 * LEAT_OK, or LEAT_ECORRUPT when a base frame differs from this replica's own (fence). */
int log_apply_commits(struct node_worker *worker, struct node_log *log);

/* status.c */
void node_status_fill(struct node_worker *worker, struct node_status *status);
/* status_view.c: the same for the cluster view. */
void node_view_fill(const struct node_worker *worker, struct node_status *status);
/* status_leaders.c: after this worker's own part, the figures of the logs that peers lead. */
int status_leaders_begin(struct node_worker *worker, struct node_command *command);
void status_leaders_take(struct node_worker *worker, unsigned peer,
                         const struct leat_wire_view *view);

/* trace.c: unlinks what a former life left; makes a file if configured. */
int trace_open(struct node_worker *worker, char *error, unsigned error_bytes);
void trace_close(struct node_worker *worker);
void trace_look(struct node_worker *worker, enum leat_trace_point point);
static inline void trace_point(struct node_worker *worker, enum leat_trace_point point)
{
    if (__builtin_expect(worker->trace.header != NULL, 0))
        trace_look(worker, point);
}

/* commands.c */
unsigned commands_run(struct node_worker *worker);

/* expulsion.c */
/* Worker 0, at its start: obeys the file that a former start has stored. */
void expulsion_load(struct node_worker *worker);
/* Lifecycle thread; blocks. A failure is logged. */
void expulsion_store(const struct leat_config *config, struct node_logger *out,
                     enum leat_conflict cause);
/* Stops serving if the node was expelled. At every probe, and before every command. */
void expulsion_follow(struct node_worker *worker);

/* mirrors.c */
/* HI4: no log serves a client until the catalogue has its new history id. */
bool mirrors_await_history(const struct node_worker *worker, const struct node_command *command);
/* That, or CN3: the catalogue here may be of another history, or lack a log that the client has
 * used. */
bool mirrors_await_catalogue(const struct node_worker *worker, const struct node_command *command);
/* For a command whose log has no copy here. Returns its result, or NODE_COMMAND_LATER. */
int mirrors_park(struct node_worker *worker, struct node_command *command);
/* Before a client's command: tells readers whether this copy's end is far from the log's. */
void mirrors_mark_copying(struct node_log *log);

/* caches.c: sends the copy's clients away. True: it can be deleted now. */
bool caches_vacate(struct node_worker *worker, struct node_log *log);

/* log_life.c: logs that come and go while the node serves */
int life_create(struct node_worker *worker, struct node_command *command);
int life_delete(struct node_worker *worker, struct node_command *command);
void life_created(struct node_worker *worker, const struct leat_storage_event *event);
void life_read_done(struct node_worker *worker, const struct leat_storage_event *event);
void life_deleted(struct node_worker *worker, uint32_t index);
void life_tick(struct node_worker *worker);

/* preflight.c */
int node_look_around(const struct leat_config *config, struct node_logger *out);

/* boot.c */
/* Zeroed. Only what is used takes memory. worker_shut() frees it. NULL: no memory. */
struct node_worker *worker_new(void);
int worker_boot(struct node_worker *worker, char *error, unsigned error_bytes);
void worker_shut(struct node_worker *worker);
/* The port of a worker, by the configuration; its strings are the configuration's. */
void worker_port_config(const struct leat_config *config, uint32_t number,
                        struct leat_port_config *ret_port);

/* log_boot.c */
struct node_log *log_new(struct log_table *logs);
void log_free(struct node_log *log);
/* The copy of its arena, or the arena that the copy has replaced, if it has one (H4). */
void log_free_other_arena(struct node_log *log);
/* Recovers log `index` of the worker's storage from disk and arena. */
int log_boot(struct node_worker *worker, uint32_t index, const struct leat_uuid *boot,
             struct node_log **ret_log, char *error, unsigned error_bytes);
/* Recovery found signs of a membership change, or damage that may hide one. */
bool log_boot_knows_changes(const struct node_log *log);
/* Takes it into service, once the incarnation is durable. */
void log_boot_serve(struct node_log *log);
/* The same for a log that was created: nothing lies in it but the genesis frame. */
void log_begin_created(struct node_worker *worker, struct node_log *log, uint64_t genesis_end,
                       const struct log_placement *placement);
/* A log that is to be created: its arena, empty but for the genesis frame, and its state. Lifecycle
 * thread; blocks. */
int log_prepare(struct node_log *log, struct node_worker *worker, const struct leat_uuid *boot,
                const struct leat_catalogue_row *row, char *error, unsigned error_bytes);
int node_boot_id(struct leat_uuid *ret_boot);

#endif
