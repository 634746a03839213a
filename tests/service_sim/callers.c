/* SPDX-License-Identifier: Apache-2.0
 *
 * Callers, and what each of them can check by itself. See actors.h.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "actors.h"

#define WINDOW 16u /* calls in flight */

struct calls_made calls;

struct trader {
    struct program program;
    bool is_steady;
    struct leat_caller *caller;
    uint64_t sent, ended;
    struct call *pending[WINDOW];
    uint64_t event_id; /* of the last event */
};

struct call *call_new(enum verb verb, uint64_t amount)
{
    REQUIRE(calls.count < CALLS_MAX, "limit", "too many calls");
    struct call *call = &calls.items[calls.count];
    call->order = (struct order){.id = calls.count++, .verb = verb, .amount = amount};
    return call;
}

static bool is_below(const struct call *call, uint64_t end)
{
    const size_t bytes = sizeof(call->order);
    while (end-- > 0) {
        const struct entry *entry = &cluster.logs[STORE_IN].entries[end];
        if (memcmp(entry->stored + entry->length - bytes, &call->order, bytes) == 0)
            return true;
    }
    return false;
}

bool call_is_logged(const struct call *call)
{
    return is_below(call, cluster.logs[STORE_IN].end);
}

struct receipt event_receipt(const struct leat_reply *event)
{
    const struct log *log = &cluster.logs[STORE_OUT];
    struct receipt receipt;
    memcpy(&receipt, event->data, sizeof(receipt));
    if (event->offset < log->end) {
        const struct entry *entry = &log->entries[event->offset];
        REQUIRE(span_equals(output_decode((struct span){entry->stored, entry->length}).value,
                            (struct span){event->data, event->length}),
                "SR1", "an event has the offset of another output");
    }
    return receipt;
}

void call_end(struct call *call, const struct leat_reply *reply)
{
    struct receipt receipt;
    call->has_ended = true;
    call->error = reply->error;
    paths_reached[PATH_call_unknown] += reply->error == LEAT_EDEADLINE;
    paths_reached[PATH_call_late] += reply->error == LEAT_EREJECTED;
    if (reply->error != LEAT_OK)
        return;
    memcpy(&receipt, reply->data, sizeof(receipt));
    REQUIRE(receipt.id == call->order.id, "SV7", "call %" PRIu64 " gets the reply of %" PRIu64,
            call->order.id, receipt.id);
    REQUIRE(is_below(call, cluster.logs[STORE_IN].committed[LEAT_ACK_DURABLE]), "SD1",
            "call %" PRIu64 " has a reply before it is durable", call->order.id);
    paths_reached[PATH_reply_direct] += reply->offset == UINT64_MAX;
    call->value = receipt.value;
    calls.answered++;
    if (call->order.verb == VERB_ADD)
        calls.total = greater(calls.total, receipt.value);
}

int caller_open(unsigned node, uint32_t flags, uint64_t timeout_ns, uint64_t session_timeout_ns,
                struct leat_caller **ret_caller)
{
    const char socket[] = {(char)('0' + (node != 0 ? node - 1 : random_below(NODES))), 0};
    const struct leat_caller_options options = {.size = sizeof(options),
                                                .flags = flags,
                                                .socket = socket,
                                                .name = "ledger",
                                                .label = "trader",
                                                .timeout_ns = timeout_ns,
                                                .session_timeout_ns = session_timeout_ns,
                                                .in_flight_max = WINDOW};
    int rc = leat_caller_open(&options, ret_caller, NULL);
    paths_reached[PATH_sessions_full] += rc == LEAT_ESESSIONS;
    return rc;
}

int call_once(enum verb verb, uint64_t amount, uint64_t *ret_value)
{
    struct leat_caller *caller;
    struct leat_reply reply;
    int rc = caller_open(0, LEAT_CALLER_EVENTS, 8 * SECOND, 0, &caller);
    if (rc != LEAT_OK)
        return rc;
    struct call *call = call_new(verb, amount);
    rc = leat_caller_call(caller, &call->order, sizeof(call->order), &reply);
    call_end(call, &reply);
    leat_caller_close(caller);
    if (ret_value)
        *ret_value = call->value;
    return rc;
}

static void trader_send(struct trader *trader)
{
    enum verb verb = trader->is_steady || one_in(2) ? VERB_ADD
                     : one_in(40)                   ? VERB_LEAVE
                     : one_in(4)                    ? VERB_TIMER
                                                    : VERB_TELL;
    struct call *call = call_new(verb, verb != VERB_TIMER ? random_between(1, 9)
                                       : one_in(3)        ? 0
                                                          : random_below(3 * SECOND));
    if (!trader->is_steady && one_in(4))
        call->order.deadline_ns = WORLD_EPOCH_NS + world.now_ns + random_below(4 * MILLISECOND);
    const struct leat_request request = {.size = sizeof(request),
                                         .data = &call->order,
                                         .length = sizeof(call->order),
                                         .deadline_ns = call->order.deadline_ns};
    int64_t number = leat_caller_submit(trader->caller, &request, NULL);
    if (number < 0) {
        call->has_ended = true;
        call->error = LEAT_EAGAIN; /* not sent */
        return;
    }
    REQUIRE((uint64_t)number == ++trader->sent, "SV7", "the calls are not numbered in order");
    trader->pending[trader->sent % WINDOW] = call;
}

static void trader_take(struct trader *trader, const struct leat_reply *reply)
{
    if (reply->kind == LEAT_REPLY_EVENT) {
        const struct receipt receipt = event_receipt(reply);
        REQUIRE(trader->event_id == UINT64_MAX || receipt.id > trader->event_id, "SV8",
                "the event of call %" PRIu64 " comes twice or late", receipt.id);
        trader->event_id = receipt.id;
    } else if (reply->kind == LEAT_REPLY_CALL) {
        REQUIRE(reply->number == ++trader->ended, "SV7", "the replies are out of order");
        struct call *call = trader->pending[trader->ended % WINDOW];
        call_end(call, reply);
        REQUIRE(call->order.verb != VERB_TELL || reply->error != LEAT_OK ||
                    trader->event_id == call->order.id,
                "SV8", "call %" PRIu64 " has its reply, but not its event", call->order.id);
    }
}

/* A burst of calls and their replies. False: the session has ended. */
static bool trader_burst(struct trader *trader)
{
    struct leat_reply replies[4];
    uint64_t start_ns = world.now_ns;
    int count;
    for (uint64_t left = one_in(4) ? random_below(WINDOW) + 1 : 1; left > 0; left--)
        trader_send(trader);
    if (!trader->is_steady && one_in(16))
        world_sleep(random_below(SECOND)); /* the keeper reads for it */
    do {
        count =
            leat_caller_poll(trader->caller, replies, 4, trader->ended < trader->sent ? SECOND : 0);
        for (int i = 0; i < count; i++)
            trader_take(trader, &replies[i]);
    } while (count >= 0 && trader->ended < trader->sent);
    REQUIRE(trader->ended == trader->sent, "SV7", "a session has ended, and a call has not");
    REQUIRE(count >= 0 || observed.may_halt || observed.may_dissent ||
                !strstr(replies[0].data, "replies"),
            "SD2", "the class is correct, but %s", (const char *)replies[0].data);
    if (trader->is_steady)
        calls.longest_ns = greater(calls.longest_ns, world.now_ns - start_ns);
    return count >= 0;
}

static void *trader_run(void *context)
{
    struct trader *trader = context;
    for (; !calls.are_stopped; world_sleep(random_below(SECOND))) {
        if (caller_open(
                0,
                LEAT_CALLER_EVENTS | (trader->program.is_old || one_in(3) ? 0 : LEAT_CALLER_DIRECT),
                trader->is_steady ? 0 : random_between(1, 6) * SECOND,
                trader->is_steady ? 0 : random_between(1, 12) * SECOND, &trader->caller) != LEAT_OK)
            continue;
        trader->sent = trader->ended = 0;
        trader->event_id = UINT64_MAX;
        while (!calls.are_stopped && trader_burst(trader) && (trader->is_steady || !one_in(60)))
            world_sleep(random_below(one_in(30) && !trader->is_steady ? 5 * SECOND : SECOND / 2));
        leat_caller_close(trader->caller);
    }
    return NULL;
}

struct program *caller_start(bool is_steady)
{
    struct trader *trader = calloc(1, sizeof(*trader));
    trader->is_steady = is_steady;
    trader->program.is_old = !is_steady && one_in(8);
    world_spawn(&trader->program, trader_run, trader);
    return &trader->program;
}
