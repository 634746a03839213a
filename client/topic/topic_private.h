/* SPDX-License-Identifier: Apache-2.0
 *
 * Topics and consumers are ordinary logs with special names. Nodes know nothing of them.
 *
 *   NAME.topic-N   the marker: an empty log that claims NAME for a topic of N partitions
 *   NAME.0, ...    the partitions
 *   NAME.tc.C      the offsets of the topic's consumer C; LOG.lc.C for a consumer of a plain log
 *
 * Of several markers for one name, the one with the lowest id counts. A partition counts only if it
 * has the marker's owner. The catalogue alone therefore defines a topic, and no log has to be
 * available. A consumer that is older than its topic may be a deleted topic's: its records tell.
 *
 *   topic_names.c   finds topics and consumers in a copy of the catalogue
 *   topic_admin.c   creates, changes and deletes a topic
 *   topic.c         an open topic: routes messages, resolves offsets
 *   topic_reader.c  follows all partitions
 *   consumer.c      named consumers (consumer_private.h)
 *
 * Tests: tests/system/test_topics.py.
 */
#ifndef LEAT_CLIENT_TOPIC_PRIVATE_H
#define LEAT_CLIENT_TOPIC_PRIVATE_H

#include "client_private.h"
#include "include/client/topic_names.h"

#define TOPIC_MIB ((uint64_t)1 << 20)

/* These sizes tell a consumer's log from an ordinary one with a similar name. */
#define CONSUMER_SEGMENT_BYTES TOPIC_MIB
#define CONSUMER_ENTRY_BYTES   (16u << 10)

struct leat_topic {
    struct leat_client *client;
    char name[LEAT_LOG_NAME_BYTES];
    bool is_log; /* from leat_topic_open_log */
    uint32_t owner_uid;
    uint32_t oldest_log;   /* of its marker and partitions */
    uint64_t created_ns;   /* of that log */
    uint32_t sticky;       /* the partition for messages without a key */
    uint64_t sticky_bytes; /* that it may still take */
    uint32_t count;
    uint32_t logs[];
};

/* ---- topic_names.c ---- */

struct topic_catalogue {
    size_t count;
    struct leat_log_entry entries[LEAT_LOGS_MAX]; /* in order of id */

    /* Set by topic_select(). They point into `entries`. */
    const struct leat_log_entry *marker;                       /* NULL: there is no such topic */
    const struct leat_log_entry *parts[LEAT_TOPIC_PARTITIONS]; /* NULL: missing */
    uint32_t partitions, missing;
};

/* Reads into *catalogue, which is allocated if it is NULL. The caller frees it, also on an error.
 */
int topic_catalogue_read(const char *socket, struct topic_catalogue **catalogue);
/* The same, and topic_select(). Before it reports a topic as incomplete or as absent (ENOTFOUND),
 * it lets the node catch up with the cluster. */
int topic_catalogue_find(const char *socket, const char *name, struct topic_catalogue **catalogue);
/* False: there is no such topic. */
bool topic_select(struct topic_catalogue *catalogue, const char *name);
const struct leat_log_entry *topic_catalogue_named(const struct topic_catalogue *catalogue,
                                                   const char *name);

/* A letter, then letters, digits and the characters of `others`. */
bool topic_name_is_legal(const char *name, size_t bytes_max, const char *others);

/* ---- topic_admin.c ---- */

struct topic_why {
    char *text; /* may be NULL */
    size_t bytes;
};

/* Writes the explanation and returns `error`. */
int topic_explain(const struct topic_why *why, int error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* leat_log_delete, repeated while the node is busy. A log that is gone already is no error. */
int topic_log_delete(const char *socket, uint32_t log, const struct topic_why *why);
/* Sleeps between two requests about the catalogue. False: the deadline has passed. */
bool topic_pause(uint64_t deadline_ns);

static inline uint64_t topic_time_left(uint64_t deadline_ns)
{
    uint64_t now_ns = client_now_ns();
    return now_ns < deadline_ns ? deadline_ns - now_ns : 0;
}

/* ---- topic.c ---- */

/* leat_tail at the durable level, repeated until the deadline. */
int topic_log_end(struct leat_client *client, uint32_t log, uint64_t deadline_ns,
                  uint64_t *ret_position, uint64_t *ret_offset);
/* For an error of a client's call: waits a little and returns true if the call is to be repeated.
 */
bool topic_retries(struct leat_client *client, int error, uint64_t deadline_ns);

/* ---- topic_reader.c ---- */

/* A durable reader that begins at `offsets`. */
int topic_reader_open_at(struct leat_topic *topic, const uint64_t *offsets,
                         struct leat_topic_reader **ret_reader);

#endif
