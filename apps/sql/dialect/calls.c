/* SPDX-License-Identifier: Apache-2.0
 *
 * MySQL's functions. A function that is not listed here is an error, even if SQLite has one of the
 * same name.
 */
#include <string.h>

#include "dialect/translate.h"

#define ARGUMENTS_MAX 100u

/* The result has the type of the first argument, or of all arguments merged. */
#define LIKE_FIRST  KIND_NULL
#define LIKE_MERGED KIND_ROW

/* Each letter converts one argument: a: none; n: number; i: integer; t: text or bytes; s: text;
 * f: text, folded unless it compares by bytes; d: datetime; c: time; m: the merged type.
 * In `sql`, $1 to $3 are the arguments. */
static const struct function {
    const char *names, *arguments;
    enum kind result;
    const char *sql;
} functions[] = {
    {"|LENGTH|OCTET_LENGTH|", "t", KIND_INTEGER, "length(CAST($1 AS BLOB))"},
    {"|CHAR_LENGTH|CHARACTER_LENGTH|", "t", KIND_INTEGER, "leat_characters($1)"},
    {"|LOWER|LCASE|", "t", LIKE_FIRST, "leat_case($1, 0)"},
    {"|UPPER|UCASE|", "t", LIKE_FIRST, "leat_case($1, 1)"},
    {"|SUBSTRING|SUBSTR|MID|", "ti", LIKE_FIRST, "leat_substring($1, $2, 2147483647)"},
    {"|SUBSTRING|SUBSTR|MID|", "tii", LIKE_FIRST, "leat_substring($1, $2, $3)"},
    {"|LEFT|", "ti", LIKE_FIRST, "leat_substring($1, 1, $2)"},
    {"|RIGHT|", "ti", LIKE_FIRST, "leat_substring($1, -min(max($2, 0), leat_characters($1)), $2)"},
    {"|TRIM|", "s", LIKE_FIRST, "trim($1)"},
    {"|LTRIM|", "s", LIKE_FIRST, "ltrim($1)"},
    {"|RTRIM|", "s", LIKE_FIRST, "rtrim($1)"},
    {"|REPLACE|", "sss", LIKE_FIRST, "replace($1, $2, $3)"},
    {"|REPEAT|", "ti", LIKE_FIRST, "leat_repeat($1, $2)"},
    {"|SPACE|", "i", KIND_TEXT, "leat_repeat(' ', $1)"},
    {"|LPAD|", "sis", LIKE_FIRST,
     "iif($2 < 0, NULL, substr(substr(leat_repeat($3, $2), 1, max($2 - length($1), 0)) || $1, 1, "
     "$2))"},
    {"|RPAD|", "sis", LIKE_FIRST, "iif($2 < 0, NULL, substr($1 || leat_repeat($3, $2), 1, $2))"},
    {"|INSTR|", "ff", KIND_INTEGER, "instr($1, $2)"},
    {"|LOCATE|", "ff", KIND_INTEGER, "instr($2, $1)"},
    {"|HEX|", "a", KIND_TEXT, "leat_hex($1)"},
    {"|UNHEX|", "t", KIND_BLOB, "leat_unhex($1)"},
    {"|MD5|", "t", KIND_TEXT, "leat_digest($1, 5)"},
    {"|SHA1|SHA|", "t", KIND_TEXT, "leat_digest($1, 1)"},
    {"|SHA2|", "ti", KIND_TEXT, "leat_digest($1, iif($2 = 0, 256, iif($2 < 224, NULL, $2)))"},
    {"|JSON_VALID|", "s", KIND_INTEGER, "iif($1 IS NULL, NULL, json_valid($1))"},
    {"|UUID|", "", KIND_TEXT, "leat_uuid()"},
    {"|RANDOM_BYTES|RANDOMBLOB|", "i", KIND_BLOB, "randomblob($1)"},
    {"|RAND|", "", KIND_REAL, "((random() & 9007199254740991) / 9007199254740992.0)"},
    {"|RANDOM|", "", KIND_INTEGER, "random()"},
    {"|SLEEP|", "n", KIND_INTEGER, "leat_sleep($1)"},
    {"|ABS|", "n", LIKE_FIRST, "abs($1)"},
    {"|SIGN|", "n", KIND_INTEGER, "sign($1)"},
    {"|FLOOR|", "n", KIND_INTEGER, "leat_exact(leat_whole(floor($1)), 0)"},
    {"|CEIL|CEILING|", "n", KIND_INTEGER, "leat_exact(leat_whole(ceil($1)), 0)"},
    {"|POW|POWER|", "nn", KIND_REAL, "pow($1, $2)"},
    {"|SQRT|", "n", KIND_REAL, "sqrt($1)"},
    {"|EXP|", "n", KIND_REAL, "exp($1)"},
    {"|LN|LOG|", "n", KIND_REAL, "ln($1)"},
    {"|LOG|", "nn", KIND_REAL, "(ln($2) / ln($1))"},
    {"|LOG2|", "n", KIND_REAL, "log2($1)"},
    {"|LOG10|", "n", KIND_REAL, "leat_log10($1)"},
    {"|SIN|", "n", KIND_REAL, "sin($1)"},
    {"|COS|", "n", KIND_REAL, "cos($1)"},
    {"|TAN|", "n", KIND_REAL, "tan($1)"},
    {"|PI|", "", KIND_REAL, "pi()"},
    {"|ISNULL|", "a", KIND_INTEGER, "($1 IS NULL)"},
    {"|IF|", "amm", LIKE_MERGED, "iif($1, $2, $3)"},
    {"|IFNULL|", "mm", LIKE_MERGED, "ifnull($1, $2)"},
    {"|DATE|", "d", KIND_DATE, "substr($1, 1, 10)"},
    {"|TIME|", "c", LIKE_FIRST, "$1"},
    {"|YEAR|", "d", KIND_INTEGER, "(substr($1, 1, 4) + 0)"},
    {"|MONTH|", "d", KIND_INTEGER, "(substr($1, 6, 2) + 0)"},
    {"|DAY|DAYOFMONTH|", "d", KIND_INTEGER, "(substr($1, 9, 2) + 0)"},
    {"|HOUR|", "c", KIND_INTEGER, "(substr($1, 1, 2) + 0)"},
    {"|MINUTE|", "c", KIND_INTEGER, "(substr($1, 4, 2) + 0)"},
    {"|SECOND|", "c", KIND_INTEGER, "(substr($1, 7, 2) + 0)"},
    {"|DAYOFWEEK|", "d", KIND_INTEGER, "(strftime('%w', substr($1, 1, 10)) + 1)"},
    {"|DATEDIFF|", "dd", KIND_INTEGER,
     "((unixepoch(substr($1, 1, 10)) - unixepoch(substr($2, 1, 10))) / 86400)"},
    {"|DATE_FORMAT|", "ds", KIND_TEXT, "leat_date_format($1, $2)"},
};

/* Functions without arguments that return one of the session's variables. */
static const char *const session_functions[][2] = {
    {"|DATABASE|SCHEMA|", "leat_database"},
    {"|USER|CURRENT_USER|SESSION_USER|SYSTEM_USER|", "leat_user"},
    {"|VERSION|", "version"},
    {"|CONNECTION_ID|", "pseudo_thread_id"},
    {"|LAST_INSERT_ID|", "last_insert_id"},
    {"|ROW_COUNT|", "leat_row_count"},
};

struct call {
    const char *name;
    struct expression *arguments;
    unsigned count;
};

static struct expression as_integer(struct translator *translator, struct expression expression)
{
    expression = as_number(translator, expression);
    if (expression.type.kind <= KIND_INTEGER)
        return expression;
    return expression_of(
        format(translator->parser, "leat_exact(leat_round(%s, 0, 0), 0)", expression.sql),
        KIND_INTEGER);
}

static struct expression convert(struct translator *translator, struct expression argument,
                                 char letter, struct type merged)
{
    if (letter == 'n' || letter == 'i')
        return (letter == 'n' ? as_number : as_integer)(translator, argument);
    if (letter == 'd' || letter == 'c')
        return as_temporal(translator, argument, letter == 'd' ? KIND_DATETIME : KIND_TIME);
    if (letter == 'm')
        argument.sql = as_type(translator, argument, merged);
    if (letter == 'a' || letter == 'm')
        return argument;
    argument = as_text(translator, argument);
    if (letter != 't' && argument.type.kind == KIND_BLOB)
        parser_refuse(translator->parser, "binary strings in this function");
    if (letter == 'f' && !merged.is_binary)
        argument.sql = format(translator->parser, "leat_case(%s, 2)", argument.sql);
    return argument;
}

static struct expression expand(struct translator *translator, const struct function *function,
                                struct call *call)
{
    if (call->count == 0)
        return expression_of(function->sql, function->result);
    struct type merged = {0};
    struct string sql = {0};
    for (unsigned i = 0; i < call->count; i++)
        if (function->arguments[i] == 'm' || function->arguments[i] == 'f')
            merged = type_merge(merged, call->arguments[i].type);
    for (unsigned i = 0; i < call->count; i++)
        call->arguments[i] =
            convert(translator, call->arguments[i], function->arguments[i], merged);
    for (const char *at = function->sql; *at; at++) {
        if (*at == '$')
            string_add(translator->parser, &sql, "%s", call->arguments[*++at - '1'].sql);
        else
            string_add_bytes(translator->parser, &sql, at, 1);
    }
    struct expression result = expression_of(sql.text, function->result);
    if (function->result == LIKE_FIRST || function->result == LIKE_MERGED)
        result.type = function->result == LIKE_FIRST ? call->arguments[0].type : merged;
    return result;
}

/* ---- functions with any number of arguments ---- */

static struct expression variadic(struct translator *translator, const struct call *call)
{
    struct parser *parser = translator->parser;
    bool is_concat = word_in(call->name, "|CONCAT|"), joins = word_in(call->name, "|CONCAT_WS|");
    bool is_coalesce = word_in(call->name, "|COALESCE|");
    struct type type = {.kind = is_concat || joins ? KIND_TEXT : KIND_NULL};
    struct string list = {0};
    bool has_number = false;
    for (unsigned i = 0; i < call->count; i++) {
        type = type_merge(type, call->arguments[i].type);
        has_number |= kind_is_number(call->arguments[i].type.kind);
    }
    if (!is_concat && !joins && !is_coalesce && has_number && !kind_is_number(type.kind))
        parser_refuse(parser, "GREATEST or LEAST of numbers and text");
    for (unsigned i = 0; i < call->count; i++) {
        const char *sql = as_type(translator, call->arguments[i], type);
        if (!is_concat && !joins && !is_coalesce)
            sql = collated(translator, (struct expression){.sql = sql, .type = type});
        string_add(parser, &list, "%s%s", i == 0 ? "" : is_concat ? " || " : ", ", sql);
    }
    const char *pattern = is_concat                           ? "(%s)"
                          : joins                             ? "leat_join(%s)"
                          : is_coalesce                       ? "coalesce(%s, NULL)"
                          : word_in(call->name, "|GREATEST|") ? "max(%s)"
                                                              : "min(%s)";
    const char *sql = format(parser, pattern, list.text);
    if (type.kind == KIND_BLOB)
        sql = format(parser, "CAST(%s AS BLOB)", sql);
    return (struct expression){.sql = sql, .type = type};
}

static struct expression rounding(struct translator *translator, const struct call *call)
{
    struct expression number = as_number(translator, call->arguments[0]);
    const struct expression *scale = call->count > 1 ? &call->arguments[1] : NULL;
    bool truncates = word_in(call->name, "|TRUNCATE|"), is_whole;
    struct type type = {.kind = number.type.kind, .scale = scale ? number.type.scale : 0};
    if (scale && scale->literal && scale->type.kind == KIND_INTEGER && type.kind == KIND_DECIMAL) {
        int64_t digits =
            number_parse(scale->literal->text, scale->literal->length, &is_whole).integer;
        type.scale = scale->is_negated ? 0 : digits < type.scale ? (uint32_t)digits : type.scale;
    }
    const char *sql = format(translator->parser, "leat_round(%s, %s, %u)", number.sql,
                             scale ? as_integer(translator, *scale).sql : "0", truncates);
    return (struct expression){.sql = sql, .type = type};
}

/* Both directions keep the fraction of a second. */
static struct expression to_unix_time(struct translator *translator, struct expression time)
{
    bool is_whole_literal = time.sql[0] == '\'' && !strchr(time.sql, '.');
    time = as_temporal(translator, time, KIND_DATETIME);
    const char *sql = format(translator->parser, "unixepoch(substr(%s, 1, 19))", time.sql);
    if (time.type.scale == 0 || is_whole_literal)
        return expression_of(sql, KIND_INTEGER);
    sql = format(translator->parser, "(%s + ('0' || substr(%s, 20)))", sql, time.sql);
    if (time.type.scale > 6)
        return expression_of(sql, KIND_REAL);
    return (struct expression){sql, .type = {.kind = KIND_DECIMAL, .scale = time.type.scale}};
}

static struct expression from_unix_time(struct translator *translator, struct expression seconds)
{
    seconds = as_number(translator, seconds);
    unsigned scale =
        seconds.type.kind == KIND_REAL || seconds.type.scale > 6 ? 6 : seconds.type.scale;
    const char *sql =
        format(translator->parser, "iif(%s < 0, NULL, leat_add_time('1970-01-01', %s, 0, 1))",
               seconds.sql, seconds.sql);
    return (struct expression){sql, .type = {.kind = KIND_DATETIME, .scale = scale}};
}

/* ---- aggregates and windows ---- */

static const char *window(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct string sql = {0};
    if (!take(parser, "OVER ("))
        return "";
    string_add(parser, &sql, " OVER (");
    if (take(parser, "PARTITION BY")) {
        string_add(parser, &sql, "PARTITION BY %s",
                   collated(translator, translate_expression(translator)));
        while (take(parser, ","))
            string_add(parser, &sql, ", %s",
                       collated(translator, translate_expression(translator)));
    }
    const struct table *result = translator->scope ? translator->scope->result : NULL;
    if (result)
        translator->scope->result = NULL;
    string_add(parser, &sql, "%s", translate_order(translator));
    if (result)
        translator->scope->result = result;
    while (peek_any(parser, "|ROWS|RANGE|BETWEEN|AND|UNBOUNDED|PRECEDING|FOLLOWING|CURRENT|ROW|") ||
           parser->token->kind == TOKEN_NUMBER)
        string_add(parser, &sql, " %s", parser->token++->text);
    expect(parser, ")");
    string_add(parser, &sql, ")");
    return sql.text;
}

static struct expression group_concat(struct translator *translator, struct expression argument,
                                      bool is_distinct)
{
    struct parser *parser = translator->parser;
    struct expression text = as_text(translator, argument);
    const char *separator = "";
    if (peek(parser, "ORDER BY") || (is_distinct && peek(parser, "SEPARATOR")) ||
        text.type.kind == KIND_BLOB)
        parser_refuse(parser,
                      "GROUP_CONCAT with ORDER BY, with bytes, or with DISTINCT and SEPARATOR");
    if (take(parser, "SEPARATOR"))
        separator = format(parser, ", %s",
                           expression_value(translator, value_text(expect_label(parser))).sql);
    expect(parser, ")");
    const char *sql = format(parser, "group_concat(%s%s%s)", is_distinct ? "DISTINCT " : "",
                             collated(translator, text), separator);
    return (struct expression){.sql = sql, .type = text.type};
}

static struct expression aggregate(struct translator *translator, const char *name)
{
    struct parser *parser = translator->parser;
    bool is_count = word_in(name, "|COUNT|"), is_sum = word_in(name, "|SUM|");
    bool is_distinct = take(parser, "DISTINCT");
    if (translator->scope)
        translator->scope->is_grouped = true;
    struct expression argument = expression_of("*", KIND_NULL);
    if (!is_count || is_distinct || !take(parser, "*")) {
        struct scope none = {0}, *scope = translator->scope ? translator->scope : &none;
        bool preferred = scope->prefers_aliases;
        scope->prefers_aliases = false;
        argument = translate_expression(translator);
        scope->prefers_aliases = preferred;
    }
    if (word_in(name, "|GROUP_CONCAT|"))
        return group_concat(translator, argument, is_distinct);
    expect(parser, ")");
    bool adds = is_sum || word_in(name, "|AVG|");
    if (adds)
        argument = as_number(translator, argument);
    struct expression result = {.type = argument.type};
    result.sql = format(parser, "%s(%s%s)%s", name, is_distinct ? "DISTINCT " : "",
                        collated(translator, argument), window(translator));
    if (is_count || adds)
        result.type = (struct type){.kind = is_count ? KIND_INTEGER : KIND_REAL};
    if (adds && argument.type.kind != KIND_REAL) {
        unsigned scale = argument.type.scale + (is_sum ? 0 : 4);
        result.type.kind = KIND_DECIMAL;
        result.type.scale = scale < DECIMAL_SCALE_MAX ? scale : DECIMAL_SCALE_MAX;
        result.sql = format(parser, "leat_round(%s, %u, 0)", result.sql, result.type.scale);
    }
    return result;
}

static struct expression window_function(struct translator *translator, const struct call *call)
{
    struct string list = {0};
    struct expression result = expression_of(NULL, KIND_INTEGER);
    for (unsigned i = 0; i < call->count; i++)
        string_add(translator->parser, &list, i ? ", %s" : "%s", call->arguments[i].sql);
    if (call->count > 0 && !word_in(call->name, "|NTILE|"))
        result.type = call->count == 3
                          ? type_merge(call->arguments[0].type, call->arguments[2].type)
                          : call->arguments[0].type;
    result.sql = format(translator->parser, "%s(%s)%s", call->name, list.text, window(translator));
    return result;
}

/* ---- functions with a syntax of their own ---- */

static unsigned optional_scale(struct parser *parser)
{
    if (!take(parser, "(") || take(parser, ")"))
        return 0;
    unsigned scale = (unsigned)expect_number(parser, 6);
    expect(parser, ")");
    return scale;
}

static struct expression cast(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct expression value = translate_expression(translator);
    if (!take_any(parser, "|AS|,|"))
        parser_syntax(parser);
    if (take_any(parser, "|SIGNED|UNSIGNED|")) {
        bool is_unsigned = token_is(parser->token - 1, "UNSIGNED");
        bool truncates = !kind_is_number(value.type.kind);
        take_any(parser, "|INTEGER|INT|");
        value = expression_of(format(parser, "leat_exact(leat_round(%s, 0, %u), %u)",
                                     as_number(translator, value).sql, truncates, is_unsigned),
                              KIND_INTEGER);
    } else if (take(parser, "DECIMAL")) {
        struct type type = {.kind = KIND_DECIMAL};
        if (take(parser, "(")) {
            expect_number(parser, 65);
            type.scale = take(parser, ",") ? (uint32_t)expect_number(parser, DECIMAL_SCALE_MAX) : 0;
            expect(parser, ")");
        }
        value = (struct expression){
            format(parser, "leat_round(%s, %u, 0)", as_number(translator, value).sql, type.scale),
            .type = type};
    } else if (take_any(parser, "|DOUBLE|REAL|")) {
        value = expression_of(format(parser, "(%s + 0.0)", as_number(translator, value).sql),
                              KIND_REAL);
    } else if (take(parser, "CHAR")) {
        value = expression_of(format(parser, "CAST(%s AS TEXT)", as_text(translator, value).sql),
                              KIND_TEXT);
    } else if (take(parser, "BINARY")) {
        value =
            expression_of(as_type(translator, value, (struct type){.kind = KIND_BLOB}), KIND_BLOB);
    } else if (take_any(parser, "|DATE|DATETIME|TIME|")) {
        value = as_temporal(translator, value, type_name_find(parser->token[-1].text)->kind);
    } else {
        parser_syntax(parser);
    }
    expect(parser, ")");
    return value;
}

struct expression expression_interval(struct translator *translator, struct expression date,
                                      bool subtracts)
{
    static const struct {
        const char *name;
        unsigned months, seconds;
    } units[] = {{"SECOND", 0, 1},    {"MINUTE", 0, 60}, {"HOUR", 0, 3600}, {"DAY", 0, 86400},
                 {"WEEK", 0, 604800}, {"MONTH", 1, 0},   {"QUARTER", 3, 0}, {"YEAR", 12, 0}};
    struct parser *parser = translator->parser;
    struct expression amount = as_number(translator, translate_expression(translator));
    size_t i = 0;
    while (!take(parser, units[i].name))
        if (++i == COUNT_OF(units))
            parser_syntax(parser);
    if (units[i].seconds != 1)
        amount = as_integer(translator, amount);
    bool keeps_date = units[i].seconds % 86400 == 0;
    struct type type = {.kind =
                            keeps_date && date.type.kind == KIND_DATE ? KIND_DATE : KIND_DATETIME,
                        .scale = amount.type.kind > KIND_INTEGER ? 7 : date.type.scale};
    if (!kind_is_temporal(date.type.kind))
        type = (struct type){.kind = KIND_TEXT};
    const char *sql =
        format(parser, "leat_add_time(%s, %s%s, %u, %u)",
               type.kind == KIND_DATETIME ? as_temporal(translator, date, type.kind).sql : date.sql,
               subtracts ? "-" : "", amount.sql, units[i].months, units[i].seconds);
    return (struct expression){.sql = sql, .type = type};
}

static struct expression inserted_value(struct translator *translator)
{
    struct parser *parser = translator->parser;
    const char *name = expect_name(parser);
    const struct column *column =
        translator->inserted ? table_column(translator->inserted, name) : NULL;
    if (!column)
        parser_fail(parser, ER_UNKNOWN_COLUMN, "Unknown column '%s' in VALUES()", name);
    expect(parser, ")");
    return (struct expression){.sql = format(parser, "excluded.%q", name), .type = column->type};
}

static struct expression plain_call(struct translator *translator, struct call *call)
{
    struct parser *parser = translator->parser;
    const struct expression *arguments = call->arguments;
    bool is_known = false;
    if (translator->is_check &&
        word_in(call->name, "|UUID|RAND|RANDOM|RANDOM_BYTES|RANDOMBLOB|SLEEP|"))
        parser_refuse(parser, "this function in a CHECK constraint");
    for (size_t i = 0; i < COUNT_OF(session_functions) && translator->variable; i++)
        if (call->count == 0 && word_in(call->name, session_functions[i][0]))
            return expression_value(
                translator,
                translator->variable(translator->context, session_functions[i][1], true));
    if (call->count <= 1 && word_in(call->name, "|UNIX_TIMESTAMP|"))
        return to_unix_time(translator,
                            arguments ? *arguments : expression_now(translator, KIND_DATETIME, 0));
    if (arguments && call->count == 1 && word_in(call->name, "|FROM_UNIXTIME|"))
        return from_unix_time(translator, *arguments);
    for (size_t i = 0; i < COUNT_OF(functions); i++) {
        if (!word_in(call->name, functions[i].names))
            continue;
        if (strlen(functions[i].arguments) == call->count)
            return expand(translator, &functions[i], call);
        is_known = true;
    }
    if ((call->count > 0 && word_in(call->name, "|CONCAT|COALESCE|")) ||
        (call->count > 1 && word_in(call->name, "|CONCAT_WS|GREATEST|LEAST|")))
        return variadic(translator, call);
    if ((call->count == 1 || call->count == 2) && word_in(call->name, "|ROUND|TRUNCATE|"))
        return rounding(translator, call);
    if (arguments && call->count == 2 && word_in(call->name, "|MOD|"))
        return expression_arithmetic(translator, "%", arguments[0], arguments[1]);
    if (arguments && call->count == 2 && word_in(call->name, "|NULLIF|")) {
        const char *same = expression_compare(translator, "=", arguments[0], arguments[1]).sql;
        return (struct expression){format(parser, "iif(%s, NULL, %s)", same, arguments[0].sql),
                                   .type = arguments[0].type};
    }
    if (word_in(call->name, "|ROW_NUMBER|RANK|DENSE_RANK|NTILE|LAG|LEAD|FIRST_VALUE|LAST_VALUE|"))
        return window_function(translator, call);
    parser_fail(parser, is_known ? ER_ARGUMENT_COUNT : ER_DOES_NOT_EXIST,
                "FUNCTION %s with %u arguments does not exist in leat-sql", call->name,
                call->count);
}

static bool current_time(struct translator *translator, struct expression *ret_expression)
{
    struct parser *parser = translator->parser;
    if (!peek_any(parser, "|CURRENT_TIMESTAMP|CURRENT_DATE|CURRENT_TIME|LOCALTIME|LOCALTIMESTAMP|"
                          "UTC_TIMESTAMP|UTC_DATE|UTC_TIME|") &&
        !(token_is(parser->token + 1, "(") && peek_any(parser, "|NOW|SYSDATE|CURDATE|CURTIME|")))
        return false;
    const char *name = parser->token++->text;
    enum kind kind = word_in(name, "|CURRENT_DATE|UTC_DATE|CURDATE|")   ? KIND_DATE
                     : word_in(name, "|CURRENT_TIME|UTC_TIME|CURTIME|") ? KIND_TIME
                                                                        : KIND_DATETIME;
    *ret_expression = expression_now(translator, kind, optional_scale(parser));
    return true;
}

bool expression_call(struct translator *translator, struct expression *ret_expression)
{
    struct parser *parser = translator->parser;
    struct call call = {.name = parser->token->text};
    if (current_time(translator, ret_expression))
        return true;
    if (!token_is(parser->token + 1, "("))
        return false;
    parser->token += 2;
    if (word_in(call.name, "|COUNT|SUM|AVG|MIN|MAX|GROUP_CONCAT|")) {
        *ret_expression = aggregate(translator, call.name);
    } else if (word_in(call.name, "|CAST|CONVERT|")) {
        *ret_expression = cast(translator);
    } else if (word_in(call.name, "|VALUES|")) {
        *ret_expression = inserted_value(translator);
    } else if (word_in(call.name, "|DATE_ADD|DATE_SUB|")) {
        struct expression date = translate_expression(translator);
        expect(parser, ", INTERVAL");
        *ret_expression = expression_interval(translator, date, word_in(call.name, "|DATE_SUB|"));
        expect(parser, ")");
    } else {
        while (!take(parser, ")")) {
            if (call.count == ARGUMENTS_MAX || (call.count > 0 && !take(parser, ",")))
                parser_syntax(parser);
            struct expression argument = translate_expression(translator);
            *PARSER_APPEND(parser, call.arguments, call.count) = argument;
        }
        *ret_expression = plain_call(translator, &call);
    }
    return true;
}
