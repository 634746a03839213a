/* SPDX-License-Identifier: Apache-2.0
 *
 * The tokens of one MySQL statement, and the tools for parsing them. An error does not return: it
 * fills the fault and jumps to `escape`. Memory therefore comes from the parser's arena, and lives
 * until parser_free.
 */
#ifndef SQL_PARSER_H
#define SQL_PARSER_H

#include <setjmp.h>

#include "common/buffer.h"
#include "common/errors.h"

#define SERVER_VERSION        "8.4.0"
#define SERVER_VERSION_NUMBER 80400
#define NAME_LENGTH_MAX       64u
#define NESTING_MAX           100u
#define CONCAT_SYMBOL         "|+|" /* the token of || under PIPES_AS_CONCAT; no source has it */

enum token_kind {
    TOKEN_END,
    TOKEN_WORD,
    TOKEN_SYMBOL,
    TOKEN_NAME, /* in backticks */
    TOKEN_STRING,
    TOKEN_NUMBER,
    TOKEN_BYTES, /* a hexadecimal or bit literal */
    TOKEN_PARAMETER,
    TOKEN_USER_VARIABLE,
    TOKEN_SYSTEM_VARIABLE,
};

struct token {
    enum token_kind kind;
    uint32_t length;         /* of `text`; of a parameter: its index */
    const char *text;        /* without quotes and escapes; ends in a zero */
    const char *begin, *end; /* in the source */
};

struct parser {
    jmp_buf escape;
    struct fault fault;
    const struct token *token; /* the next one; the last is TOKEN_END */
    unsigned parameter_count;
    unsigned depth;
    bool reads_stored; /* the tokens are those of a stored definition */
    struct block *blocks;
    size_t bytes_left;
    void (*share)(void); /* lets other work run during a long statement; may be NULL */
    unsigned pulses;
};

/* A string that grows in the arena. All zeros is empty. */
struct string {
    char *text;
    size_t length, capacity;
};

/* Between bars, as word_in takes them. */
extern const char reserved_words[];

void parser_init(struct parser *parser, size_t bytes_max);
void parser_free(struct parser *parser);
/* Makes the tokens up to the first semicolon the parser's. Returns the bytes used. */
size_t parser_scan(struct parser *parser, const char *text, size_t length);
/* The same for a client's text. `concatenates`: || does, as with PIPES_AS_CONCAT. */
size_t parser_scan_in_mode(struct parser *parser, const char *text, size_t length,
                           bool concatenates);

_Noreturn void parser_fail(struct parser *parser, int code, const char *format, ...) PRINTF(3);
/* Jumps with the fault as it is. */
_Noreturn void parser_throw(struct parser *parser);
_Noreturn void parser_syntax(struct parser *parser);
_Noreturn void parser_refuse(struct parser *parser, const char *what);
/* Bounds recursion. The caller lowers `depth` afterwards. */
void parser_descend(struct parser *parser);
/* Counts a small piece of work, and calls `share` now and then. */
void parser_pulse(struct parser *parser);

void *parser_allocate(struct parser *parser, size_t bytes); /* zeroed */
/* parser_rewind frees what was allocated since the mark. */
struct parser_mark {
    struct block *block;
    size_t used;
};
struct parser_mark parser_mark(const struct parser *parser);
void parser_rewind(struct parser *parser, struct parser_mark mark);
/* Returns an array with room for one more than `count` elements. */
void *parser_grow(struct parser *parser, void *array, size_t count, size_t element_bytes);
#define PARSER_APPEND(parser, array, count)                                                        \
    ((array) = parser_grow(parser, array, count, sizeof(*(array))), &(array)[(count)++])
char *parser_copy(struct parser *parser, const char *text, size_t length);

/* Formats know %s, %u, %q (an identifier in backticks) and %L (a string literal for MySQL). */
const char *format(struct parser *parser, const char *pattern, ...);
void string_add(struct parser *parser, struct string *string, const char *pattern, ...);
void string_add_bytes(struct parser *parser, struct string *string, const char *bytes,
                      size_t length);
/* Adds ", " unless the string is empty. */
void string_separate(struct parser *parser, struct string *string);

/* `words` are keywords and symbols, separated by spaces. */
bool token_is(const struct token *token, const char *words);
bool peek(const struct parser *parser, const char *words);
/* Whether the words come anywhere from the token on. */
bool has_words(const struct token *token, const char *words);
/* The next token. That of an opening parenthesis follows the closing one, or is the end. */
const struct token *token_skip(const struct token *token);
bool take(struct parser *parser, const char *words);
void expect(struct parser *parser, const char *words);
/* `list` is words between bars: "|ASC|DESC|". */
bool word_in(const char *word, const char *list);
bool peek_any(const struct parser *parser, const char *list);
/* Returns the word, or NULL. */
const char *take_any(struct parser *parser, const char *list);
bool token_is_name(const struct token *token);
const char *expect_name(struct parser *parser);
/* Any word, name or string. */
const char *expect_label(struct parser *parser);
uint64_t expect_number(struct parser *parser, uint64_t max);
void expect_end(struct parser *parser);
/* Skips tokens in parentheses, and returns the source between these. */
const char *expect_enclosed(struct parser *parser);
/* [database.]name. *ret_database is NULL without one. */
const char *expect_qualified(struct parser *parser, const char **ret_database);
/* The source of the tokens from `first` to before the next one, without comments. */
const char *parser_source(struct parser *parser, const struct token *first);

#endif
