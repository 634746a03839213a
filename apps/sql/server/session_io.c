/* SPDX-License-Identifier: Apache-2.0
 *
 * Sends a session's output and waits for its next packet, on the session's fiber.
 */
#include "server/session.h"

#define SEND_TIMEOUT_NS (60000ull * NS_PER_MS)
#define WRITER_POLL_NS  150000u
#define IDLE_POLL_NS    (50 * NS_PER_MS)

static uint64_t client_deadline(const struct session *session, enum timeout timeout)
{
    if (session->timeouts_ms[timeout])
        return clock_ns() + session->timeouts_ms[timeout] * NS_PER_MS;
    return timeout == TIMEOUT_SEND ? clock_ns() + SEND_TIMEOUT_NS : FIBER_FOREVER;
}

/* Waits for the client. WAKE_LOST: the session is the writer, has waited for --idle-write-ms, and
 * keeps another writer waiting. Other gateways repeat their requests while they wait. */
static enum wake await_client(struct session *session, uint64_t deadline_ns)
{
    if (!transaction_is_writer(session))
        return queue_wait(&session->events, 0, deadline_ns);
    const struct database *database = session->transaction.engine->database;
    uint64_t idle_ns = clock_ns() + settings.idle_write_ms * NS_PER_MS;
    for (uint64_t look_ns = idle_ns; look_ns < deadline_ns; look_ns = clock_ns() + IDLE_POLL_NS) {
        bool was_complete = session->input.is_complete;
        enum wake reason = queue_wait(&session->events, 0, look_ns);
        if (reason != WAKE_TIMEOUT)
            return reason;
        /* An event between the timeout and now has woken nobody. */
        if (!session->connection || (was_complete ? !gateway_is_congested(session->connection)
                                                  : session->input.is_complete))
            return WAKE_OK;
        if (database->insisting_count > 0 || database->claims.insisted_ns >= idle_ns)
            return WAKE_LOST;
    }
    return queue_wait(&session->events, 0, deadline_ns);
}

static void await_packet(struct session *session)
{
    uint64_t deadline_ns =
        client_deadline(session, session->statement.text ? TIMEOUT_FILE : TIMEOUT_IDLE);
    while (session->connection && !session->must_close && !session->input.is_complete) {
        enum wake reason = await_client(session, deadline_ns);
        session->must_close = reason == WAKE_TIMEOUT;
        if (reason == WAKE_LOST) {
            transaction_doom(session);
            session->transaction.was_idle = true;
        }
    }
}

bool session_send(struct session *session)
{
    if (session->connection && session->output.buffer.length)
        gateway_write(session->connection, session->output.buffer.bytes,
                      session->output.buffer.length);
    buffer_clear(&session->output.buffer);
    while (session->connection && !session->must_close &&
           gateway_is_congested(session->connection)) {
        session->must_close =
            await_client(session, client_deadline(session, TIMEOUT_SEND)) != WAKE_OK;
    }
    return session->connection && !session->must_close;
}

bool session_receive(struct session *session)
{
    if (!session_send(session))
        return false;
    assembler_reset(&session->input);
    if (session->is_paused)
        gateway_pause(session->connection, false);
    session->is_paused = false;
    /* Other writers wait for this client's next statement, so a wake-up would delay them all. */
    if (transaction_is_writer(session) && session->transaction.engine->database->writers.first)
        fibers_poll_for(WRITER_POLL_NS);
    session->changed_at = time(NULL);
    await_packet(session);
    session->changed_at = time(NULL);
    if (!session->connection || session->must_close)
        return false;
    session->output.sequence = (uint8_t)(session->input.header[3] + 1);
    if (!session->input.is_too_large)
        return true;
    struct fault fault;
    fault_set(&fault, ER_PACKET_SIZE, "Got a packet bigger than --max-packet (%llu bytes)",
              (unsigned long long)settings.packet_bytes);
    wire_error(&session->output, &fault);
    return false;
}
