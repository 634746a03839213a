/* SPDX-License-Identifier: Apache-2.0
 *
 * Would a restored range of records be of use? A service needs its log from offset 0, or from a
 * complete snapshot on. A consumer needs its last commit. The search for a snapshot is that of
 * libleat-service, whose records docs/internals/single-log-services.md describes.
 */
#include <inttypes.h>
#include <openssl/evp.h>
#include <string.h>
#include <unistd.h>

#include "backup/backup.h"
#include "state/service_records.h"

#define PROGRESS_RECORDS 1024u

bool backup_is_service_record(const struct leat_record *record)
{
    return service_head_of(record).kind != 0;
}

static int record_read(struct chunk_reader *reader, uint64_t end, struct leat_record *ret_record)
{
    if (reader->offset % PROGRESS_RECORDS == 0)
        backup_progress(reader->backup, "checking the snapshot of", reader->log, reader->offset,
                        end);
    return cli_interrupted ? CLI_INTERRUPTED : chunk_read(reader, ret_record);
}

/* Finds the newest snapshot that lies wholly in the range. Its kind stays 0 if there is none. */
static int manifest_find(struct backup *backup, const struct backup_log *log, uint64_t first,
                         uint64_t end, struct service_manifest *found)
{
    struct chunk_reader reader = {.backup = backup, .log = log, .offset = first};
    struct leat_record record;
    int exit_code = CLI_OK;
    while (reader.offset < end && (exit_code = record_read(&reader, end, &record)) == CLI_OK)
        service_manifest_note(&record, first, found);
    chunk_reader_end(&reader);
    return exit_code;
}

static void hash_require(bool has_worked)
{
    if (!has_worked)
        _exit(cli_say(CLI_FAILED, "OpenSSL cannot compute SHA-256"));
}

/* Are all of its pieces there, in order and with the manifest's hash? */
static int snapshot_check(struct backup *backup, const struct backup_log *log, uint64_t end,
                          const struct service_manifest *manifest, bool *ret_is_whole)
{
    struct chunk_reader reader = {.backup = backup, .log = log, .offset = manifest->offset};
    struct leat_record record;
    uint8_t hash[sizeof(manifest->hash)];
    uint64_t count = 0;
    bool is_whole = false;
    int exit_code = CLI_OK;
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    hash_require(context && EVP_DigestInit_ex(context, EVP_sha256(), NULL));
    while (reader.offset < end && (exit_code = record_read(&reader, end, &record)) == CLI_OK) {
        struct service_head head = service_head_of(&record);
        if (head.kind < SERVICE_CHUNK || head.writer != manifest->head.writer ||
            head.snapshot != manifest->head.snapshot)
            continue;
        if (head.sequence != count++)
            break;
        if (head.kind == SERVICE_MANIFEST) {
            hash_require(EVP_DigestFinal_ex(context, hash, NULL));
            is_whole = memcmp(hash, manifest->hash, sizeof(hash)) == 0;
            break;
        }
        hash_require(EVP_DigestUpdate(context, (const uint8_t *)record.data + sizeof(head),
                                      record.length - sizeof(head)));
    }
    EVP_MD_CTX_free(context);
    chunk_reader_end(&reader);
    if (exit_code == CLI_OK)
        *ret_is_whole = is_whole;
    return exit_code;
}

int backup_find_lack(struct backup *backup, struct backup_log *log, uint64_t first, uint64_t end,
                     const char **ret_lack)
{
    struct service_manifest manifest = {0};
    bool is_whole = first == 0 || !log->is_service;
    int exit_code = is_whole ? CLI_OK : manifest_find(backup, log, first, end, &manifest);
    if (exit_code == CLI_OK && manifest.head.kind != 0)
        exit_code = snapshot_check(backup, log, end, &manifest, &is_whole);
    if (exit_code != CLI_OK)
        return exit_code;
    if (is_whole && manifest.head.kind != 0)
        log->snapshot_offset = manifest.offset;
    if (first > 0 && first == end && backup_holds_offsets(log))
        *ret_lack = "its consumer's offsets";
    else
        *ret_lack = is_whole ? NULL : "a complete snapshot of its service";
    return CLI_OK;
}

/* Release 0.2.0 did not note which logs are services'. An empty copy has only its name to tell. */
static int service_recognize(struct backup *backup, struct backup_log *log)
{
    struct chunk_reader reader = {.backup = backup, .log = log, .offset = log->oldest_offset};
    struct leat_record record;
    if (log->is_service || backup_service_flag(log) || log->oldest_offset == 0)
        return CLI_OK;
    if (log->oldest_offset == log->end_offset) {
        const char *name = log->entry.name;
        log->is_service = log->entry.retention_bytes == 0 && log->entry.retention_ns == 0 &&
                          (strcmp(name, "kv") == 0 || strstr(name, BACKUP_DATABASE_PREFIX) == name);
        return CLI_OK;
    }
    int exit_code = chunk_read(&reader, &record);
    log->is_service = exit_code == CLI_OK && backup_is_service_record(&record);
    chunk_reader_end(&reader);
    return exit_code;
}

int backup_require_usable(struct backup *backup)
{
    int failure = CLI_OK;
    for (size_t i = 0; i < backup->log_count && !cli_interrupted; i++) {
        struct backup_log *log = &backup->logs[i];
        const char *lack = NULL;
        if (!log->selected)
            continue;
        int exit_code = service_recognize(backup, log);
        if (exit_code == CLI_OK)
            exit_code = backup_find_lack(backup, log, log->oldest_offset, log->end_offset, &lack);
        if (exit_code == CLI_OK && !lack)
            exit_code = backup_join_image(backup, log, false, &lack);
        if (exit_code == CLI_OK && !lack)
            exit_code = backup_join_service(backup, log, true, &lack);
        if (exit_code == CLI_OK && backup_lacks_label(log))
            lack = "the topic's description, which leat backup of release 0.2.0 does not copy";
        if (exit_code == CLI_OK && lack)
            exit_code = cli_fail(CLI_DAMAGE, LEAT_ETRIMMED,
                                 "%s: log '%s': its %" PRIu64 " records from offset %" PRIu64
                                 " in %s lack %s: use another backup or time, or choose other "
                                 "logs with --log",
                                 backup->common->name, log->entry.name,
                                 log->end_offset - log->oldest_offset, log->oldest_offset,
                                 backup->path, lack);
        failure = failure == CLI_OK ? exit_code : failure;
    }
    return cli_interrupted
               ? cli_fail(CLI_INTERRUPTED, LEAT_ECLOSED, "%s: interrupted", backup->common->name)
               : failure;
}
