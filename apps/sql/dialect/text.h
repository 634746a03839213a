/* SPDX-License-Identifier: Apache-2.0
 *
 * UTF-8 and the default collation. Indexes are stored in this collation's order, so it is part of
 * the storage format and must never change.
 */
#ifndef SQL_TEXT_H
#define SQL_TEXT_H

#include "common/buffer.h"

#define COLLATION "leat_ci"

/* Decodes one character and advances *at. An invalid byte b gives 0x110000 + b. */
uint32_t text_next(const char *text, size_t length, size_t *at);
void text_add(struct gateway_buffer *buffer, uint32_t character);
/* Counts characters. Returns false if the text is not valid UTF-8. */
bool text_count(const char *text, size_t length, size_t *ret_count);
/* Removes the case of Latin, Greek and Cyrillic letters, and the accents of Latin ones. */
uint32_t text_fold(uint32_t character);
int text_compare(const char *left, size_t left_length, const char *right, size_t right_length);

enum like_mode { LIKE_FOLDED, LIKE_EXACT, LIKE_BYTES };

/* Returns 1 or 0, or -1 if matching takes too many steps. */
int text_like(const struct value *text, const struct value *pattern, uint32_t escape,
              enum like_mode mode);

#endif
