/* SPDX-License-Identifier: Apache-2.0
 *
 * A stored segment that the replicas should still have. After a forced recovery they may all lack
 * it. This test is the worker that asks them, and the keeper.
 */
#include "../unit_test.h"
#include "control_private.h"

#define MS      1000000ull
#define SEGMENT (1u << 20)

static const struct leat_config config = {.worker_count = 1};
static struct node_control control;
static struct node_commands queue;
static struct control_connection *const reader = &control.connections[0];
static struct control_connection *const keeper = &control.connections[1];
static unsigned fetches, orders;

static int setup(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < control.segments.high; i++)
        cached_drop(&control.segments, &control.segments.entries[i]);
    memset(&control.segments, 0, sizeof(control.segments));
    control.config = &config;
    control.queues[0] = &queue;
    control.segments.bytes_max = SEGMENT;
    control.connections_high = 2;
    keeper->state = CONTROL_IDLE;
    keeper->awaits_order = true;
    reader->command = (struct node_command){
        .log_id = 1, .remote = {.committed_pos = 2ull * SEGMENT, .shape.segment_bytes = SEGMENT}};
    assert_true(leat_tier_extend(&reader->command.remote.tier, 0, SEGMENT, 7, 0));
    fetches = orders = 0;
    return 0;
}

/* Half a minute of the control thread's loop. Returns what the reader is told. */
static int read_segment(int replicas_say, int store_says)
{
    struct leat_tier_order order;
    reader->command.error = LEAT_EVERIFYING;
    for (unsigned turn = 0; turn < 3000 && reader->command.error == LEAT_EVERIFYING; turn++) {
        control.now_ns += 10 * MS;
        (void)segments_answer(&control, reader);
        segments_tick(&control);
        if (keeper->awaits_order && segments_order(&control, keeper, &order) >= 0) {
            orders++;
            segments_supplied(&control, keeper, store_says);
        }
        for (struct node_command *command; (command = node_commands_pop(&queue)); fetches++) {
            command->error = replicas_say;
            command->done = true;
        }
    }
    return reader->command.error;
}

static void the_store_and_the_replicas_take_turns(void **state)
{
    (void)state;
    assert_int_equal(read_segment(LEAT_ENOTFOUND, LEAT_EIO), LEAT_EVERIFYING);
    assert_true(orders > 10);
    assert_in_range(fetches, orders, orders + 1);
}

static void without_a_keeper_the_replicas_are_asked_on(void **state)
{
    (void)state;
    keeper->awaits_order = false;
    assert_int_equal(read_segment(LEAT_ENOTFOUND, LEAT_EIO), LEAT_EVERIFYING);
    assert_true(fetches > 20);
}

/* The test writes nothing into the segment, so a download does not verify. */
static void a_damaged_object_is_reported_if_no_replica_has_its_segment(void **state)
{
    (void)state;
    assert_int_equal(read_segment(LEAT_ENOTFOUND, LEAT_OK), LEAT_ECORRUPT);
}

static void a_lost_object_is_not_reported_while_a_replica_is_silent(void **state)
{
    (void)state;
    assert_int_equal(read_segment(LEAT_EDEADLINE, LEAT_ENOTFOUND), LEAT_EVERIFYING);
    assert_int_equal(read_segment(LEAT_ENOTFOUND, LEAT_ENOTFOUND), LEAT_ECORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_store_and_the_replicas_take_turns, setup),
        cmocka_unit_test_setup(without_a_keeper_the_replicas_are_asked_on, setup),
        cmocka_unit_test_setup(a_damaged_object_is_reported_if_no_replica_has_its_segment, setup),
        cmocka_unit_test_setup(a_lost_object_is_not_reported_while_a_replica_is_silent, setup)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
