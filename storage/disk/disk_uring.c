/* SPDX-License-Identifier: Apache-2.0
 *
 * The disk over io_uring; the only file that knows liburing. COOP_TASKRUN with TASKRUN_FLAG:
 * the kernel does not interrupt the worker to post a completion but raises a flag in shared
 * memory, so that reaping is two memory reads until there is something to reap (CM13).
 */
#include <errno.h>
#include <liburing.h>
#include <pthread.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>

#include "backend.h"
#include "base/assert.h"
#include "leat/error.h"

#define POLL_IDLE_MS 86400000u /* then the submission thread sleeps, and needs a system call */

struct uring {
    struct leat_disk disk;
    struct io_uring ring;
    unsigned queued; /* not handed over yet */
    bool buffers_registered;
    bool has_submitter;
    pthread_t submitter;
    cpu_set_t cores; /* of the thread that opened the ring */
};

/* Later rings share this one's submission thread. Rings are opened and closed by one thread. */
static int polled_ring_fd = -1;

static void uring_close(struct leat_disk *disk)
{
    struct uring *uring = (struct uring *)disk;
    if (uring->ring.ring_fd == polled_ring_fd)
        polled_ring_fd = -1;
    io_uring_queue_exit(&uring->ring);
    free(uring);
}

static int uring_register_files(struct leat_disk *disk, const int *fds, unsigned count)
{
    struct uring *uring = (struct uring *)disk;
    int rc = io_uring_register_files(&uring->ring, fds, count);
    errno = rc < 0 ? -rc : 0;
    return rc < 0 ? LEAT_ESYSTEM : LEAT_OK;
}

static int uring_register_buffers(struct leat_disk *disk, const struct iovec *buffers,
                                  unsigned count)
{
    struct uring *uring = (struct uring *)disk;
    LEAT_ASSERT(!uring->buffers_registered);
    int rc = io_uring_register_buffers(&uring->ring, buffers, count);
    uring->buffers_registered = rc == 0;
    errno = rc < 0 ? -rc : 0;
    return rc < 0 ? LEAT_ESYSTEM : LEAT_OK;
}

static void uring_release_buffer(struct leat_disk *disk, int buffer)
{
    struct uring *uring = (struct uring *)disk;
    static const struct iovec nothing;
    static const __u64 tag;
    /* a kernel that refuses keeps the pages until the ring is closed: no harm but their memory */
    if (uring->buffers_registered)
        io_uring_register_buffers_update_tag(&uring->ring, (unsigned)buffer, &nothing, &tag, 1);
}

static struct io_uring_sqe *disk_take(struct uring *uring)
{
    struct io_uring_sqe *sqe = io_uring_get_sqe(&uring->ring);
    LEAT_ASSERT(sqe); /* the callers have at most LEAT_DISK_DEPTH requests */
    uring->queued++;
    return sqe;
}

static void disk_aim(struct io_uring_sqe *sqe, uint64_t tag, struct leat_disk_file file)
{
    io_uring_sqe_set_data64(sqe, tag);
    if (file.slot != LEAT_DISK_NO_SLOT)
        sqe->flags |= IOSQE_FIXED_FILE;
}

static int disk_target(struct leat_disk_file file)
{
    return file.slot != LEAT_DISK_NO_SLOT ? file.slot : file.fd;
}

static void uring_write(struct leat_disk *disk, uint64_t tag, struct leat_disk_file file,
                        const void *bytes, uint32_t length_bytes, uint64_t offset, int buffer)
{
    struct uring *uring = (struct uring *)disk;
    struct io_uring_sqe *sqe = disk_take(uring);
    if (buffer != LEAT_DISK_NO_BUFFER && uring->buffers_registered)
        io_uring_prep_write_fixed(sqe, disk_target(file), bytes, length_bytes, offset, buffer);
    else
        io_uring_prep_write(sqe, disk_target(file), bytes, length_bytes, offset);
    sqe->rw_flags = RWF_DSYNC;
    disk_aim(sqe, tag, file);
}

static void uring_read(struct leat_disk *disk, uint64_t tag, struct leat_disk_file file,
                       void *bytes, uint32_t length_bytes, uint64_t offset)
{
    struct uring *uring = (struct uring *)disk;
    struct io_uring_sqe *sqe = disk_take(uring);
    io_uring_prep_read(sqe, disk_target(file), bytes, length_bytes, offset);
    disk_aim(sqe, tag, file);
}

/* io_uring passes a write that may block to a thread of its own, as XFS makes it do whenever the
 * file's time is due. That thread would start on the submitter's core, behind a worker that spins.
 * The affinity belongs to the submitting thread, and registering the ring's descriptor makes the
 * kernel set up that thread's state. A kernel before 5.18 may refuse. */
__attribute__((noinline)) static void uring_place_threads(struct uring *uring)
{
    uring->has_submitter = true;
    uring->submitter = pthread_self();
    if (io_uring_register_ring_fd(&uring->ring) == 1)
        (void)io_uring_unregister_ring_fd(&uring->ring);
    if (CPU_COUNT(&uring->cores) > 0)
        (void)io_uring_register_iowq_aff(&uring->ring, sizeof(uring->cores), &uring->cores);
}

static int uring_submit(struct leat_disk *disk)
{
    struct uring *uring = (struct uring *)disk;
    if (uring->queued > 0 &&
        !(uring->has_submitter && pthread_equal(uring->submitter, pthread_self())))
        uring_place_threads(uring);
    while (uring->queued > 0) {
        int rc = io_uring_submit(&uring->ring);
        if (rc == -EINTR || rc == -EAGAIN || rc == -EBUSY)
            return LEAT_OK; /* stays queued; the next call tries again */
        if (rc < 0)
            return rc;
        if (uring->ring.flags & IORING_SETUP_SQPOLL) /* it counts what that thread has not taken */
            rc = (int)uring->queued;
        LEAT_ASSERT((unsigned)rc <= uring->queued);
        uring->queued -= (unsigned)rc;
    }
    return LEAT_OK;
}

/* Pairs with the kernel's store of the flag: relaxed is enough, the ring's enter orders. */
static bool disk_kernel_has_work(const struct uring *uring)
{
    return __atomic_load_n(uring->ring.sq.kflags, __ATOMIC_RELAXED) &
           (IORING_SQ_TASKRUN | IORING_SQ_CQ_OVERFLOW);
}

static unsigned uring_reap(struct leat_disk *disk, struct leat_disk_done *done, unsigned max)
{
    struct uring *uring = (struct uring *)disk;
    unsigned count = 0, head;
    struct io_uring_cqe *cqe;
    if (io_uring_cq_ready(&uring->ring) == 0) {
        if (!disk_kernel_has_work(uring))
            return 0;
        io_uring_get_events(&uring->ring);
    }
    io_uring_for_each_cqe(&uring->ring, head, cqe)
    {
        if (count == max)
            break;
        done[count++] = (struct leat_disk_done){cqe->user_data, cqe->res};
    }
    io_uring_cq_advance(&uring->ring, count);
    return count;
}

static int uring_wait(struct leat_disk *disk, uint64_t longest_ns)
{
    struct uring *uring = (struct uring *)disk;
    struct io_uring_cqe *cqe;
    struct __kernel_timespec longest = {.tv_sec = (int64_t)(longest_ns / 1000000000u),
                                        .tv_nsec = (long long)(longest_ns % 1000000000u)};
    int rc;
    if (longest_ns == LEAT_DISK_FOREVER)
        rc = io_uring_wait_cqe(&uring->ring, &cqe);
    else if (uring->ring.features & IORING_FEAT_EXT_ARG)
        rc = io_uring_wait_cqe_timeout(&uring->ring, &cqe, &longest);
    else /* before Linux 5.11 a time would take a request's place */
        rc = -ENOSYS;
    return rc == -EINTR || rc == -ETIME ? 0 : rc;
}

static int uring_init(struct io_uring *ring)
{
    int rc = io_uring_queue_init(LEAT_DISK_DEPTH, ring,
                                 IORING_SETUP_COOP_TASKRUN | IORING_SETUP_TASKRUN_FLAG);
    /* a kernel before 5.19: completions then come by interrupt */
    return rc == -EINVAL ? io_uring_queue_init(LEAT_DISK_DEPTH, ring, 0) : rc;
}

static int uring_init_polled(struct io_uring *ring, uint32_t core)
{
    struct io_uring_params params = {.flags = IORING_SETUP_SQPOLL | IORING_SETUP_SQ_AFF,
                                     .sq_thread_cpu = core,
                                     .sq_thread_idle = POLL_IDLE_MS};
    if (polled_ring_fd >= 0) {
        params.flags |= IORING_SETUP_ATTACH_WQ;
        params.wq_fd = (unsigned)polled_ring_fd;
    }
    int rc = io_uring_queue_init_params(LEAT_DISK_DEPTH, ring, &params);
    if (rc == 0 && !(params.features & IORING_FEAT_SQPOLL_NONFIXED)) {
        io_uring_queue_exit(ring); /* segments are not registered files */
        return -ENOSYS;
    }
    if (rc == 0 && polled_ring_fd < 0)
        polled_ring_fd = ring->ring_fd;
    return rc;
}

int disk_uring_open(struct leat_disk_polling polling, struct leat_disk **ret_disk)
{
    static const struct disk_backend backend = {
        .close = uring_close,
        .register_files = uring_register_files,
        .register_buffers = uring_register_buffers,
        .release_buffer = uring_release_buffer,
        .write = uring_write,
        .read = uring_read,
        .submit = uring_submit,
        .reap = uring_reap,
        .wait = uring_wait,
    };
    struct uring *uring = calloc(1, sizeof(*uring));
    if (!uring)
        return LEAT_ENOMEM;
    (void)sched_getaffinity(0, sizeof(uring->cores), &uring->cores);
    int rc =
        polling.is_on ? uring_init_polled(&uring->ring, polling.core) : uring_init(&uring->ring);
    if (rc == 0 && !(uring->ring.features & IORING_FEAT_RW_CUR_POS)) {
        io_uring_queue_exit(&uring->ring); /* a kernel before 5.6 has no IORING_OP_WRITE */
        rc = -ENOSYS;
    }
    if (rc < 0) {
        free(uring);
        errno = -rc;
        return LEAT_ESYSTEM;
    }
    uring->disk = (struct leat_disk){&backend, uring->ring.ring_fd};
    *ret_disk = &uring->disk;
    return LEAT_OK;
}
