/* SPDX-License-Identifier: Apache-2.0
 *
 * A leader whose disk is far behind its followers', or is stuck or full while they commit, hands
 * leadership over (CM9). Where they cannot commit, an election would only wait too (ADR 0102).
 * Worker's thread. Tests: tests/node/test_slow_disk.c.
 */
#include "logs.h"

#define STUCK_NS_MIN    500000000u
#define STUCK_OUTRUN_NS 100000000u /* disks that stood together do not go on in the same moment */

/* Longer than any election takes, and than a slow disk's slowest writes. */
void slow_disk_look(struct log_table *logs)
{
    uint64_t oldest_ns = leat_storage_oldest_write_ns(logs->env->storage, logs->env->now_ns);
    logs->disk_stuck =
        oldest_ns > STUCK_NS_MIN && oldest_ns > 4 * logs->env->config->election_max_ns;
}

static bool log_best_has_space(const struct node_log *log)
{
    int best = log_best_follower(log);
    return best >= 0 && !peers_link(log->peers, log->peers->of_member[best], log->id)->no_space;
}

/* The others committed all that the log had when its write was found stuck or without space.
 * Less proves nothing: disks that are all full stop at different places within one segment. */
static bool log_is_stuck_alone(struct node_log *log)
{
    const struct leat_core *core = &log->core;
    uint64_t now_ns = log->env->now_ns;
    bool is_full = log->table->disk_full && core->role == LEAT_LEADER &&
                   leat_storage_lacks_space(log->env->storage, log->index);
    if (!(log->table->disk_stuck || is_full) || core->role != LEAT_LEADER ||
        core->memory_pos == core->durable_pos) {
        log->leading.stuck_pos = 0;
        return false;
    }
    if (log->leading.stuck_pos == 0) {
        log->leading.stuck_pos = core->memory_pos;
        log->leading.outrun_ns = 0;
    }
    if (core->commit_d < log->leading.stuck_pos)
        return false;
    if (log->leading.outrun_ns == 0)
        log->leading.outrun_ns = now_ns;
    return (is_full && log_best_has_space(log)) ||
           (log->table->disk_stuck && now_ns - log->leading.outrun_ns >= STUCK_OUTRUN_NS);
}

void slow_disk_watch(struct node_log *log)
{
    static _Thread_local struct logger_rate rate;
    const struct leat_core *core = &log->core;
    uint64_t behind_bytes = core->memory_pos - core->durable_pos;
    bool is_stuck = log_is_stuck_alone(log);
    if (core->role != LEAT_LEADER || (!is_stuck && behind_bytes <= log->arena.arena_bytes / 2))
        return;
    int best = log_best_follower(log);
    if (best < 0 || core->peers[best].durable_pos <= core->durable_pos)
        return;
    logger_limited(log->env->out, &rate, log->env->now_ns, LEAT_LOG_WARNING,
                   "log %u: this node's disk is %lu KiB behind: transferring leadership", log->id,
                   (unsigned long)(behind_bytes >> 10));
    log_transfer(log, best);
}
