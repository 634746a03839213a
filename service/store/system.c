/* SPDX-License-Identifier: Apache-2.0
 *
 * See system.h.
 */
#include "store/system.h"

#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

/* Beside a polling node, a busy loop looks itself. That spares the worker a system call for each
 * wake-up. */
#define POLLED_SPIN_NS (MILLISECOND / 2)
#define POLLED_NAP_NS  (MILLISECOND / 20)
#define POLLED_BUSY_NS (50 * MILLISECOND)

unsigned system_forks;

static void fork_count(void)
{
    system_forks++;
}

static void fork_handler_add(void)
{
    (void)pthread_atfork(NULL, NULL, fork_count);
}

void system_count_forks(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, fork_handler_add);
}

uint64_t system_random_id(void)
{
    uint64_t id;
    if (getrandom(&id, sizeof(id), 0) != sizeof(id))
        id = system_clock_ns(CLOCK_REALTIME) ^ (uint64_t)gettid() << 40;
    return id % INT64_MAX + 1;
}

int system_thread(pthread_t *thread, void *(*run)(void *), void *context)
{
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int failed = pthread_create(thread, NULL, run, context);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return failed ? LEAT_ESYSTEM : LEAT_OK;
}

void system_signal(int event)
{
    (void)eventfd_write(event, 1);
}

void system_clear(int event)
{
    eventfd_t count;
    (void)eventfd_read(event, &count);
}

bool system_poll(struct pollfd *descriptors, unsigned count, uint64_t timeout_ns)
{
    const struct timespec timeout = {(time_t)(timeout_ns / SECOND), (long)(timeout_ns % SECOND)};
    for (unsigned i = 0; i < count; i++)
        descriptors[i].revents = 0;
    return (timeout_ns == 0 ? sched_yield() : ppoll(descriptors, count, &timeout, NULL)) >= 0;
}

bool system_channel_sleep(int channel, int descriptor, int event, uint64_t timeout_ns,
                          bool *ret_has_rung)
{
    struct pollfd all[] = {{channel, POLLIN, 0}, {descriptor, POLLIN, 0}, {event, POLLIN, 0}};
    bool goes_on = system_poll(all, 3, timeout_ns);
    if (all[2].revents != 0)
        system_clear(event);
    *ret_has_rung = all[0].revents != 0;
    return goes_on;
}

bool system_sleep(int descriptor, int event, uint64_t timeout_ns)
{
    bool has_rung;
    return system_channel_sleep(-1, descriptor, event, timeout_ns, &has_rung);
}

void system_channel_wake(int channel)
{
    (void)send(channel, "", 1, MSG_DONTWAIT | MSG_NOSIGNAL);
}

bool system_channel_drain(int channel)
{
    char bytes[64];
    ssize_t count = recv(channel, bytes, sizeof(bytes), MSG_DONTWAIT);
    return count > 0 || (count < 0 && (errno == EAGAIN || errno == EINTR));
}

bool system_channel_has_hung_up(int channel)
{
    return poll(&(struct pollfd){.fd = channel}, 1, 0) > 0;
}

int system_watch_open(void)
{
    int watch = epoll_create1(EPOLL_CLOEXEC);
    return watch >= 0 ? watch : LEAT_ESYSTEM;
}

bool system_watch_add(int watch, int member, void *owner)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = owner};
    return epoll_ctl(watch, EPOLL_CTL_ADD, member, &event) == 0;
}

bool system_watch_add_events(int watch, const struct pollfd *member)
{
    struct epoll_event event = {.events = EPOLLIN | (member->events & POLLOUT ? EPOLLOUT : 0)};
    return epoll_ctl(watch, EPOLL_CTL_ADD, member->fd, &event) == 0;
}

void system_watch_remove(int watch, int member)
{
    (void)epoll_ctl(watch, EPOLL_CTL_DEL, member, NULL);
}

unsigned system_watch_take(int watch, void *ret_owners[SYSTEM_WATCH_EVENTS])
{
    struct epoll_event events[SYSTEM_WATCH_EVENTS];
    int count = epoll_wait(watch, events, SYSTEM_WATCH_EVENTS, 0);
    for (int i = 0; i < count; i++)
        ret_owners[i] = events[i].data.ptr;
    return count > 0 ? (unsigned)count : 0;
}

uint64_t system_patience_ns(const struct leat_client *client, uint64_t idle_ns, uint64_t spin_ns)
{
    bool is_polled =
        client && leat_state(client, LEAT_STATE_ATTACHED | LEAT_STATE_WOKEN) == LEAT_STATE_ATTACHED;
    if (idle_ns < spin_ns || (is_polled && idle_ns < POLLED_SPIN_NS))
        return 0;
    return is_polled && idle_ns < POLLED_BUSY_NS ? POLLED_NAP_NS : SYSTEM_PATIENCE_MAX_NS;
}
