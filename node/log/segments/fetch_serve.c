/* SPDX-License-Identifier: Apache-2.0
 *
 * See fetch.h. A request that finds no free place is dropped, and comes again.
 */
#include "base/assert.h"
#include "logs.h"
#include "storage/blocks.h"

#define SERVE_BURST 64u        /* datagrams of one window in a pass */
#define SERVE_NS    200000000u /* for a datagram to leave through a full port */

static void serve_refuse(struct node_log *log, unsigned peer, uint64_t position, int error)
{
    const struct leat_wire_repair_data body = {.begin_pos = position, .error = error};
    if (peer == FETCH_SELF)
        fetch_take_piece(log, log->env->self, &body, NULL, 0);
    else
        peers_send(log, peer, LEAT_WIRE_REPAIR_DATA, &body, sizeof(body), NULL, 0);
}

static uint32_t asker_id(const struct log_table *logs, unsigned peer)
{
    return peer == FETCH_SELF ? logs->env->config->node_id : logs->peers->all[peer].node_id;
}

static void serve_end(struct log_table *logs, struct fetch_serve *serve)
{
    LEAT_ASSERT(!serve->is_reading && logs->fetch.count > 0);
    if (serve->buffer)
        worker_catchup_give(logs, serve->buffer);
    *serve = (struct fetch_serve){0};
    logs->fetch.count--;
}

/* TC2: a tail cache serves nothing. TC3: what lies only in the object store is not trimmed. */
static int serve_judge(struct node_log *log, const struct leat_wire_repair *asked)
{
    if (log_is_cache(log) || log->installing || log->core.diverged ||
        asked->end_pos - asked->begin_pos >
            min_u64(FETCH_WINDOW_BYTES, leat_segment_room(&log->shape, asked->begin_pos)))
        return LEAT_ENOTFOUND;
    log_publish_first(log);
    /* A replica keeps trimmed files that a backup holds, and still serves them (BK1). */
    if (asked->begin_pos < min_u64(log_first_pos(log), log->core.base_pos))
        return LEAT_ETRIMMED;
    return asked->begin_pos < log->core.base_pos ||
                   asked->end_pos > min_u64(log->applied.position, log->core.durable_pos)
               ? LEAT_ENOTFOUND
               : LEAT_OK;
}

/* NULL: none is free, or that segment is on its way to that node already. */
static struct fetch_serve *serve_place(const struct node_log *log, uint32_t node_id,
                                       uint64_t position)
{
    struct fetch_serve *place = NULL;
    for (unsigned i = 0; i < FETCH_SERVES_MAX; i++) {
        struct fetch_serve *serve = &log->table->fetch.serves[i];
        if (serve->node_id == node_id && serve->log_id == log->id && position >= serve->block_pos &&
            position < serve->end_pos)
            return NULL;
        place = serve->node_id == 0 ? serve : place;
    }
    return place;
}

/* NULL: the request is dropped. */
static struct fetch_serve *serve_begin(struct node_log *log, unsigned peer,
                                       const struct leat_wire_repair *asked)
{
    uint32_t node_id = asker_id(log->table, peer);
    struct fetch_serve *serve = serve_place(log, node_id, asked->begin_pos);
    if (!serve)
        return NULL;
    LEAT_ASSERT(!serve->buffer && log->table->fetch.count < FETCH_SERVES_MAX);
    *serve = (struct fetch_serve){.log_id = log->id,
                                  .node_id = node_id,
                                  .peer = peer,
                                  .block_pos = block_of(asked->begin_pos),
                                  .position = asked->begin_pos,
                                  .end_pos = asked->end_pos,
                                  .asked_ns = log->env->now_ns};
    log->table->fetch.count++;
    return serve;
}

static int serve_read(struct node_log *log, struct fetch_serve *serve)
{
    LEAT_ASSERT(!serve->buffer && !serve->is_reading);
    serve->buffer = worker_catchup_take(log->table);
    if (!serve->buffer)
        return LEAT_EAGAIN;
    int rc = leat_storage_read(log->env->storage, log->index, serve->block_pos,
                               (uint32_t)(block_end(serve->end_pos) - serve->block_pos),
                               serve->buffer, serve);
    serve->is_reading = rc == LEAT_OK;
    return rc;
}

static int serve_read_verified(struct node_log *log, struct fetch_serve *serve)
{
    int rc = leat_storage_prove(log->env->storage, log->index, serve->position);
    if (rc != LEAT_OK)
        return rc == LEAT_ECORRUPT ? LEAT_EDAMAGED : rc;
    rc = serve_read(log, serve);
    return rc == LEAT_ETRIMMED ? LEAT_ENOTFOUND : rc;
}

int fetch_serve(struct node_log *log, unsigned peer, const struct leat_wire_repair *asked)
{
    int rc = serve_judge(log, asked);
    struct fetch_serve *serve = rc == LEAT_OK ? serve_begin(log, peer, asked) : NULL;
    if (serve && serve->position < node_arena_low(&log->arena) &&
        (rc = serve_read_verified(log, serve)) != LEAT_OK)
        serve_end(log->table, serve);
    return rc == LEAT_EAGAIN ? LEAT_OK : rc;
}

void fetch_take(struct node_log *log, unsigned peer, const struct leat_wire_view *view)
{
    const struct leat_wire_repair *asked = view->body;
    int rc = fetch_serve(log, peer, asked);
    if (rc != LEAT_OK)
        serve_refuse(log, peer, asked->begin_pos, rc);
}

int fetch_serve_unverified(struct node_log *log, unsigned peer, const struct leat_wire_view *view)
{
    struct fetch_serve *serve = serve_begin(log, peer, view->body);
    int rc = serve ? serve_read(log, serve) : LEAT_OK;
    if (rc != LEAT_OK)
        serve_end(log->table, serve);
    return rc == LEAT_EAGAIN ? LEAT_OK : rc;
}

/* NULL: the log or the node that asked is gone. */
static struct node_log *serve_log(const struct log_table *logs, const struct fetch_serve *serve)
{
    return asker_id(logs, serve->peer) == serve->node_id ? worker_log(logs, serve->log_id) : NULL;
}

bool fetch_read_done(struct log_table *logs, const struct leat_storage_event *event)
{
    for (unsigned i = 0; i < FETCH_SERVES_MAX; i++) {
        struct fetch_serve *serve = &logs->fetch.serves[i];
        if (event->cookie != serve)
            continue;
        struct node_log *log = serve_log(logs, serve);
        LEAT_ASSERT(serve->is_reading && serve->buffer);
        serve->is_reading = false;
        serve->asked_ns = logs->env->now_ns;
        bool is_held =
            log && serve->position >= log->core.base_pos; /* else its file may be reused */
        if (is_held && event->result >= (int64_t)(serve->end_pos - serve->block_pos))
            return true;
        if (log)
            serve_refuse(log, serve->peer, serve->position,
                         is_held ? LEAT_EDAMAGED : LEAT_ENOTFOUND);
        serve_end(logs, serve);
        return true;
    }
    return false;
}

static const uint8_t *serve_bytes(const struct node_log *log, const struct fetch_serve *serve)
{
    return serve->buffer ? serve->buffer + (serve->position - serve->block_pos)
                         : log_at(log, serve->position);
}

static unsigned serve_own_node(struct node_log *log, struct fetch_serve *serve)
{
    const struct leat_wire_repair_data body = {.begin_pos = serve->position};
    const uint8_t *bytes = serve_bytes(log, serve);
    serve->position = serve->end_pos;
    fetch_take_piece(log, log->env->self, &body, bytes,
                     (uint32_t)(serve->end_pos - body.begin_pos));
    return 1;
}

static unsigned serve_send(struct node_log *log, struct fetch_serve *serve)
{
    if (serve->peer == FETCH_SELF)
        return serve_own_node(log, serve);
    uint32_t room =
        (path_datagram_bytes(log->peers, serve->peer) -
         (uint32_t)(sizeof(struct leat_wire_header) + sizeof(struct leat_wire_repair_data) +
                    sizeof(struct leat_link_trailer))) &
        ~(LEAT_FRAME_ALIGN - 1);
    unsigned sent = 0;
    for (; sent < SERVE_BURST && serve->position < serve->end_pos &&
           !transport_is_full(log->peers, serve->peer, peers_link(log->peers, serve->peer, log->id),
                              LEAT_LINK_BULK);
         sent++) {
        const struct leat_wire_repair_data body = {.begin_pos = serve->position};
        uint32_t bytes = (uint32_t)min_u64(room, serve->end_pos - serve->position);
        peers_send(log, serve->peer, LEAT_WIRE_REPAIR_DATA, &body, sizeof(body),
                   serve_bytes(log, serve), bytes);
        serve->position += bytes;
        serve->asked_ns = log->env->now_ns;
    }
    return sent;
}

__attribute__((noinline)) unsigned fetch_serve_tick(struct log_table *logs)
{
    unsigned work = 0;
    for (unsigned i = 0; i < FETCH_SERVES_MAX; i++) {
        struct fetch_serve *serve = &logs->fetch.serves[i];
        if (serve->node_id == 0 || serve->is_reading)
            continue;
        struct node_log *log = serve_log(logs, serve);
        bool goes_on = log && logs->env->now_ns - serve->asked_ns < SERVE_NS &&
                       (serve->buffer || serve->position >= node_arena_low(&log->arena));
        if (goes_on)
            work += serve_send(log, serve);
        if (!goes_on || serve->position == serve->end_pos)
            serve_end(logs, serve);
    }
    return work;
}
