/* SPDX-License-Identifier: Apache-2.0
 *
 * A leader puts forwarded records together from retained packets, and gives each packet back.
 */
#include <sys/mman.h>

#include "../unit_test.h"
#include "reassembly.h"

#define PIECE    1000u
#define NEXT     5u /* of the session */
#define PIECES   6u
#define TOTAL    (PIECES * PIECE)
#define RETRY_NS 20000000u /* a follower's node sends again what did not end */
#define IDLE_NS  1000000001u

static struct reassembly_table table;
static struct node_env env;
static struct node_log *the_log;
static uint8_t packets[PIECES][PIECE];
static unsigned retained[PIECES];
static uint64_t sequence;
static uint32_t flags;
static unsigned refused; /* a bit for each piece */

bool __wrap_leat_port_retain(struct leat_port *port, const struct leat_packet *packet,
                             uint32_t used_bytes);
bool __wrap_leat_port_retain(struct leat_port *port, const struct leat_packet *packet,
                             uint32_t used_bytes)
{
    unsigned *count = packet->cookie;
    (void)port;
    assert_in_range(used_bytes, 1, PIECE);
    bool retains = (refused >> (count - retained) & 1u) == 0;
    *count += retains;
    return retains;
}

void __wrap_leat_port_release_retained(struct leat_port *port, void *const *cookies,
                                       unsigned count);
void __wrap_leat_port_release_retained(struct leat_port *port, void *const *cookies, unsigned count)
{
    (void)port;
    for (unsigned i = 0; i < count; i++)
        assert_true((*(unsigned *)cookies[i])-- > 0);
}

static unsigned retained_total(void)
{
    unsigned total = 0;
    for (unsigned i = 0; i < PIECES; i++)
        total += retained[i];
    return total;
}

static int setup(void **state)
{
    (void)state;
    table = (struct reassembly_table){0};
    for (unsigned i = 0; i < NODE_REASSEMBLY_MAX; i++) {
        table.all[i].memory = mmap(NULL, sizeof(struct reassembly_memory), PROT_READ | PROT_WRITE,
                                   MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        assert_ptr_not_equal(table.all[i].memory, MAP_FAILED);
    }
    the_log = calloc(1, sizeof(*the_log));
    assert_non_null(the_log);
    the_log->env = &env;
    the_log->index = 3;
    env.now_ns = IDLE_NS;
    refused = flags = 0;
    sequence = NEXT;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    reassembly_drop_log(&table, the_log);
    for (unsigned i = 0; i < NODE_REASSEMBLY_MAX; i++)
        munmap(table.all[i].memory, sizeof(struct reassembly_memory));
    free(the_log);
    return retained_total() == 0 ? 0 : -1;
}

/* The port reuses a packet that is neither retained nor the last of its record. */
static struct node_reassembly *take(uint8_t client, unsigned piece)
{
    const struct leat_wire_forward forward = {.client = {{client}},
                                              .sequence = sequence,
                                              .flags = flags,
                                              .total_bytes = TOTAL,
                                              .begin_byte = piece * PIECE};
    const struct leat_wire_view view = {
        .body = &forward, .payload = packets[piece], .payload_bytes = PIECE};
    const struct leat_packet packet = {.peer = 1, .cookie = &retained[piece]};
    memset(packets[piece], (int)piece + 1, PIECE);
    struct node_reassembly *whole = reassembly_add(&table, the_log, &packet, &view, NEXT);
    if (!whole && retained[piece] == 0)
        memset(packets[piece], 0, PIECE);
    return whole;
}

static struct node_reassembly *take_from(uint8_t client, unsigned first)
{
    for (unsigned piece = first; piece + 1 < PIECES; piece++)
        assert_null(take(client, piece));
    struct node_reassembly *whole = take(client, PIECES - 1);
    assert_non_null(whole);
    uint8_t bytes[TOTAL];
    leat_scatter_copy(&whole->scatter, 0, bytes, sizeof(bytes));
    for (unsigned i = 0; i < TOTAL; i++)
        assert_int_equal(bytes[i], i / PIECE + 1);
    return whole;
}

static void pieces_stay_in_their_packets(void **state)
{
    (void)state;
    assert_null(take(1, 0));
    assert_null(take(1, 2)); /* before its turn: it comes again */
    assert_int_equal(retained_total(), 1);
    struct node_reassembly *whole = take_from(1, 1);
    assert_int_equal(whole->scatter.count, PIECES);
    for (unsigned i = 0; i < PIECES; i++)
        assert_ptr_equal(whole->scatter.pieces[i].bytes, packets[i]);
    reassembly_free(whole, NULL);
    assert_int_equal(retained_total(), 0);
}

static void any_pieces_may_be_copied(void **state)
{
    (void)state;
    for (refused = 0; refused < 1u << (PIECES - 1); refused++) {
        struct node_reassembly *whole = take_from(1, 0);
        assert_int_equal(retained_total(), PIECES - 1 - (unsigned)__builtin_popcount(refused));
        reassembly_free(whole, NULL);
    }
}

static void a_new_attempt_continues_the_last(void **state)
{
    (void)state;
    for (unsigned piece = 0; piece < 3; piece++)
        assert_null(take(1, piece));
    assert_null(take(1, 0));
    assert_null(take(1, 2)); /* piece 1 is lost this time */
    assert_int_equal(retained_total(), 3);
    take_from(1, 3);
}

static void pieces_of_another_size_overlap(void **state)
{
    const struct leat_wire_forward forward = {
        .client = {{1}}, .sequence = NEXT, .total_bytes = TOTAL};
    const struct leat_wire_view view = {
        .body = &forward, .payload = packets[0], .payload_bytes = 300};
    const struct leat_packet packet = {.peer = 1, .cookie = &retained[0]};
    (void)state;
    memset(packets[0], 1, PIECE);
    assert_null(reassembly_add(&table, the_log, &packet, &view, NEXT));
    assert_ptr_equal(take_from(1, 0)->scatter.pieces[1].bytes, packets[0] + 300);
}

static void a_later_record_does_not_displace_the_next(void **state)
{
    (void)state;
    assert_null(take(1, 0));
    assert_null(take(1, 1));
    sequence = NEXT + 1;
    for (unsigned piece = 0; piece < PIECES; piece++)
        assert_null(take(1, piece));
    sequence = NEXT;
    take_from(1, 2);
}

static void the_oldest_record_displaces_any(void **state)
{
    (void)state;
    assert_null(take(1, 0));
    assert_null(take(1, 1));
    sequence = NEXT + 1;
    flags = LEAT_FORWARD_OLDEST;
    assert_null(take(1, 0));
    assert_int_equal(retained_total(), 1);
    take_from(1, 1);
}

static void an_abandoned_record_is_released(void **state)
{
    (void)state;
    assert_null(take(1, 0));
    env.now_ns += IDLE_NS - RETRY_NS;
    assert_null(take(2, 0));
    assert_null(take(2, 1));
    reassembly_expire(&table, &env);
    assert_int_equal(retained_total(), 3);
    env.now_ns += RETRY_NS;
    reassembly_expire(&table, &env);
    assert_int_equal(retained_total(), 2);
    take_from(2, 2);
}

static void a_record_that_grows_keeps_its_place(void **state)
{
    (void)state;
    for (unsigned piece = 0; piece + 1 < PIECES; piece++) {
        for (uint8_t client = 1; client <= NODE_REASSEMBLY_MAX + 1; client++) {
            for (unsigned lossy = 0; lossy < 5; lossy++)
                assert_null(take(client, 0));
            assert_null(take(client, piece));
        }
    }
    for (uint8_t client = 1; client <= NODE_REASSEMBLY_MAX; client++)
        take_from(client, PIECES - 1);
}

static void who_never_ends_keeps_nobody_out(void **state)
{
    (void)state;
    for (unsigned tries = 0; tries < 20; tries++) {
        for (uint8_t hostile = 1; hostile <= NODE_REASSEMBLY_MAX; hostile++) {
            take(hostile, 0);
            take(hostile, 1); /* the next one is always torn */
        }
        env.now_ns += RETRY_NS;
    }
    take_from(100, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(pieces_stay_in_their_packets, setup, teardown),
        cmocka_unit_test_setup_teardown(any_pieces_may_be_copied, setup, teardown),
        cmocka_unit_test_setup_teardown(a_new_attempt_continues_the_last, setup, teardown),
        cmocka_unit_test_setup_teardown(pieces_of_another_size_overlap, setup, teardown),
        cmocka_unit_test_setup_teardown(a_later_record_does_not_displace_the_next, setup, teardown),
        cmocka_unit_test_setup_teardown(the_oldest_record_displaces_any, setup, teardown),
        cmocka_unit_test_setup_teardown(an_abandoned_record_is_released, setup, teardown),
        cmocka_unit_test_setup_teardown(a_record_that_grows_keeps_its_place, setup, teardown),
        cmocka_unit_test_setup_teardown(who_never_ends_keeps_nobody_out, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
