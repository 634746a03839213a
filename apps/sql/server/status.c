/* SPDX-License-Identifier: Apache-2.0
 *
 * The tables of information_schema that describe this gateway and its connections.
 */
#include <string.h>

#include "server/listing.h"

#define INFO_BYTES_MAX 4096u

static const char *state_of(struct parser *parser, const struct session *session)
{
    static const char *const states[] = {
        [AWAITS_WRITER] = "Waiting for the writer, %s",
        [AWAITS_TABLE] = "Waiting for the table locks of %s",
        [AWAITS_NAME] = "Waiting for a named lock of %s",
    };
    const struct statement *statement = &session->statement;
    const struct engine *engine =
        transaction_is_writer(session) ? session->transaction.engine : statement->engine;
    if (statement->wait.awaited)
        return format(parser, states[statement->wait.awaited],
                      waits_blocker(parser, &statement->wait));
    if (engine && engine->database->writer == &engine->view)
        return format(parser, "Writer of %s", engine->database->name);
    return statement->text ? "executing" : "";
}

/* The beginning of a client's text, as valid UTF-8. */
static const char *printable(struct parser *parser, const char *text, size_t length)
{
    length = length < INFO_BYTES_MAX ? length : INFO_BYTES_MAX;
    char *copy = parser_copy(parser, text, length);
    for (size_t at = 0; at < length;) {
        uint32_t character = text_next(copy, length, &at);
        if (character == 0 || character > 0x10ffff)
            copy[at - 1] = '?';
    }
    return copy;
}

/* A user sees the connections that it may KILL. */
static void list_processes(struct listing *listing, const struct table *none)
{
    struct parser *parser = listing->parser;
    const struct gateway_connection *own = listing->session->connection;
    void (*share)(void) = parser->share;
    time_t now = time(NULL);
    (void)none;
    parser->share = NULL; /* no session may end meanwhile */
    for (const struct session *other = sessions; other && own; other = other->next) {
        const struct statement *statement = &other->statement;
        if (!other->connection || !other->is_logged_in ||
            gateway_uid(other->connection) != gateway_uid(own))
            continue;
        add_row(listing, "issssiss", (int64_t)other->id,
                printable(parser, other->user, strlen(other->user)),
                gateway_peer(other->connection), other->database[0] ? other->database : NULL,
                !statement->text       ? "Sleep"
                : statement->is_binary ? "Execute"
                                       : "Query",
                (int64_t)(now > other->changed_at ? now - other->changed_at : 0),
                state_of(parser, other),
                statement->text ? printable(parser, statement->text, statement->length) : NULL);
    }
    parser->share = share;
}

static void add_value(struct listing *listing, const char *name, struct value value)
{
    char text[SCALAR_TEXT_BYTES];
    value =
        value.type == VALUE_NULL ? value_text("") : type_format(&(struct type){0}, &value, text);
    add_row(listing, "ss", name, parser_copy(listing->parser, value.bytes, value.length));
}

static void list_status(struct listing *listing, const struct table *none)
{
    int64_t connected = 0, running = 0, waiting = 0;
    (void)none;
    for (const struct session *session = sessions; session; session = session->next) {
        connected++;
        running += session->statement.text != NULL;
        waiting += session->statement.wait.awaited == AWAITS_WRITER;
    }
    add_value(listing, "Connections", value_integer((int64_t)counters.connections));
    add_value(listing, "Innodb_row_lock_current_waits", value_integer(waiting));
    add_value(listing, "Queries", value_integer((int64_t)counters.statements));
    add_value(listing, "Threads_connected", value_integer(connected));
    add_value(listing, "Threads_running", value_integer(running));
    add_value(listing, "Uptime",
              value_integer((int64_t)((clock_ns() - counters.start_ns) / NS_PER_MS / 1000)));
}

static void list_variables(struct listing *listing, const struct table *none)
{
    const char *name,
        *pattern = strcmp(listing->kind->name, "GLOBAL_VARIABLES") == 0 ? "global.%s" : "%s";
    (void)none;
    for (size_t i = 0; (name = variables_name(i)); i++)
        add_value(listing, name,
                  variables_get(listing->session, format(listing->parser, pattern, name), true));
}

const struct system_table status_tables[] = {
    {"GLOBAL_VARIABLES", "VARIABLE_NAME,VARIABLE_VALUE", PER_SERVER, list_variables},
    {"PROCESSLIST", "#ID,USER,HOST,=DB,COMMAND,#TIME,STATE,INFO", PER_SERVER, list_processes},
    {"SESSION_STATUS", "VARIABLE_NAME,VARIABLE_VALUE", PER_SERVER, list_status},
    {"SESSION_VARIABLES", "VARIABLE_NAME,VARIABLE_VALUE", PER_SERVER, list_variables},
    /* No page is compressed. */
    {.name = "INNODB_CMP",
     "#page_size,#compress_ops,#compress_ops_ok,#compress_time,#uncompress_ops,#uncompress_time"},
    {.name = "INNODB_CMPMEM",
     "#page_size,#buffer_pool_instance,#pages_used,#pages_free,#relocation_ops,#relocation_time"},
    {0},
};
