/* SPDX-License-Identifier: Apache-2.0
 *
 * A worker's part in a cut. See cuts.h. The pause only helps an attempt to succeed: what makes a
 * note true is BK4 and BK5.
 */
#include "base/assert.h"
#include "cuts.h"
#include "storage/blocks.h"

#define ROUNDS_AT_ONCE LEAT_TABLE_SIZE(16u, 1u) /* so that the rounds delay no append */
#define ROUNDS_NS      1000000u                 /* between them: appends need the cores meanwhile */
#define CONFIRM_NS     2000000000u              /* after the last round has begun */

static struct leat_cut_row row_of(const struct node_log *log, const struct leat_chain *end,
                                  const struct replicated_state *state)
{
    LEAT_ASSERT(!leat_chain_in_batch(end));
    return (struct leat_cut_row){
        .log_id = log->id,
        .term = log->core.term,
        /* A full disk can have dropped files for a TRIM frame that was then lost (ADR 0079). */
        .start_pos =
            max_u64(state->trim_pos, leat_tier_is_used(&state->tier) ? 0 : log->core.base_pos),
        .end_pos = end->position,
        .end_offset = end->next_offset,
        .time_ns = end->last_time_ns,
        .parts_pos = log->parts.are_present
                         ? leat_parts_position(state->parts, state->parts->oldest)
                         : UINT64_MAX,
        .fence_epoch = state->fence_epoch};
}

/* NULL, and the note is void: the log does not lead here in the noted term. */
static struct node_log *note_log(const struct cut_table *cuts, struct cut_note *note)
{
    struct node_log *log = worker_log(cuts->logs, note->row.log_id);
    if (log && log->core.role == LEAT_LEADER && log->core.term == note->row.term)
        return log;
    note->row.term = 0;
    return NULL;
}

/* ---- the pause ---- */

/* BK4: a note is void if its log has committed more by now. */
static void notes_resume(struct cut_table *cuts, enum notes_state state)
{
    struct cut_notes *notes = &cuts->notes;
    LEAT_ASSERT(notes->state == NOTES_PAUSED || notes->state == NOTES_RESUMED);
    for (struct cut_note *note = notes->all; note < notes->all + notes->count; note++) {
        struct node_log *log = note_log(cuts, note);
        if (!log)
            continue;
        leat_core_limit_commits(&log->core, UINT64_MAX);
        if (log->core.memory_pos > note->row.end_pos)
            worker_wake(log);
        if (log->core.commit_r > note->row.end_pos)
            note->row.term = 0;
    }
    notes->state = state;
    notes->due_ns = 0;
}

/* Holds every log, so that no trim removes what the backup will copy, and notes the ends for this
 * attempt alone (BK1, BK3). */
static void notes_take(struct cut_table *cuts, const struct leat_wire_cut *asked)
{
    struct log_table *logs = cuts->logs;
    struct cut_notes *notes = &cuts->notes;
    holds_begin(logs, asked->backup_id, asked->attempt);
    if (notes->state == NOTES_PAUSED)
        notes_resume(cuts, NOTES_RESUMED);
    notes->state = NOTES_PAUSED;
    notes->backup_id = asked->backup_id;
    notes->attempt = asked->attempt;
    notes->serial = max_u64(notes->serial, worker_first_request(logs->env)) + 1;
    notes->due_ns = logs->env->now_ns + asked->pause_ns;
    notes->count = notes->begun_count = notes->settled_count = 0;
    for (uint32_t i = 0; i < logs->count; i++) {
        struct node_log *log = logs->all[i];
        if (logs->reigns[i].term == 0 || !leat_core_may_append(&log->core) || !log->tail_is_valid)
            continue;
        notes->all[notes->count++].row = row_of(log, &log->chain, &log->tail);
        leat_core_limit_commits(&log->core, log->chain.position);
    }
}

/* ---- confirming that a noted end is durable, and that its leader still leads (BK5) ---- */

/* True: it is confirmed or void. A log that cannot commit for lack of space ends where a power cut
 * would end it. */
static bool note_settle(const struct cut_table *cuts, struct cut_note *note)
{
    const struct node_log *log = note_log(cuts, note);
    if (!log)
        return true;
    if (!leat_core_round_is_answered(&log->core, note->round))
        return false;
    if (log->core.commit_d >= note->row.end_pos)
        return true;
    if (!log_rules(log) || !log_has_no_space(log))
        return false;
    note->row = row_of(log, &log->applied, &log->committed);
    return true;
}

static void rounds_begin(struct cut_table *cuts)
{
    struct cut_notes *notes = &cuts->notes;
    LEAT_ASSERT(notes->state == NOTES_CONFIRMING && notes->begun_count < notes->count);
    for (unsigned i = 0; i < ROUNDS_AT_ONCE && notes->begun_count < notes->count; i++) {
        struct cut_note *note = &notes->all[notes->begun_count++];
        struct node_log *log = note_log(cuts, note);
        if (!log)
            continue;
        worker_wake(log);
        note->round = leat_core_begin_round(&log->core);
    }
    notes->due_ns =
        cuts->logs->env->now_ns + (notes->begun_count < notes->count ? ROUNDS_NS : CONFIRM_NS);
}

static void notes_confirm(struct cut_table *cuts)
{
    struct cut_notes *notes = &cuts->notes;
    bool is_due = cuts->logs->env->now_ns >= notes->due_ns;
    bool have_begun = notes->begun_count == notes->count;
    LEAT_ASSERT(notes->settled_count <= notes->begun_count && notes->begun_count <= notes->count);
    for (; notes->settled_count < notes->begun_count; notes->settled_count++) {
        struct cut_note *note = &notes->all[notes->settled_count];
        if (note_settle(cuts, note))
            continue;
        if (!is_due || !have_begun)
            break;
        note->row.term = 0;
    }
    if (notes->settled_count == notes->count)
        notes->state = NOTES_SETTLED;
    else if (!have_begun && is_due)
        rounds_begin(cuts);
}

bool cut_notes_tick(struct cut_table *cuts)
{
    struct cut_notes *notes = &cuts->notes;
    if (notes->state == NOTES_PAUSED && cuts->logs->env->now_ns >= notes->due_ns)
        notes_resume(cuts, NOTES_RESUMED);
    if (notes->state == NOTES_CONFIRMING)
        notes_confirm(cuts);
    return notes->state == NOTES_PAUSED || notes->state == NOTES_CONFIRMING;
}

/* ---- answers ---- */

static void page_fill(const struct cut_notes *notes, uint32_t worker, uint32_t worker_count,
                      struct cut_reply *reply)
{
    uint32_t at = reply->body.cursor;
    for (; at < notes->settled_count && reply->row_count < reply->row_room; at++) {
        const struct leat_cut_row *row = &notes->all[at].row;
        if (row->term != 0 && node_worker_of(row->log_id, worker_count) == worker)
            reply->rows[reply->row_count++] = *row;
    }
    reply->body.next_cursor = at < notes->count ? at : LEAT_CUT_END;
}

void cut_answer(struct cut_table *cuts, const struct leat_wire_cut *asked, uint32_t worker,
                uint32_t worker_count, struct cut_reply *reply)
{
    const struct cut_notes *notes = &cuts->notes;
    cuts->is_busy = true;
    reply->body = *asked;
    reply->row_count = 0;
    if (asked->step == LEAT_CUT_PAUSE) {
        if (asked->backup_id != notes->backup_id || asked->attempt > notes->attempt)
            notes_take(cuts, asked);
        reply->body.step = LEAT_CUT_PAUSED;
        reply->body.attempt = notes->attempt;
        reply->body.serial = notes->serial;
        return;
    }
    reply->body.step = LEAT_CUT_ROWS;
    reply->body.next_cursor = LEAT_CUT_END;
    if (asked->serial != notes->serial)
        return; /* the notes of another attempt have replaced them */
    if (notes->state == NOTES_PAUSED || notes->state == NOTES_RESUMED)
        notes_resume(cuts, NOTES_CONFIRMING);
    page_fill(notes, worker, worker_count, reply);
}
