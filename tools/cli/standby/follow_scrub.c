/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the stored cut's files between rounds, so that damage is known before a promotion needs
 * them. Following goes on, and the damage is reported until the cut no longer has that segment.
 * See follower.h.
 */
#include <inttypes.h>

#include "base/compare.h"
#include "standby/follower.h"

#define PASS_EVERY_NS (3600 * STANDBY_SECOND_NS)
#define ADVICE        "promote another host, or follow into a new directory"

/* Goes to the first log from this id on. Its range ends where the cut does now. */
static void log_begin(struct follower *follower, uint32_t log_id)
{
    struct follow_scrub *scrub = &follower->scrub;
    const struct standby_cut *cut = follower->stored;
    const struct standby_log *log = cut->logs;
    while (log < cut->logs + cut->log_count && log->row.log_id < log_id)
        log++;
    scrub->is_running = log < cut->logs + cut->log_count;
    if (scrub->is_running)
        scrub->walk = (struct standby_walk){
            .range = {log->row.log_id, 0, log->end_pos, {.position = log->start_pos}},
            .shape = standby_log_shape(log),
            .fetch = standby_fetch_file,
            .source = &follower->directory,
            .buffer = scrub->walk.buffer};
}

static void damage_note(struct follower *follower, int rc)
{
    const struct standby_walk *walk = &follower->scrub.walk;
    char name[STANDBY_NAME_BYTES];
    uint64_t position = walk->range.chain.position;
    follower->scrub.has_damage = true;
    standby_segment_name(walk->range.log_id, leat_segment_base(&walk->shape, position), name);
    if (rc == LEAT_EIO)
        (void)standby_fail(follower->state.damage, rc, "%s: " ADVICE, follower->directory.error);
    else
        (void)standby_fail(follower->state.damage, rc,
                           "%s/%s is damaged at position %" PRIu64 ": " ADVICE,
                           follower->directory.path, name, position);
}

void follow_scrub(struct follower *follower)
{
    struct follow_scrub *scrub = &follower->scrub;
    struct standby_range *range = &scrub->walk.range;
    uint64_t now_ns = standby_now_ns(), rate = follower->config->scrub_bytes_per_s;
    if (!follower->stored || rate == 0)
        return;
    const struct standby_log *log = standby_cut_log(follower->stored, range->log_id);
    if (!scrub->is_running && now_ns >= scrub->next_pass_ns) {
        scrub->next_pass_ns = now_ns + PASS_EVERY_NS;
        log_begin(follower, 0);
    } else if (scrub->is_running && (!log || range->chain.position < log->start_pos)) {
        scrub->has_damage = false;
        follower->state.damage[0] = 0;
        log_begin(follower, range->log_id);
    }
    scrub->paid_ns = larger(scrub->paid_ns + STANDBY_SECOND_NS, now_ns) - STANDBY_SECOND_NS;
    while (scrub->is_running && !scrub->has_damage && scrub->paid_ns < now_ns &&
           standby_now_ns() - now_ns < 100 * STANDBY_MS_NS) {
        uint64_t from_pos = range->chain.position;
        int rc = standby_walk_step(&scrub->walk);
        if (rc == LEAT_ENOMEM)
            return;
        scrub->paid_ns += (range->chain.position - from_pos) * STANDBY_SECOND_NS / rate;
        if (rc != LEAT_OK)
            damage_note(follower, rc);
        else if (standby_walk_is_done(&scrub->walk))
            log_begin(follower, range->log_id + 1);
    }
}
