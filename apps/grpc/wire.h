/* SPDX-License-Identifier: Apache-2.0
 *
 * What gRPC adds to HTTP/2 and protobuf: a request's headers (head.c), and the prefix of each
 * message (message.c). No I/O. Tests: tests/fuzz/grpc.c.
 */
#ifndef LEAT_GRPC_WIRE_H
#define LEAT_GRPC_WIRE_H

#include <protobuf-c/protobuf-c.h>

#include "gateway/buffer.h"
#include "gateway/token.h"

#define HEAD_BYTES        (16u << 10) /* as HTTP/2 counts a list of headers */
#define CREDENTIALS_BYTES 300u        /* NAME:PASSWORD */
#define TOKEN_TEXT_BYTES  49u         /* with the zero */
#define PREFIX_BYTES      5u
#define MESSAGE_BYTES     (4u << 20)
#define MESSAGE_CALLS_MAX 65536u

enum status {
    STATUS_OK = 0,
    STATUS_UNKNOWN = 2,
    STATUS_INVALID_ARGUMENT = 3,
    STATUS_DEADLINE_EXCEEDED = 4,
    STATUS_NOT_FOUND = 5,
    STATUS_PERMISSION_DENIED = 7,
    STATUS_RESOURCE_EXHAUSTED = 8,
    STATUS_FAILED_PRECONDITION = 9,
    STATUS_ABORTED = 10,
    STATUS_UNIMPLEMENTED = 12,
    STATUS_INTERNAL = 13,
    STATUS_UNAVAILABLE = 14,
    STATUS_UNAUTHENTICATED = 16,
};

enum method {
    METHOD_NONE,
    METHOD_CALL,
    METHOD_QUERY,
    METHOD_SESSION,
    METHOD_SESSIONS,
    METHOD_CHECK,
    METHOD_WATCH,
    METHOD_REFLECT,
    METHOD_REFLECT_ALPHA,
    METHOD_COUNT,
};

/* Why a request is refused. */
struct problem {
    enum status status; /* STATUS_OK: none */
    const char *text;
};

/* NAME, a zero, and PASSWORD. The rest is zeros. */
struct credentials {
    char bytes[CREDENTIALS_BYTES];
    uint32_t length; /* 0: none were given */
};

/* All zeros is a head without headers. */
struct head {
    enum method method;
    bool is_post, is_grpc, has_timeout;
    uint64_t timeout_ms; /* rounded up */
    size_t bytes;
    struct credentials credentials;
    struct gateway_token token;
    struct problem problem; /* the first */
};

void head_add(struct head *head, const uint8_t *name, size_t name_bytes, const uint8_t *value,
              size_t value_bytes);
/* After the last header. */
struct problem head_problem(const struct head *head);
/* Hexadecimal digits: 16 of the id, and 32 of the secret. Any other text gives the id 0. */
struct gateway_token token_parse(const char *text, size_t length);
void token_format(const struct gateway_token *token, char ret_text[TOKEN_TEXT_BYTES]);
/* Writes a value for grpc-message, with a zero. What does not fit is left out. */
void status_text_encode(const char *text, char *out, size_t out_bytes);

/* Looks at the first message of a stream's input. `ret_bytes` gets its size with the prefix, or 0
 * while it is incomplete. A problem shows as soon as the prefix is there. */
struct problem message_measure(const uint8_t *input, size_t input_bytes, size_t bytes_max,
                               size_t *ret_bytes);
/* The size without the prefix, once that is there. */
size_t message_length(const uint8_t *input);
void message_put_prefix(uint8_t *to, size_t length);
/* Takes a message without its prefix. The result is valid until the next call, and is not freed. */
struct problem message_unpack(const ProtobufCMessageDescriptor *type, const uint8_t *input,
                              size_t bytes, void **ret_message);
/* Adds a message with its prefix. */
void message_pack(struct gateway_buffer *output, const ProtobufCMessage *message);

#endif
