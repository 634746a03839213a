/* SPDX-License-Identifier: Apache-2.0
 *
 * See shared.h. Tests: tests/sim (scribble.c), tests/fuzz/ring.c.
 */
#include <string.h>

#include "base/local/copied.h"
#include "shared.h"

uint64_t shared_word(const struct leat_ring_word *word)
{
    return __atomic_load_n(&word->value, __ATOMIC_ACQUIRE);
}

void shared_record(const uint8_t *at, struct leat_ring_record *ret_record)
{
    memcpy(ret_record, at, sizeof(*ret_record));
    leat_copied(ret_record);
}
