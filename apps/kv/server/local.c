/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands that concern the connection or the server. The session is quiet when one runs.
 */
#include <string.h>

#include "server/kv.h"

static bool name_copy(char *name, size_t name_bytes, struct text text)
{
    for (size_t i = 0; i < text.length; i++) {
        if (text.bytes[i] < '!' || text.bytes[i] > '~')
            return false;
    }
    if (text.length >= name_bytes)
        return false;
    memcpy(name, text.bytes, text.length);
    name[text.length] = 0;
    return true;
}

/* ---- logging in ---- */

static void login_start(struct session *session, struct text user, struct text password,
                        void (*done)(void *state, bool accepted))
{
    char name[GATEWAY_NAME_BYTES] = ""; /* stays empty if no user can have the name */
    (void)name_copy(name, sizeof(name), user);
    gateway_login(session->connection, name, password.bytes, password.length, done);
}

static void login_refuse(struct reply *reply)
{
    reply_error(reply, "WRONGPASS invalid username-password pair or user is disabled.");
}

static void auth_done(void *state, bool accepted)
{
    if (accepted)
        reply_status(session_reply(state), "OK");
    else
        login_refuse(session_reply(state));
    session_send(state);
}

static void serve_auth(const struct local_call *call)
{
    struct text user = text_of("default");
    login_start(call->session, call->count == 2 ? call->arguments[0] : user,
                call->arguments[call->count - 1], auth_done);
}

static void hello_reply(struct session *session)
{
    session->is_resp3 = session->hello_is_resp3;
    memcpy(session->name, session->hello_name, sizeof(session->name));
    struct reply *reply = session_reply(session);
    reply_map(reply, 7);
    reply_string(reply, "server");
    reply_string(reply, "leat-kv");
    reply_string(reply, "version");
    reply_string(reply, KV_REDIS_VERSION);
    reply_string(reply, "proto");
    reply_integer(reply, session->is_resp3 ? 3 : 2);
    reply_string(reply, "id");
    reply_integer(reply, (int64_t)gateway_connection_id(session->connection));
    reply_string(reply, "mode");
    reply_string(reply, "standalone");
    reply_string(reply, "role");
    reply_string(reply, gateway_is_healthy() ? "master" : "replica");
    reply_string(reply, "modules");
    reply_array(reply, 0);
}

static void hello_done(void *state, bool accepted)
{
    if (accepted)
        hello_reply(state);
    else
        login_refuse(session_reply(state));
    session_send(state);
}

/* HELLO [version [AUTH user password] [SETNAME name]] */
static void serve_hello(const struct local_call *call)
{
    struct session *session = call->session;
    const struct text *arguments = call->arguments, *login = NULL;
    if (call->count > 0 && !text_is(arguments[0], "2") && !text_is(arguments[0], "3")) {
        reply_error(call->reply, "NOPROTO unsupported protocol version");
        return;
    }
    session->hello_is_resp3 = call->count > 0 ? text_is(arguments[0], "3") : session->is_resp3;
    memcpy(session->hello_name, session->name, sizeof(session->name));
    for (unsigned i = 1; i < call->count; i += 2) {
        if (text_is(arguments[i], "auth") && i + 2 < call->count) {
            login = &arguments[++i];
        } else if (!text_is(arguments[i], "setname") || i + 1 == call->count ||
                   !name_copy(session->hello_name, sizeof(session->name), arguments[i + 1])) {
            reply_error(call->reply, ERROR_SYNTAX);
            return;
        }
    }
    if (login)
        login_start(session, login[0], login[1], hello_done);
    else if (session_may(session, 0))
        hello_reply(session);
}

/* ---- the connection ---- */

static void serve_quit(const struct local_call *call)
{
    reply_status(call->reply, "OK");
    session_send(call->session);
    gateway_close(call->session->connection);
}

static void serve_reset(const struct local_call *call)
{
    session_reset(call->session);
    channels_leave(call->session);
    call->session->db = 0;
    call->session->is_resp3 = false;
    call->session->name[0] = 0;
    gateway_logout(call->session->connection);
    reply_status(call->reply, "RESET");
}

static void serve_client(const struct local_call *call)
{
    struct session *session = call->session;
    struct text verb = call->arguments[0];
    if (text_is(verb, "id")) {
        reply_integer(call->reply, (int64_t)gateway_connection_id(session->connection));
    } else if (text_is(verb, "getname")) {
        if (session->name[0])
            reply_string(call->reply, session->name);
        else
            reply_null(call->reply);
    } else if (text_is(verb, "setname") && call->count == 2) {
        if (name_copy(session->name, sizeof(session->name), call->arguments[1]))
            reply_status(call->reply, "OK");
        else
            reply_error(call->reply, "ERR a name has at most 63 printable characters, no spaces");
    } else if (text_is(verb, "setinfo") && call->count == 3) {
        reply_status(call->reply, "OK");
    } else {
        reply_error(call->reply,
                    "ERR unknown subcommand: expected ID, GETNAME, SETNAME or SETINFO");
    }
}

/* ---- the server ---- */

/* Clients ask for descriptions of commands only to offer hints. */
static void serve_command(const struct local_call *call)
{
    if (call->count > 0 && text_is(call->arguments[0], "docs"))
        reply_error(call->reply, "ERR unknown subcommand 'DOCS'");
    else if (call->count > 0 && text_is(call->arguments[0], "count"))
        reply_integer(call->reply, 0);
    else
        reply_array(call->reply, 0);
}

static void serve_snapshot(const struct local_call *call)
{
    leat_service_snapshot(kv.service);
    reply_status(call->reply, "Background saving started");
}

/* The gate has done it. */
static void serve_upgrade(const struct local_call *call)
{
    int64_t version = STORE_VERSION;
    if ((call->count == 0 || text_to_integer(call->arguments[0], &version)) && version >= 2 &&
        version <= STORE_VERSION)
        reply_integer(call->reply, STORE_VERSION);
    else
        reply_error(call->reply, "ERR the version must be 2, 3 or 4");
}

/* The other subcommands are in the table of commands. */
static void serve_script(const struct local_call *call)
{
    if (text_is(call->arguments[0], "kill"))
        reply_error(call->reply, "NOTBUSY No scripts in execution right now.");
    else
        reply_error(call->reply, "ERR unknown subcommand: expected LOAD, EXISTS, FLUSH or KILL");
}

/* A barrier keeps the messages that were published before a subscription out of it. */
const struct local_command *local_find(struct text name)
{
    static const struct local_command table[] = {
        {"auth", serve_auth, 1, 2, .is_open = true},
        {"hello", serve_hello, 0, 6, .is_open = true},
        {"quit", serve_quit, 0, ANY, .is_open = true, .is_for_listener = true},
        {"reset", serve_reset, 0, 0, .is_open = true, .is_for_listener = true},
        {"client", serve_client, 1, ANY, .flags = 0},
        {"info", serve_info, 0, ANY, .flags = READS},
        {"role", serve_role, 0, 0, .flags = 0},
        {"config", serve_config, 2, 16, .flags = READS, .needs_of = config_needs},
        {"command", serve_command, 0, ANY, .flags = 0},
        {"bgsave", serve_snapshot, 0, 1, .flags = ADMIN},
        {"leat.upgrade", serve_upgrade, 0, 1, .flags = ADMIN,
         .needs = NEEDS_CLUSTER | NEEDS_UPGRADE},
        {"script", serve_script, 1, ANY, .flags = 0},
        {"sentinel", serve_sentinel, 1, 2, .needs_of = sentinel_needs},
        {"subscribe", serve_subscribe, 1, ANY, READS, NEEDS_BARRIER, .is_for_listener = true},
        {"psubscribe", serve_subscribe, 1, ANY, READS, NEEDS_BARRIER, .is_for_listener = true},
        {"unsubscribe", serve_unsubscribe, 0, ANY, .is_for_listener = true},
        {"punsubscribe", serve_unsubscribe, 0, ANY, .is_for_listener = true},
        {"pubsub", serve_pubsub, 1, ANY, .flags = READS},
    };
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        if (text_is(name, table[i].name))
            return &table[i];
    }
    return NULL;
}
