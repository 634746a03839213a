/* SPDX-License-Identifier: Apache-2.0
 *
 * See tier_private.h. A sweep deletes an object only if three things hold (TS3): a note of the
 * present epoch gives it to a log, a note older than the delay says that the log had given it up,
 * and the cluster still says so. A log's leader sweeps it, and the leader of log 0 the deleted
 * ones. If the node confirms a log's deletion, its notes of every epoch count, without their ends.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "tier/tier_private.h"

#define LISTED_ENOUGH 1

struct sweep {
    struct leat_tier *tier;
    uint64_t now_ns, delay_ns;
    struct tier_note *notes; /* by log */
    size_t count, room;
};

/* The notes of one log. */
struct group {
    const struct sweep *sweep;
    struct tier_note log; /* only its uuid and log_id */
    const struct tier_note *begin, *end;
    bool is_deleted; /* for certain, and not just absent after a rollback */
};

/* ---- notes ---- */

/* A name that this release would not write is left alone. */
static int note_visit(void *target, const char *name, uint64_t bytes)
{
    struct sweep *sweep = target;
    struct tier_note note = {0};
    char uuid[LEAT_UUID_TEXT_BYTES], again[TIER_NAME_BYTES];
    const char *last = strrchr(name, '/');
    if (bytes != 0 || !last ||
        sscanf(last, "/%36[^.].%" SCNx32 ".%" SCNx64 ".%" SCNx64 ".%" SCNx64, uuid, &note.log_id,
               &note.history, &note.end_pos, &note.stamp) != 5 ||
        leat_uuid_parse(uuid, &note.uuid) != LEAT_OK)
        return LEAT_OK;
    (void)tier_note_name(sweep->tier, &note, again);
    if (strcmp(name, again) != 0)
        return LEAT_OK;
    if (sweep->count == sweep->room) {
        struct tier_note *notes = realloc(sweep->notes, 2 * sweep->room * sizeof(*notes));
        if (!notes)
            return LEAT_ENOMEM;
        sweep->notes = notes;
        sweep->room *= 2;
    }
    LEAT_ASSERT(sweep->count < sweep->room);
    sweep->notes[sweep->count++] = note;
    return LEAT_OK;
}

static int by_log(const void *a, const void *b)
{
    const struct tier_note *first = a, *second = b;
    if (first->log_id != second->log_id)
        return first->log_id < second->log_id ? -1 : 1;
    return memcmp(&first->uuid, &second->uuid, sizeof(first->uuid));
}

static int notes_list(struct sweep *sweep)
{
    const struct leat_store *store = &sweep->tier->store;
    char prefix[TIER_NAME_BYTES];
    prefix[tier_note_name(sweep->tier, &(struct tier_note){0}, prefix)] = 0;
    sweep->room = 16;
    sweep->notes = malloc(sweep->room * sizeof(sweep->notes[0]));
    int rc = sweep->notes ? store->list(store->context, prefix, note_visit, sweep) : LEAT_ENOMEM;
    if (rc == LEAT_OK)
        qsort(sweep->notes, sweep->count, sizeof(sweep->notes[0]), by_log);
    return rc;
}

/* `from` is not behind the log's notes. */
static struct group group_of(const struct sweep *sweep, const struct tier_note *from,
                             const struct leat_uuid *uuid, uint32_t log_id)
{
    struct group group = {sweep, {.uuid = *uuid, .log_id = log_id}, from, from, false};
    for (; group.end < sweep->notes + sweep->count && by_log(group.end, &group.log) <= 0;
         group.end++)
        group.begin += by_log(group.end, &group.log) < 0;
    return group;
}

static int note_remove(const struct leat_tier *tier, const struct tier_note *note)
{
    char name[TIER_NAME_BYTES];
    (void)tier_note_name(tier, note, name);
    return tier->store.remove(tier->store.context, name);
}

static bool note_is_claim(const struct group *group, const struct tier_note *note)
{
    return note->history != 0 && note->stamp == tier_epoch(group->sweep->tier);
}

/* A claim with an end replaces one without. */
static uint64_t claimed_end(const struct group *group, uint64_t history)
{
    uint64_t end_pos = TIER_NO_END;
    for (const struct tier_note *note = group->begin; note < group->end; note++) {
        if (note->history == history && note_is_claim(group, note) &&
            note->end_pos != TIER_NO_END && (end_pos == TIER_NO_END || note->end_pos > end_pos))
            end_pos = note->end_pos;
    }
    return end_pos;
}

/* ---- objects ---- */

struct walk {
    struct leat_tier *tier;
    uint64_t begin_pos, end_pos;
    uint64_t segment_bytes; /* 0: the objects in the range are deleted, else counted */
    uint64_t count;
    uint64_t gapless_begin_pos, gapless_end_pos; /* of the last objects without a gap */
    size_t prefix_length;
};

static int object_visit(void *target, const char *name, uint64_t bytes)
{
    struct walk *walk = target;
    const char *number = name + walk->prefix_length;
    uint64_t base_pos = strtoull(number, NULL, 10);
    if (strlen(number) != 20 || strspn(number, "0123456789") != 20 || base_pos < walk->begin_pos)
        return LEAT_OK;
    if (base_pos >= walk->end_pos)
        return LISTED_ENOUGH;
    if (walk->segment_bytes != 0) {
        if (bytes != walk->segment_bytes || base_pos % bytes != 0)
            return LEAT_OK;
        walk->count++;
        if (base_pos != walk->gapless_end_pos)
            walk->gapless_begin_pos = base_pos;
        walk->gapless_end_pos = base_pos + bytes;
        return LEAT_OK;
    }
    int rc = walk->tier->store.remove(walk->tier->store.context, name);
    walk->tier->report.segments += rc == LEAT_OK;
    walk->tier->report.bytes += rc == LEAT_OK ? bytes : 0;
    return rc;
}

static int objects_walk(struct walk *walk, const struct leat_uuid *log, uint64_t history)
{
    const struct leat_store *store = &walk->tier->store;
    char prefix[TIER_NAME_BYTES];
    walk->prefix_length = tier_object_name(walk->tier, log, history, 0, prefix);
    prefix[walk->prefix_length] = 0;
    int rc = walk->begin_pos < walk->end_pos
                 ? store->list(store->context, prefix, object_visit, walk)
                 : LEAT_OK;
    return rc == LISTED_ENOUGH ? LEAT_OK : rc;
}

/* ---- one log ---- */

static int group_delete_below(const struct group *group, uint64_t position)
{
    int rc = LEAT_OK;
    for (const struct tier_note *note = group->begin; note < group->end && rc == LEAT_OK; note++) {
        LEAT_ASSERT(by_log(note, &group->log) == 0); /* never another log's objects */
        uint64_t end_pos = group->is_deleted ? TIER_NO_END : claimed_end(group, note->history);
        struct walk walk = {.tier = group->sweep->tier,
                            .end_pos = end_pos < position ? end_pos : position};
        if (group->is_deleted ? note->history != 0
                              : note_is_claim(group, note) && note->end_pos == end_pos)
            rc = objects_walk(&walk, &note->uuid, note->history);
    }
    return rc;
}

/* The claims without an end go first: left alone, they would cover abandoned objects. */
static int group_forget(const struct group *group)
{
    int rc = LEAT_OK;
    for (unsigned pass = 0; pass < 3; pass++) {
        for (const struct tier_note *note = group->begin; note < group->end && rc == LEAT_OK;
             note++) {
            if (pass == (note->history == 0 ? 2u : note->end_pos != TIER_NO_END))
                rc = note_remove(group->sweep->tier, note);
        }
    }
    return rc;
}

/* The log needs nothing below dead_pos. A note above that is from before a rollback. */
static int group_sweep(const struct group *group, uint64_t dead_pos)
{
    const struct sweep *sweep = group->sweep;
    uint64_t noted_pos = 0, ripe_pos = 0;
    for (const struct tier_note *note = group->begin; note < group->end; note++) {
        if (note->history != 0 || note->end_pos > dead_pos)
            continue;
        noted_pos = note->end_pos > noted_pos ? note->end_pos : noted_pos;
        if (note->stamp <= sweep->now_ns && sweep->now_ns - note->stamp >= sweep->delay_ns &&
            note->end_pos > ripe_pos)
            ripe_pos = note->end_pos;
    }
    /* Delete only objects whose trim was noted at least the delay ago (TS3). */
    LEAT_ASSERT(ripe_pos <= noted_pos && noted_pos <= dead_pos);
    int rc = group_delete_below(group, ripe_pos);
    if (rc == LEAT_OK && ripe_pos == TIER_NO_END)
        return group_forget(group);
    if (rc == LEAT_OK && noted_pos < dead_pos)
        rc = tier_note_put(sweep->tier, &(struct tier_note){group->log.uuid, group->log.log_id, 0,
                                                            dead_pos, sweep->now_ns});
    for (const struct tier_note *note = group->begin; note < group->end && rc == LEAT_OK; note++) {
        if (note->history == 0 && (note->end_pos < ripe_pos || note->end_pos > dead_pos))
            rc = note_remove(sweep->tier, note);
    }
    return rc;
}

/* Returns how many claims it has written. Those with an end come first. */
static int log_claim(const struct tier_log *log, const struct group *group)
{
    struct tier_note claims[LEAT_TIER_RANGES + 1];
    int count = 0;
    for (unsigned i = tier_claims(log, claims); i-- > 0 && log->state.tier.range_count > 0;) {
        const struct tier_note *note = group->begin;
        while (note < group->end &&
               !(note_is_claim(group, note) && note->history == claims[i].history &&
                 note->end_pos == claims[i].end_pos))
            note++;
        int rc = note == group->end ? tier_note_put(log->tier, &claims[i]) : LEAT_OK;
        if (rc != LEAT_OK)
            return rc;
        count += note == group->end;
    }
    return count;
}

static int log_count_lost(const struct tier_log *log, uint64_t *ret_lost, uint64_t *ret_end_pos)
{
    const struct leat_tier_state *state = &log->state;
    uint64_t lost = 0, lost_end_pos = 0;
    for (uint32_t i = 0; i < state->tier.range_count; i++) {
        const struct leat_tier_range *range = &state->tier.ranges[i];
        struct walk walk = {.tier = log->tier,
                            .begin_pos = range->begin_pos > state->trim_pos ? range->begin_pos
                                                                            : state->trim_pos,
                            .end_pos = leat_tier_range_end(&state->tier, i),
                            .segment_bytes = state->shape.segment_bytes};
        int rc = objects_walk(&walk, &log->label.uuid, range->history);
        if (rc != LEAT_OK)
            return rc;
        if (walk.begin_pos + walk.count * walk.segment_bytes >= walk.end_pos)
            continue;
        lost += (walk.end_pos - walk.begin_pos) / walk.segment_bytes - walk.count;
        lost_end_pos = walk.gapless_end_pos == walk.end_pos ? walk.gapless_begin_pos : walk.end_pos;
    }
    *ret_lost = lost;
    *ret_end_pos = lost_end_pos;
    return LEAT_OK;
}

/* TS5: checks the objects below end_pos whose segments a replica has. False: none is whole. */
static bool log_repair(const struct tier_log *log, uint64_t end_pos)
{
    const struct leat_tier_state *state = &log->state;
    uint64_t at = end_pos, step = state->shape.segment_bytes;
    while (at > state->trim_pos && at > state->tier.local_start_pos &&
           tier_object_check(log, leat_tier_history(&state->tier, at - step), at - step) == LEAT_OK)
        at -= step;
    tier_buffer_free(log->tier);
    return at < end_pos;
}

static int log_audit(struct tier_log *log)
{
    uint64_t lost = 0, lost_end_pos = 0;
    int rc = log_count_lost(log, &lost, &lost_end_pos);
    if (rc == LEAT_OK && log_repair(log, lost_end_pos))
        rc = log_count_lost(log, &lost, &lost_end_pos);
    if (rc == LEAT_OK)
        rc = tier_ask(log,
                      (struct leat_tier_request){.operation = LEAT_TIER_AUDITED, .value = lost});
    if (rc == LEAT_OK && lost != 0) {
        log->tier->report.lost_segments += lost;
        tier_warn(log->tier,
                  "log %" PRIu32 ": the store has lost %" PRIu64
                  " of its segments; the last of them ends at position %" PRIu64,
                  log->id, lost, lost_end_pos);
    }
    return rc;
}

/* A claim would make another store pass for the log's own. */
static int log_sweep(struct tier_log *log, const struct group *group)
{
    int rc = group->begin == group->end ? tier_store_check(log) : LEAT_OK;
    if (rc == LEAT_ENOTFOUND)
        return log_audit(log);
    if (rc == LEAT_OK && (rc = log_claim(log, group)) == 0) /* else its notes are outdated */
        rc = group_sweep(group, log->state.trim_pos);
    return rc >= 0 ? log_audit(log) : rc;
}

/* ---- all logs ---- */

static int sweep_led(const struct sweep *sweep)
{
    const struct client_catalogue *catalogue = &sweep->tier->catalogue;
    struct group group = {.end = sweep->notes};
    for (uint32_t row = 0; row < catalogue->count; row++) {
        struct tier_log log;
        if (!(catalogue->rows[row].flags & LEAT_ROW_TIERED))
            continue;
        int rc = tier_log_open(sweep->tier, row, &log);
        sweep->tier->report.logs += rc == LEAT_OK;
        group = group_of(sweep, group.end, &log.label.uuid, log.id);
        if (rc == LEAT_OK)
            rc = log_sweep(&log, &group);
        if (rc != LEAT_OK && rc != LEAT_ENOTLEADER)
            return rc;
    }
    return LEAT_OK;
}

/* A log whose id was never given, or is another log's, was lost in a rollback and not deleted. */
static int sweep_deleted(const struct sweep *sweep, struct tier_log *first)
{
    const uint64_t last_log_id = first->state.last_log_id;
    const struct client_catalogue *catalogue = &sweep->tier->catalogue;
    struct group group = {.end = sweep->notes};
    uint32_t row = 0;
    int rc = LEAT_OK;
    while (rc == LEAT_OK && group.end < sweep->notes + sweep->count) {
        group = group_of(sweep, group.end, &group.end->uuid, group.end->log_id);
        while (row + 1 < catalogue->count && catalogue->rows[row].log_id < group.log.log_id)
            row++;
        if (catalogue->rows[row].log_id == group.log.log_id || group.log.log_id > last_log_id)
            continue;
        rc = tier_ask(first, (struct leat_tier_request){.operation = LEAT_TIER_STATE,
                                                        .value = group.log.log_id});
        group.is_deleted = leat_uuid_equal(&first->state.deleted, &group.log.uuid);
        if (rc == LEAT_OK)
            rc = group_sweep(&group, TIER_NO_END);
    }
    return rc == LEAT_ENOTLEADER ? LEAT_OK : rc;
}

int leat_tier_sweep(struct leat_tier *tier, uint64_t delay_ns, struct leat_tier_report *report)
{
    struct sweep sweep = {.tier = tier, .delay_ns = delay_ns};
    struct tier_log first;
    int rc = tier_begin(tier, &first);
    if (rc == LEAT_OK)
        rc = notes_list(&sweep);
    if (rc == LEAT_OK) /* after the listing, so the catalogue knows every log that has a note */
        rc = leat_logs_sync(tier->socket);
    if (rc == LEAT_OK)
        rc = tier_catalogue_refresh(tier);
    sweep.now_ns = first.state.time_ns;
    if (rc == LEAT_OK && sweep.now_ns == 0)
        rc = LEAT_EAGAIN;
    if (rc == LEAT_OK)
        rc = sweep_led(&sweep);
    if (rc == LEAT_OK && first.state.leads)
        rc = sweep_deleted(&sweep, &first);
    free(sweep.notes);
    return tier_end(tier, report, rc);
}
