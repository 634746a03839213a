/* SPDX-License-Identifier: Apache-2.0
 *
 * Creates, changes and deletes a topic. Each is one request to the leader of log 0 (CT3).
 * Any thread.
 * Tests: tests/system/topics/test_topic_rows.py.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "include/client/grants.h"
#include "include/client/progress.h"
#include "leat/owner.h"
#include "topic/topic_private.h"

#define PARTITION_SEGMENT_BYTES (4 * TOPIC_MIB)
#define PARTITION_ARENA_BYTES   (16 * TOPIC_MIB)
#define SERVICE_FLAGS           (LEAT_LABEL_OF_SERVICE >> LEAT_LABEL_SERVICE_SHIFT)

_Static_assert(LEAT_TOPIC_COMMANDS << LEAT_LABEL_SERVICE_SHIFT == LEAT_LABEL_COMMANDS &&
                   LEAT_TOPIC_CONTROL << LEAT_LABEL_SERVICE_SHIFT == LEAT_LABEL_CONTROL,
               "the flags have one order");

struct change {
    const char *socket;
    struct topic_why why;
    struct topic_catalogue *catalogue; /* with the topic selected */
    struct leat_catalogue_row row;
    struct leat_topic_request request;
};

static _Thread_local void (*tell_progress)(uint32_t ready, uint32_t partitions);

void client_topic_watch(void (*tell)(uint32_t ready, uint32_t partitions))
{
    tell_progress = tell;
}

static int change_begin(struct change *change, const char *name)
{
    topic_explain(&change->why, LEAT_OK, "%s", "");
    client_logs_refresh(change->socket); /* a consumer may be new */
    int rc = topic_catalogue_read(change->socket, &change->catalogue);
    if (rc != LEAT_OK)
        return rc;
    if (!topic_select(change->catalogue, name))
        return topic_explain(&change->why, LEAT_ENOTFOUND, "no topic is named '%.249s'", name);
    change->row.log_id = change->catalogue->marker->log;
    return LEAT_OK;
}

static int change_ask(struct change *change, enum leat_topic_operation operation,
                      uint64_t timeout_ns)
{
    change->request.operation = operation;
    return client_topic_ask(change->socket, &change->row, &change->request, timeout_ns,
                            &change->row.log_id, change->why.text, change->why.bytes);
}

static int change_end(struct change *change, int rc)
{
    free(change->catalogue);
    return rc;
}

/* Until each log of the topic has a leader. */
static int change_await(struct change *change, uint64_t deadline_ns)
{
    int rc = topic_catalogue_read(change->socket, &change->catalogue);
    if (rc != LEAT_OK)
        return LEAT_EDEADLINE; /* the change is made */
    const struct topic_catalogue *catalogue = change->catalogue;
    uint32_t row = client_catalogue_row(&catalogue->all, change->row.log_id);
    if (row == LEAT_NO_ROW || !topic_select_row(change->catalogue, row))
        return topic_explain(&change->why, LEAT_ENOTFOUND, "the topic was deleted meanwhile");
    rc = client_log_await(change->socket, catalogue->marker->log, deadline_ns);
    for (uint32_t i = 0; i < catalogue->partitions && rc == LEAT_OK; i++) {
        if (catalogue->parts[i])
            rc = client_log_await(change->socket, catalogue->parts[i]->log, deadline_ns);
        if (catalogue->images[i] && rc == LEAT_OK)
            rc = client_log_await(change->socket, catalogue->images[i]->log, deadline_ns);
        if (tell_progress && rc == LEAT_OK)
            tell_progress(i + 1, catalogue->partitions);
    }
    if (rc != LEAT_OK)
        topic_explain(&change->why, rc,
                      "the topic has %" PRIu32
                      " partitions, but not all have a leader yet: see leat topic info",
                      catalogue->partitions);
    return rc;
}

/* A compacted topic's limits are settings, because its logs have no retention (CP1). */
static void change_settings(struct change *change, const struct leat_topic_info *info)
{
    change->row.retention_bytes = info->settings.retention_bytes;
    change->row.retention_ns = info->settings.retention_ns;
    if (!(info->flags & LEAT_TOPIC_COMPACTED))
        return;
    struct leat_title_row *title = &change->request.title;
    (void)leat_title_set(title, LEAT_SETTING_COMPACT_LAG_NS, info->compact_lag_ns);
    (void)leat_title_set(title, LEAT_SETTING_TOMBSTONE_NS, info->tombstone_ns);
    (void)leat_title_set(title, LEAT_SETTING_EXPIRE_NS, info->settings.retention_ns);
    (void)leat_title_set(title, LEAT_SETTING_EXPIRE_BYTES, info->settings.retention_bytes);
    (void)leat_title_set(title, LEAT_SETTING_COMPACT_WITHIN_S, info->compact_within_s);
    change->row.retention_bytes = change->row.retention_ns = 0;
}

static int check_times(const struct leat_topic_info *info, const struct topic_why *why)
{
    uint64_t age_ns = info->settings.retention_ns;
    if ((info->flags & LEAT_TOPIC_COMPACTED) && info->compact_within_s != 0 &&
        info->compact_within_s < info->compact_lag_ns / (1000 * CLIENT_MS))
        return topic_explain(why, LEAT_EINVAL, "--compact-within is below --compact-lag");
    if (!(info->flags & LEAT_TOPIC_COMPACTED) || age_ns == 0 || age_ns >= info->compact_lag_ns)
        return LEAT_OK;
    return topic_explain(
        why, LEAT_EINVAL,
        "--retention-age is below --compact-lag, before which no record is dropped");
}

/* ---- creating ---- */

static int check_partitions(uint32_t partitions, const struct topic_why *why)
{
    if (partitions >= 1 && partitions <= LEAT_TOPIC_PARTITIONS_MAX)
        return LEAT_OK;
    return topic_explain(why, LEAT_EINVAL,
                         "the number of partitions is %" PRIu32 ", expected 1 to %u", partitions,
                         LEAT_TOPIC_PARTITIONS_MAX);
}

static int define_check(const struct leat_topic_info *info, const struct topic_why *why)
{
    if (info->size < sizeof(*info) || (info->flags & ~(LEAT_TOPIC_COMPACTED | SERVICE_FLAGS)) ||
        (info->flags & (info->flags - 1)))
        return topic_explain(why, LEAT_EINVAL, "the struct has a wrong size or unknown flags");
    if (!leat_title_is_legal(info->name))
        return topic_explain(why, LEAT_EINVAL,
                             "the name is '%.64s', expected 1 to %u letters, digits, '-', '.' or "
                             "'_', and not '.' or '..'",
                             info->name, LEAT_TITLE_LENGTH_MAX);
    if (info->replicas > LEAT_REPLICAS_MAX || (info->replicas != 0 && info->replicas % 2 == 0))
        return topic_explain(why, LEAT_EINVAL,
                             "the number of replicas is %" PRIu32 ", expected 1, 3, 5 or 7",
                             info->replicas);
    int rc = check_times(info, why);
    return rc == LEAT_OK ? check_partitions(info->partitions, why) : rc;
}

static struct leat_log_entry partition_settings(const struct leat_topic_info *info)
{
    struct leat_log_entry log = info->settings;
    if (log.segment_bytes == 0)
        log.segment_bytes = log.arena_bytes == 0 || log.arena_bytes >= 2 * PARTITION_SEGMENT_BYTES
                                ? PARTITION_SEGMENT_BYTES
                                : TOPIC_MIB;
    if (log.arena_bytes == 0 && 2 * log.segment_bytes < PARTITION_ARENA_BYTES)
        log.arena_bytes = PARTITION_ARENA_BYTES;
    leat_name_stem(info->name, log.name);
    return log;
}

static int define_at_once(struct change *change, const struct leat_topic_info *info,
                          const struct leat_log_entry *settings, uint64_t deadline_ns)
{
    client_row_fill(settings, &change->row);
    change_settings(change, info);
    change->request.partitions = info->partitions;
    change->request.replicas = info->replicas;
    change->request.label.flags = info->flags & LEAT_TOPIC_COMPACTED
                                      ? LEAT_LABEL_COMPACTED
                                      : (uint16_t)(info->flags << LEAT_LABEL_SERVICE_SHIFT);
    memcpy(change->request.title.name, info->name, strlen(info->name));
    int rc = client_access_fill(settings->grants, LEAT_LOG_GRANTS, &change->row.access);
    if (rc == LEAT_OK)
        rc = change_ask(change, LEAT_TOPIC_CREATE, topic_time_left(deadline_ns));
    return rc == LEAT_OK ? change_await(change, deadline_ns) : rc;
}

static int define(const char *socket, const struct leat_topic_info *info, bool names_owner,
                  uint64_t timeout_ns, char *explanation, size_t explanation_bytes)
{
    struct change change = {.socket = socket, .why = {explanation, explanation_bytes}};
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    int rc = define_check(info, &change.why);
    if (rc != LEAT_OK)
        return rc;
    const struct leat_log_entry settings = partition_settings(info);
    change.row.access.owner_uid = names_owner ? settings.owner_uid : 0;
    bool needs_labels = names_owner || info->flags != 0 || info->partitions > LEAT_PARTITIONS_FEW ||
                        strcmp(settings.name, info->name) != 0;
    rc = change_begin(&change, info->name);
    if (rc != LEAT_OK && rc != LEAT_ENOTFOUND)
        return change_end(&change, rc);
    const struct topic_catalogue *catalogue = change.catalogue;
    bool is_new = rc == LEAT_ENOTFOUND;
    topic_explain(&change.why, LEAT_OK, "%s", "");
    if (!is_new && (needs_labels || catalogue->missing == 0 ||
                    (topic_label_of(catalogue, catalogue->marker)->flags &
                     (LEAT_LABEL_COMPACTED | LEAT_LABEL_OF_SERVICE))))
        rc = topic_explain(&change.why, LEAT_EEXISTS,
                           "a topic named '%s' exists already, with %" PRIu32 " partitions",
                           info->name, catalogue->partitions);
    else if (is_new)
        rc = define_at_once(&change, info, &settings, deadline_ns);
    else
        rc = topic_complete(socket, &settings, info->partitions, info->replicas, deadline_ns,
                            &change.why);
    return change_end(&change, rc);
}

int leat_topic_define(const char *socket, const struct leat_topic_info *info, uint64_t timeout_ns,
                      char *explanation, size_t explanation_bytes)
{
    return define(socket, info, false, timeout_ns, explanation, explanation_bytes);
}

int leat_topic_define_for(const char *socket, const struct leat_topic_info *info,
                          uint64_t timeout_ns, char *explanation, size_t explanation_bytes)
{
    return define(socket, info, true, timeout_ns, explanation, explanation_bytes);
}

int leat_topic_create(const char *socket, const struct leat_log_entry *settings,
                      uint32_t partitions, uint32_t replicas, uint64_t timeout_ns,
                      char *explanation, size_t explanation_bytes)
{
    struct leat_topic_info info = {.size = sizeof(info),
                                   .partitions = partitions,
                                   .replicas = replicas,
                                   .settings = *settings};
    memcpy(info.name, settings->name, strnlen(settings->name, sizeof(settings->name)));
    return leat_topic_define(socket, &info, timeout_ns, explanation, explanation_bytes);
}

/* ---- changing ---- */

int leat_topic_grow(const char *socket, const char *name, uint32_t partitions, uint64_t timeout_ns,
                    char *explanation, size_t explanation_bytes)
{
    struct change change = {.socket = socket,
                            .why = {explanation, explanation_bytes},
                            .request.partitions = partitions};
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    int rc = check_partitions(partitions, &change.why);
    if (rc == LEAT_OK)
        rc = change_begin(&change, name);
    if (rc == LEAT_OK)
        rc = change_ask(&change, LEAT_TOPIC_GROW, topic_time_left(deadline_ns));
    return change_end(&change, rc == LEAT_OK ? change_await(&change, deadline_ns) : rc);
}

int leat_topic_delete(const char *socket, const char *name, char *explanation,
                      size_t explanation_bytes)
{
    struct change change = {.socket = socket, .why = {explanation, explanation_bytes}};
    int rc = change_begin(&change, name);
    if (rc == LEAT_OK)
        rc = change_ask(&change, LEAT_TOPIC_DELETE, TOPIC_CHANGE_NS);
    return change_end(&change, rc);
}

int client_service_topic_ask(const char *socket, const struct leat_topic_info *info,
                             enum leat_topic_operation operation, char *explanation,
                             size_t explanation_bytes)
{
    struct change change = {.socket = socket, .why = {explanation, explanation_bytes}};
    change.request.label.flags = (uint16_t)(info->flags << LEAT_LABEL_SERVICE_SHIFT);
    change_settings(&change, info);
    int rc = change_begin(&change, info->name);
    return change_end(&change,
                      rc == LEAT_OK ? change_ask(&change, operation, TOPIC_CHANGE_NS) : rc);
}

static int configure_selected(struct change *change, const struct leat_topic_info *info)
{
    change_settings(change, info);
    return change_ask(change, LEAT_TOPIC_CONFIGURE, TOPIC_CHANGE_NS);
}

int leat_topic_configure(const char *socket, const char *name, uint64_t retention_bytes,
                         uint64_t retention_ns, char *explanation, size_t explanation_bytes)
{
    struct change change = {.socket = socket, .why = {explanation, explanation_bytes}};
    struct leat_topic_info info = {.size = sizeof(info)};
    int rc = change_begin(&change, name);
    if (rc != LEAT_OK)
        return change_end(&change, rc);
    topic_info_fill(change.catalogue, &info);
    info.settings.retention_bytes = retention_bytes;
    info.settings.retention_ns = retention_ns;
    return change_end(&change, configure_selected(&change, &info));
}

int leat_topic_alter(const char *socket, const struct leat_topic_info *info, char *explanation,
                     size_t explanation_bytes)
{
    struct change change = {.socket = socket, .why = {explanation, explanation_bytes}};
    struct leat_topic_info present = {.size = sizeof(present)};
    if (info->size < sizeof(*info) || !leat_title_is_legal(info->name))
        return topic_explain(&change.why, LEAT_EINVAL, "the struct has a wrong size or name");
    int rc = change_begin(&change, info->name);
    if (rc != LEAT_OK)
        return change_end(&change, rc);
    topic_info_fill(change.catalogue, &present);
    if ((present.flags ^ info->flags) & ~SERVICE_FLAGS)
        rc = topic_explain(&change.why, LEAT_EINVAL,
                           "compaction is chosen when a topic is created, and cannot be changed");
    else
        rc = check_times(info, &change.why);
    return change_end(&change, rc == LEAT_OK ? configure_selected(&change, info) : rc);
}

int leat_topic_allow(const char *socket, const char *name, const struct leat_grant *grants,
                     unsigned count, char *explanation, size_t explanation_bytes)
{
    struct change change = {.socket = socket, .why = {explanation, explanation_bytes}};
    int rc = change_begin(&change, name);
    if (rc == LEAT_OK && count > LEAT_LOG_GRANTS)
        return change_end(&change, client_grants_set(socket, change.row.log_id, grants, count,
                                                     explanation, explanation_bytes));
    if (rc == LEAT_OK)
        rc = client_access_fill(grants, count, &change.row.access);
    if (rc == LEAT_OK)
        rc = change_ask(&change, LEAT_TOPIC_ALLOW, TOPIC_CHANGE_NS);
    return change_end(&change, rc);
}
