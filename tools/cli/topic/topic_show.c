/* SPDX-License-Identifier: Apache-2.0
 *
 * leat topic ls and info. See leat_topic.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "log/leat_tier.h"
#include "topic/leat_topic.h"

static const char ls_help[] =
    "usage: leat topic ls [--names] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Lists the cluster's topics. An incomplete topic lacks a log, and cannot be opened.\n"
    "\n"
    "  --names  print only the names, one per line\n"
    "\n"
    "example:\n"
    "  leat topic ls\n";

static const char info_help[] =
    "usage: leat topic info NAME [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Shows a topic's settings, and the log, leader and replicas of each partition. The worker and\n"
    "the next offset are shown for partitions that have a copy on the local node.\n"
    "\n"
    "example:\n"
    "  leat topic info orders\n";

static struct leat_topic_info topics[TOPICS_MAX];

static bool is_compacted(const struct leat_topic_info *topic)
{
    return topic->flags & LEAT_TOPIC_COMPACTED;
}

static cJSON *topic_json(const struct cli_common *common, const struct leat_topic_info *topic)
{
    cJSON *object = cJSON_CreateObject();
    cJSON_AddStringToObject(object, "name", topic->name);
    cli_add_number(object, "partition_count", topic->partitions);
    cJSON_AddBoolToObject(object, "complete", topic->missing == 0);
    cli_add_settings(common, object, &topic->settings);
    cJSON_AddStringToObject(object, "uuid", topic->uuid);
    cJSON_AddBoolToObject(object, "compact", is_compacted(topic));
    if (is_compacted(topic)) {
        cli_add_number(object, "compact_lag_ns", topic->compact_lag_ns);
        cli_add_number(object, "compact_within_ns", topic->compact_within_s * CLI_SECOND_NS);
        cli_add_number(object, "tombstone_age_ns", topic->tombstone_ns);
    }
    return object;
}

static void ls_table(size_t count)
{
    char retention[80];
    int width = 4;
    for (size_t i = 0; i < count; i++)
        width = (int)strlen(topics[i].name) > width ? (int)strlen(topics[i].name) : width;
    printf("%-*s  %10s  %5s  %-13s  %s\n", width, "NAME", "PARTITIONS", "OWNER", "RETENTION",
           "STATE");
    for (const struct leat_topic_info *topic = topics; topic < topics + count; topic++)
        printf("%-*s  %10" PRIu32 "  %5" PRIu32 "  %-13s  %s\n", width, topic->name,
               topic->partitions, topic->settings.owner_uid,
               cli_retention_text(&topic->settings, retention),
               topic->missing > 0    ? "incomplete"
               : is_compacted(topic) ? "complete, compacted"
                                     : "complete");
}

int cli_topic_ls(int count, char **arguments)
{
    struct cli_common common = {.name = "topic ls", .help = ls_help};
    bool names = false;
    const struct cli_option options[] = {{"names", CLI_FLAG, &names, NULL}};
    size_t topic_count;
    int exit_code = cli_read(&common, options, 1, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count != 0)
        return cli_operands_at_most(&common, 0, "only options");
    topics[0].size = sizeof(topics[0]);
    int rc = leat_topic_list(common.socket, topics, TOPICS_MAX, &topic_count);
    if (rc != LEAT_OK)
        return cli_fail_look(&common, rc);
    if (common.json) {
        cJSON *object = cJSON_CreateObject();
        cJSON *array = cJSON_AddArrayToObject(object, "topics");
        for (size_t i = 0; i < topic_count; i++)
            cJSON_AddItemToArray(array, topic_json(&common, &topics[i]));
        cli_put_json(object);
    } else if (names) {
        for (size_t i = 0; i < topic_count; i++)
            puts(topics[i].name);
    } else {
        ls_table(topic_count);
    }
    return CLI_OK;
}

/* `log` is 0 for a missing partition. */
static cJSON *partition_json(uint32_t partition, uint32_t log, const cJSON *view,
                             const cJSON *status)
{
    const cJSON *state;
    cJSON *object = cJSON_CreateObject();
    cli_add_number(object, "partition", partition);
    if (log == 0) {
        cJSON_AddBoolToObject(object, "missing", true);
        return object;
    }
    cli_add_number(object, "log", log);
    cli_add_number(object, "leader", cli_json_number(cli_view_log(view, log), "leader"));
    cli_placement_put(object, cli_view_log(view, log));
    cJSON_ArrayForEach(state, cJSON_GetObjectItemCaseSensitive(status, "logs"))
    {
        if (cli_json_number(state, "log") != log)
            continue;
        cli_add_number(object, "worker", cli_json_number(state, "worker"));
        cli_add_number(object, "next_offset", cli_json_number(state, "next_offset"));
    }
    return object;
}

static void put_cell(const cJSON *object, const char *name, int width, bool is_known)
{
    if (is_known && cJSON_HasObjectItem(object, name))
        printf("%*" PRIu64 "  ", width, cli_json_number(object, name));
    else
        printf("%*s  ", width, "-");
}

static void info_print(const struct cli_common *common, const struct leat_topic_info *topic,
                       const cJSON *partitions)
{
    char text[CLI_IDS_TEXT_BYTES], lag[LEAT_AMOUNT_BYTES], stay[LEAT_AMOUNT_BYTES];
    const cJSON *one;
    printf("topic          %s\npartitions     %" PRIu32, topic->name, topic->partitions);
    if (topic->missing > 0)
        printf(", of which %" PRIu32 " are missing", topic->missing);
    putchar('\n');
    cli_settings_print(common, &topic->settings);
    cli_tier_print(cJSON_GetArrayItem(partitions, 0), NULL);
    if (is_compacted(topic))
        printf("compacted      after %s; tombstones stay for %s\n",
               leat_duration_text(topic->compact_lag_ns, lag),
               leat_duration_text(topic->tombstone_ns, stay));
    if (topic->compact_within_s != 0)
        printf("compact within %s\n",
               leat_duration_text(topic->compact_within_s * CLI_SECOND_NS, lag));
    puts("\nPARTITION    LOG  LEADER  WORKER   NEXT OFFSET  REPLICAS");
    cJSON_ArrayForEach(one, partitions)
    {
        struct cli_ids replicas = cli_ids_of(one, "replicas");
        put_cell(one, "partition", 9, true);
        put_cell(one, "log", 5, true);
        put_cell(one, "leader", 6, cli_json_number(one, "leader") != 0);
        put_cell(one, "worker", 6, true);
        put_cell(one, "next_offset", 12, true);
        puts(cli_ids_text(&replicas, text));
    }
}

int cli_topic_show(const struct cli_common *common)
{
    struct leat_topic_info topic;
    uint32_t logs[LEAT_TOPIC_PARTITIONS_MAX];
    cJSON *status = NULL;
    int exit_code = cli_topic_describe(common, common->operands[0], &topic, logs);
    if (exit_code == CLI_OK)
        exit_code = cli_state(common, NULL, &status, NULL);
    if (exit_code != CLI_OK)
        return exit_code;
    cJSON *view = cli_view_try(common->socket);
    cJSON *object = topic_json(common, &topic);
    cJSON *partitions = cJSON_AddArrayToObject(object, "partitions");
    for (uint32_t i = 0; i < topic.partitions; i++)
        cJSON_AddItemToArray(partitions, partition_json(i, logs[i], view, status));
    cJSON_Delete(view);
    cJSON_Delete(status);
    if (common->json) {
        cli_put_json(object);
        return CLI_OK;
    }
    info_print(common, &topic, partitions);
    cJSON_Delete(object);
    return CLI_OK;
}

int cli_topic_info(int count, char **arguments)
{
    struct cli_common common = {.name = "topic info", .help = info_help};
    int exit_code = cli_read(&common, NULL, 0, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_name_operand(&common);
    return exit_code == CLI_OK ? cli_topic_show(&common) : exit_code;
}
