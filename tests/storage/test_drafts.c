/* SPDX-License-Identifier: Apache-2.0
 *
 * A segment's index comes from memory, unless a truncation or a crash may have left stale frames.
 */
#include "support.h"

#include "segments/drafts.h"

static struct rig the_rig;
static uint64_t applied_pos;
static uint64_t due_pos;

static int setup(void **state)
{
    fake_rig_start(&the_rig);
    applied_pos = due_pos = 0;
    *state = &the_rig;
    return 0;
}

/* As a node applies what is committed. */
static void commit(struct rig *rig)
{
    const struct rig_log *log = &rig->logs[1];
    while (applied_pos < log->reported_end) {
        const struct leat_frame *frame = (const void *)(log->arena + applied_pos % RIG_ARENA);
        if (applied_pos >= due_pos)
            due_pos = leat_storage_index_frame(rig->storage, 1, applied_pos, frame);
        applied_pos += leat_frame_extent(&rig->shapes[1], applied_pos, frame->length_bytes);
    }
    leat_storage_commit(rig->storage, 1, applied_pos);
}

static void fill_to(struct rig *rig, uint64_t number)
{
    for (uint32_t i = 0; rig->logs[1].chain.position < number * RIG_SEGMENT + 20000; i++) {
        if (leat_segment_room(&rig->shapes[1], rig->logs[1].chain.position) < 40000)
            rig_roll(rig, 1);
        rig_append(rig, 1, i * 977 % 3000);
        rig_append_durably(rig, 1, 30000);
        commit(rig);
    }
    for (unsigned i = 0; i < 4 * DRAFTS_MAX;
         i++) { /* the background thread idles between indexes */
        rig_turn(rig);
        rig_prepare_all(rig);
    }
}

static void expect_segments(struct rig *rig, uint64_t indexed, uint64_t read)
{
    rig_turn(rig);
    assert_int_equal(leat_storage_counters(rig->storage)->indexed_bytes, indexed * RIG_SEGMENT);
    assert_int_equal(leat_storage_counters(rig->storage)->scrubbed_bytes, read * RIG_SEGMENT);
}

static void index_take(const struct rig *rig, uint64_t number, uint8_t bytes[LEAT_BLOCK_BYTES])
{
    char path[600];
    rig_segment_path(rig, 1, number * RIG_SEGMENT, path);
    memcpy(path + strlen(path) - strlen("segment"), "index", sizeof("index"));
    rig_file_read(path, 0, bytes, LEAT_BLOCK_BYTES);
    assert_int_equal(unlink(path), 0);
}

static void it_is_the_index_that_a_read_gives(void **state)
{
    struct rig *rig = *state;
    static uint8_t drafted[3][LEAT_BLOCK_BYTES];
    static uint8_t read[LEAT_BLOCK_BYTES];
    fill_to(rig, 3);
    expect_segments(rig, 3, 0);
    for (unsigned i = 0; i < 3; i++)
        index_take(rig, i, drafted[i]);
    assert_int_equal(leat_storage_clean_stop(rig->storage), LEAT_OK);
    rig_stop(rig);
    rig_start(rig);
    fill_to(rig, 3);
    expect_segments(rig, 3, 3);
    for (unsigned i = 0; i < 3; i++) {
        index_take(rig, i, read);
        assert_memory_equal(drafted[i], read, sizeof(read));
    }
}

static void only_the_segment_of_a_truncation_is_read(void **state)
{
    struct rig *rig = *state;
    fill_to(rig, 1);
    struct leat_chain kept = rig->logs[1].chain;
    rig_append_durably(rig, 1, 30000);
    rig_cut(rig, 1, &kept);
    rig_append_term(rig, 1, 2);
    fill_to(rig, 4);
    expect_segments(rig, 4, 1);
}

static void the_files_of_a_crash_are_read(void **state)
{
    struct rig *rig = *state;
    char path[600];
    uint64_t files = 0;
    fill_to(rig, 1);
    for (rig_segment_path(rig, 1, 0, path); rig_file_exists(path);)
        rig_segment_path(rig, 1, ++files * RIG_SEGMENT, path);
    rig_restart(rig);
    applied_pos = RIG_SEGMENT;
    due_pos = 0;
    fill_to(rig, files + 2);
    expect_segments(rig, files + 1, files - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_CASE(it_is_the_index_that_a_read_gives),
        RIG_CASE(only_the_segment_of_a_truncation_is_read),
        RIG_CASE(the_files_of_a_crash_are_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
