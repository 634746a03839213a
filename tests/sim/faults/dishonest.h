/* SPDX-License-Identifier: Apache-2.0
 *
 * The client that breaks the ring protocol: its appends, and what it changes in its rings. Code
 * that includes the node's headers cannot include this one, so client.h declares those changes.
 */
#ifndef LEAT_SIM_DISHONEST_H
#define LEAT_SIM_DISHONEST_H

#include "answers.h"
#include "base/local/ring.h"

#define SMALL_BYTES LEAT_RING_BYTES_MIN /* a dishonest one's: it comes round soon */

/* Starts an append, and now and then corrupts its header. */
void dishonest_append(struct sim_client *self);

#endif
