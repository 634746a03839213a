/* SPDX-License-Identifier: Apache-2.0
 *
 * The node table and the placements under any requests, any health of the nodes and any CLUSTER
 * frames (placement_steps.h). Whatever the leader accepts or plans must apply, and the planner must
 * come to rest.
 */
#include "placement.h"

#include "fuzz.h"
#include "leat/error.h"
#include "placement_steps.h"

#define PLANS_MAX 2000u
#define LOGS_MAX  24u

static struct node_catalogue catalogue;
static struct node_health health;
static struct node_space space;
static uint32_t rows_used; /* the most that the catalogue has had during this input */

/* Clearing the rows of all possible logs would take most of an input's time. */
static void catalogue_clear(void)
{
    memset(catalogue.placements, 0, rows_used * sizeof(catalogue.placements[0]));
    memset(catalogue.labels, 0, rows_used * sizeof(catalogue.labels[0]));
    memset(&catalogue, 0,
           offsetof(struct node_catalogue, rows) + rows_used * sizeof(catalogue.rows[0]));
    rows_used = 2;
}

static void apply(const struct leat_cluster_payload *payload)
{
    LEAT_ASSERT(catalogue_apply_cluster(&catalogue, payload) == LEAT_OK);
}

static void found(unsigned founder_count)
{
    const struct leat_catalogue_row rows[2] = {
        {.log_id = 0, .name = "catalogue", .arena_bytes = LEAT_ARENA_BYTES_MIN},
        {.log_id = 1, .name = "default", .arena_bytes = LEAT_ARENA_BYTES_MIN}};
    catalogue_clear();
    catalogue_load(&catalogue, rows, 2);
    for (unsigned i = 0; i < founder_count; i++)
        apply(&(struct leat_cluster_payload){.effect = LEAT_EFFECT_NODE,
                                             .index = (uint16_t)i,
                                             .node = {.node_id = i + 1u,
                                                      .state = LEAT_NODE_ACTIVE,
                                                      .address = {.ipv4 = i + 1u, .port = 7400}}});
    apply(&(struct leat_cluster_payload){.effect = LEAT_EFFECT_LEVEL,
                                         .result = LEAT_FEATURE_LEVEL_MEMBERSHIP});
    health = (struct node_health){.live = UINT64_MAX};
}

static void step_request(struct fuzz_input *input)
{
    struct leat_cluster_request request;
    struct leat_cluster_payload payload;
    char why[256] = "";
    fuzz_take(input, &request, sizeof(request));
    if (changes_judge(&catalogue, &health, &request, &payload, why, sizeof(why)) == LEAT_OK)
        apply(&payload);
    else
        LEAT_ASSERT(why[0] != 0);
}

static void step_create(struct fuzz_input *input)
{
    const struct node_catalogue_limits limits = {.unlimited = true, .window_bytes = 512u << 10};
    struct leat_catalogue_payload change = {.operation = LEAT_CATALOGUE_CREATE,
                                            .row = {.entry_bytes_max = LEAT_ENTRY_BYTES_MIN,
                                                    .segment_bytes = LEAT_SEGMENT_BYTES_MIN,
                                                    .arena_bytes = LEAT_ARENA_BYTES_MIN}};
    struct leat_cluster_payload payload;
    char why[256];
    change.row.name[0] = (char)('a' + fuzz_u8(input) % 26);
    if (changes_judge_create(&catalogue, &health, &limits, 1, &change, fuzz_u8(input), &payload,
                             why, sizeof(why)) == LEAT_OK &&
        catalogue.count < LOGS_MAX)
        apply(&payload);
}

/* The disks follow from the two words, so that older inputs keep their meaning. */
static void step_health(struct fuzz_input *input)
{
    uint64_t live = fuzz_u64(input);
    uint64_t other = fuzz_u64(input);
    health = (struct node_health){.live = live,
                                  .dead = other & ~live,
                                  .unwritable = other & live,
                                  .full = other & live & other >> 8,
                                  .steady = live & ~other,
                                  .balances = true,
                                  .space = &space};
    space.known = ~(other >> 16);
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        space.total_bytes[i] = 256u << 20;
        space.free_bytes[i] = (~other >> i & 255) << 20;
        space.log_bytes[i] = (other >> (63 - i) & 127) << 20;
    }
}

static void step_plan(void)
{
    struct leat_cluster_payload payload;
    for (unsigned count = 0; planner_next(&catalogue, &health, &payload); count++) {
        LEAT_ASSERT(count < PLANS_MAX);
        apply(&payload);
    }
}

static void step_frame(struct fuzz_input *input)
{
    struct leat_cluster_payload payload;
    fuzz_take(input, &payload, sizeof(payload));
    int rc = catalogue_apply_cluster(&catalogue, &payload);
    LEAT_ASSERT(rc == LEAT_OK || rc == LEAT_ECORRUPT);
}

static void step(struct fuzz_input *input)
{
    switch ((enum placement_step)(fuzz_u8(input) % PLACEMENT_STEPS)) {
    case PLACEMENT_REQUEST:
        step_request(input);
        break;
    case PLACEMENT_CREATE:
        step_create(input);
        break;
    case PLACEMENT_HEALTH:
        step_health(input);
        break;
    case PLACEMENT_PLAN:
        step_plan();
        break;
    case PLACEMENT_FRAME:
        step_frame(input);
        break;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    struct fuzz_input input = {bytes, length};
    found(1 + fuzz_u8(&input) % LEAT_MEMBERS_MAX);
    while (input.left > 0) {
        uint32_t last_node_id = catalogue.last_node_id;
        step(&input);
        rows_used = catalogue.count > rows_used ? catalogue.count : rows_used;
        LEAT_ASSERT(catalogue.last_node_id >= last_node_id);
        for (uint32_t i = 0; i < catalogue.count; i++)
            LEAT_ASSERT(catalogue.placements[i].holder_count == 0 ||
                        leat_placement_is_sane(&catalogue.placements[i], catalogue.nodes));
    }
    return 0;
}
