/* SPDX-License-Identifier: Apache-2.0
 *
 * MB15: a node that has left the cluster stops serving once it hears a member, and no other node
 * ever does, whatever the network makes up.
 */
#ifndef LEAT_SIM_EXPULSION_H
#define LEAT_SIM_EXPULSION_H

#include "datagram.h"

struct node_worker;

/* After each pass. */
void expulsion_check(unsigned node, const struct node_worker *worker);
/* A message of that kind is handed to the port. */
void expulsion_check_sent(unsigned node, unsigned worker, unsigned kind);
/* The datagram is an expelled node's CONFLICT. Such a node keeps running if it cannot store its
 * expulsion, because it would serve again after a restart. */
bool expulsion_is_notice(unsigned node, const void *header, uint32_t bytes);
/* Polled after the faults: every node that has left, runs and can reach a member has stopped. */
bool expulsion_is_complete(const char **ret_why);
/* A CONFLICT that would stop the receiver of `beside`, but for one flaw. NULL: there is none. */
struct datagram *expulsion_forge(const struct datagram *beside);

#endif
