/* SPDX-License-Identifier: Apache-2.0
 *
 * Compacts a partition into its image (docs/internals/topics.md). The client's thread.
 *
 *   compact.c      when a compaction is due, and its steps
 *   merge.c        the previous image and the new records become the next image
 *   key_table.c    the newest offset of each new key
 *   image_write.c  appends an image
 *   overdue.c      notices that no compaction happens
 *   refill.c       a partition that ends below its image's cut
 *
 * Tests: tests/system/topics/test_compaction.py, tests/sim/.
 */
#ifndef LEAT_CLIENT_COMPACT_PRIVATE_H
#define LEAT_CLIENT_COMPACT_PRIVATE_H

#include "topic/image_private.h"

#define DUE_SEGMENTS 4u

/* The new bytes that make a compaction due. They must exceed the image, so that work stays linear.
 */
static inline uint64_t compaction_due_bytes(uint64_t segment_bytes, uint64_t image_bytes)
{
    uint64_t least = DUE_SEGMENTS * segment_bytes;
    return image_bytes > least ? image_bytes : least;
}

/* ---- key_table.c ---- */

#define KEY_BYTES 32u /* of the table, for each key that it takes */

struct key_slot {
    uint64_t hash[2];
    uint64_t end_offset; /* behind the key's newest record; 0: the slot is free */
};

#define KEYS_AHEAD 16u /* whose slots are on their way from memory */

struct key_table {
    struct key_slot *slots;
    uint64_t slot_count, room;
    uint64_t seed;
    struct key_slot waiting[KEYS_AHEAD]; /* a ring of keys that are put and not stored yet */
    uint64_t put_count, stored_count;
};

/* For `keys` keys, or as many as fit `bytes_max`. Errors: ENOMEM, ESYSTEM. */
int key_table_open(struct key_table *table, uint64_t keys, uint64_t bytes_max);
void key_table_close(struct key_table *table);
/* False: the key is new, and the table is full. */
bool key_table_put(struct key_table *table, const void *key, size_t length, uint64_t offset);
/* Ends the puts. Sets a bit for each key's newest record; bit 0 stands for the offset `first`. */
void key_table_finish(struct key_table *table, uint64_t first, uint64_t *bits);
bool key_table_has(const struct key_table *table, const void *key, size_t length);
/* The key's `end_offset`, which the caller may change to any value but 0. NULL: it was not put. */
uint64_t *key_table_find(struct key_table *table, const void *key, size_t length);

/* ---- image_write.c ---- */

struct image_writer {
    struct leat_client *client;
    uint32_t log;
    uint64_t patience_ns;
    uint64_t next_offset; /* in the image log */
    struct image_manifest manifest;
    size_t piece_bytes; /* of entries, in one record */
    uint8_t *record;    /* a head and a piece */
    uint8_t *chunk;     /* the entries that are not appended yet */
    size_t chunk_bytes, chunk_room;
    uint64_t first_offset, last_offset, last_time_ns; /* of those */
};

/* Takes results until at most `most` appends are in flight. Returns the first error among them. */
int appends_await(struct leat_client *client, unsigned most, uint64_t patience_ns);
/* For an append that was refused with EAGAIN. Returns 0 to try it again, or an error. */
int appends_make_room(struct leat_client *client, uint64_t deadline_ns);

/* Appends the BEGIN behind the view's end, and sets the manifest's begin and made_ns. `client`,
 * `log` and `patience_ns` must be set. */
int image_writer_begin(struct image_writer *writer, const struct image_view *view);
int image_writer_add(struct image_writer *writer, const struct image_entry *entry);
/* Appends the manifest, and waits until it is durable. */
int image_writer_finish(struct image_writer *writer);
void image_writer_close(struct image_writer *writer);

/* ---- merge.c ---- */

struct compaction {
    struct leat_client *client;
    struct leat_compaction *job;
    uint32_t log;
    const struct leat_uuid *partition;
    uint64_t patience_ns;
    struct leat_topic_info settings;
    /* The topic has grown, so neither age nor size drops a tombstone (CP6). */
    bool keeps_tombstones;
    uint64_t spared_bytes;  /* that only CP6 and CP7 have kept beyond retention_bytes */
    struct image_view view; /* without a manifest if its image is of no use */
    uint64_t first;         /* the first record that the previous image does not stand for */
    uint64_t end_position;  /* of the partition, when it was last asked for */
    uint64_t cut;
    uint64_t start_offset;      /* the next image has no record below it (TR1) */
    uint64_t excess_bytes;      /* that the oldest entries must still give up */
    uint64_t late_end_position; /* of the oldest segment, if that must go; else 0 */
    uint64_t new_bytes,
        new_frame_bytes; /* of the new records, and of the payloads that hold them */
    bool is_held;        /* the record at the cut has no verdict yet */
    struct key_table keys;
    uint64_t *newest;          /* a bit for each new record: it is its key's newest */
    struct {                   /* CP7: the values that a retention may drop from a grown topic */
        struct key_table keys; /* with times as offsets */
        uint64_t bytes, last_ns;
    } expiring;
    struct image_writer writer;
    uint64_t began_ns, told_ns, looked_bytes; /* for the pace and the progress */
    uint64_t rested_ns;
    uint64_t hurry_position; /* the compaction rests until the partition ends there; 0: never */
};

static inline uint64_t compaction_tombstone_ns(const struct compaction *compaction)
{
    return compaction->keeps_tombstones ? UINT64_MAX : compaction->settings.tombstone_ns;
}

/* Fills the table from `first` on, and lowers the cut to where it is full or a verdict is missing.
 */
int merge_survey(struct compaction *compaction);
/* CP7: after merge_survey, fills `expiring` with as many keys as fit `bytes_max`. */
int merge_find_expiring(struct compaction *compaction, uint64_t bytes_max);
/* Adds the next image's entries to the writer. */
int merge_write(struct compaction *compaction);

#endif
