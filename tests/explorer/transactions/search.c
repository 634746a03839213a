/* SPDX-License-Identifier: Apache-2.0 */
/* Breadth-first search of the transaction model, so a schedule that it finds is a shortest one. */
#include "model.h"

#include <stdio.h>
#include <string.h>

/* Checks one state and visits its successors. */
static void expand(const struct model *model, struct store *store, const struct state *state,
                   uint32_t id, struct result *result)
{
    struct events events;
    result->verdict = check_state(model, state);
    if (result->verdict != VERDICT_OK) {
        result->length = store_schedule(store, id, result->schedule, SCHEDULE_MAX);
        return;
    }
    result->finished += is_finished(model, state);
    for (unsigned log = 0; log < LOGS_MAX && state->spent[BUDGET_ELECTIONS] > 0; log++)
        result->floors += state->logs[log].leader.committed.floor > 0;
    events_list(model, state, &events);
    for (unsigned at = 0; at < events.count; at++) {
        struct origin origin = {.parent = id, .event = events.event[at]};
        struct state successor = *state;
        event_apply(model, &successor, origin.event);
        store_add(store, &successor, state_hash(&successor, sizeof successor), origin);
    }
}

void search_run(const struct model *model, size_t states_max, struct result *ret)
{
    struct store store;
    struct state state = {0};
    uint32_t id = 0;
    memset(ret, 0, sizeof *ret);
    store_init(&store, &state, sizeof state, state_hash(&state, sizeof state));
    while (ret->verdict == VERDICT_OK && store.visited.count <= states_max) {
        ret->exhausted = !store_take(&store, &state, &id);
        if (ret->exhausted)
            break;
        expand(model, &store, &state, id, ret);
    }
    ret->states = store_free(&store);
}

static void event_print(struct event event)
{
    static const char *const frames[FRAME_KINDS] = {
        "PREPARE(yes)", "PREPARE(no)", "COMMIT", "records", "ABORT", "FORGET",
        "BAR",          "a record",    "FENCE",  "TRIM",    "CLOSE", "another transaction's BAR"};
    printf("#   %c: ", 'A' + event.node);
    if (event.kind == EVENT_SEAL || event.kind == EVENT_SEAL_DEPOSED) {
        printf("the %sleader seals %s", event.kind == EVENT_SEAL ? "" : "deposed ",
               frames[event.other]);
        if (event.other <= FRAME_BAR)
            printf(" of T%u", event.choice + 1u);
    } else if (event.kind == EVENT_ELECT) {
        printf("a new leader keeps %u uncommitted frames", event.other);
    } else {
        printf("%s", event.kind == EVENT_COMMIT   ? "the oldest uncommitted frame commits"
                     : event.kind == EVENT_RETURN ? "the deposed leader is elected again"
                                                  : "the log is deleted");
    }
    printf("\n");
}

bool result_print(const struct model *model, const struct result *result)
{
    (void)model;
    for (unsigned at = 0; at < result->length; at++)
        event_print(result->schedule[at]);
    printf("# %s; %zu states%s\n", verdict_texts[result->verdict], result->states,
           result->verdict == VERDICT_OK && !result->exhausted ? ", not exhausted" : "");
    return result->verdict != VERDICT_OK;
}
