/* SPDX-License-Identifier: Apache-2.0
 *
 * A node that was removed, banned or formatted by mistake stops serving (MB15). It leaves its
 * links, ends all that its clients wait for, and changes no log. The file `expelled` in the data
 * directory keeps it stopped after a restart.
 *
 * Tests: tests/system/changes/test_histories.py, tests/sim/.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "worker.h"

#define EXPULSION_PATH_BYTES (LEAT_CONFIG_TEXT_BYTES + 16u)

/* ---- the file ---- */

static const char *expulsion_path(const struct leat_config *config, char path[EXPULSION_PATH_BYTES])
{
    (void)snprintf(path, EXPULSION_PATH_BYTES, "%s/expelled", config->data_dir);
    return path;
}

void expulsion_load(struct node_worker *worker)
{
    char path[EXPULSION_PATH_BYTES], name[16] = "";
    expulsion_path(worker->env.config, path);
    if (worker->env.recovery_is_new) /* the operator has chosen this node's history after all */
        (void)unlink(path);
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0)
        return;
    (void)!pread(descriptor, name, sizeof(name) - 1, 0);
    close(descriptor);
    name[strcspn(name, "\n")] = 0;
    enum leat_conflict cause = LEAT_CONFLICT_NOT_JOINED;
    while (cause > LEAT_CONFLICT_REMOVED && strcmp(name, conflict_name(cause)) != 0)
        cause--;
    peers_expel(&worker->peers, cause);
}

static bool expulsion_write(const char *path, int flags, const char *line)
{
    int descriptor = open(path, flags | O_CLOEXEC, 0600);
    if (descriptor < 0)
        return false;
    bool is_written =
        (!line || pwrite(descriptor, line, strlen(line), 0) == (ssize_t)strlen(line)) &&
        fsync(descriptor) == 0;
    int reason = errno;
    close(descriptor);
    errno = reason;
    return is_written;
}

void expulsion_store(const struct leat_config *config, struct node_logger *out,
                     enum leat_conflict cause)
{
    char path[EXPULSION_PATH_BYTES], line[16];
    (void)snprintf(line, sizeof(line), "%s\n", conflict_name(cause));
    if (!expulsion_write(expulsion_path(config, path), O_WRONLY | O_CREAT, line) ||
        !expulsion_write(config->data_dir, O_RDONLY | O_DIRECTORY, NULL))
        logger_line(out, LEAT_LOG_WARNING,
                    "cannot write %s: %s; after a restart this node may serve until it hears the "
                    "cluster again",
                    path, strerror(errno));
}

/* ---- the worker ---- */

static bool expulsion_is_empty(const struct node_worker *worker)
{
    for (uint32_t i = 0; i < worker->logs.count; i++) {
        const struct node_log *log = worker->logs.all[i];
        if (log && (log->id > 1 || (log->id == 1 && log->chain.next_offset != 0)))
            return false;
    }
    return true;
}

static void expulsion_end_log(struct node_worker *worker, struct node_log *log)
{
    /* The leader may have taken what is in flight. */
    clients_end_log(&worker->clients, log, LEAT_ESTRANDED);
    if (!log->core.diverged) /* release: pairs with client_arena_refusal() */
        __atomic_fetch_or(&log->arena.header->flags, LEAT_ARENA_EXPELLED | LEAT_ARENA_DIVERGED,
                          __ATOMIC_RELEASE);
    log_wake_readers(log);
}

void expulsion_follow(struct node_worker *worker)
{
    struct peer_table *peers = &worker->peers;
    enum leat_conflict cause = peers_expulsion(peers);
    atomic_store(&peers->standing->is_empty[worker->env.number],
                 peers_is_alone(peers) && expulsion_is_empty(worker));
    if (cause == LEAT_CONFLICT_NONE || worker->env.is_expelled)
        return;
    worker->env.is_expelled = true;
    if (worker->env.number == 0)
        logger_line(worker->env.out,
                    cause == LEAT_CONFLICT_REMOVED ? LEAT_LOG_WARNING : LEAT_LOG_ERROR,
                    "node %u %s", worker->env.config->node_id, conflict_expulsion_text(cause));
    peers_leave(peers);
    logs_follow_peers(&worker->logs);
    for (uint32_t i = 0; i < worker->logs.count; i++) {
        if (worker->logs.all[i])
            expulsion_end_log(worker, worker->logs.all[i]);
    }
}
