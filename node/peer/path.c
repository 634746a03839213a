/* SPDX-License-Identifier: Apache-2.0
 *
 * What the way to a peer carries. One that loses long datagrams only (an MTU that is smaller
 * somewhere between) is not seen by heartbeats: they are short and arrive, so nobody campaigns, and
 * the log would stand still for as long. So where bytes go again and again without progress, to a
 * peer that is heard, the rest goes in datagrams that every path carries; after a while long ones
 * are tried again. Worker's thread.
 */
#include "base/assert.h"
#include "dataplane/sealed.h"
#include "peers.h"

#define PATH_HEADERS_BYTES 28u          /* IPv4 and UDP */
#define PATH_SHORT_BYTES   548u         /* IPv4's 576, without its header and UDP's */
#define PATH_SHORT_NS      10000000000u /* the first time; twice as long if long ones fail again */
#define PATH_SHORT_NS_MAX  160000000000u
#define PATH_AGAIN_NS      5000000000u /* so soon after long ones were tried again */

__attribute__((noinline)) static void path_changed(struct peer_table *peers, struct node_peer *peer,
                                                   uint32_t bytes)
{
    if (bytes < peer->port_bytes)
        logger_line(
            peers->env->out, LEAT_LOG_WARNING,
            "the route to node %u has an MTU of %u: sending smaller datagrams; lower net.mtu "
            "from %u",
            peer->node_id, bytes + PATH_HEADERS_BYTES, peers->env->config->mtu_bytes);
    peer->port_bytes = bytes;
}

uint32_t path_datagram_bytes(struct peer_table *peers, unsigned index)
{
    struct node_peer *peer = &peers->all[index];
    uint32_t most = leat_port_datagram_bytes_max(peers->env->port, index);
    if (most != peer->port_bytes)
        path_changed(peers, peer, most);
    if (peer->is_short && peers->env->now_ns >= peer->short_until_ns) {
        peer->is_short = false;
        leat_port_bundle_limit(peers->env->port, index, UINT32_MAX);
    }
    if (peer->via != 0)
        most = leat_port_datagram_bytes_max(peers->env->port, peer->via - 1u);
    if (peer->is_short && most > PATH_SHORT_BYTES)
        most = PATH_SHORT_BYTES;
    if (peer->via != 0)
        most -= LEAT_RELAY_OVERHEAD_BYTES;
    return peers->sealer ? most - LEAT_SEALED_OVERHEAD_BYTES : most;
}

void path_shorten(struct peer_table *peers, unsigned index)
{
    struct node_peer *peer = &peers->all[index];
    static _Thread_local struct logger_rate rate;
    if (peer->is_short)
        return;
    bool again =
        peer->short_until_ns != 0 && peers->env->now_ns - peer->short_until_ns < PATH_AGAIN_NS;
    peer->short_ns = again ? 2 * peer->short_ns : PATH_SHORT_NS;
    if (peer->short_ns > PATH_SHORT_NS_MAX)
        peer->short_ns = PATH_SHORT_NS_MAX;
    peer->is_short = true;
    peer->short_until_ns = peers->env->now_ns + peer->short_ns;
    peers->short_paths++;
    leat_port_bundle_limit(peers->env->port, index, PATH_SHORT_BYTES);
    logger_limited(peers->env->out, &rate, peers->env->now_ns, LEAT_LOG_WARNING,
                   "node %u is reachable but large datagrams are lost: sending at most %u bytes "
                   "for %lu s; check the path's MTU against net.mtu",
                   peer->node_id, PATH_SHORT_BYTES, (unsigned long)(peer->short_ns / 1000000000u));
}
