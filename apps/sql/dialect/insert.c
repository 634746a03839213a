/* SPDX-License-Identifier: Apache-2.0
 *
 * INSERT and REPLACE. Each row after VALUES is a step of its own, so that the time grows linearly
 * with their number. Rows of plain literals share one statement, whose values are bound.
 */
#include <stdlib.h>
#include <string.h>

#include "dialect/translate.h"

static _Noreturn void wrong_count(struct parser *parser)
{
    parser_fail(parser, ER_VALUE_COUNT, "Column count doesn't match value count");
}

static const struct column *add_column(struct translator *translator, struct insert *insert)
{
    struct parser *parser = translator->parser;
    const char *qualifier, *name = expect_qualified(parser, &qualifier);
    const struct column *column = table_column(insert->table, name);
    if (!column || (qualifier && strcasecmp(qualifier, insert->table->name) != 0))
        parser_fail(parser, ER_UNKNOWN_COLUMN, "Unknown column '%s' in 'field list'", name);
    for (unsigned i = 0; i < insert->count; i++)
        if (insert->columns[i] == column)
            parser_fail(parser, ER_COLUMN_TWICE, "Column '%s' specified twice", name);
    insert->columns = parser_grow(parser, insert->columns, insert->count, sizeof(void *));
    return insert->columns[insert->count++] = column;
}

void insert_columns(struct translator *translator, struct insert *insert)
{
    struct parser *parser = translator->parser;
    if (!take(parser, "( )") && !peek_query(parser) && take(parser, "(")) {
        do
            add_column(translator, insert);
        while (take(parser, ","));
        expect(parser, ")");
        return;
    }
    insert->columns = parser_allocate(parser, insert->table->column_count * sizeof(void *));
    for (; insert->count < insert->table->column_count; insert->count++)
        insert->columns[insert->count] = &insert->table->columns[insert->count];
}

/* Whether a foreign key forbids deleting a row that has the same key as `leat_new`. */
static const char *is_restricted(struct parser *parser, const struct table *table,
                                 const struct table *child, const struct key *key)
{
    struct string sql = {0};
    string_add(parser, &sql, "EXISTS (SELECT 1 FROM main.%q AS p, main.%q AS c WHERE 1",
               table->name, child->name);
    for (unsigned i = 0; i < key->part_count; i++) {
        const char *name = key->parent_parts[i].column;
        string_add(parser, &sql, " AND p.%q = leat_new.%q AND p.%q = c.%q", name, name, name,
                   key->parts[i].column);
    }
    return format(parser, "%s)", sql.text);
}

/* MySQL checks foreign keys when REPLACE deletes a row. In SQLite, the new row repairs them. */
static const char *check_replaced(struct translator *translator, const struct table *table,
                                  const char *source)
{
    struct parser *parser = translator->parser;
    struct string tests = {0}, names = {0};
    for (unsigned t = 0; t < translator->schema->table_count; t++) {
        const struct table *child = &translator->schema->tables[t];
        for (const struct key *key = child->keys; key && key < child->keys + child->key_count;
             key++)
            if (key->parent && strcasecmp(key->parent, table->name) == 0 &&
                !(key->on_delete && word_in(key->on_delete, "|CASCADE|SET NULL|")))
                string_add(parser, &tests, " OR %s", is_restricted(parser, table, child, key));
    }
    if (!tests.length)
        return source;
    for (unsigned i = 0; i < table->column_count; i++)
        if (!table->columns[i].generated)
            string_add(parser, &names, names.length ? ", %q" : "%q", table->columns[i].name);
    return format(parser,
                  "WITH leat_new(%s) AS MATERIALIZED (%s) SELECT * FROM leat_new "
                  "WHERE leat_restrict(0%s)",
                  names.text, source, tests.text);
}

/* `given` has a value for each of the insert's columns. They may come from the query `rows`. */
static const char *print_insert(struct translator *translator, const struct insert *insert,
                                const char *const *given, const char *rows)
{
    struct parser *parser = translator->parser;
    const struct table *table = insert->table;
    struct string items = {0};
    for (unsigned c = 0; c < table->column_count; c++) {
        const struct column *column = &table->columns[c];
        if (column->generated)
            continue;
        unsigned i = c < insert->count && insert->columns[c] == column ? c : 0;
        while (i < insert->count && insert->columns[i] != column)
            i++;
        const char *value =
            i < insert->count ? given[i] : store_required_default(translator, column);
        if (column->is_auto)
            value = format(parser, "leat_auto(%s, %u)", value, translator->keeps_zero);
        string_separate(parser, &items);
        string_add(parser, &items, "%s", store_call(translator, table, column, value));
    }
    const char *source = rows ? format(parser, "SELECT %s FROM (%s) WHERE 1", items.text, rows)
                              : format(parser, "VALUES (%s)", items.text);
    if (insert->replaces && translator->checks_references && !table->attachment)
        source = check_replaced(translator, table, source);
    return format(parser, "%s INTO %s.%q %s%s", insert->replaces ? "REPLACE" : "INSERT",
                  table_file(table), table->name, source, insert->conflict);
}

const char *insert_print_bound(struct translator *translator, const struct insert *insert)
{
    const char **given = parser_allocate(translator->parser, insert->count * sizeof(*given));
    bool binds = translator->binds_literals;
    for (unsigned i = 0; i < insert->count; i++)
        given[i] = format(translator->parser, "?%u", translator->value_count + i + 1);
    translator->binds_literals = false;
    const char *sql = print_insert(translator, insert, given, NULL);
    translator->binds_literals = binds;
    return sql;
}

static void run(struct translator *translator, const char *sql, bool is_alone, bool is_one_row)
{
    translator->execute(translator->context,
                        &(struct step){NULL, &sql, 1, is_alone, translator->ignores && is_one_row});
}

/* ---- VALUES ---- */

/* The value of a literal that leat_store converts correctly without knowing its type. Returns the
 * token after it, or NULL. */
static const struct token *plain_value(struct translator *translator, const struct token *token,
                                       const struct column *column, struct value *ret_value)
{
    enum kind kind = column->type.kind;
    bool is_negative = token->kind == TOKEN_SYMBOL && token_is(token, "-");
    token += is_negative;
    if (token->kind == TOKEN_NUMBER) {
        size_t whole = strspn(token->text, "0123456789");
        *ret_value = value_text(token->text);
        if (whole == token->length && whole < 19 && !kind_is_temporal(kind))
            *ret_value = value_integer(strtoll(token->text, NULL, 10) * (is_negative ? -1 : 1));
        else if ((kind != KIND_DECIMAL && kind != KIND_REAL) ||
                 (kind == KIND_DECIMAL && strpbrk(token->text, "eE")))
            return NULL;
        else if (is_negative)
            *ret_value = value_text(format(translator->parser, "-%s", token->text));
        return token + 1;
    }
    if (is_negative || (kind == KIND_BLOB && collation_is_latin1(translator->collation)))
        return NULL;
    if (token->kind == TOKEN_STRING || (token->kind == TOKEN_BYTES && kind == KIND_BLOB)) {
        *ret_value = value_bytes(VALUE_TEXT, token->text, token->length);
    } else if (token->kind == TOKEN_PARAMETER && translator->parameters) {
        *ret_value = translator->parameters[token->length];
        if (ret_value->type != VALUE_NULL && ret_value->type != VALUE_TEXT &&
            (ret_value->type != VALUE_INTEGER || kind_is_temporal(kind)))
            return NULL;
    } else if (token_is(token, "NULL")) {
        *ret_value = value_text(NULL);
    } else {
        return NULL;
    }
    return token + 1;
}

/* Parses a row of plain literals and binds them, or returns false. */
static bool bind_row(struct translator *translator, const struct insert *insert, struct value *row)
{
    const struct token *token = translator->parser->token;
    for (unsigned i = 0; i < insert->count; i++) {
        if (!token_is(token, i ? "," : "(") || insert->columns[i]->generated ||
            !(token = plain_value(translator, token + 1, insert->columns[i], &row[i])))
            return false;
    }
    if (insert->count == 0 || !token_is(token, ")"))
        return false;
    translator->parser->token = token + 1;
    return true;
}

static void parse_row(struct translator *translator, const struct insert *insert,
                      const char **given)
{
    struct parser *parser = translator->parser;
    expect(parser, "(");
    for (unsigned i = 0; i < insert->count; i++) {
        if (peek(parser, ")"))
            wrong_count(parser);
        if (i > 0)
            expect(parser, ",");
        given[i] = store_value(translator, insert->columns[i]);
    }
    if (peek(parser, ",") || (insert->count == 0 && !peek(parser, ")")))
        wrong_count(parser);
    expect(parser, ")");
}

static unsigned count_rows(const struct token *token, const struct token *end)
{
    unsigned count = 0;
    for (int depth = 0; token < end; token++) {
        if (token->kind != TOKEN_SYMBOL)
            continue;
        count += depth == 0 && token->text[0] == '(';
        depth += (token->text[0] == '(') - (token->text[0] == ')');
    }
    return count;
}

static void insert_rows(struct translator *translator, const struct insert *insert,
                        const struct token *end)
{
    struct parser *parser = translator->parser;
    const char **given = parser_allocate(parser, insert->count * sizeof(*given)), *bound = NULL;
    unsigned kept = translator->value_count;
    struct value *shared = translator->values,
                 *values = parser_allocate(parser, (kept + insert->count) * sizeof(*values));
    if (kept)
        memcpy(values, shared, kept * sizeof(*values));
    translator->row_count = count_rows(parser->token, end);
    for (bool is_first = true; is_first || take(parser, ","); is_first = false) {
        struct parser_mark mark = parser_mark(parser);
        const char *sql;
        parser_pulse(parser);
        if (bind_row(translator, insert, values + kept)) {
            if (!bound) {
                bound = insert_print_bound(translator, insert);
                mark = parser_mark(parser);
            }
            sql = bound;
            translator->values = values;
            translator->value_count = kept + insert->count;
        } else {
            parse_row(translator, insert, given);
            sql = print_insert(translator, insert, given, NULL);
        }
        run(translator, sql, is_first && parser->token == end, true);
        translator->values = shared;
        translator->value_count = kept;
        parser_rewind(parser, mark);
    }
}

/* ---- other sources ---- */

static const char *const *query_columns(struct parser *parser, unsigned count)
{
    const char **given = parser_allocate(parser, count * sizeof(*given));
    for (unsigned i = 0; i < count; i++)
        given[i] = format(parser, "column%u", i + 1);
    return given;
}

/* Rows with subqueries, which must not see the rows before them. */
static const char *rows_as_query(struct translator *translator, const struct insert *insert)
{
    struct parser *parser = translator->parser;
    const char **given = parser_allocate(parser, insert->count * sizeof(*given));
    struct string sql = {0};
    do {
        parse_row(translator, insert, given);
        string_add(parser, &sql, sql.length ? ", (" : "VALUES (");
        for (unsigned i = 0; i < insert->count; i++)
            string_add(parser, &sql, "%s, ", given[i]);
        string_add(parser, &sql, "0)");
    } while (take(parser, ","));
    return format(parser, "WITH leat_rows AS MATERIALIZED (%s) SELECT * FROM leat_rows", sql.text);
}

static const char *value_query(struct translator *translator, const struct insert *insert)
{
    struct parser *parser = translator->parser;
    struct table result;
    struct string names = {0}, items = {0};
    translator->filled = insert;
    const char *query = translate_query(translator, &result);
    if (result.column_count != insert->count)
        wrong_count(parser);
    for (unsigned i = 0; i < insert->count; i++) {
        struct expression item = {format(parser, "c%u", i), .type = result.columns[i].type};
        string_add(parser, &names, i ? ", %s" : "%s", item.sql);
        string_add(parser, &items, i ? ", %s AS column%u" : "%s AS column%u",
                   store_prepare(translator, insert->columns[i], item), i + 1);
    }
    return format(parser, "WITH leat_rows(%s) AS (%s) SELECT %s FROM leat_rows", names.text, query,
                  items.text);
}

static void insert_query(struct translator *translator, const struct insert *insert,
                         const char *query)
{
    struct parser *parser = translator->parser;
    unsigned kinds = insert->replaces || insert->conflict ? REFERRED : REFERRED_BY_ITSELF;
    if (!(table_referrers(translator->schema, insert->table) & kinds)) {
        run(translator,
            print_insert(translator, insert, query_columns(parser, insert->count), query), true,
            false);
        return;
    }
    /* A later row must not repair a foreign key that an earlier one violates. */
    const char *sql = insert_print_bound(translator, insert);
    const char *rows =
        format(parser,
               "WITH leat_all AS MATERIALIZED (SELECT * FROM (%s) LIMIT -1) SELECT * FROM leat_all",
               query);
    translator->execute(translator->context,
                        &(struct step){rows, &sql, 1, false, translator->ignores});
}

static const char *assigned_row(struct translator *translator, struct insert *insert)
{
    const char **given =
        parser_allocate(translator->parser, insert->table->column_count * sizeof(*given));
    do {
        const struct column *column = add_column(translator, insert);
        expect(translator->parser, "=");
        given[insert->count - 1] = store_value(translator, column);
    } while (take(translator->parser, ","));
    return print_insert(translator, insert, given, NULL);
}

/* ---- duplicates ---- */

/* A row that conflicts with several others changes the one of the first key, as in MySQL. */
static const char *conflict_clauses(struct translator *translator, const struct table *table,
                                    const char *set)
{
    struct parser *parser = translator->parser;
    struct string sql = {0};
    const char *before = NULL;
    for (const struct key *key = table->keys; key && key < table->keys + table->key_count; key++) {
        if (key->kind > KEY_UNIQUE)
            continue;
        if (before)
            string_add(parser, &sql, " ON CONFLICT (%s) DO UPDATE SET %s", before, set);
        before = key_print_sqlite(parser, table, key, false);
    }
    string_add(parser, &sql, " ON CONFLICT DO UPDATE SET %s", set);
    return sql.text;
}

static const char *on_duplicate(struct translator *translator, const struct table *table)
{
    struct parser *parser = translator->parser;
    struct source sources[2] = {{table->name, .table = table},
                                {.sql_alias = "excluded", .table = table}};
    struct scope scope = {.sources = sources, .source_count = 1};
    if (take(parser, "AS"))
        sources[scope.source_count++].alias = expect_name(parser);
    if (!take(parser, "ON DUPLICATE KEY UPDATE"))
        return translator->ignores ? " ON CONFLICT DO NOTHING" : NULL;
    translator->scope = &scope;
    translator->inserted = table;
    store_assignments(translator);
    const char *sql = conflict_clauses(translator, table, store_print(translator, 0));
    translator->scope = NULL;
    translator->inserted = NULL;
    return sql;
}

/* The token after the values. */
static const struct token *find_end(struct parser *parser, bool is_query, bool *ret_has_query)
{
    const struct token *token = parser->token;
    for (int depth = 0; token->kind != TOKEN_END; token++) {
        if (token->kind == TOKEN_SYMBOL)
            depth += (token->text[0] == '(') - (token->text[0] == ')');
        else if (token->kind != TOKEN_WORD)
            continue;
        else if (depth == 0 &&
                 (token_is(token, "ON DUPLICATE KEY") || (!is_query && token_is(token, "AS"))))
            break;
        else if (token_is(token, "SELECT"))
            *ret_has_query = true;
    }
    return token;
}

void translate_insert(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct insert insert = {.replaces = token_is(parser->token++, "REPLACE")};
    take_any(parser, "|LOW_PRIORITY|HIGH_PRIORITY|DELAYED|");
    translator->ignores = !insert.replaces && take(parser, "IGNORE");
    translator->is_insert = true;
    take(parser, "INTO");
    insert.table = translator->target =
        translate_find_table(translator, translate_table_name(translator));
    if (insert.table->query)
        parser_refuse(parser, "changing rows through a view");
    translate_use_table(translator, insert.table, true);
    bool has_assignments = take(parser, "SET"), has_query = false;
    if (!has_assignments)
        insert_columns(translator, &insert);
    bool has_rows = !has_assignments && take_any(parser, "|VALUES|VALUE|");
    if (has_rows && peek(parser, "( )") && insert.count == insert.table->column_count)
        insert.count = 0;
    const struct token *first = parser->token,
                       *end = find_end(parser, !has_assignments && !has_rows, &has_query);
    parser->token = end;
    insert.conflict = insert.replaces ? NULL : on_duplicate(translator, insert.table);
    expect_end(parser);
    for (unsigned i = 0; i < insert.table->key_count; i++)
        translator->changes_reference |= insert.table->keys[i].kind == KEY_FOREIGN;
    parser->token = first;
    const char *sql = NULL;
    translator->row_count = has_assignments;
    if (has_assignments)
        sql = assigned_row(translator, &insert);
    else if (has_rows && !has_query)
        insert_rows(translator, &insert, end);
    else
        sql = has_rows ? rows_as_query(translator, &insert) : value_query(translator, &insert);
    if (parser->token != end)
        parser_syntax(parser);
    if (has_assignments)
        run(translator, sql, true, true);
    else if (sql)
        insert_query(translator, &insert, sql);
}
