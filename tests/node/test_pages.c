/* SPDX-License-Identifier: Apache-2.0
 *
 * Huge pages under an arena's file. How many there are is the kernel's choice; what is said of them
 * must be what the kernel says, and the file the same either way.
 */
#include <sys/mman.h>
#include <sys/stat.h>

#include "../unit_test.h"
#include "base/system/pages.h"

#define FILE_BYTES (2 * LEAT_HUGE_PAGE_BYTES + 8192)

static void the_file_is_as_before(void **state)
{
    struct stat status;
    (void)state;
    int fd = memfd_create("pages", MFD_CLOEXEC);
    assert_int_equal(ftruncate(fd, FILE_BYTES), 0);
    size_t huge_bytes = leat_pages_make_huge(fd, FILE_BYTES);
    assert_int_equal(fstat(fd, &status), 0);
    assert_int_equal(status.st_size, FILE_BYTES);
    assert_true((size_t)status.st_blocks * 512 >= huge_bytes);
    uint8_t *map = mmap(leat_pages_hint(FILE_BYTES), FILE_BYTES, PROT_READ, MAP_SHARED, fd, 0);
    assert_int_equal((uintptr_t)map % LEAT_HUGE_PAGE_BYTES, 0);
    assert_true(map[0] == 0 && memcmp(map, map + 1, FILE_BYTES - 1) == 0);
    munmap(map, FILE_BYTES);
    close(fd);
}

static void what_cannot_be_huge_is_left(void **state)
{
    (void)state;
    assert_null(leat_pages_hint(LEAT_HUGE_PAGE_BYTES - 1));
    assert_null(leat_pages_hint(SIZE_MAX / 2));
    assert_int_equal(leat_pages_make_huge(-1, FILE_BYTES), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_file_is_as_before),
                                       cmocka_unit_test(what_cannot_be_huge_is_left)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
