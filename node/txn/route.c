/* SPDX-License-Identifier: Apache-2.0
 *
 * Carries a note to the leader of its log. Only workers that could host the same logs have a link.
 * So a note first goes to the local worker that would host its log, and from there to the leader's
 * node. A note that misses the leader is dropped, and its sender asks again. See txn.h.
 *
 * Two leaders may have no working link (TX12). So a copy of a note can also walk through up to
 * `reach` randomly chosen nodes, each of which sends it to the leader that it knows. An answer has
 * the reach of its question. No node keeps routes, and a note costs at most 2 * reach + 1 messages.
 */
#include "base/rng.h"
#include "transport.h"
#include "txn.h"

/* The term in which the link's worker says that it leads the log; 0: it does not. */
static uint32_t link_led_term(const struct node_link *link, uint32_t log_id)
{
    uint32_t low = 0, high = link->known && link->set_is_held ? link->set_count : 0, count = high;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (link->set[middle].log_id < log_id)
            low = middle + 1;
        else
            high = middle;
    }
    return low < count && link->set[low].log_id == log_id ? link->set[low].term : 0;
}

/* By the peers' heartbeats, which also cover logs without a copy here. -1: none is known. */
static int leader_peer(struct peer_table *peers, uint32_t log_id)
{
    uint32_t best_term = 0;
    int best = -1;
    for (unsigned i = 0; i < peers->count; i++) {
        const struct node_link *link = peers_link(peers, i, log_id);
        uint32_t term = link_led_term(link, log_id);
        if (term > best_term &&
            peers->env->now_ns - link->heard_ns < peers->env->config->election_max_ns) {
            best_term = term;
            best = (int)i;
        }
    }
    return best;
}

static bool may_relay(const struct peer_table *peers, const struct node_link *link)
{
    return link->known && peers->env->now_ns - link->heard_ns < peers->env->config->election_max_ns;
}

/* Any peer but the leader's. The walk returns to `from_peer` only from a dead end. -1: none. */
static int relay_peer(struct txn_table *txns, uint32_t log_id, int leader, int from_peer)
{
    struct peer_table *peers = txns->logs->peers;
    uint8_t candidates[LEAT_PORT_PEERS_MAX];
    unsigned count = 0;
    for (unsigned i = 0; i < peers->count; i++) {
        if ((int)i != leader && (int)i != from_peer &&
            may_relay(peers, peers_link(peers, i, log_id)))
            candidates[count++] = (uint8_t)i;
    }
    if (count == 0)
        return from_peer != leader ? from_peer : -1;
    struct leat_rng rng = {txns->env->now_ns + txns->detours++};
    return candidates[leat_rng_below(&rng, count)];
}

/* 0, 0, 1, 2, 1, 4, 1, 2, 1, 8 and so on: long walks are rare, and every length recurs. */
uint8_t note_reach(const struct txn_table *txns, uint8_t asks)
{
    unsigned reach = asks < 2 ? 0 : 1u << __builtin_ctz(asks - 1u);
    return (uint8_t)(reach < txns->logs->peers->count ? reach : txns->logs->peers->count);
}

/* TX14. A row's first two questions have no reach, and cost no more than its votes do. */
static void note_transmit(struct txn_table *txns, unsigned peer, const struct leat_wire_note *note)
{
    struct node_link *link = peers_link(txns->logs->peers, peer, note->to_log);
    bool is_limited = (note->flags & LEAT_NOTE_ASKS) && note->reach != 0;
    if (is_limited && transport_has_passed(link, link->question_mark))
        link->questions = 0;
    if (is_limited && link->questions == TXN_QUESTIONS) {
        txns->counters.questions_dropped++;
        return;
    }
    peers_send_note(txns->logs->peers, peer, note);
    if (is_limited) {
        link->questions++;
        link->question_mark = transport_mark(link);
    }
}

/* Sends the note to the leader's node, and a copy to the next of `hops` relays. */
static void note_pass_on(struct txn_table *txns, struct leat_wire_note note, uint8_t hops,
                         int from_peer)
{
    struct peer_table *peers = txns->logs->peers;
    int leader = leader_peer(peers, note.to_log);
    if (leader < 0 && note.reach == 0)
        note.reach = hops = 1;
    note.hops = 0;
    if (leader >= 0)
        note_transmit(txns, (unsigned)leader, &note);
    int relay = hops > 0 ? relay_peer(txns, note.to_log, leader, from_peer) : -1;
    note.hops = hops;
    if (relay >= 0)
        note_transmit(txns, (unsigned)relay, &note);
}

/* False: this worker does not lead the note's log. */
static bool note_deliver(struct txn_table *txns, const struct leat_wire_note *note)
{
    struct node_log *log = worker_log(txns->logs, note->to_log);
    if (!log || log->core.role != LEAT_LEADER)
        return false;
    txn_take(txns, log, note);
    return true;
}

void note_receive(struct txn_table *txns, const struct leat_wire_note *note, unsigned from_peer)
{
    if (note_deliver(txns, note) || votes_answer_for_deleted(txns, note) || note->hops == 0)
        return;
    txns->counters.notes_relayed++;
    note_pass_on(txns, *note, note->hops - 1, (int)from_peer);
}

static bool note_queue_push(struct note_queue *queue, const struct leat_wire_note *note)
{
    uint32_t tail = atomic_load_explicit(&queue->tail, memory_order_relaxed);
    if (tail - atomic_load_explicit(&queue->head, memory_order_acquire) == TXN_QUEUE_NOTES)
        return false;
    queue->notes[tail % TXN_QUEUE_NOTES] = *note;
    atomic_store_explicit(&queue->tail, tail + 1, memory_order_release); /* for notes_poll() */
    return true;
}

void note_send(struct txn_table *txns, const struct leat_wire_note *note)
{
    uint32_t worker = node_worker_of(note->to_log, txns->env->config->worker_count);
    if (worker != txns->env->number) {
        txns->counters.notes_dropped += !note_queue_push(txns->outbox[worker], note);
        txns->queued++;
    } else if (!note_deliver(txns, note)) {
        note_pass_on(txns, *note, note->reach, -1);
    }
}

unsigned notes_poll(struct txn_table *txns)
{
    unsigned work = 0;
    for (uint32_t other = 0; other < txns->env->config->worker_count; other++) {
        struct note_queue *queue = txns->inbox[other];
        if (!queue)
            continue;
        uint32_t head = atomic_load_explicit(&queue->head, memory_order_relaxed);
        uint32_t tail = atomic_load_explicit(&queue->tail, memory_order_acquire);
        if (head == tail)
            continue;
        work += tail - head;
        for (; head != tail; head++)
            note_send(txns, &queue->notes[head % TXN_QUEUE_NOTES]);
        atomic_store_explicit(&queue->head, head, memory_order_release); /* for the next push */
    }
    return work;
}
