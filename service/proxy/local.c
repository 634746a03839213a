/* SPDX-License-Identifier: Apache-2.0
 *
 * See local.h. Tests: tests/service_sim, tests/apps/service/test_service_sessions.py.
 */
#include "proxy/local.h"

#include <assert.h>

#include "leat/async.h"
#include "proxy/proxy_private.h"

#define FOLLOW_RECORDS 4096u /* of output, by which a caller that does not poll may fall behind */

int local_open(struct store *store, const struct local_options *options,
               const struct proxy_handlers *handlers, struct proxy **ret_proxy)
{
    struct proxy *proxy = proxy_new(store, handlers);
    if (!proxy)
        return LEAT_ENOMEM;
    proxy->is_local = true;
    proxy->local = *options;
    if (options->has_one_session)
        proxy->route.connect_ns = UINT64_MAX; /* the first attempt follows the open */
    int rc = proxy_begin(proxy);
    proxy->follow.offset = proxy->front.offset;
    if (rc == LEAT_OK)
        *ret_proxy = proxy;
    else
        proxy_close(proxy);
    return rc;
}

/* ---- calls ---- */

static int call_end_claim(struct proxy_session *session, uint64_t deadline_ns)
{
    struct proxy *proxy = session->proxy;
    const struct tag tag = {.kind = TAG_CALL, .session = session->id, .number = session->sent + 1};
    assert(session->state == PROXY_OPEN);
    session->sent++; /* the append's result names it */
    int rc = send_claimed(proxy, tag, deadline_ns);
    session->sent -= rc != LEAT_OK;
    if (rc != LEAT_OK)
        return rc;
    session->sent_ns = proxy->stepped_ns;
    proxy->route.may_await = true;
    if (routes_owe_acknowledgements(proxy) && routes_acknowledge(proxy))
        (void)send_flush(proxy);
    return LEAT_OK;
}

int local_call(struct proxy_session *session, struct span data, uint64_t deadline_ns)
{
    void *room;
    int rc = send_claim(session->proxy, data.length, deadline_ns, &room);
    if (rc != LEAT_OK)
        return rc;
    span_put(room, data);
    return call_end_claim(session, deadline_ns);
}

/* Without a node, a call is refused rather than kept. */
__attribute__((noinline)) static int call_join_run(struct proxy_session *session, struct span data,
                                                   uint64_t deadline_ns)
{
    const struct proxy *proxy = session->proxy;
    return proxy->run.count > 0 || leat_state(proxy->client, LEAT_STATE_ATTACHED)
               ? send_call(session, session->sent + 1, data, deadline_ns)
               : local_call(session, data, deadline_ns);
}

int local_hold_call(struct proxy_session *session, struct span data, uint64_t deadline_ns)
{
    return deadline_ns == 0 && run_takes_next(session, data)
               ? run_add_next(session, data)
               : call_join_run(session, data, deadline_ns);
}

int local_claim(struct proxy *proxy, size_t length, void **ret_bytes)
{
    return send_claim(proxy, length, 0, ret_bytes);
}

int local_call_claimed(struct proxy_session *session)
{
    return call_end_claim(session, 0);
}

void local_abort_claim(struct proxy *proxy)
{
    assert(proxy->claim);
    leat_claim_abort(proxy->client);
    proxy->claim = NULL;
}

void local_flush(struct proxy *proxy)
{
    (void)send_flush(proxy);
}

/* If its CLOSE finds no room, the session expires. */
void local_leave(struct proxy_session *session)
{
    if (session->state != PROXY_CLOSING)
        (void)send_close(session, session->state == PROXY_OPEN ? LEAT_CLOSED_EXPIRED
                                                               : LEAT_CLOSED_BY_CALLER);
    proxy_detach(session);
}

/* ---- keepalives ---- */

static bool needs_keepalives(const struct proxy_session *session)
{
    return session && session->state <= PROXY_OWES_CLOSE;
}

static uint64_t first_keepalive_ns(const struct proxy *proxy)
{
    uint64_t first_ns = UINT64_MAX;
    for (uint32_t slot = 0; slot < proxy->slot_end; slot++) {
        const struct proxy_session *session = proxy->slots[slot];
        if (needs_keepalives(session))
            first_ns =
                lesser(first_ns, session->sent_ns + session->timeout_ns / SESSION_KEEPALIVE_SHARE);
    }
    return first_ns;
}

/* Those that are half due go along, so that many idle sessions share one frame and one wake-up. */
static void keepalives_send(struct proxy *proxy, uint64_t now_ns)
{
    for (uint32_t slot = 0; slot < proxy->slot_end; slot++) {
        struct proxy_session *session = proxy->slots[slot];
        if (!needs_keepalives(session) ||
            now_ns - session->sent_ns < session->timeout_ns / SESSION_KEEPALIVE_SHARE / 2)
            continue;
        (void)route_acknowledge(session);
        if (send_own(session, TAG_KEEPALIVE, session->sent, (struct span){0}) != LEAT_OK)
            return;
    }
}

/* Keepalives would only pile up behind appends that do not end. */
static void keepalives_step(struct proxy *proxy, uint64_t now_ns)
{
    bool is_stuck = proxy->claim || proxy->is_blocked ||
                    (proxy->waiting_ns != 0 && now_ns - proxy->waiting_ns > LOOK_AGAIN_NS);
    if (!is_stuck && first_keepalive_ns(proxy) <= now_ns)
        keepalives_send(proxy, now_ns);
    proxy->keepalive_ns = first_keepalive_ns(proxy);
    if (proxy->keepalive_ns <= now_ns)
        proxy->keepalive_ns = now_ns + LOOK_AGAIN_NS;
}

/* ---- steps ---- */

/* A caller that does not poll still reads on, so that its next reply is not far behind the output
 * of others. It does that as rarely as their rate allows. */
static void follow_output(struct proxy *proxy, uint64_t now_ns)
{
    struct proxy_follow *follow = &proxy->follow;
    uint64_t span_ns = lesser(now_ns - follow->marked_ns, SESSION_TIMEOUT_MAX_NS);
    uint64_t records = proxy->front.offset - lesser(follow->offset, proxy->front.offset);
    if (span_ns < LOOK_AGAIN_NS)
        return;
    follow->span_ns = greater(span_ns * FOLLOW_RECORDS / greater(records, 1), LOOK_AGAIN_NS);
    follow->marked_ns = now_ns;
    follow->offset = proxy->front.offset;
}

bool local_step(struct proxy *proxy, uint64_t now_ns, bool holds_run)
{
    bool has_more = false;
    proxy->stepped_ns = now_ns;
    if (proxy->error == LEAT_OK) {
        if (proxy->run.count > 0 && !holds_run && routes_owe_acknowledgements(proxy))
            (void)routes_acknowledge(proxy);
        (void)send_step(proxy, now_ns, holds_run);
    }
    if (proxy->error == LEAT_OK && !sole_is_on_ring(proxy))
        has_more = deliver_step(proxy, now_ns);
    if (proxy->error == LEAT_OK && proxy_reads_ring(proxy))
        has_more |= reply_ring_read(proxy, now_ns);
    sessions_review(proxy, now_ns);
    if (proxy->error != LEAT_OK)
        return false;
    if (proxy->local.is_direct) {
        if (proxy->route.channel.memory && !proxy->route.is_ready)
            reply_ring_await_process(proxy, now_ns);
        route_step(proxy);
    }
    if (now_ns >= proxy->keepalive_ns)
        keepalives_step(proxy, now_ns);
    if (!holds_run && !proxy->is_blocked)
        (void)send_flush(proxy);
    follow_output(proxy, now_ns);
    return has_more || proxy->appended_ns != 0; /* only leat_poll asks for a result's wake-up */
}

static uint64_t reopen_ns(const struct proxy *proxy, const struct proxy_reader *reader)
{
    return reader->cursor.reader || reader->session_count == 0 || !proxy_may_read(proxy)
               ? UINT64_MAX
               : greater(reader->reopen_ns, proxy->stepped_ns + LOOK_AGAIN_NS / 4);
}

void local_wait(const struct proxy *proxy, struct system_wait *wait)
{
    const uint64_t again_ns = proxy->stepped_ns + LOOK_AGAIN_NS;
    if (proxy->error != LEAT_OK || proxy->append_error != LEAT_OK) {
        wait->due_ns = proxy->slot_end > 0 ? 0 : wait->due_ns;
        if (proxy->error != LEAT_OK)
            return;
    }
    wait->descriptors[0].fd = proxy->descriptor;
    wait->is_blocked |= proxy->is_blocked;
    wait->needs_watching |= proxy->is_blocked;
    wait->due_ns = lesser(wait->due_ns, proxy->keepalive_ns);
    wait->due_ns = lesser(wait->due_ns,
                          lesser(reopen_ns(proxy, &proxy->front), reopen_ns(proxy, &proxy->rear)));
    if (proxy->appended_ns != 0)
        wait->due_ns = lesser(wait->due_ns, proxy->appended_ns + LOOK_AGAIN_NS);
    if (proxy->is_blocked || !leat_state(proxy->client, LEAT_STATE_ATTACHED))
        wait->due_ns = lesser(wait->due_ns, again_ns);
    if (proxy->waiting_ns != 0)
        wait->look_ns = lesser(wait->look_ns, again_ns);
    /* libleat has timers too, such as the one that gives memory back. */
    wait->look_ns =
        lesser(wait->look_ns, proxy->stepped_ns + lesser(proxy->follow.span_ns, LOCAL_REST_NS));
    if (proxy->local.is_direct)
        reply_ring_wait(proxy, wait);
}

bool local_has_backlog(const struct proxy_session *session, uint64_t now_ns)
{
    return proxy_is_behind(session) || now_ns < session->proxy->route.backlog_ns;
}

bool local_is_settled(const struct proxy *proxy)
{
    return proxy->error != LEAT_OK ||
           (!proxy->owes_closes && proxy->run.count == 0 && leat_in_flight(proxy->client) == 0);
}

int local_connection(const struct proxy *proxy)
{
    struct leat_log_info log;
    if (!leat_state(proxy->client, LEAT_STATE_ATTACHED) ||
        leat_log_info(proxy->client, proxy_command_log(proxy), &log) != LEAT_OK)
        return LEAT_ENONODE;
    return log.leader_node != 0 ? LEAT_OK : LEAT_ENOLEADER;
}

uint64_t local_format(const struct proxy *proxy)
{
    return proxy->format;
}
