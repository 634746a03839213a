/* SPDX-License-Identifier: Apache-2.0
 *
 * A follower asks its leader for bytes that it lacks, one gap at a time. The link layer repairs
 * lost datagrams (transport.h), so this is left with the bytes that arrived but were dropped, and
 * with the first moments of a link. Worker's thread.
 */
#ifndef LEAT_NODE_GAP_REPAIR_H
#define LEAT_NODE_GAP_REPAIR_H

#include "log.h"

/* In each pass over the log. */
void log_nak(struct node_log *log, uint64_t now_ns);
/* A follower asks for the bytes up to end_pos that it had to drop. */
void log_ask_again(struct node_log *log, uint64_t end_pos);

#endif
