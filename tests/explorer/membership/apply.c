/* SPDX-License-Identifier: Apache-2.0 */
/* The effects of events. enabled.c has their guards. */
#include "model.h"

#include <string.h>

void state_init(const struct model *model, struct state *ret)
{
    memset(ret, 0, sizeof *ret);
    ret->frame_count = 1;
    ret->frame[0] = (struct frame){.term = 1,
                                   .voters = model->voters,
                                   .learners = model->learners,
                                   .version = model->learners != 0};
}

static void step_down(struct replica *replica)
{
    replica->leads = false;
    replica->commit_r = 0;
    replica->commit_d = 0;
}

static enum verdict frame_append(struct state *state, struct replica *leader, struct frame frame,
                                 uint8_t term)
{
    if (state->frame_count == FRAMES_MAX)
        return VERDICT_TOO_LARGE;
    frame.parent = leader->memory;
    frame.term = term;
    leader->memory = state->frame_count++;
    state->frame[leader->memory] = frame;
    return VERDICT_OK;
}

static enum verdict apply_elect(const struct model *model, struct state *state, struct event event)
{
    struct replica *winner = &state->replica[event.node];
    uint8_t term = ++state->used.terms, amnesiacs = 0;
    for (unsigned index = 0; index < model->replicas; index++) {
        struct replica *replica = &state->replica[index];
        bool granted = (event.other | bit(event.node)) & bit(index);
        amnesiacs |= replica->amnesiac ? bit(index) : 0;
        if (granted || !model->stale_leaders)
            step_down(replica);
        if (granted && model->stale_leaders)
            replica->vote_term = term;
    }
    if (election_outcome(model, &state->frame[event.choice], event.other, amnesiacs) ==
        OUTCOME_WON_BY_AMNESIACS) {
        state->promised = log_common(state, state->promised, winner->memory);
        state->amnesiac_wins |= model->stale_leaders ? bit(term) : 0;
        winner->amnesiac = false;
    }
    winner->leads = true;
    winner->commit_d = winner->commit_r = state->committed;
    return frame_append(state, winner, state->frame[winner->memory], term);
}

static enum verdict apply_config(const struct model *model, struct state *state, struct event event)
{
    struct replica *leader = &state->replica[event.node];
    struct frame next = {0};
    config_next(model, state, event.node, event.choice, &next);
    next.config = state->frame_count;
    return frame_append(state, leader, next, state->frame[leader->memory].term);
}

/* The follower truncates a conflicting suffix, or else stores the leader's next frame. */
static void apply_follow(struct state *state, struct event event)
{
    struct replica *follower = &state->replica[event.node];
    uint8_t next = state->replica[event.other].memory;
    uint8_t common = log_common(state, follower->memory, next);
    step_down(follower);
    if (common != follower->memory) {
        follower->memory = common;
        follower->durable = log_common(state, follower->durable, common);
        return;
    }
    while (state->frame[next].parent != common)
        next = state->frame[next].parent;
    follower->memory = next;
}

/* The replica's own commit may be as low as the root. EVENT_FOLLOW reaches the other cases. */
static void apply_cut(const struct model *model, struct state *state, struct event event)
{
    struct replica *follower = &state->replica[event.node];
    uint8_t floor = model->floor_by_position ? event.choice : state->frame[event.choice].config;
    step_down(follower);
    if (floor > follower->floor)
        follower->floor = floor;
    follower->memory = 0;
    follower->durable = 0;
}

static enum verdict apply_commit(const struct model *model, struct state *state, struct event event)
{
    struct replica *leader = &state->replica[event.node];
    const struct frame *last = &state->frame[leader->memory];
    uint8_t frame = event.choice;
    if (frame > leader->commit_r)
        leader->commit_r = frame;
    if (event.kind == EVENT_COMMIT_R)
        return check_commit(state, frame, false);
    leader->commit_d = frame;
    for (unsigned index = 0; index < model->replicas; index++)
        if ((event.other & bit(index)) && state->replica[index].durable < frame)
            state->replica[index].durable = frame;
    if (!(all_voters(last) & bit(event.node)) && frame >= last->config)
        step_down(leader);
    return check_commit(state, frame, true);
}

static void apply_power(const struct model *model, struct state *state, struct event event)
{
    struct replica *replica = &state->replica[event.node];
    bool voter = all_voters(&state->frame[event.choice]) & bit(event.node);
    state->used.power_cuts++;
    step_down(replica);
    replica->memory = event.choice;
    replica->durable = event.choice;
    replica->amnesiac = model->replicated && (voter || rule_holds(model, RULE_MB4_LEARNER));
}

static enum verdict apply_kind(const struct model *model, struct state *state, struct event event)
{
    struct replica *replica = &state->replica[event.node];
    const struct frame *last = &state->frame[replica->memory];
    switch ((enum event_kind)event.kind) {
    case EVENT_BOOT:
        state->used.terms = 1;
        replica->leads = true;
        break;
    case EVENT_ELECT:
        return apply_elect(model, state, event);
    case EVENT_APPEND:
        state->used.appends++;
        return frame_append(state, replica, *last, last->term);
    case EVENT_CONFIG:
        return apply_config(model, state, event);
    case EVENT_FOLLOW:
        apply_follow(state, event);
        break;
    case EVENT_CUT:
        state->used.cuts++;
        apply_cut(model, state, event);
        break;
    case EVENT_INSTALL:
        state->used.installs++;
        apply_cut(model, state, event);
        break;
    case EVENT_COMMIT_R:
    case EVENT_COMMIT_D:
        return apply_commit(model, state, event);
    case EVENT_CLEAR:
        replica->amnesiac = false;
        break;
    case EVENT_POWER:
        apply_power(model, state, event);
        break;
    case EVENT_RETIRE:
        state->used.retires++;
        memset(replica, 0, sizeof *replica);
        replica->retired = true;
        break;
    case EVENT_WIPE:
        state->used.wipes++;
        memset(replica, 0, sizeof *replica);
        break;
    }
    return VERDICT_OK;
}

enum verdict event_apply(const struct model *model, struct state *state, struct event event)
{
    enum verdict verdict = apply_kind(model, state, event);
    /* Only a power loss reads `durable`. After the last one, states that differ in it are equal. */
    if (state->used.power_cuts == model->bounds.power_cuts)
        for (unsigned index = 0; index < model->replicas; index++)
            state->replica[index].durable = 0;
    return verdict;
}
