/* SPDX-License-Identifier: Apache-2.0 */
#include "store.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

double clock_seconds(void)
{
    struct timespec now;
    timespec_get(&now, TIME_UTC);
    return (double)now.tv_sec + (double)now.tv_nsec * 1e-9;
}

static void *grow(void *memory, size_t bytes)
{
    void *grown = realloc(memory, bytes);
    if (!grown) {
        fprintf(stderr, "leat-explorer: out of memory; give tighter --bounds\n");
        exit(2);
    }
    return grown;
}

static uint64_t hash_word(uint64_t hash, uint64_t word)
{
    hash = (hash ^ word) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 29;
}

/* Four words side by side: a multiplication waits for the one before it. */
uint64_t state_hash(const void *state, size_t bytes)
{
    const uint8_t *from = (const uint8_t *)state;
    uint64_t lanes[4] = {UINT64_C(0x243f6a8885a308d3), UINT64_C(0x13198a2e03707344),
                         UINT64_C(0xa4093822299f31d0), UINT64_C(0x082efa98ec4e6c89)};
    size_t at = 0;
    for (; at + sizeof lanes <= bytes; at += sizeof lanes) {
        uint64_t words[4];
        memcpy(words, from + at, sizeof words);
        for (unsigned lane = 0; lane < 4; lane++)
            lanes[lane] = hash_word(lanes[lane], words[lane]);
    }
    uint64_t rest[4] = {0};
    memcpy(rest, from + at, bytes - at);
    uint64_t hash = 0;
    for (unsigned lane = 0; lane < 4; lane++)
        hash = hash_word(hash, hash_word(lanes[lane], rest[lane]));
    hash *= UINT64_C(0xd6e8feb86659fd93);
    hash ^= hash >> 32;
    return hash ? hash : 1;
}

static void visited_rehash(struct visited *visited)
{
    uint64_t old_mask = visited->mask, *old = visited->slots;
    visited->mask = old_mask * 2 + 1;
    visited->slots = calloc(visited->mask + 1, sizeof *visited->slots);
    if (!visited->slots)
        visited->slots = grow(NULL, SIZE_MAX / 2);
    for (uint64_t slot = 0; old && slot <= old_mask; slot++) {
        uint64_t at = old[slot] & visited->mask;
        if (old[slot] == 0)
            continue;
        while (visited->slots[at] != 0)
            at = (at + 1) & visited->mask;
        visited->slots[at] = old[slot];
    }
    free(old);
}

static bool visited_add(struct visited *visited, uint64_t hash, struct origin origin)
{
    uint64_t at = hash & visited->mask;
    while (visited->slots[at] != 0) {
        if (visited->slots[at] == hash)
            return false;
        at = (at + 1) & visited->mask;
    }
    visited->slots[at] = hash;
    if (visited->count == visited->capacity) {
        visited->capacity = visited->capacity ? visited->capacity * 2 : 1u << 16;
        visited->origins = grow(visited->origins, visited->capacity * sizeof origin);
    }
    visited->origins[visited->count++] = origin;
    if (visited->count * 2 > visited->mask)
        visited_rehash(visited);
    return true;
}

static void frontier_push(struct frontier *frontier, const void *state, size_t bytes, uint32_t id)
{
    if (frontier->count == frontier->capacity) {
        frontier->capacity = frontier->capacity ? frontier->capacity * 2 : 1u << 12;
        frontier->bytes = grow(frontier->bytes, frontier->capacity * bytes);
        frontier->ids = grow(frontier->ids, frontier->capacity * sizeof *frontier->ids);
    }
    memcpy(frontier->bytes + frontier->count * bytes, state, bytes);
    frontier->ids[frontier->count++] = id;
}

void store_init(struct store *store, const void *start, size_t state_bytes, uint64_t hash)
{
    *store = (struct store){.state_bytes = state_bytes, .visited.mask = (1u << 16) - 1};
    visited_rehash(&store->visited);
    visited_add(&store->visited, hash, (struct origin){0});
    frontier_push(&store->now, start, state_bytes, 0);
}

void store_add(struct store *store, const void *state, uint64_t hash, struct origin origin)
{
    if (visited_add(&store->visited, hash, origin))
        frontier_push(&store->next, state, store->state_bytes, (uint32_t)store->visited.count - 1);
}

bool store_take(struct store *store, void *ret_state, uint32_t *ret_id)
{
    if (store->taken == store->now.count) {
        struct frontier spent = store->now;
        store->now = store->next;
        store->next = spent;
        store->next.count = store->taken = 0;
        store->depth++;
    }
    if (store->now.count == 0)
        return false;
    memcpy(ret_state, store->now.bytes + store->taken * store->state_bytes, store->state_bytes);
    *ret_id = store->now.ids[store->taken++];
    return true;
}

unsigned store_schedule(const struct store *store, uint32_t id, struct event *ret, unsigned room)
{
    if (store->depth >= room)
        abort();
    for (unsigned at = store->depth; at > 0; id = store->visited.origins[id].parent)
        ret[--at] = store->visited.origins[id].event;
    return store->depth;
}

size_t store_free(struct store *store)
{
    free(store->visited.slots);
    free(store->visited.origins);
    free(store->now.bytes);
    free(store->now.ids);
    free(store->next.bytes);
    free(store->next.ids);
    return store->visited.count;
}
