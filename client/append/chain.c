/* SPDX-License-Identifier: Apache-2.0
 *
 * Chained conditions (chain.h).
 */
#include "client_private.h"

/* NOLINTNEXTLINE(misc-redundant-expression) */
_Static_assert(LEAT_CHAINED == LEAT_RING_CHAINED, "one flag, two headers");

#define NEVER UINT64_MAX /* a condition that no log meets */

static bool chain_continues(const struct client_log *log, uint64_t condition)
{
    return log->chain.sequence != 0 && log->chain.sequence + 1 == log->next_sequence &&
           condition == (log->chain.end_offset | LEAT_CHAINED);
}

uint64_t client_chain_link(struct client_log *log, uint64_t condition, uint32_t record_count)
{
    struct client_chain *chain = &log->chain;
    uint64_t offset = condition & ~LEAT_CHAINED;
    if (condition != offset && !chain_continues(log, condition))
        condition = NEVER;
    *chain =
        (struct client_chain){.sequence = log->next_sequence, .end_offset = offset + record_count};
    return condition;
}
