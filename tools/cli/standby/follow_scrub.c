/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the stored cut's files between rounds, so that damage is known before a promotion needs
 * them. Following goes on, and the damage is reported until that segment is repaired, or the cut no
 * longer has it. See follower.h.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/compare.h"
#include "common/leat_cli.h"
#include "standby/follower.h"

#define PASS_EVERY_NS (3600 * STANDBY_SECOND_NS)
#define REPAIR_REST   9u /* times as long as a failed repair took, during which no round ran */

/* The page cache would hide what the disk has. */
static int disk_fetch(void *source, uint32_t log_id, uint64_t base_pos, uint64_t position,
                      size_t length_bytes, void *to)
{
    const struct standby_directory *directory = source;
    char name[STANDBY_NAME_BYTES];
    standby_segment_name(log_id, base_pos, name);
    int file =
        position == base_pos ? openat(directory->descriptor, name, O_RDONLY | O_CLOEXEC) : -1;
    if (file >= 0) {
        (void)posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
        close(file);
    }
    return standby_fetch_file(source, log_id, base_pos, position, length_bytes, to);
}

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
            .fetch = disk_fetch,
            .source = &follower->directory,
            .checks_pads = true,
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
        (void)standby_fail(follower->scrub.found, rc, "%s", follower->directory.error);
    else
        (void)standby_fail(follower->scrub.found, rc, "%s/%s is damaged at position %" PRIu64,
                           follower->directory.path, name, position);
    (void)standby_fail(follower->state.damage, rc, "%s", follower->scrub.found);
}

static void damage_repair(struct follower *follower, const struct standby_log *log)
{
    struct follow_scrub *scrub = &follower->scrub;
    struct standby_range *range = &scrub->walk.range;
    char delay[STANDBY_ERROR_BYTES], name[STANDBY_NAME_BYTES];
    uint64_t began_ns = standby_now_ns();
    uint64_t base_pos = leat_segment_base(&scrub->walk.shape, range->chain.position);
    memcpy(delay, follower->state.delay, sizeof(delay));
    follower->state.delay[0] = 0;
    int rc = follow_repair(follower, log, base_pos);
    if (rc == LEAT_OK) {
        cli_say(CLI_OK, "standby follow: repaired %s/%s", follower->directory.path,
                standby_segment_name(range->log_id, base_pos, name));
        *range = (struct standby_range){range->log_id, 0, range->end_pos, {.position = base_pos}};
        scrub->has_damage = false;
        follower->state.damage[0] = 0;
        scrub->repairs++;
    } else {
        (void)standby_fail(follower->state.damage, rc,
                           "%s, and is not repaired yet (%s): promote another host if you can",
                           scrub->found, follower->state.delay);
        scrub->next_repair_ns = began_ns + (1 + REPAIR_REST) * (standby_now_ns() - began_ns);
    }
    memcpy(follower->state.delay, delay, sizeof(delay));
}

bool follow_scrub(struct follower *follower)
{
    struct follow_scrub *scrub = &follower->scrub;
    struct standby_range *range = &scrub->walk.range;
    uint64_t now_ns = standby_now_ns(), rate = follower->config->scrub_bytes_per_s;
    if (!follower->stored || rate == 0)
        return false;
    bool had_damage = scrub->has_damage;
    const struct standby_log *log = standby_cut_log(follower->stored, range->log_id);
    if (!scrub->is_running && now_ns >= scrub->next_pass_ns) {
        scrub->next_pass_ns = now_ns + PASS_EVERY_NS;
        log_begin(follower, 0);
    } else if (scrub->is_running && (!log || range->chain.position < log->start_pos)) {
        scrub->has_damage = false;
        follower->state.damage[0] = 0;
        log_begin(follower, range->log_id);
    } else if (log && scrub->has_damage && now_ns >= scrub->next_repair_ns) {
        damage_repair(follower, log);
    }
    scrub->paid_ns = larger(scrub->paid_ns + STANDBY_SECOND_NS, now_ns) - STANDBY_SECOND_NS;
    while (scrub->is_running && !scrub->has_damage && scrub->paid_ns < now_ns &&
           standby_now_ns() - now_ns < 100 * STANDBY_MS_NS) {
        uint64_t from_pos = range->chain.position;
        int rc = standby_walk_step(&scrub->walk);
        if (rc == LEAT_ENOMEM)
            break;
        scrub->paid_ns += (range->chain.position - from_pos) * STANDBY_SECOND_NS / rate;
        if (rc != LEAT_OK)
            damage_note(follower, rc);
        else if (standby_walk_is_done(&scrub->walk))
            log_begin(follower, range->log_id + 1);
    }
    return had_damage || scrub->has_damage;
}
