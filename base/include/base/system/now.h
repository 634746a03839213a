/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads a clock of the system. Workers use dataplane/clock.h instead. Any thread.
 */
#ifndef LEAT_BASE_NOW_H
#define LEAT_BASE_NOW_H

#include <stdint.h>
#include <time.h>

static inline uint64_t leat_now_ns(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

#endif
