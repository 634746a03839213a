/* SPDX-License-Identifier: Apache-2.0
 *
 * Gathers the records of all sessions in one run, and appends it. It runs no handler. See
 * proxy_private.h. Tests: tests/service_sim.
 */
#include <assert.h>

#include "leat/server.h"
#include "proxy/proxy_private.h"

#define RESULTS      64u
#define NUMBER_BITS  48
#define REPORT_SHARE 12 /* of its timeout, for which a session's sign of life waits at most */
#define RETRY_NS     (10 * MILLISECOND)

_Static_assert(sizeof(struct leat_run_head) + LEAT_RUN_ENTRY_BYTES + sizeof(struct attachment) +
                       SESSION_LABEL_BYTES <=
                   PROXY_RUN_BYTES,
               "an empty run has room for an attachment");

static void note_failure(struct proxy *proxy, int error)
{
    if (error == LEAT_ENOLOG || client_error_is_final(error))
        proxy->error = error;
    else
        proxy->append_error = error;
}

/* For an append that the client has not taken. A local caller may simply try again. */
static int note_refusal(struct proxy *proxy, int error)
{
    proxy->is_blocked = error != LEAT_ETOOBIG;
    if (error == LEAT_ETOOBIG || (error == LEAT_ENOMEM && proxy->is_local))
        return error;
    if (error != LEAT_EAGAIN &&
        (!proxy->is_local || error == LEAT_ENOLOG || client_error_is_final(error)))
        note_failure(proxy, error);
    return LEAT_EAGAIN;
}

static void note_append(struct proxy *proxy)
{
    proxy->has_worked = true;
    proxy->is_blocked = false;
    if (proxy->appended_ns == 0)
        proxy->appended_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE);
}

/* What an append's result gives back: the attempt, and the last call of a caller's only session. */
static uint64_t cookie_of(const struct proxy *proxy)
{
    return proxy->attempt << NUMBER_BITS | (proxy->sole ? proxy->sole->sent : 0);
}

/* ---- single records ---- */

/* What precedes a record's value. */
static size_t head_bytes(uint64_t deadline_ns)
{
    return deadline_ns != 0 ? sizeof(struct timed) : sizeof(struct tagged);
}

static uint8_t *head_put(uint8_t *to, struct tag tag, uint64_t deadline_ns)
{
    if (deadline_ns != 0) {
        const struct timed timed = timed_of(tag, deadline_ns);
        return span_put(to, (struct span){&timed, sizeof(timed)});
    }
    const struct tagged tagged = tagged_of(tag);
    return span_put(to, (struct span){&tagged, sizeof(tagged)});
}

int send_claim(struct proxy *proxy, size_t length, uint64_t deadline_ns, void **ret_bytes)
{
    void *room;
    if (length > UINT32_MAX)
        return LEAT_ETOOBIG;
    if (proxy->claim || !send_flush(proxy))
        return LEAT_EAGAIN;
    int rc = leat_claim(proxy->client, proxy->store->logs[STORE_IN],
                        head_bytes(deadline_ns) + length, &room);
    if (rc != LEAT_OK)
        return note_refusal(proxy, rc);
    proxy->claim = room;
    *ret_bytes = proxy->claim + head_bytes(deadline_ns);
    return LEAT_OK;
}

int send_claimed(struct proxy *proxy, struct tag tag, uint64_t deadline_ns)
{
    assert(proxy->claim);
    head_put(proxy->claim, tag, deadline_ns);
    proxy->claim = NULL;
    int rc = leat_publish(proxy->client, LEAT_ACK_DURABLE | LEAT_STORED, UINT64_MAX,
                          cookie_of(proxy), NULL);
    if (rc != LEAT_OK) {
        leat_claim_abort(proxy->client);
        return note_refusal(proxy, rc);
    }
    note_append(proxy);
    return LEAT_OK;
}

/* ---- the run ---- */

static int run_append(struct proxy *proxy)
{
    struct leat_client *client = proxy->client;
    const struct span run = {proxy->run_bytes, leat_run_end(&proxy->run, LEAT_RUN_OF_COMMANDS)};
    int rc =
        leat_batch_begin(client, proxy->store->logs[STORE_IN], 1, run.length + OUTPUT_OVERHEAD);
    if (rc != LEAT_OK)
        return rc;
    rc = leat_batch_add(client, run.data, run.length);
    if (rc == LEAT_OK)
        rc = leat_batch_commit(client, LEAT_ACK_DURABLE | LEAT_STORED | LEAT_STORED_RUN, UINT64_MAX,
                               cookie_of(proxy), NULL);
    if (rc != LEAT_OK)
        leat_batch_abort(client);
    return rc;
}

bool send_flush(struct proxy *proxy)
{
    if (proxy->run.count == 0)
        return true;
    if (proxy->claim)
        return false;
    int rc = run_append(proxy);
    if (rc == LEAT_ETOOBIG) /* no later attempt could send it */
        note_failure(proxy, rc);
    if (rc != LEAT_OK) {
        (void)note_refusal(proxy, rc);
        return false;
    }
    note_append(proxy);
    proxy->run = leat_run_begin(proxy->run_bytes, sizeof(proxy->run_bytes));
    proxy->last_call_serial = 0;
    return true;
}

__attribute__((noinline)) static int add_record(struct proxy *proxy, struct tag tag,
                                                struct span value, uint64_t deadline_ns)
{
    const struct leat_run_record record = {
        .tag = {.kind = tag.kind, .error = tag.error, .session = tag.session, .number = tag.number},
        .deadline_ns = deadline_ns,
        .value = value.data,
        .value_bytes = value.length};
    while (!leat_run_add(&proxy->run, LEAT_RUN_OF_COMMANDS, &record)) {
        assert(proxy->run.count > 0);
        if (!send_flush(proxy))
            return LEAT_EAGAIN;
    }
    proxy->last_call_serial = 0;
    return LEAT_OK;
}

/* ---- a session's records ---- */

int send_own(struct proxy_session *session, uint8_t kind, uint64_t number, struct span value)
{
    const struct tag tag = {.kind = kind,
                            .error = kind == TAG_OPEN ? OPEN_READS_RUNS : 0,
                            .session = session->id,
                            .number = number};
    assert(session->proxy->is_local);
    int rc = add_record(session->proxy, tag, value, 0);
    if (rc == LEAT_OK)
        session->sent_ns = greater(session->sent_ns, session->proxy->stepped_ns);
    return rc;
}

int send_attachment(struct proxy_session *session, const struct proxy_request *request)
{
    if (session->proxy->is_local)
        return send_own(session, TAG_OPEN, session->timeout_ns, request->label);
    bool is_new = session->state == PROXY_OPENING;
    const struct span label = is_new ? request->label : (struct span){0};
    const struct tag tag = {.kind = is_new ? TAG_OPEN_REMOTE : TAG_RESUME,
                            .session = session->id,
                            .number = is_new ? session->timeout_ns : 0};
    struct {
        struct attachment head;
        uint8_t label[SESSION_LABEL_BYTES];
    } value = {.head = {session->proxy->id, session->serial, session->slot, request->user}};
    assert(is_new || session->state == PROXY_RESUMING);
    span_put(value.label, label);
    return add_record(session->proxy, tag, (struct span){&value, sizeof(value.head) + label.length},
                      0);
}

int send_close(struct proxy_session *session, uint64_t reason)
{
    const struct tag tag = {
        .kind = TAG_CLOSE, .error = session->epoch, .session = session->id, .number = reason};
    (void)route_acknowledge(session); /* or those replies would be logged */
    if (session->proxy->is_local)
        return send_own(session, TAG_CLOSE, reason, (struct span){0});
    assert(session_is_confirmed(session));
    return add_record(session->proxy, tag, (struct span){&session->sent, sizeof(session->sent)}, 0);
}

static void send_owed_close(struct proxy_session *session)
{
    if (session->state != PROXY_OWES_CLOSE)
        return;
    if (send_close(session, LEAT_CLOSED_BY_CALLER) == LEAT_OK)
        proxy_move(&session->state, PROXY_CLOSING);
    else
        session->proxy->owes_closes = true;
}

void proxy_end(struct proxy_session *session)
{
    session->is_ending = session->proxy->route.needs_review = true;
    if (session->state == PROXY_OPEN)
        proxy_move(&session->state, PROXY_OWES_CLOSE);
    send_owed_close(session);
}

static int send_alone(struct proxy *proxy, struct tag tag, struct span data, uint64_t deadline_ns)
{
    void *room;
    int rc = send_claim(proxy, data.length, deadline_ns, &room);
    if (rc != LEAT_OK)
        return rc;
    span_put(room, data);
    return send_claimed(proxy, tag, deadline_ns);
}

/* It has its session's epoch, which is 0 for a local one. */
__attribute__((noinline)) int send_call(struct proxy_session *session, uint64_t number,
                                        struct span data, uint64_t deadline_ns)
{
    struct proxy *proxy = session->proxy;
    const struct tag tag = {
        .kind = TAG_CALL, .error = session->epoch, .session = session->id, .number = number};
    bool is_large = data.length > PROXY_RUN_BYTES / 8;
    if (session->state != PROXY_OPEN || number > session->sent + 1)
        return LEAT_EINVAL;
    if (number <= session->sent) {
        proxy_heard(session);
        return LEAT_OK;
    }
    int rc = is_large ? send_alone(proxy, tag, data, deadline_ns)
                      : add_record(proxy, tag, data, deadline_ns);
    if (rc != LEAT_OK) {
        proxy_heard(session);
        return rc;
    }
    session->sent = number;
    session->sent_ns = proxy->stepped_ns;
    proxy->route.may_await = true;
    proxy->last_call_serial = is_large ? 0 : session->serial;
    return LEAT_OK;
}

int proxy_call(struct proxy_session *session, uint64_t number, struct span data,
               uint64_t deadline_ns)
{
    return deadline_ns == 0 && number == session->sent + 1 && session->state == PROXY_OPEN &&
                   run_takes_next(session, data)
               ? run_add_next(session, data)
               : send_call(session, number, data, deadline_ns);
}

/* ---- signs of life (SN3) ---- */

void proxy_heard(struct proxy_session *session)
{
    struct proxy *proxy = session->proxy;
    uint8_t *byte = &proxy->heard[session->slot / 8], bit = (uint8_t)(1u << session->slot % 8);
    if (proxy->is_local || session->state == PROXY_ENDED || (*byte & bit))
        return;
    assert(session->slot < proxy->slot_end && proxy->slots[session->slot] == session);
    *byte |= bit;
    proxy->report_ns =
        lesser(proxy->report_ns, system_now_ns() + session->timeout_ns / REPORT_SHARE);
}

static void send_report(struct proxy *proxy)
{
    const struct tag tag = {.kind = TAG_HEARD, .session = proxy->id};
    size_t bytes = (proxy->slot_end + 7) / 8;
    if (bytes > 0 && add_record(proxy, tag, (struct span){proxy->heard, bytes}, 0) != LEAT_OK)
        return;
    memset(proxy->heard, 0, bytes);
    proxy->report_ns = UINT64_MAX;
}

/* ---- steps ---- */

static void take_results(struct proxy *proxy)
{
    struct leat_result results[RESULTS];
    int count;
    proxy->appended_ns = 0;
    while ((count = leat_poll(proxy->client, results, RESULTS)) > 0) {
        proxy->waiting_ns = 0;
        for (int i = 0; i < count; i++) {
            uint64_t cookie = results[i].user;
            if (results[i].error != LEAT_OK && cookie >> NUMBER_BITS == (uint16_t)proxy->attempt)
                note_failure(proxy, results[i].error);
            proxy->durable = cookie & ((1ull << NUMBER_BITS) - 1);
        }
    }
    if (count < 0)
        note_failure(proxy, count);
}

uint64_t send_step(struct proxy *proxy, uint64_t now_ns, bool holds_run)
{
    if (proxy->owes_closes) {
        proxy->owes_closes = false;
        for (uint32_t slot = 0; slot < proxy->slot_end && !proxy->owes_closes; slot++) {
            if (proxy->slots[slot])
                send_owed_close(proxy->slots[slot]);
        }
    }
    if (now_ns >= proxy->report_ns)
        send_report(proxy);
    bool is_flushed = holds_run || send_flush(proxy);
    proxy->is_blocked &= !is_flushed;
    take_results(proxy);
    if (!is_flushed && send_flush(proxy)) /* the results have made room */
        return now_ns;
    if (is_flushed && leat_in_flight(proxy->client) == 0)
        proxy->waiting_ns = 0;
    else if (proxy->waiting_ns == 0)
        proxy->waiting_ns = now_ns;
    return is_flushed ? proxy->report_ns : now_ns + RETRY_NS;
}
