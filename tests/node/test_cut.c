/* SPDX-License-Identifier: Apache-2.0
 *
 * BK5 at a leader that does not know whether it was deposed. The simulator rarely reaches that
 * while the coordinator still hears it.
 */
#include "../unit_test.h"
#include "cuts.h"

#define TERM    7u
#define END_POS 4096u

static struct node_env env = {.now_ns = 1};
static struct log_table logs;
static struct cut_table cuts;
static struct node_log led;
static struct leat_wire_cut asked;
static struct cut_reply reply = {.row_room = CUT_PAGE_ROWS};

static int log_add(void **state)
{
    (void)state;
    logs.env = &env;
    cuts.logs = &logs;
    led = (struct node_log){
        .id = 1, .active = true, .tail_is_valid = true, .chain.position = END_POS};
    log_bind(&led, &logs);
    worker_add_log(&logs, &led);
    logs_note_reign(&led, TERM);
    return 0;
}

static void collect(void)
{
    for (unsigned i = 0; i < 2; i++) {
        (void)cut_notes_tick(&cuts);
        cut_answer(&cuts, &asked, 0, 1, &reply);
    }
}

/* The leader of three has committed all, and its followers have answered every earlier round. */
static int release(void **state)
{
    (void)state;
    led.core = (struct leat_core){.role = LEAT_LEADER,
                                  .term = TERM,
                                  .term_end = 1,
                                  .transfer_to = LEAT_CORE_NOBODY,
                                  .voters = {.mask = 7, .count = 3},
                                  .members = 7,
                                  .followers = 6,
                                  .memory_pos = END_POS,
                                  .commit_r = END_POS,
                                  .commit_d = END_POS};
    asked = (struct leat_wire_cut){
        .backup_id = asked.backup_id + 1, .attempt = 1, .step = LEAT_CUT_PAUSE};
    cut_answer(&cuts, &asked, 0, 1, &reply);
    asked.step = LEAT_CUT_COLLECT;
    asked.serial = reply.body.serial;
    collect();
    return 0;
}

static void test_a_quorum_confirms_the_note(void **state)
{
    (void)state;
    collect();
    assert_int_equal(reply.body.next_cursor, 0);
    led.core.peers[2].round_acked = led.core.round;
    collect();
    assert_int_equal(reply.row_count, 1);
    assert_int_equal(reply.rows[0].end_pos, END_POS);
}

static void test_silent_followers_void_it(void **state)
{
    (void)state;
    env.now_ns += LEAT_HOLD_NS;
    collect();
    assert_int_equal(reply.body.next_cursor, LEAT_CUT_END);
    assert_int_equal(reply.row_count, 0);
}

static void test_a_later_term_voids_it(void **state)
{
    (void)state;
    led.core.term += 2;
    led.core.peers[2].round_acked = led.core.round;
    collect();
    assert_int_equal(reply.body.next_cursor, LEAT_CUT_END);
    assert_int_equal(reply.row_count, 0);
}

/* BK3 */
static void test_the_notes_of_another_attempt_are_not_given(void **state)
{
    (void)state;
    led.core.peers[2].round_acked = led.core.round;
    asked.serial--;
    collect();
    assert_int_equal(reply.row_count, 0);
}

__typeof__(leat_storage_room_bytes) __wrap_leat_storage_room_bytes;
uint64_t __wrap_leat_storage_room_bytes(const struct leat_storage *storage)
{
    (void)storage;
    return 0;
}

__typeof__(leat_storage_is_full) __wrap_leat_storage_is_full;
bool __wrap_leat_storage_is_full(const struct leat_storage *storage)
{
    (void)storage;
    return false;
}

/* The leader trims one segment in a second. Returns how many trimmed segments the holds keep. */
static uint64_t second_pass(void)
{
    env.now_ns += 1000000000u;
    led.committed.trim_pos += LEAT_SEGMENT_BYTES_MIN;
    led.core.base_pos = holds_limit(&led, led.committed.trim_pos);
    return (led.committed.trim_pos - led.core.base_pos) / LEAT_SEGMENT_BYTES_MIN;
}

/* SB6 */
static void test_overlapping_holds_keep_a_minute_of_trims(void **state)
{
    (void)state;
    static struct leat_arena_header header;
    uint64_t most = 0;
    led.arena.header = &header;
    led.shape.segment_bytes = LEAT_SEGMENT_BYTES_MIN;
    led.core.base_pos = led.committed.trim_pos = 0;
    env.disk.flags = 0;
    memset(&logs.holds, 0, sizeof(logs.holds));
    for (uint32_t second = 0; second < 600; second++) {
        if (second % 20 == 0) /* nobody ends them */
            holds_begin(&logs, 1 + second, 1);
        uint64_t kept = second_pass();
        most = kept > most ? kept : most;
    }
    assert_int_equal(most, 59);
    while (second_pass() > 0)
        continue;
    holds_begin(&logs, 1000, 2);
    assert_int_equal(second_pass(), 1);
    holds_begin(&logs, 1000, 1); /* late */
    assert_int_equal(second_pass(), 2);
    holds_begin(&logs, 1000, 3);
    assert_int_equal(second_pass(), 1);
}

/* BK2 */
static void test_a_hold_keeps_nothing_on_a_full_disk(void **state)
{
    (void)state;
    static struct leat_arena_header header;
    led.arena.header = &header;
    led.shape.segment_bytes = led.committed.trim_pos = LEAT_SEGMENT_BYTES_MIN;
    logs.holds.leases[0].until_ns = UINT64_MAX;
    leat_hold_add(&logs.holds.leases[0].hold, led.id);
    logs.env->disk.flags = LEAT_FITNESS_DISK_FULL;
    assert_int_equal(holds_limit(&led, LEAT_SEGMENT_BYTES_MIN), LEAT_SEGMENT_BYTES_MIN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_a_quorum_confirms_the_note, release),
        cmocka_unit_test_setup(test_silent_followers_void_it, release),
        cmocka_unit_test_setup(test_a_later_term_voids_it, release),
        cmocka_unit_test_setup(test_the_notes_of_another_attempt_are_not_given, release),
        cmocka_unit_test(test_a_hold_keeps_nothing_on_a_full_disk),
        cmocka_unit_test(test_overlapping_holds_keep_a_minute_of_trims),
    };
    return cmocka_run_group_tests(tests, log_add, NULL);
}
