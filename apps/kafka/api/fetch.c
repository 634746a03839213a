/* SPDX-License-Identifier: Apache-2.0
 *
 * Fetch. The condition that it waits for collects the records as they arrive.
 */
#include "api/fetch_session.h"
#include "api/request.h"
#include "api/settings.h"
#include "partition/epochs.h"
#include "protocol/numbers.h"

#define FIRST_VERSION   4
#define ZSTD_VERSION    10 /* earlier clients cannot read that codec */
#define MARKER_VERSION  11 /* kafka-go, which asks for less, delivers markers as records */
#define FETCH_BYTES_MAX (8 << 20)
#define LOADING_MS      2000 /* beyond its own limit, for records that the node is reading (KF6) */
#define LAGGARDS_MS     100  /* for those, when other partitions have records already */

struct part {
    struct fetch *fetch;
    struct partition *partition; /* NULL: it has an error */
    const struct fetch_partition *asked;
    struct fetched_partition *answer;
    struct batch_writer writer;
    int codec;            /* the topic's: enum codec, or CODEC_OF_PRODUCER */
    int32_t leader_epoch; /* of the owner with which it began */
    int64_t offset;
    struct scan_mode mode;
    uint64_t ticket; /* of a tail, if the offset is beyond the end */
    enum scan_end end;
};

struct fetch {
    const struct fetch_request *asked;
    struct part *parts;
    size_t count, first;
    size_t bytes, bytes_max; /* as they are stored, so that they bound the work too */
    bool reads_zstd;
    bool is_urgent; /* a partition has an error, or more than fits */
    bool is_loading;
};

static void part_fail(struct part *part, enum kafka_error error)
{
    part->answer->error = error;
    part->partition = NULL;
    part->fetch->is_urgent = true;
}

/* In which the consumer gets what was produced in `codec`. */
static enum codec part_codec(const struct part *part, enum codec codec)
{
    codec = part->codec == CODEC_OF_PRODUCER ? codec : (enum codec)part->codec;
    return codec == CODEC_ZSTD && !part->fetch->reads_zstd ? CODEC_NONE : codec;
}

/* KF6: the reply's first record is taken whatever its size. */
static bool part_take(void *context, int64_t offset, const struct leat_envelope *envelope,
                      const struct leat_stamp *stamp)
{
    struct part *part = context;
    struct fetch *fetch = part->fetch;
    size_t before = part->writer.plain_bytes;
    size_t bytes_max = MIN((size_t)MAX(0, part->asked->max_bytes),
                           before + fetch->bytes_max - MIN(fetch->bytes, fetch->bytes_max));
    if (!(stamp->flags & LEAT_STAMP_COMPRESSED ? batch_add_compressed : batch_add)(
            &part->writer, offset, envelope, part_codec(part, stamp->codec),
            fetch->bytes == 0 ? SIZE_MAX : bytes_max))
        return false;
    fetch->bytes += part->writer.plain_bytes - before;
    kafka.counters.fetched_records += (uint64_t)(part->writer.end_offset - offset);
    return true;
}

static void part_collect(struct part *part)
{
    struct fetch *fetch = part->fetch;
    struct owner *owner = owner_of(part->partition);
    if (!owner || owner->leader_epoch != part->leader_epoch) {
        part_fail(part, KAFKA_NOT_LEADER_OR_FOLLOWER);
        return;
    }
    if (part->end != SCAN_AT_LIMIT && part->end != SCAN_LATER)
        return;
    part->end = owner_scan(owner, part->mode, &part->offset, part_take, part);
    fetch->is_loading |= part->end == SCAN_LATER;
    fetch->is_urgent |= part->end != SCAN_AT_LIMIT && part->end != SCAN_LATER;
    /* A reply that only moves the consumer past markers counts as a byte. */
    fetch->is_urgent |= part->offset > part->asked->offset && fetch->asked->min_bytes <= 1;
    if (part->writer.out.length > 0) /* the next fetch meets any error again */
        return;
    if (part->end == SCAN_TRIMMED)
        part_fail(part, KAFKA_OFFSET_OUT_OF_RANGE);
    else if (scan_error(part->end))
        part_fail(part, scan_error(part->end));
}

static bool fetch_has_enough(void *argument)
{
    struct fetch *fetch = argument;
    fetch->is_loading = false;
    for (size_t i = 0; i < fetch->count; i++) {
        struct part *part = &fetch->parts[(fetch->first + i) % fetch->count];
        if (part->partition)
            part_collect(part);
    }
    return fetch->is_urgent || fetch->count == 0 ||
           (int64_t)fetch->bytes >= fetch->asked->min_bytes;
}

static bool fetch_has_loaded(void *argument)
{
    struct fetch *fetch = argument;
    (void)fetch_has_enough(fetch);
    return fetch->bytes > 0 || !fetch->is_loading;
}

static bool fetch_is_complete(void *argument)
{
    struct fetch *fetch = argument;
    (void)fetch_has_enough(fetch);
    return !fetch->is_loading;
}

/* Answers with the tagged field DivergingEpoch instead of records (KF21). */
static void part_diverge(struct request *request, struct part *part, int64_t end_offset)
{
    /* One field, with the tag 0 and 13 bytes: the epoch, the offset, and no tags of its own. */
    uint8_t tags[3 + 13] = {1, 0, 13};
    number_write(number_write(tags + 3, MIN(part->asked->last_epoch, part->leader_epoch), 4),
                 end_offset, 8);
    part->answer->tags = (struct blob){pool_copy(&request->pool, tags, sizeof(tags)), sizeof(tags)};
    part->end = SCAN_REFUSED;
    part->fetch->is_urgent = true;
}

static void part_open(struct request *request, const char *topic, struct part *part)
{
    *part->answer = (struct fetched_partition){part->asked->index, .high_watermark = NO_OFFSET,
                                               .stable = NO_OFFSET, .start = NO_OFFSET};
    part->offset = part->writer.end_offset = part->asked->offset;
    enum kafka_error error =
        request->head.version < FIRST_VERSION
            ? KAFKA_UNSUPPORTED_VERSION
            : request_owned(request, topic, part->asked->index, LEAT_MAY_READ, &part->partition);
    if (error || (error = epoch_check(part->partition->owner, part->asked->leader_epoch))) {
        part_fail(part, error);
        return;
    }
    part->leader_epoch = part->partition->owner->leader_epoch;
    part->writer.leader_epoch = part->leader_epoch;
    part->codec = settings_codec(&part->partition->topic->info);
    part->mode.is_committed = part->fetch->asked->is_committed;
    for (enum codec codec = CODEC_GZIP; codec <= CODEC_ZSTD; codec++)
        part->mode.keeps |= (uint32_t)(part_codec(part, codec) == codec) << codec;
    int64_t end_offset = epoch_end(part->partition->owner, part->asked->last_epoch);
    if (part->offset > end_offset)
        part_diverge(request, part, end_offset);
    else if (part->offset < owner_start(part->partition->owner))
        part_fail(part, KAFKA_OFFSET_OUT_OF_RANGE);
    else if (part->offset > part->partition->owner->ledger->end)
        part->ticket = tail_ask(part->partition->owner);
}

/* Reports OFFSET_OUT_OF_RANGE only after a tail query has confirmed the end (KF5). */
static void part_check_end(struct request *request, struct part *part)
{
    const struct owner *owner = request_tail(request, part->partition, part->ticket);
    if (!owner || owner->leader_epoch != part->leader_epoch)
        part_fail(part, KAFKA_NOT_LEADER_OR_FOLLOWER);
    else if (part->offset > owner->ledger->end)
        part_fail(part, KAFKA_OFFSET_OUT_OF_RANGE);
}

/* KF6. Every client drops a record that lies below the offset for which it has asked. */
static void part_cover_gap(const struct request *request, struct part *part)
{
    if (request->head.version >= MARKER_VERSION)
        batch_add_gap(&part->writer, part->offset - 1, part->offset);
    else if (part->writer.out.length == 0)
        batch_add_gap(&part->writer, part->asked->offset - 1, part->offset);
}

static void part_close(struct request *request, struct part *part)
{
    struct gateway_buffer *out = &part->writer.out;
    if (part->partition) {
        const struct owner *owner = part->partition->owner;
        if (part->offset > part->writer.end_offset && part->end == SCAN_AT_LIMIT)
            part_cover_gap(request, part);
        batch_end(&part->writer);
        part->answer->high_watermark = ledger_limit(owner->ledger, false);
        part->answer->start = owner_start(owner);
        part->answer->stable = MAX(part->answer->start, ledger_limit(owner->ledger, true));
        kafka.counters.fetched_bytes += out->length;
        part->answer->records = pool_adopt(&request->pool, out);
    }
    gateway_buffer_release(out);
}

static void fetch_open(struct request *request, struct fetch *fetch, struct fetch_response *answer)
{
    const struct fetch_request *asked = fetch->asked;
    for (size_t i = 0; i < asked->topics_count; i++)
        fetch->count += asked->topics[i].partitions_count;
    struct part *part = POOL_ROOM(&request->pool, fetch->parts, fetch->count);
    POOL_ARRAY(&request->pool, answer->topics, asked->topics_count);
    for (size_t i = 0; i < asked->topics_count; i++) {
        struct fetched_topic *topic = &answer->topics[i];
        topic->name = asked->topics[i].name;
        POOL_ARRAY(&request->pool, topic->partitions, asked->topics[i].partitions_count);
        for (size_t k = 0; k < topic->partitions_count; k++, part++) {
            *part = (struct part){fetch, .asked = &asked->topics[i].partitions[k],
                                  .answer = &topic->partitions[k]};
            part_open(request, topic->name, part);
        }
    }
    for (size_t i = 0; i < fetch->count; i++) {
        if (fetch->parts[i].ticket != 0)
            part_check_end(request, &fetch->parts[i]);
    }
}

void handle_fetch(struct request *request, const struct fetch_request *asked,
                  struct fetch_response *answer)
{
    /* The first partition is scattered, because a steady step could cancel a client's own rotation.
     */
    struct fetch fetch = {asked, .first = (request->session->fetch_count++ * 2654435761u) >> 8,
                          .bytes_max = (size_t)MAX(0, MIN(asked->max_bytes, FETCH_BYTES_MAX)),
                          .reads_zstd = request->head.version >= ZSTD_VERSION};
    const bool *canceled = &request->session->is_at_end;
    int64_t deadline_ms = kafka.now_ms + asked->wait_ms;
    struct fetch_session **session = &request->session->fetch_session;
    answer->error = fetch_session_enter(session, &fetch.asked, &request->pool);
    if (answer->error)
        return;
    fetch_open(request, &fetch, answer);
    (void)wait_for(fetch_has_enough, &fetch, deadline_ms, canceled);
    if (fetch.bytes == 0 && fetch.is_loading)
        (void)wait_for(fetch_has_loaded, &fetch, kafka.now_ms + LOADING_MS, canceled);
    if (fetch.is_loading)
        (void)wait_for(fetch_is_complete, &fetch, MIN(deadline_ms, kafka.now_ms + LAGGARDS_MS),
                       canceled);
    for (size_t i = 0; i < fetch.count; i++)
        part_close(request, &fetch.parts[i]);
    if (asked->session_epoch >= 0 && *session)
        fetch_session_leave(*session, answer);
}
