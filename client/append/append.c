/* SPDX-License-Identifier: Apache-2.0
 *
 * The way in: claim room in the client's own ring, fill it, publish it; the table of appends.
 * Whatever the node would refuse by the record alone is refused here, before it has a sequence: a
 * refused sequence would leave a gap in the session.
 *
 * While the node is away appends go on into the old ring as far as it has room; all that is in
 * there unanswered moves to the next one.
 *
 * Every start takes the same steps. append_room() tests for the ordinary case, and leaves the rest
 * to append_make_room(). No verdict is kept from one append to the next, so none can be stale.
 * tests/bench/test_client.py counts the instructions.
 */
#include <string.h>
#include <sys/mman.h>

#include "base/assert.h"
#include "order.h"
#include "txn_private.h"

#define APPENDS_AHEAD    8u
#define RING_AHEAD_BYTES 1024u
#define BURST_LOAD       256u /* appends of a log in the table */

/* Inlined, so that what a caller knows of its wish costs nothing. */
#define APPEND_STEP __attribute__((always_inline)) static inline

static uint8_t *ring_at(const struct leat_client *client, const struct client_rings *rings,
                        uint64_t position)
{
    return rings->records + (position & (client->ring_bytes - 1));
}

/* For a record that would end behind `wrap_bytes`. What is left at the ring's end becomes a SKIP at
 * once, so that a record of any size finds room when the node has taken it. Without its extension,
 * a ring wraps only when it is empty: the SKIP would block the extension until the appends end. */
__attribute__((noinline)) static int ring_wrap(struct leat_client *client, uint64_t extent)
{
    struct client_rings *rings = &client->rings;
    rings->head = client_load(&rings->answers->head.value);
    uint64_t at = rings->tail & (client->ring_bytes - 1), used = rings->tail - rings->head;
    if (used > client->ring_bytes)
        return LEAT_EPROTO;
    if (rings->extension.wrap_bytes < client->ring_bytes && (used > 0 || extent > at)) {
        int rc = at + extent <= EXTENSION_RECORDS_END ? LEAT_OK : client_extend(client);
        if (rc == LEAT_OK ? at + extent <= client->ring_bytes : extent > EXTENSION_RECORDS_END)
            return rc;
        if (rc != LEAT_OK && used > 0)
            return LEAT_EAGAIN;
    }
    if (used > at) /* the end of the ring is still in use */
        return LEAT_EAGAIN;
    client_ring_skip(client);
    return LEAT_OK;
}

/* Room for `extent` contiguous bytes at the ring's tail. */
static int ring_reserve(struct leat_client *client, uint64_t extent)
{
    struct client_rings *rings = &client->rings;
    if (client->linger.count > 0)
        client_linger_end(client);
    if ((rings->tail & (client->ring_bytes - 1)) + extent > rings->extension.wrap_bytes) {
        int rc = ring_wrap(client, extent);
        if (rc != LEAT_OK)
            return rc;
    }
    if (rings->tail - rings->head + extent > client->ring_bytes) {
        rings->head = client_load(&rings->answers->head.value);
        if (rings->tail - rings->head > client->ring_bytes)
            return LEAT_EPROTO;
        if (rings->tail - rings->head + extent > client->ring_bytes)
            return LEAT_EAGAIN;
    }
    return LEAT_OK;
}

/* ring_reserve() would have nothing to do. */
APPEND_STEP bool ring_has_room(const struct leat_client *client, uint64_t extent)
{
    const struct client_rings *rings = &client->rings;
    uint64_t at = rings->tail & (client->ring_bytes - 1);
    return client->linger.count == 0 && at + extent <= rings->extension.wrap_bytes &&
           rings->tail - rings->head + extent <= client->ring_bytes;
}

static inline bool window_is_closed(const struct leat_client *client)
{
    return client->in_flight >= client->in_flight_max ||
           client->next - client->first >= client->table_count ||
           client->identity != CLIENT_ID_GOOD;
}

/* A program that does not poll would otherwise fill the ring of a node that has ended. An event
 * loop learns of that from its descriptor. */
static inline bool client_is_unpolled(const struct leat_client *client, uint64_t now_ns)
{
    return now_ns >= client->driven_ns + CLIENT_UNPOLLED_NS && client->wake < 0;
}

static void append_prepare(struct leat_client *client, uint64_t now_ns)
{
    if (client->first == client->next)
        client_check_expiry(client, client_now_ns());
    if (client_is_unpolled(client, now_ns))
        client_reconnect(client, CLIENT_REQUEST_NS);
}

/* Returns the log's place, or an error. */
static int log_prepare(struct leat_client *client, uint32_t log_id, uint64_t now_ns)
{
    uint32_t place;
    append_prepare(client, now_ns);
    int rc = client_log_to_append(client, log_id, &place);
    if (rc != LEAT_OK)
        return rc;
    return client_log_is_held(client, log_id) ? LEAT_EAGAIN : (int)place;
}

/* log_prepare() would have nothing to do, as while appends to an open log follow one another. */
APPEND_STEP bool log_is_prepared(const struct leat_client *client, const struct client_log *log,
                                 uint64_t now_ns)
{
    return log && log->attach_count == client->attach_count && (log->verbs & LEAT_ACCESS_APPEND) &&
           client->state == CLIENT_UP &&
           (client->first != client->next || now_ns - client->looked_ns < CLIENT_LOOK_NS) &&
           !client->tasks.barriers && !client_is_unpolled(client, now_ns);
}

/* Returns the log's place, with room for the record at the ring's tail, or an error. */
__attribute__((noinline)) static int append_make_room(struct leat_client *client, uint32_t log_id,
                                                      size_t length, uint64_t now_ns)
{
    int place = log_prepare(client, log_id, now_ns);
    if (place < 0)
        return place;
    uint64_t extent = leat_ring_extent((uint32_t)length);
    if (length > client->logs[place].entry_bytes_max || extent > client->ring_bytes)
        return LEAT_ETOOBIG;
    int rc = window_is_closed(client) ? LEAT_EAGAIN : ring_reserve(client, extent);
    if (rc != LEAT_OK)
        client_burst_end(&client->rings);
    return rc == LEAT_OK ? place : rc;
}

/* Finds the log, and room for the record at the ring's tail. */
APPEND_STEP int append_room(struct leat_client *client, uint32_t log_id, size_t length,
                            uint64_t now_ns, struct client_log **ret_log)
{
    struct client_log *log = client_log_find(client, log_id);
    if (!log_is_prepared(client, log, now_ns) || length > log->entry_bytes_max ||
        window_is_closed(client) || !ring_has_room(client, leat_ring_extent((uint32_t)length))) {
        int place = append_make_room(client, log_id, length, now_ns);
        if (place < 0)
            return place;
        log = &client->logs[place];
    }
    *ret_log = log;
    return LEAT_OK;
}

APPEND_STEP int check_wish(const struct client_log *log, const struct client_wish *wish)
{
    if (wish->ack != LEAT_ACK_DURABLE && wish->ack != LEAT_ACK_REPLICATED)
        return LEAT_EINVAL;
    if (wish->ack == LEAT_ACK_REPLICATED && !log->accepts_replicated)
        return LEAT_ELEVEL;
    return LEAT_OK;
}

/* Of a first append, so that its session is told from those that were closed before: how far the
 * log was committed. What is not known is said to be 0, which is always true. */
APPEND_STEP uint64_t append_began(const struct client_log *log)
{
    if (log->next_sequence != 1 || !log->header || client_arena_is_deleted(log->header))
        return 0;
    return client_load(&log->header->commit_d.value);
}

/* Held sequences are consecutive; doubled, each is found in whichever half it now belongs to. */
__attribute__((noinline)) static void log_double_places(struct client_log *log)
{
    memcpy(log->places + log->held, log->places, log->held * sizeof(*log->places));
    log->places_mask = 2 * log->held - 1;
}

/* The log's next sequence is the append at `count`. Of its places a log uses as few as it can:
 * hundreds of logs that share a window would each go round all of theirs, and out of the caches. */
APPEND_STEP void log_hold(struct client_log *log, uint64_t count)
{
    if (__builtin_expect(log->held > log->places_mask, 0))
        log_double_places(log);
    log->places[log->next_sequence & log->places_mask] = count;
    log->held++;
}

APPEND_STEP void record_write(struct client_log *log, uint32_t payload_bytes,
                              const struct client_wish *wish, struct leat_ring_record *record)
{
    uint64_t epoch = wish->record_count > 0 ? log->writer_epoch : wish->fence_epoch;
    if (wish->traits & LEAT_RING_OWNED)
        epoch = wish->owner_epoch;
    uint64_t condition = wish->conditional ? wish->condition : append_began(log);
    if (wish->conditional && wish->kind != LEAT_RING_PART)
        condition = client_chain_link(log, condition, wish->record_count);
    *record = (struct leat_ring_record){
        .payload_bytes = payload_bytes,
        .kind = (uint8_t)(wish->kind | wish->traits),
        .level = (uint8_t)wish->ack,
        .flags = (uint16_t)(wish->conditional * LEAT_RING_FLAG_CONDITION |
                            wish->keyed * LEAT_RING_FLAG_KEYED),
        .log_id = log->log_id,
        .writer_epoch = (uint32_t)epoch,
        .sequence = log->next_sequence,
        .condition = condition,
    };
    if (leat_ring_kind_restores(wish->kind)) {
        record->condition = wish->condition;
        record->writer_epoch = (uint32_t)wish->offset;
    } else if (epoch > UINT32_MAX) {
        leat_ring_widen(record, epoch);
    }
}

/* Writes the header of the record at `position`, and gives it a place in the table. */
APPEND_STEP uint64_t append_note(struct leat_client *client, struct client_log *log,
                                 uint64_t position, uint32_t payload_bytes,
                                 const struct client_wish *wish, uint64_t now_ns)
{
    LEAT_ASSERT(position == client->rings.tail || client->linger.count > 0);
    struct client_append *append = client_at(client, client->next);
    uint64_t at = position & (client->ring_bytes - 1), sequence = log->next_sequence;
    uint64_t deadline_ns = client_deadline(now_ns, wish->timeout_ns);
    uint8_t *record = client->rings.records + at;
    bool is_ordinary =
        wish->kind != LEAT_RING_PART && wish->kind != LEAT_RING_CLOSE && wish->fence_epoch == 0;
    /* The doorbell's fence waits for these stores, so the next appends' lines are fetched now. A
     * prefetch behind the end of the ring or of the table does nothing. */
    __builtin_prefetch(append + APPENDS_AHEAD, 1);
    __builtin_prefetch(record + RING_AHEAD_BYTES, 1);
    __builtin_prefetch(record + RING_AHEAD_BYTES + 64, 1);
    record_write(log, payload_bytes, wish, (void *)record);
    *append = (struct client_append){.sequence = sequence,
                                     .user = wish->user,
                                     .start_ns = now_ns,
                                     .deadline_ns = deadline_ns,
                                     .ring_at = (uint32_t)at,
                                     .payload_bytes = payload_bytes,
                                     .fence_epoch = wish->fence_epoch,
                                     .log_place = log->place,
                                     .record_count = wish->record_count,
                                     .level = (uint8_t)wish->ack,
                                     .course = is_ordinary ? CLIENT_ORDINARY : CLIENT_UNUSUAL};
    if (deadline_ns < client->deadline_next_ns)
        client->deadline_next_ns = deadline_ns;
    log_hold(log, client->next++);
    log->next_sequence = sequence + 1;
    client->in_flight++;
    return sequence;
}

/* The record at the ring's tail is whole but for its header. */
APPEND_STEP uint64_t append_enter(struct leat_client *client, struct client_log *log,
                                  uint32_t payload_bytes, const struct client_wish *wish,
                                  uint64_t now_ns)
{
    uint64_t position = client->rings.tail;
    uint64_t sequence = append_note(client, log, position, payload_bytes, wish, now_ns);
    uint64_t tail = position + leat_ring_extent(payload_bytes);
    bool is_durable = wish->ack == LEAT_ACK_DURABLE;
    if (log->held > BURST_LOAD && is_durable && client->rings.doorbells.worker_sleeps)
        client_burst_publish(client, log, tail);
    else
        client_ring_publish(&client->rings, tail, is_durable);
    return sequence;
}

static inline uint8_t *payload_at_tail(const struct leat_client *client)
{
    return ring_at(client, &client->rings, client->rings.tail) + sizeof(struct leat_ring_record);
}

APPEND_STEP int append_start(struct leat_client *client, uint32_t log_id, const void *data,
                             size_t length, const struct client_wish *wish, uint64_t *ret_sequence)
{
    if (client_is_forked(client))
        return LEAT_EFORK;
    if (client->claimed || (length > 0 && !data))
        return LEAT_EINVAL;
    uint64_t now_ns = client_now_ns();
    struct client_log *log;
    int rc = append_room(client, log_id, length, now_ns, &log);
    if (rc == LEAT_OK)
        rc = check_wish(log, wish);
    if (rc != LEAT_OK)
        return rc;
    if (length > 0)
        memcpy(payload_at_tail(client), data, length);
    uint64_t sequence = append_enter(client, log, (uint32_t)length, wish, now_ns);
    if (ret_sequence)
        *ret_sequence = sequence;
    return LEAT_OK;
}

int client_start(struct leat_client *client, uint32_t log, const void *data, size_t length,
                 const struct client_wish *wish, uint64_t *ret_sequence)
{
    return append_start(client, log, data, length, wish, ret_sequence);
}

APPEND_STEP int append_stage(struct leat_client *client, uint32_t log_id, size_t length,
                             const struct client_wish *wish, uint64_t now_ns, uint8_t **ret_bytes)
{
    struct client_log *log;
    int rc = append_room(client, log_id, length, now_ns, &log);
    if (rc == LEAT_OK)
        rc = check_wish(log, wish);
    if (rc != LEAT_OK)
        return rc;
    uint64_t position = client->rings.tail;
    *ret_bytes = payload_at_tail(client);
    append_note(client, log, position, (uint32_t)length, wish, now_ns);
    client->rings.tail = position + leat_ring_extent((uint32_t)length);
    return LEAT_OK;
}

int client_stage(struct leat_client *client, uint32_t log_id, size_t length,
                 const struct client_wish *wish, uint64_t now_ns, uint8_t **ret_bytes)
{
    if (wish->conditional)
        return append_stage(client, log_id, length, wish, now_ns, ret_bytes);
    struct client_wish plain = wish_of_one(wish->ack, wish->timeout_ns, wish->user);
    plain.keyed = wish->keyed;
    return append_stage(client, log_id, length, &plain, now_ns, ret_bytes);
}

void client_staged_publish(struct leat_client *client, enum leat_ack ack, unsigned count)
{
    struct client_rings *rings = &client->rings;
    const struct client_log *log = &client->logs[client_at(client, client->next - 1)->log_place];
    bool is_durable = ack == LEAT_ACK_DURABLE;
    if (client->linger.count > 0) /* they were published when the linger began */
        return;
    /* One large call is no load: its caller may wait for it without another. */
    if (log->held >= BURST_LOAD + count && is_durable && rings->doorbells.worker_sleeps)
        client_burst_publish(client, log, rings->tail);
    else
        client_ring_publish(rings, rings->tail, is_durable);
}

/* A message keeps at least half of its timeout for the node. */
static void hold_count(struct leat_client *client, const struct client_wish *wish, uint64_t now_ns)
{
    struct client_linger *linger = &client->linger;
    uint64_t half_ns = wish->timeout_ns / 2;
    uint64_t due_ns = now_ns + (half_ns < linger->most_ns ? half_ns : linger->most_ns);
    linger->has_replicated |= wish->ack == LEAT_ACK_REPLICATED;
    if (due_ns < linger->due_ns) {
        linger->due_ns = due_ns;
        if (client->wake >= 0)
            client_remind(client, due_ns);
    }
    if (++linger->count >= client->in_flight_max / 2 || now_ns >= linger->due_ns)
        linger->due_ns = 0;
}

int client_hold(struct leat_client *client, uint32_t log_id, size_t length,
                const struct client_wish *wish, uint8_t **ret_bytes, uint64_t *ret_sequence)
{
    uint32_t extent = (uint32_t)leat_ring_extent((uint32_t)length);
    uint64_t now_ns = client_now_ns();
    struct client_log *log = client_log_find(client, log_id);
    if (!log_is_prepared(client, log, now_ns)) {
        int place = log_prepare(client, log_id, now_ns);
        if (place < 0)
            return place;
        log = &client->logs[place];
    }
    int rc = length > log->entry_bytes_max ? LEAT_ETOOBIG
             : window_is_closed(client)    ? LEAT_EAGAIN
                                           : check_wish(log, wish);
    if (rc == LEAT_OK && extent > log->reservation.left_bytes)
        rc = client_linger_reserve(client, log->place, extent);
    if (rc != LEAT_OK)
        return rc;
    uint64_t position = log->reservation.next_pos;
    log->reservation.next_pos += extent;
    log->reservation.left_bytes -= extent;
    /* The processor does not follow hundreds of reservations by itself. */
    __builtin_prefetch(ring_at(client, &client->rings, position + extent + 32), 1);
    __builtin_prefetch(ring_at(client, &client->rings, position + extent + 96), 1);
    hold_count(client, wish, now_ns);
    uint64_t sequence = append_note(client, log, position, (uint32_t)length, wish, now_ns);
    if (ret_sequence)
        *ret_sequence = sequence;
    *ret_bytes = ring_at(client, &client->rings, position) + sizeof(struct leat_ring_record);
    return LEAT_OK;
}

int leat_append_start(struct leat_client *client, uint32_t log, const void *data, size_t length,
                      enum leat_ack ack, uint64_t timeout_ns, uint64_t user, uint64_t *ret_sequence)
{
    const struct client_wish wish = wish_of_one(ack, timeout_ns, user);
    return append_start(client, log, data, length, &wish, ret_sequence);
}

int leat_append_at(struct leat_client *client, uint32_t log, uint64_t offset, const void *data,
                   size_t length, enum leat_ack ack, uint64_t timeout_ns, uint64_t user,
                   uint64_t *ret_sequence)
{
    struct client_wish wish = wish_of_one(ack, timeout_ns, user);
    wish.conditional = true;
    wish.condition = offset;
    return client_start(client, log, data, length, &wish, ret_sequence);
}

int leat_writer_epoch(struct leat_client *client, uint32_t log, uint32_t epoch)
{
    return leat_writer_epoch64(client, log, epoch);
}

int leat_writer_epoch64(struct leat_client *client, uint32_t log, uint64_t epoch)
{
    uint32_t place;
    int rc = client_log(client, log, &place);
    if (rc == LEAT_OK)
        client->logs[place].writer_epoch = epoch;
    return rc;
}

int client_claim(struct leat_client *client, uint32_t log_id, size_t length)
{
    if (client_is_forked(client))
        return LEAT_EFORK;
    if (client->claimed)
        return LEAT_EINVAL;
    struct client_log *log;
    int rc = append_room(client, log_id, length, client->wake < 0 ? client_now_ns() : 0, &log);
    if (rc != LEAT_OK)
        return rc;
    client->claimed = true;
    client->claim_pos = client->rings.tail;
    client->claim_bytes = (uint32_t)length;
    client->claim_log = log->place;
    client->claim_is_batch = false;
    return LEAT_OK;
}

uint8_t *client_claimed(const struct leat_client *client)
{
    const struct client_rings *rings =
        client->claim_rings.shared ? &client->claim_rings : &client->rings;
    return ring_at(client, rings, client->claim_pos) + sizeof(struct leat_ring_record);
}

int leat_claim(struct leat_client *client, uint32_t log, size_t length, void **ret_bytes)
{
    int rc = client_claim(client, log, length);
    if (rc == LEAT_OK)
        *ret_bytes = client_claimed(client);
    return rc;
}

/* The ring was replaced under an open claim: its bytes move to the new one. */
static int claim_move(struct leat_client *client)
{
    if (!client->claim_rings.shared)
        return LEAT_OK;
    int rc = ring_reserve(client, leat_ring_extent(client->claim_bytes));
    if (rc != LEAT_OK)
        return rc;
    memcpy(payload_at_tail(client),
           ring_at(client, &client->claim_rings, client->claim_pos) +
               sizeof(struct leat_ring_record),
           client->claim_bytes);
    client_rings_unmap(client, &client->claim_rings);
    client->claim_pos = client->rings.tail;
    return LEAT_OK;
}

int client_publish(struct leat_client *client, const struct client_wish *wish,
                   uint64_t *ret_sequence)
{
    if (client_is_forked(client))
        return LEAT_EFORK;
    if (client->state == CLIENT_FAILED)
        return client->error;
    struct client_log *log = &client->logs[client->claim_log];
    int rc = check_wish(log, wish);
    if (rc == LEAT_OK && client->identity != CLIENT_ID_GOOD) /* a session ended since the claim */
        rc = LEAT_EAGAIN;
    if (rc == LEAT_OK)
        rc = claim_move(client);
    if (rc != LEAT_OK)
        return rc;
    client->claimed = false;
    LEAT_ASSERT(client->claim_pos == client->rings.tail);
    uint64_t sequence = append_enter(client, log, client->claim_bytes, wish, client_now_ns());
    if (ret_sequence)
        *ret_sequence = sequence;
    return LEAT_OK;
}

int leat_publish(struct leat_client *client, enum leat_ack ack, uint64_t timeout_ns, uint64_t user,
                 uint64_t *ret_sequence)
{
    struct client_wish wish = wish_of_one(ack, timeout_ns, user);
    if (!client->claimed || client->claim_is_batch)
        return client_is_forked(client) ? LEAT_EFORK : LEAT_EINVAL;
    if (ack & LEAT_STORED)
        wish_stored(&wish);
    return client_publish(client, &wish, ret_sequence);
}

void client_parts_prepare(struct leat_client *client)
{
    append_prepare(client, client_now_ns());
}

int client_parts_reserve(struct leat_client *client, unsigned count, uint64_t extent)
{
    if (client->state == CLIENT_FAILED)
        return client->error;
    if (extent > client->ring_bytes)
        return LEAT_ETOOBIG;
    if (client->in_flight >= client->in_flight_max ||
        client->next - client->first + count > client->table_count ||
        client->identity != CLIENT_ID_GOOD)
        return LEAT_EAGAIN;
    return ring_reserve(client, extent);
}

uint8_t *client_part_enter(struct leat_client *client, uint32_t place, uint32_t payload_bytes,
                           const struct client_wish *wish, unsigned index)
{
    uint64_t position = client->rings.tail, first = client->next - index;
    struct client_append *append = client_at(client, client->next);
    append_note(client, &client->logs[place], position, payload_bytes, wish, client_now_ns());
    client->rings.tail += leat_ring_extent(payload_bytes);
    append->part = (uint8_t)(index + 1);
    client_at(client, first)->votes_left++;
    if (index > 0) {
        append->user = first;
        append->ended = true;
        client->in_flight--;
        client_append_take(client, &client->logs[place], append);
    }
    return ring_at(client, &client->rings, position) + sizeof(struct leat_ring_record);
}

void client_parts_publish(struct leat_client *client)
{
    client_ring_publish(&client->rings, client->rings.tail, true);
}

int client_close_session(struct leat_client *client, uint32_t place)
{
    const struct client_wish wish = {
        .kind = LEAT_RING_CLOSE, .ack = LEAT_ACK_DURABLE, .timeout_ns = UINT64_MAX};
    if (client->next - client->first >= client->table_count)
        return LEAT_EAGAIN;
    int rc = ring_reserve(client, leat_ring_extent(0));
    if (rc != LEAT_OK)
        return rc;
    struct client_append *append = client_at(client, client->next);
    append_enter(client, &client->logs[place], 0, &wish, client_now_ns());
    append->ended = true;
    append->taken = CLIENT_TAKEN;
    client->in_flight--;
    return LEAT_OK;
}

void leat_claim_abort(struct leat_client *client)
{
    client->claimed = false;
    client_rings_unmap(client, &client->claim_rings);
}

unsigned leat_in_flight(const struct leat_client *client)
{
    return client->in_flight;
}

void client_resubmit(struct leat_client *client, const struct client_rings *from)
{
    uint64_t tail = 0;
    LEAT_ASSERT(client->rings.tail == 0);
    for (uint64_t i = client->first; i < client->next; i++) {
        struct client_append *append = client_at(client, i);
        if (append->given_up)
            append->answered = true;
        if (append->answered)
            continue;
        uint64_t bytes = sizeof(struct leat_ring_record) + append->payload_bytes;
        LEAT_ASSERT(from->shared && tail + bytes <= client->ring_bytes);
        memcpy(ring_at(client, &client->rings, tail), from->records + append->ring_at, bytes);
        ((struct leat_ring_record *)ring_at(client, &client->rings, tail))->flags |=
            LEAT_RING_FLAG_AGAIN;
        append->ring_at = (uint32_t)tail;
        tail += leat_ring_extent(append->payload_bytes);
    }
    client_ring_publish(&client->rings, tail, false);
}
