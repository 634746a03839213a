/* SPDX-License-Identifier: Apache-2.0 */
#include "garble.h"

#include <string.h>

#include "check.h"
#include "client_private.h"
#include "cluster.h"
#include "draw.h"
#include "faults.h"
#include "guests.h"

#define REQUESTS  8u /* of one connection */
#define ANSWER_NS (200 * SIM_MS)

/* Mostly one that could be meant, up to `usual`; else one at an edge. */
static uint64_t any_number(uint64_t usual)
{
    switch (world_draw(STREAM_GARBLE, 8)) {
    case 0:
        return UINT64_MAX - world_draw(STREAM_GARBLE, 2);
    case 1: {
        uint64_t power = 1ull << world_draw(STREAM_GARBLE, 64);
        return power - world_draw(STREAM_GARBLE, 2);
    }
    default:
        return world_draw(STREAM_GARBLE, usual + 1);
    }
}

static bool destroys(unsigned kind)
{
    return kind == LEAT_CONTROL_CHANGE || kind == LEAT_CONTROL_TRIM ||
           kind == LEAT_CONTROL_SESSION_CLOSE || kind == LEAT_CONTROL_AMNESIA_ACCEPT ||
           kind == LEAT_CONTROL_DAMAGE_ACCEPT || kind == LEAT_CONTROL_CLUSTER;
}

static void request_draw(struct leat_control_request *request, bool operates)
{
    uint32_t words[sizeof(request->change) / sizeof(uint32_t)];
    *request =
        (struct leat_control_request){.magic = LEAT_CONTROL_MAGIC, .version = LEAT_CONTROL_VERSION};
    do
        request->kind = (uint16_t)world_draw(STREAM_GARBLE, LEAT_CONTROL_KIND_LAST + 2);
    while (operates && destroys(request->kind));
    request->log_id = (uint32_t)any_number(draw.logs + 1);
    request->node_id = (uint32_t)any_number(cluster.count + 1);
    request->position = any_number(2 * check_committed_end(1));
    for (unsigned i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        words[i] = (uint32_t)any_number(4);
    memcpy(&request->change, words, sizeof(words));
}

static void *garble_main(void *context)
{
    const struct sim_node *node = context;
    const char *socket = cluster_socket(node->host.number);
    bool operates = world_draw(STREAM_GARBLE, 2);
    sim_current->process->uid = operates ? 0 : STRANGER_UID;
    int descriptor = socket ? client_connect(socket) : -1;
    for (unsigned i = 0; descriptor >= 0 && i < REQUESTS && faults_are_on(); i++) {
        union { /* the kind decides how much of it is sent */
            struct leat_control_topic topic;
            struct leat_control_cluster cluster;
            struct leat_control_request head;
        } request = {0};
        struct client_reply reply;
        request_draw(&request.head, operates);
        if (client_exchange(descriptor, &request.head, &reply, NULL, ANSWER_NS) != LEAT_OK)
            break;
        fault_counts.garbled++;
        if (reply.head.error == LEAT_OK && destroys(request.head.kind))
            world_fail("ACCESS",
                       "node %u does what a stranger asks of log %u by a request of kind %u",
                       node->host.number + 1, request.head.log_id, request.head.kind);
    }
    return NULL;
}

void garble_somebody(void)
{
    struct sim_node *node = any_node();
    process_start(&node->host, garble_main, node);
}
