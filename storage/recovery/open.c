/* SPDX-License-Identifier: Apache-2.0
 *
 * Open and close. The order is the rule: lock (V3), identity, flush (V4), journal, logs, vote
 * slots. Until all of it was accepted nothing is written, not even the lock's signature.
 */
#include "flush_all.h"
#include "rebuild.h"
#include "../segments/store.h"
#include "../write/positions.h"
#include "../state.h"
#include "../disk/files.h"
#include "../segments/segments.h"
#include "../write/write.h"
#include "recovery.h"
#include "../votes/votes.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/system/pages.h"
#include "base/crc.h"
#include "base/system/pages.h"

struct refusal {
    char *error;
    unsigned bytes;
};

/* A node that joins has a higher id than every founder (MB10). Any lower id must be a founder's. */
static bool open_knows_nodes(const struct leat_storage_config *config,
                             const struct leat_identity *identity)
{
    for (uint32_t i = 0; i < config->member_count; i++) {
        uint32_t at = 0;
        while (at < identity->member_count && identity->member_ids[at] < config->member_ids[i])
            at++;
        if (at < identity->member_count && identity->member_ids[at] != config->member_ids[i])
            return false;
    }
    return true;
}

static int open_check_identity(const struct leat_storage *storage, struct refusal refusal)
{
    const struct leat_storage_config *config = &storage->config;
    const struct leat_identity *identity = &storage->identity;
    if (!leat_uuid_is_zero(&config->cluster) &&
        !leat_uuid_equal(&config->cluster, &identity->cluster)) {
        char text[LEAT_UUID_TEXT_BYTES];
        leat_uuid_format(&identity->cluster, text);
        return leat_refuse(refusal.error, refusal.bytes, LEAT_ECLUSTER,
                           "%s belongs to cluster %s: check the configuration", config->directory,
                           text);
    }
    if (config->node_id != 0 && config->node_id != identity->node_id)
        return leat_refuse(refusal.error, refusal.bytes, LEAT_ENODE,
                           "%s belongs to node %u, not %u: check the configuration",
                           config->directory, identity->node_id, config->node_id);
    if (!open_knows_nodes(config, identity))
        return leat_refuse(
            refusal.error, refusal.bytes, LEAT_ECONFIG,
            "%s was formatted for other members than the configuration's nodes: check the "
            "configuration",
            config->directory);
    if (config->worker_count != identity->worker_count || config->worker >= identity->worker_count)
        return leat_refuse(refusal.error, refusal.bytes, LEAT_EWORKERS,
                           "%s was formatted for %u workers, not %u: set worker.count to %u",
                           config->directory, identity->worker_count, config->worker_count,
                           identity->worker_count);
    return LEAT_OK;
}

/* The releases formatted the smallest vote slots beside every journal. */
static void open_capacity(struct leat_storage *storage)
{
    char path[LEAT_PATH_BYTES + 8];
    snprintf(path, sizeof(path), "%s/votes", storage->worker_path);
    uint32_t doublings =
        leat_path_size(path) == 2 * LEAT_VOTE_SLOT_BYTES ? 0 : storage->identity.journal_doublings;
    storage->journal.ring_bytes = leat_journal_bytes(&storage->identity);
    storage->votes.slot_bytes = LEAT_VOTE_SLOT_BYTES << doublings;
    storage->logs_max = LEAT_LOGS_FEW << doublings;
}

static int open_files(struct leat_storage *storage, struct refusal refusal)
{
    char path[LEAT_PATH_BYTES];
    const char *const names[] = {"journal", "votes"};
    int *const fds[] = {&storage->journal_fd, &storage->votes_fd};
    open_capacity(storage);
    const int64_t sizes[] = {storage->journal.ring_bytes, 2 * storage->votes.slot_bytes};

    for (unsigned i = 0; i < 2; i++) {
        int length = snprintf(path, sizeof(path), "%s/%s", storage->worker_path, names[i]);
        LEAT_ASSERT(length > 0 && length < (int)sizeof(path));
        *fds[i] = leat_file_open(path, true);
        if (*fds[i] < 0 && errno == EINVAL)
            return leat_refuse(
                refusal.error, refusal.bytes, LEAT_ESYSTEM,
                "%s does not support O_DIRECT: use a file system that does (ext4, xfs)", path);
        if (*fds[i] < 0 && errno == ENOENT)
            return leat_refuse(refusal.error, refusal.bytes, LEAT_ECORRUPT,
                               "%s is missing: replace the node", path);
        if (*fds[i] < 0)
            return leat_refuse(refusal.error, refusal.bytes, LEAT_ESYSTEM, "cannot open %s: %s",
                               path, strerror(errno));
        if (leat_path_size(path) != sizes[i])
            return leat_refuse(refusal.error, refusal.bytes, LEAT_ECORRUPT,
                               "%s does not have the size it was formatted with: replace the node",
                               path);
        if (leat_path_flush(path) != LEAT_OK)
            return leat_refuse(refusal.error, refusal.bytes, LEAT_ESYSTEM, "cannot flush %s: %s",
                               path, strerror(errno));
    }
    int table[SLOT_COUNT] = {storage->lock_fd, storage->journal_fd, storage->votes_fd};
    storage->disk_choice.io = storage->config.io;
    storage->disk_choice.polling = storage->config.polling;
    if (leat_disk_choose(&storage->disk_choice, table, SLOT_COUNT, &storage->disk) == LEAT_OK)
        return LEAT_OK;
    if (storage->config.polling.is_on)
        return leat_refuse(
            refusal.error, refusal.bytes, LEAT_ESYSTEM,
            "cannot start io_uring's submission thread on core %u: %s: it needs Linux 5.11 and a "
            "core that this process may use; change or remove storage.poll_lcore",
            storage->config.polling.core, strerror(errno));
    if (storage->disk_choice.io == LEAT_DISK_THREADS)
        return leat_refuse(refusal.error, refusal.bytes, LEAT_ESYSTEM,
                           "cannot set up the disk's threads: %s", strerror(errno));
    return leat_refuse(refusal.error, refusal.bytes, LEAT_ESYSTEM,
                       "cannot set up io_uring: %s: set storage.io: threads%s", strerror(errno),
                       errno == EPERM ? ", or set the sysctl kernel.io_uring_disabled to 0 and "
                                        "allow io_uring in any seccomp filter"
                       : errno == ENOSYS
                           ? ", or use Linux 5.6 or later and allow io_uring in any seccomp filter"
                       : errno == ENOMEM ? ", or raise RLIMIT_MEMLOCK"
                                         : "");
}

static int open_journal(struct leat_storage *storage, struct refusal refusal)
{
    struct journal_image *image = &storage->image;
    image->bytes = leat_block_alloc(storage->journal.ring_bytes);
    if (!image->bytes)
        return leat_refuse(refusal.error, refusal.bytes, LEAT_ENOMEM, "out of memory");
    /* all of it is read next: one call instead of a page fault each; old kernels refuse */
    madvise(image->bytes, storage->journal.ring_bytes, MADV_POPULATE_WRITE);
    leat_file_read_around(storage->journal_fd, image->bytes, storage->journal.ring_bytes, 0);
    int rc = journal_scan(image, &storage->identity, refusal.error, refusal.bytes);
    if (rc != LEAT_OK)
        return rc;
    const struct journal_index_row *last = &image->rows[image->row_count - 1];
    storage->incarnation = last->incarnation;
    storage->journal.record_sequence = last->sequence + 1;
    storage->journal.ring_head = last->at + last->record_bytes;
    return LEAT_OK;
}

/* ---- logs ---- */

static void log_init(struct leat_storage *storage, struct log *log,
                     const struct journal_cursor *cursor)
{
    const struct leat_journal_entry *entry = cursor->entry;
    *log = (struct log){
        .state = LOG_LIVE,
        .log_id = entry->log_id,
        .generation = entry->generation,
        .uuid = entry->log,
        .shape = {.salt = leat_frame_salt(&entry->log, entry->generation),
                  .segment_bytes = 1ull << entry->segment_log2},
        .recovery.found = *entry,
        .recovery.newest_link = storage->image.link_count,
        .arena_buffer = LEAT_DISK_NO_BUFFER,
        .recovery.lost_record = storage->image.gap_sequence > cursor->row->sequence,
        .background = {.preparing_fd = -1},
    };
    log_directory_name(log->log_id, log->generation, log->directory);
    char path[LEAT_PATH_BYTES];
    making_path(storage, log, "log", path);
    if (leat_path_size(path) < 0) { /* a crash before it got its name; tidy() gives it */
        making_path(storage, log, "new", path);
        if (leat_path_size(path) >= 0)
            snprintf(log->directory, sizeof(log->directory), "new-%" PRIu32 ".%" PRIu32,
                     log->log_id, log->generation);
    }
    positions_open(log, entry->start_pos);
    if (cursor->claim)
        log->frozen.claim = *cursor->claim;
}

/* The logs that a newer record has named: by log_key(), never 0; the oldest entry so far. */
struct seen {
    struct {
        uint64_t key;
        uint32_t link; /* NO_LINK: deleted */
    } * slots;
    size_t mask;
};

/* The key's slot, or a free one that is its from now on. */
static size_t seen_find(struct seen *seen, uint64_t key, bool *ret_before)
{
    size_t at = (size_t)(key * 0x9e3779b97f4a7c15ull >> 20) & seen->mask;
    while (seen->slots[at].key != 0 && seen->slots[at].key != key)
        at = (at + 1) & seen->mask;
    *ret_before = seen->slots[at].key == key;
    seen->slots[at].key = key;
    return at;
}

static size_t open_count_entries(const struct journal_image *image)
{
    size_t count = 0;
    for (unsigned row = 0; row < image->row_count; row++)
        count += image->rows[row].entry_count;
    return count;
}

static int logs_by_id(const void *a, const void *b)
{
    const struct log *x = a, *y = b;
    uint64_t first = log_key(x->log_id, x->generation), second = log_key(y->log_id, y->generation);
    return first < second ? -1 : first > second;
}

/* The newest entry that names a log counts; what older ones say of its bytes is chained to it. */
static int open_entry(struct leat_storage *storage, struct seen *seen,
                      const struct journal_cursor *cursor, struct journal_link at,
                      struct refusal refusal)
{
    const struct leat_journal_entry *entry = cursor->entry;
    struct journal_image *image = &storage->image;
    uint64_t key = log_key(entry->log_id, entry->generation);
    bool before;
    size_t slot = seen_find(seen, key, &before);
    if (before && seen->slots[slot].link == NO_LINK)
        return LEAT_OK;
    if (before) {
        image->links[seen->slots[slot].link].older = image->link_count;
        seen->slots[slot].link = image->link_count;
        image->links[image->link_count++] = at;
        return LEAT_OK;
    }
    seen->slots[slot].link = NO_LINK;
    if (entry->flags & LEAT_JOURNAL_DELETED) {
        storage->deleted[storage->deleted_count++] = key;
        return LEAT_OK;
    }
    if (storage->log_count == storage->logs_max)
        return leat_refuse(refusal.error, refusal.bytes, LEAT_ECORRUPT,
                           "the journal names too many logs: replace the node");
    seen->slots[slot].link = image->link_count;
    log_init(storage, &storage->logs[storage->log_count++], cursor);
    image->links[image->link_count++] = at;
    return LEAT_OK;
}

static int open_entries(struct leat_storage *storage, struct refusal refusal)
{
    struct journal_cursor cursor;
    size_t entries = open_count_entries(&storage->image), room = 16;
    while (room < 2 * entries)
        room *= 2;
    struct seen seen = {calloc(room, sizeof(*seen.slots)), room - 1};
    storage->image.links = calloc(entries + 1, sizeof(*storage->image.links));
    /* in huge pages: a round goes over all busy logs */
    storage->logs =
        leat_block_alloc(max_u64(storage->logs_max * sizeof(*storage->logs), LEAT_HUGE_PAGE_BYTES));
    storage->deleted = calloc(entries + 1, sizeof(*storage->deleted));
    int rc = LEAT_OK;
    if (!storage->logs || !storage->deleted || !storage->image.links || !seen.slots)
        rc = leat_refuse(refusal.error, refusal.bytes, LEAT_ENOMEM, "out of memory");
    for (unsigned row = storage->image.row_count; row-- > 0 && rc == LEAT_OK;) {
        uint32_t at = 0;
        struct journal_link link = {.row = row, .older = NO_LINK};
        while (rc == LEAT_OK && journal_entry_next(&storage->image, row, &at, &cursor)) {
            rc = open_entry(storage, &seen, &cursor, link, refusal);
            link.at = at; /* where the next one is */
        }
    }
    free(seen.slots);
    return rc;
}

static int open_logs(struct leat_storage *storage, struct refusal refusal)
{
    int rc = open_entries(storage, refusal);
    if (rc != LEAT_OK)
        return rc;
    qsort(storage->logs, storage->log_count, sizeof(*storage->logs), logs_by_id);
    for (uint32_t i = 0; i < storage->log_count; i++)
        overlay_find_live(&storage->image, &storage->logs[i]);
    storage->queues.queue_head = storage->queues.queue_tail = NO_LOG;
    storage->queues.floor_head = storage->queues.floor_tail = NO_LOG;
    storage->queues.oldest = storage->queues.youngest = storage->queues.ageing = NO_LOG;
    if (!log_age_sort(storage))
        return leat_refuse(refusal.error, refusal.bytes, LEAT_ENOMEM, "out of memory");
    return LEAT_OK; /* a worker may have no log */
}

/* Beyond the highest file there are only the journal's tails, and those are the log's last bytes:
 * whatever a record says its end is, this is no endless way to it. */
static uint64_t log_next_base(const struct leat_storage *storage, const struct log *log,
                              uint64_t base_pos)
{
    uint64_t end_pos = log->recovery.found.end_pos, next_pos = base_pos + log->shape.segment_bytes;
    uint64_t tails_pos =
        end_pos > storage->journal.ring_bytes ? end_pos - storage->journal.ring_bytes : 0;
    return next_pos > log->recovery.highest_pos
               ? max_u64(next_pos, leat_segment_base(&log->shape, tails_pos))
               : next_pos;
}

void log_take_shape(struct log *log, const uint8_t *base_frame)
{
    const struct leat_base_head *head = (const void *)(base_frame + LEAT_FRAME_HEADER_BYTES);
    log->shape.entry_bytes_max = head->entry_bytes_max;
    log->ring_bytes = log->arena_bytes = head->arena_bytes;
    log->accepts_replicated = head->flags & LEAT_BASE_ACCEPTS_REPLICATED;
    log->is_sparse = head->flags & LEAT_BASE_SPARSE;
}

static int log_read_shape(struct leat_storage *storage, struct log *log, uint8_t *buffer)
{
    uint64_t missing_pos;
    struct leat_chain chain;
    for (uint64_t base = log->base_pos; base <= log->recovery.found.end_pos;
         base = log_next_base(storage, log, base)) {
        uint64_t bytes = overlay_base_bytes(log, base);
        if (overlay_read(storage, log, buffer, base, base + bytes, &missing_pos) != LEAT_OK ||
            leat_chain_at_base(&log->shape, base, buffer, bytes, &chain) != LEAT_OK)
            continue;
        log_take_shape(log, buffer);
        return LEAT_OK;
    }
    return LEAT_ECORRUPT;
}

static int open_log_files(struct leat_storage *storage, struct log *log, bool is_flushed,
                          struct refusal refusal)
{
    char path[LEAT_PATH_BYTES];
    uint64_t floor_base = leat_segment_base(
        &log->shape, min_u64(log->recovery.found_placed, log->recovery.found.floor_pos));
    int length = snprintf(path, sizeof(path), "%s/%s", storage->worker_path, log->directory);
    LEAT_ASSERT(length > 0 && length < (int)sizeof(path));
    struct segment_list list = {.segment_bytes = log->shape.segment_bytes,
                                .start_pos = log->start_pos};
    bool listed = segment_list_read(path, &list) == LEAT_OK &&
                  (is_flushed || leat_path_flush(path) == LEAT_OK);
    if (!listed && errno == ENOENT) /* or the disk lost the record that let go of the log */
        return leat_refuse(refusal.error, refusal.bytes, LEAT_ECORRUPT,
                           "%s is missing, but the journal lists log %u: replace the node", path,
                           log->log_id);
    if (!listed)
        return leat_refuse(refusal.error, refusal.bytes, LEAT_ESYSTEM, "cannot read %s: %s", path,
                           strerror(errno));
    /* a log trimmed to its newest segment, which was not made yet: its BASE frame is in the journal
     */
    bool none = list.held_pos == UINT64_MAX;
    log->recovery.highest_pos = max_u64(list.highest_pos, log->base_pos);
    log->recovery.lacks_files =
        list.held_count <= (log->recovery.highest_pos - log->base_pos) / log->shape.segment_bytes;
    log->background.unlinked_pos = min_u64(list.lowest_pos, log->base_pos);
    /* readers that the last life served may have them open */
    segment_pass_below(log, log->recovery.highest_pos + log->shape.segment_bytes);
    for (uint64_t base = max_u64(floor_base, log->base_pos);
         !is_flushed && base <= min_u64(log->recovery.found.end_pos, log->recovery.highest_pos);
         base += log->shape.segment_bytes) {
        segment_describe(storage, log, base, path);
        if (segment_flush(storage, log, base) != LEAT_OK && errno != ENOENT)
            return leat_refuse(refusal.error, refusal.bytes, LEAT_ESYSTEM, "cannot flush %s: %s",
                               path, strerror(errno));
    }
    if (!storage->read_only)
        drafts_make(log);
    bool holds = log_read_shape(storage, log, storage->segment_buffer) == LEAT_OK;
    if (rebuild_plan(storage, log, holds))
        return LEAT_OK;
    if (!holds && none)
        return leat_refuse(refusal.error, refusal.bytes, LEAT_ECORRUPT,
                           "%s/%s holds no segment from position %" PRIu64 " on: replace the node",
                           storage->worker_path, log->directory, log->start_pos);
    if (!holds)
        return leat_refuse(refusal.error, refusal.bytes, LEAT_ECORRUPT,
                           "log %u holds no intact BASE frame: replace the node", log->log_id);
    return LEAT_OK;
}

static int open_segments(struct leat_storage *storage, struct refusal refusal)
{
    int rc = tidy_check(storage, refusal.error, refusal.bytes);
    if (rc != LEAT_OK)
        return rc;
    for (uint32_t i = 0; i < storage->log_count; i++)
        storage->segment_buffer_bytes =
            max_u64(storage->segment_buffer_bytes, storage->logs[i].shape.segment_bytes);
    storage->segment_buffer_bytes = max_u64(storage->segment_buffer_bytes, BASE_READ_BYTES);
    storage->segment_buffer =
        leat_block_alloc((storage->read_only ? 2 : 1) * storage->segment_buffer_bytes);
    if (!storage->segment_buffer)
        return leat_refuse(refusal.error, refusal.bytes, LEAT_ENOMEM, "out of memory");
    enum flush_all_result flushed = flush_all(storage);
    if (flushed == FLUSH_ALL_FAILED)
        return leat_refuse(refusal.error, refusal.bytes, LEAT_ESYSTEM,
                           "cannot flush the file system of %s: %s", storage->worker_path,
                           strerror(errno));
    for (uint32_t i = 0; i < storage->log_count; i++) {
        rc = open_log_files(storage, &storage->logs[i], flushed == FLUSH_ALL_DONE, refusal);
        if (rc != LEAT_OK)
            return rc;
    }
    return LEAT_OK;
}

/* ---- open and close ---- */

static int open_memory(struct leat_storage *storage, struct refusal refusal)
{
    uint64_t records_bytes = (uint64_t)storage->journal.batch_max * LEAT_JOURNAL_RECORD_BYTES_MAX;
    storage->votes.slot = leat_block_alloc(storage->votes.slot_bytes);
    uint8_t *records = leat_block_alloc(max_u64(records_bytes, LEAT_HUGE_PAGE_BYTES));
    storage->journal.batches[0].record = records; /* owned by the first */
    if (!storage->votes.slot || !records)
        return leat_refuse(refusal.error, refusal.bytes, LEAT_ENOMEM, "out of memory");
    for (unsigned i = 0; i < storage->journal.batch_max; i++) {
        struct batch *batch = &storage->journal.batches[i];
        batch->record = records + (uint64_t)i * LEAT_JOURNAL_RECORD_BYTES_MAX;
        batch->items = calloc(storage->logs_max, sizeof(*batch->items));
        if (!batch->items)
            return leat_refuse(refusal.error, refusal.bytes, LEAT_ENOMEM, "out of memory");
    }
    for (unsigned i = 0; i < OPERATIONS_MAX; i++) {
        storage->io.operations[i].next_free = storage->io.free_operations;
        storage->io.free_operations = &storage->io.operations[i];
    }
    storage->io.operations_free = OPERATIONS_MAX;
    return LEAT_OK;
}

static int open_steps(struct leat_storage *storage, struct refusal refusal)
{
    char lock_path[LEAT_PATH_BYTES];
    const struct leat_storage_config *config = &storage->config;
    int length = config->worker == 0
                     ? snprintf(lock_path, sizeof(lock_path), "%s/lock", storage->path)
                     : snprintf(lock_path, sizeof(lock_path), "%s/lock", storage->worker_path);
    LEAT_ASSERT(length > 0 && length < (int)sizeof(lock_path));
    int rc = lock_take(lock_path, config, &storage->lock_fd, refusal.error, refusal.bytes);
    if (rc == LEAT_OK)
        rc = identity_open(storage, refusal.error, refusal.bytes);
    if (rc == LEAT_OK)
        rc = open_check_identity(storage, refusal);
    if (rc == LEAT_OK)
        rc = open_files(storage, refusal);
    if (rc == LEAT_OK)
        rc = open_journal(storage, refusal);
    if (rc == LEAT_OK)
        rc = open_logs(storage, refusal);
    if (rc == LEAT_OK)
        rc = open_segments(storage, refusal);
    if (rc == LEAT_OK)
        rc = open_memory(storage, refusal);
    if (rc == LEAT_OK)
        rc = votes_read(storage, refusal.error, refusal.bytes);
    if (rc == LEAT_OK)
        witness_judge(storage);
    if (rc == LEAT_OK && !storage->read_only)
        rc = tidy(storage, refusal.error, refusal.bytes);
    if (rc == LEAT_OK && !storage->read_only)
        rc = rebuild_move_files(storage, refusal.error, refusal.bytes);
    if (rc == LEAT_OK && !storage->read_only)
        rc = genesis_mend(storage, refusal.error, refusal.bytes);
    if (rc == LEAT_OK && !storage->read_only)
        lock_sign(storage->lock_fd);
    return rc;
}

int leat_storage_open(const struct leat_storage_config *config, struct leat_storage **ret_storage,
                      char *error, unsigned error_bytes)
{
    return storage_open(config, false, ret_storage, error, error_bytes);
}

int storage_open(const struct leat_storage_config *config, bool read_only,
                 struct leat_storage **ret_storage, char *error, unsigned error_bytes)
{
    struct leat_storage *storage = calloc(1, sizeof(*storage));
    if (!storage)
        return leat_refuse(error, error_bytes, LEAT_ENOMEM, "out of memory");
    storage->lock_fd = storage->journal_fd = storage->votes_fd = -1;
    for (unsigned i = 0; i < SEGMENT_FDS_MAX; i++)
        storage->segment_fds[i].fd = -1;
    storage->config = *config;
    storage->read_only = read_only;
    storage->witness.due_ns = UINT64_MAX;
    if (strlen(config->directory) > LEAT_PATH_BYTES - 128) {
        free(storage);
        return leat_refuse(error, error_bytes, LEAT_EINVAL,
                           "the path of the directory is too long");
    }
    snprintf(storage->path, sizeof(storage->path), "%s", config->directory);
    snprintf(storage->worker_path, sizeof(storage->worker_path), "%s/w%u", config->directory,
             config->worker);
    storage->config.directory = storage->path;
    storage->journal.batch_max =
        config->writes_in_flight_max ? config->writes_in_flight_max : IN_FLIGHT_DEFAULT;
    if (storage->journal.batch_max > IN_FLIGHT_MAX)
        storage->journal.batch_max = IN_FLIGHT_MAX;
    if (storage->config.place_bytes == 0 || storage->config.place_bytes > LEAT_PLACE_BYTES_MAX)
        storage->config.place_bytes = LEAT_PLACE_BYTES_MAX;
    if (storage->config.segments_ahead == 0)
        storage->config.segments_ahead = 2;
    if (storage->config.segments_ahead > AHEAD_MAX)
        storage->config.segments_ahead = AHEAD_MAX;
    int rc = open_steps(storage, (struct refusal){error, error_bytes});
    if (rc != LEAT_OK)
        storage_free(storage);
    else
        *ret_storage = storage;
    return rc;
}

void storage_free(struct leat_storage *storage)
{
    bool quiet = !storage->io.free_operations || storage->io.operations_free == OPERATIONS_MAX;
    leat_disk_close(storage->disk);
    if (quiet && storage->lock_fd >= 0)
        lock_release(storage->lock_fd);
    segment_close_all(storage);
    scrub_free(storage);
    leat_block_free(storage->background.compared);
    leat_block_free(storage->shared.repair.bytes);
    free(storage->deleted);
    for (uint32_t i = 0; i < storage->log_count; i++) {
        if (storage->logs[i].background.preparing_fd >= 0)
            close(storage->logs[i].background.preparing_fd);
        free(storage->logs[i].frozen.tail);
        drafts_free(&storage->logs[i]);
    }
    for (unsigned i = 0; i < IN_FLIGHT_MAX; i++)
        free(storage->journal.batches[i].items);
    leat_block_free(storage->journal.batches[0].record);
    leat_block_free(storage->votes.slot);
    leat_block_free(storage->segment_buffer);
    leat_block_free(storage->image.bytes);
    free(storage->image.rows);
    free(storage->image.links);
    leat_block_free(storage->logs);
    const int fds[] = {storage->journal_fd, storage->votes_fd, storage->lock_fd};
    for (unsigned i = 0; i < 3; i++) {
        if (fds[i] >= 0)
            close(fds[i]);
    }
    free(storage);
}

void leat_storage_close(struct leat_storage *storage)
{
    if (!storage)
        return;
    /* what the disk still reads must stay until it is done, also after a fence */
    while (storage->io.operations_free < OPERATIONS_MAX) {
        if (leat_disk_wait(storage->disk, LEAT_DISK_FOREVER) < 0)
            break;
        pass_reap_and_drop(storage);
    }
    storage_free(storage);
}
