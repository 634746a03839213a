/* SPDX-License-Identifier: Apache-2.0
 *
 * The SQL functions of numbers, other than their operators.
 */
#include <ctype.h>
#include <math.h>
#include <string.h>

#include "functions/function.h"

/* The first argument as a number. */
static void read_digits(const struct call *call, struct digits *digits)
{
    if (!digits_of(call->arguments, digits))
        call_warn(call, ER_TEMPORAL, "Truncated incorrect value: the text is not a number");
}

/* ---- conversions ---- */

static struct value run_real(const struct call *call)
{
    struct digits digits;
    if (call->arguments->type < VALUE_TEXT)
        return checked_real(call, real_of(call->arguments));
    read_digits(call, &digits);
    return checked_real(call, digits_real(&digits));
}

static struct value run_decimal(const struct call *call)
{
    struct digits digits;
    read_digits(call, &digits);
    return digits_key(&digits, call_room(call));
}

/* CAST to DECIMAL(length, scale) gives the nearest value of that type. */
static struct value run_limit(const struct call *call)
{
    int length = (int)call->arguments[1].integer, scale = (int)call->arguments[2].integer;
    struct digits digits;
    digits_of(call->arguments, &digits);
    digits_round(&digits, scale, ROUND_NEAREST);
    if (digits.point > length - scale) {
        call_warn(call, ER_RANGE, "Out of range value in a CAST to DECIMAL");
        memset(digits.digit, '9', (size_t)length);
        digits.count = length;
        digits.point = length - scale;
    }
    return digits_key(&digits, call_room(call));
}

static struct value wrapped(const struct call *call, wide_int integer, bool is_unsigned)
{
    return wide_value(is_unsigned ? (wide_int)(uint64_t)integer : (wide_int)(int64_t)integer,
                      call_room(call));
}

static struct value run_wrap(const struct call *call)
{
    return wrapped(call, wide_of(call->arguments), call->arguments[1].integer);
}

/* A double is rounded to even, a DECIMAL away from zero, and text ends at its first other byte. */
static struct value run_integer(const struct call *call)
{
    enum integer_cast cast = (enum integer_cast)call->arguments[1].integer;
    struct value value = call->arguments[0];
    struct digits digits;
    if (value.type == VALUE_TEXT) {
        size_t length = 0;
        while (length < value.length && value.bytes[length] != '.' &&
               tolower((uint8_t)value.bytes[length]) != 'e')
            length++;
        if (!digits_parse(value.bytes, length, &digits) || length < value.length)
            call_warn(call, ER_TEMPORAL, "Truncated incorrect INTEGER value");
    } else {
        digits_of(&value, &digits);
        digits_round(&digits, 0, ROUND_NEAREST);
    }
    wide_int integer = value.type == VALUE_REAL
                           ? (wide_int)rint(fmax(fmin(value.real, 1e30), -1e30))
                           : digits_wide(&digits);
    if (cast == CAST_LIMITED)
        return value_integer(integer > INT64_MAX   ? INT64_MAX
                             : integer < INT64_MIN ? INT64_MIN
                                                   : (int64_t)integer);
    if (value.type == VALUE_TEXT && integer >= INT64_MIN && integer <= UINT64_MAX)
        return wrapped(call, integer, cast == CAST_UNSIGNED);
    return checked_integer(call, integer, cast == CAST_UNSIGNED, call_room(call));
}

/* A value that SQLite compares with every integer as the argument compares with it. */
static struct value run_bound(const struct call *call)
{
    const struct value *value = call->arguments;
    struct digits digits;
    if (value->type == VALUE_INTEGER || (value->type == VALUE_REAL && value->real < 0x1p63))
        return value->type == VALUE_REAL && fabs(value->real) < 0x1p53 &&
                       value->real == floor(value->real)
                   ? value_integer((int64_t)value->real)
                   : *value;
    if (value->type == VALUE_REAL)
        digits_of_wide((wide_int)fmin(value->real, 1e30), &digits);
    else
        read_digits(call, &digits);
    bool is_whole = digits.count <= digits.point;
    wide_int integer = digits_wide(&digits);
    if (integer > INT64_MAX || (integer == INT64_MAX && !is_whole))
        return digits_key(&digits, call_room(call));
    if (integer < INT64_MIN || (integer == INT64_MIN && !is_whole))
        return value_real(-1e30);
    if (is_whole)
        return value_integer((int64_t)integer);
    if (digits.point > 15)
        return call_fail(
            call, ER_UNSUPPORTED,
            "leat-sql does not support comparing an integer with a fraction of this size");
    return value_real((double)integer + (digits.is_negative ? -0.5 : 0.5));
}

/* ---- rounding ---- */

static int scale_argument(const struct call *call)
{
    int64_t scale = call->arguments[1].integer;
    return scale > 400 ? 400 : scale < -400 ? -400 : (int)scale;
}

static double round_real(double real, int scale, enum rounding rounding)
{
    double (*const rounders[])(double) = {rint, trunc, floor, ceil};
    double unit = pow(10, scale < 0 ? -scale : scale);
    if (scale < 0)
        return isinf(unit) ? 0 : rounders[rounding](real / unit) * unit;
    return isfinite(real * unit) ? rounders[rounding](real * unit) / unit : real;
}

static struct value run_round(const struct call *call)
{
    enum rounding rounding = (enum rounding)call->arguments[2].integer;
    struct digits digits;
    if (call->arguments->type == VALUE_REAL)
        return checked_real(call,
                            round_real(call->arguments->real, scale_argument(call), rounding));
    digits_of(call->arguments, &digits);
    digits_round(&digits, scale_argument(call), rounding);
    return digits_key(&digits, call_room(call));
}

static struct value run_round_integer(const struct call *call)
{
    struct digits digits;
    digits_of(call->arguments, &digits);
    digits_round(&digits, scale_argument(call), (enum rounding)call->arguments[2].integer);
    return checked_integer(call, digits_wide(&digits), call->arguments[3].integer, call_room(call));
}

/* ---- others ---- */

static struct value run_sign(const struct call *call)
{
    struct digits digits;
    if (call->arguments->type != VALUE_BLOB)
        return value_integer((real_of(call->arguments) > 0) - (real_of(call->arguments) < 0));
    digits_of(call->arguments, &digits);
    return value_integer(digits.is_negative ? -1 : digits.count > 0);
}

static struct value run_abs(const struct call *call)
{
    const struct value *value = call->arguments;
    struct digits digits;
    if (value->type == VALUE_REAL)
        return value_real(fabs(value->real));
    if (value->type == VALUE_INTEGER)
        return value->integer >= 0
                   ? *value
                   : checked_integer(call, -(wide_int)value->integer, false, call_room(call));
    digits_of(value, &digits);
    digits.is_negative = false;
    return digits_key(&digits, call_room(call));
}

static struct value run_power(const struct call *call)
{
    return checked_real(call, pow(real_of(call->arguments), real_of(call->arguments + 1)));
}

/* SQLite's log10 is not exact for powers of ten. */
static struct value run_log10(const struct call *call)
{
    double number = real_of(call->arguments);
    return number > 0 ? value_real(log10(number)) : NULL_VALUE;
}

static struct value run_cot(const struct call *call)
{
    return checked_real(call, 1 / tan(real_of(call->arguments)));
}

const struct function number_functions[] = {
    {"leat_real", 1, PURE, run_real},       {"leat_decimal", 1, PURE, run_decimal},
    {"leat_limit", 3, PURE, run_limit},     {"leat_wrap", 2, PURE, run_wrap},
    {"leat_integer", 2, PURE, run_integer}, {"leat_bound", 1, PURE, run_bound},
    {"leat_round", 3, PURE, run_round},     {"leat_round_integer", 4, PURE, run_round_integer},
    {"leat_sign", 1, PURE, run_sign},       {"leat_abs", 1, PURE, run_abs},
    {"leat_power", 2, PURE, run_power},     {"leat_log10", 1, PURE, run_log10},
    {"leat_cot", 1, PURE, run_cot},         {0},
};
