/* SPDX-License-Identifier: Apache-2.0 */
#ifndef LEAT_BASE_COMPARE_H
#define LEAT_BASE_COMPARE_H

#include <stdint.h>

static inline uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

#endif
