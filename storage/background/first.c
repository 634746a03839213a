/* SPDX-License-Identifier: Apache-2.0
 *
 * The first segments of sparse logs. A new topic's partitions all need theirs at the same moment,
 * and appends wait for them. So their files are created first, and then flushed side by side: the
 * file system and the disk serve concurrent flushes with one commit. Each file and each directory
 * still gets its own fsync (V4). Blocks. Tests: tests/system/clients/test_sparse.py, tests/sim/.
 */
#include <errno.h>
#include <pthread.h>
#include <unistd.h>

#include "../disk/files.h"
#include "../segments/segments.h"
#include "../segments/store.h"
#include "background.h"

#define GROUP_LOGS   LEAT_TABLE_SIZE(64u, 2u)
#define FLUSHERS     16u
#define FLUSHER_LOGS LEAT_TABLE_SIZE(4u, 1u) /* fewer are not worth a thread */

struct group {
    struct leat_storage *storage;
    unsigned count;
    _Atomic unsigned next; /* to be flushed */
    _Atomic bool has_fenced;
    struct log *logs[GROUP_LOGS];
    int errors[GROUP_LOGS];
};

static bool wants_first(const struct log *log)
{
    /* acquire: pairs with life_ask() and segment_want() */
    return atomic_load_explicit(&log->helper.task, memory_order_acquire) == TASK_NONE &&
           log->background.known && log->is_sparse && log->background.preparing_fd < 0 &&
           atomic_load_explicit(&log->helper.want_end, memory_order_acquire) > 0 &&
           atomic_load_explicit(&log->helper.want_begin, memory_order_relaxed) == 0 &&
           atomic_load_explicit(&log->helper.ready[0], memory_order_relaxed) == 0;
}

/* False: prepare.c deals with this file, and with the error. No descriptor stays open, because a
 * node's budget has none for most logs. */
static bool group_add(struct group *group, struct log *log)
{
    if (segment_size(group->storage, log, 0) >= 0)
        return false;
    int fd = segment_create(group->storage, log, 0);
    if (fd < 0)
        return false;
    bool is_reserved = segment_reserve_unwritten(group->storage, log, fd);
    close(fd);
    if (is_reserved)
        group->logs[group->count++] = log;
    else
        (void)segment_remove(group->storage, log, 0, false);
    return is_reserved;
}

static void group_add_others(struct group *group)
{
    struct leat_storage *storage = group->storage;
    for (uint32_t word = 0; word < LOG_WORDS; word++) {
        /* acquire: pairs with helper_look_at() */
        uint64_t bits = atomic_load_explicit(&storage->shared.work[word], memory_order_acquire);
        for (; bits != 0 && group->count < GROUP_LOGS; bits &= bits - 1) {
            struct log *log = &storage->logs[word * 64 + (uint32_t)__builtin_ctzll(bits)];
            if (log != group->logs[0] && wants_first(log) && !group_add(group, log))
                return;
        }
    }
}

static void *first_flush(void *context)
{
    struct group *group = context;
    for (unsigned i; (i = atomic_fetch_add(&group->next, 1)) < group->count;) {
        char directory[LEAT_PATH_BYTES];
        making_path(group->storage, group->logs[i], "log", directory);
        if (segment_flush(group->storage, group->logs[i], 0) != LEAT_OK ||
            leat_path_flush(directory) != LEAT_OK)
            group->errors[i] = errno;
        int error = group->errors[i];
        /* J7: it does not wait for the other flushes. EMFILE and ENFILE come from open(). */
        if (error != 0 && error != EMFILE && error != ENFILE &&
            !atomic_exchange(&group->has_fenced, true))
            helper_fence(group->storage, "a flush", error);
    }
    return NULL;
}

bool first_prepare(struct leat_storage *storage, struct log *log)
{
    struct group group = {.storage = storage};
    pthread_t threads[FLUSHERS - 1];
    unsigned started = 0;
    if (!wants_first(log) || leat_storage_is_full(storage) || !group_add(&group, log))
        return false;
    group_add_others(&group);
    while (started + 1 < min_u64(FLUSHERS, group.count / FLUSHER_LOGS) &&
           pthread_create(&threads[started], NULL, first_flush, &group) == 0)
        started++;
    (void)first_flush(&group);
    while (started > 0)
        pthread_join(threads[--started], NULL);
    for (unsigned i = 0; i < group.count; i++) {
        if (group.errors[i] == 0)
            helper_publish(storage, group.logs[i], 0);
    }
    return true;
}
