/* SPDX-License-Identifier: Apache-2.0
 *
 * A copy of the wrong kind makes way: a tail cache for a replica (TC1), or a mirror for a tail
 * cache. So does a replica for a cache that stands in (stand_in.h). Its clients are disconnected,
 * as by a restart. They attach again, wait in mirrors.c for the new copy, and submit their appends
 * again. Worker's thread. Tests: tests/system/storage/test_caches.py, tests/sim/.
 */
#include "worker.h"

static bool log_is_awaited(const struct node_log *log, enum wait_kind kind)
{
    bool is_awaited = false;
    WAITS_EACH (wait, log->env, kind)
        is_awaited |= wait->command->log_id == log->id;
    return is_awaited;
}

bool caches_vacate(struct node_worker *worker, struct node_log *log)
{
    const struct leat_core *core = &log->core;
    uint64_t any = 0;
    bool is_named = core->name != LEAT_NAME_MIRROR || core->name_wanted != LEAT_NAME_MIRROR;
    if ((is_named && !log->stand_in.is_wanted) || core->role != LEAT_FOLLOWER)
        return false;
    log->group.leaves = true;
    for (uint32_t i = 0; i < worker->clients.high; i++) {
        const struct node_client *client = &worker->clients.all[i];
        if (client->rings && client->logs[log->index].next_sequence != 0)
            clients_use_log(log, client->rings);
    }
    for (unsigned i = 0; i < NODE_CLIENTS_MAX / 64; i++) {
        any |= log->group.users[i];
        atomic_fetch_or(&worker->commands[NODE_QUEUE_CONTROL].dismissed[i], log->group.users[i]);
    }
    return any == 0 && !log_is_awaited(log, WAIT_TAIL) && !log_is_awaited(log, WAIT_OPERATION);
}
