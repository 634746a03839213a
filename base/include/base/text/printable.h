/* SPDX-License-Identifier: Apache-2.0
 *
 * Shows text that someone else chose, so that it can neither forge a line nor control a terminal.
 * A byte is escaped as \n, \r, \t or \x1b. A backslash stays as it is, so ordinary text is never
 * changed, and the result is not meant to be parsed back. Any thread.
 * Tests: tests/unit/test_text.c.
 */
#ifndef LEAT_BASE_PRINTABLE_H
#define LEAT_BASE_PRINTABLE_H

#include <stddef.h>

#define LEAT_ESCAPE_BYTES 4u /* the most that one byte becomes */

/* What is escaped. The values can be combined. */
enum leat_escape {
    LEAT_ESCAPE_BREAKS = 1, /* LF and CR */
    LEAT_ESCAPE_TABS = 2,
    LEAT_ESCAPE_CONTROLS = 4, /* all else that is not printable UTF-8, and a CR without its LF */
    LEAT_ESCAPE_ALL = 7,
};

/* The length of the UTF-8 character at `at`, or 0 if there is none (RFC 3629). `left` is not 0. */
size_t leat_utf8_length(const void *at, size_t left);

/* The same, but also 0 for a control character: U+0000 to U+001F, and U+007F to U+009F. */
size_t leat_printable_length(const void *at, size_t left);

/* Writes as many whole characters as fit into `to`, without a terminator, and returns the bytes
 * written. `ret_taken` may be NULL, and receives how many bytes of `text` they stand for. */
size_t leat_escape(const void *text, size_t length, unsigned escapes, char *to, size_t room,
                   size_t *ret_taken);

#endif
