/* SPDX-License-Identifier: Apache-2.0
 *
 * What was taken from clients on its way to the log's leader: sealed here when this node leads the
 * log, else forwarded, and again after a change of leader or when nothing ends. Slots of one log
 * are a list in order; a client's logs with something unended are bits. Worker's thread.
 */
#include <string.h>

#include "base/assert.h"
#include "shared.h"
#include "clients.h"

#define CLIENT_ANSWER_NS        400000u /* in which one that sleeps between its looks has looked */
#define CLIENT_FORWARDS_MOST    50u /* a second without progress: its way may lose long datagrams */
#define CLIENT_FORWARDS_DELAYED 16u /* the count stays here while the leader delays them */
#define CLIENT_FORWARD_RETRY_NS 20000000u   /* without progress */
#define CLIENT_FRAME_BYTES      (16u << 10) /* of appends that the leader's own clients join */
#define CLIENT_FORWARDS_EACH    32u         /* that come again each time */
/* Of larger records, only the first does. */
#define CLIENT_LARGE_BYTES 16384u

static const void *client_payload(const struct node_client *client, const struct client_slot *slot)
{
    uint64_t at = slot->ring_pos & (client->rings->ring_bytes - 1);
    return client->rings->records + at + sizeof(struct leat_ring_record);
}

__attribute__((always_inline)) static inline struct node_append
slot_append(const struct node_client *client, const struct client_slot *slot)
{
    return (struct node_append){
        .sequence = slot->sequence,
        .level = (enum leat_level)slot->level,
        .kind = (enum leat_ring_kind)(slot->kind & LEAT_RING_KIND_MASK),
        .traits = (uint8_t)(slot->kind & ~LEAT_RING_KIND_MASK),
        .conditional = slot->conditional,
        .again = slot->again,
        .keyed = slot->keyed,
        .writer_epoch = slot->writer_epoch,
        .condition = slot->condition,
        .payload = client_payload(client, slot),
        .payload_bytes = slot->payload_bytes,
        .records = 1,
    };
}

struct node_append client_append(const struct node_client *client, const struct client_slot *slot)
{
    return slot_append(client, slot);
}

static void client_end_recorded(struct client_table *clients, struct node_client *client,
                                struct node_log *log, uint64_t number,
                                const struct leat_session_row *row)
{
    const struct client_slot *slot = client_slot_at(client, number);
    struct node_append append = client_append(client, slot);
    struct leat_completion completion = {
        .log_id = log->id,
        .sequence = slot->sequence,
        .level = LEAT_LEVEL_DURABLE,
        .offset = UINT64_MAX,
        .error = log_recorded_error(log, row, &append),
    };
    if (slot->sequence == row->last_sequence) {
        completion.position = row->last_position;
        if (row->last_error == LEAT_OK)
            completion.offset = row->last_offset;
        else
            completion.detail = row->last_offset;
    }
    client_end_slot(clients, client, number, &completion);
}

/* The disk is full: what no leader can have sealed is refused, in order up to the newest; what a
 * former one may have waits for its outcome. The session has a gap then, so the library goes on
 * under another identity. */
static void client_end_from(struct client_table *clients, struct node_client *client,
                            struct node_log *log, uint64_t number)
{
    while (number != CLIENT_NO_SLOT) {
        const struct client_slot *slot = client_slot_at(client, number);
        uint64_t next = slot->next_of_log;
        struct leat_completion completion = {.log_id = log->id,
                                             .error = LEAT_ENOSPACE,
                                             .sequence = slot->sequence,
                                             .offset = UINT64_MAX};
        if (!slot->ended && slot->sequence > client->logs[log->index].former_sequence) {
            log->counters.appends_no_space++;
            client_end_slot(clients, client, number, &completion);
        }
        number = next;
    }
}

void clients_refuse_from(struct client_table *clients, uint32_t owner, struct node_log *log,
                         uint64_t sequence)
{
    struct node_client *client = &clients->all[owner];
    uint64_t number = client->busy[log->index / 64] & 1ull << log->index % 64
                          ? client->logs[log->index].first
                          : CLIENT_NO_SLOT;
    while (number != CLIENT_NO_SLOT && client_slot_at(client, number)->sequence < sequence)
        number = client_slot_at(client, number)->next_of_log;
    client_end_from(clients, client, log, number);
}

/* Who never had access writes into its ring all the same, or it was withdrawn: nothing from
 * `number` on is handed on. What a former node may have handed on may have come to be. */
static void client_deny(struct client_table *clients, struct node_client *client,
                        struct node_log *log, uint64_t number)
{
    client->logs[log->index].submit = CLIENT_NO_SLOT;
    while (number != CLIENT_NO_SLOT) {
        const struct client_slot *slot = client_slot_at(client, number);
        uint64_t next = slot->next_of_log;
        struct leat_completion completion = {.log_id = log->id,
                                             .error = slot->again ? LEAT_EDEADLINE : LEAT_EACCESS,
                                             .sequence = slot->sequence,
                                             .offset = UINT64_MAX};
        if (!slot->ended) {
            log->counters.appends_denied++;
            rings_note_denied(client->rings, log->id);
            client_end_slot(clients, client, number, &completion);
        }
        number = next;
    }
}

/* What was handed on once is handed on until it ends, so that its client learns how; and who may
 * not append any more may close its session. */
static bool client_needs_access(const struct client_log *of_log, const struct client_slot *slot)
{
    return slot->sequence > of_log->judged_sequence && slot->kind != LEAT_RING_CLOSE;
}

/* Which appends may share a frame with others: plain ones, without traits. What a former leader may
 * have had is mostly recorded, and looked at one by one. */
static inline bool client_may_join(const struct node_log *log, const struct client_log *of_log,
                                   const struct client_slot *slot, const struct node_append *first,
                                   uint32_t before)
{
    if (slot->kind != first->kind || slot->keyed != first->keyed || slot->conditional ||
        slot->again || slot->ended || slot->sequence <= of_log->former_sequence ||
        slot->payload_bytes > UINT16_MAX)
        return false;
    if (slot->kind == LEAT_RING_APPEND)
        return slot->writer_epoch >= log->tail.fence_epoch;
    /* Restored records share a frame if they have one timestamp and will not be refused. */
    return slot->kind == LEAT_RING_RESTORED && slot->condition == first->condition &&
           log->tail.fence_epoch == 0 &&
           slot->writer_epoch == (uint32_t)(log->chain.next_offset + before);
}

/* Joins the appends that follow the one at `number`, `most` in all: they go into one frame (ADR
 * 0091). `parts` has room for LEAT_RECORDS_MAX. Returns the last one's slot. */
__attribute__((always_inline)) static inline uint64_t
client_join(const struct node_log *log, const struct node_client *client, uint64_t number,
            uint32_t most, uint32_t room, struct node_append *append, struct leat_part *parts)
{
    const struct client_log *of_log = &client->logs[log->index];
    const struct client_slot *slot = client_slot_at(client, number);
    uint32_t bytes = 0, count = 0;
    uint64_t last = number;
    if (slot->next_of_log == CLIENT_NO_SLOT)
        return number;
    if (room > log->shape.entry_bytes_max)
        room = log->shape.entry_bytes_max;
    if (most > LEAT_RECORDS_MAX)
        most = LEAT_RECORDS_MAX;
    const int64_t sure = (int64_t)room - leat_records_head_bytes(most); /* fits with any head */
    /* In locals, because the compiler must assume that `parts` overlaps them. */
    const struct client_slot *slots = client->slots;
    const uint8_t *payloads = client->rings->records + sizeof(struct leat_ring_record);
    const uint64_t slot_mask = client->slot_mask, ring_mask = client->rings->ring_bytes - 1;
    while (count < most &&
           ((slot->follows && count > 0 && !slot->ended) ||
            (client_may_join(log, of_log, slot, append, count) && slot->level == append->level &&
             slot->sequence == append->sequence + count))) {
        uint32_t with = bytes + leat_record_extent(slot->payload_bytes);
        if (with > sure && leat_records_head_bytes(count + 1) + with > room)
            break;
        parts[count++] =
            (struct leat_part){payloads + (slot->ring_pos & ring_mask), slot->payload_bytes};
        bytes = with;
        last = number;
        number = slot->next_of_log;
        if (number == CLIENT_NO_SLOT)
            break;
        slot = &slots[number & slot_mask];
    }
    if (count > 1) {
        append->records = count;
        append->parts = parts;
        append->payload_bytes = leat_records_head_bytes(count) + bytes;
    }
    return last;
}

/* How many appends from the one at `number` on have its writer epoch. A pack names only one. */
static uint32_t client_epoch_run(const struct node_client *client, uint64_t number, uint32_t most)
{
    uint64_t epoch = client_slot_at(client, number)->writer_epoch;
    uint32_t count = 0;
    for (; count < most && count < LEAT_RECORDS_MAX && number != CLIENT_NO_SLOT; count++) {
        const struct client_slot *slot = client_slot_at(client, number);
        if (slot->writer_epoch != epoch)
            break;
        number = slot->next_of_log;
    }
    return count;
}

/* Joins plain appends that the leader may lack, as far as one datagram holds them. Appends that
 * were sent before form packs of their own, because client_forward() may leave those out. */
__attribute__((noinline)) static uint64_t
client_pack(const struct node_log *log, const struct node_client *client, uint64_t number,
            uint32_t most, struct node_append *append, struct leat_part *parts)
{
    const struct client_log *of_log = &client->logs[log->index];
    if (append->kind != LEAT_RING_APPEND || append->sequence <= of_log->taken_sequence)
        return number;
    if (append->sequence <= of_log->sent_sequence &&
        of_log->sent_sequence - append->sequence < most)
        most = (uint32_t)(of_log->sent_sequence - append->sequence) + 1;
    return client_join(log, client, number, client_epoch_run(client, number, most),
                       forward_pack_bytes(log), append, parts);
}

/* The leader drops what its window cannot take. A client's bytes in flight, measured in its ring,
 * stay within that window. Beyond NODE_FORWARD_RECORDS, it sends only packs, within its share. */
static bool client_window_is_full(const struct client_table *clients, const struct node_log *log,
                                  const struct node_client *client, const struct client_slot *slot,
                                  bool is_pack)
{
    const struct client_log *of_log = &client->logs[log->index];
    uint64_t bytes = slot->ring_pos - client_slot_at(client, of_log->first)->ring_pos;
    uint64_t window_bytes = log->core.config.window_bytes;
    if (bytes == 0)
        return false;
    if (of_log->submitted < NODE_FORWARD_RECORDS)
        return bytes >= window_bytes;
    return !is_pack || bytes * (clients->attached + 1) >= window_bytes;
}

static void client_note_judged(struct client_log *of_log, uint64_t sequence)
{
    if (of_log->judged_sequence < sequence)
        of_log->judged_sequence = sequence;
}

/* Seals an append, of one slot or several, into a log led here. Returns how many of them the log
 * has now; 0: stop for this pass. */
static uint32_t client_seal(struct client_table *clients, uint32_t owner, struct node_log *log,
                            uint64_t number, const struct node_append *append, bool oldest)
{
    struct node_client *client = &clients->all[owner];
    struct leat_session_row row;
    int error = LEAT_OK;
    switch (session_append(clients, log, &client->rings->client, append, log->applied.position,
                           oldest, &row, &error)) {
    case APPEND_SEALED:
        log->leading.hosts |= leat_member_bit(clients->env->self);
        return append->records;
    case APPEND_RECORDED: { /* completes with its commit, unless that has passed */
        uint32_t session = leat_sessions_find(log->committed.sessions, &client->rings->client);
        const struct leat_session_row *committed =
            leat_sessions_row(log->committed.sessions, session);
        if (committed && append->sequence <= committed->last_sequence)
            client_end_recorded(clients, client, log, number, committed);
        return 1;
    }
    case APPEND_WAIT:
        if (error == LEAT_EAGAIN)
            log->leading.crowded_ns[true] = clients->env->now_ns;
        if (log_has_no_space(log))
            client_end_from(clients, client, log, number);
        return 0;
    case APPEND_DELAYED:
        return 0;
    case APPEND_GAP:
        clients_end_session(clients, owner, log, LEAT_ESESSION, row.last_sequence);
        return 0;
    case APPEND_REFUSED:
        clients_end_session(clients, owner, log, error, 0);
        return 0;
    }
    return 0;
}

/* A change of leader, or too long without progress: from the oldest on again. */
static void client_begin_again(struct client_log *of_log, uint32_t role_epoch)
{
    of_log->submit = of_log->first;
    of_log->submitted = 0;
    of_log->role_epoch = role_epoch;
    of_log->is_asking = false;
    of_log->asked_sequence = 0;
}

/* The oldest come again each time: the leader may have had no room for them, or says what it has.
 * All that it may lack comes the 1st, 2nd, 4th, 8th... time: it may still be on a long way, or wait
 * there for a processor. */
static void client_forward_again(struct client_table *clients, struct node_log *log,
                                 struct client_log *of_log)
{
    unsigned peer = clients->logs->peers->of_member[log->core.leader];
    client_begin_again(of_log, log->role_epoch);
    of_log->forwards++;
    of_log->spares = (of_log->forwards & (of_log->forwards - 1)) != 0;
    if (of_log->forwards >= CLIENT_FORWARDS_MOST)
        transport_doubt_path(clients->logs->peers, peer,
                             peers_worker_of(&clients->logs->peers->all[peer], log->id));
}

/* Nothing has ended for a while. The link repairs losses, so the leader is asked first. The
 * question arrives behind the appends: if the leader then lacks the oldest, it has dropped them
 * (LK7). */
__attribute__((noinline)) static void client_forward_check(struct client_table *clients,
                                                           const struct node_client *client,
                                                           struct node_log *log,
                                                           struct client_log *of_log)
{
    const struct node_link *link = log_link(log, log->core.leader);
    struct node_append oldest = client_append(client, client_slot_at(client, of_log->first));
    bool is_due = log->env->now_ns - of_log->forwarded_ns >
                  CLIENT_FORWARD_RETRY_NS + 2 * transport_rtt_ns(link);
    if (of_log->asked_sequence != 0 &&
        (!transport_has_passed(link, of_log->asked_mark) || !(of_log->is_answered || is_due)))
        return;
    bool is_dropped = of_log->is_answered && of_log->asked_sequence == oldest.sequence &&
                      of_log->taken_sequence < oldest.sequence;
    of_log->asked_sequence = 0;
    if (is_dropped || (is_due && !link->is_reliable)) {
        client_forward_again(clients, log, of_log);
    } else if (is_due) {
        client_begin_again(of_log, log->role_epoch);
        of_log->is_asking = true;
        if (oldest.sequence <= of_log->taken_sequence)
            return; /* client_forward() asks */
        (void)forward_ask(log, &client->rings->client, &oldest, true);
        of_log->asked_sequence = oldest.sequence;
        of_log->is_answered = oldest.payload_bytes == 0; /* that question is the append itself */
        of_log->asked_mark = transport_mark(link);
    }
}

void clients_are_taken(struct client_table *clients, uint32_t owner, struct node_log *log,
                       uint64_t taken, uint64_t decided)
{
    struct client_log *of_log = &clients->all[owner].logs[log->index];
    of_log->is_answered = true;
    of_log->decided_sequence = decided;
    if (taken > of_log->taken_sequence || taken >= of_log->sent_sequence)
        of_log->forwards = 0; /* nothing is wrong with the way */
    of_log->taken_sequence = taken;
}

void clients_are_delayed(struct client_table *clients, uint32_t owner, const struct node_log *log)
{
    struct client_log *of_log = &clients->all[owner].logs[log->index];
    if (of_log->forwards > CLIENT_FORWARDS_DELAYED)
        of_log->forwards = CLIENT_FORWARDS_DELAYED;
}

/* What the leader has is not sent again: it is asked how the oldest ended, and all of which it said
 * that it knows. */
static bool client_forward(struct node_log *log, const struct node_client *client,
                           const struct node_append *append, bool oldest)
{
    const struct client_log *of_log = &client->logs[log->index];
    const struct leat_uuid *id = &client->rings->client;
    bool again = append->sequence <= of_log->sent_sequence;
    if (append->sequence <= of_log->taken_sequence)
        return (!oldest && append->sequence > of_log->decided_sequence) ||
               forward_ask(log, id, append, oldest);
    uint64_t lacks = client_slot_at(client, of_log->first)->sequence;
    if (lacks <= of_log->taken_sequence)
        lacks = of_log->taken_sequence + 1;
    uint32_t each = append->payload_bytes > CLIENT_LARGE_BYTES ? 1 : CLIENT_FORWARDS_EACH;
    if (again && (of_log->is_asking || (of_log->spares && append->sequence >= lacks + each)))
        return true;
    return forward_record(log, id, append, oldest);
}

/* What a client may cost in a pass, whatever the number of its logs. */
struct submit_budget {
    uint32_t records; /* that are left */
    uint64_t bytes;   /* that were handed on */
    bool gathers;     /* appends may wait for their like */
    bool answers;     /* client_is_about_to_answer() */
};

/* Less than a frame waits behind appends that are sealed: it is sealed when these have ended, or
 * when it fills one (Nagle, RFC 896, "The solution to the small-packet problem"; ADR 0092). Ended
 * for the client, that is: what it appends thereupon would else wait for a commit of its own. */
static bool client_gathers(const struct node_client *client, const struct client_log *of_log,
                           const struct submit_budget *budget)
{
    uint64_t waiting = of_log->unended - of_log->submitted;
    bool is_behind = of_log->submit != of_log->first || (of_log->gathered && budget->answers);
    return budget->gathers && is_behind && waiting < LEAT_RECORDS_MAX &&
           (waiting + 1) * client_slot_at(client, of_log->last)->payload_bytes <=
               LEAT_RECORDS_BYTES_MAX;
}

__attribute__((always_inline)) static inline void client_submit(struct client_table *clients,
                                                                uint32_t owner,
                                                                struct node_log *log,
                                                                struct submit_budget *budget)
{
    struct node_client *client = &clients->all[owner];
    struct client_log *of_log = &client->logs[log->index];
    bool leads = leat_core_may_append(&log->core);
    bool forwards = !leads && log->core.role == LEAT_FOLLOWER &&
                    log->core.leader != LEAT_CORE_NOBODY && log->core.reconciled;
    if (of_log->role_epoch != log->role_epoch) {
        of_log->former_sequence = of_log->sent_sequence;
        of_log->taken_sequence = of_log->decided_sequence = 0;
        of_log->spares = false;
        of_log->forwards = 0;
        client_begin_again(of_log, log->role_epoch);
    }
    if ((!leads && !forwards) || clients->env->draining)
        return;
    /* what ends is progress and begins the wait for the rest anew; without one of the two a record
     * lost on the way would wait for the client's next one */
    if (forwards && of_log->submit != of_log->first) {
        if (of_log->forwarded_ns == 0)
            of_log->forwarded_ns = clients->env->now_ns;
        else if (clients->env->now_ns - of_log->forwarded_ns > CLIENT_FORWARD_RETRY_NS ||
                 of_log->asked_sequence != 0)
            client_forward_check(clients, client, log, of_log);
    }
    if (of_log->submit == CLIENT_NO_SLOT)
        return;
    of_log->gathered = leads && client_gathers(client, of_log, budget);
    if (of_log->gathered) {
        clients->answer |= of_log->submit == of_log->first;
        return;
    }
    int access = log_judge_access(log, &client->rings->user, LEAT_ACCESS_APPEND);
    worker_wake(log);
    uint64_t bytes_max = leads ? NODE_SEAL_BYTES : NODE_FORWARD_BYTES;
    bool oldest = of_log->submit == of_log->first, joins = leads && access == LEAT_OK;
    while (of_log->submit != CLIENT_NO_SLOT && budget->records > 0) {
        struct leat_part parts[LEAT_RECORDS_MAX];
        uint64_t number = of_log->submit, last = number;
        const struct client_slot *slot = client_slot_at(client, number);
        if (slot->ended) {
            of_log->submit = slot->next_of_log;
            continue;
        }
        if (access != LEAT_OK && client_needs_access(of_log, slot)) {
            if (access == LEAT_EACCESS)
                client_deny(clients, client, log, number);
            break;
        }
        if (budget->bytes >= bytes_max)
            break;
        struct node_append append = slot_append(client, slot);
        if (joins)
            last = client_join(log, client, number, budget->records, CLIENT_FRAME_BYTES, &append,
                               parts);
        else if (forwards && access == LEAT_OK)
            last = client_pack(log, client, number, budget->records, &append, parts);
        if (forwards && client_window_is_full(clients, log, client, slot, append.records > 1))
            break;
        if (leads || slot->sequence > of_log->taken_sequence)
            budget->bytes += append.payload_bytes;
        if (oldest)
            of_log->forwarded_ns = clients->env->now_ns;
        if (!leads) /* some of it may leave, and not all */
            client_note_judged(of_log, append.sequence + append.records - 1);
        of_log->submitted += append.records;
        uint32_t done = leads ? client_seal(clients, owner, log, number, &append, oldest)
                              : client_forward(log, client, &append, oldest) * append.records;
        uint32_t left = append.records - done; /* some may have ended in the call */
        of_log->submitted -= left < of_log->submitted ? left : of_log->submitted;
        oldest = false;
        if (done == 0 && !leads) /* time in front of a full port is no reason to begin again */
            of_log->forwarded_ns = clients->env->now_ns;
        if (done == 0)
            break;
        client_note_judged(of_log, append.sequence + done - 1);
        joins = joins && left == 0; /* what follows is recorded too, mostly */
        if (of_log->sent_sequence < append.sequence + done - 1)
            of_log->sent_sequence = append.sequence + done - 1;
        budget->records -= done;
        if (of_log->submit == number) /* it may have ended, and moved on, in the call */
            of_log->submit = client_slot_at(client, left == 0 ? last : number)->next_of_log;
    }
}

void clients_doubt(struct client_table *clients, struct node_log *log)
{
    for (uint32_t i = 0; i < clients->high; i++) {
        struct node_client *client = &clients->all[i];
        struct client_log *of_log = &client->logs[log->index];
        if (!client->rings || !(client->busy[log->index / 64] & 1ull << log->index % 64))
            continue;
        of_log->former_sequence = of_log->sent_sequence;
        for (uint64_t number = of_log->first; number != CLIENT_NO_SLOT;
             number = client_slot_at(client, number)->next_of_log)
            client_slot_at(client, number)->again = true;
    }
}

void clients_resume(struct client_table *clients, struct node_log *log)
{
    for (uint32_t i = 0; i < clients->high; i++) {
        struct node_client *client = &clients->all[i];
        struct client_log *of_log = &client->logs[log->index];
        if (!client->rings || !(client->busy[log->index / 64] & 1ull << log->index % 64))
            continue;
        of_log->spares = false;
        client_begin_again(of_log, of_log->role_epoch);
    }
}

/* Then the work per log and pass is what costs, and all wait for one journal's records anyway. */
static bool client_spreads(const struct client_table *clients, const struct node_client *client)
{
    return client->busy_count > LEAT_BUSY_LOGS_FEW && clients->env->await_memory == 0;
}

/* It has not taken all completions yet. One that does not look for them is waited for once, and not
 * again until it has (ADR 0099). */
static bool client_is_about_to_answer(struct client_table *clients, struct node_client *client)
{
    if (client->home != clients->env->number ||
        shared_word(&client->rings->shared->completion_head) == client->completion_told) {
        client->answer_ns = 0;
        return false;
    }
    if (client->answer_ns == 0)
        client->answer_ns = clients->env->now_ns + CLIENT_ANSWER_NS;
    return clients->env->now_ns < client->answer_ns;
}

/* Its logs in order of their indexes, from the one whose turn it is; where the budget ends, the
 * next pass goes on. */
unsigned client_submit_all(struct client_table *clients, uint32_t owner)
{
    struct node_client *client = &clients->all[owner];
    uint32_t words = (clients->logs->count + 63) / 64, first = client->submit_turn / 64;
    uint32_t left = client->busy_count;
    struct submit_budget budget = {.records = clients->records,
                                   .gathers = client_spreads(clients, client)};
    budget.answers = budget.gathers && client_is_about_to_answer(clients, client);
    uint64_t behind = ~0ull << client->submit_turn % 64; /* of the first word, which is looked at */
    for (uint32_t i = 0; i <= words && left > 0; i++) {  /* at the end once more, for the rest */
        uint32_t word = first + i < words ? first + i : first + i - words;
        uint64_t bits = client->busy[word] & (i == 0 ? behind : i == words ? ~behind : ~0ull);
        while (bits != 0) {
            uint32_t index = word * 64 + (uint32_t)__builtin_ctzll(bits);
            bits &= bits - 1;
            left--;
            LEAT_DASSERT(clients->logs->all[index]);
            client_submit(clients, owner, clients->logs->all[index], &budget);
            if (budget.records > 0 && budget.bytes < NODE_SEAL_BYTES)
                continue;
            client->submit_turn = index + 1 < clients->logs->count ? index + 1 : 0;
            return clients->records - budget.records;
        }
    }
    return clients->records - budget.records;
}
