/* SPDX-License-Identifier: Apache-2.0
 *
 * How far consumers and groups are behind, Kafka's groups too. leat and leat-keeper share it. The
 * functions wait, print nothing, and return a library's error.
 *
 *   survey.c        the lag of every reader, by topic
 *   kafka_groups.c  the groups that the log kafka-state holds
 *
 * Tests: tests/apps/kafka/test_lag.py.
 */
#ifndef LEAT_LAG_H
#define LEAT_LAG_H

#include <leat/leat.h>
#include <stdbool.h>

#define LAG_NAME_BYTES 256u
#define LAG_NO_OFFSET  UINT64_MAX /* a Kafka group has stored none: the partition does not count */

enum lag_kind { LAG_CONSUMER, LAG_GROUP, LAG_KAFKA };
extern const char *const lag_kinds[3]; /* "consumer", "group" and "kafka" */

/* The offsets between a stored one and the end. */
struct lag {
    uint64_t left;    /* those that can still be read */
    uint64_t trimmed; /* those that were trimmed before they were read */
};

struct lag_row {
    enum lag_kind kind;
    char name[LAG_NAME_BYTES]; /* printable UTF-8 */
    char topic[LAG_NAME_BYTES];
    bool is_of_log; /* `topic` names the log of a consumer */
    int error;      /* why `lag` is not known */
    struct lag lag; /* of all partitions */
};

struct lag_limits {
    uint64_t timeout_ns; /* after which no further question is begun */
    size_t rows_max;
    /* Selects readers by the log that holds their offsets. NULL: all. */
    bool (*wants)(const char *socket, uint32_t log);
};

struct lag_survey {
    struct lag_row *rows; /* the caller frees them, also after an error */
    size_t count;
    size_t omitted;  /* rows beyond the limits */
    int kafka_error; /* why Kafka's groups are missing */
};

/* A row for each reader and topic. Readers of deleted topics have none. */
int lag_survey(const char *socket, const struct lag_limits *limits, struct lag_survey *survey);

/* The lag in a partition that ends at `end`. It counts from the first record that a reader at
 * `offset` would get, so it leaves out trimmed records, and markers and aborted records there. */
struct lag lag_of_partition(struct leat_topic *topic, uint32_t partition, uint64_t offset,
                            uint64_t end);

static inline void lag_add(struct lag *total, struct lag lag)
{
    total->left += lag.left;
    total->trimmed += lag.trimmed;
}

/* A Kafka group in one topic. */
struct lag_kafka_group {
    const struct group_row *row; /* apps/kafka/state/state.h */
    char name[LAG_NAME_BYTES];   /* see lag_printable */
    const char *topic;           /* empty: the group has no offsets */
    uint64_t offsets[LEAT_TOPIC_PARTITIONS_MAX];
};

/* Replays `log`, which is kafka-state, and visits each group once for each of its topics. */
int lag_kafka_groups(const char *socket, struct leat_client *client, uint32_t log,
                     uint64_t timeout_ns,
                     void (*visit)(void *context, const struct lag_kafka_group *group),
                     void *context);

/* Copies a name that a client chose. One that is too long or is not printable UTF-8 is shortened,
 * gets '?' for such bytes, and ends with a hash, so that different names stay different. */
void lag_printable(const char *name, char text[LAG_NAME_BYTES]);

#endif
