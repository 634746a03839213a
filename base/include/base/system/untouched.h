/* SPDX-License-Identifier: Apache-2.0
 *
 * Tables that grow on demand. A table lies in anonymous memory at its largest size, and takes pages
 * only where it was written. These functions write only what differs. Pure; any thread.
 */
#ifndef LEAT_BASE_UNTOUCHED_H
#define LEAT_BASE_UNTOUCHED_H

#include <stdint.h>
#include <string.h>

#define LEAT_UNTOUCHED_STEP_BYTES 256u

static inline void leat_copy_changes(void *to, const void *from, size_t bytes)
{
    for (size_t at = 0; at < bytes; at += LEAT_UNTOUCHED_STEP_BYTES) {
        size_t step =
            bytes - at < LEAT_UNTOUCHED_STEP_BYTES ? bytes - at : LEAT_UNTOUCHED_STEP_BYTES;
        if (memcmp((uint8_t *)to + at, (const uint8_t *)from + at, step) != 0)
            memcpy((uint8_t *)to + at, (const uint8_t *)from + at, step);
    }
}

static inline void leat_clear_changes(void *table, size_t bytes)
{
    static const uint8_t zeros[LEAT_UNTOUCHED_STEP_BYTES];
    for (size_t at = 0; at < bytes; at += sizeof(zeros))
        leat_copy_changes((uint8_t *)table + at, zeros,
                          bytes - at < sizeof(zeros) ? bytes - at : sizeof(zeros));
}

#endif
