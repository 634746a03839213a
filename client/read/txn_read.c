/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds a transaction's records in a log. Each of them names its DECIDE frame by position.
 * Tests: tests/system/topics/test_txn.py, tests/sim/.
 */
#include <string.h>

#include "read/reader_private.h"
#include "append/txn_private.h"

struct decide_frame {
    struct leat_frame frame;
    struct leat_decide_payload decide;
    uint32_t logs[LEAT_TXN_LOGS_MAX];
};

static int decide_copy(struct leat_reader *reader, uint64_t position, struct decide_frame *ret)
{
    struct leat_frame *frame = &ret->frame;
    int rc = reader_copy(reader, position, sizeof(*frame), frame);
    if (rc != LEAT_OK)
        return rc;
    if (leat_frame_type(frame) != LEAT_FRAME_DECIDE || frame->length_bytes > sizeof(*ret) ||
        frame->length_bytes < sizeof(*frame) + sizeof(ret->decide) ||
        frame->length_bytes > leat_segment_room(&reader->shape, position))
        return LEAT_ECORRUPT;
    uint32_t payload_bytes = frame->length_bytes - LEAT_FRAME_HEADER_BYTES;
    const void *payload = (const char *)ret + sizeof(*frame);
    rc =
        reader_copy(reader, position + sizeof(*frame), payload_bytes, (char *)ret + sizeof(*frame));
    if (rc != LEAT_OK)
        return rc;
    return leat_frame_crc(&reader->shape, position, frame, payload) == frame->crc &&
                   leat_decide_is_sane(payload, payload_bytes)
               ? LEAT_OK
               : LEAT_ECORRUPT;
}

/* Leaves the segment of the DECIDE frame open for the next leat_reader_txn. */
static int decide_fetch(void *argument)
{
    struct leat_reader *reader = argument;
    struct leat_frame record;
    memcpy(&record, reader->buffer, sizeof(record));
    (void)reader_copy(reader, record.sequence, sizeof(record), &record);
    return LEAT_OK;
}

int leat_reader_txn(struct leat_reader *reader, struct leat_txn_info *ret_info)
{
    struct leat_frame record;
    struct decide_frame found;
    if (client_is_forked(reader->client))
        return LEAT_EFORK;
    if (reader->task && !reader->task->has_ended)
        return LEAT_EPENDING;
    if (reader->is_in_image)
        return reader->stored.bytes ? 0 : LEAT_EINVAL;
    if (!reader->arena || reader->records.count == 0)
        return LEAT_EINVAL;
    memcpy(&record, reader->buffer, sizeof(record));
    if (leat_frame_type(&record) != LEAT_FRAME_RECORD)
        return LEAT_EINVAL;
    if (!(record.type_flags & LEAT_FRAME_FLAG_TRANSACTION))
        return 0;
    if (record.sequence >= reader->begin.position ||
        leat_segment_room(&reader->shape, record.sequence) < sizeof(record))
        return LEAT_ECORRUPT;
    client_task_drop(&reader->task);
    reader->client->tasks.is_wanted = false;
    int rc = decide_copy(reader, record.sequence, &found);
    if (rc == LEAT_ENONODE && reader->client->tasks.is_wanted)
        return reader_in_task(reader, decide_fetch);
    if (rc != LEAT_OK)
        return rc == LEAT_EAGAIN ? LEAT_ENONODE : rc;
    *ret_info = (struct leat_txn_info){.first_offset = found.frame.offset,
                                       .record_count = found.decide.record_count,
                                       .log_count = found.decide.log_count};
    memcpy(ret_info->id, &found.decide.name, sizeof(ret_info->id));
    memcpy(ret_info->logs, found.logs, found.decide.log_count * sizeof(found.logs[0]));
    return 1;
}

void client_reader_observe(struct leat_reader *reader, client_frame_observer *observer,
                           void *context)
{
    reader->observer = observer;
    reader->observer_context = context;
}

/* ---- leat_txn_wait ---- */

/* The node replaces the last four bytes of a client's identity by its user. */
static bool is_own(const struct client_txn *txn, const struct leat_txn_info *info)
{
    struct leat_txn_name name;
    memcpy(&name, info->id, sizeof(name));
    return name.number == txn->name.number &&
           memcmp(&name.client, &txn->name.client, sizeof(name.client) - sizeof(uint32_t)) == 0;
}

static int part_search(struct leat_reader *reader, const struct client_txn *txn,
                       struct client_txn_part *part, uint64_t deadline_ns)
{
    for (;;) {
        struct leat_record record;
        struct leat_txn_info info = {0};
        uint64_t now_ns = client_now_ns();
        int rc = leat_reader_wait(reader, now_ns < deadline_ns ? deadline_ns - now_ns : 0, &record);
        if (rc == LEAT_OK)
            rc = leat_reader_txn(reader, &info);
        if (rc < 0)
            return rc;
        if (rc == 1 && is_own(txn, &info)) {
            part->offset = info.first_offset;
            return LEAT_OK;
        }
        part->offset = record.offset + 1;
    }
}

static int part_find(struct leat_client *client, struct client_txn_part *part, uint64_t deadline_ns)
{
    struct leat_reader *reader;
    uint32_t log_id = client->logs[part->place].log_id;
    int rc =
        leat_reader_open(client, log_id, LEAT_FROM_OFFSET, part->offset, CLIENT_READ_RAW, &reader);
    if (rc != LEAT_OK)
        return rc;
    rc = part_search(reader, client->txn, part, deadline_ns);
    leat_reader_close(reader);
    if (rc != LEAT_ETRIMMED)
        return rc;
    rc = leat_tail(client, log_id, LEAT_ACK_DURABLE, NULL, NULL);
    if (rc == LEAT_OK)
        part->offset = UINT64_MAX;
    return rc;
}

int leat_txn_wait(struct leat_client *client, uint64_t timeout_ns, struct leat_txn_part *parts,
                  unsigned max)
{
    struct client_txn *txn = client->txn;
    struct client_pace pace = {0};
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    if (client_check_wait(client) != LEAT_OK)
        return client_check_wait(client);
    if (!txn || txn->state != TXN_COMMITTED)
        return LEAT_EINVAL;
    for (unsigned i = 0; i < txn->count; i++) {
        struct client_txn_part *part = &txn->parts[i];
        while (part->record_count > 0 && !part->is_found) {
            int rc = part_find(client, part, deadline_ns);
            part->is_found = rc == LEAT_OK;
            if (rc == LEAT_OK)
                break;
            if (rc != LEAT_EAGAIN && rc != LEAT_ENONODE && rc != LEAT_EVERIFYING &&
                rc != LEAT_ENOLEADER && rc != LEAT_EDEADLINE)
                return rc;
            if (client_is_late(deadline_ns))
                return LEAT_EDEADLINE;
            client_pause(&pace);
            (void)leat_poll(client, NULL, 0); /* it attaches again */
        }
    }
    for (unsigned i = 0; i < txn->count && i < max; i++) {
        const struct client_txn_part *part = &txn->parts[i];
        parts[i] = (struct leat_txn_part){client->logs[part->place].log_id, part->record_count,
                                          part->record_count > 0 ? part->offset : UINT64_MAX};
    }
    return (int)txn->count;
}
