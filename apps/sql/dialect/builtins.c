/* SPDX-License-Identifier: Apache-2.0
 *
 * MySQL's functions whose arguments are plain expressions. A function that the translator does not
 * know is an error, even if SQLite has one of the same name.
 */
#include <string.h>

#include "dialect/translate.h"

/* The result has the type of the first argument, or of the arguments `u` merged. */
#define LIKE_FIRST  KIND_NULL
#define LIKE_MERGED KIND_ROW

/* Each letter converts one argument. n: number; r: double; i: integer; t: text or bytes;
 * b: the same, for its bytes; u: text, or bytes if another `u` is; s: text; d: datetime; c: time.
 * In `sql`, $1 to $4 are the arguments, and $C is the collation of the arguments `u`.
 * $L is 2 if the first argument is in latin1, and otherwise 0. */
static const struct function {
    const char *names, *arguments;
    enum kind result;
    const char *sql;
} functions[] = {
    {"|LIKE|", "uus", KIND_INTEGER, "leat_like($1, $2, $3, $C)"},
    {"|REGEXP_LIKE|", "uu", KIND_INTEGER, "leat_regexp($1, $2, '', $C)"},
    {"|REGEXP_LIKE|", "uus", KIND_INTEGER, "leat_regexp($1, $2, $3, $C)"},
    {"|LENGTH|OCTET_LENGTH|", "b", KIND_INTEGER, "length(CAST($1 AS BLOB))"},
    {"|BIT_LENGTH|", "b", KIND_INTEGER, "(8 * length(CAST($1 AS BLOB)))"},
    {"|CHAR_LENGTH|CHARACTER_LENGTH|", "t", KIND_INTEGER, "leat_characters($1)"},
    {"|ASCII|", "b", KIND_INTEGER, "leat_code($1, 0)"},
    {"|ORD|", "b", KIND_INTEGER, "leat_code($1, 1)"},
    {"|LOWER|LCASE|", "t", LIKE_FIRST, "leat_case($1, $L)"},
    {"|UPPER|UCASE|", "t", LIKE_FIRST, "leat_case($1, 1 + $L)"},
    {"|SUBSTRING|", "ti", LIKE_FIRST, "leat_substring($1, $2, 2147483647)"},
    {"|SUBSTRING|", "tii", LIKE_FIRST, "leat_substring($1, $2, $3)"},
    {"|SUBSTRING_INDEX|", "uui", LIKE_MERGED, "leat_substring_index($1, $2, $3)"},
    {"|LEFT|", "ti", LIKE_FIRST, "leat_substring($1, 1, $2)"},
    {"|RIGHT|", "ti", LIKE_FIRST, "leat_right($1, $2)"},
    {"|REVERSE|", "t", LIKE_FIRST, "leat_reverse($1)"},
    {"|TRIM LEADING|", "uu", LIKE_MERGED, "leat_trim($1, $2, 1)"},
    {"|TRIM TRAILING|", "uu", LIKE_MERGED, "leat_trim($1, $2, 2)"},
    {"|TRIM BOTH|", "uu", LIKE_MERGED, "leat_trim($1, $2, 3)"},
    {"|LTRIM|", "t", LIKE_FIRST, "leat_trim($1, ' ', 1)"},
    {"|RTRIM|", "t", LIKE_FIRST, "leat_trim($1, ' ', 2)"},
    {"|REPLACE|", "uuu", LIKE_MERGED, "leat_replace($1, $2, $3)"},
    {"|REPEAT|", "ti", LIKE_FIRST, "leat_repeat($1, $2)"},
    {"|SPACE|", "i", KIND_TEXT, "leat_repeat(' ', $1)"},
    {"|LPAD|", "uiu", LIKE_MERGED, "leat_pad($1, $2, $3, 1)"},
    {"|RPAD|", "uiu", LIKE_MERGED, "leat_pad($1, $2, $3, 0)"},
    {"|LPAD ANY|", "uiu", LIKE_MERGED, "leat_pad_any($1, $2, $3, 1)"},
    {"|RPAD ANY|", "uiu", LIKE_MERGED, "leat_pad_any($1, $2, $3, 0)"},
    {"|INSTR|", "uu", KIND_INTEGER, "leat_locate($2, $1, 1, $C)"},
    {"|LOCATE|", "uu", KIND_INTEGER, "leat_locate($1, $2, 1, $C)"},
    {"|LOCATE|", "uui", KIND_INTEGER, "leat_locate($1, $2, $3, $C)"},
    {"|STRCMP|", "uu", KIND_INTEGER, "leat_compare($1, $2, $C)"},
    /* Its trailing spaces count in every collation. */
    {"|FIND_IN_SET|", "uu", KIND_INTEGER,
     "leat_find_in_set(leat_replace($1, ' ', ' .'), leat_replace($2, ' ', ' .'), $C)"},
    {"|HEX|", "b", KIND_TEXT, "leat_hex($1)"},
    {"|UNHEX|", "t", KIND_BLOB, "leat_unhex($1)"},
    {"|MD5|", "b", KIND_TEXT, "leat_digest($1, 5)"},
    {"|SHA1|SHA|", "b", KIND_TEXT, "leat_digest($1, 1)"},
    {"|SHA2|", "bi", KIND_TEXT, "leat_digest($1, iif($2 = 0, 256, iif($2 < 224, NULL, $2)))"},
    {"|UUID|", "", KIND_TEXT, "leat_uuid()"},
    {"|RANDOM_BYTES|RANDOMBLOB|", "i", KIND_BLOB, "randomblob($1)"},
    {"|RAND|", "", KIND_REAL, "((random() & 9007199254740991) / 9007199254740992.0)"},
    {"|RANDOM|", "", KIND_INTEGER, "random()"},
    {"|SLEEP|", "r", KIND_INTEGER, "leat_sleep($1)"},
    {"|LAST_INSERT_ID|", "i", KIND_INTEGER, "leat_insert_id($1)"},
    {"|GET_LOCK|", "sr", KIND_INTEGER, "leat_lock($1, $2, 0)"},
    {"|RELEASE_LOCK|", "s", KIND_INTEGER, "leat_lock($1, 0, 1)"},
    {"|IS_FREE_LOCK|", "s", KIND_INTEGER, "leat_lock($1, 0, 2)"},
    {"|ABS|", "n", LIKE_FIRST, "leat_abs($1)"},
    {"|SIGN|", "n", KIND_INTEGER, "leat_sign($1)"},
    {"|POW|POWER|", "rr", KIND_REAL, "leat_power($1, $2)"},
    {"|SQRT|", "r", KIND_REAL, "sqrt($1)"},
    {"|EXP|", "r", KIND_REAL, "leat_real(exp($1))"},
    {"|LN|LOG|", "r", KIND_REAL, "ln($1)"},
    {"|LOG|", "rr", KIND_REAL, "(ln($2) / ln($1))"},
    {"|LOG2|", "r", KIND_REAL, "log2($1)"},
    {"|LOG10|", "r", KIND_REAL, "leat_log10($1)"},
    {"|SIN|", "r", KIND_REAL, "sin($1)"},
    {"|COS|", "r", KIND_REAL, "cos($1)"},
    {"|TAN|", "r", KIND_REAL, "tan($1)"},
    {"|COT|", "r", KIND_REAL, "leat_cot($1)"},
    {"|ASIN|", "r", KIND_REAL, "asin($1)"},
    {"|ACOS|", "r", KIND_REAL, "acos($1)"},
    {"|ATAN|", "r", KIND_REAL, "atan($1)"},
    {"|ATAN|ATAN2|", "rr", KIND_REAL, "atan2($1, $2)"},
    {"|DEGREES|", "r", KIND_REAL, "leat_real(degrees($1))"},
    {"|RADIANS|", "r", KIND_REAL, "radians($1)"},
    {"|DATE|", "d", KIND_DATE, "substr($1, 1, 10)"},
    {"|TIME|", "c", LIKE_FIRST, "$1"},
    {"|TIMESTAMP|", "d", LIKE_FIRST, "$1"},
    {"|YEAR|", "d", KIND_INTEGER, "(substr($1, 1, 4) + 0)"},
    {"|QUARTER|", "d", KIND_INTEGER, "((substr($1, 6, 2) + 2) / 3)"},
    {"|MONTH|", "d", KIND_INTEGER, "(substr($1, 6, 2) + 0)"},
    {"|DAY|DAYOFMONTH|", "d", KIND_INTEGER, "(substr($1, 9, 2) + 0)"},
    {"|HOUR|", "c", KIND_INTEGER, "(substr($1, 1, 2) + 0)"},
    {"|MINUTE|", "c", KIND_INTEGER, "(substr($1, 4, 2) + 0)"},
    {"|SECOND|", "c", KIND_INTEGER, "(substr($1, 7, 2) + 0)"},
    {"|MICROSECOND|", "c", KIND_INTEGER, "(substr($1, 10) + 0)"},
    {"|DAYOFWEEK|", "d", KIND_INTEGER, "(leat_date_format($1, '%w') + 1)"},
    {"|WEEKDAY|", "d", KIND_INTEGER, "((leat_date_format($1, '%w') + 6) % 7)"},
    {"|DAYOFYEAR|", "d", KIND_INTEGER, "(leat_date_format($1, '%j') + 0)"},
    {"|WEEK|", "d", KIND_INTEGER, "(leat_week($1, 0, 0) % 100)"},
    {"|WEEK|", "di", KIND_INTEGER, "(leat_week($1, $2, 0) % 100)"},
    {"|WEEKOFYEAR|", "d", KIND_INTEGER, "(leat_week($1, 3, 0) % 100)"},
    {"|YEARWEEK|", "d", KIND_INTEGER, "leat_week($1, 0, 1)"},
    {"|YEARWEEK|", "di", KIND_INTEGER, "leat_week($1, $2, 1)"},
    {"|DAYNAME|", "d", KIND_TEXT, "leat_date_format($1, '%W')"},
    {"|MONTHNAME|", "d", KIND_TEXT, "leat_date_format($1, '%M')"},
    {"|LAST_DAY|", "d", KIND_DATE,
     "leat_add_time('2000-01-31', leat_months('2000-01-31', $1), 1, 0)"},
    {"|MAKEDATE|", "ii", KIND_DATE, "leat_make_date($1, $2)"},
    {"|TO_DAYS|", "d", KIND_INTEGER, "(leat_micros(substr($1, 1, 10)) / 86400000000 + 719528)"},
    {"|DATEDIFF|", "dd", KIND_INTEGER,
     "((leat_micros(substr($1, 1, 10)) - leat_micros(substr($2, 1, 10))) / 86400000000)"},
    {"|DATE_FORMAT|", "ds", KIND_TEXT, "leat_date_format($1, $2)"},
    {"|CONVERT_TZ|", "dss", LIKE_FIRST, "leat_change_zone($1, $2, $3)"},
};

/* Functions without arguments that return one of the session's variables. */
static const char *const session_functions[][2] = {
    {"|DATABASE|SCHEMA|", "leat_database"},
    {"|USER|CURRENT_USER|SESSION_USER|SYSTEM_USER|", "leat_user"},
    {"|VERSION|", "version"},
    {"|CONNECTION_ID|", "pseudo_thread_id"},
    {"|LAST_INSERT_ID|", "last_insert_id"},
    {"|ROW_COUNT|", "leat_row_count"},
    {"|FOUND_ROWS|", "leat_found_rows"},
};

static struct expression convert(struct translator *translator, struct expression argument,
                                 char letter, struct type merged)
{
    if (letter == 'n' || letter == 'i' || letter == 'r')
        return (letter == 'n'   ? as_number
                : letter == 'r' ? as_real
                                : as_integer)(translator, argument);
    if (letter == 'd' || letter == 'c')
        return as_temporal(translator, argument, letter == 'd' ? KIND_DATETIME : KIND_TIME);
    if (letter == 'u')
        argument.sql = as_type(translator, argument, merged);
    if (letter == 'u')
        return argument;
    argument = as_text(translator, argument);
    if (letter == 'b')
        return as_encoded(translator, argument);
    if (letter != 't' && argument.type.kind == KIND_BLOB)
        parser_refuse(translator->parser, "binary strings in this function");

    return argument;
}

static struct expression expand(struct translator *translator, const struct function *function,
                                const struct arguments *call)
{
    struct parser *parser = translator->parser;
    struct type merged = {.kind = strchr(function->arguments, 'u') ? KIND_TEXT : KIND_NULL};
    struct expression converted[4] = {0};
    struct string sql = {0};
    unsigned used = 0;
    for (unsigned i = 0; i < call->count; i++) {
        converted[i] = call->items[i];
        if (function->arguments[i] != 'u')
            continue;
        for (unsigned other = 0; other < call->count; other++)
            if (function->arguments[other] == 'u')
                converted[i] = as_weaker(translator, converted[i], call->items[other].type);
        merged = type_merge(merged, converted[i].type);
    }
    if (merged.kind == KIND_TEXT && merged.strength == STRENGTH_LITERAL &&
        !collation_is_binary(merged.collation))
        merged.collation = translator->collation;
    for (unsigned i = 0; i < call->count; i++)
        converted[i] = convert(translator, converted[i], function->arguments[i], merged);
    for (const char *at = function->sql; *at; at++) {
        if (*at == '$' && at[1] == 'C') {
            string_add(parser, &sql, "%u", merged.collation);
            at++;
        } else if (*at == '$' && at[1] == 'L') {
            string_add(parser, &sql, "%u", 2u * collation_is_latin1(converted[0].type.collation));
            at++;
        } else if (*at == '$') {
            unsigned index = (unsigned)(*++at - '1');
            if (used >> index & 1)
                refuse_volatile(translator, converted[index].sql);
            used |= 1u << index;
            string_add(parser, &sql, "%s", converted[index].sql);
        } else {
            string_add_bytes(parser, &sql, at, 1);
        }
    }
    struct type first = converted[0].type,
                plain = {function->result, .collation = translator->collation};
    if (kind_is_number(first.kind) && first.kind != KIND_REAL)
        first.length = type_whole_digits(&first) + first.scale;
    first.declared = NULL;
    if (word_in(call->name, "|REGEXP_LIKE|"))
        return expression_condition(sql.text);
    return (struct expression){sql.text, .type = function->result == LIKE_FIRST    ? first
                                                 : function->result == LIKE_MERGED ? merged

                                                                                   : plain};
}

/* ---- functions with any number of arguments ---- */

/* COALESCE, GREATEST or LEAST of exact numbers. The result keeps the scale of the chosen one. */
static struct expression choose_decimal(struct translator *translator, const struct arguments *call,
                                        struct type type)
{
    struct parser *parser = translator->parser;
    if (word_in(call->name, "|GREATEST|LEAST|")) {
        char symbol = word_in(call->name, "|GREATEST|") ? 'g' : 'l';
        struct expression result = call->items[0];
        for (unsigned i = 1; i < call->count; i++)
            result = expression_step(translator, symbol, type, result, &call->items[i]);
        return result;
    }
    struct string keys = {0}, scaled = {0};
    struct flat *flats = parser_allocate(parser, 2 * sizeof(*flats));
    for (unsigned i = 0; i < call->count; i++) {
        string_add(parser, &keys, "%s, ", as_type(translator, call->items[i], type));
        string_add(parser, &scaled, "%s, ", as_scaled(translator, call->items[i]).sql);
        if (!has_scale_of(call->items[i], type))
            flats[0].scaled = &flats[1];
    }
    flats[0].sql = format(parser, "coalesce(%sNULL)", keys.text);
    flats[1].sql = format(parser, "coalesce(%sNULL)", scaled.text);
    return (struct expression){flats[0].sql, type, .flat = flats};
}

static struct expression variadic(struct translator *translator, const struct arguments *call)
{
    struct parser *parser = translator->parser;
    bool is_concat = word_in(call->name, "|CONCAT|"), joins = word_in(call->name, "|CONCAT_WS|");
    bool compares = word_in(call->name, "|GREATEST|LEAST|");
    struct type type = {is_concat || joins ? KIND_TEXT : KIND_NULL,
                        .collation = translator->collation};
    struct string list = {0};
    bool needs_text = false;
    for (unsigned i = 0; i < call->count; i++) {
        type = type_merge(type, call->items[i].type);
        needs_text |=
            kind_is_number(call->items[i].type.kind) || kind_is_temporal(call->items[i].type.kind);
    }
    type.is_json &= !compares; /* GREATEST and LEAST compare its text */
    type.is_verbatim &= type.is_json;
    if (type.kind == KIND_DECIMAL)
        return choose_decimal(translator, call, type);
    /* Dates and text compare as dates. */
    for (unsigned i = 0; compares && needs_text && type.kind == KIND_TEXT && i < call->count; i++)
        if (call->items[i].type.kind >= KIND_DATE)
            type = (struct type){call->items[i].type.kind, .scale = SCALE_AS_NEEDED};
    if (compares && needs_text && (type.kind == KIND_TEXT || type.kind == KIND_BLOB))
        parser_refuse(parser, "GREATEST or LEAST of numbers and text");
    for (unsigned i = 0; i < call->count; i++) {
        const char *sql = as_type(translator, call->items[i], type);
        if (compares)
            sql = collated(translator, (struct expression){.sql = sql, .type = type});
        string_add(parser, &list, "%s%s", i == 0 ? "" : is_concat ? " || " : ", ", sql);
    }
    const char *pattern = is_concat                           ? "(%s)"
                          : joins                             ? "leat_join(%s)"
                          : !compares                         ? "coalesce(%s, NULL)"
                          : word_in(call->name, "|GREATEST|") ? "max(%s)"
                                                              : "min(%s)";
    const char *sql = format(parser, pattern, list.text);
    if (type.kind == KIND_BLOB)
        sql = format(parser, "CAST(%s AS BLOB)", sql);
    return (struct expression){.sql = sql, .type = type};
}

/* FIELD and ELT. */
static struct expression by_position(struct translator *translator, const struct arguments *call,
                                     bool finds)
{
    struct parser *parser = translator->parser;
    struct branch *branches = parser_allocate(parser, call->count * sizeof(*branches));
    struct expression subject = finds ? call->items[0] : as_integer(translator, call->items[0]);
    for (unsigned i = 1; i < call->count; i++) {
        struct expression position = expression_inline(parser, value_integer(i));
        branches[i - 1] = finds ? (struct branch){call->items[i], position}
                                : (struct branch){position, as_text(translator, call->items[i])};
    }
    branches[call->count - 1].result = expression_inline(parser, value_integer(0));
    return expression_case(translator, &subject, branches, call->count - !finds);
}

/* ---- finding a function ---- */

static bool irregular_call(struct translator *translator, const struct arguments *call,
                           struct expression *ret_expression)
{
    const char *name = call->name;
    const struct expression *items = call->items;
    unsigned count = call->count;
    if ((count > 0 && word_in(name, "|CONCAT|COALESCE|")) ||
        (count == 2 && word_in(name, "|IFNULL|")) ||
        (count > 1 && word_in(name, "|CONCAT_WS|GREATEST|LEAST|"))) {
        *ret_expression = variadic(translator, call);
    } else if (count > 1 && word_in(name, "|FIELD|ELT|")) {
        *ret_expression = by_position(translator, call, word_in(name, "|FIELD|"));
    } else if (strncasecmp(name, "JSON_", 5) == 0) {
        *ret_expression = expression_json_call(translator, call);
    } else if ((count == 1 || count == 2) && word_in(name, "|ROUND|TRUNCATE|")) {
        *ret_expression =
            expression_round(translator, items[0], count == 2 ? &items[1] : NULL,
                             word_in(name, "|ROUND|") ? ROUND_NEAREST : ROUND_TO_ZERO);
    } else if (count == 1 && word_in(name, "|FLOOR|CEIL|CEILING|")) {
        *ret_expression = expression_round(translator, items[0], NULL,
                                           word_in(name, "|FLOOR|") ? ROUND_DOWN : ROUND_UP);
    } else if (count == 1 && items[0].type.kind == KIND_DECIMAL && word_in(name, "|ABS|")) {
        struct type type = items[0].type;
        type.declared = NULL;
        *ret_expression = expression_step(translator, 'a', type, items[0], NULL);
    } else if (count == 0 && word_in(name, "|PI|")) {
        *ret_expression =
            (struct expression){"pi()", .type = {KIND_REAL, .scale = 6, .is_fixed = true}};
    } else if (count == 1 && word_in(name, "|ISNULL|")) {
        *ret_expression = expression_is_null(translator, items[0]);
    } else if (count == 2 && word_in(name, "|MOD|")) {
        *ret_expression = expression_arithmetic(translator, "%", items[0], items[1]);
    } else if (count == 1 && kind_is_number(items[0].type.kind) && word_in(name, "|HEX|")) {
        const char *integer = as_type(translator, items[0], (struct type){.kind = KIND_INTEGER});
        *ret_expression = expression_of(
            format(translator->parser, "leat_hex(leat_wrap(%s, 0))", integer), KIND_TEXT);
        ret_expression->type.collation = translator->collation;
    } else if (count == 3 && word_in(name, "|IF|")) {
        *ret_expression = expression_case(
            translator, NULL, (struct branch[]){{items[0], items[1]}, {.result = items[2]}}, 2);
    } else if (count == 2 && word_in(name, "|NULLIF|")) {
        struct branch branches[] = {{expression_compare(translator, "=", items[0], items[1]),
                                     expression_of("NULL", KIND_NULL)},
                                    {.result = items[0]}};
        *ret_expression = expression_case(translator, NULL, branches, 2);
    } else {
        return false;
    }
    return true;
}

static void check_effects(struct translator *translator, const struct arguments *call)
{
    bool is_volatile = word_in(call->name, "|UUID|RAND|RANDOM|RANDOM_BYTES|RANDOMBLOB|");
    bool is_lock = word_in(call->name, "|GET_LOCK|RELEASE_LOCK|IS_FREE_LOCK|");
    translator->volatile_count += is_volatile;
    if (translator->is_check &&
        (is_volatile || is_lock || word_in(call->name, "|SLEEP|LAST_INSERT_ID|")))
        parser_refuse(translator->parser,
                      "this function in a CHECK constraint or generated column");
    if (is_lock && translator->database) /* such a statement may run more than once */
        parser_refuse(translator->parser, "named locks in a statement that uses tables");
}

static struct expression build_call(struct translator *translator,
                                    const struct operation *operation)
{
    struct arguments call = operation->operands;
    const char *name = call.name;
    const struct expression *items = call.items;
    unsigned count = call.count;
    struct expression result;
    bool is_known = false;
    check_effects(translator, &call);
    for (size_t i = 0; i < COUNT_OF(session_functions) && translator->variable && count == 0; i++)
        if (word_in(name, session_functions[i][0]))
            return expression_value(
                translator,
                translator->variable(translator->context, session_functions[i][1], true));
    if (irregular_call(translator, &call, &result))
        return result;
    if (count == 3 && word_in(name, "|LPAD|RPAD|") && !kind_is_number(items[2].type.kind) &&
        !(items[2].constant && items[2].constant->length))
        name = format(translator->parser, "%s ANY", name);
    for (size_t i = 0; i < COUNT_OF(functions); i++) {
        if (!word_in(name, functions[i].names))
            continue;
        if (strlen(functions[i].arguments) == count)
            return expand(translator, &functions[i], &call);
        is_known = true;
    }
    parser_fail(translator->parser, is_known ? ER_ARGUMENT_COUNT : ER_DOES_NOT_EXIST,
                "FUNCTION %s with %u arguments does not exist in leat-sql", name, count);
}

struct expression expression_builtin(struct translator *translator, const char *name,
                                     struct expression *items, unsigned count)
{
    struct operation operation = {build_call, .operands = {name, items, count}};
    return count > 0 &&
                   word_in(name, "|ABS|CEIL|CEILING|COALESCE|FLOOR|GREATEST|IFNULL|LEAST|NULLIF|")
               ? expression_operation(translator, operation)
               : build_call(translator, &operation);
}
