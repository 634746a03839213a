/* SPDX-License-Identifier: Apache-2.0
 *
 * Writes a table definition as MySQL text, which is stored, and as SQLite text.
 */
#include <string.h>

#include "dialect/table.h"
#include "dialect/text.h"
#include "dialect/translate.h"

static const char *collation_name(bool is_binary)
{
    return is_binary ? "utf8mb4_bin" : "utf8mb4_general_ci";
}

static bool has_collation(const struct type *type)
{
    return type->kind == KIND_TEXT || type->kind == KIND_ENUM;
}

const char *type_print(struct parser *parser, const struct type *type)
{
    static const char *const of_kind[] = {"binary(0)", "bigint",   "decimal",  "double",
                                          "longtext",  "longtext", "longblob", "date",
                                          "datetime",  "time",     "row"};
    if (!type->declared)
        return of_kind[type->kind];
    struct string text = {0};
    enum field field = type->declared->field;
    string_add(parser, &text, "%s", type->declared->name);
    for (unsigned i = 0; i < type->member_count; i++)
        string_add(parser, &text, "%s%L%s", i ? "," : "(", type->members[i],
                   i + 1 == type->member_count ? ")" : "");
    if ((type->kind == KIND_DECIMAL || type->kind == KIND_REAL) && type->length)
        string_add(parser, &text, "(%u,%u)", type->length, type->scale);
    else if (type->scale)
        string_add(parser, &text, "(%u)", type->scale);
    else if (type->kind == KIND_INTEGER ? type->length || field == FIELD_BIT
                                        : type->kind != KIND_ENUM && field >= FIELD_VAR_STRING)
        string_add(parser, &text, "(%u)", type->length);
    if (type->is_unsigned)
        string_add(parser, &text, " unsigned");
    return text.text;
}

static void print_column(struct parser *parser, struct string *text, const struct table *table,
                         const struct column *column)
{
    const char *now =
        format(parser, column->type.scale ? "CURRENT_TIMESTAMP(%u)" : "CURRENT_TIMESTAMP",
               column->type.scale);
    string_add(parser, text, "%q %s", column->name, type_print(parser, &column->type));
    if (has_collation(&column->type) && column->type.is_binary != table->is_binary)
        string_add(parser, text, " COLLATE %s", collation_name(column->type.is_binary));
    if (column->is_required)
        string_add(parser, text, " NOT NULL");
    if (column->fallback || column->defaults_to_now || !column->is_required)
        string_add(parser, text, " DEFAULT %s",
                   column->fallback          ? column->fallback
                   : column->defaults_to_now ? now
                                             : "NULL");
    if (column->updates_to_now)
        string_add(parser, text, " ON UPDATE %s", now);
    if (column->is_auto)
        string_add(parser, text, " AUTO_INCREMENT");
    if (column->comment)
        string_add(parser, text, " COMMENT %L", column->comment);
}

static const char *print_parts(struct parser *parser, const struct key *key, bool with_details)
{
    struct string text = {0};
    for (unsigned i = 0; i < key->part_count; i++) {
        string_add(parser, &text, i ? ",%q" : "%q", key->parts[i].column);
        if (with_details && key->parts[i].prefix)
            string_add(parser, &text, "(%u)", key->parts[i].prefix);
        if (with_details && key->parts[i].is_descending)
            string_add(parser, &text, " DESC");
    }
    return text.text;
}

static const char *print_foreign(struct parser *parser, const struct key *key)
{
    return format(parser, "CONSTRAINT %q FOREIGN KEY (%s) REFERENCES %q %s", key->name,
                  print_parts(parser, key, false), key->parent, key->text);
}

static const char *print_key(struct parser *parser, const struct key *key)
{
    if (key->kind == KEY_CHECK)
        return format(parser, "CONSTRAINT %q CHECK (%s)", key->name, key->text);
    if (key->kind == KEY_FOREIGN)
        return print_foreign(parser, key);
    if (key->kind == KEY_PRIMARY)
        return format(parser, "PRIMARY KEY (%s)", print_parts(parser, key, true));
    return format(parser, "%sKEY %q (%s)", key->kind == KEY_UNIQUE ? "UNIQUE " : "", key->name,
                  print_parts(parser, key, true));
}

const char *table_print(struct parser *parser, const struct table *table)
{
    struct string text = {0};
    if (table->query)
        return format(parser, "AS %s", table->query);
    for (unsigned i = 0; i < table->column_count; i++) {
        string_add(parser, &text, i ? ",\n  " : "(\n  ");
        print_column(parser, &text, table, &table->columns[i]);
    }
    for (enum key_kind kind = KEY_PRIMARY; kind <= KEY_CHECK; kind++)
        for (unsigned i = 0; i < table->key_count; i++)
            if (table->keys[i].kind == kind)
                string_add(parser, &text, ",\n  %s", print_key(parser, &table->keys[i]));
    string_add(parser, &text, "\n) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=%s",
               collation_name(table->is_binary));
    if (table->comment)
        string_add(parser, &text, " COMMENT=%L", table->comment);
    return text.text;
}

static const char *affinity(const struct type *type)
{
    static const char *const of_kind[] = {[KIND_INTEGER] = "INTEGER",
                                          [KIND_DECIMAL] = "NUMERIC",
                                          [KIND_REAL] = "REAL",
                                          [KIND_BLOB] = "BLOB"};
    if (has_collation(type) && !type->is_binary)
        return "TEXT COLLATE " COLLATION;
    return type->kind < COUNT_OF(of_kind) && of_kind[type->kind] ? of_kind[type->kind] : "TEXT";
}

const char *table_print_sqlite(struct parser *parser, const struct table *table)
{
    struct string text = {0};
    const struct key *primary = table_primary_key(table);
    const struct column *row_id = NULL;
    if (primary && primary->part_count == 1)
        row_id = table_column(table, primary->parts[0].column);
    if (row_id && row_id->type.kind != KIND_INTEGER)
        row_id = NULL;
    for (unsigned i = 0; i < table->column_count; i++) {
        const struct column *column = &table->columns[i];
        string_add(parser, &text, "%s%q %s%s%s%s", i ? ", " : "(", column->name,
                   affinity(&column->type), column->is_required ? " NOT NULL" : "",
                   column == row_id ? " PRIMARY KEY" : "", column->is_auto ? " AUTOINCREMENT" : "");
        if (strcmp(column->type.declared->name, "json") == 0)
            string_add(parser, &text, " CONSTRAINT %q CHECK (%q IS NULL OR json_valid(%q))",
                       column->name, column->name, column->name);
    }
    if (primary && !row_id)
        string_add(parser, &text, ", PRIMARY KEY (%s)", print_parts(parser, primary, true));
    for (unsigned i = 0; i < table->key_count; i++) {
        const struct key *key = &table->keys[i];
        if (key->kind == KEY_FOREIGN)
            string_add(parser, &text, ", %s", print_foreign(parser, key));
        else if (key->kind == KEY_CHECK)
            string_add(parser, &text, ", CONSTRAINT %q CHECK (%s)", key->name,
                       translate_check(parser, table, key->text));
    }
    string_add(parser, &text, primary && !row_id ? ") WITHOUT ROWID" : ")");
    return text.text;
}

/* SQLite's index names are unique in the database, and MySQL's in the table. */
const char *index_name(struct parser *parser, const struct table *table, const struct key *key)
{
    return format(parser, "leat_index %q %s %q", table->name,
                  key->kind == KEY_FOREIGN ? "foreign" : "key", key->name);
}

static bool is_covered(const struct table *table, const struct key *foreign)
{
    for (unsigned k = 0; k < table->key_count; k++) {
        const struct key *key = &table->keys[k];
        unsigned same = 0;
        while (key->kind <= KEY_PLAIN && same < key->part_count && same < foreign->part_count &&
               strcasecmp(key->parts[same].column, foreign->parts[same].column) == 0)
            same++;
        if (same == foreign->part_count)
            return true;
    }
    return false;
}

const char *index_print_sqlite(struct parser *parser, const struct table *table,
                               const struct key *key)
{
    if (key->kind == KEY_PRIMARY || key->kind == KEY_CHECK ||
        (key->kind == KEY_FOREIGN && is_covered(table, key)))
        return NULL;
    struct string parts = {0};
    for (const struct key_part *part = key->parts; part < key->parts + key->part_count; part++) {
        string_separate(parser, &parts);
        if (part->prefix && key->kind == KEY_UNIQUE)
            string_add(parser, &parts, "substr(%q, 1, %u) COLLATE %s", part->column, part->prefix,
                       table_column(table, part->column)->type.is_binary ? "BINARY" : COLLATION);
        else
            string_add(parser, &parts, "%q%s", part->column, part->is_descending ? " DESC" : "");
    }
    return format(parser, "CREATE %sINDEX %q ON %q (%s)", key->kind == KEY_UNIQUE ? "UNIQUE " : "",
                  index_name(parser, table, key), table->name, parts.text);
}
