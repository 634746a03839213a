/* SPDX-License-Identifier: Apache-2.0
 *
 * See dataplane/waitset.h. The timer stays set between waits and is moved only to an earlier time.
 * A timeout for each wait would reprogram the CPU's timer twice, which costs microseconds in a
 * virtual machine. Tests: tests/dataplane/test_doorbell.c.
 */
#include "dataplane/waitset.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "leat/error.h"

#define WAITSET_EVENTS_MAX 64
#define WAITSET_SECOND_NS  1000000000u

struct leat_waitset {
    int epoll;
    int timer;
    uint64_t timer_ns; /* when the timer expires; 0: it has expired */
};

int leat_waitset_add(struct leat_waitset *set, int fd, enum leat_wait_trigger trigger)
{
    struct epoll_event event = {.events = EPOLLIN | (trigger == LEAT_WAIT_WRITTEN ? EPOLLET : 0),
                                .data.fd = fd};
    return epoll_ctl(set->epoll, EPOLL_CTL_ADD, fd, &event) == 0 ? LEAT_OK : LEAT_ESYSTEM;
}

void leat_waitset_remove(struct leat_waitset *set, int fd)
{
    (void)epoll_ctl(set->epoll, EPOLL_CTL_DEL, fd, NULL);
}

int leat_waitset_open(struct leat_waitset **ret_set)
{
    struct leat_waitset *set = calloc(1, sizeof(*set));
    if (!set)
        return LEAT_ENOMEM;
    set->epoll = epoll_create1(EPOLL_CLOEXEC);
    set->timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    if (set->epoll < 0 || set->timer < 0 ||
        leat_waitset_add(set, set->timer, LEAT_WAIT_WRITTEN) != LEAT_OK) {
        int reason = errno;
        leat_waitset_close(set);
        errno = reason;
        return LEAT_ESYSTEM;
    }
    *ret_set = set;
    return LEAT_OK;
}

void leat_waitset_close(struct leat_waitset *set)
{
    if (!set)
        return;
    if (set->epoll >= 0)
        close(set->epoll);
    if (set->timer >= 0)
        close(set->timer);
    free(set);
}

void leat_waitset_wait(struct leat_waitset *set, uint64_t now_ns, uint64_t until_ns)
{
    struct epoll_event events[WAITSET_EVENTS_MAX];
    if (set->timer_ns <= now_ns || until_ns < set->timer_ns) {
        struct itimerspec when = {.it_value = {.tv_sec = (time_t)(until_ns / WAITSET_SECOND_NS),
                                               .tv_nsec = (long)(until_ns % WAITSET_SECOND_NS)}};
        (void)timerfd_settime(set->timer, TFD_TIMER_ABSTIME, &when, NULL);
        set->timer_ns = until_ns;
    }
    /* io_uring reports some completions by interrupting the wait: EINTR is a wake-up too. */
    int count = epoll_wait(set->epoll, events, WAITSET_EVENTS_MAX, -1);
    for (int i = 0; i < count; i++) {
        if (events[i].data.fd == set->timer)
            set->timer_ns = 0;
    }
}
