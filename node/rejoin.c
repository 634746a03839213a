/* SPDX-License-Identifier: Apache-2.0
 *
 * See rejoin.h.
 */
#include "rejoin.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "storage/join.h"

#define REJOIN_PATH_BYTES (LEAT_CONFIG_TEXT_BYTES + 16u)
#define REJOIN_LINE_BYTES (LEAT_UUID_TEXT_BYTES + LEAT_JOIN_TOKEN_BYTES + 1u)

static void rejoin_withdraw(struct node_worker *worker)
{
    for (uint32_t i = 0; i < worker->logs.count; i++) {
        struct node_log *log = worker->logs.all[i];
        if (!log)
            continue;
        /* release: pairs with client_arena_refusal() */
        __atomic_fetch_or(&log->arena.header->flags, LEAT_ARENA_RESTORED, __ATOMIC_RELEASE);
        if (log->id == 0 && unlink(log->arena.path) == 0)
            (void)rmdir(dirname(log->arena.path)); /* it is named after the old disk */
    }
}

static const char *rejoin_path(const struct leat_config *config, const char *suffix,
                               char path[REJOIN_PATH_BYTES])
{
    (void)snprintf(path, REJOIN_PATH_BYTES, "%s/rejoin%s", config->data_dir, suffix);
    return path;
}

/* Writes `line`, if there is one, and flushes the file or directory. */
static bool flush(const char *path, const char *line)
{
    int descriptor = open(path, (line ? O_WRONLY | O_CREAT | O_TRUNC : O_RDONLY) | O_CLOEXEC, 0600);
    if (descriptor < 0)
        return false;
    bool is_done = (!line || pwrite(descriptor, line, strlen(line), 0) == (ssize_t)strlen(line)) &&
                   fsync(descriptor) == 0;
    return close(descriptor) == 0 && is_done;
}

static int fail(struct node_logger *out, int error, const char *path, const char *why)
{
    logger_line(out, LEAT_LOG_ERROR, "cannot rejoin after the forced recovery: %s: %s", path, why);
    return error;
}

static int rejoin_store(const struct leat_config *config, struct node_logger *out,
                        const struct leat_uuid *disk)
{
    char draft[REJOIN_PATH_BYTES], path[REJOIN_PATH_BYTES], line[REJOIN_LINE_BYTES];
    char id[LEAT_UUID_TEXT_BYTES], token[LEAT_JOIN_TOKEN_BYTES];
    struct leat_format_config founding;
    if (leat_join_read_founding(config->data_dir, &founding) != LEAT_OK)
        return fail(out, LEAT_ECORRUPT, config->data_dir, "log 0 is damaged: replace the node");
    leat_uuid_format(disk, id);
    leat_join_token_write(&founding, config->node_id, token);
    (void)snprintf(line, sizeof(line), "%s %s\n", id, token);
    if (!flush(rejoin_path(config, ".tmp", draft), line) ||
        rename(draft, rejoin_path(config, "", path)) != 0)
        return fail(out, LEAT_ESYSTEM, draft, strerror(errno));
    return LEAT_OK;
}

int rejoin_prepare(struct node_worker *worker)
{
    const struct leat_uuid *disk = &worker->peers.standing->next_disk;
    if (leat_uuid_is_zero(disk))
        return LEAT_OK;
    rejoin_withdraw(worker);
    return worker->env.number == 0 ? rejoin_store(worker->env.config, worker->env.out, disk)
                                   : LEAT_OK;
}

static int rejoin_read(const struct leat_config *config, struct node_logger *out, const char *path,
                       struct leat_uuid *ret_disk, struct leat_format_config *ret_format)
{
    char line[REJOIN_LINE_BYTES] = "", error[512];
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t length = descriptor < 0 ? -1 : pread(descriptor, line, sizeof(line) - 1, 0);
    if (descriptor >= 0)
        close(descriptor);
    if (length < 0)
        return fail(out, LEAT_ESYSTEM, path, strerror(errno));
    line[LEAT_UUID_TEXT_BYTES - 1] = 0;
    if (leat_uuid_parse(line, ret_disk) != LEAT_OK ||
        leat_join_token_read(line + LEAT_UUID_TEXT_BYTES, ret_format, error, sizeof(error)) !=
            LEAT_OK)
        return fail(out, LEAT_ECORRUPT, path, "it is damaged: replace the node");
    if (ret_format->node_id != config->node_id ||
        !leat_uuid_equal(&ret_format->cluster, &config->cluster))
        return fail(out, LEAT_ENODE, path, "it is another node's: check the configuration");
    return LEAT_OK;
}

int rejoin_finish(const struct leat_config *config, struct node_logger *out)
{
    char path[REJOIN_PATH_BYTES], error[512];
    struct leat_format_config format;
    struct leat_uuid disk;
    if (access(rejoin_path(config, "", path), F_OK) != 0)
        return LEAT_OK;
    int rc = rejoin_read(config, out, path, &disk, &format);
    if (rc != LEAT_OK)
        return rc;
    if (!flush(config->data_dir, NULL))
        return fail(out, LEAT_ESYSTEM, path, strerror(errno));
    format.directory = config->data_dir;
    format.worker_count = config->worker_count;
    format.journal_bytes = config->journal_bytes;
    format.joins = true;
    rc = leat_join_again(&format, &disk, error, sizeof(error));
    if (rc != LEAT_OK)
        return fail(out, rc, path, error);
    if (unlink(path) != 0 || !flush(config->data_dir, NULL))
        return fail(out, LEAT_ESYSTEM, path, strerror(errno));
    logger_line(out, LEAT_LOG_INFO, "formatted %s again, to rejoin after the forced recovery",
                config->data_dir);
    return LEAT_OK;
}
