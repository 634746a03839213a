/* SPDX-License-Identifier: Apache-2.0
 *
 * Parses MySQL's ALTER TABLE, and changes a table's definition accordingly.
 */
#include <string.h>

#include "dialect/table.h"

/* A check follows a renamed column. It goes with a dropped one, unless it names another too. */
static void update_check(struct parser *parser, struct table *table, struct key *key,
                         const struct column *column, const char *new_name)
{
    const char *renamed =
        column_rename_in(parser, key->text, column->name, new_name ? new_name : "");
    if (!renamed || new_name) {
        key->text = renamed && strcmp(column->name, new_name) != 0 ? renamed : key->text;
        return;
    }
    for (const struct column *other = table->columns; other < table->columns + table->column_count;
         other++)
        if (other != column && column_rename_in(parser, key->text, other->name, ""))
            parser_fail(parser, ER_UNKNOWN_COLUMN, "Check constraint '%s' uses column '%s'",
                        key->name ? key->name : "", column->name);
    key_remove(table, key);
}

/* Removes a column from the table. Its keys follow it to `new_name`; NULL: they lose it. */
static void remove_column(struct parser *parser, struct table *table, struct column *column,
                          const char *new_name)
{
    for (unsigned k = table->key_count; k-- > 0;) {
        struct key *key = &table->keys[k];
        unsigned kept = 0;
        if (key->kind == KEY_CHECK) {
            update_check(parser, table, key, column, new_name);
            continue;
        }
        for (unsigned i = 0; i < key->part_count; i++) {
            key->parts[kept] = key->parts[i];
            if (strcasecmp(key->parts[i].column, column->name) == 0)
                key->parts[kept].column = new_name;
            kept += key->parts[kept].column != NULL;
        }
        if (kept < key->part_count && key->kind == KEY_FOREIGN)
            parser_refuse(parser, "dropping a column of a foreign key");
        key->part_count = kept;
        if (kept == 0)
            key_remove(table, key);
    }
    memmove(column, column + 1,
            (size_t)(&table->columns[--table->column_count] - column) * sizeof(*column));
}

static void change_column(struct parser *parser, struct table *table, const char *verb)
{
    take(parser, "COLUMN");
    const struct token *first = parser->token;
    struct column *old = column_existing(parser, table, expect_name(parser)), column = *old;
    if (word_in(verb, "|RENAME|")) {
        expect(parser, "TO");
        column.name = expect_name(parser);
    } else if (word_in(verb, "|CHANGE|MODIFY|")) {
        parser->token = word_in(verb, "|MODIFY|") ? first : parser->token;
        column = column_parse(parser, table);
        column.origin = old->origin;
        column.initial = old->initial;
    } else if (take(parser, "DROP DEFAULT")) {
        column.fallback = NULL;
        column.defaults_to_now = false;
    } else {
        expect(parser, "SET DEFAULT");
        column_parse_default(parser, &column);
    }
    size_t index = (size_t)(old - table->columns);
    remove_column(parser, table, old, column.name);
    column_place(parser, table, column, index);
}

static void alter_drop(struct parser *parser, struct table *table)
{
    if (take(parser, "PRIMARY KEY")) {
        table_drop_key(parser, table, "PRIMARY", true);
    } else if (take_any(parser, "|INDEX|KEY|")) {
        table_drop_key(parser, table, expect_name(parser), true);
    } else if (take(parser, "FOREIGN KEY") || take_any(parser, "|CHECK|CONSTRAINT|")) {
        const char *name = expect_name(parser);
        table_drop_key(parser, table, name, !key_find(table, name, false));
    } else {
        take(parser, "COLUMN");
        const char *name = expect_name(parser);
        struct column *column = table_column(table, name);
        if (!column)
            parser_fail(parser, ER_DROP_NO_KEY, "Can't DROP '%s'; check that the column exists",
                        name);
        remove_column(parser, table, column, NULL);
    }
}

static void alter_add(struct parser *parser, struct table *table)
{
    take(parser, "COLUMN");
    bool is_list = take(parser, "(");
    do
        table_parse_element(parser, table);
    while (is_list && take(parser, ","));
    if (is_list)
        expect(parser, ")");
}

static void rename_index(struct parser *parser, struct table *table)
{
    const char *name = expect_name(parser);
    struct key *key = key_find(table, name, true);
    expect(parser, "TO");
    const char *new_name = expect_name(parser);
    if (!key || key->kind == KEY_PRIMARY)
        parser_fail(parser, ER_DROP_NO_KEY, "Can't rename '%s'; check that the key exists", name);
    if (key_find(table, new_name, true) || strcasecmp(new_name, "PRIMARY") == 0)
        parser_fail(parser, ER_DUPLICATE_KEY_NAME, "Duplicate key name '%s'", new_name);
    key->name = new_name;
    key->is_implicit = false;
    key->owner = NULL;
}

/* It holds as many characters when each takes more bytes. */
static const struct type_name *longer_text(const struct type_name *name)
{
    return type_name_find(name->size == 0xff     ? "text"
                          : name->size == 0xffff ? "mediumtext"
                                                 : "longtext");
}

static void convert_columns(struct parser *parser, struct table *table)
{
    for (bool has_collation = false; collation_parse(parser, &table->collation, &has_collation);)
        continue;
    for (struct column *column = table->columns; column < table->columns + table->column_count;
         column++) {
        if (column->type.kind == KIND_TEXT && type_is(&column->type, FIELD_BLOB) &&
            !column->type.is_json &&
            collation_charset(table->collation)->character_bytes >
                collation_charset(column->type.collation)->character_bytes) {
            column->type.declared = longer_text(column->type.declared);
            column->type.length = column->type.declared->size;
        }
        column->type.collation = column->type.is_json ? COLLATION_BIN : table->collation;
        type_apply_binary(&column->type);
        column->has_old_keys = false;
    }
}

/* A column that a generated one reads must keep its name. */
static void check_base(struct parser *parser, const struct table *table, const char *name)
{
    for (unsigned i = 0; i < table->column_count; i++)
        if (table->columns[i].generated && !table_column(table, name) &&
            column_rename_in(parser, table->columns[i].generated, name, ""))
            parser_fail(parser, ER_GENERATED_BASE, "Column '%s' has a generated column dependency.",
                        name);
}

void table_alter(struct parser *parser, struct table *table)
{
    unsigned old_count = table->column_count;
    const char **old_names = parser_allocate(parser, old_count * sizeof(*old_names));
    for (unsigned i = 0; i < old_count; i++)
        old_names[i] = table->columns[i].name;
    bool has_collation = false;
    do {
        if (take(parser, "ADD")) {
            alter_add(parser, table);
        } else if (take(parser, "DROP")) {
            alter_drop(parser, table);
        } else if (peek(parser, "RENAME COLUMN") || peek_any(parser, "|CHANGE|MODIFY|ALTER|")) {
            change_column(parser, table, parser->token++->text);
        } else if (take(parser, "RENAME INDEX") || take(parser, "RENAME KEY")) {
            rename_index(parser, table);
        } else if (take(parser, "RENAME")) {
            take_any(parser, "|TO|AS|");
            table->name = table_parse_name(parser, table);
        } else if (take(parser, "CONVERT TO")) {
            convert_columns(parser, table);
        } else if (!take(parser, "DISABLE KEYS") && !take(parser, "ENABLE KEYS") &&
                   !take(parser, "FORCE")) {
            while (table_parse_option(parser, table, &has_collation))
                continue;
        }
    } while (take(parser, ","));
    expect_end(parser);
    for (unsigned i = 0; i < old_count; i++)
        check_base(parser, table, old_names[i]);
    table_finish(parser, table);
}
