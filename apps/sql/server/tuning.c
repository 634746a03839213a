/* SPDX-License-Identifier: Apache-2.0
 *
 * ANALYZE TABLE and ALTER DATABASE.
 */
#include <string.h>

#include "replica/statistics.h"
#include "server/session.h"

/* ---- ANALYZE TABLE ---- */

struct analysis {
    const char *database, *table;
    const char *problem; /* NULL: none */
    struct survey survey;
    uint32_t cookie; /* of the schema that was measured */
};

static void measure(struct session *session)
{
    struct statement *statement = &session->statement;
    struct analysis *analysis = statement->work;
    struct engine *engine = statement->engine;
    const struct table *table = schema_find(&engine->schema, analysis->table);
    analysis->survey = (struct survey){&statement->parser, .engine = engine};
    analysis->cookie = engine->cookie;
    analysis->problem = !table         ? "Table '%s' doesn't exist"
                        : table->query ? "'%s' is not BASE TABLE"
                                       : NULL;
    engine->deadline_ns = FIBER_FOREVER;
    if (table && !table->query)
        statistics_measure(&analysis->survey, table->name);
}

static void store(struct session *session)
{
    struct analysis *analysis = session->statement.work;
    analysis->survey.engine = session->statement.engine;
    if (analysis->cookie != session->statement.engine->cookie)
        measure(session);
    if (analysis->survey.change_count)
        statistics_store(&analysis->survey);
}

static void measure_and_store(struct session *session)
{
    measure(session);
    store(session);
}

static void report(struct session *session, const char *name, const char *kind, const char *text)
{
    result_add(session, (struct value[]){value_text(name), value_text("analyze"), value_text(kind),
                                         value_text(text)});
}

static void analyze(struct session *session, struct analysis *analysis)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    statement->database = analysis->database ? analysis->database : statement->default_database;
    statement->work = analysis;
    if (!statement->database)
        parser_fail(parser, ER_NO_DATABASE, "No database selected");
    catalog_find(session, statement->database, LEAT_MAY_APPEND);
    const struct temporary *temporary =
        temporary_find(session, statement->database, analysis->table);
    if (temporary) {
        transaction_run_locally(session, temporary->database, measure_and_store);
    } else {
        transaction_run(session, ACCESS_PEEK, measure);
        if (analysis->survey.change_count)
            transaction_run(session, ACCESS_SCHEMA, store);
    }
    const char *name = format(parser, "%s.%s", statement->database, analysis->table);
    if (analysis->problem)
        report(session, name, "Error", format(parser, analysis->problem, name));
    report(session, name, "status", analysis->problem ? "Operation failed" : "OK");
}

void tuning_analyze(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    struct analysis *all = NULL;
    unsigned count = 0;
    take_any(parser, "|NO_WRITE_TO_BINLOG|LOCAL|");
    if (!take_any(parser, "|TABLE|TABLES|"))
        parser_syntax(parser);
    do {
        struct analysis *analysis = PARSER_APPEND(parser, all, count);
        analysis->table = expect_qualified(parser, &analysis->database);
    } while (take(parser, ","));
    expect_end(parser);
    if (!statement->only_describes)
        transaction_commit(session);
    if (!statement->columns) /* it runs again after it has met a dropped database */
        result_begin_names(session, "Table,Op,Msg_type,Msg_text");
    for (unsigned i = 0; i < count && !statement->only_describes; i++)
        analyze(session, &all[i]);
}

/* ---- ALTER DATABASE ---- */

static void set_options(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    struct engine *engine = session->statement.engine;
    enum collation collation = engine->schema.collation;
    bool has_collation = false;
    engine->is_spent = true;
    do {
        if (take(parser, "LEAT_ISOLATION")) {
            take(parser, "=");
            const char *mode = expect_label(parser);
            if (!word_in(mode, "|REQUESTED|SERIALIZABLE|"))
                parser_fail(parser, ER_VARIABLE_VALUE,
                            "LEAT_ISOLATION is 'requested' or 'serializable', not '%.100s'", mode);
            engine->honours_isolation = word_in(mode, "|REQUESTED|");
            continue;
        }
        take(parser, "DEFAULT");
        if (!collation_parse(parser, &collation, &has_collation))
            parser_refuse(parser, "this option of a database");
    } while (parser->token->kind != TOKEN_END);
    alter_set_collation(session, collation);
}

void tuning_alter_database(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    statement->database = peek_any(parser, "|LEAT_ISOLATION|DEFAULT|CHARACTER|CHARSET|COLLATE|")
                              ? statement->default_database
                              : expect_name(parser);
    catalog_find(session, statement->database, LEAT_MAY_ADMIN);
    transaction_commit(session);
    transaction_run(session, ACCESS_SCHEMA, set_options);
}
