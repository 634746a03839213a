/* SPDX-License-Identifier: Apache-2.0
 *
 * leat backup: reads each log like any client, and adds its new records to the backup.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup.h"
#include "base/crc.h"
#include "leat_view.h"

#define PROGRESS_RECORDS 1024u

static const char help[] =
    "usage: leat backup DEST [--log LOG]... [--key-file FILE]\n"
    "       leat backup --verify DEST [--log LOG]... [--key-file FILE]\n"
    "\n"
    "Copies the durable records and the settings of logs from a running cluster to the directory\n"
    "DEST. A later run with the same DEST copies only the new records. leat restore reads DEST.\n"
    "The logs of one run hold each transaction wholly or not at all.\n"
    "\n"
    "  --log LOG  only this log; may be repeated, or list several with commas [all logs]\n"
    "  --verify   copy nothing: read DEST and check every checksum; needs no cluster\n"
    "  --key-file FILE  encrypt DEST with the secret in FILE, made by 'openssl rand -hex 32'\n"
    "\n"
    "examples:\n"
    "  leat backup /mnt/backup/leat\n"
    "  leat backup --verify /mnt/backup/leat\n";

int backup_log_range(const struct cli_common *common, struct leat_client *client, uint32_t log,
                     uint64_t *ret_oldest, uint64_t *ret_end)
{
    struct leat_reader *reader = NULL;
    struct leat_record record;
    uint64_t end_pos = 0;
    cli_about_log = log;
    int exit_code = cli_mirror_await(common, client, log);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = leat_tail(client, log, LEAT_ACK_DURABLE, &end_pos, ret_end);
    if (rc == LEAT_OK)
        rc = leat_reader_open(client, log, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader);
    if (rc != LEAT_OK)
        return cli_fail_error(common, rc);
    do { /* a restored log begins above the offset that its first segment names */
        rc = leat_reader_next(reader, &record);
        if (rc == LEAT_EVERIFYING || rc == LEAT_ENONODE)
            rc = leat_reader_wait(reader, BACKUP_PATIENCE_NS, &record);
    } while (rc == LEAT_ETRIMMED);
    *ret_oldest = rc == LEAT_OK ? record.offset : *ret_end;
    if (*ret_oldest > *ret_end) /* retention has passed the end meanwhile */
        *ret_end = *ret_oldest;
    leat_reader_close(reader);
    return rc == LEAT_OK || rc == LEAT_EAGAIN ? CLI_OK : cli_fail_error(common, rc);
}

/* ---- one log ---- */

struct copy {
    struct backup *backup;
    struct backup_log *log;
    struct leat_reader *reader;
    uint64_t oldest_offset, end_offset;
    struct backup_traits traits; /* of the record that was read last */
    uint64_t part_end_offset;    /* of the last transaction's records */
};

static int fail_gap(const struct copy *copy, uint64_t from, uint64_t to)
{
    return cli_fail(CLI_FAILED, LEAT_ETRIMMED,
                    "backup: log '%s': offsets %" PRIu64 " to %" PRIu64
                    " were trimmed before they were copied: %s",
                    copy->log->entry.name, from, to - 1,
                    copy->log->copied_ns != 0
                        ? "DEST keeps the older records; back the log up to a new directory"
                        : "raise the log's retention, and run leat backup again");
}

static int fail_history(const struct copy *copy)
{
    return cli_fail(
        CLI_FAILED, LEAT_EDIVERGED,
        "backup: log '%s': the cluster no longer has the record that %s holds at offset "
        "%" PRIu64 ", as after leat recover: back the log up to a new directory",
        copy->log->entry.name, copy->backup->path, copy->log->next_offset - 1);
}

static int fail_successor(const struct backup *backup, const struct backup_log *log)
{
    return cli_fail(CLI_FAILED, LEAT_EDIVERGED,
                    "backup: log '%s' has number %" PRIu32
                    ", under which %s holds an earlier log '%s', as after "
                    "data directories were put back: back the cluster up to a new directory",
                    log->successor.name, log->entry.log, backup->path, log->entry.name);
}

/* A log that no finished backup holds can begin at any offset. */
static void copy_begin_anew(struct copy *copy)
{
    struct backup_log *log = copy->log;
    log->chunk_count = 0;
    log->first_offset = log->next_offset = copy->oldest_offset;
}

static int copy_traits(struct copy *copy, struct leat_record *record)
{
    struct leat_txn_info info;
    int rc = record->offset < copy->part_end_offset ? 0 : backup_reader_txn(copy->reader, &info);
    copy->traits.part.record_count = 0;
    if (rc == 1) {
        copy->part_end_offset = info.first_offset + info.record_count;
        memcpy(copy->traits.part.id, info.id, sizeof(info.id));
        copy->traits.part.record_count = (uint32_t)(copy->part_end_offset - record->offset);
        copy->log->has_parts = true;
    }
    if (rc >= 0)
        rc = leat_reader_stored(copy->reader, &record->data, &record->length);
    copy->traits.is_keyed = rc == 1;
    return rc < 0 ? rc : LEAT_OK;
}

/* Gives the record as it is stored. */
static int copy_next(struct copy *copy, uint64_t offset, struct leat_record *ret_record)
{
    int rc = backup_reader_next(copy->reader, ret_record);
    if (rc == LEAT_OK)
        rc = copy_traits(copy, ret_record);
    if (rc == LEAT_ETRIMMED)
        return fail_gap(copy, offset, leat_reader_offset(copy->reader));
    return rc == LEAT_OK ? CLI_OK : cli_fail_error(copy->backup->common, rc);
}

/* Reads the backup's last record again if the cluster still holds it, and compares the two. */
static int copy_open(struct copy *copy, struct leat_client *client)
{
    const struct backup_log *log = copy->log;
    struct leat_record record;
    if (log->copied_ns == 0 && (log->chunk_count == 0 || log->next_offset < copy->oldest_offset))
        copy_begin_anew(copy);
    if (log->next_offset < copy->oldest_offset)
        return fail_gap(copy, log->next_offset, copy->oldest_offset);
    if (log->next_offset > copy->end_offset)
        return fail_history(copy);
    bool overlaps = log->chunk_count > 0 && log->next_offset > copy->oldest_offset;
    int rc = leat_reader_open(client, log->entry.log, LEAT_FROM_OFFSET, log->next_offset - overlaps,
                              LEAT_ACK_DURABLE, &copy->reader);
    if (rc != LEAT_OK)
        return cli_fail_error(copy->backup->common, rc);
    if (!overlaps)
        return CLI_OK;
    int exit_code = copy_next(copy, log->next_offset - 1, &record);
    if (exit_code == CLI_OK && (record.time_ns != log->last_time_ns ||
                                leat_crc32c(0, record.data, record.length) != log->last_crc))
        return fail_history(copy);
    return exit_code;
}

static int copy_chunk_end(struct copy *copy, struct chunk_writer *writer,
                          const struct leat_record *last)
{
    int exit_code = chunk_finish(writer);
    if (exit_code != CLI_OK)
        return exit_code;
    backup_log_add_chunk(copy->log, &writer->chunk);
    copy->log->last_time_ns = last->time_ns;
    copy->log->last_crc = leat_crc32c(0, last->data, last->length);
    copy->log->moved_records += writer->chunk.count;
    copy->backup->moved_bytes += writer->chunk.bytes;
    return writer->chunk.bytes >= BACKUP_CHUNK_BYTES ? backup_save(copy->backup, BACKUP_PARTIAL)
                                                     : CLI_OK;
}

static int copy_records(struct copy *copy)
{
    struct chunk_writer writer = {
        .backup = copy->backup, .log = copy->log->entry.log, .descriptor = -1};
    struct leat_record record;
    int exit_code = CLI_OK;
    for (uint64_t offset = copy->log->next_offset; offset < copy->end_offset && exit_code == CLI_OK;
         offset++) {
        exit_code = cli_interrupted ? CLI_INTERRUPTED : copy_next(copy, offset, &record);
        if (exit_code == CLI_OK)
            exit_code = chunk_write(&writer, &record, &copy->traits);
        if (exit_code == CLI_OK &&
            (writer.chunk.bytes >= BACKUP_CHUNK_BYTES || offset + 1 == copy->end_offset))
            exit_code = copy_chunk_end(copy, &writer, &record);
        if (offset % PROGRESS_RECORDS == 0)
            backup_progress(copy->backup, "copying", copy->log, offset, copy->end_offset);
    }
    chunk_writer_end(&writer);
    return exit_code;
}

static int copy_fence(struct copy *copy)
{
    cJSON *state = NULL;
    int exit_code = cli_copy_state(copy->backup->common, copy->log->entry.log, &state);
    if (state)
        copy->log->fence_epoch = cli_json_number(state, "writer_epoch");
    cJSON_Delete(state);
    return exit_code;
}

/* Retention may have passed a planned offset meanwhile. */
static uint64_t copy_limit(const struct copy *copy, uint64_t planned_offset)
{
    if (copy->log->plan.began_ns == 0)
        return copy->end_offset;
    return planned_offset > copy->oldest_offset ? planned_offset : copy->oldest_offset;
}

/* Each log has a client of its own, so that the node can drop a mirror that was read. */
static int log_copy(struct backup *backup, struct backup_log *log)
{
    struct copy copy = {.backup = backup, .log = log};
    struct leat_client *client = NULL;
    uint64_t began_ns = log->plan.began_ns != 0 ? log->plan.began_ns : backup_now_ns();
    if (log->plan.exit_code != CLI_OK)
        return log->plan.exit_code;
    if (log->successor.log != 0)
        return fail_successor(backup, log);
    int exit_code = cli_attach(backup->common, &client);
    if (exit_code == CLI_OK)
        exit_code = backup_log_range(backup->common, client, log->entry.log, &copy.oldest_offset,
                                     &copy.end_offset);
    copy.end_offset = copy_limit(&copy, log->plan.next_offset);
    if (exit_code == CLI_OK)
        exit_code = copy_fence(&copy);
    if (exit_code == CLI_OK)
        exit_code = copy_open(&copy, client);
    if (exit_code == CLI_OK)
        exit_code = copy_records(&copy);
    if (exit_code == CLI_OK) {
        log->copied_ns = began_ns;
        log->end_offset = copy_limit(&copy, log->plan.end_offset);
        log->has_open_end = log->plan.has_open_end;
        log->oldest_offset =
            copy.oldest_offset > log->first_offset ? copy.oldest_offset : log->first_offset;
    }
    leat_reader_close(copy.reader);
    leat_detach(client);
    return exit_code;
}

/* ---- all logs ---- */

#define PLAN_ATTEMPTS 4

/* Ids repeat after data directories were put back. A log that was copied never gives up its place.
 */
static void catalogue_take_log(struct backup *backup, const struct leat_log_entry *entry,
                               const cJSON *view)
{
    struct backup_log *log = backup_log_at(backup, entry->log);
    bool is_same =
        log->entry.created_ns == entry->created_ns && strcmp(log->entry.name, entry->name) == 0;
    if (!is_same && log->copied_ns != 0) {
        log->successor = *entry;
        return;
    }
    if (!is_same)
        log->chunk_count = 0;
    log->entry = *entry;
    log->deleted = false;
    log->deleted_ns = 0;
    log->replication_factor =
        (uint32_t)cli_json_number(cli_view_log(view, entry->log), "replication_factor");
}

/* A log that was deleted can never be copied, and a restore would leave it out. */
static void failures_prune(struct backup *backup, const struct leat_log_entry *entries,
                           size_t count)
{
    size_t kept = 0;
    for (size_t i = 0; i < backup->failure_count; i++) {
        const struct backup_failure *failure = &backup->failures[i];
        bool exists = false;
        for (size_t j = 0; j < count; j++)
            exists |=
                entries[j].log == failure->log && entries[j].created_ns == failure->created_ns;
        if (exists)
            backup->failures[kept++] = *failure;
        else
            cli_warn(backup->common, "log '%s' was deleted before it could be copied",
                     failure->name);
    }
    backup->failure_count = kept;
}

static int catalogue_take(struct backup *backup, const cJSON *view)
{
    size_t count = 0;
    size_t most = leat_limits()->logs_max;
    const char *cluster = cli_json_string(view, "cluster");
    if (backup->cluster[0] && strcmp(backup->cluster, cluster) != 0)
        return cli_fail(CLI_FAILED, LEAT_EINVAL,
                        "backup: %s holds a backup of cluster %s, and this is cluster %s: name a "
                        "new directory",
                        backup->path, backup->cluster, cluster);
    (void)snprintf(backup->cluster, sizeof(backup->cluster), "%s", cluster);
    struct leat_log_entry *entries = backup_grow(NULL, most * sizeof(*entries));
    int rc = leat_logs(backup->common->socket, entries, most, &count);
    for (size_t i = 0; i < backup->log_count; i++)
        backup->logs[i].deleted = true;
    count = rc != LEAT_OK ? 0 : count < most ? count : most;
    for (size_t i = 0; i < count; i++) {
        if (entries[i].log != 0)
            catalogue_take_log(backup, &entries[i], view);
    }
    for (size_t i = 0; i < backup->log_count; i++) {
        if (backup->logs[i].deleted && backup->logs[i].deleted_ns == 0)
            backup->logs[i].deleted_ns = backup_now_ns();
    }
    if (rc == LEAT_OK)
        failures_prune(backup, entries, count);
    free(entries);
    return rc == LEAT_OK ? CLI_OK : cli_fail_look(backup->common, rc);
}

/* A finished manifest lists no log that was neither chosen nor copied. */
static void drop_unchosen(struct backup *backup)
{
    size_t kept = 0;
    for (size_t i = 0; i < backup->log_count; i++) {
        if (backup->logs[i].selected || backup->logs[i].copied_ns != 0)
            backup->logs[kept++] = backup->logs[i];
        else
            free(backup->logs[i].chunks);
    }
    backup->log_count = kept;
}

/* A log that fails does not stop the others. It keeps the state of its last whole copy, or is left
 * out, and the manifest names it until it is copied. A first backup finishes only if it has every
 * log. */
static int logs_copy(struct backup *backup)
{
    int failure = CLI_OK;
    bool is_whole = true;
    for (size_t i = 0; i < backup->log_count && !cli_interrupted; i++) {
        struct backup_log *log = &backup->logs[i];
        if (!log->selected)
            continue;
        const struct leat_log_entry *live = backup_log_live(log);
        int exit_code = log_copy(backup, log);
        failure = failure == CLI_OK ? exit_code : failure;
        if (!cli_interrupted)
            backup_set_failed(backup, live, exit_code != CLI_OK);
        is_whole &= log->copied_ns != 0;
        log->selected &= log->copied_ns != 0;
        if (exit_code != CLI_OK && !cli_interrupted)
            cli_say(exit_code, "backup: log '%s' was not copied", live->name);
        if (exit_code == CLI_UNREACHABLE)
            return exit_code;
    }
    cli_about_log = -1;
    if (cli_interrupted)
        return cli_fail(CLI_INTERRUPTED, LEAT_ECLOSED,
                        "backup: interrupted: run the command again to continue");
    if (!is_whole && backup->finished_ns == 0)
        return cli_say(failure, "backup: the backup is incomplete: run the command again, or "
                                "choose logs with --log");
    drop_unchosen(backup);
    backup->finished_ns = backup_now_ns();
    int exit_code = backup_save(backup, BACKUP_PARTIAL);
    if (exit_code == CLI_OK &&
        (renameat(backup->directory, BACKUP_PARTIAL, backup->directory, BACKUP_MANIFEST) != 0 ||
         fsync(backup->directory) != 0))
        exit_code = backup_fail_file(backup, "write", BACKUP_MANIFEST);
    return exit_code == CLI_OK ? failure : exit_code;
}

static int logs_choose(struct backup *backup, const struct cli_list *names)
{
    cJSON *view = NULL;
    int exit_code = cli_view_refresh(backup->common);
    if (exit_code == CLI_OK)
        exit_code = cli_view(backup->common, &view);
    if (exit_code == CLI_OK && backup->directory < 0)
        exit_code = backup_open(backup, true);
    if (exit_code == CLI_OK)
        exit_code = catalogue_take(backup, view);
    cJSON_Delete(view);
    if (exit_code == CLI_OK)
        exit_code = backup_select(backup, names, false);
    if (exit_code != CLI_OK)
        return exit_code;
    drop_unchosen(backup);
    return backup_save(backup, BACKUP_PARTIAL);
}

/* An error is left to the copy, which meets it too. */
static bool cluster_has_newer_log(const struct backup *backup)
{
    size_t count = 0, most = leat_limits()->logs_max;
    struct leat_log_entry *entries = backup_grow(NULL, most * sizeof(*entries));
    uint32_t newest = backup->log_count > 0 ? backup->logs[backup->log_count - 1].entry.log : 0;
    bool is_newer = cli_view_refresh(backup->common) == CLI_OK &&
                    leat_logs(backup->common->socket, entries, most, &count) == LEAT_OK &&
                    count > 0 && count <= most && entries[count - 1].log > newest;
    free(entries);
    return is_newer;
}

/* A log that is created while the ends are chosen may share a transaction with an older log. */
static int logs_plan(struct backup *backup, const struct cli_list *names)
{
    for (unsigned attempt = 1;; attempt++) {
        int exit_code = logs_choose(backup, names);
        if (exit_code != CLI_OK)
            return exit_code;
        backup_plan(backup, names->count == 0);
        if (names->count > 0 || cli_interrupted || !cluster_has_newer_log(backup))
            return CLI_OK;
        if (attempt == PLAN_ATTEMPTS) {
            cli_warn(backup->common, "logs are being created: this backup lacks the newest, and "
                                     "their records of any transaction");
            return CLI_OK;
        }
    }
}

static int backup_make(struct backup *backup, const struct cli_list *names)
{
    char summary[96];
    char bytes[32];
    int exit_code = logs_plan(backup, names);
    if (exit_code == CLI_OK)
        exit_code = logs_copy(backup);
    (void)snprintf(summary, sizeof(summary), "%s; %s were copied",
                   backup->failure_count == 0 ? "the backup is complete"
                                              : "the backup lacks other logs",
                   cli_about_bytes(backup->moved_bytes, bytes));
    return exit_code == CLI_OK ? backup_report(backup, false, summary) : exit_code;
}

static bool selection_has_failed(const struct backup *backup)
{
    for (size_t i = 0; i < backup->log_count; i++) {
        for (size_t j = 0; j < backup->failure_count && backup->logs[i].selected; j++) {
            if (strcmp(backup->failures[j].name, backup->logs[i].entry.name) == 0)
                return true;
        }
    }
    return false;
}

static int backup_check(struct backup *backup, const struct cli_list *names)
{
    int exit_code = backup_open(backup, false);
    if (exit_code == CLI_OK)
        exit_code = backup_select(backup, names, true);
    for (size_t i = 0; i < backup->log_count && names->count == 0; i++)
        backup->logs[i].selected = true;
    if (exit_code == CLI_OK)
        exit_code = backup_verify(backup);
    if (exit_code != CLI_OK)
        return exit_code;
    return backup_report(backup, names->count == 0 || selection_has_failed(backup),
                         names->count == 0 ? "the backup is intact" : "these logs are intact");
}

int cli_backup(int count, char **arguments)
{
    struct cli_common common = {.name = "backup", .help = help};
    struct cli_list names = {.count = 0};
    bool verify = false;
    const char *key_file = NULL;
    const struct cli_option options[] = {
        {"log", CLI_LIST, &names, NULL},
        {"verify", CLI_FLAG, &verify, NULL},
        {"key-file", CLI_TEXT, &key_file, NULL},
    };
    int exit_code = cli_read(&common, options, 3, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count == 0)
        return cli_usage(&common, "DEST is missing, expected a directory");
    exit_code = cli_operands_at_most(&common, 1, "one DEST; choose logs with --log");
    if (exit_code != CLI_OK)
        return exit_code;
    struct backup backup = {.common = &common, .path = common.operands[0], .directory = -1};
    exit_code = backup_key_load(&backup, key_file);
    if (exit_code == CLI_OK)
        exit_code = verify ? backup_check(&backup, &names) : backup_make(&backup, &names);
    backup_close(&backup);
    return exit_code;
}
