/* SPDX-License-Identifier: Apache-2.0
 *
 * Carries a note to the leader of its log. Only workers that could host the same logs have a link.
 * So a note first goes to the local worker that would host its log, and from there to the leader's
 * node. A note that misses the leader is dropped, and its sender asks again. See txn.h.
 */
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

static void note_queue_push(struct note_queue *queue, const struct leat_wire_note *note)
{
    uint32_t tail = atomic_load_explicit(&queue->tail, memory_order_relaxed);
    if (tail - atomic_load_explicit(&queue->head, memory_order_acquire) == TXN_QUEUE_NOTES)
        return;
    queue->notes[tail % TXN_QUEUE_NOTES] = *note;
    atomic_store_explicit(&queue->tail, tail + 1, memory_order_release); /* for notes_poll() */
}

void note_send(struct txn_table *txns, const struct leat_wire_note *note)
{
    uint32_t worker = node_worker_of(note->to_log, txns->env->config->worker_count);
    if (worker != txns->env->number) {
        note_queue_push(txns->outbox[worker], note);
        txns->queued++;
        return;
    }
    struct node_log *log = worker_log(txns->logs, note->to_log);
    if (log && log->core.role == LEAT_LEADER) {
        txn_take(txns, log, note);
        return;
    }
    int peer = leader_peer(txns->logs->peers, note->to_log);
    if (peer >= 0)
        peers_send_note(txns->logs->peers, (unsigned)peer, note);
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
