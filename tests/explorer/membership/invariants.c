/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The invariants. check_state() judges every election that could be won in a state, so a search
 * that is bounded to N terms also covers the election of term N + 1.
 */
#include "model.h"

/* A stale leader may commit late. Each later term must then have begun with the frame. */
enum verdict check_commit(struct state *state, uint8_t frame, bool durable)
{
    uint8_t term = state->frame[frame].term;
    for (uint8_t later = 1; later < state->frame_count; later++) {
        if (state->frame[later].term <= term || log_holds(state, later, frame))
            continue;
        if (durable)
            return VERDICT_DURABLE_LOST;
        if (!(state->amnesiac_wins & bit(state->frame[later].term)))
            return VERDICT_REPLICATED_LOST;
        frame = log_common(state, frame, later);
    }
    if (durable && frame > state->committed)
        state->committed = frame;
    if (frame > state->promised)
        state->promised = frame;
    return VERDICT_OK;
}

/* Each replica votes once in a term, and a candidate votes for itself. */
static bool both_can_win(const struct model *model, const struct state *state,
                         const struct candidacy *a, const struct candidacy *b, uint8_t amnesiacs)
{
    const struct frame *config_a = &state->frame[a->view], *config_b = &state->frame[b->view];
    uint8_t for_a = a->granters & ~bit(b->replica), for_b = b->granters & ~bit(a->replica);
    if (a->replica == b->replica || config_a->config == config_b->config)
        return false; /* two majorities of one set intersect */
    for (uint8_t set = for_a; set != 0; set = (set - 1) & for_a)
        if (election_outcome(model, config_a, set, amnesiacs) != OUTCOME_LOST &&
            election_outcome(model, config_b, for_b & ~set, amnesiacs) != OUTCOME_LOST)
            return true;
    return false;
}

/* True if the candidate campaigns even when it knows all that is committed, and can then commit. */
static bool makes_progress(const struct model *model, const struct state *state,
                           const struct candidacy *candidacy)
{
    const struct frame *config = &state->frame[candidacy->view];
    uint8_t log = state->replica[candidacy->replica].memory, followers = 0;
    uint8_t awaited = rule_holds(model, RULE_MB5_LEARNER) ? log : config->config;
    if (!(all_voters(config) & bit(candidacy->replica)) &&
        log_holds(state, state->committed, awaited))
        return false;
    for (unsigned index = 0; index < model->replicas; index++)
        if (!state->replica[index].retired &&
            replica_accepts(model, state, index, candidacy->replica, RULE_MB5_FRAMES))
            followers |= bit(index);
    return quorum_is_met(model, config, followers, RULE_MB2_COMMIT_D);
}

/* A leader may stop at any time. The state is stuck if no election then succeeds although every
 * replica that is not retired answers. */
enum verdict check_state(const struct model *model, const struct state *state,
                         const struct candidacies *candidacies)
{
    bool stuck = true;
    for (unsigned at = 0; at < candidacies->count; at++)
        for (unsigned other = 0; other < at; other++)
            if (both_can_win(model, state, &candidacies->entry[at], &candidacies->entry[other],
                             candidacies->amnesiacs))
                return VERDICT_TWO_LEADERS;
    for (unsigned at = 0; at < candidacies->count; at++) {
        const struct candidacy *candidacy = &candidacies->entry[at];
        uint8_t log = state->replica[candidacy->replica].memory;
        if (!log_holds(state, log, state->committed))
            return VERDICT_DURABLE_LOST;
        if (candidacy->outcome == OUTCOME_WON && !log_holds(state, log, state->promised))
            return VERDICT_REPLICATED_LOST;
        stuck = stuck && !makes_progress(model, state, candidacy);
    }
    return stuck && model->liveness ? VERDICT_STUCK : VERDICT_OK;
}
