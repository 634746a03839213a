/* SPDX-License-Identifier: Apache-2.0
 *
 * OffsetForLeaderEpoch, by which a consumer checks its position when the leader or the epoch has
 * changed (KF21).
 */
#include "api/request.h"
#include "partition/epochs.h"

struct query {
    struct partition *partition; /* NULL: it has an error */
    uint64_t ticket;
    const struct epoch_partition *asked;
    struct ended_partition *answer;
};

static enum kafka_error query_answer(struct request *request, const struct query *query)
{
    const struct epoch_partition *asked = query->asked;
    if (!request_wait(request, partition_knows_start, query->partition, request->deadline_ms))
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    const struct owner *owner = request_tail(request, query->partition, query->ticket);
    enum kafka_error error =
        owner ? epoch_check(owner, asked->leader_epoch) : KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (error || asked->epoch < 0)
        return error;
    query->answer->epoch = MIN(asked->epoch, owner->leader_epoch);
    query->answer->offset =
        MIN(epoch_end(owner, asked->epoch), MAX(owner_start(owner), owner->ledger->end));
    return KAFKA_OK;
}

/* All tails are asked for before one is waited for. */
void handle_offset_for_leader_epoch(struct request *request,
                                    const struct offset_for_leader_epoch_request *asked,
                                    struct offset_for_leader_epoch_response *answer)
{
    size_t count = 0;
    for (size_t i = 0; i < asked->topics_count; i++)
        count += asked->topics[i].partitions_count;
    struct query *all = POOL_NEW(&request->pool, struct query, count), *query = all;
    POOL_ARRAY(&request->pool, answer->topics, asked->topics_count);
    for (size_t i = 0; i < asked->topics_count; i++) {
        struct ended_topic *topic = &answer->topics[i];
        topic->name = asked->topics[i].name;
        POOL_ARRAY(&request->pool, topic->partitions, asked->topics[i].partitions_count);
        for (size_t k = 0; k < topic->partitions_count; k++, query++) {
            const struct epoch_partition *given = &asked->topics[i].partitions[k];
            *query = (struct query){.asked = given, .answer = &topic->partitions[k]};
            *query->answer = (struct ended_partition){
                .index = given->index, .epoch = NO_EPOCH, .offset = NO_OFFSET};
            query->answer->error =
                request_owned(request, topic->name, given->index, MAY_DESCRIBE, &query->partition);
            if (query->partition)
                query->ticket = tail_ask(query->partition->owner);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (all[i].partition)
            all[i].answer->error = query_answer(request, &all[i]);
    }
}
