/* SPDX-License-Identifier: Apache-2.0
 *
 * A group's offsets: OffsetCommit, TxnOffsetCommit, OffsetFetch and OffsetDelete.
 */
#include "group/group.h"
#include "partition/epochs.h"

#define METADATA_BYTES_MAX 4096u

/* ---- committing ---- */

/* The state checks the generation again when it applies the commit (KF7). */
static enum kafka_error committer_check(struct request *request,
                                        const struct offset_commit_request *asked,
                                        const struct listing *listing, bool is_transactional)
{
    struct group *group;
    struct member *member;
    enum kafka_error error = group_open(request, asked->group, ACL_READ, &group);
    if (error)
        return error;
    if (asked->generation < 0 && (!group || !group->members))
        return refusal_forbids_commit(request, asked->group, group, listing)
                   ? KAFKA_UNKNOWN_MEMBER_ID
                   : KAFKA_OK;
    if (!group)
        return KAFKA_ILLEGAL_GENERATION;
    if (is_transactional && asked->generation < 0 && !asked->member[0] && !asked->instance)
        return KAFKA_OK;
    if ((error = member_check(group, asked->member, asked->instance, &member)))
        return error;
    if (asked->generation != group->generation)
        return KAFKA_ILLEGAL_GENERATION;
    if (is_transactional)
        return KAFKA_OK;
    member->heard_ms = kafka.now_ms;
    return group->phase == GROUP_COMPLETING ? KAFKA_REBALANCE_IN_PROGRESS : KAFKA_OK;
}

static struct listing commit_list(struct request *request,
                                  const struct offset_commit_request *asked,
                                  struct topic_errors *errors)
{
    struct topic_indexes *topics =
        POOL_NEW(&request->pool, struct topic_indexes, asked->topics_count);
    for (size_t i = 0; i < asked->topics_count; i++) {
        topics[i].name = asked->topics[i].name;
        POOL_ARRAY(&request->pool, topics[i].partitions, asked->topics[i].partitions_count);
        for (size_t k = 0; k < topics[i].partitions_count; k++)
            topics[i].partitions[k] = asked->topics[i].partitions[k].index;
    }
    return request_list(request, topics, asked->topics_count, LEAT_MAY_READ, errors);
}

static void commit(struct request *request, const struct offset_commit_request *asked,
                   struct offsets_command command, struct topic_errors *errors)
{
    const struct listing listing = commit_list(request, asked, errors);
    const struct listed *item = listing.items;
    const int64_t deadline_ms = kafka.now_ms + (int64_t)kafka.options.lease_ms;
    command.group = asked->group;
    command.generation = asked->generation;
    POOL_ROOM(&request->pool, command.offsets, listing.count);
    for (size_t i = 0; i < asked->topics_count; i++) {
        for (size_t k = 0; k < asked->topics[i].partitions_count; k++, item++) {
            const struct commit_partition *given = &asked->topics[i].partitions[k];
            if (item->partition && given->metadata.length > METADATA_BYTES_MAX)
                *item->error = KAFKA_OFFSET_METADATA_TOO_LARGE;
            else if (item->partition && !history_await(item->partition, deadline_ms))
                *item->error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
            else if (item->partition)
                command.offsets[command.offsets_count++] = (struct stored_offset){
                    item->partition->key, given->offset, given->metadata, given->leader_epoch, 0};
        }
    }
    enum kafka_error error = committer_check(request, asked, &listing, command.transaction != NULL);
    if (!error && command.offsets_count > 0)
        error = group_command(request, command.group,
                              command.transaction ? COMMAND_TXN_OFFSETS : COMMAND_COMMIT, &command)
                    .error;
    refusal_note(request, asked->group, asked->generation, error);
    listing_end(&listing, error);
}

void handle_offset_commit(struct request *request, const struct offset_commit_request *asked,
                          struct offset_commit_response *answer)
{
    commit(request, asked, (struct offsets_command){0},
           POOL_ARRAY(&request->pool, answer->topics, asked->topics_count));
}

void handle_txn_offset_commit(struct request *request,
                              const struct txn_offset_commit_request *asked,
                              struct txn_offset_commit_response *answer)
{
    const struct offset_commit_request plain = {asked->group,  asked->generation,
                                                asked->member, asked->instance,
                                                asked->topics, asked->topics_count};
    const struct offsets_command command = {
        .transaction = asked->transaction, .producer = asked->producer, .epoch = asked->epoch};
    commit(request, &plain, command,
           POOL_ARRAY(&request->pool, answer->topics, asked->topics_count));
}

/* ---- fetching ---- */

/* The partitions for which the group has an offset. Those of one topic are adjacent in its row. */
static void committed_list(struct request *request, struct offset_fetch_request *asked)
{
    const struct offsets_row *row = table_find(&kafka.state, TABLE_OFFSETS, asked->group);
    size_t count = row ? row->offsets_count : 0;
    int32_t *indexes = POOL_NEW(&request->pool, int32_t, count);
    struct topic_indexes *topic = NULL;
    POOL_ROOM(&request->pool, asked->topics, count);
    for (size_t i = 0; i < count; i++) {
        const struct partition *partition = partition_find(row->offsets[i].partition);
        if (!partition || !request_may(request, partition->log, MAY_DESCRIBE))
            continue;
        if (!topic || !is_same(topic->name, partition->topic->info.name)) {
            topic = &asked->topics[asked->topics_count++];
            *topic = (struct topic_indexes){
                pool_string(&request->pool, partition->topic->info.name), indexes + i, 0};
        }
        topic->partitions[topic->partitions_count++] = (int32_t)partition->index;
    }
}

static enum kafka_error committed_find(struct request *request,
                                       const struct offset_fetch_request *asked, const char *topic,
                                       struct committed_partition *found)
{
    struct partition *partition;
    enum kafka_error error =
        request_partition(request, topic, found->index, MAY_DESCRIBE, &partition);
    if (error)
        return error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION ? KAFKA_OK : error;
    if (offsets_find(table_find(&kafka.state, TABLE_OFFSETS, asked->group), partition->key) &&
        !history_await(partition, kafka.now_ms + (int64_t)kafka.options.lease_ms))
        return KAFKA_LEADER_NOT_AVAILABLE;
    if (asked->requires_stable &&
        state_offset_is_pending(&kafka.state, asked->group, partition->key))
        return KAFKA_UNSTABLE_OFFSET_COMMIT;
    const struct stored_offset *stored =
        offsets_find(table_find(&kafka.state, TABLE_OFFSETS, asked->group), partition->key);
    if (stored && request_has_room(request)) {
        found->offset = stored->offset;
        found->leader_epoch = epoch_of_commit(partition, stored->leader_epoch);
        found->metadata = (struct blob){
            pool_copy(&request->pool, stored->metadata.bytes, stored->metadata.length),
            stored->metadata.length};
    }
    return KAFKA_OK;
}

static void group_fetch(struct request *request, bool is_current, struct offset_fetch_request asked,
                        struct committed_group *answer)
{
    struct group *group;
    answer->group = asked.group;
    answer->error = is_current && request_has_room(request)
                        ? group_open(request, asked.group, ACL_DESCRIBE, &group)
                        : KAFKA_NOT_COORDINATOR;
    if (!asked.topics && !answer->error)
        committed_list(request, &asked);
    POOL_ARRAY(&request->pool, answer->topics, asked.topics_count);
    for (size_t i = 0; asked.topics && i < asked.topics_count; i++) {
        struct committed_topic *topic = &answer->topics[i];
        topic->name = asked.topics[i].name;
        POOL_ARRAY(&request->pool, topic->partitions, asked.topics[i].partitions_count);
        for (size_t k = 0; k < topic->partitions_count; k++) {
            struct committed_partition *found = &topic->partitions[k];
            *found = (struct committed_partition){
                .index = asked.topics[i].partitions[k], .offset = NO_OFFSET, .leader_epoch = -1};
            found->error =
                answer->error ? answer->error : committed_find(request, &asked, topic->name, found);
            if (found->error == KAFKA_LEADER_NOT_AVAILABLE)
                found->error = answer->error = KAFKA_NOT_COORDINATOR;
        }
    }
    if (!answer->error)
        refusal_forget(request, asked.group);
}

void handle_offset_fetch(struct request *request, const struct offset_fetch_request *asked,
                         struct offset_fetch_response *answer)
{
    /* A lagging gateway must give no stale offsets (KF5), nor those of a partition that was
     * restored since it last read the catalogue (HI7). */
    bool is_current = request_sync(request) && request_barrier(request);
    if (!asked->groups) {
        struct committed_group one = {0};
        group_fetch(request, is_current, *asked, &one);
        *answer = (struct offset_fetch_response){one.topics, one.topics_count, .error = one.error};
        return;
    }
    POOL_ARRAY(&request->pool, answer->groups, asked->groups_count);
    for (size_t i = 0; i < asked->groups_count; i++) {
        const struct wanted_offsets *wanted = &asked->groups[i];
        const struct offset_fetch_request one = {wanted->group, wanted->topics,
                                                 wanted->topics_count,
                                                 .requires_stable = asked->requires_stable};
        group_fetch(request, is_current, one, &answer->groups[i]);
    }
}

/* ---- deleting ---- */

static bool group_subscribes(const struct group *group, const char *topic)
{
    bool subscribes = false;
    for (const struct member *member = group->members; member && !subscribes;
         member = member->next) {
        struct pool pool = {0};
        const struct blob *metadata = member_metadata(&member->row, group->protocol);
        const struct subscription *subscription =
            !metadata
                ? NULL
                : codec_read(&subscription_layout, (struct dialect){0},
                             &(struct cursor){metadata->bytes, metadata->length, false}, &pool);
        subscribes = !subscription;
        for (size_t i = 0; subscription && i < subscription->topics_count; i++)
            subscribes |= is_same(subscription->topics[i], topic);
        pool_release(&pool);
    }
    return subscribes;
}

void handle_offset_delete(struct request *request, const struct offset_delete_request *asked,
                          struct offset_delete_response *answer)
{
    struct offsets_command command = {.group = asked->group};
    struct group *group;
    const struct listing listing =
        request_list(request, asked->topics, asked->topics_count, LEAT_MAY_READ,
                     POOL_ROOM(&request->pool, answer->topics, asked->topics_count));
    if ((answer->error = group_open(request, asked->group, ACL_DELETE, &group)))
        return;
    if (!group || (group->members && !is_same(group->type, "consumer"))) {
        answer->error = group ? KAFKA_NON_EMPTY_GROUP : KAFKA_GROUP_ID_NOT_FOUND;
        return;
    }
    POOL_ROOM(&request->pool, command.offsets, listing.count);
    for (size_t i = 0; i < listing.count; i++) {
        const struct partition *partition = listing.items[i].partition;
        if (partition && group_subscribes(group, partition->topic->info.name))
            *listing.items[i].error = KAFKA_GROUP_SUBSCRIBED_TO_TOPIC;
        else if (partition)
            command.offsets[command.offsets_count++].partition = partition->key;
    }
    answer->error = group_command(request, command.group, COMMAND_DELETE_OFFSETS, &command).error;
    answer->topics_count = answer->error ? 0 : asked->topics_count;
}
