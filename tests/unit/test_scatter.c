/* SPDX-License-Identifier: Apache-2.0
 *
 * A scattered payload reads and parses as the contiguous one does, wherever its pieces end.
 */
#include "../unit_test.h"
#include "base/local/ring.h"
#include "base/scatter.h"
#include "base/layout/txn.h"

#define BYTES_MAX 256u

static const uint32_t record_bytes[] = {5, 0, 16, 33};
#define RECORDS (sizeof(record_bytes) / sizeof(record_bytes[0]))

static uint8_t payload[BYTES_MAX];

/* Each piece has its own allocation, so that a sanitizer sees a read beyond it. */
static struct leat_scatter split(uint32_t bytes, uint32_t piece_bytes)
{
    static struct leat_scatter_piece pieces[BYTES_MAX];
    struct leat_scatter scatter = {pieces, 0};
    for (uint32_t at = 0; at < bytes; at += piece_bytes) {
        uint32_t length = bytes - at < piece_bytes ? bytes - at : piece_bytes;
        uint8_t *copy = malloc(length);
        assert_non_null(copy);
        pieces[scatter.count++] =
            (struct leat_scatter_piece){memcpy(copy, payload + at, length), at + length};
    }
    return scatter;
}

static void discard(const struct leat_scatter *scatter)
{
    for (uint32_t i = 0; i < scatter->count; i++)
        free((void *)(uintptr_t)scatter->pieces[i].bytes);
}

static void every_range_is_copied(void **state)
{
    const uint32_t bytes = 40;
    (void)state;
    for (uint32_t i = 0; i < bytes; i++)
        payload[i] = (uint8_t)(i + 1);
    for (uint32_t piece_bytes = 1; piece_bytes <= bytes; piece_bytes++) {
        struct leat_scatter scatter = split(bytes, piece_bytes);
        for (uint32_t at = 0; at <= bytes; at++) {
            for (uint32_t length = 0; at + length <= bytes; length++) {
                uint8_t copy[BYTES_MAX] = {0};
                leat_scatter_copy(&scatter, at, copy, length);
                assert_memory_equal(copy, payload + at, length);
                assert_int_equal(copy[length], 0);
            }
        }
        discard(&scatter);
    }
}

static void a_batch_is_parsed_across_pieces(void **state)
{
    uint32_t lengths[LEAT_BATCH_RECORDS_MAX];
    uint32_t bytes = 0;
    (void)state;
    for (unsigned i = 0; i < RECORDS; i++) {
        const struct leat_batch_item item = {.payload_bytes = record_bytes[i]};
        memcpy(payload + bytes, &item, sizeof(item));
        bytes += (uint32_t)leat_batch_item_extent(record_bytes[i]);
    }
    for (uint32_t piece_bytes = 1; piece_bytes <= bytes; piece_bytes++) {
        struct leat_scatter scatter = split(bytes, piece_bytes);
        memset(lengths, 0xff, sizeof(lengths));
        assert_int_equal(leat_batch_parse_scattered(&scatter, bytes, lengths), RECORDS);
        assert_memory_equal(lengths, record_bytes, sizeof(record_bytes));
        discard(&scatter);
        scatter = split(bytes - 1, piece_bytes);
        assert_int_equal(leat_batch_parse_scattered(&scatter, bytes - 1, lengths), 0);
        discard(&scatter);
    }
}

static void a_part_is_parsed_across_pieces(void **state)
{
    static struct leat_part_view view;
    const struct leat_part_head head = {.record_count = RECORDS, .count = 2};
    const struct leat_participant participants[2] = {{.log_id = 7}, {.log_id = 9}};
    uint32_t bytes = leat_part_items_at(head.count);
    (void)state;
    memcpy(payload, &head, sizeof(head));
    memcpy(payload + sizeof(head), participants, sizeof(participants));
    for (unsigned i = 0; i < RECORDS; i++) {
        const struct leat_part_item item = {.payload_bytes = record_bytes[i]};
        memcpy(payload + bytes, &item, sizeof(item));
        bytes += (uint32_t)leat_part_item_extent(record_bytes[i]);
    }
    for (uint32_t piece_bytes = 1; piece_bytes <= bytes; piece_bytes++) {
        struct leat_scatter scatter = split(bytes, piece_bytes);
        memset(&view, 0xff, sizeof(view));
        assert_true(leat_part_parse_scattered(&scatter, bytes, &view));
        assert_memory_equal(view.participants, participants, sizeof(participants));
        for (unsigned i = 0; i < RECORDS; i++)
            assert_int_equal(view.items[i].payload_bytes, record_bytes[i]);
        discard(&scatter);
        scatter = split(bytes - 1, piece_bytes);
        assert_false(leat_part_parse_scattered(&scatter, bytes - 1, &view));
        discard(&scatter);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_range_is_copied),
        cmocka_unit_test(a_batch_is_parsed_across_pieces),
        cmocka_unit_test(a_part_is_parsed_across_pieces),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
