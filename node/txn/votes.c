/* SPDX-License-Identifier: Apache-2.0
 *
 * What a leader knows of a transaction's participants, and the notes that carry it. See txn.h.
 *
 * A note states only facts of committed frames, which stay true (TX1). So notes may be lost,
 * repeated, delayed and passed on, and a new leader only has to ask again.
 *
 * Participant 0 is the hub: it tells all the others, and they tell only the hub. A row that
 * insists on an answer asks everybody.
 */
#include <string.h>

#include "base/assert.h"
#include "txn.h"

static uint64_t bit_of(unsigned index)
{
    return 1ull << index;
}

static struct txn_memo *memo_place(struct txn_table *txns, const struct node_log *log,
                                   const struct leat_txn_name *name)
{
    return &txns->memos[(leat_txn_name_hash(name) + log->id * 1237u) % TXN_MEMOS];
}

static struct txn_memo *memo_find(struct txn_table *txns, const struct node_log *log,
                                  const struct leat_txn_name *name)
{
    struct txn_memo *memo = memo_place(txns, log, name);
    return memo->log_id == log->id && leat_txn_name_equal(&memo->name, name) ? memo : NULL;
}

static struct txn_memo *memo_make(struct txn_table *txns, const struct node_log *log,
                                  const struct leat_txn_name *name)
{
    struct txn_memo *memo = memo_place(txns, log, name);
    if (memo_find(txns, log, name))
        return memo;
    txns->counters.memos_evicted += memo->log_id != 0;
    *memo = (struct txn_memo){.name = *name, .log_id = log->id};
    return memo;
}

/* ---- what is known ---- */

void votes_mark(struct node_log *log, uint32_t slot, unsigned duties)
{
    struct log_votes *votes = log->parts.votes;
    LEAT_ASSERT(slot < LEAT_PARTS_MAX && votes->term == log->core.term);
    votes->of[slot].duties |= (uint8_t)duties;
    votes->marked[slot / 64] |= 1ull << slot % 64;
    votes->has_news = true;
}

struct log_votes *votes_of(struct node_log *log)
{
    struct log_votes *votes = log->parts.votes;
    if (log->core.role != LEAT_LEADER || !log->tail_is_valid)
        return NULL;
    if (votes->term == log->core.term)
        return votes;
    memset(votes, 0, offsetof(struct log_votes, of));
    votes->term = log->core.term;
    votes->since_ns = log->env->now_ns;
    votes->due_ns = UINT64_MAX;
    const struct leat_parts *parts = log->tail.parts;
    for (const struct leat_part_row *row = leat_parts_linked(parts, parts->oldest); row;
         row = leat_parts_newer(parts, row)) {
        waits_begin(log, row);
        votes_mark(log, row->slot, PART_ASK);
    }
    return votes;
}

void votes_begin(struct txn_table *txns, struct node_log *log, const struct leat_part_row *row)
{
    LEAT_ASSERT(row && !(row->flags & LEAT_PART_COMMITTED));
    const struct txn_memo *memo = memo_find(txns, log, &row->name);
    struct part_votes *known = &log->parts.votes->of[row->slot];
    waits_begin(log, row);
    log->parts.votes->parts_follow_closely = log->core.commit_d < log->parts.votes->decided_pos;
    if (!memo)
        return;
    known->prepared = memo->prepared & leat_txn_everyone(row->count) & ~bit_of(row->self);
    known->is_aborted = memo->is_aborted;
    if (known->is_aborted)
        votes_mark(log, row->slot, 0);
}

/* The same row as of commitD; NULL: its PREPARE frame is not committed yet. */
static const struct leat_part_row *row_committed(const struct node_log *log,
                                                 const struct leat_part_row *row)
{
    const struct leat_part_row *committed = leat_parts_at(log->committed.parts, row->slot);
    return committed && committed->position == row->position ? committed : NULL;
}

uint64_t votes_prepared(const struct node_log *log, const struct leat_part_row *row)
{
    if (row->flags & LEAT_PART_COMMITTED)
        return leat_txn_everyone(row->count);
    /* This log's own vote counts only once it is below commitD (TX1). */
    uint64_t own = row_committed(log, row) ? bit_of(row->self) : 0;
    return log->parts.votes->of[row->slot].prepared | own;
}

uint64_t votes_published(const struct node_log *log, const struct leat_part_row *row)
{
    const struct leat_part_row *committed = row_committed(log, row);
    uint64_t own = committed && (committed->flags & LEAT_PART_COMMITTED) ? bit_of(row->self) : 0;
    /* This log counts as published only once its DECIDE frame is below commitD (TX4). */
    return log->parts.votes->of[row->slot].published | own;
}

/* Takes facts about a row of the tail. An abort means nothing to a row that has committed: its
 * sender is a deposed leader, which heard of a part that was forgotten since. */
static void votes_learn(struct node_log *log, const struct leat_part_row *row, uint64_t prepared,
                        uint64_t published, bool is_aborted)
{
    struct part_votes *known = &log->parts.votes->of[row->slot];
    uint64_t everyone = leat_txn_everyone(row->count), others = everyone & ~bit_of(row->self);
    bool had_prepared = votes_prepared(log, row) == everyone;
    bool had_published = votes_published(log, row) == everyone;
    bool aborts = is_aborted && !known->is_aborted && !(row->flags & LEAT_PART_COMMITTED);
    known->prepared |= prepared & others;
    known->published |= published & others;
    known->is_aborted |= aborts;
    LEAT_ASSERT(((known->prepared | known->published) & ~others) == 0); /* never its own vote */
    if (aborts || had_prepared != (votes_prepared(log, row) == everyone) ||
        had_published != (votes_published(log, row) == everyone))
        votes_mark(log, row->slot, row->self == 0 && row->count > 2 ? PART_TELL : 0);
}

/* A participant has no row and will get none. An undecided row aborts (TX3). For a committed row,
 * that participant has published its records and forgotten them. */
static void votes_learn_absent(struct node_log *log, const struct leat_part_row *row,
                               unsigned index)
{
    votes_learn(log, row, 0, row->flags & LEAT_PART_COMMITTED ? bit_of(index) : 0, true);
}

/* ---- telling ---- */

static struct leat_wire_note note_of_row(const struct node_log *log,
                                         const struct leat_part_row *row)
{
    return (struct leat_wire_note){
        .name = row->name,
        .from_log = log->id,
        .prepared = votes_prepared(log, row),
        .published = votes_published(log, row),
        .kind = LEAT_NOTE_VOTES,
        .flags = log->parts.votes->of[row->slot].is_aborted ? LEAT_NOTE_ABORTED : 0,
        .count = row->count,
        .from = row->self,
    };
}

static uint64_t hub_receivers(unsigned count, unsigned self)
{
    return (self == 0 ? leat_txn_everyone(count) : 1) & ~bit_of(self);
}

static void note_send_to(struct txn_table *txns, struct leat_wire_note note, uint64_t receivers,
                         const struct leat_participant *participants)
{
    while (receivers != 0) {
        note.to = leat_member_take(&receivers);
        note.to_log = participants[note.to].log_id;
        note.began_pos = participants[note.to].began_pos;
        note_send(txns, &note);
    }
}

void votes_tell(struct txn_table *txns, struct node_log *log, const struct leat_part_row *row,
                const struct leat_participant *participants)
{
    note_send_to(txns, note_of_row(log, row), hub_receivers(row->count, row->self), participants);
}

void votes_ask(struct txn_table *txns, struct node_log *log, const struct leat_part_row *row,
               const struct leat_participant *participants)
{
    struct leat_wire_note note = note_of_row(log, row);
    uint64_t heard = row->flags & LEAT_PART_COMMITTED ? note.published : note.prepared;
    uint64_t silent = leat_txn_everyone(row->count) & ~heard & ~bit_of(row->self);
    bool insists = log->parts.votes->of[row->slot].insists;
    for (uint64_t left = silent; left != 0;) {
        unsigned index = leat_member_take(&left);
        /* A log that is known to be deleted counts as absent (TX11). */
        if (access_was_deleted(log->table->catalogue->access, participants[index].log_id))
            votes_learn_absent(log, row, index);
    }
    note.reach = note_reach(txns, log->parts.votes->of[row->slot].asks++);
    note.flags |= LEAT_NOTE_ASKS | (insists ? LEAT_NOTE_INSISTS : 0);
    note_send_to(txns, note, insists || row->self == 0 || silent == 0 ? silent : 1, participants);
}

static void note_answer(struct txn_table *txns, const struct leat_wire_note *asked,
                        struct leat_wire_note answer)
{
    answer.name = asked->name;
    answer.count = asked->count;
    answer.from = asked->to;
    answer.to = asked->from;
    answer.from_log = asked->to_log;
    answer.to_log = asked->from_log;
    answer.began_pos = LEAT_NOTE_NO_POSITION;
    answer.reach = asked->reach;
    note_send(txns, &answer);
}

/* Later bars may evict this one before its asker asks again. */
static void bar_answer(struct txn_table *txns, struct log_votes *votes,
                       const struct leat_txn_name *name)
{
    const struct leat_wire_note asked = votes->askers[votes->bars_committed % LEAT_PARTS_MAX];
    if (votes->bars_committed == votes->bars_sealed || !leat_txn_name_equal(&asked.name, name))
        return; /* an earlier leader sealed it */
    LEAT_ASSERT(votes->bars_sealed - votes->bars_committed <= LEAT_PARTS_MAX);
    votes->bars_committed++;
    note_answer(txns, &asked, (struct leat_wire_note){.kind = LEAT_NOTE_ABSENT});
}

void txn_applied(struct txn_table *txns, struct node_log *log, const struct leat_frame *frame,
                 const void *payload)
{
    const struct leat_part_head *head = payload;
    const struct leat_decide_payload *decide = payload;
    if (!votes_of(log))
        return;
    bool prepares = leat_frame_type(frame) == LEAT_FRAME_PREPARE;
    const struct leat_txn_name *name = prepares ? &head->name : &decide->name;
    if (prepares ? head->error == LEAT_OK : decide->verdict == LEAT_VERDICT_COMMIT) {
        const struct leat_part_row *row =
            leat_parts_at(log->tail.parts, prepares ? head->slot : decide->slot);
        if (!row || !leat_txn_name_equal(&row->name, name))
            return;
        votes_mark(log, row->slot, PART_TELL);
        if (prepares)
            waits_note_vote(log, row);
        return;
    }
    if (!prepares && decide->verdict == LEAT_VERDICT_BAR)
        bar_answer(txns, log->parts.votes, name);
    if (!prepares && decide->verdict != LEAT_VERDICT_ABORT &&
        decide->verdict != LEAT_VERDICT_FORGET)
        return;
    memo_make(txns, log, name)->is_gone = true;
    if (!prepares)
        return;
    const struct leat_wire_note refusal = {.name = *name,
                                           .from_log = log->id,
                                           .kind = LEAT_NOTE_ABSENT,
                                           .count = head->count,
                                           .from = head->self};
    note_send_to(txns, refusal, hub_receivers(head->count, head->self), (const void *)(head + 1));
}

/* ---- hearing ---- */

/* False: it is not sealed, and the asker will ask again. */
static bool seal_verdict(struct node_log *log, const struct leat_decide_payload *decide)
{
    return may_decide(log) &&
           log_append(log, LEAT_FRAME_DECIDE, 0, 0, decide, sizeof(*decide)) == LEAT_OK;
}

/* TX3. Only a question is sure to carry the position of its part. */
static bool note_is_barred(const struct leat_parts *parts, const struct leat_wire_note *note)
{
    uint64_t began_pos = note->flags & LEAT_NOTE_ASKS ? note->began_pos : LEAT_NOTE_NO_POSITION;
    return leat_parts_bar(parts, &note->name, began_pos);
}

/* TX3. A new leader first gives the parts that wait at other nodes time to arrive. */
static void take_without_row(struct txn_table *txns, struct node_log *log,
                             const struct leat_wire_note *note)
{
    const struct txn_memo *known = memo_find(txns, log, &note->name);
    if (leat_parts_find(log->committed.parts, &note->name))
        return; /* the frame that removes it is not committed yet */
    if ((known && known->is_gone) || note_is_barred(log->committed.parts, note)) {
        bool is_news = note->published == 0 && !(note->flags & LEAT_NOTE_ABORTED);
        if (note->kind == LEAT_NOTE_VOTES && (is_news || note->flags & LEAT_NOTE_ASKS))
            note_answer(txns, note, (struct leat_wire_note){.kind = LEAT_NOTE_ABSENT});
        return;
    }
    struct txn_memo *memo = memo_make(txns, log, &note->name);
    memo->prepared |= note->prepared;
    memo->is_aborted |= note->kind == LEAT_NOTE_ABSENT || note->flags & LEAT_NOTE_ABORTED;
    uint64_t led_ns = log->env->now_ns - log->parts.votes->since_ns;
    if (!(note->flags & LEAT_NOTE_INSISTS) || led_ns < waits_patience_ns(log->env->config) / 8 ||
        note_is_barred(log->tail.parts, note))
        return;
    /* The asker's row proves the feature level, of which this node may not have heard.
     * Only a false position lies beyond the log's end. It must not raise the floor that far. */
    const struct leat_decide_payload bar = {
        .name = note->name,
        .position = note->began_pos < log->chain.position ? note->began_pos : log->chain.position,
        .verdict = LEAT_VERDICT_BAR};
    struct log_votes *votes = log->parts.votes;
    if (votes->bars_sealed - votes->bars_committed < LEAT_PARTS_MAX && seal_verdict(log, &bar))
        votes->askers[votes->bars_sealed++ % LEAT_PARTS_MAX] = *note;
}

static void take_with_row(struct txn_table *txns, struct node_log *log,
                          const struct leat_part_row *row, const struct leat_wire_note *note)
{
    bool asks = (note->flags & LEAT_NOTE_ASKS) != 0;
    if (note->count != row->count || note->to != row->self) {
        /* The client gave the logs different lists. The asker must not wait for ever. */
        if (asks)
            note_answer(txns, note, (struct leat_wire_note){.kind = LEAT_NOTE_ABSENT});
        return;
    }
    if (note->kind == LEAT_NOTE_ABSENT) {
        votes_learn_absent(log, row, note->from);
        return;
    }
    votes_learn(log, row, note->prepared, note->published, note->flags & LEAT_NOTE_ABORTED);
    struct leat_wire_note own = note_of_row(log, row);
    if (asks && ((own.prepared & ~note->prepared) != 0 || (own.published & ~note->published) != 0 ||
                 own.flags != 0))
        note_answer(txns, note, own);
}

/* Closes the log to new parts, and reports when it has no rows and may be deleted (TX11). */
static void take_close(struct txn_table *txns, struct node_log *log,
                       const struct leat_wire_note *note)
{
    if (!log->tail.parts->is_closed && log_serves(log))
        (void)seal_verdict(log, &(struct leat_decide_payload){.verdict = LEAT_VERDICT_CLOSE});
    if (log->committed.parts->is_closed && log->committed.parts->count == 0)
        note_answer(txns, note, (struct leat_wire_note){.kind = LEAT_NOTE_DRAINED});
}

void txn_take(struct txn_table *txns, struct node_log *log, const struct leat_wire_note *note)
{
    if (note->kind == LEAT_NOTE_DRAINED)
        drain_take(txns, note->from_log);
    if (note->kind == LEAT_NOTE_DRAINED || log->id == 0 || !votes_of(log))
        return;
    worker_wake(log);
    if (note->kind == LEAT_NOTE_CLOSE) {
        take_close(txns, log, note);
        return;
    }
    const struct leat_part_row *row = leat_parts_find(log->tail.parts, &note->name);
    if (row)
        take_with_row(txns, log, row, note);
    else
        take_without_row(txns, log, note);
}

/* TX11. The asker's node may be cut off from log 0's leader, and so not know of the deletion. */
bool votes_answer_for_deleted(struct txn_table *txns, const struct leat_wire_note *note)
{
    if (!(note->flags & LEAT_NOTE_ASKS) ||
        !access_was_deleted(txns->logs->catalogue->access, note->to_log))
        return false;
    note_answer(txns, note, (struct leat_wire_note){.kind = LEAT_NOTE_ABSENT});
    return true;
}
