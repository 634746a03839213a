/* SPDX-License-Identifier: Apache-2.0
 *
 * The pass's step for packets: each message is checked and goes to the part that handles its kind.
 * Worker's thread. Tests: tests/node/test_receive.c, tests/sim/.
 */
#include "conflict.h"
#include "rounds.h"
#include "seal.h"
#include "worker.h"

#define PASS_BURSTS_MAX 4u /* of packets, while a round is incomplete */

/* `message` has this worker's member indexes. */
__attribute__((always_inline)) static inline void
pass_step_message(struct node_worker *worker, struct node_log *log,
                  const struct leat_message *message, const uint8_t *payload,
                  uint32_t payload_bytes)
{
    bool carries = message->kind == LEAT_MESSAGE_APPEND && message->begin_pos < message->end_pos;
    bool names_base = message->kind == LEAT_MESSAGE_RECONCILE_REPLY ||
                      (message->kind == LEAT_MESSAGE_APPEND && !carries);
    if (message->term >= LEAT_TERM_MAX || message->memory_pos < message->durable_pos ||
        (carries && message->end_pos - message->begin_pos != payload_bytes) ||
        (names_base && (message->begin_pos & (log->shape.segment_bytes - 1)) != 0)) {
        worker->env.drops[LEAT_WIRE_DROP_BODY]++;
        return;
    }
    if (log->core.role == LEAT_LEADER)
        log_publish(
            log); /* what was sealed in this burst is the log's, should this end the reign */
    struct leat_core_input input = {
        .kind = LEAT_INPUT_MESSAGE,
        .now_ns = worker->env.now_ns,
        .message = message,
        .runs = (const struct leat_run *)(const void *)payload,
    };
    leat_core_step(&log->core, &input);
    if (!carries) {
        if (message->kind == LEAT_MESSAGE_RECONCILE_REPLY && log->core.reconciled)
            history_reconciled(log);
        if (message->kind == LEAT_MESSAGE_RECONCILE_REPLY && log->stand_in.replica)
            catch_up_take_reply(log->stand_in.replica, message, input.runs);
        if (message->kind == LEAT_MESSAGE_APPEND_ACK && pass_commits_early(log) &&
            (message->durable_pos > log->core.commit_d ||
             (message->memory_pos > log->core.commit_r && worker->env.await_memory > 0)))
            pass_commit(worker, log);
        return;
    }
    if (leat_core_admits(&log->core, message))
        log_receive(log, message, payload, payload_bytes);
    else
        worker->env.drops[LEAT_WIRE_DROP_UNRECONCILED]++;
}

static void pass_take_log(struct node_worker *worker, struct node_log *log, unsigned peer,
                          const struct leat_wire_view *view)
{
    struct leat_message message = *(const struct leat_message *)view->body;
    message.from = worker->peers.all[peer].member;
    message.to = worker->env.self;
    if (message.from_incarnation == view->header->from_incarnation)
        pass_step_message(worker, log, &message, view->payload, view->payload_bytes);
    else
        worker->env.drops[LEAT_WIRE_DROP_BODY]++;
}

/* NULL, and counted: the log is not here, or the peer's worker does not host it. */
static struct node_log *pass_find_log(struct node_worker *worker, const struct node_peer *peer,
                                      unsigned from_worker, uint32_t log_id, uint32_t generation)
{
    struct node_log *log = worker_log(&worker->logs, log_id);
    if (log && log->generation == generation && from_worker == peers_worker_of(peer, log_id))
        return log;
    worker->env.drops[LEAT_WIRE_DROP_LOG]++;
    return NULL;
}

__attribute__((noinline)) static void pass_take_items(struct node_worker *worker,
                                                      const struct node_peer *peer,
                                                      const struct leat_wire_view *view)
{
    const struct leat_wire_logs *logs = view->body;
    struct leat_message message = {.from = peer->member,
                                   .to = worker->env.self,
                                   .from_incarnation = view->header->from_incarnation,
                                   .to_incarnation = logs->to_incarnation};
    for (uint32_t at = 0; at < view->payload_bytes;) {
        const struct leat_wire_item *item = leat_wire_item_at(view->payload, at);
        at += leat_wire_item_extent(item);
        struct node_log *log =
            pass_find_log(worker, peer, view->header->worker, item->log_id, item->log_generation);
        if (!log)
            continue;
        worker_wake(log);
        log->counters.items_in++;
        leat_wire_item_expand(item, &message);
        pass_step_message(worker, log, &message, (const uint8_t *)(item + 1), item->payload_bytes);
    }
}

static void pass_take_probe(struct node_worker *worker, unsigned index,
                            const struct leat_wire_view *view)
{
    uint32_t fingerprints[NODE_CLIENTS_MAX];
    uint32_t count = handover_fingerprints(&worker->clients, fingerprints);
    peers_take_probe(&worker->peers, index, view, fingerprints, count);
}

/* A note is about a log, but its sender may have no copy, and so does not know the generation. */
__attribute__((noinline)) static void pass_take_note(struct node_worker *worker, unsigned index,
                                                     const struct leat_wire_view *view)
{
    const struct leat_wire_note *note = view->body;
    struct node_log *log = worker_log(&worker->logs, note->to_log);
    if (!log && note->hops == 0)
        worker->env.drops[LEAT_WIRE_DROP_LOG]++;
    if (note->kind != LEAT_NOTE_RESUME)
        note_receive(&worker->txns, note, index);
    else if (log && log->core.role == LEAT_FOLLOWER)
        clients_resume(&worker->clients, log);
}

__attribute__((noinline)) static void pass_take_greeting(struct node_worker *worker,
                                                         const struct leat_packet *packet,
                                                         const struct leat_wire_view *view,
                                                         bool is_direct)
{
    if (view->header->kind == LEAT_WIRE_HELLO &&
        peers_take_hello(&worker->logs, packet->peer, view))
        worker->peers.all[packet->peer].monitor.was_heard |= is_direct;
    else if (is_direct)
        (void)links_hear_conflict(&worker->logs, packet, view);
}

static void pass_take_of_log(struct node_worker *worker, const struct leat_packet *packet,
                             const struct leat_wire_view *view)
{
    unsigned index = packet->peer;
    struct node_log *log = pass_find_log(worker, &worker->peers.all[index], view->header->worker,
                                         view->header->log_id, view->header->log_generation);
    if (!log)
        return;
    /* An acknowledgement needs nothing of what waking prepares, so its clients hear first. */
    bool wakes_later = worker->env.await_memory > 0 && view->header->kind == LEAT_WIRE_LOG &&
                       !worker->trace.header &&
                       ((const struct leat_message *)view->body)->kind == LEAT_MESSAGE_APPEND_ACK;
    if (wakes_later)
        worker_catch_up(log);
    else
        worker_wake(log);
    if (view->header->kind == LEAT_WIRE_LOG)
        pass_take_log(worker, log, index, view);
    else if (view->header->kind == LEAT_WIRE_FORWARD)
        forward_take(&worker->clients, log, packet, view);
    else if (view->header->kind == LEAT_WIRE_FORWARDED)
        forward_take_reply(&worker->clients, log, view);
    else if (view->header->kind == LEAT_WIRE_ADMIN)
        admin_take(&worker->requests, log, index, view);
    else if (view->header->kind == LEAT_WIRE_ADMINISTERED)
        admin_take_reply(&worker->requests, log, index, view);
    else if (view->header->kind == LEAT_WIRE_TAIL)
        tail_take(log, index, view);
    else if (view->header->kind == LEAT_WIRE_TAIL_REPLY)
        tail_take_reply(&worker->requests, log, view);
    else if (view->header->kind == LEAT_WIRE_OPERATE)
        operate_take(log, index, view);
    else if (view->header->kind == LEAT_WIRE_OPERATED)
        operate_take_reply(&worker->requests, log, view);
    else if (view->header->kind == LEAT_WIRE_FETCH)
        fetch_take(log, index, view);
    else if (view->header->kind == LEAT_WIRE_REPAIR)
        repair_take(log, index, view);
    else if (view->header->kind == LEAT_WIRE_REPAIR_DATA)
        repair_take_data(&worker->logs, log, index, view);
    else
        worker->env.drops[LEAT_WIRE_DROP_KIND]++;
    if (wakes_later)
        worker_wake(log);
}

static void pass_deliver(struct node_worker *worker, const struct leat_packet *packet,
                         const struct leat_wire_view *view)
{
    if (view->header->kind == LEAT_WIRE_NOTE)
        pass_take_note(worker, packet->peer, view);
    else if (view->header->kind == LEAT_WIRE_CUT)
        cuts_take(&worker->cuts, packet->peer, view);
    else if (view->header->kind == LEAT_WIRE_LOGS)
        pass_take_items(worker, &worker->peers.all[packet->peer], view);
    else if (view->header->kind != LEAT_WIRE_LINK)
        pass_take_of_log(worker, packet, view);
}

/* The messages that waited behind a gap. They have no packet that could be retained. */
__attribute__((noinline)) static void pass_deliver_held(struct node_worker *worker, uint16_t peer,
                                                        struct node_link *link)
{
    const struct leat_packet packet = {.peer = peer};
    for (uint16_t buffer; (buffer = leat_link_release(link->layer)) != 0;) {
        const struct leat_wire_view view = transport_view(link, buffer);
        pass_deliver(worker, &packet, &view);
        leat_link_buffer_give(link->layer, buffer);
    }
}

/* False for a heartbeat: a node that hears no more than those may sleep as if it heard nothing. */
__attribute__((always_inline)) static inline bool
pass_take_message(struct node_worker *worker, const struct leat_packet *packet,
                  const struct leat_wire_view *view, bool is_direct)
{
    unsigned index = packet->peer;
    if (view->header->kind == LEAT_WIRE_HELLO || view->header->kind == LEAT_WIRE_CONFLICT) {
        pass_take_greeting(worker, packet, view, is_direct);
        return true;
    }
    struct node_link *link = &worker->peers.all[index].links[view->header->worker];
    if (!link->known || view->header->from_incarnation != link->incarnation) {
        peers_hear_stranger(&worker->logs, index, view->header);
        return true;
    }
    if (view->header->kind == LEAT_WIRE_HEARTBEAT) {
        link->heartbeats_heard += is_direct;
        if (is_direct)
            monitor_hear_heartbeat(&worker->peers.all[index].monitor, worker->env.now_ns);
        worker->peers.all[index].monitor.was_heard |= is_direct;
        heartbeat_take(&worker->logs, index, view);
        return false;
    }
    if (view->header->kind == LEAT_WIRE_PROBE) {
        pass_take_probe(worker, index, view);
        return false;
    }
    if (view->header->kind == LEAT_WIRE_USAGE) {
        usage_take(&worker->logs, index, view);
        return false;
    }
    if (view->header->kind == LEAT_WIRE_REPORT) {
        reports_take(&worker->logs, index, view);
        return false;
    }
    bool is_linked = view->header->version == LEAT_WIRE_VERSION_LINK;
    if (!is_linked && view->header->log_id != 0 && /* a link must take even those in order */
        !pass_find_log(worker, &worker->peers.all[index], view->header->worker,
                       view->header->log_id, view->header->log_generation))
        return true;
    if (!peers_take_once(&worker->peers, link, view->header) ||
        (is_linked && !transport_take(&worker->peers, link, view)))
        return true;
    pass_deliver(worker, packet, view);
    if (is_linked && link->layer->in.held_count > 0)
        pass_deliver_held(worker, packet->peer, link);
    return true;
}

static bool pass_take_figures(struct node_worker *worker, unsigned index,
                              const struct leat_wire_view *view)
{
    struct node_link *link = &worker->peers.all[index].links[view->header->worker];
    if (!link->known || view->header->from_incarnation != link->incarnation)
        peers_hear_stranger(&worker->logs, index, view->header);
    else if (peers_take_once(&worker->peers, link, view->header))
        status_leaders_take(worker, index, view);
    return true;
}

/* FIGURES, and the kinds of wire_fitness.h. A relayed message has no packet that could be retained.
 */
__attribute__((noinline)) static bool pass_take_monitoring(struct node_worker *worker,
                                                           const struct leat_packet *packet,
                                                           const struct leat_wire_view *view)
{
    const struct node_link *link = &worker->peers.all[packet->peer].links[view->header->worker];
    if (view->header->kind == LEAT_WIRE_RELAY) {
        struct leat_wire_view inner;
        bool is_lost = logs_lack_leader(&worker->logs);
        int origin =
            relay_take(&worker->peers, packet->peer, packet->was_sealed, is_lost, view, &inner);
        if (is_lost)
            logs_follow_peers(&worker->logs); /* a HELLO may have added a peer */
        const struct leat_packet relayed = {.peer = (uint16_t)origin};
        if (origin >= 0 && inner.header->kind == LEAT_WIRE_FIGURES)
            return pass_take_figures(worker, (unsigned)origin, &inner);
        return origin < 0 || pass_take_message(worker, &relayed, &inner, false);
    }
    if (view->header->kind == LEAT_WIRE_FIGURES)
        return pass_take_figures(worker, packet->peer, view);
    if (!link->known || view->header->from_incarnation != link->incarnation)
        peers_hear_stranger(&worker->logs, packet->peer, view->header);
    else if (view->header->kind == LEAT_WIRE_FITNESS)
        monitor_take_report(&worker->peers, packet->peer, view);
    else
        monitor_take_train(&worker->peers, packet->peer, view);
    return view->header->kind == LEAT_WIRE_TRAIN && view->payload_bytes > 0; /* more is coming */
}

/* The view is valid until the next call. */
static int pass_parse(struct node_worker *worker, const uint8_t *bytes, uint32_t length_bytes,
                      struct leat_wire_view *ret_view)
{
    const struct node_env *env = &worker->env;
    if ((uintptr_t)bytes % LEAT_WIRE_ALIGN != 0)
        return leat_wire_parse_unaligned(bytes, length_bytes, &env->cluster, env->config->node_id,
                                         &worker->wire_room, ret_view);
    return leat_wire_parse(bytes, length_bytes, &env->cluster, env->config->node_id, ret_view);
}

/* MB12: a HELLO from an unknown address. */
__attribute__((noinline)) static void pass_take_stranger(struct node_worker *worker,
                                                         const struct leat_packet *packet)
{
    struct leat_wire_view view;
    int drop = pass_parse(worker, packet->data, packet->length_bytes, &view);
    if (drop < 0 && view.header->worker_count > LEAT_WORKERS_MAX)
        drop = LEAT_WIRE_DROP_WORKER;
    if (drop < 0 && links_hear_conflict(&worker->logs, packet, &view))
        drop = LEAT_WIRE_DROP_FROM;
    int index = drop < 0 ? peers_take_stranger(&worker->peers, packet, &view,
                                               logs_lack_leader(&worker->logs))
                         : -1;
    if (index < 0) {
        worker->env.drops[drop >= 0 ? drop : LEAT_WIRE_DROP_FROM]++;
        return;
    }
    logs_follow_peers(&worker->logs);
    peers_take_hello(&worker->logs, (unsigned)index, &view);
}

/* A message that names another sender than the roster has at its index. An outsider that shows no
 * conflict gives its link back while log 0 has no leader, so that MB12 can admit it. */
__attribute__((noinline)) static int pass_take_outsider(struct node_worker *worker,
                                                        const struct leat_packet *packet,
                                                        const struct leat_wire_view *view)
{
    uint32_t node_id = worker->peers.all[packet->peer].outsider_id;
    if (node_id != 0 && node_id == view->header->from_node &&
        view->header->worker_count <= LEAT_WORKERS_MAX &&
        !links_hear_conflict(&worker->logs, packet, view) &&
        view->header->kind == LEAT_WIRE_HELLO && view->header->worker == 0 &&
        logs_lack_leader(&worker->logs))
        outsiders_free(&worker->peers, packet->peer);
    return LEAT_WIRE_DROP_FROM;
}

/* A datagram holds one message or several, of which one that is refused costs the others nothing:
 * a client's torn bytes are its own loss. Behind a damaged header nothing is to be found. */
static bool pass_take_packet(struct node_worker *worker, const struct leat_packet *packet)
{
    struct leat_wire_view view;
    const uint8_t *bytes = packet->data;
    uint32_t at = 0;
    bool works = false;
    if (packet->peer == LEAT_PORT_STRANGER) {
        pass_take_stranger(worker, packet);
        return true;
    }
    do {
        int drop = pass_parse(worker, bytes + at, packet->length_bytes - at, &view);
        if (drop < 0 && (view.header->from_node != worker->peers.all[packet->peer].node_id ||
                         view.header->from_node == 0))
            drop = pass_take_outsider(worker, packet, &view);
        if (drop < 0 && view.header->worker >= LEAT_WORKERS_MAX)
            drop = LEAT_WIRE_DROP_WORKER;
        if (drop >= 0)
            worker->env.drops[drop]++;
        works |= drop >= 0 || (view.header->kind >= LEAT_WIRE_FITNESS
                                   ? pass_take_monitoring(worker, packet, &view)
                                   : pass_take_message(worker, packet, &view, true));
        at += view.extent_bytes;
    } while (at < packet->length_bytes);
    return works;
}

/* Replaces a packet by its messages. False: it has none that may be used. */
__attribute__((noinline)) static bool pass_unseal(struct node_worker *worker,
                                                  struct leat_packet *packet)
{
    bool is_lost = packet->peer == LEAT_PORT_STRANGER && logs_lack_leader(&worker->logs);
    bool is_admitted = seal_admit(&worker->peers, packet, is_lost);
    if (is_lost)
        logs_follow_peers(&worker->logs); /* a handshake may have added a peer */
    return is_admitted;
}

static void pass_verify(struct node_worker *worker, struct node_log *log)
{
    bool was_installing = log->installing;
    if (round_delays_ack(log)) /* the core decides when it learns of the bytes */
        leat_core_hold(&log->core, log_hold_ns(log));
    if (log_verify(log) != LEAT_OK)
        node_fatal(worker, LEAT_EVERSION, "log %u has a frame of an unknown type at %lu", log->id,
                   (unsigned long)log->chain.position);
    if (!was_installing || log->installing)
        return;
    clients_adopt(&worker->clients, log); /* the BASE frame brought the sessions */
    log_publish_first(log);
}

/* A follower that spins answers a lone datagram at once, if an append waits for that answer. */
static void pass_acknowledge(struct node_worker *worker)
{
    if (worker->logs.active_count != 1 || !peers_flush_early(&worker->peers) ||
        !worker_awaits_memory(&worker->env) || worker->fatal)
        return;
    struct node_log *log = worker->logs.active[0];
    leat_core_acknowledge(&log->core, &worker->effects);
    for (uint32_t i = 0; i < worker->effects.message_count; i++)
        log_send_message(log, &worker->effects.messages[i]);
    if (worker->effects.message_count > 0)
        peers_flush(&worker->peers);
}

/* True: it took packets, and a log awaits more of its round. */
static bool pass_receive_burst(struct node_worker *worker, unsigned *work)
{
    struct leat_packet packets[LEAT_PORT_BURST_MAX];
    unsigned count =
        leat_port_receive(worker->env.port, worker->env.now_ns, packets, LEAT_PORT_BURST_MAX);
    bool awaits_more = false;
    if (count == 0)
        return false;
    worker->env.stamp_is_old = true;
    if (count == LEAT_PORT_BURST_MAX)
        worker->peers.monitor.backlog_ns = worker->env.now_ns;
    for (unsigned i = 0; i < count && !worker->fatal; i++) {
        if (!worker->peers.sealer || pass_unseal(worker, &packets[i]))
            *work += pass_take_packet(worker, &packets[i]);
    }
    if (worker->peers.transport.due_ns == 0) /* repairs go before new data */
        transport_tick(&worker->peers, false, log_send_rebuild, &worker->logs);
    for (uint32_t i = 0; i < worker->logs.active_count; i++) {
        struct node_log *log = worker->logs.active[i];
        if (log->assembler.count > 0)
            pass_verify(worker, log);
        awaits_more |= round_is_incomplete(log);
    }
    if (count == 1)
        pass_acknowledge(worker);
    leat_port_release(worker->env.port, packets, count);
    return awaits_more && !worker->fatal;
}

unsigned pass_receive(struct node_worker *worker)
{
    unsigned work = 0;
    for (unsigned i = 0; i < PASS_BURSTS_MAX; i++) {
        if (!pass_receive_burst(worker, &work))
            break;
    }
    return work;
}
