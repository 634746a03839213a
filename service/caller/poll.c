/* SPDX-License-Identifier: Apache-2.0
 *
 * Gives the program its replies, and moves each session's window on as it takes them.
 * Tests: tests/service_sim, tests/apps/service/.
 */
#include "caller/caller_private.h"

static inline const struct queued_reply *reply_pop(struct queue *queue)
{
    const struct queued_reply *reply = queue_at(queue, queue->head_pos);
    queue->head_pos += queue_extent(sizeof(*reply) + reply->key_length + reply->length);
    return reply;
}

static inline struct leat_reply reply_take(struct leat_caller *caller,
                                           const struct queued_reply *reply)
{
    struct caller_session *session = reply->session;
    const uint8_t *key = (const uint8_t *)(reply + 1);
    session->taken += reply->kind == LEAT_REPLY_CALL;
    caller->queries.taken += reply->kind == LEAT_REPLY_QUERY;
    session->taken_bytes += (int64_t)window_bytes(reply->key_length, reply->length);
    if (session->taken_bytes >= session->widen_bytes)
        session_widen(session, session->taken_bytes);
    return (struct leat_reply){.kind = reply->kind,
                               .error = reply->error,
                               .number = reply->number,
                               .offset = reply->offset,
                               .data = key + reply->key_length,
                               .length = reply->length,
                               .key = reply->has_key ? key : NULL,
                               .key_length = reply->key_length};
}

struct leat_reply caller_take_awaited(struct leat_caller *caller, uint64_t number)
{
    struct leat_reply reply = queue_bytes(&caller->reply) > 0
                                  ? reply_take(caller, reply_pop(&caller->reply))
                                  : caller_reply_of_error(caller, LEAT_ENOSESSION, number);
    watch_arm(caller);
    return reply;
}

struct leat_reply caller_reply_of_error(const struct leat_caller *caller, int error,
                                        uint64_t number)
{
    const char *why =
        error == LEAT_ENOSESSION
            ? (caller_has_ended(caller) ? caller->why : "the session has ended")
        : error == LEAT_EINVAL && caller->has_many
            ? "invalid argument, or a function that a caller with many sessions lacks"
        : error == LEAT_EINVAL && !caller->sole
            ? "invalid argument, or a call by a caller that is only for queries"
        : error == LEAT_ETOOBIG
            ? "too large: a command has at most 1 MiB less 48 bytes, or less 56 with a deadline. A "
              "query, or a remote caller's command, has at most 1 MiB less 256 bytes"
        : error == LEAT_EVERSION
            ? "a deadline needs the service's format 2: see 'leat service info'"
            : leat_error_text(error);
    return (struct leat_reply){.kind = LEAT_REPLY_CALL,
                               .error = error,
                               .number = number,
                               .offset = UINT64_MAX,
                               .data = why,
                               .length = strlen(why)};
}

uint64_t inbox_release(struct leat_caller *caller)
{
    struct queue *queues[] = {&caller->given, &caller->inbox};
    uint64_t unknown = 0;
    for (unsigned i = 0; i < 2; i++) {
        while (queue_bytes(queues[i]) > 0) {
            const struct queued_reply *reply = reply_pop(queues[i]);
            if (reply->kind != LEAT_REPLY_CLOSED)
                continue;
            unknown += reply->session->sent - reply->session->taken;
            session_free(reply->session);
        }
        free(queues[i]->bytes);
    }
    free(caller->reply.bytes);
    return unknown;
}

/* ---- polls ---- */

static bool has_replies(const struct leat_caller *caller)
{
    return queue_bytes(&caller->inbox) > 0 || caller_has_ended(caller) || caller->is_woken;
}

static void given_fill(struct leat_caller *caller, uint64_t timeout_ns)
{
    if (queue_bytes(&caller->given) > 0)
        return;
    caller_await(caller, has_replies, timeout_ns);
    caller->is_woken = false;
    const struct queue empty = caller->given;
    caller->given = caller->inbox;
    caller->inbox = empty;
}

static int poll_end(struct leat_caller *caller, unsigned count, struct leat_reply *first)
{
    if (count == 0 && caller_has_ended(caller)) {
        *first = caller_reply_of_error(caller, LEAT_ENOSESSION, 0);
        return first->error;
    }
    if (count == 0)
        watch_arm(caller);
    return (int)count;
}

static int poll_one(struct leat_caller *caller, struct leat_reply *replies, unsigned max,
                    uint64_t timeout_ns)
{
    unsigned count = 0;
    given_fill(caller, timeout_ns);
    while (count < max && queue_bytes(&caller->given) > 0)
        replies[count++] = reply_take(caller, reply_pop(&caller->given));
    return poll_end(caller, count, replies);
}

int leat_caller_poll(struct leat_caller *caller, struct leat_reply *replies, unsigned max,
                     uint64_t timeout_ns)
{
    if (!caller_lock(caller))
        return LEAT_EFORK;
    int rc = max == 0 || caller->is_sleeping || caller->has_many
                 ? LEAT_EINVAL
                 : poll_one(caller, replies, max, timeout_ns);
    pthread_mutex_unlock(&caller->lock);
    return rc;
}

/* The program has never had a handle for a session whose open has failed while it waited. */
static int poll_many(struct leat_caller *caller, struct leat_session_reply *replies, unsigned max,
                     uint64_t timeout_ns)
{
    unsigned count = 0;
    given_fill(caller, timeout_ns);
    while (count < max && queue_bytes(&caller->given) > 0) {
        const struct queued_reply *reply = reply_pop(&caller->given);
        struct caller_session *session = reply->session;
        replies[count] = (struct leat_session_reply){reply_take(caller, reply), session->handle,
                                                     session->context};
        count += !session->is_awaited;
        if (reply->kind == LEAT_REPLY_CLOSED)
            session_free(session);
    }
    if (count == 0)
        replies->handle = 0, replies->context = 0;
    return poll_end(caller, count, &replies->base);
}

int leat_caller_poll_sessions(struct leat_caller *caller, struct leat_session_reply *replies,
                              unsigned max, uint64_t timeout_ns)
{
    if (!caller_lock(caller))
        return LEAT_EFORK;
    int rc = max == 0 || caller->is_sleeping || !caller->has_many
                 ? LEAT_EINVAL
                 : poll_many(caller, replies, max, timeout_ns);
    pthread_mutex_unlock(&caller->lock);
    return rc;
}
