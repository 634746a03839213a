/* SPDX-License-Identifier: Apache-2.0
 *
 * The responses of the method Sessions. See shared.h. Each output goes straight into the stream's
 * buffer, where the last message grows until nghttp2 takes some of the buffer.
 *
 * At UNREAD_BYTES all sessions are paused together, since each could otherwise add a large reply.
 * Only those that then get output fall behind in the proxy.
 */
#include "shared.h"

#define RESPONSE_BYTES (256u << 10) /* at which the next output begins another response */

_Static_assert(ENTRY_SLOTS * 20 < RESPONSE_BYTES, "all positions fit into one response");

static void sessions_pause(struct stream *stream, bool is_paused)
{
    const struct slot *slot;
    stream->is_paused = is_paused;
    DL_FOREACH (stream->shared->carried, slot) {
        if (slot->session)
            proxy_pause(slot->session->carried, is_paused);
    }
}

static void response_begin(struct stream *stream)
{
    static const uint8_t empty[PREFIX_BYTES];
    stream_respond(stream);
    gateway_buffer_add(&stream->output, empty, sizeof(empty));
    stream->open_bytes = sizeof(empty);
}

/* Returns the end of the output, or NULL without memory, for which the stream is reset. */
ENTRY_INLINE uint8_t *output_add(struct stream *stream, const struct output_entry *entry)
{
    struct gateway_buffer *output = &stream->output;
    if (stream->open_bytes == 0 || stream->open_bytes >= RESPONSE_BYTES)
        response_begin(stream);
    uint8_t *begin =
        gateway_buffer_reserve(output, ENTRY_HEAD_BYTES + entry->key.length + entry->body.length);
    if (output->has_failed)
        return NULL;
    uint8_t *end = output_put(begin, entry);
    output->length += (size_t)(end - begin);
    stream->open_bytes += (size_t)(end - begin);
    message_put_prefix(end - stream->open_bytes, stream->open_bytes - PREFIX_BYTES);
    if (stream_unsent_bytes(stream) >= UNREAD_BYTES && !stream->is_paused)
        sessions_pause(stream, true);
    return end;
}

void output_reply(void *owner, uint64_t number, uint64_t offset, int error, struct span value)
{
    struct slot *slot = owner;
    slot->position = offset + 1;
    (void)output_add(slot->stream, &(struct output_entry){.kind = OUTPUT_REPLY,
                                                          .error = error,
                                                          .slot = slot->number,
                                                          .position = offset + 1,
                                                          .number = number,
                                                          .body = value});
}

void output_event(void *owner, uint64_t offset, struct span key, struct span value)
{
    struct slot *slot = owner;
    slot->position = offset + 1;
    (void)output_add(slot->stream, &(struct output_entry){.kind = OUTPUT_EVENT,
                                                          .slot = slot->number,
                                                          .position = offset + 1,
                                                          .key = key,
                                                          .body = value});
}

void output_message(const struct slot *slot, enum output_kind kind, const ProtobufCMessage *body)
{
    size_t bytes = body ? protobuf_c_message_get_packed_size(body) : 0;
    uint8_t *end = output_add(slot->stream, &(struct output_entry){.kind = kind,
                                                                   .slot = slot->number,
                                                                   .position = slot->position,
                                                                   .body.length = bytes});
    if (end && body)
        (void)protobuf_c_message_pack(body, end - bytes);
}

void output_empty(struct stream *stream)
{
    response_begin(stream);
    stream->open_bytes = 0;
}

/* While the client does not read, its empty requests share one later answer. */
void output_positions(struct stream *stream)
{
    struct slot *slot;
    stream->shared->owes_positions = stream->is_paused;
    if (stream->is_paused)
        return;
    response_begin(stream);
    DL_FOREACH (stream->shared->carried, slot) {
        if (slot->is_open) {
            slot->position = proxy_position(slot->session->carried);
            output_message(slot, OUTPUT_POSITION, NULL);
        }
    }
    stream->open_bytes = 0;
    if (stream_unsent_bytes(stream) >= UNREAD_BYTES && !stream->is_paused)
        sessions_pause(stream, true);
}

void output_drained(struct stream *stream)
{
    if (!stream->is_paused)
        return;
    sessions_pause(stream, false);
    if (stream->target)
        stream->target->is_due = true;
    stream_park(stream, &grpc.due);
    gateway_wake();
}
