/* SPDX-License-Identifier: Apache-2.0
 *
 * See synonyms.h.
 */
#include "common/synonyms.h"

#include <stdio.h>
#include <string.h>

#include "base/text/suggest.h"

/* The first row that fits counts. A script such as kafka-topics.sh stands here as "topics". */
static const struct synonym {
    const char *first;
    const char *later; /* the second word, or an option anywhere; NULL: anything may follow */
    const char *command;
} synonyms[] = {
    {"cluster", "health", "health"},
    {"cluster", "info", "node ls"},
    {"cluster", "metadata", "node ls"},
    {"cluster", "maintenance", "node drain"},
    {"cluster", "partitions", "log ls"},
    {"cluster", "logdirs", "status"},
    {"cluster", "self-test", "doctor"},
    {"cluster", "txn", "txn ls"},
    {"topic", "produce", "append --topic TOPIC"},
    {"topic", "consume", "tail --topic TOPIC"},
    {"topic", "add-partitions", "topic grow"},
    {"topic", "alter-config", "topic configure"},
    {"topic", "alter", "topic configure"},
    {"topic", "trim-prefix", "log trim"},
    {"topic", "--list", "topic ls"},
    {"topic", "--create", "topic create"},
    {"topic", "--describe", "topic info"},
    {"topic", "--alter", "topic configure"},
    {"topic", "--delete", "topic rm"},
    {"group", "describe", "group ls NAME --partitions"},
    {"group", "info", "group ls NAME --partitions"},
    {"group", "seek", "group reset"},
    {"group", "offset-delete", "group rm"},
    {"group", "--list", "group ls"},
    {"group", "--describe", "group ls NAME --partitions"},
    {"group", "--reset-offsets", "group reset"},
    {"group", "--delete", "group rm"},
    {"consumer", "describe", "consumer ls NAME --partitions"},
    {"topics", "--create", "topic create"},
    {"topics", "--describe", "topic info"},
    {"topics", "--partitions", "topic grow"},
    {"topics", "--alter", "topic configure"},
    {"topics", "--delete", "topic rm"},
    {"topics", NULL, "topic ls"},
    {"consumer-groups", "--describe", "group ls NAME --partitions"},
    {"consumer-groups", "--reset-offsets", "group reset"},
    {"consumer-groups", "--delete", "group rm"},
    {"consumer-groups", NULL, "group ls"},
    {"console-producer", NULL, "append --topic TOPIC"},
    {"console-consumer", NULL, "tail --topic TOPIC"},
    {"configs", NULL, "topic configure"},
    {"delete-records", NULL, "log trim"},
    {"get-offsets", NULL, "topic info"},
    {"leader-election", NULL, "transfer"},
    {"reassign-partitions", NULL, "log move"},
    {"transactions", NULL, "txn ls"},
    {"acls", NULL, "topic allow"},
    {"acl", NULL, "topic allow"},
    {"security", "acl", "topic allow"},
    {"brokers", NULL, "node ls"},
    {"--list", NULL, "topic ls"},
    {"--describe", NULL, "topic info"},
    {"--create", NULL, "topic create"},
    {"pub", NULL, "append"},
    {"publish", NULL, "append"},
    {"produce", NULL, "append"},
    {"put", NULL, "append"},
    {"write", NULL, "append"},
    {"sub", NULL, "tail"},
    {"consume", NULL, "tail"},
    {"read", NULL, "tail"},
    {"cat", NULL, "tail"},
    {"get", NULL, "tail"},
    {"list", NULL, "log ls"},
    {"delete", NULL, "log rm"},
    {"init", NULL, "format"},
    {"metrics", NULL, "counters"},
};

/* The first row whose option the command has counts. */
static const struct {
    const char *typed, *name;
} option_synonyms[] = {
    {"-p", "partitions"},
    {"-r", "replicas"},
    {"-g", "group"},
    {"-o", "from"},
    {"-o", "offset"},
    {"-t", "topic"},
    {"-k", "key"},
    {"-H", "header"},
    {"-n", "partitions"},
    {"--num", "partitions"},
    {"--num", "count"},
    {"--offset", "from"},
    {"--topics", "topic"},
    {"--replication-factor", "replicas"},
    {"--max-messages", "count"},
    {"--brokers", "socket"},
    {"--bootstrap-server", "socket"},
};

static bool has_later(const char *later, int count, char **words)
{
    for (int i = 1; i < count && (i == 1 || later[0] == '-'); i++) {
        if (strcmp(words[i], later) == 0)
            return true;
    }
    return false;
}

const char *cli_synonym(int count, char **words)
{
    char first[32];
    const char *name = words[0] + (strncmp(words[0], "kafka-", 6) == 0 ? 6 : 0);
    (void)snprintf(first, sizeof(first), "%.*s", (int)strcspn(name, "."), name);
    for (size_t i = 0; i < sizeof(synonyms) / sizeof(synonyms[0]); i++) {
        const struct synonym *row = &synonyms[i];
        if (leat_same_word(first, row->first) &&
            (!row->later || has_later(row->later, count, words)))
            return row->command;
    }
    return NULL;
}

const char *cli_option_synonym(const char *word, const struct cli_option *options, size_t count)
{
    size_t length = word[1] == '-' ? strlen(word) : 2; /* a letter's value may be attached */
    for (size_t i = 0; i < sizeof(option_synonyms) / sizeof(option_synonyms[0]); i++) {
        const char *typed = option_synonyms[i].typed;
        if (strlen(typed) != length || strncmp(typed, word, length) != 0)
            continue;
        for (size_t k = 0; k < count; k++) {
            if (strcmp(options[k].name, option_synonyms[i].name) == 0)
                return options[k].name;
        }
    }
    return NULL;
}
