/* SPDX-License-Identifier: Apache-2.0
 *
 * Column types: what each accepts, and how its values are stored and shown.
 */
#include "dialect/types.h"

#include <ctype.h>
#include <errno.h>
#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/errors.h"
#include "dialect/text.h"

#define DIGITS_MAX   100
#define EXACT_DIGITS 15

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

/* ---- numbers ---- */

/* 0.DIGITS times ten to the power of `point`, without leading or trailing zeros. */
struct digits {
    bool is_negative;
    int count, point;
    char digit[DIGITS_MAX];
};

static void digits_trim(struct digits *digits)
{
    while (digits->count > 0 && digits->digit[digits->count - 1] == '0')
        digits->count--;
    if (digits->count == 0)
        *digits = (struct digits){0};
}

static size_t parse_exponent(const char *text, size_t at, size_t length, int *point)
{
    size_t next = at + 1;
    if (at >= length || tolower((uint8_t)text[at]) != 'e')
        return at;
    int sign = next < length && text[next] == '-' ? -1 : 1, exponent = 0;
    next += next < length && (text[next] == '-' || text[next] == '+');
    for (; next < length && isdigit((uint8_t)text[next]); at = ++next)
        exponent = exponent < 10000 ? exponent * 10 + text[next] - '0' : exponent;
    *point += sign * exponent;
    return at;
}

/* Returns whether the text is one number and nothing else but spaces. */
static bool digits_parse(const char *text, size_t length, struct digits *digits)
{
    size_t at = 0;
    bool has_point = false, has_digit = false;
    *digits = (struct digits){0};
    while (at < length && isspace((uint8_t)text[at]))
        at++;
    if (at < length && (text[at] == '-' || text[at] == '+'))
        digits->is_negative = text[at++] == '-';
    for (; at < length && (isdigit((uint8_t)text[at]) || (text[at] == '.' && !has_point)); at++) {
        if (text[at] == '.') {
            has_point = true;
            continue;
        }
        has_digit = true;
        if (text[at] == '0' && digits->count == 0) {
            digits->point -= has_point;
            continue;
        }
        digits->point += !has_point;
        if (digits->count < DIGITS_MAX)
            digits->digit[digits->count++] = text[at];
    }
    at = parse_exponent(text, at, length, &digits->point);
    digits_trim(digits);
    while (at < length && isspace((uint8_t)text[at]))
        at++;
    return has_digit && at == length;
}

/* Takes `precision` digits of a double; 0: as few as give the same double back. */
static bool digits_of(const struct value *value, int precision, struct digits *digits)
{
    char text[40];
    if (value->type == VALUE_TEXT || value->type == VALUE_BLOB)
        return digits_parse(value->bytes, value->length, digits);
    if (value->type == VALUE_INTEGER)
        snprintf(text, sizeof(text), "%" PRId64, value->integer);
    for (int count = precision ? precision : EXACT_DIGITS; value->type != VALUE_INTEGER; count++) {
        snprintf(text, sizeof(text), "%.*e", count - 1, value->real);
        if (precision || count == 17 || strtod(text, NULL) == value->real)
            break;
    }
    return digits_parse(text, strlen(text), digits);
}

static void digits_round(struct digits *digits, int scale, bool truncates)
{
    int kept = digits->point + scale;
    if (kept >= digits->count)
        return;
    bool carries = !truncates && kept >= 0 && digits->digit[kept] >= '5';
    digits->count = kept > 0 ? kept : 0;
    while (carries && digits->count > 0 && digits->digit[digits->count - 1] == '9')
        digits->count--;
    if (carries && digits->count > 0) {
        digits->digit[digits->count - 1]++;
    } else if (carries) {
        digits->digit[digits->count++] = '1';
        digits->point++;
    }
    digits_trim(digits);
}

static size_t digits_format(const struct digits *digits, int scale, char *text)
{
    size_t length = 0;
    if (digits->is_negative)
        text[length++] = '-';
    if (digits->point <= 0)
        text[length++] = '0';
    int first = digits->point < 0 ? digits->point : 0;
    for (int i = first; i < digits->point + scale && length < SCALAR_TEXT_BYTES - 2; i++) {
        if (i == digits->point)
            text[length++] = '.';
        text[length++] = i >= 0 && i < digits->count ? digits->digit[i] : '0';
    }
    text[length] = 0;
    return length;
}

static struct value digits_value(const struct digits *digits)
{
    char text[SCALAR_TEXT_BYTES];
    if (digits->count <= digits->point && digits->point <= 19) {
        digits_format(digits, 0, text);
        errno = 0;
        int64_t integer = strtoll(text, NULL, 10);
        if (errno == 0)
            return value_integer(integer);
    }
    snprintf(text, sizeof(text), "%s0.%.*se%d", digits->is_negative ? "-" : "", digits->count,
             digits->digit, digits->point);
    return value_real(strtod(text, NULL));
}

struct value number_parse(const char *text, size_t length, bool *ret_is_whole)
{
    struct digits digits;
    *ret_is_whole = digits_parse(text, length, &digits);
    return digits_value(&digits);
}

struct value number_round(const struct value *number, int scale, bool truncates)
{
    struct digits digits;
    if ((number->type == VALUE_INTEGER && scale >= 0) || !digits_of(number, EXACT_DIGITS, &digits))
        return *number;
    digits_round(&digits, scale, truncates);
    return digits_value(&digits);
}

static size_t format_real(const struct value *value, int precision, char *text)
{
    struct digits digits;
    if (!digits_of(value, precision, &digits))
        return (size_t)snprintf(text, SCALAR_TEXT_BYTES, "%g", value->real);
    int exponent = digits.point - 1;
    bool is_plain = exponent >= -15 && exponent < 15;
    if (!is_plain)
        digits.point = 1;
    size_t length =
        digits_format(&digits, digits.count > digits.point ? digits.count - digits.point : 0, text);
    return is_plain ? length : length + (size_t)sprintf(text + length, "e%d", exponent);
}

/* ---- dates and times ---- */

struct scanner {
    const char *at, *end;
};

static bool scan_char(struct scanner *scanner, char expected)
{
    bool is_there = scanner->at < scanner->end && *scanner->at == expected;
    scanner->at += is_there;
    return is_there;
}

static bool scan_number(struct scanner *scanner, int width_min, int width_max, int *number)
{
    int width = 0;
    for (*number = 0;
         width < width_max && scanner->at < scanner->end && isdigit((uint8_t)*scanner->at); width++)
        *number = *number * 10 + *scanner->at++ - '0';
    return width >= width_min;
}

static bool scan_time(struct scanner *scanner, int hours_max, int64_t *ret_micros)
{
    int hour, minute, second = 0, digit;
    int64_t tenths_of_micros = 0;
    if (!scan_number(scanner, 1, 2, &hour) || !scan_char(scanner, ':') ||
        !scan_number(scanner, 1, 2, &minute))
        return false;
    if (scan_char(scanner, ':')) {
        if (!scan_number(scanner, 1, 2, &second))
            return false;
        if (scan_char(scanner, '.'))
            for (int64_t unit = MICROS_PER_SECOND; scan_number(scanner, 1, 1, &digit); unit /= 10)
                tenths_of_micros += unit * digit;
    }
    *ret_micros =
        (hour * 3600 + minute * 60 + second) * MICROS_PER_SECOND + (tenths_of_micros + 5) / 10;
    return hour <= hours_max && minute < 60 && second < 60 && scanner->at == scanner->end;
}

bool time_parse(const char *text, size_t length, int64_t *ret_micros)
{
    return length > 0 && scan_time(&(struct scanner){text, text + length}, 99, ret_micros);
}

bool datetime_parse(const char *text, size_t length, int64_t *ret_micros)
{
    if (length == 0)
        return false;
    struct scanner scanner = {text, text + length};
    int year, month, day;
    int64_t micros = 0;
    if (!scan_number(&scanner, 4, 4, &year) || !scan_char(&scanner, '-') ||
        !scan_number(&scanner, 1, 2, &month) || !scan_char(&scanner, '-') ||
        !scan_number(&scanner, 1, 2, &day))
        return false;
    if (scanner.at < scanner.end && !((scan_char(&scanner, ' ') || scan_char(&scanner, 'T')) &&
                                      scan_time(&scanner, 23, &micros)))
        return false;
    struct tm date = {.tm_year = year - 1900, .tm_mon = month - 1, .tm_mday = day};
    *ret_micros = timegm(&date) * MICROS_PER_SECOND + micros;
    return year > 0 && date.tm_mon == month - 1 && date.tm_mday == day;
}

int64_t floor_to(int64_t number, int64_t unit)
{
    return number - (number % unit + unit) % unit;
}

size_t temporal_format(enum kind kind, int64_t micros, int scale, char *text)
{
    time_t seconds = floor_to(micros, MICROS_PER_SECOND) / MICROS_PER_SECOND;
    int fraction = (int)(micros - seconds * MICROS_PER_SECOND), length = 0;
    struct tm date;
    if (!gmtime_r(&seconds, &date) || date.tm_year < 1 - 1900 || date.tm_year > 9999 - 1900)
        return 0;
    if (kind == KIND_TIME) {
        date.tm_hour = (int)(seconds / 3600);
        if (micros < 0 || date.tm_hour > 99)
            return 0;
    } else {
        length = sprintf(text, "%04d-%02d-%02d%s", date.tm_year + 1900, date.tm_mon + 1,
                         date.tm_mday, kind == KIND_DATE ? "" : " ");
    }
    if (kind == KIND_DATE)
        return (size_t)length;
    length += sprintf(text + length, "%02d:%02d:%02d.%06d", date.tm_hour, date.tm_min, date.tm_sec,
                      fraction);
    if (scale < 0 || scale > 6)
        scale = fraction ? 6 : 0;
    length -= scale ? 6 - scale : 7;
    text[length] = 0;
    return (size_t)length;
}

static bool temporal_parse(enum kind kind, const struct value *value, int64_t *ret_micros)
{
    if (value->type != VALUE_TEXT && value->type != VALUE_BLOB)
        return false;
    return (kind == KIND_TIME ? time_parse : datetime_parse)(value->bytes, value->length,
                                                             ret_micros);
}

/* ---- showing ---- */

struct value type_format(const struct type *type, const struct value *value, char *text)
{
    struct value shown = {.type = VALUE_TEXT, .bytes = text};
    enum field field = type->declared ? type->declared->field : FIELD_NULL;
    struct digits digits;
    int64_t micros;
    if (value->type == VALUE_TEXT || value->type == VALUE_BLOB) {
        if (!kind_is_temporal(type->kind) || !temporal_parse(type->kind, value, &micros))
            return *value;
        shown.length = temporal_format(type->kind, micros, (int)type->scale, text);
    } else if (field == FIELD_BIT) {
        shown.length = (type->length + 7) / 8;
        for (size_t i = 0; i < shown.length; i++)
            text[i] = (char)((uint64_t)value->integer >> 8 * (shown.length - 1 - i));
    } else if (type->kind == KIND_DECIMAL && digits_of(value, EXACT_DIGITS, &digits)) {
        digits_round(&digits, (int)type->scale, false);
        shown.length = digits_format(&digits, (int)type->scale, text);
    } else if (value->type == VALUE_INTEGER) {
        shown.length = (size_t)sprintf(text, "%" PRId64, value->integer);
    } else {
        shown.length = format_real(value, field == FIELD_FLOAT ? FLT_DIG : 0, text);
    }
    return shown;
}

/* ---- storing ---- */

static int convert_bits(const struct type *type, struct value *value)
{
    if (value->type == VALUE_TEXT || value->type == VALUE_BLOB) {
        uint64_t bits = 0;
        if (value->length > 8)
            return ER_TOO_LONG;
        for (size_t i = 0; i < value->length; i++)
            bits = bits << 8 | (uint8_t)value->bytes[i];
        *value = value_integer((int64_t)bits);
    }
    if (value->type != VALUE_INTEGER || value->integer < 0)
        return ER_RANGE;
    return type->length < 63 && value->integer >> type->length ? ER_TOO_LONG : 0;
}

static int convert_integer(const struct type *type, struct value *value)
{
    struct digits digits;
    if (type->declared->field == FIELD_BIT)
        return convert_bits(type, value);
    if (value->type != VALUE_INTEGER) {
        if (value->type == VALUE_REAL && fabs(value->real) > 0x1p53)
            return ER_RANGE; /* its last digits are lost */
        if (!digits_of(value, 0, &digits))
            return ER_WRONG_VALUE;
        digits_round(&digits, 0, false);
        *value = digits_value(&digits);
    }
    unsigned bits = type->declared->size - !type->is_unsigned;
    int64_t max = bits >= 63 ? INT64_MAX : (INT64_C(1) << bits) - 1;
    int64_t min = type->is_unsigned ? 0 : -max - 1;
    if (type->declared->field == FIELD_YEAR) {
        min = 1901;
        max = 2155;
    }
    return value->type != VALUE_INTEGER || value->integer < min || value->integer > max ? ER_RANGE
                                                                                        : 0;
}

static int convert_fraction(const struct type *type, struct value *value)
{
    struct digits digits;
    if (!digits_of(value, 0, &digits))
        return value->type == VALUE_REAL ? ER_RANGE : ER_WRONG_VALUE;
    if (type->length > 0)
        digits_round(&digits, (int)type->scale, false);
    if ((type->length > 0 && digits.point > (int)(type->length - type->scale)) ||
        (type->is_unsigned && digits.is_negative))
        return ER_RANGE;
    *value = digits_value(&digits);
    if (type->kind == KIND_DECIMAL)
        return value->type == VALUE_REAL && digits.count > EXACT_DIGITS ? ER_UNSUPPORTED : 0;
    double real = value->type == VALUE_REAL ? value->real : (double)value->integer;
    bool is_single = type->declared->field == FIELD_FLOAT;
    if (fabs(real) > (is_single ? FLT_MAX : DBL_MAX))
        return ER_RANGE;
    *value = value_real(is_single ? (float)real : real);
    return 0;
}

static int convert_temporal(const struct type *type, struct value *value, char *text)
{
    int64_t micros, unit = MICROS_PER_SECOND;
    if (!temporal_parse(type->kind, value, &micros))
        return ER_TEMPORAL;
    for (unsigned i = 0; i < type->scale; i++)
        unit /= 10;
    size_t length = temporal_format(type->kind, floor_to(micros + unit / 2, unit), -1, text);
    *value = (struct value){.type = VALUE_TEXT, .bytes = text, .length = length};
    return length ? 0 : ER_TEMPORAL;
}

static int convert_enum(const struct type *type, struct value *value)
{
    if (value->type == VALUE_INTEGER && value->integer >= 1 &&
        value->integer <= type->member_count) {
        *value = value_text(type->members[value->integer - 1]);
        return 0;
    }
    for (unsigned i = 0; value->type >= VALUE_TEXT && i < type->member_count; i++) {
        struct value member = value_text(type->members[i]);
        if (type->is_binary
                ? member.length == value->length &&
                      memcmp(member.bytes, value->bytes, member.length) == 0
                : text_compare(member.bytes, member.length, value->bytes, value->length) == 0) {
            *value = member;
            return 0;
        }
    }
    return ER_TRUNCATED;
}

static int convert_string(const struct type *type, struct value *value,
                          struct gateway_buffer *scratch)
{
    enum field field = type->declared->field;
    *value = type_format(&(struct type){0}, value, (char *)scratch->bytes);
    value->type = type->kind == KIND_BLOB ? VALUE_BLOB : VALUE_TEXT;
    size_t count = value->length;
    if (type->kind == KIND_TEXT && !text_count(value->bytes, value->length, &count))
        return ER_WRONG_VALUE;
    if (field == FIELD_BLOB)
        return value->length > type->declared->size ? ER_TOO_LONG : 0;
    while (type->kind == KIND_TEXT && value->length > 0 && value->bytes[value->length - 1] == ' ' &&
           (field == FIELD_STRING || count > type->length)) {
        value->length--;
        count--;
    }
    if (count > type->length)
        return ER_TOO_LONG;
    if (type->kind == KIND_BLOB && field == FIELD_STRING) {
        if (count)
            memmove(scratch->bytes, value->bytes, count);
        memset(scratch->bytes + count, 0, type->length - count);
        value->bytes = (const char *)scratch->bytes;
        value->length = type->length;
    }
    return 0;
}

int type_convert(const struct type *type, const char *name, struct value *value,
                 struct gateway_buffer *scratch, struct fault *fault)
{
    scratch->length = 0;
    char *text = (char *)buffer_extend(scratch, SCALAR_TEXT_BYTES);
    int code;
    if (type->kind == KIND_INTEGER)
        code = convert_integer(type, value);
    else if (kind_is_number(type->kind))
        code = convert_fraction(type, value);
    else if (kind_is_temporal(type->kind))
        code = convert_temporal(type, value, text);
    else if (type->kind == KIND_ENUM)
        code = convert_enum(type, value);
    else
        code = convert_string(type, value, scratch);
    switch (code) {
    case 0:
        return 0;
    case ER_RANGE:
        return fault_set(fault, code, "Out of range value for column '%s'", name);
    case ER_TOO_LONG:
        return fault_set(fault, code, "Data too long for column '%s'", name);
    case ER_UNSUPPORTED:
        return fault_set(fault, ER_RANGE,
                         "Out of range value for column '%s': a DECIMAL holds at most %d "
                         "significant digits",
                         name, EXACT_DIGITS);
    default:
        return fault_set(fault, code, "Incorrect %s value for column '%s'", type->declared->name,
                         name);
    }
}
