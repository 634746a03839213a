/* SPDX-License-Identifier: Apache-2.0
 *
 * usage: idle_remotes SOCKET NAME COUNT
 *
 * Keeps COUNT idle sessions on a proxy, as a gateway does for remote callers, and prints "open".
 * When its input ends, each session makes a call and moves to a second proxy before it has the
 * reply. It gets that there, and closes. Then the program prints its peak memory in KiB.
 */
#include <err.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "machine/sessions.h"
#include "proxy/proxy.h"
#include "store/system.h"

#define FIRST_USER 7000u
#define SIGN_NS    (10 * SECOND / SESSION_KEEPALIVE_SHARE)

static struct remote_caller {
    struct proxy_session *session;
    uint64_t id, sign_ns;
} callers[SESSIONS_MAX];

static unsigned count, opened, answered, closed;
static struct proxy *proxies[2];

/* The first caller's is too long for a run. */
static struct span command_of(const struct remote_caller *caller)
{
    static const char zeros[100000];
    return caller == callers ? (struct span){zeros, sizeof(zeros)}
                             : (struct span){&caller->id, sizeof(caller->id)};
}

static void on_opened(void *owner, uint64_t session, uint64_t last_number)
{
    struct remote_caller *caller = owner;
    caller->id = session;
    if (++opened > count && last_number == 0 &&
        proxy_call(caller->session, 1, command_of(caller), 0) != LEAT_OK)
        errx(1, "a call is refused after a resume");
}

static void on_reply(void *owner, uint64_t number, uint64_t offset, int error, struct span value)
{
    struct remote_caller *caller = owner;
    (void)offset;
    if (error != LEAT_OK || number != 1 || !span_equals(value, command_of(caller)))
        errx(1, "a session has a wrong reply");
    answered++;
    proxy_end(caller->session);
}

static void on_ended(void *owner, int error, bool is_resumable, const char *why)
{
    if (error != LEAT_OK || is_resumable)
        errx(1, "a session has ended: %s", why);
    ((struct remote_caller *)owner)->session = NULL;
    closed++;
}

/* Returns true if the input has ended. */
static bool step(struct proxy *proxy)
{
    uint64_t now_ns = system_now_ns();
    for (struct remote_caller *caller = callers; caller < callers + count; caller++) {
        if (caller->session && now_ns >= caller->sign_ns) {
            proxy_heard(caller->session);
            caller->sign_ns += SIGN_NS;
        }
    }
    system_sleep(proxy_descriptor(proxy), -1, lesser(proxy_step(proxy), 10 * MILLISECOND));
    return poll(&(struct pollfd){.events = POLLIN}, 1, 0) > 0;
}

static void attach(struct proxy *proxy, unsigned index)
{
    struct remote_caller *caller = &callers[index];
    const struct proxy_request request = {
        .user = FIRST_USER + index,
        .label = {"idle", 4},
        .session = caller->id,
        .position = caller->session ? proxy_position(caller->session) : 0};
    if (caller->session)
        proxy_detach(caller->session);
    caller->sign_ns = system_now_ns() + SIGN_NS * index / count;
    int rc;
    caller->session = NULL;
    while ((rc = proxy_attach(proxy, &request, caller, &caller->session)) == LEAT_EAGAIN)
        step(proxy);
    if (rc != LEAT_OK)
        errx(1, "cannot attach: %s", leat_error_text(rc));
}

static void print_peak_memory(void)
{
    char line[128];
    FILE *status = fopen("/proc/self/status", "r");
    while (status && fgets(line, sizeof(line), status)) {
        if (strncmp(line, "VmHWM:", 6) == 0)
            printf("%lu\n", strtoul(line + 6, NULL, 10));
    }
    if (status)
        (void)fclose(status);
}

int main(int argc, char **argv)
{
    static const struct proxy_handlers handlers = {
        .opened = on_opened, .reply = on_reply, .ended = on_ended};
    char why[256];
    if (argc != 4 || (count = (unsigned)strtoul(argv[3], NULL, 10)) > SESSIONS_MAX)
        errx(2, "usage: idle_remotes SOCKET NAME COUNT");
    for (unsigned i = 0; i < 2; i++) {
        if (proxy_open(argv[1], argv[2], &handlers, &proxies[i], why, sizeof(why)) != LEAT_OK)
            errx(1, "%s", why);
    }
    for (unsigned i = 0; i < count; i++)
        attach(proxies[0], i);
    while (opened < count)
        step(proxies[0]);
    puts("open");
    (void)fflush(stdout);
    while (!step(proxies[0]))
        continue;
    static char huge[2 << 20];
    if (proxy_call(callers->session, 1, (struct span){huge, sizeof(huge)}, 0) != LEAT_ETOOBIG ||
        proxy_call(callers->session, 2, (struct span){0}, 0) != LEAT_EINVAL)
        errx(1, "a call that is too long, or leaves a gap, is not refused");
    for (struct remote_caller *caller = callers; caller < callers + count; caller++) {
        proxy_pause(caller->session, true);
        if (proxy_call(caller->session, 1, command_of(caller), 0) != LEAT_OK)
            errx(1, "a call is refused");
    }
    step(proxies[0]);
    for (unsigned i = 0; i < count; i++)
        attach(proxies[1], i);
    while (closed < count)
        step(proxies[1]);
    print_peak_memory();
    proxy_close(proxies[0]);
    proxy_close(proxies[1]);
    return answered != count;
}
