/* SPDX-License-Identifier: Apache-2.0
 *
 * A leader brings its log's configuration to the placement's target, one CONFIG frame at a time:
 *
 *   add the newcomers as learners -> joint, once they have caught up -> final -> report the version
 *
 * Each step follows from the newest configuration and the placement alone, so any leader continues
 * a move. Worker's thread. Tests: tests/sim/, tests/system/changes/test_membership.py.
 */
#include <stdio.h>
#include <string.h>

#include "logs.h"

enum standing { STANDING_LEARNER = 1, STANDING_VOTER = 2, STANDING_OLD_VOTER = 4 };

/* Entries stay sorted by node id. */
static void config_add(struct leat_log_config *config, struct leat_replica replica,
                       unsigned standing)
{
    unsigned at = config->count++;
    for (; at > 0 && config->replicas[at - 1].node_id > replica.node_id; at--)
        config->replicas[at] = config->replicas[at - 1];
    config->replicas[at] = replica;
    unsigned below = (1u << at) - 1;
    config->voters = (uint16_t)((config->voters & below) | (config->voters & ~below) << 1 |
                                (standing & STANDING_VOTER ? 1u << at : 0));
    config->old_voters =
        (uint16_t)((config->old_voters & below) | (config->old_voters & ~below) << 1 |
                   (standing & STANDING_OLD_VOTER ? 1u << at : 0));
}

/* The holders that the entries in `mask` are, under the same names. */
static uint16_t config_holders(const struct leat_log_config *config, unsigned mask,
                               const struct log_placement *placement)
{
    uint16_t holders = 0;
    for (unsigned i = 0; i < config->count; i++) {
        for (unsigned h = 0; h < placement->count && (mask >> i & 1); h++) {
            if (memcmp(&config->replicas[i], &placement->holders[h], sizeof(config->replicas[i])) ==
                0)
                holders |= (uint16_t)(1u << h);
        }
    }
    return holders;
}

static void ids_text(const struct leat_log_config *config, unsigned mask, char *text,
                     size_t text_bytes)
{
    size_t used = 0;
    snprintf(text, text_bytes, "none");
    for (unsigned i = 0; i < config->count && used < text_bytes; i++) {
        if (mask >> i & 1)
            used += (size_t)snprintf(text + used, text_bytes - used, "%s%u", used ? "," : "",
                                     config->replicas[i].node_id);
    }
}

static void log_append_config(struct node_log *log, const struct leat_log_config *config)
{
    char voters[96], old_voters[96], learners[96];
    if (log_append(log, LEAT_FRAME_CONFIG, 0, 0, config, sizeof(*config)) != LEAT_OK)
        return; /* the arena is full: the disk's progress brings the next attempt */
    ids_text(config, config->voters, voters, sizeof(voters));
    ids_text(config, config->old_voters, old_voters, sizeof(old_voters));
    ids_text(config, ~(unsigned)(config->voters | config->old_voters), learners, sizeof(learners));
    logger_line(log->env->out, LEAT_LOG_INFO,
                "log %u: configuration %u: voters %s, outgoing voters %s, learners %s", log->id,
                config->epoch, voters, old_voters, learners);
}

/* MB2: a joint configuration is left only forwards. */
static void reconfigure_leave_joint(struct node_log *log)
{
    const struct leat_log_config *joint = &log->group.config;
    struct leat_log_config next = {.epoch = joint->epoch + 1, .version = joint->version};
    for (unsigned i = 0; i < joint->count; i++) {
        if (joint->voters >> i & 1)
            config_add(&next, joint->replicas[i], STANDING_VOTER);
    }
    log_append_config(log, &next);
}

static void reconfigure_to(struct node_log *log, uint16_t voters, uint16_t old_voters,
                           uint16_t learners)
{
    const struct log_placement *placement = &log->group.placement;
    struct leat_log_config next = {.epoch = log->group.config.epoch + 1,
                                   .version = placement->version};
    for (unsigned h = 0; h < placement->count; h++) {
        unsigned standing = (voters >> h & 1 ? STANDING_VOTER : 0u) |
                            (old_voters >> h & 1 ? STANDING_OLD_VOTER : 0u) |
                            (learners >> h & 1 ? STANDING_LEARNER : 0u);
        if (standing != 0)
            config_add(&next, placement->holders[h], standing);
    }
    log_append_config(log, &next);
}

/* Every newcomer has caught up, and so has a majority of the target: commits will not stall. */
static bool reconfigure_is_ready(const struct node_log *log, uint16_t newcomers)
{
    const struct log_placement *placement = &log->group.placement;
    uint64_t caught_up = leat_core_caught_up(&log->core);
    uint16_t ready = 0;
    for (unsigned h = 0; h < placement->count; h++) {
        int member = peers_member_of(log->peers, placement->holders[h].node_id);
        ready |= member >= 0 && (caught_up >> member & 1) ? (uint16_t)(1u << h) : 0;
    }
    return (newcomers & ~ready) == 0 && 2 * __builtin_popcount(ready & placement->target) >
                                            __builtin_popcount(placement->target);
}

void log_reconfigure(struct node_log *log)
{
    const struct leat_log_config *config = &log->group.config;
    const struct log_placement *placement = &log->group.placement;
    log_report_settled(log);
    /* The TERM frame and the previous CONFIG frame must be durable first (MB3). */
    if (!leat_core_may_reconfigure(&log->core) || log->env->draining)
        return;
    if (log->group.is_forced) {
        log_append_config(log, &log_recovery(log, log->core.name)->config);
        return;
    }
    if (config->old_voters != 0) {
        reconfigure_leave_joint(log);
        return;
    }
    uint16_t voters = config_holders(config, config->voters, placement);
    uint16_t newcomers = placement->target & (uint16_t)~voters;
    /* MB9. A voter that is no holder shows that this leader was deposed long ago. */
    if (placement->version < config->version ||
        __builtin_popcount(voters) != __builtin_popcount(config->voters))
        return;
    if (config->version != placement->version ||
        config_holders(config, ~(unsigned)config->voters, placement) != newcomers)
        reconfigure_to(log, voters, 0, newcomers);
    else if (voters != placement->target && reconfigure_is_ready(log, newcomers))
        reconfigure_to(log, placement->target, voters, 0);
}

/* Any replica may report it, but the leader's node does so that log 0 hears it once. */
void log_report_settled(struct node_log *log)
{
    const struct leat_log_config *config = &log->committed.config;
    const struct log_placement *placement = &log->group.placement;
    if (config->version != placement->version || config->old_voters != 0 ||
        __builtin_popcount(config->voters) != config->count ||
        config_holders(config, config->voters, placement) != placement->target ||
        __builtin_popcount(placement->target) != config->count)
        return;
    atomic_store_explicit(&log->group.settled_version, config->version, memory_order_relaxed);
}
