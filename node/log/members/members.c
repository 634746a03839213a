/* SPDX-License-Identifier: Apache-2.0
 *
 * A log's configuration, from its frames to its core (MB1). The frames name nodes by id, and the
 * core by this worker's member indexes. Worker's thread. Tests: tests/sim/.
 */
#include <string.h>

#include "logs.h"

static void log_note_changes(struct node_log *log)
{
    struct log_group *group = &log->group;
    group->changes = group->config.old_voters != 0 || group->placement.moving || group->is_forced;
}

const struct recovery_log *log_recovery(const struct node_log *log, uint32_t name)
{
    const struct recovery_order *order = log->env->recovery;
    return order && name == order->version ? recovery_find(order, log->id) : NULL;
}

void log_set_members(struct node_log *log)
{
    const struct recovery_log *recovery = log_recovery(log, log->core.name);
    /* MB13: the forced configuration holds until the log has its frame */
    log->group.is_forced = recovery && log->group.config.version < recovery->config.version;
    const struct leat_log_config *config =
        log->group.is_forced ? &recovery->config : &log->group.config;
    struct leat_core_members members = {.reconfigured = config->epoch > 1,
                                        .end_pos = log->group.config_end};
    if (log->group.is_forced) {
        int chosen = peers_member_of(log->peers, recovery->chosen_id);
        members.chosen = chosen < 0 ? LEAT_CORE_NOBODY : (uint8_t)chosen;
        members.chosen_term = recovery->term;
    }
    for (unsigned i = 0; i < config->count; i++) {
        int member = peers_member_of(log->peers, config->replicas[i].node_id);
        bool votes = config->voters >> i & 1, voted = config->old_voters >> i & 1;
        members.voter_count += votes;
        members.old_count += voted;
        members.learner_count += !votes && !voted;
        if (member < 0 ||
            (member == log->core.config.self && config->replicas[i].name != log->core.name))
            continue;
        uint64_t bit = leat_member_bit((unsigned)member);
        members.voters |= votes ? bit : 0;
        members.old_voters |= voted ? bit : 0;
        members.learners |= !votes && !voted ? bit : 0;
        members.names[member] = config->replicas[i].name;
    }
    leat_core_set_members(&log->core, &members);
    log_note_changes(log);
}

void log_use_config(struct node_log *log, const struct leat_log_config *config, uint64_t end_pos)
{
    log->group.config = *config;
    log->group.config_end = end_pos;
    if (log->core.run_count != 0) /* else it is being recovered, and its core begins later */
        log_set_members(log);
}

void log_note_config(struct node_log *log, uint64_t position, const struct leat_frame *frame,
                     const void *payload)
{
    struct leat_log_config config;
    memcpy(&config, payload, sizeof(config));
    log_use_config(log, &config,
                   position + leat_frame_extent(&log->shape, position, frame->length_bytes));
}

void log_place(struct node_log *log, const struct log_placement *placement)
{
    log->group.placement = *placement;
    log_note_changes(log);
    log->group.leaves = false;
    /* A cache never becomes a replica, so it takes no name in the configuration (TC1). */
    if (placement->leader_id != 0 && !log_is_cache(log))
        leat_core_rename(&log->core, placement_name(placement, log->env->config->node_id));
}
