/* SPDX-License-Identifier: Apache-2.0
 *
 * Between the roster of peers and a worker's logs: the logs follow peers that come and go, and the
 * roster learns whether log 0 has a leader. Worker's thread. Tests: tests/sim/.
 */
#include "logs.h"

static void log_forget_member(struct node_log *log, uint8_t member)
{
    log_send_forget(log, member);
    log->leading.tail_asked.pending[member] = log->leading.tail_asked.flying[member] = 0;
    leat_core_forget_member(&log->core, member);
}

void logs_follow_peers(struct log_table *logs)
{
    struct peer_table *peers = logs->peers;
    if ((peers->freed | peers->added) == 0)
        return;
    for (uint32_t i = 0; i < logs->count; i++) {
        struct node_log *log = logs->all[i];
        if (!log)
            continue;
        worker_wake(log);
        for (uint64_t left = peers->freed; left != 0;)
            log_forget_member(log, leat_member_take(&left));
        log_set_members(log);
    }
    peers->freed = peers->added = 0;
    logs->links_due_ns = 0;
}

bool logs_lack_leader(struct log_table *logs)
{
    struct node_log *log = worker_log(logs, 0);
    if (!log || log->core.role == LEAT_LEADER)
        return false;
    heartbeat_catch_up(log);
    return log->core.leader == LEAT_CORE_NOBODY ||
           logs->env->now_ns - log->core.leader_heard_ns > logs->env->config->election_max_ns;
}
