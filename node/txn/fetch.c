/* SPDX-License-Identifier: Apache-2.0
 *
 * A row holds only the position of its PREPARE frame. The frame lies in the arena, unless the row
 * has stood for long or the node has restarted. Then it is read from its segment, which no trim has
 * passed (TX10). A worker holds one such frame at a time. See txn.h.
 */
#include <string.h>

#include "base/assert.h"
#include "txn.h"

#define FETCH_READ_BYTES (512u << 10)
#define FETCH_KEEP_NS    5000000u  /* for the step that asked for the frame */
#define FETCH_CLAIM_NS   50000000u /* a claim that is not renewed lapses */
#define FETCH_RETRY_NS   20000000u /* after a failure */

static uint64_t block_below(uint64_t position)
{
    return position & ~(uint64_t)(LEAT_BLOCK_BYTES - 1);
}

static uint64_t row_end(const struct leat_part_row *row)
{
    return row->position + row->length_bytes;
}

static struct leat_frame *fetch_frame(const struct txn_fetch *fetch)
{
    return (void *)(fetch->buffer + fetch->row.position % LEAT_BLOCK_BYTES);
}

const struct leat_frame *part_in_arena(const struct node_log *log, const struct leat_part_row *row)
{
    return row->position >= node_arena_low(&log->arena) ? log_frame(log, row->position) : NULL;
}

/* Before its records may come a PAD frame as long as they are, and a BASE frame. A record takes
 * at most seven times as much of the log as of its part. */
static bool survives_sealing(const struct node_log *log, const struct leat_part_row *row)
{
    uint64_t records_bytes = 7ull * row->length_bytes;
    if (records_bytes > log->shape.entry_bytes_max)
        records_bytes = log->shape.entry_bytes_max;
    return log->chain.position + 2 * records_bytes + LEAT_BASE_PAYLOAD_BYTES_MAX +
               LEAT_BLOCK_BYTES <=
           row->position + log->arena.arena_bytes;
}

static void fetch_read(struct txn_fetch *fetch, struct node_log *log)
{
    uint64_t bytes = block_below(row_end(&fetch->row) + LEAT_BLOCK_BYTES - 1) - fetch->read_pos;
    uint8_t *to = fetch->buffer + (fetch->read_pos - block_below(fetch->row.position));
    LEAT_ASSERT(!fetch->reading && !fetch->is_whole && fetch->read_pos < row_end(&fetch->row));
    if (leat_storage_read(log->env->storage, log->index, fetch->read_pos,
                          bytes < FETCH_READ_BYTES ? (uint32_t)bytes : FETCH_READ_BYTES, to,
                          fetch) == LEAT_OK)
        fetch->reading = log;
}

/* A commit that finds the buffer busy with notes claims the next turn. */
static bool fetch_take_turn(struct txn_fetch *fetch, uint64_t now_ns, enum fetch_purpose purpose)
{
    if (fetch->reading || now_ns < fetch->kept_until_ns) {
        if (purpose == FETCH_FOR_COMMIT && fetch->purpose == FETCH_FOR_NOTES)
            fetch->claimed_until_ns = now_ns + FETCH_CLAIM_NS;
        return false;
    }
    if (purpose == FETCH_FOR_NOTES && now_ns < fetch->claimed_until_ns)
        return false;
    fetch->purpose = purpose;
    fetch->claimed_until_ns = 0;
    return true;
}

const struct leat_frame *part_fetch(struct txn_table *txns, struct node_log *log,
                                    const struct leat_part_row *row, enum fetch_purpose purpose)
{
    struct txn_fetch *fetch = &txns->fetch;
    const struct leat_frame *frame = part_in_arena(log, row);
    if (frame && survives_sealing(log, row))
        return frame;
    if (fetch->is_whole && fetch->log_id == log->id && fetch->row.position == row->position &&
        leat_txn_name_equal(&fetch->row.name, &row->name)) {
        if (purpose == fetch->purpose) /* else the next row's notes would evict a commit's frame */
            fetch->kept_until_ns = 0;
        return fetch_frame(fetch);
    }
    if (!fetch_take_turn(fetch, log->env->now_ns, purpose))
        return NULL;
    fetch->log_id = log->id;
    fetch->row = *row;
    fetch->read_pos = block_below(row->position);
    fetch->is_whole = frame != NULL;
    if (frame)
        return memcpy(fetch_frame(fetch), frame, row->length_bytes);
    log->counters.part_reads++;
    fetch_read(fetch, log);
    return NULL;
}

/* The CRC covers the position. A frame from before a cut has another name, or the same bytes. */
static bool fetch_holds(const struct txn_fetch *fetch, const struct node_log *log)
{
    const struct leat_frame *frame = fetch_frame(fetch);
    const struct leat_part_head *head = (const void *)(frame + 1);
    return frame->length_bytes == fetch->row.length_bytes &&
           leat_frame_type(frame) == LEAT_FRAME_PREPARE &&
           leat_frame_crc(&log->shape, fetch->row.position, frame, head) == frame->crc &&
           leat_txn_name_equal(&head->name, &fetch->row.name) && head->error == LEAT_OK &&
           leat_part_is_sane(head, frame->length_bytes - LEAT_FRAME_HEADER_BYTES);
}

void part_read_done(struct txn_table *txns, int64_t result)
{
    static _Thread_local struct logger_rate rate;
    struct txn_fetch *fetch = &txns->fetch;
    struct node_log *log = fetch->reading;
    LEAT_ASSERT(log && !fetch->is_whole);
    fetch->reading = NULL;
    if (txns->logs->all[log->index] != log)
        return;
    if (result >= (int64_t)LEAT_BLOCK_BYTES) {
        fetch->read_pos += block_below((uint64_t)result);
        if (fetch->read_pos < row_end(&fetch->row)) {
            fetch_read(fetch, log);
            return;
        }
        fetch->is_whole = fetch_holds(fetch, log);
    }
    fetch->kept_until_ns = log->env->now_ns + (fetch->is_whole ? FETCH_KEEP_NS : FETCH_RETRY_NS);
    if (fetch->is_whole || row_end(&fetch->row) > node_arena_low(&log->arena))
        return; /* in the latter case the frame's end may not be in its segment yet */
    leat_storage_suspect(log->env->storage, log->index, fetch->row.position);
    logger_limited(log->env->out, &rate, log->env->now_ns, LEAT_LOG_WARNING,
                   "log %u: a transaction waits, because its part at position %lu cannot be read",
                   log->id, (unsigned long)fetch->row.position);
}
