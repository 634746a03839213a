/* SPDX-License-Identifier: Apache-2.0
 *
 * See campaigns.h.
 */
#include "base/compare.h"
#include "logs.h"

#define ROUND_TRIPS 8u /* that an election takes, with its writes */

void campaigns_note_round_trip(struct log_table *logs, uint64_t round_trip_ns)
{
    const struct leat_config *config = logs->env->config;
    if (round_trip_ns > 2 * config->election_max_ns)
        round_trip_ns = 2 * config->election_max_ns;
    logs->round_trip_ns -= logs->round_trip_ns / 16;
    if (round_trip_ns > logs->round_trip_ns)
        logs->round_trip_ns = round_trip_ns;
    if (round_trip_ns > config->election_min_ns / 4)
        logs->congested_ns = logs->env->now_ns + config->election_min_ns / 2;
}

/* The candidate that has this replica's vote may be further away than a majority. Its first
 * heartbeat comes a round trip after the vote. */
static uint64_t candidate_round_trip_ns(const struct node_log *log)
{
    unsigned candidate = log->core.voted_for;
    if (log->core.role != LEAT_FOLLOWER || candidate >= LEAT_NODES_MAX ||
        candidate == log->env->self || log->peers->node_ids[candidate] == 0)
        return 0;
    return monitor_wait_ns(log->peers->all[log->peers->of_member[candidate]].monitor.way);
}

/* A follower that has a leader keeps its timeout: it may sleep with it for long. */
void campaign_adapt(struct node_log *log)
{
    const struct leat_config *config = log->env->config;
    uint64_t round_trip_ns = log->table->round_trip_ns;
    uint64_t more_ns = log->core.leader == LEAT_CORE_NOBODY
                           ? ROUND_TRIPS * larger(round_trip_ns, candidate_round_trip_ns(log))
                           : 0;
    log->core.config.retransmit_ns = config->heartbeat_ns / 4 + 3 * round_trip_ns;
    log->core.config.election_min_ns = config->election_min_ns + more_ns / 2;
    log->core.config.election_max_ns = config->election_max_ns + more_ns;
}

static bool campaign_is_over(const struct log_table *logs, const struct campaign *campaign)
{
    const struct node_log *log = logs->all[campaign->index];
    return campaign->until_ns <= logs->env->now_ns || !log ||
           (!log->active && (log->core.role == LEAT_FOLLOWER || log->core.role == LEAT_LEADER));
}

/* The core's timer moves too. Otherwise a peer's request would start a rival campaign. */
static uint64_t campaign_put_off(struct node_log *log)
{
    const struct leat_config *config = log->env->config;
    uint64_t now_ns = log->env->now_ns;
    uint64_t random = (now_ns ^ log->core.config.seed) * UINT64_C(0x9e3779b97f4a7c15) >> 20;
    uint64_t due_ns = now_ns + config->election_min_ns / 2 + random % config->election_max_ns;
    if (due_ns > log->core.election_deadline_ns)
        leat_core_excuse(&log->core, now_ns, due_ns - log->core.election_deadline_ns);
    uint8_t leader = leat_core_reachable_leader(&log->core);
    leat_core_miss_leader(&log->core);
    if (leat_core_reachable_leader(&log->core) != leader) {
        log_tell_leadership(log);
        log->table->sleepers[log->index].known = false; /* it must wake when the leader returns */
    }
    return log->core.election_deadline_ns;
}

static uint64_t campaign_go_on(struct node_log *log, struct campaign *campaign)
{
    uint64_t now_ns = log->env->now_ns,
             next_ns = campaign->asked_ns + log->env->config->heartbeat_ns;
    if (campaign->until_ns <= now_ns) {
        campaign->until_ns = 0;
        return campaign_put_off(log);
    }
    if (next_ns > now_ns)
        return next_ns;
    campaign->asked_ns = now_ns;
    return 0;
}

static struct campaign *campaign_of(const struct node_log *log)
{
    for (unsigned i = 0; i < CAMPAIGNS_MAX; i++) {
        struct campaign *campaign = &log->table->campaigns[i];
        if (campaign->index == log->index && campaign->until_ns != 0)
            return campaign;
    }
    return NULL;
}

/* False: all places are taken. */
static bool campaign_begin(const struct node_log *log)
{
    uint64_t now_ns = log->env->now_ns;
    unsigned places = now_ns < log->table->congested_ns ? CAMPAIGNS_CONGESTED : CAMPAIGNS_MAX;
    if (log->table->campaigns_full_ns == now_ns) /* a search reads as many logs */
        return false;
    for (unsigned i = 0; i < places; i++) {
        struct campaign *campaign = &log->table->campaigns[i];
        if (!campaign_is_over(log->table, campaign))
            continue;
        *campaign = (struct campaign){log->index,
                                      now_ns + log->env->config->election_max_ns +
                                          ROUND_TRIPS * log->table->round_trip_ns,
                                      now_ns};
        return true;
    }
    log->table->campaigns_full_ns = now_ns;
    return false;
}

uint64_t campaign_delay_ns(struct node_log *log)
{
    const struct leat_core *core = &log->core;
    bool follows = core->role == LEAT_FOLLOWER;
    if (log->id == 0 || core->role == LEAT_LEADER || !core->is_voter)
        return 0;
    if (follows && log->env->now_ns < core->election_deadline_ns)
        return leat_core_rests(core) && !log->parts.are_present ? core->election_deadline_ns : 0;
    struct campaign *campaign = campaign_of(log);
    if (campaign && !follows)
        return campaign_go_on(log, campaign);
    if (campaign)
        campaign->until_ns = 0;
    return campaign_begin(log) ? 0 : campaign_put_off(log);
}

bool campaign_may_ask(struct node_log *log)
{
    if (log->table->count <= NODE_LOGS_MANY || log->id == 0 || log->core.role != LEAT_PRE_CANDIDATE)
        return true;
    struct campaign *campaign = campaign_of(log);
    if (campaign && campaign->until_ns <= log->env->now_ns) {
        campaign->until_ns = 0;
        campaign = NULL;
    }
    return campaign ? campaign->asked_ns == log->env->now_ns : campaign_begin(log);
}
