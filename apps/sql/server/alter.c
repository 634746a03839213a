/* SPDX-License-Identifier: Apache-2.0
 *
 * Changes the stored definitions, and SQLite's tables and indexes with them. A table is copied only
 * if its stored rows would not fit the new definition. Otherwise SQLite's text of it is replaced.
 */
#include <string.h>

#include "server/session.h"

#define COPY_TABLE "leat_copy"

static struct parser *parser_of(struct session *session)
{
    return &session->statement.parser;
}

static const char *literal(struct session *session, struct value value)
{
    return expression_inline(parser_of(session), value).sql;
}

/* ---- definitions ---- */

static void forget(struct session *session, const char *name)
{
    statement_execute(session,
                      format(parser_of(session), "DELETE FROM " SCHEMA_TABLE " WHERE name = %s",
                             literal(session, value_text(name))));
}

static void remember(struct session *session, const char *name, const char *definition)
{
    statement_execute(session, "CREATE TABLE IF NOT EXISTS " SCHEMA_TABLE
                               " (name TEXT PRIMARY KEY COLLATE NOCASE, definition TEXT NOT NULL)");
    statement_execute(session,
                      format(parser_of(session), "REPLACE INTO " SCHEMA_TABLE " VALUES (%s, %s)",
                             literal(session, value_text(name)),
                             literal(session, value_text(definition))));
}

void alter_store(struct session *session, const struct table *table)
{
    const char *definition = table_print(parser_of(session), table, true);
    table_load(parser_of(session), table->name, definition); /* what is stored must load */
    remember(session, table->name, definition);
}

void alter_set_collation(struct session *session, enum collation collation)
{
    struct engine *engine = session->statement.engine;
    remember(session, "",
             format(parser_of(session), "%s%s", collations[collation].name,
                    engine->honours_isolation ? ISOLATION_MARK : ""));
    format_announce(session);
}

/* ---- checks ---- */

void alter_check_name(struct session *session, const char *name)
{
    if (strncasecmp(name, "sqlite_", 7) == 0 || strncasecmp(name, "leat_index ", 11) == 0 ||
        word_in(name, "|LEAT_SCHEMA|LEAT_COPY|LEAT_CHANGE|EXCLUDED|"))
        parser_fail(parser_of(session), ER_TABLE_NAME, "The table name '%s' is reserved", name);
    if (schema_find(session->statement.translator.schema, name))
        parser_fail(parser_of(session), ER_TABLE_EXISTS, "Table '%s' already exists", name);
}

const struct table *alter_find_child(struct session *session, const char *name, const char *except)
{
    const struct schema *schema = session->statement.translator.schema;
    for (unsigned t = 0; t < schema->table_count; t++) {
        const struct table *table = &schema->tables[t];
        if (except && strcasestr(except, format(parser_of(session), "%q", table->name)))
            continue;
        for (unsigned k = 0; k < table->key_count; k++)
            if (table->keys[k].parent && strcasecmp(table->keys[k].parent, name) == 0)
                return table;
    }
    return NULL;
}

static void check_foreign_key(struct parser *parser, const struct table *table,
                              const struct key *key, const struct table *parent)
{
    bool sets_null = word_in(key->on_delete ? key->on_delete : "-", "|SET NULL|") ||
                     word_in(key->on_update ? key->on_update : "-", "|SET NULL|");
    for (unsigned i = 0; i < key->part_count; i++) {
        const struct column *mine = table_column(table, key->parts[i].column),
                            *theirs = table_column(parent, key->parent_parts[i].column);
        const char *fault =
            !theirs                                ? "refers to a column that does not exist"
            : mine->type.kind != theirs->type.kind ? "refers to a column of another type"
            : sets_null && mine->is_required       ? "is NOT NULL, but its action is SET NULL"
                                                   : NULL;
        if (fault)
            parser_fail(parser, ER_FOREIGN_KEY,
                        "Cannot add foreign key constraint '%s': column '%s' %s", key->name,
                        mine->name, fault);
    }
}

/* `old` is NULL if the table is new. */
static void check_parents(struct session *session, const struct table *old,
                          const struct table *table)
{
    for (const struct key *key = table->keys; key && key < table->keys + table->key_count; key++) {
        if (!key->parent || !session->checks_references)
            continue;
        const struct table *parent =
            strcasecmp(key->parent, table->name) == 0
                ? table
                : schema_find(session->statement.translator.schema, key->parent);
        if (!parent)
            parser_fail(parser_of(session), ER_NO_PARENT_TABLE,
                        "Failed to open the referenced table '%s'", key->parent);
        if (!old || !key_find(old, key->name, false))
            check_foreign_key(parser_of(session), table, key, parent);
    }
}

static const char *stored(struct session *session, const struct table *table,
                          const struct column *column, const char *sql)
{
    session->statement.engine->altered = table;
    return store_call(&session->statement.translator, table, column, sql);
}

static bool succeeds(struct session *session, const char *sql)
{
    struct fault ignored;
    return engine_run(session->statement.engine, &(struct request){.sql = sql}, &ignored) == 0;
}

static void check_defaults(struct session *session, const struct table *old,
                           const struct table *table)
{
    struct parser *parser = parser_of(session);
    for (const struct column *column = table->columns;
         column < table->columns + table->column_count; column++) {
        if (!column->fallback)
            continue;
        const struct column *was = old && column->origin ? table_column(old, column->origin) : NULL;
        if (is_zoned(&session->statement.translator, &column->type) &&
            strpbrk(column->fallback, "123456789") &&
            !(was && was->fallback && strcmp(was->fallback, column->fallback) == 0))
            parser_refuse(parser, "this default of a TIMESTAMP in a session that is not in UTC");
        struct translator plain = {.parser = parser,
                                   .schema = &(struct schema){0},
                                   .database = "",
                                   .now_micros = session->statement.now_micros};
        if (column->is_auto ||
            !succeeds(session,
                      format(parser, "SELECT %s",
                             stored(session, table, column, translate_default(&plain, column)))))
            parser_fail(parser, ER_DEFAULT, "Invalid default value for '%s'", column->name);
    }
}

static int refuse_orphan(void *context, const struct value *row, unsigned count,
                         struct fault *fault)
{
    (void)context;
    (void)count;
    return fault_set(fault, ER_NO_PARENT, "A row of '%.*s' violates a foreign key constraint",
                     (int)row[0].length, row[0].bytes);
}

static void check_references(struct session *session, const struct table *table, bool as_parent)
{
    struct parser *parser = parser_of(session);
    struct request check = {
        format(parser, as_parent ? "PRAGMA foreign_key_check" : "PRAGMA foreign_key_check(%q)",
               table->name),
        .on_row = refuse_orphan, .is_outer = true};
    if (session->checks_references && engine_run(session->statement.engine, &check, &parser->fault))
        parser_throw(parser);
}

static bool has_key(const struct table *table, const struct key *key)
{
    const struct key *other = key_find(table, key->name, key->kind <= KEY_PLAIN);
    bool is_same = other && other->kind == key->kind && other->part_count == key->part_count &&
                   (!key->text || strcmp(key->text, other->text) == 0) &&
                   (!key->parent || strcmp(key->parent, other->parent) == 0);
    for (unsigned i = 0; is_same && i < key->part_count; i++)
        is_same = strcmp(key->parts[i].column, other->parts[i].column) == 0 &&
                  (!key->parent ||
                   strcmp(key->parent_parts[i].column, other->parent_parts[i].column) == 0);
    return is_same;
}

/* Checks the rows of a table that was not copied against its new constraints. */
static void check_new_keys(struct session *session, const struct table *old,
                           const struct table *table)
{
    for (unsigned i = 0; i < table->key_count; i++) {
        const struct key *key = &table->keys[i];
        if (key->kind == KEY_FOREIGN && !has_key(old, key))
            check_references(session, table, false);
        if (key->kind == KEY_CHECK && !key->sql)
            checks_verify(session, table, key);
    }
}

/* ---- SQLite's tables ---- */

static bool has_index(const struct index *indexes, unsigned count, const struct index *index)
{
    for (unsigned i = 0; i < count; i++)
        if (strcmp(indexes[i].sql, index->sql) == 0)
            return true;
    return false;
}

/* Drops or creates the table's indexes that `except`, which may be NULL, does not have. */
static void change_indexes(struct session *session, const struct table *owner,
                           const struct table *except, bool drops)
{
    struct parser *parser = parser_of(session);
    unsigned count, other_count = 0;
    const struct index *indexes = table_indexes(parser, owner, &count);
    const struct index *others = except ? table_indexes(parser, except, &other_count) : NULL;
    for (unsigned i = 0; i < count; i++) {
        if (!has_index(others, other_count, &indexes[i]))
            statement_execute(session, drops ? format(parser, "DROP INDEX %q", indexes[i].name)
                                             : indexes[i].sql);
    }
}

static void forget_counter(struct session *session, const struct table *table)
{
    statement_execute(session,
                      format(parser_of(session), "DELETE FROM %s.sqlite_sequence WHERE name = %s",
                             table_file(table), literal(session, value_text(table->name))));
}

void alter_set_last_auto(struct session *session, const struct table *table, int64_t last)
{
    forget_counter(session, table);
    statement_execute(session,
                      format(parser_of(session), "INSERT INTO %s.sqlite_sequence VALUES (%s, %s)",
                             table_file(table), literal(session, value_text(table->name)),
                             literal(session, value_integer(last))));
}

/* SQLite creates sqlite_sequence only for a row id. */
static void provide_counter(struct session *session, const struct table *table)
{
    if (!table_auto_column(table) || table_auto_column(table) == table_row_id(table))
        return;
    statement_execute(session,
                      "CREATE TABLE " COPY_TABLE " (id INTEGER PRIMARY KEY AUTOINCREMENT)");
    statement_execute(session, "DROP TABLE " COPY_TABLE);
}

static void drop_rows(struct session *session, const struct table *table)
{
    statement_execute(session, format(parser_of(session), "DROP TABLE main.%q", table->name));
    if (table_auto_column(table))
        forget_counter(session, table);
}

static void create_rows(struct session *session, const struct table *table)
{
    struct parser *parser = parser_of(session);
    statement_execute(session, format(parser, "CREATE TABLE %q %s", table->name,
                                      table_print_sqlite(parser, table)));
    provide_counter(session, table);
    change_indexes(session, table, NULL, false);
}

void alter_create(struct session *session, const struct table *table)
{
    if (!table->query) {
        check_parents(session, NULL, table);
        check_defaults(session, NULL, table);
        create_rows(session, table);
    }
    if (table->next_auto && table_auto_column(table))
        alter_set_last_auto(session, table, (int64_t)table->next_auto - 1);
    alter_store(session, table);
    format_announce(session);
}

void alter_drop(struct session *session, const struct table *table)
{
    if (!table->query)
        drop_rows(session, table);
    forget(session, table->name);
    format_announce(session);
}

void alter_truncate(struct session *session, const struct table *table)
{
    struct table same = checks_load_table(session, table);
    drop_rows(session, table);
    create_rows(session, &same);
}

void alter_copy(struct session *session, const struct table *old, const struct table *table,
                const char *items)
{
    struct parser *parser = parser_of(session);
    int64_t next_auto = statement_next_auto(session, old);
    for (unsigned i = 0; i < table->column_count; i++)
        table->columns[i].initial = NULL;
    session->statement.engine->altered = table;
    session->statement.engine->effects.next_auto = table->next_auto ? (int64_t)table->next_auto : 1;
    provide_counter(session, table);
    statement_execute(session, format(parser, "CREATE TABLE " COPY_TABLE " %s",
                                      table_print_sqlite(parser, table)));
    statement_execute(session,
                      format(parser, "INSERT INTO " COPY_TABLE " SELECT %s FROM %q NOT INDEXED",
                             items, old->name));
    drop_rows(session, old);
    statement_execute(session,
                      format(parser, "ALTER TABLE " COPY_TABLE " RENAME TO %q", table->name));
    if (table_auto_column(table))
        alter_set_last_auto(session, table,
                            (next_auto ? next_auto : statement_next_auto(session, table)) - 1);
    session->statement.engine->attempted = NULL;
    change_indexes(session, table, NULL, false);
}

/* SQLite documents this way for changes that leave the stored rows valid. */
static void redefine(struct session *session, const struct table *table)
{
    struct parser *parser = parser_of(session);
    const char *sql =
        format(parser, "CREATE TABLE %q %s", table->name, table_print_sqlite(parser, table));
    /* A definition that SQLite cannot parse would make the whole database unreadable. */
    statement_execute(session, format(parser, "CREATE TABLE " COPY_TABLE " %s",
                                      table_print_sqlite(parser, table)));
    statement_execute(session, "DROP TABLE " COPY_TABLE);
    statement_execute(session, "PRAGMA writable_schema = ON");
    statement_execute(
        session,
        format(parser, "UPDATE sqlite_master SET sql = %s WHERE type = 'table' AND name = %s",
               literal(session, value_text(sql)), literal(session, value_text(table->name))));
    statement_execute(session, "PRAGMA writable_schema = RESET");
}

/* ---- ALTER TABLE ---- */

/* MySQL gives a new column without a default the zero of its type. */
static const char *initial_value(struct session *session, const struct table *table,
                                 const struct column *column)
{
    const char *sql = column->is_auto ? "leat_auto(NULL, 0)"
                                      : translate_default(&session->statement.translator, column);
    if (!sql)
        sql = column->type.kind == KIND_ENUM        ? "1"
              : kind_is_number(column->type.kind)   ? "0"
              : kind_is_temporal(column->type.kind) ? "'0'"
              : column->type.is_json                ? "'null'"
                                                    : "''";
    return stored(session, table, column, sql);
}

static bool keeps_primary_key(const struct table *old, const struct table *table)
{
    const struct key *before = table_primary_key(old), *after = table_primary_key(table);
    if (!before || !after || before->part_count != after->part_count)
        return !before && !after;
    for (unsigned i = 0; i < after->part_count; i++)
        if (table_column(old, before->parts[i].column) - old->columns !=
                table_column(table, after->parts[i].column) - table->columns ||
            before->parts[i].is_descending != after->parts[i].is_descending)
            return false;
    return true;
}

static const char *converted_columns(struct session *session, const struct table *old,
                                     const struct table *table)
{
    struct parser *parser = parser_of(session);
    struct string items = {0};
    for (const struct column *column = table->columns;
         column < table->columns + table->column_count; column++) {
        session->statement.engine->is_strict |= column->generated != NULL; /* as in INSERT */
        if (column->generated)
            continue;
        string_separate(parser, &items);
        if (!column->origin) {
            string_add(parser, &items, "%s", initial_value(session, table, column));
            continue;
        }
        const struct column *was = table_column(old, column->origin);
        struct expression value = {format(parser, "%q", column->origin), .type = was->type};
        /* leat_store notes the values of a new primary key, for the message of a duplicate. */
        if (alter_keeps_values(parser, was, column) &&
            (!column->is_key || keeps_primary_key(old, table))) {
            string_add(parser, &items, "%s", value.sql);
            continue;
        }
        if (was->type.kind == KIND_TEXT && type_is(&was->type, FIELD_STRING) &&
            column->type.kind == KIND_BLOB && algorithm_keeps_spaces(parser, old, table))
            value.sql = format(parser, "leat_pad(%s, %u, ' ', 0)", value.sql, was->type.length);
        struct translator *translator = &session->statement.translator;
        const char *sql = store_prepare(translator, column, as_read(translator, value));
        if (column->is_auto && !was->is_auto)
            sql = format(parser, "leat_auto(%s, %u)", sql, session->keeps_zero);
        string_add(parser, &items, "%s", stored(session, table, column, sql));
    }
    return items.text;
}

bool alter_keeps_values(struct parser *parser, const struct column *old,
                        const struct column *column)
{
    const struct type *from = &old->type, *to = &column->type;
    if (!column->origin || strcmp(column->origin, old->name) != 0 ||
        column->is_required > old->is_required || column->is_auto != old->is_auto ||
        strcmp(old->generated ? old->generated : "", column->generated ? column->generated : "") !=
            0 ||
        (kind_has_collation(to->kind) &&
         collations[to->collation].charset > collations[from->collation].charset) ||
        strcmp(column_print_sqlite(parser, old), column_print_sqlite(parser, column)) != 0)
        return false;
    if (from->declared == to->declared && from->kind == KIND_ENUM) {
        unsigned same = 0;
        while (same < from->member_count && same < to->member_count &&
               strcmp(from->members[same], to->members[same]) == 0)
            same++;
        return same == from->member_count;
    }
    if (from->declared == to->declared && type_is(from, FIELD_VAR_STRING))
        return to->length >= from->length;
    return strcmp(type_print(parser, from), type_print(parser, to)) == 0;
}

/* Finds the literal that old rows will show for a new last column, or returns false. */
static bool find_initial(struct session *session, const struct table *table, struct column *column)
{
    struct parser *parser = parser_of(session);
    unsigned volatile_count = session->statement.translator.volatile_count;
    const char *sql = initial_value(session, table, column);
    if (column->origin || column->is_auto || column->generated ||
        session->statement.translator.volatile_count > volatile_count ||
        (!column->fallback && !column->defaults_to_now && column->is_required &&
         kind_is_date(column->type.kind)) || /* only rows need a zero date */
        !succeeds(session, format(parser, "SELECT %s", sql)))
        return false;
    struct value quoted = statement_query(session, format(parser, "SELECT quote(%s)", sql));
    const char *text = parser_copy(parser, quoted.bytes, quoted.length);
    column->initial = strcmp(text, "NULL") == 0 ? NULL : text;
    return statement_query(session, format(parser,
                                           column->type.is_json && column->initial
                                               ? "SELECT %s IS %s AND json_valid(%s)"
                                               : "SELECT %s IS %s",
                                           text, sql, text))
        .integer;
}

static bool keeps_rows(struct session *session, const struct table *old, struct table *table)
{
    if (table->column_count < old->column_count || !keeps_primary_key(old, table))
        return false;
    for (unsigned i = 0; i < table->column_count; i++)
        if (i < old->column_count
                ? !alter_keeps_values(parser_of(session), &old->columns[i], &table->columns[i])
                : !find_initial(session, table, &table->columns[i]))
            return false;
    return true;
}

/* Makes the child's foreign keys follow a parent's new names. Returns whether any has changed. */
static bool follow_parent(struct parser *parser, struct table *child, const struct table *old,
                          const struct table *parent)
{
    bool has_changed = false;
    for (struct key *key = child->keys; key && key < child->keys + child->key_count; key++) {
        if (!key->parent || strcasecmp(key->parent, old->name) != 0)
            continue;
        has_changed |= strcmp(old->name, parent->name) != 0;
        key->parent = parent->name;
        for (struct key_part *part = key->parent_parts; part < key->parent_parts + key->part_count;
             part++) {
            const struct column *column = parent->columns, *end = column + parent->column_count;
            while (column < end &&
                   (!column->origin || strcasecmp(column->origin, part->column) != 0))
                column++;
            if (column == end && !table_column(parent, part->column))
                parser_fail(parser, ER_DROP_REFERENCED,
                            "Cannot drop column '%s': the foreign key '%s' of '%s' refers to it",
                            part->column, key->name, child->name);
            has_changed |= column < end && strcasecmp(column->name, part->column) != 0;
            part->column = column < end ? column->name : part->column;
        }
    }
    return has_changed;
}

static void update_children(struct session *session, const struct table *old,
                            const struct table *table)
{
    struct parser *parser = parser_of(session);
    const struct schema *schema = session->statement.translator.schema;
    for (const struct table *other = schema->tables; other < schema->tables + schema->table_count;
         other++) {
        if (other == old || other->query || !strstr(other->definition, "REFERENCES"))
            continue;
        struct table child = checks_load_table(session, other);
        if (!follow_parent(parser, &child, old, table))
            continue;
        redefine(session, &child);
        alter_store(session, &child);
    }
}

/* Of a change that copies no rows. */
static enum effort effort_of(struct session *session, const struct table *old,
                             const struct table *table)
{
    unsigned count, old_count;
    const struct index *indexes = table_indexes(parser_of(session), table, &count);
    const struct index *old_indexes = table_indexes(parser_of(session), old, &old_count);
    for (unsigned i = 0; i < count; i++)
        if (!has_index(old_indexes, old_count, &indexes[i]))
            return EFFORT_READ;
    for (const struct key *key = table->keys; key && key < table->keys + table->key_count; key++)
        if (key->kind == KEY_CHECK
                ? !key->sql
                : key->parent && session->checks_references && !has_key(old, key))
            return EFFORT_READ;
    return EFFORT_NONE;
}

void alter_replace(struct session *session, const struct table *old, struct table *table)
{
    struct parser *parser = parser_of(session);
    bool is_renamed = strcmp(old->name, table->name) != 0, loses_key = false;
    if (is_renamed)
        alter_check_name(session, table->name);
    follow_parent(parser, table, old, table);
    bool is_copied = !keeps_rows(session, old, table);
    checks_update(parser, old, table);
    enum effort effort = is_copied ? EFFORT_COPY : effort_of(session, old, table);
    algorithm_check(session, old, table, effort);
    if (!is_renamed && effort == EFFORT_NONE && !table->next_auto &&
        strcmp(table_print(parser, table, true), old->definition) == 0)
        return;
    check_parents(session, old, table);
    check_defaults(session, old, table);
    if (translate_zone(&session->statement.translator) &&
        statement_query(session, format(parser, "SELECT 1 FROM %q LIMIT 1", old->name)).type !=
            VALUE_NULL)
        refuse_zoned_rules(&session->statement.translator, table, is_copied);
    if (is_copied) {
        alter_copy(session, old, table, converted_columns(session, old, table));
    } else {
        change_indexes(session, old, table, true);
        if (is_renamed)
            statement_execute(
                session, format(parser, "ALTER TABLE %q RENAME TO %q", old->name, table->name));
        redefine(session, table);
        session->statement.engine->attempted = NULL;
        change_indexes(session, table, old, false);
    }
    update_children(session, old, table);
    for (unsigned i = 0; i < old->key_count; i++)
        loses_key |= old->keys[i].kind <= KEY_UNIQUE && !has_key(table, &old->keys[i]);
    bool is_parent = alter_find_child(session, old->name, NULL) != NULL;
    if (is_copied || (is_parent && loses_key))
        check_references(session, table, is_parent);
    if (!is_copied)
        check_new_keys(session, old, table);
    if (table->next_auto && table_auto_column(table)) {
        alter_set_last_auto(session, table, (int64_t)table->next_auto - 1);
        alter_set_last_auto(session, table,
                            statement_next_auto(session, table) - 1); /* not below the rows */
    }
    forget(session, old->name);
    alter_store(session, table);
    format_announce(session);
}
