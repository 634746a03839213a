/* SPDX-License-Identifier: Apache-2.0
 *
 * See desks.h.
 */
#include "desks.h"

#include <inttypes.h>
#include <stdio.h>

#define REPLIES 5u /* of one poll */

/* The scene's thread stands for another one of the desk's program. */
static int64_t desk_submit(const struct desk *desk, const struct leat_session_request *request)
{
    world_program()->pid = desk->program.pid;
    return leat_caller_submit(desk->caller, &request->base, NULL);
}

void desk_request(struct desk *desk, const struct seat *seat, enum leat_request_flag flag)
{
    const struct leat_session_request request = {{.size = sizeof(request), .flags = flag},
                                                 seat ? seat->handle : 0};
    int64_t rc = desk_submit(desk, &request);
    REQUIRE(rc == LEAT_OK || rc == LEAT_ENOSESSION, "SM1", "a request gives %" PRId64, rc);
}

struct call *desk_offer(struct desk *desk, struct seat *seat, enum verb verb, uint64_t amount)
{
    if (!seat->is_open || seat->sent - seat->ended == SEAT_CALLS)
        return NULL;
    struct call *call = call_new(verb, amount);
    if (!desk->is_quiet && verb != VERB_LEAVE && one_in(8))
        call->order.deadline_ns = WORLD_EPOCH_NS + world.now_ns + random_below(4 * MILLISECOND);
    call->user = seat->user;
    call->previous = seat->sent > 0 ? seat->pending[seat->sent % SEAT_CALLS] : NULL;
    const struct leat_session_request request = {
        {sizeof(request), 0, &call->order, sizeof(call->order), call->order.deadline_ns},
        seat->handle};
    int64_t number = desk_submit(desk, &request);
    if (number < 0) {
        call->has_ended = true;
        call->error = LEAT_EAGAIN; /* not sent */
        return NULL;
    }
    REQUIRE((uint64_t)number == ++seat->sent && !seat->is_closing, "SM1",
            "a session's calls are not numbered in order, or follow its close");
    seat->is_leaving |= verb == VERB_LEAVE;
    seat->may_end |= seat->is_leaving;
    return seat->pending[seat->sent % SEAT_CALLS] = call;
}

bool desk_is_served(const struct desk *desk)
{
    for (const struct seat *seat = desk->seats; seat < desk->seats + desk->seat_count; seat++) {
        if (!seat->is_open || seat->may_end || seat->ended < seat->sent)
            return false;
    }
    return true;
}

/* ---- replies ---- */

static void take_event(struct seat *seat, const struct leat_reply *reply)
{
    const struct receipt event = event_receipt(reply), last = seat->event;
    REQUIRE((event.id == GREETING_ID) == (seat->user % 2 != 0 && !seat->is_greeted), "SN2",
            "user %u: the event of a session's opening %s", seat->user,
            event.id == GREETING_ID ? "comes twice" : "is lost");
    seat->is_greeted = true;
    if (event.id == GREETING_ID)
        return;
    REQUIRE(seat->ended < seat->sent &&
                event.id == seat->pending[(seat->ended + 1) % SEAT_CALLS]->order.id,
            "SN2", "the event of call %" PRIu64 " comes out of turn, or to another session",
            event.id);
    REQUIRE(event.value == (seat->event_count > 0 && event.id == last.id ? last.value + 1 : 0),
            "SN2", "an event of call %" PRIu64 " is lost, or comes twice", event.id);
    seat->event = event;
    seat->event_count++;
}

static void take_reply(struct seat *seat, const struct leat_reply *reply)
{
    REQUIRE(reply->number == ++seat->ended, "SN2", "reply %" PRIu64 " comes for call %" PRIu64,
            reply->number, seat->ended);
    struct call *call = seat->pending[seat->ended % SEAT_CALLS];
    uint64_t events =
        call->order.verb == VERB_FLOOD ? call->order.amount : call->order.verb == VERB_TELL;
    call_end(call, reply);
    REQUIRE(reply->error != LEAT_EDEADLINE, "SM2", "a call times out: %.*s", (int)reply->length,
            (const char *)reply->data);
    REQUIRE(reply->error != LEAT_ENOSESSION || seat->is_leaving, "SN2",
            "a call loses its reply: %.*s", (int)reply->length, (const char *)reply->data);
    REQUIRE(events == 0 || reply->error != LEAT_OK ||
                (seat->event.id == call->order.id && seat->event.value == events - 1),
            "SN2", "call %" PRIu64 " has its reply, but not its events", call->order.id);
}

static bool says(const struct leat_reply *reply, const char *words)
{
    return memmem(reply->data, reply->length, words, strlen(words)) != NULL;
}

static void take_closed(struct seat *seat, const struct leat_reply *reply)
{
    const int length = (int)reply->length;
    world_note("a session of user %u ends: %.*s", seat->user, length, (const char *)reply->data);
    REQUIRE(seat->ended == seat->sent, "SV7", "a session has ended, and a call has not");
    REQUIRE(reply->error != LEAT_OK || seat->is_closing, "SM1", "a session is closed unasked");
    REQUIRE(!says(reply, "replies were lost"), "SN2", "%.*s", length, (const char *)reply->data);
    REQUIRE(seat->may_end || !seat->is_open, "SN3", "a live caller's session ends: %.*s", length,
            (const char *)reply->data);
    REQUIRE(!says(reply, "has answered") && !says(reply, "no gateway has"), "SM1",
            "an open or a close times out: %.*s", length, (const char *)reply->data);
    paths_reached[PATH_sessions_full] += reply->error == LEAT_ESESSIONS;
    *seat = (struct seat){.user = seat->user};
}

static void desk_take(struct desk *desk, const struct leat_session_reply *reply)
{
    struct seat *seat = &desk->seats[reply->context];
    desk->connection_changes += reply->base.kind == LEAT_REPLY_CONNECTION;
    if (reply->base.kind == LEAT_REPLY_CONNECTION)
        return;
    REQUIRE(reply->handle == seat->handle, "SM1", "a reply has another session's handle");
    if (reply->base.kind == LEAT_REPLY_EVENT)
        take_event(seat, &reply->base);
    else if (reply->base.kind == LEAT_REPLY_CALL)
        take_reply(seat, &reply->base);
    else if (reply->base.kind == LEAT_REPLY_CLOSED)
        take_closed(seat, &reply->base);
    else
        seat->is_open = true;
}

/* Returns how many replies it has taken. */
static int desk_poll_once(struct desk *desk, uint64_t timeout_ns)
{
    struct leat_session_reply replies[REPLIES];
    struct leat_reply own[REPLIES];
    int count = desk->has_many
                    ? leat_caller_poll_sessions(desk->caller, replies, REPLIES, timeout_ns)
                    : leat_caller_poll(desk->caller, own, REPLIES, timeout_ns);
    for (int i = 0; i < count; i++)
        desk_take(desk, desk->has_many ? &replies[i] : &(struct leat_session_reply){own[i], 1, 0});
    REQUIRE(count >= 0 || !desk->has_many, "SM1", "the caller fails with its session");
    if (count < 0) {
        take_closed(desk->seats, own);
        leat_caller_close(desk->caller);
        desk->caller = NULL;
    }
    return count;
}

static void desk_poll(struct desk *desk, uint64_t timeout_ns)
{
    if (!desk->uses_descriptor) {
        (void)desk_poll_once(desk, timeout_ns);
    } else if (desk_poll_once(desk, 0) == 0 && !desk->is_away) {
        (void)system_poll(&(struct pollfd){leat_caller_fd(desk->caller), POLLIN, 0}, 1, timeout_ns);
    }
}

/* ---- the program ---- */

static void desk_connect(struct desk *desk)
{
    const bool is_remote = desk->gateways[0] != 0;
    char user[16];
    snprintf(user, sizeof(user), "%u", desk->seats[0].user);
    const struct leat_caller_remote_options options = {
        .base = {.size = sizeof(options),
                 .flags = LEAT_CALLER_EVENTS | (desk->has_many ? LEAT_CALLER_SESSIONS : 0) |
                          (desk->is_direct ? LEAT_CALLER_DIRECT : 0),
                 .socket = "1",
                 .name = "ledger",
                 .label = "trader",
                 .timeout_ns = DESK_CALL_NS,
                 .in_flight_max = SEAT_CALLS},
        .gateways = is_remote ? desk->gateways : NULL,
        .user = is_remote ? user : NULL,
        .password = is_remote ? "secret" : NULL};
    if (leat_caller_open(&options.base, &desk->caller, NULL) != LEAT_OK)
        world_sleep(SECOND);
    else if (!desk->has_many)
        desk->seats[0].handle = desk->seats[0].is_open = 1;
    else
        REQUIRE(leat_caller_offer(desk->caller, "", 0) == LEAT_EINVAL, "SM1",
                "a call lacks a session");
    if (desk->caller && desk->uses_descriptor)
        (void)leat_caller_fd(desk->caller);
}

static void seat_open(struct desk *desk, struct seat *seat)
{
    struct leat_reply reply;
    char user[16];
    bool has_login = desk->gateways[0] && seat != desk->seats, waits = one_in(4);
    snprintf(user, sizeof(user), "%u", seat->user);
    const struct leat_session_options options = {.size = sizeof(options),
                                                 .label = "trader",
                                                 .user = has_login ? user : NULL,
                                                 .password = has_login ? "secret" : NULL,
                                                 .context = (uint64_t)(seat - desk->seats)};
    int64_t handle = leat_caller_add(desk->caller, &options, waits ? &reply : NULL);
    seat->handle = handle > 0 ? handle : 0;
    seat->is_open = handle > 0 && waits;
}

static void seat_act(struct desk *desk, struct seat *seat)
{
    for (uint64_t left = one_in(3) ? random_below(SEAT_CALLS) + 1 : 1; left > 0; left--) {
        enum verb verb = one_in(2)     ? VERB_ADD
                         : one_in(400) ? VERB_LEAVE
                         : one_in(10)  ? VERB_FLOOD
                                       : VERB_TELL;
        (void)desk_offer(desk, seat, verb, random_between(1, 9));
    }
    if (!desk->has_many || seat->handle == 0)
        return;
    if (one_in(20)) {
        seat->is_closing = seat->may_end = true;
        desk_request(desk, seat, LEAT_REQUEST_CLOSE);
    } else if (seat->is_open && one_in(seat->is_paused ? 2 : 20)) {
        seat->is_paused = !seat->is_paused;
        desk_request(desk, seat, seat->is_paused ? LEAT_REQUEST_PAUSE : LEAT_REQUEST_CONTINUE);
    }
}

static void *desk_run(void *context)
{
    struct desk *desk = context;
    for (uint64_t act_ns = 0;;) {
        while (!desk->caller)
            desk_connect(desk);
        bool acts = world.now_ns >= act_ns;
        for (struct seat *seat = desk->seats; seat < desk->seats + desk->seat_count; seat++) {
            if (acts && seat->handle == 0)
                seat_open(desk, seat);
            if (acts && !desk->is_quiet && !one_in(3))
                seat_act(desk, seat);
        }
        if (acts)
            act_ns = world.now_ns + random_below(one_in(40) ? 2 * DESK_TIMEOUT_NS : SECOND / 2);
        if (!desk->is_quiet && one_in(200))
            world_sleep(random_below(2 * DESK_TIMEOUT_NS)); /* the keeper takes over */
        while ((desk->has_left = desk->is_away))
            world_sleep(SECOND / 10);
        desk_poll(desk, desk->is_quiet && desk_is_served(desk)
                            ? 20 * DESK_TIMEOUT_NS
                            : greater(act_ns, world.now_ns) - world.now_ns);
    }
    return NULL;
}

void desk_start(struct desk *desk)
{
    world_spawn(&desk->program, desk_run, desk);
}
