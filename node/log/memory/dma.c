/* SPDX-License-Identifier: Apache-2.0
 *
 * Lets a card send a log's bytes from its arena (docs/internals/network.md#sending-by-reference).
 * Only the newest quarter of the arena is sent that way, which includes the whole window. Bytes
 * that the card still holds half an arena later are recalled, before an append could need their
 * place. Tests: tests/pci, tests/sim/.
 */
#include "log.h"

void log_dma_open(const struct node_log *log, struct node_arena *arena)
{
    char why[LEAT_PORT_WHY_BYTES];
    /* The card would go on reading pages that a sparse arena has freed (LG2). */
    if (log->pages.is_sparse)
        return;
    if (leat_port_map(log->env->port, arena->bytes, arena->arena_bytes, why))
        arena->referable_bytes = arena->arena_bytes / 4;
    else if (why[0] != 0)
        logger_line(log->env->out, LEAT_LOG_WARNING,
                    "log %u: its arena is not registered for DMA, so its payloads are copied: %s",
                    log->id, why);
}

void log_dma_close(struct node_arena *arena)
{
    if (arena->referable_bytes != 0)
        leat_port_unmap(arena->bytes);
    arena->referable_bytes = 0;
}

uint64_t log_dma_hold(struct node_log *log, uint64_t held_pos)
{
    uint64_t half_bytes = log->arena.arena_bytes / 2;
    if (held_pos + half_bytes < log->chain.position)
        leat_port_recall(log->env->port, log->index, log->chain.position - half_bytes);
    return held_pos;
}
