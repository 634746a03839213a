/* SPDX-License-Identifier: Apache-2.0
 *
 * See flush_all.h.
 */
#include "flush_all.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "../state.h"

#define FLUSH_ALL_LOGS_MIN LEAT_TABLE_SIZE(64u, 3u)

/* Before Linux 5.8, syncfs() returns 0 although a write has failed. */
static bool kernel_reports_errors(void)
{
    struct utsname name;
    char *rest = NULL;
    if (uname(&name) != 0)
        return false;
    unsigned long major = strtoul(name.release, &rest, 10);
    return major > 5 || (major == 5 && *rest == '.' && strtoul(rest + 1, NULL, 10) >= 8);
}

/* Others may not pass syncfs() on to what stores their files, as FUSE does not. */
static bool file_system_is_known(const char *path)
{
    struct statfs system;
    return statfs(path, &system) == 0 &&
           (system.f_type == EXT4_SUPER_MAGIC || system.f_type == XFS_SUPER_MAGIC);
}

static bool logs_lie_beside_journal(const struct leat_storage *storage)
{
    char path[2 * LEAT_PATH_BYTES];
    struct stat journal, directory;
    if (fstat(storage->journal_fd, &journal) != 0)
        return false;
    for (uint32_t i = 0; i < storage->log_count; i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", storage->worker_path,
                       storage->logs[i].directory);
        if (stat(path, &directory) != 0 || directory.st_dev != journal.st_dev)
            return false;
    }
    return true;
}

enum flush_all_result flush_all(const struct leat_storage *storage)
{
    if (storage->log_count < FLUSH_ALL_LOGS_MIN || !kernel_reports_errors() ||
        !file_system_is_known(storage->worker_path) || !logs_lie_beside_journal(storage))
        return FLUSH_ALL_DECLINED;
    /* syncfs() need not empty the device's cache (CE18), nor report a failure of the file system's
     * own journal. The flush of any file does both. */
    bool is_flushed = syncfs(storage->journal_fd) == 0 && fsync(storage->journal_fd) == 0;
    return is_flushed ? FLUSH_ALL_DONE : FLUSH_ALL_FAILED;
}

enum flush_all_result flush_all_new(const char *worker_path, uint32_t log_count)
{
    if (log_count < FLUSH_ALL_LOGS_MIN || !kernel_reports_errors() ||
        !file_system_is_known(worker_path))
        return FLUSH_ALL_DECLINED;
    int fd = open(worker_path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return FLUSH_ALL_FAILED;
    bool is_flushed = syncfs(fd) == 0;
    int saved = errno;
    close(fd);
    errno = saved;
    return is_flushed ? FLUSH_ALL_DONE : FLUSH_ALL_FAILED;
}
