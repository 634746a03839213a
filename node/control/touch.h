/* SPDX-License-Identifier: Apache-2.0
 *
 * A worker answers some commands into fresh mappings, which have room for the most logs. The
 * control thread first takes the page faults of what the worker will use, so that the pass stays
 * short. Tests: tests/system/clients/test_spinning.py.
 */
#ifndef LEAT_NODE_TOUCH_H
#define LEAT_NODE_TOUCH_H

#include "status.h"

/* Its head, and `count` rows of each table from `first` on. */
void catalogue_touch(struct node_catalogue *catalogue, size_t first, size_t count);
/* What the next slice fills. */
void status_touch(struct node_status *status);

#endif
