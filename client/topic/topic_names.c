/* SPDX-License-Identifier: Apache-2.0
 *
 * The names of a topic's logs, and the topics and consumers in a copy of the catalogue. See
 * topic_private.h for the rules. Any thread.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "topic/topic_private.h"

#define MARKER       ".topic-"
#define SOURCE_BYTES 16u /* of a topic's or log's name within a consumer's */

_Static_assert(LEAT_TOPIC_NAME_BYTES + sizeof(MARKER "512") - 1 == LEAT_LOG_NAME_BYTES,
               "a marker's name fits");
_Static_assert(SOURCE_BYTES + sizeof(".tc.") - 1 + LEAT_CONSUMER_NAME_BYTES == LEAT_LOG_NAME_BYTES,
               "a consumer's name fits");

/* ---- names ---- */

bool topic_name_is_legal(const char *name, size_t bytes_max, const char *others)
{
    size_t length = strnlen(name, bytes_max);
    for (size_t i = 0; i < length; i++) {
        char c = name[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!is_letter && (i == 0 || !((c >= '0' && c <= '9') || strchr(others, c))))
            return false;
    }
    return length > 0 && length < bytes_max;
}

static void name_numbered(const char *topic, const char *infix, uint32_t number,
                          char ret_name[LEAT_LOG_NAME_BYTES])
{
    memset(ret_name, 0, LEAT_LOG_NAME_BYTES);
    int length = snprintf(ret_name, LEAT_LOG_NAME_BYTES, "%s%s%" PRIu32, topic, infix, number);
    LEAT_ASSERT(length < (int)LEAT_LOG_NAME_BYTES);
}

void topic_marker_name(const char *topic, uint32_t partitions, char ret_name[LEAT_LOG_NAME_BYTES])
{
    name_numbered(topic, MARKER, partitions, ret_name);
}

void topic_partition_name(const char *topic, uint32_t partition, char ret_name[LEAT_LOG_NAME_BYTES])
{
    name_numbered(topic, ".", partition, ret_name);
}

/* The inverse of name_numbered(). UINT32_MAX: the name is not of that form. */
static uint32_t name_number(const char *name, const char *topic, const char *infix)
{
    if (strncmp(name, topic, strlen(topic)) != 0)
        return UINT32_MAX;
    name += strlen(topic);
    if (strncmp(name, infix, strlen(infix)) != 0)
        return UINT32_MAX;
    name += strlen(infix);
    size_t digits = strspn(name, "0123456789");
    if (digits == 0 || digits > 3 || name[digits] != 0 || (digits > 1 && name[0] == '0'))
        return UINT32_MAX;
    return (uint32_t)strtoul(name, NULL, 10);
}

uint32_t topic_marker_count(const struct leat_log_entry *entry, const char *topic)
{
    uint32_t count = name_number(entry->name, topic, MARKER);
    return count <= LEAT_TOPIC_PARTITIONS && strlen(topic) < LEAT_TOPIC_NAME_BYTES ? count : 0;
}

uint32_t topic_partition_number(const struct leat_log_entry *entry, const char *topic)
{
    return name_number(entry->name, topic, ".");
}

uint32_t topic_of_marker(const struct leat_log_entry *entry, char ret_topic[LEAT_LOG_NAME_BYTES])
{
    const char *dot = strrchr(entry->name, '.');
    if (!dot)
        return 0;
    memset(ret_topic, 0, LEAT_LOG_NAME_BYTES);
    memcpy(ret_topic, entry->name, (size_t)(dot - entry->name));
    return topic_marker_count(entry, ret_topic);
}

/* A long source name is replaced by its beginning and its hash. No name that is kept is as long. */
void consumer_log_name(const char *source, bool is_log, const char *consumer,
                       char ret_name[LEAT_LOG_NAME_BYTES])
{
    char shortened[SOURCE_BYTES + 1];
    if (strlen(source) >= SOURCE_BYTES) {
        (void)snprintf(shortened, sizeof(shortened), "%.7s-%08" PRIx32, source,
                       leat_key_partition(source, strlen(source), UINT32_MAX));
        source = shortened;
    }
    memset(ret_name, 0, LEAT_LOG_NAME_BYTES);
    (void)snprintf(ret_name, LEAT_LOG_NAME_BYTES, "%.16s.%cc.%.27s", source, is_log ? 'l' : 't',
                   consumer);
}

const char *consumer_name_in(const struct leat_log_entry *entry)
{
    const char *dot = strrchr(entry->name, '.');
    if (entry->segment_bytes != CONSUMER_SEGMENT_BYTES ||
        entry->entry_bytes_max != CONSUMER_ENTRY_BYTES || !dot || dot - entry->name < 4 ||
        (strncmp(dot - 3, ".tc", 3) != 0 && strncmp(dot - 3, ".lc", 3) != 0))
        return NULL;
    return topic_name_is_legal(dot + 1, LEAT_CONSUMER_NAME_BYTES, "-_") ? dot + 1 : NULL;
}

const char *consumer_name_of(const struct leat_log_entry *entry, const char *source, bool is_log)
{
    char expected[LEAT_LOG_NAME_BYTES];
    const char *consumer = consumer_name_in(entry);
    if (!consumer)
        return NULL;
    consumer_log_name(source, is_log, consumer, expected);
    return strcmp(expected, entry->name) == 0 ? consumer : NULL;
}

/* ---- the catalogue ---- */

int topic_catalogue_read(const char *socket, struct topic_catalogue **catalogue)
{
    if (!*catalogue && !(*catalogue = malloc(sizeof(**catalogue))))
        return LEAT_ENOMEM;
    (*catalogue)->marker = NULL;
    int rc = leat_logs(socket, (*catalogue)->entries, LEAT_LOGS_MAX, &(*catalogue)->count);
    return rc == LEAT_OK && (*catalogue)->count > LEAT_LOGS_MAX ? LEAT_EPROTO : rc;
}

const struct leat_log_entry *topic_catalogue_named(const struct topic_catalogue *catalogue,
                                                   const char *name)
{
    for (size_t i = 0; i < catalogue->count; i++) {
        if (strcmp(catalogue->entries[i].name, name) == 0)
            return &catalogue->entries[i];
    }
    return NULL;
}

bool topic_select(struct topic_catalogue *catalogue, const char *name)
{
    const struct leat_log_entry *entry = catalogue->entries, *end = entry + catalogue->count;
    while (entry < end && topic_marker_count(entry, name) == 0)
        entry++;
    catalogue->marker = entry < end ? entry : NULL;
    if (!catalogue->marker)
        return false;
    catalogue->partitions = catalogue->missing = topic_marker_count(entry, name);
    memset(catalogue->parts, 0, sizeof(catalogue->parts));
    for (entry = catalogue->entries; entry < end; entry++) {
        uint32_t partition = topic_partition_number(entry, name);
        if (partition >= catalogue->partitions || entry->owner_uid != catalogue->marker->owner_uid)
            continue;
        catalogue->parts[partition] = entry;
        catalogue->missing--;
    }
    return true;
}

int topic_catalogue_find(const char *socket, const char *name, struct topic_catalogue **catalogue)
{
    int rc = topic_catalogue_read(socket, catalogue);
    if (rc != LEAT_OK || (topic_select(*catalogue, name) && (*catalogue)->missing == 0))
        return rc;
    client_logs_refresh(socket);
    rc = topic_catalogue_read(socket, catalogue);
    return rc != LEAT_OK || topic_select(*catalogue, name) ? rc : LEAT_ENOTFOUND;
}

/* ---- listing ---- */

/* Selects the topic whose marker is `entry`, and writes its name. False: there is none. */
static bool topic_select_marker(struct topic_catalogue *catalogue,
                                const struct leat_log_entry *entry,
                                char ret_name[LEAT_LOG_NAME_BYTES])
{
    return topic_of_marker(entry, ret_name) > 0 && topic_select(catalogue, ret_name) &&
           catalogue->marker == entry;
}

static struct leat_topic_entry topic_entry(const struct topic_catalogue *catalogue,
                                           const char *name)
{
    struct leat_topic_entry entry = {.partitions = catalogue->partitions,
                                     .missing = catalogue->missing};
    uint32_t first = 0;
    while (first < catalogue->partitions && !catalogue->parts[first])
        first++;
    entry.settings = *(first < catalogue->partitions ? catalogue->parts[first] : catalogue->marker);
    (void)snprintf(entry.name, sizeof(entry.name), "%s", name);
    return entry;
}

int leat_topics(const char *socket, struct leat_topic_entry *entries, size_t max, size_t *ret_count)
{
    struct topic_catalogue *catalogue = NULL;
    char name[LEAT_LOG_NAME_BYTES];
    size_t count = 0;
    int rc = topic_catalogue_read(socket, &catalogue);
    for (size_t i = 0; rc == LEAT_OK && i < catalogue->count; i++) {
        if (topic_select_marker(catalogue, &catalogue->entries[i], name) && count++ < max)
            entries[count - 1] = topic_entry(catalogue, name);
    }
    if (rc == LEAT_OK)
        *ret_count = count;
    free(catalogue);
    return rc;
}

int leat_topic_find(const char *socket, const char *name, struct leat_topic_entry *ret_entry,
                    uint32_t *logs, size_t max)
{
    struct topic_catalogue *catalogue = NULL;
    int rc = topic_catalogue_find(socket, name, &catalogue);
    if (rc == LEAT_OK) {
        *ret_entry = topic_entry(catalogue, name);
        for (uint32_t i = 0; i < catalogue->partitions && i < max; i++)
            logs[i] = catalogue->parts[i] ? catalogue->parts[i]->log : 0;
    }
    free(catalogue);
    return rc;
}

static struct leat_consumer_entry consumer_entry(struct topic_catalogue *catalogue,
                                                 const struct leat_log_entry *log)
{
    struct leat_consumer_entry entry = {.log = log->log, .owner_uid = log->owner_uid};
    char topic[LEAT_LOG_NAME_BYTES];
    (void)snprintf(entry.name, sizeof(entry.name), "%s", consumer_name_in(log));
    for (size_t i = 0; i < catalogue->count; i++) {
        const struct leat_log_entry *source = &catalogue->entries[i];
        if (consumer_name_of(log, source->name, true)) {
            memcpy(entry.source, source->name, sizeof(entry.source));
            entry.source_log = source->log;
        } else if (topic_select_marker(catalogue, source, topic) &&
                   consumer_name_of(log, topic, false)) {
            memcpy(entry.source, topic, sizeof(entry.source));
        }
    }
    return entry;
}

int leat_consumers(const char *socket, struct leat_consumer_entry *entries, size_t max,
                   size_t *ret_count)
{
    struct topic_catalogue *catalogue = NULL;
    size_t count = 0;
    int rc = topic_catalogue_read(socket, &catalogue);
    for (size_t i = 0; rc == LEAT_OK && i < catalogue->count; i++) {
        if (consumer_name_in(&catalogue->entries[i]) && count++ < max)
            entries[count - 1] = consumer_entry(catalogue, &catalogue->entries[i]);
    }
    if (rc == LEAT_OK)
        *ret_count = count;
    free(catalogue);
    return rc;
}
