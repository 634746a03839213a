/* SPDX-License-Identifier: Apache-2.0
 *
 * See holes.h.
 */
#include "holes.h"

#include <errno.h>

#include "base/local/arena.h"
#include "base/system/untouched.h"
#include "check.h"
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

static const void *pager_of[SIM_HOSTS_MAX + 1];

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
int __real_pager_start(void *pager);
int __wrap_pager_start(void *pager);
int __wrap_pager_start(void *pager)
{
    pager_of[sim_current->process->host->number] = pager;
    return __real_pager_start(pager);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static bool is_pager(void)
{
    return sim_current->context &&
           sim_current->context == pager_of[sim_current->process->host->number];
}

void holes_punch(struct sim_inode *inode, uint64_t offset, uint64_t bytes)
{
    reached.pages_freed += is_pager() ? bytes / SIM_PAGE_BYTES : 0;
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
    /* Only the pager's reservations fail. A start or a creation would report it and end. */
    if (draw.no_pages_ppm > 0 && is_pager() &&
        world_draw(STREAM_PAGES, 1000000) < draw.no_pages_ppm) {
        reached.pages_refused++;
        return ENOSPC;
    }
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
