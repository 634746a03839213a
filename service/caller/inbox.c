/* SPDX-License-Identifier: Apache-2.0
 *
 * Queues the replies and events of all sessions. A session gets more
 * only as the program takes what it has, so one cannot crowd the others out.
 * Tests: tests/service_sim, tests/apps/service/.
 */
#include "caller/caller_private.h"

#define EXCUSED_NS SECOND /* for the replies of a full window to begin to come */

static inline void post(struct leat_caller *caller, struct queue *queue, struct queued_reply head,
                        struct span key, struct span value)
{
    struct queued_reply *reply = queue_add(queue, sizeof(head) + key.length + value.length);
    if (!reply) {
        caller->has_lost_reply = true;
        return;
    }
    head.has_key = key.data != NULL;
    head.key_length = (uint32_t)key.length;
    head.length = value.length;
    *reply = head;
    span_put(span_put((uint8_t *)(reply + 1), key), value);
}

void caller_post(struct leat_caller *caller, struct queued_reply head, struct span value)
{
    head.offset = UINT64_MAX;
    head.session = head.session ? head.session : &caller->nobody;
    head.session->taken_bytes -= (int64_t)window_bytes(0, value.length);
    post(caller, &caller->inbox, head, (struct span){0}, value);
}

void query_end(void *owner, int error, struct span value)
{
    struct leat_caller *caller = owner;
    const struct queued_reply head = {.session = &caller->nobody,
                                      .kind = LEAT_REPLY_QUERY,
                                      .error = (int16_t)error,
                                      .number = ++caller->queries.ended,
                                      .offset = UINT64_MAX};
    post(caller, head.number == caller->queries.awaited ? &caller->reply : &caller->inbox, head,
         (struct span){0}, value);
}

static inline void post_reply(struct caller_session *session, int error, uint64_t offset,
                              struct span value)
{
    struct leat_caller *caller = session->caller;
    const struct queued_reply head = {.session = session,
                                      .kind = LEAT_REPLY_CALL,
                                      .error = (int16_t)error,
                                      .number = ++session->ended,
                                      .offset = offset};
    caller->ended++;
    post(caller,
         caller->awaited == session && head.number == caller->awaited_number ? &caller->reply
                                                                             : &caller->inbox,
         head, (struct span){0}, value);
}

void session_end_call(struct caller_session *session, int error, const char *why)
{
    assert(session->ended < session->sent);
    session->taken_bytes -= (int64_t)window_bytes(0, strlen(why));
    post_reply(session, error, UINT64_MAX, (struct span){why, strlen(why)});
}

static void take_reply(void *owner, uint64_t number, uint64_t offset, int error, struct span value)
{
    struct caller_session *session = owner;
    const int64_t bytes = (int64_t)window_bytes(0, value.length);
    session->posted_bytes += bytes;
    if (number > session->ended && !session->caller->has_lost_reply) {
        post_reply(session, error, offset, value);
        return;
    }
    session->taken_bytes += bytes;    /* its call has timed out */
    session->caller->deadline_ns = 0; /* that review also moves the window */
}

static void take_event(void *owner, uint64_t offset, struct span key, struct span value)
{
    struct caller_session *session = owner;
    const struct queued_reply head = {
        .session = session, .kind = LEAT_REPLY_EVENT, .offset = offset};
    session->posted_bytes += (int64_t)window_bytes(key.length, value.length);
    if (!session->caller->has_lost_reply)
        post(session->caller, &session->caller->inbox, head, key, value);
}

const struct proxy_handlers caller_handlers = {.opened = session_take_opened,
                                               .reply = take_reply,
                                               .event = take_event,
                                               .ended = session_take_ended};

void session_widen(struct caller_session *session, int64_t beyond_bytes)
{
    struct leat_caller *caller = session->caller;
    const int64_t window = beyond_bytes + caller->window_bytes;
    if (session->state == CALLER_CLOSED || window <= session->window)
        return;
    if (session->posted_bytes >= session->window) {
        session->excused_ns = system_now_ns() + EXCUSED_NS;
        caller->deadline_ns = lesser(caller->deadline_ns, session->excused_ns);
        caller_hold(caller);
    }
    session->window = window;
    session->widen_bytes = session->is_paused ? INT64_MAX : beyond_bytes + caller->window_bytes / 4;
    if (caller->remote)
        remote_widen(session->remote, (uint64_t)window);
    else
        proxy_widen(session->local, (uint64_t)window);
}
