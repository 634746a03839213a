/* SPDX-License-Identifier: Apache-2.0
 *
 * What was asked of the disk and what is known to be durable. A write is known by its sequence
 * number only; a cut lowers what outstanding writes may prove, so that a completion that comes
 * after the cut (trap 2: A-B-A) proves nothing about bytes written since. At most
 * LEAT_CORE_WRITES_MAX are outstanding; what comes meanwhile rides in the next.
 */
#include "core_private.h"

#include <string.h>

/* What nobody waits for rides with the next word, like a commit (leat_core_hold). */
static void disk_owe_word(struct leat_core *core, uint64_t durable_before)
{
    if (durable_before < core->durable_wanted)
        core->ack_due = true;
    else if (core->ack_since_ns == 0)
        core->ack_since_ns = core->now_ns;
}

/* A tail cache has no disk. Its D only paces its leader. */
static void disk_skip(struct leat_core *core)
{
    disk_owe_word(core, core->durable_pos);
    core->durable_pos = core->write_issued_end = core->memory_pos;
    core->installing = false;
}

void disk_issue(struct leat_core *core, struct leat_core_effects *effects)
{
    LEAT_ASSERT(core->write_issued_end <= core->memory_pos);
    if (core->write_issued_end == core->memory_pos || core->write_count == LEAT_CORE_WRITES_MAX)
        return;
    if (core->config.cache_segment_bytes != 0) {
        disk_skip(core);
        return;
    }
    struct leat_core_write *write = &core->writes[core->write_count++];
    write->sequence = core->write_next_seq++;
    write->end_pos = core->memory_pos;
    core->write_issued_end = core->memory_pos;
    effects->write = true;
    effects->write_seq = write->sequence;
    effects->write_end = write->end_pos;
    effects->write_last_term = runs_last(core).term;
}

__attribute__((always_inline)) inline void disk_persisted(struct leat_core *core, uint64_t sequence)
{
    uint64_t durable_before = core->durable_pos;
    uint32_t done = 0;
    while (done < core->write_count && core->writes[done].sequence <= sequence) {
        core->durable_pos = max_u64(core->durable_pos, core->writes[done].end_pos);
        core->installing = false;
        done++;
    }
    core->write_count -= done;
    if (core->write_count > 0)
        memmove(core->writes, core->writes + done, core->write_count * sizeof(core->writes[0]));
    LEAT_ASSERT(core->durable_pos <= core->memory_pos);
    if (done > 0)
        disk_owe_word(core, durable_before);
}

void disk_cut(struct leat_core *core, uint64_t end_pos)
{
    for (uint32_t i = 0; i < core->write_count; i++)
        core->writes[i].end_pos = min_u64(core->writes[i].end_pos, end_pos);
    core->write_issued_end = min_u64(core->write_issued_end, end_pos);
    core->durable_pos = min_u64(core->durable_pos, end_pos);
}

/* Asks for the vote record (term, voted_for); returns the number that will prove it. */
uint64_t disk_vote(struct leat_core *core)
{
    if (core->config.cache_segment_bytes != 0)
        return core->vote_done_seq; /* TC2: it has no vote, so its term and floor bind nobody */
    core->vote_due = true;
    return ++core->vote_next_seq;
}
