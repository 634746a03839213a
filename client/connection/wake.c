/* SPDX-License-Identifier: Apache-2.0
 *
 * A descriptor for event loops: an epoll set of the node's eventfd (results, moved logs), the
 * control socket (the node went) and a timer (deadlines, attaching again). It is armed when a poll
 * or a reader found nothing: a store, and system calls only for what changed since the last time.
 * Protocol: base/local/ring.h. Tests: tests/client/test_wake.c.
 */
#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "read/reader_private.h"

#define WAKE_UNREAD_NS     20000u
#define WAKE_UNREAD_MAX_NS (1000 * CLIENT_MS)
#define WAKE_TOPICS_NS     (1000 * CLIENT_MS)
#define WAKE_CHECKS        4u /* between two looks, and one for each reader that arms */

static bool wake_add(const struct leat_client *client, int descriptor, uint32_t events)
{
    struct epoll_event event = {.events = events};
    return epoll_ctl(client->wake, EPOLL_CTL_ADD, descriptor, &event) == 0;
}

static void drain(int descriptor)
{
    uint64_t count;
    ssize_t bytes = read(descriptor, &count, sizeof(count)); /* EAGAIN: nothing to be taken */
    (void)bytes;
}

/* The node holds the eventfd too, and the rings the pipe: closing alone would not remove it. */
static void wake_forget_node(struct leat_client *client)
{
    if (client->wake_event >= 0) {
        (void)epoll_ctl(client->wake, EPOLL_CTL_DEL, client->wake_event, NULL);
        close(client->wake_event);
    }
    client->wake_event = -1;
    client->wake_attach_count = 0;
}

void client_wake_close(struct leat_client *client)
{
    int *const all[] = {&client->wake, &client->wake_event, &client->wake_timer};
    for (unsigned i = 0; i < 3; i++) {
        if (*all[i] >= 0)
            close(*all[i]);
        *all[i] = -1;
    }
}

/* The node's part, anew in each attach. Without a free descriptor, the timer wakes. */
static void wake_watch_node(struct leat_client *client)
{
    wake_forget_node(client);
    client->wake_attach_count = client->attach_count;
    client->wake_event = fcntl(client->rings.doorbells.own_fd, F_DUPFD_CLOEXEC, 0);
    if (client->wake_event >= 0)
        (void)wake_add(client, client->wake_event, EPOLLIN);
    (void)wake_add(client, client->socket, EPOLLRDHUP);
}

static void wake_follow_logs(struct leat_client *client)
{
    client->wake_follows = 0;
    for (uint32_t i = 0; i < client->log_count; i++) {
        const struct client_log *log = &client->logs[i];
        if (log->watched || log->readers > 0)
            client->wake_follows |= leat_ring_log_bit(log->log_id);
    }
}

static bool reader_has_news(const struct leat_reader *reader)
{
    uint64_t seen_pos = reader->searched_pos != 0 ? reader->searched_pos : reader->chain.position;
    return reader->is_at_end &&
           (reader_commit(reader) > seen_pos ||
            client_load(&reader->arena->epoch.value) != reader->epoch ||
            client_arena_is_deleted(reader->arena) || client_arena_is_replaced(reader->arena) ||
            client_arena_refusal(reader->arena) != LEAT_OK);
}

static bool wake_has_unread(const struct leat_client *client)
{
    for (const struct leat_reader *reader = client->readers; reader; reader = reader->next_open) {
        if (reader_has_news(reader))
            return true;
    }
    for (uint32_t i = 0; i < client->log_count; i++) {
        const struct client_log *log = &client->logs[i];
        if (log->watched && log->header &&
            (client_arena_version(log->header) != log->seen_version ||
             client_arena_is_replaced(log->header) ||
             client_arena_refusal(log->header) == LEAT_EREMOVED))
            return true;
    }
    return false;
}

/* Arming consumes the wake-up for all readers, also for one that the application has asked just
 * before its log moved. The timer then wakes it. An application may also leave a reader unread on
 * purpose, so each such wake-up waits twice as long as the one before. */
static uint64_t wake_unread_due_ns(struct leat_client *client, uint64_t now_ns)
{
    if (client->state != CLIENT_UP || !wake_has_unread(client)) {
        client->wake_unread_ns = 0;
        return UINT64_MAX;
    }
    if (client->wake_unread_ns == 0)
        client->wake_unread_ns = now_ns;
    uint64_t wait_ns = now_ns - client->wake_unread_ns + WAKE_UNREAD_NS;
    uint64_t due_ns = now_ns + (wait_ns < WAKE_UNREAD_MAX_NS ? wait_ns : WAKE_UNREAD_MAX_NS);
    bool is_set = client->wake_timer_ns > now_ns && client->wake_timer_ns < due_ns;
    return is_set ? client->wake_timer_ns : due_ns;
}

static bool wake_has_results(const struct leat_client *client)
{
    const struct client_rings *rings = &client->rings;
    return client->state == CLIENT_UP &&
           (client_load(&rings->answers->completion_tail.value) != rings->completion_head ||
            client_load(&rings->answers->closed.value) != 0);
}

/* One turn of an event loop arms a few times. So many may check the socket. */
static uint32_t wake_checks_max(const struct leat_client *client)
{
    uint32_t count = WAKE_CHECKS;
    for (const struct leat_reader *reader = client->readers; reader && !client->is_nonblocking;
         reader = reader->next_open)
        count++;
    return count;
}

/* A client that only follows logs checks at once, or the timer's own wake-up would need the timer
 * again, and an idle loop would never rest. */
static bool wake_needs_look(struct leat_client *client)
{
    if (client->driven_ns <= client->looked_ns || (client->in_flight == 0 && !client->wake_follows))
        return false;
    if (client->in_flight > 0 || client->wake_checks >= wake_checks_max(client))
        return true;
    client->wake_checks++;
    return client_node_is_gone(client);
}

/* The node may have died since the last look, and an edge-triggered loop is told that only once. So
 * the timer covers the next look. If that comes about twice before the same look, the timer stays.
 * Otherwise each append of a busy client would set it and clear it. */
static bool wake_times_look(struct leat_client *client, uint64_t look_ns)
{
    if (client->wake_look_ns != look_ns)
        client->wake_look_count = client->wake_checks = 0;
    bool is_needed = wake_needs_look(client);
    client->wake_look_ns = look_ns;
    client->wake_look_count += is_needed && client->wake_timer_ns != look_ns;
    return is_needed || client->wake_look_count > 1;
}

/* When something is due that the node does not know of. */
static void wake_set_timer(struct leat_client *client, uint64_t now_ns)
{
    if (client->tasks.remind_ns <= now_ns)
        client->tasks.remind_ns = UINT64_MAX;
    /* A non-blocking client's readers look after it is armed, so they leave nothing unread. */
    uint64_t due_ns =
        client_next_deadline(client, client->is_nonblocking ? client->tasks.remind_ns
                                                            : wake_unread_due_ns(client, now_ns));
    client_linger_check(client, now_ns);
    if (client->linger.due_ns < due_ns)
        due_ns = client->linger.due_ns;
    if (client->ready_first != 0 || wake_has_results(client))
        due_ns = now_ns; /* leat_append and leat_flush left results to be taken */
    const uint64_t look_ns = client->looked_ns + CLIENT_LOOK_NS;
    if (client->state == CLIENT_UP && look_ns < due_ns && wake_times_look(client, look_ns))
        due_ns = look_ns;
    /* No log tells a topic reader of added partitions, so it must be called to look for them. */
    if (client->state == CLIENT_UP && client->topic_readers > 0 &&
        client->looked_ns + WAKE_TOPICS_NS < due_ns)
        due_ns = client->looked_ns + WAKE_TOPICS_NS;
    if (client->state == CLIENT_DOWN && client->retry_ns < due_ns)
        due_ns = client->retry_ns;
    if (client->state == CLIENT_UP && client->rings.extension.due_ns < due_ns)
        due_ns = client->rings.extension.due_ns;
    bool soon = client->state == CLIENT_ASKED || client->state == CLIENT_MAPPED ||
                client->identity == CLIENT_ID_SPENT ||
                (client->state == CLIENT_UP && client->wake_event < 0);
    if (soon && now_ns + CLIENT_MS < due_ns)
        due_ns = now_ns + CLIENT_MS;
    if (due_ns <= now_ns)
        due_ns = now_ns + 1;
    bool fired = client->wake_timer_ns != 0 && client->wake_timer_ns <= now_ns;
    uint64_t wanted_ns = due_ns == UINT64_MAX ? 0 : due_ns;
    if (!fired && wanted_ns == client->wake_timer_ns)
        return;
    if (fired)
        drain(client->wake_timer);
    struct itimerspec when = {.it_value = {.tv_sec = (time_t)(wanted_ns / 1000000000u),
                                           .tv_nsec = (long)(wanted_ns % 1000000000u)}};
    (void)timerfd_settime(client->wake_timer, TFD_TIMER_ABSTIME, &when, NULL);
    client->wake_timer_ns = wanted_ns;
}

void client_arm(struct leat_client *client, uint64_t now_ns)
{
    if (client->wake < 0)
        return;
    if (client->state != CLIENT_UP) {
        wake_forget_node(client); /* the descriptor of a node that went may stay readable */
    } else {
        if (client->wake_attach_count != client->attach_count)
            wake_watch_node(client);
        wake_follow_logs(client);
        if (client->wake_event >= 0)
            (void)client_sleep_arm(client, 0);
    }
    wake_set_timer(client, now_ns); /* after arming: it covers what came before */
}

int leat_poll_fd(struct leat_client *client)
{
    if (client_is_forked(client))
        return LEAT_EFORK;
    if (client->wake >= 0)
        return client->wake;
    client->wake = epoll_create1(EPOLL_CLOEXEC);
    client->wake_timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    if (client->wake < 0 || client->wake_timer < 0 ||
        !wake_add(client, client->wake_timer, EPOLLIN)) {
        client_wake_close(client);
        return LEAT_ESYSTEM;
    }
    client->wake_timer_ns = 0;
    client->wake_attach_count = 0;
    client_arm(client, client_now_ns());
    return client->wake;
}

int leat_nonblocking(struct leat_client *client)
{
    bool was_nonblocking = client->is_nonblocking;
    client->is_nonblocking = true;
    int descriptor = leat_poll_fd(client);
    client->is_nonblocking = was_nonblocking || descriptor >= 0;
    return descriptor;
}

void leat_wake(struct leat_client *client)
{
    if (!client_is_forked(client) && client->wake >= 0)
        client_remind(client, 0);
}
