/* SPDX-License-Identifier: Apache-2.0
 *
 * Segments of the size that nodes have: zeroed and scrubbed in pieces, verified while the next is
 * read.
 */
#include "support.h"

#include <errno.h>

#include "base/crc.h"

#define SEALED    3u
#define RECORD    60000u
#define STEPS_MAX 100000000u

static struct rig rig;

static void append_up_to(uint64_t position)
{
    while (rig.logs[1].chain.position < position)
        rig_append(&rig, 1, RECORD);
    rig_write(&rig, 1);
}

static int setup(void **state)
{
    fake_reset();
    rig_format(&rig);
    rig.config.scrub_bytes_per_s = 4ull << 30;
    rig_start(&rig);
    rig_append_term(&rig, 1, 1);
    *state = &rig;
    return 0;
}

static void seal_all(void)
{
    for (unsigned i = 1; i <= SEALED; i++) {
        append_up_to(i * RIG_SEGMENT + RECORD);
        rig_settle(&rig);
        leat_storage_commit(rig.storage, 1, rig.logs[1].reported_end);
    }
    rig_append_durably(&rig, 1, 100); /* the journal notes the last base */
}

static void flip(uint64_t position)
{
    char path[600];
    rig_segment_path(&rig, 1, position - position % RIG_SEGMENT, path);
    rig_file_flip(path, position % RIG_SEGMENT, 2);
}

/* In the first, a middle and the last of the pieces in which a segment is read. */
static const uint64_t hurt[SEALED] = {200000, RIG_SEGMENT * 3 / 2, 3 * RIG_SEGMENT - 100000};

static void scrub_all_twice(void)
{
    const struct leat_storage_counters *counters = leat_storage_counters(rig.storage);
    uint64_t goal = counters->scrubbed_bytes + 2 * SEALED * RIG_SEGMENT;
    for (unsigned steps = 0; counters->scrubbed_bytes < goal; steps++) {
        assert_true(steps < STEPS_MAX);
        leat_storage_prepare_step(rig.storage);
        assert_true(rig_turn(&rig) >= 0);
    }
}

static void a_scrub_finds_damage_in_any_piece(void **state)
{
    (void)state;
    const struct leat_storage_event *damage = &rig.last[LEAT_STORAGE_DAMAGE];
    seal_all();
    scrub_all_twice();
    assert_int_equal(rig.events[LEAT_STORAGE_DAMAGE], 0);
    for (unsigned i = 0; i < SEALED; i++) {
        flip(hurt[i]);
        scrub_all_twice();
        assert_int_equal(rig.events[LEAT_STORAGE_DAMAGE], i + 1);
        assert_in_range(damage->sequence, hurt[i] - 2 * RECORD, hurt[i]);
        assert_in_range(damage->result, hurt[i], hurt[i] + 2 * RECORD);
    }
}

static void expect_verified_to(uint64_t least_pos, uint64_t most_pos, int error)
{
    struct leat_digest digest;
    assert_int_equal(rig_verify(&rig, 1, NULL, &digest, rig.error, sizeof(rig.error)), error);
    assert_in_range(digest.end_pos, least_pos, most_pos);
    assert_int_equal(digest.crc, leat_crc32c(0, rig.logs[1].arena, digest.end_pos));
}

static void verification_ends_where_the_log_does(void **state)
{
    (void)state;
    char path[600];
    seal_all();
    rig_stop(&rig);
    expect_verified_to(rig.logs[1].reported_end, rig.logs[1].reported_end, LEAT_OK);
    for (unsigned i = 0; i < SEALED; i++) {
        flip(hurt[i]);
        expect_verified_to(hurt[i] - 2 * RECORD, hurt[i], LEAT_ECORRUPT);
        flip(hurt[i]);
    }
    rig_segment_path(&rig, 1, 2 * RIG_SEGMENT, path);
    assert_int_equal(truncate(path, 0), 0);
    expect_verified_to(2 * RIG_SEGMENT, 2 * RIG_SEGMENT, LEAT_ECORRUPT);
}

/* A later flush would not say it again. */
static void a_failed_flush_between_zeros_fences(void **state)
{
    (void)state;
    append_up_to(RIG_SEGMENT + RECORD);
    fake.flush_errno = EIO;
    for (unsigned before = fake.flushes, steps = 0; fake.flushes == before; steps++) {
        assert_true(steps < STEPS_MAX);
        leat_storage_prepare_step(rig.storage);
    }
    fake.flush_errno = 0;
    assert_int_equal(rig_turn(&rig), LEAT_EFENCED);
    assert_non_null(strstr(leat_storage_fence_reason(rig.storage), "preparing a segment"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_CASE(a_scrub_finds_damage_in_any_piece),
        RIG_CASE(verification_ends_where_the_log_does),
        RIG_CASE(a_failed_flush_between_zeros_fences),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
