/* SPDX-License-Identifier: Apache-2.0
 *
 * Publishes a log's history id and fork in its arena's header, for bookmarks (memory/arena.c).
 * Worker's thread.
 */
#ifndef LEAT_NODE_ARENA_HISTORY_H
#define LEAT_NODE_ARENA_HISTORY_H

#include "log.h"

/* What a log's readers are told until the lifecycle thread knows better. */
extern const struct leat_history history_pending;
/* `instance` is the header's, or the one that it is about to get. */
void node_arena_history(struct node_arena *arena, uint64_t instance,
                        const struct leat_history *history);

static inline void log_tell_history(struct node_log *log, const struct leat_history *history)
{
    node_arena_history(&log->arena, log->arena.header->instance.value, history);
}

#endif
