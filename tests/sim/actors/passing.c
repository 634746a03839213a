/* SPDX-License-Identifier: Apache-2.0 */
#include "passing.h"

#include <stdio.h>
#include <string.h>

#include "check.h"
#include "client.h"
#include "cluster.h"
#include "draw.h"
#include "guests.h"
#include "leat/leat.h"
#include "transact.h"

#define PASSING_MAX 16u
#define APPENDS_MAX 8u
#define LISTED_MAX  64u
#define CALL_NS     (2 * SIM_S)

/* DOUBTFUL: a call did not say what came of it, or its process died before it returned. */
enum state { DOUBTFUL, MADE, GONE };

struct passing {
    uint32_t id; /* 0: never told */
    enum state state;
    uint64_t offset; /* the next one, by what was acknowledged as durable */
    unsigned node;
    struct guests guests;
};

static struct {
    struct passing logs[PASSING_MAX];
    unsigned count, busy, asked;
    struct leat_log_entry listed[LISTED_MAX]; /* by the first node that answered */
    size_t listed_count;
} all;

void passing_begin(void)
{
    memset(&all, 0, sizeof(all));
}

static void passing_use(struct passing *log, const char *socket)
{
    struct leat_client *client = operator_attach(socket);
    struct leat_result result;
    uint64_t appends = world_draw(STREAM_PASSING, APPENDS_MAX);
    for (uint64_t i = 0; client && i < appends; i++) {
        if (leat_append(client, log->id, &i, sizeof(i), LEAT_ACK_DURABLE, CALL_NS, &result) !=
                LEAT_OK ||
            result.offset == UINT64_MAX)
            continue;
        if (result.offset < log->offset)
            world_fail("C3", "log %u, which passes, gives offset %lu after %lu", log->id,
                       (unsigned long)result.offset, (unsigned long)log->offset);
        log->offset = result.offset + 1;
    }
    if (client)
        leat_detach(client);
}

/* TX11: the log is deleted while transactions are in flight that join it with logs of the run. */
static int passing_delete(const struct passing *log, const char *socket)
{
    struct leat_client *client = draw.txn_ppm > 0 ? operator_attach(socket) : NULL;
    struct leat_result result;
    uint32_t identity = client ? ledger_new_identity() : 0;
    if (client) /* deletions meet, and contend for the places of their drains */
        thread_sleep(SIM_S - world.now_ns % SIM_S);
    for (uint64_t left = client ? world_between(STREAM_TXN, 1, 8) : 0; left > 0; left--)
        (void)txn_start(client, identity, log->id);
    int rc = leat_log_delete(socket, log->id, NULL, 0);
    while (client && leat_in_flight(client) > 0 && leat_wait(client, &result, 1, CALL_NS) == 1)
        check_txn_result(&result);
    leat_detach(client);
    return rc;
}

static void *passing_main(void *context)
{
    struct passing *log = context;
    const char *socket = cluster_socket(log->node);
    struct leat_log_entry settings = {
        .segment_bytes = 1u << 20, .arena_bytes = 2u << 20, .entry_bytes_max = 1u << 10};
    snprintf(settings.name, sizeof(settings.name), "passing-%u", (unsigned)(log - all.logs));
    if (!socket || leat_log_create(socket, &settings, CALL_NS, &log->id, NULL, 0) != LEAT_OK)
        return NULL;
    log->state = MADE;
    passing_use(log, socket);
    guests_visit(&log->guests, socket, log->id);
    if (world_draw(STREAM_PASSING, 4) == 0)
        return NULL;
    log->state = DOUBTFUL;
    if (passing_delete(log, socket) == LEAT_OK)
        log->state = GONE;
    return NULL;
}

static void passing_ended(struct sim_process *process, void *result)
{
    (void)process, (void)result;
    all.busy--;
}

bool passing_one(unsigned node)
{
    for (uint32_t id = 0; id <= draw.logs; id++) {
        if (!check_log_exists(id)) /* its id is its own */
            return false;
    }
    if (draw.voters_least > 3 && cluster.count >= 7 && draw_reshapes())
        return false; /* the default of three replicas would be outside the fault budget */
    if (all.count == PASSING_MAX || draw.idle_logs > 0 || !cluster_socket(node))
        return false;
    struct passing *log = &all.logs[all.count++];
    log->node = node;
    all.busy++;
    process_start(&cluster.nodes[node].host, passing_main, log)->ended = passing_ended;
    return true;
}

bool passing_is_over(void)
{
    return all.busy == 0;
}

/* ---- the end ---- */

static bool is_listed(uint32_t id)
{
    for (size_t i = 0; i < all.listed_count; i++) {
        if (all.listed[i].log == id)
            return true;
    }
    return false;
}

static void list_judge(unsigned node)
{
    for (unsigned i = 0; i < all.count; i++) {
        const struct passing *log = &all.logs[i];
        bool wanted = log->state == MADE;
        if (log->id != 0 && log->state != DOUBTFUL && is_listed(log->id) != wanted)
            world_fail("LOGS", "log %u was %s, and node %u %s it", log->id,
                       wanted ? "made and never deleted" : "deleted", node + 1,
                       wanted ? "does not have" : "has");
    }
}

static void list_compare(unsigned node, const struct leat_log_entry *entries, size_t count)
{
    bool same = count == all.listed_count;
    for (size_t i = 0; i < count && same; i++)
        same = entries[i].log == all.listed[i].log && !strcmp(entries[i].name, all.listed[i].name);
    if (!same)
        world_fail("LOGS", "node %u has %zu logs, and another has %zu, or others", node + 1, count,
                   all.listed_count);
}

/* C2: what was acknowledged is there. */
static void ends_look(const char *socket)
{
    struct leat_client *client = operator_attach(socket);
    uint64_t position, offset;
    for (unsigned i = 0; client && i < all.count; i++) {
        const struct passing *log = &all.logs[i];
        if (log->state == MADE &&
            leat_tail(client, log->id, LEAT_ACK_DURABLE, &position, &offset) == LEAT_OK &&
            offset < log->offset)
            world_fail("C2", "log %u ends before offset %lu, which was acknowledged", log->id,
                       (unsigned long)log->offset - 1);
    }
    if (client)
        leat_detach(client);
}

static void *audit_main(void *context)
{
    unsigned node = (unsigned)(uintptr_t)context;
    const char *socket = cluster_socket(node);
    struct leat_log_entry entries[LISTED_MAX];
    size_t count;
    if (!socket || leat_logs(socket, entries, LISTED_MAX, &count) != LEAT_OK || count > LISTED_MAX)
        return NULL; /* a disk that was hurt may keep it from starting */
    if (all.listed_count == 0) {
        memcpy(all.listed, entries, sizeof(entries));
        all.listed_count = count;
        list_judge(node);
        ends_look(socket);
    }
    list_compare(node, entries, count);
    for (unsigned i = 0; i < all.count && !world.failed; i++) {
        if (all.logs[i].state == MADE)
            guests_audit(&all.logs[i].guests, node, socket, all.logs[i].id);
    }
    for (unsigned i = 0; i < all.count && all.busy == 1 && !world.failed; i++) { /* the last */
        if (all.logs[i].state == MADE)
            guests_put_out(&all.logs[i].guests, socket, all.logs[i].id);
    }
    return NULL;
}

void passing_audit_begin(void)
{
    for (unsigned i = 0; i < cluster.count && all.count > 0; i++) {
        if (cluster_is_out(&cluster.nodes[i])) /* nobody hears it */
            continue;
        all.busy++;
        process_start(&cluster.nodes[i].host, audit_main, (void *)(uintptr_t)i)->ended =
            passing_ended;
    }
}

bool passing_is_audited(const char **ret_why)
{
    *ret_why = "a node does not say which logs there are";
    return all.busy == 0;
}
