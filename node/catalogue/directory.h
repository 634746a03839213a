/* SPDX-License-Identifier: Apache-2.0
 *
 * The node table, from worker 0 to all workers. A seqlock, like the access table (access.h).
 */
#ifndef LEAT_NODE_DIRECTORY_H
#define LEAT_NODE_DIRECTORY_H

#include <stdatomic.h>

#include "catalogue.h"

struct node_directory {
    uint32_t feature_level; /* 0: there is no table yet */
    uint32_t last_node_id;
    uint32_t has_preferred_racks; /* 1 or 0 */
    struct leat_node_row nodes[LEAT_NODES_MAX];
};

struct node_directory_table {
    _Atomic uint64_t version; /* odd while it is written */
    struct node_directory directory;
};

/* Worker 0. Writes only if the table has changed. */
void directory_publish(struct node_directory_table *table, const struct node_catalogue *catalogue);

/* Any worker. False: the table is still of *version, or is being written. */
bool directory_read(const struct node_directory_table *table, uint64_t *version,
                    struct node_directory *ret_directory);

#endif
