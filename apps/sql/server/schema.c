/* SPDX-License-Identifier: Apache-2.0
 *
 * Statements that change the schema. Each commits the open transaction and is a transaction itself.
 * ALTER TABLE copies the table, unless it changes only indexes or the name.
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
    struct translator translator = {.parser = parser_of(session)};
    return expression_value(&translator, value).sql;
}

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

/* Raises SQLite's schema cookie, which makes every engine read the definitions again. */
static void announce(struct session *session)
{
    statement_execute(session, "CREATE VIEW leat_change AS SELECT 1");
    statement_execute(session, "DROP VIEW leat_change");
}

static void store_table(struct session *session, const struct table *table)
{
    const char *definition = table_print(parser_of(session), table);
    table_load(parser_of(session), table->name, definition); /* what is stored must load */
    remember(session, table->name, definition);
    announce(session);
}

static void check_new_name(struct session *session, const char *name)
{
    if (strncasecmp(name, "sqlite_", 7) == 0 || strncasecmp(name, "leat_index ", 11) == 0 ||
        word_in(name, "|LEAT_SCHEMA|LEAT_COPY|LEAT_CHANGE|EXCLUDED|"))
        parser_fail(parser_of(session), ER_TABLE_NAME, "The table name '%s' is reserved", name);
    if (schema_find(session->statement.translator.schema, name))
        parser_fail(parser_of(session), ER_TABLE_EXISTS, "Table '%s' already exists", name);
}

/* Another table whose foreign key refers to this one. */
static const struct table *find_child(struct session *session, const char *name,
                                      const char *dropped)
{
    const struct schema *schema = session->statement.translator.schema;
    for (unsigned t = 0; t < schema->table_count; t++) {
        const struct table *table = &schema->tables[t];
        if (dropped && strcasestr(dropped, format(parser_of(session), "%q", table->name)))
            continue;
        for (unsigned k = 0; k < table->key_count; k++)
            if (table->keys[k].parent && strcasecmp(table->keys[k].parent, name) == 0)
                return table;
    }
    return NULL;
}

static void check_parents(struct session *session, const struct table *table)
{
    for (unsigned i = 0; i < table->key_count && session->checks_references; i++) {
        const char *parent = table->keys[i].parent;
        if (parent && strcasecmp(parent, table->name) != 0 &&
            !schema_find(session->statement.translator.schema, parent))
            parser_fail(parser_of(session), ER_NO_PARENT_TABLE,
                        "Failed to open the referenced table '%s'", parent);
    }
}

static void check_defaults(struct session *session, const struct table *table)
{
    struct statement *statement = &session->statement;
    statement->engine->altered = table;
    for (const struct column *column = table->columns;
         column < table->columns + table->column_count; column++) {
        if (!column->fallback)
            continue;
        struct expression value =
            expression_of(translate_default(&statement->translator, column), KIND_TEXT);
        const char *sql = format(&statement->parser, "SELECT %s",
                                 translate_store(&statement->translator, table, column, value));
        if (column->is_auto ||
            engine_run(statement->engine, &(struct request){.sql = sql}, &statement->parser.fault))
            parser_fail(&statement->parser, ER_DEFAULT, "Invalid default value for '%s'",
                        column->name);
    }
}

/* Whether the other table has the same index. */
static bool has_index(struct parser *parser, const struct table *table, const char *sql)
{
    for (unsigned i = 0; table && i < table->key_count; i++) {
        const char *other = index_print_sqlite(parser, table, &table->keys[i]);
        if (other && strcmp(other, sql) == 0)
            return true;
    }
    return false;
}

static void update_indexes(struct session *session, const struct table *old,
                           const struct table *table)
{
    struct parser *parser = parser_of(session);
    for (unsigned i = 0; old && i < old->key_count; i++) {
        const char *sql = index_print_sqlite(parser, old, &old->keys[i]);
        if (sql && !has_index(parser, table, sql))
            statement_execute(
                session, format(parser, "DROP INDEX %q", index_name(parser, old, &old->keys[i])));
    }
    for (unsigned i = 0; i < table->key_count; i++) {
        const char *sql = index_print_sqlite(parser, table, &table->keys[i]);
        if (sql && !has_index(parser, old, sql))
            statement_execute(session, sql);
    }
}

static void set_last_auto(struct session *session, const char *table, int64_t last)
{
    struct parser *parser = parser_of(session);
    const char *name = literal(session, value_text(table));
    statement_execute(session, format(parser, "DELETE FROM sqlite_sequence WHERE name = %s", name));
    statement_execute(session, format(parser, "INSERT INTO sqlite_sequence VALUES (%s, %s)", name,
                                      literal(session, value_integer(last))));
}

static int64_t query_integer(struct session *session, const char *sql)
{
    int64_t integer = 0;
    if (engine_integer(session->statement.engine, sql, &integer, &parser_of(session)->fault))
        parser_throw(parser_of(session));
    return integer;
}

static const struct table *existing_table(struct session *session)
{
    struct translator *translator = &session->statement.translator;
    const struct table *table = translate_find_table(translator, translate_table_name(translator));
    if (table->query)
        parser_refuse(translator->parser, "this statement for a view");
    return table;
}

/* ---- CREATE ---- */

static void create_table(struct session *session)
{
    struct parser *parser = parser_of(session);
    struct translator *translator = &session->statement.translator;
    bool may_exist = take(parser, "IF NOT EXISTS");
    struct table table = {.name = translate_table_name(translator),
                          .is_binary = translator->schema->is_binary};
    if (take(parser, "LIKE")) {
        table = table_load(parser, table.name, existing_table(session)->definition);
        expect_end(parser);
        for (unsigned i = table.key_count; i-- > 0;)
            if (table.keys[i].kind == KEY_FOREIGN)
                table_drop_key(parser, &table, table.keys[i].name, false);
    } else {
        table_parse(parser, &table);
    }
    if (may_exist && schema_find(translator->schema, table.name))
        return;
    check_new_name(session, table.name);
    check_parents(session, &table);
    check_defaults(session, &table);
    statement_execute(session, format(parser, "CREATE TABLE %q %s", table.name,
                                      table_print_sqlite(parser, &table)));
    update_indexes(session, NULL, &table);
    if (table.next_auto && table_auto_column(&table))
        set_last_auto(session, table.name, (int64_t)table.next_auto - 1);
    store_table(session, &table);
}

static void create_view(struct session *session, bool replaces)
{
    struct parser *parser = parser_of(session);
    struct translator *translator = &session->statement.translator;
    struct table view = {.name = translate_table_name(translator)}, result;
    expect(parser, "AS");
    const struct token *first = parser->token;
    translator->default_database = translator->database;
    if (parser->parameter_count)
        parser_refuse(parser, "parameters in a view");
    translate_query(translator, &result);
    expect_end(parser);
    view.query = parser_source(parser, first);
    const struct table *old = schema_find(translator->schema, view.name);
    if (!(replaces && old && old->query))
        check_new_name(session, view.name);
    store_table(session, &view);
}

/* ---- ALTER ---- */

/* MySQL gives a new column without a default the zero of its type. */
static const char *initial_value(struct session *session, const struct column *column)
{
    const char *sql = translate_default(&session->statement.translator, column);
    if (column->is_auto)
        return "row_number() OVER ()";
    if (sql)
        return sql;
    if (column->type.kind == KIND_ENUM)
        return "1";
    return kind_is_number(column->type.kind) ? "0" : "''";
}

static void copy_table(struct session *session, const struct table *old, const struct table *table)
{
    struct parser *parser = parser_of(session);
    struct translator *translator = &session->statement.translator;
    struct string items = {0};
    for (const struct column *column = table->columns;
         column < table->columns + table->column_count; column++) {
        struct expression value;
        if (column->origin)
            value = (struct expression){format(parser, "%q", column->origin),
                                        .type = table_column(old, column->origin)->type};
        else
            value = expression_of(initial_value(session, column), KIND_TEXT);
        string_add(parser, &items, items.length ? ", %s" : "%s",
                   translate_store(translator, table, column, value));
    }
    int64_t last = 0;
    if (table_auto_column(old))
        last =
            query_integer(session, format(parser, "SELECT seq FROM sqlite_sequence WHERE name = %s",
                                          literal(session, value_text(old->name))));
    statement_execute(session, format(parser, "CREATE TABLE " COPY_TABLE " %s",
                                      table_print_sqlite(parser, table)));
    statement_execute(session, format(parser, "INSERT INTO " COPY_TABLE " SELECT %s FROM %q",
                                      items.text, old->name));
    statement_execute(session, format(parser, "DROP TABLE %q", old->name));
    statement_execute(session,
                      format(parser, "ALTER TABLE " COPY_TABLE " RENAME TO %q", table->name));
    if (last && table_auto_column(table))
        set_last_auto(session, table->name, last);
    update_indexes(session, NULL, table);
}

static int refuse_orphan(void *context, const struct value *row, unsigned count,
                         struct fault *fault)
{
    (void)context;
    (void)count;
    return fault_set(fault, ER_NO_PARENT, "A row of '%.*s' violates a foreign key constraint",
                     (int)row[0].length, row[0].bytes);
}

static bool has_same_rows(struct parser *parser, const struct table *old, const struct table *table)
{
    if (old->column_count != table->column_count ||
        strcmp(table_print_sqlite(parser, old), table_print_sqlite(parser, table)) != 0)
        return false;
    for (unsigned i = 0; i < old->column_count; i++) {
        const struct column *column = &table->columns[i];
        if (!column->origin || strcmp(column->origin, old->columns[i].name) != 0 ||
            strcmp(type_print(parser, &column->type), type_print(parser, &old->columns[i].type)) !=
                0)
            return false;
    }
    return true;
}

static void replace_table(struct session *session, const struct table *old,
                          const struct table *table)
{
    struct parser *parser = parser_of(session);
    bool is_renamed = strcmp(old->name, table->name) != 0;
    bool is_parent = find_child(session, old->name, NULL) != NULL;
    if (is_renamed && is_parent)
        parser_refuse(parser, "renaming a table that a foreign key refers to");
    if (is_renamed)
        check_new_name(session, table->name);
    if (!is_renamed && !table->next_auto &&
        strcmp(table_print(parser, table), old->definition) == 0 &&
        has_same_rows(parser, old, table))
        return;
    check_parents(session, table);
    check_defaults(session, table);
    bool is_copied = !has_same_rows(parser, old, table);
    if (is_copied) {
        copy_table(session, old, table);
    } else {
        if (is_renamed)
            statement_execute(
                session, format(parser, "ALTER TABLE %q RENAME TO %q", old->name, table->name));
        update_indexes(session, old, table);
    }
    struct request check = {
        format(parser, is_parent ? "PRAGMA foreign_key_check" : "PRAGMA foreign_key_check(%q)",
               table->name),
        .on_row = refuse_orphan};
    if (session->checks_references && (is_copied || is_parent) &&
        engine_run(session->statement.engine, &check, &parser->fault))
        parser_throw(parser);
    if (table->next_auto && table_auto_column(table))
        set_last_auto(session, table->name, (int64_t)table->next_auto - 1);
    forget(session, old->name);
    store_table(session, table);
}

enum alteration { ALTER_ANY, ALTER_RENAME, ALTER_ADD_KEY, ALTER_ADD_UNIQUE, ALTER_DROP_KEY };

static void alter(struct session *session, enum alteration alteration)
{
    struct parser *parser = parser_of(session);
    const char *index = alteration >= ALTER_ADD_KEY ? expect_name(parser) : NULL;
    if (index)
        expect(parser, "ON");
    const struct table *old = existing_table(session);
    struct table table = table_load(parser, old->name, old->definition);
    if (alteration == ALTER_RENAME) {
        expect(parser, "TO");
        table.name = translate_table_name(&session->statement.translator);
    } else if (alteration == ALTER_DROP_KEY) {
        table_drop_key(parser, &table, index, true);
    } else if (index) {
        table_add_index(parser, &table, alteration == ALTER_ADD_KEY ? KEY_PLAIN : KEY_UNIQUE,
                        index);
    } else {
        table_alter(parser, &table);
    }
    expect_end(parser);
    table_finish(parser, &table);
    replace_table(session, old, &table);
}

/* ---- DROP and TRUNCATE ---- */

static void drop(struct session *session, bool drops_views)
{
    struct parser *parser = parser_of(session);
    struct translator *translator = &session->statement.translator;
    bool may_be_missing = take(parser, "IF EXISTS");
    struct string dropped = {0};
    const char **names = NULL;
    unsigned count = 0;
    do {
        const char *name = translate_table_name(translator);
        const struct table *table = schema_find(translator->schema, name);
        if (table && (table->query != NULL) == drops_views) {
            *PARSER_APPEND(parser, names, count) = name;
            string_add(parser, &dropped, "%q ", name);
        } else if (!may_be_missing) {
            parser_fail(parser, ER_DROP_NO_TABLE, "Unknown table '%s.%s'", translator->database,
                        name);
        }
    } while (take(parser, ","));
    take_any(parser, "|RESTRICT|CASCADE|");
    expect_end(parser);
    for (unsigned i = 0; i < count; i++) {
        const struct table *child = find_child(session, names[i], dropped.text);
        if (child && session->checks_references)
            parser_fail(parser, ER_DROP_PARENT,
                        "Cannot drop table '%s': a foreign key of '%s' refers to it", names[i],
                        child->name);
        if (!drops_views)
            statement_execute(session, format(parser, "DROP TABLE %q", names[i]));
        forget(session, names[i]);
        announce(session);
    }
}

static void truncate_table(struct session *session)
{
    struct parser *parser = parser_of(session);
    const struct table *table = existing_table(session);
    expect_end(parser);
    if (session->checks_references &&
        find_child(session, table->name, format(parser, "%q", table->name)))
        parser_fail(parser, ER_TRUNCATE_PARENT,
                    "Cannot truncate a table referenced in a foreign key constraint");
    statement_execute(session, format(parser, "DROP TABLE %q", table->name));
    statement_execute(session, format(parser, "CREATE TABLE %q %s", table->name,
                                      table_print_sqlite(parser, table)));
    update_indexes(session, NULL, table);
}

/* ---- dispatch ---- */

/* A dump names these for each view. Rights apply to whole databases, so they change nothing. */
static void skip_view_options(struct parser *parser)
{
    if (take(parser, "ALGORITHM ="))
        expect_label(parser);
    if (take(parser, "DEFINER =") && expect_label(parser) &&
        parser->token->kind == TOKEN_USER_VARIABLE)
        parser->token++;
    if (take(parser, "SQL SECURITY"))
        expect_label(parser);
}

static void change_schema(struct session *session)
{
    struct parser *parser = parser_of(session);
    engine_check_references(session->statement.engine, false);
    session->statement.engine->is_spent = true; /* its copy of the schema becomes stale */
    if (take(parser, "CREATE TABLE")) {
        create_table(session);
    } else if (take(parser, "CREATE INDEX")) {
        alter(session, ALTER_ADD_KEY);
    } else if (take(parser, "CREATE UNIQUE INDEX")) {
        alter(session, ALTER_ADD_UNIQUE);
    } else if (take(parser, "DROP INDEX")) {
        alter(session, ALTER_DROP_KEY);
    } else if (take(parser, "ALTER TABLE")) {
        alter(session, ALTER_ANY);
    } else if (take(parser, "RENAME TABLE")) {
        alter(session, ALTER_RENAME);
    } else if (take(parser, "DROP TABLE") || take(parser, "DROP VIEW")) {
        drop(session, token_is(parser->token - 1, "VIEW"));
    } else if (take(parser, "TRUNCATE TABLE") || take(parser, "TRUNCATE")) {
        truncate_table(session);
    } else {
        expect(parser, "CREATE");
        bool replaces = take(parser, "OR REPLACE");
        skip_view_options(parser);
        expect(parser, "VIEW");
        create_view(session, replaces);
    }
}

static void make_binary(struct session *session)
{
    session->statement.engine->is_spent = true;
    remember(session, "", "utf8mb4_bin");
    announce(session);
}

static void database_statement(struct session *session, bool creates)
{
    struct parser *parser = parser_of(session);
    bool is_lenient = take(parser, creates ? "IF NOT EXISTS" : "IF EXISTS"), is_binary = false;
    const char *name = expect_name(parser);
    while (creates && parser->token->kind != TOKEN_END) {
        take(parser, "DEFAULT");
        if (take(parser, "ENCRYPTION =") ? !word_in(expect_label(parser), "|N|")
                                         : !collation_parse(parser, &is_binary))
            parser_refuse(parser, "this option of a database");
    }
    expect_end(parser);
    if (session->is_read_only)
        parser_fail(parser, ER_READ_ONLY, "Cannot execute statement in a READ ONLY transaction");
    transaction_commit(session);
    if (!creates) {
        catalog_drop(session, name, is_lenient);
        if (strcmp(session->database, name) == 0)
            session->database[0] = 0;
    } else if (catalog_create(session, name, is_lenient)) {
        session->statement.affected = 1;
        session->statement.database = name;
        if (is_binary)
            transaction_run(session, ACCESS_SCHEMA, make_binary);
    }
}

void schema_statement(struct session *session)
{
    struct parser *parser = parser_of(session);
    const struct token *first = parser->token++;
    bool creates = token_is(first, "CREATE");
    if ((creates || token_is(first, "DROP")) && take_any(parser, "|DATABASE|SCHEMA|")) {
        database_statement(session, creates);
        return;
    }
    if (!token_is(first, "TRUNCATE") &&
        peek_any(parser, "|TEMPORARY|TRIGGER|PROCEDURE|FUNCTION|EVENT|USER|FULLTEXT|DATABASE|"))
        parser_refuse(parser, format(parser, "%s %s", first->text, parser->token->text));
    parser->token = first;
    transaction_commit(session);
    transaction_run(session, ACCESS_SCHEMA, change_schema);
}
