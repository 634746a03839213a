/* SPDX-License-Identifier: Apache-2.0
 *
 * An outsider borrows a free index of the port, so that it can finish a handshake and be answered.
 * Its `node_id` stays 0 and it has no member index, so no log ever sees it. See conflict.h.
 */
#include <string.h>

#include "conflict.h"
#include "leat/error.h"

#define OUTSIDERS_MAX     4u          /* anybody can become one, and each may cost handshakes */
#define OUTSIDER_TURN_NS  3000000000u /* how long it keeps its link if silent, or if others wait */
#define OUTSIDER_MOVED_NS 1000000000u

void outsiders_free(struct peer_table *peers, unsigned index)
{
    (void)leat_port_set_peer(peers->env->port, index, NULL);
    memset(&peers->all[index], 0, sizeof(peers->all[index]));
    peers->outsiders &= ~(1ull << index);
}

void outsiders_make_way(struct peer_table *peers, unsigned index, uint32_t node_id)
{
    for (uint64_t left = peers->outsiders; left != 0;) {
        unsigned at = leat_member_take(&left);
        if (at == index || peers->all[at].outsider_id == node_id)
            outsiders_free(peers, at);
    }
}

void outsiders_expire(struct peer_table *peers)
{
    for (uint64_t left = peers->outsiders; left != 0;) {
        unsigned at = leat_member_take(&left);
        if (peers->env->now_ns - peers->all[at].address_ns >= OUTSIDER_TURN_NS)
            outsiders_free(peers, at);
    }
}

/* False: all links are taken, and none has had its turn. */
static bool outsiders_make_room(struct peer_table *peers)
{
    if (__builtin_popcountll(peers->outsiders) < (int)OUTSIDERS_MAX)
        return true;
    for (uint64_t left = peers->outsiders; left != 0;) {
        unsigned at = leat_member_take(&left);
        if (peers->env->now_ns - peers->all[at].added_ns >= OUTSIDER_TURN_NS) {
            outsiders_free(peers, at);
            return true;
        }
    }
    return false;
}

/* Memif reaches a node only at the index that the configuration gave it. */
static int outsiders_free_index(const struct peer_table *peers, uint32_t node_id)
{
    const struct leat_config *config = peers->env->config;
    int listed = leat_config_node_index(config, node_id);
    for (int index = LEAT_PORT_PEERS_MAX - 1; index >= 0; index--) {
        if (peer_link_id(&peers->all[index]) == 0 &&
            (config->net != LEAT_NET_MEMIF || listed == index + (index >= peers->env->self)))
            return index;
    }
    return -1;
}

int outsiders_admit(struct peer_table *peers, const struct leat_packet *packet, uint32_t node_id,
                    uint8_t worker_count, bool is_proven)
{
    struct leat_port_peer address = {.node_id = node_id, .worker_count = worker_count};
    /* The keyring has one place for each id. */
    if (node_id == 0 || node_id == peers->env->config->node_id ||
        (peers->sealer && peers_member_of(peers, node_id) >= 0))
        return -1;
    for (uint64_t left = peers->outsiders; left != 0;) {
        unsigned at = leat_member_take(&left);
        if (peers->all[at].outsider_id != node_id)
            continue;
        if (!is_proven && peers->env->now_ns - peers->all[at].address_ns < OUTSIDER_MOVED_NS)
            return -1;
        outsiders_free(peers, at);
    }
    int index = outsiders_make_room(peers) ? outsiders_free_index(peers, node_id) : -1;
    leat_port_source(peers->env->port, packet, &address.ipv4, &address.udp_port_base);
    if (index < 0 || leat_port_set_peer(peers->env->port, (unsigned)index, &address) != LEAT_OK)
        return -1;
    struct node_peer *peer = &peers->all[index];
    peer->outsider_id = node_id;
    peer->heard_ipv4 = address.ipv4;
    peer->address = PEER_ADDRESS_HEARD;
    peer->added_ns = peer->address_ns = peers->env->now_ns;
    peers->outsiders |= 1ull << index;
    return index;
}
