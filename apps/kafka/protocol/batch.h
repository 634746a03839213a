/* SPDX-License-Identifier: Apache-2.0
 *
 * Kafka's record batches (magic 2), to and from Leat's envelopes. Tests: tests/fuzz/kafka.c.
 */
#ifndef LEAT_KAFKA_BATCH_H
#define LEAT_KAFKA_BATCH_H

#include "base/layout/kafka_record.h"
#include "gateway/cursor.h"
#include "leat/owner.h"
#include "protocol/errors.h"
#include "protocol/pool.h"

#define BATCH_HEAD_BYTES 61u
#define BATCH_CHECKED_AT 21u /* the checksum covers all from here */
#define BATCH_MAGIC      2
#define MILLISECOND_NS   1000000

enum batch_attribute {
    BATCH_CODEC = 7,
    BATCH_APPEND_TIME = 8,
    BATCH_TRANSACTIONAL = 16,
    BATCH_CONTROL = 32,
};

enum codec { CODEC_NONE, CODEC_GZIP, CODEC_SNAPPY, CODEC_LZ4, CODEC_ZSTD };

static inline int64_t milliseconds_of(int64_t time_ns)
{
    return time_ns / MILLISECOND_NS - (time_ns % MILLISECOND_NS < 0);
}

/* ---- batch_read.c ---- */

struct batch {
    int64_t producer; /* negative: none */
    int16_t epoch;
    int32_t sequence, count;
    enum codec codec;
    bool is_transactional, lacks_key;
    bool has_reserved_header; /* "leat", which marks the records of a service */
    int64_t base_ms, lowest_ms, highest_ms;
    size_t largest_bytes;            /* the largest envelope_bytes() */
    size_t stored_bytes;             /* their sum */
    struct leat_kafka_input records; /* decompressed; those that batch_next() has not given */
    bool is_misnumbered;             /* the records' offset deltas are not 0, 1, 2 and so on */
    struct blob compressed; /* the records in `codec`, as every client reads them; or NULL */
};

/* Checks the one batch in `data` and each of its records. It decompresses `plain_bytes_max` at
 * most. */
enum kafka_error batch_read(struct blob data, size_t plain_bytes_max, struct pool *pool,
                            struct batch *batch);
/* The headers are valid until the next call. */
void batch_next(struct batch *batch, struct leat_envelope *envelope);
/* Takes the first records off `rest`: one at least, and else as many as fit `bytes_max` with
 * `extra_bytes` for each, and one of Leat's batches. */
struct batch batch_divide(struct batch *rest, size_t bytes_max, size_t extra_bytes);
/* At least the bytes that Leat stores for it, with a stamp. */
size_t envelope_bytes(const struct leat_envelope *envelope);
size_t compressed_bytes(const struct batch *batch); /* the same for its `compressed` */
uint32_t batch_checksum(const uint8_t *batch, size_t length);

/* ---- compress.c ---- */

/* Compresses the buffer's bytes from `from` on, in place. False: they would not shrink, and stay.
 */
bool compress_tail(enum codec codec, struct gateway_buffer *buffer, size_t from);

/* ---- batch_write.c ---- */

/* All zeros is an empty one. Batches begin and end as the records require. */
struct batch_writer {
    struct gateway_buffer out;
    size_t plain_bytes;   /* of `out`, before this writer's compression */
    size_t begin;         /* of the open batch */
    int32_t count;        /* of its records; 0: none is open */
    int32_t leader_epoch; /* of every batch */
    int16_t attributes;
    int64_t base_offset, base_ms, highest_ms;
    int64_t end_offset; /* behind the last record */
};

/* False: plain_bytes would exceed `bytes_max`, and nothing was added. */
bool batch_add(struct batch_writer *writer, int64_t offset, const struct leat_envelope *envelope,
               enum codec codec, size_t bytes_max);
/* The same for an envelope with LEAT_STAMP_COMPRESSED, which is copied. */
bool batch_add_compressed(struct batch_writer *writer, int64_t offset,
                          const struct leat_envelope *envelope, enum codec codec, size_t bytes_max);
/* Adds a control batch with a marker at `offset`, which moves a client to `end_offset`. */
void batch_add_gap(struct batch_writer *writer, int64_t offset, int64_t end_offset);
void batch_end(struct batch_writer *writer);

#endif
