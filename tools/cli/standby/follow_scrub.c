/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the stored cut's files between rounds, so that damage is known before a promotion needs
 * them, and repairs every segment that anybody has noted (SB18). Following goes on meanwhile. See
 * follower.h.
 */
#include <string.h>

#include "base/compare.h"
#include "common/leat_cli.h"
#include "standby/follower.h"

#define PASS_EVERY_NS (3600 * STANDBY_SECOND_NS)
#define SLICE_NS      (100 * STANDBY_MS_NS) /* after which a round may run */
#define REPAIR_REST   9u /* times as long as a failed repair took, during which no round ran */

/* ---- the scrub ---- */

/* Goes to the first segment of the stored cut from this one on. */
static void scrub_seek(struct follower *follower, uint32_t log_id, uint64_t base_pos)
{
    const struct standby_cut *cut = follower->stored;
    const struct standby_log *log = cut->logs, *end = cut->logs + cut->log_count;
    while (log < end &&
           (log->row.log_id < log_id || (log->row.log_id == log_id && log->end_pos <= base_pos)))
        log++;
    follower->scrub.is_running = log < end;
    if (log < end)
        standby_damage_walk(&follower->scrub.walk, &follower->directory, log,
                            larger(log->start_pos, log->row.log_id == log_id ? base_pos : 0));
}

/* False: it cannot go on now. It never passes damage that has no note. */
static bool scrub_step(struct follower *follower, uint64_t rate)
{
    struct standby_walk *walk = &follower->scrub.walk;
    uint64_t from_pos = walk->range.chain.position;
    const struct standby_segment segment = {walk->range.log_id,
                                            leat_segment_base(&walk->shape, from_pos)};
    if (!standby_segment_log(follower->stored, segment)) { /* trimmed or deleted */
        scrub_seek(follower, segment.log_id, segment.base_pos);
        return true;
    }
    int rc = standby_walk_step(walk);
    follower->scrub.paid_ns += (walk->range.chain.position - from_pos) * STANDBY_SECOND_NS / rate;
    if (rc == LEAT_ENOMEM || (rc != LEAT_OK && !standby_damage_note(&follower->directory, segment)))
        return false;
    if (rc != LEAT_OK)
        scrub_seek(follower, segment.log_id, segment.base_pos + walk->shape.segment_bytes);
    else if (standby_walk_is_done(walk))
        scrub_seek(follower, segment.log_id + 1, 0);
    return true;
}

static void scrub_advance(struct follower *follower)
{
    struct follow_scrub *scrub = &follower->scrub;
    uint64_t now_ns = standby_now_ns(), rate = follower->config->scrub_bytes_per_s;
    if (rate == 0)
        return;
    if (!scrub->is_running && now_ns >= scrub->next_pass_ns) {
        scrub->next_pass_ns = now_ns + PASS_EVERY_NS;
        scrub_seek(follower, 0, 0);
    }
    scrub->paid_ns = larger(scrub->paid_ns + STANDBY_SECOND_NS, now_ns) - STANDBY_SECOND_NS;
    while (scrub->is_running && scrub->paid_ns < now_ns && standby_now_ns() - now_ns < SLICE_NS &&
           scrub_step(follower, rate))
        continue;
}

/* ---- repairs ---- */

/* A note also goes if the file is whole again, as when an operator has put it back. */
static void note_settle(struct follower *follower, const struct standby_log *log,
                        struct standby_segment noted)
{
    struct standby_state *state = &follower->state;
    char delay[STANDBY_ERROR_BYTES], name[STANDBY_NAME_BYTES];
    uint64_t began_ns = standby_now_ns();
    memcpy(delay, state->delay, sizeof(delay));
    state->delay[0] = state->unrepaired[0] = 0;
    int rc = follow_repair(follower, log, noted.base_pos);
    if (rc == LEAT_OK) {
        cli_say(CLI_OK, "standby follow: repaired %s/%s", follower->directory.path,
                standby_segment_name(noted.log_id, noted.base_pos, name));
        follower->scrub.repairs++;
    }
    if (rc == LEAT_OK ||
        standby_segment_verify(&follower->directory, log, noted.base_pos) == LEAT_OK) {
        standby_damage_forget(&follower->directory, noted);
    } else {
        memcpy(state->unrepaired, state->delay, sizeof(state->unrepaired));
        follower->scrub.next_repair_ns =
            began_ns + (1 + REPAIR_REST) * (standby_now_ns() - began_ns);
    }
    memcpy(state->delay, delay, sizeof(delay));
}

/* The notes take turns, so that one that no server can repair holds up no other. */
static void notes_settle(struct follower *follower)
{
    struct follow_scrub *scrub = &follower->scrub;
    for (uint64_t until_ns = standby_now_ns() + SLICE_NS;
         standby_now_ns() >= scrub->next_repair_ns && standby_now_ns() < until_ns;
         scrub->turn.base_pos++) {
        if (!standby_damage_seek(&follower->directory, &scrub->turn)) {
            scrub->turn = (struct standby_segment){0};
            return;
        }
        const struct standby_log *log = standby_segment_log(follower->stored, scrub->turn);
        if (log)
            note_settle(follower, log, scrub->turn);
        else
            standby_damage_forget(&follower->directory, scrub->turn);
    }
}

void follow_scrub(struct follower *follower)
{
    if (!follower->stored)
        return;
    scrub_advance(follower);
    notes_settle(follower);
}
