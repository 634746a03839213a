/* SPDX-License-Identifier: Apache-2.0
 *
 * Comments, defaults and expressions as MySQL shows them. A stored definition has them as they were
 * written.
 */
#include <string.h>

#include "dialect/translate.h"

static const char *quoted(struct parser *parser, struct value text)
{
    static const char special[] = "'\\\n\r"; /* and its final zero */
    static const char *const escapes[] = {"''", "\\\\", "\\n", "\\r", "\\0"};
    struct string shown = {0};
    for (size_t i = 0; i < text.length; i++) {
        const char *found = strchr(special, text.bytes[i]);
        string_add_bytes(parser, &shown, found ? escapes[found - special] : text.bytes + i,
                         found ? 2 : 1);
    }
    return format(parser, "'%s'", shown.text);
}

const char *show_string(struct parser *parser, const char *text)
{
    return quoted(parser, value_text(text));
}

/* Whether the tokens are one word, one call, or in one pair of parentheses. */
static bool is_single(const struct token *token)
{
    token += token->kind != TOKEN_SYMBOL && token->kind != TOKEN_END;
    for (int depth = 0; token->kind != TOKEN_END && (depth > 0 || token_is(token, "(")); token++)
        depth += token_is(token, "(") - token_is(token, ")");
    return token->kind == TOKEN_END;
}

/* In `INTERVAL 1 DAY`, `AS DATE` and the like, a word that also names a column is none. */
static bool is_keyword(const struct token *first, const struct token *token)
{
    if (token_is(token + 1, "(") || token[1].kind == TOKEN_STRING)
        return true;
    if (token - first >= 2 && word_in(token[-2].text, "|EXTRACT|TIMESTAMPADD|TIMESTAMPDIFF|"))
        return true;
    return token > first && (token[-1].kind > TOKEN_SYMBOL || token_is_name(token - 1) ||
                             word_in(token[-1].text, "|)|AS|NULL|TRUE|FALSE|"));
}

/* MySQL quotes every column, and tools rely on that to find them. */
const char *show_expression(struct parser *parser, const struct table *table, const char *text)
{
    const struct token *saved = parser->token;
    struct string shown = {0};
    const char *done = text;
    parser_scan(parser, text, strlen(text));
    const struct token *first = parser->token;
    for (const struct token *token = first; token->kind != TOKEN_END; token++) {
        bool is_column =
            token_is_name(token) && table_column(table, token->text) && !is_keyword(first, token);
        if (!is_column && token->kind != TOKEN_STRING)
            continue;
        string_add_bytes(parser, &shown, done, (size_t)(token->begin - done));
        string_add(parser, &shown, is_column ? "%q" : "%s",
                   is_column ? token->text
                             : quoted(parser, value_bytes(VALUE_TEXT, token->text, token->length)));
        done = token->end;
    }
    parser->token = saved;
    return format(parser, is_single(first) ? "%s%s" : "(%s%s)", shown.text, done);
}

/* The literal after DEFAULT for type_convert, or VALUE_NULL if it needs more than that. */
static struct value default_literal(struct parser *parser, const struct column *column)
{
    struct translator translator = {.parser = parser};
    const struct token *saved = parser->token;
    struct expression literal = {0};
    char room[SCALAR_TEXT_BYTES];
    parser_scan(parser, column->fallback, strlen(column->fallback));
    take(parser, "+");
    if (peek_any(parser, "|TRUE|FALSE|"))
        literal = expression_inline(parser, value_integer(peek(parser, "TRUE")));
    else
        expression_literal(&translator, &literal);
    parser->token = saved;
    if (!literal.constant)
        return value_text(NULL);
    struct value value = *literal.constant;
    if (literal.type.kind == KIND_BLOB) {
        bool is_bytes = column->type.kind == KIND_BLOB || type_is(&column->type, FIELD_BIT);
        value.type = is_bytes ? VALUE_TEXT : VALUE_NULL;
    } else if (!kind_is_number(column->type.kind) && column->type.kind != KIND_ENUM) {
        value = type_format(&literal.type, &value, room);
        value.bytes = parser_copy(parser, value.bytes, value.length);
    }
    return value;
}

static const char *show_bytes(struct parser *parser, struct value bytes, bool as_bits)
{
    unsigned width = as_bits ? 1 : 4;
    struct string digits = {0};
    for (size_t bit = 0; bit < 8 * bytes.length; bit += width) {
        unsigned digit =
            (uint8_t)bytes.bytes[bit / 8] >> (8 - width - bit % 8) & ((1u << width) - 1);
        if (!as_bits || digit || digits.length || bit + 1 == 8 * bytes.length)
            string_add_bytes(parser, &digits, &"0123456789ABCDEF"[digit], 1);
    }
    return format(parser, as_bits ? "b'%s'" : "0x%s", digits.text);
}

const char *show_default(struct parser *parser, const struct column *column, bool is_quoted)
{
    const struct type *type = &column->type;
    const char *text = column->fallback;
    if (text[0] == '(')
        return is_quoted ? text : parser_copy(parser, text + 1, strlen(text) - 2);
    char converted[SCALAR_TEXT_BYTES], room[SCALAR_TEXT_BYTES];
    struct value value = default_literal(parser, column);
    size_t count;
    if (value.type == VALUE_NULL || (!(kind_is_date(type->kind) && date_is_zero(&value)) &&
                                     type_convert_in(type, &value, converted)))
        return text;
    value = type_format(type, &value, room);
    if (type_is(type, FIELD_BIT) ||
        (type->kind == KIND_BLOB && value.length &&
         (!is_quoted || !text_count(value.bytes, value.length, &count))))
        return show_bytes(parser, value, type_is(type, FIELD_BIT));
    if (!is_quoted)
        return parser_copy(parser, value.bytes, value.length);
    return format(parser, type_is(type, FIELD_BLOB) ? "(%s)" : "%s", quoted(parser, value));
}
