/* SPDX-License-Identifier: Apache-2.0
 *
 * Which logs of a backup --log, --topic and --database mean. A topic is its marker and its
 * partitions. A topic or a log brings its consumers, groups and images along.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "backup/backup.h"

struct choice {
    struct backup *backup;
    enum backup_scope scope;
};

bool backup_has_names(const struct backup_names *names)
{
    return names->logs.count + names->topics.count + names->databases.count +
               names->services.count >
           0;
}

static bool is_in_scope(const struct choice *choice, const struct backup_log *log)
{
    return choice->scope != BACKUP_OF_CLUSTER || !log->deleted;
}

/* A log that exists comes first, and then the newest deleted one. */
static bool is_better(const struct backup_log *log, const struct backup_log *found)
{
    return !found ||
           (found->deleted && (!log->deleted || log->entry.created_ns >= found->entry.created_ns));
}

static struct backup_log *log_named(const struct choice *choice, const char *word)
{
    struct backup_log *found = NULL;
    uint64_t id;
    bool is_number = cli_number(word, UINT32_MAX, &id);
    for (size_t i = 0; i < choice->backup->log_count; i++) {
        struct backup_log *log = &choice->backup->logs[i];
        if (!is_in_scope(choice, log) ||
            (is_number ? log->entry.log != id : strcmp(log->entry.name, word) != 0))
            continue;
        log->selected_by_id |= is_number;
        found = is_better(log, found) ? log : found;
    }
    return found;
}

static struct backup_log *marker_named(const struct choice *choice, const char *name)
{
    struct backup_log *found = NULL;
    char topic[LEAT_LOG_NAME_BYTES];
    leat_name_stem(name, topic);
    for (size_t i = 0; i < choice->backup->log_count; i++) {
        struct backup_log *log = &choice->backup->logs[i];
        if (is_in_scope(choice, log) && topic_marker_count(&log->entry, topic) > 0 &&
            is_better(log, found))
            found = log;
    }
    return found;
}

static struct backup_log *database_named(const struct choice *choice, const char *name)
{
    char log_name[sizeof(BACKUP_DATABASE_PREFIX) + LEAT_TITLE_BYTES];
    (void)snprintf(log_name, sizeof(log_name), BACKUP_DATABASE_PREFIX "%s", name);
    return log_named(choice, log_name);
}

/* `word` is the log's name or number after `prefix`. */
static bool has_failed(const struct backup *backup, const char *prefix, const char *word)
{
    uint64_t id;
    bool is_number = !prefix[0] && cli_number(word, UINT32_MAX, &id);
    for (size_t i = 0; i < backup->failure_count; i++) {
        const struct backup_failure *failure = &backup->failures[i];
        if (is_number ? failure->log == id
                      : strncmp(failure->name, prefix, strlen(prefix)) == 0 &&
                            strcmp(failure->name + strlen(prefix), word) == 0)
            return true;
    }
    return false;
}

static int fail_missing(const struct choice *choice, const char *option, const char *kind,
                        const char *prefix, const char *word)
{
    const struct backup *backup = choice->backup;
    bool is_stored = choice->scope != BACKUP_OF_CLUSTER;
    bool was_wanted = is_stored && has_failed(backup, prefix, word);
    return cli_fail(was_wanted ? CLI_DAMAGE : CLI_FAILED, LEAT_ENOLOG,
                    "%s: --%s: %s has no %s '%s'%s", backup->common->name, option,
                    is_stored ? backup->path : "the cluster", kind, word,
                    was_wanted ? ": leat backup could not copy it" : "");
}

static void imply(struct backup_log *log)
{
    log->is_implied |= !log->selected;
    log->selected = true;
}

/* When a backup first missed the log; UINT64_MAX: it exists. */
static uint64_t gone_ns(const struct backup_log *log)
{
    return log->deleted ? log->deleted_ns : UINT64_MAX;
}

/* A consumer that was deleted before its source stays deleted. */
static void consumers_select(const struct choice *choice, uint64_t source_gone_ns, const char *name,
                             bool is_log)
{
    for (size_t i = 0; i < choice->backup->log_count; i++) {
        struct backup_log *log = &choice->backup->logs[i];
        if (!consumer_name_of(&log->entry, name, is_log))
            continue;
        if (choice->scope == BACKUP_OF_ANY_TIME ||
            (gone_ns(log) >= source_gone_ns && log == log_named(choice, log->entry.name)))
            imply(log);
    }
}

/* Of the selected markers. A group that was deleted before its topic stays deleted. */
static void groups_select(const struct choice *choice, uint64_t topic_gone_ns, const char *stem)
{
    for (size_t i = 0; i < choice->backup->log_count; i++) {
        struct backup_log *log = &choice->backup->logs[i];
        const struct backup_log *topic =
            log->label.role == LEAT_LABEL_GROUP ? backup_parent(choice->backup, log) : NULL;
        if (topic && topic_marker_count(&topic->entry, stem) > 0 &&
            (choice->scope == BACKUP_OF_ANY_TIME ||
             (gone_ns(log) >= topic_gone_ns && log == log_named(choice, log->entry.name))))
            imply(log);
    }
}

static int topic_choose(const struct choice *choice, const char *full_name)
{
    struct backup_log *marker = marker_named(choice, full_name);
    char topic[LEAT_LOG_NAME_BYTES], name[LEAT_LOG_NAME_BYTES];
    if (!marker)
        return fail_missing(choice, "topic", "topic", "", full_name);
    leat_name_stem(full_name, topic);
    uint64_t topic_gone_ns = gone_ns(marker);
    if (choice->scope == BACKUP_OF_ANY_TIME) { /* restore_until.c keeps those of one time */
        for (size_t i = 0; i < choice->backup->log_count; i++) {
            struct backup_log *log = &choice->backup->logs[i];
            if (topic_marker_count(&log->entry, topic) > 0 ||
                leat_partition_parse(log->entry.name, topic) < LEAT_TOPIC_PARTITIONS_MAX)
                imply(log);
        }
        consumers_select(choice, topic_gone_ns, topic, false);
        groups_select(choice, topic_gone_ns, topic);
        return CLI_OK;
    }
    imply(marker);
    for (uint32_t i = 0; i < topic_marker_count(&marker->entry, topic); i++) {
        leat_name_partition(topic, i, name);
        struct backup_log *part = log_named(choice, name);
        if (!part || (part->deleted && part < marker)) /* the latter is an earlier topic's */
            return fail_missing(choice, "topic", "partition", "", name);
        imply(part);
        if (gone_ns(part) < topic_gone_ns) /* partitions are deleted first */
            topic_gone_ns = gone_ns(part);
    }
    consumers_select(choice, topic_gone_ns, topic, false);
    groups_select(choice, topic_gone_ns, topic);
    return CLI_OK;
}

static void log_select(const struct choice *choice, struct backup_log *log)
{
    log->selected = true;
    log->is_implied = false;
    consumers_select(choice, gone_ns(log), log->entry.name, true);
}

static int database_select(const struct choice *choice, const char *name)
{
    struct backup_log *log = database_named(choice, name);
    if (!log)
        return fail_missing(choice, "database", "database", BACKUP_DATABASE_PREFIX, name);
    log_select(choice, log);
    return CLI_OK;
}

static int service_select(const struct choice *choice, const char *name)
{
    char topic[LEAT_TITLE_BYTES + sizeof(".in")];
    (void)snprintf(topic, sizeof(topic), "%s.in", name);
    const struct backup_log *marker = marker_named(choice, topic);
    return marker && backup_service_flag(marker)
               ? topic_choose(choice, topic)
               : fail_missing(choice, "service", "service", "", name);
}

/* Any log of a service brings its four topics along. A marker's partition follows it. */
static int services_complete(const struct choice *choice)
{
    const struct backup_log *marker = NULL;
    char topic[LEAT_TITLE_BYTES];
    int exit_code = CLI_OK;
    for (size_t i = 0; i < choice->backup->log_count; i++) {
        const struct backup_log *log = &choice->backup->logs[i];
        if (!backup_service_flag(log))
            continue;
        marker = log->label.role == LEAT_LABEL_TOPIC ? log : marker;
        for (unsigned part = 0; exit_code == CLI_OK && log->selected && marker &&
                                backup_service_topic(marker, part, topic);
             part++)
            exit_code = topic_choose(choice, topic);
    }
    return exit_code;
}

/* A name that no log has may be a topic's or a database's. */
static int word_select(const struct choice *choice, const char *word)
{
    struct backup_log *log = log_named(choice, word);
    if (!log && !has_failed(choice->backup, "", word)) {
        if (marker_named(choice, word))
            return topic_choose(choice, word);
        log = database_named(choice, word);
    }
    if (!log)
        return fail_missing(choice, "log", "log", "", word);
    log_select(choice, log);
    return CLI_OK;
}

static int list_select(const struct choice *choice, const struct cli_list *list,
                       int (*select)(const struct choice *choice, const char *word))
{
    for (unsigned i = 0; i < list->count; i++) {
        const char *rest = list->items[i];
        do {
            char word[LEAT_TITLE_BYTES];
            size_t length = strcspn(rest, ",");
            (void)snprintf(word, sizeof(word), "%.*s", (int)length, rest);
            int exit_code = select(choice, word);
            if (exit_code != CLI_OK)
                return exit_code;
            rest += length;
        } while (*rest++ == ',');
    }
    return CLI_OK;
}

int backup_select(struct backup *backup, const struct backup_names *names, enum backup_scope scope)
{
    const struct choice choice = {backup, scope};
    for (size_t i = 0; i < backup->log_count; i++) {
        backup->logs[i].selected = !backup_has_names(names) && !backup->logs[i].deleted;
        backup->logs[i].is_implied = false;
    }
    int exit_code = list_select(&choice, &names->logs, word_select);
    if (exit_code == CLI_OK)
        exit_code = list_select(&choice, &names->topics, topic_choose);
    if (exit_code == CLI_OK)
        exit_code = list_select(&choice, &names->databases, database_select);
    if (exit_code == CLI_OK)
        exit_code = list_select(&choice, &names->services, service_select);
    if (exit_code == CLI_OK && backup_has_names(names))
        exit_code = services_complete(&choice);
    if (scope != BACKUP_OF_ANY_TIME)
        backup_select_images(backup);
    for (size_t i = 0; i < backup->log_count && scope == BACKUP_OF_ANY_TIME; i++) {
        if (backup->logs[i].label.role == LEAT_LABEL_IMAGE &&
            backup_parent(backup, &backup->logs[i]))
            imply(&backup->logs[i]);
    }
    return exit_code;
}

bool backup_selection_has_failed(const struct backup *backup)
{
    for (size_t i = 0; i < backup->log_count; i++) {
        const struct backup_log *log = &backup->logs[i];
        char topic[LEAT_LOG_NAME_BYTES];
        bool is_marker = topic_of_marker(&log->entry, topic) > 0;
        for (size_t j = 0; j < backup->failure_count && log->selected; j++) {
            const char *failed = backup->failures[j].name;
            char prefix[LEAT_LOG_NAME_BYTES]; /* of the logs of its consumers */
            leat_name_consumer(is_marker ? topic : log->entry.name, !is_marker, "", prefix);
            if (strcmp(failed, log->entry.name) == 0 ||
                strncmp(failed, prefix, strlen(prefix)) == 0)
                return true;
        }
    }
    return false;
}
