/* SPDX-License-Identifier: Apache-2.0
 *
 * See ledger.h.
 */
#include "ledger.h"

#include <unistd.h>

#define FUSE_TIMER     99u
#define TOGETHER_TIMER (1ull << 63) /* the first one of VERB_TIMERS. No session has such an id */

/* It has several pieces, and every word can be checked. */
struct image {
    uint64_t total, limit;
    uint64_t filler[80];
};

static void die(const char *where)
{
    world_note("dies %s", where);
    world_kill(world_program());
}

static void say(struct ledger *ledger, uint32_t kind, uint64_t session, struct receipt receipt)
{
    const struct leat_action action = {
        .kind = kind, .data = &receipt, .length = sizeof(receipt), .id = session};
    REQUIRE(ledger->act(ledger->context, &action) == LEAT_OK, "SV1", "an action is refused");
}

static void take_order(struct ledger *ledger, const struct leat_input *input)
{
    struct order order;
    REQUIRE(input->length == sizeof(order), "SV1", "a command has %zu bytes", input->length);
    memcpy(&order, input->data, sizeof(order));
    REQUIRE(order.deadline_ns == 0 || input->time_ns <= order.deadline_ns, "deadline",
            "a call is applied after its deadline");
    const struct leat_action timer = {.kind = LEAT_ACT_SCHEDULE,
                                      .id = order.verb == VERB_FUSE     ? FUSE_TIMER
                                            : order.verb == VERB_REMIND ? input->session
                                                                        : order.id % 8,
                                      .deadline_ns = input->time_ns + order.amount};
    const struct leat_action leave = {.kind = LEAT_ACT_CLOSE, .id = input->session};
    uint64_t events = order.verb == VERB_FLOOD ? order.amount
                                               : order.verb == VERB_TELL || order.verb == VERB_FAIL;
    for (uint64_t i = 0; i < events; i++)
        say(ledger, LEAT_ACT_EMIT, input->session, (struct receipt){order.id, i});
    for (uint64_t i = 0; order.verb == VERB_TIMERS && i < order.amount; i++)
        (void)ledger->act(ledger->context, &(struct leat_action){.kind = LEAT_ACT_SCHEDULE,
                                                                 .id = TOGETHER_TIMER + i,
                                                                 .deadline_ns = input->time_ns});
    if (order.verb == VERB_ADD || order.verb == VERB_TELL)
        ledger->total += order.amount;
    else if (order.verb == VERB_TIMER || order.verb == VERB_FUSE || order.verb == VERB_REMIND)
        (void)ledger->act(ledger->context, &timer);
    else if (order.verb == VERB_LEAVE)
        (void)ledger->act(ledger->context, &leave);
    else if (order.verb == VERB_SET)
        ledger->limit = order.amount;
    else if (order.verb == VERB_POISON)
        die("of a command");
    bool is_misspelt = order.verb == VERB_SPELL && (ledger->flaws & FLAW_SPELLS_WRONG);
    say(ledger, order.verb == VERB_FAIL ? LEAT_ACT_FAIL : LEAT_ACT_REPLY, 0,
        (struct receipt){order.id,
                         order.verb == VERB_GET ? ledger->limit : ledger->total + is_misspelt});
}

static void take_question(const struct ledger *ledger, const struct leat_input *input)
{
    struct question question = {.ask = ASKS};
    uint8_t bytes[sizeof(struct finding) + 400] = {0};
    if (input->length == sizeof(question))
        memcpy(&question, input->data, sizeof(question));
    if (question.ask >= ASKS) /* from a damaged channel */
        return;
    const struct finding finding = {question.id, ledger->total, input->user};
    struct leat_action action = {.data = memcpy(bytes, &finding, sizeof(finding)),
                                 .length = sizeof(finding) +
                                           (question.ask == ASK_LONG ? question.amount : 0)};
    if (question.ask == ASK_SLOW)
        world_sleep(question.amount);
    for (action.kind = LEAT_ACT_EMIT; question.ask == ASK_ACT && action.kind <= LEAT_ACT_CLOSE;
         action.kind++)
        REQUIRE(action.kind == LEAT_ACT_FAIL ||
                    ledger->act(ledger->context, &action) == LEAT_EINVAL,
                "SQ2", "a query may take the action %u", action.kind);
    action.kind = LEAT_ACT_REPLY;
    REQUIRE(ledger->act(ledger->context, &action) == LEAT_OK, "SQ2", "an answer is refused");
    action.kind = question.id % 2 ? LEAT_ACT_FAIL : LEAT_ACT_REJECT;
    REQUIRE(question.ask != ASK_FAIL || ledger->act(ledger->context, &action) == LEAT_OK, "SQ2",
            "a query may not fail");
}

static void write_image(const struct ledger *ledger, int file)
{
    struct image image = {.total = ledger->total,
                          .limit = ledger->flaws & FLAW_FORGETS_LIMIT ? 0 : ledger->limit};
    if (ledger->flaws & FLAW_DIES_WRITING)
        die("writing a snapshot");
    for (size_t i = 0; i < sizeof(image.filler) / sizeof(*image.filler); i++)
        image.filler[i] = image.total + i;
    REQUIRE(write(file, &image, sizeof(image)) == sizeof(image), "model", "a write has failed");
}

static void read_image(struct ledger *ledger, int file)
{
    struct image image = {0};
    uint8_t surplus;
    if (file >= 0 && (ledger->flaws & FLAW_DIES_LOADING))
        die("loading a snapshot");
    if (file >= 0 && (ledger->flaws & FLAW_FAILS_LOADING))
        say(ledger, LEAT_ACT_FAIL, 0, (struct receipt){0});
    REQUIRE(file < 0 || (read(file, &image, sizeof(image)) == sizeof(image) &&
                         read(file, &surplus, 1) == 0),
            "SC5", "a snapshot has another length than was written");
    for (size_t i = 0; file >= 0 && i < sizeof(image.filler) / sizeof(*image.filler); i++)
        REQUIRE(image.filler[i] == image.total + i, "SC5", "restore gets a damaged snapshot");
    ledger->total = image.total;
    ledger->limit = image.limit;
}

void ledger_take(struct ledger *ledger, const struct leat_input *input)
{
    switch (input->kind) {
    case LEAT_INPUT_COMMAND:
        take_order(ledger, input);
        break;
    case LEAT_INPUT_TIMER:
        if (input->id == FUSE_TIMER)
            die("of a timer");
        ledger->timers_together += input->id >= TOGETHER_TIMER;
        say(ledger, LEAT_ACT_EMIT, input->id > FUSE_TIMER ? input->id : 0,
            (struct receipt){input->id, ++ledger->total});
        break;
    case LEAT_INPUT_SESSION_OPEN:
        if (input->user % 2 != 0)
            say(ledger, LEAT_ACT_EMIT, input->session, (struct receipt){GREETING_ID, input->user});
        break;
    case LEAT_INPUT_SESSION_CLOSE:
        paths_reached[PATH_session_expired] += input->code == LEAT_CLOSED_EXPIRED;
        paths_reached[PATH_closed_by_service] += input->code == LEAT_CLOSED_BY_SERVICE;
        paths_reached[PATH_closed_by_operator] += input->code == LEAT_CLOSED_BY_OPERATOR;
        ledger->total += 1 + (uint64_t)input->code;
        if (ledger->flaws & FLAW_EXTRA_EVENT)
            say(ledger, LEAT_ACT_EMIT, 0, (struct receipt){0});
        break;
    case LEAT_INPUT_QUERY:
        take_question(ledger, input);
        break;
    case LEAT_INPUT_SNAPSHOT:
        write_image(ledger, input->code);
        break;
    case LEAT_INPUT_RESTORE:
        read_image(ledger, input->code);
        break;
    default:
        break;
    }
}
