/* SPDX-License-Identifier: Apache-2.0
 *
 * Writes the data directory of storage/adopt.h. The file `promoted` comes first and the identity
 * last, so a directory with only the first can be emptied. A node never writes to a sealed segment,
 * and recycles none that has a second name. So those can be shared with the standby (SB7).
 */
#include "storage/adopt.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "adopt_read.h"
#include "disk/files.h"
#include "format_write.h"
#include "recovery/flush_all.h"
#include "recovery/recovery.h"
#include "segments/segments.h"
#include "state.h"
#include "write/write.h"

struct adopting {
    struct format_logs journal; /* first: format.c passes its address */
    const struct leat_adoption *adoption;
    struct leat_format_config config;
    struct leat_journal_record *record; /* being filled */
    uint32_t used_bytes;                /* of that record */
    char *error;
    unsigned error_bytes;
};

static int failed(const struct adopting *adopting, const char *path)
{
    if (errno == ENOSPC || errno == EDQUOT)
        return leat_refuse(adopting->error, adopting->error_bytes, LEAT_ENOSPACE,
                           "no space for %s: free some, and promote again", path);
    return leat_refuse(adopting->error, adopting->error_bytes, LEAT_ESYSTEM, "cannot write %s: %s",
                       path, strerror(errno));
}

static const char *path_in(const char *directory, const char *name, char path[ADOPT_PATH_BYTES])
{
    int length = snprintf(path, ADOPT_PATH_BYTES, "%s/%s", directory, name);
    LEAT_ASSERT(length > 0 && length < (int)ADOPT_PATH_BYTES);
    return path;
}

/* Returns `is_written`, and keeps errno. */
static bool file_close(int fd, bool is_written)
{
    int saved = errno;
    if (fd >= 0)
        close(fd);
    errno = saved;
    return is_written;
}

/* ---- a log's files; adopt_worker() makes them durable ---- */

/* Zeros follow the bytes, up to file_bytes. */
static int file_make(const struct adopting *adopting, const char *path, const void *bytes,
                     uint64_t length_bytes, uint64_t file_bytes)
{
    int fd = leat_file_create(path);
    bool is_made = fd >= 0 &&
                   (fallocate(fd, 0, 0, (off_t)file_bytes) == 0 ||
                    (errno == EOPNOTSUPP && ftruncate(fd, (off_t)file_bytes) == 0)) &&
                   leat_file_write(fd, bytes, length_bytes, 0) == LEAT_OK;
    return file_close(fd, is_made) ? LEAT_OK : failed(adopting, path);
}

static bool file_copy(const char *from, const char *to, uint64_t bytes)
{
    int source = open(from, O_RDONLY | O_CLOEXEC);
    int target = source >= 0 ? open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
    for (ssize_t more = 1; target >= 0 && bytes > 0 && more > 0;) {
        more = sendfile(target, source, NULL, bytes);
        bytes -= more > 0 ? (uint64_t)more : 0;
    }
    return file_close(source, file_close(target, target >= 0 && bytes == 0 && fsync(target) == 0));
}

static int sealed_link(const struct adopting *adopting, const struct leat_adopted_log *log,
                       uint64_t base_pos, uint64_t segment_bytes, const char *directory)
{
    char from[ADOPT_PATH_BYTES], to[ADOPT_PATH_BYTES];
    adopt_segment_path(directory, base_pos, to);
    adopt_segment_path(log->directory, base_pos, from);
    if (leat_path_size(from) != (int64_t)segment_bytes)
        return file_make(adopting, to, NULL, 0, segment_bytes);
    bool is_there = link(from, to) == 0 ||
                    ((errno == EXDEV || errno == EPERM) && file_copy(from, to, segment_bytes));
    return is_there ? LEAT_OK : failed(adopting, to);
}

/* The frame is a function of the founders and sizes (MB11), so a trimmed log gets it too. */
static int genesis_make(const struct adopting *adopting, const struct leat_format_config *founding,
                        const struct leat_format_log *sizes, const char *directory)
{
    _Alignas(LEAT_BLOCK_BYTES) uint8_t block[LEAT_BLOCK_BYTES] = {0};
    char path[ADOPT_PATH_BYTES];
    (void)leat_genesis_frame(founding, sizes, block);
    return file_make(adopting, path_in(directory, "genesis", path), block, sizeof(block),
                     sizeof(block));
}

/* ---- the journal ---- */

static void record_begin(struct adopting *adopting, uint64_t sequence)
{
    adopting->record = (void *)(adopting->journal.records + adopting->journal.records_bytes);
    *adopting->record =
        (struct leat_journal_record){.sequence = sequence, .at = adopting->journal.records_bytes};
    adopting->used_bytes = BATCH_HEAD_BYTES;
}

static void record_end(struct adopting *adopting, const struct leat_identity *identity)
{
    journal_record_finish(adopting->record, identity, adopting->used_bytes);
    adopting->journal.records_bytes += adopting->record->record_bytes;
}

/* The entry of a clean stop. Its tail is the log's last, partial block. */
static void record_add(struct adopting *adopting, const struct leat_identity *identity,
                       const struct leat_adopted_log *log, const struct leat_format_log *sizes,
                       const struct adopt_segment *last)
{
    const struct leat_journal_entry entry = {
        .log = leat_uuid_of_log(&identity->cluster, log->log_id),
        .log_id = log->log_id,
        .generation = sizes->generation,
        .start_pos = log->start_pos,
        .floor_pos = log->end_pos,
        .placed_pos = block_of(log->end_pos),
        .end_pos = log->end_pos,
        .commit_d = log->end_pos,
        .last_term = last->end.term,
        .flags = LEAT_JOURNAL_CLEAN | LEAT_JOURNAL_WHOLE,
        .tail_bytes = (uint32_t)(log->end_pos % LEAT_BLOCK_BYTES),
        .segment_log2 = (uint32_t)__builtin_ctzll(sizes->segment_bytes),
        .floor_crc = last->end.crc,
    };
    if (adopting->used_bytes + journal_entry_bytes(&entry) > LEAT_JOURNAL_RECORD_BYTES_MAX) {
        record_end(adopting, identity);
        record_begin(adopting, adopting->record->sequence + 1);
    }
    uint8_t *to = (uint8_t *)adopting->record + adopting->used_bytes;
    memcpy(to, &entry, sizeof(entry));
    memcpy(to + sizeof(entry), last->bytes + (entry.placed_pos - last->base_pos), entry.tail_bytes);
    adopting->used_bytes += journal_entry_bytes(&entry);
    adopting->record->entry_count++;
}

/* ---- a worker's logs ---- */

static int adopt_log(struct adopting *adopting, const struct leat_identity *identity,
                     const struct leat_adopted_log *log, const char *worker_path)
{
    char name[64], directory[ADOPT_PATH_BYTES], path[ADOPT_PATH_BYTES];
    struct leat_format_config founding = adopting->config;
    struct leat_format_log sizes;
    int rc = leat_adopted_describe(log, &founding, &sizes, adopting->error, adopting->error_bytes);
    if (rc != LEAT_OK)
        return rc;
    const struct leat_log_shape shape = adopt_shape(&identity->cluster, &sizes);
    struct adopt_segment last = {.base_pos = leat_segment_base(&shape, log->end_pos - 1)};
    log_directory_name(log->log_id, sizes.generation, name);
    if (mkdir(path_in(worker_path, name, directory), 0700) != 0)
        return failed(adopting, directory);
    rc = adopt_segment_read(log, &shape, &last, adopting->error, adopting->error_bytes);
    if (rc == LEAT_OK && leat_adopted_needs_file(log->end_pos, sizes.is_sparse))
        rc = file_make(adopting, adopt_segment_path(directory, last.base_pos, path), last.bytes,
                       block_of(log->end_pos) - last.base_pos, shape.segment_bytes);
    if (rc == LEAT_OK)
        record_add(adopting, identity, log, &sizes, &last);
    leat_block_free(last.bytes);
    for (uint64_t base_pos = log->start_pos; rc == LEAT_OK && base_pos < last.base_pos;
         base_pos += shape.segment_bytes)
        rc = sealed_link(adopting, log, base_pos, shape.segment_bytes, directory);
    return rc == LEAT_OK ? genesis_make(adopting, &founding, &sizes, directory) : rc;
}

struct flushing {
    const char *directory;
    bool is_failed;
};

/* A file with a second name is the standby's, which has flushed it. */
static bool flush_entry(void *context, const char *name)
{
    struct flushing *outer = context;
    char path[ADOPT_PATH_BYTES];
    struct flushing inner = {.directory = path_in(outer->directory, name, path)};
    struct stat status;
    if (stat(path, &status) != 0)
        outer->is_failed = true;
    else if (S_ISDIR(status.st_mode))
        outer->is_failed = leat_directory_list(path, flush_entry, &inner) != LEAT_OK ||
                           inner.is_failed || leat_path_flush(path) != LEAT_OK;
    else
        outer->is_failed = status.st_nlink == 1 && leat_path_flush(path) != LEAT_OK;
    return !outer->is_failed;
}

static bool logs_flush(const char *worker_path, uint32_t log_count)
{
    struct flushing flushing = {.directory = worker_path};
    enum flush_all_result flushed = flush_all_new(worker_path, log_count);
    if (flushed != FLUSH_ALL_DECLINED)
        return flushed == FLUSH_ALL_DONE;
    return leat_directory_list(worker_path, flush_entry, &flushing) == LEAT_OK &&
           !flushing.is_failed;
}

/* The flushes come last, so that one commit of the file system serves all logs. */
static int adopt_worker(struct format_logs *journal, const struct leat_identity *identity,
                        uint32_t worker, const char *worker_path)
{
    struct adopting *adopting = (struct adopting *)journal;
    uint32_t count = 0;
    int rc = LEAT_OK;
    leat_block_free(journal->records);
    journal->records = leat_block_alloc(leat_journal_bytes(identity));
    journal->records_bytes = 0;
    if (!journal->records)
        return leat_refuse(adopting->error, adopting->error_bytes, LEAT_ENOMEM, "out of memory");
    record_begin(adopting, 1);
    for (uint32_t i = 0; i < adopting->adoption->log_count && rc == LEAT_OK; i++) {
        const struct leat_adopted_log *log = &adopting->adoption->logs[i];
        if (log->log_id % identity->worker_count != worker)
            continue;
        rc = ++count <= LEAT_LOGS_FEW << identity->journal_doublings
                 ? adopt_log(adopting, identity, log, worker_path)
                 : leat_refuse(adopting->error, adopting->error_bytes, LEAT_EBUDGET,
                               "worker %u's journal is too small for its logs", worker);
    }
    record_end(adopting, identity);
    if (rc == LEAT_OK && !logs_flush(worker_path, count))
        rc = failed(adopting, worker_path);
    return rc;
}

/* ---- the directory ---- */

bool leat_adoption_is_interrupted(const char *directory)
{
    char path[ADOPT_PATH_BYTES];
    struct leat_identity identity;
    /* Every start signs the lock. */
    return leat_path_size(path_in(directory, LEAT_PROMOTED_FILE, path)) >= 0 &&
           leat_path_size(path_in(directory, "lock", path)) <= 0 &&
           identity_read(directory, &identity, NULL, 0) != LEAT_OK;
}

static bool directory_empty(const char *directory)
{
    static const char *const names[] = {"lock", LEAT_DRILL_FILE, LEAT_PROMOTED_FILE};
    char path[ADOPT_PATH_BYTES];
    bool is_removed = format_remove_node(directory);
    for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]) && is_removed; i++)
        is_removed = (unlink(path_in(directory, names[i], path)) == 0 || errno == ENOENT) &&
                     leat_path_flush(directory) == LEAT_OK;
    return is_removed;
}

/* `line` NULL: the file is empty. */
static int mark_write(const struct adopting *adopting, const char *name, const char *line)
{
    char path[ADOPT_PATH_BYTES];
    const char *directory = adopting->config.directory;
    int fd = open(path_in(directory, name, path), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    bool is_written = fd >= 0 && (!line || dprintf(fd, "%s\n", line) > 0) && fsync(fd) == 0;
    return file_close(fd, is_written) && leat_path_flush(directory) == LEAT_OK
               ? LEAT_OK
               : failed(adopting, path);
}

static int adopt_locked(struct adopting *adopting)
{
    const char *directory = adopting->config.directory;
    if (leat_adoption_is_interrupted(directory) && !directory_empty(directory))
        return failed(adopting, directory);
    int rc = format_check(&adopting->config, adopting->error, adopting->error_bytes);
    if (rc != LEAT_OK)
        return rc;
    rc = mark_write(adopting, LEAT_PROMOTED_FILE, adopting->adoption->origin);
    if (rc == LEAT_OK && adopting->adoption->is_drill)
        rc = mark_write(adopting, LEAT_DRILL_FILE, NULL);
    if (rc == LEAT_OK)
        rc = format_write(&adopting->config, NULL, &adopting->journal, adopting->error,
                          adopting->error_bytes);
    leat_block_free(adopting->journal.records);
    if (rc != LEAT_OK)
        (void)directory_empty(directory);
    return rc;
}

int leat_storage_adopt(const struct leat_format_config *node, const struct leat_adoption *adoption,
                       char *error, unsigned error_bytes)
{
    struct adopting adopting = {.journal.make = adopt_worker,
                                .adoption = adoption,
                                .config = *node,
                                .error = error,
                                .error_bytes = error_bytes};
    struct leat_format_config *config = &adopting.config;
    int rc = LEAT_OK;
    LEAT_ASSERT(adoption->log_count >= 2 && adoption->logs[1].log_id == 1);
    config->joins = true;
    config->log_count = 2;
    for (unsigned id = 2; id-- > 0 && rc == LEAT_OK;) /* log 0's founders are the cluster's */
        rc = leat_adopted_describe(&adoption->logs[id], config, &config->logs[id], error,
                                   error_bytes);
    if (rc != LEAT_OK)
        return rc;
    if (!leat_uuid_equal(&config->cluster, &node->cluster))
        return leat_refuse(error, error_bytes, LEAT_ECLUSTER, "%s belongs to another cluster",
                           adoption->origin);
    int fd = mkdir(node->directory, 0700) == 0 || errno == EEXIST
                 ? open(node->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
                 : -1;
    if (fd < 0)
        return failed(&adopting, node->directory);
    rc = flock(fd, LOCK_EX | LOCK_NB) == 0
             ? adopt_locked(&adopting)
             : leat_refuse(error, error_bytes, LEAT_EINUSE, "another promotion is writing %s",
                           node->directory);
    close(fd);
    return rc;
}
