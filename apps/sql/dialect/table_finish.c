/* SPDX-License-Identifier: Apache-2.0
 *
 * Completes a parsed definition with the names and indexes that MySQL adds, and validates it.
 */
#include <string.h>

#include "dialect/table.h"

const char *column_rename_in(struct parser *parser, const char *text, const char *name,
                             const char *new_name)
{
    const struct token *saved = parser->token;
    struct string renamed = {0};
    const char *done = text;
    parser_scan(parser, text, strlen(text));
    for (const struct token *token = parser->token; token->kind != TOKEN_END; token++) {
        if (!token_is_name(token) || strcasecmp(token->text, name) != 0 || token_is(token + 1, "("))
            continue;
        string_add_bytes(parser, &renamed, done, (size_t)(token->begin - done));
        string_add(parser, &renamed, "%q", new_name);
        done = token->end;
    }
    parser->token = saved;
    return renamed.text ? format(parser, "%s%s", renamed.text, done) : NULL;
}

static void name_key(struct parser *parser, const struct table *table, struct key *key)
{
    bool is_index = key->kind <= KEY_PLAIN;
    for (unsigned number = 1; !key->name; number++) {
        const char *name =
            !is_index ? format(parser, key->kind == KEY_CHECK ? "%s_chk_%u" : "%s_ibfk_%u",
                               table->name, number)
                      : format(parser, number == 1 ? "%s" : "%s_%u", key->parts[0].column, number);
        if (strlen(name) > NAME_LENGTH_MAX)
            name = format(parser, "key_%u", number);
        if (!key_find(table, name, is_index) && strcasecmp(name, "PRIMARY") != 0)
            key->name = name;
    }
}

/* ---- indexes that were not declared ---- */

bool key_covers(const struct key *key, const struct key *other)
{
    if (key->kind > KEY_PLAIN || key->part_count < other->part_count)
        return false;
    for (unsigned i = 0; i < other->part_count; i++)
        if (strcasecmp(key->parts[i].column, other->parts[i].column) != 0)
            return false;
    return true;
}

static bool has_cover(const struct table *table, const struct key *key)
{
    for (unsigned i = 0; i < table->key_count; i++)
        if (&table->keys[i] != key && key_covers(&table->keys[i], key))
            return true;
    return false;
}

static void insert_key(struct parser *parser, struct table *table, unsigned position,
                       struct key key)
{
    size_t bytes = key.part_count * sizeof(*key.parts);
    key.parts = memcpy(parser_allocate(parser, bytes), key.parts, bytes);
    name_key(parser, table, &key);
    table->keys = parser_grow(parser, table->keys, table->key_count, sizeof(key));
    memmove(&table->keys[position + 1], &table->keys[position],
            (table->key_count++ - position) * sizeof(key));
    table->keys[position] = key;
}

/* Loading a definition must not change which indexes SQLite is taken to have. */
static void drop_covered(const struct parser *parser, struct table *table)
{
    for (unsigned i = table->key_count; i-- > 0;) {
        struct key *key = &table->keys[i];
        if (key->is_implicit && (key->owner || !parser->reads_stored) && has_cover(table, key))
            key_remove(table, key);
    }
}

static void index_foreign_keys(struct parser *parser, struct table *table)
{
    for (unsigned i = 0; table->keys && i < table->key_count; i++) {
        const struct key *foreign = &table->keys[i];
        if (foreign->kind != KEY_FOREIGN || has_cover(table, foreign))
            continue;
        if (foreign->lost_index)
            parser_fail(parser, ER_INDEX_NEEDED,
                        "Cannot drop index '%s': needed in a foreign key constraint",
                        foreign->lost_index);
        struct key index = {KEY_PLAIN, foreign->index_name, foreign->parts, foreign->part_count,
                            .is_implicit = true};
        if (index.name && (key_find(table, index.name, true) || word_in(index.name, "|PRIMARY|")))
            index.name = NULL;
        if (parser->reads_stored || table->key_count >= KEYS_MAX)
            index.owner = foreign->name;
        insert_key(parser, table, i, index);
    }
    drop_covered(parser, table);
}

/* ---- columns ---- */

static void finish_auto(struct parser *parser, struct table *table, struct column *column)
{
    struct key own = {KEY_UNIQUE, .parts = &(struct key_part){.column = column->name},
                      .part_count = 1};
    const struct key *primary = table_primary_key(table);
    if (column->is_serial && !(primary && key_covers(&own, primary)))
        insert_key(parser, table, 0, own);
    column->is_serial = false;
    column->is_required = true;
    if (column->type.kind != KIND_INTEGER || table_auto_column(table) != column ||
        !has_cover(table, &own))
        parser_fail(parser, ER_AUTO_KEY,
                    "The AUTO_INCREMENT column '%s' must be the only one, an integer, and the "
                    "first column of a key",
                    column->name);
}

static void check_generated(struct parser *parser, const struct table *table,
                            const struct column *column)
{
    if (column->fallback || column->defaults_to_now || column->updates_to_now || column->is_auto)
        parser_fail(parser, ER_USAGE,
                    "The generated column '%s' cannot have DEFAULT, ON UPDATE or AUTO_INCREMENT",
                    column->name);
    if (column->is_key)
        parser_refuse(parser, "a generated column in the primary key");
    for (const struct column *base = table->columns; base < table->columns + table->column_count;
         base++) {
        if (!(base->is_auto || (base->generated && base >= column)) ||
            !column_rename_in(parser, column->generated, base->name, ""))
            continue;
        parser_fail(parser, base->is_auto ? ER_GENERATED_AUTO : ER_GENERATED_ORDER,
                    "Generated column '%s' cannot refer to the %s column '%s'", column->name,
                    base->is_auto ? "AUTO_INCREMENT" : "later generated", base->name);
    }
}

void table_finish(struct parser *parser, struct table *table)
{
    if (table->column_count == 0)
        parser_refuse(parser, "a table without columns");
    for (unsigned i = 0; i < table->column_count; i++)
        table->columns[i].is_key = table->columns[i].type.is_verbatim = false;
    drop_covered(parser, table); /* which frees their names */
    for (struct key *key = table->keys; key && key < table->keys + table->key_count; key++) {
        for (unsigned i = 0; i < key->part_count; i++) {
            struct column *column = table_column(table, key->parts[i].column);
            if (!column)
                parser_fail(parser, ER_KEY_COLUMN, "Key column '%s' doesn't exist in table",
                            key->parts[i].column);
            if (key->parts[i].prefix &&
                (key->kind == KEY_PRIMARY || key->kind == KEY_FOREIGN ||
                 (column->type.kind != KIND_TEXT && column->type.kind != KIND_BLOB)))
                parser_refuse(parser, "a prefix length in this key");
            column->is_in_unique_key |= key->kind <= KEY_UNIQUE;
            column->type.is_verbatim |= column->type.is_json && key->kind != KEY_PLAIN;
            if (key->kind == KEY_PRIMARY)
                column->is_required = column->is_key = true;
        }
        name_key(parser, table, key);
    }
    index_foreign_keys(parser, table);
    for (struct column *column = table->columns; column < table->columns + table->column_count;
         column++) {
        if (column->generated && !parser->reads_stored)
            check_generated(parser, table, column);
        if (column->is_auto)
            finish_auto(parser, table, column);
    }
}
