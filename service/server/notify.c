/* SPDX-License-Identifier: Apache-2.0
 *
 * Tells systemd of a live server's state, by the protocol of sd_notify(3). It sends the datagrams
 * itself, so that the programs of five languages need not load libsystemd and its dependencies.
 *
 * - The process is ready when its role is no longer LOADING. A halted one is ready too: it can only
 *   wait for an operator, and its status line says why.
 * - A restore can take hours without a call of the library, so the first message lifts the unit's
 *   start timeout. A program that never serves still times out.
 * - If SIGTERM would kill the process, the server leaves its service first, and the signal follows.
 *
 * A process has one unit, so only one server at a time does this: `owner`. Its thread alone uses
 * the other variables. Tests: tests/apps/service/test_service_unit.py.
 */
#include "server/notify.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "server/server_private.h"

#define LIFT_TIMEOUT "EXTEND_TIMEOUT_USEC=31536000000000\n" /* a year */
#define READY        "READY=1\n"
#define REASON_BYTES 512

static _Atomic(struct leat_server *) owner;
/* The same, until the handler of SIGTERM or notify_end takes it. */
static _Atomic(struct leat_server *) stoppable;
static _Atomic pid_t owner_pid;

static struct {
    bool is_ready, is_connected;
    int role;
    char reason[REASON_BYTES]; /* of a halt */
} told;

static void send_status(const char *first, const char *status, const char *detail)
{
    const char *path = secure_getenv("NOTIFY_SOCKET");
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char text[2 * REASON_BYTES];
    size_t length = path ? strlen(path) : 0;
    if (length == 0 || length >= sizeof(address.sun_path) || !strchr("/@", path[0]))
        return;
    memcpy(address.sun_path, path, length);
    address.sun_path[0] = path[0] == '@' ? 0 : '/';
    snprintf(text, sizeof(text), "%sSTATUS=%s%s%.*s", first, status, detail[0] ? ": " : "",
             (int)strcspn(detail, "\n"), detail);
    int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0)
        return;
    /* Only what the start depends on is worth a wait for a busy systemd. */
    while (sendto(descriptor, text, strlen(text), MSG_NOSIGNAL | (first[0] ? 0 : MSG_DONTWAIT),
                  (const struct sockaddr *)&address,
                  (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length)) < 0 &&
           errno == EINTR)
        continue;
    close(descriptor);
}

/* SA_RESETHAND has restored the default action, so a second SIGTERM ends the process at once. */
static void take_sigterm(int number)
{
    int saved = errno;
    struct leat_server *server = owner_pid == getpid() ? atomic_exchange(&stoppable, NULL) : NULL;
    if (server) /* NOLINTNEXTLINE(bugprone-signal-handler): leat/server.h allows it */
        (void)leat_server_ask(server, LEAT_ASK_STOP, 0, 0);
    else
        (void)raise(number);
    errno = saved;
}

static void catch_sigterm(struct leat_server *server)
{
    const struct sigaction action = {.sa_handler = take_sigterm,
                                     .sa_flags = (int)(SA_RESETHAND | SA_RESTART | SA_ONSTACK)};
    struct sigaction before;
    owner_pid = getpid();
    stoppable = server;
    if (sigaction(SIGTERM, NULL, &before) == 0 && before.sa_handler == SIG_DFL)
        (void)sigaction(SIGTERM, &action, NULL);
}

static bool becomes_owner(struct leat_server *server)
{
    const char *wanted = secure_getenv("LEAT_NOTIFY");
    struct leat_server *none = NULL;
    return server->driver == &live_driver && wanted && strcmp(wanted, "1") == 0 &&
           atomic_compare_exchange_strong(&owner, &none, server);
}

void notify_take(struct leat_server *server, const struct leat_input *input)
{
    static const char *const roles[] = {[LEAT_SERVER_LOADING] = "loading",
                                        [LEAT_SERVER_STANDBY] = "standby",
                                        [LEAT_SERVER_PUBLISHER] = "publisher",
                                        [LEAT_SERVER_HALTED] = "halted"};
    if (becomes_owner(server)) {
        catch_sigterm(server);
        told.role = LEAT_SERVER_LOADING;
        told.is_connected = false;
        send_status(told.is_ready ? "" : LIFT_TIMEOUT, roles[told.role], "");
    }
    if (owner != server)
        return;
    if (input->kind == LEAT_INPUT_RESTORE) { /* no news of the connection comes until it ends */
        if (told.role == LEAT_SERVER_LOADING)
            send_status("", roles[told.role], "restoring the state");
        return;
    }
    if (input->kind == LEAT_INPUT_ROLE) {
        told.role = input->code;
        snprintf(told.reason, sizeof(told.reason), "%.*s", (int)input->length,
                 input->length > 0 ? (const char *)input->data : "");
    } else {
        told.is_connected = input->code == 1;
    }
    bool becomes_ready = !told.is_ready && told.role != LEAT_SERVER_LOADING;
    told.is_ready |= becomes_ready;
    send_status(becomes_ready ? READY : "", roles[told.role],
                told.role == LEAT_SERVER_HALTED ? told.reason
                : told.is_connected ? ""
                                    : "the node is down, or the commands have no leader");
}

void notify_end(struct leat_server *server, const char *why)
{
    if (owner != server || owner_pid != getpid())
        return;
    send_status("", "stopped", why ? why : "");
    /* The handler may still be using the server, so this must not return. */
    while (!atomic_exchange(&stoppable, NULL)) {
        (void)kill(getpid(), SIGTERM);
        pause();
    }
    owner = NULL;
}
