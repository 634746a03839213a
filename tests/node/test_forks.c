/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of forks (HI3, docs/internals/bookmarks.md).
 */
#include "../unit_test.h"
#include "forks.h"

static struct node_catalogue catalogue;
static struct node_forks forks;

static int set_up(void **state)
{
    (void)state;
    forks.count = 0;
    catalogue.feature_level = LEAT_FEATURE_LEVEL_TOPICS;
    catalogue.count = LEAT_LOGS_MAX;
    for (uint32_t i = 0; i < LEAT_LOGS_MAX; i++) {
        catalogue.rows[i] = (struct leat_catalogue_row){.log_id = i};
        catalogue.labels[i] = (struct leat_label_row){.history = 7};
    }
    return 0;
}

static void a_row_of_an_earlier_release_has_no_fork(void **state)
{
    struct leat_catalogue_row row = {0};
    (void)state;
    forks_note(&forks, &catalogue, 2, leat_fork_of(&row));
    assert_int_equal(forks_history(&forks, &catalogue, 2).fork_offset, LEAT_FORK_UNKNOWN);
    leat_fork_put(&(struct leat_fork){.previous = 5, .offset = 0}, &row);
    forks_note(&forks, &catalogue, 2, leat_fork_of(&row));
    const struct leat_history history = forks_history(&forks, &catalogue, 2);
    assert_memory_equal(&history, &((struct leat_history){7, 5, 0, 0}), sizeof(history));
}

static void hi3_a_fork_ends_with_its_history_but_a_rewrite_stays(void **state)
{
    (void)state;
    forks_note(&forks, &catalogue, 2, (struct leat_fork){5, 28, true});
    catalogue.labels[2].history = 9;
    struct leat_history history = forks_history(&forks, &catalogue, 2);
    assert_int_equal(history.previous, 0);
    assert_int_equal(history.fork_offset, LEAT_FORK_UNKNOWN);
    assert_int_equal(history.flags, LEAT_ARENA_HISTORY_REWRITTEN);
    forks_note(&forks, &catalogue, 2, (struct leat_fork){7, 40, false});
    history = forks_history(&forks, &catalogue, 2);
    assert_int_equal(history.fork_offset, 40);
    assert_int_equal(history.flags, LEAT_ARENA_HISTORY_REWRITTEN);
}

static void only_a_restore_makes_readers_wait(void **state)
{
    (void)state;
    catalogue.rows[2].retention_ns = LEAT_ROW_RESTORING;
    assert_int_equal(forks_history(&forks, &catalogue, 2).flags, LEAT_ARENA_HISTORY_RESTORING);
    catalogue.labels[2].flags = LEAT_LABEL_SHORTENED;
    assert_int_equal(forks_history(&forks, &catalogue, 2).flags, 0);
}

static void a_full_table_drops_the_deleted_logs(void **state)
{
    const uint32_t last = LEAT_LOGS_MAX - 1;
    (void)state;
    for (uint32_t i = 0; i < LEAT_LOGS_MAX; i++)
        forks_note(&forks, &catalogue, i, (struct leat_fork){.offset = i});
    catalogue.rows[last].log_id = LEAT_LOGS_MAX;
    forks_note(&forks, &catalogue, LEAT_LOGS_MAX, (struct leat_fork){.offset = 3});
    assert_int_equal(forks.count, LEAT_LOGS_MAX);
    assert_int_equal(forks_history(&forks, &catalogue, last).fork_offset, 3);
    assert_int_equal(forks_history(&forks, &catalogue, last - 1).fork_offset, last - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_row_of_an_earlier_release_has_no_fork, set_up),
        cmocka_unit_test_setup(hi3_a_fork_ends_with_its_history_but_a_rewrite_stays, set_up),
        cmocka_unit_test_setup(only_a_restore_makes_readers_wait, set_up),
        cmocka_unit_test_setup(a_full_table_drops_the_deleted_logs, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
