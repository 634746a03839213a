/* SPDX-License-Identifier: Apache-2.0
 *
 * See holds.h.
 */
#include "logs.h"
#include "storage/blocks.h"

/* Holds leave a tenth of the disk free, up to this. The free space is known a second late. */
#define RESERVE_BYTES_MAX (UINT64_C(8) << 30)

/* The backup's own, or else the stalest. */
static struct hold_lease *lease_find(struct log_table *logs, uint64_t backup_id)
{
    struct hold_lease *leases = logs->holds.leases, *lease = leases;
    for (unsigned i = 1; i < HOLDS_MAX && lease->backup_id != backup_id; i++) {
        if (leases[i].backup_id == backup_id || leases[i].until_ns < lease->until_ns)
            lease = &leases[i];
    }
    return lease;
}

void holds_set(struct log_table *logs, uint64_t backup_id, const struct leat_hold *hold)
{
    struct hold_lease *lease = lease_find(logs, backup_id);
    uint64_t any = 0;
    for (unsigned i = 0; i < LEAT_HOLD_WORDS; i++)
        any |= hold->logs[i];
    uint32_t attempt = lease->backup_id == backup_id ? lease->attempt : 0;
    if (any != 0)
        *lease = (struct hold_lease){backup_id, logs->env->now_ns + LEAT_HOLD_NS, *hold, attempt};
    else if (lease->backup_id == backup_id)
        lease->until_ns = 0;
}

void holds_begin(struct log_table *logs, uint64_t backup_id, uint32_t attempt)
{
    struct hold_lease *lease = lease_find(logs, backup_id);
    if (lease->backup_id == backup_id && attempt <= lease->attempt)
        return; /* a late PAUSE must not give up what the cut needs */
    *lease = (struct hold_lease){backup_id, logs->env->now_ns + LEAT_HOLD_NS, .attempt = attempt};
    memset(lease->hold.logs, 0xff, sizeof(lease->hold.logs));
    for (uint32_t i = 0; i < logs->count; i++) {
        struct node_log *log = logs->all[i];
        if (log)
            log->retention.held_pos[lease - logs->holds.leases] =
                max_u64(log->committed.trim_pos, log->committed.tier.local_start_pos);
    }
}

static bool space_is_short(const struct log_table *logs)
{
    const struct leat_storage *storage = logs->env->storage;
    uint64_t room_bytes = leat_storage_room_bytes(storage);
    return (logs->env->disk.flags & LEAT_FITNESS_DISK_FULL) || leat_storage_is_full(storage) ||
           (room_bytes != 0 &&
            room_bytes < min_u64(leat_storage_disk_bytes(storage) / 10, RESERVE_BYTES_MAX));
}

static uint64_t held_from(const struct node_log *log)
{
    uint64_t position = UINT64_MAX;
    for (unsigned i = 0; i < HOLDS_MAX; i++) {
        const struct hold_lease *lease = &log->table->holds.leases[i];
        uint64_t wanted_pos = lease->hold.log_id == log->id ? lease->hold.position : 0;
        if (log->env->now_ns < lease->until_ns && leat_hold_has(&lease->hold, log->id))
            position = min_u64(position, max_u64(wanted_pos, log->retention.held_pos[i]));
    }
    return max_u64(leat_segment_base(&log->shape, position), log->core.base_pos);
}

/* Files that go without a trim are in the object store, where the backup finds them. */
uint64_t holds_limit(struct node_log *log, uint64_t position)
{
    uint64_t held_pos = held_from(log), trim_pos = min_u64(position, log->committed.trim_pos);
    if (held_pos >= trim_pos || log_is_cache(log) || space_is_short(log->table))
        return position;
    log_raise_first(log, trim_pos);
    log->table->holds.keeping[log->index / 64] |= UINT64_C(1) << log->index % 64;
    return held_pos;
}

bool holds_visit(struct log_table *logs, uint32_t index)
{
    uint64_t bit = UINT64_C(1) << index % 64;
    if (!(logs->holds.keeping[index / 64] & bit))
        return false;
    logs->holds.keeping[index / 64] &= ~bit;
    worker_wake(logs->all[index]);
    return true;
}
