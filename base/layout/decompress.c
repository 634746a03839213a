/* SPDX-License-Identifier: Apache-2.0
 *
 * Kafka's four codecs, with a bound on the output. See base/layout/compressed.h.
 */
#include <lz4frame.h>
#include <snappy-c.h>
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "base/layout/compressed.h"
#include "leat/error.h"

#define GZIP_WINDOW       (16 + MAX_WBITS)
#define XERIAL_MAGIC      "\x82SNAPPY"
#define XERIAL_HEAD_BYTES 16u

/* What is left of the input and of the room. */
struct flow {
    const uint8_t *from;
    uint8_t *to;
    size_t from_bytes, to_bytes;
};

static void flow_advance(struct flow *flow, size_t taken, size_t made)
{
    *flow = (struct flow){flow->from + taken, flow->to + made, flow->from_bytes - taken,
                          flow->to_bytes - made};
}

enum step { STEP_FAILED, STEP_LACKS_MEMORY, STEP_IN_FRAME, STEP_FRAME_ENDED };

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
    return rc == Z_OK || rc == Z_BUF_ERROR ? STEP_IN_FRAME
           : rc == Z_MEM_ERROR             ? STEP_LACKS_MEMORY
                                           : STEP_FAILED;
}

static enum step lz4_step(void *context, const uint8_t *from, size_t *from_bytes, uint8_t *to,
                          size_t *to_bytes)
{
    size_t rc = LZ4F_decompress(context, to, to_bytes, from, from_bytes, NULL);
    if (LZ4F_isError(rc)) /* the shared library exports no error codes */
        return strcmp(LZ4F_getErrorName(rc), "ERROR_allocation_failed") == 0 ? STEP_LACKS_MEMORY
                                                                             : STEP_FAILED;
    return rc == 0 ? STEP_FRAME_ENDED : STEP_IN_FRAME;
}

static int frames_read(stepper *step, void *context, struct flow *flow)
{
    for (enum step last = STEP_IN_FRAME; flow->from_bytes > 0 || last != STEP_FRAME_ENDED;) {
        size_t taken = flow->from_bytes, made = flow->to_bytes;
        last = step(context, flow->from, &taken, flow->to, &made);
        if (last == STEP_FAILED || last == STEP_LACKS_MEMORY)
            return last == STEP_FAILED ? LEAT_EMALFORMED : LEAT_ENOMEM;
        if (taken + made == 0)
            return flow->to_bytes == 0 ? LEAT_ETOOBIG : LEAT_EMALFORMED;
        flow_advance(flow, taken, made);
    }
    return LEAT_OK;
}

static int gzip_read(struct flow *flow)
{
    z_stream stream = {0};
    if (inflateInit2(&stream, GZIP_WINDOW) != Z_OK)
        return LEAT_ENOMEM;
    int rc = frames_read(gzip_step, &stream, flow);
    (void)inflateEnd(&stream);
    return rc;
}

static int lz4_read(struct flow *flow)
{
    LZ4F_dctx *context;
    if (LZ4F_createDecompressionContext(&context, LZ4F_VERSION) != 0)
        return LEAT_ENOMEM;
    int rc = frames_read(lz4_step, context, flow);
    (void)LZ4F_freeDecompressionContext(context);
    return rc;
}

/* In one call, which needs no memory for the window that the frame names. */
static int zstd_read(struct leat_decompressor *decompressor, struct flow *flow)
{
    if (!decompressor->zstd && !(decompressor->zstd = ZSTD_createDCtx()))
        return LEAT_ENOMEM;
    size_t rc = ZSTD_decompressDCtx(decompressor->zstd, flow->to, flow->to_bytes, flow->from,
                                    flow->from_bytes);
    if (ZSTD_isError(rc))
        return ZSTD_getErrorCode(rc) == ZSTD_error_dstSize_tooSmall ? LEAT_ETOOBIG
                                                                    : LEAT_EMALFORMED;
    flow_advance(flow, flow->from_bytes, rc);
    return LEAT_OK;
}

/* Java's client frames its blocks. Others send one bare block. */
static int snappy_read(struct flow *flow)
{
    bool is_framed = flow->from_bytes >= XERIAL_HEAD_BYTES &&
                     memcmp(flow->from, XERIAL_MAGIC, sizeof(XERIAL_MAGIC)) == 0;
    flow_advance(flow, is_framed ? XERIAL_HEAD_BYTES : 0, 0);
    while (flow->from_bytes > 0) {
        size_t length = is_framed ? SIZE_MAX : flow->from_bytes, made = flow->to_bytes;
        uint32_t listed;
        if (is_framed && flow->from_bytes >= sizeof(listed)) {
            memcpy(&listed, flow->from, sizeof(listed));
            flow_advance(flow, sizeof(listed), 0);
            length = __builtin_bswap32(listed);
        }
        if (length > flow->from_bytes)
            return LEAT_EMALFORMED;
        snappy_status rc =
            snappy_uncompress((const char *)flow->from, length, (char *)flow->to, &made);
        if (rc != SNAPPY_OK)
            return rc == SNAPPY_BUFFER_TOO_SMALL ? LEAT_ETOOBIG : LEAT_EMALFORMED;
        flow_advance(flow, length, made);
    }
    return LEAT_OK;
}

int leat_decompress(struct leat_decompressor *decompressor, unsigned codec, const uint8_t *from,
                    size_t from_bytes, uint8_t *to, size_t *to_bytes)
{
    struct flow flow = {from, to, from_bytes, *to_bytes};
    int rc = codec == LEAT_CODEC_GZIP     ? gzip_read(&flow)
             : codec == LEAT_CODEC_SNAPPY ? snappy_read(&flow)
             : codec == LEAT_CODEC_LZ4    ? lz4_read(&flow)
             : codec == LEAT_CODEC_ZSTD   ? zstd_read(decompressor, &flow)
                                          : LEAT_EMALFORMED;
    *to_bytes -= flow.to_bytes;
    return rc;
}

void leat_decompressor_release(struct leat_decompressor *decompressor)
{
    (void)ZSTD_freeDCtx(decompressor->zstd);
    decompressor->zstd = NULL;
}
