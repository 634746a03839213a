/* SPDX-License-Identifier: Apache-2.0
 *
 * Asks the node for a cut, keeps its hold, and reads under it. See client/cut.h.
 */
#include "include/client/cut.h"

#include <stdlib.h>
#include <unistd.h>

#include "admin/logs_private.h"
#include "read/reader_private.h"
#include "topic/topic_private.h"

#define ATTEMPT_NS (20000 * CLIENT_MS) /* the node's own timeouts end it sooner */

static int cut_ask(const struct client_cut *cut, const struct leat_cut_request *request,
                   struct client_reply *ret_reply)
{
    const struct leat_control_cut packet = {client_request(LEAT_CONTROL_CUT, 0), *request};
    return client_logs_ask(cut->socket, &packet.head, NULL,
                           request->attempt != 0 ? ATTEMPT_NS : CLIENT_ATTACH_NS, ret_reply);
}

static void logs_free(struct client_cut *cut)
{
    for (uint32_t i = 0; i < cut->count; i++)
        free(cut->logs[i].votes);
    free(cut->logs);
    cut->logs = NULL;
    cut->count = 0;
}

struct cut_log *cut_find(const struct client_cut *cut, uint32_t log_id)
{
    uint32_t low = 0, high = cut->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (cut->logs[middle].row.log_id < log_id)
            low = middle + 1;
        else
            high = middle;
    }
    return low < cut->count && cut->logs[low].row.log_id == log_id ? &cut->logs[low] : NULL;
}

static int rows_read(struct client_cut *cut, const struct client_reply *reply)
{
    cut->logs = calloc(cut->catalogue->count, sizeof(*cut->logs));
    if (!cut->logs)
        return LEAT_ENOMEM;
    for (; cut->count < cut->catalogue->count; cut->count++)
        cut->logs[cut->count].row.log_id = cut->catalogue->entries[cut->count].log;
    for (uint64_t i = 0; i < reply->head.position; i++) {
        struct leat_cut_row row;
        if (pread(reply->descriptors[0], &row, sizeof(row), (off_t)(i * sizeof(row))) !=
            (ssize_t)sizeof(row))
            return LEAT_EPROTO;
        struct cut_log *log = cut_find(cut, row.log_id);
        if (log && log->has_row) /* BK5 confirms one leader at most */
            return LEAT_EPROTO;
        if (log)
            *log = (struct cut_log){.row = row, .has_row = true};
    }
    return LEAT_OK;
}

int cut_catalogue_end(const struct client_cut *cut, uint64_t *ret_position)
{
    struct client_reply reply;
    struct leat_control_request request = client_request(LEAT_CONTROL_TAIL, 0);
    request.node_id = LEAT_ACK_DURABLE;
    int rc = client_logs_ask(cut->socket, &request, NULL, CLIENT_TAIL_NS, &reply);
    if (rc != LEAT_OK)
        return rc == LEAT_EACCESS ? LEAT_EPERM : rc;
    client_reply_close(&reply);
    *ret_position = reply.head.position;
    return LEAT_OK;
}

int cut_take(struct client_cut *cut, uint32_t pause_ns)
{
    struct client_reply reply;
    struct leat_uuid random;
    uint64_t catalogue_pos = 0;
    logs_free(cut);
    int rc = leat_uuid_random(&random);
    if (rc == LEAT_OK)
        rc = cut_catalogue_end(cut, &catalogue_pos);
    if (rc == LEAT_OK) /* it includes log 0 up to there at least */
        rc = client_catalogue_read(cut->socket, cut->catalogue);
    if (rc != LEAT_OK)
        return rc;
    if (cut->backup_id == 0)
        memcpy(&cut->backup_id, random.bytes, sizeof(cut->backup_id));
    const struct leat_cut_request request = {cut->backup_id, ++cut->attempt, .pause_ns = pause_ns};
    rc = cut_ask(cut, &request, &reply);
    if (rc != LEAT_OK)
        return rc;
    rc = rows_read(cut, &reply);
    client_reply_close(&reply);
    /* BK3: the copy of the catalogue is that of the cut only if log 0 has not grown. */
    return rc != LEAT_OK || cut->logs[0].row.end_pos == catalogue_pos ? rc : LEAT_EAGAIN;
}

void cut_hold(const struct client_cut *cut, const struct leat_hold *hold)
{
    struct client_reply reply;
    if (cut->backup_id != 0 &&
        cut_ask(cut, &(struct leat_cut_request){.backup_id = cut->backup_id, .hold = *hold},
                &reply) == LEAT_OK)
        client_reply_close(&reply);
}

void cut_release(struct client_cut *cut)
{
    cut_hold(cut, &(struct leat_hold){0});
    cut->backup_id = 0;
    logs_free(cut);
}

/* ---- reading ---- */

int cut_reader_open(struct leat_client *client, uint32_t log, uint64_t first_pos,
                    enum leat_from from, uint64_t value, struct leat_reader **ret_reader)
{
    uint64_t deadline_ns = client_now_ns() + ATTEMPT_NS;
    int rc;
    do /* the node ends the connection when a log that it has used moves away */
        rc = reader_open_held(client, log, from, value, CLIENT_READ_RAW, READER_STORE_PATIENT,
                              &first_pos, ret_reader);
    while (rc != LEAT_EVERIFYING && topic_retries(client, rc, deadline_ns));
    return rc;
}

/* A reader that begins behind the log's end only maps the arena. */
int cut_await(const struct client_cut *cut, struct leat_client *client, const struct cut_log *log)
{
    struct leat_reader *reader = NULL;
    struct leat_record record;
    struct client_pace pace = {0};
    uint64_t reached_pos = 0, deadline_ns = client_deadline(client_now_ns(), cut->patience_ns);
    int rc = LEAT_EAGAIN;
    while (reader_is_for_later(rc) && !client_is_late(deadline_ns)) {
        rc = reader ? leat_reader_next(reader, &record)
                    : cut_reader_open(client, log->row.log_id, UINT64_MAX, LEAT_FROM_START, 0,
                                      &reader);
        if (reader && reader->arena && reader_commit(reader) > reached_pos) {
            reached_pos = reader_commit(reader);
            deadline_ns = client_deadline(client_now_ns(), cut->patience_ns);
        }
        if (reached_pos >= log->row.end_pos)
            break;
        rc = rc == LEAT_OK ? LEAT_EAGAIN : rc;
        client_pause(&pace);
        (void)leat_poll(client, NULL, 0); /* it attaches again */
    }
    leat_reader_close(reader);
    return reached_pos >= log->row.end_pos ? LEAT_OK : rc == LEAT_EAGAIN ? LEAT_EDEADLINE : rc;
}

/* The cut's last segment tells it. */
int cut_start_offset(const struct client_cut *cut, struct leat_client *client,
                     const struct cut_log *log, uint64_t *ret_offset)
{
    struct leat_log_info info;
    struct leat_reader *reader = NULL;
    struct leat_frame frame;
    uint64_t offset = 0, deadline_ns = client_deadline(client_now_ns(), cut->patience_ns);
    int rc;
    do
        rc = leat_log_info(client, log->row.log_id, &info);
    while (topic_retries(client, rc, deadline_ns));
    if (rc == LEAT_OK && (info.start_offset != 0 || info.commit_durable < log->row.end_pos))
        rc = cut_reader_open(client, log->row.log_id,
                             (log->row.end_pos - 1) & ~(info.segment_bytes - 1), LEAT_FROM_START, 0,
                             &reader);
    while (rc == LEAT_OK && reader &&
           !(reader->placed && reader->chain.position >= log->row.end_pos)) {
        rc = reader_map(reader);
        if (rc == LEAT_OK && !reader->placed)
            rc = reader_locate(reader);
        if (rc == LEAT_OK)
            rc = reader_step(reader, &frame);
        if (rc != LEAT_OK)
            rc = topic_retries(client, rc, deadline_ns) ? LEAT_OK : rc;
        else if (leat_frame_type(&frame) == LEAT_FRAME_BASE)
            offset = leat_base_parts(reader->buffer + LEAT_FRAME_HEADER_BYTES).start_offset;
        else if (leat_frame_type(&frame) == LEAT_FRAME_TRIM && frame.sequence > offset)
            offset = frame.sequence;
    }
    leat_reader_close(reader);
    if (rc == LEAT_OK)
        *ret_offset = offset;
    return rc == LEAT_ECHAIN ? LEAT_ECORRUPT : rc;
}

/* ---- reading bytes, for a standby ---- */

int cut_bytes_open(struct leat_client *client, uint32_t log, struct leat_log_shape *ret_shape,
                   struct leat_reader **ret_reader)
{
    struct leat_reader *reader = NULL;
    int rc = reader_open_held(client, log, LEAT_FROM_START, 0, CLIENT_READ_RAW,
                              READER_STORE_PATIENT, &(uint64_t){UINT64_MAX}, &reader);
    if (rc != LEAT_OK)
        return rc;
    *ret_shape = reader->shape;
    *ret_reader = reader;
    return LEAT_OK;
}

int cut_bytes_read(struct leat_reader *reader, uint64_t position, size_t length_bytes, void *to)
{
    int rc = reader_map(reader);
    if (rc == LEAT_OK)
        rc = reader_commit(reader) < position + length_bytes
                 ? LEAT_EAGAIN
                 : reader_copy(reader, position, length_bytes, to);
    /* Behind that end, the active segment's file may have a deposed leader's frames. */
    if (rc == LEAT_OK && reader->file_pos == position &&
        position + length_bytes > reader->segment_end)
        memset((char *)to + (reader->segment_end - position), 0,
               position + length_bytes - reader->segment_end);
    return reader_is_for_later(rc) ? LEAT_EAGAIN : rc;
}

void cut_bytes_doubt(struct leat_reader *reader)
{
    (void)reader_tell_damage(reader);
}
