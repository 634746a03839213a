/* SPDX-License-Identifier: Apache-2.0
 *
 * Missing segment files, and rebuilding a replica (docs/internals/recovery.md, table RB).
 */
#include "support.h"

#include "state.h"

#define SEGMENTS 4u

static struct rig rig;

/* Log 1 has SEGMENTS segments, all committed. */
static int setup(void **state)
{
    *state = &rig;
    fake_rig_start(&rig);
    for (unsigned i = 0; i < SEGMENTS; i++) {
        if (i > 0)
            rig_roll(&rig, 1);
        rig_prepare_all(&rig);
        rig_append_durably(&rig, 1, 60000);
        leat_storage_commit(rig.storage, 1, rig.logs[1].chain.position);
    }
    return 0;
}

static void stop(void)
{
    assert_int_equal(leat_storage_clean_stop(rig.storage), LEAT_OK);
    rig_crash(&rig);
}

static void remove_segment(uint64_t number)
{
    char path[600];
    rig_segment_path(&rig, 1, number * RIG_SEGMENT, path);
    assert_int_equal(unlink(path), 0);
}

static void the_start_stays_and_the_gap_is_reported(void **state)
{
    (void)state;
    stop();
    remove_segment(0);
    remove_segment(1);
    rig_start(&rig);
    assert_int_equal(rig.logs[1].recovered.base_pos, 0);
    assert_false(rig.logs[1].recovered.damaged); /* its end is intact, so it may vote and lead */
    rig_turn(&rig);
    assert_int_equal(rig.events[LEAT_STORAGE_DAMAGE], 2);
    assert_int_equal(rig.last[LEAT_STORAGE_DAMAGE].sequence, 0); /* from the top down */
    assert_int_equal(leat_storage_damaged_segments(rig.storage, 1), 2);
}

static void a_read_reports_a_file_that_vanished(void **state)
{
    static _Alignas(LEAT_BLOCK_BYTES) uint8_t block[LEAT_BLOCK_BYTES];
    (void)state;
    remove_segment(0);
    remove_segment(1);
    assert_int_equal(leat_storage_segment_fd(rig.storage, 1, 0), LEAT_ECORRUPT);
    assert_int_equal(leat_storage_read(rig.storage, 1, RIG_SEGMENT, sizeof(block), block, NULL),
                     LEAT_EDAMAGED);
    assert_int_equal(leat_storage_damaged_segments(rig.storage, 1), 2);
}

/* The second open stands for a start after a crash that came before the first record. */
static void expect_rebuilt(uint64_t claim_end)
{
    assert_int_equal(rig_open(&rig), LEAT_OK);
    rig_crash(&rig);
    for (unsigned starts = 0; starts < 2; starts++) {
        rig_start(&rig);
        const struct leat_recovered *found = &rig.logs[1].recovered;
        assert_true(found->damaged && !found->diverged && found->claim_end == claim_end);
        assert_true(found->base_pos == 0 && found->chain.position < LEAT_BLOCK_BYTES);
        rig_crash(&rig);
    }
}

static void a_log_without_any_base_is_rebuilt(void **state)
{
    uint64_t end_pos = rig.logs[1].chain.position;
    (void)state;
    leat_storage_trim(rig.storage, 1, (SEGMENTS - 1) * RIG_SEGMENT);
    stop();
    remove_segment(SEGMENTS - 1);
    expect_rebuilt(end_pos);
}

static void only_a_diverged_replica_is_rebuilt_on_request(void **state)
{
    char kept[600];
    (void)state;
    stop();
    assert_int_equal(leat_replica_rebuild(rig.directory, 1, rig.error, sizeof(rig.error)),
                     LEAT_EINVAL);
    rig_start(&rig);
    leat_storage_set_diverged(rig.storage, 1);
    stop();
    rig_start(&rig);
    assert_true(rig.logs[1].recovered.diverged);
    stop();
    assert_int_equal(leat_replica_rebuild(rig.directory, 1, rig.error, sizeof(rig.error)), LEAT_OK);
    expect_rebuilt(UINT64_MAX);
    rig_path(&rig, "w0/kept-1.1.1/0000000000000000.segment", kept);
    assert_true(rig_file_exists(kept));
    rig_path(&rig, "w0/log-1.1/rebuild", kept);
    assert_false(rig_file_exists(kept));
}

static void expect_pinned(uint64_t of_log_0, uint64_t of_log_1)
{
    rig_start(&rig);
    const struct leat_peer_pin *pin = leat_storage_peer_pin(rig.storage, 3);
    assert_int_equal(pin->durable_high[0], of_log_0);
    assert_int_equal(pin->durable_high[1], of_log_1);
    assert_int_equal(pin->marks[0].kept, 7);
}

static void only_a_requested_rebuild_forgets_what_peers_acknowledged(void **state)
{
    const struct leat_peer_pin pin = {.node = {{9}},
                                      .incarnation = 4,
                                      .durable_high = {568, 100000},
                                      .node_id = 3,
                                      .marks = {{.kept = 7}}};
    leat_storage_pin_peer(rig.storage, &pin);
    for (; !leat_storage_peer_pin_written(rig.storage, 3); rig.now_ns += 100000000)
        rig_turn(&rig);
    a_log_without_any_base_is_rebuilt(state);
    expect_pinned(568, 100000);
    leat_storage_set_diverged(rig.storage, 1);
    stop();
    assert_int_equal(leat_replica_rebuild(rig.directory, 1, rig.error, sizeof(rig.error)), LEAT_OK);
    expect_rebuilt(UINT64_MAX);
    expect_pinned(568, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_start_stays_and_the_gap_is_reported, setup,
                                        fake_rig_remove),
        cmocka_unit_test_setup_teardown(a_read_reports_a_file_that_vanished, setup,
                                        fake_rig_remove),
        cmocka_unit_test_setup_teardown(a_log_without_any_base_is_rebuilt, setup, fake_rig_remove),
        cmocka_unit_test_setup_teardown(only_a_diverged_replica_is_rebuilt_on_request, setup,
                                        fake_rig_remove),
        cmocka_unit_test_setup_teardown(only_a_requested_rebuild_forgets_what_peers_acknowledged,
                                        setup, fake_rig_remove),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
