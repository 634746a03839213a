/* SPDX-License-Identifier: Apache-2.0
 *
 * Programs, threads and time. Threads are coroutines that run one at a time, in an order that
 * depends only on the seed. world.c also stands in for service/store/system.h, and for the few
 * functions of the C library that would wait or differ between runs.
 */
#ifndef SERVICE_SIM_WORLD_H
#define SERVICE_SIM_WORLD_H

#include "store/system.h"

#define WORLD_EPOCH_NS (1800000000 * SECOND) /* the log time of the start */

/* An operating system's process. */
struct program {
    int pid;
    bool is_dead, has_no_disk;
    bool is_old;           /* its library cannot read runs */
    uint32_t user;         /* only channels know users */
    uint32_t stamped_user; /* in its commands */
    uint64_t appends;
    uint64_t sleeps; /* of its threads, in system_poll */
    uint64_t paused_until_ns;
    uint64_t failing_until_ns; /* some of its appends end as unknown, and are lost or late */
};

struct world {
    uint64_t seed, now_ns;
    uint64_t trace; /* a hash of all that has happened */
    bool is_verbose;
    const char *scene;
};

extern struct world world;

/* Runs `director` as the first thread, until it returns. */
void world_run(uint64_t seed, void *(*director)(void *));
/* Starts a thread. The first one of a program gives that its pid. */
void world_spawn(struct program *program, void *(*run)(void *), void *context);
struct program *world_program(void);
/* Its threads never run again. For the own program, this does not return. */
void world_kill(struct program *program);
void world_sleep(uint64_t span_ns);
/* Sometimes lets other threads run, so that a crash or a pause can strike here. */
void world_step(void);

/* An event stays set until it is cleared. system_sleep and system_signal take these. */
int world_event(void);
void world_clear(int event);
/* Two events like a pair of sockets. Returns this program's. An end is set for good when its peer
 * is hung up, or the peer's program is dead. */
int world_pair(const struct program *other);
int world_peer(int end);
void world_hang_up(int end);

uint64_t random_below(uint64_t end);

static inline uint64_t random_between(uint64_t least, uint64_t most)
{
    return least + random_below(most - least + 1);
}

static inline bool one_in(uint64_t count)
{
    return random_below(count) == 0;
}

__attribute__((format(printf, 1, 2))) void world_note(const char *format, ...);
__attribute__((format(printf, 2, 3))) _Noreturn void world_fail(const char *rule,
                                                                const char *format, ...);

#define REQUIRE(condition, rule, ...) ((condition) ? (void)0 : world_fail(rule, __VA_ARGS__))

/* Rare paths, which a long run must reach. */
/* clang-format off */
#define PATHS(X)                                                                                   \
    X(append_timed_out) X(condition_failed) X(output_rolled_back) X(output_trimmed)                \
    X(commands_trimmed) X(control_trimmed) X(snapshot_in_memory) X(snapshot_disk_full)             \
    X(snapshot_damaged) X(snapshot_discarded) X(format_raised) X(sessions_full) X(session_expired) \
    X(closed_by_service) X(closed_by_operator) X(call_late) X(call_unknown) X(reads_full)          \
    X(members_full) X(stopped_alone) X(halted) X(death_suspected) X(output_voided)                 \
    X(run_appended) X(run_entered_late) X(run_given) X(run_cut_short) X(reply_direct)              \
    X(remote_taken_over) X(remote_stalled) X(remote_resumed_behind) X(remote_refused)              \
    X(append_lost) X(append_late) X(remote_window_closed) X(slot_taken_over)                       \
    X(stream_logged) X(query_answered) X(query_run_given) X(run_of_several_sessions)               \
    X(query_sent_away)
/* clang-format on */

enum path {
#define PATH_ENUM(name) PATH_##name,
    PATHS(PATH_ENUM)
#undef PATH_ENUM
        PATH_COUNT
};

extern uint64_t *paths_reached;

#define REACH(name) (paths_reached[PATH_##name]++)

#endif
