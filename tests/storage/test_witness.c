/* SPDX-License-Identifier: Apache-2.0
 *
 * Table E of docs/internals/recovery.md: whether the journal's newest records are gone, or may be.
 */
#include "support.h"

#include "state.h"

#define SECOND_NS 1000000000ull

static struct rig rig;

static int setup(void **state)
{
    *state = &rig;
    fake_reset();
    rig_format(&rig);
    rig.config.witness_rounds = true;
    rig_start(&rig);
    return 0;
}

static void run_for(uint64_t ns)
{
    rig.now_ns += ns;
    for (unsigned i = 0; i < 8; i++)
        assert_true(rig_turn(&rig) >= 0);
}

/* Returns the record that made the append durable. */
static uint64_t append(uint32_t payload_bytes)
{
    rig_append_durably(&rig, 1, payload_bytes);
    return rig.storage->witness.acknowledged;
}

static void zero_records(uint64_t first, uint64_t end)
{
    static const uint8_t zeros[LEAT_JOURNAL_RECORD_BYTES_MAX];
    struct leat_journal_record head;
    char path[600];
    rig_path(&rig, "w0/journal", path);
    for (uint64_t sequence = first; sequence < end; sequence++) {
        uint64_t offset = rig_find_record(&rig, sequence, &head);
        rig_file_write(path, offset, zeros, head.record_bytes);
    }
}

/* Cuts the power. Returns the sequence of the record that would have come next. */
static uint64_t crash(void)
{
    uint64_t end = rig.storage->journal.record_sequence;
    rig_crash(&rig);
    return end;
}

static const struct leat_recovered *restart(void)
{
    rig_start(&rig);
    return &rig.logs[1].recovered;
}

static void a_plain_power_cut_is_certain(void **state)
{
    (void)state;
    append(100);
    run_for(SECOND_NS);
    crash();
    const struct leat_recovered *found = restart();
    assert_false(found->damaged || found->uncertain || found->lost_newest);
}

static void the_witness_reveals_zeroed_records(void **state)
{
    (void)state;
    append(100);
    uint64_t lost = append(100);
    run_for(SECOND_NS);
    zero_records(lost, crash());
    for (unsigned starts = 0; starts < 2; starts++) {
        assert_true(restart()->damaged);
        for (uint32_t i = 0; i < RIG_LOGS; i++) /* the records may have named any log */
            assert_true(rig.logs[i].recovered.claim_end == UINT64_MAX);
        crash();
    }
}

static void a_record_without_appends_is_not_witnessed(void **state)
{
    (void)state;
    uint64_t last = append(100), end_pos = rig.logs[1].chain.position;
    run_for(SECOND_NS);
    uint64_t end = crash();
    assert_true(end > last + 1); /* a record of floors followed */
    zero_records(last + 1, end);
    assert_false(restart()->damaged);
    assert_int_equal(rig.logs[1].chain.position, end_pos);
}

static void an_unreadable_newest_record_is_remembered(void **state)
{
    struct leat_journal_record head;
    char path[600];
    (void)state;
    append(100);
    rig_path(&rig, "w0/journal", path);
    rig_file_flip(path, rig_find_record(&rig, crash() - 1, &head), 0);
    for (unsigned starts = 0; starts < 2; starts++) {
        const struct leat_recovered *found = restart();
        assert_true(found->uncertain && !found->damaged);
        if (starts == 1)
            leat_storage_drop_uncertainty(rig.storage, 1);
        run_for(SECOND_NS);
        crash();
    }
    assert_false(restart()->uncertain);
}

static void frames_beyond_the_end_are_uncertain(void **state)
{
    (void)state;
    uint64_t lost = append(60000);
    zero_records(lost, crash());
    const struct leat_recovered *found = restart();
    assert_true(found->uncertain && !found->damaged);
}

static void a_clean_stop_is_certain_on_any_lap(void **state)
{
    (void)state;
    while (rig.storage->journal.ring_head < 2ull * LEAT_JOURNAL_BYTES) {
        append(5000 + (uint32_t)(rig.storage->journal.record_sequence % 7) * 1000);
        rig_prepare_all(&rig);
    }
    assert_int_equal(leat_storage_clean_stop(rig.storage), LEAT_OK);
    crash();
    assert_false(restart()->uncertain);
}

static void zeros_ahead_of_the_witness_are_uncertain(void **state)
{
    (void)state;
    append(100);
    run_for(SECOND_NS);
    uint64_t lost = append(100);
    zero_records(lost, crash());
    const struct leat_recovered *found = restart();
    assert_true(found->uncertain && !found->damaged);
}

/* Records of mixed sizes put the ring's head inside older records. */
static void later_laps_tell_a_power_cut_from_a_loss(void **state)
{
    struct leat_journal_record head;
    char path[600];
    (void)state;
    rig_path(&rig, "w0/journal", path);
    while (rig.storage->journal.ring_head < LEAT_JOURNAL_BYTES + LEAT_JOURNAL_BYTES / 4) {
        append(5000 + (uint32_t)(rig.storage->journal.record_sequence % 7) * 1000);
        rig_prepare_all(&rig);
    }
    for (unsigned round = 0; round < 9; round++) {
        append(100 + round * 1500);
        run_for(SECOND_NS);
        crash();
        assert_false(restart()->uncertain);
        uint64_t lost = append(100), end = crash();
        if (round % 2 == 0)
            zero_records(lost, end);
        else
            rig_file_flip(path, rig_find_record(&rig, end - 1, &head) + 8 * (uint64_t)round, 0);
        assert_true(restart()->uncertain);
        for (uint32_t i = 0; i < RIG_LOGS; i++)
            leat_storage_drop_uncertainty(rig.storage, i);
        for (unsigned i = 0; i < 4; i++) /* past what was destroyed */
            append(9000);
    }
}

static void rounds_are_paced(void **state)
{
    (void)state;
    uint64_t before = rig.storage->votes.sequence, began_ns = rig.now_ns;
    for (unsigned i = 0; i < 300; i++) {
        append(16);
        run_for(SECOND_NS / 100);
    }
    uint64_t seconds = (rig.now_ns - began_ns) / SECOND_NS;
    assert_in_range(rig.storage->votes.sequence - before, seconds, seconds + 18);
}

/* MB7: a crash may bring the log back, which would be a founder without its vote. */
static void a_log_keeps_its_vote_while_it_is_deleted(void **state)
{
    (void)state;
    struct leat_vote_slot slot;
    char votes_path[600];
    rig_path(&rig, "w0/votes", votes_path);
    leat_storage_log_delete(rig.storage, 1);
    leat_storage_vote(rig.storage, 0, 4, 3, 1);
    while (rig.logs[0].voted_seq < 1)
        assert_true(rig_turn(&rig) >= 0);
    rig_file_read(votes_path, 0, &slot, sizeof(slot));
    assert_int_equal(slot.vote_count, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_plain_power_cut_is_certain, setup, fake_rig_remove),
        cmocka_unit_test_setup_teardown(the_witness_reveals_zeroed_records, setup, fake_rig_remove),
        cmocka_unit_test_setup_teardown(a_record_without_appends_is_not_witnessed, setup,
                                        fake_rig_remove),
        cmocka_unit_test_setup_teardown(an_unreadable_newest_record_is_remembered, setup,
                                        fake_rig_remove),
        cmocka_unit_test_setup_teardown(frames_beyond_the_end_are_uncertain, setup,
                                        fake_rig_remove),
        cmocka_unit_test_setup_teardown(a_clean_stop_is_certain_on_any_lap, setup, fake_rig_remove),
        cmocka_unit_test_setup_teardown(zeros_ahead_of_the_witness_are_uncertain, setup,
                                        fake_rig_remove),
        cmocka_unit_test_setup_teardown(later_laps_tell_a_power_cut_from_a_loss, setup,
                                        fake_rig_remove),
        cmocka_unit_test_setup_teardown(rounds_are_paced, setup, fake_rig_remove),
        RIG_CASE(a_log_keeps_its_vote_while_it_is_deleted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
