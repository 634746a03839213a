/* SPDX-License-Identifier: Apache-2.0
 *
 * The periodic check that the files are still the ones that were opened. A journal, vote file or
 * active segment that was truncated, deleted or replaced fences the node. A sealed segment that is
 * missing is reported as damage. Tests: test_space.c, test_missing.c.
 */
#include "background.h"
#include "../segments/segments.h"
#include "../segments/store.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define MISSING_CHECKS  64u /* files of one log in one periodic check */
#define CHECKS_PER_STEP 16u /* logs whose active segment is looked at, each CHECK_NS */

static void check_file(struct leat_storage *storage, int fd, const char *name, int64_t bytes,
                       const char *what)
{
    char path[LEAT_PATH_BYTES + 16];
    struct stat held, named;
    snprintf(path, sizeof(path), "%s/%s", storage->worker_path, name);
    if (fstat(fd, &held) != 0 || held.st_size != bytes || stat(path, &named) != 0 ||
        named.st_ino != held.st_ino || named.st_dev != held.st_dev)
        helper_fence(storage, what, ESTALE);
}

/* The lowest segment that is not sealed: bytes are being written there, if it was opened for it. */
static void check_active(struct leat_storage *storage, struct log *log)
{
    struct log_helper *helper = &log->helper;
    struct stat st = {0};
    uint64_t opened = atomic_load(&helper->opened);
    uint64_t inode = atomic_load(&helper->opened_inode);
    uint64_t base_pos = atomic_load_explicit(&helper->sealed_end, memory_order_acquire);
    uint64_t epoch = atomic_load_explicit(&helper->sealed_epoch, memory_order_acquire);
    uint64_t ready_end = atomic_load_explicit(&helper->want_begin, memory_order_acquire);
    bool there = segment_stat(storage, log, base_pos, &st) == 0 &&
                 st.st_size >= (int64_t)log->shape.segment_bytes;
    bool same = opened != base_pos + 1 || inode == (uint64_t)st.st_ino;
    if (ready_end <= base_pos || opened != atomic_load(&helper->opened) ||
        base_pos < atomic_load_explicit(&helper->sealed_begin, memory_order_acquire) ||
        base_pos != atomic_load_explicit(&helper->sealed_end, memory_order_acquire) ||
        epoch != atomic_load_explicit(&helper->sealed_epoch, memory_order_acquire))
        return;
    if (!there || !same)
        helper_fence(storage, "checking a segment (truncated, deleted or replaced)", ESTALE);
}

/* Checks the log's next few files. */
static void missing_check(struct leat_storage *storage, uint32_t index)
{
    struct log *log = &storage->logs[index];
    struct log_helper *helper = &log->helper;
    /* The epoch first: the worker drops a report that an install has overtaken. */
    uint64_t epoch = atomic_load_explicit(&helper->sealed_epoch, memory_order_acquire);
    uint64_t end_pos = atomic_load_explicit(&helper->sealed_end, memory_order_acquire);
    uint64_t begin_pos = max_u64(atomic_load_explicit(&helper->sealed_begin, memory_order_relaxed),
                                 atomic_load_explicit(&helper->unlink_below, memory_order_acquire));
    if (log->background.checked_pos <= begin_pos || log->background.checked_pos > end_pos)
        log->background.checked_pos = end_pos;
    for (unsigned i = 0; i < MISSING_CHECKS && log->background.checked_pos > begin_pos; i++) {
        log->background.checked_pos -= log->shape.segment_bytes;
        if (!missing_segment(storage, log, log->background.checked_pos))
            continue;
        struct helper_report report = missing_report(storage, index, log->background.checked_pos);
        report.epoch = epoch;
        scrub_report(storage, &report);
    }
}

void helper_check(struct leat_storage *storage)
{
    struct statvfs fs;
    uint64_t now_ns = helper_now_ns();
    if (now_ns - storage->background.checked_ns < CHECK_NS)
        return;
    storage->background.checked_ns = now_ns;
    check_file(storage, storage->journal_fd, "journal", storage->journal.ring_bytes,
               "checking the journal (truncated, deleted or replaced)");
    check_file(storage, storage->votes_fd, "votes", 2 * storage->votes.slot_bytes,
               "checking the votes (truncated, deleted or replaced)");
    if (statvfs(storage->worker_path, &fs) == 0) {
        atomic_store_explicit(&storage->shared.disk_bytes, (uint64_t)fs.f_blocks * fs.f_frsize,
                              memory_order_relaxed);
        if (fs.f_flag & ST_RDONLY)
            helper_fence(storage, "writing", EROFS);
    }
    helper_tell_room(storage);
    spares_review(storage);
    for (unsigned i = 0, looked = 0;
         i <= storage->background.known_last && looked < CHECKS_PER_STEP; i++) {
        struct log *log = &storage->logs[storage->background.checked_log];
        if (log->background.known) {
            check_active(storage, log);
            missing_check(storage, storage->background.checked_log);
            looked++;
        }
        storage->background.checked_log =
            (storage->background.checked_log + 1) % (storage->background.known_last + 1);
    }
}
