/* SPDX-License-Identifier: Apache-2.0
 *
 * What an operator asks of nodes through libleat, each wish by a process of its own.
 */
#include "client.h"

#include "check.h"
#include "client/catalogue.h"
#include "client_nodes.h"
#include "cluster.h"
#include "draw.h"
#include "faults.h"
#include "ledger.h"
#include "leat/leat.h"
#include "reshape.h"
#include "transact.h"

#define ATTACH_NS     (300 * SIM_MS)
#define AWAY_NS       (20 * SIM_MS) /* between looks whether a node listens */
#define UPGRADE_TRIES 50u

static unsigned creating;

struct wish {
    enum operator_wish wish;
    unsigned node;
    uint32_t log;
    uint64_t argument;
};

static void create_logs(const char *socket)
{
    for (uint32_t id = 2; id <= draw.logs; id++) {
        struct leat_log_entry entry = {.segment_bytes = 1u << 20,
                                       .arena_bytes = 2u << 20,
                                       .entry_bytes_max = (uint32_t)draw.entry_kib << 10,
                                       .accepts_replicated = draw.replicated_ppm > 0};
        entry.name[0] = (char)('a' + id);
        uint32_t made;
        if (draw_reshapes() &&
            (draw.idle_after_ms > 0 || world_draw(STREAM_RESHAPE, 3) != 0 || cluster.count > 7) &&
            reshape_create(socket, &entry))
            continue;
        if (draw.voters_least <= 3 || cluster.count <= 7) /* else the default may be too few */
            (void)leat_log_create(socket, &entry, SIM_S, &made, NULL, 0);
    }
    creating--;
}

struct leat_client *operator_attach(const char *socket)
{
    struct leat_options options = {.socket = socket,
                                   .ring_bytes = 64u << 10,
                                   .in_flight_max = 16, /* it appends little, or nothing */
                                   .attach_timeout_ns = ATTACH_NS};
    struct leat_client *client;
    return leat_attach(&options, &client) == LEAT_OK ? client : NULL;
}

bool operator_append(const char *socket, uint32_t log)
{
    struct leat_client *client = operator_attach(socket);
    struct leat_result result;
    if (!client)
        return false;
    int rc = leat_append(client, log, &log, sizeof(log), LEAT_ACK_DURABLE, 5 * SIM_S, &result);
    world_trace("an operator appends to log %u: %s", log, leat_error_name(rc));
    leat_detach(client);
    return rc == LEAT_OK;
}

/* C8: not below what was acknowledged before the question, not beyond what is committed. */
static void ask_tail(const char *socket, uint32_t log)
{
    struct leat_client *client = operator_attach(socket);
    uint64_t position, offset, acked_pos;
    if (!client)
        return;
    acked_pos = ledger.logs[log].acked_pos;
    uint64_t asked_ns = world.now_ns;
    int rc = leat_tail(client, log, LEAT_ACK_DURABLE, &position, &offset);
    if (rc == LEAT_OK)
        check_txn_tail(log, asked_ns, offset);
    if (rc == LEAT_ENOLOG)
        client_nodes_check_no_log(sim_current->process->host->number, log, asked_ns);
    fault_counts.tail += rc == LEAT_OK;
    if (rc == LEAT_OK && (position < acked_pos || position > check_committed_end(log)))
        world_fail("C8",
                   "log %u is said to end at %lu; %lu was acknowledged before, %lu is committed",
                   log, (unsigned long)position, (unsigned long)acked_pos,
                   (unsigned long)check_committed_end(log));
    leat_detach(client);
}

static void close_session(const char *socket, const struct wish *wish)
{
    struct leat_uuid client;
    char name[LEAT_UUID_TEXT_BYTES];
    if (!check_close_asked(wish->node, wish->log, wish->argument, &client))
        return;
    leat_uuid_format(&client, name);
    fault_counts.session_close += leat_session_close(socket, wish->log, name, NULL, 0) == LEAT_OK;
}

static void *operator_main(void *context)
{
    const struct wish *wish = context;
    const char *socket = cluster_socket(wish->node);
    for (unsigned tries = 0; !socket && wish->wish == OPERATOR_CREATE_LOGS; tries++) {
        thread_sleep(AWAY_NS);
        socket = cluster_socket(tries % cluster.count);
    }
    if (!socket)
        return NULL;
    if (wish->wish == OPERATOR_TAIL)
        ask_tail(socket, wish->log);
    else if (wish->wish == OPERATOR_TRANSFER)
        fault_counts.transfer +=
            leat_transfer(socket, wish->log, (uint32_t)wish->argument, NULL, 0) == LEAT_OK;
    else if (wish->wish == OPERATOR_ACCEPT_AMNESIA)
        (void)leat_amnesia_accept(socket, wish->log, NULL, 0);
    else if (wish->wish == OPERATOR_ACCEPT_UNCERTAINTY)
        (void)leat_damage_accept(socket, wish->log, NULL, 0);
    else if (wish->wish == OPERATOR_CLOSE_SESSION)
        close_session(socket, wish);
    else if (wish->wish == OPERATOR_TRIM)
        fault_counts.trim += leat_trim(socket, wish->log, wish->argument, NULL, 0) == LEAT_OK;
    else
        create_logs(socket);
    return NULL;
}

void operator_wish(enum operator_wish kind, unsigned node, uint32_t log, uint64_t argument)
{
    struct wish *wish = sim_new(sizeof(*wish));
    if (kind == OPERATOR_TRIM && argument < LEAT_TRIM_OFFSET)
        check_trim_asked(log, argument);
    creating += kind == OPERATOR_CREATE_LOGS;
    *wish = (struct wish){.wish = kind, .node = node, .log = log, .argument = argument};
    process_start(&cluster.nodes[node].host, operator_main, wish);
}

static void *upgrade_main(void *context)
{
    (void)context;
    thread_sleep(draw.upgrade_ms * SIM_MS);
    for (unsigned tries = 0; tries < UPGRADE_TRIES; tries++) {
        const char *socket = cluster_socket(0);
        uint32_t level = 0;
        if (socket && leat_cluster_upgrade(socket, &level, NULL, 0) == LEAT_OK &&
            level == LEAT_FEATURE_LEVEL_MAX)
            break;
        thread_sleep(AWAY_NS);
    }
    return NULL;
}

void operators_begin(void)
{
    creating = 0;
    if (draw.upgrade_ms > 1)
        process_start(&cluster.nodes[0].host, upgrade_main, NULL);
}

bool operators_are_done(void)
{
    return creating == 0;
}
