/* SPDX-License-Identifier: Apache-2.0
 *
 * Repair and order for the messages between two workers (docs/internals/transport.md). A reliable
 * message keeps its sequence when it is sent again, and each transmission has a new number.
 *
 *   IN_FLIGHT --a later number has arrived--> MISSED --reorder_window_ns--> LOST
 *   LOST --sent again--> IN_FLIGHT
 *   any of these --acknowledged--> ARRIVED
 *
 * A link may give a message up, so no record's safety depends on it. Pure: the caller has the
 * clock, the memory and the port. Tests: tests/replication/test_link.c, tests/sim/.
 */
#ifndef LEAT_REPLICATION_LINK_H
#define LEAT_REPLICATION_LINK_H

#include <stddef.h>

#include "base/limits.h"
#include "base/layout/link_message.h"
#include "replication/window.h"

#define LEAT_LINK_RING LEAT_TABLE_SIZE(4096u, 128u)
/* Unacknowledged messages. The last eighth is for those that do not ask the window. */
#define LEAT_LINK_MESSAGES_MAX LEAT_TABLE_SIZE((LEAT_LINK_REPORT_WORDS - 1) * 64, 48u)

#define LEAT_LINK_PARTS 8u /* of the window: a share, and the bytes of an acknowledgement */
#define LEAT_LINK_GRANULARITY_NS 10000u /* of the probe timer */

/* Each has an eighth of the window, whatever the others send. */
enum leat_link_share { LEAT_LINK_LOG, LEAT_LINK_REQUEST, LEAT_LINK_BULK, LEAT_LINK_SHARES };
enum leat_link_state { LEAT_LINK_IN_FLIGHT, LEAT_LINK_MISSED, LEAT_LINK_LOST, LEAT_LINK_ARRIVED };

/* Buffers for the copies that a worker's links keep. They are numbered from 1. */
struct leat_link_pool {
    uint8_t *bytes;
    uint32_t buffer_bytes;
    uint16_t free_count;
    uint16_t touched_count;
    uint16_t first_free; /* of the touched ones; each holds the number of the next */
};

struct leat_link_config {
    struct leat_link_pool *pool;
    uint32_t datagram_bytes;
    uint64_t heartbeat_ns;
    uint64_t queue_ns;
};

struct leat_link_entry {
    uint64_t sent_ns;
    uint64_t missed_ns;
    uint32_t number;
    uint16_t bytes;
    uint16_t copy; /* 0: none */
    uint8_t state;
    uint8_t share;
    uint8_t losses;
    bool ack_eliciting; /* the receiver acknowledges it at once */
    /* The caller's, for a message without a copy. */
    uint32_t term; /* 0: nothing can be sent again */
    uint32_t log_id;
    uint64_t position;
};

struct leat_link_sender {
    uint32_t floor, next;
    uint32_t origin;      /* the sequence of entries[0], so that a quiet link touches few */
    uint32_t limited_end; /* `next` when the window last held something back */
    uint32_t bytes_in_flight, share_bytes[LEAT_LINK_SHARES];
    uint32_t unelicited_bytes, acked_bytes;
    uint32_t lost_count;
    uint32_t pto_count; /* probe timeouts without an answer */
    uint64_t first_probe_ns;
    uint64_t waited_ns; /* the last progress, repair or ping */
    uint64_t busy_ns;   /* since when some message has been unacknowledged */
    uint64_t paced_ns;
    uint64_t loss_time_ns; /* 0: no entry is MISSED */
    uint64_t reorder_window_ns;
    uint64_t lossy_until_ns;
    uint32_t awaited_end; /* LK12: behind the newest message whose answer is due; see is_awaiting */
    bool is_awaiting;
    bool bulk_yields;      /* the caller's: the port carries live traffic */
    uint64_t awaited_ns;   /* when that message was sent */
    uint64_t ack_delay_ns; /* the recent peak of what such answers took beyond the round trip */
    uint64_t backoff_ns;   /* LK13: the pause after a repair that was lost */
    uint64_t resume_ns;    /* the end of the last such pause */
};

enum leat_link_debt { LEAT_LINK_OWES_ACK = 1, LEAT_LINK_OWES_REPORT = 2 };

struct leat_link_receiver {
    uint32_t next;
    uint32_t acks; /* LEAT_LINK_ACKS once `next` is known */
    uint32_t owes; /* enum leat_link_debt */
    uint32_t held_count;
    uint32_t duplicates;
};

struct leat_link {
    struct leat_link_config config;
    struct leat_link_sender out;
    struct leat_link_receiver in;
    struct leat_window window;
    struct leat_bulk_window bulk;
    uint32_t buffer_count;
    /* Only a report makes a message lost (LK3), so those to a silent peer never count. */
    uint64_t sent_total, lost_total;
    uint64_t arrived[LEAT_LINK_RING / 64]; /* a bit for each ARRIVED entry */
    uint64_t holds[LEAT_LINK_RING / 64];
    uint16_t held[LEAT_LINK_RING];
    struct leat_link_entry entries[LEAT_LINK_RING];
};

static inline bool leat_link_precedes(uint32_t a, uint32_t b)
{
    return (int32_t)(a - b) < 0;
}

static inline struct leat_link_entry *leat_link_entry(struct leat_link *link, uint32_t sequence)
{
    return &link->entries[(sequence - link->out.origin) % LEAT_LINK_RING];
}

/* Everything that was sent before `out.next` had this value has arrived, or was given up. */
static inline bool leat_link_is_settled(const struct leat_link *link, uint32_t next)
{
    return next - link->out.floor - 1 >= link->out.next - link->out.floor;
}

static inline uint8_t *leat_link_buffer(const struct leat_link *link, uint16_t buffer)
{
    return link->config.pool->bytes + (size_t)(buffer - 1) * link->config.pool->buffer_bytes;
}

/* A link takes at most as many as stay free, so a stalled one leaves some to the others. */
static inline bool leat_link_has_buffer(const struct leat_link *link)
{
    return link->buffer_count < link->config.pool->free_count;
}

/* The trailer of a message that is not reliable. */
static inline void leat_link_stamp(struct leat_link *link, struct leat_link_trailer *ret_trailer)
{
    *ret_trailer = (struct leat_link_trailer){0, link->out.floor, link->in.next, link->in.acks};
    link->in.owes &= ~(uint32_t)LEAT_LINK_OWES_ACK;
}

/* What bulk data may fill of the congestion window. */
uint32_t leat_link_bulk_bytes(const struct leat_link *link);

/* LK10: may more bulk data leave through a port that carries live traffic? */
static inline bool leat_link_bulk_has_room(const struct leat_link *link)
{
    return link->out.share_bytes[LEAT_LINK_BULK] + link->bulk.datagram_bytes / 2 < link->bulk.bytes;
}

/* LK12. The first probe for a message whose answer is due. */
static inline uint64_t leat_link_early_probe_ns(const struct leat_link *link)
{
    const struct leat_rtt *rtt = &link->window.rtt;
    return link->out.awaited_ns + rtt->smoothed_ns + 2 * rtt->variation_ns +
           link->out.ack_delay_ns + link->out.ack_delay_ns / 2 + LEAT_LINK_GRANULARITY_NS;
}

/* The message that was tracked last carries records, so the peer will answer it by itself. */
static inline void leat_link_await_answer(struct leat_link *link, uint64_t now_ns)
{
    link->out.is_awaiting = true;
    link->out.awaited_end = link->out.next;
    link->out.awaited_ns = now_ns;
}

__attribute__((always_inline)) static inline bool
leat_link_may_send(struct leat_link *link, uint64_t now_ns, enum leat_link_share share)
{
    struct leat_link_sender *out = &link->out;
    uint32_t limit = share == LEAT_LINK_BULK ? leat_link_bulk_bytes(link) : link->window.bytes;
    if (out->next - out->floor >= LEAT_LINK_MESSAGES_MAX / 8 * 7 ||
        (share != LEAT_LINK_LOG && !leat_link_has_buffer(link) && out->next != out->floor))
        return false;
    if (out->paced_ns <= now_ns && (out->bytes_in_flight < limit ||
                                    out->share_bytes[share] < link->window.bytes / LEAT_LINK_PARTS))
        return out->lost_count == 0;
    out->limited_end = out->next;
    return false;
}

/* ---- link.c ---- */

/* `link` is all zeros, or was in use. `first` is above the sequences that the peer may know. */
void leat_link_reset(struct leat_link *link, const struct leat_link_config *config, uint32_t first);
/* 0: there is none for so many bytes. */
uint16_t leat_link_buffer_take(struct leat_link *link, uint32_t bytes);
void leat_link_buffer_give(struct leat_link *link, uint16_t buffer);

enum leat_link_verdict { LEAT_LINK_TAKE, LEAT_LINK_EARLY, LEAT_LINK_DUPLICATE };
/* `is_newest`: no message with a higher number has arrived. */
enum leat_link_verdict leat_link_receive(struct leat_link *link,
                                         const struct leat_link_trailer *trailer, bool is_newest);
/* Room for an EARLY message. NULL: it counts as lost. */
uint8_t *leat_link_hold(struct leat_link *link, uint32_t sequence, uint32_t bytes);
/* The buffer of a held message whose turn has come, or 0. The caller gives it back. */
uint16_t leat_link_release(struct leat_link *link);
/* Returns the number of words. */
uint32_t leat_link_report(struct leat_link *link, uint32_t newest,
                          struct leat_link_report *ret_report, uint64_t *ret_words);

/* ---- link_send.c ---- */

/* Makes a stamped message reliable. NULL: too many are unacknowledged. */
struct leat_link_entry *leat_link_track(struct leat_link *link, uint64_t now_ns, uint32_t number,
                                        uint32_t bytes, enum leat_link_share share,
                                        struct leat_link_trailer *trailer);
void leat_link_take_ack(struct leat_link *link, uint64_t now_ns, uint32_t acked);
/* After leat_link_take_ack() with the same `acked`. */
void leat_link_take_report(struct leat_link *link, uint64_t now_ns, uint32_t acked,
                           const struct leat_link_report *report, const uint64_t *words,
                           uint32_t word_count);
/* Moves *io_sequence on to the next LOST message. False: none may be sent now. */
bool leat_link_next_lost(struct leat_link *link, uint64_t now_ns, uint32_t *io_sequence);
/* That message is sent again, or another one in its place. */
void leat_link_repair(struct leat_link *link, uint64_t now_ns, uint32_t sequence, uint32_t number,
                      uint32_t bytes, struct leat_link_trailer *ret_trailer);
void leat_link_give_up(struct leat_link *link);

enum leat_link_timeout { LEAT_LINK_WAITS, LEAT_LINK_PROBES, LEAT_LINK_IS_SILENT };
enum leat_link_timeout leat_link_tick(struct leat_link *link, uint64_t now_ns);
/* UINT64_MAX: everything is acknowledged. */
uint64_t leat_link_deadline_ns(const struct leat_link *link, uint64_t now_ns);

#endif
