/* SPDX-License-Identifier: Apache-2.0
 *
 * Faults that remove data without leaving a corrupt byte in its place, and the rules U1 to U4 that
 * cover them.
 */
#ifndef LEAT_SIM_LOSS_H
#define LEAT_SIM_LOSS_H

#include "cluster.h"

struct node_log;

void loss_begin(void);

/* These return false if the node has nothing that the fault applies to. */
/* Removes one segment file: of a running node if the segment is sealed, else after a power cut. */
bool loss_of_segment(struct sim_node *node);
/* Cuts the power, then corrupts or zeroes the newest records of one journal. */
bool loss_of_newest_records(struct sim_node *node);
/* Is this a page of a new journal's filler that is stored as zeros? Only the ring's start keeps its
 * filler. The rest costs no memory, and is like a journal that release 0.1.0 formatted. */
bool loss_drops_filler(const uint8_t *bytes, uint64_t length_bytes, uint64_t offset);

/* Puts the node's disk image back. The host keeps running, so its arenas stay. */
void loss_restore_under_arenas(struct sim_node *node);

/* After each pass of a log. */
void loss_check(unsigned node, const struct node_log *log);

#endif
