/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds a topic by its name, and says why there is none. See leat_topic.h.
 */
#include <string.h>

#include "base/text/suggest.h"
#include "topic/leat_topic.h"

static struct leat_topic_info topics[TOPICS_MAX];

static size_t topics_try(const struct cli_common *common)
{
    size_t count = 0;
    topics[0].size = sizeof(topics[0]);
    return leat_topic_list(common->socket, topics, TOPICS_MAX, &count) == LEAT_OK ? count : 0;
}

bool cli_is_topic(const struct cli_common *common, const char *name)
{
    for (size_t i = topics_try(common); i > 0; i--) {
        if (strcmp(topics[i - 1].name, name) == 0)
            return true;
    }
    return false;
}

static int fail_lookup(const struct cli_common *common, const char *name, int error)
{
    struct leat_suggestion suggestion = {.typed = name};
    struct leat_log_entry log;
    if (error == LEAT_ENOLOG)
        return cli_fail(CLI_FAILED, error,
                        "%s: the topic '%s' is incomplete: repeat the leat topic create or leat "
                        "topic rm that was interrupted, or restore the missing log",
                        common->name, name);
    if (error != LEAT_ENOTFOUND)
        return cli_fail_look(common, error);
    if (leat_log_find(common->socket, name, &log) == LEAT_OK)
        return cli_fail(CLI_FAILED, error, "%s: '%s' is a log, not a topic: see leat topic ls",
                        common->name, name);
    for (size_t i = topics_try(common); i > 0; i--)
        leat_suggest(&suggestion, topics[i - 1].name);
    return cli_fail(CLI_FAILED, error, "%s: no topic is named '%s'%s: see leat topic ls",
                    common->name, name, leat_suggestion_text(&suggestion, ""));
}

int cli_topic_open(const struct cli_common *common, struct leat_client *client, const char *name,
                   struct leat_topic **ret_topic)
{
    int rc = leat_topic_open(client, name, ret_topic);
    return rc == LEAT_OK ? CLI_OK : fail_lookup(common, name, rc);
}

int cli_topic_find(const struct cli_common *common, const char *name,
                   struct leat_topic_entry *ret_entry, uint32_t *logs)
{
    int rc = leat_topic_find(common->socket, name, ret_entry, logs,
                             logs ? LEAT_TOPIC_PARTITIONS_MAX : 0);
    return rc == LEAT_OK ? CLI_OK : fail_lookup(common, name, rc);
}

int cli_topic_describe(const struct cli_common *common, const char *name,
                       struct leat_topic_info *ret_info, uint32_t *logs)
{
    ret_info->size = sizeof(*ret_info);
    int rc = leat_topic_describe(common->socket, name, ret_info, logs,
                                 logs ? LEAT_TOPIC_PARTITIONS_MAX : 0);
    return rc == LEAT_OK ? CLI_OK : fail_lookup(common, name, rc);
}

int cli_name_operand(const struct cli_common *common)
{
    if (common->operand_count == 0)
        return cli_usage(common, "NAME is missing");
    return cli_operands_at_most(common, 1, "one NAME");
}

int cli_topic_operand(const struct cli_common *common, struct leat_topic_info *ret_info)
{
    *ret_info = (struct leat_topic_info){0};
    int exit_code = cli_name_operand(common);
    return exit_code == CLI_OK ? cli_topic_describe(common, common->operands[0], ret_info, NULL)
                               : exit_code;
}
