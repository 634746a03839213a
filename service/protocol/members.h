/* SPDX-License-Identifier: Apache-2.0
 *
 * What the processes' reports mean: who is the senior, who has died in an attempt, and whether a
 * difference stops one process or all. Every time here is log time.
 */
#ifndef LEAT_SERVICE_MEMBERS_H
#define LEAT_SERVICE_MEMBERS_H

#include "machine/control.h"

#define DISPUTE_NS (5 * SECOND)

/* What a process says about itself. */
struct report {
    struct member member;
    uint64_t epoch;    /* of its state */
    uint64_t base_id;  /* the snapshot that its state stems from; 0: none */
    uint64_t timer_ns; /* its first deadline; 0: none */
    bool is_leaving, holds_claim;
    bool has_work_due;  /* a snapshot or a check */
    struct fault fault; /* to be recorded */
    bool is_dissent;    /* that fault stops only this process */
};

/* A process's view of the others. */
struct view {
    const struct control *control;
    uint64_t now_ns;
    const struct member *own;
    /* It has reported without a gap for as long as a report counts. After an outage, the others'
     * silence does not yet show that they are dead. */
    bool is_steady;
    uint64_t own_snapshot_id; /* the last one that it has taken */
};

/* The live process, caught up at least once, that has held its state longest. NULL: none has. */
const struct member *control_senior(const struct control *control, uint64_t now_ns);
/* A live member, or NULL. */
const struct member *control_member(const struct control *control, uint64_t id, uint64_t now_ns);
/* Records the attempts whose processes have fallen silent (SC3). */
void control_note_deaths(struct control *draft, uint64_t now_ns);
/* Makes the processes load their state again. One that has caught up keeps its state
 * if that began below the command `from_offset`, or is not younger than `kept_since`. */
void control_reload(struct control *draft, uint64_t epoch, uint64_t from_offset,
                    uint64_t kept_since);
/* False if the member must load again the state that it has from `epoch`. */
bool control_keeps_state(const struct control *control, const struct member *member,
                         uint64_t epoch);
/* `offset` is where the changed control record will lie. */
void control_take_report(struct control *draft, const struct report *report, uint64_t now_ns,
                         uint64_t offset);
/* True while an open or a recorded difference holds up the trims (SC2). */
bool control_is_disputed(const struct control *control, uint64_t now_ns);

bool view_is_senior(const struct view *view);
/* True if `other` is another process that may be running. */
bool view_may_live(const struct view *view, const struct member *other);

enum verdict { VERDICT_WAIT, VERDICT_HALT, VERDICT_STOP_ALONE };

/* SC2, for a process that has found `difference`. With `is_extra`, it has an output that the log
 * lacks. */
enum verdict dispute_verdict(const struct view *view, const struct fault *difference, bool is_extra,
                             bool has_waited);

#endif
