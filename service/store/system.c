/* SPDX-License-Identifier: Apache-2.0
 *
 * See system.h.
 */
#include "store/system.h"

#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

/* A polling node signals the descriptor only every millisecond, so a busy loop looks itself. */
#define POLLED_SPIN_NS (MILLISECOND / 2)
#define POLLED_NAP_NS  (MILLISECOND / 20)
#define POLLED_BUSY_NS (50 * MILLISECOND)
#define SLEEP_MAX_NS   (100 * MILLISECOND)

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

bool system_channel_sleep(int channel, int descriptor, int event, uint64_t timeout_ns,
                          bool *ret_has_rung)
{
    struct pollfd all[] = {{.fd = channel, .events = POLLIN},
                           {.fd = descriptor, .events = POLLIN},
                           {.fd = event, .events = POLLIN}};
    const struct timespec timeout = {(time_t)(timeout_ns / SECOND), (long)(timeout_ns % SECOND)};
    eventfd_t count;
    int ready = timeout_ns == 0 ? sched_yield() : ppoll(all, 3, &timeout, NULL);
    if (ready > 0 && all[2].revents != 0)
        (void)eventfd_read(event, &count);
    *ret_has_rung = ready > 0 && all[0].revents != 0;
    return ready >= 0;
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

uint64_t system_patience_ns(const struct leat_client *client, uint64_t idle_ns, uint64_t spin_ns)
{
    bool is_polled =
        leat_state(client, LEAT_STATE_ATTACHED | LEAT_STATE_WOKEN) == LEAT_STATE_ATTACHED;
    if (idle_ns < spin_ns || (is_polled && idle_ns < POLLED_SPIN_NS))
        return 0;
    return is_polled && idle_ns < POLLED_BUSY_NS ? POLLED_NAP_NS : SLEEP_MAX_NS;
}
