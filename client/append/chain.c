/* SPDX-License-Identifier: Apache-2.0
 *
 * Chained conditions (chain.h).
 */
#include "client_private.h"

/* NOLINTNEXTLINE(misc-redundant-expression) */
_Static_assert(LEAT_CHAINED == LEAT_RING_CHAINED, "one flag, two headers");

#define NEVER  UINT64_MAX /* a condition that no log meets */
#define ASK_NS (1000 * CLIENT_MS)

static bool chain_continues(const struct client_log *log, const struct client_wish *wish)
{
    return log->chain.sequence != 0 && log->chain.sequence + 1 == log->next_sequence &&
           wish->condition == (log->chain.end_offset | LEAT_CHAINED);
}

int client_chain_admit(const struct leat_client *client, struct client_log *log,
                       const struct client_wish *wish)
{
    if (client->has_chains || log->chain.is_answered || !chain_continues(log, wish))
        return LEAT_OK;
    uint64_t now_ns = client_now_ns();
    if (now_ns - log->chain.asked_ns >= ASK_NS) { /* the nodes may have been upgraded */
        log->chain.asked_ns = now_ns;
        log->attach_count = 0;
    }
    return LEAT_EAGAIN;
}

uint64_t client_chain_link(const struct leat_client *client, struct client_log *log,
                           const struct client_wish *wish)
{
    struct client_chain *chain = &log->chain;
    uint64_t offset = wish->condition & ~LEAT_CHAINED, condition = wish->condition;
    if (wish->kind == LEAT_RING_PART)
        return condition;
    if (condition != offset && !chain_continues(log, wish))
        condition = NEVER;
    else if (condition != offset && !client->has_chains)
        condition = chain->is_stored ? offset : NEVER;
    *chain = (struct client_chain){.sequence = log->next_sequence,
                                   .end_offset = offset + wish->record_count,
                                   .asked_ns = chain->asked_ns};
    return condition;
}
