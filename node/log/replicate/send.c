/* SPDX-License-Identifier: Apache-2.0
 *
 * A leader's half of replication: ranges of the log to datagrams. The arena is the retransmit
 * buffer; a peer that lacks older bytes gets them from the segments. One block-aligned read is sent
 * while the next is in flight. A burst per peer and pass bounds what one laggard costs the others.
 * Worker's thread.
 */
#include "log.h"

#include <string.h>

#include "base/assert.h"
#include "base/rng.h"
#include "logs.h"

#define SEND_READ_BYTES        (NODE_CATCHUP_BYTES / 2)
#define SEND_READ_RETRY_NS     500000000u
#define SEND_PROOF_RETRY_NS    5000000u
#define SEND_DEAD_NS           100000000u /* of silence, beside an election timeout */
#define SEND_DEAD_HEARTBEAT_NS 30000000u
#define SEND_BULK_BYTES        LEAT_TABLE_SIZE(16u << 10, 2u << 10) /* a shorter lag is no catch-up */
#define SEND_DOUBT_READS       8u

/* An APPEND is reliable. The link needs no copy of one whose bytes are in the arena. */
static void send_track(struct node_log *log, struct node_link *link, struct transport_head *head,
                       const void *payload)
{
    const struct leat_message *message = &head->message;
    if (message->kind == LEAT_MESSAGE_APPEND_ACK)
        (void)transport_stamp(link, &head->header);
    if (message->kind != LEAT_MESSAGE_APPEND)
        return;
    if (payload && payload != log_at(log, message->begin_pos)) {
        transport_keep(log->peers, link, &head->header, payload, LEAT_LINK_BULK);
        return;
    }
    bool is_bulk = message->begin_pos < log->sends[message->to].bulk_end_pos && payload;
    struct leat_link_entry *entry =
        transport_track(log->peers, link, &head->header, is_bulk ? LEAT_LINK_BULK : LEAT_LINK_LOG);
    if (!entry)
        return;
    if (payload && message->end_pos > log->core.commit_d)
        transport_sent_records(log->peers, link, &head->header);
    entry->term = message->term;
    entry->log_id = log->id;
    entry->position = message->begin_pos;
}

__attribute__((flatten, noinline)) static void
send_alone(struct node_log *log, const struct leat_message *message, const void *payload,
           uint32_t payload_bytes, uint32_t arena, uint64_t payload_pos)
{
    unsigned peer = log->peers->of_member[message->to];
    unsigned to_worker = peers_worker_of(&log->peers->all[peer], log->id);
    struct node_link *link = &log->peers->all[peer].links[to_worker];
    struct transport_head datagram;
    peers_header(log->peers, peer, LEAT_WIRE_LOG, &datagram.header);
    datagram.header.log_id = log->id;
    datagram.header.log_generation = log->generation;
    datagram.header.body_bytes = sizeof(*message);
    datagram.header.payload_bytes = payload_bytes;
    datagram.header.version =
        (message->from_name | message->to_name) != 0 ? LEAT_WIRE_VERSION_NAMES : LEAT_WIRE_VERSION;
    datagram.message = *message;
    if (link->is_reliable)
        send_track(log, link, &datagram, payload);
    peers_transmit(log->peers, peer, to_worker, &datagram.header, payload, arena, payload_pos);
}

__attribute__((always_inline)) static inline void
send_datagram(struct node_log *log, const struct leat_message *message, const void *payload,
              uint32_t payload_bytes, uint32_t arena, uint64_t payload_pos)
{
    unsigned peer = log->peers->of_member[message->to];
    if (log->peers->collects_items) {
        /* An item would be a copy, and would count as live traffic. */
        if ((payload_bytes >= LEAT_PORT_REFERENCE_BYTES_MIN && arena != LEAT_PORT_NO_ARENA) ||
            (payload && message->begin_pos < log->sends[message->to].bulk_end_pos &&
             message->kind == LEAT_MESSAGE_APPEND))
            items_make_way(log->peers, peer, log->id);
        else if (items_add(log->peers, peer, log->id, log->generation, message, payload))
            return;
    }
    send_alone(log, message, payload, payload_bytes, arena, payload_pos);
}

/* A follower whose disk is full or stuck drops what its arena cannot take. One that begins anew at
 * a base states nothing as durable, although its arena is empty. */
static bool send_is_futile(const struct node_log *log, const struct leat_core_peer *peer)
{
    return peer->memory_pos < log->core.commit_d && !at_segment_base(log, peer->memory_pos) &&
           peer->memory_pos - peer->durable_pos > log->arena.arena_bytes / 2;
}

/* The core's timer has found no progress. What the link has delivered, and the peer still lacks
 * when it is asked, the peer has dropped: that is sent again (LK7). True: `message` has gone with
 * it. */
__attribute__((noinline)) static bool send_again(struct node_log *log,
                                                 const struct leat_message *message)
{
    const struct leat_core_peer *peer = &log->core.peers[message->to];
    const struct node_link *link = log_link(log, message->to);
    struct node_send *send = &log->sends[message->to];
    if (!peer->matched || peer->next_pos <= peer->memory_pos ||
        peer->memory_pos < log->core.base_pos || send_is_futile(log, peer) ||
        (message->begin_pos == peer->memory_pos && message->end_pos == peer->next_pos))
        return false;
    bool was_asked = send->asked_pos == peer->memory_pos;
    if (link->is_reliable && was_asked &&
        (send->is_asking || !transport_has_passed(link, send->asked_mark)))
        return false;
    send->asked_pos = peer->memory_pos;
    send->is_asking = true;
    log->sending |= leat_member_bit(message->to);
    if (link->is_reliable && !was_asked)
        return false;
    struct leat_message again = *message;
    again.begin_pos = peer->memory_pos;
    again.end_pos = peer->next_pos;
    log->core.counters.retransmits++;
    log_send_append(log, &again);
    return true;
}

/* An APPEND that only tells commits, which the bytes that wait for the window will carry. */
static bool send_will_tell(const struct node_log *log, const struct leat_message *message)
{
    const struct node_send *send = &log->sends[message->to];
    return send->range.begin < send->range.end && send->header.round == message->round &&
           (message->request | message->flags | message->end_pos) == 0;
}

/* Raft's retries follow the heartbeat, and each log has its own. With a short heartbeat, a peer
 * that has long been silent gets a random choice of them: as many as the default one would send. */
__attribute__((noinline)) static bool send_spares_peer(const struct node_log *log, unsigned member)
{
    const struct leat_config *config = log->env->config;
    struct leat_rng rng = {log->env->now_ns + log->id};
    return log->env->now_ns - log_link(log, member)->heard_ns >
               SEND_DEAD_NS + config->election_max_ns &&
           leat_rng_below(&rng, SEND_DEAD_HEARTBEAT_NS) >= config->heartbeat_ns;
}

void log_send_message(struct node_log *log, const struct leat_message *message)
{
    if (message->request != 0 && message->kind == LEAT_MESSAGE_APPEND && send_again(log, message))
        return;
    if (message->kind == LEAT_MESSAGE_APPEND && message->begin_pos < message->end_pos) {
        log_send_append(log, message);
        return;
    }
    if (message->kind == LEAT_MESSAGE_APPEND && send_will_tell(log, message))
        return;
    if (log->stand_in.cache) /* only the tail cache speaks for this node (TC12) */
        return;
    if (message->kind == LEAT_MESSAGE_VOTE_REQUEST && !campaign_may_ask(log))
        return;
    if (message->request != 0 &&
        (message->kind == LEAT_MESSAGE_APPEND || message->kind == LEAT_MESSAGE_VOTE_REQUEST) &&
        send_spares_peer(log, message->to))
        return;
    if (message->kind == LEAT_MESSAGE_APPEND_ACK && message->memory_pos > log->core.commit_d)
        transport_note_live(log->peers, 0);
    const void *runs = NULL;
    uint32_t bytes = 0;
    if (message->kind == LEAT_MESSAGE_RECONCILE_REPLY) {
        runs = log->core.runs;
        bytes = message->run_count * (uint32_t)sizeof(struct leat_run);
    }
    send_datagram(log, message, runs, bytes, LEAT_PORT_NO_ARENA, 0);
}

/* Said at once and to this incarnation only (W5 a): never from a queue. */
__attribute__((noinline)) static void send_clears(struct node_log *log,
                                                  const struct leat_message *message)
{
    struct leat_message clears = *message;
    clears.begin_pos = clears.end_pos = 0;
    send_datagram(log, &clears, NULL, 0, LEAT_PORT_NO_ARENA, 0);
}

/* Queues a range. One that goes on where the queued one ends extends it; another is a
 * retransmission and takes its own place. */
void log_send_append(struct node_log *log, const struct leat_message *message)
{
    struct node_send *send = &log->sends[message->to];
    log->sending |= leat_member_bit(message->to);
    send->header = *message;
    send->header.flags &= (uint8_t)~LEAT_MESSAGE_CLEARS;
    struct node_interval *range = &send->range;
    bool waits = range->begin < range->end;
    /* LK10: the core offers committed bytes only to a peer that has fallen behind. They are bulk
     * data, and so is what commits while they wait. */
    if (message->begin_pos + SEND_BULK_BYTES < log->core.commit_d ||
        (waits && range->begin < send->bulk_end_pos))
        send->bulk_end_pos = log->core.commit_d;
    /* A retransmission does not rewind a range that is still leaving. A frame that takes longer to
     * send than the timer runs would never arrive. */
    bool overtakes = message->request != 0 && message->end_pos >= range->end;
    if (waits &&
        (message->begin_pos == range->end || (overtakes && message->begin_pos <= range->begin)))
        range->end = message->end_pos;
    else if (!waits || (message->begin_pos < range->begin && message->end_pos >= range->end))
        *range = (struct node_interval){message->begin_pos, message->end_pos};
    else if (message->begin_pos < range->begin && message->end_pos >= range->begin)
        range->begin = message->begin_pos;
    else
        send->resend = (struct node_interval){message->begin_pos, message->end_pos};
    if (message->flags & LEAT_MESSAGE_CLEARS)
        send_clears(log, message);
}

static bool send_is_empty(const struct node_send *send)
{
    return send->range.begin >= send->range.end && send->resend.begin >= send->resend.end;
}

/* A buffer whose read is in flight is given back when that is done. */
static void send_release(struct node_log *log, struct node_send *send)
{
    if (!send->read_buffer)
        return;
    send->halves[0].end = send->halves[1].end = 0;
    if (send->reading)
        return;
    worker_catchup_give(log->table, send->read_buffer);
    send->read_buffer = NULL;
}

void log_send_forget(struct node_log *log, unsigned member)
{
    log->sends[member].range = (struct node_interval){0, 0};
    log->sends[member].resend = (struct node_interval){0, 0};
    log->sends[member].is_asking = false;
    send_release(log, &log->sends[member]);
}

void log_send_clear(struct node_log *log)
{
    for (uint64_t left = log->sending; left != 0;)
        log_send_forget(log, leat_member_take(&left));
}

static bool send_is_pending(const struct node_send *send)
{
    return send->reading || !send_is_empty(send);
}

bool log_send_pending(const struct node_log *log)
{
    for (uint64_t left = log->sending; left != 0;) {
        if (send_is_pending(&log->sends[leat_member_take(&left)]))
            return true;
    }
    return false;
}

/* Where the bytes to send from `begin` end: the arena's wrap, the datagram with room for so many,
 * or a PAD's header (its body is not sent). Sets *ret_next to where sending goes on. */
__attribute__((always_inline)) static inline uint64_t send_piece_end(const struct node_log *log,
                                                                     uint32_t room, uint64_t begin,
                                                                     uint64_t end,
                                                                     uint64_t *ret_next)
{
    uint64_t segment_end = leat_segment_base(&log->shape, begin) + log->shape.segment_bytes;
    uint64_t piece_end = begin + room < end ? begin + room : end;
    if (piece_end > segment_end)
        piece_end = segment_end;
    *ret_next = piece_end;
    uint64_t pad = log->pads[(begin >> __builtin_ctzll(log->shape.segment_bytes)) % NODE_PADS];
    if (pad == 0 || pad >= segment_end || pad < segment_end - log->shape.segment_bytes)
        return piece_end;
    uint64_t body = pad + LEAT_FRAME_HEADER_BYTES;
    if (piece_end <= body)
        return piece_end;
    *ret_next = segment_end;
    return begin < body ? body : begin;
}

/* A peer that goes on needing the very bytes where it ends is slow, gone, or refuses them because
 * they are damaged here: the segment is looked through, at growing distances. */
static void send_doubt(struct node_log *log, unsigned member, uint64_t block)
{
    struct node_send *send = &log->sends[member];
    uint64_t peer_pos = log->core.peers[member].memory_pos;
    if (block != (peer_pos & ~(uint64_t)(LEAT_BLOCK_BYTES - 1)))
        return;
    send->again_count = send->again_pos == peer_pos ? send->again_count + 1 : 1;
    send->again_pos = peer_pos;
    if (send->again_count >= SEND_DOUBT_READS && (send->again_count & (send->again_count - 1)) == 0)
        leat_storage_suspect(log->env->storage, log->index, peer_pos);
}

/* Reads no further than the range goes, because an empty range gives its buffer back. */
static void send_read_issue(struct node_log *log, unsigned member, unsigned half, uint64_t begin,
                            uint64_t end)
{
    struct node_send *send = &log->sends[member];
    uint64_t block = begin & ~(uint64_t)(LEAT_BLOCK_BYTES - 1);
    uint64_t segment_end = leat_segment_base(&log->shape, begin) + log->shape.segment_bytes;
    uint64_t length = (end - block + LEAT_BLOCK_BYTES - 1) & ~(uint64_t)(LEAT_BLOCK_BYTES - 1);
    if (send->reading || log->env->now_ns < send->retry_ns)
        return;
    if (length > SEND_READ_BYTES)
        length = SEND_READ_BYTES;
    if (leat_storage_prove(log->env->storage, log->index, begin) != LEAT_OK) {
        send->retry_ns = log->env->now_ns + SEND_PROOF_RETRY_NS;
        return;
    }
    if (block + length > segment_end)
        length = segment_end - block;
    if (!send->read_buffer)
        send->read_buffer = worker_catchup_take(log->table);
    if (!send->read_buffer)
        return; /* others are being caught up: their turn ends */
    send->halves[half] = (struct node_interval){block, 0};
    if (leat_storage_read(log->env->storage, log->index, block, (uint32_t)length,
                          send->read_buffer + (size_t)half * SEND_READ_BYTES, send) != LEAT_OK)
        return;
    send->reading = true;
    send->read_half = half;
    log->counters.catchup_reads++;
    send_doubt(log, member, block);
}

void log_send_read_done(struct node_log *log, unsigned member,
                        const struct leat_storage_event *event)
{
    struct node_send *send = &log->sends[member];
    struct node_interval *read = &send->halves[send->read_half];
    int64_t result = event->result;
    LEAT_ASSERT(send->reading);
    send->reading = false;
    send->retry_ns = 0;
    if (result < 0 && result != LEAT_ETRIMMED) { /* a peer that lacks these bytes waits for a leader
                                                    that can read them */
        static _Thread_local struct logger_rate rate;
        logger_limited(log->env->out, &rate, log->env->now_ns, LEAT_LOG_ERROR,
                       "log %u: cannot read position %lu for node %u's catch-up: %s", log->id,
                       (unsigned long)read->begin, peers_node_id(log->peers, (uint8_t)member),
                       leat_error_text((int)result));
        send->retry_ns = log->env->now_ns + SEND_READ_RETRY_NS;
        log->counters.catchup_errors++;
    }
    if (result > 0)
        read->end = read->begin + (uint64_t)result;
    /* bytes that were not durable yet were read as zeros: they are in the arena still */
    uint64_t durable = event->sequence & ~(uint64_t)(LEAT_BLOCK_BYTES - 1);
    if (read->end > durable)
        read->end = durable;
    if (send_is_empty(send))
        send_release(log, send);
}

static bool send_half_holds(const struct node_send *send, unsigned half, uint64_t position)
{
    return position >= send->halves[half].begin && position < send->halves[half].end;
}

/* The bytes at the beginning of a range that the arena no longer has; lowers *end to where they
 * end. NULL: they have to be read first. */
__attribute__((noinline)) static const uint8_t *
send_from_disk(struct node_log *log, unsigned member, uint64_t begin, uint64_t *end)
{
    struct node_send *send = &log->sends[member];
    unsigned half = send_half_holds(send, 1, begin);
    if (!send_half_holds(send, half, begin)) {
        send_read_issue(log, member, 0, begin, *end);
        return NULL;
    }
    const struct node_interval held = send->halves[half];
    if (held.end < *end) {
        if (held.end < node_arena_low(&log->arena) && !send_half_holds(send, !half, held.end))
            send_read_issue(log, member, !half, held.end, *end);
        *end = held.end;
    }
    return send->read_buffer + (size_t)half * SEND_READ_BYTES + (begin - held.begin);
}

/* Bytes of the log in a datagram. */
static uint32_t send_room(const struct node_log *log, unsigned peer)
{
    uint32_t bytes =
        path_datagram_bytes(log->peers, peer) - (uint32_t)sizeof(struct transport_head);
    return bytes & ~(LEAT_FRAME_ALIGN - 1);
}

/* Sends from *range up to `burst` datagrams; moves its begin. While the port is full the rest
 * waits. */
__attribute__((always_inline)) static inline unsigned
send_range(struct node_log *log, unsigned member, struct node_interval *range, unsigned burst)
{
    struct node_send *send = &log->sends[member];
    unsigned sent = 0;
    unsigned peer = log->peers->of_member[member];
    const struct node_link *link = peers_link(log->peers, peer, log->id);
    uint32_t room = send_room(log, peer);
    uint64_t arena_low = node_arena_low(&log->arena);
    struct leat_message message = send->header;
    if (worker_awaits_memory(log->env))
        message.flags |= LEAT_MESSAGE_WAKEFUL;
    while (range->begin < range->end && sent < burst) {
        bool is_on_disk = range->begin < arena_low;
        if (is_on_disk || range->begin < send->bulk_end_pos
                ? transport_is_full(log->peers, peer, link, LEAT_LINK_BULK)
                : transport_is_full(log->peers, peer, link, LEAT_LINK_LOG))
            break;
        const uint8_t *bytes = log_at(log, range->begin);
        uint64_t end = range->end;
        uint32_t arena = LEAT_PORT_NO_ARENA;
        uint64_t next;
        if (is_on_disk) {
            bytes = send_from_disk(log, member, range->begin, &end);
            if (!bytes)
                break;
        } else if (log->chain.position - range->begin <= log->arena.referable_bytes) {
            arena = log->index;
        }
        uint64_t piece_end = send_piece_end(log, room, range->begin, end, &next);
        message.begin_pos = range->begin;
        message.end_pos = piece_end;
        message.request = next < range->end ? 0 : send->header.request; /* one answer is enough */
        if (range->begin >= log->durable_wanted) {
            message.flags |= LEAT_MESSAGE_LAZY;
            worker_expects(log->env);
        }
        if (piece_end > range->begin)
            send_datagram(log, &message, bytes, (uint32_t)(piece_end - range->begin), arena,
                          range->begin);
        range->begin = next;
        sent++;
    }
    return sent;
}

static void send_give_up(struct node_log *log, struct node_send *send)
{
    send->range.begin = send->range.end;
    send->resend.begin = send->resend.end;
    send_release(log, send);
}

/* A peer that is silent and takes nothing is paused or gone: nothing waits for it, nor keeps a
 * buffer. The core's timer begins again at what it had. */
static bool send_is_stuck(const struct node_log *log, unsigned member)
{
    return log->env->now_ns - log->core.peers[member].heard_ns > log->core.config.election_max_ns &&
           transport_is_full(log->peers, log->peers->of_member[member], log_link(log, member),
                             LEAT_LINK_BULK);
}

__attribute__((always_inline)) static inline bool send_is_stale(const struct node_log *log,
                                                                unsigned member)
{
    const struct node_send *send = &log->sends[member];
    const struct leat_core_peer *peer = &log->core.peers[member];
    return log->core.role != LEAT_LEADER || send->header.term != log->core.term ||
           send->header.to_incarnation != peer->incarnation || send->header.to_name != peer->name;
}

const void *log_send_rebuild(void *context, unsigned peer, const struct leat_link_entry *entry,
                             struct transport_head *head)
{
    struct node_log *log = worker_log(context, entry->log_id);
    uint32_t bytes = entry->bytes - (uint32_t)sizeof(*head);
    uint64_t begin = bytes > 0 ? entry->position : 0;
    if (!log)
        return NULL;
    unsigned member = log->peers->all[peer].member;
    if (entry->term != log->core.term || send_is_stale(log, member) ||
        begin + bytes > log->core.memory_pos || (bytes > 0 && begin < node_arena_low(&log->arena)))
        return NULL;
    head->header.kind = LEAT_WIRE_LOG;
    head->header.log_id = log->id;
    head->header.log_generation = log->generation;
    head->header.body_bytes = sizeof(*head) - sizeof(head->header);
    head->header.payload_bytes = bytes;
    head->message = log->sends[member].header;
    head->message.request = 1; /* the lost message may have asked for an answer */
    head->message.begin_pos = begin;
    head->message.end_pos = begin + bytes;
    head->message.commit_r = log->core.commit_r;
    head->message.commit_d = log->core.commit_d;
    head->message.round = log->core.round;
    head->message.flags |= begin >= log->durable_wanted ? LEAT_MESSAGE_LAZY : 0;
    return log_at(log, begin);
}

static unsigned send_burst_to(struct node_log *log, unsigned member)
{
    struct node_send *send = &log->sends[member];
    const struct leat_core_peer *peer = &log->core.peers[member];
    if (send_is_stale(log, member) || send_is_stuck(log, member)) {
        send_give_up(log, send);
        return 0;
    }
    /* what the peer acknowledged meanwhile needs no sending; commits ride on the newest */
    if (send->range.begin < peer->memory_pos)
        send->range.begin = peer->memory_pos;
    if (send->resend.begin < peer->memory_pos)
        send->resend.begin = peer->memory_pos;
    send->header.commit_r = log->core.commit_r;
    send->header.commit_d = log->core.commit_d;
    unsigned work = 0;
    if (send->resend.begin < send->resend.end)
        work = send_range(log, member, &send->resend, NODE_SEND_BURST);
    work += send_range(log, member, &send->range, NODE_SEND_BURST);
    if (send_is_empty(send))
        send_release(log, send);
    return work;
}

/* Members take turns at being the first where they share a queue that is full. */
__attribute__((noinline)) static unsigned send_bursts(struct node_log *log)
{
    unsigned work = 0;
    for (uint64_t left = log->sending; left != 0;) {
        unsigned member = log->table->send_backwards ? 63u - (unsigned)__builtin_clzll(left)
                                                     : (unsigned)__builtin_ctzll(left);
        left &= ~leat_member_bit(member);
        if (!send_is_empty(&log->sends[member])) {
            unsigned sent = send_burst_to(log, member);
            /* A lone datagram does not wait while the next follower's is built. */
            if (left != 0 && sent == 1 && peers_flush_early(log->peers))
                peers_flush(log->peers);
            work += sent;
        }
        if (send_is_pending(&log->sends[member]))
            continue;
        log->sending &= ~leat_member_bit(member);
        if (log->sends[member].is_asking) {
            log->sends[member].is_asking = false;
            log->sends[member].asked_mark = transport_mark(log_link(log, member));
        }
    }
    return work;
}

unsigned log_send_burst(struct node_log *log)
{
    return log->sending != 0 ? send_bursts(log) : 0;
}
