/* SPDX-License-Identifier: Apache-2.0
 *
 * The freed pages of files in memory. A real node that writes to one may die of SIGBUS (LG4).
 */
#ifndef LEAT_SIM_HOLES_H
#define LEAT_SIM_HOLES_H

#include "files.h"

void holes_punch(struct sim_inode *inode, uint64_t offset, uint64_t bytes);
/* Returns 0 or ENOSPC. */
int holes_fill(struct sim_inode *inode, uint64_t offset, uint64_t bytes);

#endif
