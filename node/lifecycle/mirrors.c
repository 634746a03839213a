/* SPDX-License-Identifier: Apache-2.0
 *
 * A client's command for a log that this node has no copy of. The command is parked while the
 * lifecycle thread creates a tail cache or a mirror, or the replica that was about to be created
 * anyway. Worker's thread. Tests: tests/system/changes/test_placement.py, tests/sim/.
 */
#include "base/assert.h"
#include "worker.h"

/* A log that some peer leads, by its heartbeats. */
static bool mirrors_hear_leader(struct node_worker *worker, uint32_t log_id)
{
    for (unsigned i = 0; i < worker->peers.count; i++) {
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
    return command_explain(command, LEAT_EACCESS,
                           "user %u may not use log %u, which belongs to user %u", user->uid,
                           command->log_id, access.parts[0].owner_uid);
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
static int catalogue_verdict(struct node_worker *worker, struct node_command *command, bool is_late)
{
    struct node_parked *parked = &worker->parked[command->wait.place];
    if (mirrors_await_catalogue(worker, command)) {
        if (!is_late)
            return NODE_COMMAND_LATER;
        return command_explain(
            command, reads_catalogue(command) ? LEAT_ENOLEADER : LEAT_EAGAIN,
            mirrors_await_history(worker, command)
                ? "node %u has not completed its forced recovery: start all survivors"
                : "node %u has not reached the leader of log 0 since its start: try again",
            worker->env.config->node_id);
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

static bool disk_holds_up_files(struct node_worker *worker)
{
    bool waits = worker->deletion != NULL;
    for (unsigned i = 0; i < NODE_LIFE_COMMANDS; i++)
        waits |= worker->creations[i] != NULL;
    return verdict_holds_up(&worker->env, &worker->files_since_ns, waits);
}

/* NODE_COMMAND_LATER: it stays parked. */
static int parked_verdict(struct node_wait *wait, int reason)
{
    struct node_worker *worker = wait->owner;
    struct node_command *command = wait->command;
    struct node_parked *parked = &worker->parked[wait->place];
    const struct node_log *log = worker_log(&worker->logs, command->log_id);
    bool is_late = reason != LEAT_OK;
    if (reason == LEAT_EREMOVED)
        return reason;
    int rc = parked->awaits_catalogue ? catalogue_verdict(worker, command, is_late) : LEAT_OK;
    if (parked->awaits_catalogue) /* still */
        return rc;
    if (log && log->group.leaves && command->rings &&
        (log->group.users[command->rings->connection / 64] >> command->rings->connection % 64 & 1))
        return LEAT_EAGAIN; /* its connection ends only after this answer */
    if (log && !log->group.leaves)
        return is_late || mirror_is_ready(log) ? LEAT_OK : NODE_COMMAND_LATER;
    if (atomic_load_explicit(&parked->refused_log, memory_order_relaxed) == command->log_id)
        return command_explain(
            command, LEAT_EBUDGET,
            "node %u has no replica of log %u, and no room in memory.budget or among a worker's "
            "logs for a mirror: use a node that has a replica",
            worker->env.config->node_id, command->log_id);
    if (mirrors_judge(worker, command) == LEAT_ENOLOG)
        return LEAT_ENOLOG;
    atomic_store_explicit(&parked->is_held_up, disk_holds_up_files(worker), memory_order_relaxed);
    if (!log && atomic_load_explicit(&parked->led_log, memory_order_relaxed) == 0 &&
        mirrors_hear_leader(worker, command->log_id))
        atomic_store_explicit(&parked->led_log, command->log_id, memory_order_relaxed);
    if (is_late && (worker->env.disk.flags & LEAT_FITNESS_DISK_FULL) && !worker->peers.is_client &&
        worker->env.config->placement.mirrors == LEAT_MIRRORS_FULL)
        return command_explain(
            command, LEAT_ENOSPACE,
            "node %u has no replica of log %u, and its disk is too full for a mirror: use a "
            "node that has a replica",
            worker->env.config->node_id, command->log_id);
    if (!is_late)
        return NODE_COMMAND_LATER;
    return command_explain(command, LEAT_EAGAIN,
                           "this node is still creating its copy of log %u: try again",
                           command->log_id);
}

static int parked_step(struct node_wait *wait)
{
    return parked_verdict(wait, LEAT_OK);
}

static void parked_end(struct node_wait *wait, int result)
{
    struct node_worker *worker = wait->owner;
    atomic_store_explicit(&worker->parked[wait->place].wanted_log, 0, memory_order_relaxed);
    atomic_store_explicit(&worker->parked[wait->place].led_log, 0, memory_order_relaxed);
    if (result == LEAT_OK)
        worker->unparked = wait->command;
    else
        command_end(wait->command, result);
}

static const struct wait_row parked_row = {
    .kind = WAIT_COPY,
    .places = NODE_PARKED_MAX,
    .deadline_ns = 1500000000, /* libleat waits for two seconds */
    .ask = parked_step,
    .give_up = parked_verdict,
    .end = parked_end,
};

int mirrors_park(struct node_worker *worker, struct node_command *command)
{
    bool awaits = mirrors_await_catalogue(worker, command) || reads_catalogue(command);
    int rc = awaits ? LEAT_OK : mirrors_judge(worker, command);
    if (rc != LEAT_OK)
        return rc;
    if (command->kind == NODE_COMMAND_TAIL && command->position == LEAT_CONTROL_TAIL_ANY)
        return mirrors_hear_leader(worker, command->log_id) ? LEAT_OK : LEAT_ENOLEADER;
    if (command->kind == NODE_COMMAND_AMNESIA_ACCEPT || command->kind == NODE_COMMAND_DAMAGE_ACCEPT)
        return command_explain(command, LEAT_EINVAL, "this node has no replica of log %u",
                               command->log_id);
    if (wait_begin(&command->wait, &parked_row, &worker->env, worker, command) == LEAT_EAGAIN)
        return LEAT_EAGAIN;
    struct node_parked *room = &worker->parked[command->wait.place];
    LEAT_ASSERT(atomic_load(&room->wanted_log) == 0 && atomic_load(&room->led_log) == 0);
    room->awaits_catalogue = awaits;
    atomic_store_explicit(&room->refused_log, 0, memory_order_relaxed);
    atomic_store_explicit(&room->wanted_log, awaits ? 0 : command->log_id, memory_order_relaxed);
    return NODE_COMMAND_LATER;
}
