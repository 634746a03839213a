/* SPDX-License-Identifier: Apache-2.0
 *
 * An arena that was filled from the disk is no memory that was kept: it proves nothing of what the
 * disk may have lost (simulator's seed 1000002204 at 60d8f54: a node looks twice at a damaged log,
 * the second time with less taken for committed, and the second look saw what the first had put
 * there).
 */
#include "support.h"

static struct rig the_rig;

static int setup(void **state)
{
    fake_rig_start(&the_rig);
    for (unsigned i = 0; i < 4; i++)
        rig_append_durably(&the_rig, 1, 3000);
    *state = &the_rig;
    return 0;
}

/* The node's process died, and its arena has nothing of what the disk has. */
static void come_back_with_foreign_bytes(struct rig *rig)
{
    rig_stop(rig);
    memset(rig->logs[1].arena, 0xa5, RIG_ARENA);
    assert_int_equal(rig_open(rig), LEAT_OK);
    rig_recover(rig, 1);
    assert_int_equal(rig->logs[1].recovered.kind, LEAT_RECOVERED_DISK);
}

static void a_second_look_is_of_the_disk_too(void **state)
{
    struct rig *rig = *state;
    uint64_t end = rig->logs[1].chain.position;
    come_back_with_foreign_bytes(rig);
    rig_recover_again(rig, 1);
    assert_int_equal(rig->logs[1].recovered.kind, LEAT_RECOVERED_DISK);
    assert_int_equal(rig->logs[1].recovered.durable_pos, end);
    rig_recover(rig, 0);
    rig_begin(rig);
}

/* The second look begins above what the header says then: row A0, not A4. */
static void a_second_look_at_a_long_log(void **state)
{
    struct rig *rig = *state;
    rig_roll(rig, 1);
    for (unsigned i = 0; i < 100; i++) { /* until a record places what lies before it */
        rig_append_durably(rig, 1, 8000);
        leat_storage_commit(rig->storage, 1, rig->logs[1].reported_end);
    }
    uint64_t end = rig->logs[1].chain.position;
    come_back_with_foreign_bytes(rig);
    assert_int_equal(rig->logs[1].recovered.start_pos, RIG_SEGMENT);
    rig_recover_again(rig, 1);
    assert_int_equal(rig->logs[1].recovered.kind, LEAT_RECOVERED_DISK);
    assert_int_equal(rig->logs[1].recovered.durable_pos, end);
}

static void a_start_that_died_leaves_no_memory(void **state)
{
    struct rig *rig = *state;
    uint64_t end = rig->logs[1].chain.position;
    come_back_with_foreign_bytes(rig);
    rig_stop(rig); /* before it wrote anything */
    assert_int_equal(rig_open(rig), LEAT_OK);
    rig_recover_again(rig, 1);
    assert_int_equal(rig->logs[1].recovered.kind, LEAT_RECOVERED_DISK);
    assert_int_equal(rig->logs[1].recovered.durable_pos, end);
}

static void memory_that_was_kept_is_looked_at_twice(void **state)
{
    struct rig *rig = *state;
    rig_append(rig, 1, 3000); /* in memory only */
    uint64_t memory = rig->logs[1].chain.position;
    rig_stop(rig);
    assert_int_equal(rig_open(rig), LEAT_OK);
    rig_recover(rig, 1);
    rig_recover_again(rig, 1);
    assert_int_equal(rig->logs[1].recovered.kind, LEAT_RECOVERED_ARENA);
    assert_int_equal(rig->logs[1].recovered.chain.position, memory);
    assert_int_equal(rig->logs[1].published_end, memory);
}

/* Simulator's seed 4000016946 at c3f00df: the disk was slow, so the journal knew of commits that
 * lay further below the memory's end than an arena holds, and the rest was to be applied from
 * memory that had other bytes by then. */
static void memory_knows_what_is_committed(void **state)
{
    struct rig *rig = *state;
    struct rig_log *log = &rig->logs[1];
    uint64_t durable = log->reported_end;
    rig_stop(rig);
    for (unsigned i = 0; i < 3; i++) {
        const uint64_t known[] = {0, durable, durable + 4096}, expected[] = {0, durable, durable};
        log->known_commit = known[i];
        assert_int_equal(rig_open(rig), LEAT_OK);
        rig_recover(rig, 1);
        assert_int_equal(log->recovered.kind, LEAT_RECOVERED_ARENA);
        if (expected[i] > 0)
            assert_int_equal(log->recovered.commit_d, expected[i]);
        else
            assert_true(log->recovered.commit_d < durable);
        rig_stop(rig);
    }
}

/* Row A5. Simulator's seed 2232514926 at 1dde5ce: the log began anew right behind bytes that had
 * just come, and those were to be applied from below the horizon. */
static void memory_that_was_given_up_is_not_kept(void **state)
{
    struct rig *rig = *state;
    struct rig_log *log = &rig->logs[1];
    log->known_commit = log->reported_end;
    rig_append(rig, 1, 3000); /* in memory only */
    for (int anew = 0; anew < 2; anew++) {
        log->horizon = anew ? log->chain.position : log->known_commit;
        rig_stop(rig);
        assert_int_equal(rig_open(rig), LEAT_OK);
        rig_recover(rig, 1);
        assert_int_equal(log->recovered.kind, anew ? LEAT_RECOVERED_DISK : LEAT_RECOVERED_ARENA);
    }
}

static void flip_on_disk(struct rig *rig, uint64_t position)
{
    char path[600];
    rig_segment_path(rig, 1, position / RIG_SEGMENT * RIG_SEGMENT, path);
    rig_file_flip(path, position % RIG_SEGMENT, 3);
}

static void a_damaged_log_applies_nothing_below_its_horizon(void **state)
{
    struct rig *rig = *state;
    struct rig_log *log = &rig->logs[1];
    log->known_commit = log->horizon = log->reported_end; /* the journal knows of no commit */
    for (unsigned i = 0; i < 50; i++)
        rig_append_durably(rig, 1, 8000);
    rig_stop(rig);
    flip_on_disk(rig, 100000);
    assert_int_equal(rig_open(rig), LEAT_OK);
    rig_recover(rig, 1);
    assert_true(log->recovered.damaged && log->recovered.kind == LEAT_RECOVERED_ARENA);
    assert_int_equal(log->recovered.commit_d, log->horizon);
}

/* What lies between would be applied, sent and written from memory that was given up. */
static void a_disk_that_breaks_below_the_horizon_keeps_no_memory(void **state)
{
    struct rig *rig = *state;
    struct rig_log *log = &rig->logs[1];
    for (unsigned i = 0; i < 50; i++)
        rig_append_durably(rig, 1, 8000);
    log->known_commit = log->horizon = log->reported_end;
    rig_stop(rig);
    flip_on_disk(rig, 100000);
    assert_int_equal(rig_open(rig), LEAT_OK);
    rig_recover(rig, 1);
    assert_true(log->recovered.damaged);
    assert_int_equal(log->recovered.kind, LEAT_RECOVERED_DISK);
    assert_int_equal(log->recovered.claim_end, log->known_commit);
}

/* Simulator's seed 533 at 1854728: of the last block that the disk agrees on, memory has gone over
 * the beginning. What is cut there is written from the block's beginning on. */
static void a_block_that_is_cut_in_is_in_memory(void **state)
{
    struct rig *rig = *state;
    struct rig_log *log = &rig->logs[1];
    uint64_t boundaries[64];
    unsigned count = 0;
    while (count < 64) { /* small ones, some in each block */
        rig_append_durably(rig, 1, 500);
        boundaries[count++] = log->chain.position;
    }
    while (log->chain.position < RIG_ARENA + boundaries[32]) {
        rig_append_durably(rig, 1, 2900);
        leat_storage_commit(rig->storage, 1, log->reported_end);
    }
    while (log->chain.position % 4096 < 500 || log->chain.position % 4096 > 1500)
        rig_append_durably(rig, 1, 100); /* memory begins well before its first block ends */
    unsigned first = 0;                  /* that it has as a whole, and the next one too */
    while (boundaries[first] < log->chain.position - RIG_ARENA)
        assert_in_range(++first, 0, 62);
    rig_stop(rig);
    for (uint64_t base_pos = RIG_SEGMENT; base_pos < log->chain.position; base_pos += RIG_SEGMENT)
        flip_on_disk(rig, base_pos + 40); /* so that it is looked at from its beginning on */
    flip_on_disk(rig, boundaries[first + 1] + 40);
    assert_int_equal(rig_open(rig), LEAT_OK);
    rig_recover(rig, 1);
    assert_true(log->recovered.damaged);
    assert_in_range(log->recovered.chain.position, 0,
                    log->recovered.commit_d / 4096 * 4096 + RIG_ARENA);
}

/* Not cut off as torn, nor repaired as damage: a later build wrote it. */
static void a_frame_of_an_unknown_type_halts(void **state)
{
    struct rig *rig = *state;
    struct rig_log *log = &rig->logs[1];
    rig_append_frame(rig, 1, (struct leat_frame){.type_flags = 0x7b}, "tomorrow", 8);
    rig_append_durably(rig, 1, 100);
    for (int memory_is_kept = 1; memory_is_kept >= 0; memory_is_kept--) {
        uint64_t published_end = log->chain.position;
        struct leat_storage_arena arena = {log->arena, memory_is_kept, &published_end, 0, 0, NULL,
                                           NULL};
        rig_stop(rig);
        assert_int_equal(rig_open(rig), LEAT_OK);
        assert_int_equal(leat_storage_recover(rig->storage, 1, &arena, NULL, NULL, &log->recovered,
                                              rig->error, sizeof(rig->error)),
                         LEAT_EVERSION);
        assert_non_null(strstr(rig->error, "unknown type 0x7b"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_CASE(a_second_look_is_of_the_disk_too),
        RIG_CASE(a_second_look_at_a_long_log),
        RIG_CASE(a_start_that_died_leaves_no_memory),
        RIG_CASE(memory_knows_what_is_committed),
        RIG_CASE(memory_that_was_kept_is_looked_at_twice),
        RIG_CASE(a_block_that_is_cut_in_is_in_memory),
        RIG_CASE(a_frame_of_an_unknown_type_halts),
        RIG_CASE(memory_that_was_given_up_is_not_kept),
        RIG_CASE(a_damaged_log_applies_nothing_below_its_horizon),
        RIG_CASE(a_disk_that_breaks_below_the_horizon_keeps_no_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
