/* SPDX-License-Identifier: Apache-2.0
 *
 * Offers the tables of information_schema to the translator, for every database that the user may
 * read.
 */
#include <string.h>

#include "leat/admin.h"
#include "server/listing.h"

static void list_database(struct session *session)
{
    struct statement *statement = &session->statement;
    struct listing *listing = statement->work;
    const struct schema *schema = &statement->engine->schema;
    listing->database = statement->database;
    if (listing->kind->scope == PER_DATABASE)
        listing->kind->list(listing, NULL);
    else if (statement->listed_table)
        listing->kind->list(listing, statement->listed_table);
    else
        for (unsigned i = 0; i < schema->table_count; i++)
            listing->kind->list(listing, &schema->tables[i]);
}

static void visit_database(struct session *session)
{
    transaction_run(session, ACCESS_DEFINITIONS, list_database);
}

/* The names, in order. Nothing here may wait, because the gateway's list of logs can then change.
 */
static const char **readable_databases(struct session *session, unsigned *ret_count)
{
    struct parser *parser = &session->statement.parser;
    const char **names = NULL;
    size_t count;
    catalog_refresh(session);
    const struct leat_log_entry *logs = gateway_logs(&count);
    *ret_count = 0;
    for (size_t i = 0; i < count && session->connection; i++) {
        const char *name = logs[i].name + strlen(LOG_PREFIX);
        if (strncmp(logs[i].name, LOG_PREFIX, strlen(LOG_PREFIX)) != 0 ||
            !gateway_may(session->connection, logs[i].log, LEAT_MAY_READ))
            continue;
        const char **place = PARSER_APPEND(parser, names, *ret_count);
        for (; place > names && strcmp(place[-1], name) > 0; place--)
            place[0] = place[-1];
        *place = format(parser, "%s", name);
    }
    return names;
}

static bool is_being_restored(struct parser *parser, const char *name)
{
    const struct leat_log_entry *log = gateway_log_find(format(parser, LOG_PREFIX "%s", name));
    return log && leat_is_restoring(log->retention_ns);
}

/* Each database is read as by a statement of its own, inside the present one. */
static void list_all_databases(struct listing *listing)
{
    struct session *session = listing->session;
    struct statement *statement = &session->statement;
    unsigned count;
    const char **names = readable_databases(session, &count);
    struct statement outer = *statement;
    int code = 0;
    for (unsigned i = 0; i < count && !code; i++) {
        listing->database = statement->database = names[i];
        /* A nested statement must not borrow the outer one's engine, because its failure could
         * return it. */
        statement->engine =
            outer.database && strcmp(outer.database, names[i]) == 0 ? outer.engine : NULL;
        statement->work = listing;
        if (listing->kind->scope == PER_SERVER)
            listing->kind->list(listing, NULL);
        else if (!is_being_restored(listing->parser, names[i]) &&
                 !statement_try(session, statement->engine ? list_database : visit_database) &&
                 statement->parser.fault.code != ER_UNKNOWN_DATABASE)
            code = statement->parser.fault.code;
    }
    statement->parser.fault.code = code;
    statement->parser.token = outer.parser.token;
    statement->parser.depth = outer.parser.depth;
    outer.parser = statement->parser;
    outer.captured = statement->captured;
    outer.is_killed = statement->is_killed;
    *statement = outer;
    if (code)
        parser_throw(&statement->parser);
}

static const char *describe(struct parser *parser, const struct system_table *kind,
                            struct table *table)
{
    struct string items = {0};
    *table = (struct table){.name = kind->name};
    for (const char *name = kind->columns, *end = name; *end; name = end + 1) {
        struct type type = {*name == '#' ? KIND_INTEGER : KIND_TEXT,
                            .collation = *name == '=' ? COLLATION_BIN : COLLATION_GENERAL};
        name += *name == '#' || *name == '=';
        end = strchrnul(name, ',');
        struct column column = {parser_copy(parser, name, (size_t)(end - name)), .type = type};
        string_separate(parser, &items);
        string_add(parser, &items, "value ->> %u AS %q", table->column_count, column.name);
        *PARSER_APPEND(parser, table->columns, table->column_count) = column;
    }
    return items.text;
}

static const struct system_table *find_kind(const struct system_table *kind, const char *name)
{
    while (kind->name && strcasecmp(kind->name, name) != 0)
        kind++;
    return kind;
}

const char *information_table(void *context, const char *name, struct table *ret_table)
{
    struct session *session = context;
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    struct listing listing = {session, parser, .kind = find_kind(system_tables, name)};
    if (!listing.kind->name)
        listing.kind = find_kind(status_tables, name);
    if (!listing.kind->name)
        parser_fail(parser, ER_UNKNOWN_TARGET, "Unknown table '%s' in information_schema", name);
    if (!listing.kind->list || statement->only_describes) {
        /* no rows */
    } else if (listing.kind->scope == PER_SERVER &&
               strcmp(listing.kind->name, "LEAT_DATABASES") != 0) {
        listing.kind->list(&listing, NULL);
    } else if (statement->lists_own_database && listing.kind->scope != PER_SERVER) {
        statement->work = &listing;
        list_database(session);
    } else {
        list_all_databases(&listing);
    }
    const char *rows = expression_parameter(&statement->translator,
                                            value_text(format(parser, "[%s]", listing.json.text)))
                           .sql;
    return format(parser,
                  "(WITH leat_listing AS MATERIALIZED (SELECT %s FROM json_each(%s)) SELECT * FROM "
                  "leat_listing)",
                  describe(parser, listing.kind, ret_table), rows);
}
