/* SPDX-License-Identifier: Apache-2.0
 *
 * Intervals, and the functions of dates and times whose result type depends on their arguments.
 */
#include "dialect/translate.h"

#define UNIX_END "32536771200000000" /* microseconds; from then on, UNIX_TIMESTAMP is 0 */

struct unit {
    const char *name;
    unsigned months;
    int64_t micros;
};

static const struct unit *parse_unit(struct parser *parser)
{
    static const struct unit units[] = {{"MICROSECOND", 0, 1},
                                        {"SECOND", 0, MICROS_PER_SECOND},
                                        {"MINUTE", 0, 60 * MICROS_PER_SECOND},
                                        {"HOUR", 0, 3600 * MICROS_PER_SECOND},
                                        {"DAY", 0, MICROS_PER_DAY},
                                        {"WEEK", 0, 7 * MICROS_PER_DAY},
                                        {"MONTH", 1, 0},
                                        {"QUARTER", 3, 0},
                                        {"YEAR", 12, 0}};
    for (size_t i = 0; i < COUNT_OF(units); i++)
        if (take(parser, units[i].name))
            return &units[i];
    parser_syntax(parser);
}

static const char *integer_text(struct parser *parser, int64_t integer)
{
    return expression_inline(parser, value_integer(integer)).sql;
}

/* *ret_scale is the digits of a second that the number can have. */
static const char *seconds_as_micros(struct translator *translator, struct expression seconds,
                                     unsigned *ret_scale)
{
    struct type type = as_number(translator, seconds).type;
    *ret_scale = type.kind == KIND_REAL || type.scale > 6 ? 6 : type.scale;
    struct expression exact = {as_type(translator, seconds, (struct type){.kind = KIND_DECIMAL}),
                               .type = {KIND_DECIMAL, .scale = 6}};
    return as_integer(translator, expression_arithmetic(translator, "*", exact,
                                                        expression_of("1000000", KIND_INTEGER)))
        .sql;
}

/* A number of microseconds as seconds. */
static struct expression micros_as_seconds(struct translator *translator, const char *micros,
                                           unsigned scale)
{
    if (scale == 0)
        return expression_of(format(translator->parser, "(%s / 1000000)", micros), KIND_INTEGER);
    struct expression seconds =
        expression_arithmetic(translator, "/", expression_of(micros, KIND_INTEGER),
                              expression_of("1000000", KIND_INTEGER));
    return (struct expression){
        seconds.sql, .type = {KIND_DECIMAL, .length = 12 + scale, .scale = scale < 6 ? scale : 6}};
}

struct expression expression_interval(struct translator *translator, struct expression date,
                                      struct expression amount, bool subtracts)
{
    struct parser *parser = translator->parser;
    struct unit unit = *parse_unit(parser);
    unsigned scale = unit.micros == 1 ? 6 : 0;
    if (date.type.is_json)
        date = expression_builtin(translator, "JSON_UNQUOTE", &date, 1);
    bool keeps_date = unit.micros % MICROS_PER_DAY == 0;
    const char *count = as_integer(translator, amount).sql;
    if (unit.micros == MICROS_PER_SECOND && amount.type.kind != KIND_INTEGER) {
        count = seconds_as_micros(translator, amount, &scale);
        unit.micros = 1;
    }
    struct type type = {keeps_date && date.type.kind == KIND_DATE ? KIND_DATE : KIND_DATETIME,
                        .scale = scale > date.type.scale ? scale : date.type.scale};
    if (date.type.kind == KIND_TIME && !keeps_date)
        type.kind = KIND_TIME;
    if (!kind_is_temporal(date.type.kind))
        type = (struct type){.kind = KIND_TEXT};
    const char *sql = format(parser,
                             type.kind == KIND_TIME ? "leat_add_clock(%s, %s, %s, %s)"
                                                    : "leat_add_time(%s, %s, %s, %s)",
                             as_type(translator, date, type), count,
                             integer_text(parser, subtracts ? -(int64_t)unit.months : unit.months),
                             integer_text(parser, subtracts ? -unit.micros : unit.micros));
    return (struct expression){.sql = sql, .type = type};
}

struct expression expression_time_difference(struct translator *translator, struct expression from,
                                             struct expression to)
{
    struct parser *parser = translator->parser;
    const struct unit *unit = parse_unit(parser);
    const char *first = as_temporal(translator, from, KIND_DATETIME).sql,
               *second = as_temporal(translator, to, KIND_DATETIME).sql;
    if (unit->months)
        return expression_of(
            format(parser, "(leat_whole_months(%s, %s) / %u)", first, second, unit->months),
            KIND_INTEGER);
    return expression_of(format(parser, "((leat_micros(%s) - leat_micros(%s)) / %s)", second, first,
                                integer_text(parser, unit->micros)),
                         KIND_INTEGER);
}

static struct expression from_unix_time(struct translator *translator, const struct arguments *call)
{
    struct type type = {.kind = KIND_DATETIME};
    const char *micros = seconds_as_micros(translator, call->items[0], &type.scale);
    struct expression time = {
        format(translator->parser, "leat_from_micros(nullif(min(%s, " UNIX_END "), " UNIX_END "))",
               micros),
        .type = type};
    time = as_local(translator, time);
    return call->count == 1 ? time
                            : expression_builtin(translator, "DATE_FORMAT",
                                                 (struct expression[]){time, call->items[1]}, 2);
}

bool expression_time_call(struct translator *translator, const struct arguments *call,
                          struct expression *ret_expression)
{
    struct parser *parser = translator->parser;
    if (call->count <= 1 && word_in(call->name, "|UNIX_TIMESTAMP|")) {
        struct expression time = as_temporal(
            translator, call->count ? call->items[0] : expression_now(translator, KIND_DATETIME, 0),
            KIND_DATETIME);
        *ret_expression = micros_as_seconds(
            translator,
            format(parser,
                   "(min(leat_micros(max(%s, '1970-01-01')), " UNIX_END ") %s " UNIX_END ")",
                   call->count ? as_utc(translator, call->items[0]) : time.sql, "%"),
            time.type.scale);
    } else if (call->count == 1 && word_in(call->name, "|TIME_TO_SEC|")) {
        struct expression time = as_temporal(translator, call->items[0], KIND_TIME);
        *ret_expression =
            micros_as_seconds(translator, format(parser, "leat_clock_micros(%s)", time.sql), 0);
    } else if ((call->count == 1 || call->count == 2) && word_in(call->name, "|FROM_UNIXTIME|")) {
        *ret_expression = from_unix_time(translator, call);
    } else {
        return false;
    }
    return true;
}
