/* SPDX-License-Identifier: Apache-2.0
 *
 * The interpreter of layouts. Its recursion is as deep as the tables, whatever the input is.
 */
#include "protocol/codec.h"

#include <string.h>

#include "protocol/numbers.h"

#define HOLE_BYTES_MIN 4096u

struct array {
    uint8_t *items;
    size_t count;
};

/* A member of any type. Numbers are little-endian, so a narrow one is the start of `number`. */
union member {
    int64_t number;
    const char *string;
    struct blob blob;
    struct array array;
};

static size_t item_bytes(const struct field *field)
{
    static const size_t bytes[] = {
        1, 1, 2, 4, 8, sizeof(char *), sizeof(struct blob), sizeof(struct blob)};
    return field->type == FIELD_STRUCT ? field->item->bytes : bytes[field->type];
}

static size_t member_bytes(const struct field *field)
{
    return field->is_array ? sizeof(struct array) : item_bytes(field);
}

static union member member_load(const void *from, size_t bytes)
{
    union member member = {.array = {0}};
    memcpy(&member, from, bytes);
    return member;
}

static bool field_is_in(const struct field *field, struct dialect dialect)
{
    return dialect.version >= field->first && dialect.version <= field->last;
}

static bool item_is_nullable(const struct field *field)
{
    return field->is_nullable && !field->is_array;
}

static union member field_default(const struct field *field)
{
    union member member = {.array = {0}};
    if (field->type == FIELD_STRING && !field->is_array && !field->is_nullable)
        member.string = "";
    else
        member.number = field->otherwise;
    return member;
}

/* ---- reading ---- */

struct reading {
    struct dialect dialect;
    struct cursor *in;
    struct pool *pool;
    size_t items_left;
};

static void struct_read(struct reading *reading, const struct layout *layout, uint8_t *to);

void codec_skip_tags(struct cursor *in)
{
    for (uint64_t count = varint_read(in); count > 0 && !in->is_bad; count--) {
        (void)varint_read(in);
        (void)cursor_take(in, varint_read(in));
    }
}

/* -1: null, or malformed. Every item takes a byte at least. */
static int64_t length_read(struct reading *reading, unsigned bytes, bool is_nullable)
{
    struct cursor *in = reading->in;
    int64_t length =
        reading->dialect.is_flexible ? (int64_t)(varint_read(in) - 1) : number_read(in, bytes);
    in->is_bad |= length < (is_nullable ? -1 : 0) || length > (int64_t)in->left ||
                  (bytes == 2 && length > INT16_MAX);
    return in->is_bad ? -1 : length;
}

static void item_read(struct reading *reading, const struct field *field, void *to)
{
    union member member = {.array = {0}};
    if (field->type == FIELD_STRUCT) {
        struct_read(reading, field->item, to);
        return;
    }
    if (field->type <= FIELD_INT64) {
        int64_t number = number_read(reading->in, (unsigned)item_bytes(field));
        member.number = field->type == FIELD_BOOL ? number != 0 : number;
    } else {
        int64_t length =
            length_read(reading, field->type == FIELD_BYTES ? 4 : 2, item_is_nullable(field));
        if (length >= 0)
            member.blob = (struct blob){(const uint8_t *)cursor_take(reading->in, (uint64_t)length),
                                        (size_t)length};
        if (length >= 0 && field->type == FIELD_STRING) {
            member.string = pool_copy(reading->pool, member.blob.bytes, (size_t)length);
            reading->in->is_bad |= strlen(member.string) != (size_t)length;
        }
    }
    memcpy(to, &member, item_bytes(field));
}

static struct array array_read(struct reading *reading, const struct field *field)
{
    int64_t count = length_read(reading, 4, field->is_nullable);
    reading->in->is_bad |= count > (int64_t)reading->items_left;
    if (count < 0 || reading->in->is_bad)
        return (struct array){0};
    struct array array = {pool_take(reading->pool, (size_t)count * item_bytes(field)),
                          (size_t)count};
    reading->items_left -= array.count;
    for (size_t i = 0; i < array.count && !reading->in->is_bad; i++)
        item_read(reading, field, array.items + i * item_bytes(field));
    return array;
}

static void struct_read(struct reading *reading, const struct layout *layout, uint8_t *to)
{
    for (size_t i = 0; i < layout->field_count; i++) {
        const struct field *field = &layout->fields[i];
        union member member = field_default(field);
        if (field_is_in(field, reading->dialect) && field->is_array)
            member.array = array_read(reading, field);
        else if (field_is_in(field, reading->dialect))
            item_read(reading, field, &member);
        if (field->at != FIELD_UNUSED)
            memcpy(to + field->at, &member, member_bytes(field));
    }
    if (reading->dialect.is_flexible)
        codec_skip_tags(reading->in);
}

void *codec_read(const struct layout *layout, struct dialect dialect, struct cursor *in,
                 struct pool *pool)
{
    void *value = pool_take(pool, layout->bytes);
    struct_read(&(struct reading){dialect, in, pool, CODEC_ITEMS_MAX}, layout, value);
    return in->is_bad ? NULL : value;
}

/* ---- writing ---- */

void codec_put_number(struct gateway_buffer *out, int64_t value, unsigned bytes)
{
    number_write(buffer_room(out, bytes), value, bytes);
    out->length += bytes;
}

static void length_write(struct dialect dialect, int64_t length, unsigned bytes,
                         struct gateway_buffer *out)
{
    uint8_t *to = buffer_room(out, VARINT_BYTES_MAX);
    out->length += (size_t)((dialect.is_flexible ? varint_write(to, (uint64_t)(length + 1))
                                                 : number_write(to, length, bytes)) -
                            to);
}

static void item_write(const struct field *field, struct dialect dialect, const void *from,
                       struct gateway_buffer *out, struct codec_holes *holes)
{
    if (field->type == FIELD_STRUCT) {
        codec_write_sparse(field->item, dialect, from, out, holes);
        return;
    }
    union member member = member_load(from, item_bytes(field));
    if (field->type <= FIELD_INT64) {
        codec_put_number(out, member.number, (unsigned)item_bytes(field));
        return;
    }
    if (field->type == FIELD_STRING && member.string)
        member.blob.length = strnlen(member.string, INT16_MAX);
    bool is_null = !member.blob.bytes && item_is_nullable(field);
    length_write(dialect, is_null ? -1 : (int64_t)member.blob.length,
                 field->type == FIELD_BYTES ? 4 : 2, out);
    if (holes && holes->count < CODEC_HOLES_MAX && member.blob.length >= HOLE_BYTES_MIN) {
        holes->each[holes->count++] = (struct codec_hole){out->length, member.blob};
        holes->bytes += member.blob.length;
    } else {
        buffer_put(out, member.blob.bytes, member.blob.length);
    }
}

static void tags_write(const struct field *last, const uint8_t *value, struct gateway_buffer *out)
{
    const struct blob tags =
        last->is_tags ? member_load(value + last->at, sizeof(tags)).blob : (struct blob){0};
    if (tags.length > 0)
        buffer_put(out, tags.bytes, tags.length);
    else
        codec_put_number(out, 0, 1);
}

void codec_write(const struct layout *layout, struct dialect dialect, const void *value,
                 struct gateway_buffer *out)
{
    codec_write_sparse(layout, dialect, value, out, NULL);
}

void codec_write_sparse(const struct layout *layout, struct dialect dialect, const void *value,
                        struct gateway_buffer *out, struct codec_holes *holes)
{
    for (size_t i = 0; i < layout->field_count; i++) {
        const struct field *field = &layout->fields[i];
        if (!field_is_in(field, dialect))
            continue;
        union member member =
            field->at == FIELD_UNUSED
                ? field_default(field)
                : member_load((const uint8_t *)value + field->at, member_bytes(field));
        if (!field->is_array) {
            item_write(field, dialect, &member, out, holes);
            continue;
        }
        const struct array array = member.array;
        length_write(dialect, !array.items && field->is_nullable ? -1 : (int64_t)array.count, 4,
                     out);
        for (size_t k = 0; array.items && k < array.count; k++)
            item_write(field, dialect, array.items + k * item_bytes(field), out, holes);
    }
    if (dialect.is_flexible)
        tags_write(&layout->fields[layout->field_count - 1], value, out);
}

/* ---- copying: each pointer is replaced by one to a copy ---- */

static void struct_detach(const struct layout *layout, uint8_t *value, struct pool *pool);

static void item_detach(const struct field *field, uint8_t *item, struct pool *pool)
{
    if (field->type == FIELD_STRUCT)
        struct_detach(field->item, item, pool);
    if (field->type == FIELD_STRUCT || field->type <= FIELD_INT64)
        return;
    union member member = member_load(item, item_bytes(field));
    if (field->type == FIELD_STRING)
        member.string =
            pool_string(pool, member.string || item_is_nullable(field) ? member.string : "");
    else if (member.blob.bytes || !item_is_nullable(field))
        member.blob.bytes = pool_copy(pool, member.blob.bytes, member.blob.length);
    memcpy(item, &member, item_bytes(field));
}

static void struct_detach(const struct layout *layout, uint8_t *value, struct pool *pool)
{
    for (size_t i = 0; i < layout->field_count; i++) {
        const struct field *field = &layout->fields[i];
        if (field->at == FIELD_UNUSED)
            continue;
        struct array array = {value + field->at, 1};
        if (field->is_array) {
            array = member_load(value + field->at, sizeof(array)).array;
            if (!array.items && field->is_nullable)
                continue;
            array.items = pool_copy(pool, array.items, array.count * item_bytes(field));
            memcpy(value + field->at, &array, sizeof(array));
        }
        for (size_t k = 0; k < array.count; k++)
            item_detach(field, array.items + k * item_bytes(field), pool);
    }
}

void *codec_copy(const struct layout *layout, const void *value, struct pool *pool)
{
    void *copy = pool_copy(pool, value, layout->bytes);
    struct_detach(layout, copy, pool);
    return copy;
}
