/* SPDX-License-Identifier: Apache-2.0
 *
 * Prints a record for leat tail and leat replica export. append_json.c reads the JSON back. See
 * leat_topic.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "leat/owner.h"
#include "topic/leat_topic.h"

static struct leat_header headers[LEAT_MESSAGE_HEADERS];

/* "name":"text", or "name_base64":"..." for bytes that are not UTF-8. */
static void put_member(const char *name, const void *bytes, size_t length)
{
    bool is_text = cli_is_utf8(bytes, length);
    printf("\"%s%s\":", name, is_text ? "" : "_base64");
    if (is_text)
        cli_put_json_text(bytes, length);
    else
        cli_put_base64(bytes, length);
}

static void put_json(const struct leat_record *record, const struct leat_envelope *envelope,
                     uint32_t partition)
{
    putchar('{');
    if (partition != CLI_NO_PARTITION)
        printf("\"partition\":%" PRIu32 ",", partition);
    printf("\"offset\":%" PRIu64 ",", record->offset);
    if (record->position != UINT64_MAX) /* a compacted record has none */
        printf("\"position\":%" PRIu64 ",", record->position);
    printf("\"time_ns\":%" PRIu64 ",", record->time_ns);
    if (envelope->flags & LEAT_ENVELOPE_TIMED)
        printf("\"create_time_ns\":%" PRId64 ",", envelope->create_time_ns);
    if (envelope->key) {
        put_member("key", envelope->key, envelope->key_length);
        putchar(',');
    }
    for (size_t i = 0; i < envelope->header_count; i++) {
        const struct leat_header *header = &envelope->headers[i];
        printf("%s{", i == 0 ? "\"headers\":[" : "");
        put_member("name", header->name, header->name_length);
        putchar(',');
        if (header->value)
            put_member("value", header->value, header->value_length);
        else
            (void)fputs("\"value\":null", stdout);
        printf("}%s,", i + 1 == envelope->header_count ? "]" : "");
    }
    if (envelope->flags & LEAT_ENVELOPE_NULL)
        (void)fputs("\"data\":null", stdout);
    else
        put_member("data", envelope->value, envelope->value_length);
    (void)fputs("}\n", stdout);
}

static void put_bytes(const struct cli_output *output, const void *bytes, size_t length)
{
    if (output->form == CLI_FORM_LINES)
        cli_put_data(bytes, length, 0);
    else
        (void)fwrite(bytes, 1, length, stdout);
}

/* What a form other than JSON would lose of the record; NULL: nothing. */
static const char *loss_of(const struct cli_output *output, const struct leat_envelope *envelope)
{
    const char *value = envelope->value;
    const size_t length = envelope->value_length;
    if (envelope->key)
        return "has a key";
    if (envelope->header_count > 0)
        return "has headers";
    if ((envelope->flags & LEAT_ENVELOPE_NULL) && !output->null_mark)
        return "has a null value";
    if (envelope->flags & LEAT_ENVELOPE_TIMED)
        return "has a producer's time";
    if (output->form == CLI_FORM_RAW &&
        (length == 0 || memchr(value, '\n', length) != value + length - 1))
        return "is not one line, so it needs a length";
    return NULL;
}

/* main() checks stdout for errors. */
bool cli_put_message(const struct cli_output *output, const struct leat_record *record,
                     const struct leat_envelope *envelope, uint32_t partition)
{
    if (output->form == CLI_FORM_JSON) {
        put_json(record, envelope, partition);
        return true;
    }
    const char *loss = output->keeps_all ? loss_of(output, envelope) : NULL;
    if (loss) {
        (void)fflush(stdout);
        cli_fail(CLI_FAILED, LEAT_EINVAL,
                 "record %" PRIu64
                 " %s, which this form cannot keep: use --json, which leat append "
                 "--from-json reads back, or add --values-only",
                 record->offset, loss);
        return false;
    }
    bool is_marked = (envelope->flags & LEAT_ENVELOPE_NULL) && output->null_mark;
    const char *bytes = is_marked ? output->null_mark : envelope->value;
    size_t length = is_marked ? strlen(output->null_mark) : envelope->value_length;
    if (output->form == CLI_FORM_LENGTH_PREFIX) {
        for (unsigned shift = 0; shift < 32; shift += 8)
            putchar((int)(length >> shift & 0xff));
    }
    if (output->key_separator && envelope->key) {
        put_bytes(output, envelope->key, envelope->key_length);
        (void)fputs(output->key_separator, stdout);
    }
    put_bytes(output, bytes, length);
    /* A null value has no line ending of its own. */
    bool ends_line = output->form == CLI_FORM_LINES ||
                     (output->form == CLI_FORM_RAW && (envelope->flags & LEAT_ENVELOPE_NULL) &&
                      (is_marked || output->key_separator));
    if (ends_line && (length == 0 || bytes[length - 1] != '\n'))
        putchar('\n');
    return true;
}

bool cli_put_record(const struct cli_output *output, const struct leat_reader *reader,
                    const struct leat_record *record, uint32_t partition)
{
    struct leat_envelope envelope = {.size = sizeof(envelope)};
    (void)leat_reader_envelope(reader, &envelope);
    envelope.value = record->data;
    envelope.value_length = record->length;
    envelope.headers = headers;
    if (output->form == CLI_FORM_JSON)
        (void)leat_reader_nullable_headers(reader, headers, LEAT_MESSAGE_HEADERS);
    return cli_put_message(output, record, &envelope, partition);
}
