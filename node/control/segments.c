/* SPDX-License-Identifier: Apache-2.0
 *
 * See segments.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <sys/mman.h>

#include "base/assert.h"
#include "control_private.h"
#include "storage/blocks.h"

#define SLICE_BYTES     (4u << 20)
#define AHEAD_SEGMENTS  3u
#define LOOK_NS         500000u
#define RETRY_NS        20000000u /* doubles with each failure */
#define RETRY_DOUBLINGS 5u
#define CORRUPTIONS_MAX 6u /* downloads that do not verify, until the object counts as damaged */
#define LOST_NS         3000000000u /* readers are told so, and then it is tried again */
#define LATE_NS         5000000000u
#define WARN_NS         10000000000u

static void warn(struct node_control *control, const struct cached_segment *entry, const char *what)
{
    char line[320];
    if (control->segments.warned_ns != 0 && control->now_ns - control->segments.warned_ns < WARN_NS)
        return;
    control->segments.warned_ns = control->now_ns;
    (void)snprintf(line, sizeof(line), "log %" PRIu32 ": the segment at %" PRIu64 " %s",
                   entry->log_id, entry->check.base_pos, what);
    control_warn(control, line);
}

/* ---- readers ---- */

static struct cached_segment *find(struct segment_cache *cache, const struct node_remote *remote,
                                   uint64_t position, bool is_head)
{
    struct cached_segment *found = NULL;
    for (uint32_t i = 0; i < cache->high; i++) {
        struct cached_segment *entry = &cache->entries[i];
        if (entry->state != CACHED_FREE && position >= entry->check.base_pos &&
            position < entry->check.end_pos && (is_head || !entry->is_head) &&
            leat_uuid_equal(&entry->copy, &remote->copy) &&
            (!found || entry->state == CACHED_READY))
            found = entry;
    }
    return found;
}

/* NULL: the table has no place. */
static struct cached_segment *want(struct node_control *control, const struct node_command *command,
                                   uint64_t position, bool is_ahead)
{
    const struct node_remote *remote = &command->remote;
    uint64_t base_pos = leat_segment_base(&remote->shape, position);
    bool is_head = command->node_id == LEAT_CONTROL_HEAD && position == base_pos;
    uint64_t end_pos =
        min_u64(remote->committed_pos,
                base_pos + (is_head ? LEAT_SEGMENT_HEAD_BYTES : remote->shape.segment_bytes));
    struct cached_segment *entry = find(&control->segments, remote, position, is_head);
    if (!entry)
        entry = cached_add(
            &control->segments,
            &(struct cached_segment){
                .state = CACHED_WANTED,
                .log_id = command->log_id,
                .copy = remote->copy,
                .check = {.shape = remote->shape, .base_pos = base_pos, .end_pos = end_pos},
                .is_head = is_head,
                .is_ahead = is_ahead,
                .began_ns = control->now_ns,
                .used_ns = control->now_ns});
    if (!entry)
        return NULL;
    entry->used_ns = control->now_ns;
    entry->is_ahead &= is_ahead;
    entry->history = leat_tier_history(&remote->tier, base_pos);
    entry->is_on_replicas = base_pos >= remote->tier.local_start_pos || entry->history == 0;
    return entry;
}

/* For a reader that has come from the segment before. */
static void want_ahead(struct node_control *control, const struct node_command *command)
{
    const struct node_remote *remote = &command->remote;
    uint64_t step = remote->shape.segment_bytes, position = command->position;
    if (command->node_id == LEAT_CONTROL_HEAD || position == 0 || position % step != 0 ||
        !find(&control->segments, remote, position - 1, false))
        return;
    for (uint64_t i = 1; i <= AHEAD_SEGMENTS && (i + 1) * step <= control->segments.bytes_max;
         i++) {
        if (position + i * step < remote->local_pos &&
            position + (i + 1) * step <= remote->committed_pos)
            (void)want(control, command, position + i * step, true);
    }
}

bool segments_answer(struct node_control *control, struct control_connection *connection)
{
    struct node_command *command = &connection->command;
    struct cached_segment *entry = want(control, command, command->position, false);
    bool is_answered = entry && (entry->state == CACHED_READY || entry->state == CACHED_LOST);
    if (is_answered && entry->state == CACHED_LOST) {
        command->error = LEAT_ECORRUPT;
    } else if (is_answered && (command->descriptor = cached_give(entry)) >= 0) {
        command->error = LEAT_OK;
        command->ret_position = entry->check.base_pos;
        command->ret_offset = entry->check.chain.position;
    }
    /* A backup's reader never skips: it learns of the trim, and takes a new cut (BK2). */
    if (entry && entry->retry_ns == UINT64_MAX && command->reads_held) {
        command->error = LEAT_ETRIMMED;
        cached_drop(&control->segments, entry);
        return true;
    }
    want_ahead(control, command);
    return is_answered || control->stopping ||
           control->now_ns - connection->heard_ns >= SEGMENTS_HOLD_NS;
}

/* ---- failures ---- */

static void retry(struct node_control *control, struct cached_segment *entry)
{
    cached_deallocate(&control->segments, entry);
    entry->check.chain = (struct leat_chain){0};
    entry->state = CACHED_WANTED;
    entry->retry_ns =
        control->now_ns + ((uint64_t)RETRY_NS << min_u64(entry->failures++, RETRY_DOUBLINGS));
}

/* TS3: readers get LEAT_ECORRUPT, unless the other source may still have it. */
static void lose(struct node_control *control, struct cached_segment *entry, const char *what)
{
    retry(control, entry);
    entry->bad = 0;
    if (entry->is_on_replicas && entry->history != 0 &&
        (entry->failures < 2 * CORRUPTIONS_MAX || !entry->replicas_lack_it))
        return;
    entry->state = CACHED_LOST;
    entry->retry_ns = control->now_ns + LOST_NS;
    control->segments.lost_count++;
    warn(control, entry, what);
}

/* Verifies the next slice of a segment's chain, before any reader gets the segment (TC4). */
static void check_slice(struct node_control *control, struct cached_segment *entry)
{
    struct leat_segment_check *check = &entry->check;
    struct segment_cache *cache = &control->segments;
    uint64_t until_pos =
        max_u64(check->chain.position, check->base_pos) + (entry->is_head ? 1 : SLICE_BYTES);
    LEAT_ASSERT(entry->state == CACHED_CHECKING && check->bytes);
    if (!leat_segment_check_to(check, until_pos)) {
        cache->rejected_count++;
        entry->bad |= entry->is_from_store ? 0 : UINT64_C(1) << entry->source;
        if (entry->is_from_store && ++entry->corruptions >= CORRUPTIONS_MAX)
            lose(control, entry, "is damaged in the object store");
        else
            retry(control, entry);
    } else if (entry->is_head || check->chain.position == check->end_pos) {
        entry->state = CACHED_READY;
        entry->used_ns = control->now_ns;
        *(entry->is_from_store ? &cache->supplied_count : &cache->fetched_count) += 1;
    }
}

/* ---- the sources ---- */

static bool keeper_is_free(const struct node_control *control)
{
    for (uint32_t i = 0; i < control->connections_high; i++) {
        if (control->connections[i].awaits_order && control->connections[i].state == CONTROL_IDLE)
            return true;
    }
    return false;
}

/* The store takes turns with replicas that have failed. They keep its turn if no keeper is free. */
static bool is_turn_of(const struct node_control *control, const struct cached_segment *entry,
                       bool is_store)
{
    bool is_stores = entry->history != 0 && (!entry->is_on_replicas || entry->failures % 2 == 1);
    return is_store ? is_stores : entry->is_on_replicas && !(is_stores && keeper_is_free(control));
}

/* The entry that has waited longest, with its memory; read-ahead comes last. */
static struct cached_segment *next_wanted(struct node_control *control, bool is_from_store)
{
    struct segment_cache *cache = &control->segments;
    struct cached_segment *best = NULL;
    for (uint32_t i = 0; i < cache->high && !control->stopping; i++) {
        struct cached_segment *entry = &cache->entries[i];
        if (entry->state != CACHED_WANTED || control->now_ns < entry->retry_ns ||
            !is_turn_of(control, entry, is_from_store))
            continue;
        if (!best ||
            (entry->is_ahead != best->is_ahead ? best->is_ahead
                                               : max_u64(entry->began_ns, entry->retry_ns) <
                                                     max_u64(best->began_ns, best->retry_ns)))
            best = entry;
    }
    if (!best || !cached_allocate(cache, best, control->now_ns))
        return NULL;
    best->is_from_store = is_from_store;
    best->state = is_from_store ? CACHED_SUPPLYING : CACHED_PREPARING;
    return best;
}

int segments_order(struct node_control *control, struct control_connection *connection,
                   struct leat_tier_order *ret_order)
{
    struct cached_segment *entry = connection->supplies = next_wanted(control, true);
    if (!entry)
        return -1;
    *ret_order = (struct leat_tier_order){control->config->cluster, entry->log_id, entry->history,
                                          entry->check.base_pos, cached_bytes(entry)};
    return entry->descriptor;
}

void segments_supplied(struct node_control *control, struct control_connection *connection,
                       int result)
{
    struct cached_segment *entry = connection->supplies;
    connection->supplies = NULL;
    if (!entry)
        return;
    LEAT_ASSERT(entry->state == CACHED_SUPPLYING);
    if (result == LEAT_OK ||
        result == LEAT_ECORRUPT) /* an object that is too short fails the check */
        entry->state = CACHED_CHECKING;
    else if (result == LEAT_ENOTFOUND)
        lose(control, entry, "is missing in the object store");
    else
        retry(control, entry);
}

/* The worker is to take no page fault. */
static void fetch_prepare(struct node_control *control, struct segment_fetch *fetch)
{
    struct cached_segment *entry = fetch->entry;
    uint8_t *bytes = (uint8_t *)entry->check.bytes;
    uint64_t slice_bytes = min_u64(SLICE_BYTES, cached_bytes(entry) - entry->prepared_bytes);
    (void)madvise(bytes + entry->prepared_bytes, slice_bytes, MADV_POPULATE_WRITE);
    LEAT_ASSERT(entry->state == CACHED_PREPARING && entry->prepared_bytes <= cached_bytes(entry));
    entry->prepared_bytes += slice_bytes;
    if (entry->prepared_bytes < cached_bytes(entry))
        return;
    fetch->command = (struct node_command){.kind = NODE_COMMAND_FETCH,
                                           .log_id = entry->log_id,
                                           .fetch = {.copy = entry->copy,
                                                     .base_pos = entry->check.base_pos,
                                                     .end_pos = entry->check.end_pos,
                                                     .bytes = bytes,
                                                     .bad = entry->bad}};
    entry->state = CACHED_FETCHING;
    if (node_commands_push(control->queues[entry->log_id % control->config->worker_count],
                           &fetch->command))
        return;
    fetch->entry = NULL;
    retry(control, entry);
}

static void fetch_end(struct node_control *control, struct segment_fetch *fetch)
{
    struct cached_segment *entry = fetch->entry;
    int error = fetch->command.error;
    fetch->entry = NULL;
    entry->source = fetch->command.fetch.source;
    entry->bad = error == LEAT_OK ? fetch->command.fetch.bad : 0; /* they may be repaired by then */
    entry->replicas_lack_it = error == LEAT_ECORRUPT || error == LEAT_ENOTFOUND;
    if (error == LEAT_OK)
        entry->state = CACHED_CHECKING;
    else if (error == LEAT_ECORRUPT)
        lose(control, entry, "is damaged on every replica");
    else
        retry(control, entry);
    if (error == LEAT_ETRIMMED || error == LEAT_ENOLOG)
        entry->retry_ns = UINT64_MAX; /* the worker answers its readers from now on */
}

static void fetch_tick(struct node_control *control, struct segment_fetch *fetch)
{
    if (fetch->entry && fetch->entry->state == CACHED_FETCHING &&
        atomic_load_explicit(&fetch->command.done, memory_order_acquire))
        fetch_end(control, fetch);
    if (!fetch->entry)
        fetch->entry = next_wanted(control, false);
    if (fetch->entry && fetch->entry->state == CACHED_PREPARING)
        fetch_prepare(control, fetch);
}

/* Returns how long the entry can wait for its next look. */
static uint64_t entry_tick(struct node_control *control, struct cached_segment *entry)
{
    switch (entry->state) {
    case CACHED_CHECKING:
        check_slice(control, entry);
        return 0;
    case CACHED_PREPARING:
        return 0;
    case CACHED_FETCHING:
        return LOOK_NS;
    case CACHED_FREE:
    case CACHED_SUPPLYING:
        return UINT64_MAX;
    default:
        break;
    }
    if (control->stopping || cached_has_expired(entry, control->now_ns))
        cached_drop(&control->segments, entry);
    if (entry->state != CACHED_WANTED || entry->retry_ns == UINT64_MAX)
        return UINT64_MAX;
    if (!entry->is_ahead && entry->used_ns - entry->began_ns > LATE_NS)
        warn(control, entry,
             entry->is_on_replicas ? "is wanted by a reader, and no replica sends it"
                                   : "is wanted by a reader, and does not come from the object "
                                     "store: does leat-keeper run on this host, with --store?");
    return RETRY_NS;
}

void segments_describe(const struct node_control *control, char *text, size_t text_bytes)
{
    const struct segment_cache *cache = &control->segments;
    unsigned keepers = 0;
    for (uint32_t i = 0; i < control->connections_high; i++)
        keepers += control->connections[i].is_keeper;
    (void)snprintf(text, text_bytes,
                   "{\"bytes\":%" PRIu64 ",\"limit\":%" PRIu64 ",\"from_replicas\":%" PRIu64
                   ",\"from_store\":%" PRIu64 ",\"rejected\":%" PRIu64 ",\"lost\":%" PRIu64
                   ",\"keepers\":%u}",
                   cache->bytes, cache->bytes_max, cache->fetched_count, cache->supplied_count,
                   cache->rejected_count, cache->lost_count, keepers);
}

void segments_tick(struct node_control *control)
{
    struct segment_cache *cache = &control->segments;
    cache->wait_ns = UINT64_MAX;
    for (unsigned i = 0; i < SEGMENTS_FETCHES; i++)
        fetch_tick(control, &cache->fetches[i]);
    for (uint32_t i = 0; i < cache->high; i++)
        cache->wait_ns = min_u64(cache->wait_ns, entry_tick(control, &cache->entries[i]));
    while (cache->high > 0 && cache->entries[cache->high - 1].state == CACHED_FREE)
        cache->high--;
}
