/* SPDX-License-Identifier: Apache-2.0 */
#include "disaster.h"

#include <stdio.h>

#include "bookmarks.h"
#include "check_private.h"
#include "client.h"
#include "faults.h"
#include "map.h"
#include "network.h"
#include "node/node.h"
#include "reader.h"
#include "reshape.h"
#include "storage/peek.h"

#define RESTARTS_MOST 3u
#define STRAY_PPM     100000u
#define CRASHES_NS    (2 * SIM_S) /* after the survivors' start */

/* What the survivors knew of a log when they stopped, and what they have committed since. */
struct remains {
    bool is_held, is_planned, is_appended;
    uint32_t term, version;
    uint64_t end_pos;
    uint32_t end_crc;
};

static struct {
    unsigned losses, restarts, survivor_count, lost_count;
    unsigned survivors[SIM_HOSTS_MAX];
    uint32_t lost[SIM_HOSTS_MAX];
    bool survives[SIM_HOSTS_MAX];
    bool rejoins[SIM_HOSTS_MAX];               /* a client node that is neither lost nor asked */
    struct leat_uuid old_disks[SIM_HOSTS_MAX]; /* of those */
    char paths[SIM_HOSTS_MAX][32];
    unsigned steps; /* the reports, then the orders */
    bool was_lost[SIM_HOSTS_MAX];
    bool is_busy;
    uint32_t plan_id;
    uint64_t started_ns;
    struct remains logs[LEDGER_LOGS_MAX];
    struct sim_map commits; /* (log, end of a frame): its CRC */
    struct sim_map leaders; /* (log, term): the node */
} all;

static uint64_t any(uint64_t bound)
{
    return world_draw(STREAM_RESHAPE, bound);
}

static struct sim_node *survivor(unsigned index)
{
    return &cluster.nodes[all.survivors[index]];
}

/* ---- the loss ---- */

static bool is_sound(const struct sim_node *node)
{
    return roster_state(node->host.number) == LEAT_NODE_ACTIVE && !node->away && !node->victim &&
           !cluster_is_out(node);
}

static bool may_survive(const struct sim_node *node)
{
    return is_sound(node) && !node->is_client;
}

/* The survivors may not know a client node that was added during the faults. */
static bool may_rejoin(const struct sim_node *node)
{
    return is_sound(node) && node->is_client && !reshape_may_leave(node->host.number) &&
           node->host.number < draw.nodes + draw.joiners + draw.client_nodes;
}

static void lose(struct sim_node *node)
{
    node->away = true;
    cluster_power_cut(node);
}

/* One node after the other goes while the faults last, until a minority is left. */
bool disaster_has_struck(const char **ret_why)
{
    unsigned left = 0, chosen = 0;
    *ret_why = "nodes are being lost";
    for (unsigned i = 0; i < cluster.count; i++) {
        if (may_survive(&cluster.nodes[i]) && any(++left) == 0)
            chosen = i;
    }
    if (left == 0) { /* another fault has taken the last one, and a recovery needs a survivor */
        for (unsigned i = 0; i < cluster.count; i++)
            cluster.nodes[i].away &= !all.was_lost[i];
        return false;
    }
    if (left > 1 && (left >= all.losses || any(4) == 0)) {
        if (any(4) == 0) {
            lose(&cluster.nodes[chosen]);
            all.was_lost[chosen] = true;
            all.losses++;
        }
        return false;
    }
    for (unsigned i = 0; i < cluster.count; i++) {
        all.survives[i] = may_survive(&cluster.nodes[i]);
        all.rejoins[i] = may_rejoin(&cluster.nodes[i]);
        if (all.survives[i])
            all.survivors[all.survivor_count++] = i;
        else if (all.rejoins[i])
            all.old_disks[i] = roster_row(i)->disk;
        else
            lose(&cluster.nodes[i]);
    }
    clients_stop();
    followers_stop();
    faults_heal();
    return true;
}

static void remains_note(struct remains *log, const struct replica *replica)
{
    if (!replica->known || replica->is_cache || replica->deleted || replica->installing ||
        !replica->config)
        return;
    log->is_held = true;
    log->term = (uint32_t)max_u64(log->term, replica->last_run.term);
    log->version = (uint32_t)max_u64(log->version, replica->config->version);
    if (replica->name != LEAT_NAME_MIRROR)
        log->version = (uint32_t)max_u64(log->version, replica->name);
    if (replica->applied_pos > log->end_pos) {
        log->end_pos = replica->applied_pos;
        log->end_crc = (uint32_t)(replica->applied_place >> 32);
    }
}

/* A survivor that is not `away` is started and then stopped, until it has stopped cleanly. */
static bool survivors_have_stopped(const char **ret_why)
{
    bool has_stopped = true;
    *ret_why = "a survivor does not stop cleanly";
    for (unsigned i = 0; i < all.survivor_count; i++) {
        struct sim_node *node = survivor(i);
        if (cluster_socket(node->host.number) && cluster_stop_node(node))
            node->away = true;
        if (!node->process && !node->stopped_clean)
            node->away = false;
        has_stopped &= node->away && !node->process;
    }
    cluster_start_all();
    return has_stopped;
}

bool disaster_has_stopped(const char **ret_why)
{
    if (!survivors_have_stopped(ret_why))
        return false;
    for (unsigned i = 0; i < cluster.count; i++) {
        for (uint32_t id = 0; id <= draw.logs && all.survives[i]; id++)
            remains_note(&all.logs[id], &check_replicas[i][id]);
        if (!all.survives[i] && !all.rejoins[i]) {
            lose(&cluster.nodes[i]);
            all.lost[all.lost_count++] = i + 1;
        }
        clients_host_down(i);
        check_node_lost(i);
    }
    all.lost[all.lost_count++] = cluster.count + 1; /* its addition may have begun */
    ledger.is_closed = true;
    return true;
}

bool disaster_has_lost(unsigned node)
{
    return all.lost_count > 0 && !all.survives[node] && !all.rejoins[node];
}

bool disaster_has_kept(unsigned log_id)
{
    return all.logs[log_id].is_planned;
}

/* ---- the operator ---- */

/* A log that is shown as whole owes all that was ever committed. */
static void step_show(void *context, const struct leat_recovery_step *step)
{
    (void)context;
    if (step->log_id > draw.logs)
        return;
    struct remains *log = &all.logs[step->log_id];
    const struct leat_chain *end = &check_truths[step->log_id].end;
    if (!log->is_planned)
        world_trace("plan: log %u from node %u%s, %u voters; known to %lu of %lu", step->log_id,
                    step->source_id, step->is_whole ? ", whole" : "", step->voter_count,
                    (unsigned long)log->end_pos, (unsigned long)end->position);
    log->is_planned = true;
    if (step->is_whole) {
        log->end_pos = end->position;
        log->end_crc = end->crc;
    }
}

static bool plan_confirm(void *context, uint32_t plan_id)
{
    (void)context;
    if (all.plan_id != 0 && all.plan_id != plan_id)
        world_fail("MB13", "two survivors compute different plans from the same reports");
    all.plan_id = plan_id;
    return true;
}

static int order_store(const struct sim_node *node, char *error, unsigned error_bytes)
{
    const char *reports[SIM_HOSTS_MAX];
    struct leat_recovery recovery = {.lost = all.lost + 1,
                                     .lost_count = all.lost_count - 1,
                                     .reports = reports,
                                     .report_count = all.survivor_count,
                                     .show = step_show,
                                     .confirm = plan_confirm};
    for (unsigned i = 0; i < all.survivor_count; i++)
        reports[i] = all.paths[i];
    bool is_member = all.lost[0] <= draw.nodes && draw.reshapes != 0 &&
                     !(draw.reshapes & (RESHAPE_REMOVE | RESHAPE_REPLACE | RESHAPE_CANCEL));
    if (is_member && leat_node_recover(&node->config, &recovery, error, error_bytes) == LEAT_OK)
        world_fail("MB13", "node %u stores a plan in which node %u neither survives nor is lost",
                   node->host.number + 1, all.lost[0]);
    recovery.lost--;
    recovery.lost_count++;
    return leat_node_recover(&node->config, &recovery, error, error_bytes);
}

static void *step_main(void *context)
{
    struct sim_node *node = context;
    char error[512] = "";
    int rc;
    if (all.steps < all.survivor_count) {
        snprintf(all.paths[all.steps], sizeof(all.paths[0]), "/n%u/data/report", node->host.number);
        rc = leat_node_report(&node->config, all.paths[all.steps], error, sizeof(error));
    } else {
        rc = order_store(node, error, sizeof(error));
    }
    /* A copy that was being created at the stop is not clean. The refusal says to start again. */
    if (rc == LEAT_EINVAL && all.steps < all.survivor_count && all.restarts++ < RESTARTS_MOST)
        node->away = false;
    else if (rc != LEAT_OK)
        world_fail("L1", "node %u refuses the recovery: %s", node->host.number + 1, error);
    all.steps += rc == LEAT_OK;
    all.is_busy = false;
    return NULL;
}

/* Then the survivors start, and half of the lost nodes return. */
bool disaster_is_planned(const char **ret_why)
{
    if (!survivors_have_stopped(ret_why))
        return false;
    *ret_why = "a report or a plan is being made";
    if (!all.is_busy && all.steps < 2 * all.survivor_count) {
        struct sim_node *node = survivor(all.steps % all.survivor_count);
        all.is_busy = true;
        process_start(&node->host, step_main, node);
    }
    if (all.is_busy)
        return false;
    for (uint32_t id = 0; id <= draw.logs; id++) {
        if (all.logs[id].is_held && !all.logs[id].is_planned)
            world_fail("MB14", "a survivor holds log %u, and the plan does not list it", id);
    }
    for (unsigned i = 0; i < cluster.count; i++)
        cluster.nodes[i].away = disaster_has_lost(i) && any(2);
    network.stray_ppm = STRAY_PPM; /* MB15: the lost nodes try to stop the survivors */
    all.started_ns = world.now_ns;
    reached.recoveries++;
    cluster_start_all();
    return true;
}

/* ---- afterwards ---- */

/* MB13: the survivors commit one log, which continues what they owe. */
static void commit_look(unsigned node, const struct node_log *log)
{
    struct remains *remains = &all.logs[log->id];
    struct sim_map_key key = {.log = log->id, .position = log->applied.position};
    bool is_same = map_put(&all.commits, key, log->applied.crc) == log->applied.crc;
    while (is_same && remains->end_pos < log->applied.position &&
           check_in_arena(log, remains->end_pos)) {
        bool is_first = remains->end_pos == 0;
        const struct leat_frame *frame = check_frame_at(log, remains->end_pos, &remains->end_pos);
        is_same = is_first || frame->previous_crc == remains->end_crc;
        remains->end_crc = frame->crc;
    }
    if (!is_same)
        world_fail("MB13", "node %u commits log %u to %lu, and other bytes were committed before",
                   node + 1, log->id, (unsigned long)log->applied.position);
}

static void log_look(unsigned node, const struct node_log *log)
{
    const struct remains *remains = &all.logs[log->id];
    const struct leat_core *core = &log->core;
    struct sim_map_key key = {.log = log->id, .term = core->term};
    if (core->name != LEAT_NAME_MIRROR && core->name <= remains->version)
        world_fail("MB14", "node %u has the name %u in log %u, and a survivor knew version %u",
                   node + 1, core->name, log->id, remains->version);
    if (core->role == LEAT_LEADER &&
        (core->term <= remains->term || map_put(&all.leaders, key, node) != node))
        world_fail("MB13", "node %u leads log %u in term %u, which is not new", node + 1, log->id,
                   core->term);
    if (!log->installing && log->applied.position > 0)
        commit_look(node, log);
}

bool disaster_has_rejoined(unsigned node, const struct node_worker *worker)
{
    return all.rejoins[node] && worker && !leat_uuid_equal(&worker->env.node, &all.old_disks[node]);
}

/* CN4: no survivor has a link to a client node that still holds the old history. */
static void client_link_look(unsigned node, const struct node_worker *worker,
                             const struct node_peer *peer)
{
    unsigned other = peer->node_id - 1;
    if (other >= cluster.count || !all.rejoins[other] || !peer->links[worker->env.number].known)
        return;
    if (leat_uuid_equal(&peers_pinned(&worker->peers, peer->node_id)->node, &all.old_disks[other]))
        world_fail("CN4", "node %u hears client node %u with its old disk", node + 1, other + 1);
}

void disaster_check(unsigned node, const struct node_worker *worker)
{
    if (all.started_ns == 0 || !(all.survives[node] || disaster_has_rejoined(node, worker)))
        return;
    for (unsigned i = 0; i < worker->peers.count && all.survives[node]; i++) {
        const struct node_peer *peer = &worker->peers.all[i];
        if (peer->node_id - 1 < cluster.count && peer->links[0].known &&
            disaster_has_lost(peer->node_id - 1))
            world_fail("MB13", "node %u hears the lost node %u", node + 1, peer->node_id);
        client_link_look(node, worker, peer);
    }
    for (uint32_t i = 0; i < worker->logs.count; i++) {
        const struct node_log *log = worker->logs.all[i];
        if (log && log->id <= draw.logs)
            log_look(node, log);
    }
}

/* One survivor leads it, its voters are survivors, and they have committed all of it. */
static bool log_is_recovered(uint32_t id)
{
    const struct node_log *led = NULL;
    for (unsigned i = 0; i < all.survivor_count; i++) {
        const struct node_log *log = check_log_of(all.survivors[i], id);
        led = log && log->core.role == LEAT_LEADER ? log : led;
    }
    if (!led || led->group.config.old_voters != 0 || led->applied.position < all.logs[id].end_pos)
        return false;
    for (unsigned i = 0; i < led->group.config.count; i++) {
        unsigned node = configs_host(&led->group.config, i);
        const struct node_log *log = all.survives[node] ? check_log_of(node, id) : NULL;
        if (!log || log->applied.position != led->core.memory_pos)
            return false;
    }
    return true;
}

/* MB14: it lists exactly the survivors and the client nodes, and gives no lost node's id out again.
 */
static bool table_is_recovered(const struct node_worker *worker)
{
    for (unsigned i = 0; worker && i <= cluster.count; i++) {
        if ((peers_row(&worker->peers, i + 1) != NULL) != (all.survives[i] || all.rejoins[i]))
            return false;
    }
    return worker && worker->peers.directory.last_node_id > cluster.count;
}

static void *append_main(void *context)
{
    uint32_t id = (uint32_t)(uintptr_t)context;
    const char *socket = cluster_socket(sim_current->process->host->number);
    all.logs[id].is_appended = socket && operator_append(socket, id);
    if (all.logs[id].is_appended)
        bookmarks_audit(sim_current->process->host->number, id);
    all.is_busy = false;
    return NULL;
}

static void *probe_main(void *context)
{
    unsigned node = sim_current->process->host->number;
    uint32_t id = (uint32_t)(uintptr_t)context;
    const struct node_worker *worker = check_workers[node][0];
    uint64_t incarnation = worker ? worker->env.incarnation : 0;
    bool serves = bookmarks_log_serves(node, id);
    worker = check_workers[node][0];
    if (serves && worker && worker->env.incarnation == incarnation &&
        !recovery_is_applied(worker->env.recovery, worker->catalogue.committed))
        world_fail("HI4", "node %u serves log %u under its old history id", node + 1, id);
    return NULL;
}

bool disaster_is_over(const char **ret_why)
{
    struct sim_node *node = survivor((unsigned)any(all.survivor_count));
    for (unsigned i = 0; i < cluster.count; i++)
        node = all.rejoins[i] && any(2) ? &cluster.nodes[i] : node;
    *ret_why = "survivors still crash";
    if (world.now_ns - all.started_ns < CRASHES_NS) {
        if (any(20) == 0)
            (void)(any(2) ? cluster_kill(node) : cluster_power_cut(node));
        else if (all.survives[node->host.number] && node->process && any(4) == 0)
            process_start(&node->host, probe_main, (void *)(uintptr_t)(1 + any(draw.logs)));
        return false;
    }
    *ret_why = "a node table does not list exactly the survivors, or forgets a lost id";
    for (unsigned i = 0; i < all.survivor_count; i++) {
        if (!table_is_recovered(check_workers[all.survivors[i]][0]))
            return false;
    }
    *ret_why = "CN4: a client node does not rejoin";
    for (unsigned i = 0; i < cluster.count; i++) {
        const struct node_worker *worker = check_workers[i][0];
        if (all.rejoins[i] &&
            !(disaster_has_rejoined(i, worker) && worker->peers.standing->is_current))
            return false;
    }
    for (uint32_t id = 0; id <= draw.logs; id++) {
        *ret_why = "a log has no leader, or lacks what its survivors had committed";
        if (all.logs[id].is_planned && !log_is_recovered(id))
            return false;
        if (id == 0 || !all.logs[id].is_planned || all.logs[id].is_appended)
            continue;
        if (!all.is_busy)
            process_start(&node->host, append_main, (void *)(uintptr_t)id);
        all.is_busy = true;
        *ret_why = "a log takes no append";
        return false;
    }
    return true;
}
