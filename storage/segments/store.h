/* SPDX-License-Identifier: Apache-2.0
 *
 * The segment store: the only code that knows where a segment's files are, and that opens them
 * (tests/style/storage.py). A segment is named by its log and its base position. Beside its own
 * file it may have an index, and a copy that a repair is writing.
 *
 * Any thread. Every function may block. Unless it says otherwise, a function that opens a file
 * returns a descriptor with O_DIRECT, or -1 with errno set.
 */
#ifndef LEAT_STORAGE_SEGMENTS_STORE_H
#define LEAT_STORAGE_SEGMENTS_STORE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "storage/storage.h"

struct log;

/* In a log's directory, for those who have no open storage: format and join. */
#define SEGMENT_FIRST_NAME "0000000000000000.segment"

/* ---- finding ---- */

/* The files in a log's directory. The caller fills in the first two members. */
struct segment_list {
    uint64_t segment_bytes;
    uint64_t start_pos;
    uint64_t held_pos;   /* lowest from start_pos on; UINT64_MAX: none */
    uint64_t lowest_pos; /* lowest of all; UINT64_MAX: none */
    uint64_t highest_pos;
    uint64_t held_count; /* from start_pos on */
};

/* Returns 0, or LEAT_ESYSTEM with errno set. */
int segment_list_read(const char *directory, struct segment_list *list);
/* -1 with errno set if the file cannot be found. */
int64_t segment_size(const struct leat_storage *storage, const struct log *log, uint64_t base_pos);
/* As stat(2). */
int segment_stat(const struct leat_storage *storage, const struct log *log, uint64_t base_pos,
                 struct stat *ret_stat);
/* The file does not exist, or is too short. */
bool missing_segment(const struct leat_storage *storage, const struct log *log, uint64_t base_pos);
/* Where the files are, for messages and for tests. These keep errno. */
void segment_describe(const struct leat_storage *storage, const struct log *log, uint64_t base_pos,
                      char text[LEAT_PATH_BYTES]);
void segment_index_describe(const struct leat_storage *storage, const struct log *log,
                            uint64_t base_pos, char text[LEAT_PATH_BYTES]);

/* ---- opening ---- */

int segment_open_for_read(const struct leat_storage *storage, const struct log *log,
                          uint64_t base_pos);
int segment_open_for_write(const struct leat_storage *storage, const struct log *log,
                           uint64_t base_pos);
/* Read-only, through the page cache. */
int segment_open_for_client(const struct leat_storage *storage, const struct log *log,
                            uint64_t base_pos);

/* The same without read-ahead, which would cache blocks that are still to be written. */
int segment_open_active_for_client(const struct leat_storage *storage, const struct log *log,
                                   uint64_t base_pos);

/* ---- creating and removing ---- */

/* Opens an existing file too. */
int segment_create(const struct leat_storage *storage, const struct log *log, uint64_t base_pos);
/* In the directory of a log that does not have its final name yet. */
int segment_create_first(const char *directory);
/* Returns 0, or LEAT_EIO with errno set. */
int segment_flush(const struct leat_storage *storage, const struct log *log, uint64_t base_pos);
/* The file is whole and has no other name. With may_be_open, the kernel also confirms that no
 * process has it open or mapped. */
bool segment_is_unshared(const struct leat_storage *storage, const struct log *log,
                         uint64_t base_pos, bool may_be_open);
/* The file of one segment becomes that of another. False: it has the wrong size, or stays. */
bool segment_recycle(const struct leat_storage *storage, const struct log *log, uint64_t from_pos,
                     uint64_t to_pos);
/* may_be_open: a client may hold a descriptor. False: the space was not freed. */
bool segment_remove(const struct leat_storage *storage, const struct log *log, uint64_t base_pos,
                    bool may_be_open);

/* ---- the index ---- */

bool segment_index_exists(const struct leat_storage *storage, const struct log *log,
                          uint64_t base_pos);
/* Read-only, through the page cache. */
int segment_index_open(const struct leat_storage *storage, const struct log *log,
                       uint64_t base_pos);
/* Whole blocks, under another name until they are flushed. False: the index was not written. */
bool segment_index_write(const struct leat_storage *storage, const struct log *log,
                         uint64_t base_pos, const void *bytes, uint64_t length_bytes);
void segment_index_remove(const struct leat_storage *storage, const struct log *log,
                          uint64_t base_pos);

/* ---- a repair's copy ---- */

int segment_repair_create(const struct leat_storage *storage, const struct log *log,
                          uint64_t base_pos);
/* The copy replaces the segment's file. False with errno set. */
bool segment_repair_install(const struct leat_storage *storage, const struct log *log,
                            uint64_t base_pos);
void segment_repair_remove(const struct leat_storage *storage, const struct log *log,
                           uint64_t base_pos);

#endif
