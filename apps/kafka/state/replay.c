/* SPDX-License-Identifier: Apache-2.0
 *
 * Three passes: find the newest snapshot, collect it, and apply the commands after it (replay.h).
 */
#include "state/replay.h"

#include "state/service_records.h"

struct state_replay {
    int (*visit)(struct state_replay *replay, const struct leat_record *record);
    uint64_t first_offset;
    bool is_service;
    struct service_manifest manifest; /* its seals follow the replay */
    struct gateway_buffer snapshot;
    struct state *state;
};

static struct blob body_of(const struct leat_record *record)
{
    return (struct blob){(const uint8_t *)record->data + sizeof(struct service_head),
                         record->length - sizeof(struct service_head)};
}

static int visit_manifest(struct state_replay *replay, const struct leat_record *record)
{
    if (replay->first_offset > record->offset)
        replay->first_offset = record->offset;
    replay->is_service |= service_head_of(record).kind != 0;
    service_manifest_note(record, replay->first_offset, &replay->manifest);
    return LEAT_OK;
}

static int visit_chunk(struct state_replay *replay, const struct leat_record *record)
{
    const struct service_head head = service_head_of(record);
    if (head.kind == SERVICE_CHUNK && head.writer == replay->manifest.head.writer &&
        head.snapshot == replay->manifest.head.snapshot)
        buffer_put(&replay->snapshot, body_of(record).bytes, body_of(record).length);
    return LEAT_OK;
}

static int visit_command(struct state_replay *replay, const struct leat_record *record)
{
    const struct service_head head = service_head_of(record);
    struct service_manifest *known = &replay->manifest;
    struct outcome outcome;
    if (head.kind == SERVICE_SEAL)
        known->seals[known->seal_count++ % SERVICE_SEALS] = head.writer;
    bool counts =
        head.kind == SERVICE_COMMAND && known->seal_count - head.snapshot <= SERVICE_SEALS;
    for (uint64_t i = head.snapshot; counts && i < known->seal_count; i++)
        counts = known->seals[i % SERVICE_SEALS] != head.writer;
    return counts ? state_apply(replay->state, body_of(record), (int64_t)record->offset,
                                (int64_t)(record->time_ns / 1000000), &outcome)
                  : LEAT_OK;
}

int state_replay_take(struct state_replay *replay, const struct leat_record *record)
{
    return replay->visit(replay, record);
}

int state_replay(struct state *state, replay_pass *pass, void *context)
{
    struct state_replay replay = {
        .visit = visit_manifest, .first_offset = UINT64_MAX, .state = state};
    int rc = pass(context, LEAT_FROM_START, 0, &replay);
    if (rc != LEAT_OK || !replay.is_service)
        return rc == LEAT_OK ? LEAT_ENOTFOUND : rc;
    replay.visit = visit_chunk;
    if (replay.manifest.head.kind == 0)
        rc = replay.first_offset == 0 ? LEAT_OK : LEAT_ECORRUPT;
    else if ((rc = pass(context, LEAT_FROM_OFFSET, replay.manifest.offset, &replay)) == LEAT_OK)
        rc = state_load(state, (struct blob){replay.snapshot.bytes, replay.snapshot.length});
    gateway_buffer_release(&replay.snapshot);
    replay.visit = visit_command;
    return rc == LEAT_OK ? pass(context, LEAT_FROM_OFFSET, replay.manifest.offset, &replay) : rc;
}
