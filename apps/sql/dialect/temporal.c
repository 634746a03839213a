/* SPDX-License-Identifier: Apache-2.0
 *
 * Parses and prints dates and times.
 */
#include "dialect/temporal.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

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

static bool scan_punctuation(struct scanner *scanner)
{
    return scanner->at < scanner->end && ispunct((uint8_t)*scanner->at) &&
           scan_char(scanner, *scanner->at);
}

static int digits_ahead(const struct scanner *scanner)
{
    const char *at = scanner->at;
    while (at < scanner->end && at - scanner->at < 20 && isdigit((uint8_t)*at))
        at++;
    return (int)(at - scanner->at);
}

static struct scanner trimmed(const char *text, size_t length)
{
    struct scanner scanner = {text, text + length};
    while (scan_char(&scanner, ' '))
        continue;
    while (scanner.end > scanner.at && scanner.end[-1] == ' ')
        scanner.end--;
    return scanner;
}

/* Scans the optional fraction and the end. */
static bool finish_time(struct scanner *scanner, int hour, int minute, int second,
                        int64_t *ret_micros)
{
    int64_t tenths_of_micros = 0;
    int digit;
    if (scan_char(scanner, '.'))
        for (int64_t unit = MICROS_PER_SECOND; scan_number(scanner, 1, 1, &digit); unit /= 10)
            tenths_of_micros += unit * digit;
    *ret_micros =
        (hour * 3600ll + minute * 60 + second) * MICROS_PER_SECOND + (tenths_of_micros + 5) / 10;
    return minute < 60 && second < 60 && scanner->at == scanner->end;
}

bool time_parse(const char *text, size_t length, int64_t *ret_micros)
{
    struct scanner scanner = trimmed(length ? text : "", length);
    bool is_negative = scan_char(&scanner, '-');
    int hour, minute = 0, second = 0;
    if (!scan_number(&scanner, 1, 7, &hour))
        return false;
    if (!scan_char(&scanner, ':')) { /* hhmmss */
        second = hour % 100;
        minute = hour / 100 % 100;
        hour /= 10000;
    } else if (!scan_number(&scanner, 1, 2, &minute) ||
               (scan_char(&scanner, ':') ? !scan_number(&scanner, 1, 2, &second)
                                         : scanner.at < scanner.end)) {
        return false;
    }
    if (!finish_time(&scanner, hour, minute, second, ret_micros))
        return false;
    *ret_micros *= is_negative ? -1 : 1;
    return hour <= 838;
}

bool datetime_parse(const char *text, size_t length, int64_t *ret_micros)
{
    struct scanner scanner = trimmed(length ? text : "", length);
    int part[6] = {0}, width = digits_ahead(&scanner), count = 1;
    bool is_compact = width == 6 || width == 8 || width == 12 || width == 14;
    int year_width = !is_compact ? width : width == 8 || width == 14 ? 4 : 2;
    int64_t micros;
    if ((year_width != 2 && year_width != 4) ||
        !scan_number(&scanner, year_width, year_width, part))
        return false;
    for (; count < 6 && scanner.at < scanner.end; count++) {
        bool is_separated =
            is_compact || (count == 3 ? scan_char(&scanner, ' ') || scan_char(&scanner, 'T')
                                      : scan_punctuation(&scanner));
        if (!is_separated || !scan_number(&scanner, 1, 2, &part[count]))
            return false;
    }
    if (count < 3 || part[3] > 23 || !finish_time(&scanner, part[3], part[4], part[5], &micros))
        return false;
    if (year_width == 2)
        part[0] += part[0] < 70 ? 2000 : 1900;
    struct tm date = {.tm_year = part[0] - 1900, .tm_mon = part[1] - 1, .tm_mday = part[2]};
    *ret_micros = timegm(&date) * MICROS_PER_SECOND + micros;
    return part[0] > 0 && date.tm_mon == part[1] - 1 && date.tm_mday == part[2];
}

bool date_is_zero(const struct value *value)
{
    if (value->type < VALUE_TEXT || !value->length || value->bytes[0] != '0')
        return false;
    for (size_t i = 1; i < value->length; i++)
        if (!value->bytes[i] || !strchr("0-/:. T", value->bytes[i]))
            return false;
    return true;
}

struct value date_zero(enum kind kind, unsigned scale)
{
    return value_bytes(VALUE_TEXT, "0000-00-00 00:00:00.000000",
                       kind != KIND_DATETIME ? 10
                       : scale && scale <= 6 ? 20 + scale
                                             : 19);
}

int64_t scale_unit(unsigned scale)
{
    int64_t unit = MICROS_PER_SECOND;
    for (unsigned i = 0; i < scale && i < 6; i++)
        unit /= 10;
    return unit;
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
