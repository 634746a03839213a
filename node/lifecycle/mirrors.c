/* SPDX-License-Identifier: Apache-2.0
 *
 * A client's command for a log that this node has no copy of. The command is parked while the
 * lifecycle thread creates a tail cache or a mirror, or the replica that was about to be created
 * anyway. Worker's thread. Tests: tests/system/changes/test_placement.py, tests/sim/.
 */
#include <stdio.h>

#include "worker.h"

#define PARKED_NS 1500000000u /* libleat waits for two seconds */

/* A log that some peer leads, by its heartbeats. The peer's release supports this feature level. */
static bool mirrors_hear_leader(struct node_worker *worker, uint32_t log_id, uint32_t level)
{
    for (unsigned i = 0; i < worker->peers.count; i++) {
        if (worker->peers.all[i].feature_level < level)
            continue;
        const struct node_link *link = peers_link(&worker->peers, i, log_id);
        for (uint32_t at = 0; link->known && link->set_is_held && at < link->set_count; at++) {
            if (link->set[at].log_id == log_id)
                return true;
        }
    }
    return false;
}

/* Only a user who may use the log makes this node copy it. Without a node table there are no
 * mirrors, but a client must still wait for a replica that is being created. */
static int mirrors_judge(struct node_worker *worker, struct node_command *command)
{
    const struct node_user *user = command->user;
    struct leat_grant_set access;
    uint64_t version = 0;
    bool is_known;
    if (!user)
        return LEAT_ENOLOG;
    if (access_read(worker->catalogue.access, command->log_id, &version, &access, &is_known) !=
        ACCESS_NEW)
        return LEAT_EAGAIN;
    if (!is_known)
        return LEAT_ENOLOG;
    if (user->operates ||
        leat_grant_set_verbs(&access, user->uid, user->groups, user->group_count) != 0)
        return LEAT_OK;
    snprintf(command->text, command->text_bytes,
             "user %u may not use log %u, which belongs to user %u", user->uid, command->log_id,
             access.parts[0].owner_uid);
    return LEAT_EACCESS;
}

static bool reads_catalogue(const struct node_command *command)
{
    return command->kind == NODE_COMMAND_CATALOGUE || command->kind == NODE_COMMAND_PARTITIONS;
}

bool mirrors_await_history(const struct node_worker *worker, const struct node_command *command)
{
    return worker->env.recovery && command->user && command->log_id != 0 &&
           !reads_catalogue(command) && !atomic_load(&worker->peers.standing->is_recovered);
}

bool mirrors_await_catalogue(const struct node_worker *worker, const struct node_command *command)
{
    if (!command->user || worker->env.is_expelled)
        return false;
    return mirrors_await_history(worker, command) ||
           (!atomic_load(&worker->peers.standing->is_current) &&
            peers_may_be_client(&worker->peers));
}

int mirrors_park(struct node_worker *worker, struct node_command *command)
{
    struct node_parked *room = NULL;
    uint32_t own = 0;
    bool awaits = mirrors_await_catalogue(worker, command) || reads_catalogue(command);
    int rc = awaits ? LEAT_OK : mirrors_judge(worker, command);
    if (rc != LEAT_OK)
        return rc;
    if (command->kind == NODE_COMMAND_TAIL && command->position == LEAT_CONTROL_TAIL_ANY)
        return mirrors_hear_leader(worker, command->log_id, 0) ? LEAT_OK : LEAT_ENOLEADER;
    if (command->kind == NODE_COMMAND_AMNESIA_ACCEPT ||
        command->kind == NODE_COMMAND_DAMAGE_ACCEPT) {
        snprintf(command->text, command->text_bytes, "this node has no replica of log %u",
                 command->log_id);
        return LEAT_EINVAL;
    }
    for (unsigned i = 0; i < NODE_PARKED_MAX; i++) {
        struct node_parked *parked = &worker->parking.places[i];
        own += parked->command && parked->command->uid == command->uid;
        room = parked->command ? room : parked;
    }
    if (!node_may_take_place(command->uid, own, NODE_PARKED_MAX - worker->parking.count))
        return LEAT_EAGAIN;
    room->command = command;
    room->awaits_catalogue = awaits;
    room->since_ns = worker->env.now_ns;
    atomic_store_explicit(&room->refused_log, 0, memory_order_relaxed);
    atomic_store_explicit(&room->wanted_log, awaits ? 0 : command->log_id, memory_order_relaxed);
    worker->parking.count++;
    return NODE_COMMAND_LATER;
}

/* A client that began at once would see an empty log. One that has waited long enough sees a
 * follower that lags. */
static bool mirror_is_ready(const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    return core->role == LEAT_LEADER ||
           (core->reconciled && !log->installing && core->leader_commit_d > 0 &&
            log->applied.position + core->config.window_bytes >= core->leader_commit_d &&
            core->commit_d > core->base_pos && log->applied.term != 0);
}

void mirrors_mark_copying(struct node_log *log)
{
    uint32_t *flags = &log->arena.header->flags;
    bool is_voter = !log_is_cache(log) && (log->core.voters.mask >> log->core.config.self & 1);
    if ((!is_voter && !mirror_is_ready(log)) || stand_in_is_behind(log))
        __atomic_fetch_or(flags, LEAT_ARENA_COPYING, __ATOMIC_RELEASE);
    else if (*flags & LEAT_ARENA_COPYING)
        __atomic_fetch_and(flags, ~(uint32_t)LEAT_ARENA_COPYING, __ATOMIC_RELEASE);
}

/* Once the catalogue is current, a log's command goes on to wait for the copy. */
static int catalogue_verdict(struct node_worker *worker, struct node_parked *parked, bool is_late)
{
    struct node_command *command = parked->command;
    if (mirrors_await_catalogue(worker, command)) {
        if (!is_late)
            return NODE_COMMAND_LATER;
        snprintf(command->text, command->text_bytes,
                 mirrors_await_history(worker, command)
                     ? "node %u has not completed its forced recovery: start all survivors"
                     : "node %u has not reached the leader of log 0 since its start: try again",
                 worker->env.config->node_id);
        return reads_catalogue(command) ? LEAT_ENOLEADER : LEAT_EAGAIN;
    }
    if (reads_catalogue(command))
        return LEAT_OK;
    int rc = mirrors_judge(worker, command);
    if (rc != LEAT_OK)
        return rc;
    parked->awaits_catalogue = false;
    atomic_store_explicit(&parked->wanted_log, command->log_id, memory_order_relaxed);
    return NODE_COMMAND_LATER;
}

/* NODE_COMMAND_LATER: it stays parked. */
static int parked_verdict(struct node_worker *worker, struct node_parked *parked)
{
    struct node_command *command = parked->command;
    const struct node_log *log = worker_log(&worker->logs, command->log_id);
    bool is_late = worker->env.now_ns - parked->since_ns > PARKED_NS || worker->env.draining;
    if (worker->env.is_expelled)
        return LEAT_EREMOVED;
    if (parked->awaits_catalogue)
        return catalogue_verdict(worker, parked, is_late);
    if (log && log->group.leaves && command->rings &&
        (log->group.users[command->rings->connection / 64] >> command->rings->connection % 64 & 1))
        return LEAT_EAGAIN; /* its connection ends only after this answer */
    /* A library of an earlier release gets the arena only when it is flat (LG8). */
    if (log && command->needs_flat && log->arena.header->fold.value != 0)
        return is_late ? LEAT_EAGAIN : NODE_COMMAND_LATER;
    if (log && !log->group.leaves)
        return is_late || mirror_is_ready(log) ? LEAT_OK : NODE_COMMAND_LATER;
    if (atomic_load_explicit(&parked->refused_log, memory_order_relaxed) == command->log_id) {
        snprintf(
            command->text, command->text_bytes,
            "node %u has no replica of log %u, and no room in memory.budget or among a worker's "
            "logs for a mirror: use a node that has a replica",
            worker->env.config->node_id, command->log_id);
        return LEAT_EBUDGET;
    }
    if (mirrors_judge(worker, command) == LEAT_ENOLOG)
        return LEAT_ENOLOG;
    if (!log && atomic_load_explicit(&parked->led_log, memory_order_relaxed) == 0 &&
        mirrors_hear_leader(worker, command->log_id, LEAT_FEATURE_LEVEL_STAND_INS))
        atomic_store_explicit(&parked->led_log, command->log_id, memory_order_relaxed);
    if (is_late && worker->logs.disk_full && !worker->peers.is_client &&
        worker->env.config->placement.mirrors == LEAT_MIRRORS_FULL) {
        snprintf(command->text, command->text_bytes,
                 "node %u has no replica of log %u, and its disk is too full for a mirror: use a "
                 "node that has a replica",
                 worker->env.config->node_id, command->log_id);
        return LEAT_ENOSPACE;
    }
    if (is_late)
        snprintf(command->text, command->text_bytes,
                 "this node is still creating its copy of log %u: try again", command->log_id);
    return is_late ? LEAT_EAGAIN : NODE_COMMAND_LATER;
}

struct node_command *mirrors_release(struct node_worker *worker, int *ret_error)
{
    for (unsigned i = 0; i < NODE_PARKED_MAX; i++) {
        struct node_parked *parked = &worker->parking.places[i];
        struct node_command *command = parked->command;
        if (!command || (*ret_error = parked_verdict(worker, parked)) == NODE_COMMAND_LATER)
            continue;
        parked->command = NULL;
        atomic_store_explicit(&parked->wanted_log, 0, memory_order_relaxed);
        atomic_store_explicit(&parked->led_log, 0, memory_order_relaxed);
        worker->parking.count--;
        return command;
    }
    return NULL;
}
