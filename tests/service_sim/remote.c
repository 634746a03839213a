/* SPDX-License-Identifier: Apache-2.0
 *
 * The scene with remote callers (SN1 to SN3). While the faults come one at a time, no live caller
 * may lose its session. In a rough seed they overlap, and output is trimmed.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "gateways.h"
#include "machine/sessions.h"

#define TIMEOUT_NS  (10 * SECOND)
#define PING_NS     (TIMEOUT_NS / SESSION_KEEPALIVE_SHARE)
#define PATIENCE_NS (TIMEOUT_NS / 8) /* with a gateway that does not answer */
#define WINDOW      16u
#define REMOTES     3u
#define FIRST_USER  1000u

struct remote_caller {
    struct program program;
    uint32_t user;
    unsigned node;
    int wake;
    struct stream *stream;
    struct stream *former; /* an open one that it has left without a word */
    uint64_t former_sent;
    bool is_open, is_closing, may_end, is_greeted;
    uint64_t session, position;
    uint64_t forks; /* of the cluster, when its session was opened */
    uint64_t sent, ended, event_id;
    uint64_t signed_ns, asked_ns, burst_ns; /* asked_ns is 0 while it awaits no answer */
    struct call *pending[WINDOW];
};

static struct remote_caller remotes[REMOTES];
static bool is_rough, is_quiet, has_heard_of_loss;

/* It must never be applied. */
static struct call *call_forged(void)
{
    struct call *call = call_new(VERB_ADD, 1);
    call->has_ended = true;
    call->error = LEAT_EAGAIN;
    return call;
}

/* ---- a remote caller ---- */

static void remote_send(struct remote_caller *remote, struct message message)
{
    stream_send(remote->stream, message);
    remote->signed_ns = world.now_ns;
}

static void send_call(struct remote_caller *remote, uint64_t number)
{
    remote_send(remote, (struct message){.kind = MESSAGE_CALL,
                                         .number = number,
                                         .call = remote->pending[number % WINDOW]});
}

static void remote_connect(struct remote_caller *remote)
{
    const struct proxy_request request = {.user = remote->user,
                                          .wants_events = true,
                                          .label = {"trader", strlen("trader")},
                                          .session = remote->session,
                                          .position = remote->position};
    if (remote->stream && one_in(2)) {
        stream_send(remote->stream, (struct message){.kind = MESSAGE_CANCEL});
    } else if (remote->stream && remote->is_open) {
        remote->former = remote->stream;
        remote->former_sent = remote->sent;
        struct program *gateway = &remote->stream->gateway->program; /* it misses the resume */
        gateway->paused_until_ns =
            greater(gateway->paused_until_ns, world.now_ns + random_below(SECOND / 4));
    }
    if (remote->session != 0 && !is_quiet && one_in(6)) /* two resumes race */
        (void)stream_open((unsigned)random_below(NODES), request, remote->wake);
    remote->node = (remote->node + 1) % NODES;
    remote->stream = stream_open(remote->node, request, remote->wake);
    remote->is_open = false;
    remote->asked_ns = remote->signed_ns = world.now_ns;
}

static void remote_begin(struct remote_caller *remote)
{
    remote->session = remote->position = remote->sent = remote->ended = remote->event_id = 0;
    remote->is_open = remote->is_closing = remote->may_end = remote->is_greeted = false;
    remote->stream = remote->former = NULL;
    remote_connect(remote);
}

/* What the former gateway appends from now on is of an older epoch. */
static void provoke_former(struct remote_caller *remote)
{
    for (uint64_t i = 1, count = random_below(2 * WINDOW); i <= count; i++)
        stream_send(remote->former, (struct message){.kind = MESSAGE_CALL,
                                                     .number = remote->former_sent + i,
                                                     .call = call_forged()});
    stream_send(remote->former, (struct message){.kind = MESSAGE_END});
    remote->former = NULL;
}

static void take_opened(struct remote_caller *remote, const struct message *message)
{
    REQUIRE(message->number >= remote->ended && message->number <= remote->sent, "SN2",
            "a resume names call %" PRIu64 ", after %" PRIu64 " replies to %" PRIu64 " calls",
            message->number, remote->ended, remote->sent);
    paths_reached[PATH_remote_resumed_behind] += message->number > remote->ended;
    if (remote->session == 0)
        remote->forks = cluster.forks;
    REQUIRE(remote->forks == cluster.forks, "HI8", "a session is resumed after a fork");
    remote->session = message->session;
    remote->is_open = true;
    if (remote->former)
        provoke_former(remote);
    for (uint64_t number = (one_in(2) ? message->number : remote->ended) + 1;
         number <= remote->sent; number++)
        send_call(remote, number);
    if (remote->is_closing)
        remote_send(remote, (struct message){.kind = MESSAGE_END});
}

static void take_output(struct remote_caller *remote, const struct message *message)
{
    const struct leat_reply reply = {.error = message->error,
                                     .offset = message->offset,
                                     .data = &message->receipt,
                                     .length = sizeof(message->receipt)};
    bool is_greeting = message->kind == MESSAGE_EVENT && message->receipt.id == GREETING_ID;
    REQUIRE(is_greeting == (remote->user % 2 != 0 && !remote->is_greeted), "SN2",
            "the event of a session's opening is lost, or comes twice");
    remote->is_greeted = true;
    if (is_greeting)
        return;
    if (message->kind == MESSAGE_EVENT) {
        uint64_t id = event_receipt(&reply).id;
        REQUIRE(calls.items[id].user == remote->user, "SN1", "another user's event is delivered");
        REQUIRE(id >= remote->event_id, "SN2", "the event of call %" PRIu64 " comes twice", id);
        remote->event_id = id + 1;
        return;
    }
    REQUIRE(message->number == ++remote->ended, "SN2", "reply %" PRIu64 " comes for call %" PRIu64,
            message->number, remote->ended);
    struct call *call = remote->pending[remote->ended % WINDOW];
    call_end(call, &reply);
    REQUIRE(call->order.verb != VERB_TELL || reply.error != LEAT_OK ||
                remote->event_id == call->order.id + 1,
            "SN2", "call %" PRIu64 " has its reply, but not its event", call->order.id);
}

static void take_ended(struct remote_caller *remote, const struct message *message)
{
    world_note("session %" PRIu64 " ends: %s", remote->session, message->why);
    has_heard_of_loss |= strstr(message->why, "accepted a loss") != NULL;
    REQUIRE(!strstr(message->why, "lost") || remote->may_end || is_rough, "SN2",
            "a session ends: %s", message->why);
    REQUIRE(message->error != LEAT_OK || (remote->is_closing && remote->ended == remote->sent),
            "SN2", "a session is closed, and its caller has not asked for that or lacks replies");
    REQUIRE(remote->may_end || is_rough || remote->session == 0, "SN3",
            "a live caller's session ends: %s", message->why);
    world_sleep(random_below(SECOND));
    remote_begin(remote);
}

static void remote_take(struct remote_caller *remote, const struct message *message)
{
    if (message->kind == MESSAGE_LOST) {
        world_sleep(random_below(SECOND / 10));
        remote_connect(remote);
    } else if (message->kind == MESSAGE_ENDED) {
        take_ended(remote, message);
    } else {
        remote->asked_ns = 0;
        remote->position = message->position;
        if (message->kind == MESSAGE_OPENED)
            take_opened(remote, message);
        else if (message->kind != MESSAGE_PING)
            take_output(remote, message);
    }
}

static void remote_burst(struct remote_caller *remote)
{
    for (uint64_t left = one_in(2) ? random_below(WINDOW) + 1 : 1;
         left > 0 && remote->sent - remote->ended < WINDOW; left--) {
        enum verb verb = one_in(2) ? VERB_ADD : one_in(300) ? VERB_LEAVE : VERB_TELL;
        struct call *call = call_new(verb, random_between(1, 9));
        if (one_in(8))
            call->order.deadline_ns = WORLD_EPOCH_NS + world.now_ns + random_below(4 * MILLISECOND);
        call->user = remote->user;
        call->previous = remote->sent > 0 ? remote->pending[remote->sent % WINDOW] : NULL;
        remote->may_end |= verb == VERB_LEAVE;
        remote->pending[++remote->sent % WINDOW] = call;
        send_call(remote, remote->sent);
    }
    if (one_in(50)) {
        remote->is_closing = remote->may_end = true;
        remote_send(remote, (struct message){.kind = MESSAGE_END});
    }
    remote->burst_ns = world.now_ns + random_below(one_in(30) ? 2 * TIMEOUT_NS : SECOND / 2);
}

static void *remote_run(void *context)
{
    struct remote_caller *remote = context;
    struct message message;
    for (remote_begin(remote);; system_sleep(-1, remote->wake, SECOND / 10)) {
        while (stream_receive(remote->stream, &message))
            remote_take(remote, &message);
        if (remote->is_open && !remote->is_closing && !is_quiet && world.now_ns >= remote->burst_ns)
            remote_burst(remote);
        if ((remote->asked_ns != 0 && world.now_ns - remote->asked_ns > PATIENCE_NS) ||
            (!is_quiet && one_in(150)))
            remote_connect(remote);
        if (remote->asked_ns == 0 &&
            (world.now_ns - remote->signed_ns >= PING_NS || remote->ended < remote->sent) &&
            world.now_ns - remote->signed_ns >= PING_NS / 4) {
            remote_send(remote, (struct message){.kind = MESSAGE_PING});
            remote->asked_ns = world.now_ns;
        }
    }
    return NULL;
}

/* ---- SN1 ---- */

/* A local caller that may append, has the uid of a remote one, and imitates the gateways. */
static void intrude(struct store *store)
{
    const struct log *log = &cluster.logs[STORE_IN];
    const struct entry *entry = &log->entries[log->end - 1 - random_below(lesser(log->end, 4))];
    struct tag tag;
    struct {
        struct attachment head;
        char label[8];
    } open = {{system_random_id(), 1, 0, FIRST_USER + 1}, "forged"};
    struct span value = {&open, sizeof(open)};
    memcpy(&tag, entry->stored + offsetof(struct tagged, tag), sizeof(tag));
    if (tag.kind == TAG_CALL && one_in(2)) {
        tag.number++;
        value = (struct span){&call_forged()->order, sizeof(struct order)};
    } else if (tag.kind == TAG_CALL) {
        tag.kind = TAG_CLOSE;
        tag.number = LEAT_CLOSED_EXPIRED;
    } else if (tag.kind == TAG_HEARD) {
        value = (struct span){"\xff\xff", 2};
    } else {
        tag = (struct tag){.kind = TAG_OPEN_REMOTE, .session = system_random_id()};
    }
    (void)store_append(store, STORE_IN, STORE_ANYWHERE, (struct span){&tag, sizeof(tag)}, value,
                       NULL);
}

static void *intruder_run(void *unused)
{
    static struct store store;
    const struct leat_options options = {.socket = "1"};
    REQUIRE(store_open(&store, &options, "ledger", SECOND) == LEAT_OK, "model", "no store");
    for (;; world_sleep(random_below(SECOND)))
        intrude(&store);
    return unused;
}

/* Resumes a session that is not this user's remote one. */
static void steal(uint64_t session, uint32_t user)
{
    static int wake;
    const struct proxy_request request = {.user = user, .wants_events = true, .session = session};
    struct message message = {.kind = MESSAGE_LOST};
    if (session == 0)
        return;
    wake = wake != 0 ? wake : world_event();
    struct stream *stream = stream_open((unsigned)random_below(NODES), request, wake);
    world_sleep(SECOND / 2);
    (void)stream_receive(stream, &message);
    REQUIRE(message.kind == MESSAGE_LOST ||
                (message.kind == MESSAGE_ENDED && message.error == LEAT_ENOSESSION),
            "SN1", "user %u resumes a session of somebody else", user);
    paths_reached[PATH_remote_refused] += message.kind == MESSAGE_ENDED;
}

/* ---- the scene ---- */

static void harm_gateway(uint64_t span_ns)
{
    unsigned node = (unsigned)random_below(NODES);
    struct program *program = &gateways[node]->program;
    uint64_t kind = random_below(7);
    world_note("fault %d of gateway %u, for %.3f", (int)kind, node, (double)span_ns / SECOND);
    if (kind == 0) {
        world_kill(program);
        gateway_start(node);
    } else if (kind == 1) {
        program->paused_until_ns = world.now_ns + span_ns;
    } else if (kind == 2 || kind > 4) {
        program->failing_until_ns = world.now_ns + lesser(span_ns, 4 * SECOND);
    } else {
        *(kind == 3 ? &cluster.nodes[node].cut_until_ns : &cluster.nodes[node].down_until_ns) =
            world.now_ns + span_ns;
        cluster_wake_all();
    }
}

static void harm_once(void)
{
    const struct log *output = &cluster.logs[STORE_OUT];
    const struct remote_caller *victim = &remotes[random_below(REMOTES)];
    uint64_t kind = random_below(10), span_ns = random_below(one_in(2) ? 14 * SECOND : 3 * SECOND);
    if (kind < 6)
        harm_gateway(span_ns);
    else if (kind < 8)
        cluster_disturb_once(false);
    else if (kind == 8 && process_any())
        world_kill(&process_any()->program);
    else if (is_rough)
        cluster_trim(STORE_OUT, log_position(output, output->committed[LEAT_ACK_DURABLE]));
    steal(victim->session, victim->user + 1);
    world_sleep(is_rough ? random_below(2 * SECOND)
                         : greater(cluster.outage_until_ns, world.now_ns + (kind < 6) * span_ns) -
                               world.now_ns + 2 * PING_NS);
}

static void count_session(const struct open_session *session, void *counts)
{
    bool is_remote = session->user >= FIRST_USER;
    REQUIRE(session->is_remote == is_remote, "sessions", "the listing has the wrong kind");
    for (unsigned i = 0; i < REMOTES; i++)
        ((unsigned *)counts)[i] += session->id == remotes[i].session;
    ((unsigned *)counts)[REMOTES] += is_remote;
}

/* The first `count` callers have their sessions, and nobody else has a remote one. */
static void require_sessions(unsigned count, const char *when)
{
    unsigned counts[REMOTES + 1] = {0};
    REQUIRE(step_list_sessions(&operator_store, count_session, counts) == LEAT_OK, "liveness",
            "the sessions are not listed: %s", operator_store.why);
    for (unsigned i = 0; i < count; i++)
        REQUIRE(counts[i] == 1, "SN3", "caller %u has lost its session %s", i, when);
    REQUIRE(counts[REMOTES] == count, "SN3", "%u remote sessions are open %s, expected %u",
            counts[REMOTES], when, count);
}

static bool all_are_served(void)
{
    for (const struct remote_caller *remote = remotes; remote < remotes + REMOTES; remote++) {
        if (!remote->is_open || remote->is_closing || remote->ended < remote->sent)
            return false;
    }
    return true;
}

static bool all_have_new_sessions(void)
{
    for (const struct remote_caller *remote = remotes; remote < remotes + REMOTES; remote++) {
        if (remote->forks != cluster.forks)
            return false;
    }
    return all_are_served();
}

/* This fork loses no record, so only the history's id shows it. Some gateways keep running. */
static void require_fork_ends_sessions(void)
{
    cluster.forks++;
    for (unsigned i = 0; i < REMOTES; i++)
        remotes[i].may_end = true;
    for (unsigned node = 0; node < NODES; node++) {
        if (one_in(3)) {
            world_kill(&gateways[node]->program);
            gateway_start(node);
        }
    }
    AWAIT(all_have_new_sessions(), 30, "HI8", "a session outlives a fork");
}

/* Two callers die. The first one stays, and may get one of their slots. */
static void require_expiry(void)
{
    uint64_t died_ns = world.now_ns;
    for (unsigned i = 1; i < REMOTES; i++) {
        stream_send(remotes[i].stream, (struct message){.kind = MESSAGE_PING});
        if (one_in(2))
            stream_send(remotes[i].stream, (struct message){.kind = MESSAGE_CANCEL});
        world_kill(&remotes[i].program);
    }
    world_sleep(SECOND);
    if (one_in(2)) {
        world_kill(&gateways[remotes[0].node]->program);
        gateway_start(remotes[0].node);
    }
    world_sleep(died_ns + TIMEOUT_NS * 3 / 4 - world.now_ns);
    require_sessions(REMOTES, "before its timeout");
    world_sleep(died_ns + TIMEOUT_NS * 5 / 4 - world.now_ns);
    require_sessions(1, "a timeout after two callers have died");
}

/* Opens a session, and drops its stream. */
static int open_and_leave(uint32_t user)
{
    struct message message = {.kind = MESSAGE_LOST};
    const struct proxy_request request = {.user = user, .label = {"trader", strlen("trader")}};
    struct stream *stream = stream_open((unsigned)random_below(NODES), request, remotes[1].wake);
    world_sleep(SECOND / 2);
    (void)stream_receive(stream, &message);
    stream_send(stream, (struct message){.kind = MESSAGE_CANCEL});
    return message.kind == MESSAGE_OPENED  ? LEAT_OK
           : message.kind == MESSAGE_ENDED ? message.error
                                           : LEAT_EAGAIN;
}

static void require_room_for_others(void)
{
    const uint32_t user = FIRST_USER + REMOTES;
    for (unsigned i = 0; i <= SESSIONS_OF_USER_MAX; i++) {
        int rc = open_and_leave(user);
        REQUIRE(rc == (i < SESSIONS_OF_USER_MAX ? LEAT_OK : LEAT_ESESSIONS), "SN1",
                "a user with %u sessions gets %d for another", i, rc);
    }
    REQUIRE(open_and_leave(user + 1) == LEAT_OK, "SN1", "one user has kept another out");
}

/* SV9. No process runs, so the marker is all that a gateway sees. */
static void require_void_ends_sessions(void)
{
    const struct output_tag marker = {.tag.kind = TAG_VOID};
    for (struct process *process; (process = process_any()); world_kill(&process->program))
        process->build.restarts = false;
    remotes[0].may_end = true;
    REQUIRE(store_append(&operator_store, STORE_OUT, STORE_ANYWHERE,
                         (struct span){&marker, sizeof(marker)}, (struct span){0}, NULL) == LEAT_OK,
            "model", "the marker is not appended");
    AWAIT(has_heard_of_loss, 1, "SV9", "a remote session goes on after an accepted loss");
}

void scene_remote(void)
{
    static struct control settings = {.format = 2};
    static struct program intruder = {.stamped_user = FIRST_USER};
    struct leat_caller *local;
    uint64_t local_session;
    const struct leat_caller_options options = {.size = sizeof(options),
                                                .socket = "0",
                                                .name = "ledger",
                                                .label = "trader",
                                                .in_flight_max = WINDOW};
    is_rough = one_in(3);
    settings.snapshot_bytes = random_between(2000, 20000);
    service_create(&settings);
    for (unsigned node = 0; node < NODES; node++) {
        if (node < 2)
            process_serve((struct build){.node = node + 1, .restarts = true});
        gateway_start(node);
    }
    REQUIRE(leat_caller_open(&options, &local, &local_session) == LEAT_OK, "model", "no caller");
    steal(local_session, 0);
    leat_caller_close(local);
    for (unsigned i = 0; i < REMOTES; i++) {
        remotes[i] = (struct remote_caller){
            .user = FIRST_USER + i, .node = (unsigned)random_below(NODES), .wake = world_event()};
        world_spawn(&remotes[i].program, remote_run, &remotes[i]);
    }
    world_spawn(&intruder, intruder_run, NULL);
    world_sleep(SECOND);
    while (world.now_ns < 50 * SECOND)
        harm_once();
    world_sleep(is_rough ? 15 * SECOND : 0); /* the last fault ends */
    is_quiet = true;
    AWAIT(all_are_served(), 30, "liveness", "a remote caller is not served");
    if (one_in(2))
        cluster.nodes[remotes[0].node].cut_until_ns = world.now_ns + TIMEOUT_NS * 5 / 4;
    world_sleep(TIMEOUT_NS * 3 / 2);
    require_sessions(REMOTES, "while it is idle");
    if (one_in(2)) {
        require_fork_ends_sessions();
        world_sleep(TIMEOUT_NS * 5 / 4); /* a session whose caller has missed its open expires */
    }
    require_expiry();
    require_room_for_others();
    require_reference_output();
    require_void_ends_sessions();
}
