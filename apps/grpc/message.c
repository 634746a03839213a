/* SPDX-License-Identifier: Apache-2.0
 *
 * A message on the wire is a byte that says whether it is compressed, its length in four bytes, and
 * the protobuf. See wire.h.
 */
#include <arpa/inet.h>
#include <stdalign.h>
#include <string.h>

#include "wire.h"

/* A message's bytes, and for each call 16 bytes in the message, up to 7 of padding, and up to 128
 * in protobuf-c's list of fields. The arena also bounds the time that one message can take. */
#define ARENA_BYTES (MESSAGE_BYTES + 152u * MESSAGE_CALLS_MAX)

static struct {
    alignas(uint64_t) uint8_t bytes[ARENA_BYTES];
    size_t used;
    bool is_full;
} arena;

static void *arena_take(void *context, size_t bytes)
{
    (void)context;
    if (bytes > ARENA_BYTES - arena.used) {
        arena.is_full = true;
        return NULL;
    }
    void *room = arena.bytes + arena.used;
    arena.used += (bytes + 7) & ~(size_t)7;
    return room;
}

static void arena_give(void *context, void *room)
{
    (void)context, (void)room;
}

size_t message_length(const uint8_t *input)
{
    uint32_t length;
    memcpy(&length, input + 1, sizeof(length));
    return ntohl(length);
}

void message_put_prefix(uint8_t *to, size_t length)
{
    const uint32_t coded = htonl((uint32_t)length);
    to[0] = 0;
    memcpy(to + 1, &coded, sizeof(coded));
}

struct problem message_measure(const uint8_t *input, size_t input_bytes, size_t bytes_max,
                               size_t *ret_bytes)
{
    *ret_bytes = 0;
    if (input_bytes < PREFIX_BYTES)
        return (struct problem){0};
    size_t length = message_length(input);
    if (input[0] == 1)
        return (struct problem){STATUS_UNIMPLEMENTED, "compressed messages are not supported"};
    if (input[0] != 0)
        return (struct problem){STATUS_INVALID_ARGUMENT, "a message has a malformed prefix"};
    if (length > bytes_max)
        return (struct problem){STATUS_RESOURCE_EXHAUSTED,
                                "the message is larger than 4 MiB, or 1 KiB for a health check "
                                "or reflection"};
    *ret_bytes = input_bytes - PREFIX_BYTES >= length ? PREFIX_BYTES + length : 0;
    return (struct problem){0};
}

struct problem message_unpack(const ProtobufCMessageDescriptor *type, const uint8_t *input,
                              size_t bytes, void **ret_message)
{
    static ProtobufCAllocator allocator = {.alloc = arena_take, .free = arena_give};
    arena.used = 0;
    arena.is_full = false;
    *ret_message = protobuf_c_message_unpack(type, &allocator, bytes, input);
    if (*ret_message)
        return (struct problem){0};
    if (arena.is_full)
        return (struct problem){
            STATUS_RESOURCE_EXHAUSTED,
            "the message has too many fields: send at most 65,536 calls in one"};
    return (struct problem){STATUS_INVALID_ARGUMENT, "the message is not what leat.proto defines"};
}

void message_pack(struct gateway_buffer *output, const ProtobufCMessage *message)
{
    size_t bytes = protobuf_c_message_get_packed_size(message);
    uint8_t *room = gateway_buffer_reserve(output, PREFIX_BYTES + bytes);
    if (!room)
        return;
    message_put_prefix(room, bytes);
    output->length += PREFIX_BYTES + protobuf_c_message_pack(message, room + PREFIX_BYTES);
}
