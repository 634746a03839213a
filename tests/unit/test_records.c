/* SPDX-License-Identifier: Apache-2.0
 *
 * Several records in one frame: how they are laid out, found again, and what is refused.
 */
#include "../unit_test.h"
#include "base/layout/records.h"
#include "base/rng.h"

#define SEGMENT LEAT_SEGMENT_BYTES_MIN

static const struct leat_log_shape shape = {
    .salt = 0x1234567, .entry_bytes_max = SEGMENT / 4, .segment_bytes = SEGMENT};
static _Alignas(8) uint8_t place[LEAT_FRAME_HEADER_BYTES + 65536];
static uint8_t *const payload = place + LEAT_FRAME_HEADER_BYTES;

static struct leat_chain chain_at(uint64_t position)
{
    return (struct leat_chain){
        .position = position, .next_offset = 100, .last_time_ns = 1000, .term = 3};
}

/* A frame of `count` records whose payload lies in its place. */
static uint64_t seal(struct leat_chain *chain, uint32_t type_flags, uint32_t payload_bytes)
{
    struct leat_frame frame = {.length_bytes = LEAT_FRAME_HEADER_BYTES + payload_bytes,
                               .type_flags = type_flags,
                               .time_ns = chain->last_time_ns,
                               .session = 2,
                               .sequence = 9};
    return leat_frame_seal(&shape, chain, place, &frame, payload);
}

static int check(struct leat_chain *chain, uint64_t available)
{
    uint64_t extent;
    return leat_frame_check(&shape, chain, place, available, &extent);
}

static uint32_t lay(const uint32_t *lengths, uint32_t count, struct leat_part *parts)
{
    static uint8_t bytes[LEAT_RECORDS_MAX][1024];
    memset(place, 0xa5, sizeof(place)); /* what lay there before shows nowhere */
    for (uint32_t i = 0; i < count; i++) {
        memset(bytes[i], (int)i + 1, sizeof(bytes[i]));
        parts[i] = (struct leat_part){bytes[i], lengths[i]};
    }
    return leat_records_lay(payload, parts, count);
}

static void the_layout_is_the_format(void **state)
{
    (void)state;
    const uint32_t lengths[] = {3, 0, 8};
    struct leat_part parts[3];
    const uint8_t expected[] = {3, 0, 0, 0, 8, 0, 0, 0, 1, 1, 1, 0,
                                0, 0, 0, 0, 3, 3, 3, 3, 3, 3, 3, 3};
    assert_int_equal(lay(lengths, 3, parts), sizeof(expected));
    assert_memory_equal(payload, expected, sizeof(expected));
}

static void what_was_laid_is_found(void **state)
{
    (void)state;
    struct leat_rng rng = {.state = 5};
    for (unsigned round = 0; round < 2000; round++) {
        uint32_t lengths[LEAT_RECORDS_MAX], count = 2 + (uint32_t)leat_rng_below(&rng, 63);
        struct leat_part parts[LEAT_RECORDS_MAX], record;
        struct leat_records records;
        for (uint32_t i = 0; i < count; i++)
            lengths[i] = (uint32_t)leat_rng_below(&rng, 1024);
        struct leat_chain sealed = chain_at(4096), chain = sealed;
        uint64_t extent = seal(&sealed, LEAT_FRAME_RECORD | LEAT_FRAME_MORE(count - 1),
                               lay(lengths, count, parts));
        assert_int_equal(check(&chain, extent), LEAT_OK);
        assert_memory_equal(&chain, &sealed, sizeof(chain));
        assert_int_equal(chain.next_offset, 100 + count);
        leat_records_begin(&records, (const void *)place, payload);
        for (uint32_t i = 0; i < count; i++) {
            assert_true(leat_records_next(&records, &record));
            assert_int_equal(record.length_bytes, lengths[i]);
            assert_int_equal((uintptr_t)record.bytes % 8, 0);
            assert_memory_equal(record.bytes, parts[i].bytes, lengths[i]);
        }
        assert_false(leat_records_next(&records, &record));
    }
}

static void one_record_is_the_payload(void **state)
{
    (void)state;
    struct leat_chain chain = chain_at(4096);
    struct leat_records records;
    struct leat_part record;
    seal(&chain, LEAT_FRAME_RECORD, 13);
    leat_records_begin(&records, (const void *)place, payload);
    assert_true(leat_records_next(&records, &record));
    assert_ptr_equal(record.bytes, payload);
    assert_int_equal(record.length_bytes, 13);
    assert_false(leat_records_next(&records, &record));
}

/* Whose CRC holds, and which no honest leader made. */
static void what_does_not_add_up_is_refused(void **state)
{
    (void)state;
    const uint32_t lengths[] = {3, 9, 8};
    struct leat_part parts[3];
    const uint32_t three = LEAT_FRAME_RECORD | LEAT_FRAME_MORE(2);
    const struct {
        uint32_t type_flags;
        uint32_t more_bytes; /* of payload than there are */
        uint32_t at;         /* byte of it that is another one */
        uint8_t byte;
        int expected;
    } rows[] = {
        {three, 0, 0, 3, LEAT_OK},
        {three, 0, 0, 8, LEAT_OK},         /* as long as its place */
        {three, 0, 0, 9, LEAT_ECHAIN},     /* longer */
        {three, 0, 1, 255, LEAT_ECHAIN},   /* far longer */
        {three, 0, 4, 0, LEAT_ECHAIN},     /* bytes are left over */
        {three, 8, 0, 3, LEAT_ECHAIN},     /* likewise */
        {three, 0, 6, 1, LEAT_ECHAIN},     /* behind the lengths */
        {three, 0, 8 + 3, 1, LEAT_ECHAIN}, /* behind the first record */
        {LEAT_FRAME_RECORD | LEAT_FRAME_MORE(1), 0, 0, 3, LEAT_ECHAIN},
        {LEAT_FRAME_RECORD | LEAT_FRAME_MORE(255), 0, 0, 3, LEAT_ECHAIN},
        {LEAT_FRAME_RECORD, 0, 0, 77, LEAT_OK},
        {three | LEAT_FRAME_FLAG_CONTINUES, 0, 0, 3, LEAT_ECHAIN},
        {three | LEAT_FRAME_FLAG_PACKED | LEAT_FRAME_FLAG_CONTINUES, 0, 0, 3, LEAT_OK},
        {three | LEAT_FRAME_FLAG_PACKED, 0, 0, 9, LEAT_ECHAIN},
        {three | LEAT_FRAME_FLAG_PACKED | LEAT_FRAME_FLAG_COMPRESSED, 0, 0, 3, LEAT_EVERSION},
        {three | LEAT_FRAME_FLAG_CONDITIONAL, 0, 0, 3, LEAT_ECHAIN},
        {LEAT_FRAME_SESSION_CLOSE | LEAT_FRAME_MORE(1), 0, 0, 3, LEAT_ECHAIN}, /* by its length */
        {LEAT_FRAME_PAD | LEAT_FRAME_MORE(1), 0, 0, 3, LEAT_EVERSION},
    };
    for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct leat_chain sealed = chain_at(4096), chain = sealed;
        uint32_t bytes = lay(lengths, 3, parts) + rows[i].more_bytes;
        memset(payload + bytes - rows[i].more_bytes, 0, rows[i].more_bytes);
        payload[rows[i].at] = rows[i].byte;
        uint64_t extent = seal(&sealed, rows[i].type_flags, bytes);
        if (check(&chain, extent) != rows[i].expected)
            fail_msg("row %u: not %s", i, leat_error_name(rows[i].expected));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_layout_is_the_format),
        cmocka_unit_test(what_was_laid_is_found),
        cmocka_unit_test(one_record_is_the_payload),
        cmocka_unit_test(what_does_not_add_up_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
