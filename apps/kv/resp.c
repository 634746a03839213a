/* SPDX-License-Identifier: Apache-2.0
 *
 * Parses requests and writes replies. Fuzz target: tests/fuzz/resp.c.
 */
#include "resp.h"

#include <ctype.h>
#include <stdarg.h>
#include <string.h>

#define DIGITS_MAX 10
#define HEAD_BYTES 24

static long refuse(struct request *request, const char *error)
{
    request->error = error;
    return -1;
}

/* Parses a type byte, a number and CRLF. Returns as resp_parse. */
static long head_parse(const uint8_t *data, size_t length, uint64_t *ret_number)
{
    uint64_t number = 0;
    size_t at = 1;
    for (; at < length && at <= DIGITS_MAX && data[at] >= '0' && data[at] <= '9'; at++)
        number = number * 10 + (data[at] - '0');
    if (at < length && (at == 1 || data[at] != '\r'))
        return -1;
    if (at + 1 >= length)
        return 0;
    *ret_number = number;
    return data[at + 1] == '\n' ? (long)at + 2 : -1;
}

static long array_parse(const uint8_t *data, size_t length, struct request *request)
{
    uint64_t count = 0, bytes = 0;
    size_t sign = length > 1 && data[1] == '-';
    long used = head_parse(data + sign, length - sign, &count);
    if (used <= 0)
        return used == 0 ? 0 : refuse(request, "invalid multibulk length");
    count = sign ? 0 : count;
    if (count > RESP_ARGUMENTS_MAX)
        return refuse(request, "a request has at most 65535 arguments");
    size_t at = (size_t)used + sign;
    for (unsigned i = 0; i < count; i++) {
        if (at == length)
            return 0;
        if (data[at] != '$')
            return refuse(request, "expected '$'");
        used = head_parse(data + at, length - at, &bytes);
        if (used <= 0)
            return used == 0 ? 0 : refuse(request, "invalid bulk length");
        at += (size_t)used;
        if (at + bytes + 2 > RESP_REQUEST_BYTES)
            return refuse(request, "a request has at most 2 MiB");
        if (at + bytes + 2 > length)
            return 0;
        request->words[i] = (struct text){data + at, bytes};
        at += bytes + 2;
        if (data[at - 2] != '\r' || data[at - 1] != '\n')
            return refuse(request, "expected CRLF after a bulk string");
    }
    request->count = (unsigned)count;
    return (long)at;
}

static unsigned hex_value(uint8_t digit)
{
    return digit <= '9' ? digit - (unsigned)'0' : (digit | 0x20u) - 'a' + 10;
}

/* `*at` is behind a backslash, and before `end`. */
static uint8_t escape_take(const uint8_t **at, const uint8_t *end)
{
    static const char letters[] = "nrtba", codes[] = "\n\r\t\b\a";
    uint8_t byte = *(*at)++;
    if (byte == 'x' && end - *at >= 2 && isxdigit((*at)[0]) && isxdigit((*at)[1])) {
        *at += 2;
        return (uint8_t)(hex_value((*at)[-2]) << 4 | hex_value((*at)[-1]));
    }
    const char *letter = memchr(letters, byte, sizeof(letters) - 1);
    return letter ? (uint8_t)codes[letter - letters] : byte;
}

static long inline_parse(const uint8_t *data, size_t length, struct request *request)
{
    const uint8_t *end =
        memchr(data, '\n', length < RESP_INLINE_BYTES ? length : RESP_INLINE_BYTES);
    if (!end)
        return length < RESP_INLINE_BYTES ? 0 : refuse(request, "too big inline request");
    uint8_t *out = request->unquoted;
    request->count = 0;
    for (const uint8_t *at = data; at < end;) {
        if (isspace(*at)) {
            at++;
            continue;
        }
        const uint8_t *word = out;
        uint8_t quote = *at == '"' || *at == '\'' ? *at++ : 0;
        while (at < end && (quote ? *at != quote : !isspace(*at))) {
            uint8_t byte = *at++;
            bool escapes = byte == '\\' && at < end && quote && (quote == '"' || *at == quote);
            *out++ = escapes ? escape_take(&at, end) : byte;
        }
        if (quote && (at == end || !isspace(*++at)))
            return refuse(request, "unbalanced quotes in request");
        request->words[request->count++] = (struct text){word, (size_t)(out - word)};
    }
    return end + 1 - data;
}

long resp_parse(const uint8_t *data, size_t length, struct request *request)
{
    if (length == 0)
        return 0;
    return data[0] == '*' ? array_parse(data, length, request)
                          : inline_parse(data, length, request);
}

/* ---- texts ---- */

struct text text_of(const char *string)
{
    return (struct text){(const uint8_t *)string, strlen(string)};
}

bool bytes_take(struct text *rest, void *ret_bytes, size_t length)
{
    if (rest->length < length)
        return false;
    memcpy(ret_bytes, rest->bytes, length);
    *rest = (struct text){rest->bytes + length, rest->length - length};
    return true;
}

bool text_take(struct text *rest, struct text *ret_text)
{
    uint32_t length;
    if (!bytes_take(rest, &length, sizeof(length)) || rest->length < length)
        return false;
    *ret_text = (struct text){rest->bytes, length};
    *rest = (struct text){rest->bytes + length, rest->length - length};
    return true;
}

void text_add(struct gateway_buffer *buffer, struct text text)
{
    uint32_t length = (uint32_t)text.length;
    gateway_buffer_add(buffer, &length, sizeof(length));
    gateway_buffer_add(buffer, text.bytes, text.length);
}

bool text_is(struct text text, const char *lowercase)
{
    for (size_t i = 0; i < text.length; i++) {
        uint8_t byte = text.bytes[i];
        if (lowercase[i] == 0 || lowercase[i] != (byte >= 'A' && byte <= 'Z' ? byte + 32 : byte))
            return false;
    }
    return lowercase[text.length] == 0;
}

bool text_to_integer(struct text text, int64_t *ret_number)
{
    size_t sign = text.length > 0 && text.bytes[0] == '-';
    int64_t number = 0;
    if (text.length == sign || (text.bytes[sign] == '0' && text.length > 1))
        return false;
    for (size_t i = sign; i < text.length; i++) {
        int digit = text.bytes[i] - '0';
        if (digit < 0 || digit > 9 || __builtin_mul_overflow(number, 10, &number) ||
            __builtin_add_overflow(number, sign ? -digit : digit, &number))
            return false;
    }
    *ret_number = number;
    return true;
}

/* Matches one byte with the pattern's element at *at, and passes the element. */
static bool element_matches(struct text pattern, size_t *at, uint8_t byte)
{
    const uint8_t *bytes = pattern.bytes;
    uint8_t first = bytes[(*at)++];
    if (first == '\\' && *at < pattern.length)
        return bytes[(*at)++] == byte;
    if (first != '[')
        return first == '?' || first == byte;
    bool negates = *at < pattern.length && bytes[*at] == '^', is_member = false;
    for (*at += negates; *at < pattern.length && bytes[*at] != ']'; ++*at) {
        *at += bytes[*at] == '\\' && *at + 1 < pattern.length;
        uint8_t low = bytes[*at], high = low;
        if (*at + 2 < pattern.length && bytes[*at + 1] == '-' && bytes[*at + 2] != ']')
            high = bytes[ *at += 2];
        is_member |= (byte >= low && byte <= high) || (byte >= high && byte <= low);
    }
    *at += *at < pattern.length;
    return is_member != negates;
}

/* Only the newest star is ever retried, so the time is at most the product of the lengths. */
bool text_matches(struct text pattern, struct text text)
{
    size_t at = 0, star = 0, star_text = 0;
    for (size_t i = 0; i < text.length;) {
        if (at < pattern.length && pattern.bytes[at] == '*') {
            star = ++at;
            star_text = i;
        } else if (at < pattern.length && element_matches(pattern, &at, text.bytes[i])) {
            i++;
        } else if (star > 0) {
            at = star;
            i = ++star_text;
        } else {
            return false;
        }
    }
    while (at < pattern.length && pattern.bytes[at] == '*')
        at++;
    return at == pattern.length;
}

/* ---- replies ---- */

void reply_raw(struct reply *reply, const void *bytes, size_t length)
{
    if (reply->is_muted)
        return;
    reply->is_too_long |=
        reply->buffer.length + length > (reply->is_exec ? RESP_EXEC_BYTES : RESP_REPLY_BYTES);
    if (!reply->is_too_long)
        gateway_buffer_add(&reply->buffer, bytes, length);
}

static void reply_head(struct reply *reply, char type, int64_t number)
{
    char head[HEAD_BYTES], *at = head + sizeof(head);
    if (reply->is_muted)
        return;
    uint64_t rest = number < 0 ? 0 - (uint64_t)number : (uint64_t)number;
    *--at = '\n';
    *--at = '\r';
    do
        *--at = (char)('0' + rest % 10);
    while ((rest /= 10) != 0);
    if (number < 0)
        *--at = '-';
    *--at = type;
    reply_raw(reply, at, (size_t)(head + sizeof(head) - at));
}

void reply_status(struct reply *reply, const char *status)
{
    if (reply->is_muted)
        return;
    reply_raw(reply, "+", 1);
    reply_raw(reply, status, strlen(status));
    reply_raw(reply, "\r\n", 2);
}

void reply_error(struct reply *reply, const char *format, ...)
{
    char line[256] = "-";
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line + 1, sizeof(line) - 1, format, arguments);
    va_end(arguments);
    for (char *at = line; *at; at++) { /* it may quote the client's bytes */
        if (*at < ' ' || *at > '~')
            *at = '?';
    }
    reply_raw(reply, line, strlen(line));
    reply_raw(reply, "\r\n", 2);
}

void reply_line(struct reply *reply, char type, struct text text)
{
    reply_raw(reply, &type, 1);
    size_t at = reply->buffer.length;
    reply_raw(reply, text.bytes, text.length);
    for (; at < reply->buffer.length; at++) {
        if (reply->buffer.bytes[at] == '\r' || reply->buffer.bytes[at] == '\n')
            reply->buffer.bytes[at] = ' ';
    }
    reply_raw(reply, "\r\n", 2);
}

void reply_integer(struct reply *reply, int64_t number)
{
    reply_head(reply, ':', number);
}

void reply_bulk(struct reply *reply, struct text text)
{
    reply_head(reply, '$', (int64_t)text.length);
    reply_raw(reply, text.bytes, text.length);
    reply_raw(reply, "\r\n", 2);
}

void reply_string(struct reply *reply, const char *string)
{
    reply_bulk(reply, text_of(string));
}

void reply_null(struct reply *reply)
{
    reply_raw(reply, reply->is_resp3 ? "_\r\n" : "$-1\r\n", reply->is_resp3 ? 3 : 5);
}

void reply_null_array(struct reply *reply)
{
    reply_raw(reply, reply->is_resp3 ? "_\r\n" : "*-1\r\n", reply->is_resp3 ? 3 : 5);
}

void reply_array(struct reply *reply, size_t count)
{
    reply_head(reply, '*', (int64_t)count);
}

void reply_map(struct reply *reply, size_t pairs)
{
    reply_head(reply, reply->is_resp3 ? '%' : '*', (int64_t)(reply->is_resp3 ? pairs : 2 * pairs));
}

void reply_set(struct reply *reply, size_t count)
{
    reply_head(reply, reply->is_resp3 ? '~' : '*', (int64_t)count);
}

void reply_push(struct reply *reply, size_t count)
{
    reply_head(reply, reply->is_resp3 ? '>' : '*', (int64_t)count);
}

void reply_array_at(struct reply *reply, size_t at, size_t count)
{
    char head[HEAD_BYTES];
    size_t end = reply->buffer.length;
    reply_array(reply, count);
    size_t head_bytes = reply->buffer.length - end;
    if (head_bytes == 0)
        return;
    uint8_t *bytes = reply->buffer.bytes;
    memcpy(head, bytes + end, head_bytes);
    memmove(bytes + at + head_bytes, bytes + at, end - at);
    memcpy(bytes + at, head, head_bytes);
}
