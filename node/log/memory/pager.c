/* SPDX-License-Identifier: Apache-2.0
 *
 * See pager.h. Tests: tests/system/clients/test_sparse.py, tests/sim/.
 */
#include "pager.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/system/pages.h"

#define PAGER_SLEEP_S 60

/* The part of a range that lies before the ring's end, as a range of the file. */
struct extent {
    size_t offset, bytes;
};

static struct extent extent_of(const struct node_arena *arena, uint64_t begin_pos, uint64_t end_pos)
{
    uint64_t at = begin_pos % arena->arena_bytes, room = arena->arena_bytes - at;
    return (struct extent){LEAT_ARENA_HEADER_BYTES + at,
                           end_pos - begin_pos < room ? end_pos - begin_pos : room};
}

bool pager_reserve(const struct node_arena *arena, uint64_t begin_pos, uint64_t end_pos)
{
    if (end_pos > begin_pos + arena->arena_bytes)
        end_pos = begin_pos + arena->arena_bytes;
    while (begin_pos < end_pos) {
        const struct extent part = extent_of(arena, begin_pos, end_pos);
        leat_pages_make_range_huge(arena->descriptor, arena->header, part.offset, part.bytes);
        if (posix_fallocate(arena->descriptor, (off_t)part.offset, (off_t)part.bytes) != 0)
            return false;
        /* It spares the worker the page faults. Kernels before 5.14 refuse. */
        (void)madvise((uint8_t *)arena->header + part.offset, part.bytes, MADV_POPULATE_WRITE);
        begin_pos += part.bytes;
    }
    return true;
}

void pager_free_outside(const struct node_arena *arena, uint64_t begin_pos, uint64_t end_pos)
{
    while (end_pos < begin_pos + arena->arena_bytes) {
        const struct extent part = extent_of(arena, end_pos, begin_pos + arena->arena_bytes);
        (void)fallocate(arena->descriptor, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                        (off_t)part.offset, (off_t)part.bytes);
        end_pos += part.bytes;
    }
}

static bool pager_step_pool(struct pager_queue *queue)
{
    if (!atomic_load(&queue->busy_pool))
        return false;
    struct log_pool *pool = atomic_exchange(&queue->busy_pool, NULL);
    if (pool_make_huge(pool))
        atomic_store(&queue->busy_pool, pool);
    return true;
}

static bool pager_step(struct pager_queue *queue)
{
    uint32_t done = atomic_load_explicit(&queue->done, memory_order_relaxed);
    /* acquire: pairs with pages_ask() */
    if (done == atomic_load_explicit(&queue->asked, memory_order_acquire))
        return pager_step_pool(queue);
    LEAT_ASSERT(atomic_load(&queue->asked) - done <= PAGER_JOBS);
    struct pager_job *job = &queue->jobs[done % PAGER_JOBS];
    if (job->frees)
        pager_free_outside(&job->log->arena, job->begin_pos, job->end_pos);
    if (job->reserves)
        job->failed = !pager_reserve(&job->log->arena, job->begin_pos, job->end_pos);
    /* release: pairs with pages_take_done() */
    atomic_store_explicit(&queue->done, done + 1, memory_order_release);
    leat_doorbell_ring(queue->bell);
    return true;
}

static void pager_sleep(const struct leat_doorbell *bell)
{
    struct pollfd wanted = {.fd = bell->fd, .events = POLLIN};
    uint64_t count;
    if (!leat_doorbell_sleep_begin(bell))
        return;
    if (ppoll(&wanted, 1, &(struct timespec){.tv_sec = PAGER_SLEEP_S}, NULL) > 0) {
        ssize_t got = read(bell->fd, &count, sizeof(count));
        (void)got;
    }
    (void)leat_doorbell_sleep_end(bell);
}

static void *pager_run(void *context)
{
    struct node_pager *pager = context;
    while (!atomic_load(&pager->stop)) {
        bool worked = false;
        for (unsigned i = 0; i < LEAT_WORKERS_MAX; i++)
            worked |= pager_step(&pager->queues[i]);
        if (!worked)
            pager_sleep(&pager->pause.bell);
    }
    return NULL;
}

int pager_start(struct node_pager *pager)
{
    if (!node_pause_open_doorbell(&pager->pause))
        return LEAT_ESYSTEM;
    if (pthread_create(&pager->thread, NULL, pager_run, pager) == 0)
        return LEAT_OK;
    node_pause_close(&pager->pause);
    pager->pause.bell.state = NULL;
    return LEAT_ENOMEM;
}

void pager_stop(struct node_pager *pager)
{
    if (!pager->pause.bell.state)
        return;
    atomic_store(&pager->stop, true);
    leat_doorbell_ring(&pager->pause.bell);
    pthread_join(pager->thread, NULL);
    node_pause_close(&pager->pause);
}
