/* SPDX-License-Identifier: Apache-2.0
 *
 * MySQL's column types on SQLite's five storage classes, and the conversions between them.
 *
 * A DECIMAL is a double, or an integer, that is rounded to its scale. It holds 15 significant
 * digits exactly, and more are refused. Dates and times are text in one form that sorts correctly.
 */
#ifndef SQL_TYPES_H
#define SQL_TYPES_H

#include "common/buffer.h"

#define SCALAR_TEXT_BYTES 400u /* any number, date or time as text */
#define DECIMAL_SCALE_MAX 30u
#define MICROS_PER_SECOND 1000000ll
#define MICROS_PER_DAY    (86400 * MICROS_PER_SECOND)

enum kind {
    KIND_NULL, /* of the literal NULL */
    KIND_INTEGER,
    KIND_DECIMAL,
    KIND_REAL,
    KIND_TEXT,
    KIND_ENUM,
    KIND_BLOB,
    KIND_DATE,
    KIND_DATETIME,
    KIND_TIME,
    KIND_ROW, /* (a, b) */
};

/* Column types of the protocol. */
enum field {
    FIELD_OLD_DECIMAL = 0,
    FIELD_TINY = 1,
    FIELD_SHORT = 2,
    FIELD_LONG = 3,
    FIELD_FLOAT = 4,
    FIELD_DOUBLE = 5,
    FIELD_NULL = 6,
    FIELD_TIMESTAMP = 7,
    FIELD_LONGLONG = 8,
    FIELD_INT24 = 9,
    FIELD_DATE = 10,
    FIELD_TIME = 11,
    FIELD_DATETIME = 12,
    FIELD_YEAR = 13,
    FIELD_VARCHAR = 15,
    FIELD_BIT = 16,
    FIELD_JSON = 245,
    FIELD_DECIMAL = 246,
    FIELD_ENUM = 247,
    FIELD_SET = 248,
    FIELD_TINY_BLOB = 249,
    FIELD_MEDIUM_BLOB = 250,
    FIELD_LONG_BLOB = 251,
    FIELD_BLOB = 252,
    FIELD_VAR_STRING = 253,
    FIELD_STRING = 254,
};

struct type_name {
    const char *name;
    enum kind kind;
    enum field field;
    uint32_t
        size; /* bits of an integer; most bytes of a TEXT or BLOB type; else the default length */
};

struct type {
    enum kind kind;
    const struct type_name *declared; /* NULL: of an expression */
    uint32_t length;                  /* characters, bytes, digits or bits */
    uint32_t scale;                   /* digits after the point */
    bool is_unsigned;
    bool is_binary; /* text that compares by bytes */
    const char **members;
    unsigned member_count;
};

const struct type_name *type_name_find(const char *name);
bool kind_is_number(enum kind kind);
bool kind_is_temporal(enum kind kind);

/* Converts a value that is not NULL for storage, as MySQL's strict mode does. The result may point
 * into `scratch`. Returns 0 or an error for the column `name`. */
int type_convert(const struct type *type, const char *name, struct value *value,
                 struct gateway_buffer *scratch, struct fault *fault);
/* A value that is not NULL as MySQL shows it. `text` has SCALAR_TEXT_BYTES. */
struct value type_format(const struct type *type, const struct value *value, char *text);

/* The number at the start of a text, or 0. *ret_is_whole: only spaces follow it. */
struct value number_parse(const char *text, size_t length, bool *ret_is_whole);
/* Rounds the decimal digits of a number, halves away from zero or by truncation. */
struct value number_round(const struct value *number, int scale, bool truncates);

/* Microseconds since 1970, from YYYY-MM-DD and an optional time. */
bool datetime_parse(const char *text, size_t length, int64_t *ret_micros);
bool time_parse(const char *text, size_t length, int64_t *ret_micros);
/* With a negative `scale`, the stored form. Returns the length, or 0 outside the years 1 to 9999.
 */
size_t temporal_format(enum kind kind, int64_t micros, int scale, char *text);
/* Rounds towards minus infinity. */
int64_t floor_to(int64_t number, int64_t unit);

#endif
