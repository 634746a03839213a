/* SPDX-License-Identifier: Apache-2.0
 *
 * Restores the records of one log. Every append names the offset that it must get, so no record is
 * restored twice. After an interruption or an unknown outcome, the records that the log has are
 * compared with the backup, and the restore continues behind them.
 */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "client/inspect.h"
#include "backup/backup.h"
#include "base/local/ring.h"
#include "client/restore.h"
#include "leat/admin.h"

#define RING_BYTES       (16u << 20)
#define IN_FLIGHT_MAX    32768u
#define BATCH_RECORDS    64u /* with the next: one PACKED frame */
#define BATCH_BYTES      (15u << 10)
#define RESULTS_MAX      256u
#define PROGRESS_RECORDS 1024u
#define FRUITLESS_MAX    3u                  /* rounds in a row that add no record */
#define MARK_NS          (5 * CLI_SECOND_NS) /* for the log's leader to hear of the mark */
#define MARK_PAUSE_US    10000u
#define IMPORT_DIFFERS   (-2) /* beside the exit codes */

#define TRIMMED_TEXT                                                                               \
    "the cluster has trimmed log '%s' below offset %" PRIu64 ": to get those records, delete the " \
    "log and restore it with --no-retention"

struct import {
    struct backup *backup;
    struct backup_log *log;
    struct leat_client *client;
    uint64_t equal_offset;  /* the cluster's records below it equal the backup's */
    uint64_t oldest_offset; /* of the cluster's log */
    uint64_t next_offset;
    bool may_differ; /* other records are IMPORT_DIFFERS, and no error */
    bool is_probing; /* a round appends one record */
    int error;       /* of the first append that failed in this round */
    /* Records of one timestamp are appended as one compressed batch (CB6). */
    bool packs;
    struct {
        bool is_open;
        uint64_t offset, time_ns;
    } batch;
};

static int import_attach(struct import *import)
{
    struct leat_options options = {.socket = import->backup->common->socket,
                                   .ring_bytes = RING_BYTES,
                                   .in_flight_max = IN_FLIGHT_MAX};
    while (options.ring_bytes < leat_ring_extent(import->log->entry.entry_bytes_max) &&
           options.ring_bytes < LEAT_RING_BYTES_MAX)
        options.ring_bytes *= 2;
    int rc = cli_attach_within(&options, BACKUP_PATIENCE_NS, &import->client);
    return rc == LEAT_OK ? CLI_OK : cli_fail_look(import->backup->common, rc);
}

/* ---- what the log has already ---- */

static int fail_other_records(const struct import *import)
{
    if (import->may_differ)
        return IMPORT_DIFFERS;
    return cli_fail(CLI_FAILED, LEAT_EEXISTS,
                    "restore: log '%s' holds other records or timestamps than the backup: delete "
                    "it, restore into a new cluster, or choose other logs with --log",
                    import->log->entry.name);
}

static int import_compare(struct import *import, uint64_t from)
{
    struct chunk_reader chunks = {.backup = import->backup, .log = import->log, .offset = from};
    struct leat_reader *reader = NULL;
    struct leat_record want;
    struct leat_record have;
    int exit_code = CLI_OK;
    int rc = leat_reader_open(import->client, import->log->restored_id, LEAT_FROM_OFFSET, from,
                              CLIENT_READ_RAW, &reader);
    if (rc == LEAT_OK)
        leat_reader_keep_compressed(reader, RESTORE_KEEPS);
    while (rc == LEAT_OK && exit_code == CLI_OK && chunks.offset < import->next_offset) {
        if (chunks.offset % PROGRESS_RECORDS == 0)
            backup_progress(import->backup, "comparing", import->log, chunks.offset,
                            import->next_offset);
        exit_code = cli_interrupted ? CLI_INTERRUPTED : chunk_read(&chunks, &want);
        if (exit_code != CLI_OK)
            break;
        rc = leat_reader_wait(reader, BACKUP_PATIENCE_NS, &have);
        if (rc == LEAT_OK &&
            ((leat_reader_stored(reader, &have.data, &have.length) > 0) != chunks.traits.is_keyed ||
             have.time_ns != want.time_ns || have.length != want.length ||
             memcmp(have.data, want.data, want.length) != 0))
            exit_code = fail_other_records(import);
    }
    leat_reader_close(reader);
    chunk_reader_end(&chunks);
    return rc == LEAT_OK ? exit_code : cli_fail_error(import->backup->common, rc);
}

/* Sets next_offset, and makes sure that the records below it are the backup's. */
static int import_survey(struct import *import)
{
    const struct backup_log *log = import->log;
    uint64_t oldest = 0;
    int exit_code = backup_log_range(import->backup->common, import->client, log->restored_id,
                                     &oldest, &import->next_offset);
    import->oldest_offset = oldest;
    if (exit_code != CLI_OK || import->next_offset == 0)
        return exit_code;
    if (oldest < log->first_offset && import->next_offset <= log->first_offset)
        return fail_other_records(import); /* no record could be compared */
    if (import->next_offset > log->end_offset)
        return fail_other_records(import);
    oldest = oldest > log->first_offset ? oldest : log->first_offset;
    uint64_t from = oldest > import->equal_offset ? oldest : import->equal_offset;
    exit_code = from < import->next_offset ? import_compare(import, from) : CLI_OK;
    import->equal_offset = import->next_offset;
    return exit_code;
}

int restore_check(struct backup *backup, struct backup_log *log, bool wants_all,
                  uint64_t *ret_next_offset)
{
    struct import import = {.backup = backup,
                            .log = log,
                            .may_differ = (log->label.role == LEAT_LABEL_GROUP ||
                                           consumer_name_in(&log->found.entry)) &&
                                          !leat_is_restoring(log->found.entry.retention_ns)};
    int exit_code = cli_attach(backup->common, &import.client);
    if (exit_code == CLI_OK)
        exit_code = import_survey(&import);
    leat_detach(import.client);
    if (exit_code == IMPORT_DIFFERS) {
        *ret_next_offset = RESTORE_DIFFERS;
        return CLI_OK;
    }
    if (exit_code == CLI_OK)
        *ret_next_offset = import.next_offset;
    if (exit_code != CLI_OK || import.oldest_offset <= log->oldest_offset)
        return exit_code;
    const char *lack = NULL;
    exit_code = backup_find_lack(backup, log, import.oldest_offset, log->end_offset, &lack);
    if (exit_code != CLI_OK)
        return exit_code;
    bool trims_itself = log->is_service || backup_holds_state(log) || backup_holds_offsets(log) ||
                        backup_is_compacted(log) || log->label.role == LEAT_LABEL_IMAGE;
    bool has_retention = log->entry.retention_bytes != 0 || log->entry.retention_ns != 0;
    if (lack || (!trims_itself && (wants_all || !has_retention)))
        return cli_fail(CLI_FAILED, LEAT_ETRIMMED, "restore: " TRIMMED_TEXT, log->entry.name,
                        import.oldest_offset);
    if (!trims_itself)
        cli_warn(backup->common, TRIMMED_TEXT, log->entry.name, import.oldest_offset);
    log->oldest_offset = import.oldest_offset;
    return CLI_OK;
}

/* ---- appending ---- */

/* Results come in order, so the acknowledged prefix grows with each. */
static void import_collect(struct import *import)
{
    struct leat_result results[RESULTS_MAX];
    int count = leat_in_flight(import->client) > 0
                    ? leat_wait(import->client, results, RESULTS_MAX, CLI_SECOND_NS)
                    : leat_poll(import->client, results, RESULTS_MAX);
    for (; count > 0; count = leat_poll(import->client, results, RESULTS_MAX)) {
        for (int i = 0; i < count; i++) {
            if (import->error == LEAT_OK)
                import->error = results[i].error;
            if (results[i].error == LEAT_OK && results[i].user == import->equal_offset)
                import->equal_offset += results[i].record_count;
        }
    }
    if (count < 0 && count != LEAT_EDEADLINE && import->error == LEAT_OK)
        import->error = count;
}

static int batch_end(struct import *import)
{
    if (!import->batch.is_open)
        return LEAT_OK;
    import->batch.is_open = false;
    int rc =
        client_batch_commit_restored(import->client, import->batch.offset, import->batch.time_ns,
                                     BACKUP_PATIENCE_NS, import->batch.offset, NULL);
    if (rc != LEAT_OK)
        leat_batch_abort(import->client);
    return rc == LEAT_EAGAIN ? LEAT_ECLOSED : rc; /* the next round repeats its records */
}

static int batch_add(struct import *import, const struct leat_record *record,
                     const struct backup_traits *traits)
{
    struct leat_client *client = import->client;
    if (import->batch.is_open && record->time_ns == import->batch.time_ns &&
        record->offset - import->batch.offset < BATCH_RECORDS &&
        client_batch_add_stored(client, record, traits->is_keyed, traits->is_compressed) == LEAT_OK)
        return LEAT_OK;
    int rc = batch_end(import);
    if (rc == LEAT_OK)
        rc = leat_batch_begin(client, import->log->restored_id, BATCH_RECORDS,
                              record->length > BATCH_BYTES ? record->length : BATCH_BYTES);
    if (rc == LEAT_OK)
        rc = client_batch_add_stored(client, record, traits->is_keyed, traits->is_compressed);
    if (rc != LEAT_OK)
        leat_batch_abort(client);
    import->batch.is_open = rc == LEAT_OK;
    import->batch.offset = record->offset;
    import->batch.time_ns = record->time_ns;
    return rc;
}

static int single_add(struct import *import, const struct leat_record *record,
                      const struct backup_traits *traits)
{
    int rc = batch_end(import); /* of a run before it */
    return rc != LEAT_OK ? rc
                         : leat_restore_append_stored(import->client, import->log->restored_id,
                                                      record, traits->is_keyed, BACKUP_PATIENCE_NS);
}

static void import_start(struct import *import, const struct leat_record *record,
                         const struct backup_traits *traits)
{
    for (;;) {
        int rc = import->packs || traits->is_compressed ? batch_add(import, record, traits)
                                                        : single_add(import, record, traits);
        if (rc != LEAT_EAGAIN) {
            import->error = rc;
            return;
        }
        import_collect(import);
        if (import->error != LEAT_OK || cli_interrupted)
            return;
    }
}

/* Ends at the log's end, or with `error` set. */
static int import_append(struct import *import)
{
    struct backup_log *log = import->log;
    struct chunk_reader chunks = {
        .backup = import->backup, .log = log, .offset = import->next_offset};
    struct leat_record record;
    int exit_code = CLI_OK;
    while (chunks.offset < log->end_offset && import->error == LEAT_OK && !cli_interrupted) {
        if (chunks.offset % PROGRESS_RECORDS == 0 || chunks.traits.is_compressed)
            backup_progress(import->backup, "restoring", log, chunks.offset, log->end_offset);
        exit_code = chunk_read(&chunks, &record);
        if (exit_code != CLI_OK)
            break;
        import_start(import, &record, &chunks.traits);
        import->backup->moved_bytes += record.length;
        if (import->is_probing)
            break;
    }
    if (import->error == LEAT_OK)
        import->error = batch_end(import);
    chunk_reader_end(&chunks);
    do
        import_collect(import);
    while (leat_in_flight(import->client) > 0 && import->error == LEAT_OK && !cli_interrupted);
    return exit_code;
}

static void import_origin(struct import *import)
{
    struct leat_result result;
    import->error = leat_restore_origin(import->client, import->log->restored_id,
                                        import->log->oldest_offset, BACKUP_PATIENCE_NS, &result);
    if (import->error == LEAT_OK)
        import->next_offset = import->equal_offset = import->log->oldest_offset;
}

/* Another writer's refused append or fence moves the log's time. All later records show that. */
static int import_confirm(struct import *import)
{
    uint64_t end_offset = import->log->end_offset;
    if (import->error != LEAT_OK || import->next_offset == end_offset || cli_interrupted)
        return CLI_OK;
    import->next_offset = end_offset;
    return import_compare(import, end_offset - 1);
}

/* One client, from the survey to the end or the first failed append. */
static int import_round(struct import *import, uint64_t *ret_began_offset)
{
    import->error = LEAT_OK;
    import->client = NULL;
    int exit_code = import_attach(import);
    if (exit_code == CLI_OK)
        exit_code = import_survey(import);
    if (exit_code == CLI_OK && import->next_offset == 0 && import->log->oldest_offset > 0)
        import_origin(import);
    *ret_began_offset = import->next_offset;
    if (exit_code == CLI_OK && import->error == LEAT_OK)
        exit_code = import_append(import);
    if (exit_code == CLI_OK && !import->is_probing)
        exit_code = import_confirm(import);
    leat_detach(import->client);
    return exit_code;
}

static int import_failed(const struct import *import)
{
    const struct cli_common *common = import->backup->common;
    if (import->error == LEAT_EACCESS)
        return cli_fail(CLI_FAILED, LEAT_EPERM, RESTORE_DENIED);
    if (import->error == LEAT_EFENCEDOUT)
        return cli_fail(CLI_FAILED, import->error,
                        "restore: log '%s' has a fence, and its leader has not heard of the "
                        "restore: run the command again, or delete the log",
                        import->log->entry.name);
    return cli_fail_append(common, import->error);
}

/* The leader refuses records behind a fence until it has applied the mark from the catalogue. */
static int import_pass_fence(struct import *import, uint64_t *ret_began_offset)
{
    uint64_t deadline_ns = backup_now_ns() + MARK_NS;
    int exit_code;
    import->is_probing = true;
    while ((exit_code = import_round(import, ret_began_offset)) == CLI_OK &&
           import->error == LEAT_EFENCEDOUT && backup_now_ns() < deadline_ns && !cli_interrupted)
        usleep(MARK_PAUSE_US);
    import->is_probing = false;
    uint64_t unused;
    return exit_code == CLI_OK && import->error == LEAT_OK ? import_round(import, &unused)
                                                           : exit_code;
}

int restore_records(struct backup *backup, struct backup_log *log)
{
    struct import import = {.backup = backup, .log = log, .packs = !backup_service_flag(log)};
    uint64_t first_offset = 0;
    uint64_t began_offset = 0;
    unsigned fruitless = 0;
    int exit_code = log->found.fence_epoch != 0 ? import_pass_fence(&import, &first_offset)
                                                : import_round(&import, &first_offset);
    /* A change of leader leaves some outcomes unknown. The next survey finds them out. */
    while (exit_code == CLI_OK && !cli_interrupted && import.error != LEAT_OK) {
        uint64_t before = import.equal_offset;
        if (fruitless == FRUITLESS_MAX || import.error == LEAT_ENOSPACE ||
            (import.error != LEAT_ECONDITION && leat_outcome(import.error) != LEAT_END_UNKNOWN))
            return import_failed(&import);
        exit_code = import_round(&import, &began_offset);
        fruitless = import.equal_offset > before ? 0 : fruitless + 1;
    }
    if (cli_interrupted)
        return CLI_INTERRUPTED;
    log->moved_records = log->end_offset - (first_offset > 0 ? first_offset : log->oldest_offset);
    return exit_code;
}
