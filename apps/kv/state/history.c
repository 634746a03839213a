/* SPDX-License-Identifier: Apache-2.0
 *
 * The newest changes of keys, for LEAT.WATCH. Keys and values lie in a ring of bytes and never
 * wrap. A ring of rows indexes them. The oldest event is dropped when either ring is full.
 * Consecutive appends to a key share the bytes of its value.
 */
#include <stdlib.h>
#include <string.h>

#include "state/store.h"

#define BYTES_PER_ROW 128u

struct row {
    uint64_t revision;
    uint64_t position; /* counts bytes since the start */
    uint32_t value_bytes;
    uint16_t key_bytes;
    uint8_t change, db;
};
_Static_assert(sizeof(struct row) == 24, "it adds to the memory of the history");

static uint8_t *ring;
static struct row *rows;
static uint64_t ring_bytes, row_count; /* powers of two */
static uint64_t first, next, end_position, floor_revision;
static uint64_t skip_before, skip_after;

bool history_open(size_t bytes)
{
    for (ring_bytes = BYTES_PER_ROW; 2 * ring_bytes <= bytes;)
        ring_bytes *= 2;
    row_count = ring_bytes / BYTES_PER_ROW;
    ring = malloc(ring_bytes);
    rows = calloc(row_count, sizeof(*rows));
    history_reset(0);
    return ring && rows;
}

void history_close(void)
{
    free(ring);
    free(rows);
}

void history_reset(uint64_t revision)
{
    first = next;
    floor_revision = revision;
    history_skip(0, 0);
}

void history_skip(uint64_t before, uint64_t after)
{
    skip_before = before;
    skip_after = after;
}

bool history_has_skipped(uint64_t revision)
{
    return revision > skip_before && revision < skip_after;
}

uint64_t history_floor(void)
{
    return floor_revision;
}

static struct row *row_at(uint64_t number)
{
    return &rows[number & (row_count - 1)];
}

/* The bytes at the ring's end that an appended entry begins with, if the rest fits behind them. */
static uint64_t shared_bytes(const struct entry *entry, uint64_t bytes)
{
    if (first == next)
        return 0;
    const struct row *last = row_at(next - 1);
    uint64_t at = last->position & (ring_bytes - 1);
    uint64_t last_bytes = (uint64_t)last->key_bytes + last->value_bytes;
    bool continues = last->change == CHANGE_SET && last->position + last_bytes == end_position &&
                     at + bytes <= ring_bytes && last->db == entry_db(entry) &&
                     last->key_bytes == entry->key_bytes &&
                     memcmp(ring + at, entry->bytes, entry->key_bytes) == 0;
    return continues ? last_bytes : 0;
}

void history_add(enum change change, const struct entry *entry, uint64_t revision)
{
    bool is_append = change == CHANGE_APPENDED;
    change = is_append ? CHANGE_SET : change;
    uint32_t value_bytes = change == CHANGE_SET ? entry->value_bytes : 0;
    uint64_t bytes = (uint64_t)entry->key_bytes + value_bytes;
    if (bytes > ring_bytes) {
        history_reset(revision);
        return;
    }
    uint64_t room = ring_bytes - (end_position & (ring_bytes - 1));
    uint64_t shared = is_append ? shared_bytes(entry, bytes) : 0;
    uint64_t position =
        shared > 0 ? end_position - shared : end_position + (bytes > room ? room : 0);
    end_position = position + bytes;
    while (first < next &&
           (next - first == row_count || row_at(first)->position + ring_bytes < end_position))
        floor_revision = row_at(first++)->revision;
    *row_at(next++) = (struct row){revision,         position,        value_bytes,
                                   entry->key_bytes, (uint8_t)change, entry_db(entry)};
    memcpy(ring + (position & (ring_bytes - 1)) + shared, entry->bytes + shared, bytes - shared);
}

void history_undo(uint64_t revision)
{
    next = history_seek(revision);
    if (floor_revision > revision)
        floor_revision = revision;
}

uint64_t history_seek(uint64_t revision)
{
    uint64_t low = first, high = next;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (row_at(middle)->revision <= revision)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool history_get(uint64_t number, struct event *ret_event)
{
    if (number >= next)
        return false;
    const struct row *row = row_at(number);
    const uint8_t *key = ring + (row->position & (ring_bytes - 1));
    *ret_event = (struct event){row->revision,
                                row->change,
                                (uint32_t)row->db << ENTRY_DB_SHIFT,
                                {key, row->key_bytes},
                                {key + row->key_bytes, row->value_bytes}};
    return true;
}
