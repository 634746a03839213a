/* SPDX-License-Identifier: Apache-2.0
 *
 * See locality.h.
 */
#include "locality.h"

#include <limits.h>
#include <numa.h>
#include <numaif.h>

#include "base/assert.h"

#define MASK_BITS (sizeof(unsigned long) * CHAR_BIT)

/* The mask of the node that this thread prefers; 0: none. */
static _Thread_local unsigned long preferred;

int locality_lcore(const struct leat_config *config, uint32_t worker)
{
    if (worker < config->lcore_count)
        return (int)config->lcores[worker];
    return worker == 0 ? config->lcore : -1;
}

void locality_enter(const struct leat_config *config, uint32_t worker)
{
    int lcore = locality_lcore(config, worker), policy;
    LEAT_ASSERT(preferred == 0);
    if (lcore < 0 || numa_max_node() <= 0 || get_mempolicy(&policy, NULL, 0, NULL, 0) != 0 ||
        policy != MPOL_DEFAULT)
        return;
    int node = numa_node_of_cpu(lcore);
    unsigned long mask = node >= 0 && node < (int)MASK_BITS ? 1UL << node : 0;
    /* The kernel reads one bit fewer than it is told. It refuses a node that has no memory. */
    if (mask != 0 && set_mempolicy(MPOL_PREFERRED, &mask, MASK_BITS + 1) == 0)
        preferred = mask;
}

void locality_leave(void)
{
    if (preferred != 0)
        (void)set_mempolicy(MPOL_DEFAULT, NULL, 0);
    preferred = 0;
}

void locality_bind(void *map, size_t bytes)
{
    if (preferred != 0)
        (void)mbind(map, bytes, MPOL_PREFERRED, &preferred, MASK_BITS + 1, MPOL_MF_MOVE);
}
