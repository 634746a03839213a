/* SPDX-License-Identifier: Apache-2.0
 *
 * A backup's manifest: a JSON object whose first member is the checksum of the rest.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/json.h"
#include "backup/backup.h"
#include "base/crc.h"

#define MANIFEST_FORMAT       8u
#define FORMAT_WITHOUT_STARTS 7u /* no log has a start offset, so release 0.6.0 reads it */
#define MANIFEST_TEMPORARY    "manifest.tmp"
#define CIPHER_NAME           "manifest" /* whichever name the file has */
#define HEAD_FORMAT           "{\"crc32c\":\"%08" PRIx32 "\","
#define HEAD_BYTES            21u

#define LOG_NUMBERS(X)                                                                             \
    X("largest_entry", entry.entry_bytes_max)                                                      \
    X("segment", entry.segment_bytes)                                                              \
    X("arena", entry.arena_bytes)                                                                  \
    X("retention_bytes", entry.retention_bytes)                                                    \
    X("retention_ns", entry.retention_ns)                                                          \
    X("created_ns", entry.created_ns)                                                              \
    X("sparse", is_sparse)                                                                         \
    X("local_bytes", local_bytes)                                                                  \
    X("owner", entry.owner_uid)                                                                    \
    X("replication_factor", replication_factor)                                                    \
    X("fence_epoch", fence_epoch)                                                                  \
    X("deleted_ns", deleted_ns)                                                                    \
    X("run", backup_number)                                                                        \
    X("copied_ns", copied_ns)                                                                      \
    X("first_offset", first_offset)                                                                \
    X("oldest_offset", oldest_offset)                                                              \
    X("start_offset", start_offset)                                                                \
    X("end_offset", end_offset)                                                                    \
    X("snapshot_offset", snapshot_offset)                                                          \
    X("settled_offset", settled_offset)                                                            \
    X("last_time_ns", last_time_ns)                                                                \
    X("last_crc32c", last_crc)

void *backup_grow(void *memory, size_t bytes)
{
    void *grown = realloc(memory, bytes > 0 ? bytes : 1);
    if (!grown)
        _exit(cli_say(CLI_FAILED, "cannot allocate %zu bytes", bytes));
    return grown;
}

int backup_fail_file(const struct backup *backup, const char *verb, const char *name)
{
    return cli_fail(CLI_FAILED, LEAT_EIO, "%s: cannot %s %s%s%s: %s", backup->common->name, verb,
                    backup->path, name[0] ? "/" : "", name, strerror(errno));
}

/* Of the first log with this id or a higher one. */
static size_t log_index(const struct backup *backup, uint32_t id)
{
    size_t low = 0, high = backup->log_count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (backup->logs[middle].entry.log < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct backup_log *backup_log_at(struct backup *backup, uint32_t id)
{
    size_t at = log_index(backup, id);
    if (at < backup->log_count && backup->logs[at].entry.log == id)
        return &backup->logs[at];
    backup->logs = backup_grow(backup->logs, (backup->log_count + 1) * sizeof(*backup->logs));
    memmove(backup->logs + at + 1, backup->logs + at,
            (backup->log_count++ - at) * sizeof(*backup->logs));
    backup->logs[at] = (struct backup_log){.entry.log = id};
    return &backup->logs[at];
}

void backup_log_add_chunk(struct backup_log *log, const struct backup_chunk *chunk)
{
    log->chunks = backup_grow(log->chunks, (log->chunk_count + 1) * sizeof(*log->chunks));
    log->chunks[log->chunk_count++] = *chunk;
    log->next_offset = chunk->first_offset + chunk->count;
}

void backup_log_add_span(struct backup_log *log, const struct backup_span *span)
{
    log->earlier = backup_grow(log->earlier, (log->earlier_count + 1) * sizeof(*log->earlier));
    log->earlier[log->earlier_count++] = *span;
}

uint64_t backup_log_reach(const struct backup_log *log, uint64_t offset)
{
    for (size_t i = 0; i < log->chunk_count; i++) {
        if (log->chunks[i].first_offset == offset)
            offset += log->chunks[i].count;
    }
    return offset;
}

void backup_set_failed(struct backup *backup, const struct leat_log_entry *entry, bool has_failed)
{
    size_t kept = 0;
    for (size_t i = 0; i < backup->failure_count; i++) {
        if (backup->failures[i].log != entry->log)
            backup->failures[kept++] = backup->failures[i];
    }
    backup->failure_count = kept;
    if (!has_failed)
        return;
    backup->failures = backup_grow(backup->failures, (kept + 1) * sizeof(*backup->failures));
    struct backup_failure *failure = &backup->failures[backup->failure_count++];
    *failure = (struct backup_failure){.log = entry->log, .created_ns = entry->created_ns};
    memcpy(failure->name, entry->name, sizeof(failure->name));
}

/* ---- writing ---- */

int backup_create_file(const struct backup *backup, const char *name)
{
    if (unlinkat(backup->directory, name, 0) != 0 && errno != ENOENT)
        return -1;
    return openat(backup->directory, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
}

bool backup_write(int descriptor, const void *bytes, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t step = write(descriptor, (const uint8_t *)bytes + done, size - done);
        if (step < 0 && errno != EINTR)
            return false;
        done += step > 0 ? (size_t)step : 0;
    }
    return true;
}

static cJSON *array_add_object(cJSON *array)
{
    cJSON *object = cJSON_CreateObject();
    cJSON_AddItemToArray(array, object);
    return object;
}

static void log_put(cJSON *object, const struct backup_log *log, bool is_numbered)
{
    cli_add_number(object, "log", log->entry.log);
    cJSON_AddStringToObject(object, "name", log->entry.name);
    cJSON_AddBoolToObject(object, "deleted", log->deleted);
    cJSON_AddBoolToObject(object, "accepts_replicated", log->entry.accepts_replicated != 0);
    cJSON_AddBoolToObject(object, "transactions", log->has_parts);
    cJSON_AddBoolToObject(object, "verdicts", log->has_verdicts);
    if (log->has_compressed)
        cJSON_AddTrueToObject(object, "compressed");
    cJSON_AddBoolToObject(object, "open_end", log->has_open_end);
    cJSON_AddBoolToObject(object, "service", log->is_service);
#define PUT(name, field) cli_add_number(object, name, log->field);
    LOG_NUMBERS(PUT)
#undef PUT
    backup_label_put(object, log);
    backup_pending_put(object, log);
    cJSON *grants = cJSON_AddArrayToObject(object, "grants");
    for (unsigned i = 0; i < LEAT_LOG_GRANTS; i++) {
        const struct leat_grant *grant = &log->entry.grants[i];
        if (grant->grantee == LEAT_GRANT_NOBODY)
            continue;
        cJSON *one = array_add_object(grants);
        cli_add_number(one, "grantee", grant->grantee);
        cli_add_number(one, "id", grant->id);
        cli_add_number(one, "may", grant->may);
    }
    cJSON *earlier = cJSON_AddArrayToObject(object, "earlier_spans");
    for (size_t i = 0; i < log->earlier_count; i++) {
        cJSON *one = array_add_object(earlier);
        cli_add_number(one, "first_offset", log->earlier[i].first_offset);
        cli_add_number(one, "end_offset", log->earlier[i].end_offset);
        cli_add_number(one, "copied_ns", log->earlier[i].copied_ns);
    }
    if (is_numbered) {
        cli_add_number(object, "chunk_count", log->chunk_count);
        return;
    }
    cJSON *chunks = cJSON_AddArrayToObject(object, "chunks");
    for (size_t i = 0; i < log->chunk_count; i++) {
        cJSON *one = array_add_object(chunks);
        cli_add_number(one, "first_offset", log->chunks[i].first_offset);
        cli_add_number(one, "records", log->chunks[i].count);
        cli_add_number(one, "bytes", log->chunks[i].bytes);
        cli_add_number(one, "crc32c", log->chunks[i].crc);
    }
}

static bool text_write(const struct backup *backup, int descriptor, const char *rest)
{
    struct cipher_head head;
    size_t size = HEAD_BYTES + strlen(rest);
    uint8_t *text = backup_grow(NULL, size + CIPHER_TAG_BYTES);
    bool is_written = true;
    (void)snprintf((char *)text, size + 1, HEAD_FORMAT "%s", leat_crc32c(0, rest, strlen(rest)),
                   rest);
    if (backup->secret_bytes > 0) {
        void *cipher = cipher_begin(backup, CIPHER_NAME, &head);
        cipher_apply(cipher, text, size);
        cipher_end(cipher, text + size);
        size += CIPHER_TAG_BYTES;
        is_written = backup_write(descriptor, &head, sizeof(head));
    }
    is_written = is_written && backup_write(descriptor, text, size);
    free(text);
    return is_written;
}

/* The directory is flushed before the rename too: the chunks' names must not be lost after it. */
static bool manifest_write(const struct backup *backup, const char *rest, const char *name)
{
    int descriptor = backup_create_file(backup, MANIFEST_TEMPORARY);
    if (descriptor < 0)
        return false;
    bool is_written = text_write(backup, descriptor, rest) && fsync(descriptor) == 0;
    int error = errno;
    close(descriptor);
    errno = error;
    return is_written && fsync(backup->directory) == 0 &&
           renameat(backup->directory, MANIFEST_TEMPORARY, backup->directory, name) == 0 &&
           fsync(backup->directory) == 0;
}

bool backup_holds_state(const struct backup_log *log)
{
    return log->label.flags & (LEAT_LABEL_SNAPSHOTS | LEAT_LABEL_CONTROL);
}

int backup_save(const struct backup *backup, const char *name)
{
    cJSON *root = cJSON_CreateObject();
    bool has_starts = false;
    for (size_t i = 0; i < backup->log_count; i++)
        has_starts |= backup->logs[i].start_offset != 0;
    cli_add_number(root, "format", has_starts ? MANIFEST_FORMAT : FORMAT_WITHOUT_STARTS);
    cJSON_AddStringToObject(root, "cluster", backup->cluster);
    cli_add_number(root, "finished_ns", backup->finished_ns);
    cli_add_number(root, "run", backup->number);
    cJSON *failures = cJSON_AddArrayToObject(root, "failed_logs");
    for (size_t i = 0; i < backup->failure_count; i++) {
        cJSON *one = array_add_object(failures);
        cli_add_number(one, "log", backup->failures[i].log);
        cJSON_AddStringToObject(one, "name", backup->failures[i].name);
        cli_add_number(one, "created_ns", backup->failures[i].created_ns);
    }
    cJSON *logs = cJSON_AddArrayToObject(root, "logs");
    for (size_t i = 0; i < backup->log_count; i++)
        log_put(array_add_object(logs), &backup->logs[i],
                strstr(name, BACKUP_NUMBER_PREFIX) == name);
    char *text = leat_json_print(root);
    int exit_code = text && manifest_write(backup, text + 1, name)
                        ? CLI_OK
                        : backup_fail_file(backup, "write", name);
    free(text);
    cJSON_Delete(root);
    return exit_code;
}

/* ---- reading ---- */

/* Before format 3, a chunk begins where the one before it ends. */
static bool chunks_take(struct backup_log *log, const cJSON *object, const struct backup *newest)
{
    const cJSON *item;
    uint64_t count = cli_json_number(object, "chunk_count");
    size_t at = newest ? log_index(newest, log->entry.log) : 0;
    if (count > 0 &&
        (!newest || at == newest->log_count || newest->logs[at].entry.log != log->entry.log ||
         newest->logs[at].chunk_count < count))
        return false;
    log->next_offset = log->first_offset;
    for (uint64_t i = 0; i < count; i++)
        backup_log_add_chunk(log, &newest->logs[at].chunks[i]);
    cJSON_ArrayForEach(item, cJSON_GetObjectItemCaseSensitive(object, "chunks"))
    {
        struct backup_chunk chunk = {.first_offset = log->next_offset,
                                     .count = cli_json_number(item, "records"),
                                     .bytes = cli_json_number(item, "bytes"),
                                     .crc = (uint32_t)cli_json_number(item, "crc32c")};
        if (cJSON_HasObjectItem(item, "first_offset"))
            chunk.first_offset = cli_json_number(item, "first_offset");
        if (!backup_chunk_is_sane(&chunk) ||
            (log->chunk_count > 0 && chunk.first_offset < log->next_offset))
            return false;
        backup_log_add_chunk(log, &chunk);
    }
    if (log->next_offset < log->first_offset) /* the newest span is empty */
        log->next_offset = log->first_offset;
    return true;
}

static bool spans_take(struct backup_log *log, const cJSON *object)
{
    const cJSON *item;
    cJSON_ArrayForEach(item, cJSON_GetObjectItemCaseSensitive(object, "earlier_spans"))
    {
        struct backup_span span = {cli_json_number(item, "first_offset"),
                                   cli_json_number(item, "end_offset"),
                                   cli_json_number(item, "copied_ns")};
        if (span.first_offset > span.end_offset ||
            span.end_offset > backup_log_reach(log, span.first_offset))
            return false;
        backup_log_add_span(log, &span);
    }
    return log->copied_ns == 0 ||
           (log->first_offset <= log->oldest_offset && log->oldest_offset <= log->end_offset &&
            log->end_offset <= backup_log_reach(log, log->first_offset));
}

static bool log_take(struct backup_log *log, const cJSON *object, const struct backup *newest)
{
    const cJSON *item;
    unsigned grants = 0;
    (void)snprintf(log->entry.name, sizeof(log->entry.name), "%s", cli_json_string(object, "name"));
    log->deleted = cli_json_number(object, "deleted") != 0;
    log->entry.accepts_replicated = cli_json_number(object, "accepts_replicated") != 0;
    log->has_parts = cli_json_number(object, "transactions") != 0;
    log->has_verdicts = cli_json_number(object, "verdicts") != 0;
    log->has_compressed = cli_json_number(object, "compressed") != 0;
    log->has_open_end = cli_json_number(object, "open_end") != 0;
    log->is_service = cli_json_number(object, "service") != 0;
#define TAKE(name, field) log->field = (__typeof__(log->field))cli_json_number(object, name);
    LOG_NUMBERS(TAKE)
#undef TAKE
    cJSON_ArrayForEach(item, cJSON_GetObjectItemCaseSensitive(object, "grants"))
    {
        if (grants == LEAT_LOG_GRANTS)
            return false;
        log->entry.grants[grants++] =
            (struct leat_grant){.grantee = (uint32_t)cli_json_number(item, "grantee"),
                                .id = (uint32_t)cli_json_number(item, "id"),
                                .may = (uint32_t)cli_json_number(item, "may")};
    }
    return backup_label_take(log, object) && backup_pending_take(log, object) &&
           chunks_take(log, object, newest) && spans_take(log, object);
}

static int manifest_take(struct backup *backup, const char *name, const char *text, size_t bytes,
                         const struct backup *newest)
{
    char head[HEAD_BYTES + 1] = "";
    const cJSON *item;
    if (bytes > HEAD_BYTES)
        (void)snprintf(head, sizeof(head), HEAD_FORMAT,
                       leat_crc32c(0, text + HEAD_BYTES, bytes - HEAD_BYTES));
    cJSON *root = head[0] && memcmp(head, text, HEAD_BYTES) == 0 ? leat_json_parse(text) : NULL;
    uint64_t format = cli_json_number(root, "format");
    bool is_sound = format >= 1 && format <= MANIFEST_FORMAT;
    (void)snprintf(backup->cluster, sizeof(backup->cluster), "%s",
                   cli_json_string(root, "cluster"));
    backup->finished_ns = cli_json_number(root, "finished_ns");
    backup->number = (uint32_t)cli_json_number(root, "run");
    cJSON_ArrayForEach(item, cJSON_GetObjectItemCaseSensitive(root, "failed_logs"))
    {
        struct leat_log_entry entry = {.log = (uint32_t)cli_json_number(item, "log"),
                                       .created_ns = cli_json_number(item, "created_ns")};
        (void)snprintf(entry.name, sizeof(entry.name), "%s", cli_json_string(item, "name"));
        backup_set_failed(backup, &entry, true);
    }
    cJSON_ArrayForEach(item, cJSON_GetObjectItemCaseSensitive(root, "logs"))
    {
        size_t before = backup->log_count;
        struct backup_log *log = backup_log_at(backup, (uint32_t)cli_json_number(item, "log"));
        is_sound = is_sound && backup->log_count > before && log_take(log, item, newest);
    }
    cJSON_Delete(root);
    if (format > MANIFEST_FORMAT)
        return cli_fail(CLI_FAILED, LEAT_EVERSION,
                        "%s: %s has backup format %" PRIu64
                        ", and this version reads formats 1 to %u",
                        backup->common->name, backup->path, format, MANIFEST_FORMAT);
    return is_sound ? CLI_OK
                    : cli_fail(CLI_DAMAGE, LEAT_ECORRUPT, "%s: %s/%s is corrupt",
                               backup->common->name, backup->path, name);
}

/* With a key, a cleartext manifest is refused: anybody could have written it. */
static int manifest_open(struct backup *backup, const char *name, char *text, size_t bytes,
                         const struct backup *newest)
{
    const char *command = backup->common->name;
    bool is_encrypted = cipher_recognizes(text, bytes);
    if (is_encrypted && backup->secret_bytes == 0)
        return cli_fail(CLI_FAILED, LEAT_EINVAL,
                        "%s: %s is encrypted: give its key with --key-file", command, backup->path);
    if (backup->secret_bytes == 0)
        return manifest_take(backup, name, text, bytes, newest);
    if (text[0] == '{')
        return cli_fail(CLI_FAILED, LEAT_EINVAL,
                        "%s: %s is not encrypted: omit --key-file, or name another directory",
                        command, backup->path);
    cipher_match_bom(backup, CIPHER_NAME, text, bytes);
    enum cipher_verdict verdict = cipher_open(backup, CIPHER_NAME, (uint8_t *)text, bytes);
    if (verdict == CIPHER_WRONG_KEY)
        return cli_fail(CLI_FAILED, LEAT_EINVAL,
                        "%s: %s is encrypted with another key than --key-file", command,
                        backup->path);
    if (verdict != CIPHER_OPENED)
        return cli_fail(CLI_DAMAGE, LEAT_ECORRUPT, "%s: %s/%s is corrupt: it fails authentication",
                        command, backup->path, name);
    text[bytes - CIPHER_EXTRA_BYTES] = 0;
    return manifest_take(backup, name, text, bytes - CIPHER_EXTRA_BYTES, newest);
}

int backup_load(struct backup *backup, const char *name, const struct backup *newest)
{
    struct stat status;
    int descriptor = openat(backup->directory, name, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0)
        return errno == ENOENT ? cli_fail(CLI_DAMAGE, LEAT_ECORRUPT, "%s: %s/%s is missing",
                                          backup->common->name, backup->path, name)
                               : backup_fail_file(backup, "open", name);
    size_t size = fstat(descriptor, &status) == 0 ? (size_t)status.st_size : 0;
    char *text = backup_grow(NULL, size + 1);
    ssize_t bytes = read(descriptor, text, size);
    text[bytes > 0 ? bytes : 0] = 0;
    int exit_code = bytes < 0 ? backup_fail_file(backup, "read", name)
                              : manifest_open(backup, name, text, (size_t)bytes, newest);
    close(descriptor);
    free(text);
    return exit_code;
}

/* ---- the directory ---- */

static bool has_file(const struct backup *backup, const char *name)
{
    return faccessat(backup->directory, name, F_OK, 0) == 0;
}

/* A manifest that a release before 0.4 has rewritten lacks the number of the last backup. */
static int newest_load(struct backup *backup, const char *name)
{
    char next[BACKUP_NAME_BYTES];
    int exit_code = backup_load(backup, name, NULL);
    for (bool counts = backup->number == 0 && backup->finished_ns != 0; counts;
         backup->number += counts) {
        (void)snprintf(next, sizeof(next), BACKUP_NUMBER_FORMAT, (uint64_t)backup->number + 1);
        counts = has_file(backup, next);
    }
    return exit_code;
}

static int require_empty(const struct backup *backup)
{
    static const char *const harmless[] = {".", "..", "lost+found", MANIFEST_TEMPORARY};
    DIR *listing = opendir(backup->path);
    int exit_code = listing ? CLI_OK : backup_fail_file(backup, "list", "");
    for (const struct dirent *entry;
         exit_code == CLI_OK && listing && (entry = readdir(listing));) {
        bool is_harmless = false;
        for (size_t i = 0; i < sizeof(harmless) / sizeof(harmless[0]); i++)
            is_harmless |= strcmp(entry->d_name, harmless[i]) == 0;
        if (!is_harmless)
            exit_code = cli_fail(CLI_FAILED, LEAT_EEXISTS,
                                 "backup: %s holds '%s' and no backup: name a new or empty "
                                 "directory",
                                 backup->path, entry->d_name);
    }
    if (listing)
        closedir(listing);
    return exit_code;
}

static int open_to_read(struct backup *backup)
{
    char date[32];
    bool is_interrupted = has_file(backup, BACKUP_PARTIAL);
    if (!has_file(backup, BACKUP_MANIFEST))
        return cli_fail(is_interrupted ? CLI_DAMAGE : CLI_FAILED, LEAT_EINVAL, "%s: %s %s",
                        backup->common->name, backup->path,
                        is_interrupted ? "holds an interrupted backup: run leat backup again"
                                       : "holds no backup: it has no " BACKUP_MANIFEST);
    int exit_code = newest_load(backup, BACKUP_MANIFEST);
    if (exit_code == CLI_OK && is_interrupted)
        cli_warn(backup->common, "the newest backup was interrupted: using the one of %s",
                 cli_date_text(backup->finished_ns, date));
    return exit_code;
}

static bool directory_make(const struct backup *backup)
{
    if (mkdir(backup->path, 0700) != 0)
        return errno == EEXIST;
    int descriptor = open(backup->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int parent = descriptor < 0 ? -1 : openat(descriptor, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool is_durable = parent >= 0 ? fsync(parent) == 0 : descriptor >= 0 && syncfs(descriptor) == 0;
    if (parent >= 0)
        close(parent);
    if (descriptor >= 0)
        close(descriptor);
    return is_durable;
}

int backup_open(struct backup *backup, bool writes)
{
    backup->directory = -1;
    backup->progress_ns = backup_now_ns();
    if (writes && !directory_make(backup))
        return backup_fail_file(backup, "create", "");
    backup->directory = open(backup->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (backup->directory < 0)
        return backup_fail_file(backup, "open", "");
    /* Some network file systems have no locks. The backup is still usable there. */
    if (flock(backup->directory, (writes ? LOCK_EX : LOCK_SH) | LOCK_NB) != 0 &&
        errno == EWOULDBLOCK)
        return cli_fail(CLI_FAILED, LEAT_EINUSE, "%s: another leat command is using %s",
                        backup->common->name, backup->path);
    if (!writes)
        return open_to_read(backup);
    if (has_file(backup, BACKUP_PARTIAL))
        return newest_load(backup, BACKUP_PARTIAL);
    return has_file(backup, BACKUP_MANIFEST) ? newest_load(backup, BACKUP_MANIFEST)
                                             : require_empty(backup);
}

void backup_free_logs(struct backup *backup)
{
    for (size_t i = 0; i < backup->log_count; i++) {
        free(backup->logs[i].chunks);
        free(backup->logs[i].earlier);
        free(backup->logs[i].shifts);
        free(backup->logs[i].aborts);
        free(backup->logs[i].last);
        free(backup->logs[i].markers.all);
        free(backup->logs[i].decisions.commits);
    }
    free(backup->logs);
    free(backup->failures);
}

void backup_close(struct backup *backup)
{
    backup_free_logs(backup);
    cJSON_Delete(backup->earlier);
    leat_detach(backup->client);
    explicit_bzero(backup->secret, sizeof(backup->secret));
    if (backup->directory >= 0)
        close(backup->directory);
}
