/* SPDX-License-Identifier: Apache-2.0
 *
 * See directory.h. A pin is a shared flock on the directory itself.
 */
#include "standby/directory.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/compare.h"
#include "base/system/now.h"

int standby_fail(char *error, int rc, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(error, STANDBY_ERROR_BYTES, format, arguments);
    va_end(arguments);
    return rc;
}

int standby_fail_file(struct standby_directory *directory, const char *verb, const char *name)
{
    bool is_full = errno == ENOSPC || errno == EDQUOT;
    return standby_fail(directory->error, is_full ? LEAT_ENOSPACE : LEAT_EIO,
                        "cannot %s %s%s%s: %s%s", verb, directory->path, name[0] ? "/" : "", name,
                        strerror(errno), is_full ? ": free some space on that disk" : "");
}

const char *standby_log_name(uint32_t log_id, char name[STANDBY_NAME_BYTES])
{
    (void)snprintf(name, STANDBY_NAME_BYTES, "log-%" PRIu32, log_id);
    return name;
}

const char *standby_segment_name(uint32_t log_id, uint64_t base_pos, char name[STANDBY_NAME_BYTES])
{
    (void)snprintf(name, STANDBY_NAME_BYTES, "log-%" PRIu32 "/%016" PRIx64 ".segment", log_id,
                   base_pos);
    return name;
}

void standby_default_path(const char *data_dir, char ret_path[STANDBY_PATH_BYTES])
{
    size_t length = strlen(data_dir);
    while (length > 1 && data_dir[length - 1] == '/')
        length--;
    (void)snprintf(ret_path, STANDBY_PATH_BYTES, "%.*s.standby", (int)length, data_dir);
}

/* ---- opening and locking ---- */

static int parent_flush(struct standby_directory *directory)
{
    int parent = openat(directory->descriptor, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc =
        parent >= 0 && fsync(parent) == 0 ? LEAT_OK : standby_fail_file(directory, "flush", "..");
    if (parent >= 0)
        close(parent);
    return rc;
}

int standby_open(struct standby_directory *directory, const char *path, bool creates)
{
    *directory = (struct standby_directory){.descriptor = -1, .lock = -1};
    if (snprintf(directory->path, sizeof(directory->path), "%s", path) >= (int)STANDBY_PATH_BYTES)
        return standby_fail(directory->error, LEAT_EINVAL,
                            "the directory's path is too long, expected less than %u bytes",
                            STANDBY_PATH_BYTES);
    bool is_new = creates && mkdir(path, 0700) == 0;
    if (creates && !is_new && errno != EEXIST)
        return standby_fail_file(directory, "create", "");
    directory->descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory->descriptor < 0 && errno == ENOENT)
        return standby_fail(directory->error, LEAT_ENOLOG,
                            "%s does not exist: run leat standby follow, or name its --dir", path);
    if (directory->descriptor < 0)
        return standby_fail_file(directory, "open", "");
    return is_new ? parent_flush(directory) : LEAT_OK;
}

void standby_close(struct standby_directory *directory)
{
    if (directory->lock >= 0)
        close(directory->lock);
    if (directory->descriptor >= 0)
        close(directory->descriptor);
    directory->lock = directory->descriptor = -1;
}

int standby_lock(struct standby_directory *directory, uint64_t timeout_ns)
{
    if (directory->lock >= 0)
        return LEAT_OK;
    uint64_t began_ns = leat_now_ns(CLOCK_MONOTONIC);
    int lock = openat(directory->descriptor, "lock", O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    if (lock < 0)
        return standby_fail_file(directory, "open", "lock");
    while (flock(lock, LOCK_EX | LOCK_NB) != 0) {
        int rc = errno != EWOULDBLOCK ? standby_fail_file(directory, "lock", "lock") : LEAT_OK;
        if (rc == LEAT_OK && leat_now_ns(CLOCK_MONOTONIC) - began_ns >= timeout_ns)
            rc = standby_fail(directory->error, LEAT_EINUSE,
                              "%s is in use by a follower or a promotion: stop that first",
                              directory->path);
        if (rc != LEAT_OK) {
            close(lock);
            return rc;
        }
        usleep(5000);
    }
    directory->lock = lock;
    return LEAT_OK;
}

int standby_pin(struct standby_directory *directory)
{
    return flock(directory->descriptor, LOCK_SH) == 0 ? LEAT_OK
                                                      : standby_fail_file(directory, "lock", "");
}

bool standby_exclude_pins(struct standby_directory *directory)
{
    return flock(directory->descriptor, LOCK_EX | LOCK_NB) == 0;
}

void standby_unpin(struct standby_directory *directory)
{
    (void)flock(directory->descriptor, LOCK_UN);
}

/* ---- files ---- */

static int cut_read(struct standby_directory *directory, int file, struct standby_cut **ret_cut)
{
    struct stat status;
    const char *why = NULL;
    if (fstat(file, &status) != 0)
        return standby_fail_file(directory, "read", "cut");
    /* A later format may be longer, and must be told from damage by its checksum. */
    size_t bytes = status.st_size < 16 * (off_t)STANDBY_CUT_BYTES_MAX ? (size_t)status.st_size : 0;
    struct standby_cut *cut = malloc(bytes + 1);
    if (!cut)
        return standby_fail(directory->error, LEAT_ENOMEM, "no memory for the cut");
    ssize_t got = pread(file, cut, bytes, 0);
    int rc = got < 0 ? standby_fail_file(directory, "read", "cut")
                     : standby_cut_check(cut, (size_t)got, &why);
    if (why)
        (void)standby_fail(directory->error, rc, "%s/cut %s: %s%s", directory->path,
                           rc == LEAT_EVERSION ? "cannot be used" : "is damaged", why,
                           rc == LEAT_EVERSION ? "" : ": follow into a new directory");
    if (rc == LEAT_OK)
        *ret_cut = cut;
    else
        free(cut);
    return rc;
}

int standby_load(struct standby_directory *directory, struct standby_cut **ret_cut)
{
    int file = openat(directory->descriptor, "cut", O_RDONLY | O_CLOEXEC);
    if (file < 0 && errno == ENOENT)
        return standby_fail(directory->error, LEAT_ENOLOG, "%s has no cut yet", directory->path);
    if (file < 0)
        return standby_fail_file(directory, "open", "cut");
    int rc = cut_read(directory, file, ret_cut);
    close(file);
    return rc;
}

uint64_t standby_taken_ns(const struct standby_directory *directory, const struct standby_cut *cut)
{
    struct stat status;
    if (fstatat(directory->descriptor, "cut", &status, 0) != 0 || status.st_mtim.tv_sec <= 0)
        return cut->time_ns;
    return least(cut->time_ns,
                 (uint64_t)status.st_mtim.tv_sec * 1000000000u + (uint64_t)status.st_mtim.tv_nsec);
}

static bool write_all(int file, const char *bytes, size_t length_bytes)
{
    for (size_t done = 0; done < length_bytes;) {
        ssize_t count = write(file, bytes + done, length_bytes - done);
        if (count < 0 && errno != EINTR)
            return false;
        done += count > 0 ? (size_t)count : 0;
    }
    return true;
}

int standby_replace(struct standby_directory *directory, const char *name, const void *bytes,
                    size_t length_bytes, bool is_durable)
{
    char draft[STANDBY_NAME_BYTES];
    int at = directory->descriptor;
    (void)snprintf(draft, sizeof(draft), "%s.new", name);
    int file = openat(at, draft, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (file < 0)
        return standby_fail_file(directory, "create", draft);
    bool is_done = write_all(file, bytes, length_bytes) && (!is_durable || fsync(file) == 0) &&
                   renameat(at, draft, at, name) == 0 && (!is_durable || fsync(at) == 0);
    int rc = is_done ? LEAT_OK : standby_fail_file(directory, "write", name);
    close(file);
    if (!is_done)
        (void)unlinkat(at, draft, 0);
    return rc;
}

int standby_store(struct standby_directory *directory, struct standby_cut *cut)
{
    standby_cut_seal(cut);
    return standby_replace(directory, "cut", cut, standby_cut_bytes(cut), true);
}

int standby_end_following(struct standby_directory *directory, uint64_t timeout_ns)
{
    int rc = standby_replace(directory, "promoted", "", 0, true);
    return rc == LEAT_OK ? standby_lock(directory, timeout_ns) : rc;
}

bool standby_is_promoted(const struct standby_directory *directory)
{
    return faccessat(directory->descriptor, "promoted", F_OK, 0) == 0;
}
