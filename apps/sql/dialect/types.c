/* SPDX-License-Identifier: Apache-2.0
 *
 * Column types: what each accepts, and how its values are stored and shown.
 */
#include "dialect/types.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/errors.h"
#include "dialect/temporal.h"

static const struct type_name type_names[] = {
    {"tinyint", KIND_INTEGER, FIELD_TINY, 8},
    {"smallint", KIND_INTEGER, FIELD_SHORT, 16},
    {"mediumint", KIND_INTEGER, FIELD_INT24, 24},
    {"int", KIND_INTEGER, FIELD_LONG, 32},
    {"bigint", KIND_INTEGER, FIELD_LONGLONG, 64},
    {"year", KIND_INTEGER, FIELD_YEAR, 16},
    {"bit", KIND_INTEGER, FIELD_BIT, 1},
    {"decimal", KIND_DECIMAL, FIELD_DECIMAL, 10},
    {"float", KIND_REAL, FIELD_FLOAT, 0},
    {"double", KIND_REAL, FIELD_DOUBLE, 0},
    {"char", KIND_TEXT, FIELD_STRING, 1},
    {"varchar", KIND_TEXT, FIELD_VAR_STRING, 0},
    {"tinytext", KIND_TEXT, FIELD_BLOB, 0xff},
    {"text", KIND_TEXT, FIELD_BLOB, 0xffff},
    {"mediumtext", KIND_TEXT, FIELD_BLOB, 0xffffff},
    {"longtext", KIND_TEXT, FIELD_BLOB, UINT32_MAX},
    {"json", KIND_TEXT, FIELD_BLOB, UINT32_MAX},
    {"binary", KIND_BLOB, FIELD_STRING, 1},
    {"varbinary", KIND_BLOB, FIELD_VAR_STRING, 0},
    {"tinyblob", KIND_BLOB, FIELD_BLOB, 0xff},
    {"blob", KIND_BLOB, FIELD_BLOB, 0xffff},
    {"mediumblob", KIND_BLOB, FIELD_BLOB, 0xffffff},
    {"longblob", KIND_BLOB, FIELD_BLOB, UINT32_MAX},
    {"enum", KIND_ENUM, FIELD_STRING, 0},
    {"date", KIND_DATE, FIELD_DATE, 0},
    {"datetime", KIND_DATETIME, FIELD_DATETIME, 0},
    {"timestamp", KIND_DATETIME, FIELD_TIMESTAMP, 0},
    {"time", KIND_TIME, FIELD_TIME, 0},
};

const struct type_name *type_name_find(const char *name)
{
    static const char *const synonyms[][2] = {
        {"integer", "int"},     {"bool", "tinyint"}, {"boolean", "tinyint"},
        {"numeric", "decimal"}, {"dec", "decimal"},  {"real", "double"},
        {"character", "char"},  {"nchar", "char"},   {"nvarchar", "varchar"}};
    for (size_t i = 0; i < COUNT_OF(synonyms); i++)
        if (strcasecmp(name, synonyms[i][0]) == 0)
            name = synonyms[i][1];
    for (size_t i = 0; i < COUNT_OF(type_names); i++)
        if (strcasecmp(name, type_names[i].name) == 0)
            return &type_names[i];
    return NULL;
}

bool kind_is_number(enum kind kind)
{
    return kind == KIND_INTEGER || kind == KIND_DECIMAL || kind == KIND_REAL;
}

bool kind_is_temporal(enum kind kind)
{
    return kind == KIND_DATE || kind == KIND_DATETIME || kind == KIND_TIME;
}

bool kind_is_date(enum kind kind)
{
    return kind == KIND_DATE || kind == KIND_DATETIME;
}

bool kind_has_collation(enum kind kind)
{
    return kind == KIND_TEXT || kind == KIND_ENUM;
}

bool type_is(const struct type *type, enum field field)
{
    return type->declared && type->declared->field == field;
}

bool type_is_wide(const struct type *type)
{
    if (type_is(type, FIELD_BIT))
        return type->length == 64;
    return type->kind == KIND_INTEGER && type->is_unsigned &&
           (type->declared ? type->declared->size == 64 : type_whole_digits(type) >= 19);
}

unsigned type_whole_digits(const struct type *type)
{
    if (type->kind == KIND_INTEGER && type->declared)
        return (type_is(type, FIELD_BIT) ? type->length : type->declared->size) * 3 / 10 + 1;
    if (type->length == 0)
        return type->kind == KIND_DECIMAL ? DECIMAL_DIGITS_MAX : 20;
    return type->length > type->scale ? type->length - type->scale : 0;
}

unsigned type_kept_scale(const struct type *type)
{
    return type->is_padded || type->kept_scale > type->scale ? type->kept_scale : type->scale;
}

struct type type_as_operand(struct type type)
{
    if (!type.is_parameter)
        return type;
    return (struct type){KIND_DECIMAL, .length = DECIMAL_DIGITS_MAX, .scale = DECIMAL_SCALE_MAX,
                         .kept_scale = type_kept_scale(&type), .is_padded = true};
}

static bool temporal_parse(enum kind kind, const struct value *value, int64_t *ret_micros)
{
    if (value->type != VALUE_TEXT && value->type != VALUE_BLOB)
        return false;
    return (kind == KIND_TIME ? time_parse : datetime_parse)(value->bytes, value->length,
                                                             ret_micros);
}

/* ---- showing ---- */

static size_t format_real(const struct type *type, double real, char *text)
{
    struct digits digits;
    if (!type->is_fixed)
        return real_format(real, type_is(type, FIELD_FLOAT) ? FLT_DIG : 0, text);
    digits_of(&(struct value){VALUE_REAL, .real = real}, &digits);
    if (digits.count - digits.point > (int)type->scale) { /* its exact value decides a half */
        snprintf(text, SCALAR_TEXT_BYTES, "%.*f", (int)type->scale, real);
        digits_parse(text, strlen(text), &digits);
    }
    return digits_format(&digits, (int)type->scale, text);
}

struct value type_format(const struct type *type, const struct value *value, char *text)
{
    struct value shown = {.type = VALUE_TEXT, .bytes = text};
    struct digits digits;
    int64_t micros;
    if (value->type >= VALUE_TEXT && !(value->type == VALUE_BLOB && kind_is_number(type->kind))) {
        if (kind_is_date(type->kind) && date_is_zero(value))
            return date_zero(type->kind, type->scale);
        if (!kind_is_temporal(type->kind) || !temporal_parse(type->kind, value, &micros))
            return *value;
        shown.length = temporal_format(type->kind, micros, (int)type->scale, text);
    } else if (type_is(type, FIELD_BIT)) {
        shown.type = VALUE_BLOB;
        shown.length = (type->length + 7) / 8;
        for (size_t i = 0; i < shown.length; i++)
            text[i] = (char)(wide_of(value) >> 8 * (shown.length - 1 - i));
    } else if (value->type == VALUE_REAL) {
        shown.length = format_real(type, value->real, text);
    } else if (type_is(type, FIELD_YEAR)) {
        shown.length = (size_t)sprintf(text, "%04d", (int)value->integer);
    } else {
        int scale = type->kind == KIND_DECIMAL ? (int)type->scale : 0;
        digits_of(value, &digits);
        if (digits.point <= WORKING_DIGITS && scale > digits_room(&digits))
            scale = digits_room(&digits);
        digits_round(&digits, scale, ROUND_NEAREST);
        shown.length = digits_format(&digits, scale, text);
    }
    return shown;
}

/* ---- storing ---- */

static bool round_to_integer(const struct value *value, wide_int *ret_integer)
{
    struct digits digits;
    if (value->type == VALUE_INTEGER) {
        *ret_integer = value->integer;
    } else if (value->type == VALUE_REAL) {
        *ret_integer = (wide_int)rint(fmax(fmin(value->real, 1e30), -1e30));
    } else {
        if (!digits_of(value, &digits))
            return false;
        digits_round(&digits, 0, ROUND_NEAREST);
        *ret_integer = digits_wide(&digits);
    }
    return true;
}

static int convert_bits(const struct type *type, struct value *value, char *room)
{
    wide_int bits = 0;
    if (value->type == VALUE_TEXT) {
        for (size_t i = 0; i < value->length && bits <= UINT64_MAX; i++)
            bits = bits << 8 | (uint8_t)value->bytes[i];
    } else if (value->type == VALUE_REAL || !round_to_integer(value, &bits) || bits < 0) {
        return ER_RANGE;
    }
    *value = wide_value(bits, room);
    return bits >> type->length ? ER_TOO_LONG : 0;
}

static int convert_integer(const struct type *type, struct value *value, char *room)
{
    wide_int integer;
    if (type_is(type, FIELD_BIT))
        return convert_bits(type, value, room);
    if (!round_to_integer(value, &integer))
        return ER_WRONG_VALUE;
    if (type->is_unsigned && value->type == VALUE_BLOB && real_of(value) < 0)
        return ER_RANGE; /* also if it rounds to zero */
    if (type_is(type, FIELD_YEAR)) {
        bool is_zero = integer == 0 && (value->type != VALUE_TEXT || value->length == 4);
        if (!is_zero && integer >= 0 && integer < 100)
            integer += integer < 70 ? 2000 : 1900;
        *value = value_integer((int64_t)integer);
        return is_zero || (integer >= 1901 && integer <= 2155) ? 0 : ER_RANGE;
    }
    wide_int max = ((wide_int)1 << (type->declared->size - !type->is_unsigned)) - 1;
    *value = wide_value(integer, room);
    return integer > max || integer < (type->is_unsigned ? 0 : -max - 1) ? ER_RANGE : 0;
}

static int convert_decimal(const struct type *type, struct value *value, char *room)
{
    struct digits digits;
    if (!digits_of(value, &digits))
        return ER_WRONG_VALUE;
    if (type->is_unsigned && digits.is_negative)
        return ER_RANGE;
    digits_round(&digits, (int)type->scale, ROUND_NEAREST);
    *value = digits_key(&digits, room);
    return digits.point > (int)(type->length - type->scale) ? ER_RANGE : 0;
}

static int convert_real(const struct type *type, struct value *value)
{
    struct digits digits;
    if (value->type == VALUE_TEXT && !digits_of(value, &digits))
        return ER_WRONG_VALUE;
    double real = real_of(value), max = type_is(type, FIELD_FLOAT) ? FLT_MAX : DBL_MAX;
    if (type->is_unsigned && real < 0)
        return ER_RANGE;
    if (type->is_fixed && isfinite(real)) {
        double unit = pow(10, type->scale);
        real = floor(real) + rint((real - floor(real)) * unit) / unit;
        max = fmin(max, pow(10, type->length - type->scale) - 1 / unit);
    }
    if (fabs(real) > max)
        return ER_RANGE;
    *value = value_real(type_is(type, FIELD_FLOAT) ? (float)real : real);
    return 0;
}

static int convert_temporal(const struct type *type, struct value *value, char *text)
{
    int64_t micros, unit = type->kind == KIND_DATE ? 1 : scale_unit(type->scale);
    if (!temporal_parse(type->kind, value, &micros))
        return ER_TEMPORAL;
    micros = floor_to(micros + unit / 2, unit);
    if (type_is(type, FIELD_TIMESTAMP) &&
        (micros < MICROS_PER_SECOND || micros / MICROS_PER_SECOND > UINT32_MAX))
        return ER_TEMPORAL;
    size_t length = temporal_format(type->kind, micros, -1, text);
    *value = (struct value){.type = VALUE_TEXT, .bytes = text, .length = length};
    return length ? 0 : ER_TEMPORAL;
}

static int convert_enum(const struct type *type, struct value *value)
{
    struct digits digits;
    while (value->type >= VALUE_TEXT && value->length > 0 && value->bytes[value->length - 1] == ' ')
        value->length--;
    for (unsigned i = 0; value->type >= VALUE_TEXT && i < type->member_count; i++) {
        struct value member = value_text(type->members[i]);
        if (text_compare(type->collation, member.bytes, member.length, value->bytes,
                         value->length) == 0) {
            *value = member;
            return 0;
        }
    }
    if (value->type == VALUE_BLOB || !digits_of(value, &digits) || digits.count > digits.point ||
        digits_wide(&digits) < 1 || digits_wide(&digits) > type->member_count)
        return ER_TRUNCATED;
    *value = value_text(type->members[(size_t)digits_wide(&digits) - 1]);
    return 0;
}

static int convert_string(const struct type *type, struct value *value, char *room)
{
    enum field field = type->declared->field;
    *value = type_format(&(struct type){0}, value, room);
    value->type = type->kind == KIND_BLOB ? VALUE_BLOB : VALUE_TEXT;
    size_t count = value->length;
    if (type->kind == KIND_TEXT &&
        (!text_count(value->bytes, value->length, &count) ||
         !text_fits(collations[type->collation].charset, value->bytes, value->length)))
        return ER_WRONG_VALUE;
    size_t bytes = collation_is_latin1(type->collation) ? count : value->length;
    if (field == FIELD_BLOB)
        return bytes > type->declared->size ? ER_TOO_LONG : 0;
    while (type->kind == KIND_TEXT && value->length > 0 && value->bytes[value->length - 1] == ' ' &&
           (field == FIELD_STRING || count > type->length)) {
        value->length--;
        count--;
    }
    if (count > type->length)
        return ER_TOO_LONG;
    if (type->kind == KIND_BLOB && field == FIELD_STRING) {
        if (count)
            memmove(room, value->bytes, count);
        memset(room + count, 0, type->length - count);
        value->bytes = room;
        value->length = type->length;
    }
    return 0;
}

int type_convert_in(const struct type *type, struct value *value, char *text)
{
    if (type->kind == KIND_INTEGER)
        return convert_integer(type, value, text);
    if (type->kind == KIND_DECIMAL)
        return convert_decimal(type, value, text);
    if (type->kind == KIND_REAL)
        return convert_real(type, value);
    if (kind_is_temporal(type->kind))
        return convert_temporal(type, value, text);
    if (type->kind == KIND_ENUM)
        return convert_enum(type, value);
    return convert_string(type, value, text);
}

int type_convert(const struct type *type, const char *name, struct value *value,
                 struct gateway_buffer *scratch, struct fault *fault)
{
    scratch->length = 0;
    int code = type_convert_in(type, value, (char *)buffer_extend(scratch, SCALAR_TEXT_BYTES));
    if (code == ER_WRONG_VALUE && type->kind == KIND_TEXT)
        return fault_set(fault, code,
                         "Incorrect string value for column '%s', whose character set is %s", name,
                         collation_charset(type->collation)->name);
    switch (code) {
    case 0:
        return 0;
    case ER_RANGE:
        return fault_set(fault, code, "Out of range value for column '%s'", name);
    case ER_TOO_LONG:
        return fault_set(fault, code, "Data too long for column '%s'", name);
    default:
        return fault_set(fault, code, "Incorrect %s value for column '%s'", type->declared->name,
                         name);
    }
}
