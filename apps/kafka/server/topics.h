/* SPDX-License-Identifier: Apache-2.0
 *
 * This gateway's copy of the topics, and of where their partitions are. A fiber refreshes it.
 * Whoever keeps a topic or one of its partitions across a wait holds a reference to the topic.
 */
#ifndef LEAT_KAFKA_TOPICS_H
#define LEAT_KAFKA_TOPICS_H

#include "server/kafka.h"

#define PARTITION_KEY_BYTES (LEAT_UUID_BYTES + 12)

struct placement {
    int32_t leader; /* 0: none */
    int32_t replicas[LEAT_REPLICAS_MAX];
    bool is_down[LEAT_REPLICAS_MAX], is_behind[LEAT_REPLICAS_MAX];
    size_t replica_count; /* 0: the log does not exist */
    int32_t targets[LEAT_REPLICAS_MAX];
    size_t target_count;  /* 0: it is not moving */
    uint64_t local_bytes; /* of a tiered log; else 0 */
    bool is_restoring;
};

struct partition {
    char key[PARTITION_KEY_BYTES]; /* in the state */
    char epochs_key[PARTITION_KEY_BYTES + sizeof(EPOCHS_SUFFIX)];
    struct topic *topic;
    uint32_t index, log;
    struct placement placement;
    struct owner *owner;       /* NULL: this gateway does not serve it */
    int64_t owned_ms;          /* when it last had an owner with a lease, or no leader */
    int64_t abstain_until_ms;  /* this gateway cannot reach its leader */
    int64_t reached_ms;        /* when its leader last answered this gateway */
    uint64_t stale_connection; /* connections up to this id have seen a lost claim (KF15) */
    int64_t history;           /* of its log, */
    uint64_t history_version;  /* at this version of the catalogue */
    UT_hash_handle hh, by_log;
};

struct topic {
    struct leat_topic_info info;
    struct leat_topic *handle; /* NULL: it is incomplete */
    struct partition **partitions;
    uint32_t count;
    unsigned references;
    bool is_listed, is_gone;
    UT_hash_handle hh;
};

struct cluster {
    char uuid[LEAT_UUID_BYTES];
    int node_count, feature_level;
    int64_t history;                             /* of the state's log */
    uint64_t version;                            /* each refresh raises it */
    uint64_t catalogue_version, leaders_version; /* the node's; 0: the next refresh reads */
    struct topic *topics;                        /* by name */
    struct partition *partitions, *partitions_by_log;
};

extern struct cluster cluster;

/* ---- topics.c ---- */

struct topic *topic_find(const char *name);
struct partition *partition_find(const char *key);
struct partition *partition_of_log(uint32_t log);
struct topic *topic_add(const struct leat_topic_info *info);
void topic_extend(struct topic *topic); /* to the partitions of its handle */
void topic_remove(struct topic *topic);
void topic_release(struct topic *topic);
bool topic_name_is_legal(const char *name);
/* The gateway that owns the partition, or NULL if that has no lease. */
const struct gateway_row *partition_gateway(const struct partition *partition);

/* ---- deleted.c ---- */

/* A topic that the state has and the copy lacks. */
struct deletion {
    char uuid[LEAT_UUID_BYTES];
    bool forgets; /* it is the oldest of too many. Otherwise the state takes it for a live one */
};

bool deletion_find(struct deletion *ret_deletion);
/* The copy must have been synchronized since the deletion was found. */
void deletion_store(const struct deletion *deletion);
bool partition_is_deleted(const char *key);

/* ---- refresh.c ---- */

void topics_start(void);
/* True when the copy has every change that ended before this call (KF5). */
bool topics_sync(const bool *canceled);
/* False if the state tells of a change that the copy may lack. */
bool topics_are_current(void);

#endif
