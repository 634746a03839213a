/* SPDX-License-Identifier: Apache-2.0
 *
 * Creates, changes and deletes a topic, one log at a time (topic_private.h). Any thread.
 *
 * Creating makes the marker and then the partitions in ascending order. Deleting removes the
 * partitions in ascending order and the marker last. A half-made topic thus lacks its last
 * partitions, and a half-deleted one its first. Creating completes only the former.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "topic/topic_private.h"

#define PARTITION_SEGMENT_BYTES (4 * TOPIC_MIB)
#define PARTITION_ARENA_BYTES   (16 * TOPIC_MIB)
#define BUSY_NS                 (12000 * CLIENT_MS) /* for a node that makes other changes */

int topic_explain(const struct topic_why *why, int error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (why->text && why->bytes > 0)
        (void)vsnprintf(why->text, why->bytes, format, arguments);
    va_end(arguments);
    return error;
}

bool topic_pause(uint64_t deadline_ns)
{
    nanosleep(&(struct timespec){.tv_nsec = 5 * CLIENT_MS}, NULL);
    return client_now_ns() < deadline_ns;
}

/* ---- deleting ---- */

int topic_log_delete(const char *socket, uint32_t log, const struct topic_why *why)
{
    uint64_t deadline_ns = client_now_ns() + BUSY_NS;
    int rc;
    do
        rc = leat_log_delete(socket, log, why->text, why->bytes);
    while (rc == LEAT_EAGAIN && topic_pause(deadline_ns));
    return rc == LEAT_ENOLOG ? LEAT_OK : rc;
}

/* Consumers and surplus markers may be other users' logs. Those stay, and count for nothing. */
static int topic_delete_selected(const char *socket, const struct topic_catalogue *catalogue,
                                 const char *name, const struct topic_why *why)
{
    int rc = LEAT_OK;
    for (uint32_t i = 0; i < catalogue->partitions && rc == LEAT_OK; i++) {
        if (catalogue->parts[i])
            rc = topic_log_delete(socket, catalogue->parts[i]->log, why);
    }
    const struct leat_log_entry *end = catalogue->entries + catalogue->count;
    for (const struct leat_log_entry *log = catalogue->entries; log < end && rc == LEAT_OK; log++) {
        if (consumer_name_of(log, name, false) ||
            (log != catalogue->marker && topic_marker_count(log, name) > 0))
            rc = topic_log_delete(socket, log->log, why);
        rc = rc == LEAT_EPERM ? LEAT_OK : rc;
    }
    return rc == LEAT_OK ? topic_log_delete(socket, catalogue->marker->log, why) : rc;
}

static int topic_find_to_change(const char *socket, const char *name,
                                struct topic_catalogue **catalogue, const struct topic_why *why)
{
    topic_explain(why, LEAT_OK, "%s", "");
    client_logs_refresh(socket); /* a consumer may be new */
    int rc = topic_catalogue_read(socket, catalogue);
    if (rc == LEAT_OK && !topic_select(*catalogue, name))
        return topic_explain(why, LEAT_ENOTFOUND, "no topic is named '%s'", name);
    return rc;
}

int leat_topic_delete(const char *socket, const char *name, char *explanation,
                      size_t explanation_bytes)
{
    const struct topic_why why = {explanation, explanation_bytes};
    struct topic_catalogue *catalogue = NULL;
    int rc = topic_find_to_change(socket, name, &catalogue, &why);
    if (rc == LEAT_OK)
        rc = topic_delete_selected(socket, catalogue, name, &why);
    free(catalogue);
    return rc;
}

/* ---- changing ---- */

int leat_topic_configure(const char *socket, const char *name, uint64_t retention_bytes,
                         uint64_t retention_ns, char *explanation, size_t explanation_bytes)
{
    const struct topic_why why = {explanation, explanation_bytes};
    struct topic_catalogue *catalogue = NULL;
    int rc = topic_find_to_change(socket, name, &catalogue, &why);
    for (uint32_t i = 0; rc == LEAT_OK && i < catalogue->partitions; i++) {
        if (catalogue->parts[i])
            rc = leat_log_configure(socket, catalogue->parts[i]->log, retention_bytes, retention_ns,
                                    explanation, explanation_bytes);
    }
    free(catalogue);
    return rc;
}

/* The marker has the grants too, so that an administrator can delete it. */
int leat_topic_allow(const char *socket, const char *name, const struct leat_grant *grants,
                     unsigned count, char *explanation, size_t explanation_bytes)
{
    const struct topic_why why = {explanation, explanation_bytes};
    struct topic_catalogue *catalogue = NULL;
    int rc = topic_find_to_change(socket, name, &catalogue, &why);
    for (uint32_t i = 0; rc == LEAT_OK && i <= catalogue->partitions; i++) {
        const struct leat_log_entry *log =
            i < catalogue->partitions ? catalogue->parts[i] : catalogue->marker;
        if (log)
            rc = leat_log_allow(socket, log->log, grants, count, explanation, explanation_bytes);
    }
    free(catalogue);
    return rc;
}

/* ---- creating ---- */

struct creation {
    const char *socket;
    const struct leat_log_entry *settings;
    uint32_t partitions, replicas;
    uint64_t deadline_ns;
    struct topic_why why;
    struct topic_catalogue *catalogue;
    uint32_t marker_log; /* that this call completes; 0: it has seen none yet */
    uint32_t made_marker_log;
    uint32_t made_log; /* the last log that this call made */
};

static int create_log(struct creation *creation, const struct leat_log_entry *settings)
{
    return leat_log_create_replicas(creation->socket, settings, creation->replicas,
                                    topic_time_left(creation->deadline_ns), &creation->made_log,
                                    creation->why.text, creation->why.bytes);
}

static int check_name_is_free(const struct creation *creation, uint32_t partition)
{
    char name[LEAT_LOG_NAME_BYTES];
    topic_partition_name(creation->settings->name, partition, name);
    const struct leat_log_entry *other = topic_catalogue_named(creation->catalogue, name);
    if (!other)
        return LEAT_OK;
    return topic_explain(&creation->why, LEAT_EEXISTS,
                         "the log '%s' of user %" PRIu32 " has the name of a partition: delete "
                         "that log, or choose another name",
                         name, other->owner_uid);
}

static int create_marker(struct creation *creation)
{
    struct leat_log_entry marker = {.segment_bytes = TOPIC_MIB, .retention_bytes = 2 * TOPIC_MIB};
    topic_marker_name(creation->settings->name, creation->partitions, marker.name);
    memcpy(marker.grants, creation->settings->grants, sizeof(marker.grants));
    int rc = create_log(creation, &marker);
    if (rc == LEAT_OK)
        creation->made_marker_log = creation->made_log;
    return rc;
}

/* Partition 0 is the model for the others, so concurrent and repeated calls agree. */
static int create_partition(struct creation *creation, uint32_t partition)
{
    struct leat_log_entry log =
        partition > 0 ? *creation->catalogue->parts[0] : *creation->settings;
    if (log.segment_bytes == 0)
        log.segment_bytes = log.arena_bytes == 0 || log.arena_bytes >= 2 * PARTITION_SEGMENT_BYTES
                                ? PARTITION_SEGMENT_BYTES
                                : TOPIC_MIB;
    if (log.arena_bytes == 0 && 2 * log.segment_bytes < PARTITION_ARENA_BYTES)
        log.arena_bytes = PARTITION_ARENA_BYTES;
    topic_partition_name(creation->settings->name, partition, log.name);
    return create_log(creation, &log);
}

/* May this call complete the selected topic? `next` is its first missing partition. */
static int check_claim(const struct creation *creation, uint32_t next)
{
    const struct topic_catalogue *catalogue = creation->catalogue;
    const struct leat_log_entry *marker = catalogue->marker;
    const char *name = creation->settings->name;
    if (catalogue->partitions != creation->partitions)
        return topic_explain(&creation->why, LEAT_EEXISTS,
                             "a topic named '%s' exists already, with %" PRIu32 " partitions", name,
                             catalogue->partitions);
    if (marker->log != creation->made_marker_log && marker->owner_uid != 0 &&
        marker->owner_uid != geteuid())
        return topic_explain(&creation->why, LEAT_EEXISTS,
                             "a topic named '%s' exists already, and belongs to user %" PRIu32,
                             name, marker->owner_uid);
    if (next + catalogue->missing != catalogue->partitions)
        return topic_explain(&creation->why, LEAT_EEXISTS,
                             "the topic '%s' is partly deleted: delete it first", name);
    return LEAT_OK;
}

/* Makes the next log. Returns 1 to be called again, 0 if the topic is complete, or an error. */
static int create_step(struct creation *creation, bool is_first)
{
    const char *name = creation->settings->name;
    uint32_t next = 0;
    int rc = topic_catalogue_read(creation->socket, &creation->catalogue);
    if (rc != LEAT_OK)
        return rc;
    const struct topic_catalogue *catalogue = creation->catalogue;
    uint32_t marker_log = topic_select(creation->catalogue, name) ? catalogue->marker->log : 0;
    if (creation->marker_log != 0 && creation->marker_log != marker_log)
        return topic_explain(&creation->why, LEAT_ENOTFOUND,
                             "the topic '%s' was deleted while it was being created", name);
    creation->marker_log = marker_log;
    if (marker_log == 0) {
        for (uint32_t i = 0; i < creation->partitions && rc == LEAT_OK; i++)
            rc = check_name_is_free(creation, i);
    } else {
        while (next < catalogue->partitions && catalogue->parts[next])
            next++;
        rc = check_claim(creation, next);
        if (rc == LEAT_OK && catalogue->missing == 0 && is_first)
            return topic_explain(&creation->why, LEAT_EEXISTS, "a topic named '%s' exists already",
                                 name);
        if (rc == LEAT_OK && catalogue->missing == 0)
            return 0;
        if (rc == LEAT_OK)
            rc = check_name_is_free(creation, next);
    }
    if (rc != LEAT_OK)
        return rc;
    rc = marker_log == 0 ? create_marker(creation) : create_partition(creation, next);
    if (rc == LEAT_EEXISTS || rc == LEAT_EAGAIN) /* a concurrent call, or this node lags */
        return topic_pause(creation->deadline_ns) ? 1 : LEAT_EDEADLINE;
    return rc == LEAT_OK ? 1 : rc;
}

static bool is_member(const struct topic_catalogue *catalogue, uint32_t log)
{
    for (uint32_t i = 0; catalogue->marker && i < catalogue->partitions; i++) {
        if (catalogue->parts[i] && catalogue->parts[i]->log == log)
            return true;
    }
    return catalogue->marker && catalogue->marker->log == log;
}

/* Removes a log of this call that belongs to no topic, and a refused topic that this call began. */
static void create_tidy(struct creation *creation, int error)
{
    const struct topic_why silent = {0};
    const char *name = creation->settings->name;
    if (creation->made_log == 0 || error == LEAT_EDEADLINE || error == LEAT_ECLOSED ||
        error == LEAT_ENONODE ||
        topic_catalogue_read(creation->socket, &creation->catalogue) != LEAT_OK)
        return;
    const struct topic_catalogue *catalogue = creation->catalogue;
    bool exists = topic_select(creation->catalogue, name);
    if (!is_member(catalogue, creation->made_log))
        (void)topic_log_delete(creation->socket, creation->made_log, &silent);
    if (exists && catalogue->marker->log == creation->made_marker_log && catalogue->missing > 0)
        (void)topic_delete_selected(creation->socket, catalogue, name, &silent);
}

static int create_check(const struct creation *creation)
{
    const char *name = creation->settings->name;
    uint32_t level;
    if (!topic_name_is_legal(name, LEAT_TOPIC_NAME_BYTES, "-._"))
        return topic_explain(&creation->why, LEAT_EINVAL,
                             "the name is '%.47s', expected a letter, then letters, digits, '-', "
                             "'.' or '_', at most %u in all",
                             name, LEAT_TOPIC_NAME_BYTES - 1);
    if (creation->partitions == 0 || creation->partitions > LEAT_TOPIC_PARTITIONS)
        return topic_explain(&creation->why, LEAT_EINVAL,
                             "the number of partitions is %" PRIu32 ", expected 1 to %u",
                             creation->partitions, LEAT_TOPIC_PARTITIONS);
    int rc =
        leat_cluster_upgrade(creation->socket, &level, creation->why.text, creation->why.bytes);
    if (rc == LEAT_EPERM)
        topic_explain(&creation->why, rc,
                      "topics need feature level 3: an operator must run 'leat node upgrade'");
    return rc;
}

int leat_topic_create(const char *socket, const struct leat_log_entry *settings,
                      uint32_t partitions, uint32_t replicas, uint64_t timeout_ns,
                      char *explanation, size_t explanation_bytes)
{
    struct creation creation = {.socket = socket,
                                .settings = settings,
                                .partitions = partitions,
                                .replicas = replicas,
                                .deadline_ns = client_deadline(client_now_ns(), timeout_ns),
                                .why = {explanation, explanation_bytes}};
    int rc = create_check(&creation);
    if (rc != LEAT_OK)
        return rc;
    topic_explain(&creation.why, LEAT_OK, "%s", "");
    client_logs_refresh(socket);
    rc = create_step(&creation, true);
    while (rc > 0)
        rc = create_step(&creation, false);
    if (rc != LEAT_OK)
        create_tidy(&creation, rc);
    free(creation.catalogue);
    return rc;
}
