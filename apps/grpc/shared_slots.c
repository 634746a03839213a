/* SPDX-License-Identifier: Apache-2.0
 *
 * The slots of the method Sessions. See shared.h. An attach needs its login, then the right on the
 * service, then the open target, and then room for its record. It waits for each beside the stream.
 */
#include <stdlib.h>

#include "shared.h"

#define FIRST_SLOTS 16u
#define ROOM_SHARE  3 /* of its timeout, for which an attach waits for room (SN3) */

/* The label and the service's name follow, each with a zero. */
struct attach {
    struct proxy_request request;
    const char *service;
    uint64_t refresh;    /* for target_admit */
    uint64_t starved_ms; /* since then it waits for room; 0: it does not */
    bool is_admitted;
    char texts[256 + LEAT_LONG_NAME_BYTES + 1];
};

size_t shared_held_bytes(const struct shared *shared)
{
    return shared->slot_end * sizeof(struct slot *) +
           shared->slot_count *
               (sizeof(struct slot) + sizeof(struct attach) + sizeof(struct login));
}

/* ---- the end ---- */

static void slot_free(struct slot *slot)
{
    struct shared *shared = slot->stream->shared;
    LEAT_ASSERT(shared->slots[slot->number] == slot && !slot->session);
    if (slot->attach)
        DL_DELETE(shared->attaching, slot);
    else
        DL_DELETE(shared->carried, slot);
    shared->slots[slot->number] = NULL;
    shared->slot_count--;
    slot->stream->client->proven_slots -= slot->is_proven;
    login_drop(slot->login);
    free(slot->attach);
    free(slot->why);
    free(slot);
}

/* The input that holds the stream may be a call for this slot. */
static void stream_wake(struct stream *stream)
{
    if (stream->shared->is_held || stream->is_at_eof)
        stream_park(stream, &grpc.due);
}

static void closed_send(const struct slot *slot, int error, bool can_resume, const char *why)
{
    Leat__V1__Closed closed = LEAT__V1__CLOSED__INIT;
    closed.error = error;
    closed.reason = (char *)(why && why[0] ? why : leat_error_text(error));
    closed.can_resume = can_resume;
    output_message(slot, OUTPUT_CLOSED, &closed.base);
    slot->stream->shared->has_lost |= can_resume && error != LEAT_EFENCEDOUT;
}

static void slot_end(struct slot *slot, int error, bool can_resume, const char *why)
{
    closed_send(slot, error, can_resume, why);
    stream_wake(slot->stream);
    slot_free(slot);
}

/* Another gateway may have room for a session that this one's limits refuse. */
static void slot_refuse(struct slot *slot, int error, const char *why)
{
    bool is_limit = error == LEAT_ESESSIONS || error == LEAT_EQUOTA || error == LEAT_ENOMEM;
    slot_end(slot, error, is_limit && slot->is_resumed, why);
}

void slot_close(struct slot *slot, int error, const char *why)
{
    if (!slot->session) {
        slot_end(slot, error, false, "the caller has cancelled its attach");
    } else if (!slot->session->is_closing) {
        slot->error = error;
        slot->why = why ? strdup(why) : NULL;
        session_close(slot->session);
    }
}

void slots_review(struct stream *stream)
{
    struct slot *slot, *next;
    char why[WHY_BYTES];
    DL_FOREACH_SAFE (stream->shared->carried, slot, next) {
        struct session *session = slot->session;
        int rc = login_review(&session->identity, stream->target, why);
        if (rc == LEAT_OK)
            continue;
        grpc.counters.revoked_sessions++;
        slot->session = NULL;
        session_close(session);
        session_leave(session);
        slot_end(slot, rc, false, why);
    }
}

void slots_release(struct stream *stream)
{
    struct shared *shared = stream->shared;
    while (shared->attaching)
        slot_free(shared->attaching);
    while (shared->carried) {
        struct slot *slot = shared->carried;
        if (!slot->is_open && !slot->is_resumed)
            session_close(slot->session); /* nobody knows its id */
        session_leave(slot->session);
        slot->session = NULL;
        slot_free(slot);
    }
    free(shared->slots);
    free(shared);
    stream->shared = NULL;
}

bool slots_lose_target(struct stream *stream, int error, const char *why)
{
    struct slot *slot, *next;
    bool is_absent = error == LEAT_ENOTFOUND || error == LEAT_ENOLOG || error == LEAT_EDELETED;
    if (!is_absent && error != LEAT_EVERSION)
        return false;
    LEAT_ASSERT(!stream->shared->carried);
    DL_FOREACH_SAFE (stream->shared->attaching, slot, next) {
        if (slot->attach->is_admitted)
            slot_refuse(slot, is_absent ? LEAT_ENOTFOUND : error, why);
    }
    stream->target->users--;
    stream->target = NULL;
    stream_park(stream, &grpc.due);
    return true;
}

/* ---- the proxy's handlers ---- */

static void on_opened(void *owner, uint64_t id, uint64_t last_number)
{
    struct slot *slot = owner;
    char token[TOKEN_TEXT_BYTES];
    const Leat__V1__Opened opened = session_opened(slot->session, token);
    (void)id, (void)last_number;
    slot->is_open = true;
    slot->position = proxy_position(slot->session->carried);
    output_message(slot, OUTPUT_OPENED, &opened.base);
    stream_wake(slot->stream);
}

static void on_ended(void *owner, int error, bool is_resumable, const char *why)
{
    struct slot *slot = owner;
    slot->session = NULL;
    if (error == LEAT_OK && slot->error != LEAT_OK)
        slot_end(slot, slot->error, false, slot->why);
    else
        slot_end(slot, error, is_resumable, why);
}

/* ---- attaching ---- */

/* Returns the queue in which to wait, or NULL. */
static struct streams *slot_start(struct slot *slot)
{
    static const struct proxy_handlers handlers = {on_opened, output_reply, output_event, on_ended,
                                                   NULL};
    struct stream *stream = slot->stream;
    struct attach *attach = slot->attach;
    const char *why;
    int rc = session_start(stream, &slot->login->identity, attach->request, &handlers, slot,
                           &slot->session, &why);
    if (rc == LEAT_EAGAIN) {
        attach->starved_ms = attach->starved_ms ? attach->starved_ms : now_ms();
        if (now_ms() - attach->starved_ms < attach->request.timeout_ns / ROOM_SHARE / MILLISECOND)
            return &stream->target->starved;
        slot_end(slot, rc, true, "the gateway's node takes no appends");
    } else if (rc != LEAT_OK && proxy_error(stream->target->handle) != LEAT_OK) {
        return &stream->target->starved; /* the target's end follows */
    } else if (rc != LEAT_OK) {
        slot_refuse(slot, rc, why);
    } else {
        stream->has_appended = true;
        proxy_pause(slot->session->carried, stream->is_paused);
        DL_DELETE(stream->shared->attaching, slot);
        DL_APPEND(stream->shared->carried, slot);
        slot->attach = NULL;
        free(attach);
    }
    return NULL;
}

/* Likewise. The end of a login's check wakes the stream in any queue. */
static struct streams *slot_advance(struct slot *slot, bool has_room)
{
    struct stream *stream = slot->stream;
    struct attach *attach = slot->attach;
    const struct login *login = slot->login;
    char why[WHY_BYTES];
    if (login->error != LEAT_OK) {
        if (login->error != LEAT_EAGAIN)
            slot_refuse(slot, login->error, login->why);
        return NULL;
    }
    stream->client->proven_slots += !slot->is_proven;
    slot->is_proven = true;
    int rc = login_review(&login->identity, attach->is_admitted ? stream->target : NULL, why);
    if (rc == LEAT_OK && !attach->is_admitted)
        rc = target_admit(stream, &session_target, attach->service, &login->identity,
                          &attach->refresh, why);
    if (rc == LEAT_EAGAIN)
        return &awaiting_catalogue;
    if (rc != LEAT_OK) {
        slot_refuse(slot, rc, why);
        return NULL;
    }
    attach->is_admitted = true;
    if (!stream->target->is_open)
        return &stream->target->awaiting_open;
    return has_room ? slot_start(slot) : &stream->target->starved;
}

struct streams *slots_advance(struct stream *stream)
{
    struct streams *queue = NULL;
    struct slot *slot, *next;
    const char *dismissal = NULL;
    bool has_room = true;
    DL_FOREACH_SAFE (stream->shared->attaching, slot, next) {
        if (slot->login->error == LEAT_ECLOSED) {
            dismissal = slot->login->why;
            continue;
        }
        struct streams *awaited = slot_advance(slot, has_room);
        if (awaited && has_room)
            queue = awaited;
        has_room = !stream->target || queue != &stream->target->starved;
    }
    if (!dismissal)
        return queue;
    stream_refuse(stream, LEAT_EAGAIN, dismissal);
    return NULL;
}

void slot_widen(struct slot *slot, uint64_t window)
{
    if (slot->session) {
        proxy_widen(slot->session->carried, window);
        slot->session->target->is_due = true;
    } else if (slot->attach->request.window != 0) {
        slot->attach->request.window = greater(slot->attach->request.window, window);
    }
}

/* A name or a password that is too long stays wrong when it is cut or left out. */
static struct login *login_of(struct stream *stream, const Leat__V1__Attach *given)
{
    struct credentials credentials = {0};
    struct gateway_token token = token_parse(given->token, strlen(given->token));
    if (token.id != given->open->session)
        token.id = 0;
    if (given->user[0]) {
        size_t name_bytes = strnlen(given->user, GATEWAY_NAME_BYTES);
        bool fits = given->password.len < sizeof(credentials.bytes) - name_bytes;
        const struct span password = {given->password.data, fits ? given->password.len : 0};
        memcpy(credentials.bytes, given->user, name_bytes);
        (void)span_put((uint8_t *)credentials.bytes + name_bytes + 1, password);
        credentials.length = (uint32_t)(name_bytes + 1 + password.length);
    }
    struct login *login = login_take(
        stream->client, given->user[0] ? &credentials : &stream->head.credentials, &token);
    explicit_bzero(&credentials, sizeof(credentials));
    return login;
}

static bool slots_grow(struct shared *shared, uint32_t number)
{
    uint32_t end = (uint32_t)greater(shared->slot_end, FIRST_SLOTS);
    if (number < shared->slot_end)
        return true;
    while (end <= number)
        end *= 2;
    struct slot **slots = realloc(shared->slots, end * sizeof(struct slot *));
    if (!slots)
        return false;
    memset(slots + shared->slot_end, 0, (end - shared->slot_end) * sizeof(struct slot *));
    shared->slots = slots;
    shared->slot_end = end;
    return true;
}

/* A name that is too long stays so when it is cut. */
static void attach_fill(struct attach *attach, struct stream *stream, const Leat__V1__Attach *given)
{
    attach->request = open_take(stream, given->open);
    attach->request.window = given->window;
    char *service = (char *)span_put((uint8_t *)attach->texts, attach->request.label) + 1;
    memcpy(service, given->open->service, strnlen(given->open->service, LEAT_LONG_NAME_BYTES));
    attach->request.label.data = attach->texts;
    attach->service = service;
}

void slot_attach(struct stream *stream, uint32_t number, struct span packed)
{
    struct shared *shared = stream->shared;
    void *message;
    struct problem problem =
        message_unpack(&leat__v1__attach__descriptor, packed.data, packed.length, &message);
    if (problem.status != STATUS_OK) {
        stream_reject(stream, problem);
        return;
    }
    const Leat__V1__Attach *given = message;
    const struct slot first = {.stream = stream,
                               .number = number,
                               .position = given->open ? given->open->position : 0,
                               .is_resumed = given->open && given->open->session != 0};
    const char *why = given->open ? open_problem(given->open) : "an attach must have an open";
    if (why) {
        closed_send(&first, LEAT_EINVAL, false, why);
        return;
    }
    struct slot *slot = malloc(sizeof(*slot));
    struct attach *attach = calloc(1, sizeof(*attach));
    struct login *login =
        slot && attach && slots_grow(shared, number) ? login_of(stream, given) : NULL;
    if (!login) {
        free(slot);
        free(attach);
        closed_send(&first, LEAT_ENOMEM, first.is_resumed, NULL);
        return;
    }
    *slot = first;
    slot->position = first.is_resumed ? first.position : 0;
    slot->login = login;
    slot->attach = attach;
    attach_fill(attach, stream, given);
    shared->slots[number] = slot;
    shared->slot_count++;
    DL_APPEND(shared->attaching, slot);
}
