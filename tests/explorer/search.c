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
    struct store store;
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
            struct path *path = &search->result->path;
            path->length = store_schedule(&search->store, id, path->event, PATH_MAX_EVENTS);
            path->event[path->length++] = events[at];
            return true;
        }
        state_forget(search->model, &successor);
        store_add(&search->store, &successor, state_class_hash(search, &successor), origin);
    }
    return false;
}

static bool out_of_budget(const struct search *search)
{
    return search->store.visited.count >= search->limits->states ||
           clock_seconds() - search->started > search->limits->seconds;
}

void search_exhaustive(const struct model *model, const struct state *start,
                       const struct search_limits *limits, struct search_result *result)
{
    struct search search = {.model = model, .limits = limits, .result = result};
    struct state state = {0};
    uint32_t id = 0;
    memset(result, 0, sizeof *result);
    search.state_bytes = state_size(model);
    search.started = clock_seconds();
    store_init(&search.store, start, search.state_bytes, state_class_hash(&search, start));
    while ((id & 255u) != 0 || !out_of_budget(&search)) {
        result->exhausted = !store_take(&search.store, &state, &id);
        if (limits->progress && result->depth != search.store.depth)
            fprintf(stderr, "# depth %u: %zu states, frontier %zu, %.1f s\n", search.store.depth,
                    search.store.visited.count, search.store.now.count,
                    clock_seconds() - search.started);
        result->depth = search.store.depth;
        if (result->exhausted || expand(&search, &state, id))
            break;
    }
    result->states = store_free(&search.store);
    result->seconds = clock_seconds() - search.started;
}
