/* SPDX-License-Identifier: Apache-2.0
 *
 * DeleteRecords stores the start offset in the state, and then in the log (KF8).
 */
#include "api/request.h"
#include "api/settings.h"

#define HIGH_WATERMARK (-1)

static bool topic_deletes(const struct leat_topic_info *topic)
{
    struct pool pool = {0};
    const struct settings settings = settings_of(topic, &pool);
    bool deletes = strstr(settings_get(&settings, "cleanup.policy"), "delete");
    pool_release(&pool);
    return deletes;
}

static enum kafka_error records_delete(struct request *request, const char *topic,
                                       const struct trim_partition *asked, int64_t *ret_start)
{
    struct partition *partition;
    enum kafka_error error = request_owned(request, topic, asked->index, LEAT_MAY_TRIM, &partition);
    if (error)
        return error;
    bool is_compacted = partition->topic->info.flags & LEAT_TOPIC_COMPACTED;
    if (partition_is_of_service(partition) ||
        (is_compacted && !topic_deletes(&partition->topic->info)))
        return KAFKA_POLICY_VIOLATION;
    struct owner *owner = request_tail(request, partition, tail_ask(partition->owner));
    if (!owner)
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    int64_t end = ledger_limit(owner->ledger, false),
            offset = asked->offset == HIGH_WATERMARK ? end : asked->offset;
    if (offset < 0 || offset > end)
        return KAFKA_OFFSET_OUT_OF_RANGE;
    offset = MAX(offset, owner_start(owner));
    owner_checkpoint(owner); /* the producers' sequences outlive their records */
    const struct partition_command command = {partition->key, owner->history, .offset = offset};
    if (request_command(request, COMMAND_START, &command).error)
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (offset > 0 &&
        request_call(request, deletion_apply,
                     &(struct record_deletion){partition, (uint64_t)offset}) != LEAT_OK)
        return KAFKA_REQUEST_TIMED_OUT;
    *ret_start = offset;
    return KAFKA_OK;
}

void handle_delete_records(struct request *request, const struct delete_records_request *asked,
                           struct delete_records_response *answer)
{
    POOL_ARRAY(&request->pool, answer->topics, asked->topics_count);
    for (size_t i = 0; i < asked->topics_count; i++) {
        struct trimmed_topic *topic = &answer->topics[i];
        topic->name = asked->topics[i].name;
        POOL_ARRAY(&request->pool, topic->partitions, asked->topics[i].partitions_count);
        for (size_t k = 0; k < topic->partitions_count; k++) {
            struct trimmed_partition *trimmed = &topic->partitions[k];
            *trimmed = (struct trimmed_partition){asked->topics[i].partitions[k].index,
                                                  .start = NO_OFFSET};
            trimmed->error = records_delete(request, topic->name, &asked->topics[i].partitions[k],
                                            &trimmed->start);
        }
    }
}
