/* SPDX-License-Identifier: Apache-2.0
 *
 * Parses and writes the packets of the MySQL protocol, version 4.1 and later.
 */
#include "server/wire.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "dialect/parser.h"

#define COLLATION_UTF8MB4 45u
#define COLLATION_BINARY  63u
#define LOGIN_FIXED_BYTES 32u
#define FLOATING_SCALE    31u

enum column_flag {
    FLAG_NOT_NULL = 1,
    FLAG_PRIMARY = 2,
    FLAG_BLOB = 16,
    FLAG_UNSIGNED = 32,
    FLAG_BINARY = 128,
    FLAG_ENUM = 256,
    FLAG_AUTO = 512,
};

/* ---- reading ---- */

size_t assembler_feed(struct assembler *assembler, const uint8_t *data, size_t length,
                      size_t bytes_max)
{
    size_t used = 0;
    while (!assembler->is_complete && used < length) {
        const uint8_t *header = assembler->header;
        size_t taken =
            length - used < assembler->frame_left ? length - used : assembler->frame_left;
        if (assembler->header_bytes < 4) {
            assembler->header[assembler->header_bytes++] = data[used++];
            if (assembler->header_bytes < 4)
                continue;
            assembler->frame_left = header[0] | header[1] << 8 | header[2] << 16;
            assembler->is_too_large |= assembler->packet.length + assembler->frame_left > bytes_max;
        } else {
            buffer_add(&assembler->packet, data + used, assembler->is_too_large ? 0 : taken);
            used += taken;
            assembler->frame_left -= taken;
        }
        if (assembler->frame_left == 0) {
            assembler->header_bytes = 0;
            assembler->is_complete = (header[0] & header[1] & header[2]) != 0xff;
        }
    }
    return used;
}

void assembler_reset(struct assembler *assembler)
{
    buffer_clear(&assembler->packet);
    assembler->is_complete = assembler->is_too_large = false;
}

static struct value cursor_bytes(struct cursor *cursor, uint64_t length)
{
    const char *bytes = cursor_take(cursor, length);
    return (struct value){VALUE_TEXT, .bytes = bytes, .length = cursor->is_bad ? 0 : length};
}

static struct value cursor_counted(struct cursor *cursor)
{
    uint64_t first = cursor_number(cursor, 1);
    cursor->is_bad |= first == 0xfb || first == 0xff;
    return cursor_bytes(
        cursor,
        first < 0xfb ? first : cursor_number(cursor, first == 0xfe ? 8 : (unsigned)first - 0xfa));
}

bool wire_is_tls_request(const struct gateway_buffer *packet)
{
    return packet->length == LOGIN_FIXED_BYTES && (packet->bytes[1] << 8 & CLIENT_TLS);
}

bool wire_parse_login(const struct gateway_buffer *packet, struct login *ret_login)
{
    struct cursor cursor = {packet->bytes, packet->length, false};
    struct login login = {
        .capabilities = (uint32_t)cursor_number(&cursor, 4), .database = "", .plugin = ""};
    cursor_number(&cursor, 4);
    login.collation = (unsigned)cursor_number(&cursor, 1);
    cursor_bytes(&cursor, LOGIN_FIXED_BYTES - 9);
    login.user = cursor_string(&cursor);
    login.response = login.capabilities & CLIENT_LONG_RESPONSE
                         ? cursor_counted(&cursor)
                         : cursor_bytes(&cursor, cursor_number(&cursor, 1));
    if ((login.capabilities & CLIENT_WITH_DATABASE) && cursor.left)
        login.database = cursor_string(&cursor);
    if ((login.capabilities & CLIENT_PLUGIN) && cursor.left)
        login.plugin = cursor_string(&cursor);
    if (cursor.is_bad || !(login.capabilities & CLIENT_PROTOCOL_41))
        return false;
    *ret_login = login;
    return true;
}

bool wire_parse_change_user(struct cursor *cursor, uint32_t capabilities, struct login *ret_login)
{
    struct login login = {.capabilities = capabilities, .plugin = ""};
    login.user = cursor_string(cursor);
    login.response = cursor_bytes(cursor, cursor_number(cursor, 1));
    login.database = cursor_string(cursor);
    if (cursor->left)
        login.collation = (unsigned)cursor_number(cursor, 2);
    if (cursor->is_bad)
        return false;
    *ret_login = login;
    return true;
}

static struct value parse_temporal(struct cursor *outer, enum field field, char *text)
{
    struct value bytes = cursor_bytes(outer, cursor_number(outer, 1));
    uint8_t part[12] = {0};
    uint32_t micros, days;
    outer->is_bad |= bytes.length > sizeof(part);
    memcpy(part, bytes.bytes, outer->is_bad ? 0 : bytes.length);
    memcpy(&micros, part + (field == FIELD_TIME ? 8 : 7), 4);
    memcpy(&days, part + 1, 4);
    int length;
    if (field == FIELD_TIME)
        length = sprintf(text, "%s%02llu:%02u:%02u", part[0] ? "-" : "", days * 24ull + part[5],
                         part[6], part[7]);
    else
        length = sprintf(text, "%04u-%02u-%02u", part[0] | part[1] << 8, part[2], part[3]);
    if (field != FIELD_TIME && field != FIELD_DATE)
        length += sprintf(text + length, " %02u:%02u:%02u", part[4], part[5], part[6]);
    if (micros && field != FIELD_DATE)
        sprintf(text + length, ".%06u", micros);
    return value_text(text);
}

static unsigned integer_bytes(enum field field)
{
    return field == FIELD_TINY                           ? 1
           : field == FIELD_SHORT || field == FIELD_YEAR ? 2
           : field == FIELD_LONG || field == FIELD_INT24 ? 4
           : field == FIELD_LONGLONG                     ? 8
                                                         : 0;
}

static bool is_temporal(enum field field)
{
    return field == FIELD_DATE || field == FIELD_TIME || field == FIELD_DATETIME ||
           field == FIELD_TIMESTAMP;
}

static struct value parse_parameter(struct cursor *cursor, enum field field, bool is_unsigned,
                                    char *text)
{
    unsigned bytes = integer_bytes(field);
    if (bytes) {
        uint64_t number = cursor_number(cursor, bytes),
                 sign = is_unsigned ? 0 : UINT64_C(1) << (8 * bytes - 1);
        if (is_unsigned && number > INT64_MAX)
            return value_bytes(VALUE_UNSIGNED, text,
                               (size_t)sprintf(text, "%llu", (unsigned long long)number));
        return value_integer((int64_t)((number ^ sign) - sign));
    }
    if (field == FIELD_FLOAT || field == FIELD_DOUBLE) {
        union {
            uint64_t bits;
            float single;
            double real;
        } number = {cursor_number(cursor, field == FIELD_FLOAT ? 4 : 8)};
        return value_real(field == FIELD_FLOAT ? number.single : number.real);
    }
    if (is_temporal(field))
        return parse_temporal(cursor, field, text);
    if (field == FIELD_NULL)
        return value_text(NULL);
    cursor->is_bad |= field > FIELD_BIT && field < FIELD_JSON;
    struct value value = cursor_counted(cursor);
    if (field == FIELD_DECIMAL || field == FIELD_OLD_DECIMAL)
        value.type = VALUE_DECIMAL;
    return value;
}

bool wire_parse_parameters(struct cursor *cursor, unsigned count, struct gateway_buffer *types,
                           struct value *values, char *texts)
{
    cursor_bytes(cursor, 5); /* flags and the iteration count */
    if (count == 0)
        return !cursor->is_bad;
    struct value nulls = cursor_bytes(cursor, (count + 7) / 8);
    if (cursor_number(cursor, 1)) {
        struct value sent = cursor_bytes(cursor, 2 * (uint64_t)count);
        types->length = 0;
        buffer_add(types, sent.bytes, sent.length);
    }
    if (cursor->is_bad || types->length != 2 * (size_t)count)
        return false;
    for (size_t i = 0; i < count; i++) {
        enum field field = types->bytes[2 * i];
        if (values[i].type == VALUE_NULL && !(nulls.bytes[i / 8] >> i % 8 & 1))
            values[i] = parse_parameter(cursor, field, types->bytes[2 * i + 1] & 0x80,
                                        texts + i * TEMPORAL_PARAMETER_BYTES);
        if (values[i].type == VALUE_TEXT && field >= FIELD_TINY_BLOB && field <= FIELD_BLOB)
            values[i].type = VALUE_BLOB; /* also long data */
    }
    return !cursor->is_bad;
}

/* ---- writing ---- */

static void add(struct output *output, uint64_t number, unsigned bytes)
{
    buffer_add_number(&output->buffer, number, bytes);
}

static void add_length(struct output *output, uint64_t number)
{
    unsigned bytes = number < 0xfb ? 1 : number < 1 << 16 ? 2 : number < 1 << 24 ? 3 : 8;
    if (bytes > 1)
        add(output, bytes == 8 ? 0xfe : 0xfa + bytes, 1);
    add(output, number, bytes);
}

static void add_counted(struct output *output, struct value value)
{
    add_length(output, value.length);
    buffer_add(&output->buffer, value.bytes, value.length);
}

static void add_text(struct output *output, struct value text)
{
    struct gateway_buffer converted = {0};
    if (output->is_latin1) {
        text_to_latin1(&converted, text.bytes, text.length);
        text = value_bytes(VALUE_TEXT, converted.bytes, converted.length);
    }
    add_counted(output, text);
    gateway_buffer_release(&converted);
}

void wire_begin(struct output *output)
{
    output->packet_begin = output->buffer.length;
    add(output, 0, 4);
}

void wire_end(struct output *output)
{
    for (size_t at = output->packet_begin;; at += 4) {
        size_t left = output->buffer.length - at - 4;
        uint32_t length = left < FRAME_BYTES ? (uint32_t)left : FRAME_BYTES;
        uint32_t header = length | (uint32_t)output->sequence++ << 24;
        memcpy(output->buffer.bytes + at, &header, 4);
        if (length < FRAME_BYTES)
            return;
        buffer_extend(&output->buffer, 4);
        at += FRAME_BYTES;
        memmove(output->buffer.bytes + at + 8, output->buffer.bytes + at + 4, left - FRAME_BYTES);
    }
}

void wire_packet(struct output *output, const void *data, size_t length)
{
    wire_begin(output);
    buffer_add(&output->buffer, data, length);
    wire_end(output);
}

void wire_greeting(struct output *output, uint32_t id, uint32_t capabilities, const char *scramble,
                   const char *plugin)
{
    static const char version[] = SERVER_VERSION "-leat";
    wire_begin(output);
    add(output, 10, 1);
    buffer_add(&output->buffer, version, sizeof(version));
    add(output, id, 4);
    buffer_add(&output->buffer, scramble, 8);
    add(output, 0, 1);
    add(output, capabilities, 2);
    add(output, COLLATION_UTF8MB4, 1);
    add(output, STATUS_AUTOCOMMIT, 2);
    add(output, capabilities >> 16, 2);
    add(output, SCRAMBLE_BYTES + 1, 1);
    add(output, 0, 10);
    buffer_add(&output->buffer, scramble + 8, SCRAMBLE_BYTES - 8);
    add(output, 0, 1);
    buffer_add(&output->buffer, plugin, strlen(plugin) + 1);
    wire_end(output);
}

void wire_ok(struct output *output, uint64_t affected, uint64_t insert_id, unsigned status,
             const char *info)
{
    wire_begin(output);
    add(output, 0, 1);
    add_length(output, affected);
    add_length(output, insert_id);
    add(output, status, 2);
    add(output, output->has_warning, 2);
    if (info)
        add_counted(output, value_text(info));
    wire_end(output);
}

void wire_eof(struct output *output, unsigned status)
{
    wire_begin(output);
    add(output, 0xfe, 1);
    add(output, output->has_warning, 2);
    add(output, status, 2);
    wire_end(output);
}

void wire_error(struct output *output, const struct fault *fault)
{
#define STATE_OF(name, number, state) {number, state},
    static const struct {
        int code;
        const char *state;
    } states[] = {SQL_ERRORS(STATE_OF)};
    const char *state = "HY000";
    for (size_t i = 0; i < COUNT_OF(states); i++)
        if (states[i].code == fault->code)
            state = states[i].state;
    wire_begin(output);
    add(output, 0xff, 1);
    add(output, (unsigned)fault->code, 2);
    add(output, '#', 1);
    buffer_add(&output->buffer, state, 5);
    if (output->is_latin1)
        text_to_latin1(&output->buffer, fault->text, strlen(fault->text));
    else
        buffer_add(&output->buffer, fault->text, strlen(fault->text));
    wire_end(output);
}

void wire_count(struct output *output, unsigned count)
{
    wire_begin(output);
    add_length(output, count);
    wire_end(output);
}

static enum field field_of(const struct type *type)
{
    static const enum field of_kind[] = {FIELD_NULL,       FIELD_LONGLONG,   FIELD_DECIMAL,
                                         FIELD_DOUBLE,     FIELD_VAR_STRING, FIELD_STRING,
                                         FIELD_VAR_STRING, FIELD_DATE,       FIELD_DATETIME,
                                         FIELD_TIME,       FIELD_VAR_STRING};
    return type->is_json    ? FIELD_JSON
           : type->declared ? type->declared->field
                            : of_kind[type->kind];
}

void wire_column(struct output *output, const struct result_column *column)
{
    const struct type *type = &column->type;
    enum field field = field_of(type);
    bool is_text = kind_has_collation(type->kind) && type->collation != COLLATION_BYTES;
    uint64_t length = type->length                         ? type->length
                      : is_text || type->kind == KIND_BLOB ? 0xffff
                                                           : 20;
    if (type->kind == KIND_DECIMAL)
        length = (type->length ? type->length : 65) + 1 + (type->scale > 0);
    length *= is_text && !output->is_latin1 ? 4 : 1;
    unsigned flags =
        (column->is_required ? FLAG_NOT_NULL : 0) | (column->is_key ? FLAG_PRIMARY : 0) |
        (column->is_auto ? FLAG_AUTO : 0) | (type->is_unsigned ? FLAG_UNSIGNED : 0) |
        (field == FIELD_BLOB ? FLAG_BLOB : 0) | (type->kind == KIND_ENUM ? FLAG_ENUM : 0) |
        (type->kind >= KIND_BLOB ? FLAG_BINARY : 0);
    wire_begin(output);
    add_counted(output, value_text("def"));
    const char *names[] = {column->database, column->table, column->base_table, column->name,
                           column->base_name ? column->base_name : column->name};
    for (size_t i = 0; i < COUNT_OF(names); i++)
        add_text(output, value_text(names[i]));
    add(output, 12, 1);
    add(output, !is_text ? COLLATION_BINARY : output->is_latin1 ? LATIN1_ID : COLLATION_UTF8MB4, 2);
    add(output, length > UINT32_MAX ? UINT32_MAX : length, 4);
    add(output, field, 1);
    add(output, flags, 2);
    add(output,
        type->kind == KIND_REAL && !type->is_fixed        ? FLOATING_SCALE
        : kind_is_temporal(type->kind) && type->scale > 6 ? 6
                                                          : type->scale,
        3);
    wire_end(output);
}

static bool add_temporal(struct output *output, enum field field, const struct value *value)
{
    int64_t micros;
    if (field != FIELD_TIME && date_is_zero(value)) {
        add(output, 0, 1);
        return true;
    }
    if (value->type < VALUE_TEXT ||
        !(field == FIELD_TIME ? time_parse : datetime_parse)(value->bytes, value->length, &micros))
        return false;
    time_t seconds = floor_to(micros, MICROS_PER_SECOND) / MICROS_PER_SECOND;
    uint64_t fraction = (uint64_t)(micros - seconds * MICROS_PER_SECOND);
    struct tm date;
    gmtime_r(&seconds, &date);
    add(output, field == FIELD_DATE ? 4 : (field == FIELD_TIME ? 8 : 7) + (fraction ? 4 : 0), 1);
    if (field == FIELD_TIME)
        add(output, (uint64_t)(seconds / 86400) << 8, 5);
    else
        add(output,
            (uint64_t)(date.tm_year + 1900) | (uint64_t)(date.tm_mon + 1) << 16 |
                (uint64_t)date.tm_mday << 24,
            4);
    if (field != FIELD_DATE)
        add(output,
            (uint64_t)(date.tm_hour | date.tm_min << 8 | date.tm_sec << 16) | fraction << 24,
            fraction ? 7 : 3);
    return true;
}

static bool add_value(struct output *output, const struct type *type, const struct value *value,
                      bool is_binary)
{
    char text[SCALAR_TEXT_BYTES];
    enum field field = is_binary ? field_of(type) : FIELD_STRING;
    if (integer_bytes(field)) {
        add(output, (uint64_t)wide_of(value), integer_bytes(field));
        return value->type == VALUE_INTEGER || (value->type == VALUE_BLOB && type->is_unsigned);
    }
    if (field == FIELD_FLOAT || field == FIELD_DOUBLE) {
        double real = value->type == VALUE_INTEGER ? (double)value->integer : value->real;
        float single = field == FIELD_FLOAT ? (float)real : 0;
        buffer_add(&output->buffer, field == FIELD_FLOAT ? (void *)&single : (void *)&real,
                   field == FIELD_FLOAT ? 4 : 8);
        return value->type < VALUE_TEXT;
    }
    if (is_temporal(field))
        return add_temporal(output, field, value);
    (kind_has_collation(type->kind) ? add_text : add_counted)(output,
                                                              type_format(type, value, text));
    return field != FIELD_NULL;
}

bool wire_row(struct output *output, const struct result_column *columns, const struct value *row,
              unsigned count, bool is_binary)
{
    wire_begin(output);
    size_t nulls = output->buffer.length + 1;
    if (is_binary)
        memset(buffer_extend(&output->buffer, 1 + (count + 9) / 8), 0, 1 + (count + 9) / 8);
    for (unsigned i = 0; i < count; i++) {
        if (row[i].type == VALUE_NULL && is_binary) {
            output->buffer.bytes[nulls + (i + 2) / 8] |= 1u << (i + 2) % 8;
        } else if (row[i].type == VALUE_NULL) {
            add(output, 0xfb, 1);
        } else if (!add_value(output, &columns[i].type, &row[i], is_binary)) {
            output->buffer.length = output->packet_begin;
            return false;
        }
    }
    wire_end(output);
    return true;
}
