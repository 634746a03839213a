/* SPDX-License-Identifier: Apache-2.0
 *
 * A leader's step for its log's parts: it sends the notes that are due, and seals the DECIDE frames
 * that its knowledge allows. A row never aborts because time has passed (TX2). See txn.h.
 */
#include <string.h>

#include "base/assert.h"
#include "log_pack.h"
#include "txn.h"

#define STEP_RETRY_NS   1000000u /* of a step that lacked room or a frame */
#define APPENDS_TURN_NS 1000000u /* for delayed appends to arrive again */

static struct leat_decide_payload verdict_on(const struct leat_part_row *row,
                                             enum leat_verdict verdict)
{
    return (struct leat_decide_payload){.name = row->name,
                                        .position = row->position,
                                        .slot = row->slot,
                                        .verdict = (uint8_t)verdict};
}

/* ---- DECIDE frames ---- */

/* TX7: one batch in one segment. Its frames have the DECIDE frame's position as their sequence. */
static void seal_records(struct node_log *log, const struct leat_part_view *view,
                         const uint8_t *item, uint64_t decide_pos)
{
    uint32_t lengths[LEAT_PART_RECORDS_MAX];
    struct leat_pack pack = {.payload = item, .lengths = lengths};
    for (uint32_t i = 0; i < view->head.record_count; i++) {
        bool continues = i + 1 < view->head.record_count;
        lengths[i] = view->items[i].payload_bytes;
        pack.count++;
        if (continues && view->items[i + 1].flags == view->items[i].flags)
            continue; /* a frame's records are all keyed, or none is */
        uint32_t flags = LEAT_FRAME_FLAG_TRANSACTION |
                         (continues ? LEAT_FRAME_FLAG_CONTINUES : 0u) |
                         (view->items[i].flags & LEAT_PART_ITEM_KEYED ? LEAT_FRAME_FLAG_KEYED : 0u);
        log_seal_pack(log, flags, 0, decide_pos, &pack);
    }
}

static int seal_commit(struct node_log *log, const struct leat_part_row *row,
                       const struct leat_frame *prepare)
{
    struct leat_part_view view;
    struct {
        struct leat_decide_payload decide;
        uint32_t logs[LEAT_TXN_LOGS_MAX];
    } payload = {.decide = verdict_on(row, LEAT_VERDICT_COMMIT)};
    bool is_part =
        leat_part_parse(prepare + 1, prepare->length_bytes - LEAT_FRAME_HEADER_BYTES, &view);
    LEAT_ASSERT(is_part); /* sealed or checked here */
    LEAT_ASSERT(!(row->flags & LEAT_PART_COMMITTED));
    /* A part commits only when every participant's vote is known to be durable (TX1). */
    LEAT_ASSERT(votes_prepared(log, row) == leat_txn_everyone(row->count));
    payload.decide.record_count = view.head.record_count;
    for (unsigned i = 0; i < view.head.count && view.head.record_count > 0; i++) {
        if (view.participants[i].record_count > 0)
            payload.logs[payload.decide.log_count++] = view.participants[i].log_id;
    }
    uint32_t bytes =
        (uint32_t)(sizeof(payload.decide) + payload.decide.log_count * sizeof(uint32_t));
    int rc =
        log_make_room(log, LEAT_FRAME_DECIDE, leat_batch_frame_extent(bytes) + view.records_bytes,
                      LEAT_TERM_FRAME_BYTES);
    if (rc != LEAT_OK)
        return rc;
    uint64_t position = log->chain.position, wanted = log->durable_wanted;
    bool continues = view.head.record_count > 0;
    log_seal(log, LEAT_FRAME_DECIDE | (continues ? LEAT_FRAME_FLAG_CONTINUES : 0u), 0,
             continues ? position : 0, &payload, bytes);
    seal_records(log, &view, (const uint8_t *)(prepare + 1) + leat_part_items_at(view.head.count),
                 position);
    LEAT_ASSERT(row->flags & LEAT_PART_COMMITTED);
    /* DECIDE and its records are one batch, which lies within one segment (TX7). */
    LEAT_ASSERT(leat_segment_base(&log->shape, log->chain.position - 1) <= position);
    /* A write of its own would delay the next part. If none comes, a lazy write publishes them. */
    log->durable_wanted = log->parts.votes->parts_follow_closely ? wanted : log->chain.position;
    log->parts.votes->decided_pos = log->chain.position;
    waits_note_commit(log, row);
    return LEAT_OK;
}

/* Nobody waits for either frame to be durable. */
static int seal_removal(struct node_log *log, const struct leat_part_row *row,
                        enum leat_verdict verdict)
{
    const struct leat_decide_payload decide = verdict_on(row, verdict);
    uint64_t wanted = log->durable_wanted;
    LEAT_ASSERT((verdict == LEAT_VERDICT_FORGET) == ((row->flags & LEAT_PART_COMMITTED) != 0));
    int rc = log_append(log, LEAT_FRAME_DECIDE, 0, 0, &decide, sizeof(decide));
    log->durable_wanted = wanted;
    LEAT_ASSERT(rc != LEAT_OK || !leat_parts_at(log->tail.parts, decide.slot));
    return rc;
}

/* Commits the rows that everybody has prepared. A session's rows commit in order (TX9). False: one
 * is left for a later pass. */
static bool commit_rows(struct txn_table *txns, struct node_log *log)
{
    const struct leat_parts *parts = log->tail.parts;
    uint64_t waiting[VOTES_SESSION_WORDS] = {0};
    bool is_done = true;
    for (const struct leat_part_row *row = leat_parts_linked(parts, parts->oldest_undecided); row;
         row = leat_parts_newer(parts, row)) {
        if ((row->flags & LEAT_PART_COMMITTED) || sessions_have(waiting, row))
            continue;
        bool is_ready = votes_prepared(log, row) == leat_txn_everyone(row->count);
        const struct leat_frame *prepare =
            is_ready ? part_fetch(txns, log, row, FETCH_FOR_COMMIT) : NULL;
        if (!prepare) {
            sessions_add(waiting, row);
            is_done = is_done && !is_ready;
            if (parts->undecided_of[row->session - 1] == parts->undecided)
                break;
        } else if (seal_commit(log, row, prepare) != LEAT_OK) {
            log->parts.needs_room = true;
            return false;
        }
    }
    return is_done;
}

/* ---- marked rows ---- */

/* False: something is left for a later pass. */
static bool row_step(struct txn_table *txns, struct node_log *log, const struct leat_part_row *row)
{
    struct log_votes *votes = log->parts.votes;
    struct part_votes *known = &votes->of[row->slot];
    uint64_t everyone = leat_txn_everyone(row->count);
    bool is_committed = (row->flags & LEAT_PART_COMMITTED) != 0;
    const struct leat_frame *prepare =
        known->duties != 0 ? part_fetch(txns, log, row, FETCH_FOR_NOTES) : NULL;
    if (prepare) {
        unsigned duties = known->duties;
        known->duties = 0;
        if (duties & PART_TELL)
            votes_tell(txns, log, row, part_participants(prepare));
        if (duties & PART_ASK)
            votes_ask(txns, log, row, part_participants(prepare));
    }
    if (is_committed ? votes_published(log, row) != everyone : !known->is_aborted) {
        votes->may_commit |= !is_committed && votes_prepared(log, row) == everyone;
        return known->duties == 0;
    }
    if (prepare && known->duties != 0)
        return false;                   /* an answer from this very worker has to be told first */
    votes->may_commit |= !is_committed; /* its session's next row */
    if (!is_committed)
        waits_note_abort(log, row);
    if (seal_removal(log, row, is_committed ? LEAT_VERDICT_FORGET : LEAT_VERDICT_ABORT) == LEAT_OK)
        return true;
    log->parts.needs_room |= !is_committed;
    return false;
}

/* Begins at another slot after each incomplete step, so that every row gets the fetch buffer. */
static bool step_marked_rows(struct txn_table *txns, struct node_log *log)
{
    struct log_votes *votes = log->parts.votes;
    const uint32_t words = sizeof(votes->marked) / sizeof(votes->marked[0]);
    uint32_t first = votes->turn / 64;
    uint64_t from_turn = ~0ull << votes->turn % 64;
    bool is_done = true;
    for (uint32_t i = 0; i <= words; i++) {
        uint32_t word = (first + i) % words;
        uint64_t bits = votes->marked[word] & (i == 0       ? from_turn
                                               : i == words ? ~from_turn
                                                            : ~0ull);
        while (bits != 0) {
            uint32_t slot = word * 64 + leat_member_take(&bits);
            const struct leat_part_row *row = leat_parts_at(log->tail.parts, slot);
            votes->marked[word] &= ~(1ull << slot % 64);
            if (!row || row_step(txns, log, row))
                continue;
            votes->marked[word] |= 1ull << slot % 64;
            if (is_done)
                votes->turn = slot;
            is_done = false;
        }
    }
    return is_done;
}

/* ---- the step ---- */

/* The followers' nodes would send their delayed appends again only after a timeout. */
static void resume_followers(struct node_log *log)
{
    const struct leat_wire_note note = {.to_log = log->id, .kind = LEAT_NOTE_RESUME};
    while (log->parts.delayed_peers != 0) {
        unsigned peer = leat_member_take(&log->parts.delayed_peers);
        if (log->peers->all[peer].node_id != 0)
            peers_send_note(log->peers, peer, &note);
    }
}

unsigned txn_lead(struct txn_table *txns, struct node_log *log)
{
    struct log_votes *votes = votes_of(log);
    uint64_t end_pos = log->chain.position;
    if (!votes || !may_decide(log))
        return 0;
    if (log->env->now_ns >= votes->due_ns)
        waits_mark_due(log);
    if (!votes->has_news && !votes->is_incomplete)
        return 0;
    unsigned work = votes->has_news;
    votes->has_news = false;
    log->parts.needs_room = false;
    votes->is_incomplete = !step_marked_rows(txns, log);
    if (votes->may_commit) {
        /* Records need a timestamp. */
        votes->may_commit = log->env->clock_is_pending || !commit_rows(txns, log);
        votes->is_incomplete |= votes->may_commit;
    }
    if (log->chain.position == end_pos)
        return work;
    if (log->parts.append_waits && !log->tail.parts->is_locked) {
        log->parts.append_waits = false;
        log->parts.unlocked_until_ns = log->env->now_ns + APPENDS_TURN_NS;
    }
    resume_followers(log);
    return 1;
}

static uint64_t step_due_ns(const struct node_log *log)
{
    const struct log_votes *votes = log->parts.votes;
    uint64_t retry_ns = log->env->now_ns + STEP_RETRY_NS;
    if (log->core.role != LEAT_LEADER)
        return UINT64_MAX;
    if (!log->tail_is_valid || !may_decide(log))
        return retry_ns;
    if (votes->term != log->core.term || votes->has_news)
        return 0;
    return votes->is_incomplete && retry_ns < votes->due_ns ? retry_ns : votes->due_ns;
}

uint64_t txn_deadline_ns(const struct node_log *log, uint64_t due_ns)
{
    uint64_t step_ns = step_due_ns(log);
    return step_ns < due_ns ? step_ns : due_ns;
}
