/* SPDX-License-Identifier: Apache-2.0
 *
 * leat topic create, ls, info, configure, allow and rm. See leat_topic.h.
 */
#include "topic/leat_topic.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const char create_help[] =
    "usage: leat topic create NAME --partitions N [OPTION...]\n"
    "\n"
    "Creates a topic: the logs NAME.0 to NAME.(N-1), spread over nodes and workers. If the "
    "command\n"
    "is interrupted, run it again. It raises the feature level (see leat node upgrade).\n"
    "\n"
    "  --partitions N          1 to 512; the number cannot be changed later\n"
    "  --replicas N            of each partition: 1, 3, 5 or 7 [every node, up to 7; 3 in a\n"
    "                          cluster of more than 7 nodes]\n"
    "  --segment SIZE          size of a partition's files: a power of two, 1MiB to 1GiB [4MiB]\n"
    "  --arena SIZE            memory of each replica [16MiB, and two segments at least]\n"
    "  --largest-entry SIZE    largest record, with its key and headers [what fits, up to 1MiB]\n"
    "  --replicated            also accept appends with --ack replicated\n"
    "  --retention-bytes SIZE  trim each partition above this size; 0: no limit [0]\n"
    "  --retention-age TIME    trim records older than this; 0: no limit [0]\n"
    "  --allow GRANT,...       who else may use it: see leat log allow [nobody]\n"
    "  --timeout TIME          [2m]\n"
    "  --json                  print the topic as leat topic info does\n"
    "  --socket PATH           the node's control socket\n"
    "  --config FILE           take the socket from a node's configuration\n"
    "\n"
    "example:\n"
    "  leat topic create orders --partitions 12 --replicas 3 --retention-age 7d\n";

static const char ls_help[] =
    "usage: leat topic ls [--names] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Lists the cluster's topics. An incomplete topic was interrupted while it was being created "
    "or\n"
    "deleted: repeat that command.\n"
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

static const char configure_help[] =
    "usage: leat topic configure NAME [--retention-bytes SIZE] [--retention-age TIME] [--json]\n"
    "                            [--socket PATH | --config FILE]\n"
    "\n"
    "Sets the retention of every partition. SIZE is per partition. A limit that is not given\n"
    "takes its value from partition 0. 0 removes a limit.\n"
    "\n"
    "example:\n"
    "  leat topic configure orders --retention-bytes 1GiB --retention-age 7d\n";

static const char allow_help[] =
    "usage: leat topic allow NAME GRANT... [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Sets who may use a topic besides its owner. leat log allow --help explains GRANT.\n"
    "\n"
    "example:\n"
    "  leat topic allow orders user:trader:append group:audit:read\n";

static const char rm_help[] =
    "usage: leat topic rm NAME [-y | --yes] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Permanently deletes a topic, its records and its consumers. On a terminal it asks for\n"
    "confirmation. Elsewhere --yes is required. If the command is interrupted, run it again.\n"
    "\n"
    "example:\n"
    "  leat topic rm orders --yes\n";

static struct leat_topic_entry topics[TOPICS_MAX];

/* ---- shared with other commands ---- */

int cli_key_separator(const struct cli_common *common, const char **separator)
{
    if (*separator && ((*separator)[0] == 0 || strchr(*separator, '\n')))
        return cli_usage(common, "--key-separator is empty or has a newline, expected a text such "
                                 "as ':', or '\\t' for a tab");
    if (*separator && strcmp(*separator, "\\t") == 0)
        *separator = "\t";
    return CLI_OK;
}

const char *cli_level_advice(int error)
{
    if (error == LEAT_EPERM)
        return " (keys and transactions need feature level 3: an operator must run leat node "
               "upgrade)";
    if (error == LEAT_EVERSION)
        return " (keys and transactions need feature level 3: upgrade leatd on every node)";
    return "";
}

/* ---- arguments ---- */

static int name_operand(const struct cli_common *common)
{
    if (common->operand_count == 0)
        return cli_usage(common, "NAME is missing");
    return cli_operands_at_most(common, 1, "one NAME");
}

/* For a long call of the library that is safe to interrupt, and does not watch cli_interrupted. */
static void end_on_signal(void)
{
    (void)signal(SIGINT, SIG_DFL);
    (void)signal(SIGTERM, SIG_DFL);
}

/* Reports a change that may have reached only some of the topic's logs. */
static int topic_changed(const struct cli_common *common, int rc, const char *explanation)
{
    int exit_code = cli_settled(common, rc, explanation);
    if (exit_code == CLI_UNKNOWN || rc == LEAT_EAGAIN || rc == LEAT_ENOLEADER)
        cli_say(exit_code, "%s: the change may be incomplete: run the command again", common->name);
    return exit_code;
}

/* ---- ls and info ---- */

static cJSON *topic_json(const struct leat_topic_entry *topic)
{
    cJSON *object = cJSON_CreateObject();
    cJSON_AddStringToObject(object, "name", topic->name);
    cli_add_number(object, "partition_count", topic->partitions);
    cJSON_AddBoolToObject(object, "complete", topic->missing == 0);
    cli_add_settings(object, &topic->settings);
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
    for (const struct leat_topic_entry *topic = topics; topic < topics + count; topic++)
        printf("%-*s  %10" PRIu32 "  %5" PRIu32 "  %-13s  %s\n", width, topic->name,
               topic->partitions, topic->settings.owner_uid,
               cli_retention_text(&topic->settings, retention),
               topic->missing == 0 ? "complete" : "incomplete");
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
    int rc = leat_topics(common.socket, topics, TOPICS_MAX, &topic_count);
    if (rc != LEAT_OK)
        return cli_fail_look(&common, rc);
    if (common.json) {
        cJSON *object = cJSON_CreateObject();
        cJSON *array = cJSON_AddArrayToObject(object, "topics");
        for (size_t i = 0; i < topic_count; i++)
            cJSON_AddItemToArray(array, topic_json(&topics[i]));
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

static void info_print(const struct leat_topic_entry *topic, const cJSON *partitions)
{
    char text[CLI_IDS_TEXT_BYTES];
    const cJSON *one;
    printf("topic          %s\npartitions     %" PRIu32, topic->name, topic->partitions);
    if (topic->missing > 0)
        printf(", of which %" PRIu32 " are missing", topic->missing);
    putchar('\n');
    cli_settings_print(&topic->settings);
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

static int info_show(const struct cli_common *common)
{
    struct leat_topic_entry topic;
    uint32_t logs[LEAT_TOPIC_PARTITIONS];
    cJSON *status = NULL;
    int exit_code = cli_topic_find(common, common->operands[0], &topic, logs);
    if (exit_code == CLI_OK)
        exit_code = cli_state(common, NULL, &status, NULL);
    if (exit_code != CLI_OK)
        return exit_code;
    cJSON *view = cli_view_try(common->socket);
    cJSON *object = topic_json(&topic);
    cJSON *partitions = cJSON_AddArrayToObject(object, "partitions");
    for (uint32_t i = 0; i < topic.partitions; i++)
        cJSON_AddItemToArray(partitions, partition_json(i, logs[i], view, status));
    cJSON_Delete(view);
    cJSON_Delete(status);
    if (common->json) {
        cli_put_json(object);
        return CLI_OK;
    }
    info_print(&topic, partitions);
    cJSON_Delete(object);
    return CLI_OK;
}

int cli_topic_info(int count, char **arguments)
{
    struct cli_common common = {.name = "topic info", .help = info_help};
    int exit_code = cli_read(&common, NULL, 0, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = name_operand(&common);
    return exit_code == CLI_OK ? info_show(&common) : exit_code;
}

/* ---- create ---- */

struct create_options {
    struct leat_log_entry settings;
    uint64_t partitions, replicas, entry_bytes, timeout_ns;
    bool has_partitions, has_replicas, replicated;
    struct cli_list allow;
};

static int create_check(const struct cli_common *common, struct create_options *create)
{
    unsigned grant_count = 0;
    int exit_code = name_operand(common);
    if (exit_code != CLI_OK)
        return exit_code;
    const char *name = common->operands[0];
    if (strlen(name) >= LEAT_TOPIC_NAME_BYTES)
        return cli_usage(common, "NAME has %zu bytes, expected at most %u", strlen(name),
                         LEAT_TOPIC_NAME_BYTES - 1);
    if (!create->has_partitions)
        return cli_usage(common, "--partitions is missing, expected 1 to %u",
                         LEAT_TOPIC_PARTITIONS);
    if (create->partitions == 0 || create->partitions > LEAT_TOPIC_PARTITIONS)
        return cli_usage(common, "--partitions is %" PRIu64 ", expected 1 to %u",
                         create->partitions, LEAT_TOPIC_PARTITIONS);
    if (create->has_replicas && (create->replicas % 2 == 0 || create->replicas > LEAT_REPLICAS_MAX))
        return cli_usage(common, "--replicas is %" PRIu64 ", expected 1, 3, 5 or 7",
                         create->replicas);
    if (create->entry_bytes > UINT32_MAX)
        return cli_usage(common,
                         "--largest-entry is %" PRIu64 ", expected at most a quarter of --segment",
                         create->entry_bytes);
    for (unsigned i = 0; i < create->allow.count && exit_code == CLI_OK; i++)
        exit_code =
            cli_grants(common, create->allow.items[i], create->settings.grants, &grant_count);
    memcpy(create->settings.name, name, strlen(name));
    create->settings.entry_bytes_max = (uint32_t)create->entry_bytes;
    create->settings.accepts_replicated = create->replicated;
    return exit_code;
}

int cli_topic_create(int count, char **arguments)
{
    struct cli_common common = {
        .name = "topic create", .help = create_help, .changes_catalogue = true};
    struct create_options create = {.timeout_ns = 120 * CLI_SECOND_NS};
    char explanation[512] = "";
    const struct cli_option options[] = {
        {"partitions", CLI_NUMBER, &create.partitions, &create.has_partitions},
        {"replicas", CLI_NUMBER, &create.replicas, &create.has_replicas},
        {"segment", CLI_SIZE, &create.settings.segment_bytes, NULL},
        {"arena", CLI_SIZE, &create.settings.arena_bytes, NULL},
        {"largest-entry", CLI_SIZE, &create.entry_bytes, NULL},
        {"replicated", CLI_FLAG, &create.replicated, NULL},
        {"retention-bytes", CLI_SIZE, &create.settings.retention_bytes, NULL},
        {"retention-age", CLI_TIME, &create.settings.retention_ns, NULL},
        {"allow", CLI_LIST, &create.allow, NULL},
        {"timeout", CLI_SECONDS, &create.timeout_ns, NULL},
    };
    int exit_code =
        cli_read(&common, options, sizeof(options) / sizeof(options[0]), count, arguments);
    if (common.done)
        return exit_code;
    exit_code = create_check(&common, &create);
    if (exit_code != CLI_OK)
        return exit_code;
    end_on_signal();
    int rc = leat_topic_create(common.socket, &create.settings, (uint32_t)create.partitions,
                               (uint32_t)create.replicas, create.timeout_ns, explanation,
                               sizeof(explanation));
    if (rc == LEAT_EEXISTS)
        return cli_fail(CLI_FAILED, rc, "topic create: %s", explanation);
    if (rc != LEAT_OK)
        return topic_changed(&common, rc, explanation);
    if (common.json)
        return info_show(&common);
    printf("topic %s has %" PRIu64 " partition%s\n", create.settings.name, create.partitions,
           create.partitions == 1 ? "" : "s");
    return CLI_OK;
}

/* ---- configure, allow, rm ---- */

int cli_topic_configure(int count, char **arguments)
{
    struct cli_common common = {
        .name = "topic configure", .help = configure_help, .changes_catalogue = true};
    char explanation[512] = "", retention[80];
    uint64_t bytes = 0, age_ns = 0, partitions = 0;
    bool has_bytes = false, has_age = false, has_partitions = false;
    struct leat_topic_entry topic;
    const struct cli_option options[] = {
        {"retention-bytes", CLI_SIZE, &bytes, &has_bytes},
        {"retention-age", CLI_TIME, &age_ns, &has_age},
        {"partitions", CLI_NUMBER, &partitions, &has_partitions}, /* only to explain the refusal */
    };
    int exit_code = cli_read(&common, options, 3, count, arguments);
    if (common.done)
        return exit_code;
    if (has_partitions)
        return cli_usage(&common, "--partitions cannot be changed, because keys would move to "
                                  "other partitions: create another topic");
    if (!has_bytes && !has_age)
        return cli_usage(&common, "--retention-bytes or --retention-age is missing");
    exit_code = name_operand(&common);
    if (exit_code == CLI_OK)
        exit_code = cli_topic_find(&common, common.operands[0], &topic, NULL);
    if (exit_code != CLI_OK)
        return exit_code;
    struct leat_log_entry *settings = &topic.settings;
    settings->retention_bytes = has_bytes ? bytes : settings->retention_bytes;
    settings->retention_ns = has_age ? age_ns : settings->retention_ns;
    int rc = leat_topic_configure(common.socket, topic.name, settings->retention_bytes,
                                  settings->retention_ns, explanation, sizeof(explanation));
    if (rc == LEAT_OK)
        (void)snprintf(explanation, sizeof(explanation), "topic %s: retention %s", topic.name,
                       cli_retention_text(settings, retention));
    return topic_changed(&common, rc, explanation);
}

int cli_topic_allow(int count, char **arguments)
{
    struct cli_common common = {
        .name = "topic allow", .help = allow_help, .changes_catalogue = true};
    char explanation[512] = "";
    struct leat_grant grants[LEAT_LOG_GRANTS];
    unsigned grant_count = 0;
    struct leat_topic_entry topic;
    int exit_code = cli_read(&common, NULL, 0, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count < 2)
        return cli_usage(&common, "expected NAME, then a GRANT like user:ann:read, or 'nobody'");
    for (int i = 1; i < common.operand_count && exit_code == CLI_OK; i++)
        exit_code = cli_grants(&common, common.operands[i], grants, &grant_count);
    if (exit_code == CLI_OK)
        exit_code = cli_topic_find(&common, common.operands[0], &topic, NULL);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = leat_topic_allow(common.socket, topic.name, grants, grant_count, explanation,
                              sizeof(explanation));
    if (rc == LEAT_OK)
        (void)snprintf(explanation, sizeof(explanation), "topic %s has %u grant%s", topic.name,
                       grant_count, grant_count == 1 ? "" : "s");
    return topic_changed(&common, rc, explanation);
}

int cli_topic_rm(int count, char **arguments)
{
    struct cli_common common = {.name = "topic rm", .help = rm_help, .changes_catalogue = true};
    char explanation[512] = "";
    bool yes = false;
    struct leat_topic_entry topic;
    const struct cli_option options[] = {{"yes", CLI_FLAG, &yes, NULL}};
    int exit_code = cli_read(&common, options, 1, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = name_operand(&common);
    if (exit_code == CLI_OK)
        exit_code = cli_topic_find(&common, common.operands[0], &topic, NULL);
    if (exit_code == CLI_OK && !yes)
        exit_code = cli_confirm_deletion(&common, topic.name, "topic");
    if (exit_code != CLI_OK)
        return exit_code;
    end_on_signal();
    int rc = leat_topic_delete(common.socket, topic.name, explanation, sizeof(explanation));
    if (rc == LEAT_OK)
        (void)snprintf(explanation, sizeof(explanation), "topic %s is deleted", topic.name);
    return topic_changed(&common, rc, explanation);
}
