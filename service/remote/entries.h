/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads and writes the entries of the method Sessions: each Input of a request, and each Output of
 * a response (leat.proto). protobuf-c would allocate twice for every call, which costs as much as
 * all the gateway's other work. So only the rare kinds are left to it, as a `body`.
 *
 * A reader takes fields in any order, and skips unknown ones. Tests: tests/fuzz/grpc.c.
 */
#ifndef LEAT_SERVICE_ENTRIES_H
#define LEAT_SERVICE_ENTRIES_H

#include "machine/record.h"

#define ENTRY_SLOTS      4096u
#define ENTRY_HEAD_BYTES 64u /* the most that an entry takes beside its body, key and data */

#define ENTRY_INLINE static inline __attribute__((always_inline))

/* The numbers of the fields. */
enum input_kind { INPUT_NONE, INPUT_ATTACH = 2, INPUT_CALL, INPUT_WINDOW, INPUT_CLOSE };
enum output_kind { OUTPUT_POSITION, OUTPUT_OPENED = 3, OUTPUT_REPLY, OUTPUT_EVENT, OUTPUT_CLOSED };

struct input_entry {
    enum input_kind kind;
    uint64_t slot;
    uint64_t number; /* of a call; or the window */
    uint64_t deadline_ns;
    struct span body; /* a call's data, or a packed Attach */
};

struct output_entry {
    enum output_kind kind;
    int error; /* of a reply: 0, LEAT_EREJECTED or LEAT_ETOOBIG */
    uint64_t slot, position;
    uint64_t number;  /* of a reply */
    struct span key;  /* of an event; NULL: none */
    struct span body; /* the data of a reply or an event, or a packed Opened or Closed */
};

/* ---- reading ---- */

enum wire_type { WIRE_VARINT, WIRE_FIXED64, WIRE_BYTES, WIRE_FIXED32 = 5 };

#define WIRE_TAG(number, type) ((unsigned)(number) << 3 | (type))

/* What is left of a message. */
struct wire {
    const uint8_t *at, *end;
};

struct wire_field {
    uint64_t tag;
    uint64_t value; /* a number, or the length of the bytes that end where the message goes on */
};

ENTRY_INLINE struct wire wire_of(struct span message)
{
    const uint8_t *at = message.data ? message.data : (const uint8_t *)"";
    return (struct wire){at, at + message.length};
}

ENTRY_INLINE bool wire_take_number(struct wire *wire, uint64_t *ret_number)
{
    uint64_t number = 0;
    if (__builtin_expect(wire->at < wire->end && *wire->at < 0x80, 1)) {
        *ret_number = *wire->at++;
        return true;
    }
    for (unsigned shift = 0; shift < 64 && wire->at < wire->end; shift += 7) {
        uint8_t byte = *wire->at++;
        number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) {
            *ret_number = number;
            return true;
        }
    }
    return false;
}

/* False: the message is malformed. */
ENTRY_INLINE bool wire_take_field(struct wire *wire, struct wire_field *field)
{
    if (!wire_take_number(wire, &field->tag))
        return false;
    unsigned type = field->tag & 7;
    if (type == WIRE_FIXED64 || type == WIRE_FIXED32)
        field->value = type == WIRE_FIXED64 ? sizeof(uint64_t) : sizeof(uint32_t);
    else if ((type != WIRE_VARINT && type != WIRE_BYTES) || !wire_take_number(wire, &field->value))
        return false;
    if (type != WIRE_VARINT && field->value > (size_t)(wire->end - wire->at))
        return false;
    wire->at += type != WIRE_VARINT ? field->value : 0;
    return true;
}

/* Of the field that was just taken. */
ENTRY_INLINE struct span wire_bytes(const struct wire *wire, const struct wire_field *field)
{
    return (struct span){wire->at - field->value, field->value};
}

/* Returns 1 with the next entry of a request or a response, 0 at its end, or LEAT_EPROTO. */
ENTRY_INLINE int wire_take_entry(struct wire *message, struct wire *ret_entry)
{
    struct wire_field field;
    while (message->at < message->end) {
        if (!wire_take_field(message, &field))
            return LEAT_EPROTO;
        if (field.tag == WIRE_TAG(1, WIRE_BYTES)) {
            *ret_entry = (struct wire){message->at - field.value, message->at};
            return 1;
        }
    }
    return 0;
}

ENTRY_INLINE bool input_take_call(struct wire wire, struct input_entry *input)
{
    struct wire_field field;
    input->number = input->deadline_ns = 0;
    input->body = (struct span){wire.at, 0};
    while (wire.at < wire.end) {
        if (!wire_take_field(&wire, &field))
            return false;
        if (field.tag == WIRE_TAG(1, WIRE_VARINT))
            input->number = field.value;
        else if (field.tag == WIRE_TAG(3, WIRE_BYTES))
            input->body = wire_bytes(&wire, &field);
        else if (field.tag == WIRE_TAG(2, WIRE_VARINT))
            input->deadline_ns = field.value;
    }
    return true;
}

/* Returns as wire_take_entry. The spans point into the message. */
ENTRY_INLINE int input_take(struct wire *message, struct input_entry *input)
{
    struct wire_field field;
    struct wire wire;
    int rc = wire_take_entry(message, &wire);
    *input = (struct input_entry){0};
    while (rc == 1 && wire.at < wire.end) {
        if (!wire_take_field(&wire, &field))
            return LEAT_EPROTO;
        if (field.tag == WIRE_TAG(1, WIRE_VARINT)) {
            input->slot = field.value;
        } else if (field.tag == WIRE_TAG(INPUT_CALL, WIRE_BYTES)) {
            input->kind = INPUT_CALL;
            if (!input_take_call((struct wire){wire.at - field.value, wire.at}, input))
                return LEAT_EPROTO;
        } else if (field.tag == WIRE_TAG(INPUT_ATTACH, WIRE_BYTES)) {
            input->kind = INPUT_ATTACH;
            input->body = wire_bytes(&wire, &field);
        } else if (field.tag == WIRE_TAG(INPUT_WINDOW, WIRE_VARINT)) {
            input->kind = INPUT_WINDOW;
            input->number = field.value;
        } else if (field.tag == WIRE_TAG(INPUT_CLOSE, WIRE_VARINT)) {
            input->kind = field.value != 0 ? INPUT_CLOSE : INPUT_NONE;
        }
    }
    return rc;
}

/* The numbers of leat.proto's Outcome. */
static inline int error_of_outcome(uint64_t outcome)
{
    return outcome == 0 ? LEAT_OK : outcome == 2 ? LEAT_ETOOBIG : LEAT_EREJECTED;
}

static inline unsigned outcome_of_error(int error)
{
    return error == LEAT_OK ? 0 : error == LEAT_ETOOBIG ? 2 : 1;
}

ENTRY_INLINE bool output_take_reply(struct wire wire, struct output_entry *output)
{
    struct wire_field field;
    while (wire.at < wire.end) {
        if (!wire_take_field(&wire, &field))
            return false;
        if (field.tag == WIRE_TAG(1, WIRE_VARINT))
            output->number = field.value;
        else if (field.tag == WIRE_TAG(3, WIRE_BYTES))
            output->body = wire_bytes(&wire, &field);
        else if (field.tag == WIRE_TAG(2, WIRE_VARINT))
            output->error = error_of_outcome(field.value);
    }
    return true;
}

static inline bool output_take_event(struct wire wire, struct output_entry *output)
{
    struct wire_field field;
    struct span key = {wire.at, 0};
    bool has_key = false;
    while (wire.at < wire.end) {
        if (!wire_take_field(&wire, &field))
            return false;
        if (field.tag == WIRE_TAG(2, WIRE_VARINT))
            has_key = field.value != 0;
        else if (field.tag == WIRE_TAG(3, WIRE_BYTES))
            key = wire_bytes(&wire, &field);
        else if (field.tag == WIRE_TAG(4, WIRE_BYTES))
            output->body = wire_bytes(&wire, &field);
    }
    output->key = has_key ? key : (struct span){0};
    return true;
}

/* Returns as wire_take_entry. The spans point into the message. */
ENTRY_INLINE int output_take_entry(struct wire *message, struct output_entry *output)
{
    struct wire_field field;
    struct wire wire;
    int rc = wire_take_entry(message, &wire);
    *output = (struct output_entry){.body.data = message->at};
    while (rc == 1 && wire.at < wire.end) {
        if (!wire_take_field(&wire, &field))
            return LEAT_EPROTO;
        if (field.tag == WIRE_TAG(1, WIRE_VARINT)) {
            output->slot = field.value;
        } else if (field.tag == WIRE_TAG(2, WIRE_VARINT)) {
            output->position = field.value;
        } else if (field.tag == WIRE_TAG(OUTPUT_REPLY, WIRE_BYTES)) {
            output->kind = OUTPUT_REPLY;
            if (!output_take_reply((struct wire){wire.at - field.value, wire.at}, output))
                return LEAT_EPROTO;
        } else if (field.tag == WIRE_TAG(OUTPUT_EVENT, WIRE_BYTES)) {
            output->kind = OUTPUT_EVENT;
            if (!output_take_event((struct wire){wire.at - field.value, wire.at}, output))
                return LEAT_EPROTO;
        } else if (field.tag == WIRE_TAG(OUTPUT_OPENED, WIRE_BYTES) ||
                   field.tag == WIRE_TAG(OUTPUT_CLOSED, WIRE_BYTES)) {
            output->kind = (enum output_kind)(field.tag >> 3);
            output->body = wire_bytes(&wire, &field);
        }
    }
    return rc;
}

/* ---- writing. Each function returns the end of what it has written ---- */

ENTRY_INLINE size_t wire_number_bytes(uint64_t number)
{
    return (size_t)((63 - __builtin_clzll(number | 1)) * 9 + 73) / 64;
}

/* With its tag. */
ENTRY_INLINE size_t wire_field_bytes(uint64_t number)
{
    return number != 0 ? 1 + wire_number_bytes(number) : 0;
}

ENTRY_INLINE size_t wire_span_bytes(size_t length)
{
    return 1 + wire_number_bytes(length) + length;
}

ENTRY_INLINE uint8_t *wire_put(uint8_t *to, unsigned tag, uint64_t number)
{
    *to++ = (uint8_t)tag;
    for (; number >= 0x80; number >>= 7)
        *to++ = (uint8_t)(number | 0x80);
    *to++ = (uint8_t)number;
    return to;
}

ENTRY_INLINE uint8_t *wire_put_field(uint8_t *to, unsigned field, uint64_t number)
{
    return number != 0 ? wire_put(to, WIRE_TAG(field, WIRE_VARINT), number) : to;
}

ENTRY_INLINE uint8_t *wire_put_span(uint8_t *to, unsigned field, struct span span)
{
    return span_put(wire_put(to, WIRE_TAG(field, WIRE_BYTES), span.length), span);
}

/* A body whose data is NULL is left for the caller to write, just before the returned end. */
ENTRY_INLINE uint8_t *input_put(uint8_t *to, const struct input_entry *input)
{
    size_t call_bytes = wire_field_bytes(input->number) + wire_field_bytes(input->deadline_ns) +
                        wire_span_bytes(input->body.length);
    uint64_t number = input->kind == INPUT_CLOSE ? 1 : input->number;
    size_t kind_bytes = input->kind == INPUT_CALL     ? wire_span_bytes(call_bytes)
                        : input->kind == INPUT_ATTACH ? wire_span_bytes(input->body.length)
                                                      : 1 + wire_number_bytes(number);
    to = wire_put(to, WIRE_TAG(1, WIRE_BYTES), wire_field_bytes(input->slot) + kind_bytes);
    to = wire_put_field(to, 1, input->slot);
    if (input->kind == INPUT_ATTACH)
        return wire_put_span(to, INPUT_ATTACH, input->body);
    if (input->kind != INPUT_CALL)
        return wire_put(to, WIRE_TAG(input->kind, WIRE_VARINT), number);
    to = wire_put(to, WIRE_TAG(INPUT_CALL, WIRE_BYTES), call_bytes);
    to = wire_put_field(wire_put_field(to, 1, input->number), 2, input->deadline_ns);
    return wire_put_span(to, 3, input->body);
}

/* Likewise. */
ENTRY_INLINE uint8_t *output_put(uint8_t *to, const struct output_entry *output)
{
    const enum output_kind kind = output->kind;
    const unsigned outcome = outcome_of_error(output->error);
    const uint64_t offset = output->position - 1;
    size_t bytes = output->body.length;
    if (kind == OUTPUT_REPLY)
        bytes =
            wire_field_bytes(output->number) + wire_field_bytes(outcome) + wire_span_bytes(bytes);
    else if (kind == OUTPUT_EVENT)
        bytes = wire_field_bytes(offset) + wire_span_bytes(bytes) +
                (output->key.data ? wire_field_bytes(1) + wire_span_bytes(output->key.length) : 0);
    to = wire_put(to, WIRE_TAG(1, WIRE_BYTES),
                  wire_field_bytes(output->slot) + wire_field_bytes(output->position) +
                      (kind != OUTPUT_POSITION ? wire_span_bytes(bytes) : 0));
    to = wire_put_field(wire_put_field(to, 1, output->slot), 2, output->position);
    if (kind == OUTPUT_POSITION)
        return to;
    to = wire_put(to, WIRE_TAG(kind, WIRE_BYTES), bytes);
    if (kind == OUTPUT_REPLY)
        return wire_put_span(wire_put_field(wire_put_field(to, 1, output->number), 2, outcome), 3,
                             output->body);
    if (kind != OUTPUT_EVENT)
        return span_put(to, output->body);
    to = wire_put_field(to, 1, offset);
    if (output->key.data)
        to = wire_put_span(wire_put_field(to, 2, 1), 3, output->key);
    return wire_put_span(to, 4, output->body);
}

#endif
