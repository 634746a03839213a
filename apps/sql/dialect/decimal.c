/* SPDX-License-Identifier: Apache-2.0
 *
 * Exact numbers: their text, their keys, and their arithmetic, which GMP does.
 */
#include "dialect/decimal.h"

#include <ctype.h>
#include <float.h>
#include <gmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_POINT_MAX 120 /* beyond every DECIMAL */
#define WIDE_DIGITS   30
#define HIDDEN_SCALE  36 /* digits after this one are too small to change a result */

enum key_sign { KEY_NEGATIVE = 1, KEY_ZERO, KEY_POSITIVE };

/* ---- reading ---- */

static void digits_trim(struct digits *digits)
{
    while (digits->count > 0 && digits->digit[digits->count - 1] == '0')
        digits->count--;
    if (digits->count == 0) {
        digits->is_negative = false;
        digits->point = 0;
    }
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

bool digits_parse(const char *text, size_t length, struct digits *digits)
{
    size_t at = 0;
    bool has_point = false, has_digit = false;
    digits->is_negative = false;
    digits->count = digits->point = 0;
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
    at = has_digit ? parse_exponent(text, at, length, &digits->point) : at;
    digits_trim(digits);
    while (at < length && isspace((uint8_t)text[at]))
        at++;
    return has_digit && at == length;
}

static void digits_of_real(double real, int precision, struct digits *digits)
{
    char text[40];
    for (int count = precision ? precision : DBL_DIG;; count++) {
        snprintf(text, sizeof(text), "%.*e", count - 1, real);
        if (precision || count == DBL_DECIMAL_DIG || strtod(text, NULL) == real)
            break;
    }
    digits_parse(text, strlen(text), digits);
}

void digits_of_wide(wide_int number, struct digits *digits)
{
    char text[40], *end = text + sizeof(text), *first = end;
    digits->is_negative = number < 0;
    for (number = number < 0 ? -number : number; number > UINT64_MAX; number /= 10)
        *--first = (char)('0' + number % 10);
    for (uint64_t rest = (uint64_t)number; rest; rest /= 10)
        *--first = (char)('0' + rest % 10);
    digits->count = digits->point = (int)(end - first);
    memcpy(digits->digit, first, (size_t)digits->count);
    digits_trim(digits);
}

static void digits_of_key(const uint8_t *key, size_t length, struct digits *digits)
{
    digits->count = 0;
    if (length > 2) {
        digits->is_negative = key[0] == KEY_NEGATIVE;
        uint8_t flip = digits->is_negative ? 0xff : 0;
        digits->point = (key[1] ^ flip) - 128;
        for (size_t i = 2; i < length - digits->is_negative && digits->count < DIGITS_MAX; i++) {
            digits->digit[digits->count++] = (char)('0' + ((key[i] ^ flip) + 99) % 100 / 10);
            digits->digit[digits->count++] = (char)('0' + ((key[i] ^ flip) + 99) % 10);
        }
    }
    digits_trim(digits);
}

bool digits_of(const struct value *value, struct digits *digits)
{
    if (value->type == VALUE_INTEGER)
        digits_of_wide(value->integer, digits);
    else if (value->type == VALUE_REAL)
        digits_of_real(value->real, 0, digits);
    else if (value->type == VALUE_BLOB)
        digits_of_key((const uint8_t *)value->bytes, value->length, digits);
    else
        return digits_parse(value->bytes, value->length, digits);
    return true;
}

/* ---- writing ---- */

size_t digits_format(const struct digits *digits, int scale, char *text)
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

struct value digits_key(const struct digits *digits, char *room)
{
    uint8_t *key = (uint8_t *)room, flip = digits->is_negative ? 0xff : 0;
    size_t length = 2;
    key[0] = digits->count == 0 ? KEY_ZERO : digits->is_negative ? KEY_NEGATIVE : KEY_POSITIVE;
    if (digits->count == 0)
        return value_bytes(VALUE_BLOB, key, 1);
    int point = abs(digits->point) <= KEY_POINT_MAX ? digits->point
                : digits->point < 0                 ? -KEY_POINT_MAX
                                                    : KEY_POINT_MAX;
    key[1] = (uint8_t)(point + 128) ^ flip;
    for (int i = 0; i < digits->count; i += 2) {
        int second = i + 1 < digits->count ? digits->digit[i + 1] - '0' : 0;
        key[length++] = (uint8_t)((digits->digit[i] - '0') * 10 + second + 1) ^ flip;
    }
    if (digits->is_negative)
        key[length++] = 0xff; /* so that -1.5 sorts after -1.55 */
    return value_bytes(VALUE_BLOB, key, length);
}

double digits_real(const struct digits *digits)
{
    char text[SCALAR_TEXT_BYTES];
    snprintf(text, sizeof(text), "%s0.%.*se%d", digits->is_negative ? "-" : "", digits->count,
             digits->digit, digits->point);
    return strtod(text, NULL);
}

wide_int digits_wide(const struct digits *digits)
{
    wide_int number = 0;
    for (int i = 0; i < digits->point && i < WIDE_DIGITS; i++)
        number = number * 10 + (i < digits->count ? digits->digit[i] - '0' : 0);
    return digits->is_negative ? -number : number;
}

wide_int wide_of(const struct value *value)
{
    struct digits digits;
    if (value->type == VALUE_INTEGER)
        return value->integer;
    digits_of(value, &digits);
    return digits_wide(&digits);
}

struct value wide_value(wide_int number, char *room)
{
    struct digits digits;
    if (wide_fits(number, false))
        return value_integer((int64_t)number);
    digits_of_wide(number, &digits);
    return digits_key(&digits, room);
}

bool wide_fits(wide_int number, bool is_unsigned)
{
    return is_unsigned ? number >= 0 && number <= UINT64_MAX
                       : number >= INT64_MIN && number <= INT64_MAX;
}

double real_of(const struct value *value)
{
    struct digits digits;
    if (value->type == VALUE_INTEGER || value->type == VALUE_REAL)
        return value->type == VALUE_REAL ? value->real : (double)value->integer;
    digits_of(value, &digits);
    return digits_real(&digits);
}

size_t real_format(double real, int precision, char *text)
{
    struct digits digits;
    digits_of_real(real, precision, &digits);
    int exponent = digits.point - 1;
    bool is_plain = exponent >= -15 && (exponent < 15 || digits.count > digits.point);
    if (!is_plain)
        digits.point = 1;
    size_t length =
        digits_format(&digits, digits.count > digits.point ? digits.count - digits.point : 0, text);
    return is_plain ? length : length + (size_t)sprintf(text + length, "e%d", exponent);
}

/* ---- arithmetic ---- */

void digits_round(struct digits *digits, int scale, enum rounding rounding)
{
    int kept = digits->point + scale;
    if (kept >= digits->count || digits->count == 0)
        return;
    bool carries = rounding == ROUND_NEAREST
                       ? kept >= 0 && digits->digit[kept] >= '5'
                       : rounding == (digits->is_negative ? ROUND_DOWN : ROUND_UP);
    if (kept < 0)
        digits->point = -scale;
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

static int whole_groups(int digit_count)
{
    return (digit_count + GROUP_DIGITS - 1) / GROUP_DIGITS * GROUP_DIGITS;
}

unsigned quotient_scale(unsigned left, unsigned right)
{
    int rounded = whole_groups((int)left) + whole_groups((int)right);
    int least = whole_groups((int)(left + right + 4)), scale = rounded > least ? rounded : least;
    return scale < WORKING_DIGITS ? (unsigned)scale : WORKING_DIGITS;
}

static int fraction_digits(const struct digits *digits)
{
    return digits->count > digits->point ? digits->count - digits->point : 0;
}

int digits_room(const struct digits *digits)
{
    return WORKING_DIGITS - (digits->point > 0 ? whole_groups(digits->point) : 0);
}

static bool cut_shows(const struct digits *factor, int kept_scale, const struct digits *other)
{
    return fraction_digits(factor) > kept_scale && other->point - kept_scale > -HIDDEN_SCALE;
}

bool product_is_inexact(const struct digits *left, int left_scale, const struct digits *right,
                        int right_scale)
{
    int a = whole_groups(left_scale), b = whole_groups(right_scale);
    int excess = whole_groups(left->point > 0 ? left->point : 1) +
                 whole_groups(right->point > 0 ? right->point : 1) + a + b - WORKING_DIGITS;
    if (excess <= 0 || left->count == 0 || right->count == 0)
        return false;
    /* Each fraction loses half of the groups. The longer one loses an odd group. */
    int half = excess / GROUP_DIGITS / 2 * GROUP_DIGITS, of_left = a <= b ? half : excess - half;
    return cut_shows(left, a - of_left, right) || cut_shows(right, b - (excess - of_left), left);
}

/* Sets `integer` to the number times ten to the power of `scale`, which leaves no fraction. */
static void scale_up(mpz_t integer, const struct digits *digits, int scale)
{
    char text[2 * DIGITS_MAX + 4 * WORKING_DIGITS] = "-0";
    size_t length = digits->count ? (size_t)(digits->point + scale) : 0;
    memset(text + 2, '0', length);
    memcpy(text + 2, digits->digit, (size_t)digits->count);
    mpz_set_str(integer, text + !digits->is_negative, 10);
}

bool digits_calculate(struct digits *left, char symbol, const struct digits *right, int scale)
{
    static mpz_t a, b; /* kept, so that their memory is reused */
    static bool is_ready;
    char text[4 * DIGITS_MAX + 4 * WORKING_DIGITS];
    int left_scale = fraction_digits(left), right_scale = fraction_digits(right);
    int common = left_scale > right_scale ? left_scale : right_scale;
    if (left->point > WORKING_DIGITS || right->point > WORKING_DIGITS || common > DIGITS_MAX)
        return false;
    if (!is_ready)
        mpz_inits(a, b, NULL);
    is_ready = true;
    scale_up(a, left, symbol == '*' ? left_scale : symbol == '/' ? common + scale : common);
    scale_up(b, right, symbol == '*' ? right_scale : common);
    (symbol == '+'   ? mpz_add
     : symbol == '-' ? mpz_sub
     : symbol == '*' ? mpz_mul
     : symbol == '/' ? mpz_tdiv_q
                     : mpz_tdiv_r)(a, a, b);
    mpz_get_str(text, 10, a);
    digits_parse(text, strlen(text), left);
    if (left->count > 0)
        left->point -= symbol == '*' ? left_scale + right_scale : symbol == '/' ? scale : common;
    if (left->point > WORKING_DIGITS)
        return false;
    digits_round(left, digits_room(left), ROUND_TO_ZERO);
    return true;
}
