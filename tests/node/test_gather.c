/* SPDX-License-Identifier: Apache-2.0
 *
 * When the appends of a client that is busy in many logs wait for their like, and how long (ADR
 * 0092, ADR 0099). This test is the client, and the logs' sessions.
 */
#include "../unit_test.h"
#include "worker.h"

#define LOGS      (LEAT_BUSY_LOGS_FEW + 3u)
#define SLOTS     256u
#define ANSWER_NS 400000u

static struct {
    struct leat_config config;
    struct node_worker worker;
    struct node_client client;
    struct node_log logs[LOGS];
    struct node_rings rings;
    struct leat_ring_client shared;
    struct leat_ring_node answers;
    struct leat_completion completions[SLOTS];
    struct client_slot slots[SLOTS];
    uint8_t records[LEAT_RING_BYTES_MIN];
    uint64_t appended[LOGS], sealed[LOGS], ended[LOGS]; /* sequences */
    unsigned frames;
} rig;

__typeof__(session_append) __wrap_session_append;
enum append_verdict __wrap_session_append(struct client_table *clients, struct node_log *log,
                                          const struct leat_uuid *client,
                                          const struct node_append *append, uint64_t applied_pos,
                                          bool oldest, struct leat_session_row *ret_row,
                                          int *ret_error)
{
    (void)clients, (void)client, (void)applied_pos, (void)oldest, (void)ret_row, (void)ret_error;
    assert_int_equal(append->sequence, rig.sealed[log->index] + 1);
    rig.sealed[log->index] += append->records;
    rig.frames++;
    return APPEND_SEALED;
}

static void append(unsigned index, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        struct leat_ring_record record = {.kind = LEAT_RING_APPEND,
                                          .level = LEAT_LEVEL_DURABLE,
                                          .log_id = rig.logs[index].id,
                                          .sequence = ++rig.appended[index]};
        memcpy(rig.records + rig.shared.tail.value, &record, sizeof(record));
        rig.shared.tail.value += leat_ring_extent(0);
    }
}

static void commit(unsigned index)
{
    while (rig.ended[index] < rig.sealed[index])
        clients_end(&rig.worker.clients, 0, index,
                    &(struct leat_completion){.sequence = ++rig.ended[index]});
    clients_tell(&rig.worker.clients);
}

static void take_completions(void)
{
    rig.shared.completion_head.value = rig.answers.completion_tail.value;
}

static unsigned frames_after(uint64_t passed_ns)
{
    rig.worker.env.now_ns += passed_ns;
    rig.frames = 0;
    clients_poll(&rig.worker.clients);
    return rig.frames;
}

/* Each log has an append on its way, and behind the first log's another one waits. */
static int setup(void **state)
{
    static struct leat_sessions no_sessions;
    (void)state;
    memset(&rig, 0, sizeof(rig));
    worker_join_parts(&rig.worker);
    rig.config = (struct leat_config){.worker_count = 1};
    rig.worker.env.config = &rig.config;
    rig.worker.clients.all = &rig.client;
    rig.worker.clients.records = NODE_PASS_RECORDS;
    rig.rings = (struct node_rings){.user.operates = true,
                                    .shared = &rig.shared,
                                    .answers = &rig.answers,
                                    .records = rig.records,
                                    .ring_bytes = sizeof(rig.records),
                                    .completions = rig.completions,
                                    .completion_count = SLOTS,
                                    .slots = rig.slots};
    assert_int_equal(clients_attach(&rig.worker.clients, &rig.rings), LEAT_OK);
    for (unsigned i = 0; i < LOGS; i++) {
        rig.logs[i] = (struct node_log){
            .index = i,
            .id = i + 1,
            .active = true,
            .committed.sessions = &no_sessions,
            .shape.entry_bytes_max = LEAT_RECORDS_BYTES_MAX,
            .core = {.role = LEAT_LEADER, .term_end = 1, .transfer_to = LEAT_CORE_NOBODY}};
        log_bind(&rig.logs[i], &rig.worker.logs);
        worker_add_log(&rig.worker.logs, &rig.logs[i]);
        append(i, 1);
    }
    assert_int_equal(frames_after(NODE_LOOK_NS), LOGS);
    append(0, 1);
    assert_int_equal(frames_after(1), 0);
    return 0;
}

static void what_waited_shares_a_frame_with_the_answer(void **state)
{
    (void)state;
    commit(0);
    assert_int_equal(frames_after(1), 0);
    take_completions();
    append(0, 2);
    assert_int_equal(frames_after(1), 1);
    assert_int_equal(rig.sealed[0], 4);
}

static void who_does_not_look_is_waited_for_once(void **state)
{
    (void)state;
    commit(0);
    assert_int_equal(frames_after(1), 0);
    assert_int_equal(frames_after(ANSWER_NS - 1), 0);
    assert_int_equal(frames_after(1), 1);
    append(0, 1);
    assert_int_equal(frames_after(1), 0);
    commit(0);
    assert_int_equal(frames_after(1), 1);
    take_completions(); /* and again, now that it has looked */
    append(0, 1);
    assert_int_equal(frames_after(1), 0);
    commit(0);
    assert_int_equal(frames_after(1), 0);
}

static void neither_one_alone_nor_a_full_frame_waits(void **state)
{
    (void)state;
    commit(0);
    commit(1);
    append(1, 1);
    assert_int_equal(frames_after(1), 1);
    assert_int_equal(rig.sealed[1], 2);
    append(0, LEAT_RECORDS_MAX - 1);
    assert_int_equal(frames_after(1), 1);
    assert_int_equal(rig.sealed[0], 1 + LEAT_RECORDS_MAX);
}

static void with_few_busy_logs_nothing_waits(void **state)
{
    (void)state;
    for (unsigned i = LEAT_BUSY_LOGS_FEW; i < LOGS; i++)
        commit(i);
    assert_int_equal(frames_after(1), 1);
}

static void the_worker_does_not_rest_meanwhile(void **state)
{
    (void)state;
    rig.worker.logs.awaited_bytes = 1u << 20;
    commit(1); /* behind which nothing waits */
    frames_after(1);
    assert_int_not_equal(worker_rest_ns(&rig.worker), 0);
    commit(0);
    frames_after(1);
    assert_int_equal(worker_rest_ns(&rig.worker), 0);
    frames_after(ANSWER_NS);
    assert_int_not_equal(worker_rest_ns(&rig.worker), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(what_waited_shares_a_frame_with_the_answer, setup),
        cmocka_unit_test_setup(who_does_not_look_is_waited_for_once, setup),
        cmocka_unit_test_setup(neither_one_alone_nor_a_full_frame_waits, setup),
        cmocka_unit_test_setup(with_few_busy_logs_nothing_waits, setup),
        cmocka_unit_test_setup(the_worker_does_not_rest_meanwhile, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
