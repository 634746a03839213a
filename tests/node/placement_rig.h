/* SPDX-License-Identifier: Apache-2.0
 *
 * A catalogue whose moves end at once, for the tests of the planner. Node N has row N - 1.
 */
#ifndef LEAT_TESTS_PLACEMENT_RIG_H
#define LEAT_TESTS_PLACEMENT_RIG_H

#include "../unit_test.h"
#include "plan.h"

#define MIB (1ull << 20)

static struct node_catalogue catalogue;
static struct node_health health;
static char why[256];

static inline int ask(struct leat_cluster_request request)
{
    struct leat_cluster_payload payload;
    int rc = changes_judge(&catalogue, &health, &request, &payload, why, sizeof(why));
    if (rc == LEAT_OK)
        assert_int_equal(catalogue_apply_cluster(&catalogue, &payload), LEAT_OK);
    return rc;
}

static inline int ask_of(enum leat_cluster_operation operation, uint32_t node_id)
{
    return ask((struct leat_cluster_request){.operation = operation, .node.node_id = node_id});
}

static inline struct leat_node_row described(uint32_t id, char rack)
{
    return (struct leat_node_row){.node_id = id,
                                  .state = LEAT_NODE_ACTIVE,
                                  .worker_count = 1,
                                  .disk = {{(uint8_t)id}},
                                  .budget_mib = 4096,
                                  .address = {.ipv4 = id, .port = 7400},
                                  .rack = {rack}};
}

static inline int add(uint32_t id, uint32_t replaces)
{
    struct leat_cluster_request request = {.operation = LEAT_CLUSTER_ADD, .node = described(id, 0)};
    request.node.replaces = replaces;
    return ask(request);
}

static inline void arrive(uint32_t id, char rack)
{
    assert_int_equal(ask((struct leat_cluster_request){.operation = LEAT_CLUSTER_DESCRIBE,
                                                       .node = described(id, rack)}),
                     LEAT_OK);
}

/* Three founders, then a node for each further letter. */
static inline void found(const char *racks)
{
    const struct leat_catalogue_row rows[] = {
        {.name = "catalogue", .arena_bytes = 2 * MIB},
        {.name = "default", .log_id = 1, .arena_bytes = 2 * MIB}};
    memset(&catalogue, 0, sizeof(catalogue));
    catalogue_load(&catalogue, rows, 2);
    health = (struct node_health){.live = UINT64_MAX};
    for (uint16_t i = 0; i < 3; i++) {
        const struct leat_cluster_payload row = {
            .effect = LEAT_EFFECT_NODE, .index = i, .node = described(i + 1u, racks[i])};
        assert_int_equal(catalogue_apply_cluster(&catalogue, &row), LEAT_OK);
    }
    const struct leat_cluster_payload level = {.effect = LEAT_EFFECT_LEVEL,
                                               .result = LEAT_FEATURE_LEVEL_MEMBERSHIP};
    assert_int_equal(catalogue_apply_cluster(&catalogue, &level), LEAT_OK);
    for (uint32_t i = 3; racks[i]; i++) {
        assert_int_equal(add(i + 1, 0), LEAT_OK);
        arrive(i + 1, racks[i]);
    }
}

static inline int create(uint32_t factor, uint64_t arena_bytes)
{
    const struct node_catalogue_limits limits = {.window_bytes = 4 * MIB, .unlimited = true};
    struct leat_catalogue_payload change = {
        .operation = LEAT_CATALOGUE_CREATE,
        .row = {.segment_bytes = MIB, .arena_bytes = arena_bytes}};
    struct leat_cluster_payload payload;
    snprintf(change.row.name, sizeof(change.row.name), "log%u", catalogue.count);
    int rc = changes_judge_create(&catalogue, &health, &limits, 1, &change, factor, &payload, why,
                                  sizeof(why));
    if (rc == LEAT_OK)
        assert_int_equal(catalogue_apply_cluster(&catalogue, &payload), LEAT_OK);
    return rc;
}

/* A plan that pauses after each log, in memory that an earlier one has used, finds the same. */
static inline bool plan_both_ways(struct leat_cluster_payload *ret_payload)
{
    static struct plan stepped;
    bool has_change = planner_next(&catalogue, &health, ret_payload);
    plan_begin(&stepped, &catalogue, &health);
    while (!plan_step(&stepped, 1))
        continue;
    assert_int_equal(stepped.has_change, has_change);
    if (has_change)
        assert_memory_equal(&stepped.change, ret_payload, sizeof(*ret_payload));
    return has_change;
}

/* Returns how many changes the planner made. */
static inline unsigned plan(void)
{
    struct leat_cluster_payload payload;
    unsigned count = 0;
    for (; plan_both_ways(&payload); count++) {
        assert_int_equal(catalogue_apply_cluster(&catalogue, &payload), LEAT_OK);
        assert_in_range(count, 0, 10000);
    }
    return count;
}

static inline int moved(uint32_t log_id, uint32_t version)
{
    return ask((struct leat_cluster_request){
        .operation = LEAT_CLUSTER_MOVED, .log_id = log_id, .version = version});
}

static inline void settle(void)
{
    for (bool moves = true; moves;) {
        moves = plan() > 0;
        for (uint32_t i = 0; i < catalogue.count; i++) {
            const struct leat_placement_row *row = &catalogue.placements[i];
            moves |= row->moving && moved(row->log_id, row->version) == LEAT_OK;
        }
    }
}

static inline uint64_t target(uint32_t log_id)
{
    const struct leat_placement_row *row = catalogue_placement(&catalogue, log_id);
    return placement_nodes(row, row->target);
}

static inline int move(uint32_t log_id, uint32_t a, uint32_t b, uint32_t c)
{
    return ask((struct leat_cluster_request){
        .operation = LEAT_CLUSTER_MOVE, .log_id = log_id, .count = 3, .node_ids = {a, b, c}});
}

#endif
