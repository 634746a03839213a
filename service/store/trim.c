/* SPDX-License-Identifier: Apache-2.0
 *
 * Trims what the snapshots make dispensable (SV6, SC6). See store.h.
 * Tests: tests/service_sim, tests/apps/service/test_service_snapshots.py.
 */
#include <inttypes.h>

#include "protocol/snapshots.h"
#include "store/store.h"

static int position_of(struct store *store, enum store_log log, enum leat_from from, uint64_t value,
                       uint64_t *ret_position)
{
    struct leat_reader *reader;
    struct leat_record record;
    int rc = store_seek(store, log, from, value, &reader, &record);
    leat_reader_close(reader);
    if (rc == LEAT_OK)
        *ret_position = record.position;
    return rc;
}

static int trim_pieces(struct store *store)
{
    struct leat_log_info info;
    uint64_t position;
    int rc = position_of(store, STORE_SNAP, LEAT_FROM_OFFSET,
                         store->control.snapshots[0].piece_offset, &position);
    if (rc == LEAT_OK)
        rc = leat_log_info(store->client, store->logs[STORE_SNAP], &info);
    if (rc != LEAT_OK || position < info.begin_position + info.segment_bytes)
        return rc;
    return leat_trim(store->socket, info.log, position | LEAT_TRIM_OWN, NULL, 0);
}

static int raise_floor(struct store *store, struct control *draft, void *context)
{
    const struct snapshot *limit = control_trim_limit(draft, store->control_time_ns);
    const struct progress *floor = context;
    if (!limit || limit->progress.offset < floor->offset)
        return LEAT_EAGAIN;
    draft->floor_offset = greater(draft->floor_offset, floor->offset);
    return LEAT_OK;
}

static int trim_commands(struct store *store, struct progress floor)
{
    const struct control *control = &store->control;
    struct leat_log_info info;
    uint64_t allowed, wanted = 0, now_ns = store->control_time_ns;
    int rc = position_of(store, STORE_IN, LEAT_FROM_OFFSET, floor.offset - 1, &allowed);
    if (rc == LEAT_OK)
        rc = leat_log_info(store->client, store->logs[STORE_IN], &info);
    if (rc == LEAT_OK && control->retention_ns != 0 && control->retention_ns < now_ns) {
        rc = position_of(store, STORE_IN, LEAT_FROM_TIME,
                         lesser(now_ns - control->retention_ns, floor.time_ns), &wanted);
        rc = rc == LEAT_ETRIMMED ? LEAT_OK : rc; /* no command is that old */
    }
    if (rc != LEAT_OK)
        return rc;
    if (control->retention_bytes != 0 && control->retention_bytes < info.commit_durable)
        wanted = greater(wanted, info.commit_durable - control->retention_bytes);
    uint64_t position = lesser(allowed, wanted);
    if (position < info.begin_position + info.segment_bytes)
        return LEAT_OK;
    rc = control_change(store, raise_floor, &floor);
    return rc == LEAT_OK ? leat_trim(store->socket, info.log, position | LEAT_TRIM_OWN, NULL, 0)
                         : rc;
}

int store_trim(struct store *store)
{
    const struct control *control = &store->control;
    if (control->halt.kind != FAULT_NONE || control->snapshot_count == 0)
        return LEAT_OK;
    int rc = trim_pieces(store);
    const struct snapshot *limit = control_trim_limit(control, store->control_time_ns);
    if (limit && (control->retention_bytes != 0 || control->retention_ns != 0))
        rc = trim_commands(store, limit->progress);
    return rc;
}

/* ---- by an operator (SC6) ---- */

/* Returns 1 if a process could start from the snapshot, as far as one can tell without a load. */
static int snapshot_holds(struct store *store, const struct snapshot *snapshot)
{
    uint64_t output_end;
    if (snapshot->suspicion != SUSPICION_NONE)
        return 0;
    int rc = store_end(store, STORE_OUT, &output_end);
    if (rc != LEAT_OK || snapshot->progress.output_offset > output_end)
        return rc;
    if ((rc = store_has_history(store, &snapshot->progress)) != 1)
        return rc == LEAT_ETRIMMED ? 0 : rc;
    rc = snapshot_download(store, snapshot, -1, (struct store_pulse){0});
    return rc == LEAT_ECORRUPT || rc == LEAT_ETRIMMED ? 0 : rc == LEAT_OK ? 1 : rc;
}

static int second_newest_whole(struct store *store, struct progress *ret_progress)
{
    const struct control *control = &store->control;
    unsigned whole = 0;
    for (uint64_t i = control->snapshot_count; i-- > 0;) {
        int rc = snapshot_holds(store, &control->snapshots[i]);
        if (rc < 0)
            return rc;
        if (rc == 1 && ++whole == 2) {
            *ret_progress = control->snapshots[i].progress;
            return LEAT_OK;
        }
    }
    return store_explain(store, LEAT_ETRIMMED,
                         "the log belongs to a service, whose commands are trimmed only below two "
                         "usable snapshots, and '%s' has %u: see 'leat service snapshot'",
                         store->name, whole);
}

static int record_floor(struct store *store, struct control *draft, void *offset)
{
    (void)store;
    draft->floor_offset = greater(draft->floor_offset, *(uint64_t *)offset);
    return LEAT_OK;
}

/* The floor is recorded after the trim, because only that makes room for the record. */
int step_trim(struct store *store, uint64_t position)
{
    struct leat_log_info info;
    struct progress floor = {0};
    uint64_t allowed = 0;
    int rc = control_load(store);
    if (rc == LEAT_OK && control_is_disputed(&store->control, store_now_ns(store)))
        return store_explain(
            store, LEAT_EDIFFERS,
            "nothing is trimmed while the processes of '%s' are halted or have differed, "
            "because a snapshot may be the cause: see 'leat service info'",
            store->name);
    if (rc == LEAT_OK)
        rc = second_newest_whole(store, &floor);
    if (rc == LEAT_OK)
        rc = position_of(store, STORE_IN, LEAT_FROM_OFFSET, floor.offset - 1, &allowed);
    if (rc == LEAT_OK)
        rc = leat_log_info(store->client, store->logs[STORE_IN], &info);
    if (rc == LEAT_OK)
        rc = leat_trim(store->socket, info.log, lesser(position, allowed) | LEAT_TRIM_OWN,
                       store->why, sizeof(store->why));
    if (rc != LEAT_OK)
        return rc;
    if (lesser(position, allowed) >= info.segment_bytes &&
        (rc = control_change(store, record_floor, &floor.offset)) != LEAT_OK)
        return store_explain(store, rc,
                             "the commands are trimmed, but %s.ctl could not record that: run the "
                             "command again when there is space",
                             store->name);
    if (position / info.segment_bytes <= allowed / info.segment_bytes)
        return LEAT_OK;
    return store_explain(store, LEAT_ETRIMMED,
                         "the commands are trimmed only up to offset %" PRIu64
                         ", where the second-newest usable snapshot begins",
                         floor.offset);
}
