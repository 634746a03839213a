/* SPDX-License-Identifier: Apache-2.0
 *
 * Keys, headers and partitions in leat append. See leat_append.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "records/leat_append.h"

bool append_is_keyed(const struct append_run *run)
{
    return run->key || run->key_separator || run->message.header_count > 0;
}

int append_message_check(struct append_run *run, const struct cli_common *common,
                         const struct cli_list *headers)
{
    if (run->key && run->key_separator)
        return cli_usage(common, "expected at most one of --key and --key-separator");
    if (run->key_separator && run->input.cut == CLI_PIECES)
        return cli_usage(common, "--key-separator cannot split the pieces of --raw: use --key");
    for (unsigned i = 0; i < headers->count; i++) {
        const char *text = headers->items[i], *equals = strchr(text, '=');
        if (!equals || equals == text)
            return cli_usage(common, "--header is '%s', expected NAME=VALUE", text);
        run->headers[i] =
            (struct leat_header){text, (size_t)(equals - text), equals + 1, strlen(equals + 1)};
    }
    run->message = (struct leat_message){.key = run->key,
                                         .key_length = run->key ? strlen(run->key) : 0,
                                         .headers = run->headers,
                                         .header_count = headers->count};
    if (append_is_keyed(run) && run->conditional && !run->batches) {
        run->batches = true; /* only a batch gives a message a condition */
        run->batch_count = 1;
    }
    return cli_key_separator(common, &run->key_separator);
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
    }
    run->message.value = input->record + value_at;
    run->message.value_length = bytes - value_at;
    return true;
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
