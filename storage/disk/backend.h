/* SPDX-License-Identifier: Apache-2.0
 *
 * What disk.c needs of an implementation of storage/disk.h. That header describes each function.
 */
#ifndef LEAT_STORAGE_BACKEND_H
#define LEAT_STORAGE_BACKEND_H

#include "storage/disk.h"

struct disk_backend {
    void (*close)(struct leat_disk *disk);
    int (*register_files)(struct leat_disk *disk, const int *fds, unsigned count);
    /* These two are NULL if it registers no buffers. */
    int (*register_buffers)(struct leat_disk *disk, const struct iovec *buffers, unsigned count);
    void (*release_buffer)(struct leat_disk *disk, int buffer);
    void (*write)(struct leat_disk *disk, uint64_t tag, struct leat_disk_file file,
                  const void *bytes, uint32_t length_bytes, uint64_t offset, int buffer);
    void (*read)(struct leat_disk *disk, uint64_t tag, struct leat_disk_file file, void *bytes,
                 uint32_t length_bytes, uint64_t offset);
    int (*submit)(struct leat_disk *disk);
    unsigned (*reap)(struct leat_disk *disk, struct leat_disk_done *done, unsigned max);
    int (*wait)(struct leat_disk *disk, uint64_t longest_ns); /* after a submit */
};

/* The first member of each implementation's state. */
struct leat_disk {
    const struct disk_backend *backend;
    int wait_fd;
};

int disk_uring_open(struct leat_disk_polling polling, struct leat_disk **ret_disk);
int disk_threads_open(struct leat_disk **ret_disk);

#endif
