/* SPDX-License-Identifier: Apache-2.0
 *
 * Sizes, durations and booleans. An amount is one or more terms, each a decimal number and a unit,
 * with the larger units first. Terms are added in integer arithmetic. See base/text/parse.h.
 */
#include "base/text/parse.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define SECOND_NS 1000000000ULL
#define DAY_NS    (86400 * SECOND_NS)
#define MONTHS    0 /* the factor of a unit that is recognised only to be refused */

__extension__ typedef unsigned __int128 wide_uint;

struct unit {
    uint64_t factor;
    const char *printed;   /* NULL: never printed */
    const char *spellings; /* separated by single spaces */
};

/* Largest first. The unit with factor 1 ends each table. */
static const struct unit size_units[] = {
    {1ULL << 50, "PiB", "p pb pi pib petabyte petabytes pebibyte pebibytes"},
    {1ULL << 40, "TiB", "t tb ti tib terabyte terabytes tebibyte tebibytes"},
    {1ULL << 30, "GiB", "g gb gi gib gigabyte gigabytes gibibyte gibibytes"},
    {1ULL << 20, "MiB", "m mb mi mib megabyte megabytes mebibyte mebibytes"},
    {1ULL << 10, "KiB", "k kb ki kib kilobyte kilobytes kibibyte kibibytes"},
    {1, "", "b byte bytes"},
};

static const struct unit duration_units[] = {
    {365 * DAY_NS, NULL, "y yr yrs year years"},
    {MONTHS, NULL, "mo mon month months"},
    {7 * DAY_NS, NULL, "w wk wks week weeks"},
    {DAY_NS, "d", "d day days"},
    {3600 * SECOND_NS, "h", "h hr hrs hour hours"},
    {60 * SECOND_NS, "min", "m min mins minute minutes"},
    {SECOND_NS, "s", "s sec secs second seconds"},
    {1000000, "ms", "ms msec msecs millis millisecond milliseconds"},
    {1000, "us", "us \u00b5s \u03bcs usec usecs micros microsecond microseconds"},
    {1, "ns", "ns nsec nsecs nanos nanosecond nanoseconds"},
};

/* whole + numerator / denominator */
struct decimal {
    wide_uint whole; /* stops growing above UINT64_MAX */
    uint64_t numerator, denominator;
    bool is_zero;
};

const char *leat_parse_reason(enum leat_parse result)
{
    switch (result) {
    case LEAT_PARSE_NO_UNIT:
        return " (a unit is missing)";
    case LEAT_PARSE_TOO_LARGE:
        return " (it is too large)";
    case LEAT_PARSE_FRACTION:
        return " (it is not a whole number of the smallest unit)";
    case LEAT_PARSE_MONTHS:
        return " (write months as days, like 30d, and minutes as min)";
    default:
        return "";
    }
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Also skips no-break spaces, which come with text that is pasted from a web page. */
static const char *skip_spaces(const char *text)
{
    for (;;) {
        if (isspace((unsigned char)*text))
            text++;
        else if (strncmp(text, "\u00a0", 2) == 0)
            text += 2;
        else
            return text;
    }
}

static bool is_among(const char *word, size_t length, const char *spellings)
{
    while (*spellings) {
        size_t bytes = strcspn(spellings, " ");
        if (bytes == length && strncasecmp(word, spellings, length) == 0)
            return true;
        spellings += bytes + (spellings[bytes] == ' ');
    }
    return false;
}

static size_t word_length(const char *text)
{
    size_t length = 0;
    while ((isalpha((unsigned char)text[length]) || (unsigned char)text[length] >= 0x80) &&
           skip_spaces(text + length) == text + length)
        length++;
    return length;
}

static const struct unit *unit_find(const struct unit *units, const char *word, size_t length)
{
    for (;; units++) {
        if (is_among(word, length, units->spellings))
            return units;
        if (units->factor == 1)
            return NULL;
    }
}

/* 12, 1_000, 1.5, .5. Returns the rest of the text, or NULL if there is no number. */
static const char *decimal_read(const char *text, struct decimal *ret_number)
{
    struct decimal number = {.denominator = 1, .is_zero = true};
    if (!is_digit(text[0]) && !(text[0] == '.' && is_digit(text[1])))
        return NULL;
    for (; is_digit(*text) || (*text == '_' && is_digit(text[1])); text++) {
        if (*text != '_' && number.whole <= UINT64_MAX)
            number.whole = number.whole * 10 + (unsigned)(*text - '0');
    }
    number.is_zero = number.whole == 0;
    if (*text == '.' && is_digit(text[1])) {
        for (text++; is_digit(*text); text++) {
            number.is_zero = number.is_zero && *text == '0';
            if (number.denominator > UINT64_MAX / 10)
                continue;
            number.numerator = number.numerator * 10 + (unsigned)(*text - '0');
            number.denominator *= 10;
        }
    }
    *ret_number = number;
    return text;
}

/* Rounds down, but never to zero: zero often means "no limit". */
static enum leat_parse term_add(const struct decimal *number, uint64_t factor, uint64_t *sum)
{
    if (number->whole > UINT64_MAX)
        return LEAT_PARSE_TOO_LARGE;
    wide_uint term =
        number->whole * factor + (wide_uint)number->numerator * factor / number->denominator;
    if ((term == 0 && !number->is_zero) || (factor == 1 && number->numerator != 0))
        return LEAT_PARSE_FRACTION;
    if (term > UINT64_MAX - *sum)
        return LEAT_PARSE_TOO_LARGE;
    *sum += (uint64_t)term;
    return LEAT_PARSED;
}

static enum leat_parse terms_read(const char *text, const struct unit *units, uint64_t bare_factor,
                                  uint64_t *ret_value)
{
    uint64_t sum = 0;
    const struct unit *previous = NULL;
    text = skip_spaces(text);
    do {
        struct decimal number;
        uint64_t factor = bare_factor;
        text = decimal_read(text, &number);
        if (!text)
            return LEAT_PARSE_SYNTAX;
        text = skip_spaces(text);
        if (*text != 0) {
            size_t length = word_length(text);
            const struct unit *unit = unit_find(units, text, length);
            if (!unit || (previous && unit <= previous))
                return LEAT_PARSE_SYNTAX;
            if (unit->factor == MONTHS)
                return LEAT_PARSE_MONTHS;
            previous = unit;
            factor = unit->factor;
            text = skip_spaces(text + length);
        } else if (previous || (bare_factor == 0 && !number.is_zero)) {
            return LEAT_PARSE_NO_UNIT;
        }
        enum leat_parse result = term_add(&number, factor, &sum);
        if (result != LEAT_PARSED)
            return result;
    } while (*text != 0);
    *ret_value = sum;
    return LEAT_PARSED;
}

/* A number without a unit may also be written as in C: 1e6, 0x1000, +5. */
static enum leat_parse amount_read(const char *text, const struct unit *units, uint64_t bare_factor,
                                   uint64_t *ret_value)
{
    enum leat_parse result = terms_read(text, units, bare_factor, ret_value);
    if (result != LEAT_PARSE_SYNTAX || bare_factor == 0)
        return result;
    char *end;
    long double number = strtold(text, &end);
    if (end == text || *skip_spaces(end) != 0 || !(number >= 0))
        return LEAT_PARSE_SYNTAX;
    long double value = number * (long double)bare_factor;
    if (value + 0.5L >= 0x1p64L)
        return LEAT_PARSE_TOO_LARGE;
    uint64_t rounded = (uint64_t)(value + 0.5L);
    if ((rounded == 0 || bare_factor == 1) && (long double)rounded != value)
        return LEAT_PARSE_FRACTION;
    *ret_value = rounded;
    return LEAT_PARSED;
}

enum leat_parse leat_parse_size(const char *text, uint64_t bare_bytes, uint64_t *ret_bytes)
{
    return amount_read(text, size_units, bare_bytes, ret_bytes);
}

enum leat_parse leat_parse_duration(const char *text, uint64_t bare_ns, uint64_t *ret_ns)
{
    return amount_read(text, duration_units, bare_ns, ret_ns);
}

/* "M" is months in systemd and Grafana. It is certainly minutes only beside hours or seconds. */
static bool may_be_months(const char *text)
{
    bool has_capital_m = false;
    while (*text) {
        size_t length = word_length(text);
        const struct unit *unit = unit_find(duration_units, text, length);
        if (length == 1 && *text == 'M')
            has_capital_m = true;
        else if (unit && unit->factor < DAY_NS)
            return false;
        text += length > 0 ? length : 1;
    }
    return has_capital_m;
}

enum leat_parse leat_parse_age(const char *text, uint64_t *ret_ns)
{
    uint64_t ns = 0;
    enum leat_parse result = leat_parse_duration(text, 0, &ns);
    if (result != LEAT_PARSED)
        return result;
    if (may_be_months(text))
        return LEAT_PARSE_MONTHS;
    *ret_ns = ns;
    return LEAT_PARSED;
}

bool leat_parse_bool(const char *text, bool *ret_value)
{
    text = skip_spaces(text);
    size_t length = word_length(text);
    bool is_true = is_among(text, length, "true yes on y");
    if (*skip_spaces(text + length) != 0 || (!is_true && !is_among(text, length, "false no off n")))
        return false;
    *ret_value = is_true;
    return true;
}

static const char *amount_text(uint64_t value, const struct unit *unit, char *buffer)
{
    /* One day is printed as 24h. */
    while (unit->factor != 1 && (!unit->printed || value == 0 || value % unit->factor != 0 ||
                                 (value == DAY_NS && unit->factor == DAY_NS)))
        unit++;
    (void)snprintf(buffer, LEAT_AMOUNT_BYTES, "%" PRIu64 "%s", value / unit->factor,
                   value == 0 ? "" : unit->printed);
    return buffer;
}

const char *leat_size_text(uint64_t bytes, char buffer[LEAT_AMOUNT_BYTES])
{
    return amount_text(bytes, size_units, buffer);
}

const char *leat_duration_text(uint64_t ns, char buffer[LEAT_AMOUNT_BYTES])
{
    return amount_text(ns, duration_units, buffer);
}
