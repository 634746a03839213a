/* SPDX-License-Identifier: Apache-2.0
 *
 * What other threads ask the worker for: one command a pass and queue. Worker's thread.
 */
#include "commands.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "arena_history.h"
#include "base/assert.h"
#include "status.h"
#include "storage/sparse.h"
#include "topics.h"
#include "worker.h"

static int command_log_fd(struct node_command *command, struct node_log *log)
{
    /* a descriptor that can only read, of a file that only this uid can open (H2) */
    char path[64];
    snprintf(path, sizeof(path), "/proc/self/fd/%d", log->arena.descriptor);
    command->descriptor = open(path, O_RDONLY | O_CLOEXEC);
    if (command->descriptor < 0)
        return LEAT_ESYSTEM;
    unsigned verbs;
    int rc = log_user_verbs(log, command->user, &verbs);
    if (rc == LEAT_OK && !(verbs & LEAT_ACCESS_READ)) /* it has changed since it was judged */
        rc = LEAT_EAGAIN;
    if (rc != LEAT_OK) {
        close(command->descriptor);
        command->descriptor = -1;
        return rc;
    }
    revocation_note_reader(log, command);
    command->ret_offset = verbs;
    command->ret_position = LEAT_CONTROL_CHAINS;
    return rc;
}

static int command_segment_fd(struct node_worker *worker, struct node_command *command,
                              struct node_log *log)
{
    uint64_t base = leat_segment_base(&log->shape, command->position);
    if (command->node_id == LEAT_CONTROL_DOUBT)
        return leat_storage_doubt(worker->env.storage, log->index, base);
    int fd = leat_storage_segment_fd(worker->env.storage, log->index, base);
    if (fd == LEAT_EAGAIN && !command->user->operates) /* H4: that file will get later records */
        return log_answer_from_copy(log, command);
    if (fd == LEAT_EAGAIN)
        fd = leat_storage_active_fd(worker->env.storage, log->index, command->position,
                                    &command->ret_offset);
    if (fd < 0)
        return fd;
    command->descriptor = fd;
    command->ret_position = base;
    return LEAT_OK;
}

static int command_index_fd(struct node_worker *worker, struct node_command *command,
                            struct node_log *log)
{
    uint64_t base = leat_segment_base(&log->shape, command->position);
    int fd = leat_storage_index_fd(worker->env.storage, log->index, base);
    if (fd < 0)
        return fd;
    command->descriptor = fd;
    command->ret_position = base;
    return LEAT_OK;
}

static int command_amnesia(struct node_worker *worker, struct node_command *command,
                           struct node_log *log)
{
    if (!log->core.amnesiac)
        return command_explain(
            command, LEAT_EINVAL,
            "log %u is not amnesiac on this node: use a node whose 'leat status' shows it as "
            "amnesiac",
            log->id);
    struct leat_core_input input = {.kind = LEAT_INPUT_AMNESIA_ACCEPT,
                                    .now_ns = worker->env.now_ns};
    leat_core_step(&log->core, &input);
    logger_line(worker->env.out, LEAT_LOG_WARNING,
                "log %u: the operator accepted amnesia: replicated appends may be lost since "
                "position %lu",
                log->id, (unsigned long)log->core.commit_d);
    return command_explain(command, LEAT_OK,
                           "accepted: replicated appends may be lost since position %lu",
                           (unsigned long)log->core.commit_d);
}

static int command_damage(struct node_worker *worker, struct node_command *command,
                          struct node_log *log)
{
    const struct leat_core *core = &log->core;
    if (!core->damaged && !core->uncertain)
        return command_explain(
            command, LEAT_EINVAL,
            "log %u is neither damaged nor uncertain on this node: use a node that 'leat health' "
            "names",
            log->id);
    if (!core->damaged && leat_core_reachable_leader(core) != LEAT_CORE_NOBODY)
        return command_explain(command, LEAT_EINVAL,
                               "log %u has a leader, which ends this replica's uncertainty",
                               log->id);
    /* It may have lost CONFIG frames, and would then elect with voters that have long left. */
    const struct log_placement *placement = &log->group.placement;
    if (core->damaged && worker->peers.directory.feature_level != 0 &&
        log->group.config.version < placement->version)
        return command_explain(
            command, LEAT_EINVAL,
            "this replica of log %u lacks the log's newest membership: use another replica, "
            "or 'leat recover'",
            log->id);
    struct leat_core_input input = {.kind = LEAT_INPUT_DAMAGE_ACCEPT, .now_ns = worker->env.now_ns};
    leat_core_step(&log->core, &input);
    logger_line(worker->env.out, LEAT_LOG_WARNING,
                "log %u: the operator accepted damage: what this node had acknowledged from "
                "position %lu on may be lost",
                log->id, (unsigned long)core->durable_pos);
    return command_explain(
        command, LEAT_OK,
        "accepted: what this node had acknowledged from position %lu on may be lost",
        (unsigned long)core->durable_pos);
}

/* For the lifecycle thread: which logs shall exist. */
static int command_catalogue(struct node_worker *worker, struct node_command *command)
{
    if (!worker->catalogue.committed)
        return LEAT_EWORKER;
    catalogue_copy(command->catalogue, worker->catalogue.committed);
    if (command->forks)
        forks_copy(command->forks, worker->catalogue.forks);
    return LEAT_OK;
}

static int command_partitions(const struct node_worker *worker, struct node_command *command)
{
    const struct node_catalogue *catalogue = worker->catalogue.committed;
    const struct leat_label_row *label = catalogue_label(catalogue, command->log_id);
    if (!catalogue_find(catalogue, command->log_id))
        return LEAT_ENOLOG;
    command->ret_position = label && label->role == LEAT_LABEL_TOPIC ? label->index : 0;
    command->ret_offset = worker->catalogue.version; /* base/local/control_version.h */
    return LEAT_OK;
}

static int command_of_log(struct node_worker *worker, struct node_log *log,
                          struct node_command *command)
{
    if (!log || (log->group.leaves && command->user) || mirrors_await_history(worker, command))
        return mirrors_park(worker, command);
    if (log->core.diverged && command->kind != NODE_COMMAND_LOG_CONFIGURE)
        return LEAT_EDIVERGED;
    int rc = command_judge_access(log, command);
    if (rc != LEAT_OK)
        return rc;
    worker_wake(log);
    if (command->user)
        mirrors_mark_copying(log);
    if (command->user &&
        !(command->kind == NODE_COMMAND_TAIL && command->position == LEAT_CONTROL_TAIL_ANY))
        clients_use_log(log, command->rings);
    switch (command->kind) {
    case NODE_COMMAND_LOG:
        return command_log_fd(command, log);
    case NODE_COMMAND_SEGMENT:
        return log_answer_remote(log, command, &rc) ? rc : command_segment_fd(worker, command, log);
    case NODE_COMMAND_INDEX:
        return log_answer_remote(log, command, &rc) ? rc : command_index_fd(worker, command, log);
    case NODE_COMMAND_TRANSFER:
    case NODE_COMMAND_TRIM:
    case NODE_COMMAND_SESSION_CLOSE:
        return operate_begin(&worker->requests, log, command);
    case NODE_COMMAND_AMNESIA_ACCEPT:
        return command_amnesia(worker, command, log);
    case NODE_COMMAND_DAMAGE_ACCEPT:
        return command_damage(worker, command, log);
    case NODE_COMMAND_TAIL:
        return tail_begin(&worker->requests, log, command);
    case NODE_COMMAND_LOG_CONFIGURE:
        log_configure(log, command);
        log_place(log, command->placement);
        log_tell_history(log, command->history);
        if (log->stand_in.replica) {
            worker_wake(log->stand_in.replica);
            log_configure(log->stand_in.replica, command);
            log_place(log->stand_in.replica, command->placement);
            log_tell_history(log->stand_in.replica, command->history);
        }
        return LEAT_OK;
    default:
        return LEAT_EINVAL;
    }
}

static int command_run(struct node_worker *worker, struct node_command *command)
{
    struct node_log *log = worker_log(&worker->logs, command->log_id);
    if (peers_expulsion(&worker->peers) != LEAT_CONFLICT_NONE)
        expulsion_follow(worker);
    switch (command->kind) {
    case NODE_COMMAND_ATTACH:
        command->ret_offset = worker->env.config->session_ttl_ns;
        return worker->env.draining ? LEAT_ECLOSED
                                    : clients_attach(&worker->clients, command->rings);
    case NODE_COMMAND_DETACH:
        /* WK3: after the pass, this client can no longer be woken */
        doorbells_wake_clients(&worker->clients);
        return clients_detach(&worker->clients, command);
    case NODE_COMMAND_STATUS:
        node_status_fill(worker, command->status);
        if (command->status->asks_leaders && command->status->cursor == STATUS_CURSOR_END)
            return status_leaders_begin(worker, command);
        return LEAT_OK;
    case NODE_COMMAND_CATALOGUE:
        if (mirrors_await_catalogue(worker, command))
            return mirrors_park(worker, command);
        return command_catalogue(worker, command);
    case NODE_COMMAND_PARTITIONS:
        if (mirrors_await_catalogue(worker, command))
            return mirrors_park(worker, command);
        return command_partitions(worker, command);
    case NODE_COMMAND_CHANGE:
        return worker->env.is_expelled ? LEAT_EREMOVED : admin_begin(&worker->requests, command);
    case NODE_COMMAND_FETCH:
        return fetch_begin(&worker->logs, command);
    case NODE_COMMAND_CUT:
        return cuts_begin(&worker->cuts, command);
    case NODE_COMMAND_TIER:
        return tiering_command(log, command);
    case NODE_COMMAND_LOG_CREATE:
        return life_create(worker, command);
    case NODE_COMMAND_LOG_DELETE:
    case NODE_COMMAND_MIRROR_DELETE:
        return life_delete(worker, command);
    default:
        break;
    }
    if (command->user && worker->env.is_expelled) /* its copies no longer follow their logs */
        return LEAT_EREMOVED;
    return command_of_log(worker, log, command);
}

static unsigned commands_run_one(struct node_worker *worker, struct node_commands *commands)
{
    struct node_command *command = node_commands_pop(commands);
    if (!command)
        return 0;
    if (command->kind != NODE_COMMAND_CUT) /* which the workers share */
        command->descriptor = -1;
    command_end(command, command_run(worker, command));
    return 1;
}

unsigned commands_run(struct node_worker *worker)
{
    unsigned work = worker->env.waits[WAIT_COPY].first ? waits_tick(&worker->env, WAIT_COPY) : 0;
    if (work > 0 && worker->unparked) {
        command_end(worker->unparked, command_run(worker, worker->unparked));
        worker->unparked = NULL;
    }
    for (unsigned i = 0; i < NODE_COMMAND_QUEUES; i++)
        work += commands_run_one(worker, &worker->commands[i]);
    return work;
}
