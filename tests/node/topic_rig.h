/* SPDX-License-Identifier: Apache-2.0
 *
 * A catalogue of three nodes, and requests about topics as its leader would judge and apply them.
 */
#ifndef LEAT_TESTS_TOPIC_RIG_H
#define LEAT_TESTS_TOPIC_RIG_H

#include <string.h>

#include "base/assert.h"
#include "topics.h"

#define RIG_MIB (1ull << 20)

struct topic_rig {
    struct node_catalogue catalogue, scratch;
    struct node_health health;
    struct node_catalogue_limits limits;
    struct topic_frame frame; /* of the last request */
    uint64_t time_ns;
    char why[256];
};

static inline void rig_raise(struct topic_rig *rig, uint32_t level)
{
    const struct leat_cluster_payload payload = {.effect = LEAT_EFFECT_LEVEL, .result = level};
    int rc = catalogue_apply_cluster(&rig->catalogue, &payload);
    LEAT_ASSERT(rc == LEAT_OK);
}

static inline void rig_found(struct topic_rig *rig, uint32_t level)
{
    const struct leat_catalogue_row rows[] = {
        {.name = "catalogue", .arena_bytes = 2 * RIG_MIB},
        {.name = "default", .log_id = 1, .arena_bytes = 2 * RIG_MIB}};
    memset(&rig->catalogue, 0, sizeof(rig->catalogue));
    catalogue_load(&rig->catalogue, rows, 2);
    rig->health = (struct node_health){.live = UINT64_MAX};
    rig->limits = (struct node_catalogue_limits){.window_bytes = 4 * RIG_MIB, .unlimited = true};
    rig->time_ns = 0;
    for (uint16_t i = 0; i < 3; i++) {
        const struct leat_cluster_payload row = {.effect = LEAT_EFFECT_NODE,
                                                 .index = i,
                                                 .node = {.node_id = i + 1u,
                                                          .state = LEAT_NODE_ACTIVE,
                                                          .worker_count = 1,
                                                          .disk = {{(uint8_t)(i + 1)}},
                                                          .budget_mib = 4096,
                                                          .address = {.ipv4 = i + 1u, .port = 1}}};
        int rc = catalogue_apply_cluster(&rig->catalogue, &row);
        LEAT_ASSERT(rc == LEAT_OK);
    }
    rig_raise(rig, LEAT_FEATURE_LEVEL_MEMBERSHIP);
    rig_raise(rig, level);
}

/* A frame that the leader has made must apply. */
static inline int rig_ask(struct topic_rig *rig, const struct leat_catalogue_row *row,
                          const struct leat_topic_request *request)
{
    const struct topic_judgement judgement = {&rig->catalogue, &rig->scratch,  &rig->health,
                                              &rig->limits,    ++rig->time_ns, rig->why,
                                              sizeof(rig->why)};
    struct leat_catalogue_payload asked = {.row = *row};
    memcpy(asked.request.bytes, &rig->time_ns, sizeof(rig->time_ns));
    int rc = topic_judge(&judgement, &asked, request, &rig->frame);
    if (rc != LEAT_OK)
        return rc;
    LEAT_ASSERT(leat_topic_payload_is_sane(
        &rig->frame, leat_topic_payload_bytes(rig->frame.head.founding_count)));
    rc = catalogue_apply_topic(&rig->catalogue, &rig->frame.head);
    LEAT_ASSERT(rc == LEAT_OK);
    return LEAT_OK;
}

#endif
