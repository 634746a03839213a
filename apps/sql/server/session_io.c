/* SPDX-License-Identifier: Apache-2.0
 *
 * Sends a session's output and waits for its next packet, on the session's fiber.
 */
#include "server/session.h"

#define SEND_TIMEOUT_NS (60000ull * NS_PER_MS)
#define WRITER_POLL_NS  150000u

/* A writer that waits for its client keeps all other writers waiting. */
static uint64_t client_deadline(const struct session *session, uint64_t otherwise_ns)
{
    return transaction_is_writer(session) ? clock_ns() + settings.idle_write_ms * NS_PER_MS
                                          : otherwise_ns;
}

bool session_send(struct session *session)
{
    if (session->connection && session->output.buffer.length)
        gateway_write(session->connection, session->output.buffer.bytes,
                      session->output.buffer.length);
    buffer_clear(&session->output.buffer);
    while (session->connection && !session->must_close &&
           gateway_is_congested(session->connection)) {
        uint64_t deadline_ns = client_deadline(session, clock_ns() + SEND_TIMEOUT_NS);
        session->must_close = queue_wait(&session->events, 0, deadline_ns) != WAKE_OK;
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
    while (session->connection && !session->input.is_complete)
        if (queue_wait(&session->events, 0, client_deadline(session, FIBER_FOREVER)) ==
            WAKE_TIMEOUT)
            transaction_doom(session);
    if (!session->connection)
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
