/* SPDX-License-Identifier: Apache-2.0
 *
 * The scenes for runs (SR1 to SR4) and direct replies (SD1 to SD5). The scene `faults` has both
 * too.
 */
#include <inttypes.h>
#include <stdio.h>

#include "actors.h"
#include "leat/owner.h"
#include "machine/remote.h"
#include "protocol/ring.h"

#define PROMPT_NS       (15 * MILLISECOND)  /* for a record to reach the log */
#define FALLBACK_NS     (180 * MILLISECOND) /* the silence, a takeover, and their round trips */
#define CALL_NS         (15 * SECOND)
#define TIMERS_TOGETHER 300u
#define BURST           12u

struct process *serve_nodes(unsigned count, unsigned flaws)
{
    static const struct control settings = {.format = 2, .snapshot_bytes = NO_LIMIT};
    service_create(&settings);
    cluster.leader = 0;
    for (unsigned i = 1; i <= count; i++)
        process_serve((struct build){.node = i, .flaws = i == count ? flaws : 0});
    return &processes[count - 1];
}

static struct leat_caller *open_beside(const struct process *process, uint32_t flags)
{
    struct leat_caller *caller;
    int rc = caller_open(process->build.node, flags, CALL_NS, 60 * SECOND, &caller);
    REQUIRE(rc == LEAT_OK, "liveness", "an open ends with %s", leat_error_name(rc));
    return caller;
}

static struct call *offer(struct leat_caller *caller, enum verb verb, uint64_t amount)
{
    struct call *call = call_new(verb, amount);
    REQUIRE(leat_caller_offer(caller, &call->order, sizeof(call->order)) > 0, "liveness",
            "an offer is refused");
    return call;
}

static struct leat_reply take(struct leat_caller *caller, uint64_t timeout_ns, const char *rule)
{
    struct leat_reply reply;
    int count = leat_caller_poll(caller, &reply, 1, timeout_ns);
    REQUIRE(count == 1, rule, "nothing comes within %.3f s: %s", (double)timeout_ns / SECOND,
            count < 0 ? (const char *)reply.data : "the session is open");
    return reply;
}

/* Returns true if the reply is a direct one. */
static bool finish(struct leat_caller *caller, struct call *call, uint64_t timeout_ns,
                   const char *rule)
{
    const struct leat_reply reply = take(caller, timeout_ns, rule);
    REQUIRE(reply.kind == LEAT_REPLY_CALL && reply.error == LEAT_OK, rule,
            "a call ends with %s: %.*s", leat_error_name(reply.error), (int)reply.length,
            (const char *)reply.data);
    call_end(call, &reply);
    return reply.offset == UINT64_MAX;
}

static bool add_once(struct leat_caller *caller)
{
    return finish(caller, offer(caller, VERB_ADD, 1), FALLBACK_NS, "SD2");
}

uint64_t outputs_of_kind(uint8_t kind)
{
    const struct log *log = &cluster.logs[STORE_OUT];
    uint64_t count = 0;
    for (const struct entry *entry = log->entries; entry < log->entries + log->end; entry++)
        count += output_decode((struct span){entry->stored, entry->length}).head.tag.kind == kind;
    return count;
}

/* ---- runs of several sessions, with entries that a correct caller would not write ---- */

#define MIXED_SESSIONS 4u
#define OTHER_WRITER   5u

struct mixed_session {
    uint64_t id, number;
    uint32_t user;
    int16_t epoch; /* 0: a local one */
};

static uint32_t writer_of(const struct mixed_session *session)
{
    return session->epoch != 0 ? GATEWAY_USER : session->user;
}

static void mixed_add(struct leat_run_writer *run, struct leat_run_tag tag, struct span value,
                      uint64_t deadline_ns)
{
    const struct leat_run_record record = {
        .tag = tag, .deadline_ns = deadline_ns, .value = value.data, .value_bytes = value.length};
    REQUIRE(leat_run_add(run, LEAT_RUN_OF_COMMANDS, &record), "model", "a run is full");
}

/* Appends the run as that user, and begins the next one. */
static void mixed_send(struct leat_client *client, struct leat_run_writer *run, uint32_t writer)
{
    struct leat_result result;
    size_t bytes = leat_run_end(run, LEAT_RUN_OF_COMMANDS);
    memcpy(run->begin + offsetof(struct leat_run_head, user), &writer, sizeof(writer));
    REQUIRE(leat_batch_begin(client, operator_store.logs[STORE_IN], 1, bytes) == LEAT_OK &&
                leat_batch_add(client, run->begin, bytes) == LEAT_OK &&
                leat_batch_commit(client, LEAT_ACK_DURABLE | LEAT_STORED | LEAT_STORED_RUN,
                                  UINT64_MAX, 0, NULL) == LEAT_OK,
            "model", "a run is refused");
    AWAIT(leat_poll(client, &result, 1) == 1, 5, "model", "an append does not end");
    *run = leat_run_begin(run->begin, (size_t)(run->end - run->begin));
}

static void mixed_attach(struct leat_run_writer *run, const struct mixed_session *session,
                         uint8_t kind)
{
    const struct {
        struct attachment head;
        char label[8];
    } value = {{session->id, 0, 0, session->user}, "trader"};
    size_t at = kind == TAG_OPEN ? sizeof(value.head) : 0;
    mixed_add(
        run,
        (struct leat_run_tag){
            .kind = kind, .error = OPEN_READS_RUNS, .session = session->id, .number = SECOND},
        (struct span){(const char *)&value + at, sizeof(value.head) - at + strlen(value.label)}, 0);
}

/* If a faulty call counts after all, the session's next one is a repetition. */
static void mixed_call(struct leat_run_writer *run, struct mixed_session *session, bool is_foreign,
                       bool follows)
{
    static const enum verb verbs[] = {VERB_ADD, VERB_ADD, VERB_TELL, VERB_TELL, VERB_TIMER};
    struct call *call = call_new(one_in(80) ? VERB_LEAVE : verbs[random_below(5)], random_below(2));
    struct leat_run_tag tag = {.kind = TAG_CALL,
                               .error = (int16_t)(follows && one_in(2) ? 0 : session->epoch),
                               .session = session->id,
                               .number = session->number + 1};
    uint64_t fault = random_below(40);
    if (fault == 0)
        tag.error++;
    else if (fault == 1)
        tag.error = 0;
    else if (fault == 2)
        tag.number--;
    else if (fault == 3)
        tag.number++;
    else if (fault == 4)
        tag.kind = TAG_KEEPALIVE, tag.number--;
    else
        session->number += !is_foreign;
    call->user = session->user;
    call->order.deadline_ns = one_in(20) ? 1 : 0;
    mixed_add(run, tag, (struct span){&call->order, sizeof(call->order)}, call->order.deadline_ns);
}

/* SR2. The reference takes these one by one. Only their calls keep the sessions from expiring. */
static void mix_sessions(struct leat_client *client, uint64_t first_id)
{
    uint8_t room[2048];
    struct leat_run_writer run = leat_run_begin(room, sizeof(room));
    struct mixed_session sessions[MIXED_SESSIONS] = {{.user = GATEWAY_USER},
                                                     {.user = OTHER_WRITER},
                                                     {0, 0, 6, EPOCH_FIRST},
                                                     {0, 0, 8, EPOCH_FIRST}};
    for (unsigned i = 0; i < MIXED_SESSIONS; i++) {
        sessions[i].id = first_id + random_below(8) * MIXED_SESSIONS + i;
        mixed_attach(&run, &sessions[i], sessions[i].epoch != 0 ? TAG_OPEN_REMOTE : TAG_OPEN);
        mixed_send(client, &run, writer_of(&sessions[i]));
    }
    for (unsigned round = 0; round < 8; round++, world_sleep(random_below(SECOND / 3))) {
        uint32_t writer = one_in(4) ? OTHER_WRITER : GATEWAY_USER;
        for (struct mixed_session *previous = NULL; run.count < BURST;) {
            struct mixed_session *session = &sessions[random_below(MIXED_SESSIONS)];
            bool is_foreign = writer_of(session) != writer;
            if (is_foreign && !one_in(6))
                continue;
            if (!is_foreign && session->epoch != 0 && one_in(20)) {
                mixed_attach(&run, session, TAG_RESUME);
                session->epoch++;
                previous = NULL;
            }
            mixed_call(&run, session, is_foreign, session == previous);
            previous = session;
        }
        mixed_send(client, &run, writer);
    }
    for (unsigned i = 0; i < MIXED_SESSIONS; i++)
        mixed_add(&run, (struct leat_run_tag){.kind = TAG_EVICT, .session = sessions[i].id},
                  (struct span){0}, 0);
    mixed_send(client, &run, GATEWAY_USER);
}

/* SV4: many timers fire before one record, and the outbox is far too small for their events. A new
 * process then finds all of those in the log. */
static void fire_timers_together(struct leat_caller *caller)
{
    const struct log *output = &cluster.logs[STORE_OUT];
    struct call *burst[BURST];
    uint64_t place = one_in(2) ? BURST - 1 : random_below(BURST);
    for (unsigned i = 0; i < BURST; i++)
        burst[i] = offer(caller, i == place ? VERB_TIMERS : VERB_ADD, TIMERS_TOGETHER);
    for (uint64_t first = output->end, until_ns = world.now_ns + 10 * SECOND;
         output->end < first + TIMERS_TOGETHER; world_sleep(MILLISECOND)) {
        REQUIRE(world.now_ns < until_ns, "SV4", "the timers' events do not come");
        for (unsigned i = 0; i < process_count; i++)
            REQUIRE(processes[i].ledger.timers_together <=
                        output->end - first + TIMERS_TOGETHER / 2,
                    "SV4", "a process keeps the events of %" PRIu64 " timers",
                    processes[i].ledger.timers_together);
    }
    for (unsigned i = 0; i < BURST; i++)
        finish(caller, burst[i], SECOND, "SV4");
    process_serve((struct build){0});
}

/* SR2, SR3: a call in the middle of a burst fails in every process, and is skipped. */
void scene_run(void)
{
    struct call *burst[BURST];
    struct leat_caller *caller =
        open_beside(serve_nodes(2, 0), LEAT_CALLER_EVENTS | (one_in(2) ? LEAT_CALLER_DIRECT : 0));
    uint64_t bad = random_below(BURST);
    struct leat_client *client;
    REQUIRE(leat_attach(&(struct leat_options){.socket = "0"}, &client) == LEAT_OK, "model",
            "no client");
    for (uint64_t first_id = 1000; first_id <= 3000; first_id += 1000)
        mix_sessions(client, first_id);
    fire_timers_together(caller);
    for (unsigned round = 0; round < 8; round++) {
        for (unsigned i = 0; i < BURST; i++)
            burst[i] = offer(caller, one_in(6) ? VERB_TIMER : VERB_ADD, random_below(2));
        for (unsigned i = 0; i < BURST; i++)
            finish(caller, burst[i], SECOND, "SR2");
        uint64_t appends = world_program()->appends;
        burst[0] = offer(caller, VERB_ADD, 1);
        REQUIRE(world_program()->appends > appends, "SR3", "a lone call waits");
        finish(caller, burst[0], SECOND, "SR3");
    }
    for (uint64_t count = random_below(80); count > 0; count--)
        add_once(caller);
    for (unsigned i = 0; i < BURST; i++)
        burst[i] = offer(caller, i == bad ? VERB_FAIL : VERB_ADD, 1);
    world_sleep(MILLISECOND + PROMPT_NS);
    REQUIRE(call_is_logged(burst[BURST - 1]), "SR3", "a run waits for a poll beyond its limit");
    for (unsigned i = 0; i < bad; i++)
        finish(caller, burst[i], SECOND, "SR2");
    AWAIT(processes_alive() == 0, 5, "SV11", "a process survives a failed input");
    REQUIRE(step_skip(&operator_store, observed.control.failure.offset, 0, 0) == LEAT_OK, "SV11",
            "the skip is refused: %s", operator_store.why);
    process_start((struct build){0});
    const struct leat_reply skipped = take(caller, 5 * SECOND, "SR2");
    REQUIRE(skipped.error == LEAT_EREJECTED, "SR2",
            "another call than the failed one is skipped: %.*s", (int)skipped.length,
            (const char *)skipped.data);
    for (uint64_t i = bad + 1; i < BURST; i++)
        finish(caller, burst[i], SECOND, "SR2");
    require_reference_output();
}

/* SD5: another user names the same ring, and then the ring's own user breaks it. */
static void misuse_ring(struct leat_caller *caller, const struct process *local)
{
    const char socket[] = {(char)('0' + local->build.node - 1), 0};
    struct leat_channel other = cluster.last_channel;
    struct ring_header *own = other.memory;
    world_program()->user = 7;
    REQUIRE(leat_channel_connect(socket, 1, SECOND, &other) == LEAT_OK, "model", "no channel");
    world_program()->user = 0;
    world_sleep(SECOND / 4);
    REQUIRE(add_once(caller), "SD5", "another user has displaced a ring");
    REQUIRE(((struct ring_header *)other.memory)->tail_pos == 0, "SD5",
            "another user gets a caller's replies");
    *(one_in(2) ? &own->head_pos : &own->tail_pos) += 8 * random_between(1000, 100000);
    world_sleep(SECOND / 10);
    add_once(caller);
    AWAIT(outputs_of_kind(TAG_RING_END) > 0, 1, "SD5", "a broken ring stays in use");
}

/* SD2: the caller is paused while the service has more for it than a machine keeps. */
static void overflow_stream(struct leat_caller *caller)
{
    struct call *call = offer(caller, VERB_FLOOD, 40);
    world_program()->paused_until_ns = world.now_ns + SECOND;
    world_sleep(0);
    REQUIRE(outputs_of_kind(TAG_RING_END) > 0, "SD2", "a paused caller's stream has no bound");
    for (uint64_t i = 0; i < call->order.amount; i++) {
        const struct leat_reply event = take(caller, SECOND, "SD3");
        REQUIRE(event.kind == LEAT_REPLY_EVENT && event_receipt(&event).value == i, "SD3",
                "event %" PRIu64 " is out of order", i);
    }
    finish(caller, call, SECOND, "SD3");
}

/* SD2: a caller without a call in flight waits for an event, and the process hangs. */
static void miss_event(struct leat_caller *caller, struct process *local)
{
    finish(caller, offer(caller, VERB_REMIND, SECOND / 10), SECOND, "SD2");
    local->program.paused_until_ns = world.now_ns + 2 * SECOND;
    REQUIRE(take(caller, SECOND, "SD2").kind == LEAT_REPLY_EVENT, "SD2", "the event is lost");
}

/* The replies are ready in time, but do not fit into the ring of a caller that is paused. */
static void read_late(struct leat_caller *caller)
{
    struct call *call = offer(caller, VERB_FLOOD, 8);
    world_program()->paused_until_ns = world.now_ns + CALL_NS + SECOND;
    world_sleep(0);
    for (uint64_t i = 0; i < call->order.amount; i++)
        REQUIRE(take(caller, SECOND, "SD2").kind == LEAT_REPLY_EVENT, "SD2", "a call ends early");
    finish(caller, call, SECOND, "SD2");
}

/* An idle caller without events needs nothing of the output that is trimmed behind its back. That
 * also holds if it finds out only through its next call. */
static void miss_trim(struct leat_caller *caller, struct process *local)
{
    const struct log *output = &cluster.logs[STORE_OUT];
    local->program.paused_until_ns = world.now_ns + 8 * SECOND;
    const uint64_t idle_ns = one_in(2) ? 5 * SECOND : 0;
    cluster.nodes[local->build.node - 1].down_until_ns = world.now_ns + idle_ns * 4 / 5;
    struct leat_caller *busy = open_beside(&processes[0], 0);
    for (unsigned i = 0; i < 50; i++)
        add_once(busy);
    cluster_trim(STORE_OUT, log_position(output, output->committed[LEAT_ACK_DURABLE]));
    world_sleep(idle_ns);
    add_once(caller);
}

/* The ring fails in one way. The replies go on through the log, and later through a new ring. */
void scene_direct(void)
{
    struct process *local = serve_nodes((unsigned)random_between(2, 3), 0);
    uint64_t variant = random_below(8);
    struct leat_caller *caller =
        open_beside(local, LEAT_CALLER_DIRECT | (variant == 6 ? 0 : LEAT_CALLER_EVENTS));
    for (unsigned i = 0; i < (variant == 0 ? 0 : 40); i++)
        REQUIRE(add_once(caller), "SD1", "a reply comes through the log");
    world_sleep(SECOND / 10);
    uint64_t digests = outputs_of_kind(TAG_DIGEST);
    add_once(caller);
    world_sleep(SECOND / 10);
    REQUIRE(outputs_of_kind(TAG_DIGEST) > digests, "SD4", "a quiet log gets no digest");
    REQUIRE(outputs_of_kind(TAG_REPLY) + outputs_of_kind(TAG_RING_END) == 0, "SD2",
            "replies are logged although the ring works");
    if (variant == 0) {
        misuse_ring(caller, local);
    } else if (variant == 1) {
        overflow_stream(caller);
    } else if (variant == 2) {
        miss_event(caller, local);
    } else if (variant == 3) {
        local->stuck_until_ns = world.now_ns + SECOND;
    } else if (variant == 4) {
        local->build.write_ns = SECOND;
        (void)step_snapshot(&operator_store, false, &(struct snapshot){0});
    } else if (variant == 5) {
        read_late(caller);
    } else if (variant == 6) {
        miss_trim(caller, local);
    } else {
        world_kill(&local->program);
        process_start(local->build);
    }
    struct call *call = offer(caller, VERB_ADD, 1);
    void *room;
    if (one_in(2)) /* a claim must not keep the caller from asking for the log */
        REQUIRE(leat_caller_claim(caller, 8, &room) == LEAT_OK, "liveness", "a claim is refused");
    finish(caller, call, FALLBACK_NS, "SD2");
    (void)leat_caller_claim(caller, 0, NULL);
    AWAIT(add_once(caller) && add_once(caller), 8, "SD2", "the caller does not return to a ring");
    finish(caller, offer(caller, VERB_LEAVE, 0), SECOND, "SD2");
    require_reference_output();
}

/* SV11: the only process dies directly after a reply, so no log shows that. */
void scene_answered(void)
{
    struct process *local = serve_nodes(1, 0);
    REQUIRE(add_once(open_beside(local, LEAT_CALLER_DIRECT)), "SD1",
            "a reply comes through the log");
    world_kill(&local->program);
    REQUIRE(step_skip(&operator_store, local->offset - 1, 0, 0) == LEAT_EINVAL, "SV11",
            "an answered call is skipped");
}

/* SD4: a standby with a wrong build fills the ring. It may die before it can find that out. */
void scene_doubt(void)
{
    struct process *local = serve_nodes((unsigned)random_between(2, 3), FLAW_SPELLS_WRONG);
    struct leat_caller *caller = open_beside(local, LEAT_CALLER_DIRECT);
    struct leat_reply end;
    uint64_t wrong = random_between(1, 30), first = 0, last = 0;
    for (uint64_t i = 1; i < wrong; i++, world_sleep(random_below(SECOND / 10)))
        add_once(caller);
    observed.may_halt = observed.may_dissent = true;
    struct call *call = offer(caller, VERB_SPELL, 0);
    const struct leat_reply reply = take(caller, SECOND, "SD4");
    /* An earlier call can make the digest due at once. Then the session may end first. */
    REQUIRE(reply.kind == LEAT_REPLY_CALL &&
                (reply.error == LEAT_OK || (reply.error == LEAT_ENOSESSION && wrong > 1)),
            "SD4", "a call ends with %s", leat_error_name(reply.error));
    REQUIRE(reply.error != LEAT_OK || reply.offset == UINT64_MAX, "SD1",
            "a reply comes through the log");
    call_end(call, &reply);
    bool dies = one_in(2);
    if (dies)
        world_kill(&local->program);
    else if (one_in(2)) /* then only the ring can tell the caller */
        world_program()->paused_until_ns = world.now_ns + 7 * SECOND;
    world_sleep(0);
    REQUIRE(leat_caller_poll(caller, &end, 1, SECOND) == LEAT_ENOSESSION, "SD4",
            "a session goes on after a wrong reply");
    char *range = strstr(end.data, "of calls ");
    if (range) {
        first = strtoull(range + strlen("of calls "), &range, 10);
        last = strtoull(range + strlen(" to "), NULL, 10);
    }
    uint64_t answered = reply.error == LEAT_OK ? wrong : wrong - 1;
    REQUIRE(first <= answered && last == answered, "SD4", "call %" PRIu64 " is not named: %s",
            answered, (const char *)end.data);
    AWAIT(dies || health(process_count == 2 ? PROBLEM_HALTED : PROBLEM_DISSENT), 10, "SD4",
          "health does not know of the difference");
}
