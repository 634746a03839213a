/* SPDX-License-Identifier: Apache-2.0
 *
 * Quorums, for callers that count nodes. The core asks about sets of members
 * (replication/quorum.c).
 */
#ifndef LEAT_REPLICATION_QUORUM_H
#define LEAT_REPLICATION_QUORUM_H

/* The smallest number of members that is a quorum. */
unsigned leat_quorum_size(unsigned member_count);

#endif
