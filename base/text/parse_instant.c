/* SPDX-License-Identifier: Apache-2.0
 *
 * Points in time: Unix times, times before now, and dates. See base/text/parse.h.
 */
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/text/parse.h"

#define SECOND_NS  1000000000ULL
#define TEXT_BYTES 128u
#define DIGITS     "0123456789"

struct zone {
    enum { ZONE_NOT_GIVEN, ZONE_FIXED, ZONE_LOCAL } kind;
    long east_seconds;
};

static const char *skip_spaces(const char *text)
{
    return text + strspn(text, " ");
}

/* Moves *text past `prefix` if it begins with it. */
static bool take(const char **text, const char *prefix)
{
    bool found = strncmp(*text, prefix, strlen(prefix)) == 0;
    *text += found ? strlen(prefix) : 0;
    return found;
}

/* Takes one or two digits. Returns -1 if there is none. */
static long take_two_digits(const char **text)
{
    long value = -1;
    for (unsigned i = 0; i < 2 && isdigit((unsigned char)**text); i++)
        value = (value < 0 ? 0 : value * 10) + (*(*text)++ - '0');
    return value;
}

/* The digits after the seconds: .5, .123456789. */
static uint64_t take_fraction_ns(const char **text)
{
    uint64_t ns = 0;
    if (!take(text, ".") && !take(text, ","))
        return 0;
    for (uint64_t place = SECOND_NS / 10; isdigit((unsigned char)**text); (*text)++, place /= 10)
        ns += (uint64_t)(**text - '0') * place;
    return ns;
}

/* Nothing, local, Z, UTC, GMT, +02:00, +0200, +02 or UTC+2, up to the end of the text. */
static bool zone_read(const char *text, struct zone *ret_zone)
{
    text = skip_spaces(text);
    if (*text == 0 || strcmp(text, "local") == 0) {
        *ret_zone = (struct zone){.kind = *text ? ZONE_LOCAL : ZONE_NOT_GIVEN};
        return true;
    }
    if ((take(&text, "z") || take(&text, "utc") || take(&text, "gmt")) && *text == 0) {
        *ret_zone = (struct zone){.kind = ZONE_FIXED};
        return true;
    }
    bool west = take(&text, "-");
    if (!west && !take(&text, "+"))
        return false;
    long hours = take_two_digits(&text);
    long minutes = take(&text, ":") || *text != 0 ? take_two_digits(&text) : 0;
    if (*text != 0 || hours < 0 || hours > 15 || minutes < 0 || minutes > 59)
        return false;
    *ret_zone = (struct zone){ZONE_FIXED, (west ? -1 : 1) * (hours * 3600 + minutes * 60)};
    return true;
}

/* timegm() would turn the 30th of February into the 2nd of March. */
static bool day_exists(const struct tm *parts)
{
    struct tm day = {.tm_year = parts->tm_year, .tm_mon = parts->tm_mon, .tm_mday = parts->tm_mday};
    (void)timegm(&day);
    return day.tm_mday == parts->tm_mday;
}

static bool instant_of(struct tm parts, uint64_t fraction_ns, const struct zone *zone,
                       struct leat_instant *ret_instant)
{
    parts.tm_isdst = -1;
    time_t seconds =
        zone->kind == ZONE_LOCAL ? mktime(&parts) : timegm(&parts) - zone->east_seconds;
    if (seconds < 0)
        return false;
    bool fits = (uint64_t)seconds < UINT64_MAX / SECOND_NS;
    ret_instant->ns = fits ? (uint64_t)seconds * SECOND_NS + fraction_ns : UINT64_MAX;
    ret_instant->assumed_utc = zone->kind == ZONE_NOT_GIVEN;
    return true;
}

/* A form of strptime(), then a fraction if the form ends with seconds, then a zone. */
static bool form_read(const char *text, const char *form, struct tm *parts,
                      uint64_t *ret_fraction_ns, struct zone *ret_zone)
{
    const char *rest = strptime(text, form, parts);
    if (!rest)
        return false;
    *ret_fraction_ns = form[0] && form[strlen(form) - 1] == 'S' ? take_fraction_ns(&rest) : 0;
    return zone_read(rest, ret_zone);
}

static bool date_read(const char *text, struct leat_instant *ret_instant)
{
    static const char *const forms[] = {
        "%Y-%m-%dt%H:%M:%S", "%Y-%m-%d %H:%M:%S", "%Y-%m-%dt%H:%M",
        "%Y-%m-%d %H:%M",    "%Y-%m-%d",          "%Y/%m/%d %H:%M:%S",
        "%Y/%m/%d %H:%M",    "%Y/%m/%d",          "%a, %d %b %Y %H:%M:%S", /* date -R */
    };
    /* These have no separators, so only their length tells where a field ends. */
    static const char *const compact_forms[] = {"%Y%m%dt%H%M%S", "%Y%m%dt%H%M", "%Y%m%d",
                                                "%Y%m%d%H%M%S", "%Y%m%d%H%M"};
    size_t digits = strspn(text, DIGITS);
    bool compact = digits == 8 || digits == 12 || digits == 14;
    size_t count = compact ? sizeof(compact_forms) / sizeof(compact_forms[0])
                           : sizeof(forms) / sizeof(forms[0]);
    for (size_t i = 0; i < count; i++) {
        struct tm parts = {0};
        struct zone zone;
        uint64_t fraction_ns;
        if (compact && digits == 12 && strcmp(compact_forms[i], "%Y%m%d%H%M") != 0)
            continue;
        if (form_read(text, compact ? compact_forms[i] : forms[i], &parts, &fraction_ns, &zone))
            return day_exists(&parts) && instant_of(parts, fraction_ns, &zone, ret_instant);
    }
    return false;
}

/* today, yesterday, 10:04, yesterday 10:04:19 +02:00. The day is the one in the given zone. */
static bool recent_day_read(const char *text, uint64_t now_ns, struct leat_instant *ret_instant)
{
    static const char *const forms[] = {" %H:%M:%S", " %H:%M", ""};
    bool yesterday = take(&text, "yesterday");
    bool names_day = yesterday || take(&text, "today");
    for (size_t i = 0; i < (names_day ? 3U : 2U); i++) {
        struct tm clock = {0};
        struct tm day;
        struct zone zone;
        uint64_t fraction_ns;
        if (!form_read(text, forms[i], &clock, &fraction_ns, &zone))
            continue;
        time_t now = (time_t)(now_ns / SECOND_NS) + zone.east_seconds;
        tzset();
        if (!(zone.kind == ZONE_LOCAL ? localtime_r(&now, &day) : gmtime_r(&now, &day)))
            return false;
        clock.tm_year = day.tm_year;
        clock.tm_mon = day.tm_mon;
        clock.tm_mday = day.tm_mday - yesterday;
        return instant_of(clock, fraction_ns, &zone, ret_instant);
    }
    return false;
}

/* Nanoseconds in the unit of a Unix time with so many digits; 0 if no such time is plausible. */
static uint64_t unix_unit_ns(size_t digits)
{
    switch (digits) {
    case 9:
    case 10:
        return SECOND_NS;
    case 13:
        return 1000000;
    case 16:
        return 1000;
    default:
        return digits >= 18;
    }
}

/* -10m, 10m ago, now-10m, 10m. Times before 1970 become 0. */
static enum leat_parse ago_read(char *text, uint64_t now_ns, uint64_t *ret_ns)
{
    size_t length = strlen(text);
    uint64_t age_ns = 0;
    if (length > 3 && strcasecmp(text + length - 3, "ago") == 0)
        text[length - 3] = 0;
    const char *age = strncasecmp(text, "now", 3) == 0 ? skip_spaces(text + 3) : text;
    if (!take(&age, "-") && age != text)
        return LEAT_PARSE_SYNTAX;
    enum leat_parse result = leat_parse_age(age, &age_ns);
    if (result == LEAT_PARSED)
        *ret_ns = now_ns > age_ns ? now_ns - age_ns : 0;
    return result;
}

enum leat_parse leat_parse_instant(const char *text, uint64_t now_ns,
                                   struct leat_instant *ret_instant)
{
    char typed[TEXT_BYTES];
    char lower[TEXT_BYTES] = "";
    text += strspn(text, " \t");
    size_t length = strlen(text);
    while (length > 0 && isspace((unsigned char)text[length - 1]))
        length--;
    if (length >= TEXT_BYTES)
        return LEAT_PARSE_SYNTAX;
    (void)snprintf(typed, sizeof(typed), "%.*s", (int)length, text);
    for (size_t i = 0; i < length; i++)
        lower[i] = (char)tolower((unsigned char)typed[i]);
    if (date_read(lower, ret_instant) || recent_day_read(lower, now_ns, ret_instant))
        return LEAT_PARSED;

    uint64_t ns = 0;
    enum leat_parse result = LEAT_PARSED;
    const char *number = lower + (lower[0] == '@'); /* as in date -d @SECONDS */
    if (strcmp(lower, "now") == 0) {
        ns = now_ns;
    } else if (number[strspn(number, DIGITS ".")] == 0) {
        uint64_t unit_ns = number > lower ? SECOND_NS : unix_unit_ns(strspn(number, DIGITS));
        result = leat_parse_duration(number, unit_ns, &ns);
        result = result == LEAT_PARSE_NO_UNIT ? LEAT_PARSE_SYNTAX : result;
    } else {
        result = ago_read(typed, now_ns, &ns);
    }
    if (result == LEAT_PARSED)
        *ret_instant = (struct leat_instant){.ns = ns};
    return result;
}
