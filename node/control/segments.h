/* SPDX-License-Identifier: Apache-2.0
 *
 * The segment cache: segments that this node has no file of, in memfds for its readers. The
 * workers fetch them from replicas, and keepers supply them from the object store.
 *
 *   WANTED -> PREPARING -> FETCHING -> CHECKING -> READY
 *          -> SUPPLYING ------------->          -> WANTED again, or LOST
 *
 * segments_table.c keeps the entries within memory.segment_cache, and segments.c fills them. Long
 * work is done in slices. Control thread. Tests: tests/system/storage/test_caches.py, tests/sim/.
 */
#ifndef LEAT_NODE_SEGMENTS_H
#define LEAT_NODE_SEGMENTS_H

#include "base/layout/segment_check.h"
#include "commands.h"

#define SEGMENTS_MAX     LEAT_TABLE_SIZE(256u, 3u)
#define SEGMENTS_FETCHES 2u
#define SEGMENTS_HOLD_NS 5000000u /* of a reply; a client's other requests wait behind it */

struct control_connection;
struct node_control;

enum cached_state {
    CACHED_FREE,
    CACHED_WANTED,
    CACHED_PREPARING,
    CACHED_FETCHING,
    CACHED_SUPPLYING,
    CACHED_CHECKING,
    CACHED_READY,
    CACHED_LOST
};

struct cached_segment {
    enum cached_state state;
    uint32_t log_id;
    struct leat_uuid copy;
    struct leat_segment_check check; /* its range, and its mapping if it has memory */
    bool is_head;                    /* only its BASE frame is verified and used */
    bool is_ahead;                   /* no reader has asked for it yet */
    bool is_given, is_untracked;     /* to a reader; to one without a lock on it */
    bool is_on_replicas, is_from_store;
    bool replicas_lack_it; /* each has said so in the last fetch, or has a damaged copy */
    uint8_t source;
    uint32_t failures, corruptions;
    uint64_t history; /* under which it is stored; 0: it is not */
    uint64_t bad;     /* as in struct node_fetch */
    uint64_t prepared_bytes;
    uint64_t began_ns, used_ns, retry_ns;
    int descriptor; /* if it has memory */
};

struct segment_cache {
    uint32_t high; /* the entries from here on are free */
    uint64_t bytes, bytes_max;
    uint64_t fetched_count, supplied_count, rejected_count, lost_count;
    uint64_t wait_ns; /* until segments_tick() has work again */
    uint64_t warned_ns;
    struct segment_fetch {
        struct cached_segment *entry; /* NULL: free */
        struct node_command command;
    } fetches[SEGMENTS_FETCHES];
    struct cached_segment entries[SEGMENTS_MAX];
};

static inline uint64_t cached_bytes(const struct cached_segment *entry)
{
    return entry->check.end_pos - entry->check.base_pos;
}

/* ---- segments_table.c ---- */

/* Copies `wanted` into the table. NULL: there is no place now. */
struct cached_segment *cached_add(struct segment_cache *cache, const struct cached_segment *wanted);
/* False: there is no memory now. */
bool cached_allocate(struct segment_cache *cache, struct cached_segment *entry, uint64_t now_ns);
void cached_deallocate(struct segment_cache *cache, struct cached_segment *entry);
void cached_drop(struct segment_cache *cache, struct cached_segment *entry);
bool cached_has_expired(const struct cached_segment *entry, uint64_t now_ns);
/* A descriptor for a reader, or -1. */
int cached_give(struct cached_segment *entry);

/* ---- segments.c ---- */

/* Completes a SEGMENT command that has a `remote`. False: its reply waits for the segment. */
bool segments_answer(struct node_control *control, struct control_connection *connection);
/* A keeper has ended its order, if it had one. */
void segments_supplied(struct node_control *control, struct control_connection *connection,
                       int result);
/* The next order for a keeper. Returns the descriptor to write to, or -1. */
int segments_order(struct node_control *control, struct control_connection *connection,
                   struct leat_tier_order *ret_order);
void segments_tick(struct node_control *control);
/* A JSON object for the status. */
void segments_describe(const struct node_control *control, char *text, size_t text_bytes);

#endif
