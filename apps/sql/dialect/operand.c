/* SPDX-License-Identifier: Apache-2.0
 *
 * The operands of expressions: literals, variables, columns, CASE and subqueries; and the
 * conversions that MySQL applies to them implicitly.
 */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "dialect/text.h"
#include "dialect/translate.h"

#define BOUND_LITERALS_MAX 128u
#define EXACT_DIGITS       15u

struct expression expression_of(const char *sql, enum kind kind)
{
    return (struct expression){.sql = sql, .type.kind = kind};
}

/* ---- literals ---- */

static const char *print_bytes(struct parser *parser, const struct value *value)
{
    if (value->type == VALUE_TEXT && !(value->length && memchr(value->bytes, 0, value->length))) {
        struct string text = {0};
        string_add(parser, &text, "'");
        for (size_t at = 0; at < value->length;) {
            const char *quote = memchr(value->bytes + at, '\'', value->length - at);
            size_t length = quote ? (size_t)(quote - value->bytes) + 1 - at : value->length - at;
            string_add_bytes(parser, &text, value->bytes + at, length);
            string_add_bytes(parser, &text, "'", quote != NULL);
            at += length;
        }
        string_add(parser, &text, "'");
        return text.text;
    }
    char *hex = parser_allocate(parser, 2 * value->length + 1);
    for (size_t i = 0; i < 2 * value->length; i++)
        hex[i] = "0123456789abcdef"[(uint8_t)value->bytes[i / 2] >> (i % 2 ? 0 : 4) & 15];
    return format(parser, value->type == VALUE_TEXT ? "CAST(x'%s' AS TEXT)" : "x'%s'", hex);
}

static const char *print_value(struct parser *parser, const struct value *value)
{
    char text[40];
    if (value->type == VALUE_INTEGER) {
        snprintf(text, sizeof(text), "%lld", (long long)value->integer);
        return format(parser, value->integer < 0 ? "(%s)" : "%s", text);
    }
    if (value->type != VALUE_REAL)
        return print_bytes(parser, value);
    /* SQLite's own parser does not always find the nearest double. */
    snprintf(text, sizeof(text), "%.17g", value->real);
    return format(parser, "(leat_number('%s') + 0.0)", text);
}

static struct expression constant(struct translator *translator, struct value value, bool binds)
{
    static const enum kind kinds[] = {KIND_NULL, KIND_INTEGER, KIND_REAL, KIND_TEXT, KIND_BLOB};
    struct parser *parser = translator->parser;
    size_t count;
    if (value.type == VALUE_NULL)
        return expression_of("NULL", KIND_NULL);
    if (value.type == VALUE_REAL && !isfinite(value.real))
        parser_fail(parser, ER_OVERFLOW, "DOUBLE value is out of range");
    if (value.type == VALUE_TEXT && !text_count(value.bytes, value.length, &count))
        value.type = VALUE_BLOB;
    if (!binds)
        return expression_of(print_value(parser, &value), kinds[value.type]);
    *PARSER_APPEND(parser, translator->values, translator->value_count) = value;
    return expression_of(format(parser, "?%u", translator->value_count), kinds[value.type]);
}

struct expression expression_value(struct translator *translator, struct value value)
{
    return constant(translator, value,
                    translator->binds_literals && translator->value_count < BOUND_LITERALS_MAX);
}

struct expression expression_now(struct translator *translator, enum kind kind, unsigned scale)
{
    char text[SCALAR_TEXT_BYTES];
    int64_t unit = MICROS_PER_SECOND;
    if (translator->is_check)
        parser_refuse(translator->parser, "the current time in a CHECK constraint");
    for (unsigned i = 0; i < scale; i++)
        unit /= 10;
    int64_t micros = floor_to(translator->now_micros, unit);
    size_t length =
        temporal_format(kind, kind == KIND_TIME ? micros % MICROS_PER_DAY : micros, -1, text);
    struct expression now =
        expression_value(translator, value_text(parser_copy(translator->parser, text, length)));
    now.type = (struct type){.kind = kind, .scale = scale};
    return now;
}

static struct expression number_literal(struct translator *translator, bool is_negated)
{
    const struct token *token = translator->parser->token++;
    const char *text = is_negated ? format(translator->parser, "-%s", token->text) : token->text;
    const char *point = strchr(token->text, '.');
    bool is_whole;
    struct value value = number_parse(text, token->length + is_negated, &is_whole);
    size_t scale = point ? strlen(point + 1) : 0;
    bool is_real = strpbrk(text, "eE") || scale > DECIMAL_SCALE_MAX;
    if (!is_real && value.type == VALUE_REAL) {
        const char *first = token->text + strspn(token->text, "0."),
                   *end = token->text + token->length;
        while (end > first && point && end[-1] == '0')
            end--;
        is_real = (size_t)(end - first) - (point && point > first) > EXACT_DIGITS;
    }
    if (is_real && value.type == VALUE_INTEGER)
        value = value_real((double)value.integer);
    struct expression number = expression_value(translator, value);
    if (!is_real && point)
        number.type = (struct type){.kind = KIND_DECIMAL, .scale = (uint32_t)scale};
    number.literal = token;
    number.is_negated = is_negated;
    return number;
}

static struct expression string_literal(struct translator *translator, enum value_type type)
{
    struct parser *parser = translator->parser;
    const struct token *token = parser->token++;
    struct value value = {.type = type, .bytes = token->text, .length = token->length};
    if (token->kind == TOKEN_STRING && parser->token->kind == TOKEN_STRING) {
        struct string joined = {0};
        for (parser->token = token; parser->token->kind == TOKEN_STRING; parser->token++)
            string_add_bytes(parser, &joined, parser->token->text, parser->token->length);
        value.bytes = joined.text;
        value.length = joined.length;
    }
    return expression_value(translator, value);
}

/* ---- conversions ---- */

static void refuse_row(struct translator *translator, struct expression expression)
{
    if (expression.type.kind == KIND_ROW)
        parser_refuse(translator->parser, "a row of several values here");
}

struct expression as_number(struct translator *translator, struct expression expression)
{
    struct parser *parser = translator->parser;
    enum kind kind = expression.type.kind;
    if (kind_is_number(kind) || kind == KIND_NULL)
        return expression;
    refuse_row(translator, expression);
    if (kind != KIND_TEXT && kind != KIND_BLOB)
        parser_refuse(parser, "a date, time or ENUM value as a number");
    if (!expression.literal)
        return expression_of(format(parser, "leat_number(%s)", expression.sql), KIND_REAL);
    uint64_t number = 0;
    for (size_t i = 0; i < expression.literal->length; i++) {
        if (number >> 55)
            parser_refuse(parser, "integers above 9223372036854775807");
        number = number << 8 | (uint8_t)expression.literal->text[i];
    }
    return expression_value(translator, value_integer((int64_t)number));
}

struct expression as_text(struct translator *translator, struct expression expression)
{
    struct type type = expression.type;
    refuse_row(translator, expression);
    if (!kind_is_number(type.kind) && type.kind != KIND_DATETIME && type.kind != KIND_TIME) {
        expression.type = (struct type){.kind = type.kind == KIND_BLOB ? KIND_BLOB : KIND_TEXT,
                                        .is_binary = type.is_binary && type.kind != KIND_DATE};
        expression.literal = NULL;
        return expression;
    }
    if (type.declared && type.declared->field == FIELD_BIT)
        parser_refuse(translator->parser, "a BIT value as text");
    bool is_single = type.declared && type.declared->field == FIELD_FLOAT;
    return expression_of(format(translator->parser, "leat_text(%s, %u, %u, %u)", expression.sql,
                                type.kind, type.scale, is_single),
                         KIND_TEXT);
}

struct expression as_temporal(struct translator *translator, struct expression expression,
                              enum kind kind)
{
    enum kind from = expression.type.kind;
    if (from == kind)
        return expression;
    if (kind_is_number(from) || from == KIND_ROW || from == KIND_TIME ||
        (from == KIND_DATE && kind == KIND_TIME))
        parser_refuse(translator->parser, "this conversion to a date or time");
    struct expression converted = expression_of(
        format(translator->parser, "leat_temporal(%s, %u)", expression.sql, kind), kind);
    converted.type.scale = kind_is_temporal(from) ? expression.type.scale : 7; /* 7: as needed */
    return converted;
}

struct type type_merge(struct type left, struct type right)
{
    if (left.kind == KIND_NULL || right.kind == KIND_NULL)
        return left.kind == KIND_NULL ? right : left;
    struct type merged = {.kind = left.kind > right.kind ? left.kind : right.kind,
                          .scale = left.scale > right.scale ? left.scale : right.scale};
    bool are_dates =
        left.kind + right.kind == KIND_DATE + KIND_DATETIME && merged.kind == KIND_DATETIME;
    if (left.kind == KIND_BLOB || right.kind == KIND_BLOB)
        merged.kind = KIND_BLOB;
    else if (merged.kind == KIND_ENUM ||
             (left.kind != right.kind && !kind_is_number(merged.kind) && !are_dates))
        merged.kind = KIND_TEXT;
    merged.is_binary =
        (left.kind == KIND_TEXT && left.is_binary) || (right.kind == KIND_TEXT && right.is_binary);
    return merged;
}

const char *as_type(struct translator *translator, struct expression expression, struct type type)
{
    refuse_row(translator, expression);
    if (expression.type.kind == type.kind || expression.type.kind == KIND_NULL ||
        kind_is_number(type.kind))
        return expression.sql;
    if (type.kind == KIND_DATETIME)
        return as_temporal(translator, expression, type.kind).sql;
    const char *text = as_text(translator, expression).sql;
    return type.kind == KIND_BLOB ? format(translator->parser, "CAST(%s AS BLOB)", text) : text;
}

const char *collated(struct translator *translator, struct expression expression)
{
    if (expression.column ||
        (expression.type.kind != KIND_TEXT && expression.type.kind != KIND_ENUM))
        return expression.sql;
    return format(translator->parser, "(%s COLLATE %s)", expression.sql,
                  expression.type.is_binary ? "BINARY" : COLLATION);
}

/* ---- columns ---- */

struct expression expression_column(struct translator *translator, const struct source *source,
                                    const struct column *column, bool is_qualified)
{
    const char *alias = source->sql_alias ? source->sql_alias : source->alias;
    const char *sql = is_qualified ? format(translator->parser, "%q.%q", alias, column->name)
                                   : format(translator->parser, "%q", column->name);
    return (struct expression){.sql = sql, .type = column->type, .column = column};
}

static void refuse_assigned(struct translator *translator, const struct column *column)
{
    for (unsigned i = 0; i < translator->assigned_count; i++)
        if (translator->assigned[i] == column)
            parser_refuse(translator->parser,
                          "reading a column that the same SET clause has assigned");
}

static bool find_alias(const struct scope *scope, const char *name, struct expression *ret_found)
{
    const struct column *column = scope->result ? table_column(scope->result, name) : NULL;
    if (column)
        *ret_found = scope->items[column - scope->result->columns];
    return column != NULL;
}

static struct expression column_reference(struct translator *translator)
{
    struct parser *parser = translator->parser;
    const char *name = expect_name(parser), *qualifier = NULL;
    for (unsigned dots = 0; dots < 2 && take(parser, "."); dots++) {
        if (qualifier && (!translator->database || strcmp(qualifier, translator->database) != 0))
            parser_refuse(parser, "statements that use more than one database");
        qualifier = name;
        name = expect_label(parser);
    }
    struct expression found = {0};
    for (const struct scope *scope = translator->scope; scope; scope = scope->outer) {
        if (!qualifier && scope->prefers_aliases && find_alias(scope, name, &found))
            return found;
        for (unsigned i = 0; i < scope->source_count; i++) {
            const struct source *source = &scope->sources[i];
            if (qualifier ? strcasecmp(qualifier, source->alias) != 0 : source->sql_alias != NULL)
                continue;
            const struct column *column = table_column(source->table, name);
            if (column && found.sql && !scope->has_using)
                parser_fail(parser, ER_AMBIGUOUS, "Column '%s' is ambiguous", name);
            if (column && !scope->outer && !source->sql_alias)
                refuse_assigned(translator, column);
            if (column)
                found = expression_column(translator, source, column,
                                          qualifier || !(scope->has_using || translator->is_check));
        }
        if (found.sql || (!qualifier && find_alias(scope, name, &found)))
            return found;
    }
    parser_fail(parser, ER_UNKNOWN_COLUMN, "Unknown column '%s%s%s'", qualifier ? qualifier : "",
                qualifier ? "." : "", name);
}

/* ---- composite operands ---- */

static struct expression case_expression(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct branch {
        const char *condition;
        struct expression result;
    } *branches = NULL;
    unsigned count = 0;
    struct expression subject = {0};
    struct type type = {0};
    if (!peek(parser, "WHEN"))
        subject = translate_expression(translator);
    for (bool is_last = false; !is_last && (count == 0 || !peek(parser, "END"));) {
        struct branch branch = {0};
        is_last = count > 0 && take(parser, "ELSE");
        if (!is_last) {
            expect(parser, "WHEN");
            struct expression test = translate_expression(translator);
            branch.condition =
                subject.sql ? expression_compare(translator, "=", subject, test).sql : test.sql;
            expect(parser, "THEN");
        }
        branch.result = translate_expression(translator);
        type = type_merge(type, branch.result.type);
        *PARSER_APPEND(parser, branches, count) = branch;
    }
    expect(parser, "END");
    struct string sql = {0};
    string_add(parser, &sql, "(CASE");
    for (unsigned i = 0; i < count; i++)
        string_add(parser, &sql, branches[i].condition ? " WHEN %s THEN %s" : " ELSE %s%s",
                   branches[i].condition, as_type(translator, branches[i].result, type));
    string_add(parser, &sql, " END)");
    return (struct expression){.sql = sql.text, .type = type};
}

static struct expression scalar_subquery(struct translator *translator)
{
    struct table result;
    const char *query = translate_query(translator, &result);
    if (result.column_count != 1)
        return expression_of(format(translator->parser, "(%s)", query), KIND_ROW);
    /* SQLite would take the first of several rows. */
    const char *sql = format(translator->parser, "(SELECT leat_single(%q) FROM (%s))",
                             result.columns[0].name, query);
    return (struct expression){.sql = sql, .type = result.columns[0].type};
}

static struct expression parenthesized(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct expression first = peek_any(parser, "|SELECT|WITH|") ? scalar_subquery(translator)
                                                                : translate_expression(translator);
    if (peek(parser, ",")) {
        struct string row = {0};
        struct expression *items = NULL;
        unsigned count = 0;
        *PARSER_APPEND(parser, items, count) = first;
        string_add(parser, &row, "(%s", first.sql);
        while (take(parser, ",")) {
            struct expression item = translate_expression(translator);
            *PARSER_APPEND(parser, items, count) = item;
            string_add(parser, &row, ", %s", item.sql);
        }
        string_add(parser, &row, ")");
        first = (struct expression){row.text, .type.kind = KIND_ROW, .items = items,
                                    .item_count = count};
    }
    expect(parser, ")");
    return first;
}

/* A literal after a word, such as _binary 'a' or DATE '2000-01-01'. */
static bool prefixed_literal(struct translator *translator, struct expression *ret_literal)
{
    struct parser *parser = translator->parser;
    if (parser->token[1].kind != TOKEN_STRING && parser->token[1].kind != TOKEN_BYTES)
        return false;
    enum kind kind = peek(parser, "DATE")   ? KIND_DATE
                     : peek(parser, "TIME") ? KIND_TIME
                                            : KIND_DATETIME;
    if (take(parser, "_BINARY"))
        *ret_literal = string_literal(translator, VALUE_BLOB);
    else if (take_any(parser, "|_UTF8|_UTF8MB3|_UTF8MB4|"))
        *ret_literal = string_literal(translator, VALUE_TEXT);
    else if (take_any(parser, "|DATE|TIME|TIMESTAMP|"))
        *ret_literal = as_temporal(translator, string_literal(translator, VALUE_TEXT), kind);
    else
        return false;
    return true;
}

static struct expression word_operand(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct expression result;
    if (take(parser, "NULL"))
        return expression_of("NULL", KIND_NULL);
    if (take(parser, "TRUE") || take(parser, "FALSE"))
        return expression_of(token_is(parser->token - 1, "TRUE") ? "1" : "0", KIND_INTEGER);
    if (take(parser, "CASE"))
        return case_expression(translator);
    if (take(parser, "EXISTS (")) {
        struct table unused;
        const char *query = translate_query(translator, &unused);
        expect(parser, ")");
        return expression_of(format(parser, "(EXISTS (%s))", query), KIND_INTEGER);
    }
    if (prefixed_literal(translator, &result) || expression_call(translator, &result))
        return result;
    return column_reference(translator);
}

struct expression expression_primary(struct translator *translator)
{
    struct parser *parser = translator->parser;
    const struct token *token = parser->token;
    struct expression result;
    switch (token->kind) {
    case TOKEN_NUMBER:
        return number_literal(translator, false);
    case TOKEN_STRING:
        return string_literal(translator, VALUE_TEXT);
    case TOKEN_BYTES:
        result = string_literal(translator, VALUE_BLOB);
        result.literal = token;
        return result;
    case TOKEN_PARAMETER:
        parser->token++;
        if (!translator->parameters)
            return expression_of("NULL", KIND_NULL);
        return constant(translator, translator->parameters[token->length], true);
    case TOKEN_USER_VARIABLE:
    case TOKEN_SYSTEM_VARIABLE:
        if (!translator->variable)
            parser_syntax(parser);
        parser->token++;
        return expression_value(translator,
                                translator->variable(translator->context, token->text,
                                                     token->kind == TOKEN_SYSTEM_VARIABLE));
    case TOKEN_WORD:
        return word_operand(translator);
    case TOKEN_NAME:
        return column_reference(translator);
    default:
        if (token_is(token, "-") && token[1].kind == TOKEN_NUMBER) {
            parser->token++;
            return number_literal(translator, true);
        }
        expect(parser, "(");
        return parenthesized(translator);
    }
}
