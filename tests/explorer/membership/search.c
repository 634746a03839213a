/* SPDX-License-Identifier: Apache-2.0 */
/* Breadth-first search of the membership model, so a schedule that it finds is a shortest one. */
#include "model.h"

#include <stdlib.h>
#include <string.h>

struct search {
    const struct model *model;
    struct result *result;
    struct visited visited;
    struct frontier now, next;
    uint8_t twins[REPLICAS_MAX]; /* the replicas that are in exactly the same sets as this one */
    struct events events;
};

static void twins_find(struct search *search)
{
    const struct model *model = search->model;
    for (unsigned index = 0; index < model->replicas; index++) {
        uint8_t twins = model->voters & bit(index) ? model->voters : ~model->voters;
        twins &= model->learners & bit(index) ? model->learners : ~model->learners;
        for (unsigned version = 1; version <= model->versions; version++)
            twins &= model->target[version] & bit(index) ? model->target[version]
                                                         : ~model->target[version];
        search->twins[index] = twins;
    }
}

/* No configuration tells twins apart, so states that differ only in their order are one state. */
static uint64_t class_hash(const struct search *search, const struct state *state)
{
    struct state sorted = *state;
    for (unsigned a = 0; a < search->model->replicas; a++) {
        for (unsigned b = a + 1; b < search->model->replicas; b++) {
            uint64_t word_a, word_b;
            memcpy(&word_a, &sorted.replica[a], sizeof word_a);
            memcpy(&word_b, &sorted.replica[b], sizeof word_b);
            if ((search->twins[a] & bit(b)) && word_a > word_b) {
                memcpy(&sorted.replica[a], &word_b, sizeof word_b);
                memcpy(&sorted.replica[b], &word_a, sizeof word_a);
            }
        }
    }
    return state_hash(&sorted,
                      offsetof(struct state, frame) + state->frame_count * sizeof(struct frame));
}

static void schedule_collect(const struct search *search, uint32_t id)
{
    const struct origin *origins = search->visited.origins;
    unsigned length = 0;
    for (uint32_t walk = id; walk != 0; walk = origins[walk].parent)
        length++;
    if (length >= SCHEDULE_MAX)
        abort();
    search->result->length = length;
    for (uint32_t walk = id; walk != 0; walk = origins[walk].parent)
        search->result->schedule[--length] = origins[walk].event;
}

/* Checks one state and visits its successors. */
static void expand(struct search *search, const struct state *state, uint32_t id)
{
    const struct model *model = search->model;
    const struct frame *committed = &state->frame[state->committed];
    struct result *result = search->result;
    struct candidacies candidacies;

    candidacies_list(model, state, &candidacies);
    result->verdict = check_state(model, state, &candidacies);
    if (result->verdict != VERDICT_OK) {
        schedule_collect(search, id);
        return;
    }
    result->finished += committed->version == model->versions && committed->old_voters == 0 &&
                        committed->voters == model->target[model->versions];
    events_list(model, state, &candidacies, &search->events);
    for (unsigned at = 0; at < search->events.count; at++) {
        struct origin origin = {.parent = id, .event = search->events.event[at]};
        struct state successor = *state;
        result->verdict = event_apply(model, &successor, origin.event);
        if (result->verdict != VERDICT_OK) {
            schedule_collect(search, id);
            result->schedule[result->length++] = origin.event;
            return;
        }
        if (visited_add(&search->visited, class_hash(search, &successor), origin))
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
    struct state start;
    memset(ret, 0, sizeof *ret);
    state_init(model, &start);
    twins_find(&search);
    visited_init(&search.visited);
    visited_add(&search.visited, class_hash(&search, &start), (struct origin){0});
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
