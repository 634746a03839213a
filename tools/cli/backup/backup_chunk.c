/* SPDX-License-Identifier: Apache-2.0
 *
 * A chunk holds consecutive records of one log. Each is a timestamp (8 bytes), a length (4 bytes)
 * and the stored bytes, little-endian and without padding. The length's three high bits are flags.
 * The manifest has the file's size and checksum.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/backup.h"
#include "base/crc.h"
#include "base/layout/frame.h"
#include "base/layout/run.h"

#define BUFFER_BYTES (1u << 20)
#define WRONG_SIZE   "is corrupt: its size is not the recorded one"

#define LENGTH_KEYED      (1u << 31) /* the bytes begin with a key and headers */
#define LENGTH_PART       (1u << 30) /* a struct backup_part precedes the bytes */
#define LENGTH_COMPRESSED (1u << 29) /* the bytes are a compressed batch, or a service's run */
#define LENGTH_BYTES      (LENGTH_COMPRESSED - 1)

_Static_assert(LEAT_SEGMENT_BYTES_MAX / 4 <= LENGTH_BYTES, "format 1 never set the flags");
_Static_assert(sizeof(struct backup_part) == 28, "no padding");

struct __attribute__((packed)) record_head {
    uint64_t time_ns;
    uint32_t length;
};

static uint32_t offsets_of(const struct record_head *head, const void *data)
{
    return head->length & LENGTH_COMPRESSED
               ? leat_compressed_count(data, head->length & LENGTH_BYTES)
               : 1;
}

const char *chunk_name(uint32_t log, const struct backup_chunk *chunk, char name[BACKUP_NAME_BYTES])
{
    if (chunk->backup_number != 0)
        (void)snprintf(name, BACKUP_NAME_BYTES,
                       BACKUP_NUMBER_PREFIX "%" PRIu32 "-log-%" PRIu32 ".chunk",
                       chunk->backup_number, log);
    else
        (void)snprintf(name, BACKUP_NAME_BYTES, "log-%" PRIu32 "-%020" PRIu64 ".chunk", log,
                       chunk->first_offset);
    return name;
}

/* ---- writing ---- */

static int writer_fail(const struct chunk_writer *writer)
{
    char name[BACKUP_NAME_BYTES];
    return backup_fail_file(writer->backup, "write", chunk_name(writer->log, &writer->chunk, name));
}

static int writer_flush(struct chunk_writer *writer)
{
    writer->chunk.crc = leat_crc32c(writer->chunk.crc, writer->buffer, writer->filled_bytes);
    if (writer->cipher)
        cipher_apply(writer->cipher, writer->buffer, writer->filled_bytes);
    if (!backup_write(writer->descriptor, writer->buffer, writer->filled_bytes))
        return writer_fail(writer);
    /* Only starts the disk early. chunk_finish() waits for it and learns of errors. */
    (void)sync_file_range(writer->descriptor, (off_t)writer->written_bytes,
                          (off_t)writer->filled_bytes, SYNC_FILE_RANGE_WRITE);
    writer->written_bytes += writer->filled_bytes;
    writer->filled_bytes = 0;
    return CLI_OK;
}

static int writer_put(struct chunk_writer *writer, const void *data, size_t length)
{
    writer->chunk.bytes += length;
    for (size_t done = 0; done < length;) {
        size_t room = BUFFER_BYTES - writer->filled_bytes;
        size_t bytes = length - done < room ? length - done : room;
        memcpy(writer->buffer + writer->filled_bytes, (const uint8_t *)data + done, bytes);
        writer->filled_bytes += bytes;
        done += bytes;
        int exit_code = bytes == room ? writer_flush(writer) : CLI_OK;
        if (exit_code != CLI_OK)
            return exit_code;
    }
    return CLI_OK;
}

static int writer_open(struct chunk_writer *writer, uint64_t first_offset)
{
    char name[BACKUP_NAME_BYTES];
    struct cipher_head head;
    if (!writer->buffer)
        writer->buffer = backup_grow(NULL, BUFFER_BYTES);
    writer->chunk = (struct backup_chunk){.first_offset = first_offset,
                                          .backup_number = writer->chunk.backup_number};
    writer->written_bytes = writer->filled_bytes = 0;
    writer->descriptor =
        backup_create_file(writer->backup, chunk_name(writer->log, &writer->chunk, name));
    if (writer->descriptor < 0)
        return writer_fail(writer);
    if (writer->backup->secret_bytes == 0)
        return CLI_OK;
    writer->cipher = cipher_begin(writer->backup, name, &head);
    writer->written_bytes = sizeof(head);
    return backup_write(writer->descriptor, &head, sizeof(head)) ? CLI_OK : writer_fail(writer);
}

int chunk_write(struct chunk_writer *writer, const struct leat_record *record,
                const struct backup_traits *traits)
{
    struct record_head head = {record->time_ns,
                               (uint32_t)record->length | (traits->is_keyed ? LENGTH_KEYED : 0) |
                                   (traits->is_compressed ? LENGTH_COMPRESSED : 0) |
                                   (traits->part.record_count > 0 ? LENGTH_PART : 0)};
    int exit_code = writer->descriptor < 0 ? writer_open(writer, record->offset) : CLI_OK;
    if (exit_code != CLI_OK)
        return exit_code;
    writer->chunk.count += offsets_of(&head, record->data);
    exit_code = writer_put(writer, &head, sizeof(head));
    if (exit_code == CLI_OK && (head.length & LENGTH_PART))
        exit_code = writer_put(writer, &traits->part, sizeof(traits->part));
    return exit_code == CLI_OK ? writer_put(writer, record->data, record->length) : exit_code;
}

int chunk_finish(struct chunk_writer *writer)
{
    int exit_code = writer_flush(writer);
    if (exit_code != CLI_OK)
        return exit_code;
    if (writer->cipher) {
        uint8_t tag[CIPHER_TAG_BYTES];
        cipher_end(writer->cipher, tag);
        writer->cipher = NULL;
        if (!backup_write(writer->descriptor, tag, sizeof(tag)))
            return writer_fail(writer);
    }
    if (fsync(writer->descriptor) != 0)
        return writer_fail(writer);
    /* A backup must not push the node's files out of the page cache. */
    (void)posix_fadvise(writer->descriptor, 0, 0, POSIX_FADV_DONTNEED);
    close(writer->descriptor);
    writer->descriptor = -1;
    return CLI_OK;
}

void chunk_writer_end(struct chunk_writer *writer)
{
    char name[BACKUP_NAME_BYTES];
    if (writer->descriptor >= 0) {
        close(writer->descriptor);
        unlinkat(writer->backup->directory, chunk_name(writer->log, &writer->chunk, name), 0);
    }
    cipher_end(writer->cipher, NULL);
    free(writer->buffer);
}

/* ---- reading ---- */

static int reader_corrupt(const struct chunk_reader *reader, const char *name, const char *what)
{
    return cli_fail(CLI_DAMAGE, LEAT_ECORRUPT, "%s: log '%s': %s/%s %s",
                    reader->backup->common->name, reader->log->entry.name, reader->backup->path,
                    name, what);
}

static uint64_t head_bytes(const struct record_head *head)
{
    return sizeof(*head) + (head->length & LENGTH_PART ? sizeof(struct backup_part) : 0);
}

/* Passes the records that end at or below `offset`, as far as they fit the chunk. */
static void reader_skip(struct chunk_reader *reader, uint64_t offset)
{
    struct record_head head;
    while (reader->stored_offset < offset && reader->at + sizeof(head) <= reader->size) {
        memcpy(&head, reader->bytes + reader->at, sizeof(head));
        uint64_t data_at = reader->at + head_bytes(&head),
                 end = data_at + (head.length & LENGTH_BYTES);
        uint64_t count = end <= reader->size ? offsets_of(&head, reader->bytes + data_at) : 0;
        if (count == 0 || count > offset - reader->stored_offset)
            return;
        reader->at = end;
        reader->stored_offset += count;
    }
}

static uint64_t file_bytes(const struct backup *backup, const struct backup_chunk *chunk)
{
    return chunk->bytes + (backup->secret_bytes > 0 ? CIPHER_EXTRA_BYTES : 0);
}

int chunks_look(struct backup *backup, const struct backup_log *log)
{
    const struct chunk_reader reader = {.backup = backup, .log = log};
    for (size_t i = 0; i < log->chunk_count; i++) {
        char name[BACKUP_NAME_BYTES];
        struct stat status;
        chunk_name(log->entry.log, &log->chunks[i], name);
        if (fstatat(backup->directory, name, &status, 0) != 0)
            return errno == ENOENT ? reader_corrupt(&reader, name, "is missing")
                                   : backup_fail_file(backup, "read", name);
        if ((uint64_t)status.st_size != file_bytes(backup, &log->chunks[i]))
            return reader_corrupt(&reader, name, WRONG_SIZE);
    }
    return CLI_OK;
}

static int reader_fill(struct chunk_reader *reader, int descriptor, const char *name,
                       const struct backup_chunk *chunk)
{
    struct stat status;
    uint32_t crc = 0;
    bool is_encrypted = reader->backup->secret_bytes > 0;
    uint64_t size = file_bytes(reader->backup, chunk);
    if (fstat(descriptor, &status) != 0)
        return backup_fail_file(reader->backup, "read", name);
    if ((uint64_t)status.st_size != size)
        return reader_corrupt(reader, name, WRONG_SIZE);
    if (reader->capacity < size) {
        reader->bytes = backup_grow(reader->bytes, size);
        reader->capacity = size;
    }
    (void)posix_fadvise(descriptor, 0, 0, POSIX_FADV_SEQUENTIAL);
    for (reader->size = 0; reader->size < size;) {
        uint64_t left = size - reader->size;
        uint8_t *to = reader->bytes + reader->size;
        ssize_t bytes = read(descriptor, to, left < BUFFER_BYTES ? left : BUFFER_BYTES);
        if (bytes == 0)
            break;
        if (bytes < 0 && errno == EINTR)
            continue;
        if (bytes < 0)
            return backup_fail_file(reader->backup, "read", name);
        if (!is_encrypted)
            crc = leat_crc32c(crc, to, (size_t)bytes);
        reader->size += (uint64_t)bytes;
    }
    if (is_encrypted) {
        if (reader->size != size ||
            cipher_open(reader->backup, name, reader->bytes, size) != CIPHER_OPENED)
            return reader_corrupt(reader, name, "is corrupt: it fails authentication");
        reader->size = chunk->bytes;
        crc = leat_crc32c(0, reader->bytes, reader->size);
    }
    reader->at = reader->stored_offset = 0;
    reader_skip(reader, chunk->count);
    if (crc != chunk->crc || reader->at != chunk->bytes || reader->stored_offset != chunk->count)
        return reader_corrupt(reader, name, "is corrupt: its checksum is wrong");
    reader->at = 0;
    reader->stored_offset = chunk->first_offset;
    return CLI_OK;
}

static int reader_load(struct chunk_reader *reader, uint64_t offset)
{
    char name[BACKUP_NAME_BYTES];
    const struct backup_chunk *chunk;
    do
        chunk = &reader->log->chunks[reader->index++];
    while (chunk->first_offset + chunk->count <= offset);
    chunk_name(reader->log->entry.log, chunk, name);
    int descriptor = openat(reader->backup->directory, name, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0)
        return errno == ENOENT ? reader_corrupt(reader, name, "is missing")
                               : backup_fail_file(reader->backup, "open", name);
    int exit_code = reader_fill(reader, descriptor, name, chunk);
    close(descriptor);
    return exit_code;
}

static uint64_t offset_as_stored(const struct backup_log *log, uint64_t offset)
{
    size_t low = 0;
    size_t high = log->shift_count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (log->shifts[middle].restored_offset <= offset)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == 0)
        return offset;
    return log->shifts[low - 1].stored_offset + (offset - log->shifts[low - 1].restored_offset);
}

static bool reader_holds(const struct chunk_reader *reader, uint64_t offset)
{
    if (reader->at == reader->size)
        return false;
    const struct backup_chunk *chunk = &reader->log->chunks[reader->index - 1];
    return offset < chunk->first_offset + chunk->count;
}

static int by_offset(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

static void marker_read(struct chunk_reader *reader, struct leat_record *ret_record)
{
    const struct backup_markers *markers = &reader->log->markers;
    const struct leat_stamp *stamp = &markers->all[reader->offset - markers->first_offset];
    const struct leat_keyed_prefix prefix = {
        .value_at = (uint32_t)(sizeof(prefix) + stamp_bytes(stamp->flags)),
        .flags = (uint16_t)(stamp->flags << LEAT_KEYED_STAMP_SHIFT)};
    stamp_encode(stamp, mempcpy(reader->marker, &prefix, sizeof(prefix)));
    reader->traits = (struct backup_traits){.is_keyed = true};
    *ret_record = (struct leat_record){.data = reader->marker,
                                       .length = prefix.value_at,
                                       .offset = reader->offset++,
                                       .time_ns = markers->time_ns};
}

/* A service's output can end within a run (backup_services.c). Returns the run's new length. */
static size_t run_shorten(uint8_t *bytes, struct leat_run_reader *run, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++)
        (void)leat_run_next(run, run->head.encoding);
    run->head.last_index = (uint16_t)(count - 1);
    memcpy(bytes, &run->head, sizeof(run->head));
    return (size_t)(run->at - bytes);
}

int chunk_read(struct chunk_reader *reader, struct leat_record *ret_record)
{
    struct record_head head;
    if (reader->log->markers.count > 0 && reader->offset >= reader->log->markers.first_offset) {
        marker_read(reader, ret_record);
        return CLI_OK;
    }
    uint64_t offset = offset_as_stored(reader->log, reader->offset);
    int exit_code = reader_holds(reader, offset) ? CLI_OK : reader_load(reader, offset);
    if (exit_code != CLI_OK)
        return exit_code;
    reader_skip(reader, offset);
    reader->offset -= offset - reader->stored_offset;
    uint8_t *bytes = reader->bytes + reader->at;
    memcpy(&head, bytes, sizeof(head));
    reader->traits =
        (struct backup_traits){.is_keyed = (head.length & LENGTH_KEYED) != 0,
                               .is_compressed = (head.length & LENGTH_COMPRESSED) != 0};
    if (head.length & LENGTH_PART)
        memcpy(&reader->traits.part, bytes + sizeof(head), sizeof(reader->traits.part));
    if (reader->log->abort_count > 0 &&
        bsearch(&offset, reader->log->aborts, reader->log->abort_count, sizeof(offset), by_offset))
        stamp_abort(bytes + head_bytes(&head));
    *ret_record = (struct leat_record){.data = bytes + head_bytes(&head),
                                       .length = head.length & LENGTH_BYTES,
                                       .offset = reader->offset,
                                       .time_ns = head.time_ns};
    reader->at += head_bytes(&head) + ret_record->length;
    uint32_t count = offsets_of(&head, ret_record->data);
    reader->offset += count;
    reader->stored_offset += count;
    struct leat_run_reader run;
    uint64_t end_offset = reader->log->end_offset;
    if (ret_record->offset < end_offset && end_offset < reader->offset &&
        leat_run_open(&run, ret_record->data, ret_record->length) > 0)
        ret_record->length =
            run_shorten(bytes + head_bytes(&head), &run, end_offset - ret_record->offset);
    if (reader->log->last && reader->offset == reader->log->end_offset) {
        ret_record->data = reader->log->last;
        ret_record->length = reader->log->last_bytes;
    }
    return CLI_OK;
}

void chunk_reader_end(struct chunk_reader *reader)
{
    free(reader->bytes);
}
