/* SPDX-License-Identifier: Apache-2.0
 *
 * Calls all servers of the main site at once. Each has a thread, because a name server that was
 * lost with the site would hold up the promotion. A thread may outlive the call. See promote.h.
 */
#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/system/now.h"
#include "standby/promote.h"

#define DEFAULT_PORT "7500"
#define POLL_US      2000u

enum probe_state { PROBE_CALLING, PROBE_SILENT, PROBE_ANSWERED };

struct probe {
    const char *server; /* HOST, HOST:PORT or [IPV6]:PORT */
    _Atomic enum probe_state state;
};

static bool address_answers(const struct addrinfo *address)
{
    int descriptor = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool answers =
        descriptor >= 0 && connect(descriptor, address->ai_addr, address->ai_addrlen) == 0;
    if (descriptor >= 0)
        close(descriptor);
    return answers;
}

static void *probe_run(void *context)
{
    struct probe *probe = context;
    char text[STANDBY_FROM_BYTES];
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *all = NULL;
    (void)snprintf(text, sizeof(text), "%s", probe->server);
    char *host = text + (text[0] == '['), *end = host + strcspn(host, host == text ? ":" : "]");
    const char *colon = strchr(end, ':');
    *end = 0;
    bool answers = false;
    if (getaddrinfo(host, colon ? colon + 1 : DEFAULT_PORT, &hints, &all) == 0) {
        for (const struct addrinfo *one = all; one && !answers; one = one->ai_next)
            answers = address_answers(one);
        freeaddrinfo(all);
    }
    probe->state = answers ? PROBE_ANSWERED : PROBE_SILENT;
    return NULL;
}

int promote_probe(const char *servers, uint64_t timeout_ns, char *error)
{
    static char list[STANDBY_FROM_BYTES];
    static struct probe probes[STANDBY_FROM_BYTES / 2];
    unsigned count = 0;
    char *rest = NULL;
    (void)snprintf(list, sizeof(list), "%s", servers);
    for (char *word = strtok_r(list, ", ", &rest); word; word = strtok_r(NULL, ", ", &rest)) {
        pthread_t thread;
        probes[count].server = word;
        if (pthread_create(&thread, NULL, probe_run, &probes[count++]) != 0)
            return standby_fail(error, LEAT_ESYSTEM, "cannot start a thread to call %s", word);
        pthread_detach(thread);
    }
    for (uint64_t began_ns = leat_now_ns(CLOCK_MONOTONIC);; usleep(POLL_US)) {
        unsigned calling = 0;
        for (unsigned i = 0; i < count; i++) {
            enum probe_state state = probes[i].state;
            if (state == PROBE_ANSWERED)
                return standby_fail(error, LEAT_EINUSE,
                                    "the main site's server at %s answers: stop all nodes and "
                                    "servers there and keep them off, or use --drill",
                                    probes[i].server);
            calling += state == PROBE_CALLING;
        }
        if (calling == 0 || leat_now_ns(CLOCK_MONOTONIC) - began_ns >= timeout_ns)
            return LEAT_OK;
    }
}
