/* SPDX-License-Identifier: Apache-2.0
 *
 * Appends of clients on followers' hosts: the follower's node sends a record to the leader in
 * pieces (session, sequence, byte offset), in order, and completes it when it sees the frame commit
 * in its own copy of the log. The leader takes a record only when it is the next of its session;
 * what is lost or out of order is dropped. What does not end, the follower's node sends again, as
 * far as the leader may lack it (ADR 0089). Worker's thread.
 */
#include <string.h>

#include "base/assert.h"
#include "clients.h"

/* ---- at the follower ---- */

/* A partly sent record is abandoned after this long without another attempt. */
#define FORWARD_ABANDONED_NS 20000000u

struct forward_datagram {
    struct leat_wire_header header;
    struct leat_wire_forward body;
    struct leat_link_trailer trailer;
};
_Static_assert(offsetof(struct forward_datagram, trailer) ==
                   sizeof(struct leat_wire_header) + sizeof(struct leat_wire_forward),
               "header and body lie together");

static uint32_t forward_flags(const struct node_append *append, bool oldest)
{
    return (oldest ? LEAT_FORWARD_OLDEST : 0u) | (append->records - 1) << LEAT_FORWARD_MORE_SHIFT |
           (append->level == LEAT_LEVEL_REPLICATED ? LEAT_FORWARD_REPLICATED : 0u) |
           (append->kind == LEAT_RING_BATCH ? LEAT_FORWARD_BATCH : 0u) |
           (append->kind == LEAT_RING_FENCE ? LEAT_FORWARD_FENCE : 0u) |
           (append->kind == LEAT_RING_CLOSE ? LEAT_FORWARD_CLOSE : 0u) |
           (append->kind == LEAT_RING_ORIGIN ? LEAT_FORWARD_ORIGIN : 0u) |
           (append->kind == LEAT_RING_RESTORED ? LEAT_FORWARD_RESTORED : 0u) |
           (append->kind == LEAT_RING_RESTORED_BATCH ? LEAT_FORWARD_RESTORED_BATCH : 0u) |
           (append->kind == LEAT_RING_PART ? LEAT_FORWARD_PART : 0u) |
           (append->keyed ? LEAT_FORWARD_KEYED : 0u) | (append->again ? LEAT_FORWARD_AGAIN : 0u) |
           (append->conditional ? LEAT_FORWARD_CONDITION : 0u);
}

/* The flags have no room for a third trait. Markers always have keys, so that flag stands in. */
static uint32_t forward_add_traits(uint32_t flags, const struct node_append *append)
{
    if (append->traits & LEAT_RING_MARKERS)
        flags &= ~(uint32_t)LEAT_FORWARD_KEYED;
    return flags | (append->kind == LEAT_RING_OWN ? LEAT_FORWARD_FENCE : 0u) |
           (append->traits & LEAT_RING_COMPRESSED ? LEAT_FORWARD_COMPRESSED : 0u) |
           (append->traits & LEAT_RING_OWNED ? LEAT_FORWARD_OWNED : 0u) |
           (append->traits & LEAT_RING_PROVISIONAL ? LEAT_FORWARD_PROVISIONAL : 0u);
}

static void forward_take_traits(uint32_t flags, struct node_append *append)
{
    if (flags & LEAT_FORWARD_OWNED)
        append->traits |= LEAT_RING_OWNED;
    if (flags & LEAT_FORWARD_PROVISIONAL) {
        append->traits |= LEAT_RING_PROVISIONAL | (append->keyed ? 0 : LEAT_RING_MARKERS);
        append->keyed = true;
    }
    if (append->kind == LEAT_RING_FENCE)
        append->kind = LEAT_RING_OWN;
}

static void forward_take_pair(uint32_t flags, struct node_append *append)
{
    if ((flags & LEAT_FORWARD_COMPRESSED) == LEAT_FORWARD_COMPRESSED) {
        append->traits = LEAT_RING_COMPRESSED;
        append->kind = flags & LEAT_FORWARD_RESTORED ? LEAT_RING_RESTORED : LEAT_RING_APPEND;
    } else if (flags & LEAT_FORWARD_BATCH) {
        append->kind = LEAT_RING_RESTORED_BATCH;
    }
}

static struct node_append forward_wants(const struct leat_wire_forward *forward,
                                        const void *payload)
{
    struct node_append append = {
        .sequence = leat_forward_sequence(forward),
        .level =
            forward->flags & LEAT_FORWARD_REPLICATED ? LEAT_LEVEL_REPLICATED : LEAT_LEVEL_DURABLE,
        .kind = forward->flags & LEAT_FORWARD_BATCH      ? LEAT_RING_BATCH
                : forward->flags & LEAT_FORWARD_FENCE    ? LEAT_RING_FENCE
                : forward->flags & LEAT_FORWARD_CLOSE    ? LEAT_RING_CLOSE
                : forward->flags & LEAT_FORWARD_ORIGIN   ? LEAT_RING_ORIGIN
                : forward->flags & LEAT_FORWARD_RESTORED ? LEAT_RING_RESTORED
                : forward->flags & LEAT_FORWARD_PART     ? LEAT_RING_PART
                                                         : LEAT_RING_APPEND,
        .conditional = (forward->flags & LEAT_FORWARD_CONDITION) != 0,
        .again = (forward->flags & LEAT_FORWARD_AGAIN) != 0,
        .keyed = (forward->flags & LEAT_FORWARD_KEYED) != 0,
        .writer_epoch = leat_forward_epoch(forward),
        .condition = forward->condition,
        .payload = payload,
        .payload_bytes = forward->total_bytes,
        .records = 1,
    };
    if (forward->flags & (LEAT_FORWARD_CLOSE | LEAT_FORWARD_RESTORED))
        forward_take_pair(forward->flags, &append);
    if (forward->flags & (LEAT_FORWARD_OWNED | LEAT_FORWARD_PROVISIONAL))
        forward_take_traits(forward->flags, &append);
    return append;
}

static bool forward_piece(struct node_log *log, const struct leat_uuid *client,
                          const struct node_append *append, bool oldest, uint32_t begin,
                          uint32_t bytes)
{
    const uint8_t *payload = (const uint8_t *)append->payload + begin;
    unsigned peer = log->peers->of_member[log->core.leader];
    struct forward_datagram datagram;
    peers_header(log->peers, peer, LEAT_WIRE_FORWARD, &datagram.header);
    if (append->records > 1)
        datagram.header.version = LEAT_WIRE_VERSION_RELAY;
    datagram.header.log_id = log->id;
    datagram.header.log_generation = log->generation;
    datagram.header.body_bytes = sizeof(datagram.body);
    datagram.header.payload_bytes = bytes;
    datagram.body = (struct leat_wire_forward){
        .client = *client,
        .sequence = append->sequence,
        .total_bytes = append->payload_bytes,
        .begin_byte = begin,
        .flags = forward_flags(append, oldest),
        .writer_epoch = (uint32_t)append->writer_epoch,
        .condition = append->condition,
        .applied_pos = log->applied.position,
    };
    if (append->traits != 0)
        datagram.body.flags = forward_add_traits(datagram.body.flags, append);
    if (append->writer_epoch > UINT32_MAX) {
        uint32_t top = (uint32_t)(append->writer_epoch >> LEAT_WIDE_TOP_SHIFT);
        datagram.body.sequence = leat_wide_sequence(append->sequence, append->writer_epoch);
        datagram.body.flags |= LEAT_FORWARD_WIDE | top << LEAT_FORWARD_WIDE_SHIFT;
    }
    struct node_link *link = peers_link(log->peers, peer, log->id);
    if (link->is_reliable) {
        transport_keep(log->peers, link, &datagram.header, payload, LEAT_LINK_REQUEST);
        transport_sent_records(log->peers, link, &datagram.header);
    }
    /* the client may change its bytes meanwhile: the CRC is over what is copied out last,
     * so a torn piece is refused at the leader and the client's own loss */
    return peers_transmit(log->peers, peer, peers_worker_of(&log->peers->all[peer], log->id),
                          &datagram.header, payload, LEAT_PORT_NO_ARENA, 0) == LEAT_OK;
}

static bool forward_must_wait(const struct node_log *log, unsigned peer)
{
    return transport_is_full(log->peers, peer, peers_link(log->peers, peer, log->id),
                             LEAT_LINK_REQUEST);
}

/* A stall of the worker abandons no record: the time counts from a pass that lacked its attempt. */
static bool forward_has_turn(struct node_forwarding *now, bool is_own, uint64_t now_ns)
{
    if (now->sent_bytes == 0)
        return !(is_own && now->is_wanted && now->tried_ns == now_ns);
    if (is_own)
        return true;
    now->is_wanted = true;
    if (now->missed_ns == 0 && now->tried_ns != now_ns)
        now->missed_ns = now_ns;
    return now->missed_ns != 0 && now_ns - now->missed_ns >= FORWARD_ABANDONED_NS;
}

/* Goes on where the port was last full. */
static bool forward_pieces(struct node_log *log, const struct leat_uuid *client,
                           const struct node_append *append, bool oldest, uint32_t room)
{
    unsigned peer = log->peers->of_member[log->core.leader];
    struct node_forwarding *now = &log->peers->all[peer].forwarding;
    bool is_own = now->log_id == log->id && leat_uuid_equal(&now->client, client);
    if (!forward_has_turn(now, is_own, log->env->now_ns))
        return false;
    if (!is_own || now->sequence != append->sequence)
        *now = (struct node_forwarding){
            .client = *client, .sequence = append->sequence, .log_id = log->id};
    now->tried_ns = log->env->now_ns;
    now->missed_ns = 0;
    while (now->sent_bytes < append->payload_bytes) {
        uint32_t left = append->payload_bytes - now->sent_bytes, bytes = left < room ? left : room;
        if (forward_must_wait(log, peer) ||
            !forward_piece(log, client, append, oldest, now->sent_bytes, bytes))
            return false;
        now->sent_bytes += bytes;
    }
    now->sent_bytes = 0;
    return true;
}

static uint32_t forward_room(const struct node_log *log, unsigned peer)
{
    return path_datagram_bytes(log->peers, peer) - (uint32_t)sizeof(struct forward_datagram);
}

uint32_t forward_pack_bytes(const struct node_log *log)
{
    unsigned peer = log->peers->of_member[log->core.leader];
    uint32_t room = forward_room(log, peer);
    return room < LEAT_RECORDS_BYTES_MAX ? room : LEAT_RECORDS_BYTES_MAX;
}

static bool forward_pack(struct node_log *log, const struct leat_uuid *client,
                         const struct node_append *append, bool oldest)
{
    uint64_t laid[LEAT_RECORDS_BYTES_MAX / sizeof(uint64_t)];
    struct node_append pack = *append;
    LEAT_ASSERT(append->payload_bytes <= sizeof(laid));
    pack.payload = laid;
    return forward_piece(log, client, &pack, oldest, 0,
                         leat_records_lay(laid, append->parts, append->records));
}

bool forward_record(struct node_log *log, const struct leat_uuid *client,
                    const struct node_append *append, bool oldest)
{
    unsigned peer = log->peers->of_member[log->core.leader];
    uint32_t room = forward_room(log, peer);
    if (append->records > 1)
        return !forward_must_wait(log, peer) && forward_pack(log, client, append, oldest);
    if (append->payload_bytes > room)
        return forward_pieces(log, client, append, oldest, room);
    return !forward_must_wait(log, peer) &&
           forward_piece(log, client, append, oldest, 0, append->payload_bytes);
}

bool forward_ask(struct node_log *log, const struct leat_uuid *client,
                 const struct node_append *append, bool oldest)
{
    return forward_piece(log, client, append, oldest, 0, 0);
}

/* Of what came before its session's last one the leader has no outcome any more: the own copy of
 * the log has, as soon as it holds all that the leader speaks of. Where that is far away it is told
 * to the client that its append is recorded, if that is certain, and not where. */
static bool forward_copy_will_tell(const struct node_log *log,
                                   const struct leat_wire_forwarded *reply)
{
    uint64_t applied_pos = log->applied.position;
    bool far =
        reply->position > applied_pos && reply->position - applied_pos > log->arena.arena_bytes;
    return applied_pos <= reply->position && !(far && reply->error == LEAT_EUNKNOWN);
}

void forward_take_reply(struct client_table *clients, struct node_log *log,
                        const struct leat_wire_view *view)
{
    const struct leat_wire_forwarded *reply = view->body;
    const struct leat_core *core = &log->core;
    if (core->role != LEAT_FOLLOWER || core->leader == LEAT_CORE_NOBODY ||
        peers_node_id(log->peers, core->leader) != view->header->from_node)
        return; /* only the present leader's word counts */
    uint32_t owner = clients_find(clients, &reply->client);
    if (owner == NODE_NO_CLIENT)
        return;
    if (reply->error == LEAT_ESESSION || reply->error == LEAT_ENOSESSION ||
        reply->error == LEAT_ESESSIONS) {
        clients_end_session(clients, owner, log, reply->error, reply->expected_sequence - 1);
        return;
    }
    if (reply->error == LEAT_EAGAIN) {
        clients_are_taken(clients, owner, log, reply->expected_sequence - 1, 0);
        if (reply->sequence == reply->expected_sequence)
            clients_are_delayed(clients, owner, log);
        return;
    }
    if (reply->error == LEAT_ENOSPACE) { /* what comes before is sealed there: it may commit */
        clients_refuse_from(clients, owner, log, reply->expected_sequence);
        return;
    }
    if (reply->sequence + 1 < reply->expected_sequence && forward_copy_will_tell(log, reply)) {
        struct client_log *of_log = &clients->all[owner].logs[log->index];
        of_log->forwards = 0; /* nothing is wrong with the way */
        if (of_log->taken_sequence < reply->expected_sequence - 1)
            of_log->taken_sequence = reply->expected_sequence - 1;
        return;
    }
    struct leat_completion completion = {
        .log_id = log->id,
        .error = reply->error,
        .sequence = reply->sequence,
        .position = reply->position,
        .offset = reply->offset,
        .level = LEAT_LEVEL_DURABLE,
    };
    if (leat_refusal_is_known(reply->error)) {
        completion.detail = reply->offset;
        completion.offset = UINT64_MAX;
    }
    clients_end(clients, owner, log->index, &completion);
    /* it knows how all up to there ended, and may have more */
    uint64_t decided = reply->expected_sequence - 1;
    uint64_t taken = clients->all[owner].logs[log->index].taken_sequence;
    clients_are_taken(clients, owner, log, taken > decided ? taken : decided, decided);
}

/* ---- at the leader: pieces in ---- */

static void forward_answer(struct node_log *log, unsigned peer,
                           const struct leat_wire_forward *forward,
                           const struct leat_session_row *row, int error)
{
    struct leat_wire_forwarded body = {
        .client = forward->client,
        .sequence = leat_forward_sequence(forward),
        .expected_sequence = row ? row->last_sequence + 1 : 1,
        .position = row ? row->last_position : 0,
        .offset = row ? row->last_offset : UINT64_MAX,
        .error = error,
    };
    peers_send(log, peer, LEAT_WIRE_FORWARDED, &body, sizeof(body), NULL, 0);
}

/* What became of a record that came before: how it ended; or, of a client's oldest, how far its
 * appends are taken and wait to be committed, so that they are not sent again. Of a session whose
 * close waits for that, the copy of the log will tell. */
static void forward_tell(struct node_log *log, unsigned peer,
                         const struct leat_wire_forward *forward, const struct node_append *append)
{
    const struct leat_uuid *client = &forward->client;
    const struct leat_session_row *committed = leat_sessions_row(
                                      log->committed.sessions,
                                      leat_sessions_find(log->committed.sessions, client)),
                                  *newest = leat_sessions_row(
                                      log->tail.sessions,
                                      leat_sessions_find(log->tail.sessions, client));
    if (committed && !newest)
        return;
    if (committed && leat_forward_sequence(forward) <= committed->last_sequence)
        forward_answer(log, peer, forward, committed, log_recorded_error(log, committed, append));
    else if (forward->flags & LEAT_FORWARD_OLDEST)
        forward_answer(log, peer, forward, newest, LEAT_EAGAIN);
}

/* Returns how many of the append's sequences the log has now. */
static uint32_t forward_submit(struct client_table *clients, struct node_log *log, unsigned peer,
                               const struct leat_wire_forward *forward,
                               const struct node_append *append)
{
    struct leat_session_row row = {0};
    int error = LEAT_OK;
    log->leading.append_limit = log_share(log, false);
    switch (session_append(clients, log, &forward->client, append, forward->applied_pos,
                           (forward->flags & LEAT_FORWARD_OLDEST) != 0, &row, &error)) {
    case APPEND_SEALED:
        log->counters.forwards_in += append->records;
        log->leading.hosts |= leat_member_bit(log->peers->all[peer].member);
        return append->records;
    case APPEND_RECORDED: {
        uint64_t recorded = row.last_sequence - append->sequence + 1;
        forward_tell(log, peer, forward, append);
        log->counters.packs_split += recorded < append->records;
        return recorded < append->records ? (uint32_t)recorded : append->records;
    }
    case APPEND_GAP: /* those before it were lost with a majority's memory (W8) */
        log->counters.forward_gaps++;
        forward_answer(log, peer, forward, &row, LEAT_ESESSION);
        return 0;
    case APPEND_WAIT:
        if (error == LEAT_EAGAIN)
            log->leading.crowded_ns[false] = log->env->now_ns;
        if (log_has_no_space(log))
            forward_answer(log, peer, forward, &row, LEAT_ENOSPACE);
        return 0;
    case APPEND_DELAYED:
        log->parts.delayed_peers |= leat_member_bit(peer);
        forward_answer(log, peer, forward, &row, LEAT_EAGAIN);
        return 0;
    case APPEND_REFUSED:
        forward_answer(log, peer, forward, NULL, error);
        return 0;
    }
    return 0;
}

static void forward_append(struct client_table *clients, struct node_log *log, unsigned peer,
                           const struct leat_wire_forward *forward, const void *payload)
{
    struct node_append append = forward_wants(forward, payload);
    forward_submit(clients, log, peer, forward, &append);
}

/* False: the payload is not laid out as the count says. */
static bool pack_parse(const struct leat_wire_view *view, uint32_t count, struct leat_part *parts)
{
    const struct leat_frame frame = {.length_bytes = LEAT_FRAME_HEADER_BYTES + view->payload_bytes,
                                     .type_flags = LEAT_FRAME_RECORD | LEAT_FRAME_MORE(count - 1)};
    struct leat_records records;
    if (!leat_records_are_sound(&frame, view->payload))
        return false;
    leat_records_begin(&records, &frame, view->payload);
    for (uint32_t i = 0; i < count; i++)
        leat_records_next(&records, &parts[i]);
    return true;
}

/* The parts lie side by side, each padded as in a frame. */
static struct node_append pack_append(const struct leat_wire_forward *forward,
                                      const struct leat_part *parts, uint32_t count)
{
    struct node_append append = forward_wants(forward, parts[0].bytes);
    append.records = count;
    append.parts = parts;
    const struct leat_part *last = &parts[count - 1];
    uint32_t before = (uint32_t)((const uint8_t *)last->bytes - (const uint8_t *)parts[0].bytes);
    append.payload_bytes = count == 1 ? last->length_bytes
                                      : leat_records_head_bytes(count) + before +
                                            leat_record_extent(last->length_bytes);
    return append;
}

/* A pack becomes one frame, without the records that the log has already. A writer that is fenced
 * out gets a refusal for each record. */
static void forward_unpack(struct client_table *clients, struct node_log *log, unsigned peer,
                           const struct leat_wire_view *view)
{
    struct leat_wire_forward rest = *(const struct leat_wire_forward *)view->body;
    struct leat_part parts[LEAT_RECORDS_MAX];
    uint32_t count = leat_forward_records(&rest);
    if (!pack_parse(view, count, parts)) {
        clients->env->drops[LEAT_WIRE_DROP_BODY]++;
        return;
    }
    bool is_fenced = leat_forward_epoch(&rest) < log->tail.fence_epoch;
    log->counters.packs_in++;
    for (uint32_t first = 0, done = 1; first < count && done > 0; first += done) {
        struct node_append append =
            pack_append(&rest, parts + first, is_fenced ? 1 : count - first);
        done = forward_submit(clients, log, peer, &rest, &append);
        rest.sequence += done;
        rest.flags &= ~(uint32_t)LEAT_FORWARD_OLDEST;
    }
}

/* One piece of a record larger than a datagram. */
static void forward_reassemble(struct client_table *clients, struct node_log *log,
                               const struct leat_packet *packet, const struct leat_wire_view *view)
{
    const struct leat_wire_forward *forward = view->body;
    const struct leat_session_row *row = leat_sessions_row(
        log->tail.sessions, leat_sessions_find(log->tail.sessions, &forward->client));
    uint64_t next_sequence = row ? row->last_sequence + 1 : 1;
    struct node_append append = forward_wants(forward, NULL);
    if (append.sequence < next_sequence) { /* the log has it, so only its last piece is answered */
        if (forward->begin_byte + view->payload_bytes == forward->total_bytes)
            forward_tell(log, packet->peer, forward, &append);
        return;
    }
    struct node_reassembly *record =
        reassembly_add(&clients->reassembly, log, packet, view, next_sequence);
    if (!record)
        return;
    append.scatter = &record->scatter;
    forward_submit(clients, log, packet->peer, forward, &append);
    reassembly_free(record, clients->env->port);
}

void forward_take(struct client_table *clients, struct node_log *log,
                  const struct leat_packet *packet, const struct leat_wire_view *view)
{
    unsigned peer = packet->peer;
    const struct leat_wire_forward *forward = view->body;
    if (!leat_core_may_append(&log->core) || clients->env->draining)
        return;
    if (log->id == 0 || forward->total_bytes > log->shape.entry_bytes_max ||
        forward->begin_byte > forward->total_bytes || leat_forward_sequence(forward) == 0 ||
        view->payload_bytes > forward->total_bytes - forward->begin_byte) {
        clients->env->drops[LEAT_WIRE_DROP_BODY]++;
        return;
    }
    struct node_append asked = forward_wants(forward, NULL);
    if (leat_forward_records(forward) > 1)
        forward_unpack(clients, log, peer, view);
    else if (view->payload_bytes == forward->total_bytes)
        forward_append(clients, log, peer, forward, view->payload);
    else if (view->payload_bytes == 0)
        forward_tell(log, peer, forward, &asked);
    else
        forward_reassemble(clients, log, packet, view);
}
