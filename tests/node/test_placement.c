/* SPDX-License-Identifier: Apache-2.0
 *
 * The planner and the requests, on a catalogue whose moves end at once. Node N has row N - 1.
 */
#include "placement_rig.h"

static struct node_space space;

static void fall_silent(uint64_t nodes)
{
    health = (struct node_health){.live = ~nodes, .dead = nodes};
}

static void a_thousand_logs_spread_over_racks_and_nodes(void **state)
{
    char racks[LEAT_NODES_MAX + 1] = "";
    struct node_loads loads;
    (void)state;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++)
        racks[i] = (char)('a' + i % 4);
    found(racks);
    assert_int_equal(add(65, 0), LEAT_EBUDGET);
    settle();
    assert_int_equal(node_set_count(target(0)), 5);
    for (uint32_t id = 2; id < 1002; id++) {
        assert_int_equal(create(0, 2 * MIB), LEAT_OK);
        for (unsigned rack = 0; rack < 4; rack++)
            assert_in_range(node_set_count(target(id) & 0x1111111111111111ull << rack), 0, 1);
        assert_int_equal(node_set_count(target(id)), 3);
    }
    settle();
    planner_loads(&catalogue, &health, &loads);
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++) {
        assert_in_range(loads.replicas[i], 46, 48);
        assert_in_range(loads.leaders[i], 14, 17);
    }
}

static void a_node_receives_two_replicas_at_a_time(void **state)
{
    struct node_loads loads;
    (void)state;
    found("abc");
    for (unsigned i = 0; i < 8; i++)
        assert_int_equal(create(3, 2 * MIB), LEAT_OK);
    assert_int_equal(add(4, 3), LEAT_OK);
    plan();
    assert_int_equal(target(2), 0x7); /* until the successor has joined */
    arrive(4, 'c');
    plan();
    planner_loads(&catalogue, &health, &loads);
    assert_int_equal(loads.incoming[3], 2);
    settle();
    assert_int_equal(catalogue_node(&catalogue, 3), -1);
    assert_int_equal(target(9), 0xb);
    assert_int_equal(add(3, 0), LEAT_EINVAL); /* MB10 */
}

static void healing_needs_a_spare_and_few_silent_nodes(void **state)
{
    (void)state;
    found("abcde");
    settle();
    assert_int_equal(create(3, 2 * MIB), LEAT_OK);
    assert_int_equal(target(2), 0x7);
    fall_silent(0x11);
    settle();
    assert_int_equal(target(2), 0x7);
    fall_silent(0x1);
    settle();
    assert_int_equal(target(2), 0xe);
    assert_int_equal(target(1), 0x1f); /* no node is without it */
    assert_int_not_equal(catalogue_placement(&catalogue, 1)->leader_id, 1);
}

static void hang(uint64_t for_long, uint64_t lately, uint64_t silent)
{
    uint64_t stuck = for_long | lately;
    health = (struct node_health){
        .live = ~silent, .dead = for_long | silent, .unwritable = stuck, .stuck = stuck};
    settle();
}

static void a_hung_disk_is_healed_like_a_dead_node(void **state)
{
    (void)state;
    found("abcdefg");
    settle();
    assert_int_equal(target(0), 0x1f);
    assert_int_equal(create(3, 2 * MIB), LEAT_OK);
    assert_int_equal(move(2, 1, 2, 4), LEAT_OK);
    hang(0, 0x1, 0);
    assert_int_equal(target(2), 0xb);
    hang(0x1, 0x20, 0);
    assert_int_equal(target(0), 0x5e);
    assert_int_equal(node_set_count(target(2)), 3);
    assert_int_equal(target(2) & 0x2b, 0xa);
}

static void a_hung_disk_stays_where_healing_would_not_help(void **state)
{
    (void)state;
    found("abcdefg");
    settle();
    assert_int_equal(create(3, 2 * MIB), LEAT_OK);
    assert_int_equal(move(2, 1, 2, 3), LEAT_OK);
    hang(0x7f, 0, 0);
    assert_int_equal(target(2), 0x7);
    hang(0x1, 0x60, 0); /* more than a third */
    assert_int_equal(target(2), 0x7);
    hang(0x1, 0x2, 0); /* the log has no majority */
    assert_int_equal(target(2), 0x7);
    hang(0x60, 0, 0x1); /* a silent node is healed all the same */
    assert_int_equal(node_set_count(target(2)), 3);
    assert_int_equal(target(2) & 0x67, 0x6);
}

static void a_removal_must_leave_a_quorum(void **state)
{
    (void)state;
    found("abc");
    health.live = 0x3;
    assert_int_equal(ask_of(LEAT_CLUSTER_REMOVE, 2), LEAT_EINVAL);
    assert_non_null(strstr(why, "would lose its quorum"));
    health.live = 0x1;
    assert_int_equal(ask_of(LEAT_CLUSTER_REMOVE, 3), LEAT_EINVAL);
    assert_non_null(strstr(why, "leat recover"));
    health.live = 0x3;
    assert_int_equal(ask_of(LEAT_CLUSTER_REMOVE, 3), LEAT_OK);
    assert_int_equal(ask_of(LEAT_CLUSTER_REMOVE, 2), LEAT_OK);
    assert_int_equal(ask_of(LEAT_CLUSTER_REMOVE, 1), LEAT_EINVAL);
    settle();
    assert_int_equal(target(1), 0x1);
}

static void a_replica_that_returns_has_a_new_name(void **state)
{
    (void)state;
    found("abcd");
    assert_int_equal(create(3, 2 * MIB), LEAT_OK);
    uint64_t first = target(2);
    assert_int_equal(first, 0xb);
    assert_int_equal(move(2, 1, 2, 3), LEAT_OK);
    assert_int_equal(
        ask((struct leat_cluster_request){.operation = LEAT_CLUSTER_CANCEL, .log_id = 2}), LEAT_OK);
    assert_int_equal(target(2), first);
    assert_int_equal(moved(2, 1), LEAT_EINVAL); /* MB9 */
    assert_int_equal(moved(2, 2), LEAT_OK);
    assert_int_equal(move(2, 1, 2, 3), LEAT_OK);
    struct log_placement placement =
        placement_resolve(&catalogue, catalogue_placement(&catalogue, 2));
    assert_int_equal(placement_name(&placement, 3), 3);
    assert_int_equal(placement_name(&placement, 4), LEAT_NAME_FOUNDER);
    assert_int_equal(placement_name(&placement, 9), LEAT_NAME_MIRROR);
}

static void each_node_has_its_own_budget(void **state)
{
    (void)state;
    found("abcd");
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(create(1, 2048ull * MIB), LEAT_OK);
    assert_int_equal(create(1, 2048ull * MIB), LEAT_OK); /* node 4 has no other arena */
    assert_int_equal(create(1, 2048ull * MIB), LEAT_EBUDGET);
    assert_int_equal(create(3, 2 * MIB), LEAT_OK);
    assert_int_equal(target(7), 0x7);
    assert_int_equal(move(7, 1, 2, 4), LEAT_EBUDGET);
    assert_int_equal(create(5, 2 * MIB), LEAT_EINVAL);
}

static void only_the_first_disk_joins(void **state)
{
    (void)state;
    found("abcd");
    struct leat_cluster_request again = {.operation = LEAT_CLUSTER_DESCRIBE,
                                         .node = described(4, 'd')};
    again.node.disk.bytes[1] = 1;
    assert_int_equal(ask(again), LEAT_ENODE);
}

static void a_cancelled_move_keeps_the_factor(void **state)
{
    const struct leat_cluster_request cancel = {.operation = LEAT_CLUSTER_CANCEL, .log_id = 1};
    (void)state;
    found("abc");
    assert_int_equal(ask((struct leat_cluster_request){
                         .operation = LEAT_CLUSTER_MOVE, .log_id = 1, .count = 1, .node_ids = {1}}),
                     LEAT_OK);
    assert_int_equal(catalogue_placement(&catalogue, 1)->factor, 1);
    assert_int_equal(ask(cancel), LEAT_OK);
    assert_int_equal(catalogue_placement(&catalogue, 1)->factor, 7);
    settle();
    assert_int_equal(add(4, 0), LEAT_OK);
    arrive(4, 'd');
    plan();
    assert_int_equal(ask(cancel), LEAT_EINVAL);
    assert_non_null(strstr(why, "is growing"));
    settle();
    assert_int_equal(target(1), 0xf);
}

static void a_removal_needs_room(void **state)
{
    (void)state;
    found("abc");
    assert_int_equal(create(1, 2048 * MIB), LEAT_OK);
    assert_int_equal(create(1, 2048 * MIB), LEAT_OK);
    assert_int_equal(ask_of(LEAT_CLUSTER_REMOVE, 1), LEAT_OK);
    assert_int_equal(ask_of(LEAT_CLUSTER_CANCEL, 1), LEAT_OK);
    assert_int_equal(create(1, 2048 * MIB), LEAT_OK);
    assert_int_equal(ask_of(LEAT_CLUSTER_REMOVE, 1), LEAT_EBUDGET);
    assert_non_null(strstr(why, "2048 MiB of memory.budget"));
}

static void a_second_replacement_can_be_cancelled(void **state)
{
    (void)state;
    found("abc");
    assert_int_equal(add(4, 3), LEAT_OK);
    arrive(4, 'c');
    assert_int_equal(ask_of(LEAT_CLUSTER_CANCEL, 3), LEAT_OK);
    assert_int_equal(add(5, 3), LEAT_OK);
    assert_int_equal(ask_of(LEAT_CLUSTER_CANCEL, 3), LEAT_OK);
    assert_int_equal(catalogue_node(&catalogue, 5), -1);
}

/* ---- disks, racks and balance ---- */

/* Every node reports a disk of 1,000 MiB that is empty, and has been up for long. */
static void report_disks(void)
{
    memset(&space, 0, sizeof(space));
    space.known = health.steady = UINT64_MAX;
    for (unsigned i = 0; i < LEAT_NODES_MAX; i++)
        space.free_bytes[i] = space.total_bytes[i] = 1000 * MIB;
    health.space = &space;
}

static int unpin(uint32_t log_id)
{
    return ask((struct leat_cluster_request){.operation = LEAT_CLUSTER_UNPIN, .log_id = log_id});
}

/* A log of three replicas on the first three nodes, which the planner may move. */
static void create_on_founders(void)
{
    uint32_t log_id = catalogue.count;
    assert_int_equal(create(3, 2 * MIB), LEAT_OK);
    assert_int_equal(move(log_id, 1, 2, 3), LEAT_OK);
    settle();
    assert_int_equal(unpin(log_id), LEAT_OK);
}

static bool is_crowded(uint64_t nodes)
{
    struct node_racks racks;
    racks_of(&catalogue, &racks);
    return racks_are_crowded(&racks, nodes, planner_staying(&catalogue));
}

static void healing_needs_disk_space(void **state)
{
    (void)state;
    found("aaaaaaa");
    create_on_founders();
    fall_silent(0x4);
    report_disks();
    space.log_bytes[2] = 500 * MIB;
    space.free_bytes[3] = space.free_bytes[4] = space.free_bytes[5] = 400 * MIB;
    space.known = 0x3f; /* node 7 runs release 0.2.0, and its heartbeats say that it is full */
    health.full = health.unwritable = 0x40;
    settle();
    assert_int_equal(target(2), 0x7);
    space.free_bytes[3] = 550 * MIB; /* it fits, but leaves the disk low */
    space.free_bytes[4] = 700 * MIB;
    plan();
    assert_int_equal(target(2), 0x13);
    health.full = health.unwritable = 0x10; /* during the move */
    space.free_bytes[3] = 0;
    settle();
    assert_int_equal(target(2), 0x43);
}

static void incoming_replicas_take_disk_space(void **state)
{
    (void)state;
    found("abcd");
    create_on_founders();
    create_on_founders();
    report_disks();
    space.log_bytes[2] = space.log_bytes[3] = 600 * MIB;
    assert_int_equal(ask_of(LEAT_CLUSTER_REMOVE, 3), LEAT_ENOSPACE);
    assert_int_equal(move(2, 1, 2, 4), LEAT_OK);
    assert_int_equal(move(3, 1, 2, 4), LEAT_ENOSPACE);
    assert_non_null(strstr(why, "needs 601 MiB"));
    space.mirrors[3] = 0x8;
    space.mirrored_bytes[3] = 600 * MIB;
    assert_int_equal(move(3, 1, 2, 4), LEAT_OK);
}

static void a_new_log_needs_space_on_a_majority(void **state)
{
    (void)state;
    found("abcd");
    report_disks();
    space.free_bytes[3] = MIB;
    assert_int_equal(create(3, 2 * MIB), LEAT_OK);
    assert_int_equal(target(2), 0x7);
    space.free_bytes[0] = MIB;
    assert_int_equal(create(3, 2 * MIB), LEAT_OK);
    space.free_bytes[1] = MIB;
    assert_int_equal(create(3, 2 * MIB), LEAT_ENOSPACE);
}

static void the_spread_over_racks_is_restored(void **state)
{
    (void)state;
    found("abcab");
    create_on_founders();
    fall_silent(0x4);
    settle();
    assert_true(is_crowded(target(2)));
    fall_silent(0);
    report_disks();
    health.steady = ~(uint64_t)0x4;
    settle();
    assert_true(is_crowded(target(2)));
    health.steady = UINT64_MAX;
    space.known = ~(uint64_t)0x4;
    settle();
    assert_true(is_crowded(target(2)));
    space.known = UINT64_MAX;
    settle();
    assert_false(is_crowded(target(2)));
}

static void crowded_means_that_less_is_survived(void **state)
{
    (void)state;
    found("aaabbccd");
    assert_true(is_crowded(0x07));  /* aaa */
    assert_true(is_crowded(0x0b));  /* aab */
    assert_false(is_crowded(0x29)); /* abc */
    assert_true(is_crowded(0x2f));  /* aaabc */
    assert_false(is_crowded(0x3b)); /* aabbc survives one rack, as aabcd does */
    found("aaab");
    assert_true(is_crowded(0x07));
    assert_false(is_crowded(0x0b));
}

static void a_pin_lasts_until_the_planner_must_choose(void **state)
{
    (void)state;
    found("abcab");
    assert_int_equal(create(3, 2 * MIB), LEAT_OK);
    assert_int_equal(move(2, 1, 2, 4), LEAT_OK);
    settle();
    report_disks();
    health.balances = true;
    assert_int_equal(add(6, 4), LEAT_OK);
    arrive(6, 'a');
    settle();
    assert_int_equal(target(2), 0x23);
    health.live = ~(health.dead = 0x2);
    settle();
    health.live = ~(health.dead = 0);
    settle();
    assert_false(is_crowded(target(2)));
}

static void a_new_node_takes_its_share_one_log_at_a_time(void **state)
{
    struct node_loads loads;
    (void)state;
    found("abc");
    for (unsigned i = 0; i < 40; i++)
        assert_int_equal(create(3, 2 * MIB), LEAT_OK);
    assert_int_equal(move(2, 1, 2, 3), LEAT_OK);
    catalogue.placements[3].version = 1; /* release 0.2.0 has moved it */
    assert_int_equal(add(4, 0), LEAT_OK);
    arrive(4, 'd');
    report_disks();
    settle();
    planner_loads(&catalogue, &health, &loads);
    assert_int_equal(loads.replicas[3], 2);
    health.balances = true;
    plan();
    planner_loads(&catalogue, &health, &loads);
    assert_int_equal(loads.incoming[3], 1);
    settle();
    planner_loads(&catalogue, &health, &loads);
    assert_in_range(loads.replicas[3], 2 + 24, 2 + 30);
    assert_int_equal(target(2), 0x7);
    assert_int_equal(target(3), 0x7);
    for (uint32_t id = 4; id < catalogue.count; id++)
        assert_in_range(catalogue.placements[id].version, 0, 1);
}

static void a_low_disk_is_relieved_for_good(void **state)
{
    (void)state;
    found("abcc");
    create_on_founders();
    create_on_founders();
    report_disks();
    health.balances = true;
    space.log_bytes[2] = 10 * MIB;
    space.log_bytes[3] = 100 * MIB;
    space.free_bytes[2] = 50 * MIB;
    plan();
    assert_int_equal(target(3), 0xb);
    space.mirror_bytes[2] = 100 * MIB;
    settle();
    assert_int_equal(target(2), 0x7);
    space.mirror_bytes[2] = 0;
    space.free_bytes[2] = 150 * MIB;
    assert_int_equal(plan(), 0);
}

/* ---- quorums ---- */

static int revoke_below(uint32_t node_id, uint64_t serial_min)
{
    return ask((struct leat_cluster_request){
        .operation = LEAT_CLUSTER_REVOKE, .node = {.node_id = node_id, .serial_min = serial_min}});
}

static void a_revocation_must_leave_a_quorum(void **state)
{
    (void)state;
    found("abcde");
    settle();
    create_on_founders();
    for (unsigned i = 0; i < 5; i++)
        health.serials[i] = 7;
    health.damaged = 0x1;
    assert_int_equal(revoke_below(3, 8), LEAT_EINVAL);
    health.damaged = 0;
    assert_int_equal(revoke_below(3, 8), LEAT_OK);
    health.locked_out = 0x4;
    assert_int_equal(revoke_below(2, 8), LEAT_EINVAL);
    assert_non_null(strstr(why, "log log2 would lose its quorum"));
    assert_int_equal(revoke_below(2, 7), LEAT_OK); /* not in use */
    assert_int_equal(revoke_below(3, 9), LEAT_OK);
    assert_int_equal(revoke_below(4, 8), LEAT_OK);
    health.locked_out = 0xc;
    assert_int_equal(revoke_below(5, 8), LEAT_EINVAL);
}

static void a_full_disk_counts_for_no_quorum(void **state)
{
    (void)state;
    found("abc");
    health.unwritable = health.full = 0x4;
    assert_int_equal(ask_of(LEAT_CLUSTER_REMOVE, 2), LEAT_EINVAL);
    assert_int_equal(ask((struct leat_cluster_request){
                         .operation = LEAT_CLUSTER_MOVE, .log_id = 1, .count = 1, .node_ids = {3}}),
                     LEAT_EINVAL);
    assert_non_null(strstr(why, "disk is full"));
    assert_int_equal(ask_of(LEAT_CLUSTER_REMOVE, 3), LEAT_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cancelled_move_keeps_the_factor),
        cmocka_unit_test(a_removal_needs_room),
        cmocka_unit_test(a_second_replacement_can_be_cancelled),
        cmocka_unit_test(a_thousand_logs_spread_over_racks_and_nodes),
        cmocka_unit_test(a_node_receives_two_replicas_at_a_time),
        cmocka_unit_test(healing_needs_a_spare_and_few_silent_nodes),
        cmocka_unit_test(a_hung_disk_is_healed_like_a_dead_node),
        cmocka_unit_test(a_hung_disk_stays_where_healing_would_not_help),
        cmocka_unit_test(a_removal_must_leave_a_quorum),
        cmocka_unit_test(a_replica_that_returns_has_a_new_name),
        cmocka_unit_test(each_node_has_its_own_budget),
        cmocka_unit_test(only_the_first_disk_joins),
        cmocka_unit_test(healing_needs_disk_space),
        cmocka_unit_test(incoming_replicas_take_disk_space),
        cmocka_unit_test(a_new_log_needs_space_on_a_majority),
        cmocka_unit_test(the_spread_over_racks_is_restored),
        cmocka_unit_test(crowded_means_that_less_is_survived),
        cmocka_unit_test(a_pin_lasts_until_the_planner_must_choose),
        cmocka_unit_test(a_new_node_takes_its_share_one_log_at_a_time),
        cmocka_unit_test(a_low_disk_is_relieved_for_good),
        cmocka_unit_test(a_revocation_must_leave_a_quorum),
        cmocka_unit_test(a_full_disk_counts_for_no_quorum),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
