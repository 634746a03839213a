/* SPDX-License-Identifier: Apache-2.0
 *
 * Each frame that a node has in memory, once, in order: each goes on from the one before it, and is
 * what every other node has at that place in that term. What a leader has just sealed also keeps
 * the rules of time (K1) and of session leases (LEASE).
 */
#include <string.h>

#include "check_private.h"
#include "client.h"
#include "draw.h"
#include "map.h"
#include "restore.h"

static struct sim_map frames; /* (log, end of a frame, term): its CRC */

static struct sim_map base_times;   /* (log, position of a committed BASE frame): its log time */
static struct sim_map closes_asked; /* (log, fingerprint of a client) */

static struct {
    bool guessed; /* a record was stamped by a cluster time that no majority had confirmed */
    uint64_t trim_asked[LEDGER_LOGS_MAX];
    uint64_t silent_ns[SIM_HOSTS_MAX][LEAT_WORKERS_MAX][SIM_HOSTS_MAX]; /* last seen so */
    uint64_t converted_ns[SIM_HOSTS_MAX][ROSTER_LOGS_MAX];
} times;

void check_frames_begin(void)
{
    frames = base_times = closes_asked = (struct sim_map){0};
}

void check_trim_asked(uint32_t log, uint64_t position)
{
    if (log < LEDGER_LOGS_MAX && times.trim_asked[log] < position)
        times.trim_asked[log] = position;
}

static struct sim_map_key client_key(uint32_t log, const struct leat_uuid *client)
{
    return (struct sim_map_key){.log = log, .position = leat_client_fingerprint(client)};
}

bool check_close_asked(unsigned node, uint32_t log, uint64_t which, struct leat_uuid *ret_client)
{
    static struct leat_session_row rows[LEAT_SESSIONS_MAX];
    const struct node_log *replica = check_replicas[node][log].log;
    uint32_t count = replica ? leat_sessions_list(replica->committed.sessions, rows) : 0;
    if (count == 0)
        return false;
    *ret_client = rows[which % count].client;
    map_put(&closes_asked, client_key(log, ret_client), 1);
    return true;
}

void check_silence(unsigned node, const struct node_worker *worker)
{
    uint64_t limit_ns = (draw.session_s < 5 ? draw.session_s : 5) * SIM_S;
    bool is_reached[SIM_HOSTS_MAX] = {
        false}; /* a node does not reach one that it has not heard of */
    is_reached[node] = true;
    for (unsigned i = 0; i < worker->peers.count; i++) {
        const struct node_peer *peer = &worker->peers.all[i];
        if (peer->node_id != 0 && peer->presence.silent_ns < limit_ns)
            is_reached[peer->node_id - 1] = true;
    }
    for (unsigned other = 0; other < cluster.count; other++) {
        if (!is_reached[other])
            times.silent_ns[node][worker->env.number][other] = worker->env.now_ns;
    }
}

/* How far cluster time may be from true time: the tolerance, probes' delays, drift, and a pause
 * since the pass read its clocks. */
static uint64_t time_slack_ns(unsigned node, const struct node_log *log)
{
    uint64_t paused_ns = host_monotonic_ns(&cluster.nodes[node].host) - log->env->now_ns;
    return 2 * SIM_S + 2 * (world.now_ns / 1000000 * draw.drift_ppm + paused_ns);
}

/* K1: while a majority of the clocks is right, so are the timestamps. */
static void stamp_look(unsigned node, const struct node_log *log, const struct leat_frame *frame)
{
    uint64_t true_ns = world_realtime_ns(), slack_ns = time_slack_ns(node, log);
    if (frame->time_ns + slack_ns >= true_ns && frame->time_ns <= true_ns + slack_ns)
        return;
    times.guessed |= log->peers->clock.state == LEAT_CLOCK_PROVISIONAL;
    if (!times.guessed)
        world_fail("K1", "node %u stamps a record of log %u %ld ms off the true time", node + 1,
                   log->id, (long)((int64_t)(frame->time_ns - true_ns) / (int64_t)SIM_MS));
}

/* K1: no trim by age removes a record that is younger than the age, in true time. */
static void trim_look(unsigned node, const struct node_log *log, uint64_t trim_pos)
{
    struct sim_map_key key = {.log = log->id, .position = trim_pos};
    uint64_t newest_ns;
    if (times.guessed || draw.retention_ms == 0 || draw.garble_ms > 0 ||
        trim_pos <= times.trim_asked[log->id] || !map_get(&base_times, key, &newest_ns))
        return;
    reached.aged++;
    if (newest_ns + draw.retention_ms * SIM_MS > world_realtime_ns() + time_slack_ns(node, log))
        world_fail("K1", "node %u trims a record of log %u that is %ld ms old, of %lu ms", node + 1,
                   log->id, (long)((int64_t)(world_realtime_ns() - newest_ns) / (int64_t)SIM_MS),
                   (unsigned long)draw.retention_ms);
}

/* TC1: a tail cache makes way only on a node that log 0 has given a replica, and a full copy only
 * where mirrors are tail caches. The node may apply a placement long after it was replaced. A
 * replica and its stand-in make way for each other. */
bool __real_caches_vacate(struct node_worker *worker, struct node_log *log);
bool __wrap_caches_vacate(struct node_worker *worker, struct node_log *log);
bool __wrap_caches_vacate(struct node_worker *worker, struct node_log *log)
{
    unsigned node = sim_current->process->host->number;
    bool is_vacant = __real_caches_vacate(worker, log);
    if (log->group.leaves && log->id < ROSTER_LOGS_MAX &&
        (log->stand_in.replica || log->stand_in.is_wanted ||
         (log_is_cache(log) ? roster.was_placed[log->id][node] : !draw.full_mirrors)))
        times.converted_ns[node][log->id] = world.now_ns;
    return is_vacant;
}

bool check_converted_since(unsigned node, uint32_t log, uint64_t since_ns)
{
    return log < ROSTER_LOGS_MAX && times.converted_ns[node][log] >= since_ns;
}

/* LEASE: a client that stays attached to a node that the leader reaches keeps its session. */
static void close_look(unsigned node, const struct node_log *log, const struct leat_uuid *client)
{
    unsigned home;
    uint64_t asked;
    if (!clients_stayed(client, &home) || cluster.cloned || cluster.nodes[home].removed ||
        map_get(&closes_asked, client_key(log->id, client), &asked))
        return;
    uint64_t silent_ns = times.silent_ns[node][log->env->number][home];
    if (silent_ns == 0 || log->env->now_ns - silent_ns > SIM_S)
        world_fail("LEASE",
                   "node %u closes a session of log %u whose client is attached to node %u",
                   node + 1, log->id, home + 1);
}

static void sealed_look(unsigned node, const struct node_log *log, const struct leat_frame *frame)
{
    unsigned type = leat_frame_type(frame);
    const void *payload = frame + 1;
    if (type == LEAT_FRAME_RECORD && log_is_being_restored(log) &&
        !(frame->type_flags & LEAT_FRAME_FLAG_TRANSACTION) && !restore_made(frame))
        world_fail("RESTORE", "log %u takes an ordinary record at offset %lu during a restore",
                   log->id, (unsigned long)frame->offset);
    if (type == LEAT_FRAME_SESSION_CLOSE)
        close_look(node, log, &((const struct leat_session_payload *)payload)->client);
    else if (type == LEAT_FRAME_RECORD && !draw.all_clocks && !restore_made(frame))
        stamp_look(node, log, frame);
    else if (type == LEAT_FRAME_TRIM && !draw.all_clocks)
        trim_look(node, log, ((const struct leat_trim_payload *)payload)->trim_pos);
}

void check_base_time(uint32_t log, uint64_t position, uint64_t time_ns)
{
    map_put(&base_times, (struct sim_map_key){.log = log, .position = position}, time_ns);
}

/* R4, R6: a position and a term name one frame, and by its CRC all that lies before it. */
static void frame_look(unsigned node, const struct node_log *log, uint64_t end,
                       const struct leat_frame *frame)
{
    struct sim_map_key key = {.log = log->id, .position = end, .term = frame->term};
    if (map_put(&frames, key, frame->crc) != frame->crc)
        world_fail("R4",
                   "node %u has another frame of term %u before %lu of log %u than a node "
                   "before it",
                   node + 1, frame->term, (unsigned long)end, log->id);
}

const struct leat_frame *check_frame_at(const struct node_log *log, uint64_t position,
                                        uint64_t *ret_end)
{
    const struct leat_frame *frame = (const void *)log_at(log, position);
    *ret_end = position + leat_frame_extent(&log->shape, position, frame->length_bytes);
    return frame;
}

bool check_in_arena(const struct node_log *log, uint64_t position)
{
    return position >= node_arena_low(&log->arena) &&
           log->chain.position - position <= log->arena.arena_bytes;
}

void check_frames_from(struct replica *replica, const struct leat_chain *chain)
{
    replica->walked_pos = chain->position;
    replica->walked_crc = chain->crc;
    replica->walked_known = true;
}

void check_frames_anew(struct replica *replica, const struct node_log *log)
{
    uint64_t segment_bytes = log->shape.segment_bytes;
    uint64_t low_pos = node_arena_low(&log->arena);
    uint64_t base_pos = (low_pos + segment_bytes - 1) / segment_bytes * segment_bytes;
    if (base_pos >= log->applied.position || !check_in_arena(log, base_pos)) {
        check_frames_from(replica, &log->applied);
        return;
    }
    replica->walked_pos = base_pos;
    replica->walked_known = false;
}

void check_frames(unsigned node, struct replica *replica, const struct node_log *log)
{
    uint64_t cuts = log->core.counters.cuts + log->core.counters.resets;
    uint64_t sealed_pos = replica->role == LEAT_LEADER ? replica->memory_pos : 0;
    if (cuts != replica->cuts || replica->walked_pos > log->chain.position ||
        !check_in_arena(log, replica->walked_pos))
        /* where they were is not known any more */
        check_frames_from(replica,
                          check_in_arena(log, log->applied.position) ? &log->applied : &log->chain);
    replica->cuts = cuts;
    uint64_t *forgets_pos = &ledger.logs[log->id].forgets_pos;
    if (*forgets_pos < log->tail.sessions->closed_unknown_pos)
        *forgets_pos = log->tail.sessions->closed_unknown_pos;
    while (replica->walked_pos < log->chain.position && !world.failed) {
        uint64_t position = replica->walked_pos;
        const struct leat_frame *frame = check_frame_at(log, position, &replica->walked_pos);
        frame_look(node, log, replica->walked_pos, frame);
        if (replica->walked_known && frame->previous_crc != replica->walked_crc)
            world_fail("R6", "node %u has a frame before %lu of log %u that does not go on there",
                       node + 1, (unsigned long)replica->walked_pos, log->id);
        replica->walked_crc = frame->crc;
        replica->walked_known = true;
        if (log->core.role == LEAT_LEADER && frame->term == log->core.term &&
            replica->walked_pos > sealed_pos)
            sealed_look(node, log, frame);
        if (leat_frame_type(frame) == LEAT_FRAME_CONFIG)
            configs_seen(node, log, position, frame);
        if (leat_frame_type(frame) == LEAT_FRAME_SESSION_CLOSE)
            ledger_closes(
                log->id, &((const struct leat_session_payload *)(const void *)(frame + 1))->client);
    }
}
