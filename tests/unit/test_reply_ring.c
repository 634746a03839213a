/* SPDX-License-Identifier: Apache-2.0
 *
 * The process's side of a ring of direct replies. tests/fuzz/reply_ring.c damages its memory.
 */
#include "../unit_test.h"
#include "protocol/ring.h"

/* A caller has left its ring, and joined one of the same id before the process looked again. */
static void a_stream_that_begins_anew_closes_the_ring(void **state)
{
    (void)state;
    static uint64_t memory[(sizeof(struct ring_header) + 64) / 8], items[2];
    const struct queue stream = {(uint8_t *)items, sizeof(items), .tail_pos = sizeof(items)};
    struct ring ring;
    assert_true(ring_init(&ring, memory, sizeof(memory)) && ring_write(&ring, &stream));
    assert_false(ring_write(&ring, &(struct queue){0}));
    assert_int_equal(ring.header->tail_pos, sizeof(items));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_stream_that_begins_anew_closes_the_ring)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
