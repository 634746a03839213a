/* SPDX-License-Identifier: Apache-2.0
 *
 * See gap_repair.h.
 */
#include "gap_repair.h"

#include "assemble.h"
#include "logs.h"

#define NAK_DELAY_NS    200000u /* about one round trip on any of our ports */
#define NAK_WAIT_NS_MAX 12000000u
#define NAK_BYTES_MAX   (256u << 10)

static void nak_send(struct node_log *log, uint64_t begin, uint64_t end)
{
    struct leat_message nak = {
        .kind = LEAT_MESSAGE_NAK,
        .from = log->core.config.self,
        .to = log->core.leader,
        .term = log->core.term,
        .from_name = log->core.name,
        .from_incarnation = log->core.incarnation,
        .to_incarnation = log->core.leader_incarnation,
        .begin_pos = begin,
        .end_pos = end,
        .memory_pos = log->core.memory_pos,
        .durable_pos = log->core.durable_pos,
    };
    log->counters.naks_sent++;
    log_send_message(log, &nak);
}

/* Asks for the first gap once it has stood for a round trip; for the same one again after twice as
 * long each time, since what is answered in full each time may be what does not arrive. */
void log_nak(struct node_log *log, uint64_t now_ns)
{
    struct node_assembler *assembler = &log->assembler;
    if (assembler->count == 0 || log->core.role != LEAT_FOLLOWER || !log->core.reconciled) {
        assembler->gap_since_ns = 0;
        return;
    }
    uint64_t begin = assembler_verified(log)->position;
    uint64_t end = assembler->intervals[0].begin;
    if (end <= begin) { /* contiguous: an incomplete frame; its end is still to come */
        begin = assembler->intervals[0].end;
        end = assembler->count > 1 ? assembler->intervals[1].begin : begin;
    }
    if (begin >= end) {
        assembler->gap_since_ns = 0;
        return;
    }
    if (assembler->gap_since_ns == 0)
        assembler->gap_since_ns = now_ns;
    if (begin != assembler->nak_begin)
        assembler->nak_wait_ns =
            2 * NAK_DELAY_NS + transport_rtt_ns(log_link(log, log->core.leader));
    if (now_ns - assembler->gap_since_ns < NAK_DELAY_NS ||
        now_ns - assembler->nak_sent_ns < assembler->nak_wait_ns)
        return;
    if (begin == assembler->nak_begin && assembler->nak_wait_ns < NAK_WAIT_NS_MAX)
        assembler->nak_wait_ns *= 2;
    assembler->nak_begin = begin;
    assembler->nak_sent_ns = now_ns;
    nak_send(log, begin, end - begin > NAK_BYTES_MAX ? begin + NAK_BYTES_MAX : end);
}

void log_ask_again(struct node_log *log, uint64_t end_pos)
{
    uint64_t begin = assembler_verified(log)->position;
    if (log->core.role == LEAT_FOLLOWER && log->core.reconciled && begin < end_pos)
        nak_send(log, begin, end_pos);
}
