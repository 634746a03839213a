/* SPDX-License-Identifier: Apache-2.0
 *
 * Which messages of a peer's worker were taken: each is taken once, and none that is far behind the
 * newest (N2). Messages carry numbers that count up in each life of their sender; the ring of bits
 * is that of RFC 6479. Worker's thread. Tests: tests/node/test_replay.c.
 */
#ifndef LEAT_NODE_REPLAY_H
#define LEAT_NODE_REPLAY_H

#include <stdbool.h>
#include <stdint.h>

#define NODE_REPLAY_BITS                                                                           \
    4096u /* messages that may overtake one: some milliseconds at full load                        \
           */

struct node_replay {
    uint64_t newest; /* 0: none yet */
    uint64_t taken[NODE_REPLAY_BITS / 64];
};

/* False: it came before, or is too old to tell. `number` is of a datagram, anything. */
bool replay_take(struct node_replay *replay, uint64_t number);

#endif
