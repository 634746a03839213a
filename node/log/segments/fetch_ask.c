/* SPDX-License-Identifier: Apache-2.0
 *
 * See fetch.h. All bytes of a fetch come from one replica, so that a bad copy has a name.
 */
#include <string.h>

#include "base/assert.h"
#include "commands.h"
#include "logs.h"
#include "storage/blocks.h"

#define GAP_NS    500000u    /* after a window's last datagram, for those that it overtook */
#define SILENT_NS 500000000u /* and an election timeout */

/* A link takes up to three round trips for a repair. */
static uint64_t ask_due_ns(const struct node_log *log, const struct node_command *command)
{
    uint64_t due_ns = log->env->now_ns + command->wait.row->retry_ns;
    if (command->fetch.source == log->env->self)
        return due_ns;
    return due_ns + 3 * transport_rtt_ns(log_link(log, command->fetch.source));
}

/* A refusal takes effect at the next step, so that no reply is handled within its request. */
static int ask_own_replica(struct node_log *log, struct fetch_ask *ask)
{
    const struct leat_wire_repair body = {
        ask->position, min_u64(ask->command->fetch.end_pos, ask->position + FETCH_WINDOW_BYTES)};
    ask->asked_end = body.end_pos;
    ask->own_refusal = fetch_serve(log, FETCH_SELF, &body);
    ask->due_ns = ask_due_ns(log, ask->command);
    return NODE_COMMAND_LATER;
}

static int ask_send(struct node_log *log, struct fetch_ask *ask)
{
    const struct node_fetch *fetch = &ask->command->fetch;
    if (fetch->source == log->env->self)
        return ask_own_replica(log, ask);
    unsigned peer = log->peers->of_member[fetch->source];
    uint64_t gap_end =
        ask->pieces.count > 0 ? ask->pieces.intervals[ask->pieces.count - 1].begin : fetch->end_pos;
    const struct leat_wire_repair body = {ask->position,
                                          min_u64(gap_end, ask->position + FETCH_WINDOW_BYTES)};
    LEAT_ASSERT((ask->tried & leat_member_bit(fetch->source)) && ask->position < fetch->end_pos);
    ask->asked_end = body.end_pos;
    ask->due_ns = ask_due_ns(log, ask->command);
    peers_send(log, peer, LEAT_WIRE_FETCH, &body, sizeof(body), NULL, 0);
    return NODE_COMMAND_LATER;
}

static bool member_is_live(const struct node_log *log, uint8_t member)
{
    unsigned peer = log->peers->of_member[member];
    if (member == log->env->self)
        return true;
    return peers_node_id(log->peers, member) != 0 && peers_link(log->peers, peer, log->id)->known &&
           peers_is_live(log->peers, &log->peers->all[peer]);
}

/* Consecutive segments come from different replicas. */
static int ask_next_replica(struct node_log *log, struct fetch_ask *ask)
{
    const struct leat_core *core = &log->core;
    struct node_fetch *fetch = &ask->command->fetch;
    uint64_t replicas =
        core->members | (core->leader != LEAT_CORE_NOBODY ? leat_member_bit(core->leader) : 0);
    uint64_t usable = 0;
    uint64_t own = leat_member_bit(core->config.self);
    replicas =
        log_is_cache(log) || fetch->base_pos < core->base_pos ? replicas & ~own : replicas | own;
    for (uint64_t left = replicas & ~ask->tried & ~fetch->bad; left != 0;) {
        uint8_t member = leat_member_take(&left);
        usable |= member_is_live(log, member) ? leat_member_bit(member) : 0;
    }
    if (usable == 0)
        return fetch->base_pos < log_first_pos(log)             ? LEAT_ETRIMMED
               : replicas != 0 && (replicas & ~fetch->bad) == 0 ? LEAT_ECORRUPT
               : (replicas & ~fetch->bad & ~ask->lacking) == 0  ? LEAT_ENOTFOUND
                                                                : LEAT_EDEADLINE;
    if (usable & own)
        usable = own;
    else if (usable & ~log->table->fetch.silent)
        usable &= ~log->table->fetch.silent;
    else
        log->table->fetch.silent &= ~usable;
    uint64_t turn =
        fetch->base_pos / log->shape.segment_bytes % (unsigned)__builtin_popcountll(usable);
    do
        fetch->source = leat_member_take(&usable);
    while (turn-- > 0);
    LEAT_ASSERT(!((ask->tried | fetch->bad) & leat_member_bit(fetch->source)));
    ask->tried |= leat_member_bit(fetch->source);
    ask->position = fetch->base_pos;
    ask->pieces.count = 0;
    ask->progress_ns = log->env->now_ns;
    return ask_send(log, ask);
}

/* TC3: only a replica's word, which rests on a TRIM frame, makes a segment trimmed. */
static int ask_take_refusal(struct node_log *log, struct fetch_ask *ask, int error)
{
    struct node_fetch *fetch = &ask->command->fetch;
    if (error == LEAT_EVERIFYING) {
        ask->progress_ns = log->env->now_ns;
        return NODE_COMMAND_LATER;
    }
    if (error == LEAT_ETRIMMED) /* the next replica may hold it for a backup */
        log_raise_first(log, fetch->base_pos + log->shape.segment_bytes);
    fetch->bad |= error == LEAT_EDAMAGED ? leat_member_bit(fetch->source) : 0;
    ask->lacking |= error == LEAT_ENOTFOUND ? leat_member_bit(fetch->source) : 0;
    return ask_next_replica(log, ask);
}

static int ask_take_bytes(struct node_log *log, struct fetch_ask *ask, uint64_t begin,
                          const uint8_t *payload, uint32_t payload_bytes)
{
    const struct node_fetch *fetch = &ask->command->fetch;
    uint64_t end = min_u64(begin + payload_bytes, fetch->end_pos);
    if (end <= ask->position || !assembler_add(&ask->pieces, begin, end))
        return NODE_COMMAND_LATER;
    memcpy(fetch->bytes + (begin - fetch->base_pos), payload, end - begin);
    if (ask->pieces.intervals[0].begin <= ask->position) {
        ask->position = ask->pieces.intervals[0].end;
        ask->progress_ns = log->env->now_ns;
        ask->due_ns = ask_due_ns(log, ask->command);
        assembler_drop_below(&ask->pieces, ask->position);
    }
    LEAT_DASSERT(fetch->base_pos <= ask->position && ask->position <= fetch->end_pos);
    if (ask->position == fetch->end_pos)
        return LEAT_OK;
    if (ask->position >= ask->asked_end)
        return ask_send(log, ask);
    if (end == ask->asked_end)
        ask->due_ns = log->env->now_ns + GAP_NS;
    return NODE_COMMAND_LATER;
}

void fetch_take_piece(struct node_log *log, uint8_t source,
                      const struct leat_wire_repair_data *data, const uint8_t *payload,
                      uint32_t payload_bytes)
{
    WAITS_EACH (wait, log->env, WAIT_FETCH) {
        struct fetch_ask *ask = &log->table->fetch.asks[wait->place];
        const struct node_fetch *fetch = &wait->command->fetch;
        if (wait->command->log_id != log->id || ask->tried == 0 || fetch->source != source ||
            data->begin_pos < fetch->base_pos || data->begin_pos >= fetch->end_pos)
            continue;
        wait_end(wait, data->error == LEAT_OK
                           ? ask_take_bytes(log, ask, data->begin_pos, payload, payload_bytes)
                           : ask_take_refusal(log, ask, data->error));
    }
}

void fetch_take_data(struct node_log *log, unsigned peer, const struct leat_wire_view *view)
{
    fetch_take_piece(log, log->peers->all[peer].member, view->body, view->payload,
                     view->payload_bytes);
}

static int ask_step(struct node_wait *wait)
{
    struct log_table *logs = wait->owner;
    struct fetch_ask *ask = &logs->fetch.asks[wait->place];
    const struct node_fetch *fetch = &wait->command->fetch;
    const struct node_env *env = logs->env;
    if (env->now_ns < ask->due_ns)
        return NODE_COMMAND_LATER;
    struct node_log *log = worker_log(logs, wait->command->log_id);
    if (!log || !leat_uuid_equal(&log->arena.header->arena, &fetch->copy))
        return LEAT_ENOLOG;
    if (ask->tried == 0 || !member_is_live(log, fetch->source))
        return ask_next_replica(log, ask);
    if (ask->own_refusal != LEAT_OK) {
        int refusal = ask->own_refusal;
        ask->own_refusal = LEAT_OK;
        return ask_take_refusal(log, ask, refusal);
    }
    if (env->now_ns - ask->progress_ns <= SILENT_NS + env->config->election_max_ns)
        return ask_send(log, ask);
    logs->fetch.silent |= leat_member_bit(fetch->source);
    return ask_next_replica(log, ask);
}

static const struct wait_row fetch_row = {
    .kind = WAIT_FETCH,
    .places = FETCH_ASKS_MAX,
    .retry_ns = 20000000,
    .ask = ask_step,
};

int fetch_begin(struct log_table *logs, struct node_command *command)
{
    int rc = wait_begin(&command->wait, &fetch_row, logs->env, logs, command);
    if (rc == NODE_COMMAND_LATER)
        logs->fetch.asks[command->wait.place] = (struct fetch_ask){.command = command};
    return rc;
}
