/* SPDX-License-Identifier: Apache-2.0
 *
 * The figures of the logs that other nodes lead, for a status that asks for them (leat top). Each
 * worker asks its links for the logs that it would host, and a reply of one datagram prompts the
 * next question. So nothing is sent unless somebody looks, and a pass does a bounded amount of it.
 * A leader keeps no state for it and wakes no log. No decision depends on a figure.
 *
 * The status goes without the logs of a node that is down, silent or older than this message.
 * Worker's thread. Tests: tests/node/test_leaders.c, tests/system/tools/test_top.py.
 */
#include "base/assert.h"
#include "base/compare.h"
#include "status.h"
#include "worker.h"

#define LEADERS_SILENCE_NS 300000000u /* after which the status goes on without that node */

static void figures_send(struct peer_table *peers, unsigned index, unsigned other,
                         const struct leat_wire_figures *body,
                         const struct leat_wire_figure *figures, uint32_t count)
{
    struct leat_wire_header header;
    peers_header(peers, index, LEAT_WIRE_FIGURES, &header);
    header.version = LEAT_WIRE_VERSION_FITNESS;
    peers_send_link(peers, index, other, &header, body, sizeof(*body), figures,
                    count * (uint32_t)sizeof(*figures));
}

/* ---- at the leader ---- */

static uint64_t figure_lag_bytes(const struct leat_core *core)
{
    uint64_t lowest_pos = core->commit_d;
    for (uint64_t left = core->members & core->followers; left != 0;) {
        const struct leat_core_peer *peer = &core->peers[leat_member_take(&left)];
        if (peer->misnamed || !peer->matched)
            return LEAT_FIGURE_NO_LAG;
        lowest_pos = least(lowest_pos, peer->durable_pos);
    }
    return core->commit_d - lowest_pos;
}

/* A leader knows the committed end only once its own TERM frame is committed (G2). */
static bool figure_fill(const struct node_log *log, struct leat_wire_figure *ret_figure)
{
    const struct leat_core *core = &log->core;
    if (core->role != LEAT_LEADER || core->term_end == 0 || log->applied.position < core->term_end)
        return false;
    *ret_figure = (struct leat_wire_figure){.log_id = log->id,
                                            .term = core->term,
                                            .next_offset = log->applied.next_offset,
                                            .commit_r = core->commit_r,
                                            .commits_timed = log->counters.commits_timed,
                                            .commits_timed_ns = log->counters.commits_timed_ns,
                                            .lag_bytes = figure_lag_bytes(core)};
    return true;
}

static void figures_answer(struct node_worker *worker, unsigned index,
                           const struct leat_wire_view *view)
{
    const struct log_table *logs = &worker->logs;
    struct leat_wire_figures body = *(const struct leat_wire_figures *)view->body;
    struct leat_wire_figure figures[STATUS_LOGS_PER_PASS];
    uint32_t fitting = (path_datagram_bytes(&worker->peers, index) -
                        (uint32_t)(sizeof(struct leat_wire_header) + sizeof(body))) /
                       (uint32_t)sizeof(figures[0]);
    uint32_t at = body.first, count = 0;
    for (uint32_t left = (uint32_t)least(fitting, STATUS_LOGS_PER_PASS);
         at < logs->count && left > 0; at++) {
        if (logs->reigns[at].term == 0 || !logs->all[at] ||
            peers_worker_of(&worker->peers.all[index], logs->reigns[at].log_id) !=
                view->header->worker)
            continue;
        count += figure_fill(logs->all[at], &figures[count]);
        left--;
    }
    body.next = at < logs->count ? at : LEAT_FIGURES_END;
    figures_send(&worker->peers, index, view->header->worker, &body, figures, count);
}

/* ---- at the node that was asked for its status ---- */

static bool link_can_answer(const struct peer_table *peers, unsigned index, unsigned other)
{
    const struct node_peer *peer = &peers->all[index];
    return peer->node_id != 0 && !peer->is_client && peers_is_live(peers, peer) &&
           link_is_needed(peers, peer, other) && peer->links[other].known;
}

static void question_send(const struct node_wait *wait, struct status_question *question)
{
    struct node_worker *worker = wait->owner;
    const struct leat_wire_figures body = {.request = wait->request, .first = question->first};
    question->asked_ns = worker->env.now_ns;
    figures_send(&worker->peers, question->peer, question->worker, &body, NULL, 0);
}

static void question_end(struct status_asking *asking, struct status_question *question)
{
    LEAT_ASSERT(asking->count > 0);
    *question = asking->questions[--asking->count];
}

/* A deposed leader may not know it yet, so the highest term wins. */
static void figures_keep(const struct node_worker *worker, struct node_status *status,
                         const struct leat_wire_view *view)
{
    const struct leat_wire_figure *figures = (const void *)view->payload;
    for (uint32_t i = 0; i < view->payload_bytes / sizeof(*figures); i++) {
        const struct leat_catalogue_row *row =
            catalogue_find(&status->catalogue, figures[i].log_id);
        struct node_status_led *led = row ? &status->led[row - status->catalogue.rows] : NULL;
        if (led && figures[i].term >= led->figure.term)
            *led = (struct node_status_led){.figure = figures[i],
                                            .node_id = view->header->from_node,
                                            .uptime_ns = worker->env.now_ns - worker->started_ns};
    }
}

static void figures_take_reply(struct node_worker *worker, unsigned index,
                               const struct leat_wire_view *view)
{
    const struct leat_wire_figures *reply = view->body;
    const struct node_wait *wait = worker->env.waits[WAIT_FIGURES].first;
    while (wait && wait->request != reply->request)
        wait = wait->next;
    struct status_asking *asking = wait ? &wait->command->status->asking : NULL;
    for (uint32_t i = 0; asking && i < asking->count; i++) {
        struct status_question *question = &asking->questions[i];
        if (question->peer != index || question->worker != view->header->worker ||
            question->first != reply->first)
            continue;
        figures_keep(worker, wait->command->status, view);
        question->first = reply->next;
        question->heard_ns = worker->env.now_ns;
        if (reply->next == LEAT_FIGURES_END)
            question_end(asking, question);
        else
            question_send(wait, question);
        return;
    }
}

void status_leaders_take(struct node_worker *worker, unsigned index,
                         const struct leat_wire_view *view)
{
    const struct leat_wire_figures *body = view->body;
    (body->next == 0 ? figures_answer : figures_take_reply)(worker, index, view);
}

static int questions_repeat(struct node_wait *wait)
{
    const struct node_worker *worker = wait->owner;
    struct status_asking *asking = &wait->command->status->asking;
    uint64_t now_ns = worker->env.now_ns;
    for (uint32_t i = asking->count; i-- > 0;) {
        struct status_question *question = &asking->questions[i];
        if (now_ns - question->asked_ns < wait->row->retry_ns)
            continue;
        if (now_ns - question->heard_ns < LEADERS_SILENCE_NS &&
            link_can_answer(&worker->peers, question->peer, question->worker)) {
            question_send(wait, question);
        } else {
            asking->silent |= leat_member_bit(question->peer);
            question_end(asking, question);
        }
    }
    return asking->count > 0 ? NODE_COMMAND_LATER : LEAT_OK;
}

/* The status goes on with the figures that it has, whatever the result. */
static const struct wait_row figures_row = {
    .kind = WAIT_FIGURES,
    .places = NODE_CLIENTS_MAX,
    .retry_ns = 30000000,
    .deadline_ns = 1500000000,
    .ask = questions_repeat,
};

int status_leaders_begin(struct node_worker *worker, struct node_command *command)
{
    struct status_asking *asking = &command->status->asking;
    const struct peer_table *peers = &worker->peers;
    struct node_wait *wait = &command->wait;
    if (wait_begin(wait, &figures_row, &worker->env, worker, command) == LEAT_EAGAIN)
        return LEAT_OK;
    wait->deadline_ns = asking->deadline_ns =
        asking->deadline_ns != 0 ? asking->deadline_ns : wait->deadline_ns;
    asking->count = 0;
    for (unsigned i = 0; i < peers->count; i++) {
        for (unsigned other = 0; other < peers->all[i].worker_count; other++) {
            if ((asking->silent & leat_member_bit(i)) || !link_can_answer(peers, i, other))
                continue;
            struct status_question *question = &asking->questions[asking->count++];
            *question = (struct status_question){
                .peer = (uint8_t)i, .worker = (uint8_t)other, .heard_ns = worker->env.now_ns};
            question_send(wait, question);
        }
    }
    if (asking->count == 0)
        wait_end(wait, LEAT_OK);
    return NODE_COMMAND_LATER;
}
