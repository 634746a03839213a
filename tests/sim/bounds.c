/* SPDX-License-Identifier: Apache-2.0 */
#include "bounds.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/layout/frame.h"
#include "base/layout/membership.h"
#include "ledger.h"
#include "reshape.h"
#include "scenes.h"
#include "sickness.h"

#define MINUTE_MS 60000u
#define MTU_LEAST 1280u
#define MTU_MOST  9000u

/* The first row that a name is, or ends with. The clusters are those that the simulator has places
 * for and the product's configuration takes. */
static const struct sim_bounds table[] = {
    {"nodes", 1, 7, SIM_ODD},
    {"reshapes", 0, RESHAPE_ALL, SIM_ANY},
    {"voters_least", 1, 5, SIM_ODD},
    {"nodes_most", 1, LEAT_NODES_MAX - 1, SIM_ANY},
    {"new_founders", 0, LEAT_MEMBERS_MAX, SIM_ANY},
    {"joiners", 0, LEAT_NODES_MAX - 1, SIM_ANY},
    {"idle_logs", 0, 1000, SIM_ANY},
    {"disaster", 0, 1, SIM_ANY},
    {"sick_disk", 0, 2, SIM_ANY},
    {"sick_end", 0, 7, SIM_ANY},
    {"sick_return_mbit", 0, 1000, SIM_ANY},
    {"sick_mirror", 0, 1, SIM_ANY},
    {"cut_joins", 0, 3, SIM_ANY},
    {"racks", 0, 16, SIM_ANY},
    {"mirror_idle_ms", 1, 60 * MINUTE_MS, SIM_ANY},
    {"rebuild_kib_s", 0, 1u << 20, SIM_ANY},
    {"workers", 1, 4, SIM_ANY},
    {"logs", 1, LEDGER_LOGS_MAX - 1, SIM_ANY},
    {"clients", 1, 8, SIM_ANY},
    {"appends", 1, 1000000, SIM_ANY},
    {"payload_bytes", LEDGER_BYTES_MIN, LEDGER_BYTES_MAX, SIM_ANY},
    {"in_flight", 1, 4096, SIM_ANY},
    {"safety_ms", 100, 10 * MINUTE_MS, SIM_ANY},
    {"segment_kib", LEAT_SEGMENT_BYTES_MIN >> 10, 8192, SIM_POWER},
    {"arena_kib", LEAT_ARENA_BYTES_MIN >> 10, 16384, SIM_POWER},
    {"window_kib", 258, 4096, SIM_ANY},
    {"entry_kib", 1, 256, SIM_ANY},
    {"writes_in_flight", 1, 4, SIM_ANY},
    {"journal_doublings", 0, 2, SIM_ANY},
    {"zero_segments", 0, 1, SIM_ANY},
    {"yields", 0, 2, SIM_ANY},
    {"pace_us", 0, 10000, SIM_ANY},
    {"election_ms", 50, 5000, SIM_ANY},
    {"heartbeat_ms", 5, 1000, SIM_ANY},
    {"session_s", 1, 86400, SIM_ANY},
    {"mtu", MTU_LEAST, MTU_MOST, SIM_ANY},
    {"delay_us", 1, 60000, SIM_ANY},
    {"write_jitter_us", 1, 60000, SIM_ANY},
    {"jitter_us", 1, 20000, SIM_ANY},
    {"flush_us", 1, 100000, SIM_ANY},
    {"write_us", 0, 50000, SIM_ANY},
    {"down_most_ms", 1, MINUTE_MS, SIM_ANY},
    {"slow_ms", 0, 10000, SIM_ANY},
    {"drift_ppm", 0, 500000, SIM_ANY},
    {"bandwidth_kib_ms", 0, 1000000, SIM_ANY},
    {"scrub_kib_s", 0, 1u << 30, SIM_ANY},
    {"readers", 0, 4, SIM_ANY},
    {"card_us", 0, 1000000, SIM_ANY},
    {"beyond", 0, 1, SIM_ANY},
    {"same_bytes", 0, 1, SIM_ANY},
    {"client_nodes", 0, 8, SIM_ANY},
    {"full_mirrors", 0, 1, SIM_ANY},
    {"segment_cache_kib", 1024, 1u << 20, SIM_ANY},
    {"backups", 0, 3, SIM_ANY},
    {"watchers", 0, 2, SIM_ANY},
    {"holds_last", 0, 1, SIM_ANY},
    {"late_topics", 0, 1, SIM_ANY},
    {"too_old", 0, 1, SIM_ANY},
    {"late_move", 0, 1, SIM_ANY},
    {"streams", 0, 3, SIM_ANY},
    {"via", 0, 1, SIM_ANY},
    {"record_bytes", 0, 1u << 20, SIM_ANY},
    {"gap_us", 0, 1000000, SIM_ANY},
    {"port_mbit", 0, 400000, SIM_ANY},
    {"queue_kib", 0, 1u << 20, SIM_ANY},
    {"far_us", 0, 60000, SIM_ANY},
    {"drop_nth", 0, 1000000, SIM_ANY},
    {"own_port", 0, 1, SIM_ANY},
    {"behind_kib", 0, 1u << 20, SIM_ANY},
    {"other_log", 0, 1, SIM_ANY},
    {"counts", 0, 1, SIM_ANY},
    {"outage", 0, 3, SIM_ANY},
    {"rack_timers", 0, 1, SIM_ANY},
    {"clients_sleep", 0, 1, SIM_ANY},
    {"message_ns", 0, 1000000, SIM_ANY},
    {"txn_logs", 0, 4, SIM_ANY},
    {"flood_appends", 0, 1000000, SIM_ANY},
    {"flood_bulk", 0, 1, SIM_ANY},
    {"flood_window", 0, 16384, SIM_ANY},
    {"append_ns", 0, 1000000, SIM_ANY},
    {"ring_kib", 0, 8192, SIM_POWER},
    {"sickness", 0, SICK_DEAD, SIM_ANY},
    {"sick_mbit", 0, 100000, SIM_ANY},
    {"sick_record_bytes", 0, 60000, SIM_ANY},
    {"sick_sliding", 0, 1, SIM_ANY},
    {"sick_all", 0, 1, SIM_ANY},
    {"sick_follower", 0, 1, SIM_ANY},
    {"sick_then", 0, 3, SIM_ANY},
    {"sick_far", 0, 1, SIM_ANY},
    {"sick_behind", 0, 1, SIM_ANY},
    {"sick_host_leads", 0, 1, SIM_ANY},
    {"sick_replicas", 0, 5, SIM_ANY},
    {"counts_sickness", 0, 2, SIM_ANY},
    {"cures", 0, 3, SIM_ANY},
    {"cures_shift", 0, 1000, SIM_ANY},
    {"loose", 0, 1, SIM_ANY},
    {"encrypt", 0, 2, SIM_ANY},
    {"epoch_bits", 0, 24, SIM_ANY},
    {"all_clocks", 0, 1, SIM_ANY},
    {"_ppm", 0, 1000000, SIM_ANY},
    {"_ms", 0, 60 * MINUTE_MS, SIM_ANY},
};

static bool is_or_ends_with(const char *name, const char *end)
{
    size_t bytes = strlen(name), end_bytes = strlen(end);
    return end[0] == '_' ? bytes > end_bytes && !strcmp(name + bytes - end_bytes, end)
                         : !strcmp(name, end);
}

const struct sim_bounds *bounds_of(unsigned parameter)
{
    static struct sim_bounds scene = {"scene", 0, 0, SIM_ANY};
    const char *name = draw_name(parameter);
    scene.high = scenes_count();
    if (parameter == SIM_scene)
        return &scene;
    for (unsigned i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        if (is_or_ends_with(name, table[i].name))
            return &table[i];
    }
    fprintf(stderr, "tests/sim/bounds.c has no row for %s\n", name);
    abort();
}

bool bounds_allow(unsigned parameter, uint64_t value)
{
    const struct sim_bounds *bounds = bounds_of(parameter);
    return value >= bounds->low && value <= bounds->high &&
           !(bounds->form == SIM_POWER && (value & (value - 1)) != 0) &&
           !(bounds->form == SIM_ODD && value % 2 == 0);
}

void bounds_print(unsigned parameter, FILE *to)
{
    const struct sim_bounds *bounds = bounds_of(parameter);
    static const char *const forms[] = {
        [SIM_ANY] = "", [SIM_POWER] = "a power of two, ", [SIM_ODD] = "odd, "};
    fprintf(to, "%s%" PRIu64 " to %" PRIu64, forms[bounds->form], bounds->low, bounds->high);
}

/* What the product demands of two numbers. */
static const struct relation {
    enum sim_parameter more, less;
    uint64_t times;
} relations[] = {
    {SIM_arena_kib, SIM_segment_kib, 2},
    {SIM_election_ms, SIM_heartbeat_ms, 3},
};
#define RELATIONS (sizeof(relations) / sizeof(relations[0]))

bool bounds_contradict(const struct sim_overrides *overrides, FILE *to)
{
    for (unsigned i = 0; i < RELATIONS; i++) {
        const struct relation *relation = &relations[i];
        if (!overrides->set[relation->more] || !overrides->set[relation->less] ||
            overrides->value[relation->more] >= relation->times * overrides->value[relation->less])
            continue;
        fprintf(to, "%s has to be %" PRIu64 " times %s at least\n", draw_name(relation->more),
                relation->times, draw_name(relation->less));
        return true;
    }
    return false;
}

void bounds_follow(const struct sim_overrides *overrides)
{
    for (unsigned i = 0; i < RELATIONS; i++) {
        const struct relation *relation = &relations[i];
        uint64_t more = draw_value(relation->more), less = draw_value(relation->less);
        if (more >= relation->times * less)
            continue;
        if (overrides->set[relation->less])
            draw_set(relation->more, relation->times * less);
        else if (overrides->set[relation->more])
            draw_set(relation->less, more / relation->times);
    }
}
