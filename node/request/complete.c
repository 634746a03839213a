/* SPDX-License-Identifier: Apache-2.0
 *
 * Completions into clients' rings. Worker's thread. Tests: tests/fuzz/ring.c, tests/sim/.
 */
#include <string.h>

#include "base/assert.h"
#include "clients.h"
#include "log_service.h"

#define CLIENT_TELL_EACH  16u /* of the completions of one pass */
#define COMPLETIONS_AHEAD 16u /* prefetched */

void client_let_go(struct client_table *clients, struct node_client *client, int error)
{
    static _Thread_local struct logger_rate rate;
    clients->violations++;
    client->let_go = true;
    logger_limited(clients->env->out, &rate, clients->env->now_ns, LEAT_LOG_WARNING,
                   "disconnecting a client of uid %u: it broke the protocol of its ring at %lu",
                   client->rings->user.uid, (unsigned long)client->taken);
    __atomic_store_n(&client->rings->answers->closed.value, (uint64_t)(int64_t)error,
                     __ATOMIC_RELEASE);
}

static void client_tell(struct node_client *client)
{
    client->completion_told = client->completion_tail;
    __atomic_store_n(&client->rings->answers->completion_tail.value, client->completion_told,
                     __ATOMIC_RELEASE); /* pairs with the client's acquire in its poll */
}

static void client_push(struct node_client *client, const struct leat_completion *completion)
{
    struct node_rings *rings = client->rings;
    rings->completions[client->completion_tail & (rings->completion_count - 1)] = *completion;
    client->completion_tail++;
    if (client->completion_tail - client->completion_told >= CLIENT_TELL_EACH)
        client_tell(client);
}

static void client_release(struct client_table *clients, struct node_client *client)
{
    uint64_t first = client->slot_first;
    while (first < client->slot_next && client_slot_at(client, first)->ended)
        first++;
    client->slot_first = first;
    if (client->home != clients->env->number)
        return; /* its ring is given back at home */
    /* Also a SKIP before the oldest record: in a ring on demand, it can be most of the ring. */
    uint64_t released =
        first < client->slot_next ? client_slot_at(client, first)->ring_pos : client->taken;
    if (released == client->released)
        return;
    LEAT_DASSERT(client->released < released && released <= client->taken);
    client->released = released;
    __atomic_store_n(&client->rings->answers->head.value, released, __ATOMIC_RELEASE);
}

/* A client that sleeps is woken after a pass that had news for it (WK3). */
static void client_note_news(struct client_table *clients, uint32_t place)
{
    struct node_client *client = &clients->all[place];
    uint64_t news = client->completion_told + client->released + client->let_go;
    if (news == client->news_seen)
        return;
    client->news_seen = news;
    if (client->has_news)
        return;
    LEAT_DASSERT(clients->told_count < NODE_CLIENTS_MAX);
    client->has_news = true;
    clients->told[clients->told_count++] = (uint16_t)place;
}

/* Only a new record, or its detach, gives such a client work again. */
static void client_leave_idle(struct client_table *clients, uint32_t place)
{
    const struct node_client *client = &clients->all[place];
    if (client->detaching || client->burst.look_ns != 0)
        return;
    LEAT_DASSERT(client->busy_count == 0 && clients->watch_count < NODE_CLIENTS_MAX);
    clients->idle[place / 64] |= UINT64_C(1) << place % 64;
    clients->idle_count++;
    if (client->rings && client->home == clients->env->number && !client->let_go)
        clients->watches[clients->watch_count++] =
            (struct client_watch){&client->rings->shared->tail, client->taken, place};
}

__attribute__((noinline)) static void clients_tell_visited(struct client_table *clients)
{
    bool told = clients->move, all_ended = true;
    for (uint32_t word = 0; 64 * word < clients->high; word++) {
        for (uint64_t bits = clients_visited(clients, word); bits != 0; bits &= bits - 1) {
            uint32_t place = 64 * word + (uint32_t)__builtin_ctzll(bits);
            struct node_client *client = &clients->all[place];
            if (client->completion_told != client->completion_tail) {
                client_tell(client);
                told = true;
            }
            if (client->slot_first != client->slot_next || client->released != client->taken)
                client_release(clients, client);
            if (client->home == clients->env->number)
                client_note_news(clients, place);
            if (client->slot_first == client->slot_next)
                client_leave_idle(clients, place);
            else
                all_ended = false;
        }
    }
    clients->move = told && all_ended;
}

void clients_tell(struct client_table *clients)
{
    if (clients->idle_count < clients->high)
        clients_tell_visited(clients);
}

/* Ends the slot with number `number`, wherever its client is. */
void client_end_slot(struct client_table *clients, struct node_client *client, uint64_t number,
                     const struct leat_completion *completion)
{
    struct client_slot *slot = client_slot_at(client, number);
    struct client_log *of_log = &client->logs[slot->log];
    LEAT_ASSERT(!slot->ended && of_log->unended > 0);
    slot->ended = true;
    of_log->unended--;
    LEAT_DASSERT(slot->level != LEAT_LEVEL_REPLICATED || clients->env->await_memory > 0);
    clients->env->await_memory -= slot->level == LEAT_LEVEL_REPLICATED;
    of_log->forwarded_ns = clients->env->now_ns; /* progress: the timer begins anew */
    of_log->forwards = 0;
    if (of_log->submitted > 0)
        of_log->submitted--;
    while (of_log->first != CLIENT_NO_SLOT && client_slot_at(client, of_log->first)->ended) {
        if (of_log->submit == of_log->first)
            of_log->submit = client_slot_at(client, of_log->first)->next_of_log;
        of_log->first = client_slot_at(client, of_log->first)->next_of_log;
    }
    if (of_log->unended == 0) {
        LEAT_DASSERT(client->busy_count > 0 && of_log->first == CLIENT_NO_SLOT);
        client->busy[slot->log / 64] &= ~(1ull << slot->log % 64);
        client->busy_count--;
    }
    if (client->home != clients->env->number)
        handover_ended(clients, client, slot->home_slot, completion);
    else
        client_push(client, completion);
}

/* A log's list from where the search for `sequence` may begin. Commits in memory run ahead of those
 * on disk, which end the oldest: each walk finds its next one a step from its last. */
static uint64_t client_find_from(const struct node_client *client, uint32_t log_index,
                                 uint64_t sequence)
{
    const struct client_log *of_log = &client->logs[log_index];
    const struct client_slot *found = client_slot_at(client, of_log->found);
    bool is_listed = of_log->found >= of_log->first && of_log->found < client->slot_next &&
                     found->log == log_index;
    return is_listed && found->sequence <= sequence ? of_log->found : of_log->first;
}

/* The slot of (log, sequence) or none. */
static uint64_t client_find_slot(struct node_client *client, uint32_t log_index, uint64_t sequence)
{
    if (!(client->busy[log_index / 64] & 1ull << log_index % 64))
        return CLIENT_NO_SLOT;
    struct client_log *of_log = &client->logs[log_index];
    uint64_t number = client_find_from(client, log_index, sequence);
    while (number != CLIENT_NO_SLOT && client_slot_at(client, number)->sequence < sequence)
        number = client_slot_at(client, number)->next_of_log;
    if (number != CLIENT_NO_SLOT && number > of_log->found)
        of_log->found = number;
    return number != CLIENT_NO_SLOT && client_slot_at(client, number)->sequence == sequence &&
                   !client_slot_at(client, number)->ended
               ? number
               : CLIENT_NO_SLOT;
}

void clients_end(struct client_table *clients, uint32_t owner, uint32_t log_index,
                 const struct leat_completion *completion)
{
    struct node_client *client = &clients->all[owner];
    uint64_t number = client_find_slot(client, log_index, completion->sequence);
    if (number == CLIENT_NO_SLOT)
        return;
    struct leat_completion ended = *completion;
    const struct client_slot *slot = client_slot_at(client, number);
    /* See log_recorded_error(). */
    if (ended.error == LEAT_EUNKNOWN && (slot->kind & LEAT_RING_COMPRESSED)) {
        const struct node_append append = client_append(client, slot);
        if (log_service_refuses_run(clients->logs->all[log_index], &append))
            ended.error = LEAT_EPERM;
    }
    client_end_slot(clients, client, number, &ended);
}

static void completion_note_refusal(const struct leat_frame *frame,
                                    struct leat_completion *completion)
{
    if (leat_frame_type(frame) == LEAT_FRAME_REFUSED && leat_frame_claim(frame, frame + 1) == 0) {
        struct leat_refused_payload refused; /* sealed or verified here */
        memcpy(&refused, frame + 1, sizeof(refused));
        completion->error = refused.error;
        completion->detail = refused.detail;
        completion->offset = UINT64_MAX;
    } else if (leat_frame_type(frame) == LEAT_FRAME_PREPARE) {
        const struct leat_part_head *vote = (const void *)(frame + 1);
        completion->error = vote->error;
        completion->detail = vote->detail;
    }
}

/* Ends the append that is `more` behind the frame's first. */
static void clients_complete(struct client_table *clients, uint32_t owner, struct node_log *log,
                             const struct leat_frame *frame, uint32_t more, uint64_t position,
                             enum leat_level level)
{
    struct node_client *client = &clients->all[owner];
    uint64_t number = client_find_slot(client, log->index, frame->sequence + more);
    if (number == CLIENT_NO_SLOT ||
        (level == LEAT_LEVEL_REPLICATED && client_slot_at(client, number)->level != level))
        return;
    struct leat_completion completion = {
        .log_id = log->id,
        .sequence = frame->sequence + more,
        .position = position,
        .offset = frame->offset + more,
        .level = (uint8_t)level,
    };
    /* The result of a packed append has the offset of its last record (PK2). */
    if (frame->type_flags & LEAT_FRAME_FLAG_PACKED)
        completion.offset += leat_frame_more(frame);
    if (leat_frame_type(frame) != LEAT_FRAME_RECORD)
        completion_note_refusal(frame, &completion);
    client_end_slot(clients, client, number, &completion);
}

/* As client_end_slot() for a frame's appends, while each is the client's oldest and another one
 * stays unended behind it. Returns how many it has ended. */
static uint32_t client_complete_run(struct client_table *clients, struct node_client *client,
                                    const struct node_log *log, const struct leat_frame *frame,
                                    uint64_t position, enum leat_level level)
{
    struct client_log *of_log = &client->logs[log->index];
    if (of_log->unended == 0 || client->home != clients->env->number ||
        leat_frame_type(frame) != LEAT_FRAME_RECORD)
        return 0;
    struct client_slot *slots = client->slots, *slot = client_slot_at(client, of_log->first);
    if (level == LEAT_LEVEL_REPLICATED && slot->level != level)
        return 0;
    struct leat_completion *completions = client->rings->completions;
    const uint64_t slot_mask = client->slot_mask, mask = client->rings->completion_count - 1,
                   tail = client->completion_tail, submit = of_log->submit;
    const uint64_t sequence = frame->sequence, offset = frame->offset;
    const uint32_t log_id = log->id;
    const uint8_t asked = slot->level;
    uint64_t number = of_log->first;
    uint32_t count = 0;
    for (uint32_t most = leat_frame_more(frame); count < most; count++) {
        struct client_slot *next = &slots[slot->next_of_log & slot_mask];
        if (slot->sequence != sequence + count || slot->level != asked || number == submit ||
            slot->next_of_log == CLIENT_NO_SLOT || next->ended)
            break;
        __builtin_prefetch(&completions[(tail + count + COMPLETIONS_AHEAD) & mask], 1);
        completions[(tail + count) & mask] = (struct leat_completion){.log_id = log_id,
                                                                      .sequence = sequence + count,
                                                                      .position = position,
                                                                      .offset = offset + count,
                                                                      .level = (uint8_t)level};
        slot->ended = true;
        number = slot->next_of_log;
        slot = next;
    }
    if (count == 0)
        return 0;
    LEAT_DASSERT(count < of_log->unended);
    of_log->first = number;
    of_log->unended -= count;
    of_log->submitted -= count < of_log->submitted ? count : of_log->submitted;
    of_log->forwarded_ns = clients->env->now_ns;
    of_log->forwards = 0;
    client->completion_tail += count;
    LEAT_DASSERT(asked != LEAT_LEVEL_REPLICATED || clients->env->await_memory >= count);
    clients->env->await_memory -= asked == LEAT_LEVEL_REPLICATED ? count : 0;
    return count;
}

void clients_complete_frame(struct client_table *clients, uint32_t owner, struct node_log *log,
                            const struct leat_frame *frame, uint64_t position,
                            enum leat_level level)
{
    uint32_t most = leat_frame_more_appends(frame);
    uint32_t more =
        most == 0 ? 0
                  : client_complete_run(clients, &clients->all[owner], log, frame, position, level);
    for (; more <= most; more++)
        clients_complete(clients, owner, log, frame, more, position, level);
}

void clients_end_session(struct client_table *clients, uint32_t owner, struct node_log *log,
                         int error, uint64_t last_sequence)
{
    struct node_client *client = &clients->all[owner];
    uint64_t number = client->busy[log->index / 64] & 1ull << log->index % 64
                          ? client->logs[log->index].first
                          : CLIENT_NO_SLOT;
    while (number != CLIENT_NO_SLOT) {
        const struct client_slot *slot = client_slot_at(client, number);
        uint64_t next = slot->next_of_log;
        struct leat_completion completion = {
            .log_id = log->id,
            .error = error,
            .sequence = slot->sequence,
            .last_sequence = last_sequence,
            .offset = UINT64_MAX,
        };
        if (!slot->ended)
            client_end_slot(clients, client, number, &completion);
        number = next;
    }
    client->logs[log->index].next_sequence = 0;
    client->logs[log->index].sent_sequence = client->logs[log->index].former_sequence = 0;
    client->logs[log->index].judged_sequence = client->logs[log->index].taken_sequence = 0;
    client->logs[log->index].decided_sequence = 0;
}

void client_refuse(struct node_client *client, const struct leat_ring_record *record, int error)
{
    struct leat_completion completion = {
        .log_id = record->log_id,
        .error = error,
        .sequence = record->sequence,
        .offset = UINT64_MAX,
    };
    client_push(client, &completion);
}

void clients_foreign_ended(struct client_table *clients, struct node_client *client,
                           uint64_t number, const struct leat_completion *completion)
{
    struct client_slot *slot = client_slot_at(client, number);
    if (client->detaching || client->let_go)
        return;
    LEAT_ASSERT(number >= client->slot_first && number < client->slot_next && !slot->ended);
    if (completion->error == LEAT_EPROTO) {
        client_let_go(clients, client, LEAT_EPROTO);
        return;
    }
    slot->ended = true;
    client_push(client, completion);
}

void clients_end_log(struct client_table *clients, struct node_log *log, int error)
{
    for (uint32_t i = 0; i < clients->high; i++) {
        if (clients->all[i].rings)
            clients_end_session(clients, i, log, error, 0);
    }
}

void clients_drop_log(struct client_table *clients, struct node_log *log)
{
    for (uint32_t i = 0; i < clients->high; i++) {
        if (!clients->all[i].rings)
            continue;
        clients_end_session(clients, i, log, LEAT_EDELETED, 0);
        memset(&clients->all[i].logs[log->index], 0, sizeof(clients->all[i].logs[0]));
    }
    reassembly_drop_log(&clients->reassembly, log);
}
