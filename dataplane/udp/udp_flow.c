/* SPDX-License-Identifier: Apache-2.0
 *
 * See udp_flow.h.
 */
#include "udp_flow.h"

#include <stddef.h>

#include "base/crc.h"

#define FLOW_MARKS_PER_BUDGET 4u

static uint32_t flow_crc(const struct udp_flow_message *message)
{
    return leat_crc32c(0, message, offsetof(struct udp_flow_message, crc));
}

static struct udp_flow_message flow_message(enum udp_flow_kind kind, uint64_t count,
                                            uint32_t budget_bytes)
{
    struct udp_flow_message message = {
        .magic = UDP_FLOW_MAGIC, .kind = kind, .count = count, .budget_bytes = budget_bytes};
    message.crc = flow_crc(&message);
    return message;
}

bool udp_flow_mark_is_due(const struct udp_flow *flow, uint64_t now_ns)
{
    uint64_t since_ns = now_ns - flow->marked_ns;
    if (!flow->was_marked || since_ns >= UDP_FLOW_REFRESH_NS)
        return true;
    if (!udp_flow_is_known(flow, now_ns))
        return false;
    return flow->sent - flow->marked >= flow->budget_bytes / FLOW_MARKS_PER_BUDGET ||
           (udp_flow_is_blocked(flow, now_ns) && since_ns >= flow->retry_ns);
}

struct udp_flow_message udp_flow_mark(struct udp_flow *flow, uint64_t now_ns,
                                      uint32_t own_budget_bytes)
{
    if (!udp_flow_is_blocked(flow, now_ns))
        flow->retry_ns = UDP_FLOW_RETRY_NS;
    else if (flow->retry_ns < UDP_FLOW_RETRY_MAX_NS)
        flow->retry_ns *= 2;
    flow->was_marked = true;
    flow->marked = flow->sent;
    flow->marked_ns = now_ns;
    return flow_message(UDP_FLOW_MARK, flow->sent, own_budget_bytes);
}

enum udp_flow_result udp_flow_take(struct udp_flow *flow, const void *data, uint64_t now_ns,
                                   uint32_t own_budget_bytes, struct udp_flow_message *ret_echo)
{
    struct udp_flow_message message;
    memcpy(&message, data, sizeof(message));
    if (message.crc != flow_crc(&message) ||
        (message.kind != UDP_FLOW_MARK && message.kind != UDP_FLOW_ECHO))
        return UDP_FLOW_INVALID;
    if (!udp_flow_is_known(flow, now_ns))
        flow->echoed = flow->sent; /* nobody counted meanwhile */
    flow->heard_ns = now_ns;
    flow->retry_ns = UDP_FLOW_RETRY_NS;
    flow->budget_bytes =
        message.budget_bytes > UDP_FLOW_BUDGET_MIN ? message.budget_bytes : UDP_FLOW_BUDGET_MIN;
    if (message.kind == UDP_FLOW_MARK) {
        *ret_echo = flow_message(UDP_FLOW_ECHO, message.count, own_budget_bytes);
        return UDP_FLOW_ANSWER;
    }
    if (message.count > flow->echoed && message.count <= flow->sent) /* else late, or not ours */
        flow->echoed = message.count;
    return UDP_FLOW_TAKEN;
}
