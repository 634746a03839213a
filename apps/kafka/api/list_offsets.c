/* SPDX-License-Identifier: Apache-2.0
 *
 * ListOffsets: a partition's start, its end, or the first record of a time or of the highest time
 * (KF8).
 */
#include "api/request.h"
#include "partition/epochs.h"

#define TIME_LATEST     (-1)
#define TIME_EARLIEST   (-2)
#define TIME_HIGHEST    (-3)
#define HIGHEST_VERSION 7
#define SLICE_BYTES     (1u << 20) /* that a search reads in one pass */

struct search {
    struct partition *partition;
    uint64_t ticket;
    int32_t leader_epoch; /* as the client knows it */
    bool is_committed, has_ended;
    bool wants_highest; /* each record that it finds raises `time_ms` */
    int64_t time_ms, offset;
    size_t slice_bytes;
    struct sought_partition *answer;
};

static bool search_passes(void *context, int64_t offset, const struct leat_envelope *envelope,
                          const struct leat_stamp *stamp)
{
    struct search *search = context;
    (void)stamp;
    if (milliseconds_of(envelope->create_time_ns) >= search->time_ms) {
        search->answer->offset = offset;
        search->answer->time_ms = milliseconds_of(envelope->create_time_ns);
        search->has_ended = !search->wants_highest;
        search->time_ms = search->answer->time_ms + 1;
    }
    if (search->has_ended || search->slice_bytes >= SLICE_BYTES)
        return false;
    search->slice_bytes += envelope_bytes(envelope);
    return true;
}

static bool search_has_ended(void *argument)
{
    struct search *search = argument;
    struct owner *owner = owner_of(search->partition);
    if (search->has_ended || !owner)
        return true;
    search->slice_bytes = 0;
    search->offset =
        ledger_seek(owner->ledger, MAX(search->offset, owner_start(owner)), search->time_ms);
    enum scan_end end = owner_scan(owner, (struct scan_mode){.is_committed = search->is_committed},
                                   &search->offset, search_passes, search);
    if (scan_error(end))
        search->answer->error = scan_error(end);
    search->has_ended |= end == SCAN_AT_LIMIT || scan_error(end);
    kafka.has_worked |= end != SCAN_LATER;
    return search->has_ended;
}

static bool search_from_start(struct request *request, struct search *search, int64_t time_ms)
{
    search->time_ms = time_ms;
    search->offset = 0;
    search->has_ended = false;
    return wait_for(search_has_ended, search, NEVER, &request->session->is_at_end) &&
           search->has_ended;
}

/* The record with the ledger's highest time may be deleted or aborted. All are read then. */
static bool search_highest(struct request *request, struct search *search, int64_t highest_ms)
{
    search->wants_highest = true;
    return search_from_start(request, search, MAX(0, highest_ms)) &&
           (search->answer->offset != NO_OFFSET || search->answer->error ||
            search_from_start(request, search, 0));
}

static bool search_run(struct request *request, struct search *search)
{
    struct sought_partition *answer = search->answer;
    if (search->time_ms == TIME_EARLIEST &&
        !request_wait(request, partition_knows_start, search->partition, request->deadline_ms))
        return false;
    const struct owner *owner = request_tail(request, search->partition, search->ticket);
    if (!owner)
        return false;
    answer->error = epoch_check(owner, search->leader_epoch);
    if (answer->error)
        return true;
    answer->leader_epoch = owner->leader_epoch;
    if (search->time_ms == TIME_EARLIEST)
        answer->offset = owner_start(owner);
    else if (search->time_ms == TIME_LATEST)
        answer->offset = MAX(owner_start(owner), ledger_limit(owner->ledger, search->is_committed));
    else if (search->time_ms == TIME_HIGHEST && request->head.version >= HIGHEST_VERSION)
        return search_highest(request, search, owner->ledger->highest_ms);
    else if (search->time_ms < 0)
        answer->error = KAFKA_UNSUPPORTED_VERSION;
    else if (!search_from_start(request, search, search->time_ms))
        return false;
    answer->offsets = &answer->offset;
    answer->offsets_count = answer->offset != NO_OFFSET;
    return true;
}

/* All tails are asked for before one is waited for. */
void handle_list_offsets(struct request *request, const struct list_offsets_request *asked,
                         struct list_offsets_response *answer)
{
    size_t count = 0;
    for (size_t i = 0; i < asked->topics_count; i++)
        count += asked->topics[i].partitions_count;
    struct search *all = POOL_NEW(&request->pool, struct search, count), *search = all;
    POOL_ARRAY(&request->pool, answer->topics, asked->topics_count);
    for (size_t i = 0; i < asked->topics_count; i++) {
        struct sought_topic *topic = &answer->topics[i];
        topic->name = asked->topics[i].name;
        POOL_ARRAY(&request->pool, topic->partitions, asked->topics[i].partitions_count);
        for (size_t k = 0; k < topic->partitions_count; k++, search++) {
            const struct seek_partition *given = &asked->topics[i].partitions[k];
            *search = (struct search){.is_committed = asked->is_committed,
                                      .leader_epoch = given->leader_epoch,
                                      .time_ms = given->time_ms,
                                      .answer = &topic->partitions[k]};
            *search->answer =
                (struct sought_partition){given->index, .time_ms = -1, .offset = NO_OFFSET};
            search->answer->error =
                request_owned(request, topic->name, given->index, MAY_DESCRIBE, &search->partition);
            if (search->partition)
                search->ticket = tail_ask(search->partition->owner);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (all[i].partition && !search_run(request, &all[i]))
            all[i].answer->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
        if (all[i].answer->offset == NO_OFFSET)
            all[i].answer->leader_epoch = NO_EPOCH;
    }
}
