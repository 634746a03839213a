/* SPDX-License-Identifier: Apache-2.0
 *
 * Readers at the replicated level when what they were given is cut: while they look, and while
 * their node is away.
 */
#include <limits.h>

#include "records.h"

/* Six records, durable, and given to a reader at the replicated level. */
static struct leat_reader *read_six(struct leat_chain *ret_end)
{
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_REPLICATED);
    write_records(6);
    *ret_end = node->log.chain;
    fake_log_commit(&node->log, ret_end->position, ret_end->position);
    expect(reader, 0, 6);
    return reader;
}

/* As many more, acknowledged by memory only, and given to it. */
static void read_more(struct leat_reader *reader, uint64_t durable_pos, uint64_t count)
{
    write_records(count);
    fake_log_commit(&node->log, durable_pos, node->log.chain.position);
    expect(reader, written - count, written);
}

static void cut_to(const struct leat_chain *kept, uint64_t count)
{
    fake_log_cut(&node->log, kept);
    written = count;
}

static void test_rolled_back(void **state)
{
    (void)state;
    struct leat_reader *durable = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    struct leat_chain kept;
    struct leat_reader *replicated = read_six(&kept);
    expect_error(replicated, LEAT_EAGAIN);
    read_more(replicated, kept.position, 4);
    cut_to(&kept, 6);
    expect_error(replicated, LEAT_EROLLBACK);
    assert_int_equal(leat_reader_offset(replicated), 6);
    expect_error(replicated, LEAT_EAGAIN);
    fake_log_term(&node->log, 2);
    write_committed(3);
    expect(replicated, 6, 9);
    expect(durable, 0, 9);
    leat_reader_close(durable);
    leat_reader_close(replicated);
}

/* The cut is seen only when what replaced it is longer: the chain shows it. */
static void test_rolled_back_and_overtaken(void **state)
{
    (void)state;
    struct leat_chain kept;
    struct leat_reader *reader = read_six(&kept);
    expect_error(reader, LEAT_EAGAIN);
    read_more(reader, kept.position, 2);
    cut_to(&kept, 6);
    fake_log_term(&node->log, 2);
    write_committed(20);
    expect_error(reader, LEAT_EROLLBACK);
    expect(reader, 6, 26);
    leat_reader_close(reader);
}

/* The node is there again, and the client has attached to it. */
static void come_back(void)
{
    fake_node_come_up(node);
    uint64_t until_ns = fake_now_ns() + 10 * SECOND;
    struct leat_log_info info; /* of no log: it is that only to who is attached */
    while (atomic_load(&node->attaches) < 2 || leat_log_info(client, 9, &info) != LEAT_ENOLOG) {
        assert_true(fake_now_ns() < until_ns);
        leat_poll(client, NULL, 0);
    }
}

/* What replaced it is shorter, and all of it happened while the node was not there to be looked at.
 */
static void test_rolled_back_unseen(void **state)
{
    (void)state;
    struct leat_chain kept;
    struct leat_reader *lost = read_six(&kept);
    struct leat_reader *in_time = open_reader(LEAT_FROM_OFFSET, 6, LEAT_ACK_REPLICATED);
    expect_error(in_time, LEAT_EAGAIN);
    read_more(lost, kept.position, 50);
    fake_node_go_down(node);
    cut_to(&kept, 6);
    fake_log_term(&node->log, 2);
    write_committed(1);
    come_back();
    expect_error(lost, LEAT_EROLLBACK);
    expect(lost, 6, 7);
    expect(in_time, 6, 7);
    leat_reader_close(lost);
    leat_reader_close(in_time);
}

/* What it was given in term 2 was lost with a majority's memory, and the leader of term 1 came back
 * with a tail that nobody had seen: its frames are of an older term. */
static void test_replaced_by_an_older_term(void **state)
{
    (void)state;
    struct leat_chain kept;
    struct leat_reader *lost = read_six(&kept);
    fake_log_term(&node->log, 2);
    read_more(lost, kept.position, 20);
    fake_node_go_down(node);
    cut_to(&kept, 6);
    write_records(5);
    fake_log_term(&node->log, 3);
    write_committed(1);
    come_back();
    expect_error(lost, LEAT_EROLLBACK);
    expect(lost, 6, 12);
    leat_reader_close(lost);
}

/* And what lay before it was trimmed meanwhile. */
static void test_replaced_and_trimmed(void **state)
{
    (void)state;
    struct leat_chain durable, kept;
    struct leat_reader *lost = read_six(&durable);
    while (node->log.chain.position < FAKE_SEGMENT_BYTES)
        write_records(1);
    kept = node->log.chain;
    uint64_t kept_count = written;
    fake_log_commit(&node->log, durable.position, kept.position);
    expect(lost, 6, written);
    read_more(lost, durable.position, 10);
    fake_node_go_down(node);
    cut_to(&kept, kept_count);
    fake_log_term(&node->log, 2);
    write_records(40);
    fake_log_trim(&node->log, FAKE_SEGMENT_BYTES);
    commit_all();
    come_back();
    expect_error(lost, LEAT_EROLLBACK);
    assert_in_range(leat_reader_offset(lost), 6, kept_count);
    expect(lost, leat_reader_offset(lost), written);
    leat_reader_close(lost);
}

/* What lay there is trimmed as well, so that nothing shows any more whether it was the log's. */
static void test_replaced_and_trimmed_past(void **state)
{
    (void)state;
    struct leat_chain kept;
    struct leat_reader *reader = read_six(&kept);
    struct leat_reader *waits =
        open_reader(LEAT_FROM_OFFSET, 5000, LEAT_ACK_REPLICATED | LEAT_READ_UNCHECKED);
    read_more(reader, kept.position, 4);
    expect_error(waits, LEAT_EAGAIN);
    cut_to(&kept, 6);
    fake_log_term(&node->log, 2);
    while (node->log.chain.position < 2 * FAKE_SEGMENT_BYTES)
        write_records(1);
    commit_all();
    fake_log_trim(&node->log, FAKE_SEGMENT_BYTES);
    expect_error(reader, LEAT_EROLLBACK);
    assert_int_equal(leat_reader_offset(reader), 6);
    expect_error(reader, LEAT_ETRIMMED);
    expect(reader, leat_reader_offset(reader), written);
    expect_error(waits, LEAT_EAGAIN); /* it missed nothing */
    leat_reader_close(reader);
    leat_reader_close(waits);
}

/* Only the node was away. The reader had been ahead of the disk all the time, and need not go back
 * to files, which are not to be had. */
static void test_nothing_was_cut(void **state)
{
    (void)state;
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_REPLICATED);
    write_committed(1);
    expect(reader, 0, 1);
    while (node->log.chain.position < 6 * FAKE_SEGMENT_BYTES) {
        uint64_t durable_pos = node->log.chain.position;
        write_records(1);
        fake_log_commit(&node->log, durable_pos, node->log.chain.position);
        expect(reader, written - 1, written);
    }
    fake_node_go_down(node);
    commit_all();
    come_back();
    atomic_store(&node->verifying, INT_MAX);
    write_committed(1);
    expect(reader, written - 1, written);
    leat_reader_close(reader);
}

/* Placed beyond what is durable, it has no boundary that is sure: it begins again where it was
 * placed. */
static void test_rolled_back_from_where_it_began(void **state)
{
    (void)state;
    write_records(6);
    struct leat_chain kept = node->log.chain;
    fake_log_commit(&node->log, kept.position, kept.position);
    write_records(4);
    fake_log_commit(&node->log, kept.position, node->log.chain.position);
    struct leat_reader *quiet = open_reader(LEAT_FROM_END, 0, LEAT_ACK_REPLICATED);
    struct leat_reader *reader = open_reader(LEAT_FROM_OFFSET, 8, LEAT_ACK_REPLICATED);
    expect(reader, 8, 10);
    cut_to(&kept, 6);
    fake_log_term(&node->log, 2);
    write_committed(20);
    expect_error(quiet, LEAT_EROLLBACK);
    assert_int_equal(leat_reader_offset(quiet), 10);
    expect(quiet, 10, 26);
    expect_error(reader, LEAT_EROLLBACK);
    assert_int_equal(leat_reader_offset(reader), 8);
    expect(reader, 8, 26);
    leat_reader_close(quiet);
    leat_reader_close(reader);
}

/* It was given some of the records that share a frame when that was cut, and when the node was away
 * and nothing was. */
static void test_cut_within_a_frame(void **state)
{
    (void)state;
    struct leat_chain kept;
    struct leat_reader *reader = read_six(&kept);
    struct leat_reader *faithful = open_reader(LEAT_FROM_OFFSET, 6, LEAT_ACK_REPLICATED);
    write_records(JOINED_MOST);
    fake_log_commit(&node->log, kept.position, node->log.chain.position);
    expect(reader, 6, 8);
    expect(faithful, 6, 7);
    fake_node_go_down(node);
    come_back();
    expect(faithful, 7, 9); /* read again: each is given once */
    cut_to(&kept, 6);
    fake_log_term(&node->log, 2);
    write_committed(3);
    expect_error(reader, LEAT_EROLLBACK);
    expect_error(faithful, LEAT_EROLLBACK);
    expect(reader, 6, 9);
    expect(faithful, 6, 9);
    leat_reader_close(reader);
    leat_reader_close(faithful);
}

/* The same where what replaced it is longer already: no record of the old frame is given any more.
 */
static void test_overtaken_within_a_frame(void **state)
{
    (void)state;
    struct leat_chain kept;
    struct leat_reader *reader = read_six(&kept);
    write_records(JOINED_MOST);
    fake_log_commit(&node->log, kept.position, node->log.chain.position);
    expect(reader, 6, 8);
    cut_to(&kept, 6);
    joined = 3;
    write_records(20); /* continues the chain where that frame began, in the same term */
    commit_all();
    expect_error(reader, LEAT_EROLLBACK);
    expect(reader, 6, 26);
    leat_reader_close(reader);
}

/* A frame counts as read with its last record only, though all of it is durable. */
static void test_goes_back_within_a_frame(void **state)
{
    (void)state;
    struct leat_chain kept;
    struct leat_reader *reader = read_six(&kept);
    write_records(JOINED_MOST);
    struct leat_chain end = node->log.chain;
    commit_all();
    expect(reader, 6, 8);
    fake_log_cut(&node->log, &kept); /* says a node that knows less than it did */
    expect_error(reader, LEAT_EROLLBACK);
    node->log.chain = end;
    commit_all();
    expect(reader, 6, written);
    leat_reader_close(reader);
}

/* The rest of a frame that it was given some records of is not given any more either. */
static void test_untold_within_a_frame(void **state)
{
    (void)state;
    struct leat_chain kept;
    struct leat_reader *reader = read_six(&kept);
    write_records(JOINED_MOST);
    fake_log_commit(&node->log, kept.position, node->log.chain.position);
    expect(reader, 6, 8);
    fake_log_cut_untold(&node->log, &kept);
    written = 6;
    fake_log_term(&node->log, 2);
    write_committed(20);
    expect_error(reader, LEAT_EROLLBACK);
    expect(reader, 6, 26);
    leat_reader_close(reader);
}

/* What replaced what it was given ends where it stands, which makes that no sure place. */
static void test_untold_and_as_long(void **state)
{
    (void)state;
    struct leat_chain kept;
    struct leat_reader *reader = read_six(&kept);
    read_more(reader, kept.position, 4);
    fake_log_cut_untold(&node->log, &kept);
    written = 6;
    node->log.chain.last_time_ns += SECOND; /* else the same frames */
    write_committed(4);
    expect_error(reader, LEAT_EAGAIN);
    write_committed(1);
    expect_error(reader, LEAT_EROLLBACK);
    expect(reader, 6, 11);
    leat_reader_close(reader);
}

/* What it was given became durable while it rested, and what comes next is damaged: that is no cut.
 */
static void test_damage_after_a_rest(void **state)
{
    (void)state;
    struct leat_chain kept;
    struct leat_reader *reader = read_six(&kept);
    read_more(reader, kept.position, 4);
    uint64_t next_pos = node->log.chain.position;
    write_committed(1);
    node->log.bytes[next_pos + sizeof(struct leat_frame)] ^= 1;
    expect_error(reader, LEAT_ECORRUPT);
    assert_int_equal(leat_reader_offset(reader), 10);
    leat_reader_close(reader);
}

/* The node installs a log, of which nothing is committed yet: the reader is told that it missed
 * something when it can be told where it goes on. */
static void test_trimmed_by_an_install(void **state)
{
    (void)state;
    write_committed(6);
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    expect(reader, 0, 2);
    while (node->log.chain.position < 2 * FAKE_SEGMENT_BYTES)
        write_records(1);
    fake_log_trim(&node->log, FAKE_SEGMENT_BYTES);
    for (unsigned i = 0; i < 3; i++) {
        expect_error(reader, LEAT_ENONODE);
        assert_int_equal(leat_reader_offset(reader), 2);
    }
    commit_all();
    expect_error(reader, LEAT_ETRIMMED);
    assert_true(leat_reader_offset(reader) > 6);
    expect(reader, leat_reader_offset(reader), written);
    leat_reader_close(reader);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_NODE(test_rolled_back),
        WITH_NODE(test_rolled_back_and_overtaken),
        WITH_NODE(test_rolled_back_unseen),
        WITH_NODE(test_replaced_by_an_older_term),
        WITH_NODE(test_replaced_and_trimmed),
        WITH_NODE(test_nothing_was_cut),
        WITH_NODE(test_rolled_back_from_where_it_began),
        WITH_NODE(test_replaced_and_trimmed_past),
        WITH_NODE(test_untold_and_as_long),
        WITH_NODE(test_damage_after_a_rest),
        WITH_NODE(test_trimmed_by_an_install),
        WITH_JOINED(test_rolled_back),
        WITH_JOINED(test_rolled_back_and_overtaken),
        WITH_JOINED(test_rolled_back_unseen),
        WITH_JOINED(test_replaced_by_an_older_term),
        WITH_JOINED(test_replaced_and_trimmed),
        WITH_JOINED(test_nothing_was_cut),
        WITH_JOINED(test_rolled_back_from_where_it_began),
        WITH_JOINED(test_cut_within_a_frame),
        WITH_JOINED(test_goes_back_within_a_frame),
        WITH_JOINED(test_overtaken_within_a_frame),
        WITH_JOINED(test_untold_within_a_frame),
        WITH_JOINED(test_untold_and_as_long),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
