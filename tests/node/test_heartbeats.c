/* SPDX-License-Identifier: Apache-2.0
 *
 * One heartbeat speaks for all logs that its sender leads: the logs that sleep are left alone by
 * it, and go by it nevertheless. This test is the port and the other node.
 */
#include "../unit_test.h"
#include "base/crc.h"
#include "worker.h"

#define MS          1000000ull
#define ELECTION_NS (150 * MS)
#define BEAT_NS     (30 * MS)
#define LOGS        3u
#define TERM        5u
#define LIFE        ((uint64_t)1 << LEAT_INCARNATION_RANDOM_BITS)

static const struct leat_config config = {
    .worker_count = 1, .election_min_ns = ELECTION_NS, .election_max_ns = 2 * ELECTION_NS};
static struct node_worker *worker;
static struct node_log *logs[LOGS];
static struct leat_wire_led leader_set[LOGS + 1];

/* ---- the rest of the node ---- */

unsigned peers_worker_of(const struct node_peer *peer, uint32_t log_id)
{
    return node_worker_of(log_id, peer->worker_count);
}
struct node_link *peers_link(struct peer_table *of, unsigned peer, uint32_t log_id)
{
    return &of->all[peer].links[peers_worker_of(&of->all[peer], log_id)];
}
bool peers_life_is_older(uint64_t known, uint64_t said)
{
    return said < known;
}
void marks_say(const struct peer_table *of, unsigned peer, unsigned other,
               struct leat_wire_heartbeat *heartbeat)
{
    (void)of;
    (void)peer;
    (void)other;
    (void)heartbeat;
}
void marks_hear(struct peer_table *of, unsigned peer, unsigned other,
                const struct leat_wire_heartbeat *heartbeat)
{
    (void)of;
    (void)peer;
    (void)other;
    (void)heartbeat;
}
void transport_doubt_path(struct peer_table *of, unsigned peer, unsigned other)
{
    (void)of;
    (void)peer;
    (void)other;
}
uint32_t path_datagram_bytes(struct peer_table *of, unsigned peer)
{
    (void)of;
    (void)peer;
    return 1400;
}
bool leat_storage_is_full(const struct leat_storage *storage)
{
    (void)storage;
    return false;
}
void log_publish(struct node_log *log)
{
    (void)log;
}
static uint8_t told_leader;
void log_tell_leadership(struct node_log *log)
{
    if (log->id == 1)
        told_leader = leat_core_reachable_leader(&log->core);
}
uint64_t log_needed_from(struct node_log *log)
{
    (void)log;
    return 0;
}
uint64_t log_share(const struct node_log *log, bool begins)
{
    (void)log;
    (void)begins;
    return 0;
}
/* ---- the other node: member 1 ---- */

static void hear(uint32_t flags, uint32_t led_count)
{
    struct leat_wire_heartbeat heartbeat = {
        .incarnation = LIFE,
        .set_counter = led_count + 1,
        .set_hash = leat_crc32c(0, leader_set, led_count * sizeof(leader_set[0])),
        .led_count = led_count,
        .led_total = led_count,
        .sent_ns = worker->env.now_ns,
        .flags = flags,
    };
    struct leat_wire_header header = {.from_node = 2};
    struct leat_wire_view view = {
        .header = &header, .body = &heartbeat, .payload = (const uint8_t *)leader_set};
    if (flags & LEAT_HEARTBEAT_FULL)
        view.payload_bytes = led_count * (uint32_t)sizeof(leader_set[0]);
    heartbeat_take(&worker->logs, 0, &view);
}

/* ---- this node: member 0 ---- */

static int setup(void **state)
{
    static const struct leat_run run = {.first_pos = 0, .term = 1};
    static struct leat_wire_led sets[2][LEAT_WORKERS_MAX][NODE_LOGS_MAX];
    static struct leat_sessions none;
    (void)state;
    worker = calloc(1, sizeof(*worker));
    assert_non_null(worker);
    worker_join_parts(worker);
    worker->peers.sets = sets;
    worker->env.config = &config;
    worker->env.now_ns = 1000 * MS;
    worker->logs.due_next_ns = UINT64_MAX;
    worker->peers.count = 2;
    worker->peers.all[0].worker_count = worker->peers.all[1].worker_count = 1;
    worker->peers.all[0].member = 1;
    worker->peers.all[1].member = 2;
    worker->peers.of_member[2] = 1;
    for (uint32_t i = 0; i < LOGS; i++) {
        struct leat_core_config core = {.member_count = 3,
                                        .election_min_ns = ELECTION_NS,
                                        .election_max_ns = 2 * ELECTION_NS,
                                        .retransmit_ns = BEAT_NS / 4,
                                        .seed = i};
        struct leat_core_boot boot = {.now_ns = worker->env.now_ns,
                                      .incarnation = 1,
                                      .vote_term = 1,
                                      .voted_for = LEAT_CORE_NOBODY,
                                      .runs = &run,
                                      .run_count = 1};
        logs[i] = calloc(1, sizeof(*logs[i]));
        assert_non_null(logs[i]);
        log_bind(logs[i], &worker->logs);
        logs[i]->id = logs[i]->index = i;
        logs[i]->tail.sessions = &none;
        leat_core_init(&logs[i]->core, &core, &boot);
        worker_add_log(&worker->logs, logs[i]);
        leader_set[i] = (struct leat_wire_led){i, TERM};
    }
    leader_set[LOGS] = (struct leat_wire_led){LOGS, TERM}; /* this node does not have it (yet) */
    heartbeat_new_life(&worker->logs, 0, 0, LIFE);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < LOGS; i++)
        free(logs[i]);
    free(worker);
    return 0;
}

/* All follow, have what the leader has, and sleep. */
static void follow_and_sleep(void)
{
    hear(LEAT_HEARTBEAT_FULL, LOGS);
    for (uint32_t i = 0; i < LOGS; i++) {
        assert_int_equal(logs[i]->core.role, LEAT_FOLLOWER);
        assert_int_equal(logs[i]->core.leader, 1);
        logs[i]->core.reconciled = true;
        worker_put_to_sleep(logs[i], leat_core_deadline_ns(&logs[i]->core));
    }
    worker->logs.active_count = 0;
}

static unsigned awake(void)
{
    worker->logs.chore_logs = NODE_STEP_LOGS;
    worker_wake_due(&worker->logs);
    return worker->logs.active_count;
}

/* Over the logs whose time came. */
static void pass(void)
{
    static struct leat_core_effects effects;
    (void)awake();
    for (uint32_t i = 0; i < worker->logs.active_count; i++) {
        struct node_log *log = worker->logs.active[i];
        leat_core_poll(&log->core, worker->env.now_ns, &effects);
        if (effects.notices & LEAT_NOTICE_CONTACT)
            log_tell_leadership(log);
        worker_put_to_sleep(log, leat_core_deadline_ns(&log->core));
    }
    worker->logs.active_count = 0;
}

static void sleeping_logs_are_left_alone(void **state)
{
    (void)state;
    follow_and_sleep();
    uint64_t told_ns = worker->env.now_ns;
    for (unsigned i = 0; i < 100; i++) {
        worker->env.now_ns += BEAT_NS;
        hear(0, LOGS);
        assert_int_equal(awake(), 0);
    }
    for (uint32_t i = 0; i < LOGS; i++)
        assert_int_equal(logs[i]->core.now_ns, told_ns);
    uint64_t heard_ns = worker->env.now_ns;
    worker->env.now_ns += BEAT_NS / 2;
    worker_wake(logs[1]);
    assert_int_equal(logs[1]->core.leader_heard_ns, heard_ns);
    assert_in_range(logs[1]->core.election_deadline_ns, heard_ns + ELECTION_NS,
                    heard_ns + 2 * ELECTION_NS);
}

static void silence_wakes_them(void **state)
{
    (void)state;
    follow_and_sleep();
    for (unsigned i = 0; i < 100; i++) {
        worker->env.now_ns += BEAT_NS;
        hear(0, LOGS);
        assert_int_equal(awake(), 0);
    }
    worker->env.now_ns += ELECTION_NS - 1;
    assert_int_equal(awake(), 0);
    worker->env.now_ns += ELECTION_NS + 1;
    assert_int_equal(awake(), LOGS);
}

/* Once the host stood still for a second: that is no reason to wait for a dead leader later. */
static void an_absence_is_excused_once(void **state)
{
    (void)state;
    follow_and_sleep();
    worker->env.now_ns += 1000 * MS;
    for (uint32_t i = 0; i < LOGS; i++) {
        worker_wake(logs[i]);
        leat_core_excuse(&logs[i]->core, worker->env.now_ns, 1000 * MS);
    }
    pass();
    hear(0, LOGS);
    worker->env.now_ns += 2 * ELECTION_NS + 1;
    assert_int_equal(awake(), LOGS);
}

static void a_log_that_is_not_here_disturbs_no_other(void **state)
{
    (void)state;
    follow_and_sleep();
    hear(LEAT_HEARTBEAT_FULL, LOGS + 1);
    pass();
    uint64_t told_ns = worker->env.now_ns;
    for (unsigned i = 0; i < 100; i++) {
        worker->env.now_ns += BEAT_NS;
        hear(0, LOGS + 1);
        assert_int_equal(awake(), 0);
    }
    assert_int_equal(logs[0]->core.now_ns, told_ns);
}

/* The leader gave up one log, and goes on leading the others. */
static void a_log_that_is_no_longer_led_is_not_spoken_for(void **state)
{
    (void)state;
    follow_and_sleep();
    worker->env.now_ns += BEAT_NS;
    hear(0, LOGS);
    for (unsigned i = 0; i < 2 * ELECTION_NS / BEAT_NS; i++) {
        worker->env.now_ns += BEAT_NS;
        hear(i == 0 ? LEAT_HEARTBEAT_FULL : 0, LOGS - 1);
        pass();
    }
    assert_int_equal(logs[LOGS - 1]->core.role, LEAT_PRE_CANDIDATE);
    assert_int_equal(logs[0]->core.role, LEAT_FOLLOWER);
}

/* It voted in another term. */
static void a_log_that_went_its_own_way_is_told_again(void **state)
{
    (void)state;
    follow_and_sleep();
    worker_wake(logs[0]);
    struct leat_message vote = {.kind = LEAT_MESSAGE_VOTE_REQUEST,
                                .from = 2,
                                .term = TERM + 1,
                                .flags = LEAT_MESSAGE_TRANSFER,
                                .last_term = TERM,
                                .from_incarnation = 7,
                                .to_incarnation = 1};
    struct leat_core_input input = {
        .kind = LEAT_INPUT_MESSAGE, .now_ns = worker->env.now_ns, .message = &vote};
    leat_core_step(&logs[0]->core, &input);
    assert_int_equal(logs[0]->core.leader, LEAT_CORE_NOBODY);
    worker->logs.led_changed = true; /* as a pass does when a core says that its role changed */
    heartbeat_update_led(&worker->logs);
    pass();
    worker->env.now_ns += BEAT_NS;
    hear(0, LOGS);
    assert_true(logs[0]->core.peers[1].owes_term); /* the old leader shall know, and so */
    assert_true(logs[0]->active);
    for (uint32_t i = 1; i < LOGS; i++)
        assert_int_equal(logs[i]->core.leader_heard_ns, worker->env.now_ns);
}

static void beats_pass(unsigned count, bool are_heard)
{
    for (unsigned i = 0; i < count; i++) {
        worker->env.now_ns += BEAT_NS;
        if (are_heard)
            hear(0, LOGS);
        pass();
    }
}

/* Log 1 never campaigns. Its clients hear of each outage, and it sleeps again afterwards. */
static void outages_are_told(void)
{
    told_leader = 1;
    for (unsigned outage = 0; outage < 2; outage++) {
        beats_pass(20, false);
        assert_int_equal(told_leader, 1);
        beats_pass(40, false);
        assert_int_equal(told_leader, LEAT_CORE_NOBODY);
        assert_int_equal(logs[1]->core.role, LEAT_FOLLOWER);
        beats_pass(15, true);
        assert_int_equal(told_leader, 1);
        uint64_t woken_ns = logs[1]->core.now_ns;
        beats_pass(100, true);
        assert_int_equal(logs[1]->core.now_ns, woken_ns);
    }
}

static void a_log_that_may_not_campaign_tells_of_an_outage(void **state)
{
    (void)state;
    follow_and_sleep();
    for (uint32_t i = 0; i < LOGS; i++)
        leat_core_retire(&logs[i]->core);
    outages_are_told();
}

static void so_does_one_whose_campaign_is_put_off(void **state)
{
    (void)state;
    struct log_table *table = &worker->logs;
    follow_and_sleep();
    while (table->count <= NODE_LOGS_MANY)
        table->due_ns[table->count++] = UINT64_MAX;
    logs[0]->core.role = LEAT_PRE_CANDIDATE;
    logs[0]->active = true;
    table->due_ns[0] = UINT64_MAX;
    for (unsigned i = 0; i < CAMPAIGNS_MAX; i++) /* log 0 has every place */
        table->campaigns[i] = (struct campaign){.until_ns = UINT64_MAX};
    outages_are_told();
}

static void a_leader_sleeps_while_it_is_answered(void **state)
{
    (void)state;
    struct leat_core *core = &logs[0]->core;
    core->role = LEAT_LEADER;
    core->term_end = 1;
    for (uint32_t i = 0; i < 3; i++)
        core->peers[i] = (struct leat_core_peer){.matched = true,
                                                 .heard_ns = worker->env.now_ns,
                                                 .incarnation = core->peers[i].incarnation};
    worker->peers.all[1].links[0].answered_ns = UINT64_MAX / 2; /* the third node is always there */
    assert_true(leat_core_rests(core));
    worker_put_to_sleep(logs[0], leat_core_deadline_ns(core));
    worker->logs.active_count = 0;
    for (unsigned i = 0; i < 100; i++) {
        worker->env.now_ns += BEAT_NS;
        hear(LEAT_HEARTBEAT_REPLY, 0);
        assert_int_equal(awake(), 0);
    }
    uint64_t heard_ns = worker->env.now_ns;
    worker->env.now_ns += 2 * ELECTION_NS;
    assert_int_equal(awake(), 1);
    assert_int_equal(core->peers[1].heard_ns, heard_ns);
}

static void a_rest_grows_with_the_backlog_and_ends_before_a_heartbeat(void **state)
{
    static const uint64_t rows[][3] = {/* bytes, heartbeat, rest */
                                       {16383, BEAT_NS, 0},
                                       {16384, BEAT_NS, MS / 10},
                                       {125000, BEAT_NS, MS / 2},
                                       {4 << 20, BEAT_NS, MS},
                                       {4 << 20, MS, MS / 4}};
    static struct leat_config beating = {.worker_count = 1};
    static struct node_worker resting = {.env = {.config = &beating, .now_ns = 1000 * MS}};
    (void)state;
    worker_join_parts(&resting);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        resting.logs.awaited_bytes = rows[i][0];
        beating.heartbeat_ns = rows[i][1];
        assert_int_equal(worker_rest_ns(&resting), rows[i][2]);
    }
    resting.env.memory_ns = resting.env.now_ns - 500 * MS;
    assert_int_equal(worker_rest_ns(&resting), MS / 10);
    resting.env.await_memory = 1;
    assert_int_equal(worker_rest_ns(&resting), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(sleeping_logs_are_left_alone, setup, teardown),
        cmocka_unit_test_setup_teardown(silence_wakes_them, setup, teardown),
        cmocka_unit_test_setup_teardown(a_log_that_may_not_campaign_tells_of_an_outage, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(so_does_one_whose_campaign_is_put_off, setup, teardown),
        cmocka_unit_test_setup_teardown(an_absence_is_excused_once, setup, teardown),
        cmocka_unit_test_setup_teardown(a_log_that_is_not_here_disturbs_no_other, setup, teardown),
        cmocka_unit_test_setup_teardown(a_log_that_is_no_longer_led_is_not_spoken_for, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_log_that_went_its_own_way_is_told_again, setup, teardown),
        cmocka_unit_test_setup_teardown(a_leader_sleeps_while_it_is_answered, setup, teardown),
        cmocka_unit_test(a_rest_grows_with_the_backlog_and_ends_before_a_heartbeat),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
