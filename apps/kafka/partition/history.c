/* SPDX-License-Identifier: Apache-2.0
 *
 * A partition's log can get a new history, in which offsets name other records (CT4). Its owner
 * then finds how much of the former history is left, and lowers the groups' offsets to that. Until
 * it has, no coordinator gives or takes an offset of the partition, or adds it to a transaction
 * (HI7 in docs/internals/bookmarks.md). A new leader epoch tells the same to consumers (KF21).
 * Tests: tests/apps/kafka/test_forks.py.
 */
#include "partition/epochs.h"

/* ---- the log's history ---- */

struct label_query {
    uint32_t log;
    struct leat_log_label label;
};

static int label_read(void *context)
{
    struct label_query *query = context;
    return leat_log_label(gateway_socket(), query->log, &query->label);
}

static bool history_read(struct partition *partition)
{
    struct label_query query = {partition->log, {.size = sizeof(query.label)}};
    uint64_t version = cluster.catalogue_version;
    if (wait_for_call(label_read, &query) != LEAT_OK)
        return false;
    partition->history = (int64_t)query.label.history;
    partition->history_version = version;
    return true;
}

static bool history_is_adopted(struct partition *partition)
{
    int64_t adopted = state_partition(&kafka.state, partition->key).history;
    return adopted == 0 ||
           ((partition->history_version == cluster.catalogue_version || history_read(partition)) &&
            partition->history == adopted);
}

bool history_await(struct partition *partition, int64_t deadline_ms)
{
    while (!history_is_adopted(partition)) {
        if (kafka.now_ms >= deadline_ms || kafka.is_stopping)
            return false;
        wait_ms(TICK_MS, NULL);
    }
    return true;
}

bool history_has_changed(const struct owner *owner)
{
    struct leat_log_info info;
    return leat_log_info(kafka.client, owner->partition->log, &info) == LEAT_OK &&
           info.history != 0 && (int64_t)info.history != owner->history;
}

/* ---- how much is left ---- */

/* What groups and open transactions have committed for a partition. */
struct commits {
    int64_t highest, highest_pending; /* offsets */
    int64_t newest_ms;
};

static void commits_note(struct commits *commits, const struct offsets_row *row, const char *key,
                         int64_t *highest)
{
    const struct stored_offset *stored = offsets_find(row, key);
    if (!stored)
        return;
    *highest = MAX(*highest, stored->offset);
    commits->newest_ms = MAX(commits->newest_ms, offset_committed_ms(stored, row->changed_ms));
}

static struct commits commits_of(const char *key)
{
    struct commits commits = {0};
    TABLE_EACH (&kafka.state, TABLE_OFFSETS, offsets_row, row)
        commits_note(&commits, row, key, &commits.highest);
    TABLE_EACH (&kafka.state, TABLE_ACTIVE_TXNS, txn_row, txn) {
        for (size_t i = 0; i < txn->groups_count; i++)
            commits_note(&commits, &txn->groups[i], key, &commits.highest_pending);
    }
    commits.highest = MAX(commits.highest, commits.highest_pending);
    return commits;
}

struct seek {
    const struct partition *partition;
    enum leat_from from;
    uint64_t value, offset;
};

static int seek_run(void *context)
{
    struct seek *seek = context;
    return leat_topic_offset(seek->partition->topic->handle, seek->partition->index, seek->from,
                             seek->value, kafka_timeout_ns(), &seek->offset);
}

/* False: try again later. The result is 0 if the records that would tell are corrupt. */
static bool offset_seek(const struct owner *owner, enum leat_from from, uint64_t value,
                        int64_t *ret_offset)
{
    struct seek seek = {owner->partition, from, value, 0};
    int rc = wait_for_call(seek_run, &seek);
    *ret_offset = rc == LEAT_OK ? (int64_t)seek.offset : 0;
    return rc == LEAT_OK || rc == LEAT_ECORRUPT;
}

struct fork_wait {
    const struct owner *owner;
    struct leat_log_info info;
};

static bool fork_is_published(void *argument)
{
    struct fork_wait *wait = argument;
    return leat_log_info(kafka.client, wait->owner->partition->log, &wait->info) == LEAT_OK &&
           (int64_t)wait->info.history == wait->owner->history;
}

/* The node publishes a fork a moment after the history's id. */
static struct leat_log_info fork_find(const struct owner *owner)
{
    struct fork_wait wait = {.owner = owner};
    return wait_for(fork_is_published, &wait, kafka.now_ms + (int64_t)kafka.options.lease_ms,
                    &owner->is_ending)
               ? wait.info
               : (struct leat_log_info){.fork_offset = UINT64_MAX};
}

/* Lowers *kept to the offset below which the log has the records of the `former` history. */
static bool kept_find(const struct owner *owner, int64_t former, const struct commits *commits,
                      int64_t *kept)
{
    const struct leat_log_info fork = fork_find(owner);
    int64_t later, start;
    if (fork.fork_offset < (uint64_t)*kept)
        *kept = (int64_t)fork.fork_offset;
    if (fork.previous_history != 0 && (int64_t)fork.previous_history != former)
        *kept = 0; /* another fork lies between them, or they come from different backups */
    if (fork.previous_history == 0 && commits->highest > 0) {
        /* No group has read a record that is later than the last commit. */
        if (!offset_seek(owner, LEAT_FROM_TIME, (uint64_t)(commits->newest_ms + 1) * NS_PER_MS,
                         &later) ||
            !offset_seek(owner, LEAT_FROM_START, 0, &start))
            return false;
        later = MAX(later, start); /* a trimmed time gives a trimmed offset */
        *kept = later < commits->highest ? MIN(*kept, later) : *kept;
    }
    if (commits->highest <= *kept)
        return true;
    /* Below the log's start, a consumer would go to the end by default. */
    if (!offset_seek(owner, LEAT_FROM_START, 0, &start))
        return false;
    *kept = MAX(*kept, start);
    return true;
}

/* `kept` is what is left of the state's history, `former`. The last epoch has another history if a
 * gateway without epochs has served a fork. */
static bool epoch_adopt(struct owner *owner, int64_t former, int64_t kept)
{
    const struct epoch last = epoch_stored(owner->partition);
    if (last.number == NO_EPOCH || last.history != owner->history) {
        if (last.history != 0 && last.history != former) {
            const struct commits commits = commits_of(owner->partition->key);
            if (!kept_find(owner, last.history, &commits, &kept))
                return false;
        }
        if (epoch_stored(owner->partition).number != last.number || !epoch_begin(owner, kept))
            return false;
    }
    const struct epoch epoch = epoch_stored(owner->partition);
    owner->leader_epoch = epoch.number;
    return epoch.number != NO_EPOCH && epoch.history == owner->history;
}

bool history_adopt(struct owner *owner)
{
    const char *key = owner->partition->key;
    if (!history_read(owner->partition))
        return false;
    owner->history = owner->partition->history;
    struct partition_command command = {
        .partition = key, .history = owner->history, .offset = owner->tail.offset};
    int64_t former = state_partition(&kafka.state, key).history;
    if (former == owner->history)
        return epoch_adopt(owner, former, command.offset);
    const struct commits commits = commits_of(key);
    if (former != 0 && !kept_find(owner, former, &commits, &command.offset))
        return false;
    /* The command lowers no offset in an open transaction, so that must end first. */
    if (former != 0 && commits.highest_pending > command.offset) {
        wait_ms(TICK_MS, &owner->is_ending);
        return false;
    }
    return epoch_adopt(owner, former, command.offset) && !owner->is_ending &&
           !command_run(command_head(COMMAND_HISTORY), &command).error;
}
