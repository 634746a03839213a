/* SPDX-License-Identifier: Apache-2.0
 *
 * See catalogue.h. Tests: tests/node/test_catalogue.c.
 */
#include "catalogue.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/text/parse.h"
#include "base/layout/small_arenas.h"
#include "base/local/tier_control.h"
#include "tally.h"
#include "base/compare.h"

#define ENTRY_BYTES_UNASKED (1u << 20) /* at most, of a log whose creator does not say */

static bool row_exists(const struct leat_catalogue_row *row)
{
    return (row->flags & LEAT_CATALOGUE_DELETED) == 0;
}

/* The place of the first row whose id is not below. */
static uint32_t row_place(const struct node_catalogue *catalogue, uint32_t log_id)
{
    uint32_t low = 0, high = catalogue->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (catalogue->rows[middle].log_id < log_id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct leat_catalogue_row *catalogue_find(const struct node_catalogue *catalogue,
                                                uint32_t log_id)
{
    uint32_t place = row_place(catalogue, log_id);
    const struct leat_catalogue_row *row = &catalogue->rows[place];
    return place < catalogue->count && row->log_id == log_id && row_exists(row) ? row : NULL;
}

const struct leat_catalogue_row *catalogue_find_name(const struct node_catalogue *catalogue,
                                                     const char *name)
{
    for (uint32_t i = 0; i < catalogue->count; i++) {
        if (row_exists(&catalogue->rows[i]) &&
            strncmp(catalogue->rows[i].name, name, LEAT_CATALOGUE_NAME_BYTES) == 0)
            return &catalogue->rows[i];
    }
    return NULL;
}

void catalogue_load(struct node_catalogue *catalogue, const struct leat_catalogue_row *rows,
                    uint32_t count)
{
    LEAT_ASSERT(count <= LEAT_LOGS_MAX);
    catalogue->count = count;
    catalogue->title_count = 0;
    memcpy(catalogue->rows, rows, count * sizeof(*rows));
}

void catalogue_load_nodes(struct node_catalogue *catalogue, const struct leat_base *base)
{
    size_t placements_bytes = catalogue->count * sizeof(catalogue->placements[0]);
    catalogue->feature_level = base->nodes ? base->head->feature_level : 0;
    catalogue->last_node_id = base->nodes ? base->head->last_node_id : 0;
    if (!base->nodes) {
        memset(catalogue->nodes, 0, sizeof(catalogue->nodes));
        memset(catalogue->placements, 0, placements_bytes);
        return;
    }
    memcpy(catalogue->nodes, base->nodes, sizeof(catalogue->nodes));
    memcpy(catalogue->placements, base->placements, placements_bytes);
}

bool catalogue_copy_rows(struct node_catalogue *to, const struct node_catalogue *from,
                         uint32_t first, uint32_t end)
{
    size_t rows = least(end, from->count) - least(first, from->count);
    size_t titles = least(end, from->title_count) - least(first, from->title_count);
    if (first == 0)
        memcpy(to, from, offsetof(struct node_catalogue, rows));
    memcpy(to->rows + first, from->rows + first, rows * sizeof(from->rows[0]));
    memcpy(to->placements + first, from->placements + first, rows * sizeof(from->placements[0]));
    to->title_count = from->title_count;
    if (catalogue_has_labels(from)) {
        memcpy(to->labels + first, from->labels + first, rows * sizeof(from->labels[0]));
        memcpy(to->titles + first, from->titles + first, titles * sizeof(from->titles[0]));
    }
    return end >= from->count && end >= from->title_count;
}

void catalogue_copy(struct node_catalogue *to, const struct node_catalogue *from)
{
    (void)catalogue_copy_rows(to, from, 0, LEAT_LOGS_MAX);
}

/* ---- applying ---- */

void catalogue_sweep(struct node_catalogue *catalogue)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < catalogue->count; i++) {
        if (!row_exists(&catalogue->rows[i])) {
            catalogue->placements[i] = (struct leat_placement_row){0};
            if (i + 1 < catalogue->count)
                continue;
        }
        if (kept++ == i)
            continue;
        catalogue->rows[kept - 1] = catalogue->rows[i];
        catalogue->placements[kept - 1] = catalogue->placements[i];
        catalogue->labels[kept - 1] = catalogue->labels[i];
    }
    catalogue->count = kept;
    kept = 0;
    for (uint32_t i = 0; i < catalogue->title_count; i++) {
        if (catalogue_find(catalogue, catalogue->titles[i].log_id) && kept++ != i)
            catalogue->titles[kept - 1] = catalogue->titles[i];
    }
    catalogue->title_count = kept;
}

void catalogue_delete(struct node_catalogue *catalogue, uint32_t index)
{
    catalogue->rows[index].flags |= LEAT_CATALOGUE_DELETED;
    catalogue_sweep(catalogue);
}

/* CT4: a restore marks a log before it appends records that the log had lost. */
void catalogue_configure(struct node_catalogue *catalogue, uint32_t index,
                         const struct leat_catalogue_row *retention, const struct leat_uuid *random)
{
    struct leat_label_row *label = &catalogue->labels[index];
    catalogue->rows[index].retention_bytes = retention->retention_bytes;
    catalogue->rows[index].retention_ns = retention->retention_ns;
    if (!catalogue_has_labels(catalogue))
        return;
    leat_row_take_tier(&catalogue->rows[index], retention->flags);
    label->flags &= (uint16_t)~LEAT_LABEL_SHORTENED;
    if (retention->retention_ns == LEAT_ROW_RESTORING)
        label->history = leat_history_next(random, label->history);
}

int catalogue_add(struct node_catalogue *catalogue, const struct leat_catalogue_row *row,
                  const struct leat_placement_row *placement)
{
    return catalogue_find_name(catalogue, row->name) ? LEAT_ECORRUPT
                                                     : catalogue_append(catalogue, row, placement);
}

int catalogue_append(struct node_catalogue *catalogue, const struct leat_catalogue_row *row,
                     const struct leat_placement_row *placement)
{
    uint32_t last = catalogue->count;
    if (catalogue->count > 0 && row->log_id <= catalogue_last_id(catalogue))
        return LEAT_ECORRUPT;

    if (last > 0 && !row_exists(&catalogue->rows[last - 1]))
        last--; /* the mark has done its duty */
    if (last >= catalogue_logs_max(catalogue))
        return LEAT_ECORRUPT;
    catalogue->rows[last] = *row;
    catalogue->placements[last] = *placement;
    catalogue->count = last + 1;
    return LEAT_OK;
}

static void further_grants_drop(struct node_catalogue *catalogue, uint32_t log_id)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < catalogue->title_count; i++) {
        const struct leat_title_row *title = &catalogue->titles[i];
        if ((title->log_id != log_id || title->name[0] != 0) && kept++ != i)
            catalogue->titles[kept - 1] = *title;
    }
    catalogue->title_count = kept;
}

int catalogue_apply(struct node_catalogue *catalogue, const struct leat_catalogue_payload *payload)
{
    const struct leat_catalogue_row *row = &payload->row;
    static const struct leat_placement_row no_placement;
    if (payload->operation == LEAT_CATALOGUE_CREATE) /* from level 2 on, a CLUSTER frame creates */
        return catalogue->feature_level == 0 ? catalogue_add(catalogue, row, &no_placement)
                                             : LEAT_ECORRUPT;
    if (!catalogue_find(catalogue, row->log_id))
        return LEAT_ECORRUPT;
    uint32_t place = row_place(catalogue, row->log_id);
    switch (payload->operation) {
    case LEAT_CATALOGUE_DELETE:
        catalogue_delete(catalogue, place);
        return LEAT_OK;
    case LEAT_CATALOGUE_CONFIGURE:
        catalogue_configure(catalogue, place, row, &payload->request);
        return LEAT_OK;
    case LEAT_CATALOGUE_ALLOW:
        if (!leat_access_is_legal(&row->access))
            return LEAT_ECORRUPT;
        catalogue->rows[place].access = row->access;
        further_grants_drop(catalogue, row->log_id);
        return LEAT_OK;
    default:
        return LEAT_ECORRUPT;
    }
}

/* ---- judging ---- */

static bool name_is_legal(const char *name)
{
    size_t length = strnlen(name, LEAT_CATALOGUE_NAME_BYTES);
    if (length == 0 || length == LEAT_CATALOGUE_NAME_BYTES)
        return false;
    for (size_t i = 0; i < length; i++) {
        char c = name[i];
        bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        bool other = (c >= '0' && c <= '9') || c == '-' || c == '.' || c == '_';
        if (!letter && (i == 0 || !other))
            return false;
    }
    for (size_t i = length; i < LEAT_CATALOGUE_NAME_BYTES; i++) {
        if (name[i] != 0)
            return false;
    }
    return true;
}

/* The largest entry, the PAD that it may need before it, and a full BASE frame in between have to
 * fit a window. */
static uint64_t entry_bytes_that_fit(uint64_t window)
{
    return window > LEAT_BASE_WINDOW_BYTES ? (window - LEAT_BASE_WINDOW_BYTES) / 2 : 0;
}

/* For sizes that leat_log_sizes_are_legal() refuses: names the first option that is wrong. */
static void explain_sizes(const struct leat_catalogue_row *row, char *why, unsigned why_bytes)
{
    const struct {
        const char *option, *kind, *note;
        uint64_t bytes, low, high;
    } rules[] = {
        {"segment", "a power of two", "", row->segment_bytes, LEAT_SEGMENT_BYTES_MIN,
         LEAT_SEGMENT_BYTES_MAX},
        {"arena", "a power of two", " (at least two segments)", row->arena_bytes,
         2 * row->segment_bytes, LEAT_ARENA_BYTES_MAX},
        {"largest-entry", "a size", " (a quarter of --segment)", row->entry_bytes_max,
         LEAT_ENTRY_BYTES_MIN, row->segment_bytes / 4},
    };
    char given[LEAT_AMOUNT_BYTES], low[LEAT_AMOUNT_BYTES], high[LEAT_AMOUNT_BYTES];
    unsigned i = 0;
    while (i < 2 && rules[i].bytes >= rules[i].low && rules[i].bytes <= rules[i].high &&
           (rules[i].bytes & (rules[i].bytes - 1)) == 0)
        i++;
    snprintf(why, why_bytes, "--%s is %s, expected %s from %s to %s%s", rules[i].option,
             leat_size_text(rules[i].bytes, given), rules[i].kind,
             leat_size_text(rules[i].low, low), leat_size_text(rules[i].high, high), rules[i].note);
}

static void explain_window(const struct leat_catalogue_row *row, uint64_t window_bytes, char *why,
                           unsigned why_bytes)
{
    char given[LEAT_AMOUNT_BYTES], arena_text[LEAT_AMOUNT_BYTES], window_text[LEAT_AMOUNT_BYTES];
    uint64_t needed = 2 * (uint64_t)row->entry_bytes_max + LEAT_BASE_WINDOW_BYTES;
    uint64_t arena = row->arena_bytes;
    while (arena / 4 < needed)
        arena *= 2;
    bool by_arena = arena > row->arena_bytes, by_window = window_bytes < needed;
    snprintf(why, why_bytes,
             "--largest-entry %s is above this log's maximum of %" PRIu64
             " bytes: lower it, or %s%s%s%s%s",
             leat_size_text(row->entry_bytes_max, given),
             entry_bytes_that_fit(least(row->arena_bytes / 4, window_bytes)),
             by_arena ? "use --arena " : "", by_arena ? leat_size_text(arena, arena_text) : "",
             by_arena && by_window ? " and " : "",
             by_window ? "set raft.window on every node to at least " : "",
             by_window ? leat_size_text((needed + 1023) & ~(uint64_t)1023, window_text) : "");
}

static int judge_retention(const struct leat_catalogue_row *row, char *why, unsigned why_bytes)
{
    char given[LEAT_AMOUNT_BYTES], low[LEAT_AMOUNT_BYTES];
    uint64_t local_bytes = leat_row_local_bytes(row);
    bool is_local = local_bytes != 0 && local_bytes < 2 * row->segment_bytes;
    uint64_t bytes = is_local ? local_bytes : row->retention_bytes;
    if (bytes == 0 || bytes >= 2 * row->segment_bytes)
        return LEAT_OK;
    snprintf(why, why_bytes,
             "--%s-bytes %s is below the minimum of %s (two segments); 0 means no limit",
             is_local ? "local" : "retention", leat_size_text(bytes, given),
             leat_size_text(2 * row->segment_bytes, low));
    return LEAT_EINVAL;
}

static int judge_sizes(struct leat_catalogue_row *row, const struct node_catalogue_limits *limits,
                       char *why, unsigned why_bytes)
{
    uint64_t window = least(row->arena_bytes / 4, limits->window_bytes);
    if (row->entry_bytes_max == 0)
        row->entry_bytes_max = (uint32_t)least(least(row->segment_bytes / 4, ENTRY_BYTES_UNASKED),
                                               entry_bytes_that_fit(window) & ~(uint64_t)1023);
    if (!leat_log_sizes_are_legal(row->segment_bytes, row->arena_bytes, row->entry_bytes_max)) {
        explain_sizes(row, why, why_bytes);
        return LEAT_EINVAL;
    }
    if (row->entry_bytes_max > entry_bytes_that_fit(window)) {
        explain_window(row, limits->window_bytes, why, why_bytes);
        return LEAT_EINVAL;
    }
    if (judge_retention(row, why, why_bytes) != LEAT_OK)
        return LEAT_EINVAL;
    if (limits->disk_room_bytes != 0 && 2 * row->segment_bytes > limits->disk_room_bytes) {
        snprintf(why, why_bytes,
                 "a log takes two segments, %" PRIu64 " MiB, and its nodes' disks have %" PRIu64
                 " MiB left: make room, or give it a smaller --segment",
                 2 * row->segment_bytes >> 20, limits->disk_room_bytes >> 20);
        return LEAT_ENOSPACE;
    }
    return LEAT_OK;
}

static int judge_budget(const struct node_catalogue *catalogue,
                        const struct leat_catalogue_row *row,
                        const struct node_catalogue_limits *limits, char *why, unsigned why_bytes)
{
    const struct catalogue_sums sums = catalogue_sums(catalogue, limits);
    uint64_t bytes = sums.memory_bytes, own_bytes = sums.own_arena_bytes + row->arena_bytes;
    uint32_t own = sums.own_count;
    if (sums.count >= catalogue_logs_max(catalogue)) {
        snprintf(why, why_bytes, "the cluster already has the maximum of %u logs", sums.count);
        return LEAT_EBUDGET;
    }
    if (bytes + row->arena_bytes > limits->arena_budget_bytes) {
        snprintf(
            why, why_bytes,
            "the existing arenas use %" PRIu64 " MiB and node %u has %" PRIu64
            " MiB for arenas (memory.budget, or the size of memory.arena_dir): an arena of %" PRIu64
            " MiB does not fit; delete a log or use a smaller --arena",
            bytes >> 20, limits->budget_node, limits->arena_budget_bytes >> 20,
            row->arena_bytes >> 20);
        return LEAT_EBUDGET;
    }
    if (!limits->unlimited && own >= limits->logs_per_user) {
        snprintf(why, why_bytes, "user %u has %u logs, the most that quotas.logs allows",
                 limits->uid, own);
        return LEAT_EQUOTA;
    }
    uint64_t left_bytes = limits->arena_budget_bytes - bytes - row->arena_bytes;
    if (!limits->unlimited && own_bytes > left_bytes) { /* the next user has a share too */
        snprintf(why, why_bytes,
                 "user %u would have arenas of %" PRIu64 " MiB and leave %" PRIu64
                 " MiB of memory.budget free; a user must leave as much as it uses: use a smaller "
                 "--arena",
                 limits->uid, own_bytes >> 20, left_bytes >> 20);
        return LEAT_EQUOTA;
    }
    return LEAT_OK;
}

/* Beside what it keeps, a log has its active segment, the prepared ones, and as many for reuse. */
static uint64_t row_spare_bytes(const struct leat_catalogue_row *row,
                                const struct node_catalogue_limits *limits)
{
    return (1 + 2 * (uint64_t)limits->segments_ahead) * row->segment_bytes;
}

/* Each log of a user is to say how much it keeps, and all their files together fit what the user
 * may have. `known` is the log as it is, NULL for a new one: to keep no more than before is always
 * well. */
static int judge_disk(const struct node_catalogue *catalogue,
                      const struct leat_catalogue_row *known, const struct leat_catalogue_row *row,
                      const struct node_catalogue_limits *limits, char *why, unsigned why_bytes)
{
    uint64_t left_bytes = limits->disk_per_user_bytes, keeps_bytes = row->retention_bytes;
    uint64_t spare_bytes = row_spare_bytes(row, limits);
    uint32_t owner_uid = known ? known->access.owner_uid : limits->uid;
    if (limits->unlimited || limits->disk_per_user_bytes == 0)
        return LEAT_OK;
    for (uint32_t i = 0; i < catalogue->count; i++) {
        const struct leat_catalogue_row *other = &catalogue->rows[i];
        if (!row_exists(other) || other == known || other->access.owner_uid != owner_uid)
            continue;
        left_bytes -= least(other->retention_bytes, left_bytes);
        left_bytes -= least(row_spare_bytes(other, limits), left_bytes);
    }
    uint64_t most_bytes = left_bytes - least(spare_bytes, left_bytes);
    bool kept_all = known && known->retention_bytes == 0;
    bool no_more = known && keeps_bytes <= known->retention_bytes;
    if (kept_all || (keeps_bytes != 0 && (keeps_bytes <= most_bytes || no_more)))
        return LEAT_OK;
    if (most_bytes < 2 * row->segment_bytes)
        snprintf(why, why_bytes,
                 "user %u has %" PRIu64 " MiB of quotas.disk left, and a log needs two segments "
                 "and its spare ones, %" PRIu64 " MiB: delete a log%s",
                 owner_uid, left_bytes >> 20, (2 * row->segment_bytes + spare_bytes) >> 20,
                 known ? " or lower a retention" : ", or use a smaller --segment");
    else
        snprintf(why, why_bytes,
                 "the log needs --retention-bytes of at most %" PRIu64
                 "MiB, which user %u has left of quotas.disk beside its spare segments",
                 most_bytes >> 20, owner_uid);
    return LEAT_EQUOTA;
}

/* CP1: only the keeper trims a compacted partition and its image. */
static int judge_compacted(const struct node_catalogue *catalogue,
                           const struct leat_catalogue_row *known,
                           const struct leat_catalogue_row *row, char *why, unsigned why_bytes)
{
    const struct leat_label_row *label = &catalogue->labels[known - catalogue->rows];
    bool is_compacted = label->role == LEAT_LABEL_IMAGE || (label->role == LEAT_LABEL_PARTITION &&
                                                            (label->flags & LEAT_LABEL_COMPACTED));
    if (!catalogue_has_labels(catalogue) || !is_compacted ||
        (!(row->flags & LEAT_ROW_TIERED) && row->retention_bytes == 0 &&
         (row->retention_ns == 0 || row->retention_ns == LEAT_ROW_RESTORING)))
        return LEAT_OK;
    (void)snprintf(why, why_bytes,
                   "log %u belongs to a compacted topic and cannot have retention or local bytes: "
                   "see leat topic configure",
                   known->log_id);
    return LEAT_EINVAL;
}

static int judge_service(const struct node_catalogue *catalogue,
                         const struct leat_catalogue_row *known,
                         const struct leat_catalogue_row *row, char *why, unsigned why_bytes)
{
    if (!catalogue_is_service(catalogue, (uint32_t)(known - catalogue->rows)) ||
        row->retention_ns == 0 || row->retention_ns == LEAT_ROW_RESTORING)
        return LEAT_OK;
    (void)snprintf(why, why_bytes,
                   "log %u holds the state of a service, and cannot have an age limit: "
                   "the service trims it after each snapshot",
                   known->log_id);
    return LEAT_EINVAL;
}

/* SV12. A forced deletion remains for a log that has lost its quorum. A restore sets the limits. */
static int judge_service_topic(const struct node_catalogue *catalogue,
                               const struct node_catalogue_limits *limits,
                               const struct leat_catalogue_payload *asked, char *why,
                               unsigned why_bytes)
{
    const struct leat_catalogue_row *row = &asked->row;
    const struct leat_catalogue_row *known = catalogue_find(catalogue, row->log_id);
    unsigned flag =
        known ? catalogue_service_flag(catalogue, (uint32_t)(known - catalogue->rows)) : 0;
    if (flag == 0)
        return LEAT_OK;
    if (asked->operation == LEAT_CATALOGUE_DELETE && asked->reserved != LEAT_CATALOGUE_FORCED) {
        (void)snprintf(why, why_bytes, "log %s belongs to a service: see leat service rm",
                       known->name);
        return LEAT_EINVAL;
    }
    bool may_resize = limits->is_for_service || known->retention_ns == LEAT_ROW_RESTORING;
    if (asked->operation != LEAT_CATALOGUE_CONFIGURE || flag == LEAT_LABEL_OUTPUT ||
        row->retention_ns == LEAT_ROW_RESTORING ||
        (row->retention_ns == 0 && (may_resize || row->retention_bytes == known->retention_bytes)))
        return LEAT_OK;
    (void)snprintf(why, why_bytes,
                   "log %s belongs to a service, which sets its retention: see leat service "
                   "configure",
                   known->name);
    return LEAT_EINVAL;
}

int catalogue_validate_access(const struct leat_access *access, char *why, unsigned why_bytes)
{
    if (leat_access_is_legal(access))
        return LEAT_OK;
    snprintf(why, why_bytes,
             "only a user can be granted admin; groups and everyone can be granted read, append "
             "and trim");
    return LEAT_EINVAL;
}

static int judge_create(const struct node_catalogue *catalogue,
                        const struct node_catalogue_limits *limits, uint64_t log_time_ns,
                        struct leat_catalogue_row *row, char *why, unsigned why_bytes)
{
    if (!name_is_legal(row->name)) {
        snprintf(why, why_bytes,
                 "invalid NAME: expected a letter, then letters, digits, '-', '.' or '_', at most "
                 "%u in all",
                 LEAT_CATALOGUE_NAME_BYTES - 1);
        return LEAT_EINVAL;
    }
    if (filter_find_name(limits->filter, catalogue, row->name)) {
        snprintf(why, why_bytes, "there is a log of that name");
        return LEAT_EEXISTS;
    }
    int rc = catalogue_validate_access(&row->access, why, why_bytes);
    if (rc == LEAT_OK)
        rc = judge_sizes(row, limits, why, why_bytes);
    if (rc == LEAT_OK)
        rc = judge_budget(catalogue, row, limits, why, why_bytes);
    if (rc == LEAT_OK)
        rc = judge_disk(catalogue, NULL, row, limits, why, why_bytes);
    if (rc == LEAT_OK && catalogue_last_id(catalogue) == UINT32_MAX)
        rc = LEAT_EBUDGET;
    if (rc != LEAT_OK)
        return rc;
    row->log_id = (catalogue_last_id(catalogue) > 1 ? catalogue_last_id(catalogue) : 1) + 1;
    row->generation = 1;
    row->created_ns = log_time_ns;
    if (!limits->unlimited) /* an operator restores the logs of other users */
        row->access.owner_uid = limits->uid;
    uint32_t asked_flags = row->flags;
    row->flags &=
        LEAT_BASE_ACCEPTS_REPLICATED | (catalogue_has_labels(catalogue) ? LEAT_BASE_SPARSE : 0u);
    if (leat_small_arenas(catalogue->rows, catalogue->count))
        row->flags |= LEAT_BASE_SPARSE;
    leat_row_take_tier(row, catalogue_has_labels(catalogue) ? asked_flags
                                                            : 0); /* of an added partition */
    return LEAT_OK;
}

int catalogue_judge(const struct node_catalogue *catalogue,
                    const struct node_catalogue_limits *limits, uint64_t log_time_ns,
                    struct leat_catalogue_payload *payload, char *why, unsigned why_bytes)
{
    why[0] = 0;
    if (judge_service_topic(catalogue, limits, payload, why, why_bytes) != LEAT_OK)
        return LEAT_EINVAL;
    payload->reserved = 0;
    if (payload->operation == LEAT_CATALOGUE_CREATE)
        return judge_create(catalogue, limits, log_time_ns, &payload->row, why, why_bytes);
    const struct leat_catalogue_row *known = catalogue_find(catalogue, payload->row.log_id);
    if (!known) {
        snprintf(why, why_bytes, "there is no log %u", payload->row.log_id);
        return LEAT_ENOLOG;
    }
    if (!limits->unlimited &&
        !(leat_access_verbs(&known->access, limits->uid, NULL, 0) & LEAT_ACCESS_ADMIN)) {
        snprintf(why, why_bytes, "log %u belongs to user %u", known->log_id,
                 known->access.owner_uid);
        return LEAT_EPERM;
    }
    struct leat_catalogue_row row = *known;
    if (payload->operation == LEAT_CATALOGUE_CONFIGURE) {
        row.retention_bytes = payload->row.retention_bytes;
        row.retention_ns = payload->row.retention_ns;
        leat_row_take_tier(&row, catalogue_has_labels(catalogue) ? payload->row.flags : 0);
    } else if (payload->operation == LEAT_CATALOGUE_ALLOW) {
        row.access = payload->row.access;
        row.access.owner_uid = known->access.owner_uid;
    } else if (payload->operation != LEAT_CATALOGUE_DELETE || row.log_id <= 1) {
        snprintf(why, why_bytes, "logs 0 and 1 are the cluster's own");
        return LEAT_EINVAL;
    }
    if (row.log_id == 0) {
        snprintf(why, why_bytes, "log 0 is the cluster's catalogue and cannot be changed");
        return LEAT_EINVAL;
    }
    int rc = judge_retention(&row, why, why_bytes);
    if (rc == LEAT_OK)
        rc = catalogue_validate_access(&row.access, why, why_bytes);
    if (rc == LEAT_OK && payload->operation == LEAT_CATALOGUE_CONFIGURE)
        rc = judge_compacted(catalogue, known, &row, why, why_bytes);
    if (rc == LEAT_OK && payload->operation == LEAT_CATALOGUE_CONFIGURE)
        rc = judge_service(catalogue, known, &row, why, why_bytes);
    if (rc == LEAT_OK && payload->operation == LEAT_CATALOGUE_CONFIGURE)
        rc = judge_disk(catalogue, known, &row, limits, why, why_bytes);
    if (rc == LEAT_OK)
        payload->row = row;
    return rc;
}
