/* SPDX-License-Identifier: Apache-2.0
 *
 * A small round waits for one journal write, and its blocks reach their segment later (ADR 0118).
 */
#include "support.h"

#define ROUND_BYTES (24U << 10)

static struct rig the_rig;

static const struct leat_storage_counters *counters(const struct rig *rig)
{
    return leat_storage_counters(rig->storage);
}

static void lay(struct rig *rig, uint32_t index, uint32_t bytes)
{
    if (leat_segment_room(&rig->shapes[index], rig->logs[index].chain.position) < bytes + 1000) {
        uint64_t room = leat_segment_room(&rig->shapes[index], rig->logs[index].chain.position);
        uint32_t first = room > 1000 ? (uint32_t)room - 1000 : 0;
        if (first > 0)
            rig_append(rig, index, first);
        rig_roll(rig, index);
        bytes -= first;
    }
    rig_append(rig, index, bytes);
}

static void commit(struct rig *rig, uint32_t index)
{
    leat_storage_commit(rig->storage, index, rig->logs[index].reported_end);
}

static void round_of(struct rig *rig, uint32_t index, uint32_t bytes)
{
    lay(rig, index, bytes);
    rig_write(rig, index);
    rig_settle(rig);
    commit(rig, index);
    rig_prepare_all(rig);
}

/* Both logs have left their first block, which goes in place with its round. */
static int setup(void **state)
{
    fake_rig_start(&the_rig);
    round_of(&the_rig, 0, 5000);
    round_of(&the_rig, 1, 5000);
    *state = &the_rig;
    return 0;
}

static void crashes_and_recovers(struct rig *rig)
{
    uint64_t ends[2] = {rig->logs[0].reported_end, rig->logs[1].reported_end};
    fake.dead = true;
    fake.held = false;
    rig_crash(rig);
    fake.dead = false;
    assert_int_equal(rig_open(rig), LEAT_OK);
    for (uint32_t i = 0; i < 2; i++) {
        rig_recover(rig, i);
        assert_int_equal(rig->logs[i].recovered.kind, LEAT_RECOVERED_DISK);
        assert_false(rig->logs[i].recovered.damaged);
        assert_int_equal(rig->logs[i].recovered.durable_pos, ends[i]);
    }
}

static void recovers_all(struct rig *rig)
{
    crashes_and_recovers(rig);
    rig_begin(rig);
}

/* Completes the journal's writes, and leaves those to segments in flight. */
static void round_beside_held_writes(struct rig *rig, uint32_t bytes)
{
    lay(rig, 1, bytes);
    uint64_t seq = rig_write(rig, 1);
    for (unsigned turns = 0; rig->logs[1].reported_seq < seq; turns++) {
        assert_true(turns < 100);
        rig_prepare_all(rig);
        rig_turn(rig);
        for (unsigned i = fake_queued(); i-- > 0;) {
            if (!fake_is_write_to(i, ".segment"))
                fake_step(i);
        }
    }
    commit(rig, 1);
}

/* The ring comes round twice, segments roll and are trimmed, and log 0 is idle with blocks that are
 * only in the journal. */
static void no_small_round_waits_for_a_segment(void **state)
{
    struct rig *rig = *state;
    round_of(rig, 0, ROUND_BYTES);
    const struct leat_storage_counters before = *counters(rig);
    unsigned rounds = 0;
    while (counters(rig)->journal_bytes - before.journal_bytes < 2ULL * LEAT_JOURNAL_BYTES) {
        round_of(rig, 1, rounds++ % 16 == 0 ? 60000 : ROUND_BYTES);
        uint64_t base_pos = leat_segment_base(&rig->shapes[1], rig->logs[1].reported_end - 1);
        if (base_pos > 2 * RIG_SEGMENT)
            leat_storage_trim(rig->storage, 1, base_pos - 2 * RIG_SEGMENT);
    }
    assert_true(counters(rig)->reemitted_logs > before.reemitted_logs);
    assert_int_equal(counters(rig)->placing_rounds, before.placing_rounds);
    assert_in_range(counters(rig)->segment_writes - before.segment_writes, 1, rounds / 6);
    recovers_all(rig);
}

static void a_large_round_is_written_once(void **state)
{
    struct rig *rig = *state;
    const struct leat_storage_counters before = *counters(rig);
    round_of(rig, 1, 40000);
    lay(rig, 1, 40000);
    round_of(rig, 1, 40000);
    assert_int_equal(counters(rig)->placing_rounds, before.placing_rounds + 1);
    assert_in_range(counters(rig)->journal_bytes - before.journal_bytes, 40000, 40000 + 4 * 4096);
    assert_int_equal(leat_storage_placed_pos(rig->storage, 1),
                     rig->logs[1].reported_end & ~4095ULL);
}

static void what_is_not_committed_stays_in_the_journal(void **state)
{
    struct rig *rig = *state;
    uint64_t writes = counters(rig)->segment_writes;
    while (rig->logs[1].chain.position < 2 * LEAT_PLACE_BYTES_MAX)
        rig_append_durably(rig, 1, ROUND_BYTES);
    rig_turn(rig);
    assert_int_equal(counters(rig)->segment_writes, writes);
    commit(rig, 1);
    rig_turn(rig);
    assert_int_equal(counters(rig)->segment_writes, writes + 1);
    assert_int_equal(leat_storage_placed_pos(rig->storage, 1),
                     rig->logs[1].reported_end & ~4095ULL);
}

/* No record says how far the write came. Row A7 would drop a sparse arena that freed its blocks. */
static void recovery_finds_a_tail_partly_in_place(void **state)
{
    struct rig *rig = *state;
    while (rig->logs[1].chain.position < 2 * LEAT_PLACE_BYTES_MAX)
        rig_append_durably(rig, 1, ROUND_BYTES);
    rig_append(rig, 1, ROUND_BYTES / 2);
    uint64_t middle_pos = rig->logs[1].chain.position;
    rig_append_durably(rig, 1, ROUND_BYTES / 2);
    leat_storage_commit(rig->storage, 1, middle_pos);
    rig_turn(rig);
    assert_int_equal(leat_storage_placed_pos(rig->storage, 1), middle_pos & ~4095ULL);
    crashes_and_recovers(rig);
    assert_int_equal(leat_storage_begin(rig->storage, 1, &rig->logs[1].recovered,
                                        &rig->logs[1].arena_id, &rig->boot, false),
                     LEAT_OK);
    assert_int_equal(leat_storage_placed_pos(rig->storage, 1), middle_pos & ~4095ULL);
}

static void fill_the_first_segment(struct rig *rig)
{
    while (rig->logs[1].chain.position < RIG_SEGMENT - 200000)
        round_of(rig, 1, ROUND_BYTES);
    fake.held = true;
    while (rig->logs[1].chain.position < RIG_SEGMENT + 200000)
        round_beside_held_writes(rig, ROUND_BYTES);
    assert_true(leat_storage_placed_pos(rig->storage, 1) < RIG_SEGMENT);
}

static void the_journal_has_the_end_of_a_segment_and_the_next(void **state)
{
    struct rig *rig = *state;
    fill_the_first_segment(rig);
    recovers_all(rig);
    assert_true(leat_storage_placed_pos(rig->storage, 1) > RIG_SEGMENT);
    recovers_all(rig);
}

static void a_lost_file_is_made_again_from_the_journal(void **state)
{
    struct rig *rig = *state;
    char path[600];
    fill_the_first_segment(rig);
    rig_segment_path(rig, 1, RIG_SEGMENT, path);
    assert_int_equal(unlink(path), 0);
    recovers_all(rig);
    assert_true(rig_file_exists(path));
    recovers_all(rig);
}

/* Its entry says that everything below is in place, so the older write must have ended. */
static void a_large_round_waits_for_the_write_behind(void **state)
{
    struct rig *rig = *state;
    fill_the_first_segment(rig);
    rig_turn(rig);
    assert_int_equal(fake_queued(), 1);
    lay(rig, 1, 50000);
    lay(rig, 1, 50000);
    uint64_t seq = rig_write(rig, 1);
    for (unsigned turns = 0; turns < 20; turns++) {
        rig_turn(rig);
        if (fake_queued() > 1)
            fake_step(1);
    }
    assert_true(rig->logs[1].reported_seq < seq);
    fake_step(0);
    rig_turn(rig);
    assert_int_equal(rig->logs[1].reported_seq, seq);
    recovers_all(rig);
}

static void a_deletion_waits_for_the_write_behind(void **state)
{
    struct rig *rig = *state;
    fill_the_first_segment(rig);
    uint64_t records = counters(rig)->journal_writes;
    leat_storage_log_delete(rig->storage, 1);
    rig_turn(rig);
    assert_int_equal(counters(rig)->journal_writes, records);
    fake.held = false;
    for (unsigned turns = 0; rig->events[LEAT_STORAGE_DELETED] == 0; turns++) {
        assert_true(turns < 100);
        rig_turn(rig);
        rig_prepare_all(rig);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_CASE(no_small_round_waits_for_a_segment),
        RIG_CASE(a_large_round_is_written_once),
        RIG_CASE(what_is_not_committed_stays_in_the_journal),
        RIG_CASE(recovery_finds_a_tail_partly_in_place),
        RIG_CASE(the_journal_has_the_end_of_a_segment_and_the_next),
        RIG_CASE(a_lost_file_is_made_again_from_the_journal),
        RIG_CASE(a_large_round_waits_for_the_write_behind),
        RIG_CASE(a_deletion_waits_for_the_write_behind),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
