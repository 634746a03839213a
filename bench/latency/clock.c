/* SPDX-License-Identifier: Apache-2.0
 *
 * Replaces clock_gettime() for the nodes and the libraries, so that a thread's clocks can be
 * frozen. A single step takes microseconds, and every timer would be due in every pass otherwise.
 * The nodes' background threads keep the real clocks.
 */
#include <dlfcn.h>
#include <stdatomic.h>
#include <time.h>

#include "latency.h"

#define SECOND_NS 1000000000u

static int (*real_clock)(clockid_t, struct timespec *);
static _Thread_local bool is_frozen;
static _Atomic uint64_t frozen_ns;
static uint64_t wall_ahead_ns; /* of the monotonic clock */

UNCOUNTED __attribute__((visibility("default"))) int clock_gettime(clockid_t clock_id,
                                                                   struct timespec *tp)
{
    if (!is_frozen) {
        if (!real_clock) /* the first call precedes the first thread */
            *(void **)&real_clock = dlsym(RTLD_NEXT, "clock_gettime");
        return real_clock(clock_id, tp);
    }
    bool is_wall = clock_id == CLOCK_REALTIME || clock_id == CLOCK_REALTIME_COARSE;
    uint64_t now_ns = frozen_ns + (is_wall ? wall_ahead_ns : 0);
    tp->tv_sec = (time_t)(now_ns / SECOND_NS);
    tp->tv_nsec = (long)(now_ns % SECOND_NS);
    return 0;
}

UNCOUNTED static uint64_t read_ns(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * SECOND_NS + (uint64_t)now.tv_nsec;
}

UNCOUNTED uint64_t clock_now_ns(void)
{
    return read_ns(CLOCK_MONOTONIC);
}

void clock_freeze(void)
{
    if (frozen_ns == 0) {
        frozen_ns = read_ns(CLOCK_MONOTONIC);
        wall_ahead_ns = read_ns(CLOCK_REALTIME) - frozen_ns;
    }
    is_frozen = true;
}

bool clock_is_frozen(void)
{
    return is_frozen;
}

void clock_advance(uint64_t step_ns)
{
    if (is_frozen)
        frozen_ns += step_ns;
}
