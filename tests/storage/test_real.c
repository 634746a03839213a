/* SPDX-License-Identifier: Apache-2.0
 *
 * The real disk: the same life of a node as over the fake. It runs on io_uring, or on threads with
 * the argument "threads".
 */
#include "support.h"

#include <errno.h>
#include <signal.h>
#include <sys/timerfd.h>
#include <sys/wait.h>

#include "storage/disk.h"

#define LONGER_THAN_THE_TEST_NS 3600000000000ull

static enum leat_disk_io io = LEAT_DISK_URING;

static void appended_bytes_are_there_after_a_crash(void **state)
{
    struct rig rig;
    (void)state;
    rig_format(&rig);
    rig.config.io = io;
    rig_start(&rig);
    assert_int_equal(leat_storage_disk_choice(rig.storage).io, io);
    assert_int_equal(rig.incarnation >> LEAT_INCARNATION_RANDOM_BITS, 1);
    rig_append_term(&rig, 1, 1);
    for (int i = 0; i < 200; i++)
        rig_append_durably(&rig, 1, 64);
    for (int i = 0; i < 40; i++)
        rig_append_durably(&rig, 0, 64 << 10);
    uint64_t ends[2] = {rig.logs[0].reported_end, rig.logs[1].reported_end};
    rig_crash(&rig);
    rig_start(&rig);
    assert_int_equal(rig.incarnation >> LEAT_INCARNATION_RANDOM_BITS, 2);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(rig.logs[i].recovered.kind, LEAT_RECOVERED_DISK);
        assert_int_equal(rig.logs[i].recovered.durable_pos, ends[i]);
        assert_false(rig.logs[i].recovered.damaged);
        assert_false(rig.logs[i].recovered.torn);
    }
    leat_storage_vote(rig.storage, 1, 5, 2, 9);
    while (rig.logs[1].voted_seq < 9)
        assert_true(rig_turn(&rig) >= 0);
    rig_crash(&rig);
    rig_start(&rig);
    struct leat_storage_log_info info;
    leat_storage_log_info(rig.storage, 1, &info);
    assert_int_equal(info.vote_term, 5);
    assert_int_equal(info.voted_for, 2);
    rig_remove(&rig);
}

/* V3: the killed owner's last writes are waited for, and what it reported is there. */
static void a_killed_node_loses_nothing_that_it_reported(void **state)
{
    struct rig rig;
    int ends[2];
    uint64_t reported = 0, end;
    (void)state;
    rig_format(&rig);
    rig.config.io = io;
    assert_int_equal(pipe(ends), 0);
    pid_t child = fork();
    if (child == 0) {
        rig.config.writes_in_flight_max = 4;
        rig_start(&rig);
        for (;;) {
            rig_append_durably(&rig, 1, 20000);
            if (write(ends[1], &rig.logs[1].reported_end, sizeof(end)) != sizeof(end))
                _exit(1);
        }
    }
    close(ends[1]);
    for (int i = 0; i < 100; i++)
        assert_int_equal(read(ends[0], &reported, sizeof(reported)), sizeof(reported));
    assert_int_equal(rig_open(&rig), LEAT_EINUSE);
    kill(child, SIGKILL);
    siginfo_t info;
    assert_int_equal(waitid(P_PID, (id_t)child, &info, WEXITED | WNOWAIT), 0);
    rig.config.lock_wait_ms = 30000;
    rig_start(&rig); /* the child is not even collected yet */
    while (read(ends[0], &end, sizeof(end)) == sizeof(end))
        reported = end;
    assert_true(rig.logs[1].recovered.durable_pos >= reported);
    assert_false(rig.logs[1].recovered.damaged);
    waitpid(child, NULL, 0);
    close(ends[0]);
    rig_remove(&rig);
}

/* Who waits sleeps until one is done; who has nothing in flight is told so at once. A request is in
 * flight until it is reaped, so nothing is reaped before the wait: the disk may be ever so fast. */
static void waiting_ends_with_a_request(void **state)
{
    struct rig rig;
    (void)state;
    rig_format(&rig);
    rig.config.io = io;
    rig_start(&rig);
    rig_append_term(&rig, 1, 1);
    rig_settle(&rig);
    for (int i = 0; i < 50; i++) {
        rig_append(&rig, 1, 64);
        rig_write(&rig, 1);
        leat_storage_hurry(rig.storage);
        leat_storage_submit(rig.storage, rig.now_ns);
        assert_true(leat_storage_wait(rig.storage, LONGER_THAN_THE_TEST_NS));
        do
            assert_true(rig_turn(&rig) >= 0);
        while (leat_storage_wait(rig.storage, LONGER_THAN_THE_TEST_NS));
        assert_int_equal(rig.logs[1].reported_end, rig.logs[1].chain.position);
    }
    rig_remove(&rig);
}

/* A timer is a disk that answers never, and once it is set, later: who did not block has nothing.
 */
static void waiting_blocks_until_its_time_or_an_answer(void **state)
{
    const struct itimerspec later = {.it_value.tv_nsec = 20000000};
    struct leat_disk_file timer = {timerfd_create(CLOCK_MONOTONIC, 0), LEAT_DISK_NO_SLOT};
    struct leat_disk *disk;
    struct leat_disk_done done;
    uint64_t expirations = 0;
    (void)state;
    assert_true(timer.fd >= 0);
    assert_int_equal(leat_disk_open(&disk), LEAT_OK);
    leat_disk_read(disk, 7, timer, &expirations, sizeof(expirations), 0);
    assert_int_equal(leat_disk_wait(disk, 1), 0);
    assert_int_equal(leat_disk_reap(disk, &done, 1), 0);
    assert_int_equal(timerfd_settime(timer.fd, 0, &later, NULL), 0);
    assert_int_equal(leat_disk_wait(disk, LONGER_THAN_THE_TEST_NS), 0);
    assert_int_equal(leat_disk_reap(disk, &done, 1), 1);
    assert_int_equal(done.tag, 7);
    assert_int_equal(expirations, 1);
    leat_disk_close(disk);
    close(timer.fd);
}

int main(int count, char **arguments)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(appended_bytes_are_there_after_a_crash),
        cmocka_unit_test(waiting_ends_with_a_request),
        cmocka_unit_test(a_killed_node_loses_nothing_that_it_reported),
        cmocka_unit_test(waiting_blocks_until_its_time_or_an_answer)};
    /* A timer refuses pread. test_threads.c checks waiting with a write that hangs. */
    const struct CMUnitTest on_threads[] = {tests[0], tests[1], tests[2]};
    struct leat_disk *disk = NULL;
    if (count > 1 && strcmp(arguments[1], "threads") == 0) {
        io = LEAT_DISK_THREADS;
        return cmocka_run_group_tests(on_threads, NULL, NULL);
    }
    if (leat_disk_open(&disk) != LEAT_OK && errno != EINVAL) {
        printf("1..1\nok 1 - the disk on io_uring # SKIP needs io_uring: %s\n", strerror(errno));
        return 0;
    }
    leat_disk_close(disk);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
