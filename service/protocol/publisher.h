/* SPDX-License-Identifier: Apache-2.0
 *
 * When a process publishes its output (SV3), and when it appends a tick (SV2). There is no
 * election: a process tries when output stays missing, and stops when a condition fails. The
 * timings only choose who tries first. `now_ns` is the process's monotonic clock.
 */
#ifndef LEAT_SERVICE_PUBLISHER_H
#define LEAT_SERVICE_PUBLISHER_H

#include "machine/machine.h"
#include "protocol/states.h"

struct publisher {
    enum publisher_state state;
    uint64_t send_pos;    /* in the outbox */
    uint64_t sent_offset; /* behind the last batch */
    uint64_t attempt;     /* results of earlier ones are ignored */
    uint32_t in_flight;
    uint64_t missing_offset, missing_ns; /* output below that offset is missing since then */
    uint64_t still_position, still_ns;   /* the log has not moved since then */
    uint64_t yield_ns;
    /* What it knows of the others: */
    struct leat_log_info log;
    uint32_t successor_node; /* a standby there is ready to publish */
    bool is_relief;          /* the publisher is about to take a snapshot (SC4) */
};

void publisher_stop(struct publisher *publisher);
/* How long this process leaves missing output or a due tick to another one. */
uint64_t publisher_patience_ns(const struct publisher *publisher);
/* True if the outbox has a batch to send now, from send_pos on. */
bool publisher_may_send(const struct publisher *publisher, const struct queue *outbox);
void publisher_note_sent(struct publisher *publisher, uint64_t end_pos, uint64_t end_offset);
void publisher_take_result(struct publisher *publisher, const struct queue *outbox,
                           const struct leat_result *result, uint64_t now_ns);
/* Stops or starts publishing, after the durable output was compared. It starts only with
 * `may_start`. Returns when to ask again, or UINT64_MAX. */
uint64_t publisher_decide(struct publisher *publisher, const struct machine *machine,
                          bool may_start, uint64_t now_ns);

struct ticker {
    bool is_in_flight;
    uint64_t guessed_ns; /* the last deadline for which the wall clock caused a tick */
    uint64_t rest_ns;
};

/* When the quiet log needs a tick from this process. It has applied the last record `idle_ns`
 * ago. */
uint64_t ticker_due_ns(const struct ticker *ticker, const struct publisher *publisher,
                       const struct machine *machine, uint64_t idle_ns, uint64_t now_ns,
                       uint64_t wall_ns);

#endif
