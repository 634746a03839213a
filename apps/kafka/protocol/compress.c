/* SPDX-License-Identifier: Apache-2.0
 *
 * Compresses a batch. Each codec runs at its fastest level, because the gateway has one thread.
 */
#include <isa-l/igzip_lib.h>
#include <lz4frame.h>
#include <snappy-c.h>
#include <string.h>
#include <zstd.h>

#include "protocol/batch.h"

/* Each returns the packed length, or 0 if it fails or needs more than `room`. */

static size_t gzip_write(struct blob plain, uint8_t *to, size_t room)
{
    static struct isal_zstream stream;
    static uint8_t tables[ISAL_DEF_LVL1_DEFAULT];
    isal_deflate_stateless_init(&stream);
    stream.level = 1;
    stream.level_buf = tables;
    stream.level_buf_size = sizeof(tables);
    stream.gzip_flag = IGZIP_GZIP;
    stream.end_of_stream = 1;
    stream.next_in = (uint8_t *)plain.bytes;
    stream.avail_in = (uint32_t)plain.length;
    stream.next_out = to;
    stream.avail_out = (uint32_t)room;
    return isal_deflate_stateless(&stream) == COMP_OK ? stream.total_out : 0;
}

/* One bare block, which every client reads. */
static size_t snappy_write(struct blob plain, uint8_t *to, size_t room)
{
    snappy_status rc = snappy_compress((const char *)plain.bytes, plain.length, (char *)to, &room);
    return rc == SNAPPY_OK ? room : 0;
}

/* Java's client reads only independent blocks. */
static const LZ4F_preferences_t lz4_frame = {
    .frameInfo = {.blockSizeID = LZ4F_max64KB, .blockMode = LZ4F_blockIndependent}};

static size_t lz4_write(struct blob plain, uint8_t *to, size_t room)
{
    size_t rc = LZ4F_compressFrame(to, room, plain.bytes, plain.length, &lz4_frame);
    return LZ4F_isError(rc) ? 0 : rc;
}

static size_t zstd_write(struct blob plain, uint8_t *to, size_t room)
{
    static ZSTD_CCtx *context;
    context = context ? context : ZSTD_createCCtx();
    if (!context)
        return 0;
    size_t rc = ZSTD_compressCCtx(context, to, room, plain.bytes, plain.length, 1);
    return ZSTD_isError(rc) ? 0 : rc;
}

bool compress_tail(enum codec codec, struct gateway_buffer *buffer, size_t from)
{
    static size_t (*const writers[])(struct blob plain, uint8_t *to,
                                     size_t room) = {[CODEC_GZIP] = gzip_write,
                                                     [CODEC_SNAPPY] = snappy_write,
                                                     [CODEC_LZ4] = lz4_write,
                                                     [CODEC_ZSTD] = zstd_write};
    if (codec == CODEC_NONE || codec >= COUNT_OF(writers))
        return false;
    size_t length = buffer->length - from;
    size_t room =
        MAX(snappy_max_compressed_length(length), LZ4F_compressFrameBound(length, &lz4_frame));
    uint8_t *packed = buffer_room(buffer, room);
    size_t packed_bytes = writers[codec]((struct blob){buffer->bytes + from, length}, packed, room);
    if (packed_bytes == 0 || packed_bytes >= length)
        return false;
    memcpy(buffer->bytes + from, packed, packed_bytes);
    buffer->length = from + packed_bytes;
    return true;
}
