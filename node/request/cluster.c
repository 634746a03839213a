/* SPDX-License-Identifier: Apache-2.0
 *
 * The leader of log 0 writes CLUSTER frames: for requests, which admin.c brings, and for the
 * planner. Worker 0's thread.
 * Tests: tests/sim/, tests/system/changes/test_membership.py.
 */
#include <inttypes.h>
#include <stdio.h>

#include "requests.h"
#include "seal.h"

#define PLAN_INTERVAL_NS 250000000u
#define PLAN_AGAIN_NS    1000000u    /* after a change: the next one may be due */
#define PLAN_RAISE_NS    5000000u    /* below the floor */
#define PLAN_SETTLE_NS   2000000000u /* a new leader may have been the one that was cut off */
#define SCAN_ROWS_AS_ONE 2u          /* of the catalogue, for the cost of visiting a log */
#define RECOVER_ROWS     LEAT_TABLE_SIZE(32768u, 4u) /* of an order, that one pass searches */

static bool cluster_hears(const struct peer_table *peers, uint32_t node_id)
{
    const struct node_peer *peer = node_id != 0 ? peers_other(peers, node_id) : NULL;
    return node_id == peers->env->config->node_id || (peer && peers_is_live(peers, peer));
}

/* A node stays live for a moment after its certificate was revoked. One that is heard only through
 * a relay may have no session here, and the relay has checked its certificate (FT6). */
static void health_add_certificate(struct node_health *health, struct peer_table *peers,
                                   const struct leat_node_row *row, unsigned index)
{
    const struct keyring *keyring = peers->env->keyring;
    const struct node_peer *peer = peers_other(peers, row->node_id);
    const struct keyring_peer *keys = peer ? seal_keys(peers, (unsigned)(peer - peers->all)) : NULL;
    uint64_t serial = !peer  ? atomic_load(&keyring->own_serial)
                      : keys ? atomic_load(&keys->serial)
                             : 0;
    health->serials[index] = serial;
    bool is_relayed = peer && peer->via != 0 && peer->monitor.relayed_ns > peer->monitor.direct_ns;
    if (serial != 0 ? serial < row->serial_min : atomic_load(&keyring->required) && !is_relayed)
        health->locked_out |= node_bit(index);
}

static void note_since(uint64_t *since_ns, bool holds, uint64_t now_ns)
{
    *since_ns = !holds ? 0 : *since_ns != 0 ? *since_ns : now_ns;
}

/* Runs on every node, so that a new leader of log 0 need not begin to count. */
static void cluster_note_disks(const struct request_table *requests)
{
    const struct node_catalogue *catalogue = requests->logs->catalogue->committed;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        uint32_t node_id = catalogue->nodes[i].node_id;
        bool is_heard = cluster_hears(requests->logs->peers, node_id);
        struct node_disk disk =
            is_heard ? usage_disk(requests->logs, node_id) : (struct node_disk){0};
        note_since(&requests->admin->steady_since_ns[i], is_heard && disk_is_writable(disk),
                   requests->env->now_ns);
        note_since(&requests->admin->stuck_since_ns[i], disk.flags & LEAT_DISK_STUCK,
                   requests->env->now_ns);
    }
}

/* Points to admin->space, and does not fill it. */
static struct node_health health_of_nodes(const struct request_table *requests,
                                          const struct node_catalogue *catalogue)
{
    struct peer_table *peers = requests->logs->peers;
    struct node_admin *admin = requests->admin;
    uint64_t now_ns = requests->env->now_ns;
    uint64_t dead_ns = requests->env->config->placement.dead_after_ns;
    uint64_t steady_ns = requests->env->config->placement.balance_after_ns;
    bool has_settled = now_ns - admin->led_since_ns >= PLAN_SETTLE_NS;
    struct node_health health = {.balances = steady_ns != 0, .space = &admin->space};
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        uint32_t node_id = catalogue->nodes[i].node_id;
        if (!cluster_hears(peers, node_id)) {
            const struct node_peer *peer = peers_other(peers, node_id);
            if (peer && dead_ns != 0 && has_settled && peers_silent_ns(peers, peer) >= dead_ns)
                health.dead |= node_bit(i);
            continue;
        }
        struct node_disk disk = usage_disk(requests->logs, node_id);
        health.live |= node_bit(i);
        health.unwritable |= disk_is_writable(disk) ? 0 : node_bit(i);
        health.full |= disk.flags & LEAT_DISK_FULL ? node_bit(i) : 0;
        health.stuck |= disk.flags & LEAT_DISK_STUCK ? node_bit(i) : 0;
        if (dead_ns != 0 && has_settled && admin->stuck_since_ns[i] != 0 &&
            now_ns - admin->stuck_since_ns[i] >= dead_ns)
            health.dead |= node_bit(i) & health.stuck;
        health.damaged |= disk.flags & LEAT_DISK_DAMAGED ? node_bit(i) : 0;
        if (peers->sealer)
            health_add_certificate(&health, peers, &catalogue->nodes[i], i);
        if (has_settled && admin->steady_since_ns[i] != 0 &&
            now_ns - admin->steady_since_ns[i] >= steady_ns)
            health.steady |= node_bit(i) & health_usable(&health);
    }
    return health;
}

struct node_health cluster_health(const struct request_table *requests,
                                  const struct node_catalogue *catalogue)
{
    requests->admin->scan.settled_pos = 0; /* a scan loses its figures here */
    usage_space(requests->logs, catalogue, &requests->admin->space);
    return health_of_nodes(requests, catalogue);
}

int cluster_append(struct request_table *requests, const struct leat_cluster_payload *payload)
{
    struct node_log *log = worker_log(requests->logs, 0);
    worker_wake(log);
    requests->admin->plan_due_ns = requests->env->now_ns + PLAN_AGAIN_NS;
    return log_append(log, LEAT_FRAME_CLUSTER, 0, 0, payload, sizeof(*payload));
}

/* ---- requests ---- */

/* FL2: a node that does not know the new frames would stop at the first one, so an active node must
 * have announced the level. A client node that is too old stops instead (CN2). */
static int upgrade_check(const struct request_table *requests,
                         const struct node_catalogue *catalogue, uint32_t level, char *why,
                         unsigned why_bytes)
{
    const struct peer_table *peers = requests->logs->peers;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        uint32_t node_id = catalogue->nodes[i].node_id;
        const struct node_peer *peer = node_id ? peers_other(peers, node_id) : NULL;
        bool is_unknown = !peer || peer->feature_level == 0;
        bool is_live = peer && peers_is_live(peers, peer);
        if (node_id == requests->env->config->node_id ||
            leat_node_is_client(&catalogue->nodes[i]) ||
            (is_unknown ? catalogue->nodes[i].state != LEAT_NODE_ACTIVE
                        : peer->feature_level >= level))
            continue;
        if (is_unknown && is_live)
            return LEAT_EAGAIN; /* its first probe is about to arrive */
        snprintf(why, why_bytes, "this needs feature level %u, and node %" PRIu32 " %s", level,
                 node_id,
                 is_unknown ? "is down and has not announced it: start that node, or remove it"
                            : "runs a release without it: upgrade that node first");
        return LEAT_EINVAL;
    }
    return LEAT_OK;
}

static void cluster_audit(const struct request_table *requests,
                          const struct leat_cluster_request *request, uint32_t result)
{
    static const char *const done[] = {
        [LEAT_CLUSTER_ADD] = "is added",
        [LEAT_CLUSTER_REMOVE] = "is being removed",
        [LEAT_CLUSTER_CANCEL] = "has its change cancelled",
        [LEAT_CLUSTER_DRAIN] = "is drained",
    };
    struct node_logger *out = requests->env->out;
    uint32_t operation = request->operation;
    if (operation == LEAT_CLUSTER_UPGRADE)
        logger_line(out, LEAT_LOG_INFO, "the feature level is %" PRIu32 ", by the operator",
                    result);
    else if (operation == LEAT_CLUSTER_MOVE ||
             (operation == LEAT_CLUSTER_CANCEL && request->node.node_id == 0))
        logger_line(out, LEAT_LOG_INFO,
                    "log %" PRIu32 " has placement %" PRIu32 ", by the operator", request->log_id,
                    result);
    else if (operation == LEAT_CLUSTER_UNPIN)
        logger_line(out, LEAT_LOG_INFO, "log %" PRIu32 " is unpinned, by the operator",
                    request->log_id);
    else if (operation == LEAT_CLUSTER_PREFER)
        logger_line(out, LEAT_LOG_INFO, "rack %s is %spreferred for leaders, by the operator",
                    request->node.rack, leat_node_is_preferred(&request->node) ? "" : "no longer ");
    else if (operation == LEAT_CLUSTER_REVOKE)
        logger_line(out, LEAT_LOG_INFO,
                    "node %" PRIu32 " has its certificates below serial %" PRIu64
                    " revoked, by the operator",
                    result, request->node.serial_min);
    else if (operation < LEAT_CLUSTER_MOVE)
        logger_line(out, LEAT_LOG_INFO, "node %" PRIu32 " %s, by the operator", result,
                    operation == LEAT_CLUSTER_DRAIN && request->node.flags == 0
                        ? "is no longer drained"
                        : done[operation]);
}

int cluster_write(struct request_table *requests, const struct leat_uuid *id,
                  const struct leat_cluster_request *request, uint32_t uid, char *why,
                  unsigned why_bytes)
{
    const struct node_catalogue *catalogue = requests->logs->catalogue->tail;
    struct leat_cluster_payload payload;
    bool upgrades = request->operation == LEAT_CLUSTER_UPGRADE;
    if (upgrades && catalogue->feature_level >= leat_upgrade_level(request))
        return LEAT_EAGAIN; /* the asker's node will apply the level, and then answer itself */
    if (uid != NODE_ADMIN_OPERATOR) {
        snprintf(why, why_bytes, "only the node's user or root may do this");
        return LEAT_EPERM;
    }
    int rc = upgrades
                 ? upgrade_check(requests, catalogue, leat_upgrade_level(request), why, why_bytes)
                 : LEAT_OK;
    if (rc != LEAT_OK)
        return rc;
    struct node_health health = cluster_health(requests, catalogue);
    rc = changes_judge(catalogue, &health, request, &payload, why, why_bytes);
    payload.request = *id;
    if (rc == LEAT_OK)
        rc = cluster_append(requests, &payload);
    if (rc == LEAT_OK)
        cluster_audit(requests, request, payload.result);
    return rc;
}

int cluster_judge_create(struct request_table *requests, const struct node_catalogue_limits *limits,
                         struct leat_catalogue_payload *create, uint32_t factor,
                         struct leat_cluster_payload *ret_payload, char *why, unsigned why_bytes)
{
    const struct node_catalogue *catalogue = requests->logs->catalogue->tail;
    struct node_health health = cluster_health(requests, catalogue);
    int rc = changes_judge_create(catalogue, &health, limits, requests->env->realtime_ns, create,
                                  factor, ret_payload, why, why_bytes);
    ret_payload->request = create->request;
    return rc;
}

/* ---- the planner ---- */

static void plan_report(const struct request_table *requests,
                        const struct node_catalogue *catalogue, const struct node_health *health,
                        const struct leat_cluster_payload *payload)
{
    const struct leat_placement_row *next = &payload->placement;
    if (payload->effect != LEAT_EFFECT_PLACE)
        return;
    const struct leat_placement_row *row = catalogue_placement(catalogue, next->log_id);
    uint64_t gone = placement_nodes(row, row->target) & ~placement_nodes(next, next->target);
    uint64_t come = placement_nodes(next, next->target) & ~placement_nodes(row, row->target);
    uint64_t dead = gone & health->dead;
    if (dead != 0)
        logger_line(requests->env->out, LEAT_LOG_WARNING,
                    "log %" PRIu32 ": node %" PRIu32
                    " %s for longer than placement.dead_after: moving its replica",
                    next->log_id, catalogue->nodes[__builtin_ctzll(dead)].node_id,
                    health->stuck >> __builtin_ctzll(dead) & 1 ? "has a stuck disk" : "is silent");
    else if ((gone & planner_staying(catalogue)) != 0 && come != 0)
        logger_line(requests->env->out, LEAT_LOG_INFO,
                    "log %" PRIu32 ": moving a replica from node %" PRIu32 " to node %" PRIu32
                    " to even out racks, disks or load",
                    next->log_id, catalogue->nodes[__builtin_ctzll(gone)].node_id,
                    catalogue->nodes[__builtin_ctzll(come)].node_id);
}

/* MB14. Clients wait for the last frame (HI4). Each frame takes a search of the order, so those of
 * a thousand logs are spread over passes. */
static void cluster_recover(struct request_table *requests)
{
    const struct node_catalogue *tail = requests->logs->catalogue->tail;
    const struct recovery_order *order = requests->env->recovery;
    struct leat_cluster_payload payload;
    uint32_t left = catalogue_has_nodes(tail) ? RECOVER_ROWS / order->log_count : 0;
    if (!catalogue_has_nodes(tail))
        payload = raise_step(requests, tail);
    else if (!recovery_next(order, tail, &payload))
        return;
    while (cluster_append(requests, &payload) == LEAT_OK && left > 0 &&
           recovery_next(order, tail, &payload))
        left--;
}

/* Sets the time of the next plan. False: this node has nothing to plan now. */
static bool plan_is_wanted(struct request_table *requests)
{
    struct node_admin *admin = requests->admin;
    struct node_log *log = worker_log(requests->logs, 0);
    const struct node_catalogue *tail = requests->logs->catalogue->tail;
    admin->plan_due_ns =
        requests->env->now_ns + (log_serves(log) ? PLAN_INTERVAL_NS : PLAN_RAISE_NS);
    cluster_note_disks(requests);
    if (!log_rules(log) || admin->led_term != log->core.term) {
        admin->led_since_ns = requests->env->now_ns;
        admin->led_term = log->core.term;
    }
    if (!log_rules(log) || !log->tail_is_valid || requests->env->draining)
        return false;
    if (!recovery_is_applied(requests->env->recovery, tail)) {
        cluster_recover(requests);
        return false;
    }
    return raise_to_floor(requests);
}

static void plan_whole(struct request_table *requests)
{
    const struct node_catalogue *tail = requests->logs->catalogue->tail;
    struct leat_cluster_payload payload;
    struct node_health health = cluster_health(requests, tail);
    if (!planner_next(tail, &health, &payload)) {
        requests->admin->scan.settled_pos = worker_log(requests->logs, 0)->chain.position;
        return;
    }
    plan_report(requests, tail, &health, &payload);
    (void)cluster_append(requests, &payload); /* if the window is full, it is planned again */
}

static void scan_step(struct request_table *requests)
{
    struct node_admin *admin = requests->admin;
    struct node_scan *scan = &admin->scan;
    const struct node_catalogue *tail = requests->logs->catalogue->tail;
    uint32_t rows = SCAN_ROWS_AS_ONE * requests->logs->chore_logs;
    if (scan->stage == SCAN_SPACE) {
        if (usage_space_step(requests->logs, tail, &scan->cursor, rows, &admin->space))
            scan->stage = SCAN_HEALTH;
    } else if (scan->stage == SCAN_HEALTH) {
        scan->health = health_of_nodes(requests, tail);
        plan_begin(&scan->plan, tail, &scan->health);
        scan->stage = SCAN_LOGS;
    } else if (plan_step(&scan->plan, rows)) {
        scan->stage = SCAN_NONE;
        if (scan->plan.has_change)
            scan->settled_pos = 0;
        else
            admin->plan_due_ns = requests->env->now_ns + PLAN_INTERVAL_NS;
    }
}

/* A whole plan takes a millisecond with 10,000 logs. So while the catalogue stays as it is, a
 * spinning worker only scans it, in steps. Every change comes from a whole plan. */
void cluster_plan(struct request_table *requests)
{
    struct node_scan *scan = &requests->admin->scan;
    const struct node_log *log = worker_log(requests->logs, 0);
    bool scans = requests->env->config->idle == LEAT_IDLE_SPIN && log_rules(log) &&
                 log->tail_is_valid && scan->settled_pos == log->chain.position;
    if (scans && scan->stage != SCAN_NONE) {
        scan_step(requests);
        return;
    }
    scan->stage = SCAN_NONE;
    if (!plan_is_wanted(requests))
        return;
    if (!scans) {
        plan_whole(requests);
        return;
    }
    scan->stage = SCAN_SPACE;
    scan->cursor = (struct space_cursor){0};
    requests->admin->plan_due_ns = requests->env->now_ns;
}
