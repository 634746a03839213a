/* SPDX-License-Identifier: Apache-2.0 */
#include "check.h"

#include <string.h>

#include "aim.h"
#include "check_private.h"
#include "copies.h"
#include "faults.h"
#include "loss.h"
#include "map.h"
#include "starts.h"
#include "sleep.h"

#define DRAIN_NS (4 * SIM_S) /* a node takes five before it stops with something in memory only */

struct replica check_replicas[SIM_HOSTS_MAX][LEDGER_LOGS_MAX];
struct truth check_truths[LEDGER_LOGS_MAX];
struct node_worker *check_workers[SIM_HOSTS_MAX][LEAT_WORKERS_MAX];
static struct leat_uuid disks_met[SIM_HOSTS_MAX][SIM_HOSTS_MAX]; /* by node, of its peers */
static bool stopping_clean[SIM_HOSTS_MAX][LEAT_WORKERS_MAX];     /* and its disk may say so */
/* Booted since the node's memory was lost, though another of its workers may have failed to. */
static bool memory_is_back[SIM_HOSTS_MAX][LEAT_WORKERS_MAX];
static struct sim_map committed; /* (log, end of a committed frame): CRC and offset behind it */
static struct sim_map leaders;   /* (log, term): node and life */

void check_begin(void)
{
    memset(&reached, 0, sizeof(reached));
    memset(check_replicas, 0, sizeof(check_replicas));
    memset(check_truths, 0, sizeof(check_truths));
    memset(disks_met, 0, sizeof(disks_met));
    memset(stopping_clean, 0, sizeof(stopping_clean));
    memset(memory_is_back, 0, sizeof(memory_is_back));
    committed = leaders = (struct sim_map){0};
    check_frames_begin();
    check_said_begin();
    copies_begin();
    check_rules_begin();
    check_base_begin();
    check_words_begin();
    loss_begin();
}

static unsigned majority(void)
{
    return cluster.count / 2 + 1;
}

/* ---- commits ---- */

static uint64_t place_value(const struct leat_chain *chain)
{
    return (uint64_t)chain->crc << 32 | (chain->next_offset & 0xffffffffu);
}

static void records_committed(uint32_t log_id, uint64_t begin, uint64_t end,
                              const struct leat_frame *frame)
{
    struct leat_records records;
    struct leat_part record;
    leat_records_begin(&records, frame, frame + 1);
    for (uint32_t i = 0; leat_records_next(&records, &record); i++)
        ledger_committed(log_id, begin, end, frame->offset + i, frame->sequence + i, record.bytes,
                         record.length_bytes);
    reached.joined += leat_frame_more(frame) > 0;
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
        if (leat_frame_type(frame) == LEAT_FRAME_TRIM)
            check_trimmed(log->id, ((const struct leat_trim_payload *)(frame + 1))->trim_pos);
        if (leat_frame_type(frame) == LEAT_FRAME_BASE)
            check_base_time(log->id, begin, frame->time_ns);
        check_base(node, log->id, begin, frame);
        leat_chain_advance(&truth->end, frame, end - begin);
        truth->end_by_term[log->core.term < TERMS_MAX ? log->core.term : TERMS_MAX - 1] = end;
        struct sim_map_key key = {.log = log->id, .position = end};
        map_put(&committed, key, place_value(&truth->end));
    }
    ledger_boundary(log->id, truth->end.position);
}

/* C6, R6: what two nodes committed is the same up to the shorter one. */
static void commit_look(unsigned node, const struct node_log *log)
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
    struct sim_map_key key = {.log = log, .position = serves ? serves->core.base_pos : 0};
    uint64_t value = 0;
    if (key.position > 0 && !map_get(&committed, key, &value))
        world_fail("T1", "node %u has log %u from %lu on, which is no boundary of it", node + 1,
                   log, (unsigned long)key.position);
    return value & 0xffffffffu;
}

/* Memory of a log that begins anew does not outlive its process yet (ADR 0067). */
static void held_note(struct replica *replica, const struct leat_core *core)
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

/* R9, W2: counted anew from what the replicas' disks have, running or not. */
static void quorum_look(unsigned node, const struct leat_core *core, uint32_t log_id)
{
    struct truth *truth = &check_truths[log_id];
    unsigned durable = 0, held = 0;
    if (truth->commit_d == 0) { /* the genesis frame: everybody is given it */
        truth->commit_d = core->commit_d;
        truth->commit_r = core->commit_r;
    }
    if (core->commit_d <= truth->commit_d && core->commit_r <= truth->commit_r)
        return;
    for (unsigned i = 0; i < cluster.count; i++) {
        const struct replica *replica = &check_replicas[i][log_id];
        bool hurt = cluster.nodes[i].host.hurt; /* it had it when it was asked */
        durable += (hurt ? replica->once_durable_pos : replica->durable_pos) >= core->commit_d;
        held += (hurt ? replica->once_memory_pos : replica->held_pos) >= core->commit_r;
    }
    if (core->commit_d > truth->commit_d && durable < majority())
        world_fail("R9", "node %u commits log %u to %lu, which %u of %u disks have", node + 1,
                   log_id, (unsigned long)core->commit_d, durable, cluster.count);
    if (core->commit_r > truth->commit_r && held < majority())
        world_fail("W2",
                   "node %u commits log %u to %lu as replicated, which %u of %u memories have",
                   node + 1, log_id, (unsigned long)core->commit_r, held, cluster.count);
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

/* W5: when a majority has lost its memory, what was only replicated may be gone. */
static void memory_look(uint32_t log_id)
{
    unsigned lost = 0;
    for (unsigned i = 0; i < cluster.count; i++)
        lost += check_replicas[i][log_id].amnesiac || cluster.nodes[i].memory_lost;
    if (lost < majority())
        return;
    check_memory_given_up(log_id);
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
        if (core->counters.resets != before.resets)
            reset_look(node, &before, log);
        if (core->counters.resets != before.resets && core->leader != LEAT_CORE_NOBODY)
            faults_install(node, core->leader);
        else
            faults_ambush(node);
        replica->said_memory_pos = 0; /* what it said of a longer log is void */
        replica->said_durable_pos = 0;
        replica->held_pos = 0;
        replica->once_durable_pos = 0;
        replica->once_memory_pos = 0;
    }
    if (before.cut_settling && !core->cut_settling && core->installing)
        faults_begun_anew(node, core->leader);
    if (before.installing && !core->installing && before.log == log)
        aim_at_first_record(node);
    held_note(replica, core);
    if (log->installing || leat_chain_in_batch(&log->chain))
        check_frames_from(replica, &log->chain);
    else
        check_frames(node, replica, log);
    leader_look(node, replica, log);
    replica->log = log;
    replica->known = true;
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
        commit_look(node, log);
    quorum_look(node, core, log->id);
    if (core->amnesiac && !before.amnesiac)
        memory_look(log->id);
    check_rules(node, &before, log);
    check_words(node, &before, log);
}

/* The pass did not go over it, and what it shows is what was looked at last. */
static bool replica_slept(const struct replica *replica, const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    return replica->log == log && !log->active && core->now_ns != log->env->now_ns &&
           !log->installing && replica->term == core->term && replica->role == core->role &&
           replica->memory_pos == core->memory_pos && replica->durable_pos == core->durable_pos &&
           replica->commit_d == core->commit_d && replica->commit_r == core->commit_r;
}

static void log_look(unsigned node, struct node_log *log)
{
    if (!replica_slept(&check_replicas[node][log->id], log))
        replica_look(node, log);
    if (log->id != 0 && draw.retention_ms > 0) /* the final audit needs a log that stands still */
        log->retention.ns = faults_are_on() ? draw.retention_ms * SIM_MS : 0;
    check_hearing(node, log);
    loss_check(node, log);
    aim_at_rest(node, log);
    aim_at_block(node, log);
    aim_at_ahead(node, log);
}

/* ---- disks ---- */

/* PR9: who was met with one disk is not heard with another. */
static void disks_look(const struct node_worker *worker, bool starts)
{
    unsigned node = sim_current->process->host->number; /* a clone has another's id */
    for (unsigned i = 0; i < cluster.count; i++) {
        const struct leat_peer_pin *pin = leat_storage_peer_pin(worker->env.storage, i + 1);
        struct leat_uuid *met = &disks_met[node][i];
        struct leat_uuid now = pin ? pin->node : (struct leat_uuid){{0}};
        if (leat_uuid_equal(met, &now))
            continue;
        if (!starts && !leat_uuid_is_zero(met))
            world_fail("PR9", "node %u takes another disk for that of node %u", node + 1, i + 1);
        *met = now;
    }
}

/* ---- the product's calls that are looked at (see wraps.txt) ---- */

unsigned __real_node_pass(struct node_worker *worker);
unsigned __wrap_node_pass(struct node_worker *worker);
unsigned __wrap_node_pass(struct node_worker *worker)
{
    unsigned node = sim_current->process->host->number;
    check_workers[node][worker->env.number] = worker;
    unsigned work = __real_node_pass(worker);
    check_flush_told(node, worker);
    sleep_check_pass(worker, work);
    if (worker->fatal)
        return work;
    check_links(node, worker);
    check_silence(node, worker);
    if (draw.wipe_ms > 0 && worker->env.number == 0)
        disks_look(worker, false);
    for (uint32_t i = 0; i < worker->logs.count && !world.failed; i++) {
        struct node_log *log = worker->logs.all[i];
        if (log && ledger_follows(log->id))
            log_look(node, log);
    }
    return work;
}

/* J4, W4, R2: a new life has what the former one told others that it had. */
static void boot_look(unsigned node, unsigned worker, const struct node_log *log)
{
    struct replica *replica = &check_replicas[node][log->id];
    const struct leat_core *core = &log->core;
    if (!core->damaged && !cluster.nodes[node].host.hurt &&
        core->durable_pos < replica->said_durable_pos)
        world_fail("J4", "node %u comes back with log %u durable to %lu and had said %lu", node + 1,
                   log->id, (unsigned long)core->durable_pos,
                   (unsigned long)replica->said_durable_pos);
    if (core->damaged && !cluster.nodes[node].host.hurt)
        world_fail("J4", "node %u comes back with log %u damaged, and nobody hurt its disk",
                   node + 1, log->id);
    bool kept = !cluster.nodes[node].memory_lost || memory_is_back[node][worker];
    if (log->accepts_replicated && replica->known && !kept && !stopping_clean[node][worker] &&
        !core->amnesiac)
        world_fail("W5", "node %u lost its memory of log %u and comes back as intact", node + 1,
                   log->id);
    if (replica->amnesiac && !core->amnesiac)
        world_fail("W5", "node %u was amnesiac of log %u and comes back as intact", node + 1,
                   log->id);
    if (kept && /* only its process died (ADR 0060) */
        !cluster.nodes[node].died_in_pass && !core->damaged &&
        core->memory_pos < replica->said_memory_pos)
        world_fail("W4",
                   "node %u lost its process only and comes back with log %u to %lu, and had "
                   "said %lu",
                   node + 1, log->id, (unsigned long)core->memory_pos,
                   (unsigned long)replica->said_memory_pos);
    if (core->term < replica->granted_term ||
        (replica->granted_term > 0 && core->term == replica->granted_term &&
         core->voted_for != replica->granted_to))
        world_fail("R3", "node %u comes back in term %u of log %u and had voted in term %u",
                   node + 1, core->term, log->id, replica->granted_term);
    if (replica->said_memory_pos > core->memory_pos)
        replica->said_memory_pos = core->memory_pos;
    replica->log = NULL;
    check_frames_anew(replica, log);
    replica->cuts = core->counters.cuts + core->counters.resets;
    replica->resets = core->counters.resets;
    replica->amnesiac = core->amnesiac;
    replica->damaged = core->damaged;
    replica->role = core->role;
    replica->memory_pos = core->memory_pos;
    replica->durable_pos = core->durable_pos;
    check_words_life(node, log->id, check_replicated(log->id), replica);
}

int __real_worker_boot(struct node_worker *worker, char *error, unsigned error_bytes);
int __wrap_worker_boot(struct node_worker *worker, char *error, unsigned error_bytes);
int __wrap_worker_boot(struct node_worker *worker, char *error, unsigned error_bytes)
{
    unsigned node = sim_current->process->host->number;
    int rc = __real_worker_boot(worker, error, error_bytes);
    if (rc != LEAT_OK) {
        world_trace("node %u does not start: %s", node + 1, error);
        return rc;
    }
    if (starts_refusal(&cluster.nodes[node]) != LEAT_OK)
        world_fail("O1", "node %u runs, and its configuration is not what its disk was made for",
                   node + 1);
    if (worker->env.number == 0)
        disks_look(worker, true);
    check_life(node, worker);
    for (uint32_t i = 0; i < worker->logs.count; i++) {
        const struct node_log *log = worker->logs.all[i];
        if (log && ledger_follows(log->id))
            boot_look(node, worker->env.number, log);
    }
    stopping_clean[node][worker->env.number] = false;
    memory_is_back[node][worker->env.number] = true;
    if (worker->env.number + 1 == worker->env.config->worker_count) {
        for (uint32_t i = 0; i < LEDGER_LOGS_MAX; i++)
            memory_look(i);
        cluster.nodes[node].memory_lost = false;
    }
    return rc;
}

/* All that its logs have is durable. */
int __real_leat_storage_clean_stop(struct leat_storage *storage);
int __wrap_leat_storage_clean_stop(struct leat_storage *storage);
int __wrap_leat_storage_clean_stop(struct leat_storage *storage)
{
    for (unsigned i = 0; i < SIM_HOSTS_MAX * LEAT_WORKERS_MAX; i++) {
        const struct node_worker *worker =
            check_workers[i / LEAT_WORKERS_MAX][i % LEAT_WORKERS_MAX];
        if (worker && worker->env.storage == storage)
            stopping_clean[i / LEAT_WORKERS_MAX][i % LEAT_WORKERS_MAX] = true;
    }
    return __real_leat_storage_clean_stop(storage);
}

/* Its logs' memory goes before its process ends. */
void __real_worker_shut(struct node_worker *worker);
void __wrap_worker_shut(struct node_worker *worker);
void __wrap_worker_shut(struct node_worker *worker)
{
    unsigned node = sim_current->process->host->number;
    check_node_dying(node);
    check_node_down(node);
    __real_worker_shut(worker);
}

/* ---- what others tell ---- */

/* What it came to have in its last pass it may have told others. */
void check_node_dying(unsigned node)
{
    for (uint32_t i = 0; i < LEDGER_LOGS_MAX; i++) {
        struct replica *replica = &check_replicas[node][i];
        if (!replica->log)
            continue;
        const struct leat_core *core = &replica->log->core;
        replica->amnesiac = core->amnesiac;
        replica->damaged = core->damaged;
        check_log_reached(replica->log);
        if (replica->durable_pos < core->durable_pos)
            replica->durable_pos = core->durable_pos;
        held_note(replica, core);
        if (!replica->log->installing)
            commit_look(node, replica->log); /* clients may have been told */
    }
}

void check_node_down(unsigned node)
{
    for (uint32_t i = 0; i < LEDGER_LOGS_MAX; i++) {
        check_replicas[node][i].log = NULL;
        check_replicas[node][i].role = LEAT_FOLLOWER;
    }
    memset(check_workers[node], 0, sizeof(check_workers[node]));
}

void check_memory_lost(unsigned node)
{
    cluster.nodes[node].memory_lost = true;
    memset(memory_is_back[node], 0, sizeof(memory_is_back[node]));
    for (uint32_t i = 0; i < LEDGER_LOGS_MAX; i++)
        memory_look(i);
}

void check_node_lost(unsigned node)
{
    check_said_forget(node);
    for (unsigned i = 0; i < LEDGER_LOGS_MAX; i++) {
        struct replica *replica = &check_replicas[node][i];
        *replica = (struct replica){.once_durable_pos = replica->once_durable_pos,
                                    .once_memory_pos = replica->once_memory_pos};
    }
}

void check_node_ended(unsigned node, const struct sim_process *process, int result)
{
    const struct sim_node *which = &cluster.nodes[node];
    if (result != LEAT_OK && result == starts_refusal(which))
        return;
    if (process->memory_failed && (result == LEAT_ENOMEM || result == LEAT_ESYSTEM))
        return;
    if (result == LEAT_EFENCED && !process->disk_failed && !process->flush_failed &&
        !process->memory_failed && !which->host.hurt)
        world_fail("B1", "node %u gives up, and no write or flush of it failed", node + 1);
    if (result == LEAT_OK || result == LEAT_EFENCED || result == LEAT_EINUSE ||
        (result == LEAT_EDEADLINE && world.now_ns - process->signaled_ns > DRAIN_NS) ||
        which->host.disk_full || which->host.flush_error_ppm > 0 || which->host.hurt)
        return; /* for what its disk is, it may */
    if (result == LEAT_EDEADLINE)
        world_fail("STOP", "node %u stops early, with something in memory only", node + 1);
    else
        world_fail("START", "node %u does not start: %s", node + 1, leat_error_name(result));
}

void check_disk_failed(struct sim_process *process)
{
    process->disk_failed = true;
}

void check_late_write(const struct sim_open *lock)
{
    const struct sim_open *holder = file_locker(lock);
    if (holder && holder != lock)
        world_fail("V3", "a write of a dead process lands when another has its directory's lock");
}
