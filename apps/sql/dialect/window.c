/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds the clauses of a window, also through the names of the WINDOW clause. calls.c writes a
 * named window out at each use, because the translation of its order depends on the frame that the
 * use adds.
 */
#include <string.h>

#include "dialect/select.h"

#define WINDOWS_MAX 127u /* as in MySQL */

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

struct window window_parse(struct translator *translator)
{
    return resolve(translator, 0);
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
