/* SPDX-License-Identifier: Apache-2.0
 *
 * See facts.h.
 */
#include "standby/facts.h"

#include "standby/damage.h"
#include "standby/link.h"
#include "standby/promote.h"
#include "standby/sweep.h"

/* Keeps the first failure, with the directory's line. */
static void finding_take(struct standby_finding *finding, int rc,
                         const struct standby_directory *directory)
{
    if (rc != LEAT_OK && finding->error == LEAT_OK)
        finding->error = standby_fail(finding->text, rc, "%s", directory->error);
}

/* ---- the host ---- */

static bool catalogue_is_damaged(struct standby_directory *directory, const struct standby_cut *cut)
{
    const struct standby_log *log = &cut->logs[0];
    bool is_damaged = false;
    for (uint64_t at = log->start_pos; at < log->end_pos; at += log->row.segment_bytes)
        is_damaged |= standby_segment_verify(directory, log, at) == LEAT_ECORRUPT;
    return is_damaged;
}

static void room_gather(const struct leat_config *config, struct standby_directory *directory,
                        const struct standby_cut *cut, struct standby_facts *facts)
{
    struct standby_room *room = &facts->room;
    struct standby_sweep sweep = {directory, cut, .only_counts = true};
    if (leat_adoption_is_interrupted(config->data_dir))
        return; /* what that has written is freed first */
    finding_take(&facts->host, standby_room_measure(config, directory, cut, room), directory);
    if (room->can_link && room->need_bytes > room->free_bytes)
        (void)standby_sweep_others(&sweep, NULL);
    room->spare_bytes = sweep.bytes;
}

void standby_facts_of_host(const struct leat_config *config, struct standby_directory *directory,
                           const struct standby_cut *cut, struct standby_facts *facts)
{
    char origin[LEAT_PATH_BYTES];
    facts->host.error = LEAT_OK;
    facts->room = (struct standby_room){0};
    int rc = promote_check(config, directory, cut);
    if (rc == LEAT_EEXISTS && facts->is_promoted && leat_node_origin(config, origin))
        (void)standby_fail(directory->error, rc, "it was promoted already, into %s",
                           config->data_dir);
    finding_take(&facts->host, rc, directory);
    facts->has_damaged_catalogue = rc == LEAT_ECORRUPT && catalogue_is_damaged(directory, cut);
    if (facts->has_damaged_catalogue) {
        facts->host.error = LEAT_OK;
        finding_take(&facts->damage, rc, directory);
    } else if (rc == LEAT_OK) {
        room_gather(config, directory, cut, facts);
    }
}

/* ---- the segments ---- */

/* An operator may have put a whole file back, so a note alone is no damage. */
static void notes_verify(struct standby_directory *directory, const struct standby_cut *cut,
                         struct standby_finding *damage)
{
    for (struct standby_segment noted = {0};
         damage->error == LEAT_OK && standby_damage_seek(directory, &noted) &&
         noted.base_pos < UINT64_MAX;
         noted.base_pos++) {
        const struct standby_log *log = standby_segment_log(cut, noted);
        if (log)
            finding_take(damage, standby_segment_verify(directory, log, noted.base_pos), directory);
    }
}

/* The newest segments of all logs come first, because the scrub may never have read them. Returns
 * the bytes that are left unread. */
static uint64_t segments_verify(struct standby_directory *directory, const struct standby_cut *cut,
                                uint64_t sealed_bytes, struct standby_finding *damage)
{
    uint64_t read_bytes = 0, unread_bytes = 0;
    bool has_more = true;
    for (uint64_t depth = 0; has_more; depth++) {
        has_more = false;
        for (const struct standby_log *log = cut->logs; log < cut->logs + cut->log_count; log++) {
            uint64_t back_bytes = depth * log->row.segment_bytes;
            if (back_bytes > standby_last_base(log) - log->start_pos)
                continue;
            uint64_t base_pos = standby_last_base(log) - back_bytes;
            bool reads = depth == 0 || read_bytes + log->row.segment_bytes <= sealed_bytes;
            finding_take(damage,
                         reads ? standby_segment_verify(directory, log, base_pos)
                               : standby_segment_look(directory, log, base_pos),
                         directory);
            if (depth > 0)
                *(reads ? &read_bytes : &unread_bytes) += log->row.segment_bytes;
            has_more = true;
        }
    }
    return unread_bytes;
}

struct standby_cut *standby_facts_gather(const struct leat_config *config,
                                         struct standby_directory *directory, uint64_t sealed_bytes,
                                         struct standby_facts *ret_facts,
                                         uint64_t *ret_unread_bytes)
{
    struct standby_cut *cut = NULL;
    *ret_facts = (struct standby_facts){.is_promoted = standby_is_promoted(directory),
                                        .stamp = standby_credentials_stamp(config)};
    ret_facts->is_following = !ret_facts->is_promoted && standby_is_locked(directory);
    *ret_unread_bytes = 0;
    finding_take(&ret_facts->cut, standby_load(directory, &cut), directory);
    standby_state_read(directory, &ret_facts->state);
    ret_facts->now_ns = leat_now_ns(CLOCK_REALTIME);
    if (!cut)
        return NULL;
    ret_facts->taken_ns = standby_taken_ns(directory, cut);
    standby_facts_of_host(config, directory, cut, ret_facts);
    notes_verify(directory, cut, &ret_facts->damage);
    *ret_unread_bytes = segments_verify(directory, cut, sealed_bytes, &ret_facts->damage);
    return cut;
}
