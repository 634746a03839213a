/* SPDX-License-Identifier: Apache-2.0
 *
 * A backup cannot stop the cluster. BK2: a full disk ends every hold. BK4: a pause ends by itself.
 */
#include "backups.h"
#include "check.h"
#include "draw.h"
#include "ledger.h"
#include "logs.h"

#define PROBES_MAX 3u /* rounds of probes, which measure a worker's time however it stalls */

/* For how long a value other than 0 has stayed the same. */
struct spell {
    uint64_t value, since_ns, probed_ns;
    unsigned probes;
};

static bool spell_is_long(struct spell *spell, const struct node_log *log, uint64_t value)
{
    if (value == 0 || value != spell->value)
        *spell = (struct spell){.value = value, .since_ns = world.now_ns};
    spell->probes += spell->probed_ns != log->peers->probe_due_ns;
    spell->probed_ns = log->peers->probe_due_ns;
    return spell->probes > PROBES_MAX && world.now_ns - spell->since_ns > SIM_S / 2;
}

void check_holds(unsigned node, const struct node_log *log)
{
    static struct spell held[SIM_HOSTS_MAX][LEDGER_LOGS_MAX],
        paused[SIM_HOSTS_MAX][LEDGER_LOGS_MAX];
    if (draw.backups == 0)
        return;
    const struct leat_core *core = &log->core;
    bool holds = log->table->holds.keeping[log->index / 64] >> log->index % 64 & 1;
    bool waits = core->role == LEAT_LEADER && core->commit_limit < core->memory_pos;
    reached.holds_kept += holds;
    if (spell_is_long(&held[node][log->id], log, holds && leat_storage_is_full(log->env->storage)))
        world_fail("BK2", "node %u holds trimmed files of log %u on a full disk", node + 1,
                   log->id);
    if (spell_is_long(&paused[node][log->id], log, waits ? core->commit_limit : 0))
        world_fail("BK4", "node %u does not end the pause of log %u", node + 1, log->id);
}
