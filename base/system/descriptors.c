/* SPDX-License-Identifier: Apache-2.0 */
#include "base/system/descriptors.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdatomic.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define DESCRIPTORS_WANTED 65536u /* more than the most logs, clients and workers need together */

static _Atomic uint32_t descriptors_limit;

void leat_descriptors_fill(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) < 0)
            (void)open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
    }
}

void leat_descriptors_raise(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return;
    struct rlimit raised = limit;
    raised.rlim_cur = limit.rlim_max < DESCRIPTORS_WANTED ? limit.rlim_max : DESCRIPTORS_WANTED;
    if (raised.rlim_cur > limit.rlim_cur && setrlimit(RLIMIT_NOFILE, &raised) == 0)
        limit = raised;
    atomic_store(&descriptors_limit,
                 limit.rlim_cur < INT32_MAX ? (uint32_t)limit.rlim_cur : INT32_MAX);
}

uint32_t leat_descriptors_limit(void)
{
    return atomic_load(&descriptors_limit);
}

uint32_t leat_descriptors_count(void)
{
    uint32_t count = 0, limit = leat_descriptors_limit();
    struct stat listing;
    if (stat("/proc/self/fd", &listing) == 0 && listing.st_size > 0) /* from Linux 6.2 on */
        return (uint32_t)listing.st_size;
    for (uint32_t fd = 0; fd < limit && fd < DESCRIPTORS_WANTED; fd++)
        count += fcntl((int)fd, F_GETFD) >= 0;
    return count;
}

bool leat_descriptors_can_bind(uint32_t ipv4)
{
    const struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(ipv4)};
    int descriptor = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0)
        return false;
    int rc = bind(descriptor, (const struct sockaddr *)&address, sizeof(address)), reason = errno;
    close(descriptor);
    errno = reason;
    return rc == 0;
}
