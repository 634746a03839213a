/* SPDX-License-Identifier: Apache-2.0
 *
 * Folds the catalogue into rows: one for each plain log, topic and service. Partitions, images and
 * the logs of groups and consumers belong to the row of their parent. See top.h.
 */
#include <stdlib.h>
#include <string.h>

#include "leat/owner.h"
#include "top/top.h"

struct uuid_entry {
    char uuid[LEAT_UUID_BYTES];
    uint32_t index;
};

/* What the node has said. The table's logs have the catalogue's indexes. */
struct listing {
    struct client_catalogue catalogue;
    struct uuid_entry by_uuid[LEAT_LOGS_MAX];
    struct leat_topic_info topics[LEAT_LOGS_MAX];
    struct leat_group_entry groups[LEAT_LOGS_MAX];
    struct leat_consumer_entry consumers[LEAT_LOGS_MAX];
    size_t topic_count, group_count, consumer_count, service_count;
    const char *names[LEAT_LOGS_MAX];                     /* of topics */
    const struct listed_service *services[LEAT_LOGS_MAX]; /* of their topics */
};

static int uuid_compare(const void *one, const void *other)
{
    return strcmp(one, other);
}

static int id_compare(const void *key, const void *log)
{
    uint64_t id = *(const uint64_t *)key, other = ((const struct top_log *)log)->id;
    return (id > other) - (id < other);
}

struct top_log *top_table_log(const struct top_table *table, uint64_t id)
{
    return table->log_count == 0
               ? NULL
               : bsearch(&id, table->logs, table->log_count, sizeof(*table->logs), id_compare);
}

static uint32_t index_of(const struct listing *listing, const char *uuid)
{
    const struct uuid_entry *found =
        bsearch(uuid, listing->by_uuid, listing->catalogue.count, sizeof(*found), uuid_compare);
    return found ? found->index : TOP_NO_ROW;
}

static uint32_t parent_of(const struct listing *listing, uint32_t index)
{
    char uuid[LEAT_UUID_BYTES];
    leat_uuid_format(&listing->catalogue.labels[index].parent, uuid);
    return index_of(listing, uuid);
}

static int listing_read(struct listing *listing, const char *socket, struct top_table *table)
{
    listing->topics[0].size = sizeof(listing->topics[0]);
    int rc = client_catalogue_read(socket, &listing->catalogue);
    if (rc == LEAT_OK)
        rc = leat_topic_list(socket, listing->topics, LEAT_LOGS_MAX, &listing->topic_count);
    if (rc == LEAT_OK)
        rc = leat_groups(socket, listing->groups, LEAT_LOGS_MAX, &listing->group_count);
    if (rc == LEAT_OK)
        rc = leat_consumers(socket, listing->consumers, LEAT_LOGS_MAX, &listing->consumer_count);
    return rc == LEAT_OK ? survey_list(socket, &table->services, &listing->service_count) : rc;
}

static void listing_index(struct listing *listing, const struct top_table *table)
{
    const struct client_catalogue *catalogue = &listing->catalogue;
    for (uint32_t i = 0; i < catalogue->count; i++) {
        leat_uuid_format(&catalogue->labels[i].uuid, listing->by_uuid[i].uuid);
        listing->by_uuid[i].index = i;
    }
    qsort(listing->by_uuid, catalogue->count, sizeof(listing->by_uuid[0]), uuid_compare);
    for (size_t i = 0; i < listing->topic_count; i++) {
        uint32_t index = index_of(listing, listing->topics[i].uuid);
        if (index != TOP_NO_ROW)
            listing->names[index] = listing->topics[i].name;
    }
    for (size_t i = 0; i < listing->service_count * STORE_LOGS; i++) {
        const struct listed_service *service = &table->services[i / STORE_LOGS];
        uint32_t log = service->logs[i % STORE_LOGS].log;
        uint32_t index = log != 0 ? client_catalogue_row(catalogue, log) : LEAT_NO_ROW;
        uint32_t topic = index != LEAT_NO_ROW ? parent_of(listing, index) : TOP_NO_ROW;
        if (topic != TOP_NO_ROW)
            listing->services[topic] = service;
    }
}

static uint32_t row_add(struct top_table *table, enum top_kind kind, const char *name, uint32_t id)
{
    struct top_row *row = &table->rows[table->row_count];
    *row = (struct top_row){.kind = kind, .id = id};
    (void)snprintf(row->name, sizeof(row->name), "%s", name);
    for (unsigned i = 0; i < TOP_HISTORY; i++)
        row->history[i] = -1;
    return (uint32_t)table->row_count++;
}

static struct top_reader *reader_add(struct top_table *table, enum top_reader_kind kind,
                                     const char *name, uint32_t log, uint32_t row)
{
    struct top_reader *reader = &table->readers[table->reader_count++];
    *reader = (struct top_reader){.kind = kind, .log = log, .row = row};
    (void)snprintf(reader->name, sizeof(reader->name), "%s", name);
    return reader;
}

/* The first topic of a service adds its row. */
static uint32_t service_row(struct top_table *table, const struct listed_service *service,
                            uint32_t id)
{
    for (size_t i = 0; i < table->reader_count; i++) {
        if (table->readers[i].service == service)
            return table->readers[i].row;
    }
    uint32_t row = row_add(table, TOP_SERVICE, service->name, id);
    reader_add(table, TOP_READER_SERVICE, service->name, service->logs[STORE_CTL].log, row)
        ->service = service;
    return row;
}

/* Log 0 is the catalogue itself, and has no row. */
static void rows_add(struct top_table *table, const struct listing *listing)
{
    for (uint32_t i = 0; i < listing->catalogue.count; i++) {
        const struct leat_log_entry *entry = &listing->catalogue.entries[i];
        const struct leat_label_row *label = &listing->catalogue.labels[i];
        struct top_log *log = &table->logs[table->log_count++];
        *log = (struct top_log){.id = entry->log, .row = TOP_NO_ROW, .history = label->history};
        if (listing->services[i]) {
            log->row = service_row(table, listing->services[i], log->id);
        } else if (listing->names[i]) {
            log->row = row_add(table, TOP_TOPIC, listing->names[i], log->id);
        } else if (log->id != 0 &&
                   (label->role == LEAT_LOG_PLAIN || label->role == LEAT_LOG_SERVICE)) {
            log->row = row_add(table, TOP_LOG, entry->name, log->id);
            log->is_counted = true;
            if (strcmp(entry->name, LEAT_DECISIONS_LOG) == 0)
                table->kafka_log = log->id;
        }
    }
}

/* An image's parent is a partition, whose parent is a topic. */
static void children_fold(struct top_table *table, const struct listing *listing)
{
    for (uint32_t i = 0; i < table->log_count; i++) {
        struct top_log *log = &table->logs[i];
        uint32_t at = i;
        for (unsigned depth = 0; depth < 2 && at != TOP_NO_ROW && table->logs[at].row == TOP_NO_ROW;
             depth++)
            at = parent_of(listing, at);
        if (log->id == 0 || at == TOP_NO_ROW || table->logs[at].row == TOP_NO_ROW)
            continue;
        const struct listed_service *service = listing->services[at];
        log->row = table->logs[at].row;
        if (listing->catalogue.labels[i].role == LEAT_LOG_PARTITION)
            log->is_counted = !service || service->logs[STORE_IN].log == log->id;
        table->rows[log->row].partitions += log->is_counted;
    }
}

static void named_reader_add(struct top_table *table, enum top_reader_kind kind, const char *name,
                             uint32_t id)
{
    const struct top_log *log = top_table_log(table, id);
    if (log && log->row != TOP_NO_ROW && table->rows[log->row].kind != TOP_SERVICE)
        reader_add(table, kind, name, id, log->row);
}

/* A log with another history may have other records at the same offsets, and starts afresh. */
static void table_inherit(struct top_table *table, struct top_table *old)
{
    for (struct top_log *log = table->logs; log < table->logs + table->log_count; log++) {
        const struct top_log *before = top_table_log(old, log->id);
        if (!before || before->history != log->history)
            continue;
        log->sample = before->sample;
        log->figures = before->figures;
        log->cached_ns = before->cached_ns;
        if (log->row != TOP_NO_ROW && before->row != TOP_NO_ROW &&
            table->rows[log->row].id == log->id)
            memcpy(table->rows[log->row].history, old->rows[before->row].history,
                   sizeof(table->rows->history));
    }
}

int top_table_read(struct top_table *table, const char *socket)
{
    struct top_table fresh = {0};
    struct listing *listing = calloc(1, sizeof(*listing));
    int rc = listing ? listing_read(listing, socket, &fresh) : LEAT_ENOMEM;
    if (rc == LEAT_OK) {
        fresh.logs = calloc(listing->catalogue.count + 1, sizeof(*fresh.logs));
        fresh.rows = calloc(listing->catalogue.count + 1, sizeof(*fresh.rows));
        fresh.readers =
            calloc(listing->group_count + listing->consumer_count + listing->service_count + 1,
                   sizeof(*fresh.readers));
        rc = fresh.logs && fresh.rows && fresh.readers ? LEAT_OK : LEAT_ENOMEM;
    }
    if (rc == LEAT_OK) {
        listing_index(listing, &fresh);
        rows_add(&fresh, listing);
        children_fold(&fresh, listing);
        for (size_t i = 0; i < listing->group_count; i++)
            named_reader_add(&fresh, TOP_READER_GROUP, listing->groups[i].name,
                             listing->groups[i].log);
        for (size_t i = 0; i < listing->consumer_count; i++)
            named_reader_add(&fresh, TOP_READER_CONSUMER, listing->consumers[i].name,
                             listing->consumers[i].log);
        table_inherit(&fresh, table);
        top_table_free(table);
        *table = fresh;
    } else {
        top_table_free(&fresh);
    }
    free(listing);
    return rc;
}

void top_table_free(struct top_table *table)
{
    for (size_t i = 0; i < table->reader_count; i++)
        cJSON_Delete(table->readers[i].problems);
    free(table->logs);
    free(table->rows);
    free(table->readers);
    free(table->services);
    *table = (struct top_table){0};
}
