/* SPDX-License-Identifier: Apache-2.0
 *
 * The values that a statement gives to columns. Every value passes through leat_store, which
 * converts it to the column's type or fails. The translator fills in defaults.
 */
#include <string.h>

#include "dialect/translate.h"

/* Keeps store_call from taking a time in UTC for a local one. */
static const char *marked_utc(struct translator *translator, const char *sql)
{
    return format(translator->parser, "(%s || '+00:00')", sql);
}

/* The current time as the column's rows have it. */
static const char *stored_now(struct translator *translator, const struct column *column)
{
    struct expression now = expression_now(translator, KIND_DATETIME, column->type.scale);
    return type_is(&column->type, FIELD_TIMESTAMP) ? now.sql : as_local(translator, now).sql;
}

const char *store_prepare(struct translator *translator, const struct column *column,
                          struct expression value)
{
    enum kind kind = column->type.kind, from = value.type.kind;
    /* mariadb-dump sets NO_AUTO_VALUE_ON_ZERO, and gives values for generated columns too. */
    bool is_dump = translator->is_insert && translator->keeps_zero;
    if (column->generated && !translator->is_check && !is_dump)
        parser_fail(translator->parser, ER_GENERATED_VALUE,
                    "The value specified for generated column '%s' is not allowed.", column->name);
    if (type_is(&column->type, FIELD_BIT) && from == KIND_BLOB)
        return format(translator->parser, "CAST(%s AS TEXT)", value.sql);
    if (column->type.is_json && value.type.is_json)
        return format(translator->parser, "CAST(%s AS BLOB)",
                      value.stored ? value.stored : value.sql);
    if (column->type.is_json && from == KIND_BLOB)
        return as_decoded(translator, value.sql, column->type.collation);
    if (kind_is_temporal(kind) && value.type.is_json)
        return as_temporal(translator, value, kind).sql;
    if (type_is(&value.type, FIELD_TIMESTAMP) && is_zoned(translator, &column->type))
        return marked_utc(translator, as_utc(translator, value));
    if (kind_is_number(kind))
        return as_digits(translator, as_inferred_for(translator, value, column->type));
    if (kind == KIND_TIME && (from == KIND_DATETIME || from == KIND_DATE))
        return as_temporal(translator, value, kind).sql;
    if (kind_is_temporal(kind) && kind_is_temporal(from))
        return from == KIND_TIME ? as_temporal(translator, value, kind).sql : value.sql;
    if (kind == KIND_ENUM && kind_is_number(from))
        return format(translator->parser, "leat_bound(%s)", value.sql);
    if (from == KIND_BLOB && kind_has_collation(kind) &&
        collation_is_latin1(column->type.collation))
        return as_decoded(translator, value.sql, column->type.collation);
    if (from == KIND_DECIMAL && value.type.is_padded && value.type.kept_scale < value.type.scale)
        value.type.scale = value.type.kept_scale; /* MySQL pads only what it shows */
    value = as_text(translator, value);
    return kind == KIND_BLOB ? as_encoded(translator, value).sql : value.sql;
}

const char *store_call(struct translator *translator, const struct table *table,
                       const struct column *column, const char *sql)
{
    const struct schema *schema = translator->schema;
    unsigned index = 0;
    while (index < schema->table_count && &schema->tables[index] != table)
        index++;
    if (is_zoned(translator, &column->type))
        sql = format(translator->parser, "leat_timestamp(%s, %L, %u)", sql, translator->zone,
                     column->type.scale);
    return format(translator->parser, "leat_store(%s, %u, %u)", sql, index,
                  (unsigned)(column - table->columns));
}

const char *translate_default(struct translator *translator, const struct column *column)
{
    struct parser *parser = translator->parser;
    if (column->defaults_to_now)
        return is_zoned(translator, &column->type)
                   ? marked_utc(translator, stored_now(translator, column))
                   : stored_now(translator, column);
    if (column->is_auto || !column->fallback)
        return column->is_required && !column->is_auto && !column->generated ? NULL : "NULL";
    const struct token *saved = parser->token;
    parser_scan(parser, column->fallback, strlen(column->fallback));
    enum collation collation = translator->collation;
    translator->collation = COLLATION_GENERAL;
    struct expression value = translate_expression(translator);
    const char *sql =
        value.constant && is_zoned(translator, &column->type)
            ? marked_utc(translator, as_temporal(translator, value, KIND_DATETIME).sql)
            : store_prepare(translator, column, value);
    translator->collation = collation;
    parser->token = saved;
    return sql;
}

/* An expression over one row: the value of `column`, or without one a condition. */
static const char *translate_in_row(struct parser *parser, const struct table *table,
                                    const char *text, const struct column *column, bool has_zone)
{
    static const struct schema no_tables;
    struct source source = {.alias = table->name, .table = table};
    struct scope scope = {.sources = &source, .source_count = 1};
    struct translator translator = {
        .parser = parser, .schema = &no_tables, .scope = &scope, .is_check = true};
    if (has_zone)
        strcpy(translator.zone, "+01:00");
    const struct token *saved = parser->token;
    parser_scan(parser, text, strlen(text));
    struct expression value = translate_expression(&translator);
    const char *sql =
        column ? store_prepare(&translator, column, value) : as_condition(&translator, value);
    if (column && is_zoned(&translator, &column->type) && !is_zoned(&translator, &value.type))
        sql = as_utc(&translator, value);
    expect_end(parser);
    parser->token = saved;
    return sql;
}

const char *translate_check(struct parser *parser, const struct table *table, const char *text)
{
    return translate_in_row(parser, table, text, NULL, false);
}

bool translate_uses_zone(struct parser *parser, const struct table *table, const char *text,
                         const struct column *column)
{
    const char *sql = translate_in_row(parser, table, text, column, true);
    return strstr(sql, "leat_local(") || strstr(sql, "leat_utc(");
}

const char *translate_generated(struct parser *parser, const struct table *table,
                                const struct column *column)
{
    return format(parser, "leat_generated(%s, %s, %u)",
                  translate_in_row(parser, table, column->generated, column, false),
                  expression_inline(parser, value_text(table->name)).sql,
                  (unsigned)(column - table->columns));
}

const char *store_required_default(struct translator *translator, const struct column *column)
{
    const char *sql = translate_default(translator, column);
    if (!sql)
        parser_fail(translator->parser, ER_NO_DEFAULT, "Field '%s' doesn't have a default value",
                    column->name);
    return sql;
}

const char *store_value(struct translator *translator, const struct column *column)
{
    if (take(translator->parser, "DEFAULT"))
        return store_required_default(translator, column);
    return store_prepare(translator, column, translate_expression(translator));
}

/* ---- SET ---- */

static bool is_in_foreign_key(const struct table *table, const struct column *column)
{
    for (unsigned k = 0; k < table->key_count; k++)
        for (unsigned i = 0; table->keys[k].kind == KEY_FOREIGN && i < table->keys[k].part_count;
             i++)
            if (strcasecmp(table->keys[k].parts[i].column, column->name) == 0)
                return true;
    return false;
}

void store_assignments(struct translator *translator)
{
    struct parser *parser = translator->parser;
    struct scope *scope = translator->scope;
    do {
        unsigned count = scope->assignment_count, i = 0;
        scope->assignment_count = 0;
        struct expression target = expression_name(translator);
        scope->assignment_count = count;
        if (target.source->sql_alias ||
            (count > 0 && target.source != scope->assignments[0].source))
            parser_refuse(parser, "changing several tables in one UPDATE");
        const struct table *table = target.source->table;
        if (!take_any(parser, "|=|:=|"))
            parser_syntax(parser);
        const char *sql =
            store_call(translator, table, target.column, store_value(translator, target.column));
        if (target.column->generated) /* it was given DEFAULT */
            continue;
        while (i < count && scope->assignments[i].column != target.column)
            i++;
        if (i == count)
            (void)PARSER_APPEND(parser, scope->assignments, scope->assignment_count);
        scope->assignments[i] = (struct assignment){target.source, target.column, sql};
        translator->changes_reference |= is_in_foreign_key(table, target.column);
    } while (take(parser, ","));
    if (!scope->assignment_count)
        parser_refuse(parser, "a SET clause with only generated columns");
}

/* Whether the row that is being updated has children by the foreign key. */
static const char *has_children(struct parser *parser, const struct source *source,
                                const struct table *child, const struct key *key)
{
    struct string sql = {0};
    string_add(parser, &sql, "EXISTS (SELECT 1 FROM main.%q AS leat_child WHERE 1", child->name);
    for (unsigned i = 0; i < key->part_count; i++)
        string_add(parser, &sql, " AND %q.%q = leat_child.%q", source->alias,
                   key->parent_parts[i].column, key->parts[i].column);
    return format(parser, "%s)", sql.text);
}

/* Passes a column's new value through leat_referred for each foreign key that refers to it. */
static const char *check_children(struct translator *translator,
                                  const struct assignment *assignment, const char *sql)
{
    struct parser *parser = translator->parser;
    const struct schema *schema = translator->schema;
    const struct source *source = assignment->source;
    const char *name = assignment->column->name;
    if (source->table->attachment)
        return sql;
    for (unsigned t = 0; assignment->column->is_in_unique_key && t < schema->table_count; t++) {
        const struct table *child = &schema->tables[t];
        for (const struct key *key = child->keys; key && key < child->keys + child->key_count;
             key++) {
            if (!key->parent || strcasecmp(key->parent, source->table->name) != 0)
                continue;
            for (unsigned i = 0; i < key->part_count; i++)
                if (strcasecmp(key->parent_parts[i].column, name) == 0)
                    sql = format(parser, "leat_referred(%s, %q.%q, %s, %u, %u, %u)", sql,
                                 source->alias, name, has_children(parser, source, child, key), t,
                                 (unsigned)(key - child->keys), i);
        }
    }
    return sql;
}

const char *store_print(struct translator *translator, unsigned first_bound)
{
    struct parser *parser = translator->parser;
    const struct scope *scope = translator->scope;
    const struct source *source = scope->assignments[0].source;
    const struct table *table = source->table;
    struct string sql = {0}, changes = {0};
    for (unsigned i = 0; i < scope->assignment_count; i++) {
        const char *name = scope->assignments[i].column->name;
        const char *value =
            first_bound ? format(parser, "?%u", first_bound + i) : scope->assignments[i].sql;
        string_separate(parser, &sql);
        string_add(parser, &sql, "%q = leat_assign(%s, %q.%q)", name,
                   check_children(translator, &scope->assignments[i], value), source->alias, name);
        string_add(parser, &changes, "%s%q.%q COLLATE BINARY IS NOT %s", i ? " OR " : "",
                   source->alias, name, value);
    }
    for (const struct column *column = table->columns;
         column < table->columns + table->column_count; column++) {
        bool is_due = column->updates_to_now;
        for (unsigned i = 0; i < scope->assignment_count; i++)
            is_due &= scope->assignments[i].column != column;
        if (is_due)
            string_add(parser, &sql, ", %q = iif(%s, %s, %q.%q)", column->name, changes.text,
                       stored_now(translator, column), source->alias, column->name);
    }
    return sql.text;
}
