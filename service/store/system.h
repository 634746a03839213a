/* SPDX-License-Identifier: Apache-2.0
 *
 * Clocks, ids, threads, waiting and temporary files, for servers and callers.
 */
#ifndef LEAT_SERVICE_SYSTEM_H
#define LEAT_SERVICE_SYSTEM_H

#include <poll.h>
#include <pthread.h>
#include <time.h>

#include "machine/record.h"

static inline uint64_t system_clock_ns(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * SECOND + (uint64_t)now.tv_nsec;
}

static inline uint64_t system_now_ns(void)
{
    return system_clock_ns(CLOCK_MONOTONIC);
}

#define SYSTEM_WAIT_DESCRIPTORS 3u

/* What a caller waits for. Each of its parts adds its own, and lowers the times. */
struct system_wait {
    struct pollfd descriptors[SYSTEM_WAIT_DESCRIPTORS];
    uint64_t generation; /* changes if one of them is replaced, perhaps under the same number */
    uint64_t due_ns;     /* of the next step */
    uint64_t look_ns;    /* the same, while nobody watches the descriptors */
    uint64_t chore_ns;   /* of work that blocks, which is not for the program's thread */
    bool needs_watching; /* it goes on only by many steps, which the descriptors announce */
    bool is_blocked;     /* something waits for room to be sent */
    bool is_on_ring;     /* replies come through the second descriptor alone */
};

/* Changes in the child of a fork(), once system_count_forks has run. It spares a getpid(). */
extern unsigned system_forks;
void system_count_forks(void);

/* A random number from 1 to INT64_MAX. */
uint64_t system_random_id(void);
/* Starts a thread that takes no signals. */
int system_thread(pthread_t *thread, void *(*run)(void *), void *context);
/* Makes an eventfd readable. */
void system_signal(int event);
/* Sleeps until the client's descriptor or the eventfd is readable, and resets the eventfd. Either
 * may be -1. False: a signal has ended the sleep. */
bool system_sleep(int descriptor, int event, uint64_t timeout_ns);
/* The same for any descriptors. It sets their `revents`, and resets nothing. */
bool system_poll(struct pollfd *descriptors, unsigned count, uint64_t timeout_ns);
/* Resets an eventfd. */
void system_clear(int event);
#define SYSTEM_PATIENCE_MAX_NS (100 * MILLISECOND)
/* How long a loop that has had no work for `idle_ns` may sleep on its client's descriptor. With 0,
 * system_sleep only yields. The largest value means that the descriptor is enough. */
uint64_t system_patience_ns(const struct leat_client *client, uint64_t idle_ns, uint64_t spin_ns);

/* For the descriptor of a channel (leat/channel.h). */
void system_channel_wake(int channel);
/* system_sleep that the channel ends too. If *ret_has_rung, drain it. */
bool system_channel_sleep(int channel, int descriptor, int event, uint64_t timeout_ns,
                          bool *ret_has_rung);
/* Consumes the wake-ups. False: the other side has hung up. */
bool system_channel_drain(int channel);
bool system_channel_has_hung_up(int channel);

/* A watch is a descriptor that is readable while one of its members is. Errors: ESYSTEM. */
int system_watch_open(void);
bool system_watch_add(int watch, int member, void *owner);
bool system_watch_add_events(int watch, const struct pollfd *member);
void system_watch_remove(int watch, int member);
#define SYSTEM_WATCH_EVENTS 64u
/* Returns how many owners of readable members it has found, without waiting. */
unsigned system_watch_take(int watch, void *ret_owners[SYSTEM_WATCH_EVENTS]);

/* An empty file without a name, or LEAT_ESYSTEM. */
int system_memory_file(void);
/* The same on a disk that has room for `bytes`, or LEAT_ENOSPACE if there is no such disk (SC5). */
int system_disk_file(uint64_t bytes);
/* True if the file cannot grow, so that a write to it may have failed. */
bool system_file_is_full(int file);

#endif
