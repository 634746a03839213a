/* SPDX-License-Identifier: Apache-2.0 */
/* The guards: which events can happen in a state. apply.c has their effects. */
#include "model.h"

#include <stdlib.h>

struct listing {
    const struct model *model;
    const struct state *state;
    struct events *events;
};

static void add(const struct listing *at, enum event_kind kind, unsigned replica, unsigned other,
                unsigned choice)
{
    if (at->events->count == EVENTS_MAX)
        abort();
    at->events->event[at->events->count++] =
        (struct event){(uint8_t)kind, (uint8_t)replica, (uint8_t)other, (uint8_t)choice};
}

static uint8_t without_lowest(uint8_t set)
{
    return set & (set - 1);
}

/* True if the same outcome is not reached with one granter less. */
static bool granters_are_minimal(const struct listing *at, const struct candidacy *candidacy,
                                 uint8_t set, uint8_t amnesiacs, enum outcome outcome)
{
    for (uint8_t rest = set & ~bit(candidacy->replica); rest != 0; rest = without_lowest(rest))
        if (election_outcome(at->model, &at->state->frame[candidacy->view], set ^ (rest & -rest),
                             amnesiacs) == outcome)
            return false;
    return true;
}

/* Who granted matters only to stale leaders. Without them, one set for each outcome is enough. */
static void list_elections(const struct listing *at, const struct candidacy *candidacy,
                           uint8_t amnesiacs)
{
    const struct frame *config = &at->state->frame[candidacy->view];
    uint8_t self = candidacy->granters & bit(candidacy->replica);
    unsigned seen = 1u << OUTCOME_LOST;
    for (uint8_t set = candidacy->granters; set != 0; set = (set - 1) & candidacy->granters) {
        if ((set & self) != self)
            continue;
        enum outcome outcome = election_outcome(at->model, config, set, amnesiacs);
        if (seen >> outcome & 1u)
            continue;
        if (!at->model->stale_leaders)
            seen |= 1u << outcome;
        else if (!granters_are_minimal(at, candidacy, set, amnesiacs, outcome))
            continue;
        add(at, EVENT_ELECT, candidacy->replica, set, candidacy->view);
        if (!at->model->stale_leaders && (amnesiacs & candidacy->granters) == 0)
            return;
    }
}

/* MB3 */
static bool config_may_follow(const struct model *model, const struct state *state,
                              const struct replica *leader)
{
    const struct frame *last = &state->frame[leader->memory];
    uint8_t commit = rule_holds(model, RULE_MB3_DURABLE) ? leader->commit_d : leader->commit_r;
    return commit >= last->config &&
           (state->frame[leader->commit_d].term == last->term || !rule_holds(model, RULE_MB3_TERM));
}

/* The CONFIG frame that a leader appends when it sees `version` of the node table, if any. */
bool config_next(const struct model *model, const struct state *state, unsigned leader,
                 uint8_t version, struct frame *ret)
{
    const struct frame *last = &state->frame[state->replica[leader].memory];
    uint8_t target = model->target[version], newcomers = target & ~last->voters;
    struct frame next = {.voters = last->voters, .epoch = last->epoch + 1, .version = version};

    if (version < last->version && rule_holds(model, RULE_MB9_VERSION))
        return false;
    if (last->old_voters != 0) {
        if (version != last->version) /* a joint configuration is left whatever the table says */
            return false;
    } else if (target == last->voters) {
        if (version == last->version)
            return false;
    } else if (newcomers & ~last->learners) {
        next.learners = newcomers;
    } else {
        for (unsigned index = 0; index < model->replicas; index++)
            if ((newcomers & bit(index)) && state->replica[index].amnesiac)
                return false;
        next.old_voters = rule_holds(model, RULE_MB2_JOINT) ? last->voters : 0;
        next.voters = target;
    }
    *ret = next;
    return true;
}

/* The replicas that accept the leader's term. W7: a restart lowers a replica's term to that of its
 * last vote or its last frame, and a restart is possible at any time. */
static uint8_t leader_reaches(const struct listing *at, unsigned leader)
{
    const struct state *state = at->state;
    uint8_t term = state->frame[state->replica[leader].memory].term, set = 0;
    for (unsigned index = 0; index < at->model->replicas; index++) {
        const struct replica *replica = &state->replica[index];
        if (!replica->retired && replica->vote_term <= term &&
            state->frame[replica->memory].term <= term &&
            replica_accepts(at->model, state, index, leader, RULE_MB5_FRAMES))
            set |= bit(index);
    }
    return set;
}

static void list_commit_d(const struct listing *at, unsigned leader, const struct frame *config,
                          uint8_t holders, uint8_t frame)
{
    for (uint8_t set = holders; set != 0; set = (set - 1) & holders) {
        bool minimal = quorum_is_met(at->model, config, set, RULE_MB2_COMMIT_D);
        for (uint8_t rest = set; rest != 0 && minimal; rest = without_lowest(rest))
            minimal = !quorum_is_met(at->model, config, set ^ (rest & -rest), RULE_MB2_COMMIT_D);
        if (minimal)
            add(at, EVENT_COMMIT_D, leader, set, frame);
    }
}

/* G2: only frames of the leader's own term are committed by counting. */
static void list_commits(const struct listing *at, unsigned index, const struct frame *config,
                         uint8_t reached)
{
    const struct state *state = at->state;
    const struct replica *leader = &state->replica[index];
    uint8_t term = state->frame[leader->memory].term;
    for (uint8_t frame = leader->memory;
         frame > leader->commit_d && state->frame[frame].term == term;
         frame = state->frame[frame].parent) {
        uint8_t holders = 0;
        for (unsigned other = 0; other < at->model->replicas; other++)
            holders |= log_holds(state, state->replica[other].memory, frame) ? bit(other) : 0;
        holders &= reached & all_voters(config);
        if (at->model->replicated && frame > leader->commit_r &&
            quorum_is_met(at->model, config, holders, RULE_MB2_COMMIT_R))
            add(at, EVENT_COMMIT_R, index, holders, frame);
        if (quorum_is_met(at->model, config, holders, RULE_MB2_COMMIT_D))
            list_commit_d(at, index, config, holders, frame);
    }
}

/* ADR 0004 applies to a follower that lacks a TERM frame below the leader's commitD. An install
 * applies to one that lacks any frame there. The leader may have stated an earlier commitD. */
static void list_cuts(const struct listing *at, unsigned follower, unsigned leader)
{
    const struct state *state = at->state;
    uint8_t log = state->replica[follower].memory;
    uint8_t common = log_common(state, log, state->replica[leader].memory);
    for (uint8_t commit = state->replica[leader].commit_d; commit > common && log != 0;
         commit = state->frame[commit].parent) {
        if (state->used.cuts < at->model->bounds.cuts &&
            state->frame[commit].term > state->frame[common].term)
            add(at, EVENT_CUT, follower, leader, commit);
        if (state->used.installs < at->model->bounds.installs)
            add(at, EVENT_INSTALL, follower, leader, commit);
    }
}

static void list_leader(const struct listing *at, unsigned index)
{
    const struct model *model = at->model;
    const struct state *state = at->state;
    const struct replica *leader = &state->replica[index];
    const struct frame *last = &state->frame[leader->memory];
    const struct frame *config =
        rule_holds(model, RULE_MB1_NEWEST) ? last : &state->frame[leader->commit_d];
    uint8_t reached = leader_reaches(at, index);
    uint8_t peers = all_voters(last) | last->learners | config_removed(state, leader->memory);
    bool clears = state->frame[leader->commit_r].term == last->term && /* W5b, W5c */
                  quorum_is_met(model, config, reached, RULE_MB2_ROUND);
    struct frame next;

    if (state->used.appends < model->bounds.appends)
        add(at, EVENT_APPEND, index, 0, 0);
    for (uint8_t version = 1; version <= model->versions; version++)
        if (config_may_follow(model, state, leader) &&
            config_next(model, state, index, version, &next))
            add(at, EVENT_CONFIG, index, 0, version);
    list_commits(at, index, config, reached);
    for (unsigned follower = 0; follower < model->replicas; follower++) {
        const struct replica *peer = &state->replica[follower];
        if (!((peers | bit(index)) & reached & bit(follower)))
            continue;
        if (peer->memory != leader->memory)
            add(at, EVENT_FOLLOW, follower, index, 0);
        if (peer->amnesiac && clears && log_holds(state, peer->memory, leader->commit_r) &&
            log_holds(state, leader->memory, peer->memory))
            add(at, EVENT_CLEAR, follower, index, 0);
        if (model->bounds.cuts != 0 || model->bounds.installs != 0)
            list_cuts(at, follower, index);
    }
}

/* MB9. The version of the committed CONFIG stands for the table's version at the retirement, so
 * no later target may name the replica. */
static bool may_retire(const struct model *model, const struct state *state, unsigned index)
{
    const struct frame *config = &state->frame[state->committed];
    uint8_t needed = config->voters | model->target[model->versions];
    for (unsigned version = config->version;
         version < model->versions && rule_holds(model, RULE_MB9_RETIRE); version++)
        needed |= model->target[version];
    return config->old_voters == 0 && config->config != 0 && !(needed & bit(index));
}

static void list_faults(const struct listing *at, unsigned index)
{
    const struct model *model = at->model;
    const struct state *state = at->state;
    const struct replica *replica = &state->replica[index];
    if (state->used.wipes < model->bounds.wipes &&
        !rule_holds(model, replica->retired ? RULE_MB6_NAME : RULE_MB10_DISK))
        add(at, EVENT_WIPE, index, 0, 0);
    if (replica->retired)
        return;
    if (state->used.retires < model->bounds.retires && may_retire(model, state, index))
        add(at, EVENT_RETIRE, index, 0, 0);
    for (uint8_t frame = replica->memory; state->used.power_cuts < model->bounds.power_cuts;
         frame = state->frame[frame].parent) {
        add(at, EVENT_POWER, index, 0, frame);
        if (frame == replica->durable)
            break;
    }
}

void events_list(const struct model *model, const struct state *state,
                 const struct candidacies *candidacies, struct events *ret)
{
    struct listing at = {model, state, ret};
    ret->count = 0;
    for (unsigned index = 0; index < model->replicas; index++) {
        if (state->used.terms != 0)
            list_faults(&at, index);
        else if (model->voters & bit(index))
            add(&at, EVENT_BOOT, index, 0, 0);
        if (state->replica[index].leads)
            list_leader(&at, index);
    }
    if (state->used.terms == 0 || state->used.terms == model->bounds.terms)
        return;
    for (unsigned entry = 0; entry < candidacies->count; entry++)
        list_elections(&at, &candidacies->entry[entry], candidacies->amnesiacs);
}
