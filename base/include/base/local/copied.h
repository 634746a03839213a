/* SPDX-License-Identifier: Apache-2.0
 *
 * What was copied out of memory that somebody else may write meanwhile (rules H1 and H3), and is
 * looked at next. A compiler that sees both may read again from where it came (ADR 0090); after
 * this it takes the copy for changed, and so reads the copy. Costs no instruction.
 */
#ifndef LEAT_BASE_COPIED_H
#define LEAT_BASE_COPIED_H

static inline void leat_copied(const void *copy)
{
    __asm__ volatile("" : : "r"(copy) : "memory");
}

#endif
