/* SPDX-License-Identifier: Apache-2.0
 *
 * Rings of clients that left and map them still. The node made their memory, so it counts for their
 * user until they let go. Control thread. Tests: tests/system/security/test_hostile.py.
 */
#ifndef LEAT_NODE_LEFT_H
#define LEAT_NODE_LEFT_H

#include <stdint.h>

#define NODE_LEFT_MAX 256u /* clients; of more it is not known */

enum { LEFT_CLIENT_REGION, LEFT_NODE_REGION, LEFT_EXTENSION, LEFT_REGIONS };

/* Open files of the regions beside the client's: while it has one, no lease is given on ours. */
struct left_rings {
    int regions[LEFT_REGIONS]; /* -1: none, it cannot be told */
    uint32_t uid;
    uint64_t bytes;
};

struct node_left {
    uint32_t count;
    uint64_t looked_ns;
    struct left_rings rings[NODE_LEFT_MAX];
};

/* Another open file of a memfd, whose own is not counted when a lease is asked for. `flags`: of
 * open(2). -1: it cannot be had (no /proc). */
int left_reopen(int memfd, int flags);

/* Of a client that has left: what it still has is kept, all else closed. */
void left_keep(struct node_left *left, const struct left_rings *rings);
/* Closes what nobody has any more: once a second; or now, before what is kept counts for anybody.
 */
void left_look(struct node_left *left, uint64_t now_ns);
void left_look_now(struct node_left *left);
/* What is kept of a user's; *ret_count clients. */
uint64_t left_bytes(const struct node_left *left, uint32_t uid, uint32_t *ret_count);

#endif
