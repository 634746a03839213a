/* SPDX-License-Identifier: Apache-2.0
 *
 * leat append --from-json: reads a line that tail_output.c has printed. The message points into the
 * parsed line, which lives until the next one. See leat_append.h.
 */
#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "records/leat_append.h"

/* cJSON's strings end at a NUL. So \u0000 becomes this byte, which UTF-8 never has. */
#define NUL_STAND_IN '\xff'

static struct leat_header headers[LEAT_MESSAGE_HEADERS];

__attribute__((format(printf, 2, 3))) static bool refuse(struct append_run *run, const char *format,
                                                         ...)
{
    struct cli_input *input = &run->input;
    va_list arguments;
    int at = snprintf(input->broken, sizeof(input->broken), "%.250s: line %" PRIu64 " ",
                      input->name, input->record_count);
    va_start(arguments, format);
    (void)vsnprintf(input->broken + at, sizeof(input->broken) - (size_t)at, format, arguments);
    va_end(arguments);
    return false;
}

/* `line` is terminated. False: it has a malformed escape, which cJSON would read as a NUL. */
static bool nuls_hide(char *line)
{
    char *to = line;
    for (const char *at = line; *at;) {
        if (strncmp(at, "\\u0000", 6) == 0) {
            *to++ = NUL_STAND_IN;
            at += 6;
            continue;
        }
        if (strncmp(at, "\\u", 2) == 0 && strspn(at + 2, "0123456789abcdefABCDEF") < 4)
            return false;
        if (at[0] == '\\' && at[1])
            *to++ = *at++;
        *to++ = *at++;
    }
    *to = 0;
    return true;
}

/* Both decode in place. */
static size_t text_decode(char *text)
{
    const size_t length = strlen(text);
    for (char *at = text; (at = memchr(at, NUL_STAND_IN, length - (size_t)(at - text)));)
        *at = 0;
    return length;
}

static bool base64_decode(char *text, size_t *ret_length)
{
    const size_t length = strlen(text);
    const size_t digits =
        strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/");
    const size_t padding = strspn(text + digits, "=");
    if (length % 4 != 0 || digits + padding != length || padding > 2 || length > INT32_MAX)
        return false;
    *ret_length = length / 4 * 3 - padding;
    return EVP_DecodeBlock((uint8_t *)text, (const uint8_t *)text, (int)length) >= 0;
}

struct field {
    bool is_given;
    const char *bytes; /* NULL: null */
    size_t length;
};

/* Is the member NAME or NAME_base64? */
static bool is_named(const cJSON *member, const char *name)
{
    const size_t length = strlen(name);
    return strncmp(member->string, name, length) == 0 &&
           (!member->string[length] || strcmp(member->string + length, "_base64") == 0);
}

static bool field_take(struct append_run *run, cJSON *member, struct field *field)
{
    const bool is_base64 = strchr(member->string, '_') != NULL;
    if (field->is_given)
        return refuse(run, "has \"%s\" twice, as text or as base64", member->string);
    *field = (struct field){.is_given = true, .bytes = cJSON_GetStringValue(member)};
    if (!field->bytes)
        return cJSON_IsNull(member) ||
               refuse(run, "has a \"%s\" that is neither a string nor null", member->string);
    if (!is_base64)
        field->length = text_decode(member->valuestring);
    return !is_base64 || base64_decode(member->valuestring, &field->length) ||
           refuse(run, "has a \"%s\" that is not base64", member->string);
}

static bool headers_take(struct append_run *run, const cJSON *array)
{
    struct leat_envelope *message = &run->message;
    if (!cJSON_IsArray(array))
        return refuse(run, "has \"headers\" that are no array");
    for (const cJSON *header = array->child; header; header = header->next) {
        struct field name = {0}, value = {0};
        bool is_known = cJSON_IsObject(header);
        for (cJSON *member = header->child; is_known && member; member = member->next) {
            is_known = is_named(member, "name") || is_named(member, "value");
            if (is_known && !field_take(run, member, is_named(member, "name") ? &name : &value))
                return false;
        }
        if (!is_known || !name.bytes || !value.is_given)
            return refuse(run, "has a header that is not {\"name\":...,\"value\":...}");
        if (message->header_count == LEAT_MESSAGE_HEADERS)
            return refuse(run, "has more than %u headers", LEAT_MESSAGE_HEADERS);
        headers[message->header_count++] =
            (struct leat_header){name.bytes, name.length, value.bytes, value.length};
        message->flags |= value.bytes ? 0 : LEAT_ENVELOPE_NULL_HEADERS;
    }
    return true;
}

/* leat_json_parse() keeps a long integer as its digits. */
static bool integer_read(const cJSON *member, int64_t *ret_value)
{
    if (cJSON_IsRaw(member)) {
        errno = 0;
        *ret_value = strtoll(member->valuestring, NULL, 10);
        return errno == 0;
    }
    if (!cJSON_IsNumber(member) || member->valuedouble <= -1e15 || member->valuedouble >= 1e15)
        return false;
    *ret_value = (int64_t)member->valuedouble;
    return (double)*ret_value == member->valuedouble;
}

static bool partition_take(struct append_run *run, const cJSON *member)
{
    int64_t partition = 0;
    if (!integer_read(member, &partition) || partition < 0)
        return refuse(run, "has a \"partition\" that is no partition's number");
    if (run->topic && partition >= leat_topic_partitions(run->topic))
        return refuse(
            run, "is of partition %" PRId64 ", and the topic has %" PRIu32 ": see leat topic grow",
            partition, leat_topic_partitions(run->topic));
    run->partition = (uint32_t)partition;
    return true;
}

static bool member_take(struct append_run *run, cJSON *member, struct field *key,
                        struct field *data)
{
    const char *name = member->string;
    if (is_named(member, "key") || is_named(member, "data"))
        return field_take(run, member, is_named(member, "key") ? key : data);
    if (strcmp(name, "headers") == 0)
        return headers_take(run, member);
    if (strcmp(name, "partition") == 0)
        return partition_take(run, member);
    if (strcmp(name, "create_time_ns") == 0) {
        run->message.flags |= LEAT_ENVELOPE_TIMED;
        return integer_read(member, &run->message.create_time_ns) ||
               refuse(run, "has a \"create_time_ns\" that is no integer of 64 bits");
    }
    /* The log gives these anew. */
    return strcmp(name, "offset") == 0 || strcmp(name, "position") == 0 ||
           strcmp(name, "time_ns") == 0 ||
           refuse(run, "has the member \"%.40s\", which leat tail --json gives no record", name);
}

bool append_json_parse(struct append_run *run, size_t bytes)
{
    char *line = run->input.record;
    struct field key = {0}, data = {0};
    cJSON_Delete(run->object);
    run->object = NULL;
    run->partition = CLI_NO_PARTITION;
    run->message = (struct leat_envelope){.size = sizeof(run->message), .headers = headers};
    line[bytes] = 0;
    if (strlen(line) == bytes && cli_is_utf8((const uint8_t *)line, bytes) && nuls_hide(line))
        run->object = leat_json_parse_whole(line);
    if (!run->object || !cJSON_IsObject(run->object))
        return refuse(run, "is not one JSON object in UTF-8, as leat tail --json prints them");
    for (cJSON *member = run->object->child; member; member = member->next) {
        if (!member_take(run, member, &key, &data))
            return false;
    }
    if (!data.is_given)
        return refuse(run, "has no \"data\" and no \"data_base64\"");
    run->message.key = key.bytes;
    run->message.key_length = key.length;
    run->message.value = data.bytes;
    run->message.value_length = data.length;
    run->message.flags |= data.bytes ? 0 : LEAT_ENVELOPE_NULL;
    return true;
}
