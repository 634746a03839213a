/* SPDX-License-Identifier: Apache-2.0
 *
 * The descriptors that replies carry. A reply that is too long for a packet goes out as a sealed
 * file in memory. Control thread.
 */
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "control_private.h"

static bool write_all(int descriptor, const struct iovec *part)
{
    for (size_t at = 0; at < part->iov_len;) {
        ssize_t done = write(descriptor, (const char *)part->iov_base + at, part->iov_len - at);
        if (done <= 0)
            return false;
        at += (size_t)done;
    }
    return true;
}

int control_memfd(const struct iovec *parts, unsigned count)
{
    const int seals = F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE | F_SEAL_SEAL;
    int descriptor = memfd_create("leat-reply", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    bool is_written = descriptor >= 0;
    for (unsigned i = 0; i < count && is_written; i++)
        is_written = write_all(descriptor, &parts[i]);
    if (is_written && fcntl(descriptor, F_ADD_SEALS, seals) == 0)
        return descriptor;
    if (descriptor >= 0)
        close(descriptor);
    return -1;
}

int control_read_only(int descriptor)
{
    char path[64];
    int flags = fcntl(descriptor, F_GETFL);
    if (flags >= 0 && (flags & O_ACCMODE) == O_RDONLY)
        return descriptor;
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", descriptor);
    int read_only = open(path, O_RDONLY | O_CLOEXEC);
    close(descriptor);
    return read_only;
}
