/* SPDX-License-Identifier: Apache-2.0
 *
 * port_steer.c against a device that is told here what it can do: rte_flow's functions are this
 * file's. No card of the tests' machines has flow rules.
 */
#include "../unit_test.h"
#include "port_dpdk.h"

#define PORT_BASE 7400u
#define RULES_MAX 8u

static struct {
    unsigned takes; /* so many rules, and no more */
    bool only_validates, refuses_queue_0;
    unsigned validated, created, flushed;
    struct {
        uint16_t udp_port, queue;
    } rules[RULES_MAX];
} card;

/* The one shape that port_steer.c may ask for: a datagram's UDP port, whole, brings it to a queue.
 */
static void take_apart(const struct rte_flow_item pattern[], const struct rte_flow_action actions[],
                       uint16_t *ret_port, uint16_t *ret_queue)
{
    const struct rte_flow_item_udp *port = pattern[2].spec, *mask = pattern[2].mask;
    assert_int_equal(pattern[0].type, RTE_FLOW_ITEM_TYPE_ETH);
    assert_int_equal(pattern[1].type, RTE_FLOW_ITEM_TYPE_IPV4);
    assert_int_equal(pattern[2].type, RTE_FLOW_ITEM_TYPE_UDP);
    assert_int_equal(pattern[3].type, RTE_FLOW_ITEM_TYPE_END);
    assert_int_equal(mask->hdr.dst_port, UINT16_MAX);
    assert_int_equal(mask->hdr.src_port, 0);
    assert_int_equal(actions[0].type, RTE_FLOW_ACTION_TYPE_QUEUE);
    assert_int_equal(actions[1].type, RTE_FLOW_ACTION_TYPE_END);
    *ret_port = rte_be_to_cpu_16(port->hdr.dst_port);
    *ret_queue = ((const struct rte_flow_action_queue *)actions[0].conf)->index;
}

int rte_flow_validate(uint16_t port_id, const struct rte_flow_attr *attr,
                      const struct rte_flow_item pattern[], const struct rte_flow_action actions[],
                      struct rte_flow_error *error)
{
    uint16_t port, queue;
    (void)port_id, (void)error;
    assert_int_equal(attr->ingress, 1);
    assert_int_equal(card.created, 0); /* all are validated before one is made */
    take_apart(pattern, actions, &port, &queue);
    if (queue == 0 && card.refuses_queue_0)
        return -1;
    return card.validated++ < card.takes ? 0 : -1;
}

struct rte_flow *rte_flow_create(uint16_t port_id, const struct rte_flow_attr *attr,
                                 const struct rte_flow_item pattern[],
                                 const struct rte_flow_action actions[],
                                 struct rte_flow_error *error)
{
    (void)port_id, (void)attr, (void)error;
    if (card.only_validates && card.created > 0)
        return NULL;
    take_apart(pattern, actions, &card.rules[card.created].udp_port,
               &card.rules[card.created].queue);
    card.created++;
    return (struct rte_flow *)&card; /* any */
}

int rte_flow_flush(uint16_t port_id, struct rte_flow_error *error)
{
    (void)port_id, (void)error;
    card.flushed++;
    return 0;
}

static const char *start(uint16_t queues, uint16_t workers)
{
    struct port_device device = {.rx_queue_count = queues};
    return port_steer_start(&device, PORT_BASE, workers);
}

static int begin(void **state)
{
    (void)state;
    memset(&card, 0, sizeof(card));
    return 0;
}

static void each_worker_has_a_rule(void **state)
{
    (void)state;
    card.takes = RULES_MAX;
    assert_string_equal(start(4, 4), "flow rules by UDP port");
    assert_int_equal(card.created, 4);
    assert_int_equal(card.flushed, 0);
    for (uint16_t worker = 0; worker < 4; worker++) {
        assert_int_equal(card.rules[worker].udp_port, PORT_BASE + worker);
        assert_int_equal(card.rules[worker].queue, worker);
    }
}

static void one_rule_refused_is_all_refused(void **state)
{
    (void)state;
    card.takes = 3;
    assert_string_equal(start(4, 4), "RSS, the rest handed over");
    assert_int_equal(card.created, 0);
    begin(NULL);
    card.takes = RULES_MAX;
    card.only_validates = true;
    assert_string_equal(start(4, 4), "RSS, the rest handed over");
    assert_int_equal(card.created, 1);
    assert_int_equal(card.flushed,
                     1); /* what was made would take datagrams from the others' queues */
}

static void queue_0_may_go_without_a_rule(void **state)
{
    (void)state;
    card.takes = RULES_MAX;
    card.refuses_queue_0 = true;
    assert_string_equal(start(4, 4), "flow rules by UDP port, RSS for worker 0");
    assert_int_equal(card.created, 3);
    assert_int_equal(card.flushed, 0);
    assert_int_equal(card.rules[0].udp_port, PORT_BASE + 1);
    assert_int_equal(card.rules[0].queue, 1);
}

static void fewer_queues_than_workers_have_no_rules(void **state)
{
    (void)state;
    card.takes = RULES_MAX;
    assert_string_equal(start(2, 4), "RSS, the rest handed over");
    assert_string_equal(start(1, 4), "one queue, handed over");
    assert_string_equal(start(1, 1), "one queue, handed over");
    assert_int_equal(card.validated + card.created, 0);
}

static void as_many_queues_as_the_device_has(void **state)
{
    (void)state;
    struct port_device device = {0};
    struct rte_eth_conf conf = {0};
    struct rte_eth_dev_info info = {.max_rx_queues = 2,
                                    .max_tx_queues = 16,
                                    .flow_type_rss_offloads =
                                        RTE_ETH_RSS_NONFRAG_IPV4_UDP | RTE_ETH_RSS_IPV4};
    port_steer_configure(&device, &info, 4, &conf);
    assert_int_equal(device.rx_queue_count, 2);
    assert_int_equal(device.tx_queue_count, 4);
    assert_int_equal(conf.rxmode.mq_mode, RTE_ETH_MQ_RX_RSS);
    assert_int_equal(conf.rx_adv_conf.rss_conf.rss_hf, RTE_ETH_RSS_NONFRAG_IPV4_UDP);
    memset(&conf, 0, sizeof(conf));
    info.flow_type_rss_offloads = RTE_ETH_RSS_IPV4; /* would bring a peer's workers to one queue */
    port_steer_configure(&device, &info, 4, &conf);
    assert_int_equal(conf.rxmode.mq_mode, RTE_ETH_MQ_RX_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(each_worker_has_a_rule, begin),
        cmocka_unit_test_setup(one_rule_refused_is_all_refused, begin),
        cmocka_unit_test_setup(queue_0_may_go_without_a_rule, begin),
        cmocka_unit_test_setup(fewer_queues_than_workers_have_no_rules, begin),
        cmocka_unit_test_setup(as_many_queues_as_the_device_has, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
