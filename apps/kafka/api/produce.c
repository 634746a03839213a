/* SPDX-License-Identifier: Apache-2.0
 *
 * Produce. A batch is checked, judged against its producer's sequence and its transaction, and
 * queued at its partition's owner. Nothing waits between the last judgement and the queue.
 */
#include <time.h>

#include "api/request.h"
#include "api/settings.h"
#include "base/layout/compressed.h"

#define FIRST_VERSION 3

struct production {
    struct write write;
    struct request *request;
    const struct produce_request *asked;
    struct partition *partition;
    struct produced_partition *answer;
    size_t sent_bytes;
    enum kafka_error refusal; /* of the batch by itself */
    bool is_later_part;       /* of a batch of commands, whose parts share the answer */
};

static bool is_retriable(enum kafka_error error)
{
    return error == KAFKA_NOT_LEADER_OR_FOLLOWER || error == KAFKA_REQUEST_TIMED_OUT ||
           error == KAFKA_STORAGE_ERROR || error == KAFKA_CORRUPT_MESSAGE ||
           error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

static void production_end(struct production *production, enum kafka_error error,
                           const struct batch_row *placed)
{
    struct produced_partition *answer = production->answer;
    if (answer->error || (!error && production->is_later_part))
        return;
    answer->error = error;
    if (!error) {
        answer->offset = placed->offset;
        answer->append_ms = production->write.uses_log_time ? placed->append_ms : -1;
        answer->start = owner_start(production->partition->owner);
        return;
    }
    kafka.counters.refused_batches++;
    if (error == KAFKA_POLICY_VIOLATION)
        answer->message = "a native writer has fenced this partition";
    if (error == KAFKA_STORAGE_ERROR)
        answer->message = "the disk of the partition's leader is full";
    /* KF4: a later batch must not overtake this one. Without acks, closing is the only sign. */
    if (production->asked->acks == 0 || error == KAFKA_CORRUPT_MESSAGE ||
        (production->write.batch.producer >= 0 && is_retriable(error)))
        production->request->session->is_closing = true;
}

static void write_done(struct write *write, enum kafka_error error, const struct batch_row *placed)
{
    struct production *production = (struct production *)write;
    kafka.counters.produced_records += error ? 0 : (uint64_t)write->batch.count;
    kafka.counters.produced_bytes += error ? 0 : production->sent_bytes;
    production->request->writes--;
    production_end(production, error, placed);
}

/* ---- the batch by itself ---- */

static enum kafka_error refuse(struct production *production, enum kafka_error error,
                               const char *message)
{
    production->answer->message = message;
    return error;
}

static bool times_are_allowed(const struct batch *batch, const struct produce_settings *settings)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    int64_t now_ms = now.tv_sec * 1000 + now.tv_nsec / MILLISECOND_NS;
    return settings->uses_log_time || (batch->highest_ms - now_ms <= settings->after_ms &&
                                       now_ms - batch->lowest_ms <= settings->before_ms);
}

/* SV12. Returns NULL, or why a service's topic refuses the batch. */
static const char *service_objection(const struct partition *partition, const struct batch *batch)
{
    if (!partition_is_of_service(partition))
        return NULL;
    if (!(partition->topic->info.flags & LEAT_TOPIC_COMMANDS))
        return "only the service writes to this topic: send commands to its topic NAME.in";
    if (batch->is_transactional)
        return "a service takes no transactions";
    return batch->has_reserved_header ? "the header 'leat' is reserved in a service's topic" : NULL;
}

static enum kafka_error topic_admits(struct production *production)
{
    const struct leat_topic_info *topic = &production->partition->topic->info;
    const struct produce_settings settings = settings_for_produce(topic);
    const struct batch *batch = &production->write.batch;
    production->write.uses_log_time = settings.uses_log_time;
    const char *objection = service_objection(production->partition, batch);
    if (objection)
        return refuse(production, KAFKA_INVALID_RECORD, objection);
    if ((int64_t)production->sent_bytes > settings.batch_bytes)
        return refuse(production, KAFKA_MESSAGE_TOO_LARGE,
                      "the batch exceeds the topic's max.message.bytes");
    if (batch->largest_bytes > topic->settings.entry_bytes_max)
        return refuse(
            production, KAFKA_MESSAGE_TOO_LARGE,
            pool_print(&production->request->pool,
                       "a record takes %zu bytes uncompressed, and the topic's largest entry is %u",
                       batch->largest_bytes, topic->settings.entry_bytes_max));
    if (batch->codec != CODEC_NONE &&
        batch->largest_bytes >
            (size_t)settings.record_bytes + envelope_bytes(&(struct leat_envelope){0}))
        return refuse(production, KAFKA_INVALID_RECORD,
                      "a record exceeds the topic's max.decompressed.message.bytes");
    if (batch->lacks_key && (topic->flags & LEAT_TOPIC_COMPACTED))
        return refuse(production, KAFKA_INVALID_RECORD,
                      "a record of a compacted topic needs a key");
    return times_are_allowed(batch, &settings) ? KAFKA_OK : KAFKA_INVALID_TIMESTAMP;
}

static void batch_compress(struct batch *batch, enum codec codec, struct pool *pool)
{
    struct gateway_buffer out = {0};
    buffer_put(&out, batch->records.at, (size_t)(batch->records.end - batch->records.at));
    batch->compressed = (struct blob){0};
    batch->codec = codec;
    if (compress_tail(codec, &out, 0))
        batch->compressed = (struct blob){pool_copy(pool, out.bytes, out.length), out.length};
    gateway_buffer_release(&out);
}

/* ADR 0127. It leaves `compressed` only to a batch that is to be stored as one frame. */
static void production_choose_form(struct production *production)
{
    const struct leat_topic_info *topic = &production->partition->topic->info;
    struct batch *batch = &production->write.batch;
    int wanted = settings_codec(topic);
    enum codec codec = wanted == CODEC_OF_PRODUCER ? batch->codec : (enum codec)wanted;
    bool may = codec != CODEC_NONE && !partition_is_of_service(production->partition) &&
               !batch->is_misnumbered && (uint32_t)batch->count <= LEAT_COMPRESSED_RECORDS &&
               batch->records.end - batch->records.at <= LEAT_COMPRESSED_BYTES;
    if (may && (codec != batch->codec || !batch->compressed.bytes))
        batch_compress(batch, codec, &production->request->pool);
    if (!may || compressed_bytes(batch) > topic->settings.entry_bytes_max)
        batch->compressed = (struct blob){0};
}

static enum kafka_error production_check(struct production *production, const char *topic,
                                         const struct produce_partition *given)
{
    struct request *request = production->request;
    if (request->head.version < FIRST_VERSION)
        return KAFKA_UNSUPPORTED_VERSION;
    if (production->asked->acks < -1 || production->asked->acks > 1)
        return KAFKA_INVALID_REQUIRED_ACKS;
    size_t room =
        kafka.options.request_bytes - MIN(kafka.options.request_bytes, request->pool.held_bytes);
    enum kafka_error error =
        request->has_overflowed
            ? KAFKA_MESSAGE_TOO_LARGE
            : batch_read(given->records, room, &request->pool, &production->write.batch);
    request->has_overflowed = error == KAFKA_MESSAGE_TOO_LARGE;
    if (request->has_overflowed)
        return refuse(production, error,
                      "the decompressed request exceeds the gateway's --request-bytes");
    (void)fiber_share(clock_ns());
    if (error ||
        (error = request_owned(request, topic, given->index, LEAT_MAY_APPEND,
                               &production->partition)) ||
        (error = topic_admits(production)))
        return error;
    production_choose_form(production);
    production->partition->owner->wants_claim |= !production->partition->owner->is_claimed;
    return KAFKA_OK;
}

/* ---- the batch in its partition ---- */

/* A transactional batch needs its partition in the producer's open transaction (KF9). */
static enum kafka_error txn_judge(const struct production *production)
{
    const struct batch *batch = &production->write.batch;
    const struct session *session = production->request->session;
    const char *name = production->asked->transaction;
    const struct txn_row *txn = name ? state_txn(&kafka.state, name) : NULL;
    /* A connection from before a lost claim cannot add to a transaction (KF15). */
    if (session->is_at_end || session->id <= production->partition->stale_connection)
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (!name || (txn && !request_may_use(production->request, txn->uid)))
        return request_deny(production->request, KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED, name);
    if (!txn || txn->producer != batch->producer)
        return KAFKA_INVALID_PRODUCER_ID_MAPPING;
    if (txn->epoch != batch->epoch)
        return KAFKA_INVALID_PRODUCER_EPOCH;
    return txn->status == TXN_OPEN && txn_has_partition(txn, production->partition->key)
               ? KAFKA_OK
               : KAFKA_INVALID_TXN_STATE;
}

static const struct write *earlier_write(const struct owner *owner, const struct batch *batch)
{
    return batch->producer < 0 ? NULL : writer_last_of(owner, batch->producer);
}

/* A batch that does not continue its producer's writes, such as a retry, waits until they end. */
static bool can_be_judged(void *argument)
{
    const struct production *production = argument;
    const struct batch *batch = &production->write.batch;
    const struct owner *owner = owner_of(production->partition);
    if (!owner || !owner->is_claimed)
        return !owner || !owner->wants_claim;
    const struct write *last = earlier_write(owner, batch);
    return !last || (last->batch.count > 0 && last->batch.epoch == batch->epoch &&
                     sequence_after(last->batch.sequence, last->batch.count) == batch->sequence);
}

static enum kafka_error production_judge(struct production *production,
                                         const struct batch_row **duplicate)
{
    struct request *request = production->request;
    const struct batch *batch = &production->write.batch;
    if (!request_wait(request, can_be_judged, production, request->deadline_ms))
        return KAFKA_REQUEST_TIMED_OUT;
    const struct owner *owner = owner_of(production->partition);
    if (!owner || request->session->is_closing)
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (!owner->is_claimed)
        return owner->claim_error;
    *duplicate = NULL;
    enum kafka_error error =
        earlier_write(owner, batch) ? KAFKA_OK : ledger_judge(owner->ledger, batch, duplicate);
    /* A client can have more parts in flight than the ledger remembers. */
    if (error == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER &&
        partition_is_of_service(production->partition) && ledger_has_passed(owner->ledger, batch)) {
        static const struct batch_row unplaced = {.offset = NO_OFFSET, .append_ms = -1};
        *duplicate = &unplaced;
        return KAFKA_OK;
    }
    return error || *duplicate || !batch->is_transactional ? error : txn_judge(production);
}

/* A refusal that the client will not retry must not come from a ledger or state that lags (KF5). */
static bool production_catch_up(struct production *production, enum kafka_error error)
{
    struct request *request = production->request;
    struct partition *partition = production->partition;
    return (error != KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER ||
            tail_await(partition, tail_ask(partition->owner), request->deadline_ms,
                       &request->session->is_closing)) &&
           request_barrier(request);
}

static void production_start(struct production *production)
{
    const struct batch *batch = &production->write.batch;
    const struct batch_row *duplicate = NULL;
    enum kafka_error error = production_judge(production, &duplicate);
    if (error && !is_retriable(error))
        error = production_catch_up(production, error) ? production_judge(production, &duplicate)
                                                       : KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (error || duplicate) {
        kafka.counters.duplicates += !error;
        production_end(production, error, duplicate);
        return;
    }
    production->write.stamp = (struct leat_stamp){
        .flags = LEAT_STAMP_FIRST | (batch->is_transactional ? LEAT_STAMP_TXN : 0),
        .producer = batch->producer,
        .sequence = batch->sequence,
        .count = (uint32_t)batch->count,
        .epoch = batch->epoch,
        .codec = (uint16_t)batch->codec};
    production->write.done = write_done;
    production->request->writes++;
    writer_add(production->partition->owner, &production->write);
}

/* SV12: a service takes no provisional records, so a large batch becomes several. A retry is
 * divided in the same way, and continues behind the parts that the log has. */
static void commands_start(struct production *whole)
{
    while (whole->write.batch.count > 0 && !whole->answer->error) {
        struct production *part = POOL_NEW(&whole->request->pool, struct production, 1);
        *part = *whole;
        part->write.batch = writer_divide(whole->partition, &whole->write.batch);
        production_start(part);
        whole->is_later_part = true;
        whole->sent_bytes = 0;
    }
}

/* All batches are checked before one is started, so that their partitions are claimed together. */
void handle_produce(struct request *request, const struct produce_request *asked,
                    struct produce_response *answer)
{
    size_t count = 0;
    for (size_t i = 0; i < asked->topics_count; i++)
        count += asked->topics[i].partitions_count;
    struct production *all = POOL_NEW(&request->pool, struct production, count), *next = all;
    POOL_ARRAY(&request->pool, answer->topics, asked->topics_count);
    for (size_t i = 0; i < asked->topics_count; i++) {
        struct produced_topic *topic = &answer->topics[i];
        topic->name = asked->topics[i].name;
        POOL_ARRAY(&request->pool, topic->partitions, asked->topics[i].partitions_count);
        for (size_t k = 0; k < topic->partitions_count; k++, next++) {
            const struct produce_partition *given = &asked->topics[i].partitions[k];
            topic->partitions[k] = (struct produced_partition){given->index, .offset = NO_OFFSET,
                                                               .append_ms = -1, .start = NO_OFFSET};
            *next = (struct production){.request = request,
                                        .asked = asked,
                                        .answer = &topic->partitions[k],
                                        .sent_bytes = given->records.length};
            next->refusal = production_check(next, topic->name, given);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (!all[i].refusal)
            (partition_is_of_service(all[i].partition) ? commands_start
                                                       : production_start)(&all[i]);
    }
    for (size_t i = 0; i < count; i++) {
        if (all[i].refusal)
            production_end(&all[i], all[i].refusal, NULL);
    }
    if (asked->acks == 0)
        request->response = NULL;
}
