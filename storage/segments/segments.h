/* SPDX-License-Identifier: Apache-2.0
 *
 * Between the files of this folder, and for those that use segments. store.h opens the files.
 */
#ifndef LEAT_STORAGE_SEGMENTS_SEGMENTS_H
#define LEAT_STORAGE_SEGMENTS_SEGMENTS_H

#include "damage.h"
#include "segments_state.h"

struct log;
struct read_request;

/* descriptors.c */
/* NULL with errno set: the file cannot be opened. */
struct segment_fd *segment_for_write(struct leat_storage *storage, uint32_t index,
                                     uint64_t base_pos);
/* The segment will be written soon. Does nothing until it is ready. */
void segment_open_ahead(struct leat_storage *storage, uint32_t index, uint64_t base_pos);
/* Of the segments that begin in the range. True: a request still names one, which stays open. */
bool segment_close_range(struct leat_storage *storage, uint32_t index, uint64_t begin_pos,
                         uint64_t end_pos);
void segment_close_of(struct leat_storage *storage, uint32_t index);
/* The background thread has stopped. */
void segment_close_all(struct leat_storage *storage);
/* Background thread. */
void segment_do_fd_tasks(struct leat_storage *storage);

/* segment.c */
/* Its index is there and whole: all of the segment was read through since it was sealed. */
bool segment_index_holds(const struct leat_storage *storage, const struct log *log,
                         uint64_t base_pos);
/* Describes a missing segment as damaged from its first byte to its last. */
struct helper_report missing_report(const struct leat_storage *storage, uint32_t index,
                                    uint64_t base_pos);
/* What lies below has left the log, durably: descriptors go, and the helper is told. */
void segment_leave_below(struct leat_storage *storage, uint32_t index, uint64_t end_pos);
/* Somebody has files below open: they will not be used again. */
void segment_hold_below(struct log *log, uint64_t end_pos);
void segment_pass_below(struct log *log, uint64_t end_pos);
/* Takes note of segments that the helper has made ready; true when all below end_pos are. */
bool segment_ready_below(struct log *log, uint64_t end_pos);
void segment_want(struct leat_storage *storage, uint32_t index, uint64_t end_pos);

/* directory.c */
void log_directory_name(uint32_t log_id, uint32_t generation, char name[64]);
void making_path(const struct leat_storage *storage, const struct log *log, const char *prefix,
                 char path[LEAT_PATH_BYTES]);
int making_remove(const char *directory);

/* missing.c */
/* True if the segment is sealed and its file is missing: it is reported. */
bool missing_note(struct leat_storage *storage, uint32_t index, uint64_t base_pos);
void missing_note_all(struct leat_storage *storage, uint32_t index);

/* repair.c */
unsigned repair_report(struct leat_storage *storage, struct leat_storage_event *events,
                       unsigned max);

/* read.c */
/* The block at `offset` of the segment that is being read cannot be. */
void read_damaged(struct leat_storage *storage, const struct read_request *read, uint64_t offset);
unsigned reads_report(struct leat_storage *storage, struct leat_storage_event *events,
                      unsigned max);

#endif
