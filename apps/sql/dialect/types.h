/* SPDX-License-Identifier: Apache-2.0
 *
 * MySQL's column types on SQLite's five storage classes, and the conversions between them.
 *
 * decimal.h and temporal.h describe how SQLite holds exact numbers, dates and times.
 */
#ifndef SQL_TYPES_H
#define SQL_TYPES_H

#include "dialect/decimal.h"
#include "dialect/text.h"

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

/* Of two texts that meet, the stronger one's collation applies. */
enum strength { STRENGTH_LITERAL, STRENGTH_COLUMN, STRENGTH_EXPLICIT };

struct type {
    enum kind kind;
    const struct type_name *declared; /* NULL: of an expression */
    uint32_t length;                  /* characters, bytes, digits or bits */
    uint32_t scale;                   /* digits after the point */
    uint32_t
        kept_scale;    /* of a DECIMAL, if it is larger: a quotient has more digits than it shows */
    bool is_padded;    /* `kept_scale` also counts if it is smaller: the other digits are zeros */
    bool is_parameter; /* a DECIMAL that was bound as text; see type_as_operand */
    bool is_unsigned;
    bool is_fixed; /* a FLOAT or DOUBLE that shows `scale` digits */
    bool is_json;
    bool is_verbatim; /* JSON of a unique or foreign key, which need not be in normal form */
    enum collation collation;
    enum strength strength;
    const char **members;
    unsigned member_count;
};

/* Arguments of the SQL functions leat_text and leat_integer. */
enum text_form { TEXT_PLAIN, TEXT_FLOAT, TEXT_FIXED, TEXT_YEAR };
enum integer_cast { CAST_LIMITED, CAST_SIGNED, CAST_UNSIGNED };

const struct type_name *type_name_find(const char *name);
bool kind_is_number(enum kind kind);
bool kind_is_temporal(enum kind kind);
bool kind_is_date(enum kind kind);
bool kind_has_collation(enum kind kind);
bool type_is(const struct type *type, enum field field);
/* Whether it holds integers from 2^63 on. */
bool type_is_wide(const struct type *type);
/* The most digits before the point of an exact number. */
unsigned type_whole_digits(const struct type *type);
/* The digits after the point that its values can have. */
unsigned type_kept_scale(const struct type *type);
/* A parameter shows its own digits, but is a DECIMAL(65,30) in a calculation. */
struct type type_as_operand(struct type type);

/* Converts a value that is not NULL for storage, as MySQL's strict mode does. The result may point
 * into `scratch`. A BLOB for a column of numbers is a key. Returns 0 or an error for the column
 * `name`. */
int type_convert(const struct type *type, const char *name, struct value *value,
                 struct gateway_buffer *scratch, struct fault *fault);
/* The same without a message. `text` has SCALAR_TEXT_BYTES. */
int type_convert_in(const struct type *type, struct value *value, char *text);
/* A value that is not NULL as MySQL shows it. `text` has SCALAR_TEXT_BYTES. */
struct value type_format(const struct type *type, const struct value *value, char *text);

#endif
