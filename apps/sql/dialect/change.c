/* SPDX-License-Identifier: Apache-2.0
 *
 * INSERT, REPLACE, UPDATE and DELETE. Every value passes through leat_store, which converts it to
 * the column's type or fails. The translator fills in defaults, so SQLite's tables have none.
 */
#include <string.h>

#include "dialect/translate.h"

struct insert {
    const struct table *table;
    const struct column **columns; /* that the statement gives values for */
    unsigned count;
};

/* Prepares an expression for leat_store, which does not know the expression's type. */
static const char *for_column(struct translator *translator, const struct column *column,
                              struct expression value)
{
    enum kind kind = column->type.kind;
    if (value.literal && kind_is_number(kind) && value.type.kind == KIND_BLOB)
        return as_number(translator, value).sql;
    if (value.literal && value.type.kind == KIND_REAL && kind != KIND_REAL &&
        !strpbrk(value.literal->text, "eE"))
        return format(translator->parser, "'%s%s'", value.is_negated ? "-" : "",
                      value.literal->text);
    if (kind_is_number(kind) && value.type.kind != KIND_TEXT && value.type.kind != KIND_BLOB)
        return as_number(translator, value).sql;
    if (kind == KIND_TIME && value.type.kind == KIND_DATETIME)
        return as_temporal(translator, value, kind).sql;
    if ((kind == KIND_TEXT || kind == KIND_BLOB) && value.type.kind != KIND_INTEGER)
        return as_text(translator, value).sql;
    return value.sql;
}

static const char *store(struct translator *translator, const struct table *table,
                         const struct column *column, const char *sql)
{
    const struct schema *schema = translator->schema;
    unsigned index = 0;
    while (index < schema->table_count && &schema->tables[index] != table)
        index++;
    return format(translator->parser, "leat_store(%s, %u, %u)", sql, index,
                  (unsigned)(column - table->columns));
}

const char *translate_store(struct translator *translator, const struct table *table,
                            const struct column *column, struct expression expression)
{
    return store(translator, table, column, for_column(translator, column, expression));
}

const char *translate_default(struct translator *translator, const struct column *column)
{
    struct parser *parser = translator->parser;
    if (column->defaults_to_now)
        return expression_now(translator, KIND_DATETIME, column->type.scale).sql;
    if (column->is_auto || !column->fallback)
        return column->is_required && !column->is_auto ? NULL : "NULL";
    const struct token *saved = parser->token;
    parser_scan(parser, column->fallback, strlen(column->fallback));
    const char *sql = for_column(translator, column, translate_expression(translator));
    parser->token = saved;
    return sql;
}

static const char *required_default(struct translator *translator, const struct column *column)
{
    const char *sql = translate_default(translator, column);
    if (!sql)
        parser_fail(translator->parser, ER_NO_DEFAULT, "Field '%s' doesn't have a default value",
                    column->name);
    return sql;
}

static const char *column_value(struct translator *translator, const struct column *column)
{
    if (take(translator->parser, "DEFAULT"))
        return required_default(translator, column);
    return for_column(translator, column, translate_expression(translator));
}

static const struct table *target_table(struct translator *translator)
{
    const struct table *table = translate_find_table(translator, translate_table_name(translator));
    if (table->query)
        parser_refuse(translator->parser, "changing rows through a view");
    return table;
}

/* Parses the name of a column of the table, which must not be in the list yet, and adds it. */
static const struct column *add_column(struct translator *translator, const struct source *source,
                                       const struct column ***list, unsigned *count)
{
    struct parser *parser = translator->parser;
    const char *qualifier, *name = expect_qualified(parser, &qualifier);
    const struct column *column = table_column(source->table, name);
    if (!column || (qualifier && strcasecmp(qualifier, source->alias) != 0))
        parser_fail(parser, ER_UNKNOWN_COLUMN, "Unknown column '%s' in 'field list'", name);
    for (unsigned i = 0; i < *count; i++)
        if ((*list)[i] == column)
            parser_fail(parser, ER_COLUMN_TWICE, "Column '%s' specified twice", name);
    *list = parser_grow(parser, *list, *count, sizeof(void *));
    return (*list)[(*count)++] = column;
}

static bool is_in_foreign_key(const struct table *table, const struct column *column)
{
    for (unsigned k = 0; k < table->key_count; k++)
        for (unsigned i = 0; table->keys[k].kind == KEY_FOREIGN && i < table->keys[k].part_count;
             i++)
            if (strcasecmp(table->keys[k].parts[i].column, column->name) == 0)
                return true;
    return false;
}

static const char *assignments(struct translator *translator, const struct source *source)
{
    struct parser *parser = translator->parser;
    const struct table *table = source->table;
    const struct column **assigned = NULL;
    unsigned count = 0;
    struct string sql = {0}, changes = {0};
    do {
        const struct column *column = add_column(translator, source, &assigned, &count);
        expect(parser, "=");
        /* MySQL would read the new value of a column that was assigned earlier, SQLite the old. */
        translator->assigned = assigned;
        translator->assigned_count = count - 1;
        const char *value = store(translator, table, column, column_value(translator, column));
        string_add(parser, &sql, count > 1 ? ", %q = %s" : "%q = %s", column->name, value);
        string_add(parser, &changes, "%s%q.%q IS NOT %s COLLATE BINARY", count > 1 ? " OR " : "",
                   source->alias, column->name, value);
        translator->changes_reference |= is_in_foreign_key(table, column);
    } while (take(parser, ","));
    translator->assigned_count = 0;
    for (const struct column *column = table->columns;
         column < table->columns + table->column_count; column++) {
        bool is_due = column->updates_to_now;
        for (unsigned i = 0; i < count; i++)
            is_due &= assigned[i] != column;
        if (is_due)
            string_add(parser, &sql, ", %q = iif(%s, %s, %q.%q)", column->name, changes.text,
                       expression_now(translator, KIND_DATETIME, column->type.scale).sql,
                       source->alias, column->name);
    }
    return sql.text;
}

/* ---- INSERT ---- */

static _Noreturn void wrong_count(struct parser *parser)
{
    parser_fail(parser, ER_VALUE_COUNT, "Column count doesn't match value count");
}

static const char *value_rows(struct translator *translator, struct insert *insert)
{
    struct parser *parser = translator->parser;
    struct string sql = {0};
    if (peek(parser, "( )") && insert->count == insert->table->column_count)
        insert->count = 0;
    do {
        expect(parser, "(");
        string_add(parser, &sql, sql.length ? ",(" : "VALUES (");
        for (unsigned i = 0; i < insert->count; i++) {
            if (peek(parser, ")"))
                wrong_count(parser);
            if (i > 0)
                expect(parser, ",");
            string_add(parser, &sql, i ? ",%s" : "%s",
                       column_value(translator, insert->columns[i]));
        }
        if (peek(parser, ","))
            wrong_count(parser);
        expect(parser, ")");
        string_add(parser, &sql, insert->count ? ")" : "0)");
    } while (take(parser, ","));
    return sql.text;
}

static const char *value_assignments(struct translator *translator, struct insert *insert,
                                     const struct source *source)
{
    struct string sql = {0};
    do {
        const struct column *column =
            add_column(translator, source, &insert->columns, &insert->count);
        expect(translator->parser, "=");
        string_add(translator->parser, &sql, sql.length ? ", %s" : "VALUES (%s",
                   column_value(translator, column));
    } while (take(translator->parser, ","));
    return format(translator->parser, "%s)", sql.text);
}

/* Returns a query whose columns are column1, column2 and so on. */
static const char *value_query(struct translator *translator, const struct insert *insert)
{
    struct parser *parser = translator->parser;
    struct table result;
    struct string names = {0}, items = {0};
    const char *query = translate_query(translator, &result);
    if (result.column_count != insert->count)
        wrong_count(parser);
    for (unsigned i = 0; i < insert->count; i++) {
        struct expression item = {format(parser, "c%u", i), .type = result.columns[i].type};
        string_add(parser, &names, i ? ", %s" : "%s", item.sql);
        string_add(parser, &items, i ? ", %s AS column%u" : "%s AS column%u",
                   for_column(translator, insert->columns[i], item), i + 1);
    }
    return format(parser, "WITH leat_rows(%s) AS (%s) SELECT %s FROM leat_rows", names.text, query,
                  items.text);
}

static const char *insert_source(struct translator *translator, struct insert *insert,
                                 const struct source *source)
{
    struct parser *parser = translator->parser;
    if (take(parser, "SET"))
        return value_assignments(translator, insert, source);
    if (!take(parser, "( )") && !peek_query(parser) && take(parser, "(")) {
        do
            add_column(translator, source, &insert->columns, &insert->count);
        while (take(parser, ","));
        expect(parser, ")");
    } else {
        insert->columns = parser_allocate(parser, insert->table->column_count * sizeof(void *));
        for (; insert->count < insert->table->column_count; insert->count++)
            insert->columns[insert->count] = &insert->table->columns[insert->count];
    }
    return take_any(parser, "|VALUES|VALUE|") ? value_rows(translator, insert)
                                              : value_query(translator, insert);
}

static const char *on_duplicate(struct translator *translator, const struct source *source)
{
    struct parser *parser = translator->parser;
    struct source sources[2] = {*source, {.sql_alias = "excluded", .table = source->table}};
    struct scope scope = {.sources = sources, .source_count = 1};
    if (take(parser, "AS"))
        sources[scope.source_count++].alias = expect_name(parser);
    if (!take(parser, "ON DUPLICATE KEY UPDATE"))
        return NULL;
    translator->scope = &scope;
    translator->inserted = source->table;
    const char *sql =
        format(parser, " ON CONFLICT DO UPDATE SET %s", assignments(translator, source));
    translator->scope = NULL;
    return sql;
}

static const char *insert_statement(struct translator *translator, bool replaces)
{
    struct parser *parser = translator->parser;
    bool ignores = !replaces && take(parser, "IGNORE");
    take(parser, "INTO");
    const struct table *table = translator->target = target_table(translator);
    struct insert insert = {.table = table};
    struct source source = {.alias = table->name, .table = table};
    struct string items = {0};
    const char *rows = insert_source(translator, &insert, &source);
    for (const struct column *column = table->columns;
         column < table->columns + table->column_count; column++) {
        unsigned i = 0;
        while (i < insert.count && insert.columns[i] != column)
            i++;
        const char *value = i < insert.count ? format(parser, "column%u", i + 1)
                                             : required_default(translator, column);
        if (column->is_auto)
            value = format(parser, "leat_auto(%s, %u)", value, translator->keeps_zero);
        string_separate(parser, &items);
        string_add(parser, &items, "%s", store(translator, table, column, value));
    }
    const char *conflict = replaces ? NULL : on_duplicate(translator, &source);
    translator->changes_reference = true;
    return format(parser, "%s INTO %q SELECT %s FROM (%s) WHERE 1%s",
                  replaces ? "REPLACE" : "INSERT", table->name, items.text, rows,
                  !conflict && ignores ? " ON CONFLICT DO NOTHING" : conflict);
}

/* ---- UPDATE and DELETE ---- */

static const char *update_or_delete(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct source source = {.table = target_table(translator)};
    struct scope scope = {.sources = &source, .source_count = 1};
    struct string sql = {0};
    source.alias = take(parser, "AS") || token_is_name(parser->token) ? expect_name(parser)
                                                                      : source.table->name;
    if (peek_any(parser, "|,|JOIN|INNER|LEFT|RIGHT|CROSS|USING|"))
        parser_refuse(parser, "UPDATE and DELETE with several tables");
    translator->scope = &scope;
    string_add(parser, &sql, "%s %q", translator->is_delete ? "DELETE FROM" : "UPDATE",
               source.table->name);
    const char *set = "";
    if (!translator->is_delete) {
        expect(parser, "SET");
        set = format(parser, " SET %s", assignments(translator, &source));
    }
    string_add(parser, &sql, " AS %q%s%s", source.alias, set, translate_where(translator));
    const char *order = translate_order(translator), *limit = translate_limit(translator);
    string_add(parser, &sql, "%s%s", limit[0] ? order : "", limit);
    translator->scope = NULL;
    return sql.text;
}

const char *translate_change(struct translator *translator)
{
    struct parser *parser = translator->parser;
    translator->binds_literals = true;
    if (take(parser, "INSERT") || take(parser, "REPLACE"))
        return insert_statement(translator, token_is(parser->token - 1, "REPLACE"));
    translator->is_delete = take(parser, "DELETE FROM");
    if (!translator->is_delete)
        expect(parser, "UPDATE");
    return update_or_delete(translator);
}
