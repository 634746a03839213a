/* SPDX-License-Identifier: Apache-2.0
 *
 * What a node writes into its journal of a log, entry by entry, and its vote slots, whether it is
 * there before others rely on it, and whether it is found again. (Calls between files of the
 * product; see wraps.txt.)
 */
#include <stdio.h>
#include <string.h>

#include "check_private.h"
#include "copies.h"
#include "files.h"
#include "leat/error.h"
#include "storage/peek.h"

/* ---- what is written ---- */

static void entry_look(unsigned node, const struct log *log, const struct leat_journal_entry *entry)
{
    const struct leat_journal_entry *found = leat_peek_log(log).found;
    const struct node_log *serves = ledger_follows(leat_peek_log(log).log_id)
                                        ? check_replicas[node][leat_peek_log(log).log_id].log
                                        : NULL;
    if (entry->commit_d > entry->floor_pos || entry->floor_pos > entry->end_pos)
        world_fail("W6",
                   "node %u's journal says that log %u is committed to %lu, has it to %lu, and "
                   "ends it at %lu",
                   node + 1, leat_peek_log(log).log_id, (unsigned long)entry->commit_d,
                   (unsigned long)entry->floor_pos, (unsigned long)entry->end_pos);
    if (entry->generation == found->generation && entry->cut_epoch == found->cut_epoch &&
        entry->end_pos < found->end_pos)
        world_fail("CE2",
                   "node %u's journal ends log %u at %lu in the epoch in which it ended at %lu "
                   "when the node started: that one's bytes would come back",
                   node + 1, leat_peek_log(log).log_id, (unsigned long)entry->end_pos,
                   (unsigned long)found->end_pos);
    if (entry->placed_pos > leat_peek_log(log).behind_pos)
        world_fail("V1", "node %u's journal says that log %u is in place to %lu, during that write",
                   node + 1, entry->log_id, (unsigned long)entry->placed_pos);
    if (serves && serves->core.damaged && !(entry->flags & LEAT_JOURNAL_DAMAGED))
        world_fail("V5",
                   "node %u's journal says nothing of the damage of log %u, whose claim is not met",
                   node + 1, leat_peek_log(log).log_id);
}

typedef void entry_fill_call(const struct log *log, uint64_t end_pos, uint64_t floor_pos,
                             uint64_t placed_pos, uint32_t tail_bytes, uint32_t flags,
                             struct leat_journal_entry *ret_entry);
entry_fill_call __real_journal_entry_fill, __wrap_journal_entry_fill;
void __wrap_journal_entry_fill(const struct log *log, uint64_t end_pos, uint64_t floor_pos,
                               uint64_t placed_pos, uint32_t tail_bytes, uint32_t flags,
                               struct leat_journal_entry *ret_entry)
{
    __real_journal_entry_fill(log, end_pos, floor_pos, placed_pos, tail_bytes, flags, ret_entry);
    entry_look(sim_current->process->host->number, log, ret_entry);
}

static bool slot_is_of(struct sim_inode *votes, uint32_t slot, const struct leat_uuid *node)
{
    static uint8_t bytes[LEAT_VOTE_SLOT_BYTES];
    memset(bytes, 0, sizeof(bytes));
    inode_read(votes, bytes, sizeof(bytes),
               (uint64_t)slot * (LEAT_VOTE_SLOT_BYTES << draw.journal_doublings));
    return leat_peek_slot_is_valid(bytes, slot, node);
}

bool check_vote_slot(struct sim_inode *votes, uint32_t slot)
{
    struct leat_vote_slot head;
    inode_read(votes, &head, sizeof(head),
               (uint64_t)slot * (LEAT_VOTE_SLOT_BYTES << draw.journal_doublings));
    return slot_is_of(votes, slot, &head.node);
}

/* K2: while one slot is written the other one is whole. */
void check_vote_write(unsigned node, struct sim_inode *inode, const void *bytes, uint64_t offset)
{
    struct leat_vote_slot head;
    memcpy(&head, bytes, sizeof(head));
    if (!slot_is_of(inode, offset == 0, &head.node))
        world_fail("K2", "node %u writes vote slot %lu, and the other one is damaged", node + 1,
                   (unsigned long)(offset / (LEAT_VOTE_SLOT_BYTES << draw.journal_doublings)));
}

/* ---- what is found ---- */

/* V5: what was damaged when the node died is damaged still, and its claim no lower. */
static void found_look(unsigned node, const struct log *log, const struct leat_recovered *recovered)
{
    const struct leat_journal_claim *before = leat_peek_log(log).found_claim;
    if (!(leat_peek_log(log).found->flags & LEAT_JOURNAL_DAMAGED))
        return;
    if (!recovered->damaged || recovered->claim_term < before->term ||
        (recovered->claim_term == before->term && recovered->claim_end < before->end_pos))
        world_fail(
            "V5",
            "node %u starts with a claim of term %u, %lu in log %u; its journal has term %u, "
            "%lu",
            node + 1, recovered->damaged ? recovered->claim_term : 0,
            recovered->damaged ? (unsigned long)recovered->claim_end : 0, leat_peek_log(log).log_id,
            before->term, (unsigned long)before->end_pos);
}

/* U1: a start admits that its vote slots name a journal record that it has not found. */
static void witness_look(unsigned node, const struct leat_storage *storage,
                         const struct leat_recovered *recovered)
{
    uint64_t newest = leat_peek(storage).newest_sequence;
    if (leat_peek(storage).witnessed_sequence > newest && !recovered->lost_newest)
        world_fail("U1", "node %u finds its journal to record %lu of %lu, and admits no loss",
                   node + 1, (unsigned long)newest,
                   (unsigned long)leat_peek(storage).witnessed_sequence);
}

/* A0: memory that was filled from the disk says that it has nothing, until the node serves: else
 * the next look at it, or the next start, takes for kept what may be lost. */
static void filled_look(unsigned node, const struct log *log,
                        const struct leat_storage_arena *arena,
                        const struct leat_recovered *recovered)
{
    if (recovered->kind == LEAT_RECOVERED_DISK && arena->valid && *arena->published_end != 0)
        world_fail("A0",
                   "node %u fills the arena of log %u from its disk, and the arena goes on saying "
                   "that its memory was kept to %lu",
                   node + 1, leat_peek_log(log).log_id, (unsigned long)*arena->published_end);
}

/* ADR 0073: what is not known to be committed may be cut, and is in memory then. */
static void uncommitted_look(unsigned node, const struct log *log,
                             const struct leat_recovered *recovered)
{
    if ((recovered->damaged || recovered->kind == LEAT_RECOVERED_ARENA) &&
        recovered->chain.position > block_of(recovered->commit_d) + leat_peek_log(log).arena_bytes)
        world_fail(
            "CUT",
            "node %u recovers log %u to %lu, committed to %lu: a cut or a commit there finds "
            "no memory",
            node + 1, leat_peek_log(log).log_id, (unsigned long)recovered->chain.position,
            (unsigned long)recovered->commit_d);
}

/* What a start is shown of a log, and the last frame below the floor among it. */
struct shown {
    leat_frame_visit *visit;
    void *context;
    const struct log *log;
    uint32_t floor_crc;
};

static void shown_visit(void *context, uint64_t position, const struct leat_frame *frame,
                        const void *payload)
{
    struct shown *shown = context;
    const struct log *log = shown->log;
    const struct leat_log_shape shape = leat_peek_log(log).shape;
    if (position + leat_frame_extent(&shape, position, frame->length_bytes) ==
        leat_peek_log(log).found->floor_pos)
        shown->floor_crc = frame->crc;
    shown->visit(shown->context, position, frame, payload);
}

/* V8: a log that a start takes for whole is the one that was durable to the floor, and not what a
 * disk shows that lost it. */
static void floor_look(unsigned node, const struct shown *shown,
                       const struct leat_recovered *recovered)
{
    const struct leat_journal_entry *found = leat_peek_log(shown->log).found;
    if (recovered->kind == LEAT_RECOVERED_DISK && !recovered->damaged && found->floor_crc != 0 &&
        found->floor_pos > recovered->start_pos && shown->floor_crc != found->floor_crc)
        world_fail(
            "V8",
            "node %u takes log %u for whole to %lu, and its disk shows another one than what "
            "was durable to %lu",
            node + 1, leat_peek_log(shown->log).log_id, (unsigned long)recovered->durable_pos,
            (unsigned long)found->floor_pos);
}

typedef int recover_call(struct leat_storage *storage, uint32_t index,
                         const struct leat_storage_arena *arena, leat_frame_visit *visit,
                         void *context, struct leat_recovered *ret_recovered, char *error,
                         unsigned error_bytes);
recover_call __real_leat_storage_recover, __wrap_leat_storage_recover;
int __wrap_leat_storage_recover(struct leat_storage *storage, uint32_t index,
                                const struct leat_storage_arena *arena, leat_frame_visit *visit,
                                void *context, struct leat_recovered *ret_recovered, char *error,
                                unsigned error_bytes)
{
    struct shown shown = {visit, context, leat_peek_log_at(storage, index), 0};
    int rc = __real_leat_storage_recover(storage, index, arena, shown_visit, &shown, ret_recovered,
                                         error, error_bytes);
    unsigned node = sim_current->process->host->number;
    if (rc != LEAT_OK || leat_peek(storage).read_only)
        return rc;
    disk_serves(leat_peek(storage).disk, storage);
    copies_found(node, storage, leat_peek_log_at(storage, index));
    found_look(node, leat_peek_log_at(storage, index), ret_recovered);
    witness_look(node, storage, ret_recovered);
    filled_look(node, leat_peek_log_at(storage, index), arena, ret_recovered);
    uncommitted_look(node, leat_peek_log_at(storage, index), ret_recovered);
    floor_look(node, &shown, ret_recovered);
    return rc;
}

/* ---- what is relied on ---- */

/* CE20: what follows a cut is acknowledged when the cut is on record. */
void check_cut_recorded(unsigned node, const struct node_log *log)
{
    if (log->core.counters.cuts > 0 && !log_is_cache(log) && !log->core.installing &&
        log->core.cut_epoch > copies_cut_epoch(node, log->id))
        world_fail("CE20",
                   "node %u acknowledges what follows cut %lu of log %u, of which its journal has "
                   "no record",
                   node + 1, (unsigned long)log->core.cut_epoch, log->id);
}
