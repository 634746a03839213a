/* SPDX-License-Identifier: Apache-2.0
 *
 * The control socket: bound, listened on, polled by one thread; who may come in, and how a
 * connection leaves. States: control_private.h. Requests: control_serve.c.
 *
 * The thread waits only in poll(2). Commands are asked after every LOOK_NS while any is out, since
 * the worker makes no system call to say that it is done.
 * Tests: tests/client/test_control.c.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/system/now.h"
#include "control_private.h"
#include "leat/error.h"

#define LOOK_NS           100000
#define PEER_GROUPS_MAX   1024u
#define ACCEPT_REST_NS    100000000u
#define RESERVE_OWN       4u  /* the watchdog and the metrics: each has one open and one closing */
#define RESERVE_OPERATORS 12u /* `leat health`, and clients that are being refused */
#define RESERVE_USERS     4u
#define RESERVE_MAX       (RESERVE_OWN + RESERVE_OPERATORS + RESERVE_USERS)

/* The node's own threads ask through the socket too. When clients hold every connection or
 * descriptor, those threads use the reserve, which no limit counts. So do others while the node has
 * no place for them, so that it can still say how it is, and why it refuses. None of these
 * attaches. */
struct control_with_reserve {
    struct node_control control; /* first: the two have one address */
    struct control_connection reserve[RESERVE_MAX];
};

/* Numbers the reserve's connections and then the clients', up to connection_count(). */
static struct control_connection *connection_at(struct node_control *control, uint32_t index)
{
    return index < RESERVE_MAX ? &((struct control_with_reserve *)control)->reserve[index]
                               : &control->connections[index - RESERVE_MAX];
}

static uint32_t connection_count(const struct node_control *control)
{
    return RESERVE_MAX + control->connections_high;
}

static bool all_have_left(struct node_control *control)
{
    for (uint32_t i = 0; i < connection_count(control); i++) {
        if (connection_at(control, i)->state != CONTROL_FREE)
            return false;
    }
    return control->segments.high == 0;
}

void node_control_warn_by(struct node_control *control, void (*warn)(void *, const char *),
                          void *context)
{
    control->warn_context = context;
    atomic_store(&control->warn, warn); /* after its context: pairs with control_warn() */
}

void node_control_audit_to(struct node_control *control, struct node_logger *out)
{
    control->audit.out = out;
}

/* ---- who may come in ---- */

static bool uid_is_configured(const struct leat_config *config, uid_t uid)
{
    for (uint32_t i = 0; i < config->client.uid_count; i++) {
        if (config->client.uids[i] == uid)
            return true;
    }
    return false;
}

static bool gid_is_configured(const struct leat_config *config, gid_t gid)
{
    for (uint32_t i = 0; i < config->client.gid_count; i++) {
        if (config->client.gids[i] == gid)
            return true;
    }
    return false;
}

/* Who it is, and whether it may come in: by any of its groups, of which the first are kept. */
static struct node_user user_of(const struct leat_config *config, int descriptor,
                                const struct ucred *peer, bool *ret_allowed)
{
    struct node_user user = {.uid = peer->uid,
                             .operates = peer->uid == 0 || peer->uid == geteuid(),
                             .group_count = 1,
                             .groups = {peer->gid}};
    gid_t groups[PEER_GROUPS_MAX];
    socklen_t bytes = sizeof(groups);
    *ret_allowed = user.operates || uid_is_configured(config, peer->uid) ||
                   gid_is_configured(config, peer->gid);
    if (user.operates || getsockopt(descriptor, SOL_SOCKET, SO_PEERGROUPS, groups, &bytes) != 0)
        return user;
    for (size_t i = 0; i < bytes / sizeof(groups[0]); i++) {
        *ret_allowed |= gid_is_configured(config, groups[i]);
        if (user.group_count < NODE_USER_GROUPS_MAX)
            user.groups[user.group_count++] = groups[i];
    }
    return user;
}

static struct control_connection *free_connection(struct node_control *control)
{
    for (uint32_t i = 0; i < CONTROL_CONNECTIONS_MAX; i++) {
        if (control->connections[i].state != CONTROL_FREE)
            continue;
        if (i >= control->connections_high)
            control->connections_high = i + 1;
        return &control->connections[i];
    }
    return NULL;
}

static void connection_free(struct node_control *control, struct control_connection *connection)
{
    struct left_rings left = {.uid = connection->user.uid, .bytes = connection->ring_memory_bytes};
    LEAT_ASSERT(!connection->queued && !connection->attached);
    audit_appends(control, connection);
    segments_supplied(control, connection, LEAT_ECLOSED);
    if (connection->rings)
        rings_free(connection->rings);
    if (connection->client_region >= 0)
        close(connection->client_region);
    if (connection->client_doorbell >= 0)
        close(connection->client_doorbell);
    memcpy(left.regions, connection->watched, sizeof(left.regions));
    left_keep(&control->left, &left);
    close(connection->descriptor);
    LEAT_ASSERT(!connection->status && !connection->catalogue);
    memset(connection, 0, sizeof(*connection));
}

/* A client keeps the connection of its last tail query, and makes another if that is closed
 * (client/read/tail.c). When places are short, a newcomer closes the idle ones of its user. An
 * operator closes everybody's. */
static void connections_make_room(struct node_control *control, const struct node_user *user)
{
    uint32_t used = 0;
    for (uint32_t i = 0; i < control->connections_high; i++)
        used += control->connections[i].state != CONTROL_FREE;
    if (used < CONTROL_CONNECTIONS_MAX - CONTROL_CONNECTIONS_KEPT)
        return;
    for (uint32_t i = 0; i < connection_count(control); i++) {
        struct control_connection *other = connection_at(control, i);
        if (other->state == CONTROL_IDLE && other->kind == LEAT_CONTROL_TAIL && !other->rings &&
            (user->operates || other->user.uid == user->uid))
            connection_free(control, other);
    }
}

/* The first place of the reserve that a peer without another one may take. */
static uint32_t reserve_first(struct node_control *control, const struct ucred *peer,
                              const struct node_user *user, bool allowed)
{
    if (peer->pid == getpid())
        return 0;
    if (!allowed || !(user->operates || limit_is_reached(control, user)) ||
        !limit_has_room(control, RESERVE_MAX))
        return RESERVE_MAX;
    return user->operates ? RESERVE_OWN : RESERVE_OWN + RESERVE_OPERATORS;
}

/* NULL: the peer is refused, and the refusal is counted. */
static struct control_connection *connection_place(struct node_control *control,
                                                   const struct ucred *peer,
                                                   const struct node_user *user, bool allowed)
{
    struct control_connection *connection = free_connection(control);
    bool fits = connection && limit_has_place(control, user, allowed);
    if (fits && limit_allows_connection(control, user->operates))
        return connection;
    for (uint32_t i = reserve_first(control, peer, user, allowed); i < RESERVE_MAX; i++) {
        if (connection_at(control, i)->state == CONTROL_FREE)
            return connection_at(control, i);
    }
    control->refused_full += !fits;
    return NULL;
}

static void connection_accept(struct node_control *control)
{
    int descriptor = accept4(control->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (descriptor < 0 && (errno == EMFILE || errno == ENFILE)) {
        limit_accept_failed(control, errno);
        control->accept_again_ns = control->now_ns + ACCEPT_REST_NS; /* or poll would spin */
    }
    if (descriptor < 0)
        return;
    struct ucred peer;
    socklen_t bytes = sizeof(peer);
    if (getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &peer, &bytes) != 0) {
        control->refused_full++;
        close(descriptor);
        return;
    }
    bool allowed = false;
    struct node_user user = user_of(control->config, descriptor, &peer, &allowed);
    connections_make_room(control, &user);
    struct control_connection *connection = connection_place(control, &peer, &user, allowed);
    if (!connection) {
        close(descriptor);
        return;
    }
    control->accepted++;
    *connection = (struct control_connection){
        .state = CONTROL_IDLE,
        .descriptor = descriptor,
        .user = user,
        .pid = peer.pid,
        .allowed = allowed,
        .is_reserve = connection >= connection_at(control, 0),
        .heard_ns = control->now_ns,
        .client_region = -1,
        .client_doorbell = -1,
        .watched = {-1, -1, -1},
    };
}

/* ---- how a connection leaves ---- */

/* Asks the worker to let go of the rings; retried by the loop while the queue is full. */
static void connection_detach(struct node_control *control, struct control_connection *connection)
{
    LEAT_ASSERT(connection->state == CONTROL_LEAVING && !connection->queued);
    memset(&connection->command, 0, sizeof(connection->command));
    connection->command.kind = NODE_COMMAND_DETACH;
    connection->command.rings = connection->rings;
    connection->command.descriptor = -1;
    connection->queued =
        node_commands_push(control->queues[connection->worker], &connection->command);
}

static void connection_leave(struct node_control *control, struct control_connection *connection)
{
    connection->hung_up = true;
    if (connection->state != CONTROL_IDLE)
        return; /* when the worker is done */
    connection->state = CONTROL_LEAVING;
    if (connection->attached)
        connection_detach(control, connection);
    else
        connection_free(control, connection);
}

static void connection_look(struct node_control *control, struct control_connection *connection)
{
    if (connection->state == CONTROL_LEAVING && !connection->queued) {
        connection_detach(control, connection);
        return;
    }
    if (!connection->queued ||
        !atomic_load_explicit(&connection->command.done, memory_order_acquire))
        return;
    connection->is_held =
        connection->command.remote.committed_pos != 0 && !segments_answer(control, connection);
    if (connection->is_held)
        return;
    connection->queued = false;
    if (connection->state == CONTROL_LEAVING) {
        connection->attached = false;
        __atomic_store_n(&connection->rings->answers->closed.value, (uint64_t)(int64_t)LEAT_ECLOSED,
                         __ATOMIC_RELEASE);
        connection_free(control, connection);
        return;
    }
    bool stays = serve_done(control, connection);
    if (connection->queued)
        return; /* it goes on at another worker */
    connection->state = CONTROL_IDLE;
    if (!stays || connection->hung_up)
        connection_leave(control, connection);
}

/* ---- the loop ---- */

struct loop_wait {
    struct pollfd polls[RESERVE_MAX + CONTROL_CONNECTIONS_MAX + 2];
    uint32_t connection[RESERVE_MAX + CONTROL_CONNECTIONS_MAX + 2];
    nfds_t count;
    bool commands_out, holds;
};

static void loop_fill(struct node_control *control, struct loop_wait *wait)
{
    wait->polls[0] =
        (struct pollfd){.fd = control->stopping ? -1 : control->wake, .events = POLLIN};
    bool accepts = !control->stopping && control->now_ns >= control->accept_again_ns;
    wait->polls[1] = (struct pollfd){.fd = accepts ? control->listener : -1, .events = POLLIN};
    wait->count = 2;
    wait->commands_out = wait->holds = false;
    for (uint32_t i = 0; i < connection_count(control); i++) {
        const struct control_connection *connection = connection_at(control, i);
        /* segments_tick() says when a reply that waits for a segment needs a look */
        wait->holds |= connection->is_held;
        wait->commands_out |= (connection->state == CONTROL_BUSY && !connection->is_held) ||
                              connection->state == CONTROL_LEAVING;
        if (connection->state == CONTROL_FREE || connection->hung_up)
            continue;
        short events = POLLRDHUP | (connection->state == CONTROL_IDLE ? POLLIN : 0);
        wait->connection[wait->count] = i;
        wait->polls[wait->count++] =
            (struct pollfd){.fd = connection->descriptor, .events = events};
    }
}

static void loop_serve(struct node_control *control, const struct loop_wait *wait)
{
    for (nfds_t i = 2; i < wait->count; i++) {
        struct control_connection *connection = connection_at(control, wait->connection[i]);
        short events = wait->polls[i].revents;
        connection->hung_up |= (events & POLLHUP) != 0;
        if (connection->state == CONTROL_IDLE && (events & POLLIN) &&
            !serve_request(control, connection))
            connection_leave(control, connection);
        else if (connection->state != CONTROL_FREE &&
                 (events & (POLLHUP | POLLERR | POLLNVAL | POLLRDHUP)))
            connection_leave(control, connection);
    }
}

static void loop_look(struct node_control *control)
{
    for (uint32_t i = 0; i < connection_count(control); i++) {
        struct control_connection *connection = connection_at(control, i);
        if (connection->state == CONTROL_FREE)
            continue;
        audit_appends(control, connection);
        connection_look(control, connection);
        if (connection->state == CONTROL_IDLE &&
            (control->stopping || (!connection->attached && !connection->is_keeper &&
                                   control->now_ns - connection->heard_ns > CONTROL_IDLE_NS)))
            connection_leave(control, connection);
    }
    while (control->connections_high > 0 &&
           control->connections[control->connections_high - 1].state == CONTROL_FREE)
        control->connections_high--;
}

/* The clients of a copy that makes way attach again (lifecycle/caches.c). */
static void loop_dismiss(struct node_control *control)
{
    const unsigned words = CONTROL_CONNECTIONS_MAX / 64;
    _Static_assert(sizeof(control->queues[0]->dismissed) * 8 == CONTROL_CONNECTIONS_MAX,
                   "a bit each");
    for (unsigned i = 0; i < control->config->worker_count * words; i++) {
        _Atomic uint64_t *word = &control->queues[i / words]->dismissed[i % words];
        for (uint64_t bits = *word ? atomic_exchange(word, 0) : 0; bits != 0; bits &= bits - 1) {
            struct control_connection *connection =
                &control->connections[i % words * 64 + (unsigned)__builtin_ctzll(bits)];
            if (connection->attached)
                connection_leave(control, connection);
        }
    }
}

static void loop_segments(struct node_control *control)
{
    segments_tick(control);
    for (uint32_t i = 0; i < control->connections_high && control->segments.high > 0; i++) {
        struct control_connection *connection = &control->connections[i];
        if (connection->awaits_order && connection->state == CONTROL_IDLE &&
            !serve_order(control, connection))
            connection_leave(control, connection);
    }
}

static struct timespec loop_timeout(const struct node_control *control,
                                    const struct loop_wait *wait)
{
    uint64_t timeout_ns = wait->commands_out ? LOOK_NS
                          : wait->holds      ? SEGMENTS_HOLD_NS
                                             : 1000000000;
    if (control->segments.wait_ns < timeout_ns)
        timeout_ns = control->segments.wait_ns;
    return (struct timespec){(time_t)(timeout_ns / 1000000000), (long)(timeout_ns % 1000000000)};
}

static void *control_thread(void *context)
{
    struct node_control *control = context;
    struct loop_wait wait;
    uint64_t stop_ns = 0;
    for (;;) {
        loop_fill(control, &wait);
        const struct timespec timeout = loop_timeout(control, &wait);
        int ready = ppoll(wait.polls, wait.count, &timeout, NULL);
        control->now_ns = leat_now_ns(CLOCK_MONOTONIC);
        if (ready > 0 && wait.polls[0].revents && !control->stopping) {
            control->stopping = true;
            stop_ns = control->now_ns + CONTROL_STOP_NS;
        }
        if (ready > 0)
            loop_serve(control, &wait);
        if (ready > 0 && !control->stopping && (wait.polls[1].revents & POLLIN))
            connection_accept(control);
        loop_dismiss(control);
        loop_look(control);
        loop_segments(control);
        left_look(&control->left, control->now_ns);
        socket_check(control);
        audit_tick(control, control->stopping);
        if (control->stopping && (all_have_left(control) || control->now_ns > stop_ns))
            return NULL;
    }
}

/* ---- start and stop ---- */

static int thread_start(struct node_control *control)
{
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before); /* signals are the main thread's */
    int rc = pthread_create(&control->thread, NULL, control_thread, control);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return rc == 0 ? LEAT_OK : LEAT_ESYSTEM;
}

/* The key outlasts the data directory, and the file another configuration. In doubt it is a drill,
 * whose keeper does no harm. */
static bool is_drill(const struct leat_config *config)
{
    char path[LEAT_CONFIG_TEXT_BYTES + sizeof("/drill")];
    struct stat file;
    (void)snprintf(path, sizeof(path), "%s/drill", config->data_dir);
    return config->is_drill ||
           (config->data_dir[0] != 0 && (lstat(path, &file) == 0 || errno != ENOENT));
}

int node_control_start(const struct leat_config *config, const struct leat_uuid *instance,
                       struct node_commands *const *queues, struct node_control **ret_control,
                       char *error, unsigned error_bytes)
{
    struct control_with_reserve *whole = calloc(1, sizeof(*whole));
    if (!whole) {
        snprintf(error, error_bytes, "out of memory for the control socket");
        return LEAT_ENOMEM;
    }
    struct node_control *control = &whole->control;
    control->config = config;
    control->segments.bytes_max = config->segment_cache_bytes;
    control->instance = *instance;
    control->is_drill = is_drill(config);
    LEAT_ASSERT(config->worker_count >= 1 && config->worker_count <= LEAT_WORKERS_MAX);
    for (uint32_t i = 0; i < config->worker_count; i++)
        control->queues[i] = queues[i];
    control->now_ns = leat_now_ns(CLOCK_MONOTONIC);
    snprintf(control->socket, sizeof(control->socket), "%s", config->socket);
    pthread_mutex_init(&control->socket_lock, NULL);
    control->socket_checked_ns = control->now_ns;
    control->listener = -1;
    control->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int rc = LEAT_ESYSTEM;
    if (control->wake < 0)
        snprintf(error, error_bytes, "the control socket: %s", strerror(errno));
    else if (audit_open(control, error, error_bytes) == LEAT_OK)
        rc = socket_open(control, error, error_bytes);
    if (rc == LEAT_OK) {
        rc = thread_start(control);
        if (rc == LEAT_OK) {
            *ret_control = control;
            return LEAT_OK;
        }
        snprintf(error, error_bytes, "the control thread cannot be started");
        socket_remove(control);
    }
    if (control->listener >= 0)
        close(control->listener);
    if (control->wake >= 0)
        close(control->wake);
    audit_close(control);
    free(control);
    return rc;
}

void node_control_stop(struct node_control *control)
{
    uint64_t one = 1;
    socket_remove(control); /* first: a client that comes now finds nothing and waits for a node */
    if (write(control->wake, &one, sizeof(one)) != sizeof(one))
        LEAT_ASSERT(!"an eventfd takes its first count");
    pthread_join(control->thread, NULL);
    channels_prune(control);
    close(control->listener);
    close(control->wake);
    audit_close(control);
    if (all_have_left(control))
        free(control);
    /* else a worker that does not answer still holds rings and commands: they stay mapped */
}
