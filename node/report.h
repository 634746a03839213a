/* SPDX-License-Identifier: Apache-2.0
 *
 * What a node says when it starts: a line each for mode, port, memory, disk, levels and limits.
 */
#ifndef LEAT_NODE_REPORT_H
#define LEAT_NODE_REPORT_H

#include "worker.h"

/* Of the node's first worker, when all are made. */
void report_start(const struct node_worker *first);

#endif
