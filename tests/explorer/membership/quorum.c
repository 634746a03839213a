/* SPDX-License-Identifier: Apache-2.0 */
/* Quorums and elections: who may campaign, who grants, and which grants win. */
#include "model.h"

static unsigned count(unsigned set)
{
    set = (set & 0x55u) + (set >> 1 & 0x55u);
    set = (set & 0x33u) + (set >> 2 & 0x33u);
    return (set & 0x0fu) + (set >> 4);
}

/* The empty old half of a simple configuration is always met. */
static bool half_is_met(uint8_t half, uint8_t set)
{
    return half == 0 || 2 * count(half & set) > count(half);
}

/* MB2. Without the rule `both_halves`, a joint configuration counts its new half only. */
bool quorum_is_met(const struct model *model, const struct frame *config, uint8_t set,
                   enum rule both_halves)
{
    if (config->old_voters != 0 && !rule_holds(model, both_halves))
        return half_is_met(config->voters, set);
    return half_is_met(config->old_voters, set) && half_is_met(config->voters, set);
}

/* The voters that the log's newest CONFIG frame removed. */
uint8_t config_removed(const struct state *state, uint8_t log)
{
    const struct frame *config = &state->frame[state->frame[log].config];
    return all_voters(&state->frame[config->parent]) & ~all_voters(config);
}

/* MB5. Without it, a replica takes frames only from its own voters, and votes only as a voter. */
bool replica_accepts(const struct model *model, const struct state *state, unsigned replica,
                     unsigned sender, enum rule rule)
{
    if (replica == sender || rule_holds(model, rule))
        return true;
    uint8_t needed = bit(sender) | (rule == RULE_MB5_VOTE ? bit(replica) : 0);
    return (all_voters(&state->frame[state->replica[replica].memory]) & needed) == needed;
}

/* W5 in one half. At least half of the voters, rounded up, intersect every majority. */
static enum outcome half_outcome(const struct model *model, uint8_t half, uint8_t granters,
                                 uint8_t amnesiacs)
{
    if (!half_is_met(half, granters))
        return OUTCOME_LOST;
    uint8_t intact = half & granters & ~amnesiacs;
    if (rule_holds(model, RULE_MB4_EVEN) ? 2 * count(intact) >= count(half)
                                         : half_is_met(half, intact))
        return OUTCOME_WON;
    return half_is_met(half, granters & amnesiacs) ? OUTCOME_WON_BY_AMNESIACS : OUTCOME_LOST;
}

enum outcome election_outcome(const struct model *model, const struct frame *config,
                              uint8_t granters, uint8_t amnesiacs)
{
    uint8_t old_half = rule_holds(model, RULE_MB2_ELECT_OLD) ? config->old_voters : 0;
    uint8_t new_half =
        rule_holds(model, RULE_MB2_ELECT_NEW) || old_half == 0 ? config->voters : old_half;
    if (!rule_holds(model, RULE_MB4_HALVES)) {
        if (!half_is_met(old_half, granters) || !half_is_met(new_half, granters))
            return OUTCOME_LOST;
        return half_outcome(model, old_half | new_half, granters, amnesiacs);
    }
    enum outcome in_old = half_outcome(model, old_half, granters, amnesiacs);
    enum outcome in_new = half_outcome(model, new_half, granters, amnesiacs);
    if (in_old == OUTCOME_LOST || in_new == OUTCOME_LOST)
        return OUTCOME_LOST;
    return in_old == OUTCOME_WON ? in_new : in_old;
}

/* MB8 */
static bool floor_admits(const struct model *model, const struct state *state, uint8_t floor,
                         uint8_t log)
{
    if (model->floor_by_position)
        return !log_is_newer(state, floor, log);
    return state->frame[log].epoch >= state->frame[floor].epoch;
}

/* MB5. A replica may know nothing of what is committed, so this does not depend on its commit.
 * invariants.c makes the opposite assumption when it looks for a stuck state. */
static bool may_campaign(const struct model *model, const struct state *state, unsigned index,
                         uint8_t view)
{
    const struct replica *replica = &state->replica[index];
    if (replica->retired || (rule_holds(model, RULE_MB8_CAMPAIGN) &&
                             !floor_admits(model, state, replica->floor, replica->memory)))
        return false;
    if (all_voters(&state->frame[view]) & bit(index))
        return true;
    bool removed = config_removed(state, view) & bit(index);
    return rule_holds(model, removed ? RULE_MB5_REMOVED : RULE_MB5_LEARNER);
}

static uint8_t granters_of(const struct model *model, const struct state *state, unsigned candidate)
{
    uint8_t log = state->replica[candidate].memory, granters = bit(candidate);
    for (unsigned index = 0; index < model->replicas; index++) {
        const struct replica *voter = &state->replica[index];
        if (!voter->retired && !log_is_newer(state, voter->memory, log) &&
            (!rule_holds(model, RULE_MB8_VOTE) || floor_admits(model, state, voter->floor, log)) &&
            replica_accepts(model, state, index, candidate, RULE_MB5_VOTE))
            granters |= bit(index);
    }
    return granters;
}

static void candidacy_add(const struct model *model, const struct state *state, unsigned index,
                          uint8_t view, struct candidacies *list)
{
    if (!may_campaign(model, state, index, view))
        return;
    const struct frame *config = &state->frame[view];
    uint8_t granters = granters_of(model, state, index) & all_voters(config);
    enum outcome outcome = election_outcome(model, config, granters, list->amnesiacs);
    if (outcome != OUTCOME_LOST)
        list->entry[list->count++] = (struct candidacy){(uint8_t)index, view, granters, outcome};
}

void candidacies_list(const struct model *model, const struct state *state, struct candidacies *ret)
{
    ret->count = 0;
    ret->amnesiacs = 0;
    for (unsigned index = 0; index < model->replicas; index++)
        ret->amnesiacs |= state->replica[index].amnesiac ? bit(index) : 0;
    for (unsigned index = 0; index < model->replicas; index++) {
        uint8_t log = state->replica[index].memory;
        if (rule_holds(model, RULE_MB1_NEWEST)) {
            candidacy_add(model, state, index, log, ret);
            continue;
        }
        /* The configuration at the replica's own commit, which a restart may have lowered. */
        for (uint8_t view = log_common(state, log, state->committed);;
             view = state->frame[view].parent) {
            candidacy_add(model, state, index, view, ret);
            if (view == 0)
                break;
        }
    }
}
