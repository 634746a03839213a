/* SPDX-License-Identifier: Apache-2.0
 *
 * Chooses the state from which a process starts: the newest snapshot that loads and whose output is
 * in the log, or else the empty state. Tests: tests/apps/service/test_service_snapshots.py,
 * test_service_loss.py.
 */
#include <assert.h>
#include <inttypes.h>

#include "server/agent.h"

static bool is_usable(const struct agent *agent, const struct snapshot *snapshot)
{
    for (unsigned i = 0; i < CONTROL_SNAPSHOTS; i++) {
        if (agent->unusable[i] == snapshot->id)
            return false;
    }
    return agent->member.takes_snapshots;
}

static int give_base(struct agent *agent, struct snapshot base)
{
    struct store *store = &agent->store;
    int file = -1;
    if (base.id != 0)
        file = snapshot_download(store, &base, (struct store_pulse){agent_pulse, agent});
    if (file == LEAT_ECORRUPT || file == LEAT_ETRIMMED) {
        agent->unusable[agent->unusable_count++ % CONTROL_SNAPSHOTS] = base.id;
        fault_write(&agent->unreported, FAULT_RESTORE, base.progress.offset,
                    "the snapshot at offset %" PRIu64 " is incomplete or damaged",
                    base.progress.offset);
    }
    if (base.id != 0 && file < 0)
        return file;
    pthread_mutex_lock(&agent->lock);
    assert(agent->base_file < 0 && store->control.epoch == agent->epoch);
    agent->base_file = file;
    agent->amendments = store->control.amendments;
    pthread_mutex_unlock(&agent->lock);
    agent->base = base;
    agent->instructions.has_base = true;
    return LEAT_OK;
}

/* `needed_offset` is the output's end that the oldest usable snapshot needs, or 0. */
static int lack_base(struct agent *agent, uint64_t needed_offset)
{
    struct store *store = &agent->store;
    uint64_t newest_id = control_newest(&store->control).id;
    int rc = control_load(store);
    if (rc != LEAT_OK || control_newest(&store->control).id != newest_id)
        return rc; /* a trim may have overtaken the search */
    if (needed_offset != 0) {
        fault_of_lost_output(&agent->unreported, agent->instructions.output_end, needed_offset);
        return LEAT_OK;
    }
    fault_write(&agent->instructions.halt, FAULT_NONE, 0,
                "the first commands are trimmed, and the program can load no snapshot%s%s",
                store->control.trouble.kind != FAULT_NONE ? ": " : "", store->control.trouble.text);
    agent->instructions.error = LEAT_ETRIMMED;
    return LEAT_OK;
}

int agent_load(struct agent *agent)
{
    struct store *store = &agent->store;
    const struct control *control = &store->control;
    uint64_t needed_offset = 0;
    int rc = control_load(store);
    if (rc == LEAT_OK)
        rc = store_end(store, STORE_OUT, &agent->instructions.output_end);
    if (rc == LEAT_OK)
        rc = store_end(store, STORE_IN, &agent->instructions.command_end);
    if (rc != LEAT_OK || control->halt.kind != FAULT_NONE || control->epoch != agent->epoch)
        return rc;
    for (uint64_t i = control->snapshot_count + 1; i-- > 0;) {
        const struct snapshot base = i > 0 ? control->snapshots[i - 1] : (struct snapshot){0};
        if (i > 0 && !is_usable(agent, &base))
            continue;
        rc = store_has_history(store, &base.progress);
        if (rc == LEAT_ETRIMMED)
            break;
        if (rc == 0) /* SV9 */
            fault_write(&agent->unreported, FAULT_STALE_SNAPSHOT, base.progress.offset,
                        "the snapshot at offset %" PRIu64 " stems from commands that were lost",
                        base.progress.offset);
        if (rc <= 0)
            return rc;
        if (base.progress.output_offset <= agent->instructions.output_end)
            return give_base(agent, base);
        needed_offset = base.progress.output_offset;
    }
    return lack_base(agent, needed_offset);
}
