/* SPDX-License-Identifier: Apache-2.0
 *
 * Starts calls, and gives the program their replies. See caller_private.h.
 */
#include <assert.h>
#include <unistd.h>

#include "caller/caller_private.h"

#define BURST_CALLS   32u /* without a pump; further ones go in batches */
#define BATCH_CALLS   256u
#define BATCH_BYTES   (32u << 10)
#define COARSE_LAG_NS (10 * MILLISECOND) /* so that no call ends early */

/* False: the lock is held by a thread that fork() has not copied. */
static bool caller_lock(struct leat_caller *caller)
{
    return pthread_mutex_trylock(&caller->lock) == 0 ||
           (caller->pid == getpid() && pthread_mutex_lock(&caller->lock) == 0);
}

static int claim_begin(struct leat_caller *caller, size_t length)
{
    void *bytes;
    if (caller->claim || !caller_flush(caller))
        return LEAT_EAGAIN;
    if (length > UINT32_MAX)
        return LEAT_ETOOBIG;
    int rc = leat_claim(caller->client, caller->store.logs[STORE_IN],
                        sizeof(struct tagged) + length, &bytes);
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

static int claim_publish(struct leat_caller *caller, uint8_t kind, uint64_t number)
{
    const struct tagged head =
        tagged_of((struct tag){.kind = kind, .session = caller->session, .number = number});
    memcpy(caller->claim, &head, sizeof(head));
    caller->claim = NULL;
    int rc = leat_publish(caller->client, LEAT_ACK_DURABLE | LEAT_STORED, UINT64_MAX, 0, NULL);
    if (rc == LEAT_OK)
        caller->sent_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE);
    else
        claim_abort(caller);
    return rc;
}

/* Leaves only the errors that leat_caller_offer names. */
static int refusal_of(struct leat_caller *caller, int error)
{
    if (error == LEAT_OK || error == LEAT_ETOOBIG || error == LEAT_EFORK)
        return error;
    if (error == LEAT_ENOLOG || client_error_is_final(error))
        caller_end(caller, error,
                   error == LEAT_ENOLOG ? "the service was removed" : leat_error_text(error));
    (void)caller_pump(caller); /* a program may only repeat its offer */
    return caller->error != LEAT_OK ? LEAT_ENOSESSION : LEAT_EAGAIN;
}

int caller_send(struct leat_caller *caller, uint8_t kind, uint64_t number, struct span value)
{
    int rc = claim_begin(caller, value.length);
    if (rc == LEAT_OK) {
        span_put(caller->claim + sizeof(struct tagged), value);
        rc = claim_publish(caller, kind, number);
    }
    return refusal_of(caller, rc);
}

static int call_claim(struct leat_caller *caller, size_t length)
{
    if (caller->error != LEAT_OK)
        return caller->error == LEAT_EFORK ? LEAT_EFORK : LEAT_ENOSESSION;
    if (caller->sent - caller->taken >= caller->in_flight_max)
        return LEAT_EAGAIN;
    return refusal_of(caller, claim_begin(caller, length));
}

/* A batch costs the client and the node one append. The next pump sends it at the latest. */
static bool call_join_batch(struct leat_caller *caller, struct span value)
{
    const struct tagged head = tagged_of(
        (struct tag){.kind = TAG_CALL, .session = caller->session, .number = caller->sent + 1});
    void *room;
    if (caller->sent - caller->pumped < BURST_CALLS || value.length > BATCH_BYTES / 8 ||
        caller->claim || caller->error != LEAT_OK ||
        caller->sent - caller->taken >= caller->in_flight_max)
        return false;
    if (caller->batched == 0) {
        if (leat_batch_begin(caller->client, caller->store.logs[STORE_IN], BATCH_CALLS,
                             BATCH_BYTES) != LEAT_OK)
            return false;
        caller->sent_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE);
    }
    if (leat_batch_reserve(caller->client, sizeof(head) + value.length, &room) != LEAT_OK) {
        if (caller->batched == 0)
            leat_batch_abort(caller->client);
        return false;
    }
    span_put(span_put(room, (struct span){&head, sizeof(head)}), value);
    if (++caller->batched >= BATCH_CALLS)
        (void)caller_flush(caller);
    return true;
}

static int call_send(struct leat_caller *caller, const void *data, size_t length)
{
    int rc;
    if (!caller->claim || data != caller->claim + sizeof(struct tagged)) {
        if ((rc = call_claim(caller, length)) != LEAT_OK)
            return rc;
        span_put(caller->claim + sizeof(struct tagged), (struct span){data, length});
    } else if (length != caller->claim_length || caller->error != LEAT_OK) {
        claim_abort(caller);
        return caller->error != LEAT_OK ? LEAT_ENOSESSION : LEAT_EINVAL;
    }
    return refusal_of(caller, claim_publish(caller, TAG_CALL, caller->sent + 1));
}

static int64_t call_offer(struct leat_caller *caller, const void *data, size_t length)
{
    if (length > 0 && !data)
        return LEAT_EINVAL;
    int rc = call_join_batch(caller, (struct span){data, length}) ? LEAT_OK
                                                                  : call_send(caller, data, length);
    if (rc != LEAT_OK)
        return rc;
    caller->sent++;
    caller_note(caller, CALLER_SENT);
    assert(caller->sent - caller->ended <= caller->deadline_mask + 1ull);
    caller->deadlines_ns[caller->sent & caller->deadline_mask] =
        time_after(caller->sent_ns + COARSE_LAG_NS, caller->timeout_ns);
    return (int64_t)caller->sent;
}

int64_t leat_caller_offer(struct leat_caller *caller, const void *data, size_t length)
{
    if (!caller_lock(caller))
        return LEAT_EFORK;
    int64_t number = call_offer(caller, data, length);
    pthread_mutex_unlock(&caller->lock);
    return number;
}

int leat_caller_claim(struct leat_caller *caller, size_t length, void **ret_bytes)
{
    int rc = LEAT_OK;
    if (!caller_lock(caller))
        return LEAT_EFORK;
    if (!ret_bytes && caller->claim)
        claim_abort(caller);
    else if (ret_bytes && (rc = call_claim(caller, length)) == LEAT_OK)
        *ret_bytes = caller->claim + sizeof(struct tagged);
    pthread_mutex_unlock(&caller->lock);
    return rc;
}

/* ---- replies ---- */

static struct leat_reply take_reply(struct leat_caller *caller, struct queue *queue)
{
    const struct queued_reply *reply = queue_at(queue, queue->head_pos);
    const uint8_t *key = (const uint8_t *)(reply + 1);
    queue->head_pos += queue_extent(sizeof(*reply) + reply->key_length + reply->length);
    caller->taken += reply->kind == LEAT_REPLY_CALL;
    return (struct leat_reply){.kind = reply->kind,
                               .error = reply->error,
                               .number = reply->number,
                               .offset = reply->offset,
                               .data = key + reply->key_length,
                               .length = reply->length,
                               .key = reply->has_key ? key : NULL,
                               .key_length = reply->key_length};
}

static struct leat_reply reply_of_error(const struct leat_caller *caller, int error,
                                        uint64_t number)
{
    const char *why = error == LEAT_ENOSESSION ? caller->why : leat_error_text(error);
    return (struct leat_reply){.kind = LEAT_REPLY_CALL,
                               .error = error,
                               .number = number,
                               .offset = UINT64_MAX,
                               .data = why,
                               .length = strlen(why)};
}

static bool has_replies(const struct leat_caller *caller)
{
    return queue_bytes(&caller->inbox) > 0 || caller->error != LEAT_OK;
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
        replies[count++] = take_reply(caller, &caller->given);
    if (count > 0 || caller->error == LEAT_OK)
        return count;
    replies[0] =
        reply_of_error(caller, caller->error == LEAT_EFORK ? LEAT_EFORK : LEAT_ENOSESSION, 0);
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
    return caller->ended >= caller->awaited;
}

static struct leat_reply call_and_wait(struct leat_caller *caller, const void *data, size_t length)
{
    uint64_t deadline_ns = time_after(system_now_ns(), caller->timeout_ns);
    bool is_claimed = caller->claim && data == caller->claim + sizeof(struct tagged);
    int64_t number;
    while ((number = call_offer(caller, data, length)) == LEAT_EAGAIN && !is_claimed &&
           caller->sent - caller->taken < caller->in_flight_max && system_now_ns() < deadline_ns)
        caller_await(caller, caller_has_ended, MILLISECOND);
    if (number < 0)
        return reply_of_error(caller, (int)number, 0);
    caller->awaited = (uint64_t)number;
    while (!awaited_has_ended(caller))
        caller_await(caller, awaited_has_ended, UINT64_MAX);
    caller->awaited = 0;
    return queue_bytes(&caller->reply) > 0
               ? take_reply(caller, &caller->reply)
               : reply_of_error(caller, LEAT_ENOSESSION, (uint64_t)number);
}

int leat_caller_call(struct leat_caller *caller, const void *data, size_t length,
                     struct leat_reply *reply)
{
    if (!caller_lock(caller)) {
        *reply = reply_of_error(caller, LEAT_EFORK, 0);
        return LEAT_EFORK;
    }
    *reply = caller->is_sleeping ? reply_of_error(caller, LEAT_EINVAL, 0)
                                 : call_and_wait(caller, data, length);
    pthread_mutex_unlock(&caller->lock);
    return reply->error;
}
