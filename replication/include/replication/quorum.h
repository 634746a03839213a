/* SPDX-License-Identifier: Apache-2.0
 *
 * Quorums, for callers outside the core (replication/quorum.c).
 */
#ifndef LEAT_REPLICATION_QUORUM_H
#define LEAT_REPLICATION_QUORUM_H

#include <stdbool.h>
#include <stdint.h>

struct leat_core;

/* The smallest number of members that is a quorum. */
unsigned leat_quorum_size(unsigned member_count);
/* Whether these members, as bits by member index, are a quorum of that replica's voters. */
bool leat_quorum_is_met(const struct leat_core *core, uint64_t members);

#endif
