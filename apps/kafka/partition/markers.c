/* SPDX-License-Identifier: Apache-2.0
 *
 * Ends transactions in the partitions that this gateway owns. A decided transaction gets its
 * marker, which is then reported. One that the state does not know, as after a restore, is aborted
 * (KF16).
 */
#include "partition/owner.h"

#define REPORT_BYTES (512u << 10)
#define REPORTS_MAX  1024u

static void marker_ensure(struct owner *owner, struct leat_stamp stamp)
{
    const struct write *last = writer_last_of(owner, stamp.producer);
    owner_wake(owner);
    kafka.has_worked |= !owner->is_claimed && !owner->wants_claim;
    if (!owner->is_claimed)
        owner->wants_claim = true;
    else if (!last || (last->stamp.flags & LEAT_STAMP_FIRST))
        writer_add_marker(owner, stamp);
}

/* True if the partition needs no marker any more. */
static bool partition_finish(const struct txn_row *txn, const char *key)
{
    const struct partition *partition = partition_find(key);
    if (!partition)
        return kafka_coordinates("") && partition_is_deleted(key);
    struct owner *owner = owner_of(partition);
    if (!owner)
        return partition->topic->info.missing > 0 && partition->placement.replica_count == 0;
    const struct producer *producer = ledger_producer(owner->ledger, txn->producer);
    if (producer && producer->row.decision >= txn->decision)
        return true;
    marker_ensure(owner,
                  (struct leat_stamp){.flags = txn->status == TXN_COMMITTED ? LEAT_STAMP_COMMIT
                                                                            : LEAT_STAMP_ABORT,
                                      .producer = txn->producer,
                                      .epoch = txn->epoch,
                                      .decision = (uint64_t)txn->decision});
    return false;
}

static bool txn_is_known(int64_t producer, const char *key)
{
    TABLE_EACH (&kafka.state, TABLE_ACTIVE_TXNS, txn_row, txn) {
        if (txn->producer == producer)
            return txn_has_partition(txn, key);
    }
    return false;
}

/* Only the oldest transaction holds readers up. Without a claim the state may lag, so
 * marker_ensure() claims first, and this is judged again. */
static void leftovers_end(struct owner *owner)
{
    for (const struct producer *producer = owner->ledger->open;
         producer && !txn_is_known(producer->row.id, owner->partition->key);
         producer = producer->next)
        marker_ensure(owner, (struct leat_stamp){.flags = LEAT_STAMP_ABORT,
                                                 .producer = producer->row.id,
                                                 .epoch = producer->row.epoch});
    owner->wants_claim |= !owner->is_claimed && owner->ledger->split_offset != NO_OFFSET;
}

void markers_turn(bool is_tick)
{
    static struct marker_report reports[REPORTS_MAX];
    static struct submission reporting = {.has_ended = true};
    static uint64_t seen_version;
    uint64_t version =
        kafka.state.versions[TABLE_ACTIVE_TXNS] + kafka.counters.markers + kafka.counters.claims;
    struct marked_command command = {reports, 0};
    size_t bytes = 0;
    if (!is_tick && version == seen_version)
        return;
    seen_version = version;
    TABLE_EACH (&kafka.state, TABLE_ACTIVE_TXNS, txn_row, txn) {
        for (size_t i = 0; txn->status != TXN_OPEN && i < txn->partitions_count; i++) {
            if (partition_finish(txn, txn->partitions[i]) && command.markers_count < REPORTS_MAX &&
                (bytes += strlen(txn->key)) < REPORT_BYTES)
                reports[command.markers_count++] =
                    (struct marker_report){txn->key, txn->decision, txn->partitions[i]};
        }
    }
    if (command.markers_count > 0 && reporting.has_ended)
        command_start(command_head(COMMAND_MARKED), &command, &reporting);
    for (struct owner *owner = is_tick ? owners : NULL; owner; owner = owner->next) {
        if (owner_of(owner->partition))
            leftovers_end(owner);
    }
}
