/* SPDX-License-Identifier: Apache-2.0
 *
 * The programs around the model: processes, callers and the operator, all on the real library.
 * The scenes start and disturb them, and checks.c holds them to the rules.
 */
#ifndef SERVICE_SIM_ACTORS_H
#define SERVICE_SIM_ACTORS_H

#include "cluster.h"
#include "leat/caller.h"
#include "ledger.h"
#include "store/survey.h"

#define PROCESSES_MAX 512u
#define CALLS_MAX     (1u << 18)
#define NO_LIMIT      UINT64_MAX

/* ---- processes.c ---- */

struct build {
    unsigned flaws;
    unsigned node;              /* from 1; 0: any */
    uint64_t write_ns, load_ns; /* how long a snapshot takes */
    bool restarts;              /* under a supervisor */
};

struct process {
    struct program program;
    struct build build;
    struct ledger ledger;
    struct leat_server *server;
    struct leat_server_run *run;     /* NULL: it takes one command at a time */
    struct leat_run_caller *callers; /* NULL: its runs have one session */
    uint64_t stuck_until_ns;         /* the program's thread alone */
    /* What has really happened to it: */
    int role, error;
    uint64_t restores, queries;
    bool is_loading_snapshot, is_in_query;
    uint64_t base_offset, offset; /* it has applied these commands to its state */
};

extern struct process processes[PROCESSES_MAX];
extern unsigned process_count;

struct process *process_start(struct build build);
/* Starts one, and waits until it has caught up. */
struct process *process_serve(struct build build);
bool process_serves(const struct process *process);
unsigned processes_alive(void);
/* A live one, or NULL. */
struct process *process_any(void);

/* ---- callers.c ---- */

struct call {
    struct order order;
    bool has_ended;
    int error;
    uint64_t value;
    unsigned applications; /* by the reference */
    uint32_t user;
    const struct call *previous; /* of a remote session */
};

struct calls_made {
    struct call items[CALLS_MAX];
    uint64_t count, answered;
    uint64_t total;      /* the highest in a reply */
    uint64_t longest_ns; /* that a call of a steady caller has waited */
    bool are_stopped;
};

extern struct calls_made calls;

/* A steady caller only adds, and keeps its session. The others do all that a caller can. */
struct program *caller_start(bool is_steady);
/* `node` is as in a build. */
int caller_open(unsigned node, uint32_t flags, uint64_t timeout_ns, uint64_t session_timeout_ns,
                struct leat_caller **ret_caller);
struct call *call_new(enum verb verb, uint64_t amount);
bool call_is_logged(const struct call *call);
void call_end(struct call *call, const struct leat_reply *reply);
/* It also compares the event with the record at its offset, if the log has that yet. */
struct receipt event_receipt(const struct leat_reply *event);
/* One call in a session of its own. Returns its error. `ret_value` may be NULL. */
int call_once(enum verb verb, uint64_t amount, uint64_t *ret_value);

/* ---- queries.c ---- */

/* A caller that queries at some node until the calls are stopped, and checks the answers. */
void querier_start(void);

/* ---- checks.c ---- */

struct observed {
    struct control control; /* as NAME.ctl has it now */
    bool may_halt, may_dissent;
    bool forbids_trims, is_forcing_trim, has_discarded;
    uint64_t damaged_id; /* of a snapshot */
};

extern struct observed observed;
extern struct store operator_store;

/* Starts the cluster, and creates the service with these settings. */
void service_create(const struct control *settings);
/* What leat health says: the problem's text, or NULL. */
const char *health(enum survey_problem problem);
void require_healthy(void);
void require_raised(void);
/* Flips a bit of a listed snapshot. */
void snapshot_damage(uint64_t index);
/* Applies all commands to a correct class, and compares the log's output and the callers' replies.
 */
void require_reference_output(void);

/* Waits until `condition` holds, and fails if it does not in time. */
#define AWAIT(condition, seconds, rule, ...)                                                       \
    do {                                                                                           \
        for (uint64_t until_ns = world.now_ns + (seconds) * SECOND; !(condition);                  \
             world_sleep(50 * MILLISECOND))                                                        \
            REQUIRE(world.now_ns < until_ns, rule, __VA_ARGS__);                                   \
    } while (0)

/* ---- the scenes: faults.c, many.c, mistakes.c, remote.c and speed.c ---- */

/* Faults of the cluster that no process needs to survive by a reload. Ends with them healed. */
void cluster_disturb(uint64_t span_ns);
void cluster_disturb_once(bool may_part_nodes);
void scene_faults(void);
void scene_remote(void);
void scene_many(void);
void scene_forgetful(void);
void scene_rescue(void);
void scene_corrected(void);
void scene_newcomer(void);
void scene_fatal_snapshot(void);
void scene_fatal_input(void);
void scene_slow_load(void);
void scene_quiet(void);
void scene_full_disk(void);
void scene_run(void);
void scene_direct(void);
void scene_answered(void);
void scene_doubt(void);
void scene_shared(void);
void scene_queries(void);
void scene_queried_checks(void);

/* ---- speed.c ---- */

/* A process on each of the first nodes. The last one has the flaws, and the first publishes. */
struct process *serve_nodes(unsigned count, unsigned flaws);
uint64_t outputs_of_kind(uint8_t kind);

#endif
