/* SPDX-License-Identifier: Apache-2.0
 *
 * The appends of the client that breaks the ring protocol.
 */
#ifndef LEAT_SIM_DISHONEST_H
#define LEAT_SIM_DISHONEST_H

#include "answers.h"
#include "base/local/ring.h"

#define SMALL_BYTES LEAT_RING_BYTES_MIN /* a dishonest one's: it comes round soon */

/* Starts an append, and now and then corrupts its header. */
void dishonest_append(struct sim_client *self);
void dishonest_twist(struct leat_ring_record *record);
bool dishonest_is_near_end(uint64_t position);
void dishonest_overrun(struct leat_ring_record *record, uint64_t position);

#endif
