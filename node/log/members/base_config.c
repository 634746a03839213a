/* SPDX-License-Identifier: Apache-2.0
 *
 * Apart from members.c, so that `leat recover` links without DPDK.
 */
#include "logs.h"

struct leat_log_config log_config_of_base(const struct leat_base *base)
{
    if (base->config)
        return *base->config;
    struct leat_log_config config = {.epoch = 1,
                                     .voters = (uint16_t)((1u << base->head->member_count) - 1),
                                     .count = base->head->member_count};
    for (unsigned i = 0; i < config.count; i++)
        config.replicas[i].node_id = base->members[i].node_id;
    return config;
}
