/* SPDX-License-Identifier: Apache-2.0
 *
 * Statements that change the schema. Each commits the open transaction and is a transaction itself,
 * unless it says TEMPORARY. This file parses them, and alter.c carries them out.
 */
#include <string.h>

#include "server/session.h"

static struct parser *parser_of(struct session *session)
{
    return &session->statement.parser;
}

static const struct table *existing_table(struct session *session)
{
    struct translator *translator = &session->statement.translator;
    const struct table *table = translate_find_table(translator, translate_table_name(translator));
    if (table->query)
        parser_refuse(translator->parser, "this statement for a view");
    translate_use_table(translator, table, true);
    return table;
}

/* ---- CREATE ---- */

static struct table parse_table(struct session *session)
{
    struct parser *parser = parser_of(session);
    struct translator *translator = &session->statement.translator;
    struct table table = {.name = translate_table_name(translator),
                          .database = translator->database,
                          .collation = translator->schema->collation};
    if (has_words(parser->token, "SELECT"))
        parser_refuse(parser, "CREATE TABLE with SELECT; use INSERT with SELECT afterwards");
    if (take(parser, "LIKE")) {
        table = table_load(parser, table.name,
                           format(parser, "%s", existing_table(session)->definition));
        expect_end(parser);
        for (unsigned i = 0; i < table.column_count; i++) {
            table.columns[i].initial = NULL;
            table.columns[i].has_old_keys = false;
        }
        for (unsigned i = table.key_count; i-- > 0;)
            if (table.keys[i].kind == KEY_FOREIGN)
                table_drop_key(parser, &table, table.keys[i].name, false);
    } else {
        table_parse(parser, &table);
    }
    return table;
}

static void create_table(struct session *session)
{
    bool may_exist = take(parser_of(session), "IF NOT EXISTS");
    struct table table = parse_table(session);
    if (may_exist && schema_find(session->statement.translator.schema, table.name))
        return;
    alter_check_name(session, table.name);
    alter_create(session, &table);
}

/* The query's source with each `*` written out, so that later columns do not join the view. */
static const char *view_source(struct translator *translator, const struct token *first)
{
    struct parser *parser = translator->parser;
    const struct token *end = parser->token;
    struct string text = {0};
    while (first < end) {
        const struct star *next = NULL;
        for (unsigned i = 0; i < translator->star_count; i++)
            if (translator->stars[i].first >= first &&
                (!next || translator->stars[i].first < next->first))
                next = &translator->stars[i];
        parser->token = next ? next->first : end;
        string_add(parser, &text, next ? "%s %s " : "%s", parser_source(parser, first),
                   next ? next->columns : NULL);
        first = next ? next->end : end;
    }
    parser->token = end;
    return text.text;
}

static const struct table *refuse_temporary(void *context, const char *name)
{
    struct session *session = context;
    if (temporary_find(session, session->statement.database, name))
        parser_fail(parser_of(session), ER_TEMPORARY_IN_VIEW,
                    "View's SELECT refers to a temporary table '%s'", name);
    return NULL;
}

static void create_view(struct session *session, bool replaces)
{
    struct parser *parser = parser_of(session);
    struct translator *translator = &session->statement.translator;
    struct table view = {.name = translate_table_name(translator)}, result;
    const char *names = peek(parser, "(") ? expect_enclosed(parser) : NULL;
    expect(parser, "AS");
    const struct token *first = parser->token;
    translator->default_database = translator->database;
    translator->system_table = NULL;
    translator->temporary = refuse_temporary;
    if (parser->parameter_count)
        parser_refuse(parser, "parameters in a view");
    translate_query(translator, &result);
    expect_end(parser);
    view.query = view_source(translator, first);
    if (names) {
        view.query = format(parser, "WITH leat_view (%s) AS (%s) SELECT * FROM leat_view", names,
                            view.query);
        parser_scan(parser, view.query, strlen(view.query));
        translate_query(translator, &result);
    }
    const struct table *old = schema_find(translator->schema, view.name);
    if (!(replaces && old && old->query))
        alter_check_name(session, view.name);
    alter_create(session, &view);
}

/* ---- ALTER ---- */

enum alteration { ALTER_ANY, ALTER_RENAME, ALTER_ADD_KEY, ALTER_ADD_UNIQUE, ALTER_DROP_KEY };

static void alter(struct session *session, enum alteration alteration)
{
    struct parser *parser = parser_of(session);
    const char *index = alteration >= ALTER_ADD_KEY ? expect_name(parser) : NULL;
    if (index && take(parser, "USING"))
        expect_label(parser);
    if (index)
        expect(parser, "ON");
    const struct table *old = existing_table(session);
    struct table table = checks_load_table(session, old);
    table.database = session->statement.database;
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
    while (index && peek_any(parser, "|ALGORITHM|LOCK|"))
        table_parse_option(parser, &table, &(bool){false});
    if (alteration != ALTER_RENAME)
        expect_end(parser);
    table_finish(parser, &table);
    alter_replace(session, old, &table);
}

static void rename_tables(struct session *session)
{
    struct parser *parser = parser_of(session);
    session->statement.translator.temporary = NULL;
    for (alter(session, ALTER_RENAME); take(parser, ","); alter(session, ALTER_RENAME))
        if (engine_load_schema(session->statement.engine, &parser->fault))
            parser_throw(parser);
    expect_end(parser);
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
        if (!drops_views && temporary_find(session, translator->database, name))
            continue; /* drop_tables has it */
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
        const struct table *child = alter_find_child(session, names[i], dropped.text);
        if (child && session->checks_references)
            parser_fail(parser, ER_DROP_PARENT,
                        "Cannot drop table '%s': a foreign key of '%s' refers to it", names[i],
                        child->name);
        alter_drop(session, schema_find(translator->schema, names[i]));
    }
}

static void truncate_table(struct session *session)
{
    struct parser *parser = parser_of(session);
    const struct table *table = existing_table(session);
    expect_end(parser);
    if (session->checks_references &&
        alter_find_child(session, table->name, format(parser, "%q", table->name)))
        parser_fail(parser, ER_TRUNCATE_PARENT,
                    "Cannot truncate a table referenced in a foreign key constraint");
    alter_truncate(session, table);
}

/* ---- dispatch ---- */

/* A dump names these for each view. Rights apply to whole databases, so they change nothing. */
static void skip_view_options(struct parser *parser)
{
    if (take(parser, "ALGORITHM ="))
        expect_label(parser);
    if (take(parser, "DEFINER =") && expect_label(parser) && !take(parser, "( )") &&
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
        rename_tables(session);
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

/* ---- temporary tables ---- */

/* Copies the name and the definition of the engine's only table to statement.work. */
static void read_back(struct session *session)
{
    struct parser *parser = parser_of(session);
    struct table *table = session->statement.work;
    struct value text = statement_query(session, "SELECT name FROM " SCHEMA_TABLE);
    const char *name = parser_copy(parser, text.bytes, text.length);
    const struct temporary *namesake = temporary_find(session, session->statement.database, name);
    if (namesake && namesake->database != session->statement.engine->database)
        parser_fail(parser, ER_TABLE_EXISTS, "Table '%s' already exists", name);
    text = statement_query(session, "SELECT definition FROM " SCHEMA_TABLE);
    *table = table_load(parser, name, parser_copy(parser, text.bytes, text.length));
}

static void define_temporary(struct session *session)
{
    struct statement *statement = &session->statement;
    const struct table *table = statement->work;
    statement->translator.temporary = NULL;
    statement->translator.use_table = NULL;
    statement->engine->is_spent = true;
    if (has_words(statement->first, "REFERENCES"))
        parser_fail(&statement->parser, ER_FOREIGN_KEY,
                    "Cannot add foreign key constraint to a temporary table");
    if (table->name) {
        alter_check_name(session, table->name);
        alter_create(session, table);
    } else {
        change_schema(session);
    }
    read_back(session);
}

/* Creates `table`, or runs the statement if that has no name. */
static void change_temporary(struct session *session, struct temporary *temporary,
                             struct table *table)
{
    session->statement.work = table;
    transaction_run_locally(session, temporary->database, define_temporary);
    temporary_define(session, temporary, table);
}

static void parse_temporary(struct session *session)
{
    *(struct table *)session->statement.work = parse_table(session);
}

static void create_temporary(struct session *session)
{
    struct statement *statement = &session->statement;
    bool may_exist = take(&statement->parser, "IF NOT EXISTS");
    struct table *table = statement->work = parser_allocate(&statement->parser, sizeof(*table));
    catalog_find(session, statement->database, LEAT_MAY_APPEND);
    transaction_run(session, ACCESS_PEEK, parse_temporary);
    if (!may_exist || !temporary_find(session, statement->database, table->name))
        change_temporary(session, temporary_new(session), table);
}

static struct temporary *parse_temporary_name(struct session *session)
{
    const char *database, *name = expect_qualified(parser_of(session), &database);
    return temporary_find(session, database ? database : session->statement.default_database, name);
}

/* The temporary table that ALTER TABLE, TRUNCATE or a statement for an index names, or NULL. */
static struct temporary *find_altered(struct session *session)
{
    struct parser *parser = parser_of(session);
    if (take(parser, "CREATE INDEX") || take(parser, "CREATE UNIQUE") ||
        take(parser, "DROP INDEX")) {
        while (!take(parser, "ON"))
            expect_label(parser);
    } else if (!take(parser, "ALTER TABLE") && !take(parser, "TRUNCATE TABLE") &&
               !take(parser, "TRUNCATE")) {
        return NULL;
    }
    return parse_temporary_name(session);
}

static void change_shared(struct session *session)
{
    parser_of(session)->token = session->statement.first;
    transaction_run(session, ACCESS_SCHEMA, change_schema);
}

/* A temporary table hides the shared one of its name. All tables are dropped, or none. */
static void drop_tables(struct session *session, bool only_temporary)
{
    struct parser *parser = parser_of(session);
    bool may_be_missing = take(parser, "IF EXISTS");
    const struct token *names = parser->token;
    const char *other = NULL;
    do
        other = parse_temporary_name(session) ? other : parser->token[-1].text;
    while (take(parser, ","));
    take_any(parser, "|RESTRICT|CASCADE|");
    expect_end(parser);
    if (other && !only_temporary)
        change_shared(session);
    else if (other && !may_be_missing)
        parser_fail(parser, ER_DROP_NO_TABLE, "Unknown temporary table '%s'", other);
    parser->token = names;
    do {
        struct temporary *temporary = parse_temporary_name(session);
        if (temporary)
            temporary->table.name = NULL;
    } while (take(parser, ","));
    if (!session->transaction.engine)
        temporaries_settle(session, false);
}

/* ---- databases ---- */

static void set_collation(struct session *session)
{
    session->statement.engine->is_spent = true;
    alter_set_collation(session, *(enum collation *)session->statement.work);
}

static void database_statement(struct session *session, bool creates)
{
    struct parser *parser = parser_of(session);
    bool is_lenient = take(parser, creates ? "IF NOT EXISTS" : "IF EXISTS"), has_collation = false;
    enum collation collation = COLLATION_GENERAL;
    const char *name = expect_name(parser);
    while (creates && parser->token->kind != TOKEN_END) {
        take(parser, "DEFAULT");
        if (take(parser, "ENCRYPTION =") ? !word_in(expect_label(parser), "|N|")
                                         : !collation_parse(parser, &collation, &has_collation))
            parser_refuse(parser, "this option of a database");
    }
    expect_end(parser);
    if (session->next_is_read_only)
        parser_fail(parser, ER_READ_ONLY, "Cannot execute statement in a READ ONLY transaction");
    transaction_commit(session);
    if (!creates) {
        catalog_drop(session, name, is_lenient);
        if (strcmp(session->database, name) == 0)
            session->database[0] = 0;
    } else if (catalog_create(session, name, is_lenient)) {
        session->statement.affected = 1;
        session->statement.database = name;
        session->statement.work = &collation;
        if (collation != COLLATION_GENERAL)
            transaction_run(session, ACCESS_SCHEMA, set_collation);
        session->statement.work = NULL;
    }
}

void schema_statement(struct session *session)
{
    struct parser *parser = parser_of(session);
    if (take(parser, "CREATE TEMPORARY TABLE")) {
        create_temporary(session);
        return;
    }
    if (take(parser, "DROP TEMPORARY TABLE")) {
        drop_tables(session, true);
        return;
    }
    const struct token *first = parser->token++;
    bool creates = token_is(first, "CREATE");
    if (session->locked_tables.length && !token_is(first, "TRUNCATE") &&
        !token_is(first, "ALTER TABLE") && !peek_any(parser, "|INDEX|UNIQUE|"))
        parser_refuse(parser, "this statement under LOCK TABLES; use UNLOCK TABLES first");
    if ((creates || token_is(first, "DROP")) && take_any(parser, "|DATABASE|SCHEMA|")) {
        database_statement(session, creates);
        return;
    }
    if (!token_is(first, "TRUNCATE") &&
        peek_any(parser, "|TEMPORARY|TRIGGER|PROCEDURE|FUNCTION|EVENT|USER|FULLTEXT|DATABASE|"))
        parser_refuse(parser, format(parser, "%s %s", first->text, parser->token->text));
    parser->token = first;
    transaction_commit(session);
    struct temporary *altered = find_altered(session);
    parser->token = first;
    if (altered)
        change_temporary(session, altered, parser_allocate(parser, sizeof(struct table)));
    else if (take(parser, "DROP TABLE"))
        drop_tables(session, false);
    else
        change_shared(session);
}
