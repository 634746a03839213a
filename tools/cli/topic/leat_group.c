/* SPDX-License-Identifier: Apache-2.0
 *
 * leat group ls, reset and rm. See leat_topic.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/system/now.h"
#include "topic/leat_topic.h"

#define GROUPS_MAX 16384u /* each takes a log */
#define TIMEOUT_NS (5 * CLI_SECOND_NS)

static const char ls_help[] =
    "usage: leat group ls [NAME] [--topic TOPIC] [--partitions] [--json]\n"
    "                     [--socket PATH | --config FILE]\n"
    "\n"
    "Lists groups and their members. LAG is the number of records that are left to read. It is\n"
    "'?' if a log has no leader or may not be read. KIND is leat or kafka. A Kafka group has a\n"
    "row for each of its topics, and is listed only if you may read the log kafka-state.\n"
    "Records that were trimmed before they were read are shown on a line of their own.\n"
    "\n"
    "  --topic TOPIC  only the groups of this topic\n"
    "  --partitions   also show the offset, end and lag of each partition\n"
    "\n"
    "example:\n"
    "  leat group ls --topic orders --partitions\n";

static const char reset_help[] =
    "usage: leat group reset NAME --to WHERE [--topic TOPIC] [--json]\n"
    "                        [--socket PATH | --config FILE]\n"
    "\n"
    "Moves a group's offset in every partition. Stop its members first. --topic is needed if\n"
    "several groups have the name.\n"
    "\n"
    "  --to WHERE  start, end, an offset, or a time as for leat tail --from\n"
    "\n"
    "example:\n"
    "  leat group reset billing --to '1h ago'\n";

static const char rm_help[] =
    "usage: leat group rm NAME [--topic TOPIC] [--force] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Deletes a group and its offsets. --topic is needed if several groups have the name.\n"
    "\n"
    "  --force  also if it has members, which then fail\n"
    "\n"
    "example:\n"
    "  leat group rm billing --topic orders\n";

static struct leat_group_entry groups[GROUPS_MAX];

/* What leat_group_describe() says of one group. */
struct sight {
    struct leat_topic *topic;
    int member_count; /* or an error */
    struct leat_group_member members[LEAT_GROUP_MEMBERS];
    struct leat_group_partition partitions[LEAT_TOPIC_PARTITIONS_MAX];
};

/* Reads the groups that --topic and the operand select into `groups`, and Kafka's into the
 * array `kafka`. */
static int groups_select(const struct cli_common *common, const char *topic, cJSON *kafka,
                         size_t *ret_count)
{
    struct leat_topic_info info;
    const char *name = common->operand_count > 0 ? common->operands[0] : NULL;
    size_t count, kept = 0;
    int exit_code = cli_operands_at_most(common, 1, "one NAME");
    if (exit_code == CLI_OK && topic)
        exit_code = cli_topic_describe(common, topic, &info, NULL);
    if (exit_code != CLI_OK)
        return exit_code;
    (void)leat_logs_sync(common->socket); /* a group may be new; only operators can ask */
    int rc = leat_groups(common->socket, groups, GROUPS_MAX, &count);
    if (rc != LEAT_OK)
        return cli_fail_look(common, rc);
    for (const struct leat_group_entry *one = groups; one < groups + count; one++) {
        if ((!name || strcmp(one->name, name) == 0) &&
            (!topic || strcmp(one->topic, info.name) == 0))
            groups[kept++] = *one;
    }
    *ret_count = kept;
    rc = kafka ? cli_add_kafka_groups(common, name, topic ? info.name : NULL, kafka) : LEAT_OK;
    if (rc != LEAT_OK)
        cli_warn(common, "Kafka's groups are not listed: cannot read the log kafka-state: %s",
                 leat_error_text(rc));
    if (kept > 0 || !name || cJSON_GetArraySize(kafka) > 0)
        return CLI_OK;
    return cli_fail(CLI_FAILED, LEAT_ENOTFOUND, "%s: no group%s is named '%s'%s: see leat group ls",
                    common->name, topic ? " of that topic" : "", name,
                    kafka ? "" : " (Kafka's groups are changed with Kafka's tools)");
}

static int group_select_one(const struct cli_common *common, const char *topic)
{
    size_t count = 0;
    if (common->operand_count == 0)
        return cli_usage(common, "NAME is missing");
    int exit_code = groups_select(common, topic, NULL, &count);
    return exit_code != CLI_OK || count == 1
               ? exit_code
               : cli_usage(common, "%zu groups are named '%s': add --topic", count,
                           common->operands[0]);
}

/* The caller closes `topic`. */
static void group_look(struct leat_client *client, const struct leat_group_entry *group,
                       const cJSON *view, struct sight *sight)
{
    sight->topic = NULL;
    int rc = group->topic[0] ? leat_topic_open(client, group->topic, &sight->topic) : LEAT_ENOLOG;
    if (rc == LEAT_OK && cli_lacks_leader(view, group->log))
        rc = LEAT_ENOLEADER;
    sight->member_count =
        rc != LEAT_OK ? rc
                      : leat_group_describe(sight->topic, group->name, TIMEOUT_NS, sight->members,
                                            LEAT_GROUP_MEMBERS, sight->partitions);
}

/* By this host's clock, which is good enough to tell people. */
static bool is_live(const struct leat_group_member *member)
{
    return member->lease_end_ns > leat_now_ns(CLOCK_REALTIME);
}

/* ---- ls ---- */

static void add_members(cJSON *object, const struct sight *sight)
{
    cJSON *members = cJSON_AddArrayToObject(object, "members");
    const cJSON *partitions = cJSON_GetObjectItemCaseSensitive(object, "partitions");
    for (const struct leat_group_member *at = sight->members;
         at < sight->members + sight->member_count; at++) {
        char id[24];
        uint32_t partition = 0;
        cJSON *one = cJSON_CreateObject();
        (void)snprintf(id, sizeof(id), "%016" PRIx64, at->id);
        const char *name =
            at->name[0] && cli_is_utf8((const uint8_t *)at->name, strlen(at->name)) ? at->name : id;
        cJSON_AddItemToArray(members, one);
        cJSON_AddStringToObject(one, "id", id);
        cJSON_AddStringToObject(one, "name", name);
        cJSON_AddBoolToObject(one, "expired", !is_live(at));
        cJSON *owned = cJSON_AddArrayToObject(one, "partitions");
        for (cJSON *row = partitions->child; row; row = row->next, partition++) {
            if (sight->partitions[partition].member != at->id)
                continue;
            cJSON_AddItemToArray(owned, cJSON_CreateNumber(partition));
            cJSON_AddStringToObject(row, "member", name);
        }
    }
}

static int group_describe(struct leat_client *client, size_t index, const cJSON *view,
                          cJSON *object)
{
    const struct leat_group_entry *group = &groups[index];
    static struct sight sight;
    uint64_t offsets[LEAT_TOPIC_PARTITIONS_MAX];
    cJSON_AddStringToObject(object, "name", group->name);
    cJSON_AddStringToObject(object, "kind", "leat");
    if (group->topic[0])
        cJSON_AddStringToObject(object, "topic", group->topic);
    cli_add_number(object, "owner", group->owner_uid);
    cli_add_number(object, "log", group->log);
    group_look(client, group, view, &sight);
    int rc = sight.member_count;
    if (rc >= 0) {
        for (uint32_t i = 0; i < leat_topic_partitions(sight.topic); i++)
            offsets[i] = sight.partitions[i].offset;
        rc = cli_add_lag(object, sight.topic, offsets, view);
        add_members(object, &sight);
    }
    leat_topic_close(sight.topic);
    return rc;
}

static void members_print(const cJSON *group)
{
    const cJSON *member, *partition;
    bool is_kafka = strcmp(cli_json_string(group, "kind"), "kafka") == 0;
    cJSON_ArrayForEach(member, cJSON_GetObjectItemCaseSensitive(group, "members"))
    {
        const cJSON *owned = cJSON_GetObjectItemCaseSensitive(member, "partitions");
        printf("  member ");
        cli_put_text(cli_json_string(member, "name"));
        if (!is_kafka) /* Kafka's assignments are the clients' own */
            printf("%s: %s", cli_json_number(member, "expired") ? " (expired)" : "",
                   owned->child ? "partitions" : "no partition");
        cJSON_ArrayForEach(partition, owned) printf(" %d", partition->valueint);
        putchar('\n');
    }
}

static void ls_table(const cJSON *array, bool shows_partitions)
{
    char text[24], members[24], owner[24];
    const cJSON *object = array->child, *member;
    int name_width = cli_widest(array, "name", 5), topic_width = cli_widest(array, "topic", 9);
    printf("%-*s  %-*s  %5s  %7s  %12s  KIND\n", name_width, "GROUP", topic_width, "TOPIC", "OWNER",
           "MEMBERS", "LAG");
    for (; object; object = object->next) {
        const char *kind = cli_json_string(object, "kind");
        const char *no_topic = strcmp(kind, "kafka") == 0 ? "-" : "(deleted)";
        unsigned live = 0;
        cJSON_ArrayForEach(member, cJSON_GetObjectItemCaseSensitive(object, "members")) live +=
            cli_json_number(member, "expired") == 0;
        (void)snprintf(members, sizeof(members), "%u", live);
        printf("%-*s  %-*s  %5s  %7s  %12s  %s\n", name_width, cli_json_string(object, "name"),
               topic_width,
               cJSON_HasObjectItem(object, "topic") ? cli_json_string(object, "topic") : no_topic,
               cli_number_text(object, "owner", owner),
               cJSON_HasObjectItem(object, "members") ? members : "?",
               cli_number_text(object, "lag", text), kind);
        members_print(object);
        cli_lag_print(object, shows_partitions);
    }
}

int cli_group_ls(int count, char **arguments)
{
    struct cli_common common = {.name = "group ls", .help = ls_help};
    const char *topic = NULL;
    bool shows_partitions = false;
    const struct cli_option options[] = {{"topic", CLI_TEXT, &topic, NULL},
                                         {"partitions", CLI_FLAG, &shows_partitions, NULL}};
    size_t selected = 0;
    int exit_code = cli_read(&common, options, 2, count, arguments);
    if (common.done)
        return exit_code;
    const struct cli_listing listing = {"groups", group_describe, ls_table, cJSON_CreateArray()};
    exit_code = groups_select(&common, topic, listing.more, &selected);
    if (exit_code == CLI_OK)
        exit_code = cli_list_readers(&common, &listing, selected, shows_partitions);
    cJSON_Delete(listing.more);
    return exit_code;
}

/* ---- reset and rm ---- */

static int fail_busy(const struct cli_common *common, const char *advice)
{
    return cli_fail(CLI_FAILED, LEAT_EBUSY,
                    "%s: the group '%s' has members: stop them, and wait for the lease of any that "
                    "was killed%s",
                    common->name, groups[0].name, advice);
}

int cli_group_reset(int count, char **arguments)
{
    struct cli_common common = {.name = "group reset", .help = reset_help};
    const char *topic_name = NULL, *to = NULL;
    const struct cli_option options[] = {{"topic", CLI_TEXT, &topic_name, NULL},
                                         {"to", CLI_TEXT, &to, NULL}};
    struct leat_client *client = NULL;
    struct leat_topic *topic = NULL;
    struct cli_start start;
    char done[600];
    int exit_code = cli_read(&common, options, 2, count, arguments);
    if (common.done)
        return exit_code;
    if (!to)
        return cli_usage(&common, "--to is missing, expected start, end, an offset or a time");
    exit_code = cli_start_of(&common, "--to", to, &start);
    if (exit_code == CLI_OK && start.kind == CLI_START_LAST)
        return cli_usage(&common, "--to is '%s', expected start, end, an offset or a time", to);
    if (exit_code == CLI_OK)
        exit_code = group_select_one(&common, topic_name);
    if (exit_code == CLI_OK)
        exit_code = cli_attach(&common, &client);
    if (exit_code == CLI_OK)
        exit_code = cli_topic_open(&common, client, groups[0].topic, &topic);
    if (exit_code == CLI_OK) {
        int rc = leat_group_reset(topic, groups[0].name, cli_start_kind(&start), start.value,
                                  6 * TIMEOUT_NS);
        (void)snprintf(done, sizeof(done), "group %s of topic %s is reset", groups[0].name,
                       groups[0].topic);
        exit_code = rc == LEAT_EBUSY ? fail_busy(&common, "")
                    : rc == LEAT_OK  ? cli_operated(&common, rc, done)
                                     : cli_fail_append(&common, rc);
    }
    leat_topic_close(topic);
    leat_detach(client);
    return exit_code;
}

/* A group without its topic has no member that works. */
static int require_no_members(const struct cli_common *common)
{
    static struct sight sight;
    struct leat_client *client = NULL;
    int exit_code = cli_attach(common, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    group_look(client, &groups[0], NULL, &sight);
    if (sight.member_count < 0 && groups[0].topic[0])
        exit_code = cli_fail(CLI_FAILED, sight.member_count,
                             "%s: cannot tell whether group '%s' has members (%s): see leat "
                             "health, or add --force",
                             common->name, groups[0].name, leat_error_text(sight.member_count));
    for (int i = 0; i < sight.member_count && exit_code == CLI_OK; i++) {
        if (is_live(&sight.members[i]))
            exit_code = fail_busy(common, "; or add --force");
    }
    leat_topic_close(sight.topic);
    leat_detach(client);
    return exit_code;
}

int cli_group_rm(int count, char **arguments)
{
    struct cli_common common = {.name = "group rm", .help = rm_help, .changes_catalogue = true};
    const char *topic = NULL;
    bool force = false, yes = false; /* --yes is not needed, but the other rm commands take it */
    const struct cli_option options[] = {{"topic", CLI_TEXT, &topic, NULL},
                                         {"force", CLI_FLAG, &force, NULL},
                                         {"yes", CLI_FLAG, &yes, NULL}};
    int exit_code = cli_read(&common, options, 3, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = group_select_one(&common, topic);
    if (exit_code == CLI_OK && !force)
        exit_code = require_no_members(&common);
    if (exit_code != CLI_OK)
        return exit_code;
    return cli_delete_reader(&common, "group", groups[0].log);
}
