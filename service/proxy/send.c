/* SPDX-License-Identifier: Apache-2.0
 *
 * Gathers the records of all sessions in one run, and appends it. It runs no handler. See
 * proxy_private.h. Tests: tests/service_sim.
 */
#include <assert.h>

#include "leat/server.h"
#include "proxy/proxy_private.h"

#define RESULTS      64u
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

/* Appends `head` and `value` as one piece. Errors: as leat_batch_begin. */
static int append(struct proxy *proxy, struct span head, struct span value, unsigned form)
{
    struct leat_client *client = proxy->client;
    size_t length = head.length + value.length;
    void *room;
    int rc = leat_batch_begin(client, proxy->store.logs[STORE_IN], 1, length + OUTPUT_OVERHEAD);
    if (rc != LEAT_OK)
        return rc;
    rc = leat_batch_reserve(client, length, &room);
    if (rc == LEAT_OK) {
        span_put(span_put(room, head), value);
        rc = leat_batch_commit(client, LEAT_ACK_DURABLE | LEAT_STORED | form, UINT64_MAX,
                               proxy->attempt, NULL);
    }
    if (rc != LEAT_OK)
        leat_batch_abort(client);
    proxy->has_worked |= rc == LEAT_OK;
    return rc;
}

/* False: the run stays for a later attempt. */
static bool flush(struct proxy *proxy)
{
    if (proxy->run.count == 0)
        return true;
    const struct span run = {proxy->run_bytes, leat_run_end(&proxy->run, LEAT_RUN_OF_COMMANDS)};
    int rc = append(proxy, run, (struct span){0}, LEAT_STORED_RUN);
    proxy->is_blocked = rc != LEAT_OK;
    if (rc == LEAT_OK) {
        proxy->run = leat_run_begin(proxy->run_bytes, sizeof(proxy->run_bytes));
        proxy->last_call_serial = 0;
    } else if (rc != LEAT_EAGAIN) {
        note_failure(proxy, rc);
    }
    return rc == LEAT_OK;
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
        if (!flush(proxy))
            return LEAT_EAGAIN;
    }
    proxy->last_call_serial = 0;
    return LEAT_OK;
}

/* ---- a session's records ---- */

int send_attachment(struct proxy_session *session, const struct proxy_request *request)
{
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
    assert(session_is_confirmed(session));
    return add_record(session->proxy, tag, (struct span){&session->sent, sizeof(session->sent)}, 0);
}

static void send_owed_close(struct proxy_session *session)
{
    if (session->state != PROXY_OWES_CLOSE)
        return;
    if (send_close(session, LEAT_CLOSED_BY_CALLER) == LEAT_OK)
        session->state = PROXY_CLOSING;
    else
        session->proxy->owes_closes = true;
}

void proxy_end(struct proxy_session *session)
{
    session->is_ending = true;
    if (session->state == PROXY_OPEN)
        session->state = PROXY_OWES_CLOSE;
    send_owed_close(session);
}

static int send_alone(struct proxy *proxy, struct tag tag, struct span data, uint64_t deadline_ns)
{
    const struct timed timed = timed_of(tag, deadline_ns);
    const struct tagged tagged = tagged_of(tag);
    const struct span head = deadline_ns != 0 ? (struct span){&timed, sizeof(timed)}
                                              : (struct span){&tagged, sizeof(tagged)};
    if (data.length > UINT32_MAX)
        return LEAT_ETOOBIG;
    int rc = flush(proxy) ? append(proxy, head, data, 0) : LEAT_EAGAIN;
    if (rc == LEAT_OK || rc == LEAT_ETOOBIG || rc == LEAT_EAGAIN)
        return rc;
    note_failure(proxy, rc);
    return LEAT_EAGAIN;
}

/* A call with its session's epoch. */
__attribute__((noinline)) static int send_first_call(struct proxy_session *session, uint64_t number,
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
    proxy->last_call_serial = is_large ? 0 : session->serial;
    return LEAT_OK;
}

int proxy_call(struct proxy_session *session, uint64_t number, struct span data,
               uint64_t deadline_ns)
{
    struct proxy *proxy = session->proxy;
    const struct leat_run_record call = {
        .tag = {.kind = TAG_CALL, .session = session->id, .number = number},
        .deadline_ns = deadline_ns,
        .value = data.data,
        .value_bytes = data.length};
    if (proxy->last_call_serial != session->serial || session->state != PROXY_OPEN ||
        number != session->sent + 1 || !leat_run_add(&proxy->run, LEAT_RUN_OF_COMMANDS, &call))
        return send_first_call(session, number, data, deadline_ns);
    session->sent = number;
    return LEAT_OK;
}

/* ---- signs of life (SN3) ---- */

void proxy_heard(struct proxy_session *session)
{
    struct proxy *proxy = session->proxy;
    uint8_t *byte = &proxy->heard[session->slot / 8], bit = (uint8_t)(1u << session->slot % 8);
    if (session->state == PROXY_ENDED || (*byte & bit))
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
    while ((count = leat_poll(proxy->client, results, RESULTS)) > 0) {
        proxy->waiting_ns = 0;
        for (int i = 0; i < count; i++) {
            if (results[i].error != LEAT_OK && results[i].user == proxy->attempt)
                note_failure(proxy, results[i].error);
        }
    }
    if (count < 0)
        note_failure(proxy, count);
}

uint64_t send_step(struct proxy *proxy, uint64_t now_ns)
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
    bool is_flushed = flush(proxy);
    take_results(proxy);
    if (!is_flushed && flush(proxy)) /* the results have made room */
        return now_ns;
    if (is_flushed && leat_in_flight(proxy->client) == 0)
        proxy->waiting_ns = 0;
    else if (proxy->waiting_ns == 0)
        proxy->waiting_ns = now_ns;
    return is_flushed ? proxy->report_ns : now_ns + RETRY_NS;
}
