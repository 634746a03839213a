/* SPDX-License-Identifier: Apache-2.0
 *
 * leat restore: the consumers and groups that the cluster has already. Their offsets must agree
 * with the restored output. They are then bound to their restored logs and topics: a consumer that
 * is older than its source would otherwise take its offsets for those of a deleted one.
 */
#include <stdlib.h>

#include "backup/backup.h"
#include "client/adopt.h"
#include "leat/admin.h"

/* ---- before anything changes ---- */

struct commit {
    uint64_t time_ns; /* 0: the log does not hold it */
    bool has_offsets;
    uint64_t offsets[LEAT_PARTITIONS_MAX];
};

enum standing {
    STANDING_SAME,     /* it has the backup's offsets */
    STANDING_MOVED_ON, /* it has had or passed them */
    STANDING_BEHIND,
};

static void commit_take(const struct backup_log *log, const struct leat_record *record,
                        struct commit *commit)
{
    commit->time_ns = record->time_ns;
    commit->has_offsets = log->label.role == LEAT_LABEL_GROUP
                              ? group_offsets_parse(record, commit->offsets)
                              : consumer_offsets_parse(record, commit->offsets);
}

static int commit_of_backup(struct backup *backup, const struct backup_log *log,
                            struct commit *commit)
{
    struct chunk_reader reader = {.backup = backup, .log = log, .offset = log->end_offset - 1};
    struct leat_record record;
    int exit_code = chunk_read(&reader, &record);
    if (exit_code == CLI_OK)
        commit_take(log, &record, commit);
    chunk_reader_end(&reader);
    return exit_code;
}

static int commit_of_cluster(const struct backup *backup, const struct backup_log *log,
                             uint64_t offset, struct commit *commit)
{
    struct leat_reader *reader = NULL;
    struct leat_record record;
    int rc = leat_reader_open(backup->client, log->restored_id, LEAT_FROM_OFFSET, offset,
                              LEAT_ACK_DURABLE, &reader);
    if (rc == LEAT_OK)
        rc = leat_reader_wait(reader, BACKUP_PATIENCE_NS, &record);
    if (rc == LEAT_OK)
        commit_take(log, &record, commit);
    leat_reader_close(reader);
    return rc == LEAT_OK || rc == LEAT_ETRIMMED ? CLI_OK : cli_fail_error(backup->common, rc);
}

/* `twin` is the cluster's record at the offset of `saved`. */
static enum standing standing_of(const struct commit *saved, const struct commit *twin,
                                 const struct commit *last)
{
    bool has_reached = saved->has_offsets && last->has_offsets;
    if (has_reached && memcmp(saved->offsets, last->offsets, sizeof(last->offsets)) == 0)
        return STANDING_SAME;
    for (unsigned i = 0; i < LEAT_PARTITIONS_MAX; i++)
        has_reached &= last->offsets[i] >= saved->offsets[i];
    return has_reached || twin->time_ns == saved->time_ns ? STANDING_MOVED_ON : STANDING_BEHIND;
}

/* The two logs need not overlap, because both trim themselves. */
static int standing_find(struct backup *backup, const struct backup_log *log,
                         enum standing *ret_standing)
{
    struct commit saved = {0}, twin = {0}, last = {0};
    uint64_t oldest = 0, end = 0;
    int exit_code = backup_client_begin(backup);
    if (exit_code == CLI_OK)
        exit_code =
            backup_log_range(backup->common, backup->client, log->restored_id, &oldest, &end);
    if (exit_code == CLI_OK && log->end_offset > log->oldest_offset)
        exit_code = commit_of_backup(backup, log, &saved);
    if (exit_code == CLI_OK && oldest < log->end_offset && log->end_offset <= end)
        exit_code = commit_of_cluster(backup, log, log->end_offset - 1, &twin);
    if (exit_code == CLI_OK && oldest < end)
        exit_code = commit_of_cluster(backup, log, end - 1, &last);
    backup_client_end(backup, log, exit_code);
    if (exit_code == CLI_OK)
        *ret_standing = standing_of(&saved, &twin, &last);
    return exit_code;
}

static bool is_source_of(const struct backup *backup, const struct backup_log *log,
                         const struct backup_log *consumer)
{
    const struct leat_uuid *source = &consumer->label.parent;
    if (log->label.role == LEAT_LABEL_IMAGE)
        log = backup_parent(backup, log);
    return log && (leat_uuid_equal(&log->label.uuid, source) ||
                   consumer_name_of(&consumer->entry, log->entry.name, true) ||
                   (log->label.role == LEAT_LABEL_PARTITION &&
                    leat_uuid_equal(&log->label.parent, source)));
}

/* Nothing records where a consumer writes. So any log that is restored may hold its output. If both
 * have transactions, so may a log that a forced recovery has left at the backup's end. */
static const struct backup_log *output_find(const struct backup *backup,
                                            const struct backup_log *consumer)
{
    for (size_t i = 0; i < backup->log_count; i++) {
        const struct backup_log *log = &backup->logs[i];
        bool may_lack =
            log->found.is_incomplete || (log->selected && log->has_parts && consumer->has_parts);
        if (may_lack && !backup_holds_offsets(log) && log->label.role != LEAT_LABEL_TOPIC &&
            !is_source_of(backup, log, consumer))
            return log;
    }
    return NULL;
}

static int consumer_check(struct backup *backup, const struct backup_log *log)
{
    const char *name = log->entry.name,
               *kind = log->label.role == LEAT_LABEL_GROUP ? "group" : "consumer";
    enum standing standing = STANDING_BEHIND;
    int exit_code = standing_find(backup, log, &standing);
    if (exit_code != CLI_OK || standing == STANDING_SAME)
        return exit_code;
    if (standing == STANDING_BEHIND)
        return cli_fail(CLI_FAILED, LEAT_EEXISTS,
                        "restore: the %s of log '%s' is behind the backup's offsets, and would "
                        "repeat its output: run 'leat log rm %s' and restore again",
                        kind, name, name);
    const struct backup_log *output = output_find(backup, log);
    if (output)
        return cli_fail(CLI_FAILED, LEAT_EEXISTS,
                        "restore: the %s of log '%s' has stored other offsets since, and log '%s' "
                        "would lack any output of that time: run 'leat log rm %s' and restore "
                        "again, or restore unrelated logs and topics one by one",
                        kind, name, output->entry.name, name);
    cli_warn(backup->common, "the %s of log '%s' has stored other offsets since, and keeps them",
             kind, name);
    return CLI_OK;
}

int restore_check_consumers(struct backup *backup)
{
    int failure = CLI_OK;
    for (size_t i = 0; i < backup->log_count && (failure == CLI_OK || failure == CLI_FAILED); i++) {
        int exit_code = backup->logs[i].found.has_other_commits
                            ? consumer_check(backup, &backup->logs[i])
                            : CLI_OK;
        failure = exit_code == CLI_OK ? failure : exit_code;
    }
    return failure;
}

/* ---- when the records are restored ---- */

struct cluster_logs {
    struct leat_client *client;
    struct client_catalogue *catalogue;
};

/* CT1: the consumer of another log that had the same name. */
static bool is_anothers(const struct leat_label_row *consumer, const struct backup_log *source)
{
    return !((consumer->flags | source->label.flags) & LEAT_LABEL_CONVERTED) &&
           !leat_uuid_equal(&consumer->parent, &source->label.uuid);
}

static int source_adopt(const struct cluster_logs *cluster, const struct backup_log *source)
{
    char topic_name[LEAT_LOG_NAME_BYTES];
    bool is_log = topic_of_marker(&source->entry, topic_name) == 0;
    const char *name = is_log ? source->entry.name : topic_name;
    for (size_t i = 0; i < cluster->catalogue->count; i++) {
        const struct leat_log_entry *entry = &cluster->catalogue->entries[i];
        const struct leat_label_row *label = &cluster->catalogue->labels[i];
        struct leat_topic *topic = NULL;
        if (entry->log > source->restored_id || !consumer_name_of(entry, name, is_log) ||
            leat_is_restoring(entry->retention_ns) || is_anothers(label, source))
            continue;
        int rc = is_log ? leat_topic_open_log(cluster->client, source->restored_id, &topic)
                        : leat_topic_open(cluster->client, name, &topic);
        if (rc == LEAT_ENOLOG && !is_log) /* restore_survey() has warned of the missing partition */
            return CLI_OK;
        if (rc == LEAT_OK)
            rc = consumer_adopt(topic, entry->log, label, BACKUP_PATIENCE_NS);
        leat_topic_close(topic);
        if (rc != LEAT_OK)
            return cli_fail(cli_exit_for(rc), rc, "restore: cannot keep the offsets in '%s': %s",
                            entry->name, leat_error_text(rc));
    }
    return CLI_OK;
}

int restore_adopt_consumers(const struct backup *backup)
{
    const struct cli_common *common = backup->common;
    struct cluster_logs cluster = {.catalogue = backup_grow(NULL, sizeof(*cluster.catalogue))};
    int rc = leat_logs_sync(common->socket);
    if (rc == LEAT_OK)
        rc = client_catalogue_read(common->socket, cluster.catalogue);
    int exit_code = rc == LEAT_OK ? cli_attach(common, &cluster.client) : cli_fail_look(common, rc);
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        const struct backup_log *log = &backup->logs[i];
        if (log->selected && !log->keeps_settings)
            exit_code = source_adopt(&cluster, log);
    }
    leat_detach(cluster.client);
    free(cluster.catalogue);
    return exit_code;
}
