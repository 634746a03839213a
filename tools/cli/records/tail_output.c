/* SPDX-License-Identifier: Apache-2.0
 *
 * Prints a record for leat tail. See leat_topic.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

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

static void put_json(const struct leat_reader *reader, const struct leat_record *record,
                     const struct leat_envelope *envelope, uint32_t partition)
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
    int count = leat_reader_headers(reader, headers, LEAT_MESSAGE_HEADERS);
    for (int i = 0; i < count; i++) {
        printf("%s{", i == 0 ? "\"headers\":[" : "");
        put_member("name", headers[i].name, headers[i].name_length);
        putchar(',');
        put_member("value", headers[i].value, headers[i].value_length);
        printf("}%s,", i + 1 == count ? "]" : "");
    }
    if (envelope->flags & LEAT_ENVELOPE_NULL)
        (void)fputs("\"data\":null", stdout);
    else
        put_member("data", record->data, record->length);
    (void)fputs("}\n", stdout);
}

static void put_bytes(const struct cli_output *output, const void *bytes, size_t length)
{
    if (output->form == CLI_FORM_LINES)
        cli_put_data(bytes, length, 0);
    else
        (void)fwrite(bytes, 1, length, stdout);
}

/* main() checks stdout for errors. */
void cli_put_record(const struct cli_output *output, const struct leat_reader *reader,
                    const struct leat_record *record, uint32_t partition)
{
    struct leat_envelope envelope = {.size = sizeof(envelope)};
    (void)leat_reader_envelope(reader, &envelope);
    if (output->form == CLI_FORM_JSON) {
        put_json(reader, record, &envelope, partition);
        return;
    }
    bool is_marked = (envelope.flags & LEAT_ENVELOPE_NULL) && output->null_mark;
    const char *bytes = is_marked ? output->null_mark : record->data;
    size_t length = is_marked ? strlen(output->null_mark) : record->length;
    if (output->form == CLI_FORM_LENGTH_PREFIX) {
        for (unsigned shift = 0; shift < 32; shift += 8)
            putchar((int)(length >> shift & 0xff));
    }
    if (output->key_separator && envelope.key) {
        put_bytes(output, envelope.key, envelope.key_length);
        (void)fputs(output->key_separator, stdout);
    }
    put_bytes(output, bytes, length);
    /* A null value has no line ending of its own. */
    bool ends_line = output->form == CLI_FORM_LINES ||
                     (output->form == CLI_FORM_RAW && (envelope.flags & LEAT_ENVELOPE_NULL) &&
                      (is_marked || output->key_separator));
    if (ends_line && (length == 0 || bytes[length - 1] != '\n'))
        putchar('\n');
}
