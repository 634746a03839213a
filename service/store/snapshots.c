/* SPDX-License-Identifier: Apache-2.0
 *
 * Stores and fetches snapshots, and trims what they make dispensable. See store.h.
 * Tests: tests/apps/service/test_service_snapshots.py.
 */
#include <assert.h>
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
        command_read(reader, &record, &command);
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

static int download_into(struct store *store, const struct snapshot *snapshot, int file,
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
        command_read(reader, &record, &piece);
        if (piece.tag.kind == TAG_PIECE && piece.tag.session == snapshot->id &&
            piece.tag.number == bytes) {
            hash = XXH3_64bits_withSeed(record.data, record.length, hash);
            bytes += record.length;
            rc = image_write(file, piece.value);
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

int snapshot_download(struct store *store, const struct snapshot *snapshot,
                      struct store_pulse pulse)
{
    int file = image_create();
    if (file < 0)
        return file;
    int rc = download_into(store, snapshot, file, pulse);
    if (rc == LEAT_OK)
        return file;
    close(file);
    return rc;
}

/* The older of the two newest snapshots that a process has loaded (SV6), or NULL. */
static const struct snapshot *older_loaded(const struct control *control)
{
    unsigned loaded = 0;
    for (uint64_t i = control->snapshot_count; i-- > 0;) {
        if (control->snapshots[i].was_loaded && ++loaded == 2)
            return &control->snapshots[i];
    }
    return NULL;
}

void control_add_snapshot(struct control *draft, const struct snapshot *snapshot)
{
    assert(snapshot->progress.offset > control_newest(draft).progress.offset);
    if (draft->snapshot_count == CONTROL_SNAPSHOTS) {
        uint64_t victim = 0;
        while (control_needs_loads(draft) && victim < CONTROL_SNAPSHOTS &&
               draft->snapshots[victim].was_loaded)
            victim++;
        control_drop_snapshot(draft, victim % CONTROL_SNAPSHOTS);
    }
    draft->snapshots[draft->snapshot_count++] = *snapshot;
}

/* ---- trimming ---- */

static int position_of(struct store *store, enum store_log log, enum leat_from from, uint64_t value,
                       uint64_t *ret_position)
{
    struct leat_reader *reader;
    struct leat_record record;
    int rc = store_seek(store, log, from, value, &reader, &record);
    leat_reader_close(reader);
    if (rc == LEAT_OK)
        *ret_position = record.position;
    return rc;
}

static int trim_pieces(struct store *store)
{
    struct leat_log_info info;
    uint64_t position;
    int rc = position_of(store, STORE_SNAP, LEAT_FROM_OFFSET,
                         store->control.snapshots[0].piece_offset, &position);
    if (rc == LEAT_OK)
        rc = leat_log_info(store->client, store->logs[STORE_SNAP], &info);
    if (rc != LEAT_OK || position < info.begin_position + info.segment_bytes)
        return rc;
    return leat_trim(store->socket, info.log, position | LEAT_TRIM_OWN, NULL, 0);
}

static int raise_floor(struct store *store, struct control *draft, void *context)
{
    const struct snapshot *older = older_loaded(draft);
    const struct progress *floor = context;
    (void)store;
    if (draft->halt.kind != FAULT_NONE || !older || older->progress.offset < floor->offset)
        return LEAT_EAGAIN;
    draft->floor_offset = greater(draft->floor_offset, floor->offset);
    return LEAT_OK;
}

static int trim_commands(struct store *store, struct progress floor)
{
    const struct control *control = &store->control;
    struct leat_log_info info;
    uint64_t allowed, wanted = 0, now_ns = store->control_time_ns;
    int rc = position_of(store, STORE_IN, LEAT_FROM_OFFSET, floor.offset - 1, &allowed);
    if (rc == LEAT_OK)
        rc = leat_log_info(store->client, store->logs[STORE_IN], &info);
    if (rc == LEAT_OK && control->retention_ns != 0 && control->retention_ns < now_ns)
        rc = position_of(store, STORE_IN, LEAT_FROM_TIME,
                         lesser(now_ns - control->retention_ns, floor.time_ns), &wanted);
    if (rc != LEAT_OK)
        return rc;
    if (control->retention_bytes != 0 && control->retention_bytes < info.commit_durable)
        wanted = greater(wanted, info.commit_durable - control->retention_bytes);
    uint64_t position = lesser(allowed, wanted);
    if (position < info.begin_position + info.segment_bytes)
        return LEAT_OK;
    rc = control_change(store, raise_floor, &floor);
    return rc == LEAT_OK ? leat_trim(store->socket, info.log, position | LEAT_TRIM_OWN, NULL, 0)
                         : rc;
}

int store_trim(struct store *store)
{
    const struct control *control = &store->control;
    const struct snapshot *older = older_loaded(control);
    if (control->halt.kind != FAULT_NONE || control->snapshot_count == 0)
        return LEAT_OK;
    int rc = trim_pieces(store);
    if (older && (control->retention_bytes != 0 || control->retention_ns != 0))
        rc = trim_commands(store, older->progress);
    return rc;
}
