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
#pragma weak leat_disk_open_polled

static int choose_open(const struct leat_disk_choice *choice, struct leat_disk **ret_disk)
{
    if (choice->polling.is_on && leat_disk_open_polled)
        return leat_disk_open_polled(choice->polling.core, ret_disk);
    LEAT_ASSERT(choice->io != LEAT_DISK_THREADS || leat_disk_open_threads);
    return choice->io == LEAT_DISK_THREADS ? leat_disk_open_threads(ret_disk)
                                           : leat_disk_open(ret_disk);
}

static int choose_try(const struct leat_disk_choice *choice, const int *fds, unsigned count,
                      struct leat_disk **ret_disk)
{
    struct leat_disk *disk = NULL;
    int rc = choose_open(choice, &disk);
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
        int rc = choose_try(choice, fds, count, ret_disk);
        if (rc == LEAT_OK || choice->io == LEAT_DISK_URING || choice->polling.is_on ||
            !leat_disk_open_threads) {
            choice->io = LEAT_DISK_URING;
            return rc;
        }
        *choice = (struct leat_disk_choice){.io = LEAT_DISK_THREADS, .uring_errno = errno};
    }
    return choose_try(choice, fds, count, ret_disk);
}
