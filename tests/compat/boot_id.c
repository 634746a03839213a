/* SPDX-License-Identifier: Apache-2.0
 *
 * Preloaded into leatd: reads the boot id from the file that $LEAT_TEST_BOOT_ID names. A node uses
 * a leftover arena only in the boot that wrote it, and a fixture was written in another one.
 */
#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

__attribute__((visibility("default"))) int open64(const char *path, int flags, ...)
{
    mode_t mode = 0;
    if ((flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE) {
        va_list arguments;
        va_start(arguments, flags);
        mode = va_arg(arguments, mode_t);
        va_end(arguments);
    }
    const char *other = getenv("LEAT_TEST_BOOT_ID");
    if (other && strcmp(path, "/proc/sys/kernel/random/boot_id") == 0)
        path = other;
    return (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}
