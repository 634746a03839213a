/* SPDX-License-Identifier: Apache-2.0
 *
 * Kafka's leader epochs (KIP-320), by which a consumer notices that records were lost. A partition
 * gets a new epoch with each history of its log, and not when its leader changes (KF21 in
 * docs/internals/kafka.md). Tests: tests/apps/kafka/test_forks.py.
 */
#ifndef LEAT_KAFKA_EPOCHS_H
#define LEAT_KAFKA_EPOCHS_H

#include "partition/owner.h"

#define NO_EPOCH (-1)

/* The newest epoch in the state, and the history that it belongs to. */
struct epoch {
    int64_t history;
    int32_t number; /* NO_EPOCH: the partition has none yet */
};

struct epoch epoch_stored(const struct partition *partition);
/* Stores an epoch for the owner's history, which has the records of the last epoch below `kept`.
 * False: try again with a new owner. */
bool epoch_begin(struct owner *owner, int64_t kept);

/* For a request that names the epoch which its client takes for the current one. */
enum kafka_error epoch_check(const struct owner *owner, int32_t epoch);
/* A consumer that has read beyond this offset in `epoch` must go back to it. INT64_MAX: no record
 * of that epoch was lost. */
int64_t epoch_end(const struct owner *owner, int32_t epoch);
/* What a consumer is told of the epoch that was committed with an offset. */
int32_t epoch_of_commit(const struct partition *partition, int32_t epoch);
/* Whether the partition is known to have had another history. */
bool partition_has_forked(const struct partition *partition);

/* The gateway that clients are sent to, or NULL. */
const struct gateway_row *partition_leader(const struct partition *partition);
/* A condition: the topic is gone, or each of its partitions has such a gateway. */
bool topic_is_served(void *topic);

#endif
