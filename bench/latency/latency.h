/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of bench/latency share. It includes no header of the product, because the node,
 * storage and libleat use some of the same names. bench/README.md has the method.
 * Tests: tests/bench/test_latency.py.
 */
#ifndef LEAT_BENCH_LATENCY_H
#define LEAT_BENCH_LATENCY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Marks the benchmark's functions that run between single steps. They are not counted. */
#define UNCOUNTED __attribute__((section("latency_uncounted")))

#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))

#define PATH_BYTES       256u
#define PAYLOAD_BYTES    64u
#define DEFAULT_LOG      1u
#define IDLE_CLIENTS     100u
#define JOURNAL_WRITE_NS 15000u
#define PAUSE_NS         10000u /* between one append's result and the next append */
#define FROZEN_PASS_NS   400u   /* what a pass takes by the frozen clock */
#define ROUNDS_MAX       200u
#define MS               1000000ull

enum { LEADER, FOLLOWER, SECOND_FOLLOWER, NODES_MAX };

struct options {
    bool counts, json, steps_all;
    unsigned log_count; /* 0: three nodes with the default log */
    unsigned round_count;
    const char *trace_path;
    char directory[PATH_BYTES], memory_directory[PATH_BYTES];
    int cpus[2]; /* the client's and the leader's */
};

/* ---- report.c ---- */

_Noreturn void fail(const char *format, ...) __attribute__((format(printf, 1, 2)));
void must(int rc, const char *what);
/* Sorts the values. */
uint64_t median(uint64_t *values, size_t count);
void report_begin(bool json);
void report_section(const char *key, const char *title);
void report_row(const char *name, double value);
void report_note(const char *key, const char *text);
void report_end(void);

/* ---- clock.c ---- */

uint64_t clock_now_ns(void);
/* From now on this thread's clocks move only by clock_advance(). All frozen threads agree. */
void clock_freeze(void);
bool clock_is_frozen(void);
void clock_advance(uint64_t step_ns);

/* ---- cluster.c ---- */

struct node_worker;
struct node_log;

void cluster_start(const struct options *options, unsigned node_count);
/* Each thread that steps nodes calls this once. */
void cluster_enter_thread(void);
const char *cluster_socket(void);
struct node_worker *cluster_worker(unsigned node);
const struct node_log *cluster_log(unsigned node, uint32_t log_id);
unsigned cluster_step(unsigned node);
/* One pass of each node. Advances a frozen clock. */
unsigned cluster_step_all(void);
void cluster_run(uint64_t duration_ns);
/* Runs the nodes while another thread does something that blocks. */
void cluster_run_beside(void (*job)(void *), void *argument);
/* Returns when the node LEADER leads that log. */
void cluster_lead(uint32_t log_id);

/* ---- causes.c: why a pass is longer than an idle one ---- */

enum cause {
    CAUSE_PLANNER,
    CAUSE_PROBE,
    CAUSE_PORT_LOOK,
    CAUSE_SURVEY,
    CAUSE_PAGES,
    CAUSE_DEADLINES,
    CAUSE_HEARTBEAT,
    CAUSE_TIMERS,
    CAUSE_DISK_SUBMIT = CAUSE_TIMERS,
    CAUSE_DISK_REAP,
    CAUSE_RECEIVE,
    CAUSE_SEND,
    CAUSE_NONE,
    CAUSES
};
extern const char *const cause_names[CAUSES];
/* A bit for each of the leader's timers that is due. */
unsigned causes_due(uint64_t now_ns);
/* The rarest of a set of causes. */
enum cause causes_first(unsigned causes);

/* ---- events.c: the points that an append passes ---- */

enum point {
    POINT_START,
    POINT_SUBMITTED,
    POINT_INTAKE,
    POINT_TX_BEGIN,
    POINT_TX_END,
    POINT_RX_BEGIN,
    POINT_RX_END,
    POINT_DISK_SUBMIT,
    POINT_DISK_REAP,
    POINT_COMPLETION,
    POINT_COMMAND,
    POINT_RESULT,
    POINT_NONE
};

/* A hop begins where the one before it ends, and the first at POINT_START. */
struct hop {
    const char *name;
    unsigned node; /* LEADER for a client's points */
    enum point end;
};

void events_record(bool on);
void events_note(unsigned node, enum point point);
/* A bit for each point that this thread has passed since the last call. */
unsigned events_take_points(void);
/* Reports the median of each hop in the last recording. */
void events_report(const struct hop *hops, unsigned hop_count);

/* ---- wire.c: memif ---- */

struct leat_port;

void wire_open(unsigned node, struct leat_port *port);
bool wire_is_up(void);
/* While it is on, the driver's bursts are events. */
void wire_watch(bool on);
/* The node to which the tracer's POINT_TX_BEGIN sent. */
unsigned wire_traced_receiver(void);
bool wire_look_is_due(unsigned node, uint64_t now_ns);
/* These two bypass Leat. */
void wire_send(unsigned from, unsigned to, const void *bytes, uint16_t frame_bytes);
unsigned wire_discard(unsigned at, unsigned from);

/* ---- journal.c ---- */

struct leat_storage;

void journal_model(unsigned node, struct leat_storage *storage);

/* ---- users.c ---- */

enum request { REQUEST_REPLICATED, REQUEST_DURABLE, REQUEST_CALL };
enum outcome { OUTCOME_PENDING, OUTCOME_DONE, OUTCOME_LOGGED_REPLY };

void users_open(void);
/* Attaches or detaches idle clients until there are `count`. */
void users_keep_idle(unsigned count);
void users_create_logs(unsigned count);
/* The list ends with 0. */
void users_append_to_each(uint32_t *log_ids);
void users_transfer(uint32_t log_id);
/* Returns the id of the log of its calls. */
uint32_t users_open_service(void);
void users_start(enum request request);
enum outcome users_poll(enum request request);
/* One step of the service's process, if there is one. True: it has replied to a call. */
bool users_serve(void);

/* ---- tracer.c: single steps ---- */

#define TRACE_POINTS_MAX 4u

struct trace {
    const uintptr_t *addresses; /* until the next tracer_begin() */
    size_t count;
    size_t reached[TRACE_POINTS_MAX]; /* `count` at each awaited point */
};

/* The trace ends when `points`, which end with POINT_NONE, were passed in that order. */
void tracer_begin(const enum point *points);
/* POINT_INTAKE is when `value` is loaded into a register. */
void tracer_await_load(uint64_t value);
/* POINT_COMPLETION is when `word` changes. */
void tracer_await_store(const uint64_t *word);
/* Adds the instructions of one call. True: all points were passed. */
bool tracer_run(void (*call)(unsigned), unsigned argument);
size_t tracer_position(void);
/* True if the trace was waiting for that point. */
bool tracer_pass(enum point point, size_t position);
const struct trace *tracer_trace(void);

/* ---- floor.c: the same hops without Leat ---- */

void floor_prepare(void);
void floor_lead_once(void);
uint64_t floor_round_trip_ns(void);

/* ---- leader_thread.c: the leader's core ---- */

enum leader_task { LEADER_STEPS, LEADER_TIMES_PASSES, LEADER_IS_FLOOR };

void pin_thread(int cpu, int other_cpu);
void leader_thread_start(int cpu);
void leader_thread_begin(enum leader_task task);
void leader_thread_end(void);
void leader_thread_report_passes(void);

/* ---- the measurements ---- */

void timing_run(const struct options *options);
void count_append(const struct options *options);
void count_timers(const struct options *options);

/* ---- profile.c: the file of --trace ---- */

void profile_open(const char *path);
void profile_write(const char *part, const uintptr_t *addresses, size_t count);
void profile_close(void);

#endif
