/* SPDX-License-Identifier: Apache-2.0
 *
 * Splits MySQL text into tokens. The contents of a comment that begins with "!" are tokens too,
 * unless it names a later version than SERVER_VERSION_NUMBER.
 */
#include <ctype.h>
#include <string.h>

#include "dialect/parser.h"

#define PARAMETERS_MAX 65535u

struct lexer {
    struct parser *parser;
    const char *at, *end;
    bool is_in_comment;
};

static _Noreturn void fail(struct lexer *lexer, const char *what)
{
    long left = lexer->end - lexer->at;
    parser_fail(lexer->parser, ER_SYNTAX, "SQL syntax error: %s near '%.*s'", what,
                left < 60 ? (int)left : 60, lexer->at);
}

/* The byte at a distance, or 0 beyond the end. */
static int ahead(const struct lexer *lexer, size_t distance)
{
    return distance < (size_t)(lexer->end - lexer->at) ? (uint8_t)lexer->at[distance] : 0;
}

static bool is_word_byte(int c)
{
    return isalnum(c) || c == '_' || c == '$' || c >= 0x80;
}

static void skip_comment(struct lexer *lexer)
{
    if (ahead(lexer, 2) == '!' && !lexer->is_in_comment) {
        unsigned version = 0, digits = 0;
        for (; digits < 6 && isdigit(ahead(lexer, 3 + digits)); digits++)
            version = version * 10 + (unsigned)ahead(lexer, 3 + digits) - '0';
        if (digits < 5 || version <= SERVER_VERSION_NUMBER) {
            lexer->at += 3 + (digits < 5 ? 0 : digits);
            lexer->is_in_comment = true;
            return;
        }
    }
    const char *close = memmem(lexer->at + 2, (size_t)(lexer->end - lexer->at - 2), "*/", 2);
    if (!close)
        fail(lexer, "a comment does not end");
    lexer->at = close + 2;
}

static void skip_space(struct lexer *lexer)
{
    for (;;) {
        int c = ahead(lexer, 0), next = ahead(lexer, 1);
        if (isspace(c)) {
            lexer->at++;
        } else if (c == '#' || (c == '-' && next == '-' && ahead(lexer, 2) <= ' ')) {
            while (lexer->at < lexer->end && *lexer->at != '\n')
                lexer->at++;
        } else if (c == '/' && next == '*') {
            skip_comment(lexer);
        } else if (c == '*' && next == '/' && lexer->is_in_comment) {
            lexer->at += 2;
            lexer->is_in_comment = false;
        } else {
            return;
        }
    }
}

static void set_text(struct lexer *lexer, struct token *token, enum token_kind kind, size_t length)
{
    token->kind = kind;
    token->text = parser_copy(lexer->parser, lexer->at, length);
    token->length = (uint32_t)length;
    lexer->at += length;
}

static void scan_quoted(struct lexer *lexer, struct token *token, enum token_kind kind)
{
    static const char escapes[] = "0bnrtZ", meanings[] = "\0\b\n\r\t\032";
    char quote = *lexer->at;
    bool has_escapes = quote != '`';
    size_t length = 1, left = (size_t)(lexer->end - lexer->at);
    for (;; length++) {
        if (length >= left)
            fail(lexer, "a quote does not end");
        char c = lexer->at[length];
        if ((c == '\\' && has_escapes) || (c == quote && ahead(lexer, length + 1) == quote))
            length++;
        else if (c == quote)
            break;
    }
    char *text = parser_copy(lexer->parser, lexer->at + 1, length - 1), *to = text;
    for (const char *from = text, *end = text + length - 1; from < end; from++) {
        if (*from == quote) {
            *to++ = *++from;
        } else if (*from != '\\' || !has_escapes) {
            *to++ = *from;
        } else if (*++from == '%' || *from == '_') {
            *to++ = '\\';
            *to++ = *from;
        } else {
            const char *escape = *from ? strchr(escapes, *from) : NULL;
            *to++ = escape ? meanings[escape - escapes] : *from;
        }
    }
    *to = 0;
    token->kind = kind;
    token->text = text;
    token->length = (uint32_t)(to - text);
    lexer->at += length + 1;
}

/* x'1f', 0x1f, b'101' and 0b101. Returns false if the text is none of them. */
static bool scan_bytes(struct lexer *lexer, struct token *token)
{
    bool is_quoted = ahead(lexer, 1) == '\'';
    int base = is_quoted ? tolower(ahead(lexer, 0)) : ahead(lexer, 0) == '0' ? ahead(lexer, 1) : 0;
    if (base != 'x' && base != 'b')
        return false;
    size_t count = 0, bits = base == 'x' ? 4 : 1;
    while (base == 'x' ? isxdigit(ahead(lexer, 2 + count)) : (ahead(lexer, 2 + count) | 1) == '1')
        count++;
    if (is_quoted && (ahead(lexer, 2 + count) != '\'' || (base == 'x' && count % 2)))
        fail(lexer, "an invalid literal");
    if (!is_quoted && (count == 0 || is_word_byte(ahead(lexer, 2 + count))))
        return false;
    size_t length = (count * bits + 7) / 8;
    uint8_t *bytes = parser_allocate(lexer->parser, length + 1);
    for (size_t i = 0; i < count; i++) {
        int c = tolower(ahead(lexer, 1 + count - i));
        bytes[length - 1 - i * bits / 8] |= (isdigit(c) ? c - '0' : c - 'a' + 10) << i * bits % 8;
    }
    token->kind = TOKEN_BYTES;
    token->text = (const char *)bytes;
    token->length = (uint32_t)length;
    lexer->at += 2 + count + is_quoted;
    return true;
}

static size_t span(const struct lexer *lexer, size_t length, bool digits_only)
{
    while (digits_only ? isdigit(ahead(lexer, length)) : is_word_byte(ahead(lexer, length)))
        length++;
    return length;
}

static void scan_number(struct lexer *lexer, struct token *token)
{
    size_t length = span(lexer, 0, true), whole = length;
    if (ahead(lexer, length) == '.')
        length = span(lexer, length + 1, true);
    if (tolower(ahead(lexer, length)) == 'e') {
        size_t digits =
            length + 1 + (ahead(lexer, length + 1) == '-' || ahead(lexer, length + 1) == '+');
        if (isdigit(ahead(lexer, digits)))
            length = span(lexer, digits, true);
    }
    if (length == whole && is_word_byte(ahead(lexer, length)))
        set_text(lexer, token, TOKEN_WORD, span(lexer, length, false));
    else
        set_text(lexer, token, TOKEN_NUMBER, length);
}

static void scan_variable(struct lexer *lexer, struct token *token)
{
    enum token_kind kind = ahead(lexer, 1) == '@' ? TOKEN_SYSTEM_VARIABLE : TOKEN_USER_VARIABLE;
    lexer->at += kind == TOKEN_SYSTEM_VARIABLE ? 2 : 1;
    int c = ahead(lexer, 0);
    size_t length = 0;
    while (is_word_byte(ahead(lexer, length)) || ahead(lexer, length) == '.')
        length++;
    if (c == '`' || c == '\'' || c == '"')
        scan_quoted(lexer, token, kind);
    else if (length > 0)
        set_text(lexer, token, kind, length);
    else
        fail(lexer, "a variable has no name");
}

static void scan_symbol(struct lexer *lexer, struct token *token)
{
    static const char *const symbols[] = {
        ",",  "(", ")", "=", "<=>", "<=", ">=", "<>", "!=", "<<", ">>", "||", "&&", ":=", "->>",
        "->", "<", ">", "+", "-",   "*",  "/",  "%",  ".",  "&",  "|",  "^",  "~",  "!"};
    for (size_t i = 0; i < COUNT_OF(symbols); i++) {
        size_t length = 0;
        while (symbols[i][length] && symbols[i][length] == ahead(lexer, length))
            length++;
        if (symbols[i][length] == 0) {
            token->kind = TOKEN_SYMBOL;
            token->text = symbols[i];
            token->length = (uint32_t)length;
            lexer->at += length;
            return;
        }
    }
    fail(lexer, "an unexpected character");
}

static void scan_token(struct lexer *lexer, struct token *token)
{
    int c = ahead(lexer, 0);
    if (c == '\'' || c == '"' || c == '`') {
        scan_quoted(lexer, token, c == '`' ? TOKEN_NAME : TOKEN_STRING);
    } else if (tolower(c) == 'n' && ahead(lexer, 1) == '\'') {
        lexer->at++;
        scan_quoted(lexer, token, TOKEN_STRING);
    } else if (scan_bytes(lexer, token)) {
        return;
    } else if (isdigit(c) || (c == '.' && isdigit(ahead(lexer, 1)))) {
        scan_number(lexer, token);
    } else if (is_word_byte(c)) {
        set_text(lexer, token, TOKEN_WORD, span(lexer, 0, false));
    } else if (c == '@') {
        scan_variable(lexer, token);
    } else if (c == '?') {
        if (lexer->parser->parameter_count == PARAMETERS_MAX)
            fail(lexer, "too many parameters");
        set_text(lexer, token, TOKEN_PARAMETER, 1);
        token->length = lexer->parser->parameter_count++;
    } else {
        scan_symbol(lexer, token);
    }
}

size_t parser_scan(struct parser *parser, const char *text, size_t length)
{
    return parser_scan_in_mode(parser, text, length, false);
}

size_t parser_scan_in_mode(struct parser *parser, const char *text, size_t length,
                           bool concatenates)
{
    struct lexer lexer = {parser, text, text + length, false};
    struct token *tokens = NULL;
    size_t count = 0;
    for (;;) {
        skip_space(&lexer);
        parser_pulse(parser);
        struct token *token = PARSER_APPEND(parser, tokens, count);
        *token = (struct token){.text = "", .begin = lexer.at, .end = lexer.at};
        if (lexer.at == lexer.end || *lexer.at == ';')
            break;
        scan_token(&lexer, token);
        token->end = lexer.at;
        if (concatenates && token_is(token, "||"))
            token->text = CONCAT_SYMBOL;
    }
    if (lexer.is_in_comment)
        fail(&lexer, "a comment does not end");
    while (ahead(&lexer, 0) == ';') {
        lexer.at++;
        while (isspace(ahead(&lexer, 0)))
            lexer.at++;
    }
    /* Comments after the last statement are not another statement. */
    struct lexer rest = lexer;
    skip_space(&rest);
    parser->token = tokens;
    return rest.at == rest.end ? length : (size_t)(lexer.at - text);
}
