/* SPDX-License-Identifier: Apache-2.0
 *
 * Huge pages where the kernel has some, small ones where not: only a mapping can fail. A write from
 * a huge page is one piece for the disk instead of one for each 4 KiB (ADR 0094). Any thread; these
 * make system calls, and may wait for the kernel to compact its memory.
 */
#ifndef LEAT_BASE_PAGES_H
#define LEAT_BASE_PAGES_H

#include <stddef.h>

#define LEAT_HUGE_PAGE_BYTES ((size_t)2 << 20)

/* Memory for a large table. It is zeroed, and costs only the pages that are touched. calloc() may
 * clear all of it. Returns NULL if there is no address space. */
void *leat_pages_map(size_t bytes);

/* `map` may be NULL. */
void leat_pages_unmap(void *map, size_t bytes);

/* A hint for mmap(): where a huge page begins and `bytes` were free a moment ago. NULL for less
 * than a huge page, or if no such place was found. */
void *leat_pages_hint(size_t bytes);

/* Backs a file of `bytes` on tmpfs, all hole and open for writing, with as many huge pages as fit
 * it and are to be had (Linux 6.1), whatever its mount says. It reads as zeros as before. Returns
 * how many bytes lie in huge pages. */
size_t leat_pages_make_huge(int descriptor, size_t bytes);

/* The same for the huge pages that lie wholly in a range of holes. `map` maps the whole file. */
void leat_pages_make_range_huge(int descriptor, void *map, size_t offset, size_t bytes);

/* Moves anonymous memory that is in use into huge pages. Before Linux 6.1, that happens later. */
void leat_pages_collapse(void *map, size_t bytes);

#endif
