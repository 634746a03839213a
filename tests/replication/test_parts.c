/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of transaction parts, against a plain list, and through BASE frames.
 */
#include "../unit_test.h"
#include "base/rng.h"
#include "replication/parts.h"

static struct leat_parts parts, loaded;
static uint64_t end_pos;

static int set_up(void **state)
{
    (void)state;
    memset(&parts, 0, sizeof(parts));
    end_pos = 4096;
    return 0;
}

static struct leat_txn_name name_of(uint64_t number)
{
    return (struct leat_txn_name){.client = {{(uint8_t)(number % 3)}}, .number = number};
}

static int prepare(uint64_t number, uint32_t slot, unsigned flags, int error)
{
    const struct leat_part_head head = {.name = name_of(number),
                                        .error = error,
                                        .slot = (uint16_t)slot,
                                        .count = 2,
                                        .flags = (uint8_t)flags};
    const struct leat_frame frame = {.length_bytes = 128,
                                     .type_flags = LEAT_FRAME_PREPARE,
                                     .session = 1 + (uint32_t)(number % 3)};
    return leat_parts_apply(&parts, end_pos += 128, &frame, &head);
}

static int seal(const struct leat_decide_payload *payload)
{
    const struct leat_frame frame = {.type_flags = LEAT_FRAME_DECIDE};
    return leat_parts_apply(&parts, end_pos += 128, &frame, payload);
}

static int decide(const struct leat_part_row *row, enum leat_verdict verdict)
{
    return seal(&(struct leat_decide_payload){.name = row->name,
                                              .position = row->position,
                                              .slot = row->slot,
                                              .verdict = (uint8_t)verdict});
}

static int bar(uint64_t number, uint64_t began_pos)
{
    return seal(&(struct leat_decide_payload){
        .name = name_of(number), .position = began_pos, .verdict = LEAT_VERDICT_BAR});
}

static bool is_barred(const struct leat_parts *table, uint64_t number, uint64_t began_pos)
{
    const struct leat_txn_name name = name_of(number);
    return leat_parts_bar(table, &name, began_pos);
}

/* Stores the table as a BASE frame would, and loads it into `loaded`. */
static void reload(void)
{
    static uint64_t stored[2][LEAT_BASE_PAYLOAD_BYTES_MAX / 8];
    const struct leat_base_head head = {.version = LEAT_BASE_VERSION_PARTS,
                                        .part_count = (uint16_t)parts.count,
                                        .bar_count = (uint16_t)parts.bar_count};
    struct leat_base base = {.head = &head, .txn = (const void *)stored[0]};
    base.bars = (const void *)(base.txn + 1);
    base.part_rows = (const void *)(base.bars + head.bar_count);
    leat_parts_store(&parts, stored[0]);
    leat_parts_load(&loaded, &base);
    leat_parts_store(&loaded, stored[1]);
    assert_memory_equal(stored[0], stored[1], leat_base_txn_bytes(&head));
}

static void expect_rows(const struct leat_parts *table, const struct leat_part_row *list,
                        uint32_t count)
{
    const struct leat_part_row *row = leat_parts_linked(table, table->oldest);
    uint64_t oldest_undecided = UINT64_MAX;
    uint32_t undecided[3] = {0};
    assert_int_equal(table->count, count);
    for (uint32_t i = 0; i < count; i++, row = leat_parts_newer(table, row)) {
        assert_non_null(row);
        assert_memory_equal(row, &list[i], sizeof(*row));
        assert_ptr_equal(leat_parts_find(table, &list[i].name), row);
        if (row->flags & LEAT_PART_COMMITTED)
            continue;
        undecided[row->session - 1]++;
        if (oldest_undecided == UINT64_MAX)
            oldest_undecided = row->position;
    }
    assert_null(row);
    assert_int_equal(leat_parts_position(table, table->oldest_undecided), oldest_undecided);
    assert_int_equal(table->undecided, undecided[0] + undecided[1] + undecided[2]);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(table->undecided_of[i], undecided[i]);
}

static void random_frames_match_a_list(void **state)
{
    static struct leat_part_row list[LEAT_PARTS_MAX];
    struct leat_rng rng = {1};
    uint32_t count = 0, fullest = 0;
    (void)state;
    for (uint64_t number = 1; number < 12000; number++) {
        bool grows = leat_rng_below(&rng, 10) < (number < 6000 ? 7u : 1u);
        if (count == 0 || (grows && count < LEAT_PARTS_MAX)) {
            uint32_t slot = leat_parts_free_slot(&parts);
            assert_int_equal(prepare(number * 512, slot, 0, LEAT_OK), LEAT_OK); /* few buckets */
            list[count++] = *leat_parts_at(&parts, slot);
        } else {
            uint32_t at = (uint32_t)leat_rng_below(&rng, count);
            struct leat_part_row row = list[at];
            enum leat_verdict verdict = row.flags & LEAT_PART_COMMITTED ? LEAT_VERDICT_FORGET
                                        : leat_rng_below(&rng, 3) == 0  ? LEAT_VERDICT_ABORT
                                                                        : LEAT_VERDICT_COMMIT;
            assert_int_equal(decide(&row, verdict), LEAT_OK);
            list[at].flags |= LEAT_PART_COMMITTED;
            if (verdict != LEAT_VERDICT_COMMIT) {
                memmove(&list[at], &list[at + 1], (--count - at) * sizeof(list[0]));
                assert_null(leat_parts_find(&parts, &row.name));
            }
        }
        assert_int_equal(leat_parts_free_slot(&parts) == LEAT_PARTS_MAX, count == LEAT_PARTS_MAX);
        fullest = count > fullest ? count : fullest;
        if (number % 97 == 0) {
            reload();
            expect_rows(&parts, list, count);
            expect_rows(&loaded, list, count);
        }
    }
    assert_int_equal(fullest, LEAT_PARTS_MAX);
}

static void a_condition_locks_until_the_decision(void **state)
{
    (void)state;
    assert_int_equal(prepare(1, 0, 0, LEAT_ECONDITION), LEAT_OK);
    assert_true(leat_parts_are_empty(&parts));
    assert_int_equal(prepare(2, 0, LEAT_PART_LOCKS, LEAT_OK), LEAT_OK);
    reload();
    assert_true(parts.is_locked && loaded.is_locked);
    assert_int_equal(decide(&parts.rows[0], LEAT_VERDICT_COMMIT), LEAT_OK);
    reload();
    assert_false(parts.is_locked || loaded.is_locked);
}

static void a_bar_outlasts_its_eviction(void **state)
{
    (void)state;
    for (uint64_t number = 1; number <= LEAT_PARTS_BARRED; number++)
        assert_int_equal(bar(number, 1000 + number), LEAT_OK);
    assert_false(is_barred(&parts, 999, 0));
    assert_int_equal(bar(500, 8), LEAT_OK);
    reload();
    for (uint64_t number = 1; number <= LEAT_PARTS_BARRED; number++)
        assert_true(is_barred(&loaded, number, 1000 + number));
    assert_true(is_barred(&loaded, 999, 1001));
    assert_false(is_barred(&loaded, 999, 1002));
    assert_int_equal(seal(&(struct leat_decide_payload){.verdict = LEAT_VERDICT_CLOSE}), LEAT_OK);
    reload();
    assert_true(is_barred(&loaded, 999, UINT64_MAX));
}

static void frames_out_of_turn_are_corrupt(void **state)
{
    (void)state;
    assert_int_equal(prepare(1, 5, 0, LEAT_OK), LEAT_OK);
    struct leat_part_row row = parts.rows[5];
    assert_int_equal(prepare(2, 5, 0, LEAT_OK), LEAT_ECORRUPT);
    assert_int_equal(prepare(1, 6, 0, LEAT_OK), LEAT_ECORRUPT);
    assert_int_equal(decide(&row, LEAT_VERDICT_FORGET), LEAT_ECORRUPT);
    assert_int_equal(decide(&row, LEAT_VERDICT_COMMIT), LEAT_OK);
    assert_int_equal(decide(&row, LEAT_VERDICT_COMMIT), LEAT_ECORRUPT);
    assert_int_equal(decide(&row, LEAT_VERDICT_ABORT), LEAT_ECORRUPT);
    assert_int_equal(decide(&row, LEAT_VERDICT_FORGET), LEAT_OK);
    assert_int_equal(decide(&row, LEAT_VERDICT_FORGET), LEAT_ECORRUPT);
    assert_int_equal(bar(3, end_pos + 4096), LEAT_ECORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(random_frames_match_a_list, set_up),
        cmocka_unit_test_setup(a_condition_locks_until_the_decision, set_up),
        cmocka_unit_test_setup(a_bar_outlasts_its_eviction, set_up),
        cmocka_unit_test_setup(frames_out_of_turn_are_corrupt, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
