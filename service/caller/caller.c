/* SPDX-License-Identifier: Apache-2.0
 *
 * Opens and closes a caller. See caller_private.h.
 * Tests: tests/apps/service/test_service_sessions.py.
 */
#include <stdio.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "caller/caller_private.h"
#include "leat/async.h"
#include "machine/sessions.h"

#define TIMEOUT_NS    (30 * SECOND)
#define IN_FLIGHT     4096u
#define IN_FLIGHT_MAX 32768u
#define ATTACH_NS     (5 * SECOND)
#define CLOSE_NS      (2 * SECOND)

#define TIMEOUT_VARIABLE "LEAT_SESSION_TIMEOUT_SECONDS"

#define KNOWN_FLAGS                                                                                \
    ((uint32_t)(LEAT_CALLER_EVENTS | LEAT_CALLER_DIRECT | LEAT_CALLER_TLS |                        \
                LEAT_CALLER_QUERIES_ONLY | LEAT_CALLER_SESSIONS))

static const struct leat_caller_remote_options *
remote_options(const struct leat_caller_options *options)
{
    static const struct leat_caller_remote_options none;
    return options->size >= sizeof(none) ? (const struct leat_caller_remote_options *)options
                                         : &none;
}

/* A debugger also stops the thread that keeps the sessions alive. */
static int take_environment(struct leat_caller *caller)
{
    const char *text = secure_getenv(TIMEOUT_VARIABLE);
    if (!text || !text[0])
        return LEAT_OK;
    uint64_t seconds = text[strspn(text, "0123456789")] == 0 ? strtoull(text, NULL, 10) : 0;
    if (seconds == 0 || seconds > SESSION_TIMEOUT_MAX_NS / SECOND)
        return store_explain(&caller->store, LEAT_EINVAL,
                             "$" TIMEOUT_VARIABLE " is '%.40s', expected a number from 1 to 3600",
                             text);
    caller->least_session_timeout_ns = seconds * SECOND;
    caller->session_timeout_ns = greater(caller->session_timeout_ns, seconds * SECOND);
    return LEAT_OK;
}

static int take_options(struct leat_caller *caller, const struct leat_caller_options *options)
{
    const struct leat_caller_remote_options *remote = remote_options(options);
    struct store *store = &caller->store;
    caller->timeout_ns = options->timeout_ns != 0 ? options->timeout_ns : TIMEOUT_NS;
    caller->session_timeout_ns =
        options->session_timeout_ns != 0 ? options->session_timeout_ns : SESSION_TIMEOUT_NS;
    caller->spin_ns = options->spin_ns;
    caller->in_flight_max = options->in_flight_max != 0 ? options->in_flight_max : IN_FLIGHT;
    caller->wants_events = options->flags & LEAT_CALLER_EVENTS;
    caller->has_many = options->flags & LEAT_CALLER_SESSIONS;
    caller->is_direct = (options->flags & LEAT_CALLER_DIRECT) && !remote->gateways;
    caller->window_bytes = caller->has_many ? SESSION_BYTES : INBOX_BYTES;
    if (caller->has_many && (options->flags & LEAT_CALLER_QUERIES_ONLY))
        return store_explain(store, LEAT_EINVAL,
                             "a caller that is only for queries has no sessions");
    if (caller->session_timeout_ns < SESSION_TIMEOUT_MIN_NS ||
        caller->session_timeout_ns > SESSION_TIMEOUT_MAX_NS)
        return store_explain(store, LEAT_EINVAL,
                             "the session's timeout is %g s, expected 1 s to 1 h",
                             (double)caller->session_timeout_ns / SECOND);
    if (!remote->gateways &&
        (remote->user || remote->password || remote->ca_file || (options->flags & LEAT_CALLER_TLS)))
        return store_explain(store, LEAT_EINVAL, "a login and TLS need gateways");
    if (caller->in_flight_max > IN_FLIGHT_MAX)
        return store_explain(store, LEAT_EINVAL,
                             "the limit of calls in flight is %u, expected at most %u",
                             caller->in_flight_max, IN_FLIGHT_MAX);
    if (!caller->has_many && options->label && strlen(options->label) > SESSION_LABEL_BYTES)
        return store_explain(store, LEAT_EINVAL, "the label has more than %u bytes",
                             SESSION_LABEL_BYTES);
    while (caller->queries.deadline_mask + 1 < caller->in_flight_max)
        caller->queries.deadline_mask = 2 * caller->queries.deadline_mask + 1;
    caller->slots = calloc(caller->has_many ? CALLER_SLOTS : 1, sizeof(struct caller_session *));
    return caller->slots ? take_environment(caller) : LEAT_ENOMEM;
}

/* ---- opening ---- */

/* A missing node fails the open after ATTACH_NS. One that is only slow, or closes the connection
 * for lack of room, because hundreds of callers start together, has the caller's whole timeout. */
static int caller_attach(struct leat_caller *caller, const struct leat_caller_options *options,
                         uint64_t deadline_ns)
{
    struct leat_options attach = {
        .socket = options->socket,
        .ring_bytes = LEAT_RING_ON_DEMAND,
        .in_flight_max =
            (uint32_t)greater(2ull * caller->in_flight_max, caller->has_many ? IN_FLIGHT : 64),
        .attach_timeout_ns = lesser(caller->timeout_ns, ATTACH_NS)};
    for (;;) {
        int rc = store_open(&caller->store, &attach, options->name, caller->timeout_ns);
        uint64_t now_ns = system_now_ns();
        if ((rc != LEAT_EDEADLINE && rc != LEAT_ECLOSED) || now_ns >= deadline_ns)
            return rc;
        store_close(&caller->store);
        attach.attach_timeout_ns = lesser(deadline_ns - now_ns, ATTACH_NS);
    }
}

static int connect_locally(struct leat_caller *caller, const struct leat_caller_options *options)
{
    const struct local_options local = {!caller->has_many, caller->is_direct,
                                        caller->in_flight_max};
    if (options->flags & LEAT_CALLER_QUERIES_ONLY)
        return store_find(&caller->store, options->socket, options->name, caller->timeout_ns);
    int rc = caller_attach(caller, options, time_after(system_now_ns(), caller->timeout_ns));
    return rc == LEAT_OK ? local_open(&caller->store, &local, &caller_handlers, &caller->proxy)
                         : rc;
}

static int connect_remotely(struct leat_caller *caller,
                            const struct leat_caller_remote_options *options)
{
    const struct remote_handlers handlers = {caller_handlers, caller, query_end};
    char why[REMOTE_WHY_BYTES];
    snprintf(caller->store.name, sizeof(caller->store.name), "%s",
             options->base.name ? options->base.name : "");
    int rc = remote_open(options, caller->session_timeout_ns, &handlers, &caller->remote, why);
    return rc != LEAT_OK ? store_explain(&caller->store, rc, "%s", why) : LEAT_OK;
}

/* The caller's own client may not wait any more, so another one reads the control record. */
static void explain_silence(struct store *own)
{
    struct store *store = malloc(sizeof(*store));
    const struct leat_options attach = {.socket = own->socket, .attach_timeout_ns = SECOND};
    if (!store)
        return;
    if (store_open(store, &attach, own->name, SECOND) == LEAT_OK &&
        control_load(store) == LEAT_OK) {
        const struct control *control = &store->control;
        const struct fault *fault =
            control->halt.kind != FAULT_NONE ? &control->halt : &control->failure;
        if (fault->kind != FAULT_NONE)
            store_explain(own, LEAT_EDEADLINE, "no process of the service '%s' has answered: %s",
                          own->name, fault->text);
    }
    store_close(store);
    free(store);
}

static int open_sole_session(struct leat_caller *caller, const char *label)
{
    const struct leat_session_options options = {.size = sizeof(options), .label = label};
    pthread_mutex_lock(&caller->lock);
    int rc = session_add(caller, &options, true, &caller->sole);
    if (rc == LEAT_OK && caller->proxy)
        local_connect_ring(caller->proxy, &caller->lock, true);
    caller_republish(caller);
    pthread_mutex_unlock(&caller->lock);
    if (rc == LEAT_EDEADLINE && caller->proxy)
        explain_silence(&caller->store);
    return rc;
}

static int caller_connect(struct leat_caller *caller, const struct leat_caller_options *options)
{
    if (caller->keeper_wake < 0 || caller->sleeper_wake < 0)
        return LEAT_ESYSTEM;
    int rc = remote_options(options)->gateways ? connect_remotely(caller, remote_options(options))
                                               : connect_locally(caller, options);
    if (rc == LEAT_OK && !caller->has_many && !(options->flags & LEAT_CALLER_QUERIES_ONLY))
        rc = open_sole_session(caller, options->label);
    if (rc == LEAT_EACCESS && !caller->remote && !(options->flags & LEAT_CALLER_QUERIES_ONLY))
        store_explain(&caller->store, rc, "this user may not call '%s': see 'leat service allow'",
                      caller->store.name);
    return rc == LEAT_OK ? keeper_start(caller) : rc;
}

int leat_caller_open(const struct leat_caller_options *options, struct leat_caller **ret_caller,
                     uint64_t *ret_session)
{
    if (!options || options->size < sizeof(*options) || (options->flags & ~KNOWN_FLAGS))
        return LEAT_EINVAL;
    struct leat_caller *caller = calloc(1, sizeof(*caller));
    if (!caller)
        return LEAT_ENOMEM;
    pthread_mutex_init(&caller->lock, NULL);
    system_count_forks();
    caller->forks = system_forks;
    caller->deadline_ns = UINT64_MAX;
    caller->nobody = (struct caller_session){.state = CALLER_CLOSED, .widen_bytes = INT64_MAX};
    caller->watch.descriptor = -1;
    caller->keeper_wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    caller->sleeper_wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int rc = take_options(caller, options);
    if (rc == LEAT_OK)
        rc = caller_connect(caller, options);
    if (rc != LEAT_OK) {
        if (options->explanation)
            snprintf(options->explanation, options->explanation_bytes, "%s",
                     store_why(&caller->store, rc));
        leat_caller_close(caller);
        return rc;
    }
    if (ret_session)
        *ret_session = caller->sole ? caller->sole->id : 0;
    *ret_caller = caller;
    return LEAT_OK;
}

/* ---- closing ---- */

static bool is_settled(const struct leat_caller *caller)
{
    return caller->remote ? remote_is_settled(caller->remote) : local_is_settled(caller->proxy);
}

/* A gateway closes a session whose `opened` its caller has not waited for. */
static void sessions_close(struct leat_caller *caller)
{
    const uint64_t deadline_ns = system_now_ns() + CLOSE_NS;
    if (!caller->proxy && (!caller->remote || caller->opened_ns == 0))
        return;
    (void)leat_caller_claim(caller, 0, NULL);
    pthread_mutex_lock(&caller->lock);
    for (uint32_t slot = 0; slot < caller->slot_end; slot++) {
        struct caller_session *session = caller->slots[slot];
        if (session && caller->remote) /* its `closed` comes behind all its output */
            session_widen(session, INT64_MAX / 2);
        if (session)
            session_close(session);
        if (caller->remote && caller->slots[slot]) /* the program takes no more replies */
            remote_end(session->remote, false);
    }
    for (uint64_t now_ns; !is_settled(caller) && (now_ns = system_now_ns()) < deadline_ns;)
        caller_await(caller, is_settled,
                     lesser(deadline_ns - now_ns, caller->remote ? UINT64_MAX : MILLISECOND));
    pthread_mutex_unlock(&caller->lock);
}

/* Returns how many calls had no reply taken. */
static uint64_t sessions_release(struct leat_caller *caller)
{
    uint64_t unknown = inbox_release(caller);
    for (uint32_t slot = 0; slot < caller->slot_end; slot++) {
        struct caller_session *session = caller->slots[slot];
        if (!session || session == caller->sole)
            continue;
        unknown += session->sent - session->taken;
        session_free(session);
    }
    if (caller->sole) {
        unknown += caller->sole->sent - caller->sole->taken;
        session_free(caller->sole);
    }
    free(caller->slots);
    return unknown;
}

static void descriptor_close(int descriptor)
{
    if (descriptor >= 0)
        close(descriptor);
}

unsigned leat_caller_close(struct leat_caller *caller)
{
    if (!caller || caller->forks != system_forks)
        return 0; /* after fork(), the keeper's changes may be half made */
    keeper_stop(caller);
    sessions_close(caller);
    if (caller->remote)
        remote_close(caller->remote);
    if (caller->proxy)
        proxy_close(caller->proxy);
    uint64_t unknown = sessions_release(caller);
    asker_close(caller->queries.asker);
    store_close(&caller->store);
    descriptor_close(caller->keeper_wake);
    descriptor_close(caller->sleeper_wake);
    descriptor_close(caller->watch.descriptor);
    descriptor_close(caller->watch.descriptor >= 0 ? caller->watch.event : -1);
    free(caller->draft.bytes);
    free(caller->queries.deadlines_ns);
    free(caller);
    return (unsigned)unknown;
}
