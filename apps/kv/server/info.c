/* SPDX-License-Identifier: Apache-2.0
 *
 * INFO, ROLE and CONFIG. They show this gateway's copy of the state, without a barrier. An
 * unhealthy gateway calls itself a replica, so that checks for `role:master` fail.
 */
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/kv.h"

/* A write replaces POLICY_OLDEST before it runs. */
static const char *policy_name(void)
{
    uint64_t policy = kv.store->more.policy;
    return policy_names[policy == POLICY_OLDEST ? POLICY_NOEVICTION : policy];
}

/* ---- INFO ---- */

static void number_put(FILE *out, const char *name, uint64_t number)
{
    (void)fprintf(out, "%s:%" PRIu64 "\r\n", name, number);
}

static void server_put(FILE *out)
{
    (void)fputs("redis_version:" KV_REDIS_VERSION "\r\nleat_version:" LEAT_VERSION
                "\r\nredis_mode:standalone\r\n",
                out);
    number_put(out, "leat_keyspace_version", kv.store->head.version);
    number_put(out, "process_id", (uint64_t)getpid());
    number_put(out, "tcp_port", gateway_local_address(NULL).port);
    number_put(out, "uptime_in_seconds", (uv_now(gateway_loop()) - kv.started_ms) / 1000);
}

static void clients_put(FILE *out)
{
    uint64_t count = 0;
    for (const struct session *session = kv.sessions; session; session = session->next)
        count++;
    number_put(out, "connected_clients", count);
    number_put(out, "blocked_clients", waiters_count());
}

static void memory_put(FILE *out)
{
    number_put(out, "used_memory", kv.store->used_bytes);
    number_put(out, "used_memory_scripts", kv.store->script_bytes);
    number_put(out, "maxmemory", kv.store->head.budget_bytes);
    (void)fprintf(out, "maxmemory_policy:%s\r\n", policy_name());
}

static void persistence_put(FILE *out)
{
    struct leat_service_info log;
    leat_service_info(kv.service, &log);
    number_put(out, "loading", 0);
    number_put(out, "leat_log", kv.log);
    number_put(out, "leat_offset", log.offset);
    number_put(out, "leat_snapshot_offset", log.snapshot_offset);
    number_put(out, "leat_restores", log.restores);
}

static void stats_put(FILE *out)
{
    number_put(out, "total_commands_processed", kv.commands);
    number_put(out, "expired_keys", kv.store->head.expired);
    number_put(out, "evicted_keys", kv.store->head.evicted);
    number_put(out, "pubsub_channels", channels_count(false));
    number_put(out, "pubsub_patterns", channels_count(true));
    number_put(out, "leat_locks", kv.store->lock_count);
}

static void replication_put(FILE *out)
{
    (void)fputs(gateway_is_healthy() ? "role:master\r\n"
                                     : "role:slave\r\nmaster_link_status:down\r\n",
                out);
    number_put(out, "connected_slaves", 0);
}

static void cluster_put(FILE *out)
{
    number_put(out, "cluster_enabled", 0);
}

static void keyspace_put(FILE *out)
{
    for (unsigned db = 0; db < STORE_DATABASES; db++) {
        if (db == 0 || kv.store->db_keys[db] > 0)
            (void)fprintf(out, "db%u:keys=%" PRIu64 ",expires=%" PRIu64 ",avg_ttl=0\r\n", db,
                          kv.store->db_keys[db], kv.store->db_expiring[db]);
    }
}

static bool section_is_wanted(const struct local_call *call, const char *name)
{
    bool is_wanted = call->count == 0;
    for (unsigned i = 0; i < call->count; i++) {
        struct text word = call->arguments[i];
        is_wanted |= text_is(word, name) || text_is(word, "all") || text_is(word, "default") ||
                     text_is(word, "everything");
    }
    return is_wanted;
}

void serve_info(const struct local_call *call)
{
    static const struct {
        const char *name;
        void (*put)(FILE *out);
    } sections[] = {{"server", server_put},   {"clients", clients_put},
                    {"memory", memory_put},   {"persistence", persistence_put},
                    {"stats", stats_put},     {"replication", replication_put},
                    {"cluster", cluster_put}, {"keyspace", keyspace_put}};
    char *text = NULL;
    size_t bytes = 0;
    FILE *out = open_memstream(&text, &bytes);
    for (size_t i = 0; out && i < sizeof(sections) / sizeof(sections[0]); i++) {
        const char *name = sections[i].name;
        if (!section_is_wanted(call, name))
            continue;
        (void)fprintf(out, "%s# %c%s\r\n", ftell(out) > 0 ? "\r\n" : "", toupper(name[0]),
                      name + 1);
        sections[i].put(out);
    }
    if (out && fclose(out) == 0)
        reply_string(call->reply, text);
    else
        reply_error(call->reply, "ERR the gateway is out of memory");
    free(text);
}

void serve_role(const struct local_call *call)
{
    struct leat_service_info log;
    leat_service_info(kv.service, &log);
    if (!gateway_is_healthy()) {
        reply_error(call->reply, "MASTERDOWN " GATEWAY_UNHEALTHY);
        return;
    }
    reply_array(call->reply, 3);
    reply_string(call->reply, "master");
    reply_integer(call->reply, (int64_t)log.offset);
    reply_array(call->reply, 0);
}

/* ---- CONFIG ---- */

static bool setting_matches(struct text pattern, const char *name)
{
    uint8_t lower[PATTERN_BYTES];
    if (pattern.length > sizeof(lower))
        return false;
    for (size_t i = 0; i < pattern.length; i++)
        lower[i] = (uint8_t)tolower(pattern.bytes[i]);
    return text_matches((struct text){lower, pattern.length}, text_of(name));
}

static void config_get(const struct local_call *call)
{
    char budget[24];
    const char *settings[][2] = {{"maxmemory", budget}, {"maxmemory-policy", policy_name()},
                                 {"appendonly", "yes"}, {"appendfsync", "always"},
                                 {"save", ""},          {"databases", "16"}};
    size_t count = 0;
    (void)snprintf(budget, sizeof(budget), "%" PRIu64, kv.store->head.budget_bytes);
    for (size_t i = 0; i < sizeof(settings) / sizeof(settings[0]); i++) {
        bool is_wanted = false;
        for (unsigned k = 1; k < call->count; k++)
            is_wanted |= setting_matches(call->arguments[k], settings[i][0]);
        if (is_wanted)
            memmove(settings[count++], settings[i], sizeof(settings[i]));
    }
    reply_map(call->reply, count);
    for (size_t i = 0; i < 2 * count; i++)
        reply_string(call->reply, settings[i / 2][i % 2]);
}

static bool size_parse(struct text text, int64_t *ret_bytes)
{
    static const struct {
        const char *name;
        int64_t bytes;
    } units[] = {{"", 1},        {"b", 1},        {"k", 1000},       {"kb", 1 << 10},
                 {"m", 1000000}, {"mb", 1 << 20}, {"g", 1000000000}, {"gb", 1 << 30}};
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        size_t unit = strlen(units[i].name);
        if (text.length > unit &&
            text_is((struct text){text.bytes + text.length - unit, unit}, units[i].name) &&
            text_to_integer((struct text){text.bytes, text.length - unit}, ret_bytes))
            return !__builtin_mul_overflow(*ret_bytes, units[i].bytes, ret_bytes);
    }
    return false;
}

static void config_set(const struct local_call *call)
{
    char digits[24] = "";
    struct text policy = {0};
    int64_t bytes;
    if (call->count == 3 && text_is(call->arguments[1], "leat-fork-guard") &&
        text_is(call->arguments[2], "yes")) { /* the gate has set it */
        reply_status(call->reply, "OK");
        return;
    }
    for (unsigned i = 1; i < call->count; i += 2) {
        const struct text *pair = &call->arguments[i];
        if (i + 1 < call->count && text_is(pair[0], "maxmemory-policy") &&
            pair[1].length < sizeof(digits)) {
            /* The log's command still knows that name, but refuses an empty one. */
            policy = text_is(pair[1], policy_names[POLICY_OLDEST]) ? text_of("") : pair[1];
        } else if (i + 1 < call->count && text_is(pair[0], "maxmemory") &&
                   size_parse(pair[1], &bytes)) {
            (void)snprintf(digits, sizeof(digits), "%" PRId64, bytes);
        } else {
            reply_error(
                call->reply,
                "ERR CONFIG SET takes maxmemory with a size, and maxmemory-policy with a policy");
            return;
        }
    }
    const struct text arguments[] = {text_of(digits), policy};
    if (session_may(call->session, ADMIN))
        batch_add(call->session, &(struct order){policy.bytes ? CODE_CONFIGURE : CODE_BUDGET, 0,
                                                 arguments, policy.bytes ? 2 : 1});
}

unsigned config_needs(const struct text *arguments, unsigned count)
{
    return count > 0 && text_is(arguments[0], "set") ? NEEDS_CLUSTER | NEEDS_UPGRADE : 0;
}

void serve_config(const struct local_call *call)
{
    if (text_is(call->arguments[0], "get"))
        config_get(call);
    else if (text_is(call->arguments[0], "set"))
        config_set(call);
    else
        reply_error(call->reply, "ERR unknown subcommand: expected GET or SET");
}
