/* SPDX-License-Identifier: Apache-2.0
 *
 * InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn and EndTxn. Each is one command.
 */
#include "api/request.h"
#include "partition/owner.h"

#define MARKERS_MS 1000 /* that a request waits for a transaction's markers */

static bool txn_has_markers(void *name)
{
    const struct txn_row *txn = table_find(&kafka.state, TABLE_ACTIVE_TXNS, name);
    return !txn || txn->status == TXN_OPEN;
}

static bool markers_await(struct request *request, const char *name)
{
    return request_wait(request, txn_has_markers, (void *)name, kafka.now_ms + MARKERS_MS);
}

/* Clients know PRODUCER_FENCED from `fenced_version` on. Waiting here spares them their back-off.
 */
static struct outcome txn_run(struct request *request, enum command_kind kind,
                              const struct txn_command *command, int16_t fenced_version)
{
    struct outcome outcome = request_command(request, kind, command);
    if (outcome.error == KAFKA_CONCURRENT_TRANSACTIONS &&
        markers_await(request, command->transaction))
        outcome = request_command(request, kind, command);
    if (outcome.error == KAFKA_PRODUCER_FENCED && request->head.version < fenced_version)
        outcome.error = KAFKA_INVALID_PRODUCER_EPOCH;
    return outcome;
}

static struct outcome producer_init(struct request *request, const struct txn_command *command)
{
    const int16_t fenced_version = 4;
    for (;;) {
        struct outcome outcome = txn_run(request, COMMAND_TXN_INIT, command, fenced_version);
        if (outcome.error != KAFKA_POLICY_VIOLATION)
            return outcome;
        struct outcome eviction =
            request_command(request, COMMAND_TXN_EVICT, &(struct name_command){""});
        if (eviction.error)
            return eviction.error == KAFKA_UNSUPPORTED_VERSION ? outcome : eviction;
    }
}

void handle_init_producer_id(struct request *request, const struct init_producer_id_request *asked,
                             struct init_producer_id_response *answer)
{
    const struct txn_command command = {asked->transaction, asked->producer, asked->epoch,
                                        .timeout_ms = asked->timeout_ms};
    struct outcome outcome = {KAFKA_INVALID_REQUEST, -1, -1};
    if (asked->transaction &&
        (asked->timeout_ms <= 0 || (uint64_t)asked->timeout_ms > kafka.options.txn_timeout_ms))
        outcome.error = KAFKA_INVALID_TRANSACTION_TIMEOUT;
    else if (!is_same(asked->transaction, "") && (asked->producer < 0) == (asked->epoch < 0))
        outcome = producer_init(request, &command);
    if (!asked->transaction && (outcome.error == KAFKA_NOT_COORDINATOR ||
                                outcome.error == KAFKA_COORDINATOR_NOT_AVAILABLE))
        outcome.error =
            KAFKA_COORDINATOR_LOAD_IN_PROGRESS; /* such a producer has no coordinator to find */
    *answer = (struct init_producer_id_response){outcome.error, outcome.producer, outcome.epoch};
}

void handle_add_partitions_to_txn(struct request *request,
                                  const struct add_partitions_to_txn_request *asked,
                                  struct add_partitions_to_txn_response *answer)
{
    struct txn_command command = {asked->transaction, asked->producer, .epoch = asked->epoch};
    struct listing listing =
        request_list(request, asked->topics, asked->topics_count, LEAT_MAY_APPEND,
                     POOL_ARRAY(&request->pool, answer->topics, asked->topics_count));
    for (const struct listed *item = listing.items; item < listing.items + listing.count; item++) {
        if (!*item->error && partition_is_of_service(item->partition)) {
            /* A service's topics take no part in Kafka transactions (SV12). */
            *item->error = KAFKA_TOPIC_AUTHORIZATION_FAILED;
            listing.has_errors = true;
        }
    }
    if (listing.has_errors) {
        listing_end(&listing, KAFKA_OPERATION_NOT_ATTEMPTED);
        return;
    }
    POOL_ARRAY(&request->pool, command.partitions, listing.count);
    const int64_t deadline_ms = kafka.now_ms + (int64_t)kafka.options.lease_ms;
    for (size_t i = 0; i < listing.count; i++) {
        /* A partition's new history aborts the transactions that have it already (HI7). */
        if (!history_await(listing.items[i].partition, deadline_ms)) {
            listing_end(&listing, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
            return;
        }
        command.partitions[i] = listing.items[i].partition->key;
    }
    listing_end(&listing, txn_run(request, COMMAND_TXN_ADD, &command, 2).error);
}

void handle_add_offsets_to_txn(struct request *request,
                               const struct add_offsets_to_txn_request *asked,
                               struct add_offsets_to_txn_response *answer)
{
    const struct txn_command command = {asked->transaction, asked->producer, asked->epoch,
                                        .group = asked->group};
    answer->error = txn_run(request, COMMAND_TXN_ADD, &command, 2).error;
}

/* The decision is final without the markers. With them, consumers see it as soon as the reply. */
void handle_end_txn(struct request *request, const struct end_txn_request *asked,
                    struct end_txn_response *answer)
{
    const struct txn_command command = {asked->transaction, asked->producer, asked->epoch,
                                        .commits = asked->commits};
    answer->error = txn_run(request, COMMAND_TXN_END, &command, 2).error;
    if (!answer->error)
        (void)markers_await(request, asked->transaction);
}
