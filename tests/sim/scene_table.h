/* SPDX-License-Identifier: Apache-2.0
 *
 * The form of a scene, and groups of settings that several scenes share.
 */
#ifndef LEAT_SIM_SCENE_TABLE_H
#define LEAT_SIM_SCENE_TABLE_H

#include "draw.h"

#define SETS_MAX 40u

struct scene {
    const char *name, *text;
    bool hurts; /* disks of a minority may be hurt, as drawn */
    struct {
        enum sim_parameter parameter;
        uint64_t value;
    } sets[SETS_MAX]; /* to the first one that is `nodes` = 0 */
};

#define FEW_LOGS     {SIM_nodes, 3}, {SIM_workers, 1}, {SIM_logs, 2}
#define FAST_VOTES   {SIM_election_ms, 60}, {SIM_heartbeat_ms, 15}
#define LARGE        {SIM_payload_bytes, 65536}, {SIM_entry_kib, 65}, {SIM_window_kib, 400}
#define DEEP         {SIM_clients, 4}, {SIM_in_flight, 64}
#define DURABLE_ONLY {SIM_replicated_ppm, 0}
#define SOON_BACK    {SIM_down_most_ms, 2}
#define QUIET_NETWORK                                                                              \
    {SIM_loss_ppm, 0}, {SIM_mtu_ppm, 0}, {SIM_burst_ppm, 0}, {SIM_damage_ppm, 0},                  \
        {SIM_bandwidth_kib_ms, 0}, {SIM_clog_ms, 0}, {SIM_delay_us, 50}, {SIM_jitter_us, 100}
#define FAST_DISK {SIM_write_us, 50}, {SIM_write_jitter_us, 100}

/* scenes_membership.c */
extern const struct scene scenes_membership[];
extern const unsigned scenes_membership_count;

#endif
