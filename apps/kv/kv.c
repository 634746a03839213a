/* SPDX-License-Identifier: Apache-2.0
 *
 * The state and the clock that all files of leat-kv share. See kv.h.
 */
#include "kv.h"

#include <time.h>

struct kv kv;

uint64_t kv_clock_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}
