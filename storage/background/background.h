/* SPDX-License-Identifier: Apache-2.0
 *
 * Between the files of the background thread ("the helper"), and private to this folder:
 *   prepare.c  the step, which gives each job its turn; segments that come and go
 *   first.c    the first segments of sparse logs, many at a time
 *   making.c   the files of logs that are created or deleted
 *   check.c    the periodic check that files are still there
 *   scrub.c    sealed segments, read through and indexed
 *   index.c    their index files
 *   spares.c   trimmed segments, which are used again or removed
 *   rest.c     what a sparse log needs before it gives up memory and files
 *   prove.c    what a sealed segment must end in
 *   repair.c   a damaged segment replaced by a peer's bytes
 *   thread.c   what all of them use; thread.h has the thread's state
 */
#ifndef LEAT_STORAGE_BACKGROUND_H
#define LEAT_STORAGE_BACKGROUND_H

#include "../state.h"

#define FULL_RETRY_NS    100000000ull
#define CHECK_NS         1000000000ull /* between two looks at the files */
#define WHOLE_EPOCH_BITS 20u

/* thread.c */
/* Written by nobody, so it is one page of zeros. */
extern uint8_t helper_zeros[HELPER_WRITE_BYTES];
/* A failure of the helper's that is the node's end. */
void helper_fence(struct leat_storage *storage, const char *what, int error_number);
/* Has `look` look at each log whose bit is set, from `io_from` on and round, until it returns other
 * than 0, which is returned. The next time begins behind that one: no log waits for ever behind
 * another that always has more. */
int helper_go_round(struct leat_storage *storage, _Atomic uint64_t *bits, uint32_t *io_from,
                    int (*look)(struct leat_storage *, uint32_t));
/* Is that error want of room, which may pass? Then what was trimmed is given back. */
bool helper_wants_room(struct leat_storage *storage, int error_number);
/* The same, of a log that is there: the disk counts as full. */
bool helper_has_no_space(struct leat_storage *storage, int error_number);
void helper_tell_room(struct leat_storage *storage);
/* Reserves all the space of the file that is being made, or none. The size follows what is written
 * with zeros, if that is configured or the file system cannot reserve; else there is nothing more
 * to be done. False with errno set. */
bool segment_reserve(const struct leat_storage *storage, struct log *log);
/* The same without zeros, whatever is configured. */
bool segment_reserve_unwritten(const struct leat_storage *storage, const struct log *log, int fd);
/* The segment and its directory are flushed: the worker may write to it. */
void helper_publish(struct leat_storage *storage, struct log *log, uint64_t base_pos);

/* first.c. Prepares the log's first segment with those of other logs. False: it did nothing. */
bool first_prepare(struct leat_storage *storage, struct log *log);

/* check.c */
void helper_check(struct leat_storage *storage);

/* making.c: the helper's tasks of a log's life */
bool making_step(struct leat_storage *storage, uint32_t index);

/* scrub.c */
enum leat_storage_step scrub_step(struct leat_storage *storage);
/* Sealed segments of the log lack their index; the next free step takes one up. */
bool scrub_wants_index(struct leat_storage *storage, uint32_t index);
/* Goes on with a segment that somebody waits for: whom leat_storage_suspect(), leat_storage_prove()
 * and scrub_doubt() named, or a log that falls behind. False: there is none. */
bool scrub_owed_step(struct leat_storage *storage);
/* More of its segments are sealed and not read than the worker notes the ends of. */
bool scrub_is_behind(const struct log *log);
/* The segment is read soon, for what it holds. */
void scrub_doubt(struct leat_storage *storage, uint32_t index, uint64_t base_pos);
/* Hands a finding to the worker. A full queue drops it: it will be found again. */
void scrub_report(struct leat_storage *storage, const struct helper_report *report);
void scrub_drop(struct leat_storage *storage, uint32_t index);
/* That segment's file becomes another's. */
void scrub_leave(struct leat_storage *storage, uint32_t index, uint64_t base_pos);

/* index.c */
/* `head` has its base, end offset and row count. Its rows follow it, in whole aligned blocks.
 * Nothing depends on an index: no space, no index. */
bool index_write(struct leat_storage *storage, const struct log *log, struct leat_index_head *head);
/* Writes the index of one sealed segment from its draft. False: there is none. */
bool index_write_draft(struct leat_storage *storage, struct log *log, uint64_t *ret_base_pos);

/* rest.c: each takes one step of what the worker has asked for. False: there was none. */
bool rest_compare(struct leat_storage *storage, struct log *log);
bool rest_retract(struct leat_storage *storage, struct log *log);

/* spares.c */
/* The log needs a file for the segment at `to`. True: a trimmed segment's file has become that. */
bool spares_reuse(struct leat_storage *storage, uint32_t index, uint64_t to);
enum spares_left {
    SPARES_NONE_LEFT,
    SPARES_LEFT,           /* some files were removed, and there may be more */
    SPARES_LEFT_FOR_SPACE, /* likewise, and somebody needs their space */
};
/* Removes trimmed files that are not worth keeping. */
enum spares_left spares_shrink(struct leat_storage *storage, uint32_t index);
/* Once a second: how many each log keeps. */
void spares_review(struct leat_storage *storage);

/* prove.c */
/* The segment was read through in this epoch and held, and no index says so. */
void prove_note_whole(struct log *log, uint64_t base_pos, uint64_t epoch);
/* The CRC of the frame that the one behind the segment continues. False: nobody knows it. */
bool prove_next_crc(const struct leat_storage *storage, const struct log *log, uint64_t base_pos,
                    uint32_t *ret_crc);
/* Somebody does, unless that segment is damaged: it was not looked at. */
bool prove_knows_next(const struct leat_storage *storage, const struct log *log, uint64_t base_pos);
/* The lowest segment from there on of which it is known; UINT64_MAX: none. */
uint64_t prove_first(const struct leat_storage *storage, const struct log *log, uint64_t base_pos);
/* The CRC that a BASE frame continues, as the disk shows it. LEAT_EDAMAGED. */
int prove_read_base(const struct leat_storage *storage, const struct log *log, uint64_t base_pos,
                    uint32_t *ret_crc);

/* repair.c */
/* The log is gone, and with it what was collected. */
void repair_drop(struct leat_storage *storage, uint32_t index);
bool repair_step(struct leat_storage *storage);

#endif
