/* SPDX-License-Identifier: Apache-2.0
 *
 * Writes a table definition as MySQL text, which is stored, and as SQLite text.
 */
#include <stdlib.h>
#include <string.h>

#include "dialect/table.h"

#include "dialect/translate.h"

const char *type_print(struct parser *parser, const struct type *type)
{
    static const char *const of_kind[] = {"binary(0)", "bigint",   "decimal",  "double",
                                          "longtext",  "longtext", "longblob", "date",
                                          "datetime",  "time",     "row"};
    if (!type->declared && type->kind == KIND_DECIMAL)
        return format(parser, "decimal(%u,%u)",
                      type->length && type->length < DECIMAL_DIGITS_MAX ? type->length
                                                                        : DECIMAL_DIGITS_MAX,
                      type->scale);
    if (!type->declared)
        return format(parser, type->is_unsigned ? "%s unsigned" : "%s", of_kind[type->kind]);
    struct string text = {0};
    enum field field = type->declared->field;
    string_add(parser, &text, "%s", type->declared->name);
    for (unsigned i = 0; i < type->member_count; i++)
        string_add(parser, &text, "%s%s%s", i ? "," : "(", show_string(parser, type->members[i]),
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

const char *type_show(struct parser *parser, struct type type)
{
    bool is_boolean = type_is(&type, FIELD_TINY) && type.length == 1 && !type.is_unsigned;
    if (type.kind == KIND_INTEGER && !type_is(&type, FIELD_BIT) && !is_boolean)
        type.length = 0;
    return type_print(parser, &type);
}

static const char *print_comment(struct parser *parser, const char *prefix, const char *comment)
{
    return comment && comment[0] ? format(parser, "%s%s", prefix, show_string(parser, comment))
                                 : "";
}

static void print_column(struct parser *parser, struct string *text, const struct table *table,
                         const struct column *column, bool is_stored)
{
    const char *now =
        format(parser, column->type.scale ? "CURRENT_TIMESTAMP(%u)" : "CURRENT_TIMESTAMP",
               column->type.scale);
    const struct charset_rule *charset = collation_charset(column->type.collation);
    string_add(parser, text, "%q %s", column->name,
               is_stored ? type_print(parser, &column->type) : type_show(parser, column->type));
    if (kind_has_collation(column->type.kind) && column->type.collation != table->collation &&
        !column->type.is_json)
        string_add(parser, text, " CHARACTER SET %s COLLATE %s", charset->name,
                   collations[column->type.collation].name);
    if (column->generated)
        string_add(parser, text, " GENERATED ALWAYS AS (%s) %s",
                   is_stored ? column->generated
                             : show_expression(parser, table, column->generated),
                   column->is_virtual ? "VIRTUAL" : "STORED");
    if (column->type.declared->field == FIELD_TIMESTAMP && !column->is_required)
        string_add(parser, text, " NULL");
    if (column->is_required)
        string_add(parser, text, " NOT NULL");
    if (column->fallback)
        string_add(parser, text, " DEFAULT %s",
                   is_stored ? column->fallback : show_default(parser, column, true));
    else if (column->defaults_to_now)
        string_add(parser, text, " DEFAULT %s", now);
    else if (!column->is_required && !column->generated &&
             (!type_is(&column->type, FIELD_BLOB) || column->type.is_json))
        string_add(parser, text, " DEFAULT NULL");
    if (column->updates_to_now)
        string_add(parser, text, " ON UPDATE %s", now);
    if (column->is_auto)
        string_add(parser, text, " AUTO_INCREMENT");
    string_add(parser, text, "%s", print_comment(parser, " COMMENT ", column->comment));
    if (column->initial && is_stored)
        string_add(parser, text, " LEAT_INITIAL %L", column->initial);
    if (column->has_old_keys)
        string_add(parser, text,
                   is_stored ? " LEAT_OLD_KEYS" : " /* has duplicates in a unique key */");
}

static const char *print_parts(struct parser *parser, const struct key *key, bool with_details)
{
    struct string text = {0};
    for (unsigned i = 0; i < key->part_count; i++) {
        string_add(parser, &text, !i ? "%q" : with_details ? ",%q" : ", %q", key->parts[i].column);
        if (with_details && key->parts[i].prefix)
            string_add(parser, &text, "(%u)", key->parts[i].prefix);
        if (with_details && key->parts[i].is_descending)
            string_add(parser, &text, " DESC");
    }
    return text.text;
}

static const char *print_action(struct parser *parser, const char *event, const char *action)
{
    return action && strcmp(action, "NO ACTION") != 0 ? format(parser, " ON %s %s", event, action)
                                                      : "";
}

static const char *print_foreign(struct parser *parser, const struct key *key)
{
    struct key parent = {.parts = key->parent_parts, .part_count = key->part_count};
    return format(parser, "CONSTRAINT %q FOREIGN KEY (%s) REFERENCES %q (%s)%s%s", key->name,
                  print_parts(parser, key, false), key->parent, print_parts(parser, &parent, false),
                  print_action(parser, "DELETE", key->on_delete),
                  print_action(parser, "UPDATE", key->on_update));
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

/* MySQL shows constraints by name, and indexes as they were defined. */
static int compare_keys(const void *left, const void *right, void *is_stored)
{
    const struct key *a = *(const struct key *const *)left, *b = *(const struct key *const *)right;
    if (a->kind != b->kind)
        return (int)a->kind - (int)b->kind;
    return a->kind <= KEY_PLAIN || *(bool *)is_stored ? (int)(a - b) : strcasecmp(a->name, b->name);
}

static void print_keys(struct parser *parser, struct string *text, const struct table *table,
                       bool is_stored)
{
    const struct key **sorted = parser_allocate(parser, table->key_count * sizeof(void *));
    for (unsigned i = 0; i < table->key_count; i++)
        sorted[i] = &table->keys[i];
    qsort_r(sorted, table->key_count, sizeof(void *), compare_keys, &is_stored);
    for (unsigned i = 0; i < table->key_count; i++) {
        struct key key = *sorted[i];
        if (key.text && !is_stored)
            key.text = show_expression(parser, table, key.text);
        if (!key.owner || !is_stored)
            string_add(parser, text, ",\n  %s%s%s", print_key(parser, &key),
                       print_comment(parser, " COMMENT ", key.comment),
                       key.is_implicit && is_stored ? IMPLICIT_MARK : "");
    }
}

const char *table_print(struct parser *parser, const struct table *table, bool is_stored)
{
    struct string text = {0};
    if (table->query)
        return format(parser, "AS %s", table->query);
    for (unsigned i = 0; i < table->column_count; i++) {
        string_add(parser, &text, i ? ",\n  " : "(\n  ");
        print_column(parser, &text, table, &table->columns[i], is_stored);
    }
    print_keys(parser, &text, table, is_stored);
    string_add(parser, &text, "\n) ENGINE=InnoDB");
    if (!is_stored && table->next_auto > 1)
        string_add(parser, &text, " AUTO_INCREMENT=%s",
                   expression_inline(parser, value_integer((int64_t)table->next_auto)).sql);
    const struct charset_rule *charset = collation_charset(table->collation);
    string_add(parser, &text, " DEFAULT CHARSET=%s", charset->name);
    if (table->collation != charset->plain || charset == &charsets[CHARSET_UTF8MB4])
        string_add(parser, &text, " COLLATE=%s", collations[table->collation].name);
    string_add(parser, &text, "%s", print_comment(parser, " COMMENT=", table->comment));
    return text.text;
}

const struct column *table_row_id(const struct table *table)
{
    const struct key *primary = table_primary_key(table);
    const struct column *column =
        primary && primary->part_count == 1 ? table_column(table, primary->parts[0].column) : NULL;
    return column && column->type.kind == KIND_INTEGER &&
                   (column->is_auto || !type_is_wide(&column->type))
               ? column
               : NULL;
}

const char *table_print_sqlite(struct parser *parser, const struct table *table)
{
    struct string text = {0};
    const struct key *primary = table_primary_key(table);
    const struct column *row_id = table_row_id(table);
    for (unsigned i = 0; i < table->column_count; i++) {
        const struct column *column = &table->columns[i];
        string_add(parser, &text, "%s%q %s%s%s%s", i ? ", " : "(", column->name,
                   column_print_sqlite(parser, column), column->is_required ? " NOT NULL" : "",
                   column == row_id ? " PRIMARY KEY" : "",
                   column == row_id && column->is_auto ? " AUTOINCREMENT" : "");
        if (column->is_auto && column != row_id)
            string_add(parser, &text,
                       " CONSTRAINT `AUTO_INCREMENT below 2^63` CHECK (typeof(%q) = 'integer')",
                       column->name);
        if (column->generated)
            string_add(parser, &text, " AS (%s) STORED",
                       translate_generated(parser, table, column));
        if (column->initial)
            string_add(parser, &text, " DEFAULT %s", column->initial);
        if (column->type.is_json)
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
                       key->sql ? key->sql : translate_check(parser, table, key->text));
    }
    string_add(parser, &text, primary && !row_id ? ") WITHOUT ROWID" : ")");
    return text.text;
}
