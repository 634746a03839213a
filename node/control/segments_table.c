/* SPDX-License-Identifier: Apache-2.0
 *
 * See segments.h. An entry that is dropped is truncated, so no reader keeps its memory. Such a
 * reader asks again. A reader's descriptor holds a shared lock, which shows that it is in use.
 */
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "open_files.h"
#include "segments.h"

#define AWAITED_NS 1000000000u /* for the reader that asked to take it */
#define READ_NS    20000000u   /* for that reader to fill its buffer */
#define UNUSED_NS  10000000000u
#define KEPT_NS    60000000000u

static bool cached_is_open(const struct cached_segment *entry)
{
    if (!entry->is_given)
        return false;
    if (entry->is_untracked || flock(entry->descriptor, LOCK_EX | LOCK_NB) != 0)
        return true;
    (void)flock(entry->descriptor, LOCK_UN);
    return false;
}

int cached_give(struct cached_segment *entry)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", entry->descriptor);
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    LEAT_ASSERT(entry->state == CACHED_READY);
    entry->is_given = true;
    entry->is_untracked |= descriptor >= 0 && flock(descriptor, LOCK_SH | LOCK_NB) != 0;
    return descriptor;
}

void cached_deallocate(struct segment_cache *cache, struct cached_segment *entry)
{
    if (!entry->check.bytes)
        return;
    LEAT_ASSERT(cache->bytes >= cached_bytes(entry));
    munmap((void *)entry->check.bytes, cached_bytes(entry));
    (void)!ftruncate(entry->descriptor, 0);
    close(entry->descriptor);
    cache->bytes -= cached_bytes(entry);
    entry->check.bytes = NULL;
    entry->prepared_bytes = 0;
}

void cached_drop(struct segment_cache *cache, struct cached_segment *entry)
{
    LEAT_ASSERT(entry->state != CACHED_FETCHING && entry->state != CACHED_SUPPLYING);
    cached_deallocate(cache, entry);
    entry->state = CACHED_FREE;
}

bool cached_has_expired(const struct cached_segment *entry, uint64_t now_ns)
{
    if (entry->state == CACHED_LOST)
        return now_ns >= entry->retry_ns;
    return now_ns - entry->used_ns > (entry->state == CACHED_READY ? KEPT_NS : UNUSED_NS);
}

/* The least recently used entry that nobody reads. Failing that, the one opened last: readers that
 * take turns would otherwise all evict each other. */
static struct cached_segment *victim_for(struct segment_cache *cache,
                                         const struct cached_segment *wanted, uint64_t now_ns)
{
    struct cached_segment *unused = NULL, *opened = NULL;
    for (uint32_t i = 0; i < cache->high; i++) {
        struct cached_segment *entry = &cache->entries[i];
        uint64_t age_ns = now_ns - entry->used_ns;
        if (entry->state != CACHED_READY ||
            (!entry->is_given && (wanted->is_ahead || (!entry->is_ahead && age_ns < AWAITED_NS))) ||
            (unused && entry->used_ns >= unused->used_ns))
            continue;
        if (!cached_is_open(entry) || (age_ns > UNUSED_NS && !wanted->is_ahead))
            unused = entry;
        else if (age_ns >= READ_NS && !wanted->is_ahead &&
                 (!opened || entry->used_ns > opened->used_ns))
            opened = entry;
    }
    return unused ? unused : opened;
}

/* Readers that wait for a store that is down must not keep the others out. */
static struct cached_segment *longest_waiting(struct segment_cache *cache, uint64_t now_ns)
{
    for (uint32_t i = 0; i < cache->high; i++) {
        struct cached_segment *entry = &cache->entries[i];
        if (entry->state == CACHED_WANTED &&
            (entry->is_ahead || now_ns - entry->began_ns > AWAITED_NS))
            return entry;
    }
    return NULL;
}

struct cached_segment *cached_add(struct segment_cache *cache, const struct cached_segment *wanted)
{
    struct cached_segment *place = NULL;
    for (uint32_t i = 0; i < cache->high && !place; i++)
        place = cache->entries[i].state == CACHED_FREE ? &cache->entries[i] : NULL;
    if (!place && cache->high < SEGMENTS_MAX && cache->high < open_files_cached_segments())
        place = &cache->entries[cache->high++];
    if (!place)
        place = victim_for(cache, wanted, wanted->used_ns);
    if (!place && !wanted->is_ahead)
        place = longest_waiting(cache, wanted->used_ns);
    if (!place)
        return NULL;
    cached_drop(cache, place);
    *place = *wanted;
    return place;
}

/* A scan writes over the segments that it has left, because fresh pages cost more than the copy. */
static bool cached_recycle(struct segment_cache *cache, struct cached_segment *entry)
{
    for (uint32_t i = 0; i < cache->high && entry->is_ahead; i++) {
        struct cached_segment *left = &cache->entries[i];
        if (left->state != CACHED_READY || !left->is_given || left->log_id != entry->log_id ||
            cached_bytes(left) != cached_bytes(entry) || cached_is_open(left))
            continue;
        entry->descriptor = left->descriptor;
        entry->check.bytes = left->check.bytes;
        entry->prepared_bytes = left->prepared_bytes;
        *left = (struct cached_segment){.state = CACHED_FREE};
        return true;
    }
    return false;
}

bool cached_allocate(struct segment_cache *cache, struct cached_segment *entry, uint64_t now_ns)
{
    LEAT_ASSERT(entry->state == CACHED_WANTED && !entry->check.bytes);
    if (cached_recycle(cache, entry))
        return true;
    while (cache->bytes > 0 && cache->bytes + cached_bytes(entry) > cache->bytes_max) {
        struct cached_segment *victim = victim_for(cache, entry, now_ns);
        if (!victim)
            return false;
        cached_drop(cache, victim);
    }
    int descriptor = memfd_create("leat-segment", MFD_CLOEXEC);
    if (descriptor < 0)
        return false;
    void *map =
        fchmod(descriptor, 0400) == 0 &&
                ftruncate(descriptor, (off_t)entry->check.shape.segment_bytes) == 0
            ? mmap(NULL, cached_bytes(entry), PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0)
            : MAP_FAILED;
    if (map == MAP_FAILED) {
        close(descriptor);
        return false;
    }
    entry->descriptor = descriptor;
    entry->check.bytes = map;
    cache->bytes += cached_bytes(entry);
    return true;
}
