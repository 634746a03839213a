/* SPDX-License-Identifier: Apache-2.0
 *
 * Changes a private cluster's nodes and placement through libleat, as an operator would. See
 * members.h.
 */
#include "members.h"

#include <cjson/cJSON.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "leat/leat.h"

#define MEMBERS_WAIT_NS 600000000000u
#define MEMBERS_LEAD_NS 60000000000u
#define MEMBERS_LOOK_US 50000u

static int members_fail(const char *what, int rc, const char *why)
{
    if (!bench_interrupted)
        fprintf(stderr, "logbench: %s: %s\n", what, why[0] ? why : leat_error_text(rc));
    return 1;
}

/* The caller's to cJSON_Delete(); NULL after a line. */
static cJSON *view_of(const struct bench_cluster *cluster, unsigned index)
{
    cJSON *view;
    int rc = leat_json_ask(leat_cluster_status, cluster->sockets[index], &view);
    if (!view)
        bench_fail("the cluster view", rc);
    return view;
}

static bool view_is_settled(const cJSON *view)
{
    const cJSON *row;
    bool settled = true;
    cJSON_ArrayForEach(row, cJSON_GetObjectItem(view, "nodes"))
    {
        const char *state = cJSON_GetStringValue(cJSON_GetObjectItem(row, "state"));
        settled &= state && strcmp(state, "active") == 0;
    }
    cJSON_ArrayForEach(row, cJSON_GetObjectItem(view, "logs"))
    {
        settled &=
            cJSON_IsFalse(cJSON_GetObjectItem(row, "moving")) && leat_json_number(row, "leader");
    }
    return settled;
}

/* The planner starts a move shortly after the one before has ended, so one look is not enough. */
int members_settle(const struct bench_options *options, const struct bench_cluster *cluster)
{
    const unsigned looks_needed = 1000000 / MEMBERS_LOOK_US;
    uint64_t end_ns = leat_clock_monotonic_ns() + MEMBERS_WAIT_NS;
    unsigned looks = 0;
    progress(options, "waiting until no log moves");
    while (leat_clock_monotonic_ns() < end_ns && !bench_interrupted) {
        cJSON *view = view_of(cluster, 0);
        if (!view)
            return 1;
        looks = view_is_settled(view) ? looks + 1 : 0;
        cJSON_Delete(view);
        if (looks == looks_needed)
            return 0;
        usleep(MEMBERS_LOOK_US);
    }
    return members_fail("waiting for the cluster to settle", LEAT_EDEADLINE, "");
}

static int members_add(const struct bench_options *options, struct bench_cluster *cluster)
{
    char address[BENCH_ADDRESS_BYTES], why[256] = "";
    const struct leat_new_node node = {.address = address, .node = cluster->count + 1};
    uint32_t node_id = 0;
    progress(options, "cluster: node %u", node.node);
    cluster_address(cluster, node.node, address);
    int rc = leat_cluster_add(cluster->sockets[0], &node, &node_id, why, sizeof(why));
    if (rc != LEAT_OK)
        return members_fail("adding a node", rc, why);
    cJSON *view = view_of(cluster, 0);
    const char *token = cJSON_GetStringValue(
        cJSON_GetObjectItem(leat_json_row(view, "nodes", "id", node_id), "token"));
    int failed = !token || cluster_join(options, cluster, token);
    cJSON_Delete(view);
    if (failed && !bench_interrupted) {
        fprintf(stderr, "logbench: node %u did not join\n", node_id);
        cluster_say_logs(cluster);
    }
    return failed;
}

int members_grow(const struct bench_options *options, struct bench_cluster *cluster, unsigned count)
{
    while (cluster->count < count) {
        if (bench_interrupted || members_add(options, cluster))
            return 1;
    }
    return members_settle(options, cluster);
}

int members_start(const struct bench_options *options, struct bench_cluster *cluster)
{
    char why[256] = "";
    const struct leat_log_entry settings = {.name = "bench", .accepts_replicated = true};
    if (cluster_start(options, cluster))
        return 1;
    cluster->log_ids = calloc(1, sizeof(*cluster->log_ids));
    if (!cluster->log_ids)
        return members_fail("making the log", LEAT_ENOMEM, "");
    int rc = leat_log_create_replicas(cluster->sockets[0], &settings, MEMBERS_REPLICAS,
                                      MEMBERS_LEAD_NS, cluster->log_ids, why, sizeof(why));
    cluster->leader = 0;
    return rc == LEAT_OK ? members_lead(cluster, 1) : members_fail("making the log", rc, why);
}

void members_stop(struct bench_cluster *cluster)
{
    cluster_stop(cluster);
    free(cluster->log_ids);
    cluster->log_ids = NULL;
}

int members_look(const struct bench_cluster *cluster, unsigned index, struct members_log *ret_log)
{
    cJSON *view = view_of(cluster, index);
    const cJSON *row = leat_json_row(view, "logs", "id", cluster->log_ids[0]), *item;
    if (!view)
        return 1;
    *ret_log = (struct members_log){.moving = cJSON_IsTrue(cJSON_GetObjectItem(row, "moving")),
                                    .leader = (uint32_t)leat_json_number(row, "leader")};
    cJSON_ArrayForEach(item, cJSON_GetObjectItem(row, "replicas"))
    {
        ret_log->replicas |= 1ull << (item->valueint - 1);
    }
    cJSON_ArrayForEach(item, cJSON_GetObjectItem(row, "rebuilding"))
    {
        ret_log->done_bytes += leat_json_number(item, "done_bytes");
    }
    cJSON_Delete(view);
    return 0;
}

int members_lead(const struct bench_cluster *cluster, uint32_t node_id)
{
    char why[256] = "";
    struct members_log log;
    uint64_t end_ns = leat_clock_monotonic_ns() + MEMBERS_LEAD_NS;
    while (leat_clock_monotonic_ns() < end_ns && !bench_interrupted) {
        if (members_look(cluster, node_id - 1, &log))
            return 1;
        if (log.leader == node_id)
            return 0;
        if (log.leader != 0) /* refused while the node lags: asked again */
            leat_transfer(cluster->sockets[log.leader - 1], cluster->log_ids[0], node_id, why,
                          sizeof(why));
        usleep(5000);
    }
    return members_fail("choosing the log's leader", LEAT_EDEADLINE, why);
}

int members_move(const struct bench_cluster *cluster, const uint32_t node_ids[MEMBERS_REPLICAS])
{
    char why[256] = "";
    int rc = leat_log_move(cluster->sockets[0], cluster->log_ids[0], node_ids, MEMBERS_REPLICAS,
                           why, sizeof(why));
    return rc == LEAT_OK ? 0 : members_fail("moving the log", rc, why);
}

int members_await(const struct bench_cluster *cluster, unsigned index,
                  const uint32_t node_ids[MEMBERS_REPLICAS], unsigned look_us)
{
    struct members_log log;
    uint64_t end_ns = leat_clock_monotonic_ns() + MEMBERS_WAIT_NS, wanted = 0;
    for (unsigned i = 0; i < MEMBERS_REPLICAS; i++)
        wanted |= 1ull << (node_ids[i] - 1);
    while (leat_clock_monotonic_ns() < end_ns && !bench_interrupted) {
        if (members_look(cluster, index, &log))
            return 1;
        if (!log.moving && log.replicas == wanted && log.leader != 0 &&
            (wanted >> (log.leader - 1) & 1) != 0)
            return 0;
        usleep(look_us);
    }
    return members_fail("waiting for the move", LEAT_EDEADLINE, "");
}

static int by_value(const void *a, const void *b)
{
    const double *first = a, *second = b;
    return (*first > *second) - (*first < *second);
}

double members_median(double *values, unsigned count)
{
    qsort(values, count, sizeof(*values), by_value);
    return (values[(count - 1) / 2] + values[count / 2]) / 2;
}
