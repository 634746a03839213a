/* SPDX-License-Identifier: Apache-2.0
 *
 * Stores and fetches snapshots. See store.h.
 * Tests: tests/apps/service/test_service_snapshots.py.
 */
#include <unistd.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "machine/machine.h"
#include "store/store.h"
#include "store/system.h"

static int pulse_beat(struct store_pulse pulse)
{
    return pulse.beat ? pulse.beat(pulse.context) : LEAT_OK;
}

/* The last command's log time is unique to its history, so the earlier ones need not be read. */
int store_has_history(struct store *store, const struct progress *progress)
{
    struct leat_reader *reader;
    struct leat_record record;
    struct command command;
    uint64_t end;
    int rc = store_end(store, STORE_IN, &end);
    if (rc != LEAT_OK || end < progress->offset)
        return rc;
    if (end == 0)
        return 1;
    rc = store_seek(store, STORE_IN, LEAT_FROM_OFFSET, progress->offset - (progress->offset > 0),
                    &reader, &record);
    if (rc == LEAT_OK) {
        command_read(reader, &record, progress->format, &command);
        rc = progress->offset == 0 ||
             command_hash(&command, progress->previous_hash) == progress->hash;
    }
    leat_reader_close(reader);
    return rc;
}

/* A piece whose outcome is unknown is sent again. The download ignores copies. */
static int upload_piece(struct store *store, struct snapshot *snapshot, struct span piece)
{
    const struct tag tag = {.kind = TAG_PIECE, .session = snapshot->id, .number = snapshot->bytes};
    int rc = store_append(store, STORE_SNAP, STORE_ANYWHERE, (struct span){&tag, sizeof(tag)},
                          piece, NULL);
    if (rc == LEAT_OK) {
        snapshot->hash = XXH3_64bits_withSeed(piece.data, piece.length, snapshot->hash);
        snapshot->bytes += piece.length;
    }
    return rc;
}

int snapshot_upload(struct store *store, int file, struct snapshot *snapshot,
                    struct store_pulse pulse)
{
    const unsigned attempts_max = 15;
    uint64_t bytes = (uint64_t)lseek(file, 0, SEEK_END);
    uint8_t *piece = malloc(STORE_PIECE_BYTES);
    *snapshot = (struct snapshot){.progress = snapshot->progress, .id = system_random_id()};
    int rc = piece ? store_end(store, STORE_SNAP, &snapshot->piece_offset) : LEAT_ENOMEM;
    for (unsigned attempts = 0; rc == LEAT_OK && snapshot->bytes < bytes;) {
        size_t length = lesser(bytes - snapshot->bytes, STORE_PIECE_BYTES);
        if ((rc = image_read(file, snapshot->bytes, piece, length)) != LEAT_OK)
            break;
        rc = upload_piece(store, snapshot, (struct span){piece, length});
        attempts = rc == LEAT_OK ? 0 : attempts + 1;
        if (attempts < attempts_max)
            rc = pulse_beat(pulse);
    }
    free(piece);
    return rc;
}

int snapshot_download(struct store *store, const struct snapshot *snapshot, int file,
                      struct store_pulse pulse)
{
    struct leat_reader *reader;
    struct leat_record record;
    struct command piece;
    uint64_t end, bytes = 0, hash = 0;
    int rc = store_end(store, STORE_SNAP, &end);
    if (rc != LEAT_OK || end <= snapshot->piece_offset)
        return rc != LEAT_OK ? rc : LEAT_ECORRUPT;
    rc = store_seek(store, STORE_SNAP, LEAT_FROM_OFFSET, snapshot->piece_offset, &reader, &record);
    while (rc == LEAT_OK) {
        command_read(reader, &record, 1, &piece);
        if (piece.tag.kind == TAG_PIECE && piece.tag.session == snapshot->id &&
            piece.tag.number == bytes) {
            hash = XXH3_64bits_withSeed(record.data, record.length, hash);
            bytes += record.length;
            rc = file >= 0 ? image_write(file, piece.value) : LEAT_OK;
        }
        if (rc != LEAT_OK || bytes >= snapshot->bytes || record.offset + 1 >= end)
            break;
        if ((rc = pulse_beat(pulse)) == LEAT_OK)
            rc = leat_reader_wait(reader, store->timeout_ns, &record);
    }
    leat_reader_close(reader);
    return rc == LEAT_OK && (bytes != snapshot->bytes || hash != snapshot->hash) ? LEAT_ECORRUPT
                                                                                 : rc;
}

static int download_into(struct store *store, const struct snapshot *snapshot, int file,
                         struct store_pulse pulse)
{
    int rc = file < 0 ? file : snapshot_download(store, snapshot, file, pulse);
    if (rc != LEAT_OK && file >= 0)
        close(file);
    return rc == LEAT_OK ? file : rc;
}

int snapshot_fetch(struct store *store, const struct snapshot *snapshot, struct store_pulse pulse,
                   struct store_pulse before_memory)
{
    int file = download_into(store, snapshot, system_disk_file(snapshot->bytes), pulse);
    if (file != LEAT_ENOSPACE)
        return file;
    int rc = pulse_beat(before_memory);
    return rc == LEAT_OK ? download_into(store, snapshot, system_memory_file(), pulse) : rc;
}
