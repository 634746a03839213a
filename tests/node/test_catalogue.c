/* SPDX-License-Identifier: Apache-2.0
 *
 * The catalogue as a pure table: what may be changed, what a change does, what is refused.
 */
#include "../unit_test.h"
#include "base/rng.h"
#include "catalogue.h"

#define MIB (1ull << 20)

static struct node_catalogue table;
static const struct node_catalogue_limits admin = {
    .arena_budget_bytes = 8192 * MIB,
    .window_bytes = 4 * MIB,
    .logs_per_user = 2,
    .unlimited = true,
};

static struct leat_catalogue_payload creation(const char *name)
{
    struct leat_catalogue_payload payload = {.operation = LEAT_CATALOGUE_CREATE};
    payload.row.segment_bytes = MIB;
    payload.row.arena_bytes = 4 * MIB;
    payload.row.entry_bytes_max = 65536;
    strncpy(payload.row.name, name, sizeof(payload.row.name) - 1);
    return payload;
}

static int judge_as(struct leat_catalogue_payload *payload,
                    const struct node_catalogue_limits *limits)
{
    char why[256];
    int rc = catalogue_judge(&table, limits, 1000, payload, why, sizeof(why));
    assert_true(rc == LEAT_OK || rc == LEAT_EBUDGET || why[0] != 0);
    return rc;
}

static uint32_t create(const char *name)
{
    struct leat_catalogue_payload payload = creation(name);
    assert_int_equal(judge_as(&payload, &admin), LEAT_OK);
    assert_int_equal(catalogue_apply(&table, &payload), LEAT_OK);
    return payload.row.log_id;
}

static int change(enum leat_catalogue_operation operation, uint32_t log_id)
{
    struct leat_catalogue_payload payload = {.operation = operation, .row = {.log_id = log_id}};
    int rc = judge_as(&payload, &admin);
    if (rc == LEAT_OK)
        assert_int_equal(catalogue_apply(&table, &payload), LEAT_OK);
    return rc;
}

static int begin(void **state)
{
    (void)state;
    struct leat_catalogue_row rows[2] = {
        {.name = "catalogue", .segment_bytes = MIB, .arena_bytes = 2 * MIB, .generation = 1},
        {.name = "default", .log_id = 1, .segment_bytes = MIB, .arena_bytes = 2 * MIB}};
    catalogue_load(&table, rows, 2);
    return 0;
}

static void ids_are_never_given_again(void **state)
{
    (void)state;
    uint32_t first = create("a"), second = create("b");
    assert_int_equal(first, 2);
    assert_int_equal(second, 3);
    assert_int_equal(change(LEAT_CATALOGUE_DELETE, second),
                     LEAT_OK); /* the highest: a mark stays */
    assert_null(catalogue_find(&table, second));
    assert_null(catalogue_find_name(&table, "b"));
    assert_int_equal(create("b"), 4);
    assert_int_equal(change(LEAT_CATALOGUE_DELETE, first), LEAT_OK);
    assert_int_equal(change(LEAT_CATALOGUE_DELETE, first), LEAT_ENOLOG);
    assert_int_equal(create("a"), 5);
    assert_int_equal(table.count, 4); /* 0, 1, 4, 5: no mark is needed */
}

static void names_and_sizes_are_judged(void **state)
{
    (void)state;
    static const char *const bad[] = {"", "1a", "-a", ".a", "a b", "a/b", "\xc3\xa4", "a\n"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct leat_catalogue_payload payload = creation(bad[i]);
        assert_int_equal(judge_as(&payload, &admin), LEAT_EINVAL);
    }
    struct leat_catalogue_payload payload = creation("x");
    memset(payload.row.name, 'x', sizeof(payload.row.name)); /* no zero at the end */
    assert_int_equal(judge_as(&payload, &admin), LEAT_EINVAL);
    payload = creation("x");
    payload.row.name[10] = 'y'; /* behind the zero */
    assert_int_equal(judge_as(&payload, &admin), LEAT_EINVAL);
    payload = creation("default");
    assert_int_equal(judge_as(&payload, &admin), LEAT_EEXISTS);
    payload = creation("x");
    payload.row.segment_bytes = 3 * MIB;
    assert_int_equal(judge_as(&payload, &admin), LEAT_EINVAL);
    payload = creation("x");
    payload.row.entry_bytes_max = 600 * 1024; /* more than a quarter of the segment */
    assert_int_equal(judge_as(&payload, &admin), LEAT_EINVAL);
    payload = creation("x");
    payload.row.segment_bytes = 4 * MIB;
    payload.row.arena_bytes = 8 * MIB;
    payload.row.entry_bytes_max = 1 << 20; /* does not fit the window of two MiB twice */
    assert_int_equal(judge_as(&payload, &admin), LEAT_EINVAL);
}

static void budget_and_quota_are_kept(void **state)
{
    (void)state;
    struct node_catalogue_limits limits = admin;
    limits.arena_budget_bytes = 9 * MIB;
    struct leat_catalogue_payload payload = creation("x");
    assert_int_equal(judge_as(&payload, &limits), LEAT_OK); /* 2 + 2 + 4 of 9 */
    assert_int_equal(catalogue_apply(&table, &payload), LEAT_OK);
    payload = creation("y");
    assert_int_equal(judge_as(&payload, &limits), LEAT_EBUDGET);

    struct node_catalogue_limits user = admin;
    user.unlimited = false;
    user.uid = 1000;
    for (unsigned i = 0; i < user.logs_per_user; i++) {
        char name[] = {'u', (char)('0' + i), 0};
        payload = creation(name);
        assert_int_equal(judge_as(&payload, &user), LEAT_OK);
        assert_int_equal(payload.row.access.owner_uid, 1000);
        assert_int_equal(catalogue_apply(&table, &payload), LEAT_OK);
    }
    payload = creation("z");
    assert_int_equal(judge_as(&payload, &user), LEAT_EQUOTA);
    payload = (struct leat_catalogue_payload){.operation = LEAT_CATALOGUE_DELETE,
                                              .row = {.log_id = 2}}; /* somebody else's */
    assert_int_equal(judge_as(&payload, &user), LEAT_EPERM);
    payload.row.log_id = 3;
    assert_int_equal(judge_as(&payload, &user), LEAT_OK);
}

static void a_user_leaves_as_much_memory_as_it_has(void **state)
{
    (void)state;
    struct node_catalogue_limits user = admin;
    user.unlimited = false;
    user.uid = 1000;
    user.arena_budget_bytes = 40 * MIB;
    struct leat_catalogue_payload payload = creation("one");
    payload.row.arena_bytes = 32 * MIB; /* with 2 + 2 of others */
    assert_int_equal(judge_as(&payload, &user), LEAT_EQUOTA);
    payload.row.arena_bytes = 16 * MIB;
    assert_int_equal(judge_as(&payload, &user), LEAT_OK);
    assert_int_equal(catalogue_apply(&table, &payload), LEAT_OK);
    payload = creation("two");
    payload.row.arena_bytes = 16 * MIB;
    user.uid = 1001;
    assert_int_equal(judge_as(&payload, &user), LEAT_EQUOTA);
    payload.row.arena_bytes = 8 * MIB;
    assert_int_equal(judge_as(&payload, &user), LEAT_OK);
    payload.row.arena_bytes = 16 * MIB;
    user.unlimited = true;
    assert_int_equal(judge_as(&payload, &user), LEAT_OK);
}

static int keep(struct leat_catalogue_payload payload, uint64_t keeps_bytes,
                const struct node_catalogue_limits *limits)
{
    payload.row.retention_bytes = keeps_bytes;
    int rc = judge_as(&payload, limits);
    if (rc == LEAT_OK)
        assert_int_equal(catalogue_apply(&table, &payload), LEAT_OK);
    return rc;
}

static void a_users_logs_keep_what_it_may(void **state)
{
    (void)state;
    struct node_catalogue_limits user = admin, other;
    user.unlimited = false;
    user.uid = 1000;
    user.logs_per_user = 9;
    user.segments_ahead = 2; /* each log takes 5 MiB beside what it keeps */
    user.disk_per_user_bytes = 26 * MIB;
    assert_int_equal(keep(creation("a"), 0, &user), LEAT_EQUOTA); /* all: more than any quota */
    assert_int_equal(keep(creation("a"), 22 * MIB, &user), LEAT_EQUOTA);
    assert_int_equal(keep(creation("a"), UINT64_MAX, &user), LEAT_EQUOTA);
    assert_int_equal(keep(creation("a"), 10 * MIB, &user), LEAT_OK);
    assert_int_equal(keep(creation("b"), 7 * MIB, &user), LEAT_EQUOTA);
    assert_int_equal(keep(creation("b"), 6 * MIB, &user), LEAT_OK);
    assert_int_equal(keep(creation("c"), 2 * MIB, &user), LEAT_EQUOTA);
    other = user;
    other.uid = 1001;
    assert_int_equal(keep(creation("c"), 21 * MIB, &other), LEAT_OK);
    assert_int_equal(keep(creation("d"), 0, &admin), LEAT_OK);

    struct leat_catalogue_payload first = {.operation = LEAT_CATALOGUE_CONFIGURE,
                                           .row = {.log_id = 2}};
    assert_int_equal(keep(first, 0, &user), LEAT_EQUOTA);
    assert_int_equal(keep(first, 11 * MIB, &user), LEAT_EQUOTA);
    user.disk_per_user_bytes = 4 * MIB; /* less than the other keeps: less is well all the same */
    assert_int_equal(keep(first, 10 * MIB, &user), LEAT_OK);
    assert_int_equal(keep(first, 8 * MIB, &user), LEAT_OK);
    assert_int_equal(keep(first, 9 * MIB, &user), LEAT_EQUOTA);
    user.disk_per_user_bytes = 0; /* no limit */
    assert_int_equal(keep(first, 0, &user), LEAT_OK);
    user.disk_per_user_bytes = 4 * MIB; /* it keeps all since, and anything is less */
    assert_int_equal(keep(first, 0, &user), LEAT_OK);
    assert_int_equal(keep(first, 100 * MIB, &user), LEAT_OK);
    assert_int_equal(keep(first, 0, &user), LEAT_EQUOTA);
}

static void the_clusters_own_logs_stay(void **state)
{
    (void)state;
    assert_int_equal(change(LEAT_CATALOGUE_DELETE, 0), LEAT_EINVAL);
    assert_int_equal(change(LEAT_CATALOGUE_DELETE, 1), LEAT_EINVAL);
    assert_int_equal(change(7, 1), LEAT_EINVAL);
    struct leat_catalogue_payload payload = {
        .operation = LEAT_CATALOGUE_CONFIGURE,
        .row = {.log_id = 1, .retention_bytes = 2 * MIB, .retention_ns = 5}};
    assert_int_equal(judge_as(&payload, &admin), LEAT_OK);
    assert_string_equal(payload.row.name, "default"); /* all else is what it was */
    assert_int_equal(catalogue_apply(&table, &payload), LEAT_OK);
    assert_int_equal(catalogue_find(&table, 1)->retention_ns, 5);
    payload.row.retention_bytes = MIB; /* less than two segments */
    assert_int_equal(judge_as(&payload, &admin), LEAT_EINVAL);
}

/* Who administers a log may allow others, and itself no more; it stays its owner's. */
static void access_is_for_who_administers(void **state)
{
    (void)state;
    struct node_catalogue_limits owner = admin, other = admin;
    owner.unlimited = other.unlimited = false;
    owner.uid = 1000;
    other.uid = 1001;
    struct leat_catalogue_payload made = creation("x");
    assert_int_equal(judge_as(&made, &owner), LEAT_OK);
    assert_int_equal(catalogue_apply(&table, &made), LEAT_OK);

    struct leat_catalogue_payload allow = {
        .operation = LEAT_CATALOGUE_ALLOW,
        .row = {.log_id = made.row.log_id,
                .access = {.owner_uid = 1001,
                           .grants = {LEAT_ACCESS_USER | LEAT_ACCESS_ADMIN},
                           .ids = {1001}}}};
    struct leat_catalogue_payload wrong = allow, again = allow;
    assert_int_equal(judge_as(&again, &other), LEAT_EPERM);
    wrong.row.access.grants[0] = LEAT_ACCESS_GROUP | LEAT_ACCESS_ADMIN;
    assert_int_equal(judge_as(&wrong, &owner), LEAT_EINVAL);
    assert_int_equal(judge_as(&allow, &owner), LEAT_OK);
    assert_int_equal(allow.row.access.owner_uid, 1000);
    assert_string_equal(allow.row.name, "x");
    assert_int_equal(catalogue_apply(&table, &allow), LEAT_OK);

    struct leat_catalogue_payload none = {.operation = LEAT_CATALOGUE_ALLOW,
                                          .row = {.log_id = made.row.log_id}};
    assert_int_equal(judge_as(&none, &other), LEAT_OK);
    assert_int_equal(catalogue_apply(&table, &none), LEAT_OK);
    assert_int_equal(judge_as(&again, &other), LEAT_EPERM);
    assert_int_equal(catalogue_apply(&table, &wrong), LEAT_ECORRUPT);
    none.row.log_id = 0; /* the nodes' own */
    assert_int_equal(judge_as(&none, &admin), LEAT_EINVAL);
}

static void frames_that_do_not_fit_are_corrupt(void **state)
{
    (void)state;
    struct leat_catalogue_payload payload = creation("x");
    payload.row.log_id = 1; /* given before */
    assert_int_equal(catalogue_apply(&table, &payload), LEAT_ECORRUPT);
    payload.row.log_id = 2;
    assert_int_equal(catalogue_apply(&table, &payload), LEAT_OK);
    payload.row.log_id = 3; /* the same name */
    assert_int_equal(catalogue_apply(&table, &payload), LEAT_ECORRUPT);
    payload.operation = LEAT_CATALOGUE_DELETE;
    payload.row.log_id = 9;
    assert_int_equal(catalogue_apply(&table, &payload), LEAT_ECORRUPT);
    payload.operation = 99;
    payload.row.log_id = 2;
    assert_int_equal(catalogue_apply(&table, &payload), LEAT_ECORRUPT);
}

/* Sorted, unique, bounded, and the same by whatever way it came to be. */
static void a_thousand_changes_keep_the_table_whole(void **state)
{
    (void)state;
    struct leat_rng rng = {.state = 7};
    struct node_catalogue *copy = malloc(sizeof(*copy));

    for (unsigned i = 0; i < 5000; i++) {
        uint32_t last = catalogue_last_id(&table);
        char name[16];
        snprintf(name, sizeof(name), "n%u", i);
        struct leat_catalogue_payload payload = creation(name);
        if (leat_rng_below(&rng, 2) == 0) {
            payload.operation = LEAT_CATALOGUE_DELETE;
            payload.row.log_id = (uint32_t)leat_rng_below(&rng, last + 2);
        }
        if (judge_as(&payload, &admin) == LEAT_OK)
            assert_int_equal(catalogue_apply(&table, &payload), LEAT_OK);
        assert_true(catalogue_last_id(&table) >= last);
        assert_true(table.count <= LEAT_LOGS_MAX);
        for (uint32_t r = 1; r < table.count; r++)
            assert_true(table.rows[r].log_id > table.rows[r - 1].log_id);
    }
    catalogue_load(copy, table.rows, table.count);
    assert_memory_equal(copy->rows, table.rows, table.count * sizeof(table.rows[0]));
    free(copy);
}

static void sizes_follow_what_there_is(void **state)
{
    (void)state;
    struct node_catalogue_limits limits = admin;
    struct leat_catalogue_payload payload = creation("unasked");
    payload.row.entry_bytes_max = 0;
    limits.window_bytes = 512 << 10;
    assert_int_equal(judge_as(&payload, &limits), LEAT_OK);
    assert_in_range(payload.row.entry_bytes_max, 128 << 10, 256 << 10);
    payload = creation("asked");
    payload.row.entry_bytes_max = 256 << 10;
    assert_int_equal(judge_as(&payload, &limits), LEAT_EINVAL);
    payload = creation("roomy");
    limits.disk_room_bytes = 2 * MIB - 1;
    assert_int_equal(judge_as(&payload, &limits), LEAT_ENOSPACE);
    limits.disk_room_bytes++;
    assert_int_equal(judge_as(&payload, &limits), LEAT_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(ids_are_never_given_again, begin),
        cmocka_unit_test_setup(names_and_sizes_are_judged, begin),
        cmocka_unit_test_setup(sizes_follow_what_there_is, begin),
        cmocka_unit_test_setup(budget_and_quota_are_kept, begin),
        cmocka_unit_test_setup(a_user_leaves_as_much_memory_as_it_has, begin),
        cmocka_unit_test_setup(a_users_logs_keep_what_it_may, begin),
        cmocka_unit_test_setup(the_clusters_own_logs_stay, begin),
        cmocka_unit_test_setup(access_is_for_who_administers, begin),
        cmocka_unit_test_setup(frames_that_do_not_fit_are_corrupt, begin),
        cmocka_unit_test_setup(a_thousand_changes_keep_the_table_whole, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
