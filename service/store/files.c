/* SPDX-License-Identifier: Apache-2.0
 *
 * The temporary files that hold snapshots (SC5). See system.h.
 * Tests: tests/apps/service/test_service_budgets.py.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "store/system.h"

#define SPARE_BYTES (256ull << 20) /* stay free, because the disk may also hold a node's logs */
#define PROBE_BYTES (1 << 20)

int system_memory_file(void)
{
    int file = memfd_create("leat-snapshot", MFD_CLOEXEC);
    return file >= 0 ? file : LEAT_ESYSTEM;
}

/* A directory that the user has chosen may be in memory. */
static bool is_suitable(const char *directory, bool is_chosen, uint64_t bytes)
{
    struct statfs disk;
    return directory && statfs(directory, &disk) == 0 &&
           (is_chosen || (disk.f_type != TMPFS_MAGIC && disk.f_type != RAMFS_MAGIC)) &&
           disk.f_bavail * (uint64_t)disk.f_bsize >= bytes + SPARE_BYTES;
}

static int file_create_in(const char *directory)
{
    char path[PATH_MAX];
    int file = open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (file >= 0 || errno != EOPNOTSUPP)
        return file;
    snprintf(path, sizeof(path), "%s/leat-snapshot-XXXXXX", directory);
    if ((file = mkostemp(path, O_CLOEXEC)) >= 0)
        unlink(path);
    return file;
}

int system_disk_file(uint64_t bytes)
{
    const char *const directories[] = {secure_getenv("LEAT_SNAPSHOT_DIR"), secure_getenv("TMPDIR"),
                                       "/var/tmp", "/tmp"};
    for (size_t i = 0; i < sizeof(directories) / sizeof(directories[0]); i++) {
        int file = is_suitable(directories[i], i == 0, bytes) ? file_create_in(directories[i]) : -1;
        if (file >= 0)
            return file;
    }
    return LEAT_ENOSPACE;
}

bool system_file_is_full(int file)
{
    off_t end = lseek(file, 0, SEEK_END);
    return end >= 0 && fallocate(file, FALLOC_FL_KEEP_SIZE, end, PROBE_BYTES) != 0 &&
           (errno == ENOSPC || errno == EDQUOT);
}
