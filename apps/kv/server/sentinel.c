/* SPDX-License-Identifier: Apache-2.0
 *
 * The Sentinel commands with which clients find their server. All healthy gateways name the
 * roster's master, because some clients poll them in turn and reconnect at every change. An
 * unhealthy gateway names none, and the client asks the next on its list.
 */
#include <stdlib.h>
#include <string.h>

#include "server/kv.h"

#define USUAL_NAME "mymaster"

struct sentinel_options sentinel_options;

static struct gateway_address announced; /* port 0: there is no --announce */

bool sentinel_options_check(void)
{
    if (!sentinel_options.announce || gateway_address_parse(sentinel_options.announce, &announced))
        return true;
    gateway_say("--announce is '%s', expected HOST:PORT", sentinel_options.announce);
    return false;
}

static struct gateway_address own_address(const struct gateway_connection *connection)
{
    return announced.port != 0 ? announced : gateway_local_address(connection);
}

void sentinel_start(uint64_t log_created_ns)
{
    struct gateway_address address = own_address(NULL);
    roster_open(&address, log_created_ns);
}

/* The master's names. Returns their count. */
static unsigned names_list(const char *names[2])
{
    names[0] = sentinel_options.name ? sentinel_options.name : kv.log_name;
    names[1] = USUAL_NAME;
    return sentinel_options.name || strcmp(names[0], names[1]) == 0 ? 1 : 2;
}

static const char *name_find(struct text given)
{
    const char *names[2];
    for (unsigned i = 0, count = names_list(names); i < count; i++) {
        if (given.length == strlen(names[i]) && memcmp(given.bytes, names[i], given.length) == 0)
            return names[i];
    }
    return NULL;
}

/* ---- replies ---- */

static void field_reply(struct reply *reply, const char *name, const char *value)
{
    reply_string(reply, name);
    reply_string(reply, value);
}

static void number_reply(struct reply *reply, unsigned number)
{
    char digits[16];
    (void)snprintf(digits, sizeof(digits), "%u", number);
    reply_string(reply, digits);
}

/* Begins a description that has `more` further fields. */
static void server_describe(struct reply *reply, const char *name,
                            const struct gateway_address *address, const char *flags, size_t more)
{
    reply_map(reply, 4 + more);
    field_reply(reply, "name", name);
    field_reply(reply, "ip", address->host);
    reply_string(reply, "port");
    number_reply(reply, address->port);
    field_reply(reply, "flags", flags);
}

static void others_describe(struct reply *reply)
{
    const struct gateway_address *others[ROSTER_MAX];
    unsigned count = roster_others(others);
    reply_array(reply, count);
    for (unsigned i = 0; i < count; i++)
        server_describe(reply, others[i]->host, others[i], "sentinel", 0);
}

static void master_describe(struct reply *reply, const char *name,
                            const struct gateway_address *master)
{
    const struct gateway_address *others[ROSTER_MAX];
    server_describe(reply, name, master,
                    gateway_is_healthy() ? "master" : "master,s_down,o_down,disconnected", 4);
    field_reply(reply, "role-reported", "master");
    field_reply(reply, "num-slaves", "0");
    field_reply(reply, "quorum", "1");
    reply_string(reply, "num-other-sentinels");
    number_reply(reply, roster_others(others));
}

/* The commands that name a master. */
static void master_serve(const struct local_call *call, const struct gateway_address *master)
{
    struct text verb = call->arguments[0];
    struct reply *reply = call->reply;
    const char *name = name_find(call->arguments[1]), *names[2];
    if (text_is(verb, "get-master-addr-by-name")) {
        if (!name || !gateway_is_healthy()) {
            reply_null_array(reply);
            return;
        }
        reply_array(reply, 2);
        reply_string(reply, master->host);
        number_reply(reply, master->port);
    } else if (!name) {
        (void)names_list(names);
        reply_error(reply, "ERR No such master with that name; this gateway serves %s", names[0]);
    } else if (text_is(verb, "master")) {
        master_describe(reply, name, master);
    } else if (text_is(verb, "sentinels")) {
        others_describe(reply);
    } else if (text_is(verb, "replicas") || text_is(verb, "slaves")) {
        reply_array(reply, 0);
    } else {
        reply_error(reply, "ERR unknown subcommand: expected MASTERS, MASTER, "
                           "GET-MASTER-ADDR-BY-NAME, REPLICAS or SENTINELS");
    }
}

unsigned sentinel_needs(const struct text *arguments, unsigned count)
{
    return count > 0 && text_is(arguments[0], "sentinels") ? NEEDS_ROSTER : 0;
}

void serve_sentinel(const struct local_call *call)
{
    const struct gateway_address own = own_address(call->session->connection);
    const struct gateway_address *master = roster_master();
    const char *names[2];
    master = master ? master : &own;
    roster_ask();
    if (call->count == 2) {
        master_serve(call, master);
    } else if (text_is(call->arguments[0], "masters")) {
        unsigned count = names_list(names);
        reply_array(call->reply, count);
        for (unsigned i = 0; i < count; i++)
            master_describe(call->reply, names[i], master);
    } else {
        reply_error(call->reply,
                    "ERR expected SENTINEL MASTERS, or a subcommand and the master's name");
    }
}
