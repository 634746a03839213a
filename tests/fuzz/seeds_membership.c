/* SPDX-License-Identifier: Apache-2.0
 *
 * See seeds.h: the seeds with configurations, node tables and placements.
 */
#include "base/local/control.h"
#include "fuzz.h"
#include "placement_steps.h"
#include "seeds.h"
#include "storage/format.h"

static const struct leat_log_config joint = {.epoch = 3,
                                             .version = 1,
                                             .voters = 0xe,
                                             .old_voters = 0x7,
                                             .count = 4,
                                             .replicas = {{1, 0}, {2, 0}, {3, 0}, {4, 1}}};

static struct leat_node_row node_row(uint32_t node_id)
{
    return (struct leat_node_row){.node_id = node_id,
                                  .state = LEAT_NODE_ACTIVE,
                                  .worker_count = 1,
                                  .disk = {{(uint8_t)node_id}},
                                  .budget_mib = 64,
                                  .address = {.ipv4 = node_id, .port = 7400},
                                  .rack = "a"};
}

static struct leat_placement_row placement_row(uint32_t log_id)
{
    return (struct leat_placement_row){.log_id = log_id,
                                       .version = 1,
                                       .leader_id = 2,
                                       .target = 0xe,
                                       .settled = 0x7,
                                       .factor = 3,
                                       .founder_count = 3,
                                       .holder_count = 4,
                                       .moving = 1,
                                       .founders = {1, 2, 3},
                                       .rows = {0, 1, 2, 3},
                                       .names = {0, 0, 0, 1}};
}

static void put_frame(unsigned type, const void *payload, size_t payload_bytes)
{
    const struct leat_frame frame = {.length_bytes = (uint32_t)(sizeof(frame) + payload_bytes),
                                     .type_flags = type};
    seed_put(&frame, sizeof(frame));
    seed_put(payload, payload_bytes);
}

void seed_membership_frames(void)
{
    const struct leat_cluster_payload payload = {.effect = LEAT_EFFECT_NODE, .node = node_row(4)};
    put_frame(LEAT_FRAME_CONFIG, &joint, sizeof(joint));
    put_frame(LEAT_FRAME_CLUSTER, &payload, sizeof(payload));
}

void seed_membership_base(const void *genesis, size_t genesis_bytes)
{
    struct leat_base_head head;
    memcpy(&head, genesis, sizeof(head));
    head.version = LEAT_BASE_VERSION_MEMBERSHIP;
    head.config_epoch = joint.epoch;
    head.position = LEAT_SEGMENT_BYTES_MIN;
    head.feature_level = LEAT_FEATURE_LEVEL_MEMBERSHIP;
    head.last_node_id = joint.count;
    seed_put(&head, sizeof(head));
    seed_put((const uint8_t *)genesis + sizeof(head), genesis_bytes - sizeof(head));
    seed_put(&joint, sizeof(joint));
    for (uint32_t id = 1; id <= LEAT_NODES_MAX; id++) {
        const struct leat_node_row row =
            id <= joint.count ? node_row(id) : (struct leat_node_row){0};
        seed_put(&row, sizeof(row));
    }
    for (uint32_t id = 0; id < head.catalogue_count; id++) {
        const struct leat_placement_row row = placement_row(id);
        seed_put(&row, sizeof(row));
    }
}

static void seeds_named_votes(void)
{
    const struct leat_peer_pin pins[9] = {{.node_id = 2}, {.node_id = 70}};
    const struct leat_vote votes[2] = {{0, 1, 2, 70}, {1, 1, 2, LEAT_VOTED_RETIRED}};
    const struct leat_vote_replica replicas[2] = {{LEAT_NAME_MIRROR, 0, 0}, {3, 2, 4096}};
    const struct leat_vote_slot head = {
        .version = LEAT_VOTES_VERSION_MEMBERSHIP, .sequence = 1, .vote_count = 2, .peer_count = 9};
    seed_u8(FUZZ_FIT);
    seed_u16(sizeof(head) + sizeof(pins) + sizeof(votes) + sizeof(replicas));
    seed_put(&head, sizeof(head));
    seed_put(pins, sizeof(pins));
    seed_put(votes, sizeof(votes));
    seed_put(replicas, sizeof(replicas));
    seed_end("votes", "names");
}

static void seeds_cluster_control(void)
{
    const struct leat_control_cluster request = {
        .head = {.magic = LEAT_CONTROL_MAGIC,
                 .version = LEAT_CONTROL_VERSION,
                 .kind = LEAT_CONTROL_CLUSTER,
                 .node_id = LEAT_CONTROL_KNOWS_INVOKE,
                 .change.request = {{1}}},
        .cluster = {.operation = LEAT_CLUSTER_ADD, .node = node_row(4)}};
    seed_u16(sizeof(request));
    seed_put(&request, sizeof(request));
    seed_end("control", "cluster");
}

static void put_request(struct leat_cluster_request request)
{
    seed_u8(PLACEMENT_REQUEST);
    seed_put(&request, sizeof(request));
    seed_u8(PLACEMENT_PLAN);
}

static void put_node(unsigned operation, uint32_t node_id, uint32_t replaces)
{
    struct leat_cluster_request request = {.operation = operation, .node = node_row(node_id)};
    request.node.replaces = replaces;
    request.node.flags = operation == LEAT_CLUSTER_DRAIN ? LEAT_NODE_DRAINED : 0;
    put_request(request);
}

static void put_moved(uint32_t version)
{
    for (uint32_t log_id = 0; log_id < 3; log_id++)
        put_request((struct leat_cluster_request){
            .operation = LEAT_CLUSTER_MOVED, .log_id = log_id, .version = version});
}

static void seeds_placement(void)
{
    const struct leat_cluster_payload frame = {.effect = LEAT_EFFECT_PLACE,
                                               .placement = placement_row(1)};
    seed_u8(2);
    seed_put((const uint8_t[]){PLACEMENT_CREATE, 0, 3}, 3);
    put_node(LEAT_CLUSTER_ADD, 4, 1);
    put_node(LEAT_CLUSTER_DESCRIBE, 4, 0);
    seed_u8(PLACEMENT_FRAME);
    seed_put(&frame, sizeof(frame));
    put_moved(1);
    put_node(LEAT_CLUSTER_ADD, 5, 0);
    put_node(LEAT_CLUSTER_DESCRIBE, 5, 0);
    put_moved(2);
    put_node(LEAT_CLUSTER_DRAIN, 2, 0);
    put_request((struct leat_cluster_request){
        .operation = LEAT_CLUSTER_MOVE, .log_id = 2, .count = 3, .node_ids = {3, 4, 5}});
    put_request((struct leat_cluster_request){.operation = LEAT_CLUSTER_CANCEL, .log_id = 2});
    put_node(LEAT_CLUSTER_REMOVE, 3, 0);
    put_node(LEAT_CLUSTER_CANCEL, 3, 0);
    seed_u8(PLACEMENT_HEALTH);
    seed_u64(~2ull);
    seed_u64(2);
    seed_u8(PLACEMENT_PLAN);
    seed_end("placement", "life");
}

void seeds_membership(void)
{
    seeds_named_votes();
    seeds_cluster_control();
    seeds_placement();
}
