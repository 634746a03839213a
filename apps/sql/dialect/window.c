/* SPDX-License-Identifier: Apache-2.0
 *
 * OVER and the WINDOW clause. A named window is written out at each use, because the translation of
 * its order depends on the frame that the use adds.
 */
#include <string.h>

#include "dialect/select.h"

#define WINDOWS_MAX 127u /* as in MySQL */

/* The first token of each clause, or NULL. */
struct window {
    const struct token *partition, *order, *frame;
};

/* Parses the parentheses of a window, without translating them. */
static struct window find_clauses(struct parser *parser, const char **ret_base)
{
    expect(parser, "(");
    *ret_base = token_is_name(parser->token) && !peek_any(parser, "|ROWS|RANGE|")
                    ? expect_name(parser)
                    : NULL;
    if (!peek_any(parser, "|PARTITION|ORDER|ROWS|RANGE|)|"))
        parser_syntax(parser);
    struct window window = {.partition = peek(parser, "PARTITION") ? parser->token : NULL};
    for (; !take(parser, ")"); parser->token = token_skip(parser->token)) {
        const struct token *token = parser->token;
        if (token->kind == TOKEN_END || (peek(parser, "ORDER BY") && window.order))
            parser_syntax(parser);
        if (peek(parser, "ORDER BY"))
            window.order = token;
        else if (!window.frame && peek_any(parser, "|ROWS|RANGE|") &&
                 (token[1].kind == TOKEN_NUMBER ||
                  word_in(token[1].text, "|BETWEEN|UNBOUNDED|CURRENT|") ||
                  (!window.partition && !window.order)))
            window.frame = token;
    }
    return window;
}

/* The token of the name in the present WINDOW clause. */
static const struct token *find_definition(struct translator *translator, const char *name)
{
    const struct scope *scope = translator->scope;
    for (unsigned i = 0; scope && i < scope->window_count; i++)
        if (strcasecmp(scope->windows[i]->text, name) == 0)
            return scope->windows[i];
    parser_fail(translator->parser, ER_UNKNOWN_WINDOW, "Window name '%s' is not defined.", name);
}

/* Parses a name or a definition, and adds the clauses that it inherits. */
static struct window resolve(struct translator *translator, unsigned depth)
{
    struct parser *parser = translator->parser;
    bool is_name = !peek(parser, "(");
    const char *name = is_name ? expect_name(parser) : NULL;
    struct window own = is_name ? (struct window){0} : find_clauses(parser, &name);
    if (!name)
        return own;
    if (depth > WINDOWS_MAX)
        parser_fail(parser, ER_WINDOW_CYCLE, "Window '%s' is defined by itself.", name);
    const struct token *end = parser->token;
    parser->token = find_definition(translator, name) + 2;
    struct window base = resolve(translator, depth + 1);
    parser->token = end;
    if (is_name)
        return base;
    if (own.partition)
        parser_fail(parser, ER_WINDOW_PARTITION, "PARTITION BY cannot be added to window '%s'.",
                    name);
    if (base.frame)
        parser_fail(parser, ER_WINDOW_FRAME, "Window '%s' has a frame, so it cannot be extended.",
                    name);
    if (own.order && base.order)
        parser_fail(parser, ER_WINDOW_ORDER, "Window '%s' already has ORDER BY.", name);
    return (struct window){base.partition, own.order ? own.order : base.order, own.frame};
}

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
    struct window window = resolve(translator, 0);
    const struct token *end = parser->token;
    const char *exponent = "";
    const char *partition = window.partition ? print_partition(translator, window) : "";
    const char *order = window.order ? print_order(translator, window, &exponent) : "";
    const char *frame = window.frame ? print_frame(parser, window, exponent) : "";
    parser->token = end;
    return format(parser, " OVER (%s%s%s)", partition, order, frame);
}

const char *translate_window(struct translator *translator)
{
    return take(translator->parser, "OVER") ? print_window(translator) : "";
}

void windows_declare(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct scope *scope = translator->scope;
    const struct token *list = parser->token, *clause = select_find(list, "WINDOW");
    if (!clause)
        return;
    scope->windows = parser_allocate(parser, WINDOWS_MAX * sizeof(const struct token *));
    parser->token = clause + 1;
    do {
        const struct token *name = parser->token;
        if (scope->window_count == WINDOWS_MAX)
            parser_refuse(parser, "more than 127 named windows");
        scope->windows[scope->window_count++] = name;
        if (find_definition(translator, expect_name(parser)) != name)
            parser_fail(parser, ER_SAME_WINDOW, "Window '%s' is defined twice.", name->text);
        expect(parser, "AS (");
        parser->token = token_skip(parser->token - 1);
    } while (take(parser, ","));
    parser->token = list;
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
