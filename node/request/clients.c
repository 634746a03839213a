/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of attached clients, and which of them owns which session. Worker's thread.
 */
#include "clients.h"

#include <string.h>

#include "base/system/untouched.h"

uint32_t clients_find(const struct client_table *clients, const struct leat_uuid *client)
{
    for (uint32_t i = 0; i < clients->high; i++) {
        if (clients->all[i].rings && leat_uuid_equal(&clients->all[i].rings->client, client))
            return i;
    }
    return NODE_NO_CLIENT;
}

void clients_adopt(struct client_table *clients, struct node_log *log)
{
    log_clear_owners(log);
    for (uint32_t i = 0; i < clients->high; i++) {
        if (!clients->all[i].rings || !clients_has_joined(clients, i, log))
            continue;
        uint32_t session =
            leat_sessions_find(log->committed.sessions, &clients->all[i].rings->client);
        if (session != 0)
            log_set_owner(log, session, i);
    }
}

uint32_t clients_owner(const struct client_table *clients, const struct node_log *log,
                       uint32_t session, bool behind)
{
    uint32_t owner = log_owner(log, session);
    if (!behind)
        return owner;
    const struct leat_session_row *row = leat_sessions_row(log->committed.sessions, session);
    if (!row)
        return NODE_NO_CLIENT;
    if (owner != NODE_NO_CLIENT &&
        leat_uuid_equal(&clients->all[owner].rings->client, &row->client))
        return owner;
    return clients_find(clients, &row->client);
}

/* A client's session as of the end of what completions went over at either level; 0: none. */
static uint32_t clients_session(const struct node_log *log, const struct leat_uuid *client)
{
    uint32_t session = leat_sessions_find(log->committed.sessions, client);
    for (uint64_t position = log->applied.position; position < log->completed.position;) {
        const struct leat_frame *frame = (const void *)log_at(log, position);
        unsigned type = leat_frame_type(frame);
        struct leat_session_payload payload;
        position += leat_frame_extent(&log->shape, position, frame->length_bytes);
        if (type != LEAT_FRAME_SESSION_OPEN && type != LEAT_FRAME_SESSION_CLOSE)
            continue;
        memcpy(&payload, frame + 1, sizeof(payload));
        if (leat_uuid_equal(&payload.client, client))
            session = type == LEAT_FRAME_SESSION_OPEN ? payload.session : 0;
    }
    return session;
}

__attribute__((noinline, cold)) void clients_join(struct client_table *clients,
                                                  struct node_client *client, struct node_log *log)
{
    LEAT_ASSERT(client->logs[log->index].unended == 0);
    /* A leader's late answer to an earlier client in this place may have left its sequences. */
    client->logs[log->index] = (struct client_log){.is_joined = true};
    client->joined[log->index / 64] |= UINT64_C(1) << log->index % 64;
    uint32_t session = clients_session(log, &client->rings->client);
    if (session != 0)
        log_set_owner(log, session, (uint32_t)(client - clients->all));
}

static void clients_disown(struct client_table *clients, uint32_t place)
{
    for (uint32_t l = 0; log_set_next(clients->all[place].joined, &l); l++) {
        struct node_log *log = clients->logs->all[l];
        for (uint32_t s = 1; log && s <= log->owner_count; s++) {
            if (log_owner(log, s) == place)
                log_set_owner(log, s, NODE_NO_CLIENT);
        }
    }
}

void clients_visit(struct client_table *clients, uint32_t place)
{
    if (!(clients->idle[place / 64] >> place % 64 & 1))
        return;
    clients->idle[place / 64] &= ~(UINT64_C(1) << place % 64);
    clients->idle_count--;
    for (uint32_t i = 0; i < clients->watch_count; i++) {
        if (clients->watches[i].place == place)
            clients->watches[i] = clients->watches[--clients->watch_count];
    }
}

static void clients_set_attached(struct client_table *clients, uint32_t attached)
{
    LEAT_ASSERT(attached <= NODE_CLIENTS_MAX);
    clients->attached = attached;
    clients->records = attached > 1 ? NODE_PASS_RECORDS / attached : NODE_ALONE_RECORDS;
    if (clients->records < NODE_CLIENT_RECORDS)
        clients->records = NODE_CLIENT_RECORDS;
}

struct node_client *clients_enter(struct client_table *clients, struct node_rings *rings,
                                  uint32_t home)
{
    for (uint32_t i = 0; i < NODE_CLIENTS_MAX; i++) {
        struct node_client *client = &clients->all[i];
        if (client->rings)
            continue;
        client->rings = rings;
        client->home = home;
        client->slots = rings->slots + clients->env->number * rings->completion_count;
        client->slot_mask = rings->completion_count - 1;
        if (i >= clients->high)
            clients->high = i + 1;
        clients_visit(clients, i);
        clients_set_attached(clients, clients->attached + 1);
        return client;
    }
    return NULL;
}

int clients_attach(struct client_table *clients, struct node_rings *rings)
{
    if (clients_find(clients, &rings->client) != NODE_NO_CLIENT)
        return LEAT_EEXISTS;
    struct node_client *client = clients_enter(clients, rings, clients->env->number);
    if (!client)
        return LEAT_EAGAIN;
    rings->answers->worker_polls = clients->env->waitset == NULL;
    if (rings->has_doorbells)
        clients->readers[clients->reader_count++] =
            (struct client_reader){&rings->shared->follows, rings};
    if (rings->has_doorbells && clients->env->waitset &&
        leat_waitset_add(clients->env->waitset, rings->ring_fd, LEAT_WAIT_WRITTEN) != LEAT_OK) {
        clients_forget(clients, rings);
        return LEAT_EAGAIN;
    }
    rings->slot = (uint32_t)(client - clients->all);
    __atomic_store_n(&rings->answers->pulse_ns, clients->env->now_ns, __ATOMIC_RELAXED);
    handover_attach(clients, rings);
    if (clients->env->lineage)
        rings->answers->lineage = *clients->env->lineage;
    return LEAT_OK;
}

void clients_pulse(const struct client_table *clients)
{
    for (uint32_t i = 0; i < clients->high; i++) {
        const struct node_client *client = &clients->all[i];
        if (client->rings && client->home == clients->env->number)
            __atomic_store_n(&client->rings->answers->pulse_ns, clients->env->now_ns,
                             __ATOMIC_RELAXED);
    }
}

uint32_t clients_unended(const struct client_table *clients, const struct node_rings *rings)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < clients->high; i++) {
        struct node_client *client = &clients->all[i];
        for (uint64_t n = client->slot_first; client->rings == rings && n < client->slot_next; n++)
            count += !client_slot_at(client, n)->ended;
    }
    return count;
}

static uint32_t client_awaits_memory(const struct node_client *client)
{
    uint32_t count = 0;
    for (uint64_t n = client->slot_first; n < client->slot_next; n++) {
        const struct client_slot *slot = client_slot_at(client, n);
        count +=
            !slot->ended && slot->log != CLIENT_FOREIGN_LOG && slot->level == LEAT_LEVEL_REPLICATED;
    }
    return count;
}

void clients_use_log(struct node_log *log, const struct node_rings *rings)
{
    uint64_t any = 0;
    if (rings) {
        log->group.users[rings->connection / 64] |= 1ull << rings->connection % 64;
        log->table->opened[rings->connection][log->index / 64] |= 1ull << log->index % 64;
    }
    for (unsigned i = 0; i < NODE_CLIENTS_MAX / 64; i++)
        any |= log->group.users[i];
    atomic_store_explicit(&log->group.unused_ns, any != 0 ? 0 : log->env->now_ns,
                          memory_order_relaxed);
}

bool clients_have_appended(const struct client_table *clients, const struct node_log *log)
{
    for (uint32_t i = 0; i < clients->high; i++) {
        if (clients->all[i].rings && clients->all[i].logs[log->index].next_sequence != 0)
            return true;
    }
    return false;
}

static void clients_leave_logs(struct client_table *clients, const struct node_rings *rings)
{
    uint64_t bit = 1ull << rings->connection % 64;
    uint64_t *opened = clients->logs->opened[rings->connection];
    for (uint32_t l = 0; log_set_next(opened, &l); l++) {
        opened[l / 64] &= ~(1ull << l % 64);
        struct node_log *log = clients->logs->all[l];
        if (!log || !(log->group.users[rings->connection / 64] & bit))
            continue;
        log->group.users[rings->connection / 64] &= ~bit;
        clients_use_log(log, NULL);
    }
}

static void client_clear(struct node_client *client)
{
    for (uint32_t l = 0; log_set_next(client->joined, &l); l++)
        client->logs[l] = (struct client_log){0};
    leat_clear_changes(client->joined, sizeof(client->joined));
    leat_clear_changes(client, offsetof(struct node_client, logs));
}

/* The lists of a pass name nothing of the place any more. */
static void clients_unlist(struct client_table *clients, uint32_t place)
{
    clients_visit(clients, place);
    for (uint32_t i = 0; i < clients->reader_count; i++) {
        if (clients->readers[i].rings == clients->all[place].rings)
            clients->readers[i] = clients->readers[--clients->reader_count];
    }
    for (uint32_t i = 0; i < clients->told_count; i++) {
        if (clients->told[i] == place)
            clients->told[i] = clients->told[--clients->told_count];
    }
    clients_set_attached(clients, clients->attached - 1);
}

void clients_forget(struct client_table *clients, const struct node_rings *rings)
{
    clients_leave_logs(clients, rings);
    for (uint32_t i = 0; i < clients->high; i++) {
        if (clients->all[i].rings != rings)
            continue;
        clients_disown(clients, i);
        clients->env->await_memory -= client_awaits_memory(&clients->all[i]);
        clients_unlist(clients, i);
        client_clear(&clients->all[i]);
    }
}

/* Guests of the client are detached first: they read its ring. */
int clients_detach(struct client_table *clients, struct node_command *command)
{
    struct node_client *client = &clients->all[command->rings->slot];
    LEAT_ASSERT(client->rings == command->rings && !client->detaching);
    if (command->rings->has_doorbells && clients->env->waitset)
        leat_waitset_remove(clients->env->waitset, command->rings->ring_fd);
    if (clients->env->config->worker_count == 1) {
        clients_forget(clients, command->rings);
        return LEAT_OK;
    }
    clients_disown(clients, command->rings->slot);
    client->detaching = command;
    clients_visit(clients, command->rings->slot);
    client->detach_waits = clients->env->config->worker_count - 1;
    handover_detach(clients, client);
    return NODE_COMMAND_LATER;
}

void clients_detached(struct client_table *clients, struct node_client *client)
{
    struct node_command *command = client->detaching;
    LEAT_ASSERT(command && client->detach_waits > 0);
    if (--client->detach_waits > 0)
        return;
    clients_forget(clients, command->rings);
    command_end(command, LEAT_OK);
}
