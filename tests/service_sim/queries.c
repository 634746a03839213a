/* SPDX-License-Identifier: Apache-2.0
 *
 * Callers that query, and the scene for SQ1, SQ2, SQ4 and SQ5. The total only grows. So the
 * queries are linearizable if none sees less than a reply or an answer that had ended before it
 * began.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "actors.h"
#include "query/asker.h"
#include "query/link.h"

#define WINDOW       16u
#define QUERY_NS     (8 * SECOND)
#define SLOW_NS      (100 * MILLISECOND)
#define IMPATIENT_NS (600 * MILLISECOND)
#define FLOODERS     2u
#define OTHER_USER   1000u

struct querier {
    struct program program;
    unsigned node;
    uint64_t slow_ns; /* 0: it asks all kinds of queries */
    bool is_stopped;
    struct leat_caller *caller;
    uint64_t sent, ended, failed;
    struct question pending[WINDOW];
};

static struct question question_new(enum ask ask, uint64_t amount)
{
    static uint64_t count;
    return (struct question){.id = ++count, .ask = ask, .amount = amount, .floor = calls.total};
}

static int64_t submit(struct leat_caller *caller, const struct question *question,
                      struct leat_reply *reply)
{
    const struct leat_request request = {.size = sizeof(request),
                                         .flags = LEAT_REQUEST_QUERY,
                                         .data = question,
                                         .length = sizeof(*question)};
    return leat_caller_submit(caller, &request, reply);
}

/* False: no process has answered. */
static bool check_answer(const struct question *question, const struct leat_reply *reply)
{
    struct finding finding;
    REQUIRE(reply->kind == LEAT_REPLY_QUERY, "SQ1", "a query ends with the kind %u", reply->kind);
    if (reply->error != LEAT_OK && reply->error != LEAT_EREJECTED) {
        REQUIRE(reply->error != LEAT_EPROTO && reply->length > 0, "SQ2", "a query ends with %s",
                leat_error_name(reply->error));
        return false;
    }
    REQUIRE((reply->error == LEAT_EREJECTED) == (question->ask == ASK_FAIL), "SQ2",
            "query %" PRIu64 " has the outcome of another", question->id);
    REQUIRE(reply->length == sizeof(finding) + (question->ask == ASK_LONG ? question->amount : 0),
            "SQ2", "an answer has %zu bytes", reply->length);
    memcpy(&finding, reply->data, sizeof(finding));
    REQUIRE(finding.id == question->id, "SQ2", "query %" PRIu64 " gets the answer of %" PRIu64,
            question->id, finding.id);
    REQUIRE(finding.total >= question->floor, "SQ1",
            "a query sees the total %" PRIu64 " after another caller has seen %" PRIu64,
            finding.total, question->floor);
    REQUIRE(finding.user == world_program()->user, "SN1", "a query has the uid %" PRIu64,
            finding.user);
    calls.total = greater(calls.total, finding.total);
    REACH(query_answered);
    return true;
}

static int query_once(struct leat_caller *caller, enum ask ask)
{
    struct leat_reply reply;
    const struct question question = question_new(ask, 0);
    submit(caller, &question, &reply);
    check_answer(&question, &reply);
    return reply.error;
}

static void querier_send(struct querier *querier)
{
    const struct question question =
        querier->slow_ns != 0 ? question_new(ASK_SLOW, querier->slow_ns)
        : one_in(2)           ? question_new(ASK_TOTAL, 0)
                              : question_new(random_below(ASKS), random_below(400));
    int64_t number = submit(querier->caller, &question, NULL);
    if (number < 0)
        return;
    REQUIRE((uint64_t)number == ++querier->sent, "SQ1", "the queries are not numbered in order");
    querier->pending[querier->sent % WINDOW] = question;
}

static void querier_poll(struct querier *querier, uint64_t timeout_ns)
{
    struct leat_reply replies[4];
    int count = leat_caller_poll(querier->caller, replies, 4, timeout_ns);
    REQUIRE(count >= 0, "SQ2", "a poll ends with %s", leat_error_name(count));
    for (int i = 0; i < count; i++) {
        REQUIRE(replies[i].number == ++querier->ended, "SQ1", "the answers are out of order");
        querier->failed += !check_answer(&querier->pending[querier->ended % WINDOW], &replies[i]);
    }
}

static void *querier_run(void *context)
{
    struct querier *querier = context;
    while (caller_open(querier->node, LEAT_CALLER_QUERIES_ONLY, QUERY_NS, 0, &querier->caller) !=
           LEAT_OK)
        world_sleep(SECOND);
    while (!calls.are_stopped && !querier->is_stopped) {
        for (uint64_t left = querier->slow_ns != 0 ? WINDOW : random_between(1, WINDOW); left > 0;
             left--)
            querier_send(querier);
        do
            querier_poll(querier, SECOND);
        while (querier->slow_ns == 0 && querier->ended < querier->sent);
        if (querier->slow_ns == 0)
            world_sleep(random_below(querier->node != 0 ? 20 * MILLISECOND : 2 * SECOND));
    }
    leat_caller_close(querier->caller);
    return NULL;
}

static struct querier *querier_spawn(unsigned node, uint64_t slow_ns)
{
    struct querier *querier = calloc(1, sizeof(*querier));
    *querier = (struct querier){
        .program.user = one_in(2) ? OTHER_USER : 0, .node = node, .slow_ns = slow_ns};
    world_spawn(&querier->program, querier_run, querier);
    return querier;
}

void querier_start(void)
{
    querier_spawn(0, 0);
}

/* ---- the scene ---- */

static struct leat_caller *open_at(unsigned node, uint32_t flags)
{
    struct leat_caller *caller;
    int rc = caller_open(node, flags, QUERY_NS, 600 * SECOND, &caller);
    REQUIRE(rc == LEAT_OK, "liveness", "an open ends with %s", leat_error_name(rc));
    return caller;
}

static void add_once(struct leat_caller *caller)
{
    struct leat_reply reply;
    struct call *call = call_new(VERB_ADD, 1);
    leat_caller_call(caller, &call->order, sizeof(call->order), &reply);
    REQUIRE(reply.error == LEAT_OK, "SQ2", "a call ends with %s", leat_error_name(reply.error));
    call_end(call, &reply);
}

static void require_query(struct leat_caller *caller, enum ask ask, int expected, const char *rule)
{
    int rc = query_once(caller, ask);
    REQUIRE(rc == expected, rule, "a query ends with %s instead of %s", leat_error_name(rc),
            leat_error_name(expected));
}

/* The first query may be ready when the second comes, which the cut-off process must not answer. */
static void query_around_a_call(struct leat_caller *reader, struct leat_caller *writer)
{
    struct question questions[2] = {question_new(ASK_TOTAL, 0)};
    struct leat_reply reply;
    submit(reader, &questions[0], NULL);
    world_sleep(random_below(80 * MILLISECOND));
    cluster.nodes[1].cut_until_ns = world.now_ns + 50 * MILLISECOND;
    add_once(writer);
    questions[1] = question_new(ASK_TOTAL, 0);
    submit(reader, &questions[1], NULL);
    for (unsigned i = 0; i < 2; i++)
        REQUIRE(leat_caller_poll(reader, &reply, 1, QUERY_NS) == 1 &&
                    check_answer(&questions[i], &reply),
                "liveness", "a query has no answer");
}

/* Queries at the second node follow replies at the first, while others keep a tail query out. */
static void play_order(void)
{
    struct leat_caller *writer = open_at(1, one_in(2) ? LEAT_CALLER_DIRECT : 0);
    struct leat_caller *reader = open_at(2, one_in(2) ? LEAT_CALLER_DIRECT : 0);
    struct querier *other = querier_spawn(2, 1);
    for (unsigned i = 0; i < 40; i++) {
        if (one_in(8))
            cluster.nodes[1].cut_until_ns = world.now_ns + 30 * MILLISECOND;
        add_once(one_in(4) ? reader : writer);
        require_query(reader, ASK_TOTAL, LEAT_OK, "SQ1");
    }
    other->slow_ns = 20 * MILLISECOND;
    for (unsigned i = 0; i < 20; i++)
        query_around_a_call(reader, writer);
    other->is_stopped = true;
    REQUIRE(other->failed == 0, "SQ1", "a query of a healthy service has failed");
    leat_caller_close(writer);
    leat_caller_close(reader);
}

static void play_failures(struct leat_caller *caller)
{
    const struct log *logs = cluster.logs;
    world_sleep(SECOND);
    uint64_t records = logs[STORE_IN].end + logs[STORE_OUT].end;
    require_query(caller, ASK_FAIL, LEAT_EREJECTED, "SQ2");
    require_query(caller, ASK_ACT, LEAT_OK, "SQ2");
    require_query(caller, ASK_TOTAL, LEAT_OK, "SQ2");
    for (size_t i = 0; i < cluster.last_channel.bytes; i++)
        ((uint8_t *)cluster.last_channel.memory)[i] = (uint8_t)random_below(256);
    world_sleep(SECOND);
    require_query(caller, ASK_TOTAL, LEAT_OK, "SQ2");
    REQUIRE(processes_alive() == 2, "SQ2", "a query has ended a process");
    REQUIRE(logs[STORE_IN].end + logs[STORE_OUT].end == records, "SQ2", "a query has appended");
}

/* SN1: the uid that the process sees for a query which claims the uid 7. */
static uint64_t user_seen(uint32_t user)
{
    const struct question question = question_new(ASK_TOTAL, 0);
    struct asker *asker;
    struct asker_answer answer;
    struct finding finding;
    const char *why;
    world_program()->user = user;
    int rc = asker_open("0", operator_store.logs[STORE_IN], SECOND, &asker, &why);
    world_program()->user = 0;
    REQUIRE(rc == LEAT_OK &&
                asker_send(asker, 1, 7, (struct span){&question, sizeof(question)}) == LEAT_OK,
            "liveness", "an asker fails: %s", why);
    AWAIT((asker_step(asker, false), asker_take(asker, &answer)), 2, "liveness", "no answer comes");
    REQUIRE(answer.error == LEAT_OK, "liveness", "a query fails: %s", asker_why(asker));
    memcpy(&finding, answer.data.data, sizeof(finding));
    if (user != 0) {
        world_sleep(LINK_LIFE_NS + SECOND);
        asker_step(asker, true);
        REQUIRE(asker_error(asker) != LEAT_OK, "SN1", "a channel outlives the check of its rights");
    }
    asker_close(asker);
    return finding.user;
}

/* SQ4: a process dies or is stopped during a query, and before it has read the next one. */
static void play_fatal_query(bool dies)
{
    const struct question question = question_new(ASK_SLOW, SLOW_NS);
    const struct span request = {&question, sizeof(question)};
    struct process *process = process_serve((struct build){.node = 2});
    struct asker *asker;
    struct asker_answer running, unread;
    const char *why;
    int rc = asker_open("1", operator_store.logs[STORE_IN], SECOND, &asker, &why);
    REQUIRE(rc == LEAT_OK && asker_send(asker, 1, 0, request) == LEAT_OK, "liveness",
            "an asker fails: %s", why);
    asker_flush(asker);
    for (uint64_t until_ns = world.now_ns + QUERY_NS; process->queries == 0;) {
        REQUIRE(world.now_ns < until_ns, "liveness", "a query does not begin");
        world_sleep(MILLISECOND);
    }
    REQUIRE(asker_send(asker, 2, 0, request) == LEAT_OK, "liveness", "a query is refused");
    asker_flush(asker);
    if (dies)
        world_kill(&process->program);
    else
        leat_server_ask(process->server, LEAT_ASK_STOP, 0, 0);
    AWAIT((asker_step(asker, true), asker_error(asker) != LEAT_OK), 2, "liveness",
          "an asker outlives its process");
    REQUIRE(asker_take(asker, &running) && asker_take(asker, &unread), "liveness",
            "a query does not end with its process");
    REQUIRE(running.is_suspect == dies && running.error == (dies ? LEAT_ENOPROCESS : LEAT_OK),
            "SQ4", "the query that has ended a process may be sent on");
    REQUIRE(!unread.is_suspect && unread.error == LEAT_ENOPROCESS, "SQ4",
            "a query that has reached no process may not be sent on");
    asker_close(asker);
    AWAIT(process->program.is_dead, 10, "liveness", "a process does not stop");
}

/* SQ5: for six seconds, the first node ends every tail query with `tail_error`. */
static void play_failing_tails(int tail_error, bool is_impatient)
{
    const struct question question = question_new(ASK_TOTAL, 0);
    const int error_if_behind = is_impatient ? LEAT_ENOPROCESS : LEAT_OK;
    struct asker *asker;
    struct asker_answer answer;
    const char *why;
    cluster.nodes[0].tail_error = tail_error;
    int rc = (is_impatient ? asker_open_impatient : asker_open)("0", operator_store.logs[STORE_IN],
                                                                SECOND, &asker, &why);
    REQUIRE(rc == LEAT_OK &&
                asker_send(asker, 1, 0, (struct span){&question, sizeof(question)}) == LEAT_OK,
            "liveness", "an asker fails: %s", why);
    asker_flush(asker);
    world_sleep(6 * SECOND);
    cluster.nodes[0].tail_error = LEAT_OK;
    AWAIT((asker_step(asker, true), asker_take(asker, &answer)), 2, "liveness", "no answer comes");
    REQUIRE(answer.error == (tail_error == LEAT_EDEADLINE ? error_if_behind : tail_error), "SQ5",
            "a query ends with %s after tail queries that gave %s", leat_error_name(answer.error),
            leat_error_name(tail_error));
    asker_close(asker);
}

/* The only process gets slow queries without a pause. */
static void play_flood(struct leat_caller *reader)
{
    struct leat_caller *writers[3];
    struct call *burst[3][WINDOW];
    struct querier *flooders[FLOODERS];
    struct leat_reply reply;
    for (unsigned i = 0; i < 3; i++)
        writers[i] = open_at(1, 0);
    for (unsigned i = 0; i < FLOODERS; i++)
        flooders[i] = querier_spawn(1, SLOW_NS);
    world_sleep(2 * SECOND + random_below(SECOND));
    uint64_t start_ns = world.now_ns;
    for (unsigned i = 0; i < 3 * WINDOW; i++) {
        struct call *call = burst[i % 3][i / 3] = call_new(VERB_ADD, 1);
        REQUIRE(leat_caller_offer(writers[i % 3], &call->order, sizeof(call->order)) > 0,
                "liveness", "an offer is refused");
    }
    AWAIT(call_is_logged(burst[0][WINDOW - 1]) && call_is_logged(burst[1][WINDOW - 1]) &&
              call_is_logged(burst[2][WINDOW - 1]),
          1, "liveness", "the calls are not sent");
    uint64_t end_offset = cluster.logs[STORE_IN].end, answered = processes[0].queries;
    while (processes[0].offset < end_offset && world.now_ns < start_ns + 5 * SECOND)
        world_sleep(MILLISECOND);
    REQUIRE(processes[0].queries - answered <= 3, "SQ2",
            "%" PRIu64 " slow queries have passed the waiting commands",
            processes[0].queries - answered);
    for (unsigned i = 0; i < 3 * WINDOW; i++) {
        REQUIRE(leat_caller_poll(writers[i % 3], &reply, 1, QUERY_NS) == 1, "SQ2", "no reply");
        call_end(burst[i % 3][i / 3], &reply);
    }
    for (unsigned round = 0; round < 3; round++) {
        answered = processes[0].queries;
        require_query(reader, ASK_TOTAL, LEAT_OK, "SQ2");
        REQUIRE(processes[0].queries - answered <= 4 * FLOODERS, "SQ2",
                "%" PRIu64 " queries of other callers have passed one",
                processes[0].queries - answered);
    }
    for (unsigned i = 0; i < FLOODERS; i++)
        flooders[i]->is_stopped = true;
    for (unsigned i = 0; i < 3; i++)
        leat_caller_close(writers[i]);
    world_sleep(2 * SECOND);
}

void scene_queries(void)
{
    static struct control settings = {.snapshot_bytes = NO_LIMIT};
    settings.format = one_in(4) ? 0 : 2;
    service_create(&settings);
    cluster.leader = 0;
    process_serve((struct build){.node = 1});
    require_raised();
    struct leat_caller *first = open_at(1, LEAT_CALLER_QUERIES_ONLY);
    struct leat_caller *second = open_at(2, LEAT_CALLER_QUERIES_ONLY);
    require_query(second, ASK_TOTAL, LEAT_ENOPROCESS, "liveness");
    struct process *old = process_serve((struct build){.node = 2, .flaws = FLAW_NO_QUERIES});
    require_query(second, ASK_TOTAL, LEAT_EVERSION, "SQ2");
    world_kill(&old->program);
    struct process *standby = process_serve((struct build){.node = 2});
    play_order();
    play_failures(second);
    REQUIRE(user_seen(0) == 7 && user_seen(OTHER_USER) == OTHER_USER, "SN1",
            "a query's uid is not the one that its channel may claim");
    standby->stuck_until_ns = UINT64_MAX;
    const struct question question = question_new(ASK_TOTAL, 0);
    struct leat_reply reply;
    submit(second, &question, NULL);
    world_kill(&standby->program);
    REQUIRE(leat_caller_poll(second, &reply, 1, 50 * MILLISECOND) == 1 &&
                reply.error == LEAT_ENOPROCESS,
            "liveness", "a query does not end with its process");
    play_fatal_query(one_in(2));
    play_failing_tails(one_in(3) ? LEAT_ENOLEADER : LEAT_EDEADLINE, one_in(2));
    require_query(first, ASK_TOTAL, LEAT_OK, "liveness");
    play_flood(first);
    require_reference_output();
}

/* SQ3: it is answered or refused soon, whatever the process does with snapshots. */
static void ask_impatiently(struct asker **asker, const char *socket)
{
    const struct question question = question_new(ASK_TOTAL, 0);
    const uint64_t until_ns = world.now_ns + IMPATIENT_NS;
    struct asker_answer answer = {0};
    const char *why;
    int rc = *asker
                 ? LEAT_OK
                 : asker_open_impatient(socket, operator_store.logs[STORE_IN], SECOND, asker, &why);
    bool has_rung;
    if (rc == LEAT_OK) {
        system_channel_sleep(asker_descriptor(*asker), -1, -1, 0, &has_rung);
        asker_step(*asker, has_rung);
        rc = asker_send(*asker, 1, 0, (struct span){&question, sizeof(question)});
    }
    while (rc == LEAT_OK && (asker_step(*asker, false), !asker_take(*asker, &answer))) {
        REQUIRE(world.now_ns < until_ns, "SQ3", "an impatient query waits for a snapshot");
        world_sleep(10 * MILLISECOND);
    }
    rc = rc != LEAT_OK ? rc : answer.error;
    REQUIRE((rc == LEAT_OK || rc == LEAT_ENOPROCESS) && !answer.is_suspect, "SQ3",
            "an impatient query ends with %s", leat_error_name(rc));
    paths_reached[PATH_query_sent_away] += rc != LEAT_OK;
    if (*asker && asker_error(*asker) != LEAT_OK) {
        asker_close(*asker);
        *asker = NULL;
    }
}

static void *impatient_run(void *socket)
{
    for (struct asker *asker = NULL;; world_sleep(random_below(200 * MILLISECOND)))
        ask_impatiently(&asker, socket);
    return NULL;
}

/* SQ3: the commands are trimmed only after a standby has loaded two snapshots. */
void scene_queried_checks(void)
{
    static struct control settings = {
        .format = 2, .snapshot_bytes = 3000, .retention_bytes = 2 * SEGMENT_BYTES};
    static struct program impatient;
    static char standby_socket[] = "1";
    const uint64_t load_ns = random_below(2 * SECOND), write_ns = random_below(2 * SECOND);
    struct querier *queriers[2];
    service_create(&settings);
    for (unsigned i = 0; i < 2; i++) {
        process_serve((struct build){.node = 1 + i, .write_ns = write_ns, .load_ns = load_ns});
        queriers[i] = querier_spawn(1 + i, 0);
    }
    caller_start(true);
    world_spawn(&impatient, impatient_run, standby_socket);
    for (uint64_t until_ns = world.now_ns + 120 * SECOND; cluster.logs[STORE_IN].begin == 0;) {
        struct leat_caller *newcomer =
            open_at(1 + (unsigned)random_below(2), LEAT_CALLER_QUERIES_ONLY);
        require_query(newcomer, ASK_TOTAL, LEAT_OK, "SQ3");
        leat_caller_close(newcomer);
        REQUIRE(queriers[0]->failed + queriers[1]->failed == 0, "SQ3",
                "a query has failed during the check of a snapshot");
        REQUIRE(world.now_ns < until_ns, "SC4", "nothing is trimmed");
        world_sleep(random_below(200 * MILLISECOND));
    }
    require_reference_output();
}
