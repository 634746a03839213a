/* SPDX-License-Identifier: Apache-2.0
 *
 * Tail queries. One query serves all tickets that came before it. A node's worker takes only 64
 * queries, so the others wait here (KF12).
 */
#include "partition/owner.h"

#define TAILS_MAX 16u
#define RETRY_MS  20

static uint64_t last_ticket;
static unsigned out_count;

uint64_t tail_ask(struct owner *owner)
{
    kafka.has_worked = true;
    owner_wake(owner);
    return owner->tail.wanted = ++last_ticket;
}

void tail_cancel(struct owner *owner)
{
    out_count -= owner->tail.is_out;
    owner->tail.is_out = false;
    leat_tail_cancel(kafka.client, owner->partition->log);
}

void tail_turn(struct owner *owner)
{
    struct tail *tail = &owner->tail;
    uint64_t offset;
    int rc = tail->is_out ? leat_tail_poll(kafka.client, owner->partition->log, NULL, &offset) : 0;
    if (rc != 0) {
        tail->is_out = false;
        tail->retry_ms = rc < 0 ? kafka.now_ms + RETRY_MS : 0;
        out_count--;
        kafka.has_worked = true;
    }
    if (rc > 0) {
        tail->answered = tail->asked;
        owner->partition->reached_ms = kafka.now_ms;
        tail->offset = (int64_t)offset;
    }
    if (tail->is_out || tail->wanted <= tail->answered || out_count == TAILS_MAX ||
        kafka.now_ms < tail->retry_ms)
        return;
    rc = leat_tail_start(kafka.client, owner->partition->log, LEAT_ACK_DURABLE);
    tail->is_out = rc == LEAT_OK;
    tail->retry_ms = rc == LEAT_OK || rc == LEAT_EAGAIN ? 0 : kafka.now_ms + RETRY_MS;
    tail->asked = tail->wanted;
    out_count += tail->is_out;
}

struct tail_wait {
    const struct partition *partition;
    uint64_t ticket;
    int64_t offset;
};

static bool tail_is_reached(void *argument)
{
    struct tail_wait *wait = argument;
    const struct owner *owner = wait->partition->owner;
    if (!owner || owner->is_ending)
        return true;
    if (owner->tail.answered < wait->ticket)
        return false;
    wait->offset = MIN(wait->offset, owner->tail.offset);
    return !owner->ledger || owner->ledger->end >= wait->offset;
}

bool tail_await(struct partition *partition, uint64_t ticket, int64_t deadline_ms,
                const bool *canceled)
{
    struct tail_wait wait = {partition, ticket, INT64_MAX};
    return wait_for(tail_is_reached, &wait, deadline_ms, canceled) && partition->owner &&
           !partition->owner->is_ending;
}
