/* SPDX-License-Identifier: Apache-2.0 */
#include "restore.h"

#include "base/layout/records.h"
#include "check.h"
#include "client_private.h"
#include "draw.h"
#include "ledger.h"
#include "map.h"
#include "compressed.h"
#include "roster.h"

#define ORIGIN_MOST 3000u
#define TICK_NS     (2 * SIM_MS) /* records of one tick have one timestamp, and can share a frame */

static struct sim_map times; /* (number of an append): its timestamp */

bool restore_is_drawn(void)
{
    return draw.restore_ppm != 0 && world_chance(STREAM_CLIENTS, draw.restore_ppm);
}

bool restore_awaits_origin(uint32_t log)
{
    return draw.restore_ppm != 0 && log % 2 == 0 && ledger.logs[log].record_count == 0 &&
           world.now_ns < draw.safety_ms * SIM_MS / 2;
}

uint64_t restore_origin(struct leat_client *client, uint32_t log)
{
    struct leat_result result;
    if (draw.restore_ppm == 0 || !roster.is_on || leat_in_flight(client) > 0 ||
        (!restore_awaits_origin(log) && !world_chance(STREAM_CLIENTS, 20000)))
        return 0;
    uint64_t offset = world_between(STREAM_CLIENTS, 1, ORIGIN_MOST);
    if (leat_restore_origin(client, log, offset, SIM_S, &result) == LEAT_OK &&
        result.offset != offset && result.offset != UINT64_MAX)
        world_fail("RESTORE", "log %u was to begin at offset %lu, and begins at %lu", log,
                   (unsigned long)offset, (unsigned long)result.offset);
    return result.sequence;
}

uint64_t restore_time(uint64_t number)
{
    return map_put(&times, (struct sim_map_key){.position = number},
                   world_realtime_ns() / TICK_NS * TICK_NS);
}

int restore_start(struct leat_client *client, uint32_t log, uint64_t number, uint64_t offset,
                  const void *payload, uint32_t bytes, uint64_t timeout_ns, uint64_t *ret_sequence)
{
    struct client_wish wish = wish_of_one(LEAT_ACK_DURABLE, timeout_ns, number);
    wish.kind = LEAT_RING_RESTORED;
    wish.offset = offset;
    wish.condition = restore_time(number);
    return client_start(client, log, payload, bytes, &wish, ret_sequence);
}

static bool time_of(const struct leat_part *record, uint64_t *ret_time_ns)
{
    struct sim_map_key key = {.position =
                                  ledger_record_number(record->bytes, record->length_bytes)};
    if (key.position != LEDGER_NOWHERE && !ledger.appends[key.position].of_txn)
        key.position -= ledger.appends[key.position].record;
    return draw.restore_ppm != 0 && map_get(&times, key, ret_time_ns);
}

bool restore_made(const struct leat_frame *frame)
{
    struct frame_values records;
    struct leat_part record;
    uint64_t time_ns;
    frame_values_begin(&records, frame);
    return frame_values_next(&records, &record) && time_of(&record, &time_ns);
}

static void records_look(uint32_t log, const struct leat_chain *before,
                         const struct leat_frame *frame)
{
    struct frame_values records;
    struct leat_part record;
    uint64_t time_ns;
    frame_values_begin(&records, frame);
    while (frame_values_next(&records, &record)) {
        if (!time_of(&record, &time_ns))
            continue;
        reached.restored++;
        if (frame->time_ns != (time_ns > before->last_time_ns ? time_ns : before->last_time_ns))
            world_fail("RESTORE", "the restored record at %lu of log %u has another timestamp",
                       (unsigned long)before->position, log);
    }
}

void restore_commit(uint32_t log, const struct leat_chain *before, const struct leat_frame *frame)
{
    if (leat_frame_type(frame) == LEAT_FRAME_RECORD)
        records_look(log, before, frame);
    if (leat_frame_type(frame) != LEAT_FRAME_ORIGIN)
        return;
    reached.origins++;
    if (before->next_offset != 0)
        world_fail("RESTORE", "log %u goes from offset %lu to %lu", log,
                   (unsigned long)before->next_offset, (unsigned long)frame->offset);
    ledger_origin(log, frame->offset);
}
