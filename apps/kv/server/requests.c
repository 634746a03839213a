/* SPDX-License-Identifier: Apache-2.0
 *
 * The requests of a connection, from parsing to their start; kv.h has the rules of their order. A
 * request that must wait stays in the connection's input and is parsed again.
 *
 * Each function that takes a request returns false if it must wait. Otherwise it has started the
 * request, or written its reply.
 */
#include "server/kv.h"

#define REQUESTS_MAX     4096u /* of a session, unanswered */
#define REQUESTS_BYTES   (1u << 20)
#define LOGGED_READS_MAX 128u /* their replies come at once, however slowly the client reads */
#define QUOTED_BYTES     64

static bool writes(unsigned flags)
{
    return flags & (WRITES | LOGGED);
}

static bool may_wait(const struct order *order)
{
    return (order->code == CODE_LOCK || order->code == CODE_CHANGES) && order->count > 2;
}

static bool is_listener(const struct session *session)
{
    return session->subscription_count > 0 && !session->is_resp3;
}

/* An error in a transaction makes its EXEC fail. */
static bool refused(struct session *session)
{
    session->multi_has_failed = session->in_multi;
    return true;
}

static bool size_is_legal(struct reply *reply, size_t bytes)
{
    if (bytes > COMMAND_BYTES_MAX)
        reply_error(reply, "ERR the transaction has %zu bytes, and the limit is %u", bytes,
                    COMMAND_BYTES_MAX);
    return bytes <= COMMAND_BYTES_MAX;
}

/* ---- commands for the store ---- */

static unsigned store_needs(unsigned flags, size_t bytes)
{
    bool needs_parts = bytes > kv.command_bytes && kv.store->head.version < 2;
    return NEEDS_CLUSTER | ((flags & WRITES) || needs_parts ? NEEDS_UPGRADE : 0) |
           (writes(flags) ? NEEDS_HASTE : 0);
}

/* Whether the command may start beside the session's unanswered requests. */
static bool can_join(const struct session *session, const struct order *order, size_t bytes)
{
    return !session->is_exclusive && !session->is_running && !may_wait(order) &&
           !batch_is_large(bytes) &&
           !(writes(commands[order->code].flags) && session->read_count > 0) &&
           session->logged + session->read_count < REQUESTS_MAX &&
           session->logged_reads < LOGGED_READS_MAX &&
           session->logged_bytes + session->reads.length < REQUESTS_BYTES;
}

static void order_start(struct session *session, const struct order *order, unsigned flags,
                        size_t bytes)
{
    session->has_write = writes(flags) || (session->has_write && !session_is_quiet(session));
    if (session_is_quiet(session))
        session->logged_reads = 0;
    session->is_exclusive = may_wait(order) || batch_is_large(bytes) || session->multi_selects;
    if (may_wait(order)) {
        session->wait_until_ms = 0;
        command_encode(&session->waiting, order);
    }
    if (writes(flags) || batch_is_large(bytes) ||
        (session->logged > 0 && session->read_count == 0)) {
        session->logged_reads += !writes(flags);
        batch_add(session, order);
    } else {
        reads_add(session, order);
    }
}

/* A command that needs no store. */
static void order_run_locally(struct session *session, struct reply *reply,
                              const struct order *order)
{
    struct call call = {.reply = reply,
                        .code = order->code,
                        .db = order->db,
                        .count = order->count,
                        .arguments = order->arguments};
    if (order->code == CODE_PING && !gateway_is_healthy()) {
        reply_error(reply, "MASTERDOWN " GATEWAY_UNHEALTHY);
        /* Redisson would repeat a new connection's PING for ever, and try no other gateway. */
        if (!session->was_healthy) {
            session_send(session);
            gateway_close(session->connection);
        }
    } else if (order->code == CODE_PING && is_listener(session)) {
        reply_array(reply, 2);
        reply_string(reply, "pong");
        reply_bulk(reply, order->count > 0 ? order->arguments[0] : text_of(""));
    } else {
        if (order->code == CODE_UNWATCH)
            session_unwatch(session);
        clock_estimate(&call);
        commands[order->code].run(&call);
        session->db = call.db;
    }
}

static void order_queue(struct session *session, struct reply *reply, const struct order *order)
{
    int64_t db;
    if (order->code == CODE_WATCH) {
        reply_error(reply, "ERR WATCH inside MULTI is not allowed");
        return;
    }
    command_encode(&session->multi, order);
    session->multi_flags |= commands[order->code].flags;
    if (order->code == CODE_SELECT && text_to_integer(order->arguments[0], &db) && db >= 0 &&
        db < STORE_DATABASES) {
        session->multi_db = (unsigned)db;
        session->multi_selects = true;
    }
    reply_status(reply, "QUEUED");
}

static unsigned order_needs(const struct session *session, const struct order *order,
                            bool uses_store, size_t bytes)
{
    bool selects = order->code == CODE_SELECT && !text_is(order->arguments[0], "0");
    unsigned version = uses_store || session->in_multi ? code_version(order->code) : 1;
    if (version < 2 && (order->db != 0 || selects))
        version = 2;
    return (uses_store ? store_needs(commands[order->code].flags, bytes) : 0) |
           (kv.store->head.version < version ? NEEDS_UPGRADE : 0);
}

static bool order_take(struct session *session, struct reply *reply, struct order *order)
{
    if ((order->code == CODE_EVAL || order->code == CODE_EVALSHA) &&
        !session_has_right(session, WRITES))
        order->code = order->code == CODE_EVAL ? CODE_EVAL_READER : CODE_EVALSHA_READER;
    const struct command *command = &commands[order->code];
    bool uses_store = (command->flags & (READS | WRITES)) && !session->in_multi;
    size_t bytes = command_bytes(order);
    bool has_arity = order->count >= command->fewest && order->count <= command->most;
    if (!has_arity)
        reply_error(reply, ERROR_ARITY, command->name);
    if (!has_arity || !session_may(session, command->flags) ||
        !size_is_legal(reply, session->multi.length + bytes))
        return session_is_quiet(session) && refused(session);
    if (!session_is_quiet(session) && !(uses_store && can_join(session, order, bytes)))
        return false;
    session->was_healthy |= gateway_is_healthy();
    enum gate gate = gate_check(session, order_needs(session, order, uses_store, bytes));
    if (gate != GATE_OPEN)
        return gate == GATE_REFUSED && refused(session);
    if (uses_store)
        order_start(session, order, command->flags, bytes);
    else if (session->in_multi)
        order_queue(session, reply, order);
    else
        order_run_locally(session, reply, order);
    return true;
}

/* ---- the other commands; the session is quiet ---- */

static bool exec_take(struct session *session, struct reply *reply)
{
    const struct text arguments[] = {{session->watched.bytes, session->watched.length},
                                     {session->multi.bytes, session->multi.length}};
    const struct order order = {CODE_EXEC, session->db, arguments, 2};
    unsigned flags = session->multi_flags | READS;
    size_t bytes = command_bytes(&order);
    if (session->multi_has_failed || session->multi.has_failed || session->watched.has_failed) {
        reply_error(reply, "EXECABORT Transaction discarded because of previous errors.");
    } else if (session_may(session, flags) && size_is_legal(reply, bytes)) {
        enum gate gate = gate_check(session, store_needs(flags, bytes));
        if (gate == GATE_WAIT)
            return false;
        if (gate == GATE_OPEN)
            order_start(session, &order, flags, bytes);
    }
    session_reset(session);
    return true;
}

/* MULTI, EXEC and DISCARD. */
static bool transaction_take(struct session *session, struct reply *reply, struct text name)
{
    bool begins = text_is(name, "multi"), commits = text_is(name, "exec");
    if (!session->in_multi && !session_may(session, 0))
        return true;
    if (begins && session->in_multi) {
        reply_error(reply, "ERR MULTI calls can not be nested");
    } else if (!begins && !session->in_multi) {
        reply_error(reply, "ERR %s without MULTI", commits ? "EXEC" : "DISCARD");
    } else if (commits) {
        return exec_take(session, reply);
    } else {
        if (!begins)
            session_reset(session);
        session->in_multi = begins;
        session->multi_db = session->db;
        reply_status(reply, "OK");
    }
    return true;
}

static bool local_take(struct session *session, struct reply *reply,
                       const struct local_command *command, const struct text *arguments,
                       unsigned count)
{
    if (count < command->fewest || count > command->most) {
        reply_error(reply, ERROR_ARITY, command->name);
        return true;
    }
    if (!command->is_open && !session_may(session, command->flags))
        return true;
    enum gate gate = gate_check(session, command->needs_of ? command->needs_of(arguments, count)
                                                           : command->needs);
    session->is_exclusive = false;
    if (gate == GATE_OPEN)
        command->serve(&(struct local_call){session, reply, command->name, arguments, count});
    return gate != GATE_WAIT;
}

static bool other_take(struct session *session, struct reply *reply, const struct text *words,
                       unsigned count)
{
    struct text name = words[0];
    const struct local_command *command = local_find(name);
    int quoted = name.length < QUOTED_BYTES ? (int)name.length : QUOTED_BYTES;
    bool is_transaction =
        text_is(name, "multi") || text_is(name, "exec") || text_is(name, "discard");
    if (text_is(name, "post") || text_is(name, "host:")) /* a web page made a browser connect */
        gateway_close(session->connection);
    else if (is_listener(session) && !(command && command->is_for_listener))
        reply_error(reply,
                    "ERR Can't execute '%.*s': only (P)SUBSCRIBE / (P)UNSUBSCRIBE / PING / QUIT / "
                    "RESET are allowed in this context",
                    quoted, name.bytes);
    else if (is_transaction && count == 1)
        return transaction_take(session, reply, name);
    else if (command && (!session->in_multi || text_is(name, "quit") || text_is(name, "reset")))
        return local_take(session, reply, command, words + 1, count - 1);
    else if (is_transaction)
        reply_error(reply, "ERR wrong number of arguments for '%.*s' command", quoted, name.bytes);
    else
        reply_error(reply, "ERR unknown command '%.*s'%s", quoted, name.bytes,
                    session->in_multi ? " inside MULTI" : "; see leat-kv(8)");
    return refused(session);
}

/* ---- the connection ---- */

static bool request_take(struct session *session, const struct text *words, unsigned count)
{
    struct order order = {.db = session->in_multi ? session->multi_db : session->db};
    struct reply *reply = session_reply(session);
    bool is_order =
        command_find(words, count, &order) && (!is_listener(session) || order.code == CODE_PING);
    if (is_order ? !order_take(session, reply, &order)
                 : !session_is_quiet(session) || !other_take(session, reply, words, count))
        return false;
    kv.commands++;
    session->sync = SYNC_NONE;
    if (reply->buffer.length > 0 || reply->is_too_long || reply->buffer.has_failed)
        session_send(session);
    return true;
}

size_t requests_input(void *state, const uint8_t *data, size_t length)
{
    static struct request request;
    struct session *session = state;
    size_t at = 0;
    if (kv.is_stopping)
        return 0;
    if ((session_is_quiet(session) && !session->is_deferred) ||
        gateway_unsent_bytes(session->connection) > 0)
        session->silent_since_ms = uv_now(gateway_loop());
    session->is_deferred = false;
    /* After a local command, the gateway decides whether the connection still takes input. */
    do {
        long used = resp_parse(data + at, length - at, &request);
        if (used == 0)
            break;
        if (used < 0 && session_is_quiet(session)) {
            reply_error(session_reply(session), "ERR Protocol error: %s", request.error);
            session_send(session);
            gateway_close(session->connection);
            break;
        }
        if (used < 0 ||
            (request.count > 0 && !request_take(session, request.words, request.count))) {
            session->is_stalled = session->is_deferred = true;
            gateway_pause(session->connection, true);
            break;
        }
        at += (size_t)used;
    } while (!session_is_quiet(session));
    if (at == length) /* a pipeline waits for the gateway's health only once */
        session->held_until_ms = 0;
    reads_ask(session);
    return at;
}

void requests_drained(void *state)
{
    struct session *session = state;
    session->silent_since_ms = uv_now(gateway_loop());
    reads_resume(session);
}

/* A client that has closed its side gets its replies, but does not wait for a lock or a cluster.
 * After a long silence it has given up, and may send the rest of its input again elsewhere. */
bool requests_are_working(void *state)
{
    const struct session *session = state;
    if (session->is_deferred && session_is_overdue(session) &&
        gateway_unsent_bytes(session->connection) == 0)
        return false;
    return session->is_held ? gateway_is_healthy()
                            : !session->is_parked && !session_is_quiet(session);
}

size_t requests_held_bytes(void *state)
{
    const struct session *session = state;
    return session->multi.length + session->watched.length + session->reads.length +
           session->upload.head.length + session->upload.body.length + session->subscription_bytes;
}

void requests_close(void *state)
{
    struct session *session = state;
    if (session->is_parked)
        waiter_leave(session);
    channels_leave(session);
    session_detach(session);
}
