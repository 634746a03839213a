/* SPDX-License-Identifier: Apache-2.0
 *
 * The plan of a forced recovery (MB13, MB14). Nodes 1 and 2 of five founders survive.
 */
/* after the others */

#include "../unit_test.h"
#include "forced.h"

static struct recovery_report reports[2];
static struct recovery_order order;
static char why[256];

static struct recovery_copy *add_copy(struct recovery_report *report, uint32_t log_id)
{
    struct recovery_copy *copy = &report->copies[report->copy_count++];
    *copy = (struct recovery_copy){.row.log_id = log_id,
                                   .config = {.epoch = 1,
                                              .voters = 0x1f,
                                              .count = 5,
                                              .replicas = {{1, 0}, {2, 0}, {3, 0}, {4, 0}, {5, 0}}},
                                   .founders = {1, 2, 3, 4, 5},
                                   .founder_count = 5,
                                   .term = 1,
                                   .end_pos = 1000,
                                   .commit_d = 1000,
                                   .run_count = 1,
                                   .runs = {{.first_pos = 200, .term = 1}}};
    return copy;
}

static int set_up(void **state)
{
    const struct leat_catalogue_row rows[] = {{.name = "catalogue"},
                                              {.name = "default", .log_id = 1}};
    (void)state;
    memset(reports, 0, sizeof(reports));
    for (uint8_t i = 0; i < 2; i++) {
        reports[i].node = (struct leat_node_row){
            .node_id = i + 1u, .state = LEAT_NODE_ACTIVE, .disk = {{(uint8_t)(i + 1)}}};
        reports[i].founder_count = 5;
        memcpy(reports[i].founders, add_copy(&reports[i], 0)->founders,
               sizeof(reports[i].founders));
        add_copy(&reports[i], 1);
        catalogue_load(&reports[i].catalogue, rows, 2);
        assert_true(recovery_report_is_sane(&reports[i]));
    }
    return 0;
}

static int plan(uint32_t lost_count)
{
    static const uint32_t lost[] = {3, 4, 5, 6};
    const struct recovery_report *const all[] = {&reports[0], &reports[1]};
    return recovery_plan(all, 2, lost, lost_count, &order, why, sizeof(why));
}

static void the_longest_copy_wins_although_it_knows_a_lower_commit(void **state)
{
    (void)state;
    reports[1].copies[1].commit_d = 500;
    reports[1].copies[1].end_pos = 2000;
    reports[0].copies[1].term = 9;
    assert_int_equal(plan(3), LEAT_OK);
    assert_int_equal(order.logs[1].chosen_id, 2);
    assert_int_equal(order.logs[1].term, 10);
    assert_int_equal(order.logs[1].outcome, RECOVERY_PARTIAL);
    assert_int_equal(order.logs[1].config.count, 2);
}

static void a_later_branch_without_the_highest_commit_loses(void **state)
{
    struct recovery_copy *branch = &reports[1].copies[1];
    (void)state;
    branch->commit_d = 500;
    branch->end_pos = 3000;
    branch->runs[branch->run_count++] = (struct leat_run){.first_pos = 800, .term = 2};
    assert_int_equal(plan(3), LEAT_OK);
    assert_int_equal(order.logs[1].chosen_id, 1);
}

static void hi3_a_log_forks_at_the_highest_commit_unless_a_quorum_survives(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        reports[i].commits.count = reports[i].copy_count;
        reports[i].commits.offsets[1] = 28 - 8 * i;
    }
    reports[1].copies[1].commit_d = 500;
    reports[1].copies[1].end_pos = 2000;
    reports[1].copies[1].next_offset = 35;
    assert_int_equal(plan(3), LEAT_OK);
    assert_int_equal(order.forks.count, order.log_count);
    assert_int_equal(order.forks.offsets[1], 28);
    reports[0].commits.count = 0; /* the report of an earlier release */
    assert_int_equal(plan(3), LEAT_OK);
    assert_int_equal(order.forks.offsets[1], 20);
    reports[1].copies[1].config.voters = 0x7;
    assert_int_equal(plan(3), LEAT_OK);
    assert_int_equal(order.logs[1].outcome, RECOVERY_WHOLE);
    assert_int_equal(order.forks.offsets[1], 35);
}

static void every_node_that_any_copy_names_is_accounted_for(void **state)
{
    struct leat_log_config *config = &reports[1].copies[1].config;
    (void)state;
    assert_int_equal(plan(2), LEAT_EINVAL);
    config->replicas[config->count++].node_id = 6;
    assert_int_equal(plan(3), LEAT_EINVAL);
    assert_non_null(strstr(why, "node 6 has no report"));
    assert_int_equal(plan(4), LEAT_OK);
}

static void a_catalogue_that_is_behind_is_raised(void **state)
{
    struct node_catalogue *catalogue = &reports[0].catalogue;
    struct leat_cluster_payload payload = {.effect = LEAT_EFFECT_NODE,
                                           .node.state = LEAT_NODE_ACTIVE};
    (void)state;
    reports[1].copies[1].config.version = 5;
    add_copy(&reports[1], 7)->name = 6;
    assert_int_equal(plan(4), LEAT_OK);
    assert_int_equal(order.version, 7);
    for (; payload.index < 5; payload.index++) {
        payload.node.node_id = payload.index + 1u;
        assert_int_equal(catalogue_apply_cluster(catalogue, &payload), LEAT_OK);
    }
    payload = (struct leat_cluster_payload){.effect = LEAT_EFFECT_LEVEL, .result = 2};
    do {
        assert_false(recovery_is_applied(&order, catalogue));
        assert_int_equal(catalogue_apply_cluster(catalogue, &payload), LEAT_OK);
    } while (recovery_next(&order, catalogue, &payload));
    assert_true(recovery_is_applied(&order, catalogue));
    assert_int_equal(catalogue->last_node_id, 6);
    assert_int_equal(catalogue_nodes_in(catalogue, LEAT_NODE_FREE), ~(uint64_t)0x3);
    assert_int_equal(catalogue_find_name(catalogue, "recovered-7")->log_id, 7);
    struct log_placement placement =
        placement_resolve(catalogue, catalogue_placement(catalogue, 7));
    assert_int_equal(placement_name(&placement, 2), 7);
    assert_int_equal(placement_name(&placement, 1), LEAT_NAME_MIRROR);
}

static void a_diverged_copy_is_never_chosen(void **state)
{
    (void)state;
    reports[0].copies[1].diverged = true;
    reports[0].copies[1].end_pos = reports[0].copies[1].commit_d = 5000;
    assert_int_equal(plan(3), LEAT_OK);
    assert_int_equal(order.logs[1].chosen_id, 2);
    assert_int_equal(recovery_name(&order, 1, 1), LEAT_NAME_MIRROR);
}

static void a_mirror_is_no_surviving_voter(void **state)
{
    struct recovery_copy *copy = &reports[0].copies[1];
    (void)state;
    reports[1].copy_count = 1;
    copy->config =
        (struct leat_log_config){.epoch = 1, .voters = 1, .count = 1, .replicas = {{1, 0}}};
    assert_int_equal(plan(3), LEAT_OK);
    assert_int_equal(order.logs[1].outcome, RECOVERY_WHOLE);
    copy->name = LEAT_NAME_MIRROR;
    assert_int_equal(plan(3), LEAT_OK);
    assert_int_equal(order.logs[1].outcome, RECOVERY_PARTIAL);
}

static void sb9_promoted_nodes_with_the_newest_cut_vote(void **state)
{
    (void)state;
    reports[0].node.node_id = 101;
    reports[1].node.node_id = 102;
    reports[0].copies[1].end_pos = reports[0].copies[1].commit_d = 500;
    assert_int_equal(plan(3), LEAT_EINVAL);
    const uint32_t lost[] = {1, 2, 3, 4, 5};
    const struct recovery_report *const all[] = {&reports[0], &reports[1]};
    assert_int_equal(recovery_plan(all, 2, lost, 5, &order, why, sizeof(why)), LEAT_OK);
    assert_int_equal(order.logs[0].config.count, 2);
    assert_int_equal(order.logs[1].config.count, 1);
    assert_int_equal(order.logs[1].chosen_id, 102);
}

static void sb9_an_equal_mirror_gets_no_vote_in_another_recovery(void **state)
{
    (void)state;
    reports[1].node.node_id = 9;
    reports[1].copies[0].name = reports[1].copies[1].name = LEAT_NAME_MIRROR;
    const uint32_t lost[] = {2, 3, 4, 5};
    const struct recovery_report *const all[] = {&reports[0], &reports[1]};
    assert_int_equal(recovery_plan(all, 2, lost, 4, &order, why, sizeof(why)), LEAT_OK);
    assert_int_equal(order.logs[0].config.count, 1);
    assert_int_equal(order.logs[1].config.count, 1);

    reports[1].copies[0].name = LEAT_NAME_FOUNDER; /* now it is a promoted node */
    assert_int_equal(recovery_plan(all, 2, lost, 4, &order, why, sizeof(why)), LEAT_EINVAL);
    assert_non_null(strstr(why, "node 1 was not promoted"));
}

static void sb15_promoted_nodes_need_one_history(void **state)
{
    (void)state;
    const uint32_t lost[] = {1, 2, 3, 4, 5};
    const struct recovery_report *const all[] = {&reports[0], &reports[1]};
    const struct {
        struct leat_run runs[2]; /* of the longer copy. The other has term 2 from 200 to 1000 */
        int rc;
    } cases[] = {
        {{{.first_pos = 200, .term = 2}, {.first_pos = 1000, .term = 3}}, LEAT_OK},
        {{{.first_pos = 200, .term = 2}, {.first_pos = 992, .term = 3}}, LEAT_EINVAL},
        {{{.first_pos = 1200, .term = 3}, {.first_pos = 1400, .term = 4}}, LEAT_OK},
        {{{.first_pos = 1200, .term = 1}, {.first_pos = 1400, .term = 4}}, LEAT_EINVAL},
    };
    reports[0].node.node_id = 101;
    reports[1].node.node_id = 102;
    reports[0].catalogue.labels[0].history = 7;
    assert_int_equal(recovery_plan(all, 2, lost, 5, &order, why, sizeof(why)), LEAT_EINVAL);
    assert_non_null(strstr(why, "nodes 101 and 102 have different histories"));
    reports[1].catalogue.labels[0].history = 7;
    for (unsigned i = 0; i < 2 * sizeof(cases) / sizeof(cases[0]); i++) {
        struct recovery_copy *longer = &reports[i % 2].copies[1];
        struct recovery_copy *shorter = &reports[1 - i % 2].copies[1];
        shorter->end_pos = shorter->commit_d = 1000;
        shorter->run_count = 1;
        shorter->runs[0] = (struct leat_run){.first_pos = 200, .term = 2};
        longer->end_pos = longer->commit_d = 2000;
        longer->run_count = 2;
        memcpy(longer->runs, cases[i / 2].runs, sizeof(cases[0].runs));
        assert_int_equal(recovery_plan(all, 2, lost, 5, &order, why, sizeof(why)), cases[i / 2].rc);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(sb9_promoted_nodes_with_the_newest_cut_vote, set_up),
        cmocka_unit_test_setup(sb9_an_equal_mirror_gets_no_vote_in_another_recovery, set_up),
        cmocka_unit_test_setup(sb15_promoted_nodes_need_one_history, set_up),
        cmocka_unit_test_setup(a_mirror_is_no_surviving_voter, set_up),
        cmocka_unit_test_setup(the_longest_copy_wins_although_it_knows_a_lower_commit, set_up),
        cmocka_unit_test_setup(a_later_branch_without_the_highest_commit_loses, set_up),
        cmocka_unit_test_setup(hi3_a_log_forks_at_the_highest_commit_unless_a_quorum_survives,
                               set_up),
        cmocka_unit_test_setup(every_node_that_any_copy_names_is_accounted_for, set_up),
        cmocka_unit_test_setup(a_catalogue_that_is_behind_is_raised, set_up),
        cmocka_unit_test_setup(a_diverged_copy_is_never_chosen, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
