/* SPDX-License-Identifier: Apache-2.0
 *
 * What a client reads from a mapped arena's header. The node writes those words with release.
 */
#ifndef LEAT_CLIENT_ARENA_HEADER_H
#define LEAT_CLIENT_ARENA_HEADER_H

#include "base/local/arena.h"
#include "leat/leat.h"

static inline uint64_t client_load(const uint64_t *word)
{
    return __atomic_load_n(word, __ATOMIC_ACQUIRE);
}

static inline bool client_arena_is_deleted(const struct leat_arena_header *arena)
{
    return __atomic_load_n(&arena->flags, __ATOMIC_ACQUIRE) & LEAT_ARENA_DELETED;
}

static inline bool client_arena_is_replaced(const struct leat_arena_header *arena)
{
    return __atomic_load_n(&arena->flags, __ATOMIC_ACQUIRE) & LEAT_ARENA_REPLACED;
}

/* Not only this node's copy is gone. */
static inline bool client_log_is_deleted(const struct leat_arena_header *arena)
{
    return client_arena_is_deleted(arena) && !client_arena_is_replaced(arena);
}

/* Changes when a commit position, the leadership or the count of rollbacks does. */
static inline uint64_t client_arena_version(const struct leat_arena_header *arena)
{
    return client_load(&arena->commit_d.value) + client_load(&arena->commit_r.value) +
           client_load(&arena->leadership.counter) + client_load(&arena->epoch.value);
}

/* The error with which the arena's records are refused, or LEAT_OK. */
static inline int client_arena_refusal(const struct leat_arena_header *arena)
{
    uint32_t flags = __atomic_load_n(&arena->flags, __ATOMIC_ACQUIRE);
    if ((flags & (LEAT_ARENA_DIVERGED | LEAT_ARENA_RESTORED)) == 0)
        return LEAT_OK;
    if (flags & LEAT_ARENA_RESTORED)
        return LEAT_ERESTORED;
    return flags & LEAT_ARENA_EXPELLED ? LEAT_EREMOVED : LEAT_EDIVERGED;
}

#endif
