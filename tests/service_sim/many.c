/* SPDX-License-Identifier: Apache-2.0
 *
 * The scene with the real remote caller, and with callers that have many sessions (SM1 to SM4, SN2,
 * SN3, SN5, SN6). One desk has three sessions, locally or remotely, and another has one remote
 * session. The faults come one at a time, so no session may be lost.
 */
#include <inttypes.h>

#include "desks.h"
#include "machine/sessions.h"
#include "network.h"

#define PROMPT_NS        (200 * MILLISECOND) /* for a reply, without a fault */
#define FLOOD_EVENTS     40u                 /* more than any window takes */
#define KEEPALIVE_SLEEPS 12ull /* of two threads, while the responses come in pieces */
#define KEEPALIVE_LOOKS  7u    /* at a ring, four times a second */
#define KEEPALIVE_NS     (DESK_TIMEOUT_NS / SESSION_KEEPALIVE_SHARE)

static struct desk many, single;

static bool all_are_served(void)
{
    return desk_is_served(&many) && desk_is_served(&single);
}

static struct call *offer(struct desk *desk, struct seat *seat, enum verb verb, uint64_t amount)
{
    struct call *call = desk_offer(desk, seat, verb, amount);
    REQUIRE(call, "liveness", "an offer is refused");
    return call;
}

static void set_quiet(bool is_quiet)
{
    many.is_quiet = single.is_quiet = gateways_are_patient = is_quiet;
}

static void gateway_restart(unsigned node)
{
    world_kill(&gateways[node]->program);
    gateway_start(node);
}

static void harm_once(void)
{
    unsigned node = (unsigned)random_below(NODES);
    uint64_t kind = random_below(9), span_ns = random_below(one_in(2) ? 14 * SECOND : 3 * SECOND);
    struct gateway *gateway = gateways[node];
    world_note("fault %d at node %u, for %.3f", (int)kind, node, (double)span_ns / SECOND);
    if (kind < 2)
        gateway_restart(node);
    else if (kind == 2)
        gateway->program.paused_until_ns = world.now_ns + span_ns;
    else if (kind == 3)
        gateway->program.failing_until_ns = world.now_ns + lesser(span_ns, 3 * SECOND);
    else if (kind == 4 && (many.gateways[0] || node != 1))
        cluster.nodes[node].cut_until_ns = world.now_ns + span_ns;
    else if (kind == 5)
        cluster_disturb_once(false);
    else if (kind == 6 && process_any())
        world_kill(&process_any()->program);
    for (struct connection *each = gateway->connections; each && kind > 6; each = each->next)
        each->is_lost = true;
    cluster_wake_all();
    world_sleep(
        greater(cluster.outage_until_ns, world.now_ns + (kind >= 2 && kind <= 4) * span_ns) -
        world.now_ns + 3 * KEEPALIVE_NS);
}

/* SM2: one session is paused, and one caller does not poll, for longer than any timeout. A gateway
 * dies meanwhile. */
static void require_slow_ones_wait(void)
{
    struct seat *slow = &many.seats[0], *quick = &many.seats[1];
    uint64_t events = slow->event_count, connections = network.connections;
    single.is_away = true;
    desk_request(&single, NULL, LEAT_REQUEST_WAKE);
    desk_request(&many, slow, LEAT_REQUEST_PAUSE);
    (void)offer(&single, single.seats, VERB_FLOOD, FLOOD_EVENTS);
    const struct call *flood = offer(&many, slow, VERB_FLOOD, FLOOD_EVENTS);
    world_sleep(DESK_TIMEOUT_NS);
    REQUIRE(network.connections == connections, "SM2", "a slow caller leaves its gateway");
    gateway_restart((unsigned)random_below(NODES));
    world_sleep(DESK_CALL_NS);
    const struct call *call = offer(&many, quick, VERB_TELL, 1);
    world_sleep(PROMPT_NS);
    REQUIRE(call->has_ended, "SM2", "a paused session delays another one");
    REQUIRE(!flood->has_ended && slow->event_count - events < FLOOD_EVENTS / 2, "SM2",
            "a paused session gets %" PRIu64 " events", slow->event_count - events);
    desk_request(&many, slow, LEAT_REQUEST_CONTINUE);
    single.is_away = false;
    AWAIT(all_are_served(), 2, "SM2", "a slow session does not catch up");
}

/* SN5: every gateway's answer to a resume waits behind the service's backlog. */
static void require_resume_behind_backlog(void)
{
    const uint64_t end_ns = world.now_ns + 7 * SECOND;
    for (unsigned i = 0; i < process_count; i++)
        processes[i].stuck_until_ns = end_ns;
    (void)offer(&many, many.seats, VERB_ADD, 1);
    (void)offer(&single, single.seats, VERB_TELL, 1);
    world_sleep(PROMPT_NS);
    for (unsigned node = 0; node < NODES; node++)
        gateway_restart(node);
    world_sleep(SECOND);
    uint64_t connections = network.connections;
    world_sleep(end_ns - world.now_ns);
    REQUIRE(network.connections == connections || network.old_node != 0, "SN5",
            "a caller leaves a gateway because the service has a backlog");
    AWAIT(all_are_served(), 2, "SN5", "a caller does not resume behind a backlog");
}

/* SN5: for a while, the gateways have no room for one of the desk's sessions. */
static void require_refusal_is_contained(void)
{
    network.refused_user = many.seats[1].user;
    for (unsigned node = 0; node < NODES; node++)
        gateway_restart(node);
    const struct call *call = offer(&many, many.seats, VERB_TELL, 1);
    (void)offer(&many, &many.seats[1], VERB_TELL, 1);
    AWAIT(call->has_ended, 3, "SN5", "a session that is refused holds the others up");
    world_sleep(SECOND);
    const uint64_t changes = many.connection_changes;
    world_sleep(KEEPALIVE_NS);
    REQUIRE(many.connection_changes == changes, "SN5", "one refused session looks like an outage");
    network.refused_user = 0;
    AWAIT(all_are_served(), 3, "SN5", "a session that was refused does not try again");
}

/* SN2: the connection that has taken a close is lost. */
static void require_close_is_repeated(void)
{
    struct seat *seat = &many.seats[DESK_SEATS - 1];
    const int64_t handle = seat->handle;
    for (unsigned node = 0; node < NODES; node++) {
        for (struct connection *each = gateways[node]->connections; each; each = each->next)
            each->is_lost = true;
    }
    seat->is_closing = seat->may_end = true;
    desk_request(&many, seat, LEAT_REQUEST_CLOSE);
    AWAIT(seat->handle != handle, 8, "SM1", "a close times out");
}

/* SM3: the program offers a burst, and does not come back. */
static void require_calls_leave(void)
{
    const struct call *last = NULL;
    many.is_away = true;
    desk_request(&many, NULL, LEAT_REQUEST_WAKE);
    world_sleep(PROMPT_NS);
    REQUIRE(many.has_left, "SM3", "a poll or its descriptor is not woken");
    for (unsigned i = 0; i < 2 * DESK_SEATS; i++)
        last = offer(&many, &many.seats[i % DESK_SEATS], VERB_ADD, 1);
    world_sleep(15 * MILLISECOND); /* most of it is the way to the log */
    REQUIRE(call_is_logged(last), "SM3", "a call waits for a poll");
    many.is_away = false;
    AWAIT(all_are_served(), 1, "liveness", "a desk is not served");
}

/* SM4 */
static void require_idle_ones_sleep(void)
{
    const unsigned keepalives = 12;
    world_sleep(KEEPALIVE_NS);
    many.program.sleeps = single.program.sleeps = 0;
    world_sleep(keepalives * KEEPALIVE_NS);
    for (struct desk *const *desk = (struct desk *[]){&many, &single, NULL}; *desk; desk++) {
        uint64_t sleeps = (*desk)->program.sleeps;
        uint64_t looks = (*desk)->is_direct ? KEEPALIVE_LOOKS : 0;
        REQUIRE(sleeps <= (KEEPALIVE_SLEEPS + looks) * keepalives, "SM4",
                "an idle caller wakes %" PRIu64 " times for %u keepalives", sleeps, keepalives);
    }
}

/* The only gateway that a busy caller knows is replaced at another address. */
static void require_name_is_followed(void)
{
    static struct desk desk = {.gateways = "0", .seat_count = 1, .seats = {{.user = 2000}}};
    desk.is_quiet = true;
    desk_start(&desk);
    AWAIT(desk_is_served(&desk), 15, "liveness", "a desk is not served");
    network.moved_by = 1;
    world_kill(&gateways[0]->program);
    const struct call *call = offer(&desk, desk.seats, VERB_ADD, 1);
    AWAIT(call->has_ended, 4, "SN5", "a caller keeps an address that its name has left");
}

/* The service refuses the sessions beyond its limit, and the caller those beyond its own. */
static void require_limits(void)
{
    const struct leat_caller_options options = {
        .size = sizeof(options), .flags = LEAT_CALLER_SESSIONS, .socket = "2", .name = "ledger"};
    const struct leat_session_options session = {.size = sizeof(session), .label = "trader"};
    struct leat_session_reply reply;
    struct leat_caller *caller;
    unsigned added = 0, opened = 0;
    int64_t rc;
    REQUIRE(leat_caller_open(&options, &caller, NULL) == LEAT_OK, "liveness", "an open fails");
    while ((rc = leat_caller_add(caller, &session, NULL)) > 0)
        added++;
    REQUIRE(rc == LEAT_ESESSIONS && added > SESSIONS_MAX, "SM1", "a full caller gives %" PRId64,
            rc);
    for (; added > 0; added--) {
        REQUIRE(leat_caller_poll_sessions(caller, &reply, 1, SECOND) == 1, "SM1", "an open hangs");
        opened += reply.base.kind == LEAT_REPLY_OPENED;
        REQUIRE(reply.base.kind == LEAT_REPLY_OPENED || reply.base.error == LEAT_ESESSIONS, "SM1",
                "an open ends with %d", reply.base.error);
    }
    REQUIRE(opened == SESSIONS_MAX - DESK_SEATS - 1, "SM1", "%u further sessions are open", opened);
    leat_caller_close(caller);
}

static void desks_start(void)
{
    const bool is_remote = one_in(2);
    const uint64_t first = random_below(NODES);
    for (unsigned i = 0; i < NODES; i++) {
        single.gateways[i] = (char)('0' + i);
        many.gateways[i] = (char)(is_remote ? '0' + (first + i) % NODES : 0);
    }
    for (unsigned i = 0; i < DESK_SEATS; i++)
        many.seats[i].user = is_remote ? 1000 + i : 0;
    many.has_many = true;
    many.is_direct = !is_remote && !one_in(3);
    many.seat_count = DESK_SEATS;
    single.seat_count = 1;
    single.seats[0].user = 1000 + DESK_SEATS;
    many.uses_descriptor = one_in(2);
    single.uses_descriptor = one_in(2);
    desk_start(&many);
    desk_start(&single);
}

void scene_many(void)
{
    static struct control settings = {.format = 2};
    settings.snapshot_bytes = random_between(4000, 40000);
    network.has_proxy = one_in(4);
    network.old_node = one_in(4) && !network.has_proxy ? (unsigned)random_between(1, NODES) : 0;
    service_create(&settings);
    for (unsigned node = 0; node < NODES; node++) {
        if (node < 2)
            process_serve((struct build){.node = node + 1, .restarts = true});
        gateway_start(node);
    }
    set_quiet(true);
    desks_start();
    AWAIT(all_are_served(), 2, "SM1", "an open times out");
    set_quiet(false);
    desk_request(&many, NULL, LEAT_REQUEST_WAKE);
    desk_request(&single, NULL, LEAT_REQUEST_WAKE);
    while (world.now_ns < 45 * SECOND)
        harm_once();
    set_quiet(true);
    world_sleep(2 * DESK_TIMEOUT_NS); /* a desk comes back, and sessions without one expire */
    for (unsigned i = 0; i < DESK_SEATS; i++) {
        if (many.seats[i].is_paused)
            desk_request(&many, &many.seats[i], LEAT_REQUEST_CONTINUE);
    }
    AWAIT(all_are_served(), 45, "liveness", "a desk is not served");
    world_sleep(DESK_TIMEOUT_NS * 5 / 4);
    uint64_t ending = random_below(4);
    if (ending == 0) {
        require_slow_ones_wait();
        require_close_is_repeated();
    } else if (ending == 1) {
        require_resume_behind_backlog();
        require_refusal_is_contained();
    } else {
        require_idle_ones_sleep();
        require_calls_leave();
        (ending == 2 ? require_limits : require_name_is_followed)();
    }
    require_reference_output();
}
