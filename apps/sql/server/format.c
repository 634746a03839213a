/* SPDX-License-Identifier: Apache-2.0
 *
 * Marks a change of the definitions. It also raises the database to FORMAT_LATEST, which only adds
 * to format 2.
 */
#include "server/session.h"

static void run(struct statement *statement, const char *sql)
{
    if (engine_run(statement->engine, &(struct request){sql, .is_outer = true},
                   &statement->parser.fault))
        parser_throw(&statement->parser);
}

void format_announce(struct session *session)
{
    struct statement *statement = &session->statement;
    struct engine *engine = statement->engine;
    engine->is_spent = true;
    /* A view raises SQLite's schema cookie. */
    run(statement, "CREATE VIEW leat_change AS SELECT 1");
    run(statement, "DROP VIEW leat_change");
    run(statement, format(&statement->parser, "PRAGMA user_version = %u", FORMAT_LATEST));
}
