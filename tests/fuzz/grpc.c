/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-grpc's parsers. The input is a request: lines of NAME=VALUE, an empty line, and the bytes of
 * its messages. Each value is also encoded as the text of a status. The messages of the method
 * Sessions also go through remote/entries.h, as requests and as responses.
 */
#include <ctype.h>
#include <strings.h>

#include "fuzz.h"
#include "health.pb-c.h"
#include "leat.pb-c.h"
#include "reflection.pb-c.h"
#include "remote/entries.h"
#include "wire.h"

#define ENCODED_BYTES 40u

static uint8_t *copy_of(const uint8_t *bytes, size_t length)
{
    return fuzz_rest(&(struct fuzz_input){bytes, length}, &length);
}

/* The encoding is a legal header, and decodes to the text's beginning. */
static void status_check(const uint8_t *value, size_t length)
{
    char *text = strndup((const char *)value, length), *encoded = malloc(ENCODED_BYTES);
    const char *expected = text;
    LEAT_ASSERT(text && encoded);
    status_text_encode(text, encoded, ENCODED_BYTES);
    for (const char *at = encoded; *at; expected++) {
        LEAT_ASSERT(isprint((uint8_t)*at) && (*at != ' ' || (at != encoded && at[1])));
        long byte = *at == '%' ? strtol((char[]){at[1], at[2], 0}, NULL, 16) : *at;
        LEAT_ASSERT(byte == (uint8_t)*expected);
        at += *at == '%' ? 3 : 1;
    }
    LEAT_ASSERT(!*expected || strlen(encoded) + sizeof("%00") > ENCODED_BYTES);
    free(text);
    free(encoded);
}

static void token_check(const uint8_t *value, size_t length)
{
    char text[TOKEN_TEXT_BYTES];
    const struct gateway_token token = token_parse((const char *)value, length);
    token_format(&token, text);
    LEAT_ASSERT(token.id == 0 ||
                (length == strlen(text) && strncasecmp(text, (const char *)value, length) == 0));
}

static void head_read(struct head *head, struct fuzz_input *input)
{
    const uint8_t *end;
    while (input->left > 0 && (end = memchr(input->bytes, '\n', input->left))) {
        const uint8_t *line = input->bytes, *equals = memchr(line, '=', (size_t)(end - line));
        *input = (struct fuzz_input){end + 1, input->left - (size_t)(end + 1 - line)};
        if (!equals)
            return;
        size_t name_bytes = (size_t)(equals - line), value_bytes = (size_t)(end - equals - 1);
        uint8_t *name = copy_of(line, name_bytes), *value = copy_of(equals + 1, value_bytes);
        head_add(head, name, name_bytes, value, value_bytes);
        status_check(value, value_bytes);
        token_check(value, value_bytes);
        free(name);
        free(value);
    }
}

static void credentials_check(const struct credentials *credentials)
{
    LEAT_ASSERT(credentials->length <= CREDENTIALS_BYTES);
    LEAT_ASSERT(credentials->length == 0 || memchr(credentials->bytes, 0, credentials->length));
    for (size_t i = credentials->length; i < CREDENTIALS_BYTES; i++)
        LEAT_ASSERT(credentials->bytes[i] == 0);
}

/* ---- entries.h ---- */

static bool bytes_equal(struct span span, ProtobufCBinaryData bytes)
{
    return span_equals(span, (struct span){bytes.data, bytes.len});
}

static bool body_equals(struct span body, const ProtobufCMessage *message)
{
    struct gateway_buffer packed = {0};
    message_pack(&packed, message);
    bool is_equal =
        span_equals(body, (struct span){packed.bytes + PREFIX_BYTES, packed.length - PREFIX_BYTES});
    gateway_buffer_release(&packed);
    return is_equal;
}

static void input_compare(const struct input_entry *own, const Leat__V1__Input *input)
{
    bool is_void = input->kind_case == LEAT__V1__INPUT__KIND_CLOSE && !input->close;
    LEAT_ASSERT((int)own->kind == (is_void ? INPUT_NONE : (int)input->kind_case));
    LEAT_ASSERT(own->slot == input->slot);
    LEAT_ASSERT(own->kind != INPUT_ATTACH || body_equals(own->body, &input->attach->base));
    LEAT_ASSERT(own->kind != INPUT_WINDOW || own->number == input->window);
    LEAT_ASSERT(own->kind != INPUT_CALL || (own->number == input->call->number &&
                                            own->deadline_ns == input->call->deadline_ns &&
                                            bytes_equal(own->body, input->call->data)));
}

static void output_compare(const struct output_entry *own, const Leat__V1__Output *output)
{
    LEAT_ASSERT((int)own->kind == (int)output->kind_case);
    LEAT_ASSERT(own->slot == output->slot && own->position == output->position);
    LEAT_ASSERT(own->kind != OUTPUT_OPENED || body_equals(own->body, &output->opened->base));
    LEAT_ASSERT(own->kind != OUTPUT_CLOSED || body_equals(own->body, &output->closed->base));
    LEAT_ASSERT(own->kind != OUTPUT_REPLY ||
                (own->number == output->reply->number &&
                 own->error == error_of_outcome((uint64_t)output->reply->outcome) &&
                 bytes_equal(own->body, output->reply->data)));
    LEAT_ASSERT(own->kind != OUTPUT_EVENT ||
                (!own->key.data == !output->event->has_key &&
                 (!own->key.data || bytes_equal(own->key, output->event->key)) &&
                 bytes_equal(own->body, output->event->data)));
}

/* protobuf-c must read what entries.h writes, in the room that the latter promises. */
static void input_write(const struct input_entry *own)
{
    uint8_t *room = malloc(ENTRY_HEAD_BYTES + own->body.length);
    LEAT_ASSERT(room);
    Leat__V1__SessionsRequest *request =
        leat__v1__sessions_request__unpack(NULL, (size_t)(input_put(room, own) - room), room);
    LEAT_ASSERT(request && request->n_inputs == 1);
    input_compare(own, request->inputs[0]);
    leat__v1__sessions_request__free_unpacked(request, NULL);
    free(room);
}

static void output_write(const struct output_entry *own)
{
    uint8_t *room = malloc(ENTRY_HEAD_BYTES + own->key.length + own->body.length);
    LEAT_ASSERT(room);
    Leat__V1__SessionsResponse *response =
        leat__v1__sessions_response__unpack(NULL, (size_t)(output_put(room, own) - room), room);
    LEAT_ASSERT(response && response->n_outputs == 1);
    output_compare(own, response->outputs[0]);
    LEAT_ASSERT(own->kind != OUTPUT_EVENT ||
                response->outputs[0]->event->offset == own->position - 1);
    leat__v1__sessions_response__free_unpacked(response, NULL);
    free(room);
}

static bool is_inside(struct span part, struct span whole)
{
    size_t begin = (uintptr_t)part.data - (uintptr_t)whole.data;
    return part.length == 0 || (begin <= whole.length && part.length <= whole.length - begin);
}

/* Any bytes must be safe to read. Values are compared after protobuf-c has packed the message
 * again, because protobuf-c has its own ways with repeated fields and with numbers that overflow.
 */
static void entries_check(struct span given, const ProtobufCMessageDescriptor *type)
{
    struct gateway_buffer packed = {0};
    struct input_entry input;
    struct output_entry output;
    void *message;
    for (struct wire wire = wire_of(given); input_take(&wire, &input) == 1;)
        LEAT_ASSERT(is_inside(input.body, given));
    for (struct wire wire = wire_of(given); output_take_entry(&wire, &output) == 1;)
        LEAT_ASSERT(is_inside(output.key, given) && is_inside(output.body, given));
    if (message_unpack(type, given.data, given.length, &message).status != STATUS_OK)
        return;
    message_pack(&packed, message);
    struct wire wire = {packed.bytes + PREFIX_BYTES, packed.bytes + packed.length};
    const Leat__V1__SessionsRequest *request = message;
    const Leat__V1__SessionsResponse *response = message;
    bool is_request = type == &leat__v1__sessions_request__descriptor;
    for (size_t i = 0; is_request && i < request->n_inputs; i++) {
        LEAT_ASSERT(input_take(&wire, &input) == 1);
        input_compare(&input, request->inputs[i]);
        if (input.kind != INPUT_NONE)
            input_write(&input);
    }
    for (size_t i = 0; !is_request && i < response->n_outputs; i++) {
        LEAT_ASSERT(output_take_entry(&wire, &output) == 1);
        output_compare(&output, response->outputs[i]);
        output_write(&output);
    }
    LEAT_ASSERT(input_take(&wire, &input) == 0);
    gateway_buffer_release(&packed);
}

/* What was accepted is packed again, and must be accepted again. */
static void messages_read(const ProtobufCMessageDescriptor *type, struct fuzz_input input)
{
    size_t bytes, packed_bytes;
    void *message;
    while (message_measure(input.bytes, input.left, MESSAGE_BYTES, &bytes).status == STATUS_OK &&
           bytes > 0) {
        struct gateway_buffer packed = {0};
        LEAT_ASSERT(bytes >= PREFIX_BYTES && bytes <= input.left);
        uint8_t *copy = copy_of(input.bytes, bytes);
        const struct span body = {copy + PREFIX_BYTES, bytes - PREFIX_BYTES};
        if (type == &leat__v1__sessions_request__descriptor) {
            entries_check(body, type);
            entries_check(body, &leat__v1__sessions_response__descriptor);
        }
        struct problem problem =
            message_unpack(type, copy + PREFIX_BYTES, bytes - PREFIX_BYTES, &message);
        free(copy);
        LEAT_ASSERT((problem.status == STATUS_OK) == (message != NULL));
        if (!message)
            return;
        message_pack(&packed, message);
        problem = message_measure(packed.bytes, packed.length, SIZE_MAX, &packed_bytes);
        LEAT_ASSERT(problem.status == STATUS_OK && packed_bytes == packed.length);
        LEAT_ASSERT(
            message_unpack(type, packed.bytes + PREFIX_BYTES, packed_bytes - PREFIX_BYTES, &message)
                .status == STATUS_OK);
        gateway_buffer_release(&packed);
        input = (struct fuzz_input){input.bytes + bytes, input.left - bytes};
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    static const ProtobufCMessageDescriptor *const types[METHOD_COUNT] = {
        [METHOD_CALL] = &leat__v1__call_request__descriptor,
        [METHOD_QUERY] = &leat__v1__query_request__descriptor,
        [METHOD_SESSION] = &leat__v1__session_request__descriptor,
        [METHOD_SESSIONS] = &leat__v1__sessions_request__descriptor,
        [METHOD_CHECK] = &grpc__health__v1__health_check_request__descriptor,
        [METHOD_WATCH] = &grpc__health__v1__health_check_request__descriptor,
        [METHOD_REFLECT] = &reflection__request__descriptor,
        [METHOD_REFLECT_ALPHA] = &reflection__request__descriptor,
    };
    struct fuzz_input input = {bytes, length};
    struct head head = {0};
    head_read(&head, &input);
    struct problem problem = head_problem(&head);
    if (problem.status != STATUS_OK) {
        LEAT_ASSERT(problem.text[0]);
        return 0;
    }
    LEAT_ASSERT(head.bytes <= HEAD_BYTES && head.timeout_ms < 100000000ull * 3600000);
    credentials_check(&head.credentials);
    messages_read(types[head.method], input);
    return 0;
}
