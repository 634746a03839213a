/* SPDX-License-Identifier: Apache-2.0
 *
 * leat consumer ls and rm. See leat_topic.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "topic/leat_topic.h"

#define CONSUMERS_MAX 16384u /* each takes a log */
#define TIMEOUT_NS    (5 * CLI_SECOND_NS)

static const char ls_help[] =
    "usage: leat consumer ls [NAME] [--topic TOPIC | --log LOG] [--partitions] [--json]\n"
    "                        [--socket PATH | --config FILE]\n"
    "\n"
    "Lists consumers. LAG is the number of records that a consumer has left to read. It is '?'\n"
    "if a log has no leader or may not be read. Records that were trimmed before they were read\n"
    "are shown on a line of their own.\n"
    "\n"
    "  --topic TOPIC  only the consumers of this topic\n"
    "  --log LOG      only the consumers of this log\n"
    "  --partitions   also show the offset, end and lag of each partition\n"
    "\n"
    "example:\n"
    "  leat consumer ls --topic orders --partitions\n";

static const char rm_help[] =
    "usage: leat consumer rm NAME [--topic TOPIC | --log LOG] [--json]\n"
    "                        [--socket PATH | --config FILE]\n"
    "\n"
    "Deletes a consumer's stored offsets. Its next leat tail starts at --from again. --topic or\n"
    "--log is needed if several consumers have the name.\n"
    "\n"
    "example:\n"
    "  leat consumer rm billing --topic orders\n";

static struct leat_consumer_entry consumers[CONSUMERS_MAX];

/* Reads the consumers that the options and the operand select into `consumers`. */
static int consumers_select(const struct cli_common *common, const char *topic, const char *log,
                            size_t *ret_count)
{
    struct leat_topic_entry entry;
    const char *name = common->operand_count > 0 ? common->operands[0] : NULL;
    uint32_t log_id = 0;
    size_t count, kept = 0;
    if (topic && log)
        return cli_usage(common, "expected at most one of --topic and --log");
    int exit_code = cli_operands_at_most(common, 1, "one NAME");
    if (exit_code == CLI_OK && log)
        exit_code = cli_log(common, log, &log_id);
    if (exit_code == CLI_OK && topic)
        exit_code = cli_topic_find(common, topic, &entry, NULL);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = leat_consumers(common->socket, consumers, CONSUMERS_MAX, &count);
    if (rc != LEAT_OK)
        return cli_fail_look(common, rc);
    for (const struct leat_consumer_entry *one = consumers; one < consumers + count; one++) {
        if ((!name || strcmp(one->name, name) == 0) &&
            (!log || (one->source_log != 0 && one->source_log == log_id)) &&
            (!topic || (one->source_log == 0 && strcmp(one->source, entry.name) == 0)))
            consumers[kept++] = *one;
    }
    *ret_count = kept;
    return CLI_OK;
}

/* ---- ls ---- */

static int consumer_describe(struct leat_client *client, size_t index, const cJSON *view,
                             cJSON *object)
{
    const struct leat_consumer_entry *consumer = &consumers[index];
    struct leat_topic *topic = NULL;
    uint64_t offsets[LEAT_TOPIC_PARTITIONS_MAX];
    int rc = LEAT_ENOLOG;
    cJSON_AddStringToObject(object, "name", consumer->name);
    if (consumer->source[0])
        cJSON_AddStringToObject(object, consumer->source_log ? "log" : "topic", consumer->source);
    cli_add_number(object, "owner", consumer->owner_uid);
    cli_add_number(object, "offsets_log", consumer->log);
    if (consumer->source[0])
        rc = consumer->source_log ? leat_topic_open_log(client, consumer->source_log, &topic)
                                  : leat_topic_open(client, consumer->source, &topic);
    if (rc == LEAT_OK)
        rc = cli_lacks_leader(view, consumer->log)
                 ? LEAT_ENOLEADER
                 : leat_consumer_describe(topic, consumer->name, TIMEOUT_NS, offsets,
                                          LEAT_TOPIC_PARTITIONS_MAX);
    if (rc == LEAT_OK)
        rc = cli_add_lag(object, topic, offsets, view);
    leat_topic_close(topic);
    return rc;
}

static void ls_table(const cJSON *array, bool shows_partitions)
{
    char text[24];
    const cJSON *object = array->child;
    int name_width = cli_widest(array, "name", 8);
    int source_width = cli_widest(array, "log", cli_widest(array, "topic", 9));
    printf("%-*s  %-5s  %-*s  %5s  %12s\n", name_width, "CONSUMER", "OF", source_width, "NAME",
           "OWNER", "LAG");
    for (const struct leat_consumer_entry *at = consumers; object; at++, object = object->next) {
        const char *kind = at->source_log ? "log" : "topic";
        printf("%-*s  %-5s  %-*s  %5" PRIu32 "  %12s\n", name_width, at->name,
               at->source[0] ? kind : "-", source_width, at->source[0] ? at->source : "(deleted)",
               at->owner_uid, cli_number_text(object, "lag", text));
        cli_lag_print(object, shows_partitions);
    }
}

int cli_consumer_ls(int count, char **arguments)
{
    struct cli_common common = {.name = "consumer ls", .help = ls_help};
    const char *topic = NULL, *log = NULL;
    bool shows_partitions = false;
    const struct cli_option options[] = {{"topic", CLI_TEXT, &topic, NULL},
                                         {"log", CLI_TEXT, &log, NULL},
                                         {"partitions", CLI_FLAG, &shows_partitions, NULL}};
    const struct cli_listing listing = {"consumers", consumer_describe, ls_table, NULL};
    size_t selected = 0;
    int exit_code = cli_read(&common, options, 3, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = consumers_select(&common, topic, log, &selected);
    return exit_code != CLI_OK ? exit_code
                               : cli_list_readers(&common, &listing, selected, shows_partitions);
}

/* ---- rm ---- */

int cli_consumer_rm(int count, char **arguments)
{
    struct cli_common common = {.name = "consumer rm", .help = rm_help, .changes_catalogue = true};
    const char *topic = NULL, *log = NULL;
    bool yes = false; /* not needed, but the other rm commands take it */
    const struct cli_option options[] = {{"topic", CLI_TEXT, &topic, NULL},
                                         {"log", CLI_TEXT, &log, NULL},
                                         {"yes", CLI_FLAG, &yes, NULL}};
    size_t selected = 0;
    int exit_code = cli_read(&common, options, 3, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count == 0)
        return cli_usage(&common, "NAME is missing");
    exit_code = consumers_select(&common, topic, log, &selected);
    if (exit_code != CLI_OK)
        return exit_code;
    if (selected == 0)
        return cli_fail(CLI_FAILED, LEAT_ENOTFOUND,
                        "consumer rm: no consumer%s is named '%s': see leat consumer ls",
                        topic ? " of that topic"
                        : log ? " of that log"
                              : "",
                        common.operands[0]);
    if (selected > 1)
        return cli_usage(&common,
                         "%zu consumers are named '%s': add --topic or --log, or pass the "
                         "offsets_log from leat consumer ls --json to leat log rm",
                         selected, common.operands[0]);
    return cli_delete_reader(&common, "consumer", consumers[0].log);
}
