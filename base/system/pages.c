/* SPDX-License-Identifier: Apache-2.0 */
#include "base/system/pages.h"

#include <fcntl.h>
#include <stdint.h>
#include <sys/mman.h>

#ifndef MADV_COLLAPSE /* glibc has it from 2.37 on */
#define MADV_COLLAPSE 25
#endif

#define SMALL_PAGE_BYTES 4096u

void *leat_pages_map(size_t bytes)
{
    void *map = mmap(NULL, bytes, PROT_READ | PROT_WRITE,
                     MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    return map == MAP_FAILED ? NULL : map;
}

void leat_pages_unmap(void *map, size_t bytes)
{
    if (map)
        munmap(map, bytes);
}

void *leat_pages_hint(size_t bytes)
{
    if (bytes < LEAT_HUGE_PAGE_BYTES)
        return NULL;
    size_t room_bytes = bytes + LEAT_HUGE_PAGE_BYTES;
    uint8_t *room = mmap(NULL, room_bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (room == MAP_FAILED)
        return NULL;
    munmap(room, room_bytes);
    return room + -(uintptr_t)room % LEAT_HUGE_PAGE_BYTES;
}

/* The kernel collapses no range that is all hole, and copies what is there: so one page is. */
size_t leat_pages_make_huge(int descriptor, size_t bytes)
{
    size_t done = 0;
    uint8_t *hint = leat_pages_hint(bytes);
    if (!hint)
        return 0;
    uint8_t *map = mmap(hint, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0);
    if (map == MAP_FAILED)
        return 0;
    while (map == hint && bytes - done >= LEAT_HUGE_PAGE_BYTES &&
           posix_fallocate(descriptor, (off_t)done, SMALL_PAGE_BYTES) == 0 &&
           madvise(map + done, LEAT_HUGE_PAGE_BYTES, MADV_COLLAPSE) == 0)
        done += LEAT_HUGE_PAGE_BYTES;
    munmap(map, bytes);
    return done;
}

void leat_pages_make_range_huge(int descriptor, void *map, size_t offset, size_t bytes)
{
    size_t at = offset + -offset % LEAT_HUGE_PAGE_BYTES;
    while ((uintptr_t)map % LEAT_HUGE_PAGE_BYTES == 0 &&
           at + LEAT_HUGE_PAGE_BYTES <= offset + bytes &&
           posix_fallocate(descriptor, (off_t)at, SMALL_PAGE_BYTES) == 0 &&
           madvise((uint8_t *)map + at, LEAT_HUGE_PAGE_BYTES, MADV_COLLAPSE) == 0)
        at += LEAT_HUGE_PAGE_BYTES;
}

void leat_pages_collapse(void *map, size_t bytes)
{
    if (madvise(map, bytes, MADV_HUGEPAGE) == 0)
        (void)madvise(map, bytes, MADV_COLLAPSE);
}
