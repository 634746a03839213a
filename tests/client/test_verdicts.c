/* SPDX-License-Identifier: Apache-2.0
 *
 * KF14: readers of random stamped logs against a model that decides each record backwards.
 */
#include <poll.h>

#include "base/layout/pack.h"
#include "base/rng.h"
#include "client/stamp.h"
#include "read/reader_private.h"
#include "read/verdicts.h"
#include "records.h"

#define MOST 200000u /* records, and producers */

enum fate { OPEN, COUNTS, SKIPPED };

static struct {
    uint32_t flags, producer;
    enum fate fate;
} model[MOST];
static unsigned pendings;

/* Enters the next record into the model, and returns its length. */
static uint32_t encode(uint32_t flags, uint32_t producer, uint8_t *bytes)
{
    const struct leat_keyed_prefix prefix = {.value_at =
                                                 (uint32_t)(sizeof(prefix) + stamp_bytes(flags)),
                                             .flags = (uint16_t)(flags << LEAT_KEYED_STAMP_SHIFT)};
    memcpy(bytes, &prefix, sizeof(prefix));
    stamp_encode(&(struct leat_stamp){.flags = flags, .producer = producer},
                 bytes + sizeof(prefix));
    model[written].flags = flags;
    model[written++].producer = producer;
    return prefix.value_at;
}

static void put(uint32_t flags, uint32_t producer)
{
    uint8_t bytes[sizeof(struct leat_keyed_prefix) + LEAT_STAMP_BYTES];
    uint32_t length = encode(flags, producer, bytes);
    if (flags == 0)
        fake_log_record(&node->log, "", 0);
    else
        fake_log_provisional(&node->log, bytes, length, 1);
}

/* PK3: a batch in the frames that a leader makes of it. */
static void put_packed(struct leat_rng *rng)
{
    static const uint32_t kinds[] = {0,
                                     LEAT_STAMP_TXN,
                                     LEAT_STAMP_TXN,
                                     LEAT_STAMP_TXN,
                                     LEAT_STAMP_SPLIT,
                                     LEAT_STAMP_COMMIT,
                                     LEAT_STAMP_ABORT};
    _Alignas(8) uint8_t items[1024];
    _Alignas(8) uint8_t payload[1024];
    uint32_t lengths[16];
    struct leat_pack pack = {.payload = items, .lengths = lengths};
    for (uint8_t *at = items; pack.count < 16;
         at += leat_batch_item_extent(lengths[pack.count++])) {
        uint32_t flags = kinds[leat_rng_below(rng, sizeof(kinds) / sizeof(kinds[0]))];
        lengths[pack.count] =
            encode(flags, (uint32_t)leat_rng_below(rng, 2), at + sizeof(struct leat_batch_item));
    }
    while (pack.count > 0) {
        uint32_t count = leat_pack_count(&pack, LEAT_RECORDS_MAX, true);
        uint32_t bytes = leat_pack_bytes(&pack, count);
        leat_pack_take(&pack, count, payload);
        fake_log_provisional(&node->log, payload, bytes, count);
    }
}

static void put_random(struct leat_rng *rng, unsigned count, uint32_t producers)
{
    static const uint32_t kinds[] = {0,
                                     LEAT_STAMP_FIRST,
                                     LEAT_STAMP_TXN,
                                     LEAT_STAMP_TXN | LEAT_STAMP_FIRST,
                                     LEAT_STAMP_SPLIT,
                                     LEAT_STAMP_SPLIT | LEAT_STAMP_TXN,
                                     LEAT_STAMP_SPLIT | LEAT_STAMP_LAST,
                                     LEAT_STAMP_SPLIT | LEAT_STAMP_LAST | LEAT_STAMP_TXN,
                                     LEAT_STAMP_COMMIT,
                                     LEAT_STAMP_ABORT,
                                     LEAT_STAMP_VOID};
    while (count-- > 0) {
        uint32_t flags = kinds[leat_rng_below(rng, sizeof(kinds) / sizeof(kinds[0]))];
        put(flags, (uint32_t)leat_rng_below(rng, producers));
    }
}

static void decide(bool heeds_txn)
{
    static enum fate of_producer[MOST];
    enum fate of_batch = OPEN;
    memset(of_producer, 0, sizeof(of_producer));
    for (uint64_t i = written; i-- > 0;) {
        uint32_t flags = model[i].flags;
        if (flags & STAMP_ENDS_TXN)
            of_producer[model[i].producer] = flags == LEAT_STAMP_COMMIT ? COUNTS : SKIPPED;
        if (flags & (LEAT_STAMP_LAST | LEAT_STAMP_VOID))
            of_batch = flags == LEAT_STAMP_VOID ? SKIPPED : COUNTS;
        enum fate txn =
            heeds_txn && (flags & LEAT_STAMP_TXN) ? of_producer[model[i].producer] : COUNTS;
        enum fate batch = flags & LEAT_STAMP_SPLIT ? of_batch : COUNTS;
        if ((flags & STAMP_MARKER) || txn == SKIPPED || batch == SKIPPED)
            model[i].fate = SKIPPED;
        else
            model[i].fate = txn == OPEN ? OPEN : batch;
    }
    commit_all();
}

static int next(struct leat_reader *reader, struct leat_record *record)
{
    int rc;
    for (; (rc = leat_reader_next(reader, record)) == LEAT_EPENDING; pendings++) {
        assert_int_equal(poll(&(struct pollfd){leat_poll_fd(client), POLLIN, 0}, 1, 60000), 1);
        (void)leat_poll(client, NULL, 0);
    }
    return rc;
}

static struct leat_reader *open_at(uint64_t offset, enum leat_ack level, uint32_t flags)
{
    struct leat_reader *reader = open_reader(LEAT_FROM_OFFSET, offset, level);
    reader_heed_verdicts(reader, flags);
    return reader;
}

static void expect_model(struct leat_reader *reader)
{
    struct leat_record record;
    uint64_t at = leat_reader_offset(reader);
    for (; at < written && model[at].fate != OPEN; at++) {
        if (model[at].fate == SKIPPED)
            continue;
        assert_int_equal(next(reader, &record), LEAT_OK);
        assert_int_equal(record.offset, at);
    }
    assert_int_equal(next(reader, &record), LEAT_EAGAIN);
    assert_int_equal(leat_reader_offset(reader), at);
    assert_int_equal(reader_awaits_verdict(reader), at < written);
}

static void expect_model_from(uint64_t offset)
{
    struct leat_reader *reader = open_at(offset, LEAT_ACK_DURABLE, 0);
    expect_model(reader);
    leat_reader_close(reader);
}

static void test_followers_and_readers_from_anywhere(void **state)
{
    (void)state;
    struct leat_rng rng = {1};
    struct leat_reader *committed = open_at(0, LEAT_ACK_DURABLE, 0);
    struct leat_reader *uncommitted = open_at(0, LEAT_ACK_DURABLE, LEAT_PARTITION_UNCOMMITTED);
    for (unsigned round = 0; round < 100; round++) {
        put_random(&rng, 1 + (unsigned)leat_rng_below(&rng, 60), 7);
        put_packed(&rng);
        decide(false);
        expect_model(uncommitted);
        decide(true);
        expect_model(committed);
        expect_model_from(leat_rng_below(&rng, written));
    }
    assert_true(leat_reader_offset(committed) > written / 2);
    leat_reader_close(committed);
    leat_reader_close(uncommitted);
}

static uint64_t bytes_read_from_files(void)
{
    char line[64] = "";
    FILE *file = fopen("/proc/thread-self/io", "re");
    bool is_read = file && fgets(line, sizeof(line), file);
    if (file)
        (void)fclose(file);
    assert_true(is_read);
    return strtoull(line + strlen("rchar:"), NULL, 10);
}

static void test_interleaved_producers_are_read_twice(void **state)
{
    (void)state;
    const uint32_t producers = 5000; /* more than there are buckets */
    for (uint32_t i = 0; i < 20 * producers; i++)
        put(LEAT_STAMP_TXN, i % producers);
    for (uint32_t i = 0; i < producers; i++)
        put(i % 3 ? LEAT_STAMP_COMMIT : LEAT_STAMP_ABORT, i);
    decide(true);
    struct leat_reader *reader = open_at(0, LEAT_ACK_DURABLE, 0);
    uint64_t before = bytes_read_from_files();
    expect_model(reader);
    assert_in_range(bytes_read_from_files() - before, FAKE_SEGMENT_BYTES,
                    2 * node->log.chain.position);
    leat_reader_close(reader);
}

static void test_transactions_that_span_more_than_the_cache(void **state)
{
    (void)state;
    struct leat_rng rng = {2};
    put(LEAT_STAMP_TXN, 10);
    put(LEAT_STAMP_TXN, 11);
    put_random(&rng, 3 * VERDICTS_MAX / 2, 9);
    for (uint32_t i = 0; i < VERDICTS_MAX; i++)
        put(LEAT_STAMP_COMMIT, 100 + i);
    put(LEAT_STAMP_ABORT, 11); /* it finds the cache full */
    put(LEAT_STAMP_COMMIT, 10);
    put(LEAT_STAMP_COMMIT, 11);
    put_random(&rng, 1000, 9);
    decide(true);
    expect_model_from(0);
    assert_true(leat_nonblocking(client) >= 0);
    expect_model_from(0);
}

static void test_a_long_skip_is_cut_into_steps(void **state)
{
    (void)state;
    while (node->log.chain.position < FAKE_SEGMENT_BYTES)
        put(LEAT_STAMP_TXN, 1);
    put(LEAT_STAMP_ABORT, 1);
    decide(true);
    struct leat_reader *reader = open_at(0, LEAT_ACK_DURABLE, 0);
    assert_true(leat_nonblocking(client) >= 0);
    pendings = 0;
    expect_model(reader);
    assert_in_range(pendings, 6, 20);
    leat_reader_close(reader);
}

static void test_only_a_durable_verdict_counts(void **state)
{
    (void)state;
    put(LEAT_STAMP_TXN, 1);
    const struct leat_chain durable = node->log.chain;
    put(LEAT_STAMP_COMMIT, 1);
    fake_log_commit(&node->log, durable.position, node->log.chain.position);
    struct leat_reader *reader = open_at(0, LEAT_ACK_REPLICATED, 0);
    expect_error(reader, LEAT_EAGAIN);
    fake_log_cut(&node->log, &durable);
    written--;
    put(LEAT_STAMP_ABORT, 1);
    decide(true);
    expect_model(reader);
    leat_reader_close(reader);
}

static void test_a_stamp_needs_legal_flags_and_room(void **state)
{
    (void)state;
    uint8_t bytes[64] = {0};
    for (uint32_t flags = 0; flags < 128; flags++) {
        for (uint32_t room = 0; room < 40; room++) {
            const struct leat_keyed_prefix prefix = {
                .value_at = sizeof(prefix) + room,
                .key_bytes = 3,
                .flags = (uint16_t)(LEAT_KEYED_TIMED | flags << LEAT_KEYED_STAMP_SHIFT)};
            bool is_sound = stamp_flags_are_legal(flags) && room >= 3 + 8 + stamp_bytes(flags);
            memcpy(bytes, &prefix, sizeof(prefix));
            assert_int_equal(stamp_parse(bytes, sizeof(bytes)).flags, is_sound ? flags : 0);
            size_t stripped = stamp_strip(bytes, sizeof(bytes));
            assert_in_range(stripped, 0, is_sound ? LEAT_STAMP_BYTES : 0);
            assert_int_equal(stamp_parse(bytes + stripped, sizeof(bytes) - stripped).flags, 0);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_NODE(test_followers_and_readers_from_anywhere),
        WITH_NODE(test_interleaved_producers_are_read_twice),
        WITH_NODE(test_transactions_that_span_more_than_the_cache),
        WITH_NODE(test_a_long_skip_is_cut_into_steps),
        WITH_NODE(test_only_a_durable_verdict_counts),
        cmocka_unit_test(test_a_stamp_needs_legal_flags_and_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
