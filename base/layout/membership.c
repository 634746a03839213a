/* SPDX-License-Identifier: Apache-2.0
 *
 * See base/layout/membership.h. Tests: tests/node/test_placement.c.
 */
#include "base/layout/membership.h"

#include <string.h>

static bool voters_are_sane(uint16_t mask, unsigned count)
{
    return mask >> count == 0 && (unsigned)__builtin_popcount(mask) <= LEAT_MEMBERS_MAX;
}

bool leat_log_config_is_sane(const struct leat_log_config *config)
{
    if (config->epoch == 0 || config->count > LEAT_HOLDERS_MAX || config->voters == 0 ||
        !voters_are_sane(config->voters, config->count) ||
        !voters_are_sane(config->old_voters, config->count) ||
        (config->flags & ~LEAT_CONFIG_FORCED) != 0)
        return false;
    uint32_t last_id = 0;
    for (unsigned i = 0; i < config->count; i++) {
        if (config->replicas[i].node_id <= last_id || config->replicas[i].name > config->version)
            return false;
        last_id = config->replicas[i].node_id;
    }
    return config->version != LEAT_NAME_MIRROR;
}

bool leat_node_row_is_sane(const struct leat_node_row *row)
{
    static const struct leat_node_row free_row;
    if (row->state == LEAT_NODE_FREE)
        return memcmp(row, &free_row, sizeof(*row)) == 0;
    return row->node_id != 0 && row->state <= LEAT_NODE_LEAVING &&
           (row->flags & ~(LEAT_NODE_DRAINED | LEAT_NODE_CLIENT | LEAT_NODE_PREFERRED)) == 0 &&
           row->rack[LEAT_RACK_BYTES - 1] == 0 && row->address.host[LEAT_HOST_BYTES - 1] == 0;
}

bool leat_placement_is_sane(const struct leat_placement_row *row, const struct leat_node_row *nodes)
{
    if (row->holder_count > LEAT_HOLDERS_MAX || row->founder_count == 0 ||
        row->founder_count > LEAT_MEMBERS_MAX || row->factor == 0 ||
        row->factor > LEAT_MEMBERS_MAX || row->former_factor > LEAT_MEMBERS_MAX ||
        row->moving > 1 || row->target == 0 || row->settled == 0 ||
        !voters_are_sane(row->target, row->holder_count) ||
        !voters_are_sane(row->settled, row->holder_count) || row->version == LEAT_NAME_MIRROR)
        return false;
    for (unsigned i = 0; i < row->founder_count; i++) {
        if (row->founders[i] <= (i > 0 ? row->founders[i - 1] : 0))
            return false;
    }
    for (unsigned i = 0; i < row->holder_count; i++) {
        if (row->rows[i] >= LEAT_NODES_MAX || nodes[row->rows[i]].state == LEAT_NODE_FREE ||
            leat_node_is_client(&nodes[row->rows[i]]) ||
            (i > 0 && row->rows[i] <= row->rows[i - 1]) || row->names[i] > row->version)
            return false;
    }
    return true;
}
