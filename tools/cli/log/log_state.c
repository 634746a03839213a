/* SPDX-License-Identifier: Apache-2.0
 *
 * Recognizes the logs whose old records are someone's state, and which only their owners may trim.
 * Tests: tests/apps/sql/test_sql_trim.py.
 */
#include <stdlib.h>
#include <string.h>

#include "backup/backup.h"
#include "client/inspect.h"
#include "base/compare.h"
#include "base/system/now.h"
#include "client/catalogue.h"
#include "client/deadline.h"
#include "common/leat_view.h"
#include "topic/leat_topic.h"

#define LOOKED_RECORDS 64u
#define LOOK_NS        (10 * CLI_SECOND_NS)

enum content { CONTENT_UNKNOWN, CONTENT_EMPTY, CONTENT_PLAIN, CONTENT_SERVICE };

/* Waits for nothing. */
static enum content content_at_start(struct leat_client *client, uint32_t log)
{
    struct leat_reader *reader = NULL;
    struct leat_record record;
    enum content content = CONTENT_UNKNOWN;
    int rc = leat_reader_open(client, log, LEAT_FROM_START, 0, CLIENT_READ_RAW, &reader);
    for (unsigned i = 0; rc == LEAT_OK && i < LOOKED_RECORDS && content != CONTENT_SERVICE; i++) {
        rc = leat_reader_next(reader, &record);
        if (rc == LEAT_OK)
            content = backup_is_service_record(&record) ? CONTENT_SERVICE : CONTENT_PLAIN;
    }
    leat_reader_close(reader);
    return content;
}

static enum content content_at_end(struct leat_client *client, uint32_t log, int *error)
{
    struct leat_reader *reader = NULL;
    struct leat_record record;
    enum content content = CONTENT_EMPTY;
    uint64_t end = 0;
    *error = cli_ask_end(client, log, LEAT_ACK_DURABLE, NULL, &end);
    if (*error == LEAT_OK)
        *error = leat_reader_open(client, log, LEAT_FROM_OFFSET, end - least(end, LOOKED_RECORDS),
                                  CLIENT_READ_RAW, &reader);
    if (*error != LEAT_OK)
        return CONTENT_UNKNOWN;
    const uint64_t until_ns = leat_now_ns(CLOCK_MONOTONIC) + LOOK_NS;
    while (leat_reader_offset(reader) < end && content != CONTENT_SERVICE) {
        int rc = leat_reader_wait(reader, CLI_SECOND_NS, &record);
        bool may_pass = rc == LEAT_ETRIMMED || rc == LEAT_EVERIFYING || rc == LEAT_EDEADLINE;
        if (rc == LEAT_OK) {
            content = backup_is_service_record(&record) ? CONTENT_SERVICE : CONTENT_PLAIN;
        } else if (!may_pass || cli_interrupted || leat_now_ns(CLOCK_MONOTONIC) > until_ns) {
            *error = rc;
            content = content == CONTENT_EMPTY ? CONTENT_UNKNOWN : content;
            break;
        }
    }
    leat_reader_close(reader);
    return content;
}

/* A mirror reads only the end, because it needs the disk space that a trim is to free. `error`
 * says why the content is unknown. */
static enum content content_of(const struct cli_common *common, uint32_t log, int *error)
{
    const struct leat_options options = {
        .socket = common->socket, .ring_bytes = 64u << 10, .in_flight_max = 64};
    struct leat_client *client;
    cJSON *copy = NULL;
    bool has_replica =
        cli_copy_state(common, log, &copy) == CLI_OK && copy && !cli_json_number(copy, "mirror");
    cJSON_Delete(copy);
    if ((*error = leat_attach(&options, &client)) != LEAT_OK)
        return CONTENT_UNKNOWN;
    CLIENT_KEEP_DEADLINE(cli_deadline_ns(common));
    enum content content = has_replica ? content_at_start(client, log) : CONTENT_UNKNOWN;
    if (content == CONTENT_UNKNOWN)
        content = content_at_end(client, log, error);
    leat_detach(client);
    return content;
}

static bool has_name_of_service(const struct leat_log_entry *entry)
{
    return strcmp(entry->name, "kv") == 0 || strcmp(entry->name, "gateway-users") == 0 ||
           strcmp(entry->name, LEAT_DECISIONS_LOG) == 0 ||
           strstr(entry->name, BACKUP_DATABASE_PREFIX) == entry->name;
}

static bool is_compacted(const struct leat_label_row *label)
{
    return label->role == LEAT_LABEL_IMAGE || (label->flags & LEAT_LABEL_COMPACTED);
}

/* What a trim would do to the log's state. NULL: it holds none. */
static const char *harm_of(const struct leat_log_entry *entry, const struct leat_label_row *label,
                           enum content content)
{
    /* Only a compaction may trim such a log, after its manifest is durable (CP1). */
    if (is_compacted(label))
        return "belongs to a compacted topic, and a trim would delete keys: see leat topic compact";
    if (label->role == LEAT_LABEL_GROUP || label->role == LEAT_LABEL_CONSUMER)
        return "holds the offsets of a group or a consumer, and a trim can lose them: the log "
               "limits its own size";
    if (label->role == LEAT_LABEL_SERVICE || content == CONTENT_SERVICE ||
        (content != CONTENT_PLAIN && has_name_of_service(entry)))
        return "holds the state of a service, and a trim can make all of it unreadable: the "
               "service trims the log after each snapshot";
    return NULL;
}

static int guard(const struct cli_common *common, uint32_t log, bool is_retention)
{
    struct client_catalogue *catalogue = malloc(sizeof(*catalogue));
    int rc = catalogue ? client_catalogue_read(common->socket, catalogue) : LEAT_ENOMEM;
    int exit_code = rc == LEAT_OK ? CLI_OK : cli_fail_look(common, rc);
    uint32_t row = rc == LEAT_OK ? client_catalogue_row(catalogue, log) : LEAT_NO_ROW;
    if (row != LEAT_NO_ROW) {
        const struct leat_label_row *label = &catalogue->labels[row];
        /* The node refuses that itself, with or without --force. */
        bool is_refused = is_retention && is_compacted(label);
        enum content content = label->role == LEAT_LABEL_PLAIN && log != 0
                                   ? content_of(common, log, &rc)
                                   : CONTENT_PLAIN;
        const char *harm = is_refused ? NULL : harm_of(&catalogue->entries[row], label, content);
        if (is_retention && label->role == LEAT_LABEL_SERVICE)
            harm = "holds the state of a service: it takes no age limit, and a size limit that is "
                   "too low stops its writes";
        if (harm)
            exit_code = cli_fail(CLI_FAILED, LEAT_EINVAL, "%s: log '%s' %s; --force overrides this",
                                 common->name, catalogue->entries[row].name, harm);
        else if (content == CONTENT_UNKNOWN && (rc == LEAT_ENOLEADER || rc == LEAT_ENONODE))
            exit_code = cli_fail_look(common, rc); /* --force would not help */
        else if (content == CONTENT_UNKNOWN)
            exit_code = cli_fail(CLI_FAILED, rc,
                                 "%s: cannot read log '%s' to tell whether it holds the state of a "
                                 "service: %s%s; --force overrides this",
                                 common->name, catalogue->entries[row].name, leat_error_text(rc),
                                 cli_advice(rc));
    }
    free(catalogue);
    return exit_code;
}

int cli_guard_trim(const struct cli_common *common, uint32_t log)
{
    return guard(common, log, false);
}

static bool is_lower(uint64_t limit, uint64_t before)
{
    return limit != 0 && (before == 0 || limit < before);
}

int cli_guard_retention(const struct cli_common *common, const struct leat_log_entry *entry,
                        uint64_t bytes, uint64_t age_ns)
{
    bool keeps_less =
        is_lower(bytes, entry->retention_bytes) || is_lower(age_ns, entry->retention_ns);
    return keeps_less ? guard(common, entry->log, true) : CLI_OK;
}
