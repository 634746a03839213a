/* SPDX-License-Identifier: Apache-2.0
 *
 * Nodes that have this cluster's UUID but do not share its history (MB15,
 * docs/internals/membership.md):
 *
 *   outsiders.c  lends a link to a sender that is not in the roster
 *   conflict.c   records each conflict, tells the other side, and decides whether to obey it
 *
 * Worker 0's thread, unless noted. Tests: tests/sim/, tests/system/changes/test_histories.py.
 */
#ifndef LEAT_NODE_CONFLICT_H
#define LEAT_NODE_CONFLICT_H

#include "peers.h"

/* outsiders.c */
/* The index of a link to the sender of a stranger's packet; -1: there is no room. An unproven
 * sender does not move a link that is in use. */
int outsiders_admit(struct peer_table *peers, const struct leat_packet *packet, uint32_t node_id,
                    uint8_t worker_count, bool is_proven);
void outsiders_free(struct peer_table *peers, unsigned index);
/* Before a node of the roster takes `index`. Any worker. */
void outsiders_make_way(struct peer_table *peers, unsigned index, uint32_t node_id);
/* Frees the links of silent outsiders. Any worker. */
void outsiders_expire(struct peer_table *peers);

/* conflict.c */
/* A HELLO that was not accepted, or a CONFLICT. False: the message
 * shows no conflict. Any worker; the others return false. */
bool conflict_hear(struct peer_table *peers, const struct hello_logs *own,
                   const struct leat_packet *packet, const struct leat_wire_view *view);
/* What an expelled node sends in place of a HELLO. Any worker. */
void conflict_announce(struct peer_table *peers, const struct hello_logs *own, unsigned index,
                       unsigned other);
/* The node's HELLO was accepted. Any worker. */
void conflict_forget(struct peer_table *peers, uint32_t node_id);
/* Returns how many conflicts are current. */
uint32_t conflict_list(const struct peer_table *peers, struct node_conflict ret[LEAT_NODES_MAX]);

#endif
