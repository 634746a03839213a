/* SPDX-License-Identifier: Apache-2.0
 *
 * The scene in which three sessions share a ring, and one thing goes wrong (SD2 to SD6). The scene
 * `many` has such a ring under random faults.
 */
#include <inttypes.h>

#include "actors.h"
#include "protocol/ring.h"

#define SESSIONS    3u
#define CALL_NS     (15 * SECOND)
#define FALLBACK_NS (180 * MILLISECOND) /* the silence, a takeover, and their round trips */

static struct leat_caller *caller;
static int64_t handles[SESSIONS];

static void open_sessions(const struct process *local, uint32_t flags)
{
    const char socket[] = {(char)('0' + local->build.node - 1), 0};
    const struct leat_caller_options options = {.size = sizeof(options),
                                                .flags = LEAT_CALLER_SESSIONS | LEAT_CALLER_DIRECT |
                                                         flags,
                                                .socket = socket,
                                                .name = "ledger",
                                                .timeout_ns = CALL_NS,
                                                .session_timeout_ns = 60 * SECOND};
    struct leat_reply reply;
    REQUIRE(leat_caller_open(&options, &caller, NULL) == LEAT_OK, "liveness", "an open fails");
    for (unsigned i = 0; i < SESSIONS; i++) {
        const struct leat_session_options session = {
            .size = sizeof(session), .label = "trader", .context = i};
        handles[i] = leat_caller_add(caller, &session, &reply);
        REQUIRE(handles[i] > 0, "liveness", "a session does not open");
    }
}

static void submit(unsigned session, uint32_t flags, struct span value)
{
    const struct leat_session_request request = {
        {sizeof(request), flags, value.data, value.length, 0}, handles[session]};
    REQUIRE(leat_caller_submit(caller, &request.base, NULL) >= 0, "SD6",
            "session %u refuses a request", session);
}

static struct call *offer(unsigned session, enum verb verb, uint64_t amount)
{
    struct call *call = call_new(verb, amount);
    submit(session, 0, (struct span){&call->order, sizeof(call->order)});
    return call;
}

static struct leat_reply take(unsigned session, uint64_t timeout_ns)
{
    struct leat_session_reply reply;
    REQUIRE(leat_caller_poll_sessions(caller, &reply, 1, timeout_ns) == 1, "SD6",
            "session %u gets nothing within %.3f s", session, (double)timeout_ns / SECOND);
    REQUIRE(reply.context == session, "SD6", "session %" PRIu64 " gets something instead of %u",
            reply.context, session);
    return reply.base;
}

/* Returns true if the reply is a direct one. */
static bool finish(unsigned session, struct call *call, uint64_t timeout_ns)
{
    const struct leat_reply reply = take(session, timeout_ns);
    REQUIRE(reply.kind == LEAT_REPLY_CALL && reply.error == LEAT_OK, "SD6",
            "a call gets no reply, but kind %u: %.*s", reply.kind,
            reply.error != LEAT_OK ? (int)reply.length : 0, (const char *)reply.data);
    call_end(call, &reply);
    return reply.offset == UINT64_MAX;
}

static bool add_once(unsigned session)
{
    return finish(session, offer(session, VERB_ADD, 1), FALLBACK_NS);
}

static bool all_are_direct(void)
{
    bool are_direct = true;
    for (unsigned i = 0; i < SESSIONS; i++)
        are_direct &= add_once(i);
    return are_direct;
}

static void take_events(unsigned session, uint64_t begin, uint64_t end)
{
    for (uint64_t i = begin; i < end; i++) {
        const struct leat_reply event = take(session, SECOND);
        REQUIRE(event.kind == LEAT_REPLY_EVENT && event_receipt(&event).value == i, "SD3",
                "event %" PRIu64 " is lost, repeated or out of order", i);
    }
}

static void require_only_one_has_left(void)
{
    REQUIRE(add_once(1) && add_once(2) && outputs_of_kind(TAG_RING_END) == 1, "SD6",
            "%" PRIu64 " sessions have left the ring, and one had to",
            outputs_of_kind(TAG_RING_END));
}

/* SD5: another user names the same ring. */
static void misuse_ring(const struct process *local)
{
    const char socket[] = {(char)('0' + local->build.node - 1), 0};
    struct leat_channel other = cluster.last_channel;
    const struct ring_header *header;
    world_program()->user = 7;
    REQUIRE(leat_channel_connect(socket, 1, SECOND, &other) == LEAT_OK, "model", "no channel");
    world_program()->user = 0;
    header = other.memory;
    world_sleep(SECOND / 4);
    REQUIRE(all_are_direct() && header->tail_pos == 0 && header->beats <= 1, "SD5",
            "another user's ring is served");
}

/* SM2: a paused session gets its window, and the rest waits in the log. A machine would keep it. */
static void pause_session(void)
{
    struct leat_session_reply reply;
    uint64_t events = 0;
    submit(0, LEAT_REQUEST_PAUSE, (struct span){0});
    struct call *call = offer(0, VERB_FLOOD, 12);
    for (; leat_caller_poll_sessions(caller, &reply, 1, SECOND) == 1; events++)
        REQUIRE(events < 9, "SM2", "a paused session gets more than its window");
    require_only_one_has_left();
    submit(0, LEAT_REQUEST_CONTINUE, (struct span){0});
    take_events(0, events, call->order.amount);
    finish(0, call, SECOND);
}

/* SD2: the service ends one session's stream, while the ring stays open. */
static void overflow_stream(void)
{
    struct call *call = offer(0, VERB_FLOOD, 40);
    take_events(0, 0, call->order.amount);
    finish(0, call, SECOND);
    require_only_one_has_left();
}

/* A process keeps its sessions in the order of their ids, so another session's opening moves them.
 * Here that comes between a call and the copying of its reply. */
static void move_sessions(struct process *local)
{
    const struct leat_session_options options = {
        .size = sizeof(options), .label = "trader", .context = SESSIONS};
    for (unsigned i = 0; i < SESSIONS; i++) {
        struct leat_reply reply;
        local->program.paused_until_ns = world.now_ns + 10 * MILLISECOND;
        struct call *call = offer(i, VERB_ADD, 1);
        REQUIRE(leat_caller_add(caller, &options, &reply) > 0, "liveness",
                "a session does not open");
        REQUIRE(finish(i, call, FALLBACK_NS), "SD6", "a session that has moved gets no chunk");
    }
}

static bool ring_is_requested(void)
{
    const struct log *log = &cluster.logs[STORE_IN];
    struct tagged head;
    memcpy(&head, log->entries[log->end - 1].stored, sizeof(head));
    return head.tag.kind == TAG_USE_RING;
}

/* The next process dies too, before the sessions have the answer to their requests for its ring. */
static void crash_twice(struct process *local)
{
    struct leat_session_reply reply;
    world_kill(&local->program);
    local = process_start(local->build);
    for (uint64_t end_ns = world.now_ns + 5 * SECOND; !ring_is_requested();) {
        REQUIRE(world.now_ns < end_ns, "SD6", "no session asks for a new ring");
        (void)leat_caller_poll_sessions(caller, &reply, 1, MILLISECOND / 2);
    }
    for (unsigned i = 0; i < process_count; i++)
        processes[i].program.paused_until_ns = world.now_ns + SECOND / 10;
    world_kill(&local->program);
    (void)leat_caller_poll_sessions(caller, &reply, 1, SECOND);
    process_start(local->build);
}

/* The replies are ready in time, but do not fit into the ring of a program that is paused. */
static void read_late(void)
{
    struct call *call = offer(0, VERB_FLOOD, 8);
    world_program()->paused_until_ns = world.now_ns + CALL_NS + SECOND;
    world_sleep(0);
    take_events(0, 0, call->order.amount);
    finish(0, call, SECOND);
}

/* Idle sessions lose their process, and the answers to their requests for the log are trimmed. */
static void miss_trim(struct process *local)
{
    const struct log *output = &cluster.logs[STORE_OUT];
    const uint64_t end_ns = world.now_ns + 4 * SECOND;
    struct leat_session_reply reply;
    for (unsigned i = 0; i < process_count; i++)
        processes[i].program.paused_until_ns = world.now_ns + SECOND;
    world_kill(&local->program);
    (void)leat_caller_poll_sessions(caller, &reply, 1, SECOND / 2);
    cluster.nodes[local->build.node - 1].down_until_ns = end_ns;
    AWAIT(outputs_of_kind(TAG_RING_END) == SESSIONS, 2, "SD2", "the sessions keep a dead ring");
    world_sleep(SECOND / 2);
    cluster_trim(STORE_OUT, log_position(output, output->committed[LEAT_ACK_DURABLE]));
    (void)leat_caller_poll_sessions(caller, &reply, 1, end_ns + 2 * SECOND - world.now_ns);
    process_start(local->build);
}

/* SD4: only the ring can tell a program that was paused while the service halted. */
static void doubt_session(void)
{
    uint64_t wrong = 0, first = 0, last = 0;
    for (uint64_t left = random_below(8); left > 0; left--, world_sleep(random_below(SECOND / 10)))
        add_once(0);
    for (unsigned beats = 0; beats < 20; beats++, world_sleep(SECOND / 10))
        add_once(0); /* by then, the others' last replies are compared */
    observed.may_halt = observed.may_dissent = true;
    struct call *call = offer(0, VERB_SPELL, 0);
    const struct leat_reply reply = take(0, SECOND);
    REQUIRE(reply.offset == UINT64_MAX, "SD1", "a reply comes through the log");
    call->has_ended = true;
    wrong = reply.number;
    world_program()->paused_until_ns = world.now_ns + (one_in(2) ? 7 * SECOND : 0);
    world_sleep(0);
    const struct leat_reply end = take(0, SECOND);
    char why[400] = "", *range;
    memcpy(why, end.data, lesser(end.length, sizeof(why) - 1));
    if ((range = strstr(why, "of calls "))) {
        first = strtoull(range + strlen("of calls "), &range, 10);
        last = strtoull(range + strlen(" to "), NULL, 10);
    }
    REQUIRE(end.kind == LEAT_REPLY_CLOSED && first <= wrong && first + 10 > wrong && last == wrong,
            "SD4", "call %" PRIu64 " is not named: %s", wrong, why);
    REQUIRE(leat_caller_poll_sessions(caller, &(struct leat_session_reply){0}, 1, SECOND) == 0,
            "SD4", "a session ends although its replies were right");
}

/* A process of release 0.5 beats in a shared ring, and never fills it. */
static void meet_old_process(struct process *local)
{
    cluster.lacks_shared_rings = true;
    open_sessions(local, 0);
    for (unsigned i = 0; i < 10; i++, world_sleep(SECOND / 10))
        REQUIRE(!all_are_direct() && outputs_of_kind(TAG_RING_BEGIN) == 0, "SD6",
                "a session joins a ring that its process cannot fill");
    cluster.lacks_shared_rings = false;
}

enum mishap {
    MISUSE,
    PAUSE,
    OVERFLOW,
    MOVE,
    LATE,
    TRIM,
    HANG,
    SNAPSHOT,
    CRASH,
    CRASHES,
    DOUBT,
    OLD,
    MISHAPS
};

static void use_ring(struct process *local, enum mishap mishap)
{
    open_sessions(local, mishap == TRIM ? 0 : LEAT_CALLER_EVENTS);
    AWAIT(all_are_direct(), 2, "SD6", "the sessions do not get a ring");
    for (unsigned i = 0; i < 30; i++) /* more than a machine keeps without acknowledgements */
        REQUIRE(all_are_direct(), "SD6", "a reply comes through the log");
    REQUIRE(outputs_of_kind(TAG_RING_END) == 0, "SD6", "a session leaves a ring that works");
}

void scene_shared(void)
{
    const enum mishap mishap = (enum mishap)random_below(MISHAPS);
    struct process *local =
        serve_nodes((unsigned)random_between(2, 3), mishap == DOUBT ? FLAW_SPELLS_WRONG : 0);
    world_note("mishap %d", (int)mishap);
    if (mishap == OLD)
        meet_old_process(local);
    else
        use_ring(local, mishap);
    if (mishap == MISUSE) {
        misuse_ring(local);
    } else if (mishap == PAUSE) {
        pause_session();
    } else if (mishap == OVERFLOW) {
        overflow_stream();
    } else if (mishap == MOVE) {
        move_sessions(local);
    } else if (mishap == CRASHES) {
        crash_twice(local);
    } else if (mishap == LATE) {
        read_late();
    } else if (mishap == TRIM) {
        miss_trim(local);
    } else if (mishap == HANG) {
        local->stuck_until_ns = world.now_ns + SECOND;
    } else if (mishap == SNAPSHOT) {
        local->build.write_ns = SECOND;
        (void)step_snapshot(&operator_store, false, &(struct snapshot){0});
    } else if (mishap == CRASH) {
        world_kill(&local->program);
        process_start(local->build);
    } else if (mishap == DOUBT) {
        doubt_session();
        return;
    }
    AWAIT(all_are_direct(), 8, "SD6", "a session does not return to a ring");
    require_reference_output();
}
