/* SPDX-License-Identifier: Apache-2.0
 *
 * Keys, headers and partitions in leat append. See leat_append.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/text/line.h"
#include "dataplane/clock.h"
#include "records/leat_append.h"

bool append_is_keyed(const struct append_run *run)
{
    return run->key || run->key_separator || run->message.header_count > 0 || run->null_mark ||
           run->create_time || run->from_json;
}

int append_message_check(struct append_run *run, const struct cli_common *common,
                         const struct cli_list *headers)
{
    if (run->key && run->key_separator)
        return cli_usage(common, "expected at most one of --key and --key-separator");
    if (run->from_json && (run->key || run->key_separator || headers->count > 0 || run->null_mark ||
                           run->create_time))
        return cli_usage(common, "--from-json takes keys, headers, nulls and times from its input: "
                                 "leave their options out");
    if (run->key_separator && run->input.cut == CLI_PIECES)
        return cli_usage(common, "--key-separator cannot split the pieces of --raw: use --key");
    for (unsigned i = 0; i < headers->count; i++) {
        const char *text = headers->items[i], *equals = strchr(text, '=');
        if (!equals || equals == text)
            return cli_usage(common, "--header is '%s', expected NAME=VALUE", text);
        run->headers[i] =
            (struct leat_header){text, (size_t)(equals - text), equals + 1, strlen(equals + 1)};
    }
    run->message = (struct leat_envelope){.size = sizeof(run->message),
                                          .key = run->key,
                                          .key_length = run->key ? strlen(run->key) : 0,
                                          .headers = run->headers,
                                          .header_count = headers->count};
    uint64_t time_ns = 0;
    enum leat_parse parsed =
        run->create_time ? cli_instant(common, run->create_time, &time_ns) : LEAT_PARSED;
    if (parsed != LEAT_PARSED || time_ns > INT64_MAX)
        return cli_usage(common,
                         "--create-time: '%s' is not a time like '2026-11-24 15:50' (UTC), -10m or "
                         "1795535400 (Unix time)%s",
                         run->create_time, leat_parse_reason(parsed));
    run->message.flags = run->create_time ? LEAT_ENVELOPE_TIMED : 0;
    run->message.create_time_ns = (int64_t)time_ns;
    if (append_is_keyed(run) && run->conditional && !run->batches) {
        run->batches = true; /* only a batch gives a message a condition */
        run->batch_count = 1;
    }
    run->input.is_text = run->key_separator || run->from_json;
    return cli_key_separator(common, &run->key_separator);
}

/* A line's ending and a byte order mark before it do not count. */
static bool is_null_mark(const struct append_run *run, const char *value, size_t length)
{
    if (run->input.cut == CLI_LINES && length > 0 && value[length - 1] == '\n')
        length -= length > 1 && value[length - 2] == '\r' ? 2 : 1;
    if (run->input.cut == CLI_LINES && value == run->input.record && leat_has_bom(value, length)) {
        value += LEAT_BOM_BYTES;
        length -= LEAT_BOM_BYTES;
    }
    return run->null_mark && length == strlen(run->null_mark) &&
           memcmp(value, run->null_mark, length) == 0;
}

/* CSV puts a field in quotes if it holds the separator or a line break, and some programs always.
 * Beside other separators, whole quotes are data, as those of a JSON string. */
static bool misreads_quotes(const char *separator, const char *line, size_t key_bytes,
                            const char *value, size_t value_bytes)
{
    const bool is_key_quoted = key_bytes > 0 && line[0] == '"';
    const bool is_value_quoted = value_bytes > 0 && value[0] == '"';
    size_t quotes = 0;
    if (strcmp(separator, ",") == 0 || strcmp(separator, ";") == 0)
        return is_key_quoted || is_value_quoted;
    for (size_t i = 0; i < key_bytes && is_key_quoted; i++)
        quotes += line[i] == '"';
    return quotes % 2 == 1 || (is_value_quoted && !memchr(value + 1, '"', value_bytes - 1));
}

bool append_message_parse(struct append_run *run, size_t bytes)
{
    struct cli_input *input = &run->input;
    size_t value_at = 0;
    if (run->key_separator) {
        size_t separator_bytes = strlen(run->key_separator);
        const char *separator = memmem(input->record, bytes, run->key_separator, separator_bytes);
        if (!separator) {
            (void)snprintf(input->broken, sizeof(input->broken),
                           "%.250s: %s %" PRIu64 " has no --key-separator, expected KEY%.32sVALUE",
                           input->name, input->cut == CLI_LINES ? "line" : "record",
                           input->record_count - (input->cut != CLI_LINES),
                           strcmp(run->key_separator, "\t") == 0 ? "<TAB>" : run->key_separator);
            return false;
        }
        run->message.key = input->record;
        run->message.key_length = (size_t)(separator - input->record);
        value_at = run->message.key_length + separator_bytes;
        if (input->cut == CLI_LINES &&
            misreads_quotes(run->key_separator, input->record, run->message.key_length,
                            input->record + value_at, bytes - value_at)) {
            (void)snprintf(input->broken, sizeof(input->broken),
                           "%.250s: line %" PRIu64
                           " has a quoted field, and --key-separator does not read CSV: take the "
                           "quotes out, or use --from-json",
                           input->name, input->record_count);
            return false;
        }
    }
    run->message.value = input->record + value_at;
    run->message.value_length = bytes - value_at;
    run->message.flags &= ~(uint32_t)LEAT_ENVELOPE_NULL;
    if (is_null_mark(run, run->message.value, run->message.value_length)) {
        run->message.flags |= LEAT_ENVELOPE_NULL;
        run->message.value_length = 0;
    }
    return true;
}

uint32_t append_route(struct append_run *run)
{
    if (!run->topic)
        return run->log;
    if (run->partition != CLI_NO_PARTITION)
        return leat_topic_log(run->topic, run->partition);
    uint64_t now_ns = leat_clock_monotonic_ns();
    if (now_ns - (run->refreshed_ns ? run->refreshed_ns : run->begin_ns) >= CLI_SECOND_NS) {
        (void)leat_topic_refresh(run->topic); /* an append meets any error too */
        run->refreshed_ns = now_ns;
    }
    return leat_topic_route(run->topic,
                            &(struct leat_message){.key = run->message.key,
                                                   .key_length = run->message.key_length,
                                                   .value_length = run->message.value_length});
}

/* The ids of a topic's logs ascend, and are consecutive unless other logs were made meanwhile. */
void append_partition_note(struct append_run *run, const struct leat_result *result)
{
    uint32_t partition = result->log - leat_topic_log(run->topic, 0);
    if (leat_topic_log(run->topic, partition) != result->log) {
        for (partition = 0; leat_topic_log(run->topic, partition) != result->log; partition++)
            continue;
    }
    run->partitions[partition].appended += result->record_count;
    run->partitions[partition].last_offset = result->offset;
}

void append_partitions_json(const struct append_run *run, cJSON *object)
{
    cJSON_AddStringToObject(object, "topic", run->topic_name);
    cJSON *array = cJSON_AddArrayToObject(object, "partitions");
    for (uint32_t i = 0; i < leat_topic_partitions(run->topic) && run->lost == 0; i++) {
        const struct append_partition *partition = &run->partitions[i];
        if (partition->appended == 0)
            continue;
        cJSON *one = cJSON_CreateObject();
        cJSON_AddItemToArray(array, one);
        cli_add_number(one, "partition", i);
        cli_add_number(one, "appended", partition->appended);
        if (partition->last_offset != UINT64_MAX)
            cli_add_number(one, "last_offset", partition->last_offset);
    }
}
