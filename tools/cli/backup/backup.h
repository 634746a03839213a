/* SPDX-License-Identifier: Apache-2.0
 *
 * A backup directory (docs/internals/backup.md), and the commands that use it.
 *
 *   backup_manifest.c  the list of logs and chunks
 *   backup_chunk.c     the files that hold the records
 *   backup_cipher.c    encryption of both
 *   backup_labels.c    the logs' labels, and the logs that belong together
 *   backup_images.c    a compacted partition and its image
 *   backup_services.c  the four logs of a service
 *   backup_select.c    the logs that --log, --topic and --database mean
 *   backup_report.c    verifying and listing a backup's logs; progress
 *   backup_usable.c    whether a service or a consumer could use a range of records
 *   backup_marks.c     ends of logs that divide no transaction
 *   backup_earlier.c   the manifests of earlier backups
 *   backup_pending.c   what a log had pending at the cut
 *   backup_choose.c    leat backup: the cluster's logs
 *   backup_cut.c       leat backup: their ends at one instant, and the hold
 *   backup_plan.c      leat backup: their ends, where the cluster gives no cut
 *   backup_decisions.c  leat backup: Kafka's commits that await markers
 *   backup_copy.c      leat backup: the records of one log
 *   leat_backup.c      leat backup
 *   leat_restore.c     leat restore: logs and their settings
 *   restore_target.c   leat restore: what the cluster has already
 *   restore_retention.c  leat restore: records that retention would delete at once
 *   restore_until.c    leat restore: the logs and records of a point in time
 *   restore_txn.c      leat restore: whole transactions
 *   restore_markers.c  leat restore: the ends of Kafka's open transactions
 *   restore_verdicts.c  leat restore: whole Kafka transactions, where their decisions are unknown
 *   restore_records.c  leat restore: the records of one log
 *   restore_consumers.c  leat restore: consumers that the cluster has already
 *
 * Functions that return an int return CLI_OK, or an exit code after they printed the error.
 * One thread. Tests: tests/system/backup/, tests/apps/test_service_backup.py.
 */
#ifndef LEAT_TOOLS_BACKUP_H
#define LEAT_TOOLS_BACKUP_H

#include <string.h>
#include <time.h>

#include "base/layout/compressed.h"
#include "base/uuid.h"
#include "client/cut.h"
#include "client/stamp.h"
#include "client/topic_names.h"
#include "common/leat_cli.h"

#define BACKUP_MANIFEST      "manifest.json" /* the last backup that finished */
#define BACKUP_PARTIAL       "partial.json"  /* a backup that is running or was interrupted */
#define BACKUP_NUMBER_PREFIX "run-"
#define BACKUP_NUMBER_FORMAT BACKUP_NUMBER_PREFIX "%" PRIu64 ".json"
#define BACKUP_CHUNK_BYTES   (64u << 20) /* a chunk ends with the record that reaches this size */
#define BACKUP_NAME_BYTES    64u
#define BACKUP_PATIENCE_NS   (30 * CLI_SECOND_NS) /* without progress */

#define BACKUP_AGAIN (-1) /* beside the exit codes: see backup_copy() */

#define BACKUP_DATABASE_PREFIX "sql." /* of the log of a database of leat-sql */

#define BACKUP_NAMES_HELP                                                                          \
    "  --log LOG        only this log and its consumers [all logs]\n"                              \
    "  --topic TOPIC    only this topic and its consumers\n"                                       \
    "  --service NAME   only this service; any of its topics stands for it too\n"                  \
    "  --database NAME  only this database of leat-sql; these four options may be combined and\n"  \
    "                   repeated, or list several names with commas\n"

#define BACKUP_OTHER_HISTORY                                                                       \
    ". The cluster's history has changed, as after leat recover, leat format or putting data "     \
    "directories back. The backup is unchanged: restore from it what was lost, and back the "      \
    "cluster up to a new directory"

#define RESTORE_DENIED "restore: only the node's user and root may restore"

struct backup_chunk {
    uint64_t first_offset;
    uint64_t count;
    uint64_t bytes;
    uint32_t crc;
    uint32_t backup_number; /* whose completions it holds; 0: it holds the log's own records */
    bool is_shifted;        /* the log had other records before or between those completions */
};

static inline bool backup_chunk_is_sane(const struct backup_chunk *chunk)
{
    return chunk->count > 0 && chunk->bytes > 0 &&
           chunk->count / LEAT_COMPRESSED_RECORDS <= chunk->bytes && chunk->bytes <= UINT32_MAX &&
           chunk->first_offset <= UINT64_MAX - chunk->count;
}

/* A transaction's records in one log. */
struct backup_part {
    uint8_t id[24];
    uint32_t record_count;
};

/* What a chunk holds of a record beside its timestamp and its stored bytes. */
struct backup_traits {
    bool is_keyed;
    bool is_compressed;      /* it stands for a whole batch (CB6) or run */
    struct backup_part part; /* that begins with this record; record_count 0: none does */
};

/* Records that a restore appends at a lower offset than they had. They reach to the next one's. */
struct backup_shift {
    uint64_t restored_offset;
    uint64_t stored_offset;
};

/* Consecutive records that were once a log's whole copy. Trimmed records are missing behind it. */
struct backup_span {
    uint64_t first_offset, end_offset;
    uint64_t copied_ns;
};

/* BK7: the COMMIT markers that a partition may have lacked at the cut. */
struct backup_decisions {
    bool are_known;
    struct leat_stamp *commits;
    size_t count;
};

/* The markers that a restore appends behind a log's records. */
struct backup_markers {
    struct leat_stamp *all;
    size_t count;
    uint64_t first_offset, time_ns;
};

/* A log in the present pass of leat backup. */
struct backup_plan {
    int exit_code;
    uint64_t began_ns; /* 0: the log is copied alone, to its end */
    uint64_t settled_offset, end_offset, next_offset;
    bool has_open_end;
    struct cut_log *cut; /* NULL: the pass has none. The rest is what backup_accept() stores */
    bool is_copied;
    uint64_t oldest_offset, start_offset;
    struct backup_chunk completion;
    struct backup_decisions decisions;
};

struct backup_log {
    struct leat_log_entry entry;
    bool has_label; /* the cluster stored it. A restore derives the others */
    struct leat_label_row label;
    struct leat_title_row title; /* without a name, it holds only further grants */
    uint32_t replication_factor;
    uint64_t local_bytes;
    uint32_t is_sparse;
    uint64_t fence_epoch;
    uint64_t history;       /* its id when end_offset was set; 0: not known */
    bool is_rewritten;      /* as in struct leat_fork */
    bool deleted;           /* the cluster no longer has it */
    uint64_t deleted_ns;    /* when a backup first found it deleted; 0: not known */
    uint64_t copied_ns;     /* when end_offset was the log's end; 0: it was never copied whole */
    uint64_t first_offset;  /* of the span that ends at end_offset */
    uint64_t oldest_offset; /* the oldest that the cluster held at copied_ns */
    uint64_t start_offset;  /* the records below it were deleted by then (TR1) */
    uint64_t end_offset;
    uint64_t next_offset;  /* behind the last chunk; may be above end_offset */
    uint64_t last_time_ns; /* of the record before next_offset */
    uint32_t last_crc;     /* of that record's data */
    bool has_parts;        /* some chunk has a transaction's records */
    bool has_open_end;     /* end_offset may divide transactions, whose rest is below next_offset */
    bool is_service;       /* libleat-service wrote some record */
    uint64_t snapshot_offset;    /* of a complete snapshot below end_offset; 0: none is known */
    bool has_verdicts;           /* some chunk has a provisional record or a marker */
    bool has_compressed;         /* some chunk has a compressed batch, or a service's run */
    uint64_t settled_offset;     /* its end before the backup fixed the end of any log */
    struct backup_chunk *chunks; /* in order of offset */
    size_t chunk_count;
    struct backup_span *earlier; /* in order of offset */
    size_t earlier_count;
    uint32_t backup_number;         /* that set end_offset; 0: one of an older release */
    struct backup_chunk completion; /* BK6: records to follow end_offset; count 0: none */
    struct backup_decisions decisions;

    /* Not stored: */
    bool is_local; /* the node has a replica */
    bool selected;
    bool selected_by_id;
    bool is_implied;         /* selected as a part of a topic, or as a consumer */
    bool is_added_later;     /* to its topic, after --until */
    const char *lack;        /* what the last pass's copy lacked; NULL: nothing */
    bool is_urgent;          /* it is copied first in this pass */
    uint64_t missed_records; /* that were trimmed since the last backup, and never copied */
    const char
        *skipped; /* why a restore leaves it out; NULL: it does not, or nobody asked for it */
    bool keeps_settings; /* the cluster has it, and a restore leaves it as it is */
    uint32_t restored_id;
    struct {
        struct leat_log_entry entry; /* before the restore; id 0: the cluster lacked the log */
        struct leat_title_row title;
        struct leat_uuid uuid;
        uint64_t fence_epoch, next_offset;
        bool is_incomplete;     /* it is missing, or lacks records */
        bool has_other_commits; /* see RESTORE_DIFFERS */
        bool is_changed;        /* its settings may differ from `entry` now */
    } found;
    uint64_t moved_records; /* by this command */
    struct backup_plan plan;
    struct backup_markers markers;
    struct backup_shift *shifts; /* in order */
    size_t shift_count;
    uint64_t *aborts; /* stored offsets of COMMIT markers that are read as ABORT, in order */
    size_t abort_count;
    void *last; /* is read instead of the last record; NULL: none */
    size_t last_bytes;
};

/* A log of the cluster whose last copy failed. The backup has an older copy of it, or none. */
struct backup_failure {
    uint32_t log;
    uint64_t created_ns;
    char name[LEAT_LOG_NAME_BYTES];
};

struct backup {
    const struct cli_common *common;
    const char *path;
    int directory;
    char cluster[LEAT_UUID_TEXT_BYTES];
    uint64_t finished_ns;
    uint32_t number;                 /* the number of the last that finished */
    cJSON *earlier;                  /* for the report of --verify; else NULL */
    struct backup_failure *failures; /* at most one for each id */
    size_t failure_count;
    struct backup_log *logs; /* in order of id */
    size_t log_count;
    bool has_other_history; /* the cluster contradicts the backup */
    bool has_until;         /* a restore cuts the logs at a time */
    uint64_t moved_bytes;
    uint64_t progress_ns;
    struct leat_client *client; /* backup_client.c */
    unsigned client_uses;
    struct client_cut cut;           /* backup_cut.c */
    const char *lacks_cut;           /* why the planner chooses the ends; NULL: it does not */
    const struct cut_log *decisions; /* NULL: no selected log needs them, or there are none */
    uint64_t max_pause_ns, held_ns;
    uint8_t secret[1025];
    size_t secret_bytes; /* 0: the backup is not encrypted */
};

/* ---- backup_cipher.c ---- */

/* An encrypted file is this head, the ciphertext and a tag. */
struct cipher_head {
    char magic[8];
    uint8_t salt[32];
    uint8_t check[16]; /* tells a wrong key from corruption */
};

#define CIPHER_TAG_BYTES   16u
#define CIPHER_EXTRA_BYTES (sizeof(struct cipher_head) + CIPHER_TAG_BYTES)

enum cipher_verdict { CIPHER_OPENED, CIPHER_WRONG_KEY, CIPHER_CORRUPT };

/* Reads the secret of --key-file. `path` is NULL without that option. */
int backup_key_load(struct backup *backup, const char *path);
void *cipher_begin(const struct backup *backup, const char *name, struct cipher_head *ret_head);
/* Encrypts the file's next bytes in place. */
void cipher_apply(void *cipher, uint8_t *bytes, size_t size);
/* Frees the cipher, which may be NULL if `ret_tag` is. */
void cipher_end(void *cipher, uint8_t *ret_tag);
bool cipher_recognizes(const void *file, size_t size);
/* A key file's byte order mark is a part of the secret. Adds or removes it to match this file. */
void cipher_match_bom(struct backup *backup, const char *name, const void *file, size_t size);
/* Verifies a whole file, and leaves its size - CIPHER_EXTRA_BYTES of cleartext at its start. */
enum cipher_verdict cipher_open(const struct backup *backup, const char *name, uint8_t *file,
                                size_t size);

/* ---- backup_client.c ---- */

/* Provides backup->client for the work on one log. Call backup_client_end() in either case. */
int backup_client_begin(struct backup *backup);
void backup_client_end(struct backup *backup, const struct backup_log *log, int exit_code);
/* leat_reader_txn that waits for the node. Returns 1, 0 or a negative error. */
int backup_reader_txn(struct leat_reader *reader, struct leat_txn_info *ret_info);
/* leat_reader_next that waits for the node. */
int backup_reader_next(struct leat_reader *reader, struct leat_record *ret_record);

/* ---- backup_manifest.c ---- */

/* Opens and locks the directory. A writer creates it, and continues an interrupted backup. A reader
 * gets the last backup that finished. Call backup_close() in either case. */
int backup_open(struct backup *backup, bool writes);
void backup_close(struct backup *backup);
void backup_free_logs(struct backup *backup);
/* Reads the manifest `name`. That of a backup takes its chunks from `newest`, which is else NULL.
 */
int backup_load(struct backup *backup, const char *name, const struct backup *newest);
/* Replaces the file `name` atomically and durably. */
int backup_save(const struct backup *backup, const char *name);
/* Finds a log or inserts an empty one. Moves the other logs. */
struct backup_log *backup_log_at(struct backup *backup, uint32_t id);
void backup_log_add_chunk(struct backup_log *log, const struct backup_chunk *chunk);
void backup_log_add_span(struct backup_log *log, const struct backup_span *span);
/* The end of the consecutive chunks that begin at `offset`. */
uint64_t backup_log_reach(const struct backup_log *log, uint64_t offset);
/* Records or clears the failure of the cluster's log `entry`. */
void backup_set_failed(struct backup *backup, const struct leat_log_entry *entry, bool has_failed);
/* Creates a file for writing. It replaces a file or link of that name, and never writes through
 * one. Returns a descriptor, or -1 and errno. */
int backup_create_file(const struct backup *backup, const char *name);
/* False and errno if not all was written. */
bool backup_write(int descriptor, const void *bytes, size_t size);
/* Reports errno about a file of the backup. */
int backup_fail_file(const struct backup *backup, const char *verb, const char *name);
/* realloc() that ends the process when there is no memory. */
void *backup_grow(void *memory, size_t bytes);

/* ---- backup_pending.c ---- */

void backup_add_commit(struct backup_decisions *decisions, int64_t producer, int16_t epoch,
                       uint64_t decision);
void backup_pending_put(cJSON *object, const struct backup_log *log);
/* False: it is malformed. */
bool backup_pending_take(struct backup_log *log, const cJSON *object);

/* ---- backup_earlier.c ---- */

/* Numbers the backup that is finishing, and writes its file. */
int backup_number_add(struct backup *backup);
/* Goes back to the directory as it was after that backup. */
int backup_earlier_choose(struct backup *backup, uint64_t number);
/* Checks the files of all backups, and sets `earlier`. */
int backup_earlier_verify(struct backup *backup);
/* For a restore: each log's completions become its last records. */
void backup_complete_logs(struct backup *backup);

/* ---- backup_chunk.c ---- */

struct chunk_writer {
    const struct backup *backup;
    uint32_t log;
    int descriptor;            /* -1: no chunk is open */
    struct backup_chunk chunk; /* the caller sets `backup_number` */
    void *cipher;              /* of the open chunk; NULL: it is not encrypted */
    uint8_t *buffer;
    size_t filled_bytes;
    uint64_t written_bytes;
};

const char *chunk_name(uint32_t log, const struct backup_chunk *chunk,
                       char name[BACKUP_NAME_BYTES]);
/* Opens a chunk if none is open. */
int chunk_write(struct chunk_writer *writer, const struct leat_record *record,
                const struct backup_traits *traits);
/* Makes the open chunk durable and closes it. writer->chunk describes it. */
int chunk_finish(struct chunk_writer *writer);
/* Deletes the open chunk, if there is one, and frees the buffer. */
void chunk_writer_end(struct chunk_writer *writer);

/* Reads a log's records in order. A chunk's checksum is verified before its first record. */
struct chunk_reader {
    struct backup *backup;
    const struct backup_log *log;
    uint64_t offset; /* of the next record; the caller sets the first */
    size_t index;    /* of the next chunk to load */
    uint8_t *bytes;
    uint64_t capacity, size, at;
    uint64_t stored_offset;      /* of the record at `at` */
    struct backup_traits traits; /* of the record that was read last */
    uint8_t marker[64];
};

/* A chunk or the log's markers must hold reader->offset. Offsets follow the log's shifts. A
 * compressed batch is given whole and with its first offset, also from within it. */
int chunk_read(struct chunk_reader *reader, struct leat_record *ret_record);
void chunk_reader_end(struct chunk_reader *reader);
/* Reports the log's first chunk that is missing or has another size. Reads none. */
int chunks_look(struct backup *backup, const struct backup_log *log);

/* ---- backup_labels.c ---- */

static inline bool backup_is_compacted(const struct backup_log *log)
{
    return log->label.role == LEAT_LABEL_PARTITION && (log->label.flags & LEAT_LABEL_COMPACTED);
}

/* A consumer's or a group's log. Only its last commit counts. */
static inline bool backup_holds_offsets(const struct backup_log *log)
{
    return log->label.role == LEAT_LABEL_GROUP || consumer_name_in(&log->entry);
}

static inline bool backup_holds_decisions(const struct backup_log *log)
{
    return strcmp(log->entry.name, LEAT_DECISIONS_LOG) == 0;
}

void backup_label_put(cJSON *object, const struct backup_log *log);
/* False: it is malformed. */
bool backup_label_take(struct backup_log *log, const cJSON *object);
/* Is it the marker of a grown or compacted topic, as release 0.2.0 has copied it? */
bool backup_lacks_label(const struct backup_log *log);
/* Labels the logs that have none. Call it when they are selected. */
void backup_labels_derive(struct backup *backup);
/* NULL: the log's parent is not selected. */
struct backup_log *backup_parent(const struct backup *backup, const struct backup_log *child);
/* The selected image of a compacted partition, or else its newest. NULL: there is none. */
struct backup_log *backup_image(const struct backup *backup, const struct backup_log *partition);
/* Selects the image of each selected partition. Drops implied logs whose parent is not selected. */
void backup_select_images(struct backup *backup);

/* ---- backup_images.c ---- */

/* Lowers the oldest_offset of a compacted partition and of its image to what joins them, or says
 * what they lack. A restore can do without `must_reach_cut`, because it refills the partition. */
int backup_join_image(struct backup *backup, struct backup_log *partition, bool must_reach_cut,
                      const char **ret_lack);
int backup_begin_at(struct backup *backup, struct backup_log *partition, uint64_t cut);
/* Call it when both logs have their records, and the partition is still marked. */
int restore_refill(const struct backup *backup, const struct backup_log *partition);

/* ---- backup_services.c ---- */

static inline unsigned backup_service_flag(const struct backup_log *log)
{
    return log->label.flags & LEAT_LABEL_OF_SERVICE;
}

/* A service's snapshots and control record. Only their newest records count. */
bool backup_holds_state(const struct backup_log *log);

/* Names topic number `part` of the marker's service. False: there is none. */
bool backup_service_topic(const struct backup_log *marker, unsigned part,
                          char ret_name[LEAT_TITLE_BYTES]);
/* If the log holds a service's commands: makes the four logs agree, or sets what they lack. */
int backup_join_service(struct backup *backup, struct backup_log *commands, bool may_cut,
                        const char **ret_lack);

/* ---- backup_select.c ---- */

struct backup_names {
    struct cli_list logs, topics, databases, services;
};

enum backup_scope {
    BACKUP_OF_CLUSTER,   /* a name means a log that the cluster has */
    BACKUP_OF_DIRECTORY, /* or else the newest deleted one */
    BACKUP_OF_ANY_TIME,  /* and a topic means all logs that it ever had, for restore_select_at() */
};

bool backup_has_names(const struct backup_names *names);
/* Selects the named logs, or without names all that the cluster still had. */
int backup_select(struct backup *backup, const struct backup_names *names, enum backup_scope scope);
/* Did the last copy of a selected log, or of one of its consumers, fail? */
bool backup_selection_has_failed(const struct backup *backup);

/* ---- backup_usable.c ---- */

bool backup_is_service_record(const struct leat_record *record);
/* Says what the log's records from `first` to `end` lack to be of use; NULL: nothing. */
int backup_find_lack(struct backup *backup, struct backup_log *log, uint64_t first, uint64_t end,
                     const char **ret_lack);
/* Fails if the restorable records of a selected log lack something. */
int backup_require_usable(struct backup *backup);

/* ---- backup_report.c ---- */

static inline uint64_t backup_now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * CLI_SECOND_NS + (uint64_t)now.tv_nsec;
}

/* Reads every chunk of the selected logs. */
int backup_verify(struct backup *backup);
/* Prints a line on stderr about once a second. */
void backup_progress(struct backup *backup, const char *verb, const struct backup_log *log,
                     uint64_t offset, uint64_t end_offset);
/* Lists the selected and the skipped logs. If `needs_all` and a log's last copy failed, the result
 * is CLI_DAMAGE, and `summary` is not printed. */
int backup_report(const struct backup *backup, bool needs_all, const char *summary);

/* ---- backup_marks.c ---- */

struct backup_mark {
    struct backup_part part;
    uint32_t log_index; /* in backup.logs, and in every array of ends */
    uint64_t offset;
    uint64_t time_ns;
    size_t sibling; /* the transaction's next mark, in a ring */
};

struct backup_marks {
    struct backup_mark *all;
    size_t count, capacity;
};

void marks_add(struct backup_marks *marks, const struct backup_part *part, size_t log_index,
               const struct leat_record *first);
/* Sorts the marks by log and offset, and sets their siblings. Call it before the next three. */
void marks_link(struct backup_marks *marks);
/* Move the ends up or down, as little as possible, until they divide no known transaction. */
void marks_raise(const struct backup_marks *marks, uint64_t *ends, size_t log_count);
void marks_lower(const struct backup_marks *marks, uint64_t *ends, size_t log_count);
/* Does some part of the mark's transaction lie below its log's end? */
bool marks_reach_below(const struct backup_marks *marks, size_t index, const uint64_t *ends);

/* ---- backup_choose.c ---- */

/* Brings the backup's logs up to the catalogue, selects those to copy, and saves that. */
int backup_choose(struct backup *backup, const struct client_catalogue *catalogue,
                  const struct backup_names *names);
/* A finished manifest lists no log that was neither chosen nor copied. */
void backup_drop_unchosen(struct backup *backup);

/* ---- backup_cut.c ---- */

/* Chooses the logs and sets their plans, or else sets `lacks_cut`. */
int backup_cut(struct backup *backup, const struct backup_names *names);
/* Renews the hold when it is due. `log`, which may be NULL, is copied up to that position. */
void backup_hold(struct backup *backup, const struct backup_log *log, uint64_t position);

/* ---- backup_decisions.c ---- */

/* Sets the decisions in the plans of the copied logs. May return BACKUP_AGAIN. */
int backup_read_decisions(struct backup *backup, bool is_last_pass);

/* ---- restore_txn.c ---- */

/* Adjusts the selected logs' ends and shifts, so that each transaction is restored wholly or not at
 * all. `until_ns` is NULL without --until. */
int restore_keep_whole(struct backup *backup, const uint64_t *until_ns);

/* ---- restore_markers.c ---- */

/* The same for transactions with stamps. Sets `markers` and `aborts`, and with --until can move the
 * ends of the decisions and of images. Call it after restore_keep_whole(). */
int restore_end_transactions(struct backup *backup, const struct client_catalogue *target,
                             const uint64_t *until_ns);

/* ---- restore_verdicts.c ---- */

#define RESTORE_SKEW_NS CLI_SECOND_NS /* between the times of two logs */

typedef void restore_stamp_visit(void *context, struct backup_log *log,
                                 const struct leat_record *record, const struct leat_stamp *stamp);

bool restore_has_stamps(const struct backup_log *log);
uint64_t restore_unshifted_end(const struct backup_log *log);
/* Visits the provisional records and markers between two stored offsets, as they are stored. */
int restore_stamps_visit(struct backup *backup, struct backup_log *log, uint64_t begin,
                         uint64_t end, restore_stamp_visit *visit, void *context);
void restore_abort_add(struct backup_log *log, uint64_t offset);
void restore_warn_of_aborts(const struct backup *backup, const struct backup_log *log,
                            const char *why);
/* KF16, without the decisions of a cut. `leaves_open`: the restore adds no markers. */
int restore_settle_verdicts(struct backup *backup, const uint64_t *until_ns, bool leaves_open);

/* ---- backup_copy.c ---- */

/* Copies a log up to its planned end, or without a plan up to its end. Returns BACKUP_AGAIN and
 * sets `lack` if a later end is needed. The log then keeps the state of its last whole copy. */
int backup_copy(struct backup *backup, struct backup_log *log);
/* A cut's copy becomes the log's restorable state only by this call, when its pass is the last. */
int backup_accept(struct backup *backup, struct backup_log *log);
/* The exit code of a read. BK2: a trim or a deletion gives BACKUP_AGAIN. */
int backup_read_result(const struct backup *backup, struct backup_log *log, int rc);
/* The offsets that a log of the cluster holds: from *ret_oldest to a durable end that a quorum
 * confirmed. */
int backup_log_range(const struct cli_common *common, struct leat_client *client, uint32_t log,
                     uint64_t *ret_oldest, uint64_t *ret_end);

/* ---- restore_until.c ---- */

/* The timestamp of one record. */
int restore_time_at(struct backup *backup, const struct backup_log *log, uint64_t offset,
                    uint64_t *ret_time_ns);
/* For each selected name, or without `has_names` for every name, selects the log that had it at
 * `until_ns`. */
int restore_select_at(struct backup *backup, bool has_names, uint64_t until_ns);
/* Limits a log to the records that it had at `until_ns`. */
int restore_cut(struct backup *backup, struct backup_log *log, uint64_t until_ns);

/* ---- restore_target.c ---- */

struct restore_target {
    struct client_catalogue *catalogue; /* before the restore */
    bool is_other_cluster;
    bool wants_all; /* see restore_check() */
};

/* Compares the selected logs with the cluster's, and sets `restored_id`, `found` and
 * `keeps_settings`. Refuses what could not be completed. Changes nothing. */
int restore_survey(struct backup *backup, const struct restore_target *target);
/* After that. */
int restore_check_retention(struct backup *backup);

/* ---- restore_consumers.c ---- */

/* Refuses other offsets than the backup's, if their consumer could repeat or skip output. */
int restore_check_consumers(struct backup *backup);
/* Call it when the consumers' logs take appends, and their sources do not yet. */
int restore_adopt_consumers(const struct backup *backup);

/* ---- restore_records.c ---- */

/* Is the cluster's log `restored_id` a prefix of what is to be restored? Changes nothing. If it has
 * trimmed some of those records, that is an error. It is a warning if the log's retention explains
 * it, unless `wants_all` is set. A consumer's log may differ: *ret_next_offset is then
 * RESTORE_DIFFERS. */
#define RESTORE_DIFFERS UINT64_MAX
int restore_check(struct backup *backup, struct backup_log *log, bool wants_all,
                  uint64_t *ret_next_offset);
/* Makes the cluster's log `restored_id` hold the records from oldest_offset to end_offset. Records
 * that it has already must equal the backup's. */
int restore_records(struct backup *backup, struct backup_log *log);

#endif
