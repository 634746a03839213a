/* SPDX-License-Identifier: Apache-2.0 */
/* Breadth-first search of the transaction model, so a schedule that it finds is a shortest one. */
#include "model.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct search {
    const struct model *model;
    struct result *result;
    struct visited visited;
    struct frontier now, next;
};

static void schedule_collect(const struct search *search, uint32_t id)
{
    const struct origin *origins = search->visited.origins;
    unsigned length = 0;
    for (uint32_t walk = id; walk != 0; walk = origins[walk].parent)
        length++;
    if (length > SCHEDULE_MAX)
        abort();
    search->result->length = length;
    for (uint32_t walk = id; walk != 0; walk = origins[walk].parent)
        search->result->schedule[--length] = origins[walk].event;
}

/* Checks one state and visits its successors. */
static void expand(struct search *search, const struct state *state, uint32_t id)
{
    struct events events;
    search->result->verdict = check_state(search->model, state);
    if (search->result->verdict != VERDICT_OK) {
        schedule_collect(search, id);
        return;
    }
    search->result->finished += is_finished(search->model, state);
    for (unsigned log = 0; log < LOGS_MAX && state->spent[BUDGET_ELECTIONS] > 0; log++)
        search->result->floors += state->logs[log].leader.committed.floor > 0;
    events_list(search->model, state, &events);
    for (unsigned at = 0; at < events.count; at++) {
        struct origin origin = {.parent = id, .event = events.event[at]};
        struct state successor = *state;
        event_apply(search->model, &successor, origin.event);
        if (visited_add(&search->visited, state_hash(&successor, sizeof successor), origin))
            frontier_push(&search->next, &successor, sizeof successor,
                          (uint32_t)(search->visited.count - 1));
    }
}

/* Returns true to go on with the next layer. */
static bool search_layer(struct search *search, size_t states_max)
{
    for (size_t at = 0; at < search->now.count; at++) {
        struct state state;
        memcpy(&state, search->now.bytes + at * sizeof state, sizeof state);
        expand(search, &state, search->now.ids[at]);
        if (search->result->verdict != VERDICT_OK || search->visited.count > states_max)
            return false;
    }
    search->result->exhausted = search->next.count == 0;
    return !search->result->exhausted;
}

void search_run(const struct model *model, size_t states_max, struct result *ret)
{
    struct search search = {.model = model, .result = ret};
    struct state start = {0};
    memset(ret, 0, sizeof *ret);
    visited_init(&search.visited);
    visited_add(&search.visited, state_hash(&start, sizeof start), (struct origin){0});
    frontier_push(&search.now, &start, sizeof start, 0);
    while (search_layer(&search, states_max)) {
        struct frontier spent = search.now;
        search.now = search.next;
        search.next = spent;
        search.next.count = 0;
    }
    ret->states = search.visited.count;
    free(search.visited.slots);
    free(search.visited.origins);
    free(search.now.bytes);
    free(search.now.ids);
    free(search.next.bytes);
    free(search.next.ids);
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

void result_print(const struct result *result)
{
    for (unsigned at = 0; at < result->length; at++)
        event_print(result->schedule[at]);
    printf("# %s; %zu states%s\n", verdict_texts[result->verdict], result->states,
           result->verdict == VERDICT_OK && !result->exhausted ? ", not exhausted" : "");
}
