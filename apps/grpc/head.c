/* SPDX-License-Identifier: Apache-2.0
 *
 * A request's headers, and the text of a status. See wire.h.
 */
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "wire.h"

#define HEADER_OVERHEAD    32u /* RFC 9113, 6.5.2 */
#define TIMEOUT_DIGITS_MAX 8u

struct text {
    const uint8_t *bytes;
    size_t length;
};

static bool text_begins(struct text text, const char *prefix)
{
    return text.length >= strlen(prefix) && memcmp(text.bytes, prefix, strlen(prefix)) == 0;
}

static bool text_is(struct text text, const char *other)
{
    return text.length == strlen(other) && text_begins(text, other);
}

static enum method method_of(struct text path)
{
    static const char *const paths[METHOD_COUNT] = {
        [METHOD_CALL] = "/leat.v1.Services/Call",
        [METHOD_QUERY] = "/leat.v1.Services/Query",
        [METHOD_SESSION] = "/leat.v1.Services/Session",
        [METHOD_SESSIONS] = "/leat.v1.Services/Sessions",
        [METHOD_CHECK] = "/grpc.health.v1.Health/Check",
        [METHOD_WATCH] = "/grpc.health.v1.Health/Watch",
        [METHOD_REFLECT] = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
        [METHOD_REFLECT_ALPHA] = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
    };
    for (enum method method = METHOD_CALL; method < METHOD_COUNT; method++) {
        if (text_is(path, paths[method]))
            return method;
    }
    return METHOD_NONE;
}

static bool is_grpc(struct text type)
{
    return text_is(type, "application/grpc") || text_is(type, "application/grpc+proto") ||
           text_begins(type, "application/grpc;") || text_begins(type, "application/grpc+proto;");
}

/* Up to eight digits, and a unit. */
static bool timeout_parse(struct text text, uint64_t *ret_ms)
{
    static const struct {
        uint8_t letter;
        uint64_t factor, divisor;
    } units[] = {{'H', 3600000, 1}, {'M', 60000, 1}, {'S', 1000, 1},
                 {'m', 1, 1},       {'u', 1, 1000},  {'n', 1, 1000000}};
    uint64_t number = 0;
    if (text.length < 2 || text.length > TIMEOUT_DIGITS_MAX + 1)
        return false;
    for (size_t i = 0; i + 1 < text.length; i++) {
        if (text.bytes[i] < '0' || text.bytes[i] > '9')
            return false;
        number = 10 * number + (text.bytes[i] - '0');
    }
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        if (units[i].letter == text.bytes[text.length - 1]) {
            *ret_ms = (number * units[i].factor + units[i].divisor - 1) / units[i].divisor;
            return true;
        }
    }
    return false;
}

/* RFC 7617. OpenSSL decodes the padding as zeros, and skips blanks, which the check of the length
 * then refuses. */
static bool credentials_parse(struct text text, struct credentials *credentials)
{
    static const char scheme[] = "Basic ";
    const size_t skipped = strlen(scheme);
    if (text.length < skipped + 4 || strncasecmp((const char *)text.bytes, scheme, skipped) != 0)
        return false;
    const uint8_t *coded = text.bytes + skipped;
    size_t coded_bytes = text.length - skipped, length = coded_bytes / 4 * 3;
    if (coded_bytes % 4 != 0 || length > sizeof(credentials->bytes) ||
        EVP_DecodeBlock((uint8_t *)credentials->bytes, coded, (int)coded_bytes) != (int)length)
        return false;
    length -= coded[coded_bytes - 1] != '=' ? 0u : coded[coded_bytes - 2] != '=' ? 1u : 2u;
    memset(credentials->bytes + length, 0, sizeof(credentials->bytes) - length);
    char *colon = memchr(credentials->bytes, ':', length);
    if (!colon || memchr(credentials->bytes, 0, (size_t)(colon - credentials->bytes)))
        return false;
    *colon = 0;
    credentials->length = (uint32_t)length;
    return true;
}

struct gateway_token token_parse(const char *text, size_t length)
{
    struct gateway_token token = {0};
    if (length != TOKEN_TEXT_BYTES - 1)
        return token;
    for (size_t i = 0; i < length / 2; i++) {
        int high = OPENSSL_hexchar2int((uint8_t)text[2 * i]);
        int low = OPENSSL_hexchar2int((uint8_t)text[2 * i + 1]);
        if (high < 0 || low < 0)
            return (struct gateway_token){0};
        if (i < sizeof(token.id))
            token.id = token.id << 8 | (uint8_t)(high << 4 | low);
        else
            token.secret[i - sizeof(token.id)] = (uint8_t)(high << 4 | low);
    }
    return token;
}

void token_format(const struct gateway_token *token, char ret_text[TOKEN_TEXT_BYTES])
{
    (void)snprintf(ret_text, TOKEN_TEXT_BYTES, "%016llx", (unsigned long long)token->id);
    for (size_t i = 0; i < sizeof(token->secret); i++)
        (void)snprintf(ret_text + 2 * (sizeof(token->id) + i), sizeof("00"), "%02x",
                       token->secret[i]);
}

static struct problem header_take(struct head *head, struct text name, struct text value)
{
    if (head->bytes > HEAD_BYTES)
        return (struct problem){STATUS_RESOURCE_EXHAUSTED, "the metadata is larger than 16 KiB"};
    if (text_is(name, ":path")) {
        head->method = method_of(value);
    } else if (text_is(name, ":method")) {
        head->is_post = text_is(value, "POST");
    } else if (text_is(name, "content-type")) {
        head->is_grpc = is_grpc(value);
    } else if (text_is(name, "grpc-timeout")) {
        head->has_timeout = timeout_parse(value, &head->timeout_ms);
        if (!head->has_timeout)
            return (struct problem){STATUS_INVALID_ARGUMENT, "grpc-timeout is malformed"};
    } else if (text_is(name, "leat-token")) {
        head->token = token_parse((const char *)value.bytes, value.length);
    } else if (text_is(name, "authorization")) {
        if (head->credentials.length > 0 || !credentials_parse(value, &head->credentials))
            return (struct problem){
                STATUS_UNAUTHENTICATED,
                "expected one authorization: Basic, and NAME:PASSWORD in base64"};
    }
    return (struct problem){0};
}

void head_add(struct head *head, const uint8_t *name, size_t name_bytes, const uint8_t *value,
              size_t value_bytes)
{
    head->bytes += name_bytes + value_bytes + HEADER_OVERHEAD;
    if (head->problem.status == STATUS_OK)
        head->problem =
            header_take(head, (struct text){name, name_bytes}, (struct text){value, value_bytes});
}

struct problem head_problem(const struct head *head)
{
    if (head->problem.status != STATUS_OK)
        return head->problem;
    if (!head->is_post || !head->is_grpc)
        return (struct problem){STATUS_INVALID_ARGUMENT,
                                "expected a POST with the content-type application/grpc"};
    if (head->method == METHOD_NONE)
        return (struct problem){STATUS_UNIMPLEMENTED,
                                "no such method: see leat.proto, or ask by reflection"};
    return (struct problem){0};
}

/* A header's value must not begin or end with a blank. */
void status_text_encode(const char *text, char *out, size_t out_bytes)
{
    size_t length = 0;
    for (const char *at = text; *at && length + sizeof("%00") <= out_bytes; at++) {
        uint8_t byte = (uint8_t)*at;
        bool is_inside = at != text && at[1] && length + 1 + sizeof("%00") <= out_bytes;
        if ((byte > ' ' && byte <= '~' && byte != '%') || (byte == ' ' && is_inside))
            out[length++] = *at;
        else
            length += (size_t)snprintf(out + length, sizeof("%00"), "%%%02X", byte);
    }
    out[length] = 0;
}
