/* SPDX-License-Identifier: Apache-2.0
 *
 * What a disk changes by itself. Nothing of what it was given last: damage there cannot be told
 * from a torn write by the replica alone (window.h; docs/internals/recovery.md, row J2).
 */
#ifndef LEAT_SIM_ROT_H
#define LEAT_SIM_ROT_H

#include "cluster.h"
#include "files.h"

/* One bit of this byte, on the medium. False: nothing lies there, or it was written just now. */
bool rot_at(struct sim_inode *file, uint64_t offset);
/* Somewhere on the node's disk: in a segment, in a record of a journal, in a vote slot whose twin
 * is whole (for that the node loses its power), seldom in what says whose the directory is. False:
 * nothing to be hurt was found. */
bool rot_anywhere(struct sim_node *node);

#endif
