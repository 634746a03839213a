/* SPDX-License-Identifier: Apache-2.0 */
/* What must hold in every state. */
#include "model.h"

const char *const verdict_texts[VERDICT_COUNT] = {
    [VERDICT_OK] = "no violation",
    [VERDICT_PARTIAL] = "one log publishes a transaction and another never will",
    [VERDICT_TWICE] = "records are published twice",
    [VERDICT_FALSE_OK] = "the client hears ok, and a log never publishes",
    [VERDICT_FALSE_NO] = "the client hears no, and a log publishes",
    [VERDICT_CONDITION] = "records miss the offset of their condition",
    [VERDICT_ORDER] = "two logs order conditional transactions differently",
    [VERDICT_FENCE] = "records follow the fence that shut their writer out",
    [VERDICT_TAIL] = "a tail misses a committed transaction",
    [VERDICT_STUCK] = "a row stands, and no leader can do anything",
};

/* The logs that have given the transaction up for good. */
static uint8_t logs_without(const struct model *model, const struct state *state, unsigned txn)
{
    uint8_t logs = 0;
    for (unsigned at = 0; at < model->log_count; at++) {
        const struct leader *leader = &state->logs[at].leader;
        const struct table *table = &leader->committed;
        bool has_records = leader->frame_count > 0 && leader->frames[0].kind == FRAME_RECORDS;
        if (!((table->published | table->undecided) & bit(txn)) && !has_records &&
            ((table->voted & bit(txn)) || table_bars(table, txn)))
            logs |= bit(at);
    }
    return logs & model->logs_of[txn];
}

static uint8_t logs_with(const struct model *model, const struct state *state, unsigned txn)
{
    uint8_t logs = 0;
    for (unsigned at = 0; at < model->log_count; at++)
        logs |= state->logs[at].leader.committed.published & bit(txn) ? bit(at) : 0;
    return logs;
}

/* tail_awaits_parts() in node/request/tail.c */
static uint8_t logs_answering_tails(const struct model *model, const struct state *state)
{
    uint8_t logs = 0;
    for (unsigned at = 0; at < model->log_count; at++) {
        const struct table *table = &state->logs[at].leader.committed;
        if (!has(model, RULE_TX9_TAIL) ||
            (table->undecided == 0 && (table->committed & ~table->published) == 0))
            logs |= bit(at);
    }
    return logs;
}

static enum verdict check_txn(const struct model *model, const struct state *state, unsigned txn)
{
    const struct statements *said = &state->said[txn];
    uint8_t with = logs_with(model, state, txn);
    uint8_t without = logs_without(model, state, txn);
    bool is_acknowledged = said->client_yes == model->logs_of[txn];
    if (with && without)
        return VERDICT_PARTIAL;
    if (is_acknowledged && without)
        return VERDICT_FALSE_OK;
    if (said->client_no && with)
        return VERDICT_FALSE_NO;
    /* Without TX1, a vote can be missing for a while. The search goes on to the partial result. */
    if ((with || is_acknowledged) && (model->without & ~(1u << RULE_TX9_TAIL)) == 0 &&
        (model->logs_of[txn] & ~with & logs_answering_tails(model, state)))
        return VERDICT_TAIL;
    return VERDICT_OK;
}

static bool orders_differ(const struct model *model, const struct state *state)
{
    uint8_t firsts = 0;
    for (unsigned at = 0; at < model->log_count; at++) {
        const struct table *table = &state->logs[at].leader.committed;
        if (table->published == (bit(0) | bit(1)) && model->condition[0][at] != NO_CONDITION &&
            model->condition[1][at] != NO_CONDITION)
            firsts |= bit(table->first_published);
    }
    return firsts == (bit(0) | bit(1));
}

/* Suppose that all clients are dead, all notes lost and all memos forgotten. The leaders must then
 * get on by asking each other. No frame undoes another, so they end with no rows. */
static bool is_stuck(const struct model *model, const struct state *state)
{
    struct statements said[TXNS_MAX] = {0};
    struct events events;
    uint8_t rows = 0;
    for (unsigned at = 0; at < model->log_count; at++) {
        const struct log *log = &state->logs[at];
        if (!log->is_deleted && log->leader.frame_count > 0)
            return false;
        if (!log->is_deleted) {
            rows |= rows_of(&log->leader.committed);
            leader_speak(model, at, &log->leader, false, said);
        }
        for (unsigned txn = 0; txn < model->txn_count; txn++)
            said[txn].absent |= log->is_deleted && has(model, RULE_TX11_ABSENT) ? bit(at) : 0;
    }
    events.count = 0;
    for (unsigned at = 0; at < model->log_count; at++) {
        if (!state->logs[at].is_deleted)
            decisions_list(model, said, (struct event){.node = (uint8_t)at},
                           &state->logs[at].leader, &events);
    }
    return rows != 0 && events.count == 0;
}

enum verdict check_state(const struct model *model, const struct state *state)
{
    enum verdict verdict = VERDICT_OK;
    for (unsigned at = 0; at < model->log_count && verdict == VERDICT_OK; at++)
        verdict = state->logs[at].leader.committed.verdict;
    for (unsigned txn = 0; txn < model->txn_count && verdict == VERDICT_OK; txn++)
        verdict = check_txn(model, state, txn);
    if (verdict != VERDICT_OK)
        return verdict;
    if (orders_differ(model, state))
        return VERDICT_ORDER;
    return is_stuck(model, state) ? VERDICT_STUCK : VERDICT_OK;
}

bool is_finished(const struct model *model, const struct state *state)
{
    bool is_published = false;
    for (unsigned at = 0; at < model->log_count; at++) {
        if (rows_of(&state->logs[at].leader.committed) != 0)
            return false;
    }
    for (unsigned txn = 0; txn < model->txn_count; txn++)
        is_published |= logs_with(model, state, txn) == model->logs_of[txn];
    return is_published;
}
