/* SPDX-License-Identifier: Apache-2.0
 *
 * Reading a log that the test writes into an arena and segment files.
 */
#include <fcntl.h>
#include <limits.h>

#include "client/inspect.h"
#include "records.h"

static void test_empty_log_then_live(void **state)
{
    (void)state;
    struct leat_reader *from_start = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    struct leat_reader *from_end = open_reader(LEAT_FROM_END, 0, LEAT_ACK_DURABLE);
    struct leat_record record;
    expect_error(from_start, LEAT_EAGAIN);
    assert_int_equal(leat_reader_wait(from_start, 5 * FAKE_MS, &record), LEAT_EDEADLINE);
    write_records(10);
    expect_error(from_start, LEAT_EAGAIN); /* not committed */
    commit_all();
    expect(from_start, 0, 10);
    expect(from_end, 0, 10);
    expect_error(from_start, LEAT_EAGAIN);
    write_records(1);
    fake_log_term(&node->log, 2);
    write_committed(1);
    expect(from_start, 10, 12); /* over the control frame */
    leat_reader_close(from_start);
    leat_reader_close(from_end);
}

static void test_levels(void **state)
{
    (void)state;
    write_records(5);
    uint64_t durable = node->log.chain.position;
    write_records(5);
    fake_log_commit(&node->log, durable, node->log.chain.position);
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    expect(reader, 0, 5);
    expect_error(reader, LEAT_EAGAIN);
    leat_reader_close(reader);
    reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_REPLICATED);
    expect(reader, 0, 10);
    leat_reader_close(reader);
}

/* Eight segments, the arena holds two: files first, then the arena, without a gap. */
static void test_from_files_into_the_arena(void **state)
{
    (void)state;
    while (node->log.chain.position < 8 * FAKE_SEGMENT_BYTES + 4096) {
        write_committed(7);
    }
    assert_true(node->log.header->horizon.value > 5 * FAKE_SEGMENT_BYTES);
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    expect(reader, 0, written);
    expect_error(reader, LEAT_EAGAIN);
    write_records(600); /* goes on live, over the next segment's boundary */
    commit_all();
    expect(reader, written - 600, written);
    leat_reader_close(reader);
}

/* A node reads a segment through before it gives it away: that is no end of the log. */
static void test_a_segment_is_waited_for(void **state)
{
    (void)state;
    struct leat_record record;
    while (node->log.chain.position < 5 * FAKE_SEGMENT_BYTES) {
        write_committed(1);
    }
    atomic_store(&node->verifying, 3);
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    expect(reader, 0, 2); /* nobody notices */
    leat_reader_close(reader);
    atomic_store(&node->verifying, INT_MAX);
    reader = open_reader(LEAT_FROM_OFFSET, 1, LEAT_ACK_DURABLE);
    assert_int_equal(leat_reader_wait(reader, FAKE_MS, &record), LEAT_EVERIFYING);
    atomic_store(&node->verifying, 0);
    expect(reader, 1, written);
    leat_reader_close(reader);
}

/* The node dies while files are read: there is more, and LEAT_EAGAIN would say that there is not.
 */
static void test_a_node_that_went_is_no_end(void **state)
{
    (void)state;
    struct leat_record record;
    while (node->log.chain.position < 5 * FAKE_SEGMENT_BYTES) {
        write_committed(1);
    }
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    expect(reader, 0, 2);
    fake_node_go_down(node);
    uint64_t next = 2;
    int rc;
    for (; (rc = leat_reader_next(reader, &record)) == LEAT_OK; next++)
        assert_record(&record, next);
    assert_true(next < written);
    assert_int_equal(rc, LEAT_ENONODE);
    assert_int_equal(leat_reader_wait(reader, FAKE_MS, &record), LEAT_ENONODE);
    fake_node_come_up(node);
    expect(reader, next, written);
    expect_error(reader, LEAT_EAGAIN);
    leat_reader_close(reader);
}

/* One that starts again learns from the others what is committed; the reader knows better. */
static void test_a_node_that_knows_less_is_no_end(void **state)
{
    (void)state;
    write_records(5);
    uint64_t middle = node->log.chain.position;
    write_committed(5);
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    expect(reader, 0, 3);
    fake_log_commit(&node->log, middle, middle);
    expect(reader, 3, 5);
    expect_error(reader, LEAT_ENONODE);
    commit_all();
    expect(reader, 5, 10);
    expect_error(reader, LEAT_EAGAIN);
    leat_reader_close(reader);
}

/* A tail query has given the end, and then the node has started again with a shorter copy. */
static void test_a_copy_below_the_expected_end_is_no_end(void **state)
{
    (void)state;
    write_records(5);
    uint64_t middle = node->log.chain.position;
    write_records(5);
    struct leat_reader *unplaced = open_reader(LEAT_FROM_OFFSET, 0, LEAT_ACK_DURABLE);
    client_reader_expect(unplaced, node->log.chain.position);
    expect_error(unplaced, LEAT_ENONODE);
    fake_log_commit(&node->log, middle, middle);
    struct leat_reader *placed = open_reader(LEAT_FROM_OFFSET, 7, LEAT_ACK_DURABLE);
    client_reader_expect(placed, node->log.chain.position);
    expect_error(placed, LEAT_ENONODE);
    commit_all();
    expect(unplaced, 0, 10);
    expect(placed, 7, 10);
    expect_error(placed, LEAT_EAGAIN);
    leat_reader_close(unplaced);
    leat_reader_close(placed);
}

static void test_seek_by_offset(void **state)
{
    (void)state;
    while (node->log.chain.position < 5 * FAKE_SEGMENT_BYTES + 100000) {
        write_committed(3);
    }
    const uint64_t offsets[] = {0, 1, 2, 3, 399, 400, 401, 777, written - 2, written - 1};
    for (unsigned i = 0; i < sizeof(offsets) / sizeof(offsets[0]); i++) {
        struct leat_reader *reader = open_reader(LEAT_FROM_OFFSET, offsets[i], LEAT_ACK_DURABLE);
        expect(reader, offsets[i], offsets[i] + 1);
        leat_reader_close(reader);
    }
    struct leat_reader *ahead =
        open_reader(LEAT_FROM_OFFSET, written + 3, LEAT_ACK_DURABLE | LEAT_READ_UNCHECKED);
    struct leat_reader *end = open_reader(LEAT_FROM_END, 0, LEAT_ACK_DURABLE);
    expect_error(ahead, LEAT_EAGAIN);
    write_committed(5);
    expect(end, written - 5, written);
    expect(ahead, written - 2, written);
    leat_reader_close(ahead);
    leat_reader_close(end);
}

/* HI9 */
static void test_offset_beyond_the_end(void **state)
{
    (void)state;
    write_committed(3);
    write_records(2); /* which the leader confirms, and this copy lacks */
    struct leat_reader *lagging = open_reader(LEAT_FROM_OFFSET, 5, LEAT_ACK_REPLICATED);
    struct leat_reader *beyond = open_reader(LEAT_FROM_OFFSET, 6, LEAT_ACK_DURABLE);
    expect_error(lagging, LEAT_EAGAIN);
    fake_node_go_down(node);
    expect_error(beyond, LEAT_ENONODE);
    fake_node_come_up(node);
    commit_all();
    struct leat_record record;
    assert_int_equal(leat_reader_wait(beyond, 10 * SECOND, &record), LEAT_EROLLBACK);
    write_committed(2);
    expect(beyond, 0, 7);
    expect(lagging, 5, 7);
    leat_reader_close(beyond);
    leat_reader_close(lagging);
}

static void test_opened_while_the_node_is_away(void **state)
{
    (void)state;
    write_committed(3);
    fake_node_go_down(node);
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    expect_error(reader, LEAT_ENONODE);
    fake_node_come_up(node);
    struct leat_reader *end = open_reader(LEAT_FROM_END, 0, LEAT_ACK_DURABLE);
    write_committed(1);
    expect(reader, 0, 4);
    expect(end, 3, 4);
    leat_reader_close(reader);
    leat_reader_close(end);
}

static void test_a_confirmed_end_is_reached(void **state)
{
    (void)state;
    write_committed(3);
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    write_records(1);
    assert_int_equal(leat_tail(client, 1, LEAT_ACK_DURABLE, NULL, NULL), LEAT_OK);
    expect(reader, 0, 3);
    expect_error(reader, LEAT_ENONODE);
    leat_reader_close(reader);
}

static void test_trimmed(void **state)
{
    (void)state;
    struct leat_reader *slow = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    write_committed(10);
    expect(slow, 0, 5);
    while (node->log.chain.position < 6 * FAKE_SEGMENT_BYTES + 4096) {
        write_committed(1);
    }
    fake_log_trim(&node->log, 2 * FAKE_SEGMENT_BYTES);
    expect_error(slow, LEAT_ETRIMMED);
    struct leat_record record;
    assert_int_equal(leat_reader_next(slow, &record), LEAT_OK);
    uint64_t oldest = record.offset;
    assert_true(oldest > 5);
    assert_in_range(record.position, 2 * FAKE_SEGMENT_BYTES, 2 * FAKE_SEGMENT_BYTES + 4096);
    expect(slow, oldest + 1, written);
    leat_reader_close(slow);
    struct leat_reader *reader = open_reader(LEAT_FROM_OFFSET, 5, LEAT_ACK_DURABLE);
    expect_error(reader, LEAT_ETRIMMED); /* told once, then from the oldest */
    assert_int_equal(leat_reader_offset(reader), oldest);
    expect(reader, oldest, oldest + 3);
    leat_reader_close(reader);
}

/* Who waits for a record still to come has missed nothing when earlier ones are trimmed. */
static void test_trimmed_before_what_is_wanted(void **state)
{
    (void)state;
    write_committed(10);
    struct leat_reader *reader =
        open_reader(LEAT_FROM_OFFSET, 1u << 20, LEAT_ACK_DURABLE | LEAT_READ_UNCHECKED);
    expect_error(reader, LEAT_EAGAIN);
    while (node->log.chain.position < 6 * FAKE_SEGMENT_BYTES + 4096) {
        write_committed(1);
    }
    fake_log_trim(&node->log, 2 * FAKE_SEGMENT_BYTES);
    expect_error(reader, LEAT_EAGAIN);
    assert_int_equal(leat_reader_offset(reader), 1u << 20);
    leat_reader_close(reader);
}

static void test_damage_is_told(void **state)
{
    (void)state;
    write_committed(4);
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    expect(reader, 0, 2);
    uint64_t at = node->log.chain.position - 16;
    node->log.bytes[at & (FAKE_ARENA_BYTES - 1)] ^= 1;
    expect(reader, 2, 3);
    expect_error(reader, LEAT_ECORRUPT);
    leat_reader_close(reader);
}

/* A byte at `at` of the first segment is another one, and the log has gone on far behind it. The
 * node writes a repaired segment anew and renames it over the damaged one: the reader that met the
 * damage, behind `good` records, must not hold on to the old file. */
static void goes_on_behind_a_repair(uint64_t at, uint64_t good, enum leat_ack level)
{
    char path[160], whole[170], line[400];
    while (node->log.chain.position < 4 * FAKE_SEGMENT_BYTES)
        write_records(1);
    commit_all();
    snprintf(path, sizeof(path), "%s/%016x.segment", node->log.directory, 0);
    snprintf(whole, sizeof(whole), "%s.whole", path);
    snprintf(line, sizeof(line), "cp %s %s", path, whole);
    assert_int_equal(system(line), 0);
    int file = open(path, O_RDWR | O_CLOEXEC);
    uint8_t byte;
    assert_int_equal(pread(file, &byte, 1, (off_t)at), 1);
    byte ^= 1;
    assert_int_equal(pwrite(file, &byte, 1, (off_t)at), 1);
    close(file);
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, level);
    expect(reader, 0, good);
    expect_error(reader, LEAT_ECORRUPT);
    /* Short timeouts neither make the damage look final at once, nor hide it for ever. */
    struct leat_record record;
    uint64_t began_ns = fake_now_ns();
    int rc = leat_reader_wait(reader, 0, &record);
    bool was_verifying = false;
    /* Each call asks for the file again, and ends with ENONODE if the node answers too late. */
    while ((rc == LEAT_EVERIFYING || rc == LEAT_ENONODE) &&
           fake_now_ns() < began_ns + 30 * SECOND) {
        was_verifying |= rc == LEAT_EVERIFYING;
        rc = leat_reader_wait(reader, 0, &record);
    }
    assert_true(was_verifying);
    assert_int_equal(rc, LEAT_ECORRUPT);
    assert_true(fake_now_ns() >= began_ns + 2 * SECOND);
    assert_int_equal(rename(whole, path), 0);
    expect(reader, good, written);
    leat_reader_close(reader);
}

static void test_goes_on_behind_a_repair(void **state)
{
    (void)state;
    write_records(2);
    goes_on_behind_a_repair(node->log.chain.position + LEAT_FRAME_HEADER_BYTES, 2,
                            LEAT_ACK_DURABLE);
}

/* Behind frames that a reader passes over, damage is no cut. */
static void test_damage_is_no_rollback(void **state)
{
    (void)state;
    write_records(2);
    fake_log_term(&node->log, 7);
    goes_on_behind_a_repair(node->log.chain.position + LEAT_FRAME_HEADER_BYTES, 2,
                            LEAT_ACK_REPLICATED);
}

/* The oldest segment's first frame, at which a reader is placed. */
static void test_goes_on_behind_a_repaired_base(void **state)
{
    (void)state;
    goes_on_behind_a_repair(LEAT_FRAME_HEADER_BYTES, 0, LEAT_ACK_DURABLE);
}

static void test_restart_of_the_node(void **state)
{
    (void)state;
    write_committed(5);
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    expect(reader, 0, 3);
    fake_node_go_down(node);
    expect(reader, 3, 5); /* the arena survives */
    fake_node_come_up(node);
    uint64_t until_ns = fake_now_ns() + 10 * SECOND;
    struct leat_record record;
    while (atomic_load(&node->attaches) < 2 && fake_now_ns() < until_ns)
        assert_int_equal(leat_reader_next(reader, &record), LEAT_EAGAIN);
    while (node->log.chain.position < 4 * FAKE_SEGMENT_BYTES) {
        write_committed(1);
    }
    expect(reader, 5, written); /* files of the new process, too */
    leat_reader_close(reader);
}

/* ---- while the arena is written over ---- */

static atomic_bool writing;

static void *writer_thread(void *context)
{
    (void)context;
    uint64_t until_ns = fake_now_ns() + 30 * SECOND;
    while (node->log.chain.position < 40ull * FAKE_SEGMENT_BYTES && fake_now_ns() < until_ns) {
        write_committed(20);
    }
    atomic_store(&writing, false);
    return NULL;
}

static void test_overwritten_while_reading(void **state)
{
    (void)state;
    pthread_t thread;
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    struct leat_record record;
    uint64_t next = 0;
    atomic_store(&writing, true);
    assert_int_equal(pthread_create(&thread, NULL, writer_thread, NULL), 0);
    for (;;) {
        bool was_writing = atomic_load(&writing);
        int rc = leat_reader_next(reader, &record);
        if (rc == LEAT_OK)
            assert_record(&record, next++);
        else if (rc != LEAT_EAGAIN)
            fail_msg("record %lu: %s", (unsigned long)next, leat_error_name(rc));
        else if (!was_writing && next == written)
            break;
    }
    pthread_join(thread, NULL);
    assert_true(next > 10000);
    leat_reader_close(reader);
}

static void test_deleted_while_read(void **state)
{
    (void)state;
    struct leat_reader *reader;
    write_committed(3);
    assert_int_equal(leat_reader_open(client, 1, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader),
                     LEAT_OK);
    node->log.header->flags |= LEAT_ARENA_DELETED;
    expect(reader, 0, 3); /* what was committed and is here still */
    expect_error(reader, LEAT_ENOLOG);
    assert_int_equal(leat_wait_position(client, 1, UINT64_MAX - 1, LEAT_ACK_DURABLE, 1000000000u),
                     LEAT_ENOLOG);
    leat_reader_close(reader);
}

static void test_restored_while_read(void **state)
{
    (void)state;
    struct leat_reader *reader;
    write_committed(3);
    assert_int_equal(leat_reader_open(client, 1, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader),
                     LEAT_OK);
    expect(reader, 0, 1);
    node->log.header->flags |= LEAT_ARENA_RESTORED;
    expect_error(reader, LEAT_ERESTORED); /* and not the two records that are left */
    assert_int_equal(leat_wait_position(client, 1, 0, LEAT_ACK_DURABLE, 1000000000u),
                     LEAT_ERESTORED);
    leat_reader_close(reader);
}

static void test_no_such_log(void **state)
{
    (void)state;
    struct leat_reader *reader;
    assert_int_equal(leat_reader_open(client, 9, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader),
                     LEAT_ENOLOG);
    assert_int_equal(leat_reader_open(client, 1, LEAT_FROM_START, 0, (enum leat_ack)0, &reader),
                     LEAT_EINVAL);
    leat_reader_close(NULL);
}

#define LATER_TYPE 200u
#define LATER_FLAG (1u << 30)

static void test_unknown_frames_without_records(void **state)
{
    (void)state;
    node->log.base_version = 99;
    while (node->log.chain.position < 4 * FAKE_SEGMENT_BYTES) {
        fake_log_frame(&node->log, LATER_TYPE);
        write_records(3);
        fake_log_frame(&node->log, LEAT_FRAME_FENCE | LATER_FLAG);
        commit_all();
    }
    for (uint64_t first = 0; first < written; first += written / 5) {
        struct leat_reader *reader = open_reader(LEAT_FROM_OFFSET, first, LEAT_ACK_DURABLE);
        expect(reader, first, written);
        expect_error(reader, LEAT_EAGAIN);
        leat_reader_close(reader);
    }
}

static void test_unknown_frames_with_records(void **state)
{
    (void)state;
    /* The last type does not say that it takes an offset. The next frame shows it. */
    const uint32_t types[] = {LEAT_FRAME_RECORD | LATER_FLAG, LATER_TYPE | LEAT_FRAME_MORE(1),
                              LATER_TYPE | LEAT_FRAME_FLAG_KEYED, LATER_TYPE};
    write_committed(2);
    const struct leat_chain before = node->log.chain;
    for (unsigned i = 0; i < 4; i++) {
        struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_REPLICATED);
        fake_log_frame(&node->log, types[i]);
        if (types[i] == LATER_TYPE) {
            node->log.chain.next_offset++;
            write_records(1);
        }
        fake_log_commit(&node->log, before.position, node->log.chain.position);
        expect(reader, 0, 2);
        expect_error(reader, LEAT_EVERSION);
        expect_error(reader, LEAT_EVERSION);
        leat_reader_close(reader);
        fake_log_cut(&node->log, &before);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_NODE(test_empty_log_then_live),
        WITH_NODE(test_levels),
        WITH_NODE(test_from_files_into_the_arena),
        WITH_NODE(test_a_segment_is_waited_for),
        WITH_NODE(test_a_node_that_went_is_no_end),
        WITH_NODE(test_a_node_that_knows_less_is_no_end),
        WITH_NODE(test_a_copy_below_the_expected_end_is_no_end),
        WITH_NODE(test_seek_by_offset),
        WITH_NODE(test_offset_beyond_the_end),
        WITH_NODE(test_opened_while_the_node_is_away),
        WITH_NODE(test_a_confirmed_end_is_reached),
        WITH_NODE(test_trimmed),
        WITH_NODE(test_trimmed_before_what_is_wanted),
        WITH_NODE(test_damage_is_told),
        WITH_NODE(test_goes_on_behind_a_repair),
        WITH_NODE(test_damage_is_no_rollback),
        WITH_NODE(test_goes_on_behind_a_repaired_base),
        WITH_NODE(test_restart_of_the_node),
        WITH_NODE(test_overwritten_while_reading),
        WITH_NODE(test_deleted_while_read),
        WITH_NODE(test_restored_while_read),
        WITH_NODE(test_no_such_log),
        WITH_NODE(test_unknown_frames_without_records),
        WITH_NODE(test_unknown_frames_with_records),
        WITH_JOINED(test_empty_log_then_live),
        WITH_JOINED(test_levels),
        WITH_JOINED(test_from_files_into_the_arena),
        WITH_JOINED(test_a_node_that_knows_less_is_no_end),
        WITH_JOINED(test_seek_by_offset),
        WITH_JOINED(test_trimmed),
        WITH_JOINED(test_restart_of_the_node),
        WITH_JOINED(test_overwritten_while_reading),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
