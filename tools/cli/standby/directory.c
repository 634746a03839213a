/* SPDX-License-Identifier: Apache-2.0
 *
 * See directory.h. A pin is a shared flock on the directory itself.
 */
#include "standby/directory.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/compare.h"
#include "base/system/now.h"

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

static const char *const cut_names[] = {"cut", "cut.copy"};

DIR *standby_list(const struct standby_directory *directory, const char *name)
{
    int folder = openat(directory->descriptor, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *list = folder >= 0 ? fdopendir(folder) : NULL;
    if (folder >= 0 && !list)
        close(folder);
    return list;
}

static int cut_read(struct standby_directory *directory, int file, const char *name,
                    struct standby_cut **ret_cut)
{
    struct stat status;
    const char *why = NULL;
    if (fstat(file, &status) != 0)
        return standby_fail_file(directory, "read", name);
    /* A later format may be longer, and must be told from damage by its checksum. */
    size_t bytes = status.st_size < 16 * (off_t)STANDBY_CUT_BYTES_MAX ? (size_t)status.st_size : 0;
    struct standby_cut *cut = malloc(bytes + 1);
    if (!cut)
        return standby_fail(directory->error, LEAT_ENOMEM, "no memory for the cut");
    ssize_t got = pread(file, cut, bytes, 0);
    int rc = got < 0 ? standby_fail_file(directory, "read", name)
                     : standby_cut_check(cut, (size_t)got, &why);
    if (why)
        (void)standby_fail(directory->error, rc, "%s/%s %s: %s%s", directory->path, name,
                           rc == LEAT_EVERSION ? "cannot be used" : "is damaged", why,
                           rc == LEAT_EVERSION ? "" : ": follow into a new directory");
    if (rc == LEAT_OK)
        *ret_cut = cut;
    else
        free(cut);
    return rc;
}

static int cut_load(struct standby_directory *directory, const char *name,
                    struct standby_cut **ret_cut)
{
    int file = openat(directory->descriptor, name, O_RDONLY | O_CLOEXEC);
    if (file < 0 && errno == ENOENT)
        return standby_fail(directory->error, LEAT_ENOLOG, "%s has no cut yet", directory->path);
    if (file < 0)
        return standby_fail_file(directory, "open", name);
    int rc = cut_read(directory, file, name, ret_cut);
    close(file);
    return rc;
}

/* A crash can leave the copy one cut behind. The follower mends that before it deletes that
 * cut's segments. */
int standby_load(struct standby_directory *directory, struct standby_cut **ret_cut)
{
    struct standby_directory second = *directory;
    int rc = cut_load(directory, cut_names[0], ret_cut);
    if (rc == LEAT_OK || rc == LEAT_EVERSION || rc == LEAT_ENOMEM)
        return rc;
    int copy_rc = cut_load(&second, cut_names[1], ret_cut);
    if (rc != LEAT_ENOLOG && copy_rc != LEAT_OK)
        return rc;
    memcpy(directory->error, second.error, sizeof(second.error));
    return copy_rc;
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

static const char *draft_name(const char *name, char draft[STANDBY_NAME_BYTES])
{
    (void)snprintf(draft, STANDBY_NAME_BYTES, "%s.new", name);
    return draft;
}

static int draft_write(struct standby_directory *directory, const char *name, const void *bytes,
                       size_t length_bytes)
{
    char draft[STANDBY_NAME_BYTES];
    int file = openat(directory->descriptor, draft_name(name, draft),
                      O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (file < 0)
        return standby_fail_file(directory, "create", draft);
    int rc = write_all(file, bytes, length_bytes) && fsync(file) == 0
                 ? LEAT_OK
                 : standby_fail_file(directory, "write", name);
    close(file);
    return rc;
}

/* Renames the draft, or deletes it if `rc` is a failure. */
static int draft_finish(struct standby_directory *directory, const char *name, int rc)
{
    char draft[STANDBY_NAME_BYTES];
    int at = directory->descriptor;
    draft_name(name, draft);
    if (rc == LEAT_OK && renameat(at, draft, at, name) != 0)
        rc = standby_fail_file(directory, "write", name);
    if (rc != LEAT_OK)
        (void)unlinkat(at, draft, 0);
    return rc;
}

static int names_flush(struct standby_directory *directory, int rc)
{
    return rc != LEAT_OK || fsync(directory->descriptor) == 0
               ? rc
               : standby_fail_file(directory, "flush", "");
}

static int file_replace(struct standby_directory *directory, const char *name, const void *bytes,
                        size_t length_bytes)
{
    int rc = draft_write(directory, name, bytes, length_bytes);
    return names_flush(directory, draft_finish(directory, name, rc));
}

int standby_store(struct standby_directory *directory, struct standby_cut *cut)
{
    int rc = LEAT_OK;
    standby_cut_seal(cut);
    for (unsigned i = 0; i < 2 && rc == LEAT_OK; i++)
        rc = draft_write(directory, cut_names[i], cut, standby_cut_bytes(cut));
    for (unsigned i = 0; i < 2; i++)
        rc = draft_finish(directory, cut_names[i], rc);
    return names_flush(directory, rc);
}

int standby_mend(struct standby_directory *directory, const struct standby_cut *cut)
{
    int rc = LEAT_OK;
    for (unsigned i = 0; i < 2 && rc == LEAT_OK; i++) {
        struct standby_cut *found = NULL;
        (void)cut_load(directory, cut_names[i], &found);
        if (!found || found->crc != cut->crc)
            rc = file_replace(directory, cut_names[i], cut, standby_cut_bytes(cut));
        free(found);
    }
    return rc;
}

int standby_end_following(struct standby_directory *directory, uint64_t timeout_ns)
{
    int rc = file_replace(directory, "promoted", "", 0);
    return rc == LEAT_OK ? standby_lock(directory, timeout_ns) : rc;
}

bool standby_is_promoted(const struct standby_directory *directory)
{
    return faccessat(directory->descriptor, "promoted", F_OK, 0) == 0;
}
