/* SPDX-License-Identifier: Apache-2.0
 *
 * The requests of a connection, from parsing to the reply; kv.h has the rules of their order. A
 * request that must wait stays in the connection's input and is parsed again.
 */
#include <stdlib.h>
#include <string.h>

#include "kv.h"

#define REQUESTS_MAX     4096u /* of a session, unanswered */
#define REQUESTS_BYTES   (1u << 20)
#define UNSENT_BYTES_MAX (64u << 20)
#define QUOTED_BYTES     64

static struct reply reply;

struct reply *session_reply(const struct session *session)
{
    if (reply.buffer.has_failed)
        gateway_buffer_release(&reply.buffer);
    reply.buffer.length = 0;
    reply.is_too_long = false;
    reply.is_muted = !session || !session->connection;
    reply.is_resp3 = session && session->is_resp3;
    return &reply;
}

void session_send(struct session *session)
{
    if (!session->connection)
        return;
    if (reply.is_too_long || reply.buffer.has_failed)
        reply_error(session_reply(session), "ERR the command ran, but its reply exceeds %u MiB",
                    RESP_REPLY_BYTES >> 20);
    if (gateway_unsent_bytes(session->connection) > UNSENT_BYTES_MAX)
        gateway_close(session->connection);
    gateway_write(session->connection, reply.buffer.bytes, reply.buffer.length);
    gateway_buffer_drop(&reply.buffer, reply.buffer.length);
}

void sessions_release(void)
{
    gateway_buffer_release(&reply.buffer);
}

/* ---- the life of a session ---- */

void *session_open(struct gateway_connection *connection)
{
    struct session *session = calloc(1, sizeof(*session));
    if (session)
        session->connection = connection;
    return session;
}

static bool is_quiet(const struct session *session)
{
    return session->logged == 0 && session->read_count == 0 && !session->is_parked;
}

void session_unwatch(struct session *session)
{
    gateway_buffer_release(&session->watched);
}

void session_reset(struct session *session)
{
    session->in_multi = session->multi_has_failed = false;
    session->multi_flags = 0;
    gateway_buffer_release(&session->multi);
    session_unwatch(session);
}

void session_settle(struct session *session)
{
    if (session->connection) {
        if (session->is_stalled && is_quiet(session)) {
            session->is_stalled = false;
            gateway_pause(session->connection, false);
        }
    } else if (session->logged == 0 && session->reads_asked == 0) {
        session_reset(session);
        gateway_buffer_release(&session->reads);
        gateway_buffer_release(&session->waiting);
        free(session);
    }
}

void session_close(void *state)
{
    struct session *session = state;
    session->connection = NULL;
    if (session->is_parked)
        waiter_leave(session);
    session_settle(session);
}

bool session_may(struct session *session, unsigned flags)
{
    enum leat_may may = flags & ADMIN    ? LEAT_MAY_ADMIN
                        : flags & WRITES ? LEAT_MAY_APPEND
                                         : LEAT_MAY_READ;
    if (flags != 0 ? gateway_may(session->connection, kv.log, may)
                   : gateway_is_logged_in(session->connection))
        return true;
    if (!gateway_is_logged_in(session->connection))
        reply_error(&reply, "NOAUTH Authentication required.");
    else
        reply_error(&reply, "NOPERM uid %u may not %s log %u; see leat log allow",
                    gateway_uid(session->connection),
                    flags & ADMIN    ? "administer"
                    : flags & WRITES ? "append to"
                                     : "read",
                    kv.log);
    return false;
}

void session_conclude(struct session *session, const struct call *call)
{
    if (call->wait_ms != 0 && session->waiting.length > 0 && session->connection) {
        if (session->wait_until_ms == 0)
            session->wait_until_ms = uv_now(gateway_loop()) + call->wait_ms;
        session->resume_from = call->resume_from;
        waiter_park(session);
        return;
    }
    for (unsigned i = 0; call->code == CODE_WATCH && i < call->count; i++) {
        if (session->watched.length <= kv.command_bytes) /* beyond that, EXEC is refused */
            watched_encode(&session->watched, call->arguments[i], kv.store->head.revision);
    }
    session->waiting.length = 0;
    session_send(session);
}

/* ---- reads ---- */

static void reads_cleared(void *user, int error);

static void reads_ask(struct session *session)
{
    if (session->reads_asked != 0 || session->read_count == session->reads_cleared)
        return;
    if (leat_service_read(kv.service, reads_cleared, session) == LEAT_OK)
        session->reads_asked = session->read_count - session->reads_cleared;
    else
        gateway_close(session->connection);
}

/* Runs the reads that passed their barrier, while the client takes the replies. */
static void reads_run(struct session *session)
{
    struct text rest = {session->reads.bytes, session->reads.length};
    uint64_t now_ms = kv_clock_ms();
    while (session->reads_cleared > 0 && !gateway_is_congested(session->connection)) {
        struct call call = {.store = kv.store, .reply = session_reply(session), .now_ms = now_ms};
        (void)command_decode(&rest, &call);
        session->reads_cleared--;
        session->read_count--;
        if (session->logged == 0)
            commands[call.code].run(&call);
        if (session->logged > 0 || call.met_due)
            batch_add(session, call.code, call.arguments, call.count);
        else
            session_conclude(session, &call);
    }
    gateway_buffer_drop(&session->reads, session->reads.length - rest.length);
}

/* An error reply must not overtake earlier replies. If it would, the connection is closed. */
static void reads_refuse(struct session *session, unsigned count, int error)
{
    struct text rest = {session->reads.bytes, session->reads.length};
    if (session->logged > 0 || session->reads_cleared > 0) {
        gateway_close(session->connection);
        return;
    }
    for (; count > 0; count--, session->read_count--) {
        struct call call;
        (void)command_decode(&rest, &call);
        reply_error(session_reply(session), "TRYAGAIN the cluster did not confirm the read: %s",
                    leat_error_name(error));
        session_send(session);
    }
    session->waiting.length = 0;
    gateway_buffer_drop(&session->reads, session->reads.length - rest.length);
}

static void reads_cleared(void *user, int error)
{
    struct session *session = user;
    unsigned count = session->reads_asked;
    session->reads_asked = 0;
    if (session->connection) {
        if (error == LEAT_OK)
            session->reads_cleared += count;
        else
            reads_refuse(session, count, error);
        reads_run(session);
        reads_ask(session);
    }
    session_settle(session);
}

void session_drained(void *state)
{
    reads_run(state);
    session_settle(state);
}

/* ---- requests ---- */

static bool may_wait(enum code code, unsigned count)
{
    return (code == CODE_LOCK || code == CODE_CHANGES) && count > 2;
}

static void command_submit(struct session *session, enum code code, unsigned flags,
                           const struct text *arguments, unsigned count)
{
    if (may_wait(code, count)) {
        session->wait_until_ms = 0;
        command_encode(&session->waiting, code, arguments, count);
    }
    if ((flags & WRITES) || (session->logged > 0 && session->read_count == 0)) {
        batch_add(session, code, arguments, count);
        return;
    }
    command_encode(&session->reads, code, arguments, count);
    if (session->reads.has_failed)
        gateway_close(session->connection);
    else
        session->read_count++;
}

static bool size_is_legal(size_t bytes)
{
    if (bytes > kv.command_bytes)
        reply_error(&reply, "ERR the command or transaction has %zu bytes, and the limit is %zu",
                    bytes, kv.command_bytes);
    return bytes <= kv.command_bytes;
}

static void exec_submit(struct session *session)
{
    const struct text arguments[] = {{session->watched.bytes, session->watched.length},
                                     {session->multi.bytes, session->multi.length}};
    unsigned flags = session->multi_flags | READS;
    if (session->multi_has_failed || session->multi.has_failed || session->watched.has_failed)
        reply_error(&reply, "EXECABORT Transaction discarded because of previous errors.");
    else if (session_may(session, flags) && size_is_legal(command_bytes(arguments, 2)))
        command_submit(session, CODE_EXEC, flags, arguments, 2);
    session_reset(session);
}

/* MULTI, EXEC and DISCARD. False: it is none of them. */
static bool transaction_run(struct session *session, struct text name)
{
    bool begins = text_is(name, "multi"), commits = text_is(name, "exec");
    if (!begins && !commits && !text_is(name, "discard"))
        return false;
    if (!session->in_multi && !session_may(session, 0))
        return true;
    if (begins && session->in_multi) {
        reply_error(&reply, "ERR MULTI calls can not be nested");
    } else if (!begins && !session->in_multi) {
        reply_error(&reply, "ERR %s without MULTI", commits ? "EXEC" : "DISCARD");
    } else if (commits) {
        exec_submit(session);
    } else {
        if (!begins)
            session_reset(session);
        session->in_multi = begins;
        reply_status(&reply, "OK");
    }
    return true;
}

static bool command_is_legal(struct session *session, const struct command *command,
                             const struct text *arguments, unsigned count)
{
    if (count < command->fewest || count > command->most) {
        reply_error(&reply, "ERR wrong number of arguments for '%s' command", command->name);
        return false;
    }
    return session_may(session, command->flags) &&
           size_is_legal(session->multi.length + command_bytes(arguments, count));
}

/* A command of the table that is queued, or that needs no store. */
static void command_run_locally(struct session *session, enum code code,
                                const struct text *arguments, unsigned count)
{
    if (session->in_multi && code == CODE_WATCH) {
        reply_error(&reply, "ERR WATCH inside MULTI is not allowed");
    } else if (session->in_multi) {
        command_encode(&session->multi, code, arguments, count);
        session->multi_flags |= commands[code].flags;
        reply_status(&reply, "QUEUED");
    } else {
        if (code == CODE_UNWATCH)
            session_unwatch(session);
        commands[code].run(
            &(struct call){.reply = &reply, .code = code, .count = count, .arguments = arguments});
    }
}

static void other_run(struct session *session, const struct text *words, unsigned count)
{
    struct text name = words[0];
    if (text_is(name, "post") || text_is(name, "host:")) { /* a web page made a browser connect */
        gateway_close(session->connection);
        return;
    }
    bool ends = text_is(name, "quit") || text_is(name, "reset");
    if ((count == 1 && transaction_run(session, name)) ||
        ((!session->in_multi || ends) && server_run(session, words, count)))
        return;
    session->multi_has_failed = session->in_multi;
    reply_error(&reply, "ERR unknown command '%.*s'%s",
                name.length < QUOTED_BYTES ? (int)name.length : QUOTED_BYTES, name.bytes,
                session->in_multi ? " inside MULTI" : "; see leat-kv(8)");
}

/* Whether the command may start beside the session's unanswered requests. */
static bool can_join(const struct session *session, enum code code, unsigned count)
{
    return session->waiting.length == 0 && !may_wait(code, count) &&
           !((commands[code].flags & WRITES) && session->read_count > 0) &&
           session->logged + session->read_count < REQUESTS_MAX &&
           session->logged_bytes + session->reads.length < REQUESTS_BYTES;
}

/* False: the request must wait until the session is quiet. */
static bool request_take(struct session *session, const struct text *words, unsigned count)
{
    const struct command *command = command_find(words[0]);
    enum code code = command ? (enum code)(command - commands) : CODE_COUNT;
    (void)session_reply(session);
    bool is_legal = command && command_is_legal(session, command, words + 1, count - 1);
    bool uses_store = is_legal && command->flags != 0 && !session->in_multi;
    if (!is_quiet(session) && !(uses_store && can_join(session, code, count - 1)))
        return false;
    kv.commands++;
    if (uses_store) {
        command_submit(session, code, command->flags, words + 1, count - 1);
        return true;
    }
    if (is_legal)
        command_run_locally(session, code, words + 1, count - 1);
    else if (command)
        session->multi_has_failed = session->in_multi;
    else
        other_run(session, words, count);
    session_send(session);
    return true;
}

size_t session_input(void *state, const uint8_t *data, size_t length)
{
    static struct request request;
    struct session *session = state;
    size_t at = 0;
    /* After a local command, the gateway decides whether the connection still takes input. */
    do {
        long used = resp_parse(data + at, length - at, &request);
        if (used == 0)
            break;
        if (used < 0 && is_quiet(session)) {
            reply_error(session_reply(session), "ERR Protocol error: %s", request.error);
            session_send(session);
            gateway_close(session->connection);
            break;
        }
        if (used < 0 ||
            (request.count > 0 && !request_take(session, request.words, request.count))) {
            session->is_stalled = true;
            gateway_pause(session->connection, true);
            break;
        }
        at += (size_t)used;
    } while (!is_quiet(session));
    reads_ask(session);
    return at;
}
