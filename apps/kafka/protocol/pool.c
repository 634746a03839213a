/* SPDX-License-Identifier: Apache-2.0
 *
 * A pool is a list of blocks that grow with it.
 */
#include "protocol/pool.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BLOCK_BYTES_MIN 256u
#define BLOCK_BYTES_MAX 4096u

struct pool_block {
    struct pool_block *next;
    uint64_t bytes[];
};

struct pool_adoptee {
    struct pool_adoptee *next;
    void *memory;
};

static void *checked(void *memory)
{
    if (memory)
        return memory;
    (void)fputs("leat-kafka: out of memory\n", stderr);
    _Exit(1);
}

void *memory_take(size_t bytes)
{
    return checked(calloc(1, bytes));
}

uint8_t *buffer_room(struct gateway_buffer *buffer, size_t more)
{
    return checked(gateway_buffer_reserve(buffer, more));
}

void buffer_put(struct gateway_buffer *buffer, const void *data, size_t length)
{
    if (length > 0)
        memcpy(buffer_room(buffer, length), data, length);
    buffer->length += length;
}

static uint8_t *pool_reserve(struct pool *pool, size_t bytes)
{
    bytes = roundup(bytes, sizeof(uint64_t));
    if (!pool->next || bytes > pool->left) {
        pool->left = MAX(bytes, MIN(BLOCK_BYTES_MIN + pool->held_bytes, BLOCK_BYTES_MAX));
        struct pool_block *block = checked(malloc(sizeof(*block) + pool->left));
        block->next = pool->blocks;
        pool->blocks = block;
        pool->next = (uint8_t *)block->bytes;
        pool->held_bytes += pool->left;
    }
    pool->next += bytes;
    pool->left -= bytes;
    return pool->next - bytes;
}

void *pool_take(struct pool *pool, size_t bytes)
{
    return memset(pool_reserve(pool, bytes), 0, bytes);
}

void *pool_copy(struct pool *pool, const void *data, size_t length)
{
    uint8_t *copy = pool_reserve(pool, length + 1);
    if (length > 0)
        memcpy(copy, data, length);
    copy[length] = 0;
    return copy;
}

char *pool_string(struct pool *pool, const char *text)
{
    return text ? pool_copy(pool, text, strlen(text)) : NULL;
}

char *pool_print(struct pool *pool, const char *format, ...)
{
    char *text = NULL;
    va_list arguments;
    va_start(arguments, format);
    int length = vasprintf(&text, format, arguments);
    va_end(arguments);
    char *copy = pool_copy(pool, checked(length < 0 ? NULL : text), (size_t)length);
    free(text);
    return copy;
}

struct blob pool_adopt(struct pool *pool, struct gateway_buffer *buffer)
{
    const struct blob blob = {buffer->bytes, buffer->length};
    struct pool_adoptee *adoptee = POOL_NEW(pool, struct pool_adoptee, 1);
    *adoptee = (struct pool_adoptee){pool->adoptees, buffer->bytes};
    pool->adoptees = adoptee;
    pool->held_bytes += blob.length;
    *buffer = (struct gateway_buffer){0};
    return blob;
}

void pool_release(struct pool *pool)
{
    for (const struct pool_adoptee *adoptee = pool->adoptees; adoptee; adoptee = adoptee->next)
        free(adoptee->memory);
    for (struct pool_block *block; (block = pool->blocks);) {
        pool->blocks = block->next;
        free(block);
    }
    *pool = (struct pool){0};
}
