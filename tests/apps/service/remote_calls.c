/* SPDX-License-Identifier: Apache-2.0
 *
 * usage: remote_calls SOCKET NAME SESSIONS CALLS
 *
 * Opens SESSIONS sessions on a proxy. The last makes CALLS calls of 64 bytes to an echo service,
 * with 4,096 in flight, for the counts of test_service_counts.py. The sessions stay open.
 */
#include <err.h>
#include <stdlib.h>

#include "proxy/proxy.h"
#include "store/system.h"

#define IN_FLIGHT 4096u

static uint64_t opened, answered;

static void on_opened(void *owner, uint64_t session, uint64_t last_number)
{
    (void)owner, (void)session, (void)last_number;
    opened++;
}

static void on_reply(void *owner, uint64_t number, uint64_t offset, int error, struct span value)
{
    (void)owner, (void)offset;
    if (error != LEAT_OK || number != ++answered || memcmp(value.data, &number, 8) != 0)
        errx(1, "a reply is wrong, or out of order");
}

static void on_ended(void *owner, int error, bool is_resumable, const char *why)
{
    (void)owner, (void)error, (void)is_resumable;
    errx(1, "a session has ended: %s", why);
}

static void step(struct proxy *proxy)
{
    system_sleep(proxy_descriptor(proxy), -1, lesser(proxy_step(proxy), 10 * MILLISECOND));
}

static void make_calls(struct proxy *proxy, struct proxy_session *session, uint64_t count)
{
    for (uint64_t command[8] = {1}; answered < count;) {
        while (command[0] <= count && command[0] - answered <= IN_FLIGHT &&
               proxy_call(session, command[0], (struct span){command, sizeof(command)}, 0) == 0)
            command[0]++;
        uint64_t before = answered, wait_ns = proxy_step(proxy);
        if (answered == before)
            system_sleep(proxy_descriptor(proxy), -1, wait_ns);
    }
}

int main(int argc, char **argv)
{
    static const struct proxy_handlers handlers = {
        .opened = on_opened, .reply = on_reply, .ended = on_ended};
    struct proxy_session *session = NULL;
    struct proxy *proxy;
    char why[256];
    if (argc != 5)
        errx(2, "usage: remote_calls SOCKET NAME SESSIONS CALLS");
    if (proxy_open(argv[1], argv[2], &handlers, &proxy, why, sizeof(why)) != LEAT_OK)
        errx(1, "%s", why);
    uint64_t count = strtoull(argv[3], NULL, 10);
    for (uint64_t i = 0; i < count; i++) {
        const struct proxy_request request = {.user = (uint32_t)i, .timeout_ns = 3600 * SECOND};
        int rc;
        while ((rc = proxy_attach(proxy, &request, NULL, &session)) == LEAT_EAGAIN)
            step(proxy);
        if (rc != LEAT_OK)
            errx(1, "cannot attach: %s", leat_error_text(rc));
    }
    while (opened < count)
        step(proxy);
    make_calls(proxy, session, strtoull(argv[4], NULL, 10));
    proxy_close(proxy);
    return 0;
}
