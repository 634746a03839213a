/* SPDX-License-Identifier: Apache-2.0
 *
 * Index hints, and the optimizer hints in the comment after a statement's keyword. SQLite can be
 * told to use one index, or none. To leave it a choice, the columns of the other indexes are
 * hidden.
 */
#include <stdlib.h>
#include <string.h>

#include "dialect/translate.h"

/* Those that change a result or a wait. The others size buffers that leat-sql does not have. */
#define MEANINGFUL_VARIABLES                                                                       \
    "|AUTO_INCREMENT_INCREMENT|AUTO_INCREMENT_OFFSET|DIV_PRECISION_INCREMENT|FOREIGN_KEY_CHECKS|"  \
    "LOCK_WAIT_TIMEOUT|MAX_JOIN_SIZE|SQL_AUTO_IS_NULL|SQL_MODE|SQL_SAFE_UPDATES|SQL_SELECT_LIMIT|" \
    "TIME_ZONE|TIMESTAMP|"

/* ---- comments ---- */

/* As in MySQL, a comment that cannot be read has no hints. */
static const struct token *scan_comment(struct parser *parser, const char *text, size_t length)
{
    const struct token *saved = parser->token;
    unsigned parameter_count = parser->parameter_count;
    jmp_buf outer;
    memcpy(outer, parser->escape, sizeof(outer));
    if (setjmp(parser->escape) == 0)
        parser_scan(parser, text, length);
    memcpy(parser->escape, outer, sizeof(outer));
    const struct token *hints = parser->token == saved ? NULL : parser->token;
    parser->token = saved;
    parser->parameter_count = parameter_count;
    parser->fault.code = 0;
    return hints;
}

const struct token *hints_after(struct parser *parser, const struct token *keyword)
{
    if (keyword->kind == TOKEN_END || keyword[1].begin - keyword->end < 5)
        return NULL;
    const char *at = keyword->end, *end = keyword[1].begin;
    while (at < end && (uint8_t)*at <= ' ')
        at++;
    if (end - at < 5 || memcmp(at, "/*+", 3) != 0)
        return NULL;
    at += 3;
    end = memmem(at, (size_t)(end - at), "*/", 2);
    return end ? scan_comment(parser, at, (size_t)(end - at)) : NULL;
}

uint32_t hints_time_limit(struct parser *parser, const struct token *keyword)
{
    unsigned long long limit_ms = 0;
    for (const struct token *hint = hints_after(parser, keyword); hint && hint->kind != TOKEN_END;
         hint++) {
        if (token_is(hint, "SET_VAR (") && word_in(hint[2].text, MEANINGFUL_VARIABLES))
            parser_refuse(parser, format(parser, "SET_VAR for %s; use SET", hint[2].text));
        if (!limit_ms &&
            (token_is(hint, "MAX_EXECUTION_TIME (") || token_is(hint, "MAX_EXECUTION_TIME =")))
            limit_ms = strtoull(hint[2].text, NULL, 10);
    }
    return limit_ms < UINT32_MAX ? (uint32_t)limit_ms : UINT32_MAX;
}

/* ---- indexes ---- */

enum mark { MARK_USED = 1, MARK_IGNORED = 2 };

struct choice {
    const struct table *table;
    uint8_t *marks; /* for each key */
    unsigned kinds; /* of the hints that were given */
};

static bool is_index(const struct key *key)
{
    return key->kind <= KEY_PLAIN;
}

/* A name may be shortened while it is unambiguous. Returns false if there is no such index. */
static bool mark_index(struct choice *choice, const char *name, enum mark mark)
{
    const struct table *table = choice->table;
    unsigned found = 0, count = 0;
    for (unsigned i = 0; i < table->key_count; i++) {
        const struct key *key = &table->keys[i];
        if (!is_index(key))
            continue;
        if (strcasecmp(key->name, name) == 0) {
            choice->marks[i] |= mark;
            return true;
        }
        if (strncasecmp(key->name, name, strlen(name)) == 0) {
            found = i;
            count++;
        }
    }
    if (count == 1)
        choice->marks[found] |= mark;
    return count == 1;
}

static void parse_clauses(struct translator *translator, struct choice *choice, const char *alias)
{
    struct parser *parser = translator->parser;
    for (const char *verb; (verb = take_any(parser, "|USE|FORCE|IGNORE|"));) {
        enum mark mark = word_in(verb, "|IGNORE|") ? MARK_IGNORED : MARK_USED;
        if (peek(parser, "INDEX FOR") || peek(parser, "KEY FOR"))
            parser_refuse(parser, "FOR in an index hint");
        if (!take(parser, "INDEX (") && !take(parser, "KEY ("))
            parser_syntax(parser);
        choice->kinds |= peek(parser, ")") ? mark : 0;
        for (; !take(parser, ")"); take(parser, ",")) {
            const char *name = expect_label(parser);
            if (mark_index(choice, name, mark))
                choice->kinds |= mark;
            else if (!translator->view_count) /* release 0.3 stored views with any name */
                parser_fail(parser, ER_UNKNOWN_KEY, "Key '%.100s' doesn't exist in table '%s'",
                            name, alias);
        }
    }
}

/* INDEX(table index, ...) and NO_INDEX. Without an index they mean all. */
static void read_comment(const struct token *hint, struct choice *choice, const char *alias)
{
    for (; hint && hint->kind != TOKEN_END; hint++) {
        enum mark mark = token_is(hint, "INDEX (") ? MARK_USED : MARK_IGNORED;
        if ((mark != MARK_USED && !token_is(hint, "NO_INDEX (")) || hint[2].kind == TOKEN_END ||
            strcasecmp(hint[2].text, alias) != 0)
            continue;
        if (token_is(hint + 3, ")")) {
            memset(choice->marks, mark, choice->table->key_count);
            choice->kinds |= mark;
        }
        for (const struct token *name = hint + 3; name->kind != TOKEN_END && !token_is(name, ")");
             name++)
            if (name->kind != TOKEN_SYMBOL && mark_index(choice, name->text, mark))
                choice->kinds |= mark;
    }
}

static bool is_allowed(const struct choice *choice, unsigned position)
{
    return is_index(&choice->table->keys[position]) &&
           choice->marks[position] == (choice->kinds & MARK_USED);
}

/* Those that begin an excluded index, unless an allowed one needs them. */
static const bool *hidden_columns(struct parser *parser, const struct choice *choice)
{
    const struct table *table = choice->table;
    bool *hidden = parser_allocate(parser, table->column_count * sizeof(*hidden));
    for (unsigned k = 0; k < table->key_count; k++)
        if (is_index(&table->keys[k]))
            hidden[table_column(table, table->keys[k].parts[0].column) - table->columns] = true;
    for (unsigned k = 0; k < table->key_count; k++)
        for (unsigned i = 0; is_allowed(choice, k) && i < table->keys[k].part_count; i++)
            hidden[table_column(table, table->keys[k].parts[i].column) - table->columns] = false;
    return hidden;
}

static const char *lookup_index(struct parser *parser, const struct table *table,
                                const struct key *key)
{
    bool has_own = strcmp(key_print_sqlite(parser, table, key, false),
                          key_print_sqlite(parser, table, key, true)) != 0;
    return format(parser, has_own ? "%s lookup" : "%s", index_name(parser, table, key));
}

void hints_parse(struct translator *translator, struct source *source)
{
    struct parser *parser = translator->parser;
    const struct table *table = source->table;
    if (!translator->scope->hints && !peek_any(parser, "|USE|FORCE|IGNORE|"))
        return;
    struct choice choice = {table, .marks = parser_allocate(parser, table->key_count)};
    parse_clauses(translator, &choice, source->alias);
    read_comment(translator->scope->hints, &choice, source->alias);
    if (!choice.kinds || !table->key_count)
        return;
    const struct key *secondary = NULL;
    unsigned count = 0;
    for (unsigned i = 0; i < table->key_count; i++) {
        count += is_allowed(&choice, i);
        if (is_allowed(&choice, i) && table->keys[i].kind != KEY_PRIMARY)
            secondary = &table->keys[i];
    }
    if (secondary && count == 1 && (choice.kinds & MARK_USED)) {
        source->indexing = format(parser, " INDEXED BY %q", lookup_index(parser, table, secondary));
        return;
    }
    source->indexing = secondary ? NULL : " NOT INDEXED";
    source->hidden = hidden_columns(parser, &choice);
}
