/* SPDX-License-Identifier: Apache-2.0
 *
 * The select list, and the text of a SELECT and of set operations.
 */
#include "dialect/select.h"

#include <string.h>

#define LABEL_BYTES    255u
#define TERMS_MAX      5000u
#define FLAT_TERMS_MAX 500u /* that SQLite takes in a row */

struct select *select_new(struct translator *translator, struct scope *outer)
{
    struct select *select = parser_allocate(translator->parser, sizeof(*select));
    select->scope.outer = outer;
    translator->scope = &select->scope;
    return select;
}

static bool has_json_key(const struct table *table)
{
    for (unsigned i = 0; table && i < table->column_count; i++)
        if (table->columns[i].type.is_verbatim)
            return true;
    return false;
}

static void add_item(struct translator *translator, struct select *select, const char *name,
                     struct expression item)
{
    struct parser *parser = translator->parser;
    unsigned count = select->result.column_count;
    if (item.type.kind == KIND_ROW || count == COLUMNS_MAX)
        parser_refuse(parser, "this many columns here");
    if (item.type.is_json && item.stored && has_json_key(translator->target)) {
        item.sql = item.stored; /* it may be copied into that key */
        item.type.is_verbatim = true;
    }
    struct column column = {0};
    if (item.column) {
        column = *item.column;
        column.origin = column.name;
        column.table = item.source->alias;
        column.base_table = item.source->table->name;
    }
    column.name = name;
    column.type = item.type;
    *PARSER_APPEND(parser, select->result.columns, select->result.column_count) = column;
    *PARSER_APPEND(parser, select->items, count) = item;
}

static void add_all_columns(struct translator *translator, struct select *select, const char *alias)
{
    const struct scope *scope = &select->scope;
    unsigned before = select->result.column_count;
    for (unsigned i = 0; !alias && i < scope->visible_count; i++) {
        const struct visible *visible = &scope->visible[i];
        add_item(translator, select, visible->column->name,
                 expression_column(translator, &scope->sources[visible->source], visible->column));
    }
    for (unsigned s = 0; alias && s < scope->source_count; s++) {
        const struct source *source = &scope->sources[s];
        for (unsigned i = 0;
             i < source->table->column_count && strcasecmp(alias, source->alias) == 0; i++)
            add_item(translator, select, source->table->columns[i].name,
                     expression_column(translator, source, &source->table->columns[i]));
    }
    if (select->result.column_count == before)
        parser_fail(translator->parser, ER_DROP_NO_TABLE, "Unknown table '%s'",
                    alias ? alias : "*");
}

bool select_star(struct translator *translator, struct select *select)
{
    struct parser *parser = translator->parser;
    const struct token *first = parser->token;
    unsigned before = select->result.column_count;
    struct string columns = {0};
    if (take(parser, "*")) {
        add_all_columns(translator, select, NULL);
    } else if (first->kind != TOKEN_END && token_is(first + 1, ". *")) {
        add_all_columns(translator, select, expect_name(parser));
        parser->token += 2;
    } else {
        return false;
    }
    for (unsigned i = before; i < select->result.column_count; i++)
        string_add(parser, &columns, i > before ? ", %q.%q" : "%q.%q",
                   select->items[i].source->alias, select->items[i].column->name);
    *PARSER_APPEND(parser, translator->stars, translator->star_count) =
        (struct star){first, parser->token, columns.text};
    return true;
}

void select_add(struct translator *translator, struct select *select, const struct token *first,
                struct expression item)
{
    struct parser *parser = translator->parser;
    const struct token *last = parser->token - 1;
    const char *name;
    unsigned position = select->result.column_count;
    if (translator->filled && parser->depth == 1 && position < translator->filled->count)
        item = as_inferred_for(translator, item, translator->filled->columns[position]->type);
    if (take(parser, "AS") || token_is_name(parser->token) || parser->token->kind == TOKEN_STRING)
        name = expect_label(parser);
    else if ((item.column && last->kind != TOKEN_SYMBOL) ||
             (last == first && last->kind == TOKEN_STRING))
        name = last->text;
    else
        name = parser_source(parser, first);
    size_t length = strnlen(name, LABEL_BYTES);
    while (length > 0 && (name[length] & 0xc0) == 0x80)
        length--;
    add_item(translator, select, name[length] ? parser_copy(parser, name, length) : name, item);
}

void select_from(struct translator *translator, struct select *select, const char *query,
                 const struct table *result)
{
    struct parser *parser = translator->parser;
    struct table *copy = parser_allocate(parser, sizeof(*copy));
    *copy = *result;
    for (unsigned i = 0; i < result->column_count; i++)
        if (table_column(result, result->columns[i].name) != &result->columns[i])
            parser_refuse(parser, "two columns of the same name here");
    scope_add(translator, (struct source){.alias = "leat_query", .table = copy});
    add_all_columns(translator, select, NULL);
    for (unsigned i = 0; i < result->column_count; i++)
        select->result.columns[i].table = NULL;
    select->scope.result = &select->result;
    select->scope.items = select->items;
    select->head = "SELECT ";
    select->tail = format(parser, " FROM (%s) AS leat_query", query);
}

void select_print(struct translator *translator, struct string *sql, const struct select *select,
                  const struct table *result)
{
    struct parser *parser = translator->parser;
    string_add(parser, sql, "%s", select->head);
    for (unsigned i = 0; i < result->column_count; i++) {
        struct type *type = &result->columns[i].type;
        struct expression item = {as_type(translator, select->items[i], *type), .type = *type};
        struct type from = select->items[i].type;
        if (type->kind == KIND_DECIMAL &&
            (from.kind > KIND_DECIMAL ||
             type_kept_scale(&from) >
                 (select->compares_rows ? type->scale : type_kept_scale(type))))
            item.sql = format(parser, "leat_round(%s, %u, 0)", item.sql, type->scale);
        if (select->compares_rows) {
            type->kept_scale = 0;
            type->is_padded = false;
        }
        if (select->scope.has_outer_join || select->scope.is_grouped)
            result->columns[i].is_required = false;
        string_add(parser, sql, i ? ", %s AS %q" : "%s AS %q", collated(translator, item),
                   result_name(parser, result->columns[i].name));
    }
    string_add(parser, sql, "%s", select->tail);
}

/* Of equal texts such as 'a' and 'A', MySQL's UNION and SQLite's DISTINCT keep the first, but
 * SQLite's UNION keeps the last. Returns how many of the first terms are to be joined under one
 * DISTINCT. */
static unsigned distinct_terms(const struct table *result, const struct term *terms, unsigned count)
{
    bool has_text = false;
    unsigned found = 0;
    for (unsigned i = 0; i < result->column_count; i++)
        has_text |= kind_has_collation(result->columns[i].type.kind);
    for (unsigned i = 0; has_text && i < count; i++) {
        bool is_union = word_in(terms[i].word, "|UNION|");
        if (is_union ? !terms[i].is_all
                     : i > 0 && found == i && word_in(terms[i].word, "|INTERSECT|"))
            found = i + 1;
    }
    return found;
}

/* Makes one SELECT of the terms so far. */
static void enclose(struct parser *parser, struct string *sql, const char *option)
{
    struct string enclosed = {0};
    string_add(parser, &enclosed, "SELECT %s* FROM (%s)", option, sql->text);
    *sql = enclosed;
}

const char *select_combine(struct translator *translator, struct select *first,
                           const struct term *terms, unsigned count, bool keeps_types)
{
    struct parser *parser = translator->parser;
    struct string sql = {0};
    if (count >= TERMS_MAX)
        parser_refuse(parser, "more than 5000 queries in a set operation");
    for (const struct term *term = terms; term < terms + count; term++) {
        if (term->select->result.column_count != first->result.column_count)
            parser_fail(parser, ER_VALUE_COUNT,
                        "The SELECT statements have different numbers of columns");
        for (unsigned i = 0; i < first->result.column_count; i++) {
            struct column *column = &first->result.columns[i];
            bool is_kept = keeps_types && column->type.kind != KIND_NULL;
            *column = (struct column){
                column->name,
                .type =
                    type_merge(column->type, is_kept ? column->type : term->select->items[i].type)};
        }
        first->compares_rows = term->select->compares_rows = true;
    }
    unsigned distinct = keeps_types ? 0 : distinct_terms(&first->result, terms, count);
    select_print(translator, &sql, first, &first->result);
    /* INTERSECT binds more tightly than the others, but not in SQLite. */
    bool is_open = false;
    for (unsigned i = 0, flat_count = 1; i < count; i++) {
        parser_pulse(parser);
        if (!is_open && ++flat_count > FLAT_TERMS_MAX) {
            enclose(parser, &sql, "");
            flat_count = 2;
        }
        bool next_intersects = i + 1 < count && word_in(terms[i + 1].word, "|INTERSECT|");
        bool opens = next_intersects && !word_in(terms[i].word, "|INTERSECT|");
        bool is_all = terms[i].is_all || (i < distinct && word_in(terms[i].word, "|UNION|"));
        string_add(parser, &sql, " %s %s%s", terms[i].word, is_all ? "ALL " : "",
                   opens ? "SELECT * FROM (" : "");
        select_print(translator, &sql, terms[i].select, &first->result);
        if (is_open && !next_intersects)
            string_add(parser, &sql, ")");
        if (i + 1 == distinct)
            enclose(parser, &sql, "DISTINCT ");
        if (i + 1 == distinct && distinct < count) /* SQLite ignores a DISTINCT before EXCEPT */
            enclose(parser, &sql, "");
        is_open = opens || (is_open && next_intersects);
    }
    return sql.text;
}

static bool ends_term(const struct token *token)
{
    return token->kind == TOKEN_END || token_is(token, ",") || token_is(token, ")") ||
           (token->kind == TOKEN_WORD &&
            word_in(token->text,
                    "|ASC|DESC|LIMIT|FOR|LOCK|HAVING|WINDOW|ORDER|UNION|EXCEPT|INTERSECT|ON|"));
}

const struct column *select_reference(struct translator *translator, bool is_order)
{
    struct parser *parser = translator->parser;
    const struct table *result = translator->scope ? translator->scope->result : NULL;
    const struct token *token = parser->token;
    unsigned depth = 0;
    for (; token_is(token, "("); token++)
        depth++;
    if (!result || token->kind == TOKEN_END)
        return NULL;
    const struct token *end = token + 1;
    for (; depth > 0 && token_is(end, ")"); end++)
        depth--;
    if (depth > 0 || !ends_term(end))
        return NULL;
    if (token->kind == TOKEN_NUMBER && !token->text[strspn(token->text, "0123456789")]) {
        parser->token = token;
        uint64_t position = expect_number(parser, UINT32_MAX);
        parser->token = end;
        if (position < 1 || position > result->column_count)
            parser_fail(parser, ER_UNKNOWN_COLUMN, "Unknown column '%u'", (unsigned)position);
        return &result->columns[position - 1];
    }
    const struct column *column =
        is_order && token_is_name(token) ? table_column(result, token->text) : NULL;
    if (column)
        parser->token = end;
    return column;
}

const struct token *select_find(const struct token *token, const char *keyword)
{
    for (int depth = 0; token->kind != TOKEN_END && depth >= 0; token++) {
        if (token->kind == TOKEN_SYMBOL)
            depth += (token->text[0] == '(') - (token->text[0] == ')');
        else if (depth == 0 && token_is(token, keyword) && !token_is(token - 1, ".") &&
                 !token_is(token - 1, "AS"))
            return token;
        else if (depth == 0 && token_is(token, "SELECT"))
            break;
    }
    return NULL;
}

static void parse_locked_table(struct parser *parser, const struct scope *scope)
{
    const char *database, *name = expect_qualified(parser, &database);
    for (unsigned i = 0; i < scope->source_count; i++)
        if (strcasecmp(scope->sources[i].alias, name) == 0 ||
            strcmp(scope->sources[i].alias, "leat_query") == 0)
            return;
    parser_fail(parser, ER_LOCKED_NAME, "Unresolved table name `%s` in locking clause.", name);
}

void select_parse_locks(struct parser *parser, const struct scope *scope)
{
    if (!take(parser, "FOR UPDATE") && !take(parser, "FOR SHARE") &&
        !take(parser, "LOCK IN SHARE MODE"))
        return;
    for (bool more = take(parser, "OF"); more; more = take(parser, ","))
        parse_locked_table(parser, scope);
    if (!take(parser, "SKIP LOCKED"))
        take(parser, "NOWAIT");
}
