/* SPDX-License-Identifier: Apache-2.0
 *
 * A fake node with a log of records that say which they are, and readers of it: each test's file
 * has its own.
 */
#ifndef LEAT_TESTS_RECORDS_H
#define LEAT_TESTS_RECORDS_H

#include "attached.h"
#include "leat/owner.h"

#define WITH_NODE(name) cmocka_unit_test_setup_teardown(name, start, stop)
/* The same where records that are written together share frames. */
#define WITH_JOINED(name)                                                                          \
    {                                                                                              \
#name "_joined", name, start_joined, stop, NULL                                            \
    }
#define JOINED_MOST 5u

static uint64_t written; /* records: the payload begins with its offset */
static uint32_t joined;  /* that share a frame, at most */

static inline int start(void **state)
{
    (void)state;
    node = fake_node_start(true);
    written = 0;
    joined = 1;
    fake_log_term(&node->log, 1);
    client = fake_attach(node, 0, 0);
    return client ? 0 : -1;
}

static inline int start_joined(void **state)
{
    int rc = start(state);
    joined = JOINED_MOST;
    return rc;
}

static inline uint32_t length_of(uint64_t offset)
{
    return 8 + (uint32_t)(offset * 2654435761u % 5000u);
}

static inline void write_records(uint64_t count)
{
    static char data[JOINED_MOST][8 + 5000];
    while (count > 0) {
        struct leat_part parts[JOINED_MOST];
        uint32_t together = count < joined ? (uint32_t)count : joined;
        for (uint32_t i = 0; i < together; i++, written++) {
            memset(data[i], (int)(written & 0xff), sizeof(data[i]));
            memcpy(data[i], &written, sizeof(written));
            parts[i] = (struct leat_part){data[i], length_of(written)};
        }
        fake_log_records(&node->log, parts, together);
        count -= together;
    }
}

static inline void commit_all(void)
{
    fake_log_commit(&node->log, node->log.chain.position, node->log.chain.position);
}

static inline void assert_record(const struct leat_record *record, uint64_t offset)
{
    uint64_t first;
    assert_int_equal(record->offset, offset);
    assert_int_equal(record->length, length_of(offset));
    memcpy(&first, record->data, sizeof(first));
    assert_int_equal(first, offset);
    if (record->length > 8)
        assert_int_equal(((const uint8_t *)record->data)[record->length - 1], offset & 0xff);
}

static inline struct leat_reader *open_reader(enum leat_from from, uint64_t value,
                                              enum leat_ack level)
{
    struct leat_reader *reader;
    int rc = leat_reader_open(client, 1, from, value, level, &reader);
    if (rc != LEAT_OK)
        fail_msg("open: %s", leat_error_name(rc));
    return reader;
}

static inline void expect(struct leat_reader *reader, uint64_t first, uint64_t end)
{
    struct leat_record record;
    for (uint64_t offset = first; offset < end; offset++) {
        assert_int_equal(leat_reader_offset(reader), offset);
        int rc = leat_reader_wait(reader, 10 * SECOND, &record);
        if (rc != LEAT_OK)
            fail_msg("record %lu: %s", (unsigned long)offset, leat_error_name(rc));
        assert_record(&record, offset);
    }
}

static inline void expect_error(struct leat_reader *reader, int error)
{
    struct leat_record record;
    int rc = leat_reader_next(reader, &record);
    if (rc != error)
        fail_msg("%s, expected %s", leat_error_name(rc), leat_error_name(error));
}

static inline void write_committed(uint64_t count)
{
    write_records(count);
    commit_all();
}

#endif
