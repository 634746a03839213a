/* SPDX-License-Identifier: Apache-2.0
 *
 * DescribeProducers, ListTransactions and DescribeTransactions. Flink aborts the transactions that
 * they show, so each is linearizable. Tests: tests/apps/kafka/test_admin.py.
 */
#include "api/request.h"

static enum kafka_error producers_describe(struct request *request, const char *topic,
                                           struct producers_partition *described)
{
    struct partition *partition;
    enum kafka_error error =
        request_owned(request, topic, described->index, MAY_DESCRIBE, &partition);
    if (error)
        return error;
    const struct owner *owner = request_tail(request, partition, tail_ask(partition->owner));
    if (!owner)
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    POOL_ROOM(&request->pool, described->producers, HASH_COUNT(owner->ledger->producers));
    HASH_EACH (owner->ledger->producers, producer) {
        const struct producer_row *row = &producer->row;
        const struct batch_row *newest = producer->batches;
        int32_t sequence =
            row->batches_count > 0 ? sequence_after(newest->sequence, newest->count - 1) : -1;
        described->producers[described->producers_count++] =
            (struct active_producer){row->id, row->epoch, sequence, row->seen_ms, row->open_offset};
    }
    return KAFKA_OK;
}

void handle_describe_producers(struct request *request,
                               const struct describe_producers_request *asked,
                               struct describe_producers_response *answer)
{
    POOL_ARRAY(&request->pool, answer->topics, asked->topics_count);
    for (size_t i = 0; i < asked->topics_count; i++) {
        struct producers_topic *topic = &answer->topics[i];
        topic->name = asked->topics[i].name;
        POOL_ARRAY(&request->pool, topic->partitions, asked->topics[i].partitions_count);
        for (size_t k = 0; k < topic->partitions_count && request_has_room(request); k++) {
            topic->partitions[k].index = asked->topics[i].partitions[k];
            topic->partitions[k].error =
                producers_describe(request, topic->name, &topic->partitions[k]);
        }
    }
}

/* By enum txn_status, then the decided ones that lack markers, then two that never occur here. */
static const char *const state_names[] = {"Empty",         "Ongoing",          "CompleteCommit",
                                          "CompleteAbort", "PrepareCommit",    "PrepareAbort",
                                          "Dead",          "PrepareEpochFence"};

static unsigned state_of(const struct txn_row *txn)
{
    unsigned status = (uint8_t)txn->status % (TXN_ABORTED + 1);
    return status > TXN_OPEN && txn->partitions_count > 0 ? status + 2 : status;
}

/* A bit for each wanted state. */
static unsigned states_wanted(struct request *request,
                              const struct list_transactions_request *asked,
                              struct list_transactions_response *answer)
{
    unsigned wanted = asked->states_count == 0 ? ~0u : 0;
    POOL_ROOM(&request->pool, answer->unknown_states, asked->states_count);
    for (size_t i = 0; i < asked->states_count; i++) {
        unsigned state = 0;
        while (state < COUNT_OF(state_names) && !is_same(state_names[state], asked->states[i]))
            state++;
        wanted |= 1u << state;
        if (state == COUNT_OF(state_names))
            answer->unknown_states[answer->unknown_states_count++] = asked->states[i];
    }
    return wanted;
}

static int id_compare(const void *left, const void *right)
{
    int64_t a = *(const int64_t *)left, b = *(const int64_t *)right;
    return (a > b) - (a < b);
}

void handle_list_transactions(struct request *request,
                              const struct list_transactions_request *asked,
                              struct list_transactions_response *answer)
{
    if (!request_barrier(request)) {
        answer->error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        return;
    }
    unsigned wanted = states_wanted(request, asked, answer);
    qsort(asked->producers, asked->producers_count, sizeof(int64_t), id_compare);
    POOL_ROOM(&request->pool, answer->transactions,
              table_count(&kafka.state, TABLE_ACTIVE_TXNS) +
                  table_count(&kafka.state, TABLE_IDLE_TXNS));
    for (enum table table = TABLE_ACTIVE_TXNS; table <= TABLE_IDLE_TXNS; table++) {
        TABLE_EACH (&kafka.state, table, txn_row, txn) {
            bool is_wanted = (wanted >> state_of(txn) & 1) &&
                             (asked->producers_count == 0 ||
                              bsearch(&txn->producer, asked->producers, asked->producers_count,
                                      sizeof(int64_t), id_compare));
            if (is_wanted && kafka_coordinates(txn->key) &&
                (request_may_use(request, txn->uid) || request_is_monitor(request)) &&
                request_has_room(request))
                answer->transactions[answer->transactions_count++] =
                    (struct listed_transaction){pool_string(&request->pool, txn->key),
                                                txn->producer, state_names[state_of(txn)]};
        }
    }
}

/* The partitions of one topic are adjacent in the row. */
static void txn_topics_describe(struct request *request, const struct txn_row *txn,
                                struct described_transaction *described)
{
    int32_t *indexes = POOL_NEW(&request->pool, int32_t, txn->partitions_count);
    struct topic_indexes *topic = NULL;
    POOL_ROOM(&request->pool, described->topics, txn->partitions_count);
    for (size_t i = 0; i < txn->partitions_count; i++) {
        const struct partition *partition = partition_find(txn->partitions[i]);
        if (!partition || !request_may(request, partition->log, MAY_DESCRIBE))
            continue;
        if (!topic || !is_same(topic->name, partition->topic->info.name)) {
            topic = &described->topics[described->topics_count++];
            *topic = (struct topic_indexes){
                pool_string(&request->pool, partition->topic->info.name), indexes + i, 0};
        }
        topic->partitions[topic->partitions_count++] = (int32_t)partition->index;
    }
}

static enum kafka_error txn_describe(struct request *request,
                                     struct described_transaction *described)
{
    if (!request_barrier(request) || request_coordinator(request, described->name))
        return KAFKA_NOT_COORDINATOR;
    const struct txn_row *txn = state_txn(&kafka.state, described->name);
    if (!txn || !(request_may_use(request, txn->uid) || request_is_monitor(request)))
        return txn ? request_deny(request, KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
                                  described->name)
                   : KAFKA_TRANSACTIONAL_ID_NOT_FOUND;
    described->state = state_names[state_of(txn)];
    described->timeout_ms = txn->timeout_ms;
    described->start_ms = txn->status == TXN_OPEN ? txn->changed_ms : -1;
    described->producer = txn->producer;
    described->epoch = txn->epoch;
    txn_topics_describe(request, txn, described);
    return KAFKA_OK;
}

void handle_describe_transactions(struct request *request,
                                  const struct describe_transactions_request *asked,
                                  struct describe_transactions_response *answer)
{
    POOL_ARRAY(&request->pool, answer->transactions, asked->transactions_count);
    for (size_t i = 0; i < asked->transactions_count && request_has_room(request); i++) {
        answer->transactions[i].name = asked->transactions[i];
        answer->transactions[i].error = txn_describe(request, &answer->transactions[i]);
    }
}
