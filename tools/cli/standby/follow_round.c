/* SPDX-License-Identifier: Apache-2.0
 *
 * One round of a follower. See follower.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/leat_cli.h"
#include "standby/follower.h"
#include "standby/sweep.h"

#define NEW_DIRECTORY                                                                              \
    "The stored cut is whole, and can be promoted. To follow the main site as it is now, name a "  \
    "new directory"

/* ---- a cut must continue the stored one (SB5) ---- */

static int stop_for_log(struct follower *follower, const struct standby_log *log, const char *what)
{
    follower->must_stop = true;
    return standby_fail(follower->state.delay, LEAT_ECHAIN,
                        "the main site's log '%s' %s: it has lost or replaced records that this "
                        "standby has. " NEW_DIRECTORY,
                        log->row.name, what);
}

static int cut_assess(struct follower *follower, const struct standby_cut *cut)
{
    const struct standby_cut *stored = follower->stored;
    const struct follow_server *server = &follower->servers[follower->chosen];
    if (!leat_uuid_equal(&cut->cluster, &follower->config->cluster))
        return FOLLOW_FAIL(follower, LEAT_ECLUSTER, "%s: its cut is of another cluster",
                           server->address.name);
    if (!stored)
        return LEAT_OK;
    if (cut->history != stored->history) {
        follower->must_stop = true;
        return standby_fail(follower->state.delay, LEAT_ECHAIN,
                            "the main site has history %016" PRIx64
                            ", and the stored cut %016" PRIx64
                            ": it was recovered, restored or formatted since. " NEW_DIRECTORY,
                            cut->history, stored->history);
    }
    bool is_older = cut->time_ns <= stored->time_ns;
    for (uint32_t i = 0; i < cut->log_count; i++) {
        const struct standby_log *log = &cut->logs[i];
        const struct standby_log *old = standby_cut_log(stored, log->row.log_id);
        if (old && (log->row.generation != old->row.generation ||
                    log->row.segment_bytes != old->row.segment_bytes))
            return stop_for_log(follower, log, "is another one than the stored cut's");
        if (old && log->end_pos < old->end_pos && !server->is_follower)
            return stop_for_log(follower, log, "is shorter than the stored cut's");
        is_older |= old && log->end_pos < old->end_pos;
    }
    if (!is_older)
        return LEAT_OK;
    (void)FOLLOW_FAIL(follower, LEAT_EAGAIN, "%s: it has no newer cut", server->address.name);
    return FOLLOW_UNCHANGED;
}

/* A log that is copied must end as the cut says. That also covers one that needed no frames. */
static int chains_assess(struct follower *follower, int rc)
{
    for (uint32_t i = 0; i < follower->target->log_count; i++) {
        const struct standby_log *log = &follower->target->logs[i];
        const struct follow_copy *copy = &follower->copies[i];
        bool ends_alike = copy->chain.next_offset == log->end_offset &&
                          copy->chain.last_time_ns == log->last_time_ns &&
                          !leat_chain_in_batch(&copy->chain);
        if (copy->chain.position == log->end_pos ? ends_alike : !copy->has_diverged)
            continue;
        const struct standby_log *old =
            follower->stored ? standby_cut_log(follower->stored, log->row.log_id) : NULL;
        if (old && copy->chain.position == old->end_pos)
            return stop_for_log(follower, log, "does not continue the stored cut");
        follow_reset(follower, i);
        rc = FOLLOW_FAIL(follower, LEAT_EAGAIN,
                         "log '%s' does not continue an unfinished round, which is given up",
                         log->row.name);
    }
    return rc;
}

/* ---- a cut is stored when its frames are flushed (SB2) ---- */

/* The file may have been replaced although its directory was not flushed. Then nobody knows which
 * cut a power cut leaves, and so which segments are needed. */
static int store_fail(struct follower *follower, int rc, uint32_t crc)
{
    struct standby_cut *found = NULL;
    (void)standby_fail(follower->state.delay, rc, "%s", follower->directory.error);
    follower->must_stop =
        standby_load(&follower->directory, &found) == LEAT_OK && found->crc == crc;
    free(found);
    return rc;
}

static int target_store(struct follower *follower)
{
    size_t bytes = standby_cut_bytes(follower->target);
    int rc = follow_flush(follower);
    if (rc != LEAT_OK)
        return rc;
    struct standby_cut *cut = malloc(bytes);
    if (!cut)
        return standby_fail(follower->state.delay, LEAT_ENOMEM, "no memory for the cut");
    memcpy(cut, follower->target, bytes);
    for (uint32_t i = 0; i < cut->log_count; i++) {
        struct standby_log *log = &cut->logs[i];
        struct follow_copy *copy = &follower->copies[i];
        const struct standby_log *old =
            follower->stored ? standby_cut_log(follower->stored, log->row.log_id) : NULL;
        log->uuid = copy->uuid;
        log->start_pos = copy->start_pos;
        log->run_first_pos = copy->chain.run_first_pos;
        log->term = copy->chain.term;
        log->crc = copy->chain.crc;
        copy->needs_sweep |= old && old->start_pos != log->start_pos;
    }
    rc = standby_store(&follower->directory, cut);
    if (rc != LEAT_OK) {
        rc = store_fail(follower, rc, cut->crc);
        free(cut);
        return rc;
    }
    free(follower->stored);
    follower->stored = cut;
    return LEAT_OK;
}

/* ---- the disk holds the stored cut and the round (SB3) ---- */

/* Does nothing while the directory is pinned. */
static void follow_sweep(struct follower *follower)
{
    struct standby_sweep sweep = {.directory = &follower->directory, .stored = follower->stored};
    if (!standby_exclude_pins(&follower->directory))
        return;
    for (uint32_t i = 0; i < follower->target->log_count; i++) {
        const struct standby_log *log = &follower->target->logs[i];
        struct follow_copy *copy = &follower->copies[i];
        if (copy->needs_sweep)
            copy->needs_sweep =
                !standby_sweep_log(&sweep, log->row.log_id, copy->start_pos, log->end_pos);
    }
    if (follower->needs_sweep)
        follower->needs_sweep = !standby_sweep_others(&sweep, follower->target);
    standby_unpin(&follower->directory);
}

static void space_explain(struct follower *follower)
{
    char stored[32], lacking[32], *line = follower->state.delay;
    uint64_t lacking_bytes = standby_cut_bytes(follower->target);
    for (uint32_t i = 0; i < follower->target->log_count; i++)
        lacking_bytes += follower->target->logs[i].end_pos - follower->copies[i].chain.position;
    size_t length = strlen(line);
    (void)snprintf(line + length, STANDBY_ERROR_BYTES - length,
                   ", or enlarge it. The round needs up to %s more. The stored cut keeps its %s "
                   "until a newer one is whole, even if the main site trims. To give it up "
                   "instead, stop the follower and empty its directory",
                   cli_about_bytes(lacking_bytes, lacking),
                   cli_about_bytes(standby_logs_bytes(follower->stored), stored));
}

/* ---- the round ---- */

static int target_copy(struct follower *follower)
{
    follow_servers_assess(follower);
    follow_sweep(follower); /* what a trim has overtaken makes room first */
    int rc = chains_assess(follower, follow_copy(follower));
    return rc == LEAT_OK ? target_store(follower) : rc;
}

int follow_round(struct follower *follower)
{
    struct standby_cut *cut = NULL;
    follower->state.delay[0] = 0;
    follower->round_until_ns = standby_now_ns() + FOLLOW_ROUND_NS;
    int rc = follow_servers_take(follower, &cut);
    if (rc != LEAT_OK)
        return rc;
    struct standby_link *link = &follower->servers[follower->chosen].link;
    follower->state.delay[0] = 0; /* of a server that another one has stood in for */
    if ((rc = cut_assess(follower, cut)) != LEAT_OK)
        free(cut);
    else if ((rc = follow_aim(follower, cut)) == LEAT_OK)
        rc = target_copy(follower);
    if (rc == LEAT_ENOSPACE && follower->stored)
        space_explain(follower);
    if (link->socket >= 0 &&
        (standby_link_send(link, STANDBY_DONE, &(uint64_t){rc == LEAT_OK}, 8) != LEAT_OK ||
         standby_link_flush(link) != LEAT_OK))
        standby_link_close(link);
    if (rc == FOLLOW_UNCHANGED)
        follow_servers_next(follower);
    if (rc != LEAT_OK)
        return rc;
    follower->state.delay[0] = 0;
    follow_servers_assess(follower);
    follow_sweep(follower);
    return LEAT_OK;
}
