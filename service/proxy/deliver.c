/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads NAME.out at the replicated level (SV8), and hands each session its part. See
 * proxy_private.h. A handler may detach any session, so none is used again after one has run,
 * except through proxy->served. Tests: tests/service_sim.
 */
#include <assert.h>

#include "proxy/proxy_private.h"

#define FRONT_RECORDS SERVICE_LIMIT(2048u, 4u) /* in one step */
#define REAR_RECORDS  (4 * FRONT_RECORDS)      /* so that the rear gains on the front */
#define TURN_RECORDS  SERVICE_LIMIT(1u << 18, 24u)
#define TURN_NS       SECOND /* for a reader that does not move */
#define REOPEN_NS     (10 * MILLISECOND)
#define MISSES_MAX    20u /* of the output log in a row; they take about 2 s */

#define NOT_KNOWN UINT64_MAX

static const char LOSS_ACCEPTED[] = "an operator has accepted a loss";
static const char TRIMMED[] = "the output was trimmed before this caller read it";
static const char FORKED[] = "the service was restored or recovered, and may have lost commands";

/* ---- which reader serves a session ---- */

uint64_t proxy_position(const struct proxy_session *session)
{
    return session->reader ? greater(session->position, session->reader->offset)
                           : session->position;
}

bool proxy_is_behind(const struct proxy_session *session)
{
    return session->reader != &session->proxy->front;
}

void session_seat(struct proxy_session *session, struct proxy_reader *reader)
{
    session->position = proxy_position(session);
    assert(!reader || reader->offset <= session->position);
    if (session->reader)
        session->reader->session_count--;
    session->reader = reader;
    session->proxy->route.needs_review = true;
    if (reader)
        reader->session_count++;
}

static bool is_waiting(const struct proxy_session *session)
{
    return session && session->is_announced && session->state != PROXY_ENDED && !session->reader &&
           !session_is_held(session);
}

static void find_reader(struct proxy_session *session)
{
    struct proxy *proxy = session->proxy;
    if (!is_waiting(session))
        return;
    if (session->position >= proxy->front.offset)
        session_seat(session, &proxy->front);
    else if (proxy->rear.session_count > 0 && session->position >= proxy->rear.offset)
        session_seat(session, &proxy->rear);
    else
        proxy->has_waiting = true;
}

void proxy_pause(struct proxy_session *session, bool is_paused)
{
    session->is_paused = is_paused;
    find_reader(session);
}

void proxy_widen(struct proxy_session *session, uint64_t window)
{
    session->window = greater(session->window, window);
    find_reader(session);
}

/* Ends the rear's turn, and begins that of the next waiting session. */
static void change_turn(struct proxy *proxy, uint64_t now_ns)
{
    struct proxy_reader *rear = &proxy->rear;
    struct proxy_session *next = NULL;
    cursor_close(&rear->cursor);
    for (uint32_t slot = 0; slot < proxy->slot_end; slot++) {
        struct proxy_session *session = proxy->slots[slot];
        if (session && session->reader == rear)
            session_seat(session, rear->offset >= proxy->front.offset ? &proxy->front : NULL);
    }
    for (uint32_t i = 1; i <= proxy->slot_end && !next; i++) {
        struct proxy_session *session = proxy->slots[(proxy->turn_slot + i) % proxy->slot_end];
        next = is_waiting(session) ? session : NULL;
    }
    assert(rear->session_count == 0);
    proxy->has_waiting = false;
    if (!next)
        return;
    proxy->turn_slot = next->slot;
    rear->offset = next->position;
    proxy->turn_end = rear->offset + TURN_RECORDS;
    proxy->turn_end_ns = now_ns + TURN_NS;
    session_seat(next, rear);
    for (uint32_t slot = 0; slot < proxy->slot_end; slot++) {
        if (proxy->slots[slot])
            find_reader(proxy->slots[slot]);
    }
}

/* ---- failures ---- */

/* Ends the reader's sessions that needed output below its offset. For the front that is all of
 * them: it may have missed a resume, or the answer to a request. A local session that awaits
 * nothing outlives a trim, and one that is not open yet has lost nothing. */
static void fail_sessions(struct proxy *proxy, const struct proxy_reader *reader, const char *why)
{
    bool is_front = reader == &proxy->front;
    for (uint64_t slot = 0, serial = proxy->serial; slot < proxy->slot_end; slot++) {
        struct proxy_session *session = proxy->slots[slot];
        if (!session || session->serial > serial ||
            !(is_front || (session->reader == reader && session->position < reader->offset)))
            continue;
        if (proxy->is_local &&
            (why == TRIMMED ? route_pass_trim(session) : !session_is_confirmed(session)))
            continue;
        if (is_front && !proxy->is_local && !session_is_confirmed(session))
            session_lose(session, LEAT_EAGAIN, why);
        else
            session_fail(session, why);
    }
}

/* ---- one session's output ---- */

/* False: the handler has detached it. */
static bool confirm(struct proxy_session *session, uint64_t offset)
{
    struct proxy *proxy = session->proxy;
    proxy_move(&session->state, PROXY_OPEN);
    session->opened_offset = offset;
    proxy->has_worked = proxy->route.needs_review = true;
    if (session->is_ending)
        proxy_end(session);
    proxy->served = session;
    proxy->handlers.opened(session->owner, session->id, session->sent);
    if (proxy->served)
        session->is_announced = true;
    return proxy->served != NULL;
}

/* After a reply, it also takes those that follow it directly in its run. */
static void take_replies(struct proxy *proxy, struct proxy_reader *reader,
                         struct proxy_session *session, const struct output *output)
{
    const struct tag *tag = &output->head.tag;
    struct cursor *cursor = &reader->cursor;
    uint64_t end_offset = reader == &proxy->front ? UINT64_MAX : proxy->front.offset;
    struct span value = output->value;
    int error = tag->error;
    if (tag->number > session->sent ||
        (session->answered != NOT_KNOWN && tag->number != session->answered + 1)) {
        session_fail(session, "replies were lost");
        return;
    }
    proxy->served = session;
    for (uint64_t number = tag->number;; number++, error = LEAT_OK) {
        session->answered = number;
        session->delivered_bytes += window_bytes(0, value.length);
        proxy->handlers.reply(session->owner, number, reader->offset - 1, error, value);
        if (!proxy->served || session_is_held(session) || number == session->sent ||
            reader->offset >= end_offset || !cursor_take_reply(cursor, &value))
            return;
        reader->offset++;
        if (reader == &proxy->front)
            proxy->command_hash = cursor->run.context.command_hash;
    }
}

static const char *closure_text(const struct tag *tag)
{
    switch (tag->error) {
    case LEAT_OK:
        return "the caller has closed it";
    case LEAT_ESESSIONS:
        return tag->number == REFUSED_FOR_USER
                   ? "this user has too many remote sessions in the service"
                   : "the service has too many sessions";
    case LEAT_EREJECTED:
        return "an operator has skipped it";
    case LEAT_EDEADLINE:
        return "it expired, because the service heard nothing for its timeout";
    case LEAT_ECLOSED:
        return tag->number == LEAT_CLOSED_BY_OPERATOR ? "an operator has closed it"
                                                      : "the service has closed it";
    default:
        return "the service has lost it, or some of its calls";
    }
}

static void take_closed(struct proxy_session *session, const struct tag *tag)
{
    bool keeps_error =
        tag->error == LEAT_OK || tag->error == LEAT_ESESSIONS || tag->error == LEAT_EREJECTED;
    session_finish(session, keeps_error ? tag->error : LEAT_ENOSESSION, closure_text(tag));
}

/* The reader's offset is behind this output already. */
static void deliver(struct proxy *proxy, struct proxy_reader *reader, struct proxy_session *session,
                    const struct output *output)
{
    const struct tag *tag = &output->head.tag;
    uint64_t offset = reader->offset - 1;
    bool is_wanted = tag->kind == TAG_REPLY || (tag->kind == TAG_EVENT && session->wants_events);
    if (offset < session->position)
        return;
    if (session->reader == reader && (is_wanted || tag->kind == TAG_RING_BYTES) &&
        session_is_held(session)) {
        session_seat(session, NULL);
        session->position = offset;
    }
    if (session->reader != reader) {
        if (tag->kind == TAG_REPLY && reader == &proxy->front && proxy->handlers.passed &&
            tag->number <= session->sent)
            proxy->handlers.passed(session->owner, tag->number);
        return;
    }
    proxy->has_worked = true;
    if (tag->kind == TAG_REPLY) {
        take_replies(proxy, reader, session, output);
    } else if (proxy->local.is_direct && route_take_output(session, output, offset)) {
        return;
    } else if (tag->kind == TAG_OPENED && session->state == PROXY_OPENING) {
        proxy->format = greater(proxy->format, greater(tag->number, 1));
        (void)confirm(session, offset);
    } else if (is_wanted) {
        session->delivered_bytes += window_bytes(output->key.length, output->value.length);
        proxy->handlers.event(session->owner, offset, output->key, output->value);
    } else if (tag->kind == TAG_CLOSED && (proxy->is_local || offset > session->opened_offset)) {
        take_closed(session, tag);
    } else if (tag->kind == TAG_RESUMED && !proxy->is_local && offset == session->opened_offset) {
        if (session->answered == NOT_KNOWN || session->answered == tag->number)
            session->answered = tag->number;
        else
            session_fail(session, "replies were lost");
    }
}

/* ---- the front ---- */

/* The session that has asked for this TAG_RESUMED, or NULL. */
static struct proxy_session *resumer_of(const struct proxy *proxy, const struct output *output,
                                        struct resumed *ret_resumed)
{
    const struct attachment *attachment = &ret_resumed->attachment;
    if (output->head.tag.kind != TAG_RESUMED || output->value.length < sizeof(*ret_resumed))
        return NULL;
    memcpy(ret_resumed, output->value.data, sizeof(*ret_resumed));
    struct proxy_session *session =
        attachment->gateway == proxy->id && attachment->slot < PROXY_SLOTS
            ? proxy->slots[attachment->slot]
            : NULL;
    return session && session->serial == attachment->serial && session->state == PROXY_RESUMING
               ? session
               : NULL;
}

/* Ends the session's former stream, and continues delivery on the one that resumed it (SN2). */
static void take_resumed(struct proxy *proxy, const struct output *output, uint64_t offset)
{
    const struct tag *tag = &output->head.tag;
    struct proxy_session *session = proxy_find(proxy, tag->session);
    struct resumed resumed;
    if (session && tag->error == LEAT_OK)
        session_lose(session, LEAT_EFENCEDOUT, "another stream has resumed it");
    if (!(session = resumer_of(proxy, output, &resumed)))
        return;
    if (tag->error != LEAT_OK) {
        session_finish(session, LEAT_ENOSESSION, "this user has no such session");
        return;
    }
    if (!history_check(proxy)) {
        proxy->error = LEAT_EROLLBACK; /* the next proxy asks the node */
        return;
    }
    session->epoch = (int16_t)resumed.epoch;
    session->timeout_ns = resumed.timeout_ns;
    session->sent = tag->number;
    session->answered = NOT_KNOWN;
    session_list(session);
    bool has_forked = history_has_forked(proxy, resumed.timeout_ns);
    if (has_forked || session->position > offset) {
        proxy_move(&session->state, PROXY_OPEN);
        session_fail(session, has_forked
                                  ? FORKED
                                  : "its position is wrong, or the service has lost commands");
    } else if (confirm(session, offset)) {
        find_reader(session);
    }
}

/* The program's events for a new session precede its TAG_OPENED. False: nothing is to deliver. */
static bool take_opening(struct proxy_session *session, const struct tag *tag, uint64_t offset)
{
    session->has_output = true;
    if (session->proxy->is_local)
        return true;
    if (tag->kind == TAG_CLOSED)
        take_closed(session, tag);
    if (tag->kind != TAG_OPENED && tag->kind != TAG_EVENT)
        return false;
    session->epoch = EPOCH_FIRST;
    session->position = offset;
    if (!confirm(session, offset))
        return false;
    session->reader = &session->proxy->front; /* which has yet to deliver this output */
    session->reader->session_count++;
    return true;
}

/* SV9: true if this output, which comes again after a rollback, cannot be what came before. */
static bool contradicts(const struct proxy *proxy, const struct output *output, uint64_t offset)
{
    const struct tag *tag = &output->head.tag;
    const struct proxy_session *session = proxy_find(proxy, tag->session);
    struct resumed resumed;
    if (offset + 1 == proxy->front.offset && proxy->command_hash != 0 &&
        output->head.command_hash != proxy->command_hash)
        return true;
    if (tag->kind == TAG_REPLY)
        return session && session->reader == &proxy->front && tag->number > session->answered;
    return (session && session->state == PROXY_OPENING && !session->has_output) ||
           resumer_of(proxy, output, &resumed);
}

static void take_front(struct proxy *proxy, const struct output *output, uint64_t offset)
{
    struct proxy_reader *front = &proxy->front;
    const struct tag *tag = &output->head.tag;
    bool is_new = offset >= front->offset;
    if (!is_new && tag->kind != TAG_VOID && !contradicts(proxy, output, offset))
        return;
    if (tag->kind == TAG_VOID || !is_new)
        fail_sessions(proxy, front,
                      tag->kind == TAG_VOID ? LOSS_ACCEPTED : "the service has lost commands");
    front->offset = offset + 1;
    proxy->command_hash = output->head.command_hash;
    struct proxy_session *session = proxy_find(proxy, tag->session);
    if (tag->kind == TAG_RESUMED && !proxy->is_local)
        take_resumed(proxy, output, offset);
    else if (tag->kind == TAG_FORMAT)
        proxy->format = tag->number;
    else if (session && (session->state != PROXY_OPENING || take_opening(session, tag, offset)))
        deliver(proxy, front, session, output);
}

static void take_rear(struct proxy *proxy, const struct output *output, uint64_t offset)
{
    struct proxy_reader *rear = &proxy->rear;
    if (offset < rear->offset)
        return;
    struct proxy_session *session = proxy_find(proxy, output->head.tag.session);
    rear->offset = offset + 1;
    if (output->head.tag.kind == TAG_VOID)
        fail_sessions(proxy, rear, LOSS_ACCEPTED);
    else if (session)
        deliver(proxy, rear, session, output);
}

/* ---- reading ---- */

static void take_trim(struct proxy *proxy, struct proxy_reader *reader)
{
    uint64_t offset = leat_reader_offset(reader->cursor.reader);
    if (offset <= reader->offset)
        return;
    if (reader == &proxy->front)
        proxy->command_hash = 0;
    reader->offset = reader == &proxy->front ? offset : lesser(offset, proxy->front.offset);
    fail_sessions(proxy, reader, TRIMMED);
}

/* Returns true if the reader can go on at once. */
static bool take_error(struct proxy *proxy, struct proxy_reader *reader, int error, uint64_t now_ns)
{
    if (error == LEAT_ETRIMMED) {
        take_trim(proxy, reader);
    } else if (client_error_is_final(error)) {
        proxy->error = error;
    } else if (error == LEAT_ENOLOG || error == LEAT_ECLOSED) { /* the replica may have moved */
        cursor_close(&reader->cursor);
        reader->reopen_ns = now_ns + reader->misses * REOPEN_NS;
        if (error == LEAT_ENOLOG && ++reader->misses == MISSES_MAX)
            proxy->error = error;
    } else if (reader->cursor.reader && (error == LEAT_OK || error == LEAT_EAGAIN)) {
        reader->misses = 0;
    }
    return error == LEAT_OK || error == LEAT_EROLLBACK || error == LEAT_ETRIMMED;
}

static bool turn_is_over(const struct proxy *proxy, uint64_t now_ns)
{
    const struct proxy_reader *rear = &proxy->rear;
    return rear->session_count == 0 || rear->offset >= proxy->front.offset ||
           (proxy->has_waiting &&
            (rear->offset >= proxy->turn_end || now_ns >= proxy->turn_end_ns));
}

/* Returns true if more may be waiting. */
static bool read_some(struct proxy *proxy, struct proxy_reader *reader, uint64_t now_ns)
{
    bool is_front = reader == &proxy->front;
    uint64_t budget = is_front ? FRONT_RECORDS : REAR_RECORDS, begin = reader->offset, offset;
    struct output output;
    int rc = LEAT_OK;
    if (!reader->cursor.reader)
        rc = now_ns < reader->reopen_ns
                 ? LEAT_EAGAIN
                 : cursor_open(&reader->cursor, proxy->client, proxy->store->logs[STORE_OUT],
                               reader->offset, LEAT_ACK_REPLICATED);
    for (uint64_t i = 0; rc == LEAT_OK && i < budget && reader->offset < begin + budget &&
                         (is_front ? proxy_may_read(proxy) : !turn_is_over(proxy, now_ns));
         i++) {
        rc = cursor_output(&reader->cursor, &output, &offset);
        if (rc == LEAT_OK && is_front)
            take_front(proxy, &output, offset);
        else if (rc == LEAT_OK)
            take_rear(proxy, &output, offset);
    }
    return take_error(proxy, reader, rc, now_ns);
}

bool deliver_step(struct proxy *proxy, uint64_t now_ns)
{
    struct proxy_reader *rear = &proxy->rear;
    bool has_more = proxy_may_read(proxy) && read_some(proxy, &proxy->front, now_ns);
    if (sole_is_on_ring(proxy)) /* so that the others' output wakes nobody */
        cursor_close(&proxy->front.cursor);
    if (turn_is_over(proxy, now_ns) &&
        (proxy->has_waiting || rear->session_count > 0 || rear->cursor.reader))
        change_turn(proxy, now_ns);
    if (rear->session_count == 0)
        return has_more;
    has_more |= read_some(proxy, rear, now_ns);
    if (rear->offset >= proxy->front.offset) /* before the front moves on */
        change_turn(proxy, now_ns);
    return has_more;
}
