/* SPDX-License-Identifier: Apache-2.0 */
#include "reshape.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "check.h"
#include "client_private.h"
#include "cluster.h"
#include "draw.h"
#include "faults.h"
#include "network.h"
#include "roster.h"

#define ANSWER_NS     (11 * SIM_S) /* a node gives up after ten */
#define LOOK_NS       (2 * SIM_MS)
#define AGAIN_NS      (100 * SIM_MS) /* after a refusal */
#define UNFIT_NS      (2 * SIM_S)    /* a node with a hurt disk has not listened for so long */
#define REQUESTS_MOST 3u             /* at a time */
#define CREATORS      4u
#define NOBODY        UINT32_MAX

static struct {
    unsigned busy;
    unsigned idle_logs_asked;
    uint64_t healed_ns;
    /* A request whose answer was lost may still take effect, so these are no longer counted on. */
    bool may_leave[SIM_HOSTS_MAX];
    uint64_t listened_ns[SIM_HOSTS_MAX];
} all;

static uint64_t any(uint64_t bound)
{
    return world_draw(STREAM_RESHAPE, bound);
}

/* ---- requests ---- */

static int exchange(const char *socket, struct leat_control_cluster *request)
{
    struct client_reply reply;
    char text[LEAT_CONTROL_TEXT_BYTES_MAX + 1] = "";
    int descriptor = socket ? client_connect(socket) : -1, rc = LEAT_EAGAIN;
    request->head.magic = LEAT_CONTROL_MAGIC;
    request->head.version = LEAT_CONTROL_VERSION;
    request->head.kind = LEAT_CONTROL_CLUSTER;
    request->head.node_id = LEAT_CONTROL_KNOWS_INVOKE;
    for (unsigned i = 0; i < sizeof(request->head.change.request.bytes); i++)
        request->head.change.request.bytes[i] = (uint8_t)any(256);
    if (descriptor < 0 || send(descriptor, request, sizeof(*request), 0) != sizeof(*request))
        return LEAT_ENONODE;
    for (uint64_t until_ns = world.now_ns + ANSWER_NS; rc == LEAT_EAGAIN && world.now_ns < until_ns;
         rc = client_receive(descriptor, LEAT_CONTROL_CLUSTER, &reply, text))
        thread_sleep(LOOK_NS);
    close(descriptor);
    rc = rc == LEAT_OK ? reply.head.error : rc;
    world_trace("operation %u of node %u, log %u: %s %s", request->cluster.operation,
                request->cluster.node.node_id, request->cluster.log_id, leat_error_name(rc), text);
    fault_counts.reshape += rc == LEAT_OK;
    return rc;
}

static void *request_main(void *context)
{
    if (exchange(cluster_socket(sim_current->process->host->number), context) != LEAT_OK)
        thread_sleep(AGAIN_NS);
    all.busy--;
    return NULL;
}

/* A random active node for which `fits` holds; NOBODY: none. */
static unsigned any_active(bool (*fits)(const struct sim_node *node))
{
    unsigned chosen = NOBODY, seen = 0;
    for (unsigned i = 0; i < cluster.count; i++) {
        if (roster_state(i) == LEAT_NODE_ACTIVE && (!fits || fits(&cluster.nodes[i])) &&
            any(++seen) == 0)
            chosen = i;
    }
    return chosen;
}

static bool answers(const struct sim_node *node)
{
    return !cluster_is_out(node) && !node->away && cluster_socket(node->host.number);
}

static void ask(const struct leat_cluster_request *request)
{
    unsigned node = any_active(answers);
    if (node == NOBODY)
        return;
    struct leat_control_cluster *whole = sim_new(sizeof(*whole));
    whole->cluster = *request;
    all.busy++;
    process_start(&cluster.nodes[node].host, request_main, whole);
}

/* ---- nodes ---- */

static void add(unsigned replaced)
{
    unsigned node = cluster.count;
    if (node == SIM_CLONE)
        return;
    if (faults_are_on() && any(8) == 0) /* MB10: an id that was used must be refused */
        node = (unsigned)any(cluster.count);
    struct leat_cluster_request request = {.operation = LEAT_CLUSTER_ADD};
    cluster_describe(node, &request.node);
    if (replaced == NOBODY && node - (draw.nodes + draw.joiners) < draw.client_nodes)
        request.node.flags = LEAT_NODE_CLIENT;
    if (replaced != NOBODY) {
        request.node.replaces = replaced + 1;
        all.may_leave[replaced] = true;
    }
    ask(&request);
}

static unsigned nodes_in_table(void)
{
    return roster_count(LEAT_NODE_JOINING) + roster_count(LEAT_NODE_ACTIVE) +
           roster_count(LEAT_NODE_LEAVING);
}

static unsigned any_to_go(void)
{
    unsigned node = any_active(cluster_is_out);
    return node != NOBODY && any(4) != 0 ? node : any_active(NULL);
}

static void do_add(void)
{
    if (nodes_in_table() < draw.nodes_most)
        add(NOBODY);
}

static void do_replace(void)
{
    unsigned node = any_to_go();
    if (node != NOBODY && nodes_in_table() <= draw.nodes_most)
        add(node);
}

static void do_remove(void)
{
    unsigned node = any_to_go(), staying = 0;
    for (unsigned i = 0; i < cluster.count; i++)
        staying += i != node && roster_state(i) == LEAT_NODE_ACTIVE && !all.may_leave[i] &&
                   !cluster.nodes[i].is_client;
    if (node == NOBODY || staying < draw.voters_least)
        return;
    all.may_leave[node] = true;
    ask(&(struct leat_cluster_request){.operation = LEAT_CLUSTER_REMOVE, .node.node_id = node + 1});
}

static void do_drain(void)
{
    unsigned node = any_active(NULL);
    const struct leat_node_row *row = roster_row(node);
    bool ends = row && row->flags & LEAT_NODE_DRAINED;
    if (node != NOBODY)
        ask(&(struct leat_cluster_request){
            .operation = LEAT_CLUSTER_DRAIN,
            .node = {.node_id = node + 1, .flags = ends ? 0 : LEAT_NODE_DRAINED}});
}

/* It is refused for a node without a rack. */
static void do_prefer(void)
{
    const struct leat_node_row *row = roster_row(any_active(NULL));
    struct leat_cluster_request request = {.operation = LEAT_CLUSTER_PREFER};
    if (!row)
        return;
    memcpy(request.node.rack, row->rack, LEAT_RACK_BYTES);
    request.node.flags = leat_node_is_preferred(row) ? 0 : LEAT_NODE_PREFERRED;
    ask(&request);
}

/* One at a time: two nodes that have both moved find each other only through a third. */
static void do_readdress(void)
{
    for (unsigned i = 0; i < cluster.count; i++) {
        const struct leat_node_row *row = roster_row(i);
        if (row && row->address.ipv4 != cluster.nodes[i].ipv4)
            return;
    }
    unsigned node = any_active(answers);
    if (roster.is_on && node != NOBODY)
        cluster_readdress(&cluster.nodes[node]);
}

/* ---- logs ---- */

static uint32_t any_replica_count(void)
{
    unsigned active = roster_count(LEAT_NODE_ACTIVE), count = 1 + 2 * (unsigned)any(3);
    while (count > active && count > 1)
        count -= 2;
    return count < draw.voters_least ? (uint32_t)draw.voters_least : count;
}

static void do_move(void)
{
    struct leat_cluster_request request = {.operation = LEAT_CLUSTER_MOVE,
                                           .log_id = (uint32_t)any(draw.logs + 1)};
    unsigned wanted = any_replica_count(), left = roster_count(LEAT_NODE_ACTIVE);
    for (unsigned i = 0; i < cluster.count; i++) {
        if (roster_state(i) == LEAT_NODE_ACTIVE && !cluster.nodes[i].is_client &&
            any(left--) < wanted - request.count)
            request.node_ids[request.count++] = i + 1;
    }
    if (draw.client_nodes > 0 && any(8) == 0) /* CN1: it must be refused */
        request.node_ids[0] = (uint32_t)(draw.nodes + draw.joiners + 1);
    if (request.count == wanted)
        ask(&request);
}

static void do_cancel(void)
{
    struct leat_cluster_request request = {.operation = LEAT_CLUSTER_CANCEL};
    unsigned seen = 0;
    for (unsigned i = 0; i < cluster.count; i++) {
        enum leat_node_state state = roster_state(i);
        if ((state == LEAT_NODE_JOINING || state == LEAT_NODE_LEAVING) && any(++seen) == 0)
            request.node.node_id = i + 1;
    }
    for (uint32_t id = 0; id <= draw.logs; id++) {
        if (roster.placements[id].moving && any(++seen) == 0)
            request = (struct leat_cluster_request){.operation = LEAT_CLUSTER_CANCEL, .log_id = id};
    }
    if (request.node.node_id != 0)
        all.may_leave[request.node.node_id - 1] = true;
    if (seen > 0)
        ask(&request);
}

static int create(const char *socket, const struct leat_log_entry *settings, uint32_t replicas)
{
    struct leat_control_cluster request = {
        .head.change = {.operation = LEAT_CATALOGUE_CREATE,
                        .row = {.segment_bytes = settings->segment_bytes,
                                .arena_bytes = settings->arena_bytes,
                                .entry_bytes_max = settings->entry_bytes_max,
                                .flags = settings->accepts_replicated ? LEAT_BASE_ACCEPTS_REPLICATED
                                                                      : 0}},
        .cluster = {.operation = LEAT_CLUSTER_CREATE, .count = replicas}};
    request.head.change.row.flags |= draw.idle_after_ms > 0 ? LEAT_BASE_SPARSE : 0;
    memcpy(request.head.change.row.name, settings->name, strlen(settings->name));
    return exchange(socket, &request);
}

bool reshape_create(const char *socket, const struct leat_log_entry *settings)
{
    return create(socket, settings, any_replica_count()) == LEAT_OK;
}

void reshape_once(void)
{
    static const struct {
        enum reshape_kind kind;
        void (*run)(void);
    } choices[] = {
        {RESHAPE_ADD, do_add},       {RESHAPE_ADD, do_add},
        {RESHAPE_MOVE, do_move},     {RESHAPE_MOVE, do_move},
        {RESHAPE_MOVE, do_move},     {RESHAPE_REPLACE, do_replace},
        {RESHAPE_REMOVE, do_remove}, {RESHAPE_CANCEL, do_cancel},
        {RESHAPE_DRAIN, do_drain},   {RESHAPE_READDRESS, do_readdress},
        {RESHAPE_DRAIN, do_prefer},
    };
    unsigned chosen = (unsigned)any(sizeof(choices) / sizeof(choices[0]));
    while (draw.reshapes != 0 && !(draw.reshapes & choices[chosen].kind))
        chosen = (unsigned)any(sizeof(choices) / sizeof(choices[0]));
    if (all.busy < REQUESTS_MOST)
        choices[chosen].run();
}

/* ---- before and after the faults ---- */

/* MB12: until the cluster has grown, a new node reaches a founder that leads log 0 only through the
 * others. Nodes of an older release relay nothing, and neither do those that begin to encrypt
 * (FT6). */
static void joins_cut(bool has_grown)
{
    unsigned leader = NOBODY;
    if (draw.cut_joins == 0 || draw.nodes < 3 || draw.encrypt == 2)
        return;
    (void)check_leader(0, &leader);
    for (unsigned node = (unsigned)draw.nodes; node < draw.nodes + draw.joiners + draw.client_nodes;
         node++) {
        for (unsigned founder = 0; founder < draw.nodes; founder++) {
            bool is_cut = founder == leader && !has_grown;
            network.links[node][founder].cut = is_cut && draw.cut_joins != 3;
            network.links[founder][node].cut = is_cut && draw.cut_joins != 2;
        }
    }
}

bool reshape_has_grown(const char **ret_why)
{
    bool is_short = cluster.count < draw.nodes + draw.joiners + draw.client_nodes;
    if (is_short && all.busy == 0)
        add(NOBODY);
    *ret_why = "a node is not added";
    bool has_grown = !is_short && all.busy == 0 && roster_is_settled(ret_why);
    joins_cut(has_grown);
    return has_grown;
}

static void *fill_main(void *context)
{
    struct leat_log_entry settings = {
        .segment_bytes = 1u << 20, .arena_bytes = 2u << 20, .entry_bytes_max = 1u << 10};
    const char *socket = cluster_socket(sim_current->process->host->number);
    (void)context;
    while (all.idle_logs_asked < draw.idle_logs && !world.failed) {
        snprintf(settings.name, sizeof(settings.name), "idle-%u", all.idle_logs_asked++);
        int rc = create(socket, &settings, 3);
        if (rc != LEAT_OK)
            world_fail("L1", "a cluster without faults does not create %s: %s", settings.name,
                       leat_error_name(rc));
    }
    all.busy--;
    return NULL;
}

bool reshape_has_filled(const char **ret_why)
{
    while (all.idle_logs_asked < draw.idle_logs && all.busy < CREATORS) {
        all.busy++;
        process_start(&cluster.nodes[any_active(answers)].host, fill_main, NULL);
    }
    *ret_why = "a log is not created";
    return all.busy == 0;
}

static bool is_unfit(const struct sim_node *node)
{
    uint64_t listened_ns = all.listened_ns[node->host.number];
    return cluster_is_out(node) ||
           (node->host.hurt && !draw.beyond && world.now_ns - listened_ns > UNFIT_NS);
}

bool reshape_has_mended(const char **ret_why)
{
    *ret_why = "a lost node is not replaced, or a request not answered";
    if (!draw_reshapes())
        return true;
    if (all.healed_ns == 0)
        all.healed_ns = world.now_ns;
    for (unsigned i = 0; i < cluster.count; i++) {
        if (cluster_socket(i) || cluster.nodes[i].away || all.listened_ns[i] == 0)
            all.listened_ns[i] = world.now_ns;
        /* MB12: a node that has moved cannot tell a leader that it does not know */
        const struct leat_node_row *row = roster_row(i);
        if (row && row->address.ipv4 != cluster.nodes[i].ipv4 &&
            world.now_ns - all.healed_ns > UNFIT_NS)
            cluster_relist(&cluster.nodes[i]);
    }
    unsigned node = all.busy == 0 ? any_active(is_unfit) : NOBODY;
    if (node == NOBODY)
        return all.busy == 0;
    if (!cluster_is_out(&cluster.nodes[node]))
        cluster_destroy(&cluster.nodes[node]);
    add(node);
    return false;
}

bool reshape_may_leave(unsigned node)
{
    return all.may_leave[node];
}
