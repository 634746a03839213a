/* SPDX-License-Identifier: Apache-2.0
 *
 * A cursor that reads a client's bytes within their bounds. A parser reads all of its fields, and
 * then checks `is_bad` once. Tests: tests/fuzz/mysql.c.
 */
#ifndef LEAT_GATEWAY_CURSOR_H
#define LEAT_GATEWAY_CURSOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Reads from the front. After too long a read `is_bad` is set, and every result is empty. */
struct cursor {
    const uint8_t *at;
    size_t left;
    bool is_bad;
};

/* The next `length` bytes, in place. Never NULL. */
const char *cursor_take(struct cursor *cursor, uint64_t length);
/* A number of at most 8 bytes, least significant first. */
uint64_t cursor_number(struct cursor *cursor, unsigned bytes);
/* A text that ends in a zero, in place. */
const char *cursor_string(struct cursor *cursor);

#endif
