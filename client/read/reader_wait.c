/* SPDX-License-Identifier: Apache-2.0
 *
 * Where a reader waits: for a repair, and for records. A non-blocking client's reader first reads
 * without asking the node. If that is not enough, a task reads up to the next record.
 * Tests: tests/client/test_reader.c, tests/system/clients/test_async.py.
 */
#include "read/reader_private.h"

#define RETRY_NS (10 * CLIENT_MS)

/* Damage on the node's disk is mostly repaired from its peers within a moment, once it is known.
 * If the call's timeout ends first, the next call waits for the rest of that time. */
static int repair_await(struct leat_reader *reader, int rc, struct leat_record *ret_record)
{
    struct client_pace pace = {0};
    uint64_t call_end_ns = client_wait_end_ns(UINT64_MAX);
    reader->store_until_ns = READER_STORE_PATIENT;
    if (!reader_is_damage(rc))
        return rc;
    if (reader->repair_until_ns == 0 || reader->repair_pos != reader->file_pos)
        reader->repair_until_ns = client_now_ns() + READER_PATIENCE_NS;
    reader->repair_pos = reader->file_pos;
    while (reader_is_damage(rc) && !client_is_late(reader->repair_until_ns) &&
           reader_tell_damage(reader)) {
        if (client_is_late(call_end_ns))
            return LEAT_EVERIFYING;
        client_pause(&pace);
        rc = reader_advance(reader, ret_record);
    }
    if (rc == LEAT_ENONODE && client_is_late(call_end_ns))
        return LEAT_EVERIFYING; /* the timeout has ended a request */
    if (rc != LEAT_EVERIFYING && rc != LEAT_ENONODE)
        reader->repair_until_ns = 0;
    return rc;
}

static int reader_peek(void *reader)
{
    int rc = repair_await(reader, reader_advance(reader, NULL), NULL);
    return rc == LEAT_EAGAIN ? LEAT_OK : rc; /* the tail may have moved when this is taken */
}

int reader_in_task(struct leat_reader *reader, int (*run)(void *reader))
{
    reader->task_offset = leat_reader_offset(reader);
    int rc = client_task_try(reader->client, &reader->task, run, reader);
    if (rc == LEAT_OK)
        client_remind(reader->client, client_now_ns() + CLIENT_MS);
    return rc == LEAT_OK ? LEAT_EPENDING : rc;
}

int reader_run_task(struct leat_client *client, struct client_task **task, int (*run)(void *),
                    void *argument)
{
    int rc = client_may_wait(client) && !*task ? run(argument)
                                               : client_task_try(client, task, run, argument);
    if (client->is_nonblocking && rc != LEAT_OK && rc != LEAT_EPENDING)
        client_remind(client, client_now_ns() + CLIENT_LOOK_NS);
    return rc == LEAT_EDEADLINE || rc == LEAT_EAGAIN || rc == LEAT_ECLOSED ? LEAT_ENONODE : rc;
}

static int reader_try(struct leat_reader *reader, struct leat_record *ret_record)
{
    struct leat_client *client = reader->client;
    if (client_is_forked(client))
        return LEAT_EFORK;
    int rc = reader->task ? client_task_take(&reader->task) : LEAT_OK;
    if (rc == LEAT_OK) {
        client->tasks.is_wanted = false;
        rc = reader_advance(reader, ret_record);
        if (reader_is_damage(rc) || (reader_is_for_later(rc) && client->tasks.is_wanted))
            rc = reader_in_task(reader, reader_peek);
    }
    if (rc == LEAT_ENONODE || rc == LEAT_EVERIFYING)
        client_remind(client, client_now_ns() + RETRY_NS);
    return rc;
}

void client_reader_expect(struct leat_reader *reader, uint64_t position)
{
    reader_expect(reader, position);
}

int leat_reader_next(struct leat_reader *reader, struct leat_record *ret_record)
{
    int rc = reader->resume ? reader->resume(reader) : LEAT_OK;
    if (rc != LEAT_OK)
        return rc;
    if (reader->client->is_nonblocking && (reader->task || !reader->client->tasks.running))
        return reader_try(reader, ret_record);
    rc = reader_advance(reader, ret_record);
    return reader_is_damage(rc) ? repair_await(reader, rc, ret_record) : rc;
}

int leat_reader_wait(struct leat_reader *reader, uint64_t timeout_ns,
                     struct leat_record *ret_record)
{
    if (!client_may_wait(reader->client))
        return LEAT_EBLOCKS;
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    struct client_pace pace = {0};
    for (;;) {
        int rc = leat_reader_next(reader, ret_record);
        if (!reader_is_for_later(rc))
            return rc;
        if (client_is_late(deadline_ns))
            return rc == LEAT_EAGAIN ? LEAT_EDEADLINE : rc;
        if (reader->is_at_end)
            client_await(reader->client, &pace, leat_ring_log_bit(reader->log_id), deadline_ns);
        else
            client_pause(&pace);
    }
}
