/* SPDX-License-Identifier: Apache-2.0
 *
 * SQLite's indexes for a table's keys, and the collations that they keep.
 */
#include <string.h>

#include "dialect/table.h"

static const char *key_collation(const struct column *column)
{
    if (!column->has_old_keys)
        return collations[column->type.collation].sqlite_name;
    return collation_is_binary(column->type.collation) ? "BINARY"
                                                       : collations[COLLATION_OLD].sqlite_name;
}

const char *column_print_sqlite(struct parser *parser, const struct column *column)
{
    enum kind kind = column->type.kind;
    if (kind_has_collation(kind))
        return format(parser, "TEXT COLLATE %s", key_collation(column));
    return kind == KIND_INTEGER     ? "INTEGER"
           : kind == KIND_REAL      ? "REAL"
           : kind_is_temporal(kind) ? "TEXT"
                                    : "BLOB";
}

/* SQLite's index names are unique in the database, and MySQL's in the table. */
const char *index_name(struct parser *parser, const struct table *table, const struct key *key)
{
    return format(parser, "leat_index %q %s %q", table->name,
                  key->kind == KEY_FOREIGN || key->owner ? "foreign" : "key",
                  key->owner ? key->owner : key->name);
}

/* Whether a stored index begins with the columns of the foreign key. */
static bool key_is_covered(const struct table *table, const struct key *foreign)
{
    for (unsigned k = 0; k < table->key_count; k++)
        if (!table->keys[k].owner && key_covers(&table->keys[k], foreign))
            return true;
    return false;
}

const char *key_print_sqlite(struct parser *parser, const struct table *table,
                             const struct key *key, bool is_lookup)
{
    struct string parts = {0};
    for (const struct key_part *part = key->parts; part < key->parts + key->part_count; part++) {
        const struct column *column = table_column(table, part->column);
        string_separate(parser, &parts);
        string_add(parser, &parts,
                   part->prefix && key->kind == KEY_UNIQUE ? "substr(%q, 1, %u)" : "%q",
                   part->column, part->prefix);
        if (kind_has_collation(column->type.kind))
            string_add(parser, &parts, " COLLATE %s",
                       is_lookup ? collations[column->type.collation].sqlite_name
                                 : key_collation(column));
        if (part->is_descending && !part->prefix)
            string_add(parser, &parts, " DESC");
    }
    return parts.text;
}

struct index *table_indexes(struct parser *parser, const struct table *table, unsigned *ret_count)
{
    struct index *indexes = NULL;
    *ret_count = 0;
    for (const struct key *key = table->keys; key && key < table->keys + table->key_count; key++) {
        if (key->kind == KEY_CHECK || key->owner ||
            (key->kind == KEY_FOREIGN && key_is_covered(table, key)))
            continue;
        const char *name = index_name(parser, table, key),
                   *own = key_print_sqlite(parser, table, key, false);
        const char *lookup = key_print_sqlite(parser, table, key, true);
        if (key->kind != KEY_PRIMARY)
            *PARSER_APPEND(parser, indexes, *ret_count) = (struct index){
                name, format(parser, "CREATE %sINDEX %q ON %q (%s)",
                             key->kind == KEY_UNIQUE ? "UNIQUE " : "", name, table->name, own)};
        if (strcmp(own, lookup) == 0)
            continue;
        name = format(parser, "%s lookup", name);
        *PARSER_APPEND(parser, indexes, *ret_count) = (struct index){
            name, format(parser, "CREATE INDEX %q ON %q (%s)", name, table->name, lookup)};
    }
    return indexes;
}
