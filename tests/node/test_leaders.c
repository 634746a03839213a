/* SPDX-License-Identifier: Apache-2.0
 *
 * A status that asks the leaders. Node 1 has one worker, and leads two of every three of its 10,000
 * logs. Node 9 has two workers and no log. This test is the network, which loses and repeats.
 */
#include "../unit_test.h"
#include "base/local/control.h"
#include "status.h"
#include "worker.h"

#define MS      1000000ull
#define LOGS    10000u
#define WORKERS 2u
#define QUEUED  8u

static const struct leat_config leader_config = {
    .node_id = 1, .worker_count = 1, .election_max_ns = 300 * MS};
static const struct leat_config asker_config = {
    .node_id = 9, .worker_count = WORKERS, .election_max_ns = 300 * MS};

static struct node_worker *leader, *askers[WORKERS];
static struct node_log *logs;
static struct node_status *status;
static struct datagram {
    _Alignas(8) uint8_t bytes[1472];
    uint32_t length, to_worker;
} queue[QUEUED];
static unsigned head, tail, sent, lose_every, repeat_every;

int __wrap_leat_port_send(struct leat_port *port, unsigned peer, unsigned worker,
                          const void *header, uint32_t header_bytes, const void *payload,
                          uint32_t payload_bytes, uint32_t arena, uint64_t payload_pos);
int __wrap_leat_port_send(struct leat_port *port, unsigned peer, unsigned worker,
                          const void *header, uint32_t header_bytes, const void *payload,
                          uint32_t payload_bytes, uint32_t arena, uint64_t payload_pos)
{
    struct datagram datagram = {.length = header_bytes + payload_bytes, .to_worker = worker};
    (void)port, (void)peer, (void)arena, (void)payload_pos;
    assert_true(datagram.length <= sizeof(datagram.bytes) && tail - head + 2 <= QUEUED);
    memcpy(datagram.bytes, header, header_bytes);
    if (payload_bytes > 0)
        memcpy(datagram.bytes + header_bytes, payload, payload_bytes);
    sent++;
    if (lose_every == 0 || sent % lose_every != 0)
        queue[tail++ % QUEUED] = datagram;
    if (repeat_every != 0 && sent % repeat_every == 0)
        queue[tail++ % QUEUED] = datagram;
    return LEAT_OK;
}

uint32_t __wrap_path_datagram_bytes(struct peer_table *peers, unsigned peer);
uint32_t __wrap_path_datagram_bytes(struct peer_table *peers, unsigned peer)
{
    (void)peers, (void)peer;
    return sizeof(queue[0].bytes);
}

static void deliver(void)
{
    while (head != tail) {
        const struct datagram datagram = queue[head++ % QUEUED];
        uint32_t to = ((const struct leat_wire_header *)(const void *)datagram.bytes)->to_node;
        struct leat_wire_view view;
        assert_int_equal(
            leat_wire_parse(datagram.bytes, datagram.length, &leader->env.cluster, to, &view), -1);
        status_leaders_take(to == 1 ? leader : askers[datagram.to_worker], 0, &view);
    }
}

static struct node_worker *make_worker(const struct leat_config *config, unsigned number,
                                       const struct leat_config *other)
{
    struct node_worker *worker = calloc(1, sizeof(*worker));
    assert_non_null(worker);
    worker->env.config = config;
    worker->env.number = number;
    worker->env.now_ns = 10000 * MS;
    worker_join_parts(worker);
    struct node_peer *peer = &worker->peers.all[worker->peers.count++];
    peer->node_id = other->node_id;
    peer->worker_count = (uint8_t)other->worker_count;
    for (unsigned i = 0; i < other->worker_count; i++) {
        peer->links[i].known = true;
        peer->links[i].heard_ns = worker->env.now_ns;
    }
    return worker;
}

static bool is_led(uint32_t id)
{
    return id % 3 != 0;
}

static int set_up(void **state)
{
    (void)state;
    leader = make_worker(&leader_config, 0, &asker_config);
    for (unsigned w = 0; w < WORKERS; w++)
        askers[w] = make_worker(&asker_config, w, &leader_config);
    status = node_status_new(LEAT_CONTROL_STATUS_LEADERS, 0);
    logs = calloc(LOGS, sizeof(*logs));
    assert_true(status && logs);
    for (uint32_t id = 0; id < LOGS; id++) {
        struct node_log *log = leader->logs.all[leader->logs.count++] = &logs[id];
        status->catalogue.rows[status->catalogue.count++].log_id = log->id = log->index = id;
        log_bind(log, &leader->logs);
        if (!is_led(id))
            continue;
        log->core.role = LEAT_LEADER;
        log->core.term = 2;
        log->core.commit_d = log->core.term_end = log->applied.position = 4096;
        log->applied.next_offset = 7ull * id;
        logs_note_reign(log, log->core.term);
    }
    head = tail = sent = lose_every = repeat_every = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    node_status_free(status);
    free(logs);
    free(leader);
    for (unsigned w = 0; w < WORKERS; w++)
        free(askers[w]);
    return 0;
}

/* One worker after the other. Heartbeats arrive all the while. Returns the milliseconds taken. */
static unsigned ask(void)
{
    unsigned ms = 0;
    for (unsigned w = 0; w < WORKERS; w++) {
        struct node_command command = {.status = status};
        bool waits = status_leaders_begin(askers[w], &command) == NODE_COMMAND_LATER;
        for (; waits && !command.done; ms++) {
            deliver();
            for (unsigned i = 0; i < WORKERS; i++)
                askers[i]->peers.all[0].links[0].heard_ns = askers[i]->env.now_ns += MS;
            waits_tick(&askers[w]->env, WAIT_FIGURES);
        }
        assert_null(askers[w]->env.waits[WAIT_FIGURES].first);
    }
    return ms;
}

static void expect_all(void)
{
    for (uint32_t id = 0; id < LOGS; id++) {
        assert_int_equal(status->led[id].node_id, is_led(id));
        assert_int_equal(status->led[id].figure.next_offset, is_led(id) ? 7ull * id : 0);
    }
}

static void all_logs_arrive_in_full_datagrams_and_none_wakes(void **state)
{
    (void)state;
    ask();
    expect_all();
    assert_in_range(sent, 1, 2 * (LOGS * 2 / 3 / 28 + WORKERS));
    assert_int_equal(leader->logs.active_count, 0);
}

static void lost_and_repeated_datagrams_leave_no_log_out(void **state)
{
    (void)state;
    lose_every = 29;
    repeat_every = 13;
    ask();
    expect_all();
}

static void a_silent_node_is_waited_for_once(void **state)
{
    (void)state;
    lose_every = 1;
    assert_in_range(ask(), 300, 330);
}

static void an_expelled_node_waits_for_nobody(void **state)
{
    (void)state;
    lose_every = 1;
    askers[0]->env.is_expelled = askers[1]->env.is_expelled = true;
    assert_int_equal(ask(), WORKERS);
}

static void a_bad_link_does_not_outlast_the_deadline(void **state)
{
    (void)state;
    lose_every = 3;
    assert_in_range(ask(), 1500, 1500 + WORKERS);
}

static void a_node_that_is_down_is_not_asked(void **state)
{
    (void)state;
    askers[0]->peers.all[0].links[0].heard_ns = 0;
    askers[1]->peers.all[0].links[0].heard_ns = 0;
    assert_int_equal(ask(), 0);
    assert_int_equal(sent, 0);
}

static void a_leader_says_only_what_it_knows(void **state)
{
    (void)state;
    logs[1].core.term_end++;
    logs[2].core.members = logs[2].core.followers = logs[4].core.members = logs[4].core.followers =
        2;
    logs[4].core.peers[1] = (struct leat_core_peer){.matched = true, .durable_pos = 4000};
    status->led[5] = (struct node_status_led){.node_id = 4, .figure.term = 3};
    ask();
    assert_int_equal(status->led[1].node_id, 0);
    assert_int_equal(status->led[2].figure.lag_bytes, LEAT_FIGURE_NO_LAG);
    assert_int_equal(status->led[4].figure.lag_bytes, 96);
    assert_int_equal(status->led[5].node_id, 4);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(all_logs_arrive_in_full_datagrams_and_none_wakes),
        TEST(lost_and_repeated_datagrams_leave_no_log_out),
        TEST(a_silent_node_is_waited_for_once),
        TEST(an_expelled_node_waits_for_nobody),
        TEST(a_bad_link_does_not_outlast_the_deadline),
        TEST(a_node_that_is_down_is_not_asked),
        TEST(a_leader_says_only_what_it_knows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
