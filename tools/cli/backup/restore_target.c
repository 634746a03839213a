/* SPDX-License-Identifier: Apache-2.0
 *
 * leat restore: compares the selected logs with those that the cluster has, before anything
 * changes. Whatever would make the restore fail later, or leave a topic unusable, is refused here.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "backup/backup.h"
#include "common/leat_view.h"
#include "leat/admin.h"

static bool grants_include(const struct leat_log_entry *whole, const struct leat_log_entry *part)
{
    for (unsigned i = 0; i < LEAT_LOG_GRANTS; i++) {
        const struct leat_grant *want = &part->grants[i];
        bool is_found = want->grantee == LEAT_GRANT_NOBODY;
        for (unsigned j = 0; j < LEAT_LOG_GRANTS; j++) {
            const struct leat_grant *have = &whole->grants[j];
            is_found |=
                have->grantee == want->grantee && have->id == want->id && have->may == want->may;
        }
        if (!is_found)
            return false;
    }
    return true;
}

/* Which of the settings that a restore changes differ; NULL: none. */
static const char *settings_differ(const struct leat_log_entry *entry,
                                   const struct leat_log_entry *other)
{
    bool same_grants = grants_include(entry, other) && grants_include(other, entry);
    if (entry->retention_bytes == other->retention_bytes &&
        entry->retention_ns == other->retention_ns)
        return same_grants ? NULL : "grants";
    return same_grants ? "retention" : "retention and grants";
}

static bool further_grants_differ(const struct leat_title_row *one,
                                  const struct leat_title_row *other)
{
    return one->name[0] == 0 && other->name[0] == 0 &&
           (memcmp(one->keys, other->keys, sizeof(one->keys)) != 0 ||
            memcmp(one->values, other->values, sizeof(one->values)) != 0);
}

/* Decides whether the restore changes a log that the cluster has. A new cluster's default log is
 * never created, so it takes the backup's settings even if there are no records. */
static int log_judge(const struct cli_common *common, const struct restore_target *target,
                     struct backup_log *log, uint64_t next_offset)
{
    const struct leat_log_entry *found = &log->found.entry;
    const char *difference = settings_differ(found, &log->entry);
    if (!difference && further_grants_differ(&log->found.title, &log->title))
        difference = "grants";
    bool is_default = found->log == LEAT_DEFAULT_LOG;
    bool is_unfinished = leat_is_restoring(found->retention_ns);
    bool is_untouched = next_offset == 0 || !settings_differ(found, &(struct leat_log_entry){0});
    log->keeps_settings = !is_unfinished && next_offset == log->end_offset &&
                          !(is_default && is_untouched && difference && target->is_other_cluster);
    if (!log->keeps_settings && !is_default && found->owner_uid != log->entry.owner_uid)
        return cli_fail(CLI_FAILED, LEAT_EEXISTS,
                        "restore: log '%s' belongs to user %" PRIu32
                        ", and that of the backup to user %" PRIu32
                        ": delete the log, or choose other logs with --log",
                        found->name, found->owner_uid, log->entry.owner_uid);
    if (!log->keeps_settings && !is_default && log->entry.accepts_replicated &&
        !found->accepts_replicated)
        return cli_fail(CLI_FAILED, LEAT_ELEVEL,
                        "restore: log '%s' refuses appends at the replicated level, and that of "
                        "the backup took them: delete the log, or choose other logs with --log",
                        found->name);
    if (found->accepts_replicated != log->entry.accepts_replicated ||
        found->segment_bytes != log->entry.segment_bytes ||
        found->arena_bytes != log->entry.arena_bytes || found->owner_uid != log->entry.owner_uid)
        cli_warn(
            common,
            "log '%s' exists and keeps its sizes, owner and levels, which differ from the backup's",
            found->name);
    if (difference && log->keeps_settings)
        cli_warn(common, "log '%s' needs no records and keeps its own %s, not the backup's",
                 found->name, difference);
    else if (difference && !is_unfinished)
        cli_warn(common, "log '%s' exists, and the restore replaces its %s", found->name,
                 difference);
    return CLI_OK;
}

/* Log time never goes back, so a later fence or refusal rules out the original timestamps. */
static int log_check_state(struct backup *backup, struct backup_log *log, uint64_t next_offset)
{
    const char *advice = log->restored_id == LEAT_DEFAULT_LOG
                             ? "restore it into a new cluster, and choose other logs with --log"
                             : "delete the log, and restore it again";
    uint64_t first = next_offset > 0 ? next_offset : log->oldest_offset;
    uint64_t first_ns = 0;
    cJSON *state = NULL;
    int exit_code = cli_copy_state(backup->common, log->restored_id, &state);
    uint64_t log_ns = cli_json_number(state, "time_ns");
    log->found.fence_epoch = cli_json_number(state, "writer_epoch");
    cJSON_Delete(state);
    if (exit_code != CLI_OK || next_offset >= log->end_offset)
        return exit_code;
    if (first < log->end_offset)
        exit_code = restore_time_at(backup, log, first, &first_ns);
    if (exit_code == CLI_OK && first < log->end_offset && log_ns > first_ns)
        return cli_fail(CLI_FAILED, LEAT_EEXISTS,
                        "restore: log '%s' has taken a fence or refused an append since the time "
                        "of its missing records, which would lose their timestamps: %s",
                        log->entry.name, advice);
    return exit_code;
}

/* By name. A topic that has grown since has its marker under another one. */
static uint32_t row_of(struct client_catalogue *catalogue, const struct backup_log *log)
{
    const struct leat_labelled_rows table = client_labelled(catalogue);
    for (uint32_t i = 0; i < catalogue->count; i++) {
        if (strcmp(catalogue->entries[i].name, log->entry.name) == 0)
            return i;
    }
    return log->label.role == LEAT_LABEL_TOPIC ? leat_labels_find(&table, &log->label.uuid)
                                               : LEAT_NO_ROW;
}

static int log_find(struct backup *backup, const struct restore_target *target,
                    struct backup_log *log)
{
    const struct cli_common *common = backup->common;
    uint64_t next_offset = 0;
    for (const struct backup_log *other = backup->logs; other < log; other++) {
        if (other->selected && strcmp(other->entry.name, log->entry.name) == 0)
            return cli_usage(common, "logs %" PRIu32 " and %" PRIu32 " are both named '%s'",
                             other->entry.log, log->entry.log, log->entry.name);
    }
    uint32_t row = row_of(target->catalogue, log);
    log->found.is_incomplete = row == LEAT_NO_ROW;
    if (row == LEAT_NO_ROW)
        return CLI_OK;
    const struct leat_log_entry found = target->catalogue->entries[row];
    const struct leat_title_row *title = client_catalogue_title(target->catalogue, found.log);
    log->found.title = title ? *title : (struct leat_title_row){0};
    log->found.uuid = target->catalogue->labels[row].uuid;
    if (((log->label.flags | target->catalogue->labels[row].flags) & LEAT_LABEL_COMPACTED) &&
        !leat_uuid_equal(&log->found.uuid, &log->label.uuid))
        return cli_fail(CLI_FAILED, LEAT_EEXISTS,
                        "restore: log '%s' is another topic's than that of the backup, and one of "
                        "the two is compacted: delete the topic first",
                        found.name);
    if (((log->label.flags | target->catalogue->labels[row].flags) & LEAT_LABEL_OF_SERVICE) &&
        !leat_uuid_equal(&log->found.uuid, &log->label.uuid))
        return cli_fail(CLI_FAILED, LEAT_EEXISTS,
                        "restore: log '%s' is another service's or topic's than that of the "
                        "backup: delete that first",
                        found.name);
    if (found.entry_bytes_max < log->entry.entry_bytes_max)
        return cli_fail(CLI_FAILED, LEAT_ETOOBIG,
                        "restore: log '%s' takes records of %" PRIu32
                        " bytes, and that of the backup took %" PRIu32 ": %s",
                        found.name, found.entry_bytes_max, log->entry.entry_bytes_max,
                        found.log == LEAT_DEFAULT_LOG
                            ? "format the cluster with the old cluster's default_log settings"
                            : "delete the log");
    log->restored_id = found.log;
    log->found.entry = found;
    int exit_code = restore_check(backup, log, target->wants_all, &next_offset);
    if (exit_code == CLI_OK && next_offset == RESTORE_DIFFERS) {
        log->found.has_other_commits = true;
        log->keeps_settings = true;
        log->found.fence_epoch = log->fence_epoch;
    }
    log->found.next_offset = next_offset;
    return exit_code;
}

static int log_check(struct backup *backup, const struct restore_target *target,
                     struct backup_log *log)
{
    uint64_t next_offset = log->found.next_offset;
    log->found.is_incomplete = next_offset < log->end_offset;
    int exit_code = log_check_state(backup, log, next_offset);
    return exit_code == CLI_OK ? log_judge(backup->common, target, log, next_offset) : exit_code;
}

/* ---- Kafka's open transactions (BK7) ---- */

static bool gets_markers(const struct backup_log *log)
{
    return log->markers.count > 0 && log->end_offset > log->markers.first_offset;
}

static bool is_aborted_anywhere(const struct backup *backup, const struct leat_stamp *marker)
{
    for (size_t i = 0; i < backup->log_count; i++) {
        const struct backup_log *log = &backup->logs[i];
        for (size_t j = 0; gets_markers(log) && j < log->markers.count; j++) {
            const struct leat_stamp *other = &log->markers.all[j];
            if (other->flags == LEAT_STAMP_ABORT && other->producer == marker->producer)
                return true;
        }
    }
    return false;
}

/* After a forced recovery, a gateway could give these transactions the opposite outcome. */
static bool needs_markers(const struct backup *backup, const struct backup_log *log)
{
    for (size_t i = 0; i < log->markers.count; i++) {
        const struct leat_stamp *marker = &log->markers.all[i];
        if (marker->flags == LEAT_STAMP_COMMIT ||
            (marker->flags == LEAT_STAMP_ABORT && is_aborted_anywhere(backup, marker)))
            return true;
    }
    return false;
}

/* The producers of a log that has all its records may still commit. So it gets its markers only if
 * one of its transactions has an outcome elsewhere. They can in turn end others. */
static void markers_withhold(struct backup *backup)
{
    struct backup_log *end = backup->logs + backup->log_count;
    for (struct backup_log *log = backup->logs; log < end; log++) {
        if (gets_markers(log) && log->found.next_offset == log->markers.first_offset &&
            !leat_is_restoring(log->found.entry.retention_ns))
            log->end_offset = log->markers.first_offset;
    }
    for (bool has_added = true; has_added;) {
        has_added = false;
        for (struct backup_log *log = backup->logs; log < end; log++) {
            if (gets_markers(log) || !needs_markers(backup, log))
                continue;
            log->end_offset = log->markers.first_offset + log->markers.count;
            has_added = true;
        }
    }
}

/* ---- topics ---- */

static bool has_partition(const struct backup *backup, const struct backup_log *marker,
                          const char *topic, uint32_t partition)
{
    struct leat_log_entry found;
    char name[LEAT_LOG_NAME_BYTES];
    uint32_t owner = (marker->restored_id != 0 ? marker->found.entry : marker->entry).owner_uid;
    leat_name_partition(topic, partition, name);
    for (size_t i = 0; i < backup->log_count; i++) {
        const struct backup_log *log = &backup->logs[i];
        if (log->selected && log->restored_id == 0 && strcmp(log->entry.name, name) == 0)
            return log->entry.owner_uid == owner;
    }
    return leat_log_find(backup->common->socket, name, &found) == LEAT_OK &&
           found.owner_uid == owner;
}

/* A topic that was not asked for by name may have been incomplete in the cluster too. */
static int topic_check(const struct backup *backup, const struct restore_target *target,
                       const struct backup_log *marker)
{
    struct leat_topic_entry found;
    char topic[LEAT_LOG_NAME_BYTES];
    uint32_t count = topic_of_marker(&marker->entry, topic);
    int rc = count > 0 ? leat_topic_find(backup->common->socket, topic, &found, NULL, 0)
                       : LEAT_ENOTFOUND;
    if (rc != LEAT_OK && rc != LEAT_ENOTFOUND)
        return cli_fail_look(backup->common, rc);
    bool stays =
        rc == LEAT_OK && client_catalogue_row(target->catalogue, found.settings.log) != LEAT_NO_ROW;
    if (stays && found.partitions != count &&
        (marker->restored_id == 0 || found.partitions < count))
        return cli_fail(CLI_FAILED, LEAT_EEXISTS,
                        "restore: topic '%s' has %" PRIu32 " partitions, and that of the backup "
                        "had %" PRIu32 ": delete the topic first",
                        topic, found.partitions, count);
    uint32_t partition = 0;
    while (partition < count && has_partition(backup, marker, topic, partition))
        partition++;
    if (partition < count && marker->is_implied)
        return cli_fail(CLI_FAILED, LEAT_ENOLOG,
                        "restore: topic '%s' would lack partition %" PRIu32
                        ": the backup does not have it, or another user's log has its name",
                        topic, partition);
    if (partition < count)
        cli_warn(backup->common, "topic '%s' lacks partition %" PRIu32 ", and cannot be opened",
                 topic, partition);
    return CLI_OK;
}

int restore_survey(struct backup *backup, const struct restore_target *target)
{
    int exit_code = CLI_OK;
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        if (backup->logs[i].selected)
            exit_code = log_find(backup, target, &backup->logs[i]);
    }
    markers_withhold(backup);
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        struct backup_log *log = &backup->logs[i];
        if (log->found.entry.log != 0 && !log->found.has_other_commits)
            exit_code = log_check(backup, target, log);
    }
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        if (backup->logs[i].selected)
            exit_code = topic_check(backup, target, &backup->logs[i]);
    }
    return exit_code == CLI_OK ? restore_check_consumers(backup) : exit_code;
}
