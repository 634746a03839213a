/* SPDX-License-Identifier: Apache-2.0
 *
 * leat topic create, grow, configure, allow and rm. See leat_topic.h.
 */
#include "topic/leat_topic.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/image.h"
#include "client/progress.h"
#include "leat/admin.h"
#include "log/leat_tier.h"

#define NAME_LENGTH_MAX     249u
#define PROGRESS_PARTITIONS 100u

static const char create_help[] =
    "usage: leat topic create NAME --partitions N [OPTION...]\n"
    "\n"
    "Creates a topic: the logs NAME.0 to NAME.(N-1), spread over nodes and workers. NAME has up "
    "to\n"
    "249 letters, digits, '.', '_' or '-'. It raises the feature level (see leat node upgrade).\n"
    "\n"
    "  --partitions N          1 to 1024; leat topic grow adds more\n"
    "  --compact               eventually keep only the newest record of each key\n"
    "  --compact-lag TIME      records younger than this are not compacted [15m]\n"
    "  --compact-within TIME   a record of this age starts a compaction; 0: none does [0]\n"
    "  --tombstone-age TIME    how long a compacted topic keeps a null value [1d]\n"
    "  --replicas N            of each partition: 1, 3, 5 or 7 [every node, up to 7; 3 in a\n"
    "                          cluster of more than 7 nodes]\n"
    "  --segment SIZE          size of a partition's files: a power of two, 1MiB to 1GiB [4MiB]\n"
    "  --arena SIZE            memory of each replica [16MiB, and two segments at least]\n"
    "  --largest-entry SIZE    largest record, with its key and headers [what fits, up to 1MiB]\n"
    "  --replicated            also accept appends with --ack replicated\n"
    "  --retention-bytes SIZE  trim each partition above this size; 0: no limit [0]\n"
    "  --retention-age TIME    trim records older than this; 0: no limit [0]\n"
    "  --local-bytes SIZE      of each partition on the nodes; the rest is in the object store\n"
    "  --allow GRANT,...       who else may use it: see leat log allow [nobody]\n"
    "  --timeout TIME          [2m]\n"
    "  --json                  print the topic as leat topic info does\n"
    "  --socket PATH           the node's control socket\n"
    "  --config FILE           take the socket from a node's configuration\n"
    "\n"
    "example:\n"
    "  leat topic create orders --partitions 12 --replicas 3 --retention-age 7d\n";

static const char grow_help[] =
    "usage: leat topic grow NAME --partitions N [--timeout TIME] [--json]\n"
    "                       [--socket PATH | --config FILE]\n"
    "\n"
    "Adds partitions until the topic has N. Keys then map to other partitions, so a key's older\n"
    "records may be read after its newer ones. Consumers and groups keep their offsets.\n"
    "\n"
    "example:\n"
    "  leat topic grow orders --partitions 24\n";

static const char configure_help[] =
    "usage: leat topic configure NAME [--retention-bytes SIZE] [--retention-age TIME]\n"
    "                            [--compact-lag TIME] [--tombstone-age TIME] [--json]\n"
    "                            [--compact-within TIME] [--local-bytes SIZE]\n"
    "                            [--socket PATH | --config FILE]\n"
    "\n"
    "Sets the retention of every partition, and the times of a compacted topic. SIZE is per\n"
    "partition. A limit that is not given takes its value from partition 0. 0 removes a limit.\n"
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
    "Permanently deletes a topic, its records, its consumers and its groups. On a terminal it "
    "asks\n"
    "for confirmation. Elsewhere --yes is required.\n"
    "\n"
    "example:\n"
    "  leat topic rm orders --yes\n";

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

/* ---- changes ---- */

/* For a long call of the library that is safe to interrupt, and does not watch cli_interrupted. */
static void end_on_signal(void)
{
    (void)signal(SIGINT, SIG_DFL);
    (void)signal(SIGTERM, SIG_DFL);
}

/* Rounded up, so that only 0 gives 0. */
static uint32_t seconds_of(uint64_t time_ns)
{
    uint64_t seconds = time_ns / CLI_SECOND_NS + (time_ns % CLI_SECOND_NS != 0);
    return seconds < UINT32_MAX ? (uint32_t)seconds : UINT32_MAX;
}

static int partitions_check(const struct cli_common *common, bool is_given, uint64_t partitions)
{
    if (!is_given)
        return cli_usage(common, "--partitions is missing, expected 1 to %u",
                         LEAT_TOPIC_PARTITIONS_MAX);
    if (partitions == 0 || partitions > LEAT_TOPIC_PARTITIONS_MAX)
        return cli_usage(common, "--partitions is %" PRIu64 ", expected 1 to %u", partitions,
                         LEAT_TOPIC_PARTITIONS_MAX);
    return CLI_OK;
}

static int partitions_show(const struct cli_common *common, uint64_t partitions)
{
    if (common->json)
        return cli_topic_show(common);
    printf("topic %s has %" PRIu64 " partition%s\n", common->operands[0], partitions,
           partitions == 1 ? "" : "s");
    return CLI_OK;
}

/* ---- create and grow ---- */

static void progress_tell(uint32_t ready, uint32_t partitions)
{
    if (ready % PROGRESS_PARTITIONS == 0 && ready < partitions)
        (void)fprintf(stderr, "%" PRIu32 " of %" PRIu32 " partitions take appends\n", ready,
                      partitions);
}

struct create_options {
    struct leat_topic_info info;
    uint64_t partitions, replicas, entry_bytes, local_bytes, timeout_ns, within_ns;
    bool has_partitions, has_replicas, replicated, compact, has_lag, has_tombstone_age;
    struct cli_list allow;
};

static int create_check(const struct cli_common *common, struct create_options *create)
{
    unsigned grant_count = 0;
    int exit_code = cli_name_operand(common);
    if (exit_code != CLI_OK)
        return exit_code;
    const char *name = common->operands[0];
    if (strlen(name) > NAME_LENGTH_MAX)
        return cli_usage(common, "NAME has %zu bytes, expected at most %u", strlen(name),
                         NAME_LENGTH_MAX);
    exit_code = partitions_check(common, create->has_partitions, create->partitions);
    if (exit_code != CLI_OK)
        return exit_code;
    if (!create->compact && (create->has_lag || create->has_tombstone_age))
        return cli_usage(common, "--compact-lag and --tombstone-age need --compact");
    if (!create->compact && create->within_ns != 0)
        return cli_usage(common, "--compact-within needs --compact");
    if (create->compact && create->local_bytes != 0)
        return cli_usage(common, "--local-bytes does not apply to a compacted topic");
    if (create->has_replicas && (create->replicas % 2 == 0 || create->replicas > LEAT_REPLICAS_MAX))
        return cli_usage(common, "--replicas is %" PRIu64 ", expected 1, 3, 5 or 7",
                         create->replicas);
    if (create->entry_bytes > UINT32_MAX)
        return cli_usage(common,
                         "--largest-entry is %" PRIu64 ", expected at most a quarter of --segment",
                         create->entry_bytes);
    for (unsigned i = 0; i < create->allow.count && exit_code == CLI_OK; i++)
        exit_code = cli_grants(common, create->allow.items[i], create->info.settings.grants,
                               LEAT_LOG_GRANTS, &grant_count);
    memcpy(create->info.name, name, strlen(name));
    create->info.flags = create->compact ? LEAT_TOPIC_COMPACTED : 0;
    create->info.compact_within_s = seconds_of(create->within_ns);
    create->info.partitions = (uint32_t)create->partitions;
    create->info.replicas = (uint32_t)create->replicas;
    create->info.settings.entry_bytes_max = (uint32_t)create->entry_bytes;
    create->info.settings.accepts_replicated = create->replicated;
    uint64_t segment_bytes = create->info.settings.segment_bytes;
    return exit_code != CLI_OK ? exit_code
                               : cli_tier_check(common, create->local_bytes,
                                                segment_bytes ? segment_bytes : 4u << 20);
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
        {"segment", CLI_SIZE, &create.info.settings.segment_bytes, NULL},
        {"arena", CLI_SIZE, &create.info.settings.arena_bytes, NULL},
        {"largest-entry", CLI_SIZE, &create.entry_bytes, NULL},
        {"replicated", CLI_FLAG, &create.replicated, NULL},
        {"retention-bytes", CLI_SIZE, &create.info.settings.retention_bytes, NULL},
        {"retention-age", CLI_TIME, &create.info.settings.retention_ns, NULL},
        {"local-bytes", CLI_SIZE, &create.local_bytes, NULL},
        {"allow", CLI_LIST, &create.allow, NULL},
        {"timeout", CLI_SECONDS, &create.timeout_ns, NULL},
        {"compact", CLI_FLAG, &create.compact, NULL},
        {"compact-lag", CLI_TIME, &create.info.compact_lag_ns, &create.has_lag},
        {"compact-within", CLI_TIME, &create.within_ns, NULL},
        {"tombstone-age", CLI_TIME, &create.info.tombstone_ns, &create.has_tombstone_age},
    };
    leat_topic_info_init(&create.info, sizeof(create.info));
    int exit_code =
        cli_read(&common, options, sizeof(options) / sizeof(options[0]), count, arguments);
    if (common.done)
        return exit_code;
    exit_code = create_check(&common, &create);
    if (exit_code != CLI_OK)
        return exit_code;
    end_on_signal();
    client_topic_watch(common.json ? NULL : progress_tell);
    int rc = leat_topic_define(common.socket, &create.info, create.timeout_ns, explanation,
                               sizeof(explanation));
    if (rc == LEAT_EEXISTS)
        return cli_fail(CLI_FAILED, rc, "topic create: %s", explanation);
    if (rc == LEAT_OK && create.local_bytes != 0)
        exit_code = cli_tier_set(&common, 0, create.info.name, create.local_bytes);
    if (exit_code != CLI_OK || (rc == LEAT_EDEADLINE && create.local_bytes != 0))
        cli_warn(&common, "--local-bytes is not set: see leat topic configure");
    if (exit_code != CLI_OK)
        return exit_code;
    return rc == LEAT_OK ? partitions_show(&common, create.partitions)
                         : cli_settled(&common, rc, explanation);
}

/* For a command that writes all settings back. A node that lags would undo the latest change. */
static int current_topic(const struct cli_common *common, struct leat_topic_info *ret_topic)
{
    *ret_topic = (struct leat_topic_info){0};
    int exit_code = cli_name_operand(common);
    if (exit_code == CLI_OK)
        exit_code = cli_view_refresh_to_change(common);
    return exit_code == CLI_OK ? cli_topic_operand(common, ret_topic) : exit_code;
}

int cli_topic_grow(int count, char **arguments)
{
    struct cli_common common = {.name = "topic grow", .help = grow_help, .changes_catalogue = true};
    char explanation[512] = "";
    uint64_t partitions = 0, timeout_ns = 120 * CLI_SECOND_NS;
    bool has_partitions = false;
    struct leat_topic_info topic;
    const struct cli_option options[] = {{"partitions", CLI_NUMBER, &partitions, &has_partitions},
                                         {"timeout", CLI_SECONDS, &timeout_ns, NULL}};
    int exit_code = cli_read(&common, options, 2, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = partitions_check(&common, has_partitions, partitions);
    if (exit_code == CLI_OK)
        exit_code = current_topic(&common, &topic);
    if (exit_code != CLI_OK)
        return exit_code;
    end_on_signal();
    client_topic_watch(common.json ? NULL : progress_tell);
    int rc = leat_topic_grow(common.socket, topic.name, (uint32_t)partitions, timeout_ns,
                             explanation, sizeof(explanation));
    if (rc == LEAT_OK && (topic.flags & LEAT_TOPIC_COMPACTED) && partitions > topic.partitions)
        cli_warn(&common,
                 "a key that maps to another partition now keeps its last record in the old one: "
                 "of a key's records, readers must take the one with the latest time");
    if (rc == LEAT_EEXISTS)
        return cli_fail(CLI_FAILED, rc, "topic grow: %s", explanation);
    return rc == LEAT_OK ? partitions_show(&common, partitions)
                         : cli_settled(&common, rc, explanation);
}

/* ---- configure, allow, rm ---- */

int cli_topic_configure(int count, char **arguments)
{
    struct cli_common common = {
        .name = "topic configure", .help = configure_help, .changes_catalogue = true};
    char explanation[512] = "", retention[80];
    uint64_t values[5] = {0}, partitions = 0, local_bytes = 0;
    bool given[5] = {false}, has_local = false, has_partitions = false;
    struct leat_topic_info topic;
    uint64_t *const settings[4] = {&topic.settings.retention_bytes, &topic.settings.retention_ns,
                                   &topic.compact_lag_ns, &topic.tombstone_ns};
    const struct cli_option options[] = {
        {"retention-bytes", CLI_SIZE, &values[0], &given[0]},
        {"retention-age", CLI_TIME, &values[1], &given[1]},
        {"compact-lag", CLI_TIME, &values[2], &given[2]},
        {"tombstone-age", CLI_TIME, &values[3], &given[3]},
        {"compact-within", CLI_TIME, &values[4], &given[4]},
        {"local-bytes", CLI_SIZE, &local_bytes, &has_local},
        {"partitions", CLI_NUMBER, &partitions, &has_partitions}, /* only to explain the refusal */
    };
    int exit_code = cli_read(&common, options, 7, count, arguments);
    if (common.done)
        return exit_code;
    if (has_partitions)
        return cli_usage(&common, "--partitions cannot be changed here: see leat topic grow");
    if (!given[0] && !given[1] && !given[2] && !given[3] && !given[4] && !has_local)
        return cli_usage(&common, "--local-bytes, --retention-bytes or --retention-age is missing");
    exit_code = current_topic(&common, &topic);
    if (exit_code != CLI_OK)
        return exit_code;
    if ((given[2] || given[3] || given[4]) && !(topic.flags & LEAT_TOPIC_COMPACTED))
        return cli_usage(
            &common,
            "--compact-within, --compact-lag and --tombstone-age apply to a topic that was "
            "created with --compact");
    if (has_local)
        exit_code = cli_tier_check_retention(&common, &topic.settings, values[0]);
    if (has_local && exit_code == CLI_OK)
        exit_code = cli_tier_set(&common, 0, topic.name, local_bytes);
    if (exit_code != CLI_OK)
        return exit_code;
    for (unsigned i = 0; i < 4; i++)
        *settings[i] = given[i] ? values[i] : *settings[i];
    topic.compact_within_s = given[4] ? seconds_of(values[4]) : topic.compact_within_s;
    int rc = leat_topic_alter(common.socket, &topic, explanation, sizeof(explanation));
    if (rc == LEAT_OK && given[3] && topic_keeps_tombstones(common.socket, topic.name) == 1)
        cli_warn(&common, "--tombstone-age has no effect: the topic has grown, and keeps its "
                          "tombstones so that deleted keys do not return");
    if (rc == LEAT_OK && !given[0] && !given[1])
        (void)snprintf(explanation, sizeof(explanation), "topic %s is configured", topic.name);
    else if (rc == LEAT_OK)
        (void)snprintf(explanation, sizeof(explanation), "topic %s: retention %s", topic.name,
                       cli_retention_text(&topic.settings, retention));
    exit_code = cli_settled(&common, rc, explanation);
    return has_local ? cli_tier_conclude(&common, exit_code) : exit_code;
}

int cli_topic_allow(int count, char **arguments)
{
    struct cli_common common = {
        .name = "topic allow", .help = allow_help, .changes_catalogue = true};
    char explanation[512] = "";
    struct leat_grant grants[LEAT_ALLOW_GRANTS];
    unsigned grant_count = 0;
    struct leat_topic_info topic;
    int exit_code = cli_read(&common, NULL, 0, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count < 2)
        return cli_usage(&common, "expected NAME, then a GRANT like user:ann:read, or 'nobody'");
    for (int i = 1; i < common.operand_count && exit_code == CLI_OK; i++)
        exit_code =
            cli_grants(&common, common.operands[i], grants, LEAT_ALLOW_GRANTS, &grant_count);
    if (exit_code == CLI_OK)
        exit_code = cli_topic_describe(&common, common.operands[0], &topic, NULL);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = leat_topic_allow(common.socket, topic.name, grants, grant_count, explanation,
                              sizeof(explanation));
    if (rc == LEAT_OK)
        (void)snprintf(explanation, sizeof(explanation), "topic %s has %u grant%s", topic.name,
                       grant_count, grant_count == 1 ? "" : "s");
    return cli_settled(&common, rc, explanation);
}

int cli_topic_rm(int count, char **arguments)
{
    struct cli_common common = {.name = "topic rm", .help = rm_help, .changes_catalogue = true};
    char explanation[512] = "";
    bool yes = false;
    struct leat_topic_info topic;
    const struct cli_option options[] = {{"yes", CLI_FLAG, &yes, NULL}};
    int exit_code = cli_read(&common, options, 1, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_topic_operand(&common, &topic);
    if (exit_code == CLI_OK && !yes)
        exit_code = cli_confirm_deletion(&common, topic.name, "topic");
    if (exit_code != CLI_OK)
        return exit_code;
    end_on_signal();
    int rc = leat_topic_delete(common.socket, topic.name, explanation, sizeof(explanation));
    if (rc == LEAT_OK)
        (void)snprintf(explanation, sizeof(explanation), "topic %s is deleted", topic.name);
    return cli_settled(&common, rc, explanation);
}
