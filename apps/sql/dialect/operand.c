/* SPDX-License-Identifier: Apache-2.0
 *
 * Parses the operands of expressions: literals, variables, columns, CASE and subqueries.
 */
#include "dialect/translate.h"

static struct expression case_expression(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct branch *branches = NULL;
    unsigned count = 0;
    struct expression subject = {0};
    if (!peek(parser, "WHEN"))
        subject = translate_expression(translator);
    for (bool is_last = false; !is_last && (count == 0 || !peek(parser, "END"));) {
        struct branch branch = {0};
        is_last = count > 0 && take(parser, "ELSE");
        if (!is_last) {
            expect(parser, "WHEN");
            branch.test = translate_expression(translator);
            expect(parser, "THEN");
        }
        branch.result = translate_expression(translator);
        *PARSER_APPEND(parser, branches, count) = branch;
    }
    expect(parser, "END");
    return expression_case(translator, subject.sql ? &subject : NULL, branches, count);
}

static struct expression row_of(struct parser *parser, const struct expression *items,
                                unsigned count)
{
    struct string sql = {0};
    for (unsigned i = 0; i < count; i++)
        string_add(parser, &sql, i ? ", %s" : "(%s", items[i].sql);
    string_add(parser, &sql, ")");
    return (struct expression){sql.text, .type.kind = KIND_ROW, .items = items,
                               .item_count = count};
}

static struct expression scalar_subquery(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct table result;
    const char *query = translate_query(translator, &result);
    struct expression *items = parser_allocate(parser, result.column_count * sizeof(*items));
    for (unsigned i = 0; i < result.column_count; i++) {
        if (table_column(&result, result.columns[i].name) != &result.columns[i])
            parser_refuse(parser, "two columns of the same name here");
        if (i == 1)
            refuse_volatile(translator, query);
        /* SQLite would take the first of several rows. */
        items[i] = (struct expression){format(parser, "(SELECT leat_single(%q) FROM (%s))",
                                              result_name(parser, result.columns[i].name), query),
                                       .type = result.columns[i].type};
    }
    return result.column_count == 1 ? items[0] : row_of(parser, items, result.column_count);
}

static struct expression parenthesized(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct expression first =
        peek_whole_query(parser) ? scalar_subquery(translator) : translate_expression(translator);
    if (peek(parser, ",")) {
        struct expression *items = NULL;
        unsigned count = 0;
        *PARSER_APPEND(parser, items, count) = first;
        while (take(parser, ",")) {
            struct expression item = translate_expression(translator);
            *PARSER_APPEND(parser, items, count) = item;
        }
        first = row_of(parser, items, count);
    }
    expect(parser, ")");
    return first;
}

static struct expression word_operand(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct expression result;
    if (take(parser, "NULL"))
        return expression_of("NULL", KIND_NULL);
    if (take(parser, "TRUE") || take(parser, "FALSE")) {
        result = expression_inline(parser, value_integer(token_is(parser->token - 1, "TRUE")));
        result.is_condition = true;
        return result;
    }
    if (take(parser, "CASE"))
        return case_expression(translator);
    if (take(parser, "ROW ("))
        return parenthesized(translator);
    if (take(parser, "EXISTS (")) {
        struct table unused;
        const char *query = translate_query(translator, &unused);
        expect(parser, ")");
        return expression_condition(format(parser, "(EXISTS (%s))", query));
    }
    if (parser->token[1].kind == TOKEN_STRING && peek_any(parser, "|DATE|TIME|TIMESTAMP|")) {
        enum kind kind = type_name_find(parser->token++->text)->kind;
        return as_temporal(translator, expression_primary(translator), kind);
    }
    return expression_call(translator, &result) ? result : expression_name(translator);
}

struct expression expression_primary(struct translator *translator)
{
    struct parser *parser = translator->parser;
    const struct token *token = parser->token;
    struct expression result;
    if (expression_literal(translator, &result))
        return result;
    switch (token->kind) {
    case TOKEN_PARAMETER:
        parser->token++;
        if (!translator->parameters)
            return expression_of("NULL", KIND_NULL);
        return expression_untyped(translator, translator->parameters[token->length]);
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
        return expression_name(translator);
    default:
        expect(parser, "(");
        return parenthesized(translator);
    }
}
