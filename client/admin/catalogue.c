/* SPDX-License-Identifier: Apache-2.0
 *
 * See client/catalogue.h. Tests: tests/system/topics/test_topic_rows.py.
 */
#include "include/client/catalogue.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/logs_private.h"
#include "base/local/control_version.h"
#include "include/client/history.h"
#include "leat/admin.h"

#define PROTECT_NS (2000 * CLIENT_MS)  /* a service starts without the catalogue's leader too */
#define CHANGE_NS  (12000 * CLIENT_MS) /* the node gives up after ten seconds */

_Static_assert((int)LEAT_LOG_TOPIC == (int)LEAT_LABEL_TOPIC &&
                   (int)LEAT_LOG_SERVICE == (int)LEAT_LABEL_SERVICE &&
                   (uint64_t)LEAT_RETENTION_RESTORING == LEAT_ROW_RESTORING &&
                   LEAT_TOPIC_PARTITIONS_MAX == LEAT_PARTITIONS_MAX &&
                   LEAT_LONG_NAME_BYTES == LEAT_TITLE_BYTES,
               "one numbering");

/* ---- reading ---- */

static int tables_read(const struct client_reply *reply, struct client_catalogue *catalogue)
{
    int descriptor = reply->descriptors[0];
    if (reply->head.position > LEAT_LOGS_MAX)
        return LEAT_EPROTO;
    catalogue->count = (uint32_t)reply->head.position;
    catalogue->feature_level = (uint32_t)reply->head.offset;
    catalogue->title_count = 0;
    ssize_t rows_bytes = (ssize_t)(catalogue->count * sizeof(catalogue->rows[0]));
    ssize_t labels_bytes = (ssize_t)(catalogue->count * sizeof(catalogue->labels[0]));
    if (pread(descriptor, catalogue->rows, (size_t)rows_bytes, 0) != rows_bytes)
        return LEAT_EPROTO;
    if (catalogue->feature_level < LEAT_FEATURE_LEVEL_FLOOR)
        return LEAT_OK; /* the rows suffice to find a log */
    ssize_t titles_bytes =
        pread(descriptor, catalogue->titles, sizeof(catalogue->titles), rows_bytes + labels_bytes);
    if (titles_bytes < 0 ||
        pread(descriptor, catalogue->labels, (size_t)labels_bytes, rows_bytes) != labels_bytes)
        return LEAT_EPROTO;
    catalogue->title_count = (uint32_t)((size_t)titles_bytes / sizeof(catalogue->titles[0]));
    return LEAT_OK;
}

static int catalogue_fetch(const char *socket, struct client_catalogue *catalogue)
{
    struct client_reply reply;
    const struct leat_control_request request = client_request(LEAT_CONTROL_LOGS, 0);
    int rc = client_ask_with_retries(socket, &request, CLIENT_ATTACH_NS, &reply);
    if (rc != LEAT_OK)
        return rc;
    rc = tables_read(&reply, catalogue);
    client_reply_close(&reply);
    if (rc != LEAT_OK)
        return rc;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < catalogue->count; i++) {
        if (catalogue->rows[i].flags & LEAT_CATALOGUE_DELETED)
            continue;
        catalogue->rows[kept] = catalogue->rows[i];
        catalogue->labels[kept] = catalogue->labels[i];
        client_entry_fill(&catalogue->rows[kept], &catalogue->entries[kept]);
        kept++;
    }
    catalogue->count = kept;
    return LEAT_OK;
}

int client_catalogue_read(const char *socket, struct client_catalogue *catalogue)
{
    uint64_t deadline_ns = client_deadline(client_now_ns(), CLIENT_ATTACH_NS);
    for (;; client_sleep(10 * CLIENT_MS)) {
        int rc = catalogue_fetch(socket, catalogue);
        if (rc != LEAT_OK || catalogue->count == 0)
            return rc != LEAT_OK ? rc : LEAT_EPROTO;
        if (catalogue->feature_level >= LEAT_FEATURE_LEVEL_FLOOR)
            return LEAT_OK;
        if (client_is_late(deadline_ns))
            return LEAT_ENOLEADER;
    }
}

int leat_logs(const char *socket, struct leat_log_entry *entries, size_t max, size_t *ret_count)
{
    struct client_catalogue *catalogue = malloc(sizeof(*catalogue));
    int rc = catalogue ? catalogue_fetch(socket, catalogue) : LEAT_ENOMEM;
    for (size_t i = 0; rc == LEAT_OK && i < catalogue->count && i < max; i++)
        entries[i] = catalogue->entries[i];
    if (rc == LEAT_OK)
        *ret_count = catalogue->count;
    free(catalogue);
    return rc;
}

int leat_log_find(const char *socket, const char *name, struct leat_log_entry *ret_entry)
{
    struct client_catalogue *catalogue = malloc(sizeof(*catalogue));
    int rc = catalogue ? catalogue_fetch(socket, catalogue) : LEAT_ENOMEM;
    bool is_found = false;
    for (uint32_t i = 0; rc == LEAT_OK && i < catalogue->count && !is_found; i++) {
        is_found = strcmp(catalogue->entries[i].name, name) == 0;
        if (is_found)
            *ret_entry = catalogue->entries[i];
    }
    free(catalogue);
    return rc == LEAT_OK && !is_found ? LEAT_ENOLOG : rc;
}

/* A restarted node counts from the start again, so its random instance id is added. */
static int version_ask(const char *socket, struct leat_control_request request, uint64_t *version)
{
    struct client_reply reply;
    int rc = client_logs_ask(socket, &request, NULL, CLIENT_ATTACH_NS, &reply);
    if (rc != LEAT_OK) /* these two: the node does not know the request, or has no catalogue yet */
        return rc == LEAT_EINVAL || rc == LEAT_ENOLOG ? LEAT_OK : rc;
    client_reply_close(&reply);
    memcpy(version, &reply.head.instance, sizeof(*version));
    *version = reply.head.offset != 0 ? *version + reply.head.offset : 0;
    return LEAT_OK;
}

int leat_logs_version(const char *socket, uint64_t *ret_catalogue, uint64_t *ret_leaders)
{
    struct leat_control_request view = client_request(LEAT_CONTROL_STATUS, 0);
    uint64_t catalogue = 0, leaders = 0;
    view.position = LEAT_CONTROL_STATUS_CLUSTER;
    view.node_id = LEAT_CONTROL_NO_TEXT;
    int rc = version_ask(socket, client_request(LEAT_CONTROL_PARTITIONS, 0), &catalogue);
    if (rc == LEAT_OK && ret_leaders && catalogue != 0)
        rc = version_ask(socket, view, &leaders);
    if (rc == LEAT_OK)
        *ret_catalogue = catalogue;
    if (rc == LEAT_OK && ret_leaders)
        *ret_leaders = leaders;
    return rc;
}

uint32_t client_catalogue_row(const struct client_catalogue *catalogue, uint32_t log)
{
    for (uint32_t i = 0; i < catalogue->count; i++) {
        if (catalogue->rows[i].log_id == log)
            return i;
    }
    return LEAT_NO_ROW;
}

const struct leat_title_row *client_catalogue_title(const struct client_catalogue *catalogue,
                                                    uint32_t log)
{
    for (uint32_t i = 0; i < catalogue->title_count; i++) {
        if (catalogue->titles[i].log_id == log)
            return &catalogue->titles[i];
    }
    return NULL;
}

static void label_fill(struct client_catalogue *catalogue, uint32_t row, struct leat_log_label *to)
{
    const struct leat_labelled_rows table = client_labelled(catalogue);
    const struct leat_label_row *label = &catalogue->labels[row];
    uint32_t parent = leat_labels_find(&table, &label->parent);
    *to = (struct leat_log_label){.size = to->size,
                                  .role = label->role,
                                  .parent_log =
                                      parent == LEAT_NO_ROW ? 0 : catalogue->rows[parent].log_id,
                                  .index = label->index,
                                  .history = label->history};
    leat_uuid_format(&label->uuid, to->uuid);
    if (!leat_uuid_is_zero(&label->parent))
        leat_uuid_format(&label->parent, to->parent);
}

int leat_log_label(const char *socket, uint32_t log, struct leat_log_label *label)
{
    if (label->size < sizeof(*label))
        return LEAT_EINVAL;
    struct client_catalogue *catalogue = malloc(sizeof(*catalogue));
    int rc = catalogue ? client_catalogue_read(socket, catalogue) : LEAT_ENOMEM;
    uint32_t row = rc == LEAT_OK ? client_catalogue_row(catalogue, log) : LEAT_NO_ROW;
    if (row != LEAT_NO_ROW)
        label_fill(catalogue, row, label);
    free(catalogue);
    return rc == LEAT_OK && row == LEAT_NO_ROW ? LEAT_ENOLOG : rc;
}

/* ---- changing ---- */

int client_topic_ask(const char *socket, const struct leat_catalogue_row *row,
                     const struct leat_topic_request *request, uint64_t timeout_ns,
                     uint32_t *ret_log, char *explanation, size_t explanation_bytes)
{
    struct leat_control_topic packet = {client_request(LEAT_CONTROL_TOPIC, 0), *request};
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    packet.head.change.row = *row;
    for (;;) {
        int rc = client_cluster_ask(socket, &packet.head, timeout_ns, ret_log, explanation,
                                    explanation_bytes);
        if (rc != LEAT_EAGAIN || client_is_late(deadline_ns))
            return rc;
        client_sleep(5 * CLIENT_MS);
    }
}

int client_log_create_labelled(const char *socket, const struct leat_log_entry *settings,
                               bool is_sparse, const struct leat_topic_request *request,
                               uint64_t timeout_ns, uint32_t *ret_log, char *explanation,
                               size_t explanation_bytes)
{
    struct leat_catalogue_row row = {.access.owner_uid = settings->owner_uid};
    struct leat_topic_request create = *request;
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    uint32_t log = 0;
    create.operation = LEAT_TOPIC_CREATE_LOG;
    memcpy(row.name, settings->name, strnlen(settings->name, sizeof(row.name) - 1));
    client_row_fill(settings, &row);
    row.flags |= is_sparse ? LEAT_BASE_SPARSE : 0;
    int rc = client_access_fill(settings->grants, LEAT_LOG_GRANTS, &row.access);
    if (rc == LEAT_OK)
        rc = client_topic_ask(socket, &row, &create, timeout_ns, &log, explanation,
                              explanation_bytes);
    if (rc == LEAT_OK)
        rc = client_log_await(socket, log, deadline_ns);
    if (rc == LEAT_OK)
        *ret_log = log;
    return rc;
}

static int protect(const char *socket, const struct client_catalogue *catalogue, uint32_t index)
{
    const struct leat_catalogue_row *row = &catalogue->rows[index];
    if (catalogue->labels[index].role == LEAT_LABEL_SERVICE)
        return 1;
    if (row->retention_ns != 0)
        return leat_is_restoring(row->retention_ns) ? LEAT_EAGAIN : LEAT_ERETENTION;
    int rc = client_topic_ask(socket, &(struct leat_catalogue_row){.log_id = row->log_id},
                              &(struct leat_topic_request){.operation = LEAT_TOPIC_PROTECT},
                              PROTECT_NS, NULL, NULL, 0);
    if (rc == LEAT_OK || row->retention_bytes == 0)
        return rc == LEAT_OK;
    return rc == LEAT_EPERM || rc == LEAT_EINVAL ? LEAT_ERETENTION : rc;
}

int leat_log_protect(const char *socket, uint32_t log, uint64_t *ret_limit_bytes)
{
    struct client_catalogue *catalogue = malloc(sizeof(*catalogue));
    int rc = catalogue ? client_catalogue_read(socket, catalogue) : LEAT_ENOMEM;
    uint32_t row = rc == LEAT_OK ? client_catalogue_row(catalogue, log) : LEAT_NO_ROW;
    if (rc == LEAT_OK)
        rc = row == LEAT_NO_ROW ? LEAT_ENOLOG : protect(socket, catalogue, row);
    if (rc >= 0 && row != LEAT_NO_ROW)
        *ret_limit_bytes = catalogue->rows[row].retention_bytes;
    free(catalogue);
    return rc;
}

int client_log_fork(const char *socket, uint32_t log, const struct leat_fork *fork,
                    char *explanation, size_t explanation_bytes)
{
    struct leat_catalogue_row row = {.log_id = log};
    leat_fork_put(fork, &row);
    return client_topic_ask(socket, &row,
                            &(struct leat_topic_request){.operation = LEAT_TOPIC_NEW_HISTORY},
                            CHANGE_NS, NULL, explanation, explanation_bytes);
}

int leat_log_new_history(const char *socket, uint32_t log, char *explanation,
                         size_t explanation_bytes)
{
    return client_log_fork(socket, log, &(struct leat_fork){.offset = LEAT_FORK_UNKNOWN},
                           explanation, explanation_bytes);
}
