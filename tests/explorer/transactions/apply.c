/* SPDX-License-Identifier: Apache-2.0 */
/* What frames do to a table, what leaders say, and what an event changes. */
#include "model.h"

#include <string.h>

bool table_bars(const struct table *table, unsigned txn)
{
    return table->is_closed || began_pos(txn) < table->floor || table->bar == began_pos(txn) + 1;
}

static void table_publish(const struct model *model, unsigned log, struct table *table,
                          unsigned txn)
{
    uint8_t condition = model->condition[txn][log];
    if (table->published & bit(txn))
        table->verdict = VERDICT_TWICE;
    else if (condition != NO_CONDITION && condition != table->next_offset)
        table->verdict = VERDICT_CONDITION;
    else if (table->is_fenced)
        table->verdict = VERDICT_FENCE;
    if (table->published == 0)
        table->first_published = (uint8_t)txn;
    table->published |= bit(txn);
    table->next_offset++;
}

static void table_bar(const struct model *model, struct table *table, uint8_t position)
{
    if (has(model, RULE_TX3_FLOOR) && table->floor < table->bar)
        table->floor = table->bar;
    table->bar = position + 1;
}

static void table_apply(const struct model *model, unsigned log, struct table *table,
                        struct frame frame)
{
    uint8_t own = bit(frame.txn);
    switch (frame.kind) {
    case FRAME_YES:
        table->voted |= own;
        table->undecided |= own;
        break;
    case FRAME_NO:
        table->voted |= own;
        table->refused |= own;
        break;
    case FRAME_COMMIT:
        table->undecided &= ~own;
        table->committed |= own;
        if (has(model, RULE_TX7_BATCH))
            table_publish(model, log, table, frame.txn);
        break;
    case FRAME_RECORDS:
        table_publish(model, log, table, frame.txn);
        break;
    case FRAME_ABORT:
    case FRAME_FORGET:
        table->undecided &= ~own;
        table->committed &= ~own;
        break;
    case FRAME_BAR:
        table_bar(model, table, began_pos(frame.txn));
        break;
    case FRAME_OTHER_BAR:
        table_bar(model, table, frame.txn);
        break;
    case FRAME_APPEND:
        table->next_offset++;
        break;
    case FRAME_FENCE:
        table->is_fenced = true;
        break;
    case FRAME_TRIM:
        table->trimmed |= frame.txn;
        break;
    default:
        table->is_closed = true;
    }
}

struct table tail_of(const struct model *model, unsigned log, const struct leader *leader)
{
    struct table tail = leader->committed;
    for (unsigned at = 0; at < leader->frame_count; at++)
        table_apply(model, log, &tail, leader->frames[at]);
    return tail;
}

/* ---- statements ---- */

/* take_without_row() in node/txn/votes.c */
static bool is_absent(const struct model *model, const struct table *committed,
                      const struct table *tail, unsigned txn, bool has_memos)
{
    const struct table *table = has(model, RULE_TX1_ABSENT) ? committed : tail;
    if ((rows_of(table) | rows_of(tail)) & bit(txn))
        return !has(model, RULE_TX3_ROW) && table_bars(table, txn);
    return !has(model, RULE_TX3_BAR) || table_bars(table, txn) ||
           (has_memos && (table->voted & bit(txn)));
}

/* An answer reaches whoever leads the asker's log by then. Its position of 0 is below any floor. */
static bool answer_is_barred(unsigned log, const struct table *committed, const struct table *tail,
                             unsigned txn, const struct statements *said)
{
    return (said->asked & bit(log)) && (said->prepared & ~bit(log)) && committed->floor > 0 &&
           !((rows_of(committed) | rows_of(tail)) & bit(txn));
}

/* note_of_row() in node/txn/votes.c. A row without its PREPARE frame does not know whom to ask. */
static void row_speak(const struct model *model, unsigned log, const struct table *committed,
                      const struct table *tail, unsigned txn, struct statements *said)
{
    if (rows_of(has(model, RULE_TX1_VOTE) ? committed : tail) & bit(txn))
        said->prepared |= bit(log);
    if (tail->committed & bit(txn))
        said->prepared |= model->logs_of[txn];
    if ((has(model, RULE_TX4_DURABLE) ? committed : tail)->committed & bit(txn))
        said->published |= bit(log);
    if ((tail->undecided & bit(txn)) && (said->absent & ~bit(log)))
        said->is_aborted = true;
    said->asked |= has(model, RULE_TX3_ANSWER) ? 0 : bit(log);
    said->insists |= has(model, RULE_TX3_INSIST) && !(tail->trimmed & bit(txn));
}

void leader_speak(const struct model *model, unsigned log, const struct leader *leader,
                  bool has_memos, struct statements said[TXNS_MAX])
{
    const struct table *committed = &leader->committed;
    const struct table tail = tail_of(model, log, leader);
    const struct table *completed = has(model, RULE_TX1_CLIENT) ? committed : &tail;
    for (unsigned txn = 0; txn < model->txn_count; txn++) {
        if (!(model->logs_of[txn] & bit(log)))
            continue;
        if (rows_of(&tail) & bit(txn))
            row_speak(model, log, committed, &tail, txn, &said[txn]);
        if (is_absent(model, committed, &tail, txn, has_memos) ||
            answer_is_barred(log, committed, &tail, txn, &said[txn]))
            said[txn].absent |= bit(log);
        if (completed->voted & ~completed->refused & bit(txn))
            said[txn].client_yes |= bit(log);
        said[txn].client_no |=
            (completed->refused & bit(txn)) || (!has(model, RULE_TX5) && said[txn].absent != 0);
    }
}

/* A statement can be used at any later time, so sending it at once loses no schedule. */
static void state_speak(const struct model *model, struct state *state)
{
    for (unsigned at = 0; at < model->log_count; at++) {
        const struct log *log = &state->logs[at];
        const struct table *committed = &log->leader.committed;
        leader_speak(model, at, &log->leader, true, state->said);
        if (log->has_deposed)
            leader_speak(model, at, &log->deposed, true, state->said);
        if (model->budgets[BUDGET_DELETIONS] > 0 &&
            (committed->is_closed || !has(model, RULE_TX11_CLOSE)) &&
            (rows_of(committed) == 0 || !has(model, RULE_TX11_DRAIN)))
            state->drained |= bit(at);
        for (unsigned txn = 0; txn < model->txn_count; txn++) {
            if (log->is_deleted && has(model, RULE_TX11_ABSENT))
                state->said[txn].absent |= model->logs_of[txn] & bit(at);
        }
    }
}

/* ---- events ---- */

static void seal(const struct model *model, struct state *state, struct leader *leader,
                 struct frame frame)
{
    leader->frames[leader->frame_count++] = frame;
    if (frame.kind == FRAME_COMMIT && !has(model, RULE_TX7_BATCH))
        leader->frames[leader->frame_count++] = (struct frame){FRAME_RECORDS, frame.txn};
    state->spent[BUDGET_APPENDS] += frame.kind == FRAME_APPEND;
    state->spent[BUDGET_FENCES] += frame.kind == FRAME_FENCE;
    state->spent[BUDGET_TRIMS] += frame.kind == FRAME_TRIM;
    state->spent[BUDGET_DELETIONS] += frame.kind == FRAME_CLOSE;
    state->spent[BUDGET_BARS] += frame.kind == FRAME_OTHER_BAR;
}

static void leader_cut(struct leader *leader, unsigned count)
{
    while (leader->frame_count > count)
        leader->frames[--leader->frame_count] = (struct frame){0};
}

static void commit_first(const struct model *model, unsigned at, struct log *log)
{
    struct leader *leader = &log->leader;
    table_apply(model, at, &leader->committed, leader->frames[0]);
    memmove(leader->frames, leader->frames + 1, (WINDOW_MAX - 1) * sizeof(struct frame));
    leader_cut(leader, leader->frame_count - 1u);
    log->may_return = false;
}

static void elect(const struct model *model, struct log *log, struct leader successor)
{
    if (model->has_deposed)
        log->deposed = log->leader;
    log->has_deposed = log->may_return = model->has_deposed;
    log->leader = successor;
}

void event_apply(const struct model *model, struct state *state, struct event event)
{
    struct log *log = &state->logs[event.node];
    struct leader successor = log->leader;
    switch (event.kind) {
    case EVENT_SEAL:
    case EVENT_SEAL_DEPOSED:
        seal(model, state, event.kind == EVENT_SEAL ? &log->leader : &log->deposed,
             (struct frame){event.other, event.choice});
        break;
    case EVENT_COMMIT:
        commit_first(model, event.node, log);
        break;
    case EVENT_ELECT:
    case EVENT_RETURN:
        leader_cut(&successor, event.other);
        elect(model, log, event.kind == EVENT_ELECT ? successor : log->deposed);
        state->spent[BUDGET_ELECTIONS]++;
        break;
    default:
        log->is_deleted = true;
        state->spent[BUDGET_DELETIONS] += !has(model, RULE_TX11_CLOSE);
    }
    state_speak(model, state);
}
