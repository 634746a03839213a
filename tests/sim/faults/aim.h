/* SPDX-License-Identifier: Apache-2.0
 *
 * Hurts of a disk that are aimed: at the place where a start begins, and at the moment when nothing
 * but the disk has what it lost. Chance meets both too seldom.
 */
#ifndef LEAT_SIM_AIM_H
#define LEAT_SIM_AIM_H

#include "cluster.h"

struct node_log;

/* The newest base that the journal notes of one of the node's logs is hurt, and so are the indices
 * of all segments below: a start has to begin at the lowest. False: no log has come so far. */
bool aim_at_base(struct sim_node *node);
/* After a pass: the log rests, its journal says that the disk has all of it, and there the disk
 * shows what lay there before. Now and then the host loses its power then. */
void aim_at_rest(unsigned node, const struct node_log *log);
/* The first record of a log that began anew is on the disk, which says that it is committed to its
 * base only: now and then the node dies before the next one. */
void aim_at_first_record(unsigned node);
/* After a pass in which a leader gave a block to its disk, and what is in it to its card: now and
 * then the host loses its power, and nobody else has these frames. */
void aim_at_block(unsigned node, const struct node_log *log);
/* After a pass of a leader: a follower holds more than all others, and knows of less that is
 * committed. Now and then the leader's host loses its power, and the follower stands still until
 * the others have trimmed what it does not know of. */
void aim_at_ahead(unsigned node, const struct node_log *log);
/* A node is the first to hold this CONFIG frame. Now and then it loses power, or all voters do, or
 * some of the replicas are cut off from the rest or stay away for long. */
void aim_at_config(unsigned node, const struct leat_log_config *config);
/* A replica has begun anew, and is still below its floor (MB8). Now and then its leader is cut
 * off. */
void aim_at_floor(unsigned leader);
/* A reader was given some records of a frame that no disk has, in which `position` lies. Now and
 * then its node stands still and the others lose their memory, so that they elect without it. True:
 * then. */
#define AIM_READER_NS (4 * SIM_S) /* until that has come to the reader's node */
bool aim_at_reader(unsigned node, uint32_t log, uint64_t position);
/* The highest length of a payload, up to `most`, with which the next frame ends with a block, as
 * the node has the log now; `drawn` if there is none. Frames on both sides of a cut end there then.
 */
uint32_t aim_fill(unsigned node, uint32_t log, uint32_t drawn, uint64_t most);

/* A node loses its newest journal records just after a leader has pinned how far they reach (U1).
 */
void aim_at_pin(unsigned node, const struct node_log *log);

/* Only a leader that is cut off writes frames that are truncated later. Only large rounds put them
 * into a segment (ADR 0118), so its clients then fill their windows. */
void aim_at_leading_victim(void);

/* Its election timer then runs out while it installs. */
void aim_at_install(unsigned node);

#endif
