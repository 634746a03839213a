/* SPDX-License-Identifier: Apache-2.0
 *
 * The pages of one database, in several versions. Changes form a stack of layers, and a reader at
 * version v sees the newest image of each page from the layers up to v. All stores share one cache.
 * Images that do not fit it go to an unlinked file, so nothing here outlives the process.
 */
#ifndef SQL_STORE_H
#define SQL_STORE_H

#include "common/buffer.h"

#define PAGE_BYTES 4096u
#define PAGES_MAX  (1u << 24) /* 64 GiB */

struct image;

struct layer {
    struct layer *above, *below;
    uint64_t version;    /* never reused */
    uint32_t page_count; /* the size of the database */
    uint32_t image_count, image_capacity;
    struct image **images;
};

struct store {
    struct image **newest; /* by page number, from 0 */
    uint32_t page_capacity;
    struct layer *bottom, *top; /* never NULL */
    uint64_t versions;
    uint64_t image_count;
    const char *directory;
    int file;
    uint32_t slot_count;
    struct gateway_buffer free_slots;
};

void store_cache_init(uint64_t bytes);
void store_cache_free(void);

void store_init(struct store *store, const char *directory);
void store_free(struct store *store);

/* The result is valid until the next call on any store. A page that was never written is zeros.
 * NULL: the file failed, and errno is set. */
const uint8_t *store_read(struct store *store, uint32_t page, uint64_t version);
/* The top layer's image of the page, to be modified. Without `keep`, its contents are undefined. */
uint8_t *store_write(struct store *store, uint32_t page, bool keep);
/* Removes the top layer's pages from `page_count` on. */
void store_truncate(struct store *store, uint32_t page_count);

struct layer *store_push(struct store *store);
void store_pop(struct store *store);
/* Moves the top layer's changes into the layer below, which nobody may be reading. */
void store_merge(struct store *store);
/* Frees what no reader at `version` or later needs. */
void store_collect(struct store *store, uint64_t version);

uint32_t layer_page(const struct layer *layer, uint32_t index);

#endif
