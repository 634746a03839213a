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

#define OPERATE_TRANSFERS 3u
#define TRIM_OWN          (1ull << 63) /* LEAT_TRIM_OWN of leat/leat.h */

/* ---- at the leader ---- */

/* Begins it, some times at most for a request, which is made again until leadership is gone: while
 * one is on its way the log takes no appends. */
static int operate_transfer(struct node_log *log, uint64_t request, uint32_t to_node,
                            struct node_command *command)
{
    struct leat_core *core = &log->core;
    if (core->transfer_to != LEAT_CORE_NOBODY)
        return LEAT_EAGAIN;
    if (log->leading.transfer_request != request)
        log->leading.transfer_tries = 0;
    log->leading.transfer_request = request;
    if (log->leading.transfer_tries == OPERATE_TRANSFERS)
        return command_explain(command, LEAT_ENOTLEADER,
                               "node %u still leads log %u: no follower took over",
                               log->env->config->node_id, log->id);
    int to = to_node ? peers_member_of(log->peers, to_node) : log_best_follower(log);
    if (to == core->config.self)
        return command_explain(command, LEAT_OK, "node %u leads log %u", to_node, log->id);
    if (to_node != 0 && (to < 0 || !(core->voters.mask >> to & 1)))
        return command_explain(command, LEAT_EINVAL,
                               "node %u has no voting replica of log %u: see 'leat log info'",
                               to_node, log->id);
    if (core->voters.count == 1)
        return command_explain(command, LEAT_EINVAL, "log %u has no other replica", log->id);
    if (to < 0 || !leat_core_peer_counts(&core->peers[to]))
        return command_explain(command, LEAT_EINVAL,
                               "the target is not a follower that has caught up");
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

/* TR1. The node that was asked has checked the feature level, which this one may learn later. */
static int operate_start(struct node_log *log, uint32_t uid, uint64_t offset,
                         struct node_command *command)
{
    char user[LOG_USER_NAME_BYTES];
    const struct leat_trim_payload trim = {.trim_pos = log->tail.trim_pos};
    if (!log_rules(log) || !log_has_level(log, LEAT_FEATURE_LEVEL_START_OFFSET))
        return LEAT_EAGAIN;
    if (log->id == 0 || log->service_flag != 0)
        return command_explain(command, LEAT_EINVAL, "log %u is trimmed only by whole segments",
                               log->id);
    if (offset > log->applied.next_offset)
        return offset <= log->chain.next_offset
                   ? LEAT_EAGAIN
                   : command_explain(command, LEAT_EINVAL,
                                     "offset %lu is beyond the end of log %u, which is %lu",
                                     (unsigned long)offset, log->id,
                                     (unsigned long)log->applied.next_offset);
    if (offset > log->tail.start_offset) {
        int rc = log_append(log, LEAT_FRAME_TRIM, 0, offset, &trim, sizeof(trim));
        if (rc != LEAT_OK)
            return rc;
        logger_line(log->env->out, LEAT_LOG_INFO, "log %u: trimmed to offset %lu, by %s", log->id,
                    (unsigned long)offset, log_user_name(uid, user));
    }
    return command_explain(command, offset <= log->committed.start_offset ? LEAT_OK : LEAT_EAGAIN,
                           "trims to offset %lu", (unsigned long)offset);
}

static int operate_trim(struct node_log *log, const struct leat_wire_operate *asked,
                        struct node_command *command)
{
    uint64_t position = asked->position;
    struct leat_trim_payload trim = {.trim_pos = leat_segment_base(&log->shape, position)};
    if (!leat_core_may_append(&log->core))
        return LEAT_EAGAIN;
    if (position / LEAT_TRIM_STARTS == 1)
        return operate_start(log, asked->uid, position - LEAT_TRIM_STARTS, command);
    if (position / LEAT_TRIM_CLOSES == 1 && position - LEAT_TRIM_CLOSES < log->chain.position)
        return operate_close_segment(log, position - LEAT_TRIM_CLOSES);
    if (position > log->core.commit_d) {
        if (!log_rules(log))
            return LEAT_EAGAIN; /* a new leader does not know yet how far the log is committed */
        return command_explain(command, LEAT_EINVAL,
                               "position %lu is not committed yet: log %u ends at %lu",
                               (unsigned long)position, log->id, (unsigned long)log->core.commit_d);
    }
    if (trim.trim_pos > log->tail.trim_pos && trim.trim_pos > log_trim_limit(log))
        return LEAT_EAGAIN;
    command->ret_position = trim.trim_pos;
    snprintf(command->text, command->text_bytes, "trims to position %lu",
             (unsigned long)trim.trim_pos);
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
                         struct node_command *command)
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
    return command_explain(command, LEAT_OK, "closed: client %s has no session in log %u", name,
                           log->id);
}

/* Of `command`, it uses only the text and ret_position. */
static int operate_here(struct node_log *log, const struct leat_wire_operate *asked,
                        const struct leat_uuid *client, struct node_command *command)
{
    LEAT_ASSERT(log->core.role == LEAT_LEADER);
    worker_wake(log);
    if (asked->operation == LEAT_OPERATE_SESSION_CLOSE)
        return operate_close(log, asked->uid, client, command);
    return asked->operation == LEAT_OPERATE_TRIM
               ? operate_trim(log, asked, command)
               : operate_transfer(log, asked->request, asked->to_node, command);
}

void operate_take(struct node_log *log, unsigned peer, const struct leat_wire_view *view)
{
    const struct leat_wire_operate *asked = view->body;
    char text[LEAT_WIRE_TEXT_BYTES_MAX] = "";
    struct node_command command = {.text = text, .text_bytes = sizeof(text)};
    if (log->core.role != LEAT_LEADER || log->core.term != asked->term)
        return; /* it asks again */
    struct leat_wire_operated reply = {.request = asked->request};
    reply.error = operate_here(log, asked, (const void *)view->payload, &command);
    reply.position = command.ret_position;
    if (reply.error != LEAT_EAGAIN)
        peers_send(log, peer, LEAT_WIRE_OPERATED, &reply, sizeof(reply), text,
                   (uint32_t)strlen(text));
}

/* ---- who asks here ---- */

/* A user may close its own sessions; others' take the right to administer the log. */
static int operate_may_close(struct node_log *log, struct node_command *command)
{
    if (node_client_uid(&command->client) == command->uid)
        return LEAT_OK;
    int rc = log_judge_access(log, command->user, LEAT_ACCESS_ADMIN);
    if (rc != LEAT_EACCESS)
        return rc;
    return command_explain(
        command, rc,
        "user %u may close only its own sessions in log %u; ask the log's owner (user %u) "
        "or an operator",
        command->uid, log->id, log->access.rights.parts[0].owner_uid);
}

/* SV12, and the feature level of TR1. */
static int operate_may_trim(struct node_log *log, struct node_command *command)
{
    if ((command->position & ~TRIM_OWN) / LEAT_TRIM_STARTS == 1 &&
        !log_has_level(log, LEAT_FEATURE_LEVEL_START_OFFSET))
        return command_explain(
            command, LEAT_EINVAL,
            "a trim within a segment needs feature level %u: run 'leat node upgrade' first",
            LEAT_FEATURE_LEVEL_START_OFFSET);
    if (log->service_flag == 0)
        return LEAT_OK;
    snprintf(command->text, command->text_bytes,
             "log %u belongs to a service, which trims it: see leat service configure", log->id);
    if (!(command->position & TRIM_OWN))
        return LEAT_EINVAL;
    return log_judge_access(log, command->user, LEAT_ACCESS_ADMIN);
}

/* Leadership moved since it was asked for: to where it should, or anywhere when that is as good. */
static bool operate_has_moved(struct node_command *command, const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    uint8_t leader = core->role == LEAT_LEADER ? core->config.self : core->leader;
    if (command->kind != NODE_COMMAND_TRANSFER || command->wait.asked_ns == 0 ||
        core->term == command->first_term || leader == LEAT_CORE_NOBODY)
        return false;
    uint32_t node_id = peers_node_id(log->peers, leader);
    if (command->node_id != 0 ? command->node_id != node_id : leader == command->first_leader)
        return false;
    return command_explain(command, true, "node %u leads log %u", node_id, log->id);
}

static int operate_give_up(struct node_wait *wait, int reason)
{
    struct node_command *command = wait->command;
    const struct node_log *log = worker_log(wait->owner, command->log_id);
    if (!log || operate_has_moved(command, log))
        return log ? LEAT_OK : LEAT_ENOLOG;
    if (reason != LEAT_EDEADLINE)
        return command_explain(
            command, LEAT_EDEADLINE, "this node %s: the operation may have taken effect",
            reason == LEAT_ECLOSED ? "is stopping" : "was removed from the cluster");
    uint8_t leader = log->core.leader;
    bool commits = command->kind != NODE_COMMAND_TRANSFER;
    const struct leat_parts *parts = log->committed.parts;
    if (log->core.role == LEAT_LEADER && !commits)
        return command_explain(
            command, reason, "this node still leads log %u; the transfer is in progress", log->id);
    if (leader == LEAT_CORE_NOBODY || (!commits && leader == log->core.config.self))
        return command_explain(command, LEAT_ENOTLEADER,
                               "log %u has no leader now: is a majority of the nodes up?", log->id);
    if (command->kind == NODE_COMMAND_TRIM && !(command->position & LEAT_TRIM_STARTS) &&
        parts->count > 0 &&
        leat_parts_position(parts, parts->oldest) <
            leat_segment_base(&log->shape, command->position & ~TRIM_OWN))
        return command_explain(
            command, reason,
            "log %u holds an unfinished transaction below that position: see 'leat txn ls'",
            log->id);
    return command_explain(
        command, reason,
        commits ? "node %u leads log %u and has not committed the operation, which may still take "
                  "effect; is a majority of the nodes up, with free disk space?"
                : "node %u leads log %u and did not answer: the operation may have taken effect",
        peers_node_id(log->peers, leader), log->id);
}

static int operate_step(struct node_wait *wait)
{
    struct node_command *command = wait->command;
    struct node_log *log = worker_log(wait->owner, command->log_id);
    if (!log || operate_has_moved(command, log))
        return log ? LEAT_OK : LEAT_ENOLOG;
    bool transfers = command->kind == NODE_COMMAND_TRANSFER;
    bool closes = command->kind == NODE_COMMAND_SESSION_CLOSE;
    const struct leat_wire_operate asked = {.request = wait->request,
                                            .term = log->core.term,
                                            .operation = closes      ? LEAT_OPERATE_SESSION_CLOSE
                                                         : transfers ? LEAT_OPERATE_TRANSFER
                                                                     : LEAT_OPERATE_TRIM,
                                            .position = closes ? 0 : command->position & ~TRIM_OWN,
                                            .to_node = transfers ? command->node_id : 0,
                                            .uid = command->uid};
    if (wait->asked_ns == 0) {
        command->first_term = log->core.term;
        command->first_leader =
            log->core.role == LEAT_LEADER ? log->core.config.self : log->core.leader;
    }
    if (log->core.role == LEAT_LEADER) {
        wait->asked_ns = log->env->now_ns;
        int rc = operate_here(log, &asked, &command->client, command);
        return rc == LEAT_EAGAIN ? NODE_COMMAND_LATER : rc;
    }
    if (log->core.role == LEAT_FOLLOWER && log->core.leader != LEAT_CORE_NOBODY &&
        wait_is_due(wait))
        peers_send(log, log->peers->of_member[log->core.leader], LEAT_WIRE_OPERATE, &asked,
                   sizeof(asked), &command->client, closes ? sizeof(command->client) : 0);
    return NODE_COMMAND_LATER;
}

static const struct wait_row operate_row = {
    .kind = WAIT_OPERATION,
    .places = NODE_OPERATIONS_MAX,
    .retry_ns = 50000000,
    .deadline_ns = 3000000000, /* libleat waits for 5 s */
    .ask = operate_step,
    .give_up = operate_give_up,
};

int operate_begin(struct request_table *requests, struct node_log *log,
                  struct node_command *command)
{
    int rc = command->kind == NODE_COMMAND_SESSION_CLOSE ? operate_may_close(log, command)
             : command->kind == NODE_COMMAND_TRIM        ? operate_may_trim(log, command)
                                                         : LEAT_OK;
    if (rc != LEAT_OK)
        return rc;
    if (command->kind == NODE_COMMAND_TRANSFER && command->node_id != 0 &&
        peers_member_of(log->peers, command->node_id) < 0)
        return command_explain(command, LEAT_EINVAL, "there is no node %u", command->node_id);
    if (wait_begin(&command->wait, &operate_row, requests->env, requests->logs, command) ==
        LEAT_EAGAIN)
        return command_explain(command, LEAT_EAGAIN, "other operations are in progress: try again");
    return NODE_COMMAND_LATER;
}

void operate_take_reply(struct request_table *requests, struct node_log *log,
                        const struct leat_wire_view *view)
{
    const struct leat_wire_operated *reply = view->body;
    WAITS_EACH (wait, requests->env, WAIT_OPERATION) {
        if (wait->command->log_id != log->id || wait->request != reply->request)
            continue;
        wait->command->ret_position = reply->position;
        wait_end(wait, command_explain(wait->command, reply->error, "%.*s",
                                       (int)view->payload_bytes, (const char *)view->payload));
    }
}
