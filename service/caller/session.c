/* SPDX-License-Identifier: Apache-2.0
 *
 * Opens a caller's session, keeps it alive, and closes it. See caller_private.h.
 * Tests: tests/apps/service/test_service_sessions.py.
 */
#include <stdio.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "caller/remote.h"
#include "leat/async.h"
#include "machine/sessions.h"

#define TIMEOUT_NS         (30 * SECOND)
#define SESSION_TIMEOUT_NS (10 * SECOND)
#define IN_FLIGHT          4096u
#define IN_FLIGHT_MAX      32768u
#define KEEPER_NS          (25 * MILLISECOND)
#define KEEPER_REST_NS     (125 * MILLISECOND)
#define ATTACH_NS          (5 * SECOND)
#define CLOSE_NS           (2 * SECOND)

static void send_close(struct leat_caller *caller)
{
    uint64_t reason = caller->calls.error == LEAT_OK ? LEAT_CLOSED_BY_CALLER : LEAT_CLOSED_EXPIRED;
    if (caller->calls.state == CALLER_OPEN && route_unacknowledged(caller) > 0)
        route_acknowledge(caller); /* or those replies would be logged */
    if (calls_owe_close(&caller->calls) &&
        caller_send(caller, TAG_CLOSE, reason, (struct span){0}) == LEAT_OK)
        calls_note_close(&caller->calls);
}

static void send_keepalive(struct leat_caller *caller)
{
    if (route_unacknowledged(caller) > 0)
        route_acknowledge(caller);
    (void)caller_send(caller, TAG_KEEPALIVE, caller->calls.sent, (struct span){0});
}

/* An idle caller also reads on, so that its next reply is not behind hours of others' output. */
static bool keep(struct leat_caller *caller)
{
    if (route_wants_ring(caller))
        route_connect(caller);
    caller->polls_soon &= caller->calls.sent == caller->pumped;
    bool has_more = caller_pump(caller);
    uint64_t silent_ns = system_now_ns() - caller->sent_ns;
    if (caller->has_no_session)
        return has_more;
    if (caller->calls.error != LEAT_OK)
        send_close(caller);
    else if (calls_need_keepalive(&caller->calls, silent_ns + KEEPER_NS,
                                  caller->session_timeout_ns) &&
             leat_in_flight(caller->client) == 0)
        send_keepalive(caller);
    return has_more;
}

/* While the program both calls and polls, the keeper leaves the lock alone. If the program
 * begins no runs either, which the keeper might have to send, it also wakes less often. */
static void *keeper_run(void *context)
{
    struct leat_caller *caller = context;
    while (!atomic_load(&caller->is_closing)) {
        bool has_more = false;
        unsigned activity = atomic_exchange(&caller->activity, 0) & ~(unsigned)CALLER_KEEPER_RESTS;
        if (activity == (CALLER_SENT | CALLER_POLLED) &&
            atomic_fetch_or(&caller->activity, CALLER_KEEPER_RESTS) < CALLER_BEGAN_RUN) {
            system_sleep(-1, caller->keeper_wake, KEEPER_REST_NS);
            continue;
        }
        if ((activity & ~(unsigned)CALLER_BEGAN_RUN) != (CALLER_SENT | CALLER_POLLED)) {
            pthread_mutex_lock(&caller->lock);
            has_more = caller->remote ? remote_keep(caller) : keep(caller);
            pthread_mutex_unlock(&caller->lock);
        }
        system_sleep(-1, caller->keeper_wake, has_more ? MILLISECOND / 20 : KEEPER_NS);
    }
    return NULL;
}

static const struct leat_caller_remote_options *
remote_options(const struct leat_caller_options *options)
{
    static const struct leat_caller_remote_options none;
    return options->size >= sizeof(none) ? (const struct leat_caller_remote_options *)options
                                         : &none;
}

static int take_options(struct leat_caller *caller, const struct leat_caller_options *options)
{
    caller->has_no_session = options->flags & LEAT_CALLER_QUERIES_ONLY;
    caller->calls.session = caller->has_no_session ? 0 : system_random_id();
    caller->timeout_ns = options->timeout_ns != 0 ? options->timeout_ns : TIMEOUT_NS;
    caller->session_timeout_ns =
        options->session_timeout_ns != 0 ? options->session_timeout_ns : SESSION_TIMEOUT_NS;
    caller->route.connect_ns = UINT64_MAX; /* the first attempt is not the keeper's */
    caller->spin_ns = options->spin_ns;
    caller->in_flight_max = options->in_flight_max != 0 ? options->in_flight_max : IN_FLIGHT;
    caller->wants_events = options->flags & LEAT_CALLER_EVENTS;
    caller->is_direct = options->flags & LEAT_CALLER_DIRECT;
    if (caller->session_timeout_ns < SESSION_TIMEOUT_MIN_NS ||
        caller->session_timeout_ns > SESSION_TIMEOUT_MAX_NS)
        return store_explain(&caller->store, LEAT_EINVAL,
                             "the session's timeout is %g s, expected 1 s to 1 h",
                             (double)caller->session_timeout_ns / SECOND);
    const struct leat_caller_remote_options *remote = remote_options(options);
    if (!remote->gateways &&
        (remote->user || remote->password || remote->ca_file || (options->flags & LEAT_CALLER_TLS)))
        return store_explain(&caller->store, LEAT_EINVAL, "a login and TLS need gateways");
    if (caller->in_flight_max > IN_FLIGHT_MAX)
        return store_explain(&caller->store, LEAT_EINVAL,
                             "the limit of calls in flight is %u, expected at most %u",
                             caller->in_flight_max, IN_FLIGHT_MAX);
    if (options->label && strlen(options->label) > SESSION_LABEL_BYTES)
        return store_explain(&caller->store, LEAT_EINVAL, "the label has more than %u bytes",
                             SESSION_LABEL_BYTES);
    while (caller->deadline_mask + 1 < caller->in_flight_max)
        caller->deadline_mask = 2 * caller->deadline_mask + 1;
    caller->deadlines_ns = calloc(caller->deadline_mask + 1, sizeof(uint64_t));
    return caller->deadlines_ns ? LEAT_OK : LEAT_ENOMEM;
}

static bool is_answered(const struct leat_caller *caller)
{
    return caller->calls.state != CALLER_NEW && caller->calls.state != CALLER_OPENING;
}

/* The caller's own client may not wait any more, so another one reads the control record. */
static int explain_silence(struct store *own)
{
    struct store *store = malloc(sizeof(*store));
    const struct leat_options attach = {.socket = own->socket, .attach_timeout_ns = SECOND};
    const char *cause = "see 'leat service info'";
    if (!store)
        return LEAT_EDEADLINE;
    if (store_open(store, &attach, own->name, SECOND) == LEAT_OK &&
        control_load(store) == LEAT_OK) {
        const struct control *control = &store->control;
        const struct fault *fault =
            control->halt.kind != FAULT_NONE ? &control->halt : &control->failure;
        cause = fault->kind != FAULT_NONE ? fault->text : cause;
    }
    store_explain(own, LEAT_EDEADLINE, "no process of the service '%s' has answered: %s", own->name,
                  cause);
    store_close(store);
    free(store);
    return LEAT_EDEADLINE;
}

static int keeper_start(struct leat_caller *caller)
{
    if (system_thread(&caller->keeper, keeper_run, caller) != LEAT_OK)
        return LEAT_ESYSTEM;
    caller->pid = getpid();
    return LEAT_OK;
}

static int session_begin(struct leat_caller *caller, const char *label, uint64_t deadline_ns)
{
    for (uint64_t now_ns; !is_answered(caller) && (now_ns = system_now_ns()) < deadline_ns;) {
        if (caller->calls.state == CALLER_OPENING) {
            caller_await(caller, is_answered, deadline_ns - now_ns);
        } else if (caller_send(caller, TAG_OPEN, caller->session_timeout_ns,
                               (struct span){label, strlen(label)}) != LEAT_OK) {
            caller_await(caller, is_answered, MILLISECOND);
        } else {
            caller_move(&caller->calls.state, CALLER_OPENING);
            if (keeper_start(caller) != LEAT_OK)
                return LEAT_ESYSTEM;
        }
    }
    if (caller->calls.error != LEAT_OK)
        return store_explain(&caller->store, caller->calls.error, "%s", caller->why);
    return caller->calls.state == CALLER_OPEN ? LEAT_OK : explain_silence(&caller->store);
}

/* A missing node fails the open after ATTACH_NS. One that is only slow, or closes the connection
 * for lack of room, because hundreds of callers start together, has the caller's whole timeout. */
static int caller_attach(struct leat_caller *caller, const struct leat_caller_options *options,
                         uint64_t deadline_ns)
{
    struct leat_options attach = {.socket = options->socket,
                                  .ring_bytes = LEAT_RING_ON_DEMAND,
                                  .in_flight_max =
                                      (uint32_t)greater(2ull * caller->in_flight_max, 64),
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

static int caller_connect(struct leat_caller *caller, const struct leat_caller_options *options)
{
    struct store *store = &caller->store;
    uint64_t deadline_ns = time_after(system_now_ns(), caller->timeout_ns);
    if (caller->keeper_wake < 0 || caller->sleeper_wake < 0)
        return LEAT_ESYSTEM;
    if (remote_options(options)->gateways) {
        pthread_mutex_lock(&caller->lock);
        int rc = remote_open(caller, remote_options(options));
        pthread_mutex_unlock(&caller->lock);
        return rc == LEAT_OK ? keeper_start(caller) : rc;
    }
    if (caller->has_no_session) {
        int rc = store_find(store, options->socket, options->name, caller->timeout_ns);
        caller->descriptor = -1;
        return rc == LEAT_OK ? keeper_start(caller) : rc;
    }
    int rc = caller_attach(caller, options, deadline_ns);
    if (rc == LEAT_OK)
        rc = store_end(store, STORE_OUT, &caller->calls.output_offset);
    caller->client = store->client;
    if (rc == LEAT_OK && (caller->descriptor = leat_nonblocking(caller->client)) < 0)
        rc = caller->descriptor;
    pthread_mutex_lock(&caller->lock);
    if (rc == LEAT_OK)
        rc = session_begin(caller, options->label ? options->label : "", deadline_ns);
    caller->route.connect_ns = 0;
    if (rc == LEAT_OK && route_wants_ring(caller))
        route_connect(caller);
    route_join(caller); /* without waiting for the process, so that the first reply is direct */
    pthread_mutex_unlock(&caller->lock);
    if (rc == LEAT_EACCESS)
        store_explain(store, rc, "this user may not call '%s': see 'leat service allow'",
                      store->name);
    return rc;
}

int leat_caller_open(const struct leat_caller_options *options, struct leat_caller **ret_caller,
                     uint64_t *ret_session)
{
    if (!options || options->size < sizeof(*options) ||
        (options->flags & ~(uint32_t)(LEAT_CALLER_EVENTS | LEAT_CALLER_DIRECT | LEAT_CALLER_TLS |
                                      LEAT_CALLER_QUERIES_ONLY)))
        return LEAT_EINVAL;
    struct leat_caller *caller = calloc(1, sizeof(*caller));
    if (!caller)
        return LEAT_ENOMEM;
    pthread_mutex_init(&caller->lock, NULL);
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
    *ret_caller = caller;
    if (ret_session)
        *ret_session = caller->calls.session;
    return LEAT_OK;
}

static bool is_flushed(const struct leat_caller *caller)
{
    return (!calls_owe_close(&caller->calls) || caller->calls.error != LEAT_OK) &&
           leat_in_flight(caller->client) == 0;
}

static void local_close(struct leat_caller *caller, uint64_t deadline_ns)
{
    do {
        send_close(caller);
        caller_await(caller, is_flushed, MILLISECOND);
    } while (!is_flushed(caller) && system_now_ns() < deadline_ns);
}

static void session_end(struct leat_caller *caller)
{
    uint64_t deadline_ns = system_now_ns() + CLOSE_NS;
    atomic_store(&caller->is_closing, true);
    system_signal(caller->keeper_wake);
    pthread_join(caller->keeper, NULL);
    if (caller->has_no_session)
        return;
    (void)leat_caller_claim(caller, 0, NULL);
    pthread_mutex_lock(&caller->lock);
    if (caller->remote)
        remote_close(caller, deadline_ns);
    else
        local_close(caller, deadline_ns);
    pthread_mutex_unlock(&caller->lock);
}

unsigned leat_caller_close(struct leat_caller *caller)
{
    if (!caller || (caller->pid != 0 && caller->pid != getpid()))
        return 0; /* after fork(), the keeper's changes may be half made */
    if (caller->pid != 0)
        session_end(caller);
    unsigned unknown = (unsigned)(caller->calls.sent - caller->taken);
    remote_free(caller->remote);
    cursor_close(&caller->output);
    leat_channel_close(&caller->route.channel);
    asker_close(caller->queries.asker);
    store_close(&caller->store);
    if (caller->keeper_wake >= 0)
        close(caller->keeper_wake);
    if (caller->sleeper_wake >= 0)
        close(caller->sleeper_wake);
    free(caller->calls.stream.bytes);
    free(caller->draft.bytes);
    free(caller->inbox.bytes);
    free(caller->given.bytes);
    free(caller->reply.bytes);
    free(caller->deadlines_ns);
    free(caller->queries.deadlines_ns);
    free(caller);
    return unknown;
}
