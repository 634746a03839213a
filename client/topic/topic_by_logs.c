/* SPDX-License-Identifier: Apache-2.0
 *
 * Creates, changes and deletes a topic, one log at a time, below feature level 4 (topic_private.h).
 * Any thread. Tests: tests/compat/test_upgrade.py.
 *
 * Creating makes the marker and then the partitions in ascending order. Deleting removes the
 * partitions in ascending order and the marker last. A half-made topic thus lacks its last
 * partitions, and a half-deleted one its first. Creating completes only the former.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "topic/topic_private.h"

/* ---- deleting ---- */

int topic_log_delete(const char *socket, uint32_t log, const struct topic_why *why)
{
    uint64_t deadline_ns = client_now_ns() + TOPIC_CHANGE_NS;
    int rc;
    do
        rc = leat_log_delete(socket, log, why->text, why->bytes);
    while (rc == LEAT_EAGAIN && topic_pause(deadline_ns));
    return rc == LEAT_ENOLOG ? LEAT_OK : rc;
}

/* Consumers and surplus markers may be other users' logs. Those stay, and count for nothing. */
int topic_delete_by_logs(const char *socket, const struct topic_catalogue *catalogue,
                         const struct topic_why *why)
{
    const char *name = catalogue->stem;
    int rc = LEAT_OK;
    for (uint32_t i = 0; i < catalogue->partitions && rc == LEAT_OK; i++) {
        if (catalogue->parts[i])
            rc = topic_log_delete(socket, catalogue->parts[i]->log, why);
    }
    const struct leat_log_entry *end = catalogue->all.entries + catalogue->all.count;
    for (const struct leat_log_entry *log = catalogue->all.entries; log < end && rc == LEAT_OK;
         log++) {
        if (consumer_name_of(log, name, false) ||
            (log != catalogue->marker && topic_marker_count(log, name) > 0))
            rc = topic_log_delete(socket, log->log, why);
        rc = rc == LEAT_EPERM ? LEAT_OK : rc;
    }
    return rc == LEAT_OK ? topic_log_delete(socket, catalogue->marker->log, why) : rc;
}

/* ---- changing ---- */

int topic_configure_by_logs(const char *socket, const struct topic_catalogue *catalogue,
                            const struct leat_log_entry *retention, const struct topic_why *why)
{
    int rc = LEAT_OK;
    for (uint32_t i = 0; rc == LEAT_OK && i < catalogue->partitions; i++) {
        if (catalogue->parts[i])
            rc = leat_log_configure(socket, catalogue->parts[i]->log, retention->retention_bytes,
                                    retention->retention_ns, why->text, why->bytes);
    }
    return rc;
}

/* The marker has the grants too, so that an administrator can delete it. */
int topic_allow_by_logs(const char *socket, const struct topic_catalogue *catalogue,
                        const struct leat_grant *grants, unsigned count,
                        const struct topic_why *why)
{
    int rc = LEAT_OK;
    for (uint32_t i = 0; rc == LEAT_OK && i <= catalogue->partitions; i++) {
        const struct leat_log_entry *log =
            i < catalogue->partitions ? catalogue->parts[i] : catalogue->marker;
        if (log)
            rc = leat_log_allow(socket, log->log, grants, count, why->text, why->bytes);
    }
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
    leat_name_partition(creation->settings->name, partition, name);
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
    leat_name_marker(creation->settings->name, creation->partitions, false, marker.name);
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
    leat_name_partition(creation->settings->name, partition, log.name);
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
        (void)topic_delete_by_logs(creation->socket, catalogue, &silent);
}

int topic_create_by_logs(const char *socket, const struct leat_log_entry *settings,
                         uint32_t partitions, uint32_t replicas, uint64_t deadline_ns,
                         const struct topic_why *why)
{
    struct creation creation = {.socket = socket,
                                .settings = settings,
                                .partitions = partitions,
                                .replicas = replicas,
                                .deadline_ns = deadline_ns,
                                .why = *why};
    int rc = create_step(&creation, true);
    while (rc > 0)
        rc = create_step(&creation, false);
    if (rc != LEAT_OK)
        create_tidy(&creation, rc);
    free(creation.catalogue);
    return rc;
}
