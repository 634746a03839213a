/* SPDX-License-Identifier: Apache-2.0
 *
 * See tier_private.h. A SUPPLY request carries the result of the last order, and its reply is the
 * next order. The node verifies what it gets (TC4).
 */
#include <poll.h>
#include <unistd.h>

#include "tier/tier_private.h"

static int sink_write(void *target, uint64_t offset, const void *bytes, size_t length)
{
    return pwrite(*(const int *)target, bytes, length, (off_t)offset) == (ssize_t)length
               ? LEAT_OK
               : LEAT_ENOMEM;
}

static int order_fill(struct leat_tier *tier, const struct leat_tier_order *order, int descriptor)
{
    char name[TIER_NAME_BYTES];
    uint32_t row = client_catalogue_row(&tier->catalogue, (uint32_t)order->log_id);
    if (row == LEAT_NO_ROW) {
        if (tier_catalogue_refresh(tier) != LEAT_OK)
            tier->catalogue.count = 0;
        row = client_catalogue_row(&tier->catalogue, (uint32_t)order->log_id);
    }
    if (row == LEAT_NO_ROW)
        return LEAT_ENOLOG;
    tier->cluster = order->cluster;
    (void)tier_object_name(tier, &tier->catalogue.labels[row].uuid, order->history, order->base_pos,
                           name);
    int rc = tier->store.get(tier->store.context, name, order->bytes, sink_write, &descriptor);
    tier->report.segments = rc == LEAT_OK;
    tier->report.bytes = rc == LEAT_OK ? order->bytes : 0;
    tier->report.lost_segments = rc == LEAT_ENOTFOUND;
    if (rc == LEAT_ENOTFOUND)
        tier_warn(tier, "log %s: the object %s is lost", tier->catalogue.entries[row].name, name);
    return rc;
}

static int supply_ask(struct leat_tier *tier, int result)
{
    struct leat_control_request request = client_request(LEAT_CONTROL_SUPPLY, 0);
    request.node_id = (uint32_t)result;
    return client_send(tier->supply_socket, &request);
}

static int supply_connect(struct leat_tier *tier)
{
    int descriptor = client_connect(tier->socket);
    if (descriptor < 0)
        return descriptor;
    tier->supply_socket = descriptor;
    tier->catalogue.count = 0; /* the node may have been restored */
    return supply_ask(tier, LEAT_OK);
}

static int supply_one(struct leat_tier *tier, uint64_t timeout_ns)
{
    struct client_reply reply;
    struct leat_tier_order order;
    uint64_t timeout_ms = timeout_ns / CLIENT_MS;
    (void)poll(&(struct pollfd){.fd = tier->supply_socket, .events = POLLIN}, 1,
               timeout_ms < INT32_MAX ? (int)timeout_ms : INT32_MAX);
    int rc = client_receive(tier->supply_socket, LEAT_CONTROL_SUPPLY, &reply, tier->text);
    if (rc != LEAT_OK)
        return rc == LEAT_EAGAIN ? LEAT_EDEADLINE : rc;
    memcpy(&order, tier->text, sizeof(order));
    rc = reply.head.error != LEAT_OK             ? reply.head.error
         : reply.head.text_bytes < sizeof(order) ? LEAT_EPROTO
                                                 : LEAT_OK;
    int result = rc == LEAT_OK ? order_fill(tier, &order, reply.descriptors[0]) : rc;
    client_reply_close(&reply);
    if (rc == LEAT_OK)
        rc = supply_ask(tier, result);
    return rc == LEAT_OK && result == LEAT_EIO ? result : rc;
}

int leat_tier_supply(struct leat_tier *tier, uint64_t timeout_ns, struct leat_tier_report *report)
{
    int rc = tier->supply_socket < 0 ? supply_connect(tier) : LEAT_OK;
    if (rc == LEAT_OK)
        rc = supply_one(tier, timeout_ns);
    if (rc != LEAT_OK && rc != LEAT_EDEADLINE && rc != LEAT_EIO && tier->supply_socket >= 0) {
        close(tier->supply_socket);
        tier->supply_socket = -1;
    }
    return tier_end(tier, report, rc);
}
