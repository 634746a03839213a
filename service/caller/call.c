/* SPDX-License-Identifier: Apache-2.0
 *
 * Starts calls, and gives the program their replies. See caller_private.h.
 */
#include <assert.h>

#include "caller/remote.h"

#define BURST_CALLS SERVICE_LIMIT(32u, 2u) /* that leave one by one; further ones go in runs */

/* `length` includes a deadline's bytes. */
static int claim_begin(struct leat_caller *caller, size_t length)
{
    void *bytes;
    if (caller->claim)
        return LEAT_EAGAIN;
    if (length > UINT32_MAX)
        return LEAT_ETOOBIG;
    int rc = caller_flush(caller);
    if (rc == LEAT_OK)
        rc = leat_claim(caller->client, caller->store.logs[STORE_IN],
                        sizeof(struct tagged) + length, &bytes);
    caller->is_blocked = rc != LEAT_OK;
    if (rc == LEAT_OK) {
        caller->claim = bytes;
        caller->claim_length = length;
    }
    return rc;
}

static void claim_abort(struct leat_caller *caller)
{
    leat_claim_abort(caller->client);
    caller->claim = NULL;
}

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

static int claim_publish(struct leat_caller *caller, uint8_t kind, uint64_t number,
                         uint64_t deadline_ns)
{
    head_put(caller->claim,
             (struct tag){.kind = kind,
                          .error = kind == TAG_OPEN ? OPEN_READS_RUNS : 0,
                          .session = caller->calls.session,
                          .number = number},
             deadline_ns);
    caller->claim = NULL;
    int rc = leat_publish(caller->client, LEAT_ACK_DURABLE | LEAT_STORED, UINT64_MAX,
                          caller->calls.sent + (kind == TAG_CALL), NULL);
    caller->is_blocked = rc != LEAT_OK;
    if (rc == LEAT_OK)
        caller->sent_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE);
    else
        claim_abort(caller);
    return rc;
}

/* Leaves only the errors that leat_caller_offer names. */
static int refusal_of(struct leat_caller *caller, int error)
{
    if (error == LEAT_OK || error == LEAT_ETOOBIG || error == LEAT_EFORK || error == LEAT_ENOMEM)
        return error;
    if (error == LEAT_ENOLOG || client_error_is_final(error))
        caller_end(caller, error,
                   error == LEAT_ENOLOG ? "the service was removed" : leat_error_text(error));
    (void)caller_pump(caller); /* a program may only repeat its offer */
    return caller->calls.error != LEAT_OK ? LEAT_ENOSESSION : LEAT_EAGAIN;
}

int caller_try_send(struct leat_caller *caller, uint8_t kind, uint64_t number, struct span value)
{
    int rc = claim_begin(caller, value.length);
    if (rc == LEAT_OK) {
        span_put(caller->claim + sizeof(struct tagged), value);
        rc = claim_publish(caller, kind, number, 0);
    }
    return rc;
}

int caller_send(struct leat_caller *caller, uint8_t kind, uint64_t number, struct span value)
{
    return refusal_of(caller, caller_try_send(caller, kind, number, value));
}

static int call_claim(struct leat_caller *caller, size_t length)
{
    if (caller->has_no_session)
        return LEAT_EINVAL;
    if (caller->calls.error != LEAT_OK)
        return caller->calls.error == LEAT_EFORK ? LEAT_EFORK : LEAT_ENOSESSION;
    if (caller->has_draft || caller->calls.sent - caller->taken >= caller->in_flight_max)
        return LEAT_EAGAIN;
    if (caller->remote)
        return length > LEAT_OUTPUT_BYTES ? LEAT_ETOOBIG : LEAT_OK;
    return refusal_of(caller, claim_begin(caller, length));
}

/* ---- runs ---- */

/* SR4: a service of format 1 gets the same records as an ordinary batch. */
static int batch_add_expanded(struct leat_client *client, struct span bytes)
{
    struct leat_run_reader run;
    void *room;
    for (uint32_t left = leat_run_open(&run, bytes.data, bytes.length); left > 0; left--) {
        const struct leat_run_record call = leat_run_next(&run, LEAT_RUN_OF_COMMANDS);
        int rc = leat_batch_reserve(client, sizeof(struct tagged) + call.value_bytes, &room);
        if (rc != LEAT_OK)
            return rc;
        span_put(head_put(room, tag_of_run(&call.tag), 0),
                 (struct span){call.value, call.value_bytes});
    }
    return LEAT_OK;
}

static int run_append(struct leat_caller *caller)
{
    struct leat_client *client = caller->client;
    const struct span run = {caller->run_bytes, leat_run_end(&caller->run, LEAT_RUN_OF_COMMANDS)};
    bool is_run = caller->calls.format >= 2;
    uint32_t count = is_run ? 1 : caller->run.count;
    int rc = leat_batch_begin(client, caller->store.logs[STORE_IN], count,
                              run.length + count * sizeof(struct tagged));
    if (rc != LEAT_OK)
        return rc;
    rc = is_run ? leat_batch_add(client, run.data, run.length) : batch_add_expanded(client, run);
    if (rc == LEAT_OK)
        rc = leat_batch_commit(client,
                               LEAT_ACK_DURABLE | LEAT_STORED | (is_run ? LEAT_STORED_RUN : 0),
                               UINT64_MAX, caller->calls.sent, NULL);
    if (rc != LEAT_OK)
        leat_batch_abort(client);
    return rc;
}

int caller_flush(struct leat_caller *caller)
{
    if (caller->run.count == 0)
        return LEAT_OK;
    int rc = run_append(caller);
    caller->is_blocked = rc != LEAT_OK;
    if (rc == LEAT_OK)
        caller->run.count = 0;
    return rc;
}

/* A run waits for the next pump. So a call begins one only behind others, whose replies the program
 * is going to poll for (SR3). */
static bool call_may_wait(const struct leat_caller *caller)
{
    return caller->calls.sent - caller->calls.ended >= BURST_CALLS ||
           (caller->calls.sent > caller->pumped && caller->is_direct && caller->polls_soon &&
            !caller->is_sleeping);
}

/* False: the call is to go alone. */
__attribute__((noinline)) static bool run_start(struct leat_caller *caller)
{
    const struct acknowledgement *read = &caller->calls.read;
    if (caller->claim || caller->calls.error != LEAT_OK || !call_may_wait(caller) ||
        caller_flush(caller) != LEAT_OK)
        return false;
    caller_note(caller, CALLER_BEGAN_RUN);
    caller->run = leat_run_begin(caller->run_bytes, sizeof(caller->run_bytes));
    caller->held_ns = 0;
    caller->sent_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE);
    const struct leat_run_record ack = {.tag = {.kind = TAG_ACK, .session = caller->calls.session},
                                        .value = read,
                                        .value_bytes = sizeof(*read)};
    if (route_unacknowledged(caller) >= ACK_BYTES &&
        leat_run_add(&caller->run, LEAT_RUN_OF_COMMANDS, &ack))
        caller->route.acknowledged_pos = read->position;
    return true;
}

static inline bool call_join_run(struct leat_caller *caller, struct span value,
                                 uint64_t deadline_ns)
{
    const struct leat_run_record call = {.tag = {.kind = TAG_CALL,
                                                 .session = caller->calls.session,
                                                 .number = caller->calls.sent + 1},
                                         .deadline_ns = deadline_ns,
                                         .value = value.data,
                                         .value_bytes = value.length};
    if (value.length > RUN_BYTES / 8 || !leat_state(caller->client, LEAT_STATE_ATTACHED) ||
        caller->calls.sent - caller->taken >= caller->in_flight_max)
        return false;
    if (caller->run.count > 0 && leat_run_add(&caller->run, LEAT_RUN_OF_COMMANDS, &call))
        return true;
    return run_start(caller) && leat_run_add(&caller->run, LEAT_RUN_OF_COMMANDS, &call);
}

/* ---- offers ---- */

static bool is_claimed(const struct leat_caller *caller, struct span value)
{
    return caller->claim && value.data == caller->claim + sizeof(struct tagged);
}

__attribute__((noinline)) static int call_send(struct leat_caller *caller, struct span value,
                                               uint64_t deadline_ns)
{
    if (!is_claimed(caller, value)) {
        size_t deadline_bytes = head_bytes(deadline_ns) - sizeof(struct tagged);
        int rc = call_claim(caller, lesser(value.length, SIZE_MAX / 2) + deadline_bytes);
        if (rc != LEAT_OK)
            return rc;
        span_put(caller->claim + head_bytes(deadline_ns), value);
    } else if (value.length != caller->claim_length || deadline_ns != 0 ||
               caller->calls.error != LEAT_OK) {
        claim_abort(caller);
        return caller->calls.error != LEAT_OK ? LEAT_ENOSESSION : LEAT_EINVAL;
    }
    int rc = claim_publish(caller, TAG_CALL, caller->calls.sent + 1, deadline_ns);
    if (rc == LEAT_OK && route_unacknowledged(caller) >= ACK_BYTES)
        route_acknowledge(caller);
    return refusal_of(caller, rc);
}

/* A process of format 1 would apply such a call whatever its deadline. */
static bool takes_deadlines(struct leat_caller *caller)
{
    while (caller->calls.format < 2 && caller_pump(caller))
        continue;
    return caller->calls.format >= 2 || caller->calls.error != LEAT_OK;
}

static int64_t call_offer(struct leat_caller *caller, struct span value, uint64_t deadline_ns)
{
    if ((value.length > 0 && !value.data) || caller->has_no_session)
        return LEAT_EINVAL;
    if (caller->has_draft) {
        if (value.data != caller->draft.bytes)
            return caller->calls.error != LEAT_OK ? LEAT_ENOSESSION : LEAT_EAGAIN;
        caller->has_draft = false;
        if (value.length != caller->draft_length || deadline_ns != 0)
            return LEAT_EINVAL;
    }
    if (deadline_ns != 0 && !is_claimed(caller, value) && !takes_deadlines(caller))
        return LEAT_EVERSION;
    int rc = caller->remote                              ? remote_call(caller, value, deadline_ns)
             : call_join_run(caller, value, deadline_ns) ? LEAT_OK
                                                         : call_send(caller, value, deadline_ns);
    if (rc != LEAT_OK)
        return rc;
    caller->calls.sent++;
    caller_note(caller, CALLER_SENT);
    assert(caller->calls.sent - caller->calls.ended <= caller->deadline_mask + 1ull);
    caller->deadlines_ns[caller->calls.sent & caller->deadline_mask] =
        time_after(caller->sent_ns + COARSE_LAG_NS, caller->timeout_ns);
    return (int64_t)caller->calls.sent;
}

int64_t caller_lock_and_offer(struct leat_caller *caller, struct span value, uint64_t deadline_ns)
{
    if (!caller_lock(caller))
        return LEAT_EFORK;
    int64_t number = call_offer(caller, value, deadline_ns);
    pthread_mutex_unlock(&caller->lock);
    return number;
}

__attribute__((flatten)) int64_t leat_caller_offer(struct leat_caller *caller, const void *data,
                                                   size_t length)
{
    return caller_lock_and_offer(caller, (struct span){data, length}, 0);
}

/* The client has shown that it has room. A caller with direct replies must be able to ask for the
 * log at any time, so it leaves the client free and gives memory of its own. */
static int claim_give(struct leat_caller *caller, size_t length, void **ret_bytes)
{
    if (caller->claim && !caller->is_direct) {
        *ret_bytes = caller->claim + sizeof(struct tagged);
        return LEAT_OK;
    }
    if (caller->claim) /* a remote caller has none */
        claim_abort(caller);
    if (length >= caller->draft.capacity && !queue_make_room(&caller->draft, length + 1))
        return LEAT_ENOMEM;
    caller->has_draft = true;
    caller->draft_length = length;
    *ret_bytes = caller->draft.bytes;
    return LEAT_OK;
}

int leat_caller_claim(struct leat_caller *caller, size_t length, void **ret_bytes)
{
    int rc = LEAT_OK;
    if (!caller_lock(caller))
        return LEAT_EFORK;
    caller->has_draft &= ret_bytes != NULL;
    if (!ret_bytes && caller->claim)
        claim_abort(caller);
    else if (ret_bytes && (rc = call_claim(caller, length)) == LEAT_OK)
        rc = claim_give(caller, length, ret_bytes);
    pthread_mutex_unlock(&caller->lock);
    return rc;
}

/* ---- replies ---- */

struct leat_reply caller_reply_of_error(const struct leat_caller *caller, int error,
                                        uint64_t number)
{
    const char *why = error == LEAT_ENOSESSION ? caller->why
                      : error == LEAT_EINVAL && caller->has_no_session
                          ? "invalid argument, or a call by a caller that is only for queries"
                      : error == LEAT_EVERSION
                          ? "a deadline needs the service's format 2: see 'leat service upgrade'"
                          : leat_error_text(error);
    return (struct leat_reply){.kind = LEAT_REPLY_CALL,
                               .error = error,
                               .number = number,
                               .offset = UINT64_MAX,
                               .data = why,
                               .length = strlen(why)};
}

static bool has_replies(const struct leat_caller *caller)
{
    return queue_bytes(&caller->inbox) > 0 || caller->calls.error != LEAT_OK;
}

static int poll_replies(struct leat_caller *caller, struct leat_reply *replies, unsigned max,
                        uint64_t timeout_ns)
{
    int count = 0;
    if (queue_bytes(&caller->given) == 0) {
        caller_await(caller, has_replies, timeout_ns);
        const struct queue empty = caller->given;
        caller->given = caller->inbox;
        caller->inbox = empty;
    }
    while ((unsigned)count < max && queue_bytes(&caller->given) > 0)
        replies[count++] = caller_take_reply(caller, &caller->given);
    if (count > 0 || caller->calls.error == LEAT_OK)
        return count;
    replies[0] = caller_reply_of_error(
        caller, caller->calls.error == LEAT_EFORK ? LEAT_EFORK : LEAT_ENOSESSION, 0);
    return replies[0].error;
}

int leat_caller_poll(struct leat_caller *caller, struct leat_reply *replies, unsigned max,
                     uint64_t timeout_ns)
{
    if (!caller_lock(caller))
        return LEAT_EFORK;
    int rc = max == 0 || caller->is_sleeping ? LEAT_EINVAL
                                             : poll_replies(caller, replies, max, timeout_ns);
    pthread_mutex_unlock(&caller->lock);
    return rc;
}

static bool awaited_has_ended(const struct leat_caller *caller)
{
    return caller->calls.ended >= caller->awaited;
}

static struct leat_reply call_and_wait(struct leat_caller *caller, struct span value,
                                       uint64_t deadline_ns)
{
    uint64_t until_ns = time_after(system_now_ns(), caller->timeout_ns);
    bool may_repeat = !is_claimed(caller, value);
    int64_t number;
    while ((number = call_offer(caller, value, deadline_ns)) == LEAT_EAGAIN && may_repeat &&
           caller->calls.sent - caller->taken < caller->in_flight_max && system_now_ns() < until_ns)
        caller_await(caller, caller_has_ended, MILLISECOND);
    if (number < 0)
        return caller_reply_of_error(caller, (int)number, 0);
    caller->awaited = (uint64_t)number;
    while (!awaited_has_ended(caller))
        caller_await(caller, awaited_has_ended, UINT64_MAX);
    caller->awaited = 0;
    return queue_bytes(&caller->reply) > 0
               ? caller_take_reply(caller, &caller->reply)
               : caller_reply_of_error(caller, LEAT_ENOSESSION, (uint64_t)number);
}

int caller_lock_and_call(struct leat_caller *caller, struct span value, uint64_t deadline_ns,
                         struct leat_reply *reply)
{
    if (!caller_lock(caller)) {
        *reply = caller_reply_of_error(caller, LEAT_EFORK, 0);
        return LEAT_EFORK;
    }
    *reply = caller->is_sleeping ? caller_reply_of_error(caller, LEAT_EINVAL, 0)
                                 : call_and_wait(caller, value, deadline_ns);
    pthread_mutex_unlock(&caller->lock);
    return reply->error;
}

int leat_caller_call(struct leat_caller *caller, const void *data, size_t length,
                     struct leat_reply *reply)
{
    return caller_lock_and_call(caller, (struct span){data, length}, 0, reply);
}
