/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of access that worker 0 writes and the others read: what they read was written, whole.
 */
#include <pthread.h>

#include "../unit_test.h"
#include "access.h"

#define ROUNDS 20002u /* the last one has log 3 */

static struct node_access_table table;
static struct node_catalogue catalogue;

static void put(uint32_t count, uint32_t step)
{
    catalogue.count = 0;
    for (uint32_t i = 0; i < count; i++)
        catalogue.rows[catalogue.count++] = (struct leat_catalogue_row){
            .log_id = 1 + i * step, .access = {.owner_uid = i, .ids = {i, i, i, i}}};
    access_publish(&table, &catalogue);
}

static void logs_are_found_by_id(void **state)
{
    (void)state;
    struct leat_grant_set access;
    uint64_t version = 0;
    bool is_known = true;
    assert_int_equal(access_read(&table, 1, &version, &access, &is_known), ACCESS_SAME);
    put(LEAT_LOGS_MAX, 3);
    for (uint32_t i = 0; i < LEAT_LOGS_MAX; i++) {
        version = 0;
        assert_int_equal(access_read(&table, 1 + 3 * i, &version, &access, &is_known), ACCESS_NEW);
        assert_true(is_known);
        assert_int_equal(access.parts[0].owner_uid, i);
        assert_int_equal(access_read(&table, 1 + 3 * i, &version, &access, &is_known), ACCESS_SAME);
        version = 0;
        assert_int_equal(access_read(&table, 2 + 3 * i, &version, &access, &is_known), ACCESS_NEW);
        assert_false(is_known);
    }
    catalogue.rows[4].flags = LEAT_CATALOGUE_DELETED;
    access_publish(&table, &catalogue);
    assert_int_equal(access_read(&table, 13, &version, &access, &is_known), ACCESS_NEW);
    assert_false(is_known);
}

static void *write_rounds(void *unused)
{
    (void)unused;
    for (uint32_t i = 0; i < ROUNDS; i++)
        put(1 + i % 7, 1 + i % 2);
    return NULL;
}

static void no_row_is_read_in_parts(void **state)
{
    (void)state;
    pthread_t writer;
    unsigned seen = 0;
    uint64_t version = 0;
    assert_int_equal(pthread_create(&writer, NULL, write_rounds, NULL), 0);
    for (bool ended = false; !ended;) {
        struct leat_grant_set access = {0};
        bool is_known = false;
        ended = atomic_load(&table.version) >= 2 * ROUNDS;
        if (access_read(&table, 3, &version, &access, &is_known) != ACCESS_NEW || !is_known)
            continue;
        assert_true(access.parts[0].owner_uid == 1 || access.parts[0].owner_uid == 2);
        for (unsigned i = 0; i < LEAT_GRANTS_MAX; i++)
            assert_int_equal(access.parts[0].ids[i], access.parts[0].owner_uid);
        seen++;
    }
    pthread_join(writer, NULL);
    assert_true(seen > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(logs_are_found_by_id),
        cmocka_unit_test(no_row_is_read_in_parts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
