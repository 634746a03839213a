/* SPDX-License-Identifier: Apache-2.0 */
#include "guests.h"

#include <string.h>
#include <sys/mman.h>

#include "client.h"
#include "client_private.h"
#include "faults.h"
#include "leat/leat.h"
#include "system.h"

#define CALL_NS     (2 * SIM_S)
#define CHANGES_MAX 3u
#define HEARD_NS    (5 * SIM_S) /* until a whole cluster goes by a change */

static int append(struct leat_client *client, uint32_t log)
{
    static const char word[] = "from a guest";
    struct leat_result result;
    return leat_append(client, log, word, sizeof(word), LEAT_ACK_DURABLE, CALL_NS, &result);
}

/* What came of an append, or of a look at the tail, of that user. */
static int try_as(uint32_t uid, const char *socket, uint32_t log, bool appends)
{
    uint64_t position, offset;
    sim_current->process->uid = uid;
    struct leat_client *client = operator_attach(socket);
    int rc = LEAT_ENONODE;
    if (client && appends)
        rc = append(client, log);
    else if (client)
        rc = leat_tail(client, log, LEAT_ACK_DURABLE, &position, &offset);
    if (client)
        leat_detach(client);
    sim_current->process->uid = 0;
    return rc;
}

static void refused_look(int rc, uint32_t uid, uint32_t log)
{
    fault_counts.strangers += rc == LEAT_EACCESS;
    if (rc == LEAT_OK)
        world_fail("ACCESS", "user %u, whom nobody let in, is let to log %u", uid, log);
}

static int change(const char *socket, uint32_t log, bool lets_in)
{
    const struct leat_grant grant = {
        .grantee = LEAT_GRANT_USER, .id = GUEST_UID, .may = LEAT_MAY_APPEND};
    return leat_log_allow(socket, log, &grant, lets_in, NULL, 0);
}

void guests_visit(struct guests *guests, const char *socket, uint32_t log)
{
    for (uint64_t i = world_draw(STREAM_GUESTS, CHANGES_MAX + 1); i > 0; i--) {
        bool lets_in = guests->guest == GUEST_IS_OUT;
        guests->was_let_in |= lets_in;
        if (change(socket, log, lets_in) != LEAT_OK) {
            guests->guest = GUEST_IS_DOUBTFUL; /* it may come to be later, and undo another */
            break;
        }
        guests->guest = lets_in ? GUEST_IS_IN : GUEST_IS_OUT;
        (void)try_as(GUEST_UID, socket, log, true); /* this node may not have heard of it */
    }
    if (!guests->was_let_in)
        refused_look(try_as(GUEST_UID, socket, log, true), GUEST_UID, log);
    refused_look(try_as(STRANGER_UID, socket, log, true), STRANGER_UID, log);
}

void guests_audit(const struct guests *guests, unsigned node, const char *socket, uint32_t log)
{
    refused_look(try_as(STRANGER_UID, socket, log, false), STRANGER_UID, log);
    if (guests->guest == GUEST_IS_DOUBTFUL)
        return;
    bool is_in = guests->guest == GUEST_IS_IN;
    int rc = try_as(GUEST_UID, socket, log, !is_in);
    if (rc == (is_in ? LEAT_EACCESS : LEAT_OK)) /* it may be busy, or still make the log */
        world_fail("ACCESS", "node %u says \"%s\" to a guest %s log %u", node + 1,
                   leat_error_text(rc), is_in ? "who was let in to" : "who was put out of", log);
}

static bool hears_of_it(struct leat_client *client, uint32_t log)
{
    uint64_t until_ns = world.now_ns + HEARD_NS;
    while (append(client, log) != LEAT_EACCESS && world.now_ns < until_ns)
        thread_sleep(SIM_MS);
    return append(client, log) != LEAT_OK;
}

/* H4. The operator's reader has mapped the same arena before, and must go on. */
static void later_record_look(struct leat_client *operator, struct leat_reader * reader,
                              uint32_t log, const void *map, size_t map_bytes)
{
    static const char word[] = "not for the guest";
    struct leat_result result;
    struct leat_record record = {0};
    int rc = leat_append(operator, log, word, sizeof(word), LEAT_ACK_DURABLE, HEARD_NS, &result);
    while (rc == LEAT_OK && record.offset != result.offset)
        rc = leat_reader_wait(reader, HEARD_NS, &record);
    if (rc != LEAT_OK)
        world_fail("H4", "a guest was put out of log %u, and another client gets \"%s\"", log,
                   leat_error_text(rc));
    if (memmem(map, map_bytes, word, sizeof(word)))
        world_fail("H4", "who was put out of log %u finds a later record in its mapping", log);
    fault_counts.revocations++;
}

static void put_out(struct leat_client *guest, const char *socket, uint32_t log)
{
    uint32_t *uid = &sim_current->process->uid;
    const struct leat_arena_header *map;
    struct leat_reader *reader;
    size_t map_bytes;
    unsigned verbs;
    if (client_map_arena(guest, log, 0, &map, &map_bytes, &verbs) != LEAT_OK)
        return;
    *uid = 0;
    struct leat_client *operator= operator_attach(socket);
    if (operator&&
        leat_reader_open(operator, log, LEAT_FROM_END, 0, LEAT_ACK_DURABLE, &reader) == LEAT_OK) {
        bool is_out = change(socket, log, false) == LEAT_OK;
        *uid = GUEST_UID;
        if (is_out && !hears_of_it(guest, log))
            world_fail("ACCESS", "who was put out of log %u goes on appending", log);
        *uid = 0;
        if (is_out)
            later_record_look(operator, reader, log, map, map_bytes);
        leat_reader_close(reader);
    }
    if (operator)
        leat_detach(operator);
    munmap((void *)map, map_bytes);
}

void guests_put_out(const struct guests *guests, const char *socket, uint32_t log)
{
    if (guests->guest != GUEST_IS_IN)
        return;
    uint32_t *uid = &sim_current->process->uid; /* of each connection, and it may connect again */
    *uid = GUEST_UID;
    struct leat_client *client = operator_attach(socket);
    if (client && append(client, log) == LEAT_OK)
        put_out(client, socket, log);
    if (client)
        leat_detach(client);
    *uid = 0;
}
