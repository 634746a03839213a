/* SPDX-License-Identifier: Apache-2.0
 *
 * Loads of what a client may write while the node looks at it (rule H1, base/local/ring.h): the
 * words of its region and the headers of its records. The caller gets a copy, bounds the copy and
 * uses the copy; to load again is to decide anew.
 *
 * No compiler loads a word twice for one look at it (base/local/copied.h). They are functions of a
 * file of their own so that at link time something may stand before them: the simulator's dishonest
 * client changes words between any two loads. Payload is not loaded here: it is copied into the
 * arena once.
 */
#ifndef LEAT_NODE_SHARED_H
#define LEAT_NODE_SHARED_H

#include "base/local/ring.h"

/* Acquires; pairs with the client's release. */
uint64_t shared_word(const struct leat_ring_word *word);

/* The header of the record that begins there. */
void shared_record(const uint8_t *at, struct leat_ring_record *ret_record);

#endif
