/* SPDX-License-Identifier: Apache-2.0
 *
 * Prepared statements. A session keeps their text, and translates it again for every execution,
 * because the translation depends on the parameters' types. The engines cache SQLite's plans.
 */
#include <stdlib.h>
#include <string.h>

#include "server/session.h"

#define PREPARED_MAX 4096u

struct prepared {
    struct prepared *next;
    uint32_t id;
    unsigned parameter_count;
    char *text;
    size_t length;
    char database[DATABASE_NAME_BYTES];
    struct gateway_buffer types;
    struct gateway_buffer *long_data; /* NULL, or one for each parameter */
    bool has_bad_long_data, pipes_concatenate;
};

static void send_error(struct session *session, int code, const char *text)
{
    struct fault fault;
    fault_set(&fault, code, "%s", text);
    wire_error(&session->output, &fault);
}

static size_t kept_bytes(size_t length, unsigned parameter_count)
{
    return length + parameter_count * (sizeof(struct gateway_buffer) + 2);
}

static void forget_long_data(struct session *session, struct prepared *prepared)
{
    for (unsigned i = 0; prepared->long_data && i < prepared->parameter_count; i++) {
        session_keep(session, prepared->long_data[i].length, 0);
        gateway_buffer_release(&prepared->long_data[i]);
    }
    free(prepared->long_data);
    prepared->long_data = NULL;
    prepared->has_bad_long_data = false;
}

static void close_prepared(struct session *session, struct prepared **link)
{
    struct prepared *prepared = *link;
    *link = prepared->next;
    forget_long_data(session, prepared);
    session_keep(session, kept_bytes(prepared->length, prepared->parameter_count), 0);
    session->prepared_count--;
    gateway_buffer_release(&prepared->types);
    free(prepared->text);
    free(prepared);
}

void prepared_free_all(struct session *session)
{
    while (session->prepared)
        close_prepared(session, &session->prepared);
}

static void describe(struct session *session, const struct prepared *prepared)
{
    static const struct result_column parameter = {.name = "?", .type.kind = KIND_TEXT};
    const struct statement *statement = &session->statement;
    struct output *output = &session->output;
    wire_begin(output);
    buffer_add_number(&output->buffer, (uint64_t)prepared->id << 8, 5);
    buffer_add_number(&output->buffer, statement->column_count, 2);
    buffer_add_number(&output->buffer, prepared->parameter_count, 5); /* and no warnings */
    wire_end(output);
    for (unsigned i = 0; i < prepared->parameter_count; i++)
        wire_column(output, &parameter);
    if (prepared->parameter_count)
        wire_eof(output, session_status(session));
    for (unsigned i = 0; i < statement->column_count; i++)
        wire_column(output, &statement->columns[i]);
    if (statement->column_count)
        wire_eof(output, session_status(session));
}

static void prepare(struct session *session, const char *text, size_t length)
{
    struct statement *statement = &session->statement;
    statement->is_binary = statement->only_describes = true;
    if (statement_run(session, text, length) == 0) {
        /* the error was sent */
    } else if (session->prepared_count == PREPARED_MAX ||
               !session_keep(session, 0, kept_bytes(length, statement->parser.parameter_count))) {
        send_error(session, ER_STATEMENT_COUNT, "The connection has too many prepared statements");
    } else {
        struct prepared *prepared = memory_zeroed(sizeof(*prepared));
        prepared->next = session->prepared;
        prepared->id = ++session->last_prepared_id;
        prepared->parameter_count = statement->parser.parameter_count;
        prepared->text = memory_copy(text, length);
        prepared->length = length;
        prepared->pipes_concatenate = statement->pipes_concatenate;
        memcpy(prepared->database, session->database, sizeof(prepared->database));
        session->prepared = prepared;
        session->prepared_count++;
        describe(session, prepared);
    }
    statement_finish(session, false);
}

static void execute(struct session *session, struct prepared *prepared, struct cursor *cursor)
{
    unsigned count = prepared->parameter_count;
    struct value *values = memory_zeroed(count * (sizeof(*values) + TEMPORAL_PARAMETER_BYTES));
    for (unsigned i = 0; prepared->long_data && i < count; i++)
        if (prepared->long_data[i].bytes)
            values[i] =
                (struct value){VALUE_TEXT, .bytes = (const char *)prepared->long_data[i].bytes,
                               .length = prepared->long_data[i].length};
    if (prepared->has_bad_long_data) {
        send_error(session, ER_PACKET_SIZE,
                   "A parameter is larger than --max-packet, or does not exist");
    } else if (!wire_parse_parameters(cursor, count, &prepared->types, values,
                                      (char *)(values + count))) {
        send_error(session, ER_MALFORMED, "Malformed communication packet");
    } else {
        session->statement.is_binary = true;
        session->statement.parameters = values;
        session->statement.pipes_concatenate = prepared->pipes_concatenate;
        session->statement.default_database = prepared->database[0] ? prepared->database : NULL;
        statement_finish(session, statement_run(session, prepared->text, prepared->length) > 0);
    }
    forget_long_data(session, prepared);
    free(values);
}

/* The command has no reply, so an error waits for the next execution. */
static void add_long_data(struct session *session, struct prepared *prepared, struct cursor *cursor)
{
    uint64_t index = cursor_number(cursor, 2);
    if (!prepared->long_data)
        prepared->long_data =
            memory_zeroed(prepared->parameter_count * sizeof(struct gateway_buffer));
    if (cursor->is_bad || index >= prepared->parameter_count ||
        prepared->long_data[index].length + cursor->left > settings.packet_bytes ||
        !session_keep(session, 0, cursor->left))
        prepared->has_bad_long_data = true;
    else
        memcpy(buffer_extend(&prepared->long_data[index], cursor->left), cursor->at, cursor->left);
}

void prepared_command(struct session *session, enum command command, struct cursor *cursor)
{
    if (command == COMMAND_PREPARE) {
        prepare(session, (const char *)cursor->at, cursor->left);
        return;
    }
    uint64_t id = cursor_number(cursor, 4);
    struct prepared **link = &session->prepared;
    while (*link && (*link)->id != id)
        link = &(*link)->next;
    if (!*link) {
        if (command == COMMAND_EXECUTE || command == COMMAND_RESET_STATEMENT)
            send_error(session, ER_UNKNOWN_STATEMENT, "Unknown prepared statement");
    } else if (command == COMMAND_EXECUTE) {
        execute(session, *link, cursor);
    } else if (command == COMMAND_LONG_DATA) {
        add_long_data(session, *link, cursor);
    } else if (command == COMMAND_CLOSE) {
        close_prepared(session, link);
    } else {
        forget_long_data(session, *link);
        wire_ok(&session->output, 0, 0, session_status(session), NULL);
    }
}
