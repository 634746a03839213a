/* SPDX-License-Identifier: Apache-2.0
 *
 * The rows of a reply. They stay in the session's output until the statement ends or they fill
 * HELD_BYTES, so a small result that fails or runs again leaves no trace and a large one takes
 * bounded memory.
 */
#include <string.h>

#include "server/session.h"

#define HELD_BYTES (48u << 10)

void result_begin(struct session *session, const struct table *result)
{
    struct statement *statement = &session->statement;
    statement->column_count = result->column_count;
    statement->columns =
        parser_allocate(&statement->parser, result->column_count * sizeof(*statement->columns));
    for (unsigned i = 0; i < result->column_count; i++) {
        const struct column *column = &result->columns[i];
        statement->columns[i] =
            (struct result_column){format(&statement->parser, "%s", column->name), column->type,
                                   .is_required = column->is_required, .is_key = column->is_key,
                                   .is_auto = column->is_auto};
        if (!column->table)
            continue;
        statement->columns[i].database = format(&statement->parser, "%s", statement->database);
        statement->columns[i].table = format(&statement->parser, "%s", column->table);
        statement->columns[i].base_table = format(&statement->parser, "%s", column->base_table);
        statement->columns[i].base_name = format(&statement->parser, "%s", column->origin);
    }
    if (statement->only_describes)
        return;
    wire_count(&session->output, result->column_count);
    for (unsigned i = 0; i < result->column_count; i++)
        wire_column(&session->output, &statement->columns[i]);
    wire_eof(&session->output, session_status(session));
}

void result_begin_names(struct session *session, const char *names)
{
    struct parser *parser = &session->statement.parser;
    struct table result = {0};
    for (const char *end = names; *end; names = end + 1) {
        bool is_integer = *names == '#';
        names += is_integer;
        end = strchrnul(names, ',');
        *PARSER_APPEND(parser, result.columns, result.column_count) =
            (struct column){parser_copy(parser, names, (size_t)(end - names)),
                            .type.kind = is_integer ? KIND_INTEGER : KIND_TEXT};
    }
    result_begin(session, &result);
}

int result_row(void *context, const struct value *row, unsigned count, struct fault *fault)
{
    struct session *session = context;
    struct statement *statement = &session->statement;
    if (statement->only_describes)
        return 0;
    statement->sent_rows++;
    if (transaction_checks_result(session))
        statement->row_hash = transaction_hash_row(statement->row_hash, row, count);
    size_t bytes = 0;
    for (unsigned i = 0; i < count; i++)
        bytes += row[i].length;
    if (bytes > settings.packet_bytes)
        return fault_set(fault, ER_MEMORY, "A row of the result is larger than --max-packet");
    if (!wire_row(&session->output, statement->columns, row, count, statement->is_binary))
        return fault_set(fault, ER_OVERFLOW, "A value does not fit the type of its result column");
    if (session->output.buffer.length < HELD_BYTES)
        return 0;
    int code = transaction_confirm(session, fault);
    if (code)
        return code;
    uint64_t begin_ns = clock_ns();
    bool is_sent = session_send(session);
    statement->held_from = 0;
    statement->held_sequence = session->output.sequence;
    /* A reader delays nobody, so the time that its client takes does not count. */
    if (statement->engine && !statement->engine->view.is_writer)
        statement->engine->deadline_ns += clock_ns() - begin_ns;
    return is_sent ? 0 : fault_set(fault, ER_INTERRUPTED, "The client does not read its results");
}

void result_add(struct session *session, const struct value *row)
{
    struct statement *statement = &session->statement;
    if (result_row(session, row, statement->column_count, &statement->parser.fault))
        parser_throw(&statement->parser);
}
