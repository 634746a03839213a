/* SPDX-License-Identifier: Apache-2.0 */
#include "profile.h"

#include <string.h>

#include "backups.h"
#include "costs.h"
#include "draw.h"
#include "scenes.h"
#include "sealing.h"
#include "drawn_sickness.h"
#include "sickness.h"
#include "streams.h"
#include "tiers.h"
#include "traffic.h"

enum subject { NETWORK = 1, DISK = 2, PROCESS = 4, CLOCK = 8, USERS = 16, DAMAGE = 32 };

static const struct {
    enum sim_parameter parameter;
    enum subject subject;
} faults[] = {
    {SIM_loss_ppm, NETWORK},
    {SIM_sickness, NETWORK},
    {SIM_burst_ppm, NETWORK},
    {SIM_twice_ppm, NETWORK},
    {SIM_replay_ppm, NETWORK},
    {SIM_reorder_ppm, NETWORK},
    {SIM_damage_ppm, NETWORK},
    {SIM_bandwidth_kib_ms, NETWORK},
    {SIM_queue_kib, NETWORK},
    {SIM_mtu_ppm, NETWORK},
    {SIM_small_ms, NETWORK},
    {SIM_partition_ms, NETWORK},
    {SIM_clog_ms, NETWORK},
    {SIM_cut_joins, NETWORK},
    {SIM_slow_ppm, DISK},
    {SIM_short_ppm, DISK},
    {SIM_again_ppm, DISK},
    {SIM_write_error_ppm, DISK},
    {SIM_flush_error_ppm, DISK},
    {SIM_stuck_ms, DISK},
    {SIM_full_ms, DISK},
    {SIM_sick_disk, DISK},
    {SIM_crash_ms, PROCESS},
    {SIM_power_ms, PROCESS},
    {SIM_stop_ms, PROCESS},
    {SIM_pause_ms, PROCESS},
    {SIM_absent_ms, PROCESS},
    {SIM_drift_ppm, CLOCK},
    {SIM_realtime_ms, CLOCK},
    {SIM_transfer_ms, USERS},
    {SIM_trim_ms, USERS},
    {SIM_retention_ms, USERS},
    {SIM_close_ms, USERS},
    {SIM_client_death_ms, USERS},
    {SIM_client_switch_ms, USERS},
    {SIM_scribble_ms, USERS},
    {SIM_fence_ms, USERS},
    {SIM_rot_ms, DAMAGE},
    {SIM_wipe_ms, DAMAGE},
    {SIM_rollback_ms, DAMAGE},
    {SIM_misdirect_ppm, DAMAGE},
    {SIM_rewrite_ppm, DAMAGE},
    {SIM_ambush_ppm, PROCESS},
    {SIM_garbage_ppm, DISK},
    {SIM_ring_full_ppm, NETWORK},
    {SIM_lag_ms, NETWORK},
    {SIM_stray_ppm, NETWORK},
    {SIM_read_error_ppm, DAMAGE},
    {SIM_stall_ms, PROCESS},
    {SIM_client_rest_ms, USERS},
    {SIM_aimed_power_ppm, PROCESS},
    {SIM_desert_ppm, PROCESS},
    {SIM_rot_base_ppm, DAMAGE},
    {SIM_lost_file_ppm, DAMAGE},
    {SIM_lost_newest_ppm, DAMAGE},
    {SIM_aimed_block_ppm, PROCESS},
    {SIM_card_us, NETWORK},
    {SIM_aimed_ahead_ppm, PROCESS},
    {SIM_clone_ms, DAMAGE},
    {SIM_bad_link_ms, NETWORK},
    {SIM_lost_parts_ms, NETWORK},
    {SIM_late_note_ppm, NETWORK},
    {SIM_passing_ms, USERS},
    {SIM_mistake_ppm, USERS},
    {SIM_short_memory_ppm, PROCESS},
    {SIM_rush_ms, USERS},
    {SIM_flood_ms, USERS},
    {SIM_garble_ms, USERS},
    {SIM_slow_reader_ppm, USERS},
    {SIM_aimed_reader_ppm, PROCESS},
    {SIM_destroy_ms, DAMAGE},
    {SIM_aimed_config_ppm, PROCESS},
    {SIM_strand_ms, NETWORK},
    {SIM_aimed_install_ppm, NETWORK},
};

static const struct {
    const char *name, *text;
    unsigned keeps; /* subjects */
} profiles[] = {
    {"swarm", "each fault is there with an even chance (the default)", ~0u},
    {"calm", "no faults: how fast, and that nothing else fails", 0},
    {"network", "only what networks do", NETWORK},
    {"disk", "only what disks do, within the atlas", DISK | DAMAGE},
    {"process", "only deaths, power cuts, pauses, and clocks", PROCESS | CLOCK},
    {"clients", "only what clients and operators do", USERS},
    {"membership", "swarm, and an operator changes the membership in every run", ~0u},
    {"transactions", "membership, and clients commit transactions in every run", ~0u},
    {"encryption", "swarm, and links are encrypted or become so", ~0u},
    {"topics", "membership, and programs use groups and compacted topics in every run", ~0u},
    {"tiering", "membership, and logs of large records are tiered in every run", ~0u},
    {"holds", "calm, and a backup reads logs that are trimmed: its cuts and holds must not fail",
     0},
    {"beyond", "swarm, and any disk may rot: right or halted is owed, not that it goes on", ~0u},
    {"bare", "a short run of three nodes, with only the faults that --scene and --set add", 0},
    {"traffic", "bare, but streams cross a switch with finite queues, and are counted", 0},
    {"load", "three nodes in a rack, with only what --set adds: their messages are counted", 0},
    {"sick", "a rack in which one node falls sick: its rate and leader changes are counted", 0},
    {"cures", "one or three sites with one or two drawn faults: rate and latency are counted", 0},
};
#define PROFILES (sizeof(profiles) / sizeof(profiles[0]))

bool profile_find(const char *name, unsigned *ret_profile)
{
    for (unsigned i = 0; i < PROFILES; i++) {
        if (strcmp(profiles[i].name, name))
            continue;
        *ret_profile = i;
        return true;
    }
    return false;
}

const char *profile_name(unsigned profile)
{
    return profiles[profile].name;
}

bool profile_reshapes(unsigned profile)
{
    return !strcmp(profiles[profile].name, "membership") || profile_transacts(profile) ||
           profile_tiers(profile) || !strcmp(profiles[profile].name, "topics");
}

bool profile_tiers(unsigned profile)
{
    return !strcmp(profiles[profile].name, "tiering");
}

bool profile_holds(unsigned profile)
{
    return !strcmp(profiles[profile].name, "holds");
}

bool profile_transacts(unsigned profile)
{
    return !strcmp(profiles[profile].name, "transactions");
}

bool profile_encrypts(unsigned profile)
{
    return !strcmp(profiles[profile].name, "encryption");
}

/* What is damaged on more disks than a minority nobody has to repair. */
static void go_beyond(void)
{
    draw.beyond = 1;
    draw.wipe_ms = draw.rollback_ms = draw.reshape_ms = draw.joiners = 0;
    if (draw.rot_ms == 0)
        draw.rot_ms = 500;
}

static void go_bare(void)
{
    draw.nodes = 3;
    draw.workers = draw.logs = 1;
    draw.payload_bytes = 200;
    draw.entry_kib = 65; /* for any payload that is set */
    draw.window_kib = 400;
    draw.safety_ms = draw.absent_most_ms = 2000;
    draw.down_most_ms = 100;
    draw.reshape_ms = draw.joiners = draw.txn_ppm = draw.owner_ppm = draw.upgrade_ms = 0;
    draw.new_founders = draw.flood_window = draw.ring_kib = 0;
    draw.idle_after_ms = draw.backups = draw.watchers = draw.scrub_kib_s = 0;
    scene_apply(draw.scene);
}

void profile_apply(unsigned profile)
{
    for (unsigned i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
        if (!(profiles[profile].keeps & faults[i].subject))
            draw_set(faults[i].parameter, 0);
    }
    if (!strcmp(profiles[profile].name, "beyond"))
        go_beyond();
    if (!strcmp(profiles[profile].name, "bare"))
        go_bare();
    if (!strcmp(profiles[profile].name, "traffic")) {
        draw.scene = 0;
        go_bare();
        traffic_draw();
    }
    if (!strcmp(profiles[profile].name, "load"))
        costs_draw();
    if (!strcmp(profiles[profile].name, "sick"))
        recovery_rate_draw();
    if (!strcmp(profiles[profile].name, "cures"))
        cures_draw();
    if (profile_encrypts(profile))
        sealing_draw();
    if (!strcmp(profiles[profile].name, "topics"))
        streams_draw();
    if (profile_tiers(profile))
        tiers_draw();
    if (profile_holds(profile))
        backups_draw_holds();
}

void profiles_list(FILE *to)
{
    for (unsigned i = 0; i < PROFILES; i++)
        fprintf(to, "%-18s %s\n", profiles[i].name, profiles[i].text);
}
