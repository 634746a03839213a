/* SPDX-License-Identifier: Apache-2.0
 *
 * The SQL functions that convert between time zones. dialect/stored.c says where they apply.
 */
#include <string.h>

#include "common/zone.h"
#include "functions/function.h"

#define OFFSET_BYTES 6u /* +hh:mm */

/* A moment with the fraction of its second set aside. */
struct moment {
    int64_t seconds, micros;
};

static bool parse_moment(struct value text, int64_t unit, struct moment *ret_moment)
{
    int64_t micros;
    if (!datetime_parse(text.bytes, text.length, &micros))
        return false;
    micros = floor_to(micros + unit / 2, unit);
    int64_t whole = floor_to(micros, MICROS_PER_SECOND);
    *ret_moment = (struct moment){whole / MICROS_PER_SECOND, micros - whole};
    return true;
}

/* Beyond the years of a DATETIME, the first argument stays as it is. */
static struct value print_moment(const struct call *call, struct moment moment)
{
    char *text = call_room(call);
    int64_t micros = moment.seconds * MICROS_PER_SECOND + moment.micros;
    return temporal_format(KIND_DATETIME, micros, -1, text) ? value_text(text) : call->arguments[0];
}

/* An unknown zone is no error. */
static bool find_zone(const struct call *call, struct value name, struct zone *ret_zone)
{
    struct fault fault;
    int code = zone_find(name, ret_zone, &fault);
    if (code && code != ER_TIME_ZONE)
        call->engine->fault = fault;
    return code == 0;
}

static struct value run_convert(const struct call *call)
{
    struct zone from, to;
    struct moment moment;
    if (!find_zone(call, call->arguments[1], &from) || !find_zone(call, call->arguments[2], &to) ||
        !parse_moment(call->arguments[0], 1, &moment))
        return NULL_VALUE;
    zone_to_utc(from, moment.seconds, false, &moment.seconds);
    if (moment.seconds < 1 || moment.seconds > UNIX_SECONDS_MAX)
        return call->arguments[0];
    moment.seconds = zone_to_local(to, moment.seconds);
    return print_moment(call, moment);
}

/* The next functions take a time and a zone, and pass on what is no time, such as a zero date. */
static struct value run_local(const struct call *call)
{
    struct zone zone;
    struct moment moment;
    int64_t first;
    if (!find_zone(call, call->arguments[1], &zone) ||
        !parse_moment(call->arguments[0], 1, &moment))
        return call->arguments[0];
    struct moment local = {zone_to_local(zone, moment.seconds), moment.micros};
    struct value text = print_moment(call, local);
    if (zone_to_utc(zone, local.seconds, false, &first) > 1 && first != moment.seconds)
        call->scratch->bytes[text.length++] = ' '; /* clocks change only in years that print */
    return text;
}

static struct value run_utc(const struct call *call)
{
    struct value text = call->arguments[0];
    struct zone zone;
    struct moment moment;
    if (!find_zone(call, call->arguments[1], &zone) || !parse_moment(text, 1, &moment))
        return text;
    zone_to_utc(zone, moment.seconds, text.bytes[text.length - 1] == ' ', &moment.seconds);
    return print_moment(call, moment);
}

/* A value for a TIMESTAMP column, whose scale is the third argument. It may end in an offset. */
static struct value run_timestamp(const struct call *call)
{
    struct value text = call->arguments[0], name = call->arguments[1];
    struct zone zone;
    struct moment moment;
    if (text.length >= strlen("YYYY-MM-DD hh:mm:ss") + OFFSET_BYTES &&
        strchr("+-", text.bytes[text.length - OFFSET_BYTES])) {
        text.length -= OFFSET_BYTES;
        name = value_bytes(VALUE_TEXT, text.bytes + text.length, OFFSET_BYTES);
    }
    if (zone_find(name, &zone, &call->engine->fault) ||
        !parse_moment(text, scale_unit((unsigned)call->arguments[2].integer), &moment))
        return text;
    if (zone_to_utc(zone, moment.seconds, false, &moment.seconds) == 0)
        return call_fail(call, ER_TEMPORAL, "Incorrect timestamp value: the time zone skips it");
    return print_moment(call, moment);
}

const struct function zone_functions[] = {
    {"leat_change_zone", 3, PURE, run_convert},
    {"leat_local", 2, PURE, run_local},
    {"leat_utc", 2, PURE, run_utc},

    {"leat_timestamp", 3, PURE, run_timestamp},
    {0},
};
