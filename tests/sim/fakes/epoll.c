/* SPDX-License-Identifier: Apache-2.0
 *
 * Epoll sets and timer descriptors, as far as leat_poll_fd() uses them: a set is only polled, and a
 * timer has one absolute expiry on its host's monotonic clock.
 */
#include <errno.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>

#include "system.h"

_Static_assert(EPOLLIN == POLLIN && EPOLLRDHUP == POLLRDHUP, "the events are passed to poll");

int __wrap_epoll_create1(int flags);
int __wrap_epoll_create1(int flags)
{
    (void)flags;
    if (sim_current->process->has_epoll)
        world_fail("SIM", "a process has a second epoll set");
    sim_current->process->has_epoll = true;
    return fd_new(open_new(OPEN_EPOLL));
}

int __wrap_epoll_ctl(int set, int operation, int fd, struct epoll_event *event);
int __wrap_epoll_ctl(int set, int operation, int fd, struct epoll_event *event)
{
    if (!open_of(set) || !open_of(fd)) {
        errno = EBADF;
        return -1;
    }
    short *events = &sim_current->process->epoll_events[fd - SIM_FD_FIRST];
    if ((*events != 0) == (operation == EPOLL_CTL_ADD)) {
        errno = *events != 0 ? EEXIST : ENOENT;
        return -1;
    }
    *events = (short)(operation == EPOLL_CTL_DEL ? 0 : event->events | POLLHUP);
    return 0;
}

int __wrap_timerfd_create(int clock, int flags);
int __wrap_timerfd_create(int clock, int flags)
{
    (void)clock, (void)flags;
    return fd_new(open_new(OPEN_EVENT));
}

int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *when,
                           struct itimerspec *before);
int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *when,
                           struct itimerspec *before)
{
    struct sim_open *timer = open_of(fd);
    (void)flags, (void)before;
    if (!timer) {
        errno = EBADF;
        return -1;
    }
    timer->count = 0;
    timer->expiry_ns = (uint64_t)when->it_value.tv_sec * SIM_S + (uint64_t)when->it_value.tv_nsec;
    return 0;
}

bool epoll_look(uint64_t *until_ns)
{
    const struct sim_process *process = sim_current->process;
    uint64_t now_ns = host_monotonic_ns(process->host);
    bool is_ready = false;
    for (int i = 0; i < process->fd_high; i++) {
        struct sim_open *open = process->opens[i];
        if (process->epoll_events[i] == 0)
            continue;
        if (open->expiry_ns != 0 && open->expiry_ns <= now_ns) {
            open->expiry_ns = 0;
            open->count = 1;
        }
        if (open->expiry_ns != 0 && open->expiry_ns - now_ns < *until_ns - world.now_ns)
            *until_ns = world.now_ns + (open->expiry_ns - now_ns);
        is_ready |= (socket_watch(open) & process->epoll_events[i]) != 0;
    }
    return is_ready;
}
