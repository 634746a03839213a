/* SPDX-License-Identifier: Apache-2.0
 *
 * Buffers, values and errors.
 */
#include "common/buffer.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void *checked(void *memory)
{
    if (memory)
        return memory;
    fputs("leat-sql: out of memory\n", stderr);
    abort();
}

void *memory_zeroed(size_t bytes)
{
    return checked(calloc(1, bytes ? bytes : 1));
}

void *memory_resize(void *memory, size_t bytes)
{
    return checked(realloc(memory, bytes ? bytes : 1));
}

char *memory_copy(const void *data, size_t length)
{
    char *copy = memory_resize(NULL, length + 1);
    if (length)
        memcpy(copy, data, length);
    copy[length] = 0;
    return copy;
}

uint8_t *buffer_extend(struct gateway_buffer *buffer, size_t length)
{
    uint8_t *room = checked(gateway_buffer_reserve(buffer, length));
    buffer->length += length;
    return room;
}

void buffer_add(struct gateway_buffer *buffer, const void *data, size_t length)
{
    if (length)
        memcpy(buffer_extend(buffer, length), data, length);
}

void buffer_add_number(struct gateway_buffer *buffer, uint64_t number, unsigned bytes)
{
    uint8_t *to = buffer_extend(buffer, bytes);
    for (unsigned i = 0; i < bytes; i++, number >>= 8)
        to[i] = (uint8_t)number;
}

void buffer_add_value(struct gateway_buffer *buffer, const struct value *value)
{
    buffer_add_number(buffer, value->type, 1);
    if (value->type == VALUE_INTEGER) {
        buffer_add(buffer, &value->integer, 8);
    } else if (value->type == VALUE_REAL) {
        buffer_add(buffer, &value->real, 8);
    } else if (value->type != VALUE_NULL) {
        buffer_add(buffer, &value->length, sizeof(value->length));
        buffer_add(buffer, value->bytes, value->length);
    }
}

size_t buffer_get_value(const struct gateway_buffer *buffer, size_t position,
                        struct value *ret_value)
{
    const uint8_t *from = buffer->bytes + position + 1;
    *ret_value = (struct value){.type = buffer->bytes[position]};
    if (ret_value->type == VALUE_NULL)
        return position + 1;
    if (ret_value->type == VALUE_INTEGER || ret_value->type == VALUE_REAL) {
        memcpy(&ret_value->integer, from, 8);
        memcpy(&ret_value->real, from, 8);
        return position + 9;
    }
    memcpy(&ret_value->length, from, sizeof(size_t));
    ret_value->bytes = (const char *)from + sizeof(size_t);
    return position + 1 + sizeof(size_t) + ret_value->length;
}

void buffer_clear(struct gateway_buffer *buffer)
{
    gateway_buffer_drop(buffer, buffer->length);
}

struct value value_text(const char *text)
{
    if (!text)
        return (struct value){.type = VALUE_NULL};
    return (struct value){.type = VALUE_TEXT, .bytes = text, .length = strlen(text)};
}

struct value value_integer(int64_t integer)
{
    return (struct value){.type = VALUE_INTEGER, .integer = integer};
}

struct value value_real(double real)
{
    return (struct value){.type = VALUE_REAL, .real = real};
}

struct value value_bytes(enum value_type type, const void *bytes, size_t length)
{
    return (struct value){.type = type, .bytes = bytes, .length = length};
}

bool value_is_same(const struct value *left, const struct value *right)
{
    if (left->type != right->type)
        return false;
    if (left->type >= VALUE_TEXT)
        return left->length == right->length &&
               (!left->length || memcmp(left->bytes, right->bytes, left->length) == 0);
    return left->type == VALUE_REAL ? left->real == right->real : left->integer == right->integer;
}

static uint64_t mix(uint64_t hash, uint64_t word)
{
    hash = (hash ^ word) * 0x9e3779b97f4a7c15u;
    hash = (hash ^ hash >> 32) * 0xd6e8feb86659fd93u;
    return hash ^ hash >> 29;
}

uint64_t hash_bytes(uint64_t hash, const void *data, size_t length)
{
    const uint8_t *from = data;
    uint64_t word;
    hash = mix(hash, length + 1);
    for (; length >= 8; from += 8, length -= 8) {
        memcpy(&word, from, 8);
        hash = mix(hash, word);
    }
    for (word = 0; length > 0; length--)
        word = word << 8 | from[length - 1];
    return mix(hash, word);
}

uint64_t hash_name(uint64_t hash, struct value name)
{
    for (size_t i = 0; i < name.length; i++)
        hash = hash_bytes(hash, &(uint8_t){(uint8_t)tolower((uint8_t)name.bytes[i])}, 1);
    return hash;
}

int fault_set(struct fault *fault, int code, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(fault->text, sizeof(fault->text), format, arguments);
    va_end(arguments);
    fault->code = code;
    return code;
}
