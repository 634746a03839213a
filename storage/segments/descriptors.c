/* SPDX-License-Identifier: Apache-2.0
 *
 * The descriptors with which a worker writes segments. Opening or closing a file takes as long as
 * ten appends, so the worker gives both to the background thread as tasks. It asks for a log's next
 * segment when the active one is half full. It makes the system call itself only if the descriptor
 * has not come in time, or half of the table waits for that thread. Tests:
 * tests/system/clients/test_spinning.py, tests/storage/, tests/sim/.
 */
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../state.h"
#include "segments.h"
#include "store.h"

/* ---- either thread, for an entry that is its own ---- */

static void entry_close(struct segment_fd *entry)
{
    if (entry->fd >= 0)
        close(entry->fd);
    entry->fd = -1;
}

/* False, with errno set. */
static bool entry_open(struct leat_storage *storage, struct segment_fd *entry)
{
    struct stat status;
    LEAT_ASSERT(entry->fd < 0);
    entry->fd = segment_open_for_write(storage, &storage->logs[entry->log_index], entry->base_pos);
    if (entry->fd < 0)
        return false;
    if (fstat(entry->fd, &status) != 0) {
        entry_close(entry);
        errno = ESTALE;
        return false;
    }
    entry->inode = status.st_ino;
    return true;
}

/* ---- the background thread ---- */

void segment_do_fd_tasks(struct leat_storage *storage)
{
    if (!atomic_exchange(&storage->shared.has_fd_tasks, false))
        return;
    for (unsigned i = 0; i < SEGMENT_FDS_MAX; i++) {
        struct segment_fd *entry = &storage->segment_fds[i];
        int task = atomic_load(&entry->task);
        if (task == SEGMENT_FD_NO_TASK)
            continue;
        entry_close(entry);
        /* After a failure the worker tries itself, and judges the error. */
        if (task == SEGMENT_FD_OPEN && entry_open(storage, entry) &&
            atomic_compare_exchange_strong(&entry->task, &task, SEGMENT_FD_NO_TASK))
            continue;
        entry_close(entry);
        atomic_store(&entry->task, SEGMENT_FD_NO_TASK);
    }
}

/* ---- the worker ---- */

/* The node's budget of descriptors counts on two for each log (node/config/open_files.c). */
static unsigned table_size(const struct leat_storage *storage)
{
    return (unsigned)min_u64(SEGMENT_FDS_MAX, 2 * (uint64_t)storage->log_count + 2);
}

static bool entry_has_task(const struct segment_fd *entry)
{
    return atomic_load(&entry->task) != SEGMENT_FD_NO_TASK;
}

static bool entry_is(const struct segment_fd *entry, uint32_t index, uint64_t base_pos)
{
    return entry->log_index == index && entry->base_pos == base_pos && !entry_has_task(entry) &&
           entry->fd >= 0;
}

/* False: too many tasks wait, as when no background thread runs yet. */
static bool table_takes_task(const struct leat_storage *storage)
{
    unsigned count = 0;
    for (unsigned i = 0; i < table_size(storage); i++)
        count += entry_has_task(&storage->segment_fds[i]);
    return count < table_size(storage) / 2;
}

static void entry_give(struct leat_storage *storage, struct segment_fd *entry,
                       enum segment_fd_task task)
{
    LEAT_ASSERT(entry->users == 0 && !entry_has_task(entry));
    atomic_store(&entry->task, task);
    atomic_store(&storage->shared.has_fd_tasks, true);
}

/* A free entry, or the least recently used that no request names. NULL: all are in use. */
static struct segment_fd *table_find_room(struct leat_storage *storage)
{
    struct segment_fd *oldest = NULL;
    for (unsigned i = 0; i < table_size(storage); i++) {
        struct segment_fd *entry = &storage->segment_fds[i];
        if (entry_has_task(entry))
            continue;
        if (entry->fd < 0)
            return entry;
        if (entry->users == 0 && (!oldest || entry->used_at < oldest->used_at))
            oldest = entry;
    }
    return oldest;
}

static struct segment_fd *table_find(struct leat_storage *storage, uint32_t index,
                                     uint64_t base_pos)
{
    struct segment_fd *entry = &storage->segment_fds[storage->logs[index].segments.hint];
    for (unsigned i = 0; i < table_size(storage) && !entry_is(entry, index, base_pos); i++)
        entry = &storage->segment_fds[i];
    return entry_is(entry, index, base_pos) ? entry : NULL;
}

static void entry_name(struct leat_storage *storage, struct segment_fd *entry, uint32_t index,
                       uint64_t base_pos)
{
    entry->log_index = index;
    entry->base_pos = base_pos;
    entry->was_used = false;
    entry->used_at = ++storage->segment_uses;
}

bool segment_close_range(struct leat_storage *storage, uint32_t index, uint64_t begin_pos,
                         uint64_t end_pos)
{
    bool is_in_use = false;
    for (unsigned i = 0; i < table_size(storage); i++) {
        struct segment_fd *entry = &storage->segment_fds[i];
        int task = SEGMENT_FD_OPEN;
        if (entry->log_index != index || entry->base_pos < begin_pos ||
            entry->base_pos >= end_pos ||
            atomic_compare_exchange_strong(&entry->task, &task, SEGMENT_FD_CLOSE) ||
            task != SEGMENT_FD_NO_TASK || entry->fd < 0)
            continue;
        if (entry->users > 0)
            is_in_use = true;
        else if (table_takes_task(storage))
            entry_give(storage, entry, SEGMENT_FD_CLOSE);
        else
            entry_close(entry);
    }
    return is_in_use;
}

__attribute__((noinline)) void segment_open_ahead(struct leat_storage *storage, uint32_t index,
                                                  uint64_t base_pos)
{
    struct log *log = &storage->logs[index];
    if (!segment_ready_below(log, base_pos + log->shape.segment_bytes))
        return;
    log->segments.opened_ahead_pos = base_pos;
    if (segment_close_range(storage, index, base_pos, base_pos + 1) || !table_takes_task(storage))
        return;
    struct segment_fd *entry = table_find_room(storage);
    if (!entry)
        return;
    entry_name(storage, entry, index, base_pos);
    entry_give(storage, entry, SEGMENT_FD_OPEN);
}

/* Which file it is, for the background thread's look at whether it still has its name. False:
 * another than it was when it was last opened. */
static bool entry_note_use(struct log_helper *helper, struct segment_fd *entry)
{
    entry->was_used = true;
    if (atomic_load_explicit(&helper->opened, memory_order_relaxed) == entry->base_pos + 1)
        return atomic_load_explicit(&helper->opened_inode, memory_order_relaxed) == entry->inode;
    /* in this order, because check_active() reads them the other way round */
    atomic_store(&helper->opened, 0);
    atomic_store(&helper->opened_inode, entry->inode);
    atomic_store(&helper->opened, entry->base_pos + 1);
    return true;
}

static struct segment_fd *table_open_now(struct leat_storage *storage, uint32_t index,
                                         uint64_t base_pos)
{
    if (base_pos != 0 &&
        storage->logs[index].segments.opened_ahead_pos >= base_pos) /* it may be on its way */
        (void)segment_close_range(storage, index, base_pos, base_pos + 1);
    struct segment_fd *entry = table_find_room(storage);
    if (!entry) {
        errno = EAGAIN;
        return NULL;
    }
    entry_close(entry);
    entry_name(storage, entry, index, base_pos);
    return entry_open(storage, entry) ? entry : NULL;
}

struct segment_fd *segment_for_write(struct leat_storage *storage, uint32_t index,
                                     uint64_t base_pos)
{
    struct log *log = &storage->logs[index];
    LEAT_ASSERT(base_pos % log->shape.segment_bytes == 0);
    struct segment_fd *entry = table_find(storage, index, base_pos);
    if (!entry)
        entry = table_open_now(storage, index, base_pos);
    if (!entry)
        return NULL;
    if (!entry->was_used && !entry_note_use(&log->helper, entry)) {
        errno = ESTALE;
        return NULL;
    }
    log->segments.hint = (unsigned)(entry - storage->segment_fds);
    entry->used_at = ++storage->segment_uses;
    return entry;
}

void segment_close_of(struct leat_storage *storage, uint32_t index)
{
    bool is_in_use = segment_close_range(storage, index, 0, UINT64_MAX);
    LEAT_ASSERT(!is_in_use);
    atomic_store(&storage->logs[index].helper.opened, 0);
}

void segment_close_all(struct leat_storage *storage)
{
    for (unsigned i = 0; i < SEGMENT_FDS_MAX; i++)
        entry_close(&storage->segment_fds[i]);
}
