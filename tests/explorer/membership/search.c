/* SPDX-License-Identifier: Apache-2.0 */
/* Breadth-first search of the membership model, so a schedule that it finds is a shortest one. */
#include "model.h"

#include <string.h>

struct search {
    const struct model *model;
    struct result *result;
    struct store store;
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
        result->length = store_schedule(&search->store, id, result->schedule, SCHEDULE_MAX);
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
            result->length = store_schedule(&search->store, id, result->schedule, SCHEDULE_MAX);
            result->schedule[result->length++] = origin.event;
            return;
        }
        store_add(&search->store, &successor, class_hash(search, &successor), origin);
    }
}

void search_run(const struct model *model, size_t states_max, struct result *ret)
{
    struct search search = {.model = model, .result = ret};
    struct state state;
    uint32_t id = 0;
    memset(ret, 0, sizeof *ret);
    state_init(model, &state);
    twins_find(&search);
    store_init(&search.store, &state, sizeof state, class_hash(&search, &state));
    while (ret->verdict == VERDICT_OK && search.store.visited.count <= states_max) {
        ret->exhausted = !store_take(&search.store, &state, &id);
        if (ret->exhausted)
            break;
        expand(&search, &state, id);
    }
    ret->states = store_free(&search.store);
}
