/* SPDX-License-Identifier: Apache-2.0
 *
 * Rebuilding a replica from its peers (docs/internals/recovery.md, table RB). At open, the log's
 * files move to a directory `kept-ID.GENERATION.N`, and the log restarts at its genesis frame,
 * marked damaged. It then votes only for what it had, and its leader fills it.
 *
 * The journal describes the old log until the start's first record. A crash before that record
 * leaves the same cause, so the next start rebuilds again.
 * Tests: tests/storage/test_missing.c, tests/system/storage/test_divergence.py.
 */
#include "rebuild.h"
#include "../segments/store.h"
#include "../write/positions.h"
#include "../state.h"
#include "../disk/files.h"
#include "../segments/segments.h"
#include "recovery.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define REBUILD_PATH_BYTES (LEAT_PATH_BYTES + 384u)

static void marker_path(const struct leat_storage *storage, const struct log *log,
                        char path[REBUILD_PATH_BYTES])
{
    snprintf(path, REBUILD_PATH_BYTES, "%s/%s/rebuild", storage->worker_path, log->directory);
}

static int flush_directory(const struct leat_storage *storage, const struct log *log)
{
    char path[LEAT_PATH_BYTES];
    making_path(storage, log, "log", path);
    return leat_path_flush(path);
}

/* ---- the operator's request ---- */

int rebuild_request(const struct leat_storage *storage, const struct log *log)
{
    char path[REBUILD_PATH_BYTES];
    marker_path(storage, log, path);
    int fd = leat_file_create(path);
    if (fd < 0)
        return LEAT_ESYSTEM;
    close(fd);
    return flush_directory(storage, log) == LEAT_OK ? LEAT_OK : LEAT_ESYSTEM;
}

static bool rebuild_is_requested(const struct leat_storage *storage, const struct log *log)
{
    char path[REBUILD_PATH_BYTES];
    if (!(log->recovery.found.flags & LEAT_JOURNAL_DIVERGED))
        return false;
    marker_path(storage, log, path);
    return leat_path_size(path) >= 0;
}

void rebuild_forget_request(struct leat_storage *storage, const struct log *log)
{
    char path[REBUILD_PATH_BYTES];
    marker_path(storage, log, path);
    if (unlink(path) == 0 && flush_directory(storage, log) != LEAT_OK)
        storage_fence(storage, "a flush at the start", errno);
}

/* ---- deciding: reads only ---- */

bool rebuild_plan(struct leat_storage *storage, struct log *log, bool has_shape)
{
    _Alignas(LEAT_BLOCK_BYTES) uint8_t genesis[LEAT_BLOCK_BYTES];
    if (storage->read_only || (storage->identity.member_count == 1 && !storage->config.has_peers))
        return false;
    /* An operator has asked to rebuild a diverged replica (RB1). */
    bool requested = rebuild_is_requested(storage, log);
    /* The first segment file is missing, and no other gives a base (RB2). */
    bool has_no_start = log->recovery.lacks_files &&
                        missing_segment(storage, log, log->start_pos) &&
                        (!has_shape || !recover_has_start(storage, log));
    uint64_t extent = requested || has_no_start ? genesis_read(storage, log, genesis) : 0;
    if (extent == 0)
        return false;
    log_take_shape(log, genesis);
    struct leat_journal_entry *found = &log->recovery.found;
    log->frozen.claim = requested ? CLAIM_UNKNOWN : recover_claim(log);
    *found = (struct leat_journal_entry){
        .log = found->log,
        .log_id = found->log_id,
        .generation = found->generation,
        .cut_epoch = found->cut_epoch,
        .floor_pos = extent,
        .end_pos = extent,
        .commit_d = extent,
        .arena = found->arena, /* without its boot id: the arena is dropped */
        .flags = LEAT_JOURNAL_DAMAGED |
                 (found->flags & (requested ? 0u : LEAT_JOURNAL_DIVERGED | LEAT_JOURNAL_AMNESIAC)),
        .segment_log2 = found->segment_log2,
        .floor_crc = genesis_crc(genesis),
    };
    log->recovery.newest_link = NO_LINK;
    log->recovery.found_placed = log->recovery.highest_pos = 0;
    positions_open(log, 0);
    log->background.unlinked_pos = 0;
    log->recovery.genesis_damaged = log->recovery.lacks_files = false;
    log->recovery.rebuilds = true;
    log->recovery.was_diverged = requested;
    return true;
}

/* ---- moving the old files ---- */

struct keeping {
    char from[LEAT_PATH_BYTES];
    char to[LEAT_PATH_BYTES + 64];
    unsigned moved;
    int error_number;
};

static bool keep_one(void *context, const char *name)
{
    struct keeping *keeping = context;
    char from[REBUILD_PATH_BYTES], to[REBUILD_PATH_BYTES];
    if (strcmp(name, "genesis") == 0 || strcmp(name, "rebuild") == 0)
        return true;
    snprintf(from, sizeof(from), "%s/%s", keeping->from, name);
    snprintf(to, sizeof(to), "%s/%s", keeping->to, name);
    keeping->error_number = rename(from, to) == 0 ? 0 : errno;
    keeping->moved++;
    return keeping->error_number == 0;
}

/* Returns 0 or an errno value. */
static int keep_files(const struct leat_storage *storage, const struct log *log,
                      struct keeping *keeping)
{
    char kept[LEAT_PATH_BYTES];
    making_path(storage, log, "log", keeping->from);
    making_path(storage, log, "kept", kept);
    for (unsigned number = 1;; number++) {
        snprintf(keeping->to, sizeof(keeping->to), "%s.%u", kept, number);
        if (mkdir(keeping->to, 0700) == 0)
            break;
        if (errno != EEXIST)
            return errno;
    }
    if (leat_path_flush(storage->worker_path) != LEAT_OK ||
        leat_directory_list(keeping->from, keep_one, keeping) != LEAT_OK)
        return errno;
    if (keeping->error_number != 0)
        return keeping->error_number;
    if (leat_path_flush(keeping->to) != LEAT_OK || leat_path_flush(keeping->from) != LEAT_OK)
        return errno;
    return keeping->moved > 0 || rmdir(keeping->to) == 0 ? 0 : errno;
}

/* They are positions of the abandoned history. The node would refuse each peer whose log is
 * shorter, also the leader that must fill it. The start writes the pins before its first record. */
static void forget_pinned_positions(struct leat_storage *storage, uint32_t log_id)
{
    for (unsigned i = 0; log_id < 2 && i < storage->votes.pin_count; i++)
        storage->votes.pins[i].durable_high[log_id] = 0;
}

int rebuild_move_files(struct leat_storage *storage, char *error, unsigned error_bytes)
{
    for (uint32_t i = 0; i < storage->log_count; i++) {
        const struct log *log = &storage->logs[i];
        if (!log->recovery.rebuilds)
            continue;
        if (log->recovery.was_diverged)
            forget_pinned_positions(storage, log->log_id);
        struct keeping keeping = {.moved = 0};
        char line[REBUILD_PATH_BYTES];
        int error_number = keep_files(storage, log, &keeping);
        if (error_number != 0)
            return leat_refuse(error, error_bytes, LEAT_ESYSTEM,
                               "log %" PRIu32 ": cannot move its files to %s: %s", log->log_id,
                               keeping.to, strerror(error_number));
        snprintf(line, sizeof(line),
                 "log %" PRIu32 ": rebuilding this replica from its peers; %s%s", log->log_id,
                 keeping.moved > 0 ? "its old files are in " : "its files are missing",
                 keeping.moved > 0 ? keeping.to : "");
        if (storage->config.progress)
            storage->config.progress(storage->config.progress_context, line);
    }
    return LEAT_OK;
}
