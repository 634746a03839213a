/* SPDX-License-Identifier: Apache-2.0
 *
 * Which segments a copy of a log may drop, or call trimmed. The log has applied ten segments.
 */
#include "../unit_test.h"
#include "worker.h"

#define SEGMENT ((uint64_t)LEAT_SEGMENT_BYTES_MIN)

static struct node_worker worker;
static struct node_log the_log;
static struct leat_tier_payload appended;
static uint64_t disk_end;

__typeof__(log_append) __wrap_log_append;
int __wrap_log_append(struct node_log *log, uint32_t type_flags, uint32_t session,
                      uint64_t sequence, const void *payload, uint32_t payload_bytes)
{
    (void)log, (void)session, (void)sequence, (void)payload_bytes;
    assert_int_equal(type_flags, LEAT_FRAME_TIER);
    appended = *(const struct leat_tier_payload *)payload;
    return LEAT_EAGAIN;
}

__typeof__(log_publish) __wrap_log_publish;
void __wrap_log_publish(struct node_log *log)
{
    (void)log;
}

__typeof__(leat_port_recall) __wrap_leat_port_recall;
void __wrap_leat_port_recall(struct leat_port *port, uint32_t arena, uint64_t below_pos)
{
    (void)port, (void)arena, (void)below_pos;
}

__typeof__(log_use_config) __wrap_log_use_config;
void __wrap_log_use_config(struct node_log *log, const struct leat_log_config *config,
                           uint64_t end_pos)
{
    (void)log, (void)config, (void)end_pos;
}

__typeof__(leat_storage_cut) __wrap_leat_storage_cut;
void __wrap_leat_storage_cut(struct leat_storage *storage, uint32_t index,
                             const struct leat_chain *end, uint64_t cut_epoch)
{
    (void)storage, (void)index, (void)cut_epoch;
    disk_end = end->position;
}

/* A transaction that is not finished has its PREPARE frame in segment 3. */
static int setup(void **state)
{
    (void)state;
    static struct leat_arena_header header;
    static struct leat_parts parts = {
        .was_used = true, .oldest = 1, .rows = {{.position = 3 * SEGMENT + 800}}};
    worker_join_parts(&worker);
    log_bind(&the_log, &worker.logs);
    the_log.arena.header = &header;
    the_log.shape.segment_bytes = SEGMENT;
    the_log.applied.position = 10 * SEGMENT;
    the_log.committed.parts = the_log.tail.parts = &parts;
    the_log.active = the_log.tail_is_valid = true;
    return 0;
}

static void tx10_a_trim_stops_at_a_row(void **state)
{
    (void)state;
    assert_int_equal(log_trim_limit(&the_log), 3 * SEGMENT);
}

static void ts2_the_local_start_stops_at_a_row(void **state)
{
    (void)state;
    static struct node_command command = {.tier.operation = LEAT_TIER_CHECKED};
    the_log.core.role = LEAT_LEADER;
    the_log.core.term_end = 800;
    the_log.core.transfer_to = LEAT_CORE_NOBODY;
    the_log.tail.tier.local_bytes = 2 * SEGMENT;
    the_log.tail.tier.stored_end_pos = 9 * SEGMENT;
    assert_int_equal(tiering_command(&the_log, &command), LEAT_EAGAIN);
    assert_int_equal(appended.local_start_pos, 3 * SEGMENT);
}

/* The result of a fetch of segment 0, which the only replica refuses. */
static int fetch_refused_with(int error)
{
    static struct node_command command = {.fetch.end_pos = SEGMENT};
    const struct leat_wire_repair_data refusal = {.error = error};
    assert_int_equal(fetch_begin(&worker.logs, &command), NODE_COMMAND_LATER);
    worker.logs.fetch.asks[0].tried = 1;
    fetch_take_data(&the_log, 0, &(struct leat_wire_view){.body = &refusal});
    return command.error;
}

static void tc3_a_missing_segment_is_not_trimmed(void **state)
{
    (void)state;
    assert_int_equal(fetch_refused_with(LEAT_ENOTFOUND), LEAT_ENOTFOUND);
    assert_int_equal(log_first_pos(&the_log), 0);
    assert_int_equal(fetch_refused_with(LEAT_ETRIMMED), LEAT_ETRIMMED);
    assert_int_equal(log_first_pos(&the_log), SEGMENT);
}

static void b1_a_cut_at_a_base_keeps_its_frame(void **state)
{
    (void)state;
    static _Alignas(LEAT_BLOCK_BYTES) struct leat_frame frames[16] = {
        {.type_flags = LEAT_FRAME_BASE, .length_bytes = 256}};
    static const struct leat_core_effects effects = {.cut_pos = 10 * SEGMENT};
    the_log.arena.bytes = (uint8_t *)frames;
    the_log.arena.arena_bytes = 2 * SEGMENT;
    the_log.arena.ring_mask = 2 * SEGMENT - 1;
    assert_int_equal(log_cut(&the_log, &effects), LOG_CUT_PLAIN);
    assert_int_equal(disk_end, effects.cut_pos + frames->length_bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tx10_a_trim_stops_at_a_row),
        cmocka_unit_test(ts2_the_local_start_stops_at_a_row),
        cmocka_unit_test(tc3_a_missing_segment_is_not_trimmed),
        cmocka_unit_test(b1_a_cut_at_a_base_keeps_its_frame),
    };
    return cmocka_run_group_tests(tests, setup, NULL);
}
