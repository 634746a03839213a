/* SPDX-License-Identifier: Apache-2.0
 *
 * See catch_up.h.
 */
#include "assemble.h"
#include "base/assert.h"
#include "logs.h"
#include "storage/blocks.h"

/* All below it is in the arena, though a frame may be incomplete. */
static uint64_t received_pos(const struct node_log *replica)
{
    const struct node_interval *first = &replica->assembler.intervals[0];
    uint64_t verified_pos = assembler_verified(replica)->position;
    return replica->assembler.count > 0 && first->begin <= verified_pos
               ? max_u64(first->end, verified_pos)
               : verified_pos;
}

static bool copies_share_leader(const struct node_log *replica)
{
    const struct leat_core *own = &replica->core, *cache = &replica->stand_in.cache->core;
    return cache->reconciled && !cache->installing && own->leader == cache->leader &&
           own->term == cache->term && own->leader_incarnation == cache->leader_incarnation;
}

/* ---- what the leader would tell the replica ---- */

static void replica_step(struct node_log *replica, const struct leat_message *message,
                         const struct leat_run *runs)
{
    const struct leat_core_input input = {.kind = LEAT_INPUT_MESSAGE,
                                          .now_ns = replica->env->now_ns,
                                          .message = message,
                                          .runs = runs};
    worker_wake(replica);
    leat_core_step(&replica->core, &input);
}

/* An APPEND of the cache's leader, with the cache's commit. */
static struct leat_message leader_append(const struct node_log *replica, uint64_t begin_pos,
                                         uint64_t end_pos)
{
    const struct leat_core *cache = &replica->stand_in.cache->core;
    LEAT_ASSERT(cache->reconciled && cache->leader != LEAT_CORE_NOBODY);
    return (struct leat_message){.kind = LEAT_MESSAGE_APPEND,
                                 .from = cache->leader,
                                 .to = cache->config.self,
                                 .term = cache->term,
                                 .from_incarnation = cache->leader_incarnation,
                                 .to_incarnation = cache->incarnation,
                                 .begin_pos = begin_pos,
                                 .end_pos = end_pos,
                                 .commit_r = cache->commit_d,
                                 .commit_d = cache->commit_d};
}

/* ---- asking ---- */

/* Both copies would get bulk data over one link, and the cache has the readers. */
static bool cache_comes_first(const struct node_log *cache)
{
    return stand_in_is_behind(cache) ||
           cache->core.memory_pos + FETCH_WINDOW_BYTES < cache->core.leader_commit_d;
}

/* One window at a time, and only what the arena has room for. */
static void ask_for_bytes(struct node_log *replica)
{
    struct log_catch_up *state = &replica->stand_in.catch_up;
    uint64_t begin_pos = received_pos(replica);
    uint64_t most = min_u64(FETCH_WINDOW_BYTES, leat_segment_room(&replica->shape, begin_pos));
    uint64_t room_pos = log_arena_limit(replica) & ~(uint64_t)(LEAT_FRAME_ALIGN - 1);
    const struct leat_wire_repair body = {
        begin_pos, min_u64(begin_pos + most, min_u64(state->goal_pos, room_pos))};
    if (!copies_share_leader(replica) || !replica->core.reconciled || replica->core.cut_settling ||
        begin_pos < state->asked_end_pos || begin_pos >= body.end_pos ||
        cache_comes_first(replica->stand_in.cache))
        return;
    state->asked_begin_pos = body.begin_pos;
    state->asked_end_pos = body.end_pos;
    peers_send(replica, replica->peers->of_member[replica->core.leader], LEAT_WIRE_FETCH, &body,
               sizeof(body), NULL, 0);
}

/* The leader sees a request of the cache, and so keeps what it knows of the cache. */
static void ask_to_reconcile(struct node_log *replica, struct leat_message request)
{
    struct log_catch_up *state = &replica->stand_in.catch_up;
    struct node_log *cache = replica->stand_in.cache;
    if (!copies_share_leader(replica))
        return;
    if (state->own_request != request.request) /* both copies use one sequence (TC6) */
        state->sent_request = ++cache->core.request;
    state->own_request = request.request;
    request.request = state->sent_request;
    request.from_name = cache->core.name;
    request.memory_pos = cache->core.memory_pos;
    request.durable_pos = cache->core.durable_pos;
    log_send_message(cache, &request);
}

/* The core acknowledges when bytes were verified or written, so there may be room for more. */
__attribute__((noinline)) void catch_up_ask(struct node_log *replica,
                                            const struct leat_core_effects *effects)
{
    for (uint32_t i = 0; i < effects->message_count; i++) {
        if (effects->messages[i].kind == LEAT_MESSAGE_RECONCILE_REQUEST)
            ask_to_reconcile(replica, effects->messages[i]);
        else if (effects->messages[i].kind == LEAT_MESSAGE_APPEND_ACK)
            ask_for_bytes(replica);
    }
}

/* ---- answers ---- */

__attribute__((noinline)) void catch_up_take_reply(struct node_log *replica,
                                                   const struct leat_message *reply,
                                                   const struct leat_run *runs)
{
    struct log_catch_up *state = &replica->stand_in.catch_up;
    struct leat_message own = *reply;
    if (state->sent_request == 0 || reply->request != state->sent_request ||
        replica->core.reconciled)
        return;
    own.request = state->own_request;
    replica_step(replica, &own, runs);
    state->asked_end_pos = 0;
    if (replica->core.reconciled)
        history_reconciled(replica);
}

static void take_refusal(struct node_log *replica, int error)
{
    struct log_catch_up *state = &replica->stand_in.catch_up;
    state->was_refused = error != LEAT_EVERIFYING;
    if (!state->was_refused)
        state->asked_end_pos = 0;
}

static void take_bytes(struct node_log *replica, uint64_t begin_pos,
                       const struct leat_wire_view *view)
{
    const struct leat_message append =
        leader_append(replica, begin_pos, begin_pos + view->payload_bytes);
    replica_step(replica, &append, NULL);
    if (leat_core_admits(&replica->core, &append))
        log_receive(replica, &append, view->payload, view->payload_bytes);
}

/* The host's readers and the repair of segments get such messages too. */
void catch_up_take_data(struct node_log *replica, unsigned peer, const struct leat_wire_view *view)
{
    const struct leat_wire_repair_data *data = view->body;
    const struct log_catch_up *state = &replica->stand_in.catch_up;
    history_take_data(replica, view);
    if (!copies_share_leader(replica) || replica->peers->all[peer].member != replica->core.leader ||
        data->begin_pos < state->asked_begin_pos || data->begin_pos >= state->asked_end_pos ||
        view->payload_bytes > state->asked_end_pos - data->begin_pos)
        return;
    if (data->error != LEAT_OK)
        take_refusal(replica, data->error);
    else if (view->payload_bytes > 0)
        take_bytes(replica, data->begin_pos, view);
    ask_for_bytes(replica);
}

/* ---- the survey ---- */

/* A log that grows faster than the replica fetches would keep it out of the quorum for ever. But
 * on a slow disk it would help no commit, and only stop its host's programs again. */
bool catch_up_goes_on(struct node_log *replica)
{
    struct log_catch_up *state = &replica->stand_in.catch_up;
    uint64_t end_pos = replica->core.memory_pos, commit_d = replica->stand_in.cache->core.commit_d;
    if (replica->core.diverged || end_pos >= commit_d)
        return false;
    if (end_pos < state->goal_pos)
        return true;
    if (state->goal_pos != 0 && commit_d - end_pos >= state->lag_bytes &&
        !replica->env->disk.slow.is_bad)
        return false;
    state->goal_pos = commit_d;
    state->lag_bytes = commit_d - end_pos;
    return true;
}

/* A leader that refuses may have trimmed the bytes. A base beyond the replica's end makes its core
 * reconcile again, which tells the true one. */
void catch_up_visit(struct node_log *replica)
{
    struct log_catch_up *state = &replica->stand_in.catch_up;
    if (state->goal_pos == 0)
        return;
    uint64_t end_pos = replica->core.memory_pos;
    uint64_t base_pos =
        state->was_refused ? end_pos + leat_segment_room(&replica->shape, end_pos) : 0;
    struct leat_message notice = leader_append(replica, base_pos, base_pos);
    notice.request = !state->was_refused; /* for an acknowledgement, which asks for more */
    replica_step(replica, &notice, NULL);
    if (received_pos(replica) == state->surveyed_pos)
        state->asked_end_pos = 0;
    state->surveyed_pos = received_pos(replica);
    state->was_refused = false;
}
