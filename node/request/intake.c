/* SPDX-License-Identifier: Apache-2.0
 *
 * Records out of clients' rings. Worker's thread. Tests: tests/fuzz/ring.c, tests/sim/.
 *
 * A record is taken into a slot, submitted to the log's leader (sealed here, or forwarded) and
 * ends when a commit at its level covers it, or with an error. It stays in the ring until then, so
 * that after a change of leader all that has not ended is submitted again, in order; the session
 * makes that exactly-once. Everything read from the ring is hostile (rule H1): each shared word is
 * loaded once (shared.h), bounded, then used; a client that breaks the protocol is let go.
 */
#include <string.h>

#include "clients.h"
#include "shared.h"
#include "log_service.h"

#define RECORDS_AHEAD 12u /* prefetched, if they are as long as this one */

static int record_error(const struct node_log *log, const struct client_slot *record)
{
    if (!log && record->again) /* a former node may have taken it */
        return LEAT_EDELETED;
    if (!log || log->id == 0)
        return LEAT_ENOLOG; /* log 0 is the node's own */
    if (log->core.diverged)
        return LEAT_EDIVERGED;
    if (record->payload_bytes > log->shape.entry_bytes_max)
        return LEAT_ETOOBIG;
    if (record->level == LEAT_LEVEL_REPLICATED && !log->accepts_replicated)
        return LEAT_ELEVEL;
    return LEAT_OK;
}

static bool record_keeps_protocol(const struct node_client *client,
                                  const struct leat_ring_record *record, uint64_t epoch,
                                  uint64_t extent, uint64_t available)
{
    uint64_t room = client->rings->ring_bytes - (client->taken & (client->rings->ring_bytes - 1));
    if (extent > room || extent > available)
        return false;
    if (record->kind == LEAT_RING_SKIP)
        return true;
    if ((record->level != LEAT_LEVEL_DURABLE && record->level != LEAT_LEVEL_REPLICATED) ||
        record->sequence == 0 ||
        (record->flags &
         ~(unsigned)(LEAT_RING_FLAG_CONDITION | LEAT_RING_FLAG_AGAIN | LEAT_RING_FLAG_KEYED)) != 0)
        return false;
    bool conditional = (record->flags & LEAT_RING_FLAG_CONDITION) != 0;
    if (record->kind == LEAT_RING_APPEND && record->condition == 0)
        return true;
    unsigned kind = record->kind & LEAT_RING_KIND_MASK;
    if (!leat_ring_traits_are_legal(kind, record->kind - kind, record->flags))
        return false;
    if (leat_ring_kind_restores(kind))
        return !conditional && (kind != LEAT_RING_ORIGIN ||
                                (record->payload_bytes == 0 && record->writer_epoch == 0));
    if (!conditional && record->condition != 0 && record->sequence != 1)
        return false;
    if (kind == LEAT_RING_CLOSE) /* an append opened what it is to close */
        return !conditional && record->payload_bytes == 0 && record->writer_epoch == 0 &&
               record->sequence > 1;
    if (kind == LEAT_RING_OWN)
        return record->payload_bytes == 0;
    if (kind == LEAT_RING_FENCE)
        return !conditional && record->payload_bytes == 0 && epoch != 0;
    return kind == LEAT_RING_APPEND || kind == LEAT_RING_BATCH ||
           (kind == LEAT_RING_PART && record->level == LEAT_LEVEL_DURABLE);
}

/* What an honest library never writes is known at once; what comes later is judged when sealed. */
static int batch_error(const struct node_client *client, const struct node_log *log,
                       const struct client_slot *slot)
{
    uint32_t lengths[LEAT_BATCH_RECORDS_MAX], count;
    uint64_t frames_bytes;
    struct node_append append = client_append(client, slot);
    return log_batch_parse(log, &append, lengths, &count, &frames_bytes);
}

/* Not inlined: the view would lie on the stack for every record. */
__attribute__((noinline)) static int part_error(const struct node_client *client,
                                                const struct node_log *log,
                                                const struct client_slot *slot)
{
    struct leat_part_view view;
    struct node_append append = client_append(client, slot);
    return log_part_parse(log, &append, &view);
}

/* CB3. In a service's log the leader decides, and takes only runs (SR4). */
__attribute__((noinline)) static bool may_compress(const struct node_client *client,
                                                   const struct node_log *log,
                                                   const struct client_slot *slot)
{
    struct node_append append = client_append(client, slot);
    return log->service_flag != 0 || (client->rings->user.operates && log_run_count(&append) == 0);
}

static int kind_error(const struct node_client *client, const struct node_log *log,
                      const struct client_slot *record)
{
    unsigned kind = record->kind & LEAT_RING_KIND_MASK;
    if ((leat_ring_kind_restores(kind) && !client->rings->user.operates) ||
        ((record->kind & LEAT_RING_COMPRESSED) && !may_compress(client, log, record))) {
        rings_note_denied(client->rings, log->id);
        return LEAT_EACCESS;
    }
    if ((leat_ring_kind_is_batch(kind) && batch_error(client, log, record) != LEAT_OK) ||
        (kind == LEAT_RING_PART && part_error(client, log, record) != LEAT_OK))
        return LEAT_EPROTO;
    return LEAT_OK;
}

/* A record of a log of this worker gets its slot. An error that is the client's own breach of
 * protocol is EPROTO. */
static int client_admit(struct client_table *clients, struct node_client *client, uint32_t log_id,
                        const struct client_slot *record)
{
    struct node_log *log = worker_log(clients->logs, log_id);
    if (clients->env->is_expelled)
        return record->again ? LEAT_ESTRANDED : LEAT_EREMOVED;
    int error = record_error(log, record);
    if (error == LEAT_OK && record->kind != LEAT_RING_APPEND)
        error = kind_error(client, log, record);
    if (error != LEAT_OK)
        return error;
    struct client_log *of_log = &client->logs[log->index];
    if (!of_log->is_joined)
        clients_join(clients, client, log);
    /* rising; not always by one: after a reconnect only what has not ended is handed over again */
    if (record->sequence < of_log->next_sequence)
        return LEAT_EPROTO;
    of_log->next_sequence = record->sequence + 1;
    if (record->again)
        of_log->former_sequence = of_log->sent_sequence = record->sequence;
    uint64_t number = client->slot_next++;
    struct client_slot *slot = client_slot_at(client, number);
    *slot = *record;
    slot->log = (uint16_t)log->index;
    slot->next_of_log = CLIENT_NO_SLOT;
    clients->env->await_memory += slot->level == LEAT_LEVEL_REPLICATED;
    if (of_log->unended++ == 0) {
        client->busy_count++;
        client->busy[log->index / 64] |= 1ull << log->index % 64;
        of_log->first = of_log->submit = number;
        of_log->submitted = 0;
    } else {
        client_slot_at(client, of_log->last)->next_of_log = number;
        if (of_log->submit == CLIENT_NO_SLOT)
            of_log->submit = number;
    }
    of_log->last = number;
    return LEAT_OK;
}

/* Of a log of another worker: it keeps its place here, and is worked on there. */
static void client_hand_over(struct client_table *clients, struct node_client *client,
                             uint32_t log_id, const struct client_slot *record)
{
    uint64_t number = client->slot_next++;
    struct client_slot *slot = client_slot_at(client, number);
    *slot = *record;
    slot->log = CLIENT_FOREIGN_LOG;
    handover_record(clients, client, log_id, number, record);
}

static bool client_take(struct client_table *clients, struct node_client *client,
                        const struct leat_ring_record *record, uint64_t epoch, uint64_t extent)
{
    struct client_slot slot = {
        .sequence = record->sequence,
        .ring_pos = client->taken,
        .condition = record->condition,
        .payload_bytes = record->payload_bytes,
        .writer_epoch = epoch,
        .level = record->level,
        .kind = record->kind,
        .conditional = (record->flags & LEAT_RING_FLAG_CONDITION) != 0,
        .again = (record->flags & LEAT_RING_FLAG_AGAIN) != 0,
        .keyed = (record->flags & LEAT_RING_FLAG_KEYED) != 0,
    };
    client->taken += extent;
    if (record->kind == LEAT_RING_SKIP)
        return true;
    if (node_worker_of(record->log_id, clients->env->config->worker_count) !=
        clients->env->number) {
        client_hand_over(clients, client, record->log_id, &slot);
        return true;
    }
    int error = client_admit(clients, client, record->log_id, &slot);
    if (error != LEAT_OK && error != LEAT_EPROTO)
        client_refuse(client, record, error);
    return error != LEAT_EPROTO;
}

void clients_take_guest(struct client_table *clients, uint32_t home, struct node_rings *rings,
                        uint32_t log_id, uint64_t home_slot, const struct client_slot *record)
{
    struct node_client *guest = NULL;
    struct client_slot slot = *record;
    struct leat_completion completion = {
        .log_id = log_id, .sequence = record->sequence, .offset = UINT64_MAX};
    for (uint32_t i = 0; i < clients->high && !guest; i++)
        guest = clients->all[i].rings == rings ? &clients->all[i] : NULL;
    if (!guest)
        guest = clients_enter(clients, rings, home);
    LEAT_ASSERT(guest); /* as many places as connections */
    clients_visit(clients, (uint32_t)(guest - clients->all));
    slot.home_slot = home_slot;
    clients->env->stamp_is_old = true;
    completion.error = client_admit(clients, guest, log_id, &slot);
    if (completion.error != LEAT_OK)
        handover_ended(clients, guest, home_slot, &completion);
}

/* The pass that begins a pause still reads the other rings. */
static bool clients_are_paused(const struct client_table *clients)
{
    return clients->env->now_ns < clients->paced_until_ns &&
           clients->env->now_ns != clients->paced_from_ns;
}

/* No pause follows a pass in which a client had its full share, because that would limit it. */
static void clients_pace(struct client_table *clients, uint32_t taken)
{
    uint64_t now_ns = clients->env->now_ns;
    if (taken >= clients->records)
        clients->paced_until_ns = 0;
    else if (clients->paced_from_ns != now_ns)
        clients->paced_until_ns = now_ns + clients->env->config->pace_ns;
    clients->paced_from_ns = now_ns;
}

/* A record's kind, level, flags, log and epoch. They are loaded as aligned words, because other
 * loads would wait until the record's copy has reached the cache. */
struct record_wishes {
    uint64_t words[2];
};

static struct record_wishes wishes_of(const struct leat_ring_record *record)
{
    struct record_wishes wishes;
    _Static_assert(offsetof(struct leat_ring_record, kind) == sizeof(uint32_t) &&
                       offsetof(struct leat_ring_record, sequence) == sizeof(wishes),
                   "only the length precedes them");
    memcpy(&wishes, record, sizeof(wishes));
    wishes.words[0] >>= 32;
    return wishes;
}

static bool record_has_wishes(const struct leat_ring_record *record, struct record_wishes wishes)
{
    const struct record_wishes own = wishes_of(record);
    return own.words[0] == wishes.words[0] && own.words[1] == wishes.words[1];
}

/* Most records continue the one before: a plain append of the next sequence, to the same log and
 * with the same wishes. Only their length needs a new judgement. `first` has got the newest slot.
 * Takes up to `most` of them, and returns how many. */
static uint32_t client_take_run(struct client_table *clients, struct node_client *client,
                                const struct leat_ring_record *first, uint64_t tail, uint32_t most)
{
    struct client_slot *slots = client->slots,
                       *last = client_slot_at(client, client->slot_next - 1);
    if (last->log == CLIENT_FOREIGN_LOG || first->kind != LEAT_RING_APPEND ||
        (first->flags & ~(unsigned)LEAT_RING_FLAG_KEYED) || first->condition != 0 ||
        last->writer_epoch != first->writer_epoch || first->sequence > UINT64_MAX - most)
        return 0;
    struct client_slot like = *last;
    like.follows = true;
    const struct record_wishes wishes = wishes_of(first);
    const uint64_t ring_bytes = client->rings->ring_bytes, mask = client->slot_mask;
    const uint32_t bytes_max = clients->logs->all[like.log]->shape.entry_bytes_max;
    const uint8_t *records = client->rings->records;
    uint64_t position = client->taken, number = client->slot_next, sequence = like.sequence + 1;
    uint64_t left = ring_bytes - (position & (ring_bytes - 1));
    left = left < tail - position ? left : tail - position;
    for (uint64_t end = number + most; number != end && left > 0; number++, sequence++) {
        struct leat_ring_record record;
        shared_record(records + (position & (ring_bytes - 1)), &record);
        uint64_t extent = leat_ring_extent(record.payload_bytes);
        if (!record_has_wishes(&record, wishes) || record.sequence != sequence ||
            record.condition != 0 || record.payload_bytes > bytes_max || extent > left)
            break;
        /* Each header's place follows from the one before, so their cache misses cannot overlap. */
        __builtin_prefetch(records + ((position + RECORDS_AHEAD * extent) & (ring_bytes - 1)));
        last->next_of_log = number;
        last = &slots[number & mask];
        __builtin_prefetch(&slots[(number + RECORDS_AHEAD) & mask], 1);
        *last = like;
        last->sequence = sequence;
        last->payload_bytes = record.payload_bytes;
        last->ring_pos = position;
        position += extent;
        left -= extent;
    }
    uint32_t count = (uint32_t)(number - client->slot_next);
    struct client_log *of_log = &client->logs[like.log];
    of_log->next_sequence = sequence;
    of_log->unended += count;
    of_log->last = number - 1;
    client->slot_next = number;
    client->taken = position;
    clients->env->await_memory += like.level == LEAT_LEVEL_REPLICATED ? count : 0;
    return count;
}

/* Takes what the client published. Returns how many, or -1 when it broke the protocol. */
__attribute__((noinline)) static int client_take_all(struct client_table *clients,
                                                     struct node_client *client, uint64_t tail)
{
    struct node_rings *rings = client->rings;
    uint64_t head = shared_word(&rings->shared->completion_head);
    if (tail - client->released > rings->ring_bytes || tail % LEAT_RING_ALIGN != 0 ||
        client->completion_tail - head > rings->completion_count)
        return -1;
    int taken = 0;
    uint32_t previous_log = 0;
    clients->env->stamp_is_old = true;
    while (client->taken != tail && taken < (int)clients->records &&
           client->slot_next - client->slot_first + (client->completion_tail - head) <
               rings->completion_count) {
        struct leat_ring_record record;
        shared_record(rings->records + (client->taken & (rings->ring_bytes - 1)), &record);
        uint64_t epoch =
            record.flags & LEAT_RING_FLAG_WIDE ? leat_ring_narrow(&record) : record.writer_epoch;
        uint64_t extent = leat_ring_extent(record.payload_bytes), number = client->slot_next;
        if (record.kind != LEAT_RING_SKIP && !handover_has_room(clients, client, record.log_id))
            break; /* enough of it is on its way to that worker */
        if (!record_keeps_protocol(client, &record, epoch, extent, tail - client->taken) ||
            !client_take(clients, client, &record, epoch, extent))
            return -1;
        taken++;
        if (client->slot_next != number && record.log_id == previous_log) {
            uint32_t room =
                (uint32_t)(rings->completion_count - (client->slot_next - client->slot_first) -
                           (client->completion_tail - head));
            uint32_t share = clients->records - (uint32_t)taken;
            taken +=
                (int)client_take_run(clients, client, &record, tail, room < share ? room : share);
        }
        previous_log = record.log_id;
    }
    if (taken > 0 && clients->env->config->pace_ns != 0)
        clients_pace(clients, (uint32_t)taken);
    return taken;
}

static int client_take_news(struct client_table *clients, struct node_client *client)
{
    uint64_t tail = shared_word(&client->rings->shared->tail);
    if ((tail == client->taken && client->burst.look_ns == 0) || clients_are_paused(clients))
        return 0;
    uint64_t burst = shared_word(&client->rings->shared->burst);
    if ((burst | client->burst.look_ns) != 0)
        tail = bursts_limit(clients, client, burst, tail);
    return tail == client->taken ? 0 : client_take_all(clients, client, tail);
}

static unsigned client_poll(struct client_table *clients, uint32_t place)
{
    struct node_client *client = &clients->all[place];
    if (client->detaching) {
        handover_detach(clients, client);
        return 0;
    }
    if (!client->rings || client->let_go)
        return 0;
    int taken = client->home == clients->env->number ? client_take_news(clients, client) : 0;
    if (taken < 0) {
        client_let_go(clients, client, LEAT_EPROTO);
        return 0;
    }
    return (unsigned)taken + (client->busy_count > 0 ? client_submit_all(clients, place) : 0);
}

/* From the last to the first, so that a watch that fills a gap has been looked at. The tail is only
 * compared: client_take_news() loads it again. */
static void clients_watch(struct client_table *clients)
{
#pragma GCC unroll 4
    for (struct client_watch *watch = clients->watches + clients->watch_count;
         watch != clients->watches;) {
        watch--;
        if (__builtin_expect(__atomic_load_n(&watch->tail->value, __ATOMIC_RELAXED) == watch->taken,
                             1))
            continue;
        clients->idle[watch->place / 64] &= ~(UINT64_C(1) << watch->place % 64);
        clients->idle_count--;
        *watch = clients->watches[--clients->watch_count];
    }
}

/* The first visit of a pass goes to the client behind the first of the pass before. */
__attribute__((noinline)) static unsigned clients_poll_visited(struct client_table *clients)
{
    const uint32_t words = (clients->high + 63) / 64, first = clients->turn / 64;
    const uint64_t behind = UINT64_MAX << clients->turn % 64;
    unsigned work = 0;
    bool is_first = true;
    uint32_t left = clients->high - clients->idle_count;
    for (uint32_t i = 0; i <= words && left > 0; i++) { /* the first word comes twice */
        uint32_t word = first + i < words ? first + i : first + i - words;
        uint64_t bits = clients_visited(clients, word);
        for (bits &= i == 0       ? behind
                     : i == words ? ~behind
                                  : UINT64_MAX;
             bits != 0; bits &= bits - 1) {
            uint32_t place = 64 * word + (uint32_t)__builtin_ctzll(bits);
            if (is_first)
                clients->turn = place + 1 < clients->high ? place + 1 : 0;
            is_first = false;
            left--;
            work += client_poll(clients, place);
        }
    }
    return work;
}

unsigned clients_poll(struct client_table *clients)
{
    clients->answer = false;
    clients->burst_look_ns = 0;
    clients_watch(clients);
    return clients->idle_count < clients->high ? clients_poll_visited(clients) : 0;
}
