/* SPDX-License-Identifier: Apache-2.0
 *
 * Calls all servers of the main site at once. A server counts as off only after a call that was
 * refused or got no answer. Each has a thread, because a lookup cannot be cancelled. A thread may
 * outlive the call. See promote.h.
 */
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

#include "standby/link.h"
#include "standby/promote.h"

#define CALL_MS       1500 /* TCP repeats a lost SYN after a second */
#define LOOKUP_NS     (10 * STANDBY_SECOND_NS)
#define POLL_US       2000u
#define ADDRESSES_MAX 64u /* of one name */
#define ADVICE        "name the servers' IP addresses with --from"

enum probe_state { PROBE_LOOKING, PROBE_CALLING, PROBE_SILENT, PROBE_ANSWERED, PROBE_FAILED };

struct probe {
    const struct standby_address *server;
    _Atomic enum probe_state state;
    char why[128]; /* of PROBE_FAILED */
};

/* What a site that is off can cause. Any other error is this host's. */
static bool is_silence(int error)
{
    return error == ECONNREFUSED || error == ETIMEDOUT || error == EHOSTUNREACH ||
           error == EHOSTDOWN || error == ENETUNREACH;
}

/* Returns 0 if a call is accepted, or else an errno. */
static int calls_await(struct pollfd *calls, unsigned count)
{
    const uint64_t until_ns = standby_now_ns() + CALL_MS * STANDBY_MS_NS;
    int outcome = ETIMEDOUT;
    unsigned open_count = count;
    for (uint64_t now_ns; open_count > 0 && (now_ns = standby_now_ns()) < until_ns;) {
        if (poll(calls, count, (int)((until_ns - now_ns) / STANDBY_MS_NS) + 1) < 0 &&
            errno != EINTR)
            return errno;
        for (struct pollfd *call = calls; call < calls + count; call++) {
            int error = 0;
            if (call->fd < 0 || call->revents == 0)
                continue;
            if (getsockopt(call->fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof(error)}))
                error = errno;
            if (error == 0)
                return 0;
            outcome = is_silence(error) ? outcome : error;
            close(call->fd);
            call->fd = -1;
            open_count--;
        }
    }
    return outcome;
}

/* The same for all addresses of a name. This host may lack one of their families, but not all. */
static int addresses_call(const struct addrinfo *all)
{
    struct pollfd calls[ADDRESSES_MAX];
    unsigned count = 0, lacking = 0, tried = 0;
    int failure = 0;
    for (const struct addrinfo *one = all; one; one = one->ai_next, tried++) {
        if (count == ADDRESSES_MAX) {
            failure = E2BIG;
            break;
        }
        int call = socket(one->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (call >= 0 &&
            (connect(call, one->ai_addr, one->ai_addrlen) == 0 || errno == EINPROGRESS)) {
            calls[count++] = (struct pollfd){call, POLLOUT, 0};
            continue;
        }
        if (errno == EAFNOSUPPORT || errno == EADDRNOTAVAIL)
            lacking++;
        else if (!is_silence(errno))
            failure = errno;
        if (call >= 0)
            close(call);
    }
    int outcome = lacking == tried ? EADDRNOTAVAIL : calls_await(calls, count);
    for (unsigned i = 0; i < count; i++) {
        if (calls[i].fd >= 0)
            close(calls[i].fd);
    }
    return outcome != 0 && failure != 0 ? failure : outcome;
}

static void *probe_run(void *context)
{
    struct probe *probe = context;
    struct addrinfo *all = NULL;
    int rc = standby_look_up(&probe->server->endpoint, &all);
    if (rc != 0) {
        (void)snprintf(probe->why, sizeof(probe->why), "%s", gai_strerror(rc));
        probe->state = PROBE_FAILED;
        return NULL;
    }
    probe->state = PROBE_CALLING;
    int error = addresses_call(all);
    freeaddrinfo(all);
    (void)snprintf(probe->why, sizeof(probe->why), "%s", strerror(error));
    probe->state = error == 0 ? PROBE_ANSWERED : is_silence(error) ? PROBE_SILENT : PROBE_FAILED;
    return NULL;
}

static int probes_assess(const struct probe *probes, unsigned count, bool is_late, char *error)
{
    const char *doubt = NULL, *doubted = NULL;
    bool is_pending = false;
    for (const struct probe *probe = probes; probe < probes + count; probe++) {
        const enum probe_state state = probe->state;
        if (state == PROBE_ANSWERED)
            return standby_fail(error, LEAT_EINUSE,
                                "the main site's server at %s answers: stop all nodes and "
                                "servers there and keep them off, or use --drill",
                                probe->server->name);
        is_pending |= state == PROBE_CALLING || (state == PROBE_LOOKING && !is_late);
        if (!doubt && (state == PROBE_FAILED || state == PROBE_LOOKING)) {
            doubt = state == PROBE_FAILED ? probe->why : "no name server answers";
            doubted = probe->server->name;
        }
    }
    if (is_pending)
        return LEAT_EAGAIN;
    return doubt ? standby_fail(error, LEAT_ENOTFOUND,
                                "cannot tell whether the main site's server at %s is off (%s): "
                                "" ADVICE,
                                doubted, doubt)
                 : LEAT_OK;
}

int promote_probe(const char *list, char *error)
{
    static struct standby_address servers[LEAT_NODES_MAX];
    static struct probe probes[LEAT_NODES_MAX];
    const char *item = NULL;
    const unsigned count = standby_addresses_parse(list, servers, &item);
    if (count == 0)
        return standby_fail(error, LEAT_EINVAL,
                            "cannot tell whether the main site's server at '%.*s' is off (that is "
                            "not " STANDBY_ADDRESS_FORM "): " ADVICE,
                            (int)strcspn(item, ","), item);
    for (unsigned i = 0; i < count; i++) {
        pthread_t thread;
        probes[i].server = &servers[i];
        if (pthread_create(&thread, NULL, probe_run, &probes[i]) != 0)
            return standby_fail(error, LEAT_ESYSTEM, "cannot start a thread to call %s",
                                servers[i].name);
        pthread_detach(thread);
    }
    const uint64_t late_ns = standby_now_ns() + LOOKUP_NS;
    int rc;
    while ((rc = probes_assess(probes, count, standby_now_ns() >= late_ns, error)) == LEAT_EAGAIN)
        usleep(POLL_US);
    return rc;
}
