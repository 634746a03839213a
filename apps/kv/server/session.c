/* SPDX-License-Identifier: Apache-2.0
 *
 * The life of a session, its rights and its replies. It outlives its connection until its last
 * request has ended.
 */
#include <stdlib.h>

#include "server/kv.h"
#include "gateway/audit.h"

#define UNSENT_BYTES_MAX (256u << 20)
#define PIECE_BYTES      (1u << 20) /* of a reply, between two rests */

struct kv kv = {.log_name = "kv"};

static struct reply replies[2]; /* the loop's, and the executor's */

/* ---- replies ---- */

struct reply *session_reply(const struct session *session)
{
    struct reply *reply = &replies[executor_is_inside()];
    if (reply->buffer.has_failed)
        gateway_buffer_release(&reply->buffer);
    reply->buffer.length = 0;
    reply->is_too_long = reply->is_exec = false;
    reply->is_muted = !session || !session->connection;
    reply->is_resp3 = session && session->is_resp3;
    return reply;
}

void session_send(struct session *session)
{
    struct reply *reply = &replies[executor_is_inside()];
    if (!session->connection)
        return;
    session->silent_since_ms = uv_now(gateway_loop());
    if (reply->is_too_long || reply->buffer.has_failed) {
        unsigned limit_bytes = reply->is_exec ? RESP_EXEC_BYTES : RESP_REPLY_BYTES;
        reply_error(session_reply(session), "ERR the command ran, but its reply exceeds %u MiB",
                    limit_bytes >> 20);
    }
    if (gateway_unsent_bytes(session->connection) > UNSENT_BYTES_MAX)
        gateway_overflow(session->connection, "it has 256 MiB of replies to read");
    for (size_t at = 0; at < reply->buffer.length && session->connection; at += PIECE_BYTES) {
        size_t left = reply->buffer.length - at;
        gateway_write(session->connection, reply->buffer.bytes + at,
                      left < PIECE_BYTES ? left : PIECE_BYTES);
        if (left > PIECE_BYTES)
            executor_rest();
    }
    gateway_buffer_drop(&reply->buffer, reply->buffer.length);
}

void sessions_release(void)
{
    gateway_buffer_release(&replies[0].buffer);
    gateway_buffer_release(&replies[1].buffer);
}

/* ---- the life of a session ---- */

void *session_open(struct gateway_connection *connection)
{
    struct session *session = calloc(1, sizeof(*session));
    if (!session)
        return NULL;
    session->connection = connection;
    session->next = kv.sessions;
    session->link = &kv.sessions;
    if (kv.sessions)
        kv.sessions->link = &session->next;
    kv.sessions = session;
    return session;
}

void session_detach(struct session *session)
{
    session->connection = NULL;
    *session->link = session->next;
    if (session->next)
        session->next->link = session->link;
    session_settle(session);
}

bool session_is_quiet(const struct session *session)
{
    return session->logged == 0 && session->read_count == 0 && !session->is_parked &&
           session->sync != SYNC_ASKED;
}

bool session_is_overdue(const struct session *session)
{
    return uv_now(gateway_loop()) >= session->silent_since_ms + kv.write_ms;
}

void session_unwatch(struct session *session)
{
    gateway_buffer_release(&session->watched);
}

void session_reset(struct session *session)
{
    session->in_multi = session->multi_has_failed = session->multi_selects = false;
    session->multi_flags = 0;
    gateway_buffer_release(&session->multi);
    session_unwatch(session);
}

void session_settle(struct session *session)
{
    if (session->connection) {
        if (session->is_stalled && !session->is_held && session_is_quiet(session)) {
            session->is_stalled = false;
            gateway_pause(session->connection, false);
        }
        gateway_review(session->connection);
    } else if (session->logged == 0 && session->reads_asked == 0 && !session->is_queued &&
               session->sync != SYNC_ASKED) {
        session_reset(session);
        gateway_buffer_release(&session->reads);
        gateway_buffer_release(&session->waiting);
        free(session);
    }
}

/* ---- rights ---- */

bool session_has_right(const struct session *session, unsigned flags)
{
    enum leat_may may = flags & ADMIN    ? LEAT_MAY_ADMIN
                        : flags & WRITES ? LEAT_MAY_APPEND
                                         : LEAT_MAY_READ;
    return flags & (READS | WRITES | ADMIN) ? gateway_may(session->connection, kv.log, may)
                                            : gateway_is_logged_in(session->connection);
}

bool session_may(struct session *session, unsigned flags)
{
    if (session_has_right(session, flags))
        return true;
    if (gateway_is_logged_in(session->connection))
        gateway_refused(session->connection,
                        flags & ADMIN    ? "admin"
                        : flags & WRITES ? "append"
                                         : "read",
                        kv.log_name);
    if (!gateway_is_logged_in(session->connection))
        reply_error(session_reply(session), "NOAUTH Authentication required.");
    else
        reply_error(session_reply(session), "NOPERM uid %u may not %s log %u; see leat log allow",
                    gateway_uid(session->connection),
                    flags & ADMIN    ? "administer"
                    : flags & WRITES ? "append to"
                                     : "read",
                    kv.log);
    return false;
}
