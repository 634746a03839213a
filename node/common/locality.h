/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps a pinned worker's memory on its own NUMA node. Linux places a page on the node of the
 * thread that first touches it, and other threads allocate most of a worker's memory. Such a thread
 * calls locality_enter() first, and locality_leave() afterwards.
 *
 * It is a preference, so a full node spills over. Nothing happens on a host with one node, or if
 * the operator has set a memory policy, as with numactl. Any thread. Tests: tests/pci/numa.sh.
 */
#ifndef LEAT_NODE_LOCALITY_H
#define LEAT_NODE_LOCALITY_H

#include <stddef.h>

#include "node/config.h"

/* Where a worker shall run; -1: the scheduler's choice. */
int locality_lcore(const struct leat_config *config, uint32_t worker);

/* The calling thread allocates on this worker's node. Threads that it starts inherit that. */
void locality_enter(const struct leat_config *config, uint32_t worker);
void locality_leave(void);

/* Between those two, for a shared mapping of a file on tmpfs: the file's later pages go to that
 * node too, whoever allocates them. Its pages move there, unless another process maps them. */
void locality_bind(void *map, size_t bytes);

#endif
