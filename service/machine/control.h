/* SPDX-License-Identifier: Apache-2.0
 *
 * What a service's processes and operators agree on beside the commands. A conditional append to
 * NAME.ctl changes it. An empty log stands for zeros. The structs have the layout of format 2. The
 * fields that format 1 lacks read as zero there.
 */
#ifndef LEAT_SERVICE_CONTROL_H
#define LEAT_SERVICE_CONTROL_H

#include "leat/server.h"
#include "machine/record.h"

#define CONTROL_MEMBERS         16u
#define CONTROL_LISTED          SERVICE_LIMIT(CONTROL_MEMBERS, 5u) /* slots that are given out */
#define CONTROL_SNAPSHOTS       3u
#define CONTROL_AMENDMENTS      1024u
#define CONTROL_TEXT_BYTES      400u
#define MEMBER_BEAT_NS          SECOND
#define MEMBER_LIFE_NS          (5 * SECOND)
#define MEMBER_OF_FORMAT_2      (1ull << 63)  /* in every id; release 0.6.0 looks for it */
#define SNAPSHOT_BYTES          (64ull << 20) /* the default of control.snapshot_bytes */
#define SNAPSHOTS_PER_RETENTION 4

/* How far a state has come. */
struct progress {
    uint64_t offset;  /* of the next command */
    uint64_t time_ns; /* of the last one */
    uint64_t hash;    /* of all commands */
    uint64_t previous_hash;
    uint64_t command_bytes;
    uint64_t output_offset; /* of the next output */
    uint64_t version;
    uint64_t format; /* of the commands and the output */
};

#define PROGRESS_1_BYTES offsetof(struct progress, format)

/* Work that can kill a process, for example by a memory limit (SC3). */
enum attempt { ATTEMPT_NONE, ATTEMPT_TAKE, ATTEMPT_LOAD };

enum figures_flag {
    FIGURES_MEASURED = 1,  /* it serves, and is newer than release 0.5 */
    FIGURES_HAS_RINGS = 2, /* it gives direct replies */
};

/* What a process has measured (protocol/figures.h). */
struct figures {
    uint64_t commands, rejections; /* in all the time that it has served */
    uint32_t flags;
    uint32_t lag_us; /* as member.lag_ns, but not in steps of a beat */
    /* Of the last ten seconds: */
    uint64_t handler_ns;                   /* the mean for a command; 0: there was none */
    uint32_t command_rate, rejection_rate; /* in tenths per second */
    uint32_t busy_permille;
    uint32_t p50_us, p99_us, max_us; /* from a command's log time to its reply; 0: not known */
};

struct member {
    uint64_t id;      /* 0: the slot is free */
    uint64_t seen_ns; /* log time of its last report; stored as 0 in that report */
    uint64_t offset;  /* of the command that it applies now, or next */
    uint64_t lag_ns;  /* for how long a command has been waiting for it, in whole beats */
    uint64_t version, version_max;
    uint32_t sessions, timers;
    uint32_t pid;
    uint16_t leader_node; /* its node, if that leads NAME.out; else 0 */
    uint8_t role;         /* enum leat_server_role */
    uint8_t takes_snapshots;
    char host[32];
    /* Format 2: */
    struct progress progress;
    uint64_t compared_begin, compared_end; /* it has found these outputs equal to its own (SC2) */
    uint64_t since; /* 1 + the offset of its first report as caught up with this state, or 0 */
    uint64_t base_offset; /* of the snapshot that it loads or has loaded; 0: the empty state */
    uint8_t attempt;      /* enum attempt */
    uint8_t is_disputing; /* its output differs, and it waits for the others' reports (SC2) */
    uint8_t reserved[6];
    struct figures figures;
};

enum suspicion {
    SUSPICION_NONE,
    SUSPICION_FAILED, /* a load has failed, so nobody loads it merely to check it */
    SUSPICION_KILLED, /* a process has died while loading it, so it is loaded last (SC3) */
};

struct snapshot {
    struct progress progress; /* its offset names the snapshot */
    uint64_t id;
    uint64_t piece_offset; /* in NAME.snap; no piece lies below it */
    uint64_t bytes, hash;
    /* A process has caught up from it. A trim needs two such snapshots (SV6). */
    uint64_t was_loaded;
    /* Format 2: */
    uint64_t suspicion;
    uint64_t is_marked; /* LEAT_SERVER_MARKS_SNAPSHOTS */
    uint64_t reserved[1];
};

enum fault_kind {
    FAULT_NONE = 0,
    /* control.halt: no process goes on. In control.dissent, only one process has stopped. */
    FAULT_DIFFERENCE = 1,     /* the same commands gave another output (SV4) */
    FAULT_LOST_COMMANDS = 2,  /* an output stems from commands that are gone (SV9) */
    FAULT_LOST_OUTPUT = 3,    /* output below output_offset is gone, and cannot be produced again */
    FAULT_STALE_SNAPSHOT = 4, /* the snapshot `offset` stems from commands that are gone */
    /* control.failure: a process has stopped. It is cleared when one gets past `offset`. */
    /* An input failed, so it has no output (SV11). */
    FAULT_INPUT = 5,
    FAULT_TOO_OLD = 6,
    /* control.trouble: it is cleared by the next snapshot, or when this one is discarded. Also
     * control.fatal_take and control.fatal_load. */
    FAULT_SNAPSHOT = 7,
    FAULT_RESTORE = 8,
};

struct fault {
    uint32_t kind;
    uint32_t input_kind; /* FAULT_INPUT: enum leat_input_kind */
    uint64_t input_id; /* FAULT_INPUT: the timer, or the session that closes. A death: the member */
    uint64_t offset;   /* in NAME.in */
    uint64_t output_offset;
    char text[CONTROL_TEXT_BYTES]; /* one line that names the process and the offsets */
};

/* An operator's lasting change to what the commands mean. */
enum amendment_kind {
    AMEND_SKIP = 1, /* one input of the record at `offset`, whose log time is `value` (SV11) */
    AMEND_JUMP = 2, /* the output that would lie at `offset` lies at `value` (SV9) */
};

struct amendment {
    uint32_t kind;
    uint32_t input_kind; /* 0: the record's own input, and no timer or expiry before it */
    uint64_t input_id;
    uint64_t offset, value;
};

struct amendments {
    uint64_t count;
    struct amendment items[CONTROL_AMENDMENTS]; /* only `count` are stored */
};

struct control {
    uint64_t epoch; /* when it changes, the processes load their state again: see control_reload */
    uint64_t retention_bytes, retention_ns; /* of the commands; 0: none */
    uint64_t snapshot_bytes; /* of commands between two snapshots, at least; 0: the default */
    uint64_t wanted_offset;  /* an operator waits for a snapshot at or above it */
    uint64_t floor_offset;   /* a state below it may lack its commands */
    uint64_t taker;          /* the member that is taking a snapshot */
    uint64_t snapshot_count;
    /* Format 2: */
    uint64_t format;          /* of NAME.ctl; 0 stands for 1 */
    uint64_t first_format;    /* of the commands at offset 0; likewise */
    uint64_t snapshot_age_ns; /* after which new commands get a snapshot; 0: the default */
    uint64_t claim_ns;        /* a report after this time has seen the taker's claim */
    uint64_t due_ns;          /* a snapshot or its check has been due since then; 0: none is */
    uint64_t rest_ns;         /* after a death, no snapshot is taken unasked until then */
    uint64_t timer_offset, timer_ns; /* the first deadline before that command; 0: none */
    uint64_t has_direct_replies;     /* for good. No process writes to a ring before that (SV11) */
    uint64_t reserved[15];

    struct snapshot snapshots[CONTROL_SNAPSHOTS]; /* oldest first */
    struct fault halt, failure, trouble;
    /* Format 2: */
    struct fault dissent;                /* until `leat service resume` (SC2) */
    struct fault fatal_take, fatal_load; /* until such an attempt succeeds (SC3) */

    struct member members[CONTROL_MEMBERS];
    struct amendments amendments;
};

_Static_assert(sizeof(struct member) == 256 && sizeof(struct snapshot) == 128 &&
                   sizeof(struct fault) == 432 && sizeof(struct amendment) == 32 &&
                   offsetof(struct control, snapshots) == 256 &&
                   offsetof(struct control, amendments) == 7328,
               "stored formats");

static inline bool member_is_alive(const struct member *member, uint64_t now_ns)
{
    return member->id != 0 && (member->seen_ns == 0 || member->seen_ns + MEMBER_LIFE_NS > now_ns);
}

/* It has caught up, and takes part. */
static inline bool member_serves(const struct member *member, uint64_t now_ns)
{
    return member_is_alive(member, now_ns) &&
           (member->role == LEAT_SERVER_STANDBY || member->role == LEAT_SERVER_PUBLISHER);
}

/* A standby that keeps up. */
static inline bool member_is_spare(const struct member *member, uint64_t now_ns)
{
    return member_is_alive(member, now_ns) && member->role == LEAT_SERVER_STANDBY &&
           member->lag_ns == 0;
}

/* A snapshot of zeros if there is none. */
static inline struct snapshot control_newest(const struct control *control)
{
    return control->snapshot_count > 0 ? control->snapshots[control->snapshot_count - 1]
                                       : (struct snapshot){0};
}

/* Whether snapshots must prove that they load, because commands are trimmed (SV6). */
static inline bool control_needs_loads(const struct control *control)
{
    return control->retention_bytes != 0 || control->retention_ns != 0 || control->floor_offset > 0;
}

/* The least size of the commands between two snapshots. */
static inline uint64_t control_snapshot_bytes(const struct control *control)
{
    if (control->snapshot_bytes != 0)
        return control->snapshot_bytes;
    return control->retention_bytes != 0
               ? lesser(SNAPSHOT_BYTES, control->retention_bytes / SNAPSHOTS_PER_RETENTION)
               : SNAPSHOT_BYTES;
}

/* After how long new commands get a snapshot (SC5). 0: their age does not matter. */
static inline uint64_t control_snapshot_age_ns(const struct control *control)
{
    return control->snapshot_age_ns != 0 ? control->snapshot_age_ns
                                         : control->retention_ns / SNAPSHOTS_PER_RETENTION;
}

static inline void control_drop_snapshot(struct control *control, uint64_t index)
{
    control->snapshot_count--;
    memmove(&control->snapshots[index], &control->snapshots[index + 1],
            (control->snapshot_count - index) * sizeof(struct snapshot));
}

#endif
