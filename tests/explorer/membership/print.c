/* SPDX-License-Identifier: Apache-2.0 */
/* Prints a result as TAP comments: the verdict, the schedule and the last state. */
#include "model.h"

#include <stdio.h>

const char *const verdict_texts[VERDICT_COUNT] = {
    [VERDICT_OK] = "no violation",
    [VERDICT_TWO_LEADERS] = "two replicas can win the same term",
    [VERDICT_DURABLE_LOST] = "a later leader lacks a commitD frame",
    [VERDICT_REPLICATED_LOST] = "a later leader lacks a commitR frame, and nothing is reported",
    [VERDICT_STUCK] = "no leader can be elected and commit, although every replica answers",
    [VERDICT_TOO_LARGE] = "the model has no room for another frame; lower the bounds",
};

static void print_set(const char *prefix, uint8_t set)
{
    if (set != 0)
        fputs(prefix, stdout);
    for (unsigned index = 0; index < REPLICAS_MAX; index++)
        if (set & bit(index))
            putchar('A' + (int)index);
}

static void print_config(const struct frame *frame)
{
    printf("CONFIG epoch %u, version %u", frame->epoch, frame->version);
    print_set(", old voters ", frame->old_voters);
    print_set(", voters ", frame->voters);
    print_set(", learners ", frame->learners);
}

static void print_event(const struct state *after, struct event event)
{
    uint8_t last = after->replica[event.node].memory;
    int other = 'A' + event.other;
    printf("%c ", 'A' + event.node);
    switch ((enum event_kind)event.kind) {
    case EVENT_BOOT:
        printf("leads term 1; frame 0 is ");
        print_config(&after->frame[0]);
        break;
    case EVENT_ELECT:
        printf("wins term %u and appends TERM frame %u", after->used.terms, last);
        print_set("; votes ", event.other);
        break;
    case EVENT_APPEND:
        printf("appends frame %u, a record", last);
        break;
    case EVENT_CONFIG:
        printf("appends frame %u, ", last);
        print_config(&after->frame[last]);
        break;
    case EVENT_FOLLOW:
        printf("follows %c to frame %u", other, last);
        break;
    case EVENT_CUT:
    case EVENT_INSTALL:
        printf("%s for %c, whose commitD is frame %u",
               event.kind == EVENT_CUT ? "truncates to its own commit" : "resets its log", other,
               event.choice);
        break;
    case EVENT_COMMIT_R:
    case EVENT_COMMIT_D:
        printf("raises commit%c to frame %u", event.kind == EVENT_COMMIT_R ? 'R' : 'D',
               event.choice);
        print_set("; counts ", event.other);
        break;
    case EVENT_CLEAR:
        printf("is cleared of amnesia by %c", other);
        break;
    case EVENT_POWER:
        printf("loses power and keeps frame %u", last);
        break;
    case EVENT_RETIRE:
        printf("is retired");
        break;
    case EVENT_WIPE:
        printf("returns empty");
        break;
    }
    putchar('\n');
}

static void print_state(const struct model *model, const struct state *state)
{
    struct candidacies candidacies;
    for (unsigned index = 0; index < model->replicas; index++) {
        const struct replica *replica = &state->replica[index];
        printf("#   %c: frames", 'A' + index);
        for (uint8_t frame = 0; frame <= replica->memory; frame++)
            if (log_holds(state, replica->memory, frame))
                printf(" %u", frame);
        printf("%s%s\n", replica->amnesiac ? ", amnesiac" : "",
               replica->retired ? ", retired" : "");
    }
    printf("#   commitD is frame %u, commitR is frame %u\n", state->committed, state->promised);
    candidacies_list(model, state, &candidacies);
    for (unsigned at = 0; at < candidacies.count; at++) {
        const struct candidacy *candidacy = &candidacies.entry[at];
        printf("#   %c can win%s", 'A' + candidacy->replica,
               candidacy->outcome == OUTCOME_WON ? "" : " by amnesiacs");
        print_set("; votes ", candidacy->granters);
        putchar('\n');
    }
}

bool result_print(const struct model *model, const struct result *result)
{
    struct state state;
    printf("# %s; %zu states%s\n", verdict_texts[result->verdict], result->states,
           result->verdict != VERDICT_OK ? ""
           : result->exhausted           ? ", exhausted"
                                         : ", NOT exhausted");
    if (result->verdict == VERDICT_OK)
        return false;
    state_init(model, &state);
    for (unsigned step = 0; step < result->length; step++) {
        event_apply(model, &state, result->schedule[step]);
        printf("# %2u. ", step + 1);
        print_event(&state, result->schedule[step]);
    }
    print_state(model, &state);
    return result->verdict != VERDICT_TOO_LARGE;
}
