/* SPDX-License-Identifier: Apache-2.0
 *
 * What reading from segment files costs: bytes for a seek, system calls for a scan, and memory
 * afterwards.
 */
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "read/reader_private.h"
#include "records.h"

#define RECORDS           4000u /* ten segments, of which the arena holds two */
#define SEEK_BYTES_MAX    (384u << 10)
#define SEGMENT_READS_MAX 8u

static _Thread_local uint64_t reads, read_bytes; /* without the fake node's */

/* NOLINTBEGIN: the names are the linker's */
ssize_t __real_pread64(int file, void *to, size_t bytes, off_t offset);
ssize_t __wrap_pread64(int file, void *to, size_t bytes, off_t offset);
ssize_t __wrap_pread64(int file, void *to, size_t bytes, off_t offset)
{
    reads++;
    read_bytes += bytes;
    return __real_pread64(file, to, bytes, offset);
}
/* NOLINTEND */

static bool is_mapped(void *page)
{
    return msync(page, 1, MS_ASYNC) == 0;
}

static void test_a_seek_reads_little(void **state)
{
    (void)state;
    write_committed(RECORDS);
    for (uint64_t offset = 0; offset < RECORDS / 2; offset += 37) {
        read_bytes = 0;
        struct leat_reader *reader = open_reader(LEAT_FROM_OFFSET, offset, LEAT_ACK_DURABLE);
        expect(reader, offset, offset + 1);
        assert_in_range(read_bytes, 1, SEEK_BYTES_MAX);
        void *piece = reader->piece;
        assert_true(is_mapped(piece));
        leat_reader_close(reader);
        assert_false(is_mapped(piece));
    }
}

static void test_a_scan_reads_large_pieces(void **state)
{
    (void)state;
    write_committed(RECORDS);
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    reads = read_bytes = 0;
    expect(reader, 0, RECORDS);
    assert_in_range(read_bytes, FAKE_SEGMENT_BYTES, node->log.chain.position);
    assert_in_range(reads, 1, read_bytes / FAKE_SEGMENT_BYTES * SEGMENT_READS_MAX);
    leat_reader_close(reader);
}

static void test_a_reader_that_caught_up_holds_no_file(void **state)
{
    (void)state;
    struct leat_reader *reader = open_reader(LEAT_FROM_START, 0, LEAT_ACK_DURABLE);
    for (uint64_t first = 0; first <= RECORDS; first += RECORDS) {
        write_committed(RECORDS);
        expect(reader, first, first + 1);
        void *piece = reader->piece;
        assert_true(is_mapped(piece) && reader->segment >= 0);
        expect(reader, first + 1, written);
        expect_error(reader, LEAT_EAGAIN);
        assert_false(is_mapped(piece) || reader->segment >= 0);
    }
    leat_reader_close(reader);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_NODE(test_a_seek_reads_little),
        WITH_NODE(test_a_scan_reads_large_pieces),
        WITH_NODE(test_a_reader_that_caught_up_holds_no_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
