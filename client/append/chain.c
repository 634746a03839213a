/* SPDX-License-Identifier: Apache-2.0
 *
 * Chained conditions (chain.h).
 */
#include "client_private.h"

/* NOLINTNEXTLINE(misc-redundant-expression) */
_Static_assert(LEAT_CHAINED == LEAT_RING_CHAINED, "one flag, two headers");

#define NEVER  UINT64_MAX /* a condition that no log meets */
#define ASK_NS (1000 * CLIENT_MS)

static bool chain_continues(const struct client_log *log, uint64_t condition)
{
    return log->chain.sequence != 0 && log->chain.sequence + 1 == log->next_sequence &&
           condition == (log->chain.end_offset | LEAT_CHAINED);
}

int client_chain_admit(const struct leat_client *client, struct client_log *log, uint64_t condition)
{
    if (client->has_chains || log->chain.is_answered || !chain_continues(log, condition))
        return LEAT_OK;
    uint64_t now_ns = client_now_ns();
    if (now_ns - log->chain.asked_ns >= ASK_NS) { /* the nodes may have been upgraded */
        log->chain.asked_ns = now_ns;
        log->attach_count = 0;
    }
    return LEAT_EAGAIN;
}

uint64_t client_chain_link(const struct leat_client *client, struct client_log *log,
                           uint64_t condition, uint32_t record_count)
{
    struct client_chain *chain = &log->chain;
    uint64_t offset = condition & ~LEAT_CHAINED;
    if (condition != offset && !chain_continues(log, condition))
        condition = NEVER;
    else if (condition != offset && !client->has_chains)
        condition = chain->is_stored ? offset : NEVER;
    *chain = (struct client_chain){.sequence = log->next_sequence,
                                   .end_offset = offset + record_count,
                                   .asked_ns = chain->asked_ns};
    return condition;
}
