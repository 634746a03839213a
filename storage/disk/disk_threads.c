/* SPDX-License-Identifier: Apache-2.0
 *
 * The disk on a pool of threads that make blocking calls, for hosts without io_uring (ADR 0020).
 *
 * Requests and completions pass through two rings. Modulo 2^32:
 *
 *   reaped <= completed <= taken <= submitted <= queued <= reaped + LEAT_DISK_DEPTH
 *
 * Between open and close, the caller takes no lock and starts no thread. It posts a semaphore to
 * submit, and reads an eventfd to reap. The eventfd counts the completions that may be reaped.
 * The last idle thread starts another before it blocks, so no request waits for an earlier one.
 *
 * V3: a killed process keeps its descriptors until its last thread has returned from its write.
 * Tests: tests/storage/test_real.c, tests/storage/test_threads.c.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "backend.h"
#include "base/assert.h"
#include "leat/error.h"

#define POOL_STACK_BYTES (256u << 10) /* thread-local variables included */
#define POOL_SECOND_NS   1000000000u

_Static_assert((LEAT_DISK_DEPTH & (LEAT_DISK_DEPTH - 1)) == 0, "the counters wrap around");

struct pool_request {
    uint64_t tag, offset;
    struct iovec bytes;
    int fd;
    bool writes;
};

struct pool {
    struct leat_disk disk;
    sem_t doorbell;

    /* written by the caller */
    int files[SLOT_COUNT];
    unsigned file_count;
    uint32_t queued, reaped;
    _Atomic uint32_t submitted;
    struct pool_request requests[LEAT_DISK_DEPTH];

    /* written under `lock` */
    pthread_mutex_t lock;
    bool closing;
    unsigned thread_count;
    uint32_t taken;
    _Atomic uint32_t completed;
    struct leat_disk_done completions[LEAT_DISK_DEPTH];
    pthread_t threads[LEAT_DISK_DEPTH];
    cpu_set_t
        cores; /* of the thread that opened the pool; a worker that starts a thread is pinned */
};

static struct pool *pool_of(struct leat_disk *disk)
{
    return (struct pool *)disk;
}

/* ---- the pool's threads ---- */

static void *pool_run(void *context);

/* Starts a thread with all signals blocked. Returns 0 or an errno value. */
static int pool_grow(struct pool *pool)
{
    pthread_attr_t attributes;
    sigset_t all, before;
    LEAT_ASSERT(pool->thread_count < LEAT_DISK_DEPTH);
    sigfillset(&all);
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, POOL_STACK_BYTES);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int error = pthread_create(&pool->threads[pool->thread_count], &attributes, pool_run, pool);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    pool->thread_count += error == 0;
    return error;
}

/* Waits for a request. False: the pool closes, and no submitted request is left. */
static bool pool_take(struct pool *pool, struct pool_request *ret_request)
{
    for (;;) {
        (void)sem_wait(&pool->doorbell);
        pthread_mutex_lock(&pool->lock);
        bool closing = pool->closing;
        /* acquire: pairs with pool_submit() */
        uint32_t waiting =
            atomic_load_explicit(&pool->submitted, memory_order_acquire) - pool->taken;
        if (waiting > 0) {
            *ret_request = pool->requests[pool->taken++ % LEAT_DISK_DEPTH];
            uint32_t busy =
                pool->taken - atomic_load_explicit(&pool->completed, memory_order_relaxed);
            LEAT_ASSERT(busy <= pool->thread_count);
            if (busy == pool->thread_count && busy < LEAT_DISK_DEPTH && !closing)
                (void)pool_grow(pool); /* at the host's limit, requests wait for a thread */
        }
        pthread_mutex_unlock(&pool->lock);
        if (waiting > 1 || closing) /* the caller posts only once: wake the next thread */
            sem_post(&pool->doorbell);
        if (waiting > 0 || closing)
            return waiting > 0;
    }
}

static void pool_complete(struct pool *pool, struct leat_disk_done done)
{
    pthread_mutex_lock(&pool->lock);
    uint32_t completed = atomic_load_explicit(&pool->completed, memory_order_relaxed);
    pool->completions[completed % LEAT_DISK_DEPTH] = done;
    /* release: pairs with pool_reap() */
    atomic_store_explicit(&pool->completed, completed + 1, memory_order_release);
    pthread_mutex_unlock(&pool->lock);
    int rc = eventfd_write(pool->disk.wait_fd, 1);
    LEAT_ASSERT(rc == 0);
}

static void *pool_run(void *context)
{
    struct pool *pool = context;
    struct pool_request request;
    (void)pthread_setname_np(pthread_self(), "leat-disk");
    (void)sched_setaffinity(0, sizeof(pool->cores), &pool->cores);
    while (pool_take(pool, &request)) {
        ssize_t result =
            request.writes
                ? pwritev2(request.fd, &request.bytes, 1, (off_t)request.offset, RWF_DSYNC)
                : preadv(request.fd, &request.bytes, 1, (off_t)request.offset);
        pool_complete(pool, (struct leat_disk_done){request.tag, result < 0 ? -errno : result});
    }
    return NULL;
}

/* ---- the caller's thread ---- */

static void pool_queue(struct pool *pool, struct leat_disk_file file, struct pool_request request)
{
    LEAT_ASSERT(pool->queued - pool->reaped < LEAT_DISK_DEPTH);
    LEAT_ASSERT(file.slot == LEAT_DISK_NO_SLOT || (unsigned)file.slot < pool->file_count);
    request.fd = file.slot == LEAT_DISK_NO_SLOT ? file.fd : pool->files[file.slot];
    pool->requests[pool->queued++ % LEAT_DISK_DEPTH] = request;
}

static void pool_write(struct leat_disk *disk, uint64_t tag, struct leat_disk_file file,
                       const void *bytes, uint32_t length_bytes, uint64_t offset, int buffer)
{
    struct iovec from = {(void *)(uintptr_t)bytes, length_bytes};
    (void)buffer;
    pool_queue(pool_of(disk), file,
               (struct pool_request){.tag = tag, .offset = offset, .bytes = from, .writes = true});
}

static void pool_read(struct leat_disk *disk, uint64_t tag, struct leat_disk_file file, void *bytes,
                      uint32_t length_bytes, uint64_t offset)
{
    pool_queue(pool_of(disk), file,
               (struct pool_request){.tag = tag, .offset = offset, .bytes = {bytes, length_bytes}});
}

static int pool_submit(struct leat_disk *disk)
{
    struct pool *pool = pool_of(disk);
    if (atomic_load_explicit(&pool->submitted, memory_order_relaxed) == pool->queued)
        return LEAT_OK;
    /* release: pairs with pool_take() */
    atomic_store_explicit(&pool->submitted, pool->queued, memory_order_release);
    return sem_post(&pool->doorbell) == 0 ? LEAT_OK : -errno;
}

static unsigned pool_reap(struct leat_disk *disk, struct leat_disk_done *done, unsigned max)
{
    struct pool *pool = pool_of(disk);
    eventfd_t ready;
    if (atomic_load_explicit(&pool->completed, memory_order_relaxed) == pool->reaped ||
        eventfd_read(disk->wait_fd, &ready) != 0)
        return 0;
    /* acquire: pairs with pool_complete() */
    uint32_t completed = atomic_load_explicit(&pool->completed, memory_order_acquire);
    LEAT_ASSERT(ready <= completed - pool->reaped);
    unsigned count = ready < max ? (unsigned)ready : max;
    for (unsigned i = 0; i < count; i++)
        done[i] = pool->completions[pool->reaped++ % LEAT_DISK_DEPTH];
    int rc = ready > count ? eventfd_write(disk->wait_fd, ready - count) : 0;
    LEAT_ASSERT(rc == 0);
    return count;
}

static int pool_wait(struct leat_disk *disk, uint64_t longest_ns)
{
    struct pollfd ready = {.fd = disk->wait_fd, .events = POLLIN};
    struct timespec longest = {.tv_sec = (time_t)(longest_ns / POOL_SECOND_NS),
                               .tv_nsec = (long)(longest_ns % POOL_SECOND_NS)};
    int rc = ppoll(&ready, 1, longest_ns == LEAT_DISK_FOREVER ? NULL : &longest, NULL);
    return rc >= 0 || errno == EINTR ? 0 : -errno;
}

static int pool_register_files(struct leat_disk *disk, const int *fds, unsigned count)
{
    struct pool *pool = pool_of(disk);
    LEAT_ASSERT(pool->file_count == 0 && count <= SLOT_COUNT);
    for (unsigned i = 0; i < count; i++) {
        int fd = fcntl(fds[i], F_DUPFD_CLOEXEC, 0);
        if (fd < 0)
            return LEAT_ESYSTEM;
        pool->files[pool->file_count++] = fd;
    }
    return LEAT_OK;
}

/* The registered files, and so the directory's lock, are closed after the last write (V3). */
static void pool_close(struct leat_disk *disk)
{
    struct pool *pool = pool_of(disk);
    pthread_mutex_lock(&pool->lock);
    pool->closing = true; /* thread_count is now final */
    pthread_mutex_unlock(&pool->lock);
    sem_post(&pool->doorbell);
    for (unsigned i = 0; i < pool->thread_count; i++)
        pthread_join(pool->threads[i], NULL);
    LEAT_ASSERT(pool->completed == pool->submitted);
    for (unsigned i = 0; i < pool->file_count; i++)
        close(pool->files[i]);
    if (disk->wait_fd >= 0)
        close(disk->wait_fd);
    sem_destroy(&pool->doorbell);
    pthread_mutex_destroy(&pool->lock);
    free(pool);
}

int disk_threads_open(struct leat_disk **ret_disk)
{
    static const struct disk_backend backend = {
        .close = pool_close,
        .register_files = pool_register_files,
        .write = pool_write,
        .read = pool_read,
        .submit = pool_submit,
        .reap = pool_reap,
        .wait = pool_wait,
    };
    struct pool *pool = calloc(1, sizeof(*pool));
    if (!pool)
        return LEAT_ENOMEM;
    (void)sched_getaffinity(0, sizeof(pool->cores), &pool->cores);
    pthread_mutex_init(&pool->lock, NULL);
    sem_init(&pool->doorbell, 0, 0);
    pool->disk = (struct leat_disk){&backend, eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    int error = pool->disk.wait_fd < 0 ? errno : pool_grow(pool);
    if (error != 0) {
        pool_close(&pool->disk);
        errno = error;
        return LEAT_ESYSTEM;
    }
    *ret_disk = &pool->disk;
    return LEAT_OK;
}
