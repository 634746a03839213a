/* SPDX-License-Identifier: Apache-2.0
 *
 * See removed.h.
 */
#include "removed.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/layout/base_frame.h"
#include "base/layout/frame.h"
#include "dataplane/port.h"

#define PATH_BYTES       (LEAT_CONFIG_TEXT_BYTES + 64u)
#define ARENAS_PER_CHECK 512u
#define LINE_BYTES       900u
#define FILES_MAX  (LEAT_WORKERS_MAX + LEAT_MEMBERS_MAX + 1) /* locks, memif sockets, identity */
#define ARENAS_MAX (2 * LEAT_LOGS_MAX) /* logs that are being deleted and their successors */

enum file_kind { FILE_ARENA, FILE_MEMIF, FILE_LOCK, FILE_IDENTITY };

enum file_state {
    FILE_PRESENT,
    FILE_MISSED,   /* by the last check */
    FILE_REPORTED, /* until it is back */
};

struct watched_file {
    char path[PATH_BYTES];
    uint64_t device, inode;
    enum file_kind kind;
    enum file_state state;
};

struct node_removed {
    const struct leat_config *config;
    removed_warn *warn;
    void *context;
    uint8_t identity[LEAT_BLOCK_BYTES]; /* the file's content */
    uint32_t file_count, arena_count;
    uint32_t turn;   /* which share of many arenas is checked, */
    bool has_missed; /* unless the last check missed one */
    struct watched_file files[FILES_MAX];
    struct watched_file *arenas[ARENAS_MAX];
};

__attribute__((format(printf, 2, 3))) static void removed_say(const struct node_removed *removed,
                                                              const char *format, ...)
{
    char line[LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    removed->warn(removed->context, line);
}

static void file_record(struct watched_file *file, const struct stat *status)
{
    file->device = status->st_dev;
    file->inode = status->st_ino;
    file->state = FILE_PRESENT;
}

/* Any identity file will do: the node does not hold it open, and the next start checks it. */
static bool file_is_gone(const struct watched_file *file)
{
    struct stat status;
    if (stat(file->path, &status) != 0)
        return errno == ENOENT || errno == ENOTDIR;
    return file->kind != FILE_IDENTITY &&
           (status.st_dev != file->device || status.st_ino != file->inode);
}

/* ---- arenas ---- */

void removed_watch_arena(struct node_removed *removed, const char *path, int descriptor)
{
    struct stat status;
    if (path[0] == 0 || removed->arena_count == ARENAS_MAX || fstat(descriptor, &status) != 0)
        return;
    struct watched_file *file = calloc(1, sizeof(*file));
    if (!file)
        return; /* the log works without being watched */
    (void)snprintf(file->path, sizeof(file->path), "%s", path);
    file->kind = FILE_ARENA;
    file_record(file, &status);
    removed->arenas[removed->arena_count++] = file;
}

void removed_forget_arena(struct node_removed *removed, const char *path)
{
    for (uint32_t i = 0; i < removed->arena_count; i++) {
        if (strcmp(removed->arenas[i]->path, path) != 0)
            continue;
        free(removed->arenas[i]);
        removed->arenas[i] = removed->arenas[--removed->arena_count];
        return;
    }
}

/* An arena cannot be given its name back: workers and clients map the unlinked file. */
static void arenas_check(struct node_removed *removed)
{
    const struct watched_file *first = NULL;
    uint32_t count = 0;
    bool confirmed = false;
    uint32_t turns = 1 + removed->arena_count / ARENAS_PER_CHECK;
    removed->turn++;
    for (uint32_t i = 0; i < removed->arena_count; i++) {
        struct watched_file *file = removed->arenas[i];
        if (file->state != FILE_MISSED && !removed->has_missed &&
            i % turns != removed->turn % turns)
            continue;
        if (!file_is_gone(file)) {
            file->state = FILE_PRESENT;
        } else if (file->state != FILE_REPORTED) {
            confirmed |= file->state == FILE_MISSED;
            file->state = FILE_MISSED;
            first = first ? first : file;
            count++;
        }
    }
    removed->has_missed = count > 0;
    if (!confirmed)
        return;
    for (uint32_t i = 0; i < removed->arena_count; i++) {
        if (removed->arenas[i]->state == FILE_MISSED)
            removed->arenas[i]->state = FILE_REPORTED;
    }
    removed_say(removed,
                "arena %s was removed (%u in all). The node keeps serving, but a crash or kill now "
                "loses its memory as a power cut does: appends acknowledged as replicated and not "
                "yet on disk are at risk. Restart the node with SIGTERM to create the arenas "
                "again. If systemd removed them at a logout, set RemoveIPC=no in logind.conf or "
                "run leatd as a system user",
                first->path, count);
}

/* ---- the identity ---- */

static bool identity_load(struct node_removed *removed, const char *path)
{
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0)
        return false;
    ssize_t bytes = pread(descriptor, removed->identity, sizeof(removed->identity), 0);
    close(descriptor);
    return bytes == (ssize_t)sizeof(removed->identity);
}

/* Returns 0 or an errno. */
static int identity_store(const struct node_removed *removed, const char *path)
{
    int descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (descriptor < 0)
        return errno;
    errno = ENOSPC; /* of a short write */
    bool written = pwrite(descriptor, removed->identity, sizeof(removed->identity), 0) ==
                   (ssize_t)sizeof(removed->identity);
    int reason = written && fsync(descriptor) == 0 ? 0 : errno;
    close(descriptor);
    if (reason != 0) {
        unlink(path);
        return reason;
    }
    int directory = open(removed->config->data_dir, O_RDONLY | O_CLOEXEC);
    if (directory < 0)
        return errno;
    reason = fsync(directory) == 0 ? 0 : errno;
    close(directory);
    return reason;
}

static void identity_restore(const struct node_removed *removed, struct watched_file *file)
{
    int reason = identity_store(removed, file->path);
    if (reason == 0)
        removed_say(removed,
                    "%s was removed and has been written again. The node cannot start without it: "
                    "keep cleanup jobs out of storage.data_dir",
                    file->path);
    else if (file->state != FILE_REPORTED)
        removed_say(removed,
                    "%s was removed and cannot be written again: %s. The node cannot start without "
                    "it: keep the node running and fix the cause; it retries every second",
                    file->path, strerror(reason));
    file->state = reason == 0 ? FILE_PRESENT : FILE_REPORTED;
}

/* ---- locks and memif sockets ---- */

/* A new lock file would not do: only the one in the disk ring stays locked until a killed node's
 * last write has ended (rule V3). */
static void file_report(const struct node_removed *removed, struct watched_file *file)
{
    if (file->state == FILE_REPORTED)
        return;
    file->state = FILE_REPORTED;
    if (file->kind == FILE_LOCK)
        removed_say(removed,
                    "lock file %s was removed or replaced. The data directory is no longer locked, "
                    "and the node does not start without the file. Stop the node, then create it "
                    "as an empty file of the node's user",
                    file->path);
    else
        removed_say(removed,
                    "memif socket %s was removed or replaced. A connected peer stays connected, "
                    "but cannot connect again after it restarts. Restart this node to create the "
                    "socket again",
                    file->path);
}

void removed_check(struct node_removed *removed)
{
    arenas_check(removed);
    for (uint32_t i = 0; i < removed->file_count; i++) {
        struct watched_file *file = &removed->files[i];
        if (!file_is_gone(file))
            file->state = FILE_PRESENT;
        else if (file->state == FILE_PRESENT)
            file->state = FILE_MISSED;
        else if (file->kind == FILE_IDENTITY)
            identity_restore(removed, file);
        else
            file_report(removed, file);
    }
}

/* ---- what is watched ---- */

__attribute__((format(printf, 3, 4))) static void
file_watch(struct node_removed *removed, enum file_kind kind, const char *format, ...)
{
    struct watched_file *file = &removed->files[removed->file_count];
    struct stat status;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(file->path, sizeof(file->path), format, arguments);
    va_end(arguments);
    if (stat(file->path, &status) != 0 ||
        (kind == FILE_IDENTITY && !identity_load(removed, file->path)))
        return;
    file->kind = kind;
    file_record(file, &status);
    removed->file_count++;
}

/* Of two nodes, the one with the lower id listens (dataplane/dpdk/port_memif.c). */
static void memif_watch(struct node_removed *removed)
{
    const struct leat_config *config = removed->config;
    for (uint32_t i = 0; i < config->node_count; i++) {
        const struct leat_config_node *peer = &config->nodes[i];
        uint32_t queues =
            peer->worker_count > config->worker_count ? peer->worker_count : config->worker_count;
        if (peer->id > config->node_id)
            file_watch(removed, FILE_MEMIF, LEAT_PORT_MEMIF_SOCKET, config->memif_dir,
                       config->node_id, peer->id, queues);
    }
}

struct node_removed *removed_new(const struct leat_config *config, removed_warn *warn,
                                 void *context)
{
    struct node_removed *removed = calloc(1, sizeof(*removed));
    if (!removed)
        return NULL;
    removed->config = config;
    removed->warn = warn;
    removed->context = context;
    if (config->data_dir[0] == 0)
        return removed;
    file_watch(removed, FILE_IDENTITY, "%s/identity", config->data_dir);
    file_watch(removed, FILE_LOCK, "%s/lock", config->data_dir);
    for (uint32_t worker = 1; worker < config->worker_count; worker++)
        file_watch(removed, FILE_LOCK, "%s/w%u/lock", config->data_dir, worker);
    if (config->net == LEAT_NET_MEMIF)
        memif_watch(removed);
    return removed;
}

void removed_free(struct node_removed *removed)
{
    for (uint32_t i = 0; removed && i < removed->arena_count; i++)
        free(removed->arenas[i]);
    free(removed);
}
