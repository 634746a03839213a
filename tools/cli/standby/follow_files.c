/* SPDX-License-Identifier: Apache-2.0
 *
 * Each log's progress and files. No byte below the stored cut's end is written again, because a
 * drill may have linked its file. See follower.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/compare.h"
#include "standby/follower.h"

/* ---- progress ---- */

void follow_raise_start(struct follow_copy *copy, uint64_t start_pos)
{
    if (start_pos <= copy->start_pos)
        return;
    copy->start_pos = start_pos;
    copy->needs_sweep = true;
    if (start_pos > copy->chain.position) {
        copy->chain = (struct leat_chain){.position = start_pos};
        copy->is_begun = copy->is_unflushed = false;
    }
}

void follow_reset(struct follower *follower, uint32_t index)
{
    const struct standby_log *log = &follower->target->logs[index];
    const struct standby_log *stored =
        follower->stored ? standby_cut_log(follower->stored, log->row.log_id) : NULL;
    struct follow_copy *copy = &follower->copies[index];
    *copy = (struct follow_copy){.needs_sweep = true};
    if (stored) {
        copy->start_pos = stored->start_pos;
        copy->uuid = stored->uuid;
        copy->is_begun = true;
        copy->chain = (struct leat_chain){.position = stored->end_pos,
                                          .next_offset = stored->end_offset,
                                          .last_time_ns = stored->last_time_ns,
                                          .run_first_pos = stored->run_first_pos,
                                          .term = stored->term,
                                          .crc = stored->crc};
    }
    follow_raise_start(copy, log->start_pos);
}

int follow_aim(struct follower *follower, struct standby_cut *cut)
{
    struct standby_cut *before = follower->target;
    struct follow_copy *progress = follower->copies,
                       *copies = calloc(cut->log_count, sizeof(*copies));
    uint32_t kept = 0;
    if (!copies) {
        free(cut);
        return FOLLOW_FAIL(follower, LEAT_ENOMEM, "no memory for the round");
    }
    follower->target = cut;
    follower->copies = copies;
    follower->allowance_bytes = 0;
    for (uint32_t i = 0; i < cut->log_count; i++) {
        const struct standby_log *log = &cut->logs[i];
        const struct standby_log *old = before ? standby_cut_log(before, log->row.log_id) : NULL;
        const struct follow_copy *copy = old ? &progress[old - before->logs] : NULL;
        kept += old != NULL;
        if (copy && before->history == cut->history && copy->chain.position <= log->end_pos &&
            copy->start_pos < log->end_pos && old->row.segment_bytes == log->row.segment_bytes) {
            copies[i] = *copy;
            copies[i].has_diverged = false;
            follow_raise_start(&copies[i], log->start_pos);
        } else {
            follow_reset(follower, i);
            copies[i].may_resume = !before;
        }
    }
    follower->needs_sweep |= !before || kept < before->log_count;
    free(before);
    free(progress);
    return LEAT_OK;
}

struct standby_range follow_range(const struct follower *follower, uint32_t index)
{
    const struct standby_log *log = &follower->target->logs[index];
    const struct follow_copy *copy = &follower->copies[index];
    return (struct standby_range){log->row.log_id, copy->is_begun ? STANDBY_RANGE_CONTINUES : 0,
                                  log->end_pos, copy->chain};
}

uint64_t follow_local_start(const uint8_t *frame)
{
    struct leat_base base;
    const struct leat_frame *header = (const void *)frame;
    if (leat_base_parse(header + 1, header->length_bytes - sizeof(*header), &base) != LEAT_OK ||
        !base.tier)
        return 0;
    /* An undecided transaction's PREPARE frame stays. */
    uint64_t parts_pos = base.head->part_count > 0 ? base.part_rows[0].position : UINT64_MAX;
    return least(base.tier->local_start_pos, parts_pos) & ~(base.head->segment_bytes - 1);
}

/* ---- writing ---- */

static int file_fail(struct follower *follower, const char *verb, const char *name)
{
    int rc = standby_fail_file(&follower->directory, verb, name);
    return standby_fail(follower->state.delay, rc, "%s", follower->directory.error);
}

bool follow_write_all(int file, const uint8_t *bytes, uint64_t length_bytes, uint64_t at)
{
    for (uint64_t done = 0; done < length_bytes;) {
        ssize_t count = pwrite(file, bytes + done, length_bytes - done, (off_t)(at + done));
        if (count < 0 && errno != EINTR)
            return false;
        done += count > 0 ? (uint64_t)count : 0;
    }
    return true;
}

/* The body of a PAD. A round that was given up may have left other bytes there. */
static bool zeros_write(int file, uint64_t length_bytes, uint64_t at)
{
    static const uint8_t zeros[LEAT_BLOCK_BYTES];
    if (length_bytes > sizeof(zeros) && fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                                                  (off_t)at, (off_t)length_bytes) == 0)
        return true;
    for (uint64_t done = 0; done < length_bytes; done += sizeof(zeros)) {
        if (!follow_write_all(file, zeros, least(length_bytes - done, sizeof(zeros)), at + done))
            return false;
    }
    return true;
}

/* After a failed flush the page cache proves nothing. So the frames are written again. */
static int flush_fail(struct follower *follower, uint32_t index, const char *name)
{
    int rc = file_fail(follower, "flush", name);
    follow_reset(follower, index);
    follower->copies[index].may_resume = true;
    return rc;
}

/* The file is gone. It is the stored cut's, and needs a repair, or the round must write it again.
 */
static int segment_miss(struct follower *follower, uint32_t index, uint64_t base_pos,
                        const char *name)
{
    int rc = file_fail(follower, "open", name);
    (void)standby_damage_note(
        &follower->directory,
        (struct standby_segment){follower->target->logs[index].row.log_id, base_pos});
    follow_reset(follower, index);
    return rc;
}

/* Writes from the copy's position up to `end_pos`. A segment is flushed when it is complete. */
static int segment_write(struct follower *follower, uint32_t index, const uint8_t *bytes,
                         size_t length_bytes, uint64_t end_pos)
{
    const struct leat_catalogue_row *row = &follower->target->logs[index].row;
    struct follow_copy *copy = &follower->copies[index];
    char name[STANDBY_NAME_BYTES];
    int top = follower->directory.descriptor, rc = LEAT_OK;
    uint64_t at = copy->chain.position % row->segment_bytes, base_pos = copy->chain.position - at;
    if (at == 0 && mkdirat(top, standby_log_name(row->log_id, name), 0700) != 0 && errno != EEXIST)
        return file_fail(follower, "create", name);
    follower->has_new_logs |= !copy->is_begun;
    copy->has_new_files |= at == 0;
    int file = openat(top, standby_segment_name(row->log_id, base_pos, name),
                      O_WRONLY | O_CLOEXEC | (at == 0 ? O_CREAT : 0), 0600);
    if (file < 0 && errno == ENOENT)
        return segment_miss(follower, index, base_pos, name);
    if (file < 0)
        return file_fail(follower, "open", name);
    bool is_sealed = end_pos == base_pos + row->segment_bytes;
    if ((at == 0 && ftruncate(file, (off_t)row->segment_bytes) != 0) ||
        !follow_write_all(file, bytes, length_bytes, at) ||
        !zeros_write(file, end_pos - copy->chain.position - length_bytes, at + length_bytes))
        rc = file_fail(follower, "write", name);
    else if (is_sealed && fdatasync(file) != 0)
        rc = flush_fail(follower, index, name);
    else
        copy->is_unflushed = !is_sealed;
    /* It starts the writeback, so that the flushes of many logs overlap. */
    (void)sync_file_range(file, (off_t)at, (off_t)length_bytes, SYNC_FILE_RANGE_WRITE);
    close(file);
    return rc;
}

int follow_write(struct follower *follower, uint32_t index, const uint8_t *bytes,
                 size_t length_bytes)
{
    struct standby_log log = follower->target->logs[index];
    struct follow_copy *copy = &follower->copies[index];
    struct leat_chain chain = copy->chain;
    size_t used_bytes;
    log.uuid = copy->uuid;
    struct leat_log_shape shape = standby_log_shape(&log);
    if (!copy->is_begun) {
        if (!standby_frames_begin(&shape, &chain, bytes, length_bytes))
            return LEAT_ECHAIN;
        const struct leat_base_head *head = (const void *)(bytes + LEAT_FRAME_HEADER_BYTES);
        if (head->log_id != log.row.log_id || head->generation != log.row.generation ||
            !leat_uuid_equal(&head->cluster, &follower->config->cluster))
            return LEAT_ECHAIN;
        log.uuid = head->log;
    }
    bool is_at_base = chain.position % shape.segment_bytes == 0;
    int rc = standby_frames_check(&shape, &chain, bytes, length_bytes, &used_bytes);
    if (rc != LEAT_OK || used_bytes != length_bytes || chain.position > log.end_pos)
        return rc == LEAT_EVERSION ? rc : LEAT_ECHAIN;
    if ((rc = follow_room_take(follower, length_bytes)) != LEAT_OK ||
        (rc = segment_write(follower, index, bytes, length_bytes, chain.position)) != LEAT_OK)
        return rc;
    copy->chain = chain;
    copy->uuid = log.uuid;
    copy->is_begun = true;
    if (is_at_base)
        follow_raise_start(copy, follow_local_start(bytes));
    return LEAT_OK;
}

/* ---- resuming ---- */

struct resumption {
    struct follower *follower;
    uint32_t index;
    int rc; /* of a write */
};

/* Written again, because the earlier process may have failed to flush them. */
static int frames_keep(void *visitor, const uint8_t *bytes, size_t length_bytes)
{
    struct resumption *own = visitor;
    own->rc = follow_write(own->follower, own->index, bytes, length_bytes);
    return own->rc;
}

int follow_resume(struct follower *follower, uint32_t index)
{
    struct resumption own = {follower, index, LEAT_OK};
    struct standby_walk *walk = &follower->walk;
    struct standby_log log = follower->target->logs[index];
    log.uuid = follower->copies[index].uuid;
    *walk = (struct standby_walk){.range = follow_range(follower, index),
                                  .shape = standby_log_shape(&log),
                                  .fetch = standby_fetch_file,
                                  .source = &follower->directory,
                                  .visit = frames_keep,
                                  .visitor = &own,
                                  .buffer = walk->buffer};
    int rc = LEAT_OK;
    while (rc == LEAT_OK && !standby_walk_is_done(walk)) {
        if (standby_now_ns() >= follower->round_until_ns || standby_is_over())
            own.rc = rc = FOLLOW_FAIL(follower, LEAT_EDEADLINE,
                                      "it still verifies what an earlier follower has copied");
        else
            rc = standby_walk_step(walk);
    }
    walk->visitor = NULL;
    if (own.rc != LEAT_OK && own.rc != LEAT_ECHAIN)
        return own.rc;
    follower->copies[index].may_resume = false;
    return LEAT_OK;
}

/* ---- flushing ---- */

bool follow_name_flush(const struct follower *follower, const char *name)
{
    int file = openat(follower->directory.descriptor, name, O_RDONLY | O_CLOEXEC);
    bool is_flushed = file >= 0 && fdatasync(file) == 0;
    int error = errno;
    if (file >= 0)
        close(file);
    errno = error;
    return is_flushed;
}

int follow_flush(struct follower *follower)
{
    char name[STANDBY_NAME_BYTES];
    for (uint32_t i = 0; i < follower->target->log_count; i++) {
        const struct standby_log *log = &follower->target->logs[i];
        struct follow_copy *copy = &follower->copies[i];
        uint32_t log_id = log->row.log_id;
        if ((copy->is_unflushed &&
             !follow_name_flush(follower,
                                standby_segment_name(log_id, standby_last_base(log), name))) ||
            (copy->has_new_files && !follow_name_flush(follower, standby_log_name(log_id, name))))
            return flush_fail(follower, i, name);
        copy->is_unflushed = copy->has_new_files = false;
    }
    if (follower->has_new_logs && fsync(follower->directory.descriptor) != 0)
        return file_fail(follower, "flush", "");
    follower->has_new_logs = false;
    return LEAT_OK;
}
