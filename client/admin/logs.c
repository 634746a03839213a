/* SPDX-License-Identifier: Apache-2.0
 *
 * The catalogue's logs: create, delete, configure; and a log's linearizable tail. Each is a
 * request over a connection of its own, but for leat_tail. Any thread.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/layout/small_arenas.h"
#include "admin/logs_private.h"
#include "include/client/catalogue.h"
#include "include/client/grants.h"
#include "read/reader_private.h"

#define LOGS_CHANGE_NS (12000 * CLIENT_MS) /* the node gives up after ten seconds */
#define LOGS_SEGMENT   (16u << 20)

/* One request on a connection of its own; `text` as for client_exchange. */
int client_logs_ask(const char *socket, const struct leat_control_request *request, char *text,
                    uint64_t timeout_ns, struct client_reply *ret_reply)
{
    int descriptor = client_connect_acting(socket);
    if (descriptor < 0)
        return descriptor;
    int rc = client_exchange(descriptor, request, ret_reply, text, timeout_ns);
    close(descriptor);
    if (rc == LEAT_OK && ret_reply->head.error != LEAT_OK) {
        client_reply_close(ret_reply);
        return ret_reply->head.error;
    }
    return rc;
}

#define RETRY_FIRST_NS (CLIENT_MS / 4)
#define RETRY_LAST_NS  (64 * CLIENT_MS)

int client_ask_with_retries(const char *socket, const struct leat_control_request *request,
                            uint64_t timeout_ns, struct client_reply *ret_reply)
{
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    for (uint64_t pause_ns = RETRY_FIRST_NS;; pause_ns *= pause_ns < RETRY_LAST_NS ? 2 : 1) {
        int rc = client_logs_ask(socket, request, NULL, timeout_ns, ret_reply);
        uint64_t next_ns = client_now_ns() + pause_ns;
        if ((rc != LEAT_EAGAIN && rc != LEAT_ECLOSED) || next_ns + pause_ns >= deadline_ns ||
            client_is_late(deadline_ns))
            return rc;
        client_sleep(pause_ns);
        timeout_ns = deadline_ns - next_ns;
    }
}

static int logs_change(const char *socket, struct leat_catalogue_payload *change,
                       uint64_t timeout_ns, uint32_t *ret_log, char *explanation,
                       size_t explanation_bytes)
{
    struct client_reply reply;
    struct leat_control_request request = client_request(LEAT_CONTROL_CHANGE, 0);
    int rc = leat_uuid_random(&change->request);
    if (rc != LEAT_OK)
        return rc;
    request.change = *change;
    char *text = calloc(1, LEAT_CONTROL_TEXT_BYTES_MAX + 1);
    if (!text)
        return LEAT_ENOMEM;
    rc = client_logs_ask(socket, &request, text, timeout_ns, &reply);
    if (explanation && explanation_bytes > 0)
        snprintf(explanation, explanation_bytes, "%s", text);
    free(text);
    if (rc == LEAT_OK && ret_log)
        *ret_log = (uint32_t)reply.head.position;
    return rc;
}

/* ---- creating ---- */

int client_access_fill(const struct leat_grant *grants, unsigned count, struct leat_access *access)
{
    _Static_assert(LEAT_LOG_GRANTS == LEAT_GRANTS_MAX &&
                       (int)LEAT_MAY_ADMIN == (int)LEAT_ACCESS_ADMIN &&
                       (int)LEAT_GRANT_EVERYONE << 4 == (int)LEAT_ACCESS_EVERYONE,
                   "one numbering");
    if (count > LEAT_GRANTS_MAX)
        return LEAT_EINVAL;
    for (unsigned i = 0; i < count; i++) {
        bool is_invoke = grants[i].may == LEAT_MAY_INVOKE;
        uint32_t verbs = is_invoke ? 0 : grants[i].may;
        access->grants[i] = (uint8_t)(grants[i].grantee << 4 | verbs);
        if (grants[i].grantee > LEAT_GRANT_EVERYONE || verbs > LEAT_ACCESS_VERBS ||
            leat_grant_is_invoke(access->grants[i]) != is_invoke)
            return LEAT_EINVAL;
        access->ids[i] = grants[i].id;
    }
    return LEAT_OK; /* the node judges it, and says why */
}

struct leat_grant client_grant_of(const struct leat_access *access, unsigned index)
{
    uint8_t grant = access->grants[index];
    return (struct leat_grant){.grantee = grant >> 4,
                               .id = access->ids[index],
                               .may = leat_grant_is_invoke(grant) ? LEAT_MAY_INVOKE
                                                                  : grant & LEAT_ACCESS_VERBS};
}

void client_row_fill(const struct leat_log_entry *settings, struct leat_catalogue_row *row)
{
    row->segment_bytes = settings->segment_bytes ? settings->segment_bytes : LOGS_SEGMENT;
    row->arena_bytes = settings->arena_bytes ? settings->arena_bytes : 2 * row->segment_bytes;
    row->entry_bytes_max = settings->entry_bytes_max; /* 0: as the leader's window allows */
    row->retention_bytes = settings->retention_bytes;
    row->retention_ns = settings->retention_ns;
    row->flags = settings->accepts_replicated ? LEAT_BASE_ACCEPTS_REPLICATED : 0;
}

/* The log has a leader, which answers for the copy here if there is one. It is in the catalogue:
 * whatever is in the way, it may come to be. */
int client_log_await(const char *socket, uint32_t log, uint64_t deadline_ns)
{
    for (uint64_t looks = 0;; looks++) {
        struct client_reply reply;
        struct leat_control_request request = client_request(LEAT_CONTROL_TAIL, log);
        request.node_id = LEAT_ACK_DURABLE;
        request.position = LEAT_CONTROL_TAIL_ANY;
        uint64_t now_ns = client_now_ns();
        if (now_ns >= deadline_ns || client_is_late(UINT64_MAX))
            return LEAT_EDEADLINE;
        int rc = client_logs_ask(socket, &request, NULL, deadline_ns - now_ns, &reply);
        if (rc == LEAT_OK) {
            client_reply_close(&reply);
            return LEAT_OK;
        }
        if (rc != LEAT_ENOLOG && rc != LEAT_ENOLEADER && rc != LEAT_EAGAIN && rc != LEAT_ENONODE &&
            rc != LEAT_ECLOSED && rc != LEAT_EDEADLINE)
            return LEAT_EDEADLINE;
        client_sleep((looks < 80 ? 1 + looks / 4 : 20) * CLIENT_MS); /* each look is a connection */
    }
}

/* A log without a replica count needs no new feature level, so it is a plain catalogue change. */
static int logs_create(const char *socket, struct leat_catalogue_payload *change, uint32_t replicas,
                       uint64_t timeout_ns, uint32_t *ret_log, char *explanation,
                       size_t explanation_bytes)
{
    if (replicas == 0)
        return logs_change(socket, change, timeout_ns, ret_log, explanation, explanation_bytes);
    if (replicas % 2 == 0 || replicas > LEAT_REPLICAS_MAX)
        return client_invalid(explanation, explanation_bytes,
                              "the number of replicas is %u, expected 1, 3, 5 or 7", replicas);
    struct leat_control_cluster request = {client_request(LEAT_CONTROL_CLUSTER, 0),
                                           {.operation = LEAT_CLUSTER_CREATE, .count = replicas}};
    request.head.change = *change;
    return client_cluster_ask(socket, &request.head, timeout_ns, ret_log, explanation,
                              explanation_bytes);
}

int leat_log_create(const char *socket, const struct leat_log_entry *settings, uint64_t timeout_ns,
                    uint32_t *ret_log, char *explanation, size_t explanation_bytes)
{
    return leat_log_create_replicas(socket, settings, 0, timeout_ns, ret_log, explanation,
                                    explanation_bytes);
}

static int log_create(const char *socket, const struct leat_log_entry *settings, uint32_t flags,
                      uint32_t replicas, uint64_t timeout_ns, uint32_t *ret_log, char *explanation,
                      size_t explanation_bytes)
{
    struct leat_catalogue_payload change = {.operation = LEAT_CATALOGUE_CREATE};
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    uint32_t log = 0;
    if (strnlen(settings->name, sizeof(settings->name)) == sizeof(settings->name))
        return LEAT_EINVAL;
    memcpy(change.row.name, settings->name, strlen(settings->name));
    client_row_fill(settings, &change.row);
    change.row.flags |= flags;
    if (settings->segment_bytes == 0 && settings->arena_bytes == 0)
        change.row.flags |= LEAT_ROW_DEFAULT_SIZES;
    int rc = client_access_fill(settings->grants, LEAT_LOG_GRANTS, &change.row.access);
    if (rc == LEAT_OK)
        rc = logs_create(socket, &change, replicas, timeout_ns, &log, explanation,
                         explanation_bytes);
    if (rc == LEAT_OK)
        rc = client_log_await(socket, log, deadline_ns);
    if (rc == LEAT_OK)
        *ret_log = log;
    return rc;
}

int leat_log_create_replicas(const char *socket, const struct leat_log_entry *settings,
                             uint32_t replicas, uint64_t timeout_ns, uint32_t *ret_log,
                             char *explanation, size_t explanation_bytes)
{
    return log_create(socket, settings, 0, replicas, timeout_ns, ret_log, explanation,
                      explanation_bytes);
}

int leat_log_create_sparse(const char *socket, const struct leat_log_entry *settings,
                           uint32_t replicas, uint64_t timeout_ns, uint32_t *ret_log,
                           char *explanation, size_t explanation_bytes)
{
    return log_create(socket, settings, LEAT_BASE_SPARSE, replicas, timeout_ns, ret_log,
                      explanation, explanation_bytes);
}

int leat_log_delete(const char *socket, uint32_t log, char *explanation, size_t explanation_bytes)
{
    struct leat_catalogue_payload change = {.operation = LEAT_CATALOGUE_DELETE,
                                            .row = {.log_id = log}};
    return logs_change(socket, &change, LOGS_CHANGE_NS, NULL, explanation, explanation_bytes);
}

int leat_log_delete_forced(const char *socket, uint32_t log, char *explanation,
                           size_t explanation_bytes)
{
    struct leat_catalogue_payload change = {.operation = LEAT_CATALOGUE_DELETE,
                                            .reserved = LEAT_CATALOGUE_FORCED,
                                            .row = {.log_id = log}};
    return logs_change(socket, &change, LOGS_CHANGE_NS, NULL, explanation, explanation_bytes);
}

int leat_log_configure(const char *socket, uint32_t log, uint64_t retention_bytes,
                       uint64_t retention_ns, char *explanation, size_t explanation_bytes)
{
    struct leat_catalogue_payload change = {
        .operation = LEAT_CATALOGUE_CONFIGURE,
        .row = {.log_id = log, .retention_bytes = retention_bytes, .retention_ns = retention_ns}};
    return logs_change(socket, &change, LOGS_CHANGE_NS, NULL, explanation, explanation_bytes);
}

int leat_log_allow(const char *socket, uint32_t log, const struct leat_grant *grants,
                   unsigned count, char *explanation, size_t explanation_bytes)
{
    struct leat_catalogue_payload change = {.operation = LEAT_CATALOGUE_ALLOW,
                                            .row = {.log_id = log}};
    if (count > LEAT_LOG_GRANTS)
        return client_grants_set(socket, log, grants, count, explanation, explanation_bytes);
    int rc = client_access_fill(grants, count, &change.row.access);
    return rc != LEAT_OK
               ? rc
               : logs_change(socket, &change, LOGS_CHANGE_NS, NULL, explanation, explanation_bytes);
}

/* ---- listing ---- */

void client_entry_fill(const struct leat_catalogue_row *row, struct leat_log_entry *entry)
{
    *entry = (struct leat_log_entry){
        .log = row->log_id,
        .entry_bytes_max = row->entry_bytes_max,
        .segment_bytes = row->segment_bytes,
        .arena_bytes = row->arena_bytes,
        .retention_bytes = row->retention_bytes,
        .retention_ns = row->retention_ns,
        .created_ns = row->created_ns,
        .owner_uid = row->access.owner_uid,
        .accepts_replicated = (row->flags & LEAT_BASE_ACCEPTS_REPLICATED) != 0,
    };
    memcpy(entry->name, row->name, sizeof(entry->name));
    entry->name[sizeof(entry->name) - 1] = 0;
    for (unsigned i = 0; i < LEAT_LOG_GRANTS; i++)
        entry->grants[i] = client_grant_of(&row->access, i);
}

/* ---- the tail ---- */

int leat_logs_sync(const char *socket)
{
    struct client_reply reply;
    struct leat_control_request request = client_request(LEAT_CONTROL_TAIL, 0);
    request.node_id = LEAT_ACK_DURABLE;
    int rc = client_logs_ask(socket, &request, NULL, CLIENT_TAIL_NS, &reply);
    if (rc == LEAT_OK)
        client_reply_close(&reply);
    return rc;
}

void client_logs_refresh(const char *socket)
{
    (void)leat_logs_sync(socket);
}

/* On a connection of its own, because it may take seconds and later requests need the socket. */
static int tail_ask_apart(struct leat_client *client, const struct leat_control_request *request,
                          struct client_reply *ret_reply)
{
    uint32_t place;
    int rc = client_check_wait(client);
    if (rc == LEAT_OK && client->is_nonblocking)
        rc = client_log(client, request->log_id, &place);
    else if (rc == LEAT_OK && client->state == CLIENT_UP && client_node_is_gone(client))
        client_hang_up(client, LEAT_ECLOSED, client_now_ns());
    if (rc == LEAT_OK && client->state == CLIENT_FAILED)
        rc = client->error;
    if (rc != LEAT_OK || client->state != CLIENT_UP) /* only attaching notices a restored node */
        return rc != LEAT_OK ? rc : LEAT_EAGAIN;
    rc = client_logs_ask(client->path, request, NULL, CLIENT_TAIL_NS, ret_reply);
    return rc == LEAT_ECLOSED || rc == LEAT_ENONODE ? LEAT_EAGAIN : rc;
}

int leat_tail(struct leat_client *client, uint32_t log, enum leat_ack level, uint64_t *ret_position,
              uint64_t *ret_offset)
{
    struct client_reply reply;
    struct leat_control_request request = client_request(LEAT_CONTROL_TAIL, log);
    if (level != LEAT_ACK_DURABLE && level != LEAT_ACK_REPLICATED)
        return LEAT_EINVAL;
    request.node_id = (uint32_t)level;
    uint64_t until_ns = client_now_ns() + CLIENT_TAIL_NS;
    bool may_give_up = client->is_nonblocking || client_wait_end_ns(until_ns) < until_ns;
    int rc = (may_give_up ? tail_ask_apart : client_ask)(client, &request, &reply);
    if (rc != LEAT_OK)
        return rc;
    client_reply_close(&reply);
    /* The copy that has answered may give way to a shorter one, whose end is not the log's. */
    for (struct leat_reader *reader = client->readers; reader; reader = reader->next_open) {
        if (reader->log_id == log && level == LEAT_ACK_DURABLE)
            reader_expect(reader, reply.head.position);
    }
    if (ret_position)
        *ret_position = reply.head.position;
    if (ret_offset)
        *ret_offset = reply.head.offset;
    return LEAT_OK;
}
