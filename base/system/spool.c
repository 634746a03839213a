/* SPDX-License-Identifier: Apache-2.0
 *
 * See base/system/spool.h. The ring holds each line behind its length. A line stays there until its
 * write has returned. Positions only grow: head <= rescued <= tail. Nobody holds the lock during a
 * call that can block.
 */
#include "base/system/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/system/now.h"
#include "base/text/printable.h"

#define HUNG_NS       1000000000u
#define DRAIN_NS      5000000000u /* for a reader that is slow but does not hang */
#define DRAIN_STEP_NS 200000
#define STACK_BYTES   (256u << 10)
#define FILE_FLAGS    (O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC)
#define FILE_MODE     0640

struct leat_spool {
    int descriptor;
    char path[PATH_MAX]; /* empty: stderr */
    bool has_thread;
    pthread_t thread;
    pthread_mutex_t lock; /* for the rest */
    pthread_cond_t wake;
    leat_spool_fallback *fallback;
    void *context;
    bool stops;
    uint64_t write_began_ns; /* 0: the thread is not writing */
    uint64_t head, tail;
    uint64_t rescued; /* the fallback has had the lines before it */
    uint64_t lost;
    char ring[LEAT_SPOOL_BYTES];
};

/* ---- the output ---- */

static void file_follow(const struct leat_spool *spool)
{
    struct stat named, opened;
    if (stat(spool->path, &named) == 0 && fstat(spool->descriptor, &opened) == 0 &&
        named.st_dev == opened.st_dev && named.st_ino == opened.st_ino)
        return;
    int descriptor = open(spool->path, FILE_FLAGS | O_NONBLOCK, FILE_MODE);
    if (descriptor < 0)
        return;
    (void)dup3(descriptor, spool->descriptor, O_CLOEXEC);
    close(descriptor);
}

static bool line_write(const struct leat_spool *spool, const char *line, size_t bytes)
{
    if (spool->path[0] != 0)
        file_follow(spool);
    return bytes == 0 || write(spool->descriptor, line, bytes) == (ssize_t)bytes;
}

/* ---- the ring, under the lock ---- */

static void ring_add(struct leat_spool *spool, const void *from, size_t bytes)
{
    size_t at = spool->tail % LEAT_SPOOL_BYTES;
    size_t first = bytes < LEAT_SPOOL_BYTES - at ? bytes : LEAT_SPOOL_BYTES - at;
    memcpy(spool->ring + at, from, first);
    memcpy(spool->ring, (const char *)from + first, bytes - first);
    spool->tail += bytes;
    LEAT_ASSERT(spool->tail - spool->head <= LEAT_SPOOL_BYTES);
}

static void ring_read(const struct leat_spool *spool, uint64_t *pos, void *to, size_t bytes)
{
    size_t at = *pos % LEAT_SPOOL_BYTES;
    size_t first = bytes < LEAT_SPOOL_BYTES - at ? bytes : LEAT_SPOOL_BYTES - at;
    memcpy(to, spool->ring + at, first);
    memcpy((char *)to + first, spool->ring, bytes - first);
    *pos += bytes;
    LEAT_ASSERT(*pos <= spool->tail);
}

/* Moves `pos` past the line, and returns its length. */
static size_t ring_line(const struct leat_spool *spool, uint64_t *pos,
                        char line[LEAT_SPOOL_LINE_BYTES])
{
    uint16_t bytes;
    ring_read(spool, pos, &bytes, sizeof(bytes));
    LEAT_ASSERT(bytes <= LEAT_SPOOL_LINE_BYTES);
    ring_read(spool, pos, line, bytes);
    return bytes;
}

static void line_divert(struct leat_spool *spool, const char *line, size_t bytes)
{
    if (bytes > 0 && spool->fallback)
        spool->fallback(spool->context, line, bytes);
    else if (bytes > 0)
        spool->lost++;
}

static bool spool_hangs(const struct leat_spool *spool)
{
    return spool->write_began_ns != 0 &&
           leat_now_ns(CLOCK_MONOTONIC) - spool->write_began_ns >= HUNG_NS;
}

static void spool_rescue(struct leat_spool *spool)
{
    char line[LEAT_SPOOL_LINE_BYTES];
    while (spool->fallback && spool->rescued < spool->tail)
        line_divert(spool, line, ring_line(spool, &spool->rescued, line));
}

/* ---- the thread ---- */

static bool thread_write(struct leat_spool *spool, const char *line, size_t bytes)
{
    spool->write_began_ns = leat_now_ns(CLOCK_MONOTONIC);
    pthread_mutex_unlock(&spool->lock);
    bool is_written = line_write(spool, line, bytes);
    pthread_mutex_lock(&spool->lock);
    spool->write_began_ns = 0;
    return is_written;
}

static void thread_report_loss(struct leat_spool *spool)
{
    char line[48];
    uint64_t lost = spool->lost;
    int bytes = snprintf(line, sizeof(line), "(%" PRIu64 " lines were lost)\n", lost);
    if (thread_write(spool, line, (size_t)bytes))
        spool->lost -= lost;
}

static void thread_write_next(struct leat_spool *spool)
{
    char line[LEAT_SPOOL_LINE_BYTES];
    uint64_t end = spool->head;
    size_t bytes = ring_line(spool, &end, line);
    bool is_written = thread_write(spool, line, bytes);
    spool->head = end;
    if (spool->rescued < end && !is_written)
        line_divert(spool, line, bytes);
    if (spool->rescued < end)
        spool->rescued = end;
    if (is_written && spool->head == spool->tail && spool->lost > 0)
        thread_report_loss(spool);
}

static void *thread_run(void *context)
{
    struct leat_spool *spool = context;
    pthread_mutex_lock(&spool->lock);
    while (!spool->stops) {
        if (spool->head < spool->tail)
            thread_write_next(spool);
        else
            pthread_cond_wait(&spool->wake, &spool->lock);
    }
    pthread_mutex_unlock(&spool->lock);
    return NULL;
}

/* ---- any thread ---- */

struct leat_spool *leat_spool_open(const char *path, leat_spool_fallback *fallback, void *context)
{
    struct leat_spool *spool = calloc(1, sizeof(*spool));
    if (!spool)
        return NULL;
    spool->descriptor = path ? open(path, FILE_FLAGS | O_NONBLOCK, FILE_MODE) : STDERR_FILENO;
    if (spool->descriptor < 0) {
        free(spool);
        return NULL;
    }
    (void)snprintf(spool->path, sizeof(spool->path), "%s", path ? path : "");
    spool->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    spool->wake = (pthread_cond_t)PTHREAD_COND_INITIALIZER;
    spool->fallback = fallback;
    spool->context = context;
    return spool;
}

bool leat_spool_start(struct leat_spool *spool)
{
    sigset_t all, before;
    pthread_attr_t attributes;
    LEAT_ASSERT(!spool->has_thread && spool->head == spool->tail);
    memset(spool->ring, 0, sizeof(spool->ring)); /* no writer takes a page fault for a line */
    sigfillset(&all);
    pthread_attr_init(&attributes);
    (void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int error = pthread_create(&spool->thread, &attributes, thread_run, spool);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    spool->has_thread = error == 0;
    errno = error;
    return spool->has_thread;
}

void leat_spool_put(struct leat_spool *spool, const char *line, size_t bytes)
{
    uint16_t length = (uint16_t)bytes;
    if (!spool->has_thread && line_write(spool, line, bytes))
        return;
    pthread_mutex_lock(&spool->lock);
    bool fits = spool->has_thread && bytes <= LEAT_SPOOL_LINE_BYTES &&
                spool->tail - spool->head + sizeof(length) + bytes <= LEAT_SPOOL_BYTES;
    if (fits) {
        ring_add(spool, &length, sizeof(length));
        ring_add(spool, line, bytes);
    }
    if (spool_hangs(spool))
        spool_rescue(spool);
    if (!fits)
        line_divert(spool, line, bytes);
    pthread_mutex_unlock(&spool->lock);
    pthread_cond_signal(&spool->wake);
}

void leat_spool_tick(struct leat_spool *spool)
{
    pthread_mutex_lock(&spool->lock);
    if (spool_hangs(spool))
        spool_rescue(spool);
    pthread_mutex_unlock(&spool->lock);
}

bool leat_spool_drain(struct leat_spool *spool)
{
    if (!spool->has_thread)
        return true;
    uint64_t deadline_ns = leat_now_ns(CLOCK_MONOTONIC) + DRAIN_NS;
    for (;;) {
        pthread_mutex_lock(&spool->lock);
        bool is_done = spool->head == spool->tail && spool->write_began_ns == 0;
        bool gives_up = spool_hangs(spool) || leat_now_ns(CLOCK_MONOTONIC) > deadline_ns;
        if (gives_up)
            spool_rescue(spool);
        pthread_mutex_unlock(&spool->lock);
        if (is_done || gives_up)
            return is_done;
        nanosleep(&(struct timespec){.tv_nsec = DRAIN_STEP_NS}, NULL);
    }
}

void leat_spool_close(struct leat_spool *spool)
{
    if (!spool)
        return;
    bool is_drained = leat_spool_drain(spool);
    pthread_mutex_lock(&spool->lock);
    spool->stops = true;
    spool->fallback = NULL; /* its context may go */
    pthread_mutex_unlock(&spool->lock);
    if (!is_drained) {
        pthread_detach(spool->thread);
        return;
    }
    pthread_cond_signal(&spool->wake);
    if (spool->has_thread)
        pthread_join(spool->thread, NULL);
    if (spool->path[0] != 0)
        close(spool->descriptor);
    free(spool);
}

/* ---- stderr ---- */

static struct leat_spool *stderr_spool;

void leat_stderr_start(void)
{
    LEAT_ASSERT(!stderr_spool);
    stderr_spool = leat_spool_open(NULL, NULL, NULL);
    if (stderr_spool && atexit(leat_stderr_drain) == 0)
        (void)leat_spool_start(stderr_spool);
}

void leat_stderr_put(const char *line, size_t bytes)
{
    if (stderr_spool)
        leat_spool_put(stderr_spool, line, bytes);
    else
        (void)!write(STDERR_FILENO, line, bytes);
}

void leat_stderr_say(const char *program, const char *text)
{
    char line[LEAT_SPOOL_LINE_BYTES];
    size_t bytes = (size_t)snprintf(line, sizeof(line), "%.255s: ", program);
    bytes += leat_escape(text, strlen(text), LEAT_ESCAPE_ALL, line + bytes,
                         sizeof(line) - 1 - bytes, NULL);
    line[bytes] = '\n';
    leat_stderr_put(line, bytes + 1);
}

void leat_stderr_drain(void)
{
    if (stderr_spool)
        (void)leat_spool_drain(stderr_spool);
}
