/* SPDX-License-Identifier: Apache-2.0
 *
 * When the rows of one session ask and insist, with the rack profile's timers (TX13). This test is
 * their votes: each row has its own, and no other.
 */
#include "../unit_test.h"
#include "txn.h"

#define US   1000ull
#define MS   (1000 * US)
#define ROWS 20u

static const struct leat_config config = {.heartbeat_ns = MS, .election_min_ns = 5 * MS};
static struct node_env env = {.config = &config};
static struct log_parts_memory memory;
static struct node_log leader = {.env = &env};
static unsigned questions[ROWS];

void votes_mark(struct node_log *log, uint32_t slot, unsigned duties)
{
    (void)log;
    questions[slot] += duties == PART_ASK;
}

uint64_t votes_prepared(const struct node_log *log, const struct leat_part_row *row)
{
    (void)log;
    return 1ull << row->self;
}

static int setup(void **state)
{
    (void)state;
    memset(&memory, 0, sizeof(memory));
    memset(questions, 0, sizeof(questions));
    env.now_ns = 1000 * MS;
    leader.tail.parts = &memory.tail;
    leader.parts.votes = &memory.votes;
    memory.tail.oldest = 1;
    for (uint16_t slot = 0; slot < ROWS; slot++) {
        memory.tail.rows[slot] =
            (struct leat_part_row){.position = slot, .session = 1, .slot = slot, .count = 2};
        memory.tail.links[slot].newer = slot + 1u < ROWS ? slot + 2 : 0;
        waits_begin(&leader, &memory.tail.rows[slot]);
    }
    return 0;
}

static void run_for(uint64_t span_ns)
{
    for (uint64_t end_ns = env.now_ns + span_ns; env.now_ns < end_ns; env.now_ns += 50 * US) {
        if (env.now_ns >= memory.votes.due_ns)
            waits_mark_due(&leader);
    }
}

static void commit_and_forget(uint16_t slot)
{
    waits_note_commit(&leader, &memory.tail.rows[slot]);
    memory.tail.oldest = memory.tail.links[slot].newer;
}

static unsigned insisting(void)
{
    unsigned count = 0;
    for (unsigned slot = 0; slot < ROWS; slot++)
        count += memory.votes.of[slot].insists;
    return count;
}

static void only_the_oldest_row_hurries(void **state)
{
    (void)state;
    run_for(19 * MS);
    assert_in_range(questions[0], 5, 6);
    for (unsigned slot = 1; slot < ROWS; slot++)
        assert_int_equal(questions[slot], 0);
    run_for(2 * MS);
    assert_int_equal(questions[ROWS - 1], 1);
}

static void no_row_insists_while_older_ones_commit(void **state)
{
    (void)state;
    for (uint16_t slot = 0; slot < ROWS; slot++) {
        run_for(90 * MS);
        assert_int_equal(insisting(), 0);
        commit_and_forget(slot);
    }
}

static void the_others_insist_when_the_oldest_has_aborted(void **state)
{
    (void)state;
    run_for(140 * MS);
    assert_true(memory.votes.of[0].insists);
    assert_int_equal(insisting(), 1);
    waits_note_abort(&leader, &memory.tail.rows[0]);
    memory.tail.oldest = 2;
    run_for(MS);
    assert_int_equal(insisting(), ROWS);
}

static void a_stall_counts_as_one_wait(void **state)
{
    (void)state;
    run_for(MS);
    env.now_ns += 5000 * MS;
    run_for(50 * MS);
    assert_int_equal(insisting(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(only_the_oldest_row_hurries, setup),
        cmocka_unit_test_setup(no_row_insists_while_older_ones_commit, setup),
        cmocka_unit_test_setup(the_others_insist_when_the_oldest_has_aborted, setup),
        cmocka_unit_test_setup(a_stall_counts_as_one_wait, setup)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
