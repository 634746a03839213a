/* SPDX-License-Identifier: Apache-2.0
 *
 * Reading an image (image_read.c). The client's thread.
 */
#ifndef LEAT_CLIENT_IMAGE_PRIVATE_H
#define LEAT_CLIENT_IMAGE_PRIVATE_H

#include "include/client/image.h"
#include "topic/topic_private.h"

#define IMAGE_END 1 /* beside the errors */

/* An image log at one moment. */
struct image_view {
    uint64_t end_offset;
    uint64_t last_time_ns;          /* of its last record */
    bool is_unfinished;             /* that record is no MANIFEST */
    uint64_t manifest_offset;       /* IMAGE_NO_MANIFEST: the partition has no image */
    struct image_manifest manifest; /* all zeros without one */
};

struct image_entry {
    uint64_t offset, time_ns;
    uint64_t held_since_ns; /* of a tombstone */
    unsigned flags;         /* enum image_entry_flag */
    const uint8_t *bytes;   /* as the partition stored them */
    size_t length;
};

/* The entries of one chunk. */
struct image_entries {
    const uint8_t *at, *end;
    uint64_t offset, time_ns; /* of the entry before */
};

struct image_cursor {
    struct leat_reader *reader;
    uint64_t manifest_offset, cut, whole_ns;
    uint64_t wanted; /* lower original offsets are passed over */
    uint8_t *chunk;
    size_t chunk_bytes, chunk_room;
    uint32_t next_piece;
    uint32_t crc; /* of the chunks that were read */
    struct image_entries entries;
};

/* The view at a linearizable tail (CP4). Errors: EDEADLINE, ECORRUPT, and those of a reader. */
int image_view_load(struct leat_client *client, uint32_t log, const struct leat_uuid *partition,
                    uint64_t deadline_ns, struct image_view *ret_view);
/* One record of a log, which is valid until *ret_reader is closed. ETRIMMED: it is gone. */
int image_record_at(struct leat_client *client, uint32_t log, uint64_t offset, uint64_t deadline_ns,
                    struct leat_reader **ret_reader, struct leat_record *ret_record);

/* Bisects the view's image for the entries from `wanted` on. ETRIMMED: it has been replaced. */
int image_cursor_open(struct leat_client *client, uint32_t log, const struct image_view *view,
                      uint64_t wanted, uint64_t deadline_ns, struct image_cursor **ret_cursor);
void image_cursor_close(struct image_cursor *cursor);
/* Returns 0, IMAGE_END, ETRIMMED, ECORRUPT, or an error of a reader that a later call may overcome.
 * The entry is valid until the next call. */
int image_cursor_next(struct image_cursor *cursor, struct image_entry *ret_entry);

/* The same, repeated until the deadline. */
int image_cursor_wait(struct leat_client *client, struct image_cursor *cursor, uint64_t deadline_ns,
                      struct image_entry *ret_entry);

/* The first entry of the cursor's first chunk, or of a later one, that reaches `offset` or
 * `time_ns`. Returns as image_cursor_wait(). */
int image_cursor_find(struct leat_client *client, struct image_cursor *cursor, uint64_t offset,
                      uint64_t time_ns, uint64_t deadline_ns, struct image_entry *ret_entry);

/* Returns 0, IMAGE_END or ECORRUPT. */
int image_entries_next(struct image_entries *entries, struct image_entry *ret_entry);

#endif
