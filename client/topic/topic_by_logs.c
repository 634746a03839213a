/* SPDX-License-Identifier: Apache-2.0
 *
 * Completes a topic that release 0.2.0 began to create one log at a time. It made the marker and
 * then the partitions in ascending order, and deleted the partitions in that order too. A half-made
 * topic thus lacks its last partitions, and a half-deleted one its first. Only the former is
 * completed. Any thread. Tests: tests/compat/test_data.py.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "topic/topic_private.h"

int topic_log_delete(const char *socket, uint32_t log, const struct topic_why *why)
{
    uint64_t deadline_ns = client_now_ns() + TOPIC_CHANGE_NS;
    int rc;
    do
        rc = leat_log_delete(socket, log, why->text, why->bytes);
    while (rc == LEAT_EAGAIN && topic_pause(deadline_ns));
    return rc == LEAT_ENOLOG ? LEAT_OK : rc;
}

struct creation {
    const char *socket;
    const struct leat_log_entry *settings;
    uint32_t partitions, replicas;
    uint64_t deadline_ns;
    struct topic_why why;
    struct topic_catalogue *catalogue;
    uint32_t marker_log; /* that this call completes; 0: it has seen none yet */
};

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

/* Partition 0 is the model for the others, so concurrent and repeated calls agree. */
static int create_partition(struct creation *creation, uint32_t partition)
{
    struct leat_log_entry log =
        partition > 0 ? *creation->catalogue->parts[0] : *creation->settings;
    leat_name_partition(creation->settings->name, partition, log.name);
    uint32_t made;
    return leat_log_create_replicas(creation->socket, &log, creation->replicas,
                                    topic_time_left(creation->deadline_ns), &made,
                                    creation->why.text, creation->why.bytes);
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
    if (marker->owner_uid != 0 && marker->owner_uid != geteuid())
        return topic_explain(&creation->why, LEAT_EEXISTS,
                             "a topic named '%s' exists already, and belongs to user %" PRIu32,
                             name, marker->owner_uid);
    if (next + catalogue->missing != catalogue->partitions)
        return topic_explain(&creation->why, LEAT_EEXISTS,
                             "the topic '%s' is partly deleted: delete it first", name);
    return LEAT_OK;
}

/* Makes the next log. Returns 1 to be called again, 0 if the topic is complete, or an error. */
static int create_step(struct creation *creation)
{
    const char *name = creation->settings->name;
    uint32_t next = 0;
    int rc = topic_catalogue_read(creation->socket, &creation->catalogue);
    if (rc != LEAT_OK)
        return rc;
    const struct topic_catalogue *catalogue = creation->catalogue;
    uint32_t marker_log = topic_select(creation->catalogue, name) ? catalogue->marker->log : 0;
    if (marker_log == 0 || (creation->marker_log != 0 && creation->marker_log != marker_log))
        return topic_explain(&creation->why, LEAT_ENOTFOUND,
                             "the topic '%s' was deleted while it was being created", name);
    creation->marker_log = marker_log;
    while (next < catalogue->partitions && catalogue->parts[next])
        next++;
    rc = check_claim(creation, next);
    if (rc != LEAT_OK || catalogue->missing == 0 ||
        (rc = check_name_is_free(creation, next)) != LEAT_OK)
        return rc;
    rc = create_partition(creation, next);
    if (rc == LEAT_EEXISTS || rc == LEAT_EAGAIN) /* a concurrent call, or this node lags */
        return topic_pause(creation->deadline_ns) ? 1 : LEAT_EDEADLINE;
    return rc == LEAT_OK ? 1 : rc;
}

int topic_complete(const char *socket, const struct leat_log_entry *settings, uint32_t partitions,
                   uint32_t replicas, uint64_t deadline_ns, const struct topic_why *why)
{
    struct creation creation = {.socket = socket,
                                .settings = settings,
                                .partitions = partitions,
                                .replicas = replicas,
                                .deadline_ns = deadline_ns,
                                .why = *why};
    int rc = create_step(&creation);
    while (rc > 0)
        rc = create_step(&creation);
    free(creation.catalogue);
    return rc;
}
