/* SPDX-License-Identifier: Apache-2.0
 *
 * How commits and notes share the buffer for a PREPARE frame that has left the arena.
 */
#include "../unit_test.h"
#include "txn.h"

#define LOW_POS (1u << 20)

static const struct leat_part_row rows[] = {{.position = 4096, .length_bytes = 128},
                                            {.position = 8192, .length_bytes = 128}};
static struct leat_arena_header header = {.horizon.value = LOW_POS};
static struct node_env env = {.now_ns = 1};
static struct node_log log_ = {.id = 1, .env = &env, .arena.header = &header};
static struct txn_table txns;
static _Alignas(64) uint8_t buffer[LEAT_BLOCK_BYTES];

int __wrap_leat_storage_read(struct leat_storage *storage, uint32_t index, uint64_t position,
                             uint32_t length_bytes, void *to, void *tag);
int __wrap_leat_storage_read(struct leat_storage *storage, uint32_t index, uint64_t position,
                             uint32_t length_bytes, void *to, void *tag)
{
    (void)storage, (void)index, (void)position, (void)length_bytes, (void)to, (void)tag;
    return LEAT_OK;
}

/* On a slow disk, every row has a note to send in every step, and notes come first. */
static void notes_do_not_evict_the_frame_of_a_commit(void **state)
{
    (void)state;
    txns.fetch.buffer = buffer;
    assert_null(part_fetch(&txns, &log_, &rows[0], FETCH_FOR_COMMIT));
    txns.fetch.reading = NULL; /* as part_read_done() leaves it */
    txns.fetch.is_whole = true;
    txns.fetch.kept_until_ns = env.now_ns + 1;

    assert_non_null(part_fetch(&txns, &log_, &rows[0], FETCH_FOR_NOTES));
    assert_null(part_fetch(&txns, &log_, &rows[1], FETCH_FOR_NOTES));
    assert_int_equal(log_.counters.part_reads, 1);
    assert_non_null(part_fetch(&txns, &log_, &rows[0], FETCH_FOR_COMMIT));

    assert_null(part_fetch(&txns, &log_, &rows[1], FETCH_FOR_NOTES));
    assert_int_equal(log_.counters.part_reads, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(notes_do_not_evict_the_frame_of_a_commit)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
