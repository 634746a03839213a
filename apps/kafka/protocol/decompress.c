/* SPDX-License-Identifier: Apache-2.0
 *
 * Kafka's four codecs, with a bound on the output.
 */
#include <lz4frame.h>
#include <snappy-c.h>
#include <string.h>
#include <zlib.h>
#include <zstd.h>

#include "protocol/batch.h"
#include "protocol/numbers.h"

#define STEP_BYTES        (64u << 10)
#define GZIP_WINDOW       (16 + MAX_WBITS)
#define XERIAL_MAGIC      "\x82SNAPPY"
#define XERIAL_HEAD_BYTES 16u

enum step { STEP_FAILED, STEP_IN_FRAME, STEP_FRAME_ENDED };

/* It gets the sizes of both buffers, and leaves how much of each it used. */
typedef enum step stepper(void *context, const uint8_t *from, size_t *from_bytes, uint8_t *to,
                          size_t *to_bytes);

static enum step gzip_step(void *context, const uint8_t *from, size_t *from_bytes, uint8_t *to,
                           size_t *to_bytes)
{
    z_stream *stream = context;
    stream->next_in = (uint8_t *)from;
    stream->avail_in = (uInt)*from_bytes;
    stream->next_out = to;
    stream->avail_out = (uInt)*to_bytes;
    int rc = inflate(stream, Z_NO_FLUSH);
    *from_bytes -= stream->avail_in;
    *to_bytes -= stream->avail_out;
    if (rc == Z_STREAM_END && inflateReset(stream) == Z_OK)
        return STEP_FRAME_ENDED;
    return rc == Z_OK ? STEP_IN_FRAME : STEP_FAILED;
}

static enum step lz4_step(void *context, const uint8_t *from, size_t *from_bytes, uint8_t *to,
                          size_t *to_bytes)
{
    size_t rc = LZ4F_decompress(context, to, to_bytes, from, from_bytes, NULL);
    return LZ4F_isError(rc) ? STEP_FAILED : rc == 0 ? STEP_FRAME_ENDED : STEP_IN_FRAME;
}

static enum step zstd_step(void *context, const uint8_t *from, size_t *from_bytes, uint8_t *to,
                           size_t *to_bytes)
{
    ZSTD_inBuffer in = {from, *from_bytes, 0};
    ZSTD_outBuffer out = {to, *to_bytes, 0};
    size_t rc = ZSTD_decompressStream(context, &out, &in);
    *from_bytes = in.pos;
    *to_bytes = out.pos;
    return ZSTD_isError(rc) ? STEP_FAILED : rc == 0 ? STEP_FRAME_ENDED : STEP_IN_FRAME;
}

static enum kafka_error frames_read(stepper *step, void *context, struct cursor in,
                                    size_t bytes_max, struct gateway_buffer *out)
{
    for (enum step last = STEP_IN_FRAME; in.left > 0 || last != STEP_FRAME_ENDED;) {
        size_t taken = in.left, made = STEP_BYTES;
        last = step(context, in.at, &taken, buffer_room(out, made), &made);
        if (last == STEP_FAILED || taken + made == 0)
            return KAFKA_INVALID_RECORD;
        (void)cursor_take(&in, taken);
        out->length += made;
        if (out->length > bytes_max)
            return KAFKA_MESSAGE_TOO_LARGE;
    }
    return KAFKA_OK;
}

/* Java's client frames its blocks. Others send one bare block. */
static enum kafka_error snappy_read(struct cursor in, size_t bytes_max, struct gateway_buffer *out)
{
    bool is_framed =
        in.left >= XERIAL_HEAD_BYTES && memcmp(in.at, XERIAL_MAGIC, sizeof(XERIAL_MAGIC)) == 0;
    (void)cursor_take(&in, is_framed ? XERIAL_HEAD_BYTES : 0);
    while (in.left > 0) {
        size_t length = is_framed ? (size_t)number_read(&in, 4) : in.left, made;
        const char *block = cursor_take(&in, length);
        if (in.is_bad || snappy_uncompressed_length(block, length, &made) != SNAPPY_OK)
            return KAFKA_INVALID_RECORD;
        if (out->length + made > bytes_max)
            return KAFKA_MESSAGE_TOO_LARGE;
        if (snappy_uncompress(block, length, (char *)buffer_room(out, made), &made) != SNAPPY_OK)
            return KAFKA_INVALID_RECORD;
        out->length += made;
    }
    return KAFKA_OK;
}

enum kafka_error decompress(unsigned codec, struct blob packed, size_t bytes_max,
                            struct gateway_buffer *out)
{
    const struct cursor in = {packed.bytes, packed.length, false};
    enum kafka_error error = KAFKA_UNSUPPORTED_COMPRESSION_TYPE;
    z_stream gzip = {0};
    LZ4F_dctx *lz4;
    ZSTD_DCtx *zstd;
    if (codec == CODEC_SNAPPY) {
        error = snappy_read(in, bytes_max, out);
    } else if (codec == CODEC_GZIP && inflateInit2(&gzip, GZIP_WINDOW) == Z_OK) {
        error = frames_read(gzip_step, &gzip, in, bytes_max, out);
        (void)inflateEnd(&gzip);
    } else if (codec == CODEC_LZ4 && LZ4F_createDecompressionContext(&lz4, LZ4F_VERSION) == 0) {
        error = frames_read(lz4_step, lz4, in, bytes_max, out);
        (void)LZ4F_freeDecompressionContext(lz4);
    } else if (codec == CODEC_ZSTD && (zstd = ZSTD_createDCtx())) {
        error = frames_read(zstd_step, zstd, in, bytes_max, out);
        (void)ZSTD_freeDCtx(zstd);
    }
    return error;
}
