/* SPDX-License-Identifier: Apache-2.0
 *
 * Changes of the catalogue, on worker 0: asked by an administrator here or on another node, judged
 * and written by the leader of log 0, done when the frame is applied on the asker's node. A change
 * is named by its asker's request uuid, which rides in the frame: asking again, of a later leader
 * too, neither makes it twice nor loses its answer.
 *
 *   WAITING -> done   the frame was applied here, the leader refused, or time ran out (unknown)
 *
 * Worker's thread. Tests: tests/system/clients/test_logs.py.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/layout/small_arenas.h"
#include "base/assert.h"
#include "open_files.h"
#include "requests.h"

#define ADMIN_TOPIC_NS 5000000u /* between two judgements: each copies the catalogue */
#define ADMIN_BURST    64u
#define ADMIN_PACE_NS  10000000000u

/* On the wire; a plain change is sent without the second part. */
struct admin_payload {
    struct leat_catalogue_payload change;
    struct leat_cluster_request cluster;
};

/* On the wire without the zeros behind the title, but always longer than the other. */
struct admin_topic_payload {
    struct leat_catalogue_payload change;
    struct leat_topic_request topic;
};
_Static_assert(sizeof(struct admin_topic_payload) == LEAT_WIRE_ADMIN_TOPIC_BYTES_MAX &&
                   sizeof(struct admin_payload) < LEAT_WIRE_ADMIN_TOPIC_BYTES_MIN,
               "the length tells them apart");

/* At most one of `cluster` and `topic` has an operation. */
struct admin_asked {
    const struct leat_catalogue_payload *change;
    const struct leat_cluster_request *cluster;
    const struct leat_topic_request *topic;
    uint32_t uid;
};

static struct node_log *admin_log(struct request_table *requests)
{
    struct node_log *log = worker_log(requests->logs, 0);
    LEAT_ASSERT(log && requests->admin);
    return log;
}

/* A log's arena is memory of every node: the smallest budget counts, of those that were here since
 * this node started. */
static void admin_least_budget(const struct request_table *requests,
                               struct node_catalogue_limits *limits)
{
    limits->arena_budget_bytes = requests->env->arena_budget_bytes;
    limits->budget_node = requests->env->config->node_id;
    for (uint32_t i = 0; i < requests->logs->peers->count; i++) {
        const struct node_peer *peer = &requests->logs->peers->all[i];
        uint64_t bytes = (uint64_t)peer->budget_mib << 20;
        if (bytes != 0 && !peer->is_client && bytes < limits->arena_budget_bytes) {
            limits->arena_budget_bytes = bytes;
            limits->budget_node = peer->node_id;
        }
    }
}

/* Each change stays in log 0 for ever: a user may make many at once, and then one at a time (GCRA:
 * ITU-T I.371, annex A). What is deleted was made before. Of more users than there are places those
 * that share one wait for each other. */
static struct node_admin_pace *admin_pace(struct request_table *requests, uint32_t uid)
{
    struct node_admin_pace *pace = &requests->admin->paces[uid % NODE_ADMIN_PACES];
    for (unsigned i = 0; i < NODE_ADMIN_PACES; i++) {
        struct node_admin_pace *other = &requests->admin->paces[i];
        if (other->uid == uid || (pace->uid != uid && other->until_ns <= requests->env->now_ns))
            pace = other;
    }
    if (pace->until_ns < requests->env->now_ns)
        pace->until_ns = requests->env->now_ns;
    return pace;
}

/* Who did it, for whoever asks later: a user is paced, so its lines are few. */
static void admin_audit(const struct request_table *requests,
                        const struct leat_catalogue_payload *payload, uint32_t uid)
{
    static const char *const done[] = {[LEAT_CATALOGUE_CREATE] = "created",
                                       [LEAT_CATALOGUE_DELETE] = "deleted",
                                       [LEAT_CATALOGUE_CONFIGURE] = "configured",
                                       [LEAT_CATALOGUE_ALLOW] = "given new grants"};
    char user[LOG_USER_NAME_BYTES];
    logger_line(requests->env->out, LEAT_LOG_INFO, "log %" PRIu32 " (%s) is %s by %s",
                payload->row.log_id, payload->row.name, done[payload->operation],
                log_user_name(uid, user));
}

/* Whether this node has descriptors for the log that `change` creates, if it creates one. Both the
 * node that is asked and the leader check their own limits. */
static bool admin_has_descriptors(struct request_table *requests,
                                  const struct node_catalogue *catalogue,
                                  const struct leat_catalogue_payload *change, char *why,
                                  unsigned why_bytes)
{
    static _Thread_local struct logger_rate rate;
    if (change->operation != LEAT_CATALOGUE_CREATE || requests->logs->peers->is_client ||
        catalogue_find_name(catalogue, change->row.name))
        return true;
    uint32_t count = 1;
    for (uint32_t i = 0; i < catalogue->count; i++)
        count += !(catalogue->rows[i].flags & LEAT_CATALOGUE_DELETED);
    if (open_files_hold_logs(requests->env->config, count, why, why_bytes))
        return true;
    logger_limited(requests->env->out, &rate, requests->env->now_ns, LEAT_LOG_WARNING,
                   "refusing to create a log: %s", why);
    return false;
}

static void admin_default_sizes(const struct node_catalogue *catalogue,
                                struct leat_catalogue_row *row)
{
    const struct leat_catalogue_row *small = leat_small_arenas(catalogue->rows, catalogue->count);
    if (!small || !(row->flags & LEAT_ROW_DEFAULT_SIZES) ||
        row->entry_bytes_max > small->entry_bytes_max)
        return;
    row->segment_bytes = small->segment_bytes;
    row->arena_bytes = small->arena_bytes;
}

/* Judges a change of a log, and makes *ret_frame if it becomes a CLUSTER frame. */
static int admin_judge(struct request_table *requests, const struct admin_asked *asked,
                       struct leat_catalogue_payload *payload,
                       struct leat_cluster_payload *ret_frame, char *why, unsigned why_bytes)
{
    const struct leat_cluster_request *cluster = asked->cluster;
    uint32_t uid = asked->uid;
    const struct node_catalogue *tail = requests->logs->catalogue->tail;
    struct node_catalogue_limits limits = {
        .window_bytes = requests->env->config->window_bytes,
        .disk_room_bytes = leat_storage_room_bytes(requests->env->storage),
        .logs_per_user = requests->env->config->quota.logs,
        .disk_per_user_bytes = requests->env->config->quota.disk_bytes,
        .segments_ahead = requests->env->config->segments_ahead,
        .unlimited = uid == NODE_ADMIN_OPERATOR,
        .uid = uid == NODE_ADMIN_OPERATOR ? 0 : uid,
    };
    admin_least_budget(requests, &limits);
    admin_default_sizes(tail, &payload->row);
    if (asked->topic->operation != 0)
        return topics_judge(requests, &limits, payload, asked->topic, why, why_bytes);
    if (payload->operation == LEAT_CATALOGUE_CREATE)
        return cluster_judge_create(requests, &limits, payload, cluster->count, ret_frame, why,
                                    why_bytes);
    return catalogue_judge(tail, &limits, requests->env->realtime_ns, payload, why, why_bytes);
}

/* TX11: a log is deleted only when it holds no part of a transaction, and takes none. */
static int admin_drain(struct request_table *requests, const struct leat_catalogue_payload *asked,
                       uint32_t uid, char *why, unsigned why_bytes)
{
    if (asked->reserved == LEAT_CATALOGUE_FORCED && uid != NODE_ADMIN_OPERATOR) {
        snprintf(why, why_bytes, "only the node's user or root may force a deletion");
        return LEAT_EPERM;
    }
    if (asked->reserved == LEAT_CATALOGUE_FORCED)
        return LEAT_OK;
    return txn_drain(requests->txns, asked->row.log_id) ? LEAT_OK : LEAT_EAGAIN;
}

/* At the leader. Returns 0 when it is written (or was), LEAT_EAGAIN to ask again, or a refusal. */
static int admin_write(struct request_table *requests, const struct admin_asked *request, char *why,
                       unsigned why_bytes)
{
    const struct leat_catalogue_payload *asked = request->change;
    const struct leat_cluster_request *cluster = request->cluster;
    const uint32_t uid = request->uid, of_topic = request->topic->operation;
    struct node_log *log = admin_log(requests);
    struct leat_catalogue_payload payload = *asked;
    struct leat_cluster_payload frame = {0};
    if (!log_rules(log) || !log->tail_is_valid || requests->env->draining)
        return LEAT_EAGAIN; /* before its TERM frame is committed it does not know what was done */
    if (!recovery_is_applied(requests->env->recovery, requests->logs->catalogue->tail))
        return LEAT_EAGAIN;
    if (!raise_to_floor(requests))
        return LEAT_EAGAIN;
    if (catalogue_has_request(log->table->catalogue, log->core.term, &asked->request))
        return LEAT_OK;
    if (cluster->operation != 0 && cluster->operation != LEAT_CLUSTER_CREATE)
        return cluster_write(requests, &asked->request, cluster, uid, why, why_bytes);
    if (of_topic)
        payload.operation = 0;
    int rc = admin_judge(requests, request, &payload, &frame, why, why_bytes);
    if (rc == LEAT_OK && payload.operation == LEAT_CATALOGUE_DELETE)
        rc = admin_drain(requests, asked, uid, why, why_bytes);
    if (rc != LEAT_OK)
        return rc;
    if (!admin_has_descriptors(requests, requests->logs->catalogue->tail, &payload, why, why_bytes))
        return LEAT_EBUDGET;
    bool paced = uid != NODE_ADMIN_OPERATOR && payload.operation != LEAT_CATALOGUE_DELETE &&
                 of_topic != LEAT_TOPIC_DELETE;
    struct node_admin_pace *pace = paced ? admin_pace(requests, uid) : NULL;
    if (pace && pace->until_ns - requests->env->now_ns >= ADMIN_BURST * ADMIN_PACE_NS) {
        snprintf(
            why, why_bytes,
            "user %" PRIu32
            " has created or changed logs %u times and is now limited to one change every %u s",
            uid, ADMIN_BURST, (unsigned)(ADMIN_PACE_NS / 1000000000u));
        return LEAT_EQUOTA;
    }
    rc = of_topic ? topics_append(requests, uid)
         : frame.effect != 0
             ? cluster_append(requests, &frame)
             : log_append(log, LEAT_FRAME_CATALOGUE, 0, 0, &payload, sizeof(payload));
    if (rc != LEAT_OK)
        return rc;
    if (!of_topic)
        admin_audit(requests, &payload, uid);
    if (pace) /* only what was written counts: who is told to ask again is not charged */
        *pace = (struct node_admin_pace){.uid = uid, .until_ns = pace->until_ns + ADMIN_PACE_NS};
    worker_wake(log);
    return LEAT_OK;
}

/* ---- who asks here ---- */

/* If so, the command's result is the present level. */
static bool admin_is_upgraded(const struct request_table *requests, struct node_command *command)
{
    uint32_t level = requests->logs->catalogue->committed->feature_level;
    if (command->cluster.operation != LEAT_CLUSTER_UPGRADE ||
        level < leat_upgrade_level(&command->cluster))
        return false;
    command->ret_position = level;
    return true;
}

static int admin_send_topic(struct node_log *log, unsigned leader, struct node_command *command,
                            const struct leat_wire_admin *body)
{
    const struct admin_topic_payload payload = {command->change, command->topic};
    size_t bytes = offsetof(struct admin_topic_payload, topic.title.name) +
                   strnlen(payload.topic.title.name, LEAT_TITLE_BYTES);
    if (bytes < LEAT_WIRE_ADMIN_TOPIC_BYTES_MIN)
        bytes = LEAT_WIRE_ADMIN_TOPIC_BYTES_MIN;
    if (sizeof(struct leat_wire_header) + sizeof(*body) + bytes >
        path_datagram_bytes(log->peers, leader))
        return command_explain(
            command, LEAT_ETOOBIG,
            "the name is too long for the MTU of the path to the leader of log 0: ask "
            "that node");
    peers_send(log, leader, LEAT_WIRE_ADMIN, body, sizeof(*body), &payload, (uint32_t)bytes);
    return NODE_COMMAND_LATER;
}

static int admin_ask_leader(struct node_log *log, struct node_command *command)
{
    struct leat_wire_header header;
    if (log->core.role != LEAT_FOLLOWER || log->core.leader == LEAT_CORE_NOBODY)
        return NODE_COMMAND_LATER;
    unsigned index = log->peers->of_member[log->core.leader];
    const struct node_peer *leader = &log->peers->all[index];
    if (command->cluster.operation == LEAT_CLUSTER_UPGRADE && leader->feature_level != 0 &&
        leader->feature_level < leat_upgrade_level(&command->cluster)) /* it would not answer */
        return command_explain(command, LEAT_EINVAL,
                               "node %" PRIu32
                               ", which leads log 0, runs a release without the new "
                               "level: upgrade every node first",
                               leader->node_id);
    const struct admin_payload payload = {command->change, command->cluster};
    struct leat_wire_admin body = {.request = command->change.request, .uid = command->uid};
    if (command->topic.operation != 0)
        return admin_send_topic(log, index, command, &body);
    if (command->cluster.operation == 0) {
        peers_send(log, index, LEAT_WIRE_ADMIN, &body, sizeof(body), &payload,
                   sizeof(payload.change));
    } else {
        peers_header(log->peers, index, LEAT_WIRE_ADMIN, &header);
        header.version = LEAT_WIRE_VERSION_NAMES;
        header.log_generation = log->generation;
        peers_send_link(log->peers, index, 0, &header, &body, sizeof(body), &payload,
                        sizeof(payload));
    }
    return NODE_COMMAND_LATER;
}

static int admin_give_up(struct node_wait *wait, int reason)
{
    struct node_command *command = wait->command;
    const struct node_log *log = admin_log(wait->owner);
    if (admin_is_upgraded(wait->owner, command))
        return LEAT_OK;
    return command_explain(
        command, LEAT_EDEADLINE,
        reason == LEAT_EREMOVED ? "this node was removed from the cluster; the change may still "
                                  "take effect: ask another node"
        : reason == LEAT_ECLOSED
            ? "this node is stopping; the change may still take effect: ask another node"
        : log->core.leader == LEAT_CORE_NOBODY
            ? "log 0 has no leader: is a majority of the nodes up?"
        : command->cluster.operation != 0
            ? "timed out; the change may still take effect: check 'leat node ls' and "
              "'leat log ls'"
        : command->topic.operation == LEAT_TOPIC_DELETE
            ? "timed out; the topic may still be deleted: check 'leat topic ls'. Each "
              "of its logs needs a leader, disk space and no undecided transaction; "
              "'leat log rm --force' deletes one that lacks them"
        : command->change.operation == LEAT_CATALOGUE_DELETE
            ? "timed out; the log may still be deleted: check 'leat log ls'. It needs "
              "a leader, disk space and no undecided transaction; 'leat log rm "
              "--force' does not wait"
            : "timed out; the change may still take effect: check 'leat log ls'");
}

static int admin_step(struct node_wait *wait)
{
    struct request_table *requests = wait->owner;
    struct node_command *command = wait->command;
    struct node_log *log = admin_log(requests);
    char why[LEAT_WIRE_TEXT_BYTES_MAX] = "";
    if (admin_is_upgraded(requests, command))
        return LEAT_OK;
    if (log->core.role != LEAT_LEADER)
        return wait_is_due(wait) ? admin_ask_leader(log, command) : NODE_COMMAND_LATER;
    if (command->topic.operation != 0 && requests->env->now_ns - wait->asked_ns < ADMIN_TOPIC_NS)
        return NODE_COMMAND_LATER;
    wait->asked_ns = requests->env->now_ns;
    const struct admin_asked asked = {&command->change, &command->cluster, &command->topic,
                                      command->uid};
    int rc = admin_write(requests, &asked, why, sizeof(why));
    return rc == LEAT_OK || rc == LEAT_EAGAIN ? NODE_COMMAND_LATER
                                              : command_explain(command, rc, "%s", why);
}

static const struct wait_row admin_row = {
    .kind = WAIT_CHANGE,
    .places = NODE_ADMIN_REQUESTS,
    .retry_ns = 50000000,
    .deadline_ns = 10000000000,
    .ask = admin_step,
    .give_up = admin_give_up,
};

int admin_begin(struct request_table *requests, struct node_command *command)
{
    if (!requests->admin)
        return LEAT_EWORKER;
    if (admin_is_upgraded(requests, command)) /* every client of 0.6.0 asks: it takes no place */
        return LEAT_OK;
    if (!admin_has_descriptors(requests, requests->logs->catalogue->committed, &command->change,
                               command->text, command->text_bytes))
        return LEAT_EBUDGET;
    if (wait_begin(&command->wait, &admin_row, requests->env, requests, command) == LEAT_EAGAIN)
        return command_explain(command, LEAT_EAGAIN, "other changes are in progress: try again");
    return NODE_COMMAND_LATER;
}

void admin_applied(struct request_table *requests, const struct leat_uuid *request, uint32_t result)
{
    WAITS_EACH (wait, requests->env, WAIT_CHANGE) {
        if (!leat_uuid_equal(&wait->command->change.request, request))
            continue;
        wait->command->was_written = true;
        wait->command->ret_position = result;
        wait_end(wait, LEAT_OK);
    }
}

/* ---- from other nodes ---- */

void admin_take(struct request_table *requests, struct node_log *log, unsigned peer,
                const struct leat_wire_view *view)
{
    const struct leat_wire_admin *asked = view->body;
    struct admin_payload payload = {0};
    struct admin_topic_payload of_topic = {0};
    char why[LEAT_WIRE_TEXT_BYTES_MAX] = "";
    if (log->id != 0 || log->core.role != LEAT_LEADER)
        return;                                               /* it asks again */
    bool is_of_topic = view->payload_bytes > sizeof(payload); /* wire.c has checked the length */
    memcpy(&payload, view->payload, is_of_topic ? sizeof(payload.change) : view->payload_bytes);
    if (is_of_topic)
        memcpy(&of_topic, view->payload, view->payload_bytes);
    if (!leat_uuid_equal(&payload.change.request, &asked->request)) {
        requests->env->drops[LEAT_WIRE_DROP_BODY]++;
        return;
    }
    const struct admin_asked request = {&payload.change, &payload.cluster, &of_topic.topic,
                                        asked->uid};
    int rc = admin_write(requests, &request, why, sizeof(why));
    if (rc == LEAT_OK || rc == LEAT_EAGAIN)
        return;
    struct leat_wire_administered reply = {.request = asked->request, .error = rc};
    peers_send(log, peer, LEAT_WIRE_ADMINISTERED, &reply, sizeof(reply), why,
               (uint32_t)strlen(why));
}

void admin_take_reply(struct request_table *requests, struct node_log *log, unsigned peer,
                      const struct leat_wire_view *view)
{
    const struct leat_wire_administered *reply = view->body;
    const struct leat_core *core = &log->core;
    if (log->id != 0 || core->role != LEAT_FOLLOWER || core->leader == LEAT_CORE_NOBODY ||
        requests->logs->peers->of_member[core->leader] != peer)
        return; /* only the present leader's word counts */
    WAITS_EACH (wait, requests->env, WAIT_CHANGE) {
        if (leat_uuid_equal(&wait->command->change.request, &reply->request))
            wait_end(wait, command_explain(wait->command, reply->error, "%.*s",
                                           (int)view->payload_bytes, (const char *)view->payload));
    }
}
