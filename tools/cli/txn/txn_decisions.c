/* SPDX-License-Identifier: Apache-2.0 */
#include "txn/txn_decisions.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

static int txn_compare(const void *a, const void *b)
{
    const struct leat_txn_name *one = a, *other = b; /* the first field */
    int order = memcmp(&one->client, &other->client, sizeof(one->client));
    return order != 0 ? order : (one->number > other->number) - (one->number < other->number);
}

static void txn_free(void *item)
{
    struct decided_txn *txn = item;
    free(txn->parts);
    free(txn);
}

/* NULL: no memory. */
static struct decided_txn *txn_of(struct decisions *decisions, const struct leat_txn_name *name)
{
    struct decided_txn **found = tfind(name, &decisions->open, txn_compare);
    if (found)
        return *found;
    struct decided_txn *txn = calloc(1, sizeof(*txn));
    if (txn) {
        txn->name = *name;
        if (tsearch(txn, &decisions->open, txn_compare))
            return txn;
    }
    free(txn);
    decisions->lacks_memory = true;
    return NULL;
}

/* NULL: no memory, or a client has given its logs different lists. */
static struct decided_part *part_of(struct decisions *decisions, struct decided_txn *txn,
                                    uint32_t log_id)
{
    for (unsigned i = 0; i < txn->count; i++) {
        if (txn->parts[i].log_id == log_id)
            return &txn->parts[i];
    }
    if (txn->count == UINT8_MAX)
        return NULL;
    struct decided_part *parts = realloc(txn->parts, (txn->count + 1u) * sizeof(*parts));
    decisions->lacks_memory |= !parts;
    if (!parts)
        return NULL;
    txn->parts = parts;
    parts[txn->count] = (struct decided_part){.log_id = log_id};
    return &parts[txn->count++];
}

static void participants_take(struct decisions *decisions, struct decided_txn *txn,
                              const struct leat_part_head *head)
{
    const struct leat_participant *participants = (const void *)(head + 1);
    for (unsigned i = 0; i < head->count; i++) {
        struct decided_part *part = part_of(decisions, txn, participants[i].log_id);
        if (!part)
            return;
        part->began_pos = participants[i].began_pos;
        part->record_count = (uint16_t)participants[i].record_count;
    }
    txn->is_whole = true;
}

unsigned decided_count(const struct decided_txn *txn, enum part_decision decision)
{
    unsigned count = 0;
    for (unsigned i = 0; i < txn->count; i++)
        count += txn->parts[i].decision == decision;
    return count;
}

/* PART_UNSEEN: the frame decides nothing. */
static enum part_decision decision_of(const struct leat_frame *frame, const void *payload)
{
    const struct leat_part_head *head = payload;
    const struct leat_decide_payload *decide = payload;
    if (leat_frame_type(frame) == LEAT_FRAME_PREPARE)
        return head->error == 0 ? PART_PREPARED : PART_REFUSED;
    if (leat_frame_type(frame) != LEAT_FRAME_DECIDE)
        return PART_UNSEEN;
    return decide->verdict == LEAT_VERDICT_COMMIT  ? PART_COMMITTED
           : decide->verdict == LEAT_VERDICT_ABORT ? PART_ABORTED
                                                   : PART_UNSEEN;
}

static bool all_agree(const struct decided_txn *txn)
{
    unsigned refused = decided_count(txn, PART_REFUSED);
    return txn->is_whole &&
           (decided_count(txn, PART_COMMITTED) == txn->count ||
            (refused > 0 && refused + decided_count(txn, PART_ABORTED) == txn->count));
}

void decisions_take(struct decisions *decisions, uint32_t log_id, bool is_due,
                    const struct leat_frame *frame, const void *payload)
{
    enum part_decision decision = decision_of(frame, payload);
    /* Both payloads begin with the name. */
    bool forgets = leat_frame_type(frame) == LEAT_FRAME_DECIDE &&
                   ((const struct leat_decide_payload *)payload)->verdict == LEAT_VERDICT_FORGET;
    struct decided_txn **forgotten = forgets ? tfind(payload, &decisions->open, txn_compare) : NULL;
    if (forgotten)
        (*forgotten)->is_forgotten = true;
    struct decided_txn *txn = decision != PART_UNSEEN ? txn_of(decisions, payload) : NULL;
    if (txn && leat_frame_type(frame) == LEAT_FRAME_PREPARE)
        participants_take(decisions, txn, payload);
    struct decided_part *part = txn ? part_of(decisions, txn, log_id) : NULL;
    if (!part)
        return;
    part->decision = (uint8_t)decision;
    part->first_offset = frame->offset;
    if (decision == PART_COMMITTED)
        part->record_count = (uint16_t)((const struct leat_decide_payload *)payload)->record_count;
    txn->time_ns = frame->time_ns;
    txn->is_due |= is_due && decision == PART_COMMITTED;
    if (!all_agree(txn))
        return;
    decisions->agreed++;
    (void)tdelete(txn, &decisions->open, txn_compare);
    txn_free(txn);
}

struct visitor {
    void (*visit)(void *context, const struct decided_txn *txn);
    void *context;
};

static void node_visit(const void *node, VISIT when, void *closure)
{
    const struct visitor *visitor = closure;
    if (when == postorder || when == leaf)
        visitor->visit(visitor->context, *(struct decided_txn *const *)node);
}

void decisions_end(struct decisions *decisions,
                   void (*visit)(void *context, const struct decided_txn *txn), void *context)
{
    if (visit)
        twalk_r(decisions->open, node_visit, &(struct visitor){visit, context});
    tdestroy(decisions->open, txn_free);
    decisions->open = NULL;
}
