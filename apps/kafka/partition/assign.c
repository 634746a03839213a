/* SPDX-License-Identifier: Apache-2.0
 *
 * Which partitions this gateway owns. The gateway beside the leader takes a partition at once.
 * Without one, the others try in turn, those beside replicas first. A gateway whose node cannot
 * reach the leader gives the partition up. The state settles who wins. Safety rests on the owner
 * epoch, not on this.
 */
#include "partition/owner.h"

#define TURN_MS        1000 /* between two gateways' attempts */
#define PROBE_MS       1000
#define ABSTAIN_LEASES 5
#define CHANGES_MAX    1024u

static bool is_replica(const struct placement *placement, int32_t node)
{
    for (size_t i = 0; i < placement->replica_count; i++) {
        if (placement->replicas[i] == node)
            return true;
    }
    return false;
}

/* Lower is better. The low bits spread the partitions among equals. */
static uint64_t distance(const struct partition *partition, int32_t node)
{
    uint64_t kind = partition->placement.leader == node       ? 0
                    : is_replica(&partition->placement, node) ? 1
                                                              : 2;
    return kind << 32 | (uint32_t)((partition->log + (uint32_t)node) * 2654435761u);
}

static int64_t own_rank(const struct partition *partition)
{
    int64_t rank = 0;
    TABLE_EACH (&kafka.state, TABLE_GATEWAYS, gateway_row, gateway)
        rank += distance(partition, gateway->node) < distance(partition, kafka.node);
    return rank;
}

/* Beside a follower, tail queries show whether the leader can be reached. */
static bool owner_is_cut_off(struct partition *partition)
{
    struct owner *owner = partition->owner;
    if (!owner || partition->placement.leader == kafka.node)
        partition->reached_ms = kafka.now_ms;
    else if (kafka.now_ms - partition->reached_ms >= PROBE_MS &&
             owner->tail.wanted == owner->tail.answered)
        (void)tail_ask(owner);
    return kafka.now_ms - partition->reached_ms > PROBE_MS + (int64_t)kafka.options.lease_ms &&
           table_count(&kafka.state, TABLE_GATEWAYS) > 1;
}

static int32_t owner_choose(struct partition *partition, int32_t present)
{
    const struct placement *placement = &partition->placement;
    bool is_owned = state_gateway(&kafka.state, present) != NULL;
    if (is_owned || placement->leader == 0)
        partition->owned_ms = kafka.now_ms;
    if (present == kafka.node && owner_is_cut_off(partition)) {
        partition->abstain_until_ms =
            kafka.now_ms + ABSTAIN_LEASES * (int64_t)kafka.options.lease_ms;
        return 0;
    }
    if (placement->leader == kafka.node)
        return kafka.node;
    if (placement->leader == 0 || kafka.now_ms < partition->abstain_until_ms)
        return present;
    if (is_owned)
        return is_replica(placement, kafka.node) && !is_replica(placement, present) &&
                       own_rank(partition) == 0
                   ? kafka.node
                   : present;
    return kafka.now_ms - partition->owned_ms >= own_rank(partition) * TURN_MS ? kafka.node
                                                                               : present;
}

void assign_turn(bool is_tick)
{
    static struct owner_change changes[CHANGES_MAX];
    static struct submission asking = {.has_ended = true};
    static uint64_t seen_version, asked_view;
    uint64_t version =
        cluster.version + kafka.state.versions[TABLE_PARTITIONS] + (uint64_t)kafka.incarnation;
    struct own_command command = {changes, 0};
    if (kafka.incarnation == 0 || (!is_tick && version == seen_version))
        return;
    seen_version = version;
    HASH_EACH (cluster.partitions, partition) {
        int32_t present = state_partition(&kafka.state, partition->key).owner;
        int32_t chosen = owner_choose(partition, present);
        bool serves = present == kafka.node && !partition->placement.is_restoring &&
                      partition->placement.replica_count > 0;
        if (partition->owner && !partition->owner->is_ending && !serves) {
            partition->owner->is_ending = true;
            partition->placement.leader = 0; /* the successor may have the newer view */
            cluster.leaders_version = 0;
        } else if (chosen != present && command.changes_count < CHANGES_MAX) {
            changes[command.changes_count++] =
                (struct owner_change){partition->key, present, chosen};
        } else if (!partition->owner && serves) {
            owner_begin(partition);
        }
    }
    if (command.changes_count > 0 && asking.has_ended &&
        (is_tick || asked_view != cluster.version)) {
        asked_view = cluster.version;
        command_start(command_head(COMMAND_OWN), &command, &asking);
    }
}
