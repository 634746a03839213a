/* SPDX-License-Identifier: Apache-2.0
 *
 * One budget for the bulk data of a node's port, whichever link and worker sends it (LK10, LK11).
 * Each worker publishes its live traffic, and only those that send bulk data read it. All shared
 * words are relaxed: a race lets at most one more datagram through. Tests: tests/sim/test_links.py.
 */
#include "transport.h"

#define LIVE_NS          1000000000u /* a port counts as live for so long after a live message */
#define CREDIT_BYTES_MAX (1u << 20)

/* Once in a pass, because the other workers write these cache lines. */
static void budget_survey(struct node_transport *transport, uint64_t now_ns)
{
    uint64_t live_bytes = 0;
    if (transport->surveyed_ns == now_ns)
        return;
    transport->surveyed_ns = now_ns;
    transport->is_port_live = false;
    for (unsigned i = 0; i < LEAT_WORKERS_MAX && transport->port->workers[i]; i++) {
        struct node_live_traffic *live = transport->port->workers[i];
        uint64_t sent_ns = atomic_load_explicit(&live->sent_ns, memory_order_relaxed);
        transport->is_port_live |= sent_ns != 0 && now_ns < sent_ns + LIVE_NS;
        live_bytes += atomic_load_explicit(&live->bytes, memory_order_relaxed);
    }
    /* LK11: a follower catches up only if it receives more than the log grows by. */
    transport->earned_bytes = live_bytes + live_bytes / 4;
}

/* What bulk data has left of the credit that live bytes have earned it. */
static uint64_t budget_credit(const struct node_transport *transport, uint64_t spent_bytes)
{
    uint64_t credit =
        transport->earned_bytes > spent_bytes ? transport->earned_bytes - spent_bytes : 0;
    return credit < CREDIT_BYTES_MAX ? credit : CREDIT_BYTES_MAX;
}

bool transport_bulk_yields(struct peer_table *peers, const struct node_link *link)
{
    struct node_transport *transport = &peers->transport;
    budget_survey(transport, peers->env->now_ns);
    link->layer->out.bulk_yields = transport->is_port_live;
    if (!transport->is_port_live || leat_link_bulk_has_room(link->layer))
        return false;
    uint64_t spent = atomic_load_explicit(&transport->port->spent_bytes, memory_order_relaxed);
    bool yields = budget_credit(transport, spent) < link->layer->config.datagram_bytes;
    if (yields)
        transport->yielded_ns = peers->env->now_ns;
    return yields;
}

/* Credit from the time before a transfer began would let it begin with a burst. A transfer that has
 * waited for credit has begun, although live bytes may come only once in a long round trip. */
void transport_charge_bulk(struct peer_table *peers, uint32_t bytes)
{
    struct node_transport *transport = &peers->transport;
    struct node_port_budget *port = transport->port;
    uint64_t now_ns = peers->env->now_ns;
    budget_survey(transport, now_ns);
    uint64_t spent = atomic_load_explicit(&port->spent_bytes, memory_order_relaxed);
    uint64_t credit = budget_credit(transport, spent);
    uint64_t spent_ns = atomic_load_explicit(&port->spent_ns, memory_order_relaxed);
    bool has_waited = transport->yielded_ns >= spent_ns;
    if (now_ns > spent_ns + (has_waited ? LIVE_NS : peers->env->config->heartbeat_ns))
        credit = 0;
    credit -= bytes < credit ? bytes : credit;
    if (transport->earned_bytes - credit > spent)
        atomic_store_explicit(&port->spent_bytes, transport->earned_bytes - credit,
                              memory_order_relaxed);
    atomic_store_explicit(&port->spent_ns, now_ns, memory_order_relaxed);
}
