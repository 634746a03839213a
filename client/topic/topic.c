/* SPDX-License-Identifier: Apache-2.0
 *
 * An open topic: its partitions' logs, the partition of a message, and offsets within a partition.
 * It belongs to its client's thread. Tests: tests/system/test_topics.py.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "topic/topic_private.h"

#define STICKY_BYTES        (16u << 10)
#define STICKY_RECORD_BYTES 8u /* so that empty messages move on too */

/* ---- opening ---- */

static int topic_make(struct leat_client *client, const char *name,
                      const struct leat_log_entry *oldest,
                      const struct leat_log_entry *const *parts, uint32_t count,
                      struct leat_topic **ret_topic)
{
    struct leat_uuid random;
    struct leat_topic *topic = calloc(1, sizeof(*topic) + count * sizeof(topic->logs[0]));
    if (!topic)
        return LEAT_ENOMEM;
    topic->client = client;
    (void)snprintf(topic->name, sizeof(topic->name), "%s", name);
    topic->owner_uid = parts[0]->owner_uid;
    topic->count = count;
    for (uint32_t i = 0; i < count; i++) {
        topic->logs[i] = parts[i]->log;
        oldest = parts[i]->log < oldest->log ? parts[i] : oldest;
    }
    topic->oldest_log = oldest->log;
    topic->created_ns = oldest->created_ns;
    if (leat_uuid_random(&random) == LEAT_OK) /* short-lived writers spread too */
        topic->sticky = leat_key_partition(&random, sizeof(random), count);
    *ret_topic = topic;
    return LEAT_OK;
}

int leat_topic_open(struct leat_client *client, const char *name, struct leat_topic **ret_topic)
{
    struct topic_catalogue *catalogue = NULL;
    if (client_is_forked(client))
        return LEAT_EFORK;
    int rc = topic_catalogue_find(client->path, name, &catalogue);
    if (rc == LEAT_OK)
        rc = catalogue->missing > 0 ? LEAT_ENOLOG
                                    : topic_make(client, name, catalogue->marker, catalogue->parts,
                                                 catalogue->partitions, ret_topic);
    free(catalogue);
    return rc;
}

int leat_topic_open_log(struct leat_client *client, uint32_t log, struct leat_topic **ret_topic)
{
    struct topic_catalogue *catalogue = NULL;
    const struct leat_log_entry *entry = NULL;
    if (client_is_forked(client))
        return LEAT_EFORK;
    int rc = topic_catalogue_read(client->path, &catalogue);
    for (size_t i = 0; rc == LEAT_OK && log != 0 && i < catalogue->count; i++)
        entry = catalogue->entries[i].log == log ? &catalogue->entries[i] : entry;
    if (rc == LEAT_OK)
        rc = entry ? topic_make(client, entry->name, entry, &entry, 1, ret_topic) : LEAT_ENOLOG;
    if (rc == LEAT_OK)
        (*ret_topic)->is_log = true;
    free(catalogue);
    return rc;
}

void leat_topic_close(struct leat_topic *topic)
{
    free(topic);
}

uint32_t leat_topic_partitions(const struct leat_topic *topic)
{
    return topic->count;
}

uint32_t leat_topic_log(const struct leat_topic *topic, uint32_t partition)
{
    return partition < topic->count ? topic->logs[partition] : 0;
}

/* ---- routing ---- */

/* MurmurHash2 with Kafka's seed. */
static uint32_t murmur2(const uint8_t *bytes, size_t length)
{
    const uint32_t multiplier = 0x5bd1e995;
    uint32_t hash = 0x9747b28c ^ (uint32_t)length;
    for (; length >= 4; bytes += 4, length -= 4) {
        uint32_t word;
        memcpy(&word, bytes, sizeof(word)); /* little-endian, like all of Leat's formats */
        word *= multiplier;
        word ^= word >> 24;
        hash = hash * multiplier ^ word * multiplier;
    }
    if (length > 0) {
        uint32_t rest = 0;
        memcpy(&rest, bytes, length);
        hash = (hash ^ rest) * multiplier;
    }
    hash = (hash ^ hash >> 13) * multiplier;
    return hash ^ hash >> 15;
}

uint32_t leat_key_partition(const void *key, size_t length, uint32_t partitions)
{
    return partitions > 0 ? (murmur2(key, length) & 0x7fffffff) % partitions : 0;
}

/* If no partition has a leader, it stays where it was. */
static void sticky_advance(struct leat_topic *topic)
{
    struct leat_log_info info;
    topic->sticky_bytes = STICKY_BYTES;
    for (uint32_t i = 0; i < topic->count; i++) {
        topic->sticky = (topic->sticky + 1) % topic->count;
        if (leat_log_info(topic->client, topic->logs[topic->sticky], &info) != LEAT_OK ||
            info.leader_node != 0)
            return; /* after an error, the append reports it */
    }
}

uint32_t leat_topic_route(struct leat_topic *topic, const struct leat_message *message)
{
    if (message->key)
        return topic->logs[leat_key_partition(message->key, message->key_length, topic->count)];
    if (topic->sticky_bytes == 0)
        sticky_advance(topic);
    uint64_t bytes = message->value_length + STICKY_RECORD_BYTES;
    topic->sticky_bytes -= bytes < topic->sticky_bytes ? bytes : topic->sticky_bytes;
    return topic->logs[topic->sticky];
}

/* ---- offsets ---- */

bool topic_retries(struct leat_client *client, int error, uint64_t deadline_ns)
{
    if (error != LEAT_EAGAIN && error != LEAT_ENONODE && error != LEAT_EVERIFYING &&
        error != LEAT_ENOLEADER && error != LEAT_EDEADLINE && error != LEAT_ECLOSED)
        return false;
    (void)leat_poll(client, NULL, 0); /* it attaches again */
    return client->state != CLIENT_FAILED && topic_pause(deadline_ns);
}

int topic_log_end(struct leat_client *client, uint32_t log, uint64_t deadline_ns,
                  uint64_t *ret_position, uint64_t *ret_offset)
{
    int rc;
    do
        rc = leat_tail(client, log, LEAT_ACK_DURABLE, ret_position, ret_offset);
    while (topic_retries(client, rc, deadline_ns));
    return rc == LEAT_EAGAIN || rc == LEAT_ENOLEADER ? LEAT_EDEADLINE : rc;
}

static int offset_search(struct leat_client *client, uint32_t log, enum leat_from from,
                         uint64_t value, uint64_t *ret_offset)
{
    struct leat_reader *reader;
    struct leat_record record;
    int rc = leat_reader_open(client, log, from, value, LEAT_ACK_DURABLE, &reader);
    if (rc != LEAT_OK)
        return rc;
    do
        rc = leat_reader_next(reader, &record);
    while (rc == LEAT_ETRIMMED);
    if (rc == LEAT_OK || rc == LEAT_EAGAIN)
        *ret_offset = rc == LEAT_OK ? record.offset : leat_reader_offset(reader);
    leat_reader_close(reader);
    return rc == LEAT_EAGAIN ? LEAT_OK : rc;
}

int leat_topic_offset(struct leat_topic *topic, uint32_t partition, enum leat_from from,
                      uint64_t value, uint64_t timeout_ns, uint64_t *ret_offset)
{
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    int rc = LEAT_OK;
    if (partition >= topic->count)
        return LEAT_EINVAL;
    uint32_t log = topic->logs[partition];
    if (from == LEAT_FROM_OFFSET) {
        *ret_offset = value;
        return LEAT_OK;
    }
    if (from == LEAT_FROM_END)
        return topic_log_end(topic->client, log, deadline_ns, NULL, ret_offset);
    if (from == LEAT_FROM_TIME) /* a copy that lags would give its own end */
        rc = topic_log_end(topic->client, log, deadline_ns, NULL, NULL);
    if (rc != LEAT_OK)
        return rc;
    do
        rc = offset_search(topic->client, log, from, value, ret_offset);
    while (topic_retries(topic->client, rc, deadline_ns));
    return rc == LEAT_EAGAIN || rc == LEAT_EVERIFYING ? LEAT_EDEADLINE : rc;
}
