/* SPDX-License-Identifier: Apache-2.0
 *
 * Chooses between io_uring and threads. Tests: tests/system/tools/test_setup.py.
 */
#include <errno.h>
#include <stddef.h>

#include "base/assert.h"
#include "leat/error.h"
#include "storage/disk.h"

#pragma weak leat_disk_open_threads /* a fake disk has only one implementation */

static int choose_try(int (*open_disk)(struct leat_disk **), const int *fds, unsigned count,
                      struct leat_disk **ret_disk)
{
    struct leat_disk *disk = NULL;
    LEAT_ASSERT(open_disk);
    int rc = open_disk(&disk);
    if (rc != LEAT_OK)
        return rc;
    if (count > 0 && leat_disk_register_files(disk, fds, count) != LEAT_OK) {
        int reason = errno;
        leat_disk_close(disk);
        errno = reason;
        return LEAT_ESYSTEM;
    }
    *ret_disk = disk;
    return LEAT_OK;
}

int leat_disk_choose(struct leat_disk_choice *choice, const int *fds, unsigned count,
                     struct leat_disk **ret_disk)
{
    if (choice->io != LEAT_DISK_THREADS) {
        int rc = choose_try(leat_disk_open, fds, count, ret_disk);
        if (rc == LEAT_OK || choice->io == LEAT_DISK_URING || !leat_disk_open_threads) {
            choice->io = LEAT_DISK_URING;
            return rc;
        }
        *choice = (struct leat_disk_choice){.io = LEAT_DISK_THREADS, .uring_errno = errno};
    }
    return choose_try(leat_disk_open_threads, fds, count, ret_disk);
}
