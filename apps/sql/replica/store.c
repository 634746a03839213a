/* SPDX-License-Identifier: Apache-2.0
 *
 * The page store. Each page has a chain of images, newest first. An image is in a frame of the
 * cache, in a slot of the file, or in both with equal contents. The cache evicts by the clock
 * algorithm.
 */
#include "replica/store.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NONE UINT32_MAX

struct image {
    struct image *older;
    uint64_t version;
    uint32_t page, frame, slot;
};

struct frame {
    uint8_t *bytes;
    struct image *image;
    struct store *store;
    uint32_t next_free;
    bool was_used;
};

static struct {
    struct frame *frames;
    uint32_t count, capacity, hand, first_free;
} cache;

static const uint8_t zeros[PAGE_BYTES];

void store_cache_init(uint64_t bytes)
{
    cache.capacity = (uint32_t)(bytes / PAGE_BYTES);
    cache.frames = memory_zeroed(cache.capacity * sizeof(struct frame));
    cache.count = cache.hand = 0;
    cache.first_free = NONE;
}

void store_cache_free(void)
{
    for (uint32_t i = 0; i < cache.count; i++)
        free(cache.frames[i].bytes);
    free(cache.frames);
    memset(&cache, 0, sizeof(cache));
}

static void release_slot(struct store *store, struct image *image)
{
    if (image->slot != NONE)
        buffer_add(&store->free_slots, &image->slot, sizeof(image->slot));
    image->slot = NONE;
}

static void release_frame(struct image *image)
{
    if (image->frame == NONE)
        return;
    assert(cache.frames[image->frame].image == image);
    cache.frames[image->frame].image = NULL;
    cache.frames[image->frame].next_free = cache.first_free;
    cache.first_free = image->frame;
    image->frame = NONE;
}

static void free_image(struct store *store, struct image *image)
{
    release_slot(store, image);
    release_frame(image);
    assert(store->image_count > 0);
    store->image_count--;
    free(image);
}

static void free_chain(struct store *store, struct image *image)
{
    for (struct image *older; image; image = older) {
        older = image->older;
        free_image(store, image);
    }
}

static bool open_file(struct store *store)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/pages-XXXXXX", store->directory);
    store->file = mkostemp(path, O_CLOEXEC);
    return store->file >= 0 && unlink(path) == 0;
}

static bool spill(struct frame *frame)
{
    struct store *store = frame->store;
    struct image *image = frame->image;
    if (store->file < 0 && !open_file(store))
        return false;
    if (store->free_slots.length) {
        store->free_slots.length -= sizeof(image->slot);
        memcpy(&image->slot, store->free_slots.bytes + store->free_slots.length,
               sizeof(image->slot));
    } else {
        image->slot = store->slot_count++;
    }
    assert(image->slot < store->slot_count);
    errno = ENOSPC; /* the cause of a short write */
    if (pwrite(store->file, frame->bytes, PAGE_BYTES, (off_t)image->slot * PAGE_BYTES) ==
        PAGE_BYTES)
        return true;
    release_slot(store, image);
    return false;
}

static bool evict(void)
{
    for (;;) {
        struct frame *frame = &cache.frames[cache.hand];
        cache.hand = (cache.hand + 1) % cache.capacity;
        if (frame->was_used) {
            frame->was_used = false;
            continue;
        }
        if (frame->image->slot == NONE && !spill(frame))
            return false;
        assert(frame->image->slot != NONE); /* the file has the only copy now */
        release_frame(frame->image);
        return true;
    }
}

static bool read_slot(const struct store *store, const struct image *image, uint8_t *bytes)
{
    assert(image->slot != NONE);
    errno = EIO; /* the cause of a short read */
    return pread(store->file, bytes, PAGE_BYTES, (off_t)image->slot * PAGE_BYTES) == PAGE_BYTES;
}

/* Gives the image a frame, and with `keep` fills the frame from its slot. */
static uint8_t *load(struct store *store, struct image *image, bool keep)
{
    if (image->frame == NONE) {
        if (cache.first_free == NONE && cache.count < cache.capacity) {
            cache.frames[cache.count].bytes = memory_resize(NULL, PAGE_BYTES);
            cache.frames[cache.count].next_free = NONE;
            cache.first_free = cache.count++;
        }
        if (cache.first_free == NONE && !evict())
            return NULL;
        struct frame *frame = &cache.frames[cache.first_free];
        assert(!frame->image);
        if (keep && !read_slot(store, image, frame->bytes))
            return NULL;
        image->frame = cache.first_free;
        cache.first_free = frame->next_free;
        frame->image = image;
        frame->store = store;
    }
    cache.frames[image->frame].was_used = true;
    return cache.frames[image->frame].bytes;
}

const uint8_t *store_read(struct store *store, uint32_t page, uint64_t version)
{
    struct image *image = page < store->page_capacity ? store->newest[page] : NULL;
    while (image && image->version > version)
        image = image->older;
    const uint8_t *bytes = image ? load(store, image, true) : zeros;
    static uint8_t uncached[PAGE_BYTES]; /* a full disk prevents eviction, but not reading */
    return !bytes && read_slot(store, image, uncached) ? uncached : bytes;
}

static void add_image(struct layer *layer, struct image *image)
{
    if (layer->image_count == layer->image_capacity) {
        layer->image_capacity = layer->image_capacity * 2 + 8;
        layer->images = memory_resize(layer->images, layer->image_capacity * sizeof(void *));
    }
    assert(!image->older || image->older->version < layer->version); /* newest first */
    image->version = layer->version;
    layer->images[layer->image_count++] = image;
}

static uint8_t *write_new(struct store *store, uint32_t page, bool keep)
{
    uint8_t before[PAGE_BYTES];
    if (keep) {
        const uint8_t *from = store_read(store, page, store->top->version);
        if (!from)
            return NULL;
        memcpy(before, from, PAGE_BYTES);
    }
    struct image *image = memory_resize(NULL, sizeof(*image));
    *image =
        (struct image){.older = store->newest[page], .page = page, .frame = NONE, .slot = NONE};
    uint8_t *bytes = load(store, image, false);
    if (!bytes) {
        free(image);
        return NULL;
    }
    if (keep)
        memcpy(bytes, before, PAGE_BYTES);
    store->newest[page] = image;
    store->image_count++;
    add_image(store->top, image);
    return bytes;
}

uint8_t *store_write(struct store *store, uint32_t page, bool keep)
{
    if (page >= store->page_capacity) {
        uint32_t capacity = page + page / 4 + 64;
        store->newest = memory_resize(store->newest, capacity * sizeof(void *));
        memset(store->newest + store->page_capacity, 0,
               (capacity - store->page_capacity) * sizeof(void *));
        store->page_capacity = capacity;
    }
    if (page >= store->top->page_count)
        store->top->page_count = page + 1;
    struct image *image = store->newest[page];
    if (!image || image->version != store->top->version)
        return write_new(store, page, keep);
    uint8_t *bytes = load(store, image, keep);
    if (bytes)
        release_slot(store, image);
    return bytes;
}

static int compare_slots(const void *left, const void *right)
{
    uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
    return (a > b) - (a < b);
}

/* Gives the space of the free slots from `first` on to other stores, if the file system can. */
static void return_space(struct store *store, size_t first)
{
    uint32_t *slots = (uint32_t *)store->free_slots.bytes;
    size_t count = store->free_slots.length / sizeof(*slots);
    if (first == count)
        return;
    qsort(slots + first, count - first, sizeof(*slots), compare_slots);
    for (size_t end = first + 1; end <= count; end++) {
        if (end < count && slots[end] == slots[end - 1] + 1)
            continue;
        if (fallocate(store->file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                      (off_t)slots[first] * PAGE_BYTES, (off_t)(end - first) * PAGE_BYTES))
            return;
        first = end;
    }
}

void store_truncate(struct store *store, uint32_t page_count)
{
    struct layer *top = store->top;
    uint32_t kept = 0;
    size_t free_count = store->free_slots.length / sizeof(uint32_t);
    for (uint32_t i = 0; i < top->image_count; i++) {
        struct image *image = top->images[i];
        assert(store->newest[image->page] == image && image->version == top->version);
        if (image->page < page_count) {
            top->images[kept++] = image;
        } else {
            store->newest[image->page] = image->older;
            free_image(store, image);
        }
    }
    top->image_count = kept;
    top->page_count = page_count;
    return_space(store, free_count);
}

struct layer *store_push(struct store *store)
{
    struct layer *layer = memory_zeroed(sizeof(*layer));
    layer->version = ++store->versions;
    layer->below = store->top;
    if (store->top) {
        layer->page_count = store->top->page_count;
        store->top->above = layer;
    }
    store->top = layer;
    return layer;
}

static void free_layer(struct layer *layer)
{
    free(layer->images);
    free(layer);
}

void store_pop(struct store *store)
{
    struct layer *top = store->top;
    assert(top != store->bottom && !top->above);
    store_truncate(store, 0);
    store->top = top->below;
    store->top->above = NULL;
    free_layer(top);
}

void store_merge(struct store *store)
{
    struct layer *top = store->top, *below = top->below;
    assert(below && below->version < top->version);
    for (uint32_t i = 0; i < top->image_count; i++) {
        struct image *image = top->images[i], *older = image->older;
        if (!older || older->version != below->version) {
            add_image(below, image);
            continue;
        }
        release_slot(store, older);
        release_frame(older);
        older->slot = image->slot;
        older->frame = image->frame;
        if (older->frame != NONE)
            cache.frames[older->frame].image = older;
        image->slot = image->frame = NONE;
        store->newest[image->page] = older;
        free_image(store, image);
    }
    below->page_count = top->page_count;
    top->image_count = 0;
    store_pop(store);
}

void store_collect(struct store *store, uint64_t version)
{
    while (store->bottom->above && store->bottom->above->version <= version) {
        struct layer *layer = store->bottom->above;
        for (uint32_t i = 0; i < layer->image_count; i++) {
            assert(layer->images[i]->version == layer->version);
            free_chain(store, layer->images[i]->older);
            layer->images[i]->older = NULL;
        }
        free_layer(store->bottom);
        layer->below = NULL;
        store->bottom = layer;
    }
}

uint32_t layer_page(const struct layer *layer, uint32_t index)
{
    return layer->images[index]->page;
}

void store_init(struct store *store, const char *directory)
{
    *store = (struct store){.directory = directory, .file = -1};
    store->bottom = store_push(store);
}

void store_free(struct store *store)
{
    for (uint32_t page = 0; page < store->page_capacity; page++)
        free_chain(store, store->newest[page]);
    assert(store->image_count == 0);
    for (struct layer *layer = store->bottom, *above; layer; layer = above) {
        above = layer->above;
        free_layer(layer);
    }
    if (store->file >= 0)
        close(store->file);
    free(store->newest);
    gateway_buffer_release(&store->free_slots);
}
