/* SPDX-License-Identifier: Apache-2.0
 *
 * A growing array of bytes. All zeros is an empty buffer. Its users bound its length.
 */
#ifndef LEAT_GATEWAY_BUFFER_H
#define LEAT_GATEWAY_BUFFER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gateway_buffer {
    uint8_t *bytes;
    size_t length, capacity;
    bool has_failed; /* memory ran out, and bytes are missing */
};

/* Returns room for `more` bytes behind `length`, or NULL. */
uint8_t *gateway_buffer_reserve(struct gateway_buffer *buffer, size_t more);
void gateway_buffer_add(struct gateway_buffer *buffer, const void *data, size_t length);
/* Removes the first bytes. A large buffer that becomes empty is freed. */
void gateway_buffer_drop(struct gateway_buffer *buffer, size_t length);
void gateway_buffer_release(struct gateway_buffer *buffer);

#endif
