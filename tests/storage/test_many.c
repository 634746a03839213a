/* SPDX-License-Identifier: Apache-2.0
 *
 * A thousand busy logs, until the ring came round: records of all of them and whole entries in
 * turn.
 */
#include "support.h"

#include <sys/mman.h>

#define MANY  1000u
#define ARENA (2ull << 20)

static struct rig rig;
static uint32_t count, payload_bytes;
static struct {
    uint8_t *arena;
    struct leat_log_shape shape;
    struct leat_chain chain;
    uint64_t write_seq;
    uint32_t index;
} many[MANY];

static void make(uint32_t i)
{
    uint32_t log_id = RIG_LOGS + i;
    many[i].arena = mmap(NULL, ARENA, PROT_READ | PROT_WRITE,
                         MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    assert_ptr_not_equal(many[i].arena, MAP_FAILED);
    struct leat_storage_create create = {.log = {.log_id = log_id,
                                                 .entry_bytes_max = 64 << 10,
                                                 .segment_bytes = RIG_SEGMENT,
                                                 .arena_bytes = ARENA},
                                         .arena_bytes = many[i].arena,
                                         .arena = {{9}},
                                         .boot = {{8}}};
    many[i].index = rig_make(&rig, &create);
    many[i].shape = rig_shape(&rig, log_id);
    many[i].chain = rig_genesis_chain(&many[i].shape, many[i].arena);
}

static void append(uint32_t i)
{
    static const uint8_t payload[1024] = {1};
    struct leat_frame frame = {.length_bytes = LEAT_FRAME_HEADER_BYTES + payload_bytes,
                               .type_flags = LEAT_FRAME_RECORD,
                               .time_ns = many[i].chain.last_time_ns + 1};
    leat_frame_seal(&many[i].shape, &many[i].chain, many[i].arena + many[i].chain.position, &frame,
                    payload);
    leat_storage_write(rig.storage, many[i].index, ++many[i].write_seq, &many[i].chain);
}

static void append_to_all(void)
{
    unsigned reported = rig.events[LEAT_STORAGE_WRITTEN];
    for (uint32_t i = 0; i < count; i++)
        append(i);
    while (rig.events[LEAT_STORAGE_WRITTEN] < reported + count)
        assert_true(rig_turn(&rig) >= 0);
}

static void recover(uint32_t i)
{
    struct leat_storage_arena arena = {.bytes = many[i].arena};
    struct leat_recovered recovered;
    if (leat_storage_recover(rig.storage, many[i].index, &arena, NULL, NULL, &recovered, rig.error,
                             sizeof(rig.error)) != LEAT_OK)
        fail_msg("recover: %s", rig.error);
    assert_false(recovered.damaged || recovered.torn);
    assert_int_equal(recovered.durable_pos, many[i].chain.position);
    assert_int_equal(recovered.chain.crc, many[i].chain.crc);
    assert_int_equal(
        leat_storage_begin(rig.storage, many[i].index, &recovered, &rig.boot, &rig.boot, false),
        LEAT_OK);
}

static const struct leat_storage_counters *start(uint32_t logs, uint32_t bytes, uint32_t doublings)
{
    count = logs;
    payload_bytes = bytes;
    memset(many, 0, sizeof(many));
    fake_reset();
    rig_format_larger(&rig, doublings);
    rig_start(&rig);
    for (uint32_t i = 0; i < count; i++)
        make(i);
    return leat_storage_counters(rig.storage);
}

static void crash_and_find_all(void)
{
    rig_crash(&rig);
    if (rig_open(&rig) != LEAT_OK)
        fail_msg("open: %s", rig.error);
    assert_int_equal(leat_storage_log_count(rig.storage), RIG_LOGS + count);
    for (uint32_t i = 0; i < count; i++)
        recover(i);
    rig_remove(&rig);
    for (uint32_t i = 0; i < count; i++)
        munmap(many[i].arena, ARENA);
}

static void a_thousand_logs_are_found_where_they_were(void **state)
{
    (void)state;
    const struct leat_storage_counters *counters = start(MANY, 16, 0);
    while (counters->journal_bytes < LEAT_JOURNAL_BYTES + LEAT_JOURNAL_BYTES / 8)
        append_to_all();
    crash_and_find_all();
}

/* They grow alike, so all have enough to place at once: 16 MiB, beside records of 150 KiB. */
static void many_logs_place_long_pieces_behind_the_rounds(void **state)
{
    (void)state;
    const struct leat_storage_counters *counters = start(128, 1024, 1);
    while (many[0].chain.position < 2 * LEAT_BLOCK_BYTES) /* first blocks do not wait */
        append_to_all();
    const struct leat_storage_counters first = *counters;
    while (counters->journal_bytes < 2 * LEAT_JOURNAL_BYTES + LEAT_JOURNAL_BYTES / 4) {
        for (uint32_t i = 0; i < count; i++)
            leat_storage_commit(rig.storage, many[i].index, many[i].chain.position);
        append_to_all();
    }
    uint64_t writes = counters->segment_writes - first.segment_writes;
    assert_true(counters->segment_bytes > LEAT_JOURNAL_BYTES);
    assert_true(counters->segment_bytes > writes * (64u << 10));
    assert_int_equal(counters->placing_rounds, first.placing_rounds);
    crash_and_find_all();
}

/* Returns the error of the open, or of the first record. */
static int restart(void)
{
    rig_crash(&rig);
    fake.flushes = fake.syncs = 0;
    int rc = rig_open(&rig);
    if (rc != LEAT_OK)
        return rc;
    for (uint32_t i = 0; i < RIG_LOGS; i++) {
        rig_recover(&rig, i);
        assert_int_equal(leat_storage_begin(rig.storage, i, &rig.logs[i].recovered,
                                            &rig.logs[i].arena_id, &rig.boot, false),
                         LEAT_OK);
    }
    for (uint32_t i = 0; i < count; i++)
        recover(i);
    rig.incarnation = 0;
    return leat_storage_commit_begin(rig.storage, &rig.incarnation);
}

static void a_start_flushes_the_file_system_instead_of_each_log(void **state)
{
    (void)state;
    start(100, 16, 0);
    append_to_all();
    static const char *const sure[] = {"5.8.0", "5.10.0-28-amd64", "6.1.0", "10.0"};
    for (unsigned i = 0; i < sizeof(sure) / sizeof(sure[0]); i++) {
        fake.release = sure[i];
        assert_int_equal(restart(), LEAT_OK);
        assert_int_equal(fake.syncs, 2);
        assert_in_range(fake.flushes, 1, 8);
    }
    fake.failing_sync = 1;
    assert_int_equal(restart(), LEAT_ESYSTEM);
    assert_non_null(strstr(rig.error, "cannot flush the file system"));
    fake.failing_sync = 2;
    assert_int_equal(restart(), LEAT_EFENCED);
    fake.failing_sync = 0;
    crash_and_find_all();
}

static void each_log_is_flushed_where_syncfs_proves_nothing(void **state)
{
    (void)state;
    start(100, 16, 0);
    append_to_all();
    static const char *const unsure[] = {"5.7.19", "5.3.0", "4.18.0", "5", ""};
    for (unsigned i = 0; i <= sizeof(unsure) / sizeof(unsure[0]); i++) {
        fake.is_mounted_twice = i == sizeof(unsure) / sizeof(unsure[0]);
        fake.release = fake.is_mounted_twice ? NULL : unsure[i];
        assert_int_equal(restart(), LEAT_OK);
        assert_int_equal(fake.syncs, 0);
        assert_true(fake.flushes >= 2 * count);
    }
    crash_and_find_all();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_thousand_logs_are_found_where_they_were),
        cmocka_unit_test(a_start_flushes_the_file_system_instead_of_each_log),
        cmocka_unit_test(each_log_is_flushed_where_syncfs_proves_nothing),
        cmocka_unit_test(many_logs_place_long_pieces_behind_the_rounds)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
