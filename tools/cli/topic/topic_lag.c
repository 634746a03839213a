/* SPDX-License-Identifier: Apache-2.0
 *
 * What consumers and groups share: their lag, listing and deletion. See leat_topic.h.
 */
#include <inttypes.h>
#include <stdio.h>

#include "lag/lag.h"
#include "topic/leat_topic.h"

#define TIMEOUT_NS (5 * CLI_SECOND_NS)

bool cli_lacks_leader(const cJSON *view, uint32_t log)
{
    return cli_view_log(view, log) && cli_json_number(cli_view_log(view, log), "leader") == 0;
}

static void lag_put(cJSON *object, struct lag lag)
{
    cli_add_number(object, "lag", lag.left);
    cli_add_number(object, "trimmed", lag.trimmed);
}

int cli_add_lag(cJSON *object, struct leat_topic *topic, const uint64_t *offsets, const cJSON *view)
{
    struct lag total = {0};
    int error = LEAT_OK;
    cJSON *partitions = cJSON_AddArrayToObject(object, "partitions");
    for (uint32_t i = 0; i < leat_topic_partitions(topic) && !cli_interrupted; i++) {
        uint64_t end = 0;
        if (offsets[i] == LAG_NO_OFFSET)
            continue;
        cJSON *one = cJSON_CreateObject();
        cJSON_AddItemToArray(partitions, one);
        cli_add_number(one, "partition", i);
        cli_add_number(one, "offset", offsets[i]);
        int rc = cli_lacks_leader(view, leat_topic_log(topic, i))
                     ? LEAT_ENOLEADER
                     : leat_topic_offset(topic, i, LEAT_FROM_END, 0, TIMEOUT_NS, &end);
        if (rc != LEAT_OK) {
            error = rc;
            continue;
        }
        struct lag lag = lag_of_partition(topic, i, offsets[i], end);
        cli_add_number(one, "end", end);
        lag_put(one, lag);
        lag_add(&total, lag);
    }
    if (error == LEAT_OK && !cli_interrupted)
        lag_put(object, total);
    return error;
}

void cli_add_lag_error(cJSON *object, int error)
{
    if (error != LEAT_OK)
        cJSON_AddStringToObject(object, "error",
                                leat_error_name(error == LEAT_EDEADLINE ? LEAT_ENOLEADER : error));
}

const char *cli_number_text(const cJSON *object, const char *name, char text[24])
{
    if (!cJSON_HasObjectItem(object, name))
        return "?";
    (void)snprintf(text, 24, "%" PRIu64, cli_json_number(object, name));
    return text;
}

void cli_lag_print(const cJSON *object, bool shows_partitions)
{
    char end[24], lag[24];
    const cJSON *one;
    if (cli_json_number(object, "trimmed") > 0)
        printf("  trimmed before they were read: %" PRIu64 " records\n",
               cli_json_number(object, "trimmed"));
    if (!shows_partitions)
        return;
    cJSON_ArrayForEach(one, cJSON_GetObjectItemCaseSensitive(object, "partitions"))
    {
        printf("  partition %" PRIu64 ": offset %" PRIu64 ", end %s, lag %s",
               cli_json_number(one, "partition"), cli_json_number(one, "offset"),
               cli_number_text(one, "end", end), cli_number_text(one, "lag", lag));
        if (cli_json_number(one, "trimmed") > 0)
            printf(", trimmed %" PRIu64, cli_json_number(one, "trimmed"));
        putchar('\n');
    }
}

int cli_list_readers(const struct cli_common *common, const struct cli_listing *listing,
                     size_t count, bool shows_partitions)
{
    struct leat_client *client = NULL;
    int exit_code = count > 0 ? cli_attach(common, &client) : CLI_OK;
    if (exit_code != CLI_OK)
        return exit_code;
    cJSON *view = cli_view_try(common->socket), *root = cJSON_CreateObject();
    cJSON *array = cJSON_AddArrayToObject(root, listing->name);
    for (size_t i = 0; i < count && !cli_interrupted; i++) {
        cJSON *object = cJSON_CreateObject();
        cli_add_lag_error(object, listing->describe(client, i, view, object));
        cJSON_AddItemToArray(array, object);
    }
    for (cJSON *object; listing->more && (object = cJSON_DetachItemFromArray(listing->more, 0));)
        cJSON_AddItemToArray(array, object);
    cJSON_Delete(view);
    leat_detach(client);
    if (common->json) {
        cli_put_json(root);
    } else {
        listing->print(array, shows_partitions);
        cJSON_Delete(root);
    }
    return cli_interrupted ? CLI_INTERRUPTED : CLI_OK;
}

int cli_delete_reader(const struct cli_common *common, const char *kind, uint32_t log)
{
    char text[512] = "";
    int rc = leat_log_delete(common->socket, log, text, sizeof(text));
    if (rc == LEAT_OK)
        (void)snprintf(text, sizeof(text), "%s %s is deleted", kind, common->operands[0]);
    return cli_operated(common, rc, text);
}
