/* SPDX-License-Identifier: Apache-2.0
 *
 * The racks that should lead (PL5, PL6).
 */
#include "placement_rig.h"

static int prefer(char rack, bool is_preferred)
{
    return ask((struct leat_cluster_request){
        .operation = LEAT_CLUSTER_PREFER,
        .node = {.rack = {rack}, .flags = is_preferred ? LEAT_NODE_PREFERRED : 0}});
}

static void upgrade_fully(void)
{
    assert_int_equal(ask((struct leat_cluster_request){.operation = LEAT_CLUSTER_UPGRADE,
                                                       .version = LEAT_FEATURE_LEVEL_MAX}),
                     LEAT_OK);
}

/* The nodes that the planner wants to lead any log, once it is done. */
static uint64_t leading_nodes(void)
{
    uint64_t nodes = 0;
    settle();
    for (uint32_t i = 0; i < catalogue.count; i++)
        nodes |= node_bit(catalogue.placements[i].leader_id - 1);
    return nodes;
}

static void leaders_follow_the_preferred_racks(void **state)
{
    (void)state;
    found("aabbc");
    upgrade_fully();
    for (unsigned i = 0; i < 8; i++)
        assert_int_equal(create(5, 2 * MIB), LEAT_OK);
    assert_int_equal(leading_nodes(), 0x1f);
    assert_int_equal(prefer('a', true), LEAT_OK);
    assert_int_equal(leading_nodes(), 0x3);
    health.live = ~(uint64_t)0x3;
    assert_true(leading_nodes() & 0x1c);
    health.live = UINT64_MAX;
    assert_int_equal(prefer('b', true), LEAT_OK);
    assert_int_equal(leading_nodes(), 0xf);
    assert_int_equal(prefer('a', false), LEAT_OK);
    assert_int_equal(move(2, 1, 2, 5), LEAT_OK);
    assert_int_equal(node_set_count(leading_nodes() & ~(uint64_t)0xc), 1);
    assert_true(target(2) & node_bit(catalogue_placement(&catalogue, 2)->leader_id - 1));
}

static void a_preference_belongs_to_the_rack(void **state)
{
    (void)state;
    found("abc");
    upgrade_fully();
    assert_int_equal(prefer(0, true), LEAT_EINVAL);
    assert_int_equal(prefer('x', true), LEAT_EINVAL);
    assert_string_equal(why, "no node is in rack 'x'; the racks are a, b, c");
    assert_int_equal(prefer('a', true), LEAT_OK);
    assert_int_equal(ask_of(LEAT_CLUSTER_DRAIN, 1), LEAT_OK);
    assert_int_equal(add(4, 1), LEAT_OK);
    arrive(4, 'a');
    assert_int_equal(leading_nodes(), 0x8);
    assert_int_equal(racks_preferred(&catalogue), 0x8);
    arrive(2, 'a');
    arrive(4, 'b');
    assert_int_equal(racks_preferred(&catalogue), 0x2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(leaders_follow_the_preferred_racks),
        cmocka_unit_test(a_preference_belongs_to_the_rack),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
