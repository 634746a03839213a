/* SPDX-License-Identifier: Apache-2.0
 *
 * A group's log (group_private.h). Only its last record counts, so size retention bounds it.
 * Tests: tests/system/topics/test_groups.py, tests/sim/.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "append/txn_private.h"
#include "group/group_private.h"
#include "leat/admin.h"

#define ENTRY_BYTES     (32u << 10)
#define RETENTION_BYTES (4 * TOPIC_MIB)

_Static_assert(GROUP_RECORD_BYTES_MAX + 56 + 48 + 16 * (size_t)LEAT_TXN_LOGS <= ENTRY_BYTES,
               "a state fits a transaction's part");

/* ---- finding and creating ---- */

static const struct leat_log_entry *group_entry(const struct topic_catalogue *catalogue,
                                                const char *name)
{
    const struct client_catalogue *all = &catalogue->all;
    const struct leat_uuid *topic = &topic_label_of(catalogue, catalogue->marker)->uuid;
    for (uint32_t i = 0; i < all->count; i++) {
        if (all->labels[i].role != LEAT_LABEL_GROUP ||
            !leat_uuid_equal(&all->labels[i].parent, topic))
            continue;
        const struct leat_title_row *title = client_catalogue_title(all, all->entries[i].log);
        if (title && strcmp(title->name, name) == 0)
            return &all->entries[i];
    }
    return NULL;
}

/* A group must not judge its offsets by half of a log, nor take the place of one that is restored.
 */
static int check_not_restoring(const struct topic_catalogue *catalogue,
                               const struct leat_log_entry *group, const struct topic_why *why)
{
    for (uint32_t i = 0; i <= catalogue->partitions; i++) {
        const struct leat_log_entry *log = i < catalogue->partitions ? catalogue->parts[i] : group;
        if (log && leat_is_restoring(log->retention_ns))
            return topic_explain(why, LEAT_EAGAIN, "the log '%s' is being restored", log->name);
    }
    return LEAT_OK;
}

/* A stranger's log could make the members skip or repeat records. */
static int check_owner(const struct leat_topic *topic, const struct leat_log_entry *group,
                       const struct topic_why *why)
{
    uint32_t owner = group->owner_uid;
    if (owner == 0 || owner == geteuid() || owner == topic->owner_uid)
        return LEAT_OK;
    return topic_explain(why, LEAT_EPERM,
                         "the group belongs to user %" PRIu32 ": choose another name", owner);
}

/* The topic's owner may administer the log. */
static int log_create(struct group_log *log, const struct leat_topic *topic, const char *name,
                      const struct topic_catalogue *catalogue, uint64_t deadline_ns,
                      const struct topic_why *why)
{
    const struct leat_uuid *parent = &topic_label_of(catalogue, catalogue->marker)->uuid;
    struct leat_topic_request request = {.label = {.role = LEAT_LABEL_GROUP, .parent = *parent}};
    struct leat_log_entry settings = {.segment_bytes = TOPIC_MIB,
                                      .entry_bytes_max = ENTRY_BYTES,
                                      .retention_bytes = RETENTION_BYTES};
    memcpy(request.title.name, name, strlen(name) + 1);
    leat_name_group(topic->name, parent, name, settings.name);
    if (topic->owner_uid != 0 && topic->owner_uid != geteuid())
        settings.grants[0] =
            (struct leat_grant){LEAT_GRANT_USER, topic->owner_uid, LEAT_MAY_READ | LEAT_MAY_ADMIN};
    return client_log_create_labelled(topic->client->path, &settings, true, &request,
                                      topic_time_left(deadline_ns), &log->id, why->text,
                                      why->bytes);
}

static int log_find(struct group_log *log, const struct leat_topic *topic, const char *name,
                    bool creates, uint64_t deadline_ns, const struct topic_why *why)
{
    struct topic_catalogue *catalogue = NULL;
    int rc = topic_catalogue_of(topic, &catalogue);
    const struct leat_log_entry *entry = rc == LEAT_OK ? group_entry(catalogue, name) : NULL;
    if (rc == LEAT_OK && creates)
        rc = check_not_restoring(catalogue, entry, why);
    if (rc == LEAT_OK && entry) {
        log->id = entry->log;
        log->created_ns = entry->created_ns;
        rc = creates ? check_owner(topic, entry, why) : LEAT_OK;
    } else if (rc == LEAT_OK) {
        rc = creates ? log_create(log, topic, name, catalogue, deadline_ns, why) : LEAT_ENOTFOUND;
    }
    free(catalogue);
    return rc;
}

int group_log_open(struct group_log *log, struct leat_topic *topic, const char *name, bool creates,
                   uint64_t deadline_ns, const struct topic_why *why)
{
    int rc;
    log->client = topic->client;
    if (client_check_wait(topic->client) != LEAT_OK)
        return client_check_wait(topic->client);
    if (topic->is_log)
        return topic_explain(why, LEAT_EINVAL, "only a topic can have groups");
    if (!leat_title_is_legal(name))
        return topic_explain(why, creates ? LEAT_EINVAL : LEAT_ENOTFOUND,
                             "the group's name is '%.64s', expected 1 to %u letters, digits, '-', "
                             "'.' or '_'",
                             name, LEAT_TITLE_LENGTH_MAX);
    do /* another member may be creating it */
        rc = log_find(log, topic, name, creates, deadline_ns, why);
    while ((rc == LEAT_EEXISTS || rc == LEAT_EAGAIN) && topic_pause(deadline_ns));
    if (rc != LEAT_OK)
        return rc;
    topic_explain(why, LEAT_OK, "%s", "");
    rc = topic_log_end(log->client, log->id, deadline_ns, NULL, &log->known_version);
    if (rc != LEAT_OK)
        return rc;
    do
        rc = leat_reader_open(log->client, log->id, LEAT_FROM_OFFSET,
                              log->known_version - (log->known_version > 0), LEAT_ACK_DURABLE,
                              &log->reader);
    while (topic_retries(log->client, rc, deadline_ns));
    if (rc == LEAT_OK)
        rc = group_log_follow(log, deadline_ns);
    if (rc == LEAT_ECORRUPT || rc == LEAT_ETRIMMED)
        topic_explain(why, rc,
                      "log %" PRIu32 " does not end with a group's state: delete the group",
                      log->id);
    return rc;
}

void group_log_close(struct group_log *log)
{
    leat_reader_close(log->reader);
    log->reader = NULL;
}

/* ---- reading ---- */

int group_log_follow(struct group_log *log, uint64_t deadline_ns)
{
    struct leat_record record;
    for (;;) {
        bool is_behind = log->state.stored.version < log->known_version;
        int rc = leat_reader_next(log->reader, &record);
        if (rc == LEAT_EAGAIN && is_behind && leat_reader_offset(log->reader) >= log->known_version)
            return LEAT_ETRIMMED;
        if ((rc == LEAT_EAGAIN || rc == LEAT_ENONODE || rc == LEAT_EVERIFYING) && is_behind)
            rc = leat_reader_wait(log->reader, topic_time_left(deadline_ns), &record);
        if (rc == LEAT_OK) {
            log->is_corrupt = !group_parse(&record, &log->state);
            log->seen_ns = client_now_ns();
        } else if (rc == LEAT_EAGAIN || rc == LEAT_ENONODE || rc == LEAT_EVERIFYING) {
            return is_behind ? LEAT_EDEADLINE : log->is_corrupt ? LEAT_ECORRUPT : LEAT_OK;
        } else if (rc != LEAT_ETRIMMED) {
            return rc;
        }
    }
}

/* ---- writing ---- */

static void log_learn(struct group_log *log, const struct group_state *next,
                      const struct leat_result *result)
{
    if (leat_outcome(result->error) == LEAT_END_OK)
        log->known_version = next->stored.version + 1;
    else if (result->error == LEAT_ECONDITION && result->log == log->id)
        log->known_version = result->detail;
}

int group_log_append(struct group_log *log, const struct group_state *next, uint64_t deadline_ns)
{
    uint8_t record[GROUP_RECORD_BYTES_MAX];
    struct leat_result result;
    int rc = leat_append_if(log->client, log->id, next->stored.version, record,
                            group_format(next, record), LEAT_ACK_DURABLE,
                            topic_time_left(deadline_ns), &result);
    log_learn(log, next, &result);
    return leat_outcome(rc) == LEAT_END_OK ? LEAT_OK : rc;
}

int group_log_commit(struct group_log *log, const struct group_state *next, uint64_t deadline_ns,
                     struct leat_result *result)
{
    uint8_t record[GROUP_RECORD_BYTES_MAX];
    struct leat_client *client = log->client;
    struct client_txn *txn = client->txn;
    unsigned count = txn->count;
    int rc = leat_txn_expect(client, log->id, next->stored.version);
    if (rc == LEAT_OK && txn->count == count) /* the application has named the group's log */
        rc = LEAT_EINVAL;
    if (rc == LEAT_OK)
        rc = leat_txn_add(client, log->id, record, group_format(next, record));
    result->error = rc;
    if (rc != LEAT_OK)
        return rc;
    rc = leat_txn_commit(client, topic_time_left(deadline_ns), result);
    log_learn(log, next, result);
    if (group_lost_race(log, result)) { /* the group's part is the last one */
        txn->state = TXN_OPEN;
        txn->count = count;
    }
    return rc;
}
