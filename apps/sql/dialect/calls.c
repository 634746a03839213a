/* SPDX-License-Identifier: Apache-2.0
 *
 * Parses function calls: aggregates, windows, and the functions with a syntax of their own.
 */
#include <string.h>

#include "dialect/select.h"

#define ARGUMENTS_MAX    96u /* of what becomes a function of SQLite */
#define JSON_AGGREGATES  "|JSON_ARRAYAGG|JSON_OBJECTAGG|"
#define SPREADS          "|STD|STDDEV|STDDEV_POP|STDDEV_SAMP|VARIANCE|VAR_POP|VAR_SAMP|"
#define BIT_AGGREGATES   "|BIT_AND|BIT_OR|BIT_XOR|"
#define CONCAT_BYTES_MIN 4 /* of group_concat_max_len */

/* ---- windows ---- */

/* Whether the frame is a RANGE with a distance. */
static bool has_distance(const struct token *frame)
{
    if (!frame || !token_is(frame, "RANGE"))
        return false;
    while (frame->kind == TOKEN_WORD)
        frame++;
    return frame->kind == TOKEN_NUMBER;
}

/* SQLite adds a distance only to its own numbers, so a DECIMAL is scaled to an integer. */
static const char *distance_order(struct translator *translator, const char **ret_exponent)
{
    struct parser *parser = translator->parser;
    expect(parser, "ORDER BY");
    struct expression term = as_shown(translator, translate_expression(translator));
    if (!kind_is_number(term.type.kind))
        parser_refuse(parser, "a RANGE with a distance over values other than numbers");
    if (term.type.kind == KIND_DECIMAL || type_is_wide(&term.type)) {
        *ret_exponent = term.type.scale ? format(parser, "e%u", term.type.scale) : "";
        struct value unit = value_text(format(parser, "1%s", *ret_exponent));
        unit.type = VALUE_DECIMAL;
        term = expression_arithmetic(translator, "*", term, expression_inline(parser, unit));
        term.sql = as_type(translator, term, (struct type){.kind = KIND_INTEGER});
    }
    return format(parser, " ORDER BY %s %s", term.sql, take_any(parser, "|ASC|DESC|"));
}

static void expect_clause_end(struct parser *parser, struct window window)
{
    if (parser->token != window.order && parser->token != window.frame)
        expect(parser, ")");
}

static const char *print_partition(struct translator *translator, struct window window)
{
    struct parser *parser = translator->parser;
    struct string sql = {0};
    parser->token = window.partition;
    expect(parser, "PARTITION BY");
    do
        string_add(parser, &sql, sql.length ? ", %s" : "PARTITION BY %s",
                   collated(translator, as_shown(translator, translate_expression(translator))));
    while (take(parser, ","));
    expect_clause_end(parser, window);
    return sql.text;
}

static const char *print_order(struct translator *translator, struct window window,
                               const char **ret_exponent)
{
    const struct table *result = translator->scope ? translator->scope->result : NULL;
    translator->parser->token = window.order;
    if (result)
        translator->scope->result = NULL;
    const char *sql = has_distance(window.frame) ? distance_order(translator, ret_exponent)
                                                 : translate_order(translator);
    if (result)
        translator->scope->result = result;
    expect_clause_end(translator->parser, window);
    return sql;
}

static const char *print_frame(struct parser *parser, struct window window, const char *exponent)
{
    struct string sql = {0};
    for (parser->token = window.frame;
         peek_any(parser, "|ROWS|RANGE|BETWEEN|AND|UNBOUNDED|PRECEDING|FOLLOWING|CURRENT|ROW|") ||
         parser->token->kind == TOKEN_NUMBER;
         parser->token++)
        string_add(parser, &sql, " %s%s", parser->token->text,
                   parser->token->kind == TOKEN_NUMBER ? exponent : "");
    expect(parser, ")");
    return sql.text;
}

static const char *print_window(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct window window = window_parse(translator);
    const struct token *end = parser->token;
    const char *exponent = "";
    const char *partition = window.partition ? print_partition(translator, window) : "";
    const char *order = window.order ? print_order(translator, window, &exponent) : "";
    const char *frame = window.frame ? print_frame(parser, window, exponent) : "";
    parser->token = end;
    return format(parser, " OVER (%s%s%s)", partition, order, frame);
}

static const char *translate_window(struct translator *translator)
{
    return take(translator->parser, "OVER") ? print_window(translator) : "";
}

void windows_check(struct translator *translator)
{
    struct scope *scope = translator->scope;
    bool noted = scope->notes_columns;
    if (!scope->window_count)
        return;
    expect(translator->parser, "WINDOW");
    scope->notes_columns = false;
    for (unsigned i = 0; i < scope->window_count; i++) {
        translator->parser->token = scope->windows[i] + 2;
        print_window(translator);
    }
    scope->notes_columns = noted;
}

/* ---- aggregates ---- */

/* Whether OVER follows the arguments that begin at the token. */
static bool has_window(const struct token *token)
{
    for (int depth = 0; token->kind != TOKEN_END && depth >= 0; token++)
        depth += token_is(token, "(") - token_is(token, ")");
    return token_is(token, "OVER");
}

static struct arguments argument_list(struct translator *translator, const char *name)
{
    struct parser *parser = translator->parser;
    struct arguments list = {.name = name};
    do {
        if (list.count == ARGUMENTS_MAX && !word_in(name, "|CONCAT|ELT|FIELD|"))
            parser_refuse(parser,
                          format(parser, "more than %u arguments of %s", ARGUMENTS_MAX, name));
        struct expression argument = translate_expression(translator);
        *PARSER_APPEND(parser, list.items, list.count) = argument;
    } while (take(parser, ","));
    return list;
}

static void add_mode(struct parser *parser, struct string *modes, struct type type, bool is_marked)
{
    string_add_bytes(parser, modes,
                     (char[]){(char)('0' + (type.is_json && !type.is_verbatim ? COLLATION_COUNT
                                                                              : type.collation)),
                              is_marked ? 'd' : 'a'},
                     2);
}

/* leat_concat takes '0' plus the collation (COLLATION_COUNT for JSON), and a letter for DISTINCT or
 * DESC, for the value and for each key to sort by. The separator, the value and the keys follow. */
static struct expression group_concat(struct translator *translator, const struct arguments *list,
                                      bool is_distinct)
{
    struct parser *parser = translator->parser;
    struct expression text = expression_builtin(translator, "CONCAT", list->items, list->count);
    struct string modes = {0}, keys = {0};
    if (is_distinct && list->count > 1)
        parser_refuse(parser, "GROUP_CONCAT with DISTINCT and several values");
    add_mode(parser, &modes, text.type, is_distinct);
    for (bool more = take(parser, "ORDER BY"); more; more = take(parser, ",")) {
        if (parser->token->kind == TOKEN_NUMBER || modes.length > ARGUMENTS_MAX)
            parser_refuse(parser, "this ORDER BY in GROUP_CONCAT");
        struct expression key = as_shown(translator, translate_expression(translator));
        string_add(parser, &keys, ", %s",
                   key.type.kind == KIND_ENUM ? as_digits(translator, key) : key.sql);
        add_mode(parser, &modes, key.type, !take(parser, "ASC") && take(parser, "DESC"));
    }
    if (is_distinct && !keys.length && kind_is_number(list->items[0].type.kind)) {
        string_add(parser, &keys, ", %s", list->items[0].sql); /* MySQL's come sorted */
        add_mode(parser, &modes, list->items[0].type, false);
    }
    const char *separator = take(parser, "SEPARATOR") ? expect_label(parser) : ",";
    expect(parser, ")");
    text.sql = format(parser, "leat_concat('%s', %s, %s%s)", modes.text,
                      expression_inline(parser, value_text(separator)).sql, text.sql, keys.text);
    struct value most = translator->variable ? translator->variable(translator->context,
                                                                    "group_concat_max_len", true)
                                             : value_text(NULL);
    if (most.type != VALUE_INTEGER || most.integer >= UINT32_MAX)
        return text;
    text.sql = format(parser, "leat_cut(%s, %u)", as_encoded(translator, text).sql,
                      most.integer < CONCAT_BYTES_MIN ? CONCAT_BYTES_MIN : (unsigned)most.integer);
    if (text.type.kind == KIND_TEXT && collation_is_latin1(text.type.collation))
        text.sql = as_decoded(translator, text.sql, text.type.collation);
    return text;
}

static struct expression total(struct translator *translator, struct expression number, bool is_sum,
                               const char *distinct)
{
    struct parser *parser = translator->parser;
    struct type from = number.type,
                type = {KIND_DECIMAL, .scale = from.scale + (is_sum ? 0 : 4),
                        .kept_scale = from.kept_scale, .is_padded = from.is_padded};
    type.scale = type.scale < DECIMAL_SCALE_MAX ? type.scale : DECIMAL_SCALE_MAX;
    const char *call = format(parser, "%s(%s%s)%s", is_sum ? "sum" : "avg", distinct, number.sql,
                              translate_window(translator));
    if (from.kind == KIND_REAL)
        return (struct expression){
            format(parser, "leat_real(%s)", call),
            .type = {KIND_REAL, .scale = type.scale, .is_fixed = from.is_fixed}};
    type.length = type_whole_digits(&from) + (is_sum ? 22 : 0) + type.scale;
    if (is_sum)
        return (struct expression){format(parser, "leat_%s", call), .type = type};
    type.kept_scale = quotient_scale(type_kept_scale(&from), 0);
    return (struct expression){
        format(parser, "leat_round(leat_%s, %u, %u)", call, type.kept_scale, ROUND_TO_ZERO),
        .type = type};
}

static struct expression json_aggregate(struct translator *translator, const struct arguments *call)
{
    const char *child = expression_json_call(translator, call).sql;
    return expression_json(format(translator->parser,
                                  call->count == 1
                                      ? "leat_doc_built('[' || group_concat(%s)%s || ']')"
                                      : "leat_doc_built('{' || group_concat(%s)%s || '}')",
                                  child, translate_window(translator)));
}

static struct expression spread(struct translator *translator, const struct arguments *call)
{
    struct parser *parser = translator->parser;
    if (peek(parser, "OVER"))
        parser_refuse(parser, "a variance or standard deviation over a window");
    return expression_of(format(parser, "%s(leat_real(leat_variance(%s, %u)))",
                                strncasecmp(call->name, "STD", 3) == 0 ? "sqrt" : "",
                                as_real(translator, call->items[0]).sql,
                                word_in(call->name, "|VAR_SAMP|STDDEV_SAMP|")),
                         KIND_REAL);
}

/* BIT_AND is the complement of the OR of the complements. A bit operation makes a value unsigned.
 */
static struct expression bits(struct translator *translator, const struct arguments *call)
{
    struct parser *parser = translator->parser;
    if (peek(parser, "OVER"))
        parser_refuse(parser, "BIT_AND, BIT_OR or BIT_XOR over a window");
    struct expression mask =
        expression_of(word_in(call->name, "|BIT_AND|") ? "(-1)" : "0", KIND_INTEGER);
    const char *all = format(parser, "leat_bits(%s, %u)",
                             expression_arithmetic(translator, "^", call->items[0], mask).sql,
                             word_in(call->name, "|BIT_XOR|"));
    return expression_arithmetic(translator, "^", expression_of(all, KIND_INTEGER), mask);
}

/* As in MySQL, this is no aggregate. It only exempts its argument from ONLY_FULL_GROUP_BY. */
static struct expression any_value(struct translator *translator)
{
    struct expression value = translate_expression(translator);
    expect(translator->parser, ")");
    return expression_builtin(translator, "COALESCE", &value, 1); /* which is no column */
}

static struct expression aggregate(struct translator *translator, const char *name)
{
    struct parser *parser = translator->parser;
    bool is_count = word_in(name, "|COUNT|"), is_json = word_in(name, JSON_AGGREGATES),
         is_spread = word_in(name, SPREADS), is_bits = word_in(name, BIT_AGGREGATES),
         is_distinct =
             !take(parser, "ALL") && !is_json && !is_spread && !is_bits && take(parser, "DISTINCT");
    struct scope none = {0}, *scope = translator->scope ? translator->scope : &none;
    struct arguments list = {name, &(struct expression){.sql = "*"}, 1};
    bool preferred = scope->prefers_aliases;
    scope->prefers_aliases = false;
    if (!is_count || is_distinct || !take(parser, "*"))
        list = argument_list(translator, name);
    scope->prefers_aliases = preferred;
    if (word_in(name, "|GROUP_CONCAT|")) {
        scope->is_grouped = true;
        return group_concat(translator, &list, is_distinct);
    }
    if ((list.count > 1 && !is_json) || list.items[0].type.kind == KIND_ROW)
        parser_refuse(parser, "an aggregate of several values");
    expect(parser, ")");
    scope->is_grouped |= !peek(parser, "OVER");
    if (is_json || is_spread || is_bits)
        return (is_json ? json_aggregate : is_spread ? spread : bits)(translator, &list);
    struct expression argument = is_distinct ? as_shown(translator, list.items[0]) : list.items[0];
    const char *distinct = is_distinct ? "DISTINCT " : "";
    if (word_in(name, "|SUM|AVG|"))
        return total(translator, as_number(translator, argument), word_in(name, "|SUM|"), distinct);
    if (!is_count && is_zoned(translator, &argument.type))
        return as_read(translator, (struct expression){format(parser, "%s(%s)%s", name,
                                                              as_utc(translator, argument),
                                                              translate_window(translator)),
                                                       .type = argument.type});
    const char *sql = format(parser, "%s(%s%s)%s", name, distinct, collated(translator, argument),
                             translate_window(translator));
    return (struct expression){sql, .type = is_count ? (struct type){.kind = KIND_INTEGER}
                                                     : type_merge(argument.type, (struct type){0})};
}

static struct expression window_function(struct translator *translator,
                                         const struct arguments *call)
{
    struct string list = {0};
    bool has_value = call->count > 0 && !word_in(call->name, "|NTILE|");
    struct type type = {.kind = word_in(call->name, "|PERCENT_RANK|CUME_DIST|") ? KIND_REAL
                                                                                : KIND_INTEGER};
    if (call->count == 3)
        call->items[2] = as_inferred(translator, call->items[2], context_type(call->items, 1));
    if (has_value)
        type = type_merge(call->items[0].type,
                          call->count == 3 ? call->items[2].type : (struct type){0});
    for (unsigned i = 0; i < call->count; i++)
        string_add(translator->parser, &list, i ? ", %s" : "%s",
                   has_value && i != 1 ? as_type(translator, call->items[i], type)
                                       : as_integer(translator, call->items[i]).sql);
    return (struct expression){
        format(translator->parser, "%s(%s)%s", call->name, list.text, translate_window(translator)),
        .type = type};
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

static struct expression cast_to_decimal(struct translator *translator, struct expression value)
{
    struct parser *parser = translator->parser;
    struct type type = {KIND_DECIMAL, .length = 10};
    if (take(parser, "(")) {
        type.length = (uint32_t)expect_number(parser, DECIMAL_DIGITS_MAX);
        type.scale = take(parser, ",")
                         ? (uint32_t)expect_number(parser, type.length < DECIMAL_SCALE_MAX
                                                               ? type.length
                                                               : DECIMAL_SCALE_MAX)
                         : 0;
        expect(parser, ")");
    }
    return (struct expression){format(parser, "leat_limit(%s, %u, %u)",
                                      as_type(translator, value, type), type.length, type.scale),
                               .type = type};
}

static const char *text_in(struct translator *translator, struct expression value,
                           enum collation collation)
{
    enum charset charset = collations[collation].charset;
    const char *sql = value.type.kind == KIND_BLOB ? as_decoded(translator, value.sql, collation)
                                                   : as_text(translator, value).sql;
    return charset == CHARSET_UTF8MB4
               ? sql
               : format(translator->parser, "leat_fit(%s, %u)", sql, charset);
}

static struct expression cast_to_text(struct translator *translator, struct expression value,
                                      enum collation collation)
{
    struct parser *parser = translator->parser;
    const char *pattern = "%s";
    unsigned length = 0;
    if (take(parser, "(")) {
        pattern = "leat_substring(%s, 1, %u)";
        length = (unsigned)expect_number(parser, INT32_MAX);
        expect(parser, ")");
    }
    for (bool is_named = false; collation_parse(parser, &collation, &is_named);)
        continue;
    if (collation == COLLATION_BYTES)
        parser_refuse(parser, "this character set here; use CAST(... AS BINARY)");
    return (struct expression){
        format(parser, pattern, text_in(translator, value, collation), length),
        .type = {KIND_TEXT, .collation = collation, .strength = STRENGTH_COLUMN}};
}

static struct expression cast_to_bytes(struct translator *translator, struct expression value)
{
    return expression_of(as_type(translator, value, (struct type){.kind = KIND_BLOB}), KIND_BLOB);
}

static struct expression cast(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct expression value = translate_expression(translator);
    if (take(parser, "USING BINARY") || take(parser, "AS BINARY") || take(parser, ", BINARY"))
        return cast_to_bytes(translator, value);
    if (take(parser, "USING"))
        return cast_to_text(translator, value, charset_find(parser, expect_label(parser)));
    if (!take_any(parser, "|AS|,|"))
        parser_syntax(parser);
    if (take_any(parser, "|SIGNED|UNSIGNED|")) {
        struct type type = {KIND_INTEGER, .is_unsigned = token_is(parser->token - 1, "UNSIGNED")};
        take_any(parser, "|INTEGER|INT|");
        value = as_inferred_for(translator, value, (struct type){.kind = KIND_INTEGER});
        if (value.type.kind == KIND_INTEGER || value.is_hex)
            return (struct expression){
                format(parser, "leat_wrap(%s, %u)", as_digits(translator, value), type.is_unsigned),
                .type = type};
        return (struct expression){as_type(translator, value, type), .type = type};
    }
    if (take(parser, "DECIMAL"))
        return cast_to_decimal(translator, value);
    if (take(parser, "DOUBLE PRECISION") || take_any(parser, "|DOUBLE|REAL|"))
        return expression_of(as_real(translator, value).sql, KIND_REAL);
    if (take_any(parser, "|CHAR|NCHAR|"))
        return cast_to_text(translator, value, translator->collation);
    if (take(parser, "JSON"))
        return as_json_document(translator, value);
    if (!take_any(parser, "|DATE|DATETIME|TIME|"))
        parser_syntax(parser);
    struct type type = {.kind = type_name_find(parser->token[-1].text)->kind};
    const char *sql = as_temporal(translator, value, type.kind).sql;
    if (type.kind == KIND_DATE)
        return (struct expression){sql, .type = type};
    type.scale = optional_scale(parser);
    return (struct expression){
        format(parser, "leat_round_time(%s, %u, %u)", sql, type.kind, type.scale), .type = type};
}

static struct expression trim(struct translator *translator)
{
    struct parser *parser = translator->parser;
    const char *side = take_any(parser, "|LEADING|TRAILING|BOTH|");
    struct expression arguments[] = {expression_of("' '", KIND_TEXT),
                                     expression_of("' '", KIND_TEXT)};
    if (!side || !peek(parser, "FROM"))
        arguments[0] = translate_expression(translator);
    if (take(parser, "FROM")) {
        arguments[1] = arguments[0];
        arguments[0] = translate_expression(translator);
    }
    return expression_builtin(translator, format(parser, "TRIM %s", side ? side : "BOTH"),
                              arguments, 2);
}

/* SUBSTRING(text FROM position FOR length), or the same with commas. */
static struct expression substring(struct translator *translator)
{
    struct expression arguments[3] = {translate_expression(translator)};
    unsigned count = 1;
    while (count < 3 && take_any(translator->parser, count == 1 ? "|,|FROM|" : "|,|FOR|"))
        arguments[count++] = translate_expression(translator);
    return expression_builtin(translator, "SUBSTRING", arguments, count);
}

static struct expression position(struct translator *translator)
{
    struct expression arguments[2] = {expression_term(translator)};
    expect(translator->parser, "IN");
    arguments[1] = translate_expression(translator);
    return expression_builtin(translator, "LOCATE", arguments, 2);
}

static struct expression extract(struct translator *translator)
{
    struct parser *parser = translator->parser;
    const char *unit =
        take_any(parser, "|YEAR|QUARTER|MONTH|WEEK|DAY|HOUR|MINUTE|SECOND|MICROSECOND|");
    if (!unit)
        parser_syntax(parser);
    expect(parser, "FROM");
    struct expression time = translate_expression(translator);
    return expression_builtin(translator, unit, &time, 1);
}

static struct expression date_add(struct translator *translator, bool subtracts)
{
    struct expression date = translate_expression(translator);
    expect(translator->parser, ", INTERVAL");
    return expression_interval(translator, date, translate_expression(translator), subtracts);
}

/* TIMESTAMPADD and TIMESTAMPDIFF, whose unit comes first. */
static struct expression with_unit(struct translator *translator, bool adds)
{
    struct parser *parser = translator->parser;
    const struct token *unit = parser->token;
    expect_label(parser);
    expect(parser, ",");
    struct expression first = translate_expression(translator);
    expect(parser, ",");
    struct expression second = translate_expression(translator);
    const struct token *end = parser->token;
    parser->token = unit;
    first = adds ? expression_interval(translator, second, first, false)
                 : expression_time_difference(translator, first, second);
    parser->token = end;
    return first;
}

static struct expression inserted_value(struct translator *translator)
{
    struct parser *parser = translator->parser;
    const char *name = expect_name(parser);
    const struct column *column =
        translator->inserted ? table_column(translator->inserted, name) : NULL;
    if (!column)
        parser_fail(parser, ER_UNKNOWN_COLUMN, "Unknown column '%s' in VALUES()", name);
    struct expression value = {format(parser, "excluded.%q", name), .type = column->type};
    value.type.strength = STRENGTH_COLUMN;
    return as_read(translator, value);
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
    unsigned scale = optional_scale(parser);
    if (strncasecmp(name, "UTC", 3) == 0 || !translate_zone(translator))
        *ret_expression = expression_now(translator, kind, scale);
    else
        *ret_expression = as_temporal(
            translator, as_local(translator, expression_now(translator, KIND_DATETIME, scale)),
            kind);
    return true;
}

/* Parses up to the closing parenthesis, or returns false. */
static bool special_call(struct translator *translator, const char *name,
                         struct expression *ret_expression)
{
    if (word_in(name, "|CAST|CONVERT|"))
        *ret_expression = cast(translator);
    else if (word_in(name, "|VALUES|"))
        *ret_expression = inserted_value(translator);
    else if (word_in(name, "|DATE_ADD|DATE_SUB|ADDDATE|SUBDATE|"))
        *ret_expression = date_add(translator, word_in(name, "|DATE_SUB|SUBDATE|"));
    else if (word_in(name, "|TIMESTAMPADD|TIMESTAMPDIFF|"))
        *ret_expression = with_unit(translator, word_in(name, "|TIMESTAMPADD|"));
    else if (word_in(name, "|EXTRACT|"))
        *ret_expression = extract(translator);
    else if (word_in(name, "|TRIM|"))
        *ret_expression = trim(translator);
    else if (word_in(name, "|SUBSTRING|SUBSTR|MID|"))
        *ret_expression = substring(translator);
    else if (word_in(name, "|CHAR|"))
        parser_refuse(translator->parser, "the function CHAR");
    else if (word_in(name, "|POSITION|"))
        *ret_expression = position(translator);
    else
        return false;
    return true;
}

bool expression_call(struct translator *translator, struct expression *ret_expression)
{
    struct parser *parser = translator->parser;
    struct arguments call = {.name = parser->token->text};
    if (current_time(translator, ret_expression))
        return true;
    if (!token_is(parser->token + 1, "(")) {
        if (!take(parser, "CURRENT_USER"))
            return false;
        *ret_expression = expression_builtin(translator, call.name, NULL, 0);
        return true;
    }
    parser->token += 2;
    if (word_in(call.name, "|ANY_VALUE|COUNT|SUM|AVG|MIN|MAX|GROUP_CONCAT|" JSON_AGGREGATES SPREADS
                               BIT_AGGREGATES)) {
        struct scope none = {0}, *scope = translator->scope ? translator->scope : &none;
        bool was_in_aggregate = scope->is_in_aggregate;
        scope->is_in_aggregate |= translator->checks_groups && !has_window(parser->token);
        *ret_expression = word_in(call.name, "|ANY_VALUE|") ? any_value(translator)
                                                            : aggregate(translator, call.name);
        scope->is_in_aggregate = was_in_aggregate;
        return true;
    }
    if (special_call(translator, call.name, ret_expression)) {
        expect(parser, ")");
        return true;
    }
    if (!peek(parser, ")"))
        call = argument_list(translator, call.name);
    expect(parser, ")");
    if (word_in(call.name, "|ROW_NUMBER|RANK|DENSE_RANK|PERCENT_RANK|CUME_DIST|NTILE|LAG|LEAD|"
                           "FIRST_VALUE|LAST_VALUE|NTH_VALUE|"))
        *ret_expression = window_function(translator, &call);
    else if (!expression_time_call(translator, &call, ret_expression))
        *ret_expression = expression_builtin(translator, call.name, call.items, call.count);
    return true;
}
