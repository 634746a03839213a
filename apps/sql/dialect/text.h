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
    COLLATION_MB3_GENERAL,
    COLLATION_MB3_UNICODE,
    COLLATION_MB3_UNICODE_520,
    COLLATION_MB3_BIN,
    COLLATION_MB3_NOPAD_BIN,
    COLLATION_LATIN1_SWEDISH,
    COLLATION_LATIN1_GENERAL,
    COLLATION_LATIN1_BIN,
    COLLATION_LATIN1_NOPAD_BIN,
    COLLATION_ASCII_GENERAL,
    COLLATION_ASCII_BIN,
    COLLATION_ASCII_NOPAD_BIN,
    COLLATION_BYTES, /* `binary`: only of a database, a table or an ENUM */
    COLLATION_OLD,   /* the _ci collation of release 0.2.0; no statement can name it */
    COLLATION_COUNT,
};

/* Up to ascii, each includes the later ones. All text is stored in UTF-8, whatever its character
 * set. */
enum charset {
    CHARSET_UTF8MB4,
    CHARSET_UTF8MB3,
    CHARSET_LATIN1,
    CHARSET_ASCII,
    CHARSET_BINARY,
    CHARSET_COUNT
};

struct charset_rule {
    const char *name, *description;
    unsigned character_bytes; /* at most */
    enum collation plain, binary;
};

extern const struct charset_rule charsets[CHARSET_COUNT];

enum folding {
    FOLD_GENERAL,
    FOLD_UNICODE,
    FOLD_NONE,
    FOLD_OLD,
    FOLD_LATIN1_SWEDISH,
    FOLD_LATIN1_GENERAL,
    FOLD_LATIN1_NONE,
};

struct collation_rule {
    const char *name, *sqlite_name;
    unsigned id; /* in the protocol */
    enum folding folding;
    bool pads; /* trailing spaces do not count */
    enum charset charset;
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
/* The character's byte in latin1, or NO_LATIN1. */
#define NO_LATIN1 0x100u
uint32_t text_latin1_byte(uint32_t character);
/* Whether the character set has all characters of the text. */
bool text_fits(enum charset charset, const char *text, size_t length);

bool collation_is_binary(enum collation collation);
bool collation_is_latin1(enum collation collation);
const struct charset_rule *collation_charset(enum collation collation);
/* Whether the collation takes the two characters for the same. */
bool text_is_alike(enum collation collation, uint32_t left, uint32_t right);
int text_compare(enum collation collation, const char *left, size_t left_length, const char *right,
                 size_t right_length);

/* A BLOB matches by bytes. Returns 1 or 0, or -1 if matching takes too many steps. */
int text_like(const struct value *text, const struct value *pattern, uint32_t escape,
              enum collation collation);

#endif
