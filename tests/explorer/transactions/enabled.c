/* SPDX-License-Identifier: Apache-2.0 */
/* The events that can happen in a state. */
#include "model.h"

#include <stdlib.h>

static void add(struct events *events, struct event event, unsigned other, unsigned choice)
{
    if (events->count == EVENTS_MAX)
        abort();
    event.other = (uint8_t)other;
    event.choice = (uint8_t)choice;
    events->event[events->count++] = event;
}

static bool may_spend(const struct model *model, const struct state *state, enum budget budget)
{
    return state->spent[budget] < model->budgets[budget];
}

static bool is_locked(const struct model *model, unsigned log, const struct table *tail)
{
    for (unsigned txn = 0; txn < model->txn_count; txn++) {
        if ((tail->undecided & bit(txn)) && model->condition[txn][log] != NO_CONDITION)
            return true;
    }
    return false;
}

/* part_judge() in node/txn/prepare.c */
static bool votes_yes(const struct model *model, unsigned log, const struct table *tail,
                      unsigned txn)
{
    uint8_t condition = model->condition[txn][log];
    if (table_bars(tail, txn) || tail->is_fenced || (rows_of(tail) & bit(txn)) ||
        (unsigned)__builtin_popcount(rows_of(tail)) == model->rows ||
        (is_locked(model, log, tail) && has(model, RULE_TX8_PARTS)))
        return false;
    return condition == NO_CONDITION ||
           (condition == tail->next_offset && (!tail->undecided || !has(model, RULE_TX8_ALONE)));
}

/* row_step() and commit_rows() in node/txn/decide.c, and take_without_row() in votes.c */
void decisions_list(const struct model *model, const struct statements said[TXNS_MAX],
                    struct event seal, const struct leader *leader, struct events *events)
{
    const struct table *committed = &leader->committed;
    const struct table tail = tail_of(model, seal.node, leader);
    unsigned commit_frames = has(model, RULE_TX7_BATCH) ? 1 : 2;
    for (unsigned txn = 0; txn < model->txn_count; txn++) {
        const struct statements *heard = &said[txn];
        uint8_t own = bit(txn);
        uint8_t others = model->logs_of[txn] & ~bit(seal.node);
        uint8_t done = heard->published | (has(model, RULE_TX4_ABSENT) ? heard->absent : 0);
        if (others == model->logs_of[txn])
            continue;
        if (((has(model, RULE_TX7_ONCE) ? &tail : committed)->undecided & own & ~tail.trimmed) &&
            ((rows_of(committed) & own) || !has(model, RULE_TX1_OWN)) &&
            (others & ~heard->prepared) == 0 &&
            leader->frame_count + commit_frames <= model->window)
            add(events, seal, FRAME_COMMIT, txn);
        if ((tail.undecided & own) &&
            ((others & heard->absent) || heard->is_aborted || !has(model, RULE_TX2)))
            add(events, seal, FRAME_ABORT, txn);
        if ((tail.committed & committed->committed & own) &&
            ((others & ~done) == 0 || !has(model, RULE_TX4_WAIT)))
            add(events, seal, FRAME_FORGET, txn);
        if (heard->insists && !((rows_of(&tail) | rows_of(committed)) & own) &&
            !table_bars(&tail, txn))
            add(events, seal, FRAME_BAR, txn);
    }
}

/* A client's part may arrive at any time, and again. The session table admits it once. */
static void requests_list(const struct model *model, const struct state *state, struct event seal,
                          const struct leader *leader, struct events *events)
{
    const struct table *committed = &leader->committed;
    const struct table tail = tail_of(model, seal.node, leader);
    uint8_t passed = committed->voted & (has(model, RULE_TX10) ? ~rows_of(committed) : 0xff);
    for (unsigned txn = 0; txn < model->txn_count; txn++) {
        if ((model->logs_of[txn] & bit(seal.node)) &&
            (!(tail.voted & bit(txn)) || !has(model, RULE_TX3_ONCE)))
            add(events, seal, votes_yes(model, seal.node, &tail, txn) ? FRAME_YES : FRAME_NO, txn);
    }
    if (may_spend(model, state, BUDGET_APPENDS) &&
        (!is_locked(model, seal.node, &tail) || !has(model, RULE_TX8_APPENDS)))
        add(events, seal, FRAME_APPEND, 0);
    if (may_spend(model, state, BUDGET_FENCES) && (!tail.undecided || !has(model, RULE_TX9_FENCE)))
        add(events, seal, FRAME_FENCE, 0);
    if (may_spend(model, state, BUDGET_TRIMS) && (passed & ~tail.trimmed))
        add(events, seal, FRAME_TRIM, passed);
    if (may_spend(model, state, BUDGET_DELETIONS) && !tail.is_closed && has(model, RULE_TX11_CLOSE))
        add(events, seal, FRAME_CLOSE, 0);
    if (may_spend(model, state, BUDGET_BARS)) {
        add(events, seal, FRAME_OTHER_BAR, 0);
        add(events, seal, FRAME_OTHER_BAR, began_pos(TXNS_MAX));
    }
}

static void seals_list(const struct model *model, const struct state *state, struct event seal,
                       const struct leader *leader, struct events *events)
{
    if (leader->frame_count == model->window)
        return;
    requests_list(model, state, seal, leader, events);
    decisions_list(model, state->said, seal, leader, events);
}

/* A deleted log runs on, because its nodes hear of the deletion one by one. */
void events_list(const struct model *model, const struct state *state, struct events *ret_events)
{
    ret_events->count = 0;
    for (unsigned at = 0; at < model->log_count; at++) {
        const struct log *log = &state->logs[at];
        uint8_t node = (uint8_t)at;
        seals_list(model, state, (struct event){.kind = EVENT_SEAL, .node = node}, &log->leader,
                   ret_events);
        if (log->has_deposed)
            seals_list(model, state, (struct event){.kind = EVENT_SEAL_DEPOSED, .node = node},
                       &log->deposed, ret_events);
        if (log->leader.frame_count > 0)
            add(ret_events, (struct event){.kind = EVENT_COMMIT, .node = node}, 0, 0);
        if ((state->drained & bit(at)) && !log->is_deleted &&
            (has(model, RULE_TX11_CLOSE) || may_spend(model, state, BUDGET_DELETIONS)))
            add(ret_events, (struct event){.kind = EVENT_DELETE, .node = node}, 0, 0);
        if (!may_spend(model, state, BUDGET_ELECTIONS))
            continue;
        for (unsigned kept = 0; kept <= log->leader.frame_count; kept++)
            add(ret_events, (struct event){.kind = EVENT_ELECT, .node = node}, kept, 0);
        if (log->may_return)
            add(ret_events, (struct event){.kind = EVENT_RETURN, .node = node}, 0, 0);
    }
}
