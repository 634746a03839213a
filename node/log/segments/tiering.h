/* SPDX-License-Identifier: Apache-2.0
 *
 * Where a log begins for its readers (first.c), and the leader's part in tiered storage
 * (tiering.c). See docs/internals/tiering.md. Worker's thread.
 * Tests: tests/system/storage/test_caches.py, test_tiering.py, tests/sim/.
 */
#ifndef LEAT_NODE_TIERING_H
#define LEAT_NODE_TIERING_H

#include "log.h"

static inline bool log_is_cache(const struct node_log *log)
{
    return log->group.is_cache;
}

/* All below is trimmed. The files begin at the core's base, which may be higher, or under a hold
 * lower. */
static inline uint64_t log_first_pos(const struct node_log *log)
{
    return log->arena.header->base_pos.value;
}

static inline bool log_exceeds_limit(const struct node_log *log)
{
    return log->retention.stop_bytes != 0 &&
           log->chain.position - log_first_pos(log) > log->retention.stop_bytes;
}

/* ---- first.c ---- */

void log_raise_first(struct node_log *log, uint64_t position);
/* After the log's trim, tier or files have changed. */
void log_publish_first(struct node_log *log);
/* True: this node has no file of the command's segment, and *ret_error is the answer. */
bool log_answer_remote(struct node_log *log, struct node_command *command, int *ret_error);
/* H4: for what a sparse arena has freed of the active segment, an ordinary user gets a copy from
 * the segment cache. Returns LEAT_EVERIFYING, or LEAT_EAGAIN if the arena has it. */
int log_answer_from_copy(const struct node_log *log, struct node_command *command);

/* ---- tiering.c ---- */

/* Takes the retention and the local budget from the command's row and label. */
void log_configure(struct node_log *log, const struct node_command *command);
/* With each of a leader's looks at its retention. */
void tiering_tick(struct node_log *log);
/* `log` may be NULL. */
int tiering_command(struct node_log *log, struct node_command *command);
/* Of whole segments that are not stored yet. */
uint64_t tiering_backlog_bytes(const struct node_log *log);
/* A leader's enum leat_wire_replica_flag. */
uint32_t tiering_flags(const struct node_log *log);

#endif
