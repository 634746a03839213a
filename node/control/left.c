/* SPDX-License-Identifier: Apache-2.0 */
#include "left.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "held.h"

#define LEFT_LOOK_NS 1000000000u

int left_reopen(int memfd, int flags)
{
    char path[32];
    snprintf(path, sizeof(path), "/proc/self/fd/%d", memfd);
    return open(path, flags | O_CLOEXEC);
}

static void regions_close(const struct left_rings *rings)
{
    for (unsigned i = 0; i < LEFT_REGIONS; i++) {
        if (rings->regions[i] >= 0)
            close(rings->regions[i]);
    }
}

/* False: nobody has them any more, and they are closed. */
static bool still_had(const struct left_rings *rings)
{
    bool had = false;
    for (unsigned i = 0; i < LEFT_REGIONS; i++)
        had = had || (rings->regions[i] >= 0 && !held_is_alone(rings->regions[i]));
    if (!had)
        regions_close(rings);
    return had;
}

void left_keep(struct node_left *left, const struct left_rings *rings)
{
    if (!still_had(rings))
        return;
    if (left->count < NODE_LEFT_MAX) {
        left->rings[left->count++] = *rings;
        return;
    }
    regions_close(rings);
}

void left_look(struct node_left *left, uint64_t now_ns)
{
    if (now_ns - left->looked_ns < LEFT_LOOK_NS)
        return;
    left->looked_ns = now_ns;
    left_look_now(left);
}

void left_look_now(struct node_left *left)
{
    for (uint32_t i = left->count; i-- > 0;) {
        if (!still_had(&left->rings[i]))
            left->rings[i] = left->rings[--left->count];
    }
}

uint64_t left_bytes(const struct node_left *left, uint32_t uid, uint32_t *ret_count)
{
    uint64_t bytes = 0;
    *ret_count = 0;
    for (uint32_t i = 0; i < left->count; i++) {
        if (left->rings[i].uid != uid)
            continue;
        bytes += left->rings[i].bytes;
        (*ret_count)++;
    }
    return bytes;
}
