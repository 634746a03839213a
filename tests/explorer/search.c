/* SPDX-License-Identifier: Apache-2.0 */
/* Breadth-first search of the model in model.h. */
#include "search.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct search {
    const struct model *model;
    const struct search_limits *limits;
    struct search_result *result;
    size_t state_bytes;
    struct visited visited;
    struct frontier now, next;
    double started;
};

static uint64_t state_class_hash(const struct search *search, const struct state *state)
{
    uint64_t hash = state_hash(state, search->state_bytes), other;
    struct state exchanged;
    if (search->model->nodes < 3)
        return hash;
    state_exchange_last_two(search->model, state, &exchanged);
    other = state_hash(&exchanged, search->state_bytes);
    return hash < other ? hash : other;
}

static void path_collect(const struct search *search, uint32_t id, struct event last)
{
    struct path *path = &search->result->path;
    unsigned length = 1, at;
    for (uint32_t walk = id; walk != 0; walk = search->visited.origins[walk].parent)
        length++;
    if (length > PATH_MAX_EVENTS)
        length = PATH_MAX_EVENTS;
    path->length = length;
    at = length - 1;
    path->event[at] = last;
    for (uint32_t walk = id; walk != 0 && at > 0; walk = search->visited.origins[walk].parent)
        path->event[--at] = search->visited.origins[walk].event;
}

/* Visits all successors of one state; true when an invariant fell. */
static bool expand(struct search *search, const struct state *state, uint32_t id)
{
    struct event events[EVENTS_MAX];
    unsigned count = events_list(search->model, state, events);
    bool spent = faults_spent(search->model, state);
    for (unsigned at = 0; at < count; at++) {
        struct state successor;
        struct origin origin = {.parent = id, .event = events[at]};
        const char *broken;
        if (spent && events[at].kind == EVENT_JOURNAL)
            continue;
        memcpy(&successor, state, search->state_bytes); /* nobody looks at the nodes behind */
        broken = event_apply(search->model, &successor, events[at]);
        search->result->events++;
        if (broken) {
            search->result->broken = broken;
            path_collect(search, id, events[at]);
            return true;
        }
        state_forget(search->model, &successor);
        if (visited_add(&search->visited, state_class_hash(search, &successor), origin))
            frontier_push(&search->next, &successor, search->state_bytes,
                          (uint32_t)(search->visited.count - 1));
    }
    return false;
}

static bool out_of_budget(const struct search *search)
{
    return search->visited.count >= search->limits->states ||
           clock_seconds() - search->started > search->limits->seconds;
}

/* One layer; true to go on with the next. */
static bool search_layer(struct search *search)
{
    struct state state;
    memset(&state, 0, sizeof state);
    for (size_t at = 0; at < search->now.count; at++) {
        if ((at & 255u) == 0 && out_of_budget(search))
            return false;
        memcpy(&state, search->now.bytes + at * search->state_bytes, search->state_bytes);
        if (expand(search, &state, search->now.ids[at]))
            return false;
    }
    search->result->depth++;
    if (search->next.count == 0) {
        search->result->exhausted = true;
        return false;
    }
    return true;
}

static void search_loop(struct search *search)
{
    while (search_layer(search)) {
        struct frontier spent = search->now;
        search->now = search->next;
        search->next = spent;
        search->next.count = 0;
        if (search->limits->progress)
            fprintf(stderr, "# depth %u: %zu states, frontier %zu, %.1f s\n", search->result->depth,
                    search->visited.count, search->now.count, clock_seconds() - search->started);
    }
}

void search_exhaustive(const struct model *model, const struct state *start,
                       const struct search_limits *limits, struct search_result *result)
{
    struct search search = {.model = model, .limits = limits, .result = result};
    struct origin none = {0};
    memset(result, 0, sizeof *result);
    search.state_bytes = state_size(model);
    search.started = clock_seconds();
    visited_init(&search.visited);
    visited_add(&search.visited, state_class_hash(&search, start), none);
    frontier_push(&search.now, start, search.state_bytes, 0);
    search_loop(&search);
    result->states = search.visited.count;
    result->seconds = clock_seconds() - search.started;
    free(search.visited.slots);
    free(search.visited.origins);
    free(search.now.bytes);
    free(search.now.ids);
    free(search.next.bytes);
    free(search.next.ids);
}
