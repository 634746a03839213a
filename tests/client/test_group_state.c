/* SPDX-License-Identifier: Apache-2.0
 *
 * How members change a group's state (client/group/group_state.c).
 */
/* after the others */

#include "../unit_test.h"
#include "base/rng.h"
#include "group/group_private.h"

#define LEASE_NS 1000u

static struct group_state group;
static const bool none[LEAT_TOPIC_PARTITIONS_MAX];

/* Through a record, as another member would see it. */
static void store(uint64_t time_ns)
{
    static uint8_t bytes[GROUP_RECORD_BYTES_MAX];
    const struct leat_record record = {.data = bytes,
                                       .length = group_format(&group, bytes),
                                       .offset = group.stored.version,
                                       .time_ns = time_ns};
    memset(&group, 0xaa, sizeof(group));
    assert_true(group_parse(&record, &group));
}

static void renew(uint64_t id, const bool *is_held, uint64_t time_ns)
{
    group_evict(&group, id);
    assert_true(
        group_renew(&group, &(struct group_member){.id = id, .lease_ns = LEASE_NS}, is_held));
    store(time_ns);
}

static void begin(uint32_t partitions)
{
    memset(&group, 0, sizeof(group));
    group_widen(&group, partitions);
}

static uint64_t owner_of(uint32_t partition)
{
    return group.owners[partition] == GROUP_NOBODY ? 0 : group.members[group.owners[partition]].id;
}

static uint32_t held_by(uint64_t id)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < group.stored.count; i++)
        count += owner_of(i) == id;
    return count;
}

/* Each member writes twice. Returns how many partitions have left a member. */
static uint32_t settle(void)
{
    uint64_t before[LEAT_TOPIC_PARTITIONS_MAX];
    uint32_t moved = 0, count = group.stored.count, members = group.member_count;
    for (uint32_t i = 0; i < count; i++)
        before[i] = owner_of(i);
    for (uint32_t i = 0; i < 2 * members; i++)
        renew(group.members[i % members].id, none, 1);
    assert_int_equal(held_by(0), 0);
    for (uint32_t i = 0; i < members; i++)
        assert_in_range(held_by(group.members[i].id), count / members,
                        (count + members - 1) / members);
    for (uint32_t i = 0; i < count; i++)
        moved += before[i] != 0 && before[i] != owner_of(i);
    return moved;
}

static void shares_even_out_and_few_partitions_move(void **state)
{
    struct leat_rng rng = {1};
    (void)state;
    for (uint64_t id = 1; id < 3000; id++) {
        if (id % 60 == 1)
            begin(1 + (uint32_t)leat_rng_below(&rng, 40));
        renew(id, none, 1);
        uint32_t moved = settle();
        assert_true(moved <= held_by(id));
        if (group.member_count > 1 && leat_rng_below(&rng, 2)) {
            group_remove(&group, (unsigned)leat_rng_below(&rng, group.member_count));
            assert_int_equal(settle(), 0);
        }
        group_widen(&group, group.stored.count + (uint32_t)leat_rng_below(&rng, 3));
        assert_int_equal(settle(), 0);
    }
}

static void cg2_a_partition_with_uncommitted_records_stays(void **state)
{
    const bool is_held[LEAT_TOPIC_PARTITIONS_MAX] = {true, true};
    (void)state;
    begin(2);
    renew(1, none, 1);
    renew(2, none, 1);
    renew(1, is_held, 1);
    renew(2, none, 1);
    assert_int_equal(held_by(1), 2);
    assert_int_equal(settle(), 1);
}

static void cg2_a_lease_ends_in_log_time(void **state)
{
    (void)state;
    begin(1);
    renew(1, none, 5);
    renew(2, none, 5 + LEASE_NS - 1);
    renew(2, none, 5 + LEASE_NS);
    assert_int_equal(owner_of(0), 1);
    renew(2, none, 5 + LEASE_NS);
    assert_int_equal(owner_of(0), 2);
    assert_int_equal(group.member_count, 1);
}

static void cg3_added_partitions_begin_at_0(void **state)
{
    (void)state;
    begin(1);
    group.stored.places.offsets[0] = 7;
    store(1);
    group_widen(&group, 2);
    assert_int_equal(group.stored.places.offsets[0], 7);
    assert_int_equal(group.stored.places.offsets[1], 0);
}

static void a_full_group_refuses_a_member(void **state)
{
    (void)state;
    begin(LEAT_TOPIC_PARTITIONS_MAX);
    for (uint64_t id = 1; id <= LEAT_GROUP_MEMBERS; id++)
        renew(id, none, 1);
    assert_false(group_renew(&group, &(struct group_member){.id = UINT64_MAX}, none));
    (void)settle();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(shares_even_out_and_few_partitions_move),
        cmocka_unit_test(cg2_a_partition_with_uncommitted_records_stays),
        cmocka_unit_test(cg2_a_lease_ends_in_log_time),
        cmocka_unit_test(cg3_added_partitions_begin_at_0),
        cmocka_unit_test(a_full_group_refuses_a_member),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
