/* SPDX-License-Identifier: Apache-2.0
 *
 * A proxy's life, and its table of sessions. See proxy_private.h. Tests: tests/service_sim.
 */
#include <assert.h>
#include <stdio.h>

#include "leat/async.h"
#include "leat/stream.h"
#include "machine/stamp.h"
#include "proxy/proxy_private.h"

#define OPEN_NS     (5 * SECOND)
#define STALL_SHARE 3 /* of a timeout. The caller needs the rest to reach another gateway */

/* ---- sessions ---- */

void session_list(struct proxy_session *session)
{
    struct proxy_session **bucket = &session->proxy->buckets[session->id % PROXY_SLOTS];
    assert(!proxy_find(session->proxy, session->id));
    session->next = *bucket;
    *bucket = session;
}

static void session_remove(struct proxy_session *session)
{
    struct proxy *proxy = session->proxy;
    struct proxy_session **link = &proxy->buckets[session->id % PROXY_SLOTS];
    assert(proxy->slots[session->slot] == session);
    while (*link && *link != session)
        link = &(*link)->next;
    if (*link)
        *link = session->next;
    session_seat(session, NULL);
    proxy_move(&session->state, PROXY_ENDED);
    free(session->route.stream.bytes.bytes);
    proxy->slots[session->slot] = NULL;
    proxy->heard[session->slot / 8] &= (uint8_t)~(1u << session->slot % 8);
    proxy->free_slot = (uint32_t)lesser(proxy->free_slot, session->slot);
    while (proxy->slot_end > 0 && !proxy->slots[proxy->slot_end - 1])
        proxy->slot_end--;
    if (proxy->served == session)
        proxy->served = NULL;
    if (proxy->sole == session)
        proxy->sole = NULL;
}

static void session_end(struct proxy_session *session, int error, bool is_resumable,
                        const char *why)
{
    session_remove(session);
    session->proxy->handlers.ended(session->owner, error, is_resumable, why);
    free(session);
}

void session_lose(struct proxy_session *session, int error, const char *why)
{
    session_end(session, error, true, why);
}

void session_finish(struct proxy_session *session, int error, const char *why)
{
    session_end(session, error, false, why);
}

/* If its CLOSE finds no room, the session expires. */
void session_fail(struct proxy_session *session, const char *why)
{
    (void)send_close(session, LEAT_CLOSED_EXPIRED);
    session_finish(session, LEAT_ENOSESSION, why);
}

void proxy_detach(struct proxy_session *session)
{
    if (session->state == PROXY_ENDED)
        return;
    session_remove(session);
    free(session);
}

/* SN3: the caller's signs of life do not reach the log from here. */
static bool is_stalled(const struct proxy *proxy, uint64_t timeout_ns, uint64_t now_ns)
{
    return !proxy->is_local && proxy->waiting_ns != 0 &&
           now_ns - proxy->waiting_ns > timeout_ns / STALL_SHARE;
}

/* A local session needs no confirmation before it gets output (SN1). */
static void session_begin_local(struct proxy_session *session)
{
    struct proxy *proxy = session->proxy;
    assert(!proxy->sole);
    proxy->sole = proxy->local.has_one_session ? session : NULL;
    proxy->keepalive_ns = lesser(proxy->keepalive_ns,
                                 session->sent_ns + session->timeout_ns / SESSION_KEEPALIVE_SHARE);
    session->is_announced = proxy->route.needs_review = true;
    session->reader = &proxy->front;
    proxy->front.session_count++;
}

int proxy_attach(struct proxy *proxy, const struct proxy_request *request, void *owner,
                 struct proxy_session **ret_session)
{
    uint64_t timeout_ns =
        request->timeout_ns != 0 ? session_timeout_ns(request->timeout_ns) : SESSION_TIMEOUT_NS;
    uint64_t now_ns = system_now_ns();
    bool is_new = request->session == 0;
    assert(is_new || !proxy->is_local);
    if (request->label.length > SESSION_LABEL_BYTES || request->session > INT64_MAX ||
        request->new_id > INT64_MAX || (is_new && proxy_find(proxy, request->new_id)))
        return LEAT_EINVAL;
    if (proxy->error != LEAT_OK)
        return proxy->error;
    if (proxy->append_error != LEAT_OK || is_stalled(proxy, timeout_ns, now_ns))
        return LEAT_EAGAIN;
    while (proxy->free_slot < PROXY_SLOTS && proxy->slots[proxy->free_slot])
        proxy->free_slot++;
    if (proxy->free_slot == PROXY_SLOTS)
        return LEAT_ESESSIONS;
    struct proxy_session *session = malloc(sizeof(*session));
    if (!session)
        return LEAT_ENOMEM;
    *session = (struct proxy_session){
        .proxy = proxy,
        .owner = owner,
        .state = is_new ? PROXY_OPENING : PROXY_RESUMING,
        .wants_events = request->wants_events,
        .slot = proxy->free_slot,
        .id = !is_new                ? request->session
              : request->new_id != 0 ? request->new_id
                                     : system_random_id(),
        .window = request->window != 0 ? request->window : UINT64_MAX,
        .serial = ++proxy->serial,
        .timeout_ns = proxy->is_local ? timeout_ns : timeout_with_stamp(timeout_ns, proxy->history),
        .sent_ns = now_ns,
        .position = is_new ? 0 : request->position};
    int rc = send_attachment(session, request);
    if (rc != LEAT_OK) {
        free(session);
        return rc;
    }
    proxy->slots[session->slot] = *ret_session = session;
    proxy->slot_end = (uint32_t)greater(proxy->slot_end, session->slot + 1);
    if (is_new)
        session_list(session);
    if (proxy->is_local)
        session_begin_local(session);
    return LEAT_OK;
}

/* ---- the proxy ---- */

struct proxy *proxy_new(struct store *store, const struct proxy_handlers *handlers)
{
    struct proxy *proxy = calloc(1, sizeof(*proxy));
    if (!proxy)
        return NULL;
    proxy->store = store;
    proxy->handlers = *handlers;
    proxy->id = system_random_id();
    proxy->report_ns = proxy->keepalive_ns = UINT64_MAX;
    proxy->run = leat_run_begin(proxy->run_bytes, sizeof(proxy->run_bytes));
    return proxy;
}

int proxy_begin(struct proxy *proxy)
{
    int rc = store_end(proxy->store, STORE_OUT, &proxy->front.offset);
    proxy->client = proxy->store->client;
    if (rc == LEAT_OK && (proxy->descriptor = leat_nonblocking(proxy->client)) < 0)
        rc = proxy->descriptor;
    return rc;
}

static int proxy_connect(struct proxy *proxy, const char *socket, const char *name)
{
    const struct leat_options attach = {.socket = socket, .ring_bytes = LEAT_RING_ON_DEMAND};
    struct leat_log_label label = {.size = sizeof(label)};
    struct store *store = proxy->store;
    int rc = store_open(store, &attach, name, OPEN_NS);
    if (rc == LEAT_OK && (rc = leat_logs_sync(socket)) == LEAT_EACCESS)
        return store_explain(store, rc, "a gateway must run as the node's user");
    if (rc == LEAT_OK && (rc = control_load(store)) == LEAT_OK)
        rc = step_format(store);
    leat_reader_close(store->control_reader);
    store->control_reader = NULL;
    if (rc == LEAT_OK)
        rc = leat_log_label(socket, store->logs[STORE_IN], &label);
    proxy->history = label.history;
    proxy->format = SERVICE_FORMAT;
    return rc == LEAT_OK ? proxy_begin(proxy) : rc;
}

int proxy_open(const char *socket, const char *name, const struct proxy_handlers *handlers,
               struct proxy **ret_proxy, char *why, size_t why_bytes)
{
    struct store *store = calloc(1, sizeof(*store));
    struct proxy *proxy = store ? proxy_new(store, handlers) : NULL;
    if (!proxy) {
        free(store);
        snprintf(why, why_bytes, "%s", leat_error_text(LEAT_ENOMEM));
        return LEAT_ENOMEM;
    }
    int rc = proxy_connect(proxy, socket, name);
    if (rc != LEAT_OK) {
        snprintf(why, why_bytes, "%s", store_why(store, rc));
        proxy_close(proxy);
        return rc;
    }
    *ret_proxy = proxy;
    return LEAT_OK;
}

void proxy_close(struct proxy *proxy)
{
    while (proxy->slot_end > 0)
        proxy_detach(proxy->slots[proxy->slot_end - 1]);
    cursor_close(&proxy->front.cursor);
    cursor_close(&proxy->rear.cursor);
    leat_channel_close(&proxy->route.channel);
    free(proxy->route.chunks.bytes);
    if (!proxy->is_local) {
        store_close(proxy->store);
        free(proxy->store);
    }
    free(proxy);
}

/* After a failed append, any session may have lost a record (SN2, SV7). */
void sessions_review(struct proxy *proxy, uint64_t now_ns)
{
    int error = proxy->error != LEAT_OK ? proxy->error : proxy->append_error;
    if (error == LEAT_OK && !is_stalled(proxy, SESSION_TIMEOUT_MIN_NS, now_ns))
        return;
    if (error != LEAT_OK) {
        proxy->run = leat_run_begin(proxy->run_bytes, sizeof(proxy->run_bytes));
        proxy->last_call_serial = 0;
        proxy->attempt++;
    }
    for (uint32_t slot = 0; slot < proxy->slot_end; slot++) {
        struct proxy_session *session = proxy->slots[slot];
        if (session && proxy->is_local && proxy->error == LEAT_OK)
            (void)send_close(session, LEAT_CLOSED_EXPIRED);
        if (session && proxy->error == LEAT_ENOLOG)
            session_finish(session, error, "the service was removed");
        else if (session && proxy->error == LEAT_EROLLBACK)
            session_lose(session, LEAT_EAGAIN, "the service's commands have a new history");
        else if (session && error != LEAT_OK)
            session_lose(session, error, leat_error_text(error));
        else if (session && is_stalled(proxy, session->timeout_ns, now_ns))
            session_lose(session, LEAT_ENOLEADER, "the gateway's node does not reach a leader");
    }
    if (error != LEAT_OK)
        proxy->append_error = LEAT_OK;
}

uint64_t proxy_step(struct proxy *proxy)
{
    uint64_t now_ns = system_now_ns();
    (void)history_check(proxy);
    uint64_t due_ns = proxy->error == LEAT_OK ? send_step(proxy, now_ns, false) : UINT64_MAX;
    bool has_more = proxy->error == LEAT_OK && deliver_step(proxy, now_ns);
    sessions_review(proxy, now_ns);
    if (proxy->has_worked)
        proxy->worked_ns = now_ns;
    proxy->has_worked = false;
    if (has_more || (proxy->run.count > 0 && !proxy->is_blocked))
        return 0;
    uint64_t patience_ns = system_patience_ns(proxy->client, now_ns - proxy->worked_ns, 0);
    /* The gateway's loop never yields by itself, and the service's process may need this core. */
    if (patience_ns == 0 && proxy->worked_ns != now_ns)
        (void)system_sleep(-1, -1, 0);
    return lesser(patience_ns, greater(due_ns, now_ns) - now_ns);
}

int proxy_descriptor(const struct proxy *proxy)
{
    return proxy->descriptor;
}

int proxy_error(const struct proxy *proxy)
{
    return proxy->error;
}

uint32_t proxy_command_log(const struct proxy *proxy)
{
    return proxy->store->logs[STORE_IN];
}
