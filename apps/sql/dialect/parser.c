/* SPDX-License-Identifier: Apache-2.0
 *
 * The parser's arena, errors, strings and token matching.
 */
#include "dialect/parser.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dialect/text.h"

#define BLOCK_BYTES      (16u << 10)
#define PULSES_PER_SHARE 256u

struct block {
    struct block *next;
    size_t used, bytes;
    max_align_t data[];
};

/* The reserved words that this grammar needs, and those that begin a construct which it refuses. */
const char reserved_words[] =
    "|ALL|AND|AS|ASC|BETWEEN|BINARY|BY|CASE|CHECK|COLLATE|CONSTRAINT|CROSS|DEFAULT|DESC|DISTINCT|"
    "DIV|ELSE|EXCEPT|EXISTS|FALSE|FOR|FORCE|FOREIGN|FROM|FULL|FULLTEXT|GROUP|HAVING|IGNORE|IN|"
    "INDEX|"
    "INNER|INTERSECT|INTERVAL|INTO|IS|JOIN|KEY|LATERAL|LEFT|LIKE|LIMIT|LOCK|MOD|NATURAL|NOT|NULL|"
    "ON|"
    "OR|ORDER|OUTER|OVER|PARTITION|PRIMARY|REGEXP|RIGHT|RLIKE|SELECT|SEPARATOR|SET|SPATIAL|"
    "STRAIGHT_JOIN|THEN|TRUE|UNION|UNIQUE|USE|USING|VALUES|WHEN|WHERE|WINDOW|WITH|XOR|";

void parser_init(struct parser *parser, size_t bytes_max)
{
    static const struct token end = {.text = "", .begin = "", .end = ""};
    parser->fault.code = 0;
    parser->token = &end;
    parser->parameter_count = parser->depth = parser->pulses = 0;
    parser->share = NULL;
    parser->reads_stored = false;
    parser->blocks = NULL;
    parser->bytes_left = bytes_max;
}

void parser_free(struct parser *parser)
{
    while (parser->blocks) {
        struct block *block = parser->blocks;
        parser->blocks = block->next;
        free(block);
    }
}

void parser_throw(struct parser *parser)
{
    longjmp(parser->escape, 1);
}

void parser_fail(struct parser *parser, int code, const char *pattern, ...)
{
    va_list arguments;
    va_start(arguments, pattern);
    vsnprintf(parser->fault.text, sizeof(parser->fault.text), pattern, arguments);
    va_end(arguments);
    parser->fault.code = code;
    parser_throw(parser);
}

void parser_syntax(struct parser *parser)
{
    const struct token *last = parser->token;
    while (last->kind != TOKEN_END && last->end - parser->token->begin < 60)
        last++;
    long length = last->end - parser->token->begin;
    parser_fail(parser, ER_SYNTAX, "Invalid or unsupported SQL syntax near '%.*s'",
                length < 60 ? (int)length : 60, parser->token->begin);
}

void parser_refuse(struct parser *parser, const char *what)
{
    parser_fail(parser, ER_UNSUPPORTED, "leat-sql does not support %s", what);
}

void parser_descend(struct parser *parser)
{
    if (++parser->depth > NESTING_MAX)
        parser_refuse(parser, "statements that are nested this deeply");
}

void parser_pulse(struct parser *parser)
{
    if (++parser->pulses % PULSES_PER_SHARE == 0 && parser->share)
        parser->share();
}

static void *allocate(struct parser *parser, size_t bytes)
{
    struct block *block = parser->blocks;
    bytes = (bytes + 7) & ~(size_t)7;
    if (!block || bytes > block->bytes - block->used) {
        size_t size = bytes > BLOCK_BYTES ? bytes : BLOCK_BYTES;
        if (size > parser->bytes_left)
            parser_fail(parser, ER_MEMORY, "The statement needs more than --statement-memory");
        parser->bytes_left -= size;
        block = memory_resize(NULL, sizeof(*block) + size);
        block->next = parser->blocks;
        block->used = 0;
        block->bytes = size;
        parser->blocks = block;
    }
    block->used += bytes;
    return (char *)block->data + block->used - bytes;
}

void *parser_allocate(struct parser *parser, size_t bytes)
{
    return memset(allocate(parser, bytes), 0, bytes);
}

struct parser_mark parser_mark(const struct parser *parser)
{
    return (struct parser_mark){parser->blocks, parser->blocks ? parser->blocks->used : 0};
}

void parser_rewind(struct parser *parser, struct parser_mark mark)
{
    while (parser->blocks != mark.block) {
        struct block *block = parser->blocks;
        parser->blocks = block->next;
        parser->bytes_left += block->bytes;
        free(block);
    }
    if (mark.block)
        mark.block->used = mark.used;
}

void *parser_grow(struct parser *parser, void *array, size_t count, size_t element_bytes)
{
    if (count > 0 && (count < 8 || (count & (count - 1))))
        return array;
    char *larger = allocate(parser, (count ? 2 * count : 8) * element_bytes);
    if (count)
        memcpy(larger, array, count * element_bytes);
    return larger;
}

char *parser_copy(struct parser *parser, const char *text, size_t length)
{
    char *copy = allocate(parser, length + 1);
    if (length)
        memcpy(copy, text, length);
    copy[length] = 0;
    return copy;
}

/* ---- strings ---- */

void string_add_bytes(struct parser *parser, struct string *string, const char *bytes,
                      size_t length)
{
    if (string->length + length >= string->capacity) {
        string->capacity = 2 * string->length + length + 48;
        char *larger = allocate(parser, string->capacity);
        if (string->length)
            memcpy(larger, string->text, string->length);
        string->text = larger;
    }
    if (length)
        memcpy(string->text + string->length, bytes, length);
    string->length += length;
    string->text[string->length] = 0;
}

/* Doubles every character of `special`, whose first one is the quote. */
static void add_quoted(struct parser *parser, struct string *string, const char *text,
                       const char *special)
{
    string_add_bytes(parser, string, special, 1);
    while (*text) {
        size_t plain = strcspn(text, special);
        string_add_bytes(parser, string, text, plain + (text[plain] != 0));
        text += plain;
        if (*text)
            string_add_bytes(parser, string, text++, 1);
    }
    string_add_bytes(parser, string, special, 1);
}

static void add_pattern(struct parser *parser, struct string *string, const char *pattern,
                        va_list arguments)
{
    for (;; pattern += 2) {
        const char *mark = strchrnul(pattern, '%');
        string_add_bytes(parser, string, pattern, (size_t)(mark - pattern));
        pattern = mark;
        if (!*pattern)
            return;
        if (pattern[1] == 'u') {
            char digits[10], *first = digits + sizeof(digits);
            unsigned number = va_arg(arguments, unsigned);
            do
                *--first = (char)('0' + number % 10);
            while (number /= 10);
            string_add_bytes(parser, string, first, (size_t)(digits + sizeof(digits) - first));
            continue;
        }
        const char *text = va_arg(arguments, const char *);
        if (pattern[1] == 's')
            string_add_bytes(parser, string, text, text ? strlen(text) : 0);
        else
            add_quoted(parser, string, text, pattern[1] == 'q' ? "`" : "'\\");
    }
}

void string_add(struct parser *parser, struct string *string, const char *pattern, ...)
{
    va_list arguments;
    va_start(arguments, pattern);
    add_pattern(parser, string, pattern, arguments);
    va_end(arguments);
}

void string_separate(struct parser *parser, struct string *string)
{
    string_add_bytes(parser, string, ", ", string->length ? 2 : 0);
}

const char *format(struct parser *parser, const char *pattern, ...)
{
    struct string string = {0};
    va_list arguments;
    va_start(arguments, pattern);
    add_pattern(parser, &string, pattern, arguments);
    va_end(arguments);
    return string.text;
}

/* ---- tokens ---- */

static char upper(char c)
{
    return c >= 'a' && c <= 'z' ? (char)(c - 32) : c;
}

/* Returns the token after the words, or NULL. */
static const struct token *match(const struct token *token, const char *words)
{
    for (;; words++) {
        if (token->kind != TOKEN_WORD && token->kind != TOKEN_SYMBOL)
            return NULL;
        for (const char *text = token++->text; *text; text++, words++)
            if (upper(*text) != *words)
                return NULL;
        if (*words != ' ')
            return *words ? NULL : token;
    }
}

bool token_is(const struct token *token, const char *words)
{
    return match(token, words) != NULL;
}

bool peek(const struct parser *parser, const char *words)
{
    return match(parser->token, words) != NULL;
}

const struct token *token_skip(const struct token *token)
{
    for (int depth = 0; token->kind != TOKEN_END; token++) {
        if (token->kind == TOKEN_SYMBOL)
            depth += (token->text[0] == '(') - (token->text[0] == ')');
        if (depth <= 0)
            return token + 1;
    }
    return token;
}

bool take(struct parser *parser, const char *words)
{
    const struct token *next = match(parser->token, words);
    if (next)
        parser->token = next;
    return next != NULL;
}

void expect(struct parser *parser, const char *words)
{
    if (!take(parser, words))
        parser_syntax(parser);
}

bool word_in(const char *word, const char *list)
{
    char first = upper(*word);
    for (const char *at = list; *at && (at = strchr(at + 1, first ? first : '|'));) {
        size_t length = 0;
        while (at[-1] == '|' && word[length] && word[length] != '|' &&
               upper(word[length]) == at[length])
            length++;
        if (at[-1] == '|' && !word[length] && at[length] == '|')
            return true;
    }
    return false;
}

bool peek_any(const struct parser *parser, const char *list)
{
    const struct token *token = parser->token;
    return (token->kind == TOKEN_WORD || token->kind == TOKEN_SYMBOL) && word_in(token->text, list);
}

const char *take_any(struct parser *parser, const char *list)
{
    return peek_any(parser, list) ? parser->token++->text : NULL;
}

bool token_is_name(const struct token *token)
{
    return token->kind == TOKEN_NAME ||
           (token->kind == TOKEN_WORD && !word_in(token->text, reserved_words));
}

const char *expect_label(struct parser *parser)
{
    const struct token *token = parser->token;
    size_t count;
    if ((token->kind != TOKEN_WORD && token->kind != TOKEN_NAME && token->kind != TOKEN_STRING) ||
        strlen(token->text) != token->length || !text_count(token->text, token->length, &count))
        parser_syntax(parser);
    return parser->token++->text;
}

const char *expect_name(struct parser *parser)
{
    size_t count = 0;
    if (!token_is_name(parser->token) || parser->token->length == 0)
        parser_syntax(parser);
    const char *name = expect_label(parser);
    if (text_count(name, strlen(name), &count) && count > NAME_LENGTH_MAX)
        parser_fail(parser, ER_LONG_NAME, "Identifier name '%.100s' is too long", name);
    return name;
}

uint64_t expect_number(struct parser *parser, uint64_t max)
{
    char *end;
    uint64_t number = strtoull(parser->token->text, &end, 10);
    if (parser->token->kind != TOKEN_NUMBER || *end || number > max)
        parser_syntax(parser);
    parser->token++;
    return number;
}

void expect_end(struct parser *parser)
{
    if (parser->token->kind != TOKEN_END)
        parser_syntax(parser);
}

const char *expect_qualified(struct parser *parser, const char **ret_database)
{
    const char *name = expect_name(parser);
    *ret_database = take(parser, ".") ? name : NULL;
    return *ret_database ? expect_name(parser) : name;
}

const char *parser_source(struct parser *parser, const struct token *first)
{
    struct string source = {0};
    string_add(parser, &source, "");
    for (const struct token *token = first; token < parser->token; token++) {
        if (token > first && token->begin != token[-1].end)
            string_add(parser, &source, " ");
        if (memchr(token->begin, 0, (size_t)(token->end - token->begin)))
            string_add(parser, &source, "\\0"); /* not valid SQL, so it cannot be stored */
        else
            string_add_bytes(parser, &source, token->begin, (size_t)(token->end - token->begin));
    }
    return source.text;
}

const char *expect_enclosed(struct parser *parser)
{
    expect(parser, "(");
    const struct token *first = parser->token;
    for (int depth = 0; depth > 0 || !peek(parser, ")"); parser->token++) {
        if (parser->token->kind == TOKEN_END || parser->token->kind == TOKEN_PARAMETER)
            parser_syntax(parser);
        depth += peek(parser, "(") - peek(parser, ")");
    }
    const char *source = parser_source(parser, first);
    parser->token++;
    return source;
}

bool has_words(const struct token *token, const char *words)
{
    while (token->kind != TOKEN_END && !token_is(token, words))
        token++;
    return token->kind != TOKEN_END;
}
