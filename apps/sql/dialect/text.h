/* SPDX-License-Identifier: Apache-2.0
 *
 * UTF-8, latin1 and the collations. Indexes are stored in a collation's order, so the orders are
 * part of the storage format and must never change.
 */
#ifndef SQL_TEXT_H
#define SQL_TEXT_H

#include "common/buffer.h"

enum collation {
    COLLATION_GENERAL, /* the default */
    COLLATION_UNICODE,
    COLLATION_UNICODE_520,
    COLLATION_0900,
    COLLATION_BIN,
    COLLATION_0900_BIN,
    COLLATION_OLD, /* the _ci collation of release 0.2.0; no statement can name it */
    COLLATION_COUNT,
};

enum folding { FOLD_GENERAL, FOLD_UNICODE, FOLD_NONE, FOLD_OLD };

struct collation_rule {
    const char *name, *sqlite_name;
    unsigned id; /* in the protocol */
    enum folding folding;
    bool pads; /* trailing spaces do not count */
};

extern const struct collation_rule collations[COLLATION_COUNT];

/* Decodes one character and advances *at. An invalid byte b gives 0x110000 + b. */
uint32_t text_next(const char *text, size_t length, size_t *at);
void text_add(struct gateway_buffer *buffer, uint32_t character);
/* Counts characters. Returns false if the text is not valid UTF-8. */
bool text_count(const char *text, size_t length, size_t *ret_count);
/* Each adds the converted text. MySQL's latin1 is Windows-1252. Other characters become "?". */
void text_from_latin1(struct gateway_buffer *buffer, const char *text, size_t length);
void text_to_latin1(struct gateway_buffer *buffer, const char *text, size_t length);

bool collation_is_binary(enum collation collation);
/* Whether the collation takes the two characters for the same. */
bool text_is_alike(enum collation collation, uint32_t left, uint32_t right);
int text_compare(enum collation collation, const char *left, size_t left_length, const char *right,
                 size_t right_length);

/* A BLOB matches by bytes. Returns 1 or 0, or -1 if matching takes too many steps. */
int text_like(const struct value *text, const struct value *pattern, uint32_t escape,
              enum collation collation);

#endif
