/* SPDX-License-Identifier: Apache-2.0
 *
 * Opens and closes a reader. The client's thread. Tests: tests/client/test_reader.c.
 */
#include <stdlib.h>

#include "include/client/stamp.h"
#include "read/reader_private.h"

/* The end of a copy that is still being made lies in the log's history. */
static int await_copy(struct leat_reader *reader)
{
    if (!(__atomic_load_n(&reader->arena->flags, __ATOMIC_ACQUIRE) & LEAT_ARENA_COPYING))
        return LEAT_OK;
    int rc = leat_tail(reader->client, reader->log_id, LEAT_ACK_DURABLE, NULL, NULL);
    return rc == LEAT_EDEADLINE || rc == LEAT_ENOLEADER ? LEAT_EAGAIN : rc;
}

static int reader_place(struct leat_reader *reader)
{
    int rc = reader_map(reader);
    if (rc == LEAT_OK && reader->from == LEAT_FROM_END && (rc = await_copy(reader)) != LEAT_OK)
        return rc;
    if (rc == LEAT_OK)
        rc = reader_locate(reader);
    for (unsigned i = 0; i < 100 && rc == LEAT_EAGAIN && reader->arena; i++) {
        if (reader_commit(reader) == 0 || reader->is_held)
            break;
        client_sleep(CLIENT_MS); /* a restarting node says what is committed later */
        rc = reader_locate(reader);
    }
    /* damage is the next call's, which has it repaired */
    bool later =
        reader_is_for_later(rc) || (reader_is_damage(rc) && reader->file_pos != READER_NO_SEGMENT);
    return later && (reader->arena || (reader->from != LEAT_FROM_END && !reader->is_held)) ? LEAT_OK
                                                                                           : rc;
}

/* Any other start can be found later. The end moves, so it waits for a node that restarts, or that
 * has ended the connection because a replica has moved. */
static int reader_place_patiently(struct leat_reader *reader)
{
    uint64_t deadline_ns = client_wait_end_ns(client_now_ns() + CLIENT_ATTACH_NS);
    int rc = reader_place(reader);
    while (rc == LEAT_EAGAIN && reader->from == LEAT_FROM_END && !client_is_late(deadline_ns)) {
        client_sleep(CLIENT_MS);
        client_drive(reader->client, client_now_ns());
        rc = reader_place(reader);
    }
    return rc;
}

int reader_count(struct leat_reader *reader)
{
    uint32_t place;
    struct leat_client *client = reader->client;
    int rc = client_log(client, reader->log_id, &place);
    reader->is_counted = rc == LEAT_OK;
    if (reader->is_counted && client->logs[place].readers++ == 0 && client->is_nonblocking)
        client_remind(client, 0); /* to be armed for this log */
    return rc;
}

/* Where it may not wait, its first leat_reader_next maps and places it. The end moves meanwhile. */
static int reader_begin(struct leat_reader *reader)
{
    struct leat_client *client = reader->client;
    int rc = client_may_wait(client)         ? reader_place_patiently(reader)
             : reader->from == LEAT_FROM_END ? LEAT_EBLOCKS
                                             : LEAT_OK;
    if (rc != LEAT_OK)
        return rc;
    rc = reader_count(reader);
    return client->is_nonblocking ? rc : LEAT_OK; /* a blocking client's is counted when it waits */
}

int reader_open(struct leat_client *client, uint32_t log, enum leat_from from, uint64_t value,
                enum leat_ack level, uint64_t store_until_ns, struct leat_reader **ret_reader)
{
    return reader_open_held(client, log, from, value, level, store_until_ns, NULL, ret_reader);
}

int reader_open_held(struct leat_client *client, uint32_t log, enum leat_from from, uint64_t value,
                     enum leat_ack level, uint64_t store_until_ns, const uint64_t *held_pos,
                     struct leat_reader **ret_reader)
{
    if (client_is_forked(client))
        return LEAT_EFORK;
    uint32_t flags = level & (LEAT_READ_UNCOMMITTED | LEAT_READ_UNCHECKED | CLIENT_READ_DELETED);
    level = (enum leat_ack)(level & ~flags);
    if ((level != LEAT_ACK_DURABLE && level != LEAT_ACK_REPLICATED) ||
        (from != LEAT_FROM_OFFSET && from != LEAT_FROM_START && from != LEAT_FROM_END &&
         from != LEAT_FROM_TIME))
        return LEAT_EINVAL;
    struct leat_reader *reader = calloc(1, sizeof(*reader));
    if (!reader)
        return LEAT_ENOMEM;
    reader->client = client;
    reader->log_id = log;
    reader->level = level;
    reader->is_held = held_pos != NULL;
    reader->held_pos = held_pos ? *held_pos : 0;
    reader->heeds_start = !(flags & CLIENT_READ_DELETED);
    reader->heeded = flags & LEAT_READ_UNCOMMITTED ? 0 : STAMP_PROVISIONAL;
    reader->from = from;
    reader->value = from == LEAT_FROM_OFFSET ? value : 0;
    reader->checks_offset = reader->value > 0 && !(flags & LEAT_READ_UNCHECKED);
    reader->resumed.offset = reader->checks_offset ? value : 0;
    reader->time_from_ns = from == LEAT_FROM_TIME ? value : 0;
    reader->segment = -1;
    reader->store_until_ns = store_until_ns;
    reader->segment_base = reader->file_pos = READER_NO_SEGMENT;
    int rc = reader_begin(reader);
    if (rc != LEAT_OK) {
        leat_reader_close(reader);
        return rc;
    }
    reader->next_open = client->readers;
    client->readers = reader;
    *ret_reader = reader;
    return LEAT_OK;
}

int leat_reader_open(struct leat_client *client, uint32_t log, enum leat_from from, uint64_t value,
                     enum leat_ack level, struct leat_reader **ret_reader)
{
    return reader_open(client, log, from, value, level, READER_STORE_PATIENT, ret_reader);
}

void leat_reader_close(struct leat_reader *reader)
{
    if (!reader)
        return;
    client_task_drop(&reader->task);
    struct client_log *log =
        reader->is_counted ? client_log_find(reader->client, reader->log_id) : NULL;
    if (log && --log->readers == 0 && !client_is_forked(reader->client))
        client_release_if_deleted(reader->client, (uint32_t)(log - reader->client->logs));
    struct leat_reader **link = &reader->client->readers;
    while (*link && *link != reader)
        link = &(*link)->next_open;
    if (*link)
        *link = reader->next_open;
    scout_close(reader->scout);
    reader_leave_frame(reader);
    reader_unmap(reader);
    free(reader->buffer);
    free(reader);
}
