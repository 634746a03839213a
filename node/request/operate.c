/* SPDX-License-Identifier: Apache-2.0
 *
 * Trims, transfers and closes of sessions: asked of any node, done by the log's leader. A
 * follower's node sends the question until the leader answers. A trim asked twice is one, and done
 * when its frame is committed: until then there is no answer. A transfer counts in the term in
 * which it was asked for: when the term is another, it happened, or somebody else's did.
 *
 *   asked -> done here (it leads)
 *         -> sent, again and again -> answered, or time ran out
 *
 * Worker's thread. Tests: tests/system/clients/test_logs.py.
 */
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/layout/trim.h"
#include "clients.h"
#include "requests.h"

#define OPERATE_RETRY_NS    50000000u
#define OPERATE_TRANSFERS   3u
#define OPERATE_DEADLINE_NS 3000000000u  /* libleat waits for 5 s */
#define TRIM_OWN            (1ull << 63) /* LEAT_TRIM_OWN of leat/leat.h */

/* ---- at the leader ---- */

/* Begins it, some times at most for a request, which is made again until leadership is gone: while
 * one is on its way the log takes no appends. */
static int operate_transfer(struct node_log *log, uint64_t request, uint32_t to_node, char *text,
                            size_t text_bytes)
{
    struct leat_core *core = &log->core;
    if (core->transfer_to != LEAT_CORE_NOBODY)
        return LEAT_EAGAIN;
    if (log->leading.transfer_request != request)
        log->leading.transfer_tries = 0;
    log->leading.transfer_request = request;
    if (log->leading.transfer_tries == OPERATE_TRANSFERS) {
        snprintf(text, text_bytes, "node %u still leads log %u: no follower took over",
                 log->env->config->node_id, log->id);
        return LEAT_ENOTLEADER;
    }
    int to = to_node ? peers_member_of(log->peers, to_node) : log_best_follower(log);
    if (to == core->config.self) {
        snprintf(text, text_bytes, "node %u leads log %u", to_node, log->id);
        return LEAT_OK;
    }
    if (to_node != 0 && (to < 0 || !(core->voters.mask >> to & 1))) {
        snprintf(text, text_bytes, "node %u has no voting replica of log %u: see 'leat log info'",
                 to_node, log->id);
        return LEAT_EINVAL;
    }
    if (core->voters.count == 1) {
        snprintf(text, text_bytes, "log %u has no other replica", log->id);
        return LEAT_EINVAL;
    }
    if (to < 0 || !leat_core_peer_counts(&core->peers[to])) {
        snprintf(text, text_bytes, "the target is not a follower that has caught up");
        return LEAT_EINVAL;
    }
    log->leading.transfer_tries++;
    log_transfer(log, to);
    return LEAT_EAGAIN;
}

static int operate_close_segment(struct node_log *log, uint64_t position)
{
    const struct leat_chain *base = &log->retention.newest_base;
    uint64_t base_pos = leat_segment_base(&log->shape, position);
    if (!log_rules(log))
        return LEAT_EAGAIN;
    if (base_pos != leat_segment_base(&log->shape, log->core.commit_d - 1) ||
        (base->position == base_pos && base->next_offset == log->applied.next_offset))
        return LEAT_OK;
    if (leat_storage_is_full(log->env->storage))
        return LEAT_ENOSPACE;
    log->retention.roll_to_pos = base_pos + log->shape.segment_bytes;
    return LEAT_EAGAIN;
}

static int operate_trim(struct node_log *log, const struct leat_wire_operate *asked,
                        uint64_t *ret_position, char *text, size_t text_bytes)
{
    uint64_t position = asked->position;
    struct leat_trim_payload trim = {.trim_pos = leat_segment_base(&log->shape, position)};
    if (!leat_core_may_append(&log->core))
        return LEAT_EAGAIN;
    if (position / LEAT_TRIM_CLOSES == 1 && position - LEAT_TRIM_CLOSES < log->chain.position)
        return operate_close_segment(log, position - LEAT_TRIM_CLOSES);
    if (position > log->core.commit_d) {
        if (!log_rules(log))
            return LEAT_EAGAIN; /* a new leader does not know yet how far the log is committed */
        snprintf(text, text_bytes, "position %lu is not committed yet: log %u ends at %lu",
                 (unsigned long)position, log->id, (unsigned long)log->core.commit_d);
        return LEAT_EINVAL;
    }
    if (trim.trim_pos > log->tail.trim_pos && trim.trim_pos > log_trim_limit(log))
        return LEAT_EAGAIN;
    *ret_position = trim.trim_pos;
    snprintf(text, text_bytes, "trims to position %lu", (unsigned long)trim.trim_pos);
    if (trim.trim_pos > log->tail.trim_pos) {
        int rc = log_append(log, LEAT_FRAME_TRIM, 0, 0, &trim, sizeof(trim));
        if (rc != LEAT_OK)
            return rc;
        char user[LOG_USER_NAME_BYTES];
        logger_line(log->env->out, LEAT_LOG_INFO, "log %u: trimmed to position %lu, by %s", log->id,
                    (unsigned long)trim.trim_pos, log_user_name(asked->uid, user));
    }
    return trim.trim_pos <= log->committed.trim_pos ? LEAT_OK : LEAT_EAGAIN;
}

/* Done when the committed log has no session of the client, so a repeated request is harmless. */
static int operate_close(struct node_log *log, uint32_t uid, const struct leat_uuid *client,
                         char *text, size_t text_bytes)
{
    char name[LEAT_UUID_TEXT_BYTES], user[LOG_USER_NAME_BYTES];
    if (!log_rules(log))
        return LEAT_EAGAIN;
    leat_uuid_format(client, name);
    uint32_t session = leat_sessions_find(log->tail.sessions, client);
    if (session != 0 && session_close(log, session) == LEAT_OK)
        logger_line(log->env->out, LEAT_LOG_INFO, "log %u: closing session %u of client %s, by %s",
                    log->id, session, name, log_user_name(uid, user));
    if (session != 0 || leat_sessions_find(log->committed.sessions, client) != 0)
        return LEAT_EAGAIN;
    snprintf(text, text_bytes, "closed: client %s has no session in log %u", name, log->id);
    return LEAT_OK;
}

static int operate_here(struct node_log *log, const struct leat_wire_operate *asked,
                        const struct leat_uuid *client, uint64_t *ret_position, char *text,
                        size_t text_bytes)
{
    LEAT_ASSERT(log->core.role == LEAT_LEADER);
    worker_wake(log);
    if (asked->operation == LEAT_OPERATE_SESSION_CLOSE)
        return operate_close(log, asked->uid, client, text, text_bytes);
    return asked->operation == LEAT_OPERATE_TRIM
               ? operate_trim(log, asked, ret_position, text, text_bytes)
               : operate_transfer(log, asked->request, asked->to_node, text, text_bytes);
}

void operate_take(struct node_log *log, unsigned peer, const struct leat_wire_view *view)
{
    const struct leat_wire_operate *asked = view->body;
    struct leat_wire_operated reply = {.request = asked->request};
    char text[LEAT_WIRE_TEXT_BYTES_MAX] = "";
    if (log->core.role != LEAT_LEADER || log->core.term != asked->term)
        return; /* it asks again */
    reply.error =
        operate_here(log, asked, (const void *)view->payload, &reply.position, text, sizeof(text));
    if (reply.error != LEAT_EAGAIN)
        peers_send(log, peer, LEAT_WIRE_OPERATED, &reply, sizeof(reply), text,
                   (uint32_t)strlen(text));
}

/* ---- who asks here ---- */

static void operate_finish(struct request_table *requests, struct node_operation *operation,
                           int error)
{
    struct node_command *command = operation->command;
    operation->command = NULL;
    requests->operation_count--;
    command->error = error;
    atomic_store_explicit(&command->done, true, memory_order_release);
}

/* A user may close its own sessions; others' take the right to administer the log. */
static int operate_may_close(struct node_log *log, struct node_command *command)
{
    if (node_client_uid(&command->client) == command->uid)
        return LEAT_OK;
    int rc = log_judge_access(log, command->user, LEAT_ACCESS_ADMIN);
    if (rc == LEAT_EACCESS)
        snprintf(command->text, command->text_bytes,
                 "user %u may close only its own sessions in log %u; ask the log's owner (user %u) "
                 "or an operator",
                 command->uid, log->id, log->access.rights.parts[0].owner_uid);
    return rc;
}

/* SV12 */
static int operate_may_trim(struct node_log *log, struct node_command *command)
{
    if (log->service_flag == 0)
        return LEAT_OK;
    snprintf(command->text, command->text_bytes,
             "log %u belongs to a service, which trims it: see leat service configure", log->id);
    if (!(command->position & TRIM_OWN))
        return LEAT_EINVAL;
    return log_judge_access(log, command->user, LEAT_ACCESS_ADMIN);
}

int operate_begin(struct request_table *requests, struct node_log *log,
                  struct node_command *command)
{
    bool transfers = command->kind == NODE_COMMAND_TRANSFER;
    bool closes = command->kind == NODE_COMMAND_SESSION_CLOSE;
    int rc = closes ? operate_may_close(log, command) : LEAT_OK;
    if (command->kind == NODE_COMMAND_TRIM)
        rc = operate_may_trim(log, command);
    if (rc != LEAT_OK)
        return rc;
    if (requests->operation_request == 0) /* answers to a former life are none to this one */
        requests->operation_request = worker_first_request(requests->env);
    if (transfers && command->node_id != 0 && peers_member_of(log->peers, command->node_id) < 0) {
        snprintf(command->text, command->text_bytes, "there is no node %u", command->node_id);
        return LEAT_EINVAL;
    }
    for (unsigned i = 0; i < NODE_OPERATIONS_MAX; i++) {
        struct node_operation *operation = &requests->operations[i];
        if (operation->command)
            continue;
        *operation = (struct node_operation){
            .command = command,
            .log_id = log->id,
            .began_ns = requests->env->now_ns,
            .asked = {.request = ++requests->operation_request,
                      .operation = closes      ? LEAT_OPERATE_SESSION_CLOSE
                                   : transfers ? LEAT_OPERATE_TRANSFER
                                               : LEAT_OPERATE_TRIM,
                      .position = closes ? 0 : command->position & ~TRIM_OWN,
                      .to_node = transfers ? command->node_id : 0,
                      .uid = command->uid},
            .client = command->client,
        };
        requests->operation_count++;
        return NODE_COMMAND_LATER;
    }
    snprintf(command->text, command->text_bytes, "other operations are in progress: try again");
    return LEAT_EAGAIN;
}

static void operate_give_up(struct request_table *requests, struct node_operation *operation,
                            const struct node_log *log)
{
    uint8_t leader = log->core.leader;
    bool commits = operation->asked.operation != LEAT_OPERATE_TRANSFER;
    bool known = leader != LEAT_CORE_NOBODY && (commits || leader != log->core.config.self);
    if (log->core.role == LEAT_LEADER && !commits)
        snprintf(operation->command->text, operation->command->text_bytes,
                 "this node still leads log %u; the transfer is in progress", log->id);
    else if (known && operation->asked.operation == LEAT_OPERATE_TRIM &&
             log->committed.parts->count > 0 &&
             leat_parts_position(log->committed.parts, log->committed.parts->oldest) <
                 leat_segment_base(&log->shape, operation->asked.position))
        snprintf(operation->command->text, operation->command->text_bytes,
                 "log %u holds an unfinished transaction below that position: see 'leat txn ls'",
                 log->id);
    else if (known && commits)
        snprintf(operation->command->text, operation->command->text_bytes,
                 "node %u leads log %u and has not committed the operation, which may still take "
                 "effect; is a majority of the nodes up, with free disk space?",
                 peers_node_id(log->peers, leader), log->id);
    else if (known)
        snprintf(operation->command->text, operation->command->text_bytes,
                 "node %u leads log %u and did not answer: the operation may have taken effect",
                 peers_node_id(log->peers, leader), log->id);
    else
        snprintf(operation->command->text, operation->command->text_bytes,
                 "log %u has no leader now: is a majority of the nodes up?", log->id);
    known = known || (log->core.role == LEAT_LEADER && !commits);
    operate_finish(requests, operation, known ? LEAT_EDEADLINE : LEAT_ENOTLEADER);
}

/* Leadership moved since it was asked for: to where it should, or anywhere when that is as good. */
static bool operate_has_moved(struct node_operation *operation, const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    uint8_t leader = core->role == LEAT_LEADER ? core->config.self : core->leader;
    if (operation->asked.operation != LEAT_OPERATE_TRANSFER || operation->asked_ns == 0 ||
        core->term == operation->first_term || leader == LEAT_CORE_NOBODY)
        return false;
    uint32_t node_id = peers_node_id(log->peers, leader);
    if (operation->asked.to_node != 0 ? operation->asked.to_node != node_id
                                      : leader == operation->first_leader)
        return false;
    snprintf(operation->command->text, operation->command->text_bytes, "node %u leads log %u",
             node_id, log->id);
    return true;
}

static void operate_step(struct request_table *requests, struct node_operation *operation)
{
    struct node_command *command = operation->command;
    struct node_log *log = worker_log(requests->logs, operation->log_id);
    if (!log) {
        operate_finish(requests, operation, LEAT_ENOLOG);
        return;
    }
    if (operate_has_moved(operation, log)) {
        operate_finish(requests, operation, LEAT_OK);
        return;
    }
    if (requests->env->closing) {
        snprintf(command->text, command->text_bytes,
                 "this node is stopping: the operation may have taken effect");
        operate_finish(requests, operation, LEAT_EDEADLINE);
        return;
    }
    if (requests->env->now_ns - operation->began_ns > OPERATE_DEADLINE_NS) {
        operate_give_up(requests, operation, log);
        return;
    }
    operation->asked.term = log->core.term;
    if (operation->asked_ns == 0) {
        operation->first_term = log->core.term;
        operation->first_leader =
            log->core.role == LEAT_LEADER ? log->core.config.self : log->core.leader;
    }
    if (log->core.role == LEAT_LEADER) {
        operation->asked_ns = requests->env->now_ns;
        int rc = operate_here(log, &operation->asked, &operation->client, &command->ret_position,
                              command->text, command->text_bytes);
        if (rc != LEAT_EAGAIN)
            operate_finish(requests, operation, rc);
        return;
    }
    if (log->core.role != LEAT_FOLLOWER || log->core.leader == LEAT_CORE_NOBODY ||
        (operation->asked_ns != 0 &&
         requests->env->now_ns - operation->asked_ns < OPERATE_RETRY_NS))
        return;
    operation->asked_ns = requests->env->now_ns;
    bool closes = operation->asked.operation == LEAT_OPERATE_SESSION_CLOSE;
    peers_send(log, requests->logs->peers->of_member[log->core.leader], LEAT_WIRE_OPERATE,
               &operation->asked, sizeof(operation->asked), &operation->client,
               closes ? sizeof(operation->client) : 0);
}

void operate_tick(struct request_table *requests)
{
    for (unsigned i = 0; i < NODE_OPERATIONS_MAX && requests->operation_count > 0; i++) {
        if (requests->operations[i].command)
            operate_step(requests, &requests->operations[i]);
    }
}

void operate_take_reply(struct request_table *requests, struct node_log *log,
                        const struct leat_wire_view *view)
{
    const struct leat_wire_operated *reply = view->body;
    for (unsigned i = 0; i < NODE_OPERATIONS_MAX && requests->operation_count > 0; i++) {
        struct node_operation *operation = &requests->operations[i];
        if (!operation->command || operation->log_id != log->id ||
            operation->asked.request != reply->request)
            continue;
        snprintf(operation->command->text, operation->command->text_bytes, "%.*s",
                 (int)view->payload_bytes, (const char *)view->payload);
        operation->command->ret_position = reply->position;
        operate_finish(requests, operation, reply->error);
    }
}
