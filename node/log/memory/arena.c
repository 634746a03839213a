/* SPDX-License-Identifier: Apache-2.0
 *
 * The arena's file (rules W4, H2): tmpfs, 0600 in a directory 0700, the node's uid. It survives
 * the death of every process; losing it is memory loss. Worker's thread.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "arena_history.h"
#include "base/assert.h"
#include "base/layout/fork.h"
#include "base/system/descriptors.h"
#include "base/system/pages.h"
#include "directories.h"
#include "locality.h"
#include "log.h"
#include "open_files.h"

#define SPARSE_HUGE_BYTES (8 << 20) /* a smaller sparse arena gets no huge pages */

/* False: errno says why. */
static bool arena_directory(const char *directory, const struct leat_uuid *node, char *path,
                            size_t path_bytes)
{
    char text[LEAT_UUID_TEXT_BYTES];
    leat_uuid_format(node, text);
    if (!directory_make(directory, DIRECTORY_OF_NODE))
        return false;
    snprintf(path, path_bytes, "%s/%s", directory, text);
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return false;
    struct stat status;
    if (lstat(path, &status) != 0 || !S_ISDIR(status.st_mode) || status.st_uid != geteuid()) {
        errno = EPERM;
        return false;
    }
    return true;
}

/* Of the directory, or of the place where it will be made. */
static bool arena_file_system(const char *directory, struct statfs *ret_fs)
{
    char place[LEAT_CONFIG_TEXT_BYTES];
    snprintf(place, sizeof(place), "%s", directory);
    while (statfs(place, ret_fs) != 0) {
        char *end = strrchr(place, '/');
        if (errno != ENOENT || !end || end == place)
            return false;
        *end = '\0';
    }
    return true;
}

int node_arena_place(const char *directory, char *error, unsigned error_bytes)
{
    struct statfs fs;
    if (!arena_file_system(directory, &fs))
        return LEAT_OK; /* making it says why */
    if (fs.f_type == TMPFS_MAGIC || fs.f_type == RAMFS_MAGIC)
        return LEAT_OK;
    snprintf(error, error_bytes,
             "memory.arena_dir: %s is on %s; expected a directory on tmpfs, such as /dev/shm/leat",
             directory, fs.f_type == HUGETLBFS_MAGIC ? "hugetlbfs" : "a disk");
    return LEAT_ESYSTEM;
}

uint64_t node_arena_budget(const struct leat_config *config)
{
    struct statfs fs;
    uint64_t holds = 0;
    if (arena_file_system(config->arena_dir, &fs))
        holds = (uint64_t)fs.f_blocks * (uint64_t)fs.f_bsize; /* 0: a tmpfs without a limit */
    return holds != 0 && holds < config->arena_budget_bytes ? holds : config->arena_budget_bytes;
}

int node_arena_directory(const char *directory, const struct leat_uuid *node, char *path,
                         size_t path_bytes, char *error, unsigned error_bytes)
{
    int rc = node_arena_place(directory, error, error_bytes);
    if (rc != LEAT_OK || arena_directory(directory, node, path, path_bytes))
        return rc;
    snprintf(error, error_bytes,
             "memory.arena_dir: %s cannot be created, or is not a directory of this user: %s",
             directory, strerror(errno));
    return LEAT_ESYSTEM;
}

/* W4: same boot, log, generation and arena as the journal says, of the same shape. */
static bool arena_is_valid(const struct leat_arena_header *header,
                           const struct leat_storage_log_info *info, const struct leat_uuid *boot)
{
    return header->magic == LEAT_ARENA_MAGIC && leat_arena_version_is_known(header->version) &&
           header->log_id == info->log_id && header->generation == info->generation &&
           header->arena_bytes == info->arena_bytes &&
           header->segment_bytes == info->shape.segment_bytes &&
           leat_uuid_equal(&header->boot, boot) && leat_uuid_equal(&info->entry.boot, boot) &&
           leat_uuid_equal(&header->log, &info->log) &&
           leat_uuid_equal(&header->arena, &info->entry.arena);
}

void node_arena_reset(struct node_arena *arena, const struct leat_storage_log_info *info,
                      const struct leat_uuid *boot)
{
    struct leat_arena_header *header = arena->header;
    uint64_t instance = header->instance.value; /* who still maps the file shall see another life */
    bool may_fold = header->may_fold.value != 0;
    const struct leat_arena_readers readers = header->readers; /* they still have the file */
    memset(header, 0, sizeof(*header));
    header->readers = readers;
    header->may_fold.value = may_fold;
    header->instance.value = instance;
    header->version = LEAT_ARENA_VERSION;
    header->log_id = info->log_id;
    header->generation = info->generation;
    header->arena_bytes = info->arena_bytes;
    header->segment_bytes = info->shape.segment_bytes;
    header->entry_bytes_max = info->shape.entry_bytes_max;
    header->flags = info->accepts_replicated ? LEAT_ARENA_ACCEPTS_REPLICATED : 0;
    header->flags |= info->is_sparse ? LEAT_ARENA_SPARSE : 0;
    header->boot = *boot;
    header->log = info->log;
    int rc = leat_uuid_random(&header->arena);
    LEAT_ASSERT(rc == LEAT_OK);
    atomic_thread_fence(memory_order_release);
    header->magic = LEAT_ARENA_MAGIC;
}

/* A full tmpfs shall say so now, not as SIGBUS. Returns 0 or an errno. */
static int arena_reserve(int fd, const struct leat_storage_log_info *info)
{
    off_t bytes = (off_t)leat_arena_file_bytes(info->arena_bytes);
    off_t hints_at = (off_t)(LEAT_ARENA_HEADER_BYTES + info->arena_bytes);
    if (!info->is_sparse)
        return posix_fallocate(fd, 0, bytes);
    int rc = posix_fallocate(fd, 0, LEAT_ARENA_HEADER_BYTES); /* pages.c reserves the ring's */
    return rc != 0 ? rc : posix_fallocate(fd, hints_at, bytes - hints_at);
}

int node_arena_open(struct node_arena *arena, const char *directory, const struct leat_uuid *node,
                    const struct leat_storage_log_info *info, const struct leat_uuid *boot,
                    bool *ret_valid, char *error, unsigned error_bytes)
{
    char path[256];
    int rc = node_arena_directory(directory, node, path, sizeof(path), error, error_bytes);
    if (rc != LEAT_OK)
        return rc;
    snprintf(arena->path, sizeof(arena->path), "%s/log-%u.%s", path, info->log_id,
             arena->is_second ? "cache"
             : arena->is_copy ? "copy"
                              : "arena");
    if (arena->is_copy) /* of a replacement that was interrupted */
        unlink(arena->path);
    int fd = open(arena->path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    struct stat status;
    off_t bytes = (off_t)leat_arena_file_bytes(info->arena_bytes);
    if (fd < 0 || fstat(fd, &status) != 0)
        goto failed;
    bool was_whole = status.st_size == bytes;
    if (!was_whole && (ftruncate(fd, 0) != 0 || ftruncate(fd, bytes) != 0))
        goto failed;
    if (!was_whole && !info->is_sparse)
        leat_pages_make_huge(fd, (size_t)bytes);
    rc = arena_reserve(fd, info);
    if (rc != 0) {
        errno = rc;
        goto failed;
    }
    /* all of it now: a page that is first touched under load costs the worker a fault */
    void *map =
        mmap(info->is_sparse && bytes < SPARSE_HUGE_BYTES ? NULL : leat_pages_hint((size_t)bytes),
             (size_t)bytes, PROT_READ | PROT_WRITE,
             MAP_SHARED | (info->is_sparse ? 0 : MAP_POPULATE), fd, 0);
    if (map == MAP_FAILED)
        goto failed;
    locality_bind(map, (size_t)bytes);
    arena->header = map;
    arena->bytes = (uint8_t *)map + LEAT_ARENA_HEADER_BYTES;
    arena->hints = (uint64_t *)(void *)(arena->bytes + info->arena_bytes);
    arena->arena_bytes = info->arena_bytes;
    arena->ring_mask = info->arena_bytes - 1;
    if (status.st_size == 0)
        arena->header->may_fold.value = 1;
    arena->hinted_pos = UINT64_MAX;
    arena->descriptor = fd;
    *ret_valid = was_whole && arena_is_valid(arena->header, info, boot);
    return LEAT_OK;
failed:
    if (errno == EMFILE)
        snprintf(error, error_bytes,
                 "%s: the limit of %u open files (RLIMIT_NOFILE) is reached: %s", arena->path,
                 leat_descriptors_limit(), OPEN_FILES_REMEDY);
    else
        snprintf(error, error_bytes, "%s: %s: it needs %lu MiB%s", arena->path, strerror(errno),
                 (unsigned long)(bytes >> 20),
                 errno == ENOSPC ? " (free space there, or set memory.arena_dir to a larger tmpfs)"
                                 : "");
    if (fd >= 0)
        close(fd);
    return LEAT_ESYSTEM;
}

static void arena_name_by_descriptor(struct node_arena *arena)
{
    snprintf(arena->path, sizeof(arena->path), "/proc/self/fd/%d", arena->descriptor);
    arena->is_copy = false;
}

void node_arena_unlink(struct node_arena *arena)
{
    unlink(arena->path);
    arena_name_by_descriptor(arena);
}

static uint8_t *arena_ring(const struct node_arena *arena)
{
    return (uint8_t *)arena->header + LEAT_ARENA_HEADER_BYTES;
}

/* After a crash the path has either file. Both have the same bytes and positions. */
bool node_arena_exchange(struct node_arena *arena, struct node_arena *other)
{
    struct node_arena old = *arena;
    *other->header = *old.header;
    other->header->readers =
        (struct leat_arena_readers){.clients_crc = old.header->readers.clients_crc};
    memcpy(other->hints, old.hints, leat_arena_hint_count(old.arena_bytes) * sizeof(*old.hints));
    if (other->is_copy && rename(other->path, old.path) != 0)
        return false;
    arena->header = other->header;
    arena->bytes = arena_ring(other) + (old.bytes - arena_ring(&old));
    arena->hints = other->hints;
    arena->referable_bytes = other->referable_bytes;
    arena->descriptor = other->descriptor;
    if (!other->is_copy)
        arena_name_by_descriptor(arena);
    /* release: pairs with client_arena_is_replaced() */
    __atomic_fetch_or(&old.header->flags, LEAT_ARENA_REPLACED, __ATOMIC_RELEASE);
    arena_name_by_descriptor(&old);
    *other = old;
    return true;
}

void node_arena_fold(struct node_arena *arena, uint64_t base_pos)
{
    struct leat_arena_header *header = arena->header;
    LEAT_ASSERT(header->may_fold.value && header->fold.value == 0 &&
                header->horizon.value >= base_pos);
    __atomic_store_n(&header->version, LEAT_ARENA_VERSION_FOLDED, __ATOMIC_RELAXED);
    store_release(&header->fold, base_pos + 1);
    arena->bytes += base_pos % arena->arena_bytes;
    arena->ring_mask = header->segment_bytes - 1;
}

/* No source is overwritten, so a start can repeat this. */
void node_arena_unfold(struct node_arena *arena, uint64_t begin_pos, uint64_t end_pos)
{
    struct leat_arena_header *header = arena->header;
    LEAT_ASSERT(begin_pos % LEAT_BLOCK_BYTES == 0 && end_pos - begin_pos <= header->segment_bytes);
    arena->bytes = (uint8_t *)header + LEAT_ARENA_HEADER_BYTES;
    arena->ring_mask = arena->arena_bytes - 1;
    for (uint64_t position = begin_pos; position < end_pos; position += LEAT_BLOCK_BYTES) {
        uint64_t to = position & arena->ring_mask;
        uint64_t from = leat_arena_place(arena->arena_bytes, header->segment_bytes,
                                         header->fold.value, position);
        if (to != from)
            memcpy(arena->bytes + to, arena->bytes + from, LEAT_BLOCK_BYTES);
    }
    store_release(&header->fold, 0);
    __atomic_store_n(&header->version, LEAT_ARENA_VERSION, __ATOMIC_RELEASE);
    atomic_thread_fence(memory_order_release); /* pairs with the reader's acquire fence */
}

void node_arena_close(struct node_arena *arena)
{
    if (!arena->header)
        return;
    munmap(arena->header, leat_arena_file_bytes(arena->arena_bytes));
    close(arena->descriptor);
    arena->header = NULL;
}

void node_arena_leadership(struct node_arena *arena, uint32_t term, uint32_t leader_node,
                           enum leat_arena_role role)
{
    struct leat_arena_leadership *to = &arena->header->leadership;
    uint64_t counter = (to->counter + 1) & ~1ull; /* odd: a former life died in between */
    if (counter == to->counter && to->term == term && to->leader_node == leader_node &&
        to->role == (uint64_t)role)
        return;
    __atomic_store_n(&to->counter, counter + 1, __ATOMIC_RELAXED);
    atomic_thread_fence(memory_order_release); /* pairs with the reader's acquire fence */
    __atomic_store_n(&to->term, term, __ATOMIC_RELAXED);
    __atomic_store_n(&to->leader_node, leader_node, __ATOMIC_RELAXED);
    __atomic_store_n(&to->role, (uint64_t)role, __ATOMIC_RELAXED);
    __atomic_store_n(&to->counter, counter + 2, __ATOMIC_RELEASE); /* pairs with its acquire */
}

const struct leat_history history_pending = {.fork_offset = LEAT_FORK_UNKNOWN,
                                             .flags = LEAT_ARENA_HISTORY_PENDING};

void node_arena_history(struct node_arena *arena, uint64_t instance,
                        const struct leat_history *history)
{
    struct leat_arena_history *to = &arena->header->history;
    uint64_t counter = (to->counter + 1) & ~1ull; /* odd: an earlier incarnation died in between */
    __atomic_store_n(&to->counter, counter + 1, __ATOMIC_RELAXED);
    atomic_thread_fence(memory_order_release); /* pairs with client_arena_history() */
    __atomic_store_n(&to->instance, instance, __ATOMIC_RELAXED);
    __atomic_store_n(&to->history.id, history->id, __ATOMIC_RELAXED);
    __atomic_store_n(&to->history.previous, history->previous, __ATOMIC_RELAXED);
    __atomic_store_n(&to->history.fork_offset, history->fork_offset, __ATOMIC_RELAXED);
    __atomic_store_n(&to->history.flags, history->flags, __ATOMIC_RELAXED);
    __atomic_store_n(&to->counter, counter + 2, __ATOMIC_RELEASE); /* pairs with its acquire */
}

/* Before bytes below end_pos are laid: what they overwrite is no longer whole (H3). */
void node_arena_horizon(struct node_arena *arena, uint64_t end_pos)
{
    if (end_pos <= arena->arena_bytes)
        return;
    uint64_t horizon =
        (end_pos - arena->arena_bytes + LEAT_FRAME_ALIGN - 1) & ~(uint64_t)(LEAT_FRAME_ALIGN - 1);
    if (horizon <= arena->header->horizon.value)
        return;
    __atomic_store_n(&arena->header->horizon.value, horizon, __ATOMIC_RELAXED);
    atomic_thread_fence(memory_order_release); /* pairs with the reader's acquire fence */
}

static uint64_t *arena_hint(const struct node_arena *arena, uint64_t piece)
{
    return &arena->hints[piece & (leat_arena_hint_count(arena->arena_bytes) - 1)];
}

void node_arena_hint(struct node_arena *arena, uint64_t position)
{
    uint64_t piece = position / LEAT_ARENA_HINT_STEP_BYTES;
    if (arena->hinted_pos / LEAT_ARENA_HINT_STEP_BYTES == piece && arena->hinted_pos < position)
        return; /* known without a look at a line that is in no cache */
    arena->hinted_pos = position;
    uint64_t *hint = arena_hint(arena, piece);
    if (*hint / LEAT_ARENA_HINT_STEP_BYTES == piece && *hint < position)
        return;                                         /* not the piece's first */
    __atomic_store_n(hint, position, __ATOMIC_RELAXED); /* what it leads to proves itself */
}

void node_arena_unhint(struct node_arena *arena, uint64_t position, uint64_t end_pos)
{
    arena->hinted_pos = UINT64_MAX;
    uint64_t first = position / LEAT_ARENA_HINT_STEP_BYTES;
    for (uint64_t piece = first; piece <= end_pos / LEAT_ARENA_HINT_STEP_BYTES; piece++) {
        uint64_t *hint = arena_hint(arena, piece);
        if (*hint >= position)
            __atomic_store_n(hint, 0, __ATOMIC_RELAXED);
    }
}
