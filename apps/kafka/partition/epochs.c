/* SPDX-License-Identifier: Apache-2.0
 *
 * See epochs.h. A partition's epochs are the checkpoint of a second partition_row.
 */
#include "partition/epochs.h"

#include <time.h>

#include "protocol/numbers.h"

#define YEAR_2020_S 1577836800
/* A lower epoch is no time, so it comes from another broker or is a client's placeholder. */
#define EPOCH_MIN  100000000
#define FORMER_MAX 256u

static struct epoch epoch_read(struct blob stored)
{
    struct cursor in = {stored.bytes, stored.length, false};
    int64_t history = number_read(&in, 8);
    int32_t number = (int32_t)number_read(&in, 4);
    return in.is_bad ? (struct epoch){0, NO_EPOCH} : (struct epoch){history, number};
}

struct epoch epoch_stored(const struct partition *partition)
{
    return epoch_read(state_partition(&kafka.state, partition->epochs_key).checkpoint);
}

static struct epochs epochs_load(const struct partition *partition, struct pool *pool)
{
    const struct blob stored = state_partition(&kafka.state, partition->epochs_key).checkpoint;
    const struct epochs *epochs = codec_read(
        &epochs_layout, STATE_DIALECT, &(struct cursor){stored.bytes, stored.length, false}, pool);
    return epochs ? *epochs : (struct epochs){.current = NO_EPOCH};
}

/* ---- a new epoch ---- */

/* It covers a deleted topic of the same name, because a deletion changes the catalogue. */
static int32_t epoch_highest(void)
{
    static uint64_t seen_version;
    static int32_t highest = EPOCH_MIN;
    if (seen_version == cluster.catalogue_version)
        return highest;
    seen_version = cluster.catalogue_version;
    TABLE_EACH (&kafka.state, TABLE_PARTITIONS, partition_row, row) {
        if (key_is_of_epochs(row->key))
            highest = MAX(highest, epoch_read(row->checkpoint).number);
    }
    return highest;
}

/* Clients ignore an epoch below one that they have seen, and a restore can take the state back.
 * So an epoch is a time in seconds. */
static int32_t epoch_after(int32_t last)
{
    int64_t lowest = MAX((int64_t)last + 1, (int64_t)epoch_highest());
    return (int32_t)MIN(INT32_MAX, MAX(lowest, (int64_t)time(NULL) - YEAR_2020_S));
}

static void epochs_write_next(const struct owner *owner, int64_t kept, struct gateway_buffer *out)
{
    struct pool pool = {0};
    const struct epochs last = epochs_load(owner->partition, &pool);
    struct epochs next = {.history = owner->history, .current = epoch_after(last.current)};
    POOL_ROOM(&pool, next.former, last.former_count + 1);
    if (last.current != NO_EPOCH)
        next.former[next.former_count++] = (struct former_epoch){last.current, kept};
    for (size_t i = 0; i < last.former_count && next.former_count < FORMER_MAX; i++)
        next.former[next.former_count++] =
            (struct former_epoch){last.former[i].epoch, MIN(kept, last.former[i].kept)};
    assert(next.current >= EPOCH_MIN && next.current >= last.current);
    codec_write(&epochs_layout, STATE_DIALECT, &next, out);
    pool_release(&pool);
}

/* Once this gateway owns the row, the state refuses what a deposed owner writes to it. */
static bool row_take(const struct partition *partition)
{
    struct owner_change change = {partition->epochs_key,
                                  state_partition(&kafka.state, partition->epochs_key).owner,
                                  kafka.node};
    return state_partition(&kafka.state, partition->key).owner == kafka.node &&
           (change.from == change.to ||
            !command_run(command_head(COMMAND_OWN), &(struct own_command){&change, 1}).error);
}

bool epoch_begin(struct owner *owner, int64_t kept)
{
    const struct partition *partition = owner->partition;
    const struct epoch last = epoch_stored(partition);
    struct gateway_buffer next = {0};
    if (!row_take(partition) || owner->is_ending || epoch_stored(partition).number != last.number)
        return false;
    epochs_write_next(owner, kept, &next);
    const struct partition_command command = {.partition = partition->epochs_key,
                                              .checkpoint = {next.bytes, next.length}};
    enum kafka_error error = command_run(command_head(COMMAND_CHECKPOINT), &command).error;
    gateway_buffer_release(&next);
    return !error;
}

/* ---- answers ---- */

enum kafka_error epoch_check(const struct owner *owner, int32_t epoch)
{
    return epoch < EPOCH_MIN || epoch == owner->leader_epoch ? KAFKA_OK
           : epoch < owner->leader_epoch                     ? KAFKA_FENCED_LEADER_EPOCH
                                                             : KAFKA_UNKNOWN_LEADER_EPOCH;
}

int64_t epoch_end(const struct owner *owner, int32_t epoch)
{
    if (epoch < EPOCH_MIN || epoch == owner->leader_epoch)
        return INT64_MAX;
    struct pool pool = {0};
    const struct epochs epochs = epochs_load(owner->partition, &pool);
    int64_t kept = 0; /* of an epoch that the state has lost, or that another topic had */
    for (size_t i = 0; i < epochs.former_count; i++)
        kept = epochs.former[i].epoch == epoch ? epochs.former[i].kept : kept;
    pool_release(&pool);
    /* Below the log's start, a consumer would go to the end by default. */
    return MAX(kept, owner_start(owner));
}

/* Java's consumer would wait for metadata that reaches a higher epoch. */
int32_t epoch_of_commit(const struct partition *partition, int32_t epoch)
{
    return epoch < EPOCH_MIN || epoch <= epoch_stored(partition).number ? epoch : NO_EPOCH;
}

/* Only the state knows of `leat log new-history`, and only the log knows of a fork that the state
 * was deleted after. */
bool partition_has_forked(const struct partition *partition)
{
    struct pool pool = {0};
    struct leat_log_info info;
    bool has_former_epoch = epochs_load(partition, &pool).former_count > 0;
    pool_release(&pool);
    return has_former_epoch || (leat_log_info(kafka.client, partition->log, &info) == LEAT_OK &&
                                info.history != 0 && info.fork_offset != UINT64_MAX);
}

/* A client that learns the leader without an epoch would not ask for one later. */
const struct gateway_row *partition_leader(const struct partition *partition)
{
    return epoch_stored(partition).number == NO_EPOCH ? NULL : partition_gateway(partition);
}

bool topic_is_served(void *argument)
{
    const struct topic *topic = argument;
    uint32_t served = 0;
    while (served < topic->count && partition_leader(topic->partitions[served]))
        served++;
    return topic->is_gone || served >= topic->info.partitions;
}
