/* SPDX-License-Identifier: Apache-2.0
 *
 * A ring of direct replies whose memory anyone may change, and the caller's parser of its stream,
 * from the ring and from the log. The input is a list of steps.
 */
#include "fuzz.h"
#include "protocol/direct_stream.h"
#include "protocol/ring.h"

#define MEMORY_BYTES (sizeof(struct ring_header) + 104)
#define SESSION      7u

enum step { STEP_BYTES, STEP_ITEM, STEP_DAMAGE, STEP_WRITE, STEP_READ, STEP_LOG, STEPS };

static uint64_t take_items(struct direct_stream *stream)
{
    uint64_t replies = 0;
    for (const struct stream_item *item; (item = stream_take_item(stream, &stream->bytes));) {
        LEAT_ASSERT(stream->bytes.head_pos <= stream->bytes.tail_pos);
        fuzz_touch(item + 1, item->key_bytes + item->value_bytes);
        replies += item->kind == TAG_REPLY;
    }
    return replies;
}

static void take_output(struct direct_stream *stream, uint8_t kind, uint64_t number,
                        struct span value)
{
    const struct output output = {.head.tag = {.kind = kind, .session = SESSION, .number = number},
                                  .value = value};
    (void)stream_take_output(stream, &output, 0);
}

static void add_item(struct queue *kept, uint8_t shape, uint64_t *replies)
{
    const struct stream_item item = {.kind = shape & 1 ? TAG_REPLY : TAG_EVENT,
                                     .value_bytes = shape / 2,
                                     .number = *replies += shape & 1};
    void *to = queue_add(kept, stream_item_extent(&item));
    LEAT_ASSERT(to);
    memcpy(memset(to, 0, stream_item_extent(&item)), &item, sizeof(item));
}

static void log_piece(struct direct_stream *stream, const struct queue *kept, uint64_t at,
                      uint64_t length)
{
    if (stream->route == ROUTE_RING)
        stream_leave_ring(stream);
    if (at < kept->tail_pos)
        take_output(stream, TAG_RING_BYTES, at,
                    (struct span){queue_at(kept, at), lesser(length, kept->tail_pos - at)});
    else
        take_output(stream, TAG_RING_END, at, (struct span){0});
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    struct fuzz_input input = {bytes, length};
    struct direct_stream stream = {0};
    struct queue kept = {0};
    struct ring writer, reader;
    uint8_t *memory = calloc(1, MEMORY_BYTES);
    uint64_t replies = 0, taken = 0;
    bool is_honest = true, works = ring_init(&writer, memory, MEMORY_BYTES);
    reader = writer;
    stream_join_ring(&stream, 1, 0);
    take_output(&stream, TAG_RING_BEGIN, 1, (struct span){0});
    while (input.left > 0 && !stream.failure) {
        enum step step = fuzz_u8(&input) % STEPS;
        uint8_t number = fuzz_u8(&input);
        is_honest &= step == STEP_ITEM || step == STEP_WRITE || step == STEP_READ;
        if (step == STEP_BYTES)
            fuzz_take(&input, queue_add(&kept, number + 1u), queue_extent(number + 1u));
        else if (step == STEP_ITEM)
            add_item(&kept, number, &replies);
        else if (step == STEP_DAMAGE)
            memory[number % MEMORY_BYTES] = fuzz_u8(&input);
        else if (step == STEP_WRITE)
            works &= ring_write(&writer, &kept);
        else if (step == STEP_READ && stream.route == ROUTE_RING)
            works &= ring_read(&reader, &stream.bytes, queue_extent(number)) == LEAT_OK;
        else if (step == STEP_LOG)
            log_piece(&stream, &kept, 4ull * number, fuzz_u8(&input));
        taken += take_items(&stream);
    }
    LEAT_ASSERT(!is_honest || (works && !stream.failure &&
                               (reader.position < kept.tail_pos || taken == replies)));
    free(stream.bytes.bytes);
    free(kept.bytes);
    free(memory);
    return 0;
}
