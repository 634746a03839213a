/* SPDX-License-Identifier: Apache-2.0 */
#include "check.h"

#include <string.h>

#include "aim.h"
#include "check_private.h"
#include "copies.h"
#include "faults.h"
#include "loss.h"
#include "map.h"
#include "restore.h"
#include "tiers.h"
#include "compressed.h"
#include "transact.h"

struct replica check_replicas[SIM_HOSTS_MAX][LEDGER_LOGS_MAX];
struct truth check_truths[LEDGER_LOGS_MAX];
struct node_worker *check_workers[SIM_HOSTS_MAX][LEAT_WORKERS_MAX];
static struct sim_map committed; /* (log, end of a committed frame): CRC and offset behind it */
static struct sim_map leaders;   /* (log, term): node and life */

void check_begin(void)
{
    check_frames_begin();
    check_said_begin();
    copies_begin();
    check_rules_begin();
    check_base_begin();
    check_words_begin();
    loss_begin();
}

/* ---- commits ---- */

static uint64_t place_value(const struct leat_chain *chain)
{
    return (uint64_t)chain->crc << 32 | (chain->next_offset & 0xffffffffu);
}

static void records_committed(uint32_t log_id, uint64_t begin, uint64_t end,
                              const struct leat_frame *frame)
{
    struct frame_values records;
    struct leat_part record;
    bool is_packed = frame->type_flags & LEAT_FRAME_FLAG_PACKED;
    if (roster.level < LEAT_FEATURE_LEVEL_FLOOR)
        world_fail("FL3", "log %u has a record at feature level %u", log_id, roster.level);
    reached.packed += is_packed;
    frame_values_begin(&records, frame);
    for (uint32_t i = 0; frame_values_next(&records, &record); i++)
        ledger_committed(log_id, begin, end, frame->offset + i,
                         frame->sequence + (is_packed ? 0 : i), record.bytes, record.length_bytes);
    reached.compressed += (frame->type_flags & LEAT_FRAME_FLAG_COMPRESSED) != 0;
    if (ledger.logs[log_id].record_count != frame->offset + leat_frame_records(frame))
        world_fail("CB2", "the frame at %lu of log %u does not take an offset for each record",
                   (unsigned long)begin, log_id);
    reached.joined += leat_frame_more_appends(frame) > 0;
}

static void truth_advance(unsigned node, struct truth *truth, const struct node_log *log)
{
    while (truth->end.position < log->applied.position && !world.failed) {
        uint64_t begin = truth->end.position, end;
        if (!check_in_arena(log, begin)) {
            world_fail("SIM", "node %u committed log %u to %lu and lost sight of %lu", node + 1,
                       log->id, (unsigned long)log->applied.position, (unsigned long)begin);
            return;
        }
        const struct leat_frame *frame = check_frame_at(log, begin, &end);
        if (leat_frame_type(frame) != LEAT_FRAME_RECORD)
            ledger_boundary(log->id, begin);
        else
            records_committed(log->id, begin, end, frame);
        if (leat_frame_type(frame) == LEAT_FRAME_SESSION_CLOSE)
            ledger.logs[log->id].closed_pos = end;
        if (leat_frame_type(frame) == LEAT_FRAME_FENCE)
            ledger_fenced(log->id, begin, ((const struct leat_fence_payload *)(frame + 1))->epoch);
        if (leat_frame_claim(frame, frame + 1) != 0)
            ledger_owned(log->id, begin, leat_frame_claim(frame, frame + 1));
        if (leat_frame_type(frame) == LEAT_FRAME_TRIM)
            check_trimmed(log->id, ((const struct leat_trim_payload *)(frame + 1))->trim_pos);
        if (leat_frame_type(frame) == LEAT_FRAME_TRIM && frame->sequence != 0) {
            ledger.logs[log->id].start_offset = frame->sequence;
            ledger.logs[log->id].start_end_pos = end;
        }
        if (leat_frame_type(frame) == LEAT_FRAME_BASE)
            check_base_time(log->id, begin, frame->time_ns);
        check_txn_frame(log->id, begin, frame);
        check_tier_frame(log, begin, frame);
        restore_commit(log->id, &truth->end, frame);
        check_base(node, log->id, begin, frame);
        configs_commit(node, log, begin, frame);
        if (log->id == 0)
            roster_commit(frame);
        leat_chain_advance(&truth->end, frame, end - begin);
        truth->end_by_term[log->core.term < TERMS_MAX ? log->core.term : TERMS_MAX - 1] = end;
        struct sim_map_key key = {.log = log->id, .position = end};
        map_put(&committed, key, place_value(&truth->end));
    }
    ledger_boundary(log->id, truth->end.position);
}

/* C6, R6: what two nodes committed is the same up to the shorter one. */
void check_commit(unsigned node, const struct node_log *log)
{
    struct truth *truth = &check_truths[log->id];
    truth_advance(node, truth, log);
    struct sim_map_key key = {.log = log->id, .position = log->applied.position};
    struct replica *replica = &check_replicas[node][log->id];
    uint64_t value, place = place_value(&log->applied);
    if (log->applied.position == 0 || world.failed ||
        (replica->applied_pos == log->applied.position && replica->applied_place == place))
        return;
    replica->applied_pos = log->applied.position;
    replica->applied_place = place;
    if (!map_get(&committed, key, &value) || value != place)
        world_fail("C6", "node %u committed log %u to %lu and another node committed other bytes",
                   node + 1, log->id, (unsigned long)log->applied.position);
}

uint64_t check_first_offset(unsigned node, uint32_t log)
{
    const struct node_log *serves = check_replicas[node][log].log;
    struct sim_map_key key = {.log = log, .position = serves ? log_first_pos(serves) : 0};
    uint64_t value = 0;
    if (key.position > 0 && !map_get(&committed, key, &value))
        world_fail("T1", "node %u has log %u from %lu on, which is no boundary of it", node + 1,
                   log, (unsigned long)key.position);
    return value & 0xffffffffu;
}

bool check_has_committed(unsigned node, uint32_t log, uint64_t position)
{
    const struct replica *replica = &check_replicas[node][log];
    return replica->log && !replica->installing && replica->applied_pos >= position &&
           replica->durable_pos >= position;
}

bool check_has_copy(unsigned node, uint32_t log)
{
    return check_replicas[node][log].log != NULL;
}

bool check_has_full_copy(unsigned node, uint32_t log)
{
    return check_replicas[node][log].log && !check_replicas[node][log].is_cache;
}

/* Memory of a log that begins anew does not outlive its process yet (ADR 0067). */
void check_held(struct replica *replica, const struct leat_core *core)
{
    uint64_t held_pos = core->installing ? core->base_pos : core->memory_pos;
    if (replica->held_pos < held_pos)
        replica->held_pos = held_pos;
}

void check_had(struct replica *replica, uint64_t memory_pos, uint64_t durable_pos)
{
    replica->once_memory_pos = max_u64(replica->once_memory_pos, memory_pos);
    replica->once_durable_pos = max_u64(replica->once_durable_pos, durable_pos);
}

/* The replicas that hold the log up to `position`, running or not. */
static unsigned holders_of(const struct leat_log_config *config, uint32_t log_id, uint64_t position,
                           bool durably)
{
    unsigned set = 0;
    for (unsigned i = 0; i < config->count; i++) {
        const struct replica *replica = &check_replicas[configs_host(config, i)][log_id];
        bool hurt = cluster.nodes[configs_host(config, i)].host.hurt; /* it had it when asked */
        uint64_t has_pos = durably ? (hurt ? replica->once_durable_pos : replica->durable_pos)
                                   : (hurt ? replica->once_memory_pos : replica->held_pos);
        set |= (unsigned)(has_pos >= position) << i;
    }
    return set;
}

/* A leader may commit and then append a CONFIG frame in one pass. If anybody else shows a commit
 * first, its leader died in the middle of a pass, with a configuration that is not known. */
static bool is_held(const struct replica *before, const struct replica *now, uint32_t log_id,
                    uint64_t position, bool durably)
{
    const struct leat_log_config *config = now->config;
    if (configs_is_quorum(config, holders_of(config, log_id, position, durably)))
        return true;
    if (before->config && before->config != config &&
        configs_is_quorum(before->config, holders_of(before->config, log_id, position, durably)))
        return true;
    for (unsigned i = 0; now->role != LEAT_LEADER && (config = configs_in_play(log_id, i)); i++) {
        if (configs_is_quorum(config, holders_of(config, log_id, position, durably)))
            return true;
    }
    return false;
}

/* R9, W2, MB2: counted anew from what the replicas' disks have. */
static void quorum_look(unsigned node, const struct replica *before, const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    const struct replica *now = &check_replicas[node][log->id];
    uint32_t log_id = log->id;
    struct truth *truth = &check_truths[log_id];
    if (truth->commit_d == 0) { /* the genesis frame: everybody is given it */
        truth->commit_d = core->commit_d;
        truth->commit_r = core->commit_r;
    }
    if (core->commit_d > truth->commit_d && !is_held(before, now, log_id, core->commit_d, true))
        world_fail(
            "R9", "node %u commits log %u to %lu, which only the starred disks have in %s",
            node + 1, log_id, (unsigned long)core->commit_d,
            configs_text(now->config, holders_of(now->config, log_id, core->commit_d, true)));
    if (core->commit_r > truth->commit_r && !is_held(before, now, log_id, core->commit_r, false))
        world_fail(
            "W2", "node %u commits log %u to %lu as replicated, which only the starred have in %s",
            node + 1, log_id, (unsigned long)core->commit_r,
            configs_text(now->config, holders_of(now->config, log_id, core->commit_r, false)));
    if (core->commit_d > truth->commit_d) {
        check_words_committed(log_id, core);
        truth->commit_d = core->commit_d;
    }
    if (core->commit_r > truth->commit_r)
        truth->commit_r = core->commit_r;
}

/* ---- roles ---- */

/* The CRC of the last frame below a boundary at which the log's memory has all. */
static uint32_t crc_before(const struct node_log *log, uint64_t position)
{
    uint32_t crc = log->applied.crc;
    for (uint64_t at = log->applied.position; at < position;)
        crc = check_frame_at(log, at, &at)->crc;
    return crc;
}

static void leader_look(unsigned node, const struct replica *replica, const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    if (core->role != LEAT_LEADER || (replica->role == LEAT_LEADER && replica->term == core->term))
        return;
    struct sim_map_key key = {.log = log->id, .term = core->term};
    uint64_t life = (uint64_t)node << 32 | cluster.nodes[node].life;
    if (map_put(&leaders, key, life) != life)
        world_fail("R1",
                   "node %u leads log %u in term %u, which another node, or it in an earlier "
                   "life, has led",
                   node + 1, log->id, core->term);
    uint64_t before = 0; /* what was committed in earlier terms: an old candidate may win late */
    for (uint32_t term = 0; term < core->term && term < TERMS_MAX; term++) {
        if (before < check_truths[log->id].end_by_term[term])
            before = check_truths[log->id].end_by_term[term];
    }
    if (core->memory_pos < before)
        world_fail("R11",
                   "node %u leads log %u in term %u and ends at %lu, below %lu, committed in "
                   "an earlier term",
                   node + 1, log->id, core->term, (unsigned long)core->memory_pos,
                   (unsigned long)before);
    struct sim_map_key end = {.log = log->id, .position = before};
    uint64_t value;
    if (!world.failed && before > log->applied.position &&
        check_in_arena(log, log->applied.position) && map_get(&committed, end, &value) &&
        value >> 32 != crc_before(log, before))
        world_fail("R11",
                   "node %u leads log %u in term %u, and has other bytes below %lu than were "
                   "committed in an earlier term",
                   node + 1, log->id, core->term, (unsigned long)before);
    world_trace("node %u leads log %u in term %u", node + 1, log->id, core->term);
}

static void monotone_look(unsigned node, const struct replica *replica, const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    if (replica->log == log && core->term < replica->term)
        world_fail("R2", "node %u goes back from term %u to %u of log %u", node + 1, replica->term,
                   core->term, log->id);
    if (replica->log == log && core->commit_d < replica->commit_d)
        world_fail("R2", "node %u goes back from commit %lu to %lu of log %u", node + 1,
                   (unsigned long)replica->commit_d, (unsigned long)core->commit_d, log->id);
    if (core->durable_pos > core->memory_pos || core->commit_d > core->memory_pos)
        world_fail("R12", "node %u has log %u to %lu, durable to %lu, committed to %lu", node + 1,
                   log->id, (unsigned long)core->memory_pos, (unsigned long)core->durable_pos,
                   (unsigned long)core->commit_d);
}

/* R5, R7: nobody cuts what it knows to be committed, and a leader nothing of its term. R14: who
 * waits for repair does not ask for votes. */
static void cut_look(unsigned node, const struct replica *replica, const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    bool cut = replica->log == log && core->counters.cuts + core->counters.resets != replica->cuts;
    if (cut && replica->role == LEAT_LEADER && core->role == LEAT_LEADER &&
        replica->term == core->term)
        world_fail("R5", "node %u cuts log %u, which it leads in term %u", node + 1, log->id,
                   core->term);
    if (cut && core->counters.resets == replica->resets && core->cut_pos < replica->commit_d)
        world_fail("R7", "node %u cuts log %u at %lu and knew it to be committed to %lu", node + 1,
                   log->id, (unsigned long)core->cut_pos, (unsigned long)replica->commit_d);
    if (core->damaged && core->role != LEAT_FOLLOWER)
        world_fail("R14", "node %u waits for repair of log %u and is no follower", node + 1,
                   log->id);
}

/* G1: who has what its leader begins with is cut, and not begun anew: it may have said that it has
 * it. In the pass of the reset its memory still shows what was there. A leader that does not know
 * the runs from this replica's commit on cannot tell (ADR 0004). */
static void reset_look(unsigned node, const struct replica *before, const struct node_log *log)
{
    uint64_t base_pos = log->core.cut_pos, end, value;
    if (before->log != log || log->core.leader_runs[0].first_pos > before->commit_d ||
        base_pos + sizeof(struct leat_frame) > before->memory_pos ||
        before->memory_pos - base_pos > log->arena.arena_bytes)
        return;
    const struct leat_frame *frame = check_frame_at(log, base_pos, &end);
    struct sim_map_key key = {.log = log->id, .position = end};
    if (leat_frame_type(frame) == LEAT_FRAME_BASE && end <= before->memory_pos &&
        map_get(&committed, key, &value) && value >> 32 == frame->crc)
        world_fail("G1", "node %u begins log %u anew at %lu, and had it to %lu", node + 1, log->id,
                   (unsigned long)base_pos, (unsigned long)before->memory_pos);
}

/* W4: what the arena says that it has is what others are told; a cut lowers it at once. */
static void published_look(unsigned node, const struct node_log *log)
{
    uint64_t published = log->arena.header->published_end.value;
    if (published != log->core.memory_pos)
        world_fail("W4", "node %u has log %u to %lu, and its arena says %lu", node + 1, log->id,
                   (unsigned long)log->core.memory_pos, (unsigned long)published);
}

/* W5, MB4: when a majority of either half has lost its memory, what was only replicated may be
 * gone. */
void check_memory_majority(uint32_t log_id)
{
    const struct leat_log_config *config;
    for (unsigned index = 0; (config = configs_in_play(log_id, index)); index++) {
        unsigned lost = 0;
        for (unsigned i = 0; i < config->count; i++) {
            unsigned node = configs_host(config, i);
            lost |=
                (unsigned)(check_replicas[node][log_id].amnesiac || cluster.nodes[node].memory_lost)
                << i;
        }
        if (configs_is_majority(config->voters, lost) ||
            configs_is_majority(config->old_voters, lost))
            check_memory_given_up(log_id);
    }
}

void check_memory_given_up(uint32_t log_id)
{
    ledger.logs[log_id].memory_lost_ns = world.now_ns;
    ledger.logs[log_id].memory_lost_pos = check_truths[log_id].commit_r;
    check_majority_amnesiac(log_id);
}

static void replica_look(unsigned node, struct node_log *log)
{
    struct replica *replica = &check_replicas[node][log->id];
    const struct leat_core *core = &log->core;
    const struct replica before = *replica;
    monotone_look(node, replica, log);
    cut_look(node, replica, log);
    published_look(node, log);
    if (core->term != before.term || core->voted_for != before.voted_for)
        faults_ambush(node);
    if (core->counters.cuts + core->counters.resets != replica->cuts) {
        if (core->counters.resets != before.resets) {
            reset_look(node, &before, log);
            aim_at_install(node);
        }
        if (core->counters.resets != before.resets && core->leader != LEAT_CORE_NOBODY)
            faults_install(node, check_host_of(log, core->leader));
        else
            faults_ambush(node);
        replica->said_memory_pos = 0; /* what it said of a longer log is void */
        replica->said_durable_pos = 0;
        replica->held_pos = 0;
        replica->once_durable_pos = 0;
        replica->once_memory_pos = 0;
    }
    if (before.cut_settling && !core->cut_settling && core->installing)
        faults_begun_anew(node, check_host_of(log, core->leader));
    if (before.installing && !core->installing && before.log == log)
        aim_at_first_record(node);
    check_held(replica, core);
    if (log->installing || leat_chain_in_batch(&log->chain))
        check_frames_from(replica, &log->chain);
    else
        check_frames(node, replica, log);
    leader_look(node, replica, log);
    replica->log = log;
    replica->known = true;
    replica->is_cache = log_is_cache(log);
    replica->resets = core->counters.resets;
    replica->plain_cuts = core->counters.cuts;
    replica->cut_settling = core->cut_settling;
    replica->installing = core->installing;
    replica->amnesiac = core->amnesiac;
    replica->damaged = core->damaged;
    replica->uncertain = core->uncertain;
    replica->role = core->role;
    replica->term = core->term;
    replica->voted_for = core->voted_for;
    replica->memory_pos = core->memory_pos;
    replica->durable_pos = core->durable_pos;
    check_had(replica, core->memory_pos, core->durable_pos);
    replica->commit_d = core->commit_d;
    replica->commit_r = core->commit_r;
    if (!log->installing)
        check_commit(node, log);
    replica->config = configs_check(node, log);
    quorum_look(node, &before, log);
    if (core->amnesiac && !before.amnesiac)
        check_memory_majority(log->id);
    check_rules(node, &before, log);
    check_words(node, &before, log);
    check_names(node, &before, log);
}

/* The pass did not go over it, and what it shows is what was looked at last. */
static bool replica_slept(const struct replica *replica, const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    return replica->log == log && !log->active && core->now_ns != log->env->now_ns &&
           !log->installing && replica->term == core->term && replica->role == core->role &&
           replica->name == core->name && replica->memory_pos == core->memory_pos &&
           replica->durable_pos == core->durable_pos && replica->commit_d == core->commit_d &&
           replica->commit_r == core->commit_r;
}

/* Marks the log as being restored for a fifth of each second. Restored records would pass a fence.
 */
static void restore_mark(struct node_log *log)
{
    if (draw.restore_ppm == 0 || draw.fence_ms != 0 || log->id == 0)
        return;
    if (faults_are_on() && world.now_ns % SIM_S < SIM_S / 5)
        log->retention.ns = LEAT_ROW_RESTORING;
    else if (log_is_being_restored(log))
        log->retention.ns = 0;
}

void check_log(unsigned node, struct node_log *log)
{
    if (!replica_slept(&check_replicas[node][log->id], log))
        replica_look(node, log);
    if (log->id != 0 && draw.retention_ms > 0) /* the final audit needs a log that stands still */
        log->retention.ns = faults_are_on() ? draw.retention_ms * SIM_MS : 0;
    restore_mark(log);
    check_hearing(node, log);
    if (log_is_cache(log))
        return;
    loss_check(node, log);
    aim_at_rest(node, log);
    aim_at_block(node, log);
    aim_at_ahead(node, log);
    aim_at_pin(node, log);
}
