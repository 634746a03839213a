/* SPDX-License-Identifier: Apache-2.0
 *
 * Deleted logs that somebody still maps: what they hold, for whom it counts, and when it goes.
 */
#include <fcntl.h>
#include <sys/mman.h>

#include "../unit_test.h"
#include "base/local/arena.h"
#include "held.h"

#define BYTES 16384u
#define USER  7u

static struct node_held held;
static uint64_t now_ns = 1;

/* A log's file that was kept, whose name is gone, as a reader maps it. */
static const struct leat_arena_header *map_of_a_deleted(uint32_t uid)
{
    char path[64];
    snprintf(path, sizeof(path), "/dev/shm/leat-held-%d", (int)getpid());
    int descriptor = open(path, O_RDWR | O_CREAT | O_EXCL, 0600);
    assert_true(descriptor >= 0);
    assert_int_equal(posix_fallocate(descriptor, 0, BYTES), 0);
    assert_int_equal(pwrite(descriptor, "x", 1, BYTES - 1), 1);
    int reader = open(path, O_RDONLY);
    const void *map = mmap(NULL, BYTES, PROT_READ, MAP_SHARED, reader, 0);
    assert_true(map != MAP_FAILED);
    close(reader);
    held_keep(&held, path, uid, now_ns);
    close(descriptor);
    assert_int_equal(unlink(path), 0);
    return map;
}

static void look(uint64_t later_ns)
{
    now_ns += later_ns;
    held_look(&held, now_ns);
}

static void forget(const struct leat_arena_header *map)
{
    munmap((void *)(uintptr_t)map, BYTES);
}

static void readers_have_a_while(void **state)
{
    (void)state;
    const struct leat_arena_header *map = map_of_a_deleted(USER);
    const uint8_t *last = (const uint8_t *)map + BYTES - 1;
    look(HELD_GRACE_NS / 2);
    assert_int_equal(held_bytes(&held, USER), BYTES);
    assert_int_equal(held_bytes(&held, USER + 1), 0);
    assert_int_equal(*last, 'x');
    look(HELD_GRACE_NS);
    assert_in_range(held_bytes(&held, USER), 1, LEAT_ARENA_HEADER_BYTES);
    assert_true(map->horizon.value == UINT64_MAX);
    assert_int_equal(*last, 0); /* which is a page again, and counts */
    assert_true(held_bytes(&held, USER) > LEAT_ARENA_HEADER_BYTES);
    forget(map);
    look(HELD_GRACE_NS);
    assert_int_equal(held.count, 0);
}

static void what_nobody_maps_is_forgotten(void **state)
{
    (void)state;
    const struct leat_arena_header *maps[3];
    for (unsigned i = 0; i < 3; i++)
        maps[i] = map_of_a_deleted(USER + i);
    forget(maps[1]);
    look(HELD_GRACE_NS / 2);
    assert_int_equal(held.count, 2);
    assert_int_equal(held_bytes(&held, USER), BYTES);
    assert_int_equal(held_bytes(&held, USER + 1), 0);
    assert_int_equal(held_bytes(&held, USER + 2), BYTES);
    forget(maps[0]);
    forget(maps[2]);
    look(HELD_GRACE_NS / 2);
    assert_int_equal(held.count, 0);
}

/* More than can be watched are emptied at once. */
static void there_is_a_most(void **state)
{
    (void)state;
    static const struct leat_arena_header *maps[LEAT_LOGS_FEW + 1];
    for (unsigned i = 0; i <= LEAT_LOGS_FEW; i++)
        maps[i] = map_of_a_deleted(USER);
    assert_int_equal(held.count, LEAT_LOGS_FEW);
    assert_int_equal(*((const uint8_t *)maps[LEAT_LOGS_FEW] + BYTES - 1), 0);
    for (unsigned i = 0; i <= LEAT_LOGS_FEW; i++)
        forget(maps[i]);
    look(HELD_GRACE_NS);
    assert_int_equal(held.count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(readers_have_a_while),
        cmocka_unit_test(what_nobody_maps_is_forgotten),
        cmocka_unit_test(there_is_a_most),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
