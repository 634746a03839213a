/* SPDX-License-Identifier: Apache-2.0
 *
 * Scenes in which nodes and replicas come and go.
 */
#include "reshape.h"
#include "scene_table.h"

/* clang-format off */
#define LIGHT {SIM_payload_bytes, 200}, {SIM_appends, 400}, {SIM_scribble_ms, 0}
#define STEADY_DISKS {SIM_write_error_ppm, 0}, {SIM_flush_error_ppm, 0}, {SIM_full_ms, 0}, {SIM_stuck_ms, 0}
#define SIX_NODES FEW_LOGS, {SIM_joiners, 3}, {SIM_nodes_most, 6}, {SIM_voters_least, 3}
/* clang-format on */

const struct scene scenes_membership[] = {
    {"moves",
     "logs move all the time, and voters fail right after a CONFIG frame",
     false,
     {SIX_NODES,
      FAST_VOTES,
      QUIET_NETWORK,
      LIGHT,
      STEADY_DISKS,
      {SIM_reshape_ms, 100},
      {SIM_reshapes, RESHAPE_MOVE | RESHAPE_CANCEL},
      {SIM_aimed_config_ppm, 150000},
      {SIM_mirror_idle_ms, 50},
      {SIM_down_most_ms, 100},
      {SIM_safety_ms, 6000}}},
    {"moves-install",
     "logs move while they are trimmed, and replicas that were away install",
     false,
     {SIX_NODES,
      FAST_VOTES,
      QUIET_NETWORK,
      FAST_DISK,
      LARGE,
      DURABLE_ONLY,
      STEADY_DISKS,
      {SIM_reshape_ms, 400},
      {SIM_reshapes, RESHAPE_MOVE},
      {SIM_trim_ms, 80},
      {SIM_absent_ms, 800},
      {SIM_absent_most_ms, 2000},
      {SIM_ambush_ppm, 100000},
      {SIM_down_most_ms, 100},
      {SIM_safety_ms, 6000}}},
    {"turnover",
     "nodes die or are wiped and are replaced, one after the other",
     true,
     {FEW_LOGS,
      FAST_VOTES,
      QUIET_NETWORK,
      FAST_DISK,
      LIGHT,
      DURABLE_ONLY,
      {SIM_voters_least, 3},
      {SIM_nodes_most, 5},
      {SIM_reshape_ms, 300},
      {SIM_reshapes, RESHAPE_ADD | RESHAPE_REPLACE | RESHAPE_REMOVE | RESHAPE_READDRESS},
      {SIM_destroy_ms, 4000},
      {SIM_wipe_ms, 1500},
      {SIM_dead_after_ms, 1500},
      {SIM_absent_ms, 3000},
      {SIM_down_most_ms, 100},
      {SIM_safety_ms, 8000}}},
};
const unsigned scenes_membership_count = sizeof(scenes_membership) / sizeof(scenes_membership[0]);
