/* SPDX-License-Identifier: Apache-2.0
 *
 * storage/disk.h on a real disk: passes each call to disk_uring.c or disk_threads.c.
 */
#include <errno.h>

#include "backend.h"
#include "leat/error.h"

int leat_disk_open(struct leat_disk **ret_disk)
{
    return disk_uring_open((struct leat_disk_polling){0}, ret_disk);
}

int leat_disk_open_polled(uint32_t core, struct leat_disk **ret_disk)
{
    return disk_uring_open((struct leat_disk_polling){true, core}, ret_disk);
}

int leat_disk_open_threads(struct leat_disk **ret_disk)
{
    return disk_threads_open(ret_disk);
}

void leat_disk_close(struct leat_disk *disk)
{
    if (disk)
        disk->backend->close(disk);
}

int leat_disk_register_files(struct leat_disk *disk, const int *fds, unsigned count)
{
    return disk->backend->register_files(disk, fds, count);
}

int leat_disk_register_buffers(struct leat_disk *disk, const struct iovec *buffers, unsigned count)
{
    if (disk->backend->register_buffers)
        return disk->backend->register_buffers(disk, buffers, count);
    errno = EOPNOTSUPP;
    return LEAT_ESYSTEM;
}

void leat_disk_release_buffer(struct leat_disk *disk, int buffer)
{
    if (disk->backend->release_buffer)
        disk->backend->release_buffer(disk, buffer);
}

void leat_disk_write(struct leat_disk *disk, uint64_t tag, struct leat_disk_file file,
                     const void *bytes, uint32_t length_bytes, uint64_t offset, int buffer)
{
    disk->backend->write(disk, tag, file, bytes, length_bytes, offset, buffer);
}

void leat_disk_read(struct leat_disk *disk, uint64_t tag, struct leat_disk_file file, void *bytes,
                    uint32_t length_bytes, uint64_t offset)
{
    disk->backend->read(disk, tag, file, bytes, length_bytes, offset);
}

int leat_disk_submit(struct leat_disk *disk)
{
    return disk->backend->submit(disk);
}

unsigned leat_disk_reap(struct leat_disk *disk, struct leat_disk_done *done, unsigned max)
{
    return disk->backend->reap(disk, done, max);
}

int leat_disk_wait(struct leat_disk *disk, uint64_t longest_ns)
{
    int rc = leat_disk_submit(disk);
    return rc < 0 ? rc : disk->backend->wait(disk, longest_ns);
}

int leat_disk_wait_fd(const struct leat_disk *disk)
{
    return disk->wait_fd;
}
