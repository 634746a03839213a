/* SPDX-License-Identifier: Apache-2.0
 *
 * A node or its peer knows less of the membership than the other. The simulator rarely shows harm
 * from that. This test counts what the node would append and send.
 */
#include "../unit_test.h"
#include "worker.h"

#define SECOND_NS UINT64_C(1000000000)

static struct node_worker worker;
static unsigned frames, hellos;

__typeof__(log_append) __wrap_log_append;
int __wrap_log_append(struct node_log *log, uint32_t type_flags, uint32_t session,
                      uint64_t sequence, const void *payload, uint32_t payload_bytes)
{
    (void)log, (void)type_flags, (void)session, (void)sequence, (void)payload, (void)payload_bytes;
    frames++;
    return LEAT_EAGAIN;
}

__typeof__(peers_send_hello) __wrap_peers_send_hello;
void __wrap_peers_send_hello(struct peer_table *peers, const struct hello_logs *own, unsigned peer,
                             unsigned other, bool ask)
{
    (void)peers, (void)own, (void)peer, (void)other;
    hellos += ask;
}

__typeof__(heartbeat_send) __wrap_heartbeat_send;
void __wrap_heartbeat_send(struct log_table *logs, unsigned peer, unsigned other, uint32_t flags,
                           uint64_t sent_ns)
{
    (void)logs, (void)peer, (void)other, (void)flags, (void)sent_ns;
}

static int setup(void **state)
{
    (void)state;
    static const struct leat_config config = {.worker_count = 1, .heartbeat_ns = SECOND_NS / 10};
    worker_join_parts(&worker);
    worker.env.config = &config;
    return 0;
}

static void mb9_a_leader_follows_only_a_newer_placement(void **state)
{
    (void)state;
    static struct node_log log = {.core = {.role = LEAT_LEADER,
                                           .transfer_to = LEAT_CORE_NOBODY,
                                           .term_end = 8,
                                           .commit_d = 8},
                                  .group.config = {.version = 5, .count = 1, .voters = 1},
                                  .group.placement = {.version = 4, .count = 1, .target = 1}};
    log_bind(&log, &worker.logs);
    log_reconfigure(&log);
    assert_int_equal(frames, 0);
    log.group.placement.version = 6;
    log_reconfigure(&log);
    assert_int_equal(frames, 1);
}

void __wrap_verdict_renew(struct node_env *env);
void __wrap_verdict_renew(struct node_env *env)
{
    (void)env; /* it would need a disk */
}

static void mb12_a_silent_peer_is_greeted(void **state)
{
    (void)state;
    struct node_peer *peer = &worker.peers.all[worker.peers.count++];
    peer->worker_count = 1;
    peer->links[0].known = true;
    worker.peers.monitor.due_ns = UINT64_MAX; /* it would need a disk */
    worker.env.now_ns = SECOND_NS / 2;
    peers_tick(&worker.logs);
    assert_int_equal(hellos, 0);
    worker.env.now_ns = 2 * SECOND_NS;
    peers_tick(&worker.logs);
    assert_int_equal(hellos, 1);
}

static uint32_t used_ipv4;

__typeof__(leat_port_set_peer) __wrap_leat_port_set_peer;
int __wrap_leat_port_set_peer(struct leat_port *port, unsigned index,
                              const struct leat_port_peer *peer)
{
    (void)port, (void)index;
    used_ipv4 = peer->ipv4;
    return LEAT_OK;
}

__typeof__(leat_port_admit_strangers) __wrap_leat_port_admit_strangers;
void __wrap_leat_port_admit_strangers(struct leat_port *port, bool admit)
{
    (void)port, (void)admit;
}

static void mb12_each_address_of_a_silent_peer_is_tried(void **state)
{
    (void)state;
    enum { IN_FILE = 20, IN_TABLE = 21 };
    static const struct leat_config config = {.node_id = 1,
                                              .net = LEAT_NET_UDP,
                                              .node_count = 2,
                                              .nodes = {{.id = 1}, {.id = 2, .ipv4 = IN_FILE}}};
    static const struct node_directory_table unchanged;
    static struct node_worker own;
    worker_join_parts(&own);
    own.env.config = &config;
    own.peers.directory.feature_level = LEAT_FEATURE_LEVEL_MAX;
    own.peers.directory.nodes[0] = (struct leat_node_row){.node_id = 2, .address.ipv4 = IN_TABLE};
    own.peers.all[own.peers.count++].node_id = 2;
    for (unsigned second = 1; second <= 4; second++) {
        own.env.now_ns = second * SECOND_NS;
        peers_follow_table(&own.peers, &unchanged, false);
        assert_int_equal(used_ipv4, second % 2 == 1 ? IN_TABLE : IN_FILE);
    }
}

static void cn2_an_upgrade_does_not_wait_for_a_client_node(void **state)
{
    (void)state;
    static struct node_catalogue catalogue;
    const struct leat_cluster_request request = {.operation = LEAT_CLUSTER_UPGRADE,
                                                 .version = LEAT_FEATURE_LEVEL_MAX};
    char why[256] = "";
    catalogue.feature_level = LEAT_FEATURE_LEVEL_MAX - 1;
    catalogue.nodes[0] =
        (struct leat_node_row){.node_id = 2, .state = LEAT_NODE_ACTIVE, .flags = LEAT_NODE_CLIENT};
    catalogue.nodes[1] = (struct leat_node_row){.node_id = 3, .state = LEAT_NODE_ACTIVE};
    worker.catalogue.tail = &catalogue;
    assert_int_equal(cluster_write(&worker.requests, &(struct leat_uuid){{1}}, &request,
                                   NODE_ADMIN_OPERATOR, why, sizeof(why)),
                     LEAT_EINVAL);
    assert_non_null(strstr(why, "node 3 is down"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(mb9_a_leader_follows_only_a_newer_placement),
        cmocka_unit_test(mb12_a_silent_peer_is_greeted),
        cmocka_unit_test(mb12_each_address_of_a_silent_peer_is_tried),
        cmocka_unit_test(cn2_an_upgrade_does_not_wait_for_a_client_node),
    };
    return cmocka_run_group_tests(tests, setup, NULL);
}
