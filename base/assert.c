/* SPDX-License-Identifier: Apache-2.0 */
#include "base/assert.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define STDERR_WAIT_MS 1000 /* a full pipe must not keep the process alive */

_Noreturn void leat_assert_fail(const char *expression, const char *file, int line)
{
    if (poll(&(struct pollfd){.fd = STDERR_FILENO, .events = POLLOUT}, 1, STDERR_WAIT_MS) != 0)
        fprintf(stderr, "leat: assertion failed: %s (%s:%d)\n", expression, file, line);
    abort();
}
