/* SPDX-License-Identifier: Apache-2.0
 *
 * A link's sending half: what is in flight, what is lost, and when to ask. See link.h. Losses are
 * found by the order of transmissions, as in RFC 8985.
 */
#include "core_private.h"
#include "replication/link.h"

#define WORDS           (LEAT_LINK_RING / 64)
#define ELICIT_EVERY    LEAT_TABLE_SIZE(256u, 8u) /* messages */
#define CLEAR_BYTES     (128u << 10) /* of a window that only a heavy load has opened */
#define BURST_NS        250000u      /* at the pace, beside a 32nd of the round trip */
#define LOSSY_PROBE_NS  100000u
#define LOSSY_NS        10000000000u
#define SILENT_NS       1000000000u
#define SILENT_PROBES   8u
#define BACKOFF_MAX     10u
#define ACK_DELAY_DECAY 32u
#define REORDER_DECAY   16u
#define PAUSE_NS_MAX    4000000u /* a full datagram at 3 Mbit/s */

/* ---- sending ---- */

uint32_t leat_link_bulk_bytes(const struct leat_link *link)
{
    return link->window.bytes / 4 * 3;
}

static void entry_on_sent(struct leat_link *link, struct leat_link_entry *entry, uint64_t now_ns,
                          uint32_t number, uint32_t bytes)
{
    struct leat_link_sender *out = &link->out;
    entry->sent_ns = now_ns;
    entry->number = number;
    entry->bytes = (uint16_t)bytes;
    entry->state = LEAT_LINK_IN_FLIGHT;
    out->bytes_in_flight += bytes;
    out->share_bytes[entry->share] += bytes;
    link->sent_total++;
    if (link->window.pacing_ns_per_kib == 0)
        return;
    uint64_t rtt_ns = link->window.rtt.min_ns;
    uint64_t from_ns = max_u64(out->paced_ns, now_ns - min_u64(now_ns, BURST_NS + rtt_ns / 32));
    out->paced_ns =
        min_u64(from_ns + bytes * link->window.pacing_ns_per_kib / 1024, now_ns + rtt_ns);
}

/* RD3: a short path without recent congestion needs no answer while half of the window is free:
 * the follower's acknowledgement of its write comes in time. Beyond that half the window grows, as
 * in the slow start of Linux. */
static bool link_needs_ack(struct leat_link *link, uint64_t now_ns)
{
    struct leat_link_sender *out = &link->out;
    const struct leat_window *window = &link->window;
    bool was_congested =
        window->recovery_start_ns != 0 && now_ns - window->recovery_start_ns < LOSSY_NS;
    if (window->bytes < CLEAR_BYTES || was_congested || window->pacing_ns_per_kib != 0 ||
        out->share_bytes[LEAT_LINK_LOG] != out->bytes_in_flight)
        return true;
    if (out->bytes_in_flight < window->bytes / 2)
        return false;
    out->limited_end = out->next;
    return true;
}

struct leat_link_entry *leat_link_track(struct leat_link *link, uint64_t now_ns, uint32_t number,
                                        uint32_t bytes, enum leat_link_share share,
                                        struct leat_link_trailer *trailer)
{
    struct leat_link_sender *out = &link->out;
    if (out->next == out->floor) {
        out->origin = out->next;
        out->waited_ns = out->busy_ns = now_ns;
    } else if (out->next - out->floor == LEAT_LINK_MESSAGES_MAX) {
        return NULL;
    }
    struct leat_link_entry *entry = leat_link_entry(link, out->next);
    entry->share = (uint8_t)share;
    entry->copy = entry->losses = 0;
    entry->term = 0;
    entry->ack_eliciting = false;
    entry_on_sent(link, entry, now_ns, number, bytes);
    trailer->sequence = out->next++;
    trailer->flags |= LEAT_LINK_RELIABLE;
    out->unelicited_bytes += bytes;
    if ((out->unelicited_bytes >= link->window.bytes / LEAT_LINK_PARTS &&
         link_needs_ack(link, now_ns)) ||
        (share == LEAT_LINK_BULK && out->bulk_yields &&
         out->unelicited_bytes >= link->bulk.bytes / 4) ||
        out->next % ELICIT_EVERY == 0) {
        out->unelicited_bytes = 0;
        entry->ack_eliciting = true;
        trailer->flags |= LEAT_LINK_ASKS;
    }
    return entry;
}

/* ---- acknowledgements ---- */

static void entry_leave_flight(struct leat_link_sender *out, const struct leat_link_entry *entry)
{
    LEAT_DASSERT(out->share_bytes[entry->share] >= entry->bytes);
    out->bytes_in_flight -= entry->bytes;
    out->share_bytes[entry->share] -= entry->bytes;
}

static inline void entry_release(struct leat_link *link, struct leat_link_entry *entry)
{
    if (entry->state == LEAT_LINK_LOST)
        link->out.lost_count--;
    else
        entry_leave_flight(&link->out, entry);
    if (entry->copy != 0)
        leat_link_buffer_give(link, entry->copy);
    link->out.acked_bytes += entry->bytes;
}

/* The window learns only from messages that the receiver acknowledges at once. */
__attribute__((noinline)) static void link_on_acked(struct leat_link *link, uint64_t now_ns,
                                                    uint32_t sequence)
{
    struct leat_link_sender *out = &link->out;
    const struct leat_link_entry *entry = leat_link_entry(link, sequence);
    if (entry->losses == 0)
        leat_window_update_rtt(&link->window, now_ns, now_ns - entry->sent_ns,
                               out->bytes_in_flight);
    if (entry->losses == 0 && entry->share == LEAT_LINK_BULK)
        leat_bulk_window_on_acked(&link->bulk, now_ns, entry->sent_ns, out->acked_bytes,
                                  out->share_bytes[LEAT_LINK_BULK] + out->acked_bytes);
    leat_window_on_acked(&link->window, entry->sent_ns, out->acked_bytes,
                         out->limited_end - sequence <= LEAT_LINK_RING);
    out->acked_bytes = 0;
    out->backoff_ns -= out->backoff_ns / 4;
}

/* Returns the newest ack-eliciting sequence, or `end`. */
static inline uint32_t link_raise_floor(struct leat_link *link, uint32_t end)
{
    uint32_t elicited = end;
    for (uint32_t sequence = link->out.floor; sequence != end; sequence++) {
        struct leat_link_entry *entry = leat_link_entry(link, sequence);
        if (entry->state == LEAT_LINK_ARRIVED) {
            link->arrived[sequence / 64 % WORDS] &= ~(1ULL << sequence % 64);
            continue;
        }
        entry_release(link, entry);
        elicited = entry->ack_eliciting ? sequence : elicited;
    }
    link->out.floor = end;
    link->out.pto_count = 0;
    return elicited;
}

static void link_on_answer(struct leat_link *link, uint64_t now_ns)
{
    struct leat_link_sender *out = &link->out;
    uint64_t waited_ns = now_ns - out->awaited_ns;
    uint64_t delay_ns = waited_ns - min_u64(waited_ns, link->window.rtt.smoothed_ns);
    out->is_awaiting = false;
    out->ack_delay_ns = max_u64(out->ack_delay_ns - out->ack_delay_ns / ACK_DELAY_DECAY,
                                min_u64(delay_ns, link->config.heartbeat_ns));
}

void leat_link_take_ack(struct leat_link *link, uint64_t now_ns, uint32_t acked)
{
    if (leat_link_is_settled(link, acked))
        return;
    uint32_t elicited = link_raise_floor(link, acked);
    link->out.waited_ns = now_ns;
    if (link->out.is_awaiting && leat_link_is_settled(link, link->out.awaited_end))
        link_on_answer(link, now_ns);
    if (elicited != acked)
        link_on_acked(link, now_ns, elicited);
}

void leat_link_give_up(struct leat_link *link)
{
    (void)link_raise_floor(link, link->out.next);
    link->out.acked_bytes = 0;
    link->out.is_awaiting = false;
    LEAT_ASSERT(link->out.bytes_in_flight == 0 && link->out.lost_count == 0);
}

/* ---- losses ---- */

/* The first sequence from this one on that has not arrived, or `out.next`. */
static uint32_t link_skip_arrived(const struct leat_link *link, uint32_t sequence)
{
    for (;;) {
        uint64_t open = ~link->arrived[sequence / 64 % WORDS] >> sequence % 64;
        if (open != 0)
            return sequence + (uint32_t)__builtin_ctzll(open);
        sequence += 64 - sequence % 64;
    }
}

/* LK13. On a short path, even the smallest window is far above a rate limit that drops. */
static void link_back_off(struct leat_link_sender *out, uint64_t now_ns)
{
    out->backoff_ns = min_u64(2 * out->backoff_ns + LEAT_LINK_GRANULARITY_NS, PAUSE_NS_MAX);
    out->resume_ns = now_ns + out->backoff_ns;
    out->paced_ns = max_u64(out->paced_ns, out->resume_ns);
}

static void entry_detect_loss(struct leat_link *link, struct leat_link_entry *entry,
                              uint64_t now_ns)
{
    struct leat_link_sender *out = &link->out;
    uint64_t due_ns = entry->missed_ns + out->reorder_window_ns;
    if (now_ns < due_ns) {
        out->loss_time_ns = out->loss_time_ns ? min_u64(out->loss_time_ns, due_ns) : due_ns;
        return;
    }
    entry_leave_flight(out, entry);
    entry->state = LEAT_LINK_LOST;
    entry->losses += entry->losses < UINT8_MAX;
    out->lost_count++;
    if (entry->losses > 1 && entry == leat_link_entry(link, out->floor))
        link_back_off(out, now_ns);
    out->reorder_window_ns -= out->reorder_window_ns / REORDER_DECAY;
    out->lossy_until_ns = now_ns + LOSSY_NS;
    link->lost_total++;
    leat_window_on_lost(&link->window, now_ns, entry->sent_ns, entry->bytes);
}

/* LK3: only a report makes a message lost. Without one, this looks at those that were missed. */
static void link_detect_losses(struct leat_link *link, uint64_t now_ns,
                               const struct leat_link_report *report)
{
    link->out.loss_time_ns = 0;
    for (uint32_t sequence = link_skip_arrived(link, link->out.floor); sequence != link->out.next;
         sequence = link_skip_arrived(link, sequence + 1)) {
        struct leat_link_entry *entry = leat_link_entry(link, sequence);
        if (entry->state == LEAT_LINK_IN_FLIGHT) {
            if (report && !leat_link_precedes(report->newest, entry->number)) {
                entry->state = LEAT_LINK_MISSED;
                entry->missed_ns = now_ns;
            } else if (entry->losses == 0) {
                break; /* all further ones were sent later */
            }
        }
        if (entry->state == LEAT_LINK_MISSED)
            entry_detect_loss(link, entry, now_ns);
    }
}

static void link_take_words(struct leat_link *link, uint64_t now_ns, const uint64_t *words,
                            uint32_t word_count)
{
    const struct leat_link_sender *out = &link->out;
    uint32_t newest = out->next;
    for (uint32_t i = 0; i < word_count; i++) {
        uint32_t word = out->floor / 64 + i;
        for (uint64_t news = words[i] & ~link->arrived[word % WORDS]; news != 0; news &= news - 1) {
            uint32_t sequence = word * 64 + (uint32_t)__builtin_ctzll(news);
            if (leat_link_is_settled(link, sequence + 1))
                continue;
            entry_release(link, leat_link_entry(link, sequence));
            leat_link_entry(link, sequence)->state = LEAT_LINK_ARRIVED;
            link->arrived[word % WORDS] |= 1ULL << sequence % 64;
            newest = sequence;
        }
    }
    if (newest != out->next)
        link_on_acked(link, now_ns, newest);
}

void leat_link_take_report(struct leat_link *link, uint64_t now_ns, uint32_t acked,
                           const struct leat_link_report *report, const uint64_t *words,
                           uint32_t word_count)
{
    struct leat_link_sender *out = &link->out;
    uint64_t rtt_ns = link->window.rtt.smoothed_ns;
    if (report->duplicates > 0)
        out->reorder_window_ns =
            min_u64(2 * out->reorder_window_ns + rtt_ns / 4, rtt_ns + 10ULL * LOSSY_PROBE_NS);
    if (acked != out->floor)
        return;
    out->pto_count = 0;
    link_take_words(link, now_ns, words, word_count);
    /* A receiver that was reset has forgotten what it held. */
    (void)link_raise_floor(link, link_skip_arrived(link, out->floor));
    link_detect_losses(link, now_ns, report);
}

/* The oldest message holds all others up, so it waits for neither the window nor the pace. */
bool leat_link_next_lost(struct leat_link *link, uint64_t now_ns, uint32_t *io_sequence)
{
    const struct leat_link_sender *out = &link->out;
    bool has_room = out->bytes_in_flight < link->window.bytes && out->paced_ns <= now_ns;
    if (now_ns < out->resume_ns)
        return false;
    while (out->lost_count > 0 && (has_room || *io_sequence == out->floor)) {
        LEAT_ASSERT(*io_sequence != out->next);
        if (leat_link_entry(link, *io_sequence)->state == LEAT_LINK_LOST)
            return true;
        *io_sequence = link_skip_arrived(link, *io_sequence + 1);
    }
    return false;
}

void leat_link_repair(struct leat_link *link, uint64_t now_ns, uint32_t sequence, uint32_t number,
                      uint32_t bytes, struct leat_link_trailer *ret_trailer)
{
    struct leat_link_entry *entry = leat_link_entry(link, sequence);
    LEAT_ASSERT(entry->state == LEAT_LINK_LOST);
    link->out.lost_count--;
    link->out.waited_ns = now_ns;
    entry->ack_eliciting = true;
    entry_on_sent(link, entry, now_ns, number, bytes);
    leat_link_stamp(link, ret_trailer);
    ret_trailer->sequence = sequence;
    ret_trailer->flags |= LEAT_LINK_RELIABLE | LEAT_LINK_ASKS | LEAT_LINK_AGAIN;
}

/* ---- the timer ---- */

/* A link without recent losses waits until Raft's own question has had its answer. */
static uint64_t link_probe_timeout_ns(const struct leat_link *link)
{
    const struct leat_link_sender *out = &link->out;
    uint64_t heartbeat_ns = link->config.heartbeat_ns;
    uint64_t margin_ns = out->waited_ns < out->lossy_until_ns ? LOSSY_PROBE_NS : heartbeat_ns / 2;
    return max_u64(out->waited_ns, out->resume_ns) + link->window.rtt.smoothed_ns +
           2 * link->window.rtt.variation_ns +
           min_u64(margin_ns << min_u64(out->pto_count, BACKOFF_MAX), heartbeat_ns);
}

/* LK12: the probe hides when the answer would have come, so the next one waits twice as long.
 * Hosts that stall therefore get about one needless probe in 22 answers at most. */
static bool link_probes_early(struct leat_link *link, uint64_t now_ns)
{
    struct leat_link_sender *out = &link->out;
    if (!out->is_awaiting || now_ns < leat_link_early_probe_ns(link))
        return false;
    out->is_awaiting = false;
    out->ack_delay_ns =
        min_u64(2 * out->ack_delay_ns + LEAT_LINK_GRANULARITY_NS, link->config.heartbeat_ns);
    return true;
}

enum leat_link_timeout leat_link_tick(struct leat_link *link, uint64_t now_ns)
{
    struct leat_link_sender *out = &link->out;
    if (out->loss_time_ns != 0 && now_ns >= out->loss_time_ns)
        link_detect_losses(link, now_ns, NULL);
    if (out->floor == out->next)
        return LEAT_LINK_WAITS;
    if (now_ns < link_probe_timeout_ns(link))
        return link_probes_early(link, now_ns) ? LEAT_LINK_PROBES : LEAT_LINK_WAITS;
    out->is_awaiting = false;
    if (out->pto_count >= SILENT_PROBES && now_ns - out->first_probe_ns >= SILENT_NS) {
        leat_link_give_up(link);
        leat_window_restart(&link->window);
        return LEAT_LINK_IS_SILENT;
    }
    if (out->pto_count++ == 0)
        out->first_probe_ns = now_ns;
    out->waited_ns = now_ns;
    return LEAT_LINK_PROBES;
}

uint64_t leat_link_deadline_ns(const struct leat_link *link, uint64_t now_ns)
{
    const struct leat_link_sender *out = &link->out;
    if (out->floor == out->next)
        return UINT64_MAX;
    uint64_t due_ns = link_probe_timeout_ns(link);
    if (out->is_awaiting)
        due_ns = min_u64(due_ns, leat_link_early_probe_ns(link));
    if (out->loss_time_ns != 0)
        due_ns = min_u64(due_ns, out->loss_time_ns);
    if (out->resume_ns > now_ns)
        due_ns = min_u64(due_ns, out->resume_ns);
    return out->paced_ns > now_ns ? min_u64(due_ns, out->paced_ns) : due_ns;
}
