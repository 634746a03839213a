/* SPDX-License-Identifier: Apache-2.0
 *
 * leat backup: reads one log like any client, and adds its new records to the backup. If the
 * cluster has trimmed records that were not copied, a new span begins behind them.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/backup.h"
#include "client/history.h"
#include "base/crc.h"
#include "client/inspect.h"
#include "client/restore.h"
#include "common/leat_view.h"
#include "leat/admin.h"

#define PROGRESS_RECORDS 1024u
#define HOLD_LOOK_BYTES  (1u << 20)

int backup_read_result(const struct backup *backup, struct backup_log *log, int rc)
{
    if (rc != LEAT_ETRIMMED && (rc != LEAT_ENOLOG || !log->plan.cut))
        return rc == LEAT_OK ? CLI_OK : cli_fail_error(backup->common, rc);
    log->lack = rc == LEAT_ETRIMMED ? "the records that were trimmed while it was copied"
                                    : "the records that were deleted with it";
    return BACKUP_AGAIN;
}

/* `cut` may be NULL. */
static int reader_open(struct leat_client *client, uint32_t log, const struct cut_log *cut,
                       enum leat_from from, uint64_t value, struct leat_reader **ret_reader)
{
    int rc = cut ? cut_reader_open(client, log, cut->row.start_pos, from, value, ret_reader)
                 : leat_reader_open(client, log, from, value, CLIENT_READ_RAW, ret_reader);
    if (rc == LEAT_OK)
        leat_reader_keep_compressed(*ret_reader, RESTORE_KEEPS);
    return rc;
}

static int log_end(const struct cli_common *common, struct leat_client *client, uint32_t log,
                   uint64_t *ret_end)
{
    uint64_t end_pos = 0;
    cli_about_log = log;
    int exit_code = cli_mirror_await(common, client, log);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = cli_ask_end(client, log, LEAT_ACK_DURABLE, &end_pos, ret_end);
    return rc == LEAT_OK ? CLI_OK : cli_fail_error(common, rc);
}

static int log_oldest(struct leat_client *client, uint32_t log, const struct cut_log *cut,
                      bool awaits_segment, uint64_t *ret_oldest, uint64_t *io_end,
                      bool *io_is_service)
{
    struct leat_reader *reader = NULL;
    struct leat_record record;
    int rc = reader_open(client, log, cut, LEAT_FROM_START, 0, &reader);
    if (rc != LEAT_OK)
        return rc;
    do { /* a restored log begins above the offset that its first segment names */
        rc = leat_reader_next(reader, &record);
        /* A node that has just restarted knows less to be committed. */
        bool is_early = rc == LEAT_EAGAIN && leat_reader_offset(reader) < *io_end;
        if (is_early || rc == LEAT_ENONODE || (rc == LEAT_EVERIFYING && awaits_segment))
            rc = leat_reader_wait(reader, BACKUP_PATIENCE_NS, &record);
    } while (rc == LEAT_ETRIMMED && !cut);
    if (rc == LEAT_OK && io_is_service) /* a trim up to the copy's end leaves it no other record */
        *io_is_service |= backup_is_service_record(&record);
    leat_reader_close(reader);
    if (rc != LEAT_OK && rc != LEAT_EAGAIN)
        return rc;
    *ret_oldest = rc == LEAT_OK && (!cut || record.offset < *io_end) ? record.offset : *io_end;
    if (*ret_oldest > *io_end) /* retention has passed the end meanwhile */
        *io_end = *ret_oldest;
    return LEAT_OK;
}

int backup_log_range(const struct cli_common *common, struct leat_client *client, uint32_t log,
                     uint64_t *ret_oldest, uint64_t *ret_end)
{
    int exit_code = log_end(common, client, log, ret_end);
    int rc = exit_code == CLI_OK ? log_oldest(client, log, NULL, true, ret_oldest, ret_end, NULL)
                                 : LEAT_OK;
    return rc == LEAT_OK ? exit_code : cli_fail_error(common, rc);
}

struct copy {
    struct backup *backup;
    struct backup_log *log;
    struct leat_reader *reader;
    uint64_t oldest_offset, end_offset;
    struct backup_traits traits; /* of the record that was read last */
    uint64_t part_end_offset;    /* of the last transaction's records */
};

static int fail_history(const struct copy *copy)
{
    copy->backup->has_other_history = true;
    return cli_fail(
        CLI_FAILED, LEAT_EDIVERGED,
        "backup: log '%s': the cluster no longer has the record that %s holds at offset "
        "%" PRIu64 BACKUP_OTHER_HISTORY,
        copy->log->entry.name, copy->backup->path, copy->log->next_offset - 1);
}

/* A log that no finished backup holds can begin at any offset. */
static void copy_begin_anew(struct copy *copy)
{
    struct backup_log *log = copy->log;
    char name[BACKUP_NAME_BYTES];
    for (size_t i = 0; i < log->chunk_count; i++)
        (void)unlinkat(copy->backup->directory, chunk_name(log->entry.log, &log->chunks[i], name),
                       0);
    log->chunk_count = 0;
    log->moved_records = 0;
    log->first_offset = log->next_offset = copy->oldest_offset;
}

/* Where the consecutive records begin that end at next_offset. */
static uint64_t span_first_offset(const struct backup_log *log)
{
    uint64_t first = log->next_offset;
    for (size_t i = log->chunk_count; i-- > 0;) {
        if (log->chunks[i].first_offset + log->chunks[i].count != first)
            break;
        first = log->chunks[i].first_offset;
    }
    return first;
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
    copy->traits.is_keyed = rc >= 1;
    struct leat_stamp stamp = {.size = sizeof(stamp)};
    if (rc == 1)
        (void)leat_reader_stamp(copy->reader, &stamp);
    copy->traits.is_compressed = rc == LEAT_READ_RUN || (stamp.flags & LEAT_STAMP_COMPRESSED);
    copy->log->has_compressed |= copy->traits.is_compressed;
    if (stamp.flags & STAMP_PROVISIONAL)
        copy->log->has_verdicts = true;
    if (rc == 0 && !backup_service_flag(copy->log) && backup_is_service_record(record))
        copy->log->is_service = true;
    return rc < 0 ? rc : LEAT_OK;
}

/* Gives the record as it is stored. */
static int copy_next(struct copy *copy, struct leat_record *ret_record)
{
    int rc = backup_reader_next(copy->reader, ret_record);
    if (rc == LEAT_OK)
        rc = copy_traits(copy, ret_record);
    const struct cut_log *cut = copy->log->plan.cut;
    if (rc == LEAT_OK && cut && ret_record->offset < cut->row.end_offset &&
        ret_record->time_ns > cut->row.time_ns)
        rc = LEAT_ERESTORED; /* its offset was reused after the cut */
    return backup_read_result(copy->backup, copy->log, rc);
}

/* Reads the backup's last record again if the cluster still holds it, and compares the two. */
static int copy_open(struct copy *copy, struct leat_client *client)
{
    struct backup_log *log = copy->log;
    struct leat_record record;
    if (log->copied_ns == 0 && (log->chunk_count == 0 || log->next_offset < copy->oldest_offset))
        copy_begin_anew(copy);
    if (log->next_offset < copy->oldest_offset)
        log->next_offset = copy->oldest_offset;
    if (log->next_offset > copy->end_offset)
        return fail_history(copy);
    bool overlaps =
        span_first_offset(log) < log->next_offset && log->next_offset > copy->oldest_offset;
    int rc = reader_open(client, log->entry.log, log->plan.cut, LEAT_FROM_OFFSET,
                         log->next_offset - overlaps, &copy->reader);
    if (rc != LEAT_OK || !overlaps)
        return backup_read_result(copy->backup, log, rc);
    int exit_code = copy_next(copy, &record);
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
    uint64_t look_pos = 0;
    int exit_code = CLI_OK;
    for (uint64_t offset = copy->log->next_offset;
         offset < copy->end_offset && exit_code == CLI_OK;) {
        exit_code = cli_interrupted ? CLI_INTERRUPTED : copy_next(copy, &record);
        if (exit_code == CLI_OK)
            exit_code = chunk_write(&writer, &record, &copy->traits);
        offset = writer.chunk.first_offset + writer.chunk.count;
        if (exit_code == CLI_OK &&
            (writer.chunk.bytes >= BACKUP_CHUNK_BYTES || offset >= copy->end_offset))
            exit_code = copy_chunk_end(copy, &writer, &record);
        if (exit_code == CLI_OK && record.position >= look_pos) {
            look_pos = record.position + HOLD_LOOK_BYTES;
            backup_hold(copy->backup, copy->log, record.position);
        }
        if (offset % PROGRESS_RECORDS == 1 || copy->traits.is_compressed)
            backup_progress(copy->backup, "copying", copy->log, offset, copy->end_offset);
    }
    chunk_writer_end(&writer);
    return exit_code;
}

static int copy_state(struct copy *copy)
{
    cJSON *state = NULL;
    int exit_code = cli_copy_state(copy->backup->common, copy->log->entry.log, &state);
    if (state)
        copy->log->fence_epoch = cli_json_number(state, "writer_epoch");
    copy->log->plan.start_offset = cli_json_number(state, "start_offset");
    cJSON_Delete(state);
    return exit_code;
}

/* Copies up to `wanted_end`, and starts again behind each trim that overtakes it. */
static int copy_until(struct copy *copy, struct leat_client *client, uint64_t wanted_end)
{
    for (;;) {
        uint64_t oldest_before = copy->oldest_offset;
        uint64_t live_end = 0;
        if (copy->oldest_offset > wanted_end)
            return BACKUP_AGAIN;
        copy->end_offset = wanted_end;
        int exit_code = copy_open(copy, client);
        if (exit_code == CLI_OK)
            exit_code = copy_records(copy);
        leat_reader_close(copy->reader);
        copy->reader = NULL;
        if (exit_code != BACKUP_AGAIN)
            return exit_code;
        exit_code = backup_log_range(copy->backup->common, client, copy->log->entry.log,
                                     &copy->oldest_offset, &live_end);
        if (exit_code != CLI_OK || copy->oldest_offset <= oldest_before)
            return exit_code == CLI_OK ? BACKUP_AGAIN : exit_code;
    }
}

/* Makes the copied records the log's restorable state, if they are of use. */
static int copy_accept(struct copy *copy, uint64_t began_ns, uint64_t end_offset)
{
    struct backup_log *log = copy->log;
    uint64_t first = span_first_offset(log);
    uint64_t oldest = copy->oldest_offset > first ? copy->oldest_offset : first;
    if (oldest > end_offset)
        return BACKUP_AGAIN;
    log->lack = NULL;
    bool has_snapshot = log->snapshot_offset >= oldest && log->is_service;
    int exit_code =
        has_snapshot ? CLI_OK : backup_find_lack(copy->backup, log, oldest, end_offset, &log->lack);
    if (exit_code != CLI_OK || log->lack)
        return exit_code == CLI_OK ? BACKUP_AGAIN : exit_code;
    if (log->copied_ns != 0 && first != log->first_offset) {
        backup_log_add_span(
            log, &(struct backup_span){log->first_offset, log->end_offset, log->copied_ns});
        log->missed_records += first - log->end_offset;
    }
    log->copied_ns = began_ns;
    log->history = log->label.history;
    log->first_offset = first;
    log->oldest_offset = oldest;
    log->start_offset = log->plan.start_offset;
    log->end_offset = end_offset;
    log->settled_offset = log->plan.began_ns != 0 ? log->plan.settled_offset : end_offset;
    log->has_open_end = log->plan.has_open_end;
    log->backup_number = copy->backup->number + 1;
    log->completion = log->plan.completion;
    free(log->decisions.commits);
    log->decisions = log->plan.decisions;
    return CLI_OK;
}

/* New records are copied although the object store does not give the oldest segment. The backup
 * then keeps the beginning that it has. */
static int copy_range(struct copy *copy, struct leat_client *client)
{
    const struct cli_common *common = copy->backup->common;
    struct backup_log *log = copy->log;
    cJSON *state = NULL;
    int exit_code = log->copied_ns != 0 ? cli_copy_state(common, log->entry.log, &state) : CLI_OK;
    uint64_t begin_pos =
        log->plan.cut ? log->plan.cut->row.start_pos : cli_json_number(state, "base");
    bool is_stored = begin_pos < cli_json_number(state, "local_start");
    cJSON_Delete(state);
    copy->oldest_offset = log->oldest_offset;
    if (exit_code != CLI_OK || (is_stored && begin_pos == 0))
        return exit_code;
    int rc = log_oldest(client, log->entry.log, log->plan.cut, !is_stored, &copy->oldest_offset,
                        &copy->end_offset, backup_service_flag(log) ? NULL : &log->is_service);
    if (!is_stored || (rc != LEAT_EVERIFYING && rc != LEAT_ECORRUPT))
        return backup_read_result(copy->backup, log, rc);
    cli_warn(common,
             "log '%s': the object store does not give its oldest segment, so a restore may bring "
             "back records that were trimmed since the last backup",
             log->entry.name);
    return CLI_OK;
}

/* ---- with a cut ---- */

struct completion {
    struct copy copy;
    struct chunk_writer writer;
};

/* Returns a negative error, or an exit code. */
static int completion_write(void *context, struct leat_reader *reader, struct leat_record *record)
{
    struct completion *completion = context;
    completion->copy.reader = reader;
    int rc = copy_traits(&completion->copy, record);
    if (rc == LEAT_OK)
        rc = chunk_write(&completion->writer, record, &completion->copy.traits);
    struct backup_chunk *chunk = &completion->writer.chunk;
    chunk->is_shifted = record->offset >= completion->copy.log->plan.end_offset + chunk->count;
    return rc;
}

/* Stores the records of transactions that were undecided at the cut and belong to it (BK6). */
static int completion_copy(struct backup *backup, struct backup_log *log)
{
    struct completion completion = {{.backup = backup, .log = log},
                                    {.backup = backup,
                                     .log = log->entry.log,
                                     .descriptor = -1,
                                     .chunk.backup_number = backup->number + 1}};
    int rc =
        cut_complete(&backup->cut, backup->client, log->plan.cut, completion_write, &completion);
    if (rc == LEAT_OK && completion.writer.descriptor >= 0)
        rc = chunk_finish(&completion.writer);
    chunk_writer_end(&completion.writer);
    log->plan.completion = completion.writer.chunk;
    log->plan.completion.first_offset = log->plan.end_offset;
    if (rc == LEAT_EDEADLINE)
        return cli_fail(cli_exit_for(rc), rc,
                        "backup: a transaction in log '%s' stays undecided: see leat txn ls",
                        log->entry.name);
    return rc < 0 ? backup_read_result(backup, log, rc) : rc;
}

static int copy_cut(struct copy *copy, struct leat_client *client)
{
    struct backup_log *log = copy->log;
    log->lack = NULL;
    cli_about_log = log->entry.log;
    backup_hold(copy->backup, NULL, 0);
    copy->end_offset = log->plan.end_offset;
    int exit_code =
        backup_read_result(copy->backup, log, cut_await(&copy->backup->cut, client, log->plan.cut));
    if (exit_code == CLI_OK)
        exit_code = backup_read_result(
            copy->backup, log,
            cut_start_offset(&copy->backup->cut, client, log->plan.cut, &log->plan.start_offset));
    if (exit_code == CLI_OK)
        exit_code = copy_range(copy, client);
    if (exit_code == CLI_OK)
        exit_code = completion_copy(copy->backup, log);
    if (exit_code == CLI_OK)
        exit_code = copy_open(copy, client);
    if (exit_code == CLI_OK)
        exit_code = copy_records(copy);
    leat_reader_close(copy->reader);
    log->plan.oldest_offset = copy->oldest_offset;
    log->plan.is_copied = exit_code == CLI_OK;
    return exit_code;
}

int backup_accept(struct backup *backup, struct backup_log *log)
{
    struct copy copy = {.backup = backup, .log = log, .oldest_offset = log->plan.oldest_offset};
    int exit_code = copy_accept(&copy, log->plan.began_ns, log->plan.end_offset);
    if (exit_code == CLI_OK)
        log->fence_epoch = log->plan.cut->row.fence_epoch;
    return exit_code == BACKUP_AGAIN
               ? cli_fail(CLI_FAILED, LEAT_ETRIMMED,
                          "backup: log '%s' lacks %s: it was trimmed by hand or by a retention",
                          log->entry.name, log->lack)
               : exit_code;
}

/* ---- with a plan ---- */

/* Copies up to the planned end, or with `is_planned` false up to the log's present end. */
static int copy_attempt(struct copy *copy, struct leat_client *client, uint64_t began_ns,
                        bool is_planned)
{
    struct backup_log *log = copy->log;
    log->lack = NULL;
    int exit_code = log_end(copy->backup->common, client, log->entry.log, &copy->end_offset);
    if (exit_code == CLI_OK)
        exit_code = copy_range(copy, client);
    if (exit_code == CLI_OK)
        exit_code = copy_state(copy);
    if (exit_code == CLI_OK)
        exit_code = copy_until(copy, client, is_planned ? log->plan.next_offset : copy->end_offset);
    if (exit_code == CLI_OK && !is_planned && log->plan.began_ns != 0 && log->has_parts)
        exit_code = BACKUP_AGAIN; /* this end may divide a transaction */
    if (exit_code == CLI_OK)
        exit_code =
            copy_accept(copy, began_ns, is_planned ? log->plan.end_offset : copy->end_offset);
    return exit_code == BACKUP_AGAIN && !log->lack
               ? backup_read_result(copy->backup, log, LEAT_ETRIMMED)
               : exit_code;
}

/* A later end could hold a part or a decision (KF16) whose other records the backup lacks. A
 * compaction hides parts. A service's logs must agree. Any other log may leave its plan, which can
 * be seconds old by now. */
static bool must_keep_to_plan(const struct backup_log *log)
{
    return log->plan.cut || log->has_parts || backup_holds_decisions(log) ||
           backup_service_flag(log) || backup_is_compacted(log) ||
           log->label.role == LEAT_LABEL_IMAGE;
}

int backup_copy(struct backup *backup, struct backup_log *log)
{
    struct copy copy = {.backup = backup, .log = log};
    struct leat_history history;
    bool is_planned = log->plan.began_ns != 0;
    uint64_t began_ns = is_planned ? log->plan.began_ns : backup_now_ns();
    if (leat_is_restoring(log->entry.retention_ns))
        return cli_fail(CLI_FAILED, LEAT_EAGAIN,
                        "backup: leat restore has not finished log '%s': complete that restore, "
                        "or delete the log",
                        log->entry.name);
    int exit_code = backup_client_begin(backup);
    if (exit_code == CLI_OK)
        exit_code = log->plan.cut ? copy_cut(&copy, backup->client)
                                  : copy_attempt(&copy, backup->client, began_ns, is_planned);
    if (exit_code == BACKUP_AGAIN && !must_keep_to_plan(log))
        exit_code = copy_attempt(&copy, backup->client, began_ns, false);
    if (exit_code == CLI_OK &&
        client_log_history(backup->client, log->entry.log, &history) == LEAT_OK)
        log->is_rewritten |= (history.flags & LEAT_ARENA_HISTORY_REWRITTEN) != 0;
    backup_client_end(backup, log, exit_code);
    return exit_code;
}
