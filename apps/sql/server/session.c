/* SPDX-License-Identifier: Apache-2.0
 *
 * A connection's life: it logs in, and then executes one command at a time. The gateway's callbacks
 * only collect input and wake the fiber. The fiber frees the session after the connection closed.
 */
#include "server/session.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#define LOGIN_PACKET_BYTES (64u << 10)

static void run_query(struct session *session, const char *text, size_t length)
{
    for (bool has_more = true; has_more;) {
        size_t used = statement_run(session, text, length);
        has_more = used > 0 && session->statement.has_more;
        statement_finish(session, used > 0);
        text += used;
        length -= used;
        if (has_more) {
            has_more = session_send(session);
            fiber_share(clock_ns());
        }
    }
}

static void reset(struct session *session)
{
    transaction_rollback(session);
    temporaries_drop(session);
    prepared_free_all(session);
    table_locks_release(session);
    locks_release(session, UINT64_MAX);
    variables_reset(session);
}

static void run_command(struct session *session)
{
    static const char statistics[] = "leat-sql: see its metrics";
    struct cursor cursor = {session->input.packet.bytes, session->input.packet.length, false};
    enum command command = (enum command)cursor_number(&cursor, 1);
    struct output *output = &session->output;
    struct fault fault;
    if (command == COMMAND_QUERY) {
        run_query(session, (const char *)cursor.at, cursor.left);
    } else if (command >= COMMAND_PREPARE && command <= COMMAND_RESET_STATEMENT) {
        prepared_command(session, command, &cursor);
    } else if (command == COMMAND_QUIT) {
        session->must_close = true;
    } else if (command == COMMAND_USE) {
        if (statement_use(session, (const char *)cursor.at, cursor.left))
            wire_ok(output, 0, 0, session_status(session), NULL);
    } else if (command == COMMAND_PING || command == COMMAND_RESET) {
        if (command == COMMAND_RESET) {
            reset(session);
            variables_use_collation(session, session->login_collation);
        }
        wire_ok(output, 0, 0, session_status(session), NULL);
    } else if (command == COMMAND_CHANGE_USER) {
        reset(session);
        session->is_logged_in = false; /* which limits the packets of the exchange */
        session->is_logged_in = login_change_user(session, &cursor);
    } else if (command == COMMAND_SET_OPTION) {
        session->capabilities &= ~(uint32_t)CLIENT_MULTI_STATEMENTS;
        session->capabilities |= cursor_number(&cursor, 2) == 0 ? CLIENT_MULTI_STATEMENTS : 0;
        wire_eof(output, session_status(session));
    } else if (command == COMMAND_STATISTICS) {
        wire_packet(output, statistics, sizeof(statistics) - 1);
    } else {
        fault_set(&fault, ER_UNKNOWN_COMMAND, "leat-sql does not support the command %u", command);
        wire_error(output, &fault);
    }
}

static void run(void *context)
{
    struct session *session = context;
    variables_reset(session);
    session->is_logged_in = login_run(session);
    while (session->is_logged_in && session_receive(session))
        run_command(session);
    reset(session);
    session->must_close = true;
    session_send(session);
    if (session->connection)
        gateway_close(session->connection);
    while (session->connection)
        queue_wait(&session->events, 0, FIBER_FOREVER);
    gateway_buffer_release(&session->input.packet);
    gateway_buffer_release(&session->output.buffer);
    gateway_buffer_release(&session->transaction.reads);
    gateway_buffer_release(&session->transaction.savepoints);
    gateway_buffer_release(&session->transaction.counters);
    *session->link = session->next;
    if (session->next)
        session->next->link = session->link;
    free(session);
}

/* Gateways number their connections differently. Behind a load balancer, a KILL can reach another
 * gateway than its target's, and must not find a connection there. */
static uint32_t first_id(void)
{
    static uint32_t id;
    if (!id && getrandom(&id, sizeof(id), 0) == sizeof(id))
        id >>= 2;
    return id;
}

void *session_opened(struct gateway_connection *connection)
{
    struct session *session = memory_zeroed(sizeof(*session));
    session->connection = connection;
    session->id = (first_id() + (uint32_t)gateway_connection_id(connection)) & INT32_MAX;
    session->input.is_complete = true; /* no input before the greeting */
    session->fiber = fiber_start(run, session);
    if (!session->fiber) {
        free(session);
        return NULL;
    }
    counters.connections++;
    session->next = sessions;
    session->link = &sessions;
    if (sessions)
        sessions->link = &session->next;
    return sessions = session;
}

size_t session_input(void *context, const uint8_t *data, size_t length)
{
    struct session *session = context;
    struct assembler *input = &session->input;
    if (input->is_complete) {
        session->is_paused = true;
        gateway_pause(session->connection, true);
        return 0;
    }
    size_t used = assembler_feed(
        input, data, length, session->is_logged_in ? settings.packet_bytes : LOGIN_PACKET_BYTES);
    if (!input->is_complete)
        return used;
    if (!session->capabilities && wire_is_tls_request(&input->packet) && gateway_has_tls() &&
        !gateway_is_tls(session->connection)) {
        gateway_start_tls(session->connection);
        assembler_reset(input);
    } else {
        queue_wake_first(&session->events);
    }
    return used;
}

void session_drained(void *context)
{
    queue_wake_first(&((struct session *)context)->events);
}

void session_closed(void *context)
{
    struct session *session = context;
    session->connection = NULL;
    fiber_cancel(session->fiber);
}
