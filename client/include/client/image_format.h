/* SPDX-License-Identifier: Apache-2.0
 *
 * The records of an image log (docs/internals/format.md). A compaction appends a BEGIN, the chunks
 * with each key's newest record in order of offset, and a MANIFEST. Only the newest MANIFEST
 * counts. Every record names the one before its compaction, so the log's last record leads to it.
 */
#ifndef LEAT_CLIENT_IMAGE_FORMAT_H
#define LEAT_CLIENT_IMAGE_FORMAT_H

#include <stdint.h>

#include "base/uuid.h"

#define IMAGE_MAGIC       0x316d494cu /* "LIm1" */
#define IMAGE_NO_MANIFEST UINT64_MAX

enum image_kind {
    IMAGE_BEGIN = 1,
    IMAGE_CHUNK = 2, /* one piece; a chunk has several only if it holds one large entry */
    IMAGE_MANIFEST = 3,
};

struct image_head {
    uint32_t magic;
    uint32_t kind; /* enum image_kind */
    uint32_t piece;
    uint32_t piece_count;
    uint64_t previous_manifest; /* its offset in the image log */
    uint64_t first_offset;      /* CHUNK: the original offset of its first entry */
};
_Static_assert(sizeof(struct image_head) == 32, "no padding");

struct image_manifest {
    struct image_head head;
    /* Keeps a topic from showing the records of another (CP5). */
    struct leat_uuid partition;
    uint64_t begin; /* the offset of this compaction's BEGIN */
    uint64_t cut;   /* the image stands for the partition's records below this offset */
    uint64_t record_count;
    uint64_t chunk_bytes;
    uint64_t made_ns;       /* the log time of its BEGIN */
    uint64_t first_drop_ns; /* when a tombstone or an old record can go; UINT64_MAX: never */
    uint64_t compact_lag_ns, tombstone_ns, expire_ns;
    uint32_t crc;               /* of the chunks' entries */
    uint32_t expansion_percent; /* by which its records exceed the batches that they came in */
    /* CR2. Release 0.3.0 writes a manifest without these, and they count as zero. */
    uint64_t whole_ns; /* the log time of the cut: all records from there on are later */
    uint64_t
        purged_end;     /* after the newest tombstone that any compaction has dropped for its age */
    uint64_t purged_ns; /* the log time of that tombstone */
};
_Static_assert(sizeof(struct image_manifest) == 152, "no padding");

/* An entry is three or four unsigned LEB128 numbers and the record's stored bytes. The numbers are
 * its offset and its log time, each less that of the chunk's entry before it; its length times four
 * plus these flags; and for a tombstone the made_ns of the first image that held it (CP3). */
enum image_entry_flag {
    IMAGE_ENTRY_KEYED = 1,
    IMAGE_ENTRY_TOMBSTONE = 2,
};

#endif
