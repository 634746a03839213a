/* SPDX-License-Identifier: Apache-2.0
 *
 * What a client has still to deliver, and its end with a report of what it could not.
 * Tests: tests/client/test_delivery.c.
 */
#include <unistd.h>

#include "read/reader_private.h"

#define SILENT_NS (3000 * CLIENT_MS)

/* An idle client may not have attached again yet, so this also tries a connection of its own. */
static bool node_is_up(const struct leat_client *client)
{
    if (client->state == CLIENT_UP && !client_node_is_gone(client))
        return true;
    int socket = client_connect(client->path);
    if (socket >= 0)
        close(socket);
    return socket != LEAT_ENONODE;
}

/* The rings of the last attach stay mapped. */
static bool node_is_silent(const struct leat_client *client)
{
    uint64_t pulse_ns = client->rings.answers ? client_load(&client->rings.answers->pulse_ns) : 0;
    return pulse_ns != 0 &&
           (int64_t)(client_now_ns() - client->pulse_offset_ns - pulse_ns) > (int64_t)SILENT_NS;
}

static bool reader_lacks_leader(const struct leat_client *client)
{
    for (const struct leat_reader *reader = client->readers; reader; reader = reader->next_open) {
        if (reader->arena && !client_arena_is_deleted(reader->arena) &&
            client_load(&reader->arena->leadership.leader_node) == 0)
            return true;
    }
    return false;
}

static bool is_opening(const struct leat_client *client)
{
    bool opens = client->state != CLIENT_UP || client->identity != CLIENT_ID_GOOD;
    for (const struct client_task *task = client->tasks.first; task; task = task->next)
        opens |= task->key != 0 && !task->has_ended;
    opens |= client->tasks.barriers && client->in_flight < client->in_flight_max;
    return opens && client->state != CLIENT_FAILED;
}

unsigned leat_state(const struct leat_client *client, unsigned flags)
{
    unsigned state = 0;
    if (client_is_forked(client))
        return 0;
    if ((flags & LEAT_STATE_NODE_UP) && node_is_up(client))
        state |= LEAT_STATE_NODE_UP;
    if ((flags & LEAT_STATE_NODE_SILENT) && node_is_silent(client))
        state |= LEAT_STATE_NODE_SILENT;
    if ((flags & LEAT_STATE_NO_LEADER) && reader_lacks_leader(client))
        state |= LEAT_STATE_NO_LEADER;
    if ((flags & LEAT_STATE_BUSY) && (client->first != client->next || client_tasks_linger(client)))
        state |= LEAT_STATE_BUSY;
    if ((flags & LEAT_STATE_OPENING) && is_opening(client))
        state |= LEAT_STATE_OPENING;
    if (client->state == CLIENT_UP)
        state |=
            LEAT_STATE_ATTACHED | (client->rings.doorbells.worker_sleeps ? LEAT_STATE_WOKEN : 0);
    return state & flags;
}

static unsigned deliver(struct leat_client *client, uint64_t deadline_ns,
                        struct leat_result *failures, unsigned max)
{
    struct leat_result result;
    unsigned count = 0;
    client_linger_end(client);
    for (;;) {
        uint64_t now_ns = client_now_ns();
        int taken = leat_poll(client, &result, 1);
        if (taken == 0 && client->in_flight == 0)
            return count;
        if (taken == 0 && now_ns >= deadline_ns)
            client_end_all(client, LEAT_ECLOSED, now_ns);
        else if (taken == 0)
            taken = leat_wait(client, &result, 1, deadline_ns - now_ns);
        if (taken > 0 && leat_outcome(result.error) != LEAT_END_OK && count++ < max)
            failures[count - 1] = result;
    }
}

unsigned leat_close(struct leat_client *client, uint64_t timeout_ns, struct leat_result *failures,
                    unsigned max)
{
    unsigned count = 0;
    if (client && !client_is_forked(client))
        count = deliver(client, client_deadline(client_now_ns(), timeout_ns), failures, max);
    leat_detach(client);
    return count;
}
