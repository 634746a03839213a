/* SPDX-License-Identifier: Apache-2.0
 *
 * See room.h.
 */
#include "standby/room.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "storage/adopt.h"

#define ORDER_BYTES     (512u << 10) /* of leat recover, with the node's small files */
#define ORDER_LOG_BYTES 512u

/* The journals and the last segments. Sealed segments take space only if they cannot be linked. */
static uint64_t need_bytes(const struct leat_config *config, const struct standby_cut *cut,
                           bool can_link)
{
    uint64_t bytes = LEAT_JOURNAL_BYTES;
    while (bytes < config->journal_bytes)
        bytes *= 2;
    bytes = (bytes + bytes / 128) * config->worker_count + ORDER_BYTES; /* with the vote slots */
    for (const struct standby_log *log = cut->logs; log < cut->logs + cut->log_count; log++) {
        bytes += 2ull * LEAT_BLOCK_BYTES + ORDER_LOG_BYTES; /* its directory and genesis frame */
        if (leat_adopted_needs_file(log->end_pos, (log->row.flags & LEAT_BASE_SPARSE) != 0))
            bytes += log->row.segment_bytes + (can_link ? 0 : log->end_pos - log->start_pos);
    }
    return bytes;
}

/* After an error, ext4 refuses writes although its mount stays writable. Opening a file shows that,
 * and does not wait for a disk that hangs. */
static bool is_read_only(const struct standby_directory *directory)
{
    int file = openat(directory->descriptor, "cut", O_WRONLY | O_CLOEXEC);
    if (file < 0)
        return errno == EROFS;
    close(file);
    return false;
}

int standby_room_measure(const struct leat_config *config, struct standby_directory *directory,
                         const struct standby_cut *cut, struct standby_room *ret_room)
{
    struct standby_room room = {0};
    struct stat data, standby;
    struct statfs system;
    char *place = memcpy(room.place, config->data_dir, sizeof(room.place));
    for (char *end; stat(place, &data) != 0 && (end = strrchr(place, '/')) && place[1] != 0;)
        end[end == place] = 0;
    if (stat(place, &data) != 0 || statfs(place, &system) != 0 ||
        fstat(directory->descriptor, &standby) != 0)
        return standby_fail(directory->error, LEAT_ESYSTEM, "cannot look at %s and %s: %s", place,
                            directory->path, strerror(errno));
    if (system.f_type == TMPFS_MAGIC || system.f_type == RAMFS_MAGIC)
        return standby_fail(
            directory->error, LEAT_ESYSTEM,
            "%s is in memory (tmpfs): set storage.data_dir to a directory on a disk", place);
    bool has_failed = is_read_only(directory);
    if (has_failed || (access(place, W_OK) != 0 && errno == EROFS))
        return standby_fail(directory->error, LEAT_ESYSTEM,
                            "%s is on a read-only file system: see the kernel's log",
                            has_failed ? directory->path : place);
    room.can_link = data.st_dev == standby.st_dev;
    room.need_bytes = need_bytes(config, cut, room.can_link);
    room.free_bytes = (uint64_t)system.f_bavail * system.f_frsize;
    *ret_room = room;
    return LEAT_OK;
}
