/* SPDX-License-Identifier: Apache-2.0
 *
 * One attempt at a cut. See cuts.h. Each worker of the node asks the workers that it has links to.
 * The cut's instant is when the last of them stops accepting answers to its PAUSE.
 *
 *   PAUSING -> MEETING     all sources have answered, or half of the pause is over
 *   MEETING -> COLLECTING  no worker of this node is PAUSING
 */
#include "base/assert.h"
#include "cuts.h"
#include "storage/blocks.h"

#define SILENT_NS 1000000000u /* then a source's rows are given up */

static void cut_send(struct peer_table *peers, unsigned peer, unsigned worker,
                     const struct leat_wire_cut *body, const void *payload, size_t payload_bytes)
{
    struct leat_wire_header header;
    peers_header(peers, peer, LEAT_WIRE_CUT, &header);
    header.version = LEAT_WIRE_VERSION_CUT;
    peers_send_link(peers, peer, worker, &header, body, sizeof(*body), payload,
                    (uint32_t)payload_bytes);
}

static bool link_can_answer(const struct peer_table *peers, const struct node_peer *peer,
                            unsigned worker)
{
    return !peer->is_client && link_is_needed(peers, peer, worker) && peer->links[worker].known &&
           peers_is_live(peers, peer);
}

/* ---- asking ---- */

static void source_hear(struct cut_table *cuts, struct cut_source *source,
                        const struct leat_wire_cut *body, const struct leat_cut_row *rows,
                        uint32_t row_count)
{
    struct cut_job *job = cuts->wait.command->cut;
    if (!source->is_awaited || body->backup_id != job->request.backup_id ||
        body->attempt != job->request.attempt)
        return;
    if (body->step == LEAT_CUT_PAUSED && cuts->phase == CUT_PAUSING) {
        source->serial = body->serial;
        source->is_awaited = false;
    }
    if (body->step != LEAT_CUT_ROWS || cuts->phase != CUT_COLLECTING ||
        body->cursor != source->cursor)
        return;
    uint32_t at = atomic_fetch_add(&job->row_count, row_count);
    for (uint32_t i = 0; i < row_count && at + i < CUT_ROWS_MAX; i++)
        job->rows[at + i] = rows[i];
    source->heard_ns = cuts->logs->env->now_ns;
    source->asked_ns = body->next_cursor == source->cursor ? source->asked_ns : 0;
    source->cursor = body->next_cursor;
    source->is_awaited = body->next_cursor != LEAT_CUT_END;
}

static void source_ask(struct cut_table *cuts, struct cut_source *source)
{
    const struct node_env *env = cuts->logs->env;
    const struct leat_cut_request *request = &cuts->wait.command->cut->request;
    const struct leat_wire_cut body = {.backup_id = request->backup_id,
                                       .serial = source->serial,
                                       .attempt = request->attempt,
                                       .step = cuts->phase == CUT_PAUSING ? LEAT_CUT_PAUSE
                                                                          : LEAT_CUT_COLLECT,
                                       .pause_ns = request->pause_ns,
                                       .cursor = source->cursor};
    source->asked_ns = env->now_ns;
    if (source->node_id == env->config->node_id) {
        struct cut_reply reply;
        reply.row_room = CUT_PAGE_ROWS;
        cut_answer(cuts, &body, 0, 1, &reply);
        source_hear(cuts, source, &reply.body, reply.rows, reply.row_count);
    } else if (cuts->logs->peers->all[source->peer].node_id == source->node_id) {
        cut_send(cuts->logs->peers, source->peer, source->worker, &body, NULL, 0);
    }
}

/* True: no answer is awaited any more. */
static bool sources_ask(struct cut_table *cuts)
{
    uint64_t now_ns = cuts->logs->env->now_ns;
    bool is_done = true;
    for (uint32_t i = 0; i < cuts->source_count; i++) {
        struct cut_source *source = &cuts->sources[i];
        if (source->is_awaited &&
            (source->asked_ns == 0 || now_ns - source->asked_ns >= cuts->wait.row->retry_ns))
            source_ask(cuts, source);
        if (cuts->phase == CUT_COLLECTING && now_ns - source->heard_ns > SILENT_NS)
            source->is_awaited = false;
        is_done &= !source->is_awaited;
    }
    return is_done;
}

/* ---- the phases ---- */

/* BK3: a source that has not answered by now gives no rows. */
static void collect_begin(struct cut_table *cuts)
{
    LEAT_ASSERT(cuts->phase == CUT_MEETING);
    cuts->phase = CUT_COLLECTING;
    for (uint32_t i = 0; i < cuts->source_count; i++) {
        struct cut_source *source = &cuts->sources[i];
        source->is_awaited = source->serial != 0;
        source->asked_ns = 0;
        source->heard_ns = cuts->logs->env->now_ns;
    }
}

static int attempt_step(struct node_wait *wait)
{
    struct cut_table *cuts = wait->owner;
    struct cut_job *job = wait->command->cut;
    if (cuts->phase == CUT_PAUSING &&
        (sources_ask(cuts) || wait->env->now_ns - cuts->began_ns >= job->request.pause_ns / 2)) {
        cuts->phase = CUT_MEETING;
        cut_job_paused(job);
    }
    if (cuts->phase == CUT_MEETING && job->pausing_count == 0)
        collect_begin(cuts);
    return cuts->phase == CUT_COLLECTING && sources_ask(cuts) ? LEAT_OK : NODE_COMMAND_LATER;
}

static void attempt_end(struct node_wait *wait, int result)
{
    const struct cut_table *cuts = wait->owner;
    LEAT_ASSERT(result != LEAT_OK || cuts->phase == CUT_COLLECTING);
    if (cuts->phase == CUT_PAUSING)
        cut_job_paused(wait->command->cut);
    cut_job_leave(wait->command, result);
    wait->command = NULL;
}

static const struct wait_row attempt_row = {
    .kind = WAIT_CUT,
    .places = 1,
    .retry_ns = 1000000,
    .ask = attempt_step,
    .end = attempt_end,
};

/* Nothing wakes a worker when the others are ready, so it polls while commits wait. */
__attribute__((noinline)) unsigned cuts_tick(struct cut_table *cuts)
{
    struct node_env *env = cuts->logs->env;
    unsigned work = waits_tick(env, WAIT_CUT);
    const struct node_command *command = cuts->wait.command;
    cuts->is_busy = cut_notes_tick(cuts) || command;
    return work || (command && cuts->phase == CUT_MEETING &&
                    env->now_ns - cuts->began_ns < command->cut->request.pause_ns);
}

/* ---- commands and messages ---- */

static int attempt_begin(struct cut_table *cuts, struct node_command *command)
{
    const struct peer_table *peers = cuts->logs->peers;
    if (cuts->wait.command || peers->env->is_expelled)
        return cuts->wait.command ? LEAT_EAGAIN : LEAT_EREMOVED;
    cuts->source_count = 0;
    for (unsigned i = 0; i < peers->count; i++) {
        const struct node_peer *peer = &peers->all[i];
        for (unsigned worker = 0; worker < peer->worker_count; worker++) {
            if (link_can_answer(peers, peer, worker))
                cuts->sources[cuts->source_count++] = (struct cut_source){
                    peer->node_id, (uint8_t)i, (uint8_t)worker, .is_awaited = true};
        }
    }
    cuts->sources[cuts->source_count++] =
        (struct cut_source){peers->env->config->node_id, .is_awaited = true};
    cuts->phase = CUT_PAUSING;
    cuts->began_ns = peers->env->now_ns;
    cuts->is_busy = true;
    return wait_begin(&cuts->wait, &attempt_row, cuts->logs->env, cuts, command);
}

/* The next renewal makes up for a lost message. */
static int hold_spread(struct log_table *logs, const struct leat_cut_request *request)
{
    const struct leat_wire_cut body = {.backup_id = request->backup_id, .step = LEAT_CUT_HOLD};
    holds_set(logs, request->backup_id, &request->hold);
    for (unsigned i = 0; i < logs->peers->count; i++) {
        const struct node_peer *peer = &logs->peers->all[i];
        for (unsigned worker = 0; worker < peer->worker_count; worker++) {
            if (link_can_answer(logs->peers, peer, worker))
                cut_send(logs->peers, i, worker, &body, &request->hold, sizeof(request->hold));
        }
    }
    return LEAT_OK;
}

int cuts_begin(struct cut_table *cuts, struct node_command *command)
{
    struct cut_job *job = command->cut;
    int rc = job->request.attempt == 0 ? hold_spread(cuts->logs, &job->request)
                                       : attempt_begin(cuts, command);
    if (rc != NODE_COMMAND_LATER) {
        cut_job_paused(job);
        cut_job_leave(command, rc);
    }
    return NODE_COMMAND_LATER;
}

static void peer_answer(struct cut_table *cuts, unsigned peer, const struct leat_wire_view *view)
{
    const struct leat_wire_header *header = view->header;
    struct cut_reply reply;
    size_t room_bytes =
        path_datagram_bytes(cuts->logs->peers, peer) - sizeof(*header) - sizeof(reply.body);
    reply.row_room = (uint32_t)min_u64(room_bytes / sizeof(reply.rows[0]), CUT_PAGE_ROWS);
    cut_answer(cuts, view->body, header->worker, header->worker_count, &reply);
    cut_send(cuts->logs->peers, peer, header->worker, &reply.body, reply.rows,
             reply.row_count * sizeof(reply.rows[0]));
}

__attribute__((noinline)) void cuts_take(struct cut_table *cuts, unsigned peer,
                                         const struct leat_wire_view *view)
{
    const struct leat_wire_cut *body = view->body;
    const void *payload = view->payload;
    if (body->step == LEAT_CUT_HOLD) {
        holds_set(cuts->logs, body->backup_id, payload);
        return;
    }
    if (body->step == LEAT_CUT_PAUSE || body->step == LEAT_CUT_COLLECT) {
        peer_answer(cuts, peer, view);
        return;
    }
    for (uint32_t i = 0; cuts->wait.command && i < cuts->source_count; i++) {
        struct cut_source *source = &cuts->sources[i];
        if (source->node_id == view->header->from_node && source->worker == view->header->worker)
            source_hear(cuts, source, body, payload,
                        view->payload_bytes / (uint32_t)sizeof(struct leat_cut_row));
    }
}
