/* SPDX-License-Identifier: Apache-2.0 */
#include "base/layout/lineage.h"

#include <string.h>

/* The high half of an incarnation counts starts. The low half is random. */
static uint64_t start_count(uint64_t incarnation)
{
    return incarnation >> 32;
}

void leat_lineage_add(struct leat_lineage *lineage, struct leat_lineage_stamp stamp)
{
    struct leat_lineage_stamp *stamps = lineage->stamps;
    if (stamps[0].incarnation != stamp.incarnation)
        memmove(stamps + 1, stamps, (LEAT_LINEAGE_STAMPS - 1) * sizeof(*stamps));
    stamps[0] = stamp;
}

bool leat_lineage_contains(const struct leat_lineage *lineage, struct leat_lineage_stamp stamp)
{
    uint64_t oldest = 0;
    if (stamp.incarnation == 0)
        return true;
    for (unsigned i = 0; i < LEAT_LINEAGE_STAMPS && lineage->stamps[i].incarnation != 0; i++) {
        if (lineage->stamps[i].incarnation == stamp.incarnation)
            return stamp.round <= lineage->stamps[i].round;
        oldest = lineage->stamps[i].incarnation;
    }
    return start_count(stamp.incarnation) < start_count(oldest);
}
