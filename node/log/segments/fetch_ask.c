/* SPDX-License-Identifier: Apache-2.0
 *
 * See fetch.h. All bytes of a fetch come from one replica, so that a bad copy has a name.
 */
#include <string.h>

#include "commands.h"
#include "logs.h"
#include "storage/blocks.h"

#define OLD_WINDOW_BYTES (64u << 10) /* of a REPAIR, which is all that release 0.2.0 answers */
#define RETRY_NS         20000000u
#define GAP_NS           500000u    /* after a window's last datagram, for those that it overtook */
#define SILENT_NS        500000000u /* and an election timeout */

static void ask_end(struct log_table *logs, struct fetch_ask *ask, int error)
{
    struct node_command *command = ask->command;
    ask->command = NULL;
    logs->fetch.count--;
    command->error = error;
    atomic_store_explicit(&command->done, true, memory_order_release);
}

/* A link takes up to three round trips for a repair. */
static uint64_t ask_due_ns(const struct node_log *log, const struct node_fetch *fetch)
{
    return log->env->now_ns + RETRY_NS + 3 * transport_rtt_ns(log_link(log, fetch->source));
}

static void ask_send(struct node_log *log, struct fetch_ask *ask)
{
    const struct node_fetch *fetch = &ask->command->fetch;
    unsigned peer = log->peers->of_member[fetch->source];
    bool is_old = log->peers->all[peer].wire_version < LEAT_WIRE_VERSION_RELAY;
    uint64_t gap_end =
        ask->pieces.count > 0 ? ask->pieces.intervals[ask->pieces.count - 1].begin : fetch->end_pos;
    const struct leat_wire_repair body = {
        ask->position,
        min_u64(gap_end, ask->position + (is_old ? OLD_WINDOW_BYTES : FETCH_WINDOW_BYTES))};
    ask->asked_end = body.end_pos;
    ask->due_ns = ask_due_ns(log, fetch);
    peers_send(log, peer, is_old ? LEAT_WIRE_REPAIR : LEAT_WIRE_FETCH, &body, sizeof(body), NULL,
               0);
}

static bool member_is_live(const struct node_log *log, uint8_t member)
{
    unsigned peer = log->peers->of_member[member];
    return peers_node_id(log->peers, member) != 0 && peers_link(log->peers, peer, log->id)->known &&
           peers_is_live(log->peers, &log->peers->all[peer]);
}

/* Consecutive segments come from different replicas. */
static void ask_next_replica(struct node_log *log, struct fetch_ask *ask)
{
    const struct leat_core *core = &log->core;
    struct node_fetch *fetch = &ask->command->fetch;
    uint64_t replicas =
        core->members | (core->leader != LEAT_CORE_NOBODY ? leat_member_bit(core->leader) : 0);
    uint64_t usable = 0;
    replicas &= ~leat_member_bit(core->config.self);
    for (uint64_t left = replicas & ~ask->tried & ~fetch->bad; left != 0;) {
        uint8_t member = leat_member_take(&left);
        usable |= member_is_live(log, member) ? leat_member_bit(member) : 0;
    }
    if (usable == 0) {
        ask_end(log->table, ask,
                fetch->base_pos < log_first_pos(log)             ? LEAT_ETRIMMED
                : replicas != 0 && (replicas & ~fetch->bad) == 0 ? LEAT_ECORRUPT
                : (replicas & ~fetch->bad & ~ask->lacking) == 0  ? LEAT_ENOTFOUND
                                                                 : LEAT_EDEADLINE);
        return;
    }
    if (usable & ~log->table->fetch.silent)
        usable &= ~log->table->fetch.silent;
    else
        log->table->fetch.silent &= ~usable;
    uint64_t turn =
        fetch->base_pos / log->shape.segment_bytes % (unsigned)__builtin_popcountll(usable);
    do
        fetch->source = leat_member_take(&usable);
    while (turn-- > 0);
    ask->tried |= leat_member_bit(fetch->source);
    ask->position = fetch->base_pos;
    ask->pieces.count = 0;
    ask->progress_ns = log->env->now_ns;
    ask_send(log, ask);
}

int fetch_begin(struct log_table *logs, struct node_command *command)
{
    for (unsigned i = 0; i < FETCH_ASKS_MAX; i++) {
        if (logs->fetch.asks[i].command)
            continue;
        logs->fetch.asks[i] = (struct fetch_ask){.command = command};
        logs->fetch.count++;
        return NODE_COMMAND_LATER;
    }
    return LEAT_EAGAIN;
}

/* TC3: only a replica's word, which rests on a TRIM frame, makes a segment trimmed. */
static void ask_take_refusal(struct node_log *log, struct fetch_ask *ask, int error)
{
    struct node_fetch *fetch = &ask->command->fetch;
    if (error == LEAT_ETRIMMED) {
        log_raise_first(log, fetch->base_pos + log->shape.segment_bytes);
        ask_next_replica(log, ask); /* which may hold it for a backup */
    } else if (error == LEAT_EVERIFYING) {
        ask->progress_ns = log->env->now_ns;
    } else {
        fetch->bad |= error == LEAT_EDAMAGED ? leat_member_bit(fetch->source) : 0;
        ask->lacking |= error == LEAT_ENOTFOUND ? leat_member_bit(fetch->source) : 0;
        ask_next_replica(log, ask);
    }
}

static void ask_take_bytes(struct node_log *log, struct fetch_ask *ask, uint64_t begin,
                           const struct leat_wire_view *view)
{
    const struct node_fetch *fetch = &ask->command->fetch;
    uint64_t end = min_u64(begin + view->payload_bytes, fetch->end_pos);
    if (end <= ask->position || !assembler_add(&ask->pieces, begin, end))
        return;
    memcpy(fetch->bytes + (begin - fetch->base_pos), view->payload, end - begin);
    if (ask->pieces.intervals[0].begin <= ask->position) {
        ask->position = ask->pieces.intervals[0].end;
        ask->progress_ns = log->env->now_ns;
        ask->due_ns = ask_due_ns(log, fetch);
        assembler_drop_below(&ask->pieces, ask->position);
    }
    if (ask->position == fetch->end_pos)
        ask_end(log->table, ask, LEAT_OK);
    else if (ask->position >= ask->asked_end)
        ask_send(log, ask);
    else if (end == ask->asked_end)
        ask->due_ns = log->env->now_ns + GAP_NS;
}

void fetch_take_data(struct node_log *log, unsigned peer, const struct leat_wire_view *view)
{
    const struct leat_wire_repair_data *data = view->body;
    for (unsigned i = 0; i < FETCH_ASKS_MAX; i++) {
        struct fetch_ask *ask = &log->table->fetch.asks[i];
        const struct node_fetch *fetch = ask->command ? &ask->command->fetch : NULL;
        if (!fetch || ask->command->log_id != log->id || ask->tried == 0 ||
            fetch->source != log->peers->all[peer].member || data->begin_pos < fetch->base_pos ||
            data->begin_pos >= fetch->end_pos)
            continue;
        if (data->error == LEAT_OK)
            ask_take_bytes(log, ask, data->begin_pos, view);
        else
            ask_take_refusal(log, ask, data->error);
    }
}

static void ask_tick(struct log_table *logs, struct fetch_ask *ask)
{
    const struct node_fetch *fetch = &ask->command->fetch;
    struct node_log *log = worker_log(logs, ask->command->log_id);
    const struct node_env *env = logs->env;
    if (!log || env->closing || !leat_uuid_equal(&log->arena.header->arena, &fetch->copy)) {
        ask_end(logs, ask, LEAT_ENOLOG);
    } else if (ask->tried == 0 || !member_is_live(log, fetch->source)) {
        ask_next_replica(log, ask);
    } else if (env->now_ns - ask->progress_ns > SILENT_NS + env->config->election_max_ns) {
        logs->fetch.silent |= leat_member_bit(fetch->source);
        ask_next_replica(log, ask);
    } else {
        ask_send(log, ask);
    }
}

void fetch_ask_tick(struct log_table *logs)
{
    for (unsigned i = 0; i < FETCH_ASKS_MAX; i++) {
        struct fetch_ask *ask = &logs->fetch.asks[i];
        if (ask->command && logs->env->now_ns >= ask->due_ns)
            ask_tick(logs, ask);
    }
}
