/* SPDX-License-Identifier: Apache-2.0
 *
 * How long a starting node waits for replies to its clock probes. This test is the port, and two
 * linked peers that do not reply.
 */
#include "../unit_test.h"
#include "worker.h"

#define MS       1000000ull
#define EPOCH_NS (1760000000000ull * MS)

static const struct leat_config config = {.worker_count = 1, .clock_step_after_ns = 60000 * MS};
static struct node_env env;
static struct peer_table peers;
static unsigned warnings;

uint32_t path_datagram_bytes(struct peer_table *of, unsigned peer)
{
    (void)of, (void)peer;
    return 1400;
}

uint64_t leat_clock_realtime_ns(void)
{
    return EPOCH_NS + env.now_ns;
}

void logger_line(struct node_logger *out, enum leat_config_severity severity, const char *format,
                 ...)
{
    (void)out, (void)format;
    warnings += severity == LEAT_LOG_WARNING;
}

void logger_limited(struct node_logger *out, struct logger_rate *rate, uint64_t now_ns,
                    enum leat_config_severity severity, const char *format, ...)
{
    (void)out, (void)rate, (void)now_ns, (void)format;
    warnings += severity == LEAT_LOG_WARNING;
}

void peers_refuse_release(struct peer_table *of, struct node_peer *peer, uint64_t incarnation)
{
    (void)of, (void)peer, (void)incarnation;
    fail();
}

static int setup(void **state)
{
    (void)state;
    warnings = 0;
    memset(&env, 0, sizeof(env));
    memset(&peers, 0, sizeof(peers));
    env.config = &config;
    env.now_ns = 1000 * MS;
    peers.env = &env;
    peers.count = 2;
    peers.cluster_size = 3;
    for (unsigned i = 0; i < peers.count; i++) {
        peers.all[i].node_id = 2 + i;
        peers.all[i].worker_count = 1;
        peers.all[i].links[0].known = true;
    }
    peers_begin_clock(&peers, 0);
    return 0;
}

static void run(uint64_t span_ns, bool heard)
{
    for (uint64_t end_ns = env.now_ns + span_ns; env.now_ns < end_ns;) {
        env.now_ns += 10 * MS;
        for (unsigned i = 0; heard && i < peers.count; i++)
            peers.all[i].links[0].heard_ns = env.now_ns;
        peers_probe(&peers, leat_clock_realtime_ns());
    }
}

static void paused_peers_are_waited_for(void **state)
{
    (void)state;
    run(100 * MS, true);
    run(5000 * MS, false);
    run(100 * MS, true);
    assert_true(env.clock_is_pending);
}

static void a_peer_that_probes_is_waited_for(void **state)
{
    (void)state;
    const struct leat_wire_header header = {0};
    const struct leat_wire_probe request = {.wire_version = LEAT_WIRE_VERSION_MAX};
    const struct leat_wire_view view = {.header = &header, .body = &request};
    const uint32_t fingerprint = 1;
    peers_take_probe(&peers, 0, &view, &fingerprint, 1);
    run(9000 * MS, true);
    assert_true(env.clock_is_pending);
    run(2000 * MS, true);
    assert_false(env.clock_is_pending);
    assert_int_equal(warnings, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(paused_peers_are_waited_for, setup),
        cmocka_unit_test_setup(a_peer_that_probes_is_waited_for, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
