/* SPDX-License-Identifier: Apache-2.0
 *
 * A connection's fiber, and the queue of its requests. The fiber frees the session when the
 * connection has closed and its writes have ended.
 */
#include "server/session.h"

#include "api/fetch_session.h"
#include "api/request.h"
#include "protocol/numbers.h"

#define QUEUED_MAX      64u
#define QUEUED_BYTES    (8u << 20)
#define ANONYMOUS_BYTES (16u << 10) /* of a request before the login */
#define PRODUCE_KEY     0

static struct session *sessions;

static size_t requests_bytes(const struct request *request, const struct request *end)
{
    size_t bytes = 0;
    for (; request != end; request = request->next)
        bytes += request->pool.held_bytes;
    return bytes;
}

size_t session_held_bytes(void *session)
{
    return requests_bytes(((struct session *)session)->requests, NULL);
}

static void session_pace(struct session *session)
{
    gateway_pause(session->connection, session->is_closing ||
                                           session->request_count >= QUEUED_MAX ||
                                           session_held_bytes(session) >= QUEUED_BYTES);
}

static bool reply_is_due(const struct session *session)
{
    return session->requests && session->requests->is_handled && session->requests->writes == 0;
}

static void replies_send(struct session *session)
{
    while (reply_is_due(session)) {
        struct request *request = session->requests;
        if (session->connection && request->response)
            request_reply(request);
        DL_DELETE(session->requests, request);
        session->request_count--;
        request_free(request);
    }
    if (!session->connection)
        return;
    session_pace(session);
    gateway_review(session->connection);
    if (session->is_closing && !session->requests)
        gateway_close(session->connection);
}

static bool is_produce(const struct request *request)
{
    return number_read(&(struct cursor){request->bytes.bytes, request->bytes.length, false}, 2) ==
           PRODUCE_KEY;
}

/* Only a Produce may begin before the earlier requests have ended. */
static bool request_is_due(const struct session *session)
{
    const struct request *next = session->unhandled;
    if (!next || session->is_closing)
        return next != NULL;
    return !gateway_is_congested(session->connection) &&
           (next == session->requests ||
            (is_produce(next) && requests_bytes(session->requests, next) < QUEUED_BYTES));
}

static bool session_has_work(void *session)
{
    return reply_is_due(session) || request_is_due(session);
}

static void session_main(void *argument)
{
    struct session *session = argument;
    while (session->connection || session->requests) {
        if (!session->requests)
            (void)queue_wait(&session->idle, 0, FIBER_FOREVER);
        else if (!wait_for(session_has_work, session, NEVER, NULL))
            fiber_yield(); /* at shutdown, for the owners to end the writes */
        if (request_is_due(session)) {
            struct request *request = session->unhandled;
            session->unhandled = request->next;
            if (!session->is_closing)
                request_handle(request);
            request->is_handled = true;
        }
        replies_send(session);
    }
    DL_DELETE(sessions, session);
    fetch_session_close(&session->fetch_session);
    pool_release(&session->sasl.pool);
    free(session->refusal.group);
    free(session);
}

static bool gateway_serves(void)
{
    return kafka.incarnation != 0 && gateway_is_healthy();
}

void *session_open(struct gateway_connection *connection)
{
    struct session *session = memory_take(sizeof(*session));
    if (!gateway_serves() || !fiber_start(session_main, session)) {
        free(session);
        return NULL;
    }
    session->connection = connection;
    session->id = kafka.newest_connection = gateway_connection_id(connection);
    session->incarnation = kafka.incarnation;
    (void)snprintf(session->host, sizeof(session->host), "/%s", gateway_peer(connection));
    DL_APPEND(sessions, session);
    return session;
}

size_t session_input(void *argument, const uint8_t *data, size_t length)
{
    struct session *session = argument;
    struct cursor in = {data, length, false};
    uint64_t bytes = (uint64_t)number_read(&in, 4);
    if (bytes > (gateway_is_logged_in(session->connection) ? kafka.options.request_bytes
                                                           : ANONYMOUS_BYTES)) {
        gateway_overflow(
            session->connection,
            "its request exceeds --request-bytes, needs a login, or is not Kafka's protocol");
        return 0;
    }
    if (in.is_bad || in.left < bytes)
        return 0;
    struct pool pool = {0};
    struct request *request = POOL_NEW(&pool, struct request, 1);
    request->bytes = (struct blob){pool_copy(&pool, in.at, bytes), bytes};
    request->pool = pool;
    request->session = session;
    DL_APPEND(session->requests, request);
    session->unhandled = session->unhandled ? session->unhandled : request;
    session->request_count++;
    (void)queue_wake_first(&session->idle);
    session_pace(session);
    return 4 + bytes;
}

/* The peer has closed. It may rely on what needs no reply: a Produce with acks=0, a commit or a
 * LeaveGroup. A transaction's requests are dropped instead, and long waits end. */
bool session_is_working(void *argument)
{
    struct session *session = argument;
    session->is_at_end = true;
    return session->requests != NULL;
}

void session_closed(void *argument)
{
    struct session *session = argument;
    session->connection = NULL;
    session->is_closing = session->is_at_end = true;
    (void)queue_wake_first(&session->idle);
}

void sessions_review(void)
{
    struct session *session;
    if (gateway_serves())
        return;
    DL_FOREACH (sessions, session) {
        session->is_closing = true;
        if (session->connection)
            gateway_abort(session->connection);
    }
}
