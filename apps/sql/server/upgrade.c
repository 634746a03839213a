/* SPDX-License-Identifier: Apache-2.0
 *
 * Converts a database of release 0.2.0, in one transaction, before its first statement. That
 * release held DECIMAL values as doubles, and its collations knew fewer letters and counted
 * trailing spaces.
 */
#include "server/session.h"

static bool needs_copy(const struct table *table)
{
    for (const struct column *column = table->columns;
         column && column < table->columns + table->column_count; column++)
        if (kind_has_collation(column->type.kind) || column->type.kind == KIND_DECIMAL ||
            (column->is_key && !column->is_auto && type_is_wide(&column->type)))
            return true;
    for (unsigned i = 0; i < table->key_count; i++)
        if (table->keys[i].kind == KEY_CHECK)
            return true;
    return false;
}

/* A key whose rows are no longer distinct keeps its old collation, and so all its rows. */
static void keep_if_duplicates(struct session *session, struct table *table, const struct key *key)
{
    struct parser *parser = &session->statement.parser;
    struct string terms = {0}, condition = {0};
    bool has_text = false;
    for (const struct key_part *part = key->parts; part < key->parts + key->part_count; part++) {
        struct key one = {key->kind,
                          .parts = &(struct key_part){part->column, .prefix = part->prefix},
                          .part_count = 1};
        has_text |= kind_has_collation(table_column(table, part->column)->type.kind);
        string_separate(parser, &terms);
        string_add(parser, &terms, "%s", key_print_sqlite(parser, table, &one, true));
        string_add(parser, &condition, " AND %q NOT NULL", part->column);
    }
    if (!has_text ||
        statement_query(session,
                        format(parser,
                               "SELECT 1 FROM %q WHERE 1%s GROUP BY %s HAVING count(*) > 1 LIMIT 1",
                               table->name, condition.text, terms.text))
                .type == VALUE_NULL)
        return;
    for (unsigned i = 0; i < key->part_count; i++) {
        struct column *column = table_column(table, key->parts[i].column);
        column->has_old_keys = kind_has_collation(column->type.kind);
    }
    gateway_say("database %s: unique key '%s' of table '%s' has rows that are now equal. All are "
                "kept. Remove the duplicates, then define the key's text columns again with ALTER "
                "TABLE ... MODIFY",
                session->statement.database, key->name, table->name);
}

static void upgrade_table(struct session *session, const struct table *old)
{
    struct parser *parser = &session->statement.parser;
    struct table table = checks_load_table(session, old);
    struct string items = {0};
    for (unsigned i = 0; i < table.key_count; i++)
        if (table.keys[i].kind <= KEY_UNIQUE)
            keep_if_duplicates(session, &table, &table.keys[i]);
        else if (table.keys[i].kind == KEY_CHECK)
            checks_convert(session, &table, &table.keys[i]);
    for (const struct column *column = table.columns; column < table.columns + table.column_count;
         column++) {
        string_separate(parser, &items);
        string_add(parser, &items,
                   column->type.kind == KIND_DECIMAL ? "leat_round(leat_decimal(%q), %u, 0)" : "%q",
                   column->name, column->type.scale);
    }
    alter_copy(session, old, &table, items.text);
    alter_store(session, &table);
}

void upgrade_database(struct session *session)
{
    struct engine *engine = session->statement.engine;
    if (engine->format >= FORMAT_SERVED) /* another connection was first */
        return;
    engine_check_references(engine, false);
    engine->is_spent = true;
    engine->deadline_ns = FIBER_FOREVER;
    gateway_say("database %s: converting it from the format of release 0.2.0",
                session->statement.database);
    statement_execute(session, "PRAGMA ignore_check_constraints = ON"); /* no row may be lost */
    for (unsigned i = 0; i < engine->schema.table_count; i++)
        if (needs_copy(&engine->schema.tables[i]))
            upgrade_table(session, &engine->schema.tables[i]);
    format_announce(session);
}
