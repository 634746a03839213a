/* SPDX-License-Identifier: Apache-2.0
 *
 * TIER frames, and the BASE frames that repeat them.
 */
#include "../unit_test.h"
#include "base/layout/base_frame.h"

#define MIB      (UINT64_C(1) << 20)
#define POSITION (8 * MIB)

static const struct leat_tier_payload good = {.stored_end_pos = POSITION,
                                              .local_start_pos = 4 * MIB,
                                              .local_bytes = 1,
                                              .range_count = 2,
                                              .ranges = {{MIB, 7}, {3 * MIB, 9}}};

static int frame_check(const struct leat_tier_payload *tier, uint32_t bytes)
{
    const struct leat_log_shape shape = {.entry_bytes_max = 1024, .segment_bytes = MIB};
    struct leat_chain sealed = {.position = POSITION + 1024}, chain = sealed;
    struct leat_frame frame = {.length_bytes = LEAT_FRAME_HEADER_BYTES + bytes,
                               .type_flags = LEAT_FRAME_TIER};
    uint64_t buffer[64];
    uint64_t extent = leat_frame_seal(&shape, &sealed, buffer, &frame, tier);
    return leat_frame_check(&shape, &chain, buffer, extent, &extent);
}

static int base_check(const struct leat_tier_payload *tier)
{
    struct leat_base parsed;
    const struct {
        struct leat_base_head head;
        struct leat_base_member member;
        struct leat_log_config config;
        struct leat_base_txn txn;
        struct leat_tier_payload tier;
    } base = {.head = {.version = LEAT_BASE_VERSION_TIER,
                       .log_id = 1,
                       .position = POSITION,
                       .segment_bytes = MIB,
                       .arena_bytes = 2 * MIB,
                       .entry_bytes_max = 1024,
                       .member_count = 1},
              .member.node_id = 1,
              .config = {.epoch = 1, .voters = 1, .count = 1, .replicas = {{.node_id = 1}}},
              .tier = *tier};
    int rc = leat_base_parse(&base, sizeof(base), &parsed);
    assert_true(rc != LEAT_OK || parsed.tier == &base.tier);
    return rc;
}

static void test_each_rule_is_checked(void **state)
{
    (void)state;
    struct leat_tier_payload bad[] = {good, good, good, good, good, good,
                                      good, good, good, good, good, {.stored_end_pos = MIB}};
    bad[0].stored_end_pos += MIB;
    bad[1].stored_end_pos -= 8;
    bad[2].local_start_pos = POSITION + MIB;
    bad[3].local_start_pos += 8;
    bad[4].range_count = LEAT_TIER_RANGES + 1;
    bad[5].range_count = 1;
    bad[6].reserved = 1;
    bad[7].ranges[0].history = 0;
    bad[8].ranges[1].begin_pos = MIB;
    bad[9].ranges[1].begin_pos = POSITION;
    bad[10].ranges[1].begin_pos += 8;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_int_equal(frame_check(&bad[i], sizeof(good)), LEAT_ECHAIN);
        assert_int_equal(base_check(&bad[i]), LEAT_ECORRUPT);
    }
    assert_int_equal(frame_check(&good, sizeof(good) - 8), LEAT_ECHAIN);
    assert_int_equal(frame_check(&good, sizeof(good)), LEAT_OK);
    assert_int_equal(base_check(&good), LEAT_OK);
    assert_int_equal(base_check(&(struct leat_tier_payload){0}), LEAT_OK);
}

static void test_positions_never_go_back(void **state)
{
    (void)state;
    struct leat_tier_payload tier = {0}, shorter = good, earlier = good;
    shorter.stored_end_pos -= MIB;
    earlier.local_start_pos -= MIB;
    assert_true(leat_tier_apply(&tier, &good));
    assert_false(leat_tier_apply(&tier, &shorter));
    assert_false(leat_tier_apply(&tier, &earlier));
    assert_memory_equal(&tier, &good, sizeof(good));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_rule_is_checked),
        cmocka_unit_test(test_positions_never_go_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
