/* SPDX-License-Identifier: Apache-2.0 */
#include "draw.h"

#include <string.h>

#include "base/layout/base_frame.h"
#include "bounds.h"
#include "floods.h"
#include "profile.h"
#include "scenes.h"
#include "stand_ins.h"
#include "sickness.h"
#include "backups.h"
#include "tiers.h"
#include "world.h"
#include "watchers.h"

#define SESSIONS_MANY 64u          /* of a log: more than the clients of a run ever open */
#define DEPTH_NS      (10 * SIM_S) /* all appends of a run, without faults */

struct sim_draw draw;

static const char *const names[] = {
#define SIM_DRAW_NAME(name, text) #name,
    SIM_PARAMETERS(SIM_DRAW_NAME)
#undef SIM_DRAW_NAME
};

static const char *const texts[] = {
#define SIM_DRAW_TEXT(name, text) text,
    SIM_PARAMETERS(SIM_DRAW_TEXT)
#undef SIM_DRAW_TEXT
};

_Static_assert(sizeof(struct sim_draw) == SIM_PARAMETER_COUNT * sizeof(uint64_t), "one word each");

const char *draw_name(unsigned parameter)
{
    return names[parameter];
}

const char *draw_text(unsigned parameter)
{
    return texts[parameter];
}

uint64_t draw_value(unsigned parameter)
{
    uint64_t value;
    memcpy(&value, (const uint8_t *)&draw + parameter * sizeof(value), sizeof(value));
    return value;
}

void draw_set(unsigned parameter, uint64_t value)
{
    memcpy((uint8_t *)&draw + parameter * sizeof(value), &value, sizeof(value));
}

bool draw_find(const char *name, unsigned *ret_parameter)
{
    for (unsigned i = 0; i < SIM_PARAMETER_COUNT; i++) {
        if (strcmp(names[i], name))
            continue;
        *ret_parameter = i;
        return true;
    }
    return false;
}

static uint64_t pick(uint64_t low, uint64_t high)
{
    return world_log_uniform(STREAM_DRAW, low, high);
}

/* The number is drawn in any case, so that a feature that is left out moves nothing else. */
static uint64_t maybe(uint64_t low, uint64_t high)
{
    uint64_t value = pick(low, high);
    return world_draw(STREAM_DRAW, 2) ? value : 0;
}

static void draw_cluster(void)
{
    static const uint64_t node_counts[] = {3, 3, 3, 3, 5, 5, 7};
    draw.nodes = node_counts[world_draw(STREAM_DRAW, 7)];
    draw.workers = 1 + (world_draw(STREAM_DRAW, 4) == 0);
    draw.logs = 1 + pick(1, 4);
    draw.yields = world_draw(STREAM_DRAW, 2);
    if (world_draw(STREAM_SLEEP, 3) == 0)
        draw.yields = 2;
    if (world_draw(STREAM_SLEEP, 3) == 0)
        draw.pace_us = world_log_uniform(STREAM_SLEEP, 50, 10000);
    draw.clients = world_between(STREAM_DRAW, 1, 4);
    draw.appends = pick(1000, 1400);
    draw.payload_bytes = pick(16, 65536);
    if (world_draw(STREAM_DRAW, 3) == 0) /* so much that segments roll */
        draw.payload_bytes = pick(16384, 65536);
    draw.in_flight = pick(1, 128);
    draw.replicated_ppm = maybe(10000, 1000000);
    draw.safety_ms = pick(4000, DRAW_FAULTS_MS_MAX);
    draw.segment_kib = 1024;
    draw.arena_kib = 2048u << world_draw(STREAM_DRAW, 2);
    draw.entry_kib = draw.payload_bytes / 1024 + 1;
    if (draw.entry_kib < 9)
        draw.entry_kib = 9;
    draw.window_kib = 256 + 2 * draw.entry_kib + world_draw(STREAM_DRAW, 512 - 256 - 2 * 65 + 1);
    draw.writes_in_flight = world_between(STREAM_DRAW, 1, 4);
    /* a large ring only costs time: it never comes round */
    if (LEAT_JOURNAL_BYTES <= 1u << 20 && world_draw(STREAM_DRAW, 4) == 0)
        draw.journal_doublings = world_between(STREAM_DRAW, 1, 2);
    draw.zero_segments = world_draw(STREAM_DRAW, 2);
    draw.election_ms = pick(60, 300);
    draw.heartbeat_ms = draw.election_ms / world_between(STREAM_DRAW, 3, 6);
    draw.session_s = maybe(1, 20);
    if (draw.session_s == 0)
        draw.session_s = 600;
    draw.mtu = world_draw(STREAM_DRAW, 2) ? 1500 : 9000;
}

static void draw_network(void)
{
    draw.delay_us = pick(5, 2000);
    draw.jitter_us = pick(1, 5000);
    draw.loss_ppm = maybe(100, 300000);
    draw.burst_ppm = maybe(10, 5000);
    draw.burst_ms = pick(1, 300);
    draw.twice_ppm = maybe(100, 300000);
    draw.replay_ppm = maybe(10, 20000);
    draw.replay_ms = pick(10, 100000);
    draw.reorder_ppm = maybe(100, 300000);
    draw.reorder_ms = pick(1, 200);
    draw.damage_ppm = maybe(10, 50000);
    draw.bandwidth_kib_ms = maybe(10, 10000);
    draw.mtu_ppm = maybe(1000, 200000);
    draw.small_ms = maybe(500, 8000);
    draw.partition_ms = maybe(300, 5000);
    draw.partition_most_ms = pick(10, 4000);
    draw.clog_ms = maybe(200, 5000);
    draw.clog_most_ms = pick(10, 2000);
}

static void draw_disk(void)
{
    draw.write_us = pick(5, 2000);
    draw.write_jitter_us = pick(1, 10000);
    draw.flush_us = pick(10, 20000);
    draw.slow_ppm = maybe(100, 30000);
    draw.slow_ms = pick(5, 1000);
    draw.short_ppm = maybe(100, 100000);
    draw.again_ppm = maybe(100, 100000);
    draw.write_error_ppm = maybe(10, 2000);
    draw.flush_error_ppm = maybe(100, 20000);
    draw.stuck_ms = maybe(500, 8000);
    draw.stuck_most_ms = pick(10, 3000);
    draw.full_ms = maybe(1000, 8000);
}

static bool spares; /* a scene, if one is played, has neither ambushes nor garbage but its own */

static void draw_processes(void)
{
    draw.crash_ms = maybe(200, 5000);
    draw.mid_pass_ppm = maybe(1000, 1000000);
    draw.power_ms = maybe(400, 8000);
    draw.rack_ppm = maybe(10000, 1000000);
    draw.stop_ms = maybe(500, 8000);
    draw.pause_ms = maybe(200, 5000);
    draw.pause_most_ms = pick(1, 4000);
    draw.down_most_ms = pick(1, 5000);
    draw.absent_ms = maybe(1000, 20000);
    draw.absent_most_ms = draw.safety_ms;
    draw.drift_ppm = maybe(10, 100000);
    draw.realtime_ms = maybe(200, 5000);
    draw.transfer_ms = maybe(200, 5000);
    draw.trim_ms = maybe(500, 5000);
    draw.client_death_ms = maybe(300, 5000);
    draw.client_switch_ms = maybe(300, 5000);
    draw.scribble_ms = maybe(5, 1000);
    draw.scrub_kib_s = maybe(64, 8192);
    draw.rot_ms = maybe(200, 5000);
    draw.wipe_ms = maybe(500, 10000);
    draw.tail_ms = maybe(20, 1000);
    draw.batch_ppm = maybe(10000, 500000);
    draw.condition_ppm = maybe(10000, 500000);
    draw.fence_ms = maybe(200, 5000);
    draw.readers = maybe(1, 4);
    draw.misdirect_ppm = maybe(1000, 200000);
    draw.ambush_ppm = maybe(10000, 500000);
    draw.garbage_ppm = maybe(10000, 500000);
    spares = world_draw(STREAM_DRAW, 2);
    draw.ring_full_ppm = maybe(1000, 500000);
    draw.lag_ms = maybe(300, 5000);
    draw.lag_most_ms = pick(10, 2000);
    draw.client_rest_ms = maybe(300, 5000);
    draw.desert_ppm = maybe(10000, 500000);
    draw.stray_ppm = maybe(100, 50000);
    draw.read_error_ppm = maybe(1000, 200000);
    draw.stall_ms = maybe(200, 5000);
    draw.card_us = maybe(5, 100000);
}

/* It is to come about, so fewer other faults cross it. */
static bool scene_is_strict(void)
{
    return draw.scene != 0 && !draw.loose;
}

static void draw_scene(const struct sim_overrides *overrides)
{
    draw.scene = world_draw(STREAM_DRAW, 2 * scenes_drawn()) + 1;
    if (overrides && profile_tiers(overrides->profile))
        draw.scene = tiers_draw_scene(draw.scene);
    if (overrides && profile_holds(overrides->profile))
        draw.scene = 0;
    if (overrides && overrides->set[SIM_scene])
        draw.scene = overrides->value[SIM_scene];
    else if (draw.scene > scenes_drawn() ||
             (overrides && overrides->profile != 0 && !profile_encrypts(overrides->profile) &&
              !profile_reshapes(overrides->profile)))
        draw.scene = 0;
    else
        draw.loose = world_draw(STREAM_DRAW, 2);
    if (overrides && overrides->set[SIM_loose])
        draw.loose = overrides->value[SIM_loose];
    if (spares && scene_is_strict())
        draw.ambush_ppm = draw.garbage_ppm = 0;
    scene_apply(draw.scene);
}

/* Where one append after the other would take minutes: more at a time. */
static void draw_depth(void)
{
    uint64_t least = draw.appends * draw_append_ns() / (DEPTH_NS * draw.clients) + 1;
    if (draw.in_flight < least)
        draw.in_flight = least;
}

static uint64_t maybe_of(enum sim_stream stream, bool possible, uint64_t low, uint64_t high)
{
    bool is_on = world_draw(stream, 4) < (scene_is_strict() ? 1 : 2);
    return is_on && possible ? world_log_uniform(stream, low, high) : 0;
}

/* What depends on the scene. */
static void draw_beside(void)
{
    bool is_short = draw.safety_ms < SCENE_LONG_MS;
    if (draw.replicated_ppm > 0 &&
        scene_is_strict()) /* a lost disk and an amnesiac wait for an operator (W5) */
        draw.rot_ms = draw.wipe_ms = draw.misdirect_ppm = draw.read_error_ppm = draw.rewrite_ppm =
            0;
    if (draw.wipe_ms > 0 && world_draw(STREAM_LATER, 2) && !draw_reshapes()) { /* an old copy */
        draw.rollback_ms = draw.wipe_ms;
        draw.wipe_ms = 0;
    }
    if (draw.wipe_ms == 0 && draw.rollback_ms == 0)
        draw.clone_ms = maybe_of(STREAM_LATER, is_short, 200, 3000);
    if (!scene_is_strict() && draw.lost_file_ppm == 0 && draw.lost_newest_ppm == 0) {
        draw.lost_file_ppm = maybe_of(STREAM_LATER, is_short, 50000, 500000);
        draw.lost_newest_ppm = maybe_of(STREAM_LATER, is_short, 50000, 500000);
    }
    draw.bad_link_ms = maybe_of(STREAM_LINKS, true, 100, 3000);
    draw.passing_ms = maybe_of(STREAM_PASSING, is_short, 100, 3000);
    draw.mistake_ppm = maybe_of(STREAM_STARTS, true, 10000, 500000);
    draw.short_memory_ppm = maybe_of(STREAM_STARTS, true, 10000, 500000);
    draw.rush_ms = maybe_of(STREAM_RUSH, true, 500, 5000);
    draw.garble_ms = maybe_of(STREAM_GARBLE, !scene_is_strict(), 100, 3000);
    draw.slow_reader_ppm = maybe_of(STREAM_RESTS, true, 10000, 500000);
    if (world_draw(STREAM_RESTS, 8) == 0 && draw.replicated_ppm > 0)
        draw.aimed_reader_ppm = world_log_uniform(STREAM_RESTS, 10000, 500000);
    if (draw.scene == 0) {
        draw.retention_ms = maybe_of(STREAM_RESTS, true, 500, 20000);
        draw.close_ms = maybe_of(STREAM_RESTS, true, 100, 3000);
        draw.all_clocks = world_draw(STREAM_RESTS, 4) == 0;
    }
}

static uint64_t reshape_maybe(uint64_t low, uint64_t high)
{
    return maybe_of(STREAM_RESHAPE, true, low, high);
}

/* A scene may replace these. */
static void draw_membership(void)
{
    static const uint64_t least[] = {1, 3, 3, 3, 5};
    draw.voters_least = least[world_draw(STREAM_RESHAPE, 5)];
    draw.nodes_most = world_between(STREAM_RESHAPE, 5, 9);
    draw.racks = world_draw(STREAM_RESHAPE, 4);
    draw.mirror_idle_ms = world_log_uniform(STREAM_RESHAPE, 50, 10000);
    draw.full_mirrors = world_draw(STREAM_TIERS, 3) == 0;
    draw.segment_cache_kib = world_log_uniform(STREAM_TIERS, 1024, 16384);
    draw.store_fault_ppm = world_log_uniform(STREAM_TIERS, 10000, 300000);
    draw.rebuild_kib_s = reshape_maybe(2048, 65536);
}

/* With the scenes of membership, about a third of the seeds change it. */
static void draw_reshaping(bool always)
{
    if (draw_reshapes() || (!always && (scene_is_strict() || world_draw(STREAM_RESHAPE, 3) != 0)))
        return;
    draw.reshape_ms = world_log_uniform(STREAM_RESHAPE, 100, 1500);
    if (draw.safety_ms >= SCENE_LONG_MS)
        draw.reshape_ms *= 20;
    draw.joiners = world_draw(STREAM_RESHAPE, 3);
    draw.cut_joins = world_draw(STREAM_JOINS, 2) ? world_between(STREAM_JOINS, 1, 3) : 0;
    draw.destroy_ms = reshape_maybe(1000, 10000);
    draw.dead_after_ms = reshape_maybe(1000, 5000);
    draw.balance_after_ms = reshape_maybe(200, 3000);
    draw.aimed_config_ppm = reshape_maybe(20000, 500000);
    if (draw.voters_least == 1 && world_draw(STREAM_RESHAPE, 2))
        draw.nodes = 1;
}

/* Transactions need the node table, so they come with a change of membership. */
static void draw_transactions(bool always)
{
    draw.txn_condition_ppm =
        world_draw(STREAM_TXN, 2) ? world_log_uniform(STREAM_TXN, 20000, 1000000) : 0;
    if (!always && (!draw_reshapes() || scene_is_strict() || world_draw(STREAM_TXN, 2)))
        return;
    draw.txn_ppm = world_log_uniform(STREAM_TXN, 50000, 1000000);
    if (world_draw(STREAM_TXN, 4) != 0)
        draw.lost_parts_ms = world_log_uniform(STREAM_TXN, 200, 2000);
    if (world_draw(STREAM_TXN, 4) != 0)
        draw.late_note_ppm = world_log_uniform(STREAM_TXN, 1000, 100000);
    if (draw.logs < 2)
        draw.logs = 2;
}

/* A node that joins later has no marks by which to tell an old copy of a disk (ADR 0080). */
static void draw_reconcile(void)
{
    if (draw.rack_timers) {
        draw.election_ms = 5;
        draw.heartbeat_ms = 1;
    }
    if (draw.nodes == 1) /* no peer could refuse a clone */
        draw.clone_ms = 0;
    if (draw.port_mbit == 0 || draw.nodes != 3)
        draw.streams = 0;
    if (draw.voters_least > draw.nodes)
        draw.voters_least = draw.nodes;
    /* Where a vote outlasts an election, the preferred node's candidacy fails again and again. */
    if (2 * (draw.write_us + draw.write_jitter_us) > 1000 * draw.election_ms)
        draw.balance_after_ms = 0;
    if (draw.disaster) /* audits expect that nothing is lost, and the last append has no epoch */
        draw.passing_ms = draw.garble_ms = draw.fence_ms = draw.stream_ms = 0;
    if (draw_reshapes())
        draw.rollback_ms = draw.clone_ms = 0;
    else
        draw.destroy_ms = draw.dead_after_ms = draw.balance_after_ms = 0;
}

void draw_make(const struct sim_overrides *overrides)
{
    uint64_t seed = world.seed;
    if (overrides && overrides->seed != 0)
        world_begin(overrides->seed);
    memset(&draw, 0, sizeof(draw));
    draw_cluster();
    draw_network();
    draw_disk();
    draw_processes();
    draw_membership();
    draw_scene(overrides);
    draw_reshaping(overrides && profile_reshapes(overrides->profile));
    draw_transactions(overrides && profile_transacts(overrides->profile));
    if (draw_reshapes() && !scene_is_strict())
        draw.owner_ppm = maybe_of(STREAM_OWNERS, true, 20000, 500000);
    if (draw_reshapes() && !scene_is_strict()) {
        draw.upgrade_ms = maybe_of(STREAM_OWNERS, true, 1, 3000);
        if (draw.upgrade_ms % 3 == 1)
            draw.upgrade_ms = 1;
        draw.idle_after_ms = maybe_of(STREAM_PAGES, true, 5, 500);
        draw.no_pages_ppm = maybe_of(STREAM_PAGES, draw.idle_after_ms > 0, 10000, 500000);
    }
    if (draw.scene == 0 && draw.bandwidth_kib_ms > 0) /* congestion control fills no deep queue */
        draw.queue_kib = world_log_uniform(STREAM_RELEASES, 4, 64);
    if (world_draw(STREAM_SICKNESS, 2))
        draw.sickness = world_between(STREAM_SICKNESS, SICK_NONE + 1, SICK_LIVENESS_LAST);
    draw.sick_mbit = world_between(STREAM_SICKNESS, 2, 10);
    draw.sick_loss_ppm = world_between(STREAM_SICKNESS, 250000, 400000);
    draw_depth();
    draw_beside();
    stand_ins_draw(!scene_is_strict());
    if (!scene_is_strict()) {
        backups_draw();
        watchers_draw();
    }
    if (draw.scene == 0)
        floods_draw();
    if (LEAT_SESSIONS_MAX < SESSIONS_MANY && draw.session_s > 3) /* the dead make room in time */
        draw.session_s = 3;
    if (overrides)
        profile_apply(overrides->profile);
    for (unsigned i = 0; overrides && i < SIM_PARAMETER_COUNT; i++) {
        if (overrides->set[i])
            draw_set(i, overrides->value[i]);
    }
    if (overrides)
        bounds_follow(overrides);
    draw_reconcile();
    if (world.seed != seed)
        world_begin(seed);
}

uint64_t draw_append_ns(void)
{
    return SIM_US * (1 + 4 * (draw.delay_us + draw.jitter_us) +
                     2 * (draw.write_us + draw.write_jitter_us + draw.flush_us));
}

void draw_print(FILE *to)
{
    for (unsigned i = 0; i < SIM_PARAMETER_COUNT; i++) {
        if (draw_value(i) != 0)
            fprintf(to, "%s=%lu ", names[i], (unsigned long)draw_value(i));
    }
    fputc('\n', to);
}

uint64_t draw_journal_bytes(void)
{
    return (uint64_t)LEAT_JOURNAL_BYTES << draw.journal_doublings;
}
