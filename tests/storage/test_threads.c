/* SPDX-License-Identifier: Apache-2.0
 *
 * disk_threads.c alone. The linker wraps its calls, so that a write can hang and a thread can fail
 * to start. Every write of every test must ask for data-sync.
 */
#include "support.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/file.h>
#include <sys/mman.h>

#include "base/assert.h"

static const char hangs = 'h', passes = 'p'; /* what is written */
static sem_t hanging, released;
static cpu_set_t all_cores;
static atomic_bool has_no_threads;
static void (*before_join)(void);
static struct leat_disk *disk;
static struct leat_disk_file file;

__typeof__(pwritev2) __real_pwritev64v2, __wrap_pwritev64v2;
__typeof__(pthread_create) __real_pthread_create, __wrap_pthread_create;
__typeof__(pthread_join) __real_pthread_join, __wrap_pthread_join;

ssize_t __wrap_pwritev64v2(int fd, const struct iovec *bytes, int count, off_t offset, int flags)
{
    cpu_set_t cores;
    sigset_t blocked;
    sched_getaffinity(0, sizeof(cores), &cores);
    pthread_sigmask(SIG_BLOCK, NULL, &blocked);
    LEAT_ASSERT(flags == RWF_DSYNC);
    LEAT_ASSERT(CPU_EQUAL(&cores, &all_cores)); /* set_up() has pinned the caller */
    LEAT_ASSERT(sigismember(&blocked, SIGTERM) && sigismember(&blocked, SIGXFSZ));
    if (bytes->iov_base == &hangs) {
        sem_post(&hanging);
        sem_wait(&released);
    }
    return __real_pwritev64v2(fd, bytes, count, offset, flags);
}

int __wrap_pthread_create(pthread_t *ret_thread, const pthread_attr_t *attributes,
                          void *(*run)(void *), void *context)
{
    return has_no_threads ? EAGAIN : __real_pthread_create(ret_thread, attributes, run, context);
}

int __wrap_pthread_join(pthread_t thread, void **ret_result)
{
    if (before_join)
        before_join();
    before_join = NULL;
    return __real_pthread_join(thread, ret_result);
}

static int set_up(void **state)
{
    (void)state;
    has_no_threads = false;
    file = (struct leat_disk_file){memfd_create("disk", 0), LEAT_DISK_NO_SLOT};
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET((unsigned)sched_getcpu(), &one);
    sched_setaffinity(0, sizeof(all_cores), &all_cores);
    int rc = leat_disk_open_threads(&disk);
    sched_setaffinity(0, sizeof(one), &one); /* as a worker is pinned after its start */
    return rc;
}

static int tear_down(void **state)
{
    (void)state;
    leat_disk_close(disk);
    return close(file.fd);
}

static void write_byte(const char *byte, uint64_t offset)
{
    leat_disk_write(disk, offset, file, byte, 1, offset, LEAT_DISK_NO_BUFFER);
}

static struct leat_disk_done next_done(void)
{
    struct leat_disk_done done;
    assert_int_equal(leat_disk_wait(disk, LEAT_DISK_FOREVER), 0);
    assert_int_equal(leat_disk_reap(disk, &done, 1), 1);
    return done;
}

static void assert_nothing_is_done(void)
{
    struct leat_disk_done done;
    assert_int_equal(leat_disk_wait(disk, 1), 0);
    assert_int_equal(poll(&(struct pollfd){.fd = leat_disk_wait_fd(disk), .events = POLLIN}, 1, 0),
                     0);
    assert_int_equal(leat_disk_reap(disk, &done, 1), 0);
}

static void each_request_completes_once(void **state)
{
    (void)state;
    for (unsigned count = 1; count <= LEAT_DISK_DEPTH; count += 5) {
        bool seen[LEAT_DISK_DEPTH] = {false};
        for (unsigned i = 0; i < count; i++) {
            write_byte(&passes, i);
            if (i % 7 == 0)
                assert_int_equal(leat_disk_submit(disk), 0);
        }
        for (unsigned i = 0; i < count; i++) {
            struct leat_disk_done done = next_done();
            assert_true(done.result == 1 && done.tag < count && !seen[done.tag]);
            seen[done.tag] = true;
        }
        assert_nothing_is_done();
    }
}

static void hung_writes_delay_no_other_request(void **state)
{
    char bytes[2] = {0};
    (void)state;
    for (unsigned i = 1; i < LEAT_DISK_DEPTH; i++)
        write_byte(&hangs, i);
    write_byte(&passes, 0);
    assert_int_equal(next_done().tag, 0);
    leat_disk_read(disk, 0, file, bytes, sizeof(bytes), 0);
    assert_int_equal(next_done().result, 1);
    assert_int_equal(bytes[0], passes);
    leat_disk_read(disk, 0, (struct leat_disk_file){-1, LEAT_DISK_NO_SLOT}, bytes, 1, 0);
    assert_int_equal(next_done().result, -EBADF);
    assert_nothing_is_done();
    for (unsigned i = 1; i < LEAT_DISK_DEPTH; i++) {
        sem_wait(&hanging);
        sem_post(&released);
        assert_int_equal(next_done().result, 1);
    }
}

static void one_thread_is_enough(void **state)
{
    struct leat_disk *other;
    has_no_threads = true;
    each_request_completes_once(state);
    assert_int_equal(leat_disk_open_threads(&other), LEAT_ESYSTEM);
    assert_int_equal(errno, EAGAIN);
}

static void release_if_locked(void)
{
    assert_int_equal(flock(file.fd, LOCK_EX | LOCK_NB), -1);
    sem_post(&released);
}

/* V3. The second write is still queued when the registered descriptor is closed. */
static void close_holds_the_lock_until_the_last_write(void **state)
{
    char path[64], bytes[3] = {0};
    (void)state;
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", file.fd);
    struct leat_disk_file locked = {open(path, O_RDWR), 0};
    assert_int_equal(flock(locked.fd, LOCK_EX), 0);
    assert_int_equal(leat_disk_register_files(disk, &locked.fd, 1), LEAT_OK);
    has_no_threads = true;
    leat_disk_write(disk, 0, locked, &hangs, 1, 0, LEAT_DISK_NO_BUFFER);
    leat_disk_write(disk, 1, locked, &passes, 1, 1, LEAT_DISK_NO_BUFFER);
    assert_int_equal(leat_disk_submit(disk), 0);
    sem_wait(&hanging);
    close(locked.fd);
    before_join = release_if_locked;
    leat_disk_close(disk);
    disk = NULL;
    assert_int_equal(pread(file.fd, bytes, 2, 0), 2);
    assert_string_equal(bytes, "hp");
    assert_int_equal(flock(file.fd, LOCK_EX | LOCK_NB), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_request_completes_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(hung_writes_delay_no_other_request, set_up, tear_down),
        cmocka_unit_test_setup_teardown(one_thread_is_enough, set_up, tear_down),
        cmocka_unit_test_setup_teardown(close_holds_the_lock_until_the_last_write, set_up,
                                        tear_down)};
    sched_getaffinity(0, sizeof(all_cores), &all_cores);
    sem_init(&hanging, 0, 0);
    sem_init(&released, 0, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
