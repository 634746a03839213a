/* SPDX-License-Identifier: Apache-2.0
 *
 * LK7: which followers get bytes again that they have dropped.
 */
#include "../unit_test.h"
#include "worker.h"

#define MIB UINT64_C(0x100000)

__typeof__(peers_transmit) __wrap_peers_transmit;
int __wrap_peers_transmit(struct peer_table *peers, unsigned peer, unsigned to_worker,
                          struct leat_wire_header *header, const void *payload, uint32_t arena,
                          uint64_t payload_pos)
{
    (void)peers, (void)peer, (void)to_worker, (void)header, (void)payload, (void)arena,
        (void)payload_pos;
    return LEAT_OK;
}

static bool is_sent_again(uint64_t memory_pos, uint64_t durable_pos)
{
    static struct node_worker worker;
    static struct node_log log;
    static const struct leat_config config = {.worker_count = 1};
    worker_join_parts(&worker);
    worker.env.config = &config;
    worker.peers.all[0].worker_count = 1;
    log = (struct node_log){.shape.segment_bytes = MIB,
                            .arena.arena_bytes = 2 * MIB,
                            .arena.ring_mask = 2 * MIB - 1,
                            .core.commit_d = 9 * MIB};
    log_bind(&log, &worker.logs);
    log.core.peers[1] = (struct leat_core_peer){.matched = true,
                                                .memory_pos = memory_pos,
                                                .durable_pos = durable_pos,
                                                .next_pos = memory_pos + 4096};
    log_send_message(&log,
                     &(struct leat_message){.kind = LEAT_MESSAGE_APPEND, .to = 1, .request = 1});
    return log.sends[1].range.begin == memory_pos;
}

static void all_but_one_whose_arena_is_full(void **state)
{
    (void)state;
    assert_true(is_sent_again(4 * MIB + 4096, 4 * MIB));
    assert_false(is_sent_again(4 * MIB + 4096, 3 * MIB));
    assert_true(is_sent_again(4 * MIB, 0)); /* it begins anew at a base */
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(all_but_one_whose_arena_is_full)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
