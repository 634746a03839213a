/* SPDX-License-Identifier: Apache-2.0
 *
 * Arenas of deleted logs that clients still map. Their memory stays as long as anybody has the
 * file, and a client keeps its first page until it leaves: readers have a while for what they did
 * not read, then the bytes are given back. Who touches them all the same gets pages anew, which
 * count for the log's owner. Lifecycle thread. Tests: tests/node/test_held.c.
 */
#ifndef LEAT_NODE_HELD_H
#define LEAT_NODE_HELD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/layout/base_frame.h"

#define HELD_GRACE_NS 10000000000u

struct node_held {
    uint32_t count;
    uint64_t looked_ns;
    struct held_arena {
        int descriptor; /* of the file, which has no name any more */
        uint32_t uid;
        uint64_t file_bytes;
        uint64_t empty_ns; /* when its bytes go; 0: they went */
    } arenas[LEAT_LOGS_FEW];
};

/* Has nobody else the file open, or mapped? Only then a lease for writing is given (fcntl(2)). */
bool held_is_alone(int descriptor);

/* Before the arena of a deleted log is closed and its file, `path`, is removed. */
void held_keep(struct node_held *held, const char *path, uint32_t uid, uint64_t now_ns);
/* Gives back what is due, and forgets what nobody else has; once a second. */
void held_look(struct node_held *held, uint64_t now_ns);
/* The memory that there is of this user's deleted logs. */
uint64_t held_bytes(const struct node_held *held, uint32_t uid);

#endif
