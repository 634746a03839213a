/* SPDX-License-Identifier: Apache-2.0
 *
 * Flow control between two kernel UDP sockets. An unprivileged process usually gets a receive
 * buffer of 416 KiB, and Raft's window is megabytes, so an unchecked sender would overflow it.
 *
 * The sender counts what it sends and now and then sends that count in a MARK. A socket is a FIFO:
 * when the receiver reads the MARK, everything before it has left the buffer or was lost. It
 * returns the count in an ECHO. Both messages carry the budget, the part of its buffer that their
 * sender grants. Senders who can wait do so while more than the budget is not echoed.
 *
 *   UNKNOWN --any message--> KNOWN --UDP_FLOW_LAPSE_NS without one--> UNKNOWN
 *
 * Only a KNOWN link is limited. A DPDK node ignores these messages and stays UNKNOWN. A lost
 * message delays the sender until the next MARK; no record's safety depends on any of this.
 * On an encrypted link the messages are sealed (struct leat_flow_guard).
 *
 * Pure: no socket, clock or allocation. Tests: tests/dataplane/test_udp.c.
 */
#ifndef LEAT_DATAPLANE_UDP_FLOW_H
#define LEAT_DATAPLANE_UDP_FLOW_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#define UDP_FLOW_MAGIC 0x574f4c46u /* "FLOW" */
/* What the kernel may charge a datagram beyond its bytes: one of 640 takes 2,304. */
#define UDP_FLOW_OVERHEAD     1664u
#define UDP_FLOW_BUDGET_MIN   16384u
#define UDP_FLOW_REFRESH_NS   1000000000u /* between the MARKs of a link that sends little */
#define UDP_FLOW_LAPSE_NS     3000000000u
#define UDP_FLOW_RETRY_NS     2000000u /* between the MARKs of a blocked link; doubles */
#define UDP_FLOW_RETRY_MAX_NS 128000000u

enum udp_flow_kind { UDP_FLOW_MARK = 1, UDP_FLOW_ECHO = 2 };

/* A datagram of its own, little-endian. It is shorter than any message of wire.h. */
struct udp_flow_message {
    uint32_t magic;
    uint32_t kind;
    uint64_t count;
    uint32_t budget_bytes;
    uint32_t crc; /* CRC32C of the fields above */
};
_Static_assert(sizeof(struct udp_flow_message) == 24, "no padding");

/* From one worker to one worker of a peer. Counts are bytes plus UDP_FLOW_OVERHEAD a datagram. */
struct udp_flow {
    uint64_t sent, marked, echoed; /* echoed <= sent, marked <= sent */
    uint64_t heard_ns, marked_ns;
    uint32_t budget_bytes; /* 0: UNKNOWN */
    uint32_t retry_ns;
    bool was_marked;
};

static inline bool udp_flow_is_message(const void *data, uint32_t length_bytes)
{
    const uint32_t magic = UDP_FLOW_MAGIC;
    return length_bytes == sizeof(struct udp_flow_message) &&
           memcmp(data, &magic, sizeof(magic)) == 0;
}

static inline bool udp_flow_is_known(const struct udp_flow *flow, uint64_t now_ns)
{
    return flow->budget_bytes != 0 && now_ns - flow->heard_ns < UDP_FLOW_LAPSE_NS;
}

static inline bool udp_flow_is_blocked(const struct udp_flow *flow, uint64_t now_ns)
{
    return flow->sent - flow->echoed >= flow->budget_bytes && udp_flow_is_known(flow, now_ns);
}

/* Ask after each datagram, and while the link is blocked. */
bool udp_flow_mark_is_due(const struct udp_flow *flow, uint64_t now_ns);

/* The MARK to send after all that was counted in `sent`. */
struct udp_flow_message udp_flow_mark(struct udp_flow *flow, uint64_t now_ns,
                                      uint32_t own_budget_bytes);

enum udp_flow_result { UDP_FLOW_INVALID, UDP_FLOW_TAKEN, UDP_FLOW_ANSWER };

/* Takes a datagram for which udp_flow_is_message() holds. ANSWER: send *ret_echo back. */
enum udp_flow_result udp_flow_take(struct udp_flow *flow, const void *data, uint64_t now_ns,
                                   uint32_t own_budget_bytes, struct udp_flow_message *ret_echo);

#endif
