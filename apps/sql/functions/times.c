/* SPDX-License-Identifier: Apache-2.0
 *
 * The SQL functions of dates and times.
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "functions/function.h"

#define MONTHS_MAX 120000
#define MICROS_MAX (MICROS_PER_DAY * 366 * 10000)

static bool datetime_of(const struct call *call, int index, int64_t *ret_micros)
{
    struct value text = call->arguments[index];
    char digits[SCALAR_TEXT_BYTES];
    if (text.type < VALUE_TEXT)
        text = type_format(&(struct type){0}, &text, digits);
    if (datetime_parse(text.bytes, text.length, ret_micros))
        return true;
    (date_is_zero(&text) ? call_warn : call_fail)(
        call, ER_TEMPORAL, "Incorrect datetime value: write it as 'YYYY-MM-DD hh:mm:ss'");
    return false;
}

static struct tm date_of(int64_t micros)
{
    time_t seconds = floor_to(micros, MICROS_PER_SECOND) / MICROS_PER_SECOND;
    struct tm date;
    gmtime_r(&seconds, &date);
    return date;
}

static int64_t time_of_day(int64_t micros)
{
    return micros - floor_to(micros, MICROS_PER_DAY);
}

static struct value temporal_of(const struct call *call, enum kind kind, int64_t micros)
{
    char *text = call_room(call);
    if (temporal_format(kind, micros, -1, text))
        return value_text(text);
    if (kind == KIND_TIME)
        return call_fail(call, ER_TEMPORAL, "leat-sql supports TIME values from 0 to 99 hours");
    return call_warn(call, ER_TEMPORAL, "Datetime function: datetime field overflow");
}

/* ---- conversions ---- */

/* KIND_NULL: a date if the time is midnight, so that it compares correctly with dates. */
static struct value run_temporal(const struct call *call)
{
    enum kind kind = (enum kind)call->arguments[1].integer;
    int64_t micros;
    if (kind == KIND_TIME && time_parse(call->arguments->bytes, call->arguments->length, &micros))
        return temporal_of(call, kind, micros);
    if (date_is_zero(call->arguments)) {
        if (kind == KIND_TIME)
            return temporal_of(call, kind, 0);
        if (call->arguments->length < strlen("0-0-0"))
            return call_fail(call, ER_TEMPORAL, "Incorrect date value: write it as 'YYYY-MM-DD'");
        return call->engine->allows_zero_dates
                   ? date_zero(kind, 0)
                   : call_fail(call, ER_TEMPORAL,
                               "Incorrect date value: sql_mode has NO_ZERO_DATE");
    }
    if (!datetime_of(call, 0, &micros))
        return NULL_VALUE;
    if (kind == KIND_NULL)
        kind = time_of_day(micros) ? KIND_DATETIME : KIND_DATE;
    return temporal_of(call, kind, kind == KIND_TIME ? time_of_day(micros) : micros);
}

static struct value run_micros(const struct call *call)
{
    int64_t micros;
    return datetime_of(call, 0, &micros) ? value_integer(micros) : NULL_VALUE;
}

static struct value run_clock_micros(const struct call *call)
{
    int64_t micros;
    return time_parse(call->arguments->bytes, call->arguments->length, &micros)
               ? value_integer(micros)
               : NULL_VALUE;
}

static struct value run_from_micros(const struct call *call)
{
    int64_t micros = call->arguments->integer;
    return micros < 0 || micros > MICROS_MAX ? NULL_VALUE
                                             : temporal_of(call, KIND_DATETIME, micros);
}

static struct value run_round_time(const struct call *call)
{
    enum kind kind = (enum kind)call->arguments[1].integer;
    int64_t unit = scale_unit((unsigned)call->arguments[2].integer);
    if (date_is_zero(call->arguments))
        return call->arguments[0];
    struct value micros = (kind == KIND_TIME ? run_clock_micros : run_micros)(call);
    return micros.type == VALUE_NULL
               ? micros
               : temporal_of(call, kind, floor_to(micros.integer + unit / 2, unit));
}

static struct value run_make_date(const struct call *call)
{
    int64_t year = call->arguments[0].integer, day = call->arguments[1].integer;
    if (year < 0 || year > 9999 || day < 1 || day > MICROS_MAX / MICROS_PER_DAY)
        return NULL_VALUE;
    struct tm date = {.tm_year = (int)(year < 70    ? year + 100
                                       : year < 100 ? year
                                                    : year - 1900),
                      .tm_mday = (int)day};
    return temporal_of(call, KIND_DATE, timegm(&date) * MICROS_PER_SECOND);
}

static bool zone_offset(const struct call *call, int index, int64_t *ret_micros)
{
    const struct value *zone = &call->arguments[index];
    char name[8] = "";
    memcpy(name, zone->bytes, zone->length < sizeof(name) ? zone->length : 0);
    *ret_micros = 0;
    if (word_in(name, "|UTC|SYSTEM|"))
        return true;
    if (zone->length > 0 && isalpha((uint8_t)zone->bytes[0]))
        call_fail(call, ER_UNSUPPORTED,
                  "This CHECK is older than named time zones: drop it and add it again");
    if ((name[0] != '+' && name[0] != '-') || !strchr(name, ':') ||
        !time_parse(name + 1, strlen(name + 1), ret_micros))
        return false;
    bool is_valid = llabs(*ret_micros) <= MICROS_PER_SECOND * 14 * 3600;
    *ret_micros *= name[0] == '-' ? -1 : 1;
    return is_valid;
}

/* CONVERT_TZ in the stored checks of release 0.3. */
static struct value run_convert_zone(const struct call *call)
{
    int64_t micros, from, to;
    if (!datetime_of(call, 0, &micros) || !zone_offset(call, 1, &from) ||
        !zone_offset(call, 2, &to))
        return NULL_VALUE;
    return temporal_of(call, KIND_DATETIME,
                       micros - from < MICROS_PER_SECOND ? micros : micros - from + to);
}

/* ---- intervals ---- */

/* The arguments are a date, a count, and the months and microseconds of one unit. */
static struct value run_add_time(const struct call *call)
{
    wide_int count = call->arguments[1].integer;
    wide_int months = count * call->arguments[2].integer, span = count * call->arguments[3].integer;
    int64_t micros;
    if (!datetime_of(call, 0, &micros))
        return NULL_VALUE;
    if (months > MONTHS_MAX || months < -MONTHS_MAX || span > MICROS_MAX || span < -MICROS_MAX)
        return temporal_of(call, KIND_DATE, MICROS_MAX);
    int64_t time = time_of_day(micros);
    struct tm date = date_of(micros - time);
    int day = date.tm_mday;
    date.tm_mon += (int)months + 1;
    date.tm_mday = 0; /* the last day of the month before */
    int64_t last = timegm(&date) * MICROS_PER_SECOND;
    micros = last - (day < date.tm_mday ? date.tm_mday - day : 0) * MICROS_PER_DAY + time +
             (int64_t)span;
    bool is_date =
        call->arguments->length <= 10 && call->arguments[3].integer % MICROS_PER_DAY == 0;
    return temporal_of(call, is_date ? KIND_DATE : KIND_DATETIME, micros);
}

static struct value run_add_clock(const struct call *call)
{
    wide_int micros = run_clock_micros(call).integer +
                      (wide_int)call->arguments[1].integer * call->arguments[3].integer;
    return temporal_of(call, KIND_TIME, micros < 0 || micros > MICROS_MAX ? -1 : (int64_t)micros);
}

static struct value months_between(const struct call *call, bool are_whole)
{
    int64_t from, to;
    if (!datetime_of(call, 0, &from) || !datetime_of(call, 1, &to))
        return NULL_VALUE;
    struct tm first = date_of(from), second = date_of(to);
    int months = (second.tm_year - first.tm_year) * 12 + second.tm_mon - first.tm_mon;
    int64_t rest =
        (second.tm_mday - first.tm_mday) * MICROS_PER_DAY + time_of_day(to) - time_of_day(from);
    return value_integer(are_whole ? months - (months > 0 && rest < 0) + (months < 0 && rest > 0)
                                   : months);
}

static struct value run_months(const struct call *call)
{
    return months_between(call, false);
}

static struct value run_whole_months(const struct call *call)
{
    return months_between(call, true);
}

/* ---- weeks and formats ---- */

/* The day of the year, from 0, on which week 1 begins, given the weekday of 1 January. */
static int first_week_start(int weekday, bool needs_four_days)
{
    return needs_four_days && weekday < 4 ? -weekday : (7 - weekday) % 7;
}

static int days_in_year(int year)
{
    return 365 + (year % 4 == 0 && (year % 100 != 0 || year % 400 == 0));
}

/* The year times 100 plus the week. Bit 0 of the mode starts weeks on Monday. With bit 1, the days
 * around New Year belong to a week of the other year. Bit 2 switches the rule for week 1. */
static int year_and_week(const struct tm *date, int64_t mode)
{
    bool is_monday = mode & 1, needs_four_days = is_monday != (bool)(mode & 4);
    int year = date->tm_year + 1900, day = date->tm_yday, days = days_in_year(year);
    int weekday = (date->tm_wday + 7 - is_monday + 371 - day) % 7;
    int start = first_week_start(weekday, needs_four_days);
    if (day < start && !(mode & 2))
        return year * 100;
    if (day < start) {
        days = days_in_year(--year);
        return year * 100 +
               (day + days - first_week_start((weekday + 371 - days) % 7, needs_four_days)) / 7 + 1;
    }
    if ((mode & 2) && day >= days + first_week_start((weekday + days) % 7, needs_four_days))
        return (year + 1) * 100 + 1;
    return year * 100 + (day - start) / 7 + 1;
}

static struct value run_week(const struct call *call)
{
    int64_t micros;
    if (!datetime_of(call, 0, &micros))
        return NULL_VALUE;
    struct tm date = date_of(micros);
    return value_integer(
        year_and_week(&date, call->arguments[1].integer | call->arguments[2].integer << 1));
}

static void format_part(char letter, int64_t micros, char *text, size_t capacity)
{
    static const char letters[] = "YymcdeHkhIlisSpTrWaMbjw", weeks[] = "UuVvXx";
    static const char *const patterns[] = {"%4Y", "%y", "%m",  "%-m", "%d", "%-d", "%H", "%-H",
                                           "%I",  "%I", "%-I", "%M",  "%S", "%S",  "%p", "%T",
                                           "%r",  "%A", "%a",  "%B",  "%b", "%j",  "%w"};
    static const char *const endings[] = {"th", "st", "nd", "rd"};
    const char *plain = memchr(letters, letter, sizeof(letters) - 1),
               *week = memchr(weeks, letter, sizeof(weeks) - 1);
    struct tm date = date_of(micros);
    int day = date.tm_mday;
    if (plain)
        strftime(text, capacity, patterns[plain - letters], &date);
    else if (week && week - weeks < 4)
        snprintf(text, capacity, "%02d", year_and_week(&date, week - weeks) % 100);
    else if (week)
        snprintf(text, capacity, "%04d", year_and_week(&date, week - weeks - 2) / 100);
    else if (letter == 'f')
        snprintf(text, capacity, "%06d", (int)(time_of_day(micros) % MICROS_PER_SECOND));
    else if (letter == 'D')
        snprintf(text, capacity, "%d%s", day,
                 endings[day / 10 != 1 && day % 10 < 4 ? day % 10 : 0]);
    else
        snprintf(text, capacity, "%c", letter);
}

/* Returns false for the names and the days that a zero date lacks. */
static bool format_zero_part(char letter, char *text, size_t capacity)
{
    if (strchr("Yymdce", letter))
        snprintf(text, capacity, "%0*d", letter == 'Y' ? 4 : strchr("ce", letter) ? 1 : 2, 0);
    else if (letter == 'D')
        snprintf(text, capacity, "0th");
    else
        format_part(letter, 0, text, capacity);
    return !strchr("MbWawjUuVvXx", letter);
}

static struct value run_date_format(const struct call *call)
{
    const struct value *pattern = &call->arguments[1];
    int64_t micros = 0;
    char text[32];
    bool is_zero = date_is_zero(call->arguments);
    if ((!is_zero && !datetime_of(call, 0, &micros)) || pattern->length == 0)
        return NULL_VALUE;
    for (size_t i = 0; i < pattern->length; i++) {
        if (pattern->bytes[i] != '%' || i + 1 == pattern->length) {
            buffer_add(call->scratch, pattern->bytes + i, 1);
            continue;
        }
        if (!is_zero)
            format_part(pattern->bytes[++i], micros, text, sizeof(text));
        else if (!format_zero_part(pattern->bytes[++i], text, sizeof(text)))
            return NULL_VALUE;
        buffer_add(call->scratch, text, strlen(text));
    }
    return call_result(call, VALUE_TEXT);
}

const struct function time_functions[] = {
    {"leat_temporal", 2, PURE, run_temporal},
    {"leat_micros", 1, PURE, run_micros},
    {"leat_clock_micros", 1, PURE, run_clock_micros},
    {"leat_from_micros", 1, PURE, run_from_micros},
    {"leat_round_time", 3, PURE, run_round_time},
    {"leat_make_date", 2, PURE, run_make_date},
    {"leat_convert_zone", 3, PURE, run_convert_zone},
    {"leat_add_time", 4, PURE, run_add_time},
    {"leat_add_clock", 4, PURE, run_add_clock},
    {"leat_months", 2, PURE, run_months},
    {"leat_whole_months", 2, PURE, run_whole_months},
    {"leat_week", 3, PURE, run_week},
    {"leat_date_format", 2, PURE, run_date_format},
    {0},
};
