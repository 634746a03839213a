/* SPDX-License-Identifier: Apache-2.0
 *
 * A growing array of bytes. Its users bound its length.
 */
#include "gateway/buffer.h"

#include <stdlib.h>
#include <string.h>

#define BUFFER_FIRST_BYTES 256u
#define BUFFER_KEPT_BYTES  (64u << 10)

uint8_t *gateway_buffer_reserve(struct gateway_buffer *buffer, size_t more)
{
    if (!buffer->bytes || buffer->capacity - buffer->length < more) {
        size_t capacity = buffer->capacity ? 2 * buffer->capacity : BUFFER_FIRST_BYTES;
        if (capacity < buffer->length + more)
            capacity = buffer->length + more;
        uint8_t *bytes = realloc(buffer->bytes, capacity);
        if (!bytes) {
            buffer->has_failed = true;
            return NULL;
        }
        buffer->bytes = bytes;
        buffer->capacity = capacity;
    }
    return buffer->bytes + buffer->length;
}

void gateway_buffer_add(struct gateway_buffer *buffer, const void *data, size_t length)
{
    uint8_t *room = length > 0 ? gateway_buffer_reserve(buffer, length) : NULL;
    if (!room)
        return;
    memcpy(room, data, length);
    buffer->length += length;
}

void gateway_buffer_drop(struct gateway_buffer *buffer, size_t length)
{
    buffer->length -= length;
    if (buffer->length > 0 && length > 0)
        memmove(buffer->bytes, buffer->bytes + length, buffer->length);
    if (buffer->length == 0 && buffer->capacity > BUFFER_KEPT_BYTES && !buffer->has_failed)
        gateway_buffer_release(buffer);
}

void gateway_buffer_release(struct gateway_buffer *buffer)
{
    free(buffer->bytes);
    *buffer = (struct gateway_buffer){0};
}
