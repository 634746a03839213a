/* SPDX-License-Identifier: Apache-2.0
 *
 * What a client knows of a log: its limits, read from the arena's header at the log's first use in
 * each attach (a request to the node, the one place where starting an append makes system calls),
 * and its sequences.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client_private.h"

static bool is_power_of_two(uint64_t value)
{
    return value != 0 && (value & (value - 1)) == 0;
}

static int check_arena(const struct leat_arena_header *header, uint32_t log_id, uint64_t file_bytes)
{
    if (header->magic != LEAT_ARENA_MAGIC)
        return LEAT_ECORRUPT;
    if (!leat_arena_version_is_known(header->version))
        return LEAT_EVERSION;
    if (header->log_id != log_id || !is_power_of_two(header->arena_bytes) ||
        !is_power_of_two(header->segment_bytes) || header->segment_bytes < LEAT_SEGMENT_BYTES_MIN ||
        header->arena_bytes < 2 * header->segment_bytes ||
        header->entry_bytes_max > header->segment_bytes / 4 ||
        header->arena_bytes > LEAT_ARENA_BYTES_MAX ||
        file_bytes < leat_arena_file_bytes(header->arena_bytes))
        return LEAT_ECORRUPT;
    return LEAT_OK;
}

static int map_arena(struct leat_client *client, uint32_t log_id, uint32_t purpose, size_t bytes,
                     const struct leat_arena_header **ret_header, size_t *ret_bytes,
                     unsigned *ret_verbs)
{
    struct client_reply reply;
    struct stat status;
    struct leat_control_request request = client_request(LEAT_CONTROL_LOG, log_id);
    request.node_id = purpose;
    request.position = LEAT_CONTROL_READS_ACTIVE;
    request.ring_bytes = LEAT_CONTROL_READS_FOLDED;
    request.completion_count = LEAT_CONTROL_FOLLOWS_ARENA;
    int rc = client_ask(client, &request, &reply);
    if (rc != LEAT_OK)
        return rc;
    void *map = MAP_FAILED;
    if (reply.descriptors[0] < 0 || fstat(reply.descriptors[0], &status) != 0 ||
        status.st_size < (off_t)LEAT_ARENA_HEADER_BYTES)
        rc = LEAT_EPROTO;
    if (rc == LEAT_OK) {
        bytes = bytes ? bytes : (size_t)status.st_size;
        map = mmap(NULL, bytes, PROT_READ, MAP_SHARED, reply.descriptors[0], 0);
        rc = map == MAP_FAILED ? LEAT_ENOMEM : check_arena(map, log_id, (uint64_t)status.st_size);
    }
    for (unsigned i = 0; i < 2; i++) {
        if (reply.descriptors[i] >= 0)
            close(reply.descriptors[i]);
    }
    if (rc != LEAT_OK) {
        if (map != MAP_FAILED)
            munmap(map, bytes);
        return rc;
    }
    *ret_header = map;
    client->has_used_cache |= ((*ret_header)->flags & LEAT_ARENA_CACHE) != 0;
    *ret_bytes = bytes;
    *ret_verbs = (unsigned)reply.head.offset;
    return LEAT_OK;
}

int client_map_arena(struct leat_client *client, uint32_t log_id, size_t bytes,
                     const struct leat_arena_header **ret_header, size_t *ret_bytes,
                     unsigned *ret_verbs)
{
    return map_arena(client, log_id, 0, bytes, ret_header, ret_bytes, ret_verbs);
}

static void log_place(struct leat_client *client, uint32_t place)
{
    uint32_t at = client->logs[place].log_id;
    while (client->log_places[at & client->log_places_mask] != 0)
        at++;
    client->log_places[at & client->log_places_mask] = place + 1;
}

/* Room for one more, and as many empty places. */
static int log_places_grow(struct leat_client *client)
{
    uint32_t count = client->log_places_mask + 1;
    if (2 * (client->log_count + 1) <= count)
        return LEAT_OK;
    uint32_t *places = calloc(2 * (size_t)count, sizeof(*places));
    if (!places)
        return LEAT_ENOMEM;
    free(client->log_places);
    client->log_places = places;
    client->log_places_mask = 2 * count - 1;
    for (uint32_t i = 0; i < client->log_count; i++)
        log_place(client, i);
    return LEAT_OK;
}

/* Also gives a released log its places again. */
static int log_add(struct leat_client *client, uint32_t log_id)
{
    struct client_log *known = client_log_find(client, log_id);
    if (known && known->places)
        return LEAT_OK;
    uint64_t *places = calloc(client->table_count, sizeof(*places));
    if (known) {
        known->places = places;
        return places ? LEAT_OK : LEAT_ENOMEM;
    }
    struct client_log *logs =
        places ? realloc(client->logs, (client->log_count + 1) * sizeof(*logs)) : NULL;
    if (logs)
        client->logs = logs;
    if (!logs || log_places_grow(client) != LEAT_OK) {
        free(places);
        return LEAT_ENOMEM;
    }
    logs[client->log_count] = (struct client_log){.log_id = log_id,
                                                  .place = client->log_count,
                                                  .next_sequence = 1,
                                                  .deliver = 1,
                                                  .places = places};
    log_place(client, client->log_count++);
    return LEAT_OK;
}

void client_logs_begin(struct leat_client *client)
{
    for (uint32_t i = 0; i < client->log_count; i++) {
        struct client_log *log = &client->logs[i];
        log->session_ended = false;
        log->next_sequence = 1;
        log->chain.sequence = 0;
        log->deliver = 1;
        log->held = 0;
        log->ready = false;
    }
    client->ready_first = client->ready_last = 0;
}

void client_log_unmap(struct client_log *log)
{
    if (log->header)
        munmap((void *)log->header, LEAT_ARENA_HEADER_BYTES);
    log->header = NULL;
}

/* A log that the node does not have leaves nothing behind. `key` is that of an attempt. */
static int log_read_limits(struct leat_client *client, uint64_t key)
{
    const struct leat_arena_header *header;
    size_t bytes;
    unsigned verbs;
    uint32_t log_id = (uint32_t)key;
    bool to_append = key - log_id == CLIENT_ATTEMPT_APPEND;
    int rc = map_arena(client, log_id, to_append ? LEAT_CONTROL_TO_APPEND : 0,
                       LEAT_ARENA_HEADER_BYTES, &header, &bytes, &verbs);
    if (rc != LEAT_OK)
        return rc;
    client_release_deleted(client);
    rc = log_add(client, log_id);
    if (rc != LEAT_OK) {
        munmap((void *)header, bytes);
        return rc;
    }
    struct client_log *log = client_log_find(client, log_id);
    log->verbs = verbs;
    log->entry_bytes_max = header->entry_bytes_max;
    log->accepts_replicated = header->flags & LEAT_ARENA_ACCEPTS_REPLICATED;
    log->attach_count = client->attach_count;
    client_log_unmap(log);
    log->header = header;
    return to_append && !(verbs & LEAT_ACCESS_APPEND) ? LEAT_EACCESS : LEAT_OK;
}

static int log_attempt(void *argument)
{
    const struct client_task *task = argument;
    return log_read_limits(task->client, task->key);
}

__attribute__((noinline)) static int log_ask(struct leat_client *client, uint64_t key)
{
    if (client->state != CLIENT_UP)
        return LEAT_EAGAIN;
    return client_may_wait(client) ? log_read_limits(client, key)
                                   : client_task_attempt(client, key, log_attempt);
}

int client_log(struct leat_client *client, uint32_t log_id, uint32_t *ret_place)
{
    if (client_is_forked(client))
        return LEAT_EFORK;
    if (client->state == CLIENT_FAILED)
        return client->error;
    if (log_id == 0)
        return LEAT_ENOLOG; /* the node's own */
    const struct client_log *log = client_log_find(client, log_id);
    if (!log || !log->header ||
        (client->state == CLIENT_UP &&
         !client_arena_is_current(client, log->header, log->attach_count))) {
        int rc = log_ask(client, CLIENT_ATTEMPT_LOG + log_id);
        if (rc != LEAT_OK)
            return rc;
        log = client_log_find(client, log_id);
        if (!log->header) /* released since a task asked for it */
            return LEAT_EAGAIN;
    }
    *ret_place = (uint32_t)(log - client->logs);
    return LEAT_OK;
}

int client_log_to_append(struct leat_client *client, uint32_t log_id, uint32_t *ret_place)
{
    int rc = client_log(client, log_id, ret_place);
    if (rc != LEAT_OK || client->logs[*ret_place].verbs & LEAT_ACCESS_APPEND)
        return rc;
    /* it may have been allowed since */
    return client->state == CLIENT_UP ? log_ask(client, CLIENT_ATTEMPT_APPEND + log_id)
                                      : LEAT_EACCESS;
}
