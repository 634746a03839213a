/* SPDX-License-Identifier: Apache-2.0
 *
 * A session's temporary tables. Each is a database of its own without a log, so creating or
 * dropping one is no part of a transaction. A statement that names one attaches it to its engine.
 * The changed pages stay in a writer's view until the log has decided the transaction's outcome.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "server/session.h"

#define TEMPORARIES_MAX      64u
#define DEFINITION_BYTES_MAX (4u << 20)

struct temporary *temporary_new(struct session *session)
{
    struct statement *statement = &session->statement;
    struct database *database;
    unsigned count = 0;
    for (const struct temporary *other = session->temporaries; other; other = other->next)
        count++;
    if (count == TEMPORARIES_MAX)
        parser_refuse(&statement->parser, "more than 64 temporary tables of a connection");
    int error = database_open(statement->database, gateway_dir(), NULL, NULL, &database);
    if (error)
        parser_fail(&statement->parser, ER_STORAGE, "Can't create a temporary table: %s",
                    leat_error_text(error));
    struct temporary *temporary = memory_zeroed(sizeof(*temporary));
    temporary->database = database;
    temporary->next = session->temporaries;
    return session->temporaries = temporary;
}

void temporary_define(struct session *session, struct temporary *temporary,
                      const struct table *table)
{
    static unsigned last_number;
    struct parser *parser = &session->statement.parser, *arena = &temporary->arena;
    temporary->table.name = NULL;
    parser_free(arena);
    parser_init(arena, DEFINITION_BYTES_MAX);
    if (setjmp(arena->escape)) {
        parser->fault = arena->fault;
        parser_throw(parser);
    }
    struct table loaded =
        table_load(arena, format(arena, "%s", table->name), format(arena, "%s", table->definition));
    loaded.attachment = format(arena, "temporary%u", ++last_number);
    temporary->table = loaded;
}

struct temporary *temporary_find(const struct session *session, const char *database,
                                 const char *name)
{
    for (struct temporary *found = session->temporaries; found && database; found = found->next)
        if (found->table.name && strcasecmp(found->table.name, name) == 0 &&
            strcmp(found->database->name, database) == 0)
            return found;
    return NULL;
}

const struct table *temporary_use(void *context, const char *name)
{
    struct session *session = context;
    struct statement *statement = &session->statement;
    struct temporary *temporary = temporary_find(session, statement->database, name);
    if (!temporary)
        return NULL;
    if (!temporary->view.database)
        view_open_writer(&temporary->view, temporary->database);
    if (engine_attach(statement->engine, &temporary->view, temporary->table.attachment,
                      &statement->parser.fault))
        parser_throw(&statement->parser);
    return &temporary->table;
}

void temporaries_settle(struct session *session, bool commits)
{
    assert(!session->transaction.engine);
    for (struct temporary **link = &session->temporaries, *temporary; (temporary = *link);) {
        if (commits && temporary->view.database) {
            view_commit(&temporary->view);
            database_apply_locally(temporary->database);
        }
        view_close(&temporary->view);
        if (temporary->table.name) {
            link = &temporary->next;
            continue;
        }
        *link = temporary->next;
        engines_close(temporary->database);
        database_free(temporary->database);
        parser_free(&temporary->arena);
        free(temporary);
    }
}

void temporaries_drop(struct session *session)
{
    for (struct temporary *temporary = session->temporaries; temporary; temporary = temporary->next)
        temporary->table.name = NULL;
    temporaries_settle(session, false);
}
