/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads and writes the structs that generate.py makes from messages.txt and state/records.txt.
 * Tests: tests/fuzz/kafka.c.
 */
#ifndef LEAT_KAFKA_CODEC_H
#define LEAT_KAFKA_CODEC_H

#include "gateway/cursor.h"
#include "protocol/pool.h"

#define CODEC_ITEMS_MAX 100000u /* in all arrays of one message */
#define CODEC_HOLES_MAX 256u
#define FIELD_UNUSED    UINT16_MAX

enum field_type {
    FIELD_BOOL,
    FIELD_INT8,
    FIELD_INT16,
    FIELD_INT32,
    FIELD_INT64,
    FIELD_STRING,
    FIELD_TEXT,
    FIELD_BYTES,
    FIELD_STRUCT,
};

struct field {
    enum field_type type;
    bool is_array, is_nullable; /* an array is a pointer, followed by a size_t */
    bool is_tags;               /* the encoded tagged fields of its struct */
    int16_t first, last;        /* versions */
    uint16_t at;                /* in the struct */
    int64_t otherwise;
    const struct layout *item;
};

struct layout {
    size_t bytes;
    const struct field *fields;
    size_t field_count;
};

struct dialect {
    int16_t version;
    bool is_flexible;
};

/* Large blobs that a message lacks, and where in its buffer they belong. */
struct codec_holes {
    size_t count, bytes;
    struct codec_hole {
        size_t at;
        struct blob blob;
    } each[CODEC_HOLES_MAX];
};

/* NULL: the input is malformed. Blobs point into the input, and all else into the pool. Only what
 * is nullable can be NULL. */
void *codec_read(const struct layout *layout, struct dialect dialect, struct cursor *in,
                 struct pool *pool);
/* NULL is written as empty where the field is not nullable. */
void codec_write(const struct layout *layout, struct dialect dialect, const void *value,
                 struct gateway_buffer *out);
/* The same, but it adds large blobs to `holes` instead, unless that is NULL or full. */
void codec_write_sparse(const struct layout *layout, struct dialect dialect, const void *value,
                        struct gateway_buffer *out, struct codec_holes *holes);
/* A deep copy. NULL becomes empty where a string is not nullable. */
void *codec_copy(const struct layout *layout, const void *value, struct pool *pool)
    __attribute__((returns_nonnull));
void codec_skip_tags(struct cursor *in);
void codec_put_number(struct gateway_buffer *out, int64_t value, unsigned bytes);

#endif
