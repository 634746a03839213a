/* SPDX-License-Identifier: Apache-2.0
 *
 * Memory that is freed all at once. Every caller bounds what it takes, so a failed allocation ends
 * the process: the gateway holds nothing that is not in a log.
 */
#ifndef LEAT_KAFKA_POOL_H
#define LEAT_KAFKA_POOL_H

#include <stddef.h>
#include <stdint.h>
#include <sys/param.h>

#include "gateway/buffer.h"

#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))

/* `bytes` is NULL for null, which differs from empty. */
struct blob {
    const uint8_t *bytes;
    size_t length;
};

/* All zeros is an empty pool. */
struct pool {
    struct pool_block *blocks;
    uint8_t *next;
    struct pool_adoptee *adoptees;
    size_t left, held_bytes;
};

void *pool_take(struct pool *pool, size_t bytes) __attribute__((returns_nonnull)); /* zeroed */
void *pool_copy(struct pool *pool, const void *data, size_t length)
    __attribute__((returns_nonnull));                   /* a zero follows */
char *pool_string(struct pool *pool, const char *text); /* NULL gives NULL */
char *pool_print(struct pool *pool, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Takes over the memory of a buffer, which becomes empty. */
struct blob pool_adopt(struct pool *pool, struct gateway_buffer *buffer);
void pool_release(struct pool *pool);

#define POOL_NEW(pool, type, count) ((type *)pool_take(pool, (count) * sizeof(type)))
/* Gives an array of a generated struct room for `count` items. POOL_ARRAY also sets its count. */
#define POOL_ROOM(pool, array, count) ((array) = POOL_NEW(pool, __typeof__(*(array)), count))
#define POOL_ARRAY(pool, array, count)                                                             \
    (array##_count = (count), POOL_ROOM(pool, array, array##_count))

void *memory_take(size_t bytes) __attribute__((returns_nonnull)); /* zeroed; for free() */
/* gateway_buffer_reserve and gateway_buffer_add that do not fail. */
uint8_t *buffer_room(struct gateway_buffer *buffer, size_t more) __attribute__((returns_nonnull));
void buffer_put(struct gateway_buffer *buffer, const void *data, size_t length);

#endif
