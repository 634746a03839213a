/* SPDX-License-Identifier: Apache-2.0
 *
 * Chooses the state from which a process starts: the newest snapshot that loads and whose output is
 * in the log, or else the empty state. Tests: tests/apps/service/test_service_snapshots.py,
 * test_service_loss.py.
 */
#include <assert.h>
#include <inttypes.h>

#include "server/steward.h"

static bool is_usable(const struct steward *steward, const struct snapshot *snapshot)
{
    for (unsigned i = 0; i < CONTROL_SNAPSHOTS; i++) {
        if (steward->unusable[i] == snapshot->id)
            return false;
    }
    return steward->member.takes_snapshots;
}

static int give_base(struct steward *steward, struct snapshot base)
{
    struct store *store = &steward->store;
    int file = -1;
    if (base.id != 0)
        file = snapshot_download(store, &base, (struct store_pulse){steward_pulse, steward});
    if (file == LEAT_ECORRUPT || file == LEAT_ETRIMMED) {
        steward->unusable[steward->unusable_count++ % CONTROL_SNAPSHOTS] = base.id;
        fault_write(&steward->unsaid, FAULT_RESTORE, base.progress.offset,
                    "the snapshot at offset %" PRIu64 " is incomplete or damaged",
                    base.progress.offset);
    }
    if (base.id != 0 && file < 0)
        return file;
    pthread_mutex_lock(&steward->lock);
    assert(steward->base_file < 0 && store->control.epoch == steward->epoch);
    steward->base_file = file;
    steward->amendments = store->control.amendments;
    pthread_mutex_unlock(&steward->lock);
    steward->base = base;
    steward->orders.has_base = true;
    return LEAT_OK;
}

/* `needed_offset` is the output's end that the oldest usable snapshot needs, or 0. */
static int lack_base(struct steward *steward, uint64_t needed_offset)
{
    struct store *store = &steward->store;
    uint64_t newest_id = control_newest(&store->control).id;
    int rc = control_load(store);
    if (rc != LEAT_OK || control_newest(&store->control).id != newest_id)
        return rc; /* a trim may have overtaken the search */
    if (needed_offset != 0) {
        fault_of_lost_output(&steward->unsaid, steward->orders.output_end, needed_offset);
        return LEAT_OK;
    }
    fault_write(&steward->orders.halt, FAULT_NONE, 0,
                "the first commands are trimmed, and the program can load no snapshot%s%s",
                store->control.trouble.kind != FAULT_NONE ? ": " : "", store->control.trouble.text);
    steward->orders.error = LEAT_ETRIMMED;
    return LEAT_OK;
}

int steward_load(struct steward *steward)
{
    struct store *store = &steward->store;
    const struct control *control = &store->control;
    uint64_t needed_offset = 0;
    int rc = control_load(store);
    if (rc == LEAT_OK)
        rc = store_end(store, STORE_OUT, &steward->orders.output_end);
    if (rc == LEAT_OK)
        rc = store_end(store, STORE_IN, &steward->orders.command_end);
    if (rc != LEAT_OK || control->halt.kind != FAULT_NONE || control->epoch != steward->epoch)
        return rc;
    for (uint64_t i = control->snapshot_count + 1; i-- > 0;) {
        const struct snapshot base = i > 0 ? control->snapshots[i - 1] : (struct snapshot){0};
        if (i > 0 && !is_usable(steward, &base))
            continue;
        rc = store_has_history(store, &base.progress);
        if (rc == LEAT_ETRIMMED)
            break;
        if (rc == 0) /* SV9 */
            fault_write(&steward->unsaid, FAULT_STALE_SNAPSHOT, base.progress.offset,
                        "the snapshot at offset %" PRIu64 " stems from commands that were lost",
                        base.progress.offset);
        if (rc <= 0)
            return rc;
        if (base.progress.output_offset <= steward->orders.output_end)
            return give_base(steward, base);
        needed_offset = base.progress.output_offset;
    }
    return lack_base(steward, needed_offset);
}
