/* SPDX-License-Identifier: Apache-2.0
 *
 * The Redis protocol: requests, and replies in RESP2 or RESP3. No I/O.
 */
#ifndef LEAT_KV_RESP_H
#define LEAT_KV_RESP_H

#include "gateway.h"

#define RESP_ARGUMENTS_MAX 65535u
#define RESP_REQUEST_BYTES (2u << 20) /* as sent, with its framing */
#define RESP_INLINE_BYTES  (32u << 10)
#define RESP_REPLY_BYTES   (32u << 20)
#define RESP_EXEC_BYTES    (128u << 20) /* of a transaction's reply */

struct text {
    const uint8_t *bytes;
    size_t length;
};

struct request {
    unsigned count; /* 0: an empty request, which has no reply */
    const char *error;
    struct text words[RESP_ARGUMENTS_MAX];
    uint8_t unquoted[RESP_INLINE_BYTES];
};

/* Returns the bytes of one request, 0 if it is incomplete, or -1 with `error`. The words point
 * into `data` or into the request. */
long resp_parse(const uint8_t *data, size_t length, struct request *request);

struct text text_of(const char *string);
bool text_is(struct text text, const char *lowercase);
/* Accepts only the form in which the number would be printed. */
bool text_to_integer(struct text text, int64_t *ret_number);
/* Take from the front of `rest`. A text there is a 32-bit length and its bytes. False: too short.
 */
bool bytes_take(struct text *rest, void *ret_bytes, size_t length);
bool text_take(struct text *rest, struct text *ret_text);
void text_add(struct gateway_buffer *buffer, struct text text);
/* The pattern has *, ?, [a-z], [^a] and backslash. */
bool text_matches(struct text pattern, struct text text);

struct reply {
    struct gateway_buffer buffer;
    bool is_resp3;
    bool is_muted; /* nobody waits for it */
    bool is_exec;  /* it may have RESP_EXEC_BYTES */
    bool is_too_long;
};

void reply_raw(struct reply *reply, const void *bytes, size_t length);
void reply_status(struct reply *reply, const char *status);
/* The text begins with the error's code, such as ERR. */
void reply_error(struct reply *reply, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* An error, if `type` is '-', or a status. Line breaks in the text become spaces. */
void reply_line(struct reply *reply, char type, struct text text);
void reply_integer(struct reply *reply, int64_t number);
void reply_bulk(struct reply *reply, struct text text);
void reply_string(struct reply *reply, const char *string);
void reply_null(struct reply *reply);
void reply_null_array(struct reply *reply);
void reply_array(struct reply *reply, size_t count);
void reply_map(struct reply *reply, size_t pairs);
void reply_set(struct reply *reply, size_t count);
void reply_push(struct reply *reply, size_t count);
/* Inserts an array's header before the elements that were written from `at` on. */
void reply_array_at(struct reply *reply, size_t at, size_t count);

#endif
