/* SPDX-License-Identifier: Apache-2.0
 *
 * Log 0's leader asks a log to refuse all parts before it deletes that log (TX11). See txn.h.
 */
#include "txn.h"

#define DRAIN_RETRY_NS 2000000u

/* NULL: all places are taken. A deletion keeps its place until it has used the answer, or for an
 * election timeout. Otherwise many deletions would evict each other before any answer arrives. */
static struct txn_drain *drain_place(struct txn_table *txns, uint32_t log_id)
{
    uint64_t now_ns = txns->env->now_ns;
    struct txn_drain *oldest = &txns->drains[0];
    for (struct txn_drain *drain = oldest; drain < txns->drains + TXN_DRAINED_LOGS; drain++) {
        if (drain->log_id == log_id)
            return drain;
        if (drain->kept_until_ns < oldest->kept_until_ns)
            oldest = drain;
    }
    if (now_ns < oldest->kept_until_ns)
        return NULL;
    *oldest = (struct txn_drain){.log_id = log_id,
                                 .kept_until_ns = now_ns + txns->env->config->election_max_ns};
    return oldest;
}

bool txn_drain(struct txn_table *txns, uint32_t log_id)
{
    uint64_t now_ns = txns->env->now_ns;
    struct txn_drain *drain = drain_place(txns, log_id);
    if (!drain) {
        txns->counters.drains_delayed++;
        return false;
    }
    if (!drain->is_drained && now_ns - drain->asked_ns >= DRAIN_RETRY_NS) {
        drain->asked_ns = now_ns;
        note_send(txns, &(struct leat_wire_note){.to_log = log_id,
                                                 .kind = LEAT_NOTE_CLOSE,
                                                 .reach = note_reach(txns, drain->asks++)});
    }
    if (drain->is_drained)
        drain->kept_until_ns = now_ns;
    return drain->is_drained;
}

void drain_take(struct txn_table *txns, uint32_t log_id)
{
    for (unsigned i = 0; i < TXN_DRAINED_LOGS; i++)
        txns->drains[i].is_drained |= txns->drains[i].log_id == log_id;
}
