/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-grpc's parsers. The input is a request: lines of NAME=VALUE, an empty line, and the bytes of
 * its messages. Each value is also encoded as the text of a status.
 */
#include <ctype.h>

#include "fuzz.h"
#include "health.pb-c.h"
#include "leat.pb-c.h"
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
        struct problem problem = message_unpack(type, copy, bytes, &message);
        free(copy);
        LEAT_ASSERT((problem.status == STATUS_OK) == (message != NULL));
        if (!message)
            return;
        message_pack(&packed, message);
        problem = message_measure(packed.bytes, packed.length, SIZE_MAX, &packed_bytes);
        LEAT_ASSERT(problem.status == STATUS_OK && packed_bytes == packed.length);
        LEAT_ASSERT(message_unpack(type, packed.bytes, packed_bytes, &message).status == STATUS_OK);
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
        [METHOD_CHECK] = &health__request__descriptor,
        [METHOD_WATCH] = &health__request__descriptor,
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
