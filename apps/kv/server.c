/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands that concern the connection or the server. The session is quiet when one runs.
 */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "kv.h"

struct server_call {
    struct session *session;
    struct reply *reply;
    const struct text *arguments;
    unsigned count;
};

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

static void serve_auth(const struct server_call *call)
{
    struct text user = {(const uint8_t *)"default", strlen("default")};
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
    reply_string(reply, "master");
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
static void serve_hello(const struct server_call *call)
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

static void serve_quit(const struct server_call *call)
{
    reply_status(call->reply, "OK");
    session_send(call->session);
    gateway_close(call->session->connection);
}

static void serve_reset(const struct server_call *call)
{
    session_reset(call->session);
    call->session->is_resp3 = false;
    call->session->name[0] = 0;
    gateway_logout(call->session->connection);
    reply_status(call->reply, "RESET");
}

static void serve_select(const struct server_call *call)
{
    if (text_is(call->arguments[0], "0"))
        reply_status(call->reply, "OK");
    else
        reply_error(call->reply, "ERR DB index is out of range: a gateway serves only database 0");
}

static void serve_client(const struct server_call *call)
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

static void serve_info(const struct server_call *call)
{
    const struct store *store = kv.store;
    struct leat_service_info log;
    char text[1024];
    leat_service_info(kv.service, &log);
    (void)snprintf(
        text, sizeof(text),
        "# Server\r\nredis_version:" KV_REDIS_VERSION "\r\nleat_version:" LEAT_VERSION "\r\n"
        "redis_mode:standalone\r\nprocess_id:%d\r\nuptime_in_seconds:%" PRIu64 "\r\n\r\n"
        "# Memory\r\nused_memory:%" PRIu64 "\r\nmaxmemory:%" PRIu64 "\r\n\r\n"
        "# Persistence\r\nloading:0\r\nleat_log:%u\r\nleat_offset:%" PRIu64 "\r\n"
        "leat_snapshot_offset:%" PRIu64 "\r\nleat_restores:%" PRIu64 "\r\n\r\n"
        "# Stats\r\ntotal_commands_processed:%" PRIu64 "\r\nexpired_keys:%" PRIu64 "\r\n"
        "evicted_keys:%" PRIu64 "\r\nblocked_clients:%u\r\nleat_locks:%" PRIu64 "\r\n\r\n"
        "# Replication\r\nrole:master\r\n\r\n# Cluster\r\ncluster_enabled:0\r\n\r\n"
        "# Keyspace\r\ndb0:keys=%" PRIu64 ",expires=%" PRIu64 ",avg_ttl=0\r\n",
        (int)getpid(), (uv_now(gateway_loop()) - kv.started_ms) / 1000, store->used_bytes,
        store->head.budget_bytes, kv.log, log.offset, log.snapshot_offset, log.restores,
        kv.commands, store->head.expired, store->head.evicted, waiters_count(), store->lock_count,
        store->key_count, store->heap_count - store->lock_count);
    reply_string(call->reply, text);
}

static void config_get(const struct server_call *call)
{
    char budget[24];
    const char *settings[][2] = {{"maxmemory", budget},
                                 {"appendonly", "yes"},
                                 {"appendfsync", "always"},
                                 {"save", ""},
                                 {"databases", "1"}};
    const size_t total = sizeof(settings) / sizeof(settings[0]);
    size_t count = 0;
    (void)snprintf(budget, sizeof(budget), "%" PRIu64, kv.store->head.budget_bytes);
    for (size_t i = 0; i < total; i++) {
        struct text name = {(const uint8_t *)settings[i][0], strlen(settings[i][0])};
        bool is_wanted = false;
        for (unsigned k = 1; k < call->count; k++)
            is_wanted |= text_matches(call->arguments[k], name);
        if (is_wanted)
            memmove(settings[count++], settings[i], sizeof(settings[i]));
    }
    reply_map(call->reply, count);
    for (size_t i = 0; i < 2 * count; i++)
        reply_string(call->reply, settings[i / 2][i % 2]);
}

/* A number of bytes, which may end in kb, mb or gb. */
static bool size_parse(struct text text, int64_t *ret_bytes)
{
    static const char *const units[] = {"kb", "mb", "gb"};
    for (unsigned i = 0; i < 3 && text.length > 2; i++) {
        if (text_is((struct text){text.bytes + text.length - 2, 2}, units[i]))
            return text_to_integer((struct text){text.bytes, text.length - 2}, ret_bytes) &&
                   !__builtin_mul_overflow(*ret_bytes, (int64_t)1024 << 10 * i, ret_bytes);
    }
    return text_to_integer(text, ret_bytes);
}

static void serve_config(const struct server_call *call)
{
    const struct text *arguments = call->arguments;
    int64_t bytes;
    char digits[24];
    if (text_is(arguments[0], "get")) {
        config_get(call);
    } else if (!text_is(arguments[0], "set") || call->count != 3 ||
               !text_is(arguments[1], "maxmemory") || !size_parse(arguments[2], &bytes)) {
        reply_error(call->reply, "ERR expected CONFIG GET pattern, or CONFIG SET maxmemory bytes");
    } else if (session_may(call->session, ADMIN)) {
        int length = snprintf(digits, sizeof(digits), "%" PRId64, bytes);
        batch_add(call->session, CODE_BUDGET, &(struct text){(uint8_t *)digits, (size_t)length}, 1);
    }
}

/* Clients ask for descriptions of commands only to offer hints. */
static void serve_command(const struct server_call *call)
{
    if (call->count > 0 && text_is(call->arguments[0], "docs"))
        reply_error(call->reply, "ERR unknown subcommand 'DOCS'");
    else if (call->count > 0 && text_is(call->arguments[0], "count"))
        reply_integer(call->reply, 0);
    else
        reply_array(call->reply, 0);
}

static void serve_time(const struct server_call *call)
{
    uint64_t now_ms = kv_clock_ms();
    char digits[24];
    reply_array(call->reply, 2);
    (void)snprintf(digits, sizeof(digits), "%" PRIu64, now_ms / 1000);
    reply_string(call->reply, digits);
    (void)snprintf(digits, sizeof(digits), "%" PRIu64, now_ms % 1000 * 1000);
    reply_string(call->reply, digits);
}

static void serve_snapshot(const struct server_call *call)
{
    leat_service_snapshot(kv.service);
    reply_status(call->reply, "Background saving started");
}

bool server_run(struct session *session, const struct text *words, unsigned count)
{
    static const struct {
        const char *name;
        void (*serve)(const struct server_call *call);
        unsigned fewest, most, flags;
        bool is_open; /* needs no login */
    } table[] = {
        {"auth", serve_auth, 1, 2, 0, true},
        {"hello", serve_hello, 0, 6, 0, true},
        {"quit", serve_quit, 0, ANY, 0, true},
        {"reset", serve_reset, 0, 0, 0, true},
        {"select", serve_select, 1, 1, 0, false},
        {"client", serve_client, 1, ANY, 0, false},
        {"info", serve_info, 0, ANY, READS, false},
        {"config", serve_config, 2, 16, READS, false},
        {"command", serve_command, 0, ANY, 0, false},
        {"time", serve_time, 0, 0, 0, false},
        {"bgsave", serve_snapshot, 0, 1, ADMIN, false},
    };
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        if (!text_is(words[0], table[i].name))
            continue;
        struct server_call call = {session, session_reply(session), words + 1, count - 1};
        if (call.count < table[i].fewest || call.count > table[i].most)
            reply_error(call.reply, "ERR wrong number of arguments for '%s' command",
                        table[i].name);
        else if (table[i].is_open || session_may(session, table[i].flags))
            table[i].serve(&call);
        return true;
    }
    return false;
}
