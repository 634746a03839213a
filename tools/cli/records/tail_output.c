/* SPDX-License-Identifier: Apache-2.0
 *
 * Prints a record for leat tail. See leat_topic.h.
 */
#include <inttypes.h>
#include <stdio.h>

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
                     uint32_t partition)
{
    const void *key;
    size_t key_length;
    putchar('{');
    if (partition != CLI_NO_PARTITION)
        printf("\"partition\":%" PRIu32 ",", partition);
    printf("\"offset\":%" PRIu64 ",\"position\":%" PRIu64 ",\"time_ns\":%" PRIu64 ",",
           record->offset, record->position, record->time_ns);
    if (leat_reader_key(reader, &key, &key_length) == 1) {
        put_member("key", key, key_length);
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
    put_member("data", record->data, record->length);
    (void)fputs("}\n", stdout);
}

/* main() checks stdout for errors. */
void cli_put_record(const struct cli_output *output, const struct leat_reader *reader,
                    const struct leat_record *record, uint32_t partition)
{
    const uint8_t *bytes = record->data;
    const void *key;
    size_t key_length;
    if (output->form == CLI_FORM_JSON) {
        put_json(reader, record, partition);
        return;
    }
    if (output->form == CLI_FORM_LENGTH_PREFIX) {
        for (unsigned shift = 0; shift < 32; shift += 8)
            putchar((int)(record->length >> shift & 0xff));
    }
    if (output->key_separator && leat_reader_key(reader, &key, &key_length) == 1) {
        (void)fwrite(key, 1, key_length, stdout);
        (void)fputs(output->key_separator, stdout);
    }
    (void)fwrite(bytes, 1, record->length, stdout);
    if (output->form == CLI_FORM_LINES &&
        (record->length == 0 || bytes[record->length - 1] != '\n'))
        putchar('\n');
}
