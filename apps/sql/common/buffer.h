/* SPDX-License-Identifier: Apache-2.0
 *
 * Values, errors and writing to the gateway's buffers, which every part of leat-sql uses. Callers
 * bound the sizes. An allocation that fails nevertheless ends the process.
 */
#ifndef SQL_BUFFER_H
#define SQL_BUFFER_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gateway/buffer.h"

#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))
#define PRINTF(index)   __attribute__((format(printf, index, (index) + 1)))

/* The last two are the digits of a parameter or variable as text. SQLite never sees them. */
enum value_type {
    VALUE_NULL,
    VALUE_INTEGER,
    VALUE_REAL,
    VALUE_TEXT,
    VALUE_BLOB,
    VALUE_DECIMAL,
    VALUE_UNSIGNED
};

/* It does not own its bytes, and they need not end in a zero. */
struct value {
    enum value_type type;
    int64_t integer;
    double real;
    const char *bytes;
    size_t length;
};

/* An error for the client. */
struct fault {
    int code; /* MySQL's number (errors.h) */
    char text[400];
};

void *memory_zeroed(size_t bytes);
void *memory_resize(void *memory, size_t bytes);
/* The copy ends in a zero. */
char *memory_copy(const void *data, size_t length);

/* Adds `length` bytes for the caller to fill. */
uint8_t *buffer_extend(struct gateway_buffer *buffer, size_t length);
void buffer_add(struct gateway_buffer *buffer, const void *data, size_t length);
/* Adds the low `bytes` bytes of a number, least significant first. */
void buffer_add_number(struct gateway_buffer *buffer, uint64_t number, unsigned bytes);
void buffer_add_value(struct gateway_buffer *buffer, const struct value *value);
/* Reads what buffer_add_value wrote, and returns the position after it. */
size_t buffer_get_value(const struct gateway_buffer *buffer, size_t position,
                        struct value *ret_value);
/* Empties the buffer, and frees its memory if it is large. */
void buffer_clear(struct gateway_buffer *buffer);

struct value value_text(const char *text); /* NULL gives VALUE_NULL */
struct value value_integer(int64_t integer);
struct value value_real(double real);
struct value value_bytes(enum value_type type, const void *bytes, size_t length);
bool value_is_same(const struct value *left, const struct value *right);

uint64_t hash_bytes(uint64_t hash, const void *data, size_t length);
/* It ignores the case of ASCII letters. */
uint64_t hash_name(uint64_t hash, struct value name);

/* Returns `code`. */
int fault_set(struct fault *fault, int code, const char *format, ...) PRINTF(3);

#endif
