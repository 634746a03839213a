/* SPDX-License-Identifier: Apache-2.0
 *
 * See holes.h.
 */
#include "holes.h"

#include <errno.h>

#include "base/arena.h"
#include "base/untouched.h"
#include "draw.h"
#include "system.h"

static bool is_tracked(uint64_t page)
{
    return page / 64 < SIM_HOLE_WORDS;
}

static bool is_hole(const struct sim_inode *inode, uint64_t page)
{
    return is_tracked(page) && (inode->holes[page / 64] >> page % 64 & 1);
}

void holes_punch(struct sim_inode *inode, uint64_t offset, uint64_t bytes)
{
    for (uint64_t at = offset, end = offset + bytes, step; at < end; at += step) {
        uint64_t page = at / SIM_PAGE_BYTES, room = SIM_PAGE_BYTES - at % SIM_PAGE_BYTES;
        step = end - at < room ? end - at : room;
        if (!is_hole(inode, page))
            leat_clear_changes(inode->memory + at, step);
        if (step == SIM_PAGE_BYTES && is_tracked(page))
            inode->holes[page / 64] |= UINT64_C(1) << page % 64;
    }
}

int holes_fill(struct sim_inode *inode, uint64_t offset, uint64_t bytes)
{
    static const uint8_t zeros[SIM_PAGE_BYTES];
    for (uint64_t page = offset / SIM_PAGE_BYTES; page * SIM_PAGE_BYTES < offset + bytes; page++) {
        if (!is_hole(inode, page))
            continue;
        if (memcmp(inode->memory + page * SIM_PAGE_BYTES, zeros, sizeof(zeros)) != 0)
            world_fail("LG4", "page %lu of an arena was written before it was reserved",
                       (unsigned long)page);
        inode->holes[page / 64] &= ~(UINT64_C(1) << page % 64);
    }
    return 0;
}
