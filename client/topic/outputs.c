/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps the output of consumers and groups in the order of their commits. Another process's
 * transaction may be committed while one of its logs has not yet published it. This client's
 * records could overtake it there. A tail waits for it. Tests: tests/system/topics/test_topics.py.
 */
#include "append/txn_private.h"
#include "topic/topic_private.h"

static bool is_settled(const struct topic_outputs *outputs, uint32_t log)
{
    for (uint32_t i = 0; i < outputs->count; i++) {
        if (outputs->logs[i] == log)
            return true;
    }
    return false;
}

int topic_outputs_settle(struct topic_outputs *outputs, struct leat_client *client,
                         uint64_t deadline_ns)
{
    const struct client_txn *txn = client->txn;
    if (!leat_uuid_equal(&outputs->identity, &client->id))
        outputs->count = 0; /* logs keep the order of one identity only */
    outputs->identity = client->id;
    for (unsigned i = 0; txn && txn->state == TXN_OPEN && txn->error == LEAT_OK && i < txn->count;
         i++) {
        uint32_t log = client->logs[txn->parts[i].place].log_id;
        if (txn->parts[i].record_count == 0 || is_settled(outputs, log))
            continue;
        int rc = topic_log_end(client, log, deadline_ns, NULL, NULL);
        if (rc != LEAT_OK) /* nothing was sent, so the outcome is "no" */
            return rc == LEAT_EDEADLINE || rc == LEAT_ECLOSED ? LEAT_EAGAIN : rc;
        outputs->count %= LEAT_LOGS_FEW;
        outputs->logs[outputs->count++] = log;
    }
    return LEAT_OK;
}
