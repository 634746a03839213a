/* SPDX-License-Identifier: Apache-2.0
 *
 * The list of runs and where two logs part. Tests: tests/replication/, traces ce01, ce07.
 *
 * Runs are dropped from the front only when the list is full and the TERM frame of a later run is
 * below the durable commit (G3). So whatever lies before a leader's first run is committed, and
 * committed again by a quorum that holds that first run.
 */
#include "core_private.h"

#include <string.h>

struct leat_run runs_last(const struct leat_core *core)
{
    LEAT_ASSERT(core->run_count >= 1 && core->run_count <= LEAT_RUNS_MAX);
    return core->runs[core->run_count - 1];
}

static bool runs_first_may_go(const struct leat_core *core)
{
    return core->run_count >= 2 && core->runs[1].first_pos < core->commit_d;
}

bool runs_full(const struct leat_core *core)
{
    return core->run_count == LEAT_RUNS_MAX && !runs_first_may_go(core);
}

void runs_add(struct leat_core *core, uint32_t term, uint64_t first_pos)
{
    LEAT_ASSERT(!runs_full(core));
    LEAT_ASSERT(term > runs_last(core).term && first_pos >= runs_last(core).first_pos);
    if (runs_last(core).first_pos == first_pos) { /* the one of runs_cut(): nothing lies in it */
        core->run_count--;
    } else if (core->run_count == LEAT_RUNS_MAX) {
        core->run_count--;
        memmove(core->runs, core->runs + 1, core->run_count * sizeof(core->runs[0]));
    }
    core->runs[core->run_count++] = (struct leat_run){.first_pos = first_pos, .term = term};
}

void runs_cut(struct leat_core *core, uint64_t end_pos)
{
    while (core->run_count > 1 && core->runs[core->run_count - 1].first_pos >= end_pos)
        core->run_count--;
    /* what is left ends in a run that was dropped: its term is not known, as after an install */
    if (core->runs[0].first_pos >= end_pos)
        core->runs[0] = (struct leat_run){.first_pos = end_pos, .term = 0};
}

/* Index of the run that holds the byte at `position`, or -1 below the first. */
static int runs_find(const struct leat_run *runs, uint32_t count, uint64_t position)
{
    int found = -1;
    for (uint32_t i = 0; i < count && runs[i].first_pos <= position; i++)
        found = (int)i;
    return found;
}

uint32_t runs_term_at(const struct leat_run *runs, uint32_t count, uint64_t position)
{
    int index = runs_find(runs, count, position);
    return index < 0 ? 0 : runs[index].term;
}

/* What the log begins with is of a run that is not known, and ends where it begins: what the leader
 * sends next is of its own run there. Else these bytes would be cut at the next election, though a
 * commit may count on them. */
void runs_adopt(struct leat_core *core, const struct leat_run *leader_runs, uint32_t leader_count)
{
    struct leat_run *first = &core->runs[0];
    if (core->run_count > 1 || first->term != 0 || first->first_pos == 0 ||
        core->memory_pos != first->first_pos)
        return;
    int theirs = runs_find(leader_runs, leader_count, core->memory_pos - 1);
    if (theirs >= 0)
        *first = leader_runs[theirs];
}

/* The run that holds `position`; NULL if the list does not know its term. */
static const struct leat_run *runs_known_at(const struct leat_run *runs, uint32_t count,
                                            uint64_t position)
{
    int index = runs_find(runs, count, position);
    return index < 0 || !leat_run_is_known(&runs[index]) ? NULL : &runs[index];
}

/* By Log Matching (Raft section 5.3) the term of the last committed byte decides. */
bool runs_contradict_commit(const struct leat_core *core, const struct leat_run *leader_runs,
                            uint32_t leader_count, uint64_t leader_end)
{
    if (core->commit_d == 0)
        return false;
    const struct leat_run *own = runs_known_at(core->runs, core->run_count, core->commit_d - 1);
    const struct leat_run *theirs = runs_known_at(leader_runs, leader_count, core->commit_d - 1);
    return leader_end < core->commit_d || (own && theirs && own->term != theirs->term);
}

/* Where the last run begins that both have: all below it is the same (F1). 0: there is none. */
static uint64_t runs_shared(const struct leat_core *core, const struct leat_run *leader_runs,
                            uint32_t leader_count)
{
    for (uint32_t i = core->run_count; i-- > 0;) {
        const struct leat_run *own = &core->runs[i];
        int theirs = runs_find(leader_runs, leader_count, own->first_pos);
        if (theirs >= 0 && leader_runs[theirs].first_pos == own->first_pos &&
            leader_runs[theirs].term == own->term && own->first_pos < core->memory_pos)
            return own->first_pos;
    }
    return 0;
}

/* Begins above the own durable commit, or where the own list begins, or the last run that both
 * have: if a run of the own list is in the leader's log, so is all below. If none is, nothing is
 * known of that: a recovery that found damage may not know what was committed, and have more terms
 * above that than the list has room for. When the leader's list begins later still, and its first
 * run is not in this log, all before that run was committed again, by a quorum without this
 * replica: so what lies above the own commit is nobody's last copy, and the own commit is a safe
 * place to go on from (ADR 0004). */
uint64_t runs_agreement(const struct leat_core *core, const struct leat_run *leader_runs,
                        uint32_t leader_count, uint64_t leader_end)
{
    uint64_t position = max_u64(core->commit_d, core->runs[0].first_pos);
    position = max_u64(position, runs_shared(core, leader_runs, leader_count));
    uint64_t end = min_u64(core->memory_pos, leader_end);

    LEAT_ASSERT(leader_count >= 1);
    if (leader_runs[0].first_pos > position)
        return core->commit_d;
    while (position < end) {
        int mine = runs_find(core->runs, core->run_count, position);
        int theirs = runs_find(leader_runs, leader_count, position);
        LEAT_ASSERT(mine >= 0 && theirs >= 0);
        if (core->runs[mine].term != leader_runs[theirs].term)
            break;
        uint64_t next = end;
        if ((uint32_t)mine + 1 < core->run_count)
            next = min_u64(next, core->runs[mine + 1].first_pos);
        if ((uint32_t)theirs + 1 < leader_count)
            next = min_u64(next, leader_runs[theirs + 1].first_pos);
        LEAT_ASSERT(next > position);
        position = next;
    }
    bool some = position > core->runs[0].first_pos; /* of the own list agrees */
    return some ? min_u64(position, core->memory_pos) : core->commit_d;
}
