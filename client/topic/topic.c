/* SPDX-License-Identifier: Apache-2.0
 *
 * An open topic: its partitions' logs, and the partition of a message. It
 * belongs to its client's thread. Tests: tests/system/topics/test_topics.py.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "leat/admin.h"
#include "topic/topic_private.h"

#define STICKY_BYTES        (16u << 10)
#define STICKY_RECORD_BYTES 8u                /* so that empty messages move on too */
#define LEADERS_NS          (200 * CLIENT_MS) /* that a refresh waits for added partitions */

/* ---- opening ---- */

static struct leat_topic *topic_new(struct leat_client *client,
                                    const struct topic_catalogue *catalogue,
                                    const struct leat_log_entry *log, const char *name)
{
    struct leat_topic *topic = calloc(1, sizeof(*topic));
    if (!topic)
        return NULL;
    topic->client = client;
    (void)snprintf(topic->name, sizeof(topic->name), "%s", name);
    topic->log = topic->oldest_log = log->log;
    topic->label = *topic_label_of(catalogue, log);
    topic->owner_uid = log->owner_uid;
    topic->created_ns = log->created_ns;
    topic->opened_ns = client_now_ns();
    return topic;
}

/* A partition that a forced recovery has shortened bears the same mark, and can be read (CP4). */
static bool is_half_restored(const struct topic_catalogue *catalogue)
{
    for (uint32_t i = 0; i < catalogue->partitions; i++) {
        const struct leat_log_entry *part = catalogue->parts[i], *image = catalogue->images[i];
        if (part && image && !(topic_label_of(catalogue, part)->flags & LEAT_LABEL_SHORTENED) &&
            (leat_is_restoring(part->retention_ns) || leat_is_restoring(image->retention_ns)))
            return true;
    }
    return false;
}

/* Takes those of the selected topic's partitions that it does not have yet. */
static void topic_extend(struct leat_topic *topic, const struct topic_catalogue *catalogue)
{
    topic->was_restoring = is_half_restored(catalogue);
    for (; topic->count < catalogue->partitions; topic->count++) {
        const struct leat_log_entry *part = catalogue->parts[topic->count];
        const struct leat_log_entry *image = catalogue->images[topic->count];
        topic->logs[topic->count] = part->log;
        topic->images[topic->count] = image ? image->log : 0;
        topic->uuids[topic->count] = topic_label_of(catalogue, part)->uuid;
        if (part->log < topic->oldest_log) {
            topic->oldest_log = part->log;
            topic->created_ns = part->created_ns;
        }
    }
}

int leat_topic_open(struct leat_client *client, const char *name, struct leat_topic **ret_topic)
{
    struct topic_catalogue *catalogue = NULL;
    struct leat_topic *topic = NULL;
    struct leat_uuid random;
    if (client_check_wait(client) != LEAT_OK)
        return client_check_wait(client);
    int rc = topic_catalogue_find(client->path, name, &catalogue);
    if (rc == LEAT_OK && catalogue->missing > 0)
        rc = LEAT_ENOLOG;
    if (rc == LEAT_OK &&
        !(topic = topic_new(client, catalogue, catalogue->marker, catalogue->stem)))
        rc = LEAT_ENOMEM;
    if (rc == LEAT_OK) {
        topic_extend(topic, catalogue);
        if (leat_uuid_random(&random) == LEAT_OK) /* short-lived writers spread too */
            topic->sticky = leat_key_partition(&random, sizeof(random), topic->count);
        *ret_topic = topic;
    }
    free(catalogue);
    return rc;
}

int leat_topic_open_log(struct leat_client *client, uint32_t log, struct leat_topic **ret_topic)
{
    struct topic_catalogue *catalogue = NULL;
    struct leat_topic *topic = NULL;
    if (client_check_wait(client) != LEAT_OK)
        return client_check_wait(client);
    int rc = topic_catalogue_read(client->path, &catalogue);
    uint32_t row = rc == LEAT_OK ? client_catalogue_row(&catalogue->all, log) : LEAT_NO_ROW;
    if (rc == LEAT_OK && (log == 0 || row == LEAT_NO_ROW))
        rc = LEAT_ENOLOG;
    if (rc == LEAT_OK) {
        const struct leat_log_entry *entry = &catalogue->all.entries[row];
        topic = topic_new(client, catalogue, entry, entry->name);
    }
    free(catalogue);
    if (!topic)
        return rc == LEAT_OK ? LEAT_ENOMEM : rc;
    topic->is_log = true;
    topic->logs[topic->count++] = log;
    *ret_topic = topic;
    return LEAT_OK;
}

int topic_catalogue_of(const struct leat_topic *topic, struct topic_catalogue **catalogue)
{
    int rc = topic_catalogue_read(topic->client->path, catalogue);
    if (rc != LEAT_OK)
        return rc;
    uint32_t row = client_catalogue_row(&(*catalogue)->all, topic->log);
    return row != LEAT_NO_ROW && topic_select_row(*catalogue, row) ? LEAT_OK : LEAT_ENOLOG;
}

int topic_check_restored(struct leat_topic *topic)
{
    struct topic_catalogue *catalogue = NULL;
    if (!topic->was_restoring)
        return LEAT_OK;
    int rc = client_check_wait(topic->client);
    if (rc == LEAT_OK)
        rc = topic_catalogue_of(topic, &catalogue);
    if (rc == LEAT_OK)
        topic->was_restoring = is_half_restored(catalogue);
    free(catalogue);
    return rc == LEAT_OK && topic->was_restoring ? LEAT_EAGAIN : rc;
}

static bool added_have_leaders(const struct leat_topic *topic,
                               const struct topic_catalogue *catalogue)
{
    uint64_t deadline_ns = client_now_ns() + LEADERS_NS;
    for (uint32_t i = topic->count; i < catalogue->partitions; i++) {
        if (client_log_await(topic->client->path, catalogue->parts[i]->log, deadline_ns) != LEAT_OK)
            return false;
    }
    return true;
}

int leat_topic_refresh(struct leat_topic *topic)
{
    const struct leat_control_request request = client_request(LEAT_CONTROL_PARTITIONS, topic->log);
    struct topic_catalogue *catalogue = NULL;
    struct client_reply reply;
    if (client_check_wait(topic->client) != LEAT_OK)
        return client_check_wait(topic->client);
    int rc = client_logs_ask(topic->client->path, &request, NULL, CLIENT_REQUEST_NS, &reply);
    if (rc != LEAT_OK)
        return rc == LEAT_EINVAL ? 0 : rc; /* a node that does not know the request grows nothing */
    client_reply_close(&reply);
    if (topic->is_log || reply.head.position <= topic->count)
        return 0;
    rc = topic_catalogue_of(topic, &catalogue);
    if (rc == LEAT_OK && catalogue->missing == 0 && added_have_leaders(topic, catalogue)) {
        topic_extend(topic, catalogue);
        rc = 1;
    }
    free(catalogue);
    return rc;
}

void leat_topic_close(struct leat_topic *topic)
{
    if (topic && topic->has_calls)
        client_tasks_stop(topic->client, topic);
    if (topic)
        client_child_remove(&topic->child);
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

uint32_t leat_key_partition(const void *key, size_t length, uint32_t partitions)
{
    return partitions > 0 ? (leat_murmur2(key, length) & 0x7fffffff) % partitions : 0;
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

/* ---- waiting ---- */

bool topic_retries(struct leat_client *client, int error, uint64_t deadline_ns)
{
    if (error != LEAT_EAGAIN && error != LEAT_ENONODE && error != LEAT_EVERIFYING &&
        error != LEAT_ENOLEADER && error != LEAT_EDEADLINE && error != LEAT_ECLOSED)
        return false;
    (void)leat_poll(client, NULL, 0); /* it attaches again */
    return client->state != CLIENT_FAILED && client_may_wait(client) && topic_pause(deadline_ns);
}

int topic_log_end(struct leat_client *client, uint32_t log, uint64_t deadline_ns,
                  uint64_t *ret_position, uint64_t *ret_offset)
{
    int rc;
    CLIENT_KEEP_DEADLINE(deadline_ns);
    do
        rc = leat_tail(client, log, LEAT_ACK_DURABLE, ret_position, ret_offset);
    while (topic_retries(client, rc, deadline_ns));
    return rc == LEAT_EAGAIN || rc == LEAT_ENOLEADER ? LEAT_EDEADLINE : rc;
}
