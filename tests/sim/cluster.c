/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster.h"
#include "network.h"

#include <stdio.h>
#include <string.h>

#include "check.h"
#include "client.h"
#include "draw.h"
#include "faults.h"
#include "files.h"
#include "leat/error.h"
#include "loss.h"
#include "node/node.h"
#include "roster.h"
#include "starts.h"
#include "streams.h"
#include "backups.h"
#include "tiers.h"
#include "storage/format.h"
#include "storage/join.h"
#include "watchers.h"

struct sim_cluster cluster;

/* ---- lives ---- */

#define YOUNG_NS      (100 * SIM_MS)
#define FAILURES_FREE 8u /* so many are tried at once */

static void node_start(void *context, uint64_t life);

static void node_start_later(struct sim_node *node)
{
    uint64_t most_ns = faults_are_on() ? draw.down_most_ms * SIM_MS : 10 * SIM_MS;
    uint64_t at_ns = world.now_ns + world_log_uniform(STREAM_FAULTS, SIM_MS / 2, most_ns + SIM_MS);
    if (faults_are_on() && at_ns < node->absent_until_ns)
        at_ns = node->absent_until_ns;
    /* one that does not come up is tried less and less often, up to every second */
    if (node->failures > FAILURES_FREE)
        at_ns +=
            SIM_MS << (node->failures - FAILURES_FREE < 10 ? node->failures - FAILURES_FREE : 10);
    world_at(at_ns, node_start, node, node->life);
}

static void node_down(struct sim_node *node)
{
    check_node_down((unsigned)(node - cluster.nodes));
    node->process = NULL;
    node->stopping = false;
    node->life++;
    if (!cluster.ends)
        node_start_later(node);
}

static void *node_main(void *context)
{
    struct sim_node *node = context;
    int rc = leat_node_run(&node->started_with);
    return (void *)(intptr_t)rc;
}

static void node_ended(struct sim_process *process, void *result)
{
    struct sim_node *node = process->owner;
    int rc = (int)(intptr_t)result;
    world_trace("node %u ended: %s", node->host.number + 1, leat_error_name(rc));
    world_note((uint64_t)rc);
    if (rc == LEAT_EFENCED)
        cluster.fences++;
    node->died_in_pass = false;
    node->stopped_clean = rc == LEAT_OK;
    node->failures = rc == LEAT_OK ? 0 : node->failures + 1;
    check_node_ended(node->host.number, process, rc);
    if (node->victim && rc == LEAT_ECORRUPT)
        clients_leave(node->host.number);
    node_down(node);
}

static void node_dying(struct sim_process *process)
{
    const struct sim_node *node = process->owner;
    check_node_dying(node->host.number);
}

static void node_killed(struct sim_process *process)
{
    struct sim_node *node = process->owner;
    fault_counts.young += world.now_ns - process->lives_since_ns < YOUNG_NS;
    fault_counts.old_rings += clients_attached(node->host.number);
    node->died_in_pass = process->dies_in == 0 && process->would_die;
    fault_counts.mid_pass += node->died_in_pass;
    node->failures = 0;
    world_trace("node %u is killed%s", node->host.number + 1,
                node->died_in_pass ? " between two calls" : "");
    node_down(node);
}

static void node_start(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (node->process || node->life != life || !node->formatted || node->away || node->gone ||
        cluster.ends)
        return;
    world.events[EVENT_ACTION]++;
    world_trace("node %u starts", node->host.number + 1);
    cluster.starts++;
    starts_configure(node);
    node->process = process_start(&node->host, node_main, node);
    node->process->owner = node;
    starts_shorten(node->process);
    node->process->ended = node_ended;
    node->process->dying = node_dying;
    node->process->killed = node_killed;
    faults_ambush(node->host.number);
}

/* ---- formatting ---- */

/* With the token that the data directory of any sound node gives. */
static int format_joiner(const struct leat_config *config, char *error, unsigned error_bytes)
{
    static struct leat_format_config founding;
    char token[LEAT_JOIN_TOKEN_BYTES];
    for (unsigned i = 0; i < cluster.count && founding.member_count == 0; i++) {
        if (cluster.nodes[i].formatted && (draw.beyond || !cluster.nodes[i].victim) &&
            leat_join_read_founding(cluster.nodes[i].config.data_dir, &founding) != LEAT_OK)
            founding.member_count = 0;
    }
    leat_join_token_write(&founding, config->node_id, token);
    return leat_node_format_join(config, token, error, error_bytes);
}

static void *format_main(void *context)
{
    struct sim_node *node = context;
    char error[512];
    bool may_fail = faults_are_on();
    bool is_previous = draw.upgrade_ms > 1 && node->host.number >= draw.new_founders;
    const struct leat_new_cluster founding = {is_previous ? LEAT_FEATURE_LEVEL_FLOOR : 0, false};
    int rc = node->host.number < draw.nodes
                 ? leat_node_format(&node->config, founding, error, sizeof(error))
                 : format_joiner(&node->config, error, sizeof(error));
    if (rc != LEAT_OK && !may_fail)
        world_fail("SIM", "node %u cannot be formatted: %s", node->host.number + 1, error);
    return (void *)(intptr_t)rc;
}

static void node_format(struct sim_node *node);

static void format_ended(struct sim_process *process, void *result)
{
    struct sim_node *node = process->owner;
    if (result != NULL && !node->lost) {
        files_wipe(&node->host);
        node_format(node);
        return;
    }
    node->formatted = true;
    faults_meet(node);
    node_start(node, node->life);
}

static void node_format(struct sim_node *node)
{
    struct sim_process *process = process_start(&node->host, format_main, node);
    node->formatted = false;
    process->owner = node;
    process->ended = format_ended;
}

static struct sim_node *node_new(unsigned number)
{
    struct sim_node *node = &cluster.nodes[number];
    node->host.number = number;
    node->ipv4 = SIM_IPV4_FIRST + number;
    node->host.flush_ns = draw.flush_us * SIM_US;
    host_new_boot(&node->host);
    host_set_rate(&node->host, 0);
    files_host(&node->host);
    cluster_configure(node, number);
    return node;
}

void cluster_begin(void)
{
    cluster.count = (unsigned)draw.nodes;
    for (unsigned i = 0; i < cluster.count; i++)
        node_format(node_new(i));
}

/* ---- nodes that come and go ---- */

static uint64_t operator_delay_ns(void)
{
    return world_log_uniform(STREAM_RESHAPE, SIM_MS, faults_are_on() ? SIM_S : 10 * SIM_MS);
}

static void format_event(void *context, uint64_t argument)
{
    (void)argument;
    node_format(context);
}

void cluster_add(const struct leat_node_row *row)
{
    if (row->node_id != ++cluster.count) {
        world_fail("MB10", "the node table gains node %u, which nobody added", row->node_id);
        return;
    }
    world_at(world.now_ns + operator_delay_ns(), format_event, node_new(row->node_id - 1), 0);
    struct sim_node *node = &cluster.nodes[row->node_id - 1];
    node->is_client = leat_node_is_client(row);
    if (node->is_client) /* CN2: they agree with each other */
        node->host.realtime_offset_ns = 86400 * (int64_t)SIM_S;
    network_add_host();
}

void cluster_destroy(struct sim_node *node)
{
    world_trace("node %u is gone for good", node->host.number + 1);
    node->gone = true;
    cluster_power_cut(node);
    clients_leave(node->host.number);
}

static void destroy_event(void *context, uint64_t argument)
{
    (void)argument;
    if (!cluster.ends)
        cluster_destroy(context);
}

void cluster_remove(struct sim_node *node)
{
    node->removed = true;
    clients_leave(node->host.number);
    if (node->victim)
        world_at(world.now_ns, destroy_event, node, 0);
    else if (world_draw(STREAM_RESHAPE, 2))
        world_at(world.now_ns + operator_delay_ns(), destroy_event, node, 0);
}

void cluster_relist(struct sim_node *node)
{
    struct leat_config *config = &node->config;
    bool has_changed = false;
    for (uint32_t id = 1, at = 0; id <= cluster.count; id++) {
        const struct leat_node_row *row = roster_row(id - 1);
        struct leat_config_node *entry = &config->nodes[at];
        if (at == config->node_count || entry->id != id) {
            if (!row)
                continue;
            memmove(entry + 1, entry, (config->node_count++ - at) * sizeof(*entry));
            *entry = (struct leat_config_node){.id = id};
        }
        at++;
        if (row && id != config->node_id && entry->ipv4 != row->address.ipv4) {
            entry->ipv4 = row->address.ipv4;
            has_changed = true;
        }
    }
    if (has_changed && cluster_kill(node))
        cluster.refiled_ns = world.now_ns;
}

void cluster_readdress(struct sim_node *node)
{
    int own = leat_config_node_index(&node->config, node->config.node_id);
    node->ipv4 += SIM_HOSTS_MAX;
    node->config.nodes[own].ipv4 = node->ipv4;
    world_trace("node %u moves to address %x", node->host.number + 1, node->ipv4);
    fault_counts.readdress++;
    cluster_kill(node);
}

/* ---- what happens to nodes ---- */

bool cluster_kill(struct sim_node *node)
{
    if (!node->process)
        return false;
    process_kill(node->process);
    return true;
}

void cluster_kill_soon(struct sim_node *node)
{
    if (!node->process)
        return;
    node->process->would_die = true;
    node->process->dies_in = (unsigned)world_between(STREAM_FAULTS, 1, 40);
}

void cluster_spare(struct sim_node *node)
{
    if (!node->process)
        return;
    node->process->would_die = false;
    node->process->dies_in = 0;
}

bool cluster_power_cut(struct sim_node *node)
{
    if (!node->formatted)
        return false;
    world_trace("node %u loses power", node->host.number + 1);
    network.power_cut_ns[node->host.number] = world.now_ns;
    cluster_kill(node);
    clients_host_down(node->host.number);
    streams_power_cut(&node->host);
    tiers_power_cut(&node->host);
    backups_power_cut(&node->host);
    watchers_power_cut(&node->host);
    disk_power_cut(&node->host);
    files_power_cut(&node->host);
    host_new_boot(&node->host);
    check_memory_lost(node->host.number);
    return true;
}

static bool identity_of(const struct sim_node *node, struct leat_identity *ret_identity)
{
    char path[LEAT_CONFIG_TEXT_BYTES + 32];
    snprintf(path, sizeof(path), "%s/identity", node->config.data_dir);
    struct sim_inode *file = path_find(path);
    return file &&
           inode_read(file, ret_identity, sizeof(*ret_identity), 0) == sizeof(*ret_identity);
}

/* What one of a worker's two vote slots says of node `about`; zeros: nothing. */
static struct leat_peer_pin pin_on_disk(const struct sim_node *node, unsigned worker,
                                        unsigned which, uint32_t about)
{
    struct {
        struct leat_vote_slot head;
        struct leat_peer_pin pins[LEAT_NODES_MAX];
    } slot;
    char path[LEAT_CONFIG_TEXT_BYTES + 32];
    snprintf(path, sizeof(path), "%s/w%u/votes", node->config.data_dir, worker);
    struct sim_inode *file = path_find(path);
    if (!file || inode_read(file, &slot, sizeof(slot),
                            (uint64_t)which * (LEAT_VOTE_SLOT_BYTES << draw.journal_doublings)) <
                     sizeof(slot))
        slot.head.peer_count = 0;
    for (uint32_t i = 0; i < slot.head.peer_count && i < LEAT_NODES_MAX; i++) {
        if (slot.pins[i].node_id == about)
            return slot.pins[i];
    }
    return (struct leat_peer_pin){0};
}

/* All others have this disk in both slots: one alone may be torn. */
static bool is_remembered_by_all(const struct sim_node *node, const struct leat_uuid *disk)
{
    for (unsigned i = 0; i < cluster.count * draw.workers * 2; i++) {
        const struct sim_node *other = &cluster.nodes[i / 2 / draw.workers];
        struct leat_peer_pin pin =
            pin_on_disk(other, (unsigned)(i / 2 % draw.workers), i % 2, node->host.number + 1);
        if (other != node && !cluster_is_out(other) && !leat_uuid_equal(&pin.node, disk))
            return false;
    }
    return true;
}

/* Whoever is asked for anything by it has to refuse. */
static void node_lose(struct sim_node *node, const char *how)
{
    node->lost = true;
    check_node_lost(node->host.number);
    world_trace("node %u %s", node->host.number + 1, how);
}

/* Without membership nobody can tell a new disk but who met the old one. */
bool cluster_wipe(struct sim_node *node)
{
    struct leat_identity identity;
    if (!node->formatted || cluster.cloned || !identity_of(node, &identity) ||
        !is_remembered_by_all(node, &identity.node))
        return false;
    cluster_power_cut(node);
    files_wipe(&node->host);
    node_lose(node, "has a new disk");
    node->life++; /* not before it is formatted */
    node_format(node);
    return true;
}

/* What a worker's vote slots say of the same worker of `about`: the least and the most of both. */
static void marks_on_disk(const struct sim_node *node, unsigned worker, uint32_t about,
                          uint32_t *ret_least_kept, uint32_t *ret_most_held)
{
    *ret_least_kept = UINT32_MAX;
    *ret_most_held = 0;
    for (unsigned i = 0; i < 2; i++) {
        struct leat_peer_mark mark = pin_on_disk(node, worker, i, about).marks[worker];
        if (mark.kept < *ret_least_kept)
            *ret_least_kept = mark.kept;
        if (mark.held > *ret_most_held)
            *ret_most_held = mark.held;
    }
}

static void image_make(const struct sim_node *node, struct sim_node *keeper)
{
    uint32_t kept;
    for (unsigned i = 0; i < cluster.count * draw.workers; i++) {
        unsigned other = (unsigned)(i / draw.workers), worker = (unsigned)(i % draw.workers);
        marks_on_disk(node, worker, other + 1, &kept, &keeper->image_marks[other][worker]);
    }
    keeper->image = files_image(&node->host);
}

void cluster_image(struct sim_node *node)
{
    image_make(node, node);
}

/* Whoever is there of the others would refuse the copy, and would after a power cut of its own. */
static bool image_is_old(const struct sim_node *node, const struct sim_node *keeper)
{
    uint32_t kept, held;
    for (unsigned i = 0; i < cluster.count * draw.workers; i++) {
        unsigned other = (unsigned)(i / draw.workers), worker = (unsigned)(i % draw.workers);
        if (&cluster.nodes[other] == node || cluster.nodes[other].lost)
            continue;
        marks_on_disk(&cluster.nodes[other], worker, node->host.number + 1, &kept, &held);
        if (kept <= keeper->image_marks[other][worker])
            return false;
    }
    return true;
}

bool cluster_roll_back(struct sim_node *node)
{
    if (cluster.cloned || !image_is_old(node, node))
        return false;
    if (world_draw(STREAM_FAULTS, 2)) {
        loss_restore_under_arenas(node);
    } else {
        cluster_power_cut(node);
        files_restore(&node->host, node->image);
    }
    node->image = NULL;
    node_lose(node, "has its disk of earlier");
    return true;
}

bool cluster_clone(struct sim_node *node)
{
    struct sim_node *clone = &cluster.nodes[SIM_CLONE];
    if (clone->formatted)
        cluster_kill(clone);
    else if (!cluster.cloned && node->formatted && !node->lost)
        image_make(cluster.cloned = node, clone);
    if (clone->formatted || !clone->image || !image_is_old(cluster.cloned, clone))
        return false;
    (void)node_new(SIM_CLONE);
    clone->config.node_id = cluster.cloned->config.node_id;
    clone->config.security = cluster.cloned->config.security; /* its certificate, or none */
    files_restore(&clone->host, clone->image);
    clone->image = NULL;
    clone->victim = clone->host.hurt = true; /* nobody asks that it starts */
    clone->formatted = true;
    node_lose(clone, "runs on an old copy of another's disk");
    node_start(clone, clone->life);
    return true;
}

void cluster_clone_end(void)
{
    struct sim_node *clone = &cluster.nodes[SIM_CLONE];
    if (!clone->formatted)
        return;
    clone->formatted = false;
    cluster_kill(clone);
}

bool cluster_stop_node(struct sim_node *node)
{
    if (!node->process || node->stopping)
        return false;
    node->stopping = true;
    process_signal(node->process);
    return true;
}

void cluster_stop_for_good(void)
{
    cluster.ends = true;
    for (unsigned i = 0; i < cluster.count; i++)
        cluster_stop_node(&cluster.nodes[i]);
}

void cluster_send_away(struct sim_node *node)
{
    uint64_t how = world_draw(STREAM_LATER, 3);
    node->away = true;
    world_trace("node %u is %s until the others have converged", node->host.number + 1,
                how < 2 ? "down" : "cut off");
    if (how == 0)
        cluster_kill(node);
    else if (how == 1)
        cluster_power_cut(node);
    else
        network_cut_off(node->host.number);
}

bool cluster_anyone_is_away(void)
{
    bool away = false;
    for (unsigned i = 0; i < cluster.count; i++)
        away |= cluster.nodes[i].away;
    return away;
}

void cluster_all_back(void)
{
    for (unsigned i = 0; i < cluster.count; i++)
        cluster.nodes[i].away = false;
    network_join();
    cluster_start_all();
}

void cluster_start_all(void)
{
    for (unsigned i = 0; i < cluster.count; i++) {
        if (!cluster.nodes[i].process)
            node_start(&cluster.nodes[i], cluster.nodes[i].life);
    }
}

const char *cluster_socket(unsigned node)
{
    const char *path = cluster.nodes[node].config.socket;
    const struct sim_inode *inode = path_find(path);
    return inode && inode->kind == INODE_SOCKET && inode->listener ? path : NULL;
}
