/* SPDX-License-Identifier: Apache-2.0
 *
 * Who is there. A peer says hello with its identity; it is checked against what this node
 * remembers of it (a cloned, wiped or rolled-back disk is refused) before anything else it says
 * counts. Then heartbeats go between pairs of workers (heartbeats.c).
 *
 * Nodes may have different counts of workers. A log lives on worker id modulo count on each, so
 * worker w here and worker v there share logs if w and v agree modulo the counts' greatest common
 * divisor: those pairs keep a link. A peer's count is asked of its worker 0, which is always there.
 * Worker's thread. Tests: tests/system/.
 */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "worker.h"

#define HELLO_INTERVAL_NS 100000000u
#define HELLO_FLAG_ANSWER 1u
#define PEER_SILENT_NS    1000000000u
#define PIN_INTERVAL_NS   5000000000u
#define PEER_BODY_MAX     72u
#define PROBE_INTERVAL_NS 250000000u
#define PROBE_EAGER_NS    10000000u   /* while cluster time is not set */
#define PROBE_SILENT_NS   5000000000u /* then a peer's clients count as gone */
#define ROLL_FRESH_NS     10000000u
_Static_assert(NODE_CLIENTS_MAX == LEAT_PRESENCE_MAX && NODE_CLIENTS_MAX == LEAT_WIRE_CLIENTS_MAX,
               "a probe's reply lists all clients");

void peers_header(struct node_worker *worker, unsigned peer, unsigned kind,
                  struct leat_wire_header *header)
{
    memset(header, 0, sizeof(*header));
    header->kind = (uint16_t)kind;
    header->cluster = worker->cluster;
    header->from_node = worker->config->node_id;
    header->to_node = worker->peers[peer].node_id;
    header->from_incarnation = worker->incarnation;
    header->worker = (uint8_t)worker->number;
    header->worker_count = (uint8_t)worker->config->worker_count;
    header->number = ++worker->peers[peer].sent_count;
}

void peers_send_link(struct node_worker *worker, unsigned peer, unsigned to_worker,
                     struct leat_wire_header *header, const void *body, uint16_t body_bytes,
                     const void *payload, uint32_t payload_bytes)
{
    uint8_t bytes[sizeof(*header) + PEER_BODY_MAX];
    LEAT_ASSERT(body_bytes <= PEER_BODY_MAX);
    header->body_bytes = body_bytes;
    header->payload_bytes = payload_bytes;
    leat_wire_seal(header, body, payload);
    memcpy(bytes, header, sizeof(*header));
    memcpy(bytes + sizeof(*header), body, body_bytes);
    leat_port_send(worker->port, peer, to_worker, bytes, (uint32_t)sizeof(*header) + body_bytes,
                   payload, payload_bytes, LEAT_PORT_NO_ARENA, 0);
}

void peers_send(struct node_log *log, unsigned peer, unsigned kind, const void *body,
                uint16_t body_bytes, const void *payload, uint32_t payload_bytes)
{
    struct leat_wire_header header;
    peers_header(log->worker, peer, kind, &header);
    header.log_id = log->id;
    header.log_generation = log->generation;
    peers_send_link(log->worker, peer, peers_worker_of(&log->worker->peers[peer], log->id), &header,
                    body, body_bytes, payload, payload_bytes);
}

unsigned peers_worker_of(const struct node_peer *peer, uint32_t log_id)
{
    return node_worker_of(log_id, peer->worker_count);
}

struct node_link *peers_link(struct node_worker *worker, unsigned peer, uint32_t log_id)
{
    return &worker->peers[peer].links[peers_worker_of(&worker->peers[peer], log_id)];
}

/* Do this worker and worker `other` of a peer host logs in common? */
static bool link_is_needed(const struct node_worker *worker, const struct node_peer *peer,
                           unsigned other)
{
    unsigned a = worker->config->worker_count, b = peer->worker_count;
    if (b == 0)
        return other == 0;
    if (a == 1 || b == 1) /* asked in every pass, and the rest divides */
        return other < b;
    while (b != 0) {
        unsigned rest = a % b;
        a = b;
        b = rest;
    }
    return other < peer->worker_count && worker->number % a == other % a;
}

/* What comes again, of a dead leader for one, would pass for a sign of life. */
bool peers_take_once(struct node_worker *worker, struct node_link *link,
                     const struct leat_wire_header *header)
{
    if (replay_take(&link->taken, header->number))
        return true;
    worker->drops[LEAT_WIRE_DROP_REPLAYED]++;
    return false;
}

/* ---- hello ---- */

static void peers_send_hello(struct node_worker *worker, unsigned peer, unsigned other, bool ask)
{
    struct leat_wire_header header;
    struct leat_wire_hello hello = {
        .node = worker->node,
        .incarnation = worker->incarnation,
        .flags = ask ? HELLO_FLAG_ANSWER : 0,
        .budget_mib = (uint32_t)(worker->arena_budget_bytes >> 20),
        .mark_held = marks_held(worker, worker->peers[peer].node_id, other),
        .durable_high = {UINT64_MAX, UINT64_MAX},
    };
    for (uint32_t id = 0; id < 2; id++) {
        const struct node_log *log = worker_log(worker, id);
        if (!log)
            continue;
        const struct leat_core *core = &log->core;
        hello.durable_high[id] = core->damaged ? core->claim_end : core->durable_pos;
        hello.genesis_crc[id] = worker->genesis_crc[id];
    }
    peers_header(worker, peer, LEAT_WIRE_HELLO, &header);
    peers_send_link(worker, peer, other, &header, &hello, sizeof(hello), NULL, 0);
    worker->peers[peer].links[other].hello_sent_ns = worker->now_ns;
}

static void peers_refuse(struct node_worker *worker, uint32_t node_id, struct node_link *link,
                         enum leat_wire_drop drop, const char *why)
{
    static _Thread_local struct logger_rate rate;
    worker->drops[drop]++;
    /* one who is here is not sent away by a datagram that somebody else may have sent */
    if (link->known && worker->now_ns - link->heard_ns <= PEER_SILENT_NS) {
        logger_limited(worker->out, &rate, worker->now_ns, LEAT_LOG_WARNING,
                       "node %u: a hello in its name is refused: %s", node_id, why);
        return;
    }
    if (!link->refused)
        logger_line(worker->out, LEAT_LOG_ERROR,
                    "node %u is refused: %s (docs/operations.md, Replacing a node)", node_id, why);
    link->refused = true;
    link->known = false;
}

bool peers_life_is_older(uint64_t known, uint64_t said)
{
    return said != known &&
           said >> LEAT_INCARNATION_RANDOM_BITS <= known >> LEAT_INCARNATION_RANDOM_BITS;
}

static bool genesis_differs(const struct node_worker *worker, const struct leat_wire_hello *hello)
{
    for (uint32_t id = 0; id < 2; id++) {
        if (worker_log(worker, id) && hello->genesis_crc[id] != 0 &&
            hello->genesis_crc[id] != worker->genesis_crc[id])
            return true;
    }
    return false;
}

/* Pinned: what this node remembers of the peer's disk; NULL: it never met it. */
static const struct leat_peer_pin *peers_pinned(const struct node_worker *worker, uint32_t node_id)
{
    const struct leat_peer_pin *pin = leat_storage_peer_pin(worker->storage, node_id);
    return pin && !leat_uuid_is_zero(&pin->node) ? pin : NULL;
}

/* A disk of this cluster, and the one that is known under this id. */
static bool peers_disk_is_known(struct node_worker *worker, uint32_t node_id,
                                struct node_link *link, const struct leat_wire_hello *hello)
{
    const struct leat_peer_pin *pin = peers_pinned(worker, node_id);
    if (genesis_differs(worker, hello)) {
        peers_refuse(
            worker, node_id, link, LEAT_WIRE_DROP_IDENTITY,
            "it was formatted with other members or log settings: format it as this node was");
        return false;
    }
    if (pin && !leat_uuid_equal(&pin->node, &hello->node)) {
        peers_refuse(worker, node_id, link, LEAT_WIRE_DROP_IDENTITY,
                     "its data directory is not the one this node knows: give it the one it had");
        return false;
    }
    return true;
}

/* The known disk, not behind what it was. */
static bool peers_disk_is_current(struct node_worker *worker, uint32_t node_id, unsigned other,
                                  struct node_link *link, const struct leat_wire_hello *hello)
{
    const struct leat_peer_pin *pin = peers_pinned(worker, node_id);
    if (!pin)
        return true;
    if (peers_life_is_older(pin->incarnation, hello->incarnation) ||
        hello->mark_held < pin->marks[other].kept ||
        hello->durable_high[0] < pin->durable_high[0] ||
        hello->durable_high[1] < pin->durable_high[1]) {
        peers_refuse(worker, node_id, link, LEAT_WIRE_DROP_ROLLED_BACK,
                     "its data directory went back in time: give it the newest, no older copy");
        return false;
    }
    return true;
}

static void peers_pin(struct node_worker *worker, uint32_t node_id,
                      const struct leat_wire_hello *hello)
{
    struct leat_peer_pin pin = {
        .node = hello->node, .incarnation = hello->incarnation, .node_id = node_id};
    /* what it says it has may not be committed and be cut yet: only what it acknowledged below
     * a commit is held against it (peers_raise_pins) */
    const struct leat_peer_pin *known = leat_storage_peer_pin(worker->storage, node_id);
    if (known && leat_uuid_equal(&known->node, &hello->node) &&
        known->incarnation == hello->incarnation)
        return; /* another worker of the same life */
    if (known) {
        memcpy(pin.durable_high, known->durable_high, sizeof(pin.durable_high));
        memcpy(pin.marks, known->marks, sizeof(pin.marks));
    }
    leat_storage_pin_peer(worker->storage, &pin);
    logger_line(worker->out, LEAT_LOG_INFO, "node %u is here, incarnation %lu", node_id,
                (unsigned long)hello->incarnation);
}

bool peers_take_hello(struct node_worker *worker, unsigned index, const struct leat_wire_view *view)
{
    const struct leat_wire_hello *hello = view->body;
    struct node_peer *peer = &worker->peers[index];
    unsigned other = view->header->worker;
    if (hello->incarnation != view->header->from_incarnation || hello->incarnation == 0 ||
        view->header->worker_count > LEAT_WORKERS_MAX) {
        worker->drops[LEAT_WIRE_DROP_BODY]++;
        return false;
    }
    struct node_link *link = &peer->links[other];
    if (!peers_disk_is_known(worker, peer->node_id, link, hello))
        return false;
    if (link->known && peers_life_is_older(link->incarnation, hello->incarnation)) {
        static _Thread_local struct logger_rate rate; /* a late copy of an old one, or a clone */
        worker->drops[LEAT_WIRE_DROP_ROLLED_BACK]++;
        logger_limited(worker->out, &rate, worker->now_ns, LEAT_LOG_WARNING,
                       "node %u: a hello of another life of its disk is ignored", peer->node_id);
        return false;
    }
    if (!peers_disk_is_current(worker, peer->node_id, other, link, hello))
        return false;
    if (link->known && link->incarnation == hello->incarnation &&
        !peers_take_once(worker, link, view->header))
        return false;
    if (peer->worker_count != view->header->worker_count)
        heartbeat_catch_up_all(worker); /* logs look at other links from here on */
    peer->worker_count = view->header->worker_count;
    peer->budget_mib = hello->budget_mib;
    if (!link_is_needed(worker, peer, other)) {
        /* it asks for the count of workers. No mark is between the two, so an old copy of a disk
         * would pass here, and by its pin send the newest away */
        if (hello->flags & HELLO_FLAG_ANSWER)
            peers_send_hello(worker, index, other, false);
        return true;
    }
    if (!link->known || link->incarnation != hello->incarnation) {
        peers_pin(worker, peer->node_id, hello);
        marks_greet(worker, index, other, hello->mark_held);
        if (link->incarnation != hello->incarnation)
            memset(&link->taken, 0, sizeof(link->taken));
        (void)replay_take(&link->taken, view->header->number);
        heartbeat_new_life(worker, index, other, hello->incarnation);
        if (worker->clock_is_pending)
            worker->probe_due_ns = 0;
    }
    link->known = true;
    link->refused = false;
    link->heard_ns = worker->now_ns;
    if (hello->flags & HELLO_FLAG_ANSWER)
        peers_send_hello(worker, index, other, false);
    return true;
}

/* A new life says hello by itself, and anybody's datagram is not to mute the one that is known. But
 * that hello may be lost, while this node's was heard; or both started anew and heard a late hello
 * of the other's former life. Whoever knows the other says no more hellos, so one that may be newer
 * is asked who it is. */
void peers_hear_stranger(struct node_worker *worker, unsigned index,
                         const struct leat_wire_header *header)
{
    const struct node_link *link = &worker->peers[index].links[header->worker];
    worker->drops[LEAT_WIRE_DROP_INCARNATION]++;
    if (link->known && !peers_life_is_older(link->incarnation, header->from_incarnation) &&
        worker->now_ns - link->hello_sent_ns >= HELLO_INTERVAL_NS)
        peers_send_hello(worker, index, header->worker, true);
}

/* What a peer acknowledged as durable below the commit it must still have when it comes back: kept
 * with its pin, now and then on disk. */
static void peers_raise_pins(struct node_worker *worker, struct node_peer *peer,
                             struct node_link *link)
{
    if (worker->now_ns - link->pinned_ns < PIN_INTERVAL_NS)
        return;
    const struct leat_peer_pin *known = leat_storage_peer_pin(worker->storage, peer->node_id);
    if (!known)
        return;
    struct leat_peer_pin pin = *known;
    bool raised = false;
    link->pinned_ns = worker->now_ns;
    for (uint32_t id = 0; id < 2; id++) {
        const struct node_log *log = worker_log(worker, id);
        if (!log || log->core.role != LEAT_LEADER || !log->core.peers[peer->member].matched)
            continue;
        uint64_t durable = log->core.peers[peer->member].durable_pos;
        if (durable > log->core.commit_d)
            durable = log->core.commit_d;
        if (durable <= pin.durable_high[id])
            continue;
        pin.durable_high[id] = durable;
        raised = true;
    }
    if (raised)
        leat_storage_pin_peer(worker->storage, &pin);
}

static void peers_tick_link(struct node_worker *worker, unsigned index, unsigned other)
{
    struct node_link *link = &worker->peers[index].links[other];
    if (!link->known) {
        if (worker->now_ns - link->hello_sent_ns >= HELLO_INTERVAL_NS)
            peers_send_hello(worker, index, other, true);
        return;
    }
    peers_raise_pins(worker, &worker->peers[index], link);
    uint64_t since_ns = worker->now_ns - link->heartbeat_sent_ns;
    bool changed = worker->led_count > 0 && link->told_counter != worker->led_counter &&
                   since_ns >= worker->config->heartbeat_ns / 8;
    if (!changed && since_ns < worker->config->heartbeat_ns)
        return;
    link->heartbeat_sent_ns = worker->now_ns;
    heartbeat_send(worker, index, other, 0, worker->now_ns);
}

void peers_tick(struct node_worker *worker)
{
    heartbeat_update_led(worker);
    for (unsigned i = 0; i < worker->peer_count; i++) {
        unsigned count = worker->peers[i].worker_count ? worker->peers[i].worker_count : 1;
        for (unsigned other = 0; other < count; other++) {
            if (link_is_needed(worker, &worker->peers[i], other))
                peers_tick_link(worker, i, other);
        }
    }
}

/* ---- probes: cluster time (ADR 0110) and attached clients (ADR 0111) ---- */

static void probe_send(struct node_worker *worker, unsigned index, unsigned other,
                       struct leat_wire_probe *probe, const uint32_t *fingerprints, uint32_t count)
{
    struct leat_wire_header header;
    probe->to_incarnation = worker->peers[index].links[other].incarnation;
    peers_header(worker, index, LEAT_WIRE_PROBE, &header);
    peers_send_link(worker, index, other, &header, probe, sizeof(*probe), fingerprints,
                    count * (uint32_t)sizeof(*fingerprints));
}

static void probe_answer(struct node_worker *worker, unsigned index, unsigned other,
                         uint64_t asked_ns)
{
    const struct leat_cluster_clock *clock = &worker->clock;
    uint32_t fingerprints[NODE_CLIENTS_MAX];
    uint32_t total = handover_fingerprints(worker, fingerprints);
    struct leat_wire_probe reply = {
        .asked_ns = asked_ns,
        .wall_ns = leat_clock_realtime_ns(),
        .time_ns = worker->stamp_ns,
        .step_to_ns = clock->step_to_ns,
        .step_sum_ns = clock->step_sum_ns,
        .flags =
            LEAT_PROBE_REPLY | (clock->state == LEAT_CLOCK_CONFIRMED ? LEAT_PROBE_CONFIRMED : 0u),
        .client_total = (uint16_t)total,
    };
    uint32_t room = (path_datagram_bytes(worker, index) -
                     (uint32_t)(sizeof(struct leat_wire_header) + sizeof(reply))) /
                    (uint32_t)sizeof(fingerprints[0]);
    do {
        uint32_t left = total - reply.client_first, count = left < room ? left : room;
        probe_send(worker, index, other, &reply, fingerprints + reply.client_first, count);
        reply.client_first = (uint16_t)(reply.client_first + count);
    } while (reply.client_first < total);
}

void peers_take_probe(struct node_worker *worker, unsigned index, const struct leat_wire_view *view)
{
    const struct leat_wire_probe *probe = view->body;
    struct node_peer *peer = &worker->peers[index];
    if (probe->to_incarnation != worker->incarnation) {
        worker->drops[LEAT_WIRE_DROP_INCARNATION]++;
        return;
    }
    if (!peers_take_once(worker, &peer->links[view->header->worker], view->header))
        return;
    if ((probe->flags & LEAT_PROBE_REPLY) == 0) {
        probe_answer(worker, index, view->header->worker, probe->asked_ns);
        return;
    }
    if (probe->asked_ns > worker->now_ns) {
        worker->drops[LEAT_WIRE_DROP_BODY]++;
        return;
    }
    const struct leat_clock_reading reading = {
        .wall_ns = probe->wall_ns,
        .time_ns = probe->time_ns,
        .step_to_ns = probe->step_to_ns,
        .step_sum_ns = probe->step_sum_ns,
        .confirmed = (probe->flags & LEAT_PROBE_CONFIRMED) != 0,
    };
    leat_cluster_clock_hear(&worker->clock, index, probe->asked_ns, worker->now_ns, &reading);
    leat_presence_take(&peer->presence, probe->asked_ns, probe->client_first, probe->client_total,
                       (const uint32_t *)(const void *)view->payload,
                       view->payload_bytes / (uint32_t)sizeof(uint32_t));
}

/* The worker of a peer that is probed; -1: no link to it is up. Any of them knows all clients. */
static int probe_target(const struct node_worker *worker, const struct node_peer *peer)
{
    for (unsigned other = 0; other < peer->worker_count; other++) {
        if (peer->links[other].known && link_is_needed(worker, peer, other))
            return (int)other;
    }
    return -1;
}

static void clock_begin(struct node_worker *worker)
{
    uint64_t floor_ns = 0;
    for (uint32_t i = 0; i < worker->log_count; i++) {
        if (worker->logs[i] && worker->logs[i]->chain.last_time_ns > floor_ns)
            floor_ns = worker->logs[i]->chain.last_time_ns;
    }
    leat_cluster_clock_init(&worker->clock, worker->peer_count + 1,
                            worker->config->clock_step_after_ns, floor_ns);
    worker->probed_ns = worker->now_ns;
}

static double clock_seconds(int64_t ns)
{
    return (ns < 0 ? -(double)ns : (double)ns) / 1e9;
}

/* All workers see the same clocks, so only worker 0 reports. */
static void clock_report(struct node_worker *worker, enum leat_clock_state before, int64_t step_ns,
                         uint64_t wall_ns)
{
    static _Thread_local struct logger_rate rate;
    const struct leat_cluster_clock *clock = &worker->clock;
    uint64_t time_ns = worker->now_ns + clock->offset_ns;
    if (worker->number != 0 || clock->state == LEAT_CLOCK_UNSET)
        return;
    if (before == LEAT_CLOCK_UNSET && clock->state == LEAT_CLOCK_PROVISIONAL &&
        worker->peer_count > 0)
        logger_line(worker->out, LEAT_LOG_WARNING,
                    "clock: no majority of the nodes' wall clocks agrees; using the earliest "
                    "plausible one until a majority does. Check time synchronization on all nodes");
    if (step_ns != 0)
        logger_line(worker->out, LEAT_LOG_WARNING,
                    "clock: cluster time steps %s by %.1f s to follow the wall clocks",
                    step_ns > 0 ? "forward" : "back", clock_seconds(step_ns));
    bool is_off = !leat_clocks_agree(wall_ns, time_ns);
    if (is_off && !worker->wall_is_off)
        logger_limited(worker->out, &rate, worker->now_ns, LEAT_LOG_WARNING,
                       "clock: this node's wall clock is %.1f s %s cluster time and is ignored; it "
                       "is followed if a majority of the nodes agrees with it for clock.step_after "
                       "(%lu s)",
                       clock_seconds((int64_t)(wall_ns - time_ns)),
                       wall_ns > time_ns ? "ahead of" : "behind",
                       (unsigned long)(clock->step_after_ns / 1000000000u));
    else if (!is_off && worker->wall_is_off)
        logger_line(worker->out, LEAT_LOG_INFO,
                    "clock: this node's wall clock agrees with cluster time again");
    worker->wall_is_off = is_off;
}

void peers_probe(struct node_worker *worker, uint64_t wall_ns)
{
    if (worker->clock.member_count == 0)
        clock_begin(worker);
    /* a stall of this worker is not the peers' silence */
    uint64_t waited_ns = worker->now_ns - worker->probed_ns;
    uint32_t linked = 1;
    for (unsigned i = 0; i < worker->peer_count; i++) {
        struct leat_wire_probe request = {.asked_ns = worker->now_ns};
        int other = probe_target(worker, &worker->peers[i]);
        worker->peers[i].presence.silent_ns +=
            waited_ns < PROBE_INTERVAL_NS ? waited_ns : PROBE_INTERVAL_NS;
        if (other < 0)
            continue;
        linked++;
        probe_send(worker, i, (unsigned)other, &request, NULL, 0);
    }
    enum leat_clock_state before = worker->clock.state;
    int64_t step_ns = leat_cluster_clock_update(&worker->clock, worker->now_ns, wall_ns,
                                                linked > worker->clock.member_count / 2);
    clock_report(worker, before, step_ns, wall_ns);
    worker->clock_is_pending = worker->clock.state == LEAT_CLOCK_UNSET;
    worker->probed_ns = worker->now_ns;
    worker->probe_due_ns =
        worker->now_ns + (worker->clock_is_pending ? PROBE_EAGER_NS : PROBE_INTERVAL_NS);
}

const struct leat_roll *peers_roll(struct node_worker *worker)
{
    uint32_t fingerprints[NODE_CLIENTS_MAX];
    if (worker->now_ns - worker->roll_ns < ROLL_FRESH_NS)
        return &worker->roll;
    worker->roll_ns = worker->now_ns;
    leat_roll_begin(&worker->roll, worker->now_ns, fingerprints,
                    handover_fingerprints(worker, fingerprints));
    for (unsigned i = 0; i < worker->peer_count; i++) {
        uint64_t ttl_ns = worker->config->session_ttl_ns;
        leat_roll_add(&worker->roll, &worker->peers[i].presence,
                      ttl_ns < PROBE_SILENT_NS ? ttl_ns : PROBE_SILENT_NS);
    }
    return &worker->roll;
}
