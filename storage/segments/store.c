/* SPDX-License-Identifier: Apache-2.0
 *
 * See store.h. The files are BASE.segment, BASE.index and BASE.repair in the log's directory, with
 * the base position in 16 hexadecimal digits.
 */
#include "store.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "../state.h"
#include "../disk/files.h"

static void segment_file_path(const struct leat_storage *storage, const struct log *log,
                              uint64_t base_pos, const char *suffix, char path[LEAT_PATH_BYTES])
{
    int length = snprintf(path, LEAT_PATH_BYTES, "%s/%s/%016" PRIx64 ".%s", storage->worker_path,
                          log->directory, base_pos, suffix);
    LEAT_ASSERT(length > 0 && length < (int)LEAT_PATH_BYTES);
}

static void segment_path(const struct leat_storage *storage, const struct log *log,
                         uint64_t base_pos, char path[LEAT_PATH_BYTES])
{
    segment_file_path(storage, log, base_pos, "segment", path);
}

static void segment_index_path(const struct leat_storage *storage, const struct log *log,
                               uint64_t base_pos, char path[LEAT_PATH_BYTES])
{
    segment_file_path(storage, log, base_pos, "index", path);
}

static void segment_repair_path(const struct leat_storage *storage, const struct log *log,
                                uint64_t base_pos, char path[LEAT_PATH_BYTES])
{
    segment_file_path(storage, log, base_pos, "repair", path);
}

/* ---- finding ---- */

static bool segment_parse_name(const char *name, uint64_t *ret_base_pos)
{
    char *end;
    if (strlen(name) != 16 + strlen(".segment") || strspn(name, "0123456789abcdef") != 16)
        return false;
    uint64_t base_pos = strtoull(name, &end, 16);
    if (strcmp(end, ".segment") != 0)
        return false;
    *ret_base_pos = base_pos;
    return true;
}

static bool segment_list_one(void *context, const char *name)
{
    struct segment_list *list = context;
    uint64_t base_pos;
    if (!segment_parse_name(name, &base_pos) || base_pos % list->segment_bytes != 0)
        return true;
    list->lowest_pos = min_u64(list->lowest_pos, base_pos);
    list->highest_pos = max_u64(list->highest_pos, base_pos);
    if (base_pos < list->start_pos)
        return true;
    list->held_pos = min_u64(list->held_pos, base_pos);
    list->held_count++;
    return true;
}

int segment_list_read(const char *directory, struct segment_list *list)
{
    list->held_pos = list->lowest_pos = UINT64_MAX;
    list->highest_pos = list->held_count = 0;
    return leat_directory_list(directory, segment_list_one, list);
}

int64_t segment_size(const struct leat_storage *storage, const struct log *log, uint64_t base_pos)
{
    char path[LEAT_PATH_BYTES];
    segment_path(storage, log, base_pos, path);
    return leat_path_size(path);
}

int segment_stat(const struct leat_storage *storage, const struct log *log, uint64_t base_pos,
                 struct stat *ret_stat)
{
    char path[LEAT_PATH_BYTES];
    segment_path(storage, log, base_pos, path);
    return stat(path, ret_stat);
}

bool missing_segment(const struct leat_storage *storage, const struct log *log, uint64_t base_pos)
{
    int64_t bytes = segment_size(storage, log, base_pos);
    return bytes < 0 ? errno == ENOENT : bytes < (int64_t)log->shape.segment_bytes;
}

void segment_describe(const struct leat_storage *storage, const struct log *log, uint64_t base_pos,
                      char text[LEAT_PATH_BYTES])
{
    int error_number = errno;
    segment_path(storage, log, base_pos, text);
    errno = error_number;
}

void segment_index_describe(const struct leat_storage *storage, const struct log *log,
                            uint64_t base_pos, char text[LEAT_PATH_BYTES])
{
    int error_number = errno;
    segment_index_path(storage, log, base_pos, text);
    errno = error_number;
}

/* ---- opening ---- */

int segment_open_for_read(const struct leat_storage *storage, const struct log *log,
                          uint64_t base_pos)
{
    char path[LEAT_PATH_BYTES];
    LEAT_ASSERT(base_pos % log->shape.segment_bytes == 0);
    segment_path(storage, log, base_pos, path);
    return leat_file_open(path, false);
}

int segment_open_for_write(const struct leat_storage *storage, const struct log *log,
                           uint64_t base_pos)
{
    char path[LEAT_PATH_BYTES];
    segment_path(storage, log, base_pos, path);
    return leat_file_open(path, true);
}

int segment_open_for_client(const struct leat_storage *storage, const struct log *log,
                            uint64_t base_pos)
{
    char path[LEAT_PATH_BYTES];
    segment_path(storage, log, base_pos, path);
    return open(path, O_RDONLY | O_CLOEXEC);
}

int segment_open_active_for_client(const struct leat_storage *storage, const struct log *log,
                                   uint64_t base_pos)
{
    int fd = segment_open_for_client(storage, log, base_pos);
    if (fd >= 0)
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
    return fd;
}

/* ---- creating and removing ---- */

int segment_create(const struct leat_storage *storage, const struct log *log, uint64_t base_pos)
{
    char path[LEAT_PATH_BYTES];
    segment_path(storage, log, base_pos, path);
    return leat_file_create(path);
}

int segment_create_first(const char *directory)
{
    char path[LEAT_PATH_BYTES + 64];
    snprintf(path, sizeof(path), "%s/" SEGMENT_FIRST_NAME, directory);
    return leat_file_create(path);
}

int segment_flush(const struct leat_storage *storage, const struct log *log, uint64_t base_pos)
{
    char path[LEAT_PATH_BYTES];
    segment_path(storage, log, base_pos, path);
    return leat_path_flush(path);
}

/* The kernel grants a write lease only on a file without other descriptors, whatever a client says.
 * If somebody opens the file during the lease, the signal is one that is ignored. */
static bool path_is_closed(const char *path)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool is_closed = fcntl(fd, F_SETSIG, SIGURG) == 0 && fcntl(fd, F_SETLEASE, F_WRLCK) == 0;
    close(fd);
    return is_closed;
}

bool segment_is_unshared(const struct leat_storage *storage, const struct log *log,
                         uint64_t base_pos, bool may_be_open)
{
    char path[LEAT_PATH_BYTES];
    struct stat status;
    segment_path(storage, log, base_pos, path);
    return stat(path, &status) == 0 && status.st_nlink == 1 &&
           status.st_size == (off_t)log->shape.segment_bytes &&
           (!may_be_open || path_is_closed(path));
}

bool segment_recycle(const struct leat_storage *storage, const struct log *log, uint64_t from_pos,
                     uint64_t to_pos)
{
    char from[LEAT_PATH_BYTES], to[LEAT_PATH_BYTES];
    segment_path(storage, log, from_pos, from);
    segment_path(storage, log, to_pos, to);
    return leat_path_size(from) == (int64_t)log->shape.segment_bytes && rename(from, to) == 0;
}

/* Of a file whose descriptor a reader was given: who keeps that is not to keep its bytes on the
 * disk. Empty after its name is gone, so that no start finds a short one; and not if it has another
 * name, which is somebody's backup. */
static bool unlink_and_empty(const char *path)
{
    struct stat st;
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool gone = unlink(path) == 0;
    if (gone && fd >= 0 && fstat(fd, &st) == 0 && st.st_nlink == 0)
        gone = ftruncate(fd, 0) == 0;
    if (fd >= 0)
        close(fd);
    return gone;
}

bool segment_remove(const struct leat_storage *storage, const struct log *log, uint64_t base_pos,
                    bool may_be_open)
{
    char path[LEAT_PATH_BYTES];
    segment_path(storage, log, base_pos, path);
    return may_be_open ? unlink_and_empty(path) : unlink(path) == 0;
}

/* ---- the index ---- */

bool segment_index_exists(const struct leat_storage *storage, const struct log *log,
                          uint64_t base_pos)
{
    char path[LEAT_PATH_BYTES];
    segment_index_path(storage, log, base_pos, path);
    return leat_path_size(path) >= 0;
}

int segment_index_open(const struct leat_storage *storage, const struct log *log, uint64_t base_pos)
{
    char path[LEAT_PATH_BYTES];
    segment_index_path(storage, log, base_pos, path);
    return open(path, O_RDONLY | O_CLOEXEC);
}

bool segment_index_write(const struct leat_storage *storage, const struct log *log,
                         uint64_t base_pos, const void *bytes, uint64_t length_bytes)
{
    char path[LEAT_PATH_BYTES], new_path[LEAT_PATH_BYTES + 8];
    segment_index_path(storage, log, base_pos, path);
    snprintf(new_path, sizeof(new_path), "%s.new", path);
    int fd = leat_file_create(new_path);
    if (fd < 0)
        return false;
    bool whole = leat_file_write(fd, bytes, length_bytes, 0) == LEAT_OK && fsync(fd) == 0;
    close(fd);
    whole = whole && rename(new_path, path) == 0;
    if (!whole)
        unlink(new_path);
    return whole;
}

void segment_index_remove(const struct leat_storage *storage, const struct log *log,
                          uint64_t base_pos)
{
    char path[LEAT_PATH_BYTES];
    segment_index_path(storage, log, base_pos, path);
    unlink(path);
}

/* ---- a repair's copy ---- */

int segment_repair_create(const struct leat_storage *storage, const struct log *log,
                          uint64_t base_pos)
{
    char path[LEAT_PATH_BYTES];
    segment_repair_path(storage, log, base_pos, path);
    return leat_file_create(path);
}

bool segment_repair_install(const struct leat_storage *storage, const struct log *log,
                            uint64_t base_pos)
{
    char from[LEAT_PATH_BYTES], to[LEAT_PATH_BYTES];
    segment_repair_path(storage, log, base_pos, from);
    segment_path(storage, log, base_pos, to);
    return rename(from, to) == 0;
}

void segment_repair_remove(const struct leat_storage *storage, const struct log *log,
                           uint64_t base_pos)
{
    char path[LEAT_PATH_BYTES];
    segment_repair_path(storage, log, base_pos, path);
    unlink(path);
}
