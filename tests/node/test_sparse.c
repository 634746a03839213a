/* SPDX-License-Identifier: Apache-2.0
 *
 * LG3: storage serves every frame that a sparse arena has freed. This test is the storage and the
 * pager.
 */
#include "../unit_test.h"
#include "storage/sparse.h"
#include "worker.h"

#define PLACED_POS 8192u

static uint64_t served_end;

__typeof__(leat_storage_placed_pos) __wrap_leat_storage_placed_pos;
uint64_t __wrap_leat_storage_placed_pos(const struct leat_storage *storage, uint32_t index)
{
    (void)storage, (void)index;
    return PLACED_POS;
}

__typeof__(leat_storage_free_below) __wrap_leat_storage_free_below;
void __wrap_leat_storage_free_below(struct leat_storage *storage, uint32_t index, uint64_t position)
{
    (void)storage, (void)index;
    served_end = position;
}

__typeof__(pages_open) __wrap_pages_open;
bool __wrap_pages_open(struct node_log *log, uint64_t begin_pos, uint64_t end_pos)
{
    (void)log, (void)begin_pos, (void)end_pos;
    return true;
}

/* A restart may place the horizon's block again, so less is in place than was freed. */
static void a_restart_keeps_a_horizon_above_what_is_placed(void **state)
{
    (void)state;
    static struct node_env env;
    static struct leat_arena_header header = {.horizon.value = PLACED_POS + 800};
    static struct node_log log = {.env = &env, .arena.header = &header, .pages.is_sparse = true};
    static struct leat_recovered recovered = {.kind = LEAT_RECOVERED_ARENA};
    assert_true(pages_open_recovered(&log, &recovered));
    assert_int_equal(served_end, header.horizon.value);
}

/* The commit is at 6144. A truncation there takes the block at 4096 out of its place again. */
static void a_recovery_frees_no_frame_in_the_block_of_the_commit(void **state)
{
    (void)state;
    static struct node_env env;
    static struct leat_arena_header header;
    static uint64_t ring[LEAT_ARENA_HINT_STEP_BYTES / sizeof(uint64_t)], hint;
    static struct node_log log = {.env = &env, .pages.is_sparse = true, .applied.position = 6144};
    static struct leat_recovered recovered = {
        .kind = LEAT_RECOVERED_DISK, .commit_d = 6144, .durable_pos = PLACED_POS};
    log.shape.segment_bytes = 1u << 20;
    log.arena = (struct node_arena){.header = &header,
                                    .bytes = (uint8_t *)ring,
                                    .ring_mask = sizeof(ring) - 1,
                                    .hints = &hint,
                                    .arena_bytes = sizeof(ring)};
    for (uint64_t position = 0; position < PLACED_POS; position += 1024) {
        struct leat_frame *frame = (void *)&ring[position / sizeof(uint64_t)];
        frame->length_bytes = 1024;
        frame->crc = leat_frame_crc(&log.shape, position, frame, frame + 1);
    }
    assert_true(pages_open_recovered(&log, &recovered));
    assert_int_equal(recovered.horizon_pos, 4096);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_restart_keeps_a_horizon_above_what_is_placed),
        cmocka_unit_test(a_recovery_frees_no_frame_in_the_block_of_the_commit)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
