/* SPDX-License-Identifier: Apache-2.0
 *
 * Chooses a database's format. It keeps FORMAT_VERSION, which release 0.3 serves, until a
 * transaction stores something that this release would misread. The same transaction raises it to
 * FORMAT_LATEST, for good.
 *
 * Views and defaults need no format. Each gateway translates them whenever a statement uses them,
 * and refuses what it does not know.
 */
#include <string.h>

#include "server/session.h"

#define PREFIX "leat_"

/* The functions of release 0.3 that definitions can call. Never add a later one. */
static const char known_functions[] =
    "|ABS|ADD_CLOCK|ADD_TIME|BOUND|CALCULATE|CASE|CHARACTERS|CLOCK_MICROS|CODE|COMPARE"
    "|CONVERT_ZONE|DATE_FORMAT|DECIMAL|DIGEST|FIND_IN_SET|FIT|FROM_LATIN1|FROM_MICROS|HEX"
    "|INTEGER|JOIN|LIKE|LIMIT|LOCATE|LOG10|MAKE_DATE|MICROS|MONTHS|PAD|POWER|REAL|REGEXP"
    "|REPEAT|REPLACE|REVERSE|RIGHT|ROUND|ROUND_INTEGER|ROUND_TIME|SCALED|SIGN|SUBSTRING"
    "|SUBSTRING_INDEX|TEMPORAL|TEXT|TO_LATIN1|TRIM|UNHEX|WEEK|WHOLE_MONTHS|WRAP"
    "|JSON|JSON_FIND|JSON_LENGTH|JSON_PATH|JSON_PUT|JSON_TYPE|";

static bool calls_new_function(struct parser *parser, const char *sql)
{
    char quote = 0;
    for (const char *at = sql; *at; at++) {
        if (quote ? *at == quote : *at == '`' || *at == '\'')
            quote ^= *at;
        if (quote || strncmp(at, PREFIX, strlen(PREFIX)) != 0)
            continue;
        const char *name = at + strlen(PREFIX);
        size_t length = strcspn(name, "(), ");
        if (name[length] == '(' && !word_in(parser_copy(parser, name, length), known_functions))
            return true;
    }
    return false;
}

static bool is_new(struct parser *parser, const struct table *table)
{
    for (const struct column *column = table->columns;
         column < table->columns + table->column_count; column++)
        if ((column->is_auto && column != table_row_id(table)) ||
            (column->type.kind == KIND_ENUM && column->type.collation == COLLATION_BYTES))
            return true;
    return table->collation == COLLATION_BYTES || table->key_count > KEYS_MAX ||
           calls_new_function(parser, table_print_sqlite(parser, table));
}

void format_note(struct session *session, const struct table *table)
{
    if (!table->query && is_new(&session->statement.parser, table))
        session->statement.engine->needs_latest_format = true;
}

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
    bool is_latest = engine->needs_latest_format || engine->format == FORMAT_LATEST;
    engine->is_spent = true;
    /* A view raises SQLite's schema cookie. */
    run(statement, "CREATE VIEW leat_change AS SELECT 1");
    run(statement, "DROP VIEW leat_change");
    run(statement, format(&statement->parser, "PRAGMA user_version = %u",
                          is_latest ? FORMAT_LATEST : FORMAT_VERSION));
}

void format_raise(struct session *session)
{
    struct statement *statement = &session->statement;
    int64_t present = statement->engine->format; /* at the start of the transaction */
    if (present < FORMAT_LATEST && engine_integer(statement->engine, "PRAGMA user_version",
                                                  &present, &statement->parser.fault))
        parser_throw(&statement->parser);
    if (present < FORMAT_LATEST)
        format_announce(session);
}
